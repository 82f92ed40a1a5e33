//! Replays runs, and tests the reasons why claims are refused. Also tests simulation, shortening,
//! pictures and witness files.

#![allow(clippy::unwrap_used)] // A test that panics fails, and says where.

mod channels;
mod files;
mod lassos;
mod pictures;
mod random;
mod runs;
mod schedules;
mod shrinking;
mod violations;

use dedalus::program::{LocatedFact, Program};
use dedalus::schedule::{Schedule, parse};
use machine::{SimulatedRun, SimulationEnd};
use semantics::budget::Budget;
use semantics::{LassoError, LassoRun, check_lasso};

fn schedule(program: &Program, text: &str) -> Schedule {
    parse::parse(program, "schedule", text)
        .unwrap_or_else(|(_, diagnostics)| panic!("{text}\n{diagnostics:#?}"))
}

fn fact(program: &Program, text: &str) -> LocatedFact {
    parse::parse_fact(program, "fact", text, None)
        .unwrap_or_else(|(_, diagnostics)| panic!("{text}\n{diagnostics:#?}"))
}

fn budget() -> Budget {
    Budget { max_facts: 1000, max_transitions: 2000, ..Budget::default() }
}

fn replay_lasso(program: &Program, text: &str) -> Result<LassoRun, LassoError> {
    check_lasso(program, &schedule(program, text), &budget())
}

/// Returns the loop of a simulated run that must have closed one.
fn closed_lasso(run: &SimulatedRun) -> &LassoRun {
    let SimulationEnd::Closed(lasso) = &run.end else { panic!("{:?}", run.end) };
    lasso
}

/// The marriage ceremony of the paper (semantics §4). If the groom's message arrives late, he stays
/// a runaway forever.
const MARRIAGE: &str = "
    nodes n1;
    output i_do, runaway;
    says(#n1, bride)@1;  says(#n1, groom)@1;
    i_do(#N, X)@async :- says(#N, X);
    i_do(X)@next :- i_do(X);
    runaway() :- i_do(bride), notin i_do(groom);
    runaway()@next :- runaway();
";

/// Two messages go to a node, which records for each one the messages that had not arrived yet.
const ORDER: &str = "
    nodes c, s;
    output before;
    go(#c, s, a)@1;  go(#c, s, b)@1;  all(#s, a);  all(#s, b);
    m(#S, X)@async :- go(#C, S, X);
    seen(X) :- m(X);
    seen(X)@next :- seen(X);
    before(X, Y) :- seen(X), all(Y), notin seen(Y);
    before(X, Y)@next :- before(X, Y);
";
