//! Checks the declarations `serial`, `fifo`, `drift` and `durable`, and the limits on faults.

use super::constants::Constants;
use super::declarations::known;
use super::network::read_name;
use super::relations::Drafts;
use super::suggest::Suggestions;
use super::{Faults, Options, nearest};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Constant, Delivery, FaultLimits, NodeId, Order, RelationId, Value};
use crate::syntax::ast::{Declaration, Name, Term, TermKind};
use crate::syntax::expand::Definitions;

/// The maximum number after `drift`.
const MAX_DRIFT: i64 = u16::MAX as i64;

/// The declared restrictions, and the durable relations.
pub struct Declared {
    pub order: Order,
    pub delivery: Delivery,
    pub durable: Vec<RelationId>,
}

/// Checks the declarations against the network and the relations. Options replace what the program
/// declares.
pub fn read(
    drafts: &Drafts<'_>,
    nodes: &[Value],
    constants: &Constants<'_>,
    options: &Options,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Declared {
    let mut declared =
        Declared { order: Order::Any, delivery: Delivery::default(), durable: Vec::new() };
    let mut all_in_order = false;
    let mut relations =
        |names: &[Name], word: &str, diagnostics: &mut Vec<Diagnostic>| -> Vec<RelationId> {
            names
                .iter()
                .filter_map(|name| known(drafts, name, word, suggestions, diagnostics))
                .collect()
        };
    for declaration in &drafts.declarations {
        match declaration {
            Declaration::Durable(names) => {
                declared.durable.extend(relations(names, "durable", diagnostics))
            }
            Declaration::Fifo(names) => {
                declared.order = Order::Fifo;
                all_in_order |= names.is_empty();
                let connection = relations(names, "fifo", diagnostics);
                let others = declared.delivery.connections.iter().flatten();
                if let Some(twice) = others.into_iter().find(|other| connection.contains(other)) {
                    let name = &drafts.entry(*twice).name;
                    let at = names.iter().find(|one| one.text == *name).map(|one| one.span);
                    let message = format!("`{name}` is on two connections");
                    let finding = Diagnostic::new(codes::TWO_CONNECTIONS, message);
                    let finding = at
                        .into_iter()
                        .fold(finding, |finding, at| finding.about(at, "declared earlier"));
                    diagnostics.push(finding.help("name each relation in one `fifo` declaration"));
                }
                declared.delivery.connections.push(connection);
            }
            Declaration::Serial(named) => {
                let serial = &mut declared.delivery.serial;
                serial.resize(nodes.len(), named.is_empty());
                if named.is_empty() {
                    serial.fill(true);
                }
                for term in named {
                    match constants
                        .value(&term.kind)
                        .and_then(|value| nodes.binary_search(&value).ok())
                    {
                        Some(node) => serial[node] = true,
                        None => diagnostics.push(unknown(term, nodes, constants)),
                    }
                }
            }
            Declaration::Drift(Term {
                kind: TermKind::Constant(Constant::Int(steps @ 1..=MAX_DRIFT)),
                ..
            }) => {
                let steps = u32::try_from(*steps).ok();
                declared.delivery.drift = declared.delivery.drift.into_iter().chain(steps).min();
            }
            Declaration::Drift(steps) => {
                let message = format!(
                    "expected a number of steps from 1 to {MAX_DRIFT}, found `{}`",
                    steps.kind
                );
                diagnostics.push(
                    Diagnostic::at(
                        codes::UNEXPECTED_TOKEN,
                        steps.span,
                        message,
                        "not a number of steps",
                    )
                    .help("say how many steps a node can be ahead of another: `drift 1;`"),
                );
            }
            _ => {}
        }
    }
    if all_in_order {
        declared.delivery.connections.clear();
    }
    if let Some(order) = options.order {
        declared.order = order;
        declared.delivery.connections.clear();
    }
    if let Some(serial) = options.serial {
        declared.delivery.serial = if serial { vec![true; nodes.len()] } else { Vec::new() };
    }
    declared.delivery.drift = options.drift.or(declared.delivery.drift);
    if !declared.delivery.serial.contains(&true) {
        declared.delivery.serial.clear();
    }
    declared
}

/// Reads the limits on faults. Reports names after `--faulty` that are not nodes of the network.
pub fn limits(
    Faults { omissions, crashes, restarts, duplications, nodes: named }: &Faults,
    nodes: &[Value],
    constants: &Constants<'_>,
    definitions: &Definitions,
    diagnostics: &mut Vec<Diagnostic>,
) -> FaultLimits {
    if named.as_ref().is_some_and(Vec::is_empty) {
        let finding = Diagnostic::new(
            codes::FAULT_PARAMETERS,
            "`--faulty` names no node, so no run can have a fault",
        );
        diagnostics
            .push(finding.help(
                "name at least one, such as `--faulty a,b`; without the option all can fail",
            ));
    }
    let shown: Vec<String> = nodes.iter().map(|&node| constants.symbols.show(node)).collect();
    let mut node = |name: &String| {
        let value =
            read_name(name, definitions).and_then(|term| constants.symbols.value(term.constant()?));
        let found = value.and_then(|value| nodes.binary_search(&value).ok());
        if found.is_none() {
            let message = format!("`--faulty` names `{name}`, which is not a node of the network");
            diagnostics.push(suggest(Diagnostic::new(codes::UNKNOWN_NODE, message), name, &shown));
        }
        found.map(|node| NodeId(node as u32))
    };
    let role = |name: &String| definitions.roles.iter().find(|role| role.name.text == *name);
    let members = |name| role(name).map_or(std::slice::from_ref(name), |role| &role.nodes);
    let nodes =
        named.as_ref().map(|names| names.iter().flat_map(members).filter_map(&mut node).collect());
    let [omissions, crashes, restarts, duplications] =
        [*omissions, *crashes, *restarts, *duplications];
    FaultLimits { omissions, crashes, restarts, duplications, nodes }
}

fn unknown(term: &Term, nodes: &[Value], constants: &Constants<'_>) -> Diagnostic {
    let message = format!("`serial` names `{}`, which is not a node of the network", term.kind);
    let shown: Vec<String> = nodes.iter().map(|&node| constants.symbols.show(node)).collect();
    let finding = Diagnostic::at(codes::UNKNOWN_NODE, term.span, message, "unknown");
    suggest(finding, &term.kind.to_string(), &shown)
}

fn suggest(finding: Diagnostic, name: &str, nodes: &[String]) -> Diagnostic {
    match nearest(name, nodes.iter().map(String::as_str)) {
        Some(near) => finding.help(format!("did you mean `{near}`?")),
        None => finding.help(format!("the network has these nodes: {}", nodes.join(", "))),
    }
}
