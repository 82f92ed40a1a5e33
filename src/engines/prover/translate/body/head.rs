//! Translates the head of a rule, and adds the finished clauses.
//!
//! An aggregate needs two helpers. For example, `votes(B, count<N>) :- vote(B, N)` becomes
//!
//! ```text
//! votes.of(B, N) :- vote(B, N);
//! votes(K, Result) :- votes.result(K, Result);
//! ```
//!
//! `votes.result` has no clause, because the axioms about aggregates relate it to `votes.of`.

use super::{ClauseBuilder, TypedTerm, Viewpoint, split_terms_and_classes};
use crate::translate::Translator;
use crate::translate::operations::{arguments_of, bottom, membership};
use crate::translate::rules::{
    AggregateKind, ClauseAtom, ClauseLiteral, NormalClause, PredicateId, PredicateKind, TimeDomain,
    escaped, predicate_of,
};
use crate::translate::sorts::{ClassIndex, NODES};
use crate::translate::untranslated::TranslationError;
use dedalus::program::rule::AggregateFunction;
use dedalus::program::{Aggregate, ConnectionPart, Destination, Expr, HeadTerm, RuleKind};
use smt::terms::{SmtTerm, Sort};

/// An aggregate in a head.
struct AggregateColumn<'r> {
    /// Its index among the columns of the head's predicate.
    index: usize,
    aggregate: &'r Aggregate,
    class: ClassIndex,
}

impl ClauseBuilder<'_, '_> {
    /// Adds the clauses that derive the head from the body. With `step`, they apply only in the
    /// step with this number.
    pub(crate) fn add_clauses(
        mut self,
        kind: RuleKind,
        step: Option<u64>,
    ) -> Result<(), TranslationError> {
        let mut arguments = self.head_arguments(step)?;
        let copied_atom = self.find_copied_lattice_atom(&arguments);
        self.literals.extend(self.restart_guard.take());

        let rows = if let Some(index) = copied_atom {
            self.copy_parts(index, &mut arguments);
            vec![arguments]
        } else if matches!(self.head_kind(), PredicateKind::Aggregate(AggregateKind::Collection, _))
        {
            self.split_into_elements(arguments)
        } else {
            if let Some(value) = arguments.last() {
                self.exclude_bottom(value.clone());
            }
            vec![arguments]
        };

        let predicate = self.translator.head_predicate(self.rule.head.relation);
        for arguments in rows {
            self.translator.rules.clauses.push(NormalClause {
                head: ClauseAtom { predicate, arguments },
                kind,
                location: self.location.clone(),
                step,
                body: self.literals.clone(),
                span: Some(self.rule.span),
            });
        }
        Ok(())
    }

    /// Returns the kind of the head's relation, which for a lattice relation is usually an
    /// aggregate of its *parts*: the values or set elements that are merged into it.
    fn head_kind(&self) -> PredicateKind {
        self.translator.rules.predicates[predicate_of(self.rule.head.relation)].kind
    }

    /// Translates the columns of the head, including its location and its aggregates.
    fn head_arguments(&mut self, step: Option<u64>) -> Result<Vec<SmtTerm>, TranslationError> {
        let head = &self.rule.head;
        let mut terms = head.terms.iter().zip(self.term_classes(head.relation));
        if self.translator.program.is_unlocated(head.relation) {
            // Skip the dummy location.
            terms.next();
        }

        let mut plain = Vec::new();
        let mut aggregates = Vec::new();
        if self.viewpoint == Viewpoint::Node {
            plain.push(TypedTerm { term: self.destination()?, class: NODES });
        }
        for (term, class) in terms {
            match term {
                HeadTerm::Expr(expr) => {
                    plain.push(TypedTerm { term: self.expression(expr, class)?, class })
                }
                HeadTerm::Aggregate(aggregate) => {
                    let index = plain.len() + aggregates.len();
                    aggregates.push(AggregateColumn { index, aggregate, class });
                }
            }
        }

        // A fact with a body is written like an observer rule, but holds in a step of its node.
        if step.is_some() && self.viewpoint == Viewpoint::Observer {
            self.location = Some(plain[0].term.clone());
        }
        if aggregates.is_empty() {
            Ok(plain.into_iter().map(|column| column.term).collect())
        } else {
            Ok(self.replace_body_by_aggregates(plain, &aggregates))
        }
    }

    /// Returns the node at which the head holds. For a broadcast, the body gets a literal that
    /// ranges over all nodes.
    fn destination(&mut self) -> Result<SmtTerm, TranslationError> {
        Ok(match &self.rule.head.destination {
            Destination::At(expr) => self.expression(expr, NODES)?,
            Destination::Everywhere => {
                let addressee = self.fresh_variable("To", NODES);
                self.literals.push(self.translator.node_literal(&addressee));
                addressee
            }
            Destination::Here => {
                self.location.clone().expect("internal error: a rule of a node without a place")
            }
        })
    }

    /// Turns a row that ends with a set into rows for its elements. `r({X, Y})` gives `r.part(X)`
    /// and `r.part(Y)`, whereas `r(S)` gives `r.part(E)` and adds `E in S` to the body.
    fn split_into_elements(&mut self, mut row: Vec<SmtTerm>) -> Vec<Vec<SmtTerm>> {
        let set = row.pop().expect("internal error: a lattice relation without columns");
        let row_with = |element: &SmtTerm| row.iter().chain([element]).cloned().collect();
        let elements = arguments_of("set", &set);
        if let Some(elements @ [_, ..]) = elements {
            return elements.iter().map(row_with).collect();
        }

        let parts = self.translator.head_predicate(self.rule.head.relation);
        let element_class = self.translator.rules[parts].classes[row.len()];
        let element = self.fresh_variable("E", element_class);
        // Even `{}` gets a clause, because that tells whether nodes store the relation.
        let never = ClauseLiteral::Test(SmtTerm::any([]));
        self.literals.push(if elements.is_some() {
            never
        } else {
            membership(element.clone(), set)
        });
        vec![row_with(&element)]
    }

    /// If the head is a lattice relation, requires that its value is not ⊥, which yields no fact.
    /// Even a value that comes from an input can be `{}`.
    fn exclude_bottom(&mut self, value: SmtTerm) {
        let head = &self.rule.head;
        if !self.translator.program.merges(head.relation) {
            return;
        }
        let is_scalar = match head.terms.last() {
            Some(HeadTerm::Expr(Expr::Constant(constant))) => constant.compound().is_none(),
            Some(HeadTerm::Expr(expr)) => expr.is_arithmetic(),
            _ => false,
        };

        if let PredicateKind::Aggregate(AggregateKind::Join(lattice), _) = self.head_kind() {
            let is_fact = SmtTerm::apply(format!("is-fact!{lattice}"), vec![value], Sort::Bool);
            self.literals.push(ClauseLiteral::Test(is_fact));
        } else if !is_scalar {
            self.literals.push(ClauseLiteral::Test(bottom(value.sort()).equals(value).negated()));
        }
    }

    /// Recognizes a rule such as `gossip(#P, S)@async :- state(S), peer(P)`, which copies a value
    /// between relations with the same lattice, and uses it for nothing else. Returns the index of
    /// the literal that supplies the value.
    fn find_copied_lattice_atom(&self, head_row: &[SmtTerm]) -> Option<usize> {
        let value = head_row.last()?;
        if self.viewpoint == Viewpoint::Observer || !value.is_variable() {
            return None;
        }
        if self.sends_whole_values() {
            return None;
        }
        let index = self.literals.iter().position(|literal| {
            literal.positive_atom().is_some_and(|atom| atom.arguments.last() == Some(value))
        })?;

        let Translator { program, rules, .. } = &*self.translator;
        let source = self.literals[index].predicate()?;
        let parts = rules[source].members()?;
        let head_lattice = &program.relation(self.rule.head.relation).lattice;
        let has_same_lattice =
            rules[parts].is_part && program.relations[source].lattice == *head_lattice;
        // The two occurrences are those in the atom and in the head.
        if has_same_lattice && self.count_occurrences(value, head_row) == 2 {
            Some(index)
        } else {
            None
        }
    }

    /// Whether the rule sends a message of which a lemma reads the values as they are derived. On
    /// its way to a connection, these are the parts of the outbox, which are passed on one by one.
    fn sends_whole_values(&self) -> bool {
        let program = self.translator.program;
        let head = self.rule.head.relation;
        let is_outbox = |id| program.connection_part(id) == Some(ConnectionPart::Outbox);
        if is_outbox(head) {
            return self.translator.needs_whole_values(program.source_relation(head));
        }
        self.rule.kind == RuleKind::Async
            && !self.rule.reads().any(is_outbox)
            && self.translator.needs_whole_values(head)
    }

    fn count_occurrences(&self, variable: &SmtTerm, head_row: &[SmtTerm]) -> usize {
        let body_terms = self.literals.iter().flat_map(ClauseLiteral::terms);
        let mut count = 0;
        for term in body_terms.chain(head_row).chain(&self.location) {
            term.visit(&mut |subterm| {
                if subterm == variable {
                    count += 1;
                }
            });
        }
        count
    }

    /// Replaces the merged value by a part, in the head and in the literal that
    /// [`Self::find_copied_lattice_atom`] has found.
    fn copy_parts(&mut self, literal: usize, head_row: &mut [SmtTerm]) {
        let mut atom =
            self.literals[literal].atom().expect("internal error: no atom to copy").clone();
        atom.predicate = self.translator.rules.head_predicate(atom.predicate);

        let classes = &self.translator.rules[atom.predicate].classes;
        let part_class = classes[classes.len() - 1];
        let part = self.fresh_variable("Part", part_class);
        for row in [&mut atom.arguments[..], head_row] {
            row[row.len() - 1] = part.clone();
        }
        self.literals[literal] = ClauseLiteral::Positive(atom);
    }

    /// Moves the body into helpers, and replaces it by an atom for the result of each aggregate.
    /// `plain` has the other columns of the head. Returns all columns of the new head.
    fn replace_body_by_aggregates(
        &mut self,
        plain: Vec<TypedTerm>,
        aggregates: &[AggregateColumn<'_>],
    ) -> Vec<SmtTerm> {
        // The key of a group consists of the node and the distinct plain columns. The new body
        // names these columns by variables, since it cannot evaluate their expressions.
        let mut key = Vec::new();
        let mut key_variables = Vec::new();
        if let Some(node) = &self.location {
            key.push(TypedTerm { term: node.clone(), class: NODES });
            key_variables.push(node.clone());
        }
        let mut head_row = Vec::new();
        for column in plain {
            if let Some(index) = key.iter().position(|known| known.term == column.term) {
                head_row.push(key_variables[index].clone());
            } else {
                let variable = self.fresh_variable("K", column.class);
                key.push(column);
                key_variables.push(variable.clone());
                head_row.push(variable);
            }
        }

        let body = std::mem::take(&mut self.literals);
        for column in aggregates {
            let predicate = self.declare_aggregate(column, &key, &body);
            let result = self.fresh_variable("Result", column.class);
            let arguments = key_variables.iter().chain([&result]).cloned().collect();
            self.literals.push(ClauseLiteral::Positive(ClauseAtom { predicate, arguments }));
            head_row.insert(column.index, result);
        }
        head_row
    }

    /// Adds the helpers for the members and for the result of an aggregate, and returns the latter.
    fn declare_aggregate(
        &mut self,
        column: &AggregateColumn<'_>,
        key: &[TypedTerm],
        body: &[ClauseLiteral],
    ) -> PredicateId {
        let aggregate = column.aggregate;
        let function = match aggregate.function {
            AggregateFunction::Count => AggregateKind::Count,
            AggregateFunction::Sum => AggregateKind::Sum,
            AggregateFunction::Min => AggregateKind::Least,
            AggregateFunction::Max => AggregateKind::Greatest,
        };

        let value = self.binding(aggregate.variable).clone();
        if function != AggregateKind::Count {
            self.translator.classes.unify(column.class, value.class);
        }
        let mut member_row = key.to_vec();
        member_row.push(value);
        if matches!(function, AggregateKind::Least | AggregateKind::Greatest) {
            self.translator.classes.mark_ordered(column.class);
        } else {
            self.translator.classes.mark_numeric(column.class);
            // In `sum<W; N>`, equal values of W count separately if their N differs.
            for &variable in &aggregate.keys {
                member_row.push(self.binding(variable).clone());
            }
        }

        let translator = &mut *self.translator;
        let is_static =
            body.iter().all(|literal| translator.rules.time_of(literal) == TimeDomain::Static);
        let time = if self.time == TimeDomain::Local && is_static {
            TimeDomain::Static
        } else {
            self.time
        };
        let is_located = self.location.is_some();
        let name = escaped(&translator.program.relation(self.rule.head.relation).name);

        let (arguments, classes) = split_terms_and_classes(member_row);
        let members = translator.add_predicate(
            &format!("{name}.of"),
            time,
            is_located,
            PredicateKind::Derived,
            classes,
        );
        let head = ClauseAtom { predicate: members, arguments };
        let clause = NormalClause::deductive(head, self.location.clone(), body.to_vec());
        translator.rules.clauses.push(NormalClause { span: Some(self.rule.span), ..clause });

        let kind = PredicateKind::Aggregate(function, members);
        let classes = key.iter().map(|field| field.class).chain([column.class]).collect();
        translator.add_predicate(&format!("{name}.result"), time, is_located, kind, classes)
    }
}
