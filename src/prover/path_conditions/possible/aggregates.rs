//! Computes the possible values of aggregates. In a run, a group may contain any subset of its
//! possible facts, so there is a row for each possible value.

use crate::path_conditions::condition::Question;
use crate::path_conditions::oracle::Halt;
use crate::path_conditions::possible::{Binding, Possible, index};
use crate::path_conditions::term::{Term, TermId};
use dedalus::program::rule::{AggregateFunction, Behavior, BinaryOperator};
use dedalus::program::{Aggregate, HeadTerm, NodeId, Rule, Value};
use semantics::budget::Bound;
use std::cmp::Ordering;

/// The maximum number of tuples in a sum. Each subset of them may have a different sum.
const MAX_SUMMED: usize = 12;
/// The maximum number of rows for one group.
const MAX_ROWS: usize = 1 << 14;

/// The bindings whose heads have the same destination and the same columns without aggregates.
struct Group {
    place: Option<NodeId>,
    plain: Vec<TermId>,
    /// For each aggregate, the distinct tuples that it may range over.
    members: Vec<Vec<Vec<TermId>>>,
}

impl Possible<'_, '_, '_> {
    /// Adds what a rule with aggregates may derive.
    pub(super) fn aggregate(
        &mut self,
        rule: &Rule,
        node: Option<NodeId>,
        bindings: &[Binding],
    ) -> Result<(), Halt> {
        let aggregates: Vec<&Aggregate> = (rule.head.terms.iter())
            .filter_map(|term| match term {
                HeadTerm::Aggregate(aggregate) => Some(aggregate),
                HeadTerm::Expr(_) => None,
            })
            .collect();
        let mut groups: Vec<Group> = Vec::new();
        for binding in bindings {
            let Some(plain) = self.plain(rule, binding)? else { continue };
            let Some(places) = self.destinations(rule, node, binding)? else { continue };
            for place in places {
                let group = self.group(&mut groups, place, &plain, aggregates.len())?;
                for (number, aggregate) in aggregates.iter().enumerate() {
                    let variables = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
                    let tuple: Vec<TermId> =
                        variables.filter_map(|&variable| binding[index(variable)]).collect();
                    let members = &mut groups[group].members[number];
                    if !self.is_member(members, &tuple)? {
                        members.push(tuple);
                    }
                }
            }
        }
        for group in groups {
            let mut values = Vec::new();
            for (aggregate, members) in aggregates.iter().zip(&group.members) {
                values.push(self.values(aggregate.function, members)?);
            }
            if values.iter().map(Vec::len).product::<usize>() > MAX_ROWS {
                return Err(Halt::Stopped(Bound::Facts));
            }
            for chosen in combinations(&values) {
                let (mut plain, mut chosen) = (group.plain.iter(), chosen.into_iter());
                let column = |term: &HeadTerm| match term {
                    HeadTerm::Expr(_) => plain.next().copied(),
                    HeadTerm::Aggregate(_) => chosen.next(),
                };
                let row = rule.head.terms.iter().filter_map(column).collect();
                self.insert(group.place, rule.head.relation, row)?;
            }
        }
        Ok(())
    }

    /// Returns the index of the group with these columns. Adds the group if it is new.
    fn group(
        &mut self,
        groups: &mut Vec<Group>,
        place: Option<NodeId>,
        plain: &[TermId],
        aggregates: usize,
    ) -> Result<usize, Halt> {
        for (i, group) in groups.iter().enumerate().filter(|(_, group)| group.place == place) {
            let pairs: Vec<(TermId, TermId)> =
                group.plain.iter().copied().zip(plain.iter().copied()).collect();
            if self.oracle.all_equal(&pairs)? {
                return Ok(i);
            }
        }
        groups.push(Group { place, plain: plain.to_vec(), members: vec![Vec::new(); aggregates] });
        Ok(groups.len() - 1)
    }

    fn is_member(&mut self, members: &[Vec<TermId>], tuple: &[TermId]) -> Result<bool, Halt> {
        for member in members {
            let pairs: Vec<(TermId, TermId)> =
                member.iter().copied().zip(tuple.iter().copied()).collect();
            if self.oracle.all_equal(&pairs)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the possible values of an aggregate over subsets of `members`.
    fn values(
        &mut self,
        function: AggregateFunction,
        members: &[Vec<TermId>],
    ) -> Result<Vec<TermId>, Halt> {
        match function.behavior() {
            Behavior::Count => {
                let least = if self.exact { members.len() } else { 1 };
                let counts = i64::try_from(least).unwrap_or(i64::MAX)
                    ..=i64::try_from(members.len()).unwrap_or(i64::MAX);
                Ok(counts.map(|count| self.oracle.term(Value::Int(count))).collect())
            }
            Behavior::Best(better) if self.exact => {
                let mut chosen: Option<TermId> = None;
                for member in members {
                    chosen = Some(match chosen {
                        None => member[0],
                        Some(chosen) => {
                            let less = self.oracle.less(member[0], chosen)?;
                            let greater = self.oracle.less(chosen, member[0])?;
                            let is_better = if better == Ordering::Less { less } else { greater };
                            if is_better { member[0] } else { chosen }
                        }
                    });
                }
                Ok(chosen.into_iter().collect())
            }
            Behavior::Best(_) => {
                let mut values: Vec<TermId> = Vec::new();
                for member in members {
                    let mut is_new = true;
                    for &value in &values {
                        // This question makes sure that the order of the two is the same in all
                        // valuations of the case.
                        is_new &= !self.oracle.equal(value, member[0])?;
                        self.oracle.less(value, member[0])?;
                    }
                    if is_new {
                        values.push(member[0]);
                    }
                }
                Ok(values)
            }
            Behavior::Arithmetic if function == AggregateFunction::Sum => self.sums(members),
            Behavior::Arithmetic => Err(Halt::Stopped(Bound::Integer)),
        }
    }

    /// Returns the sums of all nonempty subsets of `members`, or only the sum of all members if
    /// `self.exact` is set.
    fn sums(&mut self, members: &[Vec<TermId>]) -> Result<Vec<TermId>, Halt> {
        if members.len() > MAX_SUMMED && !self.exact {
            return Err(Halt::Stopped(Bound::Facts));
        }
        let mut sums: Vec<TermId> = Vec::new();
        for member in members {
            if !self.oracle.ask(Question::Integer(member[0]))? {
                continue;
            }
            let before = std::mem::take(&mut sums);
            let starts = before.is_empty() || !self.exact;
            for &so_far in &before {
                sums.extend(self.sum(so_far, member[0])?);
            }
            if !self.exact {
                sums.extend(before);
            }
            sums.extend(starts.then_some(member[0]));
        }
        let mut fitting = Vec::new();
        for sum in sums {
            if self.oracle.terms.known(sum).is_some() || self.oracle.ask(Question::Fits(sum))? {
                fitting.push(sum);
            }
        }
        Ok(fitting)
    }

    /// Adds two terms. Only the final sum must fit in 64 bits. But known values beyond 64 bits are
    /// no terms, so they end the evaluation.
    fn sum(&mut self, left: TermId, right: TermId) -> Result<Option<TermId>, Halt> {
        let known = |id| self.oracle.terms.known(id).and_then(Value::integer);
        if let (Some(left), Some(right)) = (known(left), known(right)) {
            return match left.checked_add(right) {
                Some(sum) => Ok(Some(self.oracle.term(Value::Int(sum)))),
                None => Err(Halt::Stopped(Bound::Integer)),
            };
        }
        Ok(Some(self.oracle.terms.id(Term::Binary(BinaryOperator::Add, left, right))))
    }
}

/// Returns all ways to choose one value from each list.
fn combinations(lists: &[Vec<TermId>]) -> Vec<Vec<TermId>> {
    lists.iter().fold(vec![Vec::new()], |chosen, list| {
        let with = |before: &Vec<TermId>| {
            let before = before.clone();
            list.iter().map(move |&value| before.iter().copied().chain([value]).collect())
        };
        chosen.iter().flat_map(with).collect()
    })
}
