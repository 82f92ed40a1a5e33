//! Answers the questions that a program asks: does its outcome depend on when messages arrive, and do its properties
//! hold?
//!
//! If a theorem applies to the rules, it answers at once. Otherwise, a search does, with attempts at a proof in
//! between. Most searches are quick and most attempts fail, so the search comes first. An attempt follows whenever the
//! search has grown by a factor, and after a search that found a single outcome. Each attempt may take about as long as
//! the search so far. The amount of work depends on counts and not on time. Every run in an answer was replayed.

use crate::choice;
use crate::datalog_model;
use crate::instance;
use crate::instance::figures::Figures;
use crate::instance::sampling;
use crate::instance::sampling::RunSampler;
use crate::instance::searcher::{Alone, Searcher};
use crate::instance::{Cut, Findings, Invariant, explore_instance_with};
use crate::proving::{PROVE_AFTER, Proofs};
use crate::relevant::relevant;
use analysis::faultless::is_faultless;
use analysis::{Analysis, Theorem};
use dedalus::program::{FaultLimits, LocatedFact, Order, Program, Property};
use dedalus::schedule::Schedule;
use search::explore::Progress;
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::replay::{ClaimError, LassoRun, check_claim};
use semantics::violation::{Violation, check_violation};
use std::borrow::Cow;
use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::time::Duration;
use witness::run::{End, Policy, run};
use witness::shrink::{Claim, shrink_loop};

/// The answer to the questions that a program asks (semantics §3).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Verdict {
    /// All fair runs have the same ultimate model, and every property holds.
    Confluent,
    /// Every property holds. The program does not ask whether its outcome depends on when messages arrive.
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

    /// Returns the verdict on a program if all its runs are known, and none of them is a counterexample.
    pub fn without_findings(program: &Program) -> Self {
        if program.asks_for_outcome() { Verdict::Confluent } else { Verdict::Holds }
    }

    /// The exit code of the command.
    pub fn exit_code(self) -> u8 {
        match self {
            Verdict::Confluent | Verdict::Holds => 0,
            Verdict::Diffluent | Verdict::Violated => 1,
            Verdict::Inconclusive => 3,
        }
    }
}

/// The instances to which a verdict applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scope {
    /// Every network and every content of the EDB relations (the program's inputs).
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

/// Options for answering the questions of a program.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// Whether theorems may answer. `--no-theorems` and `explore` forbid it.
    pub theorems: bool,
    /// Whether to try a proof that all instances are confluent, if no theorem applies by the form of the rules. This
    /// also needs `theorems`.
    pub proofs: bool,
    /// Whether to check the outcome even if the program does not ask for it. Then `choice` has no effect.
    pub outcome: bool,
    /// Options for the search of the instance.
    pub instance: instance::Options,
    /// A search ends after this many transitions if the verdict is known by then: two runs differ, and each property is
    /// violated. `None` if the search must find all contested facts, as far as the limits allow.
    pub enough: Option<usize>,
}

/// The default of [`Options::enough`]. Such a search takes some seconds.
pub const ENOUGH: usize = 1 << 20;

/// Single runs are simulated when a search has this many transitions, and each time this number doubles.
const LARGE: usize = 1 << 18;

impl Default for Options {
    fn default() -> Self {
        Options {
            theorems: true,
            proofs: false,
            outcome: false,
            instance: instance::Options::default(),
            enough: Some(ENOUGH),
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

/// A verdict with everything that supports it.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The verdict.
    pub verdict: Verdict,
    /// The instances to which the verdict applies.
    pub scope: Scope,
    /// The reason for the verdict.
    pub basis: Basis,
    /// The findings about the instance. If a theorem answered, they contain the single ultimate model, if it could be
    /// computed.
    pub findings: Findings,
    /// Two runs with different outcomes.
    pub witness: Option<Witness>,
    /// The violations found, in the order in which the properties are declared.
    pub violations: Vec<ReplayedViolation>,
}

/// A runtime error: a rule fails in a reachable step. The program is wrong (exit code 2).
#[derive(Debug, Clone)]
pub struct RuntimeFailure {
    /// The rule and the error.
    pub error: Stop,
    /// A shortest run to the error that the search found. Its last step is the one that fails.
    pub schedule: Schedule,
}

/// Answers the questions that `program` asks.
///
/// # Errors
/// Returns an error if a rule fails in a reachable step.
///
/// # Panics
/// Panics if the reference evaluator cannot replay a run of the answer. That is an internal error, and better than a
/// wrong verdict.
pub fn check(
    program: &Program,
    analysis: &Analysis,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    check_with(program, analysis, budget, options, &mut Alone, watch)
}

/// Like [`check`], but `searcher` makes the searches.
///
/// # Errors
/// Returns the same errors as [`check`].
///
/// # Panics
/// Panics like [`check`].
pub fn check_with(
    program: &Program,
    analysis: &Analysis,
    budget: &Budget,
    options: Options,
    searcher: &mut dyn Searcher,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    let needed = needed_faults(program, options.outcome || program.asks_for_outcome());
    let program = needed.as_ref().unwrap_or(program);
    // No theorem and no proof covers faults.
    let options = Options { theorems: options.theorems && !program.faults.allow_any(), ..options };
    let questions = Questions {
        asks: options.outcome || program.asks_for_outcome(),
        chooses: !options.outcome && !program.choices.is_empty(),
    };
    let by_form = analysis.theorem.filter(|_| options.theorems && program.properties.is_empty());
    if let Some(theorem) = by_form
        && let Some(answer) = by_theorem(program, budget, theorem)
    {
        return Ok(answer);
    }
    // A proof does not cover runs in which a rule fails.
    let wants_proof = options.theorems && options.proofs && program.properties.is_empty() && by_form.is_none();
    let provable = wants_proof && program.first_compound().is_none() && is_faultless(program);
    let next = provable.then_some(PROVE_AFTER);
    let mut proofs = Proofs { program, analysis, budget, next, questions: 0, found: None };
    let every_model = options.instance.every_model;
    let part = if options.outcome || every_model { None } else { relevant(program) };
    let searched = if options.outcome {
        Cow::Borrowed(program)
    } else if let Some(part) = part.as_ref().filter(|_| !questions.asks) {
        Cow::Borrowed(part)
    } else {
        choice::compared(program, questions.asks, options.instance.every_model)
    };
    let searched = searched.as_ref();
    let instance = if questions.chooses { choice::options(program, options.instance) } else { options.instance };
    let mut sampler = RunSampler::new(searched, budget);
    let may_stop = Cell::new(true);
    let (mut next_size, mut postponed, mut only_properties) = (PROVE_AFTER, 0, false);
    let mut watch_beside = |progress: Progress| {
        // This work is due at fixed sizes, so a search that resumes from a checkpoint does what an unbroken one does.
        while progress.transitions >= next_size {
            if next_size >= LARGE && !sampler.is_done() {
                if options.enough.is_some() {
                    sampler.sample(1, sampling::WORK);
                } else {
                    // Runs cannot end this search, so they matter only after a limit. A few now serve an interrupt.
                    if postponed == 0 {
                        sampler.sample(1, sampling::WORK / 16);
                    }
                    postponed += 1;
                }
            }
            if !sampler.differs() && proofs.found.is_none() && proofs.try_beside(next_size) {
                budget.enough.store(true, Ordering::Relaxed);
            }
            next_size *= 2;
        }
        // Runs that differ may do so only because of a choice.
        let is_outcome_known = !questions.asks || (sampler.differs() && !questions.chooses);
        let is_settled = is_outcome_known && sampler.violates_all();
        // Violations count more than outcomes. So the search need not know the outcome if each property is violated.
        let is_violated = !searched.properties.is_empty() && sampler.violates_all();
        let is_long = options.enough.is_some_and(|enough| progress.transitions >= enough);
        if is_settled && is_long || is_violated && options.enough.is_some() {
            budget.enough.store(true, Ordering::Relaxed);
        }
        // If runs violate all properties, a second search would add nothing.
        may_stop.set(may_stop.get() && !is_violated);
        // A short search is enough to show a violation, if the program asks for nothing else.
        let is_shown = progress.alarm && searched.properties.len() == 1 && searched.nevers().count() == 1;
        if !questions.asks && options.enough.is_some() && may_stop.get() && is_shown {
            budget.enough.store(true, Ordering::Relaxed);
        }
        // Only `never` properties are open, so a search of the part that they depend on can follow.
        only_properties = questions.asks && is_outcome_known && !is_settled && part.is_some();
        if only_properties && options.enough.is_some() && progress.transitions >= LARGE {
            budget.enough.store(true, Ordering::Relaxed);
        }
        watch(progress);
    };
    let mut findings = explore_instance_with(searched, budget, instance, searcher, &mut watch_beside);
    if !questions.asks && budget.is_enough() && findings.invariants.contains(&Invariant::Unknown) && may_stop.take() {
        // Only a run with approximated message counts violates the property so far.
        budget.enough.store(false, Ordering::Relaxed);
        findings = explore_instance_with(searched, budget, instance, searcher, &mut watch_beside);
    }
    let part = part.as_ref().filter(|_| only_properties && budget.is_enough());
    let mut ended_early = budget.is_enough();
    if let Some(part) = part {
        budget.enough.store(false, Ordering::Relaxed);
        let Figures { states, transitions, .. } = findings.figures;
        let left = budget.after(states, transitions);
        let mut watch = |now: Progress| watch(now.after(states, transitions));
        let more = explore_instance_with(part, &left, instance, searcher, &mut watch);
        findings.figures.add(&more.figures);
        findings.invariants = more.invariants;
        ended_early = more.cut.is_none();
        findings.cut = more.cut.or(findings.cut);
    }
    if provable && proofs.found.is_none() && judge(&findings, budget, questions).0 == Verdict::Confluent {
        proofs.attempt(findings.figures.transitions);
    }
    if let Some(theorem) = proofs.found
        && findings.contested.is_empty()
        && let Some(mut answer) = by_theorem(program, budget, theorem)
    {
        answer.findings.figures = Figures { solver_calls: proofs.questions, ..findings.figures };
        return Ok(answer);
    }
    let theorem = by_form.or(proofs.found);
    findings.figures.solver_calls += proofs.questions;
    let wanted = !matches!(findings.cut, Some(Cut::RuntimeError { .. } | Cut::Bound(Bound::Facts)));
    // The search may have ended because a run violates a property that the search itself has not decided.
    let is_open = part.is_some() || findings.invariants.contains(&Invariant::Unknown);
    if wanted && (is_open || judge(&findings, budget, questions).0 == Verdict::Inconclusive) {
        // The last round of a search reports no progress.
        let due = postponed + usize::from(findings.figures.transitions >= next_size.max(LARGE));
        sampler.sample(due + usize::from(!sampler.differs()), sampling::WORK);
        sampler.tell(&mut findings, instance.max_models);
    }
    if let Some(Cut::RuntimeError { error, schedule }) = &findings.cut {
        return Err(Box::new(RuntimeFailure { error: *error, schedule: schedule.clone() }));
    }
    if questions.chooses {
        findings = choice::given(program, searched, findings, budget, instance, watch);
    }
    let is_limited = !ended_early && matches!(findings.cut, Some(Cut::Bound(Bound::States | Bound::Transitions)));
    if is_limited && let Some(checkpoints) = &budget.checkpoints {
        checkpoints.note_cut();
    }
    assert!(
        theorem.or(analysis.theorem).is_none()
            || findings.contested.is_empty()
            || !is_faultless(program)
            || program.faults.allow_any(),
        "internal error: exploration contradicts {}",
        theorem.or(analysis.theorem).map_or("", |theorem| theorem.name)
    );
    if program.broken_law().is_some() {
        return Ok(without_evidence(findings, Bound::Law));
    }
    let (verdict, basis) = judge(&findings, budget, questions);
    if !questions.asks {
        findings.divergence = None;
        if !options.instance.every_model {
            findings.certain = None;
        }
    }
    findings.models.truncate(options.instance.max_models);
    findings.models_complete &= findings.models_found <= options.instance.max_models;
    let scope = match (verdict, theorem) {
        (Verdict::Inconclusive, _) => Scope::Bounded,
        (Verdict::Confluent, Some(_)) => Scope::AllInstances,
        _ => Scope::ThisInstance,
    };
    let basis = match theorem {
        Some(theorem) if verdict == Verdict::Confluent => Basis::Theorem(theorem),
        _ => basis,
    };
    Ok(match replayed(program, budget, &findings) {
        Ok((witness, violations)) => Answer { verdict, scope, basis, findings, witness, violations },
        Err(bound) => without_evidence(findings, bound),
    })
}

/// Returns the program without omissions and crashes, if these do not affect the answer. Returns `None` if they may, or
/// if there are none.
///
/// They make no difference to `never` properties. Take a run with omissions and crashes that violates one in its last
/// step. Let each lost message stay in flight, and let each crashed node wait after its last step. This is a run
/// without these faults, all nodes have taken the same steps, and so the last step violates the property too. There are
/// two exceptions. On an ordered channel, a message that stays in flight blocks later ones. With `drift`, a node that
/// waits blocks the others.
fn needed_faults(program: &Program, asks: bool) -> Option<Program> {
    let faults = &program.faults;
    let is_eventual = |property: &Property| property.kind.is_eventual();
    let is_blocking = program.order == Order::Fifo || program.delivery.drift.is_some();
    if asks || is_blocking || program.properties.iter().any(is_eventual) || faults.omissions + faults.crashes == 0 {
        return None;
    }
    Some(Program { faults: FaultLimits { omissions: 0, crashes: 0, ..faults.clone() }, ..program.clone() })
}

/// What a program asks about its outcome.
#[derive(Debug, Clone, Copy)]
struct Questions {
    /// Whether the outcome must not depend on when messages arrive.
    asks: bool,
    /// Whether a race may decide the `choice` relations.
    chooses: bool,
}

/// Returns the answer if `bound` ended the replay of its runs. It has the contested facts, but no verdict.
fn without_evidence(mut findings: Findings, bound: Bound) -> Answer {
    findings.divergence = None;
    findings.cut = Some(Cut::Bound(bound));
    for invariant in &mut findings.invariants {
        if matches!(invariant, Invariant::Violated(_)) {
            *invariant = Invariant::Unknown;
        }
    }
    Answer {
        verdict: Verdict::Inconclusive,
        scope: Scope::Bounded,
        basis: Basis::Bound(bound),
        findings,
        witness: None,
        violations: Vec::new(),
    }
}

/// Returns the verdict on all questions of the program together.
fn judge(findings: &Findings, budget: &Budget, questions: Questions) -> (Verdict, Basis) {
    let by_evidence = if findings.cut.is_none() { Basis::Explored } else { Basis::Runs };
    if findings.invariants.iter().any(|invariant| matches!(invariant, Invariant::Violated(_))) {
        return (Verdict::Violated, by_evidence);
    }
    let bound = match findings.cut {
        Some(Cut::Bound(bound)) => Some(bound),
        _ => None,
    };
    if questions.asks && findings.divergence.is_some() {
        (Verdict::Diffluent, by_evidence)
    } else if let Some(bound) = bound {
        (Verdict::Inconclusive, Basis::Bound(bound))
    } else if questions.asks && !findings.contested.is_empty() {
        // A limit was reached before two complete runs were found for the contested fact.
        (Verdict::Inconclusive, Basis::Bound(budget.check().err().unwrap_or(Bound::Time)))
    } else if (questions.asks && !findings.undecided.is_empty()) || findings.invariants.contains(&Invariant::Unknown) {
        (Verdict::Inconclusive, Basis::Bound(Bound::Copies))
    } else if !questions.asks {
        (Verdict::Holds, Basis::Explored)
    } else if questions.chooses && !findings.models_complete {
        (Verdict::Inconclusive, Basis::Bound(Bound::Models))
    } else {
        (Verdict::Confluent, Basis::Explored)
    }
}

/// Returns the answer that follows from a theorem. Returns `None` if a rule may fail. Then a search finds the run in
/// which it does.
fn by_theorem(program: &Program, budget: &Budget, theorem: Theorem) -> Option<Answer> {
    // The verdict does not depend on the model. The answer contains the model if it can be computed within the budget.
    let model = match datalog_model::ultimate_model(program, budget) {
        Some(Err(EvalError::RuntimeError { .. })) => return None,
        Some(model) => model.ok(),
        // Outside Dedalus⁺, a rule may fail under some schedules only. The theorem does not cover that.
        None if !is_faultless(program) => return None,
        None => match one_run(program, budget) {
            // A value exceeds the limit on integers, and the search reports that.
            Some(End::Stopped(Bound::Integer | Bound::Value)) => return None,
            Some(End::Closed(lasso)) => Some(lasso.ultimate_model(program)),
            _ => None,
        },
    };
    let known = model.is_some();
    let findings = Findings {
        certain: model.as_ref().map(|model| model.iter().cloned().collect()),
        contested: Vec::new(),
        chosen: Vec::new(),
        undecided: Vec::new(),
        models_found: usize::from(known),
        models: model.into_iter().collect(),
        models_complete: known,
        divergence: None,
        run: None,
        invariants: Vec::new(),
        cut: None,
        figures: Figures::default(),
    };
    Some(Answer {
        verdict: Verdict::Confluent,
        scope: Scope::AllInstances,
        basis: Basis::Theorem(theorem),
        findings,
        witness: None,
        violations: Vec::new(),
    })
}

/// Simulates one fair run, and returns how it ends. If the program is confluent, all runs have the ultimate model of
/// this one. Returns `None` for large programs.
fn one_run(program: &Program, budget: &Budget) -> Option<End> {
    const MOST_ROUNDS: usize = 200;
    const MOST_FACTS: usize = 2_000;
    if program.facts.len() > MOST_FACTS || program.rules.len() > MOST_FACTS {
        return None;
    }
    let max_transitions = budget.max_transitions.min(MOST_ROUNDS * program.nodes.len().max(1));
    let short = Budget { max_transitions, max_facts: budget.max_facts.min(MOST_FACTS), ..budget.clone() };
    Some(run(program, Policy::Fifo, &short).end)
}

/// Returns the budget for replaying runs. It allows some time after the deadline, because these runs are short and
/// there is no verdict without them.
fn unhurried(budget: &Budget) -> Budget {
    const MOMENT: Duration = Duration::from_millis(400);
    let deadline = budget.deadline.map(|deadline| deadline + MOMENT);
    Budget { max_facts: budget.max_facts, deadline, ..Budget::default() }
}

/// The runs that prove a verdict: two with different outcomes, and violations.
type Evidence = (Option<Witness>, Vec<ReplayedViolation>);

/// Shortens and replays the runs that a search has found.
///
/// # Errors
/// Returns the limit that ended a replay, which is always the time.
fn replayed(program: &Program, budget: &Budget, findings: &Findings) -> Result<Evidence, Bound> {
    let witness = findings.divergence.as_ref().map(|divergence| {
        let (holds, holding) = replayed_run(program, budget, &divergence.fact, &divergence.holds, true)?;
        let (lacks, lacking) = replayed_run(program, budget, &divergence.fact, &divergence.lacks, false)?;
        Ok(Witness { fact: divergence.fact.clone(), schedules: [holds, lacks], runs: [holding, lacking] })
    });
    let mut violations = Vec::new();
    for (invariant, &property) in findings.invariants.iter().zip(&program.properties) {
        let Invariant::Violated(schedule) = invariant else { continue };
        let schedule = shrink_loop(program, schedule, &Claim::Violation(property), &budget.half());
        let violation = check_violation(program, &schedule, &property, &unhurried(budget));
        let violation = violation.map_err(|error| unfinished(program, &error))?;
        violations.push(ReplayedViolation { property, schedule, violation });
    }
    Ok((witness.transpose()?, violations))
}

fn replayed_run(
    program: &Program,
    budget: &Budget,
    fact: &LocatedFact,
    schedule: &Schedule,
    holds: bool,
) -> Result<(Schedule, LassoRun), Bound> {
    let claim = Claim::Lasso { fact: fact.clone(), holds };
    let schedule = shrink_loop(program, schedule, &claim, &budget.half());
    let run = check_claim(program, &schedule, fact, holds, &unhurried(budget));
    run.map(|run| (schedule, run)).map_err(|error| unfinished(program, &error))
}

/// Returns the limit that ended a replay.
///
/// # Panics
/// Panics if no time limit did. Then the search has found a run that does not exist.
fn unfinished(program: &Program, error: &ClaimError) -> Bound {
    match error.bound() {
        Some(Bound::Time) => Bound::Time,
        _ => panic!("internal error: evidence does not replay: {}", error.describe(program)),
    }
}
