//! Compares the published table of lineage-driven fault injection with the results of
//! [`semantics::rounds`].
//!
//! The comparison is in `paper-artifacts/lineage-2015/table.md`, and `WATERSHED_BLESS=1` updates
//! it. To print it with the times on your machine, run
//! `WATERSHED_FULL=1 cargo test --test differential fault_injection::published::table --
//! --nocapture`. Without that variable, the test leaves out the slowest row and the column of
//! random runs.
//!
//! The programs are written from the descriptions in the paper. So only verdicts can be compared,
//! not runs and sizes.

use dedalus::program::{Program, RelationId, Value};
use ldfi::unroll::{UnrolledProgram, unroll};
use ldfi::{
    CrashMode, FaultCounterexample, FaultSet, FaultsAnswer, FaultsQuestion, MAX_LINEAGE_RUNS,
    RunCriteria, Specification, VerdictRule, investigate,
};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use semantics::budget::Budget;
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::RoundFault;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Instant;
use support::load::Source;
use support::repository::{read_text, root, write_file};
use support::seeds;

/// A row of the published table, the program that was written for it, and the expected results.
pub(super) struct Row {
    /// The name of the row in the published table.
    pub name: &'static str,
    /// The name of the program, without directory and extension.
    pub program: &'static str,
    pub eot: u64,
    pub eff: u64,
    pub crashes: usize,
    pub crash_mode: CrashMode,
    /// The expected verdicts with the invariant rule and with the baseline rule.
    expected: [&'static str; 2],
    /// The maximum number of runs and of circuit gates. Both are about twice the current numbers.
    most: (u64, usize),
}

impl Row {
    pub(super) fn specification(&self) -> Specification {
        let Row { eot, eff, crashes, crash_mode, .. } = *self;
        Specification { eot, eff, crashes, crash_mode }
    }
}

const BAD: &str = "counterexample";
const GOOD: &str = "certified";

const fn row(
    name: &'static str,
    program: &'static str,
    (eot, eff, crashes): (u64, u64, usize),
    expected: [&'static str; 2],
    most: (u64, usize),
) -> Row {
    Row { name, program, eot, eff, crashes, crash_mode: CrashMode::LosesSends, expected, most }
}

const ROWS: &[Row] = &[
    row("simple-deliv", "best-effort", (4, 2, 0), [BAD, BAD], (20, 500)),
    row("retry-deliv", "retry", (4, 2, 1), [BAD, BAD], (20, 500)),
    row("classic-deliv", "classic", (5, 3, 0), [BAD, BAD], (20, 500)),
    row("2pc", "2pc", (5, 0, 1), [BAD, BAD], (20, 500)),
    row("2pc-ctp", "2pc-cooperative", (8, 0, 1), [BAD, BAD], (20, 500)),
    row("3pc", "3pc", (9, 7, 1), [BAD, BAD], (100, 1_000)),
    row("kafka", "kafka", (6, 4, 1), [BAD, BAD], (100, 1_000)),
    row("kafka (7/4/1)", "kafka", (7, 4, 1), [BAD, BAD], (100, 1_000)),
    row("redun-deliv", "redundant", (11, 10, 1), [GOOD, GOOD], (400, 500)),
    row("ack-deliv", "acknowledged", (8, 7, 1), [GOOD, GOOD], (400, 500)),
    row("paxos-synod", "paxos-as-published", (7, 6, 1), [BAD, BAD], (500, 1_000)),
    row("paxos-synod (repaired)", "paxos-repaired", (7, 6, 1), [GOOD, GOOD], (500, 1_000)),
    row("bully-le", "bully", (10, 9, 1), [GOOD, GOOD], (500, 1_000)),
    row("flux", "flux", (22, 21, 1), [GOOD, GOOD], (500, 4_000)),
    Row {
        crash_mode: CrashMode::Stops,
        ..row("3pc (fail-stop)", "3pc", (8, 0, 2), [GOOD, GOOD], (600, 1_000))
    },
    row("3pc (crashed nodes continue)", "3pc", (8, 0, 2), [BAD, BAD], (100, 1_000)),
];

/// The row whose search takes longer than those of all others together.
const SLOW: &str = "flux";

/// The rows whose fault sets take longest to enumerate.
const SLOW_TO_ENUMERATE: [&str; 3] = [SLOW, "bully-le", "paxos-synod (repaired)"];

/// Returns the rows whose fault sets the tests enumerate, each with its crash modes. The full
/// campaign has all rows in both modes. The sample lacks the slow rows, and alternates between the
/// modes.
pub(super) fn enumerated() -> Vec<(&'static Row, Vec<CrashMode>)> {
    assert!(
        SLOW_TO_ENUMERATE.iter().all(|&name| ROWS.iter().any(|row| row.name == name)),
        "a slow row is gone"
    );
    let modes = [CrashMode::Stops, CrashMode::LosesSends];
    let rows = ROWS
        .iter()
        .enumerate()
        .filter(|(_, row)| seeds::is_full() || !SLOW_TO_ENUMERATE.contains(&row.name));
    rows.map(|(at, row)| (row, seeds::size(vec![modes[at % 2]], modes.to_vec()))).collect()
}

/// Resolves a program of the corpus for synchronous rounds.
pub(super) fn checked(program: &str) -> Program {
    let file = root().join(format!("tests/corpus/faults/{program}.ded"));
    Source::file(file).synchronous().program()
}

/// Returns the cells of the published table, row by row.
fn published() -> Vec<Vec<String>> {
    let file = root().join("paper-artifacts/lineage-2015/published.tsv");
    let text = read_text(file);
    text.lines().skip(1).map(|line| line.split('\t').map(str::to_string).collect()).collect()
}

/// The maximum number of random fault sets for each seed.
const MAX_RANDOM: usize = 1_000;
const SEEDS: u64 = 25;

/// Tries random fault sets until one is bad, with several seeds. Returns the mean number of tries,
/// and the number of seeds without a bad fault set.
fn at_random(
    program: &Program,
    specification: &Specification,
    judgement: &RunCriteria,
) -> (f64, u64) {
    let unrolled = unroll(program, &RoundProgram::new(program), specification, &Budget::default())
        .expect("small enough");
    let (mut runs, mut without) = (0, 0);
    for seed in 0..SEEDS {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let bad = (1..=MAX_RANDOM)
            .find(|_| is_bad(&unrolled, judgement, &injected(program, specification, &mut rng)));
        runs += bad.unwrap_or(MAX_RANDOM);
        without += u64::from(bad.is_none());
    }
    (runs as f64 / SEEDS as f64, without)
}

/// Returns a random fault set. It draws a probability first, and then includes each omission with
/// this probability. The crashes are random, too, and there are at most as many as the
/// specification allows.
fn injected(program: &Program, specification: &Specification, rng: &mut ChaCha8Rng) -> FaultSet {
    let nodes = program.nodes.len();
    let chance: f64 = rng.random();
    let mut faults: Vec<RoundFault> = Vec::new();
    let (omissions, crashes): (Vec<RoundFault>, Vec<RoundFault>) = specification
        .faults(nodes)
        .into_iter()
        .partition(|fault| matches!(fault, RoundFault::Omission(_)));
    faults.extend(omissions.into_iter().filter(|_| rng.random_bool(chance)));
    for _ in 0..specification.crashes {
        let crash = crashes[rng.random_range(0..crashes.len())];
        let node = |fault: &RoundFault| {
            if let RoundFault::Crash(crash) = fault { Some(crash.node) } else { None }
        };
        if faults.iter().all(|other| node(other) != node(&crash)) {
            faults.push(crash);
        }
    }
    FaultSet::new(faults)
}

fn is_bad(unrolled: &UnrolledProgram, judgement: &RunCriteria, faults: &FaultSet) -> bool {
    let holds = unrolled.circuit.evaluate(faults);
    let of = |relation: Option<RelationId>| -> Vec<&[Value]> {
        let of = unrolled
            .outcome
            .iter()
            .filter(|(fact, gate)| Some(fact.relation) == relation && holds[*gate as usize]);
        of.map(|(fact, _)| &*fact.values).collect()
    };
    let post = of(judgement.post);
    of(judgement.pre)
        .into_iter()
        .any(|tuple| judgement.is_checked(&tuple.into()) && !post.contains(&tuple))
}

fn shown(program: &Program, found: &FaultCounterexample) -> String {
    let node = |node| program.show_node(node);
    let omissions =
        found.faults.omissions().map(|o| format!("{}→{} in {}", node(o.from), node(o.to), o.time));
    let crashes = found.faults.crashes().map(|c| format!("{} crashes in {}", node(c.node), c.time));
    omissions.chain(crashes).collect::<Vec<_>>().join(", ")
}

const TITLE: &str = "| program | EOT/EFF/C | paper | runs | authors' tool | runs | s | rule | here | counterexample found first | runs | gates | random runs | s |
|---|---|---|---:|---|---:|---:|---|---|---|---:|---:|---:|---:|
";

#[test]
fn the_published_table() {
    let published = published();
    let mut table = TITLE.to_string();
    let mut wrong = Vec::new();
    let started = Instant::now();
    let mut searching = 0.0;
    for row in ROWS.iter().filter(|row| seeds::is_full() || row.name != SLOW) {
        let program = checked(row.program);
        let cells = published.iter().find(|cells| cells[0] == row.name);
        let cell = |column: usize| {
            cells.and_then(|cells| cells.get(column)).map_or("", |cell| cell.as_str())
        };
        for (rule, expected) in
            [VerdictRule::Invariant, VerdictRule::Baseline].into_iter().zip(row.expected)
        {
            let start = Instant::now();
            let question = FaultsQuestion {
                specification: row.specification(),
                rule,
                max_counterexamples: 1,
                max_lineage_runs: MAX_LINEAGE_RUNS,
            };
            let FaultsAnswer {
                verdict,
                criteria: judgement,
                counterexamples,
                statistics: effort,
                ..
            } = investigate(&program, &question, &Budget::default()).expect("no rule errs");
            let seconds = start.elapsed().as_secs_f64();
            searching += seconds;
            let random = match counterexamples.first().filter(|_| seeds::is_full()) {
                None => String::new(),
                Some(_) => match at_random(&program, &row.specification(), &judgement) {
                    (mean, 0) => format!("{mean:.1}"),
                    (mean, without) => format!("> {mean:.1} ({without} seeds of {SEEDS} without)"),
                },
            };
            let _ = writeln!(
                table,
                "| {} | {}/{}/{} | {} | {} | {} | {} | {} | {} | {} | {} | {} | {} | {random} | {seconds:.3} |",
                row.name,
                row.eot,
                row.eff,
                row.crashes,
                cell(6),
                cell(10),
                cell(12),
                cell(13),
                cell(14),
                rule.name(),
                verdict.name(),
                counterexamples.first().map_or(String::new(), |found| shown(&program, found)),
                effort.runs,
                effort.gates,
            );
            let about = format!("{} by {}", row.name, rule.name());
            if verdict.name() != expected {
                wrong.push(format!("{about}: expected {expected}, found {}", verdict.name()));
            }
            if effort.runs > row.most.0 || effort.gates > row.most.1 {
                wrong.push(format!("{about}: {} runs, {} gates", effort.runs, effort.gates));
            }
        }
    }
    println!(
        "{table}\n{searching:.3} s of search, {:.3} s in all",
        started.elapsed().as_secs_f64()
    );
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    compare_with(&root().join("paper-artifacts/lineage-2015/table.md"), &table);
}

/// Returns the lines of the table without the last column, which contains times, and without what
/// the sample leaves out.
fn lasting(table: &str) -> Vec<&str> {
    let lines =
        table.lines().filter(|line| seeds::is_full() || !line.starts_with(&format!("| {SLOW} |")));
    let columns = seeds::size(2, 1);
    lines
        .map(|line| line.rmatch_indices('|').nth(columns).map_or(line, |(end, _)| &line[..end]))
        .collect()
}

/// Compares the table with the file. With `WATERSHED_BLESS=1`, writes the file instead.
fn compare_with(file: &PathBuf, table: &str) {
    let kept = std::fs::read_to_string(file).unwrap_or_default();
    let (before, rest) = kept.split_once(TITLE).unwrap_or((&kept, ""));
    let (old, after) = rest
        .split_once("\n\n")
        .map_or((rest, String::new()), |(old, after)| (old, format!("\n{after}")));
    if support::golden::is_blessing() {
        write_file(file, format!("{before}{table}{after}"));
        return;
    }
    let old = format!("{TITLE}{old}");
    assert_eq!(
        lasting(old.trim_end()),
        lasting(table.trim_end()),
        "`WATERSHED_BLESS=1` writes the table anew"
    );
}
