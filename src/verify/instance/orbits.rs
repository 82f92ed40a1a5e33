//! Derives the ultimate models of a program from a search that explores one state for all its renamings
//! ([`Symmetric`]).
//!
//! **Condition.** No transition with a renaming lies on a cycle of the searched graph. Otherwise the search is repeated, and
//! renames no state after the steps that were found on cycles ([`recurring`]).
//!
//! **Why all models are found.** Take a fair run of the program, and follow it in the search. In each state q of the
//! search:
//!
//! 1. If choices were left out in q, replace the rest of the run by the run that the other reductions have in its
//!    place. It begins with a choice that was not left out.
//! 2. Take this choice. It leads to a state that stands for its renamings. Rename the rest of the run, so that it
//!    continues from this state.
//!
//! Both steps preserve the facts that become permanently true in the rest of the run, and the `never` relations that it
//! violates, except for names. After some time, the run stays in one strongly connected component. Its states were expanded
//! in full, and its transitions rename nothing. So the rest of the run is a fair path in the component. Therefore each
//! ultimate model of the program is a renaming of one that was found, and each violation of `finally` is found.
//!
//! **Why no others are found.** A renaming maps the initial state to itself. So each renaming of a model that was found
//! is a model of the program, too.
//!
//! So the ultimate models of the program are the images of the models that were found. A fact is certain if all its
//! images were found to be certain. It is possible if one of its images was found to be possible.
//!
//! If the search was cut, its runs are still real runs, and so are their images. But there may be other models.

use dedalus::program::{LocatedFact, NodeId, RelationId};
use engine::reduce::symmetry::Swap;
use engine::system::asynchronous::Asynchronous;
use engine::system::asynchronous::symmetric::Symmetric;
use search::explore::Graph;
use search::explore::components::components;
use search::system::Stop;
use std::collections::BTreeSet;

/// If a transition with a renaming lies on a cycle, returns what all transitions on cycles deliver.
pub fn recurring(system: &mut Asynchronous<'_>, graph: &Graph) -> Result<Option<BTreeSet<Option<RelationId>>>, Stop> {
    let (cycles, mut all) = (graph.cycles(), Vec::new());
    if cycles.any() {
        let (roots, keep) = (0..graph.expanded() as u32, |state| graph.is_expanded(state) && cycles[state as usize]);
        components(
            graph.expanded(),
            roots,
            |state| graph.successors(state),
            keep,
            |members| all.push(members.to_vec()),
        );
    }
    let (mut relations, mut is_renamed, mut choices) = (BTreeSet::new(), false, Vec::new());
    for (members, &state) in all.iter().flat_map(|members| members.iter().map(move |state| (members, state))) {
        graph.choices(system, state, &mut choices)?;
        for (&choice, target) in choices.iter().zip(graph.successors(state)) {
            if *target != state && members.binary_search(target).is_ok() {
                relations.extend(system.delivered_relations(choice));
                is_renamed = is_renamed || system.is_renaming(graph.states.get(state), choice)?;
            }
        }
    }
    Ok(is_renamed.then_some(relations))
}

/// Returns some messages with their senders, and all their images.
pub fn messages(
    symmetric: Option<&Symmetric>,
    messages: impl Iterator<Item = (Option<NodeId>, LocatedFact)>,
) -> BTreeSet<(Option<NodeId>, LocatedFact)> {
    let start = messages.collect();
    match symmetric {
        Some(symmetric) => close(symmetric, start, usize::MAX, Swap::sent).0,
        None => start,
    }
}

/// Returns the facts in `facts` whose images are all in `facts`, too.
pub fn kept(symmetric: &Symmetric, facts: &[LocatedFact]) -> Vec<LocatedFact> {
    let mut kept: BTreeSet<LocatedFact> = facts.iter().cloned().collect();
    loop {
        let before = kept.len();
        let all = kept.clone();
        kept.retain(|fact| symmetric.swaps().all(|swap| all.contains(&swap.located(fact))));
        if kept.len() == before {
            return kept.into_iter().collect();
        }
    }
}

/// Returns all images of some facts, including the facts themselves.
pub fn images(symmetric: &Symmetric, facts: &[LocatedFact]) -> Vec<LocatedFact> {
    let start = facts.iter().cloned().collect();
    close(symmetric, start, usize::MAX, |swap, fact| swap.located(fact)).0.into_iter().collect()
}

/// Returns the images of some models, including the models themselves. Stops at `most` models, and returns whether
/// these are all.
pub fn models(
    symmetric: &Symmetric,
    models: Vec<BTreeSet<LocatedFact>>,
    most: usize,
) -> (BTreeSet<BTreeSet<LocatedFact>>, bool) {
    close(symmetric, models.into_iter().collect(), most, renamed)
}

/// Returns the image of a model under a swap.
pub fn renamed(swap: &Swap, model: &BTreeSet<LocatedFact>) -> BTreeSet<LocatedFact> {
    model.iter().map(|fact| swap.located(fact)).collect()
}

fn close<T: Ord + Clone>(
    symmetric: &Symmetric,
    start: BTreeSet<T>,
    most: usize,
    image: impl Fn(&Swap, &T) -> T,
) -> (BTreeSet<T>, bool) {
    let mut open: Vec<T> = start.iter().cloned().collect();
    let mut found = start;
    while let Some(one) = open.pop() {
        for swap in symmetric.swaps() {
            let image = image(swap, &one);
            if found.contains(&image) {
                continue;
            }
            if found.len() >= most {
                return (found, false);
            }
            found.insert(image.clone());
            open.push(image);
        }
    }
    (found, true)
}
