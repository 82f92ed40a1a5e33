//! Tests the theories that proofs rely on, with `--features z3`. The proofs themselves are compared
//! with searches in `tests/differential/proofs.rs`.

mod theories;
