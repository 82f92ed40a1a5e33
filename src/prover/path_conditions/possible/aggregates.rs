//! Computes the possible values of aggregates over symbolic facts.
//!
//! A step of a run may have any subset of the possible facts, so a group can have several results.
//! If `bid(?x)` and `bid(?y)` are possible and differ, then `total(sum<B>) :- bid(B);` gives
//! `total(?x)`, `total(?y)` and `total(?x + ?y)`. In [`Mode::OneStep`], it gives only the last.
//!
//! The *oracle* compares terms for a *case*, which is a set of values for the unknowns. If these
//! values disagree on a question, asking it ends the evaluation, and the case is split in two.

use super::{Binding, Mode, Sink, Site, SymbolicEvaluator, TermRow};
use crate::path_conditions::condition::ValueQuestion;
use crate::path_conditions::oracle::SymbolicHalt;
use crate::path_conditions::term::{SymbolicTerm, TermId};
use dedalus::program::rule::{AggregateFunction, BinaryOperator};
use dedalus::program::{Aggregate, HeadTerm, Rule};
use itertools::Itertools as _;
use semantics::budget::Bound;
use std::cmp::Ordering;

/// The maximum number of tuples in a sum. Each subset of them may have a different sum.
const MAX_SUMMED: usize = 12;

/// The maximum number of rows for one group.
const MAX_ROWS: usize = 1 << 14;

/// What an aggregate ranges over: the aggregated value followed by its keys, as in `sum<W; N>`.
type Tuple = Vec<TermId>;

/// The matches of a rule whose heads agree in everything but their aggregates.
struct Group {
    destination: Site,
    /// The columns of the head that are not aggregates.
    key: Vec<TermId>,
    /// For each aggregate of the head, its distinct tuples.
    tuples: Vec<Vec<Tuple>>,
}

impl SymbolicEvaluator<'_, '_> {
    /// Adds what a rule with aggregates may derive from these matches of its body.
    pub(super) fn apply_aggregates(
        &mut self,
        rule: &Rule,
        site: Site,
        bindings: &[Binding],
        sink: &mut Sink<'_>,
    ) -> Result<(), SymbolicHalt> {
        for group in self.group_matches(rule, site, bindings)? {
            let mut results = Vec::new();
            for (aggregate, tuples) in aggregates_of(rule).zip(&group.tuples) {
                let values: Vec<TermId> = tuples.iter().map(|tuple| tuple[0]).collect();
                results.push(self.possible_results(aggregate.function, &values)?);
            }

            let row_count: usize = results.iter().map(Vec::len).product();
            if row_count > MAX_ROWS {
                return Err(SymbolicHalt::Stopped(Bound::Facts));
            }
            for combination in results.into_iter().multi_cartesian_product() {
                let row = head_row(rule, &group.key, &combination);
                self.emit(sink, group.destination, rule.head.relation, row)?;
            }
        }
        Ok(())
    }

    fn group_matches(
        &mut self,
        rule: &Rule,
        site: Site,
        bindings: &[Binding],
    ) -> Result<Vec<Group>, SymbolicHalt> {
        let mut groups = Vec::new();
        for binding in bindings {
            let Some(key) = self.unaggregated_columns(rule, binding)? else { continue };
            for destination in self.destinations(rule, site, binding)? {
                let index = match self.find_group(&groups, destination, &key)? {
                    Some(index) => index,
                    None => {
                        let tuples = vec![Vec::new(); aggregates_of(rule).count()];
                        groups.push(Group { destination, key: key.clone(), tuples });
                        groups.len() - 1
                    }
                };
                for (aggregate, tuples) in aggregates_of(rule).zip(&mut groups[index].tuples) {
                    self.add_if_distinct(tuples, tuple_of(aggregate, binding))?;
                }
            }
        }
        Ok(groups)
    }

    fn find_group(
        &mut self,
        groups: &[Group],
        destination: Site,
        key: &[TermId],
    ) -> Result<Option<usize>, SymbolicHalt> {
        for (index, group) in groups.iter().enumerate() {
            if group.destination == destination && self.oracle.equal_rows(&group.key, key)? {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    fn add_if_distinct(
        &mut self,
        tuples: &mut Vec<Tuple>,
        tuple: Tuple,
    ) -> Result<(), SymbolicHalt> {
        for existing in tuples.iter() {
            if self.oracle.equal_rows(existing, &tuple)? {
                return Ok(());
            }
        }
        tuples.push(tuple);
        Ok(())
    }

    /// Returns the results that an aggregate can have, given the value of each tuple in its group.
    fn possible_results(
        &mut self,
        function: AggregateFunction,
        values: &[TermId],
    ) -> Result<Vec<TermId>, SymbolicHalt> {
        use AggregateFunction::{Count, Max, Min, Sum};
        let size = values.len() as i64;
        match (function, self.mode) {
            (Count, Mode::OneStep) => Ok(vec![self.integer_term(size)]),
            (Count, Mode::AllRuns) => {
                Ok((1..=size).map(|count| self.integer_term(count)).collect())
            }
            (Min, Mode::OneStep) => Ok(vec![self.extremum(Ordering::Less, values)?]),
            (Max, Mode::OneStep) => Ok(vec![self.extremum(Ordering::Greater, values)?]),
            (Min | Max, Mode::AllRuns) => self.possible_extrema(values),
            (Sum, _) => self.possible_sums(values),
        }
    }

    /// Returns the minimum of a nonempty list if `direction` is `Less`, and otherwise its maximum.
    fn extremum(&mut self, direction: Ordering, values: &[TermId]) -> Result<TermId, SymbolicHalt> {
        let mut best = values[0];
        for &value in &values[1..] {
            if self.order(value, best)? == direction {
                best = value;
            }
        }
        Ok(best)
    }

    /// Asks whether `left` is less than, greater than or equal to `right`.
    fn order(&mut self, left: TermId, right: TermId) -> Result<Ordering, SymbolicHalt> {
        Ok(match (self.oracle.less(left, right)?, self.oracle.less(right, left)?) {
            (true, _) => Ordering::Less,
            (_, true) => Ordering::Greater,
            (false, false) => Ordering::Equal,
        })
    }

    /// Returns the distinct values, because each is the minimum and the maximum of some subset.
    fn possible_extrema(&mut self, values: &[TermId]) -> Result<Vec<TermId>, SymbolicHalt> {
        let mut distinct = Vec::new();
        for &value in values {
            let mut is_new = true;
            for &earlier in &distinct {
                if self.oracle.equal(earlier, value)? {
                    is_new = false;
                }
                // The result in a run depends on this order, so ask about it just to split the
                // case.
                self.oracle.less(earlier, value)?;
            }
            if is_new {
                distinct.push(value);
            }
        }
        Ok(distinct)
    }

    /// Returns the sums of all nonempty subsets of `values`, or in [`Mode::OneStep`] only the
    /// total. Symbols and sums that overflow are left out.
    fn possible_sums(&mut self, values: &[TermId]) -> Result<Vec<TermId>, SymbolicHalt> {
        if self.mode == Mode::AllRuns && values.len() > MAX_SUMMED {
            return Err(SymbolicHalt::Stopped(Bound::Facts));
        }

        let mut sums = Vec::new();
        for &value in values {
            if self.is_integer(value)? {
                sums = self.extend_sums(&sums, value)?;
            }
        }

        let mut fitting = Vec::new();
        for sum in sums {
            let is_known = self.oracle.terms.known(sum).is_some();
            if is_known || self.oracle.ask(ValueQuestion::Fits(sum))? {
                fitting.push(sum);
            }
        }
        Ok(fitting)
    }

    /// Returns the possible sums after one more value, given those before it.
    fn extend_sums(&mut self, sums: &[TermId], value: TermId) -> Result<Vec<TermId>, SymbolicHalt> {
        if sums.is_empty() {
            return Ok(vec![value]);
        }

        let mut extended = Vec::new();
        for &sum in sums {
            extended.push(self.partial_sum(sum, value)?);
        }
        if self.mode == Mode::AllRuns {
            // A subset can also lack this value, or have nothing else.
            extended.extend_from_slice(sums);
            extended.push(value);
        }
        Ok(extended)
    }

    /// Adds two terms without asking about overflow, because only the final sum must fit in 64
    /// bits. But a term cannot hold a known integer beyond 64 bits, so that ends the evaluation.
    fn partial_sum(&mut self, left: TermId, right: TermId) -> Result<TermId, SymbolicHalt> {
        if let Some(left) = self.oracle.terms.known_integer(left)
            && let Some(right) = self.oracle.terms.known_integer(right)
        {
            let sum = left.checked_add(right).ok_or(SymbolicHalt::Stopped(Bound::Integer))?;
            return Ok(self.integer_term(sum));
        }
        Ok(self.oracle.terms.intern(SymbolicTerm::Binary(BinaryOperator::Add, left, right)))
    }
}

fn aggregates_of(rule: &Rule) -> impl Iterator<Item = &Aggregate> {
    rule.head.terms.iter().filter_map(|term| match term {
        HeadTerm::Aggregate(aggregate) => Some(aggregate),
        HeadTerm::Expr(_) => None,
    })
}

fn tuple_of(aggregate: &Aggregate, binding: &Binding) -> Tuple {
    let variables = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
    variables.filter_map(|variable| binding[*variable]).collect()
}

/// Interleaves the key of a group with the results of its aggregates, in the order of the head.
fn head_row(rule: &Rule, key: &[TermId], results: &[TermId]) -> TermRow {
    let mut key = key.iter().copied();
    let mut results = results.iter().copied();
    let columns = rule.head.terms.iter().filter_map(|term| match term {
        HeadTerm::Expr(_) => key.next(),
        HeadTerm::Aggregate(_) => results.next(),
    });
    columns.collect()
}
