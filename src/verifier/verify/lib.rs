//! Decides the questions that a program asks. No other crate decides a verdict.
//!
//! A [`Problem`] is a program with its goals, and a [`Plan`] says which [`jobs`] work on it, how
//! much, and when to stop. The [`scheduler`] interleaves the jobs in one loop. It confirms the
//! [`Evidence`] that they return and merges it into [`Knowledge`], from which the [`ProblemAnswer`]
//! follows.
//!
//! | To | See |
//! |---|---|
//! | turn files into a checked program | [`read`] |
//! | decide its goals | [`decide`] |
//! | decide them for all values of unknown inputs | [`valuations`] |
//! | list ultimate models, without a verdict | [`ultimate_models`], [`datalog_model`] |
//! | spread independent work over threads and processes | [`parallel`] |
//! | find out whether a rule ever applies | [`probe`] |
//!
//! ```
//! use syntax::load::SourceInput;
//! use semantics::budget::Budget;
//! use verify::{Plan, Problem, Verdict, decide, read::read};
//!
//! let text = "nodes a, b; start(#a)@1; ping(#b)@async :- start(#a); never ping;";
//! let input = SourceInput::Text { name: "ping.ded".to_string(), text: text.to_string() };
//! let model = read(&[input], &Default::default()).into_analyzed().expect("a valid program");
//!
//! let problem = Problem::new(&model.program, &model.analysis);
//! let answer = decide(&problem, Plan::CHECK, &Budget::default(), &mut |_progress| ());
//! assert_eq!(answer.expect("no runtime error").verdict, Verdict::Violated);
//! ```

mod agenda;
pub mod answer;
mod confirm;
pub mod datalog_model;
pub mod effort;
mod exhaustive;
pub mod family;
mod growth;
pub mod jobs;
pub mod knowledge;
pub mod other_instances;
pub mod parallel;
pub mod plan;
pub mod probe;
pub mod problem;
pub mod read;
pub mod restriction;
pub mod scheduler;
pub mod simplify;
pub mod statistics;
mod task;
pub mod ultimate_models;
pub mod unprovable;
pub mod valuations;

pub use answer::{Basis, GoalStatus, ProblemAnswer, RuntimeFailure, Scope, Verdict};
pub use knowledge::{Evidence, Knowledge};
pub use plan::Plan;
pub use problem::{Goal, Problem};
pub use scheduler::decide;
