//! Confluence given a choice, and given the inputs (semantics §3 and §5).
//!
//! Runs without faults that agree on the `choice` relations must agree on every output. A fault is no race: for each run
//! with faults, some run without must have the same outputs and choices, apart from crashed nodes.
//!
//! Inputs from `may` rules are no race either. All of this is about runs in which each node gets the same inputs. Runs with
//! inputs that only a fault enables are not compared.
//!
//! The search on tables compares the outcomes itself if it can. Otherwise, the answer follows from the list of all ultimate models
//! of outputs and choices, so it is open unless this list is complete. Results about properties carry over as they are.

use super::{Simplification, Solver};
use crate::instance::figures::SearchStatistics;
use crate::instance::target::Target;
use crate::instance::{Detail, Options, fair, run_ending_with};
use crate::knowledge::{Divergence, Ending, Knowledge, Model, Status, StopReason};
use dedalus::program::{FaultLimits, Feature, LocatedFact, Program};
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
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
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
fn differences<'m>(program: &Program, models: impl Iterator<Item = &'m Model>) -> (Vec<LocatedFact>, Option<Pair<'m>>) {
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

fn solve(program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    if program.choices.is_empty() && !program.compares_inputs() {
        return None;
    }
    let searched = compared(program);
    let mut earlier = SearchStatistics::default();
    if let Some(mut known) = compare_on_tables(program, &searched, solver) {
        if known.bound() != Some(Bound::Copies) {
            retain_outputs(program, &mut known);
            return Some(known);
        }
        earlier.searches = known.figures.searches;
    }
    let max_models = solver.options.max_models.max(MAX_MODELS);
    let options = Options { max_models, detail: Detail::Models, ..solver.options };
    let solver = &mut Solver { options, ..solver.reborrow() };
    let mut known = solver.solve(&searched);
    known.figures.add(&earlier);
    if matches!(known.cut, Some(StopReason::Dismissed | StopReason::RuntimeError { .. })) {
        return Some(known.without_outcome());
    }
    let searched = Program { properties: Vec::new(), ..searched };
    let calm = Program { faults: FaultLimits::default(), ..searched.clone() };
    let faultless = if program.faults.allow_any() {
        let without = solver.solve(&calm);
        has_all_models(&without).map(|()| endings(&without))
    } else {
        Ok(Endings::new())
    };
    let (contested, outcome) = judge(program, [&searched, &calm], &known, &faultless, solver);
    known.outcome = outcome.unwrap_or_else(|cut| {
        known.cut = StopReason::worse(known.cut.take(), cut);
        Status::Open
    });
    let mut others = std::mem::replace(&mut known.contested, contested);
    others.retain(|fact| known.contested.binary_search(fact).is_err());
    // Only a comparison of all runs shows that choices and inputs explain the other differences.
    if known.models_complete && faultless.is_ok() {
        known.chosen = others;
    } else {
        known.undecided.extend(others);
        known.undecided.sort();
    }
    retain_outputs(program, &mut known);
    Some(known)
}

/// Lets the search on tables compare the outcomes, which does not need all of them to be real. An outcome with faults can be excused
/// only by a real one without, so with both faults and choices this returns `None`.
fn compare_on_tables(program: &Program, searched: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    if program.faults.allow_any() && !program.choices.is_empty() {
        return None;
    }
    fair::search(&Target::new(searched), Some(&program.choices), solver)
}

fn retain_outputs(program: &Program, known: &mut Knowledge) {
    for facts in known.certain.iter_mut().chain([&mut known.undecided]) {
        facts.retain(|fact| program.outputs.contains(&fact.fact.relation));
    }
}

/// The status of the outcome, or why it is open.
type Judged = Result<Status<Divergence>, Option<StopReason>>;

/// Returns the contested facts and the status of the outcome. `known` has the models of `searched`. If faults are allowed,
/// `faultless` has the endings of `calm`, which is the same program without them, or why some may be missing.
fn judge(
    program: &Program,
    [searched, calm]: [&Program; 2],
    known: &Knowledge,
    faultless: &Result<Endings, Option<StopReason>>,
    solver: &mut Solver<'_>,
) -> (Vec<LocatedFact>, Judged) {
    let mut groups = endings(known);
    if program.faults.allow_any() && program.compares_inputs() {
        match faultless {
            Ok(without) => groups.retain(|inputs, _| without.contains_key(inputs)),
            Err(cut) => return (Vec::new(), Err(cut.clone())),
        }
    }
    let uncrashed = Program { faults: FaultLimits { crashes: 0, ..searched.faults.clone() }, ..searched.clone() };
    let (mut contested, mut runs) = (BTreeSet::new(), None::<(LocatedFact, _)>);
    for group in groups.values() {
        let running = || group.iter().filter(|ending| ending.crashed.is_empty());
        let (facts, pair) = differences(program, running().map(|ending| &ending.model));
        contested.extend(facts);
        let ending = |model: &Model| running().find(|ending| ending.model == *model).map(|ending| (&uncrashed, ending));
        runs = runs.or(pair.and_then(|(fact, holds, lacks)| Some((fact, [ending(holds)?, ending(lacks)?]))));
    }
    for ending in groups.values().flatten() {
        let others = faultless.as_ref().ok().and_then(|without| without.get(&ending.inputs));
        let Some((facts, nearest)) = others.and_then(|others| nearest(program, ending, others)) else { continue };
        if let Some(fact) = facts.first().filter(|_| runs.is_none()) {
            let mut pair = [(searched, ending), (calm, nearest)];
            if nearest.model.contains(fact) {
                pair.reverse();
            }
            runs = Some((fact.clone(), pair));
        }
        contested.extend(facts);
    }
    let outcome = match (runs, faultless) {
        (Some((fact, runs)), _) => divergence(fact, runs, solver),
        (None, Err(cut)) => Err(cut.clone()),
        (None, Ok(_)) => has_all_models(known).map(|()| Status::EXPLORED),
    };
    (contested.into_iter().collect(), outcome)
}

/// The endings of runs, by their inputs. Each list is sorted.
type Endings = BTreeMap<Vec<LocatedFact>, Vec<Ending>>;

fn endings(known: &Knowledge) -> Endings {
    let plain = |model: &Model| Ending { crashed: BTreeSet::new(), inputs: Vec::new(), model: model.clone() };
    let plain = known.models.iter().filter(|_| known.endings.is_empty()).map(plain);
    let mut groups = Endings::new();
    known
        .endings
        .iter()
        .cloned()
        .chain(plain)
        .for_each(|ending| groups.entry(ending.inputs.clone()).or_default().push(ending));
    groups
}

/// Returns why some models may be missing. Without a cut, this is because message counts were approximated.
fn has_all_models(known: &Knowledge) -> Result<(), Option<StopReason>> {
    let too_many = || known.undecided.is_empty().then_some(StopReason::Bound(Bound::Models));
    if known.models_complete { Ok(()) } else { Err(known.cut.clone().or_else(too_many)) }
}

/// Returns the one of `others` that is nearest to `ending`, and the facts of running nodes in which they differ. Equal
/// choices count first, because a difference between runs with other choices may be due to those.
fn nearest<'e>(program: &Program, ending: &Ending, others: &'e [Ending]) -> Option<(Vec<LocatedFact>, &'e Ending)> {
    if let Ok(same) = others.binary_search_by(|other| other.model.cmp(&ending.model)) {
        return Some((Vec::new(), &others[same]));
    }
    let differing = |other: &Ending| -> Vec<LocatedFact> {
        ending
            .model
            .symmetric_difference(&other.model)
            .filter(|fact| !ending.crashed.contains(&fact.node))
            .cloned()
            .collect()
    };
    let choices =
        |facts: &[LocatedFact]| facts.iter().filter(|one| program.choices.contains(&one.fact.relation)).count();
    others.iter().map(|other| (differing(other), other)).min_by_key(|(facts, _)| (choices(facts), facts.len()))
}

/// Finds two runs, each of a program, with a given ending.
fn divergence(fact: LocatedFact, runs: [(&Program, &Ending); 2], solver: &mut Solver<'_>) -> Judged {
    let [holds, lacks] = runs.map(|(program, ending)| run_ending_with(program, &ending.model, Some(ending), solver));
    Ok(Status::Fails(Divergence { fact, holds: holds?, lacks: lacks? }))
}
