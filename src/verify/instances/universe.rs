//! Lists the possible facts of small instances, for each number of nodes.
//!
//! Relations that nothing reads stay empty, because nothing depends on them. If rules use the
//! values of a column as locations, the column contains nodes. Otherwise, it contains the constants
//! that rules name there, and as many other values as the bounds allow. These are new symbols, or
//! 1, 2, … if rules compute with them.

use crate::instances::columns::{Class, Columns};
use crate::instances::enumerate::permutations;
use crate::instances::{Bounds, NotSearched};
use dedalus::lattice::Lattice;
use dedalus::program::{Constant, Kind, Premise, Program, Relation, RelationId, Spelling};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The maximum number of permutations under which instances are compared. If a class of values
/// would exceed it, its values are not exchanged.
const MAX_PERMUTATIONS: usize = 5040;
/// The maximum number of possible facts, because sets of them are enumerated.
const MAX_FACTS: usize = 1 << 16;

/// The possible facts for one network.
pub struct Universe {
    /// The declaration of the network, such as `nodes a, b;`.
    network: String,
    /// The text of each fact.
    pub facts: Vec<String>,
    /// The permutations of the facts that renamings cause.
    pub images: Vec<Vec<u32>>,
    /// The sets of facts that were enumerated last.
    pub level: Vec<Vec<u32>>,
}

impl Universe {
    /// Returns the text of the instance with a set of facts.
    pub fn text(&self, set: &[u32]) -> String {
        let mut text = self.network.clone();
        for &fact in set {
            text.push(' ');
            text.push_str(&self.facts[fact as usize]);
        }
        text
    }
}

/// The values of one class. The values that can be exchanged come last.
#[derive(Debug, Clone)]
struct Values {
    names: Vec<String>,
    /// The index of the first value that can be exchanged.
    alike: usize,
}

/// A fact as numbers: node, relation, values and local step. The step is 0 if the fact is true in
/// every step.
type Numbers = (usize, usize, Vec<usize>, usize);

/// A relation that gets facts as input.
struct Given<'a> {
    name: &'a str,
    arity: usize,
    /// The steps that its facts can have, as in [`Numbers`].
    steps: RangeInclusive<usize>,
    id: RelationId,
}

/// Returns the possible facts for each number of nodes. Every network has the nodes in `named`.
///
/// # Errors
/// Returns an error if small instances cannot be searched.
pub fn universes(
    program: &Program,
    named: &BTreeSet<String>,
    bounds: Bounds,
) -> Result<Vec<Universe>, NotSearched> {
    if !program.observers.is_empty() || !program.synchronous.is_empty() {
        return Err(NotSearched::Observers);
    }
    if named.len() > bounds.nodes {
        return Err(NotSearched::Nodes);
    }
    let columns = Columns::of(program);
    let mut given: Vec<Given<'_>> = Vec::new();
    for (id, relation) in inputs(program) {
        let steps = match relation.kind {
            Kind::Event if program.premises.lasting.contains(&id) => 0..=bounds.steps,
            Kind::Event => 1..=bounds.steps,
            // Without `@1`, its persistence rule would make it a derived relation.
            _ if relation.normalised => 1..=1,
            _ => 0..=0,
        };
        given.push(Given { name: &relation.name, arity: relation.arity, steps, id });
    }
    let is_plain = |relation: &Given<'_>| {
        let lattice = &program.relation(relation.id).lattice;
        lattice.as_ref().is_none_or(|lattice| matches!(lattice, Lattice::Max | Lattice::Min))
            && (0..relation.arity).all(|column| columns.is_plain(relation.id, column))
    };
    if !given.iter().all(is_plain) {
        return Err(NotSearched::Compound);
    }
    let mark = if program.spelling == Spelling::Hash { "#" } else { "" };
    (named.len().max(1)..=bounds.nodes)
        .map(|nodes| {
            universe(&columns, &given, named, &program.constant_names, bounds, nodes, mark)
        })
        .collect()
}

/// Returns whether a rule or a property reads a relation, or an assumption may need facts of it.
fn reads(program: &Program, id: RelationId) -> bool {
    let is_assumed = program.premises.assumptions.iter().any(|(premise, _)| match premise {
        Premise::Never(rule) => rule.negative.iter().any(|atom| atom.relation == id),
        Premise::Ring(_) | Premise::Shared(_) | Premise::Once(_) | Premise::Node(_) => false,
    });
    is_assumed
        || program.properties.iter().any(|property| property.relation == id)
        || program.rules.iter().any(|rule| rule.reads().any(|read| read == id))
}

fn universe(
    columns: &Columns,
    given: &[Given<'_>],
    named: &BTreeSet<String>,
    reserved: &[String],
    bounds: Bounds,
    nodes: usize,
    mark: &str,
) -> Result<Universe, NotSearched> {
    let known: BTreeSet<String> = columns
        .constants()
        .map(Constant::to_string)
        .chain(named.iter().chain(reserved).cloned())
        .collect();
    let fresh = |letter: char, count: usize| -> Vec<String> {
        (1..)
            .map(|i| format!("{letter}{i}"))
            .filter(|name| !known.contains(name))
            .take(count)
            .collect()
    };
    let (location, class) = columns.location();
    let mut names: Vec<String> = named.iter().cloned().collect();
    names.extend(fresh('n', nodes - named.len()));
    let alike = if class.ordered { names.len() } else { named.len() };
    let mut values: BTreeMap<usize, Values> = BTreeMap::new();
    values.insert(location, Values { names, alike });
    let class_of = |relation: usize, column: usize| -> (usize, &Class) {
        columns.class(given[relation].id, column)
    };
    for (index, relation) in given.iter().enumerate() {
        for column in 0..relation.arity {
            let (number, class) = class_of(index, column);
            values.entry(number).or_insert_with(|| {
                let names = values_of(class, fresh('v', bounds.values));
                let alike = if class.ordered { names.len() } else { class.constants.len() };
                Values { names, alike }
            });
        }
    }
    let size = |relation, column| values[&class_of(relation, column).0].names.len();
    let facts = possible_facts(given, nodes, size)?;
    let images = images(&facts, &values, location, |relation, column| class_of(relation, column).0);
    let network = format!("nodes {};", values[&location].names.join(", "));
    let shown = facts.iter().map(|(node, relation, tuple, step)| {
        let mut text =
            format!("{}({mark}{}", given[*relation].name, values[&location].names[*node]);
        for (column, &value) in tuple.iter().enumerate() {
            text.push_str(", ");
            text.push_str(&values[&class_of(*relation, column).0].names[value]);
        }
        text + &if *step == 0 { ");".to_string() } else { format!(")@{step};") }
    });
    Ok(Universe { network, facts: shown.collect(), images, level: Vec::new() })
}

/// Returns the constants of a class, followed by some new symbols, or by as many new integers if
/// rules compute with it.
fn values_of(class: &Class, symbols: Vec<String>) -> Vec<String> {
    let integers = (1..).filter(|&i| !class.constants.contains(&Constant::Int(i)));
    let new = if class.integer {
        integers.take(symbols.len()).map(|i| i.to_string()).collect()
    } else {
        symbols
    };
    class.constants.iter().map(Constant::to_string).chain(new).collect()
}

/// Iterates over the relations of which small instances have facts.
fn inputs(program: &Program) -> impl Iterator<Item = (RelationId, &Relation)> {
    let all = (0..).map(RelationId).zip(&program.relations);
    all.filter(|&(id, relation)| {
        relation.is_edb() && !relation.builtin && !program.is_built_in(id) && reads(program, id)
    })
}

/// Returns all facts of the given relations, sorted. `size` gives the number of values for a
/// relation and a column.
fn possible_facts(
    given: &[Given<'_>],
    nodes: usize,
    size: impl Fn(usize, usize) -> usize,
) -> Result<Vec<Numbers>, NotSearched> {
    let mut facts: Vec<Numbers> = Vec::new();
    for node in 0..nodes {
        for (index, relation) in given.iter().enumerate() {
            let mut tuples = vec![Vec::new()];
            for column in 0..relation.arity {
                let count = size(index, column);
                if tuples.len() * count > MAX_FACTS {
                    return Err(NotSearched::Facts);
                }
                tuples = (tuples.iter())
                    .flat_map(|tuple: &Vec<usize>| {
                        (0..count).map(|value| [tuple.as_slice(), &[value]].concat())
                    })
                    .collect();
            }
            let steps = relation.steps.clone();
            facts.extend(steps.flat_map(|step| {
                tuples.iter().map(move |tuple| (node, index, tuple.clone(), step))
            }));
            if facts.len() > MAX_FACTS {
                return Err(NotSearched::Facts);
            }
        }
    }
    facts.sort();
    Ok(facts)
}

/// Returns the permutations of the facts that result from exchanging values. They are a group,
/// because each class contributes all its permutations or none.
fn images(
    facts: &[Numbers],
    values: &BTreeMap<usize, Values>,
    location: usize,
    class: impl Fn(usize, usize) -> usize,
) -> Vec<Vec<u32>> {
    let mut group: Vec<BTreeMap<usize, Vec<usize>>> = vec![BTreeMap::new()];
    for (&number, Values { names, alike }) in values {
        let free = names.len() - alike;
        // More than seven values have more permutations than the maximum.
        let all = if free > 7 { Vec::new() } else { permutations(free) };
        if free < 2 || all.is_empty() || group.len() * all.len() > MAX_PERMUTATIONS {
            continue;
        }
        let whole = |moved: &[usize]| {
            (0..*alike).chain(moved.iter().map(|i| alike + i)).collect::<Vec<_>>()
        };
        group = (group.iter())
            .flat_map(|known| {
                all.iter().map(|moved| {
                    let mut more = known.clone();
                    more.insert(number, whole(moved));
                    more
                })
            })
            .collect();
    }
    let apply = |permutation: &BTreeMap<usize, Vec<usize>>, number: usize, value: usize| {
        permutation.get(&number).map_or(value, |moved| moved[value])
    };
    (group.iter())
        .map(|permutation| {
            let moved = |(node, relation, tuple, step): &Numbers| -> u32 {
                let tuple = tuple.iter().enumerate();
                let tuple = tuple
                    .map(|(column, &value)| apply(permutation, class(*relation, column), value))
                    .collect();
                let image = (apply(permutation, location, *node), *relation, tuple, *step);
                facts
                    .binary_search(&image)
                    .expect("internal error: a renaming that leaves the universe")
                    as u32
            };
            facts.iter().map(moved).collect()
        })
        .collect()
}
