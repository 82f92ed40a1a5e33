//! Finds the cheapest plan with which all goals of a program hold (`coordinate`).
//!
//! There are two kinds of plan. [`declarations`] such as `fifo` and `durable` leave the rules
//! alone, and say what the environment has to guarantee. A [`rewrite`] instead adds rules that seal
//! or order messages, as in the papers, which is possible only if the inputs are fixed. The
//! function [`coordinate`] tries one kind after the other.

mod aim;
pub mod answer;
mod cheapest;
pub mod declarations;
pub mod json;
mod limits;
mod price;
mod question;
pub mod rewrite;
mod seal_selection;
mod search;
mod trial;
pub mod view;

pub use aim::{Aim, KnownModels, PrintedModel};
pub use limits::{PlanRobustness, check_robustness};
pub use price::{MeasuredRun, Price, Prices};
pub use question::{CoordinateOptions, Coordination, PlanKind, coordinate, coordinate_loaded};
pub use search::{
    CoordinateAnswer, Coordinated, PlanAttempt, PlanCriteria, PlanResult, check_full_rewrite,
    check_without_plan, find_rewrite, seal_everything,
};
pub use trial::{PlanCheck, PlanFailure};
