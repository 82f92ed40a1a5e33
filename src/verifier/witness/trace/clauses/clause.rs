//! A single rule as the user wrote it, with an explicit location in every atom.

use super::Literal;
use crate::provenance::FactPattern;
use crate::provenance::rules::evaluate;
use crate::trace::facts::{Located, Relations};
use crate::trace::preference::move_to_front;
use dedalus::program::{
    ConnectionPart, Destination, Expr, Fact, Program, RelationId, Rule, RuleKind, RulePart,
    TableUpdate, Term, Value, VariableId,
};
use dedalus::source::Span;
use semantics::eval::naive::{Binding, add_member, matches_term, row_of_group};

/// What a clause does with its head.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// Makes it true in the same step.
    Derive,
    /// Stores it for the next step.
    Write,
    /// Deletes a row, or cancels a timer.
    Delete,
    /// Sends a message, or sets a timer.
    Send,
}

/// A rule as the user wrote it.
pub(crate) struct Clause {
    pub action: Action,
    /// The relation of the head.
    pub target: RelationId,
    /// The columns of the head, starting with its location. `None` stands for an aggregate, a
    /// column that the rule does not mention, or the destination of a broadcast.
    head: Vec<Option<Expr>>,
    /// The node that evaluates it, unless it reads a snapshot.
    node: Option<Term>,
    /// The trigger, which is the atom of the event to which the rule reacts, comes first. The other
    /// literals, its guards, follow in the order of the text, as far as their variables allow.
    pub body: Vec<Literal>,
    /// The names of the variables, by [`VariableId`].
    pub variables: Vec<String>,
    /// Whether one fact results from many matches, through an aggregate or a lattice merge.
    pub combines_matches: bool,
    /// The rule, if its head has aggregates.
    aggregating_rule: Option<Rule>,
    /// Whether the user has written its literals, unlike those that check a `converge` or a `key`.
    pub is_quotable: bool,
    pub span: Span,
}

impl Clause {
    /// Converts a rule that a single node evaluates, adding that node to each atom.
    pub(super) fn local(program: &Program, rule: &Rule) -> Clause {
        let mut rule = rule.clone();
        let node = rule.node_term();
        rule.variables.push("_".to_string());
        rule.location = Some(node);

        rule.locate_atoms(node);

        let destination = match &rule.head.destination {
            Destination::Here => node.to_expr(),
            Destination::At(expr) => Some(expr.clone()),
            Destination::Everywhere => None,
        };
        let mut clause = Clause::from_located(program, rule);
        clause.head.insert(0, destination);
        clause
    }

    /// Converts a rule whose atoms already have locations, as those of an observer do.
    pub(super) fn from_located(program: &Program, rule: Rule) -> Clause {
        let mut body: Vec<Literal> = rule.positive.iter().cloned().map(Literal::Positive).collect();
        body.extend(rule.conditions.iter().map(|condition| Literal::test(&rule, condition)));
        body.extend(rule.negative.iter().cloned().map(Literal::Negative));

        let action = match rule.kind {
            RuleKind::Deductive => Action::Derive,
            RuleKind::Inductive => Action::Write,
            RuleKind::Async => Action::Send,
        };
        let target = rule.head.relation;
        let has_aggregate = rule.head.is_aggregated();
        Clause {
            action,
            target,
            head: rule.head.terms.iter().map(|term| term.expr().cloned()).collect(),
            node: rule.location,
            body,
            combines_matches: has_aggregate || program.merges(target),
            aggregating_rule: if has_aggregate { Some(rule.clone()) } else { None },
            variables: rule.variables,
            is_quotable: rule.origin.part != RulePart::Bookkeeping,
            span: rule.span,
        }
    }

    /// Turns the rule for a generated cancellation back into `delete timer(…)`. The generated head
    /// has only these `columns` of the timer.
    pub(super) fn into_cancellation(
        self,
        program: &Program,
        timer: RelationId,
        columns: &[usize],
    ) -> Clause {
        let mut head = vec![None; 1 + program.relation(timer).arity];
        head[0] = self.head[0].clone();
        for (column, value) in columns.iter().zip(&self.head[1..]) {
            head[1 + column] = value.clone();
        }
        Clause { action: Action::Delete, target: timer, head, ..self }
    }

    /// A write to a table, a `once` rule and a send on a connection all derive a generated
    /// relation, the helper. This gives such a clause the head that the user wrote.
    pub(super) fn restore_head(&mut self, program: &Program) {
        let helper = self.target;
        if let Some((table, change)) = program.table_update(helper) {
            if let TableUpdate::Column(skipped) = change {
                // The helper has only the key and the new value. Move that value to its column.
                let last = self.head.len() - 1;
                self.head.splice(last..last, vec![None; skipped]);
            }
            self.head.resize(1 + program.relation(table).arity, None);
            self.target = table;
            self.action =
                if change == TableUpdate::Deletion { Action::Delete } else { Action::Write };
        }

        let sends_helper =
            |rule: &&Rule| program.sends_once(rule) && rule.positive[0].relation == helper;
        if let Some(rule) = program.rules.iter().find(sends_helper) {
            // Take the head of the sending rule, and replace each variable by the expression that
            // this clause passes to it through the helper.
            let sending = Clause::local(program, rule);
            let substitute = |expr: Option<Expr>| match (&expr, &sending.body[0]) {
                (Some(Expr::Variable(variable)), Literal::Positive(atom)) => {
                    let variable = Term::Variable(*variable);
                    let column = atom.terms.iter().position(|term| *term == variable)?;
                    self.head[column].clone()
                }
                _ => expr,
            };
            self.head = sending.head.into_iter().map(substitute).collect();
            self.target = sending.target;
            self.action = Action::Send;
        }

        let part = program.connection_part(self.target);
        if let Some(ConnectionPart::Outbox | ConnectionPart::TimerSet) = part {
            if part == Some(ConnectionPart::Outbox) {
                // The first column is the addressee.
                self.head.remove(0);
            }
            self.target = program.source_relation(self.target);
            self.action = Action::Send;
        }
    }

    /// Establishes the order that [`Clause::body`] describes.
    pub(super) fn sort_body(&mut self, program: &Program, events: &Relations) {
        let mut remaining = std::mem::take(&mut self.body);
        remaining.sort_by_key(|literal| literal.span().start);
        move_to_front(&mut remaining, |literal| literal.needs(events));

        let mut bound = Vec::new();
        if let Some(Term::Variable(node)) = self.node {
            bound.push(node);
        }
        while !remaining.is_empty() {
            // A comprehension goes early only if a condition needs the variables that it binds.
            let ready = (0..remaining.len()).filter(|&index| remaining[index].is_ready(&bound));
            let best = ready
                .min_by_key(|&index| is_early_comprehension(program, &remaining[index], &bound));
            let next = remaining.remove(best.unwrap_or(0));
            bound.extend(next.binds());
            self.body.push(next);
        }
    }

    /// Unifies the head with `wanted`, and the evaluating node with `node` if that is given.
    /// Returns the binding from which to solve the body, or `None` on a conflict. Computed columns
    /// such as `X + 1` are ignored.
    pub(crate) fn unify_head(&self, wanted: &FactPattern, node: Option<Value>) -> Option<Binding> {
        let mut binding = vec![None; self.variables.len()];
        let columns = self.head.iter().map(as_term).zip(wanted.values.iter().copied());
        for (term, value) in columns.chain([(self.node, node)]) {
            if let (Some(term), Some(value)) = (term, value)
                && !matches_term(term, value, &mut binding)
            {
                return None;
            }
        }
        Some(binding)
    }

    /// Extends a binding by each node that could evaluate the clause, if a literal needs that node.
    pub(super) fn at_each_node(
        &self,
        program: &Program,
        literal: &Literal,
        binding: &Binding,
    ) -> Vec<Binding> {
        let node = match self.node {
            Some(node) if !literal.can_evaluate(binding) => node,
            _ => return vec![binding.clone()],
        };
        let at_node = |&value: &Value| {
            let mut extended = binding.clone();
            matches_term(node, value, &mut extended).then_some(extended)
        };
        program.nodes.iter().filter_map(at_node).collect()
    }

    /// Returns its head, as far as the variables are bound.
    pub(crate) fn head(&self, binding: &Binding) -> FactPattern {
        let values = self.head.iter().map(|expr| evaluate(expr.as_ref()?, binding)).collect();
        FactPattern { relation: self.target, values, equal: Vec::new() }
    }

    /// Whether `fact` has the values that the aggregates take over the matches in `group`. This is
    /// trivially true without aggregates.
    pub(crate) fn aggregates_to(&self, group: &[Binding], fact: &Fact) -> bool {
        let Some(rule) = &self.aggregating_rule else { return true };
        let mut members = Vec::new();
        for binding in group {
            add_member(rule, binding, &mut members);
        }

        let is_in_fact = |aggregate: &Value| {
            let mut columns = self.head.iter().zip(&fact.values);
            columns.any(|(expr, value)| expr.is_none() && value == aggregate)
        };
        let no_key_columns = &[];
        row_of_group(rule, no_key_columns, &members)
            .is_ok_and(|aggregates| aggregates.iter().all(is_in_fact))
    }

    /// Replaces the aggregated columns of a fact by wildcards. Returns `None` if the head has no
    /// aggregate.
    pub(crate) fn group_of(&self, fact: &Fact) -> Option<FactPattern> {
        self.aggregating_rule.as_ref()?;
        let mut values = vec![Some(fact.location())];
        for (&value, expr) in fact.values.iter().zip(&self.head).skip(1) {
            values.push(if expr.is_some() { Some(value) } else { None });
        }
        Some(FactPattern { values, ..FactPattern::from_fact(fact) })
    }

    /// Whether it reads a snapshot of all nodes, instead of the facts of one step.
    pub(crate) fn observes(&self) -> bool {
        self.node.is_none()
    }

    /// Whether it only sends its trigger to its own node again, as in `tick()@async :- tick()`.
    pub(super) fn resends_to_itself(&self) -> bool {
        let is_local = self.node.is_some() && as_term(&self.head[0]) == self.node;
        let is_copy = self.body.len() == 1
            && self.head[1..].iter().all(|column| matches!(column, Some(Expr::Variable(_))));
        self.action == Action::Send && self.reads().eq([self.target]) && is_copy && is_local
    }

    /// Whether it copies a fact to the next step, as in `p(X)@next :- p(X), notin gone(X)`.
    pub(crate) fn is_carrying(&self) -> bool {
        let is_copied = |(term, column): (&Term, &Option<Expr>)| as_term(column) == Some(*term);
        let is_head = |literal: &Literal| match literal {
            Literal::Positive(atom) => {
                atom.relation == self.target && atom.terms.iter().zip(&self.head).all(is_copied)
            }
            _ => false,
        };
        self.action == Action::Write && self.body.iter().any(is_head)
    }

    /// Whether it has a comparison or a negation.
    pub(crate) fn has_test(&self) -> bool {
        !self.body.iter().all(Literal::is_positive)
    }

    /// Iterates over the relations of its positive and negated atoms.
    pub(crate) fn reads(&self) -> impl Iterator<Item = RelationId> {
        self.body.iter().filter_map(Literal::relation)
    }

    pub(crate) fn positive_atoms(&self) -> impl Iterator<Item = &Literal> {
        self.body.iter().filter(|literal| literal.is_positive())
    }

    /// Whether it has a positive atom of one of these relations.
    pub(crate) fn needs(&self, relations: &Relations) -> bool {
        self.body.iter().any(|literal| literal.needs(relations))
    }
}

/// Whether a literal reads the value of a comprehension, although the variables that it shares with
/// the body are not all `bound` yet. It could then fail in place of the atom that binds them.
fn is_early_comprehension(program: &Program, literal: &Literal, bound: &[VariableId]) -> bool {
    let Literal::Positive(atom) = literal else { return false };
    let is_unbound = |term: &Term| matches!(term, Term::Variable(id) if !bound.contains(id));
    program.is_comprehension_value(atom.relation) && atom.terms.iter().rev().skip(1).any(is_unbound)
}

/// Converts a column of a head, if it is a plain constant or variable.
fn as_term(column: &Option<Expr>) -> Option<Term> {
    match column {
        Some(Expr::Constant(value)) => Some(Term::Constant(*value)),
        Some(Expr::Variable(variable)) => Some(Term::Variable(*variable)),
        _ => None,
    }
}
