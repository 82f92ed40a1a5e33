//! `watershed prove`: a proof of what a program asks, for every network and every input.

use crate::commands::Exit;
use crate::commands::check::show::{missing_run, witness_file};
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::cluster::read_option;
use crate::session::format::PageOptions;
use crate::session::options::{FaultOptions, LimitOptions, ProgramOptions};
use dedalus::source::SourceMap;
use report::document::Document;
use report::formats::Drawable;
use semantics::budget::Bound;
use serde::Serialize;
use std::path::PathBuf;
use verify::Verdict;
use verify::read::Model;
use verify::statistics::SearchStatistics;
use watershed::json::{DiagnosticObject, ProofObject, RecheckObject, Statistics};
use watershed::prove::proof::Proof;
use watershed::prove::question::Found;
use watershed::prove::recheck::{Objection, recheck};
use watershed::prove::view;
use watershed::prove::view::obstacles;
use watershed::view::runs;
use watershed::{Checker, Error};
use witness::file::WitnessFile;

/// The arguments of `watershed prove`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "For a proof, a fault limit above 0 stands for any finite number of such faults.\n\nExamples:\n  \
    watershed prove program.ded\n  \
    watershed prove --restarts 1 --certificate proof.smt2 program.ded\n  \
    watershed prove --restarts 1 --recheck proof.smt2 program.ded\n  \
    watershed prove --witness runs.json program.ded"
)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    faults: FaultOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: LimitOptions,
    /// Prove only this property, such as `two` for `never two`
    ///
    /// This skips confluence. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Save the counterexample to this file, if one is found
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Save the proof's queries to this file as quantifier-free SMT-LIB, for another solver
    #[arg(long, help_heading = None, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Check that this certificate proves the program, instead of searching for a proof. Uses cvc5
    /// too if it is installed
    #[arg(long, help_heading = None, value_name = "CERTIFICATE", conflicts_with_all = ["witness", "certificate"])]
    recheck: Option<PathBuf>,
}

/// Runs `watershed prove`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let limits = arguments.limits.limits()?;
    let mut described = arguments.faults.apply(&arguments.program)?;
    let budget = session.budget(&limits);
    let checker = Checker { limits, ..session.checker(&described) };
    let mut checker = arguments.property.iter().fold(checker, Checker::property);
    let subject = session.accept(checker.load_for_proof(&budget)?)?;
    described.reading.valuation.clone_from(&checker.valuation);
    let model = &subject.model;
    let problem = checker.proof_problem(&model.program, &model.analysis)?;

    if let Some(path) = &arguments.recheck {
        let (_, text) = read_option(path)?;
        let result = recheck(&problem, &model.sources, &text, &budget);
        if let Some(broken) = model.program.broken_law() {
            return Err(Error::new(&model.sources, [broken]));
        }
        let exit = match result {
            Ok(_) => Exit::Yes,
            Err(Objection::Refused(_)) => Exit::No,
            Err(Objection::Inconclusive(bound)) => Exit::at(bound),
        };
        let object = RecheckObject::new(names, &model.program, &model.sources, result);
        return Ok(session.answer(&Rechecked { object, exit }));
    }

    let Model { sources, program, analysis } = model;
    session.report(sources, &obstacles::warnings(&problem));

    let valuation = checker.valuation.as_deref();
    let secure = &mut |found: &Found| {
        let shell_words = &replay_arguments(&described, found);
        let proof =
            Proof { files: &names, shell_words, valuation, sources, program, analysis, found };
        match found.cut {
            Some(bound) => session.secure_partial(&proof, bound),
            // Exit code 0 promises that the certificate was written.
            None if arguments.certificate.is_some() && proof.exit() == Exit::Yes => {}
            None => session.secure(&proof),
        }
    };
    let found = checker.find_proof(&subject, &budget, &mut session.progress(), secure)?;

    let shell_words = replay_arguments(&described, &found);
    let proof = Proof {
        files: &names,
        shell_words: &shell_words,
        valuation,
        sources,
        program,
        analysis,
        found: &found,
    };
    session
        .report(&model.sources, missing_run(&proof.case(), arguments.witness.is_some()).as_slice());
    if let Some((path, file)) =
        arguments.witness.as_ref().and_then(|path| Some((path, witness_file(&proof.case())?)))
    {
        session.write_file(
            path,
            &WitnessFile { valuation: described.reading.valuation, ..file }.to_json(),
        );
    }
    if let Some(path) = &arguments.certificate
        && session.write_file(path, &proof.certificate())
    {
        session.secure(&proof);
    }

    session.report(&model.sources, &proof.warnings(&budget));
    Ok(session.answer(&proof))
}

/// Returns the arguments that pass the program to another command, with the instance that refutes
/// it if there is one.
fn replay_arguments(program: &ProgramOptions, found: &Found) -> Vec<String> {
    let mut program = program.clone();
    if let Some((refuting, _)) = found.refuting() {
        program.reading.instance = Some(refuting.text.clone());
    }
    program.shell_words()
}

/// The answer of `--recheck`.
struct Rechecked {
    object: RecheckObject,
    exit: Exit,
}

impl Answer for Rechecked {
    fn exit(&self) -> Exit {
        self.exit
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        self.object.document(statistics)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        RecheckObject { diagnostics, statistics, ..self.object.clone() }
    }
}

impl Answer for Proof<'_> {
    fn exit(&self) -> Exit {
        let found = self.found;
        let limits = [
            found.cut,
            found.own.known.bound(),
            found.others.small.as_ref().and_then(|small| small.bound),
        ];
        match self.verdict() {
            Verdict::Confluent | Verdict::Holds => Exit::Yes,
            Verdict::Diffluent | Verdict::Violated => Exit::No,
            Verdict::Inconclusive if limits.contains(&Some(Bound::Interrupt)) => Exit::Interrupted,
            Verdict::Inconclusive => Exit::Inconclusive,
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        ProofObject::new(self, diagnostics, statistics)
    }

    fn runs(&self) -> Option<Drawable<'_>> {
        Some(Drawable::Runs(runs::of_case(&self.case())))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.sources)
    }

    fn search_statistics(&self) -> SearchStatistics {
        Proof::search_statistics(self)
    }
}
