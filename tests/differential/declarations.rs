//! Compares the declarations that `coordinate` finds with an enumeration of all selections, each of
//! which is written into the text and checked.

use blazes::coordinate::{CoordinateOptions, PlanKind, coordinate};
use blazes::keywords::CoordinateVerdict;
use questions::Settings;
use questions::series::SHORT_CHECK;
use semantics::budget::Budget;
use support::campaign::{Tally, each_seed};
use support::generators::guarantees::{self, Uncoordinated};
use support::seeds;
use verify::Verdict;

const KEYWORDS: [&str; 6] = ["serial", "fifo", "causal", "timer", "timely", "durable"];

fn settings(program: &Uncoordinated, text: &str) -> Settings {
    let mut settings = Settings::from_text(text);
    settings.options.is_generated = true;
    if program.restarts > 0 {
        settings.options.faults.restarts = program.restarts;
        settings.options.faults.nodes = Some(vec!["server".to_string()]);
    }
    settings
}

fn passes(program: &Uncoordinated, text: &str) -> bool {
    let settings = settings(program, text);
    let subject = settings.load().expect("a valid program");
    let decided = settings.decide_truth(&subject, SHORT_CHECK, &Budget::default(), &mut |_| ());
    let verdict = decided.expect("no runtime error").answer.verdict;
    assert_ne!(verdict, Verdict::Inconclusive, "{text}");
    verdict.is_positive()
}

fn check(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let program = guarantees::program(seed);
    let options = CoordinateOptions { only: Some(PlanKind::Declarations), ..Default::default() };
    let answer = coordinate(&settings(&program, &program.text), options);
    let answer = answer.map_err(|error| error.to_string())?;
    tally.count(answer.verdict().name());

    let mut selections = program.selections().into_iter();
    let cheapest = selections.find(|(_, added)| passes(&program, &(program.text.clone() + added)));
    let is_right = match (answer.plan(), &cheapest) {
        (Some(plan), Some((price, _))) => {
            for keyword in KEYWORDS {
                tally.count_if(plan.name().contains(keyword), keyword);
            }
            plan.price == *price
                && plan.declarations.iter().all(|declaration| declaration.excludes.is_some())
                && passes(&program, answer.text.as_ref().expect("a program"))
        }
        (_, None) => answer.verdict() == CoordinateVerdict::Impossible,
        (None, Some(_)) => false,
    };
    if is_right {
        return Ok(());
    }
    let found = answer.plan().map(|plan| plan.name());
    Err(format!("expected {cheapest:?}, found {found:?}:\n{}", program.text))
}

#[test]
fn each_plan_passes_check_and_no_selection_is_cheaper() {
    let tally = each_seed(seeds::size(45, 2000), check);
    tally.share("found").at_least(1, 5);
    tally.share("impossible").at_least(1, 20);
    for keyword in KEYWORDS {
        tally.share(keyword).at_least(1, 100);
    }
}
