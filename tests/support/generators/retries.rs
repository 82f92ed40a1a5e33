//! Random protocols that repeat a message until it is acknowledged, correctly or with a mistake.
//!
//! A proof must notice these mistakes:
//!
//! - An acknowledgment comes from elsewhere, or names less than the message.
//! - A receiver needs something else at the same time.
//! - A node remembers an intermediate state.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// Returns a program. The same seed gives the same program.
pub fn program(seed: u64) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut one_of = |choices: &[&str]| choices[rng.random_range(0..choices.len())].to_string();
    let lines = [
        "nodes a, b;".to_string(),
        one_of(&[
            "output kept;",
            "output kept;",
            "output kept, log;",
            "output idle;",
            "output seen;",
            "output kept, ack;",
        ]),
        one_of(&[
            "log(#a, x)@1;",
            "log(#a, x)@1;",
            "log(#a, x)@1; log(#a, y)@2;",
            "log(#a, x)@1; log(#b, x)@2;",
            "log(P) :- put(P); put(#a, x)@2;",
        ]),
        one_of(&[
            "peer(#a, b);",
            "peer(#a, b); peer(#b, a);",
            "peer(#a, b)@1; peer(B)@next :- peer(B);",
            "peer(#a, b); peer(#a, a);",
        ]),
        "go(#a, x)@1;".to_string(),
        one_of(&[
            "log(P)@next :- log(P);",
            "log(P)@next :- log(P);",
            "log(P)@next :- log(P);",
            "log(P)@next :- log(P), notin ack(_, P);",
        ]),
        "msg(#B, A, P)@async :- log(#A, P), peer(#A, B), ".to_string()
            + &one_of(&[
                "notin ack(#A, B, P);",
                "notin ack(#A, B, P);",
                "notin ack(#A, B, P);",
                "notin ack(#A, B, P), notin ack(#A, A, P);",
                "notin ack(#A, _, P);",
                "notin ack(#A, B, _);",
                "notin ready(#A);",
            ]),
        one_of(&[
            "ack(#A, B, P)@async :- msg(#B, A, P);",
            "ack(#A, B, P)@async :- msg(#B, A, P);",
            "ack(#A, B, P)@async :- msg(#B, A, P);",
            "ack(#A, B, P)@async :- msg(#B, A, P), kept(#B, P);",
            "ack(#A, B, x)@async :- msg(#B, A, _);",
            "ack(#A, B, P)@async :- msg(#B, _, P), peer(#B, A);",
        ]),
        one_of(&[
            "",
            "",
            "",
            "",
            "ack(#a, B, P)@async :- go(P), peer(B);",
            "ack(#a, b, P)@async :- log(#b, P);",
        ]),
        one_of(&[
            "ack(B, P)@next :- ack(B, P);",
            "ack(B, P)@next :- ack(B, P);",
            "ack(B, P)@next :- ack(B, P);",
            "",
        ]),
        one_of(&["", "ready(#b)@async :- go(_); ready()@next :- ready();"]),
        one_of(&[
            "kept(P)@next :- msg(_, P);",
            "kept(P) :- msg(_, P);",
            "kept(P) :- msg(_, P); log(P) :- msg(_, P);",
            "kept(P)@next :- msg(_, P), ready();",
            "kept(P)@next :- msg(_, P), notin ready();",
            "kept(P)@next :- msg(_, P), notin kept(P);",
            "kept(P)@next :- msg(_, P), notin kept(_);",
        ]),
        one_of(&[
            "kept(P)@next :- kept(P);",
            "kept(P)@next :- kept(P);",
            "kept(P)@next :- kept(P);",
            "",
        ]),
        "idle() :- notin busy(); busy() :- log(P), peer(B), notin ack(B, P);".to_string(),
        one_of(&[
            "seen()@next :- idle();",
            "seen()@next :- msg(_, _);",
            "seen()@next :- ack(_, x), notin kept(x);",
        ]),
        "seen()@next :- seen(); ready(#b)@async :- none(_); none(P)@next :- none(P), go(P);"
            .to_string(),
        one_of(&[
            "",
            "never lost; lost() :- ack(_, P), notin kept(P);",
            "never lost; lost() :- msg(_, P), notin log(P);",
            "never twice; twice() :- msg(_, P), kept(P);",
            "never early; early(#a) :- ack(#a, _, P), notin kept(#b, P);",
            "never late; late(#a) :- msg(#b, _, P), ack(#a, b, P);",
            "finally calm; calm() :- notin busy();",
        ]),
    ];
    lines.join("\n")
}
