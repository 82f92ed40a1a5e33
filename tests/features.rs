//! Writes the table in the book that says which shortcuts support which features, from the code.

use crate::pages::commands::compare;
use dedalus::program::Feature;
use dedalus::program::feature::Supports;
use std::fs;
use std::path::Path;
use verify::{methods, simplify};

const HEADER: &str = "| Shortcut | Kind | Off if the program has |\n|---|---|---|\n";

fn name(feature: Feature) -> &'static str {
    match feature {
        Feature::Serial => "`serial`",
        Feature::Fifo => "`fifo`",
        Feature::Drift => "`drift`",
        Feature::Omissions => "omissions",
        Feature::Crashes => "crashes",
        Feature::Restarts => "restarts",
        Feature::Duplications => "duplications",
        Feature::Outcome => "outputs to compare",
        Feature::Choice => "`choice`",
        Feature::LocalNever => "`never` at one node",
        Feature::GlobalNever => "`never` across nodes",
        Feature::Finally => "`finally`",
        Feature::Lattices => "tuples, sets, maps or lattices",
        Feature::Timers => "`timer`",
        Feature::Timely => "`timely`",
        Feature::Inputs => "`may`",
        Feature::History => "`history`",
        Feature::SeenCrashes => "`crashed` in `never` or history",
        Feature::Reachable => "`reachable`",
    }
}

fn row(shortcut: &str, kind: &str, supports: Supports) -> String {
    let off: Vec<&str> =
        Feature::ALL.iter().filter(|&&feature| !supports(feature)).map(|&feature| name(feature)).collect();
    format!("| {shortcut} | {kind} | {} |\n", if off.is_empty() { "(always on)".to_string() } else { off.join(", ") })
}

#[test]
fn the_book_says_which_features_each_shortcut_supports() {
    let simplifications = simplify::ALL.iter();
    let table: String = (methods::ALL.iter().map(|one| row(one.name, "method", one.supports)))
        .chain(simplifications.map(|one| row(one.name, "simplification", one.supports)))
        .chain([row("none or some copies, dead messages in fair runs", "search", verify::instance::coarse::supports)])
        .chain(engine::reduce::SUPPORT.iter().map(|&(name, supports)| row(name, "reduction", supports)))
        .collect();
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/book/src/methods.md");
    let written = fs::read_to_string(&page).expect("a page");
    let (before, rest) = written.split_once(HEADER).expect("a table of shortcuts");
    let after = rest.find("\n\n").map_or("", |end| &rest[end + 1..]);
    compare(&page, &written, &format!("{before}{HEADER}{table}{after}")).unwrap_or_else(|wrong| panic!("{wrong}"));
}
