//! Lets observer rules read the conditions on one node at the same moment (semantics §3, *The same
//! moment*).
//!
//! A snapshot shows an event as the latest step had it, but a table as that step left it. To keep a
//! rule from pairing the two, nodes derive *hidden relations* ([`Program::is_hidden`]), so that a
//! snapshot remains a plain set of facts:
//!
//! ```text
//! odd(X) :- token(#N, X), notin owner(#N, _);           split() :- commit(#N), prepared(#N), aborted(#M);
//!
//! view(X) :- token(X), notin owner(_);                  copy() :- prepared(), commit();
//! odd(X) :- view(#N, X);                                split() :- commit(#N), copy(#N), aborted(#M);
//! ```
//!
//! No rule of a node reads a hidden relation, so they change no run.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::rule::Comparator;
use crate::program::{
    Atom, Condition, Destination, Expr, Head, HeadTerm, NegatedTerm, Program, Promise, Relation,
    RelationId, Rule, RuleKind, Term, VariableId, Visibility, When,
};
use crate::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// Rewrites the observer rules on which properties depend, and warns about those that may be ahead
/// of history.
pub fn align(program: &mut Program, diagnostics: &mut Vec<Diagnostic>) {
    let mut observed = sources(
        &program.observers,
        program.properties.iter().map(|property| property.relation).collect(),
        |_| true,
    );
    let lemmas =
        program.properties.iter().filter(|property| property.promise == Some(Promise::Lemma));
    lemmas
        .map(|lemma| lemma.relation)
        .chain(program.premises.between)
        .for_each(|head| _ = observed.remove(&head));
    let is_wanted =
        |rule: &Rule| rule.kind == RuleKind::Deductive && observed.contains(&rule.head.relation);
    if !program.observers.iter().any(is_wanted) {
        return;
    }
    let mut writer = Writer {
        visibility: program.visibility(),
        is_static: program.static_relations(),
        copies: BTreeMap::new(),
        program,
    };
    for (index, mut rule) in
        writer.program.observers.clone().into_iter().enumerate().filter(|(_, rule)| is_wanted(rule))
    {
        match writer.only_node(&rule) {
            Some(node) if writer.needs_view(&rule, node) => writer.read_view(&mut rule, node),
            Some(_) => {}
            None => {
                writer.read_copies(&mut rule);
                diagnostics.extend(writer.late_history(&rule));
            }
        }
        writer.program.observers[index] = rule;
    }
}

/// Returns the relations in `open`, and those from which deductive rules derive them, as far as
/// `follows` accepts these.
fn sources(
    rules: &[Rule],
    mut open: Vec<RelationId>,
    follows: impl Fn(&RelationId) -> bool,
) -> BTreeSet<RelationId> {
    let mut reads: BTreeMap<RelationId, Vec<RelationId>> = BTreeMap::new();
    for rule in rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        reads.entry(rule.head.relation).or_default().extend(rule.reads().filter(&follows));
    }
    let mut found = BTreeSet::new();
    while let Some(relation) = open.pop() {
        found.insert(relation);
        open.extend(reads.remove(&relation).into_iter().flatten());
    }
    found
}

/// Returns the relation and the location of each atom of an observer rule, the positive ones first.
pub fn atoms(rule: &Rule) -> Vec<(RelationId, Term)> {
    let negated = rule.negative.iter().map(|atom| plain(&atom.terms[0]));
    rule.reads().zip(rule.positive.iter().map(|atom| atom.terms[0]).chain(negated)).collect()
}

/// Returns the bound variable or the constant in a column of a negated atom, or `_` if it has
/// neither.
pub fn plain(term: &NegatedTerm) -> Term {
    match *term {
        NegatedTerm::Expr(Expr::Variable(variable)) => Term::Variable(variable),
        NegatedTerm::Expr(Expr::Constant(value)) => Term::Constant(value),
        _ => Term::Anonymous,
    }
}

/// Returns the variables that a head needs, apart from the location of its body.
fn columns(head: &Head, node: Term) -> Vec<VariableId> {
    let mut variables = BTreeSet::new();
    for term in &head.terms {
        match term {
            HeadTerm::Expr(expr) => variables.extend(expr.variables()),
            HeadTerm::Aggregate(aggregate) => {
                variables.extend(aggregate.keys.iter().chain([&aggregate.variable]))
            }
        }
    }
    variables.into_iter().filter(|&variable| Term::Variable(variable) != node).collect()
}

/// Returns whether two atoms may match the same fact.
fn may_overlap(one: &Atom, other: &Atom) -> bool {
    let differ = |pair: (&Term, &Term)| matches!(pair, (Term::Constant(left), Term::Constant(right)) if left != right);
    one.relation == other.relation && !one.terms.iter().zip(&other.terms).any(differ)
}

fn head(relation: RelationId, columns: &[VariableId], span: Span) -> Head {
    let terms = columns.iter().map(|&variable| HeadTerm::Expr(Expr::Variable(variable))).collect();
    Head { relation, destination: Destination::Here, terms, span }
}

fn atom(relation: RelationId, terms: impl Iterator<Item = Term>, span: Span) -> Atom {
    Atom { relation, terms: terms.collect(), time: None, exact: false, span }
}

struct Writer<'p> {
    program: &'p mut Program,
    visibility: Vec<Visibility>,
    is_static: Vec<bool>,
    /// The copy for each relation and guard.
    copies: BTreeMap<(RelationId, Option<RelationId>), RelationId>,
}

impl Writer<'_> {
    /// Returns whether this is a relation that the program gives its nodes, and whose facts can
    /// differ between steps.
    fn changes(&self, relation: RelationId) -> bool {
        !self.program.relation(relation).observer
            && !self.program.is_hidden(relation)
            && !self.is_static[relation.0 as usize]
    }

    /// Returns the location of a body that one node can evaluate by itself.
    fn only_node(&self, rule: &Rule) -> Option<Term> {
        let atoms = atoms(rule);
        let node = atoms.first()?.1;
        let is_one = match node {
            Term::Constant(_) => true,
            // If only an equation binds the location, it need not be a node.
            Term::Variable(_) => !rule.positive.is_empty(),
            Term::Anonymous => atoms.len() == 1 && rule.negative.is_empty(),
        };
        (is_one
            && atoms.iter().all(|&(read, at)| at == node && !self.program.relation(read).observer))
        .then_some(node)
    }

    /// Returns `false` if the body has the same matches in a snapshot as its view would show.
    ///
    /// That is so if the snapshot shows the view and all its atoms at one moment, or if each fact
    /// of the view stands for one fact of the only atom that changes. A body without a positive
    /// atom differs at a node that `finally` ignores.
    fn needs_view(&self, rule: &Rule, node: Term) -> bool {
        let changing: Vec<RelationId> = rule.reads().filter(|&read| self.changes(read)).collect();
        let are_all =
            |moment| changing.iter().all(|read| self.visibility[read.0 as usize] == moment);
        let columns = columns(&rule.head, node);
        let is_retained = |term: &Term| match term {
            Term::Variable(variable) => *term == node || columns.contains(variable),
            Term::Constant(_) => true,
            Term::Anonymous => false,
        };
        let is_whole = |atom: &Atom| {
            changing == [atom.relation]
                && self.program.relation(atom.relation).lattice.is_none()
                && atom.terms[1..].iter().all(is_retained)
        };
        let is_same =
            are_all(Visibility::After) || are_all(Visibility::During) && self.has_event(rule);
        rule.positive.is_empty() || !is_same && !rule.positive.iter().any(is_whole)
    }

    fn has_event(&self, rule: &Rule) -> bool {
        rule.positive.iter().any(|atom| self.program.is_event(atom.relation))
    }

    /// Moves the body of a rule into a view of its node.
    fn read_view(&mut self, rule: &mut Rule, node: Term) {
        let columns = columns(&rule.head, node);
        let relation = self.add_relation(columns.len(), None, rule.head.span);
        let merges = |relation| self.program.relation(relation).lattice.is_some();
        let mut view = Rule { head: head(relation, &columns, rule.head.span), ..rule.clone() };
        view.location = Some(node).filter(|&node| node != Term::Anonymous);
        view.can_err &= view.exprs().any(Expr::computes) || !view.conditions.is_empty();
        for atom in &mut view.positive {
            atom.terms.remove(0);
            // A value that grows can only flow into a head that merges. The view does not merge, so
            // it takes the final value.
            atom.exact |= merges(atom.relation) && merges(rule.head.relation);
        }
        for atom in &mut view.negative {
            atom.terms.remove(0);
        }
        let terms = std::iter::once(node).chain(columns.into_iter().map(Term::Variable));
        rule.positive = vec![atom(relation, terms, rule.head.span)];
        rule.conditions.clear();
        rule.negative.clear();
        rule.can_err &= rule.exprs().any(Expr::computes)
            || rule.head.is_aggregated()
            || merges(rule.head.relation);
        if self.has_event(&view) {
            self.program.environment.events.insert(relation);
        }
        self.program.rules.push(view);
    }

    /// Returns whether a relation is defined by `N != N` on its location. Such a *marker* has no
    /// facts, and stands in for an event in another part of a `forall`. We go by its rule, so that
    /// the output of `expand` means the same as its input.
    fn is_marker(&self, relation: RelationId) -> bool {
        let mut rules = self.program.rules.iter().filter(|rule| rule.head.relation == relation);
        let is_void = |rule: &Rule| match (&rule.conditions[..], rule.location) {
            (
                [Condition::Compare { comparator: Comparator::Ne, left, right, .. }],
                Some(Term::Variable(node)),
            ) => {
                matches!((left, right), (&Expr::Variable(one), &Expr::Variable(other)) if [one, other] == [node; 2])
            }
            _ => false,
        };
        rules.next().is_some_and(is_void) && rules.next().is_none()
    }

    /// Lets the atoms at the location of an event read the step of that event. Among the negated
    /// atoms, only a marker counts.
    fn read_copies(&mut self, rule: &mut Rule) {
        let atoms = atoms(rule);
        let positives = rule.positive.len();
        let mut events: Vec<usize> =
            (0..atoms.len()).filter(|&at| self.program.is_event(atoms[at].0)).collect();
        events.retain(|&at| at < positives || self.is_marker(atoms[at].0));
        let positive = rule.positive.iter_mut().map(|atom| &mut atom.relation);
        for (read, &(_, node)) in
            positive.chain(rule.negative.iter_mut().map(|atom| &mut atom.relation)).zip(&atoms)
        {
            let Some(&event) = events.iter().find(|&&at| atoms[at].1 == node) else { continue };
            if node != Term::Anonymous && self.changes(*read) && !self.program.is_event(*read) {
                *read = self.copy(*read, (event < positives).then_some(atoms[event].0), rule.span);
            }
        }
    }

    /// Returns an event relation with the facts of `original`. It is empty in steps without a fact
    /// of `guard`, in which the rule that reads it has no match anyway, so that fewer snapshots
    /// differ.
    fn copy(&mut self, original: RelationId, guard: Option<RelationId>, span: Span) -> RelationId {
        if let Some(&known) = self.copies.get(&(original, guard)) {
            return known;
        }
        let columns: Vec<VariableId> =
            (0..self.program.relation(original).arity as u32).map(VariableId).collect();
        let relation = self.add_relation(columns.len(), Some(original), span);
        let any = |guard| {
            atom(
                guard,
                std::iter::repeat_n(Term::Anonymous, self.program.relation(guard).arity),
                span,
            )
        };
        let whole = atom(original, columns.iter().copied().map(Term::Variable), span);
        let rule = Rule {
            kind: RuleKind::Deductive,
            head: head(relation, &columns, span),
            location: None,
            positive: guard.map(any).into_iter().chain([whole]).collect(),
            conditions: Vec::new(),
            negative: Vec::new(),
            variables: (1..=columns.len()).map(|column| format!("X{column}")).collect(),
            can_err: false,
            span,
        };
        self.program.rules.push(rule);
        self.program.environment.events.insert(relation);
        self.copies.insert((original, guard), relation);
        relation
    }

    fn add_relation(
        &mut self,
        arity: usize,
        original: Option<RelationId>,
        span: Span,
    ) -> RelationId {
        let program = &mut *self.program;
        let name = format!("view {}", program.environment.hidden.len() + 1);
        let lattice = original.and_then(|original| program.relation(original).lattice.clone());
        let id = program.add_relation(Relation { lattice, ..Relation::derived(name, arity, span) });
        program.helpers.push(id);
        program.environment.hidden.insert(id, original.unwrap_or(id));
        id
    }

    /// Returns whether a snapshot can show a fact that no step has had yet. For an event, this
    /// happens only before the first step and after a restart, so it must come from a given fact or
    /// from `restarted`.
    fn is_shown_early(&self, relation: RelationId) -> bool {
        let program = &*self.program;
        let is_given = |id| {
            program.relation(id).is_edb()
                || program.given_in_any_instance().any(|one| one == (id, When::Step(1)))
        };
        let causes = || sources(&program.rules, vec![relation], |&read| program.is_event(read));
        !program.relation(relation).observer
            && (!program.is_event(relation) || causes().into_iter().any(is_given))
    }

    /// Warns if a rule compares a relation with the history that records it.
    fn late_history(&self, rule: &Rule) -> Option<Diagnostic> {
        let program = &*self.program;
        rule.negative.iter().filter(|negated| program.is_history(negated.relation)).find_map(
            |negated| {
                let recording = program
                    .history_rules()
                    .filter(|recording| recording.head.relation == negated.relation);
                let is_read =
                    |recorded: &&Atom| rule.positive.iter().any(|atom| may_overlap(atom, recorded));
                let recorded = recording
                    .flat_map(|one| &one.positive)
                    .filter(is_read)
                    .find(|one| self.is_shown_early(one.relation))?;
                let [name, history] =
                    [recorded.relation, negated.relation].map(|id| &program.relation(id).name);
                let message = format!(
                    "this rule can see a fact of `{name}` one step before `{history}` records it"
                );
                let finding = Diagnostic::at(
                    codes::HISTORY_IS_LATE,
                    negated.span,
                    message,
                    "may be one step behind",
                );
                let help =
                    "record the event that causes the fact, or ask this question in a history rule";
                Some(
                    finding
                        .with(recorded.span, "recorded only once a step has the fact")
                        .help(help),
                )
            },
        )
    }
}
