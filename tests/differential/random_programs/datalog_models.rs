//! Compares the models of Dedalus⁺ and Dedalusˢ programs with the models of their rules as Datalog.

use super::answers;
use super::*;
use support::generators::general;
use support::load::try_program;
use support::oracles::datalog;

fn one_model_in_dedalus_plus(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    let class = classify(&program, &Dependencies::of(&program)).class;
    if class != Class::DedalusPlus {
        return Err(format!("in {class}"));
    }
    let found = answers::explore(&program);
    if found.stop_reason.is_some() {
        tally.count("cut by a bound");
        return Ok(());
    }
    let model = datalog::model(&program).ok_or("a rule errs")?;
    let evaluated = datalog_model::ultimate_model(&program, &answers::budget());
    tally.count("explored and evaluated");
    tally.count_if(found.statistics.states > 100, "over 100 states");
    tally.count_if(model.len() > 3, "over three facts");
    tally.count_if(program.nodes.len() > 1, "over one node");
    if evaluated != Some(Ok(model.clone())) {
        return Err(format!("the Datalog model is {:?}, the library's {evaluated:?}", model));
    }
    let certain: Facts = found.certain.iter().flatten().cloned().collect();
    if !found.contested.is_empty() || !found.undecided.is_empty() || !found.models_complete {
        return Err(format!("contested {:?}, undecided {:?}", found.contested, found.undecided));
    }
    within(&program, "the explorer's facts are in the Datalog model", &certain, &model)?;
    within(&program, "the Datalog model is the explorer's", &model, &certain)?;
    if found.models == [model] { Ok(()) } else { Err("the models listed are others".to_string()) }
}

#[test]
fn dedalus_plus_programs_have_their_datalog_model() {
    let random = |seed| general::program(seed, Fragment::DedalusPlus);
    let tally = campaign(1000, random, one_model_in_dedalus_plus);
    let unexplored = tally.programs() - tally.of("explored and evaluated");
    seeds::share("not explored", unexplored, tally.programs()).at_most(1, 10);
}

fn the_stratified_model_is_that_of_the_strata(
    model: &Model,
    tally: &mut Tally,
) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    let class = classify(&program, &Dependencies::of(&program)).class;
    tally.count(class.name());
    if class == Class::Dedalus {
        return Err("in full Dedalus".to_string());
    }
    let Some(model) = datalog::model(&program) else {
        tally.count("a rule errs");
        return Ok(());
    };
    tally.count_if(model.len() > 3, "over three facts");
    let evaluated = datalog_model::stratified_model(&program, &answers::budget());
    if evaluated == Some(Ok(model.clone())) {
        Ok(())
    } else {
        Err(format!("the stratified model is {model:?}, the library's {evaluated:?}"))
    }
}

#[test]
fn dedalus_s_programs_have_their_stratified_model() {
    let random = |seed| general::program(seed, Fragment::DedalusS);
    let tally = campaign(2000, random, the_stratified_model_is_that_of_the_strata);
    tally.share("dedalus-s").at_least(1, 4);
    tally.share("over three facts").at_least(1, 4);
}
