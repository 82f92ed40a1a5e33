//! Tests the axiom schemas of `theories/runs.smt2` against a real run.
//!
//! We describe the run by further axioms, and ask the solver for a contradiction. Every run must be
//! a model of the schemas, so any contradiction is a bug. This is too slow to do for each proof, so
//! only tests do it.

use super::MAX_RUN_WORK;
use crate::axioms::{RunSetting, SymbolicRun, integer_variable, late, now, with_background_axioms};
use crate::context::{Context, ProofTask, covers_fair_runs};
use crate::instances::trace::{RANDOM_STEPS, RandomRun};
use crate::meter::Meter;
use crate::rations::ProofLimits;
use crate::translate::sorts::overloaded;
use crate::translate::{ClausalProgram, ClauseAtom, PredicateKind, TimeDomain, predicate_of};
use dedalus::program::{DeliveryOrder, Fact, Feature, NodeId, Program, Promise, RelationId, Value};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::facts::SortedFacts as _;
use semantics::snapshot::located;
use smt::ground::with_fresh_context;
use smt::instantiation::{PortfolioEntry, QueryLimits, QueryResult};
use smt::terms::{Axiom, SmtTerm, Sort, Trigger};
use std::collections::{BTreeMap, BTreeSet};

/// A run with more facts is not checked.
const MAX_FACTS: usize = 600;

/// The costs of axioms are divided by this, so that even expensive ones stay within [`MAX_COST`].
const COST_DIVISOR: u8 = 4;
const MAX_COST: u32 = 16;

/// The schemas about fair runs speak of a step `late`, and hold if its number is large enough. We
/// put it this many steps beyond the end of the run.
const LATE_MARGIN: i64 = 3;

/// Checks the axioms against a random run of the program's instance, within `work` units of work.
/// Functions that a run does not record, such as the first step of a fact, may have any values.
///
/// Returns `None` if the run fails or is too large, or if nodes can crash.
///
/// # Errors
/// Returns a script in SMT-LIB with the instances of axioms that contradict the run.
pub fn check_run(task: ProofTask<'_>, seed: u64, work: u64) -> Option<Result<(), String>> {
    let budget = Budget { max_facts: MAX_FACTS, ..Budget::default() };
    let mut program = task.program.clone();
    program.replace_order(DeliveryOrder::Any);
    let trace = simulate(&program, &mut ChaCha8Rng::seed_from_u64(seed), &budget)?;

    let fact_count: usize = trace.steps.iter().map(|record| record.derived.len()).sum();
    if fact_count > MAX_FACTS || program.has(Feature::Crashes) {
        return None;
    }
    Some(with_fresh_context(|| check_trace(task, &trace, work, &budget)))
}

fn check_trace(
    task: ProofTask<'_>,
    trace: &RandomRun,
    work: u64,
    budget: &Budget,
) -> Result<(), String> {
    let context = Context::new(task, ProofLimits { work, ..ProofLimits::FIRST }, budget);

    let mut axioms = axioms_with_trace(&context, trace);
    for axiom in &mut axioms {
        axiom.is_lazy = false;
        axiom.cost /= COST_DIVISOR;
    }

    let limits = QueryLimits { work, max_cost: Some(MAX_COST) };
    match Meter::new(context.limits, budget).refute(vec![PortfolioEntry::only(axioms)], limits) {
        QueryResult::Unsatisfiable(mut refutation) => {
            refutation.trim(work, budget);
            Err(refutation.script())
        }
        QueryResult::Saturated(_) | QueryResult::Exhausted(_) => Ok(()),
    }
}

/// Returns the axioms about all predicates, together with those that describe a trace.
fn axioms_with_trace(context: &Context<'_>, trace: &RandomRun) -> Vec<Axiom> {
    let rules = &context.rules;
    let is_fair = trace.cycle_start.is_some();
    let setting = context.any_run_setting(rules, &context.structure);
    // Unless it is fair, the run is *cut off*: all steps after the end of the trace are idle.
    let run = SymbolicRun::new(RunSetting { is_fair, is_cut_off: !is_fair, ..setting });

    run.request_all_ever_axioms();

    let description = TraceEncoder::new(context.program, rules, &run, trace).into_axioms();
    with_background_axioms(description, &run, &rules.predicate_ids().collect())
}

/// Simulates a run, and returns a prefix of it. If the run becomes quiescent and the axioms about
/// fair runs apply, then half of the time it returns the whole fair run instead.
fn simulate(program: &Program, random: &mut ChaCha8Rng, budget: &Budget) -> Option<RandomRun> {
    // No relation is watched for endless growth, which would prolong the run.
    let mut trace =
        RandomRun::simulate(program, random.random(), MAX_RUN_WORK, &|_| false, budget)?;

    let is_idle = |record: &StepRecord| record.delivered.is_empty() && record.sent.is_empty();
    let is_quiescent = trace
        .repeated()
        .is_some_and(|cycle| cycle.len() == program.nodes.len() && cycle.iter().all(is_idle));
    let can_test_fairness =
        is_quiescent && covers_fair_runs(program) && program.environment.inputs.is_empty();
    if can_test_fairness && random.random_bool(0.5) {
        return Some(trace);
    }

    // Only the last snapshot is checked, so some runs must end early.
    let max_length = RANDOM_STEPS as usize * program.nodes.len();
    let ends_early = random.random_bool(0.25);
    let length = if ends_early { random.random_range(..=max_length) } else { max_length };
    trace.steps.truncate(length);
    trace.cycle_start = None;
    Some(trace)
}

/// Describes a trace by axioms.
struct TraceEncoder<'e> {
    program: &'e Program,
    rules: &'e ClausalProgram,
    run: &'e SymbolicRun<'e>,
    trace: &'e RandomRun,
    /// The term for each value that has occurred, by its sort.
    terms: BTreeMap<Sort, BTreeMap<Value, SmtTerm>>,
    /// Ground formulas that are true of the trace. Instantiation starts from these.
    assertions: Vec<SmtTerm>,
}

/// What one step of a trace says about a relation.
struct Observation<'t> {
    /// The facts of the relation in the step or its snapshot.
    facts: Vec<&'t Fact>,
    /// The time at which they were observed.
    time: SmtTerm,
    /// The condition on [`any_time`] under which the relation has these same facts.
    applies: SmtTerm,
}

/// Returns the variable for the time in the axiom about a relation.
fn any_time() -> SmtTerm {
    integer_variable("Time_")
}

impl<'e> TraceEncoder<'e> {
    fn new(
        program: &'e Program,
        rules: &'e ClausalProgram,
        run: &'e SymbolicRun<'e>,
        trace: &'e RandomRun,
    ) -> Self {
        let mut terms: BTreeMap<Sort, BTreeMap<Value, SmtTerm>> = BTreeMap::new();
        for constant in &rules.constants {
            let terms_of_sort = terms.entry(constant.term.sort()).or_default();
            terms_of_sort.insert(constant.value, constant.term.clone());
        }
        TraceEncoder { program, rules, run, trace, terms, assertions: Vec::new() }
    }

    fn into_axioms(mut self) -> Vec<Axiom> {
        let relations: Vec<RelationId> = (0..self.program.relations.len() as u32)
            .map(RelationId)
            .filter(|&relation| self.can_describe(relation))
            .collect();

        let mut axioms = Vec::new();
        for &relation in &relations {
            axioms.push(self.describe_relation(relation));
        }
        if let Some(last_snapshot) = &self.trace.snapshots[self.trace.steps.len()] {
            for &relation in &relations {
                axioms.push(self.describe_snapshot(relation, last_snapshot));
            }
        }

        self.assert_schedule();
        axioms.push(self.describe_network());
        self.assert_distinct_values();
        axioms.push(Axiom::fact("run", SmtTerm::all(self.assertions)));
        axioms
    }

    /// Whether a trace records the facts of a relation, and they contain no tuples or sets.
    fn can_describe(&self, relation: RelationId) -> bool {
        let TraceEncoder { program, rules, .. } = self;
        let declaration = &rules.predicates[relation];
        let is_lemma = program.properties.iter().any(|property| {
            property.relation == relation && property.promise == Some(Promise::Lemma)
        });
        let cancels_timer = program.cancellation(relation).is_some();
        let is_built_in = program.relation(relation).builtin
            || matches!(declaration.kind, PredicateKind::BuiltIn(_));
        let has_compounds =
            declaration.classes.iter().any(|class| rules.compounds.contains_key(class));
        !is_lemma && !cancels_timer && !is_built_in && !has_compounds
    }

    /// Asserts the facts of a relation, and returns the axiom that it has exactly these at the
    /// nodes and times that the trace covers.
    fn describe_relation(&mut self, relation: RelationId) -> Axiom {
        let declaration = &self.rules.predicates[relation];
        let is_global = self.program.relation(relation).observer;
        let any_fact = self.rules.generic_atom(predicate_of(relation), "X_");

        // Two disjunctions: that the trace covers `any_fact`, and that it contains it.
        let mut covered = BTreeSet::new();
        let mut contained = BTreeSet::new();
        for (index, record) in self.trace.steps.iter().enumerate() {
            let node = self.node(record.node);
            let Some(Observation { facts, time, applies }) = self.observation(relation, index)
            else {
                continue;
            };

            if !is_global && declaration.is_located {
                let is_at_node = any_fact.arguments[0].clone().equals(node);
                covered.insert(SmtTerm::all([is_at_node, applies.clone()]));
            } else {
                covered.insert(applies.clone());
            }

            for fact in facts {
                let atom = if is_global {
                    self.atom(fact)
                } else {
                    self.atom(&located(self.program, record.node, fact))
                };
                let is_this_fact = SmtTerm::equal_rows(&any_fact.arguments, &atom.arguments);
                contained.insert(SmtTerm::all([is_this_fact, applies.clone()]));
                self.assertions.push(self.run.holds(&atom, &time).asked(0));
            }
        }

        let holds = self.run.holds(&any_fact, &any_time());
        let is_contained = SmtTerm::any(contained);
        let equivalence = SmtTerm::all([
            holds.clone().implies(is_contained.clone()),
            is_contained.implies(holds.clone()),
        ]);
        let name = format!("run.{}", declaration.name);
        let premise = SmtTerm::any(covered);
        Axiom::new(name, vec![Trigger::Mentioned(holds)], premise, equivalence)
    }

    fn observation(&self, relation: RelationId, index: usize) -> Option<Observation<'e>> {
        let trace = self.trace;
        let record = &trace.steps[index];
        let step = SmtTerm::integer(record.step as i64);
        match self.rules.predicates[relation].time {
            TimeDomain::Static => {
                let facts = if self.program.relation(relation).observer {
                    trace.snapshots[index + 1].as_ref()?.of_relation(relation).collect()
                } else {
                    record.derived.of_relation(relation).collect()
                };
                Some(Observation { facts, time: step, applies: SmtTerm::truth(true) })
            }
            TimeDomain::Local => {
                let is_last =
                    trace.steps[index + 1..].iter().all(|later| later.node != record.node);
                let repeats_forever = is_last && trace.cycle_start.is_some();
                let applies = if repeats_forever {
                    step.clone().at_most(any_time())
                } else {
                    step.clone().equals(any_time())
                };
                Some(Observation {
                    facts: record.derived.of_relation(relation).collect(),
                    time: step,
                    applies,
                })
            }
            TimeDomain::Global if self.program.is_history(relation) => {
                let facts = trace.snapshots[index + 1].as_ref()?.of_relation(relation).collect();
                let position = SmtTerm::integer(index as i64 + 1);
                let applies = any_time().equals(position.clone());
                Some(Observation { facts, time: position, applies })
            }
            // The axioms describe other observers only in the snapshot at `now`.
            TimeDomain::Global => None,
        }
    }

    /// Asserts the facts of a relation in the snapshot at `now`, and returns the axiom that there
    /// are no others.
    fn describe_snapshot(&mut self, relation: RelationId, snapshot: &BTreeSet<Fact>) -> Axiom {
        let any_fact = self.rules.generic_atom(predicate_of(relation), "X_");
        let mut alternatives = Vec::new();
        for fact in snapshot.iter().filter(|fact| fact.relation == relation) {
            let atom = self.atom(fact);
            self.assertions.push(self.is_in_snapshot(&atom).asked(0));
            alternatives.push(SmtTerm::equal_rows(&any_fact.arguments, &atom.arguments));
        }

        let name = format!("snapshot.{}", self.rules[any_fact.predicate].name);
        let premise = self.is_in_snapshot(&any_fact);
        let conclusion = SmtTerm::any(alternatives);
        Axiom::new(name, vec![Trigger::Present(premise.clone())], premise, conclusion)
    }

    fn is_in_snapshot(&self, atom: &ClauseAtom) -> SmtTerm {
        match self.rules[atom.predicate].time {
            TimeDomain::Local => self.run.snapshot_shows(atom, &now()),
            TimeDomain::Static | TimeDomain::Global => self.run.holds(atom, &now()),
        }
    }

    /// Asserts which node takes which step at each position, and that `now` is the last position.
    fn assert_schedule(&mut self) {
        let TraceEncoder { program, run, trace, .. } = *self;
        let length = trace.steps.len() as i64;
        self.assertions.push(now().equals(SmtTerm::integer(length)));
        self.assertions.push(run.global("moment", [now()]));

        for id in program.node_ids() {
            let node = self.node(id);
            let step_count = SmtTerm::integer(trace.steps_of(id).count() as i64);
            self.assertions.push(run.global("node", [node.clone()]));
            self.assertions.push(run.global("cut", [node, now()]).equals(step_count));
        }

        for (position, record) in (1..).zip(&trace.steps) {
            let node = self.node(record.node);
            let step = SmtTerm::integer(record.step as i64);
            self.assertions.push(run.is_step(&node, &step));
            self.assertions
                .push(run.global("clock", [node, step]).equals(SmtTerm::integer(position)));
            self.assertions.push(run.global("moment", [SmtTerm::integer(position)]));
        }

        if trace.cycle_start.is_some() {
            self.assertions.push(late().equals(SmtTerm::integer(length + LATE_MARGIN)));
        }
    }

    /// Returns the axiom that there are no other nodes than those of the instance.
    fn describe_network(&mut self) -> Axiom {
        let any_node = SmtTerm::variable("N_", self.rules.node_sort());
        let premise = self.run.global("node", [any_node.clone()]);
        let alternatives = self.program.node_ids().map(|id| self.node(id).equals(any_node.clone()));
        let triggers = vec![Trigger::Mentioned(premise.clone())];
        Axiom::new("run.nodes", triggers, premise, SmtTerm::any(alternatives))
    }

    /// Asserts that the terms for different values differ, and in the sort `Int` have their order.
    fn assert_distinct_values(&mut self) {
        for (sort, terms) in &self.terms {
            for (index, greater) in terms.values().enumerate() {
                for lesser in terms.values().take(index) {
                    self.assertions.push(if *sort == Sort::Int {
                        lesser.clone().less(greater.clone())
                    } else {
                        lesser.clone().equals(greater.clone()).negated()
                    });
                }
            }
        }
    }

    /// Returns the atom for a fact whose first value is its location.
    fn atom(&mut self, fact: &Fact) -> ClauseAtom {
        let predicate = predicate_of(fact.relation);
        let sorts = &self.rules[predicate].sorts;
        // Some predicates have no column for the location, so the columns are aligned at the end.
        let columns = fact.values.iter().rev().zip(sorts.iter().rev());
        let mut arguments: Vec<SmtTerm> =
            columns.map(|(&value, sort)| self.term(value, sort)).collect();
        arguments.reverse();
        ClauseAtom { predicate, arguments }
    }

    fn node(&mut self, node: NodeId) -> SmtTerm {
        self.term(self.program.node_value(node), &self.rules.node_sort())
    }

    /// Returns the literal or the constant for a value, and declares a new constant if needed.
    fn term(&mut self, value: Value, sort: &Sort) -> SmtTerm {
        let terms = self.terms.entry(sort.clone()).or_default();
        let number = terms.len();
        let term = terms.entry(value).or_insert_with(|| match (value, sort) {
            (Value::Int(integer), Sort::Int) => SmtTerm::integer(integer),
            _ => overloaded(&format!("value{number}"), Vec::new(), sort.clone()),
        });
        term.clone()
    }
}
