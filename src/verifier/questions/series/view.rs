//! Shows a [`Counterexample`] as a trace, as commands and as JSON.

use super::{Counterexample, CounterexampleRuns};
use crate::view::{self, runs};
use render::next_step::{NextStep, ProgramChanges};
use schemars::JsonSchema;
use serde::Serialize;
use witness::file::DecisionObject;
use witness::trace::TraceSubject;

/// Runs that refute a goal.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RefutationObject {
    /// The goal, such as `never two` or `confluence`.
    pub goal: String,
    /// The runs in the syntax of `replay`: one for a property, and two for confluence.
    pub schedules: Vec<String>,
    /// For confluence, the fact that becomes permanently true in the first run only.
    pub fact: Option<String>,
    /// For confluence, the one choice in which the runs differ, if they could be narrowed to it.
    pub decision: Option<DecisionObject>,
    /// The values of the unknown inputs, for `--valuation`.
    pub valuation: Option<String>,
}

impl Counterexample {
    /// Returns the name of the goal for a sentence.
    pub fn quoted_goal(&self) -> String {
        view::quoted_goal(&self.program, self.goal)
    }

    /// Returns the values of the unknown inputs in these runs, if the program has any.
    pub fn valuation(&self) -> Option<&str> {
        Some(&self.program.premises.valuation.as_ref()?.text)
    }

    /// Returns the runs with their explanation.
    pub fn trace(&self) -> TraceSubject<'_> {
        let Counterexample { program, sources, .. } = self;
        match &self.runs {
            CounterexampleRuns::Violation(run) => {
                TraceSubject::new(program, sources, [runs::violation(program, run)])
            }
            CounterexampleRuns::Divergence(pair) => runs::divergence(program, sources, pair),
        }
    }

    /// Returns the steps that replay the runs, on the program with these further `declarations`.
    pub fn replay_steps(&self, declarations: Option<String>) -> Vec<NextStep> {
        let valuation = self.valuation().map(str::to_string);
        let changes = ProgramChanges { valuation, declarations, ..ProgramChanges::default() };
        view::replay_steps(&changes, &self.schedules())
    }

    fn schedules(&self) -> Vec<String> {
        self.runs.schedules().iter().map(|run| run.show(&self.program)).collect()
    }

    /// Returns the end of a sentence that names the race of a divergence without faults. It is
    /// empty for any other counterexample.
    pub fn race(&self) -> String {
        match &self.runs {
            CounterexampleRuns::Divergence(pair) if self.runs.faulty_runs(&self.program) == 0 => {
                format!(": {}", runs::dependence(&self.program, Some(pair)))
            }
            _ => String::new(),
        }
    }

    /// Returns the JSON object.
    pub fn object(&self) -> RefutationObject {
        let program = &self.program;
        let fact = match &self.runs {
            CounterexampleRuns::Violation(_) => None,
            CounterexampleRuns::Divergence(pair) => Some(&pair.fact),
        };
        RefutationObject {
            goal: view::goal_name(program, self.goal),
            schedules: self.schedules(),
            fact: fact.map(|fact| fact.show(program)),
            decision: DecisionObject::new(&self.trace()),
            valuation: self.valuation().map(str::to_string),
        }
    }
}
