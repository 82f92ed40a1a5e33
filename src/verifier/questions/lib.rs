//! The questions that the commands of the library ask about a program.
//!
//! Each starts from [`Settings`], and goes through the same two stages: [`load`] and [`decide`]. A
//! command adds interim answers, saved files, checkpoints and other machines.

// From a program to an answer:
//   settings   `Settings`: a program with its constants, faults and limits
//   limits     turns the limits among these settings into a `Budget`
//   load       reads the program, with its instance or the values of its unknown inputs
//   decide     selects the goals, and passes them to the scheduler in `verify`
//   report     `Report`, in which every question ends
//   error      `Error`, which the commands return too
//
// The questions. A *view* turns a result into a `render::document::Document`, for people.
//   check      what `check` and `explore` add to a verdict: races, vacuity, warnings, the view
//   prove      proofs for all instances, their certificates, and the view
//   equiv      compares the outcomes of two programs
//   tolerance  tests each goal with each kind of fault
//   replay     runs one schedule with the reference evaluator
//
// Shared with the commands and the papers:
//   series     the plans and counterexamples of questions that check many variants of a program
//   view       the parts that several views have in common
//   json       the objects of `--format json`
//   keywords   the fixed words in these objects, such as verdicts
//   sarif      `--format sarif`
//   rewrite    writes a transformed program back as source text
//   memory     measures memory

pub mod check;
pub mod classify;
pub mod decide;
pub mod equiv;
pub mod error;
pub mod json;
pub mod keywords;
pub mod limits;
pub mod load;
pub mod memory;
pub mod prove;
pub mod replay;
pub mod report;
pub mod rewrite;
pub mod sarif;
pub mod series;
mod settings;
mod skipped;
pub mod solver;
pub mod tolerance;
pub mod view;

pub use error::Error;
pub use settings::Settings;
