//! Fault sets that may still be bad. They are the models of clauses that the search learns from the
//! lineage of good runs.
//!
//! ```text
//! some goal is missed                                   ∨ miss(g)
//! a good run's support S of goal g                      miss(g) → some switch of S has another value
//! lost(s, d, t)  ↔ omitted(s, d, t) ∨ crashed(s, t)     crashed(n, t) ↔ ∨ crash(n, c), c ≤ t
//! each node crashes at most once, at most k nodes do
//! ```
//!
//! A fault set that satisfies the clauses is a hypothesis. If there is none, each fault set of the
//! specification agrees with some support of each goal. So it meets all goals and is good.

use crate::circuit::{Circuit, GateId, Switch};
use crate::encoding::encode;
use crate::sat::{Literal, Sat};
use dedalus::program::NodeId;
use semantics::budget::{Bound, Budget};
use semantics::rounds::specification::{Crash, Fault, FaultSet, Omission, Specification};
use std::collections::{BTreeMap, BTreeSet};

/// The fault sets that are not excluded yet.
#[derive(Debug)]
pub struct Hypotheses {
    sat: Sat,
    faults: BTreeMap<Fault, Literal>,
    /// For the gate of each switch, the literal that says whether it is on.
    switches: BTreeMap<GateId, Literal>,
    /// For each goal, the literal that says whether it is missed.
    missed: Vec<Literal>,
    /// `sizes[i]` is true if more than i faults happen.
    sizes: Vec<Literal>,
}

/// Maximum size of fault sets that are tried in order of size. After that, the size is unlimited.
pub const COUNTED: usize = 4;

impl Hypotheses {
    /// Allows all fault sets of a specification that affect the circuit. `goals` is the number of
    /// goals.
    pub fn new(
        circuit: &Circuit,
        specification: &Specification,
        goals: usize,
        budget: &Budget,
    ) -> Self {
        let mut sat = Sat::new(budget);
        let mut faults: BTreeMap<Fault, Literal> = BTreeMap::new();
        let switches: Vec<(GateId, Switch)> = circuit.switches().collect();
        // The last round in which a crash of each node makes a difference.
        let mut last: BTreeMap<NodeId, u64> = BTreeMap::new();
        for &(_, switch) in &switches {
            let (node, time) = match switch {
                Switch::Lost(Omission { time, from, .. }) => (from, time),
                Switch::Crashed(Crash { time, node }) | Switch::Crashes(Crash { time, node }) => {
                    (node, time)
                }
            };
            let known = last.entry(node).or_insert(0);
            *known = time.max(*known);
            if let Switch::Lost(omission) = switch {
                faults.entry(Fault::Omission(omission)).or_insert_with(|| sat.variable());
            }
        }
        let mut of_node: BTreeMap<NodeId, Vec<(u64, Literal)>> = BTreeMap::new();
        if specification.crashes > 0 {
            for (&node, &last) in &last {
                for time in 1..=last.min(specification.eot - 1) {
                    let literal = sat.variable();
                    faults.insert(Fault::Crash(Crash { time, node }), literal);
                    of_node.entry(node).or_default().push((time, literal));
                }
            }
        }
        let mut up_to: BTreeMap<(NodeId, u64), Literal> = BTreeMap::new();
        let mut crashed_at_all = Vec::new();
        for (&node, crashes) in &of_node {
            let mut before: Option<Literal> = None;
            for &(time, now) in crashes {
                let so_far = sat.variable();
                // `so_far` is equivalent to `before` ∨ `now`, and `before` and `now` exclude each
                // other.
                sat.clause([!now, so_far]);
                if let Some(before) = before {
                    sat.clause([!before, so_far]);
                    sat.clause([!before, !now]);
                }
                sat.clause([!so_far, now].into_iter().chain(before));
                up_to.insert((node, time), so_far);
                before = Some(so_far);
            }
            crashed_at_all.extend(before);
        }
        if let Some(&too_many) =
            at_least(&mut sat, &crashed_at_all, specification.crashes + 1, false).last()
            && crashed_at_all.len() > specification.crashes
        {
            sat.clause([!too_many]);
        }
        let mut of_switch = BTreeMap::new();
        for (gate, switch) in switches {
            let literal = match switch {
                Switch::Crashed(Crash { time, node }) => up_to[&(node, time)],
                Switch::Crashes(crash) => faults[&Fault::Crash(crash)],
                Switch::Lost(omission) => {
                    let omitted = faults[&Fault::Omission(omission)];
                    match up_to.get(&(omission.from, omission.time)) {
                        None => omitted,
                        Some(&crashed) => {
                            let lost = sat.variable();
                            sat.clause([!omitted, lost]);
                            sat.clause([!crashed, lost]);
                            sat.clause([!lost, omitted, crashed]);
                            lost
                        }
                    }
                }
            };
            of_switch.insert(gate, literal);
        }
        let all: Vec<Literal> = faults.values().copied().collect();
        let sizes = at_least(&mut sat, &all, COUNTED + 1, false);
        let missed: Vec<Literal> = (0..goals).map(|_| sat.variable()).collect();
        sat.clause(missed.iter().copied());
        Hypotheses { sat, faults, switches: of_switch, missed, sizes }
    }

    /// Learns that a run meets a goal because of the switches in `support`. `on` returns the value
    /// of a switch in that run.
    pub fn learn(&mut self, goal: usize, support: &[GateId], on: &dyn Fn(GateId) -> bool) {
        let differs = support.iter().map(|gate| {
            let literal = self.switches[gate];
            if on(*gate) { !literal } else { literal }
        });
        let clause: Vec<Literal> = std::iter::once(!self.missed[goal]).chain(differs).collect();
        self.sat.clause(clause);
    }

    /// Learns the whole circuit ([`crate::encoding`]). For each goal, `goals` has gates with
    /// values, and the goal is met if one of the gates has its value.
    pub fn learn_circuit(
        &mut self,
        circuit: &Circuit,
        goals: impl Iterator<Item = Vec<(GateId, bool)>>,
    ) {
        let gates = encode(circuit, &self.switches, &mut self.sat);
        for (&missed, reasons) in self.missed.iter().zip(goals) {
            for (gate, wanted) in reasons {
                let holds = gates[gate as usize];
                self.sat.clause([!missed, if wanted { !holds } else { holds }]);
            }
        }
    }

    /// Returns a fault set that may be bad, with at most `most` faults. If `most` exceeds
    /// [`COUNTED`], any size is allowed. If there is none, the inner error says whether there is
    /// none of any size.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub fn next(&mut self, most: usize) -> Result<Result<FaultSet, bool>, Bound> {
        let assumption = self.sizes.get(most).map(|&more| !more);
        if self.sat.solve(assumption.as_slice())? {
            return Ok(Ok(self.model()));
        }
        Ok(Err(assumption.is_none_or(|assumption| !self.sat.blames(assumption))))
    }

    /// Returns a proper subset of `whole` that may be bad, if there is one.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub fn part_of(&mut self, whole: &FaultSet) -> Result<Option<FaultSet>, Bound> {
        let within: BTreeSet<Fault> = whole.iter().collect();
        let proper = self.sat.variable();
        let dropped: Vec<Literal> = self
            .faults
            .iter()
            .filter(|(fault, _)| within.contains(fault))
            .map(|(_, &literal)| !literal)
            .collect();
        self.sat.clause(std::iter::once(!proper).chain(dropped));
        let others = self
            .faults
            .iter()
            .filter(|(fault, _)| !within.contains(fault))
            .map(|(_, &literal)| !literal);
        let assumptions: Vec<Literal> = std::iter::once(proper).chain(others).collect();
        let found = self.sat.solve(&assumptions)?.then(|| self.model());
        self.sat.clause([!proper]);
        Ok(found)
    }

    /// Excludes all fault sets that contain `part`.
    pub fn exclude(&mut self, part: &FaultSet) {
        let clause: Vec<Literal> = part.iter().map(|fault| !self.faults[&fault]).collect();
        self.sat.clause(clause);
    }

    /// Returns the number of calls of the SAT solver.
    pub fn solver_calls(&self) -> u64 {
        self.sat.calls()
    }

    fn model(&self) -> FaultSet {
        FaultSet::new(
            self.faults
                .iter()
                .filter(|(_, literal)| self.sat.holds(**literal))
                .map(|(&fault, _)| fault),
        )
    }
}

/// Returns literals that are true if at least 1, 2, …, `most` of `literals` are true, as a
/// sequential counter. If `exact` is set, they are true only then. The result is shorter if there
/// are fewer than `most` literals.
pub(crate) fn at_least(
    sat: &mut Sat,
    literals: &[Literal],
    most: usize,
    exact: bool,
) -> Vec<Literal> {
    let mut counts: Vec<Literal> = Vec::new();
    for &literal in literals {
        let mut next = Vec::new();
        for number in 0..most.min(counts.len() + 1) {
            let reached = sat.variable();
            // At least `number + 1` literals are true if as many were before, or if `number` were
            // and this one is.
            if let Some(&before) = counts.get(number) {
                sat.clause([!before, reached]);
            }
            match number.checked_sub(1).map(|fewer| counts[fewer]) {
                None => sat.clause([!literal, reached]),
                Some(fewer) => sat.clause([!literal, !fewer, reached]),
            }
            if exact {
                let before = counts.get(number).copied();
                sat.clause([!reached, literal].into_iter().chain(before));
                if let Some(fewer) = number.checked_sub(1).map(|fewer| counts[fewer]) {
                    sat.clause([!reached, fewer].into_iter().chain(before));
                }
            }
            next.push(reached);
        }
        counts = next;
    }
    counts
}
