//! Decides whether two programs have the same ultimate models on their instances. This helps to
//! compare variants that were written by hand.
//!
//! Both programs are explored completely, with the same output relations. Then their models are
//! compared as sets of facts, by name. Suppose that only one program has a certain model. The
//! answer shows a run of this program that ends with the model, replayed with the reference
//! evaluator. The exploration of the other program, or a theorem, shows that the other program has
//! no run with this model.

use crate::keywords::EquivVerdict;
use analysis::analyse;
use dedalus::program::{Constant, LocatedFact, Program};
use dedalus::schedule::Schedule;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use semantics::replay::{LassoRun, check_lasso};
use std::collections::BTreeSet;
use verify::instance::run_with_model;
use verify::plan::Until;
use verify::read::Model;
use verify::statistics::SearchStatistics;
use verify::{Basis, Evidence, Plan, Problem, RuntimeFailure, decide, instance};

/// A fact as names: its relation, its node and its columns.
type NamedFact = (String, Constant, Vec<Constant>);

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
pub struct Difference {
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
pub enum Comparison {
    /// The programs have the same ultimate models.
    Same,
    /// The programs have different ultimate models.
    Different(Box<Difference>),
    /// A limit was reached before there was an answer.
    Open(Bound),
}

impl Comparison {
    /// Returns the name of the result in answers.
    pub fn name(&self) -> &'static str {
        EquivVerdict::from(self).name()
    }
}

/// The result of a comparison, with search statistics.
#[derive(Debug)]
pub struct Compared {
    /// The result.
    pub comparison: Comparison,
    /// The number of ultimate models of each program.
    pub models: [usize; 2],
    /// The search statistics for each program.
    pub search: [SearchStatistics; 2],
}

/// Returns the outputs to compare. If both programs declare outputs, these must be the same. If one
/// program declares outputs, the other must have them. Otherwise, these are the outputs that both
/// programs derive.
fn shared_outputs(programs: [&Program; 2]) -> Result<Vec<String>, NotComparable> {
    let names = |program: &Program| -> Vec<String> {
        program.outputs.iter().map(|&output| program.relation(output).name.clone()).collect()
    };
    let [first, second] = programs.map(names);
    let [declared_first, declared_second] = programs.map(|program| program.outputs_declared);
    let (wanted, lenient) = match (declared_first, declared_second) {
        (true, true) => {
            let only = first.iter().find(|name| !second.contains(name));
            let only = only.or(second.iter().find(|name| !first.contains(name)));
            if let Some(only) = only {
                return Err(NotComparable::Output(only.clone()));
            }
            (first, false)
        }
        (true, false) => (first, false),
        (false, true) => (second, false),
        (false, false) => (first, true),
    };
    let mut outputs = Vec::new();
    for name in wanted {
        let [one, other] = programs.map(|program| {
            program
                .relation_named(&name)
                .filter(|id| !program.helpers.contains(id) && !program.relation(*id).observer)
        });
        let (Some(one), Some(other)) = (one, other) else {
            if lenient {
                continue;
            }
            return Err(NotComparable::Output(name));
        };
        let arities = [programs[0].relation(one).arity, programs[1].relation(other).arity];
        if arities[0] != arities[1] {
            return Err(NotComparable::Columns(name, arities[0], arities[1]));
        }
        outputs.push(name);
    }
    if outputs.is_empty() { Err(NotComparable::Nothing) } else { Ok(outputs) }
}

/// Sets the outputs of both programs to the relations that are compared, and analyzes the programs
/// again.
///
/// # Errors
/// If there is nothing to compare.
pub fn align(sides: &mut [Model; 2]) -> Result<(), NotComparable> {
    let outputs = shared_outputs([&sides[0].program, &sides[1].program])?;
    for Model { program, analysis, .. } in sides {
        program.outputs = outputs.iter().filter_map(|name| program.relation_named(name)).collect();
        *analysis = analyse(program);
    }
    Ok(())
}

/// What two programs must have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Demand {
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
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Compared, (usize, Box<RuntimeFailure>)> {
    compare_by(sides, Demand::Same, budget, options, watch)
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
    demand: Demand,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Compared, (usize, Box<RuntimeFailure>)> {
    let options = instance::Options { detail: instance::Detail::Models, ..options };
    let plan = Plan::CHECK.without_proofs().until(Until::AllContested).searching(options);
    let mut found = Vec::new();
    let mut bound = None;
    for (number, side) in sides.iter().enumerate() {
        let problem = Problem::new(&side.program, &side.analysis)
            .with_single_outcome()
            .with_properties(|_| false);
        let answer = decide(&problem, plan, budget, watch).map_err(|error| (number, error))?;
        if let Basis::Bound(hit) = answer.basis {
            bound = bound.or(Some(hit));
        }
        found.push(answer.known);
    }
    let [first, second] =
        [0, 1].map(|side: usize| named_models(&sides[side].program, &found[side]));
    let models = [found[0].models_found, found[1].models_found];
    let search = [found[0].statistics, found[1].statistics];
    let compared = |comparison| Compared { comparison, models, search };
    for (side, (own, others)) in [(&first, &second), (&second, &first)].into_iter().enumerate() {
        if side == 0 && demand == Demand::Included {
            continue;
        }
        for (model, named) in found[side].models.iter().zip(own) {
            if others.contains(named)
                || !excludes(&sides[1 - side].program, &found[1 - side], named)
            {
                continue;
            }
            if let Some(difference) =
                run_to(&sides[side].program, side, model, budget, options, watch)
            {
                return Ok(compared(Comparison::Different(Box::new(difference))));
            }
        }
    }
    let is_included = found[1].models_complete && second.iter().all(|model| first.contains(model));
    if demand == Demand::Included && is_included {
        return Ok(compared(Comparison::Same));
    }
    let complete = found.iter().all(|findings| findings.models_complete);
    let equal = is_included && first.iter().all(|model| second.contains(model));
    Ok(compared(match bound {
        None if complete && equal => Comparison::Same,
        Some(bound) => Comparison::Open(bound),
        None => Comparison::Open(Bound::Models),
    }))
}

/// Returns whether a program has no run with `model`, which is not among the models that were
/// found. Either all models were found, or a single fact shows it: `model` lacks a fact of every
/// run, or has a fact that no run has.
fn excludes(program: &Program, findings: &Evidence, model: &BTreeSet<NamedFact>) -> bool {
    if findings.models_complete {
        return true;
    }
    let Some(certain) = findings.certain.as_ref().filter(|_| findings.has_all_facts(program))
    else {
        return false;
    };
    let certain: BTreeSet<NamedFact> = certain.iter().map(|fact| named(program, fact)).collect();
    let contested: BTreeSet<NamedFact> =
        findings.contested.iter().map(|fact| named(program, fact)).collect();
    !certain.is_subset(model)
        || model.iter().any(|fact| !certain.contains(fact) && !contested.contains(fact))
}

fn run_to(
    program: &Program,
    side: usize,
    model: &BTreeSet<LocatedFact>,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Option<Difference> {
    let schedule = run_with_model(program, model, budget, options, watch)?;
    let patient = Budget { max_facts: budget.max_facts, ..Budget::default() };
    let run = check_lasso(program, &schedule, &patient).unwrap_or_else(|_| {
        panic!("internal error: a run does not replay: {}", schedule.show(program))
    });
    let outputs = |fact: &&LocatedFact| program.outputs.contains(&fact.fact.relation);
    let reached: BTreeSet<LocatedFact> = run.ultimate.iter().filter(outputs).cloned().collect();
    assert!(
        reached == *model,
        "internal error: a run has another ultimate model: {}",
        schedule.show(program)
    );
    Some(Difference { side, model: model.clone(), schedule, run })
}

fn named_models(program: &Program, findings: &Evidence) -> Vec<BTreeSet<NamedFact>> {
    findings
        .models
        .iter()
        .map(|model| model.iter().map(|fact| named(program, fact)).collect())
        .collect()
}

fn named(program: &Program, fact: &LocatedFact) -> NamedFact {
    let columns = fact.fact.values.iter().map(|&value| program.constant(value)).collect();
    (
        program.relation(fact.fact.relation).name.clone(),
        program.constant(program.node_value(fact.node)),
        columns,
    )
}
