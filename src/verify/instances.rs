//! Checks all small instances of a program (`--instances`): every network and every content of the EDB relations within
//! bounds.
//!
//! Instances that differ only in names are checked once, and smaller instances come first. The first one that is
//! diffluent or violates a property is the answer.

mod columns;
mod enumerate;
mod universe;

use crate::instance::Findings;
use crate::instance::figures::Figures;
use crate::question::{Answer, Basis, Options, Scope, Verdict, check};
use crate::read::Read;
use crate::read::bare::Bare;
use analysis::Analysis;
use dedalus::program::Program;
use enumerate::next_level;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::fmt;
use std::ops::ControlFlow;
use universe::universes;

/// The maximum size of instances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The maximum number of nodes.
    pub nodes: usize,
    /// The maximum number of values in a column, in addition to the constants that rules name there.
    pub values: usize,
    /// The maximum number of facts of EDB relations, at all nodes together.
    pub facts: usize,
    /// The last local step at which facts of event relations are given.
    pub steps: usize,
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Bounds { nodes, values, facts, steps } = self;
        write!(f, "nodes<={nodes}, values<={values}, facts<={facts}, steps<={steps}")
    }
}

/// The instances that were searched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Searched {
    /// The bounds on their size.
    pub bounds: Bounds,
    /// The number of checked instances. Instances that differ only in names count once.
    pub instances: usize,
    /// The number of these instances in which a rule fails with a runtime error. They have no verdict.
    pub erring: usize,
    /// The number of instances that were not checked, because their facts break a `key` that the program declares.
    pub excluded: usize,
}

/// An instance that is not confluent.
#[derive(Debug)]
pub struct Found {
    /// The text of the instance.
    pub text: String,
    /// The program with this instance.
    pub read: Read,
}

/// The result of a search of small instances.
#[derive(Debug)]
pub struct Outcome {
    /// The answer for the instance that was found, or for all instances if there is none.
    pub answer: Answer,
    /// The instance that is not confluent, if there is one. The answer is about this instance.
    pub found: Option<Found>,
    /// The instances that were searched.
    pub searched: Searched,
}

/// Why small instances cannot be searched.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotSearched {
    /// The program names more nodes than the bound allows.
    #[error("the rules name {0} nodes, which is more than the bound on nodes")]
    Nodes(usize),
    /// The program has observer rules, which read facts of several nodes.
    #[error("a search of small instances does not support rules that observe several nodes")]
    Observers,
    /// A relation of the instance has a column with tuples, sets or maps, or merges values of a declared type.
    #[error("`{0}` needs values of a certain type, but a search of small instances gives it any integers and symbols")]
    Compound(String),
    /// There are too many possible facts.
    #[error("these bounds allow {0} different facts, which is too many to combine")]
    Facts(usize),
}

/// Searches all instances of `program` within bounds. `bare` is the program without its instance.
///
/// # Errors
/// Returns an error if the search is not possible.
///
/// # Panics
/// Panics if the reference evaluator cannot replay a run of the answer. That is an internal error, and better than a
/// wrong verdict.
pub fn search(
    program: &Program,
    bare: &Bare,
    bounds: Bounds,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Outcome, NotSearched> {
    let mut searched = Searched { bounds, instances: 0, erring: 0, excluded: 0 };
    let mut total = Figures::default();
    let mut open: Option<Bound> = None;
    let mut found = None;
    let cut = each(&[Subject { program, bare }], bounds, budget, &mut |text| {
        let read = bare.with(text);
        let (program, analysis) = readable(&read, text);
        if program.breaks_key() {
            searched.excluded += 1;
            return ControlFlow::Continue(());
        }
        searched.instances += 1;
        let Ok(answer) = check(program, analysis, budget, options, watch) else {
            searched.erring += 1;
            return ControlFlow::Continue(());
        };
        total.add(&answer.findings.figures);
        match (answer.verdict, answer.basis) {
            (Verdict::Diffluent | Verdict::Violated, _) => {
                found = Some((answer, Found { text: text.to_string(), read }));
                return ControlFlow::Break(());
            }
            (Verdict::Inconclusive, Basis::Bound(bound)) => open = open.or(Some(bound)),
            _ => {}
        }
        ControlFlow::Continue(())
    })?;
    if let Some((answer, found)) = found {
        let answer = Answer { findings: Findings { figures: total, ..answer.findings }, ..answer };
        return Ok(Outcome { answer, found: Some(found), searched });
    }
    let (verdict, basis) = match open.or(cut) {
        Some(bound) => (Verdict::Inconclusive, Basis::Bound(bound)),
        None => {
            (if options.outcome { Verdict::Confluent } else { Verdict::without_findings(program) }, Basis::Explored)
        }
    };
    let findings = Findings::none(total);
    let answer = Answer { verdict, scope: Scope::Bounded, basis, findings, witness: None, violations: Vec::new() };
    Ok(Outcome { answer, found: None, searched })
}

/// A program whose instances are enumerated.
#[derive(Debug, Clone, Copy)]
pub struct Subject<'a> {
    /// The program with its own instance.
    pub program: &'a Program,
    /// The program without its instance.
    pub bare: &'a Bare,
}

/// Calls `judge` with the text of each instance, until it breaks. Two programs get the same instances. Returns the
/// limit that ended the enumeration, if one did.
///
/// # Errors
/// Returns an error if the search is not possible.
pub fn each(
    subjects: &[Subject<'_>],
    bounds: Bounds,
    budget: &Budget,
    judge: &mut dyn FnMut(&str) -> ControlFlow<()>,
) -> Result<Option<Bound>, NotSearched> {
    let mut universes = universes(subjects, bounds)?;
    for facts in 0..=bounds.facts {
        for universe in &mut universes {
            let previous = std::mem::take(&mut universe.level);
            let sets: Box<dyn Iterator<Item = Vec<u32>>> = if facts == 0 {
                Box::new(std::iter::once(Vec::new()))
            } else {
                Box::new(next_level(&previous, universe.facts.len() as u32, &universe.images))
            };
            for set in sets {
                if let Err(bound) = budget.check() {
                    return Ok(Some(bound));
                }
                let text = universe.text(&set);
                universe.level.push(set);
                if judge(&text).is_break() {
                    return Ok(None);
                }
            }
        }
    }
    Ok(None)
}

/// Returns the program that was read with an instance.
///
/// # Panics
/// Panics if it has errors. That is an internal error.
pub fn readable<'a>(read: &'a Read, text: &str) -> &'a (Program, Analysis) {
    read.program.as_ref().unwrap_or_else(|| {
        let why: Vec<&str> = read.diagnostics.iter().map(|finding| finding.message.as_str()).collect();
        panic!("internal error: an instance that cannot be read: {text}: {}", why.join("; "))
    })
}
