//! Decides `never` and `finally` on the graph of a reference search.
//!
//! A property fails if the [exact part](super) of the graph violates it, and holds if the search is
//! complete and not even the whole graph does. Otherwise it stays open. The exact part has the
//! states that are reachable without approximating the number of copies of a message.

use super::{FairRuns, GraphPart, Judge};
use crate::knowledge::{Evidence, KnownStatus};
use dedalus::program::PropertyKind;
use dedalus::schedule::Schedule;
use itertools::Either;
use search::system::System;
use search::ultimate::lasso::{self, ChoicePath};

/// The violations of `never` properties in a part of the graph.
struct Violations {
    /// For each property, a shortest path to a violation, if one was found.
    paths: Vec<Option<ChoicePath>>,
    /// False if a limit or an error ended the scan, so that violations may be missing.
    is_exhaustive: bool,
}

impl Violations {
    fn is_satisfied(&self, property: usize) -> bool {
        self.is_exhaustive && self.paths[property].is_none()
    }
}

impl Judge<'_> {
    /// Returns the status of each property, of which only the `never` properties are decided.
    /// `is_complete` says whether the search has expanded all states.
    pub(crate) fn decide_never(&mut self, is_complete: bool) -> Vec<KnownStatus<Schedule>> {
        let real = self.find_violations(GraphPart::Exact);
        let mut approximate = None;
        if self.has_approximated_counts() && is_complete {
            approximate = Some(self.find_violations(GraphPart::Whole));
        }
        let widest = approximate.as_ref().unwrap_or(&real);

        let mut statuses = Vec::new();
        for (index, property) in self.task.program.properties.iter().enumerate() {
            let is_satisfied =
                is_complete && real.is_satisfied(index) && widest.is_satisfied(index);
            statuses.push(match &real.paths[index] {
                Some(path) => KnownStatus::Fails(self.finite_schedule(path)),
                None if is_satisfied && property.kind == PropertyKind::Never => {
                    KnownStatus::EXPLORED
                }
                None => KnownStatus::Open,
            });
        }
        statuses
    }

    /// Scans the states in breadth-first order. The graph only marks those from which a step
    /// violates some property, so their steps are taken again to find out which.
    fn find_violations(&mut self, part: GraphPart) -> Violations {
        let mut paths: Vec<Option<ChoicePath>> = vec![None; self.task.program.properties.len()];
        if !self.exploration.statistics.violates_invariant {
            return Violations { paths, is_exhaustive: true };
        }

        // The whole graph is already numbered in breadth-first order, and knows the parent of each
        // state. The exact part needs a traversal of its own.
        let graph = &self.exploration.graph;
        let traversal = match (part, &self.exact_states) {
            (GraphPart::Exact, Some(exact)) => {
                Some(lasso::breadth_first_tree(graph, |state| exact[state as usize]))
            }
            (GraphPart::Exact, None) | (GraphPart::Whole, _) => None,
        };
        let states = match &traversal {
            Some(traversal) => Either::Left(traversal.order.iter().copied()),
            None => Either::Right(0..graph.states.len() as u32),
        };
        let parent = |state: u32| match &traversal {
            Some(traversal) => traversal.parents[state as usize],
            None => graph.parent(state),
        };

        let never_count = self.task.program.never_relations().count();
        let mut choices = Vec::new();
        let mut successor = Vec::new();
        for state in states {
            if !graph.is_expanded(state) || !graph.label(state).violates_invariant {
                continue;
            }
            if paths.iter().flatten().count() == never_count {
                break;
            }
            if self.budget.check().is_err() {
                return Violations { paths, is_exhaustive: false };
            }

            let words = graph.states.get(state);
            if self.system.enabled(words, &mut choices).is_err() {
                return Violations { paths, is_exhaustive: false };
            }
            for &choice in &choices {
                let is_violating = self.system.step(words, choice, &mut successor) == Ok(true);
                if !is_violating {
                    continue;
                }
                let Ok(violated) = self.system.violated_invariants(words, choice) else {
                    return Violations { paths, is_exhaustive: false };
                };
                for property in violated {
                    if paths[property as usize].is_none() {
                        let mut path = lasso::path_to(graph, &mut self.system, parent, state);
                        path.push((state, choice));
                        paths[property as usize] = Some(path);
                    }
                }
            }
        }
        Violations { paths, is_exhaustive: true }
    }

    /// Decides the `finally` properties. Such a property is violated if some fair run returns
    /// infinitely often to a state that contradicts it.
    pub(super) fn decide_finally(&mut self, evidence: &mut Evidence, fair_runs: &FairRuns) {
        let is_complete = evidence.stop_reason.is_none();
        for (index, status) in (0u32..).zip(&mut evidence.properties) {
            if !self.task.program.properties[index as usize].kind.is_eventual() {
                continue;
            }

            let may_be_violated = fair_runs.widest().contradicted.contains_key(&index);
            *status = match fair_runs.real.contradicted.get(&index) {
                Some(&state) => match self.run_revisiting(state) {
                    Some(run) => KnownStatus::Fails(run),
                    None => KnownStatus::Open,
                },
                None if is_complete && !may_be_violated => KnownStatus::EXPLORED,
                None => KnownStatus::Open,
            };
        }
    }
}
