//! Tests ordered channels. Compares the search with brute force, with the unordered network, and
//! with and without reductions.

use super::{Facts, TRANSITIONS_CUT, answers, by_definition, random, reductions, set, within};
use dedalus::program::{DeliveryOrder, Program};
use support::campaign::{Tally, campaign};
use support::generators::model::Model;
use support::generators::relays;
use support::load::try_program;
use support::oracles::brute_force::{self, Excess, Explored, Limits, Refused};
use support::seeds;
use verify::Evidence;
use verify::knowledge::KnownStatus;
use verify::ultimate_models::explore_instance;

/// Returns the program of a model, with ordered channels.
fn ordered(model: &Model) -> Option<Program> {
    Some(Program { order: DeliveryOrder::Fifo, ..try_program(&model.text()).ok()? })
}

fn compare_with_the_definition(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Some(program) = ordered(model) else { return Ok(()) };
    let found = answers::explore(&program);
    if found.stop_reason.is_some() {
        tally.count("library: cut by a bound");
    }
    tally.count_if(!found.undecided.is_empty(), "undecided");
    tally.count_if(!found.contested.is_empty(), "diffluent");
    reductions::replayed(&program, &found)?;

    let under = match by_definition(&program) {
        Ok(under) => under,
        Err(Refused::TooLarge) => {
            tally.count("definition: too large");
            return Ok(());
        }
        Err(Refused::Fault) if found.stop_reason.is_some() => return Ok(()),
        Err(Refused::Fault) => {
            return Err("a local step has no outcome, and the library found none such".to_string());
        }
    };
    if !under.exceeded {
        return compare_exactly(&program, &found, &under, tally);
    }
    let contested = set(&found.contested);
    let certain = found.certain.as_deref().map(set);
    let least = under.ultimate();

    tally.count("definition: cut");
    tally.count_if(!least.contested().is_empty(), "definition: cut and diffluent");
    let Some(certain) = certain else {
        tally.count("definition: cut, library too");
        return Ok(());
    };
    let decided: Facts = certain.union(&contested).cloned().collect();
    let open: Facts = decided.union(&set(&found.undecided)).cloned().collect();
    let not_certain: Facts = contested.union(&set(&found.undecided)).cloned().collect();
    within(&program, "facts that some run has ultimate are the library's", &least.possible, &open)?;
    within(
        &program,
        "facts contested within the cut are not certain",
        &least.contested(),
        &not_certain,
    )?;
    tally.count_if(
        !least.contested().is_subset(&contested),
        "definition: cut and diffluent, library undecided",
    );
    let lost: Facts = certain.intersection(&least.avoidable).cloned().collect();
    within(&program, "the library's certain facts cannot be lost", &lost, &Facts::new())?;
    // Every run is also a run of the unordered network.
    let unordered = Program { order: DeliveryOrder::Any, ..program.clone() };
    let saturate = Limits { copies: 1, excess: Excess::Saturate, transitions: TRANSITIONS_CUT };
    if let Ok(over) = brute_force::explore(&unordered, saturate) {
        let most = over.ultimate();
        tally.count("definition: cut, and saturated without order");
        within(
            &program,
            "contested facts are contested when saturated",
            &contested,
            &most.contested(),
        )?;
        within(&program, "facts certain when saturated are possible", &most.certain(), &open)?;
        within(
            &program,
            "contested facts are not certain when saturated",
            &contested,
            &most.avoidable,
        )?;
    }
    for (index, invariant) in found.properties.iter().enumerate() {
        if under.violated.contains(&index) && *invariant == KnownStatus::EXPLORED {
            return Err(format!("assertion {index} is kept, and is not"));
        }
    }
    Ok(())
}

/// Compares what the library has found with a system that brute force has explored without
/// exceeding a limit.
fn compare_exactly(
    program: &Program,
    found: &Evidence,
    under: &Explored,
    tally: &mut Tally,
) -> Result<(), String> {
    let search = &found.statistics;
    let contested = set(&found.contested);
    let certain = found.certain.as_deref().map(set);
    let least = under.ultimate();
    tally.count("definition: exact");
    tally.count_if(!least.contested().is_empty(), "definition: exact and diffluent");
    within(program, "the library's contested facts are contested", &contested, &least.contested())?;
    if let Some(certain) = &certain {
        within(program, "the library's certain facts are certain", certain, &least.certain())?;
    }
    if found.stop_reason.is_some() || search.cap != 0 {
        tally.count("definition: exact, library not");
        return Ok(());
    }
    let sizes = (under.states(), under.transitions());
    if (search.states, search.transitions) != sizes {
        return Err(format!("{sizes:?} states and transitions, the library has {search:?}"));
    }
    let certain = certain.unwrap_or_default();
    within(program, "certain facts are the library's", &least.certain(), &certain)?;
    within(program, "contested facts are the library's", &least.contested(), &contested)?;
    within(program, "the library is undecided", &set(&found.undecided), &Facts::new())?;
    for (index, invariant) in found.properties.iter().enumerate() {
        let violated = matches!(invariant, KnownStatus::Fails(_));
        if violated != under.violated.contains(&index) || *invariant == KnownStatus::Open {
            return Err(format!("assertion {index} is {invariant:?}"));
        }
    }
    if let Some(models) = under.models(300)
        && found.models_complete
        && models != found.models.iter().cloned().collect()
    {
        return Err(format!(
            "{} ultimate models, the library has {}",
            models.len(),
            found.models.len()
        ));
    }
    Ok(())
}

#[test]
fn on_ordered_channels_the_explorer_agrees_with_the_definition() {
    let tally = campaign(seeds::size(80, 400), random, compare_with_the_definition);
    tally.share("definition: exact").at_least(1, 4);
    tally.share("diffluent").at_least(1, 5);
    let lost = tally.of("definition: exact, library not");
    seeds::share("not exact", lost, tally.of("definition: exact")).at_most(1, 100);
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
    for (programs, random) in
        [(seeds::size(300, 1000), random as fn(u64) -> Model), (125, relays::program)]
    {
        let tally = campaign(programs, random, |model, tally| match ordered(model) {
            Some(program) => reductions::reductions_change_nothing_in(&program, tally),
            None => Ok(()),
        });
        tally.share("all leave out transitions").at_least(1, 8);
    }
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
