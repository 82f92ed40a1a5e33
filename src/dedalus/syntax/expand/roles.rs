//! Roles: `nodes replica[2], lock;` stands for
//! `nodes replica1, replica2, lock; replica(replica1); replica(replica2);`.
//!
//! The facts hold at every node. In the first-column spelling, they are written once for each
//! declared node. After `serial`, the name of a role stands for its nodes.

use super::{Definitions, plain_at, replace};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{Ast, Declaration, Item, ItemKind, Member, Name, Term, TermKind};
use std::collections::BTreeSet;

/// The maximum number of nodes in all roles together. Each node gets a fact about each of them.
const MAX_NODES: usize = 256;

/// A role with the names of its nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Role {
    /// The name of the role, where it is declared.
    pub name: Name,
    /// The names of its nodes.
    pub nodes: Vec<String>,
}

/// Writes out the roles of a program, and returns them. Constants must be replaced by their values.
pub fn expand(
    trees: &mut [Ast],
    definitions: &Definitions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<Role> {
    let (mut roles, mut network) = (Vec::<Role>::new(), Vec::new());
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let members = match &item.kind {
            ItemKind::Declaration(Declaration::Nodes(nodes)) => {
                &nodes.iter().cloned().map(Member::Node).collect()
            }
            ItemKind::Declaration(Declaration::Roles(members)) => members,
            _ => continue,
        };
        for member in members {
            if let Member::Role(name, size) = member {
                let room =
                    MAX_NODES.saturating_sub(roles.iter().map(|role| role.nodes.len()).sum());
                let size = checked_size(size, room)
                    .map_err(|finding| diagnostics.push(*finding))
                    .unwrap_or(1);
                let nodes = (1..=size).map(|number| format!("{name}{number}")).collect();
                roles.push(Role { name: name.clone(), nodes });
            }
            network.extend(nodes_of(member, &roles));
        }
    }
    if roles.is_empty() {
        return roles;
    }
    diagnostics
        .extend((0..roles.len()).find_map(|index| clash(&roles, index, &network, definitions)));
    let locations: Vec<String> = match trees.iter().any(Ast::marks_locations) {
        true => vec![String::new()],
        false => network.iter().map(|node| format!("{node}, ")).collect(),
    };
    for tree in trees {
        for item in std::mem::take(&mut tree.items) {
            match written_out(&item, &roles, &locations) {
                Some(generated) => replace(&mut tree.items, item, generated),
                None => tree.items.push(item),
            }
        }
    }
    roles
}

fn checked_size(size: &Term, room: usize) -> Result<usize, Box<Diagnostic>> {
    let number =
        size.kind.constant().and_then(|constant| usize::try_from(constant.integer()?).ok());
    number.filter(|number| (1..=room).contains(number)).ok_or_else(|| {
        let message = format!("expected a number of nodes from 1 to {room}, found `{}`", size.kind);
        let help = match number {
            Some(1..) => format!("all roles together can have at most {MAX_NODES} nodes"),
            _ => "write a number, or the name of such a `const`: `nodes replica[3];`".to_string(),
        };
        Box::new(
            Diagnostic::at(codes::ROLE_SIZE, size.span, message, "not the size of a role")
                .help(help),
        )
    })
}

/// Returns an error if the name of a role, or of one of its nodes, already means something else.
fn clash(
    roles: &[Role],
    index: usize,
    network: &[Term],
    definitions: &Definitions,
) -> Option<Diagnostic> {
    let Role { name, nodes } = &roles[index];
    let count = |name: &str| network.iter().filter(|node| node.kind.symbol() == Some(name)).count();
    let constants: BTreeSet<&str> = definitions.names().collect();
    let message = if roles[..index].iter().any(|other| other.name.text == name.text) {
        format!("the role `{name}` is declared twice")
    } else if count(&name.text) > 0 {
        format!("`{name}` is both a role and a node")
    } else if let Some(node) = nodes.iter().find(|node| count(node) > 1) {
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

fn find<'r>(roles: &'r [Role], name: &str) -> Option<&'r Role> {
    roles.iter().find(|role| role.name.text == name)
}

fn nodes_of(member: &Member, roles: &[Role]) -> Vec<Term> {
    match member {
        Member::Node(node) => vec![node.clone()],
        Member::Role(name, _) => {
            let declared = roles.iter().filter(|role| role.name == *name);
            declared.flat_map(|role| symbols(&role.nodes, name.span)).collect()
        }
    }
}

/// Returns what an item stands for, if it can name roles. `locations` has the texts before the
/// column of a fact.
fn written_out(item: &Item, roles: &[Role], locations: &[String]) -> Option<Vec<Item>> {
    let declared = |declaration| vec![super::item(ItemKind::Declaration(declaration), item.span)];
    match &item.kind {
        ItemKind::Declaration(Declaration::Serial(named)) => {
            let nodes = named.iter().flat_map(|term| {
                match term.kind.symbol().and_then(|name| find(roles, name)) {
                    Some(role) => symbols(&role.nodes, term.span),
                    None => vec![term.clone()],
                }
            });
            Some(declared(Declaration::Serial(nodes.collect())))
        }
        ItemKind::Declaration(Declaration::Roles(members)) => {
            let nodes = members.iter().flat_map(|member| nodes_of(member, roles));
            let mut items = declared(Declaration::Nodes(nodes.collect()));
            for member in members {
                let Member::Role(name, _) = member else { continue };
                for node in nodes_of(member, roles) {
                    let facts: String =
                        locations.iter().map(|at| format!("{name}({at}{node});")).collect();
                    items.extend(plain_at(&facts, name.span));
                }
            }
            Some(items)
        }
        _ => None,
    }
}
