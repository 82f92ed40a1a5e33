//! Separates a program from its instance, and combines it with other instances.
//!
//! An instance is a text, like a file with facts. So it is read and checked like any text of a user, and its errors are
//! shown in the same way.

use crate::read::Read;
use analysis::analyse;
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{Destination, Expr, Kind, Program, Relation, Spelling, Term, Value, resolve};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind};
use dedalus::syntax::load::Loaded;
use dedalus::syntax::parser;
use dedalus::syntax::unknowns::Unknowns;
use logic::laws;
use std::collections::BTreeSet;

/// The file name of an instance in messages.
pub const NAME: &str = "<instance>";

/// A program without its network and without facts of EDB relations. It has rules, declarations and the facts of
/// derived relations.
#[derive(Debug, Clone)]
pub struct Bare {
    sources: SourceMap,
    trees: Vec<Ast>,
    options: resolve::Options,
    /// Whether the removed facts were the only ones that wrote locations with `#`. Then a fact that nothing reads is
    /// added, so that the spelling stays the same.
    needs_mark: bool,
    /// Declarations for what only the removed facts said: which relations exist, and which are event relations.
    kinds: String,
    /// The relations of which an instance can have facts.
    edb: BTreeSet<String>,
    /// The relations that rules derive.
    derived: BTreeSet<String>,
    /// The nodes that rules or remaining facts name, as text.
    pub named: BTreeSet<String>,
}

impl Bare {
    /// Removes the instance from `program`, which was resolved from `loaded` with `options`.
    pub fn new(loaded: &Loaded, program: &Program, options: &resolve::Options) -> Self {
        let is_edb = |name: &str| program.relations.iter().any(|relation| relation.is_edb() && relation.name == name);
        let mut trees = loaded.trees.clone();
        let mut everywhere: BTreeSet<Span> = BTreeSet::new();
        let mut declared: BTreeSet<String> = BTreeSet::new();
        for tree in &mut trees {
            tree.items.retain(|item| match &item.kind {
                ItemKind::Fact(fact) => !is_edb(&fact.atom.name.text),
                ItemKind::Declaration(Declaration::Nodes(_)) => false,
                _ => true,
            });
            for item in &tree.items {
                match &item.kind {
                    ItemKind::Fact(fact) if program.spelling == Spelling::Hash && fact.atom.location.is_none() => {
                        everywhere.insert(fact.atom.span);
                    }
                    ItemKind::Declaration(Declaration::Event(names)) => {
                        declared.extend(names.iter().map(|name| name.text.clone()));
                    }
                    _ => {}
                }
            }
        }
        let kinds = declarations(program, |name| !declared.contains(name));
        let given = (program.facts.iter())
            .filter(|given| !program.relation(given.fact.relation).is_edb() && !everywhere.contains(&given.span))
            .map(|given| program.node_value(given.node));
        let named = rule_nodes(program).into_iter().chain(given).map(|value| program.show_value(value)).collect();
        let options = resolve::Options { nodes: None, ..options.clone() };
        let needs_mark = program.spelling == Spelling::Hash && !trees.iter().any(Ast::marks_locations);
        let (edb, derived): (Vec<&Relation>, Vec<&Relation>) =
            program.relations.iter().partition(|relation| relation.is_edb());
        let names = |relations: Vec<&Relation>| relations.into_iter().map(|relation| relation.name.clone()).collect();
        let (edb, derived) = (names(edb), names(derived));
        Bare { sources: loaded.sources.clone(), trees, options, needs_mark, kinds, edb, derived, named }
    }

    /// Returns the program with an instance that a user wrote. The text may only contain a network and facts of EDB
    /// relations.
    pub fn with_given(&self, text: &str) -> Read {
        let mut sources = SourceMap::new();
        let file = sources.add(NAME, text);
        let (tree, _) = parser::parse(&sources, file);
        let mut misplaced: Vec<Diagnostic> = tree.items.iter().filter_map(|item| self.misplaced(item)).collect();
        if any_error(&misplaced) {
            return Read { sources, program: None, diagnostics: misplaced, open: None };
        }
        let read = self.with(text);
        // Their positions refer to another `SourceMap`, so they are removed.
        misplaced.iter_mut().for_each(|finding| finding.primary = None);
        Read { diagnostics: misplaced.into_iter().chain(read.diagnostics).collect(), ..read }
    }

    /// Returns the program with the instance `text`: its network and the facts of EDB relations.
    pub fn with(&self, text: &str) -> Read {
        self.trees_with(text).0
    }

    /// Returns a diagnostic if an item cannot be part of an instance.
    fn misplaced(&self, item: &Item) -> Option<Diagnostic> {
        let message = match &item.kind {
            ItemKind::Declaration(Declaration::Nodes(_)) => return None,
            ItemKind::Fact(fact) if self.edb.contains(&fact.atom.name.text) => return None,
            ItemKind::Fact(fact) if !self.derived.contains(&fact.atom.name.text) => {
                let message = format!(
                    "the instance has facts of `{}`, but the program has no such relation",
                    fact.atom.name.text
                );
                return Some(
                    Diagnostic::at(codes::UNREAD_FACTS, item.span, message, "no effect").help(self.relations()),
                );
            }
            ItemKind::Fact(fact) => {
                format!("the program derives `{}`, so an instance cannot have facts of it", fact.atom.name.text)
            }
            _ => "an instance can only have a network and facts".to_string(),
        };
        let finding = Diagnostic::at(codes::NOT_AN_INSTANCE, item.span, message, "not part of an instance");
        Some(finding.help(self.relations()))
    }

    /// Returns a help text that names the relations of which an instance can have facts.
    fn relations(&self) -> String {
        let names: Vec<&str> = self.edb.iter().take(8).map(String::as_str).collect();
        format!("an instance can have facts of {}", names.join(", "))
    }

    /// Like [`Self::with`], but also returns the syntax trees.
    pub fn trees_with(&self, text: &str) -> (Read, Vec<Ast>) {
        let mut sources = self.sources.clone();
        let file = sources.add(NAME, format!("{text}{}", self.kinds));
        let (tree, mut diagnostics) = parser::parse(&sources, file);
        let mut trees = self.trees.clone();
        trees.push(tree);
        if self.needs_mark
            && let Some(node) = trees.last().and_then(first_node)
        {
            let file = sources.add("<location>", format!("watershed_located(#{});", sources.text(node)));
            trees.push(parser::parse(&sources, file).0);
        }
        let (unknowns, misplaced) = Unknowns::collect(&trees);
        let (program, resolving) = resolve::resolve(&sources, &unknowns.stand_ins(&trees).apply(&trees), &self.options);
        diagnostics.extend(misplaced);
        diagnostics.extend(resolving);
        if !unknowns.is_empty() {
            diagnostics.push(not_covered());
        }
        let broken = any_error(&diagnostics);
        // Warnings about the program were reported when it was read.
        diagnostics.retain(Diagnostic::is_error);
        let program = program.filter(|_| !broken).map(|program| {
            laws::prove(&program, &mut diagnostics);
            let analysis = analyse(&program);
            (program, analysis)
        });
        (Read { sources, program, diagnostics, open: None }, trees)
    }
}

/// Returns the error for unknown inputs in an instance that replaces another one.
fn not_covered() -> Diagnostic {
    Diagnostic::new(codes::NOT_SYMBOLIC, "the instance in `--instance` has unknown constants, which is not supported")
        .help("write the instance into a file of the program")
}

/// Returns declarations for what only facts may say about EDB relations. They declare all these relations, and say
/// which of them are event relations, if `lacks` returns true for the name.
pub(super) fn declarations(program: &Program, lacks: impl Fn(&str) -> bool) -> String {
    let mut text = String::new();
    // A normalized relation has a rule, which names it.
    let is_given = |relation: &&Relation| relation.is_edb() && !relation.builtin && !relation.normalised;
    for relation in program.relations.iter().filter(is_given) {
        let location = usize::from(program.spelling == Spelling::FirstColumn);
        let columns: Vec<String> = (0..relation.arity + location).map(|column| format!("c{column}")).collect();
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
