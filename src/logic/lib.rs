//! Rules as formulas: proofs for all instances of a program, and cases of symbolic inputs.
//!
//! Only [`solver`] calls Z3. No proof rests on a search or on a simulated run, so proofs and searches can check each other. Nor
//! may it rest on the network and the facts that the file happens to have, which `clippy.toml` enforces.

pub mod laws;
mod refute;
pub mod runs;
pub mod solver;
pub mod symbolic;
pub mod terms;
pub mod theory;
