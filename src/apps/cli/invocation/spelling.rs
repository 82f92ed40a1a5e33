//! Spells the next steps of an answer as commands for a shell.

use super::options::ProgramOptions;
use itertools::Itertools as _;
use watershed::session::{NextStep, ProgramChanges};
use watershed::syntax::escape;

/// What the commands in an answer repeat from the command line.
#[derive(Debug, Default)]
pub(crate) struct Spelling {
    /// The program, or for `equiv` both.
    pub programs: Vec<ProgramOptions>,
    /// The further options that another `drive` needs, such as `--property`.
    pub drive_options: Vec<String>,
    /// `--`, and the command of the adapter.
    pub adapter: Vec<String>,
}

impl Spelling {
    pub(super) fn spell(&self, step: &NextStep) -> String {
        let program = self.program(&step.program).arguments();
        let (options, adapter): (&[_], &[_]) = if step.command == ["drive"] {
            (&self.drive_options, &self.adapter)
        } else {
            (&[], &[])
        };
        let words = [&step.command, &program, options, &step.arguments, adapter].concat();
        let command =
            format!("watershed {}", words.iter().map(|word| escape::shell(word)).join(" "));

        let Some(declarations) = &step.program.declarations else { return command };
        let echo = format!("echo {}", escape::shell(declarations));
        if program.iter().any(|word| word == "-") {
            format!("(cat; echo; {echo}) | {command}")
        } else {
            format!("{echo} | {command} -")
        }
    }

    fn program(&self, changes: &ProgramChanges) -> ProgramOptions {
        if let Some(files) = &changes.files {
            return ProgramOptions::of_files(files.iter().map(Into::into).collect());
        }
        let mut program = self.programs[usize::from(changes.is_second)].clone();
        if changes.drops_compared {
            program.compare = None;
        }

        let reading = &mut program.reading;
        if let Some(constants) = &changes.constants {
            reading.constants.clone_from(constants);
        }
        if changes.instance.is_some() {
            reading.instance.clone_from(&changes.instance);
            // The instance declares the nodes itself.
            reading.nodes = None;
        }
        if reading.valuation.is_none() {
            reading.valuation.clone_from(&changes.valuation);
        }
        program
    }
}
