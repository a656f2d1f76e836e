//! HAProxy as a service: its ports, its lines as settings, and the backends that no unknown value decides.

use std::collections::BTreeSet;

use patrolint_formats::haproxy;
use patrolint_formats::haproxy::{Doubt, Fault};
use patrolint_model::secrets::prose;
use patrolint_model::syntax::tree::Span;

use crate::services::setting::{MASK, Setting, is_address_list};
use crate::services::texts::{Document, Texts, UNKNOWN, known};
use crate::services::{Port, ProxyFile, Service, ServiceKind};

/// The keywords that decide where a backend sends its clients.
const ROUTING: [&str; 9] = [
    "default-server",
    "default_backend",
    "external-check",
    "http-check",
    "mode",
    "option",
    "server",
    "tcp-check",
    "use_backend",
];

/// The options of a server whose value does not change where clients go.
const TUNING: [&str; 9] = ["ca-file", "crt", "downinter", "fall", "fastinter", "inter", "maxconn", "rise", "weight"];

/// The other keywords whose arguments hold no secret, apart from the texts that a check sends.
const PLAIN: [&str; 13] = [
    "backlog",
    "balance",
    "bind",
    "fullconn",
    "hold",
    "log",
    "maxconn",
    "nameserver",
    "nbthread",
    "rate-limit",
    "resolvers",
    "retries",
    "timeout",
];

/// Other words that may be shown.
const WORDS: &str = "GET HEAD OPTIONS HTTP/1.0 HTTP/1.1 addr agent-check agent-inter agent-port backup check check-ssl client \
                     connect disabled enabled error-limit expect format global http httpchk init-addr last libc local0 local1 \
                     maxqueue meth minconn none observe on-error on-marked-down on-marked-up port queue raw required \
                     resolve-prefer resolvers rstatus send send-proxy send-proxy-v2 server shutdown-backup-sessions \
                     shutdown-sessions slowstart ssl status stdout tcp tunnel uri ver verify";

/// So many lines with the same name are told apart.
const MAX_REPEATS: usize = 256;

pub(super) fn service(file: &Document, texts: &mut Texts<'_>) -> Service {
    let mut service = Service { has_all_ports: !file.is_open, ..Service::new(ServiceKind::Haproxy) };
    // The first lines of the sections that an unknown value decides.
    let mut unknown_sections = BTreeSet::new();
    let (mut section, mut section_line, mut has_unknown_defaults) = (String::new(), 0, false);
    let (mut has_unknown_binds, mut has_optional_binds) = (false, false);
    for (line, number) in file.text.lines().zip(1..) {
        let words: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
        let Some(keyword) = words.first().copied() else { continue };
        let is_header = haproxy::section_keywords(keyword).is_some_and(|found| !found.is_empty());
        let shown = show(file, &words, is_header, texts);
        if is_header {
            (section, section_line) = (shown.join(" "), number);
        } else {
            add_setting(&mut service, &section, &words, &shown, texts.span(&file.place(line.trim())));
        }
        if is_undecided(&words, is_header) {
            unknown_sections.insert(section_line);
            has_unknown_defaults |= section.starts_with("defaults");
            service.has_all_ports &= !keyword.starts_with(UNKNOWN);
        }
        // A conditional block or a disabled section may not open its ports.
        has_optional_binds |= matches!(keyword, ".if" | "disabled");
        for address in words.get(1).filter(|_| keyword == "bind").into_iter().flat_map(|list| list.split(',')) {
            let port = port(file, address, texts);
            has_unknown_binds |= known(address).is_none();
            service.has_all_ports &= port.is_some();
            service.ports.extend(port);
        }
    }
    if has_optional_binds {
        (service.ports, service.has_all_ports) = (Vec::new(), false);
    }
    let mut backends = haproxy::backends(&[(&file.name, &file.text)]);
    let count = backends.len();
    // A line can be wrong only because of what stands in for an unknown value, or of a line that is missing.
    let is_known_line = |doubt: &Doubt| file.text.lines().nth(doubt.line.saturating_sub(1)).and_then(known).is_some();
    let doubt = backends.first().and_then(|backend| backend.doubt.clone());
    let doubt = doubt.filter(|it| !file.is_open && unknown_sections.is_empty() && is_known_line(it));
    backends.retain(|backend| !has_unknown_defaults && !unknown_sections.contains(&backend.line));
    for backend in &mut backends {
        backend.has_unknown_servers |= file.is_open;
        if has_unknown_binds || !unknown_sections.is_empty() {
            backend.faults.clear();
        }
        if doubt.as_ref().is_some_and(Doubt::is_repeated_name) {
            backend.faults.retain(|fault| !matches!(fault, Fault::RepeatedServer));
        }
    }
    let (source, is_partial) = (texts.span(&file.place(&file.text)).source, backends.len() < count);
    Service {
        file: Some(ProxyFile { source, backends, pooler: serde_json::Value::Null, is_partial, doubt }),
        ..service
    }
}

/// Whether a line has a variable or a placeholder that may change where clients go. The name and host of a server do not.
fn is_undecided(words: &[&str], is_header: bool) -> bool {
    let is_no_port = |text: &str| text.parse::<u16>().is_err();
    let (options, has_unknown_port) = match words {
        ["server", _, address, ..] => (&words[2..], address.rsplit(':').next().is_none_or(is_no_port)),
        _ if is_header || ROUTING.contains(&words[0]) => (words, false),
        _ => return known(words[0]).is_none(),
    };
    let is_open = |pair: &[&str]| {
        known(pair[1]).is_none() && !TUNING.contains(&pair[0])
            || pair[0] == "port" && !pair[1].starts_with(|it: char| it.is_ascii_digit())
    };
    has_unknown_port || options.windows(2).any(is_open)
}

fn port(file: &Document, address: &str, texts: &mut Texts<'_>) -> Option<Port> {
    let (host, number) = address.rsplit_once(':')?;
    let host = known(host).filter(|host| is_address_list(host));
    Some(Port::new(host, number.parse().ok()?, texts.span(&file.place(number))))
}

/// The words of a line as people may see them.
fn show<'a>(file: &Document, words: &[&'a str], is_header: bool, texts: &mut Texts<'_>) -> Vec<&'a str> {
    let keyword = words[0];
    let is_plain = is_header || ROUTING.contains(&keyword) || PLAIN.contains(&keyword);
    let names = match keyword {
        "server" => 2,
        "default-server" | "external-check" | "http-check" | "tcp-check" => 0,
        _ => 1,
    };
    // A misspelt keyword is the very thing that a reader has to see.
    let is_word = |word: &str| {
        let is_slip = |known: &str| 4 < known.len() && strsim::osa_distance(known, word) == 1;
        TUNING.into_iter().chain(WORDS.split(' ')).any(|known| known == word || is_slip(known))
    };
    let is_number = |word: &str| word.trim_end_matches(['d', 'h', 'm', 's']).parse::<u32>().is_ok();
    let is_path = |word: &str| {
        let (path, lag) = word.split_once("?lag=").unwrap_or((word, "0"));
        is_lowercase(path)
            && !prose::has_random_part(path)
            && lag.trim_end_matches(['k', 'M', 'G', 'B']).parse::<u64>().is_ok()
    };
    let is_harmless = |index: usize, word: &str| match index {
        0 => is_lowercase(word),
        _ if !is_plain => false,
        _ if index <= names => is_address_list(&word.replace(UNKNOWN, "")),
        _ if word.starts_with('/') => (words[1] == "httpchk" || words[index - 1] == "uri") && is_path(word),
        // What follows `send` is a text for the server.
        _ if words[index - 1] == "send" => keyword == "http-check" && is_word(word),
        _ if matches!(words[index - 1], "addr" | "init-addr" | "resolvers" | "resolve-prefer") => is_address_list(word),
        _ => is_word(word) || (is_word(words[index - 1]) || keyword == "timeout") && is_number(word),
    };
    let shown = words.iter().enumerate().map(|(index, word)| {
        if is_harmless(index, word) {
            texts.show(&file.place(word));
            *word
        } else {
            MASK
        }
    });
    shown.collect()
}

fn is_lowercase(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_lowercase() || b"-_./".contains(&byte))
}

/// Adds a line as a setting such as `listen writes: server pg1`. Lines with the same name are numbered.
fn add_setting(service: &mut Service, section: &str, words: &[&str], shown: &[&str], span: Span) {
    let length = if matches!(words[0], "option" | "server" | "timeout") { words.len().min(2) } else { 1 };
    let name = format!("{section}: {}", shown[..length].join(" "));
    let repeats = service.settings.range(format!("{name} #")..format!("{name} $")).take(MAX_REPEATS).count();
    let name = if service.settings.contains_key(&name) { format!("{name} #{}", repeats + 2) } else { name };
    let value = known(&words[length..].join(" ")).map(str::to_owned);
    service.settings.insert(name, Setting { value, shown: shown[length..].join(" "), span });
}
