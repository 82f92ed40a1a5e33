//! Lets observer rules read the conditions on one node at the same moment (semantics §3, *The same
//! moment*).
//!
//! A snapshot shows an event as the latest step had it, but a table as that step left it. Suppose
//! that node a receives `commit` and clears `prepared` in the same step. A snapshot then shows
//! `commit` without `prepared`, although no step had this combination. To keep a rule from pairing
//! the two, nodes derive *hidden relations* ([`Program::is_hidden`]), so that a snapshot remains a
//! plain set of facts. No rule of a node reads them, so they change no run.
//!
//! A body that is at a single node moves into a *view*, which that node evaluates in its steps:
//!
//! ```text
//! before:  odd(X) :- token(#N, X), notin owner(#N, _);
//!
//! after:   view(X) :- token(X), notin owner(_);
//!          odd(X) :- view(#N, X);
//! ```
//!
//! In any other body, the atoms at the node of an event read a *copy*, which is an event itself:
//!
//! ```text
//! before:  split() :- commit(#N), prepared(#N), aborted(#M);
//!
//! after:   copy() :- commit(), prepared();
//!          split() :- commit(#N), copy(#N), aborted(#M);
//! ```

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::graph::reachable;
use dedalus::program::RulePart;
use dedalus::program::rule::Comparator;
use dedalus::program::{
    Atom, Condition, Destination, Expr, Head, HeadTerm, Program, Relation, RelationId, Rule,
    RuleKind, Term, VariableId, Visibility, When,
};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// Rewrites the observer rules on which properties depend, and warns about those that can see a
/// fact before a history relation has recorded it.
pub(super) fn align(program: &mut Program, diagnostics: &mut Vec<Diagnostic>) {
    let properties = program.property_relations().collect();
    let mut observed = dependencies(&program.observers, properties, |_| true);
    // The atoms of a lemma mean "in some step", and a stated outcome reads one relation that
    // changes, so neither needs a common moment.
    for property in &program.properties {
        if property.is_lemma() || program.stated_outcome(property.relation).is_some() {
            observed.remove(&property.relation);
        }
    }
    if let Some(between) = program.premises.between {
        observed.remove(&between);
    }
    let needs_alignment =
        |rule: &Rule| rule.kind == RuleKind::Deductive && observed.contains(&rule.head.relation);
    let indices: Vec<usize> = program.observers.iter().positions(needs_alignment).collect();
    if indices.is_empty() {
        return;
    }

    let mut aligner = Aligner {
        visibility: program.visibility(),
        is_static: program.static_relations(),
        copies: BTreeMap::new(),
        program,
    };
    for index in indices {
        let mut rule = aligner.program.observers[index].clone();
        if let Some(node) = aligner.only_node(&rule) {
            if aligner.needs_view(&rule, node) {
                aligner.move_body_to_view(&mut rule, node);
            }
        } else {
            aligner.redirect_to_copies(&mut rule);
            diagnostics.extend(late_history(aligner.program, &rule));
        }
        aligner.program.observers[index] = rule;
    }
}

/// Returns the relations in `roots`, and those on which they depend through deductive rules. The
/// search enters only the relations that `follows` accepts.
fn dependencies(
    rules: &[Rule],
    roots: Vec<RelationId>,
    follows: impl Fn(&RelationId) -> bool,
) -> BTreeSet<RelationId> {
    let mut reads: BTreeMap<RelationId, Vec<RelationId>> = BTreeMap::new();
    for rule in rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        reads.entry(rule.head.relation).or_default().extend(rule.reads().filter(&follows));
    }
    reachable(roots, |relation| reads.remove(&relation).unwrap_or_default())
}

/// What an atom of an observer rule reads, and where.
struct LocatedAtom {
    relation: RelationId,
    location: Term,
    is_negated: bool,
}

/// Returns the atoms of an observer rule, the positive ones first.
fn located_atoms(rule: &Rule) -> Vec<LocatedAtom> {
    let positive = rule.positive.iter().map(|atom| LocatedAtom {
        relation: atom.relation,
        location: atom.terms[0],
        is_negated: false,
    });
    let negative = rule.negative.iter().map(|atom| LocatedAtom {
        relation: atom.relation,
        location: atom.terms[0].to_term(),
        is_negated: true,
    });
    positive.chain(negative).collect()
}

/// Returns the variables that the head of a rule needs from its body, apart from the location.
fn view_columns(rule: &Rule, node: Term) -> Vec<VariableId> {
    let variables = BTreeSet::from_iter(rule.head.variables());
    variables.into_iter().filter(|&it| Term::Variable(it) != node && !rule.is_size(it)).collect()
}

fn head(relation: RelationId, columns: &[VariableId], span: Span) -> Head {
    let terms = columns.iter().map(|&variable| HeadTerm::Expr(Expr::Variable(variable))).collect();
    Head { relation, destination: Destination::Here, terms, span }
}

/// The two kinds of hidden relation.
#[derive(Clone, Copy)]
enum Hidden {
    View,
    CopyOf(RelationId),
}

struct Aligner<'p> {
    program: &'p mut Program,
    visibility: Vec<Visibility>,
    is_static: Vec<bool>,
    /// The results of [`Self::copy`], by its arguments `original` and `guard`.
    copies: BTreeMap<(RelationId, Option<RelationId>), RelationId>,
}

impl Aligner<'_> {
    /// Returns whether this is a relation of the nodes, other than a hidden one, whose facts can
    /// differ between steps.
    fn can_change(&self, relation: RelationId) -> bool {
        !self.program.is_observer(relation)
            && !self.program.is_hidden(relation)
            && !self.is_static[relation]
    }

    /// Returns the location of a body that one node can evaluate by itself.
    fn only_node(&self, rule: &Rule) -> Option<Term> {
        let atoms = located_atoms(rule);
        let node = atoms.first()?.location;
        let is_one_node = match node {
            Term::Constant(_) => true,
            // If only an equation binds the location, it need not be a node.
            Term::Variable(_) => !rule.positive.is_empty(),
            // Two `#_` can be different nodes, and `notin p(#_)` is about all of them.
            Term::Anonymous => atoms.len() == 1 && rule.negative.is_empty(),
        };
        let is_local =
            |atom: &LocatedAtom| atom.location == node && !self.program.is_observer(atom.relation);
        if is_one_node && atoms.iter().all(is_local) { Some(node) } else { None }
    }

    /// Returns whether the matches of a body in a snapshot may differ from what its view would
    /// show.
    fn needs_view(&self, rule: &Rule, node: Term) -> bool {
        // `finally` sees no facts of a crashed node. There, a body of only negations would match,
        // whereas its view is empty.
        if rule.positive.is_empty() {
            return true;
        }

        // The body and its view agree if a snapshot shows the view and all its atoms as of the same
        // moment.
        let changing: Vec<RelationId> =
            rule.reads().filter(|&read| self.can_change(read)).collect();
        let all_shown = |moment| changing.iter().all(|read| self.visibility[*read] == moment);
        if all_shown(Visibility::After) || (all_shown(Visibility::During) && self.has_event(rule)) {
            return false;
        }

        // They also agree if each fact of the view stands for one fact of the only changing atom.
        let columns = view_columns(rule, node);
        let is_retained = |term: &Term| match term {
            Term::Variable(variable) => {
                *term == node || columns.contains(variable) || rule.is_size(*variable)
            }
            Term::Constant(_) => true,
            Term::Anonymous => false,
        };
        let mirrors_one_atom = rule.positive.iter().any(|atom| {
            changing == [atom.relation]
                && !self.program.merges(atom.relation)
                && atom.terms[1..].iter().all(is_retained)
        });
        !mirrors_one_atom
    }

    fn has_event(&self, rule: &Rule) -> bool {
        rule.positive.iter().any(|atom| self.program.is_event(atom.relation))
    }

    fn move_body_to_view(&mut self, rule: &mut Rule, node: Term) {
        let columns = view_columns(rule, node);
        let relation = self.add_relation(columns.len(), Hidden::View, rule.head.span);
        let merges = |relation| self.program.merges(relation);

        // The view is an operational rule, so the location moves out of its atoms.
        let mut view = Rule { head: head(relation, &columns, rule.head.span), ..rule.clone() };
        view.location = if node == Term::Anonymous { None } else { Some(node) };
        for atom in &mut view.positive {
            atom.terms.remove(0);
            // A growing value can only flow into a head that merges. The view does not merge, so it
            // takes the final value.
            if merges(atom.relation) && merges(rule.head.relation) {
                atom.exact = true;
            }
        }
        for atom in &mut view.negative {
            atom.terms.remove(0);
        }
        let body_can_fail = view.exprs().any(Expr::computes) || !view.conditions.is_empty();
        view.can_err = rule.can_err && body_can_fail;

        // The observer rule keeps its head, and reads only the view.
        let terms = std::iter::once(node).chain(columns.into_iter().map(Term::Variable));
        rule.positive = vec![Atom::new(relation, terms, rule.head.span)];
        rule.origin.part = RulePart::Bookkeeping;
        rule.conditions.clear();
        rule.negative.clear();
        let head_can_fail = rule.exprs().any(Expr::computes)
            || rule.head.is_aggregated()
            || merges(rule.head.relation);
        rule.can_err = rule.can_err && head_can_fail;

        if self.has_event(&view) {
            self.program.environment.events.insert(relation);
        }
        self.program.rules.push(view);
    }

    /// Returns whether the only rule of a relation has the condition `N != N` on its location.
    ///
    /// Such a *marker* has no facts, and stands in for an event that the expansion of a `forall`
    /// has moved to another rule. We recognize it by its form, so that the output of
    /// `watershed expand` means the same as its input.
    fn is_marker(&self, relation: RelationId) -> bool {
        let rules = self.program.operational_rules_for(relation);
        let Ok(rule) = rules.exactly_one() else { return false };
        let Some(Term::Variable(node)) = rule.location else { return false };
        let is_node = |side: &Expr| side.variable() == Some(node);
        match &rule.conditions[..] {
            [Condition::Compare { comparator: Comparator::Ne, left, right, .. }] => {
                is_node(left) && is_node(right)
            }
            _ => false,
        }
    }

    /// Makes the atoms at the location of an event read the step of that event. Among the negated
    /// atoms, only a marker counts as an event.
    fn redirect_to_copies(&mut self, rule: &mut Rule) {
        let atoms = located_atoms(rule);
        let events: Vec<&LocatedAtom> = atoms
            .iter()
            .filter(|atom| self.program.is_event(atom.relation))
            .filter(|atom| !atom.is_negated || self.is_marker(atom.relation))
            .collect();

        let span = rule.span;
        for (relation, atom) in rule.reads_mut().zip(&atoms) {
            let Some(event) = events.iter().find(|event| event.location == atom.location) else {
                continue;
            };
            if atom.location != Term::Anonymous
                && self.can_change(*relation)
                && !self.program.is_event(*relation)
            {
                // A marker is always empty, so it cannot guard the copy.
                let guard = if event.is_negated { None } else { Some(event.relation) };
                *relation = self.copy(*relation, guard, span);
            }
        }
    }

    /// Returns an event relation with the facts of `original`. The copy is empty in steps without a
    /// fact of `guard`, so that fewer snapshots differ. This loses nothing, because the rule that
    /// reads the copy also requires `guard`.
    fn copy(&mut self, original: RelationId, guard: Option<RelationId>, span: Span) -> RelationId {
        if let Some(&known) = self.copies.get(&(original, guard)) {
            return known;
        }
        let columns: Vec<VariableId> =
            (0..self.program.relation(original).arity as u32).map(VariableId).collect();
        let relation = self.add_relation(columns.len(), Hidden::CopyOf(original), span);
        let mut positive = Vec::new();
        if let Some(guard) = guard {
            let wildcards =
                std::iter::repeat_n(Term::Anonymous, self.program.relation(guard).arity);
            positive.push(Atom::new(guard, wildcards, span));
        }
        positive.push(Atom::new(original, columns.iter().copied().map(Term::Variable), span));

        let rule = Rule { positive, ..Rule::over_variables(relation, columns.len(), span) };
        self.program.rules.push(rule);
        self.program.environment.events.insert(relation);
        self.copies.insert((original, guard), relation);
        relation
    }

    fn add_relation(&mut self, arity: usize, kind: Hidden, span: Span) -> RelationId {
        let program = &mut *self.program;
        let name = format!("view {}", program.environment.hidden.len() + 1);
        let lattice = match kind {
            Hidden::View => None,
            Hidden::CopyOf(original) => program.relation(original).lattice.clone(),
        };
        let id = program.add_relation(Relation { lattice, ..Relation::derived(name, arity, span) });

        let original = match kind {
            Hidden::View => id,
            Hidden::CopyOf(original) => original,
        };
        program.environment.hidden.insert(id, original);
        id
    }
}

/// Warns if a rule reads a relation and negates the history that records it, as in
/// `leader(#N), notin was_leader(N)`. A snapshot can show the fact one step before history has it.
fn late_history(program: &Program, rule: &Rule) -> Option<Diagnostic> {
    for negated in rule.negative.iter().filter(|atom| program.is_history(atom.relation)) {
        let recorders =
            program.history_rules().filter(|recorder| recorder.head.relation == negated.relation);
        for recorded in recorders.flat_map(|recorder| &recorder.positive) {
            let is_read = rule.positive.iter().any(|atom| may_overlap(atom, recorded));
            if !is_read || !is_shown_early(program, recorded.relation) {
                continue;
            }

            let name = program.source_name(recorded.relation);
            let history = program.source_name(negated.relation);
            let message = format!(
                "this rule can see a fact of `{name}` one step before `{history}` records it"
            );
            let label = "may be one step behind";
            let help =
                "record the event that causes the fact, or ask this question in a history rule";
            let warning = Diagnostic::at(codes::HISTORY_IS_LATE, negated.span, message, label)
                .with_label(recorded.span, "recorded only once a step has the fact");
            return Some(warning.help(help));
        }
    }
    None
}

/// Returns whether two atoms may match the same fact.
fn may_overlap(first: &Atom, second: &Atom) -> bool {
    first.relation == second.relation
        && first.terms.iter().zip(&second.terms).all(|pair| match pair {
            (Term::Constant(left), Term::Constant(right)) => left == right,
            _ => true,
        })
}

/// Returns whether a snapshot can show a fact of this relation that no step has had yet.
fn is_shown_early(program: &Program, relation: RelationId) -> bool {
    if program.is_observer(relation) {
        return false;
    }
    if !program.is_event(relation) {
        return true;
    }

    // An event is shown early only before the first step and after a restart, so the event must
    // come from a given fact or from `restarted`.
    let causes = dependencies(&program.rules, vec![relation], |&read| program.is_event(read));
    causes.into_iter().any(|cause| {
        program.is_edb(cause) || program.given_in_any_instance().contains(&(cause, When::Step(1)))
    })
}
