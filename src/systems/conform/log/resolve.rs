//! Resolves the nodes and facts of parsed lines against a program, and groups the lines into steps.
//!
//! Consecutive lines of a node describe the same step if they have the same value in the field
//! `step`, which we call their *label*.

use super::MAX_ERRORS;
use super::parse::{LoggedString, Notation, ParsedLine};
use crate::codes;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, RelationKind, Spelling};
use dedalus::schedule::parse;
use semantics::log::{ExactState, LoggedStep};
use std::collections::BTreeMap;

/// The latest step of a node, which its next line may continue.
struct LatestStep<'a> {
    index: usize,
    label: Option<&'a str>,
}

/// Returns the steps in the order of their last lines, or the first errors.
pub(super) fn steps(
    program: &Program,
    lines: &[ParsedLine],
) -> Result<Vec<LoggedStep>, Vec<Diagnostic>> {
    let mut resolver = Resolver::new(program);
    let mut steps: Vec<LoggedStep> = Vec::new();
    let mut latest_steps: BTreeMap<NodeId, LatestStep<'_>> = BTreeMap::new();
    for line in lines {
        if resolver.errors.len() >= MAX_ERRORS {
            break;
        }
        let Some(step) = resolver.resolve_line(line) else { continue };

        let label = line.step_label.as_deref();
        // A restart or crash ends a step, so the next line starts a new one even with the same
        // label.
        if label.is_some()
            && let Some(latest) = latest_steps.get(&step.node)
            && latest.label == label
            && steps[latest.index].ending.is_none()
        {
            let earlier = &mut steps[latest.index];
            if earlier.disconnected.zip(step.disconnected).is_some_and(|(a, b)| a != b) {
                let message = "one step cannot have `disconnected` about two peers";
                let error = Diagnostic::at(codes::LOG_LINE, line.span, message, "the second peer");
                resolver.errors.push(error.help("give this line a `step` of its own"));
            }
            merge(program, earlier, step);
        } else {
            latest_steps.insert(step.node, LatestStep { index: steps.len(), label });
            steps.push(step);
        }
    }
    if !resolver.errors.is_empty() {
        return Err(resolver.errors);
    }

    for step in &mut steps {
        if let Some(received) = &mut step.received {
            received.sort();
        }
    }
    steps.sort_by_key(LoggedStep::last_line);
    Ok(steps)
}

/// Adds what a later line says about the same step.
fn merge(program: &Program, step: &mut LoggedStep, later: LoggedStep) {
    step.lines.extend(later.lines);
    step.input.extend(later.input);
    step.sent.extend(later.sent);
    step.holds.extend(later.holds);
    step.disconnected = later.disconnected.or(step.disconnected);
    step.state.facts.retain(|fact| {
        program.is_event(fact.relation) || !later.state.relations.contains(&fact.relation)
    });
    step.state.facts.extend(later.state.facts);
    step.state.relations.extend(later.state.relations);
    if later.state.timers.is_some() {
        step.state.timers = later.state.timers;
    }
    if let Some(received) = later.received {
        step.received.get_or_insert_default().extend(received);
    }
    step.ending = later.ending;
}

/// Turns the strings of a line into nodes and facts. Whatever it cannot resolve is reported in
/// `errors`, and left out of its results.
struct Resolver<'p> {
    program: &'p Program,
    /// The nodes by name. A name that the program writes in quotes is also listed without them.
    nodes: BTreeMap<String, NodeId>,
    errors: Vec<Diagnostic>,
}

impl<'p> Resolver<'p> {
    fn new(program: &'p Program) -> Self {
        let mut nodes = BTreeMap::new();
        for node in program.node_ids() {
            let name = program.show_node(node);
            nodes.insert(name.trim_matches('"').to_string(), node);
            nodes.insert(name, node);
        }
        Resolver { program, nodes, errors: Vec::new() }
    }

    fn resolve_line(&mut self, line: &ParsedLine) -> Option<LoggedStep> {
        let node = self.resolve_node(&line.node)?;
        let input = line.input.iter().flatten();
        let holds = line.holds.iter().flatten();
        let sent = line.sent.iter().flatten();
        let step = LoggedStep {
            lines: vec![(line.number, line.span)],
            node,
            input: input.filter_map(|fact| self.resolve_input(fact, node)).collect(),
            received: line.received.as_ref().map(|received| {
                received.iter().filter_map(|fact| self.resolve_local_fact(fact, node)).collect()
            }),
            holds: holds.filter_map(|fact| self.resolve_local_fact(fact, node)).collect(),
            sent: sent.filter_map(|fact| self.resolve_fact(fact, None)).collect(),
            state: self.resolve_state(line, node),
            disconnected: self.resolve_peer(line, node),
            ending: line.ending,
        };
        self.refuse_awaiting_timers(line, &step);
        Some(step)
    }

    /// Resolves the field `disconnected`. Without connections, it is ignored like an unknown one.
    fn resolve_peer(&mut self, line: &ParsedLine, node: NodeId) -> Option<NodeId> {
        let program = self.program;
        let says_more = line.fact_lists().next().is_some()
            || line.ending.is_some()
            || line.step_label.is_some();
        if program.connections().is_none() && says_more {
            return None;
        }
        let name = match line.disconnected.as_ref()? {
            Ok(name) => name,
            Err(error) => {
                self.errors.push(Diagnostic::clone(error));
                return None;
            }
        };

        let peer = self.resolve_node(name)?;
        if !program.are_connected(node, peer) {
            let [node, peer] = [node, peer].map(|it| program.show_node(it));
            let message = format!("the program has no connection between {node} and {peer}");
            let error = Diagnostic::at(codes::LOG_LINE, name.span, message, "not a peer");
            self.errors.push(error.help(format!("declare `connection {node}, {peer};`")));
        }
        Some(peer)
    }

    /// A timer that awaits an answer is not set for the engines while it waits.
    fn refuse_awaiting_timers(&mut self, line: &ParsedLine, step: &LoggedStep) {
        let Some(connections) = self.program.connections() else { return };
        let is_listed = |&&timer: &&RelationId| {
            step.state.timers.is_some() || step.sent.iter().any(|it| it.fact.relation == timer)
        };
        let Some(&timer) = connections.awaiting_timers.iter().find(is_listed) else { return };
        let name = self.program.source_name(timer);
        let message = format!("a log cannot say when `{name}` is set, because it has `awaits`");
        let error = Diagnostic::at(codes::LOG_LINE, line.span, message, "in `sent` or `timers`");
        self.errors.push(error.help("log only that it fires, under `received`"));
    }

    fn resolve_state(&mut self, line: &ParsedLine, node: NodeId) -> ExactState {
        let program = self.program;
        let mut state = ExactState::default();
        for (name, facts) in &line.state {
            let Some(relation) = program
                .relation_named(name)
                .filter(|&id| !program.is_observer(id) && !program.serves_connections(id))
            else {
                let message = format!("`{name}` is no relation of a node");
                let error = Diagnostic::at(codes::LOG_LINE, line.span, message, "under `state`");
                self.errors.push(error.help("name relations that a node stores or derives"));
                continue;
            };
            state.relations.insert(relation);
            state.facts.extend(facts.iter().filter_map(|fact| self.resolve_local_fact(fact, node)));
        }
        state.timers = line.timers.as_ref().map(|timers| {
            timers.iter().filter_map(|timer| self.resolve_local_fact(timer, node)).collect()
        });
        state
    }

    /// Returns a fact as the program would write it. Without a `node`, it must name its location.
    fn spell_fact(&mut self, string: &LoggedString, node: Option<NodeId>) -> Option<String> {
        let location = match (&string.notation, node) {
            (Notation::Text, _) => return Some(string.text.clone()),
            (Notation::Addressed(to), _) => self.resolve_node(to)?,
            (Notation::Array, Some(node)) => node,
            (Notation::Array, None) => {
                let error = Diagnostic::at(
                    codes::LOG_LINE,
                    string.span,
                    "this message has no addressee",
                    "sent here",
                );
                self.errors.push(error.help(r#"write {"to": "b", "as": ["m", 1]}"#));
                return None;
            }
        };
        let mark = if self.program.spelling == Spelling::Hash { "#" } else { "" };
        let comma = if string.text.ends_with("()") { "" } else { ", " };
        let opening = format!("({mark}{}{comma}", self.program.show_node(location));
        Some(string.text.replacen('(', &opening, 1))
    }

    fn resolve_node(&mut self, name: &LoggedString) -> Option<NodeId> {
        if let Some(&node) = self.nodes.get(&name.text) {
            return Some(node);
        }
        let message = format!("`{}` is not a node of the network", name.text);
        let error = Diagnostic::at(codes::LOG_LINE, name.span, message, "unknown");
        self.errors.push(error.help(parse::network_help(self.program)));
        None
    }

    /// An input must be an event, or belong to a `may` or `must` rule.
    fn resolve_input(&mut self, string: &LoggedString, node: NodeId) -> Option<Fact> {
        let fact = self.resolve_local_fact(string, node)?;
        if self.program.takes_input(fact.relation) {
            return Some(fact);
        }

        let relation = self.program.relation(fact.relation);
        let help = match relation.kind {
            RelationKind::Event => return Some(fact),
            RelationKind::Idb => "log what a rule derives under `holds`".to_string(),
            RelationKind::Static => format!("declare `event {};` in the program", relation.name),
        };
        let message = format!("`{}` is not an event relation, so it has no inputs", relation.name);
        let error = Diagnostic::at(codes::LOG_INPUT, string.span, message, "not an input");
        self.errors.push(error.help(help));
        None
    }

    fn resolve_local_fact(&mut self, string: &LoggedString, node: NodeId) -> Option<Fact> {
        self.resolve_fact(string, Some(node)).map(|located| located.fact)
    }

    /// Without a `node`, the fact must name its location.
    fn resolve_fact(&mut self, string: &LoggedString, node: Option<NodeId>) -> Option<LocatedFact> {
        let text = self.spell_fact(string, node)?;
        let located = match parse::parse_fact(self.program, "", &text, node) {
            Ok(located) => located,
            Err((_, errors)) => {
                for mut error in errors {
                    for label in error.primary.iter_mut().chain(&mut error.secondary) {
                        label.span = string.span_in_log(label.span);
                    }
                    self.errors.push(error);
                }
                return None;
            }
        };

        let relation = self.program.relation(located.fact.relation);
        if self.program.serves_connections(located.fact.relation) {
            let message = format!("`{}` is no relation of the program", relation.name);
            let error = Diagnostic::at(codes::LOG_LINE, string.span, message, "only for schedules");
            self.errors.push(error.help("log messages as the rules write them"));
            return None;
        }
        if relation.observer {
            let name = &relation.name;
            let message = format!("`{name}` reads several nodes at once, so no node can log it");
            let error =
                Diagnostic::at(codes::LOG_LINE, string.span, message, "an observer relation");
            self.errors.push(error.help("log the facts that its rules read"));
            return None;
        }
        Some(located)
    }
}
