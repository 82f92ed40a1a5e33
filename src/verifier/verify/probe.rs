//! Finds out whether bodies of rules are true in some reachable step. After the *main search* has
//! decided the goals of a program, this serves to find out whether they hold vacuously.
//!
//! Each body gets a *probe*: a rule with this body, for a new relation that no rule reads and that
//! is declared with `never`. Probes change no run. A body is true in some step exactly if its probe
//! is violated. For `commit()@next :- vote(X), X > 2;`, that is `probe() :- vote(X), X > 2;`.
//!
//! 1. Random runs with exact message counts and without reductions strike off the probes that they
//!    violate. Usually, these are all, and that is much cheaper than a search.
//! 2. In a confluent instance, [one run](crate::jobs::one_run) decides those that read the outcome.
//! 3. A search decides the other probes. Simplifications and reductions preserve `never`, so they
//!    hide no violation.
//!
//! Work is counted instead of timed, and its limits depend on the size of the main search.

use crate::answer::Verdict;
use crate::jobs::one_run::{follows_from_outcome, judge_one_run};
use crate::knowledge::{Evidence, KnownStatus};
use crate::plan::{Plan, StopCondition};
use crate::problem::{Goals, Problem};
use crate::scheduler::{SchedulerContext, decide, search_without_replay};
use crate::task::ExhaustiveOptions;
use dedalus::program::environment::NOWHERE;
use dedalus::program::{
    Comparator, Condition, Destination, Expr, Head, HeadTerm, Program, Property, PropertyKind,
    Relation, Rule, RuleKind, Value, VariableId,
};
use dedalus::schedule::Schedule;
use explorer::reduction::Reductions;
use itertools::Itertools;
use machine::Sampler;
use semantics::budget::{Bound, Budget};
use semantics::replay::replay;
use semantics::simulate::Simulation;
use semantics::snapshot::VisibleNodes;
use semantics::violation::check_violation_in;
use std::collections::{BTreeMap, BTreeSet};
use tracing::debug;

/// The random runs take this many steps for each transition of the main search, within
/// [`MIN_STEPS`] and [`MAX_STEPS`].
const STEPS_PER_TRANSITION: usize = 8;
const MIN_STEPS: usize = 1 << 8;
const MAX_STEPS: usize = 1 << 13;

/// After a large main search, the random runs may exceed [`MAX_STEPS`] and take one step for this
/// many of its transitions, because a second search would cost far more.
const TRANSITIONS_PER_STEP: usize = 32;

/// The maximum number of times that [`Prober::values`] looks for more values.
const MAX_ROUNDS: usize = 32;

/// The maximum number of facts in a step. The main search may have left out rules that
/// derive far more.
const MAX_FACTS: usize = 1 << 16;

/// A search with this many transitions takes only a moment.
pub const SMALL_SEARCH: usize = 1 << 15;

/// The searches for probes may together be this many times as large as the main search, since
/// probes weaken reductions.
const SEARCH_FACTOR: usize = 4;

/// The values that variables take.
pub type VariableValues = BTreeMap<VariableId, BTreeSet<Value>>;

/// Whether a body is true in some reachable step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BodyTruth {
    /// It is true in this many distinct local steps of the random runs. With 0, only the search has
    /// found such a step.
    Sometimes(usize),
    /// It is true in no step of any run.
    Never,
    /// A limit was reached first.
    Unknown,
}

/// What [`Prober::sample`] should find out, which determines when its random runs end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SamplingGoal {
    /// Whether each body can be true. The runs end as soon as each one has been.
    FirstHits,
    /// The same, for bodies that earlier runs have missed. A search will probably follow, so these
    /// runs take only one step for each transition of the main search.
    EasyHits,
    /// How often each body is true. The runs use their whole budget.
    Counts,
}

/// The result of [`Prober::sample`].
#[derive(Debug, Clone, Default)]
pub struct SampledProbes {
    /// The result for each body, which is never [`BodyTruth::Never`].
    pub truths: Vec<BodyTruth>,
    /// The number of distinct local steps of the random runs in which some body is true.
    pub steps: usize,
}

/// An instance, and the limits for probing it.
#[derive(Debug, Clone, Copy)]
pub struct Prober<'a> {
    /// The program, without probes.
    pub program: &'a Program,
    /// The reductions that a search may use.
    pub reductions: Reductions,
    /// The number of transitions of the main search.
    pub transitions: usize,
    /// Whether the instance is known to be confluent, so that one run may stand for all.
    pub is_confluent: bool,
    /// The limits of the user.
    pub budget: &'a Budget,
}

impl<'a> Prober<'a> {
    /// Returns a prober for another program, whose main search had this many transitions.
    #[must_use]
    pub fn for_variant(self, program: &'a Program, transitions: usize) -> Self {
        Prober { program, transitions, is_confluent: false, ..self }
    }

    /// Finds out whether the bodies of `rules` are ever true. Their heads are ignored, except to
    /// tell which of them are observer rules.
    pub fn probe(&self, rules: &[Rule]) -> Vec<BodyTruth> {
        self.probe_with(rules, SamplingGoal::FirstHits)
    }

    /// Like [`Self::probe`], with this goal for the random runs that precede the search.
    pub fn probe_with(&self, rules: &[Rule], goal: SamplingGoal) -> Vec<BodyTruth> {
        let mut truths = self.sample(rules, goal).truths;
        if self.is_confluent && truths.contains(&BodyTruth::Unknown) {
            self.judge_by_outcome(rules, &mut truths);
        }
        let unknown: Vec<usize> =
            truths.iter().positions(|truth| *truth == BodyTruth::Unknown).collect();
        if unknown.is_empty() {
            return truths;
        }

        debug!(probes = unknown.len(), "searching for the bodies that no random run made true");
        let remaining: Vec<Rule> = unknown.iter().map(|&index| rules[index].clone()).collect();
        let program = with_probes(self.program, &remaining);
        let evidence = self.search(&program, StopCondition::AllDecided, &mut self.limits());
        for (index, status) in unknown.into_iter().zip(&evidence.properties) {
            truths[index] = match status {
                KnownStatus::Fails(_) => BodyTruth::Sometimes(0),
                KnownStatus::Holds(_) if evidence.stop_reason.is_none() => BodyTruth::Never,
                KnownStatus::Holds(_) | KnownStatus::Open => BodyTruth::Unknown,
            };
        }
        truths
    }

    /// Decides the unknown bodies that depend only on the outcome.
    fn judge_by_outcome(&self, rules: &[Rule], truths: &mut [BodyTruth]) {
        let outputs = self.program.outputs.clone();
        let program = Program { outputs, ..with_probes(self.program, rules) };
        let properties = truths
            .iter()
            .positions(|truth| *truth == BodyTruth::Unknown)
            .filter(|&index| follows_from_outcome(&program, index, self.reductions.mutation))
            .collect();
        let goals = Goals { outcome: false, properties };
        if goals.is_empty() {
            return;
        }

        let Some(evidence) = judge_one_run(&program, &goals, &self.limits()) else { return };
        for index in goals.properties {
            let is_never_true = evidence.properties[index].holds();
            truths[index] = if is_never_true { BodyTruth::Never } else { BodyTruth::Sometimes(0) };
        }
    }

    /// Checks goals of a variant of the program within the limits of a probe, and replays any
    /// counterexample. Returns `None` if a rule fails.
    pub fn decide(&self, variant: &Program, goals: Goals) -> Option<Verdict> {
        let analysis = classifier::analyze(variant);
        let problem = Problem { goals, ..Problem::new(variant, &analysis) };
        let options = ExhaustiveOptions {
            reductions: self.reductions,
            shortens_runs: false,
            ..ExhaustiveOptions::DEFAULT
        };
        let plan = Plan::CHECK.without_theorems().with_search_options(options);
        let answer = decide(&problem, plan, &self.limits(), &mut |_| ());
        answer.ok().map(|answer| answer.verdict)
    }

    /// Returns whether the body of some rule is ever true. Unlike [`Self::probe`], this gives up
    /// only at a limit of the user.
    ///
    /// # Errors
    /// Returns that limit.
    pub fn is_any_ever_true(&self, rules: &[Rule]) -> Result<bool, Bound> {
        let sampled = self.sample(rules, SamplingGoal::FirstHits).truths;
        let has_hit = sampled.iter().any(|&truth| truth != BodyTruth::Unknown);
        if has_hit || rules.is_empty() {
            return Ok(has_hit);
        }

        let program = with_probes(self.program, rules);
        let evidence = self.search(&program, StopCondition::Violated, &mut self.budget.clone());
        if evidence.has_open_property() && !evidence.has_violation() {
            return Err(evidence.bound().unwrap_or(Bound::Copies));
        }
        Ok(evidence.has_violation())
    }

    /// Like [`Self::probe`], but with random runs only.
    pub fn sample(&self, rules: &[Rule], goal: SamplingGoal) -> SampledProbes {
        if rules.is_empty() {
            return SampledProbes::default();
        }

        let program = with_probes(self.program, rules);
        let mut sampler = self.sampler(&program, goal);
        while sampler.can_go_on() && sampler.error.is_none() {
            if goal != SamplingGoal::Counts && sampler.hits().iter().all(Option::is_some) {
                break;
            }
            sampler.take_run();
        }

        let truths =
            sampler.hits().iter().map(|hits| hits.map_or(BodyTruth::Unknown, BodyTruth::Sometimes));
        SampledProbes { truths: truths.collect(), steps: sampler.violating_steps() }
    }

    /// For each body and variable in `columns`, collects the values with which the variable matches
    /// the atoms of the body in any run, until `is_enough` accepts them. Returns `None` if a limit
    /// is reached first.
    ///
    /// Each round has probes for "the variable has a value that is not known yet", and reads such
    /// values from a run that violates one. So all values are real, and none is missing once a
    /// search shows that these probes hold.
    pub fn values(
        &self,
        columns: &[(Rule, VariableId)],
        is_enough: impl Fn(&VariableValues) -> bool,
    ) -> Option<VariableValues> {
        let variables: Vec<VariableId> = columns.iter().map(|(_, variable)| *variable).collect();
        let mut values: VariableValues =
            variables.iter().map(|&variable| (variable, BTreeSet::new())).collect();
        let mut budget = self.limits();

        for _ in 0..MAX_ROUNDS {
            if columns.is_empty() || is_enough(&values) {
                return Some(values);
            }

            let bodies: Vec<Rule> = columns
                .iter()
                .map(|(body, variable)| excluding_values(body, *variable, &values[variable]))
                .collect();
            let mut program = without_goals(self.program, &bodies);
            for (body, &variable) in bodies.iter().zip(&variables) {
                add_probe(&mut program, body, Some(variable));
            }
            let runs = self.find_violations(&program, &mut budget)?;
            if runs.is_empty() {
                return Some(values);
            }

            for (index, run) in runs {
                let new_values =
                    probed_values(&program, &program.properties[index], &run, &budget)?;
                values.get_mut(&variables[index])?.extend(new_values);
            }
        }
        None
    }

    /// Returns runs for some violated probes, each with the index of its probe. There are none only
    /// if all probes hold. Returns `None` if a limit is reached first.
    fn find_violations(
        &self,
        program: &Program,
        budget: &mut Budget,
    ) -> Option<Vec<(usize, Schedule)>> {
        let mut sampler = self.sampler(program, SamplingGoal::FirstHits);
        sampler.seeks_violation.fill(true);
        let mut runs = sampler.sample(usize::MAX);
        if !runs.is_empty() {
            return Some(runs);
        }

        let evidence = self.search(program, StopCondition::Refuted, budget);
        let is_complete = evidence.stop_reason.is_none() && !evidence.has_open_property();
        for (index, status) in evidence.properties.into_iter().enumerate() {
            if let KnownStatus::Fails(run) = status {
                runs.push((index, run));
            }
        }
        if is_complete || !runs.is_empty() { Some(runs) } else { None }
    }

    /// Returns the limits that all searches for one call share.
    fn limits(&self) -> Budget {
        let at_least = SMALL_SEARCH / self.program.step_cost();
        let transitions = self.transitions.saturating_mul(SEARCH_FACTOR).max(at_least);
        Budget {
            max_transitions: transitions.min(self.budget.max_transitions),
            max_facts: MAX_FACTS.min(self.budget.max_facts),
            ..self.budget.with_half_the_time()
        }
    }

    fn sampler<'p>(&self, program: &'p Program, goal: SamplingGoal) -> Sampler<'p> {
        let factor = if goal == SamplingGoal::EasyHits { 1 } else { STEPS_PER_TRANSITION };
        let steps = self.transitions.saturating_mul(factor).clamp(MIN_STEPS, MAX_STEPS);
        let steps = steps.max(self.transitions / TRANSITIONS_PER_STEP);
        let budget = Budget { max_states: steps, max_transitions: steps, ..self.limits() };
        Sampler::new(program, &budget)
    }

    /// Searches a program with probes, and deducts the work from `budget`.
    fn search(&self, program: &Program, until: StopCondition, budget: &mut Budget) -> Evidence {
        let plan = Plan::CHECK.until(until).with_search_options(ExhaustiveOptions {
            reductions: self.reductions,
            // Only a caller that stops at a violation looks at its run.
            shortens_runs: until == StopCondition::Refuted,
            ..ExhaustiveOptions::DEFAULT
        });
        let analysis = classifier::analyze(program);
        let problem = Problem::new(program, &analysis).without_outcome();

        let evidence =
            search_without_replay(&problem, plan, None, SchedulerContext::new(budget, &mut |_| ()));
        *budget = budget.after(evidence.statistics.states, evidence.statistics.transitions);
        evidence
    }
}

/// Returns the index of the last step of a run in which the body of `rule` is true. It must not be
/// an observer rule.
pub fn last_step_with(program: &Program, rule: Rule, run: &Schedule) -> Option<usize> {
    let probed = with_probes(program, &[rule]);
    let steps = replay(&probed, run, &Budget::default()).ok()?;
    let probe = probed.properties[0].relation;
    steps.iter().rposition(|step| step.derived.iter().any(|fact| fact.relation == probe))
}

/// Replays a run that violates a probe with a column, and returns the values in that column.
fn probed_values(
    program: &Program,
    probe: &Property,
    run: &Schedule,
    budget: &Budget,
) -> Option<Vec<Value>> {
    let mut simulation = Simulation::new(program, budget);
    let steps = check_violation_in(&mut simulation, run, probe).ok()?.records;

    // The probe of an ordinary rule has its facts in the steps, and that of an observer rule in the
    // last snapshot.
    let snapshot = simulation.snapshot(probe.relation, VisibleNodes::All).ok()?;
    let facts = steps.iter().flat_map(|step| &step.derived).chain(snapshot.iter().flatten());
    let probe_facts = facts.filter(|fact| fact.relation == probe.relation);
    Some(probe_facts.filter_map(|fact| fact.values.last().copied()).collect())
}

/// Returns `body` with its conditions replaced by `variable != value` for each of these values.
fn excluding_values(body: &Rule, variable: VariableId, values: &BTreeSet<Value>) -> Rule {
    let differs = |&value: &Value| Condition::Compare {
        comparator: Comparator::Ne,
        left: Expr::Variable(variable),
        right: Expr::Constant(value),
        checked: false,
        span: body.span,
    };
    Rule { conditions: values.iter().map(differs).collect(), ..body.clone() }
}

/// Returns `program` with a probe for each rule as its only goals.
fn with_probes(program: &Program, rules: &[Rule]) -> Program {
    let mut probed = without_goals(program, rules);
    for rule in rules {
        add_probe(&mut probed, rule, None);
    }
    probed
}

/// Returns `program` without its goals, ready to get probes for `rules`.
fn without_goals(program: &Program, rules: &[Rule]) -> Program {
    let mut probed = Program {
        properties: Vec::new(),
        outputs: Vec::new(),
        choices: Vec::new(),
        ..program.clone()
    };
    // Observer rules and history serve only properties, so they can go unless a probe is an
    // observer rule.
    if !rules.iter().any(|rule| is_observer_rule(program, rule)) {
        probed.observers = Vec::new();
        probed.environment.history = Vec::new();
        probed.environment.crashed = None;
    }
    probed
}

/// Adds `probe(column) :- body;` for the body of `rule`, and the property `never probe;`.
fn add_probe(program: &mut Program, rule: &Rule, column: Option<VariableId>) {
    let span = rule.span;
    let observer = is_observer_rule(program, rule);
    let terms = match column {
        Some(variable) => vec![HeadTerm::Expr(Expr::Variable(variable))],
        None => Vec::new(),
    };

    let name = format!("probe {}", program.relations.len());
    let relation =
        program.add_relation(Relation { observer, ..Relation::derived(name, terms.len(), span) });
    program.properties.push(Property { kind: PropertyKind::Never, relation, span, promise: None });

    let mut head = Head { relation, destination: Destination::Here, terms, span };
    if !observer {
        program.rules.push(Rule { kind: RuleKind::Deductive, head, ..rule.clone() });
        return;
    }

    // The head of an observer rule starts with its location, and a probe has none.
    head.terms.insert(0, HeadTerm::Expr(Expr::Constant(NOWHERE)));
    program.environment.unlocated.push(relation);
    let is_history_rule = rule.kind == RuleKind::Inductive;
    if is_history_rule {
        program.environment.history.push(relation);
    }
    program.observers.push(Rule { head, ..rule.clone() });
}

fn is_observer_rule(program: &Program, rule: &Rule) -> bool {
    program.is_observer(rule.head.relation)
}
