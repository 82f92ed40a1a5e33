//! Looks for a counterexample in other instances: in tiny and random ones that satisfy the
//! assumptions ([`InstanceGenerator`]).
//!
//! An instance that refutes a goal is read again from its text, and decided like any other, so a
//! bug in the generator cannot cause a wrong verdict.

use crate::family::Family;
use crate::other_instances::{OtherInstances, RandomCounterexample};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, JobMethod, Plan};
use crate::problem::{InputDomain, Problem};
use crate::read::ReadResult;
use crate::read::bare::BareProgram;
use crate::scheduler::decide;
use analysis::analyze;
use prover::instances::{GeneratedInstance, InstanceGenerator};
use semantics::assumptions::is_excluded;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;
use tracing::info;

/// The maximum number of transitions in the search of one random instance.
const MAX_TRANSITIONS: usize = 1 << 12;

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
        let search = self.search.get_or_insert_with(|| {
            RandomSearch::new(&problem, bare, self.size, request.plan, request.budget)
        });
        // Other jobs may have decided some goals since the search was created.
        search.problem.goals = problem.goals;

        let work_before = search.work_spent;
        let seen_before = search.seen.len();
        let counterexample = search.advance(request.work).map(Box::new);
        let instances =
            OtherInstances { counterexample, random_count: search.seen.len() - seen_before };
        JobReport::new(JobResult::Elsewhere(instances), search.work_spent - work_before)
    }
}

/// A search of random instances that can be continued.
struct RandomSearch<'s> {
    problem: Problem<'s>,
    bare: &'s BareProgram,
    size: Size,
    plan: Plan,
    /// The limits for each instance.
    budget: Budget,
    generator: InstanceGenerator,
    seed: u64,
    /// The texts of the instances so far.
    seen: BTreeSet<String>,
    /// The estimated work so far, in transitions.
    work_spent: usize,
}

impl<'s> RandomSearch<'s> {
    /// Prepares a search for the goals of a problem.
    fn new(
        problem: &Problem<'s>,
        bare: &'s BareProgram,
        size: Size,
        plan: Plan,
        budget: &Budget,
    ) -> Self {
        let budget = Budget {
            max_transitions: budget.max_transitions.min(MAX_TRANSITIONS),
            ..budget.clone()
        };
        let generator = InstanceGenerator::new(problem.proof_task(&problem.goals).program);
        let problem = Problem { inputs: InputDomain::Given, bare: None, ..problem.clone() };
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
            work_spent: 0,
        }
    }

    /// Tries further instances for about as long as `work` transitions would take.
    fn advance(&mut self, work: usize) -> Option<RandomCounterexample> {
        let max_work = self.work_spent + work;
        while self.may_continue(max_work) {
            let Some(instance) = self.generate_unseen() else { continue };
            if !self.try_to_refute(&instance) {
                continue;
            }

            info!(seed = self.seed, "shrinking a random instance that refutes a goal");
            let smallest = self.shrink(instance.clone());
            // Shrinking leaves shared facts at one node, which `assume shared` would then blame.
            let shared = self.generator.with_shared_facts(&smallest);
            let smallest = shared.filter(|shared| self.try_to_refute(shared)).unwrap_or(smallest);
            if let Some(counterexample) = self.confirm(&smallest, &instance) {
                return Some(counterexample);
            }
            info!("discarding the instance, because it refutes nothing when read from its text");
        }
        None
    }

    fn may_continue(&self, max_work: usize) -> bool {
        self.work_spent < max_work && self.budget.check().is_ok()
    }

    /// Returns the instance for the next seed, unless there is none or it was tried before.
    fn generate_unseen(&mut self) -> Option<GeneratedInstance> {
        self.seed += 1;
        self.work_spent += SETUP_WORK;
        let wants_low_integer =
            self.seed >= FIRST_LOW_INTEGER && self.seed.is_multiple_of(LOW_INTEGER_PERIOD);
        let instance = match self.size {
            Size::Tiny => self.generator.tiny(self.seed)?,
            Size::Any if wants_low_integer => self.generator.with_low_integer(self.seed)?,
            Size::Any => self.generator.instance(self.seed)?,
        };
        let is_new = self.seen.insert(self.generator.text(&instance));
        if is_new { Some(instance) } else { None }
    }

    /// Decides an instance, counts the work, and returns whether some goal fails in it.
    fn try_to_refute(&mut self, instance: &GeneratedInstance) -> bool {
        // If the rules have the value of a role's size, they must be read again with the new one.
        let reread;
        let mut program = &instance.program;
        if program.first_frozen_size().is_some() {
            self.work_spent += SETUP_WORK;
            reread = self.read(instance);
            let Some((resized, _)) = &reread.program else { return false };
            program = resized;
        }

        let analysis = analyze(program);
        let problem = self.problem.for_instance(program, &analysis);
        // An instance with a runtime error has no answer, and refutes nothing.
        let answer = decide(&problem, self.plan, &self.budget, &mut |_| ()).ok();

        self.work_spent += SETUP_WORK;
        if let Some(answer) = &answer {
            self.work_spent += answer.known.statistics.transitions;
        }
        let search_gave_up = answer.as_ref().is_none_or(|answer| answer.known.bound().is_some());
        if search_gave_up && self.size == Size::Any {
            self.work_spent += SIMULATION_WORK;
        }

        answer.is_some_and(|answer| answer.verdict.is_negative())
    }

    /// Removes nodes and facts as long as some goal still fails.
    fn shrink(&mut self, mut instance: GeneratedInstance) -> GeneratedInstance {
        let max_work = self.work_spent + MAX_SHRINKING_WORK;
        let mut start = 0;
        loop {
            let smaller: Vec<GeneratedInstance> = self.generator.smaller(&instance).collect();
            let Some(index) = self.find_refuting(&smaller, start, max_work) else {
                return instance;
            };
            instance = smaller[index].clone();
            // The removals before this one have just failed and probably will again, so they come
            // last next time.
            start = index;
        }
    }

    /// Returns the index of a candidate that refutes a goal. Begins at `start`, and wraps around.
    fn find_refuting(
        &mut self,
        candidates: &[GeneratedInstance],
        start: usize,
        max_work: usize,
    ) -> Option<usize> {
        for offset in 0..candidates.len() {
            if !self.may_continue(max_work) {
                break;
            }
            let index = (start + offset) % candidates.len();
            if self.try_to_refute(&candidates[index]) {
                return Some(index);
            }
        }
        None
    }

    /// Reads an instance from its text, as if the user had written it.
    fn read(&self, instance: &GeneratedInstance) -> ReadResult {
        let text = self.generator.text(instance);
        self.bare.with_instance(&text, &instance.program.sizes_in_instance())
    }

    /// [Reads](Self::read) an instance, and decides it again. It was shrunk from `original`.
    fn confirm(
        &self,
        instance: &GeneratedInstance,
        original: &GeneratedInstance,
    ) -> Option<RandomCounterexample> {
        let text = self.generator.text(instance);
        let read = self.read(instance);
        let (program, _) = read.program.as_ref()?;
        if is_excluded(program) {
            return None;
        }

        let max_transitions = CONFIRMATION_FACTOR * self.budget.max_transitions;
        let budget = Budget { max_transitions, ..self.budget.clone() };
        let mut family = Family::new(&self.problem, self.plan, &self.budget);
        let answer = family.decide_case(&text, &read, &budget, &mut |_| ()).ok()?;
        family.add_case(&text, read, answer);
        let enumeration_limit = None;
        let (answer, refuting) = family.finish(enumeration_limit);
        Some(RandomCounterexample {
            answer,
            instance: refuting?,
            assumption: self.generator.assumption_excluding([instance, original]),
        })
    }
}
