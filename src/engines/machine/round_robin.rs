//! Completes a finite run to a fair lasso by round-robin scheduling.
//!
//! In each *round*, every node in turn receives everything in flight to it, and takes the steps
//! that its `must` rules offer. It takes no inputs from `may` rules. A `serial` node that has just
//! restarted recovers instead, and gets its messages in the next round.
//!
//! Rounds contain no choices. So once all timed events are over, two round boundaries with equal
//! carried facts and messages in flight enclose a loop. The run is fair, because every node takes a
//! step in the loop and no message survives two rounds. [`check_lasso_in`] confirms this. For
//! example, if node `a` sends `ping` to `b` in each step, the loop is `a ; b{ping}`. If a node has
//! infinitely many states, the run may never repeat, and a limit ends it.
//!
//! Two restrictions from semantics §2 need more care:
//!
//! - With `timely`, rounds deliver no timers. Instead, the timer that has waited longest fires
//!   after each round that leaves the system with nothing else to do (*quiet*), and whenever the
//!   rounds repeat themselves while that timer waits.
//! - With `drift`, a node's turn ends early if it gets too far ahead. Its next turn normally starts
//!   afresh. If the rounds then loop without ever delivering some message, all nodes switch to
//!   resuming their interrupted turns.

use super::{NodeChoices, Runner, SimulatedRun, SimulationEnd, StepFailure};
use dedalus::program::{Feature, LocatedFact, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep};
use semantics::budget::Bound;
use semantics::replay::{LassoError, LassoRun, check_lasso_in};
use semantics::simulate::{SettledState, StepError, StepRecord};
use std::collections::BTreeMap;

/// Returns the steps of a node's turn, which together deliver everything in flight to it.
pub(super) type PlanTurn = fn(&NodeChoices) -> Vec<ScheduledStep>;

/// Continues a run in rounds, until it has a fair loop or cannot go on.
pub(super) fn finish(runner: Runner<'_>, plan_turn: PlanTurn) -> SimulatedRun {
    let program = runner.simulation.program();
    let mut scheduler = RoundRobin {
        program,
        runner,
        plan_turn,
        visits: BTreeMap::new(),
        timers: Vec::new(),
        resumes_turns: false,
        interrupted_turns: BTreeMap::new(),
    };
    match scheduler.find_loop() {
        Ok(run) => SimulatedRun {
            schedule: scheduler.runner.schedule(run.stem),
            records: run.records.clone(),
            end: SimulationEnd::Closed(run),
        },
        Err(end) => scheduler.runner.into_run(end),
    }
}

/// The state between two rounds, including that of the scheduler.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Boundary {
    state: SettledState,
    timers: Vec<LocatedFact>,
    /// See [`RoundRobin::leads`].
    leads: Vec<u64>,
    /// What the interrupted turns have yet to deliver.
    postponed_deliveries: Vec<(NodeId, Vec<Delivered>)>,
}

/// The lengths that the run had when it reached a boundary.
#[derive(Clone, Copy)]
struct Visits {
    first: usize,
    latest: usize,
}

struct RoundRobin<'p> {
    program: &'p Program,
    runner: Runner<'p>,
    plan_turn: PlanTurn,
    visits: BTreeMap<Boundary, Visits>,
    /// With `timely`, the timers that are set, oldest first.
    timers: Vec<LocatedFact>,
    /// Whether a node resumes a turn that `drift` has interrupted. [`Self::recover`] switches this
    /// on.
    resumes_turns: bool,
    /// The remaining steps of such turns.
    interrupted_turns: BTreeMap<NodeId, Vec<ScheduledStep>>,
}

impl RoundRobin<'_> {
    fn find_loop(&mut self) -> Result<LassoRun, SimulationEnd> {
        loop {
            if let Some(boundary) = self.boundary() {
                let now = self.runner.records.len();
                if let Some(&visits) = self.visits.get(&boundary) {
                    match self.replay_loop(visits.first) {
                        Ok(run) => return Ok(run),
                        Err(error) => self.recover(error, visits)?,
                    }
                }
                self.record_visit(boundary, now)?;
            }

            for node in self.program.node_ids() {
                self.deliver_messages(node)?;
                self.take_must_steps(node)?;
            }
            if self.program.environment.timely {
                self.update_timers();
                self.fire_timer_if_quiet()?;
            }
        }
    }

    /// Returns the current state, or `None` while an event or a restart is still to come.
    fn boundary(&self) -> Option<Boundary> {
        let postponed = self.interrupted_turns.values().flatten();
        Some(Boundary {
            state: self.runner.simulation.settled()?,
            timers: self.timers.clone(),
            leads: self.leads(),
            postponed_deliveries: postponed.map(|step| (step.node, step.deliver.clone())).collect(),
        })
    }

    /// With `drift`, returns how many steps each running node is ahead of the slowest one. A loop
    /// must restore these leads.
    fn leads(&self) -> Vec<u64> {
        if !self.program.has(Feature::Drift) {
            return Vec::new();
        }
        let simulation = &self.runner.simulation;
        let running = self.program.node_ids().filter(|&node| !simulation.has_crashed(node));
        let step_counts: Vec<u64> = running.map(|node| simulation.steps_taken(node)).collect();
        let slowest = step_counts.iter().copied().min().unwrap_or(0);
        step_counts.iter().map(|count| count - slowest).collect()
    }

    fn record_visit(&mut self, boundary: Boundary, now: usize) -> Result<(), SimulationEnd> {
        if self.visits.len() >= self.runner.budget.max_states {
            return Err(SimulationEnd::Stopped(Bound::States));
        }
        let visits = self.visits.entry(boundary).or_insert(Visits { first: now, latest: now });
        visits.latest = now;
        Ok(())
    }

    /// Checks in a fresh simulation that the steps from `loop_start` on are a fair loop.
    fn replay_loop(&self, loop_start: usize) -> Result<LassoRun, LassoError> {
        let mut simulation = self.runner.simulator.start(self.program, &self.runner.budget);
        check_lasso_in(&mut simulation, &self.runner.schedule(loop_start))
    }

    /// Tries to get out of a loop that the replay has rejected.
    fn recover(&mut self, error: LassoError, visits: Visits) -> Result<(), SimulationEnd> {
        match error {
            LassoError::MessageStarved(message) if self.timers.contains(&message) => {
                self.fire_starved_timer(visits.latest)
            }
            LassoError::MessageStarved(_) | LassoError::ChannelStarved { .. }
                if !self.resumes_turns =>
            {
                self.resumes_turns = true;
                self.visits.clear();
                Ok(())
            }
            // The run itself was possible. So the replay either reached a limit, or failed in an
            // idle step that it evaluates only to see which `must` rules are enabled.
            LassoError::Impossible(step) => {
                Err(step.why.bound().map_or(SimulationEnd::Left, SimulationEnd::Stopped))
            }
            // Rounds give no fair loop, for example because the network has no nodes.
            _ => Err(SimulationEnd::Left),
        }
    }

    fn deliver_messages(&mut self, node: NodeId) -> Result<(), SimulationEnd> {
        let steps = self.next_turn(node);
        for (index, step) in steps.iter().enumerate() {
            match self.runner.take_step(step) {
                Ok(()) => {}
                Err(StepFailure::End(end)) => return Err(end),
                // The node has to wait for the others to catch up.
                Err(StepFailure::Refused(StepError::TooFarAhead { .. })) => {
                    if self.resumes_turns {
                        self.interrupted_turns.insert(node, steps[index..].to_vec());
                    }
                    break;
                }
                // An earlier step of the turn has cancelled the timer.
                Err(StepFailure::Refused(StepError::NotInFlight { fact, .. }))
                    if self.program.is_timer(fact.relation) => {}
                // Or it has also set the timer again, which now waits for a shorter one.
                Err(StepFailure::Refused(StepError::TimerWaits { .. })) => {}
                Err(StepFailure::Refused(_)) => {
                    unreachable!("internal error: what is in flight cannot be delivered")
                }
            }
        }
        Ok(())
    }

    fn next_turn(&mut self, node: NodeId) -> Vec<ScheduledStep> {
        if let Some(steps) = self.interrupted_turns.remove(&node) {
            return steps;
        }
        let mut choices = self.runner.choices_without_inputs(node);
        if self.program.environment.timely {
            choices.in_flight.retain(|message| !self.program.is_timer(message.fact.relation));
        }
        (self.plan_turn)(&choices)
    }

    /// Takes each step that the `must` rules of a node offer now, unless an earlier one makes it
    /// impossible.
    fn take_must_steps(&mut self, node: NodeId) -> Result<(), SimulationEnd> {
        let Ok(offers) = self.runner.simulation.obligations(node) else {
            // Offers are computed from the idle step. That has failed, so take it to report the
            // error.
            self.runner.try_step(&idle_step(node))?;
            return Ok(());
        };
        for offer in offers {
            if self.program.has(Feature::Drift) {
                self.advance_nodes_behind(node)?;
            }
            self.runner.try_step(&idle_step(node).with_input(Some(offer)))?;
        }
        Ok(())
    }

    /// Gives an idle step to each node that lags behind `leader`, so that `drift` allows the leader
    /// another step.
    fn advance_nodes_behind(&mut self, leader: NodeId) -> Result<(), SimulationEnd> {
        let leader_steps = self.runner.simulation.steps_taken(leader);
        for node in self.program.node_ids() {
            if self.runner.simulation.steps_taken(node) < leader_steps {
                self.runner.try_step(&idle_step(node))?;
            }
        }
        Ok(())
    }

    /// Fires the oldest timer that stays set in the loop from `loop_start` on. That loop serves as
    /// the *waiting loop* that `timely` requires, which shows that the system could wait forever.
    fn fire_starved_timer(&mut self, loop_start: usize) -> Result<(), SimulationEnd> {
        let cycle = &self.runner.records[loop_start..];
        let mut deliveries = cycle.iter().flat_map(|record| &record.delivered);
        if deliveries.any(|delivered| self.program.is_timer(delivered.fact.relation)) {
            // No timer may fire in a waiting loop, so the rounds have to go on first.
            return Ok(());
        }

        let stays_set = |timer: &LocatedFact| !cycle.iter().any(|record| cancels(record, timer));
        let can_fire = |timer: &LocatedFact| stays_set(timer) && !self.waits_for_shorter(timer);
        let oldest =
            self.timers.iter().position(can_fire).ok_or(SimulationEnd::Stopped(Bound::Timely))?;
        let timer = self.timers.remove(oldest);

        // With `drift`, the timer's node may be too far ahead, so follow the loop until it can
        // step.
        let mut waiting_loop: Vec<_> = cycle.iter().map(StepRecord::scheduled).collect();
        for _ in 0..waiting_loop.len() {
            let step = timer_step(&timer).with_waiting_loops(vec![waiting_loop.clone()]);
            if self.runner.try_step(&step)? {
                return Ok(());
            }
            self.runner.try_step(&waiting_loop[0])?;
            waiting_loop.rotate_left(1);
        }
        Err(SimulationEnd::Stopped(Bound::Timely))
    }

    /// Forgets the timers that are no longer set, and appends the new ones.
    fn update_timers(&mut self) {
        let in_flight = self.runner.simulation.buffer();
        self.timers.retain(|timer| in_flight.contains_key(timer));
        for message in in_flight.keys() {
            if self.program.is_timer(message.fact.relation) && !self.timers.contains(message) {
                self.timers.push(message.clone());
            }
        }
    }

    fn waits_for_shorter(&self, timer: &LocatedFact) -> bool {
        self.runner.simulation.awaited_timer(timer.node, &timer.fact).is_some()
    }

    fn fire_timer_if_quiet(&mut self) -> Result<(), SimulationEnd> {
        if let Some(oldest) = self.timers.iter().position(|timer| !self.waits_for_shorter(timer))
            && self.runner.simulation.is_quiet()
        {
            let has_fired = self.runner.try_step(&timer_step(&self.timers[oldest]))?;
            if has_fired {
                self.timers.remove(oldest);
            }
        }
        Ok(())
    }
}

fn cancels(record: &StepRecord, timer: &LocatedFact) -> bool {
    record.node == timer.node && record.cancelled.contains(&timer.fact)
}

fn idle_step(node: NodeId) -> ScheduledStep {
    ScheduledStep::new(node, [])
}

fn timer_step(timer: &LocatedFact) -> ScheduledStep {
    ScheduledStep::new(timer.node, [Delivered { fact: timer.fact.clone(), from: None, copies: 1 }])
}
