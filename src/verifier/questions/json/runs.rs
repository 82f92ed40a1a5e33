//! The JSON objects of `run` and `replay`.

use crate::keywords::{ClassName, Network, ReplayVerdict, RunSemantics, RunVerdict};
use schemars::JsonSchema;
use serde::Serialize;
use witness::file::{InvariantObject, StepObject};

/// The answer of `run`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RunObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `dedalus+`, `dedalus-s` or `dedalus`.
    pub class: ClassName,
    /// `asynchronous` for a run. `stratified` if the model was computed stratum by stratum, without
    /// a run.
    pub semantics: RunSemantics,
    /// `violated` if the run violates a property. Otherwise `ended` if the run repeats a loop or
    /// the model was computed, `left` if the rounds repeat in a loop that is not a fair run, or
    /// `inconclusive`.
    pub verdict: RunVerdict,
    /// `explored` for a run, `evaluated` for a model without a run, or the limit that was reached.
    #[schemars(regex(pattern = "^(explored|evaluated|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The output relations.
    pub outputs: Vec<String>,
    /// The order in which the network delivers messages: `any`, `fifo` or `causal`.
    pub network: Network,
    /// The schedule of the run as text. `null` if there is no run.
    pub schedule: Option<String>,
    /// The steps before the loop.
    pub stem: Vec<StepObject>,
    /// The steps that repeat forever. Empty if the run did not end in a loop.
    #[serde(rename = "loop")]
    pub cycle: Vec<StepObject>,
    /// The ultimate model of the run. `null` if the run did not end in a loop.
    pub ultimate_model: Option<Vec<String>>,
    /// The properties that the run violates, each with the part of the run that does.
    pub invariants: Vec<InvariantObject>,
    /// The number of messages and rounds of the run. `null` if there is no run.
    pub cost: Option<CostObject>,
}

/// The number of messages and rounds of a run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CostObject {
    /// The number of messages that are sent before the loop.
    pub messages: usize,
    /// The number of messages that are sent each time the loop repeats.
    pub resent: usize,
    /// The number of steps before the loop, divided by the number of nodes and rounded up. If the
    /// run consists of rounds, this is their number.
    pub rounds: usize,
}

/// The answer of `replay`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReplayObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `dedalus+`, `dedalus-s` or `dedalus`.
    pub class: ClassName,
    /// `reproduced`, `not-reproduced` or `inconclusive`.
    pub verdict: ReplayVerdict,
    /// `explored`, or the limit that was reached.
    #[schemars(regex(pattern = "^(explored|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The output relations.
    pub outputs: Vec<String>,
    /// The order in which the network delivers messages: `any`, `fifo` or `causal`.
    pub network: Network,
    /// The runs that were replayed. Empty if a limit was reached.
    pub runs: Vec<ReplayedRun>,
}

/// A schedule that was replayed.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReplayedRun {
    /// The claim about the run, and whether it was reproduced, as text.
    pub claim: String,
    /// Whether the claim was reproduced.
    pub reproduced: bool,
    /// The steps before the loop.
    pub stem: Vec<StepObject>,
    /// The steps that repeat forever.
    #[serde(rename = "loop")]
    pub cycle: Vec<StepObject>,
    /// The ultimate model of the run. `null` if the schedule is finite or the run is not fair.
    pub ultimate_model: Option<Vec<String>>,
    /// For each property that the run violates, the facts with which it first does.
    pub violations: Vec<String>,
    /// The facts that show `reachable` properties in this run.
    #[serde(skip)]
    pub reached: Vec<String>,
}
