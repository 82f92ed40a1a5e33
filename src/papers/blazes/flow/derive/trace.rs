//! Traces columns back to the inputs of a component, through equal variables in its rules.
//!
//! A column j of a relation *stems from* column c of an input if the following is true. Each
//! derivation that uses a fact of the input has the same value in j as this fact has in c. So a
//! fact with a given value in j depends only on facts of the input that have the same value in c.
//!
//! The result is the greatest solution. All rules of a relation must agree on a column. So must all
//! literals of a rule through which the input arrives.

use dedalus::program::{
    Condition, Expr, HeadTerm, NegatedTerm, Program, RelationId, Rule, RuleId, Term, VariableId,
};
use std::collections::{BTreeMap, BTreeSet};

/// For each column of a relation, the columns of an input that it stems from.
type Stems = Vec<BTreeSet<usize>>;

/// The origin of the columns of each relation that a component derives, for each input.
#[derive(Debug, Default)]
pub struct Trace {
    stems: BTreeMap<(RelationId, RelationId), Stems>,
}

impl Trace {
    /// Traces the relations that these rules derive from these inputs. The trace stops at each
    /// input, even if one of the rules derives it.
    pub fn of(program: &Program, rules: &[RuleId], inputs: &BTreeSet<RelationId>) -> Trace {
        let mut trace = Trace::default();
        loop {
            let mut changed = false;
            for rule in rules.iter().map(|rule| &program.rules[rule.0 as usize]) {
                for &input in inputs {
                    changed |= trace.apply(program, rule, input, inputs);
                }
            }
            if !changed {
                return trace;
            }
        }
    }

    /// Applies one rule. Returns whether that changed anything.
    fn apply(
        &mut self,
        program: &Program,
        rule: &Rule,
        input: RelationId,
        inputs: &BTreeSet<RelationId>,
    ) -> bool {
        let mut found: Option<Stems> = None;
        for (index, relation) in rule.reads().enumerate() {
            // If the input has not reached this relation yet, there is no restriction yet.
            let Some(stems) = self.read(program, relation, input, inputs) else { continue };
            let here: Stems =
                rule.head.terms.iter().map(|term| stems_of(rule, term, index, &stems)).collect();
            found = Some(match found {
                None => here,
                Some(before) => before.iter().zip(&here).map(|(a, b)| a & b).collect(),
            });
        }
        let Some(found) = found else { return false };
        match self.stems.get_mut(&(rule.head.relation, input)) {
            None => {
                self.stems.insert((rule.head.relation, input), found);
                true
            }
            Some(before) => {
                let both: Stems = before.iter().zip(&found).map(|(a, b)| a & b).collect();
                let changed = *before != both;
                *before = both;
                changed
            }
        }
    }

    /// Returns the columns of the input from which the columns of a relation stem, for a rule that
    /// reads the relation. Returns `None` if the input does not reach it.
    fn read(
        &self,
        program: &Program,
        relation: RelationId,
        input: RelationId,
        inputs: &BTreeSet<RelationId>,
    ) -> Option<Stems> {
        if inputs.contains(&relation) {
            let own = |column| BTreeSet::from([column]);
            return (relation == input)
                .then(|| (0..program.relation(relation).arity).map(own).collect());
        }
        self.stems.get(&(relation, input)).cloned()
    }

    /// Returns the columns of `input` from which the given columns of `relation` stem, for a rule
    /// that reads the relation.
    pub fn columns(
        &self,
        program: &Program,
        (relation, columns): (RelationId, &BTreeSet<usize>),
        input: RelationId,
        inputs: &BTreeSet<RelationId>,
    ) -> BTreeSet<usize> {
        let stems = self.read(program, relation, input, inputs).unwrap_or_default();
        columns.iter().filter_map(|&column| stems.get(column)).flatten().copied().collect()
    }

    /// Returns the columns of an input that a derived relation still has, each with its column in
    /// that relation.
    pub fn kept(&self, relation: RelationId, input: RelationId) -> Vec<(usize, usize)> {
        let stems = self.stems.get(&(relation, input)).map_or(&[][..], Vec::as_slice);
        let pairs = stems.iter().enumerate();
        pairs.flat_map(|(column, from)| from.iter().map(move |&from| (from, column))).collect()
    }
}

/// Returns the columns of the input from which a column of the head stems, according to the literal
/// with this index.
fn stems_of(rule: &Rule, term: &HeadTerm, index: usize, stems: &Stems) -> BTreeSet<usize> {
    let HeadTerm::Expr(Expr::Variable(variable)) = term else { return BTreeSet::new() };
    let equal = equal_to(rule, *variable);
    let columns: Vec<usize> = if let Some(atom) = rule.positive.get(index) {
        let has = |term: &Term| matches!(term, Term::Variable(other) if equal.contains(other));
        (0..atom.terms.len()).filter(|&column| has(&atom.terms[column])).collect()
    } else {
        let terms = &rule.negative[index - rule.positive.len()].terms;
        let has = |term: &NegatedTerm| matches!(term, NegatedTerm::Expr(Expr::Variable(other)) if equal.contains(other));
        (0..terms.len()).filter(|&column| has(&terms[column])).collect()
    };
    columns.into_iter().flat_map(|column| stems[column].iter().copied()).collect()
}

/// Returns a variable and all variables that conditions of the rule make equal to it.
fn equal_to(rule: &Rule, variable: VariableId) -> BTreeSet<VariableId> {
    let mut equal = BTreeSet::from([variable]);
    loop {
        let before = equal.len();
        for condition in &rule.conditions {
            let (left, right) = match condition {
                Condition::Bind { variable, value: Expr::Variable(other), .. } => {
                    (*variable, *other)
                }
                Condition::Compare {
                    comparator: dedalus::program::rule::Comparator::Eq,
                    left: Expr::Variable(left),
                    right: Expr::Variable(right),
                    ..
                } => (*left, *right),
                _ => continue,
            };
            if equal.contains(&left) || equal.contains(&right) {
                equal.extend([left, right]);
            }
        }
        if equal.len() == before {
            return equal;
        }
    }
}
