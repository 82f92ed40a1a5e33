//! Explains why a state space is large: what varies most in it, and what prevents reductions.

use crate::check::CheckCase;
use crate::view::advice::profile_of_large_search;
use dedalus::program::{Feature, RelationId};
use explorer::reduction::symmetry;
use itertools::Itertools;
use render::document::{Block, DocumentPart, LabeledRow};
use syntax::ast::{Declaration, ItemKind};
use syntax::parser::parse;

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

    let obstacles = symmetry_obstacles(case).into_iter().chain(costly_declarations(case));
    let rows = Block::Rows(rows.into_iter().flatten().chain(obstacles).collect());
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

/// Names the first declaration of each kind that has switched off a reduction of the search.
fn costly_declarations(case: &CheckCase<'_>) -> Vec<LabeledRow> {
    let items = case.sources.files().flat_map(|(file, _)| parse(case.sources, file).0.items);
    let costs = items.filter_map(|item| {
        let ItemKind::Declaration(declaration) = &item.kind else { return None };
        Some((item.span, lost_reduction(case, declaration)?))
    });

    let mut rows = Vec::new();
    for (span, (keyword, effect)) in costs.unique_by(|&(_, cost)| cost) {
        let place = case.sources.file_and_line(span);
        rows.push(LabeledRow::new("slowed by", format!("`{keyword}` at {place}, which {effect}")));
    }
    rows
}

/// Returns the keyword of a declaration and what it costs the search that has run, if anything.
fn lost_reduction(
    case: &CheckCase<'_>,
    declaration: &Declaration,
) -> Option<(&'static str, &'static str)> {
    use Feature::{Causal, Drift, Durations, Fifo, History};
    let (keyword, feature) = match declaration {
        Declaration::Fifo(..) => ("fifo", Fifo),
        Declaration::Causal(_) => ("causal", Causal),
        Declaration::Drift(_) => ("drift", Drift),
        Declaration::History(_) => ("history", History),
        Declaration::Timer(chains) if chains.iter().any(|chain| chain.len() > 1) => {
            ("timer", Durations)
        }
        _ => return None,
    };

    // The safety search has level 0, and the reference search has none.
    let level = case.answer.known.statistics.tables.map(|savings| savings.level);
    let has_all_history = || {
        let mut stages = case.answer.jobs.iter().flat_map(|job| &job.stages);
        !stages.contains(&verify::simplify::history::NAME)
    };
    let effect = match (feature, level) {
        (Fifo | Causal, Some(0)) => "keeps a state from standing for those with fewer messages",
        (Drift | Durations, Some(0)) => "makes the order of steps at different nodes matter",
        (Drift | Durations, None) => "turns off all reductions for confluence and liveness",
        (Causal, Some(_)) => "turns off partial-order reduction among the messages to one node",
        (History, Some(1..)) if has_all_history() => "turns off partial-order reduction",
        _ => return None,
    };
    if case.program.has(feature) { Some((keyword, effect)) } else { None }
}
