//! Emphasis in the text of a terminal.

/// How to write text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Style {
    /// Whether to use ANSI escape sequences.
    pub color: bool,
    /// The width of the terminal, in columns.
    pub width: usize,
}

/// What a piece of text expresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// A heading or a name.
    Strong,
    /// A good result.
    Good,
    /// A bad result.
    Bad,
    /// An open question.
    Open,
    /// A side remark.
    Faint,
}

impl Style {
    /// Returns a style without escape sequences, 100 columns wide.
    pub const fn plain() -> Style {
        Style { color: false, width: 100 }
    }

    /// Returns `text` in this tone.
    pub fn paint(self, tone: Tone, text: &str) -> String {
        if !self.color || text.is_empty() {
            return text.to_string();
        }
        let code = match tone {
            Tone::Strong => "1",
            Tone::Good => "1;32",
            Tone::Bad => "1;31",
            Tone::Open => "1;33",
            Tone::Faint => "2",
        };
        format!("\u{1b}[{code}m{text}\u{1b}[0m")
    }
}
