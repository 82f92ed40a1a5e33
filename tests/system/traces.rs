//! What the default answer says about real bugs. The tests look for phrases, because a change in
//! the search can yield another run.

use rayon::prelude::*;
use support::command::{directory, path_argument, watershed, with_input};
use support::load::allowing_slips;
use support::repository::{read_text, write_file};
use support::seeds;

/// The arguments of `check`, the most lines that its trace may take, and what it must name. A `*`
/// stands for any text within a line. Phrases are looked for in the opening and the reasons, unless
/// they say what a guard `needs`.
const TARGETS: [(&str, usize, &[&str]); 25] = [
    ("01-deleted-value-wins.ded", 45, &["keeps register*no rule for register reacts to del"]),
    (
        "02-delete-without-tombstone.ded",
        45,
        &["line 28: row(T, N, V)@next", "line 29: delete row()"],
    ),
    ("03-cells-of-an-old-row.ded", 45, &["changes length on sync(", "but keeps cell("]),
    (
        "04-two-deletes.ded",
        70,
        &["line 29 needs L > M, but has L = 2, M = 2", "line 29: row(", "line 41: empty("],
    ),
    ("05-reset-then-old-key-paced.ded", 80, &["line 51: entry(", "line 48: takes("]),
    ("06-stale-transfer-paced.ded", 70, &["ends with shown(dot: 3)", "line 45: admits(D)"]),
    ("07-changelog-shuffle.ded", 45, &["line 26: delete stored(K)"]),
    (
        "08-watermark-after-restart.ded --restarts 1 --faulty reader",
        110,
        &["restarts and loses mark(", "line 32: result("],
    ),
    (
        "09-stale-informer.ded",
        45,
        &["`work` or `list_event` first", "controller changes cached(", "line 46: writes("],
    ),
    ("10-tree-moves.ded", 45, &["line 27 needs notin above(X, Y)", "line 27: edge("]),
    (
        "11-stuck-leaving.ded --restarts 2",
        75,
        &["not durable: clock", "line 32 needs T > U, but has T = 1, U = 1", "line 32: news("],
    ),
    (
        "12-failover-refused-paced.ded --crashes 1 --faulty owner",
        45,
        &["line 41 needs S >= T, but has S = 1, T = 2", "sends update(2) to replica, *it is lost"],
    ),
    (
        "13-heartbeats-block-election-one-candidate.ded",
        45,
        &["line 39 needs notin leased(_)", "line 24: heartbeat("],
    ),
    (
        "14-restart-while-asleep.ded --restarts 1 --faulty follower",
        45,
        &["line 37: read_index(", "not durable: known"],
    ),
    ("tests/system/traces/raft-mutant-any-log.ded", 45, &["line 52: grants(C)"]),
    ("benchmarks/search/incarnation.ded", 50, &["line 18 needs S != dead", "line 18: news("]),
    (
        "benchmarks/search/lease-transfer.ded --restarts 1 --faulty n1",
        45,
        &["line 28: serves(", "not durable: transferring"],
    ),
    ("benchmarks/search/producer.ded --omissions 1", 45, &["line 22: append("]),
    (
        "benchmarks/search/sync-dropped.ded --omissions 1",
        45,
        &["line 27: outgoing(", "sends sync(*and it is lost"],
    ),
    (
        "tests/system/traces/raft-mutant-vote-in-memory.ded --restarts 1 --faulty s1,s2,s3",
        45,
        &["not durable: voted"],
    ),
    ("benchmarks/search/read-index.ded", 45, &["line 36: confirmed("]),
    // The reasons should also cite the vote for ballot 1 after the one for ballot 2, which is only
    // among the steps.
    ("benchmarks/search/paxos-mutant-vote-without-promise.ded", 50, &["line 41: votes("]),
    // They quote the faulty reply, but cite the one of a node that has no open write.
    ("benchmarks/search/hint-resurrects.ded", 50, &["line 33: flush_ok("]),
    (
        "benchmarks/search/snapshot-limbo.ded --restarts 1 --faulty f2",
        45,
        &["refused by line 24: lagging("],
    ),
    ("tests/corpus/papers/overwrite.ded", 25, &["stops keeping value("]),
];

/// Returns an answer up to the end of its last trace.
fn trace_of(answer: &str) -> &str {
    let mut paragraphs = answer.split("\n\n").collect::<Vec<_>>();
    let is_step =
        |line: &str| line.starts_with("  ") && line.trim_start().starts_with(char::is_numeric);
    while let [_, .., last] = paragraphs[..]
        && !last.starts_with("Why ")
        && !last.lines().any(is_step)
    {
        paragraphs.pop();
    }
    &answer[..paragraphs.join("\n\n").len()]
}

/// Splits a trace into its first paragraph, its explanation and its steps.
fn parts(answer: &str) -> (&str, &str, &str) {
    let (opening, rest) = trace_of(answer).split_once("\n\n").unwrap_or((answer, ""));
    if !rest.starts_with("Why ") && !rest.starts_with("In ") {
        return (opening, "", rest);
    }
    let (reasons, steps) = rest.split_once("\n\n").unwrap_or((rest, ""));
    (opening, reasons, steps)
}

fn has_phrase(text: &str, phrase: &str) -> bool {
    text.lines().any(|line| {
        phrase.split('*').try_fold(line, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    })
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_')
}

/// Checks what holds for every trace: nothing is cut or generated, and the commands of the
/// `verbose` answer replay it with the same faults.
fn check_form(answer: &str, verbose: &str, program: &str) {
    let trace = trace_of(answer);
    assert!(
        !trace.contains('…') && trace.lines().skip(1).all(|line| line.chars().count() <= 120),
        "{answer}"
    );
    let generated = words(trace).find(|word| {
        word.len() > 1 && word.contains('_') && !words(program).any(|own| own == *word)
    });
    assert_eq!(generated, None, "{program}\n{answer}");
    assert!(!has_phrase(trace, "view 1") && !trace.contains("input may "), "{answer}");
    let headline = trace.lines().next().expect("a headline");
    if let Some(count) = headline.strip_suffix(" steps").and_then(|text| text.rsplit(' ').next()) {
        let (_, _, steps) = parts(answer);
        let labels = steps
            .lines()
            .filter_map(|line| line.get(2..6)?.split_whitespace().next()?.parse::<usize>().ok());
        assert_eq!(labels.max(), count.parse().ok(), "{answer}");
    }
    for (_, command) in verbose
        .lines()
        .filter(|line| line.starts_with("Replay"))
        .filter_map(|line| line.split_once(": watershed "))
    {
        if command.ends_with("witness.json") {
            continue;
        }
        let pieces = command.split('\'').enumerate();
        let arguments: Vec<&str> =
            pieces
                .flat_map(|(at, piece)| {
                    if at % 2 == 1 { vec![piece] } else { piece.split_whitespace().collect() }
                })
                .collect();
        let replayed = with_input(&[&arguments[..], &["-v"]].concat(), program);
        assert!(replayed.stdout.starts_with("reproduced"), "{command}\n{replayed:#?}");
        for fault in ["RESTARTS", "CRASHES", "(lost)", "(duplicated)"] {
            assert!(
                replayed.stdout.matches(fault).count() <= trace.matches(fault).count(),
                "{fault}\n{answer}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn real_bugs_are_named_within_ten_reasons() {
    TARGETS.par_iter().for_each(|&(arguments, max_lines, phrases)| {
        let folder = if arguments.starts_with(char::is_numeric) {
            "tests/golden/check/public-bugs/"
        } else {
            ""
        };
        let command = format!("check {folder}{arguments}");
        let arguments: Vec<&str> = command.split(' ').collect();
        let answer = watershed(&arguments).stdout;
        let verbose = watershed(&[&arguments[..], &["-v"]].concat()).stdout;
        check_form(&answer, &verbose, &read_text(arguments[1]));
        let trace = trace_of(&answer);
        assert!(trace.lines().count() <= max_lines, "{answer}");
        let (opening, reasons, steps) = parts(&answer);
        let explanation = format!("{opening}\n{reasons}");
        let steps = steps.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            reasons
                .lines()
                .filter(|line| line.trim_start().starts_with(|c: char| c.is_numeric() || c == '-'))
                .count()
                <= 10,
            "{answer}"
        );
        for phrase in phrases {
            assert!(
                has_phrase(if phrase.contains(" needs ") { &steps } else { &explanation }, phrase),
                "{phrase}\n{answer}"
            );
        }
    });
}

#[test]
#[ignore = "slow"]
fn the_faulty_rule_of_a_liveness_mutant_is_named() {
    let mutants: Vec<&str> = include_str!("traces/mutants.txt").lines().skip(1).collect();
    mutants.par_iter().for_each(|mutant| {
        let [model, options, right, wrong, phrase] = Vec::from_iter(mutant.split('|'))[..] else {
            panic!("{mutant}")
        };
        let model = read_text(format!("tests/system/traces/models/{model}.ded"));
        let (before, after) = model.split_once(right).expect("the text to replace");
        let arguments = Vec::from_iter(
            ["check", "-", "--threads=1"].into_iter().chain(options.split_whitespace()),
        );
        // Some mutants would be refused before any search.
        let text = format!("{before}{wrong}{after}").replace(";\n", "; // allow: E0210, E0313\n");
        let answer = with_input(&arguments, &text).stdout;

        let (_, reasons, _) = parts(&answer);
        let quote = format!("line {}: ", before.matches('\n').count() + 1);
        assert!(
            has_phrase(reasons, if phrase.is_empty() { &quote } else { phrase }),
            "{mutant}\n{answer}"
        );
    });
}

#[test]
fn liveness_reasons_leave_out_what_misleads() {
    for (arguments, wanted, misleading) in [
        ("slot-not-freed.ded", "line 18: slots(", "reaches its limit"),
        ("slot-not-freed.ded", "line 9 needs F > 0", "but not status["),
        ("commit-poll-not-resumed.ded --restarts 1", "line 12: poll(", "sends no tell"),
        (
            "commit-abort-needs-all.ded",
            "in the end, coord derives no decision(abort)",
            "at a point in the loop",
        ),
        ("transfer-never-advances.ded", "only rewrites expect(n: 0)", "needs expect(n: 1)"),
    ] {
        let command = format!("check tests/system/traces/{arguments}");
        let answer = watershed(&Vec::from_iter(command.split(' '))).stdout;
        assert!(
            answer.contains(wanted) && !answer.contains(misleading),
            "{wanted}\n{misleading}\n{answer}"
        );
    }
}

#[test]
fn a_missing_fact_is_explained_first() {
    let answer = watershed(&["check", "tests/system/traces/commit-abort-needs-all.ded"]).stdout;
    let first = answer.lines().find(|line| line.starts_with("Why ")).expect("a topic");
    assert!(first.ends_with("has no outcome"), "{answer}");
}

#[test]
fn a_timer_that_a_restart_erases_is_traced_to_its_rule() {
    let answer =
        watershed(&["check", "tests/system/traces/push-timer-lost.ded", "--restarts=1"]).stdout;
    assert!(answer.contains("line 13: tick()@async"), "{answer}");
}

#[test]
fn a_test_for_a_free_slot_is_not_the_limit_of_a_counter() {
    let program =
        include_str!("traces/slot-not-freed.ded").replace("report(W, _, ok)", "report(W, _, _)");
    let output = with_input(&["check", "-"], &program);
    assert!(output.stdout.starts_with("holds") && !output.stderr.contains("W2130"), "{output:#?}");
}

#[test]
fn a_false_goal_cites_its_closest_rule_and_the_steps_show_timers() {
    let program =
        "nodes a, b; serial; start(#a)@1; timer retry; keep tried; keep got; finally done;
        done() :- tried(#a), got(#b, 2);
        done() :- got(#b, 3);
        retry()@async :- start(); retry()@async :- retry(), notin tried(); tried()@next :- retry();
        put(#b, 1)@async :- retry(); got(X)@next :- put(X);";
    let answer = with_input(&["check", "-"], program).stdout;
    for phrase in
        ["line 2: done()", "done is false*a has tried; b has no got(2)", "starts*sets timer retry"]
    {
        assert!(has_phrase(&answer, phrase), "{phrase}\n{answer}");
    }
    assert_eq!(answer.matches("sets retry again").count(), 1, "{answer}");
}

#[test]
fn only_a_long_run_is_folded_and_it_keeps_a_delete_without_effect() {
    let answer = |hops: u32| {
        let program = format!(
            "nodes a, b, c; serial; go(#a)@1; table cache(-> value); finally never stale; stale() :- cache(_);
             fill(#b)@async :- go(); clear(#N)@async :- go(), node(N); cache(1)@next :- fill();
             delete cache()@next :- clear(); hop(#c, 0)@async :- go(); hop(#c, N + 1)@async :- hop(N), N < {hops};"
        );
        with_input(&["check", "-"], &program).stdout
    };
    let short = answer(5);
    assert!(short.contains("hop(5) from c") && !short.contains("Not shown"), "{short}");
    let long = answer(50);
    assert!(has_phrase(&long, "Not shown*: * steps (hop)"), "{long}");
    assert_eq!(long.matches("clear from a [1]").count(), 3, "{long}");
}

#[test]
fn the_diagram_has_an_arrow_for_each_hop_and_a_cross_for_a_lost_message() {
    let program = "nodes a, b, c, d; go(#a)@1; keep got; finally got; one(#b)@async :- go(); two(#c)@async :- one();
        three(#d)@async :- two(); got() :- three();";
    let picture =
        with_input(&["check", "-", "--omissions=1", "--faulty=c", "--format=svg"], program).stdout;
    assert_eq!(picture.matches("class=\"arrow").count(), 2, "{picture}");
    assert_eq!(picture.matches("class=\"fault lost\"").count(), 1, "{picture}");
}

#[test]
fn traces_of_random_programs_are_well_formed() {
    let has_trace = |&seed: &u64| {
        let (program, faults) = support::generators::mixed::text_and_faults(seed);
        let program = allowing_slips(&program);
        let limits = [
            ("omissions", faults.omissions),
            ("crashes", faults.crashes),
            ("restarts", faults.restarts),
            ("duplications", faults.duplications),
        ];
        let options = limits.map(|(name, limit)| format!("--{name}={limit}"));
        let depth = ["--all", "--why"][seed as usize % 2];
        let arguments = ["check", "-", "--max-states=2000", "--threads=1", depth]
            .into_iter()
            .chain(options.iter().map(String::as_str));
        let output = with_input(&Vec::from_iter(arguments.clone()), &program);
        assert!(matches!(output.code, Some(0..=3)), "seed {seed}: {output:#?}");
        let has_counterexample = output.stdout.contains("`--witness FILE`");
        if has_counterexample {
            let verbose = with_input(&Vec::from_iter(arguments.chain(["-v"])), &program).stdout;
            assert!(verbose.contains("\nReplay"), "{verbose}");
            check_form(&output.stdout, &verbose, &program);
        }
        has_counterexample
    };
    let count = seeds::capped(seeds::size(60, 600));
    let traces = seeds::range(count).into_par_iter().filter(has_trace).count();
    seeds::share("with a trace", traces as u64, count).at_least(1, 8);
}

#[test]
fn the_second_run_moves_one_delivery() {
    let answer =
        watershed(&["check", "tests/golden/check/public-bugs/09-stale-informer.ded"]).stdout;
    for phrase in ["A  timer work first", "B  list_event(*first"] {
        assert!(has_phrase(&answer, phrase), "{answer}");
    }
}

const NAMED: &str =
    "nodes a, b; never got; go(#a)@1; ask(#b, a, 2)@async :- go(); got() :- ask(_, _);";

#[test]
fn declared_columns_appear_in_traces_and_json() {
    let program = format!("{NAMED} message ask(from, term);");
    assert!(
        with_input(&["check", "-"], &program).stdout.contains("sends ask(from: a, term: 2) to b")
    );
    let json = with_input(&["check", "-", "--format=json"], &program).json();
    assert_eq!(
        json["invariants"][0]["schedule"][1]["columns"]["ask(#b, a, 2)"]["term"], "2",
        "{json}"
    );
    assert!(with_input(&["fmt", "-"], &program).stdout.contains("message ask(from, term);"));
    let first_column = "never got; message ask(to, term); go(a)@1; up(b); ask(b, 2)@async :- go(_); got(N) :- ask(N, _);";
    assert!(with_input(&["check", "-"], first_column).stderr.contains("E0310"));
}

#[test]
fn a_wrong_message_declaration_is_refused() {
    for (declaration, problem) in [
        ("message ask(term);", "2 column(s), but this declaration names 1"),
        ("message aks(from, term);", "no rule sends `aks`"),
        ("message got();", "no rule sends `got`"),
        ("message ask(term, term);", "two columns `term`"),
        ("message ask(from, term); message ask(x, y);", "declared twice"),
    ] {
        let output = with_input(&["check", "-"], &format!("{NAMED} {declaration}"));
        assert!(output.code == Some(2) && output.stderr.contains(problem), "{output:#?}");
    }
}

/// Each program comes with a true phrase, and with a false one that its trace once had.
const ONCE_FALSE: &[(&str, &str, &str)] = &[
    (
        "finally ok; keep asked; m(#b, 1)@async :- go(); m(X)@next :- m(X), X > 5; m(X) :- log(X), notin clear();
         log(X)@next :- m(X); clear(#b)@async :- log(_), notin asked(); asked()@next :- log(_); ok() :- m(#b, 1);",
        "drops log(1) on clear",
        "drops m(1)",
    ),
    (
        "never bad; e(#a, 1)@1; e(#a, 2)@2; e(#a, 3)@4; s() :- e(1); s() :- e(3); s()@next :- s(), notin e(2);
         t() :- s(), e(3); t()@next :- t(), e(9); bad() :- t();",
        "derives t on e(3)",
        "sets s on e(1)",
    ),
    (
        "nodes c; output got; keep got, stop, ready; peer(#b, c); ask(#b)@async :- go(); stop(#b)@async :- go();
         ready() :- ask(), notin stop(); m(#P)@async :- peer(P), ready(); got() :- m();",
        "b derives no ready",
        "a sends no m",
    ),
    (
        "never bad; keep x; x()@next :- go(); m(#b)@async :- go(); p(#b)@1; p()@next :- p(), notin m();
         v(#a) :- x(#a), notin p(#b); bad() :- v(#a);",
        "drops p on m",
        "a now has",
    ),
    (
        "finally ok; m(#b)@async :- go(); may 1 inc(#a); x(#b, 1)@1; x(N + 1)@next :- x(N), inc();
         x(N)@next :- x(N), notin inc(), notin m(); ok() :- x(1);",
        "notin m()",
        "N + 1",
    ),
    (
        "never bad; timer t; may 1 m(#a); p() :- m(); p() :- m(), g(); p()@next :- g(); g()@next :- t();
         t()@async :- p(); bad() :- t();",
        "sets timer t",
        "derives no p",
    ),
    (
        "never bad; table t(-> v); t(#a, 0)@1; may 2 i(#a); t(V + 1)@next :- i(), t(V); history h;
         h() :- i(#a), t(#a, 1); bad() :- h(), t(#a, 0); // restarted",
        "a has t(v: 0)",
        "during",
    ),
    (
        "never bad; m(#b)@async :- go(); x(#b)@1; keep x, k; k()@next :- m(); v() :- x(), notin k(); bad() :- v(), m();",
        "b has v",
        "now has",
    ),
    (
        "never bad; m(#b)@async :- go(); x(#b)@1; x()@next :- m(); x()@next :- m(), notin x(); bad() :- m(), x();",
        "no change",
        "writes no x",
    ),
    (
        "never bad; m(#b, 1)@async :- go(); x(X) :- m(X); x(1)@next :- s(); s(#b)@1; e(#b)@3; bad() :- e(), x(1);",
        "derives x(1) on m(1)",
        "sets x(1)",
    ),
    (
        "never bad; i(#a, 1)@1; j(#a, 5)@1; n(max<X>) :- i(X); n(max<X>) :- j(X); bad() :- n(5);",
        "derives n(5) on j(5)",
        "on i(1)",
    ),
    (
        "finally ok; timer t; keep f; z(2); m(#b)@async :- go(); f() :- m(), z(1); t()@async :- m(), f();
         t()@async :- m(); ok() :- t();",
        "no node has ok",
        "sends no t",
    ),
    (
        "never bad; lattice c(V: max); keep c; c(#b, 7)@async :- go(); c(2) :- z(); z(#b); bad() :- c(V), V >= 7;",
        "a sends c(7) to b",
        "c(2) :-",
    ),
    (
        "never bad; keep busy; busy()@1; m(#N)@async :- go(), node(N); busy()@next :- m(), notin busy();
         cs() :- m(); bad() :- cs(#a), cs(#b);",
        "derives cs on m",
        "ignored",
    ),
    (
        "finally ok; keep e, ok; m(#b)@async :- go(); e(1, 2) :- m(); ok() :- m(), /* // */ e(X, X);",
        "needs e(X1, X1)",
        "/*",
    ),
    (
        "never bad; keep p; m(#b, 1)@async :- go(); p(X)@next :- m(X); bad() :- m(#N, X), notin p(#N, X), go(#M);",
        "b had no p(1)",
        "has no p(1)",
    ),
    (
        "never bad; keep r; up(#b); keep up; m(#b)@async :- go(); r()@next :- m(); durable r;
         bad() :- restarted(), up(), r();",
        "RESTARTS",
        "−up",
    ),
    (
        "never bad; timer t; t(#a, 1)@async :- go(); t(#a, 2)@async :- t(1); bad() :- t(2);",
        "timer t(1)*sets timer t",
        "Not shown",
    ),
    (
        "never bad; table t(-> v); t(#a, 0)@1; t(X + 1)@next :- t(X), X < 3; bad() :- t(1);",
        "State during the last step",
        "Final state",
    ),
    ("output g; keep g; m(#b)@async :- go(); e(#b)@1; g() :- m(), e();", "B  a step without messages first", "via"),
    ("never bad; m(#a, 1)@async :- go(); m(#b, X)@async :- m(#a, X); bad() :- m(#b, 1);", "sends m(1) to a", "timer"),
    ("never g; e(#b, 7)@1; m(#b)@async :- go(); g(#a, X)@async :- m(), e(X);", "input e(7)", "via"),
    (
        "never bad; keep s, k; m(#b, 1)@async :- go(); s() :- m(_); k() :- m(9); v(1) :- m(_); v(2) :- m(_), k();
         bad() :- m(_), v(1), notin v(2);",
        "derives no v(2)",
        "derives no v on",
    ),
    (
        "finally ok; keep e, ok; e(1, 2) :- m(); e(3, 3) :- m(); m(#b)@async :- go();
         ok()@next :- m(), notin e(X, X);",
        "but has e(3, 3)",
        "but has e(1, 2)",
    ),
    ("never bad; up(#b,1); m(#b)@async :- go(); up(2)@next :- m(); bad() :- up(1), up(2);", "+up(2)", "1→2"),
    (
        "never bad; keep k; m(#b)@async :- go(); k()@next :- m(); p() :- k(); p()@next :- m();
         q()@next :- p(); u()@next :- q(); bad() :- p(), u();",
        "+u",
        "−p",
    ),
    (
        "never bad; timer t; m(#b)@async :- go(); t(#N)@async :- m(#N); keep on; on()@next :- t();
         r(#a)@async :- m(), on(); bad() :- on();",
        "m from a [1]*sets timer t",
        "ignored",
    ),
    (
        "never bad; keep on; m(#b)@async :- go(); on()@next :- go(); r(#a)@async :- m(), on(); bad() :- m();",
        "no change",
        "ignored",
    ),
    (
        "never bad; lattice c(v: max); keep c; c(#b,0)@1; m(#b,1)@async :- go(); c(X)@next :- m(X);
         c(X+8)@next :- m(X); bad() :- c(V), V >= 9;",
        "c(X+8)@next",
        "c(X)@next",
    ),
    (
        "finally never bad; table r(-> v); r(#b,0)@1; keep s; m(#b,1)@async :- go(); s(X) :- m(X);
         r(X)@next :- s(X), X > 5; v(#N,X) :- r(#N,X), notin s(#N,7); bad() :- v(#b,0);",
        "r(v: 0)",
        "no rule for",
    ),
    (
        "never bad; keep d; p(#b,0)@async :- go(); p(#b,X+1)@async :- p(X), X<2; d()@next :- p(2);
         bad() :- d();",
        "sends p(1) to b",
        "timer",
    ),
    (
        "never bad; keep e, got; m(#b)@async :- go(); e(1,2)@next :- m(); got()@next :- m();
         bad() :- got(), notin e(X,X);",
        "no e(X1, X1)",
        "has no e\n",
    ),
    (
        "never bad; keep x,y; m(#b)@async :- go(); x()@next :- m(); n(#b)@async :- m(); y()@next :- n();
         keep z; z()@next :- go(); v() :- x(), notin z(); bad() :- v(), y();",
        "2 b sets x on m",
        "3 b derives v",
    ),
];

#[test]
fn traces_say_nothing_that_is_false_of_the_run() {
    for (rules, right, wrong) in ONCE_FALSE {
        let restarts = if rules.contains("restarted") { "1" } else { "0" };
        let answer = with_input(
            &["check", "-", "--why", "--restarts", restarts],
            &format!("nodes a, b; go(#a)@1; {rules}"),
        )
        .stdout;
        assert!(has_phrase(&answer, right) && !answer.contains(wrong), "{rules}\n{answer}");
    }
}

#[test]
fn programs_with_named_messages_can_be_rewritten() {
    let log = read_text("tests/corpus/reclamation/broadcast.ded");
    let race =
        "nodes a, b; output o; go(#a)@1; msg(#b, 1, x)@async :- go(#a); n(#b)@async :- go(#a);
        got(X) :- msg(X, _); o() :- n(), notin got(1); keep got, o;";
    for (command, program) in [("reclaim", log.as_str()), ("coordinate", race)] {
        let output = with_input(&[command, "-"], &format!("{program} message msg(id, value);"));
        assert_eq!(output.code, Some(0), "{output:#?}");
    }
}

#[test]
fn a_replayed_witness_explains_the_property_that_it_claims() {
    let program =
        "nodes a; e(#a, 1)@1; f(#a, 2)@1; x() :- e(1); y() :- f(2); reachable x; never y;";
    let directory = directory();
    let file = path_argument(directory.path(), "runs.json");
    with_input(&["check", "-", "--witness", &file], program);
    let answer = with_input(&["replay", "-", "--schedule", &file], program).stdout;
    assert!(answer.contains("y() :- f(2);"), "{answer}");
}

#[test]
fn reasons_reach_the_guard_of_an_input() {
    let lock = read_text("tests/proofs/invariants/rw-lock.ded");
    let answer = with_input(
        &["check", "-"],
        &lock.replace("notin holder(_, _);", "notin holder(_, write);"),
    )
    .stdout;
    assert!(
        answer.contains("eligible(C, write) :- queue(C, write), notin holder(_, write);"),
        "{answer}"
    );
}

#[test]
fn reasons_quote_a_broadcast_that_skips_a_peer_and_a_rule_that_drops_a_message() {
    let store = read_text("examples/intro.ded");
    let answer = with_input(&["check", "-"], &store.replace("R != N", "R > N")).stdout;
    assert!(
        has_phrase(&answer, "sends no update*needs R > N") && answer.contains("R > N;"),
        "{answer}"
    );
    let set = "nodes a, b; output member; keep added; go(#a)@1; added(#b)@async :- go(); removed(#b)@async :- go();
        removed()@next :- removed(), added(); member() :- added(), notin removed();";
    let answer = with_input(&["check", "-"], set).stdout;
    assert!(
        answer.contains("does not keep removed")
            && answer.contains("removed()@next :- removed(), added();"),
        "{answer}"
    );
}

#[test]
fn logs_get_no_generated_relation_and_no_advice_that_fails() {
    let directory = directory();
    let log = directory.path().join("log");
    let put = r#"{"node":"a","input":["put(k)","put(2)"]} {"node":"b","received":["m(k)","m(2)"]} {"node":"b"}"#;
    let fired = r#"{"node":"a","received":"t()"} {"node":"a","received":"t()"}"#;
    let sent = r#"{"node":"a","sent":"m(#b, 1)"} {"node":"a","sent":"m(#b, 1)"}"#;
    for (rules, lines, verdict, wrong) in [
        ("const k = 3;", put, "accepted", "watershed replay"),
        ("table t(-> v); t(V)@next :- m(V);", put, "violated", "t_key"),
        ("timer t; t()@async :- put(_);", fired, "refused", "--duplications"),
        ("", sent, "refused", "m_sent"),
    ] {
        write_file(&log, lines.replace("} ", "}\n"));
        let program = format!("nodes a, b; put(#a, 1)@1; once m(#b, X)@async :- put(X); {rules}");
        let answer = with_input(&["conform", "-", log.to_str().expect("UTF-8")], &program).stdout;
        assert!(answer.starts_with(verdict) && !answer.contains(wrong), "{rules}\n{answer}");
    }
}

#[test]
fn the_page_of_rounds_shows_only_what_the_user_wrote() {
    let program = "nodes a, b; table t(k -> v, w); t(#b, k, 0, 0)@1; go(#a); due(#b, k);
        once m(#b, 1)@async :- go(); t(k, v: V)@next :- m(V);
        pre(#b) :- due(#b, _); post(#b) :- due(#b, _), forall (due(#b, K) => t(#b, K, 1, _));";
    let page = with_input(&["faults", "-", "--format", "html"], program).stdout;
    let start = "<span class=\"\">gains t(#b, k, 0, 0)";
    assert_eq!(page.matches(start).count(), 2, "the tables of both runs start alike: {page}");
    for generated in ["m_sent", "t_v", "t_next", "post_missing"] {
        assert!(!page.contains(generated), "{generated}: {page}");
    }
}

#[test]
fn the_page_of_rounds_shows_what_rules_derive_from_earlier_rounds() {
    let program = "nodes a, b; go(a)@1; go(b)@1; me(b); m(b)@async :- go(a);
        m(N)@next :- m(N); ok(N)@next :- ok(N);
        early(b) :- m(b), go(b)@1; ok(b)@next :- early(b); pre(b) :- me(b); post(b) :- ok(b);";
    let page = with_input(&["faults", "-", "--eot", "4", "--format", "html"], program).stdout;
    assert!(page.contains("gains m(b), early(b)"), "{page}");
}
