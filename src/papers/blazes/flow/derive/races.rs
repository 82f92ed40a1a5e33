//! Finds the literals that make a rule order-sensitive, and the partitions in which the order
//! matters.
//!
//! Assume that the inputs of all components are the same in every run, and also all relations that
//! are kept forever ([`assumed`]). Under this assumption, the type system of [`analysis::polarity`]
//! finds the rules that *occur*. They derive the same facts in every fair run, each at some step.
//! These rules have no race. In any other rule, some literals *race*.
//!
//! - A relation is a **state** if its facts hold forever once they hold. It is also a state if
//!   rules derive it from states and constants in the same step. These rules may negate and
//!   aggregate. A state can be read in every later step. All other relations that change are
//!   **momentary**.
//! - If all literals that change are states, the negated ones race. If the head aggregates, all of
//!   them race. The gate has the columns that the rule fixes. For a negated literal, these are the
//!   columns that are not existential. For an aggregate, they are the columns that the group fixes.
//! - If a literal is momentary, the step in which its fact arrives decides what it meets. No seal
//!   helps, because the fact cannot wait. So all literals that change race, with an unknown gate.
//!   The exception is a rule with only one literal that changes. If this literal is positive and
//!   the head does not aggregate, nothing races.
//! - An atom with `exact` counts as negated. A momentary atom of a relation that merges a column
//!   races even alone, because it can matter which values arrive together.
//!
//! So negation and aggregation are not the only causes of races. Two messages that meet only if
//! they arrive together race, too (semantics §6, erratum 2). And not every aggregate races: a count
//! that is compared with `>=` does not.

use crate::flow::derive::owners::{Carried, Owners};
use analysis::polarity::Granted;
use analysis::recurrence::Recurrence;
use analysis::{Analysis, Flags, Polarity};
use dedalus::program::{
    Expr, HeadTerm, NegatedTerm, Program, RelationId, Rule, RuleId, RuleKind, Term, VariableId,
    When,
};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// A literal that reads a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Literal {
    /// The relation that the literal reads.
    pub relation: RelationId,
    /// The position of the literal in the body. Positive atoms come first, then negated atoms.
    pub index: usize,
    /// The place of the literal in the source.
    pub span: Span,
}

/// How a literal races.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Race {
    /// Order matters only within partitions. The set has the columns of the relation that the rule
    /// fixes.
    Within(BTreeSet<usize>),
    /// The result depends on the step in which a fact arrives.
    Momentary,
}

/// The properties of rules if all inputs, and all relations that are kept forever, are the same in
/// every run.
#[derive(Debug)]
pub struct Races {
    polarity: Polarity,
    /// For each relation, whether it is assumed to be the same in every run. These are streams, and
    /// relations that are kept forever.
    pub assumed: Vec<bool>,
    /// For each relation, whether it is a state.
    pub state: Vec<bool>,
}

/// Runs the type system under the assumption that streams, and relations that are kept forever, are
/// the same in every run.
fn assumed(
    program: &Program,
    analysis: &Analysis,
    owners: &Owners,
    streams: &[Carried],
) -> Polarity {
    let mut granted = Granted::nothing(program);
    for (flags, &guarded) in granted.relations.iter_mut().zip(&owners.guarded) {
        *flags = Flags { up: guarded, occurs: guarded, ..Flags::default() };
    }
    for stream in streams {
        granted.relations[stream.relation.0 as usize].occurs = true;
    }
    with(program, analysis, granted)
}

/// Runs the type system without assumptions. A relation then occurs only if its rules occur with
/// all their literals. Labels need this, because they ignore that facts can be removed.
pub fn strict(program: &Program, analysis: &Analysis) -> Polarity {
    with(program, analysis, Granted::nothing(program))
}

fn with(program: &Program, analysis: &Analysis, granted: Granted) -> Polarity {
    let recurrence = Recurrence::of(program, &analysis.dependencies);
    let granted = Granted { all_literals: true, ..granted };
    Polarity::granted(program, &analysis.dependencies, &recurrence, &analysis.counters, &granted)
}

impl Races {
    /// Types a program under the assumption at the top of this file.
    pub fn of(
        program: &Program,
        analysis: &Analysis,
        owners: &Owners,
        streams: &[Carried],
    ) -> Races {
        let polarity = assumed(program, analysis, owners, streams);
        let state = states(program, &polarity);
        let mut assumed = owners.guarded.clone();
        for stream in streams {
            assumed[stream.relation.0 as usize] = true;
        }
        Races { polarity, assumed, state }
    }

    /// Returns whether the rule derives the same facts in every run, each at some step.
    pub fn occurs(&self, rule: RuleId) -> bool {
        self.polarity.derived(rule).occurs
    }

    /// Returns the literals of a rule whose relations change.
    pub fn changing(&self, rule: &Rule) -> Vec<Literal> {
        let positive = rule.positive.iter().map(|atom| (atom.relation, atom.span));
        let negative = rule.negative.iter().map(|atom| (atom.relation, atom.span));
        let literal = |(index, (relation, span))| Literal { relation, index, span };
        let all = positive.chain(negative).enumerate().map(literal);
        all.filter(|literal: &Literal| !self.polarity.flags(literal.relation).is_constant())
            .collect()
    }

    /// Returns the literals of a rule that race.
    pub fn racing(&self, program: &Program, id: RuleId) -> Vec<(Literal, Race)> {
        let rule = &program.rules[id.0 as usize];
        if self.occurs(id) {
            return Vec::new();
        }
        let changing = self.changing(rule);
        let negated =
            |literal: &Literal| rule.positive.get(literal.index).is_none_or(|atom| atom.exact);
        let merges = |literal: &Literal| program.relation(literal.relation).lattice.is_some();
        let aggregated = rule.head.is_aggregated();
        if !changing.iter().all(|literal| self.state[literal.relation.0 as usize]) {
            let alone = changing.len() == 1
                && !negated(&changing[0])
                && !merges(&changing[0])
                && !aggregated;
            let momentary = |literal| (literal, Race::Momentary);
            return if alone { Vec::new() } else { changing.into_iter().map(momentary).collect() };
        }
        let races = changing.into_iter().filter(|literal| aggregated || negated(literal));
        races
            .map(|literal| {
                let mut columns = fixed(rule, &literal, aggregated);
                // All values of a cell merge, so the merging column separates nothing.
                let relation = program.relation(literal.relation);
                columns.retain(|&column| relation.lattice.is_none() || column + 1 < relation.arity);
                (literal, Race::Within(columns))
            })
            .collect()
    }
}

/// Returns the columns of a literal's relation that the rule fixes. Facts with other values in
/// these columns do not affect the literal.
fn fixed(rule: &Rule, literal: &Literal, aggregated: bool) -> BTreeSet<usize> {
    let group: BTreeSet<VariableId> = (rule.head.terms.iter())
        .filter_map(|term| match term {
            HeadTerm::Expr(Expr::Variable(variable)) => Some(*variable),
            _ => None,
        })
        .collect();
    let within = |variable: &VariableId| !aggregated || group.contains(variable);
    if let Some(atom) = rule.positive.get(literal.index) {
        let fixes = |term: &Term| match term {
            Term::Constant(_) => true,
            Term::Variable(variable) => within(variable),
            Term::Anonymous => false,
        };
        return (0..atom.terms.len()).filter(|&column| fixes(&atom.terms[column])).collect();
    }
    let terms = &rule.negative[literal.index - rule.positive.len()].terms;
    let fixes = |term: &NegatedTerm| match term {
        NegatedTerm::Expr(Expr::Constant(_)) => true,
        NegatedTerm::Expr(Expr::Variable(variable)) => within(variable),
        NegatedTerm::Expr(_) => !aggregated,
        NegatedTerm::Existential(_) => false,
    };
    (0..terms.len()).filter(|&column| fixes(&terms[column])).collect()
}

/// Finds the states: the greatest set of relations that are kept forever or constant, or derived in
/// one step from members of the set.
fn states(program: &Program, polarity: &Polarity) -> Vec<bool> {
    let flags = |relation: RelationId| polarity.flags(relation);
    let mut state: Vec<bool> =
        program.relations.iter().map(|relation| !relation.is_edb()).collect();
    for given in program.facts.iter().filter(|given| given.when != When::Always) {
        state[given.fact.relation.0 as usize] = false;
    }
    for (at, state) in state.iter_mut().enumerate() {
        let flags = flags(RelationId(at as u32));
        *state |= flags.up || flags.is_constant();
    }
    loop {
        let before = state.clone();
        for rule in &program.rules {
            let head = rule.head.relation;
            let derived = rule.kind == RuleKind::Deductive
                && rule.reads().all(|relation| state[relation.0 as usize]);
            if !derived && !flags(head).up && !flags(head).is_constant() {
                state[head.0 as usize] = false;
            }
        }
        if state == before {
            return state;
        }
    }
}
