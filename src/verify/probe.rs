//! Finds out whether bodies of rules are true in some reachable step, after the questions of a
//! program are decided.
//!
//! Each body gets a *probe*: a rule with this body, for a new relation that no rule reads and that
//! is declared with `never`. Probes change no run. A body is true in some step exactly if its probe
//! is violated.
//!
//! 1. Random runs with exact message counts and without reductions strike off the probes that they
//!    violate. Usually, these are all, and that is much cheaper than a search.
//! 2. A search decides the other probes. Simplifications and reductions preserve `never`, so they
//!    hide no violation.
//!
//! All work is counted and not timed. It depends on the size of the search that answered the
//! questions of the program.

use crate::instance::Options;
use crate::knowledge::{Evidence, Status};
use crate::plan::{Plan, Until};
use crate::problem::Problem;
use crate::scheduler::{Context, gather};
use dedalus::program::environment::NOWHERE;
use dedalus::program::{
    Comparator, Condition, Destination, Expr, Head, HeadTerm, Program, Property, PropertyKind,
    Relation, Rule, RuleKind, Value, VariableId,
};
use dedalus::schedule::Schedule;
use explorer::reduction::Reductions;
use explorer::simulation::Sampler;
use semantics::budget::Budget;
use semantics::replay::replay;
use semantics::simulate::Simulation;
use semantics::violation::violation;
use std::collections::{BTreeMap, BTreeSet};

/// The random runs take this many steps for each transition of the answer, within [`MIN_STEPS`] and
/// [`MAX_STEPS`].
const STEPS_PER_TRANSITION: usize = 8;
const MIN_STEPS: usize = 1 << 8;
const MAX_STEPS: usize = 1 << 13;

/// After a large search, they take one more step for this many transitions, because a second search
/// costs far more.
const TRANSITIONS_PER_STEP: usize = 32;

/// The maximum number of times that [`Prober::values`] looks for more values.
const MAX_ROUNDS: usize = 32;

/// The maximum number of facts in a step. The search for the answer may have left out rules that
/// derive far more.
const MAX_FACTS: usize = 1 << 16;

/// A search with this many transitions takes a moment only.
pub const SMALL: usize = 1 << 15;

/// The searches for probes may be as large as this many searches for the answer. Probes weaken
/// reductions.
const SEARCHES: usize = 4;

/// The values that variables take.
pub type Values = BTreeMap<VariableId, BTreeSet<Value>>;

/// Whether a body is true in some reachable step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Truth {
    /// It is true in this many distinct local steps of the random runs. With 0, only the search has
    /// found such a step.
    Sometimes(usize),
    /// It is true in no step of any run.
    Never,
    /// A limit was reached first.
    Unknown,
}

/// The result of [`Prober::sample`].
#[derive(Debug, Clone, Default)]
pub struct Probed {
    /// The result for each body.
    pub truths: Vec<Truth>,
    /// The number of distinct local steps of the random runs in which some body is true.
    pub steps: usize,
}

/// An instance, and the limits for probing it.
#[derive(Debug, Clone, Copy)]
pub struct Prober<'a> {
    /// The program.
    pub program: &'a Program,
    /// The reductions that a search may use.
    pub reductions: Reductions,
    /// The number of transitions that the answer took.
    pub transitions: usize,
    /// The limits of the user.
    pub budget: &'a Budget,
}

impl Prober<'_> {
    /// Finds out whether the bodies of `rules` are ever true. A head only says whether its rule is
    /// an observer rule.
    pub fn probe(&self, rules: &[Rule]) -> Vec<Truth> {
        let mut truths = self.sample(rules, false).truths;
        if truths.contains(&Truth::Unknown) {
            let open = rules.iter().zip(&mut truths).filter(|(_, truth)| **truth == Truth::Unknown);
            let (rules, open): (Vec<Rule>, Vec<&mut Truth>) =
                open.map(|(rule, truth)| (rule.clone(), truth)).unzip();
            let found = self.search(
                &with_probes(self.program, &rules, &[]),
                Until::AllDecided,
                &mut self.limits(),
            );
            for (truth, status) in open.into_iter().zip(&found.properties) {
                match status {
                    Status::Fails(_) => *truth = Truth::Sometimes(0),
                    Status::Holds(_) if found.cut.is_none() => *truth = Truth::Never,
                    Status::Holds(_) | Status::Open => {}
                }
            }
        }
        truths
    }

    /// Like [`Self::probe`], but with random runs only. They end as soon as all bodies were true,
    /// except with `counts`.
    pub fn sample(&self, rules: &[Rule], counts: bool) -> Probed {
        if rules.is_empty() {
            return Probed::default();
        }
        let program = with_probes(self.program, rules, &[]);
        let mut sampler = self.sampler(&program);
        let is_done = |sampler: &Sampler<'_>| !counts && !sampler.hits().contains(&None);
        while sampler.can_go_on() && sampler.error.is_none() && !is_done(&sampler) {
            sampler.take_run();
        }
        let truths = sampler
            .hits()
            .iter()
            .map(|hits| hits.map_or(Truth::Unknown, Truth::Sometimes))
            .collect();
        Probed { truths, steps: sampler.violating_steps() }
    }

    /// Collects the values that each variable takes in its body, in any run, until they are enough
    /// for the caller. Returns `None` if a limit is reached first.
    ///
    /// Each round has probes for "the variable has a value that is not known yet", and reads such
    /// values from a run that violates one. So all values are real, and none is missing once a
    /// search shows that these probes hold.
    pub fn values(
        &self,
        columns: &[(Rule, VariableId)],
        is_enough: impl Fn(&Values) -> bool,
    ) -> Option<Values> {
        let variables: Vec<VariableId> = columns.iter().map(|(_, variable)| *variable).collect();
        let mut values: Values =
            variables.iter().map(|&variable| (variable, BTreeSet::new())).collect();
        let mut budget = self.limits();
        for _ in 0..MAX_ROUNDS {
            if columns.is_empty() || is_enough(&values) {
                return Some(values);
            }
            let bodies = columns
                .iter()
                .map(|(body, variable)| excluding(body, *variable, &values[variable]));
            let program = with_probes(self.program, &bodies.collect::<Vec<_>>(), &variables);
            let runs = self.violations(&program, &mut budget)?;
            if runs.is_empty() {
                return Some(values);
            }
            for (index, run) in runs {
                let probe = &program.properties[index];
                let simulation = &mut Simulation::new(&program, &budget);
                let steps = violation(simulation, &run, probe).ok()?.records;
                let observed = simulation.snapshot(probe.relation, false).ok()?;
                let facts =
                    steps.iter().flat_map(|step| &step.derived).chain(observed.iter().flatten());
                let found = facts
                    .filter(|fact| fact.relation == probe.relation)
                    .filter_map(|fact| fact.values.last());
                values.get_mut(&variables[index])?.extend(found);
            }
        }
        None
    }

    /// Returns runs for some violated probes, each with the index of its probe. There are none only
    /// if all probes hold. Returns `None` if a limit is reached first.
    fn violations(&self, program: &Program, budget: &mut Budget) -> Option<Vec<(usize, Schedule)>> {
        let mut sampler = self.sampler(program);
        sampler.seeks.fill(true);
        let mut runs = sampler.sample(usize::MAX);
        if !runs.is_empty() {
            return Some(runs);
        }
        let found = self.search(program, Until::Refuted, budget);
        let is_complete = found.cut.is_none() && !found.has_open_property();
        for (index, status) in found.properties.into_iter().enumerate() {
            if let Status::Fails(run) = status {
                runs.push((index, run));
            }
        }
        (is_complete || !runs.is_empty()).then_some(runs)
    }

    /// Returns the limits for all searches of one question.
    fn limits(&self) -> Budget {
        Budget {
            max_transitions: self
                .transitions
                .saturating_mul(SEARCHES)
                .max(SMALL)
                .min(self.budget.max_transitions),
            max_facts: MAX_FACTS.min(self.budget.max_facts),
            ..self.budget.half()
        }
    }

    fn sampler<'p>(&self, program: &'p Program) -> Sampler<'p> {
        let steps =
            self.transitions.saturating_mul(STEPS_PER_TRANSITION).clamp(MIN_STEPS, MAX_STEPS);
        let steps = steps.max(self.transitions / TRANSITIONS_PER_STEP);
        Sampler::new(
            program,
            &Budget { max_states: steps, max_transitions: steps, ..self.limits() },
        )
    }

    /// Searches a program with probes, and takes the work from `budget`.
    fn search(&self, program: &Program, until: Until, budget: &mut Budget) -> Evidence {
        let plan = Plan::CHECK
            .until(until)
            .searching(Options { reductions: self.reductions, ..Options::DEFAULT });
        let analysis = analysis::analyse(program);
        let problem = Problem::new(program, &analysis).without_outcome();
        let found = gather(&problem, plan, None, Context::new(budget, &mut |_| ()));
        *budget = budget.after(found.statistics.states, found.statistics.transitions);
        found
    }
}

/// Returns the index of the last step of a run in which the body of `rule` is true. It must not be
/// an observer rule.
pub fn last_step_with(program: &Program, rule: Rule, run: &Schedule) -> Option<usize> {
    let probed = with_probes(program, &[rule], &[]);
    let steps = replay(&probed, run, &Budget::default()).ok()?;
    steps.iter().rposition(|step| {
        step.derived.iter().any(|fact| fact.relation == probed.properties[0].relation)
    })
}

/// Returns `body` with the condition that `variable` has none of these values.
fn excluding(body: &Rule, variable: VariableId, values: &BTreeSet<Value>) -> Rule {
    let differs = |&value: &Value| Condition::Compare {
        comparator: Comparator::Ne,
        left: Expr::Variable(variable),
        right: Expr::Constant(value),
        checked: false,
        span: body.span,
    };
    Rule { conditions: values.iter().map(differs).collect(), ..body.clone() }
}

/// Returns `program` with a probe for each rule as its only questions. If `shown` is not empty, it
/// has a variable for each rule, which becomes the column of the probe.
fn with_probes(program: &Program, rules: &[Rule], shown: &[VariableId]) -> Program {
    let mut probed = Program {
        properties: Vec::new(),
        outputs: Vec::new(),
        choices: Vec::new(),
        ..program.clone()
    };
    let is_observer = |rule: &Rule| program.relation(rule.head.relation).observer;
    if !rules.iter().any(is_observer) {
        probed.observers = Vec::new();
        probed.environment.history = Vec::new();
        probed.environment.crashed = None;
    }
    for (index, rule) in rules.iter().enumerate() {
        let terms: Vec<_> = shown
            .get(index)
            .map(|&column| HeadTerm::Expr(Expr::Variable(column)))
            .into_iter()
            .collect();
        let observer = is_observer(rule);
        let span = rule.span;
        let name = format!("probe {}", probed.relations.len());
        let relation = probed
            .add_relation(Relation { observer, ..Relation::derived(name, terms.len(), span) });
        probed.properties.push(Property {
            kind: PropertyKind::Never,
            relation,
            span,
            promise: None,
        });
        let mut head = Head { relation, destination: Destination::Here, terms, span };
        if observer {
            head.terms.insert(0, HeadTerm::Expr(Expr::Constant(NOWHERE)));
            probed.environment.unlocated.push(relation);
            probed
                .environment
                .history
                .extend((rule.kind == RuleKind::Inductive).then_some(relation));
            probed.observers.push(Rule { head, ..rule.clone() });
        } else {
            probed.rules.push(Rule { kind: RuleKind::Deductive, head, ..rule.clone() });
        }
    }
    probed
}
