//! Resolves the head of a rule: its columns, its aggregates and its destination.

use super::body::RuleResolver;
use super::safety::ConditionOrder;
use crate::plain::location::unclear_head_location;
use crate::plain::observers::RuleRole;
use crate::tree::{Clause, Location};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::program::{
    Aggregate, Destination, Expr, HeadTerm, RuleKind, Spelling, Term, VariableId,
};
use dedalus::source::Span;
use syntax::ast::{Argument, Name, TermKind};

impl<'a> RuleResolver<'_, '_, 'a> {
    /// Returns [`dedalus::program::Head::terms`], or `None` after an error.
    pub(super) fn head_terms(&mut self, clause: &'a Clause) -> Option<Vec<HeadTerm>> {
        let mut terms = Vec::with_capacity(clause.head.columns.len() + 1);
        if self.role.has_located_head() {
            terms.push(self.head_location(clause)?);
        }

        let mut has_error = false;
        for argument in &clause.head.columns {
            match self.head_term(argument) {
                Some(term) => terms.push(term),
                None => has_error = true,
            }
        }
        if has_error { None } else { Some(terms) }
    }

    fn head_location(&mut self, clause: &'a Clause) -> Option<HeadTerm> {
        let span = clause.head.location_span();
        match &clause.head.location {
            Location::Computed(argument) => self.head_term(argument),
            // `locate_bodies` has reported `_`.
            location if location.is_written() => {
                let node = self.named_node(location)?;
                self.bound_node(node, span).map(HeadTerm::Expr)
            }
            _ => self.inherited_location(span).map(HeadTerm::Expr),
        }
    }

    /// Returns the location of the body, for a head without `#` in a rule that is not operational.
    fn inherited_location(&mut self, span: Span) -> Option<Expr> {
        let node =
            self.named_node(&self.body_location.term).or(self.implicit_node.map(Term::Variable))?;
        self.bound_node(node, span)
    }

    /// Converts a location, and records that the body must bind it.
    fn bound_node(&mut self, node: Term, span: Span) -> Option<Expr> {
        match node {
            Term::Variable(variable) => {
                self.require_bound(variable, span);
                Some(Expr::Variable(variable))
            }
            Term::Constant(value) => Some(Expr::Constant(value)),
            Term::Anonymous => None,
        }
    }

    fn head_term(&mut self, argument: &'a Argument) -> Option<HeadTerm> {
        match argument {
            Argument::Expr(expr) => self.bound_expr(expr).map(HeadTerm::Expr),
            Argument::Aggregate(aggregate) => Some(HeadTerm::Aggregate(Aggregate {
                function: aggregate.function,
                variable: self.aggregated(&aggregate.variables, aggregate.span),
                keys: aggregate
                    .keys
                    .iter()
                    .map(|key| self.bound_variable(&key.text, key.span))
                    .collect(),
                log: None,
            })),
        }
    }

    /// Returns the variable that an aggregate ranges over. `max<(T, V)>` becomes `max<_1>`, with
    /// the condition `_1 == (T, V)`.
    fn aggregated(&mut self, names: &'a [Name], span: Span) -> VariableId {
        let fields = Vec::from_iter(names.iter().map(|it| self.bound_variable(&it.text, it.span)));
        if let [variable] = fields[..] {
            return variable;
        }
        let tuple = Expr::Apply(Function::Tuple, fields.into_iter().map(Expr::Variable).collect());
        self.variable_for(tuple, span)
    }

    /// Resolves a variable and records that the body must bind it.
    fn bound_variable(&mut self, name: &'a str, span: Span) -> VariableId {
        let variable = self.variable(name);
        self.require_bound(variable, span);
        variable
    }

    /// Determines the destination of the head. `order` says which variables the body binds.
    pub(super) fn destination(
        &mut self,
        clause: &'a Clause,
        order: &ConditionOrder,
    ) -> Option<Destination> {
        let location = &clause.head.location;
        let is_operational = self.role == RuleRole::Operational;
        let stays_at_node = clause.kind() != RuleKind::Async
            || !location.is_written()
            || location.is_same_node(&self.body_location.term);
        // A head that has its location as first term needs no destination.
        if self.role.has_located_head() || (is_operational && stays_at_node) {
            return Some(Destination::Here);
        }

        let span = clause.head.location_span();
        if let Location::Computed(argument) = location {
            return self.computed_destination(argument);
        }
        match location.term() {
            None => self.inherited_location(span).map(Destination::At),
            Some(TermKind::Variable(name)) => Some(self.variable_destination(name, span, order)),
            Some(TermKind::Anonymous) if self.context.spelling == Spelling::Hash => {
                Some(Destination::Everywhere)
            }
            Some(TermKind::Anonymous) => {
                let error = unclear_head_location(span, "the head's location is `_`");
                self.reject(error.help("write a variable that the body binds"));
                None
            }
            Some(constant) => self
                .context
                .constants
                .value(constant)
                .map(|node| Destination::At(Expr::Constant(node))),
        }
    }

    fn computed_destination(&mut self, argument: &'a Argument) -> Option<Destination> {
        match argument {
            Argument::Expr(expr) => self.bound_expr(expr).map(Destination::At),
            Argument::Aggregate(aggregate) => {
                let message = "the receiver of a message is an aggregate";
                let help = "compute the aggregate in another rule, and send to its result";
                self.reject(unclear_head_location(aggregate.span, message).help(help));
                None
            }
        }
    }

    /// Resolves the `N` of `m(#N)@async`. In the hash spelling, an unbound `N` means a broadcast.
    fn variable_destination(
        &mut self,
        name: &'a str,
        span: Span,
        order: &ConditionOrder,
    ) -> Destination {
        let variable = self.occurrences.entry(name).number;
        // A waiting variable has an equation whose other side is unbound. That is reported as an
        // error, and does not mean a broadcast.
        let has_binding = variable.is_some_and(|id| order.binds(id) || order.is_waiting(id));
        if has_binding || self.context.spelling == Spelling::FirstColumn {
            return Destination::At(Expr::Variable(self.bound_variable(name, span)));
        }

        self.diagnostics.extend(broadcast_warning(name, span));
        Destination::Everywhere
    }
}

/// Returns the warning for a message whose location is an unbound variable, unless its name starts
/// with `_`.
pub(crate) fn broadcast_warning(name: &str, span: Span) -> Option<Diagnostic> {
    if name.starts_with('_') {
        return None;
    }
    let message =
        format!("the body does not bind the location `{name}`: the message goes to every node");
    let warning = Diagnostic::at(codes::EVERY_NODE, span, message, "every node");
    Some(warning.help(format!("if you intend this, write `#_{name}`")))
}
