//! The graph of loops: the states in which every node is at rest, and the cyclic steps between
//! them.
//!
//! A stem can end anywhere in the part of a fair run that repeats, and the search for stems then
//! has a state from which silent paths lead to configurations that stand for this end. So we
//! combine the configurations at rest on these paths. From there, the run is a path of this graph,
//! and the edges that it takes infinitely often lie in a fair component ([`super::fairness`]).
//!
//! Since we can choose the end of the stem, two kinds of program need fewer starts. Without
//! outputs, a loop matters only if it passes a bad snapshot, so it may as well start there. And if
//! `timely` lets timers fire in quiet states only, it may as well start in one. Nothing is in
//! flight there and the system is quiet again after finitely many steps, so we count copies
//! exactly. For other programs we ignore `timely`, which only adds runs.

use super::configurations::{Configuration, Sending};
use super::cycles::{Rest, fires_timer};
use super::ids::{ConfigurationId, List, LocalRef, MessagesTo};
use super::states::State;
use super::stems::combinations;
use super::tables::{Access, Query, Tables};
use bytemuck::{Pod, cast_slice};
use rustc_hash::FxHashMap;
use search::words::{Slices, growth_of, number};
use semantics::budget::Bound;
use std::collections::BTreeMap;

/// If a start can have more snapshots, we do not test whether one of them is bad.
const MAX_SNAPSHOTS: usize = 1 << 8;

/// The snapshot word of a node that has crashed: it shows nothing.
pub const NOTHING_SHOWN: u32 = 1;

/// A transition between two states of the graph.
#[derive(Debug, Clone, Copy)]
pub struct Edge {
    pub from: u32,
    pub to: u32,
    pub transition: u32,
}

/// How a state of the graph was first reached.
#[derive(Debug, Clone, Copy)]
pub enum Origin {
    /// By silent paths from a state of the search for stems to this list of configurations.
    Stem {
        state: u32,
        rests: List<ConfigurationId>,
    },
    Edge(Edge),
}

/// The graph of loops.
#[derive(Debug, Default)]
pub struct Loops {
    states: Slices,
    pub origins: Vec<Origin>,
    /// The edges, sorted by their sources.
    pub edges: Vec<Edge>,
    /// The combinations of [`Query::Rests`] that were tried.
    tried: Slices,
    is_at_rest: FxHashMap<ConfigurationId, bool>,
    /// For each local state, the set of snapshots after the cyclic steps that lead to it.
    snapshots: FxHashMap<LocalRef, List>,
    /// For such a set of each node, with the history and the adversary, whether some combination is
    /// bad.
    may_be_bad: FxHashMap<Vec<u32>, bool>,
}

fn with_shared<T: Pod>(own: &[T], state: &State) -> Vec<u32> {
    [cast_slice(own), &[state.history, state.adversary]].concat()
}

/// Returns whether only those loops matter that start with a bad snapshot.
fn needs_bad_start(tables: &Tables<'_>) -> bool {
    !tables.learned.cycles.fires_when_quiet && tables.steps.program.outputs.is_empty()
}

/// Returns whether the last of the `chosen` rests and those before it can receive what the others
/// are certain to send them.
fn fits(tables: &mut Tables<'_>, chosen: &[Rest]) -> Result<bool, Bound> {
    let last = chosen.len() - 1;
    for (sender, &Rest { mail, .. }) in chosen.iter().enumerate() {
        for index in 0..tables.steps.list(mail).len() {
            let MessagesTo { to, messages } = tables.steps.list(mail)[index];
            if sender.max(to.index()) == last {
                let Configuration { local, counters, .. } = tables[chosen[to].configuration];
                if !Access::Write(tables).holds(Query::Accepts { local, counters, messages })? {
                    return Ok(false);
                }
            }
        }
    }
    Ok(true)
}

impl Loops {
    /// The configuration of each node in a state.
    pub fn nodes(&self, state: u32) -> &[ConfigurationId] {
        let words = self.states.get(state);
        cast_slice(&words[..words.len() - 2])
    }

    pub fn state(&self, state: u32) -> State {
        let nodes = self.nodes(state).to_vec();
        let shared = &self.states.get(state)[nodes.len()..];
        State { nodes, history: shared[0], adversary: shared[1] }
    }

    fn add(&mut self, tables: &Tables<'_>, state: &State, origin: Origin) -> Result<u32, Bound> {
        let id = self.states.intern(&with_shared(&state.nodes, state));
        if id as usize == self.origins.len() {
            self.origins.push(origin);
            if id.is_multiple_of(256) {
                tables
                    .steps
                    .budget
                    .check_growth(self.states.growth() + 4 * growth_of(&self.edges))?;
            }
        }
        if self.origins.len() > tables.steps.budget.max_states {
            Err(Bound::States)
        } else {
            Ok(id)
        }
    }

    /// Adds the states at rest that silent paths lead to from a state of the search for stems.
    pub fn add_starts(
        &mut self,
        tables: &mut Tables<'_>,
        id: u32,
        stem: &State,
    ) -> Result<(), Bound> {
        let mut rests: Vec<List<Rest>> = Vec::new();
        for &configuration in &stem.nodes {
            match tables.ask(Query::Rests { configuration })? {
                List::EMPTY => return Ok(()),
                list => rests.push(list),
            }
        }
        let known = self.tried.len();
        if (self.tried.intern(&with_shared(&rests, stem)) as usize) < known {
            return Ok(());
        }
        if !needs_bad_start(tables) {
            return self.combine(tables, id, stem, &rests);
        }
        // If many rests look alike to observers, it is cheaper to choose bad snapshots first.
        let mut groups = Vec::new();
        for &list in &rests {
            let (sets, parts) = self.by_snapshots(tables, list);
            let pairs = tables.steps.list(sets).iter().zip(tables.steps.list(parts));
            groups.push(pairs.map(|(&set, &part)| (set, part)).collect());
        }
        let of_rests =
            rests.iter().map(|&list| tables.steps.list(list).len()).fold(1, usize::saturating_mul);
        if combinations(&groups).len() > MAX_SNAPSHOTS.min(of_rests / 2) {
            return self.combine(tables, id, stem, &rests);
        }
        for chosen in combinations(&groups) {
            let (sets, rests): (Vec<List>, Vec<List<Rest>>) = chosen.into_iter().unzip();
            if self.may_be_bad(tables, &sets, stem)? {
                self.combine(tables, id, stem, &rests)?;
            }
        }
        Ok(())
    }

    /// Divides a list of rests by their sets of snapshots. Returns the list of these sets, and that
    /// of the parts.
    fn by_snapshots(
        &mut self,
        tables: &mut Tables<'_>,
        rests: List<Rest>,
    ) -> (List<List>, List<List<Rest>>) {
        let mut parts: BTreeMap<List, Vec<Rest>> = BTreeMap::new();
        for rest in tables.steps.list(rests).to_vec() {
            parts.entry(self.snapshots(tables, rest.configuration)).or_default().push(rest);
        }
        let lists: Vec<List<Rest>> = parts.values().map(|part| tables.steps.intern(part)).collect();
        let sets = tables.steps.intern(&Vec::from_iter(parts.into_keys()));
        (sets, tables.steps.intern(&lists))
    }

    /// Adds a start for each way to choose one of the rests of each node, if these fit together.
    fn combine(
        &mut self,
        tables: &mut Tables<'_>,
        id: u32,
        stem: &State,
        rests: &[List<Rest>],
    ) -> Result<(), Bound> {
        // Backtracks over the nodes. `next` has the index of the next rest to try, for the chosen
        // nodes and one more.
        let mut chosen: Vec<Rest> = Vec::new();
        let mut next = vec![0];
        while let Some(index) = next.pop() {
            chosen.truncate(next.len());
            let Some(&rest) = tables.steps.list(rests[chosen.len()]).get(index) else { continue };
            next.push(index + 1);
            chosen.push(rest);
            tables.tick()?;
            tables.check_work()?;
            match fits(tables, &chosen)? {
                true if chosen.len() < rests.len() => next.push(0),
                true => self.add_start(
                    tables,
                    id,
                    State {
                        nodes: chosen.iter().map(|rest| rest.configuration).collect(),
                        ..*stem
                    },
                )?,
                false => {}
            }
        }
        Ok(())
    }

    fn add_start(
        &mut self,
        tables: &mut Tables<'_>,
        stem: u32,
        mut start: State,
    ) -> Result<(), Bound> {
        let is_exact = tables.learned.cycles.fires_when_quiet;
        if needs_bad_start(tables) {
            let sets: Vec<List> =
                start.nodes.iter().map(|&one| self.snapshots(tables, one)).collect();
            if !self.may_be_bad(tables, &sets, &start)? {
                return Ok(());
            }
        }
        let before = start.nodes.clone();
        if !is_exact {
            Access::Write(tables).saturate(&mut start, &mut Vec::new(), None)?;
        }
        if before
            .iter()
            .zip(&start.nodes)
            .all(|(&old, &new)| tables[old].local == tables[new].local)
        {
            let rests = tables.steps.intern(&before);
            self.add(tables, &start, Origin::Stem { state: stem, rests })?;
        }
        Ok(())
    }

    /// Returns the set of snapshots that cyclic steps can leave in a configuration.
    fn snapshots(&mut self, tables: &mut Tables<'_>, configuration: ConfigurationId) -> List {
        let local = tables[configuration].local;
        if !self.snapshots.contains_key(&local) {
            let crashed = tables.steps.has_crashed(local).then_some(NOTHING_SHOWN);
            let mut shown = BTreeMap::from([(local, Vec::from_iter(crashed))]);
            for effect in tables
                .learned
                .cycles
                .steps_around(local)
                .iter()
                .map(|&step| tables.steps[step].effect)
            {
                shown.entry(effect.to).or_default().push(effect.snapshot);
            }
            self.snapshots
                .extend(shown.into_iter().map(|(local, all)| (local, tables.steps.set(all))));
        }
        self.snapshots[&local]
    }

    /// Returns whether some choice among a set of snapshots for each node contradicts a property,
    /// with the history of `state`.
    fn may_be_bad(
        &mut self,
        tables: &mut Tables<'_>,
        sets: &[List],
        state: &State,
    ) -> Result<bool, Bound> {
        let key = with_shared(sets, state);
        if let Some(&known) = self.may_be_bad.get(&key) {
            return Ok(known);
        }
        let shown: Vec<Vec<u32>> =
            sets.iter().map(|&set| tables.steps.list(set).to_vec()).collect();
        let mut all = combinations(&shown);
        let mut is_bad = all.len() > MAX_SNAPSHOTS;
        while !is_bad && let Some(snapshots) = all.next() {
            is_bad = !tables.contradicted(&snapshots, state)?.is_empty();
        }
        self.may_be_bad.insert(key, is_bad);
        Ok(is_bad)
    }

    /// Adds all edges, and the states that they lead to.
    pub fn complete(&mut self, tables: &mut Tables<'_>) -> Result<(), Bound> {
        let mut from = 0;
        while from < number(self.origins.len()) {
            tables.check_work()?;
            let state = self.state(from);
            let mut may_fire = true;
            for &configuration in &state.nodes {
                may_fire = may_fire
                    && (!tables.learned.cycles.fires_when_quiet
                        || tables.is_quiet(configuration)?);
            }
            for &configuration in &state.nodes {
                for transition in tables.transitions(configuration)? {
                    let step = tables.transition(transition).step;
                    let cyclic = tables.learned.cycles.steps_around(tables[configuration].local);
                    if cyclic.binary_search(&step).is_ok()
                        && (may_fire || !fires_timer(&tables.steps, step))
                    {
                        self.add_edge(tables, &state, from, transition)?;
                    }
                }
            }
            from += 1;
        }
        Ok(())
    }

    fn add_edge(
        &mut self,
        tables: &mut Tables<'_>,
        state: &State,
        from: u32,
        transition: u32,
    ) -> Result<(), Bound> {
        tables.tick()?;
        let taken = tables.transition(transition);
        let is_exact = tables.learned.cycles.fires_when_quiet;
        let mut access = Access::Write(tables);
        let mut next = state.clone();
        let variant = access.variant(state, taken.step, 0)?.unwrap_or_default();
        access.take(
            &mut next,
            transition,
            variant,
            if is_exact { Sending::Exact } else { Sending::InLoop },
        )?;
        if next == *state && tables[taken.to].local == tables[taken.from].local {
            self.edges.push(Edge { from, to: from, transition });
            return Ok(());
        }
        if !is_exact {
            Access::Write(tables).saturate(&mut next, &mut state.nodes.clone(), None)?;
        }
        // History and early facts only grow, so they do not change in a loop.
        let mut can_repeat = next.history == state.history;
        for (&old, &new) in state.nodes.iter().zip(&next.nodes).filter(|(old, new)| old != new) {
            let expected = if old == taken.from { taken.to } else { old };
            can_repeat = can_repeat
                && tables[new].local == tables[expected].local
                && self.is_at_rest(tables, new)?;
        }
        if can_repeat {
            let edge = Edge { from, to: number(self.origins.len()), transition };
            let to = self.add(tables, &next, Origin::Edge(edge))?;
            self.edges.push(Edge { to, ..edge });
        }
        Ok(())
    }

    fn is_at_rest(
        &mut self,
        tables: &mut Tables<'_>,
        configuration: ConfigurationId,
    ) -> Result<bool, Bound> {
        if let Some(&known) = self.is_at_rest.get(&configuration) {
            return Ok(known);
        }
        let is_at_rest = tables.sent_at_rest(configuration)?.is_some();
        self.is_at_rest.insert(configuration, is_at_rest);
        Ok(is_at_rest)
    }
}
