//! Suggests an assumption that the program's own instance satisfies, and another one does not. A
//! counterexample often has inputs that the author never intended, such as two leaders.

use super::samples::encode_fact;
use super::{GeneratedInstance, InstanceGenerator};
use crate::axioms::guess::two_atom_cubes;
use crate::induction::cubes::{self, CubeMatcher, NumericFacts};
use crate::translate::rules::predicate_of;
use dedalus::program::cube::{Aspect, Cube};
use dedalus::program::{Program, RelationId, RelationKind, Spelling};
use itertools::Itertools as _;
use semantics::assumptions::{why_not_once, why_not_shared};

/// Says how an instance violates an assumption about a relation, if it does.
type FindViolation = fn(&Program, RelationId) -> Option<String>;

impl InstanceGenerator {
    /// Returns a declaration that excludes an instance, such as
    /// `assume never leader(#N), leader(#N2), N != N2;`.
    pub fn assumption_excluding(&self, instance: &GeneratedInstance) -> Option<String> {
        let unwanted = &instance.program;
        if let Some(event) = self.separating_relation(unwanted, RelationKind::Event, why_not_once) {
            return Some(format!("assume once {event};"));
        }
        // A single node shares everything, which says nothing about the author's intent.
        if self.program.nodes.len() > 1
            && let Some(relation) =
                self.separating_relation(unwanted, RelationKind::Static, why_not_shared)
        {
            return Some(format!("assume shared {relation};"));
        }
        let Some(cube) = self.separating_cube(unwanted) else { return self.positivity(unwanted) };
        Some(format!("assume never {};", cubes::show(&cube, &self.program, &self.rules)))
    }

    /// Returns the assumption that a column is positive, if it is in the program's own instance but
    /// not in `unwanted`.
    fn positivity(&self, unwanted: &Program) -> Option<String> {
        for input in &self.relations {
            let relation = self.program.relation(input.id);
            for column in 0..relation.arity {
                let own = least_integer(&self.program, input.id, column);
                let other = least_integer(unwanted, input.id, column);
                if matches!((own, other), (Some(1..), Some(..=0))) {
                    let mut terms = vec!["_"; relation.arity];
                    terms[column] = "X";
                    let location =
                        if self.program.spelling == Spelling::FirstColumn { "_" } else { "#_" };
                    return Some(format!(
                        "assume never {}({location}, {}), X < 1;",
                        relation.name,
                        terms.join(", ")
                    ));
                }
            }
        }
        None
    }

    /// Returns the name of an input relation that has a violation in `unwanted`, whereas the
    /// program's own instance has facts of it but no violation.
    fn separating_relation(
        &self,
        unwanted: &Program,
        kind: RelationKind,
        find_violation: FindViolation,
    ) -> Option<&str> {
        let program = &self.program;
        let id = self.relations.iter().map(|relation| relation.id).find(|&id| {
            program.relation(id).kind == kind
                && program.facts.iter().any(|given| given.fact.relation == id)
                && find_violation(program, id).is_none()
                && find_violation(unwanted, id).is_some()
        })?;
        Some(&program.relation(id).name)
    }

    /// Returns a cube with one or two atoms that `unwanted` matches, and the program's own instance
    /// does not.
    fn separating_cube(&self, unwanted: &Program) -> Option<Cube> {
        let rules = &self.rules;
        let predicates = || self.relations.iter().map(|relation| predicate_of(relation.id));
        let with_one_atom =
            predicates().map(|predicate| cubes::any_fact(rules, (Aspect::Plain, predicate)));
        let with_two_atoms = predicates()
            .cartesian_product(predicates())
            .flat_map(|(first, second)| two_atom_cubes(rules, first, second))
            .sorted_by_key(rank);

        let allowed = self.given_facts(&self.program);
        let excluded = self.given_facts(unwanted);
        with_one_atom.chain(with_two_atoms).find(|cube| {
            let mut matcher = CubeMatcher::new(cube);
            matcher.matches(&excluded) && !matcher.matches(&allowed)
        })
    }

    fn given_facts(&self, instance: &Program) -> NumericFacts {
        let mut facts = NumericFacts::default();
        for given in &instance.facts {
            let (predicate, values) =
                encode_fact(instance, &self.rules, Some(given.node), &given.fact);
            facts.add((Aspect::Plain, predicate), values);
        }
        facts
    }
}

/// Returns the least integer that the given facts of a relation have in a column.
fn least_integer(program: &Program, relation: RelationId, column: usize) -> Option<i64> {
    let facts = program.facts.iter().filter(|given| given.fact.relation == relation);
    facts.filter_map(|given| given.fact.values[column].integer()).min()
}

/// What an assumption with two atoms says, the most natural kind first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Constraint {
    /// `never r(K, V), r(K, W), V != W`
    Key,
    /// `never p(X), notin q(X)`
    Inclusion,
    /// `never p(X), q(X)`
    Exclusion,
}

/// How natural an assumption is. The least rank is suggested.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    constraint: Constraint,
    /// Whether the atoms have neither a relation nor a variable in common.
    are_unrelated: bool,
    /// A stronger assumption excludes more instances.
    strength: isize,
}

/// Ranks a cube with two atoms.
fn rank(cube: &Cube) -> Rank {
    let atoms: Vec<_> = cube.atoms().collect();
    let (first_table, first_row) = atoms[0];
    let (second_table, second_row) = atoms[1];
    let shared = second_row.iter().filter(|variable| first_row.contains(variable)).count() as isize;

    let constraint = if !cube.absent.is_empty() {
        Constraint::Inclusion
    } else if first_table == second_table && !cube.tests.is_empty() {
        Constraint::Key
    } else {
        Constraint::Exclusion
    };
    // A shared variable gives the cube more matches if the second atom is negated, and otherwise
    // fewer.
    let strength = if constraint == Constraint::Inclusion { shared } else { -shared };
    Rank { constraint, are_unrelated: shared == 0 && first_table != second_table, strength }
}
