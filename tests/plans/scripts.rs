//! The scripts of plans, run against stand-ins that log their calls. `tests/live/suites/rebuild_lab` runs them on real clusters.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use crate::support::program::{Run, file, finish, folder, program};

const CAPTURE: &str = "fixtures/released/1fb70d7e/capture.tar.zst";
const RESTORE: [&str; 5] = ["plan", "restore", "--to", "0/7FFFFF0", CAPTURE];
const WITH_PROXY: &str = "fixtures/maintenance/before";

/// Each stand-in logs its call. It then fails if the call matches `FAIL`, and kills the script if it matches `KILL`.
const STAND_IN: &str = r#"#!/bin/sh
call="${0##*/} $*"
echo "$call" >>"$LOG"
case $call in $KILL) kill -9 "$(cat "$LOG.pid")" ;; $FAIL) exit 1 ;; esac
case $call in patronictl* | socat*) echo "$ANSWER" ;; esac
"#;

/// A folder with a script, and with stand-ins for the programs that it calls.
struct Desk(PathBuf);

impl Desk {
    fn with_plan(name: &str, arguments: &[&str]) -> Self {
        let root = folder(&format!("script-{name}"));
        file(&root, "plan.sh", finish(program(arguments).args(["--format", "sh"])).exits(0).stdout);
        for name in ["patrolint", "patronictl", "ssh", "psql", "socat"] {
            let path = file(&root, &format!("bin/{name}"), STAND_IN);
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("the file is ours");
        }
        Self(root)
    }

    /// Runs the script, confirms its manual steps, and returns the calls that it has made.
    fn run(&self, options: &str, variables: &[(&str, &str)]) -> (Run, String) {
        let log = file(&self.0, "log", "");
        let script = format!("yes done | sh -c 'echo $$ >\"$LOG.pid\"; exec sh plan.sh {options}'");
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &script]).current_dir(&self.0).env_clear().envs(variables.iter().copied());
        command.env("PATH", format!("{}/bin:/usr/bin:/bin", self.0.display())).env("HOME", &self.0).env("LOG", &log);
        let run = finish(&mut command);
        (run, fs::read_to_string(log).expect("the log is there"))
    }

    fn execute(&self, variables: &[(&str, &str)]) -> (Run, String) {
        self.run("--execute", variables)
    }

    fn cut_over(&self, variables: &[(&str, &str)]) -> (Run, String) {
        self.run("--execute --cutover", variables)
    }
}

/// The numbers of the steps that a run has begun.
fn steps(run: &Run) -> Vec<usize> {
    let titles = run.stdout.lines().filter_map(|line| line.rsplit_once("== ")?.1.split_once('.'));
    titles.filter_map(|(number, _)| number.parse().ok()).collect()
}

/// The calls that could change the cluster.
fn changes(calls: &str) -> Vec<&str> {
    let is_test = |call: &str| call.starts_with("patrolint") || call.contains("sudo -l") || call.ends_with("--version");
    calls.lines().filter(|call| !is_test(call)).collect()
}

#[test]
fn a_killed_script_goes_on_in_its_step_and_runs_only_once() {
    let desk = Desk::with_plan("killed", &["plan", "stop", CAPTURE]);
    let (killed, _) = desk.execute(&[("KILL", "*systemctl stop*")]);
    assert_eq!(steps(&killed), [1]);
    let (resumed, calls) = desk.execute(&[("FAIL", "*wait*leader=none*")]);
    assert_eq!((steps(&resumed), calls.matches("systemctl stop").count()), (vec![1, 2, 3], 3));
    assert_eq!(steps(&desk.execute(&[]).0.exits(0)), [3]);

    let (again, calls) = desk.execute(&[]);
    assert_eq!((again.code, calls.as_str()), (0, ""));
    assert_eq!(steps(&desk.run("--execute --from 2", &[]).0.exits(0)), [2, 3]);
}

#[test]
fn a_switchover_that_has_happened_is_not_requested_again() {
    let desk = Desk::with_plan("switched", &["plan", "switchover", WITH_PROXY]);
    desk.execute(&[("KILL", "patronictl*switchover*")]);
    let (resumed, calls) = desk.execute(&[]);
    resumed.exits(0);
    // The killed run has left PgBouncer paused.
    assert!(matches!(changes(&calls).as_slice(), [only] if only.ends_with("RESUME shop")), "{calls}");
}

#[test]
fn a_step_that_looks_the_same_before_and_after_is_not_skipped() {
    let desk = Desk::with_plan("unseen", &["plan", "renew-certificates", CAPTURE]);
    desk.execute(&[("FAIL", "*systemctl reload*")]).0.exits(1);
    assert_eq!(desk.execute(&[]).1.matches("systemctl reload").count(), 3);
}

#[test]
fn a_refusal_does_not_pass_for_done() {
    let desk = Desk::with_plan("refused-reinit", &["plan", "reinit", "pg3", WITH_PROXY]);
    desk.execute(&[("ANSWER", "Failed: reinitialize for member pg3, status code=401, (no auth header received)")])
        .0
        .exits(1);

    let desk = Desk::with_plan("refused-drain", &["plan", "reboot", "pg3", WITH_PROXY]);
    for variable in [("ANSWER", "Permission denied"), ("FAIL", "socat*")] {
        let (run, calls) = desk.execute(&[variable]);
        assert!(run.code == 1 && calls.contains("socat") && !calls.contains("systemctl stop"), "{calls}");
    }
    assert!(desk.execute(&[]).1.contains("systemctl stop"));
}

#[test]
fn a_step_that_does_not_exist_is_an_error() {
    let desk = Desk::with_plan("no-step", &["plan", "stop", CAPTURE]);
    for step in ["0", "4", "99999999999999999999", "two"] {
        let (run, calls) = desk.run(&format!("--execute --from {step}"), &[]);
        assert_eq!((run.code, calls.as_str()), (2, ""), "{step}");
    }
    let plan = "fixtures/maintenance/plan.json";
    finish(&mut program(&["plan", "--check", plan, "--done", "4", "fixtures/maintenance/after"])).exits(2);
}

#[test]
fn nothing_changes_while_the_cluster_is_another_one() {
    let desk = Desk::with_plan("other", &RESTORE);
    for options in ["--execute", "--execute --from 4", "--execute --cutover --from 12", "--execute --rollback"] {
        let (run, calls) = desk.run(options, &[("FAIL", "patrolint wait*dcs_servers=*pg1.address=*")]);
        assert_eq!((run.code, changes(&calls)), (1, vec![]), "{options}");
    }
}

#[test]
fn a_rollback_fits_how_far_the_script_has_come() {
    let rehearsed = Desk::with_plan("rehearsed", &RESTORE);
    rehearsed.execute(&[]).0.exits(0);
    let (run, calls) = rehearsed.run("--execute --rollback", &[]);
    assert!(run.code == 0 && matches!(changes(&calls).as_slice(), [only] if only.ends_with("sh -e")), "{calls}");

    let early = Desk::with_plan("early", &RESTORE);
    early.cut_over(&[("KILL", "*systemctl stop*")]);
    let (run, calls) = early.run("--execute --rollback", &[]);
    let starts = Vec::from_iter(changes(&calls).iter().map(|call| call.contains("systemctl start")));
    // The last call discards the copy.
    assert_eq!((run.code, starts), (0, vec![true, true, true, false]), "{calls}");
    early.cut_over(&[]).0.exits(2);

    let late = Desk::with_plan("late", &RESTORE);
    late.cut_over(&[("FAIL", "patronictl*remove*")]).0.exits(1);
    let (run, calls) = late.run("--execute --rollback", &[]);
    assert!(run.stdout.contains("Give up the restored data") && !calls.contains("reinit"), "{calls}");

    let finished = Desk::with_plan("finished", &RESTORE);
    finished.cut_over(&[]).0.exits(0);
    let (run, calls) = finished.run("--execute --rollback", &[]);
    assert_eq!((run.code, calls.as_str()), (2, ""));
}

#[test]
fn an_old_restore_states_the_present_loss_first() {
    let desk = Desk::with_plan("old", &RESTORE);
    let script = fs::read_to_string(desk.0.join("plan.sh")).expect("the script is there");
    let planned_at = script.lines().find_map(|line| line.strip_prefix("planned_at=")?.parse::<i64>().ok());
    let date =
        file(&desk.0, "bin/date", format!("#!/bin/sh\necho {}\n", planned_at.expect("it has its time") + 14 * 60));
    fs::set_permissions(date, fs::Permissions::from_mode(0o755)).expect("the file is ours");
    let run = desk.cut_over(&[]).0.exits(0);
    let (before, during) = run.stdout.split_once("== 1.").expect("it has begun");
    for part in [before, during] {
        assert!(part.contains("DATA LOSS") && part.contains("the 14 min of work"), "{}", run.stdout);
    }
}

#[test]
fn only_the_cutover_stops_a_member() {
    // The schema can change after the rehearsal of an upgrade, so its cutover begins with another one.
    for (arguments, first_step) in [(RESTORE, 5), (["plan", "upgrade", "--to", "18.6", CAPTURE], 1)] {
        let desk = Desk::with_plan(arguments[1], &arguments);
        for options in ["--execute", "--execute", "--execute --from 1"] {
            let (run, calls) = desk.run(options, &[]);
            assert!(
                run.exits(0).stdout.contains("The rehearsal has worked") && !calls.contains("systemctl stop"),
                "{calls}"
            );
        }
        for options in ["--execute --from 5", "--execute --from 8", "--execute --cutover --rollback"] {
            let (run, calls) = desk.run(options, &[]);
            assert_eq!((run.code, calls.as_str()), (2, ""), "{options}");
        }
        let (run, calls) = desk.cut_over(&[("FAIL", "patronictl*remove*")]);
        assert!(steps(&run)[0] == first_step && calls.contains("systemctl stop"), "{}", run.stdout);
        assert!(run.stderr.contains("plan.sh --execute --cutover"), "{}", run.stderr);
        desk.execute(&[]).0.exits(2);
    }
    Desk::with_plan("no-cutover", &["plan", "stop", CAPTURE]).cut_over(&[]).0.exits(2);
}

#[test]
fn a_failed_rehearsal_does_not_lead_to_the_cutover() {
    let desk = Desk::with_plan("failed-rehearsal", &RESTORE);
    for _ in 0..2 {
        let (run, calls) = desk.cut_over(&[("FAIL", "ssh*sh -e")]);
        assert!(run.code == 1 && steps(&run) == [1] && !calls.contains("systemctl stop"), "{calls}");
    }
}
