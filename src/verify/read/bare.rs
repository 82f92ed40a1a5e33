//! Separates a program from its instance, and combines it with other instances.
//!
//! An instance is a text, like a file with facts. So it is read and checked like any text of a
//! user, and its errors are shown in the same way.

use crate::read::{Read, initial};
use analysis::analyse;
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{
    Destination, Expr, Kind, Premise, Premises, Program, Relation, Spelling, Term, Value, resolve,
};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind, Time};
use dedalus::syntax::expand::Definitions;
use dedalus::syntax::load::Loaded;
use dedalus::syntax::parser;
use dedalus::syntax::unknowns::Unknowns;
use prover::lattice_laws;
use semantics::assumptions;
use std::collections::{BTreeMap, BTreeSet};

/// The file name of an instance in messages.
pub const NAME: &str = "<instance>";

/// A program without its network and without facts of EDB relations. It has rules, declarations and
/// the facts of derived relations.
#[derive(Debug, Clone)]
pub struct Bare {
    sources: SourceMap,
    trees: Vec<Ast>,
    options: resolve::Options,
    /// Whether the removed facts were the only ones that wrote locations with `#`. Then a fact that
    /// nothing reads is added, so that the spelling stays the same.
    needs_mark: bool,
    /// Declarations for what only the removed facts said: which relations exist, and which are
    /// event relations.
    kinds: String,
    /// The relations of the program, by name.
    relations: BTreeMap<String, Relation>,
    /// The nodes that rules, declarations, options or remaining facts name, as text. Every instance
    /// needs them.
    pub named: BTreeSet<String>,
}

impl Bare {
    /// Removes the instance from `program`, which was resolved from `loaded` with `options`.
    pub fn new(loaded: &Loaded, program: &Program, options: &resolve::Options) -> Self {
        let is_edb = |name: &str| {
            program.relations.iter().any(|relation| relation.is_edb() && relation.name == name)
        };
        let mut trees = loaded.trees.clone();
        let mut declared: BTreeSet<String> = BTreeSet::new();
        let mut serial: Vec<Value> = Vec::new();
        for tree in &mut trees {
            tree.items.retain(|item| match &item.kind {
                ItemKind::Fact(fact) => !is_edb(&fact.atom.name.text),
                ItemKind::Rule(rule) if item.fact_with_body().is_some() => {
                    !is_edb(&rule.head.name.text)
                }
                ItemKind::Declaration(Declaration::Nodes(_)) => false,
                _ => true,
            });
            for item in &tree.items {
                match &item.kind {
                    ItemKind::Declaration(Declaration::Event(names)) => {
                        declared.extend(names.iter().map(|name| name.text.clone()));
                    }
                    ItemKind::Declaration(Declaration::Serial(nodes)) => {
                        serial.extend(nodes.iter().filter_map(|node| program.value(&node.kind)));
                    }
                    _ => {}
                }
            }
        }
        let kinds = declarations(program, |name| !declared.contains(name));
        let Premises { facts, assumptions, .. } = &program.premises;
        let assumed = assumptions
            .iter()
            .filter_map(|(one, _)| if let Premise::Node(node) = one { Some(*node) } else { None });
        let given = facts.iter().filter_map(|written| written.node);
        let faulty = program.faults.nodes.iter().flatten().map(|&node| program.node_value(node));
        let named = rule_nodes(program)
            .into_iter()
            .chain(given)
            .chain(serial)
            .chain(assumed)
            .chain(faulty)
            .map(|value| program.show_value(value))
            .collect();
        let lasting =
            program.premises.lasting.iter().map(|&id| program.relation(id).name.clone()).collect();
        let options = resolve::Options { nodes: None, lasting, ..options.clone() };
        let needs_mark =
            program.spelling == Spelling::Hash && !trees.iter().any(Ast::marks_locations);
        let relations = program
            .relations
            .iter()
            .map(|relation| (relation.name.clone(), relation.clone()))
            .collect();
        Bare {
            sources: loaded.sources.clone(),
            trees,
            options,
            needs_mark,
            kinds,
            relations,
            named,
        }
    }

    /// Returns the program with an instance that a user wrote. The text may only contain a network
    /// and facts of EDB relations, each of its kind.
    pub(super) fn with_given(&self, text: &str) -> Read {
        let mut sources = self.sources.clone();
        let file = sources.add(NAME, text);
        let (mut tree, syntax_errors) = parser::parse(&sources, file);
        if any_error(&syntax_errors) {
            return Read { sources, program: None, diagnostics: syntax_errors, open: None };
        }

        let definitions = Definitions::of(&self.trees);
        definitions.apply(&mut tree);
        let misplaced: Vec<Diagnostic> =
            tree.items.iter().filter_map(|item| self.misplaced(item)).collect();
        if any_error(&misplaced) {
            return Read { sources, program: None, diagnostics: misplaced, open: None };
        }
        let mut read = self.read(text, &definitions);
        if let Some(excluded) =
            read.program.as_ref().and_then(|(program, _)| assumptions::broken(program))
        {
            read.diagnostics.push(excluded);
            read.program = None;
        }
        if let Some((program, _)) = &read.program {
            read.diagnostics.extend(empty_roles(program));
        }
        Read { diagnostics: misplaced.into_iter().chain(read.diagnostics).collect(), ..read }
    }

    /// Returns the program with a generated instance: its network and the facts of EDB relations.
    pub fn with(&self, text: &str) -> Read {
        self.read(text, &Definitions::default())
    }

    /// Returns a diagnostic if an item cannot be part of an instance.
    fn misplaced(&self, item: &Item) -> Option<Diagnostic> {
        let refuse = |message: String| {
            Diagnostic::at(codes::NOT_AN_INSTANCE, item.span, message, "not part of an instance")
        };
        let atom = match &item.kind {
            ItemKind::Declaration(Declaration::Nodes(_)) => return None,
            ItemKind::Declaration(Declaration::Roles(_)) => {
                let help = "list its nodes and its facts, or change its size in the program with `--const`";
                return Some(refuse("an instance cannot declare a role".into()).help(help));
            }
            ItemKind::Fact(fact) => &fact.atom,
            _ => {
                return Some(
                    refuse("an instance can only have a network and facts".into())
                        .help(self.inputs()),
                );
            }
        };
        let name = &atom.name.text;
        let Some(relation) = self.relations.get(name) else {
            let message =
                format!("the instance has facts of `{name}`, but the program has no such relation");
            return Some(
                Diagnostic::at(codes::UNREAD_FACTS, item.span, message, "no effect")
                    .help(self.inputs()),
            );
        };
        match (relation.kind, &atom.time) {
            (Kind::Idb, _) => {
                let message =
                    format!("the program derives `{name}`, so an instance cannot have facts of it");
                Some(refuse(message).help(self.inputs()))
            }
            (Kind::Static, Some((Time::At(step), _)))
                if *step > u64::from(relation.normalised) && !relation.builtin =>
            {
                let message =
                    format!("`{name}` is a static input of the program, but this fact is an event");
                let help = if relation.normalised {
                    format!(
                        "write `@1`; or let the program derive `{name}` from another relation that is an `event`"
                    )
                } else {
                    format!("remove `@{step}`, or write `event {name};` in the program")
                };
                Some(
                    refuse(message)
                        .with(relation.span, "its facts are true in every step")
                        .help(help),
                )
            }
            (Kind::Event, None) if !self.options.lasting.contains(name) => {
                let message = format!(
                    "`{name}` is an event relation of the program, but this fact holds in every step"
                );
                let finding =
                    refuse(message).with(relation.span, "its facts are true in single steps");
                Some(finding.help("give the fact a step, such as `@1`"))
            }
            (Kind::Static | Kind::Event, _) => None,
        }
    }

    /// Returns a help text that names the relations of which an instance can have facts.
    fn inputs(&self) -> String {
        let inputs = self.relations.values().filter(|relation| relation.is_edb());
        let names: Vec<&str> = inputs.take(8).map(|relation| relation.name.as_str()).collect();
        format!("an instance can have facts of {}", names.join(", "))
    }

    /// Reads the program with an instance, in which the names of `definitions` stand for their
    /// values.
    fn read(&self, text: &str, definitions: &Definitions) -> Read {
        let mut sources = self.sources.clone();
        let file = sources.add(NAME, format!("{text}\n{}", self.kinds));
        let (mut tree, mut diagnostics) = parser::parse(&sources, file);
        definitions.apply(&mut tree);
        let mut trees = self.trees.clone();
        trees.push(tree);
        if self.needs_mark
            && let Some(node) = trees.last().and_then(first_node)
        {
            let file = sources
                .add("<location>", format!("{}(#{});", super::LOCATION_MARKER, sources.text(node)));
            trees.push(parser::parse(&sources, file).0);
        }
        initial::write_out(&sources, &mut trees, &self.options, &mut diagnostics);
        resolve::forall::write_out(&sources, &mut trees, &self.options, &mut diagnostics);
        let (unknowns, misplaced) = Unknowns::collect(&trees);
        let (program, resolving) =
            resolve::resolve(&sources, &unknowns.stand_ins(&trees).apply(&trees), &self.options);
        diagnostics.extend(misplaced);
        diagnostics.extend(resolving);
        if !unknowns.is_empty() {
            diagnostics.push(not_covered());
        }
        let broken = any_error(&diagnostics);
        // Warnings about the program were reported when it was read.
        diagnostics.retain(Diagnostic::is_error);
        let program = program.filter(|_| !broken).map(|program| {
            lattice_laws::prove(&program, &mut diagnostics);
            let analysis = analyse(&program);
            (program, analysis)
        });
        Read { sources, program, diagnostics, open: None }
    }
}

/// Warns about each role that rules read, but to which the instance gives no node.
fn empty_roles(program: &Program) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for &role in &program.premises.roles {
        let mut rules =
            program.rules.iter().chain(&program.observers).chain(&program.premises.initial);
        let is_read = rules.any(|rule| rule.reads().any(|read| read == role));
        if is_read && program.facts.iter().all(|given| given.fact.relation != role) {
            let name = &program.relation(role).name;
            let message = format!("no node of the instance has the role `{name}`");
            let help =
                format!("`--instance` replaces the facts of `{name}` too, so list them there");
            warnings.push(Diagnostic::new(codes::EMPTY_ROLE, message).help(help));
        }
    }
    warnings
}

/// Returns the error for unknown inputs in an instance that replaces another one.
fn not_covered() -> Diagnostic {
    Diagnostic::new(
        codes::NOT_SYMBOLIC,
        "the instance in `--instance` has unknown constants, which is not supported",
    )
    .help("write the instance into a file of the program")
}

/// Returns declarations for what only facts may say about EDB relations. They declare all these
/// relations, and say which of them are event relations, if `lacks` returns true for the name.
pub(super) fn declarations(program: &Program, lacks: impl Fn(&str) -> bool) -> String {
    let mut text = String::new();
    // A normalized relation has a rule, which names it.
    let is_given = |relation: &&Relation| {
        let is_built_in = relation.builtin
            || program.relation_named(&relation.name).is_some_and(|id| program.is_built_in(id));
        relation.is_edb() && !is_built_in && !relation.normalised
    };
    for relation in program.relations.iter().filter(is_given) {
        let location = usize::from(program.spelling == Spelling::FirstColumn);
        let columns: Vec<String> =
            (0..relation.arity + location).map(|column| format!("c{column}")).collect();
        text.push_str(&format!(" input {}({});", relation.name, columns.join(", ")));
        if relation.kind == Kind::Event && lacks(&relation.name) {
            text.push_str(&format!(" event {};", relation.name));
        }
    }
    text
}

fn first_node(tree: &Ast) -> Option<Span> {
    tree.items.iter().find_map(|item| match &item.kind {
        ItemKind::Declaration(Declaration::Nodes(nodes)) => nodes.first().map(|node| node.span),
        _ => None,
    })
}

/// Returns the nodes that rules name.
fn rule_nodes(program: &Program) -> Vec<Value> {
    let mut nodes = Vec::new();
    for rule in &program.rules {
        if let Some(Term::Constant(value)) = rule.location {
            nodes.push(value);
        }
        if let Destination::At(Expr::Constant(value)) = rule.head.destination {
            nodes.push(value);
        }
    }
    nodes
}
