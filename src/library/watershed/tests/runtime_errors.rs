//! A program with a runtime error has no answer, whichever jobs decide its goals before the search
//! gets to the error.

use watershed::{Checker, Error};

/// `b` gets the values from 1 to 3 in any order.
const PROTOCOL: &str = "nodes a, b; keep got;
    value(#a, 1); value(#a, 2); value(#a, 3);
    got(#b, X)@async :- value(#a, X);";

/// Goals that hold: by a theorem, in the initial state, after one step, and only after a whole
/// search.
const GOALS: [&str; 5] = [
    "output got;",
    "reachable waiting; waiting() :- value(#a, 1), notin got(#b, 1);",
    "reachable first; first() :- got(_);",
    "never foreign; foreign() :- got(X), X > 3;",
    "finally done; done() :- got(3);",
];

/// Rules of a node and of an observer, which fail if the values so far add up to `total`.
const FAILING: [&str; 2] = [
    "so_far(sum<X>) :- got(X); share(6 / (S - total)) :- so_far(S);",
    "reachable met; met() :- value(#a, 1), notin got(#b, 1);
     so_far(sum<X>) :- got(#b, X), value(#a, X); met() :- so_far(S), 6 / (S - total) > 9;",
];

#[test]
fn goals_that_hold_hide_no_runtime_error() -> Result<(), Error> {
    for subset in 1..1 << GOALS.len() {
        let goals: String =
            (0..GOALS.len()).filter(|at| subset >> at & 1 == 1).map(|at| GOALS[at]).collect();
        for rules in FAILING {
            let plain = Checker::from_text(format!("const total = 5; {PROTOCOL} {goals} {rules}"))
                .threads(1);
            for checker in [plain.clone().reductions(false), plain.clone().keep_going(true), plain]
            {
                for answer in [checker.check(), checker.explore()] {
                    assert_eq!(
                        answer.err().map(|error| error.codes()),
                        Some(vec!["E0801"]),
                        "{goals} {rules}"
                    );
                }
                checker.constant("total", 7).check()?.assert_holds();
            }
        }
    }
    Ok(())
}
