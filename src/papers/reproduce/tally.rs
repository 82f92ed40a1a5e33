//! Groups rows into results, so that a figure or a theorem counts once however many rows check it.

use crate::reproduced::ArtifactResults;
use crate::{ArtifactRow, ClaimStatus, RowResult};
use std::fmt;

/// The rows that check one published result, or one expectation of our own.
pub(crate) struct RowGroup<'a> {
    /// The first of the rows, which gives the result its name and place.
    pub first: &'a ArtifactRow,
    /// The worst status of the comparable rows, or `Beside` if there are none.
    pub status: ClaimStatus,
    /// All rows, in the order of the file.
    pub rows: Vec<(&'a ArtifactRow, &'a RowResult)>,
}

/// Groups the rows that were run by the result that they check, in the order of the file.
pub(crate) fn group_rows(reproduced: &ArtifactResults) -> Vec<RowGroup<'_>> {
    let mut groups: Vec<RowGroup<'_>> = Vec::new();
    for (row, result) in reproduced.rows() {
        match groups.iter_mut().find(|group| group.first.result_name() == row.result_name()) {
            Some(group) if row.is_published() => {
                group.status = group.status.max(result.status);
                group.rows.push((row, result));
            }
            _ => {
                let rows = vec![(row, result)];
                groups.push(RowGroup { first: row, status: result.status, rows });
            }
        }
    }
    groups
}

/// The statuses of published results. It is displayed as in
/// `3 of 4 published results agree (erratum: 1); 2 more not comparable`.
pub(crate) struct Tally(Vec<ClaimStatus>);

impl Tally {
    /// Collects the published results of these artifacts.
    pub(crate) fn new<'a>(artifacts: impl IntoIterator<Item = &'a ArtifactResults>) -> Tally {
        let groups = artifacts.into_iter().flat_map(group_rows);
        let published = groups.filter(|group| group.first.is_published());
        Tally(published.map(|group| group.status).collect())
    }

    /// Returns the number of results with this status.
    pub(crate) fn count(&self, status: ClaimStatus) -> usize {
        self.0.iter().filter(|&&other| other == status).count()
    }

    /// Returns the number of results, without those that are not comparable.
    pub(crate) fn total(&self) -> usize {
        self.0.len() - self.count(ClaimStatus::Beside)
    }

    fn exceptions(&self) -> Vec<String> {
        ClaimStatus::COMPARABLE
            .into_iter()
            .filter(|&status| status != ClaimStatus::Agree && self.count(status) > 0)
            .map(|status| format!("{}: {}", status.in_words(), self.count(status)))
            .collect()
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return write!(f, "no published results");
        }
        let agreeing = self.count(ClaimStatus::Agree);
        write!(f, "{agreeing} of {} published results agree", self.total())?;

        let exceptions = self.exceptions();
        if !exceptions.is_empty() {
            write!(f, " ({})", exceptions.join(", "))?;
        }
        match self.count(ClaimStatus::Beside) {
            0 => Ok(()),
            count => write!(f, "; {count} more not comparable"),
        }
    }
}
