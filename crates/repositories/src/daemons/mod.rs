//! What other tools start Patroni with: the variables and the files of each daemon, every value with the place that holds it.
//!
//! Trees and texts of Compose files, Kubernetes manifests and units of systemd in; daemons out. What none of the files holds is unknown.
//! Absent: what the variables mean, and which configuration counts.

mod compose;
pub(crate) mod container;
pub mod image;
pub(crate) mod interpolation;
mod manifest;
pub mod pod;
mod unit;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::deployment::{Deployment, PREFIX};
use patrolint_model::bounds::{KEPT_VARIABLE, MAX_VARIABLES};

use crate::Place;

pub use crate::daemons::unit::configuration_directory;

/// All files from which daemons are put together.
#[derive(Default)]
pub struct Files {
    /// Those that start Patroni, by their paths.
    pub deployments: BTreeMap<String, Deployment>,
    /// The texts of files of environment variables, by their paths.
    pub variables: BTreeMap<String, String>,
    /// The texts of Dockerfiles and of scripts that set variables of Patroni, by their paths.
    pub programs: BTreeMap<String, String>,
    /// The paths of all configurations of Patroni.
    pub configurations: Vec<String>,
    /// The paths of the files of variables that a container of Patroni loads, and that are not among `variables`.
    pub unread_variables: RefCell<BTreeSet<String>>,
    variables_read: Cell<usize>,
    /// The bounds that are reached: the file, and what is not used.
    left_out: RefCell<BTreeSet<(String, String)>>,
}

/// An environment variable of a daemon.
#[derive(Clone)]
pub struct Variable {
    /// Its name.
    pub name: String,
    /// The value; `None`: no file holds it.
    pub value: Option<String>,
    /// Where the value stands.
    pub place: Place,
    /// Where the name stands, if that is in a file of variables.
    pub name_place: Option<Place>,
}

/// A file that a daemon can read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mounted {
    /// A file or a folder of the input, and its path for the daemon.
    Path(String, String),
    /// A text inside another file, and its path for the daemon.
    Text(Place, String),
}

/// A process that is probably Patroni.
#[derive(Clone)]
pub struct Daemon {
    /// The file that starts it.
    pub file: String,
    /// Its name in a Compose file.
    pub service: Option<String>,
    /// Its environment by name, as far as the files hold it.
    pub variables: BTreeMap<String, Variable>,
    /// The paths of the files that add to its environment, and were not read.
    pub(crate) unread_variables: Vec<String>,
    /// The files that it can read.
    pub mounted: Vec<Mounted>,
    /// The command that starts it.
    pub command: String,
    /// Whether its file alone starts a cluster, so that daemons of other files are of other clusters.
    pub is_replicated: bool,
    /// What Kubernetes does around it.
    pub pod: Vec<(Place, pod::PodFact)>,
}

impl Daemon {
    /// One of which nothing is known but the file that starts it.
    fn of_file(file: &str) -> Self {
        let (variables, unread_variables, mounted, command, pod) = Default::default();
        Self {
            file: file.to_owned(),
            service: None,
            variables,
            unread_variables,
            mounted,
            command,
            is_replicated: false,
            pod,
        }
    }

    fn is_patronis(&self) -> bool {
        self.variables.keys().any(|name| name.starts_with(PREFIX))
    }
}

impl Files {
    /// The daemons with variables of Patroni that the files start, and the bounds that these reach: the file, and what is not used.
    pub fn daemons(&self) -> (Vec<Daemon>, BTreeSet<(String, String)>) {
        let (mut all, images) = (Vec::new(), image::images(self));
        for (file, deployment) in &self.deployments {
            let mut daemons = compose::daemons(self, file, deployment);
            daemons.extend(manifest::daemons(self, file, deployment));
            if !images.is_empty() {
                daemons.iter_mut().for_each(|daemon| image::add_prebuilt(daemon, self, &images));
            }
            daemons.extend(unit::daemon(self, file, deployment).filter(|daemon| self.keeps(daemon)));
            if !self.may_read(0) {
                self.exceeds(
                    file,
                    "its daemons, and those of later files, have too many variables and are not used".to_owned(),
                );
                break;
            }
            all.extend(daemons);
        }
        (all, self.left_out.take())
    }

    fn exceeds(&self, file: &str, reason: String) {
        self.left_out.borrow_mut().insert((file.to_owned(), reason));
    }

    /// Counts so many more variables as read; whether all are within the bound. Each daemon may refer to all that the files hold.
    fn may_read(&self, variables: usize) -> bool {
        self.variables_read.set(self.variables_read.get().saturating_add(variables));
        self.variables_read.get() <= MAX_VARIABLES
    }

    /// Whether a daemon has variables of Patroni, and there is room for it.
    fn keeps(&self, daemon: &Daemon) -> bool {
        daemon.is_patronis() && self.may_read(KEPT_VARIABLE * daemon.variables.len())
    }
}
