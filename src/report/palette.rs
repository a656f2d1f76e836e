//! Colours of text reports, or none.

use anstyle::{AnsiColor, Style};

use crate::rules::finding::Severity;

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
        match tone {
            Tone::Plain => text.to_owned(),
            Tone::Bold => self.bold(text),
            Tone::Faint => self.faint(text),
            Tone::Good => self.good(text),
            Tone::Bad => self.bad(text),
            Tone::Open => self.open(text),
            Tone::Code => self.code(text),
            Tone::Severity(severity) => self.severity(severity, text),
        }
    }

    /// A palette with colours, or without.
    pub fn new(color: bool) -> Self {
        Self { color }
    }

    /// Whether there are colours.
    pub fn is_colored(self) -> bool {
        self.color
    }

    /// Bold, for headings.
    pub fn bold(self, text: &str) -> String {
        self.paint(Style::new().bold(), text)
    }

    /// Faint, for what matters less.
    pub fn faint(self, text: &str) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    /// Bold green, for what goes through.
    pub fn good(self, text: &str) -> String {
        self.paint(AnsiColor::Green.on_default().bold(), text)
    }

    /// Bold red, for what is refused.
    pub fn bad(self, text: &str) -> String {
        self.paint(AnsiColor::Red.on_default().bold(), text)
    }

    /// Bold yellow, for what is open.
    pub fn open(self, text: &str) -> String {
        self.paint(AnsiColor::Yellow.on_default().bold(), text)
    }

    /// Cyan, for names and code in running text.
    pub fn code(self, text: &str) -> String {
        self.paint(AnsiColor::Cyan.on_default(), text)
    }

    /// Bold in the colour of a severity.
    pub fn severity(self, severity: Severity, text: &str) -> String {
        let color = match severity {
            Severity::Error => AnsiColor::Red,
            Severity::Warning => AnsiColor::Yellow,
            Severity::Note => AnsiColor::Cyan,
        };
        self.paint(color.on_default().bold(), text)
    }

    fn paint(self, style: Style, text: &str) -> String {
        if self.color { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }
}
