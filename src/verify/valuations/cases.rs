//! Enumerates the cases of unknown inputs. The runs of a program cannot distinguish the values of a
//! case.
//!
//! Rules are evaluated symbolically, and each comparison of unknown values is a *question* for the
//! [`CaseOracle`]. If the conditions of the current case do not answer it, the case is split in
//! two. A case is *settled* once no question remains.
//!
//! For each choice of the `maybe` facts, we first split by the questions that the assumptions ask.
//! Only the parts that the assumptions allow are then split by the questions that runs ask.
//!
//! A limit can leave it open which values of a part are allowed, for example if an assumption uses
//! a set. Then the whole part is searched, since what holds for all of its values holds for the
//! allowed ones. Only a counterexample needs allowed values.

use crate::family::expect_program;
use crate::read::ReadResult;
use crate::read::open::OpenProgram;
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::program::environment::EnvironmentKeyword;
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use itertools::Itertools;
use prover::path_conditions::condition::{ValueEncoding, show_condition};
use prover::path_conditions::oracle::{CaseOracle, OracleStatistics, SymbolicHalt};
use prover::path_conditions::possible::relevant_relations;
use prover::path_conditions::values::values_at;
use prover::path_conditions::{assumptions, oracle, possible, reach};
use semantics::assumptions::{Breach, first_breach};
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use std::ops::ControlFlow::{self, Continue};
use tracing::info;

/// The maximum number of unsettled cases to search. In such a case, one valuation may not show what
/// others do.
const MAX_UNSETTLED: usize = 8;

/// The maximum number of choices of `maybe` facts that [`Cases::probe_for_contradiction`] tries,
/// since it delays the answer of a theorem.
const MAX_PROBED: usize = 1 << 10;

/// If it is open which valuations of a case are allowed, this many further ones are tried to find
/// one that is.
const MAX_RESAMPLED: usize = 8;

/// Leaves a case unsettled without evaluating it. No limit is reached, but the case is treated as
/// if the solver had given up.
const LEAVE_UNSETTLED: SymbolicHalt = SymbolicHalt::Stopped(Bound::Solver);

/// A case, and one valuation that decides it.
#[derive(Debug, Clone)]
pub(super) struct Case {
    /// The conditions that define the case, in addition to the assumptions. Conditions about which
    /// facts are given come first.
    pub conditions: Vec<String>,
    /// A valuation that belongs to the case.
    pub valuation: Valuation,
    /// `None` if the case is settled, and otherwise the limit that was reached first. Runs may
    /// distinguish the values of an unsettled case, so a counterexample for the valuation counts,
    /// but a positive answer does not extend to the other values.
    pub unsettled: Option<Bound>,
    pub status: ValuationStatus,
}

/// Whether the assumptions allow the valuation of a [`Case`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValuationStatus {
    /// The valuation satisfies all assumptions.
    Allowed,
    /// No allowed valuation was found, and `limit` left it open whether the case has one. A
    /// positive answer still counts, but a counterexample needs allowed values.
    Excluded { limit: Bound },
}

/// Which valuations of the oracle's current case satisfy the assumptions.
#[derive(Clone, Copy)]
enum Allowed {
    /// All of them.
    All,
    /// This limit left it open.
    Unknown(Bound),
}

/// Whose questions split a case.
#[derive(Clone, Copy)]
enum Questions {
    OfAssumptions,
    OfRuns,
}

/// One valuation of the oracle's current case.
struct Sample {
    valuation: Valuation,
    /// The limit that was reached before all questions about the case were answered, if any.
    unsettled: Option<Bound>,
}

/// The symbolic evaluation for one choice of the `maybe` facts.
struct Evaluation<'e> {
    /// For each `maybe` fact, whether it is given.
    given: &'e [bool],
    /// The program with these facts, and with stand-ins for the unknown constants.
    program: &'e Program,
    oracle: CaseOracle<'e>,
}

impl Evaluation<'_> {
    /// Decodes a solution of the solver, which represents each value by its place on a
    /// [`ValueEncoding`] of integers.
    fn valuation_at(&self, places: &[i128]) -> Valuation {
        let encoding = self.oracle.encoding();
        let values = values_at(self.program, encoding, places);
        let constants = encoding.names.iter().cloned().zip(values).collect();
        Valuation { constants, is_present: self.given.to_vec() }
    }
}

/// Gets one case after another, and ends the enumeration by breaking with a result.
type Visit<'v, 'a, T> = dyn FnMut(&Cases<'a>, &Case) -> ControlFlow<T> + 'v;

/// The enumeration of the cases of a program, with what it has run into so far.
#[derive(Debug)]
pub(super) struct Cases<'a> {
    open: &'a OpenProgram,
    /// The unknown inputs. Each fact occurs once.
    pub unknowns: Unknowns,
    /// A fresh symbol for each unknown constant, with all facts given.
    stand_ins: Valuation,
    budget: &'a Budget,
    /// Statistics about the questions that were asked about unknown values.
    pub counts: OracleStatistics,
    /// The first limit that left something undecided.
    pub bound: Option<Bound>,
    /// The error for an assumption that fails with a runtime error under some valuation, or for a
    /// valuation that makes the program invalid. The enumeration stops at this error.
    pub assumption_error: Option<Diagnostic>,
    /// The error to report if there is no case, which names the first valuation that an assumption
    /// about facts excluded.
    pub contradiction_error: Option<Diagnostic>,
    /// Whether cases are split by the questions that runs ask.
    follows_runs: bool,
    /// Whether some case so far had a valuation that the assumptions allow.
    pub has_allowed_valuation: bool,
    /// The limit of the first case that was [`ValuationStatus::Excluded`].
    first_exclusion_limit: Option<Bound>,
    unsettled_count: usize,
}

impl<'a> Cases<'a> {
    pub fn new(open: &'a OpenProgram, budget: &'a Budget) -> Self {
        let unknowns = open.unknowns.distinct();
        let stand_ins =
            Valuation { is_present: vec![true; unknowns.facts.len()], ..open.stand_ins.clone() };
        Cases {
            open,
            unknowns,
            stand_ins,
            budget,
            counts: OracleStatistics::default(),
            bound: None,
            assumption_error: None,
            contradiction_error: None,
            follows_runs: true,
            has_allowed_valuation: false,
            first_exclusion_limit: None,
            unsettled_count: 0,
        }
    }

    /// Creates an enumeration that only serves to find allowed values, and so ignores runs.
    pub fn for_sampling(open: &'a OpenProgram, budget: &'a Budget) -> Self {
        Cases { follows_runs: false, ..Cases::new(open, budget) }
    }

    /// Returns whether a short search shows that no valuation satisfies the assumptions.
    pub fn probe_for_contradiction(&mut self) -> bool {
        let program = &self.open.program;

        // First the comparisons, such as `assume ?v > 0`.
        if !self.unknowns.assumptions.is_empty() {
            let encoding = ValueEncoding::new(program, &self.unknowns, &self.stand_ins);
            let no_further_conditions = &[];
            if CaseOracle::new(&encoding, self.budget).is_possible(no_further_conditions)
                == Ok(false)
            {
                return true;
            }
        }

        // Then the assumptions about facts, such as `assume never`.
        if program.premises.assumptions.is_empty() {
            return false;
        }
        let mut choices = FactChoices::new(program, &self.unknowns, &read_by_assumptions(program));
        for given in choices.by_ref().take(MAX_PROBED) {
            let allowed = self.with_evaluation(&given, |cases, evaluation| {
                let mut pending = cases.initial_stack(evaluation);
                cases.next_allowed(&mut pending, evaluation)
            });
            if allowed.is_some() || self.bound.is_some() || self.assumption_error.is_some() {
                return false;
            }
        }

        // It is a contradiction only if we have tried all choices.
        choices.next().is_none()
    }

    /// Calls `visit` for one case after another. Returns the value with which it breaks, if any.
    pub fn visit_all<T>(&mut self, visit: &mut Visit<'_, 'a, T>) -> Option<T> {
        // A fact that no run notices can still be needed to satisfy an assumption.
        let program = &self.open.program;
        let readers = relevant_relations(program).into_iter().zip(read_by_assumptions(program));
        let matters: Vec<bool> = readers.map(|(runs, assumptions)| runs || assumptions).collect();

        let mut result = None;
        for given in FactChoices::new(program, &self.unknowns, &matters) {
            result = self.with_evaluation(&given, |cases, evaluation| {
                let flow = cases.visit_constants(evaluation, visit);
                cases.counts.add(evaluation.oracle.counts);
                flow.break_value()
            });
            if result.is_some() || self.must_stop() {
                break;
            }
        }

        // Without a single allowed valuation, a positive answer could be vacuous.
        if !self.has_allowed_valuation {
            self.record_limit(self.first_exclusion_limit);
        }
        result
    }

    /// Returns the program with the values of a valuation of [`Self::unknowns`].
    pub fn instantiate(&self, valuation: &Valuation) -> ReadResult {
        self.open
            .with_valuation(&self.open.unknowns.valuation_from_distinct(&self.unknowns, valuation))
    }

    fn must_stop(&self) -> bool {
        if self.assumption_error.is_some() || self.unsettled_count >= MAX_UNSETTLED {
            return true;
        }
        // Never stop without a recorded limit, or the list of cases would seem complete.
        self.bound.is_some() && self.budget.check().is_err()
    }

    fn record_limit(&mut self, bound: Option<Bound>) {
        self.bound = self.bound.or(bound);
    }

    /// Calls `action` with a new evaluation in which exactly these `maybe` facts are given. If the
    /// program is invalid with these, records the error instead.
    fn with_evaluation<T>(
        &mut self,
        given: &[bool],
        action: impl FnOnce(&mut Self, &mut Evaluation<'_>) -> Option<T>,
    ) -> Option<T> {
        let stand_ins = Valuation { is_present: given.to_vec(), ..self.stand_ins.clone() };
        let read = self.instantiate(&stand_ins);
        if let Some(error) = read.diagnostics.first() {
            let help = "this happens if some `maybe` facts are absent";
            self.assumption_error = Some(error.clone().help(help));
            return None;
        }

        let (program, _) = expect_program(&read, &self.unknowns.show(&stand_ins));
        let encoding = ValueEncoding::new(program, &self.unknowns, &stand_ins);
        let oracle = CaseOracle::new(&encoding, self.budget);
        action(self, &mut Evaluation { given, program, oracle })
    }

    /// Visits the cases of the unknown constants, for one choice of the `maybe` facts.
    fn visit_constants<T>(
        &mut self,
        evaluation: &mut Evaluation<'_>,
        visit: &mut Visit<'_, 'a, T>,
    ) -> ControlFlow<T> {
        let mut pending = self.initial_stack(evaluation);
        while !self.must_stop()
            && let Some(allowed) = self.next_allowed(&mut pending, evaluation)
        {
            let mut parts = vec![evaluation.oracle.case.clone()];
            while !self.must_stop()
                && let Some(sample) = self.next_sample(&mut parts, evaluation, Questions::OfRuns)
            {
                let case = self.describe_case(sample, allowed, evaluation);
                self.record_case(&case);
                visit(self, &case)?;
            }
        }
        Continue(())
    }

    /// Describes the oracle's current case, if possible with a valuation that is allowed.
    fn describe_case(
        &mut self,
        sample: Sample,
        allowed: Allowed,
        evaluation: &mut Evaluation<'_>,
    ) -> Case {
        let Sample { mut valuation, unsettled } = sample;
        let mut status = ValuationStatus::Allowed;
        if let Allowed::Unknown(limit) = allowed
            && self.satisfies_assumptions(&valuation) != Ok(true)
        {
            match self.find_allowed_valuation(evaluation) {
                Some(replacement) => valuation = replacement,
                None => status = ValuationStatus::Excluded { limit },
            }
        }
        Case { conditions: self.condition_texts(evaluation), valuation, unsettled, status }
    }

    /// Tries a few further valuations of the oracle's current case.
    fn find_allowed_valuation(&mut self, evaluation: &mut Evaluation<'_>) -> Option<Valuation> {
        for places in evaluation.oracle.further_samples(MAX_RESAMPLED) {
            let valuation = evaluation.valuation_at(&places);
            if self.satisfies_assumptions(&valuation) == Ok(true) {
                return Some(valuation);
            }
        }
        None
    }

    fn record_case(&mut self, case: &Case) {
        match case.status {
            ValuationStatus::Allowed => self.has_allowed_valuation = true,
            ValuationStatus::Excluded { limit } => {
                self.first_exclusion_limit.get_or_insert(limit);
            }
        }

        // An unsettled case is still worth a search, because its valuation may refute a goal.
        if case.unsettled.is_some() {
            self.unsettled_count += 1;
        }
        if self.unsettled_count >= MAX_UNSETTLED {
            self.record_limit(case.unsettled);
        }
    }

    /// Returns a stack with the case of all values, which is empty if the comparisons after
    /// `assume` allow none, or if a limit leaves that open.
    fn initial_stack(&mut self, evaluation: &mut Evaluation<'_>) -> Vec<oracle::PathCondition> {
        let no_further_conditions = &[];
        match evaluation.oracle.is_possible(no_further_conditions) {
            Ok(true) => vec![oracle::PathCondition::default()],
            Ok(false) => Vec::new(),
            Err(halt) => {
                self.record_limit(bound_of(halt));
                Vec::new()
            }
        }
    }

    /// Splits the cases on a stack until one of them leaves no question open, or reaches a limit.
    /// That one becomes the oracle's case. Returns `None` if the stack or the budget is used up.
    fn next_sample(
        &mut self,
        stack: &mut Vec<oracle::PathCondition>,
        evaluation: &mut Evaluation<'_>,
        questions: Questions,
    ) -> Option<Sample> {
        while let Some(case) = stack.pop() {
            if let Err(bound) = self.budget.check() {
                self.record_limit(Some(bound));
                break;
            }

            let oracle = &mut evaluation.oracle;
            oracle.case = case;
            let unsettled = match self.ask(questions, evaluation.program, oracle) {
                Ok(()) => None,
                Err(SymbolicHalt::Stopped(bound)) => Some(bound),
                Err(SymbolicHalt::Open(question)) => {
                    oracle.counts.split += 1;
                    stack.extend([false, true].map(|answer| oracle.case.with(question, answer)));
                    continue;
                }
            };

            match oracle.sample() {
                Ok(places) => {
                    return Some(Sample { valuation: evaluation.valuation_at(&places), unsettled });
                }
                Err(halt) => self.record_limit(unsettled.or(bound_of(halt))),
            }
        }
        None
    }

    /// Moves the oracle to the next part of the `pending` cases that the assumptions about facts do
    /// not exclude.
    fn next_allowed(
        &mut self,
        pending: &mut Vec<oracle::PathCondition>,
        evaluation: &mut Evaluation<'_>,
    ) -> Option<Allowed> {
        if evaluation.program.premises.assumptions.is_empty() {
            evaluation.oracle.case = pending.pop()?;
            return Some(Allowed::All);
        }

        while self.assumption_error.is_none() {
            // In a settled part, the assumptions say the same about all valuations as about one.
            let sample = self.next_sample(pending, evaluation, Questions::OfAssumptions)?;
            match (self.satisfies_assumptions(&sample.valuation), sample.unsettled) {
                (Ok(true), None) => return Some(Allowed::All),
                // The whole part is excluded, so try the next.
                (Ok(false), None) => {}
                (_, Some(bound)) | (Err(bound), None) => return Some(Allowed::Unknown(bound)),
            }
        }
        None
    }

    /// Returns whether a valuation satisfies the assumptions about facts, and otherwise records why
    /// not. An error is the limit that their evaluation reached.
    fn satisfies_assumptions(&mut self, valuation: &Valuation) -> Result<bool, Bound> {
        let text = self.unknowns.show(valuation);
        let read = self.instantiate(valuation);
        let (program, _) = expect_program(&read, &text);
        let Some((span, breach)) = first_breach(program) else { return Ok(true) };

        match breach {
            Breach::False(reason) => {
                let message = "no values of the unknown inputs satisfy all assumptions";
                let example = format!(
                    "for example, it excludes the instance with `{text}`, because {reason}"
                );
                let diagnostic =
                    Diagnostic::at(codes::CONTRADICTORY, span, message, "one of the assumptions")
                        .help(example)
                        .help("change the facts, or the assumptions");
                self.contradiction_error.get_or_insert(diagnostic);
            }
            Breach::Undefined(failure @ EvalError::RuntimeError { error, .. })
                if failure.bound().is_none() =>
            {
                let message = format!("an assumption, or a rule that it reads, {error}");
                let help = format!("it fails for `{text}`; exclude such values with `assume`");
                let diagnostic =
                    Diagnostic::at(codes::ASSUMPTION_BROKEN, span, message, "cannot be evaluated");
                self.assumption_error = Some(diagnostic.help(help));
            }
            Breach::Undefined(limit) => return Err(limit.bound().unwrap_or(Bound::Solver)),
        }
        Ok(false)
    }

    /// Puts questions to the oracle, and halts at the first one that its case does not answer.
    fn ask(
        &self,
        questions: Questions,
        program: &Program,
        oracle: &mut CaseOracle<'_>,
    ) -> Result<(), SymbolicHalt> {
        match questions {
            Questions::OfAssumptions => assumptions::decide_conditions(program, oracle),
            // Without unknown constants, a case has a single valuation.
            Questions::OfRuns if self.unknowns.constants.is_empty() => Ok(()),
            Questions::OfRuns if !self.follows_runs => Err(LEAVE_UNSETTLED),
            Questions::OfRuns => ask_questions_of_runs(&self.open.analysis, program, oracle),
        }
    }

    /// Returns the conditions of the oracle's case, as in [`Case::conditions`].
    fn condition_texts(
        &self,
        Evaluation { given, program, oracle }: &Evaluation<'_>,
    ) -> Vec<String> {
        let mut texts = Vec::new();
        for (fact, &is_given) in self.unknowns.facts.iter().zip(*given) {
            texts.push(if is_given { fact.to_string() } else { format!("notin {fact}") });
        }
        for &condition in &oracle.case.path {
            texts.push(show_condition(condition, &oracle.terms, program, &oracle.encoding().names));
        }
        texts
    }
}

type SymbolicMethod = fn(&Program, &mut CaseOracle<'_>) -> Result<(), SymbolicHalt>;

/// Evaluates the rules symbolically with one of two methods, and tries the other if the first grows
/// too large. [`possible`] applies all rules to all facts at once, whereas [`reach`] takes steps.
fn ask_questions_of_runs(
    analysis: &Analysis,
    program: &Program,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    // Neither method covers timers, `may` rules and the like, or compound values. `check` refuses
    // such programs with unknown constants, but `prove` only needs some values for them.
    let has_environment =
        program.environment.words.iter().any(|(word, _)| *word != EnvironmentKeyword::Reachable);
    if has_environment || program.first_compound().is_some() {
        return Err(LEAVE_UNSETTLED);
    }

    // The runs of `reach` cover losses and crashes, but neither restarts nor duplicated messages.
    if program.faults.restarts > 0 || program.faults.duplications > 0 {
        return possible::decide_conditions(program, oracle);
    }

    // If a rule counts up, `possible` would not terminate.
    let [preferred, fallback]: [SymbolicMethod; 2] = if analysis.counters.is_empty() {
        [possible::decide_conditions, reach::decide_conditions]
    } else {
        [reach::decide_conditions, possible::decide_conditions]
    };
    match preferred(program, oracle) {
        Err(SymbolicHalt::Stopped(limit @ (Bound::Facts | Bound::States | Bound::Transitions))) => {
            info!(%limit, "falling back on the other symbolic evaluation: the first hit a limit");
            fallback(program, oracle)
        }
        result => result,
    }
}

/// Returns for each relation whether an assumption depends on it.
fn read_by_assumptions(program: &Program) -> Vec<bool> {
    let assumptions = program.premises.assumptions.iter();
    program.cone_of_influence(assumptions.flat_map(|(premise, _)| premise.reads()))
}

/// Enumerates which of the `maybe` facts are given. Facts that cannot matter are never given. The
/// others are counted up like a binary number.
struct FactChoices {
    /// The indices of the facts that can matter.
    varying: Vec<usize>,
    next: Option<Vec<bool>>,
}

impl FactChoices {
    /// Starts with no fact given. `matters` marks the relations whose facts can matter.
    fn new(program: &Program, unknowns: &Unknowns, matters: &[bool]) -> Self {
        let can_matter =
            |name: &str| program.relation_named(name).is_none_or(|relation| matters[relation]);
        let varying = unknowns.facts.iter().positions(|fact| can_matter(&fact.name.text)).collect();
        FactChoices { varying, next: Some(vec![false; unknowns.facts.len()]) }
    }

    /// Adds one to the binary number. Returns `None` if it overflows.
    fn increment(&self, mut given: Vec<bool>) -> Option<Vec<bool>> {
        for &fact in &self.varying {
            if !given[fact] {
                given[fact] = true;
                return Some(given);
            }
            given[fact] = false;
        }
        None
    }
}

impl Iterator for FactChoices {
    type Item = Vec<bool>;

    fn next(&mut self) -> Option<Vec<bool>> {
        let given = self.next.take()?;
        self.next = self.increment(given.clone());
        Some(given)
    }
}

fn bound_of(halt: SymbolicHalt) -> Option<Bound> {
    match halt {
        SymbolicHalt::Stopped(bound) => Some(bound),
        SymbolicHalt::Open(_) => None,
    }
}
