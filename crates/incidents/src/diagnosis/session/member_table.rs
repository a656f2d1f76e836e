//! Finds the leader in the tables that patronictl prints before and after a request, one line at a time.

use patrolint_model::cluster::MemberRole;

/// The last header that was read.
#[derive(Debug, Default)]
pub(super) struct MemberTable {
    columns: Vec<String>,
}

impl MemberTable {
    /// Reads the next line, and returns its member if it is the row of the leader.
    pub(super) fn leader_in(&mut self, line: &str) -> Option<String> {
        let cells: Vec<&str> = line.strip_prefix('|')?.split('|').map(str::trim).collect();
        if cells.contains(&"Member") && cells.contains(&"Role") {
            self.columns = cells.into_iter().map(str::to_owned).collect();
            return None;
        }
        let cell = |name: &str| cells.get(self.columns.iter().position(|column| column == name)?);
        // With Citus, each group has a leader.
        let is_leader = cell("Group").is_none() && MemberRole::printed_as(cell("Role")?).is_listed_as_leader();
        let name = cell("Member")?.trim_start_matches("+ ");
        (is_leader && !name.is_empty()).then(|| name.to_owned())
    }
}
