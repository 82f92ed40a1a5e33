//! Warns if a proof varies less than its author probably expects (semantics §1, *Assumptions*).

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Atom, Destination, Expr, HeadTerm, InitialFact, Premise, Program, RelationId, Rule, RuleKind,
    Spelling, Term, Value, When,
};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;

/// Warns about each assumption that reads only facts which are the same in all instances.
pub(super) fn idle_assumptions(program: &Program) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for (premise, span) in &program.premises.assumptions {
        let reads = premise.reads();
        let Some(&first) = reads.first() else { continue };
        if reads_varied_facts(program, reads) || compares_nodes(program, premise) {
            continue;
        }

        let name = &program.relation(first).name;
        let message = format!("this assumption is about `{name}`, which a proof does not vary");
        let label = "other facts are not covered";
        let mut warning = Diagnostic::at(codes::IDLE_ASSUMPTION, *span, message, label);
        if let Some(rule) = program.rules_with_initial().find(|rule| rule.head.relation == first) {
            warning = warning.with_label(rule.span, format!("because this defines `{name}`"));
        }
        warnings.push(warning.help(
            "give the facts that should vary to a relation without rules, or remove the assumption",
        ));
    }
    warnings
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

/// Warns if further nodes lack a fact that the named ones need in order to act.
pub(super) fn idle_nodes(program: &Program) -> Option<Diagnostic> {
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
        let is_privilege = !is_common && (can_act || program.relation(relation).is_edb());
        if is_unique || is_privilege {
            continue;
        }

        let role = role.map(|&(role, _)| role);
        if let Some(&action) = all_actions.difference(&actions_without(program, &[relation])).next()
        {
            return Some(idle_nodes_warning(program, given, role, action));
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
    let mut is_possible: Vec<bool> = RelationId::range(program.relations.len())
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

fn idle_nodes_warning(
    program: &Program,
    given: &InitialFact,
    role: Option<RelationId>,
    action: Span,
) -> Diagnostic {
    let name = &program.relation(given.fact.relation).name;
    let columns = given.fact.values.iter().map(|&value| program.show_value(value));
    let step = if let When::Step(step) = given.when { format!("@{step}") } else { String::new() };
    let help = match role {
        Some(role) if given.when == When::Step(1) => {
            let role = &program.relation(role).name;
            let terms = std::iter::once("#N".to_string()).chain(columns).join(", ");
            format!("to give it to every {role}, write `{name}({terms})@1 :- {role}(N);` instead")
        }
        _ if program.spelling == Spelling::Hash => {
            format!(
                "to give it to every node, write `{name}({}){step};` instead",
                columns.format(", ")
            )
        }
        _ => format!("to let the proof choose who has it, derive `{name}` from an input"),
    };

    let message = format!("in this proof, further nodes start without `{name}`");
    Diagnostic::at(codes::IDLE_NODES, given.span, message, "only for the nodes that are named")
        .with_label(action, "a node needs it for this rule")
        .help(help)
}
