//! Symbolic execution, which splits the values of unknown inputs into cases, so that exploring one
//! instance of each case is enough.
//!
//! A *case* is defined by a path condition, as in King, *Symbolic Execution and Program Testing*
//! (CACM 1976, <https://doi.org/10.1145/360248.360252>). Here, one path condition covers all
//! interleavings instead of a single execution.
//!
//! A program with symbolic inputs (unknown constants) has one instance for each *valuation*, which
//! gives each unknown a value. Most of these instances have the same runs. A run depends on values
//! only through the questions that local steps ask. These are which of two values is less, whether
//! two values or facts are equal, and what arithmetic returns.
//!
//! # Example
//!
//! ```text
//! nodes a, b;
//! bid(#a, ?x)@1;
//! limit(#b, ?y);
//! offer(#b, X)@async :- bid(X);
//! high() :- offer(X), limit(Y), Y < X;
//! never high;
//! ```
//!
//! Node a sends `offer(?x)` without looking at the value. Node b then asks whether `?y < ?x`, and
//! both answers are possible. No rule asks anything else, so there are two cases. For `?y < ?x`,
//! the explorer gets a valuation such as `?x == 1, ?y == 0`, and finds a violation. For `?y >= ?x`
//! it finds none, and that result holds for all valuations of the case.
//!
//! # Method
//!
//! Rules are evaluated over terms instead of values. If the conditions of the current
//! case answer a question, the evaluation goes on ([`oracle`]). Otherwise the case is split in two.
//! A case without open questions is *settled*. The evaluation covers at least what runs do, in one
//! of two ways:
//!
//! - [`possible`] applies all rules to all facts at once, and ignores steps.
//! - [`reach`] takes the steps of all runs. It is needed if the first way does not terminate.
//!
//! # Soundness
//!
//! **Claim.** Any two valuations of a settled case have the same runs, except for the values in the
//! facts. So it is enough to explore one instance of the case.
//!
//! *Proof.* A *row* consists of a relation, a node and a list of terms. Let R be the set of rows
//! that the evaluation has found. Let u and v be two valuations of the case. Let h map the fact
//! that a row becomes under u to the fact that it becomes under v. Two rows of the same relation
//! and node either have the same terms, or the evaluation asked whether they are equal. So h is a
//! function, and it is injective.
//!
//! Take a run under u, and replace each fact by its image under h. The result is a run under v, and
//! all facts of both runs are rows of R. This follows by induction on the transitions:
//!
//! 1. The initial facts are rows.
//! 2. Consider a local step whose input consists of rows. A binding of a rule's positive atoms
//!    joins rows. The evaluation applied the rules to all of R, or to exactly this step. So it
//!    asked about all joins, conditions, matches of negated atoms, divisions by zero and overflows,
//!    with these terms. Therefore the binding satisfies the body under u iff it does so under v,
//!    and the derived fact is a row of R.
//! 3. An aggregate ranges over the same rows. The evaluation asked which of their tuples are
//!    distinct, and for `min` and `max` also how they are ordered. So the value is the same term,
//!    and for `count` the same number.
//! 4. The evaluation compared the destination with each node. So messages go to the same nodes.
//! 5. Therefore the facts of the step, the carried facts and the sent messages correspond to each
//!    other.
//!
//! So a run is fair iff its image is. A fact is permanently true iff its image is. A `never`
//! relation holds at some time in both runs or in neither. Snapshots correspond too, because the
//! idle steps that define them are steps of other runs. ∎
//!
//! **Rules that are ignored.** A rule matters only if an output, a declared property, a declared
//! race or a possible runtime error depends on it. Bindings whose expressions have no value are
//! also ignored. There, a rule fails with a runtime error, or an integer exceeds 64 bits. This is
//! the same in all instances of the case, so the instance that is explored shows it.
//!
//! # Cost
//!
//! Each question that some step may ask splits a case, even if both parts have the same
//! outcome. Three writers with unknown stamps and values have 23 cases, although their values can
//! be ordered in 9,617 ways.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "this module is about the values of one instance"
)]

pub mod assumptions;
pub mod condition;
pub mod oracle;
pub mod possible;
pub mod reach;
mod term;
pub mod values;
