//! Ends a run with fair rounds, and judges its liveness goals.
//!
//! A round takes each `must` step and fires each timer, and after every one of these it delivers
//! messages until none is left. So timeouts are long enough, whether or not the model says so.
//!
//! No finite run refutes liveness, unless the system is *at rest*. If it stays busy, we settle for
//! a *loop*: requests and replies that repeat throughout the second half of all rounds. The system
//! could still be counting in secret, which is why the answer says for how long we waited.

use super::Execution;
use crate::failure::{Failure, FailureKind, Stop};
use crate::monitor::Outcome;
use crate::network::MessageName;
use crate::run::RunEnd;
use dedalus::program::NodeId;
use itertools::Itertools as _;
use network::Envelope;
use render::words::counted;
use std::rc::Rc;
use witness::file::driven::DrivenTrigger;

/// A busy system passes if its goals have held, and its outputs have stayed, for this many rounds.
const CALM_ROUNDS: usize = 5;

/// Messages can multiply in each round. So at most this many of them, times the number of rounds,
/// arrive in addition to those that were in flight at first.
const MESSAGES_PER_ROUND: usize = 100;

/// Timers and `must` steps can multiply too, and may grow by this many times the number of rounds.
const TASKS_PER_ROUND: usize = 5;

/// What matters for liveness in the state between two steps.
pub(super) struct Observation {
    /// See [`crate::monitor::Monitor::unmet_goal`].
    unmet: Option<Rc<Failure>>,
    /// `None` if confluence is no goal.
    outcome: Option<Rc<Outcome>>,
    /// The `must` steps that are possible, and the ends of connections that have to be noticed.
    obligations: Vec<(NodeId, DrivenTrigger)>,
    has_messages: bool,
}

/// For a series of rounds, the number of steps before each, and after the last.
type Boundaries = [usize];

impl Execution<'_> {
    pub(super) fn observe(&mut self, has_changed: bool) -> Result<(), Stop> {
        let (unmet, outcome) = match self.observations.values().next_back() {
            Some(previous) if !has_changed => (previous.unmet.clone(), previous.outcome.clone()),
            _ => {
                let has_outputs = !self.contract.outputs.is_empty();
                (
                    self.monitor.unmet_goal()?.map(Rc::new),
                    has_outputs.then(|| Rc::new(self.monitor.outcome())),
                )
            }
        };
        let has_messages = !self.network.messages.envelopes().is_empty();
        let observation =
            Observation { unmet, outcome, obligations: self.obligations(), has_messages };
        self.observations.insert(self.steps.len(), observation);
        Ok(())
    }

    fn obligations(&self) -> Vec<(NodeId, DrivenTrigger)> {
        let mut obligations = Vec::new();
        for node in self.running_nodes() {
            let fair = self
                .offers(node)
                .filter(|&(rule, _)| self.program.environment.inputs[rule].is_fair);
            obligations.extend(fair.map(|(_, offer)| (node, offer.clone())));
            let notices = self.network.connections.notices(node);
            obligations.extend(notices.into_iter().map(|notice| (node, notice)));
        }
        obligations
    }

    fn observed_since(&self, step: usize) -> impl DoubleEndedIterator<Item = &Observation> {
        self.observations.range(step..).map(|(_, observation)| observation)
    }

    fn unmet_since(&self, step: usize) -> Option<Failure> {
        self.observed_since(step).rev().find_map(|it| it.unmet.as_deref()).cloned()
    }

    fn outcome_since(&self, step: usize) -> Option<&Option<Rc<Outcome>>> {
        self.observed_since(step).map(|it| &it.outcome).all_equal_value().ok()
    }

    /// Ends a given run by taking its loop in each round.
    pub(crate) fn repeat(
        &mut self,
        mut take_loop: impl FnMut(&mut Self) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        self.observe(true)?;
        let mut boundaries = vec![self.steps.len()];
        for _ in 0..self.max_rounds {
            take_loop(self)?;
            boundaries.push(self.steps.len());
        }
        if self.is_fair(&boundaries) {
            return self.judge_busy(&boundaries);
        }
        self.end_busy(&boundaries);
        let headline = "the loop of the given run may be unfair to the real system, since it \
            keeps a message, a timer or a `must` step waiting";
        Err(FailureKind::Unfair.because(headline.to_string()).into())
    }

    pub(super) fn finish(&mut self, takes_all_rounds: bool) -> Result<(), Stop> {
        if self.end != RunEnd::Cut {
            return Ok(());
        }
        for node in self.program.node_ids().skip(self.steps.len()) {
            self.take(node, DrivenTrigger::Idle)?;
        }

        self.observe(true)?;
        self.deliver_all()?;

        let mut boundaries = vec![self.steps.len()];
        let max_tasks =
            self.max_rounds.saturating_mul(TASKS_PER_ROUND).saturating_add(self.pending_tasks());
        while !self.is_at_rest() {
            let rounds = boundaries.len() - 1;
            if rounds == self.max_rounds {
                return self.judge_busy(&boundaries);
            }
            if !takes_all_rounds && rounds >= CALM_ROUNDS && self.is_calm(&boundaries) {
                self.end_busy(&boundaries);
                return Ok(());
            }
            if self.pending_tasks() > max_tasks {
                self.end_busy(&boundaries);
                let headline = "timers or `must` steps keep multiplying".to_string();
                return Err(FailureKind::Restless.because(headline).into());
            }
            self.take_round(max_tasks)?;
            boundaries.push(self.steps.len());
        }

        self.end = RunEnd::AtRest;
        self.judge_since(self.steps.len())
    }

    fn pending_tasks(&self) -> usize {
        self.network.timers.envelopes().len() + self.obligations().len()
    }

    fn copies_in_flight(&self) -> usize {
        self.network.messages.envelopes().iter().map(|it| it.copies as usize).sum()
    }

    fn is_at_rest(&self) -> bool {
        self.network.messages.envelopes().is_empty()
            && self.pending_tasks() == 0
            && self.running_nodes().into_iter().all(|node| self.monitor.is_settled(node))
    }

    fn is_calm(&self, boundaries: &Boundaries) -> bool {
        let start = start_of_last_rounds(boundaries);
        self.unmet_since(start).is_none() && self.outcome_since(start).is_some()
    }

    fn take_round(&mut self, max_tasks: usize) -> Result<(), Stop> {
        let start = self.steps.len();
        self.take_idle_steps()?;
        self.take_obligations()?;
        loop {
            if self.program.environment.timely {
                self.work_off_obligations(max_tasks)?;
            }
            let Some(timer) =
                self.network.timers.deliverable().find(|timer| (timer.step() as usize) < start)
            else {
                return Ok(());
            };
            self.take(timer.to, DrivenTrigger::Timer(timer.message.to_json(self.program)))?;
            self.deliver_all()?;
        }
    }

    fn take_idle_steps(&mut self) -> Result<(), Stop> {
        for node in self.running_nodes() {
            if !self.monitor.is_settled(node) {
                self.take(node, DrivenTrigger::Idle)?;
            }
        }
        Ok(())
    }

    fn take_obligations(&mut self) -> Result<(), Stop> {
        for (node, obligation) in self.obligations() {
            if self.obstacle(node, &obligation).is_none() {
                self.take(node, obligation)?;
                self.deliver_all()?;
            }
        }
        Ok(())
    }

    /// Takes `must` steps for as long as they lead to new states.
    fn work_off_obligations(&mut self, max_tasks: usize) -> Result<(), Stop> {
        let mut seen = Vec::new();
        while !self.obligations().is_empty() && seen.len() < self.max_rounds {
            let reports = self.program.node_ids().filter_map(|node| self.latest_report(node));
            let states = Vec::from_iter(reports.map(|report| report.state.clone()));
            if seen.contains(&states) || self.pending_tasks() > max_tasks {
                break;
            }
            seen.push(states);
            self.take_obligations()?;
        }
        Ok(())
    }

    /// Delivers messages in rounds of their own, until none can arrive.
    fn deliver_all(&mut self) -> Result<(), Stop> {
        self.take_idle_steps()?;
        let mut boundaries = vec![self.steps.len()];
        let mut allowed = self
            .max_rounds
            .saturating_mul(MESSAGES_PER_ROUND)
            .saturating_add(self.copies_in_flight());
        while self.network.deliverable().next().is_some() {
            let count = self.copies_in_flight();
            if boundaries.len() > self.max_rounds || count > allowed {
                return self.judge_restless(&boundaries);
            }
            allowed -= count;
            for _ in 0..count {
                let Some(oldest) = self.network.deliverable().next() else { break };
                self.take(oldest.to, oldest.message.trigger())?;
            }
            self.take_idle_steps()?;
            boundaries.push(self.steps.len());
        }
        Ok(())
    }

    fn judge_restless(&mut self, boundaries: &Boundaries) -> Result<(), Stop> {
        let rounds = boundaries.len() - 1;
        if rounds == self.max_rounds
            && self.is_fair(boundaries)
            && let Some(end) = self.find_loop(boundaries)
        {
            self.end = end;
            self.judge_since(start_of_second_half(boundaries))?;
        }
        self.end_busy(boundaries);
        let rounds = counted(rounds as u64, "round");
        Err(FailureKind::Restless
            .because(format!("messages still flow after {rounds} without an input or a timer"))
            .into())
    }

    /// Judges a system that is still busy after all rounds, which were fair.
    fn judge_busy(&mut self, boundaries: &Boundaries) -> Result<(), Stop> {
        if let Some(end) = self.find_loop(boundaries) {
            self.end = end;
            return self.judge_since(start_of_second_half(boundaries));
        }

        // A goal that keeps failing may well hold in the very last rounds.
        self.end_busy(boundaries);
        let start = start_of_second_half(boundaries);
        self.outcome = self.outcome_since(start).cloned().flatten();
        let Some(unmet) = self.unmet_since(start) else { return Ok(()) };
        let FailureKind::Violation(property) = unmet.kind else {
            unreachable!("goals are properties")
        };
        let goal = self.program.show_property(&property);
        let rounds = counted(self.max_rounds as u64, "round");
        let headline = format!(
            "`{goal}` has not come to hold in {rounds}, but the real system may still change"
        );
        Err(Failure { kind: FailureKind::Unmet(property), headline, ..unmet }.into())
    }

    fn end_busy(&mut self, boundaries: &Boundaries) {
        self.end = RunEnd::Busy { start: boundaries[0], rounds: boundaries.len() - 1 };
        self.outcome = self.outcome_since(start_of_last_rounds(boundaries)).cloned().flatten();
    }

    /// Judges the goals, given that the states since a step recur forever.
    fn judge_since(&mut self, step: usize) -> Result<(), Stop> {
        self.outcome = self.outcome_since(step).cloned().flatten();
        self.unmet_since(step).map_or(Ok(()), |violation| Err(violation.into()))
    }

    /// Returns the shortest loop that fills the second half of the rounds at least twice.
    fn find_loop(&self, boundaries: &Boundaries) -> Option<RunEnd> {
        if !self.is_timely(boundaries) {
            return None;
        }
        let rounds =
            Vec::from_iter(boundaries.windows(2).map(|ends| &self.steps[ends[0]..ends[1]]));
        let are_equal = |a: usize, b: usize| {
            rounds[a].len() == rounds[b].len()
                && rounds[a].iter().zip(rounds[b]).all(|(a, b)| a.repeats(b))
        };
        (1..=rounds.len() / 4).find_map(|period| {
            let repeated = (0..rounds.len() - period)
                .rev()
                .take_while(|&round| are_equal(round, round + period));
            // The state before the first iteration need not recur.
            let first = repeated.last().filter(|&first| first + period <= rounds.len() / 2)?;
            Some(RunEnd::Repeats {
                start: boundaries[first],
                end: boundaries[first + period],
                rounds: rounds.len() - first,
            })
        })
    }

    /// Whether no message, timer or `must` step has waited throughout the second half. A backlog
    /// is fair as long as equal messages keep arriving.
    fn is_fair(&self, boundaries: &Boundaries) -> bool {
        let start = start_of_second_half(boundaries);
        let is_ignored = |obligation: &(NodeId, DrivenTrigger)| {
            let (node, trigger) = obligation;
            self.observed_since(start).all(|state| state.obligations.contains(obligation))
                && !self.steps[start..]
                    .iter()
                    .any(|step| step.node == *node && step.trigger == *trigger)
        };
        let is_served = |copy: &Envelope<MessageName>| {
            let message =
                self.steps[copy.message.sent_in].report.message(copy.to, copy.message.position);
            let mut arrivals = self.steps[start..].iter().filter_map(|step| step.received.as_ref());
            copy.message.sent_in >= start
                || arrivals.any(|(from, it)| *from == copy.from && Some(it) == message)
        };
        self.network.messages.envelopes().iter().all(is_served)
            && self.network.timers.envelopes().iter().all(|timer| timer.step() as usize >= start)
            && !self.obligations().iter().any(is_ignored)
    }

    /// Under `timely`, a timer may fire in a busy system only if that could stay busy forever,
    /// which replies cannot show.
    fn is_timely(&self, boundaries: &Boundaries) -> bool {
        let start = start_of_second_half(boundaries);
        let mut steps = self.steps[start..].iter().zip(self.observed_since(start));
        !self.program.environment.timely
            || steps.all(|(step, before)| {
                !matches!(step.trigger, DrivenTrigger::Timer(_))
                    || (!before.has_messages && before.obligations.is_empty())
            })
    }
}

fn start_of_second_half(boundaries: &Boundaries) -> usize {
    boundaries[(boundaries.len() - 1) / 2]
}

fn start_of_last_rounds(boundaries: &Boundaries) -> usize {
    boundaries[(boundaries.len() - 1).saturating_sub(CALM_ROUNDS)]
}
