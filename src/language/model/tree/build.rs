//! Builds the rules that a shorthand stands for.

use super::{Action, Atom, Clause, ItemKind, Literal, LiteralKind, Location, Relations};
use dedalus::program::{RelationId, RuleOrigin};
use dedalus::source::Span;
use syntax::aspect::Aspect;
use syntax::ast::{Comparator, Term, TermKind};

/// Gives everything that it builds the position of a shorthand.
#[derive(Clone, Copy)]
pub(crate) struct Builder(pub Span);

impl Builder {
    /// Returns an atom at the node of its rule.
    pub(crate) fn atom(self, relation: RelationId, columns: &[TermKind]) -> Atom {
        Atom {
            relation,
            location: Location::Omitted,
            columns: columns.iter().map(|term| term.clone().argument(self.0)).collect(),
            time: None,
            exact: false,
            aspect: Aspect::Plain,
            stamp: None,
            name_span: self.0,
            span: self.0,
        }
    }

    pub(crate) fn compare(self, left: &TermKind, how: Comparator, right: &TermKind) -> Literal {
        let [left, right] = [left, right].map(|term| term.clone().expr(self.0));
        Literal { kind: LiteralKind::Comparison(left, how, right), span: self.0 }
    }

    /// Returns a rule of which the author has written no part.
    pub(crate) fn clause(self, action: Action, head: Atom, body: Vec<Literal>) -> Clause {
        Clause { action, head, body, origin: RuleOrigin::default(), span: self.0, is_valid: true }
    }

    /// Returns `head :- body`.
    pub(crate) fn derive(self, head: Atom, body: impl IntoIterator<Item = Literal>) -> ItemKind {
        ItemKind::Clause(self.clause(Action::Derive, head, Vec::from_iter(body)))
    }

    /// Returns `head@next :- body`.
    pub(crate) fn store(self, head: Atom, body: impl IntoIterator<Item = Literal>) -> ItemKind {
        ItemKind::Clause(self.clause(Action::Store, head, Vec::from_iter(body)))
    }

    /// Returns `r(X̄)@next :- r(X̄)`.
    pub(crate) fn keep(self, relation: RelationId, relations: &Relations) -> ItemKind {
        let any_fact = self.atom(relation, &numbered("X", relations[relation].arity));
        self.store(any_fact.clone(), [any_fact.holds()])
    }

    /// Adds a relation without columns that is true at every running node. Returns it with its
    /// rule, `running(#N) :- N == N`.
    pub(crate) fn running(self, relations: &mut Relations) -> (RelationId, ItemKind) {
        let running = relations.add_internal("running", 0, self.0);
        let node = variable("N");
        let is_node = self.compare(&node, Comparator::Eq, &node);
        (running, self.derive(self.atom(running, &[]).at(&node), [is_node]))
    }
}

impl Atom {
    /// Returns the atom at another node.
    pub(crate) fn at(mut self, node: &TermKind) -> Atom {
        self.location = Location::Named(Term { kind: node.clone(), span: self.span });
        self
    }

    /// Returns the atom with `exact` if its relation merges, so that it reads the final value.
    pub(crate) fn settled(self, relations: &Relations) -> Atom {
        Atom { exact: relations.merges(self.relation), ..self }
    }

    pub(crate) fn holds(self) -> Literal {
        Literal { span: self.span, kind: LiteralKind::Positive(self) }
    }

    pub(crate) fn absent(self) -> Literal {
        Literal { span: self.span, kind: LiteralKind::Negative(self) }
    }
}

pub(crate) fn variable(name: &str) -> TermKind {
    TermKind::Variable(name.to_string())
}

/// Returns `count` variables named after `letter`: `X1`, `X2` and so on, or just `X` for one.
pub(crate) fn numbered(letter: &str, count: usize) -> Vec<TermKind> {
    if count == 1 {
        vec![variable(letter)]
    } else {
        (1..=count).map(|number| variable(&format!("{letter}{number}"))).collect()
    }
}

/// Returns the ways in which a node can lack the fact that `row` describes, whose columns must be
/// variables other than `Y`.
///
/// A negated atom allows only `_` in a column that merges. So such a fact is missing if its cell is
/// empty, or has another value.
pub(crate) fn ways_to_lack(row: Atom, relations: &Relations) -> Vec<Vec<Literal>> {
    let value = match row.columns.last().and_then(|column| column.as_term()) {
        Some(value) if relations.merges(row.relation) => value,
        _ => return vec![vec![row.absent()]],
    };

    let with_value = |value: TermKind| {
        let mut atom = row.clone();
        atom.columns.pop();
        atom.columns.push(value.argument(row.span));
        atom
    };
    let other = variable("Y");
    let differs = Builder(row.span).compare(value, Comparator::Ne, &other);
    vec![
        vec![with_value(TermKind::Anonymous).absent()],
        vec![with_value(other).settled(relations).holds(), differs],
    ]
}
