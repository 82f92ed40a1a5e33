//! Infers a *sort* for each column, to find out which values small instances need there and which
//! of these are interchangeable.
//!
//! Columns have the same sort if rules join, compare or compute with their values. Values of
//! different sorts never meet, so each sort gets its own. Locations are a sort too, and so are the
//! parts of the tuples, sets and maps of a sort. The inference is unification: each column and each
//! variable has a *slot*, and a sort is a set of slots in a union-find structure.
//!
//! **Interchangeable values.** This is symmetry reduction with inferred scalarsets (Ip and Dill,
//! *Better verification through symmetry*, FMSD 1996, <https://doi.org/10.1007/BF00625968>).
//! Consider a sort whose values no rule orders or computes with, and take those of its values that
//! neither a rule nor a fact of a derived relation names. Rules use such values only in joins, `==`
//! and `!=`, and a permutation of them preserves the results of all of these. So it maps the runs
//! of an instance, step by step, to the runs of its image, and both instances have the same
//! verdict. The same is true of nodes that are not named.
//!
//! **Example.** In `put(#N, K, V)@async :- write(N, K, V), V > 0;`, the first column of `write` has
//! the sort of locations, the second is only copied, and the third is ordered. So with two nodes,
//! the instance `write(#n1, n2, v1, 1)` has the same verdict as `write(#n2, n1, v2, 1)`, but
//! replacing its last value could change the verdict.

use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{AggregateBehavior, Comparator, Pattern};
use dedalus::program::{
    Atom, Condition, Constant, Destination, Expr, HeadTerm, NegatedAtom, NegatedTerm, Premise,
    Program, RelationId, Rule, Term, Value, VariableId,
};
use petgraph::unionfind::UnionFind;
use std::collections::{BTreeMap, BTreeSet};

/// Anything that holds values: a column, a variable, an operand, or the parts of another slot.
type Slot = usize;

/// The slot of all locations.
const LOCATION: Slot = 0;

/// Identifies a sort by the slot that represents its set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SortId(Slot);

/// How the rules use the values of a sort.
#[derive(Debug, Default)]
pub(super) struct Sort {
    /// If rules use its values as tuples, sets or maps: one slot for everything in them.
    parts: Option<Slot>,
    /// Whether rules order its values or compute with them, so that they are not interchangeable.
    pub is_ordered: bool,
    /// Whether rules compute with its values.
    pub is_integer: bool,
    /// The values that rules and facts of derived relations name.
    pub constants: BTreeSet<Constant>,
}

impl Sort {
    /// Returns whether the sort needs other values than integers and symbols.
    pub(crate) fn is_compound(&self) -> bool {
        self.parts.is_some()
    }
}

/// The sorts of the columns of a program.
#[derive(Debug)]
pub(super) struct ColumnSorts {
    /// For each relation, the slot of its first column. Those of its other columns follow.
    first_slots: Vec<Slot>,
    sets: UnionFind<Slot>,
    /// An entry for each slot, which is empty unless the slot represents its set.
    sorts: Vec<Sort>,
}

impl ColumnSorts {
    /// Infers the sorts from the operational rules, the assumptions, and the facts of derived
    /// relations.
    pub(super) fn infer(program: &Program) -> Self {
        let mut sorts = ColumnSorts::with_unrelated_columns(program);
        Inference { sorts: &mut sorts, program, variables: Vec::new() }.visit_program();
        sorts.propagate_order_to_parts();
        sorts
    }

    /// Creates [`LOCATION`] and a slot for each column.
    fn with_unrelated_columns(program: &Program) -> Self {
        let mut first_slots = Vec::new();
        let mut slot_count = LOCATION + 1;
        for relation in &program.relations {
            first_slots.push(slot_count);
            slot_count += relation.arity;
        }
        let sorts = (0..slot_count).map(|_| Sort::default()).collect();
        ColumnSorts { first_slots, sets: UnionFind::new(slot_count), sorts }
    }

    pub(super) fn get(&self, SortId(root): SortId) -> &Sort {
        &self.sorts[root]
    }

    pub(crate) fn of_column(&self, relation: RelationId, column: usize) -> SortId {
        SortId(self.sets.find(self.column_slot(relation, column)))
    }

    pub(crate) fn of_locations(&self) -> SortId {
        SortId(self.sets.find(LOCATION))
    }

    /// Iterates over the constants of all sorts.
    pub(super) fn constants(&self) -> impl Iterator<Item = &Constant> {
        self.sorts.iter().flat_map(|sort| &sort.constants)
    }

    fn new_slot(&mut self) -> Slot {
        self.sorts.push(Sort::default());
        self.sets.new_set()
    }

    fn column_slot(&self, relation: RelationId, column: usize) -> Slot {
        self.first_slots[relation] + column
    }

    /// Returns the slot for everything in the tuples, sets and maps of a slot. Asking for it makes
    /// the sort compound.
    fn parts_slot(&mut self, slot: Slot) -> Slot {
        if let Some(parts) = self.sort_mut(slot).parts {
            return parts;
        }
        let parts = self.new_slot();
        self.sort_mut(slot).parts = Some(parts);
        parts
    }

    fn sort_mut(&mut self, slot: Slot) -> &mut Sort {
        &mut self.sorts[self.sets.find(slot)]
    }

    /// Gives two slots the same sort, and likewise their parts.
    fn unify(&mut self, left: Slot, right: Slot) {
        let mut pending = vec![(left, right)];
        while let Some((left, right)) = pending.pop() {
            let left = self.sets.find(left);
            let right = self.sets.find(right);
            if left == right {
                continue;
            }

            self.sets.union(left, right);
            let root = self.sets.find(left);
            let former_root = if root == left { right } else { left };
            let absorbed = std::mem::take(&mut self.sorts[former_root]);

            let sort = &mut self.sorts[root];
            sort.is_ordered |= absorbed.is_ordered;
            sort.is_integer |= absorbed.is_integer;
            sort.constants.extend(absorbed.constants);
            match (sort.parts, absorbed.parts) {
                (Some(parts), Some(absorbed_parts)) => pending.push((parts, absorbed_parts)),
                (Some(_), None) => {}
                (None, absorbed_parts) => sort.parts = absorbed_parts,
            }
        }
    }

    /// Records that the program names a value in a slot, and with it all parts of that value.
    fn add_constant(&mut self, slot: Slot, constant: Constant) {
        let mut pending = vec![(slot, constant)];
        while let Some((slot, constant)) = pending.pop() {
            if let Constant::Compound(_, parts) = &constant {
                let parts_slot = self.parts_slot(slot);
                pending.extend(parts.iter().map(|part| (parts_slot, part.clone())));
            }
            self.sort_mut(slot).constants.insert(constant);
        }
    }

    fn mark_ordered(&mut self, slot: Slot) {
        self.sort_mut(slot).is_ordered = true;
    }

    fn mark_integer(&mut self, slot: Slot) {
        self.mark_ordered(slot);
        self.sort_mut(slot).is_integer = true;
    }

    fn mark_all_ordered(&mut self) {
        for slot in 0..self.sorts.len() {
            self.mark_ordered(slot);
        }
    }

    /// Marks the parts of ordered values as ordered, because the order of values depends on their
    /// parts.
    fn propagate_order_to_parts(&mut self) {
        let ordered = self.sorts.iter().filter(|sort| sort.is_ordered);
        let mut pending: Vec<Slot> = ordered.filter_map(|sort| sort.parts).collect();
        while let Some(slot) = pending.pop() {
            let sort = self.sort_mut(slot);
            if !sort.is_ordered {
                sort.is_ordered = true;
                pending.extend(sort.parts);
            }
        }
    }
}

/// Walks over a program, and records how it uses values.
struct Inference<'a> {
    sorts: &'a mut ColumnSorts,
    program: &'a Program,
    /// The slot of each variable of the current rule.
    variables: Vec<Slot>,
}

impl Inference<'_> {
    fn visit_program(&mut self) {
        let program = self.program;
        for (id, relation) in RelationId::enumerate(&program.relations) {
            if relation.builtin {
                // This is `node`, whose column holds locations.
                self.sorts.unify(LOCATION, self.sorts.column_slot(id, 0));
            }
            if let Some(lattice) = &relation.lattice {
                self.visit_lattice(self.sorts.column_slot(id, relation.arity - 1), lattice);
            }
        }

        // Each instance replaces the facts of input relations, so only the others count.
        let facts = program.facts.iter().map(|given| &given.fact);
        for fact in facts.filter(|fact| !program.relation(fact.relation).is_edb()) {
            for (column, &value) in fact.values.iter().enumerate() {
                self.add_value(self.sorts.column_slot(fact.relation, column), value);
            }
        }

        for rule in &program.rules {
            self.visit_rule(rule);
        }
        self.visit_cancellations();
        self.visit_sorted_sends();
        self.visit_assumptions();
    }

    /// The `delete` rule of a timer derives a helper relation, which is matched against the timer.
    fn visit_cancellations(&mut self) {
        for cancellation in &self.program.environment.cancellations {
            for (helper_column, &timer_column) in cancellation.columns.iter().enumerate() {
                let helper = self.sorts.column_slot(cancellation.helper, helper_column);
                let timer = self.sorts.column_slot(cancellation.timer, timer_column);
                self.sorts.unify(helper, timer);
            }
        }
    }

    /// `fifo r, s by index;` compares the values in that column of all its relations.
    fn visit_sorted_sends(&mut self) {
        for sorted in &self.program.delivery.sorted_sends {
            let keys = self.sorts.new_slot();
            self.sorts.mark_ordered(keys);
            for &(relation, column) in &sorted.columns {
                self.sorts.unify(keys, self.sorts.column_slot(relation, column));
            }
        }
    }

    fn visit_assumptions(&mut self) {
        for (premise, _) in &self.program.premises.assumptions {
            match premise {
                // `assume never` may allow an instance but not a renamed copy of it, so we give up
                // all symmetry. Unifying its columns, as for a rule, would take values away from
                // them.
                Premise::Never(_) => self.sorts.mark_all_ordered(),
                Premise::Ring(_) | Premise::Shared(_) | Premise::Once(_) | Premise::Node(_) => {}
            }
        }
    }

    fn variable(&self, variable: VariableId) -> Slot {
        self.variables[variable]
    }

    fn add_value(&mut self, slot: Slot, value: Value) {
        self.sorts.add_constant(slot, self.program.constant(value));
    }

    fn visit_rule(&mut self, rule: &Rule) {
        self.variables = rule.variables.iter().map(|_| self.sorts.new_slot()).collect();
        if let Some(location) = rule.location {
            self.visit_term(LOCATION, location);
        }

        for atom in &rule.positive {
            self.visit_atom(atom);
        }
        for atom in &rule.negative {
            self.visit_negated_atom(atom);
        }
        for condition in &rule.conditions {
            self.visit_condition(condition);
        }
        self.visit_head(rule);
    }

    fn visit_term(&mut self, slot: Slot, term: Term) {
        match term {
            Term::Variable(variable) => self.sorts.unify(slot, self.variable(variable)),
            Term::Constant(value) => self.add_value(slot, value),
            Term::Anonymous => {}
        }
    }

    fn visit_atom(&mut self, atom: &Atom) {
        for (column, &term) in atom.terms.iter().enumerate() {
            self.visit_term(self.sorts.column_slot(atom.relation, column), term);
        }
    }

    fn visit_negated_atom(&mut self, atom: &NegatedAtom) {
        let mut first_occurrences: BTreeMap<u32, Slot> = BTreeMap::new();
        for (column, term) in atom.terms.iter().enumerate() {
            let slot = self.sorts.column_slot(atom.relation, column);
            match term {
                NegatedTerm::Expr(expr) => self.visit_expr(slot, expr),
                // An existential variable that occurs twice, as in `notin p(Y, Y)`, is a join.
                NegatedTerm::Existential(variable) => {
                    let first = *first_occurrences.entry(*variable).or_insert(slot);
                    self.sorts.unify(slot, first);
                }
            }
        }
    }

    fn visit_condition(&mut self, condition: &Condition) {
        match condition {
            Condition::Compare { comparator, left, right, .. } => {
                let operands = self.sorts.new_slot();
                self.visit_expr(operands, left);
                self.visit_expr(operands, right);
                if !matches!(comparator, Comparator::Eq | Comparator::Ne) {
                    self.sorts.mark_ordered(operands);
                }
            }
            Condition::Member { pattern, value, each, .. } => {
                let whole = self.sorts.new_slot();
                self.visit_expr(whole, value);
                // With `each`, the pattern matches the elements of the value, and otherwise the
                // value itself.
                let matched = if *each { self.sorts.parts_slot(whole) } else { whole };
                self.visit_pattern(matched, pattern);
            }
            Condition::Bind { variable, value, .. } => {
                self.visit_expr(self.variable(*variable), value);
            }
        }
    }

    fn visit_head(&mut self, rule: &Rule) {
        if let Destination::At(expr) = &rule.head.destination {
            self.visit_expr(LOCATION, expr);
        }
        for (column, term) in rule.head.terms.iter().enumerate() {
            let slot = self.sorts.column_slot(rule.head.relation, column);
            match term {
                HeadTerm::Expr(expr) => self.visit_expr(slot, expr),
                HeadTerm::Aggregate(aggregate) => match aggregate.function.behavior() {
                    AggregateBehavior::Count => self.sorts.mark_integer(slot),
                    AggregateBehavior::Arithmetic => {
                        self.sorts.unify(slot, self.variable(aggregate.variable));
                        self.sorts.mark_integer(slot);
                    }
                    AggregateBehavior::Best(_) => {
                        self.sorts.unify(slot, self.variable(aggregate.variable));
                        self.sorts.mark_ordered(slot);
                    }
                },
            }
        }
    }

    /// Records that an expression has the sort of `slot`.
    fn visit_expr(&mut self, slot: Slot, expr: &Expr) {
        match expr {
            Expr::Constant(value) => self.add_value(slot, *value),
            Expr::Variable(variable) => self.sorts.unify(slot, self.variable(*variable)),
            Expr::Apply(function, arguments) => self.visit_call(slot, function, arguments),
            Expr::Negate(inner) => {
                self.sorts.mark_integer(slot);
                self.visit_expr(slot, inner);
            }
            Expr::Binary(_, left, right) => {
                self.sorts.mark_integer(slot);
                self.visit_expr(slot, left);
                self.visit_expr(slot, right);
            }
        }
    }

    /// Records that the result of a call has the sort of `slot`.
    ///
    /// All arguments share one sort, and so do all parts of a value. That is coarse, but it means
    /// that we need not track which argument or part ends up where.
    fn visit_call(&mut self, slot: Slot, function: &Function, arguments: &[Expr]) {
        let operands = self.sorts.new_slot();
        for argument in arguments {
            self.visit_expr(operands, argument);
        }

        match function {
            Function::Tuple | Function::Set | Function::Map => {
                let parts = self.sorts.parts_slot(slot);
                self.sorts.unify(parts, operands);
            }
            Function::Size => self.sorts.mark_integer(slot),
            Function::Sum => {
                let parts = self.sorts.parts_slot(operands);
                self.sorts.mark_integer(parts);
                self.sorts.mark_integer(slot);
            }
            Function::Min | Function::Max => {
                self.sorts.unify(slot, operands);
                self.sorts.mark_ordered(slot);
            }
            Function::Entries => {
                // The result is a set of pairs, which consist of the parts of the map.
                let pairs = self.sorts.parts_slot(slot);
                let pair_parts = self.sorts.parts_slot(pairs);
                let map_parts = self.sorts.parts_slot(operands);
                self.sorts.unify(pair_parts, map_parts);
            }
            Function::ToMap => {
                let pairs = self.sorts.parts_slot(operands);
                let pair_parts = self.sorts.parts_slot(pairs);
                let map_parts = self.sorts.parts_slot(slot);
                self.sorts.unify(pair_parts, map_parts);
            }
            Function::Above(lattice) => {
                self.visit_lattice(operands, lattice);
                self.sorts.mark_integer(slot);
            }
            Function::Join(lattice) => {
                self.sorts.unify(slot, operands);
                self.visit_lattice(slot, lattice);
            }
            Function::Versions(_) | Function::Values => {
                // The result may be a part of the argument, and its elements may be parts of the
                // argument or parts of those.
                let parts = self.sorts.parts_slot(operands);
                let elements = self.sorts.parts_slot(slot);
                let inner = self.sorts.parts_slot(parts);
                self.sorts.unify(slot, parts);
                self.sorts.unify(elements, parts);
                self.sorts.unify(elements, inner);
            }
            // A declared function can compare, take apart and combine its arguments in any way.
            Function::Merge | Function::UserDefined(_) => {
                self.sorts.unify(slot, operands);
                self.sorts.mark_ordered(slot);
            }
        }
    }

    /// Records that the values in `slot` are merged with the join of a lattice.
    fn visit_lattice(&mut self, slot: Slot, lattice: &Lattice) {
        match lattice {
            Lattice::Max | Lattice::Min | Lattice::UserDefined(_) => self.sorts.mark_ordered(slot),
            Lattice::Bool(value) => self.add_value(slot, *value),
            Lattice::Finite(order) => {
                for &element in order.definition.elements().iter() {
                    self.add_value(slot, element);
                }
            }
            Lattice::Set => {
                // Union does not look at the elements, so this only makes the sort compound.
                self.sorts.parts_slot(slot);
            }
            Lattice::Map(values) => {
                let parts = self.sorts.parts_slot(slot);
                self.visit_lattice(parts, values);
            }
            Lattice::Dom(types) => {
                let parts = self.sorts.parts_slot(slot);
                self.visit_lattice(parts, &types.0);
                self.visit_lattice(parts, &types.1);
            }
            Lattice::Record(fields) => {
                let parts = self.sorts.parts_slot(slot);
                for field in fields {
                    self.visit_lattice(parts, field);
                }
            }
        }
    }

    /// Records that the values in `slot` are matched against a pattern.
    fn visit_pattern(&mut self, slot: Slot, pattern: &Pattern) {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => self.sorts.unify(slot, self.variable(*variable)),
            Pattern::Equal(expr) => self.visit_expr(slot, expr),
            Pattern::Tuple(fields) => {
                let parts = self.sorts.parts_slot(slot);
                for field in fields {
                    self.visit_pattern(parts, field);
                }
            }
        }
    }
}
