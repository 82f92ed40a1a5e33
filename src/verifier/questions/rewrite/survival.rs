//! Checks that a rewrite survives a single fault if its original does.
//!
//! A program *survives* a fault on a property if the property holds with the fault, and on its
//! outcome if the fault leads to no new one. Races may still decide that outcome, so a diffluent
//! program can survive too.

use dedalus::program::{FaultKind, FaultLimits, NodeId, Program, Property, PropertyKind};
use semantics::budget::Budget;
use verify::plan::StopCondition;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Goal, Plan, Problem, decide};

/// How a rewrite compares with its original under a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FaultComparison {
    /// The rewrite survives on each goal on which the original does.
    NoWorse,
    /// A limit or a runtime error left that open, and no run of the rewrite breaks such a goal.
    Unknown,
    /// The fault breaks a goal of the rewrite, and is not known to do so in the original.
    Worse(FaultRegression),
}

/// A goal that a fault breaks in a rewrite.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultRegression {
    /// The kind of the fault.
    pub kind: FaultKind,
    /// The violated property. `None` if the outcome changes.
    pub property: Option<String>,
    /// Whether the original is known to survive. Otherwise its check was left open.
    pub original_survives: bool,
}

impl FaultRegression {
    /// Says what the fault does, as in "one omission leads to a new outcome".
    pub fn describe(&self) -> String {
        match &self.property {
            Some(property) => format!("one {} violates `{property}`", self.kind.name()),
            None => format!("one {} leads to a new outcome", self.kind.name()),
        }
    }
}

/// One fault of a kind.
#[derive(Debug, Clone, Copy)]
pub struct SingleFault<'a> {
    /// The kind of the fault.
    pub kind: FaultKind,
    /// The name of the node that has it, or `None` for any node.
    pub node: Option<&'a str>,
}

impl SingleFault<'_> {
    /// Compares two programs under this fault. The budget applies to each of at most two searches.
    pub fn compare(
        self,
        original: &Program,
        rewritten: &Program,
        budget: &Budget,
        options: ExhaustiveOptions,
    ) -> FaultComparison {
        // The original is usually smaller, and if it survives nothing, there is nothing to compare.
        let mut before = self.check(original, &|_| true, budget, options);
        before.retain(|goal| goal.holds != Some(false));
        let find = |property: &Option<String>| before.iter().find(|it| it.property == *property);
        let after = self.check(rewritten, &|goal| find(goal).is_some(), budget, options);

        let broken = after.iter().filter(|goal| goal.holds == Some(false));
        let regressions =
            broken.filter_map(|goal| find(&goal.property)).map(|goal| FaultRegression {
                kind: self.kind,
                property: goal.property.clone(),
                original_survives: goal.holds.is_some(),
            });
        match regressions.min_by_key(|regression| !regression.original_survives) {
            Some(regression) => FaultComparison::Worse(regression),
            None if after.iter().all(|goal| goal.holds.is_some()) => FaultComparison::NoWorse,
            None => FaultComparison::Unknown,
        }
    }

    /// Decides the selected goals of a program with this fault.
    fn check(
        self,
        program: &Program,
        is_selected: &dyn Fn(&Option<String>) -> bool,
        budget: &Budget,
        options: ExhaustiveOptions,
    ) -> Vec<CheckedGoal> {
        // As `choice` relations, the outputs count as confluent unless the fault adds an outcome.
        let program = Program {
            faults: self.limits(program),
            choices: program.outputs.clone(),
            outputs_declared: program.asks_for_confluence(),
            ..program.clone()
        };
        let is_asked = |property: &Property| {
            // A lemma about whole runs would miss the facts of a crashed node.
            let is_testable = self.kind != FaultKind::Crash || property.promise.is_none();
            property.kind != PropertyKind::Reachable
                && is_testable
                && is_selected(&Some(program.show_property(property)))
        };
        let analysis = classifier::analyze(&program);
        let mut problem = Problem::new(&program, &analysis).with_properties(is_asked);
        if !is_selected(&None) {
            problem = problem.without_outcome();
        }
        if problem.goals.is_empty() {
            return Vec::new();
        }

        let plan = Plan::CHECK.without_theorems().until(StopCondition::AllDecided);
        let answer = decide(&problem, plan.with_search_options(options), budget, &mut |_| ()).ok();
        let checked = |goal: Goal| CheckedGoal {
            property: goal
                .property()
                .map(|index| program.show_property(&program.properties[index])),
            holds: answer.as_ref().and_then(|answer| answer.goal_status(goal).holds()),
        };
        problem.goals.iter().map(checked).collect()
    }

    fn limits(self, program: &Program) -> FaultLimits {
        let has_name = |name, node: &NodeId| program.show_node(*node) == name;
        let nodes =
            self.node.map(|name| program.node_ids().filter(|it| has_name(name, it)).collect());
        FaultLimits { nodes, ..FaultLimits::one_of_each(&[self.kind]) }
    }
}

/// A goal, named so that it can be found in both programs.
struct CheckedGoal {
    /// The text of the property, or `None` for the outcome.
    property: Option<String>,
    /// `None` if the check left it open.
    holds: Option<bool>,
}
