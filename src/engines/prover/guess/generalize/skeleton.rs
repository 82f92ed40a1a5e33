//! Chooses the positive atoms of a guessed cube among the facts of a counterexample.

use super::conditions::{MEMBER_COST, ROLE_COST};
use super::prices::Prices;
use super::{BadState, is_recursion, max_routine_conditions};
use crate::context::Context;
use crate::cubes::{self, Aspect, Cube, Destructor, Operand, RelationAspect};
use crate::guess::{StateScope, Vocabulary};
use crate::translate::{ClassIndex, ClausalProgram, STAMP, ValuePart};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// The cost of an atom, and of one that reads a view instead of stored facts.
pub(super) const ATOM_COST: usize = 4;
const VIEW_COST: usize = 6;

/// The further cost of a cube that holds only at rest. An invariant also serves other queries.
const AT_REST_COST: usize = 4;

/// The further cost of atoms that all read static views. These have many laws, of which a proof
/// needs few.
const STATIC_COST: usize = 4;

/// The further cost of a view that reads a recursive one. Only the latter allows an induction.
const ABOVE_RECURSION_COST: usize = 1;

/// Single atoms and pairs are drawn from this many facts.
const MAX_FACTS_FOR_PAIRS: usize = 64;

/// A fact of a [`BadState`].
#[derive(Clone, Copy)]
struct BadFact<'b> {
    table: RelationAspect,
    values: &'b [i64],
    /// A column with a set, and one of its members.
    member: Option<(usize, i64)>,
}

/// Some facts of a bad state, as the atoms of a cube.
pub(super) struct Skeleton {
    /// Equal values of one class have the same variable. The variables are 0, 1, 2, and so on.
    pub atoms: Cube,
    /// The class of each variable, and its value in the bad state.
    values: Vec<(ClassIndex, i64)>,
    pub cost: usize,
}

impl Skeleton {
    fn new(rules: &ClausalProgram, state: &BadState<'_>, facts: &[BadFact<'_>]) -> Self {
        let mut skeleton = Skeleton { cost: 0, atoms: Cube::default(), values: Vec::new() };
        for fact in facts {
            let columns = rules.columns(fact.table);
            let mut row = Vec::new();
            for (&(class, _), &value) in columns.iter().zip(fact.values) {
                let mut variable = skeleton.variable(class, value);
                // If an atom has the same value twice, that is nearly always a coincidence. But a
                // node often has a row about itself.
                let is_field = row.len() < rules[fact.table.1].sorts.len();
                let is_repeated = is_field && row.contains(&variable) && row[0] != variable;
                let is_hidden = class == STAMP && !state.compares_stamps;
                if is_repeated || (is_hidden && skeleton.has(variable)) {
                    variable = skeleton.new_variable(class, value);
                }
                row.push(variable);
            }
            if let Some((column, member)) = fact.member
                && let Some((class, _)) =
                    rules.inner_column(columns[column].0, ValuePart::SetElement)
            {
                let member = skeleton.variable(class, member);
                skeleton.atoms.patterns.push((Destructor::Member, vec![row[column], member]));
            }
            skeleton.atoms.present.push((fact.table, row));
        }

        skeleton.cost =
            cost_of_atoms(rules, &skeleton.atoms) + MEMBER_COST * skeleton.atoms.patterns.len();
        if state.scope == StateScope::AtRest {
            skeleton.cost += AT_REST_COST;
        }
        let is_derived =
            |fact: &BadFact<'_>| rules[fact.table.1].is_static() && !rules[fact.table.1].is_input();
        if facts.iter().all(is_derived) && !state.is_simulated {
            skeleton.cost += STATIC_COST;
        }
        skeleton.add_fields(rules, state);
        skeleton
    }

    /// Returns the values of its variables in the bad state.
    pub(super) fn binding(&self) -> Vec<Option<i64>> {
        self.values.iter().map(|&(_, value)| Some(value)).collect()
    }

    fn has(&self, variable: Operand) -> bool {
        self.atoms.present.iter().any(|(_, row)| row.contains(&variable))
    }

    /// Returns the variable that stands for a value.
    fn variable(&mut self, class: ClassIndex, value: i64) -> Operand {
        match self.values.iter().position(|&known| known == (class, value)) {
            Some(known) => Operand::Variable(known),
            None => self.new_variable(class, value),
        }
    }

    fn new_variable(&mut self, class: ClassIndex, value: i64) -> Operand {
        self.values.push((class, value));
        Operand::Variable(self.values.len() - 1)
    }

    /// Gives the fields of its tuples variables too.
    fn add_fields(&mut self, rules: &ClausalProgram, state: &BadState<'_>) {
        for (tuple, (class, value)) in self.values.clone().into_iter().enumerate() {
            let Some(row) = state.facts.parts_of(Destructor::Fields, value).first() else {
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

/// Returns the skeletons for a state, perhaps only those of routine cubes.
pub(super) fn skeletons(
    context: &Context<'_>,
    rules: &ClausalProgram,
    state: &BadState<'_>,
    is_routine: bool,
    max_cost: usize,
) -> Vec<Skeleton> {
    // The reverse order ends with static facts and history, so the limits drop these first.
    let facts = state.core.rows.iter().rev().flat_map(|(&table, rows)| {
        rows.iter().flat_map(move |row| {
            with_members(rules, state, BadFact { table, values: &row.values, member: None })
        })
    });
    let facts = Vec::from_iter(facts.take(MAX_FACTS_FOR_PAIRS));

    let mut subsets = Vec::from_iter(facts.iter().map(|&fact| vec![fact]));
    subsets.extend(facts.iter().copied().combinations(2));
    if state.vocabulary == Vocabulary::Free && !is_routine && max_cost > 3 * ATOM_COST {
        let triples =
            facts.iter().copied().take(Prices::of(context).facts_for_triples).array_combinations();
        subsets
            .extend(triples.filter(|&triple| are_connected(rules, state, triple)).map(Vec::from));
    }
    // At rest, only an induction on a recursive view can say more than the invariant does.
    if state.scope == StateScope::AtRest {
        subsets.retain(|subset| subset.iter().any(|fact| is_recursion(context, fact.table)));
    }

    let mut skeletons = Vec::from_iter(subsets.iter().map(|it| Skeleton::new(rules, state, it)));
    if state.is_simulated {
        let mut above = BTreeSet::from_iter(facts.iter().map(|fact| fact.table));
        above.retain(|&table| is_above_recursion(context, table));
        for Skeleton { atoms, cost, .. } in &mut skeletons {
            *cost +=
                ABOVE_RECURSION_COST * cubes::tables(atoms).filter(|it| above.contains(it)).count();
        }
    }
    if is_routine {
        skeletons.retain(|skeleton| max_routine_conditions(context, &skeleton.atoms).is_some());
    }
    skeletons
}

fn is_above_recursion(context: &Context<'_>, table @ (aspect, view): RelationAspect) -> bool {
    let reads_recursion = |read| is_recursion(context, (aspect, read));
    aspect == Aspect::Plain
        && !is_recursion(context, table)
        && context.structure.cone([view]).into_iter().any(reads_recursion)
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

/// Whether each of three facts shares a value with another one, in columns of the same class, or
/// is the only one of a stored table, such as a cursor. There would be too many other triples.
fn are_connected(rules: &ClausalProgram, state: &BadState<'_>, facts: [BadFact<'_>; 3]) -> bool {
    let [a, b, c] = &facts.map(|fact| {
        let classes = rules.columns(fact.table).into_iter().map(|(class, _)| class);
        BTreeSet::from_iter(classes.zip(fact.values))
    });
    let pairs = [(a, b), (b, c), (c, a)];
    let joins = pairs.iter().filter(|(left, right)| !left.is_disjoint(right)).count();
    let is_single = |fact: &BadFact<'_>| {
        fact.table.0 == Aspect::Kept && state.facts.rows_of(fact.table).len() == 1
    };
    joins + usize::from(facts.iter().any(is_single)) >= 2
}
