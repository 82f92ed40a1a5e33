//! Checks that an instance satisfies what proofs assume about roles (semantics §1, *Assumptions*).
//! Otherwise it could refute a goal that is proved, or pass a check in which no rule applies.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::role_size::RoleSize;
use dedalus::program::{Program, RelationId, Value};
use itertools::Itertools;
use semantics::assumptions::why_not_shared;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the errors of `program`, which is `original` with another instance.
pub(super) fn errors(original: &Program, program: &Program) -> Vec<Diagnostic> {
    if let Some(error) = broken_role(original, program) {
        return vec![error];
    }
    let wrong = program.premises.sizes.iter().filter(|size| !size.matches_instance(program));
    // The size of a role with rules is not a matter of the instance.
    let wrong = wrong.filter(|size| size.roles.iter().all(|&role| program.is_plain_role(role)));
    wrong.map(|size| other_size(program, size)).collect()
}

fn broken_role(original: &Program, program: &Program) -> Option<Diagnostic> {
    // This is empty if the program's own instance breaks the roles, and then no proof assumes them.
    let declared = prover::roles(original);
    let mut role_of: BTreeMap<Value, &str> = BTreeMap::new();
    let mut lists_all_roles = true;
    let mut first = None;
    for &(role, _) in &declared {
        let name = &original.relation(role).name;
        let role = program.relation_named(name)?;
        let members = members(program, role);
        if members.is_empty() && !is_read(program, role) {
            lists_all_roles = false;
            continue;
        }
        first.get_or_insert(role);

        let broken = |message: String, help: &str| Some(error(program, role, message).help(help));
        if members.is_empty() {
            let help = format!("`--instance` replaces its members too, so list them: `{name}(a);`");
            return broken(format!("no node of the instance has the role `{name}`"), &help);
        }
        if let Some(why) = why_not_shared(program, role) {
            let message = format!("the nodes of the instance disagree on the role `{name}`: {why}");
            return broken(message, "write the facts of a role without a location");
        }
        for member in members {
            let node = program.show_value(member);
            if program.node_of(member).is_none() {
                let message = format!("`{node}` has the role `{name}`, but is not in the network");
                return broken(message, "add it to the `nodes` of the instance");
            }
            if let Some(other) = role_of.insert(member, name) {
                let message = format!("`{node}` has both of the roles `{other}` and `{name}`");
                return broken(message, "give each role nodes of its own");
            }
        }
    }

    let has_role = |node: &Value| declared.iter().any(|(_, members)| members.contains(node));
    let named = original.nodes.iter().filter(|node| !has_role(node));
    let named = BTreeSet::from_iter(named.map(|&node| original.show_value(node)));
    let others = program.nodes.iter().filter(|node| !role_of.contains_key(node));
    let others = BTreeSet::from_iter(others.map(|&node| program.show_value(node)));
    let (message, help) = if let Some(node) = named.difference(&others).next() {
        let message = format!("the instance lacks `{node}` as a node without a role");
        (message, "list each node that the program declares by name, and give it no role")
    } else {
        let node = others.difference(&named).next().filter(|_| lists_all_roles)?;
        let message = format!("`{node}` has no role, and the program does not declare it");
        (message, "give it a role, or remove it from the instance")
    };
    Some(error(program, first?, message).help(help))
}

fn members(program: &Program, role: RelationId) -> BTreeSet<Value> {
    program.facts_of(role).filter_map(|given| given.fact.values.first().copied()).collect()
}

fn is_read(program: &Program, role: RelationId) -> bool {
    program.rules_with_initial().any(|rule| rule.reads().contains(&role))
        || program.premises.sizes.iter().any(|size| size.roles.contains(&role))
}

fn error(program: &Program, role: RelationId, message: String) -> Diagnostic {
    let span = program.relation(role).span;
    Diagnostic::at(codes::BROKEN_ROLES, span, message, "the instance must keep the roles")
}

fn other_size(program: &Program, size: &RoleSize) -> Diagnostic {
    let name = &size.constant;
    let roles = size.roles.iter().map(|&role| program.quote_relation(role));
    let roles = roles.format(" and ");
    let help = match size.in_instance(program) {
        Some(members) => format!("pass `--const {name}={members}`, or no value for `{name}`"),
        None if !size.is_equal() => {
            format!("give the instance {}", size.show_sizes(program).join(" and "))
        }
        None => format!("give each role that `{name}` sizes the same number of nodes"),
    };
    let value = &program.constants[name];
    let relation = if size.is_equal() { "is not" } else { "does not give" };
    let message =
        format!("`{name}` is {value}, which {relation} the size of {roles} in the instance");
    Diagnostic::at(codes::BROKEN_ROLES, size.uses[0], message, "read here").help(help)
}
