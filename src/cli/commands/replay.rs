//! `watershed replay`: a run from a witness file or a schedule, step by step, with the reference
//! evaluator.
//!
//! A step that is impossible and a text that is not a schedule are errors (exit code 2). If the
//! schedule is possible but does not prove what the file claims, the check fails (exit code 1).

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::format::PageOptions;
use crate::session::options::{ProgramOptions, StepLimitOptions, parsed};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, PropertyKind};
use dedalus::schedule::Schedule;
use dedalus::source::SourceMap;
use dedalus::syntax::load::{Input, read_text};
use report::document::{Document, Headline, Row};
use report::formats::Drawable;
use report::style::Tone;
use report::words::{listed, shown};
use semantics::budget::{Bound, Budget};
use semantics::divergence::check_faults;
use semantics::replay::{ClaimError, LassoRun, check_claim};
use serde::Serialize;
use std::ffi::OsString;
use std::path::Path;
use verify::read::Model;
use watershed::json::{DiagnosticObject, ReplayObject, ReplayedRun, Statistics, nodes, outputs};
use watershed::keywords::ReplayVerdict;
use watershed::replay::{Replayed, Stop, alone, read_schedule, stop};
use watershed::view::advice;
use watershed::view::runs::{Requested, document};
use watershed::{Error, Run, view};
use witness::file;
use witness::file::restrictions::Restrictions;
use witness::file::{Claims, check_claimed_violation, read};
use witness::trace::{Recorded, Subject};

/// The arguments of `watershed replay`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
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

/// The argument of `--schedule`.
enum Given {
    /// A witness file.
    Claims(Claims),
    /// A schedule.
    Schedule(Schedule),
}

/// Runs `watershed replay`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let limits = parsed(|wrong| arguments.limits.parse(wrong))?;
    let budget = session.budget(&limits);
    let mut model = session.load_instance(&with_instance(arguments))?;
    let given = given(arguments, &mut model.program, session)?;
    let replayed = match given {
        Given::Schedule(schedule) => {
            alone(&model.program, &schedule, &budget).map(|replayed| vec![replayed])
        }
        Given::Claims(claims) => claimed(&model.program, &claims, &budget),
    };
    let (runs, bound) = match replayed {
        Ok(runs) => (runs, None),
        Err(Stop::Bound(bound)) => (Vec::new(), Some(bound)),
        Err(Stop::Wrong(finding)) => return Err(Error::new(&model.sources, [*finding])),
    };
    session.report(
        &model.sources,
        &runs.iter().filter_map(|run| run.failure.clone()).collect::<Vec<_>>(),
    );
    Ok(session.answer(&Replay { files: names, model, runs, bound }))
}

/// Returns the program with the instance, the values and the constants from the witness file,
/// unless options give them.
fn with_instance(arguments: &Arguments) -> ProgramOptions {
    let mut program = arguments.program.clone();
    let path = Path::new(&arguments.schedule);
    if path.is_file()
        && let Ok((_, text)) = read_text(&Input::Path(path.to_path_buf()))
    {
        let given = file::given(&text);
        let reading = &mut program.reading;
        if reading.instance.is_none() && reading.valuation.is_none() {
            (reading.instance, reading.valuation) = (given.instance, given.valuation);
        }
        let name = |constant: &str| constant.split('=').next().map(|name| name.trim().to_string());
        let named: Vec<_> = reading.constants.iter().map(|constant| name(constant)).collect();
        reading.constants.extend(
            given.constants.into_iter().filter(|constant| !named.contains(&name(constant))),
        );
    }
    program
}

/// Reads the argument of `--schedule`: a witness file if a file with this name exists, or else a
/// schedule.
///
/// Without options, the restrictions on deliveries and steps are those of the witness file. So are
/// the limits on faults.
fn given(
    arguments: &Arguments,
    program: &mut Program,
    session: &mut Session,
) -> Result<Given, Error> {
    let (argument, reading) = (&arguments.schedule, &arguments.program.reading);
    let path = Path::new(argument);
    let name = argument.to_string_lossy();
    if path.exists() || argument == "-" {
        let (_, text) = read_text(&Input::from_argument(argument))?;
        // A witness file has a JSON object. Any other file has a schedule as text.
        if text.trim_start().starts_with('{') {
            let restrictions = Restrictions::read(&text);
            if reading.delivery.is_none() && reading.drift.is_none() && reading.network.is_none() {
                session.report_without_span(ignored(&restrictions, program).as_slice());
            }
            if reading.delivery.is_none() && reading.drift.is_none() {
                restrictions.apply(program);
            }
            program.faults = restrictions.faults(program);
            let order = reading.network.or_else(|| restrictions.order());
            if let Some(order) = order.filter(|&order| order != program.order) {
                program.order = order;
                program.delivery.connections.clear();
            }
            return Ok(Given::Claims(read(program, &name, &text)?));
        }
        return read_schedule(program, &name, &text).map(Given::Schedule);
    }
    if name.ends_with(".json") {
        let message = format!("there is no witness file `{name}`");
        return Err(Diagnostic::new(codes::CANNOT_READ, message).into());
    }
    read_schedule(program, "<schedule>", &name).map(Given::Schedule)
}

/// Warns if the runs of a witness file were found without restrictions that the program declares.
fn ignored(restrictions: &Restrictions, program: &Program) -> Option<Diagnostic> {
    let declared = restrictions.ignored(program);
    let names: Vec<String> = declared.iter().map(|name| format!("`{name}`")).collect();
    let message =
        format!("this file has runs without {}, which the program declares", names.join(" and "));
    let options = declared.iter().map(|name| match *name {
        "serial" => "`--delivery one`",
        "drift" => "`--drift N`",
        _ => "`--network fifo`",
    });
    let help = format!(
        "to see whether the program allows them, replay with {}",
        options.collect::<Vec<_>>().join(" ")
    );
    (!names.is_empty()).then(|| Diagnostic::new(codes::OTHER_RESTRICTIONS, message).help(help))
}

/// Replays all schedules of a witness file and checks what the file claims about them.
fn claimed(program: &Program, claims: &Claims, budget: &Budget) -> Result<Vec<Replayed>, Stop> {
    let mut all = Vec::new();
    if let Some(witness) = &claims.witness {
        let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
        for (holds, schedule) in &witness.schedules {
            let becomes = if *holds { "becomes" } else { "does not become" };
            let claim = format!("a fair run in which {fact} {becomes} permanently true");
            let replayed = alone(program, schedule, budget)?;
            let result = check_faults(program, schedule)
                .and_then(|()| check_claim(program, schedule, &witness.fact, *holds, budget));
            let failure = failure(program, result.err())?.map(|finding| {
                finding.about(
                    program.relation(witness.fact.fact.relation).span,
                    "the claim is about this",
                )
            });
            all.push(Replayed {
                claim,
                fact: Some(witness.fact.clone()),
                property: None,
                failure,
                ..replayed
            });
        }
        let runs: Vec<&LassoRun> = all.iter().filter_map(|run| run.lasso.as_ref()).collect();
        let together = failure(program, witness.check_together(program, &runs).err())?;
        if let Some(last) = all.last_mut() {
            last.failure = last.failure.take().or(together);
        }
    }
    for (property, schedule) in &claims.violations {
        let verb = if property.kind == PropertyKind::Reachable { "shows" } else { "violates" };
        let claim = format!("a run that {verb} `{}`", program.show_property(property));
        let replayed = alone(program, schedule, budget)?;
        let result = check_claimed_violation(program, schedule, property, budget);
        let shown = result.as_ref().ok().map(|violation| (*property, violation.at));
        let failure = failure(program, result.err())?
            .map(|finding| finding.about(property.span, "the claim is about this"));
        all.push(Replayed { claim, failure, property: shown, ..replayed });
    }
    Ok(all)
}

fn failure(program: &Program, error: Option<ClaimError>) -> Result<Option<Diagnostic>, Stop> {
    match error {
        Some(error) => match error.impossible() {
            Some(step) => Err(stop(program, step)),
            None => Ok(Some(error.diagnostic(program))),
        },
        None => Ok(None),
    }
}

/// The runs with their claims, or the limit that ended the replay.
struct Replay {
    files: Vec<String>,
    model: Model,
    runs: Vec<Replayed>,
    bound: Option<Bound>,
}

impl Replay {
    fn verdict(&self) -> (ReplayVerdict, Tone, Exit) {
        match self.bound {
            Some(bound) => (ReplayVerdict::Inconclusive, Tone::Open, Exit::at(bound)),
            None if self.runs.iter().all(|run| run.failure.is_none()) => {
                (ReplayVerdict::Reproduced, Tone::Good, Exit::Yes)
            }
            None => (ReplayVerdict::NotReproduced, Tone::Bad, Exit::No),
        }
    }
}

impl Answer for Replay {
    fn exit(&self) -> Exit {
        self.verdict().2
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let Model { sources, program, analysis } = &self.model;
        let mut rows = Vec::new();
        for run in &self.runs {
            if !run.violations.is_empty() {
                rows.push(Row::new(
                    "violated",
                    report::document::Text::facts(run.violations.clone()),
                ));
            }
            if !run.reached.is_empty() {
                rows.push(Row::new(
                    "reached",
                    view::facts(run.reached.clone(), "shows a `reachable` property"),
                ));
            }
            if let Some(lasso) = &run.lasso {
                let model = shown(program, &lasso.ultimate_model(program));
                rows.push(Row::new(
                    "outcome",
                    view::facts(model, "permanently true at the end of this run"),
                ));
            }
        }
        rows.extend(
            self.runs
                .iter()
                .filter_map(|run| Some(Row::new("failed", run.failure.as_ref()?.message.as_str()))),
        );
        rows.extend(view::network(program));
        let (headline, runs) = (self.headline(), shown_runs(&self.model, &self.runs));
        document(&Requested { headline, runs, rows, commands: Vec::new(), sources, analysis })
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let program = &self.model.program;
        ReplayObject {
            program: self.files.clone(),
            class: self.model.analysis.classification.class.into(),
            verdict: self.verdict().0,
            basis: self
                .bound
                .map_or_else(|| "explored".to_string(), |bound| format!("bound:{bound}")),
            nodes: nodes(program),
            outputs: outputs(program),
            diagnostics,
            statistics,
            network: program.order.into(),
            runs: self.runs.iter().map(|run| object(program, run)).collect(),
        }
    }

    fn headline(&self) -> Headline {
        let result = |run: &Replayed| {
            format!("{}{}", if run.failure.is_some() { "not " } else { "" }, run.claim)
        };
        let meaning = match self.bound {
            Some(bound) => format!("the replay did not finish, because {}", advice::meaning(bound)),
            None => listed(&Vec::from_iter(self.runs.iter().map(result)), 4),
        };
        let (verdict, tone, _) = self.verdict();
        Headline::new(verdict, tone, meaning)
    }

    fn runs(&self) -> Option<Drawable<'_>> {
        Some(Drawable::Runs(shown_runs(&self.model, &self.runs)))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}

/// Returns the runs to show. Two runs about the same fact are compared.
fn shown_runs<'a>(model: &'a Model, replayed: &'a [Replayed]) -> Vec<Subject<'a>> {
    let recorded = |run: &'a Replayed| Recorded {
        title: if replayed.len() > 1 { run.claim.clone() } else { String::new() },
        fact: run.fact.as_ref().filter(|_| replayed.iter().all(|run| run.failure.is_none())),
        property: run.property,
        ..Recorded::new(
            &run.records,
            run.lasso.as_ref().map_or(run.records.len(), |lasso| lasso.stem),
        )
    };
    let groups = replayed
        .chunk_by(|one, other| one.fact.is_some() && one.fact == other.fact)
        .flat_map(|runs| runs.chunks(2));
    groups
        .map(|runs| {
            Subject::new(&model.program, &model.sources, Vec::from_iter(runs.iter().map(recorded)))
        })
        .collect()
}

fn object(program: &Program, run: &Replayed) -> ReplayedRun {
    let Run { stem, cycle, .. } =
        Run::new(program, &run.schedule, &run.records, run.schedule.stem.len());
    ReplayedRun {
        claim: run.claim.clone(),
        reproduced: run.failure.is_none(),
        stem,
        cycle,
        ultimate_model: run
            .lasso
            .as_ref()
            .map(|lasso| shown(program, &lasso.ultimate_model(program))),
        violations: run.violations.clone(),
    }
}
