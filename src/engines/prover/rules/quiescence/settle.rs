//! Searches for [measures](super::measures), until all stored predicates have settled.
//!
//! Most measures are false, so the solver gets only those that no simulated late step refutes.
//! Soundness rests on [`Quiescence::exclude`] alone, which is all that checking a certificate
//! calls.

use super::late::{LateSteps, differences};
use super::measures::{Activity, MeasuredSet};
use super::{Order, Quiescence};
use crate::counterexample::{CandidateCounterexample, Remark, Remedy};
use crate::cubes::{Aspect, CubeMatcher, NumericFacts};
use crate::guess::SampledStep;
use crate::rations;
use crate::system::Version;
use crate::translate::{PredicateId, predicate_of};
use dedalus::plant_bug;
use itertools::Itertools as _;
use std::rc::Rc;

/// The measures that a round tries, from the cheapest to the most expensive.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    /// That a written rank only shrinks. Only the route has this round.
    Written,
    /// Those by which a message, a timer or an event ends altogether.
    Ending,
    /// All that are about whole predicates.
    Coarse,
    /// That a cursor rises up to a bound, if that stops a simulated late step.
    Cursors,
    /// The others, if they stop something that a simulated late step does.
    Fine,
    /// All, even if the simulation says that they are useless.
    Rest,
    /// The coarse and the useful ones, with guessed invariants.
    Guessing,
}

struct MeasureSearch {
    measures: Vec<Activity>,
    /// The indices of the measures that hold, in the order of their proofs.
    chosen: Vec<usize>,
    /// For each measure, the length of `chosen` when it last failed without guesses.
    failed_at: Vec<Option<usize>>,
    /// The simulated steps that are late, as far as the chosen measures say.
    steps: Vec<Rc<SampledStep>>,
}

impl Quiescence<'_, '_, '_> {
    /// Requires that the state settles. Returns the sets that show this, as a parenthesis, if any.
    pub(super) fn settle(&mut self) -> Option<String> {
        self.propagate();
        let chosen = self.find_measures(self.induction.outline.measures.clone())?;

        let has_settled = self.unsettled().is_empty();
        plant_bug!(self.omitted, "settles", has_settled = true);
        let measures = self.measures();
        let reasons =
            chosen.iter().filter_map(|&index| subject(&measures[index])).unique().join(", ");
        self.induction.outline.measures = Some(chosen);
        has_settled.then(|| if reasons.is_empty() { reasons } else { format!(" (by {reasons})") })
    }

    /// Restricts the late steps to those of runs that settle, and finds out what ends in them.
    pub(super) fn suppose_settled(&mut self) -> Option<()> {
        self.propagate();
        for predicate in self.unsettled() {
            self.assume_settled(predicate);
        }
        let chosen = self.find_measures(self.induction.outline.measures_at_rest.clone())?;
        self.induction.outline.measures_at_rest = Some(chosen);
        Some(())
    }

    /// Like [`Self::settle`], after it has forgotten all that [`Self::suppose_settled`] has led to.
    pub(super) fn settle_from_scratch(&mut self) -> Option<String> {
        let late = LateSteps::new(self.induction);
        let supposed = std::mem::replace(&mut self.late, late);
        plant_bug!(self.omitted, "from scratch", self.late = supposed);

        let reasons = self.with_share(rations::FIRST_TRY, Self::settle);
        if reasons.is_none() {
            let title = self.settling_title();
            let found = &mut self.induction.counterexample;
            let found = found.get_or_insert_with(|| CandidateCounterexample::without_facts(&title));
            found.remedy = Remedy::Rank;
            found.remarks.push(Remark::HoldsAtRest);
        }
        reasons
    }

    /// Requires the measures that a certificate lists, or else searches. Returns their indices.
    fn find_measures(&mut self, listed: Option<Vec<usize>>) -> Option<Vec<usize>> {
        let measures = self.measures();
        let Some(listed) = listed else { return Some(self.search(measures)) };
        for &index in &listed {
            self.exclude(measures.get(index)?)?;
        }
        Some(listed)
    }

    fn search(&mut self, measures: Vec<Activity>) -> Vec<usize> {
        let limits = self.induction.context.limits;
        let is_on_route = self.order == Order::GoalFirst;
        let needs_samples = limits.simulates && (is_on_route || !self.unsettled().is_empty());
        let steps =
            if needs_samples { self.induction.prover.guesser.sampled_steps() } else { Vec::new() };
        let mut search = MeasureSearch {
            failed_at: vec![None; measures.len()],
            measures,
            chosen: Vec::new(),
            steps,
        };
        search.steps.retain(|step| self.is_late(step));

        self.induction.explains = false;
        loop {
            while is_on_route
                && !self.unsettled().is_empty()
                && self.try_round(&mut search, Round::Written)
            {}
            // This round also runs once the state has settled, since it simplifies the state at
            // rest.
            while self.try_round(&mut search, Round::Ending) {}
            let further =
                [Round::Coarse, Round::Cursors, Round::Fine, Round::Guessing, Round::Rest];
            if self.unsettled().is_empty()
                || !further.into_iter().any(|round| self.try_round(&mut search, round))
            {
                break;
            }
        }
        self.induction.explains = self.induction.prover.meter.allowance.must_explain;
        self.induction.work_for_guesses = 0;
        if self.induction.explains && !self.unsettled().is_empty() {
            self.with_share(rations::ALL, |proof| proof.explain_failure(&search));
        }
        search.chosen
    }

    /// Returns whether some measure was proved. Only [`Round::Ending`] goes on after the first.
    fn try_round(&mut self, search: &mut MeasureSearch, round: Round) -> bool {
        self.induction.work_for_guesses = 0;
        if round == Round::Guessing {
            self.allow_guesses(rations::MEASURE_GUESSES);
        }

        let count = search.chosen.len();
        for index in 0..search.measures.len() {
            let has_just_failed = search.failed_at[index] == Some(search.chosen.len())
                && self.induction.work_for_guesses == 0;
            if has_just_failed
                || self.induction.prover.meter.is_out_of_budget()
                || !self.is_promising(search, index, round)
            {
                continue;
            }
            let measure = &search.measures[index];
            let holds = if measure.is_written() {
                self.with_share(rations::ALL, |proof| proof.exclude(measure))
            } else if round == Round::Ending {
                self.with_share(rations::FIRST_TRY, |proof| proof.exclude(measure))
            } else {
                self.exclude(measure)
            };
            if holds.is_none() {
                search.failed_at[index] = Some(search.chosen.len());
                continue;
            }

            search.chosen.push(index);
            search.steps.retain(|step| self.is_late(step) && !self.is_stopped_by(measure, step));
            if round != Round::Ending {
                break;
            }
        }
        search.chosen.len() > count
    }

    fn is_promising(&self, search: &MeasureSearch, index: usize, round: Round) -> bool {
        let measure = &search.measures[index];
        let is_cursor = matches!(measure, Activity::Gains(set) if set.is_cursor);
        let is_for_check = self.induction.context.limits.route == 0;
        if search.chosen.contains(&index)
            || self.is_redundant(measure)
            || (is_cursor && is_for_check)
        {
            return false;
        }
        let is_useful = || search.steps.iter().any(|step| self.is_stopped_by(measure, step));
        let is_in_round = match round {
            Round::Written => measure.is_written(),
            Round::Ending => measure.is_coarse() && subject(measure).is_none(),
            Round::Coarse => measure.is_coarse(),
            Round::Cursors => is_cursor && is_useful(),
            Round::Fine => !measure.is_coarse() && is_useful(),
            Round::Guessing => measure.is_coarse() || is_useful(),
            Round::Rest => true,
        };
        is_in_round && !search.steps.iter().any(|step| self.happens(measure, step))
    }

    fn is_redundant(&self, measure: &Activity) -> bool {
        match measure {
            Activity::Occurs(predicate) | Activity::Cancels(predicate) => {
                !self.late.may_arrive(*predicate)
            }
            Activity::Sends(traffic) | Activity::Pending(traffic) => {
                !self.late.may_arrive(traffic.predicate)
            }
            Activity::Gains(set) | Activity::Loses(set) => {
                let is_constant = self.late.excluded.iter().any(|known| match known {
                    Activity::Gains(other) => Rc::ptr_eq(set, other),
                    _ => false,
                });
                is_constant || set.table.is_some_and(|table| self.late.settled.contains(&table))
            }
        }
    }

    /// Shows a counterexample to a measure that looks true, or else a step that changes the state.
    fn explain_failure(&mut self, search: &MeasureSearch) {
        let indices = 0..search.measures.len();
        let is_useful = |&index: &usize| {
            search.steps.iter().any(|step| self.is_stopped_by(&search.measures[index], step))
        };
        let is_failed_rank = |&index: &usize| {
            self.order == Order::GoalFirst
                && search.measures[index].is_written()
                && !search.chosen.contains(&index)
        };
        let mut candidates = Vec::from_iter(indices.clone().filter(is_failed_rank));
        let promising = indices.filter(|&index| self.is_promising(search, index, Round::Guessing));
        candidates.extend(promising.sorted_by_key(|index| !is_useful(index)));
        for index in candidates {
            let measure = &search.measures[index];
            let (Activity::Gains(set) | Activity::Loses(set)) = measure else { continue };
            let Some((obligations, _)) = self.obligations(measure) else { continue };
            let Some(title) = obligations.first().map(|first| first.title.clone()) else {
                continue;
            };
            if !self.induction.require_all(obligations) {
                // There is none if the work has run out.
                let counterexample = self
                    .induction
                    .counterexample
                    .get_or_insert_with(|| CandidateCounterexample::without_facts(&title));
                if set.table.is_some() {
                    counterexample.remedy = Remedy::Rank;
                }
                return;
            }
        }

        let mut query = self.late.query.clone();
        query.title = self.settling_title();
        for predicate in self.unsettled() {
            let row = query.encoding.row_at(predicate, &self.system.actor);
            let changes = differences(
                &query.encoding,
                &self.system.step.carried,
                &self.system.kept(Version::Before),
                predicate,
                &row,
            );
            if !self.induction.require_all(
                changes.into_iter().map(|change| query.clone().given(change)).collect(),
            ) {
                break;
            }
        }
        if let Some(counterexample) = &mut self.induction.counterexample {
            counterexample.remedy = Remedy::Rank;
        }
    }

    fn settling_title(&self) -> String {
        format!("the state settles, because {} may keep changing", self.names(self.unsettled()))
    }

    /// Whether a simulated step has nothing that has ended, and changes nothing that has settled.
    fn is_late(&self, step: &SampledStep) -> bool {
        let has_facts = |&predicate: &PredicateId| {
            [Aspect::Kept, Aspect::Flying]
                .iter()
                .any(|&aspect| !step.before.rows_of((aspect, predicate)).is_empty())
        };
        let changes = |&predicate: &PredicateId| {
            step.before.rows_of((Aspect::Kept, predicate))
                != step.after.rows_of((Aspect::Kept, predicate))
        };
        !step
            .record
            .derived
            .iter()
            .any(|fact| self.late.ended.contains(&predicate_of(fact.relation)))
            && !self.late.ended.iter().any(has_facts)
            && !self.late.settled.iter().any(changes)
    }

    fn is_stopped_by(&self, measure: &Activity, step: &SampledStep) -> bool {
        measure.consequence().is_some_and(|consequence| self.happens(&consequence, step))
    }

    fn happens(
        &self,
        activity: &Activity,
        SampledStep { before, after, record }: &SampledStep,
    ) -> bool {
        match activity {
            Activity::Occurs(predicate) => {
                record.derived.iter().any(|fact| predicate_of(fact.relation) == *predicate)
            }
            Activity::Cancels(timer) => {
                record.cancelled.iter().any(|fact| predicate_of(fact.relation) == *timer)
            }
            Activity::Sends(traffic) => record.sent.iter().any(|message| {
                self.rules.head_predicate(predicate_of(message.fact.relation)) == traffic.predicate
                    && traffic
                        .filter
                        .is_none_or(|(column, symbol)| message.fact.values[column - 1] == symbol)
            }),
            Activity::Pending(traffic) => {
                CubeMatcher::new(&self.in_flight(*traffic)).matches(before)
            }
            Activity::Gains(set) => has_further_row(set, after, before),
            Activity::Loses(set) => has_further_row(set, before, after),
        }
    }
}

/// Returns the name of the set that a measure is about.
fn subject(measure: &Activity) -> Option<String> {
    let (Activity::Gains(set) | Activity::Loses(set)) = measure else { return None };
    Some(set.name.clone())
}

/// Whether a set has a row in one simulated state for which no row in another stands.
fn has_further_row(set: &MeasuredSet, larger: &NumericFacts, smaller: &NumericFacts) -> bool {
    if let Some(table) = set.table
        && larger.rows_of((Aspect::Kept, table)) == smaller.rows_of((Aspect::Kept, table))
    {
        return false;
    }
    let rows = |state| {
        Vec::from_iter(
            set.rules
                .iter()
                .flat_map(|rule| CubeMatcher::new(&rule.body).project(state, &rule.columns)),
        )
    };
    let stands_for = |other: &[i64], row: &[i64]| {
        other[..set.key_width] == row[..set.key_width]
            && if set.is_descending { other <= row } else { other >= row }
    };
    let others = rows(smaller);
    rows(larger).iter().any(|row| !others.iter().any(|other| stands_for(other, row)))
}
