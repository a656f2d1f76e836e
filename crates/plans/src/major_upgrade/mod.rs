//! The checks of an upgrade with pg_upgrade. `rebuild` has the steps that it shares with a restore.

mod catalogs;
mod checks;
mod replicas;
