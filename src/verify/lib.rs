//! Decides the questions that a program asks. No other crate decides a verdict.
//!
//! A [`Problem`] is a program with its goals, and a [`Plan`] says which [`jobs`] work on it, with
//! which shares, and when to stop. The [`scheduler`] runs them in one loop. Their [`Evidence`] is
//! checked and merged into one [`Knowledge`], and the [`Answer`] is a function of that. [`family`]
//! decides many instances.
//!
//! ```
//! use dedalus::syntax::load::Input;
//! use semantics::budget::Budget;
//! use verify::{Plan, Problem, Verdict, decide, read::read};
//!
//! let text = "nodes a; never bad; start(#a)@1; bad() :- start();".to_string();
//! let input = Input::Text { name: "bad.ded".to_string(), text };
//! let (program, analysis) = read(&[input], &Default::default()).program.expect("a valid program");
//! let answer = decide(&Problem::new(&program, &analysis), Plan::CHECK, &Budget::default(), &mut |_| ());
//! assert_eq!(answer.expect("no rule fails").verdict, Verdict::Violated);
//! ```

mod agenda;
pub mod answer;
mod confirm;
pub mod datalog_model;
pub mod elsewhere;
mod exhaustive;
pub mod family;
pub mod instance;
pub mod instances;
pub mod jobs;
pub mod knowledge;
pub mod plan;
pub mod probe;
pub mod problem;
pub mod read;
pub mod restriction;
pub mod scheduler;
pub mod simplify;
pub mod statistics;
mod task;
pub mod valuations;

pub use answer::{Answer, Basis, GoalStatus, RuntimeFailure, Scope, Verdict};
pub use knowledge::{Evidence, Knowledge};
pub use plan::Plan;
pub use problem::{Goal, Problem};
pub use scheduler::decide;
