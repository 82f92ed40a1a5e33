//! Finds the rule at which the decision between two runs matters.
//!
//! Starting at the contested fact, this follows only what differs between the runs, like the
//! differential provenance of Chen et al., [The Good, the Bad, and the
//! Differences](https://doi.org/10.1145/2934872.2934910). A rule that fires in only one run passes
//! the blame on to the premise that the other run lacks. The blame stays with the rule if that
//! premise merely comes too early or too late.
//!
//! For example, `freed(X) :- sealed(), object(X), notin live(X)` fires only in the run in which the
//! seal comes first. Both runs derive `live(X)` in the end, so this rule is the cause.
//!
//! If the blame does not get back to the racing steps, a rule that fires differently in them and
//! feeds the blamed rule is a better answer ([`forward`]).
//!
//! A *moment* is a step of one of the runs, and its *counterpart* is the step of the same node in
//! the other run with which it is compared.

mod forward;

use super::clauses::{Action, Clause, Clauses, Literal};
use super::facts::{Facts, Located, first_match, has_match, matching};
use super::steps::{Run, Step};
use super::support::{Derivation, Scope};
use super::words::RUN_NAMES;
use crate::decision::{Decision, DecisionKind};
use crate::provenance::FactPattern;
use dedalus::program::Fact;
use itertools::Itertools;
use std::collections::BTreeSet;

/// No more facts than these are followed.
const MAX_FACTS: usize = 200;

/// A rule, and a sentence about what it does differently, which calls it "this rule".
pub(super) struct Cause<'a> {
    pub clause: &'a Clause,
    pub text: String,
    /// The indices of a run and of a step in which the rule fires.
    pub run: usize,
    pub step: usize,
    /// What the rule produces or deletes there.
    pub head: Fact,
}

/// Returns the rule that makes only the first run end with the contested fact.
pub(super) fn find<'a>(
    clauses: &'a Clauses<'a>,
    runs: &'a [Run<'a>],
    decision: Decision,
) -> Option<Cause<'a>> {
    let contested = &runs[0].contested()?;
    let mut search = CauseSearch {
        clauses,
        runs,
        decision,
        visited: BTreeSet::new(),
        last_resort: None,
        horizon: usize::MAX,
    };
    let node = contested.location();
    // A lattice cell can be above the contested value.
    let slot = clauses.slot(contested);
    let holding = search.moments(0).rfind(|moment| moment.step.node == node)?;
    let fact = holding.facts().iter().find(|fact| *fact == contested);
    let fact = fact.or_else(|| first_match(holding.facts(), &slot))?;
    let mut others = search.moments(1).filter(|moment| moment.step.node == node);
    let lacking = others.rfind(|moment| !moment.facts().contains(fact))?;
    let cause = search.blame_fact(fact, holding, lacking);
    let cause = cause.or_else(|| search.blame_sender(fact, holding)).or(search.last_resort.take());

    let is_racing = |cause: &Cause<'_>| search.is_racing(search.moment(cause.run, cause.step));
    if cause.as_ref().is_some_and(is_racing) {
        return cause;
    }
    let affected = cause.as_ref().map_or(contested.relation, |cause| cause.clause.target);
    search.first_difference(affected).or(cause)
}

#[derive(Clone, Copy)]
struct Moment<'a> {
    /// The index of the run.
    side: usize,
    run: &'a Run<'a>,
    step: &'a Step<'a>,
}

impl<'a> Moment<'a> {
    fn scope(self) -> Scope<'a> {
        self.run.scope(self.step.index)
    }

    fn facts(self) -> &'a Facts {
        self.scope().facts
    }

    fn name(self) -> &'static str {
        RUN_NAMES[self.side]
    }

    /// Blames a clause that fires at this moment.
    fn blame(self, clause: &'a Clause, head: &Fact, text: String) -> Option<Cause<'a>> {
        Some(Cause { clause, text, run: self.side, step: self.step.index, head: head.clone() })
    }

    /// Returns the step that has sent a message which this step receives. In a loop, that is the
    /// step which keeps sending it.
    fn sender(self, message: &Fact) -> Option<Self> {
        let received = self.step.received.iter().find(|received| received.message == *message)?;
        let mut step = &self.run.steps[received.sending_step];
        if self.step.in_loop {
            step = self
                .run
                .loop_steps()
                .find(|step| step.outgoing().contains(message))
                .unwrap_or(step);
        }
        Some(Moment { step, ..self })
    }
}

/// A literal that holds at one moment, but not at its counterpart.
struct Difference<'a> {
    literal: &'a Literal,
    pattern: FactPattern,
    /// The match of the pattern at the moment, or at the counterpart if the literal is negated.
    fact: &'a Fact,
}

/// Compares the premises of a derivation at two moments.
fn differences<'a>(
    derivation: &Derivation<'a>,
    here: Moment<'a>,
    there: Moment<'a>,
) -> Vec<Difference<'a>> {
    let mut differences = Vec::new();
    for (binding, literal) in derivation.bindings.iter().cartesian_product(&derivation.clause.body)
    {
        let Some(pattern) = literal.pattern(binding) else { continue };
        let (with, without) = if literal.is_positive() { (here, there) } else { (there, here) };
        if let Some(fact) = first_match(with.facts(), &pattern)
            && !has_match(without.facts(), &pattern)
        {
            differences.push(Difference { literal, pattern, fact });
        }
    }
    differences
}

struct CauseSearch<'a> {
    clauses: &'a Clauses<'a>,
    runs: &'a [Run<'a>],
    decision: Decision,
    /// The number of steps of each run that are compared, from the decision on.
    horizon: usize,
    /// The facts that have been followed, each with the indices of its run and its step.
    visited: BTreeSet<(usize, usize, Fact)>,
    /// The latest helper that has passed the blame on.
    last_resort: Option<Cause<'a>>,
}

impl<'a> CauseSearch<'a> {
    /// Iterates over the steps of a run from the decision on.
    fn moments(&self, side: usize) -> impl DoubleEndedIterator<Item = Moment<'a>> + use<'a> {
        let run = &self.runs[side];
        run.steps[self.decision.step..].iter().take(self.horizon).map(move |step| Moment {
            side,
            run,
            step,
        })
    }

    fn moment(&self, side: usize, step: usize) -> Moment<'a> {
        Moment { side, run: &self.runs[side], step: &self.runs[side].steps[step] }
    }

    /// Finds out why a fact holds `here` but not `there`. Returns `None` if no rule for the fact is
    /// to blame.
    fn blame_fact(
        &mut self,
        fact: &Fact,
        here: Moment<'a>,
        there: Moment<'a>,
    ) -> Option<Cause<'a>> {
        let is_new = self.visited.insert((here.side, here.step.index, fact.clone()));
        if !is_new || self.visited.len() > MAX_FACTS {
            return None;
        }

        if !here.step.before.contains(fact) {
            if here.step.triggers.contains(fact) {
                return self.blame_trigger(fact, here);
            }
            let Some(derivation) = self.clauses.deduction(here.scope(), fact) else {
                return self.blame_origin(fact, here);
            };
            return self.blame_premises(&derivation, fact, here, there);
        }

        let mut earlier =
            self.moments(there.side).filter(|moment| moment.step.index < there.step.index);
        let removal = earlier.rfind(|Moment { step, .. }| {
            let has_it = step.before.contains(fact)
                || step.after_writes.contains(fact)
                || step.triggers.contains(fact);
            has_it && !step.after.contains(fact)
        });
        if let Some(cause) = removal.and_then(|removal| self.blame_removal(fact, removal)) {
            return Some(cause);
        }

        let writer = here.run.writer(fact, here.step.index).map(|step| Moment { step, ..here });
        let cause = writer.and_then(|writer| self.blame_origin(fact, writer));
        // A fact that no rule carries has to be written again in each step.
        cause.or_else(|| self.blame_effect(fact, here, &[Action::Write, Action::Derive]))
    }

    /// Finds out why a step stores a fact, which it receives, writes or gets back in a restart.
    fn blame_origin(&mut self, fact: &Fact, here: Moment<'a>) -> Option<Cause<'a>> {
        let slot = self.clauses.slot(fact);
        if let Some(message) = here.step.triggers.iter().find(|message| slot.matches(message)) {
            return self.blame_trigger(message, here);
        }
        self.blame_effect(fact, here, &[Action::Write, Action::Derive])
    }

    /// Finds out why the other run does not get a message, timer or input, or not as often.
    fn blame_trigger(&mut self, trigger: &Fact, here: Moment<'a>) -> Option<Cause<'a>> {
        let clauses = self.clauses;
        let arrivals = |side| {
            let moments =
                self.moments(side).filter(|moment| moment.step.triggers.contains(trigger));
            let (repeated, single): (Vec<_>, Vec<_>) =
                moments.partition(|moment| moment.step.in_loop);
            if repeated.is_empty() { single.len() } else { usize::MAX }
        };
        if arrivals(1 - here.side) >= arrivals(here.side) {
            return None;
        }

        let Some(sender) = here.sender(trigger) else {
            return self.blame_firing(&clauses.offer_of(here.scope(), trigger)?, trigger, here);
        };
        let sending = clauses.derivations(sender.scope(), trigger, &[Action::Send]).next()?;
        let what = clauses.show_fact(trigger);
        for there in self.moments(1 - here.side) {
            let (run, step) = (there.name(), there.step);
            if step.cancelled_timers.contains(trigger) {
                let clause = clauses.cancelling_clause(there.scope(), trigger)?;
                return there.blame(
                    clause,
                    trigger,
                    format!("In {run}, this rule cancels {what} before it fires"),
                );
            }

            let precedes_sender = step.node == sender.step.node && step.index < sender.step.index;
            let text = if step.lost_messages().contains(trigger) {
                format!("In {run}, nothing makes up for the lost {what} of this rule")
            } else if step.erased_timers.contains(trigger) {
                format!("In {run}, the restart erases the timer {what} of this rule")
            } else if step.record.crashes() && precedes_sender {
                format!("In {run}, the crash comes before this rule can send {what}")
            } else {
                continue;
            };
            return sender.blame(sending.clause, trigger, text);
        }
        self.blame_firing(&sending, trigger, sender)
    }

    /// If the contested fact is itself a message, no rule reads it, so this names its sender.
    fn blame_sender(&self, message: &Fact, here: Moment<'a>) -> Option<Cause<'a>> {
        let sender = here.sender(message)?;
        let sending = self.clauses.derivations(sender.scope(), message, &[Action::Send]).next()?;
        let what = self.clauses.show_fact(message);
        let text =
            format!("Only in {} does each step receive {what}, which this rule sends", here.name());
        sender.blame(sending.clause, message, text)
    }

    /// Finds out why a step loses a fact for good, unlike the other run.
    fn blame_removal(&mut self, fact: &Fact, here: Moment<'a>) -> Option<Cause<'a>> {
        let clauses = self.clauses;
        let (run, what) = (here.name(), clauses.show_fact(fact));
        if here.step.after_writes.contains(fact) {
            let writer = Moment { step: here.run.writer(fact, here.step.index + 1)?, ..here };
            let origin = writer.sender(fact).unwrap_or(writer);
            let actions = [Action::Write, Action::Derive, Action::Send];
            let clause = clauses
                .derivations(origin.scope(), fact, &actions)
                .find(|found| !found.clause.is_carrying())?
                .clause;
            let text = format!("In {run}, the restart erases {what}, which comes from this rule");
            return origin.blame(clause, fact, text);
        }

        let other = RUN_NAMES[1 - here.side];
        // Both runs may well apply the rule, although only one does so after the fact was written.
        if let Some(deletion) = clauses.derivations(here.scope(), fact, &[Action::Delete]).next() {
            let text = format!("In {run}, this rule deletes {what}, whereas {other} keeps it");
            return self.blame_firing(&deletion, fact, here).or(here.blame(
                deletion.clause,
                fact,
                text,
            ));
        }
        if let Some(new) = first_match(&here.step.after_writes, &clauses.slot(fact)) {
            return self.blame_origin(new, here).or_else(|| {
                let write = clauses
                    .derivations(here.scope(), new, &[Action::Write, Action::Derive])
                    .next()?;
                let text =
                    format!("In {run}, this rule overwrites {what}, whereas {other} keeps it");
                here.blame(write.clause, new, text)
            });
        }

        let carries =
            |moment: &Moment<'_>| moment.facts().contains(fact) && moment.step.after.contains(fact);
        let keeping = self.moments(1 - here.side).rfind(carries)?;
        let carrying = clauses
            .derivations(keeping.scope(), fact, &[Action::Write])
            .find(|found| found.clause.is_carrying())?;
        let differences = differences(&carrying, keeping, here);
        self.follow(&differences, keeping, here).or_else(|| {
            let on = clauses.on_triggers(&here.step.triggers);
            keeping.blame(
                carrying.clause,
                fact,
                format!("In {run}, this rule stops keeping {what}{on}"),
            )
        })
    }

    fn blame_effect(
        &mut self,
        fact: &Fact,
        here: Moment<'a>,
        actions: &[Action],
    ) -> Option<Cause<'a>> {
        let derivations = self.clauses.derivations(here.scope(), fact, actions);
        let mut producing = derivations.filter(|derivation| !derivation.clause.is_carrying());
        producing.find_map(|derivation| self.blame_firing(&derivation, fact, here))
    }

    /// Compares a firing with the step of the other run that comes closest to it.
    fn blame_firing(
        &mut self,
        derivation: &Derivation<'a>,
        head: &Fact,
        here: Moment<'a>,
    ) -> Option<Cause<'a>> {
        if here.step.index < self.decision.step {
            return None;
        }
        let candidates = self.moments(1 - here.side).filter(|there| {
            there.step.node == here.step.node && (there.step.in_loop || !here.step.in_loop)
        });
        let counterpart = candidates.min_by_key(|&there| {
            let differences = differences(derivation, here, there);
            let lacks_trigger = differences.iter().any(|found| {
                found.literal.is_positive() && here.step.triggers.contains(found.fact)
            });
            let fires_too = differences.is_empty() && !derivation.clause.combines_matches;
            let shares_trigger =
                here.step.triggers.iter().any(|fact| there.step.triggers.contains(fact));
            let lacks_premise = differences.iter().any(|found| found.literal.is_positive());
            let is_silent = !self.clauses.fires(there.scope(), derivation.clause);
            (
                !fires_too,
                lacks_trigger,
                lacks_premise,
                !shares_trigger,
                differences.len(),
                is_silent,
            )
        })?;

        // Other premises do not matter if they lead to the same effect.
        let clause = derivation.clause;
        let actions = [clause.action];
        let mut alike = self.clauses.derivations(counterpart.scope(), head, &actions);
        if !clause.combines_matches && alike.any(|other| other.clause.span == clause.span) {
            return None;
        }
        self.blame_premises(derivation, head, here, counterpart)
    }

    /// Blames a premise that differs, or else the rule that reads it.
    fn blame_premises(
        &mut self,
        derivation: &Derivation<'a>,
        head: &Fact,
        here: Moment<'a>,
        there: Moment<'a>,
    ) -> Option<Cause<'a>> {
        let clauses = self.clauses;
        let clause = derivation.clause;
        let differences = differences(derivation, here, there);
        if let Some(cause) = self.follow(&differences, here, there) {
            return Some(cause);
        }

        let text = if let Some(first) = differences.first() {
            self.describe(first, here, there)
        } else {
            // An aggregate may have further members in the other run.
            let group = clause.group_of(head).unwrap_or_else(|| clauses.slot(head));
            let is_rival = |rival: &&Fact| clause.combines_matches && !here.facts().contains(rival);
            let rival = matching(there.facts(), &group).find(is_rival)?;
            if let Some(cause) = self.blame_fact(rival, there, here) {
                return Some(cause);
            }
            let [ours, theirs] = [head, rival].map(|fact| clauses.show_fact(fact));
            format!("In {}, this rule yields {ours}, but in {} {theirs}", here.name(), there.name())
        };
        if clauses.is_generated(clause.target) {
            return None;
        }

        // A helper that tests nothing leaves the blame to the rule that acts on it, if there is
        // one.
        let cause = here.blame(clause, head, text);
        let is_helper = clause.action == Action::Derive && !clauses.is_stored(clause.target);
        let only_passes_on =
            clause.body.len() == 1 || (clauses.is_view(clause.target) && !clause.has_test());
        if is_helper && only_passes_on {
            self.last_resort = cause;
            return None;
        }
        cause
    }

    /// Follows the premises that are more than a matter of timing.
    fn follow(
        &mut self,
        differences: &[Difference<'a>],
        here: Moment<'a>,
        there: Moment<'a>,
    ) -> Option<Cause<'a>> {
        differences.iter().find_map(|Difference { literal, fact, .. }| {
            let (with, without) = if literal.is_positive() { (here, there) } else { (there, here) };
            let is_event = self.clauses.is_event(fact.relation);
            let is_helper = literal.is_positive() && !self.clauses.is_stored(fact.relation);
            let is_racing = self.is_racing(here) || self.is_racing(there);
            let is_lost_later = self.moments(with.side).any(|Moment { step, .. }| {
                step.index >= with.step.index
                    && step.before.contains(fact)
                    && !step.after.contains(fact)
            });
            let comes_at_another_time = self.moments(without.side).any(|moment| {
                let is_later = moment.step.index > without.step.index && !without.step.in_loop;
                (is_later || is_racing || is_lost_later) && moment.facts().contains(fact)
            });
            // What blocks a racing step is the effect of its rival.
            let is_rival = is_racing && !literal.is_positive();
            if !is_event && !is_helper && (comes_at_another_time || is_rival) {
                return None;
            }
            self.blame_fact(fact, with, without)
        })
    }

    /// Whether a step handles one of the events whose order or batching is the decision.
    fn is_racing(&self, moment: Moment<'_>) -> bool {
        let Decision { kind, step } = self.decision;
        matches!(kind, DecisionKind::Order | DecisionKind::Batch)
            && !moment.step.in_loop
            && moment.step.node == moment.run.steps[step].node
            && moment.step.index <= step + 1
    }

    fn describe(&self, difference: &Difference<'_>, here: Moment<'_>, there: Moment<'_>) -> String {
        let clauses = self.clauses;
        let Difference { literal, pattern, fact } = difference;
        let (run, other) = (here.name(), there.name());
        let is_elsewhere = here.step.node != here.run.steps[self.decision.step].node;
        let place = if is_elsewhere {
            format!(" at {}", clauses.show_location(fact))
        } else {
            String::new()
        };
        // If the racing events are alike, the other run may well fire the rule on the other event.
        let [first, second] =
            [0, 1].map(|side| self.moment(side, self.decision.step).step.triggers.first());
        let are_alike = first.zip(second).is_some_and(|(a, b)| a != b && a.relation == b.relation);
        let names_event =
            are_alike && self.is_racing(here) && here.step.triggers == there.step.triggers;
        let on = if names_event { clauses.on_triggers(&here.step.triggers) } else { String::new() };
        let fires = format!("In {run}, this rule fires{place}{on}");

        if clauses.is_generated(fact.relation) {
            let shorthand = clauses.quote(literal.span()).text;
            let mut slot = FactPattern::from_fact(fact);
            slot.values[fact.values.len() - 1] = None;
            let value =
                |fact: &Fact| clauses.program.show_value(fact.values[fact.values.len() - 1]);
            return match first_match(there.facts(), &slot) {
                Some(rival) if clauses.program.is_comprehension_value(fact.relation) => format!(
                    "{fires} with `{shorthand}` = {}, but in {other} it sees {}",
                    value(fact),
                    value(rival)
                ),
                _ => format!("{fires} with `{shorthand}`, which fails at that point in {other}"),
            };
        }
        let what = clauses.show_fact(fact);
        if !literal.is_positive() {
            let negated = clauses.show_pattern(pattern);
            return format!("{fires} while `notin {negated}` holds, but in {other} it sees {what}");
        }
        let slot = clauses.aggregate_group(fact).unwrap_or_else(|| clauses.slot(fact));
        let similar = clauses.wildcard(fact.relation, Some(fact.location()));
        let instead = matching(there.facts(), &similar).find(|rival| !here.facts().contains(rival));
        match first_match(there.facts(), &slot).or(instead) {
            Some(rival) => {
                format!("{fires} with {what}, but in {other} it sees {}", clauses.show_fact(rival))
            }
            None if here.step.in_loop => {
                format!("{fires} with {what}, which is missing again and again in {other}")
            }
            None => format!("{fires} with {what}, which is missing at that point in {other}"),
        }
    }
}
