//! The breaking changes in Patroni's release notes, each with the condition under which it concerns a cluster.
//!
//! Keys that a release no longer reads, and decisions that it makes differently, are not listed here. They follow from the
//! schema and from the decision model.

use patrolint_evidence::member_files::MemberFile;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_formats::dump::DcsKind;
use patrolint_model::disclosure::ACL_SCHEMES;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;
use patrolint_model::version::PatroniVersion;

/// Older members do not understand the role names of 4.0.0 (Patroni's release notes of 4.0.0).
pub(crate) const FIRST_THAT_WORKS_WITH_4: PatroniVersion = PatroniVersion::new(3, 1, 0);

/// A change of Patroni that needs the user's attention.
#[derive(Debug)]
pub struct BreakingChange {
    /// Its name in JSON.
    pub name: &'static str,
    /// The release that brought it.
    pub release: PatroniVersion,
    /// What it is about, for a list.
    pub subject: &'static str,
    /// What happens, in sentences.
    pub effect: &'static str,
    /// What to do, in sentences.
    pub action: &'static str,
    /// If the cluster would not work afterwards, the reason as a clause.
    pub blocker: Option<&'static str>,
    crossing: Crossing,
    /// `None` if the input does not show whether it holds.
    condition: fn(&UpgradeFacts<'_>) -> Option<bool>,
}

/// In which direction a member has to pass the release.
#[derive(Clone, Copy, Debug)]
enum Crossing {
    Upgrade,
    Downgrade,
}

/// What the conditions read.
pub struct UpgradeFacts<'a> {
    /// The cluster before the upgrade.
    pub cluster: &'a ClusterSnapshot,
    /// The members' own configurations.
    pub files: &'a [MemberFile<'a>],
    /// The releases that the members run.
    pub releases: &'a [PatroniVersion],
    /// The newest major of PostgreSQL that a member runs.
    pub postgres_major: Option<u8>,
    /// Whether synchronous mode is on and strict.
    pub is_strict: bool,
    /// Whether the cluster replicates from another one.
    pub is_standby_cluster: bool,
}

static BREAKING_CHANGES: [BreakingChange; 16] = [
    BreakingChange {
        name: "logical-slots-need-postgresql-11",
        release: PatroniVersion::new(2, 1, 0),
        subject: "permanent logical slots",
        effect: "Patroni no longer keeps permanent logical slots on PostgreSQL 10 and older.",
        action: "Upgrade PostgreSQL first, or create the slots yourself after each failover.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: has_logical_slots_before_postgres_11,
    },
    BreakingChange {
        name: "leader-check-in-standby-cluster",
        release: PatroniVersion::new(2, 1, 0),
        subject: "health checks in a standby cluster",
        effect: "GET /leader returns 200 on a standby leader, too, although it takes no writes.",
        action: "Let health checks that look for a writable server ask for /master.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |facts| Some(facts.is_standby_cluster),
    },
    BreakingChange {
        name: "raft-is-deprecated",
        release: PatroniVersion::new(3, 0, 0),
        subject: "Raft",
        effect: "Raft is deprecated as a DCS. It still works, but Patroni's maintainers do not vouch for it.",
        action: "Prepare a move to etcd, Consul or ZooKeeper.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |facts| facts.in_dcs_section(DcsKind::Unknown, "raft", |_| true),
    },
    BreakingChange {
        name: "python-3-6",
        release: PatroniVersion::new(3, 0, 2),
        subject: "the version of Python",
        effect: "Patroni no longer runs on Python 2, or on Python 3 before 3.6.",
        action: "Check the version of Python on every member.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |_| None,
    },
    BreakingChange {
        name: "client-certificate-in-ctl",
        release: PatroniVersion::new(3, 1, 0),
        subject: "client certificates for the REST API",
        effect: "Patroni no longer sends restapi.certfile as its client certificate. With restapi.verify_client: required \
                 and no ctl.certfile, the members refuse each other's requests.",
        action: "Set ctl.certfile and ctl.keyfile on every member before the upgrade.",
        blocker: Some("the members would have no client certificate for the REST API"),
        crossing: Crossing::Upgrade,
        condition: |facts| facts.in_any_file(lacks_client_certificate),
    },
    BreakingChange {
        name: "no-direct-upgrade-to-4",
        release: PatroniVersion::new(4, 0, 0),
        subject: "members before 3.1.0",
        effect: "Members before 3.1.0 do not understand the role primary. If the primary fails during the upgrade, the \
                 failover can go wrong.",
        action: "Upgrade all members to the latest release of 3.3 first.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |facts| Some(facts.releases.iter().any(|release| *release < FIRST_THAT_WORKS_WITH_4)),
    },
    BreakingChange {
        name: "kubernetes-role-label",
        release: PatroniVersion::new(4, 0, 0),
        subject: "the role label in Kubernetes",
        effect: "The leader's pod gets the role label primary instead of master. A Service that selects master then has no pod.",
        action: "Set kubernetes.leader_label_value and kubernetes.standby_leader_label_value to master, or change the selectors.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |facts| {
            facts.in_dcs_section(DcsKind::Kubernetes, "kubernetes", |it| it.get("leader_label_value").is_none())
        },
    },
    BreakingChange {
        name: "callbacks-get-primary",
        release: PatroniVersion::new(4, 0, 0),
        subject: "callbacks",
        effect: "The scripts in postgresql.callbacks get the role primary instead of master.",
        action: "Let them accept both words before the upgrade.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: has_callbacks,
    },
    BreakingChange {
        name: "master-is-primary",
        release: PatroniVersion::new(4, 0, 0),
        subject: "tools that use the word master",
        effect: "The DCS and the REST API show the role primary instead of master. The metric patroni_master, role=master in \
                 requests, patronictl's option --master and patronictl failover --leader are gone.",
        action: "Change the scripts, alerts and dashboards that use them.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |_| None,
    },
    BreakingChange {
        name: "site-before-upgrade",
        release: PatroniVersion::new(5, 0, 0),
        subject: "the setting site",
        effect: "A member that has site in its configuration begins to use it with its own upgrade, while the others still ignore it.",
        action: "Leave site out until all members are upgraded. Then set it on all of them, and restart Patroni.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |facts| facts.in_any_file(|file| file.get("site").is_some()),
    },
    BreakingChange {
        name: "citus-databases-before-upgrade",
        release: PatroniVersion::new(5, 0, 0),
        subject: "citus.databases",
        effect: "If an older Patroni starts with citus.databases instead of citus.database, it turns Citus off and uses other \
                 keys in the DCS.",
        action: "Keep citus.database until all members of all groups are upgraded.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: has_only_citus_databases,
    },
    BreakingChange {
        name: "citus-databases-in-downgrade",
        release: PatroniVersion::new(5, 0, 0),
        subject: "citus.databases",
        effect: "The older Patroni does not read citus.databases. Without citus.database, it turns Citus off and uses other keys \
                 in the DCS.",
        action: "Replace citus.databases with citus.database on every member before the downgrade.",
        blocker: Some("the older Patroni would turn Citus off"),
        crossing: Crossing::Downgrade,
        condition: has_only_citus_databases,
    },
    BreakingChange {
        name: "zookeeper-x509-prefix",
        release: PatroniVersion::new(5, 0, 0),
        subject: "ZooKeeper's ACLs",
        effect: "In zookeeper.set_acls, the text before a principal's first colon is read as its scheme. ZooKeeper can then reject \
                 the ACL, and Patroni cannot create its keys.",
        action: "Put x509: before each principal that contains a colon. Do not restart the old Patroni with that file.",
        blocker: Some("the new Patroni would misread a principal in zookeeper.set_acls"),
        crossing: Crossing::Upgrade,
        condition: has_bare_principal_with_colon,
    },
    BreakingChange {
        name: "strict-mode-without-wildcard",
        release: PatroniVersion::new(5, 0, 0),
        subject: "synchronous_mode_strict",
        effect: "With synchronous_mode_strict and no eligible standby, synchronous_standby_names keeps the last synchronous \
                 standbys, or gets a placeholder, instead of *. A member with nosync, a lagging replica or pg_receivewal no \
                 longer confirms commits.",
        action: "If you rely on such a standby, add a member that Patroni can choose.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |facts| Some(facts.is_strict),
    },
    BreakingChange {
        name: "unsynced-failover-slots-are-dropped",
        release: PatroniVersion::new(5, 0, 0),
        subject: "logical failover slots on standbys",
        effect: "On PostgreSQL 17 and newer, a standby drops inactive logical slots with failover = true and synced = false in \
                 its first HA loop. Neither ignore_slots nor a pause prevents that.",
        action: "Look at pg_replication_slots on each standby, and check that no consumer needs these slots.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: has_unsynced_failover_slots,
    },
    BreakingChange {
        name: "promoted-role",
        release: PatroniVersion::new(5, 0, 0),
        subject: "scripts that look for the leader",
        effect: "Until a promotion has finished, patronictl list and GET /cluster show the role promoted instead of leader. \
                 patronictl --role primary does not match the member in that time.",
        action: "Let scripts that look for the leader try again.",
        blocker: None,
        crossing: Crossing::Upgrade,
        condition: |_| None,
    },
];

impl UpgradeFacts<'_> {
    /// The changes between the members' releases and `target` whose conditions hold, and those that the input does not settle.
    pub fn breaking_changes(
        &self,
        target: PatroniVersion,
    ) -> (Vec<&'static BreakingChange>, Vec<&'static BreakingChange>) {
        let (mut holding, mut unsettled) = (Vec::new(), Vec::new());
        for change in &BREAKING_CHANGES {
            let is_crossed = self.releases.iter().any(|present| match change.crossing {
                Crossing::Upgrade => *present < change.release && change.release <= target,
                Crossing::Downgrade => target < change.release && change.release <= *present,
            });
            if !is_crossed {
                continue;
            }
            match (change.condition)(self) {
                Some(true) => holding.push(change),
                Some(false) => {}
                None => unsettled.push(change),
            }
        }
        (holding, unsettled)
    }

    /// Only the files of all members show that none of them has something.
    fn in_any_file(&self, has_it: impl Fn(&Node) -> bool) -> Option<bool> {
        if self.files.iter().any(|file| has_it(file.document)) {
            return Some(true);
        }
        let has_file = |name: &str| self.files.iter().any(|file| file.member == Some(name));
        self.cluster.member_names().into_iter().all(has_file).then_some(false)
    }

    /// The same for the section of one DCS. The dump or any one file shows if the cluster uses another DCS.
    fn in_dcs_section(&self, kind: DcsKind, section: &str, has_it: impl Fn(&Node) -> bool) -> Option<bool> {
        let may_use_it = match self.files {
            [] => self.cluster.dcs.as_ref().is_none_or(|dcs| dcs.kind == kind || dcs.kind == DcsKind::Unknown),
            files => files.iter().any(|file| file.document.get(section).is_some()),
        };
        if !may_use_it {
            return Some(false);
        }
        self.in_any_file(|file| file.get(section).is_some_and(&has_it))
    }
}

fn has_logical_slots_before_postgres_11(facts: &UpgradeFacts<'_>) -> Option<bool> {
    let slots = facts.cluster.global_config()?.slots?;
    if !slots.logical.is_ok_and(|names| !names.is_empty()) {
        return Some(false);
    }
    Some(facts.postgres_major? < 11)
}

fn lacks_client_certificate(file: &Node) -> bool {
    let verify_client = file.at(&["restapi", "verify_client"]).and_then(Node::as_str);
    verify_client.is_some_and(|word| word.eq_ignore_ascii_case("required"))
        && file.at(&["restapi", "certfile"]).is_some()
        && file.at(&["ctl", "certfile"]).is_none()
}

fn has_callbacks(facts: &UpgradeFacts<'_>) -> Option<bool> {
    let has_any = |root: &Node| root.at(&["postgresql", "callbacks"]).is_some_and(|it| python::truthy(&it.value));
    if facts.cluster.written_config().is_some_and(has_any) {
        return Some(true);
    }
    facts.in_any_file(has_any)
}

fn has_only_citus_databases(facts: &UpgradeFacts<'_>) -> Option<bool> {
    let found = facts
        .in_any_file(|file| file.at(&["citus", "databases"]).is_some() && file.at(&["citus", "database"]).is_none());
    // The keys of a Citus cluster have a group.
    found.or(facts.cluster.group.is_none().then_some(false))
}

/// Source: patroni/dcs/zookeeper.py, `ZooKeeper.__init__`, 5.0.0.
fn has_bare_principal_with_colon(facts: &UpgradeFacts<'_>) -> Option<bool> {
    let in_any_principal = |test: fn(&str) -> bool| {
        facts.in_dcs_section(DcsKind::ZooKeeper, "zookeeper", |zookeeper| {
            let acls = zookeeper.get("set_acls");
            acls.is_some_and(|acls| acls.entries().filter_map(|acl| acl.key.as_str()).any(test))
        })
    };
    if in_any_principal(|it| it.split_once(':').is_some_and(|(scheme, _)| !ACL_SCHEMES.contains(&scheme)))? {
        return Some(true);
    }
    // A capture has only asterisks in its place.
    let is_masked = in_any_principal(|it| it.starts_with("***"))?;
    (!is_masked).then_some(false)
}

/// Source: patroni/postgresql/slots.py, `SlotsHandler._drop_incorrect_failover_synced_slots`, 5.0.0.
fn has_unsynced_failover_slots(facts: &UpgradeFacts<'_>) -> Option<bool> {
    if facts.postgres_major.is_some_and(|major| major < 17) {
        return Some(false);
    }
    let is_dropped = |slot: &serde_json::Value| {
        slot["failover"] == true && slot["synced"] == false && slot["active"] == false && slot["temporary"] == false
    };
    let cluster = facts.cluster;
    let mut has_all_slots = true;
    for standby in cluster.member_names().into_iter().filter(|name| cluster.leader() != Some(*name)) {
        match cluster.probes.sql.get(standby).and_then(|probe| probe.sections.get("slots")?.as_array()) {
            Some(slots) if slots.iter().any(is_dropped) => return Some(true),
            Some(_) => {}
            None => has_all_slots = false,
        }
    }
    has_all_slots.then_some(false)
}
