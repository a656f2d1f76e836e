//! What an image brings to a container: the files that its Dockerfile copies, its variables and command, and what its entry point exports.

use patrolint_formats::deployment::PREFIX;
use patrolint_formats::path::{directory, nearest, resolved};

use crate::Place;
use crate::daemons::{Daemon, Files, Mounted, Variable};

/// Whether a file is a Dockerfile, or a script that sets variables of Patroni.
pub fn is_program(name: &str, text: &str) -> bool {
    let name = name.rsplit('/').next().unwrap_or(name);
    ["Dockerfile", "dockerfile", "Containerfile"].iter().any(|word| name.contains(word))
        || text.starts_with("#!") && text.contains(PREFIX)
}

/// Adds what the image has that is built in the folder `context`, where the daemon has nothing of its own.
pub(super) fn add_built(daemon: &mut Daemon, files: &Files, context: &str, dockerfile: &str) {
    let within =
        |path: &str| resolved(&format!("{context}{}Dockerfile", if context.is_empty() { "" } else { "/" }), path);
    let Some((name, text)) = within(dockerfile).and_then(|name| files.programs.get_key_value(&name)) else { return };
    let is_mounted = daemon.mounted.iter().any(|mounted| match mounted {
        Mounted::Path(from, _) => files.configurations.iter().any(|file| is_below(file, from)),
        Mounted::Text(..) => true,
    });
    for line in text.lines() {
        let words = line.split([' ', '\t', '"', ',', '[', ']']).filter(|word| !word.is_empty());
        let words: Vec<&str> = words.filter(|word| !word.starts_with("--")).collect();
        match words.as_slice() {
            ["COPY" | "ADD", sources @ .., to] if !line.contains("--from") => {
                for from in sources.iter().filter_map(|source| within(source)) {
                    // A mounted configuration counts instead; with a whole tree any file of the repository would be the daemon's.
                    if files.programs.contains_key(&from) || !is_mounted && from != context {
                        let own = from.rsplit('/').next().filter(|own| to.ends_with('/') && own.contains('.'));
                        daemon.mounted.push(Mounted::Path(from.clone(), format!("{to}{}", own.unwrap_or_default())));
                    }
                }
            }
            ["CMD" | "ENTRYPOINT", ..] if !daemon.command.contains(".y") => daemon.command.push_str(line),
            _ => {}
        }
    }
    add_assigned(daemon, name, text);
}

/// Gives a daemon that has no configuration the one in the nearest Dockerfile, from which a pipeline probably builds its image.
pub(super) fn add_prebuilt(daemon: &mut Daemon, files: &Files, images: &[Daemon]) {
    let is_spilo =
        daemon.variables.keys().any(|name| name.starts_with("SPILO_") || name == "PGROOT" || name == "SCOPE");
    // Without a name or an address it may be a client, or a job that only needs a password.
    let is_node =
        ["PATRONI_NAME", "PATRONI_RESTAPI_CONNECT_ADDRESS"].iter().any(|name| daemon.variables.contains_key(*name));
    // With a data directory and an address to listen on, its variables are enough to start it.
    let needs_no_file = ["PATRONI_POSTGRESQL_DATA_DIR", "PATRONI_POSTGRESQL_LISTEN"]
        .iter()
        .all(|name| daemon.variables.contains_key(*name));
    let has_text = daemon.mounted.iter().any(|mounted| matches!(mounted, Mounted::Text(..)));
    if is_spilo || !is_node || needs_no_file || has_text || 0 < configurations(daemon, files) {
        return;
    }
    let Some(image) = nearest(&daemon.file, images.iter().map(|image| (image.file.as_str(), image))) else { return };
    daemon.mounted.extend(image.mounted.iter().cloned());
    for (name, variable) in &image.variables {
        daemon.variables.entry(name.clone()).or_insert_with(|| variable.clone());
    }
}

/// What each Dockerfile starts that copies exactly one configuration.
pub(super) fn images(files: &Files) -> Vec<Daemon> {
    /// So many Dockerfiles are looked at, because each is compared with all configurations.
    const MAX_IMAGES: usize = 64;
    let is_of_patroni = |(_, text): &(&String, &String)| !text.starts_with("#!") && text.contains("atroni");
    let image = |(path, _): (&String, &String)| {
        // The context of the build is not known: it is the Dockerfile's folder, or one above it.
        let mut contexts = std::iter::successors(Some(directory(path)), |it| (!it.is_empty()).then(|| directory(it)));
        contexts.find_map(|context| {
            let mut daemon = Daemon::of_file(path);
            add_built(&mut daemon, files, context, path[context.len()..].trim_start_matches('/'));
            add_exported(&mut daemon, files);
            (configurations(&daemon, files) == 1).then_some(daemon)
        })
    };
    files.programs.iter().filter(is_of_patroni).take(MAX_IMAGES).filter_map(image).collect()
}

/// How many configurations a daemon can read.
fn configurations(daemon: &Daemon, files: &Files) -> usize {
    let is_mounted =
        |file: &&String| daemon.mounted.iter().any(|it| matches!(it, Mounted::Path(from, _) if is_below(file, from)));
    files.configurations.iter().filter(is_mounted).count()
}

/// Adds the variables that scripts of the container set.
pub(super) fn add_exported(daemon: &mut Daemon, files: &Files) {
    for mounted in daemon.mounted.clone() {
        if let Mounted::Path(from, _) = mounted
            && let Some(text) = files.programs.get(&from)
        {
            add_assigned(daemon, &from, text);
        }
    }
}

/// A shell or the build computes these values: they override the configuration, and are unknown.
fn add_assigned(daemon: &mut Daemon, file: &str, text: &str) {
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        let assignment = line.trim_start().trim_start_matches("export ").trim_start_matches("ENV ").trim_start();
        let is_name =
            |name: &str| name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_');
        start += line.len();
        if let Some((name, value)) =
            assignment.split_once('=').filter(|(name, _)| name.starts_with(PREFIX) && is_name(name))
        {
            let place = Place { file: file.to_owned(), start: start - value.len() - 1, end: start };
            let variable = Variable { name: name.to_owned(), value: None, place, name_place: None };
            daemon.variables.entry(name.to_owned()).or_insert(variable);
        }
    }
}

fn is_below(file: &str, path: &str) -> bool {
    file.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
