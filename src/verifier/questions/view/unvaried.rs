//! Finds what a proof varies less than its author probably expects (semantics §1, *Assumptions*),
//! so that the headline can say it.

use dedalus::program::{
    Atom, Destination, Expr, HeadTerm, InitialFact, Premise, Program, RelationId, Rule, RuleKind,
    Spelling, Term, Value, When,
};
use dedalus::source::Span;
use itertools::Itertools;
use render::words::conjoined;
use std::collections::BTreeSet;

/// Returns the phrases for the headline of an answer about all instances.
pub(super) fn phrases(program: &Program) -> Vec<String> {
    let name = |id: RelationId| program.quote_relation(id);
    let mut phrases = Vec::new();
    let assumed = Vec::from_iter(assumed_in_vain(program).map(name));
    if !assumed.is_empty() {
        phrases.push(format!("{} as defined", conjoined(&assumed, usize::MAX)));
    }
    if let Some((given, _)) = lacking_fact(program) {
        phrases.push(format!("further nodes start without {}", name(given.fact.relation)));
    }
    phrases
}

/// Iterates over the derived relations that an assumption seems to let vary, although it reads only
/// facts which are the same in all instances. The headline names the fixed inputs anyway.
fn assumed_in_vain(program: &Program) -> impl Iterator<Item = RelationId> {
    let premises = program.premises.assumptions.iter().filter(|(premise, span)| {
        !reads_varied_facts(program, premise.reads())
            && !compares_nodes(program, premise)
            && !program.reads_size(*span)
    });
    let read = premises.flat_map(|(premise, _)| premise.reads());
    read.filter(|&id| !program.is_edb(id) && !program.is_helper(id)).unique()
}

/// Returns whether an assumption compares different nodes by facts that further nodes can have, and
/// so restricts the network.
fn compares_nodes(program: &Program, premise: &Premise) -> bool {
    let Premise::Never(rule) = premise else { return false };
    let mut locations = rule.positive.iter().map(|atom| atom.terms[0]);
    !locations.all_equal() && rule.reads().any(|id| named_holders(program, id).is_none())
}

/// Returns whether some relations depend on the network or on a free input.
fn reads_varied_facts(program: &Program, relations: Vec<RelationId>) -> bool {
    let is_read = program.cone_of_influence(relations.into_iter());
    if program
        .rules_with_initial()
        .any(|it| is_read[it.head.relation] && program.reads_size(it.span))
    {
        return true;
    }
    let mut read = RelationId::range(is_read.len()).filter(|&id| is_read[id]);
    if read.any(|id| program.is_free_input(id) || program.relation(id).builtin) {
        return true;
    }

    // In the body of a fact, the role of its own node only says who has the fact.
    let mut bodies = program.premises.initial.iter().filter(|rule| is_read[rule.head.relation]);
    bodies.any(|rule| {
        let lists_others = |atom: &Atom| !atom.terms.iter().all_equal();
        let mut roles =
            rule.positive.iter().filter(|atom| program.premises.roles.contains(&atom.relation));
        let mut others = rule.reads().filter(|id| !program.premises.roles.contains(id));
        roles.any(lists_others) || others.any(|id| program.is_free_input(id))
    })
}

/// Returns a fact that further nodes lack although the named ones need it in order to act, with the
/// role of those that have it.
fn lacking_fact(program: &Program) -> Option<(&InitialFact, Option<RelationId>)> {
    let roles = prover::roles(program);
    // A model of a single node is not about the size of the network.
    if roles.is_empty() && program.nodes.len() == 1 {
        return None;
    }

    let facts = program.facts.iter().filter(|given| !program.is_free_input(given.fact.relation));
    let first_facts = facts.unique_by(|given| given.fact.relation);
    let named: Vec<_> = first_facts
        .filter_map(|given| Some((given, named_holders(program, given.fact.relation)?)))
        .collect();
    let lacking: Vec<_> = named.iter().map(|(given, _)| given.fact.relation).collect();
    let can_act = !actions_without(program, &lacking).is_empty();
    let all_actions = actions_without(program, &[]);

    for (given, holders) in named {
        let relation = given.fact.relation;
        let whole_role = roles.iter().find(|(_, members)| members.is_subset(&holders));
        let role = whole_role.or(roles.iter().find(|(_, members)| !members.is_disjoint(&holders)));

        // Further nodes are not meant to resemble a node without a role, or one that rules name.
        let is_unique = if roles.is_empty() {
            holders.iter().all(|&node| has_own_rules(program, node))
        } else {
            role.is_none()
        };
        // A fact that only some have, such as a token, sets them apart on purpose, unless the
        // others could do nothing at all.
        let is_common = whole_role.is_some() || (roles.is_empty() && holders.len() > 1);
        let is_privilege = !is_common && (can_act || program.is_edb(relation));
        if is_unique || is_privilege {
            continue;
        }

        if !all_actions.is_subset(&actions_without(program, &[relation])) {
            return Some((given, role.map(|&(role, _)| role)));
        }
    }
    None
}

/// Returns whether a rule of the protocol runs at this node only, or sends to it by name.
fn has_own_rules(program: &Program, node: Value) -> bool {
    let is_protocol = program.protocol_relations();
    program.rules.iter().filter(|rule| is_protocol[rule.head.relation]).any(|rule| {
        rule.location == Some(Term::Constant(node))
            || matches!(rule.head.destination, Destination::At(Expr::Constant(to)) if to == node)
    })
}

/// Returns the nodes that start with facts of a relation, unless further nodes can have some too.
fn named_holders(program: &Program, relation: RelationId) -> Option<BTreeSet<Value>> {
    let bodies = program.premises.initial.iter().filter(|rule| rule.head.relation == relation);
    let with_body = bodies.map(|rule| match rule.head.terms[0] {
        HeadTerm::Expr(Expr::Constant(node)) => Some(node),
        _ => None,
    });
    let facts = program.premises.facts.iter().filter(|given| given.fact.relation == relation);
    facts.map(|given| given.node).chain(with_body).collect()
}

/// Returns the rules with which a node that the program does not name may send, write or take an
/// input, if it never has facts of some relations. Conditions and negations are ignored.
fn actions_without(program: &Program, lacking: &[RelationId]) -> BTreeSet<Span> {
    let mut is_possible: Vec<bool> = program
        .relation_ids()
        .map(|id| program.is_free_input(id) || program.is_built_in(id))
        .collect();
    for given in &program.premises.facts {
        is_possible[given.fact.relation] = !lacking.contains(&given.fact.relation);
    }
    for rule in &program.premises.initial {
        is_possible[rule.head.relation] = !lacking.contains(&rule.head.relation);
    }

    let can_fire = |rule: &Rule, is_possible: &[bool]| {
        !matches!(rule.location, Some(Term::Constant(_)))
            && rule.positive.iter().all(|atom| is_possible[atom.relation])
    };
    let adds_relation = |rule: &Rule, is_possible: &[bool]| {
        let reaches_node = match rule.head.destination {
            Destination::Here => can_fire(rule, is_possible),
            Destination::At(Expr::Constant(_)) => false,
            Destination::At(_) | Destination::Everywhere => true,
        };
        reaches_node && !is_possible[rule.head.relation] && !lacking.contains(&rule.head.relation)
    };
    while let Some(rule) = program.rules.iter().find(|rule| adds_relation(rule, &is_possible)) {
        is_possible[rule.head.relation] = true;
    }

    let is_protocol = program.protocol_relations();
    let actions = program
        .rules
        .iter()
        .filter(|rule| is_protocol[rule.head.relation] && is_action(program, rule));
    actions.filter(|rule| can_fire(rule, &is_possible)).map(|rule| rule.span).collect()
}

/// Returns whether a rule does more than to deduce a view or to keep what the node already has.
fn is_action(program: &Program, rule: &Rule) -> bool {
    let head = rule.head.relation;
    match rule.kind {
        RuleKind::Deductive => program.table_update(head).is_some(),
        RuleKind::Inductive => !program.is_table(head) && !rule.is_exact_persistence(),
        RuleKind::Async => true,
    }
}

/// Says how further nodes can get a fact that they lack.
pub(crate) fn advice(program: &Program) -> Option<String> {
    let (given, role) = lacking_fact(program)?;
    let name = &program.relation(given.fact.relation).name;
    let columns = given.fact.values.iter().map(|&value| program.show_value(value));
    let step = if let When::Step(step) = given.when { format!("@{step}") } else { String::new() };
    Some(match role {
        Some(role) if given.when == When::Step(1) => {
            let role = &program.relation(role).name;
            let terms = std::iter::once("#N".to_string()).chain(columns).join(", ");
            format!("to give `{name}` to every {role}, write `{name}({terms})@1 :- {role}(N);`")
        }
        _ if program.spelling == Spelling::Hash => {
            let columns = columns.format(", ");
            format!("to give `{name}` to every node, write `{name}({columns}){step};`")
        }
        _ => format!("to let the proof choose who has `{name}`, derive it from an input"),
    })
}
