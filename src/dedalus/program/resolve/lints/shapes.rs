//! Estimates where tuples, sets and maps occur, for the lints that need to know.
//!
//! We follow whole values through columns and equations, but not into the parts of other values. So
//! the estimate can miss a shape, which is acceptable for a warning and for nothing else.

use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::resolve::all_rules;
use crate::program::{
    Condition, Expr, HeadTerm, Program, RelationId, Rule, Term, Value, VariableId,
};
use crate::value::CompoundShape;
use rustc_hash::FxHashSet;

const ALL_SHAPES: [CompoundShape; 3] =
    [CompoundShape::Tuple, CompoundShape::Set, CompoundShape::Map];

/// The shapes that the columns of a program may have.
pub(super) struct Shapes {
    /// Columns are counted from the end, because observer rules start with the location.
    columns: FxHashSet<(RelationId, usize, CompoundShape)>,
}

impl Shapes {
    /// Follows the values from the facts through the rules, up to a fixpoint.
    pub(super) fn infer(program: &Program) -> Self {
        let mut shapes = Shapes { columns: FxHashSet::default() };
        for given in &program.facts {
            for (column, &value) in given.fact.values.iter().rev().enumerate() {
                if let Some(shape) = shape_of(value) {
                    shapes.columns.insert((given.fact.relation, column, shape));
                }
            }
        }

        loop {
            let old_size = shapes.columns.len();
            for rule in all_rules(program) {
                shapes.add_head(rule);
            }
            if shapes.columns.len() == old_size {
                return shapes;
            }
        }
    }

    fn add_head(&mut self, rule: &Rule) {
        let variables = self.in_rule(rule);
        for (column, term) in rule.head.terms.iter().rev().enumerate() {
            let HeadTerm::Expr(expr) = term else { continue };
            for shape in variables.shapes_of(expr) {
                self.columns.insert((rule.head.relation, column, shape));
            }
        }
    }

    /// Returns the shapes that the variables of a rule may have.
    pub(super) fn in_rule(&self, rule: &Rule) -> RuleShapes {
        let mut shapes = RuleShapes { variables: FxHashSet::default() };
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().rev().enumerate() {
                let Term::Variable(variable) = *term else { continue };
                for shape in ALL_SHAPES {
                    if self.columns.contains(&(atom.relation, column, shape)) {
                        shapes.variables.insert((variable, shape));
                    }
                }
            }
        }

        for condition in &rule.conditions {
            let Condition::Bind { variable, value, .. } = condition else { continue };
            for shape in shapes.shapes_of(value) {
                shapes.variables.insert((*variable, shape));
            }
        }
        shapes
    }
}

/// The shapes that the variables of one rule may have.
pub(super) struct RuleShapes {
    variables: FxHashSet<(VariableId, CompoundShape)>,
}

impl RuleShapes {
    /// Returns whether the value of an expression may have a shape. `{}` counts as a set.
    pub(super) fn may_have(&self, expr: &Expr, shape: CompoundShape) -> bool {
        match expr {
            Expr::Constant(value) => shape_of(*value) == Some(shape),
            Expr::Variable(variable) => self.variables.contains(&(*variable, shape)),
            Expr::Apply(function, _) => shape_of_result(function) == Some(shape),
            _ => false,
        }
    }

    fn shapes_of(&self, expr: &Expr) -> Vec<CompoundShape> {
        ALL_SHAPES.into_iter().filter(|&shape| self.may_have(expr, shape)).collect()
    }
}

fn shape_of(value: Value) -> Option<CompoundShape> {
    value.compound().map(|value| value.shape())
}

fn shape_of_result(function: &Function) -> Option<CompoundShape> {
    match function {
        Function::Tuple => Some(CompoundShape::Tuple),
        Function::Set | Function::Values | Function::Join(Lattice::Set) => Some(CompoundShape::Set),
        Function::Map | Function::ToMap | Function::Join(Lattice::Map(_)) => {
            Some(CompoundShape::Map)
        }
        _ => None,
    }
}
