//! What counts as a fault: a panic, or more time or memory than `docs/bounds.md` promises. The fuzzer goes on after one, so that a run
//! finds them all; the shortest input of each kind is left in `artifacts`.

use std::sync::Mutex;
use std::time::Duration;
use std::{fs, panic};

use cpu_time::ProcessTime;
use peak_alloc::PeakAlloc;

const MAX_TIME: Duration = Duration::from_secs(5);
const MAX_BYTES: usize = 256 << 20;

#[global_allocator]
static MEMORY: PeakAlloc = PeakAlloc;

/// The place and the message of the last panic.
static PANIC: Mutex<Option<(String, String)>> = Mutex::new(None);

/// Makes a panic a fault; libFuzzer's own hook would end the process.
pub fn watch() {
    panic::set_hook(Box::new(|panic| {
        let place = panic.location().map(|it| format!("{}-{}", it.file().trim_start_matches(['.', '/']), it.line()));
        *PANIC.lock().unwrap() = Some((place.unwrap_or_default().replace('/', "-"), panic.to_string()));
    }));
}

pub fn try_out(target: &str, bytes: &[u8], read: fn(&[u8], usize)) {
    MEMORY.reset_peak_usage();
    let (started, held) = (ProcessTime::now(), MEMORY.current_usage());
    let _ = panic::catch_unwind(|| read(bytes, bytes.len()));
    let (time, memory) = (started.elapsed(), MEMORY.peak_usage().saturating_sub(held));
    let slow = (MAX_TIME < time).then(|| ("time".to_owned(), format!("{time:?}")));
    let large = (MAX_BYTES < memory).then(|| ("memory".to_owned(), format!("{} MiB", memory >> 20)));
    let Some((kind, message)) = PANIC.lock().unwrap().take().or(slow).or(large) else { return };
    let path = format!("artifacts/{target}-{kind}");
    if fs::metadata(&path).is_ok_and(|known| known.len() <= bytes.len() as u64) {
        return;
    }
    fs::write(&path, bytes).expect("tests/fuzz/run has made the folder");
    eprintln!("FAULT {path}: {}", message.replace('\n', " "));
}
