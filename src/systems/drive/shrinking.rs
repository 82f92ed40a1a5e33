//! Shortens a failing run, or a divergent pair, by replaying it without some steps or faults. A
//! step that has become impossible is left out too.

use crate::execution::{Driver, IfUnavailable, RunSettings};
use crate::failure::Abort;
use crate::question::Trial;
use crate::run::is_optional;
use machine::shrink::remove_chunks;
use witness::file::driven::{DrivenFaults, DrivenStep};

/// Shrinking ends once it has executed this many steps.
const MAX_STEPS: usize = 200_000;

struct Shrinker<'s, 'd> {
    driver: &'s mut Driver<'d>,
    best: &'s mut Trial,
    /// The choices of each of its runs.
    choices: Vec<Vec<DrivenStep>>,
    steps_left: usize,
    ending: Result<(), Abort>,
}

/// Replaces a trial by a smaller one with the same kind of failure, also if it reaches a limit.
pub(crate) fn shrink(driver: &mut Driver<'_>, trial: &mut Trial) -> Result<(), Abort> {
    let choices = trial.choices(&driver.contract.program);
    let mut shrinker =
        Shrinker { driver, best: trial, choices, steps_left: MAX_STEPS, ending: Ok(()) };
    loop {
        let before = size(shrinker.best);
        shrinker.remove_inputs();
        for run in 0..shrinker.choices.len() {
            shrinker.remove_steps(run);
            shrinker.remove_faults(run);
        }
        if size(shrinker.best) == before {
            return shrinker.ending;
        }
    }
}

fn size(trial: &Trial) -> [usize; 3] {
    let steps = || trial.runs.iter().flat_map(|run| run.shown_steps());
    [trial.length(), steps().filter(|step| !step.faults.is_empty()).count(), steps().count()]
}

impl Shrinker<'_, '_> {
    /// The two runs of a pair must keep the same inputs, so each is removed from both.
    fn remove_inputs(&mut self) {
        let program = &self.driver.contract.program;
        let mut inputs = self.choices[0].clone();
        inputs.retain(|step| is_optional(program, &step.trigger));
        while let Some(input) = inputs.pop() {
            let is_alike =
                |step: &&DrivenStep| step.node == input.node && is_optional(program, &step.trigger);
            let position = inputs.iter().filter(is_alike).count();
            self.attempt(|runs| {
                for run in runs {
                    let removed = run.iter().filter(is_alike).nth(position).map(|it| it.step);
                    run.retain(|it| Some(it.step) != removed);
                }
            });
        }
    }

    fn remove_steps(&mut self, run: usize) {
        let starts = self.driver.contract.program.nodes.len();
        remove_chunks(self.choices[run].len().saturating_sub(starts), |chunk| {
            self.attempt(|runs| drop(runs[run].drain(starts + chunk.start..starts + chunk.end)));
            self.choices[run].len().saturating_sub(starts)
        });
    }

    fn remove_faults(&mut self, run: usize) {
        for index in (0..self.choices[run].len()).rev() {
            if self.choices[run].get(index).is_some_and(|step| !step.faults.is_empty()) {
                self.attempt(|runs| runs[run][index].faults = DrivenFaults::default());
            }
        }
    }

    fn attempt(&mut self, edit: impl FnOnce(&mut [Vec<DrivenStep>])) {
        if self.steps_left == 0 || self.ending.is_err() {
            return;
        }
        let mut choices = self.choices.clone();
        edit(&mut choices);

        let kind = self.best.failure_kind();
        let takes_all_rounds =
            self.best.settings.takes_all_rounds && kind.is_some_and(|kind| kind.is_eventual());
        let settings = RunSettings { takes_all_rounds, ..self.best.settings };
        match Trial::replay(self.driver, settings, &choices, IfUnavailable::Skip) {
            Ok(trial) => {
                let executed = trial.runs.iter().map(|run| run.steps.len()).sum();
                self.steps_left = self.steps_left.saturating_sub(executed);
                if trial.failure_kind() == kind && size(&trial) < size(self.best) {
                    self.choices = trial.choices(&self.driver.contract.program);
                    *self.best = trial;
                }
            }
            // A mistake that only another run shows must not hide this failure.
            Err(Abort::Invalid(_)) => self.steps_left = 0,
            Err(limit) => self.ending = Err(limit),
        }
    }
}
