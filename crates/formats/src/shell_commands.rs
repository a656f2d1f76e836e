//! Splits a shell script into its simple commands. Nothing is expanded or run, and the bodies of heredocs are passed over.

use std::iter::Peekable;
use std::str::Chars;

use patrolint_model::syntax::shell_quoting::unquote;

/// A program with its arguments.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShellCommand {
    /// Its words without quotes, including the file behind `<`.
    pub words: Vec<String>,
    /// The file behind `>`.
    pub replaced_file: Option<String>,
    /// Whether it stands in a branch or a loop, or behind a test.
    pub is_conditional: bool,
    /// The function that it is part of.
    pub function: Option<String>,
}

/// The commands of a script, in their order.
pub fn commands(script: &str) -> Vec<ShellCommand> {
    let mut splitter = Splitter::default();
    let mut rest = script.chars().peekable();
    while let Some(letter) = rest.next() {
        splitter.read(letter, &mut rest);
    }
    splitter.end_command();
    splitter.commands
}

/// What the next word is.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum WordRole {
    #[default]
    Argument,
    ReplacedFile,
    HeredocEnd,
}

/// A compound command that has not ended yet.
enum Compound {
    Branch,
    Group,
    Function,
}

#[derive(Default)]
struct Splitter {
    commands: Vec<ShellCommand>,
    command: ShellCommand,
    word: String,
    role: WordRole,
    /// The words that end the heredocs of this line.
    heredocs: Vec<String>,
    open: Vec<Compound>,
    /// How many of `open` are branches.
    branches: usize,
    function: Option<String>,
    /// The function whose body comes next.
    declared: Option<String>,
    /// Whether the rest of this list depends on a test, as in `[ -f a ] && …`.
    is_guarded: bool,
}

impl Splitter {
    fn read(&mut self, letter: char, rest: &mut Peekable<Chars<'_>>) {
        match letter {
            // A quote that is never closed takes the rest of the script.
            '\\' | '\'' | '"' => _ = unquote(letter, rest, &mut self.word),
            '#' if self.word.is_empty() => while rest.next_if(|next| *next != '\n').is_some() {},
            ' ' | '\t' | '\r' => self.end_word(),
            '(' if rest.next_if_eq(&')').is_some() => {
                self.end_word();
                self.declared = std::mem::take(&mut self.command).words.pop();
            }
            '<' | '>' => self.redirect(letter, rest),
            '&' | '|' => {
                let is_list = rest.next_if_eq(&letter).is_some();
                self.end_word();
                let program = self.command.words.first().map_or("", String::as_str);
                let is_test = ["!", "[", "[[", "grep", "test"].contains(&program);
                self.end_command();
                self.is_guarded |= is_list && (letter == '|' || is_test);
            }
            ';' | '\n' => {
                // A list goes on behind `&&` at the end of a line.
                let is_continued = letter == '\n' && self.word.is_empty() && self.command.words.is_empty();
                self.end_command();
                self.is_guarded &= is_continued;
                if letter == '\n' {
                    self.skip_heredocs(rest);
                }
            }
            _ => self.word.push(letter),
        }
    }

    fn redirect(&mut self, sign: char, rest: &mut Peekable<Chars<'_>>) {
        let is_of_errors = self.word == "2";
        if is_of_errors || self.word == "1" {
            self.word.clear();
        }
        self.end_word();
        let is_doubled = rest.next_if_eq(&sign).is_some();
        let is_other_kind = rest.next_if(|next| matches!(next, '&' | '<')).is_some();
        rest.next_if(|next| matches!(next, '-' | '|'));
        self.role = match (sign, is_doubled) {
            ('>', false) if !is_of_errors && !is_other_kind => WordRole::ReplacedFile,
            ('<', true) if !is_other_kind => WordRole::HeredocEnd,
            _ => WordRole::Argument,
        };
    }

    fn skip_heredocs(&mut self, rest: &mut Peekable<Chars<'_>>) {
        for end in std::mem::take(&mut self.heredocs) {
            while rest.peek().is_some() {
                if rest.by_ref().take_while(|next| *next != '\n').collect::<String>().trim() == end {
                    break;
                }
            }
        }
    }

    fn end_word(&mut self) {
        if self.word.is_empty() {
            return;
        }
        let word = std::mem::take(&mut self.word);
        match std::mem::take(&mut self.role) {
            WordRole::ReplacedFile => self.command.replaced_file = Some(word),
            WordRole::HeredocEnd => self.heredocs.push(word),
            WordRole::Argument => {
                if word == "{" && self.command.words.first().is_some_and(|first| first == "function") {
                    self.declared = std::mem::take(&mut self.command).words.pop();
                }
                if !self.command.words.is_empty() || !self.takes_keyword(&word) {
                    self.command.words.push(word);
                }
            }
        }
    }

    /// Whether the first word of a command is a keyword, which is then accounted for.
    fn takes_keyword(&mut self, word: &str) -> bool {
        match word {
            "{" if self.declared.is_some() => {
                self.function = self.declared.take();
                self.open.push(Compound::Function);
            }
            "{" if !self.is_guarded => self.open.push(Compound::Group),
            "{" | "case" | "for" | "if" | "until" | "while" => {
                self.branches += 1;
                self.open.push(Compound::Branch);
            }
            "}" | "done" | "esac" | "fi" => match self.open.pop() {
                Some(Compound::Branch) => self.branches -= 1,
                Some(Compound::Function) => self.function = None,
                Some(Compound::Group) | None => {}
            },
            "do" | "elif" | "else" | "then" => {}
            _ => return false,
        }
        true
    }

    fn end_command(&mut self) {
        self.end_word();
        let command = std::mem::take(&mut self.command);
        if !command.words.is_empty() || command.replaced_file.is_some() {
            let is_conditional = self.is_guarded || 0 < self.branches;
            self.commands.push(ShellCommand { is_conditional, function: self.function.clone(), ..command });
        }
    }
}
