//! Finds rules that never apply, and properties that hold only because of that.
//!
//! The ground program has every fact that some run can derive, and perhaps more, because it ignores negation. A
//! relation without facts there has no fact in any run.

use dedalus::program::{Kind, Program, Property, PropertyKind, RelationId, Rule, RuleKind};
use engine::eval::ground::Ground;
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// A property that no run can violate, and the reason.
#[derive(Debug, Clone, Copy)]
pub struct Vacuous<'p> {
    /// The property.
    pub property: &'p Property,
    /// A rule on which each violation depends. It never applies, although all relations that it reads can have facts.
    pub rule: &'p Rule,
}

/// Returns the first `never` or `finally never` property that holds only because a rule never applies.
pub fn vacuous<'p>(program: &'p Program, budget: &Budget) -> Option<Vacuous<'p>> {
    let forbidden = |property: &&Property| property.kind != PropertyKind::Finally && property.promise.is_none();
    program.properties.iter().find(forbidden)?;
    let possible = possible(program, budget)?;
    program.properties.iter().filter(forbidden).find_map(|property| {
        let mut seen = BTreeSet::new();
        let mut open = vec![property.relation];
        while let Some(relation) = open.pop() {
            if possible.contains(&relation) || !seen.insert(relation) {
                continue;
            }
            for rule in rules(program).filter(|rule| rule.head.relation == relation) {
                // If only the rule for the property itself never applies, that is what the program wants.
                if reads_only(rule, &possible) && relation != property.relation {
                    return Some(Vacuous { property, rule });
                }
                open.extend(rule.positive.iter().map(|atom| atom.relation));
            }
        }
        None
    })
}

/// Returns rules that never apply, whatever the order of messages. There may be others.
pub fn idle<'p>(program: &'p Program, budget: &Budget) -> Vec<&'p Rule> {
    let Some(possible) = possible(program, budget) else { return Vec::new() };
    // A message to a node outside the network is no atom.
    let applies = |rule: &&Rule| {
        (rule.kind == RuleKind::Async || possible.contains(&rule.head.relation)) && reads_only(rule, &possible)
    };
    rules(program).filter(|rule| !applies(rule)).collect()
}

fn rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.rules.iter().chain(&program.observers)
}

/// Whether a rule reads only relations of this set, apart from those that it negates.
fn reads_only(rule: &Rule, possible: &BTreeSet<RelationId>) -> bool {
    rule.positive.iter().all(|atom| possible.contains(&atom.relation))
}

/// Returns the relations that may have a fact in some run, and perhaps others. Returns `None` if the program cannot be
/// grounded.
fn possible(program: &Program, budget: &Budget) -> Option<BTreeSet<RelationId>> {
    let ground = Ground::new(program, budget)?;
    let mut possible = given(program);
    for node in program.node_ids() {
        possible.extend(ground.atoms(node).iter().map(|fact| fact.relation));
    }
    // Observer rules are not grounded.
    let mut known = 0;
    while known < possible.len() {
        known = possible.len();
        let observed = program.observers.iter().filter(|rule| reads_only(rule, &possible));
        let observed: Vec<RelationId> = observed.map(|rule| rule.head.relation).collect();
        possible.extend(observed);
    }
    Some(possible)
}

/// Returns the relations that have facts without a rule.
fn given(program: &Program) -> BTreeSet<RelationId> {
    let given = program.facts.iter().map(|given| given.fact.relation);
    let inputs = (0..program.relations.len() as u32).map(RelationId).filter(|&id| {
        let relation = program.relation(id);
        relation.builtin || relation.kind != Kind::Idb
    });
    given.chain(inputs).collect()
}
