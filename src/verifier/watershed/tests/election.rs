//! The example in docs/library.md. `tests/system/book.rs` checks that the chapter shows
//! this code.

use std::time::Duration;
use watershed::{Checker, Error, Replay, Verdict};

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
    let answer = election().constant("n", 3).check()?;
    answer.assert_holds();
    assert_eq!(answer.warnings, []);
    Ok(())
}

#[test]
fn a_voter_that_restarts_votes_twice() -> Result<(), Error> {
    let checker = election().restarts(1).faulty(["voter"]);
    let answer = checker.check()?;
    let property = answer.property("never two_leaders");
    assert_eq!(property.verdict, Verdict::Violated);

    let run = property.run.as_ref().expect("a counterexample");
    let mut story = Vec::new();
    for step in run.steps().filter(|step| step.node == "voter") {
        if step.sent.iter().any(|message| message.starts_with("grant(")) {
            story.push("vote");
        }
        story.extend(step.faults.iter().map(String::as_str));
    }
    assert_eq!(story, ["vote", "restart", "vote"]);

    let replay = checker.replay(&run.schedule)?;
    assert!(matches!(replay, Replay::Reproduced { violations, .. } if !violations.is_empty()));
    Ok(())
}
