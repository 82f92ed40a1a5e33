//! The JSON object of `faults`.

pub mod why;

use crate::json::why::WhyObject;
use crate::judge::Tuple;
use crate::keywords::{BadRun, CrashKind, FaultsVerdict, StageVerdict};
use crate::{FaultCounterexample, FaultsAnswer, FaultsQuestion, Sweep};
use dedalus::program::{Fact, Program, RelationId};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeSet;

/// The answer of `faults`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FaultsObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `counterexample`, `certified`, `vacuous` or `inconclusive`.
    pub verdict: FaultsVerdict,
    /// `searched`, or the limit that was reached.
    #[schemars(regex(pattern = "^(searched|bound:.+)$"))]
    pub basis: String,
    /// What the verdict means, in words.
    pub reason: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The faults that can happen, and the runs that are searched.
    pub specification: SpecificationObject,
    /// The number of runs, including the failure-free one.
    pub runs: u64,
    /// The first minimal counterexample. `null` if there is none.
    pub counterexample: Option<CounterexampleObject>,
    /// The minimal counterexamples, including the first one. With `--all`, all that were found.
    pub counterexamples: Vec<CounterexampleObject>,
    /// Whether `counterexamples` is complete.
    pub complete: bool,
    /// The tuples of `pre` in the failure-free run.
    pub pre: Vec<String>,
    /// The tuples of `post` in the failure-free run.
    pub post: Vec<String>,
    /// The number of learned clauses. Each one is learned from a run without a violation.
    pub lessons: u64,
    /// The number of gates in the circuit for the outcome.
    pub gates: usize,
    /// The specifications that were tried, in order. `specification` is the last one. Only with
    /// `--sweep`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sweep: Option<Vec<StageObject>>,
    /// Why the requested fact is in the outcome, or why it is not. Only with `--why`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<WhyObject>,
}

/// A specification that `--sweep` tried, with its result.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct StageObject {
    /// The last round of each run.
    pub eot: u64,
    /// Only messages that are sent before this round can be lost.
    pub eff: u64,
    /// The maximum number of crashed nodes.
    pub crashes: usize,
    /// The result. `early` means that the failure-free run was bad or vacuous, so more rounds were
    /// tried.
    pub verdict: StageVerdict,
    /// The number of runs, including the failure-free one.
    pub runs: u64,
}

/// The faults that can happen, and the runs that are searched.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SpecificationObject {
    /// The last round of each run.
    pub eot: u64,
    /// Only messages that are sent before this round can be lost.
    pub eff: u64,
    /// The maximum number of crashed nodes.
    pub crashes: usize,
    /// The effect of a crash. `sends`: the messages of the node are lost. `stop`: the node takes no
    /// more steps.
    pub crash: CrashKind,
    /// The definition of a bad run: `invariant` or `baseline`.
    pub verdict: BadRun,
}

/// A set of faults that leads to a bad run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CounterexampleObject {
    /// The lost messages.
    pub omissions: Vec<OmissionObject>,
    /// The crashes.
    pub crashes: Vec<CrashObject>,
    /// The missing `post` tuples whose `pre` tuples hold.
    pub lost: Vec<String>,
    /// The first invariant that the run violates, as it is declared, or `null`.
    pub property: Option<String>,
}

/// Messages that are lost.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct OmissionObject {
    /// The sender.
    pub from: String,
    /// The addressee.
    pub to: String,
    /// The round in which the messages are sent.
    pub time: u64,
}

/// A crash of a node.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CrashObject {
    /// The name of the node.
    pub node: String,
    /// The first round that the crash affects.
    pub time: u64,
}

impl FaultsObject {
    /// Creates the object for an answer.
    pub fn new(
        program: &Program,
        files: Vec<String>,
        question: &FaultsQuestion,
        answer: &FaultsAnswer,
    ) -> Self {
        let specification = &question.specification;
        let counterexamples: Vec<CounterexampleObject> = answer
            .counterexamples
            .iter()
            .map(|counterexample| CounterexampleObject::new(program, answer, counterexample))
            .collect();

        FaultsObject {
            program: files,
            verdict: answer.verdict.into(),
            basis: match answer.verdict {
                crate::LdfiVerdict::Inconclusive(bound) => format!("bound:{bound}"),
                _ => "searched".to_string(),
            },
            reason: crate::view::headline(program, question, answer).meaning,
            nodes: program.node_names(),
            specification: SpecificationObject {
                eot: specification.eot,
                eff: specification.eff,
                crashes: specification.crashes,
                crash: specification.crash_mode.into(),
                verdict: question.rule.into(),
            },
            runs: answer.statistics.runs,
            counterexample: counterexamples.first().cloned(),
            counterexamples,
            complete: answer.complete,
            pre: show_tuples(program, answer.criteria.pre, answer.criteria.failure_free_pre()),
            post: show_tuples(program, answer.criteria.post, answer.criteria.failure_free_post()),
            lessons: answer.statistics.learned_clauses,
            gates: answer.statistics.gates,
            sweep: None,
            why: None,
        }
    }

    /// Adds the specifications that `--sweep` tried. The number of runs then covers all of them.
    #[must_use]
    pub fn with_sweep(mut self, sweep: Option<&Sweep>) -> Self {
        let Some(sweep) = sweep else { return self };
        self.runs = sweep.runs();
        let stages = sweep.stages.iter().map(|stage| StageObject {
            eot: stage.specification.eot,
            eff: stage.specification.eff,
            crashes: stage.specification.crashes,
            verdict: if stage.early { StageVerdict::Early } else { stage.verdict.into() },
            runs: stage.runs,
        });
        self.sweep = Some(stages.collect());
        self
    }
}

impl CounterexampleObject {
    fn new(program: &Program, answer: &FaultsAnswer, counterexample: &FaultCounterexample) -> Self {
        let faults = &counterexample.faults;
        let name = |node| program.show_node(node);
        let omissions = faults
            .omissions()
            .map(|lost| OmissionObject {
                from: name(lost.from),
                to: name(lost.to),
                time: lost.time,
            })
            .collect();
        let crashes = faults
            .crashes()
            .map(|crash| CrashObject { node: name(crash.node), time: crash.time })
            .collect();
        let lost = show_tuples(program, answer.criteria.post, &counterexample.lost);
        let violation = counterexample.run.violation.as_ref();
        let property = violation.map(|violation| program.show_property(&violation.property));
        CounterexampleObject { omissions, crashes, lost, property }
    }
}

/// Returns tuples as facts of a relation, sorted by their text. There are none if the program lacks
/// the relation.
pub(crate) fn show_tuples(
    program: &Program,
    relation: Option<RelationId>,
    tuples: &BTreeSet<Tuple>,
) -> Vec<String> {
    let Some(relation) = relation else { return Vec::new() };
    let show =
        |values: &Tuple| program.show_global_fact(&Fact { relation, values: values.clone() });
    let mut facts: Vec<String> = tuples.iter().map(show).collect();
    facts.sort_unstable();
    facts
}
