//! The answer that follows from what is known: the verdict, its scope and its basis, and the
//! replayed runs.
//!
//! [`judge`] is the only function that turns knowledge into a verdict. Every run of an answer was
//! replayed on the original program with the reference evaluator, together with the whole claim
//! about it.

use crate::knowledge::{Divergence, ErrorFree, Evidence, Knowledge, Reason, Status, StopReason};
use crate::problem::{Goal, Goals, Inputs, Problem};
use crate::restriction::{self, Restriction};
use analysis::Theorem;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Feature, LocatedFact, Program, Property, PropertyKind};
use dedalus::schedule::Schedule;
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::divergence::{check_divergence, check_faults};
use semantics::replay::{ClaimError, HISTORY, LassoError, LassoRun, check_claim, check_lasso};
use semantics::violation::{Violation, check_violation};
use std::collections::BTreeSet;
use witness::reorder::{are_close, neighbors};
use witness::shrink::{Claim, shrink_loop};

/// The answer to the questions that a program asks (semantics §3).
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, schemars::JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// All fair runs have the same ultimate model, and every property holds.
    Confluent,
    /// Every property holds. The program does not ask whether its outcome depends on when messages
    /// arrive.
    Holds,
    /// Two fair runs have different ultimate models.
    Diffluent,
    /// Some run violates a property.
    Violated,
    /// A limit was reached first.
    Inconclusive,
}

impl Verdict {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Verdict::Confluent => "confluent",
            Verdict::Holds => "holds",
            Verdict::Diffluent => "diffluent",
            Verdict::Violated => "violated",
            Verdict::Inconclusive => "inconclusive",
        }
    }
}

/// The instances to which a verdict applies.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, schemars::JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// Every network and every content of the EDB relations (the program's inputs) that the
    /// assumptions allow.
    AllInstances,
    /// The given network and facts.
    ThisInstance,
    /// The part that was searched.
    Bounded,
}

impl Scope {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Scope::AllInstances => "all-instances",
            Scope::ThisInstance => "this-instance",
            Scope::Bounded => "bounded",
        }
    }
}

/// The reason for a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// A theorem applies, by the form of the rules or by a proof.
    Theorem(Theorem),
    /// The search was complete.
    Explored,
    /// Replayed runs prove the verdict. The search was not complete, so there may be more to find.
    Runs,
    /// A limit was reached before the question was answered.
    Bound(Bound),
}

impl std::fmt::Display for Basis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Basis::Theorem(theorem) => f.write_str(&theorem.basis()),
            Basis::Explored => f.write_str("explored"),
            Basis::Runs => f.write_str("runs"),
            Basis::Bound(bound) => write!(f, "bound:{bound}"),
        }
    }
}

/// Two replayed runs.
#[derive(Debug, Clone)]
pub struct Witness {
    /// The fact that becomes permanently true in the first run, but not in the second.
    pub fact: LocatedFact,
    /// The shortened schedules of the runs.
    pub schedules: [Schedule; 2],
    /// The runs, as the reference evaluator replayed them.
    pub runs: [LassoRun; 2],
}

/// A replayed run that violates a property.
#[derive(Debug, Clone)]
pub struct ReplayedViolation {
    /// The violated property.
    pub property: Property,
    /// The schedule of the run.
    pub schedule: Schedule,
    /// The violation in the replayed run.
    pub violation: Violation,
}

/// A runtime error: a rule fails in a reachable step. The program is wrong (exit code 2).
#[derive(Debug, Clone)]
pub struct RuntimeFailure {
    /// The rule and the error.
    pub error: Stop,
    /// A shortest run to the error that the search found. Its last step is the one that fails.
    pub schedule: Schedule,
}

/// A verdict with everything that supports it.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The verdict on all goals together.
    pub verdict: Verdict,
    /// The instances to which the verdict applies.
    pub scope: Scope,
    /// The reason for the verdict.
    pub basis: Basis,
    /// What the goals that hold take for granted.
    pub restrictions: BTreeSet<Restriction>,
    /// The questions that were asked.
    pub goals: Goals,
    /// What is known. If a theorem answered, this contains the single ultimate model, if it could
    /// be computed.
    pub known: Knowledge,
    /// Two runs with different outcomes.
    pub witness: Option<Witness>,
    /// The violations found, in the order in which the properties are declared.
    pub violations: Vec<ReplayedViolation>,
    /// A run for each `reachable` property that holds, in the same order. It ends with a fact of
    /// the relation. A `reachable` property that does not hold has no run, neither here nor in
    /// `violations`.
    pub examples: Vec<ReplayedViolation>,
    /// The goals that fail only in another case of a family than the one with these runs, each with
    /// the text of the case.
    pub elsewhere: Vec<(Goal, String)>,
    /// What each job did, in the order in which they began. It is empty for an answer that sums up
    /// many instances.
    pub jobs: Vec<JobSummary>,
}

/// What one job has contributed to an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JobSummary {
    /// The name of the job.
    pub name: &'static str,
    /// Its counted work, in transitions or their equivalent. It is 0 for theorems and proofs.
    pub work: usize,
    /// The simplifications and algorithms that it went through.
    pub stages: Vec<&'static str>,
    /// The goals that it decided, or proved for all instances.
    pub decided: Vec<Goal>,
}

/// The answer to one question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GoalStatus<'a> {
    /// The question was not asked.
    NotAsked,
    /// The question was not decided.
    Open,
    /// The goal holds.
    Holds(Reason),
    /// The runs of the answer refute the goal.
    Fails,
    /// The goal fails for this other instance or valuation.
    FailsFor(&'a str),
}

impl GoalStatus<'_> {
    /// Returns whether the goal holds, or `None` if that is not known.
    pub fn holds(self) -> Option<bool> {
        match self {
            GoalStatus::NotAsked | GoalStatus::Open => None,
            GoalStatus::Holds(_) => Some(true),
            GoalStatus::Fails | GoalStatus::FailsFor(_) => Some(false),
        }
    }
}

impl Answer {
    /// Creates the answer, and replays the runs that differ. `violations` has the replayed
    /// violations of `known`.
    pub(crate) fn new(
        problem: &Problem<'_>,
        mut known: Evidence,
        mut violations: Vec<ReplayedViolation>,
        budget: &Budget,
    ) -> Answer {
        let program = &*problem.program;
        let divergence = known.outcome.counterexample().filter(|_| problem.goals.outcome);
        let mut witness = None;
        match divergence.map(|divergence| replay_divergence(program, divergence, budget)) {
            Some(Ok(replayed)) => witness = Some(replayed),
            Some(Err(reason)) => {
                known.outcome = Status::Open;
                known.cut = Some(reason);
            }
            None => {}
        }
        if program.broken_law().is_some() {
            // The program has no meaning.
            known = Evidence {
                cut: Some(StopReason::Bound(Bound::Law)),
                statistics: known.statistics,
                ..Evidence::open(program)
            };
            witness = None;
            violations = Vec::new();
        }
        violations.sort_by_key(|found| {
            program.properties.iter().position(|property| *property == found.property)
        });
        let (verdict, scope, basis) = judge(problem, &known, budget);
        let restrictions = if scope == Scope::AllInstances || problem.inputs == Inputs::Any {
            restriction::of_proved_goals(program, &problem.goals, &known)
        } else if problem.goals.iter().any(|goal| known.status(goal).holds()) {
            restriction::of_instance(program)
        } else {
            BTreeSet::new()
        };
        Answer {
            verdict,
            scope,
            basis,
            restrictions,
            goals: problem.goals.clone(),
            known: Knowledge::new(known),
            witness,
            violations,
            examples: Vec::new(),
            elsewhere: Vec::new(),
            jobs: Vec::new(),
        }
    }

    /// Returns the answer to one question.
    pub fn goal_status(&self, goal: Goal) -> GoalStatus<'_> {
        if !self.goals.iter().any(|asked| asked == goal) {
            return GoalStatus::NotAsked;
        }
        match (self.known.status(goal), self.elsewhere.iter().find(|(other, _)| *other == goal)) {
            (Status::Fails(()), _) => GoalStatus::Fails,
            (_, Some((_, case))) => GoalStatus::FailsFor(case),
            (Status::Holds(reason), None) => GoalStatus::Holds(reason),
            (Status::Open, None) => GoalStatus::Open,
        }
    }

    /// Returns the runs about properties that the answer shows: the violations if a goal is
    /// refuted, and otherwise the runs for `reachable` properties.
    pub fn property_runs(&self) -> &[ReplayedViolation] {
        if matches!(self.verdict, Verdict::Diffluent | Verdict::Violated) {
            &self.violations
        } else {
            &self.examples
        }
    }

    /// Returns the report of an internal error if a proof was withdrawn. The answer does not rest
    /// on that proof.
    pub fn withdrawal(&self) -> Option<Diagnostic> {
        let message = format!(
            "internal error: a proof was withdrawn, because {}",
            self.known.withdrawn.as_ref()?
        );
        let help = "this is a bug in watershed, not in your program; please report it with the input files";
        Some(Diagnostic::new(codes::PROOF_WITHDRAWN, message).help(help))
    }

    /// Returns whether a search ended at a limit that the user can raise, or at an interrupt.
    pub fn needs_greater_limits(&self) -> bool {
        use Bound::{Interrupt, Memory, States, Time, Transitions};
        let is_proved = matches!(self.basis, Basis::Theorem(_));
        !is_proved
            && matches!(self.known.bound(), Some(States | Transitions | Time | Memory | Interrupt))
    }
}

/// Returns the verdict on all goals together.
pub(crate) fn judge(
    problem: &Problem<'_>,
    known: &Evidence,
    budget: &Budget,
) -> (Verdict, Scope, Basis) {
    let goals = &problem.goals;
    let statuses = || goals.iter().map(|goal| known.status(goal));
    let is_searched = known.cut.is_none() && known.statistics.searches > 0;
    if statuses().any(|status| status.fails()) {
        let is_complete = is_searched && (!goals.outcome || known.certain.is_some());
        let verdict = if known.has_violation() { Verdict::Violated } else { Verdict::Diffluent };
        return (
            verdict,
            Scope::ThisInstance,
            if is_complete { Basis::Explored } else { Basis::Runs },
        );
    }
    let verdict = if goals.outcome { Verdict::Confluent } else { Verdict::Holds };
    let inconclusive = |bound| (Verdict::Inconclusive, Scope::Bounded, Basis::Bound(bound));
    let is_any = problem.inputs == Inputs::Any;
    // Goals hold only once runtime errors are ruled out, except that a theorem for all inputs
    // assumes their absence.
    let may_fail = known.error_free < ErrorFree::required(&problem.program);
    let is_open = statuses().any(|status| status.is_open())
        || may_fail && (!is_any || known.bound().is_some());
    let theorem = theorem(problem, known).filter(|_| is_any || !may_fail);
    let uses_axioms =
        statuses().any(|status| status == Status::Holds(Reason::Theorem(prover::THEOREM)));
    let is_plain = goals.properties.is_empty()
        && problem.program.choices.is_empty()
        && !problem.program.compares_inputs();
    let has_assumptions = uses_axioms
        && !(is_plain && known.findings.last().is_some_and(prover::Findings::is_unconditional));
    match (known.bound(), theorem) {
        (Some(Bound::Law), _) => inconclusive(Bound::Law),
        // These proofs are about unbounded values. Only `prove` lists their assumptions. Its
        // theorems are about unbounded values too, so a limit in its search of one instance does
        // not affect them.
        (_, Some(theorem)) if has_assumptions || is_any => (
            verdict,
            if is_any { Scope::AllInstances } else { Scope::ThisInstance },
            Basis::Theorem(theorem),
        ),
        // These limits cut steps short, and no argument covers that.
        (Some(bound @ (Bound::Facts | Bound::Integer | Bound::Value)), _) => inconclusive(bound),
        (_, Some(theorem)) => (verdict, Scope::AllInstances, Basis::Theorem(theorem)),
        (Some(bound), _) if is_open => inconclusive(bound),
        // A fact is contested, but time ran out before two runs were found for it.
        _ if is_open
            && (known.cut.is_some()
                || goals.outcome && known.outcome.is_open() && !known.contested.is_empty()) =>
        {
            inconclusive(budget.check().err().unwrap_or(Bound::Time))
        }
        _ if is_any => inconclusive(Bound::Proof),
        _ if is_open => inconclusive(Bound::Copies),
        _ if !is_searched
            && !known.examples.is_empty()
            && known.examples.len() == goals.count() =>
        {
            (verdict, Scope::ThisInstance, Basis::Runs)
        }
        _ => (verdict, Scope::ThisInstance, Basis::Explored),
    }
}

/// Returns a theorem if all goals are proved. Among all inputs, `reachable` is about the program's
/// own instance.
fn theorem(problem: &Problem<'_>, known: &Evidence) -> Option<Theorem> {
    let mut theorem = None;
    for goal in problem.goals.iter() {
        let is_example = matches!(goal, Goal::Property(at) if problem.program.properties[at].kind == PropertyKind::Reachable);
        match known.status(goal) {
            Status::Holds(Reason::Theorem(own)) => theorem = theorem.or(Some(own)),
            Status::Holds(Reason::Explored) if is_example && problem.inputs == Inputs::Any => {}
            _ => return None,
        }
    }
    theorem
}

/// Shortens and replays a run that violates the property with this index, or shows it if it is
/// `reachable`.
///
/// # Errors
/// Returns the limit or the runtime error that ended the replay.
pub(crate) fn replay_violation(
    program: &Program,
    index: usize,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<ReplayedViolation, StopReason> {
    let property = program.properties[index].as_searched();
    let schedule = shrink_loop(program, schedule, &Claim::Violation(property), &budget.half());
    let replay = |()| check_violation(program, &schedule, &property, &budget.with_grace_period());
    let violation = check_faults(program, &schedule)
        .and_then(replay)
        .map_err(|error| stop_reason(program, &schedule, &error))?;
    Ok(ReplayedViolation { property: program.properties[index], schedule, violation })
}

fn replay_divergence(
    program: &Program,
    divergence: &Divergence,
    budget: &Budget,
) -> Result<Witness, StopReason> {
    let Divergence { fact, holds, lacks } = divergence;
    let holds = &settle_history(program, holds, budget)?;
    let lacks = &settle_history(program, lacks, budget)?;
    let replay = |schedule: &Schedule, holds| {
        let check = |()| check_claim(program, schedule, fact, holds, &budget.with_grace_period());
        check_faults(program, schedule)
            .and_then(check)
            .map_err(|error| stop_reason(program, schedule, &error))
    };
    let shorten = |schedule: &Schedule, holds| {
        let claim = if program.choices.is_empty() {
            Claim::Lasso { fact: fact.clone(), holds }
        } else {
            // A shorter run with the same fact may make another choice.
            let relations = [&program.outputs[..], &program.choices].concat();
            Claim::Model { facts: replay(schedule, holds)?.ultimate_of(&relations), relations }
        };
        let schedule = shrink_loop(program, schedule, &claim, &budget.half());
        replay(&schedule, holds).map(|run| (schedule, run))
    };
    let (holds, holding) = shorten(holds, true)?;
    let (lacks, lacking) = shorten(lacks, false)?;
    check_divergence(program, fact, [&holding, &lacking])
        .map_err(|error| stop_reason(program, &holds, &error))?;
    let found = Witness { fact: fact.clone(), schedules: [holds, lacks], runs: [holding, lacking] };
    // Two runs that are one move apart show the race, and nothing else.
    let replacing = |side: usize, schedule: Schedule| {
        let run = check_claim(program, &schedule, fact, side == 0, budget).ok()?;
        // `check_divergence` does not compare these if only one run has faults.
        let old =
            (found.schedules[side].inputs(program), found.runs[side].ultimate_of(&program.choices));
        ((schedule.inputs(program), run.ultimate_of(&program.choices)) == old).then_some(())?;
        let mut closer = found.clone();
        (closer.schedules[side], closer.runs[side]) = shorten(&schedule, side == 0).ok()?;
        check_divergence(program, fact, closer.runs.each_ref()).ok().map(|()| closer)
    };
    let faults = found
        .schedules
        .each_ref()
        .map(|schedule| schedule.steps().any(|step| !step.faults.is_empty()));
    let is_close =
        faults[0] != faults[1] || !faults[0] && are_close(program, found.schedules.each_ref());
    let mut sides = [1, 0].into_iter().filter(|_| !is_close);
    let closer = sides.find_map(|side| {
        neighbors(program, &found.runs[1 - side], &budget.half())
            .find_map(|schedule| replacing(side, schedule))
    });
    Ok(closer.unwrap_or(found))
}

/// Moves iterations of a loop to the steps before it, until the loop adds nothing to the history.
/// The run stays the same. A search for outcomes ignores the history, because no output depends on
/// it.
fn settle_history(
    program: &Program,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<Schedule, StopReason> {
    const MAX_ITERATIONS: usize = 100;
    let mut schedule = schedule.clone();
    for _ in 0..MAX_ITERATIONS {
        if !program.has(Feature::History)
            || !matches!(
                check_lasso(program, &schedule, &budget.with_grace_period()),
                Err(LassoError::Changes(HISTORY))
            )
        {
            return Ok(schedule);
        }
        schedule
            .stem
            .extend(schedule.cycle.iter().map(|step| step.clone().with_waiting_loops(Vec::new())));
    }
    Err(StopReason::Bound(Bound::Facts))
}

/// Returns the limit or the runtime error that stopped the replay of a run. If a join breaks its
/// laws, a run depends on the order of evaluation, and need not replay.
///
/// # Panics
/// Panics if there is no such reason. Then a job has found a run that does not exist, or that
/// refutes nothing.
fn stop_reason(program: &Program, run: &Schedule, error: &ClaimError) -> StopReason {
    let law = program.broken_law().map(|_| StopReason::Bound(Bound::Law));
    let reason = law.or_else(|| StopReason::of_replay(run, error.impossible()?));
    reason.unwrap_or_else(|| {
        panic!("internal error: evidence does not replay: {}", error.describe(program))
    })
}
