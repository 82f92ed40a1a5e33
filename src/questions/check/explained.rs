//! Creates the explanations that `--why` adds to an answer: of the contested fact in both runs, and of each violation.

use crate::keywords::ExplainedRun;
use dedalus::program::Program;
use semantics::budget::Budget;
use semantics::violation::Violation;
use semantics::{LassoRun, StepRecord};
use std::borrow::Cow;
use verify::Answer;
use witness::why::stuck::why_stuck;
use witness::why::{Why, why_last, why_none, why_ultimate, with_anticipated_steps, with_second_round};

/// One explanation.
#[derive(Debug, Clone)]
pub struct Explained<'a> {
    /// The run: `holds`, `lacks` or `violation`.
    pub run: ExplainedRun,
    /// The fact, or the relation if the explanation says why it has no fact.
    pub fact: String,
    /// The steps to which the explanation refers.
    pub records: Cow<'a, [StepRecord]>,
    /// The number of steps of the run. If there are more in `records`, they are a second round of the loop, or anticipated.
    pub steps: usize,
    /// The explanation.
    pub why: Why,
}

fn has_faults(records: &[StepRecord]) -> bool {
    records.iter().any(|record| !record.faults.is_empty())
}

/// Returns the explanations of the contested fact and of the runs about properties in an answer. A loop without progress
/// is explained by what blocks it, unless `in_full` asks for all reasons.
pub fn explained<'a>(program: &Program, answer: &'a Answer, in_full: bool, budget: &Budget) -> Vec<Explained<'a>> {
    let mut all = Vec::new();
    if let Some(witness) = &answer.witness {
        for (name, run) in [ExplainedRun::Holds, ExplainedRun::Lacks].into_iter().zip(&witness.runs) {
            let steps = run.records.len();
            let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
            if name == ExplainedRun::Lacks && has_faults(&run.records) {
                let run = LassoRun { records: with_second_round(&run.records, run.stem), stem: steps, ..run.clone() };
                let why = why_ultimate(program, &run, &witness.fact, budget);
                all.push(Explained { run: name, fact, records: run.records.into(), steps, why });
                continue;
            }
            let why = why_ultimate(program, run, &witness.fact, budget);
            all.push(Explained { run: name, fact, records: (&run.records).into(), steps, why });
        }
    }
    for violation in answer.property_runs() {
        let relation = violation.property.relation;
        let Violation { records, stem, at, .. } = &violation.violation;
        let steps = records.len();
        let mut records = Cow::from(records.get(..=*at).unwrap_or_default());
        if violation.property.kind.is_eventual() {
            let mut longer = with_second_round(&violation.violation.records, *stem);
            longer.truncate(steps + at - stem + 1);
            let is_brief = !in_full && violation.property.promise.is_none();
            if let Some(why) = is_brief.then(|| why_stuck(program, &longer, *stem, relation, budget)).flatten() {
                let fact = violation.violation.facts.first().unwrap_or(&program.relation(relation).name).clone();
                all.push(Explained { run: ExplainedRun::Violation, fact, records: longer.into(), steps, why });
                continue;
            } else if has_faults(&longer) {
                records = longer.into();
            }
        }
        if program.is_global(&violation.property) {
            records = with_anticipated_steps(program, &records, budget).into();
        }
        let Some(fact) = violation.violation.facts.first() else {
            let why = why_none(program, &records, relation, budget);
            all.push(Explained {
                run: ExplainedRun::Violation,
                fact: program.relation(relation).name.clone(),
                records,
                steps,
                why,
            });
            continue;
        };
        if let Some(why) = why_last(program, &records, &violation.property, budget) {
            let fact = violation.property.promise.map_or(fact.clone(), |_| program.show_property(&violation.property));
            all.push(Explained { run: ExplainedRun::Violation, fact, records, steps, why });
        }
    }
    all.into_iter().map(|one| Explained { why: one.why.without_helpers(program), ..one }).collect()
}
