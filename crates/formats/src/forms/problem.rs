//! Why a file is not understood.

use patrolint_model::source_map::Position;

use crate::stored::NewerFormat;

/// What is wrong with a text that has zero bytes.
pub const ZEROS: &str = "it has zero bytes, as UTF-16 without a byte order mark does; save it as UTF-8";

/// Why a file cannot be parsed: an error in the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .problem.of_file(.name))]
pub struct DocumentError {
    /// The file's name as in [`crate::input::RawFile::name`].
    pub name: String,
    /// What is wrong.
    pub problem: Problem,
    /// Whether it looks like one of the forms that are known, but broken; otherwise it is likely something else.
    pub is_known_form: bool,
}

impl DocumentError {
    /// That a file, or a part of the input with this name, reaches a bound.
    pub fn exceeds(name: &str, reason: String) -> Self {
        Self { name: name.to_owned(), problem: Problem::Exceeds(reason), is_known_form: true }
    }

    /// Whether the user has made no mistake, but patrolint has read only a part of what matters.
    pub fn is_partial(&self) -> bool {
        self.is_bound()
            || matches!(self.problem, Problem::NotEvaluated(_) | Problem::CutShort(_) | Problem::Unexplained(_))
            || matches!(self.problem, Problem::NotRendered(_) | Problem::Withheld(_))
    }

    /// Whether the reader of logs may still understand the file. A log can begin with anything, and have any number of lines.
    pub fn may_be_log(&self) -> bool {
        match self.problem {
            Problem::Exceeds(_) => self.is_known_form,
            Problem::Unknown(_) | Problem::Json { .. } | Problem::CutOff(_) => true,
            Problem::Binary(_) | Problem::Zeros | Problem::NotEvaluated(_) => true,
            _ => false,
        }
    }

    /// Whether nothing is wrong with the file but its size.
    pub fn is_bound(&self) -> bool {
        matches!(self.problem, Problem::Exceeds(_) | Problem::TooManyValues)
    }
}

impl miette::Diagnostic for DocumentError {
    fn help<'a>(&'a self) -> Option<Box<dyn std::fmt::Display + 'a>> {
        const EXPECTED: &str = "expected patroni.yml, a capture, a response to GET /patroni, pg_hba.conf, or a DCS dump \
            (from etcd, Consul, ZooKeeper or Kubernetes, or a JSON object of paths and values)";
        const ONE_MOMENT: &str = "give the files of one cluster at one moment, such as one capture";
        match self.problem {
            Problem::TooManyValues => Some(Box::new("for a dump of many clusters, add --fleet")),
            Problem::Exceeds(_) | Problem::Unreadable(_) | Problem::Unusable(_) | Problem::Malformed { .. } => None,
            Problem::NotEvaluated(_) | Problem::CutShort(_) | Problem::Unexplained(_) => None,
            Problem::NotRendered(_) | Problem::Withheld(_) | Problem::Zeros | Problem::Encoding(_) => None,
            Problem::NewerFormat(_) => Some(Box::new(NewerFormat::HELP)),
            Problem::Contradiction { .. } => Some(Box::new(ONE_MOMENT)),
            _ => Some(Box::new(EXPECTED)),
        }
    }
}

/// What is wrong with a file. Positions count lines and characters from 1, offsets bytes from 0.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// Nothing in it.
    #[error("it is empty")]
    Empty,
    /// A file that is not text.
    #[error("it is {0}")]
    Binary(&'static str),
    /// What may be a text, but has zeros.
    #[error("{ZEROS}")]
    Zeros,
    /// A configuration in another encoding, which Patroni does not read.
    #[error("it is {0} text; save it as UTF-8")]
    Encoding(&'static str),
    /// JSON without its end.
    #[error("its JSON is cut off at line {}, column {}", .0.line, .0.column)]
    CutOff(Position),
    /// Text that is not JSON.
    #[error("it is not JSON at line {}, column {}: {message}", .position.line, .position.column)]
    Json {
        /// Line and column of the error.
        position: Position,
        /// What Python's parser minds.
        message: String,
    },
    /// Text that is not YAML.
    #[error("it is not YAML at line {}, column {}: {message}", .position.line, .position.column)]
    Yaml {
        /// Line and column of the error.
        position: Position,
        /// What PyYAML minds.
        message: String,
    },
    /// Its tree would take more memory than [`patrolint_model::bounds`] allow.
    #[error("it contains too many values")]
    TooManyValues,
    /// It reaches another one of these bounds.
    #[error("{0}")]
    Exceeds(String),
    /// A dump that is broken.
    #[error("it is {form}, but {reason}")]
    Malformed {
        /// The form, with its article.
        form: &'static str,
        /// What is wrong.
        reason: String,
    },
    /// It sets this key of Patroni, in a language or a layout that patrolint does not evaluate.
    #[error(
        "it sets {0} of Patroni, but patrolint cannot evaluate this file; check the patroni.yml that is generated from it, and list \
         this file under exclude in patrolint.yml"
    )]
    NotEvaluated(String),
    /// Helm or Kustomize was asked for its objects and gave none, for this reason.
    #[error("it was not rendered: {0}")]
    NotRendered(String),
    /// A deployment loads it, and patrolint did not get its content; the text says why.
    #[error("{0}")]
    Withheld(String),
    /// A table of which a part is missing; the text names the part.
    #[error("{0}")]
    CutShort(String),
    /// A session or a log shows trouble in PostgreSQL on this line.
    #[error("line {0} shows trouble in PostgreSQL, which this command does not explain")]
    Unexplained(usize),
    /// A later release of patrolint wrote it.
    #[error(transparent)]
    NewerFormat(#[from] NewerFormat),
    /// Well-formed, but something else; the text names it.
    #[error("it is {0}, which is not a supported form")]
    Unknown(&'static str),
    /// A known form that is of no use, for this reason.
    #[error("{0}")]
    Unusable(String),
    /// Another file states something else about the same.
    #[error("it and {other} contradict each other: {what}")]
    Contradiction {
        /// The file that came first.
        other: String,
        /// What differs.
        what: String,
    },
    /// It is not there, or the operating system refuses to read it.
    #[error("it cannot be read: {0}")]
    Unreadable(String),
}

impl Problem {
    /// The same as a sentence that names the file.
    fn of_file(&self, name: &str) -> String {
        match self {
            Self::Unreadable(reason) | Self::Withheld(reason) => format!("cannot read {name}: {reason}"),
            Self::NotEvaluated(_) | Self::CutShort(_) | Self::Unexplained(_) => format!("{name}: {self}"),
            Self::NotRendered(reason) => format!("cannot render {name}: {reason}"),
            Self::NewerFormat(newer) => format!("cannot read {name}: {newer}"),
            Self::Contradiction { other, what } => format!("{other} and {name} contradict each other: {what}"),
            Self::Exceeds(reason) => format!("{name} exceeds a limit: {reason}"),
            problem => format!("cannot understand {name}: {problem}"),
        }
    }
}
