//! Finds the cheapest coordination that makes a program confluent (`coordinate`).
//!
//! **The intended outcome.** A program in DedalusS has a stratified model, which does not depend on
//! when messages arrive (semantics §4). Seals lead to this model. Other programs may have such a
//! model if their events and messages are made permanent. There is none if a rule changes state in
//! place, or if a cycle of rules passes through negation. For programs outside of DedalusS, plans
//! that send messages once or fix their order are also tried. The same applies if the user requests
//! another outcome (`--aim`). Such a plan must lead to one of the program's own ultimate models.
//!
//! **The search for seals.** An integer program selects the rules that wait, and how the channels
//! behind them are sealed. It minimizes the price of messages, rounds and waits.
//!
//! 1. At first, no rule has to wait. So the first solution seals nothing.
//! 2. Each solution is written as a program, and explored on the instance.
//! 3. If this program is not confluent with the intended outcome, the integer program gets a new
//!    constraint. At least one more rule must wait, or a rule that waits for one sender must wait
//!    for all.
//!
//! **Why the first plan that works is the cheapest.** Assume that more waiting never breaks a plan
//! that works, and that the kind of seal does not matter. If a plan fails, each plan that waits for
//! less then fails, too. So every plan that works meets all constraints, and no solution is more
//! expensive than the cheapest of them.
//!
//! There are two exceptions. If a limit stopped the check of a cheaper plan, the answer lists this
//! plan. After 64 failed plans, only the plan that seals everything is tried, which may not be the
//! cheapest.
//!
//! **Other instances.** A plan is checked on the given instance only.
//!
//! **Nothing is printed without a check.** Each rewritten program passes through the parser, the
//! resolver and the classification. Then `check` explores it on the instance, with all properties
//! and with the faults of the command line.

mod aim;
pub mod answer;
pub mod cheapest;
pub mod json;
mod limits;
mod price;
pub mod rewrite;
mod search;
mod trial;
pub mod view;

pub use aim::{Aim, Shown};
pub use limits::{Limits, Loss, limits};
pub use price::{Measured, Price, Prices};
pub use search::{
    Answered, Attempt, Coordinated, PlanResult, as_it_is, coordinate, everything, full,
};
pub use trial::{Failure, Trial};
