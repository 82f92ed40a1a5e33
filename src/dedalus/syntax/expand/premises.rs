//! Rules for assumptions, lemmas, stated [`outcomes`], and facts with a body (semantics §1).
//!
//! Each of them becomes an observer rule (one that can read several nodes), so that the resolver
//! checks it like one. The resolver then takes the rules of assumptions and facts out of the
//! program. The rule of a lemma stays, and its head is a property. An atom of a lemma means "in
//! some step", so it reads a helper that remembers all facts:
//!
//! ```text
//! lemma never won(#A, T), won(#B, T), A != B;
//!
//! won_seen(X) :- won(X);   won_seen(X)@next :- won_seen(X);   durable won_seen;
//! lemma 1(A, T, B) :- won_seen(#A, T), won_seen(#B, T), A != B;
//! ```
//!
//! The names of the heads contain a space, so no program can write them.

mod outcomes;

pub(crate) use outcomes::ExpandedOutcome;
pub use outcomes::{EXTRA, MISSING};

use super::names::distinct_variables;
use super::{
    RelationCatalog, VariableNames, generated_item, numbered_variables, own_node, parse_generated,
    term_argument,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{
    Ast, Atom, Declaration, Helper, HelperKind, Item, ItemKind, Literal, LiteralKind, Name,
    Premise, Rule, Term, TermKind, all_items,
};
use std::collections::{BTreeMap, BTreeSet};

/// Returns whether `name` is a head that this module generates, such as `lemma 1`.
pub(crate) fn is_generated_head(name: &str) -> bool {
    let keywords = ["assume", "lemma", "outcome", "initial"];
    name.split_once(' ').is_some_and(|(word, _)| keywords.contains(&word))
}

/// The generated rules, and the names of their heads.
#[derive(Default)]
pub(crate) struct PremiseRules {
    /// The rules, and the relations that they add.
    pub tree: Ast,
    pub assumptions: Vec<ExpandedAssumption>,
    pub lemmas: Vec<ExpandedLemma>,
    pub outcomes: Vec<ExpandedOutcome>,
    /// The facts with a body.
    pub initial: Vec<ExpandedFact>,
    /// For each relation that changes and that a lemma reads, the relation that remembers its
    /// facts.
    pub seen: BTreeMap<String, String>,
    /// The relation for `between`, if a lemma reads it.
    pub between: Option<String>,
}

/// An `assume` declaration about the network or the inputs.
pub(crate) struct ExpandedAssumption {
    pub premise: Premise,
    pub span: Span,
    /// The generated head, such as `assume 1`. Only `assume never` has a rule.
    pub head: Option<String>,
}

/// A `lemma` that searches test.
pub(crate) struct ExpandedLemma {
    /// The generated head, such as `lemma 1`.
    pub head: String,
    pub span: Span,
    /// Whether it is tested like `finally never` instead of `never`.
    pub is_eventual: bool,
}

/// A fact with a body, such as `term(#R, 0)@1 :- replica(R);`.
pub(crate) struct ExpandedFact {
    /// The generated head, such as `initial 1`.
    pub head: String,
    /// The relation that the user wrote, such as `term`.
    pub relation: String,
}

/// Returns the rules for a desugared program, or `None` if it needs none. `is_observer` says
/// whether observer rules derive a relation, and `is_unlocated` whether its facts belong to no
/// node.
pub(crate) fn generate_premise_rules(
    trees: &[Ast],
    is_observer: &dyn Fn(&str) -> bool,
    is_unlocated: &dyn Fn(&str) -> bool,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<PremiseRules> {
    if !all_items(trees).any(needs_rules)
        && trees.iter().all(|tree| tree.facts_with_body.is_empty())
    {
        return None;
    }

    let mut generator = Generator::new(trees);
    for item in all_items(trees) {
        let ItemKind::Declaration(declaration) = &item.kind else { continue };
        match declaration {
            Declaration::Premise(Premise::Never(body)) | Declaration::Lemma(body)
                if generator.mixes_spellings(body) =>
            {
                diagnostics.push(unexpected_hash(item.span));
            }
            Declaration::Premise(premise) => generator.add_assumption(premise, item.span),
            Declaration::Lemma(body) => generator.add_lemma(body.clone(), is_observer, item.span),
            Declaration::Outcomes(outputs) => {
                generator.add_outputs(outputs, is_unlocated, item.span, diagnostics);
            }
            _ => {}
        }
    }
    for rule in trees.iter().flat_map(|tree| &tree.facts_with_body) {
        generator.add_initial_rule(rule.clone());
    }

    generator.output.tree.helpers.append(&mut generator.relations.added);
    Some(generator.output)
}

fn needs_rules(item: &Item) -> bool {
    matches!(
        item.kind,
        ItemKind::Declaration(
            Declaration::Premise(_) | Declaration::Lemma(_) | Declaration::Outcomes(_)
        )
    )
}

fn unexpected_hash(span: Span) -> Diagnostic {
    let message = "this declaration has a location with `#`";
    Diagnostic::at(codes::WRONG_COLUMNS, span, message, "expected no `#`")
        .help("no rule or fact of this program has a `#`, so the first column is the location")
}

fn atoms(body: &[Literal]) -> impl Iterator<Item = &Atom> {
    body.iter().flat_map(Literal::atoms)
}

struct Generator<'t> {
    relations: RelationCatalog,
    /// The relations whose facts may differ between steps, except those in `history`.
    changing: BTreeSet<&'t str>,
    /// The relations declared with `history`, which never forget a fact.
    history: BTreeSet<&'t str>,
    /// The relation of the first `assume ring`.
    ring: Option<&'t Name>,
    output: PremiseRules,
}

impl<'t> Generator<'t> {
    fn new(trees: &'t [Ast]) -> Self {
        let mut changing = BTreeSet::from(["restarted"]);
        let mut history = BTreeSet::new();
        let mut ring = None;
        for item in all_items(trees) {
            match &item.kind {
                ItemKind::Rule(rule) => {
                    changing.insert(rule.head.name.text.as_str());
                }
                ItemKind::Fact(fact) if fact.atom.time.is_some() => {
                    changing.insert(fact.atom.name.text.as_str());
                }
                ItemKind::Declaration(Declaration::Event(names)) => {
                    changing.extend(names.iter().map(|name| name.text.as_str()));
                }
                ItemKind::Declaration(Declaration::History(names)) => {
                    history.extend(names.iter().map(|name| name.text.as_str()));
                }
                ItemKind::Declaration(Declaration::Premise(Premise::Ring(name))) => {
                    ring.get_or_insert(name);
                }
                _ => {}
            }
        }
        changing.retain(|name| !history.contains(name));

        let relations = RelationCatalog::collect(trees);
        Generator { relations, changing, history, ring, output: PremiseRules::default() }
    }

    /// Whether `body` has a `#` although the program uses the first-column spelling.
    fn mixes_spellings(&self, body: &[Literal]) -> bool {
        self.relations.first_column && atoms(body).any(|atom| atom.location.is_some())
    }

    fn add_rule(&mut self, head: Atom, body: Vec<Literal>, span: Span) {
        self.output.tree.helpers.push(Helper { name: head.name.text.clone(), origin: None });
        let rule = Rule { shorthand: None, head, body, closing_comments: Vec::new() };
        self.output.tree.items.push(generated_item(ItemKind::Rule(Box::new(rule)), span));
    }

    /// Adds a rule that derives `name` for each match of a forbidden body. Its columns are the
    /// variables of the positive atoms.
    fn add_violation_rule(&mut self, name: &str, body: Vec<Literal>, span: Span) {
        let positive_atoms = body.iter().filter_map(|literal| match &literal.kind {
            LiteralKind::Positive(atom) => Some(atom),
            _ => None,
        });
        let mut arguments = Vec::new();
        for variable in distinct_variables(positive_atoms) {
            arguments.push(term_argument(TermKind::Variable(variable.to_string()), span));
        }
        if self.relations.first_column && arguments.is_empty() {
            // This spelling has no atoms without columns, so add a dummy location.
            arguments.push(term_argument(TermKind::from(0), span));
        }

        let head = Atom::plain(Name { text: name.to_string(), span }, arguments, span);
        self.add_rule(head, body, span);
    }

    fn add_assumption(&mut self, premise: &Premise, span: Span) {
        let mut head = None;
        if let Premise::Never(body) = premise {
            let name = format!("assume {}", self.output.assumptions.len() + 1);
            self.add_violation_rule(&name, body.clone(), span);
            head = Some(name);
        }
        self.output.assumptions.push(ExpandedAssumption { premise: premise.clone(), span, head });
    }

    fn add_lemma(
        &mut self,
        mut body: Vec<Literal>,
        is_observer: &dyn Fn(&str) -> bool,
        span: Span,
    ) {
        // `notin` means "in no step", which only a whole run can show. But a lemma that reads an
        // observer relation is about one snapshot, where `notin` means "in no step so far".
        let reads_snapshot = atoms(&body).any(|atom| {
            let name = atom.name.text.as_str();
            self.changing.contains(name) && is_observer(name)
        });
        let is_eventual =
            !reads_snapshot && body.iter().any(|literal| self.negates_non_static(literal));

        for literal in &mut body {
            if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) = &mut literal.kind {
                self.redirect_lemma_atom(atom, is_observer);
            }
        }

        let head = format!("lemma {}", self.output.lemmas.len() + 1);
        self.add_violation_rule(&head, body, span);
        self.output.lemmas.push(ExpandedLemma { head, span, is_eventual });
    }

    fn negates_non_static(&self, literal: &Literal) -> bool {
        let LiteralKind::Negative(atom) = &literal.kind else { return false };
        let name = atom.name.text.as_str();
        self.changing.contains(name) || self.history.contains(name)
    }

    /// Makes an atom of a lemma read a helper, if its relation can forget facts or is the built-in
    /// `between`.
    fn redirect_lemma_atom(&mut self, atom: &mut Atom, is_observer: &dyn Fn(&str) -> bool) {
        let name = atom.name.text.as_str();
        if name == "between"
            && let Some(ring) = self.ring
        {
            atom.name.text = self.between_relation(ring);
        } else {
            // No rule or fact need mention a built-in or declared event.
            let arity = self.relations.arity(name).unwrap_or(atom.arguments.len());
            // An atom with the wrong arity keeps its name for the resolver's error.
            if !is_observer(name) && self.changing.contains(name) && arity == atom.arguments.len() {
                atom.name.text = self.seen_relation(name, arity, atom.name.span);
                // The helper has no lattice column, and its own rule reads the final value.
                atom.exact = false;
            }
        }
    }

    /// Returns the helper that remembers all facts of `name`, even if the node restarts. The first
    /// call adds its rules.
    fn seen_relation(&mut self, name: &str, arity: usize, span: Span) -> String {
        if let Some(seen) = self.output.seen.get(name) {
            return seen.clone();
        }

        let seen = self.relations.helper(HelperKind::Property, name, "seen");
        let row = numbered_variables("X", arity).join(", ");
        let exact = self.relations.exact_prefix(name);
        let text = format!(
            "{seen}({row}) :- {exact}{name}({row}); \
             {seen}({row})@next :- {seen}({row}); \
             durable {seen};"
        );
        self.output.tree.items.extend(parse_generated(&text, span));
        self.output.seen.insert(name.to_string(), seen.clone());
        seen
    }

    /// Returns the helper that has the triples A, B, C of different nodes for which the ring leads
    /// from A to B before C. The first call adds its rules.
    fn between_relation(&mut self, ring: &Name) -> String {
        if let Some(name) = &self.output.between {
            return name.clone();
        }

        let name = self.relations.fresh("between");
        let hash = self.relations.location_mark();
        let text = format!(
            "{name}({hash}A, B, C) :- {ring}({hash}A, B), {ring}({hash}C, _), \
                 A != B, B != C, C != A;\n\
             {name}({hash}A, D, C) :- {name}({hash}A, B, C), {ring}({hash}B, D), D != C;"
        );
        self.output.tree.items.extend(parse_generated(&text, ring.span));
        self.output.between = Some(name.clone());
        name
    }

    /// Adds the rule of a fact with a body, under a name such as `initial 1`.
    fn add_initial_rule(&mut self, mut rule: Rule) {
        if !self.relations.first_column {
            make_location_explicit(&mut rule);
        }
        let name = format!("initial {}", self.output.initial.len() + 1);
        let relation = std::mem::replace(&mut rule.head.name.text, name.clone());
        self.output.initial.push(ExpandedFact { head: name, relation });

        let span = rule.head.span;
        self.add_rule(Atom { time: None, ..rule.head }, rule.body, span);
    }
}

/// Writes the same location in each atom of a rule and for each `self`, and requires it to be a
/// node. For example, `p(X)@1 :- q(X);` becomes `p(#Node, X)@1 :- q(#Node, X), node(Node);`.
fn make_location_explicit(rule: &mut Rule) {
    let span = rule.head.span;
    let first_location =
        std::iter::once(&rule.head).chain(atoms(&rule.body)).find_map(own_node::named_location);
    let location = match first_location.cloned() {
        Some(location) if location.kind != TermKind::Anonymous => location,
        _ => Term { kind: TermKind::Variable(VariableNames::of_rule(rule).fresh("Node")), span },
    };

    for literal in &mut rule.body {
        if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) = &mut literal.kind
            && !atom.is_built_in_node()
        {
            atom.location = Some(location.clone());
        }
    }

    let name = Name { text: "node".to_string(), span };
    let is_node = Atom::plain(name, vec![term_argument(location.kind.clone(), span)], span);
    rule.body.push(Literal { kind: LiteralKind::Positive(is_node), span, leading: Vec::new() });
    own_node::substitute(rule, &location.kind);
    rule.head.location = Some(location);
}
