//! Checks the ends of connections against the network, and the options against the connections.

use super::Context;
use super::constants::Constants;
use super::deliveries::suggest_node;
use crate::FaultOptions;
use crate::plain::Plain;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::connections::ConnectionEnd;
use dedalus::program::{FaultKind, Program, RelationId};
use syntax::ast::{Declaration, Term};

/// Fills in the ends, and makes their nodes `serial`. The facts must have been placed.
pub(super) fn read(
    program: &mut Program,
    plain: &Plain,
    constants: &Constants<'_>,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    restrict_faults(program, &context.options.faults, diagnostics);
    let Some(span) = program.connections().map(|it| it.span) else { return };
    if context.options.serial == Some(false) {
        let message = "`--delivery any` does not support `connection`";
        let error = Diagnostic::at(codes::UNSUPPORTED_WORD, span, message, "not supported here");
        diagnostics.push(error.help("an end reads one message at a time, so remove the option"));
    }

    let mut ends = Vec::new();
    for declaration in plain.declarations() {
        let Declaration::Connection(connection) = declaration else { continue };
        let [a, b] = connection
            .ends
            .each_ref()
            .map(|end| end_of(end, program, constants, context, diagnostics));
        if a == b && matches!(a, Some(ConnectionEnd::Node(_))) {
            let message = "a node has no connection to itself";
            let span = connection.ends[1].span;
            let error = Diagnostic::at(codes::WRONG_CONNECTION, span, message, "the same node");
            diagnostics.push(error.help("name another node"));
        }
        ends.extend(a.zip(b).map(<[_; 2]>::from));
    }

    let is_end = |node| ends.iter().flatten().any(|&end| program.is_end(node, end));
    let imply_serial = program.node_ids().any(|node| is_end(node) && !program.is_serial(node));
    let serial = program.node_ids().map(|node| program.is_serial(node) || is_end(node));
    program.delivery.serial = serial.collect();
    let is_declared = |&role: &RelationId| ends.concat().contains(&ConnectionEnd::Role(role));
    program.premises.batching_roles.retain(|role| !is_declared(role));
    if let Some(connections) = &mut program.environment.connections {
        connections.ends = ends;
        connections.imply_serial = imply_serial;
    }
}

fn end_of(
    end: &Term,
    program: &Program,
    constants: &Constants<'_>,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<ConnectionEnd> {
    let name = &end.kind;
    let (code, message, help) = if let Some(role) = context.definitions.role(name) {
        let relation =
            program.relation_ids().find(|&id| program.relation(id).name == role.name.text)?;
        if program.relation(relation).builtin || program.is_plain_role(relation) {
            return Some(ConnectionEnd::Role(relation));
        }
        let message = format!("the role `{name}` has rules or events, so its members can change");
        (codes::WRONG_CONNECTION, message, "derive another relation instead".to_string())
    } else {
        if let Some(value) = constants.value(name).filter(|&it| program.node_of(it).is_some()) {
            return Some(ConnectionEnd::Node(value));
        }
        let message = format!("`connection` names `{name}`, which is neither a node nor a role");
        (codes::UNKNOWN_NODE, message, suggest_node(&name.to_string(), &program.nodes, constants))
    };
    diagnostics.push(Diagnostic::at(code, end.span, message, "expected an end").help(help));
    None
}

/// Removes the kinds of fault that a program cannot have, and reports those that were asked for.
fn restrict_faults(program: &mut Program, asked: &FaultOptions, diagnostics: &mut Vec<Diagnostic>) {
    let declaration = program.connections().map(|it| it.span);
    let faults = &mut program.faults;
    let limits = [
        (FaultKind::Omission, &mut faults.omissions),
        (FaultKind::Duplication, &mut faults.duplications),
        (FaultKind::Disconnect, &mut faults.disconnects),
    ];
    for (kind, limit) in limits {
        if kind.applies(declaration.is_some())
            || std::mem::take(limit) == 0
            || asked.defaults.contains(&kind)
        {
            continue;
        }
        diagnostics.push(match declaration {
            Some(span) => {
                let message = format!("`{}` does not support `connection`", kind.option());
                Diagnostic::at(codes::UNSUPPORTED_WORD, span, message, "not supported here")
                    .help("a connection neither skips nor repeats a message, but it can break")
                    .help("use `--disconnects`")
            }
            None => {
                let message = "`--disconnects` breaks connections, but the program declares none";
                Diagnostic::new(codes::FAULT_PARAMETERS, message)
                    .help("declare them, as in `connection client, server;`, or use `--omissions`")
            }
        });
    }
}
