//! Lists the possible facts of small instances. Those for one network are its *universe*.
//!
//! Relations that nothing reads stay empty, because nothing depends on them. If rules use the
//! values of a column as locations, the column contains nodes. Otherwise, it contains the constants
//! that rules name there, and as many other values as the bounds allow. These are new symbols, or
//! 1, 2, … if rules compute with them.

use crate::small_instances::columns::{ColumnSorts, Sort, SortId};
use crate::small_instances::enumerate::Symmetry;
use crate::small_instances::{InstanceBounds, SmallInstancesError};
use dedalus::lattice::Lattice;
use dedalus::program::{Constant, Premise, Program, RelationId, RelationKind, Spelling};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of permutations under which instances are compared, which is 7!. If a sort (a
/// group of columns that share their values) would exceed this limit, its values are not exchanged.
const MAX_PERMUTATIONS: usize = 5040;

/// More values than this have too many permutations all by themselves.
const MAX_SYMMETRIC_VALUES: usize = 7;

/// The maximum number of possible facts, because sets of them are enumerated.
const MAX_FACTS: usize = 1 << 16;

/// The possible facts for one network.
pub(super) struct Universe {
    /// The declaration of the network, such as `nodes a, b;`.
    network: String,
    /// The text of each fact.
    facts: Vec<String>,
    /// The permutations of the facts that result from renaming nodes and values.
    pub symmetries: Vec<Symmetry>,
}

impl Universe {
    pub(super) fn fact_count(&self) -> u32 {
        self.facts.len() as u32
    }

    /// Returns the text of the instance with a set of facts.
    pub(super) fn instance_text(&self, set: &[u32]) -> String {
        let facts = set.iter().map(|&fact| &self.facts[fact as usize]);
        std::iter::once(&self.network).chain(facts).join(" ")
    }
}

/// Returns a universe for each number of nodes. Every network has the `required_nodes`.
///
/// # Errors
/// Returns an error if small instances cannot be searched.
pub(super) fn universes(
    program: &Program,
    required_nodes: &BTreeSet<String>,
    bounds: InstanceBounds,
) -> Result<Vec<Universe>, SmallInstancesError> {
    if !program.observers.is_empty() || !program.synchronous.is_empty() {
        return Err(SmallInstancesError::Observers);
    }
    if required_nodes.len() > bounds.nodes {
        return Err(SmallInstancesError::TooManyNodes);
    }

    let sorts = ColumnSorts::infer(program);
    let inputs = input_relations(program, &sorts, bounds)?;
    let mut taken_names = required_nodes.clone();
    taken_names.extend(sorts.constants().map(Constant::to_string));
    taken_names.extend(program.constants.keys().cloned());

    let mut domains = BTreeMap::new();
    for &sort in inputs.iter().flat_map(|input| &input.columns) {
        domains.insert(sort, Domain::of_values(sorts.get(sort), bounds.values, &taken_names));
    }

    let location = sorts.of_locations();
    let mut builder = UniverseBuilder { spelling: program.spelling, inputs, location, domains };
    let mut universes = Vec::new();
    for count in required_nodes.len().max(1)..=bounds.nodes {
        // The columns that have the sort of locations hold nodes, instead of the values above.
        let nodes = Domain::of_nodes(sorts.get(location), required_nodes, count, &taken_names);
        builder.domains.insert(location, nodes);
        universes.push(builder.build()?);
    }
    Ok(universes)
}

/// When an input fact holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Timing {
    Always,
    AtStep(usize),
}

/// A relation of which small instances have facts.
struct InputRelation<'p> {
    name: &'p str,
    columns: Vec<SortId>,
    /// The timings that its facts can have.
    timings: Vec<Timing>,
}

/// Returns the input relations that something reads, or an error if one needs compound values.
fn input_relations<'p>(
    program: &'p Program,
    sorts: &ColumnSorts,
    bounds: InstanceBounds,
) -> Result<Vec<InputRelation<'p>>, SmallInstancesError> {
    let mut inputs = Vec::new();
    for (id, relation) in RelationId::enumerate(&program.relations) {
        let is_built_in = relation.builtin || program.is_built_in(id);
        if !relation.is_edb() || is_built_in || !is_read(program, id) {
            continue;
        }

        let columns: Vec<_> =
            (0..relation.arity).map(|column| sorts.of_column(id, column)).collect();
        let has_plain_lattice =
            matches!(relation.lattice, None | Some(Lattice::Max | Lattice::Min));
        if !has_plain_lattice || columns.iter().any(|&sort| sorts.get(sort).is_compound()) {
            return Err(SmallInstancesError::Compound);
        }

        let timings = possible_timings(program, id, bounds);
        inputs.push(InputRelation { name: &relation.name, columns, timings });
    }
    Ok(inputs)
}

/// Returns whether a rule or a property reads a relation, or an assumption may need facts of it.
fn is_read(program: &Program, id: RelationId) -> bool {
    let may_be_required = program.premises.assumptions.iter().any(|(premise, _)| match premise {
        // Only a negated atom can make `assume never` demand a fact.
        Premise::Never(rule) => rule.negative.iter().any(|atom| atom.relation == id),
        Premise::Ring(_) | Premise::Shared(_) | Premise::Once(_) | Premise::Node(_) => false,
    });
    may_be_required
        || program.properties.iter().any(|property| property.relation == id)
        || program.rules.iter().any(|rule| rule.reads().any(|read| read == id))
}

fn possible_timings(program: &Program, id: RelationId, bounds: InstanceBounds) -> Vec<Timing> {
    let relation = program.relation(id);
    let steps = (1..=bounds.steps).map(Timing::AtStep);
    let also_has_static_facts = program.premises.lasting.contains(&id);
    match relation.kind {
        RelationKind::Event if also_has_static_facts => steps.chain([Timing::Always]).collect(),
        RelationKind::Event => steps.collect(),
        // It has a persistence rule, and counts as an input only if all its facts have `@1`.
        _ if relation.normalised => vec![Timing::AtStep(1)],
        _ => vec![Timing::Always],
    }
}

/// The values of one sort.
struct Domain {
    names: Vec<String>,
    /// How many of the first values are fixed. The others are interchangeable.
    fixed_count: usize,
}

impl Domain {
    /// Puts `fresh` values after those that the program names.
    fn new(sort: &Sort, mut names: Vec<String>, fresh: Vec<String>) -> Self {
        let named_count = names.len();
        names.extend(fresh);
        let fixed_count = if sort.is_ordered { names.len() } else { named_count };
        Domain { names, fixed_count }
    }

    /// Returns `count` nodes: the required ones, and then `n1`, `n2`, ….
    fn of_nodes(
        sort: &Sort,
        required: &BTreeSet<String>,
        count: usize,
        taken_names: &BTreeSet<String>,
    ) -> Self {
        let fresh = fresh_symbols('n', count - required.len(), taken_names);
        Domain::new(sort, required.iter().cloned().collect(), fresh)
    }

    /// Returns the constants of a sort, and `fresh_count` further values.
    fn of_values(sort: &Sort, fresh_count: usize, taken_names: &BTreeSet<String>) -> Self {
        let fresh = if sort.is_integer {
            let unused = (1..).filter(|&number| !sort.constants.contains(&Constant::Int(number)));
            unused.take(fresh_count).map(|number| number.to_string()).collect()
        } else {
            fresh_symbols('v', fresh_count, taken_names)
        };
        Domain::new(sort, sort.constants.iter().map(Constant::to_string).collect(), fresh)
    }

    /// Returns all permutations of the indices that move only interchangeable values. Returns
    /// `None` if there is nothing to exchange, or too much.
    fn permutations(&self) -> Option<Vec<Vec<usize>>> {
        let interchangeable = self.fixed_count..self.names.len();
        let count = interchangeable.len();
        if !(2..=MAX_SYMMETRIC_VALUES).contains(&count) {
            return None;
        }
        let after_fixed = |moved| (0..self.fixed_count).chain(moved).collect();
        Some(interchangeable.permutations(count).map(after_fixed).collect())
    }
}

fn fresh_symbols(prefix: char, count: usize, taken_names: &BTreeSet<String>) -> Vec<String> {
    let candidates = (1..).map(|number| format!("{prefix}{number}"));
    candidates.filter(|name| !taken_names.contains(name)).take(count).collect()
}

/// A fact of a universe. Its node and its values are indices into their [`Domain`]s.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PossibleFact {
    node: usize,
    /// An index into [`UniverseBuilder::inputs`].
    relation: usize,
    values: Vec<usize>,
    timing: Timing,
}

/// A permutation of the values for some of the sorts. The values of the others stay as they are.
type Renaming = BTreeMap<SortId, Vec<usize>>;

struct UniverseBuilder<'p> {
    spelling: Spelling,
    inputs: Vec<InputRelation<'p>>,
    /// The sort of locations, whose domain is the network.
    location: SortId,
    domains: BTreeMap<SortId, Domain>,
}

impl UniverseBuilder<'_> {
    fn build(&self) -> Result<Universe, SmallInstancesError> {
        let facts = self.possible_facts()?;
        let renamings = self.renamings();
        Ok(Universe {
            network: format!("nodes {};", self.names(self.location).join(", ")),
            facts: facts.iter().map(|fact| self.fact_text(fact)).collect(),
            symmetries: renamings.iter().map(|renaming| self.symmetry(&facts, renaming)).collect(),
        })
    }

    fn names(&self, sort: SortId) -> &[String] {
        &self.domains[&sort].names
    }

    /// Returns all facts of the input relations, sorted.
    fn possible_facts(&self) -> Result<Vec<PossibleFact>, SmallInstancesError> {
        let mut facts = Vec::new();
        for node in 0..self.names(self.location).len() {
            for (relation, input) in self.inputs.iter().enumerate() {
                for values in self.possible_rows(input)? {
                    for &timing in &input.timings {
                        facts.push(PossibleFact { node, relation, values: values.clone(), timing });
                    }
                }
                if facts.len() > MAX_FACTS {
                    return Err(SmallInstancesError::TooManyFacts);
                }
            }
        }
        facts.sort();
        Ok(facts)
    }

    /// Returns all combinations of values for the columns of a relation.
    fn possible_rows(
        &self,
        input: &InputRelation<'_>,
    ) -> Result<Vec<Vec<usize>>, SmallInstancesError> {
        let mut rows = vec![Vec::new()];
        for &sort in &input.columns {
            let value_count = self.names(sort).len();
            if rows.len() * value_count > MAX_FACTS {
                return Err(SmallInstancesError::TooManyFacts);
            }
            let extensions = rows.iter().cartesian_product(0..value_count);
            rows = extensions.map(|(row, value)| [row.as_slice(), &[value]].concat()).collect();
        }
        Ok(rows)
    }

    fn fact_text(&self, fact: &PossibleFact) -> String {
        let InputRelation { name, columns, .. } = &self.inputs[fact.relation];
        let hash = if self.spelling == Spelling::Hash { "#" } else { "" };
        let node = &self.names(self.location)[fact.node];
        let values =
            columns.iter().zip(&fact.values).map(|(&sort, &value)| &self.names(sort)[value]);
        let arguments = std::iter::once(node).chain(values).join(", ");
        match fact.timing {
            Timing::Always => format!("{name}({hash}{arguments});"),
            Timing::AtStep(step) => format!("{name}({hash}{arguments})@{step};"),
        }
    }

    /// Returns the renamings under which instances are compared. They form a group, because each
    /// sort contributes all its permutations or none.
    fn renamings(&self) -> Vec<Renaming> {
        let mut group = vec![Renaming::new()];
        for (&sort, domain) in &self.domains {
            let Some(permutations) = domain.permutations() else { continue };
            if group.len() * permutations.len() > MAX_PERMUTATIONS {
                continue;
            }

            let mut product = Vec::new();
            for (mut renaming, permutation) in group.into_iter().cartesian_product(&permutations) {
                renaming.insert(sort, permutation.clone());
                product.push(renaming);
            }
            group = product;
        }
        group
    }

    /// Returns how a renaming permutes the sorted `facts`.
    fn symmetry(&self, facts: &[PossibleFact], renaming: &Renaming) -> Symmetry {
        let rename = |sort: SortId, value: usize| match renaming.get(&sort) {
            Some(permutation) => permutation[value],
            None => value,
        };

        let mut symmetry = Symmetry::with_capacity(facts.len());
        for fact in facts {
            let columns = self.inputs[fact.relation].columns.iter().zip(&fact.values);
            let values = columns.map(|(&sort, &value)| rename(sort, value)).collect();
            let image = PossibleFact { node: rename(self.location, fact.node), values, ..*fact };
            let number = facts
                .binary_search(&image)
                .expect("internal error: a renaming that leaves the universe");
            symmetry.push(number as u32);
        }
        symmetry
    }
}
