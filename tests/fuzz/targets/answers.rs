#![no_main]

#[path = "../inputs.rs"]
#[allow(dead_code, reason = "another target needs the rest")]
mod inputs;
#[path = "../mutation.rs"]
mod mutation;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| inputs::answer(bytes, bytes.len()));
