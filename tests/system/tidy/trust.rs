//! Checks the section "What must be trusted" of ARCHITECTURE.md against the code.
//!
//! Its first table lists the trusted code, and its second the code that stays outside. A file
//! belongs to the row with the longest path that contains it, so a new file in a trusted crate is
//! trusted until someone argues otherwise.

use super::code::{code_of, without_tests};
use super::{Source, names, none, sources};
use std::collections::BTreeSet;
use support::repository::{read_text, root};

/// For each part outside, the trusted files that may call it, below `src/` and without `.rs`.
///
/// Before you add a file, make sure that it checks whatever it gets from there, or only shows it.
const CALLERS: &[(&str, &[&str])] = &[
    (
        "engines/machine",
        &[
            "verifier/verify/jobs/one_run",
            "verifier/verify/jobs/simulation",
            "verifier/verify/jobs/theorem",
            "verifier/verify/simplify/keys",
            "verifier/verify/simplify/keys/lift",
        ],
    ),
    ("engines/network", &["engines/explorer/liveness/execution"]),
    ("engines/prover/audit", &["verifier/verify/confirm"]),
    (
        "engines/prover/counterexample",
        &[
            "engines/prover/claims",
            "engines/prover/induction",
            "engines/prover/induction/failure",
            "engines/prover/induction/lemmas",
            "engines/prover/lib",
            "engines/prover/report",
            "engines/prover/rules/commutativity",
            "engines/prover/rules/quiescence",
            "engines/prover/rules/quiescence/goal",
            "engines/prover/rules/quiescence/settle",
            "engines/prover/schedule",
            "engines/prover/schedule/explain",
        ],
    ),
    (
        "engines/prover/guess",
        &[
            "engines/prover/induction",
            "engines/prover/induction/guesses",
            "engines/prover/induction/lemmas",
            "engines/prover/induction/queries",
            "engines/prover/induction/search",
            "engines/prover/lib",
            "engines/prover/report",
            "engines/prover/rule",
            "engines/prover/rules/catch_up/passes",
            "engines/prover/rules/commutativity/runs",
            "engines/prover/rules/quiescence/settle",
            "engines/prover/schedule/safety",
        ],
    ),
    ("engines/prover/induction/story", &["engines/prover/induction/failure"]),
    ("engines/prover/instances/inputs", &["engines/prover/instances"]),
    ("engines/prover/instances/suggestions", &["engines/prover/instances"]),
    (
        "engines/prover/rules/catch_up/two_runs",
        &["engines/prover/rules/catch_up/failure", "engines/prover/rules/catch_up/search"],
    ),
    ("engines/smt/instantiation/small", &["engines/smt/instantiation"]),
    (
        "language/model/lints",
        &[
            "language/model/lib",
            "language/model/lower",
            "language/model/lower/network",
            "language/model/lower/rules",
            "language/model/plain/unlocated",
        ],
    ),
    ("verifier/questions/check/coverage", &["verifier/questions/decide"]),
    (
        "verifier/questions/view",
        &[
            "verifier/questions/prove/proof",
            "verifier/questions/prove/recheck",
            "verifier/questions/view/scope",
        ],
    ),
    ("verifier/render", &["verifier/questions/view/hypotheses", "verifier/questions/view/scope"]),
    ("verifier/verify/growth", &["verifier/verify/jobs/lead_search"]),
    ("verifier/verify/simplify/keys/inference", &["verifier/verify/simplify/keys"]),
    (
        "verifier/witness",
        &[
            "verifier/verify/answer/replay",
            "verifier/verify/exhaustive/safety",
            "verifier/verify/simplify/keys/lift",
        ],
    ),
];

/// What code must name to say that a goal holds. Only trusted code may.
const CONCLUSIONS: &[&str] = &["HoldsBy", "KnownStatus::EXPLORED", "ClaimEvidence", "Verdict::"];

/// The crates that reach conclusions. The others can only read them.
const CONCLUDING_CRATES: &[&str] = &["src/engines/prover", "src/verifier/verify"];

/// A row of one of the two tables.
struct Part {
    /// Its folders and modules, from the root of the repository and without `.rs`.
    paths: Vec<String>,
    /// The stated number of lines, which only trusted parts have.
    lines: Option<usize>,
}

/// Returns the lines of the section.
fn section() -> Vec<String> {
    let page = read_text(root().join("ARCHITECTURE.md"));
    let lines = page.lines().skip_while(|line| *line != "## What must be trusted").skip(1);
    lines.take_while(|line| !line.starts_with("## ")).map(String::from).collect()
}

/// Returns the number in a cell such as ` 12,000 `.
fn number(cell: &str) -> Option<usize> {
    cell.trim().replace(',', "").parse().ok()
}

fn parts() -> Vec<Part> {
    let mut parts = Vec::new();
    for row in section().iter().filter(|line| line.starts_with('|')) {
        let spans = row.split('`').skip(1).step_by(2).filter(|span| span.starts_with("src/"));
        let paths = Vec::from_iter(spans.map(|span| span.trim_end_matches(".rs").to_string()));
        if !paths.is_empty() {
            parts.push(Part { paths, lines: row.split('|').find_map(number) });
        }
    }
    assert!(parts.len() > 8, "only {} parts", parts.len());
    parts
}

/// Whether a file is the module at `path`, or below it.
fn contains(path: &str, file: &str) -> bool {
    file.strip_prefix(path).is_some_and(|rest| rest == ".rs" || rest.starts_with('/'))
}

/// Returns the index of the part that a file belongs to.
fn part_of(file: &str, parts: &[Part]) -> Option<usize> {
    let longest_path = |index: usize| {
        let paths = parts[index].paths.iter().filter(|path| contains(path, file));
        paths.map(|path| (path.len(), index)).max()
    };
    (0..parts.len()).filter_map(longest_path).max().map(|(_, index)| index)
}

fn is_trusted(file: &str, parts: &[Part]) -> bool {
    part_of(file, parts).is_some_and(|index| parts[index].lines.is_some())
}

/// Returns the folder of the crate of a path, such as `src/engines/prover`.
fn crate_of(path: &str) -> &str {
    path.match_indices('/').nth(2).map_or(path, |(end, _)| &path[..end])
}

/// Whether a file names the crate or the module at `path`.
fn uses(source: &Source, path: &str) -> bool {
    let name = path.rsplit('/').next().expect("a path has a last segment");
    let code = code_of(&source.text);
    if crate_of(&source.file) == crate_of(path) {
        return names(&code, &format!("{name}::"));
    }

    // Some modules have the name of another crate, such as `stepper::system::network`.
    let owner = crate_of(path).rsplit('/').next().expect("a path has a last segment");
    let manifest = root().join(crate_of(&source.file)).join("Cargo.toml");
    let manifest = read_text(manifest);
    let dependencies = manifest.split("[dev-dependencies]").next().unwrap_or_default();
    let is_dependency = dependencies.lines().any(|line| line.starts_with(&format!("{owner}.")));
    let qualified = path.split('/').skip(2).collect::<Vec<_>>().join("::");
    let outer_paths = code.replace(&format!("::{owner}::"), "::");
    is_dependency && names(&outer_paths, &format!("{qualified}::"))
}

#[test]
fn each_file_of_the_language_and_the_engines_is_in_a_table() {
    let parts = parts();
    let mut findings = Vec::new();
    for Source { file, .. } in sources() {
        let is_core = contains("src/language", &file) || contains("src/engines", &file);
        if is_core && part_of(&file, &parts).is_none() {
            findings.push(file);
        }
    }
    none("ARCHITECTURE.md says whether these files must be trusted", findings);
}

#[test]
fn the_sizes_of_the_trusted_code_are_right_within_a_tenth() {
    let parts = parts();
    let mut sizes = vec![0; parts.len()];
    for source in sources().iter().filter(|source| !source.file.ends_with("/tests.rs")) {
        if let Some(index) = part_of(&source.file, &parts) {
            sizes[index] += without_tests(&source.text).lines().count();
        }
    }

    let mut findings = Vec::new();
    for (part, size) in parts.iter().zip(sizes) {
        if part.lines.is_some_and(|stated| stated.abs_diff(size) > size / 10) {
            findings.push(format!("the row of {} has {size} lines", part.paths[0]));
        }
    }
    none("ARCHITECTURE.md states the size of the trusted code", findings);
}

#[test]
fn only_known_callers_use_code_that_is_not_trusted() {
    let parts = parts();
    let trusted = Vec::from_iter(sources().into_iter().filter(|it| is_trusted(&it.file, &parts)));
    let outside = parts.iter().filter(|part| part.lines.is_none()).flat_map(|part| &part.paths);

    let mut found = BTreeSet::new();
    for path in outside {
        for source in trusted.iter().filter(|source| uses(source, path)) {
            found.insert(format!("{} uses {path}", source.file));
        }
    }

    let mut known = BTreeSet::new();
    for (path, callers) in CALLERS {
        known.extend(callers.iter().map(|caller| format!("src/{caller}.rs uses src/{path}")));
    }
    none("trusted code has new dependencies", found.difference(&known).cloned().collect());
    none("these dependencies are gone", known.difference(&found).cloned().collect());
}

#[test]
fn only_trusted_code_says_that_a_goal_holds() {
    let parts = parts();
    let mut findings = Vec::new();
    for Source { file, text } in sources() {
        if CONCLUDING_CRATES.contains(&crate_of(&file)) && !is_trusted(&file, &parts) {
            let code = code_of(&text);
            let named = CONCLUSIONS.iter().filter(|mark| names(&code, mark));
            findings.extend(named.map(|mark| format!("{file} names {mark}")));
        }
    }
    none("guesses and advice reach no conclusions", findings);
}
