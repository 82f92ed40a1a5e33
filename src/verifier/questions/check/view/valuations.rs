//! Describes a search of unknown inputs. It splits their values into *cases*, such as `?a < ?b`,
//! and explores one valuation of each.

use render::document::LabeledRow;
use render::words::counted;
use std::cmp::Reverse;
use verify::Verdict::{Confluent, Diffluent, Holds, Inconclusive, Violated};
use verify::valuations::SearchedCases;

/// The maximum number of merged cases that are listed.
const MAX_CASES: usize = 20;

/// Returns the start of a positive verdict, which says for which values it holds. It is empty
/// without unknown inputs.
pub(super) fn scope(searched: Option<&SearchedCases>) -> &'static str {
    match searched {
        Some(searched) if searched.has_assumptions => {
            "for all values of the unknown inputs that satisfy the assumptions, "
        }
        Some(_) => "for all values of the unknown inputs, ",
        None => "",
    }
}

/// Returns the rows that name the unknown inputs and the case of the answer, and count all cases.
pub(super) fn summary_rows(searched: &SearchedCases) -> Vec<LabeledRow> {
    let mut rows = vec![LabeledRow::new("unknown", searched.unknowns.as_str())];
    if let Some(case) = searched.answered() {
        rows.push(LabeledRow::new("values", case.valuation.as_str()));
        let proviso = if searched.has_assumptions { " (given the assumptions)" } else { "" };
        rows.push(LabeledRow::new("fails for", conjunction(&searched.cause) + proviso));
    }
    if !searched.cases.is_empty() {
        rows.push(LabeledRow::new("cases", count_by_verdict(searched)));
    }
    rows
}

/// Returns a text such as `3 cases, 2 confluent, 1 diffluent`.
fn count_by_verdict(searched: &SearchedCases) -> String {
    let mut text = counted(searched.cases.len() as u64, "case");
    for verdict in [Confluent, Holds, Diffluent, Violated, Inconclusive] {
        let cases = searched.cases.iter().filter(|case| case.verdict == verdict).count();
        if cases > 0 {
            let word = if verdict == Holds && cases > 1 { "hold" } else { verdict.name() };
            text += &format!(", {cases} {word}");
        }
    }
    if let Some(bound) = searched.bound {
        text += &format!("; there may be more (bound:{bound})");
    }
    text
}

/// Returns the end of a statement that is true only of the valuation whose runs the answer shows.
/// It is empty if there is none.
pub(super) fn of_one_valuation(searched: Option<&SearchedCases>) -> String {
    match searched.and_then(SearchedCases::valuation) {
        Some(valuation) => format!(" for {valuation}"),
        None => String::new(),
    }
}

/// Lists the merged cases with their verdicts.
pub(super) fn case_rows(searched: &SearchedCases) -> Vec<LabeledRow> {
    // The largest groups say the most.
    let mut groups = Vec::from_iter(&searched.groups);
    groups.sort_by_key(|group| Reverse(group.size));
    groups.truncate(MAX_CASES);
    groups.sort_by_key(|group| group.verdict);

    let mut rows = Vec::new();
    for group in groups {
        let text = format!("{}: {}", group.verdict.name(), conjunction(&group.conditions));
        rows.push(LabeledRow::new("", text));
    }
    let omitted = searched.groups.len().saturating_sub(MAX_CASES);
    if omitted > 0 {
        rows.push(LabeledRow::new("", format!("and {omitted} more (`--format json` lists them)")));
    }
    rows
}

fn conjunction(conditions: &[String]) -> String {
    if conditions.is_empty() { "all values".to_string() } else { conditions.join(", ") }
}
