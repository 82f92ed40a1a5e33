//! Writes a clause as a formula, for both directions of Clark's completion.
//!
//! For `p(X)@next :- q(X, Y)` at a node n, the *forward* axiom says that q(n, X, Y) in step t
//! implies p(n, X) in step t + 1. *Backward*, the clause is one possible cause of p(n, x) in step
//! t, namely that q(n, x, Y) holds in step t − 1 for some Y.

use super::{BodyFormula, BodyTime, RunSetting, SymbolicRun, integer_variable};
use crate::translate::{ClauseLiteral, NormalClause, PredicateId, PredicateKind, TimeDomain};
use dedalus::program::RuleKind;
use itertools::Itertools;
use smt::terms::{Axiom, AxiomSource, SmtTerm, Sort, Trigger};
use std::collections::BTreeSet;

/// The cost of following a cause that lies on a cycle of clauses. That could go on forever, and a
/// cost makes quantifier instantiation try it later.
const CYCLE_COST: u8 = 4;

#[derive(Clone, Copy)]
enum Direction {
    /// The body is a premise, so it needs triggers.
    Forward,
    /// The body is a conclusion, so it should say as much as possible about its step.
    Backward,
}

/// Returns the variable for the step or the position at which a body holds.
fn body_time() -> SmtTerm {
    integer_variable("Time_")
}

/// Returns the variable for the position just before the step in which a body holds.
fn position_before_step() -> SmtTerm {
    integer_variable("Moment_")
}

/// When the head of a clause holds or is sent, in terms of a variable of its body.
enum HeadTime {
    At(SmtTerm),
    OneAfter(SmtTerm),
}

impl SymbolicRun<'_> {
    /// Returns the axiom that the head of a clause holds, or is sent, if its body does. `label`
    /// distinguishes it from those for other clauses of the predicate.
    ///
    /// Returns `None` if it would be false or useless, as for a message that may never arrive.
    pub(super) fn forward_axiom(&self, label: &str, clause: &NormalClause) -> Option<Axiom> {
        let RunSetting { rules, structure, .. } = self.setting;
        let head = clause.head.predicate;
        let mut body = self.clause_body(clause, Direction::Forward);
        let time = match self.head_time(clause) {
            HeadTime::At(variable) => variable,
            HeadTime::OneAfter(variable) => variable.plus(1),
        };

        let conclusion = match (clause.kind, &clause.location) {
            (RuleKind::Async, Some(sender)) if self.is_always_delivered(head) => {
                let arguments = [&clause.head.arguments[..], &[sender.clone(), time]].concat();
                self.predicate_function("sends", head, arguments, Sort::Bool)
            }
            (RuleKind::Async, _) => return None,
            // A subset may lack a fact although the body of its clause holds.
            _ if rules[head].kind == PredicateKind::Subset => return None,
            _ => self.holds(&clause.head, &time),
        };
        let name = format!("rule.{}.{label}", rules[head].name);
        // The helper for a negation in a cube may only compare some of its columns, so we apply its
        // clause wherever the solver takes the head to be false.
        if !body.binds_all_in(&conclusion) {
            body.triggers.push(Trigger::Absent(conclusion.clone()));
        }
        let mut axiom = body.implying(name, conclusion)?;
        // The solver gets an instance only if its head leads to a conflict or another instance.
        axiom.is_lazy = true;

        let is_recursive_or_negated = |literal: &ClauseLiteral| match literal {
            ClauseLiteral::Positive(atom) => {
                structure.deductive_component[atom.predicate] == structure.deductive_component[head]
            }
            ClauseLiteral::Negative(_) => true,
            ClauseLiteral::Test(_) | ClauseLiteral::Match { .. } => false,
        };
        if clause.body.iter().any(is_recursive_or_negated) {
            axiom.cost = 1;
        }
        Some(axiom.because(AxiomSource::Runs, source_comment([clause])))
    }

    /// Whether each fact of a predicate that is sent to a node also arrives.
    pub(super) fn is_always_delivered(&self, predicate: PredicateId) -> bool {
        let predicate = &self.rules[predicate];
        self.setting.is_fair
            && predicate.is_message_or_timer()
            && predicate.cancellations.is_empty()
    }

    /// Returns the formula that a clause derives `row` at `time`, which static facts lack. For an
    /// `@async` clause, it says that `sender` sends the row in its step `time`.
    pub(super) fn derives(
        &self,
        clause: &NormalClause,
        row: &[SmtTerm],
        time: Option<&SmtTerm>,
        sender: Option<&SmtTerm>,
    ) -> SmtTerm {
        let body = self.clause_body(clause, Direction::Backward);

        let mut equations = Vec::new();
        if let Some(location) = &clause.location
            && let Some(sender) = sender
        {
            equations.push((location.clone(), sender.clone()));
        }
        equations.extend(clause.head.arguments.iter().cloned().zip(row.iter().cloned()));
        if let Some(time) = time {
            equations.push(match self.head_time(clause) {
                HeadTime::At(variable) => (variable, time.clone()),
                HeadTime::OneAfter(variable) => (variable, time.clone().plus(-1)),
            });
        }
        has_match_where(&body.conjuncts, equations)
    }

    fn derives_history(&self, clause: &NormalClause) -> bool {
        let head = &self.rules[clause.head.predicate];
        head.time == TimeDomain::Global && clause.location.is_some()
    }

    fn head_time(&self, clause: &NormalClause) -> HeadTime {
        if self.derives_history(clause) {
            HeadTime::OneAfter(position_before_step())
        } else if clause.is_inductive() {
            HeadTime::OneAfter(body_time())
        } else {
            HeadTime::At(body_time())
        }
    }

    /// Returns the formula that the body of a clause holds at [`body_time`].
    fn clause_body(&self, clause: &NormalClause, direction: Direction) -> BodyFormula {
        let time = body_time();
        let position_before = position_before_step();
        let mut body = BodyFormula::default();

        // The node and the time must exist.
        let when = match self.rules[clause.head.predicate].time {
            TimeDomain::Static => {
                if let Some(node) = &clause.location {
                    body.require(self.global("node", [node.clone()]));
                }
                BodyTime::Ever
            }
            TimeDomain::Global if !self.derives_history(clause) => {
                body.require(self.global("moment", [time.clone()]));
                BodyTime::Snapshot(&time)
            }
            TimeDomain::Local | TimeDomain::Global => {
                self.require_step(&mut body, clause, direction);
                BodyTime::Step { step: &time, position_before: &position_before }
            }
        };

        if let Some(step) = clause.step {
            let step = SmtTerm::integer(step.try_into().unwrap_or(i64::MAX));
            body.conjuncts.push(time.clone().equals(step));
        }
        self.add_literals(&mut body, &clause.body, when, |read| self.cause_cost(clause, read));
        body
    }

    /// Adds that the node of a clause takes the step [`body_time`], and defines
    /// [`position_before_step`] if the clause needs it.
    fn require_step(&self, body: &mut BodyFormula, clause: &NormalClause, direction: Direction) {
        let Some(node) = &clause.location else { return };
        match direction {
            Direction::Forward => body.require(self.global("step", [node.clone(), body_time()])),
            Direction::Backward => body.conjuncts.push(self.is_step(node, &body_time())),
        }

        let is_global = |literal: &ClauseLiteral| self.rules.time_of(literal) == TimeDomain::Global;
        if self.derives_history(clause) || clause.body.iter().any(is_global) {
            let position = self.global("clock", [node.clone(), body_time()]);
            body.require(self.global("moment", [position_before_step()]));
            body.conjuncts.push(position_before_step().plus(1).equals(position));
        }
    }

    /// Returns the cost of going back from the head of a clause to the causes of `read`. A cycle
    /// over several steps is charged only at the clauses that lead to an earlier time.
    fn cause_cost(&self, clause: &NormalClause, read: PredicateId) -> u8 {
        let structure = self.setting.structure;
        let reads_past = !clause.is_deductive() || self.derives_history(clause);
        let component =
            if reads_past { &structure.component } else { &structure.deductive_component };
        if component[read] == component[clause.head.predicate] { CYCLE_COST } else { 0 }
    }
}

/// Returns the formula that a body has a match with `term == value` for each `(term, value)`. Only
/// the variables of the values stay free.
fn has_match_where(body: &[SmtTerm], equations: Vec<(SmtTerm, SmtTerm)>) -> SmtTerm {
    // The first equation for a variable is solved by substitution, which saves a quantifier.
    let mut substitution = Vec::new();
    let mut unsolved = Vec::new();
    for (term, value) in equations {
        if term.is_variable() && !replaces(&substitution, &term) {
            substitution.push((term, value));
        } else {
            unsolved.push((term, value));
        }
    }

    let mut quantified = Vec::new();
    for term in body.iter().chain(unsolved.iter().map(|(term, _)| term)) {
        term.collect_free_variables(&mut quantified);
    }
    quantified.retain(|variable| !replaces(&substitution, variable));

    let equalities =
        unsolved.into_iter().map(|(term, value)| term.replacing(&substitution).equals(value));
    let conjuncts = body.iter().map(|conjunct| conjunct.replacing(&substitution));
    SmtTerm::all(equalities.chain(conjuncts)).for_some(quantified)
}

fn replaces(substitution: &[(SmtTerm, SmtTerm)], variable: &SmtTerm) -> bool {
    substitution.iter().any(|(replaced, _)| replaced == variable)
}

/// Returns a comment with `@file:offset` for the source of each clause. When a certificate is
/// saved, these become file names and lines.
pub(super) fn source_comment<'c>(clauses: impl IntoIterator<Item = &'c NormalClause>) -> String {
    let spans = clauses.into_iter().filter_map(|clause| clause.span);
    let starts: BTreeSet<_> = spans.map(|span| (span.file.0, span.start)).collect();
    starts.iter().map(|(file, offset)| format!("@{file}:{offset}")).join(" ")
}
