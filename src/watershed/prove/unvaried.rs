//! Warns if a proof varies less than its author probably expects (semantics §1, *Assumptions*).

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Destination, Expr, Program, RelationId, Rule, RuleKind, Spelling, Term, Value, When,
    WrittenFact,
};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;

/// Warns about each assumption that reads only facts which are the same in all instances.
pub fn idle_assumptions(program: &Program) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for (premise, span) in &program.premises.assumptions {
        let reads = premise.reads();
        let Some(&first) = reads.first() else { continue };
        if reads_varied_facts(program, reads) {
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

/// Returns whether some relations depend on the network or on a free input.
fn reads_varied_facts(program: &Program, relations: Vec<RelationId>) -> bool {
    let is_read = program.cone_of_influence(relations.into_iter());
    let mut read = RelationId::range(is_read.len()).filter(|&id| is_read[id]);
    if read.any(|id| program.is_free_input(id) || program.relation(id).builtin) {
        return true;
    }

    // In the body of a fact, a role only says which nodes have the fact.
    let bodies = program.premises.initial.iter().filter(|rule| is_read[rule.head.relation]);
    let mut read = bodies.flat_map(Rule::reads);
    read.any(|id| program.is_free_input(id) && !program.premises.roles.contains(&id))
}

/// Warns if further nodes lack a fact that the named ones need in order to act.
pub fn idle_nodes(program: &Program) -> Option<Diagnostic> {
    let roles = prover::roles(program);
    let first_facts = program.premises.facts.iter().unique_by(|given| given.fact.relation);
    let named: Vec<_> = first_facts
        .filter_map(|given| Some((given, named_holders(program, given.fact.relation)?)))
        .collect();
    let lacking: Vec<_> = named.iter().map(|(given, _)| given.fact.relation).collect();
    let can_act = !actions_without(program, &lacking).is_empty();
    let all_actions = actions_without(program, &[]);

    for (given, holders) in named {
        let relation = given.fact.relation;
        let role = roles.iter().find(|(_, members)| members.is_subset(&holders));
        let role = role.map(|&(role, _)| role);
        // A fact that only some members of a role have, such as a token, sets them apart.
        if role.is_none() && !roles.is_empty() {
            continue;
        }
        // Without roles, so does a fact of nodes that rules name, such as a server. And so does that
        // of a single node, unless the others could do nothing at all.
        if role.is_none() && holders.iter().all(|&node| has_own_rules(program, node)) {
            continue;
        }
        let is_single = role.is_none() && holders.len() == 1;
        if is_single && (can_act || program.relation(relation).is_edb()) {
            continue;
        }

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
    if program.premises.initial.iter().any(|rule| rule.head.relation == relation) {
        return None;
    }
    let facts = program.premises.facts.iter().filter(|given| given.fact.relation == relation);
    facts.map(|given| given.node).collect()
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
        is_possible[rule.head.relation] = true;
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
        RuleKind::Deductive => program.table_writes.contains_key(&head),
        RuleKind::Inductive => !program.is_table(head) && !rule.is_exact_persistence(),
        RuleKind::Async => true,
    }
}

fn idle_nodes_warning(
    program: &Program,
    given: &WrittenFact,
    role: Option<RelationId>,
    action: Span,
) -> Diagnostic {
    let name = &program.relation(given.fact.relation).name;
    let columns = given.fact.values.iter().map(|&value| program.show_value(value));
    let step = if let When::Step(step) = given.when { format!("@{step}") } else { String::new() };
    let help = match role.filter(|_| given.when == When::Step(1)) {
        Some(role) => {
            let role = &program.relation(role).name;
            let terms = std::iter::once("#N".to_string()).chain(columns).join(", ");
            format!("to give it to every {role}, write `{name}({terms})@1 :- {role}(N);`")
        }
        None if program.spelling == Spelling::Hash => {
            format!("to give it to every node, write `{name}({}){step};`", columns.format(", "))
        }
        None => format!("to let the proof choose who has it, derive `{name}` from an input"),
    };

    let message = format!("in this proof, further nodes start without `{name}`");
    Diagnostic::at(codes::IDLE_NODES, given.span, message, "only for the nodes that are named")
        .with_label(action, "a node needs it for this rule")
        .help(help)
}
