//! Explains why a state space is large: what varies most in it, and what prevents symmetry
//! reduction.

use crate::check::CheckCase;
use crate::view::advice::profile_of_large_search;
use dedalus::program::RelationId;
use explorer::reduction::symmetry;
use itertools::Itertools;
use report::document::{Block, DocumentPart, LabeledRow};

/// The maximum number of names in a row.
const MAX_NAMES: usize = 3;

/// Returns the messages, relations and nodes with the most variants, if the answer is inconclusive.
pub(super) fn part<'a>(case: &CheckCase<'_>) -> Option<DocumentPart<'a>> {
    let profile = profile_of_large_search(case.answer)?;
    let relation_name = |relation: RelationId| case.program.source_name(relation).to_string();
    let node_name = |node| case.program.show_node(node);
    let rows = [
        ranking("messages", &profile.messages, relation_name, "combinations in flight"),
        ranking("relations", &profile.relations, relation_name, "different contents at one node"),
        ranking("nodes", &profile.nodes, node_name, "local states"),
    ];

    let rows = Block::Rows(rows.into_iter().flatten().chain(symmetry_obstacles(case)).collect());
    let heading = format!("What drives the state space, in a sample of {} states", profile.states);
    Some(DocumentPart::new("size", vec![rows]).heading(heading))
}

/// Returns a row with the first few `counts`, such as "`a` has 90 local states, `b` 12".
fn ranking<Id: Copy>(
    label: &str,
    counts: &[(Id, usize)],
    name: impl Fn(Id) -> String,
    noun: &str,
) -> Option<LabeledRow> {
    let (&(first, count), rest) = counts.split_first()?;
    let mut text = format!("`{}` has {count} {noun}", name(first));
    for &(id, count) in rest.iter().take(MAX_NAMES - 1) {
        text += &format!(", `{}` {count}", name(id));
    }
    Some(LabeledRow::new(label, text))
}

/// Says why nodes or values with the same facts are not interchangeable.
pub(super) fn symmetry_obstacles(case: &CheckCase<'_>) -> Vec<LabeledRow> {
    // Only the safety and liveness searches, which keep tables of local steps, could have used the
    // symmetry.
    if case.answer.known.statistics.tables.is_none() {
        return Vec::new();
    }

    let mut rows = Vec::new();
    for obstacle in symmetry::obstacles(case.program) {
        let names = obstacle.symbols.iter().map(|&it| case.program.symbols.show(it)).join(", ");
        let place = case.sources.file_and_line(obstacle.span);
        let text = format!("{names} have the same facts, but {place} {}", obstacle.verb());
        rows.push(LabeledRow::new("no symmetry", text));
    }
    rows
}
