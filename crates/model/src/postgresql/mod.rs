//! PostgreSQL's parameters: those of every major version, and what Patroni does with a value; who may connect ([`hba`]).
//!
//! The tables are `const` data, so that a start costs nothing. `tests/oracle/postgresql/record.py` writes them, from servers of
//! every major and from the rules in every release of Patroni.

pub mod hba;
pub mod parameter;
// Without these features nothing runs the queries, and they only say which sections a probe must have.
pub mod queries;
pub mod refusal;
pub mod server;
pub mod treatment;
pub mod version;
