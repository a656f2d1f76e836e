//! A plan is no GO if it relies on the end of a failure that it does not repair.

use std::fs;
use std::path::{Path, PathBuf};

use crate::cli::{finish, program};

const FAULTS: &str = "fixtures/faults";

fn inputs(fault: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(fault).expect("a recording").map(|entry| entry.expect("a file").path());
    files.filter(|path| !path.ends_with("truth.json")).collect()
}

/// Each fault was recorded after Patroni had had the time to act.
#[test]
fn waiting_repairs_no_recorded_fault() {
    let mut waits = 0;
    let entries = fs::read_dir(FAULTS).expect("the recordings").map(|entry| entry.expect("a recording").path());
    for fault in entries.filter(|path| path.is_dir()) {
        let plan = finish(program(&["plan", "recover"]).args(inputs(&fault))).stdout;
        if plan.contains("1  Wait for Patroni") {
            waits += 1;
            assert!(!plan.starts_with("GO"), "{}: {plan}", fault.display());
        }
    }
    assert!(20 < waits, "{waits}");
}

#[test]
fn only_the_step_that_repairs_a_failure_gets_a_go() {
    for (fault, task, verdict) in [
        ("control-file-damaged", "reinit pg2", "GO"),
        ("primary-dies-during-a-pause", "recover", "GO"),
        ("control-file-damaged", "restart pg2", "UNDETERMINED"),
        ("postgresql-port-in-use", "reinit pg2", "UNDETERMINED"),
        ("basebackup-unreadable-file", "add pg3", "UNDETERMINED"),
    ] {
        let plan = finish(program(&["plan"]).args(task.split(' ')).args(inputs(&Path::new(FAULTS).join(fault)))).stdout;
        assert!(plan.starts_with(verdict), "{fault}: {plan}");
    }
}

#[test]
fn a_table_does_not_show_that_a_member_starts_by_itself() {
    for fault in ["postgresql-port-in-use", "only-replica-has-nofailover"] {
        let plan = finish(program(&["plan", "recover"]).arg(format!("{FAULTS}/{fault}/cluster.txt"))).stdout;
        assert!(plan.starts_with("UNDETERMINED") && plan.contains("is down"), "{fault}: {plan}");
    }
}

#[test]
fn the_setting_that_keeps_a_replica_down_can_stop_the_leader_too() {
    let inputs = inputs(&Path::new(FAULTS).join("preloaded-library-misspelled"));
    let answer = finish(program(&["predict", "restart"]).args(inputs)).stdout;
    assert!(answer.starts_with("UNDETERMINED") && answer.contains("shared_preload_libraries"), "{answer}");
}
