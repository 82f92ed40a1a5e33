//! What is known about the *late* steps of a fair run, and how a [measure](super::measures) adds to
//! it.
//!
//! The premise of a measure is a query about one late step, which may assume all earlier results.
//! Its consequence then holds on a shorter suffix of the run. There are finitely many measures, so
//! some suffix satisfies them all.

use super::Quiescence;
use super::measures::{Activity, MeasuredSet, Traffic};
use crate::cubes::{self, Aspect, Cube, CubeTerms};
use crate::encoding::{EncodedFacts, PredicateCopy, StepEncoding, anywhere, equal, truth};
use crate::induction::{Induction, Obligation};
use crate::system::Version::{self, After, Before};
use crate::translate::{
    ClauseBody, ClauseLiteral, NormalClause, PredicateId, PredicateKind, PredicateSet,
    ProofAssumption, numbered_variables, precedes, predicate_of, propagate_emptiness,
};
use dedalus::plant_bug;
use dedalus::program::cube::RankRule;
use itertools::Itertools as _;
use smt::terms::{SmtTerm, Sort};
use std::collections::BTreeSet;

pub(super) struct LateSteps {
    /// A query about any late step.
    pub query: Obligation,
    /// What the measures so far rule out.
    pub excluded: Vec<Activity>,
    /// The predicates that have no facts in late steps, in the idle steps from late states, or in
    /// flight.
    pub ended: PredicateSet,
    /// The predicates of which nothing is sent or arrives, although nodes may still have facts.
    pub drained: PredicateSet,
    /// The stored predicates that no late step changes.
    pub settled: PredicateSet,
}

impl LateSteps {
    /// Starts with the steps after all faults, events and `may` rules with a limit.
    pub(super) fn new(induction: &Induction<'_, '_>) -> LateSteps {
        let system = &induction.system;
        let mut ended = system.encoding.program.brief_predicates();
        let inputs = induction.context.program.may_rules();
        plant_bug!(
            induction.context.omitted,
            "inputs end",
            ended.extend(inputs.map(|rule| predicate_of(rule.offer)))
        );

        let mut query = induction.step_query("");
        system.assume_ended(&mut query.encoding, &ended);
        for (_, has_fault) in &system.message_faults {
            query.encoding.deny(vec![has_fault.clone()]);
        }
        LateSteps {
            query,
            excluded: Vec::new(),
            ended,
            drained: BTreeSet::new(),
            settled: BTreeSet::new(),
        }
    }

    /// Whether a clause may apply in a late step.
    pub(super) fn can_fire(&self, clause: &NormalClause) -> bool {
        let head = clause.head.predicate;
        let is_silent =
            self.ended.contains(&head) || (clause.is_async() && self.drained.contains(&head));
        clause.step.is_none() && !is_silent && !clause.needs_any(&self.ended)
    }

    /// Whether facts of a predicate may arrive in a late step, given that they can arrive at all.
    pub(super) fn may_arrive(&self, predicate: PredicateId) -> bool {
        !self.ended.contains(&predicate) && !self.drained.contains(&predicate)
    }
}

impl Quiescence<'_, '_, '_> {
    /// Returns the predicates that have no facts in a late step unless something arrives. If no
    /// real late step has one, then neither does an idle step that the run does not take.
    pub(super) fn triggered_predicates(&self) -> Vec<PredicateId> {
        let mut encoding = self.system.encoding.clone();
        let everywhere = encoding.guard_at(&anywhere(self.rules));
        let idle = encoding.idle_step(&everywhere, &self.system.kept(Before), &self.cone);
        self.cone.iter().copied().filter(|predicate| !idle.facts.contains_key(predicate)).collect()
    }

    /// Returns the obligations of a measure, and the query about late steps once they hold. Returns
    /// `None` if the measure needs a bound that it cannot have.
    pub(super) fn obligations(&self, activity: &Activity) -> Option<(Vec<Obligation>, Obligation)> {
        let mut query = self.late.query.clone();
        query.title = format!("in the end, {}", self.describe_absence(activity));
        let premise = self.encode(&mut query.encoding, activity);
        let mut obligations = vec![query.clone().given(premise.clone())];
        query.encoding.deny(premise);

        if let Some(consequence) = activity.consequence() {
            let happens = self.encode(&mut query.encoding, &consequence);
            let is_large = match &consequence {
                Activity::Loses(set) if set.is_cursor => {
                    self.is_past_bounds(&mut query.encoding, set)
                }
                _ => vec![self.exceeds_bound(&consequence)?],
            };
            let title = format!("{}, and not forever", query.title);
            obligations
                .push(Obligation { title, ..query.clone() }.given(happens.clone()).given(is_large));
            query.encoding.deny(happens);
        }
        Some((obligations, query))
    }

    /// Requires that an activity happens in no late step, and draws the consequences. After a
    /// failure, nothing has changed.
    pub(super) fn exclude(&mut self, activity: &Activity) -> Option<()> {
        let (obligations, query) = self.obligations(activity)?;
        self.induction.require_all(obligations).then_some(())?;

        tracing::debug!(query.title, "found a measure");
        if let Activity::Gains(set) = activity
            && set.is_cursor
        {
            let assumption = ProofAssumption::IntegerBounds(set.name.clone());
            self.induction.outline.assumptions.insert(assumption);
        }
        self.late.query = query;
        self.late.excluded.push(activity.clone());
        self.late.excluded.extend(activity.consequence());
        self.propagate();
        Some(())
    }

    /// A set that only grows, or whose values only move one way, stops changing if the rows that
    /// change have finitely many values. For the columns in which the rules do not show that,
    /// returns the literal that one is further from 0 than the program's integers. Returns `None`
    /// if such a column has no integers.
    fn exceeds_bound(&self, change: &Activity) -> Option<ClauseLiteral> {
        plant_bug!(self.omitted, "bounded", return Some(truth(false)));
        let (set, first_column) = match change {
            Activity::Gains(set) => (set, 0),
            Activity::Loses(set) => (set, set.key_width),
            _ => return Some(truth(false)),
        };
        let bound = self.constant_bound();

        let mut cases = Vec::new();
        for (column, value) in self.row_of(set, "X").into_iter().enumerate().skip(first_column) {
            if set
                .rules
                .iter()
                .all(|rule| self.has_finitely_many_values(&rule.body, rule.columns[column]))
            {
                continue;
            }
            if value.sort() != Sort::Int {
                return None;
            }
            // A falling number needs no upper bound, whereas a tuple can fall forever above all
            // numbers.
            let falls = matches!(change, Activity::Loses(_)) && !set.is_descending;
            let is_number = set
                .rules
                .iter()
                .all(|rule| !self.may_be_compound(&rule.body, rule.columns[column]));
            plant_bug!(self.omitted, "falling tuples", is_number = true);
            if !(falls && is_number) {
                cases.push(SmtTerm::integer(bound).less(value.clone()));
            }
            cases.push(value.less(SmtTerm::integer(-bound)));
        }
        Some(ClauseLiteral::Test(SmtTerm::any(cases)))
    }

    /// Returns a number that is further from 0 than the program's integers.
    fn constant_bound(&self) -> i64 {
        let integers = self.rules.constants.iter().filter_map(|constant| constant.value.integer());
        integers.map(i64::saturating_abs).max().unwrap_or(0).saturating_add(1)
    }

    /// Returns the body that a [cursor](super::measures) is above all its bounds.
    fn is_past_bounds(&self, encoding: &mut StepEncoding, set: &MeasuredSet) -> ClauseBody {
        let RankRule { columns, body, .. } = &set.rules[0];
        let classes = cubes::variable_columns(body, self.rules).unwrap_or_default();
        let (class, _) = classes[&columns[set.key_width]];
        let cursor = self.row_of(set, "X").remove(set.key_width);
        let margin = self.constant_bound();

        let mut is_past = vec![ClauseLiteral::Test(SmtTerm::integer(margin).less(cursor.clone()))];
        for (&(aspect, predicate), copies) in &self.system.tables {
            let is_constant = match aspect {
                Aspect::Plain => encoding.is_static(predicate),
                Aspect::Kept => self.late.settled.contains(&predicate),
                _ => false,
            };
            plant_bug!(self.omitted, "constant bounds", is_constant = aspect == Aspect::Kept);
            if !is_constant || self.rules[predicate].relation.is_none() {
                continue;
            }
            let row = self.rules.generic_atom(predicate, "Y.").arguments;
            for column in self.rules[predicate].classes.iter().positions(|&other| other == class) {
                let is_within = cursor.clone().at_most(row[column].clone().plus(margin));
                let body = vec![encoding.has(copies[Before], &row), ClauseLiteral::Test(is_within)];
                is_past.push(!encoding.project("is-bounded", body, std::slice::from_ref(&cursor)));
            }
        }
        is_past
    }

    /// Updates the predicates that have ended, drained or settled, as far as the form of the rules
    /// shows.
    pub(super) fn propagate(&mut self) {
        let mut ended = self.late.ended.clone();
        for activity in &self.late.excluded {
            match activity {
                Activity::Occurs(predicate) => ended.extend([predicate]),
                Activity::Pending(Traffic { predicate, filter: None }) => {
                    self.late.drained.extend([predicate])
                }
                Activity::Gains(set) if set.is_whole => self.late.settled.extend(set.table),
                _ => {}
            }
        }
        let ended = propagate_emptiness(self.rules, ended, &|clause| !self.late.can_fire(clause));
        self.system.assume_ended(&mut self.late.query.encoding, &(&ended - &self.late.ended));
        self.late.settled.extend(&ended & &self.stored());
        self.late.ended = ended;

        // One step of each node after its sources have settled, a predicate has done so too.
        let unchanged = self.plainly_unchanged();
        while let Some(predicate) = self
            .unsettled()
            .into_iter()
            .find(|predicate| unchanged.contains(predicate) || self.follows_settled(*predicate))
        {
            if unchanged.contains(&predicate) {
                self.late.settled.insert(predicate);
            } else {
                self.assume_settled(predicate);
            }
        }
    }

    /// Assumes that no late step changes a stored predicate.
    pub(super) fn assume_settled(&mut self, predicate: PredicateId) {
        let encoding = &mut self.late.query.encoding;
        let row = encoding.row_at(predicate, &self.system.actor);
        let before = self.system.kept(Before);
        for body in differences(encoding, &before, &self.system.step.carried, predicate, &row) {
            encoding.deny(body);
        }
        self.late.settled.insert(predicate);
    }

    pub(super) fn unsettled(&self) -> PredicateSet {
        &self.stored() - &self.late.settled
    }

    /// Returns the stored predicates for which the only rule that can still apply keeps each fact.
    fn plainly_unchanged(&self) -> PredicateSet {
        let mut encoding = self.system.encoding.clone();
        let live = &self.cone - &self.late.ended;
        let mut state = self.system.kept(Before);
        state.retain(|predicate, _| live.contains(predicate));
        let mut batch = self.system.batch.clone();
        batch.retain(|&predicate, _| self.late.may_arrive(predicate));

        let step = encoding.step(&encoding.guard_at(&self.system.actor), &state, &batch, &live);
        state
            .keys()
            .copied()
            .filter(|predicate| step.carried.get(predicate) == state.get(predicate))
            .collect()
    }

    /// Whether each late step computes what it stores of a predicate from settled state alone.
    fn follows_settled(&self, predicate: PredicateId) -> bool {
        let storing = self
            .rules
            .clauses_of(predicate)
            .filter(|clause| clause.is_inductive() && self.late.can_fire(clause));
        // A real step stores all its facts of a `keep` relation, so once settled, it gains none.
        let mut constant = self.late.settled.clone();
        constant.retain(|&settled| self.rules[settled].is_kept);
        !self.rules[predicate].is_kept
            && self.are_steady(storing.flat_map(NormalClause::body_predicates), constant)
    }

    /// Whether some predicates are deduced from settled state and those in `constant` alone,
    /// without anything that still arrives.
    pub(super) fn are_steady(
        &self,
        predicates: impl IntoIterator<Item = PredicateId>,
        constant: PredicateSet,
    ) -> bool {
        let mut worklist = Vec::from_iter(predicates);
        let mut visited = &self.late.ended | &constant;
        while let Some(predicate) = worklist.pop() {
            if self.system.encoding.is_static(predicate) || !visited.insert(predicate) {
                continue;
            }
            let declaration = &self.rules[predicate];
            let arrives = declaration.arrival.is_some() && self.late.may_arrive(predicate);
            plant_bug!(self.omitted, "undisturbed", arrives = false);
            if arrives
                || (self.rules.has_state(predicate) && !self.late.settled.contains(&predicate))
            {
                return false;
            }
            let deducing = self
                .rules
                .clauses_of(predicate)
                .filter(|clause| clause.is_deductive() && self.late.can_fire(clause));
            worklist.extend(deducing.flat_map(NormalClause::body_predicates));
            worklist.extend(declaration.members());
        }
        true
    }

    /// Returns the body that an activity happens in the step.
    pub(super) fn encode(&self, encoding: &mut StepEncoding, activity: &Activity) -> ClauseBody {
        let system = self.system;
        match activity {
            Activity::Occurs(predicate) => vec![encoding.has(
                system.step.facts.get(predicate),
                &encoding.row_at(*predicate, &system.actor),
            )],
            Activity::Cancels(timer) => {
                let row = encoding.row_at(*timer, &system.actor);
                let [was_set, is_set] = [Before, After].map(|version| {
                    encoding.has(system.copy_of((Aspect::Flying, *timer), version), &row)
                });
                let waits = vec![was_set, !system.is_delivered(*timer, &row)];
                let starts = vec![encoding.has(system.step.sent.get(timer), &row)];
                let wanted = encoding.union(*timer, &row, [waits, starts]);
                vec![encoding.has(wanted, &row), !is_set]
            }
            Activity::Sends(traffic) => {
                let sent = system.step.sent.get(&traffic.predicate);
                vec![
                    encoding.has(sent, &encoding.row(traffic.predicate)),
                    self.passes_filter(*traffic),
                ]
            }
            Activity::Pending(traffic) => {
                vec![
                    system.had(
                        (Aspect::Flying, traffic.predicate),
                        &system.stamped_row(traffic.predicate, "X"),
                    ),
                    self.passes_filter(*traffic),
                ]
            }
            Activity::Gains(set) => self.has_further_row(encoding, set, After, Before),
            Activity::Loses(set) => self.has_further_row(encoding, set, Before, After),
        }
    }

    /// Returns the literal that the [row](StepEncoding::row) of a message belongs to some traffic.
    fn passes_filter(&self, Traffic { predicate, filter }: Traffic) -> ClauseLiteral {
        let Some((column, symbol)) = filter else { return truth(true) };
        let value = &self.system.encoding.row(predicate)[column];
        let constant = self
            .rules
            .constants
            .iter()
            .find(|constant| constant.value == symbol && constant.term.sort() == value.sort());
        equal(value, &constant.expect("internal error: a filter without its symbol").term)
    }

    /// Returns the body that a set has the row X in one version of the state, and no row that
    /// stands for X in another.
    fn has_further_row(
        &self,
        encoding: &mut StepEncoding,
        set: &MeasuredSet,
        larger: Version,
        smaller: Version,
    ) -> ClauseBody {
        let larger = self.define_set(encoding, set, larger);
        let smaller = self.define_set(encoding, set, smaller);
        let row = self.row_of(set, "X");
        let (key, value) = row.split_at(set.key_width);
        if value.is_empty() {
            return vec![encoding.has(larger, &row), !encoding.has(smaller, &row)];
        }

        let other = &self.row_of(set, "Y")[set.key_width..];
        let falls_short =
            if set.is_descending { precedes(value, other) } else { precedes(other, value) };
        let covers =
            vec![encoding.has(smaller, &[key, other].concat()), !ClauseLiteral::Test(falls_short)];
        let is_covered = encoding.project("is-covered", covers, &row);
        vec![encoding.has(larger, &row), !is_covered]
    }

    fn define_set(
        &self,
        encoding: &mut StepEncoding,
        set: &MeasuredSet,
        version: Version,
    ) -> PredicateCopy {
        if set.is_whole
            && let Some(table) = set.table
        {
            return self.system.copy_of((Aspect::Kept, table), version);
        }
        let mut clauses = Vec::new();
        for rule in &set.rules {
            let terms = self.terms_of(&rule.body);
            let body =
                terms.encode(encoding, "in-rank", &|table| self.system.copy_of(table, version));
            clauses.push((
                rule.columns.iter().map(|&variable| terms.variable(variable)).collect(),
                body,
            ));
        }
        // The set is no copy of anything, so it borrows the name of a built-in predicate.
        encoding.define(self.rules.step, PredicateKind::Derived, clauses)
    }

    /// Returns a variable for each column of a set.
    fn row_of(&self, set: &MeasuredSet, letter: &str) -> Vec<SmtTerm> {
        let terms = self.terms_of(&set.rules[0].body);
        let sorts = set.rules[0].columns.iter().map(|&variable| terms.variable(variable).sort());
        numbered_variables(&format!("{letter}."), sorts)
    }

    fn terms_of<'c>(&'c self, cube: &'c Cube) -> CubeTerms<'c> {
        CubeTerms::new(cube, self.rules, "R").expect("internal error: a measure that does not fit")
    }
}

/// Returns the two bodies in which only one of two sets of facts has a row, unless they are the
/// same copy.
pub(super) fn differences(
    encoding: &StepEncoding,
    left: &EncodedFacts,
    right: &EncodedFacts,
    predicate: PredicateId,
    row: &[SmtTerm],
) -> Vec<ClauseBody> {
    if left.get(&predicate) == right.get(&predicate) {
        return Vec::new();
    }
    let [in_left, in_right] = [left, right].map(|facts| encoding.has(facts.get(&predicate), row));
    vec![vec![in_left.clone(), !in_right.clone()], vec![in_right, !in_left]]
}
