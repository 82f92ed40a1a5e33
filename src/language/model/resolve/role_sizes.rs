//! Finds the constants that give roles their sizes, and the places that read them.
//!
//! In one instance, such a constant is replaced by its value like any other. An answer about other
//! networks has to [vary](crate::Model::lower_for_any_size) it, so we record where it stood.

use super::computed::{self, Dependence};
use dedalus::program::role_size::Scale;
use dedalus::source::Span;
use std::collections::BTreeMap;
use syntax::ast::{
    Ast, Declaration, Expr, ExprKind, Item, ItemKind, NetworkMember, TermKind, Time, all_items,
};
use syntax::visit::change;
use syntax::visit::read::{Part, parts};

/// A constant that gives some roles their size, such as `n` in `nodes replica[n];`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SizeConstant {
    /// The name that has the value. With `const n = 3, m = n;`, this is `n`, even if only `m` sizes
    /// a role.
    pub name: String,
    /// All names of that value, including `name`.
    pub aliases: Vec<String>,
    /// The other constants that depend on it.
    pub dependents: Vec<String>,
    /// The names of the roles, in order of declaration, each with its size.
    pub roles: Vec<(String, Scale)>,
    /// The places that read it, under any of its names, or one of its dependents.
    pub uses: Vec<SizeUse>,
}

/// One of the [dependents](SizeConstant::dependents) of a size.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ComputedSize {
    pub name: String,
    /// Its definition, in which only the constants that vary still have their names.
    pub expr: Expr,
}

impl ComputedSize {
    /// Iterates over the varying constants that it reads.
    pub(crate) fn operands(&self) -> impl Iterator<Item = &str> {
        computed::symbols(&self.expr)
    }

    /// Returns whether it divides by something that varies.
    pub(crate) fn can_err(&self) -> bool {
        has_varying_divisor(&self.expr)
    }
}

fn has_varying_divisor(expr: &Expr) -> bool {
    use syntax::ast::BinaryOperator::{Divide, Remainder};
    match &expr.kind {
        ExprKind::Binary(Divide | Remainder, _, right)
            if computed::symbols(right).next().is_some() =>
        {
            true
        }
        ExprKind::Binary(_, left, right) => has_varying_divisor(left) || has_varying_divisor(right),
        ExprKind::Negate(operand) => has_varying_divisor(operand),
        _ => false,
    }
}

/// An occurrence of a [`SizeConstant`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SizeUse {
    /// The position of the name, or of the whole suffix in `r(X)@n`.
    pub span: Span,
    /// The name that is written there.
    pub name: String,
    /// What it stands for there.
    pub position: SizePosition,
}

/// The kinds of place in which a size can stand.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SizePosition {
    /// A location or a step. Its value can change what kind of rule or relation this is.
    Structure,
    /// A value in a fact of this relation, with or without a body.
    Fact(String),
    /// A value anywhere else.
    Value,
}

impl SizeConstant {
    /// Creates the entry of a base constant, without roles and uses.
    fn new(name: &str, dependences: &BTreeMap<&str, Dependence<'_>>) -> Self {
        let mut aliases = Vec::new();
        let mut dependents = Vec::new();
        for (other, dependence) in dependences.iter().filter(|(_, it)| it.bases.contains(name)) {
            let list =
                if dependence.linear == Some((1, 0)) { &mut aliases } else { &mut dependents };
            list.push(other.to_string());
        }
        let name = name.to_string();
        SizeConstant { name, aliases, dependents, roles: Vec::new(), uses: Vec::new() }
    }

    /// Adds the uses in a tree whose constants have not been replaced yet.
    pub(crate) fn record_uses(&mut self, tree: &Ast) {
        for item in &tree.items {
            for (name, span, position) in names_read(item) {
                if self.varies(name) {
                    self.uses.push(SizeUse { span, name: name.to_string(), position });
                }
            }
        }
    }

    /// Returns whether the constant with this name changes with the size.
    pub fn varies(&self, name: &str) -> bool {
        self.aliases.iter().chain(&self.dependents).any(|it| it == name)
    }
}

/// Returns the constants that size roles, in trees whose constants have not been replaced yet.
pub(super) fn collect(
    trees: &[Ast],
    dependences: &BTreeMap<&str, Dependence<'_>>,
    values: &BTreeMap<String, TermKind>,
) -> Vec<SizeConstant> {
    let mut constants: Vec<SizeConstant> = Vec::new();
    for (role, size) in sized_roles(trees) {
        let Dependence { bases, linear } = Dependence::of(size, dependences);
        let scale = match linear {
            Some((factor @ 1.., offset)) => Scale::Linear { factor, offset },
            _ => {
                let value = computed::evaluate(size, values).ok();
                Scale::Other(value.and_then(|it| it.constant()?.integer()).unwrap_or_default())
            }
        };
        for name in bases {
            let index = constants.iter().position(|it| it.name == name).unwrap_or_else(|| {
                constants.push(SizeConstant::new(name, dependences));
                constants.len() - 1
            });
            constants[index].roles.push((role.to_string(), scale));
        }
    }
    for constant in &mut constants {
        for tree in trees {
            constant.record_uses(tree);
        }
    }
    constants
}

/// Returns the dependents of some `sizes`, in the `order` in which constants are evaluated.
pub(super) fn computed(
    sizes: &[SizeConstant],
    order: &[&str],
    definitions: &BTreeMap<&str, &Expr>,
    values: &BTreeMap<String, TermKind>,
) -> Vec<ComputedSize> {
    let is_dependent =
        |name: &&&str| sizes.iter().flat_map(|it| &it.dependents).any(|it| it == *name);
    let define = |&name: &&str| {
        let mut expr = definitions[name].clone();
        change::Visitor(|part| {
            if let change::Part::Term(term, _) = part
                && let Some(operand) = term.symbol()
                && !sizes.iter().any(|size| size.varies(operand))
                && let Some(value) = values.get(operand)
            {
                term.clone_from(value);
            }
        })
        .expr(&mut expr);
        ComputedSize { name: name.to_string(), expr }
    };
    order.iter().filter(is_dependent).map(define).collect()
}

/// Returns each role with its size.
fn sized_roles(trees: &[Ast]) -> Vec<(&str, &Expr)> {
    let mut roles = Vec::new();
    for item in all_items(trees) {
        let ItemKind::Declaration(Declaration::Roles(members)) = &item.kind else { continue };
        for member in members {
            if let NetworkMember::Role(role, size) = member {
                roles.push((role.text.as_str(), size));
            }
        }
    }
    roles
}

/// Returns the symbols and named steps of an item, unless no answer about other networks could
/// depend on them.
fn names_read(item: &Item) -> Vec<(&str, Span, SizePosition)> {
    let mut atoms = item.atoms();
    if let ItemKind::Fact(fact) = &item.kind {
        atoms.push(&fact.atom);
    }
    let is_location = |span| atoms.iter().flat_map(|atom| &atom.location).any(|it| it.span == span);
    let as_structure = |name, span| (name, span, SizePosition::Structure);
    let as_term = |name, span| {
        if is_location(span) {
            return as_structure(name, span);
        }
        (name, span, relation_of_fact(item).map_or(SizePosition::Value, SizePosition::Fact))
    };

    let mut names = Vec::new();
    match &item.kind {
        // Proofs ignore `drift`, and vary the inputs whatever is assumed of their unknown values.
        ItemKind::Declaration(
            Declaration::Const(_) | Declaration::Drift(_) | Declaration::Assume(_),
        ) => {}
        ItemKind::Declaration(Declaration::Roles(members)) => {
            for member in members {
                if let NetworkMember::Node(node) = member {
                    names.extend(node.kind.symbol().map(|name| as_structure(name, node.span)));
                }
            }
        }
        _ => {
            // The position of a suffix is the part that follows it.
            let mut step = None;
            parts([item], |part| match part {
                Part::Term(term, span) => {
                    names.extend(term.symbol().map(|name| as_term(name, span)))
                }
                Part::Time(Time::Named(name)) => step = Some(name.as_str()),
                Part::Span(span) => names.extend(step.take().map(|name| as_structure(name, *span))),
                Part::Time(_) | Part::Aggregated(_) | Part::Relation(_) | Part::Type(_) => {}
            });
        }
    }
    names
}

fn relation_of_fact(item: &Item) -> Option<String> {
    let atom = match &item.kind {
        ItemKind::Fact(fact) => &fact.atom,
        _ => &item.fact_with_body()?.head,
    };
    Some(atom.name.text.clone())
}
