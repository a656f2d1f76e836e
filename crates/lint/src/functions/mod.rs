//! What an expression cannot express: Rust functions that rule pages name, laid out as the groups of the pages are.

pub(crate) mod addresses;
mod availability;
mod citus;
mod clients;
mod dcs_endpoints;
mod dcs_servers;
mod environment;
mod failover;
pub(crate) mod fault;
pub(crate) mod keys;
mod kubernetes;
mod nodes;
mod observations;
mod operators;
mod parameters;
mod roles;
mod safety;
mod schema;
mod security;
mod services;
mod standby;
mod tags;
mod timing;
mod unread_values;
mod versions;
mod yaml;

use minijinja::Value;

use patrolint_model::problem::Label;
use patrolint_model::syntax::edit::Fix;
use patrolint_model::syntax::tree::{Node, Span};
use patrolint_model::syntax::{python, tree};
use patrolint_model::version::PatroniVersion;

use crate::facts::missing::MissingFact;
use crate::facts::{Subject, bootstrap};

/// Something that a function found: the places, and names for the page's templates.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hit {
    /// The places, the most important one first.
    pub labels: Vec<Label>,
    /// What the page's templates may use besides the facts.
    pub values: Vec<(&'static str, Value)>,
    /// What removes it, where that is more than the page's own fix can write.
    pub fix: Option<Fix>,
    /// In the place of all that: the search has stopped at a bound, and this is what it has left out.
    pub left_out: Option<MissingFact>,
}

/// What a function has found, or the facts that it lacks.
pub(crate) type Hits = Result<Vec<Hit>, Vec<MissingFact>>;

/// Looks at one subject.
pub(crate) type Function = fn(&Subject<'_>) -> Hits;

/// The functions by the name that pages use, in order.
const FUNCTIONS: &[(&str, Function)] = &[
    ("almost_one_cluster", nodes::almost_one_cluster),
    ("archive_copies", parameters::archiving::archive_copies),
    ("basebackup_options", schema::bootstrap::basebackup_options),
    ("boolean_keys", yaml::scalars::boolean_keys),
    ("bootstrap_drift", schema::placement::bootstrap_drift),
    ("broken_addresses", schema::values::broken_addresses),
    ("byte_order_marks", security::hba::byte_order_marks),
    ("clear_passwords", security::hba::clear_passwords),
    ("clusters_without_rules", security::hba::clusters_without_rules),
    ("collections_as_values", parameters::collections_as_values),
    ("config_key_shape", failover::config_key_shape),
    ("configured_replication_loops", tags::configured_replication_loops),
    ("controlled_parameters", schema::settings::controlled_parameters),
    ("converted_wal_keep", parameters::converted_wal_keep),
    ("date_scalars", yaml::scalars::date_scalars),
    ("dcs_server_health", dcs_servers::dcs_server_health),
    ("dcs_voters", dcs_servers::dcs_voters),
    ("deprecated_keys", schema::releases::deprecated_keys),
    ("different_bootstrap", nodes::different_bootstrap),
    ("different_citus_databases", citus::different_citus_databases),
    ("different_credentials", nodes::different_credentials),
    ("different_dcs_sections", nodes::different_dcs_sections),
    ("different_endpoints", nodes::different_endpoints),
    ("different_initdb", nodes::different_initdb),
    ("different_majors", nodes::different_majors),
    ("different_minors", nodes::different_minors),
    ("different_parameters", nodes::different_parameters),
    ("different_rewind", nodes::different_rewind),
    ("different_tls", nodes::different_tls),
    ("different_watchdog", nodes::different_watchdog),
    ("direct_clients", clients::sessions::direct),
    ("drifting_settings", nodes::drifting_settings),
    ("duplicate_keys", yaml::structure::duplicate_keys),
    ("duplicate_names", nodes::duplicate_names),
    ("echoing_addresses", failover::echoing_addresses),
    ("empty_sections", yaml::structure::empty_sections),
    ("empty_variables", environment::empty_variables),
    ("enforced_feedback", parameters::enforced_feedback),
    ("etcd_addresses", services::etcd_clients::unserved_addresses),
    ("etcd_members", services::etcd_members::inconsistent_members),
    ("etcd_without_v2", services::etcd_clients::missing_v2_api),
    ("everybody", security::hba::everybody),
    ("exhausted_senders_and_slots", parameters::capacity::exhausted_senders_and_slots),
    ("failing_logins", security::hba::failing_logins),
    ("failing_loops", failover::failing_loops),
    ("failover_chance", failover::failover_chance),
    ("failsafe_members", failover::failsafe_members),
    ("files_without_rules", security::hba::files_without_rules),
    ("firewall_differences", clients::firewall::differences),
    ("float_identifiers", yaml::scalars::float_identifiers),
    ("forbidden_addresses", schema::placement::forbidden_addresses),
    ("forced_parameters", parameters::forced_parameters),
    ("fullest_dcs_database", dcs_servers::fullest_dcs_database),
    ("haproxy_backends", clients::haproxy::backends),
    ("haproxy_without_members", clients::haproxy::without_members),
    ("idle_archiving", parameters::idle_archiving),
    ("initdb_options", schema::bootstrap::initdb_options),
    ("invalid_values", parameters::invalid_values),
    ("judged_elsewhere", judged_elsewhere),
    ("keys_from_elsewhere", schema::values::keys_from_elsewhere),
    ("keys_of_other_releases", schema::releases::keys_of_other_releases),
    ("keys_without_effect", schema::values::keys_without_effect),
    ("libraries_without_comma", parameters::libraries_without_comma),
    ("limits_below_wal_keep", parameters::capacity::limits_below_wal_keep),
    ("lines_without_effect", security::hba::lines_without_effect),
    ("lonely_credentials", environment::lonely_credentials),
    ("masks_of_nothing", security::hba::masks_of_nothing),
    ("members_without_file", nodes::members_without_file),
    ("members_without_leader", availability::members_without_leader),
    ("methods_of_other_platforms", security::hba::methods_of_other_platforms),
    ("misplaced_keys", schema::placement::misplaced_keys),
    ("missing_keys", schema::values::missing_keys),
    ("misspelt_member_tags", tags::misspelt_member_tags),
    ("multiple_primaries", failover::multiple_primaries),
    ("name_in_other_case", failover::name_in_other_case),
    ("not_a_mapping", yaml::structure::not_a_mapping),
    ("observations", observations::observations),
    ("octal_integers", yaml::scalars::octal_integers),
    ("open_rest_apis", security::access::open_rest_apis),
    ("operator_instances", operators::operator_instances),
    ("overridden_fields", operators::overridden_fields),
    ("overridden_parts", yaml::layers::overridden_parts),
    ("overridden_settings", parameters::overridden_settings),
    ("overriding_variables", yaml::layers::overriding_variables),
    ("parse_error", yaml::structure::parse_error),
    ("passwords_without_scram", security::hba::passwords_without_scram),
    ("pending_switchover", failover::pending_switchover),
    ("permanent_slots_of_members", nodes::permanent_slots_of_members),
    ("pgbouncer_databases", clients::pgbouncer::databases),
    ("pod_facts", kubernetes::pod_facts),
    ("portless_addresses", schema::values::portless_addresses),
    ("ports_of_several_hosts", schema::placement::ports_of_several_hosts),
    ("raising_configurations", schema::values::raising_configurations),
    ("read_only_defaults", parameters::read_only_defaults),
    ("recovery_parameters", parameters::recovery_parameters),
    ("refused_by_mistake", schema::values::refused_by_mistake),
    ("refused_by_resource", security::hba::refused_by_resource),
    ("refused_by_stored_list", security::hba::refused_by_stored_list),
    ("refused_by_the_validator", schema::values::refused_by_the_validator),
    ("refused_clients", clients::sessions::refused),
    ("refused_failsafe_senders", security::allowlist::refused_failsafe_senders),
    ("refused_fields", operators::refused_fields),
    ("refused_lines", security::hba::refused_lines),
    ("refused_members", security::hba::refused_members),
    ("refused_options", schema::bootstrap::refused_options),
    ("rejected_parameters", schema::settings::rejected_parameters),
    ("repeated_endpoints", dcs_endpoints::repeated_endpoints),
    ("replicas_without_retention", availability::replicas_without_retention),
    ("replication_circles", schema::settings::replication_circles),
    ("rule_lists", schema::settings::rule_lists),
    ("secrets_of_other_types", yaml::scalars::secrets_of_other_types),
    ("sexagesimal_integers", yaml::scalars::sexagesimal_integers),
    ("shared_addresses", nodes::shared_addresses),
    ("shared_member_addresses", nodes::shared_member_addresses),
    ("shared_ports", services::ports::shared_ports),
    ("shared_slots", nodes::shared_slots),
    ("shortened_sessions", timing::shortened_sessions),
    ("single_endpoints", nodes::single_endpoints),
    ("source_cluster", standby::source_cluster),
    ("standby_clusters_of_same_names", standby::standby_clusters_of_same_names),
    ("standby_names", parameters::standby_names),
    ("strings_used_as_booleans", yaml::scalars::strings_used_as_booleans),
    ("stuck_quorum", failover::stuck_quorum),
    ("suspicious_characters", yaml::scalars::suspicious_characters),
    ("sync_key_shape", failover::sync_key_shape),
    ("template_leftovers", yaml::scalars::template_leftovers),
    ("trusting_rules", security::hba::trusting_rules),
    ("two_endpoints", nodes::two_endpoints),
    ("type_mismatches", schema::values::type_mismatches),
    ("unapplied_role_parameters", roles::unapplied_role_parameters),
    ("unbounded_slots", parameters::capacity::unbounded_slots),
    ("unexpected_parameters", parameters::unexpected_parameters),
    ("uninstalled_programs", nodes::uninstalled_programs),
    ("unknown_fields", operators::unknown_fields),
    ("unknown_keys", schema::placement::unknown_keys),
    ("unknown_major", versions::unknown_major),
    ("unknown_upstreams", tags::unknown_upstreams),
    ("unknown_variables", environment::unknown_variables),
    ("unparsable_variables", environment::unparsable_variables),
    ("unreachable_listeners", schema::placement::unreachable_listeners),
    ("unread_values", unread_values::unread_values),
    ("unreadable_integers", schema::settings::unreadable_integers),
    ("unreadable_standby_name", failover::unreadable_standby_name),
    ("unrecognised_modes", schema::settings::unrecognised_modes),
    ("unrendered_lines", security::hba::unrendered_lines),
    ("unsafe_durability", schema::settings::unsafe_durability),
    ("unserved_databases", services::poolers::unserved_databases),
    ("unsupported_releases", versions::unsupported_releases),
    ("values_cut_by_comments", yaml::scalars::values_cut_by_comments),
    ("values_out_of_range", schema::values::values_out_of_range),
    ("variables_without_effect", environment::variables_without_effect),
    ("vip_manager_watch", clients::vip_manager::watch),
    ("voters_behind", failover::voters_behind),
    ("watchdog_budget", timing::watchdog_budget),
];

/// The function of a name.
pub(crate) fn find(name: &str) -> Option<Function> {
    let index = FUNCTIONS.binary_search_by_key(&name, |(known, _)| known).ok()?;
    Some(FUNCTIONS[index].1)
}

/// Of rules that are judged when all others are done, such as unused suppressions.
fn judged_elsewhere(_: &Subject<'_>) -> Hits {
    Ok(Vec::new())
}

/// What comes of a search that left out so many of `what`.
fn bounded(mut hits: Vec<Hit>, left_out: usize, what: &str) -> Vec<Hit> {
    let left_out = (0 < left_out).then(|| MissingFact::beyond_limit(what, left_out));
    hits.extend(left_out.map(|left_out| Hit { left_out: Some(left_out), ..Hit::default() }));
    hits
}

/// Judges the mistakes that only recent releases forgive, if no input states a release. Many nodes still run this one or an older
/// one, and the corrections are right for all.
const UNFORGIVING_RELEASE: PatroniVersion = PatroniVersion::new(4, 1, 5);

impl Hit {
    /// A hit that points at one place.
    fn at(span: Span, text: impl Into<String>) -> Self {
        Self { labels: vec![Label { span, text: text.into() }], ..Self::default() }
    }

    /// This hit with one more name for templates.
    fn with(mut self, name: &'static str, value: impl Into<Value>) -> Self {
        self.values.push((name, value.into()));
        self
    }

    /// This hit with `version`, the release that its facts are about.
    fn with_release(self, release: PatroniVersion) -> Self {
        self.with("version", release.judged_as().to_string())
    }

    /// This hit with `newer`, a release that may read more than patrolint knows, and with `judged_as`. Usually both are empty.
    fn with_newer_release(self, subject: &Subject<'_>) -> Self {
        let newer = subject.newer_release();
        let text = |release: Option<PatroniVersion>| release.map(|release| release.to_string()).unwrap_or_default();
        self.with("newer", text(newer)).with("judged_as", text(newer.map(PatroniVersion::judged_as)))
    }
}

/// A value for people; secrets and collections are not spelt out.
fn shown(node: &Node) -> String {
    match &node.value {
        tree::Value::Secret(_) => "***".to_owned(),
        tree::Value::Sequence(_) => "a list".to_owned(),
        tree::Value::Mapping(_) => "a mapping".to_owned(),
        tree::Value::Bool(truth) => truth.to_string(),
        value => python::str(value),
    }
}

/// The configurations of a subject: the file and its `bootstrap.dcs`, or the dynamic configuration in the DCS.
fn documents<'a>(subject: &Subject<'a>) -> Vec<&'a Node> {
    match subject.configuration {
        Some(file) => file.document.iter().chain(bootstrap(file).map(|dynamic| dynamic.node)).collect(),
        None => subject.dynamic.map(|dynamic| dynamic.node).into_iter().collect(),
    }
}
