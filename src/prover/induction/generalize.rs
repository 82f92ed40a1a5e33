//! Generalizes a counterexample to a *cube*, or conjunction of literals: the simplest one that the
//! counterexample matches and no simulated state does. The result is only a guess, which a proof
//! must still confirm.
//!
//! The positive atoms of the cube, its *skeleton*, are up to three facts of the counterexample,
//! with a variable for each column. To these it adds some [*conditions*](conditions): comparisons
//! and negated atoms that are true of those facts. If a simulated state matches the cube so far,
//! this match violates some other conditions, and one of those must be added. So this is an
//! *implicit hitting set* problem, whose sets are found on demand. Each literal has a *cost*, and
//! iterative deepening finds the cheapest solution.
//!
//! For example, the facts `vote(#a, x)` and `vote(#a, y)` give the skeleton
//! `vote(#N, V), vote(#M, W)`, with the conditions `N == M` and `V != W`. Any simulated vote
//! matches both atoms at once, which calls for `V != W`. A state in which a and b vote differently
//! then calls for `N == M`, and the resulting cube forbids that a node votes twice.

mod conditions;

use super::cubes::{self, CubeMatcher, NumericFacts};
use super::encoding::EncodedFacts;
use crate::commutativity::is_role;
use crate::translate::rules::{ClausalProgram, TimeDomain};
use conditions::Condition;
use dedalus::program::cube::{Aspect, Cube, Operand, RelationAspect};
use itertools::Itertools as _;
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The cost of an atom, of one that reads a view instead of stored facts, and of a negated one.
const ATOM_COST: usize = 4;
const VIEW_COST: usize = 6;
const NEGATION_COST: usize = 5;

/// The cost of saying that a node has a role, or lacks it. Most proofs need such type invariants,
/// and they are easy to prove.
const ROLE_COST: usize = 2;

/// The maximum cost of a cube that supports the goal, or supports a cube that the goal uses.
pub const MAX_COST_NEAR_GOAL: usize = 20;

/// Skeletons are drawn from this many facts of a counterexample.
const MAX_FACTS: usize = 24;
const MAX_ATOMS: usize = 3;

/// The maximum effort for one cube. A *visit* is the effort of looking at one row, and other
/// operations are charged an estimate in the same unit.
const MAX_VISITS: u64 = 24_000_000;
const VISITS_PER_WORK: u64 = 32;

/// Returns the maximum cost of a cube that helps to prove `supported`. A simple cube that needs a
/// complicated one is probably false, in states that the simulation has missed.
pub fn max_cost_to_support(supported: &Cube) -> usize {
    const SLACK: usize = 6;
    const ALWAYS_ALLOWED: usize = 17;
    let atoms = ATOM_COST * supported.present.len() + NEGATION_COST * supported.absent.len();
    (atoms + SLACK).max(ALWAYS_ALLOWED)
}

/// A state of a counterexample, which a cube should exclude.
pub struct BadState<'o> {
    pub facts: NumericFacts,
    /// The tables whose missing facts may be what makes it a counterexample.
    pub absence_matters: BTreeSet<RelationAspect>,
    /// `None` for the reachable state of the obligation. For its *reordered* state, which results
    /// from applying updates in another order, the predicates that encode this state.
    pub reordered: Option<&'o EncodedFacts>,
}

/// A fact of a [`BadState`].
#[derive(Clone, Copy)]
struct BadFact<'b> {
    table: RelationAspect,
    values: &'b [i64],
}

/// Some facts of a bad state, and what is known about the cubes that have them as positive atoms.
struct Skeleton<'b> {
    state: &'b BadState<'b>,
    /// Each column has a variable of its own.
    atoms: Cube,
    /// The values of these variables in the bad state.
    binding: Vec<i64>,
    cost: usize,
    /// Whether `conditions` is filled in, which happens when the skeleton is first tried.
    is_prepared: bool,
    /// The conditions that are true in the bad state, the cheapest first.
    conditions: Vec<Condition>,
    /// For some simulated matches, the sorted indices of the conditions that they violate. A cube
    /// needs a condition from each of these sets. The smallest set comes first.
    sets_to_hit: Vec<Vec<usize>>,
}

impl<'b> Skeleton<'b> {
    fn new(rules: &ClausalProgram, state: &'b BadState<'b>, facts: &[BadFact<'_>]) -> Self {
        let mut atoms = Cube::default();
        let mut binding = Vec::new();
        for fact in facts {
            let variables = binding.len()..binding.len() + fact.values.len();
            atoms.present.push((fact.table, variables.map(Operand::Variable).collect()));
            binding.extend(fact.values);
        }
        Skeleton {
            state,
            cost: cost_of_atoms(rules, &atoms),
            atoms,
            binding,
            is_prepared: false,
            conditions: Vec::new(),
            sets_to_hit: Vec::new(),
        }
    }

    /// Returns the cube with the conditions that have these indices.
    fn cube_with(&self, chosen: &[usize]) -> Cube {
        let mut cube = self.atoms.clone();
        for &index in chosen {
            let literal = &self.conditions[index].literal;
            cube.tests.extend_from_slice(&literal.tests);
            cube.absent.extend_from_slice(&literal.absent);
        }
        cube
    }
}

fn cost_of_atoms(rules: &ClausalProgram, atoms: &Cube) -> usize {
    let mut cost = 0;
    let mut has_role = false;
    for (aspect, predicate) in cubes::tables(atoms) {
        // Only the first role is cheap, or roles would pad known cubes into many useless variants.
        if is_role(rules, predicate) && !has_role {
            has_role = true;
            cost += ROLE_COST;
        } else if aspect == Aspect::Kept && !rules.has_state(predicate) {
            cost += VIEW_COST;
        } else {
            cost += ATOM_COST;
        }
    }
    cost
}

fn skeletons<'b>(rules: &ClausalProgram, state: &'b BadState<'b>) -> Vec<Skeleton<'b>> {
    // The reverse order ends with static facts and history, so `MAX_FACTS` drops these first.
    let facts = state.facts.rows.iter().rev().flat_map(|(&table, rows)| {
        rows.iter().map(move |row| BadFact { table, values: &row.values })
    });
    let mut subsets = vec![Vec::new()];
    for fact in facts.take(MAX_FACTS) {
        let extensible = subsets.iter().filter(|subset| subset.len() < MAX_ATOMS);
        let extended: Vec<_> = extensible.map(|subset| [&subset[..], &[fact]].concat()).collect();
        subsets.extend(extended);
    }

    // There would be too many triples if unrelated facts were combined.
    subsets.retain(|subset| match subset[..] {
        [] => false,
        [first, second, third] => are_connected(rules, [first, second, third]),
        _ => true,
    });
    subsets.iter().map(|subset| Skeleton::new(rules, state, subset)).collect()
}

/// Whether each of three facts shares a value with another one, in columns of the same class.
fn are_connected(rules: &ClausalProgram, facts: [BadFact<'_>; 3]) -> bool {
    let [a, b, c] = &facts.map(|fact| {
        let classes = rules.columns(fact.table).into_iter().map(|(class, _)| class);
        BTreeSet::from_iter(classes.zip(fact.values))
    });
    let pairs = [(a, b), (b, c), (c, a)];
    pairs.iter().filter(|(left, right)| !left.is_disjoint(right)).count() >= 2
}

/// A branch of the search for a hitting set, as indices of conditions.
#[derive(Default)]
struct Selection {
    chosen: Vec<usize>,
    /// The conditions for which earlier branches have covered every cube that has them.
    exhausted: Vec<usize>,
}

/// The search for one cube.
pub struct Generalizer<'g> {
    rules: &'g ClausalProgram,
    /// The simulated states. One that has refuted a cube moves to the front, since it will probably
    /// refute more.
    samples: Vec<&'g NumericFacts>,
    is_wanted: &'g dyn Fn(&Cube, &BadState<'_>) -> bool,
    visits: u64,
}

impl<'g> Generalizer<'g> {
    /// Prepares a search for a cube that none of the `samples` matches, and that `is_wanted`
    /// accepts for the bad state that it comes from.
    pub fn new(
        rules: &'g ClausalProgram,
        samples: Vec<&'g NumericFacts>,
        is_wanted: &'g dyn Fn(&Cube, &BadState<'_>) -> bool,
    ) -> Self {
        Generalizer { rules, samples, is_wanted, visits: 0 }
    }

    /// Returns the effort so far, in the prover's units of work.
    pub fn work(&self) -> u64 {
        self.visits / VISITS_PER_WORK
    }

    /// Returns the cheapest cube that excludes one of the `states`, along with that state.
    pub fn cheapest_cube<'b>(
        &mut self,
        states: &'b [BadState<'b>],
        max_cost: usize,
        budget: &Budget,
    ) -> Option<(Cube, &'b BadState<'b>)> {
        let mut skeletons: Vec<Skeleton<'b>> =
            states.iter().flat_map(|state| skeletons(self.rules, state)).collect();
        for cost in ATOM_COST..=max_cost {
            for skeleton in skeletons.iter_mut().filter(|skeleton| skeleton.cost <= cost) {
                if self.visits > MAX_VISITS || budget.check().is_err() {
                    return None;
                }
                if !skeleton.is_prepared {
                    self.prepare(skeleton);
                }
                let cost_left = cost - skeleton.cost;
                if let Some(cube) = self.extend(skeleton, &mut Selection::default(), cost_left) {
                    return Some((cube, skeleton.state));
                }
            }
        }
        None
    }

    fn prepare(&mut self, skeleton: &mut Skeleton<'_>) {
        let mut conditions = conditions::candidates(self.rules, &skeleton.atoms, skeleton.state);
        self.visits += 32 * conditions.len() as u64;

        let facts = &skeleton.state.facts;
        conditions.retain(|condition| facts.satisfies(&condition.literal, &skeleton.binding));
        conditions.sort_by_key(|condition| condition.cost);
        skeleton.conditions = conditions;
        skeleton.is_prepared = true;
    }

    /// Adds conditions that cost exactly `cost_left` to a selection, so that no sample matches.
    fn extend(
        &mut self,
        skeleton: &mut Skeleton<'_>,
        selection: &mut Selection,
        cost_left: usize,
    ) -> Option<Cube> {
        self.visits += 4 + skeleton.sets_to_hit.len() as u64;
        if self.visits > MAX_VISITS {
            return None;
        }

        let is_hit =
            |set: &[usize]| selection.chosen.iter().any(|index| set.binary_search(index).is_ok());
        let Some(missed_set) = skeleton.sets_to_hit.iter().find(|set| !is_hit(set)).cloned() else {
            // A cheaper cube belongs to an earlier iteration.
            return if cost_left == 0 { self.try_cube(skeleton, &selection.chosen) } else { None };
        };

        let exhausted_before = selection.exhausted.len();
        for index in missed_set {
            let cost = skeleton.conditions[index].cost;
            if cost > cost_left {
                break;
            }
            if selection.exhausted.contains(&index) {
                continue;
            }
            selection.chosen.push(index);
            if let Some(cube) = self.extend(skeleton, selection, cost_left - cost) {
                return Some(cube);
            }
            selection.chosen.pop();
            selection.exhausted.push(index);
        }
        selection.exhausted.truncate(exhausted_before);
        None
    }

    /// Returns the cube with the chosen conditions, if it is wanted and no sample matches it.
    fn try_cube(&mut self, skeleton: &mut Skeleton<'_>, chosen: &[usize]) -> Option<Cube> {
        let cube = skeleton.cube_with(chosen);
        let mut matcher = CubeMatcher::new(&cube);
        let matching = self.samples.iter().position(|sample| matcher.matches(sample));
        self.visits += 64 + matcher.visits;
        if let Some(index) = matching {
            self.learn_from_match(skeleton, self.samples[index], &matcher.binding);
            self.samples[..=index].rotate_right(1);
            return None;
        }

        // A cube of static facts alone is rejected, because some instance may combine these facts
        // although no sample does.
        let is_static = |(_, predicate): RelationAspect| {
            self.rules.predicates[predicate].time == TimeDomain::Static
        };
        if cubes::tables(&cube).all(is_static) {
            return None;
        }
        let cube = cubes::normalized(cube);
        if (self.is_wanted)(&cube, skeleton.state) { Some(cube) } else { None }
    }

    /// Notes that each cube with this skeleton needs a condition that a simulated match violates.
    fn learn_from_match(
        &mut self,
        skeleton: &mut Skeleton<'_>,
        sample: &NumericFacts,
        binding: &[i64],
    ) {
        self.visits += 4 * skeleton.conditions.len() as u64;
        let is_violated = |condition: &Condition| !sample.satisfies(&condition.literal, binding);
        let violated: Vec<usize> = skeleton.conditions.iter().positions(is_violated).collect();
        let position = skeleton.sets_to_hit.partition_point(|set| set.len() <= violated.len());
        skeleton.sets_to_hit.insert(position, violated);
    }
}
