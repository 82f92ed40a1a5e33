//! Parses schedules and the facts in them. [`Schedule::show`] does the reverse.

use super::{Delivered, Fault, Schedule, ScheduledStep};
use crate::diagnostic::{Code, Diagnostic, any_error, codes};
use crate::function::Function;
use crate::program::environment::NOWHERE;
use crate::program::{Affected, Fact, LocatedFact, NodeId, Program, RelationId, Spelling, Value};
use crate::source::{SourceMap, Span};
use crate::syntax::ast::{self, Argument, Atom, Expr, ExprKind, Term};
use crate::syntax::parser;
use crate::syntax::schedule_tree::{CopyPhrase, FaultPhrase, StepPhrase};
use std::collections::{BTreeMap, BTreeSet};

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
    let (phrase, diagnostics) = parser::parse_steps(&sources, file);
    let mut reader = Reader { program, diagnostics };
    let mut read =
        |steps: &[StepPhrase]| steps.iter().filter_map(|step| reader.step(step)).collect();
    let schedule = Schedule { stem: read(&phrase.stem), cycle: read(&phrase.cycle) };
    let diagnostics = each_node_once(reader.diagnostics);
    if any_error(&diagnostics) { Err((sources, diagnostics)) } else { Ok(schedule) }
}

/// Returns the steps of a schedule up to the first one that does not fit `program`, without a loop.
/// Returns no steps if the text has a syntax error.
pub fn parse_prefix(program: &Program, text: &str) -> Schedule {
    let mut sources = SourceMap::new();
    let file = sources.add("", text);
    let (phrase, diagnostics) = parser::parse_steps(&sources, file);
    let mut reader = Reader { program, diagnostics };
    let read = |step| reader.step(step).filter(|_| !any_error(&reader.diagnostics));
    Schedule {
        stem: phrase.stem.iter().chain(&phrase.cycle).map_while(read).collect(),
        cycle: Vec::new(),
    }
}

/// Parses one fact. `name` is the name of the text in diagnostics.
///
/// If `here` is given, the fact must be at that node. In the hash spelling, it may then lack its
/// location.
///
/// # Errors
/// Returns all errors of the text, with the source map for their spans.
pub fn parse_fact(
    program: &Program,
    name: &str,
    text: &str,
    here: Option<NodeId>,
) -> Result<LocatedFact, (SourceMap, Vec<Diagnostic>)> {
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let (atom, diagnostics) = parser::parse_fact(&sources, file);
    let mut reader = Reader { program, diagnostics };
    let fact = atom.and_then(|atom| reader.fact(&atom, here));
    let diagnostics = reader.diagnostics;
    fact.filter(|_| !any_error(&diagnostics)).ok_or((sources, diagnostics))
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
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let (atom, diagnostics) = parser::parse_fact(&sources, file);
    let mut reader = Reader { program, diagnostics };
    let is_unlocated = |atom: &Atom| {
        program
            .relation_named(&atom.name.text)
            .is_some_and(|relation| program.environment.unlocated.contains(&relation))
    };
    let fact = atom.and_then(|atom| match program.spelling {
        Spelling::Hash if is_unlocated(&atom) => {
            reader.fact(&atom, Some(NodeId(0))).map(|LocatedFact { fact, .. }| Fact {
                values: std::iter::once(NOWHERE).chain(fact.values).collect(),
                ..fact
            })
        }
        Spelling::Hash => reader.fact(&atom, None).map(|located| {
            let values =
                std::iter::once(program.node_value(located.node)).chain(located.fact.values);
            Fact { relation: located.fact.relation, values: values.collect() }
        }),
        Spelling::FirstColumn => reader.global(&atom),
    });
    let diagnostics = reader.diagnostics;
    fact.filter(|_| !any_error(&diagnostics)).ok_or((sources, diagnostics))
}

/// Returns a help text that lists the nodes of the network.
pub fn network(program: &Program) -> String {
    const SHOWN: usize = 8;
    let names: Vec<String> =
        program.node_ids().take(SHOWN).map(|node| program.show_node(node)).collect();
    match program.nodes.len() {
        0 => "the network has no nodes".to_string(),
        1 => format!("the only node is {}", names[0]),
        n if n > SHOWN => format!("the nodes are {} and {} more", names.join(", "), n - SHOWN),
        _ => format!("the nodes are {}", names.join(", ")),
    }
}

/// Reports each unknown node only once: at its first position, with the number of times that it is
/// named.
pub fn each_node_once(findings: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let unknown = |finding: &Diagnostic| finding.code == codes::UNKNOWN_NODE_IN_SCHEDULE;
    let mut places: BTreeMap<String, usize> = BTreeMap::new();
    for finding in findings.iter().filter(|finding| unknown(finding)) {
        *places.entry(finding.message.clone()).or_default() += 1;
    }
    let mut once = Vec::with_capacity(findings.len());
    for mut finding in findings {
        if unknown(&finding) {
            let Some(count) = places.remove(&finding.message) else { continue };
            if count > 1 {
                finding.message.push_str(&format!("; it is named {count} times"));
            }
        }
        once.push(finding);
    }
    once
}

const CONSTANTS: &str = "the arguments of a fact must be constants";

struct Reader<'p> {
    program: &'p Program,
    diagnostics: Vec<Diagnostic>,
}

impl Reader<'_> {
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

    fn step(&mut self, step: &StepPhrase) -> Option<ScheduledStep> {
        let node = self.node(&step.node)?;
        let copies: Vec<Delivered> =
            step.deliver.iter().filter_map(|copy| self.copy(copy, node)).collect();
        let input = match &step.input {
            Some((atom, number)) => Some(self.input(atom, number.as_ref(), node)?),
            None => None,
        };
        let mut faults: Vec<Fault> =
            step.faults.iter().map(|fault| self.fault(fault)).collect::<Option<_>>()?;
        faults.sort_unstable();
        faults.dedup();
        let read =
            |steps: &Vec<StepPhrase>| steps.iter().filter_map(|step| self.step(step)).collect();
        let loops = step.waiting_loops.iter().map(read).collect();
        Some(
            ScheduledStep::of(node, copies)
                .with_input(input)
                .with_faults(faults)
                .with_waiting_loops(loops),
        )
    }

    /// Reads an input as the offer of a `may` rule. `number` says which rule of its relation that
    /// is.
    fn input(&mut self, atom: &Atom, number: Option<&Term>, here: NodeId) -> Option<Fact> {
        let LocatedFact { fact, .. } = self.fact(atom, Some(here))?;
        let index = number.map_or(Some(0), |number| {
            usize::try_from(number.kind.constant()?.integer()?).ok()?.checked_sub(1)
        });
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

    fn fault(&mut self, FaultPhrase { word, to, only }: &FaultPhrase) -> Option<Fault> {
        let to = match to {
            Some(term) => Some(self.node(term)?),
            None => None,
        };
        let affected = match only {
            None => Affected::All,
            Some(atoms) => {
                let messages: BTreeSet<LocatedFact> =
                    atoms.iter().map(|atom| self.fact(atom, to)).collect::<Option<_>>()?;
                Affected::Only(messages.into_iter().collect())
            }
        };
        Some(match (word.text.as_str(), to) {
            ("omission", Some(to)) => Fault::Omission(to, affected),
            ("duplication", Some(to)) => Fault::Duplication(to, affected),
            ("restart", _) => Fault::Restart,
            _ => Fault::Crash(affected),
        })
    }

    /// Reads one copy of a message. If the message is not on an ordered channel, the sender does
    /// not matter and is dropped.
    fn copy(&mut self, copy: &CopyPhrase, here: NodeId) -> Option<Delivered> {
        let LocatedFact { fact, .. } = self.fact(&copy.fact, Some(here))?;
        let from = match &copy.from {
            Some(term) => Some(self.node(term)?),
            None => None,
        };
        let is_ordered = self.program.connection(fact.relation).is_some();
        Some(Delivered { fact, from: from.filter(|_| is_ordered), copies: 1 })
    }

    fn fact(&mut self, atom: &Atom, here: Option<NodeId>) -> Option<LocatedFact> {
        if let Some((_, span)) = &atom.time {
            return self.fail(
                codes::NO_FACT_IN_SCHEDULE,
                *span,
                "`@` is not allowed in a schedule",
                "remove this",
            );
        }
        let (node, columns) = self.location(atom, here)?;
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
        match here {
            Some(here) if here != node => {
                let message = format!(
                    "{} is located at {}, but this is a step of {}",
                    self.program.show_fact(node, &fact),
                    self.program.show_node(node),
                    self.program.show_node(here)
                );
                self.fail(codes::DELIVERY_ELSEWHERE, atom.span, message, "for another node")
            }
            _ => Some(LocatedFact { node, fact }),
        }
    }

    fn relation(&mut self, atom: &Atom) -> Option<RelationId> {
        let name = &atom.name.text;
        let found = self.program.relation_named(name);
        if found.is_none() {
            let message = format!("the program has no relation `{name}`");
            self.fail::<()>(codes::UNKNOWN_FACT_IN_SCHEDULE, atom.name.span, message, "unknown");
        }
        found
    }

    /// Reads a fact whose first column is its location, which need not be a node.
    fn global(&mut self, atom: &Atom) -> Option<Fact> {
        if let Some(term) = &atom.location {
            let message = "the program writes locations as first columns, without `#`";
            return self.fail(codes::NO_FACT_IN_SCHEDULE, term.span, message, "written with `#`");
        }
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
    fn location<'a>(
        &mut self,
        atom: &'a Atom,
        here: Option<NodeId>,
    ) -> Option<(NodeId, &'a [Argument])> {
        let code = codes::NO_FACT_IN_SCHEDULE;
        match (self.program.spelling, &atom.location, here) {
            (Spelling::Hash, Some(term), _) => Some((self.node(term)?, &atom.arguments)),
            (Spelling::Hash, None, Some(here)) => Some((here, &atom.arguments)),
            (Spelling::Hash, None, None) => {
                self.fail(code, atom.span, "the fact has no location", "needs `#node`")
            }
            (Spelling::FirstColumn, Some(term), _) => {
                let message = "the program writes locations as first columns, without `#`";
                self.fail(code, term.span, message, "written with `#`")
            }
            (Spelling::FirstColumn, None, _) => match atom.arguments.split_first() {
                Some((Argument::Expr(expr), rest)) => match &expr.kind {
                    ExprKind::Term(kind) => {
                        Some((self.node(&Term { kind: kind.clone(), span: expr.span })?, rest))
                    }
                    _ => self.fail(
                        code,
                        expr.span,
                        "the location of a fact must be a node",
                        "an expression",
                    ),
                },
                _ => self.fail(code, atom.span, "the fact has no location", "needs a node"),
            },
        }
    }

    fn value(&mut self, argument: &Argument) -> Option<Value> {
        match argument {
            Argument::Expr(expr) => self.constant(expr),
            Argument::Aggregate(aggregate) => {
                self.fail(codes::NO_FACT_IN_SCHEDULE, aggregate.span, CONSTANTS, "an aggregate")
            }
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
                    CONSTANTS,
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
            self.diagnostics.push(diagnostic.help(network(self.program)));
        }
        node
    }
}
