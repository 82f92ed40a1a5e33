//! Generalizes a counterexample to a *cube*, or conjunction of literals: the simplest one that the
//! counterexample matches and no simulated state does. The result is only a guess, which a proof
//! must still confirm.
//!
//! The positive atoms of the cube, its [*skeleton*](skeleton), are up to three facts of the
//! counterexample, with a variable for each value. To these it adds some
//! [*conditions*](conditions): comparisons and negated atoms that are true of those facts. If a
//! simulated state matches the cube so far, this match violates some other conditions, and one of
//! those must be added. So this is an implicit [hitting set](hitting) problem, whose sets are found
//! on demand. Each literal has a *cost*, and the cheapest cube is [strengthened](strengthen) as far
//! as the states allow.
//!
//! For example, the facts `vote(#a, x)` and `vote(#a, y)` give the skeleton
//! `vote(#N, V), vote(#N, W)`. Any simulated vote matches both atoms at once, which calls for the
//! condition `V != W`. Finally we try to give each atom a node of its own, but a state in which a
//! and b vote differently refutes that. So the resulting cube forbids that a node votes twice.

mod conditions;
mod hitting;
mod prices;
mod skeleton;
mod strengthen;

use super::{StateIndex, StateScope, Vocabulary};
use crate::context::Context;
use crate::cubes::{self, Aspect, Cube, CubeMatcher, NumericFacts, RelationAspect};
use crate::encoding::EncodedFacts;
use crate::translate::{ClausalProgram, Predicate, PredicateId, PredicateKind};
use bitvec::vec::BitVec;
use conditions::{Conditions, NEGATION_COST};
use hitting::cheapest_hitting_set;
use skeleton::{ATOM_COST, Skeleton, skeletons};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// The search allows these costs in turn, because a cheap cube saves it the expensive ones.
const COST_LIMITS: [usize; 6] = [8, 12, 16, 22, 28, usize::MAX];

/// A skeleton is given up after this many cubes that some state has matched.
const MAX_REFINEMENTS: usize = 32;

/// The number of shapes that are remembered.
const MAX_SHAPES: usize = 8000;

/// The maximum effort for one cube. A *visit* is the effort of looking at one row, and other
/// operations are charged an estimate in the same unit.
pub(super) const MAX_VISITS: u64 = 48_000_000;
pub(super) const VISITS_PER_WORK: u64 = 32;

/// Returns about what the search would charge for a cube.
pub(crate) fn cost_of_cube(cube: &Cube) -> usize {
    ATOM_COST * cube.present.len() + NEGATION_COST * (cube.absent.len() + cube.unless.len())
}

/// Whether a cube is so simple that nobody should have to write it. It says where one fact comes
/// from or what it is like, or that an aggregate has an input by the time that its guard holds.
pub(crate) fn is_routine(context: &Context<'_>, cube: &Cube) -> bool {
    let conditions = cube.absent.len() + cube.tests.len() + cube.unless.len();
    max_routine_conditions(context, cube).is_some_and(|max| conditions <= max)
}

fn max_routine_conditions(context: &Context<'_>, atoms: &Cube) -> Option<usize> {
    match atoms.present[..] {
        [_] => Some(1),
        [(first, _), (second, _)] => {
            let mut orders = [(first, second), (second, first)].into_iter();
            orders.any(|(guard, input)| awaits(context, guard, input)).then_some(1)
        }
        _ => None,
    }
}

/// Whether `guard` is a view that the rule of an aggregate reads, and `input` is static.
fn awaits(context: &Context<'_>, guard: RelationAspect, (_, input): RelationAspect) -> bool {
    let Context { rules, structure, .. } = context;
    let is_static = |it: PredicateId| rules.predicates.get(it.index()).map(Predicate::is_static);
    let is_read = |aggregate: &Predicate| {
        matches!(aggregate.kind, PredicateKind::Aggregate(_, members)
            if structure.reads(members).contains(&guard.1))
    };
    (is_static(guard.1), is_static(input)) == (Some(false), Some(true))
        && guard.0 == Aspect::Kept
        && !rules.is_stored(guard.1)
        && rules.predicates.iter().any(is_read)
}

/// Whether a table is a static recursive view. The solver cannot tell that its facts have finite
/// derivations, so whatever follows from that needs a cube.
fn is_recursion(context: &Context<'_>, (_, predicate): RelationAspect) -> bool {
    context.rules.predicates.get(predicate.index()).is_some_and(|it| it.is_static())
        && context.structure.is_recursive[predicate]
}

/// A state of a counterexample, which a cube should exclude.
#[derive(Clone)]
pub(crate) struct BadState<'o> {
    pub facts: NumericFacts,
    /// Those of them that may become positive atoms.
    pub core: NumericFacts,
    /// The tables whose missing facts may be what makes it a counterexample.
    pub absence_matters: BTreeSet<RelationAspect>,
    /// Whether a cube may compare the positions at which messages were sent.
    pub compares_stamps: bool,
    pub vocabulary: Vocabulary,
    /// Whether it is a [damaged](super::draft) state. There are many, so cubes get a hasty test.
    pub is_simulated: bool,
    /// The simulated states that the cube must not match.
    pub scope: StateScope,
    /// `None` for the reachable state of the obligation. For its *reordered* state, which results
    /// from applying updates in another order, the predicates that encode this state.
    pub reordered: Option<&'o EncodedFacts>,
}

/// A state from the solver that has made a guess fail, and so is probably reachable.
pub(crate) struct PresumedState {
    /// If it has only the facts near the goal, it counts only against cubes like that guess, whose
    /// positive atoms read these tables.
    pub tables: Option<BTreeSet<RelationAspect>>,
    pub facts: NumericFacts,
}

/// What a cube is wanted for.
pub(crate) struct CubeRequest<'r> {
    pub rules: &'r ClausalProgram,
    /// The cube must exclude one of these.
    pub states: &'r [BadState<'r>],
    pub presumed: &'r [PresumedState],
    pub max_cost: usize,
    /// Whether it must be [routine](is_routine).
    pub is_routine: bool,
    /// If there is any cube, those that cost less than this much more are wanted too.
    pub slack: usize,
    pub is_wanted: &'r dyn Fn(&Cube, &BadState<'_>) -> bool,
}

/// What is known about all skeletons with the same atoms.
#[derive(Default)]
struct Shape {
    conditions: Conditions,
    /// For some simulated matches of the atoms, the conditions that they satisfy.
    matches: Vec<BitVec<u64>>,
    /// The choices of conditions that no state has matched, each with its strengthened cube.
    unmatched: BTreeMap<Vec<u16>, Cube>,
}

/// All that the conditions of a shape depend on, apart from its atoms.
#[derive(PartialEq, Eq)]
struct Setting {
    tables: Vec<RelationAspect>,
    compares_stamps: bool,
    vocabulary: Vocabulary,
    scope: StateScope,
}

/// What earlier searches have learned from the simulated states.
#[derive(Default)]
pub(super) struct Shapes {
    settings: Vec<Setting>,
    by_atoms: BTreeMap<(usize, Cube), Shape>,
}

impl Shapes {
    /// Forgets that some cubes have had no match, because further states may have one.
    pub(super) fn forget_unmatched(&mut self, may_match: impl Fn(&Cube) -> bool) {
        for shape in self.by_atoms.values_mut() {
            shape.unmatched.retain(|_, cube| !may_match(cube));
        }
    }

    fn setting_of(&mut self, state: &BadState<'_>) -> usize {
        let BadState { compares_stamps, vocabulary, scope, .. } = *state;
        let tables = state.facts.rows.keys().copied().collect();
        let setting = Setting { tables, compares_stamps, vocabulary, scope };
        self.settings.iter().position(|known| *known == setting).unwrap_or_else(|| {
            self.settings.push(setting);
            self.settings.len() - 1
        })
    }
}

/// A skeleton during the search.
struct Candidate {
    /// The index of its state in the request.
    state: usize,
    skeleton: Skeleton,
    /// The conditions that its facts satisfy, once it has been tried.
    options: Option<BitVec<u64>>,
    /// Whether no cube has these atoms, at any cost.
    is_hopeless: bool,
}

/// A cube that excludes a state of a request.
pub(super) struct Separator {
    pub cube: Cube,
    pub cost: usize,
    /// The index of that state.
    pub state: usize,
}

/// The search for one cube.
pub(super) struct Generalizer<'g> {
    context: &'g Context<'g>,
    samples: &'g StateIndex,
    /// Further reachable states, which lack some tables.
    pub further: Option<&'g StateIndex>,
    request: &'g CubeRequest<'g>,
    /// The states, atoms and options of the candidates so far. Many facts are alike.
    tried: BTreeSet<(usize, Cube, Vec<u64>)>,
    visits: u64,
}

impl<'g> Generalizer<'g> {
    pub(super) fn new(
        context: &'g Context<'g>,
        samples: &'g StateIndex,
        request: &'g CubeRequest<'g>,
    ) -> Self {
        Generalizer { context, samples, further: None, request, tried: BTreeSet::new(), visits: 0 }
    }

    /// Returns the effort so far, in the prover's units of work.
    pub(super) fn work(&self) -> u64 {
        self.visits / VISITS_PER_WORK
    }

    /// Returns the cheapest cube that it finds, and those within the slack.
    pub(super) fn cheapest_cubes(&mut self, shapes: &mut Shapes) -> Vec<Separator> {
        let CubeRequest { rules, states, max_cost, is_routine, slack, .. } = *self.request;
        if shapes.by_atoms.len() > MAX_SHAPES {
            shapes.by_atoms.clear();
        }
        let settings = Vec::from_iter(states.iter().map(|state| shapes.setting_of(state)));
        let mut candidates = Vec::new();
        for (index, state) in states.iter().enumerate() {
            for skeleton in skeletons(self.context, rules, state, is_routine, max_cost) {
                self.visits += 200;
                candidates.push(Candidate {
                    state: index,
                    skeleton,
                    options: None,
                    is_hopeless: false,
                });
            }
        }
        candidates.sort_by_cached_key(|it| (it.skeleton.cost, it.skeleton.atoms.variables().len()));

        // With a slack, a cheap cube would not end the search anyway.
        let limits = if slack == 0 { &COST_LIMITS[..] } else { &[usize::MAX] };
        for limit in limits.iter().map(|&limit| limit.min(max_cost)) {
            let mut found: Vec<Separator> = Vec::new();
            let mut allowed = limit;
            for candidate in candidates.iter_mut().filter(|candidate| !candidate.is_hopeless) {
                let is_over = self.visits > MAX_VISITS || self.context.budget.check().is_err();
                if is_over || candidate.skeleton.cost > allowed {
                    break;
                }
                // A third atom would mostly just pad a cube that is found already.
                let Skeleton { atoms, cost, .. } = &candidate.skeleton;
                if atoms.present.len() > 2
                    && slack > 0
                    && found.iter().any(|it| it.cost <= *cost + 1)
                {
                    continue;
                }
                let key = (settings[candidate.state], atoms.clone());
                let shape = shapes.by_atoms.entry(key).or_insert_with(|| {
                    let state = &states[candidate.state];
                    let conditions =
                        Conditions::new(self.context, rules, self.samples, atoms, state);
                    self.visits += 2000 + 60 * conditions.len() as u64;
                    Shape { conditions, ..Shape::default() }
                });
                if let Some((cube, cost)) = self.cheapest_with(candidate, shape, allowed) {
                    found.push(Separator { cube, cost, state: candidate.state });
                    allowed = allowed.min(cost + slack - 1);
                }
            }
            if !found.is_empty() || limit == max_cost {
                found.retain(|it| it.cost <= allowed + 1);
                return found;
            }
        }
        Vec::new()
    }

    /// Returns a cheap cube with the atoms of a skeleton, along with its cost.
    fn cheapest_with(
        &mut self,
        candidate: &mut Candidate,
        shape: &mut Shape,
        max_cost: usize,
    ) -> Option<(Cube, usize)> {
        let Candidate { skeleton, options, is_hopeless, .. } = candidate;
        let state = &self.request.states[candidate.state];
        let conditions = &shape.conditions;
        let is_first_try = options.is_none();
        let options = options.get_or_insert_with(|| {
            let max_cost = self.request.max_cost - skeleton.cost;
            self.visits += 4 * conditions.count_within(max_cost) as u64;
            conditions.satisfied(&state.facts, &mut skeleton.binding(), max_cost)
        });
        self.visits += 2 * shape.matches.len() as u64;
        let is_repeated = is_first_try
            && !self.tried.insert((
                candidate.state,
                skeleton.atoms.clone(),
                options.as_raw_slice().to_vec(),
            ));
        *is_hopeless =
            is_repeated || shape.matches.iter().any(|satisfied| is_subset(options, satisfied));
        if *is_hopeless {
            return None;
        }
        let costs = conditions.costs_in(state);
        let max_count = match max_routine_conditions(self.context, &skeleton.atoms) {
            Some(count) if self.request.is_routine => count,
            _ => usize::MAX,
        };

        let budget = max_cost - skeleton.cost;
        let mut sets: Vec<Vec<u16>> = Vec::new();
        let mut presumed = Vec::new();
        let mut known = 0;
        for _ in 0..MAX_REFINEMENTS {
            for satisfied in shape.matches[known..].iter().chain(&std::mem::take(&mut presumed)) {
                let mut violated = difference(options, satisfied);
                self.visits += 8 + violated.len() as u64 / 2;
                *is_hopeless = violated.is_empty();
                violated.retain(|&index| costs[usize::from(index)] <= budget);
                if violated.is_empty() {
                    return None;
                }
                sets.push(violated);
            }
            known = shape.matches.len();

            let chosen = cheapest_hitting_set(&sets, &costs, budget, max_count, &mut self.visits)?;
            let cube = match shape.unmatched.entry(chosen.clone()) {
                Entry::Occupied(known) => known.get().clone(),
                Entry::Vacant(unknown) => {
                    let cube = conditions.added_to(&skeleton.atoms, &chosen);
                    if let Some(mut found) = self.find_match(&cube, state.scope) {
                        self.visits += 4 * conditions.len() as u64;
                        let satisfied =
                            conditions.satisfied(found.facts, &mut found.binding, usize::MAX);
                        let matches =
                            if found.is_presumed { &mut presumed } else { &mut shape.matches };
                        matches.push(satisfied);
                        continue;
                    }
                    unknown.insert(self.strengthened(cube, state.scope)).clone()
                }
            };
            if self.is_worth_proving(&cube, state.scope) && (self.request.is_wanted)(&cube, state) {
                let cost: usize = chosen.iter().map(|&index| costs[usize::from(index)]).sum();
                return Some((cube, skeleton.cost + cost));
            }
            // Any cube with all these conditions would only be a weaker version of this one.
            let Some(&last) = chosen.last() else {
                *is_hopeless = true;
                return None;
            };
            options.set(usize::from(last), false);
            sets.iter_mut().for_each(|set| set.retain(|&index| index != last));
        }
        None
    }

    /// Static facts follow from the rules and the assumptions, which the solver knows already.
    /// At rest, so does all that takes no induction.
    fn is_worth_proving(&self, cube: &Cube, scope: StateScope) -> bool {
        let reads_state = cubes::tables(cube).any(|(_, it)| !self.request.rules[it].is_static());
        (reads_state && scope == StateScope::All)
            || cube.present.iter().any(|&(table, _)| is_recursion(self.context, table))
    }

    fn find_simulated(
        &self,
        matcher: &mut CubeMatcher,
        scope: StateScope,
    ) -> Option<&'g NumericFacts> {
        if self.request.states[0].is_simulated {
            return self.samples.find_match_hastily(matcher);
        }
        let is_covered = |further: &&StateIndex| {
            scope == StateScope::All && cubes::tables(&matcher.cube).all(|it| further.has_rows(it))
        };
        let mut indices = [self.samples].into_iter().chain(self.further.filter(is_covered));
        indices.find_map(|index| index.find_match(matcher, scope, MAX_VISITS))
    }

    fn find_match(&mut self, cube: &Cube, scope: StateScope) -> Option<SampledMatch<'g>> {
        let mut matcher = CubeMatcher::new(cube);
        let tables = BTreeSet::from_iter(cube.present.iter().map(|&(table, _)| table));
        let mut presumed = self
            .request
            .presumed
            .iter()
            .filter(|state| state.tables.as_ref().is_none_or(|it| *it == tables));
        let presumed = presumed.find(|state| matcher.matches(&state.facts)).map(|it| &it.facts);
        let facts = presumed.or_else(|| self.find_simulated(&mut matcher, scope));
        self.visits += 200 + matcher.visits;
        Some(SampledMatch {
            facts: facts?,
            binding: matcher.binding,
            is_presumed: presumed.is_some(),
        })
    }
}

struct SampledMatch<'s> {
    facts: &'s NumericFacts,
    binding: Vec<Option<i64>>,
    is_presumed: bool,
}

fn is_subset(first: &BitVec<u64>, second: &BitVec<u64>) -> bool {
    first
        .as_raw_slice()
        .iter()
        .zip(second.as_raw_slice())
        .all(|(first, second)| first & !second == 0)
}

/// Returns the indices of the bits that only the first of two vectors has.
fn difference(first: &BitVec<u64>, second: &BitVec<u64>) -> Vec<u16> {
    let mut indices = Vec::new();
    let words = first.as_raw_slice().iter().zip(second.as_raw_slice());
    for (position, (first, second)) in (0..).zip(words) {
        let mut word = first & !second;
        while word != 0 {
            indices.push(64 * position + word.trailing_zeros() as u16);
            word &= word - 1;
        }
    }
    indices
}
