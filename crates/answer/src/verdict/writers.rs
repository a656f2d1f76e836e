//! An assessment as the formats show it.

use serde::Serialize;

use crate::document::Cell;
use crate::document::palette::Tone;
use crate::verdict::Assessment;
use crate::verdict::codes::State;

/// The verdict, in the same form for every command.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct AssessmentDocument {
    /// A verdict word of the glossary in lower case, such as ok, no-go or leader_stays.
    verdict: String,
    /// The state for a monitoring system.
    #[cfg_attr(feature = "schemas", schemars(with = "State"))]
    state: String,
}

impl Assessment {
    /// The word in its colour.
    pub fn cell(self) -> Cell {
        self.tone().of(self.word())
    }

    pub(crate) fn tone(self) -> Tone {
        match self.state() {
            State::Critical => Tone::Bad,
            _ if self.is_good() => Tone::Good,
            _ => Tone::Open,
        }
    }

    /// The field `assessment` of a JSON report.
    pub fn json(self) -> AssessmentDocument {
        AssessmentDocument { verdict: self.name(), state: self.state().word().to_lowercase() }
    }
}
