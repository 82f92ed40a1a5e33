//! Generalizes a counterexample to a *cube*, or conjunction of literals: the simplest one that the
//! counterexample matches and no simulated state does. The result is only a guess, which a proof
//! must still confirm.
//!
//! The positive atoms of the cube, its *skeleton*, are up to three facts of the counterexample,
//! with a variable for each value. To these it adds some [*conditions*](conditions): comparisons
//! and negated atoms that are true of those facts. If a simulated state matches the cube so far,
//! this match violates some other conditions, and one of those must be added. So this is an
//! *implicit hitting set* problem, whose sets are found on demand. Each literal has a *cost*, and
//! iterative deepening finds the cheapest solution.
//!
//! For example, the facts `vote(#a, x)` and `vote(#a, y)` give the skeleton
//! `vote(#N, V), vote(#N, W)`. Any simulated vote matches both atoms at once, which calls for the
//! condition `V != W`. Finally we try to give each atom a node of its own, but a state in which a
//! and b vote differently refutes that. So the resulting cube forbids that a node votes twice.

mod conditions;

use super::Vocabulary;
use crate::cubes::{
    self, Aspect, Cube, CubeMatcher, Destructor, NumericFacts, Operand, RelationAspect,
};
use crate::encoding::EncodedFacts;
use crate::translate::{ClassIndex, ClausalProgram, STAMP, ValuePart};
use conditions::Condition;
use dedalus::program::Comparator;
use itertools::Itertools as _;
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The cost of an atom, of one that reads a view instead of stored facts, and of a negated one.
const ATOM_COST: usize = 4;
const VIEW_COST: usize = 6;
const NEGATION_COST: usize = 3;

/// The cost of `X in S`.
const MEMBER_COST: usize = 2;

/// The cost of saying that a node has a role, or lacks it. Most proofs need such type invariants,
/// and they are easy to prove.
const ROLE_COST: usize = 2;

/// The maximum cost of a cube that supports the goal, or supports a cube that the goal uses.
pub(crate) const MAX_COST_NEAR_GOAL: usize = 22;

/// Skeletons are drawn from this many facts of a counterexample, or from more if they are pairs.
const MAX_FACTS: usize = 24;
const MAX_ATOMS: usize = 3;

/// The maximum effort for one cube. A *visit* is the effort of looking at one row, and other
/// operations are charged an estimate in the same unit.
const MAX_VISITS: u64 = 40_000_000;
const VISITS_PER_WORK: u64 = 32;

/// Returns the maximum cost of a cube that helps to prove `supported`. A simple cube that needs a
/// complicated one is probably false, in states that the simulation has missed.
pub(crate) fn max_cost_to_support(supported: &Cube) -> usize {
    const SLACK: usize = 9;
    const ALWAYS_ALLOWED: usize = 17;
    let atoms = ATOM_COST * supported.present.len() + NEGATION_COST * supported.absent.len();
    (atoms + SLACK).max(ALWAYS_ALLOWED)
}

/// A state of a counterexample, which a cube should exclude.
pub(crate) struct BadState<'o> {
    pub facts: NumericFacts,
    /// The tables whose missing facts may be what makes it a counterexample.
    pub absence_matters: BTreeSet<RelationAspect>,
    /// Whether a cube may compare the positions at which messages were sent.
    pub compares_stamps: bool,
    pub vocabulary: Vocabulary,
    /// `None` for the reachable state of the obligation. For its *reordered* state, which results
    /// from applying updates in another order, the predicates that encode this state.
    pub reordered: Option<&'o EncodedFacts>,
}

/// A fact of a [`BadState`].
#[derive(Clone, Copy)]
struct BadFact<'b> {
    table: RelationAspect,
    values: &'b [i64],
    /// A column with a set, and one of its members.
    member: Option<(usize, i64)>,
}

/// Some facts of a bad state, and what is known about the cubes that have them as positive atoms.
struct Skeleton<'b> {
    state: &'b BadState<'b>,
    /// Equal values of one class have the same variable.
    atoms: Cube,
    /// The class of each variable, and its value in the bad state.
    values: Vec<(ClassIndex, i64)>,
    /// The number of variables, including those that only a condition has.
    variable_count: usize,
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
        let mut skeleton = Skeleton {
            state,
            cost: 0,
            atoms: Cube::default(),
            values: Vec::new(),
            variable_count: 0,
            is_prepared: false,
            conditions: Vec::new(),
            sets_to_hit: Vec::new(),
        };
        for fact in facts {
            let classes =
                Vec::from_iter(rules.columns(fact.table).into_iter().map(|(class, _)| class));
            let row = Vec::from_iter(
                classes
                    .iter()
                    .zip(fact.values)
                    .map(|(&class, &value)| skeleton.variable(class, value)),
            );
            if let Some((column, member)) = fact.member
                && let Some((class, _)) = rules.inner_column(classes[column], ValuePart::SetElement)
            {
                let member = skeleton.variable(class, member);
                skeleton.atoms.patterns.push((Destructor::Member, vec![row[column], member]));
            }
            skeleton.atoms.present.push((fact.table, row));
        }
        skeleton.cost =
            cost_of_atoms(rules, &skeleton.atoms) + MEMBER_COST * skeleton.atoms.patterns.len();
        skeleton
    }

    /// Returns the variable that stands for a value.
    fn variable(&mut self, class: ClassIndex, value: i64) -> Operand {
        let is_shared = class != STAMP || self.state.compares_stamps;
        if is_shared
            && let Some(known) = self.values.iter().position(|&known| known == (class, value))
        {
            return Operand::Variable(known);
        }
        self.values.push((class, value));
        Operand::Variable(self.values.len() - 1)
    }

    /// Gives the fields of its tuples variables too.
    fn add_fields(&mut self, rules: &ClausalProgram) {
        for (tuple, (class, value)) in self.values.clone().into_iter().enumerate() {
            let Some(row) = self.state.facts.parts_of(Destructor::Fields, value).first() else {
                continue;
            };
            let fields = &row.values[1..];
            let columns = ValuePart::read_by(Destructor::Fields, fields.len())
                .into_iter()
                .map(|part| rules.inner_column(class, part));
            let Some(columns) = columns.collect::<Option<Vec<_>>>() else { continue };

            let mut pattern = vec![Operand::Variable(tuple)];
            pattern.extend(
                columns
                    .into_iter()
                    .zip(fields)
                    .map(|((class, _), &field)| self.variable(class, field)),
            );
            self.atoms.patterns.push((Destructor::Fields, pattern));
        }
    }

    /// Returns the cube with the conditions that have these indices.
    fn cube_with(&self, chosen: &[usize]) -> Cube {
        let mut cube = self.atoms.clone();
        for &index in chosen {
            cube.conjoin(self.conditions[index].literal.clone());
        }
        cube
    }
}

fn cost_of_atoms(rules: &ClausalProgram, atoms: &Cube) -> usize {
    let mut cost = 0;
    let mut has_role = false;
    for (aspect, predicate) in cubes::tables(atoms) {
        // Only the first role is cheap, or roles would pad known cubes into many useless variants.
        if rules.is_role(predicate) && !has_role {
            has_role = true;
            cost += ROLE_COST;
        } else if aspect == Aspect::Kept && !rules.is_stored(predicate) {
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
        rows.iter().flat_map(move |row| {
            with_members(rules, state, BadFact { table, values: &row.values, member: None })
        })
    });
    let (max_facts, max_atoms) = match state.vocabulary {
        Vocabulary::Free => (MAX_FACTS, MAX_ATOMS),
        Vocabulary::History => (3 * MAX_FACTS, 2),
    };
    let mut subsets = vec![Vec::new()];
    for fact in facts.take(max_facts) {
        let extensible = subsets.iter().filter(|subset| subset.len() < max_atoms);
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

/// Returns a fact, and a variant of it for each member of each of its sets.
fn with_members<'b>(
    rules: &ClausalProgram,
    state: &BadState<'_>,
    fact: BadFact<'b>,
) -> Vec<BadFact<'b>> {
    let mut variants = vec![fact];
    for (column, (class, _)) in rules.columns(fact.table).into_iter().enumerate() {
        if rules.inner_column(class, ValuePart::SetElement).is_some() {
            let members = state.facts.parts_of(Destructor::Member, fact.values[column]);
            variants.extend(
                members.iter().map(|row| BadFact { member: Some((column, row.values[1])), ..fact }),
            );
        }
    }
    variants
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
pub(crate) struct Generalizer<'g> {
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
    pub(crate) fn new(
        rules: &'g ClausalProgram,
        samples: Vec<&'g NumericFacts>,
        is_wanted: &'g dyn Fn(&Cube, &BadState<'_>) -> bool,
    ) -> Self {
        Generalizer { rules, samples, is_wanted, visits: 0 }
    }

    /// Returns the effort so far, in the prover's units of work.
    pub(crate) fn work(&self) -> u64 {
        self.visits / VISITS_PER_WORK
    }

    /// Returns the cheapest cube that excludes one of the `states`, along with that state.
    pub(crate) fn cheapest_cube<'b>(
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
        skeleton.add_fields(self.rules);
        let (mut conditions, variable_count) =
            conditions::candidates(self.rules, &skeleton.atoms, skeleton.state);
        skeleton.variable_count = variable_count;
        let mut binding = Vec::from_iter(skeleton.values.iter().map(|&(_, value)| Some(value)));
        binding.resize(variable_count, None);
        self.visits += 32 * conditions.len() as u64;

        let facts = &skeleton.state.facts;
        conditions.retain(|condition| facts.satisfies(&condition.literal, &mut binding));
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
        let is_affordable = |&index: &usize| skeleton.conditions[index].cost <= cost_left;
        let missed_sets = skeleton.sets_to_hit.iter().filter(|set| !is_hit(set));
        let options = missed_sets.map(|set| &set[..set.partition_point(is_affordable)]);
        let Some(missed_set) = options.min_by_key(|set| set.len()).map(<[usize]>::to_vec) else {
            // A cheaper cube belongs to an earlier iteration.
            return if cost_left == 0 { self.try_cube(skeleton, &selection.chosen) } else { None };
        };

        let exhausted_before = selection.exhausted.len();
        for index in missed_set {
            let cost = skeleton.conditions[index].cost;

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
        // Renumbering the wildcards keeps the binding short.
        let cube = cubes::with_dense_wildcards(cube);
        if let Some((sample, binding)) = self.find_match(&cube) {
            self.learn_from_match(skeleton, sample, binding);
            return None;
        }

        // A cube of static facts alone is rejected, because some instance may combine these facts
        // although no sample does.
        let is_static = |(_, predicate): RelationAspect| self.rules[predicate].is_static();
        if cubes::tables(&cube).all(is_static) {
            return None;
        }
        let cube = cubes::normalized(self.relaxed(cubes::normalized(cube)));
        (!self.is_special_case(&cube) && (self.is_wanted)(&cube, skeleton.state)).then_some(cube)
    }

    /// Whether an atom has the same value twice, other than a node. That is nearly always a
    /// coincidence of a small counterexample.
    fn is_special_case(&self, cube: &Cube) -> bool {
        cube.present.iter().any(|(table, row)| {
            let values = row
                .iter()
                .zip(self.rules.columns(*table))
                .filter(|(_, (class, _))| *class != self.rules.node_class);
            !values.filter_map(|(operand, _)| operand.variable()).all_unique()
        })
    }

    /// Returns a sample that matches a cube, with the binding.
    fn find_match(&mut self, cube: &Cube) -> Option<(&'g NumericFacts, Vec<Option<i64>>)> {
        let mut matcher = CubeMatcher::new(cube);
        let matching = self.samples.iter().position(|sample| matcher.matches(sample));
        self.visits += 64 + matcher.visits;
        self.samples[..=matching?].rotate_right(1);
        Some((self.samples[0], matcher.binding))
    }

    /// Two values of the bad state may be equal by coincidence. So this gives each occurrence of a
    /// variable a new one, unless a sample then matches. A number may keep one half of the
    /// equation.
    fn relaxed(&mut self, mut cube: Cube) -> Cube {
        for occurrence in (0..cube.bound_variables().count()).rev() {
            let bound = Vec::from_iter(cube.bound_variables());
            let old = bound[occurrence];
            let new = cube.variables().into_iter().max().unwrap_or(0) + 1;
            let mut separated = cube.clone();
            *separated.variables_mut()[occurrence] = new;
            let is_taken_apart =
                cube.patterns.iter().any(|(_, row)| row[0] == Operand::Variable(old));
            let is_repeated = bound.iter().filter(|&&variable| variable == old).count() > 1;
            if !is_repeated || is_taken_apart {
                continue;
            }
            let Some(columns) = cubes::variable_columns(&separated, self.rules) else {
                continue;
            };

            let mut candidates = vec![separated.clone()];
            if self.rules.numbers.contains(&columns[&old].0) {
                for (left, right) in [(old, new), (new, old)] {
                    let mut ordered = separated.clone();
                    ordered.tests.push((
                        Comparator::Le,
                        Operand::Variable(left),
                        Operand::Variable(right),
                    ));
                    candidates.push(ordered);
                }
            }
            if let Some(stronger) =
                candidates.into_iter().find(|candidate| self.find_match(candidate).is_none())
            {
                cube = stronger;
            }
        }
        cube
    }

    /// Notes that each cube with this skeleton needs a condition that a simulated match violates.
    fn learn_from_match(
        &mut self,
        skeleton: &mut Skeleton<'_>,
        sample: &NumericFacts,
        mut binding: Vec<Option<i64>>,
    ) {
        binding.resize(skeleton.variable_count, None);
        self.visits += 4 * skeleton.conditions.len() as u64;
        let is_violated =
            |condition: &Condition| !sample.satisfies(&condition.literal, &mut binding);
        let violated: Vec<usize> = skeleton.conditions.iter().positions(is_violated).collect();
        let position = skeleton.sets_to_hit.partition_point(|set| set.len() <= violated.len());
        skeleton.sets_to_hit.insert(position, violated);
    }
}
