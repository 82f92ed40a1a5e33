//! Derives a path condition from the logs of a search. The [parent module](super) says what the
//! condition must contain.
//!
//! A log has only values, so we first find out where they came from. The unknowns and the constants
//! have terms, and so has the result of each logged operation whose operands have terms. If a value
//! arises in several ways, the first term stands for it, and the others must equal that one.

use super::ConditionBug;
use super::condition::{ConditionBuilder, Constraint, PathCondition};
use super::domain::{Domain, FIRST_SYMBOL_PLACE};
use super::sorts::{Part, Slot};
use super::term::{Factor, LinearSum, Term, compute};
use super::tracer::Tracer;
use super::walk::{Operator, Site};
use dedalus::plant_bug;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{Comparator, Constant, Value};
use dedalus::value::CompoundShape;
use itertools::{Itertools, iproduct};
use semantics::budget::{Bound, Budget};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A term with more factors is replaced by its value, because repeated squaring makes terms grow
/// exponentially. The case then fixes the values of its unknowns.
const MAX_FACTORS: usize = 200;

/// The number of logged operations, or of pairs of values, between two checks of the budget.
const CHECK_EVERY: usize = 1 << 10;

/// An integer or a symbol: its [place](super::domain) under the valuation, and its term.
#[derive(Debug, Clone)]
struct Scalar {
    place: i128,
    term: Term,
}

impl Scalar {
    fn constant(place: i128) -> Self {
        Scalar { place, term: Term::constant(place) }
    }

    fn is_integer(&self) -> bool {
        self.place < FIRST_SYMBOL_PLACE
    }
}

/// A logged value, with the terms of its integers and symbols.
enum Operand {
    Scalar(Scalar),
    Compound(CompoundShape, Vec<Operand>),
}

/// One entry of a log.
struct Operation<'t> {
    site: &'t Site,
    operands: Vec<Constant>,
}

/// A sort, and the place of one of its values.
type SortedValue = (Slot, i128);

pub(super) fn derive_condition(
    tracer: &Tracer,
    domain: &Domain,
    point: &[i128],
    budget: &Budget,
) -> Result<PathCondition, Bound> {
    let mut derivation = Derivation {
        tracer,
        domain,
        point,
        values: domain.symbols.values_at(point),
        budget,
        work: 0,
        terms: BTreeMap::new(),
        ready: VecDeque::new(),
        waiting: BTreeMap::new(),
        condition: ConditionBuilder::default(),
    };
    derivation.add_inputs();
    derivation.add_operations()?;
    derivation.separate_values()?;
    Ok(derivation.condition.build())
}

struct Derivation<'t> {
    tracer: &'t Tracer,
    domain: &'t Domain,
    /// The places of the unknowns, and their values.
    point: &'t [i128],
    values: Vec<Constant>,
    budget: &'t Budget,
    work: usize,

    /// The values of each symbolic sort, by their places.
    terms: BTreeMap<Slot, BTreeMap<i128, Scalar>>,
    ready: VecDeque<Operation<'t>>,
    /// The operations that have an operand without a term so far.
    waiting: BTreeMap<SortedValue, Vec<Operation<'t>>>,
    condition: ConditionBuilder,
}

impl<'t> Derivation<'t> {
    fn spend(&mut self) -> Result<(), Bound> {
        self.work += 1;
        if self.work.is_multiple_of(CHECK_EVERY) { self.budget.check() } else { Ok(()) }
    }

    fn symbolic_sort(&self, slot: Slot) -> Option<Slot> {
        self.tracer.symbolic.get(&self.tracer.flow.sorts.sort(slot)).copied()
    }

    fn place(&self, value: &Constant) -> i128 {
        self.domain.symbols.place(value).unwrap_or_else(|| {
            let unknown = self.values.iter().position(|chosen| chosen == value);
            self.point[unknown.expect("internal error: a symbol from nowhere")]
        })
    }

    fn add_inputs(&mut self) {
        let flow = &self.tracer.flow;
        for &(slot, number) in &flow.unknowns {
            self.add_value(slot, Scalar { place: self.point[number], term: Term::unknown(number) });
        }
        for (slot, constant) in &flow.constants {
            if self.symbolic_sort(*slot).is_some() {
                self.add_value(*slot, Scalar::constant(self.place(constant)));
            }
        }
    }

    /// Records that a value enters a slot.
    fn add_value(&mut self, slot: Slot, value: Scalar) {
        let Some(sort) = self.symbolic_sort(slot) else { return };
        let known = self.terms.entry(sort).or_default();
        if let Some(first) = known.get(&value.place).cloned() {
            plant_bug!(self.domain.bug, ConditionBug::NoEqualities, return);
            self.require(&first, Comparator::Eq, &value);
        } else {
            self.ready.extend(self.waiting.remove(&(sort, value.place)).into_iter().flatten());
            known.insert(value.place, value);
        }
    }

    fn add_operations(&mut self) -> Result<(), Bound> {
        for site in &self.tracer.flow.sites {
            let Some((log, symbols)) = &site.log else { continue };
            for entry in log.entries() {
                self.spend()?;
                let operands = entry.into_iter().map(|value| symbols.constant(value)).collect();
                self.ready.push_back(Operation { site, operands });
            }
        }

        while let Some(operation) = self.ready.pop_front() {
            self.spend()?;
            match self.operands(&operation) {
                Ok(operands) => self.add_operation(&operation, &operands),
                Err(missing) => self.waiting.entry(missing).or_default().push(operation),
            }
        }

        // Every value of a run has an origin. Only the tests of declared laws invent values.
        let is_complete = self.waiting.values().flatten().all(|rest| rest.site.is_in_clause);
        assert!(is_complete || self.domain.bug.is_some(), "internal error: a value without a term");
        Ok(())
    }

    /// Returns the operands with their terms, or else a value that has no term yet. For `sum(S)`,
    /// these are the summands.
    fn operands(&self, operation: &Operation<'_>) -> Result<Vec<Operand>, SortedValue> {
        let Operation { site, operands } = operation;
        let in_slot = |index: usize, value| self.operand(site.operands.get(index).copied(), value);
        match (site.operator, &operands[0]) {
            (Operator::SumOfCollection, Constant::Compound(CompoundShape::Set, elements)) => {
                elements.iter().map(|element| in_slot(0, element)).collect()
            }
            (Operator::SumOfCollection, Constant::Compound(CompoundShape::Map, parts)) => {
                parts.iter().tuples().map(|(_, value)| in_slot(1, value)).collect()
            }
            // This fails under every valuation.
            (Operator::SumOfCollection, _) => Ok(Vec::new()),
            (
                Operator::Order { .. } | Operator::Binary(_) | Operator::Range | Operator::InRange,
                _,
            ) => operands.iter().enumerate().map(|(index, value)| in_slot(index, value)).collect(),
            _ => operands.iter().map(|value| in_slot(0, value)).collect(),
        }
    }

    fn operand(&self, slot: Option<Slot>, value: &Constant) -> Result<Operand, SortedValue> {
        if let Constant::Compound(shape, parts) = value {
            let sorts = &self.tracer.flow.sorts;
            let mut operands = Vec::new();
            for (index, part) in parts.iter().enumerate() {
                let inner =
                    slot.and_then(|slot| sorts.existing_part(slot, Part::at(*shape, index)));
                operands.push(self.operand(inner, part)?);
            }
            return Ok(Operand::Compound(*shape, operands));
        }

        let place = self.place(value);
        let Some(sort) = slot.and_then(|slot| self.symbolic_sort(slot)) else {
            return Ok(Operand::Scalar(Scalar::constant(place)));
        };
        let known = self.terms.get(&sort).and_then(|known| known.get(&place));
        known.cloned().map(Operand::Scalar).ok_or((sort, place))
    }

    fn add_operation(&mut self, operation: &Operation<'_>, operands: &[Operand]) {
        let site = operation.site;
        match site.operator {
            Operator::Order { comparator, checked } => {
                if checked {
                    self.keep_kinds(operands);
                }
                // `A > B` is `B < A`, and `A <= B` is its negation.
                match comparator {
                    Comparator::Lt | Comparator::Ge => self.keep_less(&operands[0], &operands[1]),
                    _ => self.keep_less(&operands[1], &operands[0]),
                }
            }
            Operator::Extremum(direction) => {
                let values = operation.operands.iter();
                let best = match direction {
                    Ordering::Less => values.position_min(),
                    _ => values.position_max(),
                };
                for (best, other) in iproduct!(best, operands) {
                    self.keep_ordering(&operands[best], other);
                }
            }
            Operator::Range => {
                if let Some([low, high]) = self.keep_kinds(operands).as_deref() {
                    self.add_range(low, high, site.result);
                }
            }
            // No range contains a tuple, a set or a map.
            Operator::InRange => {
                if let [Operand::Scalar(element), Operand::Scalar(low), Operand::Scalar(high)] =
                    operands
                {
                    self.keep_membership(element, low, high);
                }
            }
            _ => {
                if let Some(integers) = self.keep_kinds(operands)
                    && let Some(result) = self.result(site.operator, &integers)
                    && let Some(slot) = site.result
                {
                    self.add_result(slot, result);
                }
            }
        }
    }

    /// Requires that a range stays empty or nonempty. If its elements enter a slot, it must keep
    /// its length too, so that they are the terms `low`, `low + 1` and so on, wherever it starts.
    fn add_range(&mut self, low: &Scalar, high: &Scalar, elements: Option<Slot>) {
        let is_empty = high.place < low.place;
        let (Some(elements), false) = (elements, is_empty) else {
            self.keep_scalar_less(high, low);
            return;
        };

        let element = |offset| {
            apply(BinaryOperator::Add, low, &Scalar::constant(offset)).expect("a sum within range")
        };
        let last_offset = high.place - low.place;
        self.require(high, Comparator::Eq, &element(last_offset));

        // A range that is too large has ended the search, and has no elements.
        let ends = [low, high].map(|end| i64::try_from(end.place).expect("an integer"));
        if Value::range(ends[0], ends[1]).is_ok() {
            (0..=last_offset).for_each(|offset| self.add_result(elements, element(offset)));
        }
    }

    /// Requires that a value stays below, within or above a range. The ends stay integers because
    /// of their own log, and symbols are above all integers.
    fn keep_membership(&mut self, element: &Scalar, low: &Scalar, high: &Scalar) {
        let is_below = element.place < low.place;
        let is_above = !is_below && high.place < element.place;
        if !is_above {
            self.keep_scalar_less(element, low);
        }
        if !is_below {
            self.keep_scalar_less(high, element);
        }
    }

    /// Requires that the same operands are integers, and returns them if all are.
    fn keep_kinds(&mut self, operands: &[Operand]) -> Option<Vec<Scalar>> {
        let mut integers = Vec::new();
        for operand in operands {
            let Operand::Scalar(scalar) = operand else { continue };
            self.keep_kind(scalar);
            if scalar.is_integer() {
                integers.push(scalar.clone());
            }
        }
        if integers.len() == operands.len() { Some(integers) } else { None }
    }

    fn keep_kind(&mut self, scalar: &Scalar) {
        plant_bug!(self.domain.bug, ConditionBug::NoKinds, return);
        let Some(number) = scalar.term.as_unknown() else { return };
        if !scalar.is_integer() {
            self.condition.extend(Constraint::integer(number).negated());
        } else if !self.domain.is_integer[number] {
            self.condition.extend([Constraint::integer(number)]);
        }
    }

    /// Returns the unbounded result of an operator on integers, or `None` if it fails. Requires
    /// that this stays so.
    fn result(&mut self, operator: Operator, operands: &[Scalar]) -> Option<Scalar> {
        let zero = Scalar::constant(0);
        match operator {
            Operator::Count => Some(operands[0].clone()),
            Operator::Negate => apply(BinaryOperator::Subtract, &zero, &operands[0]),
            Operator::Binary(operator @ (BinaryOperator::Divide | BinaryOperator::Remainder)) => {
                let divisor = &operands[1];
                if divisor.place == 0 {
                    self.require(divisor, Comparator::Eq, &zero);
                    return None;
                }
                let result = apply(operator, &operands[0], divisor);
                plant_bug!(self.domain.bug, ConditionBug::NoDivisors, return result);
                self.require(divisor, Comparator::Ne, &zero);
                result
            }
            Operator::Binary(operator) => apply(operator, &operands[0], &operands[1]),
            Operator::SumOfGroup => total(operands),
            Operator::SumOfCollection => {
                for summand in operands {
                    self.keep_scalar_less(summand, &zero);
                }
                if operands.iter().any(|summand| summand.place < 0) {
                    None
                } else {
                    total(operands)
                }
            }
            Operator::Order { .. }
            | Operator::Extremum(_)
            | Operator::Range
            | Operator::InRange => None,
        }
    }

    fn add_result(&mut self, slot: Slot, mut result: Scalar) {
        // A search that has met an overflow says nothing about values without it.
        let nearest = result.place.clamp(i64::MIN.into(), i64::MAX.into());
        if nearest != result.place {
            let beyond = comparator_for(result.place.cmp(&nearest));
            let limit = Term::constant(nearest);
            self.condition.extend(Constraint::comparing(&result.term, beyond, &limit));
            return;
        }

        let factors = result.term.sum.all_factors();
        if factors.len() > MAX_FACTORS {
            for factor in factors {
                let &Factor::Unknown(number) = factor else { continue };
                let unknown = Term::unknown(number);
                let value = Term::constant(self.point[number]);
                self.condition.extend(Constraint::comparing(&unknown, Comparator::Eq, &value));
            }
            result = Scalar::constant(result.place);
        }
        self.add_value(slot, result);
    }

    /// Requires that `left < right` keeps its truth value.
    fn keep_less(&mut self, left: &Operand, right: &Operand) {
        if let (Operand::Scalar(left), Operand::Scalar(right)) = (left, right) {
            self.keep_scalar_less(left, right);
        } else {
            self.keep_ordering(left, right);
        }
    }

    fn keep_scalar_less(&mut self, left: &Scalar, right: &Scalar) {
        let comparator = if left.place < right.place { Comparator::Lt } else { Comparator::Ge };
        self.require(left, comparator, right);
    }

    /// Requires that two values stay in the same order, or stay equal, and returns that order.
    fn keep_ordering(&mut self, left: &Operand, right: &Operand) -> Ordering {
        match (left, right) {
            (Operand::Scalar(left), Operand::Scalar(right)) => {
                let ordering = left.place.cmp(&right.place);
                self.require(left, comparator_for(ordering), right);
                ordering
            }
            (Operand::Scalar(_), Operand::Compound(..)) => Ordering::Less,
            (Operand::Compound(..), Operand::Scalar(_)) => Ordering::Greater,
            (Operand::Compound(left, _), Operand::Compound(right, _)) if left != right => {
                left.cmp(right)
            }
            (Operand::Compound(shape, left), Operand::Compound(_, right)) => {
                self.keep_layout(*shape, left);
                self.keep_layout(*shape, right);
                for (left, right) in left.iter().zip(right) {
                    let ordering = self.keep_ordering(left, right);
                    if ordering != Ordering::Equal {
                        return ordering;
                    }
                }
                left.len().cmp(&right.len())
            }
        }
    }

    /// Sets and maps are ordered like the sorted lists of their parts, so these must stay sorted.
    fn keep_layout(&mut self, shape: CompoundShape, parts: &[Operand]) {
        let indices = (0..parts.len()).filter(|&index| Part::at(shape, index) == Part::Member);
        for (lesser, greater) in indices.tuple_windows() {
            self.keep_ordering(&parts[lesser], &parts[greater]);
        }
    }

    /// Adds a comparison that is true of the valuation.
    fn require(&mut self, left: &Scalar, comparator: Comparator, right: &Scalar) {
        // A computed integer is below every symbol, even if it is so large that it has the place of
        // one. So for a symbol, it only matters that it stays a symbol.
        if left.term.is_computed() || right.term.is_computed() {
            self.keep_kind(left);
            self.keep_kind(right);
            if !left.is_integer() || !right.is_integer() {
                return;
            }
        }
        self.condition.extend(Constraint::comparing(&left.term, comparator, &right.term));
    }

    /// Requires that the values of each sort stay distinct, and in order if the sort is merged.
    fn separate_values(&mut self) -> Result<(), Bound> {
        let flow = &self.tracer.flow;
        let ordered: BTreeSet<Slot> =
            flow.ordered.iter().flat_map(|&slot| flow.sorts.with_inner_sorts(slot)).collect();
        plant_bug!(self.domain.bug, ConditionBug::NoMerges, ordered = BTreeSet::new());

        for (sort, values) in std::mem::take(&mut self.terms) {
            if ordered.contains(&sort) {
                for (lesser, greater) in values.values().tuple_windows() {
                    self.require(lesser, Comparator::Lt, greater);
                }
            } else {
                plant_bug!(self.domain.bug, ConditionBug::NoDistinctness, continue);
                self.keep_distinct(values.values())?;
            }
        }
        Ok(())
    }

    fn keep_distinct<'v>(&mut self, values: impl Iterator<Item = &'v Scalar>) -> Result<(), Bound> {
        // Terms with the same sum, such as `?x + 1` and `?x + 2`, always differ.
        let mut groups: BTreeMap<&LinearSum, Vec<&Scalar>> = BTreeMap::new();
        for value in values {
            groups.entry(&value.term.sum).or_default().push(value);
        }

        for [group, other_group] in groups.values().array_combinations() {
            for (value, other) in iproduct!(group, other_group) {
                self.spend()?;
                self.require(value, Comparator::Ne, other);
            }
        }
        Ok(())
    }
}

fn apply(operator: BinaryOperator, left: &Scalar, right: &Scalar) -> Option<Scalar> {
    let place = compute(operator, left.place, right.place)?;
    Some(Scalar { place, term: Term::apply(operator, &left.term, &right.term) })
}

fn total(summands: &[Scalar]) -> Option<Scalar> {
    let add = |total, summand| apply(BinaryOperator::Add, &total, summand);
    summands.iter().try_fold(Scalar::constant(0), add)
}

fn comparator_for(ordering: Ordering) -> Comparator {
    match ordering {
        Ordering::Less => Comparator::Lt,
        Ordering::Equal => Comparator::Eq,
        Ordering::Greater => Comparator::Gt,
    }
}
