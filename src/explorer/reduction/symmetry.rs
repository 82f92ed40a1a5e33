//! Finds symbols that no rule and no fact distinguishes.
//!
//! A *renaming* permutes symbols everywhere: as locations, in columns, and inside tuples, sets and
//! maps. The symbols of a *class* meet three conditions:
//!
//! 1. Exchanging two of them maps the instance onto itself: the network, the facts with their nodes
//!    and steps, the `serial` nodes, and the nodes and channels that can fail ([`facts`]).
//! 2. No rule, type or declared function names one of them ([`names`]).
//! 3. No value that contains one of them is ever ordered, or passed to a declared join or function
//!    ([`flow`]).
//!
//! **Why a renaming within classes is a symmetry.** Take a binding of a rule, and rename its
//! values. By 2, the constants of the rule stay the same. A renaming is a bijection on values, so
//! atoms, negated atoms, patterns, `==` and `!=` match the renamed facts exactly if they matched
//! before. It keeps integers and the kind of each value, so arithmetic gives the same result or
//! fails in both cases. Building and reading tuples, sets and maps, unions, `size` and `count`
//! commute with it. All other operations get values that it does not change, by 3. So each rule
//! derives the renamed facts from the renamed facts, and fails on both or on neither. By induction
//! over the strata, the same is true of a local step, of the history rules, and of the observer
//! rules. Like all evaluators, this assumes that declared joins obey their laws, so that the order
//! of evaluation does not matter.
//!
//! All else that defines runs speaks of relations, which are not renamed, or is covered by 1. So a
//! renaming maps the initial state to itself, runs to runs, and fair runs to fair runs. A property
//! asks only whether a relation has a fact, so it says the same about a run and its image. The
//! ultimate model of the image is the renamed ultimate model.

mod facts;
mod flow;
mod names;
mod pairs;
#[cfg(test)]
mod tests;

use crate::reduction::Mutation;
use dedalus::mutation::is_planted;
use dedalus::program::{Feature, Program, Value};
use dedalus::source::Span;
use dedalus::value::Shape;
use search::sorting::SharedSort;
use std::cmp::Reverse;

/// Returns whether the argument above covers programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These belong to nodes or channels, which condition 1 compares.
        Serial | Omissions | Crashes | Restarts | Duplications | SeenCrashes => true,
        // These belong to relations or rules, and treat all nodes alike.
        Fifo | Drift | Timers | Timely | Inputs | Must | History => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable | Lattices => true,
    }
}

/// A way in which a program can distinguish symbols.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Difference {
    /// They occur in different facts.
    Facts,
    /// One is a node, and the other is not.
    Network,
    /// One node is `serial`, and the other is not.
    Serial,
    /// One node can fail, and the other cannot.
    Faulty,
    /// A rule, a type or a declared function names one of them.
    Named,
    /// `<`, `<=`, `>` or `>=` compares them.
    Compared,
    /// The aggregate `min` or `max` selects one of them.
    Selected,
    /// The function `min` or `max`, or a declared function, reads them.
    Applied,
    /// A type with an order or a declared join merges them.
    Merged,
}

/// A place that prevents the symmetry of nodes whose facts are symmetric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Obstacle {
    /// The nodes with symmetric facts, sorted.
    pub nodes: Vec<Value>,
    /// What distinguishes some of them.
    pub difference: Difference,
    /// The rule or the comparison. For a type, this is where its relation first appears.
    pub span: Span,
}

impl Obstacle {
    /// Says what happens at [`Obstacle::span`], as in "line 7 orders them".
    pub fn verb(&self) -> &'static str {
        match self.difference {
            Difference::Named => "names one of them",
            Difference::Applied => "passes them to a function that can distinguish them",
            Difference::Merged => "merges them with a type that can distinguish them",
            Difference::Compared | Difference::Selected => "orders them",
            Difference::Facts | Difference::Network | Difference::Serial | Difference::Faulty => {
                "distinguishes them"
            }
        }
    }
}

/// Returns disjoint classes of symbols, such that each permutation within the classes is a
/// symmetry.
///
/// The classes and their members are sorted. A class has at least two members, and has either only
/// nodes or none. The time is about linear in the size of the program, so some symmetries of very
/// large programs are not found.
pub fn classes(program: &Program, mutation: Option<Mutation>) -> Vec<Vec<Value>> {
    analyze(program, mutation).0
}

/// Returns why nodes with symmetric facts are not in one class: one place for each set of such
/// nodes.
pub fn obstacles(program: &Program) -> Vec<Obstacle> {
    analyze(program, None).1
}

/// Replaces each symbol in a value by its image. `image` must be a permutation of symbols.
///
/// # Panics
/// Panics if `image` makes the value too large, which a permutation cannot do.
pub fn renamed(value: Value, image: &impl Fn(Value) -> Value) -> Value {
    let compound = match value {
        Value::Int(_) => return value,
        Value::Symbol(_) => return image(value),
        Value::Compound(compound) => compound,
    };
    let parts: Vec<Value> = compound.parts().iter().map(|&part| renamed(part, image)).collect();
    if parts == compound.parts() {
        return value;
    }
    let result = match compound.shape() {
        Shape::Tuple => Value::tuple(parts),
        Shape::Set => Value::set(parts),
        Shape::Map => {
            let mut entries: Vec<(Value, Value)> =
                parts.chunks_exact(2).map(|entry| (entry[0], entry[1])).collect();
            entries.shared_sort();
            Value::map(entries)
        }
    };
    result.expect("internal error: a renamed value is too large")
}

fn analyze(program: &Program, mutation: Option<Mutation>) -> (Vec<Vec<Value>>, Vec<Obstacle>) {
    if !program.is_within(supports) || !program.synchronous.is_empty() {
        return (Vec::new(), Vec::new());
    }
    let overlooked =
        if let Some(Mutation::Overlooked(difference)) = mutation { Some(difference) } else { None };
    let is_node = |class: &[Value]| program.node_of(class[0]).is_some();
    let named = if is_planted(overlooked, Difference::Named) {
        Default::default()
    } else {
        names::named(program)
    };
    let mut obstacles = Vec::new();
    let mut classes = facts::classes(program, overlooked);
    for class in &mut classes {
        if let Some(&span) =
            class.iter().find_map(|member| named.get(member)).filter(|_| is_node(class))
        {
            obstacles.push(Obstacle { nodes: class.clone(), difference: Difference::Named, span });
        }
        class.retain(|member| !named.contains_key(member));
    }
    classes.retain(|class| class.len() > 1);
    classes.shared_sort_by_key(|class| (!is_node(class), Reverse(class.len())));
    classes.truncate(flow::MAX_CLASSES);
    let uses = flow::first_uses(program, &classes, overlooked);
    let mut symmetric = Vec::new();
    for (class, first_use) in classes.into_iter().zip(uses) {
        match first_use {
            None => symmetric.push(class),
            Some((difference, span)) if is_node(&class) => {
                obstacles.push(Obstacle { nodes: class, difference, span })
            }
            Some(_) => {}
        }
    }
    symmetric.shared_sort();
    (symmetric, obstacles)
}

/// Calls `visit` for each symbol in a value.
pub(crate) fn each_symbol(value: Value, visit: &mut impl FnMut(Value)) {
    match value {
        Value::Int(_) => {}
        Value::Symbol(_) => visit(value),
        Value::Compound(compound) => {
            for &part in compound.parts().iter() {
                each_symbol(part, visit);
            }
        }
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
