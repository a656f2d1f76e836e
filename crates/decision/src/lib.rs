//! What Patroni would do, as pure functions. Each names the function of Patroni that it mirrors.
//!
//! The state of a cluster comes in, and enums and numbers go out. The files at the top mirror single decisions, such as
//! the leader [`race`]. The folders combine them:
//!
//! | Module | Question |
//! |---|---|
//! | [`prediction`] | What happens after this request or failure? |
//! | [`refusal`] | Which facts give this observed refusal, or a leader race without a winner? |
//! | [`quorum`] | Which combinations of failures does the cluster tolerate, and what if a site is lost? |
//! | [`change`] | What does this change of the configuration do? |
//! | [`simulation`] | How does the cluster behave over many HA loops? |
//! | [`sketch`] | Which members and which `/sync` do these files, or the words of this ticket, lead to? |
//!
//! It must not know a rule. Its only sentences are Patroni's own messages.

#![deny(clippy::disallowed_methods)]

pub mod access;
pub mod ailment;
pub mod api;
pub mod case_insensitive_set;
pub mod change;
pub mod ctl;
pub mod dcs_loss;
pub mod failsafe;
pub mod ha_loop;
pub mod leader;
pub mod loop_failure;
pub mod losses;
pub mod motion;
pub mod prediction;
pub mod quorum;
pub mod quorum_state;
pub mod race;
pub mod refusal;
pub mod replica_list;
pub mod shutdown;
pub mod simulation;
pub mod sketch;
pub mod standby_names;
pub mod step;
pub mod sync_promotion;
pub mod sync_replication;
pub mod sync_sites;
pub mod sync_standbys;
pub mod sync_step;
pub mod view;

mod candidates;
mod divergence;
mod site_preference;
mod sync_admission;
mod sync_strict;
