//! Lists the behaviors of one program, in a form that can be compared with those of another.

use dedalus::program::{Constant, Feature, LocatedFact, Program};
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::collections::{BTreeMap, BTreeSet};
use verify::knowledge::{RunEnding, StopReason};
use verify::plan::StopCondition;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance};
use verify::{Basis, Evidence, Plan, Problem, RuntimeFailure, decide};

/// A fact that is spelled out, because two programs number their relations and values differently.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NamedFact {
    relation: String,
    node: Constant,
    columns: Vec<Constant>,
}

/// A number that stands for the same fact in both programs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SharedFact(usize);

/// Numbers the facts of both programs.
#[derive(Default)]
pub(super) struct SharedFacts {
    numbers: BTreeMap<NamedFact, SharedFact>,
    texts: Vec<String>,
}

impl SharedFacts {
    fn intern(&mut self, program: &Program, located: &LocatedFact) -> SharedFact {
        let LocatedFact { node, fact } = located;
        let named = NamedFact {
            relation: program.relation(fact.relation).name.clone(),
            node: program.constant(program.node_value(*node)),
            columns: fact.values.iter().map(|&value| program.constant(value)).collect(),
        };
        *self.numbers.entry(named).or_insert_with(|| {
            self.texts.push(program.show_fact(*node, fact));
            SharedFact(self.texts.len() - 1)
        })
    }

    /// Returns facts as the programs spell them.
    pub(super) fn show<'f>(&self, facts: impl IntoIterator<Item = &'f SharedFact>) -> Vec<String> {
        facts.into_iter().map(|fact| self.texts[fact.0].clone()).collect()
    }
}

/// The inputs of a run: node by node, and for each node in the order of its steps.
pub(super) type Inputs = Vec<SharedFact>;

/// The ultimate model of a run.
pub(super) type Outcome = BTreeSet<SharedFact>;

/// What is known about the behaviors of a program.
pub(super) struct Behaviors {
    /// The program that was searched, which has no properties, and a limit on each `may` rule.
    pub program: Program,
    /// The behaviors of real runs, each in the program's own terms too.
    pub by_inputs: BTreeMap<Inputs, BTreeMap<Outcome, RunEnding>>,
    /// Why the list may be incomplete, or `None` if it is complete.
    pub bound: Option<Bound>,
    /// The facts that every outcome has, and those that some outcome has, if both are known.
    extremes: Option<(Outcome, Outcome)>,
    /// The number of behaviors that were found, which may be more than are listed.
    pub count: usize,
    pub statistics: SearchStatistics,
}

impl Behaviors {
    /// Searches a program in which each `may` rule without a limit gets the limit `max_inputs`.
    pub(super) fn explore(
        model: &AnalyzedProgram,
        max_inputs: u32,
        facts: &mut SharedFacts,
        budget: &Budget,
        options: ExhaustiveOptions,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Result<Self, Box<RuntimeFailure>> {
        let limited = with_limited_inputs(&model.program, max_inputs);
        let observer_bound = check_observers(&limited, budget, options, watch)?;
        let program = without_properties(limited);
        let mut known = search(&program, budget, options, watch)?;

        let mut endings = Vec::from_iter(std::mem::take(&mut known.endings));
        if !program.has(Feature::Inputs) {
            let without_inputs = |model| RunEnding { model, ..RunEnding::default() };
            endings = known.models.drain(..).map(without_inputs).collect();
        }

        let mut intern = |fact: &LocatedFact| facts.intern(&program, fact);
        let count = known.models_found.max(endings.len());
        let mut by_inputs: BTreeMap<Inputs, BTreeMap<_, _>> = BTreeMap::new();
        for ending in endings {
            let outcomes = by_inputs.entry(ending.inputs.iter().map(&mut intern).collect());
            outcomes.or_default().insert(ending.model.iter().map(&mut intern).collect(), ending);
        }

        let mut extremes = None;
        if known.has_all_facts(&program) && !program.has(Feature::Inputs) {
            let certain: Outcome = known.certain.iter().flatten().map(&mut intern).collect();
            let contested: Outcome = known.contested.iter().map(&mut intern).collect();
            let possible = &certain | &contested;
            extremes = Some((certain, possible));
        }

        let bound = match known.bound() {
            _ if known.models_complete => observer_bound,
            None if count >= options.max_models => Some(Bound::Models),
            None => Some(Bound::Copies),
            limit => limit,
        };
        Ok(Behaviors { program, by_inputs, bound, extremes, count, statistics: known.statistics })
    }

    /// Iterates over the listed behaviors.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Inputs, &Outcome, &RunEnding)> {
        self.by_inputs.iter().flat_map(|(inputs, outcomes)| {
            outcomes.iter().map(move |(outcome, ending)| (inputs, outcome, ending))
        })
    }

    /// Returns whether some run is known to have this behavior.
    pub(super) fn contains(&self, inputs: &Inputs, outcome: &Outcome) -> bool {
        self.by_inputs.get(inputs).is_some_and(|outcomes| outcomes.contains_key(outcome))
    }

    /// Returns whether it is known that no run has this behavior.
    pub(super) fn excludes(&self, inputs: &Inputs, outcome: &Outcome) -> bool {
        if self.bound.is_none() {
            return !self.contains(inputs, outcome);
        }

        // Although the list is incomplete, a single fact can rule an outcome out.
        let Some((certain, possible)) = &self.extremes else { return false };
        !certain.is_subset(outcome) || !outcome.is_subset(possible)
    }
}

fn with_limited_inputs(original: &Program, max_inputs: u32) -> Program {
    let mut program = original.clone();
    for rule in program.environment.inputs.iter_mut().filter(|rule| !rule.is_fair) {
        rule.limit.get_or_insert(max_inputs);
    }
    program
}

fn without_properties(mut program: Program) -> Program {
    program.properties.clear();
    program.observers.clear();
    program.environment.history.clear();
    program.environment.crashed = None;
    Program { choices: Vec::new(), outputs_declared: true, ..program }
}

/// Looks for a runtime error in the rules of properties, which makes a program invalid although
/// they are not compared (semantics §1, *Evaluation*).
fn check_observers(
    program: &Program,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<Option<Bound>, Box<RuntimeFailure>> {
    if !program.can_observers_err() {
        return Ok(None);
    }
    let analysis = classifier::analyze(program);
    let problem = Problem::new(program, &analysis).without_outcome().with_properties(|_| false);
    let options = ExhaustiveOptions { detail: OutcomeDetail::Verdict, ..options };
    let plan = Plan::CHECK.without_proofs().with_search_options(options);
    Ok(decide(&problem, plan, budget, watch)?.known.bound())
}

fn search(
    program: &Program,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<Evidence, Box<RuntimeFailure>> {
    if program.has(Feature::Inputs) {
        let known = explore_instance(program, budget, options, watch);
        if let Some(StopReason::RuntimeError { error, schedule }) = known.stop_reason {
            return Err(Box::new(RuntimeFailure { error, schedule }));
        }
        return Ok(known);
    }

    // With fixed inputs, a theorem can show that there is only one outcome.
    let analysis = classifier::analyze(program);
    let plan = Plan::CHECK.without_proofs().until(StopCondition::AllContested);
    let problem = Problem::new(program, &analysis);
    let answer = decide(&problem, plan.with_search_options(options), budget, watch)?;

    let mut known = answer.known.into_evidence();
    if let Basis::Bound(bound) = answer.basis {
        known.stop_reason = Some(StopReason::Bound(bound));
    }
    Ok(known)
}
