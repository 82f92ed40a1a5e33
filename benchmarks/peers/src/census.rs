//! Counts the states and transitions of a model with a simple search, which does not use
//! stateright's checker.

use std::collections::HashSet;
use std::hash::Hash;

use stateright::Model;

/// The size of a state space.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Census {
    /// The number of distinct reachable states.
    pub states: usize,
    /// The number of actions that lead from a reachable state to a successor.
    pub transitions: usize,
    /// The number of distinct outcomes of final states.
    pub outcomes: usize,
}

/// Explores all states of `model` and counts them. `outcome` returns the outcome of a state, or
/// `None` if the state is not final.
pub fn census<M, O>(model: &M, outcome: impl Fn(&M, &M::State) -> Option<O>) -> Census
where
    M: Model,
    M::State: Clone + Eq + Hash,
    O: Eq + Hash,
{
    let mut pending = model.init_states();
    let mut known: HashSet<M::State> = pending.iter().cloned().collect();
    let mut outcomes = HashSet::new();
    let mut transitions = 0;
    while let Some(state) = pending.pop() {
        outcomes.extend(outcome(model, &state));
        for next in model.next_states(&state) {
            transitions += 1;
            if known.insert(next.clone()) {
                pending.push(next);
            }
        }
    }
    Census { states: known.len(), transitions, outcomes: outcomes.len() }
}
