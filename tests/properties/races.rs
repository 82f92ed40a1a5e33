//! Tests races at points of order. A confluent instance must have none. A diffluent instance must have one, or a
//! contested fact that is reported as unexplained.

use super::campaign::{Tally, campaign};
use super::model::Model;
use super::{library, random};
use analysis::analyse;
use dedalus::program::{LocatedFact, RuleKind};
use questions::check::points::{places, points, search};
use std::collections::BTreeSet;
use verify::instance;
use verify::{Plan, Problem, Verdict, decide};
use witness::run::{End, Policy, run};

/// Compares the races of a random program with its answer.
pub fn races_are_those_of_the_instance(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = library::program(&model.text()) else { return Ok(()) };
    let analysis = analyse(&program);
    let places = places(&program, &analysis);
    let budget = library::budget();
    let options =
        Plan::CHECK.without_theorems().searching(instance::Options { max_models: 64, ..instance::Options::default() });
    let problem = Problem::new(&program, &analysis).with_single_outcome();
    let program = problem.program.clone().into_owned();
    let Ok(mut answer) = decide(&problem, options, &budget, &mut |_| ()) else {
        return Ok(());
    };
    let show = |fact: &LocatedFact| program.show_fact(fact.node, &fact.fact);
    if answer.verdict == Verdict::Confluent {
        if places.is_empty() {
            return Ok(());
        }
        tally.count("confluent, with points");
        // Search for races as if each fact of some run were contested.
        let facts: BTreeSet<LocatedFact> = match run(&program, Policy::Fifo, &budget).end {
            End::Closed(lasso) => lasso.ultimate_model(&program),
            _ => BTreeSet::new(),
        };
        tally.count_if(!facts.is_empty(), "confluent, with points and ultimate facts");
        let found = search(&program, &places, &[], &facts, &budget);
        return match found.races.iter().flatten().next() {
            Some(race) => Err(format!("a race decides {}, which is certain", show(&race.witness.fact))),
            None => Ok(()),
        };
    }
    let before = answer.verdict;
    let points = points(&program, &analysis, &mut answer, &budget);
    if before == Verdict::Inconclusive {
        tally.count("inconclusive");
        tally.count_if(answer.verdict == Verdict::Diffluent, "inconclusive, decided by a race");
        return Ok(());
    }
    if answer.known.contested.is_empty() {
        return Ok(());
    }
    tally.count("diffluent");
    tally.count_if(points.list.is_empty(), "diffluent without a point");
    let real = points.races().count();
    if !points.list.is_empty() {
        tally.count("diffluent, with points");
        tally.count_by(points.list.len() as u64, "points of diffluent programs");
        tally.count_by(real as u64, "races");
        tally.count_if(real > 0, "diffluent, with a race");
        tally.count_if(real == 0, "diffluent, with points and without a race");
        tally.count_if(points.unexplained.is_empty(), "diffluent, all explained");
    }
    if real == 0 && points.unexplained.is_empty() {
        return Err("neither a race nor anything unexplained".to_string());
    }
    for (place, race) in points.races() {
        let contested = &answer.known.contested;
        if contested.binary_search(&race.witness.fact).is_err() {
            return Err(format!("{} is not contested", show(&race.witness.fact)));
        }
        let rule = &program.rules[place.rule().0 as usize];
        tally.count_if(rule.kind == RuleKind::Async, "races in async rules");
        tally.count_if(race.against.is_empty(), "races with a node's own step");
        let [holds, lacks] = &race.witness.runs;
        if !holds.holds(&race.witness.fact) || lacks.holds(&race.witness.fact) {
            return Err("the runs do not differ as they should".to_string());
        }
    }
    Ok(())
}

#[test]
fn races_decide_what_is_contested_and_nothing_else() {
    let tally = campaign(250, random, races_are_those_of_the_instance);
    assert!(tally.of("confluent, with points and ultimate facts") * 20 >= tally.programs(), "too few are confluent");
    assert!(tally.of("diffluent, with points") * 5 >= tally.programs(), "too few programs are diffluent");
    let (with, all) = (tally.of("diffluent, with a race"), tally.of("diffluent, with points"));
    assert!(with * 2 >= all, "only {with} of {all} have a race");
}
