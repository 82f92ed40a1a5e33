//! Searches for a bad fault set that a specification allows.
//!
//! The rounds are unrolled into a circuit ([`crate::unroll`]). The search repeats these steps:
//!
//! 1. Take a hypothesis: a fault set that is not excluded yet, the smallest first
//!    ([`crate::hypotheses`]).
//! 2. Evaluate the run with this fault set.
//! 3. If the run is bad, look for a smaller bad fault set within it, until there is none.
//! 4. If the run is good, learn from it. Each goal was met for a reason, which is a set of
//!    *switches*, the circuit's inputs that say which faults happen ([`crate::lineage`]). Every
//!    fault set that agrees on these switches meets the goal, too, so it is covered for this goal.
//!
//! The goals are that each `pre` tuple has its `post` tuple, that the invariants hold, and that no
//! rule fails. If no hypothesis is left, each fault set is covered for every goal. So no fault set
//! is bad, and the specification is certified, unless it is [vacuous](crate::vacuity).
//!
//! This is the loop of the [paper](https://doi.org/10.1145/2723372.2723711). For example, node a
//! sends `log` to b in rounds 1 and 2, and the goal is that b has it in the end. Say that the
//! failure-free run is explained by the first message. The next hypothesis must lose it, but that
//! run is good because of the second message, so a bad fault set must lose both. Omissions are
//! possible only before round EFF. With EFF = 3, losing both is a counterexample. With EFF = 2 and
//! no crashes, the second message cannot be lost, so no hypothesis is left.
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

use crate::circuit::{Circuit, GateId, GateLiteral, TruthBounds};
use crate::enumerate::minimal_bad_sets;
use crate::hypotheses::{Hypotheses, MAX_ORDERED_SIZE, NextHypothesis};
use crate::judge::{RunCriteria, Tuple, VerdictRule};
use crate::keywords::FaultsVerdict;
use crate::lineage::Lineage;
use crate::unroll::{UnrolledProgram, unroll};
use crate::vacuity::{RoundsVacuity, asks_for_faults, faults_can_matter};
use dedalus::program::{Program, RelationId};
use semantics::budget::{Bound, Budget};
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::{FaultSet, Specification};
use semantics::rounds::{RoundError, SynchronousRun, run};
use std::collections::BTreeSet;
use verify::answer::GoalCoverage;

/// A question about the fault tolerance of a program.
#[derive(Debug, Clone, Copy)]
pub struct FaultsQuestion {
    /// The faults that may happen.
    pub specification: Specification,
    /// The rule that defines bad runs.
    pub rule: VerdictRule,
    /// Maximum number of minimal counterexamples to find.
    pub max_counterexamples: usize,
    /// Number of runs after which the solver gets the circuit itself. [`MAX_LINEAGE_RUNS`] is a
    /// good value.
    pub max_lineage_runs: u64,
}

/// The recommended value of [`FaultsQuestion::max_lineage_runs`].
///
/// If lineage is sufficient, about ten runs are needed, and rarely a few hundred. But a protocol
/// that sends everything again in each round can be good for more reasons than single runs can
/// enumerate.
pub const MAX_LINEAGE_RUNS: u64 = 400;

/// The result of a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LdfiVerdict {
    /// Some fault set leads to a bad outcome.
    Counterexample,
    /// No fault set leads to a bad outcome.
    Certified,
    /// Nothing was put to the test.
    Vacuous(RoundsVacuity),
    /// The search reached a limit before it found an answer.
    Inconclusive(Bound),
}

impl LdfiVerdict {
    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        FaultsVerdict::from(self).name()
    }
}

/// A minimal bad fault set: no proper subset is bad.
#[derive(Debug, Clone)]
pub struct FaultCounterexample {
    /// The faults.
    pub faults: FaultSet,
    /// The run with these faults, simulated by the reference evaluator.
    pub run: SynchronousRun,
    /// The tuples of `pre` that are missing in `post`. If there are none, the run violates an
    /// invariant.
    pub lost: BTreeSet<Tuple>,
}

/// Search statistics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FaultSearchStatistics {
    /// The number of runs, including the failure-free run.
    pub runs: u64,
    /// The number of learned clauses. Each excludes fault sets that meet a goal for the same
    /// reason.
    pub learned_clauses: u64,
    /// The number of calls of the SAT solver.
    pub solver_calls: u64,
    /// The number of circuit gates on which the goals depend.
    pub gates: usize,
    /// The number of circuit inputs on which the goals depend.
    pub switches: usize,
}

/// The answer to a [`FaultsQuestion`].
#[derive(Debug, Clone)]
pub struct FaultsAnswer {
    /// The verdict.
    pub verdict: LdfiVerdict,
    /// The failure-free run.
    pub failure_free: SynchronousRun,
    /// The criteria by which runs are judged.
    pub criteria: RunCriteria,
    /// The minimal counterexamples that were found, sorted. There are at most
    /// [`FaultsQuestion::max_counterexamples`].
    pub counterexamples: Vec<FaultCounterexample>,
    /// Whether these are all minimal counterexamples.
    pub complete: bool,
    /// The invariants that were not put to the test, after [`Self::assess_coverage`].
    pub coverage: GoalCoverage,
    /// Search statistics.
    pub statistics: FaultSearchStatistics,
}

impl FaultsAnswer {
    /// Returns whether more rounds may be all that the failure-free run needs.
    pub(crate) fn may_lack_rounds(&self) -> bool {
        let is_bad = self.counterexamples.first().is_some_and(|first| first.faults.is_empty());
        match self.verdict {
            LdfiVerdict::Vacuous(vacuity) => {
                matches!(vacuity, RoundsVacuity::NothingDemanded | RoundsVacuity::NothingAchieved)
            }
            _ => is_bad && self.failure_free.violation.is_none(),
        }
    }

    /// Withdraws a certificate if no fault of its specification can affect a goal.
    pub(crate) fn require_faults(&mut self, program: &Program, specification: &Specification) {
        if self.verdict == LdfiVerdict::Certified
            && !faults_can_matter(program, specification, &self.failure_free)
        {
            self.verdict = LdfiVerdict::Vacuous(RoundsVacuity::NothingToLose);
        }
    }

    /// Ends the search after a run that failed. If it only reached a limit, the counterexamples so
    /// far stand. Any other failure is an error in the program.
    fn interrupted_by(mut self, failure: FailedRun) -> Result<Self, FailedRun> {
        let Some(bound) = failure.error.bound() else { return Err(failure) };
        if self.counterexamples.is_empty() {
            self.verdict = LdfiVerdict::Inconclusive(bound);
        }
        self.complete = false;
        Ok(self)
    }
}

/// An error that prevents an answer.
#[derive(Debug, Clone)]
pub struct FailedRun {
    /// The faults of the run that failed.
    pub faults: FaultSet,
    /// The error in that run.
    pub error: RoundError,
}

/// Answers a question about a program, which must be resolved for synchronous rounds.
///
/// # Errors
/// Fails if a rule fails with a runtime error in some run.
///
/// # Panics
/// Panics if the circuit and the reference evaluator disagree. This is an internal error, and
/// better than a wrong verdict.
///
/// # Example
/// A message that is sent only once can be lost:
///
/// ```
/// use syntax::load::{SourceInput, load};
///
/// let text = r#"
///     send("a", "b")@1;
///     pre("b", 1)@1;
///     pre(N, X)@next :- pre(N, X);
///     post(To, 1)@async :- send(From, To);
///     post(N, X)@next :- post(N, X);
/// "#;
/// let loaded = load(&[SourceInput::Text { name: "once.ded".into(), text: text.into() }]);
/// let options = model::ResolveOptions { synchronous: true, ..Default::default() };
/// let program = model::compile(&loaded, &options).program.unwrap();
///
/// let crash_mode = ldfi::CrashMode::LosesSends;
/// let question = ldfi::FaultsQuestion {
///     specification: ldfi::Specification { eot: 3, eff: 2, crashes: 0, crash_mode },
///     rule: ldfi::VerdictRule::Invariant,
///     max_counterexamples: 1,
///     max_lineage_runs: ldfi::MAX_LINEAGE_RUNS,
/// };
/// let answer = ldfi::investigate(&program, &question, &Default::default()).unwrap();
/// assert_eq!(answer.counterexamples[0].faults.len(), 1);
/// ```
pub fn investigate(
    program: &Program,
    question: &FaultsQuestion,
    budget: &Budget,
) -> Result<FaultsAnswer, FailedRun> {
    let global = &RoundProgram::new(program);
    let investigation = Investigation { program, global, question, budget };
    let failure_free = match investigation.simulate(&FaultSet::none()) {
        Ok(run) => run,
        Err(error) => {
            let failure = FailedRun { faults: FaultSet::none(), error };
            return investigation.initial_answer(SynchronousRun::default()).interrupted_by(failure);
        }
    };

    let mut answer = investigation.initial_answer(failure_free);
    match investigation.decide(&mut answer) {
        Ok(()) => Ok(answer),
        Err(failure) => answer.interrupted_by(failure),
    }
}

/// The arguments of [`investigate`], with the translation of the program to rounds.
struct Investigation<'a> {
    program: &'a Program,
    global: &'a RoundProgram,
    question: &'a FaultsQuestion,
    budget: &'a Budget,
}

/// The minimal bad fault sets of a search, before they are confirmed.
struct Candidates {
    bad_sets: Vec<FaultSet>,
    /// The limit that ended the search, if one did.
    bound: Option<Bound>,
}

impl Investigation<'_> {
    /// Simulates a fault set with the reference evaluator.
    fn simulate(&self, faults: &FaultSet) -> Result<SynchronousRun, RoundError> {
        run(self.program, self.global, &self.question.specification, faults, self.budget)
    }

    /// Returns the answer before any search. Its verdict is a placeholder.
    fn initial_answer(&self, failure_free: SynchronousRun) -> FaultsAnswer {
        FaultsAnswer {
            verdict: LdfiVerdict::Vacuous(RoundsVacuity::NothingDemanded),
            criteria: RunCriteria::new(self.program, self.question.rule, &failure_free),
            failure_free,
            counterexamples: Vec::new(),
            complete: true,
            coverage: GoalCoverage::default(),
            statistics: FaultSearchStatistics { runs: 1, ..FaultSearchStatistics::default() },
        }
    }

    /// Fills in the verdict, the counterexamples and the statistics of an initial answer.
    fn decide(&self, answer: &mut FaultsAnswer) -> Result<(), FailedRun> {
        if answer.criteria.achieves_nothing() && answer.failure_free.violation.is_none() {
            answer.verdict = LdfiVerdict::Vacuous(RoundsVacuity::NothingAchieved);
            return Ok(());
        }
        if answer.criteria.is_bad(&answer.failure_free) {
            let lost = answer.criteria.missing_tuples(&answer.failure_free);
            let run = answer.failure_free.clone();
            answer.verdict = LdfiVerdict::Counterexample;
            answer.counterexamples.push(FaultCounterexample {
                faults: FaultSet::none(),
                run,
                lost,
            });
            return Ok(());
        }

        // The rest of the budget is for confirming the counterexamples.
        let budget = self.budget.search_share();
        let Candidates { mut bad_sets, bound } =
            self.search(&answer.criteria, &budget, &mut answer.statistics)?;
        answer.complete = bound.is_none() && bad_sets.len() < self.question.max_counterexamples;
        answer.verdict = if !bad_sets.is_empty() {
            LdfiVerdict::Counterexample
        } else if let Some(bound) = bound {
            LdfiVerdict::Inconclusive(bound)
        } else {
            self.verdict_on_good_runs(answer, &budget)?
        };
        if asks_for_faults(&self.question.specification) {
            answer.require_faults(self.program, &self.question.specification);
        }

        bad_sets.sort();
        for faults in bad_sets {
            let counterexample = self
                .confirm(&answer.criteria, &faults)
                .map_err(|error| FailedRun { faults, error })?;
            answer.counterexamples.push(counterexample);
        }
        Ok(())
    }

    /// Given that all runs are good, decides whether `pre` demands anything of one of them. If it
    /// does not without faults, we search for a run that would be bad if `post` were empty.
    fn verdict_on_good_runs(
        &self,
        answer: &FaultsAnswer,
        budget: &Budget,
    ) -> Result<LdfiVerdict, FailedRun> {
        let criteria = answer.criteria.without_post();
        if criteria.is_bad(&answer.failure_free) {
            return Ok(LdfiVerdict::Certified);
        }

        let question = &FaultsQuestion { max_counterexamples: 1, ..*self.question };
        let Candidates { bad_sets, bound } = Investigation { question, ..*self }.search(
            &criteria,
            budget,
            &mut FaultSearchStatistics::default(),
        )?;
        Ok(match bound {
            _ if !bad_sets.is_empty() => LdfiVerdict::Certified,
            Some(bound) => LdfiVerdict::Inconclusive(bound),
            None => LdfiVerdict::Vacuous(RoundsVacuity::NothingDemanded),
        })
    }

    /// Searches for bad fault sets. The failure-free run must be good.
    fn search(
        &self,
        criteria: &RunCriteria,
        budget: &Budget,
        statistics: &mut FaultSearchStatistics,
    ) -> Result<Candidates, FailedRun> {
        if self.program.first_compound().is_some() {
            tracing::info!("enumerating fault sets, because circuits support no compound values");
            self.enumerate(criteria, budget, statistics)
        } else {
            self.search_circuit(criteria, budget, statistics)
        }
    }

    fn enumerate(
        &self,
        criteria: &RunCriteria,
        budget: &Budget,
        statistics: &mut FaultSearchStatistics,
    ) -> Result<Candidates, FailedRun> {
        let enumeration = minimal_bad_sets(
            &self.question.specification,
            self.program.nodes.len(),
            self.question.max_counterexamples,
            &|faults| self.simulate(faults),
            &|run| criteria.is_bad(run),
            budget,
        )?;
        statistics.runs = enumeration.runs;
        Ok(Candidates { bad_sets: enumeration.bad_sets, bound: enumeration.bound })
    }

    fn search_circuit(
        &self,
        criteria: &RunCriteria,
        budget: &Budget,
        statistics: &mut FaultSearchStatistics,
    ) -> Result<Candidates, FailedRun> {
        let specification = &self.question.specification;
        let mut bad_sets = Vec::new();
        let unrolled = match unroll(self.program, self.global, specification, budget) {
            Ok(unrolled) => unrolled,
            Err(bound) => return Ok(Candidates { bad_sets, bound: Some(bound) }),
        };
        tracing::debug!(?specification, gates = unrolled.circuit.len(), "unrolled the rounds");

        let mut search = FaultSearch::new(&unrolled, criteria, specification, budget);
        let result = search.run(self.question, &mut bad_sets);
        *statistics = search.statistics();
        match result {
            Ok(()) => Ok(Candidates { bad_sets, bound: None }),
            Err(Stop::Bound(bound)) => Ok(Candidates { bad_sets, bound: Some(bound) }),
            Err(Stop::RuntimeError(faults)) => match self.simulate(&faults) {
                Err(error) => Err(FailedRun { faults, error }),
                Ok(_) => panic!(
                    "internal error: a rule errs in the circuit and not by definition, \
                     under {faults:?}"
                ),
            },
        }
    }

    /// Simulates a counterexample with the reference evaluator. Also checks that it is minimal: the
    /// run must be good without any one of its faults.
    fn confirm(
        &self,
        criteria: &RunCriteria,
        faults: &FaultSet,
    ) -> Result<FaultCounterexample, RoundError> {
        let run = self.simulate(faults)?;
        let lost = criteria.missing_tuples(&run);
        assert!(
            criteria.is_bad(&run),
            "internal error: a counterexample is good by definition: {faults:?}"
        );

        for fault in faults.iter() {
            let run_without = self.simulate(&faults.without(fault))?;
            assert!(
                !criteria.is_bad(&run_without),
                "internal error: {faults:?} is bad without {fault:?} too"
            );
        }
        Ok(FaultCounterexample { faults: faults.clone(), run, lost })
    }
}

/// A condition that every good run meets.
#[derive(Debug, Clone, Copy)]
enum Goal {
    /// If a tuple is in `pre`, it is in `post`. There is no gate for `post` if no run derives the
    /// tuple.
    PreImpliesPost { pre: GateId, post: Option<GateId> },
    /// This gate, which says that a rule fails with a runtime error, does not hold.
    NoError(GateId),
    /// This gate, which says that a round violates an invariant, does not hold.
    NoViolation(GateId),
}

/// Returns a goal for each tuple that may be in `pre`, and each possible error or violation.
fn goals(unrolled: &UnrolledProgram, criteria: &RunCriteria) -> Vec<Goal> {
    let facts_of = |relation: Option<RelationId>| {
        unrolled.outcome.iter().filter(move |(fact, _)| Some(fact.relation) == relation)
    };
    let mut goals = Vec::new();
    for (pre_fact, pre) in facts_of(criteria.pre) {
        if criteria.is_checked(&pre_fact.values) {
            let post = facts_of(criteria.post)
                .find(|(fact, _)| fact.values == pre_fact.values)
                .map(|&(_, gate)| gate);
            goals.push(Goal::PreImpliesPost { pre: *pre, post });
        }
    }
    goals.extend(unrolled.error_gates.iter().copied().map(Goal::NoError));
    goals.extend(unrolled.violation_gates.iter().copied().map(Goal::NoViolation));
    goals
}

/// A run is good if it meets all goals.
#[derive(PartialEq)]
enum RunVerdict {
    Good,
    Bad,
}

/// Why a search ends prematurely.
enum Stop {
    Bound(Bound),
    /// A rule fails with a runtime error in the run with these faults.
    RuntimeError(FaultSet),
}

impl From<Bound> for Stop {
    fn from(bound: Bound) -> Self {
        Stop::Bound(bound)
    }
}

/// The loop of hypotheses and runs, on the part of the circuit that the goals depend on.
struct FaultSearch<'b> {
    circuit: Circuit,
    goals: Vec<Goal>,
    hypotheses: Hypotheses,
    budget: &'b Budget,
    statistics: FaultSearchStatistics,
}

impl<'b> FaultSearch<'b> {
    fn new(
        unrolled: &UnrolledProgram,
        criteria: &RunCriteria,
        specification: &Specification,
        budget: &'b Budget,
    ) -> Self {
        let goals = goals(unrolled, criteria);
        let roots: Vec<GateId> = goals.iter().flat_map(|goal| goal.gates()).collect();
        let (circuit, new_ids) = unrolled.circuit.cone(&roots);
        let renumber =
            |gate: GateId| new_ids[gate as usize].expect("internal error: a root outside its cone");
        let goals: Vec<Goal> = goals
            .into_iter()
            .map(|goal| match goal {
                Goal::PreImpliesPost { pre, post } => {
                    Goal::PreImpliesPost { pre: renumber(pre), post: post.map(renumber) }
                }
                Goal::NoError(gate) => Goal::NoError(renumber(gate)),
                Goal::NoViolation(gate) => Goal::NoViolation(renumber(gate)),
            })
            .collect();

        let hypotheses = Hypotheses::new(&circuit, specification, goals.len(), budget);
        let statistics = FaultSearchStatistics {
            gates: circuit.len(),
            switches: circuit.switches().count(),
            ..FaultSearchStatistics::default()
        };
        FaultSearch { circuit, goals, hypotheses, budget, statistics }
    }

    fn statistics(&self) -> FaultSearchStatistics {
        FaultSearchStatistics { solver_calls: self.hypotheses.solver_calls(), ..self.statistics }
    }

    /// Adds minimal bad fault sets to `bad_sets`, until there are no more or the question asks for
    /// no more.
    fn run(&mut self, question: &FaultsQuestion, bad_sets: &mut Vec<FaultSet>) -> Result<(), Stop> {
        let failure_free = self.run_and_learn(&FaultSet::none())?;
        assert!(
            failure_free == RunVerdict::Good,
            "internal error: the failure-free run is bad in the circuit and not by definition"
        );

        let mut max_size = 1;
        let mut is_encoded = false;
        while bad_sets.len() < question.max_counterexamples {
            if !is_encoded && self.statistics.runs >= question.max_lineage_runs {
                tracing::info!(
                    runs = self.statistics.runs,
                    "encoding the whole circuit, because lineage has not decided the question"
                );
                let goals = self.goals.iter().map(|goal| goal.reasons().collect());
                self.hypotheses.learn_circuit(&self.circuit, goals);
                is_encoded = true;
            }

            match self.hypotheses.next(max_size)? {
                NextHypothesis::Found(faults) => {
                    if self.run_and_learn(&faults)? == RunVerdict::Bad {
                        let minimal = self.minimize(faults)?;
                        self.hypotheses.exclude_supersets(&minimal);
                        bad_sets.push(minimal);
                    }
                }
                NextHypothesis::NoneOfThisSize if max_size < MAX_ORDERED_SIZE => max_size += 1,
                NextHypothesis::NoneOfThisSize => max_size = usize::MAX,
                NextHypothesis::Exhausted => break,
            }
        }
        Ok(())
    }

    /// Shrinks a bad fault set until no proper subset is bad. Each good subset is excluded by its
    /// lineage, so it is tried only once.
    fn minimize(&mut self, mut bad_set: FaultSet) -> Result<FaultSet, Stop> {
        while let Some(subset) = self.hypotheses.proper_subset(&bad_set)? {
            if self.run_and_learn(&subset)? == RunVerdict::Bad {
                bad_set = subset;
            }
        }
        Ok(bad_set)
    }

    /// Evaluates the run of a fault set, and learns from each goal that it meets.
    fn run_and_learn(&mut self, faults: &FaultSet) -> Result<RunVerdict, Stop> {
        self.budget.check()?;
        self.statistics.runs += 1;
        let values = self.circuit.evaluate(faults);
        let holds = |gate: GateId| values[gate as usize];
        if self.goals.iter().any(|goal| matches!(goal, Goal::NoError(gate) if holds(*gate))) {
            return Err(Stop::RuntimeError(faults.clone()));
        }

        let lineage = Lineage::new(&self.circuit, &values);
        let mut verdict = RunVerdict::Good;
        for (index, goal) in self.goals.iter().enumerate() {
            let true_reasons = goal.reasons().filter(|reason| reason.holds(&values));
            let simplest = true_reasons
                .map(|reason| (reason, lineage.support(reason.gate())))
                .min_by_key(|(_, support)| support.len());
            let Some((reason, support)) = simplest else {
                verdict = RunVerdict::Bad;
                continue;
            };
            self.check_support(&support, reason, &values);
            self.hypotheses.learn(index, &support, &holds);
            self.statistics.learned_clauses += 1;
        }
        Ok(verdict)
    }

    /// Checks that the switches in `support` alone make `reason` true, by evaluating the
    /// circuit with all other switches unknown.
    fn check_support(&self, support: &[GateId], reason: GateLiteral, values: &[bool]) {
        let bounds = self.circuit.bounds(&|switch, _| {
            if support.binary_search(&switch).is_ok() {
                TruthBounds::known(values[switch as usize])
            } else {
                TruthBounds::UNKNOWN
            }
        });
        assert!(
            reason.bounds(&bounds) == TruthBounds::known(true),
            "internal error: a reason that is none"
        );
    }
}

impl Goal {
    fn gates(self) -> impl Iterator<Item = GateId> {
        self.reasons().map(GateLiteral::gate)
    }

    /// Returns the literals of which at least one must be true to meet the goal.
    fn reasons(self) -> impl Iterator<Item = GateLiteral> {
        let literals = match self {
            Goal::PreImpliesPost { pre, post } => {
                [Some(GateLiteral::negative(pre)), post.map(GateLiteral::positive)]
            }
            Goal::NoError(gate) | Goal::NoViolation(gate) => {
                [Some(GateLiteral::negative(gate)), None]
            }
        };
        literals.into_iter().flatten()
    }
}
