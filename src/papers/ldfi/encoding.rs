//! Encodes a circuit as clauses, by the Tseitin transformation. The search falls back on this if
//! the lineage of single runs excludes too few fault sets.
//!
//! Each gate becomes a variable that is equivalent to its function. Two kinds of gates are only
//! approximated. On a cycle, the clauses allow every fixpoint, not only the least one. For sums,
//! they require only that the group is not empty.
//!
//! So every run satisfies the clauses, and a certificate that was found with them is valid. The
//! approximation may make a good fault set look bad to the solver. The search then evaluates its
//! run as usual, and excludes it by what it learns from that run.

use crate::circuit::{AggregateCondition, Circuit, CircuitGate, GateId, GateLiteral};
use crate::sat::{SatLiteral, SatSolver};
use dedalus::program::Value;
use dedalus::program::rule::AggregateBehavior;
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// Adds the clauses of a circuit, and returns the literal of each gate. `switches` has the literals
/// of the inputs.
pub(crate) fn encode(
    circuit: &Circuit,
    switches: &BTreeMap<GateId, SatLiteral>,
    sat: &mut SatSolver,
) -> Vec<SatLiteral> {
    let gates = 0..circuit.len() as GateId;
    let literals: Vec<SatLiteral> = gates
        .clone()
        .map(|gate| switches.get(&gate).copied().unwrap_or_else(|| sat.new_variable()))
        .collect();

    let mut encoder = Encoder { sat, literals };
    for gate in gates {
        encoder.define_gate(encoder.literal(gate), circuit.gate(gate));
    }
    encoder.literals
}

struct Encoder<'s> {
    sat: &'s mut SatSolver,
    /// The literal of each gate.
    literals: Vec<SatLiteral>,
}

impl Encoder<'_> {
    fn literal(&self, gate: GateId) -> SatLiteral {
        self.literals[gate as usize]
    }

    fn literals(&self, gates: impl Iterator<Item = GateId>) -> Vec<SatLiteral> {
        gates.map(|gate| self.literal(gate)).collect()
    }

    /// Makes `output` equivalent to the function of a gate.
    fn define_gate(&mut self, output: SatLiteral, gate: &CircuitGate) {
        match gate {
            CircuitGate::Switch(_) => {}
            CircuitGate::Rules(rules) => {
                let bodies: Vec<_> = rules.iter().map(|body| self.encode_body(body)).collect();
                for &body in &bodies {
                    self.sat.add_clause([!body, output]);
                }
                self.sat.add_clause(std::iter::once(!output).chain(bodies));
            }
            CircuitGate::Row(row) => {
                let aggregates: Vec<_> =
                    row.iter().map(|aggregate| self.encode_aggregate(aggregate)).collect();
                let row = self.encode_conjunction(&aggregates);
                self.sat.add_clause([!row, output]);
                self.sat.add_clause([!output, row]);
            }
        }
    }

    fn encode_body(&mut self, body: &[GateLiteral]) -> SatLiteral {
        let mut conjuncts = Vec::with_capacity(body.len());
        for literal in body {
            let holds = self.literal(literal.gate());
            conjuncts.push(if literal.is_negative() { !holds } else { holds });
        }
        self.encode_conjunction(&conjuncts)
    }

    /// Returns a literal that is equivalent to the conjunction of `literals`.
    fn encode_conjunction(&mut self, literals: &[SatLiteral]) -> SatLiteral {
        if let [single] = literals {
            return *single;
        }
        let output = self.sat.new_variable();
        for &literal in literals {
            self.sat.add_clause([!output, literal]);
        }
        self.sat.add_clause(literals.iter().map(|&literal| !literal).chain([output]));
        output
    }

    /// Returns a literal that says whether an aggregate has its value. For arithmetic functions, it
    /// only implies that the group is not empty.
    fn encode_aggregate(&mut self, aggregate: &AggregateCondition) -> SatLiteral {
        let members = self.literals(aggregate.gates());
        let output = self.sat.new_variable();
        self.sat.add_clause(members.iter().copied().chain([!output]));

        match (aggregate.function.behavior(), aggregate.value) {
            (AggregateBehavior::Count, Some(Value::Int(count))) => {
                self.define_count(output, &members, count)
            }
            (AggregateBehavior::Best(better), Some(value)) => {
                let equal = self.literals(aggregate.gates_comparing(Ordering::Equal, value));
                let better = self.literals(aggregate.gates_comparing(better, value));
                self.define_extremum(output, &equal, &better);
            }
            _ => {}
        }
        output
    }

    /// Makes `output` equivalent to "`count` is positive, and exactly that many members are true".
    fn define_count(&mut self, output: SatLiteral, members: &[SatLiteral], count: i64) {
        let Ok(count @ 1..) = usize::try_from(count) else {
            self.sat.add_clause([!output]);
            return;
        };
        let more_than = sequential_counter(self.sat, members, count + 1, Counting::Exact);
        let Some(&enough) = more_than.get(count - 1) else {
            self.sat.add_clause([!output]);
            return;
        };
        let too_many = more_than.get(count).copied();

        self.sat.add_clause([!output, enough]);
        if let Some(too_many) = too_many {
            self.sat.add_clause([!output, !too_many]);
        }
        self.sat.add_clause([!enough, output].into_iter().chain(too_many));
    }

    /// Makes `output` equivalent to "one of `equal` is true, and none of `better`", for `min` and
    /// `max`.
    fn define_extremum(&mut self, output: SatLiteral, equal: &[SatLiteral], better: &[SatLiteral]) {
        for &member in better {
            self.sat.add_clause([!output, !member]);
        }
        self.sat.add_clause(equal.iter().copied().chain([!output]));
        for &member in equal {
            self.sat.add_clause([!member, output].into_iter().chain(better.iter().copied()));
        }
    }
}

/// How tightly the outputs of a [`sequential_counter`] are constrained.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counting {
    /// The counter may overestimate, which is enough to impose an upper bound.
    MayOverestimate,
    /// Each output is equivalent to its condition.
    Exact,
}

/// Counts the true `inputs` in unary: output i is true if more than i inputs are. There are `width`
/// outputs, or one for each input if that is fewer.
///
/// See Sinz, *Towards an optimal CNF encoding of Boolean cardinality constraints*, CP 2005.
pub(crate) fn sequential_counter(
    sat: &mut SatSolver,
    inputs: &[SatLiteral],
    width: usize,
    counting: Counting,
) -> Vec<SatLiteral> {
    let mut more_than: Vec<SatLiteral> = Vec::new();
    for &input in inputs {
        let mut outputs = Vec::new();
        for count in 0..width.min(more_than.len() + 1) {
            // output ← already_reached ∨ (input ∧ one_short), where `already_reached` and
            // `one_short` are about the earlier inputs.
            let output = sat.new_variable();
            let already_reached = more_than.get(count).copied();
            let one_short = count.checked_sub(1).map(|fewer| more_than[fewer]);
            if let Some(already_reached) = already_reached {
                sat.add_clause([!already_reached, output]);
            }
            match one_short {
                None => sat.add_clause([!input, output]),
                Some(one_short) => sat.add_clause([!input, !one_short, output]),
            }

            // The converse implication.
            if counting == Counting::Exact {
                sat.add_clause([!output, input].into_iter().chain(already_reached));
                if let Some(one_short) = one_short {
                    sat.add_clause([!output, one_short].into_iter().chain(already_reached));
                }
            }
            outputs.push(output);
        }
        more_than = outputs;
    }
    more_than
}
