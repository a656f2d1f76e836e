//! Tickets that were saved as a mail or as a web page.

use std::sync::LazyLock;

use mail_parser::decoders::html::html_to_text;
use mail_parser::{MessageParser, MessageRef, PartKind};
use regex::Regex;

use patrolint_model::syntax::pattern::compiled;

use crate::input::{RawFile, text};

/// So many mails can be attached to each other.
const MAX_DEPTH: usize = 4;

/// The headers of a mail are looked for in so many bytes.
const HEADER_BYTES: usize = 16 << 10;

/// The text of a mail under the mail's name, and each attachment below that name; `None`: the file is neither a mail nor a page.
pub fn unwrapped(file: &RawFile) -> Option<Vec<RawFile>> {
    if file.unread.is_some() {
        return None;
    }
    let mut files = Vec::new();
    if is_mail(&file.bytes) {
        add_parts(MessageParser::default().parse(&file.bytes)?.root(), &file.name, 0, &mut files);
    } else if file.named && is_page(&file.bytes) {
        files.push((file.name.clone(), text_of_html(&text::decode(&file.bytes).text).into_bytes()));
    }
    let raw = |(name, bytes)| RawFile { name, bytes, named: file.named, unread: None };
    (!files.is_empty()).then(|| files.into_iter().map(raw).collect())
}

fn is_mail(bytes: &[u8]) -> bool {
    let is_header =
        |line: &[u8]| line.iter().position(|byte| *byte == b':').is_some_and(|colon| !line[..colon].contains(&b' '));
    let lines = bytes[..bytes.len().min(HEADER_BYTES)].split(|byte| *byte == b'\n');
    let headers =
        lines.take_while(|line| is_header(line) || line.starts_with(b"From ") || matches!(line, [b' ' | b'\t', _, ..]));
    let has = |name: &[u8]| {
        headers.clone().any(|line| line.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name)))
    };
    has(b"mime-version:")
        || has(b"content-transfer-encoding:")
        || has(b"from:") && has(b"subject:") && has(b"content-type:")
}

fn is_page(bytes: &[u8]) -> bool {
    let start = bytes.trim_ascii_start();
    ["<!doctype html", "<html"]
        .iter()
        .any(|mark| start.get(..mark.len()).is_some_and(|it| it.eq_ignore_ascii_case(mark.as_bytes())))
}

fn add_parts(message: MessageRef<'_>, name: &str, depth: usize, files: &mut Vec<(String, Vec<u8>)>) {
    // Of two alternatives, the library lists the plain text.
    let bodies = message.text_body().filter_map(|part| match part.kind() {
        PartKind::Html => Some(text_of_html(&part.text()?)),
        _ => part.text().map(String::from),
    });
    files.push((name.to_owned(), bodies.collect::<Vec<_>>().join("\n\n").into_bytes()));
    for (index, part) in message.attachments().enumerate() {
        let name =
            part.attachment_name().map_or_else(|| format!("{name}/part-{}", index + 1), |own| format!("{name}/{own}"));
        match part.kind() {
            PartKind::Message(inner) if depth < MAX_DEPTH => add_parts(inner, &name, depth + 1, files),
            _ if part.content_type().is_some_and(|kind| kind.ctype() == "image") => {}
            _ => files.push((name, part.text().map_or_else(|| part.decoded().into(), |text| text.as_bytes().into()))),
        }
    }
}

/// The library breaks lines only at `<br>` and `</p>`, and drops all indentation. Logs and YAML need both kept.
fn text_of_html(html: &str) -> String {
    static PREFORMATTED: LazyLock<Regex> = LazyLock::new(|| compiled(r"(?is)<pre[\s>].*?</pre>"));
    static BLOCK_END: LazyLock<Regex> =
        LazyLock::new(|| compiled(r"(?i)(<br\s*/?>\s*)?</(div|tr|li|pre|h\d|blockquote)>|<br\s[^>]*>"));
    let keep_layout = |found: &regex::Captures<'_>| {
        let (tag, content) = found[0].split_once('>').unwrap_or_default();
        let mut kept = format!("<br>{tag}>");
        let mut is_in_tag = false;
        for letter in content.chars() {
            is_in_tag = letter == '<' || is_in_tag && letter != '>';
            match letter {
                '\n' if !is_in_tag => kept.push_str("<br>"),
                ' ' if !is_in_tag => kept.push_str("&#160;"),
                '\t' if !is_in_tag => kept.push_str("&#9;"),
                _ => kept.push(letter),
            }
        }
        kept
    };
    html_to_text(&BLOCK_END.replace_all(&PREFORMATTED.replace_all(html, keep_layout), "<br>")).replace('\u{a0}', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(text: &str) -> Option<Vec<(String, String)>> {
        let file = RawFile { name: "a.eml".into(), bytes: text.into(), named: true, unread: None };
        let shown = |file: RawFile| (file.name, String::from_utf8_lossy(&file.bytes).trim().to_owned());
        Some(unwrapped(&file)?.into_iter().map(shown).collect())
    }

    #[test]
    fn bodies_and_attachments_are_decoded() {
        let mail = "MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: text/html\n\
                    Content-Transfer-Encoding: quoted-printable\n\n<div>one =3D=\n 1</div><pre class=3D\"a b\">a:\n  b: &lt;1&gt;</pre>\n--b\n\
                    Content-Disposition: attachment; filename=pg1.log\nContent-Transfer-Encoding: base64\n\nbG9n\n--b--\n";
        let expect = [("a.eml", "one = 1\n\na:\n  b: <1>"), ("a.eml/pg1.log", "log")];
        assert_eq!(parts(mail), Some(expect.map(|(name, text)| (name.to_owned(), text.to_owned())).to_vec()));
        assert_eq!(parts("scope: demo\nname: pg1\n"), None);
    }
}
