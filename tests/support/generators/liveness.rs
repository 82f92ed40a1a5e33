//! Generates protocols with retries, gossip, timers and counters, from templates.

use crate::load::Source;
use dedalus::program::Program;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// Each line is one item of a program, or nothing, with alternatives between `|`. `$` stands for a
/// cause and `%` for a guard.
const TEMPLATE: &str = "
    nodes a, b; peer(#a, b); peer(#b, a); | nodes a, b, c; peer(#a, b); peer(#b, c); peer(#c, a); \
        | nodes a, b, c; peer(#a, b); peer(#a, c); peer(#b, a); peer(#c, a);
    output p; | output p, q, level; | output o, p; | output p; choice q; | finally never o; | finally never g; | never g; output q; \
        | output p; never bad; bad() :- $, q(), notin p(); | finally never h; history h; h() :- $, q(), notin h();
    serial; | serial; | | | fifo; | serial; fifo; | serial a;
    | | | | timely;
    go(#a)@1; | go(#a)@1; | go()@1; | go(#a)@1; go(#b)@2;
    timer tick; on(#a); keep p; table level(-> n); level(0)@1;
    m(#P)@async :- go(), peer(P); | m(#P)@async :- go(), peer(P); n(#P)@async :- go(), peer(P);
    tick()@async :- go(); | tick()@async :- $%;
    | | tick()@async :- tick()%;
    | | | delete tick()@next :- $;
    n(#P)@async :- m(), peer(P)%; | n(#P)@async :- $, peer(P)%; | n(#P)@async :- p(), on(), peer(P)%;
    k(#P)@async :- n(), peer(P)%; | k(#P)@async :- $, peer(P)%; | k(#P)@async :- tick(), peer(P)%;
    | | m(#P)@async :- tick(), peer(P)%;
    p()@next :- $%; | p() :- k(); | p() :- $%;
    q()@next :- $%; | q()@next :- m(), n(); | q()@next :- k(), notin p();
    keep q; | keep q; | q()@next :- q(), notin $;
    | level(N + 1)@next :- $, level(N), N < 2; \
        | level(1)@next :- $, level(0); rumor(#P, N)@async :- tick(), level(N), peer(P); level(1)@next :- rumor(1);
    | | | | lattice best(N: max); keep best; best(N) :- level(N); best(#P, N)@async :- best(N), on(), peer(P); p() :- best(N), N > 0;
    | | | keep k; | w(#P)@async :- $, peer(P); q() :- w(); | keep n, k; | durable p;
    | | | may 1 act() :- on()%; ! | may act() :- on()%; ! | must act() :- on()%; !
    o() :- q()%; | o() :- $%; | o() :- on(), notin p(); | o() :- level(1);
    g() :- q(#A), p(#B), A != B; | g() :- o(#A), notin p(#B), peer(#A, B);";

/// Programs whose rules are often additive, and whose messages are often finite, which some
/// reductions need.
const RELAYS: &str = "
nodes a, b; peer(#a, b); peer(#b, a); | nodes a, b, c; peer(#a, b); peer(#a, c); peer(#b, a); peer(#c, a);
output p, q; | output o, p; | finally never o; | finally never g; | never g; output q; \
    | finally never h; history h; h() :- $, $;
| | | fifo; | serial a;
go(#a)@1; | go(#a)@1; go(#a)@2; | go()@1;
on(#a); keep p; timer tick; tick()@async :- go()%;
| | | tick()@async :- tick()%; | delete tick()@next :- $;
m(#P)@async :- go(), peer(P); | m(#P)@async :- tick(), peer(P);
n(#P)@async :- m(), peer(P)%; | n(#P)@async :- go(), peer(P);
k(#P)@async :- $, peer(P)%; | k(#P)@async :- n(), peer(P)%;
p()@next :- $%; | p()@next :- q()%;
q()@next :- $%; | w(#P)@async :- $, peer(P); q() :- w();
| keep q; | q()@next :- q(), notin p(); | q()@next :- q(), notin $;
| | | durable q; | may 1 act() :- on()%; !
o() :- q()%; | o() :- $%;
g() :- q(#A), p(#B), A != B; | g() :- o(#A), notin p(#B), peer(#A, B);";

const CAUSES: &str = "m()|m()|n()|n()|k()|k()|tick()|tick()|go()";

const GUARDS: &str = "|||, p()|, q()|, on()|, notin p()|, notin p()|, notin q()|, notin on()";

/// What `!` stands for: the effect of an input.
const EFFECTS: &str = "q()@next :- act();|k(#P)@async :- act(), peer(P);|p()@next :- act(); n(#P)@async :- act(), peer(P);";

fn draw(random: &mut ChaCha8Rng, alternatives: &str) -> String {
    let alternatives: Vec<&str> = alternatives.split('|').collect();
    let chosen = alternatives[random.random_range(0..alternatives.len())].trim();
    let chosen = chosen
        .strip_suffix('!')
        .map_or(chosen.to_string(), |rule| rule.to_string() + &draw(random, EFFECTS));
    let expand = |sign| match sign {
        '$' => draw(random, CAUSES),
        '%' => draw(random, GUARDS),
        _ => sign.to_string(),
    };
    chosen.chars().map(expand).collect()
}

pub fn program(seed: u64) -> Option<(String, Program)> {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let template = if seed % 5 == 4 { RELAYS } else { TEMPLATE };
    let mut lines: Vec<String> = template.lines().map(|line| draw(random, line)).collect();
    // An observer rule without a property is an error.
    if !lines.concat().contains("never g") {
        lines.pop();
    }
    let text = lines.join("\n");
    let (mut program, _) = Source::text(&text).read().program?;
    let faults = &mut program.faults;
    let limits = [
        &mut faults.omissions,
        &mut faults.duplications,
        &mut faults.restarts,
        &mut faults.crashes,
    ];
    limits.into_iter().for_each(|limit| *limit = random.random_ratio(1, 10).into());
    Some((format!("{text}\n{:?}", program.faults), program))
}
