//! Answers whether the outcome of a program depends on when messages arrive, and shows the answer.

pub mod environment;
pub mod race;
mod replicas;
pub mod sizes;
pub mod vacuous;
pub mod view;
pub mod warnings;
pub mod wrong_node;

use crate::check::race::Race;
use crate::check::sizes::Sizes;
use crate::check::vacuous::Vacuity;
use analysis::Analysis;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use verify::instances::Searched;
use verify::valuations::Searched as Cases;
use verify::{Answer, Verdict};

/// A program and the answer of `check` or `explore`, with everything that the output shows.
#[derive(Debug, Clone, Copy)]
pub struct Case<'a> {
    /// The command.
    pub command: &'a str,
    /// The files, as the user wrote them.
    pub files: &'a [String],
    /// The arguments that pass the program to another command, quoted for a shell.
    pub shell_words: &'a [String],
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The program.
    pub program: &'a Program,
    /// The analysis of the program.
    pub analysis: &'a Analysis,
    /// The answer.
    pub answer: &'a Answer,
    /// Whether `--why` asks for all reasons.
    pub in_depth: bool,
    /// A rule in which message order matters, and the messages that race there. `None` if it was
    /// not searched or not found.
    pub race: Option<&'a Race>,
    /// The rules that never fire and the limits that runs reach, if they were looked for.
    pub vacuity: Option<&'a Vacuity<'a>>,
    /// Whether a violated property is known to hold with `timely`.
    pub needs_timely: bool,
    /// The small instances that `prove` has searched.
    pub instances: Option<Searched>,
    /// The text of the small instance that was found. `program` and `answer` are about this
    /// instance.
    pub instance: Option<&'a str>,
    /// The cases of the unknown inputs. `program` and `answer` are about the case that was found,
    /// if there is one.
    pub valuations: Option<&'a Cases>,
    /// The last size that was tried, if `--const` has a range. `program` and `answer` are about
    /// this size.
    pub sizes: Option<&'a Sizes>,
}

impl<'a> Case<'a> {
    /// Creates the case of an answer about a single instance, without explanations. `names` has the
    /// files, and then the arguments that pass the program to another command.
    pub fn new(
        command: &'a str,
        [files, shell_words]: [&'a [String]; 2],
        sources: &'a SourceMap,
        (program, analysis): (&'a Program, &'a Analysis),
        answer: &'a Answer,
    ) -> Self {
        Case {
            command,
            files,
            shell_words,
            sources,
            program,
            analysis,
            answer,
            in_depth: false,
            race: None,
            vacuity: None,
            needs_timely: false,
            instances: None,
            instance: None,
            valuations: None,
            sizes: None,
        }
    }

    /// Returns whether everything that was asked holds.
    pub fn is_verified(&self) -> bool {
        matches!(self.answer.verdict, Verdict::Holds | Verdict::Confluent)
    }
}
