//! Prints what patrolint renders of the Ansible projects in a folder, one JSON line for each file, secrets included.
//! `tests/oracle/ansible/compare.py` compares that with Ansible itself.

use std::path::{Path, PathBuf};

use patrolint_formats::input::RawFile;
use patrolint_repositories::ansible;
use serde_json::json;

fn main() -> std::io::Result<()> {
    let root = PathBuf::from(std::env::args().nth(1).unwrap_or_else(|| ".".to_owned()));
    let mut files = Vec::new();
    read(&root, &root, &mut files)?;
    for rendering in ansible::evaluate(&files).renderings {
        let unknown: Vec<[usize; 2]> = rendering.unknown.iter().map(|range| [range.start, range.end]).collect();
        let line = json!({
            "template": rendering.template,
            "host": rendering.host,
            "inventory": rendering.deployment.rsplit_once('#').map(|(inventory, _)| inventory),
            "text": rendering.text,
            "unknown": unknown,
            "is_alternative": rendering.is_alternative,
        });
        println!("{line}");
    }
    Ok(())
}

fn read(root: &Path, folder: &Path, files: &mut Vec<RawFile>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let (path, kind) = (entry.path(), entry.file_type()?);
        if kind.is_dir() && !entry.file_name().to_string_lossy().starts_with('.') {
            read(root, &path, files)?;
        } else if kind.is_file() {
            let name = path.strip_prefix(root).unwrap_or(&path).to_string_lossy().into_owned();
            files.push(RawFile { name, bytes: std::fs::read(&path)?, ..RawFile::default() });
        }
    }
    Ok(())
}
