//! Proves confluence for all instances from the meaning of the rules, where their form is not sufficient.
//!
//! Temporal polarity ([`analysis::polarity`]) derives properties of relations from single literals. Here, a solver
//! proves additional properties, with two kinds of proof: [`apparent`] and [`joining`]. Each of these modules contains
//! its argument. Then temporal polarity is computed again with these properties. This is repeated until all outputs are
//! settled or nothing more can be proved.

use crate::apparent;
use crate::apparent::Apparent;
use crate::joining;
use crate::joining::{Attempt, Cell, Reach, Steps};
use crate::prover::{Mutation, ProofLimits, Prover};
use analysis::polarity::Granted;
use analysis::recurrence::Recurrence;
use analysis::theorem::Known;
use analysis::{Analysis, Polarity, Theorem};
use dedalus::program::{Feature, Program, RelationId, Rule};
use semantics::budget::Budget;

/// Returns whether the proofs cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally => true,
        // A proof ends with the theorem of temporal polarity, which does not cover faults.
        Omissions | Crashes | Restarts | Duplications => false,
        // The formulas know only integers and symbols.
        Lattices => false,
        History | SeenCrashes | Reachable => true,
        // The argument is about messages that must arrive. A timer can be cancelled, and an input need not come.
        Timers | Timely | Inputs | Must => false,
    }
}

/// The theorem for programs that are proved with [`apparent`] alone.
pub const APPARENT: Theorem = Theorem {
    name: "apparent-negation",
    known: Known::Meaning,
    source: "our own result, see the chapter on methods in the book",
    argument: "Some rules with negation only grow or only shrink if they are taken together. Given that, temporal polarity \
               applies.",
};

/// The theorem for programs whose deliveries are order-insensitive ([`joining`]).
pub const JOINING: Theorem = Theorem {
    name: "joining-deliveries",
    known: Known::Meaning,
    source: "our own result, see the chapter on methods in the book",
    argument: "The state of a node depends only on the set of messages that it has received: deliveries can be exchanged, \
               taken in one step or repeated, with idle steps between them. So each node sends and receives the same \
               messages in all fair runs, and reaches the same state. The outputs follow from this state.",
};

/// The result of a proof attempt.
#[derive(Debug, Clone)]
pub struct Semantic {
    /// The theorem that applies, if the proof succeeded.
    pub proof: Option<Theorem>,
    /// The flags of all relations, with the properties that were proved.
    pub polarity: Polarity,
    /// Rules that together have a flag that single rules lack.
    pub apparent: Vec<Apparent>,
    /// The attempts to prove that deliveries are order-insensitive, in order. If one fails, a larger cell may be tried
    /// next.
    pub attempts: Vec<Attempt>,
    /// The number of questions to the solver.
    pub questions: usize,
}

/// Tries to prove that every instance is confluent.
pub fn prove(program: &Program, analysis: &Analysis, limits: ProofLimits, budget: &Budget) -> Semantic {
    mutated(program, analysis, limits, budget, None)
}

/// Like [`prove`], but with a deliberate bug that tests must detect.
pub fn mutated(
    program: &Program,
    analysis: &Analysis,
    limits: ProofLimits,
    budget: &Budget,
    mutation: Option<Mutation>,
) -> Semantic {
    let mut prover = Prover::new(limits, budget);
    prover.mutation = mutation;
    let mut granted = Granted::nothing(program);
    let mut found = Semantic {
        proof: None,
        polarity: analysis.polarity.clone(),
        apparent: Vec::new(),
        attempts: Vec::new(),
        questions: 0,
    };
    let recurrence = Recurrence::of(program, &analysis.dependencies);
    let again = |granted: &Granted| {
        Polarity::granted(program, &analysis.dependencies, &recurrence, &analysis.counters, granted)
    };
    let endless = endless(program, analysis);
    for _ in 0..=program.relations.len() {
        if found.polarity.is_confluent(program) {
            found.proof = Some(if found.attempts.is_empty() { APPARENT } else { JOINING });
            break;
        }
        if prover.is_spent() {
            break;
        }
        let wanted = wanted(program);
        let apparent = apparent::grant(program, &found.polarity, &wanted, &mut granted, &mut prover);
        if !apparent.is_empty() {
            found.apparent.extend(apparent);
            found.polarity = again(&granted);
            continue;
        }
        if !join(program, &mut found, &mut granted, &endless, &mut prover) {
            break;
        }
        let polarity = again(&granted);
        if polarity == found.polarity {
            break;
        }
        found.polarity = polarity;
    }
    found.questions = prover.questions;
    found
}

/// Tries to prove that deliveries to the relations that keep outputs from being settled are order-insensitive. The
/// first attempt uses the flags of other relations, the second one their rules. Returns whether one of them succeeded.
fn join(
    program: &Program,
    found: &mut Semantic,
    granted: &mut Granted,
    endless: &[bool],
    prover: &mut Prover<'_>,
) -> bool {
    let mut before: Option<Cell> = None;
    for reach in [Reach::Flags, Reach::Given] {
        let Some(cell) = joining::cell_of_spoilers(program, &found.polarity, reach, prover.mutation) else {
            return false;
        };
        let mut all = cell.own.iter().chain(&cell.kept).chain(&cell.free);
        if all.any(|relation| endless[relation.0 as usize]) || before.as_ref() == Some(&cell) {
            return false;
        }
        let steps = Steps::new(program, &cell);
        let attempt = joining::attempt(&steps, prover);
        let joins = attempt.joins();
        if joins {
            attempt.grant(&steps, granted);
        }
        found.attempts.push(attempt);
        if joins {
            return true;
        }
        before = Some(cell);
    }
    false
}

/// Returns for each relation whether it may have infinitely many values, because it depends on a counter.
fn endless(program: &Program, analysis: &Analysis) -> Vec<bool> {
    let heads = analysis.counters.iter().map(|counter| program.rules[counter.rule.0 as usize].head.relation);
    let heads: Vec<RelationId> = heads.collect();
    if heads.is_empty() { vec![false; program.relations.len()] } else { analysis.dependencies.depending_on(heads) }
}

/// Returns for each relation whether an output depends on it.
fn wanted(program: &Program) -> Vec<bool> {
    let mut wanted = vec![false; program.relations.len()];
    let mut open: Vec<RelationId> = program.outputs.clone();
    while let Some(relation) = open.pop() {
        if !std::mem::replace(&mut wanted[relation.0 as usize], true) {
            let rules = program.rules.iter().filter(|rule| rule.head.relation == relation);
            open.extend(rules.flat_map(Rule::reads));
        }
    }
    wanted
}
