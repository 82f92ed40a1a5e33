//! `watershed prove`: proves the properties and the confluence of a program for every network and
//! every input.

use crate::commands::Exit;
use crate::commands::check::show::{missing_run_warning, witness_file};
use crate::session::format::PageOptions;
use crate::session::limits::LimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions, read_file_argument};
use crate::session::{Session, progress};
use questions::json::{RecheckObject, Statistics};
use questions::prove::proof::ProveCase;
use questions::prove::question::ProveResult;
use questions::prove::recheck::{CertificateObjection, recheck, recheck_upgraded};
use questions::prove::view;
use questions::prove::view::obstacles;
use questions::report::Answer;
use questions::{Error, Settings};
use render::document::Document;
use semantics::budget::Budget;
use std::path::{Path, PathBuf};
use verify::Problem;
use verify::effort::Effort;
use verify::read::AnalyzedProgram;

/// The arguments of `watershed prove`.
#[derive(Debug, clap::Args)]
#[command(after_help = "For a proof, a fault limit above 0 stands for any finite number of such \
    faults.\n\n\
    Examples:\n  \
    watershed prove program.ded\n  \
    watershed prove --restarts 1 --certificate proof.smt2 program.ded\n  \
    watershed prove --restarts 1 --recheck proof.smt2 program.ded\n  \
    watershed prove --witness runs.json program.ded")]
pub struct ProveArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: LimitOptions,
    /// Prove only this property, such as `two` for `never two`
    ///
    /// This skips confluence. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Use only the lemmas that the program states, which answers sooner
    #[arg(long, help_heading = None)]
    no_guess: bool,
    /// Multiply the work after which `prove` gives up, where 1 takes about 20 seconds, or a minute
    /// with many lemmas
    #[arg(
        long,
        help_heading = None,
        value_name = "FACTOR",
        default_value = "1",
        value_parser = parse_effort
    )]
    effort: f64,
    /// Save the inferred lemmas to this file, so that `--no-guess` can repeat the proof
    #[arg(long, help_heading = None, value_name = "FILE", conflicts_with = "no_guess")]
    save_lemmas: Option<PathBuf>,
    /// Save the counterexample to this file, if one is found
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Save the proof's queries to this file as quantifier-free SMT-LIB, for another solver
    #[arg(long, help_heading = None, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Check that this certificate proves the program, instead of searching for a proof. Uses cvc5
    /// too if it is installed
    #[arg(
        long,
        help_heading = None,
        value_name = "CERTIFICATE",
        conflicts_with_all = ["witness", "certificate", "no_guess", "effort", "save_lemmas"]
    )]
    recheck: Option<PathBuf>,
}

fn parse_effort(text: &str) -> Result<f64, &'static str> {
    match text.parse::<f64>() {
        Ok(factor) if factor > 0.0 && factor.is_finite() => Ok(factor),
        _ => Err("expected a positive number, such as `4` or `0.5`"),
    }
}

/// Runs `watershed prove`.
pub(super) fn run(arguments: &ProveArguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let limits = arguments.limits.limits();
    let mut options = arguments.faults.apply(&arguments.program)?;
    let budget = session.budget(&limits);

    let mut settings = Settings {
        limits,
        guesses: !arguments.no_guess,
        effort: arguments.effort,
        wants_certificate: arguments.certificate.is_some(),
        ..session.settings(&options)
    };
    settings.properties.clone_from(&arguments.property);
    let subject = session.accept(settings.load_for_proof(&budget)?)?;
    options.reading.valuation.clone_from(&settings.valuation);
    let model = &subject.model;
    let problem = settings.proof_problem(&model.program, &model.analysis)?;

    if let Some(path) = &arguments.recheck {
        return recheck_certificate(path, names, &settings, model, &problem, &budget, session);
    }

    let AnalyzedProgram { sources, program, analysis } = model;
    session.report(sources, &obstacles::warnings(&problem));
    session.set_open_goals(&problem.program, problem.goals.iter());
    let progress_line = session.progress_line();

    let valuation = settings.valuation.as_deref();
    let suggests_saving = arguments.witness.is_none();
    let saves_proof = arguments.certificate.is_some() || arguments.save_lemmas.is_some();
    // Interim results go to the watchdog, the thread that prints an answer if the command overruns
    // a limit. `found.cut` is the limit that such a result names.
    let on_interim = &mut |found: &ProveResult| {
        let shell_words = &replay_arguments(&options, found);
        let proof = ProveCase {
            files: &names,
            shell_words,
            valuation,
            sources,
            program,
            analysis,
            found,
            suggests_saving,
        };
        session.set_open_goals(program, proof.open_goals());
        session.set_first_obstacle(&view::first_obstacle(&proof));
        match found.cut {
            Some(bound) => session.set_partial_fallback(&proof, bound),
            // Exit code 0 promises that the proof was saved, so `write_files` hands over
            // this answer later.
            None if saves_proof && proof.exit() == Exit::Yes => {}
            None => session.set_fallback(&proof),
        }
    };
    let total_work = Effort(settings.effort).total_work(program);
    let found = progress_line.during_proof(total_work, || {
        settings.find_proof(&subject, &budget, &mut progress::record, on_interim)
    })?;

    let shell_words = &replay_arguments(&options, &found);
    let proof = ProveCase {
        files: &names,
        shell_words,
        valuation,
        sources,
        program,
        analysis,
        found: &found,
        suggests_saving,
    };
    write_files(arguments, &proof, session);
    session.report(sources, &proof.warnings(&budget));
    Ok(session.print_answer(&proof))
}

/// Writes the files for `--witness`, `--certificate` and `--save-lemmas`.
fn write_files(arguments: &ProveArguments, proof: &ProveCase<'_>, session: &mut Session) {
    if let Some(path) = &arguments.witness {
        let case = proof.case();
        session.report(proof.sources, missing_run_warning(&case).as_slice());
        if let Some(mut file) = witness_file(&case) {
            file.valuation = proof.valuation.map(str::to_string);
            session.write_file(path, &file.to_json());
        }
    }

    let mut are_written = true;
    if let Some(path) = &arguments.certificate {
        are_written &= session.write_file(path, &proof.certificate());
    }
    // A failed attempt must not replace the lemmas of an earlier proof.
    if let Some(path) = &arguments.save_lemmas
        && proof.is_proved()
    {
        are_written &= session.write_file(path, &proof.inferred_lemmas());
    }
    if are_written && (arguments.certificate.is_some() || arguments.save_lemmas.is_some()) {
        session.set_fallback(proof);
    }
}

/// Runs `watershed prove --recheck`.
fn recheck_certificate(
    path: &Path,
    program_files: Vec<String>,
    settings: &Settings,
    model: &AnalyzedProgram,
    problem: &Problem<'_>,
    budget: &Budget,
    session: &mut Session,
) -> Result<Exit, Error> {
    let (_, certificate) = read_file_argument(path)?;
    let result = recheck(problem, &model.sources, &certificate, budget);
    let upgraded = match result {
        Err(CertificateObjection::Refused(_)) => {
            recheck_upgraded(settings, model, &certificate, budget)
        }
        _ => None,
    };
    let (model, result) = match &upgraded {
        Some((renumbered, accepted)) => (renumbered, Ok(accepted.clone())),
        None => (model, result),
    };
    // A declared join or function that has broken its laws voids every answer about the program.
    if let Some(error) = model.program.broken_law() {
        return Err(Error::new(&model.sources, [error]));
    }

    let exit = match result {
        Ok(_) => Exit::Yes,
        Err(CertificateObjection::Refused(_)) => Exit::No,
        Err(CertificateObjection::Inconclusive(bound)) => Exit::at_limit(bound),
        Err(CertificateObjection::Undecided { .. }) => Exit::Inconclusive,
    };
    let object = RecheckObject::new(program_files, &model.program, &model.sources, result);
    Ok(session.print_answer(&RecheckAnswer { object, exit }))
}

/// Returns the arguments that pass the program to another command, with the instance that refutes
/// it if there is one.
fn replay_arguments(program: &ProgramOptions, found: &ProveResult) -> Vec<String> {
    let mut program = program.clone();
    if let Some((refuting, _)) = found.refuting() {
        program.reading.instance = Some(refuting.text.clone());
        if let Some((instance, _)) = &refuting.read.program {
            program.reading.constants.clone_from(&instance.given_constants);
        }
    }
    program.shell_words()
}

/// The answer of `--recheck`.
struct RecheckAnswer {
    object: RecheckObject,
    exit: Exit,
}

impl Answer for RecheckAnswer {
    type Details = RecheckObject;

    fn exit(&self) -> Exit {
        self.exit
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        self.object.document(statistics)
    }

    fn details(&self) -> RecheckObject {
        self.object.clone()
    }
}
