//! Checks the book in docs: it runs every command, reads every program, and follows every
//! link.
//!
//! The commands of a chapter run one after the other in their own directory. It contains the
//! project's programs and the files that the chapter shows. If the first line of a listing
//! names a file, such as `// kvs.ded`, the commands below it can use this file. With
//! `WATERSHED_BLESS=1`, the output is written into the chapters instead (docs/readme.sh).
//!
//! `classify` must accept every `dedalus` listing. A listing with a mark such as
//! `dedalus,refused=E0401` must be refused with these codes.

#![cfg(unix)]

use crate::markdown::{self, Block, Piece, links};
use rayon::prelude::*;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use support::command::{directory_with_programs, shell};
use support::golden::{assert_file, compare};
use support::repository::{read_text, root, write_file};
use support::seeds::is_full;

/// The chapters with definitions. Their listings are fragments and grammars, which cannot be run.
const DEFINITIONS: [&str; 5] =
    ["interface.md", "semantics.md", "lattices.md", "flow.md", "machines.md"];

/// The pages beside the book, which are about the project.
const OTHER_PAGES: [&str; 2] = ["SUMMARY.md", "CONTRIBUTING.md"];

fn source() -> PathBuf {
    root().join("docs")
}

/// Returns the chapters in the order of SUMMARY.md.
fn chapters() -> Vec<PathBuf> {
    let summary = read_text(source().join("SUMMARY.md"));
    let files = summary
        .lines()
        .flat_map(links::targets)
        .map(|file| source().join(file))
        .collect::<Vec<_>>();
    assert!(files.len() >= 8, "SUMMARY.md lists {} chapters", files.len());
    files
}

fn chapters_with_examples() -> Vec<PathBuf> {
    let mut chapters = chapters();
    chapters.retain(|chapter| !DEFINITIONS.iter().any(|name| chapter.ends_with(name)));
    chapters
}

fn blocks(page: &Path) -> Vec<Block> {
    let text = read_text(page);
    let blocks = markdown::pieces(&text).into_iter();
    blocks
        .filter_map(|piece| if let Piece::Block(block) = piece { Some(block) } else { None })
        .collect()
}

/// Checks that the diagrams of a chapter are those that its commands have drawn in `directory`.
fn compare_diagrams(chapter: &str, directory: &Path) {
    for link in chapter.lines().flat_map(links::targets) {
        if let Some(name) = link.strip_prefix("diagrams/") {
            let drawn = read_text(directory.join(name));
            assert_file(&source().join("diagrams").join(name), &drawn);
        }
    }
}

#[test]
#[ignore = "slow"]
fn chapters_show_what_their_commands_print() {
    let run = |chapter: PathBuf| {
        let written = read_text(&chapter);
        let directory = directory_with_programs();
        let (printed, commands) = markdown::run_all(&written, directory.path());
        compare_diagrams(&written, directory.path());
        (chapter, written, printed, commands)
    };
    let results: Vec<_> = chapters_with_examples().into_par_iter().map(run).collect();
    let (mut differences, mut commands) = (Vec::new(), 0);
    for (chapter, written, printed, run) in results {
        let silent = printed.lines().zip(printed.lines().skip(1)).find(|(line, next)| {
            line.starts_with("$ ") && (next.starts_with("$ ") || *next == "```")
        });
        assert!(
            silent.is_none(),
            "{}: a command that prints nothing: {silent:?}",
            chapter.display()
        );
        differences.extend(compare(&chapter, &written, &printed).err());
        commands += run;
    }
    assert!(commands >= 40, "the book shows {commands} commands");
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn programs_are_what_the_book_says_of_them() {
    let mut wrong = Vec::new();
    for chapter in chapters_with_examples() {
        let directory = directory_with_programs();
        for (number, block) in blocks(&chapter).into_iter().enumerate() {
            // The examples that the gallery includes have a test of their own.
            if block.language() != "dedalus" || block.text.starts_with("{{#include") {
                continue;
            }
            let name = block.file().map_or_else(|| format!("listing-{number}.ded"), str::to_string);
            write_file(directory.path().join(&name), &block.text);
            let (printed, exit) =
                shell(&format!("watershed classify --quiet {name}"), 0, directory.path());
            let refused = block
                .info
                .split(',')
                .filter_map(|word| word.strip_prefix("refused="))
                .collect::<BTreeSet<_>>();
            let codes = printed
                .lines()
                .filter_map(|line| line.strip_prefix("error[")?.split(']').next())
                .collect::<BTreeSet<_>>();
            if codes != refused || exit != if refused.is_empty() { 0 } else { 2 } {
                wrong.push(format!(
                    "{}: refused with {codes:?}, not {refused:?}:\n{}{printed}",
                    chapter.display(),
                    block.text
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn blocks_are_of_kinds_that_are_tested() {
    for chapter in chapters_with_examples() {
        let text = read_text(&chapter);
        let indented =
            text.lines().find(|line| line.starts_with(' ') && line.trim_start().starts_with("```"));
        assert!(indented.is_none(), "{}: blocks in lists are not run", chapter.display());
        let blocks = blocks(&chapter);
        let shown = blocks.iter().flat_map(Block::commands).collect::<BTreeSet<_>>();
        for block in &blocks {
            let page = chapter.display();
            match block.language() {
                "console" | "dedalus" | "toml" => {}
                "python" => {
                    assert!(block.file().is_some(), "{page}: a script that nothing can run")
                }
                "rust" => {
                    let tests = [
                        include_str!("../../src/library/watershed/tests/election.rs"),
                        include_str!("../../examples/drive/yrs/drive.rs"),
                    ];
                    assert!(
                        tests.iter().any(|test| test.contains(&block.text)),
                        "{page}: untested code"
                    );
                }
                // These blocks set up editors, which tests do not have.
                "lisp" | "lua" | "sh" => {
                    assert!(
                        !block.text.contains("watershed "),
                        "{page}: a command that nothing runs:\n{}",
                        block.text
                    )
                }
                // The steps of a workflow are commands that the chapter shows in a `console` block,
                // too.
                "yaml" => {
                    for step in block
                        .text
                        .lines()
                        .filter_map(|line| line.trim_start().strip_prefix("run: "))
                    {
                        let is_shown =
                            shown.iter().any(|command| command.split(';').next() == Some(step));
                        assert!(is_shown, "{page}: the step `{step}` is run nowhere");
                    }
                }
                // These blocks contain grammar.
                "text" => {
                    assert!(
                        !block.text.contains("watershed "),
                        "{page}: a command that nothing runs:\n{}",
                        block.text
                    )
                }
                other => panic!("{page}: nothing is known of blocks of `{other}`"),
            }
        }
    }
}

/// The heading of the tables that `benchmarks/peers/tlc.py` writes.
const BESIDE_TLC: &str = "| Model | Property; difference |";

/// Keeps one test from comparing the pages with figures while another rewrites them.
static FIGURES: std::sync::Mutex<()> = std::sync::Mutex::new(());

/// Returns the lines of the table whose first line starts with `heading`.
fn rows<'a>(page: &'a str, heading: &str) -> Vec<&'a str> {
    let table = page.lines().skip_while(|line| !line.starts_with(heading));
    let rows = table.take_while(|line| line.starts_with('|')).collect::<Vec<_>>();
    assert!(rows.len() > 2, "there are no figures below {heading}");
    rows
}

#[test]
fn figures_are_those_of_the_benchmarks() {
    let _pages = FIGURES.lock();
    let measured = read_text(root().join("benchmarks/README.md"));
    let chapter = read_text(source().join("comparison.md"));
    let readme = read_text(root().join("README.md"));
    for (page, heading) in
        [(&chapter, "| system | n | tool |"), (&chapter, BESIDE_TLC), (&readme, BESIDE_TLC)]
    {
        let measured = rows(&measured, heading);
        for row in rows(page, heading) {
            // A page may leave out the last columns.
            assert!(
                measured.iter().any(|full| full.starts_with(row)),
                "benchmarks/README.md lacks the row\n{row}"
            );
        }
    }
}

/// Searches again for a row of the table beside TLC, and returns its old and new text up to
/// Watershed's states. Skips rows without an answer, and those that took six seconds or more, or in
/// `make test` one second or more.
fn recount(row: &str) -> Option<(String, String)> {
    let cells = row.split(" | ").collect::<Vec<_>>();
    let [model, _, _, seconds, _, written, _, _, arguments] = cells[..] else {
        panic!("unexpected columns in {row}")
    };
    let max_seconds = if is_full() { 6.0 } else { 1.0 };
    if written == "no answer" || seconds.parse::<f64>().expect("seconds") >= max_seconds {
        return None;
    }
    let arguments = arguments.trim_matches(['`', ' ', '|']);
    let command =
        format!("watershed check {arguments} --no-theorems --threads 1 --format json 2> /dev/null");
    let (printed, exit) = shell(&command, 0, &root().join("benchmarks"));
    let answer: serde_json::Value = serde_json::from_str(&printed).expect("JSON");
    let is_expected = if model.contains("mutant") {
        answer["verdict"] == "violated"
    } else {
        exit == 0 && answer["basis"] == "explored"
    };
    assert!(is_expected, "no search gives the expected verdict on {arguments}:\n{printed}");
    let mut states = answer["statistics"]["states"].to_string();
    for at in (1..states.len()).rev().skip(2).step_by(3) {
        states.insert(at, ',');
    }
    let start = cells[..5].join(" | ");
    Some((format!("{start} | {written} |"), format!("{start} | {states} |")))
}

#[test]
fn state_counts_beside_tlc_are_current() {
    let pages = [root().join("benchmarks/README.md"), source().join("comparison.md")];
    let measured = read_text(&pages[0]);
    let counts =
        rows(&measured, BESIDE_TLC).into_par_iter().skip(2).filter_map(recount).collect::<Vec<_>>();
    assert!(counts.len() >= 3, "only {} rows were searched", counts.len());
    let _pages = FIGURES.lock();
    for page in pages {
        let written = read_text(&page);
        let current =
            counts.iter().fold(written.clone(), |text, (old, new)| text.replace(old, new));
        compare(&page, &written, &current).unwrap_or_else(|difference| panic!("{difference}"));
    }
}

#[test]
fn links_lead_somewhere() {
    let mut pages = chapters();
    pages.push(source().join("SUMMARY.md"));
    let mistakes = pages.iter().flat_map(|page| links::mistakes(page, root())).collect::<Vec<_>>();
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn every_chapter_is_in_the_summary() {
    let listed = chapters().into_iter().collect::<BTreeSet<_>>();
    for entry in fs::read_dir(source()).expect("docs") {
        let page = entry.expect("an entry").path();
        let is_chapter = page.extension().is_some_and(|extension| extension == "md")
            && !OTHER_PAGES.iter().any(|name| page.ends_with(name));
        assert!(
            !is_chapter || listed.contains(&page),
            "SUMMARY.md does not list {}",
            page.display()
        );
    }
}

#[test]
fn broken_pages_would_be_noticed() {
    let directory = directory_with_programs();
    let page = directory.path().join("page.md");
    let text = "# One, two\n\n[a](page.md#one-two) [b](#one) [c](none.md) [d](https://example.org/#x) `src/none.rs` `src/apps/cli/lib.rs`\n\n```text\n[e](none.md)\n```\n";
    write_file(&page, text);
    let mistakes = links::mistakes(&page, root());
    assert_eq!(mistakes.len(), 3, "{mistakes:?}");

    let page = "```dedalus\n// p.ded\noutput p;\np(#n) :- q(#n);\nq(#n, x);\n```\n\n```console\n$ watershed classify p.ded -q | head -n 1; test -f p.ded\nold\n$ echo $?\n```\n";
    let (printed, commands) = markdown::run_all(page, directory.path());
    assert_eq!(commands, 2);
    assert!(
        printed.contains("error[E0201]")
            && printed.contains("$ echo $?\n0\n")
            && !printed.contains("old"),
        "{printed}"
    );
}

#[test]
fn headings_are_named_as_mdbook_names_them() {
    assert_eq!(
        links::slug("3. Ultimate models and confluence [C, §2–3]"),
        "3-ultimate-models-and-confluence-c-23"
    );
    assert_eq!(links::slug("`check --why`"), "check---why");
}
