//! Reductions on protocols that resend messages.

use super::campaign::Tally;
use super::{library, reductions, retries};
use crate::seeds;
use dedalus::program::{Order, Program};
use rayon::prelude::*;

/// Programs for conditions that no program of [`retries`] needs. Node `b` reacts to messages in its first three steps
/// only.
const RARE: [&str; 2] = [
    // If copies come in the second and in the third step, `missed` is never derived.
    "output missed; missed(#b)@next :- early(#b), notin here(#b); missed()@next :- missed(); here(#b)@1; here() :- m();",
    // If `p` comes later, nothing is sent.
    "output sent; p(#b)@async :- go(#a); go(#a)@1; n(#a)@async :- p(#b), early(#b), notin done(#b);
        done(#b)@async :- n(#a); done()@next :- done(); sent()@next :- n(); sent()@next :- sent();",
];

/// What the programs of [`RARE`] have in common.
const RESENT: &str =
    "nodes a, b; log(#a); m(#b)@async :- log(#a), notin ack(#a); ack(#a)@async :- m(#b); ack()@next :- ack();
    one(#b)@1; two()@next :- one(); three()@next :- two(); over()@next :- three(); over()@next :- over();
    early(#b) :- up(#b), notin over(#b); up(#b);";

/// Gives a program a restriction or a fault.
fn restrict(program: &mut Program, seed: u64) {
    match seed % 4 {
        0 => program.faults.omissions = 1,
        1 => program.faults.restarts = 1,
        2 => program.order = Order::Fifo,
        _ => program.delivery.serial = vec![true; program.nodes.len()],
    }
}

#[test]
fn reductions_keep_every_answer_of_retry_loops() {
    let count = seeds::count(seeds::size(30, 200));
    let compare = |seed: u64| -> [u64; 4] {
        let (text, mut tally) = (retries::program(seed), Tally::default());
        let Ok(mut program) = library::program(&text) else { return [0; 4] };
        if seed % 4 == 3 {
            restrict(&mut program, seed / 4);
        }
        reductions::reductions_change_nothing_in(&program, &mut tally)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}\n{text}"));
        ["diffluent", "violated", "eager leaves out transitions", "cut without reductions"].map(|what| tally.of(what))
    };
    let sum = |a: [u64; 4], b: [u64; 4]| std::array::from_fn(|at| a[at] + b[at]);
    let [diffluent, violated, reduced, cut] = seeds::range(count).into_par_iter().map(compare).reduce(|| [0; 4], sum);
    println!("{count} programs: {diffluent} diffluent, {violated} violated, {reduced} reduced by `eager`, {cut} cut");
    assert!(diffluent * 10 >= count && violated * 20 >= count && reduced * 2 >= count && cut * 5 <= count);
}

#[test]
fn further_copies_of_a_message_can_matter() {
    for text in RARE {
        let program = library::program(&format!("{text} {RESENT}")).expect("a valid program");
        reductions::reductions_change_nothing_in(&program, &mut Tally::default())
            .unwrap_or_else(|error| panic!("{error}"));
    }
}

/// Programs whose answers or witnesses were once wrong with reductions, with the number of crashes.
#[test]
fn reductions_keep_answers_that_were_once_wrong() {
    let resent = "m(#b)@async :- log(#a), notin ack(#a); ack(#a)@async :- m(#b); ack()@next :- ack(); log(#a);";
    let programs = [
        // A crashed node shows the further copy forever.
        (1, format!("nodes a, b; finally never q; q(#a) :- m(#b), ack(#a); {resent}")),
        (1, format!("nodes a, b; finally q; q(#a) :- ack(#a), notin m(#b); {resent}")),
        // The further copy comes in the step in which the node crashes.
        (
            1,
            format!(
                "nodes a, b; finally never q; y(#a)@async :- m(#b); y()@next :- y(); n(#b)@async :- y(#a), notin ack(#a);
                n()@next :- n(); o()@next :- n(); o()@next :- o(); q(#a) :- n(#b), notin m(#b), notin o(#b); {resent}"
            ),
        ),
        // The further copies repeat after two rounds of the loop.
        (
            0,
            "nodes a, b; output w; s(#b)@1; m(#a)@async :- s(#b); r(#a)@async :- m(#a); m(#a)@async :- r(#a);
            w()@next :- m(), notin k(); w()@next :- w(); k(#a)@async :- s(#b); k()@next :- k();"
                .to_string(),
        ),
        // The delivery that is left out is also the one that ends the resending.
        (0, "nodes b; o(#b)@async :- notin o(#b); o()@next :- o();".to_string()),
    ];
    for (crashes, text) in programs {
        let mut program = library::program(&text).expect("a valid program");
        program.faults.crashes = crashes;
        reductions::reductions_change_nothing_in(&program, &mut Tally::default())
            .unwrap_or_else(|error| panic!("{error}\n{text}"));
    }
}
