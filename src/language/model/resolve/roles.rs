//! Roles: `nodes replica[2], lock;` stands for
//! `nodes replica1, replica2, lock; replica(replica1); replica(replica2);`.
//!
//! The facts hold at every node. After `serial`, the name of a role stands for its nodes.

use super::{ConstDefinitions, computed};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{
    Ast, Atom, Declaration, Fact, Item, ItemKind, Name, NetworkMember, Term, TermKind, all_items,
};

/// The maximum number of nodes in all roles together. Each node gets a fact about every member of a
/// role, so the number of facts is quadratic.
const MAX_NODES: usize = 256;

/// A role with the names of its nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeclaredRole {
    /// The name of the role, where it is declared.
    pub name: Name,
    /// The names of its nodes.
    pub nodes: Vec<String>,
    /// Whether a `serial` declaration names the role.
    pub is_serial: bool,
}

/// Replaces the roles of a program by their nodes and facts, and returns them. Constants must have
/// their values. The roles in `sizes` get that size instead of their own.
pub(super) fn expand(
    trees: &mut [Ast],
    definitions: &ConstDefinitions,
    sizes: &BTreeMap<String, i64>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<DeclaredRole> {
    let mut roles = Vec::new();
    let mut network = Vec::new();
    for item in all_items(trees) {
        match &item.kind {
            ItemKind::Declaration(Declaration::Nodes(nodes)) => network.extend_from_slice(nodes),
            ItemKind::Declaration(Declaration::Roles(members)) => {
                for member in members {
                    if let NetworkMember::Role(name, size) = member {
                        let kind = match sizes.get(&name.text) {
                            Some(&given) => given.into(),
                            None => {
                                computed::evaluate(size, &BTreeMap::new()).unwrap_or_else(|error| {
                                    diagnostics.push(*error);
                                    1.into()
                                })
                            }
                        };
                        let size = Term { kind, span: size.span };
                        roles.push(new_role(trees, name, &size, &roles, diagnostics));
                    }
                    network.extend(nodes_of(member, &roles));
                }
            }
            _ => {}
        }
    }
    if roles.is_empty() {
        return roles;
    }

    let first_clash =
        (0..roles.len()).find_map(|index| name_clash(&roles, index, &network, definitions));
    diagnostics.extend(first_clash);

    for tree in trees {
        for item in std::mem::take(&mut tree.items) {
            match expand_item(&item, &roles) {
                Some(items) => tree.items.extend(items),
                None => tree.items.push(item),
            }
        }
    }
    roles
}

/// Creates the role `name[size]`. If the size is invalid, it is reported and the role gets one
/// node.
fn new_role(
    trees: &[Ast],
    name: &Name,
    size: &Term,
    earlier: &[DeclaredRole],
    diagnostics: &mut Vec<Diagnostic>,
) -> DeclaredRole {
    let nodes_so_far = earlier.iter().map(|role| role.nodes.len()).sum();
    let size = match checked_size(size, MAX_NODES.saturating_sub(nodes_so_far)) {
        Ok(size) => size,
        Err(error) => {
            diagnostics.push(*error);
            1
        }
    };
    let nodes = (1..=size).map(|number| format!("{name}{number}")).collect();
    let is_serial = all_items(trees).any(|item| {
        let ItemKind::Declaration(Declaration::Serial(terms)) = &item.kind else { return false };
        terms.iter().any(|term| term.kind.symbol() == Some(&name.text))
    });
    DeclaredRole { name: name.clone(), nodes, is_serial }
}

fn checked_size(size: &Term, max_size: usize) -> Result<usize, Box<Diagnostic>> {
    let number =
        size.kind.constant().and_then(|constant| usize::try_from(constant.integer()?).ok());
    let help = match number {
        None | Some(0) => {
            "write a number, or the name of such a `const`: `nodes replica[3];`".to_string()
        }
        Some(number) if number <= max_size => return Ok(number),
        Some(_) => format!("all roles together can have at most {MAX_NODES} nodes"),
    };
    let message = format!("expected a number of nodes from 1 to {max_size}, found `{size}`");
    let error = Diagnostic::at(codes::ROLE_SIZE, size.span, message, "not the size of a role");
    Err(Box::new(error.help(help)))
}

/// Returns an error if the name of a role, or of one of its nodes, already means something else.
fn name_clash(
    roles: &[DeclaredRole],
    index: usize,
    network: &[Term],
    definitions: &ConstDefinitions,
) -> Option<Diagnostic> {
    let DeclaredRole { name, nodes, .. } = &roles[index];
    let times_declared =
        |name: &str| network.iter().filter(|node| node.kind.symbol() == Some(name)).count();
    let constants: BTreeSet<&str> = definitions.names().collect();

    let message = if roles[..index].iter().any(|earlier| earlier.name.text == name.text) {
        format!("the role `{name}` is declared twice")
    } else if times_declared(&name.text) > 0 {
        format!("`{name}` is both a role and a node")
    } else if let Some(node) = nodes.iter().find(|node| times_declared(node) > 1) {
        format!("the role `{name}` has the node `{node}`, which is also declared elsewhere")
    } else if let Some(word) =
        nodes.iter().chain([&name.text]).find(|word| constants.contains(word.as_str()))
    {
        format!("the role `{name}` needs the name `{word}`, which is a `const`")
    } else if name.text == "node" && network.len() > nodes.len() {
        "`node(N)` is true for all nodes, so it cannot be used as a role".to_string()
    } else {
        return None;
    };
    Some(
        Diagnostic::at(codes::ROLE_NAME, name.span, message, "expected a new name")
            .help("rename the role"),
    )
}

fn symbols(names: &[String], span: Span) -> Vec<Term> {
    names.iter().map(|name| Term { kind: TermKind::from(name.clone()), span }).collect()
}

fn nodes_of(member: &NetworkMember, roles: &[DeclaredRole]) -> Vec<Term> {
    match member {
        NetworkMember::Node(node) => vec![node.clone()],
        NetworkMember::Role(name, _) => {
            let declared = roles.iter().filter(|role| role.name == *name);
            declared.flat_map(|role| symbols(&role.nodes, name.span)).collect()
        }
    }
}

/// Returns the items that replace a `serial` declaration or a `nodes` declaration with roles.
fn expand_item(item: &Item, roles: &[DeclaredRole]) -> Option<Vec<Item>> {
    let to_item = |declaration| Item::new(ItemKind::Declaration(declaration), item.span);
    match &item.kind {
        ItemKind::Declaration(Declaration::Serial(terms)) => {
            let mut nodes = Vec::new();
            for term in terms {
                match roles.iter().find(|role| term.kind.symbol() == Some(&role.name.text)) {
                    Some(role) => nodes.extend(symbols(&role.nodes, term.span)),
                    None => nodes.push(term.clone()),
                }
            }
            Some(vec![to_item(Declaration::Serial(nodes))])
        }
        ItemKind::Declaration(Declaration::Roles(members)) => {
            let nodes = members.iter().flat_map(|member| nodes_of(member, roles)).collect();
            let mut items = vec![to_item(Declaration::Nodes(nodes))];
            for member in members {
                let NetworkMember::Role(name, _) = member else { continue };
                for node in nodes_of(member, roles) {
                    let atom =
                        Atom::plain(name.clone(), vec![node.kind.argument(name.span)], name.span);
                    items.push(Item::new(ItemKind::Fact(Fact { maybe: false, atom }), item.span));
                }
            }
            Some(items)
        }
        _ => None,
    }
}
