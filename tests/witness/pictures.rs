use super::{MARRIAGE, ORDER, budget, fact, program, schedule};
use dedalus::program::Program;
use dedalus::schedule::critical;
use report::picture;
use report::run::Recorded;
use semantics::check_lasso;

/// Draws one or two lassos.
fn draw(p: &Program, texts: &[&str], contested: &str, width: usize) -> String {
    let schedules: Vec<_> = texts.iter().map(|text| schedule(p, text)).collect();
    let runs: Vec<_> = schedules.iter().map(|s| check_lasso(p, s, &budget()).unwrap()).collect();
    let contested = fact(p, contested);
    let differs_at = (schedules.len() == 2).then(|| critical(&schedules[0], &schedules[1]));
    let recorded = runs.iter().map(|run| Recorded {
        title: format!("permanently true: {}", if run.holds(&contested) { "yes" } else { "no" }),
        records: &run.records,
        stem: run.stem,
        fact: Some(&contested),
        differs_at,
        violated: &[],
    });
    picture::draw(&recorded.map(|run| run.picture(p)).collect::<Vec<_>>(), width)
}

const LATE: &str = "n1 ; n1{i_do(bride)} ; n1{i_do(groom)} loop: n1";
const TOGETHER: &str = "n1 ; n1{i_do(bride), i_do(groom)} loop: n1";

fn assert_picture(found: &str, expected: &str) {
    assert_eq!(found.trim(), expected.trim_matches('\n').trim(), "\n{found}");
}

#[test]
fn two_runs_stand_beside_each_other_and_the_difference_is_marked() {
    let picture = draw(&program(MARRIAGE), &[LATE, TOGETHER], "runaway(#n1)", 100);
    assert_picture(
        &picture,
        "
permanently true: yes                            ┃ permanently true: no
       n1                                        ┃        n1
       ● n1:1 ✗                                  ┃        ● n1:1 ✗
       │   + says(#n1, bride), says(#n1, groom)  ┃        │   + says(#n1, bride), says(#n1, groom)
    ╭┬─┤   sends i_do(#n1, bride),               ┃     ╭┬─┤   sends i_do(#n1, bride),
    ││ │       i_do(#n1, groom)                  ┃     ││ │       i_do(#n1, groom)
≠   │╰▶● n1:2 ✓ gets i_do(#n1, bride)            ┃ ≠   ╰┴▶● n1:2 ✗ gets i_do(#n1, bride),
    │  │   + runaway(#n1)                        ┃        │       i_do(#n1, groom)
    ╰─▶● n1:3 ✓ gets i_do(#n1, groom)            ┃   ╭    │ repeats forever:
  ╭    │ repeats forever:                        ┃   │    ● n1:3 ✗
  │    ● n1:4 ✓                                  ┃   ╰    │
  ╰    │                                         ┃
✓ runaway(#n1) is true in this step · ✗ it is false · ≠ first difference · + new fact, − lost fact",
    );
}

#[test]
fn runs_stand_below_each_other_where_there_is_no_room() {
    let texts = ["c ; s{m(a)} ; s ; s{m(b)} loop: c ; s", "c ; s{m(b)} ; s{m(a)} loop: c ; s"];
    let picture = draw(&program(ORDER), &texts, "before(#s, a, b)", 60);
    assert_picture(
        &picture,
        "
permanently true: yes
    c    s
    ●    │ c:1
    │    │   + go(#c, s, a), go(#c, s, b)
    ├─┬╮ │   sends m(#s, a), m(#s, b)
≠   │ │╰▶● s:1 ✓ gets m(#s, a)
    │ │  │   + seen(#s, a), before(#s, a, b)
    │ │  ● s:2 ✓
    │ ╰─▶● s:3 ✓ gets m(#s, b)
    │    │   + seen(#s, b)
  ╭ │    │ repeats forever:
  │ ●    │ c:2
  │ │    ● s:4 ✓
  ╰ │    │

permanently true: no
    c    s
    ●    │ c:1
    │    │   + go(#c, s, a), go(#c, s, b)
    ├─┬╮ │   sends m(#s, a), m(#s, b)
≠   │ ╰┼▶● s:1 ✗ gets m(#s, b)
    │  │ │   + seen(#s, b), before(#s, b, a)
    │  ╰▶● s:2 ✗ gets m(#s, a)
    │    │   + seen(#s, a)
  ╭ │    │ repeats forever:
  │ ●    │ c:2
  │ │    ● s:3 ✗
  ╰ │    │
✓ before(#s, a, b) is true in this step · ✗ it is false · ≠
first difference · + new fact, − lost fact",
    );
}

#[test]
fn lost_facts_are_shown_unless_they_were_only_delivered() {
    let p =
        program("nodes a; output on, off; on(#a)@1; off()@next :- on(); on()@next :- off(); f(#X)@async :- on(#X);");
    let picture = draw(&p, &["a ; a{f()} loop: a ; a{f()}"], "on(#a)", 100);
    assert_picture(
        &picture,
        "
permanently true: no
      a
      ● a:1 ✓
      │   + on(#a)
    ╭─┤   sends f(#a)
    ╰▶● a:2 ✗ gets f(#a)
      │   + off(#a)
      │   − on(#a)
  ╭   │ repeats forever:
  │   ● a:3 ✓
  │   │   + on(#a)
  │   │   − off(#a)
  │ ╭─┤   sends f(#a)
  │ ╰▶● a:4 ✗ gets f(#a)
  │   │   + off(#a)
  │   │   − on(#a)
  ╰   │
✓ on(#a) is true in this step · ✗ it is false · + new fact, − lost fact",
    );
}

/// Returns a program with `n` nodes. The first node sends every node a message with a long column.
fn crowd(n: usize) -> (Program, String) {
    let nodes: Vec<String> = (0..n).map(|i| format!("node{i}")).collect();
    let text = format!(
        "nodes {}; output got; go(#node0)@1; word(\"{}\");
         m(#N, X)@async :- go(#C), node(N), word(X); got(X) :- m(X); got(X)@next :- got(X);",
        nodes.join(", "),
        "日本語 long words ".repeat(12)
    );
    let p = program(&text);
    let word = format!("\"{}\"", "日本語 long words ".repeat(12));
    let got: Vec<String> = nodes.iter().map(|node| format!("{node}{{m(#{node}, {word})}}")).collect();
    (p, format!("node0 ; {} loop: {}", got.join(" ; "), nodes.join(" ; ")))
}

#[test]
fn no_line_is_wider_than_the_page() {
    for n in [1, 3, 12, 40] {
        let (p, text) = crowd(n);
        let run = check_lasso(&p, &schedule(&p, &text), &budget()).unwrap();
        let title = "everybody gets it".to_string();
        let recorded =
            Recorded { title, records: &run.records, stem: run.stem, fact: None, differs_at: Some(1), violated: &[] };
        let drawn = recorded.picture(&p);
        for width in [0, 60, 100, 200] {
            for runs in [vec![drawn.clone()], vec![drawn.clone(), drawn.clone()]] {
                let picture = picture::draw(&runs, width);
                assert!(picture.contains("got("), "{picture}");
                for line in picture.lines() {
                    let wide = unicode_width::UnicodeWidthStr::width(line);
                    assert!(wide <= width.max(40), "{n} nodes, {wide} > {width}: {line}\n{picture}");
                    assert_eq!(line, line.trim_end());
                }
            }
        }
    }
}

#[test]
fn a_run_without_steps_has_a_picture() {
    let p = program(MARRIAGE);
    let empty =
        Recorded { title: String::new(), records: &[], stem: 0, fact: None, differs_at: Some(0), violated: &[] }
            .picture(&p);
    assert!(picture::draw(std::slice::from_ref(&empty), 80).contains("n1"));
    assert!(!picture::draw(&[empty.clone(), empty], 80).contains('≠'));
    assert_eq!(picture::draw(&[], 80), "");
}

#[test]
fn a_growing_buffer_needs_no_more_lanes_than_there_are() {
    let p = program("nodes s; output o; on(#s); f(#S)@async :- on(#S); o() :- f();");
    let picture = draw(&p, &["s ; s ; s ; s ; s ; s loop: s{f} ; s".replace("f", "f(#s)").as_str()], "o(#s)", 80);
    // Eight copies are sent, but the picture has only four lanes. The step that delivers the oldest copy still has an
    // arrow.
    assert!(picture.lines().any(|line| line.contains("▶● s:7")), "{picture}");
    assert!(picture.lines().all(|line| line.chars().filter(|&c| c == '│').count() <= 6), "{picture}");
}
