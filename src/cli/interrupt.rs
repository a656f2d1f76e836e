//! Ends the programs that patrolint has started, such as ssh, when a signal ends patrolint.
//!
//! They stay in patrolint's process group, because in one of their own they could not ask for a password on the terminal.

use std::{fs, thread};

use rustix::process::{Pid, Signal, kill_process};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::low_level::emulate_default_handler;

use patrolint_formats::input::child_process;

/// Waits for a signal in the background. If that cannot be set up, a signal ends patrolint alone.
pub(super) fn end_children_on_signal() {
    let _ = thread::Builder::new().spawn(|| {
        let Ok(mut signals) = Signals::new(fatal_signals()) else { return };
        let Some(signal) = signals.forever().next() else { return };
        // While this is held, no other thread starts a program, or goes on with what a killed one has left.
        let running = child_process::running();
        for process in with_descendants(running.iter().copied().collect()) {
            if let Some(pid) = i32::try_from(process).ok().and_then(Pid::from_raw) {
                let _ = kill_process(pid, Signal::TERM);
            }
        }
        // The parent must see the signal as the cause, or else a shell would go on with its loop.
        let _ = emulate_default_handler(signal);
    });
}

/// The signals that would end this process. `nohup` and a shell's `&` have some ignored, and that must stay so.
fn fatal_signals() -> Vec<i32> {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = |name| u128::from_str_radix(field(&status, name)?, 16).ok();
    let Some((ignored, caught)) = mask("SigIgn:").zip(mask("SigCgt:")) else { return Vec::new() };
    [SIGHUP, SIGINT, SIGTERM].into_iter().filter(|signal| (ignored | caught) & (1 << (signal - 1)) == 0).collect()
}

/// `--ssh-command` can be a script, which does not pass a signal on to its ssh.
fn with_descendants(mut family: Vec<u32>) -> Vec<u32> {
    if family.is_empty() {
        return family;
    }
    let with_parent = |entry: fs::DirEntry| {
        let process: u32 = entry.file_name().to_str()?.parse().ok()?;
        let status = fs::read_to_string(entry.path().join("status")).ok()?;
        Some((process, field(&status, "PPid:")?.parse::<u32>().ok()?))
    };
    let mut others: Vec<(u32, u32)> =
        fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(with_parent).collect();
    while let Some(index) = others.iter().position(|(_, parent)| family.contains(parent)) {
        family.push(others.swap_remove(index).0);
    }
    family
}

fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim)
}
