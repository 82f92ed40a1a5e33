//! The description of an artifact: the results that a paper claims, and the commands that compute
//! them. [`load`] reads it from `published.toml` or `authors.toml`.

mod load;

pub use load::read_artifact;

use dedalus::files;
use serde::Deserialize;
use std::path::{Path, PathBuf};

/// Returns the name of the file that describes an artifact. `programs` is the clone with the
/// authors' programs, if these are to be run. Their results have their own file.
pub fn artifact_file_name(programs: Option<&Path>) -> &'static str {
    if programs.is_some() { "authors.toml" } else { "published.toml" }
}

/// The description of an artifact, after all checks.
#[derive(Debug, Clone)]
pub struct Artifact {
    /// The name of the folder.
    pub name: String,
    /// The path of the folder in which commands run, and which has the generated files.
    pub folder: PathBuf,
    /// The authors, title and publication of the paper.
    pub paper: String,
    /// What we read to learn the published results.
    pub read: SourceMaterial,
    /// The rows in the order of the file, but with our own expectations after all published
    /// results.
    pub rows: Vec<ArtifactRow>,
    /// The pictures that commands create.
    pub figures: Vec<Figure>,
    /// The bar charts that are created from rows.
    pub charts: Vec<Chart>,
}

/// Where we read the results of a paper, whose text was not always available.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SourceMaterial {
    /// The paper itself.
    Paper,
    /// The authors' programs and data, but not the text of the paper.
    Programs,
    /// Only the abstract.
    Abstract,
    /// A digest of the paper by a third party.
    Digest,
}

/// A published verdict or number, with the command that computes it.
#[derive(Debug, Clone)]
pub struct ArtifactRow {
    /// The name, which is unique in the file.
    pub name: String,
    /// The document or repository in which the published result was read. Empty for our own
    /// expectations.
    pub source: String,
    /// The section, figure, example, table or file in the source.
    pub place: String,
    /// What the paper claims, in a short phrase.
    pub claim: String,
    /// The published verdict or number. Empty if the paper has none.
    pub published: String,
    /// The arguments of `watershed`. Empty if no command answers the question yet.
    pub command: Vec<String>,
    /// A JSON pointer to the result in the command's output, such as `/verdict`. The segment `/*`
    /// maps over a list.
    pub pointer: String,
    /// The required exit code, if there is one.
    pub exit: Option<u8>,
    /// The expected result.
    pub expectation: ExpectedResult,
    /// A note that is printed with the results.
    pub note: String,
    /// Whether the command takes long in builds without optimization.
    pub slow: bool,
}

impl ArtifactRow {
    /// Returns whether the row is about a published result, and not about an expectation of our
    /// own.
    pub fn is_published(&self) -> bool {
        !matches!(self.expectation, ExpectedResult::Own { .. })
    }
}

/// The expected result of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpectedResult {
    /// The published value.
    Published,
    /// A different value, because the published one is wrong.
    Erratum {
        /// The correct value.
        here: String,
        /// Why the published value is wrong.
        why: String,
    },
    /// A different answer to the same question, for a reason that the row's note explains.
    Differs {
        /// The expected value.
        here: String,
    },
    /// A measurement that is not comparable with the published one, such as the size of another
    /// program.
    NotComparable {
        /// The expected value.
        here: String,
    },
    /// A value of our own, because the paper has none.
    Own {
        /// The expected value.
        here: String,
    },
    /// No value, because this tool cannot answer the question yet.
    NotYet {
        /// What is missing.
        reason: String,
    },
}

/// A picture that a command creates.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Figure {
    /// The file to write, relative to the folder.
    pub file: String,
    /// The title of the picture.
    pub title: String,
    /// The arguments of `watershed`. The command must print an SVG picture.
    pub command: Vec<String>,
}

/// A bar chart of rows whose values are numbers.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Chart {
    /// The file to write, relative to the folder.
    pub file: String,
    /// The title of the chart.
    pub title: String,
    /// The unit of the values.
    pub unit: String,
    /// The names of the groups of bars.
    pub groups: Vec<String>,
    /// The series, each with one bar in each group.
    pub series: Vec<Series>,
}

/// The bars with the same color.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Series {
    /// The name in the legend.
    pub name: String,
    /// The names of the rows, one for each group.
    pub rows: Vec<String>,
}

/// Returns the names of the artifacts in a directory, sorted. Artifacts are folders with the file
/// `file` ([`artifact_file_name`]).
///
/// # Errors
/// Returns an error if the directory cannot be read.
pub fn find_artifacts(directory: &Path, file: &str) -> std::io::Result<Vec<String>> {
    let folders = files::entries(directory)?.into_iter().filter(|path| path.join(file).is_file());
    Ok(folders
        .filter_map(|folder| Some(folder.file_name()?.to_string_lossy().into_owned()))
        .collect())
}
