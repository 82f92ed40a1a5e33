//! Checks the `// expect:` lines of all programs of the corpus. Each must be true of three answers:
//! with theorems, of a search with reductions, and of a search without them.
//!
//! Also creates a table with the class, the verdict and the number of states and transitions of
//! each program. The last two columns are for the search with reductions.
//! `WATERSHED_FULL=1 cargo test --test differential corpus:: -- --nocapture` prints all of it.

use explorer::reduction::Reductions;
use rayon::prelude::*;
use semantics::budget::Budget;
use std::path::Path;
use support::repository::root;
use support::seeds;
use syntax::load::SourceInput;
use verify::statistics::SearchStatistics;
use verify::ultimate_models::ExhaustiveOptions;
use watershed::commands::test::collect_programs;
use watershed::commands::test::{TestReport, test_program};

/// The programs that take longest without theorems and reductions. The sample checks only their
/// answer with both.
const SLOW: &[&str] = &[
    "actors/paxos-register-mutant-own-value.ded",
    "actors/paxos-register.ded",
    "actors/two-phase-commit.ded",
    "corfu/capability.ded",
    "counting/bank.ded",
    "crdt/counter-mutant-unattributed.ded",
    "faults/3pc.ded",
    "faults/bully.ded",
    "faults/flux.ded",
    "faults/kafka.ded",
    "faults/paxos-as-published.ded",
    "faults/paxos-repaired.ded",
    "faults/redundant.ded",
    "lattices/encoded/distance-vector.ded",
    "lattices/encoded/whole-set-seen.ded",
    "lattices/newest-values.ded",
    "order-recording/n6.ded",
    "paxos/duel.ded",
    "paxos/takeover.ded",
    "questions/account-mutant-two-withdrawals.ded",
    "questions/account.ded",
    "services/chain-repair.ded",
    "services/linearizable-register.ded",
    "services/raft-servers.ded",
];

#[test]
fn every_program_is_answered_as_it_expects() {
    let root = root().join("tests/corpus");
    let mut files = Vec::new();
    collect_programs(&root, &mut files).expect("the corpus can be read");
    for name in SLOW {
        assert!(files.contains(&root.join(name)), "the corpus has no program {name}");
    }
    files.retain(|file| {
        cfg!(feature = "z3") || !file.components().any(|part| part.as_os_str() == "unknown")
    });
    assert!(files.len() >= 40, "the corpus has {} programs", files.len());

    let compared: Vec<Compared> = files.par_iter().map(|file| compare(&root, file)).collect();
    let heading = ["program", "class", "verdict", "states", "transitions", "reduced", "to"];
    let mut rows = vec![heading.map(str::to_string)];
    let mut failures = Vec::new();
    for one in compared {
        rows.push(one.row);
        failures.extend(one.failures);
    }
    print!("{}", aligned(&rows));
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// The answers for one program, side by side.
struct Compared {
    row: [String; 7],
    failures: Vec<String>,
}

/// Returns the name of the verdict, `-` if none was asked for, or `error` if the program is invalid.
fn verdict_name(report: &TestReport) -> &'static str {
    match report.verdict {
        Some(verdict) => verdict.name(),
        None if report.rounds_only => "-",
        None => "error",
    }
}

fn compare(root: &Path, file: &Path) -> Compared {
    let budget = Budget { max_states: 1_000_000, ..Budget::default() };
    let name = file.strip_prefix(root).expect("a file of the corpus").display().to_string();
    let mut failures = Vec::new();
    let whole = ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::default() };
    let is_searched = seeds::is_full() || !SLOW.iter().any(|slow| root.join(slow) == file);
    let searches = is_searched.then(|| {
        [whole, ExhaustiveOptions::default()].map(|options| {
            test_program(&SourceInput::Path(file.into()), &[], &budget, options, false)
        })
    });
    let answered = test_program(
        &SourceInput::Path(file.into()),
        &[],
        &budget,
        ExhaustiveOptions::default(),
        true,
    );
    for TestReport { expectations, failures: found, malformed: broken, .. } in
        searches.iter().flatten().chain([&answered])
    {
        if *expectations < 1 || !broken.is_empty() {
            failures.push(format!("{name}: expectations are missing or cannot be read"));
        }
        failures.extend(found.iter().map(|failure| format!("{name}: {}", failure.message)));
    }
    let Some([explored, reduced]) = searches else {
        let class = answered.class.map_or("-", |class| class.name());
        let row =
            [name.as_str(), class, verdict_name(&answered), "-", "-", "-", "-"].map(str::to_string);
        return Compared { row, failures };
    };
    if explored.verdict != answered.verdict {
        failures.push(format!(
            "{name}: a theorem says {:?}, exploring {:?}",
            answered.verdict, explored.verdict
        ));
    }
    if explored.verdict != reduced.verdict {
        failures.push(format!(
            "{name}: reductions make {:?} of {:?}",
            reduced.verdict, explored.verdict
        ));
    }
    let count = |examined: &TestReport, of: fn(&SearchStatistics) -> usize| {
        examined.search.as_ref().map_or_else(|| "-".to_string(), |search| of(search).to_string())
    };
    let class = explored.class.map_or("-", |class| class.name()).to_string();
    let verdict = verdict_name(&explored).to_string();
    let [states, transitions]: [fn(&SearchStatistics) -> usize; 2] =
        [|f| f.states, |f| f.transitions];
    let sizes = [
        (&explored, states),
        (&explored, transitions),
        (&reduced, states),
        (&reduced, transitions),
    ];
    let [states, transitions, fewer, to] = sizes.map(|(examined, of)| count(examined, of));
    Compared { row: [name, class, verdict, states, transitions, fewer, to], failures }
}

fn aligned(rows: &[[String; 7]]) -> String {
    let widths: Vec<usize> =
        (0..7).map(|column| rows.iter().map(|row| row[column].len()).max().unwrap_or(0)).collect();
    let line = |row: &[String; 7]| {
        let (words, numbers) = row.split_at(3);
        let words = words.iter().zip(&widths).map(|(text, &width)| format!("{text:<width$}"));
        let numbers =
            numbers.iter().zip(&widths[3..]).map(|(text, &width)| format!("{text:>width$}"));
        words.chain(numbers).collect::<Vec<_>>().join("  ") + "\n"
    };
    rows.iter().map(line).collect()
}
