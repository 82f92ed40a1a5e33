//! Encodes a circuit as clauses. This is used if the runs of a circuit are not sufficient to find
//! an answer.
//!
//! Each gate becomes a variable that is equivalent to its function. Two kinds of gates are only
//! approximated. On a cycle, the clauses allow every fixpoint, not only the least one. For sums,
//! they require only that the group is not empty.
//!
//! So every run satisfies the clauses, and a certificate that was found with them is valid. If only
//! the clauses allow a fault set, it is simulated like any other hypothesis, and its lineage
//! excludes it.

use crate::circuit::{Aggregated, Circuit, Gate, GateId};
use crate::hypotheses::at_least;
use crate::sat::{Literal, Sat};
use dedalus::program::Value;
use dedalus::program::rule::Behavior;
use std::collections::BTreeMap;
use std::ops::Range;

/// Adds the clauses of a circuit, and returns the literal of each gate. `switches` has the literals
/// of the inputs.
pub fn encode(
    circuit: &Circuit,
    switches: &BTreeMap<GateId, Literal>,
    sat: &mut Sat,
) -> Vec<Literal> {
    let gates: Range<GateId> = 0..circuit.len() as GateId;
    let literals: Vec<Literal> = gates
        .clone()
        .map(|gate| switches.get(&gate).copied().unwrap_or_else(|| sat.variable()))
        .collect();
    let of = |gate: GateId| literals[gate as usize];
    for gate in gates {
        let whole = of(gate);
        match circuit.gate(gate) {
            Gate::Switch(_) => {}
            Gate::Rules(rules) => {
                let rules: Vec<Literal> = rules
                    .iter()
                    .map(|rule| {
                        let body = rule
                            .iter()
                            .map(|l| if l.is_negative() { !of(l.gate()) } else { of(l.gate()) });
                        all_of(&body.collect::<Vec<_>>(), sat)
                    })
                    .collect();
                rules.iter().for_each(|&rule| sat.clause([!rule, whole]));
                sat.clause(std::iter::once(!whole).chain(rules));
            }
            Gate::Row(row) => {
                let parts: Vec<Literal> =
                    row.iter().map(|part| aggregated(part, &of, sat)).collect();
                let row = all_of(&parts, sat);
                sat.clause([!row, whole]);
                sat.clause([!whole, row]);
            }
        }
    }
    literals
}

/// Returns a literal that is equivalent to the conjunction of `literals`.
fn all_of(literals: &[Literal], sat: &mut Sat) -> Literal {
    if let [one] = literals {
        return *one;
    }
    let all = sat.variable();
    literals.iter().for_each(|&literal| sat.clause([!all, literal]));
    sat.clause(literals.iter().map(|&literal| !literal).chain([all]));
    all
}

/// Returns a literal that says whether an aggregate has its value. For arithmetic functions, it
/// only implies that the group is not empty.
fn aggregated(part: &Aggregated, of: &impl Fn(GateId) -> Literal, sat: &mut Sat) -> Literal {
    let members: Vec<Literal> = part.members.iter().map(|&(_, gate)| of(gate)).collect();
    let whole = sat.variable();
    sat.clause(members.iter().copied().chain([!whole]));
    match (part.function.behavior(), part.value) {
        (Behavior::Count, Some(Value::Int(wanted))) => {
            let Some(fewer) = usize::try_from(wanted).ok().and_then(|wanted| wanted.checked_sub(1))
            else {
                sat.clause([!whole]);
                return whole;
            };
            let counts = at_least(sat, &members, fewer + 2, true);
            exactly(&counts, fewer, whole, sat);
        }
        (Behavior::Best(better), Some(value)) => {
            best(part, value, |other| other.cmp(&value) == better, of, whole, sat);
        }
        _ => {}
    }
    whole
}

/// Makes `whole` equivalent to a count of exactly `fewer` + 1.
fn exactly(counts: &[Literal], fewer: usize, whole: Literal, sat: &mut Sat) {
    let Some(&reached) = counts.get(fewer) else {
        sat.clause([!whole]);
        return;
    };
    sat.clause([!whole, reached]);
    let more = counts.get(fewer + 1).copied();
    if let Some(more) = more {
        sat.clause([!whole, !more]);
    }
    sat.clause([!reached, whole].into_iter().chain(more));
}

/// Makes `whole` equivalent to the condition that some member has the value and no member has a
/// better one.
fn best(
    part: &Aggregated,
    value: Value,
    is_better: impl Fn(Value) -> bool,
    of: &impl Fn(GateId) -> Literal,
    whole: Literal,
    sat: &mut Sat,
) {
    let better: Vec<Literal> = part
        .members
        .iter()
        .filter(|(other, _)| is_better(*other))
        .map(|&(_, gate)| of(gate))
        .collect();
    let same: Vec<Literal> = part
        .members
        .iter()
        .filter(|(other, _)| *other == value)
        .map(|&(_, gate)| of(gate))
        .collect();
    better.iter().for_each(|&member| sat.clause([!whole, !member]));
    sat.clause(same.iter().copied().chain([!whole]));
    for member in same {
        sat.clause([!member, whole].into_iter().chain(better.iter().copied()));
    }
}
