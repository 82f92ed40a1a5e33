//! The small instances in which `prove` looked for a counterexample.

use schemars::JsonSchema;
use serde::Serialize;
use verify::small_instances::SearchedInstances;

/// The small instances that were searched.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct InstancesObject {
    /// The maximum size of an instance.
    pub bounds: String,
    /// The number of instances that were checked. Instances that differ only in names count once.
    pub checked: usize,
    /// The number of these instances in which a rule fails with a runtime error. The answer does
    /// not cover them.
    pub erring: usize,
    /// The number of instances that were skipped, because their facts violate a declared `key`.
    pub excluded: usize,
}

impl InstancesObject {
    /// Converts the results of a search.
    pub fn new(searched: SearchedInstances) -> Self {
        let SearchedInstances { bounds, instances: checked, with_runtime_error: erring, excluded } =
            searched;
        InstancesObject { bounds: bounds.to_string(), checked, erring, excluded }
    }
}
