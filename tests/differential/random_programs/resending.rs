//! Reductions on protocols that resend messages.

use super::reductions;
use dedalus::program::{DeliveryOrder, Program};
use support::campaign::{Tally, each_seed};
use support::generators::retries;
use support::load::try_program;
use support::seeds;

/// Programs for conditions that no program of [`retries`] needs. Node `b` reacts to messages in its
/// first three steps only.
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
        2 => program.order = DeliveryOrder::Fifo,
        _ => program.delivery.serial = vec![true; program.nodes.len()],
    }
}

#[test]
fn reductions_keep_every_answer_of_retry_loops() {
    let tally = each_seed(seeds::size(30, 200), |seed, tally| {
        let text = retries::program(seed);
        let Ok(mut program) = try_program(&text) else { return Ok(()) };
        if seed % 4 == 3 {
            restrict(&mut program, seed / 4);
        }
        reductions::reductions_change_nothing_in(&program, tally)
            .map_err(|error| format!("{error}\n{text}"))
    });
    tally.share("diffluent").at_least(1, 10);
    tally.share("violated").at_least(1, 20);
    tally.share("eager leaves out transitions").at_least(1, 2);
    tally.share("cut without reductions").at_most(1, 5);
}

#[test]
fn further_copies_of_a_message_can_matter() {
    for text in RARE {
        let program = try_program(&format!("{text} {RESENT}")).expect("a valid program");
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
        let mut program = try_program(&text).expect("a valid program");
        program.faults.crashes = crashes;
        reductions::reductions_change_nothing_in(&program, &mut Tally::default())
            .unwrap_or_else(|error| panic!("{error}\n{text}"));
    }
}
