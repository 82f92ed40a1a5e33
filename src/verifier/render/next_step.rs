//! What an answer suggests to run next, as data. Only a command line knows how its user named the
//! program, and how to quote for a shell, so it is the one that spells these steps.

use crate::document::{Block, Document};
use std::path::PathBuf;

/// A command that the reader may want to run on the program of an answer.
#[derive(Debug, Clone)]
pub struct NextStep {
    /// What it is for, such as `Replay run A`.
    pub label: String,
    /// The name of the command, with the arguments that precede the program.
    pub command: Vec<String>,
    /// How its program differs from the one that was asked about.
    pub program: ProgramChanges,
    /// The arguments that follow the program.
    pub arguments: Vec<String>,
}

impl NextStep {
    /// Creates the step that replays a schedule, or the witness file with this name.
    pub fn replay(label: impl Into<String>, program: &ProgramChanges, schedule: &str) -> Self {
        NextStep {
            label: label.into(),
            command: vec!["replay".to_string()],
            program: program.clone(),
            arguments: vec!["--schedule".to_string(), schedule.to_string()],
        }
    }
}

/// The settings under which a program has the runs of an answer. By default, they are those of the
/// question.
#[derive(Debug, Clone, Default)]
pub struct ProgramChanges {
    /// Other files than those of the question.
    pub files: Option<Vec<PathBuf>>,
    /// All overrides of constants, such as `n=4`, instead of the given ones.
    pub constants: Option<Vec<String>>,
    /// The text that replaces the network and the input facts.
    pub instance: Option<String>,
    /// The values of the unknown inputs, if the question leaves them open.
    pub valuation: Option<String>,
    /// Further declarations, as the text of one more file.
    pub declarations: Option<String>,
    /// Whether to leave out the relations that the question compares instead of the outputs.
    pub drops_compared: bool,
    /// Whether this is the second of two programs that are compared.
    pub is_second: bool,
}

impl Document<'_> {
    /// Turns the next steps into commands, and drops those that `spell` has no words for.
    pub fn spell_next_steps(&mut self, spell: impl Fn(&NextStep) -> Option<String>) {
        let labeled = |step: &NextStep| Some((step.label.clone(), spell(step)?));
        for part in &mut self.parts {
            part.blocks.retain_mut(|block| {
                let Block::NextSteps(steps) = block else { return true };
                let commands = Vec::from_iter(steps.iter().filter_map(labeled));
                let is_needed = !commands.is_empty();
                *block = Block::Commands(commands);
                is_needed
            });
        }
    }
}
