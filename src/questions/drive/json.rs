//! The JSON object of `drive`, and its witness files.

use super::question::{DriveResult, RunSource};
use super::shrinking::DrivenRun;
use super::view::{DriveCase, checked, derived, headline, skipped, unseen};
use crate::Settings;
use crate::json::{DiagnosticObject, Statistics, nodes};
use crate::keywords::DriveVerdict;
use dedalus::program::Program;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;
use witness::file::{DrivenObject, StepObject, WitnessFile};

/// What a real system did in runs of the model.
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
    /// Warnings.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The time and the memory of Watershed itself.
    pub statistics: Statistics,
    /// What the verdict means, in words.
    pub reason: String,
    /// The property that the real system violates, or `null`.
    pub property: Option<String>,
    /// Whether the model violates that property in the same run.
    pub model_violates: bool,
    /// Whether the model lacks `serial`, and was driven with `--delivery one`.
    pub assumes_serial: bool,
    /// The facts that an option or the witness gives, and that the adapter must take from `reset`.
    pub assumes_facts: Vec<String>,
    /// The number of runs, without repetitions and shrinking.
    pub runs: usize,
    /// The number of inputs, timers, messages and restarts in them.
    pub steps: usize,
    /// The number of runs that have reached a fair loop, in which liveness was evaluated.
    pub fair_runs: usize,
    /// The properties and comparisons that were evaluated.
    pub checked: Vec<String>,
    /// Those of them that a state within a handler could violate, although no reply shows it.
    pub unseen: Vec<String>,
    /// The other goals, each with the reason.
    pub skipped: BTreeMap<String, String>,
    /// The views that the adapter does not report, and that the model's rules have computed.
    pub derived: Vec<String>,
    /// The number of rules that nodes evaluate.
    pub rules: usize,
    /// Those that have fired in no run, as `file:line`.
    pub uncovered: Vec<String>,
    /// The number of steps in the failing run before it was shrunk, or `null` if it was not.
    pub shrunk_from: Option<usize>,
    /// The run that fails, the two that end differently, or else the runs of `--schedule`.
    pub shown: Vec<RealRunObject>,
    /// The last lines that the adapter wrote to standard error in the failing run.
    pub log: Vec<String>,
}

/// A run of a real system.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct RealRunObject {
    /// The run of the model, as a schedule.
    pub schedule: String,
    /// The seed that the adapter got.
    pub seed: u64,
    /// The number of inputs, timers, messages and restarts.
    pub steps: usize,
    /// The facts that the real system has last reported.
    pub real: Vec<String>,
    /// The model's facts of the same relations at that point.
    pub model: Vec<String>,
}

impl RealRunObject {
    fn new(program: &Program, run: &DrivenRun, seed: u64) -> Self {
        let mut real = Vec::new();
        let mut model = Vec::new();
        for (&node, states) in &run.execution.states {
            real.extend(states.real.iter().map(|fact| program.show_fact(node, fact)));
            model.extend(states.model.iter().map(|fact| program.show_fact(node, fact)));
        }
        real.sort();
        model.sort();
        RealRunObject {
            schedule: run.script.schedule().show(program),
            seed,
            steps: run.script.length(),
            real,
            model,
        }
    }
}

impl DriveObject {
    /// Creates the object for a result.
    pub fn new(
        case: &DriveCase<'_>,
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        let result = case.result;
        let DriveResult { model, findings, .. } = result;
        let program = &model.program;
        DriveObject {
            program: case.files.to_vec(),
            verdict: result.verdict(),
            basis: match findings.bound {
                Some(bound) if result.verdict() == DriveVerdict::Inconclusive => {
                    format!("bound:{bound}")
                }
                _ => "tested".to_string(),
            },
            nodes: nodes(program),
            diagnostics,
            statistics,
            reason: headline(result).meaning,
            property: result.violated_property().map(|property| program.show_property(&property)),
            model_violates: result.model_fails,
            assumes_serial: !result.was_serial,
            assumes_facts: result.given_facts.clone(),
            runs: findings.counts.runs,
            steps: findings.counts.steps,
            fair_runs: findings.counts.fair_runs,
            checked: checked(result),
            unseen: unseen(result),
            derived: derived(result),
            skipped: skipped(result).into_iter().collect(),
            rules: result.rule_count,
            uncovered: result
                .uncovered
                .iter()
                .map(|&rule| model.sources.file_and_line(rule))
                .collect(),
            shrunk_from: findings.original_length,
            shown: findings
                .runs
                .iter()
                .map(|run| RealRunObject::new(program, run, findings.settings.seed))
                .collect(),
            log: findings.log.clone(),
        }
    }
}

/// Returns the file for a random run that has failed.
pub fn witness_file(settings: &Settings, result: &DriveResult) -> Option<WitnessFile> {
    let (RunSource::Random(_), [run]) = (&result.source, &result.findings.runs[..]) else {
        return None;
    };
    let program = &result.model.program;
    let mut stem =
        Vec::from_iter(run.script.records.iter().map(|step| StepObject::new(program, step)));
    let cycle = stem.split_off(run.script.stem_steps());
    let mut of_run = result.findings.settings.clone();
    of_run.property = result.violated_property().map(|property| program.show_property(&property));
    let driven = DrivenObject { settings: of_run, stem, cycle };
    Some(WitnessFile {
        driven: Some(driven),
        instance: settings.instance.clone(),
        valuation: settings.valuation.clone(),
        ..WitnessFile::new(program, "drive", None, Vec::new())
    })
}
