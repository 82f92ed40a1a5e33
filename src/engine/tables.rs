//! Tables of local steps, and the reductions that follow from them.

pub mod symmetry;
