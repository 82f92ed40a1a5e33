//! Finds columns that have finitely many different values in a run, from the form of the rules.
//!
//! The steps before the late ones create finitely many values, so only the clauses that can fire in
//! late steps matter. There are two independent arguments. The first follows the flow of values
//! between predicates, and knows that `N + 1` is harmless under `N < 3`. The second follows
//! [classes](crate::translate::sorts) of columns, and knows that a sequence number in one column
//! adds no values to another.

use super::Quiescence;
use crate::cubes::{self, Cube, Operand};
use crate::translate::{
    AggregateKind, ClassIndex, ClauseLiteral, NormalClause, Predicate, PredicateId, PredicateKind,
    PredicateSet, STAMP,
};
use dedalus::graph::reachable;
use dedalus::plant_bug;
use smt::terms::{SmtOperator, SmtTerm, TermHead};

impl Quiescence<'_, '_, '_> {
    /// Whether a variable of a cube has finitely many values in its matches in all states of a run.
    pub(super) fn has_finitely_many_values(&self, cube: &Cube, variable: usize) -> bool {
        let binds_it = |predicate: PredicateId, row: &[Operand]| {
            row[..self.rules[predicate].sorts.len()].contains(&Operand::Variable(variable))
        };
        if cube.present.iter().any(|((_, predicate), row)| {
            binds_it(*predicate, row) && self.reads_no_counter(*predicate)
        }) {
            return true;
        }

        let sources = self.sources(cube.present.iter().map(|&((_, predicate), _)| predicate));
        let computed = self.rules.with_inner_classes(
            sources.into_iter().flat_map(|source| self.computed_classes(source)),
        );
        let (class, _) = cubes::variable_columns(cube, self.rules).unwrap_or_default()[&variable];
        let involved = self.rules.with_inner_classes([class]);
        let nests_forever = involved.iter().any(|&class| self.contains_itself(class));
        plant_bug!(self.omitted, "nesting", nests_forever = false);
        class != STAMP && involved.is_disjoint(&computed) && !nests_forever
    }

    /// Whether rules may build tuples, sets or maps for a variable of a cube. A function may return
    /// anything.
    pub(super) fn may_be_compound(&self, cube: &Cube, variable: usize) -> bool {
        let (class, _) = cubes::variable_columns(cube, self.rules).unwrap_or_default()[&variable];
        self.rules.compounds.contains_key(&class)
            || !self.rules.functions.is_empty()
            || self.program.has_lattice_columns()
    }

    /// Iterates over the clauses that can give a predicate new facts in late steps.
    fn live_clauses(&self, predicate: PredicateId) -> impl Iterator<Item = &NormalClause> {
        let has_settled = self.late.settled.contains(&predicate);
        self.rules.clauses_of(predicate).filter(move |clause| {
            self.late.can_fire(clause) && !(has_settled && clause.is_inductive())
        })
    }

    /// Returns the predicates that change, and from which values can flow into `roots` in late
    /// steps.
    fn sources(&self, roots: impl IntoIterator<Item = PredicateId>) -> PredicateSet {
        let changes = |&predicate: &PredicateId| {
            !self.system.encoding.is_static(predicate) && !self.late.ended.contains(&predicate)
        };
        reachable(roots.into_iter().filter(changes), |predicate| {
            let declaration = &self.rules[predicate];
            let literals = self.live_clauses(predicate).flat_map(|clause| &clause.body);
            let read = literals.filter_map(ClauseLiteral::positive_atom).map(|atom| atom.predicate);
            read.chain(declaration.members()).chain(declaration.enabled).filter(changes)
        })
    }

    /// Whether no rule that may count forever contributes to a predicate in late steps. The
    /// analysis of counters does not read history rules.
    fn reads_no_counter(&self, predicate: PredicateId) -> bool {
        let counters = &self.induction.context.task.analysis.counters;
        let counts = |clause: &NormalClause| {
            counters
                .iter()
                .any(|counter| Some(self.program.rules[counter.rule].span) == clause.span)
        };
        self.sources([predicate]).into_iter().all(|source| {
            let declaration = &self.rules[source];
            declaration.is_local()
                && !is_untranslated(declaration)
                && !self.live_clauses(source).any(counts)
        })
    }

    /// Returns the classes of the columns in which a predicate can get a value that is not just
    /// assembled from those that it reads.
    fn computed_classes(&self, predicate: PredicateId) -> Vec<ClassIndex> {
        let declaration = &self.rules[predicate];
        let classes = &declaration.classes;
        if let PredicateKind::Aggregate(
            AggregateKind::Count | AggregateKind::Sum | AggregateKind::Join(_),
            _,
        ) = declaration.kind
        {
            return Vec::from_iter(classes.last().copied());
        }

        let binds_computed_value = |literal: &ClauseLiteral| match literal {
            ClauseLiteral::Match { formula, .. } => computes(formula),
            _ => false,
        };
        let is_computed = |column: usize| {
            self.live_clauses(predicate).any(|clause| {
                computes(&clause.head.arguments[column])
                    || clause.body.iter().any(binds_computed_value)
            })
        };
        // A location is one of the finitely many nodes.
        let columns = usize::from(declaration.is_located)..classes.len();
        columns
            .filter(|&column| is_untranslated(declaration) || is_computed(column))
            .map(|column| classes[column])
            .collect()
    }

    fn contains_itself(&self, class: ClassIndex) -> bool {
        let parts = self.rules.compounds.get(&class).into_iter().flat_map(|inner| inner.values());
        self.rules.with_inner_classes(parts.copied()).contains(&class)
    }
}

pub(super) fn is_untranslated(predicate: &Predicate) -> bool {
    let lacks_guard = predicate.is_offer() && predicate.enabled.is_none();
    lacks_guard || predicate.kind == PredicateKind::Arbitrary
}

/// Whether a term has arithmetic, or a function other than those of tuples and sets.
fn computes(term: &SmtTerm) -> bool {
    use SmtOperator::{Add, Divide, Multiply, Subtract};
    let is_computation = match term.head() {
        TermHead::Operator(operator) => matches!(operator, Add | Subtract | Multiply | Divide),
        TermHead::Function(function) => {
            let is_structural =
                ["tuple/", "set/", "in/"].iter().any(|prefix| function.name.starts_with(prefix));
            !is_structural && !term.parts().is_empty()
        }
        TermHead::Variable(..) | TermHead::Integer(_) | TermHead::Exists => false,
    };
    is_computation || term.parts().iter().any(computes)
}
