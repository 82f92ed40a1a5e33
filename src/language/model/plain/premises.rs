//! Rules for assumptions, lemmas, stated [`outcomes`], and facts with a body (semantics §1).
//!
//! Each of them becomes an observer rule (one that can read several nodes), so that it is
//! checked like one. Lowering then takes the rules of assumptions and facts out of the
//! program. The rule of a lemma stays, and its head is a property. An atom of a lemma means "in
//! some step", so it reads a helper that remembers all facts:
//!
//! ```text
//! lemma never won(#A, T), won(#B, T), A != B;
//!
//! won_seen(X) :- won(X);   won_seen(X)@next :- won_seen(X);   durable won_seen;
//! lemma 1(A, T, B) :- won_seen(#A, T), won_seen(#B, T), A != B;
//! ```

mod outcomes;

use crate::tree::build::{Builder, numbered, variable};
use crate::tree::names::FreshNames;
use crate::tree::visit::{Visit, ordered_variables};
use crate::tree::{
    Action, Atom, Clause, FactRule, ItemKind, Literal, LiteralKind, Tree, atoms, positive_atoms,
};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{
    CheckPart, HelperKind, RelationId, RelationOrigin, RuleOrigin, RulePart, Spelling,
    StatedOutcome,
};
use dedalus::source::Span;
use std::collections::BTreeSet;
use syntax::ast::{Comparator, Declaration, Name, Premise, TermKind};

/// Where the facts of a relation are.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reading {
    /// In the steps of nodes.
    Operational,
    /// In snapshots, at some location.
    Observer,
    /// In snapshots, without a location.
    Unlocated,
}

/// The relations that were generated, and what they are for.
#[derive(Debug, Clone, Default)]
pub(crate) struct PremiseRules {
    /// The head for each `assume never`, in source order.
    pub assumptions: Vec<RelationId>,
    pub lemmas: Vec<EncodedLemma>,
    /// Each stated outcome, with the names on the two sides of its `=`.
    pub outcomes: Vec<(StatedOutcome, Name, Option<Name>)>,
    /// For each fact with a body, its generated head and the written one.
    pub initial: Vec<[RelationId; 2]>,
    /// As in [`Premises::seen`](dedalus::program::Premises::seen).
    pub seen: Vec<(RelationId, RelationId)>,
    /// The relation for `between`, if a lemma reads it.
    pub between: Option<RelationId>,
}

/// A `lemma` that searches test.
#[derive(Debug, Clone)]
pub(crate) struct EncodedLemma {
    pub head: RelationId,
    pub span: Span,
    /// Whether it is tested like `finally never` instead of `never`.
    pub is_eventual: bool,
}

impl PremiseRules {
    /// Returns all places at which it has a relation.
    pub(super) fn relations_mut(&mut self) -> Vec<&mut RelationId> {
        let mut relations = Vec::from_iter(&mut self.assumptions);
        relations.extend(self.lemmas.iter_mut().map(|lemma| &mut lemma.head));
        for (outcome, ..) in &mut self.outcomes {
            let StatedOutcome { output, expected, differences, current, running } = outcome;
            relations.extend([output, differences, current, running].into_iter().chain(expected));
        }
        relations.extend(self.initial.iter_mut().flatten());
        relations.extend(self.seen.iter_mut().flat_map(|(helper, original)| [helper, original]));
        relations.extend(&mut self.between);
        relations
    }
}

/// Returns whether [`encode`] asks for any reading.
pub(super) fn need_readings(tree: &Tree) -> bool {
    tree.items.iter().any(|item| {
        matches!(item.kind, ItemKind::Lemma(_) | ItemKind::Declaration(Declaration::Outcomes(_)))
    })
}

/// Appends the rules to a tree. The items for which they stand stay where they are.
pub(super) fn encode(
    tree: &mut Tree,
    readings: &dyn Fn(RelationId) -> Reading,
    diagnostics: &mut Vec<Diagnostic>,
) -> PremiseRules {
    let is_premise = |kind: &ItemKind| !matches!(kind, ItemKind::Clause(_));
    let items = Vec::from_iter(tree.items.iter().filter(|item| is_premise(&item.kind)).cloned());
    let mut encoder = Encoder::new(tree, readings);

    let mut assumptions = 0;
    for item in &items {
        match &item.kind {
            ItemKind::Assumption(body) => {
                assumptions += 1;
                let name = format!("assume {assumptions}");
                let head = encoder.add_violations(name, body.clone(), item.source);
                encoder.rules.assumptions.push(head);
            }
            ItemKind::Declaration(Declaration::Premise(_)) => assumptions += 1,
            ItemKind::Lemma(body) => encoder.add_lemma(body.clone(), item.source),
            ItemKind::Declaration(Declaration::Outcomes(outputs)) => {
                encoder.add_outputs(outputs, item.source, diagnostics);
            }
            _ => {}
        }
    }
    for item in items {
        if let ItemKind::FactRule(rule @ FactRule { maybe: false, .. }) = item.kind {
            encoder.add_initial_rule(rule);
        }
    }
    encoder.rules
}

struct Encoder<'e> {
    tree: &'e mut Tree,
    readings: &'e dyn Fn(RelationId) -> Reading,
    /// The relations whose facts may differ between steps, except those in `history`.
    changing: BTreeSet<RelationId>,
    /// The relations declared with `history`, which never forget a fact.
    history: BTreeSet<RelationId>,
    /// The name in the first `assume ring`.
    ring: Option<Name>,
    /// The relation that holds at every running node, once an outcome has needed it.
    running: Option<RelationId>,
    rules: PremiseRules,
}

impl<'e> Encoder<'e> {
    fn new(tree: &'e mut Tree, readings: &'e dyn Fn(RelationId) -> Reading) -> Self {
        let relations = &tree.relations;
        let mut history = BTreeSet::new();
        let mut ring = None;
        for declaration in tree.declarations() {
            match declaration {
                Declaration::History(names) => {
                    history.extend(names.iter().filter_map(|name| relations.named(&name.text)));
                }
                Declaration::Premise(Premise::Ring(name)) if ring.is_none() => {
                    ring = Some(name.clone())
                }
                _ => {}
            }
        }

        let mut changing = BTreeSet::from_iter(tree.clauses().map(|clause| clause.head.relation));
        changing.extend(relations.ids().filter(|&id| relations[id].given.are_events()));
        changing.extend(relations.named("restarted"));
        let changing = &changing - &history;
        Encoder {
            tree,
            readings,
            changing,
            history,
            ring,
            running: None,
            rules: PremiseRules::default(),
        }
    }

    /// Adds a head for the written item at `span`.
    fn add_head(&mut self, name: String, arity: usize, span: Span) -> RelationId {
        self.tree.relations.add(name, arity, RelationOrigin::Premise, span)
    }

    /// Adds a rule with a written body.
    fn add_rule(&mut self, head: Atom, body: Vec<Literal>, span: Span) {
        let origin = RuleOrigin::of_part(RulePart::Body);
        let clause = Builder(span).clause(Action::Derive, head, body);
        self.tree.append(span, [ItemKind::Clause(Clause { origin, ..clause })]);
    }

    /// Adds a relation with a fact for each match of a forbidden body. Its columns are the
    /// variables of the positive atoms.
    fn add_violations(&mut self, name: String, body: Vec<Literal>, span: Span) -> RelationId {
        let columns = ordered_variables(positive_atoms(&body));
        let head = self.add_head(name, columns.len(), span);
        self.add_rule(Builder(span).atom(head, &columns), body, span);
        head
    }

    fn is_observer(&self, relation: RelationId) -> bool {
        (self.readings)(relation) != Reading::Operational
    }

    fn add_lemma(&mut self, mut body: Vec<Literal>, span: Span) {
        // `notin` means "in no step", which only a whole run can show. But a lemma that reads an
        // observer relation is about one snapshot, where `notin` means "in no step so far".
        let reads_snapshot = atoms(&body)
            .iter()
            .any(|atom| self.changing.contains(&atom.relation) && self.is_observer(atom.relation));
        let is_eventual = !reads_snapshot && body.iter().any(|it| self.negates_non_static(it));

        for atom in body.iter_mut().filter_map(Literal::atom_mut) {
            self.redirect_lemma_atom(atom, span);
        }
        let head =
            self.add_violations(format!("lemma {}", self.rules.lemmas.len() + 1), body, span);
        self.rules.lemmas.push(EncodedLemma { head, span, is_eventual });
    }

    fn negates_non_static(&self, literal: &Literal) -> bool {
        let LiteralKind::Negative(atom) = &literal.kind else { return false };
        self.changing.contains(&atom.relation) || self.history.contains(&atom.relation)
    }

    /// Makes an atom of the lemma at `source` read a helper, if its relation can forget facts or
    /// is the built-in `between`.
    fn redirect_lemma_atom(&mut self, atom: &mut Atom, source: Span) {
        let relation = atom.relation;
        if self.tree.relations[relation].name == "between" && self.ring.is_some() {
            atom.relation = self.between(atom, source).unwrap_or(relation);
        } else if !self.is_observer(relation) && self.changing.contains(&relation) {
            atom.relation = self.seen(relation, Builder(atom.name_span), source);
            // The helper has no lattice column, and its own rule reads the final value.
            atom.exact = false;
        }
    }

    /// Returns the helper that remembers all facts of a relation, even if the node restarts. The
    /// first call adds its rules.
    fn seen(&mut self, relation: RelationId, build: Builder, source: Span) -> RelationId {
        if let Some(&(seen, _)) = self.rules.seen.iter().find(|(_, known)| *known == relation) {
            return seen;
        }

        let relations = &mut self.tree.relations;
        let row = numbered("X", relations[relation].arity);
        let seen =
            relations.add_helper(HelperKind::Check(CheckPart::Seen), relation, "seen", row.len());
        let holds = build.atom(relation, &row).settled(relations).holds();
        let items = [
            build.derive(build.atom(seen, &row), [holds]),
            build.keep(seen, relations),
            ItemKind::Declaration(Declaration::Durable(vec![relations.name_at(seen, build.0)])),
        ];
        self.tree.append(source, items);
        self.rules.seen.push((seen, relation));
        seen
    }

    /// Returns the helper that has the triples A, B, C of different nodes for which the ring leads
    /// from A to B before C. The first call adds its rules. Returns `None` if the atom or the ring
    /// has another number of columns.
    fn between(&mut self, atom: &Atom, source: Span) -> Option<RelationId> {
        let name = self.ring.as_ref()?;
        let relations = &mut self.tree.relations;
        let ring = relations.named(&name.text).filter(|&ring| relations[ring].arity == 1)?;
        if atom.columns.len() != 2 {
            return None;
        }
        if self.rules.between.is_some() {
            return self.rules.between;
        }

        let build = Builder(name.span);
        let between = relations.add_internal("between", 2, name.span);
        let [a, b, c, d] = &["A", "B", "C", "D"].map(variable);
        let lies = |middle: &TermKind| build.atom(between, &[middle.clone(), c.clone()]).at(a);
        let leads =
            |from, to: &TermKind| build.atom(ring, std::slice::from_ref(to)).at(from).holds();
        let differ = |left, right| build.compare(left, Comparator::Ne, right);

        let first =
            [leads(a, b), leads(c, &TermKind::Anonymous), differ(a, b), differ(b, c), differ(c, a)];
        let further = [lies(b).holds(), leads(b, d), differ(d, c)];
        self.tree.append(source, [build.derive(lies(b), first), build.derive(lies(d), further)]);
        self.rules.between = Some(between);
        Some(between)
    }

    /// Adds the rule of a fact with a body, under a name such as `initial 1`.
    fn add_initial_rule(&mut self, mut rule: FactRule) {
        if self.tree.spelling == Spelling::Hash {
            let node = self.tree.relations.node(rule.head.span);
            make_location_explicit(&mut rule, node);
        }

        let FactRule { head, body, .. } = rule;
        let name = format!("initial {}", self.rules.initial.len() + 1);
        let relation = self.add_head(name, head.columns.len(), head.span);
        self.rules.initial.push([relation, head.relation]);
        let span = head.span;
        self.add_rule(Atom { relation, time: None, ..head }, body, span);
    }
}

/// Writes the same location in each atom of a rule and for each `self`, and requires it to be a
/// node. For example, `p(X)@1 :- q(X);` becomes `p(#Node, X)@1 :- q(#Node, X), node(Node);`.
fn make_location_explicit(rule: &mut FactRule, built_in_node: RelationId) {
    let mut all_atoms = std::iter::once(&rule.head).chain(atoms(&rule.body));
    let location = match all_atoms.find_map(|atom| atom.location.term()) {
        Some(location) if *location != TermKind::Anonymous => location.clone(),
        _ => FreshNames::of_variables(rule.variables()).variable("Node"),
    };

    let in_body = rule.body.iter_mut().filter_map(Literal::atom_mut);
    for atom in in_body.filter(|atom| atom.relation != built_in_node).chain([&mut rule.head]) {
        atom.set_location(location.clone());
    }
    let is_node = Builder(rule.head.span).atom(built_in_node, std::slice::from_ref(&location));
    rule.body.push(is_node.holds());
    rule.substitute(&TermKind::OwnNode, &location);
}
