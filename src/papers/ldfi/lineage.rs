//! Computes the lineage of gates: the switches on which the value of a gate in a run depends.
//!
//! A *gate* of the circuit says whether a fact holds in a round, and a *switch* is an input that
//! says whether a fault happens. A *support* of a gate in a run is a set of switches. In every run
//! that agrees on these switches, the gate has the same value. Supports are built as follows:
//!
//! - A gate that holds depends on one rule whose literals are all true.
//! - A gate that does not hold depends on one false literal of each rule.
//!
//! So lineage also covers negation: a lost message that keeps a fact from holding is a switch, just
//! like a message that arrives. Where there is a choice, small supports are preferred. One pass
//! computes the supports of all gates.
//!
//! For example, node a sends `log` to b in rounds 1 and 2, and b keeps it. If only the first
//! message arrives, the switch "a to b is lost in round 1" is a support of `log` at b in round 3:
//! while it is off, no other fault matters. If both are lost, the support needs both switches.
//!
//! On a cycle, the gates that hold depend on rules in the order in which the least fixpoint derives
//! them. The gates that do not hold are an *unfounded set*: they could at most be derived from each
//! other. A rule that needs another gate of this set fails because that gate does not hold. All
//! gates of the set share one support.

use crate::circuit::{AggregateCondition, Circuit, CircuitGate, GateId, GateLiteral};
use dedalus::program::Value;
use dedalus::program::rule::AggregateBehavior;
use semantics::eval::scalar;
use std::cmp::Ordering;
use std::ops::Range;

/// The supports of all gates of a circuit in one run.
#[derive(Debug)]
pub(crate) struct Lineage<'c> {
    circuit: &'c Circuit,
    /// The value of each gate in the run.
    values: &'c [bool],
    /// The gates of the switches, in order. Each corresponds to one bit.
    switches: Vec<GateId>,
    /// The number of words of one support.
    words: usize,
    /// The supports of all gates, one after another.
    bits: Vec<u64>,
}

/// A set of switches, with one bit for each.
type SwitchSet = Vec<u64>;

const WORD_BITS: usize = u64::BITS as usize;

impl<'c> Lineage<'c> {
    /// Computes the supports for a run. `values` has the value of each gate. The time is linear in
    /// the size of the circuit, multiplied by the number of switches.
    pub(crate) fn new(circuit: &'c Circuit, values: &'c [bool]) -> Self {
        let switches: Vec<GateId> = circuit.switches().map(|(gate, _)| gate).collect();
        let words = switches.len().div_ceil(WORD_BITS).max(1);
        let mut supports =
            Lineage { circuit, values, switches, words, bits: vec![0; words * circuit.len()] };

        let mut next_switch = 0;
        for (component, is_cycle) in circuit.components() {
            if is_cycle {
                supports.compute_cycle(component);
                continue;
            }
            let gate = component.start;
            let bits = match circuit.gate(gate) {
                CircuitGate::Switch(_) => {
                    let mut bits = supports.empty();
                    bits[next_switch / WORD_BITS] |= 1 << (next_switch % WORD_BITS);
                    next_switch += 1;
                    bits
                }
                CircuitGate::Rules(rules) if values[gate as usize] => {
                    // Outside a cycle, all inputs of a gate already have their supports.
                    supports
                        .derivation_support(rules, &|_| true)
                        .expect("internal error: a gate holds, but none of its rules does")
                }
                CircuitGate::Rules(rules) => {
                    supports.absence_support(gate..gate + 1, rules, supports.empty())
                }
                CircuitGate::Row(row) => supports.row_support(row, values[gate as usize]),
            };
            supports.set(gate, &bits);
        }
        supports
    }

    /// Returns the support of a gate: the gates of its switches, in order.
    pub(crate) fn support(&self, gate: GateId) -> Vec<GateId> {
        let bits = self.get(gate);
        let is_in = |index: &usize| bits[index / WORD_BITS] & (1 << (index % WORD_BITS)) != 0;
        (0..self.switches.len()).filter(is_in).map(|index| self.switches[index]).collect()
    }

    fn empty(&self) -> SwitchSet {
        vec![0; self.words]
    }

    fn get(&self, gate: GateId) -> &[u64] {
        &self.bits[gate as usize * self.words..][..self.words]
    }

    fn set(&mut self, gate: GateId, bits: &[u64]) {
        let words = self.words;
        self.bits[gate as usize * words..][..words].copy_from_slice(bits);
    }

    fn holds(&self, literal: GateLiteral) -> bool {
        literal.holds(self.values)
    }

    /// The size of a set after the support of a gate is added.
    fn size_with(&self, bits: &[u64], gate: GateId) -> u32 {
        bits.iter().zip(self.get(gate)).map(|(a, b)| (a | b).count_ones()).sum()
    }

    fn add_support(&self, bits: &mut [u64], gate: GateId) {
        for (word, added) in bits.iter_mut().zip(self.get(gate)) {
            *word |= added;
        }
    }

    /// Returns the smallest support by a single rule whose literals are true and already have
    /// supports.
    fn derivation_support(
        &self,
        rules: &[Vec<GateLiteral>],
        has_support: &dyn Fn(GateId) -> bool,
    ) -> Option<SwitchSet> {
        let is_usable = |&literal: &GateLiteral| self.holds(literal) && has_support(literal.gate());
        let supports = rules
            .iter()
            .filter(|rule| rule.iter().all(is_usable))
            .map(|rule| self.union(rule.iter().map(|literal| literal.gate())));
        supports.min_by_key(|bits| size(bits))
    }

    /// Adds one false literal of each rule to `bits`. Nothing is added for a rule that needs a gate
    /// of `component` that does not hold.
    fn absence_support(
        &self,
        component: Range<GateId>,
        rules: &[Vec<GateLiteral>],
        mut bits: SwitchSet,
    ) -> SwitchSet {
        for rule in rules {
            let failing = || rule.iter().filter(|&&literal| !self.holds(literal));
            if failing().any(|literal| component.contains(&literal.gate())) {
                continue;
            }
            if let Some(literal) =
                failing().min_by_key(|literal| self.size_with(&bits, literal.gate()))
            {
                self.add_support(&mut bits, literal.gate());
            }
        }
        bits
    }

    fn compute_cycle(&mut self, cycle: Range<GateId>) {
        let rules = |gate: GateId| match self.circuit.gate(gate) {
            CircuitGate::Rules(rules) => &rules[..],
            _ => unreachable!("internal error: a switch or a row on a cycle"),
        };

        // The gates that do not hold share one support.
        let unfounded = cycle.clone().filter(|&gate| !self.values[gate as usize]);
        let mut shared = self.empty();
        for gate in unfounded.clone() {
            shared = self.absence_support(cycle.clone(), rules(gate), shared);
        }
        for gate in unfounded {
            self.set(gate, &shared);
        }

        // The gates that hold get their supports in the order of derivation, so that no gate
        // justifies itself.
        let offset = |gate: GateId| (gate - cycle.start) as usize;
        let mut is_done: Vec<bool> =
            cycle.clone().map(|gate| !self.values[gate as usize]).collect();
        let mut changed = true;
        while changed {
            changed = false;
            for gate in cycle.clone() {
                let has_support = |input: GateId| !cycle.contains(&input) || is_done[offset(input)];
                if !is_done[offset(gate)]
                    && let CircuitGate::Rules(rules) = self.circuit.gate(gate)
                    && let Some(bits) = self.derivation_support(rules, &has_support)
                {
                    self.set(gate, &bits);
                    is_done[offset(gate)] = true;
                    changed = true;
                }
            }
        }
    }

    /// A row that holds depends on all of its aggregates. A row that does not hold depends on one
    /// aggregate with the wrong value.
    fn row_support(&self, row: &[AggregateCondition], holds: bool) -> SwitchSet {
        if holds {
            let mut bits = self.empty();
            for aggregate in row {
                self.add_aggregate_support(&mut bits, aggregate);
            }
            return bits;
        }
        let supports = row.iter().filter_map(|aggregate| self.mismatch_support(aggregate));
        supports.min_by_key(|bits| size(bits)).unwrap_or_else(|| self.empty())
    }

    /// Adds the support of an aggregate condition that is true.
    fn add_aggregate_support(&self, bits: &mut SwitchSet, aggregate: &AggregateCondition) {
        if let AggregateBehavior::Best(better) = aggregate.function.behavior()
            && let Some(value) = aggregate.value
        {
            // An extremum stays the same if all better members stay absent, and one with this value
            // stays present.
            for gate in aggregate.gates_comparing(better, value) {
                self.add_support(bits, gate);
            }
            let witnesses = aggregate
                .gates_comparing(Ordering::Equal, value)
                .filter(|&gate| self.values[gate as usize]);
            if let Some(gate) = witnesses.min_by_key(|&gate| self.size_with(bits, gate)) {
                self.add_support(bits, gate);
            }
        } else {
            for gate in aggregate.gates() {
                self.add_support(bits, gate);
            }
        }
    }

    /// Returns the support of an aggregate condition that is false, or `None` if it is true.
    fn mismatch_support(&self, aggregate: &AggregateCondition) -> Option<SwitchSet> {
        let is_present = |gate: GateId| self.values[gate as usize];
        match (aggregate.function.behavior(), aggregate.value) {
            (AggregateBehavior::Count, Some(Value::Int(wanted))) => {
                // Fix just enough members to keep the count too high, or too low.
                let wanted = usize::try_from(wanted).unwrap_or(usize::MAX);
                let (present, missing): (Vec<_>, Vec<_>) =
                    aggregate.gates().partition(|&gate| is_present(gate));
                match present.len().cmp(&wanted) {
                    Ordering::Equal => None,
                    Ordering::Greater => Some(self.union_of_smallest(present, wanted + 1)),
                    Ordering::Less => {
                        // With this many members absent, at most `wanted - 1` can be present.
                        let needed = (aggregate.members.len() + 1).saturating_sub(wanted);
                        Some(self.union_of_smallest(missing, needed))
                    }
                }
            }
            (AggregateBehavior::Best(better), Some(wanted)) => {
                let present_better: Vec<GateId> = aggregate
                    .gates_comparing(better, wanted)
                    .filter(|&gate| is_present(gate))
                    .collect();
                let equal = || aggregate.gates_comparing(Ordering::Equal, wanted);
                if !present_better.is_empty() {
                    Some(self.union_of_smallest(present_better, 1))
                } else if equal().any(is_present) {
                    None
                } else {
                    Some(self.union(equal()))
                }
            }
            _ => {
                let values: Vec<Value> = aggregate.values_where(is_present).collect();
                let result = scalar::aggregate(aggregate.function, values.iter().copied());
                if !values.is_empty() && result.ok().flatten() == aggregate.value {
                    return None;
                }
                Some(self.union(aggregate.gates()))
            }
        }
    }

    /// Returns the union of the `needed` smallest supports of `gates`.
    fn union_of_smallest(&self, mut gates: Vec<GateId>, needed: usize) -> SwitchSet {
        gates.sort_by_key(|&gate| size(self.get(gate)));
        self.union(gates.into_iter().take(needed))
    }

    /// Returns the union of the supports of `gates`.
    fn union(&self, gates: impl Iterator<Item = GateId>) -> SwitchSet {
        let mut bits = self.empty();
        for gate in gates {
            self.add_support(&mut bits, gate);
        }
        bits
    }
}

fn size(bits: &[u64]) -> u32 {
    bits.iter().map(|word| word.count_ones()).sum()
}
