//! Grounds the rules of one round: each binding of a rule to facts that may hold becomes a
//! conjunction of literals.
//!
//! Each fact has a *gate* in the circuit, which is the disjunction of these conjunctions. Once it
//! has all of them, the gate is *settled*: it is simplified, and may turn out to be constant.

use super::join::{BodyMatch, GateJoinPlan, PartialBinding};
use super::rows::{GatedMembers, possible_rows};
use super::table::{ColumnSet, EntryId, PossibleFacts};
use super::{Consequence, Unroller};
use crate::circuit::{CircuitGate, GateId, GateLiteral};
use dedalus::program::rule::Aggregate;
use dedalus::program::{
    Condition, Expr, Fact, NegatedAtom, NegatedTerm, Program, RelationId, Rule, RuleKind, Value,
    VariableId,
};
use rustc_hash::FxHashMap;
use semantics::budget::Bound;
use semantics::eval::scalar;
use std::collections::BTreeMap;

/// The number of bindings between two checks of the budget.
const CHECK_EVERY: usize = 4096;

/// Why a match of a rule's positive atoms derives nothing.
enum Rejection {
    /// A condition is false, or a negated fact holds in all runs.
    NeverHolds,
    /// Evaluation failed, for example by dividing by zero. The reference evaluator supplies the
    /// details if a run gets there.
    RuntimeError,
}

/// A rule with values for all of its variables.
struct GroundRule {
    binding: PartialBinding,
    /// The columns of the head that are not aggregates.
    head: Vec<Value>,
    body: Vec<GateLiteral>,
}

impl Unroller<'_> {
    /// Applies the deductive rules of a program to a table until nothing changes, in the order of
    /// strata. Returns what the other rules derive.
    pub(super) fn ground(
        &mut self,
        program: &Program,
        table: &mut PossibleFacts,
    ) -> Result<Vec<Consequence>, Bound> {
        let last_stratum = program.strata.iter().copied().max().unwrap_or(0);
        for stratum in 0..=last_stratum {
            let is_in_stratum = |relation: RelationId| program.strata[relation] == stratum;
            let (aggregated, plain): (Vec<&Rule>, Vec<&Rule>) = program
                .rules
                .iter()
                .filter(|rule| {
                    rule.kind == RuleKind::Deductive && is_in_stratum(rule.head.relation)
                })
                .partition(|rule| rule.head.is_aggregated());
            for rule in aggregated {
                for (fact, body) in self.ground_aggregated(rule, table)? {
                    self.derive(table, fact, body);
                }
            }
            self.ground_to_fixpoint(&plain, table)?;
            self.settle_stratum(table, is_in_stratum);
        }

        let mut consequences = Vec::new();
        for rule in program.temporal_rules() {
            if rule.head.is_aggregated() {
                consequences.extend(self.ground_aggregated(rule, table)?);
            } else {
                self.ground_plain(
                    &GateJoinPlan::unrestricted(rule),
                    table,
                    None,
                    &mut consequences,
                )?;
            }
        }
        self.settle_pending();
        Ok(consequences)
    }

    /// Settles the gates of a stratum, and marks the facts that turn out never to hold.
    fn settle_stratum(
        &mut self,
        table: &mut PossibleFacts,
        is_in_stratum: impl Fn(RelationId) -> bool,
    ) {
        let entries: Vec<EntryId> = (0..table.len() as EntryId)
            .filter(|&id| is_in_stratum(table.entry(id).fact.relation))
            .collect();
        self.pending.extend(entries.iter().map(|&id| table.entry(id).gate));
        self.settle_pending();
        for id in entries {
            if !self.builder.bounds(table.entry(id).gate).possible {
                table.mark_impossible(id);
            }
        }
    }

    fn settle_pending(&mut self) {
        self.builder.settle(&self.pending);
        self.pending.clear();
    }

    /// Applies deductive rules without aggregates until nothing changes. Each new fact is matched
    /// with each atom that can read it.
    fn ground_to_fixpoint(
        &mut self,
        rules: &[&Rule],
        table: &mut PossibleFacts,
    ) -> Result<(), Bound> {
        let mut readers: Vec<Vec<GateJoinPlan<'_>>> = vec![Vec::new(); table.relation_count()];
        let mut consequences = Vec::new();
        for &rule in rules {
            for (index, atom) in rule.positive.iter().enumerate() {
                readers[atom.relation].push(GateJoinPlan::starting_at(rule, index));
            }
            if rule.positive.is_empty() {
                self.ground_plain(
                    &GateJoinPlan::unrestricted(rule),
                    table,
                    None,
                    &mut consequences,
                )?;
            }
        }

        // The table is its own worklist.
        let mut next: EntryId = 0;
        loop {
            for (fact, body) in consequences.drain(..) {
                self.derive(table, fact, body);
            }
            if table.len() > self.budget.max_facts {
                return Err(Bound::Facts);
            }
            if next as usize == table.len() {
                return Ok(());
            }

            let entry = table.entry(next);
            if !entry.is_impossible {
                for plan in &readers[entry.fact.relation] {
                    self.ground_plain(plan, table, Some(next), &mut consequences)?;
                }
            }
            next += 1;
        }
    }

    /// Adds what a rule without aggregates derives from the matches of a plan.
    fn ground_plain(
        &mut self,
        plan: &GateJoinPlan<'_>,
        table: &mut PossibleFacts,
        start_fact: Option<EntryId>,
        consequences: &mut Vec<Consequence>,
    ) -> Result<(), Bound> {
        let relation = plan.rule.head.relation;
        for body_match in plan.matches(table, start_fact) {
            self.count_work()?;
            if let Some(ground) = self.instantiate(plan.rule, table, body_match) {
                consequences.push((Fact { relation, values: ground.head.into() }, ground.body));
            }
        }
        Ok(())
    }

    /// Returns what a rule with aggregates derives. The facts that it reads must be settled.
    fn ground_aggregated(
        &mut self,
        rule: &Rule,
        table: &mut PossibleFacts,
    ) -> Result<Vec<Consequence>, Bound> {
        let aggregates = Vec::from_iter(rule.head.aggregates());

        let mut consequences = Vec::new();
        for (plain_columns, members) in self.ground_groups(rule, &aggregates, table)? {
            let functions = aggregates.iter().map(|aggregate| aggregate.function);
            let group: Vec<_> = functions.zip(members).collect();
            for row in possible_rows(&group)? {
                self.count_work()?;
                let gate = self.builder.add(CircuitGate::Row(row.conditions));
                self.pending.push(gate);
                if let Some(results) = row.values {
                    let fact = aggregated_head(rule, &plain_columns, &results);
                    consequences.push((fact, vec![GateLiteral::positive(gate)]));
                } else {
                    self.error_gates.push(gate);
                }
            }
        }
        Ok(consequences)
    }

    /// Returns the groups of a rule by the plain columns of its head, with the possible members for
    /// each aggregate.
    fn ground_groups(
        &mut self,
        rule: &Rule,
        aggregates: &[&Aggregate],
        table: &mut PossibleFacts,
    ) -> Result<BTreeMap<Vec<Value>, Vec<GatedMembers>>, Bound> {
        let mut groups = BTreeMap::new();
        for body_match in GateJoinPlan::unrestricted(rule).matches(table, None) {
            self.count_work()?;
            let Some(ground) = self.instantiate(rule, table, body_match) else { continue };
            let group = groups
                .entry(ground.head)
                .or_insert_with(|| vec![GatedMembers::new(); aggregates.len()]);
            for (members, aggregate) in group.iter_mut().zip(aggregates) {
                // `aggregate.keys` tell apart members of one group that have the same value.
                let tuple = aggregate
                    .variables()
                    .map(|variable| value_of(&ground.binding, variable))
                    .collect();
                let gate = *members.entry(tuple).or_insert_with(|| self.add_pending_gate());
                self.builder.add_rule(gate, ground.body.clone());
            }
        }
        Ok(groups)
    }

    /// Completes a match of the positive atoms. Returns `None` if the body never holds, or if
    /// evaluation fails. A failure gets an error gate, with the literals that precede it.
    fn instantiate(
        &mut self,
        rule: &Rule,
        table: &mut PossibleFacts,
        body_match: BodyMatch,
    ) -> Option<GroundRule> {
        let BodyMatch { mut binding, entries } = body_match;
        let mut body = Vec::with_capacity(entries.len());
        for id in entries {
            let gate = table.entry(id).gate;
            if !self.builder.bounds(gate).certain {
                body.push(GateLiteral::positive(gate));
            }
        }
        body.sort_unstable();
        body.dedup();

        match self.evaluate_rest(rule, table, &mut binding, &mut body) {
            Ok(head) => Some(GroundRule { binding, head, body }),
            Err(Rejection::NeverHolds) => None,
            Err(Rejection::RuntimeError) => {
                let gate = self.add_pending_gate();
                self.builder.add_rule(gate, body);
                self.error_gates.push(gate);
                None
            }
        }
    }

    /// Checks the conditions, adds the negated atoms to `body`, and returns the plain columns of
    /// the head.
    fn evaluate_rest(
        &self,
        rule: &Rule,
        table: &mut PossibleFacts,
        binding: &mut PartialBinding,
        body: &mut Vec<GateLiteral>,
    ) -> Result<Vec<Value>, Rejection> {
        apply_conditions(rule, binding)?;
        for atom in &rule.negative {
            for id in negated_matches(atom, table, binding)? {
                let gate = table.entry(id).gate;
                if self.builder.bounds(gate).certain {
                    return Err(Rejection::NeverHolds);
                }
                body.push(GateLiteral::negative(gate));
            }
        }
        plain_head_columns(rule, binding)
    }

    fn add_pending_gate(&mut self) -> GateId {
        let gate = self.builder.add_disjunction();
        self.pending.push(gate);
        gate
    }

    /// Counts one binding or row, and checks the budget from time to time.
    fn count_work(&mut self) -> Result<(), Bound> {
        self.work += 1;
        if self.work.is_multiple_of(CHECK_EVERY) { self.budget.check() } else { Ok(()) }
    }
}

/// Interleaves the plain columns of a group with the results of its aggregates, in the order of the
/// head.
fn aggregated_head(rule: &Rule, plain_columns: &[Value], results: &[Value]) -> Fact {
    let columns = rule.head.interleave(plain_columns, results);
    Fact { relation: rule.head.relation, values: columns.copied().collect() }
}

fn value_of(binding: &PartialBinding, variable: VariableId) -> Value {
    binding[variable].expect("internal error: a checked rule reads a variable that nothing binds")
}

fn evaluate(expr: &Expr, binding: &PartialBinding) -> Result<Value, Rejection> {
    scalar::evaluate(expr, &|variable| value_of(binding, variable))
        .map_err(|_| Rejection::RuntimeError)
}

/// Checks the conditions of a rule, and binds the variables that they determine.
fn apply_conditions(rule: &Rule, binding: &mut PartialBinding) -> Result<(), Rejection> {
    for condition in &rule.conditions {
        match condition {
            Condition::Compare { comparator, left, right, checked, .. } => {
                let left = evaluate(left, binding)?;
                let right = evaluate(right, binding)?;
                let holds = scalar::compare(*comparator, left, right, *checked)
                    .map_err(|_| Rejection::RuntimeError)?;
                if !holds {
                    return Err(Rejection::NeverHolds);
                }
            }
            Condition::Member { .. } => {
                unreachable!("internal error: tuples and sets are not supported here")
            }
            Condition::Bind { variable, value, .. } => {
                binding[*variable] = Some(evaluate(value, binding)?);
            }
        }
    }
    Ok(())
}

/// Returns the facts that may hold and that match a negated atom.
fn negated_matches(
    atom: &NegatedAtom,
    table: &mut PossibleFacts,
    binding: &PartialBinding,
) -> Result<Vec<EntryId>, Rejection> {
    let mut wanted = Vec::new();
    for (column, term) in atom.terms.iter().enumerate() {
        if let NegatedTerm::Expr(expr) = term {
            wanted.push((column, evaluate(expr, binding)?));
        }
    }

    // A `ColumnSet` drops columns beyond the first 64, so the lookup may use only a prefix of
    // `wanted`, and `retain` compares all of it.
    let indexed = ColumnSet::new(wanted.iter().map(|&(column, _)| column));
    let key: Vec<Value> = wanted[..indexed.count()].iter().map(|&(_, value)| value).collect();
    let mut entries = table.matching(atom.relation, indexed, &key);
    entries.retain(|&id| {
        let entry = table.entry(id);
        let values = &entry.fact.values;
        !entry.is_impossible
            && values.len() == atom.terms.len()
            && wanted.iter().all(|&(column, value)| values[column] == value)
            && existentials_agree(atom, values)
    });
    Ok(entries)
}

/// Returns whether all columns that share an existential variable have the same value.
fn existentials_agree(atom: &NegatedAtom, values: &[Value]) -> bool {
    let mut first_values = FxHashMap::default();
    for (term, &value) in atom.terms.iter().zip(values) {
        if let NegatedTerm::Existential(variable) = term {
            let first = *first_values.entry(*variable).or_insert(value);
            if first != value {
                return false;
            }
        }
    }
    true
}

/// Returns the columns of a head that are not aggregates.
fn plain_head_columns(rule: &Rule, binding: &PartialBinding) -> Result<Vec<Value>, Rejection> {
    rule.head.exprs().map(|expr| evaluate(expr, binding)).collect()
}
