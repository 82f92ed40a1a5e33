//! Determines the nodes of the network (semantics §1).
//!
//! The sources are, in this order: `--nodes`, the `nodes` declaration, the `node(n)` facts of the
//! hash spelling. If all are missing, the network is inferred from the locations of facts and from
//! all addresses to which messages can be sent.

use super::Context;
use super::addresses::{Addresses, NetworkMode, find_addresses, unguarded_rules};
use super::facts::FactReader;
use crate::ResolveOptions;
use crate::lints::nodes as node_lints;
use crate::resolve::ConstDefinitions;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Constant, Program, Rule, Value};
use dedalus::source::{FileId, Span};
use itertools::Itertools;
use rustc_hash::FxHashSet;
use syntax::ast::TermKind;
use syntax::lexer::{lex, unescape};

/// Parses the names after `--nodes`. Returns `None` if the option is absent or malformed, in which
/// case the program is checked with its own network.
pub(super) fn parse_nodes_option(
    options: &ResolveOptions,
    definitions: &ConstDefinitions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Vec<TermKind>> {
    let names = options.nodes.as_ref()?;
    if names.is_empty() {
        let error = Diagnostic::new(codes::NOT_A_NODE_NAME, "`--nodes` names no node");
        let help = "name at least one, such as `--nodes a,b`, or remove the option to use the \
                    network of the program";
        diagnostics.push(error.help(help));
        return None;
    }

    let mut nodes = Vec::with_capacity(names.len());
    for name in names {
        if let Some(node) = parse_node_name(name.trim(), definitions) {
            nodes.push(node);
        } else {
            let message = format!("`--nodes`: expected the name of a node, found `{name}`");
            let help = "separate names with commas; a name that contains quotes is written as in \
                        a program";
            diagnostics.push(Diagnostic::new(codes::NOT_A_NODE_NAME, message).help(help));
        }
    }
    if nodes.len() == names.len() { Some(nodes) } else { None }
}

/// Parses an integer, a `const`, or a symbol with or without quotes. A node cannot be a variable,
/// so even `C` is a symbol.
pub(super) fn parse_node_name(text: &str, definitions: &ConstDefinitions) -> Option<TermKind> {
    let constant = if let Ok(integer) = text.parse() {
        Constant::Int(integer)
    } else if text.starts_with('"') && is_single_token(text) {
        Constant::Symbol(unescape(text))
    } else if !text.is_empty() && !text.contains('"') {
        Constant::Symbol(text.to_string())
    } else {
        return None;
    };
    let mut name = TermKind::Constant(constant);
    definitions.replace_term(&mut name);
    Some(name)
}

fn is_single_token(text: &str) -> bool {
    let lexed = lex(FileId(0), text);
    // The second token marks the end of the text.
    lexed.diagnostics.is_empty() && lexed.tokens.len() == 2
}

/// Fills in the nodes of a program. `given` is the result of [`parse_nodes_option`].
pub(super) fn read(
    program: &mut Program,
    facts: &FactReader<'_>,
    given: Option<&[TermKind]>,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let reader = NetworkReader { facts, program };
    let Network { nodes, is_inferred } = reader.read(given, context.options, diagnostics);
    diagnostics.extend(reader.replaced_roles(given, context.definitions));
    program.nodes = nodes;
    program.nodes_inferred = is_inferred;
}

struct Network {
    /// The nodes, sorted.
    nodes: Vec<Value>,
    /// Whether neither the program nor the command line declares the network.
    is_inferred: bool,
}

/// The parts of the program that can name nodes.
struct NetworkReader<'p> {
    facts: &'p FactReader<'p>,
    program: &'p Program,
}

impl NetworkReader<'_> {
    fn read(
        &self,
        given: Option<&[TermKind]>,
        options: &ResolveOptions,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Network {
        let symbols = &self.facts.constants.symbols;
        let declared = self.declared_nodes(options, diagnostics);
        let is_inferred = declared.is_none() && options.nodes.is_none();
        let mut nodes = declared.unwrap_or_else(|| {
            self.facts
                .instance
                .facts
                .iter()
                .filter_map(|fact| self.facts.node(&fact.atom))
                .collect()
        });

        if is_inferred && options.synchronous {
            nodes.extend(self.program.nodes_in_crash_atoms().into_iter().map(|(node, _)| node));
        }

        let mut option_has_typo = false;
        if let Some(names) = given {
            let given: Vec<_> =
                names.iter().filter_map(|name| self.facts.constants.value(name)).collect();
            let typos = node_lints::misspelled_in_option(&given, &nodes, symbols);
            option_has_typo = !typos.is_empty();
            diagnostics.extend(typos);
            nodes = given;
        }
        nodes.sort_unstable();
        nodes.dedup();

        // Without any node there is no sender, and so no address from which to infer one.
        if nodes.is_empty() {
            // A malformed `--nodes` already has an error.
            if options.nodes.is_none() {
                diagnostics.push(empty_network());
            }
            return Network { nodes, is_inferred };
        }

        let rules = &self.program.rules;
        if is_inferred {
            let mode = NetworkMode::Growing { any_events: options.replaces_events };
            let addresses = self.addresses(rules, &nodes, mode);
            self.add_addresses(&mut nodes, &addresses, diagnostics);
        } else if !option_has_typo {
            // After a typo in `--nodes`, lost messages would only repeat that warning.
            let addresses = self.addresses(rules, &nodes, NetworkMode::Fixed);
            self.report_lost_messages(&nodes, &addresses, diagnostics);
        }
        node_lints::check_rule_locations(self.program, &nodes, diagnostics);
        Network { nodes, is_inferred }
    }

    fn addresses(&self, operational: &[Rule], nodes: &[Value], mode: NetworkMode) -> Addresses {
        find_addresses(self.facts, self.program, operational, nodes, mode)
    }

    /// Completes an inferred network, and warns about nodes that are probably not meant as such.
    fn add_addresses(
        &self,
        nodes: &mut Vec<Value>,
        addresses: &Addresses,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        nodes.extend(addresses.outside.iter().map(|address| address.value));
        nodes.sort_unstable();

        // If two names are similar, either can be the wrong one, so one warning is enough.
        let symbols = &self.facts.constants.symbols;
        let typo = addresses
            .outside
            .iter()
            .find_map(|address| node_lints::misspelled_address(address, nodes, symbols));
        diagnostics.extend(typo);
        diagnostics.extend(addresses.unbounded_sender.map(unbounded_network));
        diagnostics.extend(node_lints::unintended_node(self.facts, nodes));
    }

    /// Warns about messages to addresses outside a declared network, once for each rule.
    fn report_lost_messages(
        &self,
        nodes: &[Value],
        addresses: &Addresses,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let symbols = &self.facts.constants.symbols;
        let (placeholders, mut lost): (Vec<_>, Vec<_>) = addresses.outside.iter().partition(|it| {
            it.is_placeholder && node_lints::similar_node(it, nodes, symbols).is_none()
        });

        // A value such as `none` is a mistake only if nothing guards against sending to it.
        let mut unguarded = Vec::new();
        if !placeholders.is_empty() {
            let rules = unguarded_rules(&self.program.rules);
            unguarded = self.addresses(&rules, nodes, NetworkMode::Fixed).outside;
        }
        lost.extend(unguarded.iter().filter(|it| placeholders.iter().any(|p| p.value == it.value)));

        let of_each_rule = lost.into_iter().unique_by(|address| address.sender);
        diagnostics.extend(of_each_rule.map(|it| node_lints::lost_messages(it, nodes, symbols)));
    }

    /// Returns an error if the program has roles, and `--nodes` differs from its declared network.
    fn replaced_roles(
        &self,
        given: Option<&[TermKind]>,
        definitions: &ConstDefinitions,
    ) -> Option<Diagnostic> {
        let role = &definitions.roles.first()?.name;
        let given: FxHashSet<Value> =
            given?.iter().filter_map(|name| self.facts.constants.value(name)).collect();
        // The diagnostics are discarded, because `read` reports the mistakes in the declarations.
        let declared = FxHashSet::from_iter(self.nodes_in_declarations(&mut Vec::new())?);
        if given == declared {
            return None;
        }

        let message = "`--nodes` cannot replace a network with roles";
        let help = format!(
            "write `const n = 3; nodes {role}[n];`, and change the size with `--const n=5`"
        );
        Some(Diagnostic::at(codes::ROLES_REPLACED, role.span, message, "a role").help(help))
    }

    /// Returns the network of the `nodes` declarations, or else that of the `node(n)` facts.
    fn declared_nodes(
        &self,
        options: &ResolveOptions,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Vec<Value>> {
        let node_facts = self.node_facts();
        let Some(nodes) = self.nodes_in_declarations(diagnostics) else {
            if node_facts.is_empty() {
                return None;
            }
            return Some(node_facts.into_iter().map(|(node, _)| node).collect());
        };

        // The two sources must agree, unless `--nodes` replaces both.
        if options.nodes.is_none() {
            let declared: FxHashSet<Value> = nodes.iter().copied().collect();
            for (node, span) in node_facts {
                if !declared.contains(&node) {
                    diagnostics.push(undeclared_node(span));
                }
            }
        }
        Some(nodes)
    }

    /// Returns the nodes of all `nodes` declarations, or `None` if there is no such declaration.
    fn nodes_in_declarations(&self, diagnostics: &mut Vec<Diagnostic>) -> Option<Vec<Value>> {
        let networks = &self.facts.instance.networks;
        let mut nodes = Vec::new();
        let mut seen = FxHashSet::default();
        for (terms, _) in networks {
            for term in terms {
                // The parser has reported terms that are not constants.
                let Some(value) = self.facts.constants.value(&term.kind) else { continue };
                if seen.insert(value) {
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
        if networks.is_empty() { None } else { Some(nodes) }
    }

    /// Returns the facts of the built-in `node/1`, which only the hash spelling has.
    fn node_facts(&self) -> Vec<(Value, Span)> {
        let mut nodes = Vec::new();
        for fact in &self.facts.instance.facts {
            if fact.declares_node
                && let [argument] = &fact.atom.columns[..]
                && let Some(node) = self.facts.constants.argument_value(argument)
            {
                nodes.push((node, fact.atom.span));
            }
        }
        nodes
    }
}

fn empty_network() -> Diagnostic {
    Diagnostic::new(codes::EMPTY_NETWORK, "the network has no nodes")
        .help("declare them: `nodes n1, n2;`, or name them on the command line: `--nodes n1,n2`")
}

fn unbounded_network(sender: Span) -> Diagnostic {
    let message = "the network is not declared, and the addresses of this rule cannot be inferred";
    let help = "declare the network, such as `nodes 1, 2, 3;`, or name it on the command line: \
                `--nodes 1,2,3`";
    Diagnostic::at(codes::ENDLESS_NETWORK, sender, message, "which nodes are these?").help(help)
}

fn undeclared_node(fact: Span) -> Diagnostic {
    let message = "a `node` fact names a node that is not in the `nodes` declaration";
    Diagnostic::at(codes::NODE_NOT_DECLARED, fact, message, "not in the network")
        .help("add the node to the declaration, or remove the fact")
}
