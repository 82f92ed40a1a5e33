//! Proves that deliveries are order-insensitive. This means that in all instances, the state of a node depends on the
//! set of messages that it has received, and not on their order.
//!
//! A **cell** ([`Cell`]) is a set of relations that contains every relation its rules read, with exceptions. Relations
//! with sufficient temporal polarity stay outside:
//!
//! - Relations that never change are parameters.
//! - Relations whose facts hold at some step in every fair run or in none are *inputs*. So are messages, and facts that
//!   are given at single steps. If such a relation is grow-only, its facts arrive as inputs and stay.
//!
//! The *state* s of a node consists of the facts that its inductive rules have carried over. Let m be the set of inputs
//! of a step. F(s, m) is the state after the step. S(s, m) is the set of messages that the async rules of the cell
//! send, with their addressees. J is a property of states. These are the **obligations**. They must hold for all
//! networks, parameters, states s in J, sets of inputs m and input facts a:
//!
//! 1. J(∅), and J(F(s, m)).
//! 2. idle: F(F(s, m), ∅) = F(s, m), and S(F(s, m), ∅) ⊆ S(s, m).
//! 3. join: F(s, m ∪ {a}) = F(F(s, m), {a}), and S(s, m ∪ {a}) = S(s, m) ∪ S(F(s, m), {a}).
//!
//! **Lemma.** For finite sets m and n: F(s, m ∪ n) = F(F(s, m), n), and S(s, m ∪ n) = S(s, m) ∪ S(F(s, m), n).
//!
//! *Proof* by induction on n. If n is empty, this is *idle*. For a larger set n ∪ {a}:
//!
//! - F(s, m ∪ n ∪ {a}) = F(F(s, m ∪ n), {a}) by *join*.
//! - This equals F(F(F(s, m), n), {a}) by the induction hypothesis.
//! - This equals F(F(s, m), n ∪ {a}) by *join* at the state F(s, m), which is in J.
//!
//! The steps for S are the same. `tests/theories.rs` checks this algebra with a solver (`theories/steps.smt2`). ∎
//!
//! So two deliveries can be exchanged, taken in one step, or repeated, with idle steps between them: F(F(s, m), n) =
//! F(s, m ∪ n) = F(F(s, n), m), and F(F(s, m), m) = F(s, m).
//!
//! **Theorem (joining deliveries).** Assume that the obligations hold, and that no relation or input of the cell
//! depends on a counter ([`analysis::infinite`]). Then the following is true in every instance in which no rule fails
//! with a runtime error. Each node receives the same set of messages of the cell in all fair runs. From some step on,
//! it carries the same facts of the cell's relations in all fair runs.
//!
//! *Proof.* Let M(x, t) be the union of the inputs of node x in its first t steps, with t ≥ 1. By the lemma, the state
//! of x after these steps is F(∅, M(x, t)). It has sent S(∅, M(x, t)), which grows with M(x, t).
//!
//! Let r₁ and r₂ be fair runs, with input sets M₁ and M₂. Each input fact of x in r₁ is also an input of x in r₂. This
//! follows by induction along r₁:
//!
//! - If the program gives the fact, or if its relation is outside the cell, then polarity implies this.
//! - Otherwise it is a message that some node y has sent before. So it is in S(∅, M₁(y, t)) for some t. By the
//!   induction hypothesis, all facts in M₁(y, t) are inputs of y in r₂. So M₁(y, t) ⊆ M₂(y, u) for some u. Within u
//!   steps, y has sent the message in r₂, and it is delivered because r₂ is fair.
//!
//! So both runs have the same sets of inputs. These sets are finite, because no counter is involved. Once the last
//! input M(x) has arrived, the state is F(∅, M(x)). ∎
//!
//! **Consequences.** The type system receives these properties ([`Granted`]):
//!
//! - The facts that inductive rules of the cell carry are *joined*.
//! - A relation of the cell *occurs* if all its rules are async.
//! - A carried relation is grow-only (`up`) if it is guarded. It is also grow-only if all its rules are inductive, and
//!   if it is shown not to shrink. This means that its rows in F(s, m) are also in F(F(s, m), {a}). Its facts stay, and
//!   they appear in every fair run or in none, because the last states are the same.
//!
//! **Related methods.** Newman's lemma is about rewriting one delivery at a time. It is not needed, because deliveries
//! are a semilattice that acts on states, and the last state can be named. Polarity alone does not cover these
//! programs, because F may forget facts. An example is a register whose value is replaced by a value with a greater
//! stamp.

mod cell;
pub mod failing;
mod invariant;
mod steps;

pub use cell::{Cell, Reach, Role};
pub use failing::{Failing, failing};
pub use invariant::{Invariant, kept};
pub use steps::{Fact, Step, Steps};

use crate::formula::{NoFormula, Script, apply, constants};
use crate::prover::{Mutation, Prover};
use crate::solver::smt::Answer;
use crate::terms::Term;
use analysis::polarity::{Cause, Granted, Standing};
use analysis::{Flags, Polarity};
use dedalus::mutation::is_planted;
use dedalus::program::{Program, RelationId, RuleKind};
use std::collections::BTreeSet;

/// A condition that must be proved for a cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Claim {
    /// An idle step does not change the carried facts of this relation.
    IdleKeeps(RelationId),
    /// An idle step sends only messages of this relation that were sent before.
    IdleSends(RelationId),
    /// The carried facts of `carried` are the same if a fact of `input` arrives with other inputs, or in the step after
    /// them.
    Joins {
        /// The relation of the input fact.
        input: RelationId,
        /// The carried relation that is compared.
        carried: RelationId,
    },
    /// The messages of `sent` are the same if a fact of `input` arrives with other inputs, or in the step after them.
    Sends {
        /// The relation of the input fact.
        input: RelationId,
        /// The relation of the compared messages.
        sent: RelationId,
    },
}

/// The solver's answer to a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Shown {
    /// The claim holds.
    Holds,
    /// The claim fails for some state and some inputs.
    Fails,
    /// The solver found no answer within its limits.
    Unknown,
}

/// A claim with the solver's answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Obligation {
    /// The condition to prove.
    pub claim: Claim,
    /// The solver's answer.
    pub shown: Shown,
}

/// The result of trying to prove that the deliveries of a cell are order-insensitive.
#[derive(Debug, Clone)]
pub struct Attempt {
    /// The relations that the proof is about.
    pub cell: Cell,
    /// The invariants that were proved for all reachable states. They are only searched for if a claim fails without
    /// them.
    pub invariants: Vec<Invariant>,
    /// The obligations that were checked, in order. The list ends at the first one that was not proved.
    pub obligations: Vec<Obligation>,
    /// The carried relations that were proved to be grow-only.
    pub growing: Vec<RelationId>,
    /// A state and inputs for which the last obligation fails.
    pub failing: Option<Failing>,
    /// The reason why the obligations cannot be written as formulas.
    pub refused: Option<NoFormula>,
}

impl Attempt {
    /// Returns whether all obligations were proved, so that deliveries are order-insensitive.
    pub fn joins(&self) -> bool {
        self.refused.is_none() && self.obligations.iter().all(|one| one.shown == Shown::Holds)
    }

    /// Returns the obligation that was not proved.
    pub fn failed(&self) -> Option<Obligation> {
        self.obligations.last().copied().filter(|one| one.shown != Shown::Holds)
    }

    /// Adds the consequences of the theorem to `granted`. The deliveries must be order-insensitive.
    pub fn grant(&self, steps: &Steps<'_>, granted: &mut Granted) {
        debug_assert!(self.joins());
        let rules = || self.cell.rules(steps.program);
        for &relation in &steps.carried {
            granted.joined[relation.0 as usize] = true;
        }
        for &relation in &self.growing {
            let flags = Flags { up: true, occurs: true, ..Flags::default() };
            let known = &mut granted.relations[relation.0 as usize];
            *known = known.or(flags);
        }
        for &relation in &steps.sent {
            let only = rules().all(|(_, rule)| rule.head.relation != relation || rule.kind == RuleKind::Async);
            if only {
                let known = &mut granted.relations[relation.0 as usize];
                *known = known.or(Flags { occurs: true, ..Flags::default() });
            }
        }
    }
}

/// Returns all claims of a cell. Claims about idle steps come first.
pub fn claims(steps: &Steps<'_>) -> Vec<Claim> {
    let mut claims: Vec<Claim> = steps.carried.iter().map(|&relation| Claim::IdleKeeps(relation)).collect();
    claims.extend(steps.sent.iter().map(|&relation| Claim::IdleSends(relation)));
    for &input in &steps.inputs {
        claims.extend(steps.carried.iter().map(|&carried| Claim::Joins { input, carried }));
        claims.extend(steps.sent.iter().map(|&sent| Claim::Sends { input, sent }));
    }
    claims
}

/// Creates a script that is satisfiable iff the claim fails in some state with these invariants.
///
/// # Errors
/// Returns an error if a rule cannot be written as a formula.
pub fn question(steps: &Steps<'_>, claim: Claim, invariants: &[Invariant]) -> Result<Script, NoFormula> {
    let fact = match claim {
        Claim::IdleKeeps(_) | Claim::IdleSends(_) => None,
        Claim::Joins { input, .. } | Claim::Sends { input, .. } => Some(input),
    };
    let mut script = steps.preamble(fact);
    for one in invariants {
        script.assert(&one.formula(steps, &|relation| steps.state(relation)));
    }
    steps.add(&mut script, Step::First, fact)?;
    let compared = match claim {
        Claim::IdleKeeps(relation) | Claim::Joins { carried: relation, .. } => steps.arity(relation),
        Claim::IdleSends(relation) | Claim::Sends { sent: relation, .. } => steps.arity(relation) + 1,
    };
    let row = constants("w", compared);
    script.constants(&row);
    let further: &[Step] = if fact.is_some() { &[Step::Second, Step::Both] } else { &[Step::Idle] };
    further.iter().try_for_each(|&step| steps.add(&mut script, step, fact))?;
    let carries = |step: Step, relation: RelationId| apply(&steps.next(step, relation), &row);
    let sends = |step: Step, relation: RelationId| apply(&steps.at("sent", step, relation), &row);
    script.assert(&match claim {
        Claim::IdleKeeps(carried) => carries(Step::Idle, carried).equals(carries(Step::First, carried)).negated(),
        Claim::IdleSends(sent) => Term::all([sends(Step::Idle, sent), sends(Step::First, sent).negated()]),
        Claim::Joins { carried, .. } => carries(Step::Second, carried).equals(carries(Step::Both, carried)).negated(),
        Claim::Sends { sent, .. } => {
            Term::any([sends(Step::First, sent), sends(Step::Second, sent)]).equals(sends(Step::Both, sent)).negated()
        }
    });
    Ok(script)
}

/// Tries to prove that the deliveries of a cell are order-insensitive.
pub fn attempt(steps: &Steps<'_>, prover: &mut Prover<'_>) -> Attempt {
    let mut attempt = Attempt {
        cell: steps.cell.clone(),
        invariants: Vec::new(),
        obligations: Vec::new(),
        growing: Vec::new(),
        failing: None,
        refused: None,
    };
    if steps.cell.recursive(steps.program).is_some() {
        attempt.refused = Some(NoFormula::Recursion);
        return attempt;
    }
    let outcome = discharge(steps, &mut attempt, prover);
    attempt.refused = outcome.err();
    attempt
}

fn discharge(steps: &Steps<'_>, attempt: &mut Attempt, prover: &mut Prover<'_>) -> Result<(), NoFormula> {
    let mut claims = claims(steps);
    claims.retain(|claim| match claim {
        Claim::IdleKeeps(_) | Claim::IdleSends(_) => true,
        Claim::Joins { .. } => !is_planted(prover.mutation, Mutation::Joins),
        Claim::Sends { .. } => !is_planted(prover.mutation, Mutation::Sends),
    });
    let mut sought = false;
    let mut next = 0;
    while let Some(&claim) = claims.get(next) {
        let shown = show(&question(steps, claim, &attempt.invariants)?, prover);
        if shown != Shown::Holds && !sought {
            // The claim fails in some state, but perhaps in no reachable one. Claims that were proved without
            // invariants also hold with them.
            sought = true;
            attempt.invariants = invariant::invariants(steps, prover)?;
            if !attempt.invariants.is_empty() {
                continue;
            }
        }
        attempt.obligations.push(Obligation { claim, shown });
        if shown != Shown::Holds {
            attempt.failing = failing(steps, claim, &attempt.invariants, prover);
            return Ok(());
        }
        next += 1;
    }
    for &relation in &steps.carried {
        if grows(steps, relation, &attempt.invariants, prover)? {
            attempt.growing.push(relation);
        }
    }
    Ok(())
}

fn show(script: &Script, prover: &mut Prover<'_>) -> Shown {
    match prover.ask(script) {
        Answer::Unsatisfiable => Shown::Holds,
        Answer::Satisfiable(_) => Shown::Fails,
        Answer::Unknown(_) => Shown::Unknown,
    }
}

/// Returns whether a carried relation is grow-only, given that deliveries are order-insensitive. It is if it is
/// guarded, or if all its rules are inductive and it does not shrink.
fn grows(
    steps: &Steps<'_>,
    relation: RelationId,
    invariants: &[Invariant],
    prover: &mut Prover<'_>,
) -> Result<bool, NoFormula> {
    let rules = || steps.program.rules.iter().filter(|rule| rule.head.relation == relation);
    if rules().any(|rule| rule.is_exact_persistence()) {
        return Ok(true);
    }
    if steps.inputs.contains(&relation) || rules().any(|rule| rule.kind != RuleKind::Inductive) {
        return Ok(false);
    }
    for &input in &steps.inputs {
        let mut script = steps.preamble(Some(input));
        for one in invariants {
            script.assert(&one.formula(steps, &|relation| steps.state(relation)));
        }
        steps.add(&mut script, Step::First, Some(input))?;
        steps.add(&mut script, Step::Second, Some(input))?;
        let row = constants("w", steps.arity(relation));
        script.constants(&row);
        let [before, after] = [Step::First, Step::Second].map(|step| apply(&steps.next(step, relation), &row));
        script.assert(&Term::all([before, after.negated()]));
        if !prover.is_soon_refuted(&script) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the cell around the relations that keep an output from being settled. Returns `None` if order-insensitive
/// deliveries would not help.
pub fn cell_of_spoilers(
    program: &Program,
    polarity: &Polarity,
    reach: Reach,
    mutation: Option<Mutation>,
) -> Option<Cell> {
    let mut start = BTreeSet::new();
    for &output in &program.outputs {
        match polarity.standing(output) {
            Standing::Open(spoiler) if matches!(spoiler.cause, Cause::Latch | Cause::Cycle) => {
                start.insert(spoiler.relation);
            }
            Standing::Open(_) | Standing::Observed => return None,
            Standing::Flagged | Standing::Ends | Standing::Settles => {}
        }
    }
    (!start.is_empty()).then(|| Cell::around(program, polarity, &start, reach, mutation))
}
