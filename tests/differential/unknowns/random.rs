//! Compares the cases of random programs with the reference search on single valuations.
//!
//! It is not enough that the overall verdict agrees. Each small valuation must lie in some case,
//! and have the verdict of each case and each printed condition that includes it.

use dedalus::diagnostic::codes::DISPUTED_UNKNOWN;
use explorer::reduction::Reductions;
use model::ResolveOptions;
use path_conditions::ConditionBug;
use path_conditions::solver::CaseSolver;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use semantics::assumptions::first_breach;
use semantics::budget::Budget;
use semantics::threads::Threads;
use support::campaign::{Tally, each_seed};
use support::generators::unknowns::{program, program_with_ranges, program_with_sets};
use support::load::Source;
use support::seeds;
use syntax::ast::TermKind;
use syntax::unknowns::{Unknowns, Valuation};
use verify::read::open::OpenProgram;
use verify::ultimate_models::ExhaustiveOptions;
use verify::valuations::{Sample, SearchedCases, ValuationsAnswer, ValuationsError, search};
use verify::{Plan, Problem, Verdict, decide};

/// The number of valuations from a wider range that are tried after the smallest ones.
const WIDER_SAMPLES: usize = 8;

/// The distance of a far value from the one that was searched.
const FAR: i128 = 1000;

/// What the reference search says about one valuation.
#[derive(Debug, PartialEq)]
enum Truth {
    Excluded,
    Error,
    Verdict(Verdict),
}

fn budget() -> Budget {
    Budget { max_transitions: 50_000, max_cases: Some(300), ..Budget::default() }
}

fn truth(open: &OpenProgram, valuation: &Valuation) -> Truth {
    if open.unknowns.violated_assumption(valuation).is_some() {
        return Truth::Excluded;
    }
    let Some((program, analysis)) = open.with_valuation(valuation).program else {
        return Truth::Error;
    };
    if first_breach(&program).is_some() {
        return Truth::Excluded;
    }

    let options = ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT };
    let plan = Plan::EXPLORE.searches_only().with_search_options(options);
    match decide(&Problem::new(&program, &analysis), plan, &budget(), &mut |_| ()) {
        Ok(answer) => Truth::Verdict(answer.verdict),
        Err(_) => Truth::Error,
    }
}

fn read((mut text, options): (String, ResolveOptions)) -> (String, OpenProgram) {
    let mut read = Source::text(&text).with_options(&options).read();
    while let Some(error) = read.diagnostics.iter().find(|error| error.code == DISPUTED_UNKNOWN) {
        let unknown = read.sources.text(error.primary.as_ref().expect("a position").span);
        text += &format!("\nassume {unknown} + 0 == {unknown};");
        read = Source::text(&text).with_options(&options).read();
    }
    let open = read.open.unwrap_or_else(|| panic!("{text}\n{:?}", read.diagnostics));
    (format!("{text}\n{:?}", options.faults), *open)
}

fn cases(
    open: &OpenProgram,
    plan: Plan,
    budget: &Budget,
) -> Result<ValuationsAnswer, ValuationsError> {
    let goals = Problem::new(&open.program, &open.analysis).goals;
    search(open, |_| true, goals, plan, budget, &mut |_| ())
}

/// Returns all points with values from 0 to 3 (to 2 for three unknowns), and some with negative
/// numbers and symbols. The `maybe` facts are chosen at random.
fn small_samples(open: &OpenProgram, rng: &mut ChaCha8Rng) -> Vec<Sample> {
    let domain = &open.domain;
    let unknowns = domain.names.len() as u32;
    let base: i128 = if unknowns > 2 { 3 } else { 4 };
    let digits =
        |number: i128| (0..unknowns).map(|digit| number / base.pow(digit) % base).collect();
    let mut points: Vec<Vec<i128>> = (0..base.pow(unknowns)).map(digits).collect();

    for _ in 0..WIDER_SAMPLES {
        let place = |&is_integer: &bool| {
            let is_symbol = !is_integer && rng.random_bool(0.5);
            rng.random_range(if is_symbol { domain.symbol_places() } else { -4..10 })
        };
        points.push(domain.is_integer.iter().map(place).collect());
    }

    let mut presence = || open.distinct.facts.iter().map(|_| rng.random()).collect();
    points.into_iter().map(|point| Sample { is_present: presence(), point }).collect()
}

/// Returns a second sample for each case that has one, with as many far values as it allows.
fn far_samples(open: &OpenProgram, searched: &SearchedCases, rng: &mut ChaCha8Rng) -> Vec<Sample> {
    let mut solver = CaseSolver::new(&open.domain, budget());
    let mut samples = Vec::new();
    for case in &searched.cases {
        let mut sample = case.sample.clone();
        let mut condition = case.condition.clone();
        for (unknown, &place) in case.sample.point.iter().enumerate() {
            // No value may be so far away that it overflows.
            condition = condition.with_range(unknown, place - FAR * FAR, place + FAR * FAR);
            if i64::try_from(place).is_err() {
                let symbols = open.domain.symbol_places();
                condition = condition.with_range(unknown, symbols.start, symbols.end);
            }
        }

        for (unknown, &place) in case.sample.point.iter().enumerate() {
            let mut offsets = [(FAR, FAR * FAR), (-FAR * FAR, -FAR), (1, FAR), (-FAR, -1)];
            offsets[..2].shuffle(rng);
            for (least, greatest) in offsets {
                let moved = condition.with_range(unknown, place + least, place + greatest);
                if let Ok(Some(point)) = solver.any_point(&moved, &[]) {
                    sample.point = point;
                    condition = moved;
                    break;
                }
            }
        }
        if sample != case.sample {
            samples.push(sample);
        }
    }
    samples
}

/// Conditions as an answer prints them, which we read back as a user would.
struct PrintedCondition<'t> {
    /// The conjuncts that are about kinds of values, or about `maybe` facts.
    words: Vec<&'t String>,
    comparisons: Unknowns,
}

impl<'t> PrintedCondition<'t> {
    fn new(conjuncts: &'t [String]) -> Self {
        let (words, comparisons): (Vec<_>, Vec<_>) =
            conjuncts.iter().partition(|text| text.contains(" is a") || text.contains('#'));
        let text: String = comparisons.iter().map(|text| format!("assume {text};")).collect();
        let comparisons =
            model::Model::resolve(&Source::text(&text).parse(), &Default::default()).unknowns;
        PrintedCondition { words, comparisons }
    }

    fn holds(&self, valuation: &Valuation) -> bool {
        let is_symbol = |name: &str| TermKind::symbol(&valuation.constants[&name[1..]]).is_some();
        let is_true = |text: &&String| match text.split_once(" is ") {
            Some((name, kind)) => is_symbol(name) == (kind == "a symbol"),
            // A program has at most one `maybe` fact.
            None => valuation.is_present[0] != text.starts_with("notin"),
        };
        self.words.iter().all(is_true) && self.comparisons.violated_assumption(valuation).is_none()
    }
}

fn is_refuted(verdict: Verdict) -> bool {
    matches!(verdict, Verdict::Violated | Verdict::Diffluent)
}

/// Checks that an error is real. If there are no valuations, none of `samples` must be one.
fn check_error(
    open: &OpenProgram,
    error: ValuationsError,
    samples: &[Sample],
) -> Result<(), String> {
    let has_truth = |sample: &Sample, expected| truth(open, &sample.valuation(open)) == expected;
    let is_real = match &error {
        ValuationsError::RuntimeError(_, _, text) => {
            // A search can stop at a violation before it meets the error.
            let truth = truth(open, &open.parse_valuation(text).expect("a valuation"));
            matches!(truth, Truth::Error | Truth::Verdict(Verdict::Violated))
        }
        ValuationsError::Contradictory(_) => {
            samples.iter().all(|one| has_truth(one, Truth::Excluded))
        }
        // This comes from reading the program with `--valuation`, as the reference search does.
        ValuationsError::Invalid(_) => true,
    };
    if is_real { Ok(()) } else { Err(format!("a spurious error: {error:?}")) }
}

fn compare(open: &OpenProgram, seed: u64, tally: &mut Tally) -> Result<(), String> {
    let rng = &mut ChaCha8Rng::seed_from_u64(seed);
    let mut samples = small_samples(open, rng);
    // `explore` visits all cases, whereas `check` uses theorems and stops early.
    let is_exploring = !seed.is_multiple_of(4);
    let plan = if is_exploring { Plan::EXPLORE } else { Plan::CHECK };
    let ValuationsAnswer { answer, searched, .. } = match cases(open, plan, &budget()) {
        Ok(result) => result,
        Err(error) => {
            tally.count("with an error");
            return check_error(open, error, &samples);
        }
    };

    let far = far_samples(open, &searched, rng);
    tally.count(answer.verdict.name());
    tally.count_if(searched.groups.len() > 1, "with several merged cases");
    tally.count_by(searched.cases.len() as u64, "cases");
    tally.count_by(far.len() as u64, "cases with a second valuation");
    samples.extend(far);

    let mut printed = Vec::new();
    for group in &searched.groups {
        printed.push((PrintedCondition::new(&group.conditions), group.verdict));
    }
    if searched.answered.is_some() {
        printed.push((PrintedCondition::new(&searched.cause), answer.verdict));
    }

    for sample in samples {
        let valuation = sample.valuation(open);
        let truth = truth(open, &valuation);
        if matches!(truth, Truth::Excluded | Truth::Verdict(Verdict::Inconclusive)) {
            continue;
        }
        tally.count("valuations");

        let including = printed.iter().filter(|(condition, _)| condition.holds(&valuation));
        let mut claims = Vec::from_iter(including.map(|(_, verdict)| *verdict));
        if claims.is_empty() && is_exploring && searched.bound.is_none() {
            return Err(format!("no case includes {}", sample.show(open)));
        }
        for case in &searched.cases {
            if case.sample.is_present == sample.is_present && case.condition.holds_at(&sample.point)
            {
                claims.push(case.verdict);
            }
        }
        if !is_refuted(answer.verdict) {
            claims.push(answer.verdict);
        }

        if let Some(claim) = claims.into_iter().find(|&claim| !agrees(claim, &truth)) {
            return Err(format!("{claim:?}, but {truth:?} for {}", sample.show(open)));
        }
    }
    Ok(())
}

/// Like [`compare`] for a generated program, whose text it adds to an error.
fn compare_program(
    program: (String, ResolveOptions),
    seed: u64,
    tally: &mut Tally,
) -> Result<(), String> {
    let (text, open) = read(program);
    compare(&open, seed, tally).map_err(|why| format!("{why}\n{text}"))
}

/// A counterexample ends a search, so it does not rule out an error or a violation behind it.
fn agrees(claim: Verdict, truth: &Truth) -> bool {
    match (claim, truth) {
        (Verdict::Inconclusive, _) | (Verdict::Diffluent, Truth::Verdict(Verdict::Violated)) => {
            true
        }
        (_, Truth::Error) => is_refuted(claim),
        _ => *truth == Truth::Verdict(claim),
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn all_valuations_of_a_case_have_its_verdict() {
    let tally =
        each_seed(seeds::size(30, 60), |seed, tally| compare_program(program(seed), seed, tally));
    tally.share("with an error").at_most(1, 5);
    tally.share("inconclusive").at_most(1, 20);
    tally.share("with several merged cases").at_least(1, 4);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_cases_are_right_for_terms_for_sets() {
    let tally = each_seed(seeds::size(20, 60), |seed, tally| {
        compare_program(program_with_sets(seed), seed, tally)
    });
    tally.share("with several merged cases").at_least(1, 5);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_cases_are_right_for_ranges_with_unknown_ends() {
    let tally = each_seed(seeds::size(20, 60), |seed, tally| {
        compare_program(program_with_ranges(seed), seed, tally)
    });
    tally.share("with several merged cases").at_least(1, 5);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn leaving_out_any_log_or_part_of_the_condition_is_noticed() {
    use ConditionBug::*;
    // Each bug comes with the first seed that shows it, which saves the time for the others.
    for (bug, first_seed) in [
        (NoComparisons, 6),
        (NoArithmetic, 10),
        (NoExtrema, 10),
        (NoSums, 11),
        (NoCounts, 48),
        (NoClauses, 147),
        (NoMerges, 2),
        (NoEqualities, 2),
        (NoDistinctness, 12),
        (NoDivisors, 154),
        (NoKinds, 101),
    ] {
        let shows_bug = |&seed: &u64| {
            let (_, mut open) = read(program(seed));
            open.domain.bug = Some(bug);
            compare(&open, seed, &mut Tally::default()).is_err()
        };
        let seed = (first_seed..first_seed + 1000).find(shows_bug);
        let seed = seed.unwrap_or_else(|| panic!("no program shows {bug:?}"));
        println!("seed {seed} shows {bug:?}");
        assert_eq!(compare(&read(program(seed)).1, seed, &mut Tally::default()), Ok(()));
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_cases_do_not_depend_on_the_threads() {
    for seed in seeds::range(12) {
        let (text, open) = read(program(seed));
        let [alone, parallel] = [1, 3].map(|count| {
            let threads = Threads::new(count.try_into().expect("not 0"));
            let result = cases(&open, Plan::EXPLORE, &Budget { threads, ..budget() });
            result.ok().map(|result| result.searched)
        });
        assert_eq!(alone, parallel, "{text}");
    }
}
