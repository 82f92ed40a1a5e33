//! Shows why one run may not [catch up](crate::rules::catch_up) with another, as a table: the step
//! of the first run, and then the steps of the same node in the second.

use super::law::{IN_FIRST_RUN, current};
use super::steps::{Stage, copy_name};
use crate::context::Context;
use crate::counterexample::printer::ModelPrinter;
use crate::counterexample::{
    CandidateCounterexample, PrintedSection, symbol_and_predicate, tabulate,
};
use crate::translate::{ClausalProgram, PredicateId};
use itertools::Itertools as _;
use smt::instantiation::{ModelFact, PartialModel};

/// A section lists this many facts. The model has those that matter most in front.
const MAX_FACTS: usize = 6;

/// Describes a model in which the obligation with this title fails.
pub(super) fn from_two_runs(
    context: &Context<'_>,
    title: &str,
    model: &PartialModel,
) -> CandidateCounterexample {
    let Context { program, rules, .. } = context;
    let value = |name: &str, arguments: &[i64]| {
        let mut facts = model.facts.iter();
        facts
            .find(|fact| fact.function.name == name && *fact.arguments == *arguments)
            .map(|fact| fact.value)
    };
    let step = value(&current().to_string(), &[]);
    let actor = value("actor", &[]);

    let [mut given, mut first, mut lacking, mut second] = [const { Vec::new() }; 4];
    for fact in &model.facts {
        if let Some(predicate) = held_predicate(rules, fact) {
            let (moment, row) = fact.arguments.split_at(1);
            let section = match (Some(moment[0]) == step, fact.value == 1) {
                (true, true) if fact.is_asked => &mut first,
                (true, false) => &mut lacking,
                (false, true) if fact.is_asked && value(IN_FIRST_RUN, moment) == Some(0) => {
                    &mut second
                }
                _ => continue,
            };
            section.extend((Some(row[0]) == actor).then_some((predicate, row)));
        } else if let Some(("r", predicate)) = symbol_and_predicate(rules, fact)
            && rules[predicate].is_input()
            && fact.is_asked
        {
            given.push((predicate, &fact.arguments[..]));
        }
    }
    second.sort_by_key(|fact| !lacking.contains(fact));
    lacking.retain(|fact| second.contains(fact));

    let mut printer = ModelPrinter::new(program, rules, model);
    let sections = [
        ("a step has", first),
        ("but not", lacking),
        ("another run has, over time", second),
        ("given", given),
    ];
    let sections = sections.map(|(label, facts)| {
        let mut named = facts
            .into_iter()
            .unique()
            .filter(|&(predicate, _)| rules[predicate].relation.is_some());
        let shown = named.by_ref().take(MAX_FACTS);
        let mut texts =
            Vec::from_iter(shown.filter_map(|(predicate, row)| printer.show_fact(predicate, row)));
        texts.extend(named.next().map(|_| "…".to_string()));
        PrintedSection { label, texts }
    });
    CandidateCounterexample {
        lines: tabulate(sections.into()),
        ..CandidateCounterexample::without_facts(title)
    }
}

/// If a fact of a model says what holds in a step, returns the program's predicate.
fn held_predicate(rules: &ClausalProgram, fact: &ModelFact) -> Option<PredicateId> {
    let name = fact.function.name.strip_prefix("r.")?.strip_prefix(&copy_name(Stage::Holds, ""))?;
    rules.predicates_where(|predicate| predicate.name == name).next()
}
