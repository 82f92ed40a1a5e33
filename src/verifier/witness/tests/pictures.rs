//! Draws replayed runs.

use crate::{MARRIAGE, fact, replay_lasso};
use dedalus::source::SourceMap;
use render::style::Style;
use support::load::program;
use witness::decision::Decision;
use witness::trace::{RecordedRun, ShownSteps, TraceSubject};

/// Prints one or two lassos.
fn draw(source: &str, schedules: &[&str], contested: Option<&str>, width: usize) -> String {
    let p = program(source);
    let mut sources = SourceMap::default();
    sources.add("test.ded", source);
    let runs: Vec<_> = schedules.iter().map(|text| replay_lasso(&p, text).unwrap()).collect();
    let contested = contested.map(|text| fact(&p, text));
    let recorded = runs.iter().map(|run| RecordedRun {
        fact: contested.as_ref(),
        ..RecordedRun::new(&run.records, run.stem)
    });
    let mut subject = TraceSubject::new(&p, &sources, Vec::from_iter(recorded));
    if let [a, b] = &runs[..] {
        subject.decision = Decision::between(&p, &a.schedule(), &b.schedule());
    }
    let trace = subject.trace(ShownSteps::Relevant);
    render::trace::text(&trace, Style { width, color: false }).concat()
}

#[test]
fn two_runs_share_their_first_steps_and_name_the_race() {
    let runs = [
        "n1 ; n1{i_do(bride)} ; n1{i_do(groom)} loop: n1",
        "n1 ; n1{i_do(bride), i_do(groom)} loop: n1",
    ];
    let text = draw(MARRIAGE, &runs, Some("runaway(#n1)"), 120);
    for phrase in [
        "n1 ends with runaway",
        "A  i_do(bride) from n1 first",
        "B  i_do(bride) from n1 and i_do(groom) from n1 together",
    ] {
        assert!(text.contains(phrase), "{text}");
    }
    let headings: Vec<&str> = text.lines().filter(|line| line.starts_with(['B', 'R'])).collect();
    assert_eq!(headings, ["Both runs", "Run A", "Run B"]);
    assert_eq!(text.matches("input says(bride)").count(), 1, "{text}");
}

#[test]
fn writes_belong_to_their_step_and_messages_are_not_state() {
    let source = "nodes a; output on, off; on(#a)@1; off()@next :- on(); on()@next :- off(); f(#X)@async :- on(#X);";
    let text = draw(source, &["a ; a{f()} loop: a ; a{f()}"], None, 100);
    let (stem, cycle) = text.split_once("Then forever:").expect("a loop");
    for part in [stem, cycle] {
        assert!(part.contains("+off; −on; sends f to a") && part.contains("+on; −off\n"), "{text}");
    }
}

/// Returns a program with `n` nodes. The first node sends every node a message with a long column.
fn crowd(n: usize) -> (String, String) {
    let nodes: Vec<String> = (0..n).map(|i| format!("node{i}")).collect();
    let text = format!(
        "nodes {}; output got; go(#node0)@1; word(\"{}\");
         m(#N, X)@async :- go(#C), node(N), word(X); got(X) :- m(X); got(X)@next :- got(X);",
        nodes.join(", "),
        "日本語 long words ".repeat(12)
    );
    let word = format!("\"{}\"", "日本語 long words ".repeat(12));
    let got: Vec<String> =
        nodes.iter().map(|node| format!("{node}{{m(#{node}, {word})}}")).collect();
    (text, format!("node0 ; {} loop: {}", got.join(" ; "), nodes.join(" ; ")))
}

#[test]
fn long_facts_are_wrapped_and_never_cut() {
    for n in [1, 3, 12, 40] {
        let (source, schedule) = crowd(n);
        for width in [60, 100, 200] {
            let text = draw(&source, &[&schedule], None, width);
            // The word is sent once, and then received and stored by each node.
            assert_eq!(text.matches("日本語").count(), 12 * (2 * n + 1), "{text}");
            assert!(
                text.lines().all(|line| unicode_width::UnicodeWidthStr::width(line) <= width),
                "{text}"
            );
        }
    }
}
