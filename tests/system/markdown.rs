//! Runs the commands in a Markdown page. Commands in `console` blocks run in the order of the page.
//! Programs that the page shows become files for them.

pub(crate) mod links;

use std::path::Path;
use support::command::shell;
use support::repository::write_file;

/// A fenced block of a page.
pub(crate) struct Block {
    /// The text after the opening fence: a language, and then words for these tests, separated by
    /// commas.
    pub info: String,
    pub text: String,
}

impl Block {
    pub(crate) fn language(&self) -> &str {
        self.info.split(',').next().expect("a split has a first part")
    }

    /// Returns the name of the file that this block contains, if its first line names one:
    /// `// marriage.ded` or `# prices.toml`.
    pub(crate) fn file(&self) -> Option<&str> {
        let (mark, ending) = match self.language() {
            "dedalus" => ("// ", ".ded"),
            "yaml" => ("# ", ".yaml"),
            "toml" => ("# ", ".toml"),
            "python" => ("# ", ".py"),
            _ => return None,
        };
        let name = self.text.lines().next()?.strip_prefix(mark)?;
        (name.ends_with(ending) && !name.contains([' ', '/'])).then_some(name)
    }

    /// Returns the commands of a `console` block.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &str> {
        let lines = if self.language() == "console" { &*self.text } else { "" };
        lines.lines().filter_map(|line| line.strip_prefix("$ "))
    }
}

/// A part of a page.
pub(crate) enum Piece {
    /// A line outside of all blocks.
    Line(String),
    Block(Block),
}

/// Splits a page into lines and blocks.
///
/// # Panics
/// Panics if a block has no closing fence.
pub(crate) fn pieces(page: &str) -> Vec<Piece> {
    let (mut pieces, mut lines) = (Vec::new(), page.lines());
    while let Some(line) = lines.next() {
        let Some(info) = line.strip_prefix("```") else {
            pieces.push(Piece::Line(line.to_string()));
            continue;
        };
        let mut text = String::new();
        loop {
            match lines.next() {
                Some("```") => break,
                Some(line) => text = text + line + "\n",
                None => panic!("a block has no end: ```{info}\n{text}"),
            }
        }
        pieces.push(Piece::Block(Block { info: info.to_string(), text }));
    }
    pieces
}

/// Runs all commands of a page, one after another, in this directory. The files that the page shows
/// are created there first. Returns the page with the new output, and the number of commands.
pub(crate) fn run_all(page: &str, directory: &Path) -> (String, usize) {
    let (mut text, mut commands, mut exit) = (String::new(), 0, 0);
    for piece in pieces(page) {
        let block = match piece {
            Piece::Line(line) => {
                text = text + &line + "\n";
                continue;
            }
            Piece::Block(block) => block,
        };
        text.push_str(&format!("```{}\n", block.info));
        if block.language() == "console" {
            for command in block.commands() {
                text.push_str(&format!("$ {command}\n"));
                let output;
                (output, exit) = shell(command, exit, directory);
                for line in output.lines() {
                    text.push_str(line.trim_end());
                    text.push('\n');
                }
                commands += 1;
            }
        } else {
            text.push_str(&block.text);
            if let Some(name) = block.file() {
                write_file(directory.join(name), &block.text);
            }
        }
        text.push_str("```\n");
    }
    (text, commands)
}
