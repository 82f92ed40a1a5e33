//! Compares theorems and proofs about random programs with searches of other instances.

use super::answers;
use prover::instances::InstanceGenerator;
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::Source;
use verify::plan::StopCondition;
use verify::{Plan, Problem, Verdict, decide};

/// The number of seeds for the instances of each program.
const TRIED: u64 = 40;

/// A program that is proved confluent must not have a small instance that is diffluent.
pub(super) fn what_is_proved_holds_in_small_instances(
    model: &Model,
    tally: &mut Tally,
) -> Result<(), String> {
    let Some((program, analysis)) = Source::text(&model.text()).read().program else {
        return Ok(());
    };
    let by_meaning = || super::confluence_proofs::proof(&program, &analysis).is_some();
    let is_proved = analysis.theorem.is_some() || by_meaning();

    let generator = InstanceGenerator::new(&program);
    let plan = Plan::CHECK.searches_only().until(StopCondition::AllContested);
    let mut verdicts = Vec::new();
    for instance in (0..TRIED).filter_map(|seed| generator.tiny(seed)) {
        let analysis = classifier::analyze(&instance.program);
        let problem = Problem::new(&instance.program, &analysis).with_single_outcome();
        let Ok(answer) = decide(&problem, plan, &answers::budget(), &mut |_| ()) else { continue };
        if is_proved && !answer.known.contested.is_empty() {
            return Err(format!("proved, and diffluent with {}", generator.text(&instance)));
        }
        if !is_proved && answer.verdict.is_negative() {
            tally.count("not proved, with a small instance that is not confluent");
            return Ok(());
        }
        verdicts.push(answer.verdict);
    }

    verdicts.dedup();
    let is_confirmed = is_proved && verdicts == [Verdict::Confluent];
    tally.count_if(is_confirmed, "proved, and confluent in all small instances");
    Ok(())
}
