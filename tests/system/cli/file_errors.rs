//! Lets each call that reads or writes a file fail once. Each time, there must be a clear error,
//! and the user's files must be unchanged.

use super::checkpoints::order_recording;
use super::files::contents;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::{Output, Stdio};
use support::command::{binary, corpus, directory, file};
use support::repository::{read_text, write_file};
use support::seeds;

/// Commands that together contain all calls. `%` marks the files that a command writes.
const COMMANDS: [&str; 15] = [
    "check outer.ded --witness %runs.json -o %answer",
    "explore search.ded --max-states 300 --no-reduction --checkpoint %new.search",
    "explore search.ded --no-reduction --checkpoint %old.search",
    "prove outer.ded --witness %runs.json",
    "replay marriage.ded --schedule old.json",
    "coordinate marriage.ded --prices prices.toml -o %plan.ded",
    "flow graph.yaml",
    "fmt --write %wide.ded",
    "fmt --check wide.ded",
    "test tests",
    "classify inner/up.ded",
    "explore outer.ded --processes 1 --hostfile hosts --secret-file secret",
    "reproduce --artifacts artifacts --write",
    UNPACKING,
    LONG,
];

/// The commands that `make test` leaves out because they take seconds.
const SLOW: [&str; 2] = [UNPACKING, LONG];

/// The number of calls that only those commands make: two to unpack, and one to copy a search.
const CALLS_OF_SLOW_COMMANDS: usize = 3;

/// A command that unpacks the embedded artifacts, which are hundreds of files.
const UNPACKING: &str = "reproduce --list borders-2013";

/// A command that is long enough to save two searches in one file. Only calls that no earlier
/// command makes fail here.
const LONG: &str = "explore long.ded --no-reduction --max-states 150000 --checkpoint %long.search --checkpoint-every 0";

/// Creates the files that the commands need.
fn prepare(at: &Path) {
    std::fs::copy(corpus("papers/marriage.ded"), at.join("marriage.ded")).expect("copied");
    file(at, "outer.ded", "include \"marriage.ded\";");
    file(at, "search.ded", &order_recording(5));
    let items: String = (0..8).map(|x| format!("item(#s, m{x})@1;")).collect();
    let recording = "output before; nodes s, r; msg(#r, X)@async :- item(#s, X); got(X) :- msg(X); got(X)@next :- got(X);\
        old(X)@next :- got(X); before(X, Y) :- old(X), msg(Y), notin old(Y); before(X, Y)@next :- before(X, Y);";
    // A message that is sent forever makes the search start over.
    let pump = "again(#s)@async :- before(m0, m1), before(m1, m2);";
    file(at, "long.ded", &format!("{recording}{items}{pump}"));
    file(at, "prices.toml", "rounds = 10\n");
    file(at, "hosts", "localhost:1\n");
    file(at, "secret", "a secret of some length\n");
    file(at, "wide.ded", "p( a ) ;");
    file(at, "graph.yaml", "program: counter.ded\ncomponents:\n  Counter: { rules: [total] }\n");
    file(at, "counter.ded", "nodes s;\ntotal(X)@next :- seen(X);\nseen(#s, 1)@1;");
    std::fs::create_dir(at.join("inner")).expect("a directory");
    file(at, "inner/up.ded", "include \"../marriage.ded\";");
    std::fs::create_dir(at.join("tests")).expect("a directory");
    file(at, "tests/one.ded", "// expect: confluent\np(#a);\n");
    std::fs::create_dir_all(at.join("artifacts/one")).expect("a directory");
    let artifact = "paper = \"A paper\"\nread = \"paper\"\n[[row]]\nname = \"a\"\nkind = \"not-yet\"\nreason = \"b\"\n";
    file(at, "artifacts/one/published.toml", artifact);
    assert_eq!(run(at, "check marriage.ded --witness old.json", None).status.code(), Some(1));
    let cut =
        run(at, "explore search.ded --max-states 300 --no-reduction --checkpoint old.search", None);
    assert_eq!(cut.status.code(), Some(1), "{cut:?}");
    assert!(at.join("old.search").exists());
}

/// Runs a command. If `log` is given, writes all its calls to that file, and lets the call with the
/// given number fail.
fn run(at: &Path, command: &str, log: Option<(&Path, usize)>) -> Output {
    let mut binary = binary();
    binary.current_dir(at).args(command.replace('%', "").split(' ')).stdin(Stdio::null());
    if let Some((log, failing)) = log {
        let _ = std::fs::remove_file(log);
        binary.env("WATERSHED_FILE_LOG", log).env("WATERSHED_FILE_FAILURE", failing.to_string());
    }
    binary.output().expect("the binary runs")
}

/// Returns all places in the sources that call [`dedalus::files`], as `file:line`.
fn call_sites() -> BTreeSet<String> {
    let mut sites = BTreeSet::new();
    let mut open = vec![Path::new("src").to_path_buf()];
    while let Some(path) = open.pop() {
        // `tests/system/lsp.rs` tests the calls of the language server.
        if path.ends_with("src/apps/lsp") {
            continue;
        }
        if path.is_dir() {
            open.extend(
                std::fs::read_dir(path)
                    .expect("a directory")
                    .map(|entry| entry.expect("an entry").path()),
            );
            continue;
        }
        if path.extension().is_none_or(|extension| extension != "rs") || path.ends_with("tests.rs")
        {
            continue;
        }
        let text = read_text(&path);
        let code = text.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default();
        let calls = [
            "files::metadata(",
            "files::canonicalize(",
            "files::entries(",
            "files::create_directory(",
            "files::remove(",
            "files::replace(",
            "File::open(",
        ];
        for (number, line) in (1..).zip(code.lines()) {
            if calls.iter().any(|call| line.contains(call)) && !path.ends_with("files.rs") {
                sites.insert(format!("{}:{number}", path.display()));
            }
        }
    }
    sites
}

#[test]
fn every_call_fails_once_and_the_files_of_the_user_stay() {
    let log = directory();
    let log = log.path().join("calls");
    let mut made: BTreeSet<String> = BTreeSet::new();
    let (mut failures, mut wrong) = (0, Vec::new());
    let directory = directory();
    let at = directory.path();
    prepare(at);
    let before = contents(at);
    let restore = |files: &BTreeMap<_, _>| {
        contents(at).into_keys().for_each(|path| std::fs::remove_file(path).expect("removed"));
        files.iter().for_each(|(path, text)| write_file(path, text));
    };
    for command in
        COMMANDS.into_iter().filter(|command| seeds::is_full() || !SLOW.contains(command))
    {
        restore(&before);
        let whole = run(at, command, Some((&log, 0)));
        let after = contents(at);
        let calls: Vec<String> = read_text(&log).lines().map(str::to_string).collect();
        let written: Vec<_> =
            command.split(' ').filter_map(|word| word.strip_prefix('%')).collect();
        // In the sample, a call fails only in the first command that makes it, and in those that
        // rewrite files in place.
        let repeats = seeds::size(command.contains("--write"), command != LONG);
        let sites: BTreeSet<&String> =
            calls.iter().filter(|&site| repeats || !made.contains(site)).collect();
        for site in sites {
            // Test the first and the last call from each place.
            let first = calls.iter().position(|call| call == site);
            let last = calls.iter().rposition(|call| call == site);
            for failing in BTreeSet::from([first, last]).into_iter().flatten() {
                restore(&before);
                let output = run(at, command, Some((&log, failing + 1)));
                let errors = [&output.stderr[..], &output.stdout].concat();
                let errors = String::from_utf8_lossy(&errors).into_owned();
                let call = format!("`{command}`, call {} at {site}", failing + 1);
                let told = errors.contains("injected failure at")
                    && ["error[E", "warning[W", "error E"].iter().any(|mark| errors.contains(mark));
                let ended = |output: &Output| (output.status.code(), output.stdout.is_empty());
                if errors.contains("internal error") || !told && ended(&output) != ended(&whole) {
                    wrong
                        .push(format!("{call} gives no clear error: {:?} {errors}", output.status));
                }
                let now = contents(at);
                let is_output = |path: &Path| {
                    let name = path.file_name().expect("a name").to_string_lossy();
                    written.contains(&&*name) || name == "results.md"
                };
                let altered = now
                    .iter()
                    .filter(|&(path, text)| before.get(path) != Some(text) && !is_output(path));
                wrong.extend(
                    altered.map(|(path, _)| format!("{call} alters or leaves {}", path.display())),
                );
                let lost = before
                    .keys()
                    .filter(|&path| !now.contains_key(path) && after.contains_key(path));
                wrong.extend(lost.map(|path| format!("{call} deletes {}", path.display())));
                failures += 1;
            }
        }
        made.extend(calls);
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let missing: Vec<String> =
        call_sites().into_iter().filter(|site| !made.contains(site)).collect();
    assert!(
        missing.len() <= seeds::size(CALLS_OF_SLOW_COMMANDS, 0),
        "no command makes these calls: {missing:#?}"
    );
    println!("calls failed at {} places in the sources", made.len());
    assert!(failures > made.len(), "{failures} failures of {} calls", made.len());
}
