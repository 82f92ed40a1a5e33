//! Tests the race that `check` names in a diffluent answer.

use super::{answers, random};
use analysis::analyze;
use questions::check::race::first_race;
use questions::check::view::race::describe;
use support::campaign::{Tally, campaign};
use support::generators::model::Model;
use support::load::try_program;
use verify::{Plan, Problem, decide};

/// Each message of a race must be sent to the node of the race, by the sender that it names, in a
/// run of the answer.
fn racing_messages_are_sent(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    let analysis = analyze(&program);
    let budget = answers::budget();
    let problem = Problem::new(&program, &analysis).with_single_outcome();
    let Ok(answer) = decide(&problem, Plan::CHECK.without_theorems(), &budget, &mut |_| ()) else {
        return Ok(());
    };
    let Some(race) = first_race(&problem.program, &analysis, &answer, &budget) else {
        return Ok(());
    };
    tally.count("races");

    let witness = answer.witness.as_ref().ok_or("a race without a divergence")?;
    for (message, sender) in race.moved.iter().chain(&race.against) {
        let mut steps = witness.runs.iter().flat_map(|run| &run.records);
        let is_sent = steps.any(|step| step.node == *sender && step.sent.contains(message));
        if !is_sent || message.node != race.node {
            return Err(format!(
                "a message of this race is never sent: {}",
                describe(&program, &race)
            ));
        }
    }
    Ok(())
}

#[test]
fn races_are_between_messages_of_the_runs() {
    let tally = campaign(500, random, racing_messages_are_sent);
    tally.share("races").at_least(1, 50);
}
