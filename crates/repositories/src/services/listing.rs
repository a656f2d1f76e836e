//! The settings of all services as a flat list, so that two checkouts can be compared.

use patrolint_model::syntax::tree::Span;

use crate::services::{ServiceKind, Services};

/// One setting of one service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedSetting {
    /// The Compose file, inventory or folder.
    pub site: String,
    /// The host or container. In a folder, it is the path of the service's file.
    pub host: String,
    /// The program.
    pub service: ServiceKind,
    /// A flag of etcd, a setting of PgBouncer, a section and keyword of HAProxy, or a variable.
    pub key: String,
    /// `None` if it is unknown.
    pub value: Option<SettingValue>,
    /// Where it is set.
    pub span: Span,
}

/// A known value. Two are equal if their real texts are, but only the masked text can be read.
#[derive(Clone, PartialEq, Eq)]
pub struct SettingValue {
    text: String,
    shown: String,
}

impl SettingValue {
    /// The value with `***` in place of what may be a secret.
    pub fn shown(&self) -> &str {
        &self.shown
    }
}

impl std::fmt::Debug for SettingValue {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.shown.fmt(formatter)
    }
}

impl Services {
    /// The settings of each service. Those of Patroni's own configuration are not among them.
    pub fn settings(&self) -> Vec<ListedSetting> {
        let mut all = Vec::new();
        for (site, host) in self.sites.iter().flat_map(|site| site.hosts.iter().map(move |host| (site, host))) {
            for service in &host.services {
                let mut add = |key: String, value, span| {
                    let (site, host) = (site.name.clone(), host.name.clone());
                    all.push(ListedSetting { site, host, service: service.kind, key, value, span });
                };
                for (key, setting) in &service.settings {
                    add(
                        key.clone(),
                        setting.value.clone().map(|text| SettingValue { text, shown: setting.shown.clone() }),
                        setting.span,
                    );
                }
                if let Some(first) = host.published.first() {
                    let ports = host.published.iter().map(|port| match port.address.as_deref() {
                        None | Some("") => port.number.to_string(),
                        Some(address) => format!("{address}:{}", port.number),
                    });
                    let text = ports.collect::<Vec<_>>().join(", ");
                    add("published ports".to_owned(), Some(SettingValue { shown: text.clone(), text }), first.span);
                }
            }
        }
        all
    }
}
