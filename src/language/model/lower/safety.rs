//! Sorts the conditions of a body so that each can be evaluated after those before it.
//!
//! An equation can bind variables: `X == e` binds `X` if it is unbound, and `(X, Y) == e` binds
//! both. So in `p(X), Y > 3, Y == X + 1`, the comparison has to wait for the equation.
//!
//! Semantics §1 evaluates conditions from left to right, so the next one is always the first in
//! source order that can be evaluated. This is Kahn's topological sort with a heap, and with a
//! count of unbound variables for each condition.

use dedalus::function::Function;
use dedalus::program::{Condition, Expr, Pattern, VariableId};
use dedalus::source::Span;
use itertools::Itertools;
use rustc_hash::FxHashSet;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use syntax::ast::Comparator;

/// A condition that is not sorted yet.
pub(super) enum PendingCondition {
    Compare {
        comparator: Comparator,
        left: Expr,
        right: Expr,
        span: Span,
    },
    /// [`Condition::Member`]. A variable of the pattern that has no value yet gets one.
    Member {
        pattern: Pattern,
        value: Expr,
        each: bool,
        span: Span,
    },
}

impl PendingCondition {
    fn span(&self) -> Span {
        match self {
            PendingCondition::Compare { span, .. } | PendingCondition::Member { span, .. } => *span,
        }
    }

    /// Returns the distinct variables of the condition, apart from those that its pattern can bind.
    fn variables(&self) -> Vec<VariableId> {
        match self {
            Self::Compare { left, right, .. } => {
                distinct(left.variables().chain(right.variables()))
            }
            Self::Member { pattern, value, .. } => {
                let bindable = pattern.binds();
                let in_pattern = pattern.exprs().into_iter().flat_map(Expr::variables);
                let compared = in_pattern.filter(|variable| !bindable.contains(variable));
                distinct(compared.chain(value.variables()))
            }
        }
    }

    /// Returns whether the condition can be evaluated although `missing` of its variables are
    /// unbound. An equation is ready if it binds all those variables itself.
    fn is_ready(&self, missing: usize, bound: &[bool]) -> bool {
        let is_equation = matches!(self, Self::Compare { comparator: Comparator::Eq, .. });
        missing == 0 || (is_equation && self.newly_bound(bound).len() == missing)
    }

    /// Returns the variables that the condition would bind if it came next.
    fn newly_bound(&self, bound: &[bool]) -> Vec<VariableId> {
        let sides = match self {
            Self::Compare { comparator: Comparator::Eq, left, right, .. } => {
                [(left, right), (right, left)]
            }
            Self::Compare { .. } => return Vec::new(),
            Self::Member { pattern, .. } => return unbound_in(pattern, bound),
        };

        // `X == e`
        for (target, value) in sides {
            if let Expr::Variable(variable) = target
                && !bound[*variable]
                && !value.variables().contains(variable)
            {
                return vec![*variable];
            }
        }

        // `(X, Y) == e`
        for (target, value) in sides {
            if matches!(target, Expr::Apply(Function::Tuple, _))
                && value.variables().all(|variable| bound[variable])
            {
                let unbound = unbound_in(&to_pattern(target), bound);
                if !unbound.is_empty() {
                    return unbound;
                }
            }
        }
        Vec::new()
    }

    /// Returns the variables that are a whole side of an equation, or that a pattern can bind.
    fn targets(&self) -> Vec<VariableId> {
        match self {
            Self::Compare { comparator: Comparator::Eq, left, right, .. } => {
                [left, right].into_iter().filter_map(Expr::variable).collect()
            }
            Self::Compare { .. } => Vec::new(),
            Self::Member { pattern, .. } => pattern.binds(),
        }
    }

    /// Returns the checked form, given the variables that the condition binds at its position.
    fn into_condition(self, binds: &[VariableId]) -> Condition {
        match self {
            Self::Compare { comparator, left, right, span } => match *binds {
                [] => Condition::Compare { comparator, left, right, checked: false, span },
                [variable] if left.variable() == Some(variable) => {
                    Condition::Bind { variable, value: right, span }
                }
                [variable] if right.variable() == Some(variable) => {
                    Condition::Bind { variable, value: left, span }
                }
                // The equation takes a tuple apart.
                _ => {
                    let binds_right = right.variables().any(|variable| binds.contains(&variable));
                    let (tuple, value) = if binds_right { (right, left) } else { (left, right) };
                    let mut pattern = to_pattern(&tuple);
                    bind_first_occurrences(&mut pattern, &mut binds.to_vec());
                    Condition::Member { pattern, value, each: false, span }
                }
            },
            Self::Member { mut pattern, value, each, span } => {
                bind_first_occurrences(&mut pattern, &mut binds.to_vec());
                Condition::Member { pattern, value, each, span }
            }
        }
    }
}

/// An order of conditions, and the variables that they bind.
pub(super) struct ConditionOrder {
    /// The indices of the sorted conditions, with the variables that each one binds.
    sorted: Vec<(usize, Vec<VariableId>)>,
    /// The indices of the conditions that can never be evaluated.
    stuck: Vec<usize>,
    /// Whether each variable is bound after all conditions.
    bound: Vec<bool>,
    /// See [`Self::is_waiting`].
    waiting: FxHashSet<VariableId>,
}

impl ConditionOrder {
    /// Sorts the conditions. `bound` says which variables have a value before the first condition.
    pub(super) fn new(bound: &[bool], pending: &[PendingCondition]) -> Self {
        let mut order = ConditionOrder {
            sorted: Vec::new(),
            stuck: Vec::new(),
            bound: bound.to_vec(),
            waiting: FxHashSet::default(),
        };
        if !pending.is_empty() {
            order.sort(pending);
            order.find_waiting(pending);
        }
        order
    }

    fn sort(&mut self, pending: &[PendingCondition]) {
        // For each variable, the conditions that use it.
        let mut users: Vec<Vec<usize>> = vec![Vec::new(); self.bound.len()];
        // For each condition, the number of its unbound variables.
        let mut missing = vec![0; pending.len()];
        let mut ready = BinaryHeap::new();
        for (index, condition) in pending.iter().enumerate() {
            for variable in condition.variables() {
                users[variable].push(index);
                if !self.binds(variable) {
                    missing[index] += 1;
                }
            }
            if condition.is_ready(missing[index], &self.bound) {
                ready.push(Reverse(index));
            }
        }

        let mut is_sorted = vec![false; pending.len()];
        while let Some(Reverse(index)) = ready.pop() {
            // An equation can be queued twice: when it can bind a variable, and when another
            // condition has bound that variable.
            if is_sorted[index] {
                continue;
            }
            is_sorted[index] = true;
            let newly_bound = pending[index].newly_bound(&self.bound);
            for &variable in &newly_bound {
                self.bound[variable] = true;
                for &user in &users[variable] {
                    missing[user] -= 1;
                    if !is_sorted[user] && pending[user].is_ready(missing[user], &self.bound) {
                        ready.push(Reverse(user));
                    }
                }
            }
            self.sorted.push((index, newly_bound));
        }
        self.stuck = (0..pending.len()).filter(|&index| !is_sorted[index]).collect();
    }

    fn find_waiting(&mut self, pending: &[PendingCondition]) {
        let targets = self.stuck.iter().flat_map(|&index| pending[index].targets());
        let waiting: FxHashSet<_> = targets.filter(|&variable| !self.binds(variable)).collect();
        // If the variables only wait for each other, as in `X == Y`, all of them must be reported.
        let has_root_cause =
            self.unbound_uses(pending).iter().any(|(variable, _)| !waiting.contains(variable));
        if has_root_cause {
            self.waiting = waiting;
        }
    }

    /// Returns whether the variable is bound after all conditions.
    pub(super) fn binds(&self, variable: VariableId) -> bool {
        self.bound.get(variable.index()).copied().unwrap_or(false)
    }

    /// Returns whether the variable lacks a value only because another one does, like `Y` in
    /// `Y == X + 1` with an unbound `X`. Then only `X` is reported.
    pub(super) fn is_waiting(&self, variable: VariableId) -> bool {
        self.waiting.contains(&variable)
    }

    /// Returns the unbound variables of the stuck conditions, with the positions of these
    /// conditions.
    pub(super) fn unbound_uses(&self, pending: &[PendingCondition]) -> Vec<(VariableId, Span)> {
        let mut uses = Vec::new();
        for &index in &self.stuck {
            for variable in pending[index].variables() {
                if !self.binds(variable) {
                    uses.push((variable, pending[index].span()));
                }
            }
        }
        uses
    }

    /// Returns the sorted conditions, or `None` if one can never be evaluated.
    pub(super) fn conditions(&self, pending: Vec<PendingCondition>) -> Option<Vec<Condition>> {
        if !self.stuck.is_empty() {
            return None;
        }
        let mut pending: Vec<_> = pending.into_iter().map(Some).collect();
        let mut conditions = Vec::with_capacity(pending.len());
        for (index, binds) in &self.sorted {
            let condition = pending[*index].take().expect("each condition comes once");
            conditions.push(condition.into_condition(binds));
        }
        Some(conditions)
    }
}

/// Lets only the first occurrence of each `unbound` variable bind it. All other occurrences of
/// variables, such as the second one in `(X, X)`, become tests for equality.
fn bind_first_occurrences(pattern: &mut Pattern, unbound: &mut Vec<VariableId>) {
    match pattern {
        Pattern::Any | Pattern::Equal(_) => {}
        Pattern::Bind(variable) => {
            if let Some(index) = unbound.iter().position(|candidate| candidate == variable) {
                unbound.remove(index);
            } else {
                *pattern = Pattern::Equal(Expr::Variable(*variable));
            }
        }
        Pattern::Tuple(fields) => {
            for field in fields {
                bind_first_occurrences(field, unbound);
            }
        }
    }
}

/// Reads an expression as a pattern. For example, `(X, Y + 1)` binds `X` and compares with `Y + 1`.
pub(super) fn to_pattern(expr: &Expr) -> Pattern {
    match expr {
        Expr::Variable(variable) => Pattern::Bind(*variable),
        Expr::Apply(Function::Tuple, fields) => {
            Pattern::Tuple(fields.iter().map(to_pattern).collect())
        }
        _ => Pattern::Equal(expr.clone()),
    }
}

fn unbound_in(pattern: &Pattern, bound: &[bool]) -> Vec<VariableId> {
    distinct(pattern.binds().into_iter().filter(|variable| !bound[*variable]))
}

fn distinct(variables: impl Iterator<Item = VariableId>) -> Vec<VariableId> {
    variables.sorted_unstable().dedup().collect()
}
