//! Selects the rules that vacuity detection examines, and isolates their atoms for *probing*, which
//! asks whether a body is true in some reachable step.
//!
//! A relation is *forbidden* if it is meant to be empty. `never bad` and `finally never bad` forbid
//! `bad`, and a rule such as `bad() :- conflict(_, _)` then forbids `conflict` too.

use dedalus::graph::reachable;
use dedalus::program::{Atom, Program, Property, PropertyKind, RelationId, Rule, RuleKind, Term};
use std::collections::{BTreeSet, VecDeque};

/// Returns the written rules that nodes evaluate and that are meant to fire. That excludes the
/// rules of ready-made properties, rules that derive or need a forbidden relation, and rules that a
/// `const` has switched off.
pub(crate) fn protocol_rules(program: &Program) -> Vec<&Rule> {
    rules_not_forbidden_by(program, &program.properties)
}

/// Like [`protocol_rules`], but only these properties forbid relations.
pub(crate) fn rules_not_forbidden_by<'p>(
    program: &'p Program,
    properties: impl IntoIterator<Item = &'p Property>,
) -> Vec<&'p Rule> {
    let forbidden = forbidden_relations(program, properties);
    let switched_off = switched_off_relations(program, |rule| is_off_on_purpose(program, rule));
    let meant_to_fire = program.visible_rules().filter(|rule| {
        !rule.origin.is_ready_made
            && !forbidden.contains(&rule.head.relation)
            && !needs_any(program, rule, &forbidden)
            && !is_off_on_purpose(program, rule)
            && !needs_any(program, rule, &switched_off)
    });
    written_rules(meant_to_fire)
}

/// Returns the written rules that can change a relation that starts with given facts. Returns
/// `None` if it has no such facts or rules, or if one of the rules is not meant to fire.
pub(crate) fn initial_state_updates(program: &Program, id: RelationId) -> Option<Vec<&Rule>> {
    if !program.is_given_in_any_instance(id) {
        return None;
    }
    let is_update = |rule: &&Rule| {
        let head = rule.head.relation;
        head == id || program.table_update(head).is_some() && program.source_relation(head) == id
    };
    let updates = written_rules(program.rules.iter().filter(is_update));
    let meant_to_fire = BTreeSet::from_iter(protocol_rules(program).iter().map(|rule| rule.span));
    // A rule such as `r(X)@next :- r(X), notin gone(X);` changes `r` by not firing.
    let is_plain = |rule: &&Rule| {
        let carries_facts = rule.head.relation == id && needs_any(program, rule, &[id].into());
        meant_to_fire.contains(&rule.span) && !carries_facts
    };
    (!updates.is_empty() && updates.iter().all(is_plain)).then_some(updates)
}

/// Returns the written rules with several positive atoms that can violate these properties, each
/// with its property. A rule that needs a forbidden relation is left out, because that atom is
/// meant to be false.
pub(crate) fn violating_joins<'p>(
    program: &'p Program,
    properties: &[&'p Property],
) -> Vec<(&'p Property, &'p Rule)> {
    let mut exempt = forbidden_relations(program, &program.properties);
    if program.faults.crashes > 0 && properties.iter().any(|property| property.kind.is_eventual()) {
        // Liveness is judged without the facts of crashed nodes. Observers may then derive facts
        // that no probe ever sees.
        let deductive = program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive);
        exempt.extend(deductive.map(|rule| rule.head.relation));
    }
    let joins = program.rules_and_observers().filter(|rule| {
        rule.positive.len() > 1 && !rule.origin.is_ready_made && !needs_any(program, rule, &exempt)
    });

    let forbidden_by: Vec<_> =
        properties.iter().map(|&property| forbidden_relations(program, [property])).collect();
    let mut violating = Vec::new();
    for rule in written_rules(joins) {
        let head = rule.head.relation;
        if let Some(index) = forbidden_by.iter().position(|forbidden| forbidden.contains(&head)) {
            violating.push((properties[index], rule));
        }
    }
    violating
}

/// Keeps the rules whose body the user wrote, except for those that only persist facts. A rule that
/// changes several columns of a table counts once.
pub(crate) fn written_rules<'p>(rules: impl IntoIterator<Item = &'p Rule>) -> Vec<&'p Rule> {
    let mut spans = BTreeSet::new();
    let mut written = Vec::new();
    for rule in rules {
        if !rule.has_written_body() || rule.is_exact_persistence() {
            continue;
        }
        if spans.insert(rule.span) {
            written.push(rule);
        }
    }
    written
}

pub(super) fn needs_any(program: &Program, rule: &Rule, relations: &BTreeSet<RelationId>) -> bool {
    rule.positive.iter().any(|atom| relations.contains(&program.original(atom.relation)))
}

/// Like [`Program::is_switched_off`], but only if a `const` is the cause, and no typo is likely.
pub(crate) fn is_off_on_purpose(program: &Program, rule: &Rule) -> bool {
    rule.conditions.iter().any(|condition| program.switched_off.contains(&condition.span()))
}

/// Returns the relations that stay empty because their rules are off, or those of relations that
/// they need.
pub(crate) fn switched_off_relations(
    program: &Program,
    is_off: impl Fn(&Rule) -> bool,
) -> BTreeSet<RelationId> {
    let rules: Vec<&Rule> = program.rules_and_observers().collect();
    let mut enabled = rules.clone();
    enabled.retain(|rule| !is_off(rule));
    &empty_relations(program, &enabled) - &empty_relations(program, &rules)
}

/// Returns the derived relations to which no chain of these rules leads from an input or a fact.
fn empty_relations(program: &Program, rules: &[&Rule]) -> BTreeSet<RelationId> {
    let mut empty: BTreeSet<RelationId> =
        program.rules_and_observers().map(|rule| rule.head.relation).collect();
    for given in &program.facts {
        empty.remove(&given.fact.relation);
    }

    loop {
        let before = empty.len();
        for rule in rules {
            if !needs_any(program, rule, &empty) {
                empty.remove(&rule.head.relation);
            }
        }
        if empty.len() == before {
            return empty;
        }
    }
}

pub(crate) fn forbidden_relations<'p>(
    program: &Program,
    properties: impl IntoIterator<Item = &'p Property>,
) -> BTreeSet<RelationId> {
    let mut roots = Vec::new();
    for property in properties {
        if matches!(property.kind, PropertyKind::Never | PropertyKind::FinallyNever) {
            roots.push(property.relation);
        }
    }

    reachable(roots, |relation| {
        program.rules_deriving(relation).filter_map(|rule| sole_trigger(program, rule))
    })
}

/// Returns the relation that a rule reads, if any fact of it is enough to fire the rule.
fn sole_trigger(program: &Program, rule: &Rule) -> Option<RelationId> {
    let [atom] = &rule.positive[..] else { return None };
    if !rule.conditions.is_empty() || !rule.negative.is_empty() {
        return None;
    }

    // In an observer rule, the location comes before the columns.
    let first_column = atom.terms.len().saturating_sub(program.relation(atom.relation).arity);
    let columns = &atom.terms[first_column..];
    let matches_any_fact = columns.iter().enumerate().all(|(index, term)| match term {
        Term::Anonymous => true,
        Term::Variable(_) => !columns[..index].contains(term),
        Term::Constant(_) => false,
    });
    if matches_any_fact { Some(atom.relation) } else { None }
}

/// Returns the rules that can contribute to a fact of `goal` through positive atoms, in
/// breadth-first order from `goal`.
pub(crate) fn contributing_rules(program: &Program, goal: RelationId) -> Vec<&Rule> {
    let mut queue = VecDeque::from([goal]);
    let mut visited = BTreeSet::from([goal]);
    let mut rules = Vec::new();
    while let Some(relation) = queue.pop_front() {
        for rule in program.rules_deriving(relation) {
            rules.push(rule);
            for atom in &rule.positive {
                if visited.insert(atom.relation) {
                    queue.push_back(atom.relation);
                }
            }
        }
    }
    rules
}

/// Returns a rule to probe whose body is just one atom of `rule`.
pub(crate) fn isolate_atom(program: &Program, rule: &Rule, atom: &Atom) -> Rule {
    let relation = program.relation(atom.relation);
    let is_merged = relation.lattice.is_some();
    let mut atom =
        Atom { relation: program.original(atom.relation), exact: is_merged, ..atom.clone() };
    let mut probe = Rule {
        kind: RuleKind::Deductive,
        conditions: Vec::new(),
        negative: Vec::new(),
        ..rule.clone()
    };

    // Observer rules need snapshots, which make a search larger, so we turn them into rules of a
    // node where we can. With a merged (lattice) column we cannot: before the first step of a node,
    // observers may see a value that no step has.
    if program.is_observer(rule.head.relation) {
        if relation.observer || is_merged {
            // A history rule is located at the node of its step, but no node evaluates this body.
            probe.location = None;
        } else {
            probe.location = Some(atom.terms.remove(0));
            probe.head.relation = atom.relation;
        }
    }
    Rule { positive: vec![atom], can_err: false, ..probe }
}
