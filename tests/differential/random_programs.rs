//! Compares searches with brute force, on random programs. Also compares programs with variants
//! that must have the same answer, and answers with and without reductions.
//!
//! Brute force ([`brute_force`]) follows the definition of runs in the semantics, and uses none of
//! the searches or reductions. "Definition" in names and counts refers to it. The tests of
//! [`campaign`] print how often each case occurred, and fail if the random programs test too
//! little.

mod answers;
mod confluence_proofs;
mod coordination;
mod datalog_models;
mod equivalence;
mod fifo;
mod flow;
mod instances;
mod lattices;
mod parallel_searches;
mod polarity;
mod reclamation;
mod reductions;
mod resending;
mod restricted;
mod spelling;
#[cfg(feature = "z3")]
mod unknowns;

use classifier::polarity::PolarityBug;
use classifier::{Class, Dependencies, classify};
use dedalus::program::{DeliveryOrder, LocatedFact, Program};
use explorer::reduction;
use rayon::prelude::*;
use semantics::replay::check_claim;
use semantics::violation::check_violation;
use std::collections::BTreeSet;
use support::campaign::{Tally, campaign, each_seed};
use support::generators::general::Fragment;
use support::generators::model::Model;
use support::generators::{general, guarded, overwriting, relays, retries, symmetric};
use support::load::try_program;
use support::oracles::brute_force::{self, Excess, Explored, Limits, Refused, Ultimate};
use support::{campaign, seeds};
use verify::knowledge::{DivergentRuns, KnownStatus};
use verify::{Evidence, Verdict, datalog_model};

/// The maximum number of copies of a message that brute force counts. The first number is enough
/// for most programs that do not resend messages. If it is not, the second one is tried.
const COPIES: [u64; 2] = [3, 5];
/// The maximum number of transitions for brute force. The second limit applies if copies were cut
/// with the first number.
const TRANSITIONS: usize = 12_000;
const TRANSITIONS_CUT: usize = 4_000;

fn fragment(seed: u64) -> Fragment {
    match seed % 12 {
        0 => Fragment::DedalusPlus,
        1 => Fragment::DedalusS,
        _ => Fragment::Dedalus,
    }
}

pub(crate) fn random(seed: u64) -> Model {
    general::program(seed, fragment(seed))
}

type Facts = BTreeSet<LocatedFact>;

fn set(facts: &[LocatedFact]) -> Facts {
    facts.iter().cloned().collect()
}

/// Returns the text of the facts of `these` that are not in `those`.
fn without(program: &Program, these: &Facts, those: &Facts) -> Vec<String> {
    these.difference(those).map(|f| program.show_fact(f.node, &f.fact)).collect()
}

fn within(program: &Program, claim: &str, these: &Facts, those: &Facts) -> Result<(), String> {
    let missing = without(program, these, those);
    if missing.is_empty() { Ok(()) } else { Err(format!("{claim}, but not {}", missing.join(" "))) }
}

/// Explores the system with exact message counts, up to the limits. On ordered channels, a limit
/// applies to the sets of a channel instead of copies.
fn by_definition(program: &Program) -> Result<Explored, Refused> {
    let [few, many] = COPIES;
    let excess = Excess::StopReason;
    let small =
        brute_force::explore(program, Limits { copies: few, excess, transitions: TRANSITIONS });
    match &small {
        Ok(small) if small.exceeded => {}
        _ => return small,
    }
    match brute_force::explore(
        program,
        Limits { copies: many, excess, transitions: TRANSITIONS_CUT },
    ) {
        Ok(large) => Ok(large),
        Err(_) => small,
    }
}

fn compare_with_the_definition(model: &Model, tally: &mut Tally) -> Result<(), String> {
    match try_program(&model.text()) {
        Ok(program) => compare_program_with_the_definition(program, tally),
        Err(_) => {
            tally.count("refused as invalid");
            Ok(())
        }
    }
}

fn compare_program_with_the_definition(program: Program, tally: &mut Tally) -> Result<(), String> {
    let found = answers::explore(&program);
    if found.stop_reason.is_some() {
        tally.count("library: cut by a bound");
        return Ok(());
    }
    let search = &found.statistics;
    tally.count(if search.cap == 0 { "library: exact" } else { "library: copies saturated" });
    tally.count_if(search.states > 100, "over 100 states");
    tally.count_if(!found.contested.is_empty(), "diffluent");
    tally.count_if(!found.undecided.is_empty(), "undecided");

    let under = match by_definition(&program) {
        Ok(under) => under,
        Err(Refused::TooLarge) => {
            tally.count("definition: too large");
            return Ok(());
        }
        Err(Refused::Fault) => {
            return Err("a local step has no outcome, and the library found none such".to_string());
        }
    };
    if !under.exceeded {
        return compare_exactly(&program, &found, &under, tally);
    }
    let certain = set(found.certain.as_deref().unwrap_or_default());
    let (contested, undecided) = (set(&found.contested), set(&found.undecided));
    let least = under.ultimate();
    let claims = |index: usize| &found.properties[index];

    tally.count("definition: cut");
    if search.cap == 0 {
        tally.count("definition: cut, library exact");
    }
    let saturate = Limits { copies: 1, excess: Excess::Saturate, transitions: TRANSITIONS_CUT };
    // Channels are not saturated.
    let over = if program.order == DeliveryOrder::Any {
        brute_force::explore(&program, saturate).ok()
    } else {
        None
    };
    tally.count_if(over.is_some(), "definition: cut and saturated");
    let most: Option<Ultimate> = over.as_ref().map(|over| over.ultimate());
    let decided: Facts = certain.union(&contested).cloned().collect();
    let open: Facts = decided.union(&undecided).cloned().collect();
    within(&program, "facts that some run has ultimate are the library's", &least.possible, &open)?;
    tally.count_if(!least.contested().is_empty(), "definition: cut and diffluent");
    within(
        &program,
        "facts contested within the cut are contested",
        &least.contested(),
        &contested,
    )?;
    let lost: Facts = certain.intersection(&least.avoidable).cloned().collect();
    within(&program, "the library's certain facts cannot be lost", &lost, &Facts::new())?;
    if let Some(most) = most {
        within(
            &program,
            "the library's facts are ultimate in some saturated run",
            &open,
            &most.possible,
        )?;
        within(
            &program,
            "the library's contested facts are contested when saturated",
            &contested,
            &most.contested(),
        )?;
        within(&program, "facts certain when saturated are certain", &most.certain(), &certain)?;
        tally.count_if(most == least, "definition: cut and saturated agree");
    }
    for index in 0..program.properties.len() {
        let violated = under.violated.contains(&index);
        let possible = over.as_ref().is_none_or(|over| over.violated.contains(&index));
        if (violated && !matches!(claims(index), KnownStatus::Fails(_)))
            || (!possible && *claims(index) != KnownStatus::EXPLORED)
        {
            return Err(format!("assertion {index} is {:?}", claims(index)));
        }
    }
    Ok(())
}

/// Compares what the library has found with a system that brute force has explored without
/// exceeding a limit.
fn compare_exactly(
    program: &Program,
    found: &Evidence,
    under: &Explored,
    tally: &mut Tally,
) -> Result<(), String> {
    let search = &found.statistics;
    let certain = set(found.certain.as_deref().unwrap_or_default());
    let (contested, undecided) = (set(&found.contested), set(&found.undecided));
    let least = under.ultimate();
    let claims = |index: usize| &found.properties[index];
    tally.count("definition: exact");
    tally.count_if(under.states() > 100, "definition: exact and over 100 states");
    tally.count_if(!least.contested().is_empty(), "definition: exact and diffluent");
    // The library takes only one of several crashes that lead to the same state.
    let crashes = program.faults.crashes > 0;
    let transitions = if crashes { search.transitions } else { under.transitions() };
    let sizes = (under.distinguishable_states(program), transitions);
    if search.cap != 0 || (search.states, search.transitions) != sizes {
        return Err(format!("{sizes:?} states and transitions, the library has {search:?}"));
    }
    within(program, "the library's certain facts are certain", &certain, &least.certain())?;
    within(program, "certain facts are the library's", &least.certain(), &certain)?;
    within(program, "the library's contested facts are contested", &contested, &least.contested())?;
    within(program, "contested facts are the library's", &least.contested(), &contested)?;
    within(program, "the library is undecided", &undecided, &Facts::new())?;
    for index in 0..program.properties.len() {
        let violated = matches!(claims(index), KnownStatus::Fails(_));
        if violated != under.violated.contains(&index) || *claims(index) == KnownStatus::Open {
            return Err(format!("assertion {index} is {:?}", claims(index)));
        }
        tally.count_if(violated, "definition: exact, an assertion violated");
    }
    if let Some(models) = under.models(300) {
        let theirs: BTreeSet<Facts> = found.models.iter().cloned().collect();
        tally.count("definition: exact, models compared");
        tally.count_if(models.len() > 2, "definition: exact, over two models");
        if found.models_complete && models != theirs {
            return Err(format!(
                "{} ultimate models, the library has {}",
                models.len(),
                theirs.len()
            ));
        }
    }
    Ok(())
}

fn limits(copies: u64, excess: Excess) -> Limits {
    Limits { copies, excess, transitions: TRANSITIONS }
}

fn shown(program: &Program, facts: &Facts) -> Vec<String> {
    facts.iter().map(|f| program.show_fact(f.node, &f.fact)).collect()
}

/// Messages are sent once to a node that remembers which values arrived before which others. If F
/// is the number of models, there are 2F + 1 states and 6F + 1 transitions.
#[test]
fn the_definition_counts_orders() {
    for (names, models) in [(&["a"][..], 1), (&["a", "b"], 3), (&["a", "b", "c"], 13)] {
        let mut text = "m(#S, X)@async :- go(#C, S, X); seen(X) :- m(X); seen(X)@next :- seen(X);
            before(X, Y) :- seen(X), all(Y), notin seen(Y); before(X, Y)@next :- before(X, Y);
            output before; up(#s);"
            .to_string();
        for name in names {
            text.push_str(&format!("go(#c, s, {name})@1; all(#s, {name});"));
        }
        let program = try_program(&text).expect("valid");
        let explored =
            brute_force::explore(&program, limits(1, Excess::StopReason)).expect("small");
        assert!(!explored.exceeded);
        assert_eq!((explored.states(), explored.transitions()), (2 * models + 1, 6 * models + 1));
        assert_eq!(explored.models(1000).expect("few").len(), models);
    }
}

/// A message that is sent at every second step cannot arrive at every step. Saturated message
/// counts do not show that.
#[test]
fn the_definition_pays_for_rates() {
    let text = "nodes s; up(#s); on(#S)@next :- up(#S), notin on(#S); f(#S)@async :- on(#S); o() :- f(); output o;";
    let program = try_program(text).expect("valid");
    let cut = brute_force::explore(&program, limits(5, Excess::StopReason)).expect("small");
    assert!(cut.exceeded && cut.ultimate().possible.is_empty());
    let saturated = brute_force::explore(&program, limits(5, Excess::Saturate)).expect("small");
    assert_eq!(shown(&program, &saturated.ultimate().contested()), ["o(#s)"]);
}

/// The number of copies is finite, and each copy must be delivered.
#[test]
fn the_definition_counts_copies() {
    let text = "nodes s; go(#s)@1; go(#s)@2; go(#s)@3; f(#S)@async :- go(#S); o() :- f(); came() :- f(); came()@next :- came();";
    let program = try_program(text).expect("valid");
    let exact = brute_force::explore(&program, limits(3, Excess::StopReason)).expect("small");
    assert!(
        !exact.exceeded
            && brute_force::explore(&program, limits(2, Excess::StopReason))
                .expect("small")
                .exceeded
    );
    assert_eq!(shown(&program, &exact.ultimate().possible), ["came(#s)"]);
    assert_eq!(shown(&program, &exact.ultimate().certain()), ["came(#s)"]);
}

#[test]
fn the_explorer_agrees_with_the_definition() {
    let tally = campaign(seeds::size(150, 300), random, compare_with_the_definition);
    tally.share("diffluent").at_least(1, 4);
    tally.share("undecided").at_most(1, 1000);
    tally.share("refused as invalid").at_most(1, 50);
    tally.share("over 100 states").at_least(1, 4);
}

fn witnesses_replay(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    let found = answers::explore(&program);
    let budget = answers::budget();
    match found.outcome.counterexample() {
        Some(DivergentRuns { fact, holds, lacks }) => {
            tally.count("two schedules replayed");
            for (schedule, claim) in [(holds, true), (lacks, false)] {
                check_claim(&program, schedule, fact, claim, &budget).map_err(|e| {
                    format!(
                        "claim {claim} of {}: {e:?}\n{}",
                        program.show_fact(fact.node, &fact.fact),
                        schedule.show(&program)
                    )
                })?;
            }
            if found.contested.binary_search(fact).is_err() {
                return Err(format!(
                    "{} is not contested",
                    program.show_fact(fact.node, &fact.fact)
                ));
            }
        }
        None if !found.contested.is_empty() => {
            return Err("contested facts and no witness".to_string());
        }
        None => {}
    }
    for (property, invariant) in program.properties.iter().zip(&found.properties) {
        if let KnownStatus::Fails(schedule) = invariant {
            tally.count("violations replayed");
            check_violation(&program, schedule, property, &budget)
                .map_err(|e| format!("{e:?}\n{}", schedule.show(&program)))?;
        }
    }
    let analysis = classifier::analyze(&program);
    let plan = verify::Plan::CHECK
        .without_theorems()
        .until(verify::plan::StopCondition::AllContested)
        .with_search_options(answers::WHOLE);
    let answer = verify::decide(
        &verify::Problem::new(&program, &analysis).with_single_outcome(),
        plan,
        &budget,
        &mut |_| (),
    );
    let answer = answer.map_err(|failure| format!("a rule fails: {:?}", failure.error))?;
    crate::rendering::render_answer(&model.text(), &program, &answer);
    let violated = found.properties.iter().any(|i| matches!(i, KnownStatus::Fails(_)));
    let unknown = found.stop_reason.is_some()
        || !found.undecided.is_empty()
        || found.properties.contains(&KnownStatus::Open);
    let expected = match (violated, found.contested.is_empty(), unknown) {
        (true, _, _) => Verdict::Violated,
        (false, false, _) => Verdict::Diffluent,
        (false, true, true) => Verdict::Inconclusive,
        (false, true, false) => Verdict::Confluent,
    };
    tally.count(expected.name());
    // Single runs may decide what a search leaves open. They were replayed.
    if expected == Verdict::Inconclusive
        && matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated)
    {
        tally.count("shown by runs");
        return Ok(());
    }
    if answer.verdict != expected || answer.witness.is_some() != found.outcome.fails() {
        let complaint = format!("verdict {:?}, expected {expected:?}", answer.verdict);
        let verdicts = [answer.verdict, expected];
        let is_contradiction =
            verdicts.contains(&Verdict::Confluent) && !verdicts.contains(&Verdict::Inconclusive);
        let is_cut = found.bound().is_some() || answer.known.bound().is_some();
        return if is_cut && !is_contradiction {
            tally.skip_at_limit(complaint)
        } else {
            Err(complaint)
        };
    }
    Ok(())
}

#[test]
fn every_witness_replays() {
    let tally = campaign(1000, random, witnesses_replay);
    tally.share("two schedules replayed").at_least(1, 4);
}

#[test]
fn printing_order_and_names_do_not_matter() {
    let tally = campaign(seeds::size(300, 1000), random, spelling::does_not_matter);
    tally.share("diffluent").at_least(1, 4);
}

#[test]
fn reductions_keep_every_answer() {
    let tally = campaign(seeds::size(400, 1000), random, reductions::reductions_change_nothing);
    tally.share("all leave out transitions").at_least(1, 4);
    tally.share("undecided only with a reduction").at_most(1, 100);
}

#[test]
fn what_is_proved_holds_in_small_instances() {
    let programs = |seed: u64| match seed % 3 {
        0 => guarded::program(seed),
        1 => overwriting::program(seed),
        _ => random(seed),
    };
    let tally = campaign(
        seeds::size(50, 250),
        programs,
        instances::what_is_proved_holds_in_small_instances,
    );
    tally.share("proved, and confluent in all small instances").at_least(1, 10);
    tally.share("not proved, with a small instance that is not confluent").at_least(1, 5);
}

#[cfg(feature = "z3")]
#[test]
fn no_values_of_unknowns_are_missed() {
    let tally = campaign(seeds::size(60, 300), random, unknowns::no_values_are_missed);
    tally.share("searched").at_least(1, 2);
    tally.share("several verdicts").at_least(1, 20);
    tally.share("values assumed").at_least(1, 1);
}

#[test]
fn the_explorer_agrees_with_the_definition_where_messages_are_counted() {
    let tally = campaign(100, relays::program, compare_with_the_definition);
    tally.share("definition: exact").at_least(1, 4);
}

#[test]
fn reductions_keep_every_answer_where_messages_are_counted() {
    let tally = campaign(250, relays::program, reductions::reductions_change_nothing);
    tally.share("diffluent").at_least(1, 20);
    tally.share("eager leaves out transitions").at_least(1, 20);
}

#[test]
fn reductions_keep_every_answer_of_programs_with_values_alike() {
    let tally = campaign(300, symmetric::program, reductions::reductions_change_nothing);
    tally.share("symmetry leaves out transitions").at_least(1, 10);
    tally.share("symmetry, diffluent").at_least(1, 20);
    tally.share("states renamed, with aggregates").at_least(1, 200);
}

/// With symmetry, the search finds a loop that adds copies only late, and reaches a limit. The
/// search without symmetry must not reach it.
#[test]
fn what_is_pumped_among_nodes_alike_is_noticed() {
    let text = include_str!("random_programs/pumped-among-symmetric-nodes.ded");
    reductions::reductions_change_nothing_in(
        &try_program(text).expect("a valid program"),
        &mut campaign::Tally::default(),
    )
    .expect("no search is cut");
}

/// Shows that the comparison of reductions finds bugs. Each deliberate bug gives a wrong answer for
/// one of 2,000 programs.
#[test]
fn a_planted_mistake_in_a_reduction_is_caught() {
    use reduction::ReductionBug;
    // Each mutation has the seed of a program that reveals it. The other programs are tried only if
    // this one no longer does.
    let plain = [
        (ReductionBug::EarlyLatches, 14),
        (ReductionBug::Steady, 67),
        (ReductionBug::Senders, 130),
    ];
    type Made<'f> = (fn(u64) -> Model, &'f [(ReductionBug, u64)]);
    let made: [Made; 3] = [
        (random, &plain),
        (relays::program, &[(ReductionBug::EagerBatches, 1)]),
        (symmetric::program, &[(ReductionBug::OutcomeImages, 14)]),
    ];
    for (program, flaws) in made {
        for &(mutation, known) in flaws {
            let mut seeds = std::iter::once(known).chain(0..2000);
            let caught = seeds.find(|&seed| reductions::is_caught(&program(seed), mutation));
            println!("{mutation:?}: caught by the program of seed {caught:?}");
            assert!(caught.is_some(), "{mutation:?} is not caught");
        }
    }
}

#[test]
fn what_temporal_polarity_accepts_is_confluent() {
    let tally = campaign(
        seeds::size(1000, 2500),
        guarded::program,
        polarity::what_is_accepted_is_confluent,
    );
    tally.share("accepted").at_least(1, 4);
    seeds::share("outside Dedalus+", tally.of("accepted, outside Dedalus+"), tally.of("accepted"))
        .at_least(1, 2);
    tally.share("refused, and diffluent").at_least(1, 10);
    tally.share("accepted, undecided").at_most(1, 50);
}

#[cfg(feature = "z3")]
#[test]
fn what_is_proved_by_meaning_is_confluent() {
    let tally = campaign(
        seeds::size(100, 200),
        overwriting::program,
        confluence_proofs::what_is_proved_is_confluent,
    );
    tally.share("commuting updates").at_least(1, 20);
    tally.share("not proved, and diffluent").at_least(1, 7);
}

/// Counts the programs of the tests for temporal polarity that can be proved, and the proofs.
#[cfg(feature = "z3")]
#[test]
fn what_is_proved_of_guarded_programs_is_confluent() {
    let tally = campaign(
        seeds::size(100, 200),
        guarded::program,
        confluence_proofs::what_is_proved_is_confluent,
    );
    tally.share("proved, explored to the end").at_least(1, 40);
}

#[test]
fn what_temporal_polarity_accepts_of_other_programs_is_confluent() {
    let tally = campaign(2000, random, polarity::what_is_accepted_is_confluent);
    tally.share("accepted, outside Dedalus+").at_least(1, 20);
}

/// Shows that the comparison finds bugs in the type system. Each deliberate bug accepts a diffluent
/// program. The mutation about counters needs an infinite system, and has its own test.
#[test]
fn a_planted_mistake_in_the_type_system_is_caught() {
    let elsewhere = [
        PolarityBug::Counters,
        PolarityBug::Late,
        PolarityBug::Exactness,
        PolarityBug::Distribution,
    ];
    let finite = PolarityBug::ALL.into_iter().filter(|mutation| !elsewhere.contains(mutation));
    // These programs reveal all mutations. The others are tried only if they no longer do.
    let known = [10, 21, 44, 56, 93, 395, 695, 797, 1321];
    for mutation in finite {
        let mut seeds = known.into_iter().chain(0..5000);
        let caught =
            seeds.find(|&seed| polarity::is_caught(&guarded::program(seed).text(), mutation));
        println!("{mutation:?}: caught by the program of seed {caught:?}");
        assert!(caught.is_some(), "{mutation:?} is not caught");
    }
}

#[test]
fn what_is_accepted_of_retry_loops_is_confluent() {
    let tally = each_seed(seeds::size(200, 600), |seed, tally| {
        let text = retries::program(seed);
        polarity::compare(&text, tally).map_err(|error| format!("{error}\n{text}"))
    });
    tally.share("accepted").at_least(1, 10);
    tally.share("refused, and diffluent").at_least(1, 10);
    tally.share("refused as invalid").at_most(1, 10);
    let is_caught = |seed: &u64| polarity::is_caught(&retries::program(*seed), PolarityBug::Late);
    assert!(
        (0..1000).into_par_iter().find_any(is_caught).is_some(),
        "the comparison would not notice a mistake"
    );
}
