//! Formulas, and the SMT solvers that decide them. No other crate calls a solver.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`terms`] | Terms, axioms, and the schemas from which axioms are made. |
//! | [`instantiation`] | Refutes quantified axioms by choosing instances of them. |
//! | [`ground`] | Z3 on a growing list of quantifier-free formulas, such as those instances. |
//! | [`stack`] | Z3 on queries with a common prefix, for path conditions. |
//! | [`script`] | Z3 on a whole script in SMT-LIB, for certificates and lattice laws. |
//! | [`cvc5`] | A second opinion on certificates. |
//! | [`version`] | Which Z3 was loaded. |
//!
//! Effort is measured in *work* instead of seconds, so that answers do not depend on the machine
//! unless time runs out first. The unit is that of Z3's resource counter (`rlimit`), to which we
//! add estimates for our own computations. About two million units take a second.
//!
//! Without the feature `z3`, the files `no_*.rs` replace the three modules that call Z3.

pub mod answer;
pub mod cvc5;
#[cfg_attr(not(feature = "z3"), path = "no_ground.rs")]
#[cfg_attr(not(feature = "z3"), allow(missing_docs))]
pub mod ground;
pub mod instantiation;
#[cfg_attr(not(feature = "z3"), path = "no_script.rs")]
pub mod script;
#[cfg_attr(not(feature = "z3"), path = "no_stack.rs")]
#[cfg_attr(not(feature = "z3"), allow(missing_docs))]
pub mod stack;
pub mod terms;
pub mod version;
