//! Tests what [catch-up](crate::rules::catch_up) tells the solver about one run against a real one.
//!
//! The run says what is stored and what arrives at each moment. The definitions must then derive
//! the facts of each step, and no law may have a match of its premise without one of a case. The
//! laws about fairness speak of the infinite future, so only the conclusion tests them.

use super::evaluate::{ClauseEvaluator, Rows};
use super::model::{EncodingModel, IndexedEncoding};
use super::transitions::{
    GivenRows, Inbox, are_known_to_differ, at_node, static_rows, stored_before,
};
use crate::context::Context;
use crate::encoding::simplified;
use crate::instances::trace::RandomRun;
use crate::rules::catch_up::law::{Law, moments};
use crate::rules::catch_up::steps::{Stage, StepTheory};
use crate::translate::{ClauseLiteral, PredicateId};
use dedalus::program::{Fact, Program, Value};
use std::collections::BTreeSet;

/// A law can relate three steps, so only this many are examined.
const MAX_STEPS: usize = 12;

/// The definitions and the laws for all that the outputs depend on.
pub(super) struct LawChecker<'t> {
    theory: StepTheory<'t>,
    definitions: IndexedEncoding,
    laws: Vec<Law>,
}

/// Returns the moment of the step with this index. The next moment is the state after it.
fn moment_of(index: usize) -> Value {
    Value::Int(2 * index as i64)
}

impl<'t> LawChecker<'t> {
    pub(super) fn new(context: &'t Context<'t>) -> Self {
        let mut theory =
            StepTheory::new(context, &context.rules.global_cone(context.output_predicates()));
        let mut laws = [theory.laws_of_one_run(), theory.laws_of_moments()].concat();
        laws.retain(|law| simplified(law.premise.clone()).is_some());

        // A premise may only compare its moment, whereas the evaluator needs an atom that binds it.
        let [t] = moments();
        for law in &mut laws {
            let mut atoms = law.premise.iter().filter_map(ClauseLiteral::positive_atom);
            if !atoms.any(|atom| atom.arguments.contains(&t)) {
                law.premise.push(theory.moment(&t));
            }
        }
        LawChecker {
            definitions: IndexedEncoding::new(theory.encoding.rules.clone()),
            theory,
            laws,
        }
    }

    /// Returns what is described wrongly, if the first steps of a run show it.
    pub(super) fn find_mistranslation(
        &self,
        instance: &Program,
        trace: &RandomRun,
    ) -> Option<String> {
        let evaluator = ClauseEvaluator { program: instance, rules: &self.theory.encoding.program };
        let latest_steps =
            instance.node_ids().filter_map(|node| trace.latest_step_of(node, trace.steps.len()));
        let facts = latest_steps.map(|index| &trace.steps[index]);
        let facts = facts.flat_map(|record| at_node(instance, record.node, &record.derived));
        let mut real = static_rows(evaluator, &facts.collect());
        for index in 0..trace.steps.len().min(MAX_STEPS) {
            self.add_step(evaluator, trace, index, &mut real);
        }

        let is_computed = |copy: PredicateId| {
            let declaration = &self.theory.encoding.rules[copy];
            declaration.is_encoded() && !declaration.is_input()
        };
        let given = |copy| if is_computed(copy) { None } else { real.get(&copy).cloned() };
        let mut model = EncodingModel::new(&self.definitions, instance, Vec::new(), &given);

        for &predicate in &self.theory.local {
            if let Some(copy) = self.theory.copy(Stage::Holds, predicate)
                && let Some(relation) = evaluator.rules[predicate].relation
                && are_known_to_differ(model.rows_of_copy(Some(copy)), real.get(&copy).cloned())
            {
                return Some(format!("`{}` in any step", instance.relation(relation).name));
            }
        }
        let broken = self.laws.iter().find(|law| is_broken(law, &mut model) == Some(true))?;
        Some(format!("how steps depend on earlier ones (`{}`)", broken.name))
    }

    /// Adds the rows for the step with this index, and for the state after it.
    fn add_step(
        &self,
        evaluator: ClauseEvaluator<'_>,
        trace: &RandomRun,
        index: usize,
        real: &mut GivenRows,
    ) {
        let program = evaluator.program;
        let record = &trace.steps[index];
        let now = moment_of(index);
        let after = Value::Int(2 * index as i64 + 1);
        for (predicate, row) in [
            (self.theory.steps, vec![now, program.node_value(record.node)]),
            (self.theory.numbers, vec![now, Value::Int(record.step as i64)]),
            (self.theory.chances, vec![now]),
            (self.theory.moments, vec![now]),
            (self.theory.moments, vec![after]),
        ] {
            real.entry(predicate).or_default().insert(row);
        }

        let stored = |index| {
            program.node_ids().flat_map(|node| stored_before(program, trace, node, index)).collect()
        };
        let arriving = record.delivered.iter().map(|message| &message.fact).chain(&record.input);
        for (stage, moment, facts) in [
            (Stage::Stored, now, stored(index)),
            (Stage::Stored, after, stored(index + 1)),
            (Stage::Holds, now, at_node(program, record.node, &record.derived)),
            (Stage::Arrived, now, at_node(program, record.node, arriving)),
        ] {
            self.add_facts(evaluator, stage, moment, &facts, real);
        }

        // A copy without an entry would count as unknown instead of empty.
        for (&message, copies) in &self.theory.stamped {
            if evaluator.rows_among(message, &BTreeSet::new()).is_some() {
                real.entry(copies.delivered).or_default();
            }
        }
        for message in Inbox::for_step(program, trace, index).delivered {
            if let Some(copies) = self.theory.stamped.get(&message.predicate()) {
                let row =
                    [&[now], &message.fact.values[..], &[moment_of(message.sent_at)]].concat();
                real.entry(copies.delivered).or_default().insert(row);
            }
        }
    }

    fn add_facts(
        &self,
        evaluator: ClauseEvaluator<'_>,
        stage: Stage,
        moment: Value,
        facts: &BTreeSet<Fact>,
        real: &mut GivenRows,
    ) {
        for (&predicate, &copy) in self.theory.copies.get(&stage).into_iter().flatten() {
            // A run records a lattice value, but not the parts that were merged into it.
            if !evaluator.rules[predicate].is_part
                && let Some(rows) = evaluator.rows_among(predicate, facts)
            {
                let timed: Rows = rows.iter().map(|row| [&[moment], &row[..]].concat()).collect();
                real.entry(copy).or_default().extend(timed);
            }
        }
    }
}

fn is_broken(law: &Law, model: &mut EncodingModel<'_>) -> Option<bool> {
    'matches: for binding in model.extensions(&law.premise, Vec::new())? {
        for case in law.cases.iter().cloned().filter_map(simplified) {
            if !model.extensions(&case, binding.clone())?.is_empty() {
                continue 'matches;
            }
        }
        return Some(true);
    }
    Some(false)
}

/// Returns in how many of the examined steps something arrives.
pub(super) fn busy_steps(trace: &RandomRun) -> usize {
    trace.steps.iter().take(MAX_STEPS).filter(|record| !record.delivered.is_empty()).count()
}
