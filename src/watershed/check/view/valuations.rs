//! The cases of unknown inputs.

use report::document::Row;
use report::words::counted;
use std::fmt::Write as _;
use verify::Verdict;
use verify::valuations::{Decided, Searched};

/// The maximum number of cases that are listed.
const MAX_CASES: usize = 12;

/// Returns the start of a positive verdict, which says for which values it holds. It is empty
/// without unknown inputs.
pub fn scope(searched: Option<&Searched>) -> &'static str {
    match searched {
        Some(searched) if searched.has_assumptions => {
            "for all values of the unknown inputs that satisfy the assumptions, "
        }
        Some(_) => "for all values of the unknown inputs, ",
        None => "",
    }
}

/// Returns the rows about unknown inputs. `lists_cases` adds a row for each case.
pub fn rows(searched: &Searched, lists_cases: bool) -> Vec<Row> {
    let mut rows = vec![Row::new("unknown", searched.unknowns.as_str())];
    if let Some(found) = searched.answered() {
        rows.push(Row::new("case", conditions(found)));
        rows.push(Row::new("values", found.valuation.as_str()));
    }
    if searched.cases.is_empty() {
        return rows;
    }
    let mut summary = counted(searched.cases.len() as u64, "case");
    for verdict in [
        Verdict::Confluent,
        Verdict::Holds,
        Verdict::Diffluent,
        Verdict::Violated,
        Verdict::Inconclusive,
    ] {
        let cases = searched.cases.iter().filter(|case| case.verdict == verdict).count();
        if cases > 0 {
            let _ = write!(summary, ", {cases} {}", verdict.name());
        }
    }
    if let Some(bound) = searched.bound {
        let _ = write!(summary, "; there may be more (bound:{bound})");
    }
    rows.push(Row::new("cases", summary));
    let listed = if lists_cases { MAX_CASES } else { 0 };
    for case in searched.cases.iter().take(listed) {
        rows.push(Row::new("", format!("{}: {}", case.verdict.name(), conditions(case))));
    }
    if lists_cases && searched.cases.len() > listed {
        rows.push(Row::new(
            "",
            format!("and {} more (`--format json` lists them)", searched.cases.len() - listed),
        ));
    }
    rows
}

fn conditions(case: &Decided) -> String {
    if case.conditions.is_empty() { "all values".to_string() } else { case.conditions.join(", ") }
}
