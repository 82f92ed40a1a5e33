//! The record of what a real system did, and the comparison of two outcomes.

use crate::connections::ConnectionEvents;
use crate::contract::Contract;
use crate::failure::{Failure, FailureKind};
use crate::host::{Report, SentMessage};
use crate::monitor::Outcome;
use crate::network::MessageName;
use crate::values::{RealFact, node_name};
use dedalus::program::{NodeId, Program, RelationId};
use std::collections::BTreeSet;
use std::rc::Rc;
use witness::file::driven::{DrivenFaults, DrivenStep, DrivenTrigger};

#[derive(Debug, Clone)]
pub(crate) struct RealStep {
    pub node: NodeId,
    pub trigger: DrivenTrigger,
    /// Whether it is the first step of its node.
    pub is_start: bool,
    /// The input, the timer, or the facts that the model gives to this step.
    pub inputs: Vec<RealFact>,
    /// The message that arrives, with its sender.
    pub received: Option<(NodeId, SentMessage)>,
    /// Without a reply, this has the state and the timers of the node's previous step.
    pub report: Report,
    pub faults: DrivenFaults,
    pub connection_events: ConnectionEvents,
    /// The messages of this or earlier steps that are lost with a connection, by addressee.
    pub cut_off: Vec<(NodeId, MessageName)>,
    /// What it adds to the history. The first value of each fact is its location.
    pub recorded: Vec<RealFact>,
}

impl RealStep {
    /// Whether the adapter gets no request, so that only goals notice the step.
    pub(crate) fn is_idle(&self) -> bool {
        self.trigger == DrivenTrigger::Idle && !self.is_start && self.inputs.is_empty()
    }

    /// Whether it handles an input, a timer, a message, a restart or the end of a connection.
    /// Answers count only these.
    pub(crate) fn is_counted(&self) -> bool {
        self.trigger != DrivenTrigger::Idle || !self.inputs.is_empty()
    }

    /// Whether both steps have the same request and the same reply.
    pub(crate) fn repeats(&self, other: &RealStep) -> bool {
        (self.node, &self.inputs, &self.received, &self.report, &self.recorded)
            == (other.node, &other.inputs, &other.received, &other.report, &other.recorded)
            && self.connection_events == other.connection_events
    }

    /// Returns how often one of its messages can arrive.
    pub(crate) fn copies(&self, program: &Program, message: &SentMessage) -> usize {
        let is_among = |messages: &[(String, usize)]| {
            messages.iter().any(|(to, position)| {
                *position == message.position && *to == node_name(program, message.to)
            })
        };
        // A crash cannot leave a gap in a connection.
        let is_behind_loss = |(to, position): &(String, usize)| {
            *position < message.position
                && *to == node_name(program, message.to)
                && program.are_connected(self.node, message.to)
        };
        if is_among(&self.faults.lost) || self.faults.lost.iter().any(is_behind_loss) {
            0
        } else if is_among(&self.faults.duplicated) {
            2
        } else {
            1
        }
    }
}

/// Returns whether a trigger is the input of a `may` rule.
pub(crate) fn is_optional(program: &Program, trigger: &DrivenTrigger) -> bool {
    let rules = &program.environment.inputs;
    matches!(trigger, DrivenTrigger::Input { rule, .. } if !rules[*rule].is_fair)
}

/// How a run ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunEnd {
    /// With a failure in or after its last step.
    Cut,
    /// No message, timer or `must` step is left.
    AtRest,
    /// The steps from `start` up to `end` were repeated for this many rounds.
    Repeats { start: usize, end: usize, rounds: usize },
    /// It has gone on for this many rounds, which begin with the step `start`.
    Busy { start: usize, rounds: usize },
}

/// A trace shows this many steps of the rounds of a system that stays busy.
const SHOWN_BUSY_STEPS: usize = 12;

#[derive(Debug, Clone)]
pub(crate) struct Run {
    pub steps: Vec<RealStep>,
    /// The number of steps before the fair rounds.
    pub chosen: usize,
    pub end: RunEnd,
    pub failure: Option<Failure>,
    /// `None` if confluence is no goal, or the outputs still change.
    pub outcome: Option<Rc<Outcome>>,
    /// The relations of the `reachable` properties that it meets.
    pub reached: BTreeSet<RelationId>,
    /// The strings that goals or guards have read, and that the model does not mention.
    pub foreign: Vec<String>,
}

impl Run {
    /// Returns the steps without most of what goes on forever.
    pub(crate) fn shown_steps(&self) -> &[RealStep] {
        match self.end {
            RunEnd::Cut | RunEnd::AtRest => &self.steps,
            RunEnd::Repeats { end, .. } => &self.steps[..end],
            RunEnd::Busy { start, .. } => {
                &self.steps[..self.steps.len().min(start + SHOWN_BUSY_STEPS)]
            }
        }
    }

    pub(crate) fn length(&self) -> usize {
        self.shown_steps().iter().filter(|step| step.is_counted()).count()
    }

    /// Returns the choices that repeat the run.
    pub(crate) fn choices(&self, program: &Program) -> Vec<DrivenStep> {
        let count = if self.end == RunEnd::Cut { self.steps.len() } else { self.chosen };
        let choice = |(index, step): (usize, &RealStep)| DrivenStep {
            step: index,
            node: node_name(program, step.node),
            trigger: step.trigger.clone(),
            faults: step.faults.clone(),
        };
        self.steps[..count].iter().enumerate().map(choice).collect()
    }

    /// Whether it ends in a given loop with the input of a `may` rule.
    fn has_endless_inputs(&self, program: &Program) -> bool {
        let (RunEnd::Repeats { start, .. } | RunEnd::Busy { start, .. }) = self.end else {
            return false;
        };
        self.steps[start..].iter().any(|step| is_optional(program, &step.trigger))
    }

    /// Iterates over the steps in which a node takes the input of a `may` rule.
    pub(crate) fn optional_steps(
        &self,
        program: &Program,
        node: NodeId,
    ) -> impl Iterator<Item = &RealStep> {
        self.steps
            .iter()
            .filter(move |step| step.node == node && is_optional(program, &step.trigger))
    }
}

/// What two runs say about confluence.
pub(crate) enum Comparison {
    Same,
    /// They have different or endless inputs, or differ in a `choice`.
    Incomparable,
    Failed(Box<Failure>),
}

/// Compares the outcomes of two runs that have passed all other goals.
///
/// If one has faults and the other none, a difference at a running node still shows diffluence:
/// either no run without faults has the former outcome, or two such runs differ.
pub(crate) fn compare(contract: &Contract, runs: [&Run; 2]) -> Comparison {
    let program = &contract.program;
    let has_same_inputs = program.node_ids().all(|node| {
        let [a, b] = runs.map(|run| run.optional_steps(program, node).map(|step| &step.inputs));
        a.eq(b)
    });
    if !has_same_inputs || runs.iter().any(|run| run.has_endless_inputs(program)) {
        return Comparison::Incomparable;
    }
    let failed = |kind: FailureKind, headline| Comparison::Failed(Box::new(kind.because(headline)));
    let [Some(a), Some(b)] = runs.map(|run| run.outcome.as_ref()) else {
        return failed(
            FailureKind::Unsettled,
            "the outputs of the real system keep changing".to_string(),
        );
    };

    let mut differences = Vec::new();
    for node in program.node_ids() {
        if let (Some(a), Some(b)) = (&a[node], &b[node]) {
            differences.extend(a.symmetric_difference(b).map(|fact| (node, fact)));
        }
    }
    let Some(&(node, fact)) = differences.first() else { return Comparison::Same };
    if differences.iter().any(|(_, fact)| program.choices.contains(&fact.relation)) {
        return Comparison::Incomparable;
    }

    let node = program.show_node(node);
    let fact = fact.show(program);
    if runs.iter().any(|run| matches!(run.end, RunEnd::Busy { .. })) {
        return failed(
            FailureKind::Unsettled,
            format!("the real {node} has {fact} in only one of two runs, but may still change"),
        );
    }
    failed(
        FailureKind::Divergence,
        format!("the real {node} ends with {fact} in only one of two runs"),
    )
}
