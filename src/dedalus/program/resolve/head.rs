//! Resolves the head of a rule: its columns, its aggregates and its destination.

use super::body::{Body, Use};
use super::location::same;
use super::relations::{Draft, LocationTerm};
use super::safety::Order;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Aggregate, Destination, Expr, Head, HeadTerm, RuleKind, Spelling};
use crate::syntax::ast::{self, Argument};

impl<'a> Body<'_, '_, 'a> {
    /// Returns the head. Its destination is [`Destination::Here`] until [`Body::destination`]
    /// determines it.
    pub fn head(&mut self, draft: &Draft<'a>) -> Option<Head> {
        let mut terms = Vec::with_capacity(draft.head.columns.len() + 1);
        let mut well = true;
        if self.observes {
            terms.push(self.head_location(draft)?);
        }
        for argument in draft.head.columns {
            match self.head_term(argument) {
                Some(term) => terms.push(term),
                None => well = false,
            }
        }
        let head = &draft.head;
        let made = Head {
            relation: head.relation,
            destination: Destination::Here,
            terms,
            span: head.span,
        };
        well.then_some(made)
    }

    fn head_location(&mut self, draft: &Draft<'a>) -> Option<HeadTerm> {
        match draft.head.place {
            LocationTerm::Unwritten => self.own_location(draft).map(HeadTerm::Expr),
            LocationTerm::Variable(name) => {
                let variable = self.variable(name);
                self.uses.push(Use { variable, span: draft.head.place_span });
                Some(HeadTerm::Expr(Expr::Variable(variable)))
            }
            LocationTerm::Constant(value) => Some(HeadTerm::Expr(Expr::Constant(value))),
            LocationTerm::Computed(argument) => self.head_term(argument),
            // `location` has reported this error.
            LocationTerm::Anonymous => None,
        }
    }

    /// Returns the location of the body. Only for rules whose atoms have their location as first
    /// term.
    fn own_location(&mut self, draft: &Draft<'a>) -> Option<Expr> {
        let variable = match self.place.own {
            LocationTerm::Constant(value) => return Some(Expr::Constant(value)),
            LocationTerm::Variable(name) => self.variable(name),
            LocationTerm::Unwritten | LocationTerm::Anonymous | LocationTerm::Computed(_) => {
                self.own?
            }
        };
        self.uses.push(Use { variable, span: draft.head.place_span });
        Some(Expr::Variable(variable))
    }

    fn head_term(&mut self, argument: &'a Argument) -> Option<HeadTerm> {
        match argument {
            Argument::Expr(expr) => self.used(expr).map(HeadTerm::Expr),
            Argument::Aggregate(aggregate) => {
                let mut used = |name: &'a ast::Name| {
                    let variable = self.variable(&name.text);
                    self.uses.push(Use { variable, span: name.span });
                    variable
                };
                let variable = used(&aggregate.variable);
                let keys = aggregate.keys.iter().map(used).collect();
                Some(HeadTerm::Aggregate(Aggregate {
                    function: aggregate.function,
                    variable,
                    keys,
                }))
            }
        }
    }

    /// Determines the destination of the head. `order` says which variables the body binds.
    pub fn destination(&mut self, draft: &Draft<'a>, order: &Order) -> Option<Destination> {
        if self.observes || (draft.kind != RuleKind::Async && !self.located) {
            return Some(Destination::Here);
        }
        let span = draft.head.place_span;
        match draft.head.place {
            LocationTerm::Unwritten if self.located => {
                self.own_location(draft).map(Destination::At)
            }
            LocationTerm::Unwritten => Some(Destination::Here),
            place if !self.located && same(place, self.place.own) => Some(Destination::Here),
            LocationTerm::Constant(value) => Some(Destination::At(Expr::Constant(value))),
            LocationTerm::Variable(name) => {
                let known = self.occurrences.of(name).number;
                let bound = known.is_some_and(|id| order.binds(id) || order.waits(id));
                if bound || self.context.spelling == Spelling::FirstColumn {
                    let variable = self.variable(name);
                    self.uses.push(Use { variable, span });
                    return Some(Destination::At(Expr::Variable(variable)));
                }
                if !name.starts_with('_') {
                    self.diagnostics.push(
                        Diagnostic::at(
                            codes::EVERY_NODE,
                            span,
                            format!("the body does not bind the location `{name}`: the message goes to every node"),
                            "every node",
                        )
                        .help(format!("if you intend this, write `#_{name}`")),
                    );
                }
                Some(Destination::Everywhere)
            }
            LocationTerm::Anonymous if self.context.spelling == Spelling::Hash => {
                Some(Destination::Everywhere)
            }
            LocationTerm::Anonymous => {
                self.refuse(
                    Diagnostic::at(
                        codes::HEAD_WITHOUT_LOCATION,
                        span,
                        "the head's location is `_`",
                        "which node is this?",
                    )
                    .help("write a variable that the body binds"),
                );
                None
            }
            LocationTerm::Computed(Argument::Expr(expr)) => self.used(expr).map(Destination::At),
            LocationTerm::Computed(Argument::Aggregate(aggregate)) => {
                self.refuse(
                    Diagnostic::at(
                        codes::HEAD_WITHOUT_LOCATION,
                        aggregate.span,
                        "the receiver of a message is an aggregate",
                        "which node is this?",
                    )
                    .help("compute the aggregate in another rule, and send to its result"),
                );
                None
            }
        }
    }
}
