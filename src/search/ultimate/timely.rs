//! Finds the states in which a busy system could wait for a timer forever, so that `timely` lets it
//! fire (semantics §2).
//!
//! A *waiting loop* for a timer fires no timer, leaves this one set, and is fair to everything
//! else. The states on such loops are those of the *waiting parts*: the fair components of the
//! graph without the steps that fire timers, and without the states in which this timer is not set.
//! No loop has a fault, because faults are limited.
//!
//! **One component of the graph is enough.** Take a fair run that fires a timer in a state again
//! and again, and insert the waiting loop each time. The result is a fair run too, so both loops
//! lie in one strongly connected component.
//!
//! **Snapshots do not count.** A state may remember that a timer has just fired, and no waiting
//! loop returns to that. But every node steps in the loop, so a second iteration ends with the
//! snapshot of the first. So the component has a state on a waiting loop that differs only in its
//! snapshot, and from which the same steps are possible.
//!
//! **Nor does history.** If a waiting loop records something, the run with the inserted loops ends
//! in a component with a larger history than the run without them. So with history we collect the
//! waiting parts of all components.
//!
//! **Approximated counts.** A graph with ω contains every waiting loop of the program, so it keeps
//! all timely runs. Its part without ω has only real loops, so its runs are timely.

use super::fairness::{Component, Edge, Region};
use super::lasso::{Claim, Path, cycle};
use crate::system::{Choice, Message, Stop};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Where a waiting loop starts: the index of a waiting part, and one of its states.
type Start = (usize, u32);

/// The waiting parts of some strongly connected components.
#[derive(Default)]
pub(super) struct WaitingParts {
    parts: Vec<Component>,
    /// For each state without its snapshot and history, the timers for which it has a waiting loop.
    starts: FxHashMap<Vec<u32>, BTreeMap<Message, Start>>,
}

impl WaitingParts {
    /// Returns the waiting parts that can justify the timers of `component`.
    pub fn new(region: &mut Region<'_>, component: &Component) -> Result<Rc<Self>, Stop> {
        if let Some(known) = &region.waiting {
            return Ok(known.clone());
        }
        let mut found = WaitingParts::default();
        if !region.system.has_history() {
            found.add(region, component.clone())?;
            return Ok(Rc::new(found));
        }
        for states in region.strongly_connected() {
            let (other, _) = region.transitions(states)?;
            found.add(region, other)?;
        }
        Ok(region.waiting.insert(Rc::new(found)).clone())
    }

    /// Adds the waiting parts among the transitions of a component.
    fn add(&mut self, region: &mut Region<'_>, mut component: Component) -> Result<(), Stop> {
        component.edges.retain(|edge| fired(region, edge).next().is_none());
        for part in fair_apart_from_timers(region, component)? {
            for (timer, is_set) in timers(region, &part) {
                let mut while_set = part.clone();
                while_set.edges.retain(|edge| is_set[edge.from as usize]);
                for waiting in fair_apart_from_timers(region, while_set)? {
                    for &state in &waiting.states {
                        let words =
                            region.system.without_observations(region.graph.states.get(state));
                        self.starts
                            .entry(words)
                            .or_default()
                            .entry(timer)
                            .or_insert((self.parts.len(), state));
                    }
                    self.parts.push(waiting);
                }
            }
        }
        Ok(())
    }

    /// Returns the start of a waiting loop for each timer that `edge` fires in `state`, or `None`
    /// if one has none.
    pub fn justifying(&self, region: &Region<'_>, state: u32, edge: &Edge) -> Option<Vec<Start>> {
        let starts =
            self.starts.get(&region.system.without_observations(region.graph.states.get(state)))?;
        fired(region, edge).map(|timer| starts.get(&timer).copied()).collect()
    }
}

fn fair_apart_from_timers(
    region: &mut Region<'_>,
    component: Component,
) -> Result<Vec<Component>, Stop> {
    region.parts_fair_to(component, |system, message| !system.is_timeout(message))
}

/// Iterates over the timers that a transition fires.
fn fired(region: &Region<'_>, edge: &Edge) -> impl Iterator<Item = Message> {
    region
        .marks
        .messages
        .members(edge.delivered)
        .into_iter()
        .filter(|&message| region.system.is_timeout(message))
}

/// Returns the timers of a component, and for each of its states whether the timer is set there.
fn timers(region: &mut Region<'_>, component: &Component) -> BTreeMap<Message, Vec<bool>> {
    let mut timers = BTreeMap::new();
    let mut pending = Vec::new();
    for (index, &state) in component.states.iter().enumerate() {
        region.pending(state, &mut pending);
        for &(timer, _) in pending.iter().filter(|&&(message, _)| region.system.is_timeout(message))
        {
            timers.entry(timer).or_insert_with(|| vec![false; component.states.len()])[index] =
                true;
        }
    }
    timers
}

/// Returns the waiting loops that a closed walk in a fair component needs, each with the index of
/// its step.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn waiting_loops(
    region: &mut Region<'_>,
    walk: &[(u32, Choice)],
) -> Result<Vec<(usize, Path)>, Stop> {
    let (component, early) = region.transitions(region.strongly_connected_with(walk[0].0))?;
    let waiting = WaitingParts::new(region, &component)?;
    let mut loops = Vec::new();
    for (index, &(state, choice)) in walk.iter().enumerate() {
        let edge = early
            .iter()
            .find(|edge| edge.choice == choice && component.states[edge.from as usize] == state);
        for (part, start) in
            edge.and_then(|edge| waiting.justifying(region, state, edge)).unwrap_or_default()
        {
            loops.push((index, cycle(region, &waiting.parts[part], start, Claim::Holds)));
        }
    }
    Ok(loops)
}
