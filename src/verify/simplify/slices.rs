//! Searches an instance slice by slice, and combines the results.
//!
//! [`engine::reduce::slices`] defines slices, and proves that their results for each fact are those of the whole
//! program. Slices that differ only in names are searched once.
//!
//! Which models of diffluent slices occur in the same run is another question ([`joint`]). The answer may need a
//! search that is much larger than the searches of the slices. Then `check` gives it up, because it already has the
//! verdict and the models of two runs.

mod joint;

use super::{Simplification, Solver, Subject};
use crate::instance::explore_part;
use crate::instance::figures::SearchStatistics;
use crate::instance::part::{Part, Piece};
use crate::knowledge::{Knowledge, Status, StopReason};
use dedalus::program::{LocatedFact, Program, RelationId};
use dedalus::schedule::Schedule;
use engine::eval::ground::Ground;
use engine::reduce::slices::{Slice, Slices, supports};
use joint::{combinations, groups};
use search::explore::Progress;
use semantics::budget::Budget;
use semantics::replay::check_lasso;
use std::collections::{BTreeMap, BTreeSet};

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "slices", supports, solve };

/// The maximum size of the searches for models that slices have together, as a multiple of the searches of the slices.
/// [`JOINT_STATES`] states are always allowed.
const JOINT_TO_SLICES: usize = 8;
const JOINT_STATES: usize = 1 << 14;

/// Searches `program` slice by slice. Returns `None` if two runs of a slice differ, but no runs of the program were
/// found that contain them.
fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let (program, budget, options) = (subject.program, solver.budget, solver.options);
    let ground = if options.reductions.slices { subject.ground(budget)? } else { return None };
    let slices = &Slices::new(program, ground, options.reductions)?;
    let figures = SearchStatistics { slices: slices.list.len(), ..SearchStatistics::default() };
    let mut searches =
        Searches { program, solver: solver.reborrow(), by_shape: BTreeMap::new(), done: Vec::new(), figures };
    let mut found: Vec<SliceResult> = Vec::new();
    for slice in &slices.list {
        let piece = Piece { nodes: slice.nodes.clone(), ground: slices.ground(ground, slice) };
        let searched = searches.find(&piece).unwrap_or_else(|| searches.search(piece.clone()));
        let (like, known) = &searches.done[searched];
        searches.figures.eager_messages += known.figures.eager_messages;
        found.push(SliceResult::new(&piece, like, known));
        if known.cut == Some(StopReason::Dismissed) {
            break;
        }
    }
    let searched = searches.done.len();
    let all = || searches.done.iter().map(|(_, known)| known);
    let cut: Option<StopReason> = all().map(|known| known.cut.clone()).fold(None, StopReason::worse);
    let divergence = all().find_map(|known| known.outcome.counterexample().cloned());
    let contested = union(found.iter().map(|result| &result.contested));
    if !contested.is_empty() && divergence.is_none() && cut != Some(StopReason::Dismissed) && budget.check().is_ok() {
        return None;
    }
    let certain = union(found.iter().filter_map(|result| result.certain.as_ref()));
    // A fact that one slice leaves open may be decided by another.
    let undecided = union(found.iter().map(|result| &result.undecided));
    let undecided: BTreeSet<LocatedFact> = undecided.difference(&contested).cloned().collect();
    let undecided: BTreeSet<LocatedFact> = undecided.difference(&certain).cloned().collect();
    let properties = searches.properties(found.len() == slices.list.len());
    let decided = cut.is_none() && found.iter().all(|result| result.undecided.is_empty());
    let models = if decided { searches.joint(ground, slices, &found) } else { None };
    let models = models.unwrap_or_else(|| {
        let runs = divergence.iter().flat_map(|divergence| [&divergence.holds, &divergence.lacks]);
        let runs = runs.filter_map(|schedule| check_lasso(program, schedule, &Budget::default()).ok());
        let models: BTreeSet<BTreeSet<LocatedFact>> = runs.map(|run| run.ultimate_model(program)).collect();
        let found = models.len();
        Models { models: models.into_iter().take(options.max_models).collect(), found, complete: false }
    });
    let known = Knowledge {
        properties,
        certain: cut.is_none().then(|| certain.into_iter().collect()),
        contested: contested.into_iter().collect(),
        undecided: undecided.into_iter().collect(),
        models: models.models,
        models_found: models.found,
        models_complete: models.complete,
        cut,
        figures: SearchStatistics { searched_slices: searched, ..searches.figures },
        ..Knowledge::default()
    };
    Some(known.with_divergence(divergence))
}

fn union<'a>(lists: impl Iterator<Item = &'a Vec<LocatedFact>>) -> BTreeSet<LocatedFact> {
    lists.flatten().cloned().collect()
}

/// The ultimate models of the whole program.
struct Models {
    /// The listed models, sorted.
    models: Vec<BTreeSet<LocatedFact>>,
    found: usize,
    /// Whether all models are listed.
    complete: bool,
}

/// The results for a slice, with the names of this slice.
struct SliceResult {
    certain: Option<Vec<LocatedFact>>,
    contested: Vec<LocatedFact>,
    undecided: Vec<LocatedFact>,
    models: Vec<BTreeSet<LocatedFact>>,
    models_found: usize,
    models_complete: bool,
}

impl SliceResult {
    /// Converts `known` about `like` to results for `piece`, which is a renaming of `like`.
    fn new(piece: &Piece, like: &Piece, known: &Knowledge) -> SliceResult {
        let rename = |fact: &LocatedFact| piece.renamed(fact, like);
        let all = |facts: &Vec<LocatedFact>| facts.iter().map(rename).collect::<Vec<LocatedFact>>();
        SliceResult {
            certain: known.certain.as_ref().map(all),
            contested: all(&known.contested),
            undecided: all(&known.undecided),
            models: known.models.iter().map(|model| model.iter().map(rename).collect()).collect(),
            models_found: known.models_found,
            models_complete: known.models_complete,
        }
    }
}

/// The searches of slices so far.
struct Searches<'p> {
    program: &'p Program,
    solver: Solver<'p>,
    /// For each shape, the numbers of the searches of pieces with this shape.
    by_shape: BTreeMap<Vec<usize>, Vec<usize>>,
    done: Vec<(Piece, Knowledge)>,
    figures: SearchStatistics,
}

impl Searches<'_> {
    /// Returns the number of a search of a piece that is a renaming of this one.
    fn find(&self, piece: &Piece) -> Option<usize> {
        let alike = self.by_shape.get(&piece.shape())?;
        alike.iter().copied().find(|&search| piece.ground.is_renaming_of(&self.done[search].0.ground))
    }

    /// Returns the progress of all searches so far.
    fn progress(&self) -> Progress {
        self.figures.progress(self.done.iter().any(|(_, known)| known.has_violation()))
    }

    fn search(&mut self, piece: Piece) -> usize {
        let shown = self.done.iter().any(|(_, known)| known.outcome.fails());
        let part = Part::slice(self.program, &piece, !shown);
        let known = self.solver.after(self.progress(), |solver| explore_part(&part, solver));
        let (sum, more) = (&mut self.figures, &known.figures);
        sum.states += more.states;
        sum.frontier += more.frontier;
        sum.transitions += more.transitions;
        sum.components += more.components;
        sum.again += more.again;
        sum.mapped += more.mapped;
        sum.cap = sum.cap.max(more.cap);
        sum.crowd = sum.crowd.or(more.crowd);
        sum.in_part.iter_mut().zip(more.in_part).for_each(|(sum, more)| *sum += more);
        self.count(&known);
        self.keep(piece, known)
    }

    /// Adds the statistics that include all searches, of single slices and of several together.
    fn count(&mut self, known: &Knowledge) {
        let (sum, more) = (&mut self.figures, &known.figures);
        sum.duplicates += more.duplicates;
        sum.local_steps += more.local_steps;
        sum.searches += more.searches;
    }

    fn keep(&mut self, piece: Piece, known: Knowledge) -> usize {
        self.by_shape.entry(piece.shape()).or_default().push(self.done.len());
        self.done.push((piece, known));
        self.done.len() - 1
    }

    /// Returns the status of each `never` relation. It follows from the slices that contain atoms of the relation.
    /// `has_all` says whether all slices were searched.
    fn properties(&self, has_all: bool) -> Vec<Status<Schedule>> {
        let fate = |(number, relation): (usize, RelationId)| {
            let mut status = if has_all { Status::EXPLORED } else { Status::Open };
            for (_, known) in self.done.iter().filter(|(piece, _)| piece.has(relation)) {
                status.add_case(known.properties[number].clone());
            }
            status
        };
        // A program is sliced only if all its properties are `never` properties of nodes.
        self.program.nevers().enumerate().map(fate).collect()
    }

    /// Returns the ultimate models of the whole program. Returns `None` if a search for them was given up.
    fn joint(&mut self, ground: &Ground, slices: &Slices, found: &[SliceResult]) -> Option<Models> {
        let is_diffluent = |result: &&SliceResult| !result.contested.is_empty();
        let certain = found.iter().filter(|result| !is_diffluent(result)).filter_map(|result| result.certain.as_ref());
        let always = union(certain);
        let diffluent: Vec<(&Slice, &SliceResult)> =
            slices.list.iter().zip(found).filter(|(_, result)| is_diffluent(result)).collect();
        let groups = groups(
            &diffluent.iter().map(|&(slice, _)| slice).collect::<Vec<_>>(),
            self.solver.options.reductions.mutation,
        );
        let mut lists = Vec::new();
        let (mut count, mut complete) = (1usize, true);
        for group in groups {
            let members: Vec<(&Slice, &SliceResult)> = group.iter().map(|&member| diffluent[member]).collect();
            let together;
            let result = match members[..] {
                [(_, result)] => result,
                _ => {
                    let union = slices.union(self.program, ground, members.iter().map(|&(slice, _)| slice));
                    let piece = Piece { nodes: union.nodes.clone(), ground: slices.ground(ground, &union) };
                    together = self.together(piece)?;
                    agree(&members, &together);
                    &together
                }
            };
            complete &= result.models_complete;
            count = count.saturating_mul(result.models_found);
            lists.push(result.models.clone());
        }
        let models = combinations(&always, &lists, self.solver.options.max_models);
        Some(Models { models, found: count, complete: complete && count <= self.solver.options.max_models })
    }

    /// Searches the union of several slices. Returns `None` if the search was given up or left something undecided.
    fn together(&mut self, piece: Piece) -> Option<SliceResult> {
        let search = match self.find(&piece) {
            Some(search) => search,
            None => {
                let max_states = (JOINT_TO_SLICES * self.figures.states).max(JOINT_STATES);
                let max_states = max_states.saturating_sub(self.figures.joint_states);
                let part = Part::slice(self.program, &piece, false);
                let known = self.solver.after(self.progress(), |solver| {
                    let mut budget = solver.budget.clone();
                    if !solver.options.every_model {
                        budget.max_states = budget.max_states.min(max_states);
                        budget.max_transitions = budget.max_transitions.min(JOINT_TO_SLICES * max_states);
                    }
                    explore_part(&part, &mut Solver { budget: &budget, ..solver.reborrow() })
                });
                self.figures.joint_states += known.figures.states;
                self.figures.joint_transitions += known.figures.transitions;
                self.count(&known);
                self.keep(piece.clone(), known)
            }
        };
        let (like, known) = &self.done[search];
        let whole = known.cut.is_none() && known.undecided.is_empty() && !known.models.is_empty();
        whole.then(|| SliceResult::new(&piece, like, known))
    }
}

/// Checks that the results of slices agree with the results of their union.
///
/// # Panics
/// Panics if they disagree about a fact. That is an internal error.
fn agree(members: &[(&Slice, &SliceResult)], together: &SliceResult) {
    for (_, result) in members {
        let within =
            |few: &[LocatedFact], many: &[LocatedFact]| few.iter().all(|fact| many.binary_search(fact).is_ok());
        let certain = result.certain.as_deref().unwrap_or_default();
        let mut all = [together.certain.clone().unwrap_or_default(), together.contested.clone()];
        all.iter_mut().for_each(|facts| facts.sort());
        assert!(
            within(certain, &all[0]) && within(&result.contested, &all[1]),
            "internal error: slices and their union disagree"
        );
    }
}
