//! Column lineage: traces columns back to the inputs of a component, through equal variables in its
//! rules. This tells us which input columns form a gate (the columns on which facts must agree for
//! their order to matter), and which seals survive a path.
//!
//! A column j of a relation *stems from* column c of an input if the following is true. Each
//! derivation that uses a fact of the input has the same value in j as this fact has in c. So a
//! fact with a given value in j depends only on facts of the input that have the same value in c.
//!
//! With the input `click` and the rule `seen(C) :- click(_, C)`, for example, the column of `seen`
//! stems from the second column of `click`. After adding `seen(I) :- click(I, _)`, it stems from
//! none.
//!
//! The result is the greatest fixpoint. All rules of a relation must agree on a column. So must all
//! literals of a rule through which the input arrives.

use dedalus::program::rule::Comparator;
use dedalus::program::{
    Condition, Expr, HeadTerm, NegatedTerm, Program, RelationId, Rule, RuleId, Term, VariableId,
};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// For each column of a relation, the columns of an input that it stems from.
type Origins = Vec<BTreeSet<usize>>;

/// The origins of the columns of each relation that a component derives.
#[derive(Debug)]
pub(super) struct ColumnLineage<'a> {
    program: &'a Program,
    inputs: &'a BTreeSet<RelationId>,
    /// Has the key `(relation, input)` if the input reaches the derived relation.
    origins: BTreeMap<(RelationId, RelationId), Origins>,
}

impl<'a> ColumnLineage<'a> {
    /// Traces the relations that these rules derive from these inputs. Tracing stops at each input,
    /// even if one of the rules derives it.
    pub(super) fn new(
        program: &'a Program,
        rules: &[RuleId],
        inputs: &'a BTreeSet<RelationId>,
    ) -> Self {
        let mut lineage = ColumnLineage { program, inputs, origins: BTreeMap::new() };
        loop {
            let mut changed = false;
            for id in rules {
                for &input in inputs {
                    if lineage.apply(&program.rules[*id], input) {
                        changed = true;
                    }
                }
            }
            if !changed {
                return lineage;
            }
        }
    }

    /// Restricts the origins of a rule's head to those that the rule allows. Returns whether they
    /// changed.
    fn apply(&mut self, rule: &Rule, input: RelationId) -> bool {
        // A literal that the input has not reached yet imposes no restriction.
        let by_literal = rule.reads().enumerate().filter_map(|(literal, relation)| {
            let body_origins = self.origins_in_body(relation, input)?;
            Some(head_origins(rule, literal, &body_origins))
        });
        let Some(mut origins) = by_literal.reduce(|a, b| intersect(&a, &b)) else { return false };

        let key = (rule.head.relation, input);
        if let Some(old) = self.origins.get(&key) {
            origins = intersect(old, &origins);
            if origins == *old {
                return false;
            }
        }
        self.origins.insert(key, origins);
        true
    }

    /// Returns the origins of a relation that a rule reads, or `None` if `input` does not reach it.
    fn origins_in_body(&self, relation: RelationId, input: RelationId) -> Option<Origins> {
        if relation == input {
            let columns = 0..self.program.relation(relation).arity;
            Some(columns.map(|column| BTreeSet::from([column])).collect())
        } else if self.inputs.contains(&relation) {
            None
        } else {
            self.origins.get(&(relation, input)).cloned()
        }
    }

    /// Returns the columns of `input` from which `columns` stem, when a rule reads `relation`.
    pub(super) fn trace_back(
        &self,
        relation: RelationId,
        columns: &BTreeSet<usize>,
        input: RelationId,
    ) -> BTreeSet<usize> {
        let origins = self.origins_in_body(relation, input).unwrap_or_default();
        columns.iter().filter_map(|&column| origins.get(column)).flatten().copied().collect()
    }

    /// Returns, for each column of an output, the columns of `input` from which it stems. The
    /// result is empty if the input does not reach the output.
    pub(super) fn output_origins(
        &self,
        output: RelationId,
        input: RelationId,
    ) -> &[BTreeSet<usize>] {
        self.origins.get(&(output, input)).map(Vec::as_slice).unwrap_or_default()
    }
}

fn intersect(left: &Origins, right: &Origins) -> Origins {
    left.iter().zip(right).map(|(left, right)| left & right).collect()
}

/// Returns the origins that the head inherits from one literal, an index into [`Rule::reads`].
fn head_origins(rule: &Rule, literal: usize, body_origins: &Origins) -> Origins {
    let mut origins = vec![BTreeSet::new(); rule.head.terms.len()];
    for (head_column, term) in rule.head.terms.iter().enumerate() {
        let HeadTerm::Expr(Expr::Variable(variable)) = term else { continue };
        for body_column in columns_equal_to(rule, literal, *variable) {
            origins[head_column].extend(&body_origins[body_column]);
        }
    }
    origins
}

/// Returns the columns of a literal that hold `variable`, or one that is equal to it.
fn columns_equal_to(rule: &Rule, literal: usize, variable: VariableId) -> Vec<usize> {
    let equal = equal_variables(rule, variable);
    if let Some(atom) = rule.positive.get(literal) {
        let is_equal = |term: &Term| matches!(term, Term::Variable(id) if equal.contains(id));
        atom.terms.iter().positions(is_equal).collect()
    } else {
        let atom = &rule.negative[literal - rule.positive.len()];
        let is_equal = |term: &NegatedTerm| match term {
            NegatedTerm::Expr(Expr::Variable(id)) => equal.contains(id),
            _ => false,
        };
        atom.terms.iter().positions(is_equal).collect()
    }
}

/// Returns a variable and all variables that conditions of the rule make equal to it.
fn equal_variables(rule: &Rule, variable: VariableId) -> BTreeSet<VariableId> {
    let mut equal = BTreeSet::from([variable]);
    loop {
        let old_size = equal.len();
        for (left, right) in rule.conditions.iter().filter_map(equated_variables) {
            if equal.contains(&left) || equal.contains(&right) {
                equal.extend([left, right]);
            }
        }
        if equal.len() == old_size {
            return equal;
        }
    }
}

/// Returns the two variables of a condition `X = Y` or `X == Y`.
fn equated_variables(condition: &Condition) -> Option<(VariableId, VariableId)> {
    match condition {
        Condition::Bind { variable: left, value: Expr::Variable(right), .. }
        | Condition::Compare {
            comparator: Comparator::Eq,
            left: Expr::Variable(left),
            right: Expr::Variable(right),
            ..
        } => Some((*left, *right)),
        _ => None,
    }
}
