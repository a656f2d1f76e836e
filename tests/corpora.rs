//! Inputs that a fuzzer found worth keeping: each is read again, so that no fault comes back. `tests/fuzz/run` looks for more.

#[path = "fuzz/inputs.rs"]
mod inputs;

use std::fs;

fn replay(target: &str, read: fn(&[u8], usize)) {
    let folder = format!("{}/tests/fuzz/corpus/{target}", env!("CARGO_MANIFEST_DIR"));
    let entries: Vec<_> = fs::read_dir(&folder).expect("the corpus is there").collect();
    assert!(!entries.is_empty(), "{folder} is empty");
    for entry in entries {
        let path = entry.expect("the folder can be read").path();
        println!("{}", path.display());
        let bytes = fs::read(&path).expect("the input can be read");
        (0..inputs::TURNS).for_each(|turn| read(&bytes, bytes.len() + turn));
    }
}

#[test]
fn parsers_accept_what_a_fuzzer_kept() {
    replay("parsers", inputs::parse);
}

#[test]
fn every_command_answers_what_a_fuzzer_kept() {
    replay("answers", inputs::answer);
}
