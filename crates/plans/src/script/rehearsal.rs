//! Where the script of a restore or a major upgrade stops without `--cutover`, and what it says there.

use patrolint_model::syntax::shell::quoted;

use crate::plan::words::restore_target;
use crate::rebuild::Rebuild;
use crate::script::command::Commands;

/// The lines between the last step of the rehearsal and the first one of the cutover.
pub(super) fn end(commands: &Commands<'_>, rebuild: &Rebuild) -> Vec<String> {
    let mut lines = vec![String::new(), "if rehearsal_ends; then".to_owned()];
    let mut print = |word: String| lines.push(format!("    printf '%s\\n' {word}"));
    if let Some(restore) = rebuild.restore() {
        let (dump, psql) = (commands.on_copy(rebuild, "pg_dump"), commands.on_copy(rebuild, "psql"));
        print(quoted(&format!("The copy on {} is paused at {}.", rebuild.member, restore_target(&restore.target))));
        print(quoted("To look at it:"));
        print(quoted(&format!("    echo 'SELECT count(*) FROM TABLE' | {psql} -d DATABASE")));
        print(quoted("To dump a table, which psql -f can then load into the cluster:"));
        print(quoted(&format!("    {dump} -d DATABASE -t TABLE >table.sql")));
        print(r#"'To discard the copy:' "    sh $0 --execute --rollback""#.to_owned());
        print(r#"'To replace the whole cluster with the copy:' "    sh $0 --execute --cutover""#.to_owned());
    } else {
        print(
            r#"'To repeat the rehearsal, and then stop and upgrade the cluster:' "    sh $0 --execute --cutover""#
                .to_owned(),
        );
        print(r#"'To delete the empty new data directory instead:' "    sh $0 --execute --rollback""#.to_owned());
    }
    lines.extend(["    exit".to_owned(), "fi".to_owned()]);
    lines
}
