//! Ordered channels by their definition: which deliveries are possible, which loops can repeat, and
//! which runs are fair.

use crate::{budget, closed_lasso, replay_lasso, schedule};
use dedalus::program::{DeliveryOrder, Program};
use machine::{SchedulingPolicy, run};
use semantics::replay::{check_lasso, replay};
use semantics::{LassoError, StepError};
use support::load::program;
use support::seeds;

fn ordered(text: &str) -> Program {
    Program { order: DeliveryOrder::Fifo, ..program(text) }
}

/// Two nodes send `m(a)` and `k(a)`, and one of them sends `m(b)` later. The receiver remembers all
/// messages.
const TWO: &str = "
    nodes c, d, s; output seen;
    go(#c, s, a)@1; go(#c, s, b)@2; go(#d, s, a)@1;
    m(#S, X)@async :- go(#C, S, X);
    k(#S, X)@async :- go(#C, S, X), X == a;
    seen(X) :- m(X); seen(X) :- k(X); seen(X)@next :- seen(X);
";

fn refused(program: &Program, text: &str) -> Option<StepError> {
    replay(program, &schedule(program, text), &budget()).err().map(|step| step.why)
}

#[test]
fn deliveries_in_order_are_possible() {
    let p = ordered(TWO);
    for text in [
        "c ; c ; s{m(#s, a), k(#s, a), m(#s, b)}",
        "c ; c ; s{m(#s, a)} ; s{k(#s, a), m(#s, b)}",
        "c ; c ; s{k(#s, a)} ; s{m(#s, a)} ; s{m(#s, b)}",
        "c ; d ; s{k(#s, a) from d, m(#s, a) from c} ; s{k(#s, a), m(#s, a)}",
        "c ; d ; s{k(#s, a), k(#s, a), m(#s, a) from d} ; s{m(#s, a)}",
        "c ; c ; d ; s{m(#s, a) from c, k(#s, a) from c, m(#s, b)}",
    ] {
        assert_eq!(refused(&p, text), None, "{text}");
    }
}

#[test]
fn overtaking_and_ambiguous_deliveries_are_refused() {
    let p = ordered(TWO);
    for text in [
        "c ; c ; s{m(#s, b)}",
        "c ; c ; s{m(#s, a), m(#s, b)}",
        "c ; c ; d ; s{m(#s, a) from c, k(#s, a) from d, m(#s, b)}",
    ] {
        assert!(matches!(refused(&p, text), Some(StepError::OutOfOrder { .. })), "{text}");
        assert_eq!(
            refused(&Program { order: DeliveryOrder::Any, ..p.clone() }, text),
            None,
            "{text}"
        );
    }
    assert!(matches!(refused(&p, "c ; d ; s{m(#s, a)}"), Some(StepError::SeveralSenders { .. })));
    assert!(matches!(refused(&p, "c ; s{m(#s, a) from d}"), Some(StepError::NotInFlight { .. })));
    assert!(matches!(
        refused(&p, "c ; s{m(#s, a), m(#s, a)}"),
        Some(StepError::NotInFlight { wanted: 2, .. })
    ));
}

/// One node alternately sends `a` and `b`, from its first step on.
const TURNS: &str = "
    nodes c, s; output m;
    up(#c); sink(#c, s);
    odd(#C)@next :- up(#C), notin odd(#C);
    m(#S, a)@async :- up(#C), sink(#C, S), notin odd(#C);
    m(#S, b)@async :- odd(#C), sink(#C, S);
";

#[test]
fn a_loop_that_covers_what_was_in_flight_need_not_repeat() {
    // The channel is empty at the start of the loop, and contains `a` and then `b` at its end. So
    // the second pass cannot deliver the same messages.
    let p = ordered(TURNS);
    let text = "loop: c ; s{m(#s, a)} ; c ; c ; c ; s";
    let found = replay_lasso(&p, text);
    assert!(matches!(found, Err(LassoError::ChannelDiffers { .. })), "{found:?}");
    let unordered = Program { order: DeliveryOrder::Any, ..p.clone() };
    let text = "loop: c ; s{m(#s, a)} ; c ; c ; c ; s{m(#s, b)}";
    assert!(replay_lasso(&unordered, text).is_ok());
    let closed = "loop: c ; s{m(#s, a)} ; c ; s{m(#s, b)}";
    assert!(replay_lasso(&p, closed).is_ok());
    let one_behind = "c loop: c ; s{m(#s, a)} ; c ; s{m(#s, b)}";
    assert!(replay_lasso(&p, one_behind).is_ok());
}

#[test]
fn a_channel_of_one_set_may_grow() {
    let p =
        ordered("nodes c, s; output m; up(#c); sink(#c, s); m(#S)@async :- up(#C), sink(#C, S);");
    assert!(replay_lasso(&p, "loop: c ; c ; s{m(#s)}").is_ok());
    let starved = replay_lasso(&p, "loop: c ; s");
    assert!(matches!(starved, Err(LassoError::ChannelStarved { .. })), "{starved:?}");
    let shrinks = replay_lasso(&p, "c loop: c ; s{m(#s), m(#s)}");
    assert!(matches!(shrinks, Err(LassoError::ChannelDiffers { .. })), "{shrinks:?}");
}

/// Both nodes send the same message. The loop delivers the copies of one sender, but never the copy
/// of the other.
#[test]
fn each_channel_is_served() {
    let p = ordered(
        "nodes c, d, s; output m; go(#d, s)@1; up(#c); sink(#c, s);
         m(#S)@async :- go(#D, S); m(#S)@async :- up(#C), sink(#C, S);",
    );
    let starved = replay_lasso(&p, "d loop: c ; d ; s{m(#s) from c}");
    assert!(matches!(starved, Err(LassoError::ChannelStarved { .. })), "{starved:?}");
    assert!(replay_lasso(&p, "d ; s{m(#s)} loop: c ; d ; s{m(#s) from c}").is_ok());
}

#[test]
fn runs_keep_the_order_and_are_written_with_senders() {
    for text in [TWO, TURNS] {
        let p = ordered(text);
        for seed in seeds::range(seeds::capped(60)) {
            let found = run(&p, SchedulingPolicy::Seeded(seed), &budget());
            let lasso = closed_lasso(&found);
            let shown = found.schedule.show(&p);
            assert_eq!(schedule(&p, &shown), found.schedule, "{shown}");
            assert_eq!(check_lasso(&p, &found.schedule, &budget()).as_ref(), Ok(lasso));
            // The run is also possible on the unordered network.
            let unordered = Program { order: DeliveryOrder::Any, ..p.clone() };
            let plain = schedule(&unordered, &shown);
            let again = check_lasso(&unordered, &plain, &budget()).expect("a fair run");
            assert_eq!(again.ultimate, lasso.ultimate);
        }
    }
}
