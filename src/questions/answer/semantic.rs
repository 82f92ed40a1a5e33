//! The attempts to prove a program from the meaning of its rules, for `prove`.

use crate::answer::PlaceObject;
use crate::keywords::SolverAnswer;
use crate::prove::obligations;
use dedalus::program::{Program, RelationId};
use dedalus::source::SourceMap;
use logic::joining::{Attempt, Failing, Obligation, Steps};
use logic::semantic::Semantic;
use schemars::JsonSchema;
use serde::Serialize;

/// The attempts to prove that every instance is confluent.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SemanticObject {
    /// The number of questions to the solver.
    pub questions: u64,
    /// Groups of rules that only grow or only shrink together, although single rules do not.
    pub apparent: Vec<ApparentObject>,
    /// The attempts to prove that deliveries are order-insensitive. If one fails, a larger set of relations may be
    /// tried next.
    pub cells: Vec<CellObject>,
}

/// Rules of one relation that only grow or only shrink together.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ApparentObject {
    /// The relation that the rules derive.
    pub relation: String,
    /// The places of the rules.
    pub rules: Vec<PlaceObject>,
    /// `up` if the derived facts only grow, `down` if they only shrink, or both.
    pub flags: Vec<&'static str>,
}

/// An attempt to prove that the state of some relations does not depend on the order of deliveries.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CellObject {
    /// The names of the relations.
    pub relations: Vec<String>,
    /// The relations with inputs: messages, facts at single steps, and relations whose facts appear in every fair run
    /// or in none.
    pub inputs: Vec<String>,
    /// The relations that the proof reads and that never change.
    pub fixed: Vec<String>,
    /// Properties that were proved for every reachable state. Each one is a sentence.
    pub invariants: Vec<String>,
    /// The conditions that were checked. The list ends at the first one that was not proved.
    pub obligations: Vec<ObligationObject>,
    /// Whether all conditions were proved.
    pub joins: bool,
    /// Why the conditions cannot be written as formulas. `null` if they can.
    pub refused: Option<String>,
    /// A state and inputs for which the last condition fails. This state may be unreachable.
    pub counterexample: Option<CounterexampleObject>,
}

/// A condition of a proof.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ObligationObject {
    /// The condition in words.
    pub claim: String,
    /// `holds`, `fails` or `unknown`.
    pub shown: SolverAnswer,
}

/// How a condition fails. Rows are written without their location.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CounterexampleObject {
    /// The values in ascending order. Empty if their order does not matter.
    pub values: Vec<String>,
    /// The rows of relations that never change.
    pub given: Vec<String>,
    /// The rows that the node carries.
    pub state: Vec<String>,
    /// The inputs of the step.
    pub inputs: Vec<String>,
    /// An input that arrives with the others, or in the step after them. `null` for an idle step.
    pub then: Option<String>,
    /// The difference between the two cases, in words.
    pub differs: String,
}

fn differs(program: &Program, failed: Obligation, failing: &Failing) -> String {
    let lines = obligations::failing(program, failed, failing);
    lines.into_iter().filter(|(what, _)| *what == "differs").map(|(_, how)| how).collect()
}

impl SemanticObject {
    /// Converts the proof attempts.
    pub fn new(program: &Program, sources: &SourceMap, semantic: &Semantic) -> Self {
        let apparent = semantic.apparent.iter().map(|one| ApparentObject {
            relation: program.relation(one.relation).name.clone(),
            rules: one
                .rules
                .iter()
                .map(|rule| PlaceObject::new(sources, program.rules[rule.0 as usize].span))
                .collect(),
            flags: [(one.up.is_some(), "up"), (one.down.is_some(), "down")]
                .into_iter()
                .filter(|(has, _)| *has)
                .map(|(_, f)| f)
                .collect(),
        });
        SemanticObject {
            questions: semantic.questions as u64,
            apparent: apparent.collect(),
            cells: semantic.attempts.iter().map(|attempt| CellObject::new(program, attempt)).collect(),
        }
    }
}

impl CellObject {
    fn new(program: &Program, attempt: &Attempt) -> Self {
        let steps = Steps::new(program, &attempt.cell);
        let names = |relations: &[RelationId]| -> Vec<String> {
            relations.iter().map(|relation| program.relation(*relation).name.clone()).collect()
        };
        let counterexample = attempt.failed().zip(attempt.failing.as_ref()).map(|(failed, failing)| {
            let rows = |list: &[_]| list.iter().map(|row| obligations::row(program, row)).collect();
            CounterexampleObject {
                values: failing.order.clone(),
                given: rows(&failing.fixed),
                state: rows(&failing.state),
                inputs: rows(&failing.inputs),
                then: failing.fact.as_ref().map(|fact| obligations::row(program, fact)),
                differs: differs(program, failed, failing),
            }
        });
        CellObject {
            relations: names(&attempt.cell.own),
            inputs: names(&steps.inputs),
            fixed: names(&attempt.cell.fixed),
            invariants: attempt.invariants.iter().map(|one| one.describe(&steps)).collect(),
            obligations: (attempt.obligations.iter())
                .map(|one| ObligationObject {
                    claim: obligations::claim(program, one.claim),
                    shown: obligations::shown(one.shown),
                })
                .collect(),
            joins: attempt.joins(),
            refused: attempt.refused.map(|why| why.to_string()),
            counterexample,
        }
    }
}
