//! What psql prints of PostgreSQL's views, in any layout, and `patronictl query`.
//!
//! `pg_stat_replication` shows where each standby is in the WAL, and whether it streams; `pg_stat_wal_receiver` the same of one. Slots
//! and parameters are observations, which rules compare with the DCS.

use patrolint_model::bounds::MAX_ROWS;

use crate::forms::content::{Content, Observation, Observed, Standby};
use crate::forms::problem::Problem;
use crate::forms::psql_table::{Row, SHOWN, rows};
use crate::forms::{Form, Shape, Text};
use crate::grave;

pub(super) const FORM: Form = Form {
    name: "rows of a view of PostgreSQL",
    shape: Shape::Text,
    example: (
        "replication.txt",
        " application_name |   state   | sent_lsn  \n------------------+-----------+-----------\n pg2              | streaming | 0/3000060\n(1 row)\n",
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let rows = rows(text.text)?;
    if rows.is_empty() && text.text.lines().any(|line| line.trim_end() == "(0 rows)") {
        let lists_standbys = text.text.contains("sync_state") || text.text.contains("sent_lsn");
        return Some(Ok(if lists_standbys {
            Content::Standbys(Vec::new())
        } else {
            Content::Unused("a result without rows")
        }));
    }
    let is_grave = |row: &Row<'_>| {
        row.get("name")
            .zip(row.get("setting"))
            .is_some_and(|(name, value)| !SHOWN.contains(&&**name) && grave::is_setting(&format!("{name}={value}")))
    };
    if let Some(index) = rows.iter().position(is_grave) {
        let line =
            text.text.lines().position(|line| rows[index].get("name").is_some_and(|name| line.contains(&**name)));
        return Some(Ok(Content::Unexplained(Box::new(content(&rows)?), line.unwrap_or(0) + 1)));
    }
    Some(Ok(content(&rows)?.within(MAX_ROWS, text.text.trim().lines().count(), "lines")))
}

/// What the rows of a view show; `None`: the view is none of those that are read.
pub(super) fn content(rows: &[Row<'_>]) -> Option<Content> {
    let first = rows.first()?;
    let has = |names: &[&str]| names.iter().all(|name| first.contains_key(*name));
    let observed = |found: Vec<Observation>| match found.is_empty() {
        true => Content::Unused("a list of parameters on which no decision depends"),
        false => Content::Observations(found),
    };
    let content = if has(&["application_name", "state"])
        && rows.iter().all(|row| row.get("state").is_some_and(|it| it.is_empty()))
    {
        // PostgreSQL shows other users the names alone.
        Content::Unused("a list of standbys without their state; query it as a superuser, or grant pg_read_all_stats")
    } else if has(&["application_name", "state"]) {
        Content::Standbys(rows.iter().filter_map(standby).collect())
    } else if has(&["status", "conninfo"]) {
        Content::Standbys(rows.iter().filter_map(receiver).collect())
    } else if has(&["slot_name"]) {
        let fields = ["slot_name", "slot_type", "active", "wal_status"];
        observed(
            rows.iter()
                .map(|row| {
                    Observation::of(Observed::Slot, fields.map(|name| (name, row.get(name).map(|cell| &**cell))))
                })
                .collect(),
        )
    } else if has(&["name", "setting"]) {
        observed(rows.iter().filter_map(|row| setting(row.get("name")?, row.get("setting")?)).collect())
    } else {
        // SHOW names its column after the parameter.
        observed(vec![first.iter().find_map(|(name, value)| setting(name, value))?])
    };
    Some(content)
}

/// A parameter that decides whether commits wait.
fn setting(name: &str, value: &str) -> Option<Observation> {
    let fields = [("name", Some(name)), ("setting", Some(value))];
    SHOWN.contains(&name).then(|| Observation::of(Observed::Setting, fields))
}

/// Releases before PostgreSQL 10 call positions locations.
fn standby(row: &Row<'_>) -> Option<Standby> {
    let position = |names: [&str; 2]| names.iter().find_map(|name| lsn(row.get(*name)?));
    let received =
        [["write_lsn", "write_location"], ["flush_lsn", "flush_location"], ["replay_lsn", "replay_location"]];
    Some(Standby {
        name: row.get("application_name").filter(|name| !name.is_empty())?.to_string(),
        is_streaming: *row.get("state")? == "streaming",
        is_of_sender: true,
        sent: position(["sent_lsn", "sent_location"]),
        received: received.into_iter().filter_map(position).max(),
    })
}

/// The standby whose receiver it is. `latest_end_lsn` is where the sender was; `received_lsn` is `flushed_lsn` before PostgreSQL 13.
///
/// Source: PostgreSQL, src/backend/replication/walreceiver.c, `ProcessWalSndrMessage` and `pg_stat_get_wal_receiver`, 10 to 18.
fn receiver(row: &Row<'_>) -> Option<Standby> {
    const NAME: &str = "application_name=";
    let settings = row.get("conninfo")?.split(' ').map(|setting| setting.trim_matches('\''));
    let name =
        settings.filter_map(|setting| setting.strip_prefix(NAME)).map(|name| name.trim_matches('\'')).next_back()?;
    let position = |name: &str| lsn(row.get(name)?);
    Some(Standby {
        name: Some(name).filter(|name| !name.is_empty())?.to_owned(),
        is_streaming: *row.get("status")? == "streaming",
        is_of_sender: false,
        sent: position("latest_end_lsn"),
        received: ["written_lsn", "flushed_lsn", "received_lsn"].into_iter().filter_map(position).max(),
    })
}

/// The bytes of a position such as `0/3000060`.
pub fn lsn(text: &str) -> Option<i128> {
    let (high, low) = text.split_once('/')?;
    let part = |text: &str| u32::from_str_radix(text, 16).ok().map(i128::from);
    Some((part(high)? << 32) | part(low)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_shows_the_same_standby() {
        let expect = Standby {
            name: "pg2".to_owned(),
            is_streaming: true,
            is_of_sender: true,
            sent: Some(0x0300_0060),
            received: Some(0x0300_0000),
        };
        for text in [
            " application_name |   state   | sent_lsn  | write_lsn | flush_lsn\n-----+----+----+---+---\n pg2 | streaming | 0/3000060 | 0/3000000 | 0/2000000\n(1 row)\n",
            "-[ RECORD 1 ]----+-----------\napplication_name | pg2\nstate            | streaming\nsent_lsn         | 0/3000060\nwrite_lsn        | 0/3000000\n",
            "application_name,state,sent_lsn,flush_lsn\npg2,streaming,0/3000060,0/3000000\n",
        ] {
            let found: Vec<Standby> = rows(text).expect("it is a result").iter().filter_map(standby).collect();
            assert_eq!(found, std::slice::from_ref(&expect), "{text}");
        }
        let row = "-[ RECORD 1 ]--+---\nstatus | streaming\nflushed_lsn | 0/3000000\nlatest_end_lsn | 0/3000060\n\
                   conninfo | user=replicator passfile=/tmp/pgpass host=10.0.0.1 port=5432 application_name=pg2 gssencmode=prefer\n";
        let found: Vec<Standby> = rows(row).expect("it is a result").iter().filter_map(receiver).collect();
        assert_eq!(found, [Standby { is_of_sender: false, ..expect }]);
        assert!(rows("a, b\n1, 2\n").is_none() && rows("scope: demo\n").is_none());
    }
}
