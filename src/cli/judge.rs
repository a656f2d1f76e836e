//! The rules and settings that the options select, and their use on an input.

use std::sync::Arc;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::pins::Pinned;
use patrolint_incidents::causes::pages::CausePages;
use patrolint_incidents::loading;
use patrolint_lint::analysis::Analysis;
use patrolint_lint::pages::registry::Registry;
use patrolint_lint::settings::Settings;

use crate::cli::Failure;
use crate::cli::rule_options::{RuleOptions, SelectOptions};
use crate::cli::settings_options::Found;

/// Rules, settings and releases, for any number of inputs.
pub struct Judge {
    accepted: Vec<String>,
    pub found: Found,
    pub given: Given,
    registry: Arc<Registry>,
    /// The cause pages, if the user has added some.
    pub causes: Option<CausePages>,
}

impl Judge {
    /// Loads the rules that the options and the settings name.
    pub(super) fn new(found: Found, rules: &RuleOptions, given: Given) -> Result<Self, Failure> {
        let settings = &found.settings;
        let registry =
            rules.registry_with(settings.rule_folders().map(|folder| folder.to_string_lossy().into_owned()))?;
        settings.check_names(&registry)?;
        Ok(Self {
            accepted: Vec::new(),
            found,
            given,
            registry: registry.into(),
            causes: rules.is_given().then(|| rules.causes()).transpose()?,
        })
    }

    /// Applies `--select` and `--ignore`.
    pub(super) fn selecting(mut self, options: &SelectOptions) -> Result<Self, Failure> {
        self.found.settings.selection = options.selection(&self.registry)?;
        Ok(self)
    }

    /// Applies `--accept`.
    pub(super) fn accepting(mut self, names: &[String]) -> Result<Self, Failure> {
        for name in names {
            let unknown = || {
                Failure::new(format!("there is no rule {name}"))
                    .with_help("give --accept the code of a blocker, such as PTL654")
            };
            self.accepted.push(self.registry.find(name).ok_or_else(unknown)?.code().to_owned());
        }
        Ok(self)
    }

    /// An input, ready to be judged.
    pub(super) fn analysis(&self, mut snapshot: Snapshot) -> Analysis {
        let settings = self.join_settings(&mut snapshot);
        loading::analyse_with_causes(snapshot, self.given, self.causes.as_ref())
            .with_rules(Arc::clone(&self.registry))
            .with_settings(settings)
            .accepting(self.accepted.clone())
    }

    /// The same for an input whose logs are yet to be diagnosed.
    pub(super) fn before_diagnosis(&self, loaded: Analysis) -> Analysis {
        let (mut snapshot, criteria) = loaded.into_parts();
        let settings = self.join_settings(&mut snapshot);
        criteria.analyse(snapshot).with_rules(Arc::clone(&self.registry)).with_settings(settings)
    }

    /// Applies the settings to an input, and returns them as its findings need them.
    pub(super) fn join_settings(&self, snapshot: &mut Snapshot) -> Settings {
        let settings = self.found.clone().join(snapshot);
        if let Some(file) = &self.found.file {
            let versions = Pinned { patroni: settings.patroni(), postgres: settings.postgres() };
            snapshot.apply_settings_versions(file, versions, self.given);
        }
        settings
    }
}
