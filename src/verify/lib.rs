//! Decides the questions that a program asks. No other crate decides a verdict.
//!
//! A [`Problem`] is a program with its goals. A [`Plan`] says which [`methods`] take turns beside the exhaustive search,
//! and when to stop. The search works on smaller problems ([`simplify`]). Everything that they find is merged into one
//! [`Knowledge`], and the [`Answer`] is a function of it. [`decide`] is the loop. [`family`] decides many instances.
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

pub mod answer;
mod attempts;
pub mod datalog_model;
pub mod decision;
pub mod family;
pub mod instance;
pub mod instances;
pub mod knowledge;
pub mod methods;
pub mod plan;
pub mod probe;
pub mod problem;
pub mod read;
pub mod simplify;
pub mod valuations;

pub use answer::{Answer, Basis, Ruling, RuntimeFailure, Scope, Verdict};
pub use decision::decide;
pub use knowledge::Knowledge;
pub use plan::Plan;
pub use problem::{Goal, Problem};
