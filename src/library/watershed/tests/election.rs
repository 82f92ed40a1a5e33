//! The example in docs/library.md. `tests/system/book.rs` checks that the chapter shows
//! this code.

use std::time::Duration;
use watershed::{Checker, Error};

const ELECTION: &str = "
    const n = 2;
    nodes voter, candidate[n];
    serial;
    never two_leaders;

    start()@1;
    ask(#voter, C)@async :- start(#C), candidate(C);
    grant(#C)@async :- ask(#V, C), notin voted(#V);
    voted()@next :- ask(_);
    voted()@next :- voted();
    leader()@next :- grant();
    leader()@next :- leader();
    two_leaders() :- leader(#A), leader(#B), A != B;
";

fn election() -> Checker {
    Checker::from_text(ELECTION).timeout(Duration::from_secs(60))
}

#[test]
fn at_most_one_candidate_wins() -> Result<(), Error> {
    let report = election().constant("n", 3).check()?;
    report.assert_holds();
    assert!(report.diagnostics.is_empty(), "{:?}", report.diagnostics);
    Ok(())
}

#[test]
fn a_voter_that_restarts_votes_twice() -> Result<(), Error> {
    let checker = election().restarts(1).faulty(["voter"]);
    let report = checker.check()?;
    let property = report.property("never two_leaders");
    assert_eq!(property.holds, Some(false));

    let mut story = Vec::new();
    for step in property.schedule.iter().filter(|step| step.node == "voter") {
        if step.sent.iter().any(|message| message.starts_with("grant(")) {
            story.push("vote");
        }
        story.extend(step.faults.iter().map(String::as_str));
    }
    assert_eq!(story, ["vote", "restart", "vote"]);

    let replay = checker.replay(property.notation.as_ref().expect("a counterexample"))?;
    assert!(!replay.runs[0].violations.is_empty());
    Ok(())
}

use watershed::commands::coordinate::Coordinate;

#[test]
fn a_durable_vote_survives_a_restart() -> Result<(), Error> {
    let plan = election().restarts(1).faulty(["voter"]).ask(Coordinate::default())?;
    assert!(plan.to_string().contains("durable voted;"), "{plan}");
    Ok(())
}

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use watershed::Progress;

#[test]
fn a_long_check_can_be_canceled() -> Result<(), Error> {
    let stop = Arc::new(AtomicBool::new(false));
    let checker = election().constant("n", 12).theorems(false).reductions(false);
    let checker = checker.cancel_on(stop.clone()).watch(move |progress| {
        if matches!(progress, Progress::Search(search) if search.states > 100) {
            stop.store(true, Ordering::Relaxed);
        }
    });
    assert_eq!(checker.check()?.basis, "bound:interrupt");
    Ok(())
}
