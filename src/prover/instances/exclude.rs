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
    /// Returns a declaration that excludes both instances, such as
    /// `assume never leader(#N), leader(#N2), N != N2;`.
    ///
    /// Pass a counterexample both before and after shrinking. An assumption that only the shrunk
    /// one violates would not help.
    pub fn assumption_excluding(&self, instances: [&GeneratedInstance; 2]) -> Option<String> {
        let unwanted = instances.map(|instance| &instance.program);
        let is_violated = |id, find_violation: FindViolation| {
            unwanted.iter().all(|instance| find_violation(instance, id).is_some())
        };

        let single = self.satisfying_relations(RelationKind::Event, why_not_once);
        if let Some(id) = single.into_iter().find(|&id| is_violated(id, why_not_once)) {
            return Some(format!("assume once {};", self.program.relation(id).name));
        }
        let shared = self.shared_by_own_nodes();
        if let Some(id) = shared.into_iter().find(|&id| is_violated(id, why_not_shared)) {
            return Some(format!("assume shared {};", self.program.relation(id).name));
        }
        let Some(cube) = self.separating_cube(unwanted) else { return self.lower_bound(unwanted) };
        Some(format!("assume never {};", cubes::show(&cube, &self.program, &self.rules)))
    }

    /// Returns the instance in which all nodes have each fact of the relations that they share in
    /// the program's own instance. Returns `None` if that changes nothing, or is excluded.
    pub fn with_shared_facts(&self, instance: &GeneratedInstance) -> Option<GeneratedInstance> {
        let nodes = instance.nodes();
        let mut inputs = instance.inputs.clone();
        let shared = self.shared_by_own_nodes();
        for input in instance.inputs.iter().filter(|input| shared.contains(&input.fact.relation)) {
            inputs.extend(nodes.iter().map(|&node| input.at_node(node)));
        }
        if inputs == instance.inputs { None } else { self.build(&nodes, inputs) }
    }

    /// Returns the assumption that a column is not negative, or else that it is positive, if it is
    /// in the program's own instance but in none of the `unwanted` ones.
    fn lower_bound(&self, unwanted: [&Program; 2]) -> Option<String> {
        for (bound, input) in [0, 1].into_iter().cartesian_product(&self.relations) {
            let relation = self.program.relation(input.id);
            for column in 0..relation.arity {
                let is_below =
                    |instance| least_integer(instance, input.id, column).map(|least| least < bound);
                if is_below(&self.program) == Some(false)
                    && unwanted.map(is_below) == [Some(true); 2]
                {
                    let mut terms = vec!["_"; relation.arity];
                    terms[column] = "X";
                    let location =
                        if self.program.spelling == Spelling::FirstColumn { "_" } else { "#_" };
                    return Some(format!(
                        "assume never {}({location}, {}), X < {bound};",
                        relation.name,
                        terms.join(", ")
                    ));
                }
            }
        }
        None
    }

    /// Returns the inputs of which all nodes have the same facts in the program's own
    /// instance. A single node shares everything, which says nothing about the author's intent.
    fn shared_by_own_nodes(&self) -> Vec<RelationId> {
        if self.program.nodes.len() < 2 {
            return Vec::new();
        }
        self.satisfying_relations(RelationKind::Static, why_not_shared)
    }

    /// Returns the inputs of a kind of which the program's own instance has facts, but no
    /// violation.
    fn satisfying_relations(&self, kind: RelationKind, why_not: FindViolation) -> Vec<RelationId> {
        let program = &self.program;
        let satisfies = |&id: &RelationId| {
            program.relation(id).kind == kind
                && program.facts.iter().any(|given| given.fact.relation == id)
                && why_not(program, id).is_none()
        };
        self.relations.iter().map(|relation| relation.id).filter(satisfies).collect()
    }

    /// Returns a cube with one or two atoms that the `unwanted` instances match, and the program's
    /// own does not.
    fn separating_cube(&self, unwanted: [&Program; 2]) -> Option<Cube> {
        let rules = &self.rules;
        let predicates = || self.relations.iter().map(|relation| predicate_of(relation.id));
        let with_one_atom =
            predicates().map(|predicate| cubes::any_fact(rules, (Aspect::Plain, predicate)));
        let with_two_atoms = predicates()
            .cartesian_product(predicates())
            .flat_map(|(first, second)| two_atom_cubes(rules, first, second))
            .sorted_by_key(rank);

        let allowed = self.given_facts(&self.program);
        let excluded = unwanted.map(|instance| self.given_facts(instance));
        with_one_atom.chain(with_two_atoms).find(|cube| {
            let mut matcher = CubeMatcher::new(cube);
            excluded.iter().all(|facts| matcher.matches(facts)) && !matcher.matches(&allowed)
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
