//! Checks the decision that an answer names, and the chain that it tells, against its two runs, on
//! random diffluent programs.

mod chains;

use dedalus::program::Program;
use dedalus::schedule::{Schedule, ScheduledStep, parse};
use questions::view::runs::divergence;
use semantics::budget::Budget;
use semantics::divergence::{check_divergence, check_faults};
use semantics::{LassoRun, check_lasso};
use support::campaign::{Tally, each_seed};
use support::generators::mixed::text_and_faults;
use support::load::Source;
use verify::problem::Goals;
use verify::read::AnalyzedProgram;
use verify::{Plan, Problem, decide};
use witness::decision::DecisionKind;
use witness::file::DecisionObject;
use witness::trace::{ShownSteps, spell_fact};

#[test]
fn two_runs_are_identical_up_to_their_decision_and_take_its_choices() {
    let tally = each_seed(150, |seed, tally| {
        let (mixed, faults) = text_and_faults(seed);
        check(Source::text(&mixed).with_faults(faults), tally)
            .map_err(|why| format!("{why}\n{mixed}"))?;
        let plain = crate::random_programs::random(seed).text();
        check(Source::text(&plain), tally).map_err(|why| format!("{why}\n{plain}"))
    });
    for kind in ["order", "fault", "loop", "with a chain", "with an order"] {
        tally.share(kind).at_least(1, 100);
    }
}

fn check(source: Source, tally: &mut Tally) -> Result<(), String> {
    let Some(AnalyzedProgram { sources, program, analysis }) = &source.read().into_analyzed()
    else {
        return Ok(());
    };
    if !program.asks_for_confluence() {
        return Ok(());
    }
    let mut problem = Problem::new(program, analysis);
    problem.goals = Goals { outcome: true, properties: Vec::new() };
    let budget = Budget { max_states: 1_000, max_transitions: 20_000, ..Budget::default() };
    let answer = decide(&problem, Plan::CHECK.searches_only(), &budget, &mut |_| ());
    let Some(witness) = answer.ok().and_then(|answer| answer.witness) else { return Ok(()) };
    tally.count("diffluent");

    let [a, b] = &witness.schedules;
    let [holding, lacking] = [replay_from_text(program, a)?, replay_from_text(program, b)?];
    check_divergence(program, &witness.fact, &holding, &lacking)
        .map_err(|error| error.describe(program))?;

    let subject = divergence(program, sources, &witness);
    let trace = subject.trace(ShownSteps::Relevant);
    assert_eq!(trace.sections.len(), 3);
    if let Some(chain) = &trace.chain {
        tally.count("with a chain");
        tally.count_if(chain.passages.iter().any(|it| it.order.is_some()), "with an order");
        chains::check(program, chain, [&holding, &lacking])
            .map_err(|why| format!("{why}\n{}\n{}", a.show(program), b.show(program)))?;
    }

    let Some(decision) = DecisionObject::new(&subject) else { return Ok(()) };
    tally.count(match decision.kind {
        DecisionKind::Order => "order",
        DecisionKind::Batch => "batch",
        DecisionKind::Fault => "fault",
        DecisionKind::Loop => "loop",
    });

    let is_true = holding.records[..decision.step] == lacking.records[..decision.step]
        && takes_choices(program, &decision, a, b);
    if is_true {
        Ok(())
    } else {
        Err(format!("{decision:?}\n{}\n{}", a.show(program), b.show(program)))
    }
}

fn replay_from_text(program: &Program, schedule: &Schedule) -> Result<LassoRun, String> {
    let text = schedule.show(program);
    let parsed = parse::parse(program, "run", &text).map_err(|_| format!("cannot parse {text}"))?;
    check_faults(program, &parsed).map_err(|error| error.describe(program))?;
    check_lasso(program, &parsed, &Budget::default()).map_err(|error| error.describe(program))
}

fn takes_choices(program: &Program, decision: &DecisionObject, a: &Schedule, b: &Schedule) -> bool {
    if decision.kind == DecisionKind::Loop {
        return a.stem == b.stem && a.stem.len() == decision.step && a.cycle != b.cycle;
    }
    let (a, b) = (&a.stem[decision.step], &b.stem[decision.step]);
    if a == b || a.node != b.node || decision.node != Some(program.show_node(a.node)) {
        return false;
    }

    let choices = [(a, b, &decision.choices[0]), (b, a, &decision.choices[1])];
    choices.into_iter().all(|(step, rival, text)| match decision.kind {
        DecisionKind::Fault => {
            let extra_faults = step.faults.iter().filter(|fault| !rival.faults.contains(fault));
            let is_spared = text.starts_with("no ") || text == "not that fault";
            step.clone().with_faults(rival.faults.clone()) == *rival
                && extra_faults.count() == usize::from(!is_spared)
        }
        DecisionKind::Batch => {
            names_events(program, text, step) && (step.is_batch() || !text.ends_with("together"))
        }
        _ => names_events(program, text, step),
    })
}

fn names_events(program: &Program, text: &str, step: &ScheduledStep) -> bool {
    let mut events = Vec::from_iter(step.deliver.iter().map(|delivered| delivered.fact.clone()));
    events.extend(step.input.iter().map(|offer| program.input_of(offer)));
    events.is_empty() == text.starts_with("a step without messages")
        && events.iter().all(|event| text.contains(&spell_fact(program, event)))
}
