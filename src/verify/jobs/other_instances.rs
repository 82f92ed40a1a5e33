//! Looks for a counterexample in other instances: in tiny and random ones that satisfy the
//! assumptions ([`Generator`]), and in all small ones.
//!
//! The instance is read again from its text, and decided like any other. So the generator cannot
//! cause a wrong verdict.

use super::run_axioms::unproved_goals;
use crate::answer::Verdict;
use crate::elsewhere::{Bounds, Counterexample, OtherInstances};
use crate::family::{Family, OPEN};
use crate::instances::search_briefly;
use crate::plan::{Found, Job, Kind, Method, Plan, Report, Request, Resources};
use crate::problem::{Inputs, Problem};
use crate::read::bare::Bare;
use crate::scheduler::decide;
use analysis::analyse;
use prover::instances::{Generator, Instance};
use semantics::assumptions::is_excluded;
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The maximum number of transitions for an instance. Random runs follow if the search needs more.
const MAX_TRANSITIONS: usize = 1 << 12;

/// An instance takes about as long as this many transitions, and as `OPEN` more if it needs random
/// runs.
const SETUP: usize = 1 << 10;

/// The maximum work for shrinking an instance, in transitions.
const SHRINKING: usize = 1 << 21;

/// The maximum size of a small instance.
pub const SMALL: Bounds = Bounds { nodes: 2, values: 2, facts: 3, steps: 1 };

/// The maximum number of states for each small instance.
const SMALL_STATES: usize = 20_000;

/// Each instance is a problem of its own, so these jobs need no argument about features.
pub const RANDOM_INSTANCES: Kind = Kind {
    name: "random instances",
    method: Method::Testing,
    supports: |_| true,
    create: |_| Box::new(RandomInstances { size: Size::Any, search: None }),
};

/// Most missing assumptions show with one node of each role, where a search takes a few
/// milliseconds.
pub const TINY_INSTANCES: Kind = Kind {
    name: "tiny instances",
    create: |_| Box::new(RandomInstances { size: Size::Tiny, search: None }),
    ..RANDOM_INSTANCES
};

pub const SMALL_INSTANCES: Kind =
    Kind { name: "small instances", create: |_| Box::new(SmallInstances), ..RANDOM_INSTANCES };

/// Returns the problem with the goals that another instance could refute, if there are any, and the
/// program without its instance.
fn unproved<'d>(request: &Request<'_, 'd>) -> Option<(Problem<'d>, &'d Bare)> {
    let bare = request.problem.bare.filter(|_| request.budget.check().is_ok())?;
    let goals = unproved_goals(request);
    (goals.count() > 0).then(|| (Problem { goals, ..request.problem.clone() }, bare))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Size {
    /// One or two nodes of each role. Such an instance gets a short search, and no random runs.
    Tiny,
    /// Up to five nodes, or about as many as the program's own instance.
    Any,
}

struct RandomInstances<'d> {
    size: Size,
    search: Option<RandomSearch<'d>>,
}

impl<'d> Job<'d> for RandomInstances<'d> {
    fn is_ready(&mut self, request: &Request<'_, 'd>) -> bool {
        unproved(request).is_some()
    }

    fn advance(&mut self, request: &Request<'_, 'd>, _: &mut Resources<'_>) -> Report {
        let Some((problem, bare)) = unproved(request) else { return Report::default() };
        let search = self.search.get_or_insert_with(|| {
            RandomSearch::new(&problem, bare, self.size, request.plan, request.budget)
        });
        search.problem.goals = problem.goals;
        let start = search.work;
        let seen_before = search.seen.len();
        let counterexample = search.advance(request.work).map(Box::new);
        let found =
            OtherInstances { counterexample, random: search.seen.len() - seen_before, small: None };
        Report { found: Found::Elsewhere(found), work: search.work - start, ..Report::default() }
    }
}

struct SmallInstances;

impl Job<'_> for SmallInstances {
    fn is_ready(&mut self, request: &Request<'_, '_>) -> bool {
        // Small instances have only integers and symbols, and no roles.
        let program = &request.problem.program;
        unproved(request).is_some()
            && program.first_compound().is_none()
            && !Generator::new(program).has_roles()
    }

    fn advance(&mut self, request: &Request<'_, '_>, resources: &mut Resources<'_>) -> Report {
        let Some((problem, bare)) = unproved(request) else { return Report::default() };
        let plan = request.plan.without_theorems();
        let budget = Budget {
            max_states: request.budget.max_states.min(SMALL_STATES),
            ..request.budget.clone()
        };
        let small = search_briefly(
            &problem,
            bare,
            (SMALL, request.work),
            plan,
            &budget,
            &mut resources.watch,
        )
        .ok();
        let work = small.as_ref().map_or(0, |small| small.answer.known.statistics.transitions);
        let found = OtherInstances { small: small.map(Box::new), ..OtherInstances::default() };
        Report { found: Found::Elsewhere(found), work, ..Report::default() }
    }
}

/// A search of random instances that can be continued.
struct RandomSearch<'s> {
    problem: Problem<'s>,
    bare: &'s Bare,
    size: Size,
    plan: Plan,
    budget: Budget,
    generator: Generator,
    seed: u64,
    /// The texts of the instances so far.
    seen: BTreeSet<String>,
    work: usize,
}

impl<'s> RandomSearch<'s> {
    /// Prepares a search for the goals of a problem.
    fn new(problem: &Problem<'s>, bare: &'s Bare, size: Size, plan: Plan, budget: &Budget) -> Self {
        let budget = Budget {
            max_transitions: budget.max_transitions.min(MAX_TRANSITIONS),
            ..budget.clone()
        };
        let generator = Generator::new(&problem.program);
        let problem = Problem { inputs: Inputs::Given, bare: None, ..problem.clone() };
        RandomSearch {
            problem,
            bare,
            size,
            plan: match size {
                Size::Tiny => plan.searches_only(),
                Size::Any => plan.without_theorems(),
            },
            budget,
            generator,
            seed: 0,
            seen: BTreeSet::new(),
            work: 0,
        }
    }

    /// Goes on for about as long as a search with this many transitions.
    fn advance(&mut self, work: usize) -> Option<Counterexample> {
        let end = self.work + work;
        while self.work < end && self.budget.check().is_ok() {
            self.seed += 1;
            self.work += SETUP;
            let instance = match self.size {
                Size::Tiny => self.generator.tiny(self.seed),
                Size::Any => self.generator.instance(self.seed),
            };
            let Some(instance) = instance else { continue };
            if self.seen.insert(self.generator.text(&instance)) && self.refutes(&instance) {
                let smallest = self.shrink(instance);
                if let Some(found) = self.confirm(&smallest) {
                    return Some(found);
                }
            }
        }
        None
    }

    fn refutes(&mut self, Instance { program, .. }: &Instance) -> bool {
        let analysis = analyse(program);
        let answer = decide(
            &self.problem.instance(program, &analysis),
            self.plan,
            &self.budget,
            &mut |_| (),
        )
        .ok();
        let is_cut = answer.as_ref().is_none_or(|answer| answer.known.bound().is_some());
        self.work +=
            SETUP + answer.as_ref().map_or(0, |answer| answer.known.statistics.transitions);
        if is_cut && self.size == Size::Any {
            self.work += OPEN;
        }
        answer
            .is_some_and(|answer| matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated))
    }

    /// Removes nodes and facts as long as a goal fails.
    fn shrink(&mut self, mut instance: Instance) -> Instance {
        let end = self.work + SHRINKING;
        let mut tried = 0;
        loop {
            let smaller: Vec<Instance> = self.generator.smaller(&instance).collect();
            let is_over = |search: &Self| search.work >= end || search.budget.check().is_err();
            // Those that were needed before are probably still needed, so they come last.
            let mut order = (0..smaller.len()).map(|at| (at + tried) % smaller.len());
            let Some(at) = order.find(|&at| !is_over(self) && self.refutes(&smaller[at])) else {
                return instance;
            };
            instance = smaller[at].clone();
            tried = at;
        }
    }

    fn confirm(&self, instance: &Instance) -> Option<Counterexample> {
        let text = self.generator.text(instance);
        let read = self.bare.with(&text);
        let mut family = Family::new(&self.problem, self.plan, &self.budget);
        read.program.as_ref().filter(|(program, _)| !is_excluded(program))?;
        let budget =
            Budget { max_transitions: 16 * self.budget.max_transitions, ..self.budget.clone() };
        let answer = family.decide(&text, &read, &budget, &mut |_| ()).ok()?;
        family.add(&text, read, answer, None);
        let (answer, found) = family.finish(None);
        Some(Counterexample {
            answer,
            found: found?,
            assumption: self.generator.excluding(instance),
        })
    }
}
