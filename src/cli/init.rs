//! `patrolint init`

mod findings;

use std::collections::BTreeSet;
use std::path::Path;

use clap::Args;

use patrolint_answer::document::text;
use patrolint_answer::verdict::codes::Exit;
use patrolint_incidents::loading;
use patrolint_lint::analysis::{File, Options};
use patrolint_live::capture::proxy::Proxy;
use patrolint_live::capture::{Scale, tools};
use patrolint_model::probe::Probe;

use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::init::findings::Setup;
use crate::cli::online_options::OnlineOptions;
use crate::cli::output_options::{ColorOption, print};
use crate::cli::site::OneOrMany;
use crate::cli::sql_options::{SqlDefault, new_mark_key};
use crate::cli::ssh_options::SshOptions;
use crate::cli::{Failure, site};

const USUAL_PATHS: [&str; 2] = ["/etc/haproxy/haproxy.cfg", "/etc/pgbouncer/pgbouncer.ini"];

#[derive(Debug, Args)]
pub struct Arguments {
    /// Configurations of HAProxy and PgBouncer that are not at their usual paths
    #[arg(value_name = "PATH")]
    paths: Vec<String>,

    /// The cluster (default: the configured one)
    #[arg(long, value_name = "NAME", help_heading = "Input")]
    scope: Option<String>,

    #[command(flatten)]
    configuration: ConfigurationOptions,

    #[command(flatten)]
    online: OnlineOptions,

    #[command(flatten)]
    color: ColorOption,
}

/// Reads everything once, says what is missing, and saves the options that have worked.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let mut online = arguments.online.clone();
    let ssh_words = online.hosts.words()?;
    (online.sql.default, online.sql.mark_key) = (SqlDefault::Quick, Some(new_mark_key()));
    let configuration =
        if online.has_address() { arguments.configuration.clone() } else { arguments.configuration.or_discovered()? };
    let mut target = online.target(&configuration, arguments.scope.as_deref(), Scale::Verdicts)?;
    let scope = target.scope.clone().ok_or_else(|| Failure::new("init sets up one cluster at a time"))?;
    let mut options = site::options(&scope)?;
    let is_on_member = !target.probes.local.is_empty();
    // On a member, every run reads the usual paths.
    let usual = USUAL_PATHS.into_iter().filter(|_| !is_on_member);
    for (path, is_named) in arguments.paths.iter().map(|it| (it.as_str(), true)).chain(usual.map(|it| (it, false))) {
        let path = std::path::absolute(Path::new(path)).unwrap_or_default().display().to_string();
        if options.proxies.contains(&path) || options.poolers.contains(&path) {
            continue;
        }
        if let Some(proxy) = Proxy::of_file(&path) {
            target.probes.of_site.push(proxy.configuration());
            target.probes.proxies.push(proxy);
            options.proxies.push(path);
        } else if let Some(pooler) =
            tools::pooler(&path).filter(|it| is_named || it.field("pgbouncer", "addresses")[0].is_string())
        {
            target.probes.of_site.push(pooler);
            options.poolers.push(path);
        } else if is_named {
            return Err(Failure::new(format!("{path} cannot be read as a configuration of HAProxy or PgBouncer")));
        }
    }
    let mut picture = OnlineOptions::read_and_warn(&target)?;
    let has_hosts = online.kubernetes.namespace.is_none();
    if has_hosts {
        online.hosts.add_hosts(&mut picture, &online, &target);
    }
    let members = picture.remote_members();
    let analysis = loading::load(
        picture.files.into_iter().map(File),
        Options { scope: Some(scope.clone()), ..Options::default() },
    )?;
    let cluster = analysis.cluster()?;
    if cluster.is_dcs_empty() {
        return Err(Failure::new(format!("the DCS contains no cluster {scope} below /{}", cluster.namespace))
            .with_help("check the scope and the namespace, or run init again when the cluster runs"));
    }
    let is_ours = |proxy: &Probe| cluster.is_named_by(proxy);
    options
        .proxies
        .retain(|path| path != USUAL_PATHS[0] || Proxy::of_file(path).is_some_and(|it| is_ours(&it.configuration())));

    // While a cluster is down, the DCS lacks members that still belong to it.
    if !online.from_site || cluster.leader().is_some() {
        options.members.clear();
    }
    for member in members.iter().filter(|member| has_hosts && !member.is_former) {
        options.members.insert(member.name.clone(), member.host.clone().unwrap_or_else(|| member.name.clone()));
    }

    // A host that has shown over ssh that it runs the member has the passwords already.
    let trusted = target.probes.sql.iter().flat_map(|sql| &sql.trusted_hosts);
    let trusts_all = trusted.clone().any(|host| host == "all");
    let is_proven = |name: &str| cluster.probes.hosts.contains_key(name) && online.hosts.uses_published_host(name);
    let proven = members.into_iter().filter(|it| has_hosts && !it.is_former && (trusts_all || is_proven(&it.name)));
    let hosts = proven.filter_map(|it| it.host).chain(trusted.filter(|host| *host != "all").cloned());
    options.sql_trust = Vec::from_iter(BTreeSet::from_iter(hosts));
    if let clients @ [_, ..] = online.sql.clients().as_slice() {
        options.client_dsn = OneOrMany::Many(clients.to_vec());
    }
    let mut setup = Setup::of(cluster, has_hosts);
    setup.omits_password = online.sql.omits_password();
    setup.trusted_hosts.clone_from(&options.sql_trust);
    // Options of ssh that have worked before are not given up because a member is down today.
    let earlier_ssh = options.init.iter().flatten().filter(|word| online.from_site && SshOptions::is_own_word(word));
    let ssh = if setup.reads_all_hosts() { ssh_words } else { earlier_ssh.cloned().collect() };
    setup.uses_ssh = !ssh.is_empty();
    // The variables of a running Patroni cannot be saved, so such a configuration is looked for in each run.
    let location = if configuration.has_daemon_environment() { Vec::new() } else { configuration.words() };
    options.init = Some([location, online.words(), ssh].concat());
    let path = site::save(&scope, options)?;
    let mut output = Vec::new();
    text::write(&setup.document(&path.display().to_string()), arguments.color.look(true), &mut output)
        .map_err(|error| Failure::new(error.to_string()))?;
    print(&output)?;
    Ok(if setup.is_complete() { Exit::Clean } else { Exit::Unjudged })
}
