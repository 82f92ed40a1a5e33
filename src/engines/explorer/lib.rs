//! The explicit-state model checker, which explores the runs of one Dedalus program on one network
//! with fixed inputs.
//!
//! Nodes share nothing but messages, so a *local step* depends only on the state of its node and on
//! what is delivered to it. There are far fewer local steps than global transitions. Both
//! exhaustive searches therefore work *on tables*: they memoize the local steps, and derive most of
//! their reductions from the results rather than from the rules.
//!
//! | Module | What it does |
//! |---|---|
//! | [`safety`] | searches all finite runs for violations of invariants (`never`) |
//! | [`liveness`] | searches all fair runs, which also decides confluence and `finally` |
//! | [`reduction`] | lists all reductions, such as partial-order and symmetry reduction |
//! | [`driver`] | advances a search, with pauses and checkpoints |
//!
//! The transition system is in the crate [`stepper`], and the graph algorithms, which know nothing
//! about Dedalus, are in [`search`]. The crate `verify` chooses among the searches, replays their
//! counterexamples and decides the verdict.
//!
//! # Example
//!
//! Node `a` sends a ping to `b`, which violates an invariant after two steps:
//!
//! ```
//! use explorer::driver::{Driver, Storage};
//! use explorer::reduction::Reductions;
//! use explorer::safety::SafetySearch;
//! use semantics::budget::Budget;
//!
//! let text = "
//!     nodes a, b;
//!     start(#a)@1;
//!     ping(#b)@async :- start(#a);
//!     pinged() :- ping();
//!     never pinged;";
//! let program = model::program(text).expect("the program is valid");
//!
//! let budget = Budget::default();
//! let search = SafetySearch::new(&program, &budget, Reductions::ALL);
//! let mut storage = Storage::Memory;
//! let mut driver = Driver::new(search, &"ping", &mut storage);
//! while driver.step(&mut storage).is_none() {}
//!
//! let run = driver.search.counterexample(Some(0), &budget).expect("no limit is reached");
//! assert_eq!(run.map(|run| run.stem.len()), Some(2));
//! ```

pub mod driver;
mod invariants;
pub mod liveness;
pub mod reduction;
pub mod safety;
