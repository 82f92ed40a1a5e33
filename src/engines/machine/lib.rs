//! The machine for single runs, with one random scheduler and one way to close a fair loop.
//!
//! The [machine](steps) knows which steps a state allows, and applies them with the explorer's fast
//! evaluator. Its [`messages`] travel on the crate [`network`], and a [`log`] records its steps. A
//! run has up to three parts:
//!
//! 1. Some steps are [`given`], or follow [`priorities`].
//! 2. A random [`walk`] adds steps with faults, from a distribution of its own ([`bias`]).
//! 3. [`rounds`] continue until the run repeats itself fairly.
//!
//! | Client | For | Takes |
//! |---|---|---|
//! | [`Sampler`] | the random runs of `check` | many runs, of which it keeps counterexamples |
//! | [`execute`] | `run`, `serve`, narrowing, audits | one run, with all facts of its steps |
//! | [`RandomSteps::schedule`] | the prover's samples | the steps of one run |
//!
//! The machine only schedules. Whatever is shown or claimed about a run comes from its replay by
//! [`semantics`], which has a network of its own. So no verdict has to trust this crate.

mod bias;
mod given;
mod log;
mod messages;
mod priorities;
mod random;
mod rounds;
mod runs;
pub mod sampler;
pub mod shrink;
mod steps;
mod walk;

pub use priorities::{Continuation, run_by_priority};
pub use rounds::RoundDelivery;
pub use runs::{
    RandomSteps, RunPlan, SchedulingPolicy, SimulatedRun, SimulationEnd, Watcher, execute, finish,
    run, run_with,
};
pub use sampler::Sampler;
