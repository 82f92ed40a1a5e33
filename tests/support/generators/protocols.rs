//! Generates protocols, to which [`questions`] adds properties.
//!
//! A protocol is a chain of phases. Each phase sends a message `mI(Sender, Term, Value)` because of
//! the event of the phase before. If the addressee accepts the message, it has the event
//! `eI(Sender, Term, Value)`, which can change its state. Terms are limited, and no phase leads
//! back to an earlier one. So only heartbeats and repetitions go on forever.

mod questions;

use crate::load::Source;
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// The maximum of [`Generator::size`].
const MAX_SIZE: u32 = 9;

/// A program with its faults.
pub struct Protocol {
    pub text: String,
    pub faults: FaultOptions,
}

impl Protocol {
    pub fn source(&self) -> Source {
        Source::text(&self.text).with_faults(self.faults.clone())
    }

    /// Returns a shell command that checks the protocol.
    pub fn command(&self) -> String {
        let FaultOptions { omissions, crashes, restarts, duplications, disconnects, nodes, .. } =
            &self.faults;
        let limits = [
            ("omissions", omissions),
            ("crashes", crashes),
            ("restarts", restarts),
            ("duplications", duplications),
            ("disconnects", disconnects),
        ];
        let limits = limits
            .iter()
            .filter(|(_, limit)| **limit > 0)
            .map(|(name, limit)| format!(" --{name} {limit}"));
        let options: String = limits
            .chain(nodes.iter().map(|nodes| format!(" --faulty {}", nodes.join(","))))
            .collect();
        format!("watershed check - --all{options} <<END\n{}END", self.text)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Hub,
    Server,
}

struct Generator<'r> {
    random: &'r mut ChaCha8Rng,
    text: String,
    has_hub: bool,
    servers: u32,
    /// About how often a run has the event of the latest phase.
    events: u32,
    /// An estimate of the logarithm of the number of states. Each message of a run counts as 1.
    size: u32,
    /// The relations that a node carries, which can be durable.
    state: Vec<String>,
}

/// Returns a random protocol. Its nodes are `s1`, `s2`, … and perhaps `hub`, and its values are
/// `v1`, `v2` and `none`.
fn without_properties(random: &mut ChaCha8Rng) -> Protocol {
    std::iter::repeat_with(|| attempt(random)).flatten().next().expect("a protocol")
}

/// Returns a random protocol, or `None` if it seems too large.
fn attempt(random: &mut ChaCha8Rng) -> Option<Protocol> {
    let has_hub = random.random_bool(0.5);
    let mut generator = Generator {
        random,
        text: String::new(),
        has_hub,
        servers: 2,
        events: 1,
        size: 0,
        state: Vec::new(),
    };
    generator.add_network();
    generator.add_state();
    let first = if has_hub && generator.chance(75) { Role::Hub } else { Role::Server };
    generator.add_trigger(first);
    let phases = generator.pick(&[1, 2, 2, 2, 3, 3]);
    let (mut sender, mut role) = (first, first);
    for phase in 1..=phases {
        (sender, role) = (role, generator.add_message(phase, sender, role));
        generator.add_event(phase);
        for _ in 0..generator.pick(&[1, 1, 2]) {
            generator.add_effect(phase);
        }
    }
    if generator.chance(20) {
        generator.add_difference(phases);
    }
    let faults = generator.add_faults();
    (generator.size <= MAX_SIZE).then_some(Protocol { text: generator.text, faults })
}

impl Generator<'_> {
    fn chance(&mut self, percent: u32) -> bool {
        self.random.random_ratio(percent, 100)
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(self.random).expect("a choice")
    }

    fn add(&mut self, line: &str) {
        self.text += line;
        self.text.push('\n');
    }

    /// Adds a line in which `$` stands for the number of a phase, and `^` for the number before it.
    fn add_for(&mut self, phase: u32, line: &str) {
        self.add(
            &line
                .replace('$', &phase.to_string())
                .replace('^', &phase.saturating_sub(1).to_string()),
        );
    }

    fn add_one(&mut self, phase: u32, lines: &[&str]) {
        let line = self.pick(lines);
        self.add_for(phase, line);
    }

    fn add_network(&mut self) {
        let servers = if self.chance(if self.has_hub { 15 } else { 35 }) { 3 } else { 2 };
        self.servers = servers;
        self.size += servers + u32::from(self.has_hub) - 2;
        self.add(&format!("nodes s[{servers}]{};", if self.has_hub { ", hub" } else { "" }));
        let some = if self.has_hub { "serial s;" } else { "serial s1;" };
        self.add_one(0, &[["serial;"; 7].as_slice(), &["", some, "serial s2;"]].concat());
        self.add_one(0, &[[""; 10].as_slice(), &["fifo;", "fifo m1;"]].concat());
        self.add_one(0, &["value(v1);", "value(v1);  value(v2);"]);
    }

    /// Adds a term that rises with `bump`, and a value that `take` replaces.
    fn add_state(&mut self) {
        self.add("term(0)@1;  held(none)@1;");
        self.add_one(
            0,
            &[
                "known(T) :- term(T);  known(T) :- bump(T);  term(max<T>)@next :- known(T);",
                "table term(-> number);  term(T)@next :- bump(T), term(U), T > U;",
            ],
        );
        self.add_one(
            0,
            &[
                "table held(-> value);  held(V)@next :- take(V);",
                "held(V)@next :- take(V);  held(V)@next :- held(V), notin take(_);",
            ],
        );
        self.add("event bumped, taken;  bump(T) :- bumped(T);  take(V) :- taken(V);");
        self.state.extend(["term", "held"].map(String::from));
    }

    /// Adds the event `e0`, with which a node begins a new term.
    fn add_trigger(&mut self, role: Role) {
        let at = if role == Role::Hub { "N == hub" } else { "s(#N, N)" };
        let terms = self.pick(&[1, 1, 2]);
        let line = match self.random.random_range(0..10) {
            0..4 => format!("may {} go(#N, V) :- {at}, value(#N, V);", self.pick(&[1, 1, 2])),
            4..6 => format!(
                "timer go;  go(#N, V)@async :- start(#N), {at}, value(#N, V);  go(V)@async :- go(V);"
            ),
            6 => format!(
                "timer go;  go(#N, V)@async :- start(#N), {at}, value(#N, V);  delete go(_)@next :- e1(_, _, _);"
            ),
            7 => format!("go(#N, V)@async :- start(#N), {at}, value(#N, V);"),
            _ => format!("go(#N, V) :- start(#N), {at}, value(#N, V);"),
        };
        self.add(&line);
        let (starters, values) = (
            if role == Role::Hub { 1 } else { self.servers },
            1 + u32::from(self.text.contains("v2")),
        );
        self.events = match &line[..5] {
            "may 1" => 1,
            "may 2" => 2,
            _ if line.contains("@async") => starters * terms,
            _ => starters * values,
        };
        self.size += values - 1 + if line.contains("@async") { starters * values / 2 } else { 0 };
        if line.contains("start") {
            self.add_one(
                0,
                &[
                    "start()@1;",
                    "start()@1;",
                    "boot()@1;  start() :- boot();  start() :- restarted();",
                ],
            );
        }
        self.add(&format!(
            "e0(#N, N, T + 1, V) :- go(#N, V), term(#N, T), T < {terms};  bump(T) :- e0(_, T, _);"
        ));
        if self.chance(30) {
            self.add_effect(0);
        }
    }

    /// Adds the message of a phase, and returns the role of its addressees. Nodes of `role` had the
    /// event before, because of a message from `sender`.
    fn add_message(&mut self, phase: u32, sender: Role, role: Role) -> Role {
        let (addressees, next) = match self.random.random_range(0..10) {
            0..6 if phase > 1 => ("P == F", sender),
            0..7 if self.has_hub && role == Role::Server => ("P == hub", Role::Hub),
            9 => ("s(#N, P)", Role::Server),
            _ => ("s(#N, P), P != N", Role::Server),
        };
        let contents = self.pick(&[
            "T == U, V == W",
            "T == U, V == W",
            "T == U, held(#N, V)",
            "term(#N, T), V == W",
        ]);
        self.add_for(
            phase,
            &format!("out$(#N, P, T, V) :- e^(#N, F, U, W), {addressees}, {contents};"),
        );
        self.add_one(
            phase,
            &[
                "m$(#P, N, T, V)@async :- send$(#N, P, T, V);",
                "m$(#P, N, T, V)@async :- send$(#N, P, T, V);",
                "m$(#P, N, T, V)@async :- send$(#N, P, T, V);",
                "p$(#P, (N, (T, V)))@async :- send$(#N, P, T, V);  m$(F, T, V) :- p$((F, (T, V)));",
            ][..if phase == 1 && self.text.contains("fifo m1") { 3 } else { 4 }],
        );
        let line = match self.random.random_range(0..14) {
            0 => "send$(P, T, V)@next :- out$(P, T, V);",
            1 => "timer wait$;  wait$(P, T, V)@async :- out$(P, T, V);  send$(P, T, V) :- wait$(P, T, V);",
            // A heartbeat that waits for its reply, and ends with its term.
            2..5 => {
                "timer beat$;  beat$(P, T, V)@async :- out$(P, T, V);  beat$(P, T, V)@async :- beat$(P, T, V), term(T);
send$(P, T, V) :- beat$(P, T, V), notin busy$(P);  back$(#F, N)@async :- m$(#N, F, _, _);
busy$(P)@next :- send$(P, _, _);  busy$(P)@next :- busy$(P), notin back$(P);"
            }
            // A repetition that fills the network.
            5 => {
                "timer beat$;  beat$(P, T, V)@async :- send$(P, T, V);
send$(P, T, V) :- out$(P, T, V);  send$(P, T, V) :- beat$(P, T, V), term(T);"
            }
            // Two copies.
            6 => "send$(P, T, V) :- out$(P, T, V);  send$(P, T, V)@next :- out$(P, T, V);",
            _ => "send$(P, T, V) :- out$(P, T, V);",
        };
        self.add_for(phase, line);
        if addressees.starts_with("s(") {
            self.events *=
                self.servers - u32::from(role == Role::Server && addressees.contains("!="));
        }
        self.size += self.events
            * if line.contains("beat") {
                3
            } else if line.contains('@') {
                2
            } else {
                1
            };
        next
    }

    /// Adds the condition on which a node accepts the message of a phase. A repeated message starts
    /// nothing twice.
    fn add_event(&mut self, phase: u32) {
        let guards = [
            "",
            ", term(U), T >= U",
            ", term(U), T >= U",
            ", held(none)",
            ", notin held(V)",
            ", term(U), T >= U, notin m$(_, 2, _)",
        ];
        // In the first phase, a node must be able to accept a message in its initial state.
        let others =
            if phase == 1 { [", term(U), T > U"; 2] } else { [", term(T)", ", notin held(none)"] };
        let guard = self.pick(&[guards.as_slice(), &others].concat());
        let gate = if self.chance(25) { self.add_gate(phase) } else { "" };
        self.add_for(phase, &format!("ok$(F, T, V) :- m$(F, T, V){guard}{gate};"));
        if self.chance(60) {
            self.add_one(phase, &["bump(T) :- ok$(_, T, _);", "bump(T) :- m$(_, T, _);"]);
        }
        let repeats = self.text.contains(&format!("beat{phase}"));
        let (line, state) = match self.random.random_range(if repeats { 0..6 } else { 0..10 }) {
            0..2 => ("e$(F, T, V) :- ok$(F, T, V), notin did$(T);  did$(T)@next :- e$(_, T, _);  keep did$;", "did"),
            2 => ("e$(F, T, V) :- ok$(F, T, V), notin did$(F);  did$(F)@next :- e$(F, _, _);  keep did$;", "did"),
            3..5 => (
                "heard$(F, T) :- ok$(F, T, _);  heard$(F, T)@next :- heard$(F, T), term(U), T >= U;
votes$(T, count<F>) :- heard$(F, T);  did$(T)@next :- e$(_, T, _);  keep did$;
e$(F, T, V) :- ok$(F, T, V), votes$(T, K), K >= QUORUM, notin did$(T);",
                "heard",
            ),
            5 => (
                "lattice heard$(Term, Who: set);  heard$(T, {F}) :- ok$(F, T, _);  keep heard$, did$;
e$(F, T, V) :- ok$(F, T, V), heard$(T, S), size(S) >= QUORUM, notin did$(T);  did$(T)@next :- e$(_, T, _);",
                "heard",
            ),
            // The second message counts, even if it is a copy of the first.
            6 => ("e$(F, T, V) :- ok$(F, T, V), did$(T);  did$(T)@next :- ok$(_, T, _);  keep did$;", "did"),
            _ => return self.add_for(phase, "e$(F, T, V) :- ok$(F, T, V);"),
        };
        let quorum = if phase == 1 { "1" } else { self.pick(&["1", "2"]) };
        self.add_for(phase, &line.replace("QUORUM", quorum));
        self.state.push(format!("{state}{phase}"));
    }

    /// Adds a condition that lets a message have an effect some time after it seemed to have none.
    /// Returns its literal.
    fn add_gate(&mut self, phase: u32) -> &'static str {
        let gate = self.pick(&[
            "shut$()@next :- m$(_, _, _), notin shut$();  shut$()@next :- shut$(), notin go(_);
open$() :- term(_), notin shut$();",
            "may 1 unlock$() :- term(T), T > 0;  open$()@next :- unlock$();  keep open$;
bump(T) :- m$(_, T, _);",
            "timer unlock$;  unlock$()@async :- bump(_);  open$()@next :- unlock$();  keep open$;
bump(T) :- m$(_, T, _);",
            "may 1 knock$() :- term(_);  door$(#P)@async :- knock$(#N), s(#N, P), P != N;
open$()@next :- door$();  keep open$;",
        ]);
        self.size += u32::from(gate.contains("unlock") || gate.contains("knock"));
        self.add_for(phase, gate);
        ", open$()"
    }

    fn add_effect(&mut self, phase: u32) {
        let (name, line) = self.pick(&[
            ("take", "take(V) :- e$(_, _, V);"),
            ("take", "take(V) :- e$(_, _, V);"),
            ("take", "take(none) :- m1(_, T, _), term(U), T > U;"),
            ("log", "log$(T, V)@next :- e$(_, T, V);  keep log$;"),
            ("last", "last$(F)@next :- e$(F, _, _);  last$(F)@next :- last$(F), notin e$(_, _, _);"),
            ("odd", "odd$()@next :- e$(_, _, _), notin odd$();  odd$()@next :- odd$(), notin e$(_, _, _);"),
            ("fresh", "fresh$(V)@next :- e$(_, _, V);"),
            ("late", "late$(T)@next :- m1(_, T, _), term(U), T < U;  keep late$;"),
            ("both", "both$()@next :- m1(F, T, V), m1(G, U, W), (F, T, V) != (G, U, W);  keep both$;"),
            ("saw", "history saw$;  saw$(N, T) :- e$(#N, _, T, _);"),
            ("after", "history was$, after$;  was$(N) :- e$(#N, _, _, _);  after$(M, N) :- m1(#N, _, _, _), was$(M);"),
            ("idle", "history idle$, had$;  had$(N) :- e$(#N, _, _, _);  idle$(N, T) :- term(#N, T), had$(M), M != N;"),
        ]);
        if !self.text.contains(&format!("{name}{phase}(")) {
            self.add_for(phase, line);
            self.state
                .extend(["log", "last", "odd"].contains(&name).then(|| format!("{name}{phase}")));
        }
    }

    /// Makes nodes or values nearly symmetric.
    fn add_difference(&mut self, phase: u32) {
        self.add_one(
            phase,
            &[
                "bumped(#s1, 1)@1;",
                "bumped(#s2, 1)@2;",
                "taken(#s2, v1)@1;",
                "bump(2) :- e$(s2, _, _);",
                "bump(2) :- e$(_, _, v2);",
                "bump(2) :- e$(#N, F, _, _), F < N;",
                "bump(2) :- e$(_, _, V), value(W), W < V;",
                "least(min<P>) :- s(P);  bump(2) :- e$(#N, _, _, _), least(#N, N);",
                "best(max<P>) :- value(V), P == (1, V);  bump(2) :- e$(_, _, V), best((_, V));",
            ],
        );
    }

    fn add_faults(&mut self) -> FaultOptions {
        let mut faults = FaultOptions::default();
        for _ in 0..self.pick(&[0, 0, 0, 1, 1, 1, 1, 2]) {
            self.size += 2;
            match self.random.random_range(0..7) {
                0 => faults.omissions += 1,
                1 => faults.crashes += 1,
                2..4 => faults.duplications += 1,
                _ => faults.restarts += 1,
            }
        }
        if faults.omissions + faults.crashes + faults.duplications + faults.restarts > 0 {
            let nodes = self.pick(&["", "s", "s1", "s2", if self.has_hub { "hub" } else { "s" }]);
            faults.nodes = (!nodes.is_empty()).then(|| vec![nodes.to_string()]);
        }
        for relation in std::mem::take(&mut self.state) {
            if faults.restarts > 0 && self.chance(50) {
                self.add(&format!("durable {relation};"));
            }
        }
        faults
    }
}

/// Returns the protocol of a seed, with its properties.
pub fn protocol(seed: u64) -> Protocol {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut protocol = without_properties(&mut random);
    let (program, _) = protocol.source().analyzed();
    protocol.text += &questions::questions(&program, &mut random);
    protocol
}
