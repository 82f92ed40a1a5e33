//! The answer of `reproduce` as JSON. The doc comments of these types are published in the schema.

use crate::keywords::{PaperSource, ReproduceVerdict, RowStatus};
use crate::reproduced::ArtifactResults;
use crate::view::verdict;
use crate::{Artifact, ArtifactRow, ExpectedResult, RowResult, SourceMaterial, VERSION};
use questions::json::{DiagnosticObject, Statistics};
use schemars::JsonSchema;
use serde::Serialize;

/// The answer of `reproduce`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReproduceObject {
    /// `inconclusive` if the command was interrupted. Otherwise `disagree` if a row disagrees,
    /// `not-yet` if a row has no answer yet, `mixed` if there are errata or known differences, and
    /// else `agree`. `null` with `--list`, which runs nothing.
    pub verdict: Option<ReproduceVerdict>,
    /// The version of Watershed that computed the results.
    pub version: String,
    /// The artifacts of which rows were run, sorted by name. After an interrupt, only those that
    /// were finished.
    pub artifacts: Vec<ArtifactObject>,
    /// Warnings, and figures that could not be created.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The costs of this process. Only `wall_seconds` includes the commands of the rows.
    pub statistics: Statistics,
}

/// A paper with its published results.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ArtifactObject {
    /// The name of the artifact's folder.
    pub name: String,
    /// The title of the paper.
    pub paper: String,
    /// What we read: the `paper`, only its `abstract`, the authors' `programs`, or a third party's
    /// `digest`.
    pub read: PaperSource,
    /// The verdict on the rows of this artifact. `null` with `--list`.
    pub verdict: Option<ReproduceVerdict>,
    /// The published results, in the order of the file. With `--own` and `--list`, rows without a
    /// published result follow.
    pub rows: Vec<RowObject>,
}

/// A published result with the result of this tool.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RowObject {
    /// The name of the row.
    pub name: String,
    /// The name of the result that the row checks. Rows of an artifact that share it count once.
    pub result: String,
    /// The document or repository in which the published result was read. Empty for our own
    /// expectations.
    pub source: String,
    /// The place in the source.
    pub place: String,
    /// The claim of the paper.
    pub claim: String,
    /// The published verdict or number. Empty if there is none.
    pub published: String,
    /// The result of this tool. `null` if there is none.
    pub here: Option<String>,
    /// `agree`, `erratum`, `differs`, `beside`, `own`, `not yet` or `disagree`; `null` with
    /// `--list`.
    pub status: Option<RowStatus>,
    /// Why the row is an erratum, why it disagrees, or what is missing. Otherwise empty.
    pub reason: String,
    /// A note from the artifact.
    pub note: String,
    /// The arguments of the command, which runs in the artifact's folder, or with `--programs` in
    /// that of the authors' programs.
    pub arguments: Vec<String>,
}

impl ReproduceObject {
    /// Creates the object for these results. After an interrupt, they are incomplete.
    pub fn new(
        all: &[ArtifactResults],
        is_interrupted: bool,
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        let verdict =
            Some(if is_interrupted { ReproduceVerdict::Inconclusive } else { verdict(all).into() });
        let object = |reproduced: &ArtifactResults| {
            let rows =
                reproduced.rows().map(|(row, result)| RowObject::new(row, Some(result))).collect();
            ArtifactObject::new(&reproduced.artifact, Some(reproduced.verdict().into()), rows)
        };
        Self::from_parts(verdict, all.iter().map(object).collect(), diagnostics, statistics)
    }

    /// Creates the object for `--list`, which runs nothing.
    pub fn listed(
        artifacts: &[Artifact],
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        let object = |artifact: &Artifact| {
            let rows = artifact.rows.iter().map(|row| RowObject::new(row, None)).collect();
            ArtifactObject::new(artifact, None, rows)
        };
        Self::from_parts(None, artifacts.iter().map(object).collect(), diagnostics, statistics)
    }

    fn from_parts(
        verdict: Option<ReproduceVerdict>,
        artifacts: Vec<ArtifactObject>,
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        ReproduceObject {
            verdict,
            version: VERSION.to_string(),
            artifacts,
            diagnostics,
            statistics,
        }
    }
}

impl ArtifactObject {
    fn new(artifact: &Artifact, verdict: Option<ReproduceVerdict>, rows: Vec<RowObject>) -> Self {
        ArtifactObject {
            name: artifact.name.clone(),
            paper: artifact.paper.clone(),
            read: match artifact.read {
                SourceMaterial::Paper => PaperSource::Paper,
                SourceMaterial::Programs => PaperSource::Programs,
                SourceMaterial::Abstract => PaperSource::Abstract,
                SourceMaterial::Digest => PaperSource::Digest,
            },
            verdict,
            rows,
        }
    }
}

impl RowObject {
    /// `result` is `None` if the row was not run.
    fn new(row: &ArtifactRow, result: Option<&RowResult>) -> Self {
        let reason = match (&row.expectation, result) {
            (ExpectedResult::Erratum { why, .. }, Some(result)) if result.reason.is_empty() => {
                why.clone()
            }
            (_, Some(result)) => result.reason.clone(),
            (_, None) => String::new(),
        };
        RowObject {
            name: row.name.clone(),
            result: row.result_name().to_string(),
            source: row.source.clone(),
            place: row.place.clone(),
            claim: row.claim.clone(),
            published: row.published.clone(),
            here: result.and_then(|result| result.here.clone()),
            status: result.map(|result| result.status.into()),
            reason,
            note: row.note.clone(),
            arguments: row.command.clone(),
        }
    }
}
