//! Compares the behaviors of two programs on their instances (semantics §3).
//!
//! A *behavior* consists of the inputs that each node takes from `may` rules, and the outcome. We
//! list those of both programs. If only one of them has a behavior, the answer shows a run with it,
//! which the reference evaluator has replayed. That the other has no such run rests on its search.
//!
//! **Inputs without a limit** have infinitely many sequences, so we give their rules the limit k,
//! for k = 1, 2, 3 and so on. A run with at most k inputs of a relation cannot exceed that limit,
//! however many rules the relation has. Hence the lists are exact for such behaviors, and a
//! difference among them is real. If no run takes k inputs, because guards stop it, the limit has
//! cut nothing off and the comparison is complete.
//!
//! The exception is `timely`, whose waiting loops can take inputs that the run itself does not. If
//! such a program reaches the limit, its list may lack any behavior.

use super::behaviors::{Behaviors, Inputs, Outcome, SharedFacts};
use crate::keywords::EquivVerdict;
use dedalus::program::{LocatedFact, Program};
use dedalus::schedule::Schedule;
use itertools::Itertools;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use semantics::replay::{LassoRun, check_lasso};
use std::collections::BTreeSet;
use stepper::eval::fast_simulator;
use verify::RuntimeFailure;
use verify::answer::settle_history;
use verify::knowledge::RunEnding;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, run_with_ending};
use witness::shrink::{ScheduleClaim, shrink_schedule};

/// The greatest limit that a `may` rule without one gets.
const MAX_INPUTS: u32 = 32;

/// Each attempt to find the run of a behavior is a search, so we give up after this many.
const MAX_RUN_SEARCHES: usize = 8;

/// What two programs must have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EquivRequirement {
    /// They have the same behaviors.
    Same,
    /// Each behavior of the first program is one of the second.
    Refines,
}

impl EquivRequirement {
    /// Returns the indices of the programs whose behaviors the other one must have.
    fn sides(self) -> &'static [usize] {
        match self {
            EquivRequirement::Same => &[0, 1],
            EquivRequirement::Refines => &[0],
        }
    }
}

/// A run of one program with a behavior that the other program does not have.
#[derive(Debug, Clone)]
pub struct DistinguishingRun {
    /// The program of the run: 0 for the first program, 1 for the second.
    pub side: usize,
    /// The inputs of the run, node by node.
    pub inputs: Vec<String>,
    /// The ultimate model of the run.
    pub model: BTreeSet<LocatedFact>,
    /// How the most similar known outcome of the other program for these inputs differs. `None` if
    /// no such outcome is known.
    pub nearest: Option<NearestOutcome>,
    /// The schedule of the run.
    pub schedule: Schedule,
    /// The run, replayed with the reference evaluator.
    pub run: LassoRun,
}

/// How an outcome of the other program differs from that of a [`DistinguishingRun`].
#[derive(Debug, Clone)]
pub struct NearestOutcome {
    /// The facts that only the run ends with, sorted.
    pub lacks: Vec<String>,
    /// The facts that only the other program ends with, sorted.
    pub has: Vec<String>,
}

/// The result of a comparison, with evidence.
#[derive(Debug)]
pub enum OutcomeComparison {
    /// The programs meet the requirement.
    Same,
    /// They do not.
    Different(Box<DistinguishingRun>),
    /// A limit was reached before there was an answer.
    Open(Bound),
}

impl OutcomeComparison {
    /// Returns the verdict for [`EquivRequirement::Same`].
    pub fn verdict(&self) -> EquivVerdict {
        match self {
            OutcomeComparison::Same => EquivVerdict::Same,
            OutcomeComparison::Different(_) => EquivVerdict::Different,
            OutcomeComparison::Open(_) => EquivVerdict::Inconclusive,
        }
    }
}

/// The result of a comparison, with search statistics.
#[derive(Debug)]
pub struct EquivResult {
    /// What was asked.
    pub requirement: EquivRequirement,
    /// Whether the programs meet the requirement.
    pub comparison: OutcomeComparison,
    /// The number of behaviors that were found for each program.
    pub models: [usize; 2],
    /// The sequences of inputs that only the second program is known to accept, shortest first.
    pub unaccepted: Vec<Vec<String>>,
    /// If the answer is open and some `may` rule has no limit: the requirement is met by all runs
    /// with at most this many inputs of each such relation.
    pub agrees_up_to: Option<u32>,
    /// Whether some outcome that was found has a fact.
    pub has_facts: bool,
    /// Whether the first program takes an input in some run that was found.
    pub takes_inputs: bool,
    /// The size of all searches.
    pub search: SearchStatistics,
}

impl EquivResult {
    /// Returns the verdict on the requirement, whether or not it is met vacuously.
    pub fn verdict(&self) -> EquivVerdict {
        match (self.comparison.verdict(), self.requirement) {
            (EquivVerdict::Same, EquivRequirement::Refines) => EquivVerdict::Refines,
            (verdict, _) => verdict,
        }
    }
}

/// Compares two programs with the same inputs and outputs, in which no node can crash.
///
/// # Errors
/// Fails if a rule does in some step that is searched. The error has the index of the program.
///
/// # Panics
/// Panics if a run does not replay. An internal error is better than a wrong verdict.
pub fn compare(
    sides: &[AnalyzedProgram; 2],
    requirement: EquivRequirement,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<EquivResult, (usize, Box<RuntimeFailure>)> {
    let options = ExhaustiveOptions { detail: OutcomeDetail::Models, ..options };
    let mut result = EquivResult {
        requirement,
        comparison: OutcomeComparison::Open(Bound::Inputs),
        models: [0, 0],
        unaccepted: Vec::new(),
        agrees_up_to: None,
        has_facts: false,
        takes_inputs: false,
        search: SearchStatistics::default(),
    };

    for max_inputs in 1..=MAX_INPUTS {
        let lists = BehaviorLists::new(sides, max_inputs, budget, options, watch)?;
        for (count, behaviors) in result.models.iter_mut().zip(&lists.behaviors) {
            *count = behaviors.count.max(*count);
            result.has_facts |= behaviors.iter().any(|(_, outcome, _)| !outcome.is_empty());
            result.search.add(&behaviors.statistics);
        }
        result.takes_inputs |= lists.behaviors[0].by_inputs.keys().any(|inputs| !inputs.is_empty());

        match lists.compare(requirement, watch) {
            OutcomeComparison::Same if lists.may_be_cut(requirement) => {
                tracing::info!(max_inputs, "no difference so far, so allowing more inputs");
                result.agrees_up_to = Some(max_inputs);
            }
            OutcomeComparison::Open(Bound::Inputs) => {}
            comparison @ OutcomeComparison::Open(_) => {
                return Ok(EquivResult { comparison, ..result });
            }
            comparison => {
                let unaccepted = lists.unaccepted_inputs();
                return Ok(EquivResult { comparison, unaccepted, agrees_up_to: None, ..result });
            }
        }
    }
    Ok(result)
}

/// Returns the names of the relations for which either program has a `may` rule without a limit.
pub fn unlimited_inputs(sides: &[AnalyzedProgram; 2]) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for AnalyzedProgram { program, .. } in sides {
        let unlimited = program.may_rules().filter(|rule| rule.limit.is_none());
        names.extend(unlimited.map(|rule| program.relation(rule.relation).name.as_str()));
    }
    names
}

/// The behaviors of both programs, for one limit on the `may` rules that have none.
struct BehaviorLists<'a> {
    sides: &'a [AnalyzedProgram; 2],
    budget: &'a Budget,
    options: ExhaustiveOptions,
    unlimited: BTreeSet<&'a str>,
    max_inputs: usize,
    facts: SharedFacts,
    behaviors: [Behaviors; 2],
}

impl<'a> BehaviorLists<'a> {
    fn new(
        sides: &'a [AnalyzedProgram; 2],
        max_inputs: u32,
        budget: &'a Budget,
        options: ExhaustiveOptions,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Result<Self, (usize, Box<RuntimeFailure>)> {
        let mut facts = SharedFacts::default();
        let mut explore = |side: usize| {
            Behaviors::explore(&sides[side], max_inputs, &mut facts, budget, options, watch)
                .map_err(|failure| (side, failure))
        };
        let behaviors = [explore(0)?, explore(1)?];

        let unlimited = unlimited_inputs(sides);
        let max_inputs = max_inputs as usize;
        Ok(BehaviorLists { sides, budget, options, unlimited, max_inputs, facts, behaviors })
    }

    /// Returns the greatest number of inputs that a run takes of one relation without a limit.
    fn input_count(&self, side: usize, ending: &RunEnding) -> usize {
        let program = &self.sides[side].program;
        let names = ending.inputs.iter().map(|input| &program.relation(input.fact.relation).name);
        let counts = names.filter(|name| self.unlimited.contains(name.as_str())).counts();
        counts.into_values().max().unwrap_or(0)
    }

    /// Iterates over those behaviors of a program for which the list of the other one is exact.
    fn comparable(&self, side: usize) -> impl Iterator<Item = (&Inputs, &Outcome, &RunEnding)> {
        let listed = self.behaviors[side].iter();
        listed.filter(move |(.., ending)| self.input_count(side, ending) <= self.max_inputs)
    }

    /// Returns whether more inputs could lead to a behavior that has to be compared.
    fn may_be_cut(&self, requirement: EquivRequirement) -> bool {
        requirement.sides().iter().any(|&side| self.reaches_limit(side))
    }

    fn reaches_limit(&self, side: usize) -> bool {
        let mut listed = self.behaviors[side].iter();
        listed.any(|(.., ending)| self.input_count(side, ending) >= self.max_inputs)
    }

    fn may_lack_waiting_loops(&self, side: usize) -> bool {
        let program = &self.sides[side].program;
        let is_limited_by_us = program.may_rules().any(|rule| rule.limit.is_none());
        program.environment.timely && is_limited_by_us && self.reaches_limit(side)
    }

    fn compare(
        &self,
        requirement: EquivRequirement,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> OutcomeComparison {
        let is_exact = [0, 1].map(|side| !self.may_lack_waiting_loops(side));
        let mut is_met = true;
        let mut excluded = Vec::new();
        for &side in requirement.sides() {
            let other = &self.behaviors[1 - side];
            is_met &= self.behaviors[side].bound.is_none() && is_exact[side];
            for (inputs, outcome, _) in self.comparable(side) {
                is_met &= other.contains(inputs, outcome);
                if is_exact[1 - side] && other.excludes(inputs, outcome) {
                    excluded.push((side, inputs, outcome));
                }
            }
        }
        if is_met {
            return OutcomeComparison::Same;
        }

        excluded.sort_by_key(|(_, inputs, _)| inputs.len());
        for (side, inputs, outcome) in excluded.into_iter().take(MAX_RUN_SEARCHES) {
            if let Some(difference) = self.find_run(side, inputs, outcome, watch) {
                return OutcomeComparison::Different(Box::new(difference));
            }
        }

        let [first, second] = &self.behaviors;
        let bound = self.budget.check().err().or(first.bound).or(second.bound);
        let fallback = if is_exact == [true; 2] { Bound::Copies } else { Bound::Inputs };
        OutcomeComparison::Open(bound.unwrap_or(fallback))
    }

    /// Looks for a short run with a listed behavior.
    fn find_run(
        &self,
        side: usize,
        inputs: &Inputs,
        outcome: &Outcome,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Option<DistinguishingRun> {
        let Behaviors { program, by_inputs, .. } = &self.behaviors[side];
        let ending = &by_inputs[inputs][outcome];
        let found = run_with_ending(program, ending, self.budget, self.options, watch)?;

        let model = ending.model.clone();
        let claim =
            ScheduleClaim::Model { relations: program.outputs.clone(), facts: model.clone() };
        let budget = &self.budget.with_half_the_time();
        let short = shrink_schedule(&fast_simulator(), program, &found, &claim, budget);

        // The user replays the run on a program that still has its history.
        let original = &self.sides[side].program;
        let schedule = settle_history(original, &short, self.budget).unwrap_or(short);
        let run = confirm_run(program, &schedule, ending, self.budget);

        let nearest = self.nearest_outcome(1 - side, inputs, outcome);
        let inputs = self.facts.show(inputs);
        Some(DistinguishingRun { side, inputs, model, nearest, schedule, run })
    }

    fn nearest_outcome(
        &self,
        side: usize,
        inputs: &Inputs,
        outcome: &Outcome,
    ) -> Option<NearestOutcome> {
        let candidates = self.behaviors[side].by_inputs.get(inputs)?.keys();
        let nearest = candidates.min_by_key(|other| other.symmetric_difference(outcome).count())?;
        let show = |facts: Outcome| self.facts.show(&facts).into_iter().sorted().collect();
        Some(NearestOutcome { lacks: show(outcome - nearest), has: show(nearest - outcome) })
    }

    fn unaccepted_inputs(&self) -> Vec<Vec<String>> {
        let first = &self.behaviors[0];
        if first.bound.is_some() {
            return Vec::new();
        }
        let accepted = self.comparable(1).map(|(inputs, ..)| inputs).dedup();
        let unaccepted = accepted.filter(|&inputs| !first.by_inputs.contains_key(inputs));
        unaccepted.map(|inputs| self.facts.show(inputs)).sorted_by_key(Vec::len).collect()
    }
}

/// Replays a schedule with the reference evaluator, and panics unless it is a fair run that ends
/// like this.
fn confirm_run(
    program: &Program,
    schedule: &Schedule,
    ending: &RunEnding,
    budget: &Budget,
) -> LassoRun {
    // Running out of time must not look like a failed replay.
    let untimed = Budget { max_facts: budget.max_facts, ..Budget::default() };
    let Ok(run) = check_lasso(program, schedule, &untimed) else {
        panic!("internal error: a run does not replay: {}", schedule.show(program))
    };
    assert!(
        run.ultimate_model(program) == ending.model && run.inputs(program) == ending.inputs,
        "internal error: a run has another behavior: {}",
        schedule.show(program)
    );
    run
}
