//! `patrolint report` for WebAssembly. The module calls no function of its host.
//!
//! The caller fills a [`buffer`] with the name and one with the content of each file, calls [`report`], and reads [`length`] bytes at [`answer`].

use std::cell::RefCell;
use std::error::Error;

use patrolint::{Detail, File, Format, Look, Options, Survey};

thread_local! {
    static BUFFERS: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
    static ANSWER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// The address of one more buffer of so many bytes.
#[unsafe(no_mangle)]
pub extern "C" fn buffer(length: usize) -> *mut u8 {
    let mut buffer = vec![0; length];
    let address = buffer.as_mut_ptr();
    BUFFERS.with_borrow_mut(|buffers| buffers.push(buffer));
    address
}

/// Takes the buffers, and returns whether the answer is a report, as JSON or as a page; else it is the text of an error.
#[unsafe(no_mangle)]
pub extern "C" fn report(is_json: bool) -> bool {
    let written = write(if is_json { Format::Json } else { Format::Html });
    let is_report = written.is_ok();
    ANSWER.set(written.unwrap_or_else(|error| error.to_string().into_bytes()));
    is_report
}

/// The address of the answer.
#[unsafe(no_mangle)]
pub extern "C" fn answer() -> *const u8 {
    ANSWER.with_borrow(|answer| answer.as_ptr())
}

/// Its length in bytes.
#[unsafe(no_mangle)]
pub extern "C" fn length() -> usize {
    ANSWER.with_borrow(Vec::len)
}

fn write(format: Format) -> Result<Vec<u8>, Box<dyn Error>> {
    let (mut buffers, mut out) = (BUFFERS.take().into_iter(), Vec::new());
    let files = std::iter::from_fn(|| Some(File::new(String::from_utf8_lossy(&buffers.next()?), buffers.next()?)));
    let survey = Survey::of(files.collect(), Options::default())?;
    survey.covered_report().write(format, Look::new(false, None), Detail::Usual, &mut out)?;
    Ok(out)
}
