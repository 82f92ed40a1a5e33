//! Generates programs for synchronous rounds, with `pre` and `post`.

/// Random numbers from a seed (SplitMix64).
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, n: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        ((z ^ (z >> 31)) % n as u64) as usize
    }

    fn of<'a>(&mut self, all: &[&'a str]) -> &'a str {
        all[self.below(all.len())]
    }
}

/// Returns a small random program whose outcome depends on messages. Its relations `p0` to `p4`
/// have a node and a value. A deductive rule negates only relations with lower numbers.
pub fn small_program(seed: u64) -> String {
    let mut n = Numbers(seed);
    let three = n.below(3) == 0;
    let mut text = String::from(if three {
        "nodes a, b, c; peer(a, b); peer(b, c); peer(c, a); peer(a, c); "
    } else {
        "nodes a, b; peer(a, b); peer(b, a); "
    });
    for relation in 0..5 {
        let (node, value, time) = (n.of(&["a", "b"]), n.below(2), 1 + n.below(2));
        text += &format!("p{relation}({node}, {value})@{time}; ");
    }
    for _ in 0..6 + n.below(8) {
        let (head, body) = (n.below(5), n.below(5));
        let mut rest = String::new();
        let kind = n.below(4);
        if n.below(3) == 0 {
            rest += &format!(
                ", p{}(X, {})",
                if kind == 0 { n.below(head + 1) } else { n.below(5) },
                n.of(&["V", "_", "W"])
            );
        }
        if n.below(2) == 0 {
            let negated = if kind == 0 { n.below(head.max(1)) } else { n.below(5) };
            if kind != 0 || head > 0 {
                rest += &format!(", notin p{negated}(X, {})", n.of(&["V", "_", "1"]));
            }
        }
        text += &match kind {
            0 => format!("p{head}(X, V) :- p{}(X, V){rest}; ", n.below(head + 1)),
            1 => format!("p{head}(X, V)@next :- p{body}(X, V){rest}; "),
            2 => format!("p{head}(Y, V)@async :- p{body}(X, V), peer(X, Y){rest}; "),
            _ => format!(
                "p{head}(X, {}<V>)@next :- p{body}(X, V){rest}; ",
                n.of(&["count", "min", "max", "sum"])
            ),
        };
    }
    for kept in 0..5 {
        if n.below(2) == 0 {
            text += &format!("p{kept}(X, V)@next :- p{kept}(X, V); ");
        }
    }
    let crash = n.of(&["", ", notin crash(X, X, _)", ", notin crash(_, X, 1)"]);
    let (pre, post) = (n.below(5), n.below(5));
    text += &match n.below(4) {
        0 => format!("pre(X, V) :- p{pre}(X, V){crash}; post(X, V) :- p{post}(X, V);"),
        1 => format!("pre(V) :- p{pre}(X, V){crash}; post(V) :- p{post}(X, V);"),
        2 => format!(
            "pre(V) :- p{pre}(X, V){crash}; post(V) :- p{post}(X, V), peer(X, Y), p{post}(Y, V);"
        ),
        _ => format!(
            "pre(V) :- p{pre}(X, V){crash}; post(V) :- p{pre}(X, V), notin bad(V); bad(V) :- p{post}(X, V), p{post}(Y, _), X < Y;"
        ),
    };

    // Some protocols detect crashes.
    let (head, body) = (n.below(5), n.below(5));
    text + &match n.below(8) {
        0 => format!("p{head}(X, T)@next :- p{body}(X, _), peer(X, Y), crash(X, Y, T);"),
        1 => format!("p{head}(Y, V)@async :- p{body}(X, V), peer(X, Y), notin crash(X, Y, 1);"),
        2 => format!("p{head}(Y, T)@async :- crash(X, Y, T), X != Y;"),
        // Unless a node reads `p4`, this is an observer rule, which nothing may persist or send.
        3 => "p4(X, T) :- crash(X, _, T)@1; seen(X, T)@next :- p4(X, T);".to_string(),
        _ => String::new(),
    }
}
