//! The JSON object of `faults` for a program without `pre` and `post`.

use super::CoverageObject;
use crate::keywords::{Survival, ToleranceVerdict};
use crate::series::Counterexample;
use crate::series::view::RefutationObject;
use crate::tolerance::view::ToleranceCase;
use crate::view::{goal_name, scope};
use dedalus::program::FaultKind;
use schemars::JsonSchema;
use serde::Serialize;

/// Which goals survive which kinds of fault.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ToleranceObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `certified` if all cells say yes, or `vacuous` if a goal was nevertheless not put to the
    /// test. `counterexample` if a cell says no. Otherwise `inconclusive`.
    pub verdict: ToleranceVerdict,
    /// `explored`, or the limit that left some cell open.
    #[schemars(regex(pattern = "^(explored|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The nodes that can fail.
    pub faulty: Vec<String>,
    /// What the searches behind a `yes` take for granted.
    pub assumptions: Vec<String>,
    /// The cells of the table, goal by goal. They include the keys of tables.
    pub cells: Vec<FaultCellObject>,
    /// How far the goals were put to the test.
    #[serde(flatten)]
    pub coverage: CoverageObject,
}

/// The result for one goal and one kind of fault.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FaultCellObject {
    /// The goal, such as `never two` or `confluence`.
    pub goal: String,
    /// `none`, `omission`, `crash`, `restart` or `duplication`.
    pub fault: &'static str,
    /// The maximum number of such faults in a run.
    pub count: u32,
    /// Whether the goal holds.
    pub holds: Survival,
    /// The runs behind a `no`, or else `null`.
    pub counterexample: Option<RefutationObject>,
}

impl ToleranceObject {
    /// Creates the object for a table.
    pub fn new(case: &ToleranceCase<'_>) -> Self {
        let table = case.table;
        let program = &table.model.program;
        let mut cells = Vec::new();
        for (row, goal) in table.goals.iter().enumerate() {
            cells.extend(table.columns.iter().map(|column| FaultCellObject {
                goal: goal_name(program, goal),
                fault: column.kind.map_or("none", FaultKind::name),
                count: column.count,
                holds: column.cells[row].survival(),
                counterexample: column.cells[row].counterexample().map(Counterexample::object),
            }));
        }

        let faulty = program.node_ids().filter(|&node| program.faults.allow_at(node));
        ToleranceObject {
            program: case.files.to_vec(),
            verdict: table.verdict(),
            basis: table.bound().map_or("explored".to_string(), |bound| format!("bound:{bound}")),
            nodes: program.node_names(),
            faulty: faulty.map(|node| program.show_node(node)).collect(),
            assumptions: scope::sentences(program, &table.model.sources, &table.restrictions),
            cells,
            coverage: CoverageObject::new(program, &table.model.sources, &table.coverage),
        }
    }
}
