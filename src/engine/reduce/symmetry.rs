//! Finds values that no rule and no fact distinguishes.
//!
//! A *swap* exchanges two values everywhere: in the columns of facts and, if they are nodes, as locations. It is a
//! symmetry if it maps the ground program onto itself. That is checked by comparing each node with its image. They
//! must have corresponding atoms, events, messages and rules. The same atoms must be certain, and the same atoms must
//! be carried. The comparison covers every ground rule, and does not rely on the program text.
//!
//! Relations stay the same, so outputs and `never` relations do too. The swap then maps each step of a node to a step
//! of its image. So it maps the transition system onto itself, and the initial state to itself. Fair runs are mapped
//! to fair runs. If a fact becomes permanently true in a run, its image becomes permanently true in the run's image.
//!
//! **Aggregates.** An aggregate is grounded into atoms and rules that count its parts in some order
//! ([`Ground::aggregations`]). The comparison ignores these atoms and rules, and compares the aggregates themselves.
//! The parts of a group must be mapped to the parts of a group. For each value of the function, the head must be
//! mapped to the head for the same value. The number of parts does not depend on names. For other functions, the swap
//! must also leave the aggregated values unchanged.
//!
//! **Observer rules** are not grounded. A swap does not affect them if they do not name its values, and if they only
//! test values for equality. If some observer rule does more with values, there are no symmetries.
//!
//! **Classes.** If (a b) and (b c) are symmetries, so is (a c), because it is the product (a b)(b c)(a b). So values
//! form classes, and the swaps of neighbors in a class generate all its permutations. To find the class of a value,
//! it is enough to compare it with one member of each class. A hash that is the same for symmetric values rules out
//! most of these comparisons.
//!
//! **Other programs.** This comparison knows nothing about restrictions, faults, inputs and history, and it needs ground
//! rules. For other programs, the classes come from the rules ([`crate::tables::symmetry`]). If there are ground rules, their
//! swaps must pass the comparison too.

use super::Mutation;
use crate::eval::ground::{Aggregation, Ground};
use dedalus::mutation::is_planted;
use dedalus::program::rule::Behavior;
use dedalus::program::{
    Condition, Expr, Fact, Feature, HeadTerm, LocatedFact, NegatedTerm, NodeId, Program, Rule, RuleKind, Term, Value,
};
use dedalus::syntax::ast::Comparator;
use rustc_hash::FxHasher;
use search::sorting::{InsertAll, SharedSort};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

// The arguments above cover the same features. See also `renames_outcomes`.
pub use crate::tables::symmetry::supports;

/// Returns whether ground rules show all that a feature does.
fn is_in_ground_rules(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // A renaming keeps the relation of each fact, so it maps timers to timers, and quiet states to quiet states.
        Timers | Timely | SeenCrashes | Reachable => true,
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications | Inputs | Must | History => false,
    }
}

/// Whether outcomes are compared as plain sets of facts. Otherwise their images do not say what is certain.
fn renames_outcomes(program: &Program) -> bool {
    let merges = program.outputs.iter().any(|&output| program.relation(output).lattice.is_some());
    !(merges || program.compares_inputs() || program.has(Feature::Outcome) && program.has(Feature::Crashes))
}

/// The approximate maximum number of ground atoms and rules to process when comparing swaps. Values that were not
/// compared count as distinguished.
const MAX_WORK: usize = 20_000_000;

/// Marks an atom without an image.
pub const NO_IMAGE: u32 = u32::MAX;

/// An exchange of two values that is a symmetry.
#[derive(Debug, Clone)]
pub struct Swap {
    /// The two values. They are neighbors in their class.
    pub values: (Value, Value),
    /// The image of each node.
    pub nodes: Vec<NodeId>,
    /// The image of each atom of each node, as an atom of the node's image. It is [`NO_IMAGE`] for the atoms that
    /// compute aggregates. The list is empty if there are no ground rules.
    pub atoms: Vec<Vec<u32>>,
}

impl Swap {
    fn value(&self, value: Value) -> Value {
        let image = |value| exchange(self.values, value);
        if value.compound().is_some() { crate::tables::symmetry::renamed(value, &image) } else { image(value) }
    }

    /// Returns the image of a fact at its node.
    pub fn located(&self, located: &LocatedFact) -> LocatedFact {
        LocatedFact { node: self.nodes[located.node.0 as usize], fact: self.fact(&located.fact) }
    }

    /// Returns the image of a fact, without its node.
    pub fn fact(&self, fact: &Fact) -> Fact {
        Fact { relation: fact.relation, values: fact.values.iter().map(|&value| self.value(value)).collect() }
    }
}

/// Returns the image of `value` under the exchange of two values.
pub fn exchange((one, other): (Value, Value), value: Value) -> Value {
    if value == one {
        other
    } else if value == other {
        one
    } else {
        value
    }
}

/// Values that can be exchanged with each other.
#[derive(Debug, Clone)]
pub struct Class {
    /// The values, sorted. There are at least two.
    pub values: Vec<Value>,
    /// The swaps of neighbors.
    pub swaps: Vec<Swap>,
}

/// Finds the classes for the general search of a program, with its ground rules if it has any.
pub fn classes_of(program: &Program, ground: Option<&Ground>, mutation: Option<Mutation>) -> Vec<Class> {
    // With history, a waiting loop may lie in a later component, whose states must keep their names to be recognized.
    if !renames_outcomes(program) || program.is_timely() && program.has(Feature::History) {
        return Vec::new();
    }
    if let Some(ground) = ground.filter(|_| program.is_within(is_in_ground_rules)) {
        return classes(program, ground, mutation);
    }
    let found = crate::tables::symmetry::classes(program, mutation);
    let ground = ground.filter(|_| !found.is_empty()).map(|ground| (ground, rules(program, ground)));
    let exchanging = |pair: &[Value]| match &ground {
        Some((ground, rules)) => swap(program, ground, rules, (pair[0], pair[1]), mutation),
        None => of_nodes(program, (pair[0], pair[1])),
    };
    found
        .into_iter()
        .map(|values| Class { swaps: values.windows(2).filter_map(exchanging).collect(), values })
        .collect()
}

/// Returns a swap without images of atoms, if it maps nodes to nodes. Inside tuples and sets, it renames only symbols. So it is
/// a bijection for two symbols, and for two integers.
fn of_nodes(program: &Program, values: (Value, Value)) -> Option<Swap> {
    matches!(values, (Value::Symbol(_), Value::Symbol(_)) | (Value::Int(_), Value::Int(_))).then_some(())?;
    let nodes = program.nodes.iter().map(|&node| program.node_of(exchange(values, node))).collect::<Option<_>>()?;
    Some(Swap { values, nodes, atoms: Vec::new() })
}

/// Finds all classes with at least two values in the ground rules.
pub fn classes(program: &Program, ground: &Ground, mutation: Option<Mutation>) -> Vec<Class> {
    let Some(named) = named_by_observers(program) else { return Vec::new() };
    let rules = rules(program, ground);
    let mut size = 1;
    let mut candidates: BTreeMap<Value, u64> = program.nodes.iter().map(|&node| (node, 1)).insert_all();
    for node in program.node_ids() {
        size += ground.atoms(node).len() + ground.rules(node).len();
        let place = program.node_value(node);
        for (atom, fact) in (0u32..).zip(ground.atoms(node)).filter(|(_, fact)| !ground.is_counter(fact)) {
            let about: BTreeSet<Value> = fact.values.iter().copied().chain([place]).insert_all();
            for value in about {
                let mut hasher = FxHasher::default();
                fact.relation.hash(&mut hasher);
                (place == value, is_set(ground.certain(node), atom)).hash(&mut hasher);
                fact.values.iter().for_each(|&other| (other == value).hash(&mut hasher));
                let colour = candidates.entry(value).or_default();
                *colour = colour.wrapping_add(hasher.finish());
            }
        }
    }
    let mut tries = MAX_WORK / size;
    let mut classes: Vec<(u64, Vec<Value>)> = Vec::new();
    for (value, colour) in candidates {
        if named.contains(&value) {
            continue;
        }
        let mut alike = classes.iter_mut().filter(|(other, _)| *other == colour);
        let class = alike.find(|(_, members)| {
            tries = tries.saturating_sub(1);
            tries > 0 && swap(program, ground, &rules, (members[0], value), mutation).is_some()
        });
        match class {
            Some((_, members)) => members.push(value),
            None => classes.push((colour, vec![value])),
        }
    }
    let classes = classes.into_iter().filter(|(_, members)| members.len() > 1);
    classes
        .map(|(_, values)| {
            let pairs = values.windows(2).map(|pair| (pair[0], pair[1]));
            // These are symmetries, because each is a product of three. Checking them again costs little.
            let swaps = pairs.filter_map(|pair| swap(program, ground, &rules, pair, mutation)).collect();
            Class { values, swaps }
        })
        .collect()
}

/// Returns the values that observer rules name. Returns `None` if an observer rule does more with values than test
/// them for equality.
fn named_by_observers(program: &Program) -> Option<BTreeSet<Value>> {
    let mut named = BTreeSet::new();
    program.observers.iter().all(|rule| names(rule, &mut named)).then_some(named)
}

fn names(rule: &Rule, named: &mut BTreeSet<Value>) -> bool {
    let mut simple = true;
    let mut expression = |expr: &Expr| match expr {
        Expr::Constant(value) => {
            named.insert(*value);
            crate::tables::symmetry::each_symbol(*value, &mut |symbol| _ = named.insert(symbol));
        }
        Expr::Variable(_) => {}
        Expr::Negate(_) | Expr::Binary(..) | Expr::Apply(..) => simple = false,
    };
    for term in rule.positive.iter().flat_map(|atom| &atom.terms) {
        if let Term::Constant(value) = term {
            expression(&Expr::Constant(*value));
        }
    }
    for term in rule.negative.iter().flat_map(|atom| &atom.terms) {
        if let NegatedTerm::Expr(expr) = term {
            expression(expr);
        }
    }
    for term in &rule.head.terms {
        if let HeadTerm::Expr(expr) = term {
            expression(expr);
        }
    }
    for condition in &rule.conditions {
        match condition {
            Condition::Compare { left, right, .. } => [left, right].into_iter().for_each(&mut expression),
            Condition::Bind { value, .. } => expression(value),
            Condition::Member { .. } => return false,
        }
    }
    let asks_for_equality = |condition: &Condition| match condition {
        Condition::Compare { comparator, .. } => matches!(comparator, Comparator::Eq | Comparator::Ne),
        Condition::Bind { .. } | Condition::Member { .. } => true,
    };
    simple && !rule.head.is_aggregated() && rule.conditions.iter().all(asks_for_equality)
}

/// A ground rule with numbers only: kind, node of the head, atom of the head, positive atoms and negated atoms.
type Plain = (RuleKind, NodeId, u32, Vec<u32>, Vec<u32>);

/// Returns the rules of each node, sorted and without duplicates.
fn rules(program: &Program, ground: &Ground) -> Vec<Vec<Plain>> {
    let same = |_: NodeId, atom: u32| atom;
    program.node_ids().map(|node| renamed(ground, node, &same, &|node| node)).collect()
}

/// Returns the rules of a node with other atom numbers, sorted and without duplicates.
fn renamed(
    ground: &Ground,
    node: NodeId,
    atom: &impl Fn(NodeId, u32) -> u32,
    image: &impl Fn(NodeId) -> NodeId,
) -> Vec<Plain> {
    let body = |literals: &[u32]| {
        let mut literals: Vec<u32> = literals.iter().map(|&literal| atom(node, literal)).collect();
        literals.sort_unstable();
        literals
    };
    let counts = |at: NodeId, atom: u32| ground.is_counter(&ground.atoms(at)[atom as usize]);
    let rules = ground.rules(node).iter().filter_map(|rule| {
        let (at, head) =
            if rule.kind == RuleKind::Async { ground.messages(node)[rule.head as usize] } else { (node, rule.head) };
        let mut read = rule.positive.iter().chain(&rule.negative);
        let plain = !counts(at, head) && !read.any(|&literal| counts(node, literal));
        plain.then(|| (rule.kind, image(at), atom(at, head), body(&rule.positive), body(&rule.negative)))
    });
    let mut rules: Vec<Plain> = rules.collect();
    rules.shared_sort();
    rules.dedup();
    rules
}

fn is_set(bits: &[u64], atom: u32) -> bool {
    bits.get(atom as usize / 64).is_some_and(|word| word >> (atom % 64) & 1 == 1)
}

/// Returns the swap of two values if it is a symmetry.
fn swap(
    program: &Program,
    ground: &Ground,
    rules: &[Vec<Plain>],
    values: (Value, Value),
    mutation: Option<Mutation>,
) -> Option<Swap> {
    let mut swap = of_nodes(program, values)?;
    for node in program.node_ids() {
        let to = swap.nodes[node.0 as usize];
        let atoms = ground.atoms(node);
        if atoms.len() != ground.atoms(to).len() || ground.carried_atoms(node) != ground.carried_atoms(to) {
            return None;
        }
        let image = |fact: &Fact| {
            if ground.is_counter(fact) { Some(NO_IMAGE) } else { ground.atom(to, &swap.fact(fact)) }
        };
        let images: Option<Vec<u32>> = atoms.iter().map(image).collect();
        swap.atoms.push(images?);
    }
    let image = |node: NodeId| swap.nodes[node.0 as usize];
    let atom = |node: NodeId, atom: u32| swap.atoms[node.0 as usize][atom as usize];
    let same = program.node_ids().all(|node| {
        let to = image(node);
        let carried = ground.carried_atoms(node) as u32;
        let named = (0u32..).zip(&swap.atoms[node.0 as usize]).filter(|(_, at)| **at != NO_IMAGE);
        let alike = named.into_iter().all(|(from, &at)| {
            (from < carried) == (at < carried) && is_set(ground.certain(node), from) == is_set(ground.certain(to), at)
        });
        let mut events: Vec<(u64, u32)> =
            ground.events(node).iter().map(|&(step, event)| (step, atom(node, event))).collect();
        events.shared_sort();
        let mut messages: Vec<(NodeId, u32)> =
            ground.messages(node).iter().map(|&(to, message)| (image(to), atom(to, message))).collect();
        messages.shared_sort();
        alike
            && events == ground.events(to)
            && messages == ground.messages(to)
            && (is_planted(mutation, Mutation::Alike) || renamed(ground, node, &atom, &image) == rules[to.0 as usize])
    });
    (same && (is_planted(mutation, Mutation::Aggregated) || aggregates_alike(ground, &swap))).then_some(swap)
}

/// Whether a swap maps aggregates to aggregates.
fn aggregates_alike(ground: &Ground, swap: &Swap) -> bool {
    let image = |aggregation: &Aggregation| {
        let images = |facts: &[Fact]| {
            let mut images: Vec<Fact> = facts.iter().map(|fact| swap.fact(fact)).collect();
            images.shared_sort();
            images
        };
        let heads = aggregation.heads.iter().map(|head| {
            let (node, fact) = head.as_ref()?;
            Some((swap.nodes[node.0 as usize], swap.fact(fact)))
        });
        let node = swap.nodes[aggregation.node.0 as usize];
        let (parts, certain) = (images(&aggregation.parts), images(&aggregation.certain));
        Aggregation { node, parts, certain, heads: heads.collect(), ..aggregation.clone() }
    };
    let known: BTreeSet<&Aggregation> = ground.aggregations().iter().insert_all();
    ground.aggregations().iter().all(|aggregation| {
        let fixed = |part: &Fact| {
            let value = part.values[aggregation.column];
            swap.value(value) == value
        };
        let by_number = aggregation.function.behavior() == Behavior::Count;
        (by_number || aggregation.parts.iter().all(fixed)) && known.contains(&image(aggregation))
    })
}
