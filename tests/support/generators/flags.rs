//! Generates two nodes that set flags and resend messages, mostly with liveness properties.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// Returns a program in which two nodes have flags, and send messages once, in reply, or forever.
pub fn random_program(seed: u64) -> String {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let pick = |random: &mut ChaCha8Rng, options: &[&'static str]| {
        *options.choose(random).expect("an option")
    };
    let goals = [
        "output p;",
        "output o;",
        "finally never o;",
        "finally o;",
        "finally never g;",
        "never g; finally p;",
    ];
    let network = ["serial;", "serial;", "serial;", "", "fifo;", "serial; fifo;", "serial a;"];
    let mut text = format!("nodes a, b; {} {}\n", pick(random, &goals), pick(random, &network));
    text += "peer(#a, b); peer(#b, a); go(#a)@1; go(#b)@1; on(#a); keep p;
        m(#P)@async :- go(), peer(P); tick(#N)@async :- go(#N), on(#N); tick(#N)@async :- tick(#N);\n";
    let (causes, flags) =
        (["m()", "m()", "n()", "n()", "k()", "tick()", "go()"], ["p()", "q()", "r()", "on()"]);
    let guard = |random: &mut ChaCha8Rng| match random.random_range(0..3) {
        0 => String::new(),
        1 => format!(", {}", pick(random, &flags)),
        _ => format!(", notin {}", pick(random, &flags)),
    };
    for head in ["n", "k", pick(random, &["m", "n", "k"])] {
        text +=
            &format!("{head}(#P)@async :- {}, peer(P){};\n", pick(random, &causes), guard(random));
    }
    for flag in ["p", "q", "r"] {
        text += &format!("{flag}()@next :- {}{};\n", pick(random, &causes), guard(random));
    }
    text += pick(random, &["keep q;", "q()@next :- q(), notin k();", "keep q, r;"]);
    let shown = ["p()", "q()", "r()", "n()", "k()"];
    text += &format!("\no() :- {}{};\n", pick(random, &shown), guard(random));
    text + &format!(
        "g(#a) :- {}(#a), {}(#b);",
        pick(random, &["o", "q", "n"]),
        pick(random, &["o", "r", "k"])
    )
}
