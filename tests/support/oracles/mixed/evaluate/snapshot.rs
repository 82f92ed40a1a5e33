//! What a snapshot shows of a node, and how observer rules read it, by the definition (semantics
//! §3).
//!
//! Besides ordinary facts, a node shows the matches of each body that is at one node, and the facts
//! *during* its latest step that rules read beside an event. Both are stored as facts, with
//! relation numbers beyond those of the program.

use super::{Facts, Instance, Local, apply};
use crate::oracles::mixed::program::{
    Atom, CRASHED, Fact, Literal, NODE, Program, Property, RelationId, Rule, RuleKind, Storage,
    Term,
};

/// `DURING + r` has the facts of the relation `r` during the latest step.
const DURING: RelationId = 1_000;

/// `BODY + i` has the matches of the body of the rule with the index `i`.
const BODY: RelationId = 2_000;

impl Literal {
    pub fn atom(&self) -> Option<&Atom> {
        let (Literal::Positive(atom) | Literal::Exact(atom) | Literal::Negated(atom)) = self else {
            return None;
        };
        Some(atom)
    }

    pub fn atom_mut(&mut self) -> Option<&mut Atom> {
        let (Literal::Positive(atom) | Literal::Exact(atom) | Literal::Negated(atom)) = self else {
            return None;
        };
        Some(atom)
    }
}

impl Rule {
    pub fn atoms(&self) -> impl Iterator<Item = &Atom> {
        self.body.iter().flat_map(Literal::atoms)
    }
}

impl Program {
    /// Returns whether a relation exists only in snapshots, and not in the steps of a node.
    pub fn is_global(&self, relation: RelationId) -> bool {
        relation == CRASHED
            || self.relations[relation].storage == Storage::History
            || self.has_rule(RuleKind::Observer, relation)
    }

    /// Returns whether a relation can hold only when something happens.
    pub fn is_event(&self, relation: RelationId) -> bool {
        let lasts = relation == NODE
            || self.relations[relation].kept
            || self.relations[relation].storage == Storage::Table
            || self.has_rule(RuleKind::Next, relation)
            || self
                .facts
                .iter()
                .any(|given| given.atom.relation == relation && given.step.is_none());
        let deduces =
            |rule: &&Rule| rule.kind == RuleKind::Deductive && rule.head.relation == relation;
        !lasts
            && !self.is_global(relation)
            && self.rules.iter().filter(deduces).all(|rule| self.needs_event(rule))
    }

    fn needs_event(&self, rule: &Rule) -> bool {
        let positive = rule.body.iter().filter(|literal| !matches!(literal, Literal::Negated(_)));
        positive.filter_map(Literal::atom).any(|atom| self.is_event(atom.relation))
    }

    /// Returns the location of a body whose atoms are all at one node.
    pub fn only_node<'r>(&self, rule: &'r Rule) -> Option<&'r Term> {
        let location = &rule.body.iter().find_map(Literal::atom)?.location;
        let is_there = |atom: &Atom| atom.location == *location && !self.is_global(atom.relation);
        (*location != Term::Anonymous && rule.atoms().all(is_there)).then_some(location)
    }
}

/// The observer rules, with the moment at which each atom is read made explicit.
#[derive(Default)]
pub(super) struct Observers {
    /// The bodies that nodes evaluate in their steps.
    views: Vec<Rule>,
    /// The rules that are applied to a snapshot.
    pub rules: Vec<Rule>,
}

impl Observers {
    pub(super) fn new(program: &Program) -> Self {
        let mut observers = Observers::default();
        for (index, rule) in
            program.rules.iter().enumerate().filter(|(_, rule)| rule.kind == RuleKind::Observer)
        {
            let mut body = rule.body.clone();
            if let Some(location) = program.only_node(rule) {
                let plain = |term: &Term| {
                    if let Term::Count(counted) = term { (**counted).clone() } else { term.clone() }
                };
                let terms = rule.head.terms.iter().map(plain).collect();
                let head = Atom { relation: BODY + index, location: location.clone(), terms };
                body = vec![Literal::Positive(head.clone())];
                observers.views.push(Rule { head, ..rule.clone() });
            } else {
                let constants = rule.atoms().map(|atom| &atom.location);
                let constants = constants.filter(|location| matches!(location, Term::Node(_)));
                let mut literals = Vec::from_iter(&mut body);
                read_during(program, &mut literals, constants.cloned().collect(), &[]);
            }
            observers.rules.push(Rule { body, ..rule.clone() });
        }
        observers
    }
}

/// Lets the atoms of a body read *during* at each location where it has an event.
///
/// A location belongs to the outermost body that mentions it outside a nested one, so two nested
/// bodies do not share a local one. `own` has further locations of this body, and `outer` those of
/// the enclosing bodies.
fn read_during(program: &Program, body: &mut [&mut Literal], mut own: Vec<Term>, outer: &[Term]) {
    for atom in body.iter().filter_map(|literal| literal.atom()) {
        own.push(atom.location.clone());
        own.extend(atom.terms.iter().cloned());
    }
    own.retain(|term| *term != Term::Anonymous && !outer.contains(term));

    let mut with_event = Vec::new();
    for atom in body.iter().flat_map(|literal| literal.unnegated()) {
        if own.contains(&atom.location) && program.is_event(atom.relation) {
            with_event.push(atom.location.clone());
        }
    }
    for atom in body.iter_mut().flat_map(|literal| literal.atoms_mut()) {
        if with_event.contains(&atom.location) && !program.is_global(atom.relation) {
            atom.relation += DURING;
        }
    }

    own.extend_from_slice(outer);
    for literal in body {
        let mut nested: Vec<&mut Literal> = match literal {
            Literal::Forall(left, right) => left.iter_mut().chain(right).collect(),
            Literal::Collect(inner) => inner.body.iter_mut().collect(),
            _ => continue,
        };
        read_during(program, &mut nested, Vec::new(), &own);
    }
}

impl Instance<'_> {
    /// Returns what a node shows before its first step, and after a step in which it restarts.
    pub fn shown_at_start(&self, local: &Local) -> Facts {
        self.shown(local, &self.derive(local, Facts::new()), local)
    }

    /// Returns what a node shows after a step from `local` to `next` with the facts `during`, as
    /// far as properties read it.
    pub(super) fn shown(&self, local: &Local, during: &Facts, next: &Local) -> Facts {
        let before = self.derive(local, Facts::new());
        let after = self.derive(next, Facts::new());
        let moments = [&before, during, &after];
        let mut shown = self.merge(select(moments, |fact| self.program.is_event(fact.relation)));
        for view in &self.observers.views {
            let matches = moments.map(|facts| Facts::from_iter(apply(view, facts)));
            shown.extend(select(matches.each_ref(), |_| self.program.needs_event(view)));
        }
        shown.extend(
            during.iter().map(|fact| Fact { relation: DURING + fact.relation, ..fact.clone() }),
        );
        shown.retain(|fact| fact.node == local.node && self.is_observed(fact.relation));
        shown
    }

    fn is_observed(&self, relation: RelationId) -> bool {
        let property =
            self.program.relations.get(relation).and_then(|declared| declared.property.as_ref());
        matches!(property, Some(Property::Finally | Property::FinallyNever | Property::Converge))
            || self
                .observers
                .rules
                .iter()
                .flat_map(Rule::atoms)
                .any(|atom| atom.relation == relation)
    }
}

/// Returns the facts of `after`, except that `during` decides about events and about what an
/// arrival changed.
fn select([before, during, after]: [&Facts; 3], is_event: impl Fn(&Fact) -> bool) -> Facts {
    let changed = before ^ during;
    let is_exception = |fact: &&Fact| is_event(fact) || changed.contains(fact);
    after
        .iter()
        .filter(|fact| !is_exception(fact))
        .chain(during.iter().filter(is_exception))
        .cloned()
        .collect()
}
