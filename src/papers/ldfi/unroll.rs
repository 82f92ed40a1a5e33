//! Unrolls the rounds of a program into a circuit whose inputs are the faults.
//!
//! The facts that may hold in a round are over-approximated, by assuming that a negated atom can be
//! true unless it certainly is not. They are computed from all facts that may be given, carried or
//! delivered. Each binding of a rule to these facts becomes a rule of a gate.
//!
//! For example, with `got(To)@async :- send(From, To);` and `got(N)@next :- got(N);`, where a may
//! send to b, one gate of round 3 amounts to:
//!
//! ```text
//! got(b)@3 = got(b)@2 ∨ (send(a, b)@2 ∧ ¬lost(a, b, 2))
//! ```
//!
//! Strata are processed in order. After each stratum, the gates whose value does not depend on the
//! faults are simplified. So the set of facts that negated atoms have to consider is as small as
//! possible, and later rounds start with fewer facts. Only the budget limits the number of facts.
//! Arithmetic creates few values, because there are few rounds.
//!
//! Bindings that fail with a runtime error have gates of their own. The search looks for runs with
//! errors in the same way as for bad runs.

mod builder;
mod ground;
mod join;
mod rows;
mod table;

use crate::circuit::{Circuit, GateId, GateLiteral, Switch};
use builder::{ALWAYS, CircuitBuilder};
use dedalus::program::{Fact, NodeId, Program, RelationId, Value};
use semantics::budget::{Bound, Budget};
use semantics::rounds::given_facts;
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::{Crash, Omission, Specification};
use std::collections::{BTreeMap, BTreeSet};
use table::{PossibleFact, PossibleFacts};

/// The rounds of a program as a circuit.
#[derive(Debug, Clone)]
pub struct UnrolledProgram {
    /// The circuit.
    pub circuit: Circuit,
    /// The facts that may hold in each round, with their gates. The first value of each fact is its
    /// location.
    pub rounds: Vec<Vec<(Fact, GateId)>>,
    /// The facts that may be in the outcome, with their gates.
    pub outcome: Vec<(Fact, GateId)>,
    /// Gates that hold if a rule fails with a runtime error.
    pub error_gates: Vec<GateId>,
    /// Gates that hold if a round violates an invariant.
    pub violation_gates: Vec<GateId>,
}

/// A fact that a rule derives, with the literals on which it depends.
type Consequence = (Fact, Vec<GateLiteral>);

/// Unrolls the rounds of a program. `global` is its translation into rules over the facts of all
/// nodes, with locations as first columns.
///
/// # Errors
/// Returns the limit that was reached: facts, time, memory or an interrupt.
pub fn unroll(
    program: &Program,
    global: &RoundProgram,
    specification: &Specification,
    budget: &Budget,
) -> Result<UnrolledProgram, Bound> {
    let mut unroller = Unroller {
        program,
        global,
        budget,
        builder: CircuitBuilder::new(*specification),
        rounds: Vec::new(),
        snapshots: BTreeMap::new(),
        pending: Vec::new(),
        error_gates: Vec::new(),
        work: 0,
    };

    let mut arriving = Vec::new();
    for time in 1..=specification.eot {
        let mut table = unroller.start_round(time, std::mem::take(&mut arriving));
        let consequences = unroller.ground(global.round(time), &mut table)?;
        if time < specification.eot {
            arriving = unroller.transport(time, consequences);
        }
        unroller.rounds.push(table);

        if time == specification.eot || global.is_observed(time) {
            let mut snapshot = unroller.snapshot(time);
            unroller.ground(global.observing(time), &mut snapshot)?;
            unroller.snapshots.insert(time, snapshot);
        }
    }
    Ok(unroller.finish())
}

struct Unroller<'p> {
    program: &'p Program,
    global: &'p RoundProgram,
    budget: &'p Budget,
    builder: CircuitBuilder,
    /// The facts of each finished round.
    rounds: Vec<PossibleFacts>,
    /// What observer rules see and derive, for the rounds in which they are evaluated.
    snapshots: BTreeMap<u64, PossibleFacts>,
    /// The gates to settle at the end of the current stratum. Settling simplifies a gate, after
    /// which it accepts no more rules.
    pending: Vec<GateId>,
    /// Gates that hold if a rule fails with a runtime error.
    error_gates: Vec<GateId>,
    /// The number of bindings and rows so far.
    work: usize,
}

impl Unroller<'_> {
    fn finish(mut self) -> UnrolledProgram {
        self.error_gates.retain(|&gate| self.builder.bounds(gate).possible);
        let (circuit, new_ids) = self.builder.finish();
        let renumber = |gate: GateId| {
            new_ids[gate as usize].expect("internal error: a gate that is not settled")
        };
        let with_gate = |entry: &PossibleFact| (entry.fact.clone(), renumber(entry.gate));
        let round = |table| node_facts(self.program, self.global, table).map(with_gate).collect();
        let outcome = |table| program_facts(self.program, table).map(with_gate).collect();
        let forbidden = BTreeSet::from_iter(self.program.never_relations());
        let tables = self.rounds.iter().chain(self.snapshots.values());
        let violation_gates: BTreeSet<GateId> = tables
            .flat_map(|table| program_facts(self.program, table))
            .filter(|entry| forbidden.contains(&entry.fact.relation))
            .map(|entry| renumber(entry.gate))
            .collect();
        UnrolledProgram {
            circuit,
            violation_gates: violation_gates.into_iter().collect(),
            rounds: self.rounds.iter().map(round).collect(),
            outcome: self.snapshots.values().next_back().map(outcome).unwrap_or_default(),
            error_gates: self.error_gates.into_iter().map(renumber).collect(),
        }
    }

    /// Returns the node at which a fact is located, unless its location is not a node.
    fn node_of(&self, fact: &Fact) -> Option<NodeId> {
        self.program.node_of(*fact.values.first()?)
    }

    /// Returns the gate that says that a node takes no step in a round, or `None` if it always
    /// takes one.
    fn stopped_gate(&mut self, node: NodeId, time: u64) -> Option<GateId> {
        if !self.builder.crashes_stop_nodes() {
            return None;
        }
        self.builder.switch(Switch::CrashedBy(Crash { time, node }))
    }

    /// Returns the gate that says that a node crashes in exactly this round, or `None` if it
    /// cannot.
    fn crash_gate(&mut self, node: NodeId, time: u64) -> Option<GateId> {
        self.builder.switch(Switch::CrashesAt(Crash { time, node }))
    }

    /// Creates the table of facts that hold before any rule of a round is applied: given, carried
    /// and delivered facts, and the auxiliary relations of [`RoundProgram`].
    fn start_round(&mut self, time: u64, arriving: Vec<Consequence>) -> PossibleFacts {
        let mut table = PossibleFacts::new(self.global.round(time).relations.len());
        let unconditional =
            given_facts(self.program, time).into_iter().map(|fact| (fact, Vec::new()));
        for (fact, mut body) in unconditional.chain(arriving) {
            if let Some(node) = self.node_of(&fact)
                && let Some(stopped) = self.stopped_gate(node, time)
            {
                body.push(GateLiteral::negative(stopped));
            }
            self.derive(&mut table, fact, body);
        }

        for node in self.program.node_ids() {
            let value = self.program.node_value(node);
            let mut stepping = ALWAYS;
            if let Some(stopped) = self.stopped_gate(node, time) {
                stepping = self.builder.add_disjunction();
                self.builder.add_rule(stepping, vec![GateLiteral::negative(stopped)]);
                self.builder.settle(&[stepping]);
                table.add(Fact::unary(self.global.stopped, value), stopped);
            }
            table.add(Fact::unary(self.global.stepping, value), stepping);
            table.add(Fact::unary(self.global.network, value), ALWAYS);
        }

        if let Some(relation) = self.global.crash_in_rounds {
            self.add_crash_facts(&mut table, relation);
        }
        self.add_earlier_facts(&mut table, time);
        table
    }

    /// Adds the facts of earlier rounds that atoms such as `log(N, X)@2` read.
    fn add_earlier_facts(&self, table: &mut PossibleFacts, now: u64) {
        for (relation, time, copy) in self.global.copies() {
            if !(1..now).contains(&time) {
                continue;
            }
            let source = if self.program.is_observer(relation) {
                self.snapshots.get(&time)
            } else {
                self.rounds.get(time as usize - 1)
            };
            let Some(source) = source else { continue };
            for &id in source.extent(relation) {
                let entry = source.entry(id);
                if !entry.is_impossible {
                    let fact = Fact { relation: copy, values: entry.fact.values.clone() };
                    table.add(fact, entry.gate);
                }
            }
        }
    }

    /// Creates the table of facts that observer rules see: those of each node's last step.
    fn snapshot(&mut self, now: u64) -> PossibleFacts {
        let mut table = PossibleFacts::new(self.global.observing(now).relations.len());
        // Move the rounds out while reading them, because adding facts needs `&mut self`.
        let rounds = std::mem::take(&mut self.rounds);
        for (time, round) in (1..).zip(&rounds) {
            for entry in node_facts(self.program, self.global, round) {
                if time == now {
                    self.observe_current(&mut table, entry);
                } else if self.builder.crashes_stop_nodes() {
                    self.observe_before_crash(&mut table, entry, time);
                }
            }
        }
        self.rounds = rounds;

        if let Some(relation) = self.global.crash {
            self.add_crash_facts(&mut table, relation);
        }
        for &node in &self.program.nodes {
            table.add(Fact::unary(self.global.stepping, node), ALWAYS);
            table.add(Fact::unary(self.global.network, node), ALWAYS);
        }
        self.add_earlier_facts(&mut table, now);
        table
    }

    /// Adds a fact of the current round to a snapshot. It keeps its gate, unless an earlier round
    /// or an observer rule may provide it too.
    fn observe_current(&mut self, snapshot: &mut PossibleFacts, entry: &PossibleFact) {
        if self.builder.crashes_stop_nodes() || self.program.is_observer(entry.fact.relation) {
            self.derive(snapshot, entry.fact.clone(), vec![GateLiteral::positive(entry.gate)]);
        } else {
            snapshot.add(entry.fact.clone(), entry.gate);
        }
    }

    /// Adds a fact of the earlier round `time` to a snapshot, on the condition that this was the
    /// last step of its node.
    fn observe_before_crash(
        &mut self,
        snapshot: &mut PossibleFacts,
        entry: &PossibleFact,
        time: u64,
    ) {
        if let Some(node) = self.node_of(&entry.fact)
            && let Some(crashes_next) = self.crash_gate(node, time + 1)
        {
            let body = vec![GateLiteral::positive(entry.gate), GateLiteral::positive(crashes_next)];
            self.derive(snapshot, entry.fact.clone(), body);
        }
    }

    /// Adds the possible facts of Molly's relation `crash(Observer, Node, Time)`. Each table has
    /// all crashes, even those of later rounds.
    fn add_crash_facts(&mut self, table: &mut PossibleFacts, relation: RelationId) {
        for node in self.program.node_ids() {
            for time in self.builder.crash_rounds() {
                let Some(gate) = self.crash_gate(node, time) else { continue };
                let round = Value::Int(i64::try_from(time).unwrap_or(i64::MAX));
                for &observer in &self.program.nodes {
                    let values = [observer, self.program.node_value(node), round].into();
                    table.add(Fact { relation, values }, gate);
                }
            }
        }
    }

    /// Returns the facts that the next round starts with: the carried facts, and each message on
    /// the condition that it is not lost.
    fn transport(&mut self, time: u64, consequences: Vec<Consequence>) -> Vec<Consequence> {
        let mut arriving = Vec::new();
        let mut sent: BTreeMap<Fact, GateId> = BTreeMap::new();
        for (fact, body) in consequences {
            let is_message = self.global.arriving(fact.relation).is_some();
            if is_message {
                let gate = *sent.entry(fact).or_insert_with(|| self.builder.add_disjunction());
                self.builder.add_rule(gate, body);
            } else {
                arriving.push((fact, body));
            }
        }
        let gates: Vec<GateId> = sent.values().copied().collect();
        self.builder.settle(&gates);

        for (fact, gate) in sent {
            // `sent_r(sender, addressee, …)` arrives as `r(addressee, …)`.
            let Some(relation) = self.global.arriving(fact.relation) else { continue };
            let Some(from) = self.program.node_of(fact.values[0]) else { continue };
            let Some(to) = self.program.node_of(fact.values[1]) else { continue };
            let mut body = vec![GateLiteral::positive(gate)];
            if from != to
                && let Some(lost) = self.builder.switch(Switch::Lost(Omission { time, from, to }))
            {
                body.push(GateLiteral::negative(lost));
            }
            if self.builder.bounds(gate).possible {
                arriving.push((Fact { relation, values: fact.values[1..].into() }, body));
            }
        }
        arriving
    }

    /// Adds a rule for a fact, and creates the fact if necessary.
    fn derive(&mut self, table: &mut PossibleFacts, fact: Fact, body: Vec<GateLiteral>) {
        let id = match table.find(&fact) {
            Some(id) => id,
            None => table.add(fact, self.builder.add_disjunction()),
        };
        let gate = table.entry(id).gate;
        // A rule that needs its own head adds nothing to the least fixpoint.
        if !body.contains(&GateLiteral::positive(gate)) {
            self.builder.add_rule(gate, body);
        }
    }
}

/// Iterates over the possible facts of a table, without the auxiliary relations of
/// [`RoundProgram`].
fn program_facts<'t>(
    program: &Program,
    table: &'t PossibleFacts,
) -> impl Iterator<Item = &'t PossibleFact> {
    let relation_count = program.relations.len();
    table
        .entries()
        .iter()
        .filter(move |entry| !entry.is_impossible && entry.fact.relation.index() < relation_count)
}

/// Iterates over the possible facts that nodes hold in a round.
fn node_facts<'t>(
    program: &Program,
    global: &RoundProgram,
    round: &'t PossibleFacts,
) -> impl Iterator<Item = &'t PossibleFact> {
    let crash = global.crash_in_rounds;
    program_facts(program, round).filter(move |entry| Some(entry.fact.relation) != crash)
}
