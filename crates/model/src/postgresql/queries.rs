//! The queries of `probe.sql`, and the script that runs them in psql.

use std::fmt::Write;

use crate::probe::{LINE_START, PROBE_VERSION};

const TEXT: &str = include_str!("probe.sql");

/// One section of a probe.
#[derive(Clone, Copy, Debug)]
pub struct Query {
    /// The name of the section.
    pub section: &'static str,
    /// The words behind that name.
    marks: &'static str,
    body: &'static str,
}

/// The right that a query needs, beyond those whose lack is an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// Membership in `pg_monitor`.
    Monitor,
    /// A superuser.
    Superuser,
}

impl Privilege {
    /// The field of the section `server` that shows it.
    pub fn field(self) -> &'static str {
        match self {
            Self::Monitor => "can_monitor",
            Self::Superuser => "is_superuser",
        }
    }

    /// Why a section is not read without it.
    pub fn lack(self) -> &'static str {
        match self {
            Self::Monitor => "it needs a role with pg_monitor",
            Self::Superuser => "it needs a superuser",
        }
    }
}

/// All queries in order; the first is the section `server`, which every role can read in every version.
pub fn all() -> impl Iterator<Item = Query> {
    TEXT.split("\n-- @section ").skip(1).filter_map(|text| {
        let (head, body) = text.split_once('\n')?;
        let (section, marks) = head.split_once(' ').unwrap_or((head, ""));
        Some(Query { section, marks, body })
    })
}

impl Query {
    /// The `SELECT`, without comments. It can hold the variables `:'replication_user'` and `:'rewind_user'`.
    pub fn text(&self) -> String {
        let lines = self.body.lines().filter(|line| !line.trim().is_empty() && !line.trim_start().starts_with("--"));
        lines.collect::<Vec<_>>().join("\n")
    }

    /// The values of `server_version_num` on which it runs.
    pub fn versions(&self) -> std::ops::Range<u64> {
        self.number("since=").unwrap_or(100_000)..self.number("before=").unwrap_or(10_000_000)
    }

    /// The revision of the queries that added it.
    pub fn revision(&self) -> u64 {
        self.number("revision=").unwrap_or(1)
    }

    /// What the role needs.
    pub fn privilege(&self) -> Option<Privilege> {
        let superuser = self.has("superuser").then_some(Privilege::Superuser);
        superuser.or(self.has("monitor").then_some(Privilege::Monitor))
    }

    /// Whether it shows only the database that it runs in.
    pub fn is_per_database(&self) -> bool {
        self.has("databases")
    }

    /// Whether a live run asks it only with `--thorough`.
    pub fn is_thorough(&self) -> bool {
        self.has("thorough")
    }

    /// Whether it runs a second time, for rates.
    pub fn is_repeated(&self) -> bool {
        self.has("repeat")
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.marks.split(' ').find_map(|mark| mark.strip_prefix(name)?.parse().ok())
    }

    fn has(&self, word: &str) -> bool {
        self.marks.split(' ').any(|mark| mark == word)
    }
}

const SCRIPT_HEAD: &str = "\
-- Facts about one PostgreSQL server for patrolint. The script only reads. It prints no user data, query text or password.
-- Run it on every member, as a superuser or a role with pg_monitor, and send the files:
--
--   psql -X -U postgres -v member=NAME -f patrolint.sql > NAME.sql.txt
--
-- The variables replication_user and rewind_user name Patroni's roles. All three are optional.
\\set QUIET on
\\set ECHO none
\\set ON_ERROR_STOP off
\\set AUTOCOMMIT on
\\timing off
\\pset pager off
\\pset format unaligned
\\pset expanded off
\\pset tuples_only on
";

const BEGIN: &str = "BEGIN READ ONLY, ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = '5s'; \
                     SET LOCAL lock_timeout = '1s'; SET LOCAL search_path = pg_catalog;";

/// The script for psql 11 or newer. Its output is a probe.
pub fn script() -> String {
    let mut out = SCRIPT_HEAD.to_owned();
    // Writing to a string does not fail.
    for variable in ["member", "replication_user", "rewind_user"] {
        let _ = writeln!(out, "\\if :{{?{variable}}} \\else \\set {variable} '' \\endif");
    }
    out.push_str("SET application_name = patrolint;\n");
    all().for_each(|query| add_query(&query, &mut out));
    out.push_str(&format!("\n{BEGIN}\nSELECT pg_sleep(1) IS NULL AS slept \\gset\nROLLBACK;\n"));
    all().filter(Query::is_repeated).for_each(|query| add_query(&query, &mut out));
    out
}

fn add_query(query: &Query, out: &mut String) {
    let line = |field: &str| {
        let start = format!("{LINE_START}{PROBE_VERSION},\"layer\":\"sql\",\"section\":\"{}\"", query.section);
        format!("SELECT '{start},\"member\":' || to_json(:'member'::text) || ',{field}")
    };
    let (versions, privilege) = (query.versions(), query.privilege());
    let is_permitted = match privilege {
        None => "true",
        Some(Privilege::Monitor) => "pg_has_role('pg_monitor', 'USAGE')",
        Some(Privilege::Superuser) => "current_setting('is_superuser')::boolean",
    };
    let value = line(&format!("\"value\":' || coalesce((\n{}\n)::text, 'null') || '}}';", query.text()));
    // A section that is missing without an error counts as lost. PostgreSQL's own message could hold anything, so only its code is kept.
    let failure = line("\"error\":\"a query failed with SQLSTATE ' || :'LAST_ERROR_SQLSTATE' || '\"}';");
    let _ = write!(
        out,
        "\n{BEGIN}\nSELECT :SERVER_VERSION_NUM BETWEEN {} AND {} AS applies, {is_permitted} AS is_permitted \\gset\n\
         \\if :applies\n\\if :is_permitted\n{value}\n\\if :ERROR\nROLLBACK;\n{BEGIN}\n{failure}\n\\endif\n",
        versions.start,
        versions.end - 1,
    );
    if let Some(privilege) = privilege {
        let _ = writeln!(out, "\\else\n{}", line(&format!("\"error\":\"{}\"}}';", privilege.lack())));
    }
    out.push_str("\\endif\n\\endif\nROLLBACK;\n");
}
