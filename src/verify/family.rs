//! Decides a problem for many instances of its program: for all small ones, or for all cases of
//! unknown inputs.
//!
//! A goal holds for the family only if it holds in every case, and it fails if it fails in one. An
//! answer can show the runs of one case only. This is the first case with a violation, or else the
//! first one with a divergence.

use crate::answer::{Answer, Basis, GoalStatus, RuntimeFailure, Verdict};
pub use crate::elsewhere::Found;
use crate::knowledge::{ErrorFree, Evidence, Knowledge, Status, StopReason};
use crate::plan::{Plan, Until};
use crate::problem::{Goal, Problem};
use crate::read::Read;
use crate::scheduler::{Context, Storage, decide_in};
use crate::statistics::SearchStatistics;
use analysis::Analysis;
use dedalus::program::Program;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::cell::RefCell;

/// Reading and analyzing a case takes about as long as this many transitions.
const READING: usize = 1 << 9;

/// The random runs after a search that gave up take about as long as this many transitions.
pub(crate) const OPEN: usize = 1 << 16;

/// Sees what happens while the cases of a family are decided. A function sees only the progress.
pub trait Watcher {
    /// Gets the progress of a search.
    fn progress(&mut self, progress: Progress);

    /// Gets the answer so far whenever a counterexample is found, with the text and the program of
    /// its case.
    fn counterexample(&mut self, _answer: &Answer, _text: &str, _read: &Read) {}
}

impl<F: FnMut(Progress)> Watcher for F {
    fn progress(&mut self, progress: Progress) {
        self(progress);
    }
}

/// What is known about the cases so far.
pub(crate) struct Family<'f> {
    problem: &'f Problem<'f>,
    plan: Plan,
    budget: &'f Budget,
    /// The goals that hold in all cases so far.
    holding: Vec<Goal>,
    /// The goals that fail in some case, each with the text of the first one.
    failing: Vec<(Goal, String)>,
    found: Option<(Answer, Found)>,
    /// The first limit that left a goal open in some case.
    bound: Option<Bound>,
    statistics: SearchStatistics,
    cases: usize,
    open_cases: usize,
    /// Whether the remaining cases are left out, because the plan does not need them.
    is_over: bool,
}

impl<'f> Family<'f> {
    pub fn new(problem: &'f Problem<'f>, plan: Plan, budget: &'f Budget) -> Self {
        Family {
            problem,
            plan: Plan { generalizes: false, ..plan },
            budget,
            holding: problem.goals.iter().collect(),
            failing: Vec::new(),
            found: None,
            bound: None,
            statistics: SearchStatistics::default(),
            cases: 0,
            open_cases: 0,
            is_over: false,
        }
    }

    /// Decides the program of one case within `budget`.
    ///
    /// # Errors
    /// If a rule fails with a runtime error, returns it, and the answer with the violations that
    /// were found before.
    pub fn decide(
        &self,
        text: &str,
        read: &Read,
        budget: &Budget,
        watcher: &mut dyn Watcher,
    ) -> Result<Answer, (Box<RuntimeFailure>, Option<Box<Answer>>)> {
        let (program, analysis) = readable(read, text);
        let watcher = RefCell::new(watcher);
        let mut violated = None;
        let context = Context {
            budget,
            storage: Storage::Memory,
            watch: &mut |progress| watcher.borrow_mut().progress(progress),
            on_interim: Some(&mut |answer| {
                if !answer.violations.is_empty() {
                    watcher.borrow_mut().counterexample(&self.interim(answer), text, read);
                    violated = Some(Box::new(answer.clone()));
                }
            }),
        };
        let decided = decide_in(&self.problem.instance(program, analysis), self.plan, context);
        let (answer, _) = decided.map_err(|error| (error, violated))?;

        if self.found.is_none() && matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated)
        {
            watcher.borrow_mut().counterexample(&self.interim(&answer), text, read);
        }
        Ok(answer)
    }

    /// Returns what the counterexamples of one case say about the family. Nothing holds yet, since
    /// later cases may refute it.
    fn interim(&self, answer: &Answer) -> Answer {
        let mut interim = reopened(answer.clone(), self.problem.goals.iter());
        interim.restrictions.clear();
        interim.elsewhere.clone_from(&self.failing);
        interim
    }

    /// Adds the answer for one case, and returns its verdict. With `unsettled`, the program stands
    /// only for a part of the case, because this limit was reached. Then only its counterexamples
    /// count.
    pub fn add(
        &mut self,
        text: &str,
        read: Read,
        answer: Answer,
        unsettled: Option<Bound>,
    ) -> Verdict {
        self.statistics.add(&answer.known.statistics);
        self.cases += 1;
        self.open_cases += usize::from(answer.verdict == Verdict::Inconclusive);
        let limit = if let Basis::Bound(bound) = answer.basis { Some(bound) } else { unsettled };
        self.bound = self.bound.or(limit);
        // If all goals hold and the answer is still inconclusive, a rule may fail in a run that was
        // not searched.
        let is_open = |goal| answer.goal_status(goal) == GoalStatus::Open;
        let counts = unsettled.is_none() && (limit.is_none() || answer.goals.iter().any(is_open));
        self.holding
            .retain(|&goal| counts && matches!(answer.goal_status(goal), GoalStatus::Holds(_)));
        for goal in
            answer.goals.iter().filter(|&goal| answer.goal_status(goal) == GoalStatus::Fails)
        {
            if self.failing.iter().all(|(known, _)| *known != goal) {
                self.failing.push((goal, text.to_string()));
            }
        }
        let verdict = answer.verdict;
        let shown = self.found.as_ref().map(|(answer, _)| answer.verdict);
        self.is_over = !self.plan.search.every_model()
            && match self.plan.until {
                Until::Refuted => !self.failing.is_empty(),
                Until::Violated if verdict == Verdict::Violated => true,
                Until::Violated | Until::AllDecided | Until::AllContested => {
                    self.failing.len() == answer.goals.count()
                }
            };
        match (verdict, shown) {
            (Verdict::Diffluent | Verdict::Violated, None)
            | (Verdict::Violated, Some(Verdict::Diffluent)) => {
                self.found = Some((answer, Found { text: text.to_string(), read }));
            }
            (Verdict::Confluent | Verdict::Holds, _) if unsettled.is_some() => {
                return Verdict::Inconclusive;
            }
            _ => {}
        }
        verdict
    }

    /// Adds a case about which nothing is known, because this limit was reached.
    pub fn leave_open(&mut self, bound: Bound) {
        self.bound.get_or_insert(bound);
        self.holding.clear();
    }

    /// Returns whether no further case is needed.
    pub fn is_over(&self) -> bool {
        self.is_over
    }

    /// Returns the work so far, in transitions. Reading a case, and the runs after a search that
    /// gave up, count too.
    pub fn work(&self) -> usize {
        self.statistics.transitions + self.cases * READING + self.open_cases * OPEN
    }

    /// Returns the first limit that left a goal open in some case.
    pub fn bound(&self) -> Option<Bound> {
        self.bound
    }

    /// Returns the answer, and the case whose runs it shows. `cut` is the limit because of which
    /// cases are missing.
    pub fn finish(self, cut: Option<Bound>) -> (Answer, Option<Found>) {
        let holds = |goal| cut.is_none() && !self.is_over && self.holding.contains(&goal);
        let Some((answer, found)) = self.found else {
            let mut known = Evidence::open(&self.problem.program);
            known.statistics = self.statistics;
            known.cut = self.bound.or(cut).map(StopReason::Bound);
            // Each case has a verdict of its own, for which errors were ruled out.
            known.error_free =
                if known.cut.is_none() { ErrorFree::Observers } else { ErrorFree::None };
            for goal in self.problem.goals.iter().filter(|&goal| holds(goal)) {
                match goal {
                    Goal::Outcome => known.outcome = Status::EXPLORED,
                    Goal::Property(index) => known.properties[index] = Status::EXPLORED,
                }
            }
            return (Answer::new(self.problem, known, Vec::new(), self.budget), None);
        };
        let answer = reopened(answer, self.problem.goals.iter().filter(|&goal| !holds(goal)));
        let mut known = answer.known.into_evidence();
        known.statistics = self.statistics;
        (Answer { known: Knowledge::new(known), elsewhere: self.failing, ..answer }, Some(found))
    }
}

/// Forgets that these goals hold in the case that an answer is about.
fn reopened(answer: Answer, goals: impl Iterator<Item = Goal>) -> Answer {
    let mut known = answer.known.into_evidence();
    for goal in goals {
        match goal {
            Goal::Outcome => reopen(&mut known.outcome),
            Goal::Property(index) => reopen(&mut known.properties[index]),
        }
    }
    Answer { known: Knowledge::new(known), ..answer }
}

fn reopen<C>(status: &mut Status<C>) {
    if status.holds() {
        *status = Status::Open;
    }
}

/// Returns the program that was read with an instance or a valuation.
///
/// # Panics
/// Panics if it has errors. That is an internal error.
pub fn readable<'a>(read: &'a Read, text: &str) -> &'a (Program, Analysis) {
    read.program.as_ref().unwrap_or_else(|| {
        let why: Vec<&str> =
            read.diagnostics.iter().map(|finding| finding.message.as_str()).collect();
        panic!("internal error: a case that cannot be read: {text}: {}", why.join("; "))
    })
}
