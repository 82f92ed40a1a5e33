//! Reports names of nodes that are misspelled, missing from the network, or not meant as nodes.

use crate::lower::addresses::OutsideAddress;
use crate::lower::facts::FactReader;
use dedalus::diagnostic::typos::{is_surely_typo, nearest};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Expr, NegatedTerm, Program, Spelling, Symbols, Term, Value};
use itertools::Itertools;
use rustc_hash::FxHashSet;
use syntax::unknowns::is_stand_in;

/// Maximum number of node names that are compared in the search for spelling errors.
const MAX_COMPARED: usize = 64;

/// Shorter addresses resemble each other too easily to suggest a typo.
const MIN_NAME_BYTES: usize = 4;

/// Returns the names of the first [`MAX_COMPARED`] nodes, leaving out integers and the `excluded`.
fn names_except<'s>(nodes: &[Value], excluded: &[Value], symbols: &'s Symbols) -> Vec<&'s str> {
    let compared = nodes.iter().take(MAX_COMPARED).filter(|node| !excluded.contains(node));
    compared.filter_map(|node| node.symbol()).map(|symbol| symbols.name(symbol)).collect()
}

fn node_names<'s>(nodes: &[Value], symbols: &'s Symbols) -> Vec<&'s str> {
    names_except(nodes, &[], symbols)
}

/// Warns about each new name in `--nodes` that resembles a node which the option leaves out.
pub(crate) fn misspelled_in_option(
    given: &[Value],
    in_program: &[Value],
    symbols: &Symbols,
) -> Vec<Diagnostic> {
    let left_out = names_except(in_program, given, symbols);
    let mut warnings = Vec::new();
    for name in names_except(given, in_program, symbols) {
        if let Some(near) = nearest(name, left_out.iter().copied()) {
            let message =
                format!("`--nodes` names `{name}`, but the program has no node with this name");
            let help = format!("did you mean `{near}`?");
            warnings.push(Diagnostic::new(codes::NODE_UNKNOWN, message).help(help));
        }
    }
    warnings
}

/// Warns about an inferred node without facts whose name is almost that of another node.
pub(crate) fn misspelled_address(
    address: &OutsideAddress,
    nodes: &[Value],
    symbols: &Symbols,
) -> Option<Diagnostic> {
    let written = symbols.name(address.value.symbol()?);
    if written.len() < MIN_NAME_BYTES {
        return None;
    }
    let candidates =
        node_names(nodes, symbols).into_iter().filter(|node| may_be_typo(written, node));
    let near = nearest(written, candidates)?;

    let message = format!(
        "messages can go to `{written}`, which has no facts, and whose name is similar to the \
         node `{near}`"
    );
    let is_typo = is_surely_typo(written, near);
    let code = if is_typo { codes::MISSPELLED_NODE } else { codes::NODE_UNKNOWN };
    Some(
        Diagnostic::at(code, address.origin, message, "the address comes from here")
            .help(format!("did you mean `{near}`? if not, declare the network: `nodes …;`")),
    )
}

/// Returns whether letters are missing, added or moved. Names such as `node_a` and `node_b`, or
/// `node1` and `node2`, differ on purpose.
fn may_be_typo(written: &str, node: &str) -> bool {
    let sorted_letters =
        |name: &str| name.chars().filter(|c| !c.is_ascii_digit()).sorted_unstable().collect_vec();
    let written_letters = sorted_letters(written);
    let node_letters = sorted_letters(node);
    let is_numbered = node.contains(|c: char| c.is_ascii_digit());
    let has_moved_letters = written_letters == node_letters && !is_numbered;
    written_letters.len() != node_letters.len() || has_moved_letters
}

/// Returns the name of the node that an address may be a misspelling of.
pub(crate) fn similar_node<'s>(
    address: &OutsideAddress,
    nodes: &[Value],
    symbols: &'s Symbols,
) -> Option<&'s str> {
    nearest(symbols.name(address.value.symbol()?), node_names(nodes, symbols).into_iter())
}

/// The diagnostic for messages to an address outside a declared network.
pub(crate) fn lost_messages(
    address: &OutsideAddress,
    nodes: &[Value],
    symbols: &Symbols,
) -> Diagnostic {
    let text = symbols.text(address.value);
    if is_stand_in(&text) {
        let message = format!("a rule can send to `{text}`, which need not be in the network");
        let help = "to try only nodes, write an assumption such as \
                    `assume never leader(L), notin node(L);`";
        return Diagnostic::at(
            codes::RULE_OUTSIDE,
            address.sender,
            message,
            "messages may be lost",
        )
        .with_label(address.origin, "the address comes from here")
        .help(help);
    }

    let name = format!("`{}`", symbols.show(address.value));
    let message = format!("a rule can send to {name}, which is not in the network");
    let near = similar_node(address, nodes, symbols);
    // An integer may be computed, and a rule may well guard against a placeholder.
    let is_name = address.value.symbol().is_some() && (near.is_some() || !address.is_placeholder);
    let code = if is_name { codes::UNDECLARED_NODE } else { codes::RULE_OUTSIDE };
    let mut warning = Diagnostic::at(code, address.sender, message, "messages to it are lost");
    if address.origin != address.sender {
        warning = warning.with_label(address.origin, "the address comes from here");
    }

    let typo = near.map(|near| format!("did you mean `{near}`? ")).unwrap_or_default();
    warning.help(format!(
        "{typo}if {name} is a node, add it to the `nodes` declaration or to `--nodes`"
    ))
}

/// Warns about the first fact whose first column is probably not meant as a location.
///
/// If the program lists its nodes in `node(n)` facts, every unlisted location is suspect. Otherwise
/// we look for an integer among symbols, as in `peer(a, b); quorum(2);`.
pub(crate) fn unintended_node(facts: &FactReader<'_>, nodes: &[Value]) -> Option<Diagnostic> {
    let plain = facts.plain;
    if plain.spelling != Spelling::FirstColumn {
        return None;
    }
    let node_relation = plain.relations.named("node").filter(|&id| plain.relations[id].arity == 0);
    let node_facts =
        facts.with_relations().filter(|&(relation, _)| Some(relation) == node_relation);
    let listed: FxHashSet<Value> =
        node_facts.filter_map(|(_, fact)| facts.node(&fact.atom)).collect();
    let has_symbols = nodes.iter().any(|node| node.symbol().is_some());
    let is_unintended = |node: &Value| {
        if listed.is_empty() {
            has_symbols && node.integer().is_some()
        } else {
            !listed.contains(node)
        }
    };

    let (node, span) = facts
        .instance
        .facts
        .iter()
        .filter_map(|fact| Some((facts.node(&fact.atom)?, fact.atom.location_span())))
        .find(|(node, _)| is_unintended(node))?;
    let name = format!("`{}`", facts.constants.symbols.show(node));
    let message = format!(
        "{name} is treated as a node, because the first column is the location if there is no `#`"
    );
    let warning = Diagnostic::at(
        codes::SURPRISING_NODE,
        span,
        message,
        "the location of this fact",
    )
    .help("mark locations with `#`: `p(#n, X)`; then a fact without `#` is true at every node")
    .help("if this is a node, declare the network: `nodes …;`");
    Some(warning)
}

/// Rejects rules that read facts at a node outside the network. Each location and each rule is
/// reported once.
pub(crate) fn check_rule_locations(
    program: &Program,
    nodes: &[Value],
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut locations: Vec<_> =
        program.rules.iter().map(|rule| (rule.location, rule.span)).collect();
    for rule in &program.observers {
        // The first column of a history relation need not be a node.
        for atom in rule.positive.iter().filter(|atom| !program.is_history(atom.relation)) {
            locations.push((atom.terms.first().copied(), rule.span));
        }
        for atom in rule.negative.iter().filter(|atom| !program.is_history(atom.relation)) {
            if let Some(NegatedTerm::Expr(Expr::Constant(node))) = atom.terms.first() {
                locations.push((Some(Term::Constant(*node)), rule.span));
            }
        }
    }

    let mut reported = FxHashSet::default();
    let mut last_rule = None;
    for (location, span) in locations {
        let Some(Term::Constant(value)) = location else { continue };
        if nodes.binary_search(&value).is_ok() || !reported.insert(value) || last_rule == Some(span)
        {
            continue;
        }
        last_rule = Some(span);
        let name = format!("`{}`", program.show_value(value));
        let message = format!("a rule is at {name}, which is not in the network");
        let help = format!("if {name} is a node, add it to the network: `nodes …;` or `--nodes`");
        diagnostics.push(
            Diagnostic::at(codes::UNDECLARED_NODE, span, message, "no facts are there").help(help),
        );
    }
}
