//! The answer of `conform` as JSON. The doc comments of these types are published in the schema.

use crate::keywords::ConformVerdict;
use crate::question::{Conformance, ExplainingRun, NearMiss};
use crate::view::{ConformCase, headline};
use dedalus::program::{Fact, LocatedFact};
use schemars::JsonSchema;
use semantics::log::LoggedStep;
use serde::Serialize;
use witness::file::StepObject;

/// The answer of `conform`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ConformObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// The name of the log.
    pub log: String,
    /// `accepted` if a run explains the log, `violated` if each such run violates a `never`
    /// property, `refused` if there is none, `vacuous` if the log has no facts, or `inconclusive`
    /// if a limit was reached or the order of the lines decides whether an invariant holds.
    pub verdict: ConformVerdict,
    /// What the verdict means, in words.
    pub reason: String,
    /// The declared goals that no log can decide, such as `finally done`.
    pub unchecked: Vec<String>,
    /// `explored`, or the limit that left the question open.
    #[schemars(regex(pattern = "^(explored|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The number of steps that the log describes.
    pub logged: usize,
    /// A run that explains the log. `null` if none was found.
    pub run: Option<ExplainingRunObject>,
    /// The first line that cannot be explained. If the verdict is `inconclusive`, the first line
    /// that was not explained so far. `null` if there is none.
    pub refused: Option<RefusedObject>,
    /// What the runs violate. `null` unless the verdict is `violated`.
    pub violation: Option<LoggedViolationObject>,
}

/// A violation that no run avoids.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct LoggedViolationObject {
    /// The first line that no run without a violation explains together with all lines before it.
    pub line: usize,
    /// The property that `run` violates, as it is declared.
    pub property: String,
    /// The facts of its relation after the last step of `run`.
    pub facts: Vec<String>,
    /// A run that explains the log up to a violation.
    pub run: ExplainingRunObject,
}

/// A replayed run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ExplainingRunObject {
    /// The run in the syntax of `replay`.
    pub schedule: String,
    /// The network and the input facts, as a text for `--instance`. `null` if the log has no
    /// inputs.
    pub instance: Option<String>,
    /// For each step, the line that it explains. `null` for a step that the log does not have.
    pub lines: Vec<Option<usize>>,
    /// The number of steps that the reference evaluator has taken. Of the later ones, it has
    /// checked only the deliveries.
    pub evaluated: usize,
}

/// A line that cannot be explained.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RefusedObject {
    /// The number of the line, counted from 1.
    pub line: usize,
    /// The line.
    pub text: String,
    /// What the program could do instead. The attempts with the fewest differences come first.
    pub attempts: Vec<AttemptObject>,
    /// Lines of other nodes that no run explains either. The refused line may wait for one of them.
    pub suspects: Vec<usize>,
    /// The limit that ended the search for the first wrong line of a refused log. An earlier line
    /// may then be wrong too.
    #[schemars(regex(pattern = "^bound:.+$"))]
    pub limit: Option<String>,
}

/// What a node could do instead of the refused line.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct AttemptObject {
    /// A run that explains the lines before the refused one.
    pub run: ExplainingRunObject,
    /// The facts that the node has kept from its last step.
    pub carried: Vec<String>,
    /// The messages in flight to the node.
    pub in_flight: Vec<String>,
    /// Logged messages that are not in flight.
    pub absent: Vec<String>,
    /// The step that the node could take. `null` if it cannot take one with these messages.
    pub step: Option<StepObject>,
    /// Logged facts and timers that this step lacks.
    pub missing: Vec<String>,
    /// What this step leaves behind, although `state` or `timers` lacks it.
    pub surplus: Vec<String>,
    /// Logged messages that this step does not send.
    pub unsent: Vec<String>,
    /// Messages that this step sends and the log lacks. Empty without `--logged sends`.
    pub unlogged: Vec<String>,
}

impl ConformObject {
    /// Creates the object for an answer of `conform`.
    pub fn new(case: &ConformCase<'_>) -> Self {
        let result = &case.answer.result;
        ConformObject {
            program: case.files.to_vec(),
            log: case.log.to_string(),
            verdict: case.verdict(),
            reason: headline(case).meaning,
            unchecked: case.unchecked_goals(),
            basis: match result {
                Conformance::Open { bound, .. } => format!("bound:{bound}"),
                _ => "explored".to_string(),
            },
            nodes: case.program.node_names(),
            logged: case.steps.len(),
            run: match result {
                Conformance::Accepted(explanation) => {
                    Some(ExplainingRunObject::new(case, explanation))
                }
                _ => None,
            },
            violation: match result {
                Conformance::Violated { logged, violation } => Some(LoggedViolationObject {
                    line: case.line_number(*logged),
                    property: case.program.show_property(&violation.property),
                    facts: violation.facts.clone(),
                    run: ExplainingRunObject::new(case, &violation.run),
                }),
                _ => None,
            },
            refused: match result {
                Conformance::Refused { logged, attempts, .. }
                | Conformance::Open { logged: Some(logged), attempts, .. } => {
                    Some(RefusedObject::new(case, *logged, attempts))
                }
                _ => None,
            },
        }
    }
}

impl RefusedObject {
    fn new(case: &ConformCase<'_>, step_index: usize, attempts: &[NearMiss]) -> Self {
        let step = &case.steps[step_index];
        let last_line = case.lines(step_index).last().map_or("", |(_, text)| text);
        RefusedObject {
            line: step.last_line(),
            text: last_line.to_string(),
            attempts: attempts
                .iter()
                .map(|attempt| AttemptObject::new(case, step, attempt))
                .collect(),
            suspects: case
                .answer
                .suspects()
                .iter()
                .map(|&suspect| case.line_number(suspect))
                .collect(),
            limit: case.answer.limit().map(|bound| format!("bound:{bound}")),
        }
    }
}

impl ExplainingRunObject {
    fn new(case: &ConformCase<'_>, run: &ExplainingRun) -> Self {
        ExplainingRunObject {
            schedule: run.schedule.show(case.program),
            instance: run.instance.clone(),
            lines: run
                .logged
                .iter()
                .map(|logged| logged.map(|index| case.line_number(index)))
                .collect(),
            evaluated: run.evaluated,
        }
    }
}

impl AttemptObject {
    fn new(case: &ConformCase<'_>, logged: &LoggedStep, attempt: &NearMiss) -> Self {
        let program = case.program;
        let show_fact = |fact: &Fact| program.show_fact(logged.node, fact);
        let show_message = |message: &LocatedFact| message.show(program);
        let mut missing = Vec::new();
        let mut surplus = Vec::new();
        if let Ok(step) = &attempt.step {
            missing.extend(logged.holds.difference(&step.derived.to_set()).map(show_fact));
        }
        if let Some(state) = &attempt.state {
            missing.extend(logged.state.without(state).iter().map(show_fact));
            surplus.extend(state.without(&logged.state).iter().map(show_fact));
        }

        AttemptObject {
            run: ExplainingRunObject::new(case, &attempt.before),
            carried: attempt.carried.iter().map(show_fact).collect(),
            in_flight: attempt.in_flight.iter().map(show_fact).collect(),
            absent: attempt.absent.iter().map(show_fact).collect(),
            step: attempt.step.as_ref().ok().map(|step| StepObject::new(program, step)),
            missing,
            surplus,
            unsent: attempt.unsent.iter().map(show_message).collect(),
            unlogged: attempt.unlogged.iter().map(show_message).collect(),
        }
    }
}
