//! Compares ordered channels with the unordered network, and searches on them with and without
//! reductions.

use super::{answers, random, reductions, set, within};
use dedalus::program::{DeliveryOrder, Program};
use support::campaign::{Tally, campaign};
use support::generators::model::Model;
use support::load::try_program;
use support::seeds;
use verify::ultimate_models::explore_instance;

/// Returns the program of a model, with ordered channels.
fn ordered(model: &Model) -> Option<Program> {
    Some(Program { order: DeliveryOrder::Fifo, ..try_program(&model.text()).ok()? })
}

/// Every run on ordered channels must be a run of the unordered network.
fn order_only_takes_runs_away(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Some(program) = ordered(model) else { return Ok(()) };
    let unordered = Program { order: DeliveryOrder::Any, ..program.clone() };
    let options =
        verify::ultimate_models::ExhaustiveOptions { max_models: 64, ..Default::default() };
    let [fifo, any] = [&program, &unordered]
        .map(|program| explore_instance(program, &answers::budget(), options, &mut |_| ()));
    // The text of a schedule must contain everything that a replay needs.
    if let Some(divergence) = fifo.outcome.counterexample() {
        for schedule in [&divergence.holds, &divergence.lacks] {
            let text = schedule.show(&program);
            let read = dedalus::schedule::parse::parse(&program, "schedule", &text);
            if read.as_ref().ok() != Some(schedule) {
                return Err(format!("{text} is read as {read:?}"));
            }
        }
    }
    reductions::replayed(&unordered, &fifo).map_err(|why| format!("without order: {why}"))?;
    let (contested, may_be) =
        (set(&fifo.contested), set(&[&any.contested[..], &any.undecided].concat()));
    if any.stop_reason.is_none() {
        within(&program, "contested facts are contested without order", &contested, &may_be)?;
    }
    if let (Some(certain), Some(more)) = (&any.certain, &fifo.certain) {
        within(&program, "facts certain without order are certain", &set(certain), &set(more))?;
    }
    let both = any.stop_reason.is_none() && fifo.stop_reason.is_none() && fifo.undecided.is_empty();
    tally.count_if(both, "both explored");
    tally.count_if(both && contested != set(&any.contested), "order decides some fact");
    tally.count_if(
        both && contested.is_empty() && !any.contested.is_empty(),
        "diffluent for want of order",
    );
    Ok(())
}

#[test]
fn order_only_takes_runs_of_the_unordered_network_away() {
    let tally = campaign(1000, random, order_only_takes_runs_away);
    tally.share("order decides some fact").at_least(1, 50);
}

#[test]
fn reductions_keep_every_answer_on_ordered_channels() {
    let tally = campaign(seeds::size(300, 1000), random, |model, tally| match ordered(model) {
        Some(program) => reductions::reductions_change_nothing_in(&program, tally),
        None => Ok(()),
    });
    tally.share("all leave out transitions").at_least(1, 8);
}

/// Suppose that a message to a node of a persistent set is sent before and after a step of the set.
/// In one order, it is delivered once more. A test of left-out choices once reported this as an
/// error.
#[test]
fn copies_sent_before_and_after_a_step_are_no_mistake() {
    for seed in [29_801, 30_255] {
        let program = ordered(&random(seed)).expect("a valid program");
        reductions::reductions_change_nothing_in(&program, &mut Tally::default())
            .expect("nothing is wrong");
    }
}
