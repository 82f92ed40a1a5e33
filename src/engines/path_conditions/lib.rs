//! Path conditions by concolic execution: a search with concrete values logs what the rules do with
//! them, and the log tells for which other values the same search stands.
//!
//! The idea is that of Godefroid, Klarlund and Sen, *DART: Directed Automated Random Testing* (PLDI
//! 2005, <https://doi.org/10.1145/1065010.1065036>). Here, one path condition covers all
//! interleavings instead of a single execution. A *valuation* gives each unknown constant a value,
//! and the valuations that satisfy a path condition are a *case*.
//!
//! # Example
//!
//! ```text
//! nodes a, b;
//! bid(#a, ?x)@1;
//! limit(#b, ?y);
//! offer(#b, X + 1)@async :- bid(X);
//! high() :- offer(X), limit(Y), X > Y;
//! never high;
//! ```
//!
//! A search with `?x == 1, ?y == 2` logs `1 + 1` and `2 > 2`, and finds no violation. The 2 on the
//! left came from `?x + 1` and the other from `?y`, so the result stands whenever `?x + 1 <= ?y`.
//! Z3 then proposes values outside this case, and their search finds the violation.
//!
//! # Method
//!
//! | Module | What it does |
//! |---|---|
//! | [`walk`], [`sorts`] | Group the places whose values can be tested for equality into *sorts*. |
//! | [`domain`], [`symbols`] | Say which values an unknown can have, and encode them as integers. |
//! | [`tracer`] | Adds a log to each operator that reads or writes a *symbolic* sort. |
//! | [`derivation`] | Turns the logs into a [`condition`], by giving each value a [`term`]. |
//! | [`solver`] | Asks Z3 for small values outside the cases so far. |
//! | [`widening`] | Finds a short condition for several cases. |
//!
//! A sort is symbolic if it can hold an unknown, or something that was computed from one.
//!
//! # Why one search stands for its case
//!
//! Let u be the valuation that was searched. Each integer or symbol in a symbolic sort is an
//! unknown, a constant, or the result of a logged operator, and so has a term. The condition says:
//!
//! 1. Terms with the same value in a sort are equal, and those with different values differ.
//! 2. Each logged comparison, minimum and maximum has the same result as under u. So has each test
//!    `X in A..B`, and any other range has the same length.
//! 3. Each logged operator fails exactly if it fails under u, apart from overflows.
//! 4. In a sort that a lattice merges by order, or by which `fifo … by` sorts messages, all terms
//!    are ordered as under u.
//!
//! Take another valuation v of the case, and let h map each value of each sort to the value of its
//! term under v. Extend h to tuples, sets and maps, whose parts have sorts of their own. By 1, h is
//! injective in each sort, and fixes its constants, among which are the nodes if it has addresses.
//! So h preserves joins, negation, patterns, keys, unions, counts and addressees, none of which
//! needs a log. By 1 to 4, it also commutes with each logged operation, and with merges.
//!
//! Hence, if all operations of a step under u are logged, its image is a step under v. If that goes
//! for all reachable steps, h is a bijection between the runs under u and those under v. Timers,
//! inputs, faults, channels and fairness only test facts for equality, apart from the order in 4,
//! so it preserves verdicts.
//!
//! # Why a reduced search logs enough
//!
//! Reductions skip most steps, and a theorem skips all of them. But none may hide a runtime error
//! (semantics §1), and they all take a log for a function that may fail. Suppose that some
//! reachable step applies an operator to operands that are missing from its log. Imagine a log that
//! fails on just these operands. The search would go exactly as before, and would answer that the
//! goals hold for a program with a reachable error. So **a search that rules out runtime errors has
//! a complete log**, and no reduction needs an argument of its own. Entries from steps that no run
//! takes only make the case smaller.
//!
//! Symmetry is no exception, although our imagined log could tell two nodes apart. It never renames
//! an integer, or a symbol that can reach a function of which it knows nothing.
//!
//! A declared join is the exception. It logs inside its clauses, a search merges the values of a
//! cell in one order only, and it may skip merges if the join is proved never to fail. Both
//! shortcuts follow from the rules and the laws of a join, so they are just as valid under v. Laws
//! without a proof are tested only on the valuations that are searched.
//!
//! A search that stops at a counterexample has an incomplete log. It has replayed that run, though,
//! so the image of the run is a counterexample for every valuation of the case. If such an answer
//! says that another goal holds, that rests on a complete search for this goal, on the replayed
//! example of a `reachable` property, or on a theorem for all values.
//!
//! Terms stand for unbounded integers, so a case includes the valuations for which only an overflow
//! or the limit on the size of a range makes a difference (semantics §1, *Values*).

pub mod condition;
mod derivation;
pub mod domain;
pub mod solver;
mod sorts;
mod symbols;
mod term;
pub mod tracer;
mod walk;
pub mod widening;

/// Something that a test leaves out of path conditions, to show that it would notice. Release
/// builds ignore it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConditionBug {
    /// The logs of `<`, `<=`, `>`, `>=` and `X in A..B`.
    NoComparisons,
    /// The logs of arithmetic operators.
    NoArithmetic,
    /// The logs of `min` and `max`.
    NoExtrema,
    /// The logs of `sum`.
    NoSums,
    /// The logs of `count` and `size`.
    NoCounts,
    /// The logs inside declared joins and functions.
    NoClauses,
    /// The order of the values that lattices merge.
    NoMerges,
    /// That terms with the same value are equal.
    NoEqualities,
    /// That terms with different values differ.
    NoDistinctness,
    /// That divisors are not zero.
    NoDivisors,
    /// That operands are integers.
    NoKinds,
}
