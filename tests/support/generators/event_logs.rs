//! Generates programs that store, send, hide and join the entries of logs.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use std::fmt::Write as _;

/// The stores of a program, with their columns.
const STORES: [(&str, &str); 5] =
    [("log", "X, Y"), ("item", "X, Y"), ("gone", "X"), ("done", "X"), ("pair", "X, Y")];

pub struct Generator {
    pub random: ChaCha8Rng,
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
    pub fn events(&mut self) -> String {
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

    /// Returns a program in which inputs and a timer take the place of the given events.
    pub fn program_with_environment(&mut self) -> String {
        let mut text = self.program().replace("event put, drop, blink;\n", "");
        text.push_str("offered(#a, 1, u);\n");

        let guard = if self.chance(25) { self.rest(true) } else { String::new() };
        let _ = writeln!(text, "may {} put(X, Y) :- offered(X, Y){guard};", self.one(&[1, 1, 2]));
        text.push_str(self.one(&[
            "may 1 drop(#a, 1);\n",
            "may 1 drop(#b, 1);\n",
            "may 1 drop(X) :- item(X, _);\n",
            "must drop(X) :- item(X, _), notin gone(X);\n",
        ]));

        let cause = self.one(&["put(X, _)", "drop(X)", "log(X, _)", "log(X, _), notin done(X)"]);
        let _ = writeln!(text, "timer blink;\nblink(X)@async :- {cause};");
        if self.chance(30) {
            let _ = writeln!(text, "delete blink(X)@next :- {};", self.store());
        }
        if self.chance(30) {
            text.push_str(self.one(&["timely;\n", "serial;\n", "causal;\n", "durable log;\n"]));
        }
        text
    }

    /// Returns a program without its events.
    pub fn program(&mut self) -> String {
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
