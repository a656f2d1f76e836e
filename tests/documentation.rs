//! What the documentation shows is what the program prints. `INSTA_UPDATE=always` writes it anew, as it does snapshots.

use std::fs;
use std::path::Path;
use std::process::Command;

#[test]
fn transcripts_show_what_is_printed() {
    ["README.md", "docs/usage.md", "docs/fleets.md"].into_iter().for_each(compare);
}

fn compare(page: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = root.join(page);
    let written = fs::read_to_string(&path).expect("the page can be read");
    let mut current = written.clone();
    let blocks: Vec<&str> = written.split("```console\n$ patrolint ").skip(1).collect();
    assert!(!blocks.is_empty(), "{page} has no transcript");
    for block in blocks {
        let block = block.split("```").next().expect("the block ends");
        let (arguments, expected) = block.split_once('\n').expect("output follows the command");
        let output = Command::new(env!("CARGO_BIN_EXE_patrolint"))
            .args(arguments.split(' '))
            .env_clear()
            .current_dir(root)
            .output()
            .expect("the program starts");
        let printed = String::from_utf8(output.stdout).expect("the output is UTF-8");
        let shown = format!("$ patrolint {arguments}\n");
        current = current.replace(&format!("{shown}{expected}"), &format!("{shown}{printed}"));
    }
    if std::env::var_os("INSTA_UPDATE").is_some_and(|update| update == "always") {
        fs::write(&path, current).expect("the page can be written");
    } else {
        assert!(written == current, "{page} shows other output:\n{current}");
    }
}
