//! The definition of Dedalus in code (semantics §2, §3 and §5): the reference evaluator, simulation
//! and replay.
//!
//! This crate depends on the language alone, so it cannot call the searches or their reductions.
//! They do use its expressions, aggregates and matching, whose bugs a replay would not notice.
//! Every counterexample has passed through [`replay`].
//!
//! | Module | Defines |
//! |---|---|
//! | [`eval`] | one local step of a node |
//! | [`simulate`], [`channels`] | a run of the network, with faults, timers and inputs |
//! | [`snapshot`] | what properties see of a state |
//! | [`replay`] | when a schedule with a loop is a fair run |
//! | [`violation`], [`divergence`] | when one run, or a pair, is a counterexample |
//! | [`assumptions`] | when an instance satisfies the program's assumptions |
//! | [`rounds`] | synchronous runs, as in Molly |
//! | [`log`] | when a run explains the log of a real system |
//!
//! [`budget`] and [`threads`] hold the resources of a computation, here and in all later crates.
//! [`facts`] has the sets in which a run records its steps.
//!
//! ```
//! use dedalus::program::NodeId;
//! use dedalus::schedule::ScheduledStep;
//! use semantics::Simulation;
//! use semantics::budget::Budget;
//!
//! let program = support::load::program("nodes a, b; go(#a)@1; ping(#b)@async :- go(#a);");
//! let [a, b] = [NodeId(0), NodeId(1)];
//! let mut simulation = Simulation::new(&program, &Budget::default());
//!
//! simulation.deliver(&ScheduledStep::new(a, [])).expect("an idle step is possible");
//! let receive = ScheduledStep::new(b, simulation.in_flight_to(b));
//! assert!(simulation.deliver(&receive).is_ok());
//! assert!(simulation.deliver(&receive).is_err(), "the only copy has arrived");
//! ```

pub mod assumptions;
pub mod budget;
pub mod channels;
pub mod divergence;
pub mod eval;
pub mod facts;
pub mod facts_with_body;
pub mod log;
pub mod mechanism;
pub mod replay;
pub mod rounds;
pub mod simulate;
pub mod snapshot;
pub mod threads;
pub mod violation;

pub use replay::{LassoError, LassoRun, check_lasso};
pub use simulate::{Simulation, StepError, StepRecord};
