//! Confluence given a choice, and given the inputs (semantics §3 and §5).
//!
//! Runs without faults that agree on the `choice` relations must agree on every output. A fault is
//! no race: for each run with faults, some run without must have the same outputs and choices,
//! apart from crashed nodes.
//!
//! Inputs from `may` rules are no race either. All of this is about runs in which each node gets
//! the same inputs. Runs with inputs that only a fault enables are not compared.
//!
//! The search on tables compares the outcomes itself if it can. Otherwise, the answer follows from
//! the list of all ultimate models of outputs and choices, so it is open unless this list is
//! complete. Results about properties carry over as they are.

use crate::knowledge::{Divergence, Ending, Evidence, Status, StopReason, UltimateModel};
use crate::task::{Detail, Options, Programs, Task};
use dedalus::program::{FaultLimits, Feature, LocatedFact, Program};
use dedalus::schedule::Schedule;
use semantics::budget::Bound;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow::{self, Break, Continue};

pub(crate) const NAME: &str = "choice";

/// The maximum number of ultimate models to compare.
const MAX_MODELS: usize = 1 << 16;

/// This is the definition of `choice`. Without it, a race for a choice would count as a divergence,
/// so it must support every feature.
pub(super) fn supports(feature: Feature) -> bool {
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
type Pair<'m> = (LocatedFact, &'m UltimateModel, &'m UltimateModel);

/// Returns the output facts in which models with equal choices differ, sorted, and two such models.
/// The models must belong to runs without crashes.
fn differences<'m>(
    program: &Program,
    models: impl Iterator<Item = &'m UltimateModel>,
) -> (Vec<LocatedFact>, Option<Pair<'m>>) {
    let mut first_with: BTreeMap<Vec<&LocatedFact>, &UltimateModel> = BTreeMap::new();
    let mut contested = BTreeSet::new();
    let mut pair = None;
    for model in models {
        let choices =
            model.iter().filter(|fact| program.choices.contains(&fact.fact.relation)).collect();
        let first = *first_with.entry(choices).or_insert(model);
        for fact in first.symmetric_difference(model) {
            pair.get_or_insert_with(|| {
                if model.contains(fact) {
                    (fact.clone(), model, first)
                } else {
                    (fact.clone(), first, model)
                }
            });
            contested.insert(fact.clone());
        }
    }
    (contested.into_iter().collect(), pair)
}

/// A comparison of outcomes, which asks for one search after another.
pub struct Comparison<'d> {
    program: &'d Program,
    programs: &'d Programs,
    /// The search for all models of outputs and choices.
    listing: Task<'d>,
    awaited: Awaited<'d>,
    /// The result so far.
    known: Evidence,
}

/// The result that a comparison is waiting for.
enum Awaited<'d> {
    /// The search on tables compares the outcomes itself, which does not need all of them to be
    /// real.
    Verdict,
    Models,
    ModelsWithoutFaults,
    /// A run with a contested fact. The task is for a run without it.
    FirstRun(LocatedFact, Box<Task<'d>>),
    SecondRun(LocatedFact, Schedule),
}

/// A contested fact, and the endings of a run with it and of one without it, each with the faults
/// that it may have.
type Wanted = (LocatedFact, [(FaultLimits, Ending); 2]);

impl<'d> Comparison<'d> {
    /// Turns a task into the first one of a comparison, if its program needs one.
    pub fn start(task: &mut Task<'d>, programs: &'d Programs) -> Option<Self> {
        let program = task.program;
        if program.choices.is_empty() && !program.compares_inputs() || task.is_about_safety() {
            return None;
        }
        task.program = programs.alloc(compared(program));
        task.simplifications.push(NAME);
        let max_models = task.options.max_models.max(MAX_MODELS);
        let listing = Task {
            options: Options { max_models, detail: Detail::Models, ..task.options },
            ..task.clone()
        };
        // An outcome with faults can be excused only by a real one without.
        let awaited = if program.faults.allow_any() && !program.choices.is_empty() {
            task.options = listing.options;
            Awaited::Models
        } else {
            task.choices = Some(&program.choices);
            Awaited::Verdict
        };
        Some(Comparison { program, programs, listing, awaited, known: Evidence::default() })
    }

    /// Takes the result of the latest task. Returns the next task, or the evidence about the
    /// program.
    pub fn add(&mut self, found: Evidence, is_dismissed: bool) -> ControlFlow<Evidence, Task<'d>> {
        match std::mem::replace(&mut self.awaited, Awaited::Models) {
            Awaited::Verdict if found.bound() == Some(Bound::Copies) && !is_dismissed => {
                self.known.statistics.searches = found.statistics.searches;
                return Continue(self.listing.clone());
            }
            Awaited::Verdict => self.known = found,
            Awaited::Models => return self.add_models(found, is_dismissed),
            _ if is_dismissed => {
                self.known = std::mem::take(&mut self.known).without_outcome();
                self.leave_open(Some(StopReason::Dismissed));
            }
            Awaited::ModelsWithoutFaults => {
                return self.compare(has_all_models(&found).map(|()| endings(&found)));
            }
            Awaited::FirstRun(fact, next) => match found.run {
                Some(holds) => {
                    self.awaited = Awaited::SecondRun(fact, holds);
                    return Continue(*next);
                }
                None => self.leave_open(found.cut),
            },
            Awaited::SecondRun(fact, holds) => match found.run {
                Some(lacks) => {
                    self.known.outcome = Status::Fails(Divergence { fact, holds, lacks })
                }
                None => self.leave_open(found.cut),
            },
        }
        Break(self.finish())
    }

    fn add_models(
        &mut self,
        mut found: Evidence,
        is_dismissed: bool,
    ) -> ControlFlow<Evidence, Task<'d>> {
        found.statistics.add(&self.known.statistics);
        if is_dismissed || matches!(found.cut, Some(StopReason::RuntimeError { .. })) {
            return Break(found.without_outcome());
        }
        self.known = found;
        if !self.program.faults.allow_any() {
            return self.compare(Ok(Endings::new()));
        }
        self.awaited = Awaited::ModelsWithoutFaults;
        Continue(self.task(FaultLimits::default(), None))
    }

    /// Returns a search without properties, for all models or for a run with exactly this ending.
    fn task(&self, faults: FaultLimits, ending: Option<Ending>) -> Task<'d> {
        let program = self.programs.alloc(Program {
            properties: Vec::new(),
            faults,
            ..self.listing.program.clone()
        });
        Task {
            program,
            goals: None,
            wanted: ending.map(|ending| (ending, true)),
            ..self.listing.clone()
        }
    }

    /// Compares the known models. If faults are allowed, `faultless` has the endings without them,
    /// or why some may be missing.
    fn compare(
        &mut self,
        faultless: Result<Endings, Option<StopReason>>,
    ) -> ControlFlow<Evidence, Task<'d>> {
        let known = &mut self.known;
        let (contested, wanted) = contested(self.program, endings(known), faultless.as_ref().ok());
        let mut others = std::mem::replace(&mut known.contested, contested);
        others.retain(|fact| known.contested.binary_search(fact).is_err());
        // Only a comparison of all runs shows that choices and inputs explain the other
        // differences.
        let has_all = faultless.and(has_all_models(known));
        if has_all.is_ok() {
            known.chosen = others;
        } else {
            known.undecided.extend(others);
            known.undecided.sort();
        }
        match (wanted, has_all) {
            (Some((fact, runs)), _) => {
                let [holds, lacks] = runs.map(|(faults, ending)| self.task(faults, Some(ending)));
                self.awaited = Awaited::FirstRun(fact, Box::new(lacks));
                return Continue(holds);
            }
            (None, Ok(())) => known.outcome = Status::EXPLORED,
            (None, Err(cut)) => self.leave_open(cut),
        }
        Break(self.finish())
    }

    fn leave_open(&mut self, cut: Option<StopReason>) {
        self.known.outcome = Status::Open;
        self.known.cut = StopReason::worse(self.known.cut.take(), cut);
    }

    fn finish(&mut self) -> Evidence {
        let mut known = std::mem::take(&mut self.known);
        for facts in known.certain.iter_mut().chain([&mut known.undecided]) {
            facts.retain(|fact| self.program.outputs.contains(&fact.fact.relation));
        }
        known
    }
}

/// Returns the contested facts among some endings, and which runs would show one. `faultless` has
/// the endings without faults if all of them are known, and is empty if no faults are allowed.
fn contested(
    program: &Program,
    mut groups: Endings,
    faultless: Option<&Endings>,
) -> (Vec<LocatedFact>, Option<Wanted>) {
    if program.faults.allow_any() && program.compares_inputs() {
        groups.retain(|inputs, _| faultless.is_some_and(|without| without.contains_key(inputs)));
    }
    let uncrashed =
        |ending: &Ending| (FaultLimits { crashes: 0, ..program.faults.clone() }, ending.clone());
    let mut contested = BTreeSet::new();
    let mut wanted: Option<Wanted> = None;
    for group in groups.values() {
        let running = || group.iter().filter(|ending| ending.crashed.is_empty());
        let (facts, pair) = differences(program, running().map(|ending| &ending.model));
        contested.extend(facts);
        let ending =
            |model: &UltimateModel| running().find(|ending| ending.model == *model).map(uncrashed);
        wanted = wanted.or_else(|| {
            pair.and_then(|(fact, holds, lacks)| Some((fact, [ending(holds)?, ending(lacks)?])))
        });
    }
    for ending in groups.values().flatten() {
        let others = faultless.and_then(|without| without.get(&ending.inputs));
        let Some((facts, nearest)) = others.and_then(|others| nearest(program, ending, others))
        else {
            continue;
        };
        if let Some(fact) = facts.first().filter(|_| wanted.is_none()) {
            let mut pair = [
                (program.faults.clone(), ending.clone()),
                (FaultLimits::default(), nearest.clone()),
            ];
            if nearest.model.contains(fact) {
                pair.reverse();
            }
            wanted = Some((fact.clone(), pair));
        }
        contested.extend(facts);
    }
    (contested.into_iter().collect(), wanted)
}

/// The endings of runs, by their inputs. Each list is sorted.
type Endings = BTreeMap<Vec<LocatedFact>, Vec<Ending>>;

fn endings(known: &Evidence) -> Endings {
    let plain = |model: &UltimateModel| Ending {
        crashed: BTreeSet::new(),
        inputs: Vec::new(),
        model: model.clone(),
    };
    let plain = known.models.iter().filter(|_| known.endings.is_empty()).map(plain);
    let mut groups = Endings::new();
    for ending in known.endings.iter().cloned().chain(plain) {
        groups.entry(ending.inputs.clone()).or_default().push(ending);
    }
    groups
}

/// Returns why some models may be missing. Without a cut, this is because message counts were
/// approximated.
fn has_all_models(known: &Evidence) -> Result<(), Option<StopReason>> {
    let too_many = || known.undecided.is_empty().then_some(StopReason::Bound(Bound::Models));
    if known.models_complete { Ok(()) } else { Err(known.cut.clone().or_else(too_many)) }
}

/// Returns the one of `others` that is nearest to `ending`, and the facts of running nodes in which
/// they differ. Equal choices count first, because a difference between runs with other choices may
/// be due to those.
fn nearest<'e>(
    program: &Program,
    ending: &Ending,
    others: &'e [Ending],
) -> Option<(Vec<LocatedFact>, &'e Ending)> {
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
    let choices = |facts: &[LocatedFact]| {
        facts.iter().filter(|one| program.choices.contains(&one.fact.relation)).count()
    };
    others
        .iter()
        .map(|other| (differing(other), other))
        .min_by_key(|(facts, _)| (choices(facts), facts.len()))
}
