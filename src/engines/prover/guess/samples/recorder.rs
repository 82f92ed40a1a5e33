//! Follows a simulated run, and describes its states with the tables of the
//! [transition system](crate::system).

use super::encode_fact;
use crate::cubes::Aspect::{self, Ever, Flying, Kept, Latest, Plain, Sent};
use crate::cubes::{NumericFacts, NumericRow};
use crate::translate::{
    AggregateKind, ArrivalKind, ClausalProgram, PredicateId, PredicateKind, predicate_of,
};
use dedalus::program::{Fact, NodeId, Program, RelationId, When};
use dedalus::schedule::ScheduledStep;
use semantics::budget::Budget;
use semantics::snapshot::VisibleNodes;
use semantics::{Simulation, StepRecord};
use std::rc::Rc;

/// A run that follows a schedule, with its current state.
pub(super) struct Replay<'r> {
    simulation: Simulation<'r>,
    steps: std::vec::IntoIter<ScheduledStep>,
    recorder: Recorder<'r>,
}

impl<'r> Replay<'r> {
    /// Returns `None` if the first state cannot be evaluated.
    pub(super) fn new(
        program: &'r Program,
        rules: &'r ClausalProgram,
        steps: Vec<ScheduledStep>,
        budget: &'r Budget,
    ) -> Option<Self> {
        let mut simulation = Simulation::memoizing(program, budget);
        let recorder = Recorder::new(&mut simulation, rules)?;
        Some(Replay { simulation, steps: steps.into_iter(), recorder })
    }

    /// Returns `None` at the end of the run, or if the step or the views after it fail.
    pub(super) fn take_step(&mut self) -> Option<StepRecord> {
        let record = self.simulation.deliver(&self.steps.next()?).ok()?;
        self.recorder.record(&mut self.simulation, &record)?;
        Some(record)
    }

    pub(super) fn state(&self) -> &NumericFacts {
        &self.recorder.state
    }
}

/// Keeps a state up to date with a simulation.
pub(super) struct Recorder<'r> {
    encoder: Encoder<'r>,
    /// Its messages end with their *stamps*, which say who sent them and when.
    pub state: NumericFacts,
    /// The number of steps so far.
    position: i64,
}

impl<'r> Recorder<'r> {
    /// Describes the first state. Returns `None` if its views cannot be evaluated.
    pub(super) fn new(simulation: &mut Simulation<'r>, rules: &'r ClausalProgram) -> Option<Self> {
        let program = simulation.program();
        let is_stored = rules.predicate_ids().map(|predicate| rules.is_stored(predicate)).collect();
        let encoder = Encoder { program, rules, is_stored };
        let mut recorder = Recorder { encoder, state: NumericFacts::default(), position: 0 };

        for fact in static_views(simulation, rules)? {
            recorder.add_plain(None, &fact);
        }
        for node in program.node_ids() {
            recorder.state.add((Plain, rules.node), vec![recorder.encoder.node(node)]);
            for fact in simulation.idle_facts(node).ok()?.iter() {
                if rules.predicates[fact.relation].is_static() {
                    recorder.add_plain(Some(node), fact);
                }
            }
            for fact in initial_facts(program, node) {
                if recorder.encoder.is_stored[fact.relation] {
                    recorder.encoder.add(&mut recorder.state, Ever, node, &fact);
                }
            }
            recorder.update_node(simulation, node)?;
        }
        Some(recorder)
    }

    /// Follows the latest step of the simulation. Returns `None` if the views after it fail.
    pub(super) fn record(
        &mut self,
        simulation: &mut Simulation<'_>,
        record: &StepRecord,
    ) -> Option<()> {
        self.position += 1;

        let Encoder { rules, ref is_stored, .. } = self.encoder;
        let stored = record.carried.iter().filter(|fact| is_stored[fact.relation]);
        for fact in record.derived.iter().chain(stored) {
            if rules.predicates[fact.relation].relation.is_some() {
                self.encoder.add(&mut self.state, Ever, record.node, fact);
            }
        }
        for fact in &record.recorded {
            self.add_plain(None, fact);
        }
        self.remove_delivered(record);
        self.add_sent(record);
        self.update_node(simulation, record.node)
    }

    fn add_plain(&mut self, node: Option<NodeId>, fact: &Fact) {
        let (predicate, values) = encode_fact(self.encoder.program, self.encoder.rules, node, fact);
        self.state.add((Plain, predicate), values);
        add_values(&mut self.state, fact);
    }

    /// Removes the oldest copies in flight of what a step receives. A delivery names its sender
    /// only on an ordered channel, and never its step, so it gives just a prefix of a row.
    fn remove_delivered(&mut self, record: &StepRecord) {
        for message in &record.delivered {
            let (predicate, rows) = self.encoder.parts(record.node, &message.fact);
            let flying = self.state.rows_mut((Flying, predicate));
            for mut prefix in rows {
                prefix.extend(message.from.map(|sender| self.encoder.node(sender)));
                let copies = flying.extract_if(.., |row| row.values.starts_with(&prefix));
                copies.take(message.copies as usize).for_each(drop);
            }
        }
    }

    fn add_sent(&mut self, record: &StepRecord) {
        let stamp = [self.encoder.node(record.node), self.position];
        let program = self.encoder.program;
        for message in
            record.sent.iter().filter(|message| program.is_message(message.fact.relation))
        {
            add_values(&mut self.state, &message.fact);
            let (predicate, rows) = self.encoder.parts(message.node, &message.fact);
            for mut values in rows {
                values.extend(stamp);
                // Unlike the other tables, this one is in the order of sending, and may have
                // duplicates.
                let flying = self.state.rows_mut((Flying, predicate));
                for _ in 0..record.copies(message) {
                    flying.push(NumericRow::new(values.clone()));
                }
                self.state.add((Sent, predicate), values);
            }
        }
    }

    /// Replaces what a node has now: its `kept` and `latest` facts, and its timers.
    fn update_node(&mut self, simulation: &mut Simulation<'_>, node: NodeId) -> Option<()> {
        let mut own = NumericFacts {
            parts: std::mem::take(&mut self.state.parts),
            originals: std::mem::take(&mut self.state.originals),
            ..NumericFacts::default()
        };
        self.add_kept(simulation, &mut own, node)?;
        for fact in simulation.latest(node).into_iter().flatten() {
            self.encoder.add(&mut own, Latest, node, fact);
        }
        for timer in simulation.timers(node).iter() {
            self.encoder.add(&mut own, Flying, node, timer);
        }

        for &table in own.rows.keys() {
            self.state.rows.entry(table).or_default();
        }
        let location = self.encoder.node(node);
        for (&table, rows) in &mut self.state.rows {
            let is_timer = self.encoder.rules[table.1].arrival == Some(ArrivalKind::Timer);
            if matches!(table.0, Kept | Latest) || (table.0 == Flying && is_timer) {
                let start = rows.partition_point(|row| row.values[0] < location);
                let end = rows.partition_point(|row| row.values[0] <= location);
                if rows[start..end] != *own.rows_of(table) {
                    Rc::make_mut(rows).splice(start..end, own.rows_of(table).iter().cloned());
                }
            }
        }
        self.state.parts = own.parts;
        self.state.originals = own.originals;
        Some(())
    }

    /// Adds what `kept` reads at a node (semantics §1, *Lemmas*).
    fn add_kept(
        &self,
        simulation: &mut Simulation<'_>,
        state: &mut NumericFacts,
        node: NodeId,
    ) -> Option<()> {
        let encoder = &self.encoder;
        for fact in simulation.idle_facts(node).ok()?.iter() {
            encoder.add_kept(state, node, fact, Storage::View);
        }

        if simulation.steps_taken(node) == 0 {
            for fact in initial_facts(encoder.program, node) {
                encoder.add_kept(state, node, &fact, Storage::Stored);
            }
        } else if simulation.boots(node)
            && let Some(restarted) = encoder.rules.restarted
        {
            state.add((Kept, restarted), vec![encoder.node(node)]);
        }
        for fact in simulation.carried(node) {
            encoder.add_kept(state, node, fact, Storage::Stored);
        }
        Some(())
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Storage {
    Stored,
    View,
}

/// Turns facts into rows.
struct Encoder<'r> {
    program: &'r Program,
    rules: &'r ClausalProgram,
    /// [`ClausalProgram::is_stored`], by predicate.
    is_stored: Vec<bool>,
}

impl Encoder<'_> {
    fn node(&self, node: NodeId) -> i64 {
        NumericFacts::encode(self.program.node_value(node))
    }

    /// Adds a fact, unless it is static. The first state has all of those.
    fn add(&self, state: &mut NumericFacts, aspect: Aspect, node: NodeId, fact: &Fact) {
        if self.rules.predicates[fact.relation].is_static() {
            return;
        }
        let (predicate, values) = encode_fact(self.program, self.rules, Some(node), fact);
        state.add((aspect, predicate), values);
        add_values(state, fact);
    }

    /// Adds a fact and its parts, as far as their predicates have this kind of storage.
    fn add_kept(&self, state: &mut NumericFacts, node: NodeId, fact: &Fact, storage: Storage) {
        let fits =
            |predicate: PredicateId| self.is_stored[predicate] == (storage == Storage::Stored);
        if fits(predicate_of(fact.relation)) {
            self.add(state, Kept, node, fact);
        }
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) =
            self.rules.predicates[fact.relation].kind
            && !self.rules[elements].is_static()
            && fits(elements)
        {
            for row in self.parts(node, fact).1 {
                state.add((Kept, elements), row);
            }
        }
    }

    /// Returns the predicate that the clauses for a fact derive, with its rows. If the last column
    /// merges as a set, there is one for each element.
    fn parts(&self, node: NodeId, fact: &Fact) -> (PredicateId, Vec<Vec<i64>>) {
        let (predicate, values) = encode_fact(self.program, self.rules, Some(node), fact);
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) =
            self.rules[predicate].kind
            && let Some(set) = fact.values.last().and_then(|set| set.elements())
        {
            let key = &values[..values.len() - 1];
            return (
                elements,
                set.iter()
                    .map(|&element| [key, &[NumericFacts::encode(element)]].concat())
                    .collect(),
            );
        }
        (self.rules.head_predicate(predicate), vec![values])
    }
}

fn add_values(state: &mut NumericFacts, fact: &Fact) {
    for &value in &fact.values {
        state.add_value(value);
    }
}

/// Returns the facts of the observers that proofs treat as static, or `None` if a rule fails.
fn static_views(simulation: &mut Simulation<'_>, rules: &ClausalProgram) -> Option<Vec<Fact>> {
    let program = simulation.program();
    let is_view = |relation: RelationId| {
        let declaration = &rules.predicates[relation];
        program.is_observer(relation)
            && declaration.is_static()
            && !matches!(declaration.kind, PredicateKind::BuiltIn(_))
    };
    if !program.observers.iter().any(|rule| is_view(rule.head.relation)) {
        return Some(Vec::new());
    }
    let snapshot = simulation.whole_snapshot(VisibleNodes::All).ok()??;
    Some(snapshot.into_iter().filter(|fact| is_view(fact.relation)).collect())
}

/// Returns the `@1` facts of a node, with those of a lattice relation joined.
fn initial_facts(program: &Program, node: NodeId) -> Vec<Fact> {
    let initial =
        program.facts.iter().filter(|given| given.node == node && given.when == When::Step(1));
    program.join_cells(initial.map(|given| &given.fact)).into_iter().collect()
}
