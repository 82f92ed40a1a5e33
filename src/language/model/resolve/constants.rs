//! Given `const quorum = 2;`, replaces the symbol `quorum` by its value everywhere.
//!
//! If several files declare a name, the one with the greatest [`ConstPrecedence`] wins, and
//! `--const` overrides them all. A value can be the name of another constant, or be
//! [computed](super::computed) from some.

use super::computed::{self, Dependence};
use super::own_node;
use super::role_sizes::{self, ComputedSize, SizeConstant};
use super::roles::DeclaredRole;
use super::switches::{Switch, unknown_override, unread_override};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::{SourceMap, Span};
use dedalus::value::Constant;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Ast, Declaration, Expr, ItemKind, Name, TermKind, Time, all_items};
use syntax::load::ConstPrecedence;
use syntax::parser;
use syntax::visit::change::{Part, parts};
use syntax::visit::read;

/// The constants and roles of a program: the names that stand for values or for sets of nodes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ConstDefinitions {
    /// The value of each name that `const` declares. No value is such a name itself.
    values: BTreeMap<String, TermKind>,
    /// The values from `--const`, such as `n=5`, in order of their names.
    pub overrides: Vec<String>,
    /// The names that rules or assumptions use, except for the sizes of roles.
    pub used: Vec<String>,
    /// The conditions, such as `bug == no_fencing`, with which a constant turns a rule off.
    pub switched_off: BTreeSet<Span>,
    /// The roles, in order of declaration.
    pub roles: Vec<DeclaredRole>,
    /// The constants that size roles.
    pub sizes: Vec<SizeConstant>,
    /// The constants that are computed from those, each after the ones that it reads.
    pub(crate) computed_sizes: Vec<ComputedSize>,
}

impl ConstDefinitions {
    /// Evaluates the `const` declarations of a program. `precedences` has an entry for each tree,
    /// and `overrides` the arguments of `--const`. The caller fills in the roles.
    pub(super) fn collect(
        trees: &[Ast],
        precedences: &[ConstPrecedence],
        overrides: &[&str],
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut bindings = winning_bindings(trees, precedences, diagnostics);
        let declared: Vec<&str> = bindings.keys().copied().collect();
        let overrides = parse_overrides(overrides, &declared, diagnostics);
        let mut replaced = Vec::new();
        for (&name, binding) in &mut bindings {
            if let Some(value) = overrides.get(name) {
                replaced.push((name, binding.value));
                binding.value = value;
            }
        }

        let definitions = BTreeMap::from_iter(bindings.iter().map(|(&name, it)| (name, it.value)));
        let order = computed::evaluation_order(&definitions);
        let mut values = BTreeMap::new();
        let mut dependences = BTreeMap::new();
        for &name in &order {
            let expr = definitions[name];
            let value = computed::evaluate(expr, &values).unwrap_or_else(|error| {
                diagnostics.push(*error);
                // A size and a divisor can have this value without a further error.
                1.into()
            });
            let is_base = computed::symbols(expr).all(|it| !definitions.contains_key(it));
            let dependence = if is_base {
                Dependence::of_base(name)
            } else {
                Dependence::of(expr, &dependences)
            };
            values.insert(name.to_string(), value);
            dependences.insert(name, dependence);
        }
        for (&name, binding) in &bindings {
            if !values.contains_key(name) {
                let message = format!("`{name}` has no value, because its definition is cyclic");
                diagnostics.push(
                    Diagnostic::at(codes::NO_VALUE, binding.span, message, "expected a value")
                        .help("give one of these names an integer or a non-`const` symbol"),
                );
            }
        }

        let mut switches = Switch::all_in(trees, &values);
        for (name, declared) in replaced {
            let Ok(declared) = &computed::evaluate(declared, &values) else { continue };
            diagnostics.extend(unknown_override(trees, &switches, name, declared));
            if values.get(name) != Some(declared) {
                diagnostics.extend(unread_override(trees, name, bindings[name].span));
            }
        }
        switches.retain(Switch::is_off_on_purpose);

        let sizes = role_sizes::collect(trees, &dependences, &values);
        let computed_sizes = role_sizes::computed(&sizes, &order, &definitions, &values);
        let mut fixed = BTreeSet::from_iter(order);
        fixed.retain(|&name| values[name].is_constant() && !sizes.iter().any(|it| it.varies(name)));
        let mut used = used_constants(trees, &fixed);
        for size in &computed_sizes {
            let operands = computed::symbols(definitions[size.name.as_str()]);
            used.extend(operands.filter(|it| fixed.contains(it)).map(str::to_string));
        }

        ConstDefinitions {
            switched_off: switches.iter().map(|switch| switch.span).collect(),
            used: used.into_iter().collect(),
            values,
            overrides: overrides.iter().map(|(name, value)| format!("{name}={value}")).collect(),
            roles: Vec::new(),
            sizes,
            computed_sizes,
        }
    }

    /// Returns the role that a term names, if any.
    pub fn role(&self, term: &TermKind) -> Option<&DeclaredRole> {
        self.roles.iter().find(|role| term.symbol() == Some(&role.name.text))
    }

    /// Returns the value of the definition of a constant or of the size of a role, if it has one.
    pub fn evaluate(&self, expr: &Expr) -> Option<TermKind> {
        computed::evaluate(expr, &self.values).ok()
    }

    /// Returns the value of each declared name.
    pub fn values(&self) -> BTreeMap<String, Constant> {
        self.values
            .iter()
            .filter_map(|(name, value)| Some((name.clone(), value.constant()?.clone())))
            .collect()
    }

    /// Iterates over the declared names.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// Returns whether the term at this position was written as a constant that sizes a role.
    pub(crate) fn is_role_size(&self, span: Span) -> bool {
        self.sizes.iter().flat_map(|size| &size.uses).any(|used| used.span == span)
    }

    /// Replaces all declared names in a tree by their values.
    pub fn apply(&self, tree: &mut Ast) {
        if !self.values.is_empty() {
            parts(&mut tree.items, |part| self.replace(part));
        }
    }

    /// Replaces a part by its value if it is a declared name.
    pub fn replace(&self, part: Part<'_>) {
        match part {
            Part::Term(term, _) => self.replace_term(term),
            Part::Time(time) => {
                let Time::Named(name) = &*time else { return };
                let value = self.values.get(name).and_then(|value| value.constant()?.integer());
                if let Some(step) = value.and_then(|step| u64::try_from(step).ok()) {
                    *time = Time::At(step);
                }
            }
            Part::Span(_) | Part::Aggregated(_) | Part::Relation(_) | Part::Type(_) => {}
        }
    }

    /// Replaces a term by its value if it is a declared name.
    pub fn replace_term(&self, term: &mut TermKind) {
        if let Some(value) = term.symbol().and_then(|name| self.values.get(name)) {
            *term = value.clone();
        }
    }
}

/// One `name = value` of a `const` declaration.
struct Binding<'a> {
    precedence: ConstPrecedence,
    /// The position of the name.
    span: Span,
    value: &'a Expr,
}

/// Returns the binding with the greatest precedence for each name.
fn winning_bindings<'a>(
    trees: &'a [Ast],
    precedences: &[ConstPrecedence],
    diagnostics: &mut Vec<Diagnostic>,
) -> BTreeMap<&'a str, Binding<'a>> {
    let mut bindings: BTreeMap<&str, Binding<'_>> = BTreeMap::new();
    for (tree, &precedence) in trees.iter().zip(precedences) {
        for item in &tree.items {
            let ItemKind::Declaration(Declaration::Const(list)) = &item.kind else { continue };
            for (name, value) in list {
                match bindings.get(name.text.as_str()) {
                    Some(earlier) if earlier.precedence == precedence => {
                        diagnostics.push(declared_twice(name, earlier.span))
                    }
                    Some(earlier) if earlier.precedence > precedence => {}
                    _ => {
                        let binding = Binding { precedence, span: name.span, value };
                        bindings.insert(&name.text, binding);
                    }
                }
            }
        }
    }
    bindings
}

fn declared_twice(name: &Name, first: Span) -> Diagnostic {
    let message = format!("`{name}` has two values");
    Diagnostic::at(codes::TWO_VALUES, name.span, message, "the second value")
        .with_label(first, "the first value")
        .help("remove one of the two, or give the value in a file that you name after this one")
}

/// Returns [`ConstDefinitions::used`]. The limit of a `may` rule does not count, because proofs
/// vary it.
fn used_constants(trees: &[Ast], names: &BTreeSet<&str>) -> BTreeSet<String> {
    let mut used = BTreeSet::new();
    let mut record_use = |part: read::Part<'_>| {
        if let read::Part::Term(term, _) = part
            && let Some(name) = term.symbol().filter(|&name| names.contains(name))
        {
            used.insert(name.to_string());
        }
    };
    for item in all_items(trees) {
        match &item.kind {
            ItemKind::Rule(rule) => {
                // Visiting the whole rule would include the limit after `may`.
                read::Visitor(&mut record_use).atom(&rule.head);
                read::Visitor(&mut record_use).literals(&rule.body);
            }
            ItemKind::Fact(_)
            | ItemKind::Declaration(
                Declaration::Const(_) | Declaration::Nodes(_) | Declaration::Roles(_),
            ) => {}
            _ => read::parts([item], &mut record_use),
        }
    }
    used
}

/// Parses the arguments of `--const`. Each must give a value to one of the `declared` names.
fn parse_overrides(
    texts: &[&str],
    declared: &[&str],
    diagnostics: &mut Vec<Diagnostic>,
) -> BTreeMap<String, Expr> {
    let mut values = BTreeMap::new();
    for text in texts {
        let Some((name, value)) = parse_override(text) else {
            diagnostics.push(malformed_override(text));
            continue;
        };
        if !declared.contains(&name.as_str()) {
            diagnostics.push(undeclared_override(&name, declared));
            continue;
        }
        if values.contains_key(&name) {
            let message = format!("`--const` gives `{name}` two values");
            let error = Diagnostic::new(codes::BAD_CONSTANT, message);
            diagnostics.push(error.help("remove one of the two"));
        }
        values.insert(name, value);
    }
    values
}

/// Parses `n=5`, by reading it as the program `const n=5;`.
fn parse_override(text: &str) -> Option<(String, Expr)> {
    let mut sources = SourceMap::new();
    let file = sources.add("<const>", format!("const {text};"));
    let (tree, errors) = parser::parse(&sources, file);
    if !errors.is_empty() {
        return None;
    }
    let [item] = &tree.items[..] else { return None };
    let ItemKind::Declaration(Declaration::Const(list)) = &item.kind else { return None };
    let [(name, value)] = &list[..] else { return None };
    // As in all options, `self` is a symbol.
    let term = value.as_term()?;
    let term = if *term == TermKind::OwnNode { own_node::symbol() } else { term.clone() };
    Some((name.text.clone(), term.expr(value.span)))
}

fn malformed_override(text: &str) -> Diagnostic {
    if text.contains("..") {
        let message = format!("expected a name and a single value after `--const`, found `{text}`");
        let help = "give one value, as in `--const n=5`; only `watershed check` takes a \
            range such as `n=2..5`";
        return Diagnostic::new(codes::BAD_CONSTANT, message).help(help);
    }
    let message = format!("expected a name and a value after `--const`, found `{text}`");
    Diagnostic::new(codes::BAD_CONSTANT, message)
        .help("write an integer or a symbol, and repeat the option for each name: `--const n=5`")
}

fn undeclared_override(name: &str, declared: &[&str]) -> Diagnostic {
    let message = format!("`--const` names `{name}`, but the program declares no such constant");
    let help = if declared.is_empty() {
        format!("declare it and use it, as in `const {name} = 2; nodes replica[{name}];`")
    } else {
        format!("the program has these constants: {}", declared.join(", "))
    };
    Diagnostic::new(codes::BAD_CONSTANT, message).help(help)
}
