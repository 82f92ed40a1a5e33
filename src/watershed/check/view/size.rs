//! What made a search large that a limit has cut.

use crate::check::Case;
use crate::view::advice::large_search;
use dedalus::program::RelationId;
use explorer::reduction::symmetry;
use explorer::reduction::symmetry::Obstacle;
use report::document::{Block, Part, Row};

/// The maximum number of names in a row.
const MAX_NAMES: usize = 3;

/// Returns the messages, relations and nodes with the most variants, if the answer is inconclusive.
pub(super) fn part<'a>(case: &Case<'_>) -> Option<Part<'a>> {
    let (program, profile) = (case.program, large_search(case.answer)?);
    let relations = |counts: &[(RelationId, usize)]| -> Vec<(String, usize)> {
        counts
            .iter()
            .map(|&(relation, count)| (program.relation(relation).name.clone(), count))
            .collect()
    };
    let nodes =
        profile.nodes.iter().map(|&(node, count)| (program.show_node(node), count)).collect();
    let row = |(label, counts, noun): (&str, Vec<(String, usize)>, &str)| {
        let ((name, count), others) = counts.split_first()?;
        let others =
            others.iter().take(MAX_NAMES - 1).map(|(name, count)| format!(", `{name}` {count}"));
        Some(Row::new(label, format!("`{name}` has {count} {noun}{}", others.collect::<String>())))
    };
    let rows = [
        ("messages", relations(&profile.messages), "combinations in flight"),
        ("relations", relations(&profile.relations), "different contents at one node"),
        ("nodes", nodes, "local states"),
    ];
    let heading = format!("What drives the state space, in a sample of {} states", profile.states);
    Some(
        Part::new("size", vec![Block::Rows(rows.into_iter().filter_map(row).collect())])
            .heading(heading),
    )
}

/// Returns what prevents the symmetry of nodes with the same facts, if the search could have used
/// it.
pub(super) fn obstacles(case: &Case<'_>) -> Vec<Row> {
    let row = |obstacle: Obstacle| {
        let nodes: Vec<String> =
            obstacle.nodes.iter().map(|&node| case.program.symbols.show(node)).collect();
        let (nodes, place) = (nodes.join(", "), case.sources.place(obstacle.span));
        Row::new(
            "no symmetry",
            format!("{nodes} have the same facts, but {place} {}", obstacle.verb()),
        )
    };
    let tables = case.answer.known.statistics.tables;
    tables.iter().flat_map(|_| symmetry::obstacles(case.program)).map(row).collect()
}
