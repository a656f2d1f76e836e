//! The options of `plan` that only some of its tasks have.

use clap::{Arg, ArgAction, ArgMatches};

use patrolint_decision::quorum::Site;
use patrolint_plans::rebuild::request::TransferMode;

use crate::cli::Failure;
use crate::cli::operands::MemberNames;
use crate::cli::quorum::site;

/// The options that belong to one or two tasks.
#[derive(Clone, Debug)]
pub(super) struct TaskOptions {
    /// The members of `--candidate` or `--node`.
    pub members: Vec<String>,
    pub candidate: Option<String>,
    /// The value of `--to`.
    pub target: String,
    pub mode: Option<TransferMode>,
    pub bin_dir: Option<String>,
    pub backup: Option<String>,
    pub timeline: Option<u32>,
    pub sites: Vec<Site>,
    pub lost: Vec<String>,
    pub leader: Option<String>,
    pub has_new_authority: bool,
}

impl TaskOptions {
    pub fn all() -> impl Iterator<Item = Arg> {
        let option =
            |name: &'static str, value: &'static str| Arg::new(name).long(name).value_name(value).help_heading("Task");
        let repeated = |name, value| option(name, value).action(ArgAction::Append);
        [
            option("candidate", "NODE").help("The member to promote (default: the best one)"),
            repeated("node", "NODE").help("A member, even if its name looks like a path"),
            option("to", "VERSION").help("Such as 4.1.5 for Patroni, or 16.4 for PostgreSQL"),
            option("mode", "MODE")
                .value_parser(mode)
                .help("How pg_upgrade transfers data: copy (default), link or clone"),
            option("bin-dir", "DIRECTORY")
                .help("Where the programs of the new major version are (default: looked for)"),
            option("backup", "LABEL").help("The backup to restore (default: the best one)"),
            option("timeline", "NUMBER")
                .value_parser(clap::value_parser!(u32).range(1..))
                .help("The timeline to follow (default: the one that leads to the target)"),
            repeated("site", "SITE").value_parser(site).help("Define a site as NAME=NODE,NODE; can be repeated"),
            repeated("lost", "NODE").help("A member that will not come back; can be repeated"),
            option("leader", "NODE").help("The member that was the leader last (default: as the DCS shows)"),
            Arg::new("new-authority")
                .long("new-authority")
                .action(ArgAction::SetTrue)
                .help_heading("Task")
                .help("The new certificates come from another authority"),
        ]
        .into_iter()
    }

    pub fn of(matches: &ArgMatches) -> Self {
        Self {
            members: [values::<String>(matches, "candidate"), values(matches, "node")].concat(),
            candidate: values(matches, "candidate").pop(),
            target: values(matches, "to").pop().unwrap_or_default(),
            mode: values(matches, "mode").pop(),
            bin_dir: values(matches, "bin-dir").pop(),
            backup: values(matches, "backup").pop(),
            timeline: values(matches, "timeline").pop(),
            sites: values(matches, "site"),
            lost: values(matches, "lost"),
            leader: values(matches, "leader").pop(),
            has_new_authority: values(matches, "new-authority").contains(&true),
        }
    }

    /// The same options with the name of each member that the user has named by its host.
    pub fn resolved(&self, names: &MemberNames) -> Result<Self, Failure> {
        let mut options = self.clone();
        let of_sites = options.sites.iter_mut().flat_map(|site| &mut site.members);
        let lists = options.members.iter_mut().chain(&mut options.lost).chain(of_sites);
        for word in lists.chain(&mut options.candidate).chain(&mut options.leader) {
            *word = names.resolve(word)?;
        }
        Ok(options)
    }
}

/// The values of an argument. There are none if the task does not have it.
pub(super) fn values<T: Clone + Send + Sync + 'static>(matches: &ArgMatches, name: &str) -> Vec<T> {
    matches.try_get_many::<T>(name).ok().flatten().into_iter().flatten().cloned().collect()
}

fn mode(text: &str) -> Result<TransferMode, &'static str> {
    text.parse().map_err(|_| "expected copy, link or clone")
}
