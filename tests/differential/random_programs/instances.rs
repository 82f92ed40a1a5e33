//! Compares the search of small instances of random programs with random instances within the same
//! bounds.

use super::answers;
use dedalus::program::rule::{AggregateFunction, Comparator};
use dedalus::program::{Condition, HeadTerm, Program, RelationKind, Rule, Spelling};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::hash::{DefaultHasher, Hash, Hasher};
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::{Source, try_program};
use verify::small_instances::{InstanceBounds, search_small_instances};
use verify::{Plan, Problem, Verdict, decide};

const BOUNDS: InstanceBounds = InstanceBounds { nodes: 2, values: 2, facts: 2, steps: 1 };
/// The number of random instances of each program.
const TRIED: usize = 30;

/// Whether a rule compares values only with `==` and `!=`. Otherwise, instances also differ in the
/// order of new values among the named ones. The search does not promise to cover that.
fn is_unordered(rule: &Rule) -> bool {
    let compares = |condition: &Condition| match condition {
        Condition::Compare { comparator, .. } => {
            matches!(comparator, Comparator::Eq | Comparator::Ne)
        }
        Condition::Bind { .. } | Condition::Member { .. } => true,
    };
    let counts = |term: &HeadTerm| match term {
        HeadTerm::Expr(_) => true,
        HeadTerm::Aggregate(aggregate) => aggregate.function == AggregateFunction::Count,
    };
    !rule.can_err && rule.conditions.iter().all(compares) && rule.head.terms.iter().all(counts)
}

/// Returns random facts at the given nodes. The names of these nodes are also the values of all
/// columns.
fn facts(program: &Program, nodes: &[&str], rng: &mut ChaCha8Rng) -> Vec<String> {
    let relations: Vec<_> =
        program.relations.iter().filter(|of| of.is_edb() && !of.builtin).collect();
    let count = rng.random_range(0..=BOUNDS.facts);
    let mark = if program.spelling == Spelling::Hash { "#" } else { "" };
    let mut facts = Vec::new();
    for _ in 0..count {
        let (Some(relation), Some(node)) = (relations.choose(rng), nodes.choose(rng)) else {
            break;
        };
        let columns: Vec<&str> =
            (0..relation.arity).filter_map(|_| nodes.choose(rng).copied()).collect();
        let columns: String = columns.iter().map(|column| format!(", {column}")).collect();
        let step = if relation.kind == RelationKind::Event { "@1" } else { "" };
        facts.push(format!("{}({mark}{node}{columns}){step};", relation.name));
    }
    facts.sort();
    facts.dedup();
    facts
}

/// A program that is proved confluent must not have a small instance that is diffluent.
pub fn what_is_proved_holds_in_small_instances(
    model: &Model,
    tally: &mut Tally,
) -> Result<(), String> {
    let Some((program, analysis, bare)) = Source::text(&model.text()).read_bare() else {
        return Ok(());
    };
    let budget = answers::budget();
    let by_meaning = || super::confluence_proofs::proof(&program, &analysis).is_some();
    let is_proved = analysis.theorem.is_some() || by_meaning();
    let options = Plan::CHECK.without_theorems().until(verify::plan::StopCondition::AllContested);
    let Ok(outcome) = search_small_instances(
        &Problem::new(&program, &analysis).with_single_outcome(),
        &bare,
        (BOUNDS, usize::MAX),
        options,
        &budget,
        &mut |_| (),
    ) else {
        tally.count("not searched");
        return Ok(());
    };
    let verdict = outcome.answer.verdict;
    if is_proved && !outcome.answer.known.contested.is_empty() {
        return Err(format!(
            "proved, and diffluent with {}",
            outcome.refuting.map(|found| found.text).unwrap_or_default()
        ));
    }
    tally.count(match (is_proved, verdict) {
        (_, Verdict::Holds) => unreachable!("the outcome is always checked"),
        (true, Verdict::Confluent) => "proved, and confluent in all small instances",
        (true, Verdict::Violated) => "proved, and a `never` is violated in a small instance",
        (true, Verdict::Inconclusive) => "proved, small instances not all explored",
        (true, Verdict::Diffluent) => unreachable!("it has a contested fact"),
        (false, Verdict::Confluent) => "not proved, and confluent in all small instances",
        (false, Verdict::Inconclusive) => "not proved, small instances not all explored",
        (false, Verdict::Diffluent | Verdict::Violated) => {
            "not proved, with a small instance that is not confluent"
        }
    });
    Ok(())
}

/// No random instance may be diffluent or violate a property with fewer facts than the instance
/// that the search finds.
pub fn no_instance_is_missed(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let text = model.text();
    let Ok(program) = try_program(&text) else { return Ok(()) };
    if !program.rules.iter().all(is_unordered) {
        return Ok(());
    }
    let Some((program, analysis, bare)) = Source::text(&text).read_bare() else {
        return Err("it is not read".to_string());
    };
    let budget = answers::budget();
    let options = Plan::CHECK.without_theorems();
    let Ok(outcome) = search_small_instances(
        &Problem::new(&program, &analysis),
        &bare,
        (BOUNDS, usize::MAX),
        options,
        &budget,
        &mut |_| (),
    ) else {
        return Ok(());
    };
    if outcome.answer.verdict == Verdict::Inconclusive {
        tally.count("inconclusive");
        return Ok(());
    }
    tally.count("searched");
    let found = outcome.refuting.as_ref().map(|found| found.text.matches(';').count() - 1);
    tally.count_if(found.is_some(), "diffluent or violated");
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    let mut rng = ChaCha8Rng::seed_from_u64(hasher.finish());
    let nodes: Vec<&str> =
        bare.required_nodes.iter().map(String::as_str).chain(["n8", "n9"]).take(2).collect();
    for _ in 0..TRIED {
        let facts = facts(&program, &nodes, &mut rng);
        let instance = format!("nodes {}; {}", nodes.join(", "), facts.join(" "));
        let Some((program, analysis)) = bare.with_instance(&instance).program else {
            return Err(format!("{instance} is not read"));
        };
        let Ok(answer) = decide(&Problem::new(&program, &analysis), options, &budget, &mut |_| ())
        else {
            continue;
        };
        if matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated) {
            tally.count("diffluent or violated instances");
            if found.is_none_or(|found| found > facts.len()) {
                let complaint =
                    format!("{instance} is {}, the search says {found:?}", answer.verdict.name());
                return if outcome.bound.is_some() {
                    tally.skip_at_limit(complaint)
                } else {
                    Err(complaint)
                };
            }
        }
    }
    Ok(())
}
