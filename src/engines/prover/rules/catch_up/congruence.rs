//! Aggregates and recursive views differ between two steps only if what they read does. So the
//! solver need not add up a sum, or unfold a recursion, to compare them.

use super::law::Cue::{False, Needed, True};
use super::law::{Law, moments, moved};
use super::steps::Stage::Holds;
use super::steps::{Described, StepTheory};
use crate::claims::Direction;
use crate::encoding::equal;
use crate::translate::{AggregateKind, ClauseLiteral, PredicateId, PredicateKind};
use dedalus::plant_bug;
use smt::terms::SmtTerm;

/// The cost of comparing two results of an aggregate although neither is missed anywhere.
const COMPARISON_COST: u8 = 100;

impl StepTheory<'_> {
    pub(super) fn congruence_laws(&self, predicate: Described) -> Vec<Law> {
        if let PredicateKind::Aggregate(function, members) = self.declaration(predicate).kind {
            let Some(members) = self.described(members) else { return Vec::new() };
            return self.aggregate_laws(predicate, function, members);
        }

        let recursion = self.recursion(predicate.id());
        let are_views = recursion.iter().all(|&member| self.rules.is_view(member));
        plant_bug!(self.omitted, "only views", are_views = true);
        if recursion.is_empty() || !are_views {
            return Vec::new();
        }
        vec![self.recursion_law(predicate, &recursion)]
    }

    /// Returns the predicates that a step computes together with this one, as a least fixed point.
    /// There are none unless it is recursive, or if the recursion passes through a lattice.
    pub(super) fn recursion(&self, predicate: PredicateId) -> Vec<PredicateId> {
        let structure = &self.context.structure;
        let stratum = |member: PredicateId| structure.deductive_component[member];
        let members =
            self.local.iter().copied().filter(|&member| stratum(member) == stratum(predicate));
        let merges = members.clone().any(|member| self.rules[member].members().is_some());
        if structure.is_recursive[predicate] && !merges { members.collect() } else { Vec::new() }
    }

    /// If a step lacks the result that another has, its group lacks a member or has a further one.
    fn aggregate_laws(
        &self,
        aggregate: Described,
        function: AggregateKind,
        members: Described,
    ) -> Vec<Law> {
        let [t, u] = moments();
        let row = self.row(aggregate);
        let key = Vec::from_iter(0..row.len() - 1);
        let member = self.other_row(members.id(), &key);

        let result = row[key.len()].clone();
        let other_result = SmtTerm::variable("Other_", result.sort());
        let other_row = [&row[..key.len()], std::slice::from_ref(&other_result)].concat();
        let has_result = |moment| self.at(Holds, aggregate, moment, &row);
        let has_other = self.at(Holds, aggregate, &u, &other_row);

        // The result of `min` or `max` is itself the member that makes the difference.
        let (is_extremum, growth) = match function {
            AggregateKind::Least => (true, Some(Direction::Down)),
            AggregateKind::Greatest => (true, Some(Direction::Up)),
            AggregateKind::Count => (false, Some(Direction::Up)),
            AggregateKind::Sum | AggregateKind::Collection | AggregateKind::Join(_) => {
                (false, None)
            }
        };
        let [lost, gained] = if is_extremum { [&row, &other_row] } else { [&member, &member] };
        let is_member = |moment, row| self.at(Holds, members, moment, row);
        let lacks_member = [is_member(&t, lost), !is_member(&u, lost)];
        let mut has_more = vec![is_member(&u, gained), !is_member(&t, gained), has_other.clone()];
        has_more.extend(
            growth.map(|direction| ClauseLiteral::Test(direction.leads(&result, &other_result))),
        );
        plant_bug!(self.omitted, "further members", has_more = lacks_member.to_vec());

        vec![
            Law::given([has_result(&t), !has_result(&u)])
                .case(lacks_member.clone())
                .case(has_more.clone())
                .on([True(has_result(&t)), False(has_result(&u))]),
            Law::given([has_result(&t), has_other.clone(), !equal(&result, &other_result)])
                .case(lacks_member)
                .case(has_more)
                .on([Needed(has_result(&t)), Needed(has_other)])
                .costing(COMPARISON_COST),
        ]
    }

    /// If the step U lacks a fact that T has, follow its derivation in T back to a fact that U
    /// lacks although it has all premises from the recursion. Another literal of that rule is false
    /// in U.
    fn recursion_law(&self, view: Described, recursion: &[PredicateId]) -> Law {
        let [t, u] = moments();
        let row = self.row(view);
        let fact = |moment| self.at(Holds, view, moment, &row);
        let copies =
            Vec::from_iter(recursion.iter().filter_map(|&member| self.copy(Holds, member)));
        let in_other_step = |literal: &ClauseLiteral| moved(literal, &t, &u);

        let mut law = Law::given([fact(&t), self.step(&u, &row[0]), !fact(&u)]);
        for clause in recursion.iter().flat_map(|&member| self.rules.clauses_of(member)) {
            let (head, mut body) = self.firing(clause, &row[0]);
            body.retain(|literal| literal.predicate().is_none_or(|read| !copies.contains(&read)));
            body.extend(
                self.fixed_columns(recursion).map(|column| equal(&head[column], &row[column])),
            );

            // The first literal only says who takes the step.
            for literal in body[1..].iter().filter(|&literal| in_other_step(literal) != *literal) {
                law = law.case(body.iter().cloned().chain([!in_other_step(literal)]));
            }
        }
        law.on([Needed(fact(&t)), False(fact(&u))])
    }

    /// Iterates over the columns that are the same throughout a derivation, such as a batch.
    fn fixed_columns(&self, recursion: &[PredicateId]) -> impl Iterator<Item = usize> {
        let view = recursion[0];
        let width = if recursion.len() == 1 { self.rules[view].sorts.len() } else { 0 };
        (1..width).filter(move |&column| {
            plant_bug!(self.omitted, "fixed columns", return true);
            self.rules.clauses_of(view).all(|clause| {
                let mut premises = clause.atoms().filter(|atom| atom.predicate == view);
                premises.all(|atom| atom.arguments[column] == clause.head.arguments[column])
            })
        })
    }
}
