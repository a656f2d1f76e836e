//! Colours of text reports, or none.

use anstyle::{AnsiColor, Style};

use patrolint_model::severity::Severity;

/// Styles text for a terminal, or leaves it as it is.
#[derive(Clone, Copy, Debug)]
pub struct Palette {
    color: bool,
}

/// What a text means to its reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Nothing special.
    Plain,
    /// A title.
    Bold,
    /// It matters less.
    Faint,
    /// It goes through.
    Good,
    /// It is refused, or broken.
    Bad,
    /// It is open.
    Open,
    /// A name or a command.
    Code,
    /// It is this severe.
    Severity(Severity),
}

impl Palette {
    /// A text in a tone.
    pub fn tone(self, tone: Tone, text: &str) -> String {
        let style = match tone {
            Tone::Plain => return text.to_owned(),
            Tone::Bold => Style::new().bold(),
            Tone::Faint => Style::new().dimmed(),
            Tone::Good => AnsiColor::Green.on_default().bold(),
            Tone::Bad | Tone::Severity(Severity::Error) => AnsiColor::Red.on_default().bold(),
            Tone::Open | Tone::Severity(Severity::Warning) => AnsiColor::Yellow.on_default().bold(),
            Tone::Code => AnsiColor::Cyan.on_default(),
            Tone::Severity(Severity::Note) => AnsiColor::Cyan.on_default().bold(),
        };
        if self.color { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }

    /// A palette with colours, or without.
    pub(crate) fn new(color: bool) -> Self {
        Self { color }
    }

    /// Whether there are colours.
    pub fn is_colored(self) -> bool {
        self.color
    }

    /// Bold, for headings.
    pub fn bold(self, text: &str) -> String {
        self.tone(Tone::Bold, text)
    }

    /// Faint, for what matters less.
    pub fn faint(self, text: &str) -> String {
        self.tone(Tone::Faint, text)
    }
}
