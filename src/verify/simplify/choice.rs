//! Confluence given a choice (semantics §3 and §5).
//!
//! Runs without faults that agree on the `choice` relations must agree on every output. A fault is no race: for each run
//! with faults, some run without must have the same outputs and choices, apart from crashed nodes.
//!
//! The search compares outputs and choices together, and finds their ultimate models. The answer follows from the list of
//! all models, so it is open unless this list is complete. Results about properties carry over as they are.

use super::{Simplification, Solver, Subject};
use crate::instance::{Options, run_ending_with};
use crate::knowledge::{Cut, Divergence, Knowledge, Model, Status};
use dedalus::program::{FaultLimits, Feature, LocatedFact, NodeId, Program};
use engine::reduce::Reductions;
use semantics::budget::Bound;
use std::collections::{BTreeMap, BTreeSet};

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "choice", supports, solve };

/// The maximum number of ultimate models to compare.
const MAX_MODELS: usize = 1 << 16;

/// This is the definition of `choice`. Without it, a race for a choice would count as a divergence, so it must support
/// every feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
    }
}

/// Returns the program whose outputs are the outputs and the choices of `program`.
pub fn compared(program: &Program) -> Program {
    let mut outputs = program.outputs.clone();
    outputs.extend(program.choices.iter().filter(|choice| !program.outputs.contains(choice)));
    Program { outputs, choices: Vec::new(), ..program.clone() }
}

/// A fact, a model that has it, and a model that does not.
type Pair<'m> = (LocatedFact, &'m Model, &'m Model);

/// Returns the output facts in which models with equal choices differ, sorted, and two such models. The models must
/// belong to runs without crashes.
pub fn differences<'m>(
    program: &Program,
    models: impl Iterator<Item = &'m Model>,
) -> (Vec<LocatedFact>, Option<Pair<'m>>) {
    let mut first_with: BTreeMap<Vec<&LocatedFact>, &Model> = BTreeMap::new();
    let (mut contested, mut pair) = (BTreeSet::new(), None);
    for model in models {
        let choices = model.iter().filter(|fact| program.choices.contains(&fact.fact.relation)).collect();
        let first = *first_with.entry(choices).or_insert(model);
        for fact in first.symmetric_difference(model) {
            pair.get_or_insert_with(|| {
                if model.contains(fact) { (fact.clone(), model, first) } else { (fact.clone(), first, model) }
            });
            contested.insert(fact.clone());
        }
    }
    (contested.into_iter().collect(), pair)
}

fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let program = subject.program;
    if program.choices.is_empty() {
        return None;
    }
    // Slices do not say which of their models occur in the same run.
    let reductions = Reductions { slices: false, ..solver.options.reductions };
    let max_models = solver.options.max_models.max(MAX_MODELS);
    let options = Options { max_models, every_model: true, reductions, ..solver.options };
    let solver = &mut Solver { options, ..solver.reborrow() };
    let searched = compared(program);
    let mut known = solver.solve(&searched);
    if matches!(known.cut, Some(Cut::Dismissed | Cut::RuntimeError { .. })) {
        return Some(known.without_outcome());
    }
    let searched = Program { properties: Vec::new(), ..searched };
    let (contested, outcome) = judge(program, &searched, &known, solver);
    known.outcome = outcome.unwrap_or_else(|cut| {
        known.cut = Cut::worse(known.cut.take(), cut);
        Status::Open
    });
    known.chosen = std::mem::replace(&mut known.contested, contested);
    known.chosen.retain(|fact| known.contested.binary_search(fact).is_err());
    for facts in known.certain.iter_mut().chain([&mut known.undecided]) {
        facts.retain(|fact| program.outputs.contains(&fact.fact.relation));
    }
    Some(known)
}

/// The status of the outcome, or why it is open.
type Judged = Result<Status<Divergence>, Option<Cut>>;

/// Returns the contested facts and the status of the outcome. `known` has the models of `searched`.
fn judge(
    program: &Program,
    searched: &Program,
    known: &Knowledge,
    solver: &mut Solver<'_>,
) -> (Vec<LocatedFact>, Judged) {
    let nobody = BTreeSet::new();
    let mut endings: Vec<(&BTreeSet<NodeId>, &Model)> =
        known.crashes.iter().map(|(crashed, model)| (crashed, model)).collect();
    if endings.is_empty() {
        endings.extend(known.models.iter().map(|model| (&nobody, model)));
    }
    let without_crash = endings.iter().filter(|(crashed, _)| crashed.is_empty()).map(|&(_, model)| model);
    let uncrashed = Program { faults: FaultLimits { crashes: 0, ..searched.faults.clone() }, ..searched.clone() };
    if let (contested, Some((fact, holds, lacks))) = differences(program, without_crash) {
        let runs = [holds, lacks].map(|model| (&uncrashed, &nobody, model));
        return (contested, divergence(fact, runs, solver));
    }
    if program.faults.allow_any() {
        let calm = Program { faults: FaultLimits::default(), ..searched.clone() };
        let without = solver.solve(&calm);
        if let Err(cut) = has_all_models(&without) {
            return (Vec::new(), Err(cut));
        }
        for (crashed, model) in endings {
            if let Some((fact, nearest)) = unmatched(model, crashed, &without.models) {
                let mut runs = [(searched, crashed, model), (&calm, &nobody, nearest)];
                if nearest.contains(&fact) {
                    runs.reverse();
                }
                return (vec![fact.clone()], divergence(fact, runs, solver));
            }
        }
    }
    (Vec::new(), has_all_models(known).map(|()| Status::EXPLORED))
}

/// Returns why some models may be missing. Without a cut, this is because message counts were approximated.
fn has_all_models(known: &Knowledge) -> Result<(), Option<Cut>> {
    let too_many = || known.undecided.is_empty().then_some(Cut::Bound(Bound::Models));
    if known.models_complete { Ok(()) } else { Err(known.cut.clone().or_else(too_many)) }
}

/// If none of `others` agrees with `model` apart from crashed nodes, returns the nearest one and a fact that differs.
fn unmatched<'m>(model: &Model, crashed: &BTreeSet<NodeId>, others: &'m [Model]) -> Option<(LocatedFact, &'m Model)> {
    if others.binary_search(model).is_ok() {
        return None;
    }
    let differing = |other: &Model| -> Vec<LocatedFact> {
        model.symmetric_difference(other).filter(|fact| !crashed.contains(&fact.node)).cloned().collect()
    };
    let (facts, nearest) = others.iter().map(|other| (differing(other), other)).min_by_key(|(facts, _)| facts.len())?;
    Some((facts.into_iter().next()?, nearest))
}

/// Finds two runs, each of a program, with given crashed nodes and a given model.
fn divergence(fact: LocatedFact, runs: [(&Program, &BTreeSet<NodeId>, &Model); 2], solver: &mut Solver<'_>) -> Judged {
    let [holds, lacks] = runs.map(|(program, crashed, model)| run_ending_with(program, model, Some(crashed), solver));
    Ok(Status::Fails(Divergence { fact, holds: holds?, lacks: lacks? }))
}
