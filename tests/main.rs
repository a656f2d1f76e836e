//! One runner for all promises, a file for each: `cargo test --test promises NAME::` runs those of one file.

mod access;
mod advice;
mod agreement;
mod architecture;
mod bounds;
mod causes;
mod changes;
mod checkouts;
mod claims;
mod cli;
mod clients_path;
mod cluster;
#[cfg(feature = "cli")]
mod command_line;
mod compatibility;
mod configurations;
mod corpus;
mod dcs_hosts;
mod debug_log;
mod diagnose;
mod diff;
mod documentation;
mod edges;
mod events;
mod field;
mod findings_text;
mod fixes;
mod flapping;
mod fleets;
mod folder;
mod formats;
#[cfg(feature = "cli")]
mod front_page;
mod green;
mod hosts;
mod input;
mod json_schema;
mod key_history;
mod lab;
mod logged_answers;
mod losses;
mod lost_leaders;
mod motion;
mod node_files;
mod omitted_loops;
mod online;
mod output_files;
mod outside;
mod packed_input;
mod parsers;
mod partial_logs;
mod pipelines;
mod plan_steps;
mod plans;
mod postgresql_versions;
mod predict;
mod prediction_text;
mod python;
mod pyyaml;
mod quorum;
mod recorded_requests;
mod refusals;
mod reports;
mod repositories;
mod resolver;
mod rules;
mod schema;
mod schema_facts;
mod secrets;
mod settings;
mod short_answers;
mod show;
mod simulation;
mod staggered_logs;
mod standard_output;
mod states;
mod status;
mod stopped_leaders;
mod tickets;
mod timeline;
mod unreadable_logs;
mod unrepaired;
mod validate_config;
mod verdicts;
mod ways;

#[path = "../examples/readings.rs"]
#[allow(dead_code, reason = "the example's own main is not called")]
mod readings;

#[path = "../examples/access.rs"]
#[allow(dead_code, reason = "the example's own main is not called")]
mod access_lines;
mod all_clear;
mod history;
mod incident_times;
mod whole_input;
