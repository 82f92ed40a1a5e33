//! Confluence given a choice: runs that agree on the `choice` relations must agree on every output (semantics §3).
//!
//! The search compares outputs and choices together, and finds their ultimate models. Two models with the same choice
//! facts must have the same output facts. So the answer needs all ultimate models, and not only the contested facts.

use crate::instance::verify::{self, Verified};
use crate::instance::{Divergence, Findings, Options, explore_instance, run_with_model};
use crate::question;
use dedalus::program::{Fault, FaultLimits, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::ScheduledStep;
use engine::reduce::Reductions;
use search::explore::Progress;
use semantics::budget::Budget;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of ultimate models to compare.
const MAX_MODELS: usize = 1 << 16;

/// The maximum number of runs with crashes to compare with the runs without.
const MAX_RUNS: usize = 16;

/// Returns the program to search: outputs and choices are compared together. Without a question about the outcome,
/// nothing is compared, unless the user wants to see `every_model`.
pub fn compared(program: &Program, asks: bool, every_model: bool) -> Cow<'_, Program> {
    if !asks && !every_model {
        return Cow::Owned(Program { outputs: Vec::new(), ..program.clone() });
    }
    let mut outputs = program.outputs.clone();
    outputs.extend(program.choices.iter().filter(|choice| !program.outputs.contains(choice)));
    if outputs.len() == program.outputs.len() {
        return Cow::Borrowed(program);
    }
    Cow::Owned(Program { outputs, ..program.clone() })
}

/// Returns the options of the search, which must find all ultimate models. Slices do not say which of their models
/// occur in the same run.
pub fn options(program: &Program, options: Options) -> Options {
    if program.choices.is_empty() {
        return options;
    }
    let reductions = Reductions { slices: false, ..options.reductions };
    Options { max_models: options.max_models.max(MAX_MODELS), every_model: true, reductions, ..options }
}

/// Compares the findings with those of a search without reductions (`--verify-reduction`).
pub fn verify(
    program: &Program,
    budget: &Budget,
    question: &question::Options,
    reduced: &Findings,
    watch: &mut dyn FnMut(Progress),
) -> Verified {
    let (wanted, asks) = (question.instance, question.outcome || program.asks_for_outcome());
    if program.choices.is_empty() || !asks {
        return verify::verify(&compared(program, asks, wanted.every_model), budget, wanted, reduced, watch);
    }
    let searched = compared(program, true, true);
    let wanted = options(program, Options { reductions: Reductions::NONE, recheck: false, ..wanted });
    let whole = explore_instance(&searched, budget, wanted, watch);
    verify::compare(program, &given(program, &searched, whole, budget, wanted, watch), reduced)
}

/// Restricts the findings of a search of `searched` to what differs between runs with equal choices. The other
/// contested facts become [`Findings::chosen`]. If runs can have faults, their outcomes must also be outcomes without
/// faults.
pub fn given(
    program: &Program,
    searched: &Program,
    mut findings: Findings,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Findings {
    let is_one_of = |relations: &[RelationId], fact: &LocatedFact| relations.contains(&fact.fact.relation);
    let mut groups: BTreeMap<BTreeSet<&LocatedFact>, Vec<&BTreeSet<LocatedFact>>> = BTreeMap::new();
    for model in &findings.models {
        let choices = model.iter().filter(|fact| is_one_of(&program.choices, fact)).collect();
        groups.entry(choices).or_default().push(model);
    }
    // What only crashed nodes lack does not count. The search knows that, but a model does not say which nodes crashed.
    let may_count = |fact: &&LocatedFact| program.faults.crashes == 0 || findings.contested.contains(fact);
    let mut contested: BTreeSet<LocatedFact> = BTreeSet::new();
    let mut pair = None;
    for group in groups.values() {
        for other in &group[1..] {
            let differ = group[0].symmetric_difference(other).filter(|fact| is_one_of(&program.outputs, fact));
            let differ: Vec<&LocatedFact> = differ.filter(may_count).collect();
            if let (Some(&fact), None) = (differ.first(), &pair) {
                let (holds, lacks) = if other.contains(fact) { (*other, group[0]) } else { (group[0], *other) };
                pair = Some((fact.clone(), holds.clone(), lacks.clone()));
            }
            contested.extend(differ.into_iter().cloned());
        }
    }
    let mut by_crash = None;
    if pair.is_none() && program.faults.allow_any() {
        let calm = Program { faults: FaultLimits::default(), ..searched.clone() };
        let without = explore_instance(&calm, budget, options, watch);
        findings.models_complete &= without.models_complete;
        // No fault may lead to an outcome that is impossible without faults.
        let new = || findings.models.iter().filter(|model| !without.models.contains(model));
        if let (Some(new_one), Some(known)) = (new().next(), without.models.first()) {
            if program.faults.crashes > 0 {
                // What crashed nodes lack does not count. A model does not say which nodes crashed, but its run does.
                let differs = |model| {
                    let run = run_with_model(searched, model, budget, options, watch).ok()?;
                    let crashes = run.stem.iter().filter(|step| step.faults.contains(&Fault::Crash));
                    let crashed: BTreeSet<NodeId> = crashes.map(|step| step.node).collect();
                    let differ = |known: &BTreeSet<LocatedFact>| {
                        model.symmetric_difference(known).find(|fact| !crashed.contains(&fact.node)).cloned()
                    };
                    let fact = without.models.iter().map(differ).collect::<Option<Vec<_>>>()?.swap_remove(0);
                    let other = run_with_model(&calm, known, budget, options, watch).ok()?;
                    let (holds, lacks) = if model.contains(&fact) { (run, other) } else { (other, run) };
                    Some(Divergence { fact, holds, lacks })
                };
                by_crash = new().take(MAX_RUNS).find_map(differs);
                findings.models_complete &= by_crash.is_some();
            } else if let Some(&fact) = new_one.symmetric_difference(known).collect::<Vec<_>>().first() {
                let (holds, lacks) = if new_one.contains(fact) { (new_one, known) } else { (known, new_one) };
                contested.insert(fact.clone());
                pair = Some((fact.clone(), holds.clone(), lacks.clone()));
            }
        }
    }
    let mut is_open = false;
    findings.divergence = pair.and_then(|(fact, holds, lacks)| {
        let mut run = |model| run_with_model(searched, model, budget, options, watch).ok();
        let found = Divergence { fact, holds: run(&holds)?, lacks: run(&lacks)? };
        let crashes = |step: &ScheduledStep| step.node == found.fact.node && step.faults.contains(&Fault::Crash);
        is_open = found.holds.stem.iter().chain(&found.lacks.stem).any(crashes);
        (!is_open).then_some(found)
    });
    if is_open {
        findings.models_complete = false;
        contested.clear();
    }
    if let Some(found) = by_crash {
        contested.insert(found.fact.clone());
        findings.divergence = Some(found);
    }
    let is_chosen = |fact: &&LocatedFact| {
        if is_open { is_one_of(&program.choices, fact) } else { !contested.contains(*fact) }
    };
    findings.chosen = findings.contested.iter().filter(is_chosen).cloned().collect();
    findings.contested = contested.into_iter().collect();
    for facts in [findings.certain.as_mut(), Some(&mut findings.undecided)].into_iter().flatten() {
        facts.retain(|fact| is_one_of(&program.outputs, fact));
    }
    findings
}
