//! Decides whether a seal completes the partitions that a gate needs (Blazes, §V-A1, `compatible`).
//!
//! The *gate* of a path names the columns on which facts must agree for their order to matter. A
//! path with gate g may process a partition of g when no more data can arrive for it. A seal with
//! key k signals that no more data arrives for one value of k. So each partition of g must lie in
//! one partition of k. In other words, the columns of g must determine the columns of k.
//!
//! For example, a server sends clicks to a reporter, which counts them by `id` and `campaign`. Once
//! the server has sealed a campaign, all counts of that campaign are final. Sealing a time window
//! makes no count final, because a later window may add to any of them.
//!
//! The paper words it differently: some columns of g are an injective function of k. An injective
//! function has an inverse, so these columns determine k. The identity is injective, so the usual
//! case is k ⊆ g. Other cases follow from the dependencies that the description declares.

use crate::flow::graph::{ColumnSet, InjectiveDependency, PathGate};

/// Returns whether `key` completes the partitions of `gate`. No key completes the partitions of an
/// unknown gate.
pub(super) fn is_compatible(
    gate: &PathGate,
    key: &ColumnSet,
    injective: &[InjectiveDependency],
) -> bool {
    match gate {
        PathGate::Unknown => false,
        PathGate::Columns(columns) => key.is_subset(&determined_columns(columns, injective)),
    }
}

/// Returns all columns that the given columns determine: the closure under one-to-one dependencies,
/// in both directions. The time is quadratic in the number of dependencies.
fn determined_columns(columns: &ColumnSet, injective: &[InjectiveDependency]) -> ColumnSet {
    let mut closure = columns.clone();
    loop {
        let old_size = closure.len();
        for dependency in injective {
            let InjectiveDependency { from, to } = dependency;
            for (determinant, dependent) in [(from, to), (to, from)] {
                if !determinant.is_empty() && determinant.is_subset(&closure) {
                    closure.extend(dependent.iter().cloned());
                }
            }
        }
        if closure.len() == old_size {
            return closure;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(columns: &[&str]) -> ColumnSet {
        columns.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_partition_of_the_gate_lies_in_one_of_the_key() {
        let gate = PathGate::Columns(key(&["id", "campaign"]));
        assert!(is_compatible(&gate, &key(&["campaign"]), &[]));
        assert!(is_compatible(&gate, &key(&["campaign", "id"]), &[]));
        assert!(!is_compatible(&gate, &key(&["window"]), &[]));
        assert!(
            !is_compatible(&gate, &key(&["campaign", "window"]), &[]),
            "the window of a group is not known"
        );
        assert!(!is_compatible(&PathGate::Unknown, &key(&["campaign"]), &[]));
        assert!(
            !is_compatible(&PathGate::Columns(ColumnSet::new()), &key(&["campaign"]), &[]),
            "one group, many partitions"
        );
    }

    #[test]
    fn dependencies_lead_from_the_gate_to_the_key() {
        let injective = [
            InjectiveDependency { from: key(&["company"]), to: key(&["symbol"]) },
            InjectiveDependency { from: key(&["symbol", "day"]), to: key(&["sheet"]) },
        ];
        let gate = PathGate::Columns(key(&["symbol"]));
        assert!(is_compatible(&gate, &key(&["company"]), &injective));
        assert!(!is_compatible(&gate, &key(&["sheet"]), &injective), "the day is missing");
        assert!(is_compatible(
            &PathGate::Columns(key(&["company", "day"])),
            &key(&["sheet"]),
            &injective
        ));
        assert!(is_compatible(&PathGate::Columns(key(&["sheet"])), &key(&["company"]), &injective));
    }
}
