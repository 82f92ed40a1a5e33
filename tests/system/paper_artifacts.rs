//! Runs the rows of all artifacts again, and checks that the generated files are up to date. Rows
//! that are marked `slow` only run if `WATERSHED_SLOW` is set. `watershed reproduce` always runs
//! them.
//!
//! `make test` checks a sample: nearly all published results, and one in five of our own
//! expectations.

use dedalus::source::SourceMap;
use reproduce::reproduced::{ArtifactResults, markdown_row};
use reproduce::{
    Artifact, ArtifactRow, ClaimStatus, Executable, artifact_file_name, find_artifacts,
    read_artifact, run_figure, run_rows,
};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use support::repository::root;
use support::seeds::{is_full, sample};
use watershed::commands::reproduce::{ROW_COMMANDS, THREADED_COMMANDS};

/// The rows that the sample leaves out, because each takes seconds.
const SLOW: [&str; 5] = [
    "coordination for the cart",
    "learned, the log",
    "log takeover, mutant unchecked, `disagree` never",
    "order recording, n = 6",
    "order recording, n = 6, all found",
];

fn directory() -> PathBuf {
    root().join("paper-artifacts")
}

fn artifacts() -> Vec<Artifact> {
    let names = find_artifacts(&directory(), artifact_file_name(None)).expect("paper-artifacts");
    assert!(names.len() >= 5, "{names:?}");
    let read = |name: &String| {
        read_artifact(&directory(), name, None, ROW_COMMANDS, &mut SourceMap::new())
            .unwrap_or_else(|wrong| panic!("{name}: {wrong:#?}"))
    };
    names.iter().map(read).collect()
}

fn executable() -> Executable<'static> {
    static INTERRUPTED: AtomicBool = AtomicBool::new(false);
    Executable {
        file: Path::new(env!("CARGO_BIN_EXE_watershed")),
        threaded_commands: &[],
        timeout: Duration::from_secs(300),
        parallelism: 2,
        collects_evidence: false,
        interrupted: &INTERRUPTED,
    }
}

/// Returns the names of the rows to run.
fn chosen(artifact: &Artifact) -> Vec<String> {
    if std::env::var_os("WATERSHED_SLOW").is_some() {
        return artifact.rows.iter().map(|row| row.name.clone()).collect();
    }
    let (published, own): (Vec<&ArtifactRow>, Vec<&ArtifactRow>) =
        artifact.rows.iter().filter(|row| !row.slow).partition(|row| row.is_published());
    let names = published.into_iter().chain(sample(own, 5)).map(|row| row.name.clone());
    names.filter(|name| is_full() || !SLOW.contains(&name.as_str())).collect()
}

#[test]
#[ignore = "slow"]
fn every_row_stands_as_results_say() {
    let artifacts = artifacts();
    for name in SLOW {
        assert!(
            artifacts.iter().flat_map(|artifact| &artifact.rows).any(|row| row.name == name),
            "no row `{name}`"
        );
    }
    let executable = executable();
    let mut wrong = Vec::new();
    for artifact in artifacts {
        let chosen = chosen(&artifact);
        let kept = std::fs::read_to_string(artifact.folder.join("results.md")).unwrap_or_default();
        let judged = run_rows(&artifact, &executable, |row| chosen.contains(&row.name))
            .expect("all commands can be run");
        for (row, judged) in artifact.rows.iter().zip(&judged) {
            let Some(judged) = judged else { continue };
            let about = format!("{}, {}", artifact.name, row.name);
            if judged.status == ClaimStatus::Disagree {
                wrong.push(format!("{about}: {:?} {}", judged.here, judged.reason));
            }
            if row.is_published() && !kept.contains(&markdown_row(row, judged)) {
                wrong
                    .push(format!("{about}: results.md has no line {}", markdown_row(row, judged)));
            }
        }
        // `results.md` has only the published rows.
        let is_complete = artifact
            .rows
            .iter()
            .zip(&judged)
            .all(|(row, judged)| judged.is_some() || !row.is_published());
        let reproduced = ArtifactResults { artifact, results: judged };
        for (file, text) in
            reproduced.files().into_iter().filter(|&(file, _)| is_complete || file != "results.md")
        {
            let found = std::fs::read_to_string(reproduced.artifact.folder.join(file)).ok();
            if found != text.clone().ok() || text.is_err() {
                let name = &reproduced.artifact.name;
                wrong.push(format!(
                    "{name}/{file}: `watershed reproduce {name} --own --write` writes it anew"
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_published_result_has_a_place_and_counts_once() {
    for artifact in artifacts() {
        let (mut claims, mut questions) = (BTreeSet::new(), BTreeSet::new());
        for row in artifact.rows.iter().filter(|row| row.is_published()) {
            assert!(!row.place.is_empty() && !row.claim.is_empty(), "`{}` cites nothing", row.name);
            let is_new = claims.insert((&row.place, &row.claim))
                && questions.insert((&row.command, &row.pointer));
            assert!(is_new, "`{}` repeats another row of {}", row.name, artifact.name);
        }
    }
}

#[test]
fn the_points_of_a_published_curve_count_once() {
    for artifact in artifacts() {
        for chart in &artifact.charts {
            let plotted: BTreeSet<&str> = chart.row_names().collect();
            let published = artifact.rows.iter().filter(|row| row.is_published());
            let points = published.filter(|row| plotted.contains(row.name.as_str()));
            let results: BTreeSet<&str> = points.map(ArtifactRow::result_name).collect();
            assert!(results.len() <= 1, "{}: {results:?}", chart.title);
        }
    }
}

#[test]
fn the_citation_names_this_version() {
    assert!(include_str!("../../docs/CITATION.cff").contains(concat!(
        "\nversion: ",
        env!("CARGO_PKG_VERSION"),
        "\n"
    )));
}

#[test]
fn every_artifact_says_what_it_is() {
    for artifact in artifacts() {
        let readme = std::fs::read_to_string(artifact.folder.join("README.md")).unwrap_or_default();
        assert!(readme.starts_with("# "), "{} has no README.md", artifact.name);
        for figure in &artifact.figures {
            let kept =
                std::fs::read_to_string(artifact.folder.join(&figure.file)).unwrap_or_default();
            let drawn = run_figure(&artifact.folder, &figure.command, &executable());
            assert!(
                drawn.as_ref() == Ok(&kept),
                "{}/{} is not what is drawn",
                artifact.name,
                figure.file
            );
        }
    }
}

#[test]
fn the_commands_of_rows_have_the_options_that_are_added_to_them() {
    let tool = cli::commands::command();
    for name in ROW_COMMANDS {
        let command = tool.find_subcommand(name).expect("a command");
        let has = |option| command.get_arguments().any(|it| it.get_long() == Some(option));
        assert!(has("format"), "{name}");
        assert_eq!(has("threads"), THREADED_COMMANDS.contains(name), "{name}");
    }
}
