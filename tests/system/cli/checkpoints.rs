//! `--checkpoint`: searches that are killed, interrupted or stopped by a limit, and then resumed.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};
use support::command::{
    binary, corpus, directory, file, file_argument, path_argument, signal_after, watershed,
};
use support::repository::{read_text, write_file};
use support::seeds;

/// Returns a program that records the order in which messages arrive. The messages are symmetric,
/// so the search renames states.
pub(super) fn order_recording(messages: usize) -> String {
    let mut text = "m(#S, X)@async :- go(#C, S, X); seen(X) :- m(X); seen(X)@next :- seen(X);\
        before(X, Y) :- seen(X), all(Y), notin seen(Y); before(X, Y)@next :- before(X, Y); output before; up(#s);"
        .to_string();
    (1..=messages).for_each(|x| text.push_str(&format!("go(#c, s, x{x})@1; all(#s, x{x});")));
    text
}

/// Symmetric nodes announce themselves, and each node remembers the first announcement that it
/// receives.
const ALIKE: &str = "m(#M, N)@async :- up(#N), all(#N, M); first(X)@next :- m(X), notin heard(); heard()@next :- m(X);\
    heard()@next :- heard(); first(X)@next :- first(X); output first; up(#a)@1; up(#b)@1; up(#c)@1;\
    all(#a, a); all(#a, b); all(#a, c); all(#b, a); all(#b, b); all(#b, c); all(#c, a); all(#c, b); all(#c, c);";

/// Counters whose values cannot be grounded. One node counts, and another node sends its count.
const COUNTERS: &str = "s(#X, N + 1)@next :- s(#X, N), N < 3; s(#a, 0)@1; s(#b, 0)@1; t(#a, N)@async :- s(#b, N);\
    t(#X, N)@next :- t(#X, N); u(#b, N)@async :- t(#a, N); output t;";

/// A message is pumped, so several searches are needed.
const RESENT: &str = "p(#a)@1; p(#a)@next :- p(#a); m(#b)@async :- p(#a); n(#a)@async :- m(#b); q(#a) :- n(#a), n(#a);\
    q(#b) :- m(#b); r(#a)@next :- n(#a), notin r(#a); output q, r;";

/// Returns the answer without the figures that differ in each run.
fn answer(stdout: &str) -> serde_json::Value {
    let mut answer: serde_json::Value = serde_json::from_str(stdout).expect("JSON");
    for figure in ["wall_seconds", "peak_bytes"] {
        answer["statistics"].as_object_mut().expect("statistics").remove(figure);
    }
    answer
}

/// Kills a process after some time, unless it ends earlier.
fn kill_after(child: &mut Child, time: Duration) {
    let start = Instant::now();
    while start.elapsed() < time && child.try_wait().expect("a child").is_none() {
        std::thread::sleep(Duration::from_millis(2));
    }
    child.kill().expect("killed or ended");
}

#[test]
#[ignore = "slow"]
fn a_search_that_is_killed_goes_on_to_the_same_answer() {
    let directory = directory();
    let checkpoint = path_argument(directory.path(), "kept");
    let mut kills = 0;
    let programs = [
        ("order", order_recording(7), 250u64),
        ("alike", ALIKE.to_string(), 10),
        ("counters", COUNTERS.to_string(), 30),
        ("resent", RESENT.to_string(), 5),
    ];
    for (number, (name, text, wait)) in programs.into_iter().enumerate() {
        let program = file_argument(directory.path(), &format!("{name}.ded"), &text);
        // The sample has every second pair of a program and its reductions.
        let choices = [
            &["--no-reduction"][..],
            &[],
            &["--without", "eager-steps,dead-messages,persistent-sets,independent-keys,staging"],
        ];
        for reductions in seeds::sample(choices.into_iter().skip(seeds::size(number % 2, 0)), 2) {
            let whole = [&["explore", &program, "--format", "json"], reductions].concat();
            let expected = watershed(&whole);
            let kept =
                [&whole[..], &["--checkpoint", &checkpoint, "--checkpoint-every", "0"]].concat();
            for round in 1..=seeds::size(2usize, 3) {
                let mut child = binary()
                    .args(&kept)
                    .args(["--threads", ["1", "2"][round % 2]])
                    .stdout(Stdio::null())
                    .stderr(Stdio::null())
                    .spawn()
                    .expect("a process");
                kill_after(
                    &mut child,
                    Duration::from_millis(seeds::size(1u64, 2) * wait * round as u64),
                );
                kills += usize::from(!child.wait().expect("ended").success());
            }
            let resumed = watershed(&kept);
            assert_eq!(
                (resumed.code, answer(&resumed.stdout)),
                (expected.code, answer(&expected.stdout)),
                "{name}"
            );
            assert!(
                !std::path::Path::new(&checkpoint).exists(),
                "a finished search leaves no file"
            );
        }
    }
    assert!(kills >= 3, "{kills} were killed before they ended");
}

#[test]
fn a_search_that_is_cut_goes_on_with_more() {
    let directory = directory();
    let checkpoint = path_argument(directory.path(), "kept");
    let program = file_argument(directory.path(), "order.ded", &order_recording(7));
    let ask = ["explore", &program, "--format", "json", "--no-reduction"];
    let expected = watershed(&ask);
    let kept = [&ask[..], &["--checkpoint", &checkpoint, "--checkpoint-every", "0"]].concat();
    for (option, value) in [
        ("--max-states", "20000"),
        ("--max-transitions", "90000"),
        ("--max-states", "60000"),
        ("--timeout", "1"),
    ] {
        let cut = watershed(&[&kept[..], &[option, value]].concat());
        if option != "--timeout" {
            assert_eq!(
                answer(&cut.stdout),
                answer(&watershed(&[&ask[..], &[option, value]].concat()).stdout)
            );
            assert!(std::path::Path::new(&checkpoint).exists());
        }
    }
    let resumed = watershed(&kept);
    assert_eq!((resumed.code, answer(&resumed.stdout)), (expected.code, answer(&expected.stdout)));
}

/// `check` ends a large search as soon as it has the answer. It must do so with a checkpoint too.
#[test]
fn check_ends_early_with_a_checkpoint() {
    let directory = directory();
    let checkpoint = directory.path().join("kept");
    let named = checkpoint.display().to_string();
    let race = order_recording(9);
    let with_invariant = format!("{race} never lost; lost() :- seen(X), notin all(X);");
    for (text, cuts) in
        seeds::sample([(race, ["10000", "50000"]), (with_invariant, ["1000", "50000"])], 2)
    {
        let program = file_argument(directory.path(), "order.ded", &text);
        let ask = ["check", &program, "--format", "json", "--no-reduction"];
        let expected = answer(&watershed(&ask).stdout);
        assert_eq!(
            (&expected["verdict"], &expected["basis"]),
            (&"diffluent".into(), &"runs".into())
        );
        let kept = [&ask[..], &["--checkpoint", &named]].concat();
        for transitions in cuts {
            watershed(&[&kept[..], &["--max-transitions", transitions]].concat());
            assert!(checkpoint.exists(), "a limit of {transitions} transitions leaves nothing");
        }
        assert_eq!(answer(&watershed(&kept).stdout), expected);
        assert!(!checkpoint.exists(), "a complete answer leaves no file");
    }
}

#[test]
fn checkpoints_of_other_questions_are_refused() {
    let directory = directory();
    let checkpoint = path_argument(directory.path(), "kept");
    let program = file_argument(directory.path(), "order.ded", &order_recording(7));
    let other = file_argument(directory.path(), "other.ded", &order_recording(6));
    let keep = ["--no-reduction", "--checkpoint", &checkpoint, "--checkpoint-every", "0"];
    let cut = watershed(&[&["explore", &program, "--max-states", "50000"], &keep[..]].concat());
    assert_eq!(cut.code, Some(1), "{cut:#?}");
    let whole = std::fs::read(&checkpoint).expect("a checkpoint");
    let refused = |arguments: &[&str]| {
        let output = watershed(&[arguments, &["--checkpoint", &checkpoint]].concat());
        assert_eq!(output.code, Some(2), "{arguments:?}: {output:#?}");
        assert!(output.stderr.contains("E0630"), "{}", output.stderr);
        assert!(output.stdout.is_empty());
    };
    refused(&["explore", &other, "--no-reduction"]);
    refused(&["explore", &program]);
    refused(&["check", &program, "--no-reduction"]);
    refused(&["explore", &program, "--no-reduction", "--max-facts", "77"]);
    for at in [0, 9, 30, whole.len() / 2, whole.len() - 1] {
        let mut damaged = whole.clone();
        damaged[at] ^= 64;
        write_file(&checkpoint, damaged);
        refused(&["explore", &program, "--no-reduction"]);
    }
    write_file(&checkpoint, &whole[..whole.len() - 1]);
    refused(&["explore", &program, "--no-reduction"]);
    write_file(&checkpoint, "");
    refused(&["explore", &program, "--no-reduction"]);
}

#[test]
fn a_file_that_cannot_be_written_costs_the_checkpoint_only() {
    let duel = corpus("paxos/duel.ded");
    let nowhere = ["--checkpoint", "no/such/directory/kept", "--checkpoint-every", "0"];
    let output = watershed(&[&["check", &duel, "--quiet"], &nowhere[..]].concat());
    assert_eq!(output.code, watershed(&["check", &duel]).code, "{output:#?}");
    assert!(output.stderr.contains("W0630"), "{}", output.stderr);
}

/// These searches stop before the first regular checkpoint. Some stop before any state is expanded.
#[test]
fn a_search_that_is_cut_early_leaves_a_file() {
    let directory = directory();
    let checkpoint = directory.path().join("kept");
    let named = checkpoint.display().to_string();
    let program = file_argument(directory.path(), "order.ded", &order_recording(6));
    let ask = ["explore", &program, "--format", "json", "--no-reduction"];
    let expected = watershed(&ask);
    for (option, value) in [
        ("--max-states", "1"),
        ("--max-states", "40"),
        ("--max-states", "3000"),
        ("--max-transitions", "500"),
        ("--timeout", "0"),
    ] {
        let cut = watershed(&[&ask[..], &["--checkpoint", &named, option, value]].concat());
        assert!(matches!(cut.code, Some(1 | 3)), "{option} {value}: {cut:#?}");
        assert!(checkpoint.exists(), "{option} {value} leaves nothing");
        let resumed = watershed(&[&ask[..], &["--checkpoint", &named]].concat());
        assert_eq!(
            (resumed.code, answer(&resumed.stdout)),
            (expected.code, answer(&expected.stdout)),
            "{option}"
        );
        assert!(!checkpoint.exists(), "a finished search leaves no file");
    }
}

#[test]
#[ignore = "slow"]
fn a_search_that_runs_out_of_memory_resumes_with_more() {
    let directory = directory();
    let checkpoint = directory.path().join("kept");
    let named = checkpoint.display().to_string();
    let program = file_argument(directory.path(), "order.ded", &order_recording(8));
    let ask = ["explore", &program, "--format=json", "--no-reduction", "--max-states=300000"];

    let cut = watershed(&[&ask[..], &["--checkpoint", &named, "--max-memory=64MiB"]].concat());
    assert!(cut.json()["statistics"]["states"].as_u64() < Some(300_000), "{cut:#?}");
    assert!(checkpoint.exists());

    let resumed = watershed(&[&ask[..], &["--checkpoint", &named]].concat());
    assert_eq!(answer(&resumed.stdout), answer(&watershed(&ask).stdout));
}

/// An infinite search is interrupted before the first regular checkpoint. It still leaves a file,
/// from which it can resume.
#[test]
fn a_search_that_is_interrupted_leaves_a_file() {
    let directory = directory();
    let checkpoint = directory.path().join("kept");
    let named = checkpoint.display().to_string();
    // This search never starts over, so its states only grow, whenever the signal comes.
    let endless = "s(#X, N + 1)@next :- s(#X, N); s(#a, 0)@1;";
    let program = file_argument(directory.path(), "endless.ded", endless);
    let ask = ["explore", &program, "--no-reduction", "--checkpoint", &named, "--format", "json"];
    let child =
        binary().args(ask).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("a process");
    signal_after(&child, "-INT", Duration::from_millis(400));
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(130), "{output:#?}");
    assert!(checkpoint.exists(), "nothing is left");
    let before = answer(&String::from_utf8(output.stdout).expect("UTF-8"));
    let resumed = watershed(&[&ask[..], &["--max-states", "1"]].concat());
    assert_eq!(resumed.code, Some(3), "{resumed:#?}");
    let states =
        |answer: &serde_json::Value| answer["statistics"]["states"].as_u64().expect("a number");
    let (found, kept) = (states(&before), states(&answer(&resumed.stdout)));
    assert!(kept > 1 && kept <= found, "{kept} of {found} states are kept");
}

/// A limit may stop the answer after the search, while the models are listed. Then the file must
/// stay.
#[test]
fn a_file_is_deleted_only_when_the_answer_is_complete() {
    let directory = directory();
    let checkpoint = directory.path().join("kept");
    let named = checkpoint.display().to_string();
    let program = file_argument(directory.path(), "order.ded", &order_recording(6));
    let every_model = ["--max-models", "5000", "--format", "json"];
    let ask = [&["explore", &program, "--no-reduction", "--checkpoint", &named], &every_model[..]]
        .concat();
    let mut incomplete = 0;
    for hundredths in (3..60).step_by(4) {
        let timeout = format!("0.{hundredths:02}");
        let cut =
            watershed(&[&ask[..], &["--checkpoint-every", "0", "--timeout", &timeout]].concat());
        let found = answer(&cut.stdout);
        if found["models_complete"].is_null() || found["statistics"]["states"] == 0 {
            // The machine was so busy that the time limit was reached during the search.
            continue;
        }
        let complete = found["models_complete"] == true;
        assert!(complete || checkpoint.exists(), "--timeout {timeout}: {}", cut.stdout);
        incomplete += usize::from(!complete);
        let _ = std::fs::remove_file(&checkpoint);
        if incomplete == 2 && !seeds::is_full() {
            break;
        }
    }
    assert!(incomplete > 0, "every answer was complete");
    assert_eq!(answer(&watershed(&ask).stdout)["models_complete"], true);
    assert!(!checkpoint.exists(), "a finished search leaves no file");
}

#[cfg(unix)]
#[test]
fn a_checkpoint_is_not_written_through_a_link_beside_it() {
    let directory = directory();
    let at = directory.path();
    let mine = file(at, "mine", "not yours");
    for name in ["kept.part", "kept.tmp", "kept~"] {
        std::os::unix::fs::symlink(&mine, at.join(name)).expect("a link");
    }
    let program = file_argument(at, "order.ded", &order_recording(6));
    let named = path_argument(at, "kept");
    let cut = watershed(&[
        "explore",
        &program,
        "--no-reduction",
        "--max-states",
        "3000",
        "--checkpoint",
        &named,
    ]);
    assert!(cut.code == Some(1) && at.join("kept").exists(), "{cut:#?}");
    assert_eq!(read_text(&mine), "not yours");
}

#[test]
fn a_resumed_search_deletes_the_half_written_checkpoints_of_killed_ones() {
    let directory = directory();
    let at = directory.path();
    let program = file_argument(at, "order.ded", &order_recording(6));
    let named = path_argument(at, "kept");
    let search =
        ["explore", &program, "--no-reduction", "--max-states", "3000", "--checkpoint", &named];
    watershed(&search);

    let left_behind = ["kept.watershed-4711-0.part", "kept.watershed-12-1.part"]
        .map(|name| file(at, name, "half"));
    let others = [
        "kept.part",
        "kept.2024-10.part",
        "kept2.watershed-4711-0.part",
        "kept.watershed-4711-0.part.txt",
    ]
    .map(|name| file(at, name, "mine"));
    watershed(&search);
    assert!(!left_behind.iter().any(|path| path.exists()));
    assert!(others.iter().all(|path| path.exists()) && at.join("kept").exists());
}

/// The hash of the executable identifies a build. One additional byte makes it another build of the
/// same version.
#[test]
fn another_build_does_not_resume() {
    let directory = directory();
    let at = directory.path();
    let program = file_argument(at, "order.ded", &order_recording(6));
    let named = path_argument(at, "kept");
    let ask =
        ["explore", &program, "--no-reduction", "--max-states", "3000", "--checkpoint", &named];
    assert_eq!(watershed(&ask).code, Some(1));
    let other = at.join("watershed");
    // A child process writes the copy. If this one did, a process that another test starts could
    // inherit the open file, and executing the copy would fail with "Text file busy".
    let mut copy = std::process::Command::new("sh");
    copy.args(["-c", r#"cp "$0" "$1" && echo >> "$1""#, env!("CARGO_BIN_EXE_watershed")]);
    assert!(copy.arg(&other).status().expect("a shell").success());
    let output = std::process::Command::new(&other).args(ask).output().expect("it runs");
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.code() == Some(2) && errors.contains("another build"), "{output:?}");
    assert_eq!(watershed(&ask).code, Some(1));
}
