//! `replay`: a run from a witness file or a schedule, step by step, with the reference
//! evaluator.
//!
//! A step that is impossible and a text that is not a schedule are errors (exit code 2). If the
//! schedule is possible but does not prove what the file claims, the check fails (exit code 1).

use super::given_runs::{GivenRuns, ParsedRuns};
use super::{Answered, Command};
use crate::codes;
use crate::session::Session;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Program, Property, PropertyKind};
use dedalus::schedule::Schedule;
use itertools::Itertools;
use questions::json::ReplayObject;
use questions::replay::{MAX_LISTED, ReplayAnswer};
use questions::replay::{ReplayStop, ReplayedSchedule, replay_without_claim, stop_reason};
use questions::{Error, Settings};
use render::words::{conjoined, describe_facts};
use semantics::budget::Budget;
use semantics::divergence::check_faults;
use semantics::replay::{ClaimError, LassoRun, check_claim};
use witness::file::{ClaimedWitness, WitnessClaims, check_claimed_violation};

/// Takes given runs step by step, with the reference evaluator. They name their own faults, and all
/// properties are evaluated on them.
#[derive(Debug, Clone)]
pub struct Replay(pub GivenRuns);

impl Command for Replay {
    type Details = ReplayObject;

    fn name(&self) -> &'static str {
        "replay"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let Replay(given) = self;
        given.adopt_overrides(&mut settings);
        let mut model = session.load_instance(&settings)?;
        settings.check_property_names(&model.program)?;
        let input = given.parse(&settings.options, &mut model.program, session)?;
        let choices = match &input {
            ParsedRuns::Claims(claims) => {
                claims.witness.as_ref().and_then(|pair| pair.choices.clone())
            }
            ParsedRuns::Schedule(_) => None,
        };
        let replayed = match input {
            ParsedRuns::Schedule(schedule) => {
                replay_schedule(&model.program, &schedule, budget).map(|replayed| vec![replayed])
            }
            ParsedRuns::Claims(claims) if claims.driven.is_some() => {
                let error = Diagnostic::new(
                    codes::USAGE,
                    "this file has a run of a real system, and not of the model",
                );
                return Err(error
                    .help("replay it with `watershed drive … --schedule FILE -- ADAPTER`")
                    .into());
            }
            ParsedRuns::Claims(claims) => replay_claims(&model.program, &claims, budget),
        };
        let (runs, bound) = match replayed {
            Ok(runs) => (runs, None),
            Err(ReplayStop::Bound(bound)) => (Vec::new(), Some(bound)),
            Err(ReplayStop::Wrong(diagnostic)) => {
                return Err(Error::new(&model.sources, [*diagnostic]));
            }
        };

        let failures: Vec<_> = runs.iter().filter_map(|run| run.failure.clone()).collect();
        session.report(&model.sources, &failures);
        let files = session.request.files.clone();
        Ok(session.conclude(&ReplayAnswer { files, model, runs, choices, bound }))
    }
}

/// Replays a schedule about which nothing is claimed, and says which properties it violates.
fn replay_schedule(
    program: &Program,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<ReplayedSchedule, ReplayStop> {
    let mut run = replay_without_claim(program, schedule, budget)?;
    if run.failure.is_none() && !run.violated.is_empty() {
        let lemmas_last = run.violated.iter().sorted_by_key(|property| property.is_lemma());
        let names = Vec::from_iter(lemmas_last.map(|property| program.quote_property(property)));
        run.claim += &format!(" that violates {}", conjoined(&names, MAX_LISTED));
    }
    Ok(run)
}

/// Replays all schedules of a witness file and checks what the file claims about them.
fn replay_claims(
    program: &Program,
    claims: &WitnessClaims,
    budget: &Budget,
) -> Result<Vec<ReplayedSchedule>, ReplayStop> {
    let mut runs = Vec::new();
    if let Some(witness) = &claims.witness {
        runs.extend(replay_divergence(program, witness, budget)?);
    }
    for (property, schedule) in &claims.violations {
        runs.push(replay_violation(program, property, schedule, budget)?);
    }
    Ok(runs)
}

/// Replays runs that are claimed to disagree on whether a fact is in the outcome.
fn replay_divergence(
    program: &Program,
    witness: &ClaimedWitness,
    budget: &Budget,
) -> Result<Vec<ReplayedSchedule>, ReplayStop> {
    let contested = &witness.fact;
    let name = describe_facts(program, [contested]).concat();
    let span = program.relation(contested.fact.relation).span;

    let mut runs = Vec::new();
    for (holds, schedule) in &witness.schedules {
        let becomes = if *holds { "becomes" } else { "does not become" };
        let claim = format!("a fair run in which {name} {becomes} permanently true");
        let replayed = replay_without_claim(program, schedule, budget)?;
        let result = check_faults(program, schedule)
            .and_then(|()| check_claim(program, schedule, contested, *holds, budget));
        let failure = match result {
            Ok(_) => None,
            Err(error) => {
                Some(false_claim(program, &error)?.or_at(span, "the claim is about this"))
            }
        };
        runs.push(ReplayedSchedule {
            claim,
            fact: Some(contested.clone()),
            property: None,
            failure,
            ..replayed
        });
    }

    // If the runs do not fit together, we blame the last one, unless it has failed already.
    let lassos: Vec<&LassoRun> = runs.iter().filter_map(|run| run.lasso.as_ref()).collect();
    if let Err(error) = witness.check_together(program, &lassos) {
        let failure = false_claim(program, &error)?;
        if let Some(last) = runs.last_mut()
            && last.failure.is_none()
        {
            last.failure = Some(failure);
        }
    }
    Ok(runs)
}

/// Replays a run that is claimed to violate a property, or to satisfy a `reachable` property.
fn replay_violation(
    program: &Program,
    property: &Property,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<ReplayedSchedule, ReplayStop> {
    let verb = if property.kind == PropertyKind::Reachable { "shows" } else { "violates" };
    let claim = format!("a run that {verb} `{}`", program.show_property(property));
    let mut run = ReplayedSchedule {
        claim,
        property: None,
        failure: None,
        ..replay_without_claim(program, schedule, budget)?
    };

    match check_claimed_violation(program, schedule, property, budget) {
        Ok(violation) => run.property = Some((*property, violation.at)),
        Err(error) => {
            let failure = false_claim(program, &error)?;
            run.failure = Some(failure.or_at(property.span, "the claim is about this"));
        }
    }
    Ok(run)
}

/// Returns the diagnostic for a claim that its run does not support. If a step could not be taken
/// at all, the whole replay stops instead.
fn false_claim(program: &Program, error: &ClaimError) -> Result<Diagnostic, ReplayStop> {
    match error.impossible() {
        Some(step) => Err(stop_reason(program, step)),
        None => Ok(error.diagnostic(program)),
    }
}
