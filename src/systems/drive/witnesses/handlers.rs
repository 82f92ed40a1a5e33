//! Rearranges a run of the model into one that real code can take.
//!
//! A node of the model can receive a batch, start late, or be interrupted while idle steps still
//! have work to do. Real code starts first, and then runs one *handler* at a time: a step, and the
//! idle steps that finish its work.

use dedalus::program::{Fault, NodeId, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};

/// A node that is still busy after this many steps is taken to be busy forever.
const MAX_STEPS_PER_HANDLER: usize = 100;

#[derive(Debug, Clone, Default)]
pub(super) struct Handler {
    /// Whether it recovers from a restart.
    pub is_restart: bool,
    pub steps: Vec<ScheduledStep>,
}

/// A run whose `cycle` repeats forever, unless it is empty.
pub(super) struct Handlers {
    pub stem: Vec<Handler>,
    pub cycle: Vec<Handler>,
}

impl Handlers {
    /// Returns `None` if some step is no longer possible, or if a handler never ends.
    pub(super) fn new(program: &Program, schedule: &Schedule, budget: &Budget) -> Option<Self> {
        let mut builder = Builder {
            simulation: Simulation::memoizing(program, budget),
            handlers: vec![Handler::default(); program.nodes.len()],
            latest: (0..program.nodes.len()).collect(),
            message_faults: Vec::new(),
        };
        // Finishing the handlers early can move work out of the first iteration of the loop.
        builder.add_all(schedule.steps())?;
        let length = builder.handlers.len();
        builder.add_all(schedule.cycle.iter())?;
        let cycle = builder.handlers.split_off(length);
        Some(Handlers { stem: builder.handlers, cycle })
    }

    pub(super) fn schedule(&self) -> Schedule {
        let [stem, cycle] = [&self.stem, &self.cycle]
            .map(|part| part.iter().flat_map(|handler| handler.steps.clone()).collect());
        Schedule { stem, cycle }
    }
}

pub(super) fn is_idle(step: &ScheduledStep) -> bool {
    step.input.is_none() && step.deliver.is_empty()
}

/// What a step would do.
struct Preview {
    record: StepRecord,
    /// Whether idle steps would have to finish it.
    leaves_work: bool,
}

struct Builder<'p> {
    simulation: Simulation<'p>,
    handlers: Vec<Handler>,
    /// The index of each node's latest handler.
    latest: Vec<usize>,
    /// The omissions and duplications of the step that is being split. Each goes to the first part
    /// that sends a message which it affects.
    message_faults: Vec<Fault>,
}

impl Builder<'_> {
    fn add_all<'s>(&mut self, mut steps: impl Iterator<Item = &'s ScheduledStep>) -> Option<()> {
        steps.try_for_each(|step| self.add(step))?;
        self.simulation.program().node_ids().try_for_each(|node| self.finish(node))
    }

    fn add(&mut self, step: &ScheduledStep) -> Option<()> {
        let node = step.node;
        let idle = ScheduledStep::new(node, []);
        self.message_faults.clone_from(&step.faults);
        let is_ending = |fault: &mut Fault| fault.is_crash() || *fault == Fault::Restart;
        let endings = Vec::from_iter(self.message_faults.extract_if(.., is_ending));

        let mut parts = Vec::new();
        for delivered in &step.deliver {
            let single = ScheduledStep::new(node, [Delivered { copies: 1, ..delivered.clone() }]);
            parts.extend(std::iter::repeat_n(single, delivered.copies as usize));
        }
        if parts.is_empty() {
            parts.push(idle.clone().with_input(step.input.clone()));
        }

        for (index, part) in parts.iter().enumerate() {
            if !is_idle(part) {
                self.finish(node)?;
            }
            if index + 1 < parts.len() || endings.is_empty() {
                self.take(part.clone())?;
            } else if self.preview(part)?.leaves_work {
                self.take(part.clone())?;
                self.finish(node)?;
                self.take(idle.clone().with_faults(endings.clone()))?;
            } else {
                self.take(part.clone().with_faults(endings.clone()))?;
            }
        }
        self.message_faults.clear();
        Some(())
    }

    /// Whether the next idle step of a node belongs to its latest handler.
    fn is_unfinished(&mut self, node: NodeId) -> bool {
        self.handlers[self.latest[node]].steps.is_empty() || self.simulation.is_busy(node)
    }

    /// Takes the idle steps that belong to a node's latest handler.
    fn finish(&mut self, node: NodeId) -> Option<()> {
        for _ in 0..MAX_STEPS_PER_HANDLER {
            if !self.is_unfinished(node) {
                return Some(());
            }
            self.take(ScheduledStep::new(node, []))?;
        }
        None
    }

    fn preview(&mut self, step: &ScheduledStep) -> Option<Preview> {
        let saved = self.simulation.save();
        let record = self.simulation.deliver(step).ok()?;
        let leaves_work = self.simulation.is_busy(step.node);
        self.simulation.rewind(saved);
        Some(Preview { record, leaves_work })
    }

    fn take(&mut self, mut step: ScheduledStep) -> Option<()> {
        let node = step.node;
        let sent = self.preview(&step)?.record.sent;
        let applies =
            |fault: &mut Fault| sent.iter().any(|it| fault.loses(it) || fault.duplicates(it));
        step.faults.extend(self.message_faults.extract_if(.., applies));
        step.faults.sort();

        if !self.is_unfinished(node) {
            self.begin(node, Handler::default());
        }
        self.simulation.deliver(&step).ok()?;
        let restarts = step.restarts();
        self.handlers[self.latest[node]].steps.push(step);
        if restarts {
            self.begin(node, Handler { is_restart: true, steps: Vec::new() });
        }
        Some(())
    }

    fn begin(&mut self, node: NodeId, handler: Handler) {
        self.latest[node] = self.handlers.len();
        self.handlers.push(handler);
    }
}
