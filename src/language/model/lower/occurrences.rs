//! Records where the named variables of a rule occur, mainly to find the *existential* ones, which
//! occur only as arguments of one negated atom. An example is `Y` in
//! `sink(X) :- vertex(X), notin edge(X, Y);`.

use crate::plain::location::BodyLocation;
use crate::plain::observers::RuleRole;
use crate::tree::{Clause, Literal, LiteralKind, Location};
use dedalus::program::VariableId;
use dedalus::source::Span;
use rustc_hash::{FxBuildHasher, FxHashMap};
use syntax::ast::{Argument, Expr, ExprKind, TermKind};

/// Few rules have more variables than this, so the table seldom needs a second allocation.
const TYPICAL_VARIABLES: usize = 7;

/// The named variables of a rule.
pub(crate) struct Occurrences<'a> {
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
    pub(crate) fn read(
        clause: &'a Clause,
        body_location: &'a BodyLocation,
        role: RuleRole,
    ) -> Self {
        let by_name = FxHashMap::with_capacity_and_hasher(TYPICAL_VARIABLES, FxBuildHasher);
        let mut occurrences = Occurrences { by_name };
        // The location of an operational rule is the node that evaluates it, so never existential.
        if role == RuleRole::Operational
            && let Some(name) = body_location.term.variable()
        {
            occurrences.record(name, Context::Ordinary);
        }
        occurrences.record_location(&clause.head.location, Context::Ordinary);
        for argument in &clause.head.columns {
            occurrences.record_argument(argument, Context::Ordinary);
        }
        for (index, literal) in clause.body.iter().enumerate() {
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
    pub(crate) fn is_existential(&self, name: &str, index: usize) -> bool {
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

    fn record_literal(&mut self, literal: &'a Literal, index: usize, role: RuleRole) {
        let (atom, context) = match &literal.kind {
            LiteralKind::Positive(atom) => (atom, Context::Ordinary),
            LiteralKind::Negative(atom) => (atom, Context::Negation(index)),
            LiteralKind::Comparison(left, _, right)
            | LiteralKind::Member(left, right)
            | LiteralKind::NonMember(left, right) => {
                self.record_expr(left);
                self.record_expr(right);
                return;
            }
            LiteralKind::Forall(..) | LiteralKind::Comprehension(_) => return,
        };

        if role.has_located_body() {
            self.record_location(&atom.location, context);
        }
        for argument in &atom.columns {
            self.record_argument(argument, context);
            if matches!(context, Context::Negation(_))
                && let Some(name) = argument.as_variable()
            {
                self.entry(name).first_negation.get_or_insert(atom.span);
            }
        }
    }

    fn record_location(&mut self, location: &'a Location, context: Context) {
        if let Location::Computed(argument) = location {
            self.record_argument(argument, context);
        } else if let Some(name) = location.variable() {
            self.record(name, context);
        }
    }

    fn record_argument(&mut self, argument: &'a Argument, context: Context) {
        match argument {
            Argument::Expr(expr) => match argument.as_variable() {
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
