//! Searches for a bad fault set that a specification allows.
//!
//! The rounds are unrolled into a circuit ([`crate::unroll`]). The search repeats these steps:
//!
//! 1. Take a hypothesis: a fault set that is not excluded yet, the smallest first
//!    ([`crate::hypotheses`]).
//! 2. Evaluate the run with this fault set.
//! 3. If the run is bad, look for a smaller bad fault set within it, until there is none.
//! 4. If the run is good, learn from it. Each goal was met for a reason, which is a set of switches
//!    ([`crate::lineage`]). Every fault set that agrees on these switches meets the goal, too, so
//!    it is covered for this goal.
//!
//! The goals are that each `pre` tuple has its `post` tuple and that no rule fails. If no
//! hypothesis is left, each fault set is covered for every goal. So no fault set is bad, and the
//! specification is certified.
//!
//! After [`MAX_LINEAGE_RUNS`] runs, the solver also gets the circuit as clauses
//! ([`crate::encoding`]). Then hypotheses that the circuit refutes are no longer tried.
//!
//! A certificate depends on these conditions:
//!
//! - The circuit is equivalent to the program. Tests compare it with the reference evaluator.
//! - Each reason is valid. This is checked every time, by evaluating the circuit with all other
//!   switches unknown.
//! - If the circuit was encoded as clauses, they allow every run. Tests compare the results with
//!   brute force.
//! - The solver is right when it reports that no hypothesis is left.
//!
//! A counterexample depends on none of them, because the reference evaluator simulates it before it
//! is reported.

use crate::circuit::{Bounds, Circuit, GateId};
use crate::enumerate::minimal_bad_sets;
use crate::hypotheses::{COUNTED, Hypotheses};
use crate::judge::{Judgement, Tuple, VerdictRule};
use crate::lineage::Supports;
use crate::unroll::{Unrolled, unroll};
use dedalus::program::{Fact, Program};
use semantics::budget::{Bound, Budget};
use semantics::rounds::global::Global;
use semantics::rounds::specification::{FaultSet, Specification};
use semantics::rounds::{Run, RunError, run};
use std::collections::BTreeSet;

/// A question about the fault tolerance of a program.
#[derive(Debug, Clone, Copy)]
pub struct Question {
    /// The faults that may happen.
    pub specification: Specification,
    /// The rule that defines bad runs.
    pub rule: VerdictRule,
    /// Maximum number of minimal counterexamples to find.
    pub most: usize,
    /// Number of runs after which the solver gets the circuit itself. [`MAX_LINEAGE_RUNS`] is a
    /// good value.
    pub max_lineage_runs: u64,
}

/// The recommended value of [`Question::max_lineage_runs`].
///
/// If lineage is sufficient, about ten runs are needed, and rarely a few hundred. But a protocol
/// that sends everything again in each round can be good for more reasons than single runs can
/// enumerate.
pub const MAX_LINEAGE_RUNS: u64 = 400;

/// The result of a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Some fault set leads to a bad outcome.
    Counterexample,
    /// No fault set leads to a bad outcome.
    Certified,
    /// In the failure-free run, `pre` or `post` is empty.
    Vacuous,
    /// The search reached a limit before it found an answer.
    Inconclusive(Bound),
}

impl Verdict {
    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        match self {
            Verdict::Counterexample => "counterexample",
            Verdict::Certified => "certified",
            Verdict::Vacuous => "vacuous",
            Verdict::Inconclusive(_) => "inconclusive",
        }
    }
}

/// A minimal bad fault set: no proper subset is bad.
#[derive(Debug, Clone)]
pub struct Counterexample {
    /// The faults.
    pub faults: FaultSet,
    /// The run with these faults, simulated by the reference evaluator.
    pub run: Run,
    /// The tuples of `pre` that are missing in `post`.
    pub lost: BTreeSet<Tuple>,
}

/// Search statistics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SearchStatistics {
    /// The number of runs, including the failure-free run.
    pub runs: u64,
    /// The number of learned clauses. Each excludes fault sets that meet a goal for the same
    /// reason.
    pub lessons: u64,
    /// The number of calls of the SAT solver.
    pub solver_calls: u64,
    /// The number of circuit gates on which the goals depend.
    pub gates: usize,
    /// The number of circuit inputs on which the goals depend.
    pub switches: usize,
}

/// The answer to a [`Question`].
#[derive(Debug, Clone)]
pub struct Answer {
    /// The verdict.
    pub verdict: Verdict,
    /// The failure-free run.
    pub failure_free: Run,
    /// The criteria by which runs are judged.
    pub judgement: Judgement,
    /// The minimal counterexamples that were found, sorted. There are at most [`Question::most`].
    pub counterexamples: Vec<Counterexample>,
    /// Whether these are all minimal counterexamples.
    pub complete: bool,
    /// Search statistics.
    pub effort: SearchStatistics,
}

impl Answer {
    /// Returns whether the run is bad even without faults.
    pub fn is_bad_without_faults(&self) -> bool {
        self.counterexamples.first().is_some_and(|found| found.faults.is_empty())
    }
}

/// An error that prevents an answer.
#[derive(Debug, Clone)]
pub struct Failure {
    /// The faults of the run that failed.
    pub faults: FaultSet,
    /// The error in that run.
    pub error: RunError,
}

/// Answers a question about a program, which must be resolved for synchronous rounds.
///
/// # Errors
/// Fails if a rule fails with a runtime error in some run.
///
/// # Panics
/// Panics if the circuit and the reference evaluator disagree. This is an internal error, and
/// better than a wrong verdict.
pub fn investigate(
    program: &Program,
    question: &Question,
    budget: &Budget,
) -> Result<Answer, Failure> {
    let global = Global::new(program);
    let specification = &question.specification;
    let by_definition = |faults: &FaultSet| run(program, &global, specification, faults, budget);
    let failure_free = match by_definition(&FaultSet::none()) {
        Ok(run) => run,
        Err(error) => return stopped(program, question, error, FaultSet::none(), None),
    };
    let judgement = Judgement::new(program, question.rule, &failure_free);
    let mut answer = Answer {
        verdict: Verdict::Vacuous,
        counterexamples: Vec::new(),
        complete: true,
        effort: SearchStatistics { runs: 1, ..SearchStatistics::default() },
        judgement,
        failure_free,
    };
    let lost = answer.judgement.lost(&answer.failure_free);
    if answer.judgement.is_vacuous() {
        return Ok(answer);
    }
    if !lost.is_empty() {
        let run = answer.failure_free.clone();
        answer.verdict = Verdict::Counterexample;
        answer.counterexamples.push(Counterexample { faults: FaultSet::none(), run, lost });
        return Ok(answer);
    }
    // The rest of the budget is for the reference evaluator, which simulates the results.
    let share = &budget.search_share();
    if program.first_compound().is_some() {
        let is_bad = |run: &Run| !answer.judgement.lost(run).is_empty();
        let nodes = program.nodes.len();
        let enumerated = match minimal_bad_sets(
            specification,
            nodes,
            question.most,
            &by_definition,
            &is_bad,
            share,
        ) {
            Ok(enumerated) => enumerated,
            Err((faults, error)) => return stopped(program, question, error, faults, Some(answer)),
        };
        answer.effort.runs = enumerated.runs;
        answer.complete = enumerated.bound.is_none() && enumerated.found.len() < question.most;
        answer.verdict = match enumerated.bound {
            _ if !enumerated.found.is_empty() => Verdict::Counterexample,
            Some(bound) => Verdict::Inconclusive(bound),
            None => Verdict::Certified,
        };
        return confirm_all(program, question, answer, enumerated.found, &by_definition);
    }
    let unrolled = match unroll(program, &global, specification, share) {
        Ok(unrolled) => unrolled,
        Err(bound) => {
            answer.verdict = Verdict::Inconclusive(bound);
            answer.complete = false;
            return Ok(answer);
        }
    };
    let mut search = FaultSearch::new(&unrolled, &answer.judgement, specification, share);
    let mut found: Vec<FaultSet> = Vec::new();
    let end = search.run(question.most, question.max_lineage_runs, &mut found);
    answer.effort = search.effort();
    match end {
        Ok(complete) => {
            answer.complete = complete;
            answer.verdict =
                if found.is_empty() { Verdict::Certified } else { Verdict::Counterexample };
        }
        Err(Stop::Bound(bound)) => {
            answer.complete = false;
            answer.verdict = if found.is_empty() {
                Verdict::Inconclusive(bound)
            } else {
                Verdict::Counterexample
            };
        }
        Err(Stop::Errs(faults)) => {
            return match by_definition(&faults) {
                Err(error) => stopped(program, question, error, faults, Some(answer)),
                Ok(_) => panic!(
                    "internal error: a rule errs in the circuit and not by definition, under {faults:?}"
                ),
            };
        }
    }
    confirm_all(program, question, answer, found, &by_definition)
}

/// Adds the counterexamples to the answer, after simulating them with the reference evaluator.
fn confirm_all(
    program: &Program,
    question: &Question,
    mut answer: Answer,
    mut found: Vec<FaultSet>,
    by_definition: &dyn Fn(&FaultSet) -> Result<Run, RunError>,
) -> Result<Answer, Failure> {
    found.sort();
    for faults in found {
        match confirmed(&answer.judgement, &faults, by_definition) {
            Ok(counterexample) => answer.counterexamples.push(counterexample),
            Err(error) => return stopped(program, question, error, faults, Some(answer)),
        }
    }
    Ok(answer)
}

/// Simulates a counterexample with the reference evaluator. Also checks that it is minimal: the run
/// must be good without any one of its faults.
fn confirmed(
    judgement: &Judgement,
    faults: &FaultSet,
    by_definition: &dyn Fn(&FaultSet) -> Result<Run, RunError>,
) -> Result<Counterexample, RunError> {
    let run = by_definition(faults)?;
    let lost = judgement.lost(&run);
    assert!(!lost.is_empty(), "internal error: a counterexample is good by definition: {faults:?}");
    for fault in faults.iter() {
        let fewer = by_definition(&faults.without(fault))?;
        assert!(
            judgement.lost(&fewer).is_empty(),
            "internal error: {faults:?} is bad without {fault:?} too"
        );
    }
    Ok(Counterexample { faults: faults.clone(), run, lost })
}

/// Ends the search after a run that failed. The result is inconclusive if a limit was reached, and
/// otherwise an error in the program.
fn stopped(
    program: &Program,
    question: &Question,
    error: RunError,
    faults: FaultSet,
    so_far: Option<Answer>,
) -> Result<Answer, Failure> {
    let Some(bound) = error.bound() else { return Err(Failure { faults, error }) };
    let empty = Run { rounds: Vec::new(), outcome: BTreeSet::new() };
    let answer = so_far.unwrap_or_else(|| Answer {
        verdict: Verdict::Inconclusive(bound),
        judgement: Judgement::new(program, question.rule, &empty),
        failure_free: empty,
        counterexamples: Vec::new(),
        complete: false,
        effort: SearchStatistics { runs: 1, ..SearchStatistics::default() },
    });
    let verdict = if answer.counterexamples.is_empty() {
        Verdict::Inconclusive(bound)
    } else {
        answer.verdict
    };
    Ok(Answer { verdict, complete: false, ..answer })
}

/// A condition that every good run meets.
#[derive(Debug, Clone, Copy)]
enum Goal {
    /// If the first gate holds, the second one must hold. Without a second gate, the first must not
    /// hold.
    Kept(GateId, Option<GateId>),
    /// The gate must not hold: it says that a rule fails with a runtime error.
    Sound(GateId),
}

enum Stop {
    Bound(Bound),
    /// A rule fails with a runtime error in the run with these faults.
    Errs(FaultSet),
}

impl From<Bound> for Stop {
    fn from(bound: Bound) -> Self {
        Stop::Bound(bound)
    }
}

struct FaultSearch<'b> {
    circuit: Circuit,
    goals: Vec<Goal>,
    hypotheses: Hypotheses,
    budget: &'b Budget,
    effort: SearchStatistics,
}

impl<'b> FaultSearch<'b> {
    fn new(
        unrolled: &Unrolled,
        judgement: &Judgement,
        specification: &Specification,
        budget: &'b Budget,
    ) -> Self {
        let of = |relation| move |(fact, _): &&(Fact, GateId)| Some(fact.relation) == relation;
        let gate_of_post = |values: &Tuple| {
            unrolled
                .outcome
                .iter()
                .filter(of(judgement.post))
                .find(|(fact, _)| fact.values == *values)
                .map(|&(_, gate)| gate)
        };
        let promised = unrolled
            .outcome
            .iter()
            .filter(of(judgement.pre))
            .filter(|(fact, _)| judgement.concerns(&fact.values));
        let kept = promised.map(|(fact, pre)| Goal::Kept(*pre, gate_of_post(&fact.values)));
        let goals: Vec<Goal> =
            kept.chain(unrolled.errs.iter().map(|&gate| Goal::Sound(gate))).collect();
        let roots: Vec<GateId> = goals.iter().flat_map(|goal| goal.gates()).collect();
        let (circuit, number) = unrolled.circuit.cone(&roots);
        let numbered =
            |gate: GateId| number[gate as usize].expect("internal error: a root outside its cone");
        let goals: Vec<Goal> = goals
            .into_iter()
            .map(|goal| match goal {
                Goal::Kept(pre, post) => Goal::Kept(numbered(pre), post.map(numbered)),
                Goal::Sound(gate) => Goal::Sound(numbered(gate)),
            })
            .collect();
        let hypotheses = Hypotheses::new(&circuit, specification, goals.len(), budget);
        let effort = SearchStatistics {
            gates: circuit.len(),
            switches: circuit.switches().count(),
            ..SearchStatistics::default()
        };
        FaultSearch { circuit, goals, hypotheses, budget, effort }
    }

    fn effort(&self) -> SearchStatistics {
        SearchStatistics { solver_calls: self.hypotheses.solver_calls(), ..self.effort }
    }

    /// Finds at most `most` minimal counterexamples. Returns whether these are all.
    fn run(
        &mut self,
        most: usize,
        max_lineage_runs: u64,
        found: &mut Vec<FaultSet>,
    ) -> Result<bool, Stop> {
        let good = self.try_out(&FaultSet::none())?;
        assert!(
            good,
            "internal error: the failure-free run is bad in the circuit and not by definition"
        );
        let mut size = 1;
        let mut is_encoded = false;
        while found.len() < most {
            if self.effort.runs >= max_lineage_runs && !std::mem::replace(&mut is_encoded, true) {
                let goals = self.goals.iter().map(|goal| goal.reasons().collect());
                self.hypotheses.learn_circuit(&self.circuit, goals);
            }
            let hypothesis = match self.hypotheses.next(size)? {
                Ok(hypothesis) => hypothesis,
                Err(true) => return Ok(true),
                Err(false) => {
                    size = if size < COUNTED { size + 1 } else { usize::MAX };
                    continue;
                }
            };
            if self.try_out(&hypothesis)? {
                continue;
            }
            let mut least = hypothesis;
            while let Some(part) = self.hypotheses.part_of(&least)? {
                if !self.try_out(&part)? {
                    least = part;
                }
            }
            self.hypotheses.exclude(&least);
            found.push(least);
        }
        Ok(false)
    }

    /// Evaluates the run of a fault set, learns from it, and returns whether it is good.
    fn try_out(&mut self, faults: &FaultSet) -> Result<bool, Stop> {
        self.budget.check()?;
        self.effort.runs += 1;
        let values = self.circuit.evaluate(faults);
        let holds = |gate: GateId| values[gate as usize];
        if self.goals.iter().any(|goal| matches!(goal, Goal::Sound(gate) if holds(*gate))) {
            return Err(Stop::Errs(faults.clone()));
        }
        let supports = Supports::new(&self.circuit, &values);
        let mut good = true;
        for (at, goal) in self.goals.iter().enumerate() {
            let reasons = goal.reasons().filter(|&(gate, wanted)| holds(gate) == wanted);
            let reason = reasons
                .map(|(gate, wanted)| (supports.of(gate), gate, wanted))
                .min_by_key(|r| r.0.len());
            let Some((support, gate, wanted)) = reason else {
                good = false;
                continue;
            };
            self.check(&support, gate, wanted, &values);
            self.hypotheses.learn(at, &support, &holds);
            self.effort.lessons += 1;
        }
        Ok(good)
    }

    /// Checks that a support is valid, by evaluating the circuit with all other switches unknown.
    fn check(&self, support: &[GateId], gate: GateId, wanted: bool, values: &[bool]) {
        let bounds = self.circuit.bounds(&|switch, _| {
            if support.binary_search(&switch).is_ok() {
                Bounds::known(values[switch as usize])
            } else {
                Bounds::OPEN
            }
        });
        assert!(
            bounds[gate as usize] == Bounds::known(wanted),
            "internal error: a reason that is none"
        );
    }
}

impl Goal {
    fn gates(self) -> impl Iterator<Item = GateId> {
        self.reasons().map(|(gate, _)| gate)
    }

    /// Returns gates with values. The goal is met if one of the gates has its value.
    fn reasons(self) -> impl Iterator<Item = (GateId, bool)> {
        let (first, second) = match self {
            Goal::Kept(pre, post) => ((pre, false), post.map(|post| (post, true))),
            Goal::Sound(gate) => ((gate, false), None),
        };
        std::iter::once(first).chain(second)
    }
}
