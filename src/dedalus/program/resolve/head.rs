//! Resolves the head of a rule: its columns, its aggregates and its destination.

use super::body::RuleResolver;
use super::drafts::{LocationTerm, RuleDraft};
use super::location::unclear_head_location;
use super::observers::RuleRole;
use super::safety::ConditionOrder;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::program::{Aggregate, Destination, Expr, HeadTerm, RuleKind, Spelling, VariableId};
use crate::source::Span;
use crate::syntax::ast::{Argument, Name};

impl<'a> RuleResolver<'_, '_, 'a> {
    /// Returns [`crate::program::Head::terms`], or `None` after an error.
    pub(super) fn head_terms(&mut self, draft: &RuleDraft<'a>) -> Option<Vec<HeadTerm>> {
        let mut terms = Vec::with_capacity(draft.head.columns.len() + 1);
        if self.role.has_located_head() {
            terms.push(self.head_location(draft)?);
        }

        let mut has_error = false;
        for argument in draft.head.columns {
            match self.head_term(argument) {
                Some(term) => terms.push(term),
                None => has_error = true,
            }
        }
        if has_error { None } else { Some(terms) }
    }

    fn head_location(&mut self, draft: &RuleDraft<'a>) -> Option<HeadTerm> {
        let span = draft.head.location_span;
        match draft.head.location {
            LocationTerm::Unwritten => self.inherited_location(span).map(HeadTerm::Expr),
            LocationTerm::Variable(name) => {
                Some(HeadTerm::Expr(Expr::Variable(self.bound_variable(name, span))))
            }
            LocationTerm::Constant(value) => Some(HeadTerm::Expr(Expr::Constant(value))),
            LocationTerm::Computed(argument) => self.head_term(argument),
            // `locate_bodies` has reported this error.
            LocationTerm::Anonymous => None,
        }
    }

    /// Returns the location of the body, for a head without `#` in a rule that is not operational.
    fn inherited_location(&mut self, span: Span) -> Option<Expr> {
        let variable = match self.body_location.term {
            LocationTerm::Constant(value) => return Some(Expr::Constant(value)),
            LocationTerm::Variable(name) => self.variable(name),
            LocationTerm::Unwritten | LocationTerm::Anonymous | LocationTerm::Computed(_) => {
                self.implicit_node?
            }
        };
        self.require_bound(variable, span);
        Some(Expr::Variable(variable))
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
        draft: &RuleDraft<'a>,
        order: &ConditionOrder,
    ) -> Option<Destination> {
        let location = draft.head.location;
        let is_operational = self.role == RuleRole::Operational;
        let stays_at_node = draft.kind != RuleKind::Async
            || !location.is_written()
            || location.is_same_node(self.body_location.term);
        // A head that has its location as first term needs no destination.
        if self.role.has_located_head() || (is_operational && stays_at_node) {
            return Some(Destination::Here);
        }

        let span = draft.head.location_span;
        match location {
            LocationTerm::Unwritten => self.inherited_location(span).map(Destination::At),
            LocationTerm::Constant(value) => Some(Destination::At(Expr::Constant(value))),
            LocationTerm::Variable(name) => Some(self.variable_destination(name, span, order)),
            LocationTerm::Anonymous if self.context.spelling == Spelling::Hash => {
                Some(Destination::Everywhere)
            }
            LocationTerm::Anonymous => {
                let error = unclear_head_location(span, "the head's location is `_`");
                self.reject(error.help("write a variable that the body binds"));
                None
            }
            LocationTerm::Computed(Argument::Expr(expr)) => {
                self.bound_expr(expr).map(Destination::At)
            }
            LocationTerm::Computed(Argument::Aggregate(aggregate)) => {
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

        if !name.starts_with('_') {
            let message = format!(
                "the body does not bind the location `{name}`: the message goes to every node"
            );
            let warning = Diagnostic::at(codes::EVERY_NODE, span, message, "every node");
            self.diagnostics.push(warning.help(format!("if you intend this, write `#_{name}`")));
        }
        Destination::Everywhere
    }
}
