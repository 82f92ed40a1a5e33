//! Parses schedules and single facts, and resolves their names in a program. [`Schedule::show`]
//! does the reverse.
//!
//! Facts must write their location as the program does: `m(#s, a)` in the hash spelling, and
//! `m(s, a)` in the first-column spelling.

use super::{Delivered, Fault, Schedule, ScheduledStep};
use crate::diagnostic::{Code, Diagnostic, any_error, codes};
use crate::function::Function;
use crate::program::environment::NOWHERE;
use crate::program::{
    AffectedMessages, Fact, LocatedFact, NodeId, Program, RelationId, Spelling, Value,
};
use crate::source::{SourceMap, Span};
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{self, Argument, Atom, Expr, ExprKind, Term};
use syntax::parser;
use syntax::schedule_tree::{AffectedSyntax, DeliverySyntax, FaultSyntax, InputSyntax, StepSyntax};

/// Parses a schedule for `program`. `name` is the name of the text in diagnostics.
///
/// # Errors
/// Returns all errors of the text, with the source map for their spans.
pub fn parse(
    program: &Program,
    name: &str,
    text: &str,
) -> Result<Schedule, (SourceMap, Vec<Diagnostic>)> {
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let (syntax, diagnostics) = parser::parse_schedule(&sources, file);
    let mut resolver = Resolver { program, diagnostics };
    let stem = resolver.steps(&syntax.stem);
    let cycle = resolver.steps(&syntax.cycle);
    let schedule = Schedule { stem, cycle };

    let diagnostics = merge_unknown_node_errors(resolver.diagnostics);
    if any_error(&diagnostics) { Err((sources, diagnostics)) } else { Ok(schedule) }
}

/// Returns the steps of a schedule up to the first one that does not fit `program`, without a loop.
/// Returns no steps if the text has a syntax error.
pub fn parse_prefix(program: &Program, text: &str) -> Schedule {
    let mut sources = SourceMap::new();
    let file = sources.add("", text);
    let (syntax, diagnostics) = parser::parse_schedule(&sources, file);
    let mut resolver = Resolver { program, diagnostics };

    let mut stem = Vec::new();
    for step in syntax.stem.iter().chain(&syntax.cycle) {
        match resolver.step(step) {
            Some(step) if !any_error(&resolver.diagnostics) => stem.push(step),
            _ => break,
        }
    }
    Schedule::without_loop(stem)
}

/// Parses one fact. `name` is the name of the text in diagnostics.
///
/// If `expected_node` is given, the fact must be at that node. In the hash spelling, it may then
/// lack its location.
///
/// # Errors
/// Returns all errors of the text, with the source map for their spans.
pub fn parse_fact(
    program: &Program,
    name: &str,
    text: &str,
    expected_node: Option<NodeId>,
) -> Result<LocatedFact, (SourceMap, Vec<Diagnostic>)> {
    parse_atom(program, name, text, |resolver, atom| resolver.fact(atom, expected_node))
}

/// Parses one fact of a global snapshot. Its location is the first value of the result. In the
/// first-column spelling, the location need not be a node.
///
/// # Errors
/// Returns all errors of the text, with the source map for their spans.
pub fn parse_global_fact(
    program: &Program,
    name: &str,
    text: &str,
) -> Result<Fact, (SourceMap, Vec<Diagnostic>)> {
    parse_atom(program, name, text, |resolver, atom| match program.spelling {
        Spelling::Hash => resolver.global_hash_fact(atom),
        Spelling::FirstColumn => resolver.global_first_column_fact(atom),
    })
}

/// Parses a text that consists of one atom, and converts it with `resolve`.
fn parse_atom<T>(
    program: &Program,
    name: &str,
    text: &str,
    resolve: impl FnOnce(&mut Resolver<'_>, &Atom) -> Option<T>,
) -> Result<T, (SourceMap, Vec<Diagnostic>)> {
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let (atom, diagnostics) = parser::parse_fact(&sources, file);
    let mut resolver = Resolver { program, diagnostics };
    match atom.and_then(|atom| resolve(&mut resolver, &atom)) {
        Some(fact) if !any_error(&resolver.diagnostics) => Ok(fact),
        _ => Err((sources, resolver.diagnostics)),
    }
}

/// Returns a help text that lists the nodes of the network.
pub fn network_help(program: &Program) -> String {
    const MAX_LISTED: usize = 8;
    let names: Vec<String> =
        program.node_ids().take(MAX_LISTED).map(|node| program.show_node(node)).collect();
    match program.nodes.len() {
        0 => "the network has no nodes".to_string(),
        1 => format!("the only node is {}", names[0]),
        n if n > MAX_LISTED => {
            format!("the nodes are {} and {} more", names.join(", "), n - MAX_LISTED)
        }
        _ => format!("the nodes are {}", names.join(", ")),
    }
}

/// Reports each unknown node only once: at its first position, with the number of times that it is
/// named.
pub fn merge_unknown_node_errors(diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    // The message identifies the node.
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for diagnostic in &diagnostics {
        if diagnostic.code == codes::UNKNOWN_NODE_IN_SCHEDULE {
            *counts.entry(diagnostic.message.clone()).or_default() += 1;
        }
    }

    let mut merged = Vec::with_capacity(diagnostics.len());
    for mut diagnostic in diagnostics {
        if diagnostic.code == codes::UNKNOWN_NODE_IN_SCHEDULE {
            // The first occurrence removes the count, so the later ones are skipped.
            let Some(count) = counts.remove(&diagnostic.message) else { continue };
            if count > 1 {
                diagnostic.message.push_str(&format!("; it is named {count} times"));
            }
        }
        merged.push(diagnostic);
    }
    merged
}

const EXPECTED_CONSTANTS: &str = "the arguments of a fact must be constants";

/// Resolves the names in a schedule. A method that returns `None` has reported why.
struct Resolver<'p> {
    program: &'p Program,
    diagnostics: Vec<Diagnostic>,
}

impl Resolver<'_> {
    /// Reports an error and returns `None`.
    fn fail<T>(
        &mut self,
        code: Code,
        span: Span,
        message: impl Into<String>,
        label: &str,
    ) -> Option<T> {
        self.diagnostics.push(Diagnostic::at(code, span, message, label));
        None
    }

    /// Resolves a list of steps, and goes on after errors in order to report them all.
    fn steps(&mut self, steps: &[StepSyntax]) -> Vec<ScheduledStep> {
        steps.iter().filter_map(|step| self.step(step)).collect()
    }

    fn step(&mut self, step: &StepSyntax) -> Option<ScheduledStep> {
        let node = self.node(&step.node)?;
        let deliveries: Vec<Delivered> =
            step.deliver.iter().filter_map(|copy| self.delivery(copy, node)).collect();
        let input = match &step.input {
            Some(input) => Some(self.input(input, node)?),
            None => None,
        };

        let mut faults: Vec<Fault> =
            step.faults.iter().map(|fault| self.fault(fault)).collect::<Option<_>>()?;
        faults.sort_unstable();
        faults.dedup();

        let waiting_loops = step.waiting_loops.iter().map(|steps| self.steps(steps)).collect();
        Some(ScheduledStep { input, faults, waiting_loops, ..ScheduledStep::new(node, deliveries) })
    }

    /// Resolves an input to an *offer*: a fact of the helper relation of a `may` or `must` rule.
    fn input(&mut self, input: &InputSyntax, expected_node: NodeId) -> Option<Fact> {
        let atom = &input.fact;
        let LocatedFact { fact, .. } = self.fact(atom, Some(expected_node))?;
        let index = match &input.rule_number {
            Some(number) => rule_index(number),
            None => Some(0),
        };
        let mut rules =
            self.program.environment.inputs.iter().filter(|rule| rule.relation == fact.relation);
        match index.and_then(|index| rules.nth(index)) {
            Some(rule) => Some(Fact { relation: rule.offer, ..fact }),
            None => {
                let message =
                    format!("the program has no such `may` or `must` rule for `{}`", atom.name);
                self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, atom.span, message, "not an input")
            }
        }
    }

    fn fault(&mut self, fault: &FaultSyntax) -> Option<Fault> {
        Some(match fault {
            FaultSyntax::Omission(to, lost) => {
                let to = self.node(to)?;
                Fault::Omission(to, self.affected(lost, Some(to))?)
            }
            FaultSyntax::Duplication(to, duplicated) => {
                let to = self.node(to)?;
                Fault::Duplication(to, self.affected(duplicated, Some(to))?)
            }
            FaultSyntax::Restart => Fault::Restart,
            FaultSyntax::Crash(lost) => Fault::Crash(self.affected(lost, None)?),
        })
    }

    /// Resolves the messages of a fault. If `to` is given, they must be addressed to that node.
    fn affected(
        &mut self,
        affected: &AffectedSyntax,
        to: Option<NodeId>,
    ) -> Option<AffectedMessages> {
        let AffectedSyntax::Only(atoms) = affected else { return Some(AffectedMessages::All) };
        let messages: BTreeSet<LocatedFact> =
            atoms.iter().map(|atom| self.fact(atom, to)).collect::<Option<_>>()?;
        Some(AffectedMessages::Only(messages.into_iter().collect()))
    }

    /// Resolves one copy of a message. If the message is not on an ordered channel, the sender does
    /// not matter and is dropped.
    fn delivery(&mut self, copy: &DeliverySyntax, expected_node: NodeId) -> Option<Delivered> {
        let LocatedFact { fact, .. } = self.fact(&copy.fact, Some(expected_node))?;
        let from = match &copy.from {
            Some(term) => Some(self.node(term)?),
            None => None,
        };
        let is_ordered = self.program.connection(fact.relation).is_some();
        let from = if is_ordered { from } else { None };
        Some(Delivered { fact, from, copies: 1 })
    }

    /// Resolves a fact. If `expected_node` is given, the fact must be at that node.
    fn fact(&mut self, atom: &Atom, expected_node: Option<NodeId>) -> Option<LocatedFact> {
        if let Some((_, span)) = &atom.time {
            return self.fail(
                codes::NO_FACT_IN_SCHEDULE,
                *span,
                "`@` is not allowed in a schedule",
                "remove this",
            );
        }

        let (node, columns) = self.split_location(atom, expected_node)?;
        let name = &atom.name.text;
        let relation = self.relation(atom)?;
        let values: Vec<Value> =
            columns.iter().map(|argument| self.value(argument)).collect::<Option<_>>()?;

        let arity = self.program.relation(relation).arity;
        if values.len() != arity {
            let columns =
                if arity == 1 { "1 column".to_string() } else { format!("{arity} columns") };
            let message = format!(
                "`{name}` has {columns} besides its location, but {} are given",
                values.len()
            );
            return self.fail(
                codes::UNKNOWN_FACT_IN_SCHEDULE,
                atom.span,
                message,
                "wrong number of columns",
            );
        }

        let fact = Fact { relation, values: values.into() };
        match expected_node {
            Some(expected_node) if expected_node != node => {
                let message = format!(
                    "{} is located at {}, but this is a step of {}",
                    self.program.show_fact(node, &fact),
                    self.program.show_node(node),
                    self.program.show_node(expected_node)
                );
                self.fail(codes::DELIVERY_ELSEWHERE, atom.span, message, "for another node")
            }
            _ => Some(LocatedFact { node, fact }),
        }
    }

    fn relation(&mut self, atom: &Atom) -> Option<RelationId> {
        let name = &atom.name;
        let Some(relation) = self.program.relation_named(&name.text) else {
            let message = format!("the program has no relation `{name}`");
            return self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, name.span, message, "unknown");
        };
        Some(relation)
    }

    /// Resolves a fact in the hash spelling, and makes its location the first value.
    fn global_hash_fact(&mut self, atom: &Atom) -> Option<Fact> {
        let program = self.program;
        let is_unlocated = program
            .relation_named(&atom.name.text)
            .is_some_and(|relation| program.is_unlocated(relation));

        // A fact without a location is resolved at an arbitrary node, which is then ignored.
        let expected_node = if is_unlocated { Some(NodeId(0)) } else { None };
        let LocatedFact { node, fact } = self.fact(atom, expected_node)?;
        let location = if is_unlocated { NOWHERE } else { program.node_value(node) };
        let values = std::iter::once(location).chain(fact.values).collect();
        Some(Fact { relation: fact.relation, values })
    }

    /// Resolves a fact whose first column is its location, which need not be a node.
    fn global_first_column_fact(&mut self, atom: &Atom) -> Option<Fact> {
        self.reject_hash(atom)?;
        let relation = self.relation(atom)?;
        let values: Vec<Value> =
            atom.arguments.iter().map(|argument| self.value(argument)).collect::<Option<_>>()?;

        let columns = self.program.relation(relation).arity + 1;
        if values.len() != columns {
            let message = format!(
                "`{}` has {columns} columns, but {} are given",
                atom.name.text,
                values.len()
            );
            return self.fail(
                codes::UNKNOWN_FACT_IN_SCHEDULE,
                atom.span,
                message,
                "wrong number of columns",
            );
        }
        Some(Fact { relation, values: values.into() })
    }

    /// Returns the location of an atom and its arguments without the location.
    fn split_location<'a>(
        &mut self,
        atom: &'a Atom,
        expected_node: Option<NodeId>,
    ) -> Option<(NodeId, &'a [Argument])> {
        let code = codes::NO_FACT_IN_SCHEDULE;
        match self.program.spelling {
            Spelling::Hash => match (&atom.location, expected_node) {
                (Some(term), _) => Some((self.node(term)?, &atom.arguments)),
                (None, Some(expected_node)) => Some((expected_node, &atom.arguments)),
                (None, None) => {
                    self.fail(code, atom.span, "the fact has no location", "needs `#node`")
                }
            },
            Spelling::FirstColumn => {
                self.reject_hash(atom)?;
                let Some((Argument::Expr(first), rest)) = atom.arguments.split_first() else {
                    return self.fail(code, atom.span, "the fact has no location", "needs a node");
                };
                let ExprKind::Term(kind) = &first.kind else {
                    let message = "the location of a fact must be a node";
                    return self.fail(code, first.span, message, "an expression");
                };
                let node = self.node(&Term { kind: kind.clone(), span: first.span })?;
                Some((node, rest))
            }
        }
    }

    /// Fails if the atom has a `#`, which the first-column spelling forbids.
    fn reject_hash(&mut self, atom: &Atom) -> Option<()> {
        let Some(location) = &atom.location else { return Some(()) };
        let message = "the program writes locations as first columns, without `#`";
        self.fail(codes::NO_FACT_IN_SCHEDULE, location.span, message, "written with `#`")
    }

    fn value(&mut self, argument: &Argument) -> Option<Value> {
        match argument {
            Argument::Expr(expr) => self.constant(expr),
            Argument::Aggregate(aggregate) => self.fail(
                codes::NO_FACT_IN_SCHEDULE,
                aggregate.span,
                EXPECTED_CONSTANTS,
                "an aggregate",
            ),
        }
    }

    fn constant(&mut self, expr: &Expr) -> Option<Value> {
        let (function, parts) = match &expr.kind {
            ExprKind::Term(term) if term.is_constant() => {
                return self.program.value(term).or_else(|| {
                    let message = format!(
                        "the symbol `{term}` does not occur in the program, so no fact has it"
                    );
                    self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, expr.span, message, "unknown")
                });
            }
            ExprKind::Apply(ast::Function::Tuple, parts) => (Function::Tuple, parts),
            ExprKind::Apply(ast::Function::Set, parts) => (Function::Set, parts),
            ExprKind::Apply(ast::Function::Map, parts) => (Function::Map, parts),
            _ => {
                return self.fail(
                    codes::NO_FACT_IN_SCHEDULE,
                    expr.span,
                    EXPECTED_CONSTANTS,
                    "not a constant",
                );
            }
        };

        let parts: Vec<Value> =
            parts.iter().map(|part| self.constant(part)).collect::<Option<_>>()?;
        match function.apply(&parts) {
            Ok(value) => Some(value),
            Err(error) => self.fail(
                codes::NO_FACT_IN_SCHEDULE,
                expr.span,
                format!("the fact {error}"),
                "has no value",
            ),
        }
    }

    fn node(&mut self, term: &Term) -> Option<NodeId> {
        if !term.kind.is_constant() {
            let expected = "the name of a node must be a constant";
            return self.fail(codes::NO_FACT_IN_SCHEDULE, term.span, expected, "not a constant");
        }
        let node = self.program.value(&term.kind).and_then(|value| self.program.node_of(value));
        if node.is_none() {
            let message = format!("`{}` is not a node of the network", term.kind);
            let diagnostic =
                Diagnostic::at(codes::UNKNOWN_NODE_IN_SCHEDULE, term.span, message, "unknown");
            self.diagnostics.push(diagnostic.help(network_help(self.program)));
        }
        node
    }
}

/// Converts the number after `by`, which counts from 1, to an index.
fn rule_index(number: &Term) -> Option<usize> {
    let number = number.kind.constant()?.integer()?;
    usize::try_from(number).ok()?.checked_sub(1)
}
