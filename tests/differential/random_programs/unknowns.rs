//! Compares the cases of unknown inputs with random values, for random programs.

use super::answers;
use dedalus::program::Value;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use support::campaign::Tally;
use support::generators::model::{Constant, Model, Term};
use support::load::Source;
use syntax::ast::TermKind;
use syntax::unknowns::Valuation;
use verify::read::open::OpenProgram;
use verify::valuations::{ValuationsError, search};
use verify::{Plan, Problem, Verdict, decide};

/// The number of valuations to try for each program.
const TRIED: usize = 15;

/// Returns the text of a model in which some constants are unknown. Sometimes, it is also unknown
/// whether a fact is given.
fn text(model: &Model, rng: &mut ChaCha8Rng) -> String {
    shown(&opened(model, rng))
}

/// Returns the text of a model that [`opened`] returned.
fn shown(model: &Model) -> String {
    model.text().replace("zzq", "?u")
}

/// Makes some constants of a model unknown. In the model, an unknown constant is a symbol with a
/// special name.
fn opened(model: &Model, rng: &mut ChaCha8Rng) -> Model {
    let mut model = model.clone();
    let unknowns = rng.random_range(1..=3);
    let mut columns: Vec<(usize, usize)> = Vec::new();
    for (i, fact) in model.facts.iter().enumerate() {
        columns.extend((0..fact.atom.terms.len()).map(|column| (i, column)));
    }
    for number in 0..unknowns {
        if let Some(&(fact, column)) = columns.choose(rng) {
            model.facts[fact].atom.terms[column] =
                Term::Constant(Constant::Symbol(format!("zzq{number}")));
        }
    }
    let given = model.facts.len();
    if given > 0 && rng.random_bool(0.3) {
        let fact = &mut model.facts[rng.random_range(0..given)];
        if fact.atom.relation != "up" {
            fact.atom.relation = format!("maybe {}", fact.atom.relation);
        }
    }
    model
}

/// Returns integers and symbols between, below and above the values of the program.
fn candidates(open: &OpenProgram) -> (Vec<TermKind>, Vec<TermKind>) {
    let mut integers: BTreeSet<i64> = (1..=3).collect();
    let mut symbols: BTreeSet<String> = ["", "a0", "zz"].map(String::from).into();
    let mut constant = |value: Value| match value {
        Value::Int(integer) => integers.extend(integer - 2..=integer + 2),
        Value::Symbol(id) => {
            let name = open.program.symbols.name(id);
            if !name.starts_with('?') {
                symbols.extend([name.to_string(), format!("{name}a")]);
            }
        }
        _ => {}
    };
    open.program
        .facts
        .iter()
        .flat_map(|given| given.fact.values.iter())
        .for_each(|&value| constant(value));
    for id in 0..open.program.symbols.len() as u32 {
        constant(Value::Symbol(dedalus::program::SymbolId(id)));
    }
    (
        integers.into_iter().map(TermKind::from).collect(),
        symbols.into_iter().map(TermKind::from).collect(),
    )
}

fn integral(open: &OpenProgram) -> BTreeSet<String> {
    open.domain.integers().cloned().collect()
}

/// Reads a program. Returns `None` unless it is valid and has unknown inputs.
fn read_open(text: &str) -> Option<Box<OpenProgram>> {
    Source::text(text).read().open
}

/// The verdict for any values must be the verdict of some case.
pub(super) fn no_values_are_missed(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let mut hasher = DefaultHasher::new();
    model.text().hash(&mut hasher);
    let mut rng = ChaCha8Rng::seed_from_u64(hasher.finish());
    let text = text(model, &mut rng);
    let Some(open) = read_open(&text) else { return Ok(()) };
    // Otherwise, a clock may start at any negative number, and there are infinitely many cases.
    let assumed: String =
        integral(&open).iter().map(|name| format!("assume ?{name} >= 0;\n")).collect();
    let text = text + &assumed;
    let Some(open) = read_open(&text) else { return Err(text) };
    // The limits skip the few programs that take long, because they test nothing more.
    let budget = Budget {
        max_states: 1_000,
        max_transitions: 10_000,
        max_cases: Some(100),
        ..answers::budget()
    };
    let options = Plan::CHECK.without_theorems();
    // If this instance is too large, the others are too, and the search would take long without an
    // answer.
    let (integers, symbols) = candidates(&open);
    let least = open
        .unknowns
        .constants
        .iter()
        .map(|(name, _)| (name.clone(), integers[integers.len() - 1].clone()))
        .collect();
    let some = open.with_valuation(&Valuation {
        constants: least,
        is_present: vec![true; open.unknowns.facts.len()],
    });
    if let Some((program, analysis)) = &some.program
        && decide(&Problem::new(program, analysis), options, &budget, &mut |_| ())
            .is_ok_and(|answer| answer.verdict == Verdict::Inconclusive)
    {
        tally.count("too large");
        return Ok(());
    }
    let goals = Problem::new(&open.program, &open.analysis).goals;
    let outcome = match search(&open, |_| true, goals, Plan::EXPLORE, &budget, &mut |_| ()) {
        Ok(outcome) => outcome,
        Err(ValuationsError::RuntimeError(..)) => {
            tally.count("a rule errs");
            return Ok(());
        }
        Err(ValuationsError::Contradictory(_) | ValuationsError::Invalid(_)) => {
            return Err(format!("{text}: no values"));
        }
    };
    let cases = &outcome.searched.cases;
    let verdicts: BTreeSet<Verdict> = cases.iter().map(|case| case.verdict).collect();
    if verdicts.is_empty()
        || verdicts.contains(&Verdict::Inconclusive)
        || outcome.searched.bound.is_some()
    {
        tally.count("inconclusive");
        return Ok(());
    }
    tally.count("searched");
    tally.count_if(cases.len() > 1, "several cases");
    tally.count_if(verdicts.len() > 1, "several verdicts");
    tally.count_if(!open.unknowns.facts.is_empty(), "with facts that may be given");
    let all: Vec<TermKind> = integers.iter().chain(&symbols).cloned().collect();
    let integral = integral(&open);
    for tried in 0..TRIED {
        let mut constants = BTreeMap::new();
        for (name, _) in &open.unknowns.constants {
            let from = if integral.contains(name) { &integers } else { &all };
            constants.extend(from.choose(&mut rng).map(|value| (name.clone(), value.clone())));
        }
        let given = open.unknowns.facts.iter().map(|_| rng.random_bool(0.5)).collect();
        let valuation = Valuation { constants, is_present: given };
        if open.unknowns.violated_assumption(&valuation).is_some() {
            continue;
        }
        let shown = open.unknowns.show(&valuation);
        let valued = open.with_valuation(&valuation);
        let Some((program, analysis)) = &valued.program else {
            return Err(format!("{shown} is not read"));
        };
        let Ok(answer) = decide(&Problem::new(program, analysis), options, &budget, &mut |_| ())
        else {
            return Err(format!("a rule errs with {shown}, and in no case"));
        };
        if answer.verdict == Verdict::Inconclusive {
            continue;
        }
        if !verdicts.contains(&answer.verdict) {
            return Err(format!("{text}\n{} with {shown}, but no case is", answer.verdict.name()));
        }
        if tried < 3 && valuation.is_present.is_empty() {
            compare_with_assumed_values(&text, &open, &valuation, answer.verdict, &budget, tally)?;
        }
    }
    Ok(())
}

/// Assumes the values of a valuation in the program `text`. Then there is one case, which must have
/// this verdict.
fn compare_with_assumed_values(
    text: &str,
    open: &OpenProgram,
    valuation: &Valuation,
    verdict: Verdict,
    budget: &Budget,
    tally: &mut Tally,
) -> Result<(), String> {
    let known = open
        .unknowns
        .constants
        .iter()
        .map(|(name, _)| format!("?{name} == {}", valuation.constants[name]));
    let assumed = format!("{text}assume {};", known.collect::<Vec<_>>().join(", "));
    let Some(open) = read_open(&assumed) else {
        return Err(format!("{assumed} is not read"));
    };
    let Ok(outcome) = search(
        &open,
        |_| true,
        Problem::new(&open.program, &open.analysis).goals,
        Plan::EXPLORE,
        budget,
        &mut |_| (),
    ) else {
        return Err(format!("{assumed}: no answer"));
    };
    if outcome.answer.verdict == Verdict::Inconclusive {
        return Ok(());
    }
    if outcome.searched.cases.len() != 1 || outcome.answer.verdict != verdict {
        return Err(format!(
            "{assumed}: {} in place of {}",
            outcome.answer.verdict.name(),
            verdict.name()
        ));
    }
    tally.count("values assumed");
    Ok(())
}
