//! Ends a run fairly: in rounds, until they form a loop.
//!
//! A round delivers each message that is in flight at its start, and every running node takes a
//! step. It also takes each `must` step that stays possible, but has no inputs and no faults. With
//! `drift`, all nodes take equally many steps in it. With `timely`, only the oldest timer fires: if
//! the system is quiet, or after rounds without timers have formed a loop.
//!
//! **Why the loop is a fair run** ([`semantics::replay`]). At its start and at its end, the words
//! of the state are equal. So the nodes are past their events, and carry the same facts. The
//! ordered channels and the timers are the same. The same other messages are in flight, and the end
//! has at least as many copies; with `timely`, it has equally many. Each envelope at the end has a
//! stamp from the loop. So the loop has delivered or cancelled what was in flight at its start.

use super::run::{Envelope, Event, Run};
use crate::system::local::StepKey;
use crate::system::network::Addressed;
use dedalus::program::{Feature, NodeId};
use rustc_hash::FxHashMap;
use search::sorting::SharedSort;
use search::system::{Outcomes as _, Stop};
use semantics::budget::Bound;

/// The start of a round.
struct Boundary {
    /// The length of the log.
    stem: usize,
    clock: u32,
    copies: Vec<u32>,
}

/// The loop that ends a run.
#[derive(Debug)]
pub struct Loop {
    /// The number of events before the loop.
    pub stem: usize,
    /// For each property, whether it is a `finally` property that a snapshot of the loop
    /// contradicts.
    pub contradicted: Vec<bool>,
}

impl Run<'_> {
    /// Takes rounds until they form a loop. With `apart`, each node takes an idle step in a round,
    /// and then a step for each message. Otherwise it receives as much at once as it can.
    ///
    /// # Errors
    /// Returns an error if a step fails, or if the run becomes too long. It may have no fair end.
    pub fn close(&mut self, apart: bool) -> Result<Loop, Stop> {
        let timely = self.system.program.environment.timely;
        let mut boundaries: FxHashMap<Vec<u32>, Boundary> = FxHashMap::default();
        // For each property, the number of steps after which it was last contradicted.
        let mut contradicted = vec![0; self.violated.len()];
        // The clock at each boundary since the latest timer has fired.
        let mut waiting = FxHashMap::default();
        while self.crashed.contains(&false) {
            let (key, now) = self.boundary();
            let since = timely
                .then(|| waiting.insert((key.clone(), now.copies.clone()), now.clock))
                .flatten();
            let repeats = |start: &&Boundary| {
                start
                    .copies
                    .iter()
                    .zip(&now.copies)
                    .all(|(start, end)| start == end || start < end && !timely)
            };
            match boundaries.get(&key).filter(repeats) {
                Some(start)
                    if self.envelopes.iter().all(|envelope| envelope.stamp >= 2 * start.clock) =>
                {
                    let contradicted =
                        contradicted.iter().map(|&clock| clock > start.clock).collect();
                    return Ok(Loop { stem: start.stem, contradicted });
                }
                // A timer still waits for its turn, unless `drift` keeps it from firing.
                Some(start) if self.clock - start.clock > 64 * self.nodes() => break,
                Some(_) => {}
                None => drop(boundaries.insert(key, now)),
            }
            let has_fired = match since {
                Some(since) if self.fire_overdue(since, &mut contradicted)? => true,
                _ => self.round(apart, &mut contradicted)?,
            };
            if has_fired {
                waiting.clear();
            }
        }
        Err(Stop::Bound(Bound::Timely))
    }

    /// Returns what must be equal at both ends of a loop, and the present boundary.
    fn boundary(&mut self) -> (Vec<u32>, Boundary) {
        let mut sorted: Vec<&Envelope> = self.envelopes.iter().collect();
        sorted.shared_sort_by_key(|one| {
            (one.channel(), one.connection.map(|_| one.stamp), one.to, one.fact)
        });
        let mut key = self.state.clone();
        let mut previous = None;
        for envelope in &sorted {
            let set = envelope.channel().map(|channel| (channel, envelope.stamp));
            let begins_set = std::mem::replace(&mut previous, set) != set;
            key.extend([
                envelope.to.0,
                envelope.fact.0,
                envelope.connection.map_or(0, |_| envelope.from.0),
                begins_set.into(),
            ]);
        }
        let copies = sorted.iter().map(|envelope| envelope.copies).collect();
        self.work += 4 + self.envelopes.len() / 2;
        (key, Boundary { stem: self.log.len(), clock: self.clock, copies })
    }

    /// Fires the oldest timer if it has stayed set in the loop that began at the clock `since`.
    /// Returns whether it did.
    fn fire_overdue(&mut self, since: u32, contradicted: &mut [u32]) -> Result<bool, Stop> {
        let is_overdue = |timer: &Envelope| {
            self.is_timer(timer) && timer.stamp < 2 * since && self.may_step(timer.to)
        };
        let Some(at) = self.envelopes.iter().position(is_overdue) else { return Ok(false) };
        let node = self.envelopes[at].to;
        self.log.push(Event::Waited { steps: self.clock - since });
        self.receive(at, 1);
        self.observed_step(node, contradicted)?;
        // With `drift`, the others have to keep up.
        for other in self.node_ids() {
            if other != node && self.system.program.has(Feature::Drift) && self.may_step(other) {
                self.observed_step(other, contradicted)?;
            }
        }
        Ok(true)
    }

    /// Takes a step, and notes which properties the snapshot after it contradicts.
    fn observed_step(&mut self, node: NodeId, contradicted: &mut [u32]) -> Result<(), Stop> {
        self.step(node)?;
        for index in self.system.contradicted(&self.state)? {
            contradicted[index as usize] = self.clock;
        }
        Ok(())
    }

    /// Returns the steps that `must` rules offer, each as its node and its offer.
    fn obligations(&mut self) -> Result<Vec<Addressed>, Stop> {
        let mut all = Vec::new();
        for node in self.node_ids() {
            if self.system.program.has(Feature::Must) && !self.crashed[node] {
                all.extend(
                    self.offers(node)?.into_iter().map(|offer| Addressed { to: node, fact: offer }),
                );
            }
        }
        all.retain(|&Addressed { fact: offer, .. }| {
            self.system.program.is_obligation(self.fact(offer).relation)
        });
        Ok(all)
    }

    /// Takes a round, and returns whether `timely` has let a timer fire in it.
    fn round(&mut self, apart: bool, contradicted: &mut [u32]) -> Result<bool, Stop> {
        let program = self.system.program;
        let start = 2 * self.clock;
        let mut obligations = self.obligations()?;
        let fired = if program.environment.timely && obligations.is_empty() {
            self.timely_timer()?
        } else {
            None
        };
        let is_due = |run: &Self, envelope: &Envelope| {
            let is_early = program.environment.timely
                && run.is_timer(envelope)
                && Some(Addressed { to: envelope.to, fact: envelope.fact }) != fired;
            envelope.stamp < start && !envelope.waits && !is_early
        };
        let mut is_first = true;
        while is_first
            || !obligations.is_empty()
            || self.envelopes.iter().any(|envelope| is_due(self, envelope))
        {
            // The nodes that are too far ahead can step after all others have.
            let mut nodes: Vec<NodeId> =
                self.node_ids().filter(|&node| !self.crashed[node]).collect();
            nodes.shared_sort_by_key(|&node| !self.may_step(node));
            for node in nodes {
                let is_serial = program.is_serial(node);
                let mut left = if apart {
                    usize::from(!is_first)
                } else if is_serial {
                    1
                } else {
                    usize::MAX
                };
                let logged = self.log.len();
                while left > 0
                    && let Some(at) = self
                        .envelopes
                        .iter()
                        .position(|envelope| envelope.to == node && is_due(self, envelope))
                {
                    self.receive(at, if is_serial { 1 } else { u32::MAX });
                    left -= 1;
                }
                let is_free = self.log.len() == logged && !(apart && is_first);
                if is_free && let Some(at) = obligations.iter().position(|offer| offer.to == node) {
                    let Addressed { fact: offer, .. } = obligations.remove(at);
                    if self.offers(node)?.contains(&offer) {
                        self.accept(offer);
                    }
                }
                if is_first || self.log.len() > logged || program.delivery.drift.is_some() {
                    self.observed_step(node, contradicted)?;
                }
            }
            self.work += 1 + self.nodes() as usize * self.envelopes.len() / 64;
            is_first = false;
        }
        Ok(fired.is_some())
    }

    /// Returns the node and the fact of the oldest timer, if the system is quiet. Idle steps keep
    /// it quiet.
    fn timely_timer(&mut self) -> Result<Option<Addressed>, Stop> {
        if !self.envelopes.iter().all(|envelope| self.is_timer(envelope)) {
            return Ok(None);
        }
        for node in self.node_ids() {
            if !self.crashed[node] && !self.rests(node)? {
                return Ok(None);
            }
        }
        Ok(self.envelopes.first().map(|timer| Addressed { to: timer.to, fact: timer.fact }))
    }

    /// Returns for each node the number of the set of output facts that hold in all its steps in
    /// the loop.
    pub fn ultimate(&mut self, stem: usize) -> Result<Vec<Option<u32>>, Stop> {
        let mut sets = vec![Vec::new(); self.nodes() as usize];
        for at in stem..self.log.len() {
            let Event::Step { key: key @ StepKey { node, local, .. }, .. } = self.log[at] else {
                continue;
            };
            let set = match self.outputs.get(key) {
                Some(set) => set,
                None => {
                    let delivered = self.inbox(key);
                    self.outputs.put(key, self.system.steps.outputs(node, local, &delivered)?)
                }
            };
            if !sets[node].contains(&set) {
                sets[node].push(set);
            }
        }
        let common = |(node, sets): (NodeId, Vec<u32>)| match sets[..] {
            [] | [_] => sets.first().copied(),
            _ => Some(self.system.steps.common_outputs(node, &sets).intersection),
        };
        Ok(NodeId::enumerate(sets).map(common).collect())
    }
}
