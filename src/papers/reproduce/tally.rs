//! Groups rows into results, so that a figure or a theorem counts once however many rows check it.
//! Results are counted by origin, because agreeing with a digest is not agreeing with the paper.

use crate::reproduced::ArtifactResults;
use crate::{ArtifactRow, ClaimStatus, Origin, RowResult};
use std::collections::BTreeMap;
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

impl RowGroup<'_> {
    /// Returns the least direct origin of the rows.
    fn origin(&self) -> Origin {
        self.rows.iter().map(|(row, _)| row.read.origin()).fold(Origin::Paper, Origin::max)
    }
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

/// The statuses of the results that have one origin.
#[derive(Default)]
pub(crate) struct Tally(Vec<ClaimStatus>);

impl Tally {
    /// Returns the number of results with this status.
    pub(crate) fn count(&self, status: ClaimStatus) -> usize {
        self.0.iter().filter(|&&other| other == status).count()
    }

    /// Returns the number of results, without those that are not comparable.
    pub(crate) fn total(&self) -> usize {
        self.0.len() - self.count(ClaimStatus::Beside)
    }

    /// Returns the worst status of the comparable results, or `Beside` if there are none.
    pub(crate) fn worst(&self) -> ClaimStatus {
        self.0.iter().copied().max().unwrap_or(ClaimStatus::Beside)
    }

    /// Returns a suffix such as ` (erratum: 1, differs: 2)`, which is empty if all results agree.
    fn exceptions(&self) -> String {
        let counts: Vec<String> = ClaimStatus::COMPARABLE
            .into_iter()
            .filter(|&status| status != ClaimStatus::Agree && self.count(status) > 0)
            .map(|status| format!("{}: {}", status.in_words(), self.count(status)))
            .collect();
        if counts.is_empty() { String::new() } else { format!(" ({})", counts.join(", ")) }
    }
}

/// The results of some artifacts, counted by origin. They are displayed as in `3 of 4 results from
/// a paper's text agree (erratum: 1); 1 of 1 from third parties; 2 more not comparable`.
pub(crate) struct Totals {
    /// A tally for each origin that has results.
    pub by_origin: BTreeMap<Origin, Tally>,
}

impl Totals {
    /// Counts the results of these artifacts, without our own expectations.
    pub(crate) fn new<'a>(artifacts: impl IntoIterator<Item = &'a ArtifactResults>) -> Totals {
        let mut by_origin: BTreeMap<Origin, Tally> = BTreeMap::new();
        for group in artifacts.into_iter().flat_map(group_rows) {
            if group.first.is_published() {
                by_origin.entry(group.origin()).or_default().0.push(group.status);
            }
        }
        Totals { by_origin }
    }

    /// Returns the number of results with this status, whatever their origin.
    pub(crate) fn count(&self, status: ClaimStatus) -> usize {
        self.by_origin.values().map(|tally| tally.count(status)).sum()
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut clauses = Vec::new();
        for (origin, tally) in self.by_origin.iter().filter(|(_, tally)| tally.total() > 0) {
            let share = format!("{} of {}", tally.count(ClaimStatus::Agree), tally.total());
            let (origin, exceptions) = (origin.in_words(), tally.exceptions());
            if clauses.is_empty() {
                clauses.push(format!("{share} results from {origin} agree{exceptions}"));
            } else {
                clauses.push(format!("{share} from {origin}{exceptions}"));
            }
        }

        match self.count(ClaimStatus::Beside) {
            0 if clauses.is_empty() => write!(f, "no published results"),
            _ if clauses.is_empty() => write!(f, "no comparable results"),
            0 => write!(f, "{}", clauses.join("; ")),
            count => write!(f, "{}; {count} more not comparable", clauses.join("; ")),
        }
    }
}
