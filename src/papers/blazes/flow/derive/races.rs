//! Finds the literals that make a rule order-sensitive, and the partitions in which the order
//! matters.
//!
//! Assume that the inputs of all components are the same in every run, and also all relations that
//! are kept forever ([`RaceAnalysis::is_assumed_deterministic`]). Under this assumption, the type
//! system of [`classifier::polarity`] finds the rules that *occur*. Such a rule derives the same
//! facts in every fair run, although not always at the same step. These rules have no race. In any
//! other rule, some literals *race*.
//!
//! - A relation is a **state** if its facts hold forever once they hold. It is also a state if
//!   rules derive it from states and constants in the same step. These rules may negate and
//!   aggregate. A state can be read in every later step. All other relations that change are
//!   **momentary**.
//! - If all literals that change are states, the negated ones race. If the head aggregates, all of
//!   them race. The *gate*, which names the columns on which facts must agree for their order to
//!   matter, has the columns that the rule fixes. For a negated literal, these are the columns that
//!   are not existential. For an aggregate, they are the columns that the group fixes.
//! - If a literal is momentary, the step in which its fact arrives decides what it meets. No seal
//!   helps, because the fact cannot wait. So all literals that change race, with an unknown gate.
//!   The exception is a rule with only one literal that changes. If this literal is positive and
//!   the head does not aggregate, nothing races.
//! - An atom with `exact` counts as negated. A momentary atom of a relation that merges a column
//!   races even alone, because it can matter which values arrive together.
//!
//! For example, a client sends `ask(C)` and `click(C, Id)` to a server that has this rule:
//!
//! ```text
//! unpopular(C) :- ask(C), notin click(C, _);
//! ```
//!
//! If the server persists both relations, only the negated literal races, and its gate is the first
//! column. If it does not persist `ask`, both literals race with an unknown gate.
//!
//! So negation and aggregation are not the only causes of races. Two messages that meet only if
//! they arrive together race, too (semantics §6, erratum 2). And not every aggregate races: a count
//! that is compared with `>=` does not.

use crate::flow::derive::owners::{Ownership, StreamRelation};
use classifier::polarity::Granted;
use classifier::recurrence::Recurrence;
use classifier::{Analysis, Polarity, PolarityFlags};
use dedalus::program::{
    Expr, NegatedTerm, Program, RelationId, Rule, RuleId, RuleKind, Term, VariableId, When,
};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;

/// A literal that reads a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RelationRead {
    /// The relation that the literal reads.
    pub relation: RelationId,
    /// The position of the literal in the body. Positive atoms come first, then negated atoms.
    pub index: usize,
    /// The span of the literal in the source.
    pub span: Span,
}

/// How a literal races.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RaceScope {
    /// Order matters only within partitions. The set has the columns of the relation that the rule
    /// fixes.
    Within(BTreeSet<usize>),
    /// The result depends on the step in which a fact arrives.
    Momentary,
}

/// What the type system says about the rules if all inputs, and all relations that are kept
/// forever, are the same in every run.
#[derive(Debug)]
pub(crate) struct RaceAnalysis {
    polarity: Polarity,
    /// For each relation, whether it is assumed to be the same in every run. These are streams, and
    /// relations that are kept forever.
    pub is_assumed_deterministic: Vec<bool>,
    /// For each relation, whether it is a state.
    pub is_state: Vec<bool>,
}

/// Runs the type system without assumptions. Unlike the usual analysis, it does not excuse *late*
/// literals, such as `notin ack(X)` in a rule that resends `X`, because the labels do not excuse
/// them either.
pub(crate) fn strict_polarity(program: &Program, analysis: &Analysis) -> Polarity {
    polarity_assuming(program, analysis, Granted::nothing(program))
}

fn polarity_assuming(program: &Program, analysis: &Analysis, granted: Granted) -> Polarity {
    let recurrence = Recurrence::of(program, &analysis.dependencies);
    let granted = Granted { all_literals: true, ..granted };
    Polarity::granted(program, &analysis.dependencies, &recurrence, &analysis.counters, &granted)
}

impl RaceAnalysis {
    /// Types a program under the assumption at the top of this file.
    pub(crate) fn new(
        program: &Program,
        analysis: &Analysis,
        owners: &Ownership,
        streams: &[StreamRelation],
    ) -> RaceAnalysis {
        // `granted` holds the flags that the type system may assume. `up` means that a relation
        // never loses a fact.
        let mut granted = Granted::nothing(program);
        let mut is_assumed_deterministic = owners.is_kept_forever.clone();
        for (flags, &is_kept_forever) in granted.relations.iter_mut().zip(&owners.is_kept_forever) {
            *flags = PolarityFlags {
                up: is_kept_forever,
                occurs: is_kept_forever,
                ..PolarityFlags::default()
            };
        }
        for stream in streams {
            granted.relations[stream.relation].occurs = true;
            is_assumed_deterministic[stream.relation] = true;
        }

        let polarity = polarity_assuming(program, analysis, granted);
        let is_state = find_states(program, &polarity);
        RaceAnalysis { polarity, is_assumed_deterministic, is_state }
    }

    /// Returns whether the rule derives the same facts in every run, each at some step.
    pub(crate) fn occurs(&self, rule: RuleId) -> bool {
        self.polarity.derived(rule).occurs
    }

    /// Returns the literals of a rule whose relations change.
    pub(crate) fn changing_literals(&self, rule: &Rule) -> Vec<RelationRead> {
        rule.atoms()
            .enumerate()
            .map(|(index, atom)| RelationRead { relation: atom.relation, index, span: atom.span })
            .filter(|literal| !self.polarity.flags(literal.relation).is_constant())
            .collect()
    }

    /// Returns the literals of a rule that race.
    pub(crate) fn racing_literals(
        &self,
        program: &Program,
        id: RuleId,
    ) -> Vec<(RelationRead, RaceScope)> {
        let rule = &program.rules[id];
        if self.occurs(id) {
            return Vec::new();
        }
        let changing = self.changing_literals(rule);
        let is_nonmonotonic =
            |literal: &RelationRead| rule.head.is_aggregated() || counts_as_negated(rule, literal);

        let reads_only_states = changing.iter().all(|literal| self.is_state[literal.relation]);
        if reads_only_states {
            return changing
                .into_iter()
                .filter(is_nonmonotonic)
                .map(|literal| (literal, RaceScope::Within(gate_columns(program, rule, &literal))))
                .collect();
        }

        // A rule that handles each momentary fact on its own does not care when it arrives.
        if let [literal] = changing.as_slice()
            && !is_nonmonotonic(literal)
            && !program.merges(literal.relation)
        {
            return Vec::new();
        }
        changing.into_iter().map(|literal| (literal, RaceScope::Momentary)).collect()
    }
}

fn counts_as_negated(rule: &Rule, literal: &RelationRead) -> bool {
    let is_negated = literal.index >= rule.positive.len();
    is_negated || rule.positive[literal.index].exact
}

/// Returns the columns that partition the race of a literal.
fn gate_columns(program: &Program, rule: &Rule, literal: &RelationRead) -> BTreeSet<usize> {
    let mut columns = fixed_columns(rule, literal);
    let relation = program.relation(literal.relation);
    if relation.lattice.is_some() {
        // The values in the last column merge, so it separates nothing.
        columns.retain(|&column| column != relation.arity - 1);
    }
    columns
}

/// Returns the columns of a literal's relation that the rule fixes. Facts with other values in
/// these columns do not affect the literal.
fn fixed_columns(rule: &Rule, literal: &RelationRead) -> BTreeSet<usize> {
    // An aggregate ranges over all variables except those by which it groups.
    let is_aggregated = rule.head.is_aggregated();
    let group_by = BTreeSet::from_iter(rule.head.exprs().filter_map(Expr::variable));
    let is_fixed_variable = |variable: &VariableId| !is_aggregated || group_by.contains(variable);

    if let Some(atom) = rule.positive.get(literal.index) {
        let is_fixed = |term: &Term| match term {
            Term::Constant(_) => true,
            Term::Variable(variable) => is_fixed_variable(variable),
            Term::Anonymous => false,
        };
        atom.terms.iter().positions(is_fixed).collect()
    } else {
        let atom = &rule.negative[literal.index - rule.positive.len()];
        let is_fixed = |term: &NegatedTerm| match term {
            NegatedTerm::Expr(Expr::Constant(_)) => true,
            NegatedTerm::Expr(Expr::Variable(variable)) => is_fixed_variable(variable),
            NegatedTerm::Expr(_) => !is_aggregated,
            NegatedTerm::Existential(_) => false,
        };
        atom.terms.iter().positions(is_fixed).collect()
    }
}

/// Finds the states: the greatest set of relations that are kept forever or constant, or derived in
/// one step from members of the set.
fn find_states(program: &Program, polarity: &Polarity) -> Vec<bool> {
    let never_shrinks = |relation: RelationId| {
        let flags = polarity.flags(relation);
        flags.up || flags.is_constant()
    };

    // Start with all relations but the events and those with facts for a particular step.
    let mut is_state: Vec<bool> = program
        .relation_ids()
        .map(|relation| never_shrinks(relation) || !program.is_edb(relation))
        .collect();
    for given in &program.facts {
        if given.when != When::Always && !never_shrinks(given.fact.relation) {
            is_state[given.fact.relation] = false;
        }
    }

    loop {
        let was_state = is_state.clone();
        for rule in &program.rules {
            let head = rule.head.relation;
            let is_view_of_states =
                rule.kind == RuleKind::Deductive && rule.reads().all(|relation| is_state[relation]);
            if !is_view_of_states && !never_shrinks(head) {
                is_state[head] = false;
            }
        }
        if is_state == was_state {
            return is_state;
        }
    }
}
