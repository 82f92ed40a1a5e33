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
//! let answer = checker.check()?;
//! assert_eq!(answer.verdict, Verdict::Diffluent);
//! assert_eq!(answer.contested, ["value(#reg, blue)", "value(#reg, red)"]);
//! assert!(answer.warnings.is_empty());
//! println!("{answer}"); // two runs with different outcomes
//! # Ok::<(), watershed::Error>(())
//! ```
//!
//! Start with [`Checker`], which also sets constants, faults and limits. The book has a longer
//! example, under *In your Rust tests*.

mod answer;
mod checker;
pub mod drive;

pub use answer::classification::{ClassObstacle, Classification};
pub use answer::comparison::{Comparison, Difference};
pub use answer::tolerance::{FaultResult, FaultTolerance};
pub use answer::{Answer, Divergence, PropertyResult, Replay, Run, Warning};
pub use checker::Checker;
pub use classifier::Class;
pub use dedalus::program::{DeliveryOrder, FaultKind};
pub use questions::Error;
pub use questions::json::Statistics;
pub use questions::keywords::{EquivVerdict, Survival, ToleranceVerdict};
pub use semantics::budget::Bound;
pub use verify::{Basis, Scope, Verdict};
pub use witness::decision::DecisionKind;
pub use witness::file::{
    ChainStepObject as ChainStep, DecisionObject as Decision, QuotedRule, StepObject as Step,
};
