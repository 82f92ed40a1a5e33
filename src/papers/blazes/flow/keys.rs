//! Decides whether a seal completes the partitions that a gate needs (Blazes, §V-A1, `compatible`).
//!
//! A path with gate g may process a partition of g when no more data can arrive for it. A seal with
//! key k signals that no more data arrives for one value of k. So each partition of g must lie in
//! one partition of k. In other words, the columns of g must determine the columns of k.
//!
//! The paper has another condition: some columns of g are an injective function of k. An injective
//! function has an inverse, so these columns determine k. The identity is injective, so the usual
//! case is k ⊆ g. Other cases follow from the dependencies that the description declares.

use crate::flow::graph::{Gate, Injective, Key};

/// Returns whether `key` completes the partitions of `gate`. No key completes the partitions of an
/// unknown gate.
pub fn compatible(gate: &Gate, key: &Key, injective: &[Injective]) -> bool {
    match gate {
        Gate::Unknown => false,
        Gate::Columns(columns) => key.is_subset(&determined(columns, injective)),
    }
}

/// Returns all columns that the given columns determine: the closure under one-to-one dependencies,
/// in both directions. The time is quadratic in the number of dependencies.
fn determined(columns: &Key, injective: &[Injective]) -> Key {
    let mut closure = columns.clone();
    loop {
        let before = closure.len();
        for dependency in injective {
            for (one, other) in
                [(&dependency.from, &dependency.to), (&dependency.to, &dependency.from)]
            {
                if !one.is_empty() && one.is_subset(&closure) {
                    closure.extend(other.iter().cloned());
                }
            }
        }
        if closure.len() == before {
            return closure;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(columns: &[&str]) -> Key {
        columns.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_partition_of_the_gate_lies_in_one_of_the_key() {
        let gate = Gate::Columns(key(&["id", "campaign"]));
        assert!(compatible(&gate, &key(&["campaign"]), &[]));
        assert!(compatible(&gate, &key(&["campaign", "id"]), &[]));
        assert!(!compatible(&gate, &key(&["window"]), &[]));
        assert!(
            !compatible(&gate, &key(&["campaign", "window"]), &[]),
            "the window of a group is not known"
        );
        assert!(!compatible(&Gate::Unknown, &key(&["campaign"]), &[]));
        assert!(
            !compatible(&Gate::Columns(Key::new()), &key(&["campaign"]), &[]),
            "one group, many partitions"
        );
    }

    #[test]
    fn dependencies_lead_from_the_gate_to_the_key() {
        let injective = [
            Injective { from: key(&["company"]), to: key(&["symbol"]) },
            Injective { from: key(&["symbol", "day"]), to: key(&["sheet"]) },
        ];
        let gate = Gate::Columns(key(&["symbol"]));
        assert!(compatible(&gate, &key(&["company"]), &injective));
        assert!(!compatible(&gate, &key(&["sheet"]), &injective), "the day is missing");
        assert!(compatible(&Gate::Columns(key(&["company", "day"])), &key(&["sheet"]), &injective));
        assert!(compatible(&Gate::Columns(key(&["sheet"])), &key(&["company"]), &injective));
    }
}
