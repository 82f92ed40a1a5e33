//! The JSON object of `equiv`.

use crate::equiv::EquivCase;
use crate::equiv::question::{DistinguishingRun, OutcomeComparison};
use crate::json::{instance_assumptions, outputs};
use crate::keywords::{EquivSide, EquivVerdict};
use render::words::show_facts;
use schemars::JsonSchema;
use serde::Serialize;
use verify::Scope;
use witness::file::StepObject;

/// The answer of `equiv`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct EquivObject {
    /// The source files of the first program, as the user wrote them.
    pub program: Vec<String>,
    /// The source files of the second program.
    pub other: Vec<String>,
    /// `same`, `refines`, `different`, `vacuous` or `inconclusive`.
    pub verdict: EquivVerdict,
    /// `this-instance`, or `bounded` if a limit was reached.
    pub scope: Scope,
    /// `explored`, or the limit that left the question open.
    #[schemars(regex(pattern = "^(explored|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the first program's network.
    pub nodes: Vec<String>,
    /// The relations whose permanently true facts are compared.
    pub outputs: Vec<String>,
    /// For each program, the restrictions on the runs that were considered, such as `drift 2`.
    pub assumptions: [Vec<String>; 2],
    /// The number of behaviors that were found for each program. A behavior is an ultimate model
    /// together with the inputs from `may` rules.
    pub models: [usize; 2],
    /// Up to 100 sequences of inputs that only the second program accepts, shortest first.
    pub unaccepted: Vec<Vec<String>>,
    /// For an inconclusive answer about `may` rules without a limit: there is no difference in the
    /// runs with at most this many inputs of each such relation. Otherwise `null`.
    pub agrees_up_to: Option<u32>,
    /// A run of one program with an outcome that the other program does not have. `null` if the
    /// answer is not `different`.
    pub difference: Option<DifferenceObject>,
}

/// A run of one program with an outcome that the other program does not have.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DifferenceObject {
    /// The program of this run: `first` or `second`.
    pub of: EquivSide,
    /// The inputs from `may` rules: node by node, and for each node in the order of its steps.
    pub inputs: Vec<String>,
    /// The ultimate model of the run, sorted.
    pub model: Vec<String>,
    /// The schedule of the run in the syntax of `replay`.
    pub schedule: String,
    /// The steps before the loop.
    pub stem: Vec<StepObject>,
    /// The steps that repeat forever.
    #[serde(rename = "loop")]
    pub cycle: Vec<StepObject>,
}

impl DifferenceObject {
    fn new(case: &EquivCase, difference: &DistinguishingRun) -> Self {
        let program = &case.sides[difference.side].program;
        let (stem, cycle) = difference.run.records.split_at(difference.run.stem);
        DifferenceObject {
            of: if difference.side == 0 { EquivSide::First } else { EquivSide::Second },
            inputs: difference.inputs.clone(),
            model: show_facts(program, &difference.model),
            schedule: difference.schedule.show(program),
            stem: StepObject::list(program, stem),
            cycle: StepObject::list(program, cycle),
        }
    }
}

impl EquivObject {
    /// Creates the object for the answer of `equiv`.
    pub fn new(case: &EquivCase) -> Self {
        let [program, other] = case.files.clone();
        let comparison = &case.compared.comparison;
        let basis = match comparison {
            OutcomeComparison::Same | OutcomeComparison::Different(_) => "explored".to_string(),
            OutcomeComparison::Open(bound) => format!("bound:{bound}"),
        };
        let scope = match comparison {
            OutcomeComparison::Same | OutcomeComparison::Different(_) => Scope::ThisInstance,
            OutcomeComparison::Open(_) => Scope::Bounded,
        };
        let difference = match comparison {
            OutcomeComparison::Different(difference) => {
                Some(DifferenceObject::new(case, difference))
            }
            OutcomeComparison::Same | OutcomeComparison::Open(_) => None,
        };

        EquivObject {
            program,
            other,
            verdict: case.verdict(),
            scope,
            basis,
            nodes: case.sides[0].program.node_names(),
            outputs: outputs(&case.sides[0].program),
            assumptions: case
                .sides
                .each_ref()
                .map(|side| instance_assumptions(&side.program, &side.sources)),
            models: case.compared.models,
            unaccepted: case.compared.unaccepted.iter().take(100).cloned().collect(),
            agrees_up_to: case.compared.agrees_up_to,
            difference,
        }
    }
}
