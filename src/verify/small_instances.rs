//! Looks for a counterexample in the small instances of a program, for `prove`. Each column gets
//! only a few values, so finding none proves nothing, not even within the bounds.
//!
//! This relies on the small scope hypothesis, as Alloy does: most bugs have small counterexamples.
//! [`columns`] finds the values that each column needs, [`universe`] lists the possible facts, and
//! [`enumerate`] lists sets of them, smaller ones first and up to symmetry. [`crate::family`] says
//! which instance the answer is about.

mod columns;
mod enumerate;
mod universe;

use crate::answer::Scope;
use crate::family::{CaseWatcher, FailedCase, Family, expect_program};
pub use crate::other_instances::{InstanceBounds, SearchedInstances, SmallInstancesAnswer};
use crate::plan::Plan;
use crate::problem::{InputDomain, Problem};
use crate::read::bare::BareProgram;
use enumerate::{FactSet, next_level};
use semantics::assumptions::is_excluded;
use semantics::budget::{Bound, Budget};
use universe::{Universe, universes};

/// Why small instances cannot be searched.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SmallInstancesError {
    /// The program names more nodes than the bound allows.
    TooManyNodes,
    /// The program has observer rules, which read facts of several nodes.
    Observers,
    /// A relation of the instance has a column with tuples, sets or maps, or merges values of a
    /// declared type.
    Compound,
    /// There are too many possible facts.
    TooManyFacts,
    /// In every instance, a rule fails with a runtime error.
    AllFailing,
    /// The assumptions exclude every instance.
    AllExcluded,
}

/// Decides a problem for the instances of its program within bounds, until it has done about as
/// much work as a search with `max_work` transitions. `bare` is the program without its instance.
///
/// # Errors
/// Returns an error if the search is not possible.
///
/// # Panics
/// Panics if the reference evaluator cannot replay a run of the answer. That is an internal error,
/// and better than a wrong verdict.
pub fn search_small_instances(
    problem: &Problem<'_>,
    bare: &BareProgram,
    (bounds, max_work): (InstanceBounds, usize),
    plan: Plan,
    budget: &Budget,
    watcher: &mut dyn CaseWatcher,
) -> Result<SmallInstancesAnswer, SmallInstancesError> {
    let universes = universes(&problem.program, &bare.required_nodes, bounds)?;
    let per_instance = Problem { inputs: InputDomain::Given, ..problem.clone() };
    let mut search = InstanceSearch {
        family: Family::new(&per_instance, plan.without_proofs(), budget),
        searched: SearchedInstances { bounds, instances: 0, with_runtime_error: 0, excluded: 0 },
        bare,
        budget,
        max_work,
        watcher,
    };
    let enumeration_limit = search.check_all(&universes).err();
    let InstanceSearch { family, searched, .. } = search;

    if enumeration_limit.is_none() {
        if searched.instances == 0 {
            return Err(SmallInstancesError::AllExcluded);
        }
        if searched.with_runtime_error == searched.instances {
            return Err(SmallInstancesError::AllFailing);
        }
    }

    let bound = enumeration_limit.or(family.bound());
    let (mut answer, case) = family.finish(enumeration_limit);
    if case.is_none() {
        answer.scope = Scope::Bounded;
    }
    Ok(SmallInstancesAnswer { answer, refuting: case, searched: Some(searched), bound })
}

struct InstanceSearch<'s> {
    family: Family<'s>,
    searched: SearchedInstances,
    bare: &'s BareProgram,
    budget: &'s Budget,
    max_work: usize,
    watcher: &'s mut dyn CaseWatcher,
}

impl InstanceSearch<'_> {
    /// Checks instances, ordered by their number of facts and then of nodes, until no more are
    /// needed. An error is the limit that ended the enumeration.
    fn check_all(&mut self, universes: &[Universe]) -> Result<(), Bound> {
        // For each universe, the sets of facts that have the latest size.
        let mut levels: Vec<Vec<FactSet>> = vec![Vec::new(); universes.len()];
        for size in 0..=self.searched.bounds.facts {
            for (universe, level) in universes.iter().zip(&mut levels) {
                let smaller = std::mem::take(level);
                let sets: Box<dyn Iterator<Item = FactSet>> = if size == 0 {
                    Box::new(std::iter::once(FactSet::new()))
                } else {
                    Box::new(next_level(&smaller, universe.fact_count(), &universe.symmetries))
                };

                for set in sets {
                    self.check_limits()?;
                    self.check_instance(&universe.instance_text(&set));
                    if self.family.stops_early() {
                        return Ok(());
                    }
                    level.push(set);
                }
            }
        }
        Ok(())
    }

    fn check_limits(&self) -> Result<(), Bound> {
        self.budget.check()?;
        if self.family.work() > self.max_work { Err(Bound::Transitions) } else { Ok(()) }
    }

    fn check_instance(&mut self, text: &str) {
        let read = self.bare.with_instance(text);
        let (program, _) = expect_program(&read, text);
        if is_excluded(program) {
            self.searched.excluded += 1;
            return;
        }

        self.searched.instances += 1;
        let answer = match self.family.decide_case(text, &read, self.budget, self.watcher) {
            Ok(answer) => answer,
            // A violation that was confirmed before the runtime error still counts.
            Err(FailedCase { earlier_violation: Some(answer), .. }) => *answer,
            Err(FailedCase { earlier_violation: None, .. }) => {
                self.searched.with_runtime_error += 1;
                return;
            }
        };
        self.family.add_case(text, read, answer);
    }
}
