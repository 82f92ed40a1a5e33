//! Searches an instance slice by slice, and combines the results.
//!
//! [`engine::reduce::slices`] defines slices, and proves that their results for each fact are those of the whole
//! program. Slices that differ only in names are searched once.
//!
//! Which models of diffluent slices occur in the same run is another question ([`super::joint`]). The answer may need a
//! search that is much larger than the searches of the slices. Then `check` gives it up, because it already has the
//! verdict and the models of two runs.

use crate::instance::figures::Figures;
use crate::instance::joint::{combinations, groups};
use crate::instance::part::{Part, Piece};
use crate::instance::searcher::Searcher;
use crate::instance::{Cut, Findings, Invariant, Options, explore_part};
use dedalus::program::{LocatedFact, Program, RelationId};
use engine::eval::ground::Ground;
use engine::reduce::slices::{Slice, Slices};
use search::explore::Progress;
use semantics::budget::Budget;
use semantics::replay::check_lasso;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum size of the searches for models that slices have together, as a multiple of the searches of the slices.
/// [`JOINT_STATES`] states are always allowed.
const JOINT_TO_SLICES: usize = 8;
const JOINT_STATES: usize = 1 << 14;

/// Searches `program` slice by slice. Returns `None` if two runs of a slice differ, but no runs of the program were
/// found that contain them.
pub fn explore_slices(
    program: &Program,
    ground: &Ground,
    slices: &Slices,
    budget: &Budget,
    options: Options,
    searcher: &mut dyn Searcher,
    watch: &mut dyn FnMut(Progress),
) -> Option<Findings> {
    let mut searches = Searches {
        program,
        budget,
        options,
        searcher,
        known: BTreeMap::new(),
        done: Vec::new(),
        figures: Figures { slices: slices.list.len(), ..Figures::default() },
    };
    let mut found: Vec<SliceResult> = Vec::new();
    for slice in &slices.list {
        let piece = Piece { nodes: slice.nodes.clone(), ground: slices.ground(ground, slice) };
        let searched = searches.find(&piece).unwrap_or_else(|| searches.search(piece.clone(), watch));
        let (like, findings) = &searches.done[searched];
        searches.figures.eager_messages += findings.figures.eager_messages;
        found.push(SliceResult::new(&piece, like, findings));
    }
    let searched = searches.done.len();
    let all = || searches.done.iter().map(|(_, findings)| findings);
    let cut: Option<Cut> = all().find_map(|findings| findings.cut.clone());
    let divergence = all().find_map(|findings| findings.divergence.clone());
    let contested = union(found.iter().map(|result| &result.contested));
    if !contested.is_empty() && divergence.is_none() && budget.check().is_ok() {
        return None;
    }
    let certain = union(found.iter().filter_map(|result| result.certain.as_ref()));
    // A fact that one slice leaves open may be decided by another.
    let undecided = union(found.iter().map(|result| &result.undecided));
    let undecided: BTreeSet<LocatedFact> = undecided.difference(&contested).cloned().collect();
    let undecided: BTreeSet<LocatedFact> = undecided.difference(&certain).cloned().collect();
    let invariants = searches.invariants();
    let decided = cut.is_none() && found.iter().all(|result| result.undecided.is_empty());
    let models = if decided { searches.joint(ground, slices, &found, watch) } else { None };
    let models = models.unwrap_or_else(|| {
        let runs = divergence.iter().flat_map(|divergence| [&divergence.holds, &divergence.lacks]);
        let runs = runs.filter_map(|schedule| check_lasso(program, schedule, &Budget::default()).ok());
        let models: BTreeSet<BTreeSet<LocatedFact>> = runs.map(|run| run.ultimate_model(program)).collect();
        let found = models.len();
        Models { models: models.into_iter().take(options.max_models).collect(), found, complete: false }
    });
    Some(Findings {
        certain: cut.is_none().then(|| certain.into_iter().collect()),
        contested: contested.into_iter().collect(),
        chosen: Vec::new(),
        undecided: undecided.into_iter().collect(),
        models: models.models,
        models_found: models.found,
        models_complete: models.complete,
        divergence,
        run: None,
        invariants,
        cut,
        figures: Figures { searched_slices: searched, ..searches.figures },
    })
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
    /// Converts `findings` about `like` to results for `piece`, which is a renaming of `like`.
    fn new(piece: &Piece, like: &Piece, findings: &Findings) -> SliceResult {
        let rename = |fact: &LocatedFact| piece.renamed(fact, like);
        let all = |facts: &Vec<LocatedFact>| facts.iter().map(rename).collect::<Vec<LocatedFact>>();
        SliceResult {
            certain: findings.certain.as_ref().map(all),
            contested: all(&findings.contested),
            undecided: all(&findings.undecided),
            models: findings.models.iter().map(|model| model.iter().map(rename).collect()).collect(),
            models_found: findings.models_found,
            models_complete: findings.models_complete,
        }
    }
}

/// The searches of slices so far.
struct Searches<'p> {
    program: &'p Program,
    budget: &'p Budget,
    searcher: &'p mut dyn Searcher,
    options: Options,
    /// For each shape, the numbers of the searches of pieces with this shape.
    known: BTreeMap<Vec<usize>, Vec<usize>>,
    done: Vec<(Piece, Findings)>,
    figures: Figures,
}

impl Searches<'_> {
    /// Returns the number of a search of a piece that is a renaming of this one.
    fn find(&self, piece: &Piece) -> Option<usize> {
        let alike = self.known.get(&piece.shape())?;
        alike.iter().copied().find(|&search| piece.ground.is_renaming_of(&self.done[search].0.ground))
    }

    /// Returns the rest of the budget.
    fn left(&self) -> Budget {
        let (states, transitions) = (self.figures.joint_states, self.figures.joint_transitions);
        self.budget.after(self.figures.states + states, self.figures.transitions + transitions)
    }

    fn search(&mut self, piece: Piece, watch: &mut dyn FnMut(Progress)) -> usize {
        let shown = self.done.iter().any(|(_, findings)| findings.divergence.is_some());
        let findings = self.explore(&piece, !shown, &self.left(), watch);
        let (sum, more) = (&mut self.figures, &findings.figures);
        sum.states += more.states;
        sum.frontier += more.frontier;
        sum.transitions += more.transitions;
        sum.components += more.components;
        sum.again += more.again;
        sum.mapped += more.mapped;
        sum.cap = sum.cap.max(more.cap);
        sum.crowd = sum.crowd.or(more.crowd);
        sum.in_part.iter_mut().zip(more.in_part).for_each(|(sum, more)| *sum += more);
        self.count(&findings);
        self.keep(piece, findings)
    }

    fn explore(
        &mut self,
        piece: &Piece,
        wants_divergence: bool,
        budget: &Budget,
        watch: &mut dyn FnMut(Progress),
    ) -> Findings {
        let so_far = self.figures;
        let mut watch = |now: Progress| {
            watch(Progress {
                states: so_far.states + so_far.joint_states + now.states,
                expanded: so_far.states + so_far.joint_states - so_far.frontier + now.expanded,
                transitions: so_far.transitions + so_far.joint_transitions + now.transitions,
                // The estimate is about a single slice.
                share: None,
                alarm: now.alarm,
            });
        };
        explore_part(
            &Part::slice(self.program, piece, wants_divergence),
            budget,
            self.options,
            self.searcher,
            &mut watch,
        )
    }

    /// Adds the statistics that include all searches, of single slices and of several together.
    fn count(&mut self, findings: &Findings) {
        let (sum, more) = (&mut self.figures, &findings.figures);
        sum.duplicates += more.duplicates;
        sum.local_steps += more.local_steps;
        sum.searches += more.searches;
        if let Some(more) = more.rechecked {
            sum.rechecked.get_or_insert_default().add(more);
        }
    }

    fn keep(&mut self, piece: Piece, findings: Findings) -> usize {
        self.known.entry(piece.shape()).or_default().push(self.done.len());
        self.done.push((piece, findings));
        self.done.len() - 1
    }

    /// Returns the answer for each `never` relation. It follows from the slices that contain atoms of the relation.
    fn invariants(&self) -> Vec<Invariant> {
        let fate = |(number, relation): (usize, RelationId)| {
            let having = self.done.iter().filter(|(piece, _)| piece.has(relation));
            let fates: Vec<&Invariant> = having.map(|(_, findings)| &findings.invariants[number]).collect();
            let violations = fates.iter().filter_map(|fate| match fate {
                Invariant::Violated(schedule) => Some(schedule),
                Invariant::Kept | Invariant::Unknown => None,
            });
            match violations.min_by_key(|schedule| schedule.stem.len()) {
                Some(shortest) => Invariant::Violated(shortest.clone()),
                None if fates.contains(&&Invariant::Unknown) => Invariant::Unknown,
                None => Invariant::Kept,
            }
        };
        // A program is sliced only if all its properties are `never` properties of nodes.
        self.program.nevers().enumerate().map(fate).collect()
    }

    /// Returns the ultimate models of the whole program. Returns `None` if a search for them was given up.
    fn joint(
        &mut self,
        ground: &Ground,
        slices: &Slices,
        found: &[SliceResult],
        watch: &mut dyn FnMut(Progress),
    ) -> Option<Models> {
        let is_diffluent = |result: &&SliceResult| !result.contested.is_empty();
        let certain = found.iter().filter(|result| !is_diffluent(result)).filter_map(|result| result.certain.as_ref());
        let always = union(certain);
        let diffluent: Vec<(&Slice, &SliceResult)> =
            slices.list.iter().zip(found).filter(|(_, result)| is_diffluent(result)).collect();
        let groups =
            groups(&diffluent.iter().map(|&(slice, _)| slice).collect::<Vec<_>>(), self.options.reductions.mutation);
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
                    together = self.together(piece, watch)?;
                    agree(&members, &together);
                    &together
                }
            };
            complete &= result.models_complete;
            count = count.saturating_mul(result.models_found);
            lists.push(result.models.clone());
        }
        let models = combinations(&always, &lists, self.options.max_models);
        Some(Models { models, found: count, complete: complete && count <= self.options.max_models })
    }

    /// Searches the union of several slices. Returns `None` if the search was given up or left something undecided.
    fn together(&mut self, piece: Piece, watch: &mut dyn FnMut(Progress)) -> Option<SliceResult> {
        let search = match self.find(&piece) {
            Some(search) => search,
            None => {
                let mut budget = self.left();
                if !self.options.every_model {
                    let most = (JOINT_TO_SLICES * self.figures.states).max(JOINT_STATES);
                    let most = most.saturating_sub(self.figures.joint_states);
                    budget.max_states = budget.max_states.min(most);
                    budget.max_transitions = budget.max_transitions.min(JOINT_TO_SLICES * most);
                }
                let findings = self.explore(&piece, false, &budget, watch);
                self.figures.joint_states += findings.figures.states;
                self.figures.joint_transitions += findings.figures.transitions;
                self.count(&findings);
                self.keep(piece.clone(), findings)
            }
        };
        let (like, findings) = &self.done[search];
        let whole = findings.cut.is_none() && findings.undecided.is_empty() && !findings.models.is_empty();
        whole.then(|| SliceResult::new(&piece, like, findings))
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
