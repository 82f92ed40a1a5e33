//! Determines the nodes of the network (semantics §1).
//!
//! The sources are, in this order: `--nodes`, the `nodes` declaration, the `node(n)` facts of the
//! hash spelling. If all are missing, the network is inferred from the locations of facts and from
//! all addresses to which messages can be sent.

use super::Options;
use super::addresses::{Address, addresses, unguarded};
use super::constants::Constants;
use super::relations::{Drafts, FactDraft, LocationTerm};
use super::suggest::nearest;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Constant, Rule, Spelling, Term, Value};
use crate::source::{FileId, Span};
use crate::syntax::ast::{Argument, Declaration, Expr, ExprKind, TermKind};
use crate::syntax::expand::Definitions;
use crate::syntax::lexer::{lex, unescape};
use rustc_hash::FxHashSet;

/// Maximum number of node names that are compared in the search for spelling errors.
const MAX_COMPARED: usize = 64;

/// Reads the names of `--nodes`: integers, and symbols with or without quotes. A node cannot be a
/// variable, so `C` is a symbol.
///
/// Returns `None` if a name is malformed. Then the program is checked with its own network.
pub fn read_names(
    names: &[String],
    definitions: &Definitions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Vec<TermKind>> {
    let mut read = Vec::with_capacity(names.len());
    if names.is_empty() {
        diagnostics.push(
            Diagnostic::new(codes::NOT_A_NODE_NAME, "`--nodes` names no node").help(
                "name at least one, such as `--nodes a,b`, or remove the option to use the network of the program",
            ),
        );
    }
    for name in names {
        match read_name(name.trim(), definitions) {
            Some(name) => read.push(name),
            None => diagnostics.push(
                Diagnostic::new(
                    codes::NOT_A_NODE_NAME,
                    format!("`--nodes`: expected the name of a node, found `{name}`"),
                )
                .help("separate names with commas; a name that contains quotes is written as in a program"),
            ),
        }
    }
    (!read.is_empty() && read.len() == names.len()).then_some(read)
}

/// Reads a name as in a program. Quotes are optional.
pub fn read_name(text: &str, definitions: &Definitions) -> Option<TermKind> {
    let constant = match text.parse() {
        Ok(integer) => Constant::Int(integer),
        Err(_) if text.starts_with('"') => {
            let read = lex(FileId(0), text);
            let is_string = read.diagnostics.is_empty() && read.tokens.len() == 2;
            is_string.then(|| Constant::Symbol(unescape(text)))?
        }
        Err(_) => {
            (!text.is_empty() && !text.contains('"')).then(|| Constant::Symbol(text.to_string()))?
        }
    };
    let mut name = TermKind::Constant(constant);
    definitions.replace_term(&mut name);
    Some(name)
}

/// All rules, by role.
#[derive(Clone, Copy)]
pub struct Senders<'r> {
    pub operational: &'r [Rule],
    pub synchronous: &'r [Rule],
    /// Observer rules send nothing, but they may name nodes.
    pub observers: &'r [Rule],
    /// The history relations, whose first column need not be a node.
    pub history: &'r [crate::program::RelationId],
}

pub struct Network {
    /// The nodes, sorted.
    pub nodes: Vec<Value>,
    /// Whether neither the program nor the command line declares the network.
    pub inferred: bool,
}

/// Determines the network. `--nodes` replaces the declared one, even if its names are malformed and
/// so none are `given`.
pub fn network(
    drafts: &Drafts<'_>,
    given: Option<&[TermKind]>,
    options: &Options,
    senders: Senders<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Network {
    let replaced = options.nodes.is_some();
    let declared = declared(drafts, constants, diagnostics, !replaced);
    let inferred = declared.is_none() && !replaced;
    let mut is_misspelt = false;
    let mut nodes = declared.unwrap_or_else(|| {
        drafts.facts.iter().filter_map(|fact| location(&fact.atom.place, constants)).collect()
    });
    if let Some(names) = given {
        let given: Vec<Value> = names.iter().filter_map(|name| constants.value(name)).collect();
        let findings = diagnostics.len();
        misspelt(&given, &nodes, constants, diagnostics);
        is_misspelt = diagnostics.len() > findings;
        nodes = given;
    }
    nodes.sort_unstable();
    nodes.dedup();
    // Without any node, there is no sender, so the search for addresses cannot start.
    if !nodes.is_empty() {
        let found = addresses(
            drafts,
            constants,
            senders.operational,
            senders.synchronous,
            &nodes,
            inferred,
        );
        if inferred {
            nodes.extend(found.outside.iter().map(|address| address.value));
            nodes.sort_unstable();
            // If two names are similar, either can be the wrong one. So only one warning is
            // reported.
            diagnostics.extend(
                found
                    .outside
                    .iter()
                    .find_map(|address| misspelt_address(address, &nodes, constants)),
            );
            diagnostics.extend(found.endless.map(endless));
            diagnostics.extend(surprise(drafts, &nodes, constants));
        } else if !is_misspelt {
            let is_placeholder = |address: &Address| {
                address.is_placeholder && similar_node(address, &nodes, constants).is_none()
            };
            let (placeholders, mut outside): (Vec<_>, Vec<_>) =
                found.outside.into_iter().partition(is_placeholder);
            if !placeholders.is_empty() {
                // A value such as `none` is a mistake only if nothing guards against sending to it.
                let rules = unguarded(senders.operational);
                let reached =
                    addresses(drafts, constants, &rules, senders.synchronous, &nodes, false)
                        .outside;
                outside.extend(
                    reached
                        .into_iter()
                        .filter(|one| placeholders.iter().any(|other| other.value == one.value)),
                );
            }
            diagnostics.extend(outside.iter().map(|address| lost(address, &nodes, constants)));
        }
        unreachable_places(&nodes, senders, constants, diagnostics);
    } else if !replaced {
        diagnostics.push(Diagnostic::new(codes::EMPTY_NETWORK, "the network has no nodes").help(
            "declare them: `nodes n1, n2;`, or name them on the command line: `--nodes n1,n2`",
        ));
    }
    Network { nodes, inferred }
}

/// Returns an error if the program has roles, and `--nodes` names another network than the declared
/// one.
pub fn replaced_roles(
    drafts: &Drafts<'_>,
    given: Option<&[TermKind]>,
    definitions: &Definitions,
    constants: &Constants<'_>,
) -> Option<Diagnostic> {
    let role = &definitions.roles.first()?.name;
    let given: FxHashSet<Value> = given?.iter().filter_map(|name| constants.value(name)).collect();
    let declared: FxHashSet<Value> =
        declaration(drafts, constants, &mut Vec::new())?.into_iter().collect();
    (given != declared).then(|| {
        Diagnostic::at(
            codes::ROLES_REPLACED,
            role.span,
            "`--nodes` cannot replace a network with roles",
            "a role",
        )
        .help(format!(
            "write `const n = 3; nodes {role}[n];`, and change the size with `--const n=5`"
        ))
    })
}

/// Warns about an address without facts whose name is almost that of a node: a letter is missing,
/// added or moved.
fn misspelt_address(
    address: &Address,
    nodes: &[Value],
    constants: &Constants<'_>,
) -> Option<Diagnostic> {
    let name = |value: &Value| value.symbol().map(|id| constants.symbols.name(id));
    let letters = |name: &str| -> Vec<char> {
        let mut letters: Vec<char> =
            name.chars().filter(|letter| !letter.is_ascii_digit()).collect();
        letters.sort_unstable();
        letters
    };
    let written = name(&address.value).filter(|name| name.len() >= 4)?;
    let has_digit = |name: &str| name.contains(|letter: char| letter.is_ascii_digit());
    let looks_alike = |near: &&str| {
        let (own, other) = (letters(written), letters(near));
        own.len() != other.len() || (own == other && !has_digit(near))
    };
    let near =
        nearest(written, nodes.iter().take(MAX_COMPARED).filter_map(name).filter(looks_alike))?;
    let message = format!(
        "messages can go to `{written}`, which has no facts, and whose name is similar to the node `{near}`"
    );
    Some(
        Diagnostic::at(codes::NODE_UNKNOWN, address.origin, message, "the address comes from here")
            .help(format!("did you mean `{near}`? if not, declare the network: `nodes …;`")),
    )
}

/// Warns about messages to an address outside a declared network.
fn lost(address: &Address, nodes: &[Value], constants: &Constants<'_>) -> Diagnostic {
    let name = super::location::show(LocationTerm::Constant(address.value), &constants.symbols);
    let message = format!("a rule can send to {name}, which is not in the network");
    let diagnostic =
        Diagnostic::at(codes::RULE_OUTSIDE, address.sender, message, "messages to it are lost");
    let diagnostic = if address.origin == address.sender {
        diagnostic
    } else {
        diagnostic.with(address.origin, "the address comes from here")
    };
    let near = similar_node(address, nodes, constants);
    let typo = near.map(|near| format!("did you mean `{near}`? ")).unwrap_or_default();
    diagnostic.help(format!(
        "{typo}if {name} is a node, add it to the `nodes` declaration or to `--nodes`"
    ))
}

/// Returns the name of the node that an address may be a misspelling of.
fn similar_node<'c>(
    address: &Address,
    nodes: &[Value],
    constants: &'c Constants<'_>,
) -> Option<&'c str> {
    let name_of = |value: &Value| Some(constants.symbols.name(value.symbol()?));
    nearest(name_of(&address.value)?, nodes.iter().take(MAX_COMPARED).filter_map(name_of))
}

fn endless(sender: Span) -> Diagnostic {
    let message =
        "the network is not declared, and this rule may compute infinitely many addresses";
    Diagnostic::at(codes::ENDLESS_NETWORK, sender, message, "which nodes are these?")
        .help("declare the network, such as `nodes 1, 2, 3;`, or name it on the command line: `--nodes 1,2,3`")
}

/// Warns about the first fact whose first column is probably not meant as a location.
///
/// There are two cases. Either the program lists its nodes in `node(n)` facts, and the value is not
/// one of them. Or the value is an integer, and other nodes are symbols.
fn surprise(drafts: &Drafts<'_>, nodes: &[Value], constants: &Constants<'_>) -> Option<Diagnostic> {
    if drafts.spelling != Spelling::FirstColumn {
        return None;
    }
    let place = |fact: &FactDraft<'_>| location(&fact.atom.place, constants);
    let lists = drafts.named("node").filter(|&id| drafts.entry(id).arity == 0);
    let listed: FxHashSet<Value> = drafts
        .facts
        .iter()
        .filter(|fact| Some(fact.atom.relation) == lists)
        .filter_map(place)
        .collect();
    let mixed = nodes.iter().any(|node| node.symbol().is_some());
    let is_surprise = |value: &Value| match lists {
        Some(_) if !listed.is_empty() => !listed.contains(value),
        _ => mixed && value.integer().is_some(),
    };
    let (fact, value) = drafts
        .facts
        .iter()
        .filter_map(|fact| Some((fact, place(fact)?)))
        .find(|(_, value)| is_surprise(value))?;
    let name = super::location::show(LocationTerm::Constant(value), &constants.symbols);
    let message = format!(
        "{name} is treated as a node, because the first column is the location if there is no `#`"
    );
    Some(
        Diagnostic::at(
            codes::SURPRISING_NODE,
            fact.atom.place_span,
            message,
            "the location of this fact",
        )
        .help("mark locations with `#`: `p(#n, X)`; then a fact without `#` is true at every node")
        .help("if this is a node, declare the network: `nodes …;`"),
    )
}

/// Warns about a name in `--nodes` that the program does not know. It must be similar to a node of
/// the program that `--nodes` leaves out.
fn misspelt(
    given: &[Value],
    own: &[Value],
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let names = |values: &[Value], but: &[Value]| -> Vec<String> {
        let others = values.iter().take(MAX_COMPARED).filter(|value| !but.contains(value));
        others
            .filter_map(|value| value.symbol())
            .map(|id| constants.symbols.name(id).to_string())
            .collect()
    };
    let missing = names(own, given);
    for name in names(given, own) {
        if let Some(near) = nearest(&name, missing.iter().map(String::as_str)) {
            diagnostics.push(
                Diagnostic::new(
                    codes::NODE_UNKNOWN,
                    format!("`--nodes` names `{name}`, but the program has no node with this name"),
                )
                .help(format!("did you mean `{near}`?")),
            );
        }
    }
}

/// Returns the declared network: from `nodes` declarations, or else from the `node(n)` facts of the
/// hash spelling.
fn declared(
    drafts: &Drafts<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
    in_force: bool,
) -> Option<Vec<Value>> {
    let listed = listed(drafts, constants);
    let Some(nodes) = declaration(drafts, constants, diagnostics) else {
        return (!listed.is_empty()).then(|| listed.into_iter().map(|(node, _)| node).collect());
    };
    let known: FxHashSet<Value> = nodes.iter().copied().collect();
    for (_, span) in listed.iter().filter(|(node, _)| in_force && !known.contains(node)) {
        diagnostics.push(
            Diagnostic::at(
                codes::NODE_NOT_DECLARED,
                *span,
                "a `node` fact names a node that is not in the `nodes` declaration",
                "not in the network",
            )
            .help("add the node to the declaration, or remove the fact"),
        );
    }
    Some(nodes)
}

/// Warns about rules that never fire, because their location is not in the network. Each location
/// is reported once.
fn unreachable_places(
    nodes: &[Value],
    senders: Senders<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut reported = FxHashSet::default();
    let operational = senders.operational.iter().map(|rule| (rule, rule.location));
    let observers = senders.observers.iter().flat_map(|rule| {
        let atoms = rule.positive.iter().filter(|atom| !senders.history.contains(&atom.relation));
        let places = atoms.map(|atom| atom.terms.first().copied());
        places.map(move |place| (rule, place))
    });
    for (rule, place) in operational.chain(observers) {
        if let Some(Term::Constant(value)) = place
            && nodes.binary_search(&value).is_err()
            && reported.insert(value)
        {
            let name = super::location::show(LocationTerm::Constant(value), &constants.symbols);
            let message = format!("a rule is at {name}, which is not in the network");
            diagnostics.push(
                Diagnostic::at(codes::RULE_OUTSIDE, rule.span, message, "never fires").help(
                    format!("if {name} is a node, add it to the network: `nodes …;` or `--nodes`"),
                ),
            );
        }
    }
}

/// Returns the location of a fact. Returns `None` if the fact holds at every node or if its
/// location is invalid.
pub fn location(place: &LocationTerm<'_>, constants: &Constants<'_>) -> Option<Value> {
    match place {
        LocationTerm::Constant(value) => Some(*value),
        LocationTerm::Computed(Argument::Expr(expr)) => constants.evaluate(expr).ok(),
        _ => None,
    }
}

fn declaration(
    drafts: &Drafts<'_>,
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Vec<Value>> {
    let mut nodes: Option<Vec<Value>> = None;
    let mut known: FxHashSet<Value> = FxHashSet::default();
    for declaration in &drafts.declarations {
        let Declaration::Nodes(terms) = declaration else { continue };
        let nodes = nodes.get_or_insert_default();
        for term in terms {
            // The parser has reported terms that are not constants.
            let Some(value) = constants.value(&term.kind) else { continue };
            if known.insert(value) {
                nodes.push(value);
            } else {
                let message = "a node is declared twice";
                diagnostics.push(Diagnostic::at(
                    codes::DECLARED_TWICE,
                    term.span,
                    message,
                    "declared earlier",
                ));
            }
        }
    }
    nodes
}

/// Returns the arguments of the `node(n)` facts. Only the hash spelling has them.
fn listed(drafts: &Drafts<'_>, constants: &Constants<'_>) -> Vec<(Value, Span)> {
    if drafts.spelling == Spelling::FirstColumn {
        return Vec::new();
    }
    let node = |argument: &Argument| match argument {
        Argument::Expr(Expr { kind: ExprKind::Term(term), .. }) => constants.value(term),
        Argument::Expr(expr) => constants.evaluate(expr).ok(),
        Argument::Aggregate(_) => None,
    };
    drafts
        .facts
        .iter()
        .filter(|fact| drafts.entry(fact.atom.relation).builtin)
        .filter_map(|fact| Some((node(fact.atom.columns.first()?)?, fact.atom.span)))
        .collect()
}
