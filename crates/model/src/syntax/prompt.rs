//! Shell prompts in pasted text.

/// The command behind a shell prompt such as `$ `, `dba@pg1:~$ ` or `[root@pg1 ~]# `. It is empty if nothing was typed.
pub fn typed_command(line: &str) -> Option<&str> {
    const MAX_PROMPT_BYTES: usize = 100;
    let sign = line.bytes().take(MAX_PROMPT_BYTES).position(|byte| matches!(byte, b'$' | b'#'))?;
    let (prompt, command) = (&line[..sign], &line[sign + 1..]);
    let is_prompt = line.starts_with('$') || prompt.split(' ').next()?.contains('@') && prompt.matches(' ').count() < 2;
    (is_prompt && command.chars().next().is_none_or(char::is_whitespace)).then(|| command.trim())
}

/// Whether a line is a prompt with a command that prints a file unchanged.
pub fn prints_file(line: &str) -> bool {
    let command = typed_command(line).unwrap_or_default().trim_start_matches("sudo ");
    ["cat ", "less ", "more "].iter().any(|pager| command.starts_with(pager)) && !command.contains('|')
}
