//! Finds the ultimate models of quiescent states, on all threads. In a large system, these are most fair components.

use super::Models;
use super::fairness::Region;
use crate::explore::Graph;
use crate::system::team::Team;
use crate::system::{Explorable, NO_OUTPUTS, Stop};
use crate::words::Batch;
use std::collections::BTreeMap;

/// The number of parts whose models are numbered together.
const PARTS: usize = 64;

/// A model costs about as much as this many transitions.
const COST: usize = 4;

/// The models of some states.
#[derive(Default)]
#[repr(align(64))]
struct Part {
    models: Batch,
    /// For each `finally` property, the first state that contradicts it.
    contradicted: BTreeMap<u32, u32>,
    stop: Option<Stop>,
}

/// Adds the models of the quiescent states of a region to `models`, which must be empty. Adds the first of these states
/// that contradicts a `finally` property to `contradicted`. Returns the number of quiescent states.
pub fn add_models(
    region: &mut Region<'_>,
    models: &mut Models,
    contradicted: &mut BTreeMap<u32, u32>,
) -> Result<usize, Stop> {
    let (all, graph, budget) = (region.quiescent(), region.graph, region.budget);
    let (threads, size) = (budget.threads.for_work(COST * all.len()), budget.threads.grain().div_ceil(COST));
    let mut team = Team::new(region.system, budget);
    let mut parts: Vec<Part> = Vec::new();
    for states in all.chunks(PARTS * size) {
        let shares: Vec<&[u32]> = states.chunks(size).collect();
        parts.resize_with(shares.len(), Part::default);
        team.share(threads, &mut parts, |system, _, at, part| {
            let checked = if at > 0 { budget.check().map_err(Stop::from) } else { Ok(()) };
            part.stop = checked.and_then(|()| part.examine(system, graph, shares[at])).err();
        });
        parts.iter().find_map(|part| part.stop).map_or(Ok(()), Err)?;
        models.rows.number(&mut parts.iter_mut().map(|part| &mut part.models).collect::<Vec<_>>(), threads);
        for (part, states) in parts.iter_mut().zip(shares) {
            models.first_states.extend(part.models.new.iter().map(|&at| states[at as usize]));
            for (property, state) in std::mem::take(&mut part.contradicted) {
                contradicted.entry(property).or_insert(state);
            }
        }
    }
    Ok(all.len())
}

impl Part {
    fn examine(&mut self, system: &mut dyn Explorable, graph: &Graph, states: &[u32]) -> Result<(), Stop> {
        let (nodes, rows): (_, Vec<&[u32]>) =
            (system.nodes(), states.iter().map(|&state| graph.states.get(state)).collect());
        let width = nodes + usize::from(rows.first().is_some_and(|row| system.inputs(row).is_some()));
        let mut models = vec![NO_OUTPUTS; width * rows.len()];
        for node in 0..nodes {
            let live: Vec<usize> = (0..rows.len()).filter(|&at| !system.has_stopped(rows[at], node as u32)).collect();
            let sets = system.idle_outputs(&live.iter().map(|&at| rows[at]).collect::<Vec<_>>(), node as u32)?;
            live.into_iter().zip(sets).for_each(|(at, set)| models[at * width + node] = set);
        }
        self.models.clear(width);
        for (at, (&state, words)) in states.iter().zip(rows).enumerate() {
            let model = &mut models[at * width..][..width];
            model[nodes..].fill_with(|| system.inputs(words).unwrap_or_default());
            self.models.push(model);
            for property in system.contradicted(words)? {
                self.contradicted.entry(property).or_insert(state);
            }
        }
        Ok(())
    }
}
