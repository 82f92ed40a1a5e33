//! Checks the declarations `serial`, `fifo`, `causal`, `drift` and `durable`, the durations of
//! timers, and the limits on faults.

use super::Context;
use super::constants::Constants;
use super::network::parse_node_name;
use crate::plain::Plain;
use crate::resolve::{ConstDefinitions, DeclaredRole};
use crate::{FaultOptions, ResolveOptions};
use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::connections::WIRE_COLUMNS;
use dedalus::program::{
    ConnectionPart, Constant, Delivery, DeliveryOrder, FaultLimits, NodeId, Program, RelationId,
    SortedSends, Value,
};
use itertools::{Itertools, iproduct};
use syntax::ast::{Declaration, Name, Term, TermKind};

/// The maximum number after `drift`.
const MAX_DRIFT: i64 = u16::MAX as i64;

/// Checks the declarations against the network and the relations. Options replace what the program
/// declares. [`read_sorted_sends`] adds what needs the names of columns.
pub(super) fn read(
    program: &mut Program,
    plain: &Plain,
    constants: &Constants<'_>,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let Context { options, definitions, .. } = context;
    let nodes = &program.nodes;
    let mut order = DeliveryOrder::Any;
    let mut delivery = Delivery::default();
    let mut durable = Vec::new();
    let mut has_global_fifo = false;
    let mut is_all_causal = false;
    for declaration in plain.declarations() {
        match declaration {
            Declaration::Durable(names) => {
                for name in names {
                    durable.extend(plain.relations.find(name, "durable", diagnostics));
                }
            }
            Declaration::Fifo(names, _) => {
                order = order.max(DeliveryOrder::Fifo);
                if names.is_empty() {
                    has_global_fifo = true;
                }
                add_connection(&mut delivery, names, plain, diagnostics);
            }
            Declaration::Causal(names) => {
                order = DeliveryOrder::Causal;
                if names.is_empty() {
                    is_all_causal = true;
                }
                for name in names {
                    let relation = plain.relations.find(name, "causal", diagnostics);
                    delivery.causal.extend(relation);
                }
            }
            Declaration::Timer(chains) => {
                for (short, long) in chains.iter().flat_map(|chain| chain.iter().tuple_windows()) {
                    add_duration(&mut delivery, short, long, plain, diagnostics);
                }
            }
            Declaration::Serial(names) => {
                mark_serial(&mut delivery, names, nodes, constants, diagnostics)
            }
            Declaration::Drift(steps) => limit_drift(&mut delivery, steps, diagnostics),
            _ => {}
        }
    }

    // `fifo;`, `causal;` and `--network` apply to all messages, so they supersede lists.
    delivery.connect_causal_relations();
    if is_all_causal || options.order.is_some() {
        delivery.causal.clear();
    }
    if has_global_fifo || is_all_causal || options.order.is_some() {
        delivery.connections.clear();
    }
    if let Some(is_serial) = options.serial {
        delivery.serial = vec![is_serial; nodes.len()];
    }
    // "No serial node" is always the empty list, so that it equals `Delivery::default()`.
    if !delivery.serial.contains(&true) {
        delivery.serial.clear();
    }
    delivery.drift = options.drift.or(delivery.drift);

    program.faults = fault_limits(&options.faults, nodes, constants, definitions, diagnostics);
    program.order = options.order.unwrap_or(order);
    program.delivery = delivery;
    program.durable = durable;
    program.premises.batching_roles = batching_roles(plain, &definitions.roles, options);
}

/// Returns [`Premises::batching_roles`](dedalus::program::Premises::batching_roles).
fn batching_roles(
    plain: &Plain,
    roles: &[DeclaredRole],
    options: &ResolveOptions,
) -> Vec<RelationId> {
    let covers_all =
        |it: &Declaration| matches!(it, Declaration::Serial(names) if names.is_empty());
    if options.serial.unwrap_or_else(|| plain.declarations().any(covers_all)) {
        return Vec::new();
    }
    let batching = roles.iter().filter(|role| !role.is_serial);
    batching.filter_map(|role| plain.relations.named(&role.name.text)).collect()
}

/// Reads `fifo r, s;`, which puts these relations on one ordered connection.
fn add_connection(
    delivery: &mut Delivery,
    names: &[Name],
    plain: &Plain,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let connection: Vec<_> =
        names.iter().filter_map(|name| plain.relations.find(name, "fifo", diagnostics)).collect();

    let mut already_connected = delivery.connections.iter().flatten();
    if let Some(&repeated) = already_connected.find(|relation| connection.contains(relation)) {
        let name = &plain.relations[repeated].name;
        let mut error =
            Diagnostic::new(codes::TWO_CONNECTIONS, format!("`{name}` is on two connections"));
        if let Some(written) = names.iter().find(|written| written.text == *name) {
            error = error.or_at(written.span, "declared earlier");
        }
        diagnostics.push(error.help("name each relation in one `fifo` declaration"));
    }
    delivery.connections.push(connection);
}

/// Reads `short < long` in a `timer` declaration, and keeps the order transitive.
fn add_duration(
    delivery: &mut Delivery,
    short_name: &Name,
    long_name: &Name,
    plain: &Plain,
    diagnostics: &mut Vec<Diagnostic>,
) {
    // `plain::environment` has reported unknown timers.
    let Some(short) = plain.relations.named(&short_name.text) else { return };
    let Some(long) = plain.relations.named(&long_name.text) else { return };
    let durations = &mut delivery.durations;

    if short == long || durations.contains(&(long, short)) {
        let message = format!("the timer `{short_name}` would be shorter than itself");
        let span = short_name.span.to(long_name.span);
        let error = Diagnostic::at(codes::TIMER_CYCLE, span, message, "closes a cycle");
        diagnostics.push(error.help("remove one `<`; timers without one can have any durations"));
        return;
    }

    let mut at_most_short = vec![short];
    let mut at_least_long = vec![long];
    for &(lesser, greater) in &*durations {
        if greater == short {
            at_most_short.push(lesser);
        }
        if lesser == long {
            at_least_long.push(greater);
        }
    }
    durations.extend(iproduct!(at_most_short, at_least_long));
}

/// Reads the column of each declaration `fifo r, s by index;`. The program must have no errors, and
/// know the names of its columns.
pub(super) fn read_sorted_sends(
    program: &mut Program,
    plain: &Plain,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for declaration in plain.declarations() {
        let Declaration::Fifo(names, Some(column)) = declaration else {
            continue;
        };

        let mut columns = Vec::new();
        for relation in names.iter().filter_map(|name| program.relation_named(&name.text)) {
            match find_column(program, relation, column) {
                // A timer is on no connection, and neither is anything under `--network any`.
                Ok(_) if program.connection(relation).is_none() => {}
                Ok(index) => {
                    columns.push((relation, index));
                    let wire = program.connection_helper(relation, ConnectionPart::Wire);
                    columns.extend(wire.map(|wire| (wire, WIRE_COLUMNS + index)));
                }
                Err(error) => diagnostics.push(*error),
            }
        }
        if !columns.is_empty() {
            let sorted = SortedSends { columns, name: column.text.clone(), span: column.span };
            program.delivery.sorted_sends.push(sorted);
        }
    }
}

/// Returns the index of the column after `by` among the values of a message.
fn find_column(
    program: &Program,
    relation: RelationId,
    column: &Name,
) -> Result<usize, Box<Diagnostic>> {
    let declared = program.columns.get(&relation).map(|columns| &columns.names);
    if let Some(index) = declared.into_iter().flatten().position(|name| *name == column.text) {
        return Ok(index);
    }

    let name = &program.relation(relation).name;
    let help = match declared {
        Some(names) if names.is_empty() => format!("add a column `{column}`, or remove `by`"),
        Some(names) => format!("the columns of `{name}` are: {}", names.join(", ")),
        None => format!("name its columns, as in `message {name}(…, {column}, …);`"),
    };
    let message = format!("`{name}` has no column `{column}` by which to sort it");
    let error = Diagnostic::at(codes::NO_SORT_COLUMN, column.span, message, "unknown column");
    Err(Box::new(error.help(help)))
}

/// Reads `serial a, b;`, or `serial;` for all nodes.
fn mark_serial(
    delivery: &mut Delivery,
    names: &[Term],
    nodes: &[Value],
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    delivery.serial.resize(nodes.len(), false);
    if names.is_empty() {
        delivery.serial.fill(true);
    }

    for name in names {
        if let Some(value) = constants.value(&name.kind)
            && let Ok(node) = nodes.binary_search(&value)
        {
            delivery.serial[node] = true;
        } else {
            let message =
                format!("`serial` names `{}`, which is not a node of the network", name.kind);
            let error = Diagnostic::at(codes::UNKNOWN_NODE, name.span, message, "unknown");
            diagnostics.push(error.help(suggest_node(&name.kind.to_string(), nodes, constants)));
        }
    }
}

/// Reads `drift N;`. Of several such declarations, the strictest applies.
fn limit_drift(delivery: &mut Delivery, steps: &Term, diagnostics: &mut Vec<Diagnostic>) {
    if let TermKind::Constant(Constant::Int(limit @ 1..=MAX_DRIFT)) = steps.kind {
        let limit = limit as u32;
        delivery.drift = Some(delivery.drift.map_or(limit, |earlier| earlier.min(limit)));
    } else {
        let message =
            format!("expected a number of steps from 1 to {MAX_DRIFT}, found `{}`", steps.kind);
        let error =
            Diagnostic::at(codes::UNEXPECTED_TOKEN, steps.span, message, "not a number of steps");
        diagnostics
            .push(error.help("say how many steps a node can be ahead of another: `drift 1;`"));
    }
}

/// Reads the limits on faults. Reports names after `--faulty` that are not nodes of the network.
fn fault_limits(
    faults: &FaultOptions,
    nodes: &[Value],
    constants: &Constants<'_>,
    definitions: &ConstDefinitions,
    diagnostics: &mut Vec<Diagnostic>,
) -> FaultLimits {
    let faulty_names = faults.nodes.as_ref();
    FaultLimits {
        omissions: faults.omissions,
        crashes: faults.crashes,
        restarts: faults.restarts,
        duplications: faults.duplications,
        disconnects: faults.disconnects,
        nodes: faulty_names
            .map(|names| faulty_nodes(names, nodes, constants, definitions, diagnostics)),
    }
}

/// Resolves the names after `--faulty`, where a role stands for all its nodes.
fn faulty_nodes(
    names: &[String],
    nodes: &[Value],
    constants: &Constants<'_>,
    definitions: &ConstDefinitions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<NodeId> {
    if names.is_empty() {
        let message = "`--faulty` names no node, so no run can have a fault";
        let help = "name at least one, such as `--faulty a,b`; without the option all can fail";
        diagnostics.push(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(help));
    }

    let mut node_names = Vec::new();
    for name in names {
        match definitions.roles.iter().find(|role| role.name.text == *name) {
            Some(role) => node_names.extend(&role.nodes),
            None => node_names.push(name),
        }
    }

    let mut faulty = Vec::new();
    for name in node_names {
        let value = parse_node_name(name, definitions)
            .and_then(|term| constants.symbols.value(term.constant()?));
        if let Some(value) = value
            && let Ok(node) = nodes.binary_search(&value)
        {
            faulty.push(NodeId(node as u32));
        } else {
            let message = format!("`--faulty` names `{name}`, which is not a node of the network");
            let help = suggest_node(name, nodes, constants);
            diagnostics.push(Diagnostic::new(codes::UNKNOWN_NODE, message).help(help));
        }
    }
    faulty
}

/// Returns the help for a name that is not a node.
pub(super) fn suggest_node(name: &str, nodes: &[Value], constants: &Constants<'_>) -> String {
    let names: Vec<String> = nodes.iter().map(|&node| constants.symbols.show(node)).collect();
    match nearest(name, names.iter().map(String::as_str)) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("the network has these nodes: {}", names.join(", ")),
    }
}
