//! Compares published results with the results of this tool (interface, `reproduce`).
//!
//! An *artifact* is a folder with a file `published.toml`. Each row of this file has a claim from a
//! paper, and a command that answers the same question with this tool. [`artifact`] reads the file,
//! [`rows`] runs each command in its own process, and [`judge`] compares the results. A row agrees
//! only if the value that the command has just computed is the one in the paper. A file
//! `authors.toml` has rows for the authors' own programs, which are not part of this repository.

mod artifact;
pub mod json;
mod judge;
pub mod keywords;
pub mod reproduced;
mod rows;
pub mod view;

pub use artifact::{Artifact, Chart, Figure, Kind, Row, Source, file_name, find, read};
pub use judge::{Judged, Status};
pub use rows::{Executable, Run, run_figure, run_rows};

/// The version of Watershed, which is printed with the results so that they can be cited.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The verdict on several rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Each row has the expected answer.
    Agree,
    /// Some row has no answer yet.
    NotYet,
    /// Some row disagrees.
    Disagree,
}

impl Verdict {
    /// Returns the verdict on rows with these statuses. A row that disagrees counts more than one
    /// without an answer. If there are no rows, there is no answer.
    pub fn of(statuses: impl IntoIterator<Item = Status>) -> Verdict {
        let verdicts = statuses.into_iter().map(|status| match status {
            Status::Disagree => Verdict::Disagree,
            Status::NotYet => Verdict::NotYet,
            _ => Verdict::Agree,
        });
        verdicts.max().unwrap_or(Verdict::NotYet)
    }

    /// Returns `agree`, `not-yet` or `disagree`.
    pub fn name(self) -> &'static str {
        crate::keywords::ReproduceVerdict::from(self).name()
    }
}
