//! `expand`: prints the plain program for a program with shorthands.

use serde_json::Value;
use std::path::Path;
use support::command::{watershed, with_input};
use support::repository::read_text;
use support::seeds;

fn plain(text: &str) -> String {
    let output = with_input(&["expand", "-"], text);
    assert_eq!(output.code, Some(0), "{text}: {output:?}");
    output.stdout
}

#[test]
fn each_shorthand_stands_for_rules() {
    for (short, long) in [
        ("keep p; p(#n, a, b)@1;", "p(X1, X2)@next :- p(X1, X2);\np(#n, a, b)@1;\n"),
        ("const n = 2; p(X) :- q(X), X > n;", "p(X) :- q(X), X > 2;\n"),
        ("const n = m, m = 3; p(#a, n); never p;", "p(#a, 3);\nnever p;\n"),
        (
            "output m; once m(#N, X)@async :- q(X), peer(N); event q, peer;",
            "output m;\nm_due(N, X) :- q(X), peer(N);\nm_sent(N, X)@next :- m_due(N, X);\n\
             m(#N, X)@async :- m_due(N, X), notin m_sent(N, X);\nevent q, peer;\n",
        ),
        (
            "output t; table t(k -> v); t(K, 0)@next :- add(#a, K); delete t(K)@next :- drop(K); event add, drop;",
            "output t;\nt(K, V)@next :- t_row(K, V), notin t_deleted(K);\n\
             t(K, V)@next :- t(K, V), notin t_row(K, _), notin t_deleted(K);\n\
             never t_key;\nt_key(K) :- t(K, A), t(K, B), A != B;\nt_row(#a, K, 0) :- add(#a, K);\nt_deleted(K) :- drop(K);\nevent add, drop;\n",
        ),
        (
            "never p; key p(K, _); p(K, V) :- q(K, V); event q;",
            "never p;\nnever p_key;\np_key(Node) :- p(Node, A), p(Node, B), A != B;\np(K, V) :- q(K, V);\nevent q;\n",
        ),
        (
            "never p; key p(K, _), q(K, _); p(K, V) :- q(K, V); event q;",
            "never p;\nnever p_key;\nkey q(K, _);\np_key(Node) :- p(Node, A), p(Node, B), A != B;\np(K, V) :- q(K, V);\nevent q;\n",
        ),
    ] {
        assert_eq!(plain(short), long, "{short}");
        assert_eq!(plain(long), long, "{short}: a plain program stays as it is");
    }
}

/// Each program with shorthands has the same answer as its plain program.
#[test]
fn plain_programs_have_the_same_answers() {
    let mut programs = Vec::new();
    for family in ["services", "questions"] {
        let files = std::fs::read_dir(Path::new("tests/corpus").join(family))
            .expect("a family of programs");
        for path in files.map(|entry| entry.expect("a readable directory").path()) {
            let text = read_text(&path);
            let words = ["const ", "keep ", "once ", "table ", "key "];
            if text.lines().any(|line| words.iter().any(|word| line.starts_with(word))) {
                programs.push(path);
            }
        }
    }
    assert!(programs.len() >= 35, "{} programs", programs.len());
    programs.sort();
    for path in seeds::sample(programs, 4) {
        let path = path.to_str().expect("UTF-8");
        let long = watershed(&["expand", path]).stdout;
        let answer = |output: support::command::Output| {
            let mut json = output.json();
            let states: Vec<Value> = json["invariants"]
                .as_array()
                .expect("a list of properties")
                .iter()
                .map(|property| property["holds"].clone())
                .collect();
            let found = ["verdict", "certain", "contested", "chosen"].map(|key| json[key].take());
            (output.code, found, states)
        };
        let short = answer(watershed(&["check", path, "--format", "json"]));
        assert_eq!(short, answer(with_input(&["check", "-", "--format", "json"], &long)), "{path}");
    }
}
