//! Symmetry detection: finds the symbols that no rule and no fact distinguishes.
//!
//! These are the *scalarsets* of Ip and Dill, *Better verification through symmetry* (1996),
//! <https://doi.org/10.1007/BF00625968>. Users of Murphi and TLC declare such sets, whereas we
//! infer them. [`super::renaming`] then uses them to merge states.
//!
//! A *renaming* permutes symbols everywhere: as locations, in columns, and inside tuples, sets and
//! maps. The symbols of a *class* meet three conditions:
//!
//! 1. Exchanging two of them maps the instance onto itself: the network, the facts with their nodes
//!    and steps, the `serial` nodes, and the nodes and channels that can fail ([`facts`]).
//! 2. No rule, type or declared function names one of them ([`names`]).
//! 3. No value that contains one of them is ever ordered, even inside a declared function, or
//!    passed to a declared join ([`flow`]).
//!
//! # Example
//!
//! ```text
//! nodes a, b;
//! start()@1;
//! hello(#M, N)@async :- start(#N), node(M), M != N;
//! ```
//!
//! The nodes `a` and `b` form a class. Giving `start` only to `a` would break condition 1, writing
//! `M != a` would break condition 2, and writing `M < N` would break condition 3.
//!
//! # Why a renaming within classes is a symmetry
//!
//! Take a binding of a rule, and rename its values.
//!
//! - The constants of the rule stay the same, by condition 2.
//! - A renaming is a bijection on values, so atoms, negated atoms, patterns, `==` and `!=` match
//!   the renamed facts exactly if they matched before.
//! - It preserves integers and the kind of each value, so arithmetic gives the same result or fails
//!   in both cases.
//! - Building and reading tuples, sets and maps, unions, `size` and `count` commute with it.
//! - All other operations get values that it does not change, by condition 3.
//!
//! So renaming the input of a rule just renames what it derives, and does not change whether it
//! fails. By induction over the strata, the same is true of a local step, of the history rules, and
//! of the observer rules. Like all evaluators, this assumes that declared joins obey their laws, so
//! that the order of evaluation does not matter.
//!
//! The rest of the definition of a run either refers to relations, which are not renamed, or is
//! covered by condition 1. So a renaming maps the initial state to itself, runs to runs, and fair
//! runs to fair runs. A property asks only whether a relation has a fact, so it says the same about
//! a run and its image. The ultimate model of the image is the renamed ultimate model.

mod abstract_value;
mod facts;
mod flow;
mod names;
mod pairs;
#[cfg(test)]
mod tests;

use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::{Feature, InitialFact, Program, Value};
use dedalus::source::Span;
use dedalus::value::CompoundShape;
use flow::AsymmetricUse;
use std::cmp::Reverse;

/// Returns whether symmetry detection is sound for programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These belong to nodes or channels, which condition 1 compares.
        Serial | Omissions | Crashes | Restarts | Duplications | SeenCrashes => true,
        // These belong to relations or rules, and treat all nodes alike.
        Fifo | Causal | Durations | Drift | Timers | Timely | Inputs | Must | History => true,
        // This orders the values of a column, which condition 3 covers.
        SortedSends => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable | Lattices => true,
        // The peers follow from the roles and the rules, and connections have numbers, not names.
        Connections | Disconnects | CrashNotices => true,
    }
}

/// A way in which a program can distinguish symbols.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SymbolDifference {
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
    /// `<`, `<=`, `>`, `>=` or `fifo … by` compares them.
    Compared,
    /// The aggregate `min` or `max` selects one of them.
    Selected,
    /// The function `min` or `max`, or one that the analysis cannot follow, reads them.
    Applied,
    /// A type with an order or a declared join merges them.
    Merged,
}

/// A place in the source that distinguishes symbols although their facts are symmetric. A user may
/// be able to shrink the state space by rewriting it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SymmetryObstacle {
    /// The nodes or values with symmetric facts, sorted.
    pub symbols: Vec<Value>,
    /// What distinguishes some of them.
    pub difference: SymbolDifference,
    /// The rule or the comparison. For a type, this is where its relation first appears.
    pub span: Span,
}

impl SymmetryObstacle {
    /// Says what happens at [`SymmetryObstacle::span`], as in "line 7 orders them".
    pub fn verb(&self) -> &'static str {
        match self.difference {
            SymbolDifference::Named => "names one of them",
            SymbolDifference::Applied => "passes them to a function that can distinguish them",
            SymbolDifference::Merged => "merges them with a type that can distinguish them",
            SymbolDifference::Compared | SymbolDifference::Selected => "orders them",
            SymbolDifference::Facts
            | SymbolDifference::Network
            | SymbolDifference::Serial
            | SymbolDifference::Faulty => "distinguishes them",
        }
    }
}

/// Returns disjoint classes of symbols, such that each permutation within the classes is a
/// symmetry.
///
/// The classes and their members are sorted. A class has at least two members, and has either only
/// nodes or none. The time is about linear in the size of the program, so some symmetries of very
/// large programs are not found.
pub fn classes(program: &Program, mutation: Option<ReductionBug>) -> Vec<Vec<Value>> {
    analyze(program, mutation).classes
}

/// Returns why symbols with symmetric facts are not in one class, with one place for each such set.
/// Rules name most values on purpose, so that counts only for nodes.
pub fn obstacles(program: &Program) -> Vec<SymmetryObstacle> {
    analyze(program, None).obstacles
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
        CompoundShape::Tuple => Value::tuple(parts),
        CompoundShape::Set => Value::set(parts),
        CompoundShape::Map => {
            let mut entries: Vec<(Value, Value)> =
                parts.as_chunks().0.iter().map(|&[key, value]| (key, value)).collect();
            entries.sort();
            Value::map(entries)
        }
    };
    result.expect("internal error: a renamed value is too large")
}

/// Returns the image of `value` under the permutation that exchanges two values.
pub fn exchange((first, second): (Value, Value), value: Value) -> Value {
    if value == first {
        second
    } else if value == second {
        first
    } else {
        value
    }
}

#[derive(Default)]
struct Symmetries {
    classes: Vec<Vec<Value>>,
    obstacles: Vec<SymmetryObstacle>,
}

fn analyze(program: &Program, mutation: Option<ReductionBug>) -> Symmetries {
    if !program.is_supported_by(supports) || !program.synchronous.is_empty() {
        return Symmetries::default();
    }
    // This is `None` unless a test plants the bug of overlooking one kind of difference.
    let overlooked = match mutation {
        Some(ReductionBug::Overlooked(difference)) => Some(difference),
        _ => None,
    };
    let has_nodes = |class: &[Value]| program.node_of(class[0]).is_some();
    let mut obstacles = Vec::new();

    // Condition 1 yields the candidates.
    let mut candidates = facts::classes(program, overlooked);

    // Condition 2 removes single symbols from them.
    let named = names::named_symbols(program);
    plant_bug!(overlooked, SymbolDifference::Named, named = Default::default());
    for class in &mut candidates {
        if has_nodes(class)
            && let Some(&span) = class.iter().find_map(|member| named.get(member))
        {
            obstacles.push(SymmetryObstacle {
                symbols: class.clone(),
                difference: SymbolDifference::Named,
                span,
            });
        }
        class.retain(|member| !named.contains_key(member));
    }
    candidates.retain(|class| class.len() > 1);

    // If there are too many classes, prefer those of nodes, and then the large ones.
    candidates.sort_by_key(|class| Reverse((has_nodes(class), class.len())));
    candidates.truncate(abstract_value::MAX_CLASSES);

    // Condition 3 removes whole classes.
    let uses = flow::asymmetric_uses(program, &candidates, overlooked);
    let mut classes = Vec::new();
    for (class, asymmetric_use) in candidates.into_iter().zip(uses) {
        match asymmetric_use {
            None => classes.push(class),
            Some(AsymmetricUse { difference, span }) => {
                obstacles.push(SymmetryObstacle { symbols: class, difference, span });
            }
        }
    }
    classes.sort();
    Symmetries { classes, obstacles }
}

/// Calls `visit` for each symbol in a value, including those inside tuples, sets and maps.
fn for_each_symbol(value: Value, visit: &mut impl FnMut(Value)) {
    match value {
        Value::Int(_) => {}
        Value::Symbol(_) => visit(value),
        Value::Compound(compound) => {
            for &part in compound.parts() {
                for_each_symbol(part, visit);
            }
        }
    }
}

/// Iterates over the location of a given fact, and then over its columns.
fn located_values(program: &Program, given: &InitialFact) -> impl Iterator<Item = Value> {
    std::iter::once(program.node_value(given.node)).chain(given.fact.values.iter().copied())
}
