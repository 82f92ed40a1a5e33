//! Enumerates the cases of unknown inputs. The runs of a program cannot distinguish the values of a
//! case.
//!
//! For each choice of the `maybe` facts, the values of the constants are first split by the
//! questions that the assumptions ask. Only the parts that the assumptions allow are then split by
//! the questions that runs ask.
//!
//! A limit can leave it open which values of a part are allowed, for example if an assumption uses
//! a set. Then the whole part is searched, since what holds for all of its values holds for the
//! allowed ones. Only a counterexample needs allowed values.

use crate::family::readable;
use crate::read::Read;
use crate::read::open::Open;
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::program::environment::Word;
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use prover::path_conditions::condition::{Line, show};
use prover::path_conditions::oracle::{Counts, Halt, Oracle};
use prover::path_conditions::possible::relevant;
use prover::path_conditions::values::values;
use prover::path_conditions::{assumptions, oracle, possible, reach};
use semantics::assumptions::{Breach, first_breach};
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;

/// The maximum number of unsettled cases to search. In such a case, one valuation may not show what
/// others do.
const MAX_UNSETTLED: usize = 8;

/// The maximum number of choices of `maybe` facts that [`Cases::are_none`] tries, since it delays
/// the answer of a theorem.
const MAX_PROBED: usize = 1 << 10;

/// If it is open which valuations of a case are allowed, this many further ones are tried to find
/// one that is.
const MAX_RESAMPLED: usize = 8;

/// A case, and one valuation that decides it.
#[derive(Debug, Clone)]
pub struct Case {
    /// The conditions that define the case, in addition to the assumptions. Conditions about which
    /// facts are given come first.
    pub conditions: Vec<String>,
    /// A valuation that belongs to the case.
    pub valuation: Valuation,
    /// The limit that was reached before the case was settled. Then runs may distinguish the values
    /// of the case. If nothing is found for this valuation, this says nothing about the others.
    /// `None` if the case is settled.
    pub unsettled: Option<Bound>,
    /// If the assumptions may allow other valuations of the case, but not this one: the limit that
    /// left this open. Then only a positive answer for the valuation counts.
    pub excluded: Option<Bound>,
}

/// Whether to continue after a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Decide the next case.
    Go,
    /// No other cases are needed.
    Stop,
}

/// Which valuations of the oracle's current case satisfy the assumptions.
#[derive(Clone, Copy)]
enum Allowed {
    /// All of them.
    All,
    /// This limit left it open.
    Unknown(Bound),
}

/// The cases of a program.
#[derive(Debug)]
pub struct Cases<'a> {
    open: &'a Open,
    /// The unknown inputs. Each fact occurs once.
    pub unknowns: Unknowns,
    stand_ins: Valuation,
    budget: &'a Budget,
    /// Statistics about the questions that were asked about unknown values.
    pub counts: Counts,
    /// The first limit that left something undecided.
    pub bound: Option<Bound>,
    /// The error for an assumption that fails with a runtime error under some valuation. No case
    /// follows it.
    pub failure: Option<Diagnostic>,
    /// The error to report if there is no case, which names the first valuation that an assumption
    /// about facts excluded.
    pub contradiction: Option<Diagnostic>,
    /// Whether cases are split by the questions that runs ask. Without that, they only serve to
    /// find allowed values.
    pub follows_runs: bool,
    unsettled: usize,
}

impl<'a> Cases<'a> {
    /// Creates the cases of a program.
    pub fn of(open: &'a Open, budget: &'a Budget) -> Self {
        let unknowns = open.unknowns.distinct();
        let stand_ins =
            Valuation { given: vec![true; unknowns.facts.len()], ..open.stand_ins.clone() };
        Cases {
            open,
            unknowns,
            stand_ins,
            budget,
            counts: Counts::default(),
            bound: None,
            failure: None,
            contradiction: None,
            follows_runs: true,
            unsettled: 0,
        }
    }

    /// Returns whether a short search shows that no valuation satisfies the assumptions.
    pub fn are_none(&mut self) -> bool {
        let open = self.open;
        if !self.unknowns.assumptions.is_empty() {
            let line = Line::new(&open.program, &self.unknowns, &self.stand_ins);
            if Oracle::new(&line, self.budget).is_possible(&[]) == Ok(false) {
                return true;
            }
        }
        if open.program.premises.assumptions.is_empty() {
            return false;
        }

        let mut choices = Given::of(&open.program, &self.unknowns, &assumed(&open.program));
        for given in choices.by_ref().take(MAX_PROBED) {
            let facts = Valuation { given, ..self.stand_ins.clone() };
            let read = self.with(&facts);
            let (program, _) = readable(&read, &self.unknowns.show(&facts));
            let line = Line::new(program, &self.unknowns, &facts);
            let mut oracle = Oracle::new(&line, self.budget);
            let mut pending = self.first_case(&mut oracle);
            let is_allowed =
                self.next_allowed(&mut pending, &facts.given, program, &mut oracle).is_some();
            if is_allowed || self.bound.is_some() || self.failure.is_some() {
                return false;
            }
        }
        choices.next().is_none()
    }

    /// Calls `decide` for one case after another. Returns whether the assumptions allow any of
    /// their valuations.
    ///
    /// # Errors
    /// Returns the first error of `decide`.
    pub fn each<E>(
        &mut self,
        decide: &mut dyn FnMut(&Self, &Case) -> Result<Next, E>,
    ) -> Result<bool, E> {
        let program = &self.open.program;
        // A fact that no run notices can still be needed to satisfy an assumption.
        let mut matters = relevant(program);
        for (matters, is_assumed) in matters.iter_mut().zip(assumed(program)) {
            *matters |= is_assumed;
        }

        let mut any = false;
        let mut excluded = None;
        for given in Given::of(program, &self.unknowns, &matters) {
            let next = self.with_facts(&given, &mut |cases, case| {
                any |= case.excluded.is_none();
                excluded = excluded.or(case.excluded);
                decide(cases, case)
            })?;
            if next == Next::Stop || self.is_over() {
                break;
            }
        }
        // Without a single allowed valuation, a positive answer could be vacuous.
        if !any {
            self.stopped(excluded);
        }
        Ok(any)
    }

    fn is_over(&self) -> bool {
        self.failure.is_some()
            || self.unsettled >= MAX_UNSETTLED
            || self.bound.is_some() && self.budget.check().is_err()
    }

    /// Records that a limit was reached.
    fn stopped(&mut self, bound: Option<Bound>) {
        self.bound = self.bound.or(bound);
    }

    /// Returns the program with the values of a valuation.
    pub fn with(&self, valuation: &Valuation) -> Read {
        self.open.with(&self.open.unknowns.repeated(&self.unknowns, valuation))
    }

    /// Decides the cases in which exactly these facts are given. Returns whether to continue.
    fn with_facts<E>(
        &mut self,
        given: &[bool],
        decide: &mut dyn FnMut(&Self, &Case) -> Result<Next, E>,
    ) -> Result<Next, E> {
        let facts = Valuation { given: given.to_vec(), ..self.stand_ins.clone() };
        let read = self.with(&facts);
        let (program, _) = readable(&read, &self.unknowns.show(&facts));
        let line = Line::new(program, &self.unknowns, &facts);
        let mut oracle = Oracle::new(&line, self.budget);

        let mut pending = self.first_case(&mut oracle);
        let mut parts = Vec::new();
        let mut allowed = Allowed::All;
        let ask = |cases: &Self, oracle: &mut Oracle<'_>| cases.decide_conditions(program, oracle);
        let mut next = Next::Go;
        while next == Next::Go && !self.is_over() {
            let Some((mut valuation, unsettled)) =
                self.next_sample(&mut parts, given, program, &mut oracle, ask)
            else {
                let Some(which) = self.next_allowed(&mut pending, given, program, &mut oracle)
                else {
                    break;
                };
                allowed = which;
                parts.push(oracle.case.clone());
                continue;
            };

            let mut excluded = None;
            if let Allowed::Unknown(bound) = allowed
                && self.check_assumptions(&valuation) != Ok(true)
            {
                let places = oracle.other_places(MAX_RESAMPLED);
                let mut others =
                    places.iter().map(|places| valuation_at(program, &line, places, given));
                match others.find(|other| self.check_assumptions(other) == Ok(true)) {
                    Some(other) => valuation = other,
                    None => excluded = Some(bound),
                }
            }

            // If the case is not settled, its valuation still decides this one instance. A
            // divergence proves the program diffluent. If there is none, other valuations may have
            // one.
            self.unsettled += usize::from(unsettled.is_some());
            if self.unsettled >= MAX_UNSETTLED {
                self.stopped(unsettled);
            }
            let conditions = self.conditions(given, &oracle, program);
            next = decide(self, &Case { conditions, valuation, unsettled, excluded })?;
        }
        self.counts.add(oracle.counts);
        Ok(next)
    }

    /// Returns a stack with the case of all values, which is empty if the comparisons after
    /// `assume` allow none.
    fn first_case(&mut self, oracle: &mut Oracle<'_>) -> Vec<oracle::Case> {
        match oracle.is_possible(&[]) {
            Ok(true) => return vec![oracle::Case::default()],
            Ok(false) => {}
            Err(halt) => self.stopped(bound_of(halt)),
        }
        Vec::new()
    }

    /// Splits the cases on a stack until `ask` has no open question about one, which becomes the
    /// oracle's case. Returns a valuation of it, and the limit that stopped `ask`, if any. Returns
    /// `None` if the stack or the budget is used up.
    fn next_sample(
        &mut self,
        stack: &mut Vec<oracle::Case>,
        given: &[bool],
        program: &Program,
        oracle: &mut Oracle<'_>,
        ask: impl Fn(&Self, &mut Oracle<'_>) -> Result<(), Halt>,
    ) -> Option<(Valuation, Option<Bound>)> {
        while let Some(case) = stack.pop() {
            if let Err(bound) = self.budget.check() {
                self.stopped(Some(bound));
                break;
            }

            oracle.case = case;
            let unsettled = match ask(self, oracle) {
                Ok(()) => None,
                Err(Halt::Stopped(bound)) => Some(bound),
                Err(Halt::Open(question)) => {
                    oracle.counts.split += 1;
                    stack.extend([false, true].map(|answer| oracle.case.with(question, answer)));
                    continue;
                }
            };

            match oracle.places() {
                Ok(places) => {
                    return Some((valuation_at(program, oracle.line(), &places, given), unsettled));
                }
                Err(halt) => self.stopped(unsettled.or(bound_of(halt))),
            }
        }
        None
    }

    /// Moves the oracle to the next part of the `pending` cases that the assumptions about facts do
    /// not exclude.
    fn next_allowed(
        &mut self,
        pending: &mut Vec<oracle::Case>,
        given: &[bool],
        program: &Program,
        oracle: &mut Oracle<'_>,
    ) -> Option<Allowed> {
        if program.premises.assumptions.is_empty() {
            oracle.case = pending.pop()?;
            return Some(Allowed::All);
        }

        let ask =
            |_: &Self, oracle: &mut Oracle<'_>| assumptions::decide_conditions(program, oracle);
        while self.failure.is_none() {
            let (valuation, unsettled) = self.next_sample(pending, given, program, oracle, ask)?;
            match (self.check_assumptions(&valuation), unsettled) {
                (Ok(true), None) => return Some(Allowed::All),
                (Ok(false), None) => {}
                (_, Some(bound)) | (Err(bound), None) => return Some(Allowed::Unknown(bound)),
            }
        }
        None
    }

    /// Returns whether a valuation satisfies the assumptions about facts, and otherwise records why
    /// not. An error is the limit that their evaluation reached.
    fn check_assumptions(&mut self, valuation: &Valuation) -> Result<bool, Bound> {
        let text = self.unknowns.show(valuation);
        let read = self.with(valuation);
        let Some((span, breach)) = first_breach(&readable(&read, &text).0) else { return Ok(true) };

        match breach {
            Breach::False(why) => {
                let message = "no values of the unknown inputs satisfy all assumptions";
                let finding =
                    Diagnostic::at(codes::CONTRADICTORY, span, message, "one of the assumptions")
                        .help(format!(
                            "for example, it excludes the instance with `{text}`, because {why}"
                        ))
                        .help("change the facts, or the assumptions");
                self.contradiction.get_or_insert(finding);
            }
            Breach::Undefined(failure @ EvalError::RuntimeError { error, .. })
                if failure.bound().is_none() =>
            {
                let message = format!("an assumption, or a rule that it reads, {error}");
                let finding =
                    Diagnostic::at(codes::ASSUMPTION_BROKEN, span, message, "cannot be evaluated");
                self.failure = Some(
                    finding
                        .help(format!("it fails for `{text}`; exclude such values with `assume`")),
                );
            }
            Breach::Undefined(limit) => return Err(limit.bound().unwrap_or(Bound::Solver)),
        }
        Ok(false)
    }

    /// Settles the oracle's case.
    fn decide_conditions(&self, program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
        // Without unknown constants, a case has a single valuation.
        if self.unknowns.constants.is_empty() {
            return Ok(());
        }
        if !self.follows_runs {
            return Err(Halt::Stopped(Bound::Solver));
        }
        settle(&self.open.analysis, program, oracle)
    }

    /// Returns the text of the conditions of the oracle's case.
    fn conditions(&self, given: &[bool], oracle: &Oracle<'_>, program: &Program) -> Vec<String> {
        let facts = self.unknowns.facts.iter().zip(given);
        let facts =
            facts.map(|(fact, given)| format!("{}{fact}", if *given { "" } else { "notin " }));
        let conditions = oracle.case.path.iter();
        let names = &oracle.line().names;
        facts.chain(conditions.map(|&one| show(one, &oracle.terms, program, names))).collect()
    }
}

/// Returns the valuation that has the constants at these places of the line, and these `maybe`
/// facts.
fn valuation_at(program: &Program, line: &Line, places: &[i128], given: &[bool]) -> Valuation {
    let constants = line.names.iter().cloned().zip(values(program, line, places)).collect();
    Valuation { constants, given: given.to_vec() }
}

type Way = fn(&Program, &mut Oracle<'_>) -> Result<(), Halt>;

/// Settles the oracle's case with one of two methods, and tries the other if the first reaches a
/// limit. If a program has counters, the method that takes steps comes first, because the other one
/// would not end.
fn settle(analysis: &Analysis, program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    // `check` refuses these programs, but `prove` only needs some values for them.
    let has_other_words =
        program.environment.words.iter().any(|(word, _)| *word != Word::Reachable);
    if has_other_words || program.first_compound().is_some() {
        return Err(Halt::Stopped(Bound::Solver));
    }
    // The method that takes steps takes no restarts, and doubles no message. Its runs cover those
    // with losses and crashes.
    if program.faults.restarts > 0 || program.faults.duplications > 0 {
        return possible::decide_conditions(program, oracle);
    }
    let [first, second]: [Way; 2] = if analysis.counters.is_empty() {
        [possible::decide_conditions, reach::decide_conditions]
    } else {
        [reach::decide_conditions, possible::decide_conditions]
    };
    match first(program, oracle) {
        Err(Halt::Stopped(Bound::Facts | Bound::States | Bound::Transitions)) => {
            second(program, oracle)
        }
        settled => settled,
    }
}

/// Returns for each relation whether an assumption depends on it.
fn assumed(program: &Program) -> Vec<bool> {
    program.cone_of_influence(
        program.premises.assumptions.iter().flat_map(|(premise, _)| premise.reads()),
    )
}

/// Enumerates which of the `maybe` facts are given. Facts that cannot matter are never given. The
/// others are counted up like a binary number.
struct Given {
    matters: Vec<usize>,
    next: Option<Vec<bool>>,
}

impl Given {
    /// Starts with no fact given. `relevant` marks the relations whose facts can matter.
    fn of(program: &Program, unknowns: &Unknowns, relevant: &[bool]) -> Self {
        let named = |name: &str| {
            program.relation_named(name).is_none_or(|relation| relevant[relation.0 as usize])
        };
        let facts = unknowns.facts.iter().enumerate();
        let matters = facts.filter(|(_, fact)| named(&fact.name.text)).map(|(i, _)| i).collect();
        Given { matters, next: Some(vec![false; unknowns.facts.len()]) }
    }
}

impl Iterator for Given {
    type Item = Vec<bool>;

    fn next(&mut self) -> Option<Vec<bool>> {
        let given = self.next.take()?;
        let mut after = given.clone();
        for &fact in &self.matters {
            after[fact] = !after[fact];
            if after[fact] {
                self.next = Some(after);
                break;
            }
        }
        Some(given)
    }
}

fn bound_of(halt: Halt) -> Option<Bound> {
    match halt {
        Halt::Stopped(bound) => Some(bound),
        Halt::Open(_) => None,
    }
}
