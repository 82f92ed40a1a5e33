//! Random event-log programs. `reclaim` must not change their outputs, also if one message is lost
//! and one is doubled.
//!
//! The programs store what events, messages and other stores tell them, send it, hide it and join
//! it. Most of them keep their declared keys, because the second column of a fact depends on the
//! first one.

use super::campaign::Tally;
use crate::seeds;
use dedalus::program::resolve;
use dedalus::syntax::ast::Ast;
use dedalus::syntax::load::Input;
use edelweiss::question::{Answer, Options, attempt, recheck};
use edelweiss::uses::Use;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use semantics::budget::Budget;
use std::fmt::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use verify::read::{Read, read_trees};
use watershed::equiv::question::Comparison;

/// The stores of a program, with their columns.
const STORES: [(&str, &str); 5] =
    [("log", "X, Y"), ("item", "X, Y"), ("gone", "X"), ("done", "X"), ("pair", "X, Y")];

struct Generator {
    random: ChaCha8Rng,
}

impl Generator {
    fn chance(&mut self, percent: u32) -> bool {
        self.random.random_range(0..100) < percent
    }

    fn one<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())]
    }

    /// Returns an atom of a store that reads `X`, and perhaps `Y`.
    fn store(&mut self) -> String {
        let (name, columns) = self.one(&STORES);
        let columns = if columns == "X" { "X" } else { self.one(&["X, Y", "X, Y", "X, _"]) };
        format!("{name}({columns})")
    }

    /// Returns what a body may have besides its first atom.
    fn rest(&mut self, binds_second: bool) -> String {
        let mut rest = String::new();
        if self.chance(45) {
            let _ = write!(rest, ", notin {}", self.hidden(binds_second));
        }
        if self.chance(15) {
            let _ = write!(rest, ", notin {}", self.hidden(binds_second));
        }
        if self.chance(20) {
            let (name, columns) = self.one(&STORES);
            let columns = if columns == "X" { "X" } else { self.one(&["X, _", "X, Z"]) };
            let _ = write!(rest, ", {name}({columns})");
        }
        if self.chance(10) {
            rest.push_str(self.one(&[", X != 1", ", X < 3", ", blink(X)", ", notin blink(X)"]));
        }
        rest
    }

    fn hidden(&mut self, binds_second: bool) -> String {
        let (name, columns) = self.one(&STORES);
        let columns = match columns {
            "X" => "X",
            _ if binds_second => self.one(&["X, _", "X, _", "X, Y", "_, Y"]),
            _ => "X, _",
        };
        format!("{name}({columns})")
    }

    /// Returns the events of a program, one in each line.
    fn events(&mut self) -> String {
        let mut text = String::new();
        for number in 1..=self.random.random_range(1..=3) {
            let (node, step) = (self.one(&["a", "b"]), self.random.random_range(1..=3));
            let second = if self.chance(90) { ["u", "v", "u"][number as usize - 1] } else { "w" };
            let _ = writeln!(text, "put(#{node}, {number}, {second})@{step};");
        }
        for event in ["drop", "blink"] {
            let (node, number) = (self.one(&["a", "b"]), self.random.random_range(1..=3));
            let _ =
                writeln!(text, "{event}(#{node}, {number})@{};", self.random.random_range(1..=4));
        }
        text
    }

    /// Returns a program without its events.
    fn program(&mut self) -> String {
        let mut text = String::from(
            "nodes a, b;\nevent put, drop, blink;\noutput shown, kept;\npeer(#a, b);\npeer(#b, a);\n",
        );
        for (name, columns) in STORES {
            if columns == "X, Y" && self.chance(40) {
                let _ = writeln!(text, "key {name}(X, _);");
            }
        }
        if self.chance(15) {
            let _ = writeln!(
                text,
                "seal {}(X, _) :- {}(X);",
                self.one(&["log", "item", "pair"]),
                self.one(&["gone", "done"])
            );
        }
        for (name, columns) in STORES {
            let carries = if self.chance(90) { "" } else { ", notin blink(X)" };
            let _ = writeln!(text, "{name}({columns})@next :- {name}({columns}){carries};");
            for _ in 0..self.one(&[1, 1, 2]) {
                let source = match columns {
                    "X" => self.one(&[
                        "drop(X)",
                        "drop(X)",
                        "told(X)",
                        "log(X, _)",
                        "item(X, _)",
                        "view(X, _)",
                    ]),
                    _ => self.one(&[
                        "put(X, Y)",
                        "put(X, Y)",
                        "msg(X, Y)",
                        "msg(X, Y)",
                        "log(X, Y)",
                        "item(X, Y)",
                        "view(X, Y)",
                    ]),
                };
                let (suffix, rest) = (
                    self.one(&["", "", "@next"]),
                    if self.chance(30) { self.rest(columns != "X") } else { String::new() },
                );
                let _ = writeln!(text, "{name}({columns}){suffix} :- {source}{rest};");
            }
        }
        let from = self.one(&["log(X, Y)", "item(X, Y)", "pair(X, Y)", "put(X, Y)"]);
        let rest = if self.chance(25) { self.rest(true) } else { String::new() };
        let _ = writeln!(text, "msg(#N, X, Y)@async :- {from}, peer(N){rest};");
        let from = self.one(&["gone(X)", "done(X)", "drop(X)"]);
        let _ = writeln!(text, "told({}, X)@async :- {from};", self.one(&["#a", "#b"]));
        let from = self.one(&["log(X, Y)", "item(X, Y)", "pair(X, Y)", "msg(X, Y)"]);
        let _ = writeln!(text, "view(X, Y) :- {from}{};", self.rest(true));
        let _ = writeln!(text, "shown(X) :- {}{};", self.store(), self.rest(false));
        let from = self.one(&["view(X, Y)", "log(X, Y)", "msg(X, Y)", "pair(X, Y)"]);
        let _ = writeln!(text, "kept(X, Y) :- {from};");
        if self.chance(60) {
            text.push_str("kept(X, Y)@next :- kept(X, Y);\n");
        }
        text
    }
}

fn options() -> Options {
    Options { faults: [1, 1], instance: Default::default(), mutation: None }
}

fn budget() -> Budget {
    Budget { max_states: 3_000, max_transitions: 100_000, ..Budget::default() }
}

fn read(text: &str) -> (Read, Vec<Ast>) {
    let input = Input::Text { name: "random.ded".to_string(), text: text.to_string() };
    read_trees(&[input], &resolve::Options::default())
}

/// Rewrites a program and checks the result. Returns `None` if the program is not valid.
fn answer(text: &str) -> Option<Answer> {
    let (read, trees) = read(text);
    let (program, analysis) = read.program?;
    attempt(&program, &analysis, &trees, options(), &budget(), &mut |_| ()).ok()
}

fn check(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let mut generator = Generator { random: ChaCha8Rng::seed_from_u64(seed) };
    let rules = generator.program();
    let [text, other] = [0, 1].map(|_| format!("{rules}{}", generator.events()));
    tally.programs += 1;
    let Some(answer) = answer(&text) else {
        tally.count("not valid");
        return Ok(());
    };
    tally.count(answer.verdict().name());
    let freed = answer.written.plan.freed.values();
    tally.count_by(freed.len() as u64, "logs freed");
    tally.count_by(
        freed.filter(|uses| uses.iter().any(|one: &Use| one.is_sealed)).count() as u64,
        "freed with a seal",
    );
    tally.count_by(answer.written.plan.acknowledged.len() as u64, "rules acknowledged");
    tally.count_by(answer.written.plan.guarded.len() as u64, "logs that refuse entries");
    tally.count_by(answer.written.ranges.len() as u64, "memories as ranges");
    let after = &answer.written.text;
    if let Some(difference) = answer.difference() {
        return Err(format!("another outcome {:?}\n{text}\n// after:\n{after}", difference.model));
    }
    if answer.written.plan.freed.is_empty() {
        return Ok(());
    }
    // The new rules must be right for other events, too, if these keep the promises.
    let is_event =
        |line: &&str| ["put(#", "drop(#", "blink(#"].iter().any(|event| line.starts_with(event));
    let rules: Vec<&str> = after.lines().filter(|line| !is_event(line)).collect();
    let events: Vec<&str> = other.lines().filter(is_event).collect();
    let after = format!("{}\n{}\n", rules.join("\n"), events.join("\n"));
    let (read, trees) = read(&other);
    let Some((program, analysis)) = read.program else { return Ok(()) };
    let promises = attempt(&program, &analysis, &trees, options(), &budget(), &mut |_| ());
    if promises.is_ok_and(|answer| !answer.broken.is_empty()) {
        return Ok(());
    }
    tally.count("compared with other events");
    match recheck(&program, &trees, &after, options(), &budget(), &mut |_| ()) {
        Ok(checks) => match checks.outputs.comparison {
            Comparison::Different(difference) => Err(format!(
                "another outcome {:?} of\n{other}\n// after:\n{after}",
                difference.model
            )),
            _ => Ok(()),
        },
        Err(error) => Err(format!("{:?} in\n{after}", error.error)),
    }
}

#[test]
fn reclaimed_programs_have_the_same_outputs() {
    let count = seeds::count(seeds::size(48, 400)) / 2;
    let found: Vec<(Tally, Result<(), String>)> = seeds::range(count)
        .into_par_iter()
        .map(|seed| {
            let mut tally = Tally::default();
            let checked = AssertUnwindSafe(|| check(seed, &mut tally));
            let found = catch_unwind(checked)
                .unwrap_or_else(|_| Err("it panics".to_string()))
                .map_err(|wrong| format!("seed {seed}: {wrong}"));
            (tally, found)
        })
        .collect();
    let mut tally = Tally::default();
    found.iter().for_each(|(one, _)| tally.add(one));
    println!("{tally}");
    let wrong: Vec<&String> = found.iter().filter_map(|(_, found)| found.as_ref().err()).collect();
    assert!(
        wrong.is_empty(),
        "{} programs change, such as {}",
        wrong.len(),
        wrong.iter().min_by_key(|text| text.len()).map_or("", |text| text)
    );
    tally.share("derived").at_least(1, 3);
}
