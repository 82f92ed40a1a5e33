//! The table of proof rules. [`crate::rule`] says how to add one.
//!
//! | Rule | What it proves |
//! |---|---|
//! | [`run_axioms`] | properties and lemmas, by induction on the position in the run |
//! | [`invariance`] | invariants, by induction on the steps of the transition system |
//! | [`catch_up`] | that each fair run derives what any other does |
//! | [`commutativity`] | convergence and confluence, from updates that commute |
//! | [`quiescence`] | liveness and confluence, because the state settles |

pub(crate) mod catch_up;
pub(crate) mod commutativity;
pub(crate) mod invariance;
pub(crate) mod quiescence;
pub(crate) mod run_axioms;

use crate::rations::{NO_WORK, QUICK};
use crate::rule::Rule;

/// A row may declare its module. rustfmt does not look there, so move that up once a rule stays.
macro_rules! table {
    ($($(mod $module:ident;)? $rule:expr,)*) => {
        $($(mod $module;)?)*

        /// Returns all rules, each with a fresh state.
        pub(crate) fn all() -> Vec<Box<dyn Rule>> {
            vec![$(Box::new($rule)),*]
        }
    };
}

table! {
    run_axioms::ByRunAxioms { effort: NO_WORK },
    invariance::ByInduction::default(),
    catch_up::ByCatchUp::new(QUICK),
    commutativity::ByCommuting::default(),
    quiescence::ByQuiescence::default(),
}
