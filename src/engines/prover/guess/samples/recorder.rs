//! Follows a simulated run, and describes its states with the tables of the
//! [transition system](crate::system).

use super::encoder::{Encoder, Storage, add_values};
use crate::cubes::Aspect::{Ever, Flying, Kept, Latest, Sent};
use crate::cubes::{NumericFacts, NumericRow};
use crate::translate::{ArrivalKind, ClausalProgram};
use dedalus::program::{Fact, NodeId, Program, When};
use dedalus::schedule::ScheduledStep;
use semantics::budget::Budget;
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
        let encoder = Encoder::new(program, rules);
        let state = encoder.static_facts(simulation)?;
        let mut recorder = Recorder { encoder, state, position: 0 };
        for node in program.node_ids() {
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
            self.encoder.add_plain(&mut self.state, None, fact);
        }
        self.remove_delivered(record);
        self.add_sent(record);
        self.update_node(simulation, record.node)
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

/// Returns the `@1` facts of a node, with those of a lattice relation joined.
fn initial_facts(program: &Program, node: NodeId) -> Vec<Fact> {
    let initial =
        program.facts.iter().filter(|given| given.node == node && given.when == When::Step(1));
    program.join_cells(initial.map(|given| &given.fact)).into_iter().collect()
}
