//! Something that is wrong: a finding of a rule, or an incident in the logs that has not ended.

use std::cell::LazyCell;
use std::ops::Deref;
use std::sync::Arc;

use crate::action::ActionKind;
use crate::claim::Claim;
use crate::command::{Command, CommandLine};
use crate::condition::HealthQuestion;
use crate::guarantee::Guarantee;
use crate::severity::{Confidence, Severity};
use crate::syntax::edit::Fix;
use crate::syntax::tree::Span;
use crate::traits::Trait;
use crate::version::PatroniVersion;

/// What is wrong, where, and what to do. People read its texts, and code reads the other fields.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Problem {
    /// The rule's code, for example `PTL201`.
    pub code: String,
    /// The rule's name, for example `timing-rule-violated`.
    pub slug: String,
    /// How bad it is if true.
    pub severity: Severity,
    /// How sure it is.
    pub confidence: Confidence,
    /// The fact, with numbers and units.
    pub message: String,
    /// The places, the most important one first. Empty when nothing can be pointed at.
    pub labels: Vec<Label>,
    /// What it means here, one sentence each, each naming its evidence.
    pub notes: Vec<String>,
    /// What to do.
    pub help: Option<String>,
    /// What removes it, where that is certain enough to be written by a program.
    pub fix: Option<Fix>,
    /// The finding that this one follows from, if any.
    pub caused_by: Option<Cause>,
    /// The releases of Patroni in use that have this known bug, when nothing in the input shows the event at which it bites.
    pub latent_in: Option<Vec<PatroniVersion>>,
    /// The namespace, the scope and the Citus group.
    pub cluster: Option<(String, String, Option<u32>)>,
    /// The member concerned.
    pub member: Option<String>,
    /// The names of what it is about, such as a setting or a slot.
    pub subject: Vec<String>,
    /// Whether it is in a configuration, and not in the state of a cluster.
    pub is_in_file: bool,
    /// Whether it is the effect of a dynamic value that every node overrides.
    pub is_overridden: bool,
    /// The guarantees that it voids, each for one member or for all.
    pub voids: Vec<(Guarantee, Option<String>)>,
    /// The question on the cluster's condition to which it says "no".
    pub denies: Option<HealthQuestion>,
    /// Whether it is an incident in the logs, and no finding of a rule.
    pub is_logged: bool,
    /// The claims that its page speaks against.
    pub against: Vec<Claim>,
    /// Whether the page calls it an error, whatever severity the user gives it.
    pub is_error: bool,
    /// Whether it is about the present state of a process, which a restart can change.
    pub is_transient: bool,
    /// The command lines in its help and its notes. That of an incident follows its help.
    pub command_lines: Vec<CommandLine>,
    /// What its advice does in words.
    pub instructions: Vec<ActionKind>,
    /// Those of its page.
    pub traits: Vec<Trait>,
}

impl Problem {
    /// The most important place.
    pub fn span(&self) -> Option<Span> {
        self.labels.first().map(|label| label.span)
    }

    /// Its member, and the other names that it is about.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.member.iter().chain(&self.subject)
    }

    /// The commands in its advice.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.command_lines.iter().flat_map(CommandLine::commands)
    }

    /// Whether its page declares this trait.
    pub fn has(&self, wanted: Trait) -> bool {
        self.traits.contains(&wanted)
    }

    /// Whether something is broken now, and not only at the next failure or restart.
    pub fn is_broken_now(&self) -> bool {
        self.voids.iter().any(|(guarantee, _)| guarantee.is_of_the_present())
    }

    /// Whether it voids the guarantee that writes work.
    pub fn stops_writes(&self) -> bool {
        self.voids.iter().any(|(guarantee, _)| *guarantee == Guarantee::Writes)
    }

    /// Whether the cluster has no working primary.
    pub fn is_outage(&self) -> bool {
        self.stops_writes() && matches!(self.denies, Some(HealthQuestion::Dcs | HealthQuestion::Primary))
    }

    /// Whether PostgreSQL or Patroni cannot start on its member.
    pub fn keeps_member_down(&self) -> bool {
        self.voids.iter().any(|(guarantee, _)| matches!(guarantee, Guarantee::Restart | Guarantee::PatroniStart))
    }

    /// Whether it is a warning or an error about something that does not work now.
    pub fn is_malfunction(&self) -> bool {
        Severity::Note < self.severity && self.has(Trait::Malfunction)
    }

    /// Each guarantee that it voids.
    pub fn voided(&self) -> Vec<VoidedGuarantee> {
        let problem = LazyCell::new(|| Arc::new(self.clone()));
        let voided = |(guarantee, member): &(Guarantee, Option<String>)| VoidedGuarantee {
            guarantee: *guarantee,
            member: member.clone(),
            problem: Arc::clone(&problem),
        };
        self.voids.iter().map(voided).collect()
    }
}

/// A finding that explains another one away.
#[derive(Clone, Debug, PartialEq)]
pub struct Cause {
    /// Its code.
    pub code: String,
    /// Its most important place.
    pub span: Option<Span>,
}

/// A place and what is to be seen there.
#[derive(Clone, Debug, PartialEq)]
pub struct Label {
    /// Place in the text.
    pub span: Span,
    /// What; may be empty.
    pub text: String,
}

/// A guarantee that does not hold, with the problem that denies it.
#[derive(Clone, Debug)]
pub struct VoidedGuarantee {
    /// What does not hold.
    pub guarantee: Guarantee,
    /// The member for which it does not hold. `None` stands for the cluster, or for every member.
    pub member: Option<String>,
    /// If it is a warning on a restart, the member may not start. If it is an error, it does not.
    pub problem: Arc<Problem>,
}

impl Deref for VoidedGuarantee {
    type Target = Problem;

    fn deref(&self) -> &Problem {
        &self.problem
    }
}

/// Two are the same if they read the same. One mistake can be in several files.
impl PartialEq for VoidedGuarantee {
    fn eq(&self, other: &Self) -> bool {
        (self.guarantee, &self.member, &self.code, &self.message, &self.help, &self.notes, self.is_error)
            == (other.guarantee, &other.member, &other.code, &other.message, &other.help, &other.notes, other.is_error)
    }
}

impl Eq for VoidedGuarantee {}

impl VoidedGuarantee {
    /// Whether it denies this guarantee for this member.
    pub fn denies(&self, guarantee: Guarantee, member: &str) -> bool {
        self.guarantee == guarantee && self.member.as_deref().is_none_or(|own| own == member)
    }

    /// Whether something is broken now, and not only at the next failure or restart.
    pub fn is_broken_now(&self) -> bool {
        self.guarantee.is_of_the_present()
    }

    /// Whether it denies that the cluster works after one of these members has taken over by itself.
    pub fn denies_failover_to(&self, winners: &[impl AsRef<str>]) -> bool {
        let is_unfit = |winner: &_| self.denies(Guarantee::Candidate, AsRef::<str>::as_ref(winner));
        !winners.is_empty() && (self.guarantee == Guarantee::AutomaticFailover || winners.iter().any(is_unfit))
    }
}
