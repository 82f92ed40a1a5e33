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

// For maintainers: the API is what the `pub use` lines at the end export. The command line, the
// language server and the papers are separate crates that need more than that, so most modules are
// `#[doc(hidden)] pub`, and so are some members of `Checker`, `Error` and `Run`. Hidden items can
// change at any time. Document them all the same, although `missing_docs` does not ask for it.
//
// From a program to an answer:
//   checker    `Checker`: the settings, and a method for each question
//   limits     turns the limits among these settings into a `Budget`
//   load       reads the program, with its instance or the values of its unknown inputs
//   decide     selects the goals, and passes them to the scheduler in `verify`
//   answer     the results that users of the library get
//   error      `Error`, which the commands return too
//
// The questions. A *view* turns a result into a `report::document::Document`, for people.
//   check      what `check` and `explore` add to a verdict: races, vacuity, warnings, the view
//   prove      proofs for all instances, their certificates, and the view
//   equiv      compares the outcomes of two programs
//   tolerance  tests each goal with each kind of fault
//   replay     runs one schedule with the reference evaluator
//   drive      executes runs on real code
//
// Shared with the commands and the papers:
//   series     the plans and counterexamples of questions that check many variants of a program
//   view       the parts that several views have in common
//   json       the objects of `--format json`
//   keywords   the fixed words in these objects, such as verdicts
//   sarif      `--format sarif`
//   rewrite    writes a transformed program back as source text
//   machine    measures memory

mod answer;
#[doc(hidden)]
pub mod check;
mod checker;
#[doc(hidden)]
pub mod decide;
pub mod drive;
#[doc(hidden)]
pub mod equiv;
#[doc(hidden)]
pub mod error;
#[doc(hidden)]
pub mod json;
#[doc(hidden)]
pub mod keywords;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod load;
#[doc(hidden)]
pub mod machine;
#[doc(hidden)]
pub mod prove;
#[doc(hidden)]
pub mod replay;
#[doc(hidden)]
pub mod rewrite;
#[doc(hidden)]
pub mod sarif;
#[doc(hidden)]
pub mod series;
#[doc(hidden)]
pub mod tolerance;
#[doc(hidden)]
pub mod view;

pub use crate::json::Statistics;
pub use analysis::Class;
pub use answer::classification::{ClassObstacle, Classification};
pub use answer::comparison::{Comparison, Difference};
pub use answer::tolerance::{FaultResult, FaultTolerance};
pub use answer::{Answer, Divergence, PropertyResult, Replay, Run, Warning};
pub use checker::Checker;
pub use dedalus::program::{DeliveryOrder, FaultKind};
pub use error::Error;
pub use keywords::{EquivVerdict, Survival, ToleranceVerdict};
pub use semantics::budget::Bound;
pub use verify::{Basis, Scope, Verdict};
pub use witness::file::StepObject as Step;
