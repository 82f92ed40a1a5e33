//! Watershed checks whether a distributed program reaches the same outcome no matter when its
//! messages arrive.
//!
//! Programs are written in Dedalus: Datalog rules, with `@async` to send a fact to a node and
//! `@next` to keep a fact for the next step. Here, two clients write to a register, and the last
//! write wins:
//!
//! ```
//! use watershed::{Checker, Verdict};
//!
//! let checker = Checker::from_text(
//!     "nodes c1, c2, reg;
//!      output value;
//!      client(#c1, red)@1;
//!      client(#c2, blue)@1;
//!      write(#reg, V)@async :- client(#C, V);
//!      overwritten() :- write(_);
//!      value(V)@next :- write(V);
//!      value(V)@next :- value(V), notin overwritten();",
//! );
//! let report = checker.check()?;
//! assert_eq!(report.verdict, Verdict::Diffluent);
//! assert!(report.witness.as_ref().is_some_and(|runs| runs.fact.starts_with("value(#reg")));
//! assert!(report.diagnostics.is_empty());
//! println!("{report}"); // two runs with different outcomes
//! # Ok::<(), watershed::Error>(())
//! ```
//!
//! Start with [`Checker`], which also sets constants, faults and limits. Each of its questions
//! returns a [`Report`], with the fields that the command prints as JSON. [`Checker::ask`] takes
//! any of the [`commands`]. The book has a longer example, under *In your Rust tests*.
//!
//! The command line, the language server and the page of `serve` are clients of this library too.
//! What only such a front end needs is hidden from this documentation, and may change.

mod checker;
pub mod commands;
pub mod drive;
pub mod session;

#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod codes;
#[doc(hidden)]
pub mod editor;
#[doc(hidden)]
pub mod list;
#[doc(hidden)]
pub mod page;
#[doc(hidden)]
pub mod schema;
#[doc(hidden)]
pub use {questions::memory, questions::solver, syntax};

/// What a question is about. The methods of [`Checker`] set these fields.
pub mod settings {
    pub use dedalus::program::FaultKind;
    pub use explorer::reduction::Reductions;
    pub use model::{FaultOptions, ResolveOptions};
    pub use questions::Settings;
    pub use questions::limits::{MAX_FAULTS, QuestionLimits, faulty_without_faults};
    pub use semantics::mechanism::Mechanism;
    pub use syntax::load::SourceInput;
}

/// The details of each kind of [`Report`].
pub mod json {
    pub use questions::json::*;
    pub use witness::file::{
        ChainStepObject, DecisionObject, InvariantObject, LassoObject, QuotedRule, StepObject,
        WitnessObject,
    };
}

pub use checker::Checker;
pub use dedalus::program::DeliveryOrder;
pub use questions::Error;
pub use questions::keywords::{ClassName, EquivVerdict, ReplayVerdict, Survival, ToleranceVerdict};
pub use questions::report::{Exit, Report};
pub use session::Progress;
pub use verify::{Scope, Verdict};
pub use witness::decision::DecisionKind;
