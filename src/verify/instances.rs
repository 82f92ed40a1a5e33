//! Looks for a counterexample in the small instances of a program, for `prove`. Each column gets
//! only a few values, so finding none proves nothing, not even within the bounds.
//!
//! Instances that differ only in names are checked once, and smaller instances come first.
//! [`crate::family`] says which of them is the answer.

mod columns;
mod enumerate;
mod universe;

use crate::answer::Scope;
pub use crate::elsewhere::{Bounds, FamilyAnswer, Searched};
use crate::family::{Family, Watcher, readable};
use crate::plan::Plan;
use crate::problem::{Inputs, Problem};
use crate::read::bare::Bare;
use dedalus::program::Program;
use enumerate::next_level;
use semantics::assumptions::is_excluded;
use semantics::budget::{Bound, Budget};
use std::ops::ControlFlow;
use universe::universes;

/// Why small instances cannot be searched.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NotSearched {
    /// The program names more nodes than the bound allows.
    Nodes,
    /// The program has observer rules, which read facts of several nodes.
    Observers,
    /// A relation of the instance has a column with tuples, sets or maps, or merges values of a
    /// declared type.
    Compound,
    /// There are too many possible facts.
    Facts,
    /// No instance has a verdict.
    Failing,
    /// No instance counts.
    Excluded,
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
pub fn search_briefly(
    problem: &Problem<'_>,
    bare: &Bare,
    (bounds, max_work): (Bounds, usize),
    plan: Plan,
    budget: &Budget,
    watcher: &mut dyn Watcher,
) -> Result<FamilyAnswer, NotSearched> {
    let mut searched = Searched { bounds, instances: 0, erring: 0, excluded: 0 };
    let small = Problem { inputs: Inputs::Given, ..problem.clone() };
    let mut family = Family::new(&small, plan.without_proofs(), budget);
    let mut is_spent = false;
    let cut = each(&problem.program, bare, bounds, budget, &mut |text| {
        is_spent = family.work() > max_work;
        if is_spent {
            return ControlFlow::Break(());
        }
        let read = bare.with(text);
        if is_excluded(&readable(&read, text).0) {
            searched.excluded += 1;
        } else {
            searched.instances += 1;
            match family.decide(text, &read, budget, watcher) {
                Ok(answer) => drop(family.add(text, read, answer, None)),
                Err((_, Some(violated))) => drop(family.add(text, read, *violated, None)),
                Err((_, None)) => searched.erring += 1,
            }
        }
        if family.is_over() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    if searched.erring == searched.instances && cut.is_none() && !is_spent {
        return Err(if searched.instances == 0 {
            NotSearched::Excluded
        } else {
            NotSearched::Failing
        });
    }
    let cut = cut.or(is_spent.then_some(Bound::Transitions));
    let bound = cut.or(family.bound());
    let (mut answer, found) = family.finish(cut);
    if found.is_none() {
        answer.scope = Scope::Bounded;
    }
    Ok(FamilyAnswer { answer, found, searched: Some(searched), bound })
}

/// Calls `judge` with the text of each instance of `program`, until it breaks. `bare` is the
/// program without its instance. Returns the limit that ended the enumeration, if one did.
///
/// # Errors
/// Returns an error if the search is not possible.
fn each(
    program: &Program,
    bare: &Bare,
    bounds: Bounds,
    budget: &Budget,
    judge: &mut dyn FnMut(&str) -> ControlFlow<()>,
) -> Result<Option<Bound>, NotSearched> {
    let mut universes = universes(program, &bare.named, bounds)?;
    for facts in 0..=bounds.facts {
        for universe in &mut universes {
            let previous = std::mem::take(&mut universe.level);
            let sets: Box<dyn Iterator<Item = Vec<u32>>> = if facts == 0 {
                Box::new(std::iter::once(Vec::new()))
            } else {
                Box::new(next_level(&previous, universe.facts.len() as u32, &universe.images))
            };
            for set in sets {
                if let Err(bound) = budget.check() {
                    return Ok(Some(bound));
                }
                let text = universe.text(&set);
                universe.level.push(set);
                if judge(&text).is_break() {
                    return Ok(None);
                }
            }
        }
    }
    Ok(None)
}
