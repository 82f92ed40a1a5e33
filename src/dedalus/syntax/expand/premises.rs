//! Rules for assumptions, lemmas, and facts with a body (semantics §1, *Assumptions*).
//!
//! Each of them becomes an observer rule, so that it is checked like one. The resolver then takes
//! the rules of assumptions and facts out of the program. The rule of a lemma stays, and its head
//! is a property:
//!
//! ```text
//! lemma never won(#A, T), won(#B, T), A != B;
//!
//! won_seen(X) :- won(X);   won_seen(X)@next :- won_seen(X);   durable won_seen;
//! lemma 1(A, T, B) :- won_seen(#A, T), won_seen(#B, T), A != B;
//! ```
//!
//! The names of the heads contain a space, so no program can write them.

use super::{Relations, Variables, item, numbered, plain_at};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{
    Argument, Ast, Atom, Declaration, Expr, ExprKind, Item, ItemKind, Literal, LiteralKind, Name,
    Premise, Rule, Term, TermKind,
};
use crate::syntax::visit::read::{Part, Visitor};
use std::collections::{BTreeMap, BTreeSet};

/// Returns whether a relation is the head of such a rule.
pub fn is_head(name: &str) -> bool {
    name.split_once(' ').is_some_and(|(word, _)| ["assume", "lemma", "initial"].contains(&word))
}

/// The generated rules, and the names of their heads.
#[derive(Default)]
pub struct Generated {
    /// The rules, and the relations that they add.
    pub tree: Ast,
    /// Each assumption, with its position and the head of its rule if it has one.
    pub assumptions: Vec<(Premise, Span, Option<String>)>,
    /// The head of each lemma, with the position of the lemma, and whether it negates a relation
    /// that changes.
    pub lemmas: Vec<(String, Span, bool)>,
    /// The head for each fact of a derived relation that has a body, with the name of this
    /// relation.
    pub initial: Vec<(String, String)>,
    /// For each relation that changes and that a lemma reads, the relation that remembers its
    /// facts.
    pub seen: BTreeMap<String, String>,
    /// The relation for `between`, if a lemma reads it.
    pub between: Option<String>,
}

/// Returns the rules for a program, or `None` if it needs none. Its shorthands must be written out.
pub fn generate(
    trees: &[Ast],
    is_observer: &dyn Fn(&str) -> bool,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Generated> {
    let items = || trees.iter().flat_map(|tree| &tree.items);
    let is_wanted = |item: &Item| {
        matches!(item.kind, ItemKind::Declaration(Declaration::Premise(_) | Declaration::Lemma(_)))
    };
    if !items().any(is_wanted) && trees.iter().all(|tree| tree.computed.is_empty()) {
        return None;
    }
    let mut writer = Writer::new(trees);
    for item in items() {
        match &item.kind {
            ItemKind::Declaration(
                Declaration::Premise(Premise::Never(body)) | Declaration::Lemma(body),
            ) if writer.relations.first_column
                && atoms(body).any(|atom| atom.location.is_some()) =>
            {
                let message = "this declaration has a location with `#`";
                let finding =
                    Diagnostic::at(codes::WRONG_COLUMNS, item.span, message, "expected no `#`");
                diagnostics.push(
                    finding.help("no rule or fact of this program has a `#`, so the first column is the location"),
                );
            }
            ItemKind::Declaration(Declaration::Premise(premise)) => {
                let head = format!("assume {}", writer.made.assumptions.len() + 1);
                let head = if let Premise::Never(body) = premise {
                    Some(writer.forbid(head, body.clone(), item.span))
                } else {
                    None
                };
                writer.made.assumptions.push((premise.clone(), item.span, head));
            }
            ItemKind::Declaration(Declaration::Lemma(body)) => {
                writer.lemma(body.clone(), is_observer, item.span)
            }
            _ => {}
        }
    }
    for rule in trees.iter().flat_map(|tree| &tree.computed) {
        if writer.derived.contains(rule.head.name.text.as_str()) {
            writer.initial(rule.clone());
        }
    }
    writer.made.tree.helpers.append(&mut writer.relations.added);
    Some(writer.made)
}

fn atoms(body: &[Literal]) -> impl Iterator<Item = &Atom> {
    body.iter().flat_map(Literal::atoms)
}

fn argument(kind: TermKind, span: Span) -> Argument {
    Argument::Expr(Expr { kind: ExprKind::Term(kind), span })
}

struct Writer<'t> {
    relations: Relations,
    /// The heads of rules, and all relations that change, except history.
    derived: BTreeSet<&'t str>,
    changing: BTreeSet<&'t str>,
    history: BTreeSet<&'t str>,
    ring: Option<&'t Name>,
    made: Generated,
}

impl<'t> Writer<'t> {
    fn new(trees: &'t [Ast]) -> Self {
        let ([mut derived, mut changing, mut history], mut ring) =
            ([const { BTreeSet::new() }; 3], None);
        for item in trees.iter().flat_map(|tree| &tree.items) {
            match &item.kind {
                ItemKind::Rule(rule) => _ = derived.insert(rule.head.name.text.as_str()),
                ItemKind::Fact(fact) if fact.atom.time.is_some() => {
                    _ = changing.insert(fact.atom.name.text.as_str())
                }
                ItemKind::Declaration(Declaration::Event(names)) => {
                    changing.extend(names.iter().map(|name| &*name.text))
                }
                ItemKind::Declaration(Declaration::History(names)) => {
                    history.extend(names.iter().map(|name| &*name.text))
                }
                ItemKind::Declaration(Declaration::Premise(Premise::Ring(name))) => {
                    ring = ring.or(Some(name))
                }
                _ => {}
            }
        }
        changing.extend(derived.iter().chain(&["restarted"]));
        changing.retain(|name| !history.contains(name));
        Writer {
            relations: Relations::of(trees),
            derived,
            changing,
            history,
            ring,
            made: Generated::default(),
        }
    }

    fn add_rule(&mut self, head: Atom, body: Vec<Literal>, span: Span) {
        self.made.tree.helpers.push(head.name.text.clone());
        let rule = Rule { shorthand: None, head, body, closing_comments: Vec::new() };
        self.made.tree.items.push(item(ItemKind::Rule(Box::new(rule)), span));
    }

    /// Adds a rule whose head has the variables of the positive atoms. Returns the name of the
    /// head.
    fn forbid(&mut self, head: String, body: Vec<Literal>, span: Span) -> String {
        let mut names: Vec<String> = Vec::new();
        for literal in
            body.iter().filter(|literal| matches!(literal.kind, LiteralKind::Positive(_)))
        {
            Visitor(|part: Part<'_>| match part.variable() {
                Some(name) if !names.iter().any(|known| known == name) => {
                    names.push(name.to_string())
                }
                _ => {}
            })
            .literal(&literal.kind);
        }
        let location = (self.relations.first_column && names.is_empty()).then(|| TermKind::from(0));
        let terms = location.into_iter().chain(names.into_iter().map(TermKind::Variable));
        let (name, arguments) =
            (Name { text: head.clone(), span }, terms.map(|kind| argument(kind, span)).collect());
        self.add_rule(
            Atom { exact: false, name, location: None, arguments, time: None, span },
            body,
            span,
        );
        head
    }

    fn lemma(&mut self, mut body: Vec<Literal>, is_observer: &dyn Fn(&str) -> bool, span: Span) {
        let reads_snapshot = atoms(&body)
            .any(|atom| self.changing.contains(&*atom.name.text) && is_observer(&atom.name.text));
        let mut is_eventual = false;
        for literal in &mut body {
            let is_negated = matches!(literal.kind, LiteralKind::Negative(_));
            let (LiteralKind::Positive(atom) | LiteralKind::Negative(atom)) = &mut literal.kind
            else {
                continue;
            };
            let name = atom.name.text.clone();
            is_eventual |=
                is_negated && (self.changing.contains(&*name) || self.history.contains(&*name));
            match (self.relations.arguments(&name), self.ring) {
                (Some(_), _) if is_observer(&name) => {}
                (Some(count), _)
                    if self.changing.contains(&*name) && count == atom.arguments.len() =>
                {
                    atom.name.text = self.seen(&name, count, atom.name.span);
                    atom.exact = false;
                }
                (None, Some(ring)) if name == "between" => atom.name.text = self.between(ring),
                _ => {}
            }
        }
        let head = self.forbid(format!("lemma {}", self.made.lemmas.len() + 1), body, span);
        self.made.lemmas.push((head, span, is_eventual && !reads_snapshot));
    }

    /// Returns the relation that remembers all facts of another one, even if the node restarts.
    fn seen(&mut self, name: &str, count: usize, span: Span) -> String {
        if let Some(seen) = self.made.seen.get(name) {
            return seen.clone();
        }
        let (seen, row) =
            (self.relations.fresh(&format!("{name}_seen")), numbered("X", count).join(", "));
        let read = self.relations.final_value(name);
        let text = format!(
            "{seen}({row}) :- {read}{name}({row}); {seen}({row})@next :- {seen}({row}); durable {seen};"
        );
        self.made.tree.items.extend(plain_at(&text, span));
        self.made.seen.insert(name.to_string(), seen.clone());
        seen
    }

    /// Returns the relation of the triples A, B, C of different nodes for which the ring leads from
    /// A to B before C.
    fn between(&mut self, ring: &Name) -> String {
        if self.made.between.is_none() {
            let (name, at) = (
                self.relations.fresh("between"),
                if self.relations.first_column { "" } else { "#" },
            );
            let text = format!(
                "{name}({at}A, B, C) :- {ring}({at}A, B), {ring}({at}C, _), A != B, B != C, C != A;\n\
                 {name}({at}A, D, C) :- {name}({at}A, B, C), {ring}({at}B, D), D != C;"
            );
            self.made.tree.items.extend(plain_at(&text, ring.span));
            self.made.between = Some(name);
        }
        self.made.between.clone().unwrap_or_default()
    }

    /// Adds the rule of a fact with a body. Each of its atoms gets the location of the others.
    fn initial(&mut self, mut rule: Rule) {
        let (span, mut variables) = (rule.head.span, Variables::default());
        Visitor(|part| variables.see(&part)).rule(&rule);
        if !self.relations.first_column {
            let written = std::iter::once(&rule.head)
                .chain(atoms(&rule.body))
                .find_map(|atom| atom.location.clone());
            let written = written.filter(|at| at.kind != TermKind::Anonymous);
            let at = written.unwrap_or_else(|| Term {
                kind: TermKind::Variable(variables.fresh("Node")),
                span,
            });
            for literal in &mut rule.body {
                if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) = &mut literal.kind
                    && (atom.name.text != "node" || atom.arguments.len() != 1)
                {
                    atom.location = Some(at.clone());
                }
            }
            let (name, arguments) =
                (Name { text: "node".to_string(), span }, vec![argument(at.kind.clone(), span)]);
            let is_node = Atom { exact: false, name, location: None, arguments, time: None, span };
            rule.body.push(Literal {
                kind: LiteralKind::Positive(is_node),
                span,
                leading: Vec::new(),
            });
            rule.head.location = Some(at);
        }
        let name = format!("initial {}", self.made.initial.len() + 1);
        self.made.initial.push((name.clone(), std::mem::replace(&mut rule.head.name.text, name)));
        self.add_rule(Atom { time: None, ..rule.head }, rule.body, span);
    }
}
