//! The deliveries of a run that the search leaves open.
//!
//! The search does not count the copies of eager messages, and drops those that change nothing
//! (`engine::reduce::eager`). It delivers some messages at most once, and drops further copies
//! (`engine::reduce::once`), or as soon as they change nothing (`engine::reduce::absorbed`). But a fair run delivers every copy. So the run is simulated in the whole program, to
//! find out which copies are in flight.

use dedalus::program::{Fact, LocatedFact, NodeId, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use engine::system::asynchronous::Asynchronous;
use semantics::budget::Budget;
use semantics::simulate::{Buffer, Impossible, Simulation};
use std::collections::{BTreeMap, BTreeSet};

/// When the copies of a message are delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Timing {
    /// As the schedule says.
    Scheduled,
    /// All copies at the next step of the addressee.
    Immediate,
    /// The first delivery is as the schedule says. After that, all copies are delivered at the next step of the
    /// addressee.
    OnceScheduled,
    /// As the schedule says, until the addressee carries the fact. After that, all copies are delivered at the next step of
    /// the addressee.
    UntilAbsorbed,
}

/// What each node carries, and messages in flight.
type Rest = (Vec<BTreeSet<Fact>>, Buffer);

/// A simulation that adds the open deliveries to each step.
struct Completion<'p, F> {
    /// The simulated run.
    simulation: Simulation<'p>,
    timing: F,
    /// The messages with [`Timing::OnceScheduled`] that were delivered.
    delivered: BTreeSet<LocatedFact>,
}

impl<'p, F: Fn(NodeId, &Fact) -> Timing> Completion<'p, F> {
    /// Starts at the initial state.
    fn new(simulation: Simulation<'p>, timing: F) -> Self {
        Completion { simulation, timing, delivered: BTreeSet::new() }
    }

    /// Whether the schedule says when the next copy of a message is delivered.
    fn is_scheduled(&self, node: NodeId, fact: &Fact) -> bool {
        match (self.timing)(node, fact) {
            Timing::Scheduled => true,
            Timing::Immediate => false,
            Timing::OnceScheduled => !self.delivered.contains(&LocatedFact { node, fact: fact.clone() }),
            Timing::UntilAbsorbed => {
                let program = self.simulation.program();
                !self.simulation.carried(node).iter().any(|carried| program.is_below(fact, carried))
            }
        }
    }

    /// Returns what each node carries, and the open copies in flight.
    fn rest(&self) -> Rest {
        let carried = self.simulation.program().node_ids().map(|node| self.simulation.carried(node).clone()).collect();
        let in_flight = self.simulation.buffer().iter();
        let open = in_flight.filter(|(message, _)| !self.is_scheduled(message.node, &message.fact));
        (carried, open.map(|(message, &copies)| (message.clone(), copies)).collect())
    }

    /// Takes a step with its open deliveries, and returns it.
    ///
    /// # Errors
    /// Returns an error if the step is not possible.
    fn take(&mut self, step: &ScheduledStep) -> Result<ScheduledStep, Impossible> {
        let node = step.node;
        let scheduled: Vec<_> =
            step.deliver.iter().filter(|copies| self.is_scheduled(node, &copies.fact)).cloned().collect();
        for copies in &scheduled {
            if (self.timing)(node, &copies.fact) == Timing::OnceScheduled {
                self.delivered.insert(LocatedFact { node, fact: copies.fact.clone() });
            }
        }
        let in_flight = self.simulation.in_flight_to(node).into_iter();
        let open: Vec<_> = in_flight.filter(|copies| !self.is_scheduled(node, &copies.fact)).collect();
        let is_open = |fact: &Fact| open.iter().any(|copies| copies.fact == *fact);
        let scheduled = scheduled.into_iter().filter(|copies| !is_open(&copies.fact));
        let step = ScheduledStep::of(node, scheduled.chain(open.iter().cloned()))
            .with_input(step.input.clone())
            .with_faults(step.faults.clone());
        self.simulation.deliver(&step)?;
        Ok(step)
    }
}

/// The maximum number of rounds until the open copies repeat.
const MAX_ROUNDS: usize = 64;

/// Converts a run of `system` to a run of the program, with the copies that the program really delivers.
pub fn completed(program: &Program, system: &Asynchronous<'_>, found: Schedule) -> Schedule {
    if !system.has_eager_messages() && !system.has_once_messages() && !system.absorbs() {
        return found;
    }
    let timing = |node, fact: &Fact| {
        if system.is_eager(node, fact) {
            Timing::Immediate
        } else if system.is_once(node, fact) {
            Timing::OnceScheduled
        } else if system.is_kept(node, fact) {
            Timing::UntilAbsorbed
        } else {
            Timing::Scheduled
        }
    };
    // If this fails, the schedule is not a run of the program. Then replaying it reports the error.
    recount(program, &found, timing).unwrap_or(found)
}

/// Returns the schedule with its open deliveries.
///
/// The copies that are open when a loop begins, and what follows from them, may take several rounds. The rounds before
/// the open copies repeat become a part of the stem, and those between are the loop. The search does not keep eager
/// messages apart on ordered channels. So if these channels differ at the start and the end of the first round, this
/// round also becomes a part of the stem.
///
/// # Errors
/// Returns an error if this is no run of the program.
fn recount(
    program: &Program,
    schedule: &Schedule,
    timing: impl Fn(NodeId, &Fact) -> Timing,
) -> Result<Schedule, Impossible> {
    let mut completion = Completion::new(Simulation::new(program, &Budget::default()), timing);
    let mut stem = take(&mut completion, &schedule.stem)?;
    if schedule.cycle.is_empty() {
        return Ok(Schedule { stem, cycle: Vec::new() });
    }
    let channels = completion.simulation.channels();
    let mut ends = BTreeMap::from([(completion.rest(), stem.len())]);
    for number in 0..MAX_ROUNDS {
        stem.extend(take(&mut completion, &schedule.cycle)?);
        if number == 0 && channels != completion.simulation.channels() {
            ends.clear();
        }
        if let Some(start) = ends.insert(completion.rest(), stem.len()) {
            let cycle = stem.split_off(start);
            return Ok(Schedule { stem, cycle });
        }
    }
    let cycle = take(&mut completion, &schedule.cycle)?;
    Ok(Schedule { stem, cycle })
}

/// Adds a step for each copy that a lasso leaves in flight, before its loop and at the end of its loop. This completes a run
/// of a search that drops dead messages, unless idle steps have an effect there.
pub fn deliver_leftovers(program: &Program, schedule: &mut Schedule) {
    let Schedule { stem, cycle } = schedule;
    let delivered = cycle.iter().flat_map(|step| step.deliver.iter().map(|copies| (step.node, copies.fact.clone())));
    let delivered: BTreeSet<(NodeId, Fact)> = delivered.collect();
    let mut simulation = Simulation::new(program, &Budget::default());
    for steps in [stem, cycle] {
        if steps.iter().any(|step| simulation.deliver(step).is_err()) {
            return;
        }
        let first = steps.len();
        for node in program.node_ids() {
            let left = simulation.in_flight_to(node).into_iter();
            for copies in left.filter(|copies| !delivered.contains(&(node, copies.fact.clone()))) {
                let step = ScheduledStep::of(node, [Delivered { copies: 1, ..copies.clone() }]);
                steps.extend((0..copies.copies).map(|_| step.clone()));
            }
        }
        if steps[first..].iter().any(|step| simulation.deliver(step).is_err()) {
            return;
        }
    }
}

fn take<F: Fn(NodeId, &Fact) -> Timing>(
    completion: &mut Completion<'_, F>,
    steps: &[ScheduledStep],
) -> Result<Vec<ScheduledStep>, Impossible> {
    steps.iter().map(|step| completion.take(step)).collect()
}
