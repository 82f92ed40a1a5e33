//! The loop that decides a problem.
//!
//! The exhaustive search is the clock. The methods have a turn before it, whenever it has grown by a quarter, and
//! after it. A search is for the goals that are open when it starts. If one of them is decided meanwhile, the search is
//! dismissed, and a search for the remaining goals follows, which is often much smaller. Work is counted and not timed, so
//! the same problem always gets the same answer.

use crate::answer::{Answer, ReplayedViolation, RuntimeFailure, replay_violation};
use crate::instance::Detail;
use crate::instance::searcher::{Alone, Searcher};
use crate::knowledge::{Knowledge, Status, StopReason};
use crate::methods::{LARGE, Method, Request, Technique, Turn, cross_examined};
use crate::plan::{Plan, Until};
use crate::problem::{Goals, Inputs, Problem};
use crate::simplify::Solver;
use analysis::faultless::is_faultless;
use dedalus::program::{Program, PropertyKind};
use dedalus::schedule::Schedule;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::cell::OnceCell;
use std::ops::{ControlFlow, Range};

/// The number of transitions at which the methods have their first turn beside a search. A smaller search takes only a
/// moment, and finds shortest runs.
const FIRST_TURN: usize = 1 << 13;

/// The effort of one transition ([`Request::effort`]).
const SLOW: usize = 8;

/// A search with this many transitions has taken seconds, so a bug that it has not found is far from the start. Until
/// that search is very long, random runs get this many times their share.
const DEEP: (Range<usize>, usize) = (1 << 21..1 << 24, 4);

/// After a violation that ends the plan, a search goes on up to this many states. It may settle the other goals.
const SHORT: usize = 1 << 9;

/// Where searches run, and who sees their progress.
pub struct Context<'c> {
    /// The limits.
    pub budget: &'c Budget,
    /// Runs the searches.
    pub searcher: &'c mut dyn Searcher,
    /// Sees the progress. Here, [`Progress::violates_invariant`] means that a violation was found and replayed.
    pub watch: &'c mut dyn FnMut(Progress),
    /// Gets the answer so far whenever a violation is found, so that the violation survives the end of the process.
    pub on_violation: &'c mut dyn FnMut(&Answer),
}

/// Decides the goals of a problem in this process.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in a reachable step.
///
/// # Panics
/// Panics if a run does not replay, or if two methods contradict each other. That is an internal error, and better than a
/// wrong verdict.
pub fn decide(
    problem: &Problem<'_>,
    plan: Plan,
    budget: &Budget,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    decide_in(problem, plan, Context { budget, searcher: &mut Alone::default(), watch, on_violation: &mut |_| () })
}

/// Like [`decide`], in a given context.
///
/// # Errors
/// Returns the same errors as [`decide`].
///
/// # Panics
/// Panics like [`decide`].
pub fn decide_in(problem: &Problem<'_>, plan: Plan, context: Context<'_>) -> Result<Answer, Box<RuntimeFailure>> {
    let Context { budget, searcher, watch, on_violation } = context;
    let cells = vec![OnceCell::new(); plan.methods.len()];
    let mut decision = Decision::new(problem, plan, budget, on_violation);
    decision.start(plan.methods.iter(), &cells);
    decision.run(searcher, watch);
    decision.finish()
}

/// Gives the methods of a plan one turn, without a search. Returns the answer if all goals hold for all instances.
pub fn decide_by_rules(problem: &Problem<'_>, plan: Plan, turn: Turn, budget: &Budget) -> Option<Answer> {
    let methods = plan.methods.iter().filter(|method| method.covers_all_instances);
    let (cells, mut ignore) = (vec![OnceCell::new(); plan.methods.len()], |_: &Answer| ());
    let mut decision = Decision::new(problem, plan, budget, &mut ignore);
    decision.start(methods, &cells);
    decision.take_turn(turn);
    problem.goals.iter().all(|goal| decision.known.status(goal).holds()).then(|| decision.into_answer())
}

/// Like [`decide`], but starts with what is known from an answer that refutes nothing. If all methods of the plan reason about
/// the rules alone, there is no search.
///
/// # Errors
/// Returns the same errors as [`decide`].
///
/// # Panics
/// Panics like [`decide`].
pub fn continue_after(
    problem: &Problem<'_>,
    plan: Plan,
    answer: Answer,
    budget: &Budget,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    let (cells, mut ignore) = (vec![OnceCell::new(); plan.methods.len()], |_: &Answer| ());
    let mut decision = Decision::new(problem, plan, budget, &mut ignore);
    decision.known = answer.known;
    decision.examples = answer.examples;
    decision.start(plan.methods.iter(), &cells);
    if plan.methods.iter().all(|method| method.covers_all_instances) {
        decision.take_turn(Turn::Last(decision.known.figures.transitions));
    } else {
        decision.run(&mut Alone::default(), watch);
    }
    decision.finish()
}

struct Decision<'d> {
    problem: &'d Problem<'d>,
    plan: Plan,
    budget: &'d Budget,
    on_violation: &'d mut dyn FnMut(&Answer),
    methods: Vec<Box<dyn Method + 'd>>,
    known: Knowledge,
    /// The replayed runs of the violations in `known`.
    violations: Vec<ReplayedViolation>,
    /// The replayed runs that show its `reachable` properties.
    examples: Vec<ReplayedViolation>,
    /// The number of transitions at which the methods have their next turn.
    next_turn: usize,
    /// See [`Request::effort`].
    effort: usize,
    /// An alarm is ignored in searches with fewer transitions, because an earlier one was false.
    patience: usize,
}

impl<'d> Decision<'d> {
    fn new(problem: &'d Problem<'d>, plan: Plan, budget: &'d Budget, on_violation: &'d mut dyn FnMut(&Answer)) -> Self {
        Decision {
            problem,
            plan,
            budget,
            on_violation,
            methods: Vec::new(),
            known: Knowledge::open(&problem.program),
            violations: Vec::new(),
            examples: Vec::new(),
            next_turn: FIRST_TURN,
            effort: 0,
            patience: 0,
        }
    }

    /// Creates the methods, each with one of the cells.
    fn start(&mut self, methods: impl Iterator<Item = &'d Technique>, cells: &'d [OnceCell<Program>]) {
        self.methods = methods.zip(cells).filter_map(|(method, cell)| method.start(self.problem, cell)).collect();
    }

    /// The main loop.
    fn run(&mut self, searcher: &mut dyn Searcher, watch: &mut dyn FnMut(Progress)) {
        self.take_turn(Turn::First);
        while !self.is_over() {
            let goals = self.agenda();
            let (found, dismissed_at) = self.search(&goals, searcher, watch);
            self.learn(found);
            match dismissed_at {
                Some(_) if self.budget.check().is_err() => break,
                Some(transitions) if self.agenda() == goals => self.patience = 8 * transitions.max(1),
                Some(_) => {}
                // A simplification has ended the search at a violation.
                None if self.known.cut == Some(StopReason::Dismissed) && self.agenda() != goals => {}
                None => break,
            }
        }
        if self.may_hide_error() {
            let (found, _) = self.search(&Goals::default(), searcher, watch);
            self.learn(found);
        }
        self.take_turn(Turn::Last(self.known.figures.transitions));
    }

    /// Returns whether single runs have answered all goals, although a rule may fail in another run. A program with such an
    /// error has no answer, so a search without goals has to look for it.
    fn may_hide_error(&self) -> bool {
        let has_only_examples = !self.examples.is_empty() && self.examples.len() == self.problem.goals.count();
        has_only_examples && !self.must_stop() && !is_faultless(&self.problem.program)
    }

    /// Lets each method that is due do its share of work.
    fn take_turn(&mut self, turn: Turn) {
        for index in 0..self.methods.len() {
            let Decision { problem, plan, ref known, effort, budget, .. } = *self;
            let request = Request { problem, plan, known, turn, effort, budget };
            if !self.must_stop() && self.methods[index].is_due(&request) {
                let found = self.methods[index].advance(&request);
                let found = cross_examined(found, &request);
                self.learn(found);
            }
        }
    }

    /// Searches the runs for `goals`. Also returns the size of the search if it was dismissed.
    fn search(
        &mut self,
        goals: &Goals,
        searcher: &mut dyn Searcher,
        watch: &mut dyn FnMut(Progress),
    ) -> (Knowledge, Option<usize>) {
        let program = &*self.problem.program;
        let before = self.known.figures;
        let mut options = self.plan.search;
        if self.plan.until == Until::AllContested {
            options.detail = options.detail.max(Detail::Facts);
        }
        let budget = self.budget.after(before.states, before.transitions);
        let mut dismissed_at = None;
        self.known.cut = None;
        let mut supervisor = |own: Progress| {
            let progress = if before.searches > 0 { own.after(before.states, before.transitions) } else { own };
            // Turns are due at fixed sizes, so a search that resumes from a checkpoint has those of an unbroken one.
            while progress.transitions >= self.next_turn {
                let interval = (1 << self.next_turn.ilog2()) / 4;
                let weight = if DEEP.0.contains(&self.next_turn) { DEEP.1 * SLOW } else { SLOW };
                self.effort += interval * weight;
                self.take_turn(Turn::Beside(self.next_turn));
                self.next_turn += interval;
            }
            watch(Progress { violates_invariant: self.known.has_violation(), ..progress });
            dismissed_at = self.dismisses(goals, own).then_some(own.transitions);
            if dismissed_at.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let found = Solver::new(&budget, options, searcher, &mut supervisor).solve(&goals.program(program));
        (goals.widen(program, found), dismissed_at)
    }

    /// Returns whether a search for `goals` should end.
    fn dismisses(&self, goals: &Goals, progress: Progress) -> bool {
        if self.must_stop() || self.agenda() != *goals {
            return true;
        }
        let is_worth_ending = match self.plan.until {
            Until::Refuted | Until::Violated | Until::AllDecided if goals.count() == 1 => true,
            Until::Refuted | Until::Violated => progress.states >= SHORT,
            Until::AllDecided | Until::AllContested => progress.transitions >= LARGE,
        };
        progress.violates_invariant && is_worth_ending && progress.transitions >= self.patience
    }

    /// Returns what a search would be for: the open goals, and the outcome if its facts or models are to be listed.
    fn agenda(&self) -> Goals {
        let (goals, outcome) = (&self.problem.goals, &self.known.outcome);
        let lists = self.plan.search.every_model() || goals.outcome && self.plan.until == Until::AllContested;
        let properties = goals.properties.iter().copied().filter(|&index| self.known.properties[index].is_open());
        Goals {
            outcome: goals.outcome && outcome.is_open() || lists && !outcome.holds(),
            properties: properties.collect(),
        }
    }

    fn is_over(&self) -> bool {
        let has_no_instance = self.problem.inputs == Inputs::Any && !self.problem.has_instance();
        self.must_stop() || self.agenda().count() == 0 || has_no_instance
    }

    /// Returns whether no more work is wanted or possible, although goals may be open.
    fn must_stop(&self) -> bool {
        let is_refuted = match self.plan.until {
            Until::Refuted => self.known.has_violation() || self.known.outcome.fails(),
            Until::Violated => self.known.has_violation() || self.known.outcome.fails() && self.has_only_keys_left(),
            Until::AllDecided | Until::AllContested => false,
        };
        is_refuted || matches!(self.known.cut, Some(StopReason::RuntimeError { .. } | StopReason::Bound(Bound::Facts)))
    }

    /// Returns whether some properties are open, and all of them are implicit keys of tables.
    fn has_only_keys_left(&self) -> bool {
        let program = &self.problem.program;
        let open = self.agenda().properties;
        !open.is_empty() && open.iter().all(|&index| program.is_implicit_key(&program.properties[index]))
    }

    /// Adds what a method or a search has found. A run counts only after its replay.
    fn learn(&mut self, mut found: Knowledge) {
        let (program, replayed) = (&*self.problem.program, self.violations.len());
        for (index, example) in std::mem::take(&mut found.examples) {
            if let Err(bound) = self.learn_example(index, &example) {
                found.properties[index] = Status::Open;
                found.cut = StopReason::worse(found.cut.take(), Some(StopReason::Bound(bound)));
            }
        }
        for (index, status) in found.properties.iter_mut().enumerate() {
            let Status::Fails(schedule) = status else { continue };
            if program.properties[index].kind == PropertyKind::Reachable {
                continue;
            }
            if self.known.properties[index].fails() {
                *status = Status::Open;
                continue;
            }
            match replay_violation(program, index, schedule, self.budget) {
                Ok(violation) => {
                    schedule.clone_from(&violation.schedule);
                    self.violations.push(violation);
                }
                Err(bound) => {
                    *status = Status::Open;
                    found.cut = StopReason::worse(found.cut.take(), Some(StopReason::Bound(bound)));
                }
            }
        }
        self.known.merge(found);
        if self.violations.len() > replayed {
            let so_far = Knowledge { properties: self.known.properties.clone(), ..Knowledge::default() };
            let so_far = Knowledge { cut: Some(StopReason::Dismissed), figures: self.known.figures, ..so_far };
            (self.on_violation)(&Answer::new(self.problem, so_far, self.violations.clone(), self.budget));
        }
    }

    /// Replays and keeps a run that shows the `reachable` property with this index, unless the known one is as short. A
    /// random run can answer first although the search beside it has already passed a shorter one.
    fn learn_example(&mut self, index: usize, run: &Schedule) -> Result<(), Bound> {
        let known = self.known.examples.iter().find(|(property, _)| *property == index);
        if known.is_some_and(|(_, known)| known.stem.len() <= run.stem.len()) {
            return Ok(());
        }
        let example = replay_violation(&self.problem.program, index, run, self.budget)?;
        self.known.examples.retain(|(property, _)| *property != index);
        self.known.examples.push((index, example.schedule.clone()));
        self.examples.retain(|known| known.property != example.property);
        self.examples.push(example);
        Ok(())
    }

    fn finish(self) -> Result<Answer, Box<RuntimeFailure>> {
        match self.known.cut {
            Some(StopReason::RuntimeError { error, schedule }) => Err(Box::new(RuntimeFailure { error, schedule })),
            _ => Ok(self.into_answer()),
        }
    }

    fn into_answer(mut self) -> Answer {
        self.known.limit_models(self.plan.search.max_models);
        self.examples.sort_by_key(|example| example.property.span);
        Answer { examples: self.examples, ..Answer::new(self.problem, self.known, self.violations, self.budget) }
    }
}
