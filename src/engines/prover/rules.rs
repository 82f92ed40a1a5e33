//! The proof rules.

pub(crate) mod catch_up;
pub(crate) mod commutativity;
pub(crate) mod quiescence;
pub(crate) mod run_axioms;
