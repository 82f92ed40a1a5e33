//! Computes the lineage of gates: the switches on which the value of a gate in a run depends.
//!
//! A *support* of a gate in a run is a set of switches. In every run that agrees on these switches,
//! the gate has the same value. Supports are built as follows:
//!
//! - A gate that holds depends on one rule whose literals are all true.
//! - A gate that does not hold depends on one false literal of each rule.
//!
//! So lineage also covers negation: a lost message that keeps a fact from holding is a switch, just
//! like a message that arrives. Where there is a choice, small supports are preferred. One pass
//! computes the supports of all gates.
//!
//! On a cycle, the gates that hold depend on rules in the order in which the least fixpoint derives
//! them. The gates that do not hold are an unfounded set. A rule that needs another gate of this
//! set fails because that gate does not hold. All gates of the set share one support.

use crate::circuit::{Aggregated, Circuit, Gate, GateId, Literal};
use dedalus::program::Value;
use dedalus::program::rule::Behavior;
use std::ops::Range;

/// The supports of all gates of a circuit in one run.
#[derive(Debug)]
pub struct Supports<'c> {
    circuit: &'c Circuit,
    values: &'c [bool],
    /// The gates of the switches, in order. Each corresponds to one bit.
    switches: Vec<GateId>,
    words: usize,
    bits: Vec<u64>,
}

/// A set of switches, with one bit for each.
type Bits = Vec<u64>;

impl<'c> Supports<'c> {
    /// Computes the supports for a run. `values` has the value of each gate. The time is linear in
    /// the size of the circuit, multiplied by the number of switches.
    pub fn new(circuit: &'c Circuit, values: &'c [bool]) -> Self {
        let switches: Vec<GateId> = circuit.switches().map(|(gate, _)| gate).collect();
        let words = switches.len().div_ceil(64).max(1);
        let mut supports =
            Supports { circuit, values, switches, words, bits: vec![0; words * circuit.len()] };
        let mut switch = 0;
        for (part, cyclic) in circuit.parts() {
            if cyclic {
                supports.cycle(part);
                continue;
            }
            let gate = part.start;
            let bits = match circuit.gate(gate) {
                Gate::Switch(_) => {
                    let mut bits = supports.empty();
                    bits[switch / 64] |= 1 << (switch % 64);
                    switch += 1;
                    bits
                }
                Gate::Rules(rules) if values[gate as usize] => {
                    supports.derived(rules, &|_| true).unwrap_or_default()
                }
                Gate::Rules(rules) => supports.absent(gate..gate + 1, rules, supports.empty()),
                Gate::Row(row) => supports.row(row, values[gate as usize]),
            };
            supports.put(gate, &bits);
        }
        supports
    }

    /// Returns the support of a gate: the gates of its switches, in order.
    pub fn of(&self, gate: GateId) -> Vec<GateId> {
        let bits = self.get(gate);
        let is_in = |at: &usize| bits[at / 64] >> (at % 64) & 1 == 1;
        (0..self.switches.len()).filter(is_in).map(|at| self.switches[at]).collect()
    }

    fn empty(&self) -> Bits {
        vec![0; self.words]
    }

    fn get(&self, gate: GateId) -> &[u64] {
        &self.bits[gate as usize * self.words..][..self.words]
    }

    fn put(&mut self, gate: GateId, bits: &[u64]) {
        let words = self.words;
        self.bits[gate as usize * words..][..words].copy_from_slice(bits);
    }

    fn holds(&self, literal: Literal) -> bool {
        self.values[literal.gate() as usize] != literal.is_negative()
    }

    /// The size of a set after the support of a gate is added.
    fn cost(&self, bits: &[u64], gate: GateId) -> u32 {
        bits.iter().zip(self.get(gate)).map(|(a, b)| (a | b).count_ones()).sum()
    }

    fn join(&self, bits: &mut [u64], gate: GateId) {
        bits.iter_mut().zip(self.get(gate)).for_each(|(a, b)| *a |= b);
    }

    /// Returns the smallest support by a single rule whose literals are true and `known`.
    fn derived(&self, rules: &[Vec<Literal>], known: &dyn Fn(GateId) -> bool) -> Option<Bits> {
        let held = rules.iter().filter(|rule| {
            rule.iter().all(|&literal| self.holds(literal) && known(literal.gate()))
        });
        let supports = held.map(|rule| {
            let mut bits = self.empty();
            rule.iter().for_each(|literal| self.join(&mut bits, literal.gate()));
            bits
        });
        supports.min_by_key(|bits| count(bits))
    }

    /// Adds one false literal of each rule to `bits`. Nothing is added for a rule that needs a gate
    /// of `part` that does not hold.
    fn absent(&self, part: Range<GateId>, rules: &[Vec<Literal>], mut bits: Bits) -> Bits {
        for rule in rules {
            let failing = || rule.iter().filter(|&&literal| !self.holds(literal));
            if failing().any(|literal| part.contains(&literal.gate())) {
                continue;
            }
            if let Some(literal) = failing().min_by_key(|literal| self.cost(&bits, literal.gate()))
            {
                self.join(&mut bits, literal.gate());
            }
        }
        bits
    }

    fn cycle(&mut self, part: Range<GateId>) {
        let rules = |gate: GateId| match self.circuit.gate(gate) {
            Gate::Rules(rules) => &rules[..],
            _ => unreachable!("internal error: a switch or a row on a cycle"),
        };
        let mut joint = self.empty();
        for gate in part.clone().filter(|&gate| !self.values[gate as usize]) {
            joint = self.absent(part.clone(), rules(gate), joint);
        }
        let mut known: Vec<bool> = part.clone().map(|gate| !self.values[gate as usize]).collect();
        for gate in part.clone().filter(|&gate| !self.values[gate as usize]) {
            self.put(gate, &joint);
        }
        loop {
            let mut changed = false;
            for gate in part.clone() {
                let at = (gate - part.start) as usize;
                let before =
                    |other: GateId| !part.contains(&other) || known[(other - part.start) as usize];
                if !known[at]
                    && let Gate::Rules(rules) = self.circuit.gate(gate)
                    && let Some(bits) = self.derived(rules, &before)
                {
                    self.put(gate, &bits);
                    known[at] = true;
                    changed = true;
                }
            }
            if !changed {
                return;
            }
        }
    }

    fn row(&self, row: &[Aggregated], holds: bool) -> Bits {
        if holds {
            let mut bits = self.empty();
            row.iter().for_each(|part| self.reached(part, &mut bits));
            return bits;
        }
        let failing = row.iter().filter_map(|part| self.missed(part));
        failing.min_by_key(|bits| count(bits)).unwrap_or_else(|| self.empty())
    }

    /// Adds the reasons for which an aggregate has its value.
    fn reached(&self, part: &Aggregated, bits: &mut Bits) {
        let better =
            if let Behavior::Best(better) = part.function.behavior() { Some(better) } else { None };
        for &(value, gate) in &part.members {
            if part
                .value
                .is_none_or(|wanted| better.is_none_or(|better| value.cmp(&wanted) == better))
            {
                self.join(bits, gate);
            }
        }
        let best = part
            .members
            .iter()
            .filter(|&&(value, gate)| Some(value) == part.value && self.values[gate as usize]);
        if better.is_some()
            && let Some(&(_, gate)) = best.min_by_key(|&&(_, gate)| self.cost(bits, gate))
        {
            self.join(bits, gate);
        }
    }

    /// Returns the reasons for which an aggregate does not have its value, or `None` if it has it.
    fn missed(&self, part: &Aggregated) -> Option<Bits> {
        let present = |&&(_, gate): &&(Value, GateId)| self.values[gate as usize];
        let mut bits = self.empty();
        let mut cheapest = |gates: Vec<GateId>, number: usize| {
            let mut gates = gates;
            gates.sort_by_key(|&gate| count(self.get(gate)));
            gates.into_iter().take(number).for_each(|gate| self.join(&mut bits, gate));
        };
        let here: Vec<GateId> =
            part.members.iter().filter(present).map(|&(_, gate)| gate).collect();
        let away: Vec<GateId> =
            part.members.iter().filter(|member| !present(member)).map(|&(_, gate)| gate).collect();
        match (part.function.behavior(), part.value) {
            (Behavior::Count, Some(Value::Int(wanted))) => {
                let wanted = usize::try_from(wanted).unwrap_or(usize::MAX);
                if here.len() == wanted {
                    return None;
                }
                if here.len() > wanted {
                    cheapest(here, wanted + 1);
                } else {
                    cheapest(away, (part.members.len() + 1).saturating_sub(wanted));
                }
            }
            (Behavior::Best(better), Some(wanted)) => {
                let better = |value: Value| value.cmp(&wanted) == better;
                let of = |which: &dyn Fn(Value) -> bool, holds: bool| -> Vec<GateId> {
                    let members = part.members.iter().filter(|&&(value, gate)| {
                        which(value) && self.values[gate as usize] == holds
                    });
                    members.map(|&(_, gate)| gate).collect()
                };
                let (ahead, equal) = (of(&better, true), of(&|value| value == wanted, true));
                if !ahead.is_empty() {
                    cheapest(ahead, 1);
                } else if equal.is_empty() {
                    cheapest(of(&|value| value == wanted, false), usize::MAX);
                } else {
                    return None;
                }
            }
            _ => {
                let sum = semantics::eval::scalar::aggregate(
                    part.function,
                    part.members
                        .iter()
                        .filter(present)
                        .map(|&(value, _)| value)
                        .collect::<Vec<_>>()
                        .into_iter(),
                );
                if !here.is_empty() && sum.ok().flatten() == part.value {
                    return None;
                }
                cheapest([here, away].concat(), usize::MAX);
            }
        }
        Some(bits)
    }
}

fn count(bits: &[u64]) -> u32 {
    bits.iter().map(|word| word.count_ones()).sum()
}
