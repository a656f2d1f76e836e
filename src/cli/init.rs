//! `patrolint init`

mod findings;
mod hosts;
mod members;

use std::collections::BTreeSet;
use std::path::Path;

use clap::Args;
use clap::builder::Resettable;

use patrolint_answer::document::text;
use patrolint_answer::verdict::codes::Exit;
use patrolint_incidents::loading;
use patrolint_lint::analysis::{File, Options};
use patrolint_live::capture::proxy::Proxy;
use patrolint_live::capture::{Scale, Target, members_in_dcs, tools};
use patrolint_live::client;
use patrolint_live::client::ssh;
use patrolint_model::probe::Probe;

use crate::cli::collection::{Collection, DEFAULT_SINCE, Purpose, period};
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::init::findings::Setup;
use crate::cli::init::hosts::HostGaps;
use crate::cli::online_options::OnlineOptions;
use crate::cli::output_options::{ColorOption, print};
use crate::cli::site::{ClusterOptions, OneOrMany};
use crate::cli::sql_options::{SqlDefault, new_mark_key};
use crate::cli::ssh_options::SshOptions;
use crate::cli::{Failure, site};

const USUAL_PATHS: [&str; 2] = ["/etc/haproxy/haproxy.cfg", "/etc/pgbouncer/pgbouncer.ini"];

#[derive(Debug, Args)]
// It always tries ssh, so the options of ssh do not need --ssh.
#[command(mut_args(|argument| argument.requires(Resettable::Reset)))]
pub struct Arguments {
    /// The host of one member, and files of HAProxy or PgBouncer.
    ///
    /// With a host, the cluster is read over ssh on its members, so this machine needs no configuration of Patroni.
    /// Name a file only if it is not at its usual path.
    #[arg(value_name = "HOST|PATH")]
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

/// Whether an operand is a member's host, and not a file.
pub(super) fn is_host(word: &str) -> bool {
    let is_file =
        Path::new(word).is_file() || [".cfg", ".conf", ".ini", ".yaml", ".yml"].iter().any(|end| word.ends_with(end));
    ssh::is_host(word) && !is_file
}

/// Reads everything once, says what is missing, and saves the options that have worked.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let mut online = arguments.online.clone();
    // A password in them is refused before any host is asked.
    online.hosts.words()?;
    (online.sql.default, online.sql.mark_key) = (SqlDefault::Quick, Some(new_mark_key()));
    let has_hosts = online.kubernetes.namespace.is_none();
    online.hosts.ssh = has_hosts;
    let (named_hosts, paths): (Vec<&str>, Vec<&str>) =
        arguments.paths.iter().map(String::as_str).partition(|it| is_host(it));
    let first = match named_hosts.first() {
        Some(host) if online.has_address() || arguments.configuration.is_given() => {
            return Err(Failure::new(format!("the host {host} and an option both name the cluster"))
                .with_help("leave out one of them"));
        }
        Some(host) => Some(hosts::ask_first_member(&mut online, host)?),
        None => None,
    };
    if let Some((first, wanted)) =
        first.as_ref().zip(arguments.scope.as_ref()).filter(|(first, wanted)| first.scope != **wanted)
    {
        return Err(Failure::new(format!(
            "{} runs a member of cluster {}, and not of {wanted}",
            first.host, first.scope
        )));
    }
    let configuration = &if online.has_address() {
        arguments.configuration.clone()
    } else {
        arguments.configuration.or_discovered().map_err(Failure::suggesting_member)?
    };
    let scope = first.as_ref().map(|first| first.scope.as_str()).or(arguments.scope.as_deref());
    let mut target = online.target(configuration, scope, Scale::Verdicts)?;
    let scope = target.scope.clone().ok_or_else(|| Failure::new("init sets up one cluster at a time"))?;
    let mut options = site::options(&scope)?;
    add_client_path(&paths, &mut target, &mut options)?;
    let (target, period) = (&target, has_hosts.then(|| period(DEFAULT_SINCE)).transpose()?);
    let mut gaps = HostGaps::default();
    if has_hosts {
        let collection = Collection { online: &online, configuration, target, period: None, purpose: Purpose::Answer };
        let mut members = collection.with_named_members(client::run(members_in_dcs(target, &online.waits))?);
        members.retain(|member| !collection.is_read_here(member));
        gaps = hosts::prepare(&mut online, &members, first.as_ref());
    }
    let picture = Collection { online: &online, configuration, target, period, purpose: Purpose::Answer }.read()?;
    let (members, apis) = (picture.remote_members(), picture.api_urls());
    let denied_logs = picture.members_with_denied_logs();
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

    let removed = members::update(&mut options, &online, cluster, if has_hosts { &members } else { &[] }, apis);

    // A host that has shown over ssh that it runs the member has the passwords already.
    let trusted = target.probes.sql.iter().flat_map(|sql| &sql.trusted_hosts);
    let trusts_all = trusted.clone().any(|host| host == "all");
    let is_proven = |name: &str| cluster.probes.hosts.contains_key(name) && online.hosts.uses_published_host(name);
    let proven = members.into_iter().filter(|it| has_hosts && !it.is_former && (trusts_all || is_proven(&it.name)));
    let is_retired = |host: &String| removed.iter().any(|name| target.saved.hosts.get(name) == Some(host));
    let kept = trusted.filter(|host| *host != "all" && !is_retired(host));
    let hosts = proven.filter_map(|it| it.host).chain(kept.cloned());
    options.sql_trust = Vec::from_iter(BTreeSet::from_iter(hosts));
    if let clients @ [_, ..] = online.sql.clients().as_slice() {
        options.client_dsn = OneOrMany::Many(clients.to_vec());
    }
    let mut setup = Setup::of(cluster, has_hosts);
    (setup.host_gaps, setup.denied_logs, setup.removed) = (gaps, denied_logs, removed);
    setup.remote_command.clone_from(&online.hosts.remote_command);
    setup.omits_password = online.sql.omits_password();
    setup.trusted_hosts.clone_from(&options.sql_trust);
    // Options of ssh that have worked before are not given up because a member is down today.
    let earlier_ssh = options.init.iter().flatten().filter(|word| online.from_site && SshOptions::is_own_word(word));
    let ssh = if setup.reads_all_hosts() || online.through_members {
        online.hosts.words()?
    } else {
        earlier_ssh.cloned().collect()
    };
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

/// Adds the proxies and the poolers in these files, and at the usual paths, to the target and to the saved options.
fn add_client_path(paths: &[&str], target: &mut Target, options: &mut ClusterOptions) -> Result<(), Failure> {
    let is_on_member = target.probes.own_host.is_some();
    // On a member, every run reads the usual paths.
    let usual = USUAL_PATHS.into_iter().filter(|_| !is_on_member);
    for (path, is_named) in paths.iter().map(|it| (*it, true)).chain(usual.map(|it| (it, false))) {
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
    Ok(())
}

impl Failure {
    /// For a host without a configuration of Patroni.
    fn suggesting_member(self) -> Self {
        let lines = ["name the host of one member, as in patrolint init db1".to_owned()].into_iter().chain(self.help);
        Self { help: Some(Vec::from_iter(lines).join("\n")), ..self }
    }
}
