//! Answers for all values of unknown inputs. [`logic::symbolic`] divides the values into cases, so that runs cannot
//! distinguish the values of a case. Each case is decided with one valuation.

pub mod cases;

use crate::instance::Findings;
use crate::instance::figures::Figures;
use crate::question::{Answer, Basis, Options, RuntimeFailure, Scope, Verdict, check};
use crate::read::Read;
use crate::read::open::Open;
use analysis::faultless::is_faultless;
use cases::{Case, Cases, Next, readable};
use logic::symbolic::oracle::Counts;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};

/// A case and its result. The result is a [`Verdict`] if the question is about a single program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decided<V = Verdict> {
    /// The conditions that define the case, in addition to the program's assumptions. Conditions about which facts are
    /// given come first.
    pub conditions: Vec<String>,
    /// The text of the valuation that was searched.
    pub valuation: String,
    /// The result for the case.
    pub verdict: V,
}

/// The cases that were searched.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Searched<V = Verdict> {
    /// The text of the unknown inputs.
    pub unknowns: String,
    /// The decided cases, in the order of the search.
    pub cases: Vec<Decided<V>>,
    /// The index of the case to which the answer belongs. `None` if the answer is about all cases.
    pub answered: Option<usize>,
    /// The limit because of which some cases may be missing.
    pub bound: Option<Bound>,
    /// Statistics about the questions that the search asked about unknown values.
    pub counts: Counts,
}

impl<V> Searched<V> {
    /// Creates a result without cases.
    pub fn new(unknowns: String) -> Self {
        Searched { unknowns, cases: Vec::new(), answered: None, bound: None, counts: Counts::default() }
    }

    /// The case to which the answer belongs. `None` if the answer is about all cases.
    pub fn answered(&self) -> Option<&Decided<V>> {
        self.cases.get(self.answered?)
    }

    /// The valuation of the case to which the answer belongs.
    pub fn valuation(&self) -> Option<&str> {
        self.answered().map(|case| case.valuation.as_str())
    }
}

/// The result of the search.
#[derive(Debug)]
pub struct Outcome {
    /// The answer for the case that was found, or for all cases if there is none.
    pub answer: Answer,
    /// The program with the values of this case. `None` if the answer is about all cases.
    pub found: Option<Read>,
    /// The cases that were searched.
    pub searched: Searched,
}

/// Why there is no answer.
#[derive(Debug)]
pub enum NoAnswer {
    /// No values satisfy the assumptions.
    Contradictory,
    /// A rule fails with a runtime error in a reachable step. Contains the program and the valuation for which it does.
    RuntimeError(Box<RuntimeFailure>, Box<Read>, String),
}

/// Decides the cases of `open`. Unless `every` is set, the search ends when no other case can have a stronger verdict.
/// `violated` is stronger than `diffluent`.
///
/// # Errors
/// Returns an error if no values satisfy the assumptions, or if a rule fails.
///
/// # Panics
/// Panics if the reference evaluator cannot replay a run of the answer. That is an internal error, and better than a
/// wrong verdict.
pub fn search(
    open: &Open,
    every: bool,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Outcome, NoAnswer> {
    let mut cases = Cases::of(open, budget);
    let mut searched = Searched::new(cases.unknowns.to_string());
    if cases.are_none() {
        return Err(NoAnswer::Contradictory);
    }
    if let Some(answer) = by_theorem(open, options) {
        return Ok(Outcome { answer, found: None, searched });
    }
    let mut search = Search { open, options, budget, total: Figures::default(), found: None, every };
    let any = cases.each(&mut |cases, case| search.decide(cases, case, &mut searched, watch))?;
    let bound = cases.bound;
    if !any && bound.is_none() {
        return Err(NoAnswer::Contradictory);
    }
    (searched.counts, searched.bound) = (cases.counts, bound);
    let Search { mut total, found, .. } = search;
    total.solver_calls = searched.counts.solved;
    if let Some((answer, read)) = found {
        let answer = Answer { findings: Findings { figures: total, ..answer.findings }, ..answer };
        return Ok(Outcome { answer, found: Some(read), searched });
    }
    let (verdict, scope, basis) = match bound {
        Some(bound) => (Verdict::Inconclusive, Scope::Bounded, Basis::Bound(bound)),
        None => (Verdict::without_findings(&open.program), Scope::ThisInstance, Basis::Explored),
    };
    let answer =
        Answer { verdict, scope, basis, findings: Findings::none(total), witness: None, violations: Vec::new() };
    Ok(Outcome { answer, found: None, searched })
}

/// Returns the answer that follows from a theorem. The theorem is about all instances, so it covers all values. There
/// is no single ultimate model to show.
fn by_theorem(open: &Open, options: Options) -> Option<Answer> {
    let theorem = open.analysis.theorem.filter(|_| options.theorems)?;
    let applies = open.program.properties.is_empty() && is_faultless(&open.program);
    applies.then(|| Answer {
        verdict: Verdict::Confluent,
        scope: Scope::AllInstances,
        basis: Basis::Theorem(theorem),
        findings: Findings::none(Figures::default()),
        witness: None,
        violations: Vec::new(),
    })
}

struct Search<'a> {
    open: &'a Open,
    options: Options,
    budget: &'a Budget,
    total: Figures,
    found: Option<(Answer, Read)>,
    every: bool,
}

impl Search<'_> {
    /// Whether no other case can have a stronger verdict.
    fn is_over(&self) -> bool {
        let found = self.found.as_ref().map(|(answer, _)| answer.verdict);
        let strongest = found == Some(Verdict::Violated) || found.is_some() && self.open.program.properties.is_empty();
        strongest && !self.every
    }

    fn decide(
        &mut self,
        cases: &mut Cases<'_>,
        case: &Case,
        searched: &mut Searched,
        watch: &mut dyn FnMut(Progress),
    ) -> Result<Next, NoAnswer> {
        let valuation = cases.unknowns.show(&case.valuation);
        let mut read = cases.with(&case.valuation);
        let read = read.pop().expect("internal error: cases of no program");
        let (program, analysis) = readable(&read);
        // If one search ends early, so do all later ones. So this is only allowed if no other search follows.
        let last = !self.every && self.open.program.properties.is_empty();
        let options = Options { enough: self.options.enough.filter(|_| last), ..self.options };
        let answer = match check(program, analysis, self.budget, options, watch) {
            Ok(answer) => answer,
            Err(error) => return Err(NoAnswer::RuntimeError(error, Box::new(read), valuation)),
        };
        self.total.add(&answer.findings.figures);
        let verdict = match (answer.verdict, answer.basis, case.unsettled) {
            (Verdict::Inconclusive, Basis::Bound(bound), _) | (Verdict::Confluent | Verdict::Holds, _, Some(bound)) => {
                cases.stopped(Some(bound));
                Verdict::Inconclusive
            }
            (verdict, ..) => verdict,
        };
        let known = self.found.as_ref().map(|(answer, _)| answer.verdict);
        let stronger = match verdict {
            Verdict::Violated => known != Some(Verdict::Violated),
            Verdict::Diffluent => known.is_none(),
            Verdict::Confluent | Verdict::Holds | Verdict::Inconclusive => false,
        };
        if stronger {
            searched.answered = Some(searched.cases.len());
        }
        searched.cases.push(Decided { conditions: case.conditions.clone(), valuation, verdict });
        if stronger {
            self.found = Some((answer, read));
        }
        Ok(if self.is_over() { Next::Stop } else { Next::Go })
    }
}
