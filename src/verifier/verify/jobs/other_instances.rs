//! Looks for a counterexample in other instances: in tiny and random ones that satisfy the
//! assumptions ([`InstanceGenerator`]).
//!
//! An instance that refutes a goal is read again from its text, and decided like any other, so a
//! bug in the generator cannot cause a wrong verdict.

pub(super) mod errors;
mod suggest;

use super::lead_search::LEAD_SEARCH;
use crate::effort;
use crate::family::Family;
use crate::other_instances::RandomCounterexample;
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, JobMethod, Plan};
use crate::problem::{InputDomain, Problem};
use crate::read::ReadResult;
use crate::read::bare::BareProgram;
use crate::scheduler::decide;
use classifier::analyze;
use prover::SimulatedViolation;
use prover::instances::{CandidateAssumption, GeneratedInstance, InstanceGenerator};
use semantics::assumptions::is_excluded;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;
use tracing::info;

/// The maximum number of transitions in the search of one random instance.
const MAX_TRANSITIONS: usize = 1 << 12;

/// The same for an instance that violates a lemma, which is far more likely to refute a goal.
const MAX_TRANSITIONS_AFTER_LEMMA: usize = 1 << 14;

/// The final search of a refuting instance may be this many times as large.
const CONFIRMATION_FACTOR: usize = 16;

/// Generating an instance takes about as long as this many transitions, and so does preparing its
/// search.
const SETUP_WORK: usize = 1 << 10;

/// The random runs after a search that gave up take about as long as this many transitions.
const SIMULATION_WORK: usize = 1 << 16;

/// One in this many random instances has an unusually low integer. They start late, because an
/// instance with ordinary values makes a better counterexample.
const LOW_INTEGER_PERIOD: u64 = 8;
const FIRST_LOW_INTEGER: u64 = 64;

/// The maximum work for shrinking an instance, in transitions.
const MAX_SHRINKING_WORK: usize = 1 << 21;

/// Tries random instances. It supports every feature, because each instance is decided as a problem
/// of its own.
pub(super) const RANDOM_INSTANCES: JobKind = JobKind {
    name: "random instances",
    mechanism: Mechanism::RandomInstances,
    method: JobMethod::Testing,
    supports: |_| true,
    create: |_| Box::new(RandomInstances { size: Size::Any, search: None }),
};

/// Tries the smallest random instances. Most missing assumptions already show with one node of each
/// role, where a search takes a few milliseconds.
pub(super) const TINY_INSTANCES: JobKind = JobKind {
    name: "tiny instances",
    mechanism: Mechanism::TinyInstances,
    create: |_| Box::new(RandomInstances { size: Size::Tiny, search: None }),
    ..RANDOM_INSTANCES
};

/// Returns the problem with the goals that another instance could refute, if there are any, and the
/// program without its instance.
fn refutable_problem<'d>(request: &JobRequest<'_, 'd>) -> Option<(Problem<'d>, &'d BareProgram)> {
    let bare = request.problem.bare?;
    if request.budget.check().is_err() {
        return None;
    }
    let goals = request.unproved_goals();
    if goals.is_empty() {
        return None;
    }
    Some((Problem { goals, ..request.problem.clone() }, bare))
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
    /// `None` until the first request.
    search: Option<RandomSearch<'d>>,
}

impl<'d> Job<'d> for RandomInstances<'d> {
    fn is_ready(&mut self, request: &JobRequest<'_, 'd>) -> bool {
        refutable_problem(request).is_some()
    }

    fn advance(&mut self, request: &JobRequest<'_, 'd>, _: &mut Resources<'_>) -> JobReport {
        let Some((problem, bare)) = refutable_problem(request) else { return JobReport::default() };
        let search = self
            .search
            .get_or_insert_with(|| RandomSearch::new(&problem, bare, request.plan, request.budget));
        // Other jobs may have decided some goals since the search was created.
        search.problem.goals = problem.goals;

        let work_before = search.work_spent.get();
        let seen_before = search.seen.len();
        let failure = search.next_failure(self.size, request.work);
        let mut instances = failure.map(|first| search.look_further(first)).unwrap_or_default();
        instances.random_count = search.seen.len() - seen_before;
        JobReport::new(JobResult::Elsewhere(instances), search.work_spent.get() - work_before)
    }
}

/// An instance that refutes a goal, and is as simple as we could make it.
struct Failure {
    instance: GeneratedInstance,
    counterexample: RandomCounterexample,
}

/// A search of random instances that can be continued.
struct RandomSearch<'s> {
    problem: Problem<'s>,
    bare: &'s BareProgram,
    /// The plan of the whole problem.
    plan: Plan,
    /// The limits for each instance.
    budget: Budget,
    generator: InstanceGenerator,
    /// The assumptions that could be suggested, once an instance has failed.
    candidates: OnceCell<Vec<CandidateAssumption>>,
    seed: u64,
    /// The texts of the instances so far.
    seen: BTreeSet<String>,
    /// The estimated work so far, in transitions.
    work_spent: Cell<usize>,
}

impl<'s> RandomSearch<'s> {
    /// Prepares a search for the goals of a problem.
    fn new(problem: &Problem<'s>, bare: &'s BareProgram, plan: Plan, budget: &Budget) -> Self {
        let budget = within(budget, MAX_TRANSITIONS);
        let generator = InstanceGenerator::new(problem.proof_task(&problem.goals).program);
        let problem = Problem { inputs: InputDomain::Given, bare: None, ..problem.clone() };
        RandomSearch {
            problem,
            bare,
            plan,
            budget,
            candidates: OnceCell::new(),
            generator,
            seed: 0,
            seen: BTreeSet::new(),
            work_spent: Cell::new(0),
        }
    }

    /// Tries further instances for about as long as `work` transitions would take.
    fn next_failure(&mut self, size: Size, work: usize) -> Option<Failure> {
        let max_work = self.work_after(work);
        while self.may_continue(max_work) {
            let Some(instance) = self.generate_unseen(size) else { continue };
            if !self.try_to_refute(&instance, size) {
                continue;
            }

            // Confirm it first, because time may run out later.
            let Some(original) = self.confirm(instance, size) else {
                info!("discarding an instance, because it refutes nothing when read from its text");
                continue;
            };
            info!(seed = self.seed, "simplifying a random instance that refutes a goal");
            let simple = self.simplify(original.instance.clone(), size);
            return Some(self.confirm(simple, size).unwrap_or(original));
        }
        None
    }

    fn candidates(&self) -> &[CandidateAssumption] {
        self.candidates.get_or_init(|| self.generator.candidate_assumptions())
    }

    fn charge(&self, work: usize) {
        self.work_spent.update(|spent| spent + work);
        effort::note_instances(work);
    }

    /// Returns what [`Self::work_spent`] will be after some work, which `--effort` scales.
    fn work_after(&self, work: usize) -> usize {
        self.work_spent.get().saturating_add(self.plan.effort.of_count(work))
    }

    fn may_continue(&self, max_work: usize) -> bool {
        self.work_spent.get() < max_work && self.budget.check().is_ok()
    }

    /// Returns the instance for the next seed, unless there is none or it was tried before.
    fn generate_unseen(&mut self, size: Size) -> Option<GeneratedInstance> {
        self.seed += 1;
        self.charge(SETUP_WORK);
        let wants_low_integer =
            self.seed >= FIRST_LOW_INTEGER && self.seed.is_multiple_of(LOW_INTEGER_PERIOD);
        let instance = match size {
            Size::Tiny => self.generator.tiny(self.seed)?,
            Size::Any if wants_low_integer => self.generator.with_low_integer(self.seed)?,
            Size::Any => self.generator.instance(self.seed)?,
        };
        let is_new = self.seen.insert(self.generator.text(&instance));
        if is_new { Some(instance) } else { None }
    }

    fn plan_for(&self, size: Size) -> Plan {
        match size {
            Size::Tiny => self.plan.searches_only(),
            Size::Any => self.plan.without_theorems(),
        }
    }

    /// Decides an instance, counts the work, and returns whether some goal fails in it.
    fn try_to_refute(&self, instance: &GeneratedInstance, size: Size) -> bool {
        // If the rules have the value of a role's size, they must be read again with the new one.
        let reread;
        let mut program = &instance.program;
        if program.first_frozen_size().is_some() {
            self.charge(SETUP_WORK);
            reread = self.read(instance);
            let Some((resized, _)) = &reread.program else { return false };
            program = resized;
        }

        let analysis = analyze(program);
        let problem = self.problem.for_instance(program, &analysis);
        // An instance with a runtime error has no answer, and refutes nothing.
        let answer = decide(&problem, self.plan_for(size), &self.budget, &mut |_| ()).ok();

        self.charge(SETUP_WORK);
        if let Some(answer) = &answer {
            let searches = answer.jobs.iter().filter(|job| job.name == LEAD_SEARCH.name);
            self.charge(searches.map(|job| job.work).sum());
        }
        let search_gave_up = answer.as_ref().is_none_or(|answer| answer.known.bound().is_some());
        if search_gave_up && size == Size::Any {
            self.charge(SIMULATION_WORK);
        }

        answer.is_some_and(|answer| answer.verdict.is_negative())
    }

    /// Moves on to [simpler](InstanceGenerator::simpler) instances as long as some goal still
    /// fails.
    fn simplify(&self, mut instance: GeneratedInstance, size: Size) -> GeneratedInstance {
        let max_work = self.work_spent.get() + MAX_SHRINKING_WORK;
        let mut tried = BTreeSet::new();
        'simpler: loop {
            for simpler in self.generator.simpler(&instance.clone(), self.candidates()) {
                if !self.may_continue(max_work) {
                    break;
                }
                let is_new = tried.insert(self.generator.text(&simpler));
                if is_new && self.try_to_refute(&simpler, size) {
                    instance = simpler;
                    continue 'simpler;
                }
            }
            return instance;
        }
    }

    /// Reads an instance from its text, as if the user had written it.
    fn read(&self, instance: &GeneratedInstance) -> ReadResult {
        let text = self.generator.text(instance);
        self.bare.with_instance(&text, &instance.program.sizes_in_instance())
    }

    /// [Reads](Self::read) an instance, and decides it again.
    fn confirm(&self, instance: GeneratedInstance, size: Size) -> Option<Failure> {
        let text = self.generator.text(&instance);
        let plan = self.plan_for(size);
        let counterexample =
            confirm(&self.problem, plan, &text, self.read(&instance), &self.budget)?;
        Some(Failure { instance, counterexample })
    }
}

/// Searches the instance of a run that violates a lemma for a counterexample to the goals.
pub fn refute_on_instance(
    problem: &Problem<'_>,
    plan: Plan,
    run: &SimulatedViolation,
    budget: &Budget,
) -> Option<RandomCounterexample> {
    let text = run.instance.as_deref()?;
    let read = problem.bare?.with_instance(text, &run.program.sizes_in_instance());
    let problem = Problem { inputs: InputDomain::Given, bare: None, ..problem.clone() };
    let budget = within(budget, MAX_TRANSITIONS_AFTER_LEMMA);
    confirm(&problem, plan.without_theorems(), text, read, &budget)
}

fn within(budget: &Budget, max_transitions: usize) -> Budget {
    Budget { max_transitions: budget.max_transitions.min(max_transitions), ..budget.clone() }
}

/// Decides an instance that was read from its text, and returns it if it refutes a goal.
fn confirm(
    problem: &Problem<'_>,
    plan: Plan,
    text: &str,
    read: ReadResult,
    budget: &Budget,
) -> Option<RandomCounterexample> {
    let (program, _) = read.program.as_ref()?;
    if is_excluded(program) {
        return None;
    }

    let max_transitions = CONFIRMATION_FACTOR * budget.max_transitions;
    let larger = Budget { max_transitions, ..budget.clone() };
    let mut family = Family::new(problem, plan, budget);
    let answer = family.decide_case(text, &read, &larger, &mut |_| ()).ok()?;
    family.add_case(text, read, answer);
    let enumeration_limit = None;
    let (answer, refuting) = family.finish(enumeration_limit);
    Some(RandomCounterexample { answer, instance: refuting? })
}
