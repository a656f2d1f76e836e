#![no_main]

#[path = "../faults.rs"]
mod faults;
#[path = "../inputs.rs"]
#[allow(dead_code, reason = "another target needs the rest")]
mod inputs;
#[path = "../mutation.rs"]
mod mutation;

libfuzzer_sys::fuzz_target!(init: faults::watch(), |bytes: &[u8]| faults::try_out("projects", bytes, inputs::check_folder));
