//! Answers as web pages (`--format html`). `tests/system/browser.rs` tests how they behave in a
//! browser.

use std::collections::BTreeSet;
use support::command::{corpus, directory, file_argument, path_argument, watershed};
use support::repository::read_text;

/// Checks a page: it has one style and no script, loads nothing, and its links lead to places on
/// the page.
fn check_page(page: &str) {
    assert!(page.starts_with("<!DOCTYPE html>"), "{}", &page[..60]);
    assert!(page.ends_with("</html>\n"));
    for once in ["<style>", "</style>", "<main>", "<h1"] {
        assert_eq!(page.matches(once).count(), 1, "{once}");
    }
    for never in
        ["<script", "<img", "<iframe", "<link", "http://", "https://", " style=", " onclick"]
    {
        let rest = page.replace("http://www.w3.org/2000/svg", "");
        assert!(!rest.contains(never), "{never}");
    }
    let values = |attribute: &str| -> Vec<String> {
        let mark = format!(" {attribute}=\"");
        page.split(&mark)
            .skip(1)
            .map(|rest| rest.split('"').next().unwrap_or_default().to_string())
            .collect()
    };
    let ids = values("id");
    let distinct: BTreeSet<&String> = ids.iter().collect();
    assert_eq!(ids.len(), distinct.len(), "a name stands twice");
    for link in values("href") {
        let target =
            link.strip_prefix('#').unwrap_or_else(|| panic!("{link} leads out of the page"));
        assert!(distinct.iter().any(|id| *id == target), "{link} leads nowhere");
    }
}

fn page(arguments: &[&str]) -> String {
    let run = watershed(&[arguments, &["--format", "html", "-q"]].concat());
    check_page(&run.stdout);
    run.stdout
}

#[test]
fn every_command_that_has_something_to_look_at_writes_a_page() {
    let marriage = corpus("papers/marriage.ded");
    let checked = page(&["check", &marriage]);
    for part in [
        "diffluent",
        "n1 ends with runaway",
        "n1 derives runaway",
        "watershed replay",
        "point of order",
    ] {
        assert!(checked.contains(part), "{part}");
    }
    assert!(page(&["explore", &marriage]).contains("2 ultimate models"));
    assert!(page(&["coordinate", &marriage]).contains("The program with the plan"));
    assert!(page(&["run", &marriage]).contains("permanently true at the end of this run"));
    let replayed = page(&[
        "replay",
        &marriage,
        "--schedule",
        "n1 loop: n1{i_do(#n1, bride), i_do(#n1, groom)}",
    ]);
    assert!(replayed.contains("reproduced"), "{replayed}");
    let violated = page(&["check", &corpus("commit/2pc-mutant-hasty.ded")]);
    assert!(
        violated.contains("<code>split</code> is reachable in ")
            && !violated.contains("points of order")
    );
    assert!(page(&["prove", &corpus("papers/overwrite-stamped.ded")]).contains("proved"));
    let confluent = page(&["check", &corpus("papers/dequeue-once.ded")]);
    assert!(
        !confluent.contains("Run B") && confluent.contains("✓"),
        "nothing to compare where it is confluent"
    );
    let faults = page(&["faults", &corpus("faults/best-effort.ded")]);
    assert!(faults.contains("lost in round 1") && faults.contains("Without faults"));
    let bound =
        page(&["explore", &corpus("paxos/takeover.ded"), "--no-reduction", "--max-states", "40"]);
    assert!(bound.contains("raise the limit"));
    let warned = page(&["explore", &corpus("papers/flip-flop.ded"), "--max-states", "1"]);
    assert!(warned.contains("W0701"), "warnings stand on the page");
}

#[test]
fn a_page_is_written_to_a_file_and_the_verdict_is_printed() {
    let at = directory();
    let path = &path_argument(at.path(), "page.html");
    let marriage = corpus("papers/marriage.ded");
    let run = watershed(&["check", &marriage, "--format", "html", "-o", path]);
    assert_eq!(run.code, Some(1));
    assert!(
        run.stdout.starts_with("diffluent: ")
            && run.stdout.ends_with(&format!("written to {path}\n")),
        "{}",
        run.stdout
    );
    check_page(&read_text(path));
    let run = watershed(&["coordinate", &marriage, "--format", "html", "-o", path]);
    assert_eq!(run.code, Some(0));
    assert!(run.stdout.starts_with("found: "), "{}", run.stdout);
    assert!(read_text(path).contains("watershed coordinate"));
    let nowhere = watershed(&["check", &marriage, "--format", "html", "-o", "/nowhere/page.html"]);
    assert_eq!(nowhere.code, Some(2));
}

#[test]
fn a_page_is_the_same_at_any_number_of_threads() {
    let of = |threads: &str| {
        let whole = page(&["explore", &corpus("paxos/duel.ded"), "--threads", threads]);
        // The last line contains the time and the memory, which differ in each run.
        whole.rsplit_once("<p class=\"note\">").expect("statistics").0.to_string()
    };
    assert_eq!(of("1"), of("3"));
}

#[test]
fn symbols_that_are_markup_stay_text() {
    let page = page(&["check", "tests/system/browser/scripted.ded"]);
    assert!(page.contains("&lt;script&gt;document.title='taken'&lt;/script&gt;"));
}

#[test]
fn a_report_of_thousands_of_states_is_small() {
    let takeover = corpus("paxos/takeover.ded");
    let report = page(&["explore", &takeover, "--no-reduction", "--max-states", "5000"]);
    assert!(
        report.contains(">5000<") || report.contains("5000 states"),
        "5,000 states were explored"
    );
    assert!(report.len() < 2_000_000, "{} bytes", report.len());
}

#[test]
fn a_page_of_three_hundred_rules_is_small() {
    let mut text = String::from("output r299;\nnodes n, m;\nr0(#n, a)@1;\n");
    for rule in 1..300 {
        let how = match rule % 3 {
            0 => format!("r{rule}(#Y, X)@async :- r{}(X), node(Y);\n", rule - 1),
            1 => format!("r{rule}(X)@next :- r{}(X), notin r{}(b);\n", rule - 1, rule / 2),
            _ => format!("r{rule}(X) :- r{}(X);\n", rule - 1),
        };
        text.push_str(&how);
    }
    let at = directory();
    let program = file_argument(at.path(), "long.ded", &text);
    let report = page(&["check", &program, "--max-states", "300"]);
    assert!(report.len() < 2_000_000, "{} bytes", report.len());
}

#[test]
fn only_the_start_of_a_very_long_run_is_shown() {
    let at = directory();
    let schedule = &file_argument(at.path(), "long.txt", &vec!["n1"; 3000].join(" ; "));
    let report = page(&["replay", &corpus("papers/marriage.ded"), "--schedule", schedule]);
    assert!(report.contains("leaves out 2200 more steps"), "the page says what it leaves out");
    assert!(report.len() < 2_000_000, "{} bytes", report.len());
}

#[test]
fn the_name_of_the_output_file_implies_the_format() {
    let directory = directory();
    let marriage = corpus("papers/marriage.ded");
    for (name, start) in
        [("page.html", "<!DOCTYPE html>"), ("runs.svg", "<?xml"), ("a.txt", "diffluent")]
    {
        let path = directory.path().join(name);
        watershed(&["check", &marriage, "-o", &path.display().to_string()]);
        let text = read_text(path);
        assert!(text.trim_start().starts_with(start), "{name}: {}", &text[..60]);
    }
}
