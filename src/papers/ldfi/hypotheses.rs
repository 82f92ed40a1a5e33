//! Fault sets that may still be bad. They are the models of clauses that the search learns from the
//! lineage of good runs.
//!
//! A *switch* is an input of the circuit that says whether a message is lost, or whether a node
//! crashes in, or by, some round. A *support* of a goal is a set of switches whose values in some
//! run suffice to meet the goal. The clauses say:
//!
//! - Some goal is missed.
//! - If a goal is missed, each known support of it ([`crate::lineage`]) has a switch whose value
//!   differs from its value in the run that the support comes from.
//! - A message is lost if and only if it is omitted or its sender has crashed.
//! - Each node crashes at most once, and no more nodes crash than the specification allows.
//!
//! A fault set that satisfies the clauses is a hypothesis. If there is none, each fault set of the
//! specification agrees with some support of each goal. So it meets all goals and is good.

use crate::circuit::{Circuit, GateId, GateLiteral, Switch};
use crate::encoding::{Counting, encode, sequential_counter};
use crate::sat::{SatLiteral, SatSolver};
use dedalus::program::NodeId;
use semantics::budget::{Bound, Budget};
use semantics::rounds::specification::{Crash, FaultSet, RoundFault, Specification};
use std::collections::{BTreeMap, BTreeSet};

/// The fault sets that are not excluded yet.
#[derive(Debug)]
pub(crate) struct Hypotheses {
    sat: SatSolver,
    /// For each fault, the literal that says whether it happens.
    faults: BTreeMap<RoundFault, SatLiteral>,
    /// For the gate of each switch, the literal that says whether it is on.
    switches: BTreeMap<GateId, SatLiteral>,
    /// For each goal, the literal that says whether it is missed.
    missed: Vec<SatLiteral>,
    /// Element i is true if more than i faults happen.
    more_faults_than: Vec<SatLiteral>,
}

/// Maximum size of fault sets that are tried in order of size. After that, the size is unlimited.
pub(crate) const MAX_ORDERED_SIZE: usize = 4;

/// The result of [`Hypotheses::next`].
#[derive(Debug)]
pub(crate) enum NextHypothesis {
    /// This fault set may be bad.
    Found(FaultSet),
    /// All fault sets up to the given size are excluded, but larger ones may be left.
    NoneOfThisSize,
    /// All fault sets are excluded.
    Exhausted,
}

impl Hypotheses {
    /// Allows all fault sets of a specification that affect the circuit.
    pub(crate) fn new(
        circuit: &Circuit,
        specification: &Specification,
        goal_count: usize,
        budget: &Budget,
    ) -> Self {
        let mut sat = SatSolver::new(budget);
        let variables = FaultVariables::new(circuit, specification, &mut sat);
        let mut switches = BTreeMap::new();
        for (gate, switch) in circuit.switches() {
            switches.insert(gate, variables.encode_switch(switch, &mut sat));
        }

        let faults = variables.faults;
        let fault_literals: Vec<SatLiteral> = faults.values().copied().collect();
        let more_faults_than = sequential_counter(
            &mut sat,
            &fault_literals,
            MAX_ORDERED_SIZE + 1,
            Counting::MayOverestimate,
        );

        let missed: Vec<SatLiteral> = (0..goal_count).map(|_| sat.new_variable()).collect();
        sat.add_clause(missed.iter().copied());
        Hypotheses { sat, faults, switches, missed, more_faults_than }
    }

    /// Learns that a run meets a goal because of the switches in `support`. `is_on` returns the
    /// value of a switch in that run.
    pub(crate) fn learn(
        &mut self,
        goal: usize,
        support: &[GateId],
        is_on: &dyn Fn(GateId) -> bool,
    ) {
        let differs = support.iter().map(|gate| {
            let literal = self.switches[gate];
            if is_on(*gate) { !literal } else { literal }
        });
        let clause: Vec<SatLiteral> = std::iter::once(!self.missed[goal]).chain(differs).collect();
        self.sat.add_clause(clause);
    }

    /// Learns the whole circuit ([`crate::encoding`]). Each goal is a disjunction of literals.
    pub(crate) fn learn_circuit(
        &mut self,
        circuit: &Circuit,
        goals: impl Iterator<Item = Vec<GateLiteral>>,
    ) {
        let gates = encode(circuit, &self.switches, &mut self.sat);
        for (&missed, reasons) in self.missed.iter().zip(goals) {
            for reason in reasons {
                let gate = gates[reason.gate() as usize];
                let reason_holds = if reason.is_negative() { !gate } else { gate };
                self.sat.add_clause([!missed, !reason_holds]);
            }
        }
    }

    /// Looks for a fault set that may be bad, with at most `max_size` faults. If that exceeds
    /// [`MAX_ORDERED_SIZE`], any size is allowed.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub(crate) fn next(&mut self, max_size: usize) -> Result<NextHypothesis, Bound> {
        let size_limit = self.more_faults_than.get(max_size).map(|&too_many| !too_many);
        if self.sat.solve(size_limit.as_slice())? {
            Ok(NextHypothesis::Found(self.model()))
        } else if size_limit.is_some_and(|limit| self.sat.is_in_unsat_core(limit)) {
            Ok(NextHypothesis::NoneOfThisSize)
        } else {
            Ok(NextHypothesis::Exhausted)
        }
    }

    /// Returns a proper subset of `whole` that may be bad, if there is one.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub(crate) fn proper_subset(&mut self, whole: &FaultSet) -> Result<Option<FaultSet>, Bound> {
        let members: BTreeSet<RoundFault> = whole.iter().collect();
        // The solver cannot delete clauses, so an activation literal confines ours to this query.
        let active = self.sat.new_variable();
        let mut drops_a_member = vec![!active];
        let mut assumptions = vec![active];
        for (fault, &happens) in &self.faults {
            if members.contains(fault) {
                drops_a_member.push(!happens);
            } else {
                assumptions.push(!happens);
            }
        }

        self.sat.add_clause(drops_a_member);
        let subset = if self.sat.solve(&assumptions)? { Some(self.model()) } else { None };
        self.sat.add_clause([!active]);
        Ok(subset)
    }

    /// Excludes all fault sets that contain `subset`.
    pub(crate) fn exclude_supersets(&mut self, subset: &FaultSet) {
        let clause: Vec<SatLiteral> = subset.iter().map(|fault| !self.faults[&fault]).collect();
        self.sat.add_clause(clause);
    }

    /// Returns the number of calls of the SAT solver.
    pub(crate) fn solver_calls(&self) -> u64 {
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

/// The variables of the faults that can affect a circuit.
struct FaultVariables {
    faults: BTreeMap<RoundFault, SatLiteral>,
    /// For a node and a round, whether the node crashes in that round or earlier.
    crashed_by: BTreeMap<Crash, SatLiteral>,
}

impl FaultVariables {
    /// Creates the variables, with the clauses that limit crashes.
    fn new(circuit: &Circuit, specification: &Specification, sat: &mut SatSolver) -> Self {
        let mut faults = BTreeMap::new();
        // The last round in which a crash of each node makes a difference.
        let mut last_rounds: BTreeMap<NodeId, u64> = BTreeMap::new();
        for (_, switch) in circuit.switches() {
            let last_round = last_rounds.entry(switch.node()).or_insert(0);
            *last_round = switch.round().max(*last_round);
            if let Switch::Lost(omission) = switch {
                faults.entry(RoundFault::Omission(omission)).or_insert_with(|| sat.new_variable());
            }
        }

        let mut crashes = Vec::new();
        if specification.crashes > 0 {
            for (node, last_round) in last_rounds {
                for time in 1..=last_round.min(specification.eot - 1) {
                    let crash = Crash { time, node };
                    faults.insert(RoundFault::Crash(crash), sat.new_variable());
                    crashes.push(crash);
                }
            }
        }

        let mut variables = FaultVariables { faults, crashed_by: BTreeMap::new() };
        let mut ever_crashed = Vec::new();
        for node_crashes in crashes.chunk_by(|a, b| a.node == b.node) {
            ever_crashed.extend(variables.define_crashed_by(node_crashes, sat));
        }
        let more_than = sequential_counter(
            sat,
            &ever_crashed,
            specification.crashes + 1,
            Counting::MayOverestimate,
        );
        if let Some(&too_many) = more_than.get(specification.crashes) {
            sat.add_clause([!too_many]);
        }
        variables
    }

    /// Allows at most one of the possible crashes of a node, which are in the order of rounds.
    /// Returns the literal that says whether any of them happens.
    fn define_crashed_by(&mut self, crashes: &[Crash], sat: &mut SatSolver) -> Option<SatLiteral> {
        let mut before: Option<SatLiteral> = None;
        for &crash in crashes {
            // so_far ↔ before ∨ now, and ¬(before ∧ now)
            let now = self.faults[&RoundFault::Crash(crash)];
            let so_far = sat.new_variable();
            sat.add_clause([!now, so_far]);
            if let Some(before) = before {
                sat.add_clause([!before, so_far]);
                sat.add_clause([!before, !now]);
            }
            sat.add_clause([!so_far, now].into_iter().chain(before));

            self.crashed_by.insert(crash, so_far);
            before = Some(so_far);
        }
        before
    }

    /// Returns a literal that says whether a switch is on.
    fn encode_switch(&self, switch: Switch, sat: &mut SatSolver) -> SatLiteral {
        match switch {
            Switch::CrashedBy(crash) => self.crashed_by[&crash],
            Switch::CrashesAt(crash) => self.faults[&RoundFault::Crash(crash)],
            Switch::Lost(omission) => {
                let omitted = self.faults[&RoundFault::Omission(omission)];
                let sender_crash = Crash { time: omission.time, node: omission.from };
                let Some(&crashed) = self.crashed_by.get(&sender_crash) else { return omitted };
                let lost = sat.new_variable();
                sat.add_clause([!omitted, lost]);
                sat.add_clause([!crashed, lost]);
                sat.add_clause([!lost, omitted, crashed]);
                lost
            }
        }
    }
}
