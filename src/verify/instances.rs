//! Checks all small instances of a program (`--up-to`): every network and every content of the EDB relations within
//! bounds.
//!
//! Instances that differ only in names are checked once, and smaller instances come first. [`crate::family`] says
//! which of them is the answer.

mod columns;
mod enumerate;
mod universe;

use crate::answer::{Scope, Verdict};
pub use crate::elsewhere::{Bounds, FamilyAnswer, Searched};
use crate::family::{Family, Watcher, readable};
use crate::plan::{Clock, Plan};
use crate::problem::{Inputs, Problem};
use crate::read::Read;
use crate::read::bare::Bare;
use crate::scheduler::decide_by_rules;
use dedalus::program::Program;
use enumerate::next_level;
use semantics::assumptions::is_excluded;
use semantics::budget::{Bound, Budget};
use std::ops::ControlFlow;
pub use universe::domains;
use universe::{own_instance, universes};

/// Why small instances cannot be searched.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotSearched {
    /// The program names more nodes than the bound allows.
    #[error("the rules name {0} nodes, which is more than the bound on nodes")]
    Nodes(usize),
    /// The program has observer rules, which read facts of several nodes.
    #[error("a search of small instances does not support rules that observe several nodes")]
    Observers,
    /// A relation of the instance has a column with tuples, sets or maps, or merges values of a declared type.
    #[error("`{0}` needs values of a certain type, but a search of small instances gives it any integers and symbols")]
    Compound(String),
    /// There are too many possible facts.
    #[error("these bounds allow {0} different facts, which is too many to combine")]
    Facts(usize),
    /// No instance has a verdict.
    #[error("in every instance, a rule fails with a runtime error; `check` without this option shows such a run")]
    Failing,
    /// No instance counts.
    #[error("every instance that was tried violates an assumption; raise the bounds, or give one with `--instance`")]
    Excluded,
}

/// Decides a problem for all instances of its program within bounds. `bare` is the program without its instance.
///
/// # Errors
/// Returns an error if the search is not possible.
///
/// # Panics
/// Panics if the reference evaluator cannot replay a run of the answer. That is an internal error, and better than a
/// wrong verdict.
pub fn search(
    problem: &Problem<'_>,
    bare: &Bare,
    bounds: Bounds,
    plan: Plan,
    budget: &Budget,
    watcher: &mut dyn Watcher,
) -> Result<FamilyAnswer, NotSearched> {
    search_briefly(problem, bare, (bounds, usize::MAX), plan, budget, watcher)
}

/// Like [`search()`], but ends after about as much work as a search with `max_work` transitions.
pub(crate) fn search_briefly(
    problem: &Problem<'_>,
    bare: &Bare,
    (bounds, max_work): (Bounds, usize),
    plan: Plan,
    budget: &Budget,
    watcher: &mut dyn Watcher,
) -> Result<FamilyAnswer, NotSearched> {
    // What holds for all instances holds for the small ones.
    let by_rules = |clock| decide_by_rules(problem, plan, clock, budget).filter(|_| !problem.program.rules.is_empty());
    if let Some(answer) = by_rules(Clock::default()) {
        return Ok(FamilyAnswer { answer, found: None, searched: None, bound: None });
    }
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
    if problem.inputs == Inputs::Given
        && !family.has_counterexample()
        && let Some(text) = own_instance(&problem.program, bounds)
    {
        searched.instances += usize::from(add_if_refuting(&mut family, &text, bare.with(&text), budget, watcher));
    }
    if searched.erring == searched.instances && cut.is_none() && !is_spent {
        return Err(if searched.instances == 0 { NotSearched::Excluded } else { NotSearched::Failing });
    }
    let cut = cut.or(is_spent.then_some(Bound::Transitions));
    let bound = cut.or(family.bound());
    let (mut answer, found) = family.finish(cut);
    if answer.verdict == Verdict::Inconclusive
        && let Some(answer) = by_rules(Clock { work: answer.known.statistics.transitions, has_ended: true })
    {
        return Ok(FamilyAnswer { answer, found: None, searched: None, bound: None });
    }
    if found.is_none() {
        answer.scope = Scope::Bounded;
    }
    Ok(FamilyAnswer { answer, found, searched: Some(searched), bound })
}

/// Adds the program's own instance if it refutes a goal, and returns whether it does. The enumeration may have none like it, because it
/// picks only a few values for each column, and misses a sentinel among nodes, for example.
fn add_if_refuting(
    family: &mut Family<'_>,
    text: &str,
    read: Read,
    budget: &Budget,
    watcher: &mut dyn Watcher,
) -> bool {
    if read.program.as_ref().is_some_and(|(program, _)| !is_excluded(program))
        && let Ok(answer) = family.decide(text, &read, budget, watcher)
        && matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated)
    {
        family.add(text, read, answer, None);
    }
    family.has_counterexample()
}

/// Calls `judge` with the text of each instance of `program`, until it breaks. `bare` is the program without its
/// instance. Returns the limit that ended the enumeration, if one did.
///
/// # Errors
/// Returns an error if the search is not possible.
pub fn each(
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
