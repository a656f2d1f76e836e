//! patrolint: see what Patroni would do, before Patroni does it.

use std::process::ExitCode;

/// A check makes tens of thousands of small values, and the C library's allocator took a quarter of its time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    patrolint::run(std::env::args_os())
}
