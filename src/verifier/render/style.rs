//! Colors and emphasis in terminal output.

use anstyle::AnsiColor;

/// The capabilities of the terminal for which text is rendered.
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
    /// An inconclusive result.
    Open,
    /// A side remark.
    Faint,
}

impl Style {
    /// The style of a text whose lines become comments of a program.
    pub const IN_COMMENTS: Style = Style { color: false, width: 120 - "// ".len() };

    /// Returns a style without escape sequences, 100 columns wide.
    pub const fn plain() -> Style {
        Style { color: false, width: 100 }
    }

    /// Surrounds `text` with the escape sequences for `tone`, if colors are enabled.
    pub fn paint(self, tone: Tone, text: &str) -> String {
        if !self.color || text.is_empty() {
            return text.to_string();
        }

        let ansi = match tone {
            Tone::Strong => anstyle::Style::new().bold(),
            Tone::Good => AnsiColor::Green.on_default().bold(),
            Tone::Bad => AnsiColor::Red.on_default().bold(),
            Tone::Open => AnsiColor::Yellow.on_default().bold(),
            Tone::Faint => anstyle::Style::new().dimmed(),
        };
        format!("{}{text}{}", ansi.render(), ansi.render_reset())
    }
}
