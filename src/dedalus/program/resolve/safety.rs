//! Sorts the comparisons and equations of a body so that each can be evaluated after those before
//! it.
//!
//! Semantics §1 evaluates them from left to right. A condition whose variables are not bound yet
//! has to wait. The next condition is always the first one in source order that can be evaluated.
//! So the source order stays where it is possible. `X == e` binds `X` if it is unbound, and
//! `(X, Y) == e` binds both. With a heap and a count of unbound variables for each condition, this
//! takes O(n log n) for conditions of total size n.

use crate::function::Function;
use crate::program::{Condition, Expr, Pattern, VariableId};
use crate::source::Span;
use crate::syntax::ast::Comparator;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// A condition that is not sorted yet.
pub enum Pending {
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

impl Pending {
    fn span(&self) -> Span {
        match self {
            Pending::Compare { span, .. } | Pending::Member { span, .. } => *span,
        }
    }
}

/// An order of conditions, and the variables that they bind.
pub struct Order {
    /// The indices of the sorted conditions, with the variables that each one binds.
    steps: Vec<(usize, Vec<VariableId>)>,
    bound: Vec<bool>,
    /// Unbound variables for which an equation exists, but whose other side is not bound either.
    waiting: Vec<bool>,
    left_over: Vec<usize>,
}

impl Order {
    /// Sorts the conditions. `bound` says which variables have a value before all of them.
    pub fn of(bound: &[bool], pending: &[Pending]) -> Self {
        let mut bound = bound.to_vec();
        if pending.is_empty() {
            return Order { steps: Vec::new(), bound, waiting: Vec::new(), left_over: Vec::new() };
        }
        let variables: Vec<Vec<VariableId>> = pending.iter().map(variables).collect();
        let mut users: Vec<Vec<usize>> = vec![Vec::new(); bound.len()];
        let mut missing = Vec::with_capacity(pending.len());
        let mut ready = BinaryHeap::new();
        for (i, used) in variables.iter().enumerate() {
            for variable in used {
                users[index(*variable)].push(i);
            }
            missing.push(used.iter().filter(|v| !bound[index(**v)]).count());
            if evaluable(&pending[i], missing[i], &bound) {
                ready.push(Reverse(i));
            }
        }
        let mut done = vec![false; pending.len()];
        let mut steps = Vec::with_capacity(pending.len());
        while let Some(Reverse(i)) = ready.pop() {
            if std::mem::replace(&mut done[i], true) {
                continue;
            }
            let binds = binding(&pending[i], &bound);
            for &variable in &binds {
                bound[index(variable)] = true;
                for &user in &users[index(variable)] {
                    missing[user] -= 1;
                    if !done[user] && evaluable(&pending[user], missing[user], &bound) {
                        ready.push(Reverse(user));
                    }
                }
            }
            steps.push((i, binds));
        }
        let left_over: Vec<usize> = (0..pending.len()).filter(|&i| !done[i]).collect();
        let mut waiting = vec![false; bound.len()];
        let mut roots = false;
        for &i in &left_over {
            let bindable = match &pending[i] {
                Pending::Compare { comparator: Comparator::Eq, left, right, .. } => {
                    let sides = [left, right].into_iter();
                    sides
                        .filter_map(
                            |side| if let Expr::Variable(one) = side { Some(*one) } else { None },
                        )
                        .collect()
                }
                Pending::Compare { .. } => Vec::new(),
                Pending::Member { pattern, .. } => pattern.binds(),
            };
            for variable in bindable {
                waiting[index(variable)] |= !bound[index(variable)];
            }
        }
        for &i in &left_over {
            roots |= variables[i].iter().any(|v| !bound[index(*v)] && !waiting[index(*v)]);
        }
        if !roots {
            waiting.fill(false);
        }
        Order { steps, bound, waiting, left_over }
    }

    /// Whether the variable is bound after all conditions.
    pub fn binds(&self, variable: VariableId) -> bool {
        self.bound.get(index(variable)).copied().unwrap_or(false)
    }

    /// Whether the variable lacks a value only because another variable does. Then only the other
    /// variable is reported.
    pub fn waits(&self, variable: VariableId) -> bool {
        self.waiting.get(index(variable)).copied().unwrap_or(false)
    }

    /// Returns the unbound variables of conditions that can never be evaluated, with the positions
    /// of these conditions.
    pub fn stuck(&self, pending: &[Pending]) -> Vec<(VariableId, Span)> {
        let mut stuck = Vec::new();
        for &i in &self.left_over {
            for variable in variables(&pending[i]) {
                if !self.binds(variable) {
                    stuck.push((variable, pending[i].span()));
                }
            }
        }
        stuck
    }

    /// Returns the sorted conditions, or `None` if one can never be evaluated.
    pub fn conditions(&self, pending: Vec<Pending>) -> Option<Vec<Condition>> {
        if !self.left_over.is_empty() {
            return None;
        }
        let mut pending: Vec<Option<Pending>> = pending.into_iter().map(Some).collect();
        let condition = |(i, binds): &(usize, Vec<VariableId>)| match pending[*i]
            .take()
            .expect("each condition comes once")
        {
            Pending::Compare { comparator, left, right, span } => match binds[..] {
                [] => Condition::Compare { comparator, left, right, checked: false, span },
                [variable] if matches!(left, Expr::Variable(own) if own == variable) => {
                    Condition::Bind { variable, value: right, span }
                }
                [variable] if matches!(right, Expr::Variable(own) if own == variable) => {
                    Condition::Bind { variable, value: left, span }
                }
                _ => {
                    let is_bound =
                        |side: &Expr| side.variables().all(|variable| !binds.contains(&variable));
                    let (tuple, value) =
                        if is_bound(&right) { (left, right) } else { (right, left) };
                    let mut pattern = pattern(&tuple);
                    bind_first(&mut pattern, &mut binds.clone());
                    Condition::Member { pattern, value, each: false, span }
                }
            },
            Pending::Member { mut pattern, value, each, span } => {
                bind_first(&mut pattern, &mut binds.clone());
                Condition::Member { pattern, value, each, span }
            }
        };
        Some(self.steps.iter().map(condition).collect())
    }
}

fn index(variable: VariableId) -> usize {
    variable.0 as usize
}

/// Replaces each variable of a pattern that is not in `unbound`, or that occurs again, by a
/// comparison.
fn bind_first(pattern: &mut Pattern, unbound: &mut Vec<VariableId>) {
    match pattern {
        Pattern::Any | Pattern::Equal(_) => {}
        Pattern::Bind(variable) => match unbound.iter().position(|one| one == variable) {
            Some(at) => drop(unbound.remove(at)),
            None => *pattern = Pattern::Equal(Expr::Variable(*variable)),
        },
        Pattern::Tuple(parts) => parts.iter_mut().for_each(|part| bind_first(part, unbound)),
    }
}

/// Returns the distinct variables of a condition, without those that it can bind because they are
/// in a pattern.
fn variables(condition: &Pending) -> Vec<VariableId> {
    let mut found: Vec<VariableId> = match condition {
        Pending::Compare { left, right, .. } => left.variables().chain(right.variables()).collect(),
        Pending::Member { pattern, value, .. } => {
            let own = pattern.binds();
            let inside = pattern
                .exprs()
                .into_iter()
                .flat_map(Expr::variables)
                .filter(|one| !own.contains(one));
            inside.chain(value.variables()).collect()
        }
    };
    found.sort_unstable();
    found.dedup();
    found
}

fn evaluable(condition: &Pending, missing: usize, bound: &[bool]) -> bool {
    let equates = matches!(condition, Pending::Compare { comparator: Comparator::Eq, .. });
    missing == 0 || (equates && binding(condition, bound).len() == missing)
}

/// Returns what the values of an expression are like. Variables of tuples are bound.
fn pattern(expr: &Expr) -> Pattern {
    match expr {
        Expr::Variable(variable) => Pattern::Bind(*variable),
        Expr::Apply(Function::Tuple, parts) => Pattern::Tuple(parts.iter().map(pattern).collect()),
        _ => Pattern::Equal(expr.clone()),
    }
}

/// Returns the variables that a condition binds. An equation binds one of its sides, or the
/// variables in a tuple.
fn binding(condition: &Pending, bound: &[bool]) -> Vec<VariableId> {
    let (left, right) = match condition {
        Pending::Compare { comparator: Comparator::Eq, left, right, .. } => (left, right),
        Pending::Compare { .. } => return Vec::new(),
        Pending::Member { pattern, .. } => {
            let mut free = pattern.binds();
            free.retain(|variable| !bound[index(*variable)]);
            free.sort_unstable();
            free.dedup();
            return free;
        }
    };
    let free = |side: &Expr, other: &Expr| match side {
        Expr::Variable(variable) if !bound[index(*variable)] => {
            other.variables().all(|used| used != *variable).then_some(*variable)
        }
        _ => None,
    };
    if let Some(variable) = free(left, right).or_else(|| free(right, left)) {
        return vec![variable];
    }
    let apart = |tuple: &Expr, value: &Expr| {
        let is_known = value.variables().all(|variable| bound[index(variable)]);
        let mut free = pattern(tuple).binds();
        free.retain(|variable| !bound[index(*variable)]);
        free.sort_unstable();
        free.dedup();
        (is_known && matches!(tuple, Expr::Apply(Function::Tuple, _)) && !free.is_empty())
            .then_some(free)
    };
    apart(left, right).or_else(|| apart(right, left)).unwrap_or_default()
}
