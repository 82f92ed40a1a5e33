//! Decides whether two programs have the same ultimate models on their instances. This helps to
//! compare variants that were written by hand.
//!
//! Both programs are explored completely, with the same output relations. Then their models are
//! compared as sets of facts, by name. Suppose that only one program has a certain model. The
//! answer shows a run of this program that ends with the model, replayed with the reference
//! evaluator. The exploration of the other program, or a theorem, shows that the other program has
//! no run with this model.

use crate::json;
use crate::keywords::EquivVerdict;
use analysis::analyze;
use dedalus::program::{Constant, LocatedFact, Program};
use dedalus::schedule::Schedule;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use semantics::replay::{LassoRun, check_lasso};
use std::collections::BTreeSet;
use verify::knowledge::Knowledge;
use verify::plan::StopCondition;
use verify::read::Model;
use verify::statistics::SearchStatistics;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, run_with_model};
use verify::{Basis, Plan, Problem, RuntimeFailure, decide};

/// A fact that is spelled out, because two programs number their relations and values differently.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NamedFact {
    relation: String,
    node: Constant,
    columns: Vec<Constant>,
}

/// Why two programs cannot be compared.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotComparable {
    /// Only one program has this output.
    #[error("only one of the programs has the output `{0}`")]
    Output(String),
    /// An output has different numbers of columns in the programs.
    #[error("`{0}` has {1} columns in one program and {2} in the other, besides its location")]
    Columns(String, usize, usize),
    /// The programs have no output in common.
    #[error("there is no relation that both programs derive")]
    Nothing,
}

/// A run of one program with an ultimate model that the other program does not have.
#[derive(Debug, Clone)]
pub struct DistinguishingRun {
    /// The program of the run: 0 for the first program, 1 for the second.
    pub side: usize,
    /// The ultimate model of the run.
    pub model: BTreeSet<LocatedFact>,
    /// The schedule of the run.
    pub schedule: Schedule,
    /// The run, replayed with the reference evaluator.
    pub run: LassoRun,
}

/// The result of a comparison, with evidence.
#[derive(Debug)]
pub enum OutcomeComparison {
    /// The programs have the same ultimate models or, if only inclusion was required, each model of
    /// the second is one of the first.
    Same,
    /// The programs have different ultimate models.
    Different(Box<DistinguishingRun>),
    /// A limit was reached before there was an answer.
    Open(Bound),
}

impl OutcomeComparison {
    /// Returns the name of the result in answers.
    pub fn name(&self) -> &'static str {
        EquivVerdict::from(self).name()
    }
}

/// The result of a comparison, with search statistics.
#[derive(Debug)]
pub struct EquivResult {
    /// Whether the programs have the same ultimate models.
    pub comparison: OutcomeComparison,
    /// The number of ultimate models of each program.
    pub models: [usize; 2],
    /// The search statistics for each program.
    pub search: [SearchStatistics; 2],
}

/// Returns the outputs to compare. If both programs declare outputs, these must be the same. If one
/// program declares outputs, the other must have them. Otherwise, these are the outputs that both
/// programs derive.
fn shared_outputs(first: &Program, second: &Program) -> Result<Vec<String>, NotComparable> {
    let first_outputs = json::outputs(first);
    let second_outputs = json::outputs(second);
    if first.outputs_declared && second.outputs_declared {
        let only_in_first = first_outputs.iter().find(|name| !second_outputs.contains(name));
        let only_in_second = second_outputs.iter().find(|name| !first_outputs.contains(name));
        if let Some(name) = only_in_first.or(only_in_second) {
            return Err(NotComparable::Output(name.clone()));
        }
    }

    let are_declared = first.outputs_declared || second.outputs_declared;
    let only_second_declares = second.outputs_declared && !first.outputs_declared;
    let candidates = if only_second_declares { second_outputs } else { first_outputs };
    let mut outputs = Vec::new();
    for name in candidates {
        match (comparable_arity(first, &name), comparable_arity(second, &name)) {
            (Some(left), Some(right)) if left == right => outputs.push(name),
            (Some(left), Some(right)) => return Err(NotComparable::Columns(name, left, right)),
            _ if are_declared => return Err(NotComparable::Output(name)),
            // An undeclared output that only one program has is not compared.
            _ => {}
        }
    }
    if outputs.is_empty() { Err(NotComparable::Nothing) } else { Ok(outputs) }
}

/// Returns the arity of a relation, unless it is missing, generated, or only for observers.
fn comparable_arity(program: &Program, name: &str) -> Option<usize> {
    let id = program.relation_named(name)?;
    let relation = program.relation(id);
    if program.helpers.contains(&id) || relation.observer { None } else { Some(relation.arity) }
}

/// Sets the outputs of both programs to the relations that are compared, and analyzes the programs
/// again.
///
/// # Errors
/// Fails if the outputs of the programs do not match, or if they have none in common.
pub fn align_outputs(sides: &mut [Model; 2]) -> Result<(), NotComparable> {
    let outputs = shared_outputs(&sides[0].program, &sides[1].program)?;
    for Model { program, analysis, .. } in sides {
        program.outputs = outputs.iter().filter_map(|name| program.relation_named(name)).collect();
        *analysis = analyze(program);
    }
    Ok(())
}

/// What two programs must have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EquivRequirement {
    /// They have the same ultimate models.
    Same,
    /// Each ultimate model of the second program is one of the first.
    Included,
}

/// Returns whether two programs with the same outputs have the same ultimate models.
///
/// # Errors
/// Returns the same errors as [`compare_by`].
///
/// # Panics
/// Panics like [`compare_by`].
pub fn compare(
    sides: &[Model; 2],
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<EquivResult, (usize, Box<RuntimeFailure>)> {
    compare_by(sides, EquivRequirement::Same, budget, options, watch)
}

/// Compares two programs with the same outputs.
///
/// # Errors
/// If a rule fails with a runtime error in some reachable step. The error has the index of the
/// program.
///
/// # Panics
/// If a run does not replay with the reference evaluator. An internal error is better than a wrong
/// verdict.
pub fn compare_by(
    sides: &[Model; 2],
    requirement: EquivRequirement,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<EquivResult, (usize, Box<RuntimeFailure>)> {
    let options = ExhaustiveOptions { detail: OutcomeDetail::Models, ..options };
    let first = Exploration::new(sides, 0, budget, options, watch)?;
    let second = Exploration::new(sides, 1, budget, options, watch)?;

    let mut difference = None;
    if requirement == EquivRequirement::Same {
        difference = first.run_missing_from(&second, budget, options, watch);
    }
    if difference.is_none() {
        difference = second.run_missing_from(&first, budget, options, watch);
    }

    let bound = first.bound.or(second.bound);
    let is_met = match requirement {
        EquivRequirement::Included => second.is_included_in(&first),
        EquivRequirement::Same => {
            bound.is_none() && second.is_included_in(&first) && first.is_included_in(&second)
        }
    };
    let comparison = match difference {
        Some(difference) => OutcomeComparison::Different(Box::new(difference)),
        None if is_met => OutcomeComparison::Same,
        // A search can reach its verdict without listing all models, and then names no limit.
        None => OutcomeComparison::Open(bound.unwrap_or(Bound::Models)),
    };
    Ok(EquivResult {
        comparison,
        models: [first.known.models_found, second.known.models_found],
        search: [first.known.statistics, second.known.statistics],
    })
}

/// What is known about the ultimate models of one of the two programs.
struct Exploration<'p> {
    /// 0 for the first program, 1 for the second.
    side: usize,
    program: &'p Program,
    known: Knowledge,
    /// The models of `known` by name, in the same order.
    models: Vec<BTreeSet<NamedFact>>,
    /// The limit that left the answer inconclusive.
    bound: Option<Bound>,
}

impl<'p> Exploration<'p> {
    /// Explores `sides[side]`, ignoring its properties.
    fn new(
        sides: &'p [Model; 2],
        side: usize,
        budget: &Budget,
        options: ExhaustiveOptions,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Result<Self, (usize, Box<RuntimeFailure>)> {
        let Model { program, analysis, .. } = &sides[side];
        let problem =
            Problem::new(program, analysis).with_single_outcome().with_properties(|_| false);
        let plan = Plan::CHECK
            .without_proofs()
            .until(StopCondition::AllContested)
            .with_search_options(options);
        let answer = decide(&problem, plan, budget, watch).map_err(|error| (side, error))?;

        let bound = match answer.basis {
            Basis::Bound(bound) => Some(bound),
            _ => None,
        };
        let models = answer.known.models.iter().map(|model| named_facts(program, model)).collect();
        Ok(Exploration { side, program, known: answer.known, models, bound })
    }

    /// Returns whether every model of this program is known to be a model of the other.
    fn is_included_in(&self, other: &Self) -> bool {
        self.known.models_complete && self.models.iter().all(|model| other.models.contains(model))
    }

    /// Returns whether this program is known to have no run with `model`.
    fn excludes(&self, model: &BTreeSet<NamedFact>) -> bool {
        if self.models.contains(model) {
            return false;
        }
        if self.known.models_complete {
            return true;
        }

        // Although the list of models is incomplete, a single fact can rule `model` out: it may
        // lack a fact that every run has, or have one that no run has.
        let Some(certain) = &self.known.certain else { return false };
        if !self.known.has_all_facts(self.program) {
            return false;
        }
        let certain = named_facts(self.program, certain);
        let contested = named_facts(self.program, &self.known.contested);
        let is_impossible = |fact| !certain.contains(fact) && !contested.contains(fact);
        !certain.is_subset(model) || model.iter().any(is_impossible)
    }

    /// Looks for a run of this program with a model that the other one excludes.
    fn run_missing_from(
        &self,
        other: &Self,
        budget: &Budget,
        options: ExhaustiveOptions,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Option<DistinguishingRun> {
        for (model, named) in self.known.models.iter().zip(&self.models) {
            if !other.excludes(named) {
                continue;
            }
            if let Some(schedule) = run_with_model(self.program, model, budget, options, watch) {
                let run = confirm_run(self.program, &schedule, model, budget);
                return Some(DistinguishingRun {
                    side: self.side,
                    model: model.clone(),
                    schedule,
                    run,
                });
            }
        }
        None
    }
}

/// Replays a schedule with the reference evaluator, and panics unless it is a fair run with
/// `model`.
fn confirm_run(
    program: &Program,
    schedule: &Schedule,
    model: &BTreeSet<LocatedFact>,
    budget: &Budget,
) -> LassoRun {
    // Running out of time must not look like a failed replay.
    let untimed = Budget { max_facts: budget.max_facts, ..Budget::default() };
    let Ok(run) = check_lasso(program, schedule, &untimed) else {
        panic!("internal error: a run does not replay: {}", schedule.show(program))
    };

    let is_output = |fact: &&LocatedFact| program.outputs.contains(&fact.fact.relation);
    let reached: BTreeSet<LocatedFact> = run.ultimate.iter().filter(is_output).cloned().collect();
    assert!(
        reached == *model,
        "internal error: a run has another ultimate model: {}",
        schedule.show(program)
    );
    run
}

fn named_facts<'f>(
    program: &Program,
    facts: impl IntoIterator<Item = &'f LocatedFact>,
) -> BTreeSet<NamedFact> {
    let spell_out = |LocatedFact { node, fact }: &LocatedFact| NamedFact {
        relation: program.relation(fact.relation).name.clone(),
        node: program.constant(program.node_value(*node)),
        columns: fact.values.iter().map(|&value| program.constant(value)).collect(),
    };
    facts.into_iter().map(spell_out).collect()
}
