//! Finds the columns whose values a rule may order. A string that the model does not mention has no
//! place in the order of its symbols ([`crate::values::Vocabulary`]), so it is an error there.

use crate::codes;
use crate::failure::Abort;
use crate::values::{RealFact, excerpt};
use dedalus::diagnostic::Diagnostic;
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::AggregateFunction;
use dedalus::program::{
    Comparator, Condition, Expr, HeadTerm, Program, RelationId, Rule, Term, VariableId,
};
use std::collections::BTreeSet;

/// Columns are counted from the end, because only some atoms start with a location.
#[derive(Debug)]
pub(crate) struct OrderedColumns(BTreeSet<(RelationId, usize)>);

impl OrderedColumns {
    pub(super) fn new<'r>(
        program: &Program,
        rules: impl Iterator<Item = &'r Rule> + Clone,
    ) -> Self {
        let merging = RelationId::enumerate(&program.relations)
            .filter(|(_, relation)| relation.lattice.as_ref().is_some_and(needs_order));
        let mut ordered = OrderedColumns(merging.map(|(id, _)| (id, 0)).collect());
        loop {
            let count = ordered.0.len();
            for rule in rules.clone() {
                ordered.add_reads(rule);
            }
            if ordered.0.len() == count {
                return ordered;
            }
        }
    }

    fn add_reads(&mut self, rule: &Rule) {
        let variables = self.ordered_variables(rule);
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().rev().enumerate() {
                if matches!(term, Term::Variable(variable) if variables.contains(variable)) {
                    self.0.insert((atom.relation, column));
                }
            }
        }
    }

    fn ordered_variables(&self, rule: &Rule) -> BTreeSet<VariableId> {
        let calls = rule.subexpressions();
        let ordering =
            calls.filter(|call| matches!(call, Expr::Apply(function, _) if may_order(function)));
        let mut variables = BTreeSet::from_iter(ordering.flat_map(Expr::variables));

        for (column, term) in rule.head.terms.iter().rev().enumerate() {
            match term {
                HeadTerm::Aggregate(aggregate)
                    if aggregate.function != AggregateFunction::Count =>
                {
                    variables.insert(aggregate.variable);
                }
                HeadTerm::Expr(expr) if self.0.contains(&(rule.head.relation, column)) => {
                    variables.extend(sources(expr))
                }
                _ => {}
            }
        }

        // A condition binds its variables before later ones use them.
        for condition in rule.conditions.iter().rev() {
            let operands = match condition {
                Condition::Compare { comparator: Comparator::Eq | Comparator::Ne, .. } => continue,
                Condition::Compare { left, right, .. } => vec![left, right],
                Condition::Bind { variable, value, .. } if variables.contains(variable) => {
                    vec![value]
                }
                Condition::Member { pattern, value, .. }
                    if pattern.binds().iter().any(|bound| variables.contains(bound)) =>
                {
                    vec![value]
                }
                Condition::Bind { .. } | Condition::Member { .. } => continue,
            };
            variables.extend(operands.into_iter().flat_map(sources));
        }
        variables
    }

    /// Fails if a fact has an unknown string in an ordered column.
    pub(crate) fn check(&self, program: &Program, fact: &RealFact) -> Result<(), Abort> {
        let mut strings = Vec::new();
        for (column, value) in fact.values.iter().rev().enumerate() {
            if self.0.contains(&(fact.relation, column)) {
                value.each_symbol(&mut |name| strings.push(name));
            }
        }
        let Some(string) = strings.iter().find(|name| program.symbols.get(name).is_none()) else {
            return Ok(());
        };

        let message = format!(
            "a rule may order the string \"{}\" in {}, but the model does not mention it",
            excerpt(string),
            fact.show(program)
        );
        let help = "report an integer instead, or list such strings in facts of the model";
        Err(Diagnostic::new(codes::CANNOT_JUDGE, message).help(help).into())
    }
}

/// Returns the variables whose strings can end up in the value of an expression.
fn sources(expr: &Expr) -> Vec<VariableId> {
    match expr {
        Expr::Variable(variable) => vec![*variable],
        Expr::Constant(_) | Expr::Negate(_) | Expr::Binary(..) | Expr::Apply(Function::Size, _) => {
            Vec::new()
        }
        Expr::Apply(_, arguments) => arguments.iter().flat_map(sources).collect(),
    }
}

fn needs_order(lattice: &Lattice) -> bool {
    *lattice != Lattice::Set
}

fn may_order(function: &Function) -> bool {
    match function {
        Function::Tuple
        | Function::Set
        | Function::Map
        | Function::Size
        | Function::Entries
        | Function::ToMap
        | Function::Range
        | Function::Contains => false,
        Function::Above(lattice) | Function::Join(lattice) => needs_order(lattice),
        _ => !function.is_set_operation(),
    }
}
