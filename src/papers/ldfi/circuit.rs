//! A Boolean circuit that computes the rounds of a program from its faults.
//!
//! A *gate* says whether a fact holds in a round. A *switch* is an input: it says whether a fault
//! happens. There are two other kinds of gates:
//!
//! - A disjunction of rules, each of which is a conjunction of literals.
//! - A row of aggregates, which says that the members of a group have certain aggregate values.
//!
//! Gates are numbered so that each comes after the gates on which it depends. The exception are
//! *cycles* of gates with positive literals, whose meaning is the least fixpoint. There is no
//! negation on a cycle, because deductive rules are stratified and other rules take effect in a
//! later round.
//!
//! [`Circuit::evaluate`] computes the run of one fault set. [`Circuit::bounds`] needs only some of
//! the switches. It computes which gates hold for all values of the other switches, and which may
//! hold. With this three-valued evaluation, the search checks that a set of switches really
//! determines a gate.

use dedalus::program::rule::{AggregateBehavior, AggregateFunction};
use dedalus::program::{NodeId, Value};
use semantics::eval::scalar;
use semantics::rounds::specification::{Crash, FaultSet, Omission};
use std::cmp::Ordering;
use std::ops::Range;

/// Identifies a gate by its number.
pub type GateId = u32;

/// An input of the circuit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Switch {
    /// Whether the messages from one node to another are lost in this round, because of an omission
    /// or a crash of the sender.
    Lost(Omission),
    /// Whether the node crashes in this round or earlier.
    CrashedBy(Crash),
    /// Whether the node crashes exactly in this round.
    CrashesAt(Crash),
}

impl Switch {
    /// Returns the value of the switch for a fault set.
    pub fn is_on(self, faults: &FaultSet) -> bool {
        match self {
            Switch::Lost(lost) => faults.loses(lost.from, lost.to, lost.time),
            Switch::CrashedBy(crash) => faults.crashed(crash.node, crash.time),
            Switch::CrashesAt(crash) => faults.crashes().any(|other| other == crash),
        }
    }

    /// Returns the round of the loss or the crash.
    pub(crate) fn round(self) -> u64 {
        match self {
            Switch::Lost(lost) => lost.time,
            Switch::CrashedBy(crash) | Switch::CrashesAt(crash) => crash.time,
        }
    }

    /// Returns the node whose messages are lost, or that crashes.
    pub fn node(self) -> NodeId {
        match self {
            Switch::Lost(lost) => lost.from,
            Switch::CrashedBy(crash) | Switch::CrashesAt(crash) => crash.node,
        }
    }
}

/// A gate or its negation. The lowest bit is set for a negation, and the others are the gate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GateLiteral(u32);

impl GateLiteral {
    /// Creates the literal that is true if the gate holds.
    pub fn positive(gate: GateId) -> Self {
        GateLiteral(gate << 1)
    }

    /// Creates the literal that is true if the gate does not hold.
    pub fn negative(gate: GateId) -> Self {
        GateLiteral(gate << 1 | 1)
    }

    /// Returns the gate of the literal.
    pub fn gate(self) -> GateId {
        self.0 >> 1
    }

    /// Returns whether the literal is negated.
    pub fn is_negative(self) -> bool {
        self.0 & 1 == 1
    }

    /// Returns whether the literal is true, given the value of each gate.
    pub(crate) fn holds(self, values: &[bool]) -> bool {
        values[self.gate() as usize] != self.is_negative()
    }

    /// Returns the literal of another gate with the same sign.
    fn with_gate(self, gate: GateId) -> Self {
        if self.is_negative() { GateLiteral::negative(gate) } else { GateLiteral::positive(gate) }
    }

    /// Returns the bounds of the literal, given those of each gate.
    pub(crate) fn bounds(self, known: &[TruthBounds]) -> TruthBounds {
        let bounds = known[self.gate() as usize];
        if self.is_negative() { bounds.negated() } else { bounds }
    }
}

/// The function that a gate computes.
#[derive(Debug, Clone, PartialEq)]
pub enum CircuitGate {
    /// An input of the circuit.
    Switch(Switch),
    /// Holds if all literals of at least one rule are true.
    Rules(Vec<Vec<GateLiteral>>),
    /// Holds if each aggregate of one group has the given value. Does not hold for an empty group.
    Row(Vec<AggregateCondition>),
}

impl CircuitGate {
    /// Iterates over the gates that this one reads, possibly with repetitions.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = GateId> + '_ {
        let (rules, row): (&[Vec<GateLiteral>], &[AggregateCondition]) = match self {
            CircuitGate::Switch(_) => (&[], &[]),
            CircuitGate::Rules(rules) => (rules, &[]),
            CircuitGate::Row(row) => (&[], row),
        };
        let rule_inputs = rules.iter().flatten().map(|literal| literal.gate());
        rule_inputs.chain(row.iter().flat_map(AggregateCondition::gates))
    }

    fn renumber_inputs(&mut self, new_id: impl Fn(GateId) -> GateId) {
        match self {
            CircuitGate::Switch(_) => {}
            CircuitGate::Rules(rules) => {
                for literal in rules.iter_mut().flatten() {
                    *literal = literal.with_gate(new_id(literal.gate()));
                }
            }
            CircuitGate::Row(row) => {
                for (_, gate) in row.iter_mut().flat_map(|aggregate| &mut aggregate.members) {
                    *gate = new_id(*gate);
                }
            }
        }
    }
}

/// The condition that an aggregate over the members of a group has a given value, such as "the
/// count of votes is 2".
#[derive(Debug, Clone, PartialEq)]
pub struct AggregateCondition {
    /// The aggregate function.
    pub function: AggregateFunction,
    /// The value, or `None` if the aggregate fails with a runtime error.
    pub value: Option<Value>,
    /// The distinct tuples that the group may contain: the value that is aggregated, and the gate
    /// that says whether the tuple is present.
    pub members: Vec<(Value, GateId)>,
}

/// Partial knowledge about the value of a gate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TruthBounds {
    /// Whether the gate holds for all values of the unknown switches.
    pub certain: bool,
    /// Whether the gate may hold for some values of the unknown switches. This is an
    /// over-approximation.
    pub possible: bool,
}

impl TruthBounds {
    /// Creates the bounds of a known value.
    pub fn known(holds: bool) -> Self {
        TruthBounds { certain: holds, possible: holds }
    }

    /// The bounds of a gate about which nothing is known.
    pub const UNKNOWN: TruthBounds = TruthBounds { certain: false, possible: true };

    /// Returns the bounds of the negation.
    #[must_use]
    pub fn negated(self) -> Self {
        TruthBounds { certain: !self.possible, possible: !self.certain }
    }
}

/// A circuit, with its gates in an order in which they can be evaluated.
#[derive(Debug, Clone, Default)]
pub struct Circuit {
    gates: Vec<CircuitGate>,
    /// The cycles: disjoint ranges of gates that must be evaluated together, in order.
    cycles: Vec<Range<GateId>>,
}

impl Circuit {
    /// Returns the number of gates.
    pub fn len(&self) -> usize {
        self.gates.len()
    }

    /// Returns whether there are no gates.
    pub fn is_empty(&self) -> bool {
        self.gates.is_empty()
    }

    /// Returns the function of a gate.
    pub fn gate(&self, gate: GateId) -> &CircuitGate {
        &self.gates[gate as usize]
    }

    /// Iterates over all switches with their gates.
    pub fn switches(&self) -> impl Iterator<Item = (GateId, Switch)> + '_ {
        (0..).zip(&self.gates).filter_map(|(id, gate)| {
            if let CircuitGate::Switch(switch) = gate { Some((id, *switch)) } else { None }
        })
    }

    /// Iterates over single gates and cycles in order of evaluation. The second value says whether
    /// the range is a cycle.
    pub fn components(&self) -> impl Iterator<Item = (Range<GateId>, bool)> + '_ {
        let mut cycles = self.cycles.iter().peekable();
        let mut next = 0;
        std::iter::from_fn(move || {
            if next as usize == self.gates.len() {
                return None;
            }
            let cycle = cycles.next_if(|cycle| cycle.start == next);
            let component = cycle.cloned().unwrap_or(next..next + 1);
            next = component.end;
            Some((component, cycle.is_some()))
        })
    }

    /// Returns the cone of influence, which is the part of the circuit on which `roots` depend, and
    /// the new number of each gate that is in it.
    pub fn cone(&self, roots: &[GateId]) -> (Circuit, Vec<Option<GateId>>) {
        let mut needed = vec![false; self.len()];
        let mut worklist = roots.to_vec();
        while let Some(gate) = worklist.pop() {
            if !needed[gate as usize] {
                needed[gate as usize] = true;
                worklist.extend(self.gate(gate).inputs());
            }
        }

        let mut order: Vec<Vec<GateId>> = Vec::new();
        for (component, _) in self.components() {
            let kept: Vec<GateId> = component.filter(|&gate| needed[gate as usize]).collect();
            if !kept.is_empty() {
                order.push(kept);
            }
        }
        Circuit::in_order(&self.gates, &order)
    }

    /// Creates a circuit from some gates in the given order, where the gates of a cycle form one
    /// group. Also returns the new number of each gate.
    pub(crate) fn in_order(
        gates: &[CircuitGate],
        order: &[Vec<GateId>],
    ) -> (Circuit, Vec<Option<GateId>>) {
        let mut new_ids = vec![None; gates.len()];
        for (new, &old) in (0..).zip(order.iter().flatten()) {
            new_ids[old as usize] = Some(new);
        }
        let renumbered = |gate: GateId| {
            new_ids[gate as usize].expect("internal error: a gate that is not in order")
        };

        let mut circuit = Circuit::default();
        for members in order {
            let start = circuit.gates.len() as GateId;
            for &old in members {
                let mut gate = gates[old as usize].clone();
                gate.renumber_inputs(renumbered);
                circuit.gates.push(gate);
            }
            if members.len() > 1 {
                circuit.cycles.push(start..circuit.gates.len() as GateId);
            }
        }
        (circuit, new_ids)
    }

    /// Returns whether each gate holds for a fault set. The time is linear in the size of the
    /// circuit, multiplied by the depth of its cycles.
    pub fn evaluate(&self, faults: &FaultSet) -> Vec<bool> {
        let bounds = self.bounds(&|_, switch| TruthBounds::known(switch.is_on(faults)));
        bounds.into_iter().map(|bounds| bounds.certain).collect()
    }

    /// Returns the bounds of each gate, given bounds of the switches.
    pub fn bounds(&self, switches: &dyn Fn(GateId, Switch) -> TruthBounds) -> Vec<TruthBounds> {
        let mut known = vec![TruthBounds::known(false); self.gates.len()];
        for (component, is_cycle) in self.components() {
            loop {
                let mut changed = false;
                for gate in component.clone() {
                    let bounds = match &self.gates[gate as usize] {
                        CircuitGate::Switch(switch) => switches(gate, *switch),
                        CircuitGate::Rules(rules) => rules_bounds(rules, &known),
                        CircuitGate::Row(row) => row_bounds(row, &known),
                    };
                    if known[gate as usize] != bounds {
                        known[gate as usize] = bounds;
                        changed = true;
                    }
                }
                if !is_cycle || !changed {
                    break;
                }
            }
        }
        known
    }
}

/// Returns the bounds of a disjunction of rules. On a cycle, both bounds grow from false to the
/// least fixpoint, because negated gates come before the cycle.
pub(crate) fn rules_bounds(rules: &[Vec<GateLiteral>], known: &[TruthBounds]) -> TruthBounds {
    let mut any = TruthBounds::known(false);
    for rule in rules {
        let mut all = TruthBounds::known(true);
        for &literal in rule {
            let bounds = literal.bounds(known);
            all.certain &= bounds.certain;
            all.possible &= bounds.possible;
            if !all.possible {
                break;
            }
        }
        any.certain |= all.certain;
        any.possible |= all.possible;
        if any.certain {
            break;
        }
    }
    any
}

/// Returns the bounds of a row of aggregates.
pub(crate) fn row_bounds(row: &[AggregateCondition], known: &[TruthBounds]) -> TruthBounds {
    let mut all = TruthBounds::known(true);
    for aggregated in row {
        let bounds = aggregated.bounds(known);
        all.certain &= bounds.certain;
        all.possible &= bounds.possible;
    }
    all
}

impl AggregateCondition {
    /// Iterates over the gates of all members.
    pub(crate) fn gates(&self) -> impl Iterator<Item = GateId> + '_ {
        self.members.iter().map(|&(_, gate)| gate)
    }

    /// Iterates over the gates of the members whose value compares to `pivot` as `ordering` says.
    pub(crate) fn gates_comparing(
        &self,
        ordering: Ordering,
        pivot: Value,
    ) -> impl Iterator<Item = GateId> + '_ {
        self.members
            .iter()
            .filter(move |(value, _)| value.cmp(&pivot) == ordering)
            .map(|&(_, gate)| gate)
    }

    /// Iterates over the values of the members whose gate is selected.
    pub(crate) fn values_where(
        &self,
        is_selected: impl Fn(GateId) -> bool,
    ) -> impl Iterator<Item = Value> {
        self.members.iter().filter(move |&&(_, gate)| is_selected(gate)).map(|&(value, _)| value)
    }

    fn bounds(&self, known: &[TruthBounds]) -> TruthBounds {
        let certain = || self.values_where(|gate| known[gate as usize].certain);
        let possible = || self.values_where(|gate| known[gate as usize].possible);
        if possible().next().is_none() {
            return TruthBounds::known(false);
        }

        let is_decided =
            |gate: GateId| known[gate as usize].certain == known[gate as usize].possible;
        if self.gates().all(is_decided) {
            let values: Vec<Value> = certain().collect();
            let has_value = match scalar::aggregate(self.function, values.into_iter()) {
                Ok(result) => result.is_some() && result == self.value,
                Err(_) => self.value.is_none(),
            };
            return TruthBounds::known(has_value);
        }

        let Some(value) = self.value else { return TruthBounds::UNKNOWN };
        match self.function.behavior() {
            AggregateBehavior::Count => {
                let Some(wanted) = value.integer() else { return TruthBounds::known(false) };
                let least = certain().count() as i64;
                let most = possible().count() as i64;
                TruthBounds {
                    certain: least == wanted && most == wanted,
                    possible: (least..=most).contains(&wanted) && wanted > 0,
                }
            }
            AggregateBehavior::Best(better) => {
                // The result lies between the best possible member and the best certain member.
                let best = |a: Value, b: Value| if b.cmp(&a) == better { b } else { a };
                let best_possible = possible().reduce(best);
                let best_certain = certain().reduce(best);
                let is_beaten = best_certain.is_some_and(|member| member.cmp(&value) == better);
                TruthBounds {
                    certain: best_possible == Some(value) && best_certain == Some(value),
                    possible: !is_beaten && possible().any(|member| member == value),
                }
            }
            AggregateBehavior::Arithmetic => TruthBounds::UNKNOWN,
        }
    }
}
