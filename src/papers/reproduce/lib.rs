//! Compares published results with those of Watershed, for `watershed reproduce`.
//!
//! An *artifact* is a folder, usually in `paper-artifacts/`, with a file `published.toml`. Each
//! *row* of this file has a claim from a paper, and a command that answers the same question. A row
//! agrees only if the value that the command has just computed (called *here*) is the *published*
//! one. A second file, `authors.toml`, can have rows for the authors' own programs, which are not
//! part of this repository. docs/interface.md specifies the command.
//!
//! Rows differ in how much they show, so each says where we read its result ([`SourceMaterial`]),
//! who wrote its program ([`Authorship`]), and whether we fitted that program to the result. A
//! claim that we had to translate from prose is only an illustration, and is in no total.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`artifact`] | Reads and validates the description of an artifact. |
//! | [`rows`] | Runs each command in a process of its own. |
//! | [`judge`](mod@judge) | Compares the output of a command with what its row expects. |
//! | [`evidence`] | Collects the programs and the answer that the web page shows for a row. |
//! | [`tally`] | Groups rows into results, and counts these by their [`Origin`]. |
//! | [`chart`] | Plots published curves beside ours. |
//! | [`reproduced`] | Collects the results, and generates `results.md` and the charts. |
//! | [`view`], [`json`], [`keywords`] | The answer as a document and as JSON. |

mod artifact;
mod chart;
pub mod codes;
mod evidence;
pub mod json;
mod judge;
pub mod keywords;
pub mod reproduced;
mod rows;
mod tally;
pub mod view;

pub use artifact::{
    Artifact, ArtifactRow, Authorship, Chart, ExpectedResult, Figure, Origin, SourceMaterial,
    artifact_file_name, find_artifacts, read_artifact,
};
pub use evidence::{Evidence, ProgramFile};
pub use judge::{ClaimStatus, RowResult};
pub use rows::{Executable, ProcessOutcome, Unfinished, run_figure, run_rows};

/// The version of Watershed, which is printed with the results so that they can be cited.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The verdict on several rows, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ArtifactVerdict {
    /// Each comparable row has the published answer.
    Agree,
    /// Each row has the expected answer, but some of these contradict their source.
    Mixed,
    /// Some row has no answer yet.
    NotYet,
    /// Some row disagrees.
    Disagree,
}

impl ArtifactVerdict {
    /// Returns the worst verdict among rows with these statuses, or `NotYet` if none of them
    /// is comparable.
    pub(crate) fn from_statuses(
        statuses: impl IntoIterator<Item = ClaimStatus>,
    ) -> ArtifactVerdict {
        let verdicts = statuses.into_iter().filter_map(|status| match status {
            ClaimStatus::Agree | ClaimStatus::Illustration | ClaimStatus::Own => {
                Some(ArtifactVerdict::Agree)
            }
            ClaimStatus::Erratum | ClaimStatus::DraftError | ClaimStatus::Differs => {
                Some(ArtifactVerdict::Mixed)
            }
            ClaimStatus::NotYet => Some(ArtifactVerdict::NotYet),
            ClaimStatus::Disagree => Some(ArtifactVerdict::Disagree),
            ClaimStatus::Beside => None,
        });
        verdicts.max().unwrap_or(ArtifactVerdict::NotYet)
    }

    /// Returns `agree`, `mixed`, `not-yet` or `disagree`.
    pub fn name(self) -> &'static str {
        crate::keywords::ReproduceVerdict::from(self).name()
    }
}
