//! Declares the roles of a rewritten program again.
//!
//! Rewrites see `nodes replica[2];` as a list of nodes and facts. That is the same instance, but a
//! proof would take those facts for arbitrary inputs, and `--const` could not change the size.

use super::{copy_except, generated_item, no_span};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{
    Argument, Ast, Declaration, Expr, ExprKind, Item, ItemKind, Name, NetworkMember, Term, TermKind,
};
use dedalus::syntax::expand::{ConstDefinitions, DeclaredRole};
use dedalus::syntax::parser;
use dedalus::syntax::print::print;
use dedalus::syntax::visit::read;
use dedalus::value::Constant;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the text of a rewrite with the roles of the `original` trees. The instance is the same.
pub fn restore_roles(text: String, original: &[Ast]) -> String {
    let ConstDefinitions { roles, mut size_constants, .. } = ConstDefinitions::of(original);
    if roles.is_empty() {
        return text;
    }
    let mut sources = SourceMap::new();
    let file = sources.add("<rewritten>", text.clone());
    let (mut tree, findings) = parser::parse(&sources, file);
    if !findings.is_empty() {
        return text;
    }

    // Further nodes would lack the facts that the rewrite adds for each node, and those of a fact
    // with a body, which is printed as its results.
    let written = relations_naming_members(original, &roles);
    let printed = relations_naming_members(std::slice::from_ref(&tree), &roles);
    let has_computed_facts = original.iter().any(|tree| !tree.facts_with_body.is_empty());
    if has_computed_facts || !printed.is_subset(&written) {
        size_constants.clear();
    }

    let is_implied = |item: &Item| roles.iter().any(|role| is_membership(item, role));
    let implied = tree.items.iter().filter(|item| is_implied(item));
    let mut comments = implied.flat_map(|item| item.trailing.clone()).collect_vec();
    let mut items = Vec::new();
    for mut item in copy_except(&tree.items.iter().collect_vec(), is_implied) {
        match &mut item.kind {
            ItemKind::Declaration(Declaration::Serial(nodes)) => *nodes = serial(nodes, &roles),
            ItemKind::Declaration(Declaration::Nodes(nodes)) => {
                item.kind = ItemKind::Declaration(network(nodes, &roles, &size_constants));
                item.trailing.append(&mut comments);
                if !size_constants.is_empty() {
                    items.push(Item {
                        leading: std::mem::take(&mut item.leading),
                        follows_empty_line: std::mem::take(&mut item.follows_empty_line),
                        ..generated_item(constants(&roles, &size_constants))
                    });
                }
            }
            _ => {}
        }
        items.push(item);
    }
    tree.items = items;
    print(&tree)
}

/// Returns the relations with a fact that names a node of a role.
fn relations_naming_members(trees: &[Ast], roles: &[DeclaredRole]) -> BTreeSet<String> {
    let mut relations = BTreeSet::new();
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let ItemKind::Fact(fact) = &item.kind else { continue };
        read::parts([item], |part| {
            if let read::Part::Term(term, _) = part
                && roles.iter().any(|role| is_member(term, role))
            {
                relations.insert(fact.atom.name.text.clone());
            }
        });
    }
    relations
}

fn is_member(term: &TermKind, role: &DeclaredRole) -> bool {
    role.nodes.iter().any(|node| term.symbol() == Some(node))
}

/// Returns whether an item is one of the facts for which a role stands.
fn is_membership(item: &Item, role: &DeclaredRole) -> bool {
    let ItemKind::Fact(fact) = &item.kind else { return false };
    let atom = &fact.atom;
    let Some(Argument::Expr(Expr { kind: ExprKind::Term(node), .. })) = atom.arguments.last()
    else {
        return false;
    };
    let is_plain = !fact.maybe && atom.location.is_none() && atom.time.is_none();
    is_plain && atom.name.text == role.name.text && is_member(node, role)
}

/// Returns the list after `serial`, with the roles that the author named there.
fn serial(nodes: &[Term], roles: &[DeclaredRole]) -> Vec<Term> {
    let folded = nodes.iter().map(|node| {
        match roles.iter().find(|role| role.is_serial && is_member(&node.kind, role)) {
            Some(role) => symbol(&role.name.text),
            None => node.clone(),
        }
    });
    folded.unique_by(Term::to_string).collect()
}

fn network(
    nodes: &[Term],
    roles: &[DeclaredRole],
    size_constants: &BTreeMap<String, String>,
) -> Declaration {
    let mut members = Vec::new();
    for node in nodes {
        let member = match roles.iter().find(|role| is_member(&node.kind, role)) {
            Some(role) => match size_constants.get(&role.name.text) {
                Some(constant) => NetworkMember::Role(role.name.clone(), symbol(constant)),
                None => NetworkMember::Role(role.name.clone(), size(role)),
            },
            None => NetworkMember::Node(node.clone()),
        };
        if !members.contains(&member) {
            members.push(member);
        }
    }
    Declaration::Roles(members)
}

fn constants(roles: &[DeclaredRole], size_constants: &BTreeMap<String, String>) -> Declaration {
    let definitions = roles.iter().filter_map(|role| {
        let text = size_constants.get(&role.name.text)?.clone();
        Some((Name { text, span: no_span() }, size(role)))
    });
    Declaration::Const(definitions.unique_by(|(name, _)| name.text.clone()).collect())
}

fn size(role: &DeclaredRole) -> Term {
    Term { kind: TermKind::Constant(Constant::Int(role.nodes.len() as i64)), span: no_span() }
}

fn symbol(name: &str) -> Term {
    Term { kind: TermKind::from(name.to_string()), span: no_span() }
}
