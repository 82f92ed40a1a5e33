//! The transition system of a program (semantics §2), as a trait.
//!
//! [`System`] separates what a program does from how its runs are searched. Three further traits
//! add fairness and outputs ([`SystemOutcomes`]), message counts ([`CountsMessages`]) and saving
//! ([`SystemTables`]).
//!
//! A search sees states as words and choices as numbers. It learns just enough about a transition
//! to decide which runs are fair and which facts become permanently true. Searches know nothing
//! about Datalog, and the implementation in `stepper::system` knows nothing about searches.

use crate::checkpoint::{CheckpointReader, CheckpointWriter};
pub use dedalus::program::NodeId;
use dedalus::program::RuleId;
use semantics::budget::Bound;
use semantics::eval::{EvalError, RuntimeError};
use std::io;

dedalus::define_id! {
    /// Identifies a fact in the fact table of a system. Facts are numbered in the order in which
    /// they are added.
    pub struct FactId;
    /// Identifies a buffer: the messages in flight to one node.
    pub struct BufferId;
}

/// How many copies of one message are in flight, or [`OMEGA`].
pub type CopyCount = u32;

/// The count ω, which stands for any number of copies above the cap up to which the system counts
/// exactly. See `stepper::system::network`.
pub const OMEGA: CopyCount = u32::MAX;

/// Identifies a message, which is an addressee and a fact. The system numbers messages in the order
/// in which the analysis of a graph meets them.
pub type MessageNumber = u32;

/// A message as its link and its fact. Unlike its number, this is the same in all copies of a
/// system.
pub type MessageKey = (u32, FactId);

/// Identifies an output fact at a node. The system numbers output facts in order of first
/// appearance.
pub type OutputNumber = u32;

/// Identifies a set of output facts that hold in a step of a node. Equal sets of one node have
/// equal numbers. Each node has its own numbering.
pub type OutputSet = u32;

/// Stands for the output facts of a node that has stopped forever. They are not part of an outcome.
pub(crate) const NO_OUTPUTS: OutputSet = OutputSet::MAX;

/// The choice that determines a transition: which node takes a step, what is delivered, and what
/// stays in flight to that node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TransitionChoice {
    /// The node that takes the step.
    pub node: NodeId,
    /// Identifies the set of delivered facts. 0 is the empty set.
    pub inbox: u32,
    /// The node's buffer after the delivery, and before the step sends anything.
    pub rest: BufferId,
    /// Identifies the faults and optional inputs that are injected into the step, which fairness
    /// never requires. 0 means that there are none.
    pub injections: u32,
}

/// Why a system cannot compute a transition.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error,
)]
pub enum TransitionError {
    /// A limit was reached.
    #[error("bound: {0}")]
    Bound(#[from] Bound),
    /// A rule failed with a runtime error.
    #[error("rule {} {error}", rule.0)]
    RuntimeError {
        /// The rule that failed.
        rule: RuleId,
        /// The runtime error.
        error: RuntimeError,
    },
}

impl From<EvalError> for TransitionError {
    fn from(error: EvalError) -> Self {
        if let Some(bound) = error.bound() {
            return TransitionError::Bound(bound);
        }
        let EvalError::RuntimeError { rule, error } = error else {
            panic!("internal error: an error of the evaluation without a reason");
        };
        TransitionError::RuntimeError { rule, error }
    }
}

/// Why a search on tables of local steps cannot go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SearchStop {
    /// A limit was reached.
    Limit(Bound),
    /// The program needs another algorithm, for this reason, which goes to the log.
    NeedsFallback(&'static str),
}

impl From<Bound> for SearchStop {
    fn from(bound: Bound) -> Self {
        SearchStop::Limit(bound)
    }
}

impl From<TransitionError> for SearchStop {
    /// # Panics
    /// Panics on a runtime error, which the tables must record as a violation instead.
    fn from(error: TransitionError) -> Self {
        match error {
            TransitionError::Bound(bound) => SearchStop::Limit(bound),
            TransitionError::RuntimeError { .. } => {
                panic!("internal error: a runtime error without its step")
            }
        }
    }
}

/// A transition system with `never` properties.
///
/// A state is a slice of [`System::width`] words. Equal states have equal words.
pub trait System: Send + Sync {
    /// The number of words in a state.
    fn width(&self) -> usize;

    /// The number of nodes. In a fair run, each node takes infinitely many steps.
    fn nodes(&self) -> usize;

    /// Writes the initial state into `state`, which is cleared first.
    fn initial(&mut self, state: &mut Vec<u32>);

    /// Writes the choices enabled in `state` into `choices`, which is cleared first. The order is
    /// always the same: node by node. For each node, the choice that delivers the least comes
    /// first, and choices with injections come last.
    ///
    /// # Errors
    /// Returns an error if there are too many choices to list.
    fn enabled(
        &mut self,
        state: &[u32],
        choices: &mut Vec<TransitionChoice>,
    ) -> Result<(), TransitionError>;

    /// Writes the state after `choice` into `next`, which is cleared first.
    ///
    /// Returns whether a `never` relation holds in the step or in the observers' snapshot after it.
    /// [`System::violated_invariants`] says which one.
    ///
    /// # Errors
    /// Returns an error if the local step fails.
    fn step(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        next: &mut Vec<u32>,
    ) -> Result<bool, TransitionError>;

    /// Lets [`System::enabled`] fail instead of listing more than about `max` choices of a node,
    /// until a call with `None`. This limits the cost of work that the search may never need.
    fn limit_choices(&mut self, _max: Option<usize>) {}

    /// Returns which `never` relations hold in this transition, as sorted indices into the
    /// program's list of properties.
    ///
    /// # Errors
    /// Returns an error if the local step fails.
    fn violated_invariants(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<Vec<u32>, TransitionError>;
}

/// What a search needs to judge fairness and ultimate facts.
pub trait SystemOutcomes: System {
    /// Whether a node has stopped forever. Then a fair run needs no step of it.
    fn has_stopped(&self, _state: &[u32], _node: NodeId) -> bool {
        false
    }

    /// Returns the weakly fair steps (`must` rules) that are enabled in `state`. Each is
    /// represented as a message that is in flight there, and that the step delivers, so that one
    /// fairness condition serves for both.
    ///
    /// # Errors
    /// Returns an error if a local step fails.
    fn obligations(&mut self, _state: &[u32]) -> Result<Vec<MessageNumber>, TransitionError> {
        Ok(Vec::new())
    }

    /// Whether `choice` is *early*: the program assumes `timely` timeouts, and `choice` fires a
    /// timer although the system still has other work in `state`. A run can repeat such a
    /// transition forever only under the conditions in [`crate::ultimate::timely`].
    ///
    /// # Errors
    /// Returns an error if a local step fails.
    fn is_early(
        &mut self,
        _state: &[u32],
        _choice: TransitionChoice,
    ) -> Result<bool, TransitionError> {
        Ok(false)
    }

    /// Whether a message is a timer.
    fn is_timeout(&self, _message: MessageNumber) -> bool {
        false
    }

    /// Whether states contain a history, which only grows, and on which no step depends.
    fn has_history(&self) -> bool {
        false
    }

    /// Returns the words of a state that determine its steps, without those that only properties
    /// read.
    fn without_observations(&self, state: &[u32]) -> Vec<u32> {
        state.to_vec()
    }

    /// Whether a state has forgotten a part of the order in which messages must arrive. It then
    /// stands for the same states of the program as some states that remember more, or less.
    fn has_approximate_order(&self, _state: &[u32]) -> bool {
        false
    }

    /// Like [`Self::without_observations`], but also without the order that a state may forget.
    fn without_order(&self, state: &[u32]) -> Vec<u32> {
        self.without_observations(state)
    }

    /// Identifies the inputs that led to a state, if ultimate models are grouped by their inputs.
    /// The result is the same in all states of a cycle. A system returns `None` for all its states
    /// or for none.
    fn inputs(&mut self, _state: &[u32]) -> Option<u32> {
        None
    }

    /// Returns the `finally` and `finally never` properties that the snapshot in `state`
    /// contradicts, as sorted indices into the program's list of properties. A fair run violates
    /// such a property if it visits such states infinitely often.
    ///
    /// # Errors
    /// Returns an error if an observer rule fails.
    fn contradicted(&mut self, _state: &[u32]) -> Result<Vec<u32>, TransitionError> {
        Ok(Vec::new())
    }

    /// Writes the messages that `choice` delivers and sends, and the output facts that hold in its
    /// step, into `effect`.
    ///
    /// # Errors
    /// Returns an error if the local step fails.
    fn effect(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        effect: &mut TransitionEffect,
    ) -> Result<(), TransitionError>;

    /// Returns the set of output facts that hold in the step of `choice`.
    ///
    /// # Errors
    /// Returns an error if the local step fails.
    fn outputs(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<OutputSet, TransitionError>;

    /// Appends the members of a set of output facts at `node` to `outputs`.
    fn members(&mut self, node: NodeId, set: OutputSet, outputs: &mut Vec<OutputNumber>);

    /// Returns the intersection and the union of `sets`, which are sets of output facts at `node`.
    /// There must be at least one set.
    fn output_bounds(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds;

    /// Like [`Self::output_bounds`], but aware of columns that merge (lattices §3).
    ///
    /// `sets` are the outputs of steps that a run repeats forever, and the `intersection` has the
    /// facts that are then permanently true. A *cell* is a row without its merging column, and its
    /// permanent value is the greatest one that it never falls below: steps with the sets `{1, 2}`
    /// and `{1, 3}` have `{1}` in common.
    ///
    /// The `union` has a further fact for each way in which the outcome can grow if a run repeats
    /// only some of the steps. For a cell that merges, these facts are parts of its values.
    fn common_outputs(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.output_bounds(node, sets)
    }

    /// Whether `lesser` holds wherever `greater` does: they are equal, or they are values of the
    /// same cell, and `lesser` is below `greater` in its lattice.
    fn is_below(&self, lesser: OutputNumber, greater: OutputNumber) -> bool {
        lesser == greater
    }

    /// The node at which an output fact holds.
    fn output_node(&self, output: OutputNumber) -> NodeId;
}

/// The counts of the messages in flight.
pub trait CountsMessages: System {
    /// Writes the messages in flight in `state` into `messages`, sorted. `messages` is cleared
    /// first.
    fn in_flight(&mut self, state: &[u32], messages: &mut Vec<(MessageNumber, CopyCount)>);

    /// Whether no message is in flight in `state`.
    fn at_rest(&self, state: &[u32]) -> bool;

    /// Whether the count of some message in `state` is [`OMEGA`].
    fn saturated(&self, state: &[u32]) -> bool;

    /// Whether the search should look for a pumping loop, because the step from `state` to `next`
    /// raised the count of a message. On every infinite run along which counts grow without bound,
    /// this is true infinitely often.
    fn grew(&self, state: &[u32], next: &[u32]) -> bool;

    /// Compares two states on one path. If `later` has the local states of `earlier` and its
    /// buffers strictly cover those of `earlier`, returns the messages of which `later` has more
    /// copies. Then the part of the run between the two states can be repeated forever.
    fn pumped(&self, earlier: &[u32], later: &[u32]) -> Option<Vec<MessageKey>>;
}

/// The tables of a system, which a search can measure and save.
pub trait SystemTables {
    /// Frees the memory that only a search needs.
    fn release_caches(&mut self);

    /// The number of bytes that the system's own tables may allocate at their next growth. A search
    /// can then stop before it runs out of memory.
    fn growth(&self) -> usize;

    /// Saves the system's tables, so that a search can be resumed.
    ///
    /// # Errors
    /// Returns an error if writing fails or if this system does not support checkpoints.
    fn save(&self, _writer: &mut CheckpointWriter) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Restores the tables that [`SystemTables::save`] wrote. This system must be new, and must be
    /// created with the same arguments as the system that wrote them.
    ///
    /// # Errors
    /// Returns an error if reading fails or if this system does not support checkpoints. After an
    /// error, the system must not be used.
    fn restore(&mut self, _reader: &mut CheckpointReader) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// All that the reference search needs.
pub trait Explorable: SystemOutcomes + CountsMessages + SystemTables {}

/// The parts of a transition that fairness and ultimate models depend on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TransitionEffect {
    /// The messages delivered, sorted. A message appears once, however many copies are delivered.
    pub delivered: Vec<MessageNumber>,
    /// The messages sent, sorted. Each is sent as one copy.
    pub sent: Vec<MessageNumber>,
    /// The output facts that hold in the step.
    pub outputs: OutputSet,
}

/// The intersection and the union of several sets of output facts at a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutputBounds {
    /// The facts that are in every set.
    pub intersection: OutputSet,
    /// The facts that are in at least one set.
    pub union: OutputSet,
}
