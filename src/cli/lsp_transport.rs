//! Reads the messages of an editor. Unlike the reader of `lsp_server`, it goes on after a message that is not valid.

use std::io::{self, BufRead, ErrorKind, Read, Write};

use lsp_server::{ErrorCode, Message};
use serde_json::json;

/// The longest line of a header that is read.
const MAX_HEADER_BYTES: u64 = 4096;

/// Reads the next message, or `None` at the end of the input. The inner error is the code with which to refuse the message.
///
/// # Errors
///
/// The input fails, or a header is wrong, so that the next message cannot be found.
pub fn read(input: &mut impl BufRead) -> io::Result<Option<Result<Message, ErrorCode>>> {
    let Some(length) = content_length(input)? else { return Ok(None) };
    let mut body = Vec::new();
    if (input.take(length).read_to_end(&mut body)? as u64) < length {
        return Err(ErrorKind::UnexpectedEof.into());
    }
    replace_lone_surrogates(&mut body);
    let message = serde_json::from_str(&String::from_utf8_lossy(&body));
    Ok(Some(message.map_err(|error| if error.is_data() { ErrorCode::InvalidRequest } else { ErrorCode::ParseError })))
}

/// Answers a message that cannot be read. JSON-RPC 2.0, section 5, requires the id `null`, which `lsp_server` cannot write.
///
/// # Errors
///
/// The output fails.
pub fn refuse(code: ErrorCode, out: &mut impl Write) -> io::Result<()> {
    let error = json!({"code": code as i32, "message": "the message is not valid JSON-RPC"});
    let body = json!({"jsonrpc": "2.0", "id": null, "error": error}).to_string();
    write!(out, "Content-Length: {}\r\n\r\n{body}", body.len())?;
    out.flush()
}

fn content_length(input: &mut impl BufRead) -> io::Result<Option<u64>> {
    let mut length = None;
    loop {
        let mut line = String::new();
        if input.take(MAX_HEADER_BYTES).read_line(&mut line)? == 0 {
            return Ok(None);
        }
        match line.split_once(':') {
            Some((name, value)) if name.eq_ignore_ascii_case("Content-Length") => length = value.trim().parse().ok(),
            Some(_) => {}
            None if line == "\r\n" && length.is_some() => return Ok(length),
            None => return Err(ErrorKind::InvalidData.into()),
        }
    }
}

/// An editor that keeps text in UTF-16 can send half of a surrogate pair. U+FFFD has the same length, so that columns stay.
fn replace_lone_surrogates(json: &mut [u8]) {
    const ESCAPE_BYTES: usize = 6;
    let unit = |json: &[u8], at: usize| {
        let digits = json.get(at..at + ESCAPE_BYTES)?.strip_prefix(b"\\u")?;
        u16::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
    };
    let mut at = 0;
    while at < json.len() {
        at += match (unit(json, at), unit(json, at + ESCAPE_BYTES)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 2 * ESCAPE_BYTES,
            (Some(0xd800..=0xdfff), _) => {
                json[at..at + ESCAPE_BYTES].copy_from_slice(b"\\ufffd");
                ESCAPE_BYTES
            }
            // The escaped character may be a backslash.
            _ if json[at] == b'\\' => 2,
            _ => 1,
        };
    }
}
