//! Generates protocols whose nodes keep the greatest term that they have heard of.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// Returns a program. The same seed gives the same program.
pub fn program(seed: u64) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut one_of = |choices: &[&str]| choices[rng.random_range(0..choices.len())].to_string();
    let lines = [
        "nodes a, b; never bad; output term;".to_string(),
        one_of(&[
            "go(#a, 1)@1; go(#a, 2)@1;",
            "go(#a, 1)@1; go(#a, 2)@2; go(#b, 1)@1;",
            "go(#a, 1); go(#a, 2)@1;",
        ]),
        "term(#a, 0)@1; term(#b, 0)@1;".to_string(),
        one_of(&[
            "",
            "timeout(#N)@async :- wait(#N); wait(#a)@1;",
            "timeout(#N)@async :- wait(#N); wait(#a)@1; wait(#b)@1;",
        ]),
        one_of(&[
            "up(#b, T)@async :- go(#a, T);",
            "up(#b, T)@async :- term(#a, T);",
            "up(#N, T)@async :- go(T), node(N);",
        ]),
        "seen(T) :- term(T);".to_string(),
        one_of(&[
            "seen(T) :- up(T);",
            "seen(T) :- up(T);",
            "seen(T) :- up(T), notin closed();",
            "seen(T)@next :- up(T);",
        ]),
        one_of(&["", "seen(T + 1) :- timeout(), term(T);", "seen(T + 1) :- timeout(), term(T);"]),
        one_of(&[
            "now(max<T>) :- seen(T);",
            "now(max<T>) :- seen(T);",
            "now(min<T>) :- seen(T);",
            "now(count<T>) :- seen(T);",
        ]),
        one_of(&[
            "term(T)@next :- now(T);",
            "term(T)@next :- now(T);",
            "term(T)@next :- now(T);",
            "term(T)@next :- now(T), notin reset();",
            "term(T)@next :- seen(T);",
        ]),
        one_of(&[
            "",
            "reset(#b)@async :- go(#a, _);",
            "reset(#b)@async :- go(#a, _); term(0)@next :- reset();",
        ]),
        one_of(&["", "closed()@next :- up(2); closed()@next :- closed();"]),
        one_of(&[
            "",
            "got(#a, T)@async :- up(#b, T);",
            "got(#a, T)@async :- now(#b, T);",
            "first(T)@next :- up(T), notin first(_); first(T)@next :- first(T);",
        ]),
        one_of(&[
            "bad() :- term(2), got(1);",
            "bad() :- up(T), term(U), T < U;",
            "bad() :- first(2), term(2);",
            "bad() :- term(3);",
            "bad() :- now(T), term(U), T < U;",
            "bad(#a) :- term(#a, T), term(#b, U), T < U;",
            "bad(#a) :- term(#a, 1), now(#b, 2);",
        ]),
        "got(0)@next :- none(); first(0)@next :- none(); none()@next :- none(), go(9);".to_string(),
    ];
    lines.join("\n")
}
