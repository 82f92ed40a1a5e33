//! The query about a state at rest, which is any late state once the stored state has settled.
//!
//! A message, timer or input is *due* if it is sure to arrive from now on. By fairness, this is so
//! for what is in flight, for the timers that are set and no longer cancelled, and for the `must`
//! steps that are enabled, since these stay enabled. Each arrives in the same stored state and does
//! not change it, and whatever it sends is due in turn.
//!
//! We compute these effects in a step that receives the one arrival alone. The run need not take
//! that step, because without `serial`, the arrival may always come with another that masks it.
//! Nor need a node ever take an idle step, even with `serial`. So an effect is used only if it is
//! *faithful*: either the arrival is alone in every late step, or the late steps in which it
//! arrives have that effect too.

use super::Quiescence;
use super::late::differences;
use super::measures::Activity;
use crate::encoding::{
    EncodedFacts, EncodedStep, StepEncoding, anywhere, guarded, insert_copy, parameters,
};
use crate::induction::Obligation;
use crate::system::Version;
use crate::translate::{
    ArrivalKind, ClauseAtom, ClauseLiteral, PredicateId, PredicateKind, PredicateSet, predicate_of,
};
use dedalus::plant_bug;
use dedalus::program::cube::Aspect;
use dedalus::program::{Feature, RelationId};
use smt::terms::SmtTerm;

/// The faithful effects of a step.
#[derive(Clone, PartialEq)]
struct Effects {
    /// The stored predicates that it does not change.
    kept: PredicateSet,
    /// The messages and timers of which all that it sends is due.
    sent: PredicateSet,
}

impl Quiescence<'_, '_, '_> {
    /// Returns a query whose state before the step is at rest.
    pub(super) fn query_at_rest(&mut self) -> Obligation {
        let mut query = self.induction.new_query("", Vec::new());
        let encoding = &mut query.encoding;
        self.system.assume_ended(encoding, &self.late.ended);
        self.assume_merged(encoding);
        let due = self.declare_due(encoding);

        let everywhere = encoding.guard_at(&anywhere(self.rules));
        let effects = self.faithful_effects(None);
        self.assume_effects(encoding, &everywhere, &self.system.idle, &effects, &due);
        for (&predicate, &copy) in &due {
            if self.late.may_arrive(predicate) {
                let effects = self.faithful_effects(Some(predicate));
                let (guard, step) = self.step_for_each(encoding, predicate, copy);
                self.assume_effects(encoding, &guard, &step, &effects, &due);
            } else {
                encoding.deny(vec![encoding.atom(copy, &encoding.row(predicate))]);
            }
        }

        for activity in
            self.late.excluded.iter().filter(|activity| matches!(activity, Activity::Pending(_)))
        {
            let is_pending = self.encode(encoding, activity);
            encoding.deny(is_pending);
        }
        query
    }

    /// Assumes that a `keep` relation has what it derives from a message alone, if that was sent
    /// and is no longer in flight. No lemma could say this of a lattice, whose parts have no name.
    fn assume_merged(&self, encoding: &mut StepEncoding) {
        let is_lossy = self.program.has(Feature::Omissions);
        plant_bug!(self.omitted, "reliable", is_lossy = false);
        if is_lossy {
            return;
        }

        let state = self.system.kept(Version::Before);
        for clause in &self.rules.clauses {
            let head = clause.head.predicate;
            let lasts = self.rules[head].is_kept;
            plant_bug!(self.omitted, "absorbed", lasts = self.rules.has_state(head));
            let Some(trigger) = self.rules.sole_trigger(clause) else { continue };
            let is_message = self.rules[trigger.predicate].is_message();
            if lasts && is_message && !clause.is_async() && self.cone.contains(&head) {
                let received = self.received(encoding, trigger.predicate);
                let (row, mut body) =
                    encoding.instantiate(clause, &anywhere(self.rules), &received);
                body.push(!encoding.has(state.get(&head), &row));
                encoding.deny(body);
            }
        }
    }

    /// Returns the facts of a message that were sent and are no longer in flight.
    fn received(&self, encoding: &mut StepEncoding, message: PredicateId) -> EncodedFacts {
        let stamped = self.system.stamped_row(message, "X");
        let [was_sent, is_flying] = [Aspect::Sent, Aspect::Flying]
            .map(|aspect| self.system.had((aspect, message), &stamped));
        let copy = encoding.select(message, &encoding.row(message), vec![was_sent, !is_flying]);
        EncodedFacts::from_iter(copy.map(|copy| (message, copy)))
    }

    /// Declares the facts that are due, and adds those that are in flight or enabled.
    fn declare_due(&self, encoding: &mut StepEncoding) -> EncodedFacts {
        let mut due = EncodedFacts::new();
        for &predicate in self.cone.iter().filter(|&&predicate| self.is_treated_fairly(predicate)) {
            let row = encoding.row(predicate);
            let is_pending = match self.rules[predicate].enabled {
                Some(enabled) => encoding.has(self.system.idle.facts.get(&enabled), &row),
                None => self
                    .system
                    .had((Aspect::Flying, predicate), &self.system.stamped_row(predicate, "X")),
            };
            let copy = encoding.declare(predicate, PredicateKind::Derived, &row);
            encoding.add_clause(copy, (row, vec![is_pending]));
            due.insert(predicate, copy);
        }
        due
    }

    /// Whether fairness forces a pending fact of a predicate to arrive. A timer that has drained
    /// counts, since none is pending or set again.
    fn is_treated_fairly(&self, predicate: PredicateId) -> bool {
        let declaration = &self.rules[predicate];
        match declaration.arrival {
            None => false,
            Some(ArrivalKind::Offer) => {
                plant_bug!(self.omitted, "must", return true);
                let mut inputs = self.program.environment.inputs.iter();
                declaration.enabled.is_some()
                    && inputs.any(|rule| predicate_of(rule.offer) == predicate && rule.is_fair)
            }
            Some(ArrivalKind::Message | ArrivalKind::Timer) => {
                plant_bug!(self.omitted, "cancelled", return true);
                let is_spared = self.late.excluded.iter().any(
                    |activity| matches!(activity, Activity::Cancels(timer) if *timer == predicate),
                );
                declaration.cancellations.is_empty()
                    || is_spared
                    || !self.late.may_arrive(predicate)
            }
        }
    }

    /// Iterates over the timers that are not sure to fire.
    pub(super) fn canceled_timers(&self) -> impl Iterator<Item = RelationId> {
        let unsure = self.cone.iter().filter(|&&predicate| {
            self.rules[predicate].arrival == Some(ArrivalKind::Timer)
                && !self.is_treated_fairly(predicate)
        });
        unsure.filter_map(|&timer| self.rules[timer].relation)
    }

    /// Returns the stored state, without what has ended.
    fn late_state(&self) -> EncodedFacts {
        let mut state = self.system.kept(Version::Before);
        state.retain(|predicate, _| {
            self.cone.contains(predicate) && !self.late.ended.contains(predicate)
        });
        state
    }

    /// Encodes a separate step for each fact in `due`, which is a copy of `predicate`. The whole
    /// fact is a parameter of the guard, so even what a step sends says who has sent it.
    fn step_for_each(
        &self,
        encoding: &mut StepEncoding,
        predicate: PredicateId,
        due: PredicateId,
    ) -> (ClauseAtom, EncodedStep) {
        let mut row = parameters(&self.rules[predicate].sorts);
        let head = [&row[..1], &row].concat();
        let steps = encoding.declare(predicate, PredicateKind::Derived, &head);
        encoding.add_clause(steps, (head, vec![encoding.atom(due, &row)]));
        let guard = ClauseAtom {
            predicate: steps,
            arguments: [vec![anywhere(self.rules)], row.clone()].concat(),
        };
        row[0] = anywhere(self.rules);

        let mut batch = EncodedFacts::new();
        let arrival = encoding.define(
            predicate,
            PredicateKind::Derived,
            [guarded(&guard, (row, Vec::new()))],
        );
        insert_copy(&mut batch, predicate, arrival);
        let mut step = encoding.step(&guard, &self.late_state(), &batch, &self.cone);

        // A copy without parameters has what any node would send, even one at which nothing is due.
        plant_bug!(self.omitted, "own sends", return (guard, step));
        step.sent
            .retain(|&message, &mut copy| encoding.row(copy).len() > encoding.row(message).len());
        (guard, step)
    }

    /// Assumes that the step for each match of a guard has these effects.
    fn assume_effects(
        &self,
        encoding: &mut StepEncoding,
        guard: &ClauseAtom,
        step: &EncodedStep,
        effects: &Effects,
        due: &EncodedFacts,
    ) {
        let applies = ClauseLiteral::Positive(guard.clone());
        for &predicate in &effects.kept {
            let row = encoding.row_at(predicate, guard.location());
            for mut change in
                differences(encoding, &self.late_state(), &step.carried, predicate, &row)
            {
                change.insert(0, applies.clone());
                encoding.deny(change);
            }
        }
        for predicate in &effects.sent {
            let row = encoding.row(*predicate);
            let is_sent = encoding.has(step.sent.get(predicate), &row);
            encoding.add_clause(due[predicate], (row, vec![is_sent]));
        }
    }

    /// Finds the faithful effects of an arrival of a predicate, or with `None` of the idle step.
    fn faithful_effects(&mut self, trigger: Option<PredicateId>) -> Effects {
        let is_sent = |&predicate: &PredicateId| {
            self.rules[predicate].is_message_or_timer() && self.is_treated_fairly(predicate)
        };
        let effects = Effects {
            kept: self.stored(),
            sent: self.cone.iter().copied().filter(is_sent).collect(),
        };
        plant_bug!(
            self.omitted,
            if trigger.is_some() { "alone" } else { "idle steps" },
            return effects
        );

        let (mut query, batch) = self.step_with(trigger);
        let name = trigger.map_or("an idle step".to_string(), |predicate| self.names([predicate]));
        let at_actor = query.encoding.guard_at(&self.system.actor);
        let mut arriving = self.cone.clone();
        arriving.retain(|&predicate| self.late.may_arrive(predicate));
        let others = query.encoding.difference(&at_actor, &self.system.batch, &batch, &arriving);
        let has_company = query.encoding.has_any_fact(&[&others]);
        query.title = format!("in the end, nothing comes together with {name}");
        let with_company = query.clone().given([has_company]);

        // A query that fails is slow, so we start with the more promising argument.
        let is_likely_alone = arriving.is_empty() || self.program.has(Feature::Serial);
        if is_likely_alone && self.induction.probe(with_company.clone()) {
            return effects;
        }
        query.title = format!("in the end, nothing masks the effect of {name}");
        let unmasked = self.unmasked(effects.clone(), query, &batch);
        if unmasked != effects && !is_likely_alone && self.induction.probe(with_company) {
            return effects;
        }
        unmasked
    }

    /// Returns those effects of receiving just `batch` that the step of the query has as well.
    fn unmasked(
        &mut self,
        mut effects: Effects,
        mut query: Obligation,
        batch: &EncodedFacts,
    ) -> Effects {
        let at_actor = query.encoding.guard_at(&self.system.actor);
        let state = self.late_state();
        let alone = query.encoding.step(&at_actor, &state, batch, &self.cone);
        let encoding = &query.encoding;
        effects.kept.retain(|&predicate| {
            let row = encoding.row_at(predicate, &self.system.actor);
            let changes = differences(encoding, &state, &alone.carried, predicate, &row);
            changes.into_iter().all(|change| self.induction.probe(query.clone().given(change)))
        });
        effects.sent.retain(|predicate| {
            let row = encoding.row(*predicate);
            let is_masked = [
                encoding.has(alone.sent.get(predicate), &row),
                !encoding.has(self.system.step.sent.get(predicate), &row),
            ];
            self.induction.probe(query.clone().given(is_masked))
        });
        effects
    }

    /// Returns a query about a late step that receives a fact of `trigger`, and a batch with that
    /// fact alone.
    fn step_with(&self, trigger: Option<PredicateId>) -> (Obligation, EncodedFacts) {
        let mut query = self.late.query.clone();
        let mut batch = EncodedFacts::new();
        if let Some(predicate) = trigger {
            let encoding = &mut query.encoding;
            let mut row: Vec<SmtTerm> = encoding.fresh_constants(&encoding.row(predicate));
            row[0] = self.system.actor.clone();
            let arrives = encoding.has(self.system.batch.get(&predicate), &row);
            insert_copy(
                &mut batch,
                predicate,
                encoding.select(predicate, &row, vec![arrives.clone()]),
            );
            encoding.given.push(arrives);
        }
        (query, batch)
    }
}
