//! `reproduce` on small artifacts: the status of rows, exit codes, refused descriptions, and
//! written files.

use super::schemas::{errors, strict};
use serde_json::Value;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use support::command::{Output, binary, directory, signal_after, watershed};
use support::repository::{read_text, write_file};

const DIFFLUENT: &str =
    "nodes n; g(#n); m(#n)@async :- g(#n); h(#n)@async :- g(#n); seen() :- m(), h(); output seen;";
const CONFLUENT: &str = "nodes n; q(#n, 1); p(X) :- q(X);";

/// Creates a directory with the artifact `small`, which has these rows and two programs.
fn artifact(rows: &str) -> tempfile::TempDir {
    let all = directory();
    let folder = all.path().join("small");
    std::fs::create_dir(&folder).expect("a folder");
    write_file(folder.join("diffluent.ded"), DIFFLUENT);
    write_file(folder.join("confluent.ded"), CONFLUENT);
    write_file(
        folder.join("published.toml"),
        format!("paper = \"A paper\"\nread = \"paper\"\n{rows}"),
    );
    all
}

fn reproduce(all: &Path, more: &[&str]) -> Output {
    watershed(&[&["reproduce", "--artifacts", &all.display().to_string()], more].concat())
}

const AGREE: &str = "[[row]]\nname = \"join\"\npublished = \"diffluent\"\ncommand = [\"check\", \"diffluent.ded\"]\nexit = 1\n";

#[test]
fn rows_that_agree_are_a_yes() {
    let all = artifact(AGREE);
    let output = reproduce(all.path(), &[]);
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(
        output.stdout.contains("agree: 1 of 1 results from a paper's text agree\n"),
        "{}",
        output.stdout
    );
    // There is no `results.md`, and a warning says so.
    assert!(
        output.stderr.contains("W1501") && !all.path().join("small/results.md").exists(),
        "{}",
        output.stderr
    );
    let advice = format!("reproduce small --artifacts {} --write", all.path().display());
    assert!(output.stderr.contains(&advice), "{output:?}");
    let json = reproduce(all.path(), &["--format", "json"]).json();
    let row = &json["artifacts"][0]["rows"][0];
    assert_eq!(
        (&json["verdict"], &row["status"], &row["here"]),
        (&"agree".into(), &"agree".into(), &"diffluent".into())
    );
}

#[test]
fn a_row_that_disagrees_is_a_no_even_beside_one_that_is_missing() {
    let all = artifact(
        "[[row]]\nname = \"wrong\"\npublished = \"diffluent\"\ncommand = [\"check\", \"confluent.ded\"]\n\
         [[row]]\nname = \"later\"\nkind = \"not-yet\"\nreason = \"lattices\"\n",
    );
    let output = reproduce(all.path(), &[]);
    assert_eq!(output.code, Some(1), "{output:?}");
    for part in [
        "expected diffluent",
        "disagree: 0 of 2 results from a paper's text agree (not yet: 1, disagree: 1)",
        "lattices",
    ] {
        assert!(output.stdout.contains(part), "{part} is not in\n{}", output.stdout);
    }
}

/// A difference changes the verdict, whereas what is not comparable stays out of the total.
#[test]
fn a_difference_is_listed_and_counted() {
    for (kind, total) in [
        ("differs", "\nmixed: 1 of 2 results from a paper's text agree (differs: 1)"),
        ("beside", "\nagree: 1 of 1 results from a paper's text agree; 1 more not comparable"),
    ] {
        let all = artifact(&format!(
            "{AGREE}[[row]]\nname = \"outlier\"\nkind = \"{kind}\"\npublished = \"diffluent\"\nhere = \"confluent\"\n\
             note = \"why\"\ncommand = [\"check\", \"confluent.ded\"]\n"
        ));
        let output = reproduce(all.path(), &[]);
        assert_eq!(output.code, Some(0), "{output:?}");
        assert!(output.stdout.contains(total) && output.stdout.contains("outlier"), "{output:?}");
    }
}

#[test]
fn a_figure_counts_once_with_its_worst_status() {
    let point = |name: &str| AGREE.replace("join", name) + "part_of = 'curve'\n";
    let wrong = point("b").replace("diffluent.ded", "confluent.ded");
    let beside = point("b") + "kind = 'beside'\nhere = 'diffluent'\n";
    for (second, headline) in [
        (point("b"), "agree: 1 of 1 results from a paper's text agree\n"),
        (beside, "agree: 1 of 1 results from a paper's text agree\n"),
        (wrong, "disagree: 0 of 1 results from a paper's text agree (disagree: 1)\n"),
    ] {
        let all = artifact(&[point("a"), second, point("c")].concat());
        assert_eq!(reproduce(all.path(), &["-q"]).stdout, headline);
    }
}

/// A claim in prose is in no total, whatever its answer, but a wrong answer still fails.
#[test]
fn claims_in_prose_are_listed_but_not_counted() {
    let prose = AGREE.replace("join", "sentence") + "prose = true\n";
    let wrong = prose.replace("diffluent.ded", "confluent.ded");
    let one = "1 of 1 results from a paper's text agree; 1 claim in prose not counted";
    let none = "agree: no results to count; 1 claim in prose not counted";
    for (rows, status, headline) in [
        (format!("{prose}{AGREE}"), "illustration", format!("agree: {one}")),
        (format!("{wrong}{AGREE}"), "disagree (prose)", format!("disagree: {one} (disagree: 1)")),
        (format!("{prose}part_of = 'join'\n{AGREE}"), "illustration", none.to_string()),
    ] {
        let text = reproduce(artifact(&rows).path(), &[]).stdout;
        assert!(text.lines().any(|line| line == headline), "{text}");
        let is_listed = |line: &str| line.contains("sentence") && line.ends_with(status);
        assert!(text.lines().any(is_listed), "{text}");
    }
}

#[test]
fn a_row_says_whose_program_it_runs_and_whether_we_adjusted_it() {
    let listing = AGREE.replace("join", "listing") + "program = 'transcribed'\n";
    let all = artifact(&format!("{listing}{AGREE}adjusted = 'an exemption'\n"));
    for format in ["text", "html"] {
        let output = reproduce(all.path(), &["--format", format]).stdout;
        for part in [
            "their listing",
            "our model, adjusted",
            "join (agree, adjusted): an exemption",
            "text agree, 1 with an adjusted model",
        ] {
            assert!(output.contains(part), "{part}: {output}");
        }
    }

    let json = reproduce(all.path(), &["--format", "json"]).json();
    let rows = &json["artifacts"][0]["rows"];
    assert_eq!([&rows[0]["program"], &rows[1]["program"]], ["transcribed", "ours"]);
    assert_eq!(rows[1]["adjusted"], "an exemption");
    assert_eq!(json["totals"][0]["adjusted"], 1);
}

#[test]
fn the_page_folds_away_what_is_not_comparable() {
    let beside = AGREE.replace("join", "speed") + "kind = 'beside'\nhere = 'diffluent'\n";
    let all = artifact(&format!("{beside}note = 'another machine'\n{AGREE}"));
    let page = reproduce(all.path(), &["--format", "html"]).stdout;

    let (open, rest) = page.split_once("<details>").expect("a folded part");
    let (folded, _) = rest.split_once("</details>").expect("its end");
    assert!(open.contains("join") && !open.contains("speed"), "{open}");
    assert!(folded.contains("speed") && folded.contains("another machine"), "{folded}");
}

/// A chart with two published points and one of ours.
const CURVE: &str = "
    [[row]]
    name = 'point'
    published = 'p(#n, 1)'
    command = ['explore', 'confluent.ded', '--compare', 'p']
    value = '/certain'

    [[chart]]
    file = 'curve.svg'
    title = '<script>'
    x = '<script>'
    y = 'facts'
    series = [{ name = '<script>', published = [[1, 1], [2, 5]], rows = [[1, 'point']] }]
";

#[test]
fn the_page_plots_published_curves_beside_ours() {
    let without_published = CURVE.replace("published = [[1, 1], [2, 5]], ", "");
    for (description, points) in [(CURVE, 3), (&without_published, 0)] {
        let page = reproduce(artifact(description).path(), &["--format", "html"]).stdout;
        assert!(page.starts_with("<!DOCTYPE") && !page.contains("<script"), "{page}");
        assert_eq!(page.matches("<circle").count(), points, "{page}");
    }
}

#[test]
fn the_page_shows_no_file_that_a_command_may_not_read() {
    let all = artifact("[[row]]\nname = 'r'\npublished = 'x'\ncommand = ['flow', 'graph.yaml']");
    write_file(all.path().join("private"), "SECRET");
    write_file(all.path().join("small/graph.yaml"), "program: ../private");

    let output = reproduce(all.path(), &["--format", "html"]);
    assert!(output.stderr.contains("E0612"), "{output:?}");
    assert!(!format!("{output:?}").contains("SECRET"), "{output:?}");
}

#[test]
fn the_page_links_each_result_to_its_program_and_answer() {
    let page = reproduce(artifact(AGREE).path(), &["--format", "html"]).stdout;
    assert!(page.contains("<main><section id=\"summary\">"), "{page}");
    for (anchor, content) in [
        ("paper-small", "A paper."),
        ("answer-small-0", "\ndiffluent: "),
        ("program-small-0", DIFFLUENT),
    ] {
        let (before, after) = page.split_once(&format!("id=\"{anchor}\"")).expect("a target");
        assert!(before.contains(&format!("href=\"#{anchor}\"")), "{anchor}: {page}");
        assert!(after.contains(content), "{anchor}: {page}");
    }
}

#[test]
fn results_cite_their_source_and_the_version() {
    let all = artifact(&format!(
        "source = \"preprint\"\n{AGREE}{}source = \"data\"\n",
        AGREE.replace("join", "other")
    ));
    assert!(reproduce(all.path(), &[]).stdout.contains("From a paper's text: data; preprint."));
    let json = reproduce(all.path(), &["--format", "json"]).json();
    let rows = &json["artifacts"][0]["rows"];
    assert_eq!([&rows[0]["source"], &rows[1]["source"]], ["preprint", "data"]);
    assert_eq!(json["version"], env!("CARGO_PKG_VERSION"));
}

#[test]
fn missing_results_are_inconclusive() {
    let schema = strict("reproduce");
    let later = "[[row]]\nname = \"later\"\nkind = \"not-yet\"\nreason = \"lattices\"\n";
    for (rows, code, verdict) in [(later, 3, "not-yet"), (&format!("{AGREE}{later}"), 3, "not-yet")]
    {
        let output = reproduce(artifact(rows).path(), &["--format", "json"]);
        assert_eq!(
            (output.code, &output.json()["verdict"]),
            (Some(code), &verdict.into()),
            "{output:?}"
        );
        assert_eq!(errors(&schema, &output.json()), [""; 0]);
    }
    let broken = artifact(&format!(
        "{AGREE}{}",
        AGREE.replace("join", "other").replace("[\"check\", ", "[\"check\", \"-x\", ")
    ));
    for options in [&[][..], &["--timeout", "0"], &["--list"]] {
        let json = reproduce(broken.path(), &[&["--format", "json"], options].concat()).json();
        assert_eq!(errors(&schema, &json), [""; 0], "{json:#}");
    }
}

#[test]
fn errata_need_their_witness() {
    let erratum = |program: &str, published: &str, here: &str| {
        artifact(&format!(
            "[[row]]\nname = \"e\"\nkind = \"erratum\"\npublished = \"{published}\"\nhere = \"{here}\"\n\
             erratum = \"semantics, erratum 0: for a test\"\ncommand = [\"check\", \"{program}.ded\"]\n"
        ))
    };
    let with = reproduce(erratum("diffluent", "confluent", "diffluent").path(), &["-q"]);
    assert_eq!(
        (with.code, with.stdout.as_str()),
        (Some(0), "mixed: 0 of 1 results from a paper's text agree (erratum: 1)\n"),
        "{with:?}"
    );
    let without = reproduce(erratum("confluent", "diffluent", "confluent").path(), &[]);
    assert_eq!(without.code, Some(1), "{without:?}");
    assert!(without.stdout.contains("an erratum needs a witness"), "{}", without.stdout);
    let same = reproduce(erratum("diffluent", "diffluent", "diffluent").path(), &[]);
    assert_eq!((same.code, same.stderr.contains("E1501")), (Some(2), true), "{same:?}");
}

#[test]
fn a_missing_file_is_an_error_and_nothing_is_written() {
    for (program, code) in [("gone.ded", "E0601"), ("includes.ded", "E0605")] {
        let broken = AGREE.replace("join", "broken").replace("diffluent.ded", program);
        let all = artifact(&format!("{AGREE}{broken}"));
        let folder = all.path().join("small");
        write_file(folder.join("includes.ded"), "include \"gone.ded\";");

        let output = reproduce(all.path(), &["--write"]);
        assert_eq!((output.code, output.stdout.as_str()), (Some(2), ""), "{output:?}");
        for part in ["E1506", code, "gone.ded", "name = \"broken\""] {
            assert!(output.stderr.contains(part), "{part}: {output:?}");
        }
        assert!(!folder.join("results.md").exists());
    }
}

#[test]
fn a_row_that_takes_too_long_disagrees() {
    let output = reproduce(artifact(AGREE).path(), &["--timeout", "0"]);
    assert_eq!(
        (output.code, output.stdout.contains("longer than `--timeout`")),
        (Some(1), true),
        "{output:?}"
    );
}

#[test]
fn what_is_written_is_what_is_compared() {
    let chart = "[[row]]\nname = \"states\"\nkind = \"own\"\nhere = \"1\"\nvalue = \"/statistics/states\"\n\
                 command = [\"explore\", \"confluent.ded\"]\n\
                 [[chart]]\nfile = \"figures/bars.svg\"\ntitle = \"States\"\nx = \"size\"\ny = \"states\"\n\
                 series = [{ name = \"explored\", rows = [[1, \"states\"]] }]\n";
    let all = artifact(&format!("{AGREE}{chart}"));
    let output = reproduce(all.path(), &["small", "--own", "--write"]);
    assert_eq!((output.code, output.stderr.as_str()), (Some(0), ""), "{output:?}");
    let results = read_text(all.path().join("small/results.md"));
    assert!(
        results.contains("| join |  | A paper |  |  | our model | diffluent | diffluent | agree |"),
        "{results}"
    );
    assert!(read_text(all.path().join("small/figures/bars.svg")).contains("<svg"));
    for options in [&[][..], &["--own"]] {
        assert_eq!(reproduce(all.path(), options).stderr, "", "nothing differs now");
    }
    write_file(all.path().join("small/results.md"), results + "more");
    assert!(reproduce(all.path(), &[]).stderr.contains("W1501"));
}

/// Our own expectations run only with `--own`. They come last, and do not count as published
/// results.
#[test]
fn published_results_are_counted_alone() {
    let own = |here: &str| {
        format!(
            "[[row]]\nname = \"mine\"\nkind = \"own\"\nhere = \"{here}\"\ncommand = [\"check\", \"confluent.ded\"]\n"
        )
    };
    let all = artifact(&format!("{}{AGREE}", own("diffluent")));
    let published = reproduce(all.path(), &[]);
    assert_eq!(
        (published.code, published.stdout.contains("mine")),
        (Some(0), false),
        "{published:?}"
    );
    let wrong = reproduce(all.path(), &["--own"]);
    let counted =
        "disagree: 1 of 1 results from a paper's text agree; 0 of 1 own expectations hold";
    let counted = &format!("{counted}\n  Computed by Watershed {}.\n", env!("CARGO_PKG_VERSION"));
    assert_eq!((wrong.code, wrong.stdout.ends_with(counted)), (Some(1), true), "{wrong:?}");
    assert!(wrong.stdout.find("join") < wrong.stdout.find("mine"), "{wrong:?}");
    let alone = artifact(&own("confluent"));
    let nothing = reproduce(alone.path(), &[]);
    assert_eq!(
        (nothing.code, nothing.stdout.contains("`--own`"), &*nothing.stderr),
        (Some(3), true, ""),
        "{nothing:?}"
    );
    assert_eq!(reproduce(alone.path(), &["--own"]).code, Some(0));
}

#[test]
fn results_are_counted_by_their_least_direct_source() {
    let row = |read: &str| format!("{}read = '{read}'\n", AGREE.replace("join", read));
    let mixed = row("paper") + "part_of = 'digest'\n";
    let all = artifact(
        &[AGREE.to_string(), row("draft"), row("programs"), mixed, row("digest")].concat(),
    );
    assert_eq!(
        reproduce(all.path(), &["-q"]).stdout,
        "agree: 1 of 1 results from a paper's text agree; \
         2 of 2 from the authors' drafts, code and data; 1 of 1 from third parties\n"
    );

    let json = reproduce(all.path(), &["--format", "json"]).json();
    for (index, origin, count) in [(0, "paper", 1), (1, "authors", 2), (2, "third-party", 1)] {
        assert_eq!(json["totals"][index]["origin"], origin);
        assert_eq!(json["totals"][index]["agree"], count);
    }
    assert_eq!(json["artifacts"][0]["totals"], json["totals"]);
    assert_eq!(json["artifacts"][0]["rows"][1]["read"], "draft");
}

#[test]
fn only_a_paper_has_errata() {
    let row = "[[row]]\nname = 'e'\nkind = 'erratum'\npublished = 'confluent'\nhere = 'diffluent'\n\
               erratum = 'why'\ncommand = ['check', 'diffluent.ded']\nsource = 'the LaTeX'\n";
    let draft = reproduce(artifact(&format!("{row}read = 'draft'")).path(), &[]).stdout;
    assert!(draft.contains("(draft error): in the LaTeX: why"), "{draft}");
    assert!(!draft.contains("erratum"), "{draft}");

    let digest = reproduce(artifact(&format!("{row}read = 'digest'")).path(), &[]);
    assert!(digest.stderr.contains("expected the paper or a draft"), "{digest:?}");
}

/// The clone has the layout of the authors' repository, with a small program in the place of one of
/// theirs.
#[test]
fn the_programs_of_the_authors_run_in_their_clone() {
    let clone = directory();
    let options = ["--programs", &clone.path().display().to_string(), "--format", "json"];
    let list = || watershed(&[&["reproduce", "lineage-2015", "--list"][..], &options].concat());
    let missing = list();
    assert_eq!((missing.code, missing.stderr.contains("E1505")), (Some(2), true), "{missing:?}");
    let programs = clone.path().join("src/test/resources/examples_ft");
    for folder in ["delivery", "commit", "flux"] {
        std::fs::create_dir_all(programs.join(folder)).expect("folders");
    }
    let rows = list().json()["artifacts"][0]["rows"].clone();
    let published = |row: &&Value| row["published"] != "";
    assert_eq!(
        rows.as_array().map(|rows| rows.iter().filter(published).count()),
        Some(25),
        "{rows:#}"
    );

    let lossy = "include \"edb.ded\"; m(B, X)@async :- g(A, X), to(A, B); pre(X) :- g(_, X)@1; post(X) :- m(_, X); \
                 m(A, X)@next :- m(A, X);";
    write_file(programs.join("delivery/simplog.ded"), lossy);
    write_file(
        programs.join("delivery/edb.ded"),
        "to(\"a\", \"b\")@1; to(\"a\", \"c\")@1; g(\"a\", \"x\")@1;",
    );
    let incomplete = watershed(&[&["reproduce"][..], &options].concat());
    assert_eq!(incomplete.code, Some(2), "{incomplete:?}");
    assert!(incomplete.stderr.contains("deliv_assert.ded"), "{incomplete:?}");

    let rows = rows.as_array().expect("rows").iter();
    let arguments = rows.flat_map(|row| row["arguments"].as_array().expect("arguments"));
    for file in arguments.filter_map(Value::as_str).filter(|word| word.ends_with(".ded")) {
        if !programs.join(file).exists() {
            write_file(programs.join(file), "");
        }
    }
    let json = watershed(&[&["reproduce"][..], &options].concat()).json();
    let rows = &json["artifacts"][0]["rows"];
    assert_eq!(
        (&rows[0]["here"], &rows[0]["status"]),
        (&"counterexample".into(), &"agree".into()),
        "{:#}",
        rows[0]
    );
    assert_eq!(rows[0]["program"], "authors");

    let other = artifact(AGREE);
    let without = reproduce(other.path(), &options);
    assert_eq!(
        (without.code, without.stderr.contains("`authors.toml`")),
        (Some(2), true),
        "{without:?}"
    );
}

/// Returns a row that agrees, with an additional word in its command.
fn writing(word: &str) -> String {
    AGREE.replace("\"diffluent.ded\"]", &format!("\"diffluent.ded\", \"{word}\"]"))
}

#[test]
fn malformed_descriptions_are_refused_with_their_place() {
    for (rows, part) in [
        ("[[row]]\nname = \"a\"\nsurprise = 1\n", "surprise"),
        (
            &format!("programs = {{ repository = \"r\", folder = \"f\" }}\n{AGREE}"),
            "expected `programs` in `authors.toml`",
        ),
        (
            "[[row]]\nname = \"a\"\npublished = \"x\"\n",
            "expected `command` in a row of this kind (`a`)",
        ),
        ("[[row]]\nname = \"a\"\nkind = \"own\"\npublished = \"x\"\n", "expected `here`"),
        (
            "[[row]]\nname = \"a\"\npublished = \"x\"\ncommand = [\"reproduce\"]\n",
            "found `reproduce`",
        ),
        (&format!("{AGREE}{AGREE}"), "two rows have the name `join`"),
        (
            "[[figure]]\nfile = \"../out.svg\"\ntitle = \"t\"\ncommand = [\"check\"]\n",
            "below the folder",
        ),
        (
            "[[figure]]\nfile = \"a.svg\"\ntitle = \"t\"\ncommand = [\"fmt\", \"--write\", \"confluent.ded\"]\n",
            "found `fmt`",
        ),
        (
            "[[figure]]\nfile = \"/tmp/out.svg\"\ntitle = \"t\"\ncommand = [\"check\"]\n",
            "below the folder",
        ),
        (
            &format!(
                "{AGREE}[[figure]]\nfile = \"f/a.svg\"\ntitle = \"t\"\ncommand = [\"check\"]\n\
                 [[figure]]\nfile = \"f//./a.svg\"\ntitle = \"t\"\ncommand = [\"check\"]\n"
            ),
            "two figures have the file `f//./a.svg`",
        ),
        (&writing("--witness\", \"../../w.json"), "writes no file, found `--witness`"),
        (&writing("--checkpoint=../c"), "writes no file, found `--checkpoint=../c`"),
        (&writing("--format=text"), "expected no `--format`"),
        (&writing("-qo../out"), "writes no file, found `-qo../out`"),
        (&format!("{AGREE}kind = \"differs\"\nhere = \"confluent\"\n"), "expected `note`"),
        ("", "expected at least one row"),
        (
            "[[row]]\nname = \"a\"\nkind = \"not-yet\"\nreason = \" \"\n",
            "expected a text as `reason`",
        ),
        (
            "[[row]]\nname = \"a\"\nkind = \"not-yet\"\nreason = \"r\"\nexit = 1\n",
            "expected no `exit`",
        ),
        (
            "[[row]]\nname = \"a\"\nkind = \"not-yet\"\nreason = \"r\"\n[[chart]]\nfile = \"a.svg\"\ntitle = \"t\"\n\
             x = \"x\"\ny = \"y\"\nseries = [{ name = \"s\", rows = [[1, \"a\"]] }]\n",
            "found `a`, which is not yet",
        ),
        (&CURVE.replace("[2, 5]", "[2, nan]"), "expected a coordinate"),
        (&CURVE.replace("file = 'curve.svg'", ""), "missing field `file`"),
        (
            &CURVE.replace("value =", "kind = 'beside'\nhere = '1'\nvalue ="),
            "expected a comparable row",
        ),
        (&format!("{AGREE}part_of = ' '"), "expected a text as `part_of`"),
        (&format!("{AGREE}program = 'authors'\nadjusted = 'how'"), "found `adjusted`"),
        (&format!("{AGREE}kind = 'beside'\nhere = '1'\nprose = true"), "expected no `prose`"),
        ("[[row\n", "E1501"),
    ] {
        let all = artifact(rows);
        let output = reproduce(all.path(), &[]);
        assert_eq!(output.code, Some(2), "{output:?}");
        assert!(
            output.stderr.contains(part) && output.stderr.contains("published.toml:"),
            "{part}: {}",
            output.stderr
        );
        let json = reproduce(all.path(), &["--format", "json"]).json();
        assert_eq!(
            (&json["verdict"], &json["diagnostics"][0]["code"]),
            (&serde_json::Value::Null, &"E1501".into())
        );
    }
}

#[test]
fn names_are_looked_up() {
    let all = artifact(AGREE);
    let output = reproduce(all.path(), &["smal"]);
    assert_eq!(
        (output.code, output.stderr.contains("did you mean `small`?")),
        (Some(2), true),
        "{output:?}"
    );
    let listed = reproduce(all.path(), &["--list"]);
    assert_eq!(
        (listed.code, listed.stdout.contains("small    1 results    0 own  A paper")),
        (Some(0), true),
        "{listed:?}"
    );
    let json = reproduce(all.path(), &["--list", "--format", "json"]).json();
    let row = &json["artifacts"][0]["rows"][0];
    assert_eq!(
        (&json["verdict"], &row["name"], &row["status"]),
        (&Value::Null, &"join".into(), &Value::Null)
    );
    let nowhere = watershed(&["reproduce", "--artifacts", "no/such"]);
    assert_eq!((nowhere.code, nowhere.stderr.contains("E1502")), (Some(2), true), "{nowhere:?}");
}

/// If a row disagrees, its chart may have no values to draw. Then the verdict is that of the row.
/// Figures are compared like all generated files.
#[test]
fn a_figure_that_cannot_be_drawn_or_differs_is_told() {
    let chart = "[[row]]\nname = \"states\"\nkind = \"own\"\nhere = \"HERE\"\ncommand = [\"check\", \"confluent.ded\"]\n\
                 [[chart]]\nfile = \"bars.svg\"\ntitle = \"t\"\nx = \"x\"\ny = \"y\"\n\
                 series = [{ name = \"s\", rows = [[1, \"states\"]] }]\n";
    for (here, code) in [("confluent", 2), ("diffluent", 1)] {
        let output = reproduce(artifact(&chart.replace("HERE", here)).path(), &["--own"]);
        assert_eq!(
            (output.code, output.stderr.contains("E1504")),
            (Some(code), true),
            "{output:?}"
        );
    }
    let figure = "[[figure]]\nfile = \"run.svg\"\ntitle = \"t\"\n\
                  command = [\"check\", \"diffluent.ded\", \"--format\", \"svg\"]\n";
    let all = artifact(&format!("{AGREE}{figure}"));
    let written = reproduce(all.path(), &["--write"]);
    assert_eq!((written.code, written.stderr.as_str()), (Some(0), ""), "{written:?}");
    let picture = all.path().join("small/run.svg");
    write_file(&picture, "<svg></svg>");
    assert!(reproduce(all.path(), &[]).stderr.contains("run.svg` is out of date"));
    std::fs::remove_file(&picture).expect("removed");
    std::fs::create_dir(&picture).expect("a directory in its place");
    assert_eq!(
        reproduce(all.path(), &["--write"]).code,
        Some(2),
        "what cannot be written is no answer"
    );
}

/// After a signal, the command stops the current row and says that it was interrupted. It gives no
/// verdict on the remaining rows.
#[test]
fn a_signal_ends_it_with_what_was_found() {
    let all = artifact(
        "[[row]]\nname = \"endless\"\npublished = \"confluent\"\ncommand = [\"explore\", \"endless.ded\"]\n",
    );
    let counter = "nodes n; tick(#n, 0)@1; tick(#n, X + 1)@next :- tick(#n, X);";
    write_file(all.path().join("small/endless.ded"), counter);
    let child = binary()
        .args(["reproduce", "--format", "json", "--artifacts", &all.path().display().to_string()])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    signal_after(&child, "-INT", Duration::ZERO);
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(130), "{output:?}");
    let json: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("the report so far");
    assert_eq!(
        (&json["verdict"], &json["artifacts"]),
        (&"inconclusive".into(), &serde_json::json!([]))
    );
}
