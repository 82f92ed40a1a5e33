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

/// Messages that reach a node both directly and through another, under causal delivery.
pub const TRIANGLES: &str = "
nodes a, b, c; on(#a); timer tick; keep p, q;
peer(#a, b); peer(#a, c); peer(#b, c); | peer(#a, b); peer(#a, c); peer(#b, c); peer(#c, b); \
    | peer(#a, b); peer(#a, c); peer(#b, c); peer(#c, a);
causal; | causal; | causal; | causal m, n; | causal m, k; | causal m, n; fifo n, k; | causal n, k; fifo;
serial; | serial; | serial b, c; |
output q; | output p, q; | output o; choice q; | finally never o; | finally never g; | never g; output q; \
    | finally never h; history h; h() :- $, q();
| | | | timely;
go(#a)@1; | go(#a)@1; | go(#a)@1; go(#a)@2; | go(#a)@1; go(#b)@1;
m(#P)@async :- go(), peer(P);
n(#P)@async :- m(), peer(P)%; | n(#P)@async :- tick(), peer(P); | n(#P)@async :- $, peer(P)%;
k(#P)@async :- go(), peer(P); | k(#P)@async :- n(), peer(P)%; | k(#P)@async :- $, peer(P)%;
tick()@async :- go(); | tick()@async :- m()%; | tick()@async :- $%;
| | | | tick()@async :- tick()%; | m(#P)@async :- tick(), peer(P)%;
p()@next :- m(); | p() :- m(); | p()@next :- $%;
q()@next :- n(), notin p(); | q()@next :- k(), notin p(); | q()@next :- $%;
| | durable p; | may 1 act(#b) :- peer(#b, c)%; ! | must act() :- on(), notin p(); p()@next :- act(); !
o() :- q()%; | o() :- $%;
g() :- q(#A), p(#B), A != B; | g() :- q(#c), notin q(#b);";

/// Heartbeats on ordered channels, whose contents change, and sometimes change back.
pub const HEARTBEATS: &str = "
nodes a, b; on(#a); peer(#a, b); peer(#b, a); | nodes a, b, c; on(#a); peer(#a, b); peer(#a, c); \
    | nodes a, b, c; on(#a); on(#c); peer(#a, b); peer(#c, b);
fifo; | fifo; | fifo m, n; | fifo m, n; fifo k; | fifo m, k; fifo n; | causal;
serial; | serial; |
output q; | output p, q; | finally never o; | finally never g; | never o; output p;
timer tick; go()@1; tick()@async :- go(), on(); keep q;
m(#P)@async :- on(), peer(P), notin p(); | m(#P)@async :- on(), peer(P), notin p(); | m(#P)@async :- on(), peer(P)%;
n(#P)@async :- on(), peer(P), p(); | n(#P)@async :- on(), peer(P), p(); | n(#P)@async :- tick(), peer(P);
k(#P)@async :- $, peer(P)%; | k(#P)@async :- go(), peer(P); | k(#P)@async :- on(), peer(P), notin p();
p()@next :- tick(); p()@next :- n();
keep p; | keep p; durable p; | p()@next :- p(), notin $;
q()@next :- m(), p(); | q()@next :- m(), p(); q()@next :- k(), p(); | q()@next :- $%;
| | | | timely; | may 1 act() :- on()%; ! | tick()@async :- $%;
o() :- q(); | o() :- q()%;
g() :- q(#A), p(#B), A != B;";

/// Votes that are kept, and mostly read for the current ballot.
pub const BALLOTS: &str = "
nodes a, b, c; peer(#a, b); peer(#a, c); | nodes a, b; peer(#a, a); peer(#a, b);
serial; | serial; | serial; fifo; | | serial; causal;
table ballot(-> number); ballot(#a, 0)@1; keep vote, won; may 2 start() :- ballot(_);
next(B + 1) :- start(), ballot(B); | next(B + 1) :- start(), ballot(B); | next(1 - B) :- start(), ballot(B);
ballot(B)@next :- next(B); ask(#P, B)@async :- next(B), peer(P); reply(#a, self, B)@async :- ask(B);
| | vote(#a, b, 0)@1; | vote(self, B)@next :- next(B); | vote(self, B)@next :- ballot(B);
vote(R, B)@next :- reply(R, B), ballot(B); | vote(R, B)@next :- reply(R, B); | vote(R, B) :- reply(R, B);
| | durable vote; | durable vote, ballot; | durable ballot;
tally(B, count<R>) :- vote(R, B); | tally(B, size({R for vote(R, B)})) :- ballot(B); \
    | lattice all(B, S: set); all(B, {R}) :- vote(R, B); tally(B, 2) :- all(B, S), size(S) > 1;
won(B)@next :- ballot(B), tally(B, N), N > 1; | won(B)@next :- ballot(B), vote(_, B), notin vote(b, B); \
    | won(B)@next :- ballot(B), tally(B, 2), vote(_, C), C != B;
| | | | won(B)@next :- tally(B, 2); | won(#a, B)@async :- vote(b, B), start();
never bad; bad() :- won(0); | never bad; bad() :- won(1), won(2); | never bad; bad() :- won(2), notin won(1); \
    | never bad; bad() :- won(B), notin tally(B, _); | never bad; bad() :- ballot(B), tally(B, 3); | never g;
g() :- won(#a, 2), vote(#a, b, 1), notin ask(#b, 2); | g() :- won(#a, B), ask(#b, B);";

/// Numbered messages that a node stores, and mostly reads in their order.
pub const SEQUENCES: &str = "
nodes a, b; go(#a)@1; table cursor(-> number); cursor(#b, 1)@1; keep log, acked, p;
serial; | serial; | serial; | serial b; | | serial; fifo ack; | serial; causal ack;
item(#a, 1); item(#a, 2); item(#a, 3); | item(#a, 1); item(#a, 2); item(#a, 3); | item(#a, 1); item(#a, 3); item(#a, 4);
due() :- go(); | due() :- go(); | due() :- go(); | due() :- go(); | due() :- go(); due() :- ack(1); \
    | due() :- go(); due() :- tick(); timer tick; tick()@async :- go();
data(#b, N)@async :- due(), item(N); | data(#b, N)@async :- due(), item(N), notin acked(N); \
    | data(#b, N)@async :- due(), item(N); | data(#b, N)@async :- due(), item(N); data(#b, 4)@async :- item(4);
keep stored; stored(N)@next :- data(N); | keep stored; stored(N) :- data(N); | keep stored; stored(N) :- data(N); \
    | keep stored; stored(N)@next :- data(N), cursor(M), N >= M; | table stored(number); stored(N)@next :- data(N); \
    | keep stored; stored(N)@next :- data(N); | keep stored; stored(N)@next :- data(N); | keep stored; stored(N) :- data(N); \
    | keep stored; stored(N)@next :- data(N), N != 2; | keep stored; stored(N) :- data(N); \
    | keep stored; stored(N)@next :- data(N), notin p(); \
    | stored(N)@next :- data(N); stored(N)@next :- stored(N), notin data(N); \
    | keep stored; fresh(N)@next :- data(N); stored(N)@next :- fresh(N), cursor(M), N > M;
ready(N) :- cursor(N), stored(N); | ready(N) :- cursor(N), stored(N); | ready(N) :- cursor(N), N < 4; \
    | ready(N) :- cursor(N), stored(M), M == N; | ready(N) :- cursor(N), N < 4, step(); must step() :- cursor(N), N < 4;
cursor(N + 1)@next :- ready(N); | cursor(N + 1)@next :- ready(N); | cursor(N + 1)@next :- ready(N); \
    | cursor(N + 1)@next :- ready(N); | cursor(N + 1)@next :- ready(N); | cursor(N + 1)@next :- ready(N), N < 2; \
    | cursor(N + 1)@next :- ready(N); | cursor(N + 2)@next :- ready(N); \
    | cursor(N + 1)@next :- ready(N), N < 3; cursor(1)@next :- ready(3);
log(N)@next :- ready(N), stored(N); | log(N)@next :- ready(N), notin stored(N); | log(N)@next :- ready(N), stored(N); \
    | log(N)@next :- ready(N), notin stored(N + 1); | log(N)@next :- ready(N), stored(M), M + 1 == N;
ack(#a, N)@async :- ready(N), N < 2; acked(N)@next :- ack(N); p()@next :- ready(2);
| | | durable stored, cursor, log; | durable stored, cursor, log; | durable cursor, log; | durable stored;
output log; | output log; | output log, cursor; | output log; choice acked; | output log; finally never o; \
    | finally never o; | never o; output log; | never o; | never g; \
    | finally never h; history h; h() :- log(3), notin log(2);
o() :- log(3); | o() :- log(2), notin log(1); | o() :- cursor(3), notin log(2); | o() :- cursor(4), log(1), log(2), log(3);
g() :- log(#b, 3), notin acked(#a, 1); | g() :- cursor(#b, 1), acked(#a, 1);";

/// A leader whose followers apply a stream of updates, and mostly send nothing.
pub const FOLLOWERS: &str = "
nodes a, b, c; peer(#a, b); | nodes a, b, c; peer(#a, b); | nodes a, b, c; peer(#a, b); peer(#a, c);
serial; fifo; | serial; fifo; | serial; fifo; | serial b; fifo; | serial; fifo op; | fifo; | serial; causal;
on(#a); go(#a)@1; table value(-> count, last); value(0, none)@1; keep p;
may 2 put(N + 1, V) :- on(), value(N, _), N < 2, V in {x, y}; | must put(N + 1, V) :- on(), value(N, _), N < 2, V in {x, y}; \
    | put(N + 1, x) :- on(), value(N, _), N < 3; \
    | put(N + 1, x) :- tick(), value(N, _); timer tick; tick()@async :- go(); tick()@async :- put(N, _), N < 3;
value(N, V)@next :- put(N, V); op(#P, N, V)@async :- put(N, V), peer(P);
value(N, V)@next :- op(N, V); | value(N, V)@next :- op(N, V); | value(N, V)@next :- op(N, V), notin p(); \
    | value(N, V)@next :- op(N, V), value(M, _), M + 1 == N;
| | | p()@next :- op(2, _); | p()@next :- value(1, _), notin op(_, _), notin on(); | p()@next :- stop(); stop(#b)@async :- go(); \
    | p()@next :- stop(); stop(#b)@async :- relay(); relay(#c)@async :- go(); | p()@next :- done(); done(#a)@async :- op(2, _);
| | | durable value;
output value; | output value, p; | finally never g; | finally never g; | never g; output value; | finally never g; never o; \
    | finally never h; history h; h() :- value(#b, 1, _), p(#b);
o() :- value(2, _), p();
g() :- value(#a, N, V), notin value(#b, N, V); | g() :- value(#a, 2, _), value(#b, 0, _);";

/// Programs that are mostly confluent, with a goal that mostly reads their outputs.
pub const OUTCOMES: &str = "
nodes a, b; peer(#a, b); peer(#b, a); | nodes a, b, c; peer(#a, b); peer(#b, c);
| | | serial; | serial; | fifo; | serial; fifo; | causal; | serial; drift 2; | serial; timely;
on(#a); timer tick; go(#a)@1; | on(#a); timer tick; go(#a)@1; go(#b)@2;
output p, q, best; | output p, q, best; | output p, q, best; | output p, q, best; | output p, q, best; | output p, best;
keep p, q, best; | keep p, q, best; durable p, q, best; | keep p, q, best; | keep p, q, best; \
    | keep p, q, best; | keep p, best; q()@next :- q(), notin tick();
m(#P)@async :- go(), peer(P); tick()@async :- go();
n(#P)@async :- m(), peer(P); | n(#P)@async :- tick(), peer(P);
k(#P)@async :- n(), peer(P); | k(#P)@async :- go(), peer(P);
p()@next :- $; | p() :- $; | p()@next :- $; | p() :- $; | p()@next :- $; | p()@next :- $%;
q()@next :- $; | q() :- $; | q() :- p(), on(); | q()@next :- p(); | q()@next :- $%;
lattice best(N: max); best(1) :- p(); best(2) :- k();
| | | | | | | | | may 1 act() :- on(); ! | must act() :- on(), notin p(); p()@next :- act();
o() :- q()%; | o() :- p()%; | o() :- p(), q(); | o() :- p(), on(); | o() :- q(); \
    | o() :- best(N), N > 1; | o() :- exact best(1); | o() :- $%;
never o; | finally never o; | finally never o; | finally o; | reachable o; | never g; | finally never g;
g() :- q(#A), p(#B), A != B; | g() :- p(#A), notin p(#B), peer(#A, B);";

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
    from_template(if seed % 5 == 4 { RELAYS } else { TEMPLATE }, seed)
}

/// Draws a program from one template, with random faults.
pub fn from_template(template: &str, seed: u64) -> Option<(String, Program)> {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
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
