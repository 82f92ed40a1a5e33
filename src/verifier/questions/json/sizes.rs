//! The sizes that `check --const n=2..5` has checked.

use crate::check::sizes::{ConstantRange, SizeSweep};
use schemars::JsonSchema;
use serde::Serialize;

/// The sizes that were checked. Each string is an argument for `--const`, such as `n=2..5` or
/// `n=4`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SizesObject {
    /// The ranges on the command line.
    pub asked: Vec<String>,
    /// The sizes for which everything holds. Each element stands for all combinations of the values
    /// in its ranges.
    pub verified: Vec<Vec<String>>,
    /// The size with a counterexample, a limit or an error. `null` if all sizes are verified.
    pub stopped_at: Option<Vec<String>>,
}

impl SizesObject {
    /// Creates the object of a check that has verified all sizes.
    pub fn complete(sizes: &SizeSweep) -> Self {
        SizesObject {
            asked: texts(sizes.ranges()),
            verified: vec![texts(sizes.ranges())],
            stopped_at: None,
        }
    }

    /// Creates the object of a check that has stopped at the current size.
    pub fn stopped(sizes: &SizeSweep) -> Self {
        SizesObject {
            asked: texts(sizes.ranges()),
            verified: sizes.verified().iter().map(|product| texts(product)).collect(),
            stopped_at: Some(texts(&sizes.current())),
        }
    }
}

fn texts(ranges: &[ConstantRange]) -> Vec<String> {
    ranges.iter().map(ToString::to_string).collect()
}
