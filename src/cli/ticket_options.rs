//! Collecting a ticket: a capture with the member's configuration, and with the logs of a period from this host or from all members.

use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::RawFile;
use patrolint_live::capture::log_excerpt::Period;
use patrolint_live::capture::log_places::Installation;
use patrolint_live::capture::{Picture, Scale, file_name, local_logs, redacted_configuration};
use patrolint_live::connection;
use patrolint_live::connection::ConnectionError;
use patrolint_logs::options::TimeBound;

use crate::cli::Failure;
use crate::cli::collection::{Collection, DEFAULT_SINCE, Purpose, period, print_sources, report_missing};
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_options::OnlineOptions;
use crate::cli::sql_options::new_mark_key;

/// The way to a cluster.
pub struct Access<'a> {
    pub online: &'a OnlineOptions,
    pub configuration: &'a ConfigurationOptions,
    pub scope: Option<&'a str>,
}

impl Access<'_> {
    /// Takes a capture. With `since` or `--ssh` it has the logs of the period and the earlier values of the keys.
    /// What was found, and what failed, is reported on standard error.
    ///
    /// # Errors
    ///
    /// The options lead nowhere, or no server answers and no logs are wanted.
    pub fn collect(&self, since: Option<TimeBound>) -> Result<Picture, Failure> {
        let (mut online, uses_ssh) = (self.online.clone(), self.online.hosts.ssh);
        if uses_ssh {
            online.sql.mark_key.get_or_insert_with(new_mark_key);
        }
        let configuration =
            &if online.has_address() { self.configuration.clone() } else { self.configuration.or_discovered()? };
        let period = since.or(uses_ssh.then_some(DEFAULT_SINCE)).map(period).transpose()?;
        if period.is_some() && online.all_scopes {
            return Err(
                Failure::new("logs are collected for one cluster at a time").with_help("leave out --all-scopes")
            );
        }
        if let Some(period) = &period {
            let (files, environment) = configuration.read()?;
            if let Err(error @ ConnectionError::Unreadable { .. }) = connection::settings(&files, environment.as_ref())
            {
                return of_broken_member(&Access { configuration, ..*self }, period, error.into());
            }
        }
        let target = &online.target(configuration, self.scope, Scale::Everything)?;
        let purpose = if period.is_some() { Purpose::Ticket } else { Purpose::Answer };
        let mut picture = Collection { online: &online, configuration, target, period, purpose }.read()?;
        // The file that the member's own host has sent comes before a copy here.
        let own = configuration_file(configuration, &picture)?;
        let own = own.filter(|own| picture.files.iter().all(|file| file.name != own.name));
        picture.files.extend(own);
        picture.remember_secrets(&configuration.read()?.0);
        // The capture of one member keeps its marks, because the run that asked for it compares them.
        if uses_ssh {
            picture.number_marks();
        }
        Ok(picture)
    }
}

/// The configuration and the logs of a member whose configuration is no YAML. No server is asked.
fn of_broken_member(access: &Access<'_>, period: &Period, failure: Failure) -> Result<Picture, Failure> {
    let readable = access.configuration.readable_part();
    let Ok(target) = access.online.target(&readable, access.scope, Scale::Everything) else { return Err(failure) };
    failure.warn();
    let mut picture = Picture::without_cluster(&target, failure.to_string());
    let (files, environment) = readable.read()?;
    picture.remember_secrets(&files);
    if let (Some(file), [broken]) =
        (configuration_file(&readable, &picture)?, access.configuration.read()?.0.as_slice())
    {
        picture.files.push(RawFile { bytes: redacted_configuration(&broken.bytes).into_bytes(), ..file });
    }
    let installation = Installation::of(readable.path(), connection::settings(&files, environment.as_ref())?);
    let logs = picture.masked(local_logs::collect(&installation, &target, &picture, period, access.online.deadline));
    print_sources(&logs.sources);
    report_missing(&mut picture, &logs.sources, false);
    picture.add_member_logs(logs);
    Ok(picture)
}

/// The configuration of the node, secrets hidden, in the folder of its cluster. Several files and the environment become one file.
fn configuration_file(options: &ConfigurationOptions, picture: &Picture) -> Result<Option<RawFile>, Failure> {
    let (files, environment) = options.read()?;
    let has_variables = environment.as_ref().is_some_and(|environment| environment.variables().next().is_some());
    let file = match files.as_slice() {
        [only] if !has_variables => only.clone(),
        _ => RawFile { bytes: connection::one_document(&files, environment.as_ref())?.into(), ..RawFile::default() },
    };
    let bytes = redacted_configuration(&file.bytes).into_bytes();
    let read = Snapshot::default().read_configuration(file);
    if read.document.as_ref().is_none_or(|document| document.get("postgresql").is_none()) {
        return Ok(None);
    }
    let folder = picture.folder_of(read.scope.as_deref(), read.node.as_deref()).unwrap_or_default();
    let node = file_name(read.node.as_deref().unwrap_or("node"));
    Ok(Some(RawFile { name: format!("{folder}/config/{node}/patroni.yml"), bytes, ..RawFile::default() }))
}
