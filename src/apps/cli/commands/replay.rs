//! `watershed replay`: a run from a witness file or a schedule, step by step, with the reference
//! evaluator.
//!
//! A step that is impossible and a text that is not a schedule are errors (exit code 2). If the
//! schedule is possible but does not prove what the file claims, the check fails (exit code 1).

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::CommandAnswer;
use crate::session::format::PageOptions;
use crate::session::given_runs::{self, GivenRuns, GivenText};
use crate::session::limits::StepLimitOptions;
use crate::session::options::ProgramOptions;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{LocatedFact, Program, Property, PropertyKind};
use dedalus::schedule::Schedule;
use dedalus::source::SourceMap;
use itertools::Itertools;
use questions::json::{DiagnosticObject, ReplayObject, ReplayedRun, Statistics, nodes, outputs};
use questions::keywords::ReplayVerdict;
use questions::replay::{ReplayStop, ReplayedSchedule, replay_without_claim, stop_reason};
use questions::view::advice;
use questions::view::runs::{RequestedRuns, document};
use questions::{Error, view};
use render::document::{Document, Headline, LabeledRow, Text};
use render::formats::DrawableRuns;
use render::style::Tone;
use render::words::{conjoined, describe_facts, listed, show_facts};
use semantics::budget::{Bound, Budget};
use semantics::divergence::check_faults;
use semantics::replay::{ClaimError, LassoRun, check_claim};
use serde::Serialize;
use std::ffi::OsString;
use verify::read::AnalyzedProgram;
use witness::decision::Decision;
use witness::file::StepObject;
use witness::file::{ClaimedWitness, WitnessClaims, check_claimed_violation};
use witness::trace::{RecordedRun, TraceSubject};

/// The maximum number of claims that the headline lists.
const MAX_LISTED: usize = 4;

/// The arguments of `watershed replay`.
#[derive(Debug, clap::Args)]
pub struct ReplayArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: StepLimitOptions,
    /// Replay this witness file, or this schedule, such as `n1 ; s{m(#s, a)} loop: n1 ; s`
    #[arg(long, help_heading = None, value_name = "FILE|STRING", allow_hyphen_values = true)]
    schedule: OsString,
}

/// Runs `watershed replay`.
pub(super) fn run(arguments: &ReplayArguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let limits = arguments.limits.limits();
    let budget = session.budget(&limits);

    let given = GivenText::read(&arguments.schedule)?;
    let mut model =
        session.load_instance(&given_runs::program_options(&arguments.program, &given))?;
    let input = given_runs::parse(&arguments.program, &given, &mut model.program, session)?;
    let choices = match &input {
        GivenRuns::Claims(claims) => claims.witness.as_ref().and_then(|pair| pair.choices.clone()),
        GivenRuns::Schedule(_) => None,
    };
    let replayed = match input {
        GivenRuns::Schedule(schedule) => {
            replay_schedule(&model.program, &schedule, &budget).map(|replayed| vec![replayed])
        }
        GivenRuns::Claims(claims) if claims.driven.is_some() => {
            let error = Diagnostic::new(
                codes::USAGE,
                "this file has a run of a real system, and not of the model",
            );
            return Err(error
                .help("replay it with `watershed drive … --schedule FILE -- ADAPTER`")
                .into());
        }
        GivenRuns::Claims(claims) => replay_claims(&model.program, &claims, &budget),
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
    Ok(session.print_answer(&ReplayAnswer { files: names, model, runs, choices, bound }))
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
        let names = Vec::from_iter(
            lemmas_last.map(|property| format!("`{}`", program.show_property(property))),
        );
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

/// The runs with their claims, or the limit that ended the replay.
struct ReplayAnswer {
    files: Vec<String>,
    model: AnalyzedProgram,
    runs: Vec<ReplayedSchedule>,
    /// See [`ClaimedWitness::choices`].
    choices: Option<[String; 2]>,
    bound: Option<Bound>,
}

impl ReplayAnswer {
    fn all_claims_hold(&self) -> bool {
        self.runs.iter().all(|run| run.failure.is_none())
    }

    fn verdict(&self) -> ReplayVerdict {
        match self.bound {
            Some(_) => ReplayVerdict::Inconclusive,
            None if self.all_claims_hold() => ReplayVerdict::Reproduced,
            None => ReplayVerdict::NotReproduced,
        }
    }

    /// Returns the contested fact, if the runs begin with two that really disagree on it.
    fn contested(&self) -> Option<&LocatedFact> {
        let [a, b, others @ ..] = &self.runs[..] else { return None };
        let is_pair = a.fact == b.fact && others.iter().all(|run| run.fact.is_none());
        let diverges = is_pair && self.all_claims_hold() && has_fact(a) != has_fact(b);
        if diverges { a.fact.as_ref() } else { None }
    }

    /// Returns what a row calls a run.
    fn name_of<'r>(&self, run: &'r ReplayedSchedule) -> &'r str {
        if self.runs.len() == 1 {
            "this run"
        } else if run.fact.is_none() || self.contested().is_none() {
            &run.claim
        } else if has_fact(run) {
            "run A"
        } else {
            "run B"
        }
    }

    /// Returns what each run shows, followed by the claims that failed.
    fn rows(&self) -> Vec<LabeledRow> {
        let program = &self.model.program;
        let mut rows = Vec::new();
        for run in &self.runs {
            let is_in_trace = run.property.is_some_and(|(property, _)| run.violated == [property]);
            if !run.violations.is_empty() && !is_in_trace {
                rows.push(LabeledRow::new("violated", Text::facts(run.violations.clone())));
            }
            if !run.reached.is_empty() && self.runs.len() == 1 {
                let facts = view::facts(run.reached.clone(), "shows a `reachable` property");
                rows.push(LabeledRow::new("reached", facts));
            }
            if let Some(lasso) = &run.lasso {
                let outcome = describe_facts(program, &lasso.ultimate_model(program));
                let name = self.name_of(run);
                let facts = view::facts(outcome, &format!("permanently true at the end of {name}"));
                rows.push(LabeledRow::new("outcome", facts));
            }
        }

        for failure in self.runs.iter().filter_map(|run| run.failure.as_ref()) {
            rows.push(LabeledRow::new("failed", failure.message.as_str()));
        }
        rows.extend(view::network(program));
        rows
    }

    /// Returns the runs to show. Two runs about the same fact are compared in one trace.
    fn subjects(&self) -> Vec<TraceSubject<'_>> {
        let have_same_fact =
            |a: &ReplayedSchedule, b: &ReplayedSchedule| a.fact.is_some() && a.fact == b.fact;
        let mut subjects = Vec::new();
        for group in self.runs.chunk_by(have_same_fact) {
            for pair in group.chunks(2) {
                subjects.push(self.subject(pair));
            }
        }
        subjects
    }

    /// Returns the trace of one run or two. Two are a divergence if only one has the fact.
    fn subject<'a>(&'a self, runs: &'a [ReplayedSchedule]) -> TraceSubject<'a> {
        let AnalyzedProgram { program, sources, .. } = &self.model;

        let runs = Vec::from_iter(runs.iter().sorted_by_key(|run| !has_fact(run)));
        let mut subject = TraceSubject::new(
            program,
            sources,
            Vec::from_iter(runs.iter().map(|run| self.recorded(run))),
        );

        if let [a, b] = runs[..]
            && let Some(fact) = self.contested()
        {
            for recorded in &mut subject.runs {
                recorded.fact = Some(fact);
            }
            // In an edited file, the runs may first differ in something that does not matter.
            subject.decision = Decision::between(&a.schedule, &b.schedule);
            if subject.describe_decision().map(|decision| decision.choices) != self.choices {
                subject.decision = None;
            }
        }
        subject
    }

    fn recorded<'a>(&self, run: &'a ReplayedSchedule) -> RecordedRun<'a> {
        let stem_length = run.lasso.as_ref().map_or(run.records.len(), |lasso| lasso.stem);
        RecordedRun {
            title: if self.runs.len() > 1 { run.claim.clone() } else { String::new() },
            property: run.property,
            ..RecordedRun::new(&run.records, stem_length)
        }
    }
}

impl CommandAnswer for ReplayAnswer {
    fn exit(&self) -> Exit {
        match self.bound {
            Some(bound) => Exit::at_limit(bound),
            None if self.all_claims_hold() => Exit::Yes,
            None => Exit::No,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        document(&RequestedRuns {
            rows: self.rows(),
            headline: self.headline(),
            runs: self.subjects(),
            commands: Vec::new(),
            sources: &self.model.sources,
            analysis: &self.model.analysis,
        })
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let program = &self.model.program;
        ReplayObject {
            program: self.files.clone(),
            class: self.model.analysis.classification.class.into(),
            verdict: self.verdict(),
            basis: match self.bound {
                Some(bound) => format!("bound:{bound}"),
                None => "explored".to_string(),
            },
            nodes: nodes(program),
            outputs: outputs(program),
            diagnostics,
            statistics,
            network: program.order.into(),
            runs: self.runs.iter().map(|run| run_object(program, run)).collect(),
        }
    }

    fn headline(&self) -> Headline {
        if let Some(bound) = self.bound {
            let meaning = format!("the replay did not finish, because {}", advice::meaning(bound));
            return Headline::new(self.verdict(), Tone::Open, meaning);
        }

        let describe = |run: &ReplayedSchedule| match run.failure {
            Some(_) => format!("not {}", run.claim),
            None => run.claim.clone(),
        };
        let mut results: Vec<String> = self.runs.iter().map(describe).collect();
        if let Some(fact) = self.contested() {
            let fact = describe_facts(&self.model.program, [fact]).concat();
            results.splice(..2, [format!("two fair runs that disagree on {fact}")]);
        }
        let tone = if self.all_claims_hold() { Tone::Good } else { Tone::Bad };
        Headline::new(self.verdict(), tone, listed(&results, MAX_LISTED))
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        Some(DrawableRuns::Runs(self.subjects()))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}

/// Whether a run ends with the fact that its claim is about.
fn has_fact(run: &ReplayedSchedule) -> bool {
    run.lasso.as_ref().zip(run.fact.as_ref()).is_some_and(|(lasso, fact)| lasso.holds(fact))
}

fn run_object(program: &Program, run: &ReplayedSchedule) -> ReplayedRun {
    let mut stem = Vec::from_iter(run.records.iter().map(|step| StepObject::new(program, step)));
    let cycle = stem.split_off(run.schedule.stem.len());
    ReplayedRun {
        claim: run.claim.clone(),
        reproduced: run.failure.is_none(),
        stem,
        cycle,
        ultimate_model: run
            .lasso
            .as_ref()
            .map(|lasso| show_facts(program, &lasso.ultimate_model(program))),
        violations: run.violations.clone(),
    }
}
