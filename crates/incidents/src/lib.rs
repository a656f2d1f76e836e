//! What is wrong now, what happened, and why: the answers of `status` and `diagnose`.
//!
//! Files come in through [`loading`], the way in for every command, because each needs the incidents that go on.
//! [`history`] builds the state of each member over time. [`diagnosis`] finds the incidents that follow from Patroni's
//! own logic, and asks the decisions where no line gives the reason. The pages in `rules/causes` define all other
//! incidents, which [`causes`] matches and links into chains. `present` ends those whose subject was seen to work.
//! Out go a [`diagnosis`] and a [`status`], each with its words and writers.
//!
//! It must not choose a verdict word, or name a cause that the input does not show.

#![deny(clippy::disallowed_methods)]

pub mod causes;
pub mod diagnose;
pub mod diagnosis;
pub mod history;
pub mod loading;
pub mod message;
pub mod status;
pub mod ticket;

mod present;
