//! Compares programs that use named columns, terms for sets and the other short forms with the same
//! programs spelled out, with and without reductions.

use explorer::reduction::Reductions;
use semantics::budget::Budget;
use support::campaign::{Tally, each_seed};
use support::generators::short_forms::{TwoSpellings, short_forms};
use support::load::Source;
use support::seeds;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Plan, Problem, Verdict, decide};

fn verdict(text: &str, plan: Plan) -> Result<Verdict, String> {
    let read = Source::text(text).read();
    let (program, analysis) =
        read.program.ok_or_else(|| format!("{:?}\n{text}", read.diagnostics))?;
    let answer = decide(&Problem::new(&program, &analysis), plan, &Budget::default(), &mut |_| ());
    answer.map(|answer| answer.verdict).map_err(|error| format!("{error:?}\n{text}"))
}

fn compare(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let TwoSpellings { short, plain } = short_forms(seed);
    let options = ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT };
    let unreduced = Plan::CHECK.searches_only().with_search_options(options);
    // A search that knows that it is large uses symmetry from the start.
    let large = ExhaustiveOptions { is_large: true, ..ExhaustiveOptions::DEFAULT };
    let reduced = Plan::CHECK.searches_only().with_search_options(large);

    let right = verdict(&plain, unreduced)?;
    for (name, plan) in [("unreduced", unreduced), ("reduced", reduced), ("check", Plan::CHECK)] {
        let given = verdict(&short, plan)?;
        if given != right {
            return Err(format!("{name}: {given:?}, but {right:?} for\n{plain}\n\n{short}"));
        }
    }
    tally.count(right.name());
    Ok(())
}

#[test]
fn short_forms_have_the_verdicts_of_their_expansions() {
    let tally = each_seed(seeds::size(60, 300), compare);
    tally.share("holds").at_least(1, 8);
    tally.share("violated").at_least(1, 8);
    tally.share("diffluent").at_least(1, 50);
}
