//! Finds the cheapest coordination that makes a program confluent (`coordinate`).
//!
//! A *plan* either adds *seals*, with which a rule that negates or aggregates a relation waits
//! until the relation is complete, or it changes how messages are sent: only once, or in a fixed
//! order. Sealing and ordering are the two strategies of Alvaro et al., *Blazes* (ICDE 2014,
//! <https://arxiv.org/pdf/1309.3324>). [`rewrite`] writes a plan as Dedalus rules.
//!
//! **The intended outcome.** A program in DedalusS has a stratified model, which does not depend on
//! when messages arrive (semantics §4). Seals lead to this model. Other programs may have such a
//! model if their events and messages are made permanent. There is none if a rule changes state in
//! place, or if a cycle of rules passes through negation. For programs outside of DedalusS, plans
//! that send messages once or fix their order are also tried. They are tried in DedalusS too if the
//! user requests another outcome (`--aim`). Such a plan must lead to one of the program's own
//! ultimate models.
//!
//! **The search for seals.** An integer program selects the rules that wait, and how the *channels*
//! (async rules) that feed those rules are sealed. It minimizes the price of messages, rounds and
//! waits.
//!
//! 1. At first, no rule has to wait. So the first solution seals nothing.
//! 2. Each solution is written as a program, and explored on the instance.
//! 3. If this program is not confluent with the intended outcome, the integer program gets a new
//!    constraint. At least one more rule must wait, or a rule that waits for one sender must wait
//!    for all.
//!
//! **Why the first plan that works is the cheapest.** Assume that more waiting never breaks a plan
//! that works, and that the kind of seal does not matter. If a plan fails, each plan that waits for
//! less then fails, too. So every plan that works meets all constraints, and an optimal solution of
//! the integer program costs no more than any such plan.
//!
//! There are two exceptions. If a limit stopped the check of a cheaper plan, the answer lists this
//! plan. After 64 failed plans, only the plan that seals everything is tried, which may not be the
//! cheapest.
//!
//! **Other instances.** The search checks plans on the given instance only. Afterwards,
//! `check_robustness` tries to prove the chosen plan for all instances.
//!
//! **Nothing is printed without a check.** Each rewritten program passes through the parser, the
//! resolver and the classification. Then `check` explores it on the instance, with all properties
//! and with the faults of the command line.

mod aim;
pub mod answer;
mod cheapest;
pub mod json;
mod limits;
mod price;
pub mod rewrite;
mod seal_selection;
mod search;
mod trial;
pub mod view;

pub use aim::{Aim, KnownModels, PrintedModel};
pub use limits::{LossRegression, PlanRobustness, check_robustness};
pub use price::{MeasuredRun, Price, Prices};
pub use search::{
    CoordinateAnswer, Coordinated, PlanAttempt, PlanCriteria, PlanResult, check_full_rewrite,
    check_without_plan, coordinate, seal_everything,
};
pub use trial::{PlanCheck, PlanFailure};
