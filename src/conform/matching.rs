//! Searches for a run that explains a log, as [`semantics::log`] defines it.
//!
//! The system is the program together with a position in the log ([`system`]). A best-first search
//! explores it, and [`guide`] chooses the steps. In most logs, the next step can be taken as
//! logged, and then the search never returns to earlier states. The time for such a step does not
//! depend on what came before: states share their sets of facts, and only changes are evaluated.
//!
//! The system has a network of its own ([`network`]). Other searches decide the faults of a message
//! when it is sent. Here that would multiply the states by all ways to place the faults, so a fault
//! is decided when a line needs it.

mod guide;
mod lines;
mod network;
mod system;

use crate::best_first::Frontier;
use dedalus::program::{Fact, InitialFact, LocatedFact, Program};
use dedalus::schedule::ScheduledStep;
use guide::LogGuide;
pub use guide::Strategy;
use search::explore::Progress;
use search::sorting::InsertAll;
use semantics::budget::{Bound, Budget};
use semantics::log::{LoggedStep, Options};
use std::collections::BTreeSet;
use system::{Step, System};

/// How a search runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// Up to how many copies of a message are counted, if steps that are not logged send them. More
    /// count as any number.
    pub cap: u32,
    /// Which runs are tried first.
    pub strategy: Strategy,
    /// Whether only runs count that violate no `never` property.
    pub keeps_properties: bool,
}

/// A step of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Taken {
    /// The step, with the faults that the run needs.
    pub step: ScheduledStep,
    /// The index of the logged step that this step explains.
    pub logged: Option<usize>,
    /// What the async rules derive in the step.
    pub sent: BTreeSet<LocatedFact>,
}

/// A run that a search has found. It may need more copies of a message than were sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Run {
    /// The steps that can be taken.
    pub steps: Vec<Taken>,
    /// A step after these that fails, violates a property, or is not as the log says. It has no
    /// sent messages.
    pub last: Option<Taken>,
    /// The facts that the node of `last` carries into this step.
    pub carried: BTreeSet<Fact>,
    /// Whether one of `steps` violates a `never` property, or a rule for one fails.
    pub violates: bool,
}

impl Run {
    /// Iterates over all steps, with the last one.
    pub fn all(&self) -> impl Iterator<Item = &Taken> {
        self.steps.iter().chain(&self.last)
    }
}

/// A search. It can be used once.
#[derive(Debug)]
pub struct Search<'a> {
    guide: LogGuide<'a>,
    frontier: Frontier<LogGuide<'a>>,
    budget: &'a Budget,
}

impl<'a> Search<'a> {
    /// Creates a search. If the log has inputs, the program must have no events, and `initial` has
    /// those that the snapshot of the initial state shows.
    pub fn new(
        program: &'a Program,
        log: &[LoggedStep],
        initial: &[InitialFact],
        options: Options,
        settings: Settings,
        budget: &'a Budget,
    ) -> Self {
        let mut system = System::new(program, log, options, settings.cap, budget);
        system.observes = settings.keeps_properties;
        if system.has_observers {
            system.observe_initial(initial);
        }
        let (guide, frontier) = LogGuide::new(system, settings.strategy, budget);
        Search { guide, frontier, budget }
    }

    /// Returns the numbers of states, transitions and evaluated local steps so far.
    pub fn statistics(&self) -> (usize, usize, u64) {
        (self.frontier.states().len(), self.guide.transitions, self.guide.system.evaluated())
    }

    /// Searches for a run that explains the log, and reports the progress. Returns `None` if there
    /// is none.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn run(&mut self, update: &mut dyn FnMut(Progress)) -> Result<Option<Run>, Bound> {
        let goal = self.frontier.search(&mut self.guide, self.budget, update)?;
        goal.map(|goal| self.run_to(goal, None, true)).transpose()
    }

    /// Returns the index of the first logged step that no state explains together with all before
    /// it.
    pub fn first_unexplained(&self) -> usize {
        self.guide.nearest.0
    }

    /// Returns the first logged step of each node that no state explains, in ascending order.
    pub fn unexplained(&self) -> Vec<usize> {
        let lines = &self.guide.system.lines;
        let first = |node: dedalus::program::NodeId| {
            let done = self.frontier.states().map(|state| state.at(node).done).max()?;
            lines.of_node(node, done).map(|index| index as usize)
        };
        Vec::from_iter(
            self.guide.system.program.node_ids().filter_map(first).insert_all::<BTreeSet<_>>(),
        )
    }

    /// Returns up to three runs that explain everything before the first unexplained step, and then
    /// attempt it. Those with the fewest differences come first. At most `max_states` states are
    /// examined.
    ///
    /// # Errors
    /// Returns an error if a step reaches a limit.
    pub fn attempts(&mut self, max_states: usize) -> Result<Vec<Run>, Bound> {
        let attempts = self.guide.attempts(&self.frontier, max_states)?;
        attempts.into_iter().map(|(state, step)| self.run_to(state, Some(&step), false)).collect()
    }

    /// Returns the run that gets furthest in the log before a rule fails in its last step.
    pub fn failure(&mut self) -> Option<Run> {
        let (_, state, step) = self.guide.failure.clone()?;
        self.run_to(state, Some(&step), false).ok()
    }

    /// Returns the run that gets furthest in the log before its last step violates a `never`
    /// property.
    ///
    /// # Errors
    /// Returns an error if a step reaches a limit.
    pub fn violation(&mut self) -> Result<Option<Run>, Bound> {
        let found = self.guide.violation.clone();
        found.map(|(_, state, step)| self.run_to(state, Some(&step), false)).transpose()
    }

    fn run_to(&mut self, state: u32, last: Option<&Step>, observes: bool) -> Result<Run, Bound> {
        let mut steps: Vec<&Step> = self.frontier.steps_back(state).collect();
        steps.reverse();
        self.guide.system.run(&steps, last, observes)
    }
}
