//! Turns bytes into text. No other place chooses an encoding or removes a byte order mark.
//!
//! A byte order mark decides. Without one, each line is UTF-8 if it is valid as such, because the databases of one server write their
//! messages into one log, each in its own encoding. `chardetng` guesses the encoding of the other lines.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Read};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytesBuilder;

use patrolint_model::bounds::MAX_LINE_BYTES;

/// A guess rests on the first so many bytes of the lines that are not UTF-8.
const SAMPLE_BYTES: usize = 64 << 10;

/// A stream is decoded in blocks of about this size, in bytes.
const BLOCK_BYTES: usize = 256 << 10;

/// The text of a file.
#[derive(Debug, PartialEq, Eq)]
pub struct DecodedText<'b> {
    /// The text without its byte order mark.
    pub text: Cow<'b, str>,
    /// How the file was saved.
    pub encoding: TextEncoding,
}

/// How a text was saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextEncoding {
    /// UTF-8 without a byte order mark.
    Utf8,
    /// UTF-8 with a byte order mark.
    MarkedUtf8,
    /// UTF-16 with a byte order mark.
    Utf16,
    /// Some lines are not UTF-8, and probably have the encoding of this name.
    Guessed(&'static str),
}

impl TextEncoding {
    /// Its name, unless it is UTF-8.
    pub(crate) fn foreign_name(self) -> Option<&'static str> {
        match self {
            Self::Utf8 | Self::MarkedUtf8 => None,
            Self::Utf16 => Some("UTF-16"),
            Self::Guessed(name) => Some(name),
        }
    }
}

/// Decodes a file that is in memory.
pub fn decode(bytes: &[u8]) -> DecodedText<'_> {
    let (marked, mark_bytes) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let content = &bytes[mark_bytes..];
    if marked != UTF_8 {
        return DecodedText { text: marked.decode_without_bom_handling(content).0, encoding: TextEncoding::Utf16 };
    }
    let mut decoder = LineDecoder::default();
    let text = decoder.decode(content);
    let encoding = match decoder.guess {
        Some((_, guess)) => TextEncoding::Guessed(guess.name()),
        None if 0 < mark_bytes => TextEncoding::MarkedUtf8,
        None => TextEncoding::Utf8,
    };
    DecodedText { text, encoding }
}

/// The byte order mark of a file, which may be empty, and the rest.
pub fn split_mark(bytes: &[u8]) -> (&[u8], &[u8]) {
    bytes.split_at(Encoding::for_bom(bytes).map_or(0, |(_, length)| length))
}

/// Whether a file that begins with these bytes is no text. Zeros alone do not show that, because a crash leaves them in logs.
pub fn is_binary(start: &[u8]) -> bool {
    if Encoding::for_bom(start).is_some() {
        return false;
    }
    let nonzero = start.iter().filter(|byte| **byte != 0).count();
    let controls = start.iter().filter(|byte| matches!(byte, 1..=6 | 14..=26)).count();
    nonzero < start.len() && nonzero < 100 * controls
}

/// A source without its byte order mark, and converted to UTF-8 if it had the mark of UTF-16.
pub fn without_mark(source: impl Read) -> impl BufRead {
    BufReader::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(source))
}

/// Decodes the lines of one file, and remembers those that were not UTF-8 for its next guess.
#[derive(Default)]
pub struct LineDecoder {
    guess: Option<(Box<EncodingDetector>, &'static Encoding)>,
    sampled_bytes: usize,
}

impl LineDecoder {
    /// Decodes one or more whole lines.
    pub fn decode<'b>(&mut self, bytes: &'b [u8]) -> Cow<'b, str> {
        if let Some(text) = UTF_8.decode_without_bom_handling_and_without_replacement(bytes) {
            return text;
        }
        let lines = || bytes.split_inclusive(|byte| *byte == b'\n');
        let guess = self.learn(lines().filter(|line| str::from_utf8(line).is_err()));
        let mut text = String::with_capacity(bytes.len());
        for line in lines() {
            match str::from_utf8(line) {
                Ok(line) => text.push_str(line),
                Err(_) => text.push_str(&guess.decode_without_bom_handling(line).0),
            }
        }
        Cow::Owned(text)
    }

    fn learn<'b>(&mut self, mut lines: impl Iterator<Item = &'b [u8]>) -> &'static Encoding {
        let (detector, guess) =
            self.guess.get_or_insert_with(|| (Box::new(EncodingDetector::new(Iso2022JpDetection::Deny)), UTF_8));
        while self.sampled_bytes < SAMPLE_BYTES
            && let Some(line) = lines.next()
        {
            detector.feed(&line[..line.len().min(SAMPLE_BYTES)], false);
            // A line that was cut must not continue in the next one.
            detector.feed(b"\n", false);
            self.sampled_bytes += line.len();
        }
        *guess = detector.guess(None, Utf8Detection::Deny);
        guess
    }
}

/// Decodes a source of any size, and gives it to `take` in blocks of whole lines. Returns how many lines lost their end, because they
/// are longer than [`MAX_LINE_BYTES`].
///
/// # Errors
///
/// The source cannot be read to its end.
pub fn decode_stream(source: impl Read, mut take: impl FnMut(&str)) -> io::Result<usize> {
    let mut source = without_mark(source);
    let mut decoder = LineDecoder::default();
    let mut block = Vec::with_capacity(BLOCK_BYTES);
    let mut cut_lines = 0;
    loop {
        block.clear();
        let read = source.by_ref().take(BLOCK_BYTES as u64).read_to_end(&mut block);
        let line_start = memchr::memrchr(b'\n', &block).map_or(0, |end| end + 1);
        if let Err(error) = read {
            take(&decoder.decode(&block[..line_start]));
            return Err(error);
        }
        if block.is_empty() {
            return Ok(cut_lines);
        }
        let room = MAX_LINE_BYTES - (block.len() - line_start);
        source.by_ref().take(room as u64).read_until(b'\n', &mut block)?;
        if !block.ends_with(b"\n") && 1 < source.skip_until(b'\n')? {
            cut_lines += 1;
        }
        take(&decoder.decode(&block));
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{EUC_JP, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    fn check(bytes: &[u8], text: &str, encoding: TextEncoding) {
        assert_eq!(decode(bytes), DecodedText { text: text.into(), encoding });
        let mut streamed = String::new();
        assert_eq!(decode_stream(bytes, |block| streamed.push_str(block)).expect("memory is readable"), 0);
        assert_eq!(streamed, text);
    }

    #[test]
    fn a_byte_order_mark_decides() {
        let text = "no action. I am (münchen)\r\n".repeat(20_000);
        let marked = format!("\u{feff}{text}");
        check(text.as_bytes(), &text, TextEncoding::Utf8);
        check(marked.as_bytes(), &text, TextEncoding::MarkedUtf8);
        check(&Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes)), &text, TextEncoding::Utf16);
        check(&Vec::from_iter(marked.encode_utf16().flat_map(u16::to_be_bytes)), &text, TextEncoding::Utf16);
        check(b"a\0b\0", "a\0b\0", TextEncoding::Utf8);
    }

    #[test]
    fn lines_in_utf_8_stay_beside_those_of_another_encoding() {
        for (encoding, line) in [
            (EUC_JP, "LOG:  アーカイブコマンドがリターンコード1で失敗しました\n"),
            (WINDOWS_1251, "СООБЩЕНИЕ:  команда архивации завершилась ошибкой с кодом 1\n"),
            (
                WINDOWS_1252,
                "FEHLER:  konnte Datei »x« nicht öffnen: Auf dem Gerät ist kein Speicherplatz mehr verfügbar\n",
            ),
        ] {
            let bytes = [line.as_bytes(), &encoding.encode(line).0, line.as_bytes()].concat();
            check(&bytes, &line.repeat(3), TextEncoding::Guessed(encoding.name()));
        }
    }

    #[test]
    fn zeros_do_not_make_a_log_binary() {
        assert!(is_binary(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"));
        assert!(!is_binary(b"\0\0\0\0INFO: no action\n"));
        assert!(!is_binary(b"\xff\xfe\x21\x04\x1e\x04:\0"));
    }
}
