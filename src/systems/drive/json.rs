//! The JSON object of `drive`, and its witness files.

use crate::DriveVerdict;
use crate::failure::FailureKind;
use crate::question::{DriveResult, RunSource};
use crate::view::{DriveCase, checked, headline, not_seen, not_taken, traces, without_rows};
use dedalus::program::Program;
use itertools::Itertools;
use questions::Settings;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;
use witness::file::WitnessFile;
use witness::file::driven::DrivenRuns;
use witness::trace::{Trace, TraceRow};

/// What a real system did.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DriveObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `agrees` if no run has shown anything wrong, which is no proof.
    pub verdict: DriveVerdict,
    /// `tested`, or the limit that ended the test before a verdict.
    #[schemars(regex(pattern = "^(tested|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// What the verdict means, in words.
    pub reason: String,
    /// The property that the real system violates, or `null`.
    pub property: Option<String>,

    /// The facts that an option or the witness gives, and that the adapter must take from `reset`.
    pub assumes_facts: Vec<String>,
    /// The number of runs, without repetitions and shrinking.
    pub runs: usize,
    /// The number of inputs, timers, messages and restarts in them.
    pub steps: usize,
    /// The goals that were evaluated, apart from those under `not_seen`.
    pub checked: Vec<String>,
    /// The `reachable` properties that no run has met.
    pub not_seen: Vec<String>,
    /// The inputs of the `may` and `must` rules that no run has applied.
    pub not_taken: Vec<String>,
    /// The relations that goals read and do not forbid, but that were empty in every reply.
    pub no_rows: Vec<String>,
    /// The number of steps in the failing run before it was shrunk, or `null` if it was not.
    pub shrunk_from: Option<usize>,
    /// The run that fails, the two that end differently, or else the last of `--schedule`.
    pub shown: Vec<RealRunObject>,
    /// The last lines that the adapter wrote to standard error in the failing run.
    pub log: Vec<String>,
    /// In the library, the text of a witness file for a random run that fails.
    #[serde(skip)]
    pub witness: Option<String>,
    /// In the library, the failing run, or else the last one, as a log for `watershed conform`.
    #[serde(skip)]
    pub conform_log: Option<String>,
}

/// A run of a real system.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct RealRunObject {
    /// The seed that the adapter got. For a random run, `--seed` repeats it.
    pub seed: u64,
    /// The number of inputs, timers, messages and restarts in the trace.
    pub steps: usize,
    /// The rows of the trace.
    pub trace: Vec<RealStepObject>,
    /// What each node has last reported of the relations that matter to the verdict.
    pub state: BTreeMap<String, Vec<String>>,
}

/// A step of a real node, in the words of a trace.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct RealStepObject {
    /// The node.
    pub node: String,
    /// What it handles.
    pub trigger: String,
    /// What it changes and sends.
    pub effects: Vec<String>,
}

fn shown_runs(result: &DriveResult) -> Vec<RealRunObject> {
    let Some(trial) = result.shown() else { return Vec::new() };
    let mut objects = Vec::new();
    for (run, Trace { nodes, sections, final_state, .. }) in trial.runs.iter().zip(traces(result)) {
        let step = |row: TraceRow| RealStepObject {
            node: nodes[row.node].clone(),
            trigger: row.trigger,
            effects: row.effects.into_iter().map(|(_, text)| text).collect(),
        };
        objects.push(RealRunObject {
            seed: trial.settings.seed,
            steps: run.length(),
            trace: sections.into_iter().flat_map(|section| section.rows).map(step).collect(),
            state: final_state.into_iter().collect(),
        });
    }
    objects
}

impl DriveObject {
    /// Creates the object for a result.
    pub fn new(case: &DriveCase<'_>) -> Self {
        let result = case.result;
        let DriveResult { model, findings, .. } = result;
        DriveObject {
            program: case.files.to_vec(),
            verdict: result.verdict(),
            basis: result.bound().map_or("tested".to_string(), |bound| format!("bound:{bound}")),
            nodes: model.program.node_names(),
            reason: headline(result).meaning,
            property: match findings.failure().map(|failure| failure.kind) {
                Some(FailureKind::Violation(property)) => {
                    Some(model.program.show_property(&property))
                }
                _ => None,
            },
            assumes_facts: result.given_facts.clone(),
            runs: findings.counts.runs,
            steps: findings.counts.steps,
            checked: checked(result),
            not_seen: not_seen(result),
            not_taken: not_taken(result),
            no_rows: without_rows(result),
            shrunk_from: findings.original_length,
            witness: None,
            conform_log: None,
            shown: shown_runs(result),
            log: findings.log.clone(),
        }
    }
}

/// Returns the outputs, sorted by name, as a saved run records them.
pub(crate) fn names_of_outputs(program: &Program) -> Vec<String> {
    let names = program.outputs.iter().map(|&output| program.relation(output).name.clone());
    names.sorted().collect()
}

/// Returns the file for a random run that has failed.
pub fn witness_file(settings: &Settings, result: &DriveResult) -> Option<WitnessFile> {
    let DriveResult { model, question, .. } = result;
    let (RunSource::Random(_), Some(trial)) = (&question.source, result.shown()) else {
        return None;
    };
    let runs = trial.choices(&model.program);
    Some(WitnessFile {
        driven: Some(DrivenRuns {
            seed: trial.settings.seed,
            follow: question.follows,
            max_rounds: question.rounds(),
            outputs: names_of_outputs(&model.program),
            runs,
        }),
        instance: settings.instance.clone(),
        valuation: settings.valuation.clone(),
        ..WitnessFile::new(&model.program, "drive", None, Vec::new())
    })
}
