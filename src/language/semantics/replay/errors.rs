//! Why a schedule is no run, no fair run, or does not show what is claimed about it.

use crate::budget::Bound;
use crate::channels::MessageOrder;
use crate::eval::EvalError;
use crate::simulate::StepError;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Fact, Fault, LocatedFact, NodeId, Program, Property, PropertyKind, RelationId, Rule,
};

/// A step of a schedule that cannot be taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImpossibleStep {
    /// The index of the step in the schedule, counted from 0 over the stem and the loop.
    pub index: usize,
    /// The node that should take the step.
    pub node: NodeId,
    /// The number of the local step, counted from 1. It is 0 if an observer rule fails in the
    /// initial state.
    pub step: u64,
    /// The reason.
    pub why: StepError,
}

impl ImpossibleStep {
    /// Describes the problem in one sentence without a full stop.
    pub fn describe(&self, program: &Program) -> String {
        let place = match self.step {
            0 => "the snapshot of the initial state".to_string(),
            step => format!(
                "step {} of the schedule (local step {step} of {})",
                self.index + 1,
                program.show_node(self.node)
            ),
        };

        match &self.why {
            StepError::NotInFlight { fact, wanted, in_flight } => {
                let copies =
                    |n: u64| if n == 1 { "1 copy".to_string() } else { format!("{n} copies") };
                let fact = program.show_fact(self.node, fact);
                let there =
                    if *in_flight == 0 { "none is".into() } else { format!("only {in_flight}") };
                format!("{place} delivers {} of {fact}, but {there} in flight", copies(*wanted))
            }
            StepError::OutOfOrder { fact, earlier, from, order } => {
                let [fact, earlier] =
                    [fact, earlier].map(|fact| program.show_fact(self.node, fact));
                let from = program.show_node(*from);
                let when = match order {
                    MessageOrder::Fifo => "in an earlier step",
                    MessageOrder::Sorted => "ahead of it in the same step (`fifo … by`)",
                    MessageOrder::Causal => "causally earlier (`causal`)",
                };
                format!("{place} delivers {fact} before {earlier}, which {from} sent {when}")
            }
            StepError::TimerWaits { timer, shorter } => {
                format!(
                    "{place} fires {}, which waits for the shorter timer {}",
                    program.show_fact(self.node, timer),
                    shorter.show(program)
                )
            }
            StepError::SeveralSenders { fact } => {
                let fact = program.show_fact(self.node, fact);
                format!(
                    "{place} does not name the sender of {fact}, but several nodes have sent \
                     this message"
                )
            }
            StepError::NotOffered { fact } => {
                format!(
                    "{place} takes the input {}, but no `may` or `must` rule allows that",
                    program.show_fact(self.node, fact)
                )
            }
            StepError::Crashed => format!("{place} is impossible, because the node has crashed"),
            StepError::FaultBesideCrash => {
                format!("{place} has a crash, so it cannot have another fault")
            }
            StepError::FaultBesideConnections => {
                format!("{place} has an omission or a duplication, but the program has connections")
            }
            StepError::GapInConnection => {
                format!("{place} loses a message on a connection, but not those behind it")
            }
            StepError::SeveralMessages => {
                format!(
                    "{place} delivers several messages, but the node receives one at a time \
                     (`serial`)"
                )
            }
            StepError::Recovering => {
                format!(
                    "{place} cannot receive anything, because the node has just restarted and \
                     recovers in a step of its own (`serial`)"
                )
            }
            StepError::TooFarAhead { drift } => {
                format!(
                    "{place} is too early: another node is {drift} steps behind (`drift {drift}`)"
                )
            }
            StepError::Eval(error) | StepError::Observe(error) => {
                format!("{place} fails: {}", self.describe_error(program, error))
            }
        }
    }

    fn describe_error(&self, program: &Program, error: &EvalError) -> String {
        match (error, self.failing_rule(program)) {
            (EvalError::RuntimeError { error, .. }, Some(rule)) => {
                format!("a rule of {} {error}", program.source_name(rule.head.relation))
            }
            _ => error.to_string(),
        }
    }

    /// Returns the rule that fails with a runtime error in the step, if that is the reason.
    pub fn failing_rule<'p>(&self, program: &'p Program) -> Option<&'p Rule> {
        match &self.why {
            StepError::Eval(EvalError::RuntimeError { rule, .. }) => {
                program.rules.get(rule.index())
            }
            StepError::Observe(EvalError::RuntimeError { rule, .. }) => {
                program.observers.get(rule.index())
            }
            _ => None,
        }
    }

    /// Returns a diagnostic. An impossible delivery is a mistake in the schedule, a runtime error
    /// is a mistake in the program.
    pub fn diagnostic(&self, program: &Program) -> Diagnostic {
        let error = |code| Diagnostic::new(code, self.describe(program));
        match &self.why {
            StepError::NotInFlight { .. } => error(codes::IMPOSSIBLE_DELIVERY).help(
                "a message can be delivered only once, and only in a later step than the one \
                 that sends it",
            ),
            StepError::OutOfOrder { .. } => error(codes::OVERTAKING_DELIVERY).help(
                "deliver the earlier message first, or use `--network any`, which allows any order",
            ),
            StepError::TimerWaits { .. } => error(codes::IMPOSSIBLE_STEP)
                .help("fire or cancel the shorter timer in an earlier step"),
            StepError::SeveralSenders { .. } => error(codes::SENDER_NOT_NAMED).help(
                "name the sender: `s{m(#s, a) from n1}`; in a witness file `\"from\": [\"n1\"]`",
            ),
            StepError::FaultBesideCrash => error(codes::IMPOSSIBLE_STEP).help(
                "move the other fault to an earlier step; `crash{m(#b)}` says which messages the \
                 crash loses",
            ),
            StepError::FaultBesideConnections => error(codes::IMPOSSIBLE_STEP)
                .help("a connection neither skips nor repeats a message, so remove the fault"),
            StepError::GapInConnection => error(codes::IMPOSSIBLE_STEP)
                .help("a connection loses only a suffix, so let the crash lose the others too"),
            StepError::Recovering => error(codes::IMPOSSIBLE_STEP).help(format!(
                "insert the step `{}`, without a message, timer or input, before this one",
                program.show_node(self.node)
            )),
            StepError::NotOffered { .. }
            | StepError::Crashed
            | StepError::SeveralMessages
            | StepError::TooFarAhead { .. } => error(codes::IMPOSSIBLE_STEP)
                .help("take another step first, or change the schedule"),
            StepError::Eval(_) | StepError::Observe(_) => match self.failing_rule(program) {
                Some(rule) => {
                    error(codes::SCHEDULE_LEADS_TO_FAULT).with_label(rule.span, "this rule")
                }
                None => error(codes::SCHEDULE_LEADS_TO_FAULT),
            },
        }
    }
}

/// The reason why a schedule is not a fair run. Only the first problem is reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LassoError {
    /// A step cannot be taken.
    Impossible(ImpossibleStep),
    /// The schedule has no loop.
    NoLoop,
    /// A node gets an event after the start of the loop.
    EventDue {
        /// The node.
        node: NodeId,
        /// The local step of its last event.
        due: u64,
        /// The number of local steps that it has taken when the loop starts.
        taken: u64,
    },
    /// The facts that a node carries differ between the start and the end of the loop.
    StateDiffers {
        /// The node.
        node: NodeId,
        /// Facts that it carries only at the end.
        gained: Vec<Fact>,
        /// Facts that it carries only at the start.
        lost: Vec<Fact>,
    },
    /// Fewer copies of a message are in flight at the end of the loop than at its start, so the
    /// loop cannot repeat forever.
    BufferShrinks {
        /// The message.
        message: LocatedFact,
        /// The number of copies at the start of the loop.
        start: u64,
        /// The number of copies at the end of the loop.
        end: u64,
    },
    /// The content of a channel differs between the start and the end of the loop. Only with
    /// ordered channels.
    ChannelDiffers {
        /// The sender.
        from: NodeId,
        /// The addressee.
        to: NodeId,
    },
    /// Messages stay in a channel forever, because the loop delivers nothing from it. Only with
    /// ordered channels.
    ChannelStarved {
        /// The sender.
        from: NodeId,
        /// The addressee.
        to: NodeId,
    },
    /// A node takes no step in the loop.
    NodeStarved(NodeId),
    /// Two nodes do not take the same number of steps in the loop, although the program limits how
    /// far nodes can drift apart.
    Drifts(NodeId, NodeId),
    /// A step of this node in the loop has a fault, but a run has only finitely many faults.
    FaultInLoop(NodeId),
    /// A message stays in flight forever, because the loop does not deliver it.
    MessageStarved(LocatedFact),
    /// The loop starts with the first step of this node after a restart.
    Boots(NodeId),
    /// The loop changes something else that must be the same in each iteration, such as
    /// `the history`.
    Changes(&'static str),
    /// A `must` rule offers this fact in every state of the loop, but no step takes it.
    StepStarved(LocatedFact),
    /// The program declares `timely`, but this timer fires in the loop in a busy system, without a
    /// waiting loop.
    Untimely(LocatedFact),
    /// A waiting loop is wrong for this reason.
    Waiting(Box<LassoError>),
    /// A waiting loop fires a timer.
    FiresTimer,
}

impl LassoError {
    /// Attributes the error to a waiting loop, unless it is a limit, to which callers react.
    pub(super) fn in_waiting_loop(self) -> LassoError {
        match &self {
            LassoError::Impossible(step) if step.why.bound().is_some() => self,
            _ => LassoError::Waiting(Box::new(self)),
        }
    }

    /// Describes the problem in one sentence without a full stop.
    pub fn describe(&self, program: &Program) -> String {
        let show = |message: &LocatedFact| message.show(program);
        match self {
            LassoError::Impossible(step) => step.describe(program),
            LassoError::NoLoop => {
                "the schedule has no loop, so it is not an infinite run".to_string()
            }
            LassoError::EventDue { node, due, taken } => format!(
                "the loop starts too early: {} has taken {taken} local steps, but it has an \
                 event at local step {due}",
                program.show_node(*node)
            ),
            LassoError::StateDiffers { node, gained, lost } => {
                let list = |facts: &[Fact]| {
                    facts
                        .iter()
                        .map(|fact| program.show_fact(*node, fact))
                        .collect::<Vec<_>>()
                        .join(", ")
                };
                let change = if gained.is_empty() {
                    format!("loses {}", list(lost))
                } else if lost.is_empty() {
                    format!("gains {}", list(gained))
                } else {
                    format!("gains {} and loses {}", list(gained), list(lost))
                };
                format!(
                    "the loop cannot repeat, because {} {change} in it",
                    program.show_node(*node)
                )
            }
            LassoError::BufferShrinks { message, start, end } => format!(
                "the loop cannot repeat forever: it reduces the copies of {} in flight from \
                 {start} to {end}",
                show(message)
            ),
            LassoError::ChannelDiffers { from, to } => format!(
                "the loop cannot repeat, because it changes which messages are in flight from {} \
                 to {}",
                program.show_node(*from),
                program.show_node(*to)
            ),
            LassoError::ChannelStarved { from, to } => format!(
                "the run is not fair: the loop never delivers the messages that are in flight \
                 from {} to {}",
                program.show_node(*from),
                program.show_node(*to)
            ),
            LassoError::NodeStarved(node) => {
                format!(
                    "the run is not fair: {} takes no step in the loop",
                    program.show_node(*node)
                )
            }
            LassoError::Drifts(first, second) => format!(
                "the loop cannot repeat forever, because {} and {} take different numbers of \
                 steps in it (`drift`)",
                program.show_node(*first),
                program.show_node(*second)
            ),
            LassoError::FaultInLoop(node) => format!(
                "the loop cannot repeat, because a step of {} in it has a fault; a run has \
                 finitely many faults",
                program.show_node(*node)
            ),
            LassoError::Boots(node) => {
                format!(
                    "the loop starts too early: {} has not taken a step since its restart",
                    program.show_node(*node)
                )
            }
            LassoError::Changes(what) => {
                format!("the loop cannot repeat, because it changes {what}")
            }
            LassoError::StepStarved(fact) => {
                format!(
                    "the run is not fair: `must` offers {} forever, but the loop does not take it",
                    show(fact)
                )
            }
            LassoError::Untimely(timer) => format!(
                "the run is not `timely`: in the loop, {} fires in a busy system, and no \
                 `waiting` loop leaves it set",
                show(timer)
            ),
            LassoError::Waiting(error) => {
                format!("in a `waiting` loop, {}", error.describe(program))
            }
            LassoError::FiresTimer => "no timer can fire".to_string(),
            LassoError::MessageStarved(message) => {
                format!(
                    "the run is not fair: {} is in flight forever, but the loop does not deliver \
                     it",
                    show(message)
                )
            }
        }
    }

    /// Returns a diagnostic for the problem.
    pub fn diagnostic(&self, program: &Program) -> Diagnostic {
        match self {
            LassoError::Impossible(step) => step.diagnostic(program),
            _ => Diagnostic::new(codes::NO_FAIR_RUN, self.describe(program)),
        }
    }
}

/// The reason why a run does not show what is claimed about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClaimError {
    /// The schedule is not a fair run.
    Lasso(LassoError),
    /// The fact becomes permanently true although the claim says that it does not, or the reverse.
    WrongOutcome {
        /// The fact.
        fact: LocatedFact,
        /// Whether the claim says that it becomes permanently true.
        claimed: bool,
    },
    /// A step of a finite schedule cannot be taken.
    Impossible(ImpossibleStep),
    /// The schedule of a violation has a loop.
    NotFinite,
    /// The schedule does not violate the property.
    NotViolated(Property),
    /// A step of this node has a fault that the limits do not allow.
    FaultNotAllowed(NodeId, Fault),
    /// This node breaks a connection, although the limit on disconnects is used up.
    DisconnectNotAllowed(NodeId),
    /// The runs differ in this relation, but the program does not ask about its outcome.
    NotCompared(RelationId),
    /// The runs may differ only because this node crashes and has no outcome.
    Crashed(NodeId),
    /// Only one of the runs has this fact of a `choice` relation.
    OtherChoice(LocatedFact),
    /// The runs get different inputs from `may` rules.
    OtherInputs,
    /// The program does not declare the property.
    NotDeclared(Property),
}

impl From<ImpossibleStep> for ClaimError {
    fn from(step: ImpossibleStep) -> Self {
        ClaimError::Impossible(step)
    }
}

impl ClaimError {
    /// Returns the limit that ended the replay, if that is the reason.
    pub fn bound(&self) -> Option<Bound> {
        self.impossible()?.why.bound()
    }

    /// Describes the problem in one sentence without a full stop.
    pub fn describe(&self, program: &Program) -> String {
        match self {
            ClaimError::Lasso(error) => error.describe(program),
            ClaimError::WrongOutcome { fact, claimed } => {
                let fact = fact.show(program);
                let (claim, truth) =
                    if *claimed { ("does", "does not become") } else { ("does not", "becomes") };
                format!(
                    "in this fair run, {fact} {truth} permanently true; the claim is that it \
                     {claim}"
                )
            }
            ClaimError::Impossible(step) => step.describe(program),
            ClaimError::NotFinite => {
                "a schedule that violates an invariant must not have a loop".to_string()
            }
            ClaimError::NotViolated(property) => {
                let part = if property.kind.is_eventual() { "loop" } else { "last step" };
                let verb =
                    if property.kind == PropertyKind::Reachable { "show" } else { "violate" };
                format!(
                    "the {part} of the schedule does not {verb} `{}`",
                    program.show_property(property)
                )
            }
            ClaimError::FaultNotAllowed(node, fault) => {
                let node = program.show_node(*node);
                let fault = fault.show(program);
                format!("the limits on faults do not allow `{fault}` in a step of {node}")
            }
            ClaimError::DisconnectNotAllowed(node) => {
                let node = program.show_node(*node);
                format!("the limits on faults do not allow a disconnect in a step of {node}")
            }
            ClaimError::NotCompared(relation) => {
                format!(
                    "the runs differ in `{}`, which is not an output",
                    program.relation(*relation).name
                )
            }
            ClaimError::Crashed(node) => {
                format!(
                    "the runs may differ only because {} crashes and has no outcome",
                    program.show_node(*node)
                )
            }
            ClaimError::OtherChoice(fact) => {
                let fact = fact.show(program);
                format!(
                    "the runs make different choices, which `choice` allows: only one of them \
                     has {fact}"
                )
            }
            ClaimError::OtherInputs => {
                "the runs get different inputs from `may` rules, so they are not compared"
                    .to_string()
            }
            ClaimError::NotDeclared(property) => {
                format!("the program does not declare `{}`", program.show_property(property))
            }
        }
    }

    /// Returns a diagnostic for the problem.
    pub fn diagnostic(&self, program: &Program) -> Diagnostic {
        match self {
            ClaimError::Lasso(error) => error.diagnostic(program),
            ClaimError::Impossible(step) => step.diagnostic(program),
            ClaimError::NotCompared(_) => {
                Diagnostic::new(codes::CLAIM_NOT_REPRODUCED, self.describe(program)).help(
                    "if the runs were found with `--compare`, replay them with the same option",
                )
            }
            _ => Diagnostic::new(codes::CLAIM_NOT_REPRODUCED, self.describe(program)),
        }
    }

    /// Returns the step that cannot be taken, if that is the reason. Then the schedule is wrong,
    /// not the claim.
    pub fn impossible(&self) -> Option<&ImpossibleStep> {
        match self {
            ClaimError::Impossible(step) | ClaimError::Lasso(LassoError::Impossible(step)) => {
                Some(step)
            }
            _ => None,
        }
    }
}
