//! Records where the named variables of a rule occur, mainly to find the *existential* ones, which
//! occur only as arguments of one negated atom. An example is `Y` in
//! `sink(X) :- vertex(X), notin edge(X, Y);`.

use super::drafts::{LiteralDraft, LocationTerm, RuleDraft};
use super::location::BodyLocation;
use super::observers::RuleRole;
use crate::program::VariableId;
use crate::source::Span;
use crate::syntax::ast::{Argument, Expr, ExprKind, TermKind};
use rustc_hash::{FxBuildHasher, FxHashMap};

/// Few rules have more variables than this, so the table seldom needs a second allocation.
const TYPICAL_VARIABLES: usize = 7;

/// The named variables of a rule.
pub(super) struct Occurrences<'a> {
    by_name: FxHashMap<&'a str, VariableUsage>,
}

#[derive(Default)]
pub(super) struct VariableUsage {
    /// Its number in the checked rule, once it is assigned.
    pub number: Option<VariableId>,
    /// The position of the first negated atom that has it as a column.
    pub first_negation: Option<Span>,
    /// What all its occurrences so far have in common.
    context: Context,
}

/// Where a variable occurs.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Context {
    /// Only as a whole argument of the negated atom with this index in the body.
    Negation(usize),
    /// Anywhere else, so that the body must bind it.
    #[default]
    Ordinary,
}

impl<'a> Occurrences<'a> {
    pub(super) fn read(
        draft: &RuleDraft<'a>,
        body_location: &BodyLocation<'a>,
        role: RuleRole,
    ) -> Self {
        let by_name = FxHashMap::with_capacity_and_hasher(TYPICAL_VARIABLES, FxBuildHasher);
        let mut occurrences = Occurrences { by_name };
        // The location of an operational rule is the node that evaluates it, so never existential.
        if role == RuleRole::Operational
            && let LocationTerm::Variable(name) = body_location.term
        {
            occurrences.record(name, Context::Ordinary);
        }
        occurrences.record_location(draft.head.location, Context::Ordinary);
        for argument in draft.head.columns {
            occurrences.record_argument(argument, Context::Ordinary);
        }
        for (index, literal) in draft.body.iter().enumerate() {
            occurrences.record_literal(literal, index, role);
        }
        occurrences
    }

    pub(super) fn get(&self, name: &str) -> Option<&VariableUsage> {
        self.by_name.get(name)
    }

    /// Returns the entry of a variable, and creates it if necessary.
    pub(super) fn entry(&mut self, name: &'a str) -> &mut VariableUsage {
        self.by_name.entry(name).or_default()
    }

    /// Returns whether a variable is existential in the literal with this index in the body.
    pub(super) fn is_existential(&self, name: &str, index: usize) -> bool {
        self.get(name).is_some_and(|usage| usage.context == Context::Negation(index))
    }

    fn record(&mut self, name: &'a str, context: Context) {
        let first_usage = VariableUsage { context, ..VariableUsage::default() };
        let usage = self.by_name.entry(name).or_insert(first_usage);
        // A variable stays existential only while all its occurrences are in the same negated atom.
        if usage.context != context {
            usage.context = Context::Ordinary;
        }
    }

    fn record_literal(&mut self, literal: &LiteralDraft<'a>, index: usize, role: RuleRole) {
        let (atom, context) = match literal {
            LiteralDraft::Positive(atom) => (atom, Context::Ordinary),
            LiteralDraft::Negative(atom) => (atom, Context::Negation(index)),
            LiteralDraft::Comparison(left, _, right, _)
            | LiteralDraft::Member(left, right, _)
            | LiteralDraft::NonMember(left, right, _) => {
                self.record_expr(left);
                self.record_expr(right);
                return;
            }
        };

        if role.has_located_body() {
            self.record_location(atom.location, context);
        }
        for argument in atom.columns {
            self.record_argument(argument, context);
            if matches!(context, Context::Negation(_))
                && let Some(name) = as_variable(argument)
            {
                self.entry(name).first_negation.get_or_insert(atom.span);
            }
        }
    }

    fn record_location(&mut self, location: LocationTerm<'a>, context: Context) {
        match location {
            LocationTerm::Variable(name) => self.record(name, context),
            LocationTerm::Computed(argument) => self.record_argument(argument, context),
            _ => {}
        }
    }

    fn record_argument(&mut self, argument: &'a Argument, context: Context) {
        match argument {
            Argument::Expr(expr) => match as_variable(argument) {
                Some(name) => self.record(name, context),
                None => self.record_expr(expr),
            },
            Argument::Aggregate(aggregate) => {
                for variable in aggregate.variables.iter().chain(&aggregate.keys) {
                    self.record(&variable.text, Context::Ordinary);
                }
            }
        }
    }

    /// Variables inside an expression need values, so they are not existential even under `notin`.
    fn record_expr(&mut self, expr: &'a Expr) {
        visit_variables(expr, &mut |name, _| self.record(name, Context::Ordinary));
    }
}

/// Calls `visit` for each occurrence of a variable in an expression, from left to right.
pub(super) fn visit_variables<'a>(expr: &'a Expr, visit: &mut impl FnMut(&'a str, Span)) {
    match &expr.kind {
        ExprKind::Term(TermKind::Variable(name)) => visit(name, expr.span),
        // A comprehension is an error by now, and its variables would only cause more.
        ExprKind::Term(_) | ExprKind::Comprehension(_) => {}
        ExprKind::Negate(operand) => visit_variables(operand, visit),
        ExprKind::Apply(_, arguments) => {
            for argument in arguments {
                visit_variables(argument, visit);
            }
        }
        ExprKind::Binary(_, left, right) => {
            visit_variables(left, visit);
            visit_variables(right, visit);
        }
    }
}

pub(super) fn as_variable(argument: &Argument) -> Option<&str> {
    match argument {
        Argument::Expr(Expr { kind: ExprKind::Term(TermKind::Variable(name)), .. }) => Some(name),
        _ => None,
    }
}
