//! Small programs whose goals depend on guarantees, each with all declarations that it could get.
//!
//! A client sends to a server, directly and through a relay. The server remembers what it has seen,
//! and goes `wrong` on some combinations of that. There are three families, so that each has few
//! enough selections to try them all.

use itertools::Itertools;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

/// Some declarations, with the price that the interface documents for them.
pub type PricedText = (u64, String);

/// A program to coordinate.
pub struct Uncoordinated {
    pub text: String,
    pub restarts: u32,
    /// A selection takes one alternative from each list.
    alternatives: Vec<Vec<PricedText>>,
}

impl Uncoordinated {
    /// Returns all selections, from the cheapest on.
    pub fn selections(&self) -> Vec<PricedText> {
        let combine = |parts: Vec<&PricedText>| {
            (
                parts.iter().map(|(price, _)| price).sum(),
                parts.iter().map(|(_, text)| text).join(""),
            )
        };
        self.alternatives.iter().multi_cartesian_product().map(combine).sorted().collect()
    }

    /// Adds one of some lines. It may never fire, so that any plan which passes `check` counts.
    fn add(&mut self, rng: &mut ChaCha8Rng, lines: &[&str]) {
        for item in lines.choose(rng).expect("a line").split_terminator(';') {
            self.text += &format!("{}; // allow: W0707\n", item.trim());
        }
    }

    fn offer(&mut self, price: u64, texts: &[&str]) {
        let priced = texts.iter().map(|text| (price, text.to_string()));
        self.alternatives.push(priced.chain([PricedText::default()]).collect());
    }

    fn offer_orders(&mut self, messages: &[&str]) {
        let lists = messages.iter().copied().powerset();
        self.alternatives.push(lists.map(|list| declaration("causal", 5, &list)).collect());
        self.alternatives.push(connections(messages));
    }

    fn add_relay(&mut self, rng: &mut ChaCha8Rng) {
        self.add(
            rng,
            &[
                "start(#client, 1)@1; start(#client, 2)@2;",
                "start(#client, 1)@1; may 1 start(#client, 2) :- began(#client);
                 began()@next :- start(_); keep began;",
            ],
        );
        self.add(rng, &["a(#server, X)@async :- start(X);", "a(#server, 1)@async :- start(1);"]);
        self.add(rng, &["c(#relay, X)@async :- start(X);", "c(#relay, 2)@async :- start(2);"]);
        self.add(
            rng,
            &[
                "b(#server, X)@async :- c(X);",
                "b(#server, 2)@async :- start(2); a(#server, X)@async :- c(X);",
                "b(#server, 2)@async :- start(2); b(#server, 1)@async :- c(2);",
            ],
        );
        self.offer_orders(&["a", "b", "c"]);
    }

    fn add_timers(&mut self, rng: &mut ChaCha8Rng) {
        self.add(rng, &["timer a, b; start(#server)@1; c(#relay)@async :- start();"]);
        self.add(rng, &["a(1)@async :- start();", "a(1)@async :- start(); a(2)@async :- a(1);"]);
        self.add(
            rng,
            &[
                "b(2)@async :- start();",
                "b(2)@async :- start(); b(1)@async :- a(1);",
                "b(2)@async :- c(#server); c(#server)@async :- c(#relay);",
                "b(2)@async :- start(); c(#server)@async :- c(#relay);
             c(#relay)@async :- c(#server); b(2)@async :- b(2);",
                "b(2)@async :- start(); c(#server)@async :- c(#relay);
             late()@next :- b(2), notin c(), notin done(); late()@next :- late(), notin c();
             b(2)@async :- c(), late(); c(#relay)@async :- c(), late();
             done()@next :- c(#server), notin late(#server); keep done; finally done;",
            ],
        );
        self.offer(6, &["timer a < b;", "timer b < a;"]);
        self.offer(3, &["timely;"]);
        self.offer_orders(&["c"]);
    }

    fn add_restarts(&mut self, rng: &mut ChaCha8Rng) {
        self.restarts = rng.random_range(1..=2);
        self.add(rng, &["timer b; start(#client, 1)@1; start(#client, 2)@2;"]);
        self.add(rng, &["a(#server, X)@async :- start(X);"]);
        self.add(
            rng,
            &[
                "b(2)@async :- a(1);",
                "b(X)@async :- a(X), notin seen_a(_);",
                "b(2)@async :- a(2); b(1)@async :- restarted(), seen_a(1);",
            ],
        );
        for relation in ["b", "seen_a", "seen_b", "wrong"] {
            self.offer(4, &[&format!("durable {relation};")]);
        }
        self.offer(3, &["timely;"]);
        self.offer_orders(&["a"]);
    }
}

fn declaration(keyword: &str, price_per_pair: u64, names: &[&str]) -> PricedText {
    let count = names.len() as u64;
    let text = if count == 0 { String::new() } else { format!("{keyword} {};", names.join(", ")) };
    (price_per_pair * count * (count + 1) / 2, text)
}

/// Returns all ways to put some of the messages on connections.
fn connections(messages: &[&str]) -> Vec<PricedText> {
    let Some((&first, others)) = messages.split_first() else { return vec![PricedText::default()] };
    let mut all = connections(others);
    for mut partners in others.iter().copied().powerset() {
        let rest = Vec::from_iter(others.iter().copied().filter(|name| !partners.contains(name)));
        partners.push(first);
        let (price, text) = declaration("fifo", 2, &partners);
        all.extend(
            connections(&rest).into_iter().map(|(more, tail)| (price + more, text.clone() + &tail)),
        );
    }
    all
}

/// Returns the program for a seed. Only `server` is meant to restart.
pub fn program(seed: u64) -> Uncoordinated {
    let rng = &mut ChaCha8Rng::seed_from_u64(seed);
    let text = "nodes client, relay, server; serial client, relay;\n".to_string();
    let mut program = Uncoordinated { text, restarts: 0, alternatives: Vec::new() };
    match seed % 3 {
        0 => program.add_relay(rng),
        1 => program.add_timers(rng),
        _ => program.add_restarts(rng),
    }
    if rng.random_bool(0.5) {
        program.offer(1, &["serial server;"]);
    } else {
        program.add(rng, &["serial server;"]);
    }

    program
        .add(rng, &["seen_a(X)@next :- a(X); seen_b(X)@next :- b(X); keep seen_a, seen_b, wrong;"]);
    for _ in 0..rng.random_range(1..=2) {
        // Usually, it is wrong to deviate from the order in which these are sent.
        let mut events = ["a(1)", "b(1)", "a(2)", "b(2)"];
        if rng.random_bool(0.25) {
            events.shuffle(rng);
        }
        let position = rng.random_range(1..events.len());
        let later = events[position];
        let earlier = events[rng.random_range(0..position)];
        program.add(
            rng,
            &[
                &format!("wrong()@next :- {later}, notin seen_{earlier};"),
                &format!("wrong()@next :- {earlier}, seen_{later};"),
                &format!("wrong()@next :- {earlier}, {later};"),
            ],
        );
    }

    program.add(
        rng,
        &[
            "never wrong;",
            "never wrong; reachable both; both() :- seen_a(_), seen_b(_);",
            "never wrong; finally seen_b;",
            "finally never wrong;",
            "output wrong, seen_a;",
            "output seen_b; choice wrong;",
        ],
    );
    program
}
