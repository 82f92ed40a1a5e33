//! `watershed prove`: a proof of what a program asks, for every network and every input.

use crate::commands::Exit;
use crate::commands::check::show::witness_file;
use crate::commands::valuations::no_solver;
use crate::session::answer::Answer;
use crate::session::cluster::read_option;
use crate::session::format::PageOptions;
use crate::session::options::{FaultOptions, LimitOptions, ProgramOptions};
use crate::session::{Loaded, Session};
use dedalus::diagnostic::codes;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use questions::answer::{DiagnosticObject, ProofObject, RecheckObject, Statistics};
use questions::prove::proof::Proof;
use questions::prove::question;
use questions::prove::recheck::{Objection, recheck};
use questions::prove::view;
use questions::view::runs;
use report::document::Document;
use report::formats::Drawable;
use semantics::budget::{Bound, Budget};
use serde::Serialize;
use std::path::PathBuf;
use verify::instance::figures::SearchStatistics;
use verify::read::bare::Bare;
use verify::read::{Read, read_bare};
use verify::{Problem, Verdict};
use witness::file::WitnessFile;

/// The arguments of `watershed prove`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed prove program.ded\n  \
    watershed prove --restarts 1 --certificate proof.smt2 program.ded\n  \
    watershed prove --restarts 1 --recheck proof.smt2 program.ded\n  \
    watershed prove --witness runs.json program.ded")]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    faults: FaultOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: LimitOptions,
    /// Save the runs that refute the program to this file, if a search finds them
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Save the queries of the proof to this file, in SMT-LIB without quantifiers, for another solver
    #[arg(long, help_heading = None, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Check that this certificate proves the program, instead of searching for a proof. Uses cvc5 too if it is installed
    #[arg(long, help_heading = None, value_name = "CERTIFICATE", conflicts_with_all = ["witness", "certificate"])]
    recheck: Option<PathBuf>,
}

/// Runs `watershed prove`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Option<Exit> {
    let names = arguments.program.names();
    let limits = session.valid(arguments.limits.limits())?;
    let mut described = session.valid(arguments.faults.apply(&arguments.program))?;
    let budget = limits.budget(session);
    let (loaded, bare) = load(&mut described, &budget, session)?;
    if let Some(path) = &arguments.recheck {
        let (_, text) = session.valid(read_option(path).map_err(|wrong| vec![*wrong]))?;
        let problem = Problem::new(&loaded.program, &loaded.analysis).for_any_inputs();
        let result = recheck(&problem, &loaded.sources, &text, &budget);
        let exit = match result {
            Ok(_) => Exit::Yes,
            Err(Objection::Refused(_)) => Exit::No,
            Err(Objection::Inconclusive(bound)) => Exit::at(bound),
        };
        let object = RecheckObject::new(names, &loaded.program, &loaded.sources, result);
        return Some(session.answer(&Rechecked { object, exit }));
    }
    let mut watch = session.progress();
    let (program, options) = (&loaded.program, limits.instance());
    let update = &mut |progress| watch.update(progress);
    let found = question::prove(program, &loaded.analysis, bare.as_ref(), &budget, options, update);
    drop(watch);
    let found = found.map_or_else(|error| super::check::reject_failing_rule(&loaded, &error, session), Some)?;
    if let Some((refuting, _)) = found.refuting() {
        described.reading.instance = Some(refuting.text.clone());
    }
    let shell_words = described.shell_words();
    let proof = Proof {
        files: &names,
        shell_words: &shell_words,
        sources: &loaded.sources,
        program: &loaded.program,
        analysis: &loaded.analysis,
        found: &found,
    };
    session.report(&loaded.sources, &proof.warnings(&budget));
    if let Some((path, file)) = arguments.witness.as_ref().and_then(|path| Some((path, witness_file(&proof.case())?))) {
        session.write_file(path, &WitnessFile { valuation: described.reading.valuation, ..file }.to_json());
    }
    if let Some(path) = &arguments.certificate {
        session.write_file(path, &proof.certificate());
    }
    Some(session.answer(&proof))
}

/// Loads the program. If no option sets the instance, also returns the program without its instance, for a search of
/// other instances. Unknown inputs get values, which `options` then has.
fn load(options: &mut ProgramOptions, budget: &Budget, session: &mut Session) -> Option<(Loaded, Option<Bare>)> {
    let reading = &options.reading;
    if reading.instance.is_some() || reading.nodes.is_some() || reading.valuation.is_some() {
        return Some((session.load(options)?, None));
    }
    let (mut read, bare) = read_bare(&options.inputs(), &session.resolving(options));
    let Some(open) = read.open.take() else { return Some((session.loaded(read)?, bare)) };
    read.diagnostics.retain(|finding| finding.code != codes::VALUES_NEEDED);
    let valued = if cfg!(feature = "z3") { question::choose_values(&open, budget) } else { Err(Box::new(no_solver())) };
    match valued {
        Ok((text, valued)) => {
            options.reading.valuation = Some(text);
            read = Read { diagnostics: [read.diagnostics, valued.diagnostics].concat(), ..valued };
        }
        Err(refusal) => read.diagnostics.push(*refusal),
    }
    Some((session.loaded(read)?, None))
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

    fn document(&self, statistics: &Statistics, _: bool) -> Document<'_> {
        self.object.document(statistics)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        RecheckObject { diagnostics, statistics, ..self.object.clone() }
    }
}

impl Answer for Proof<'_> {
    fn exit(&self) -> Exit {
        let found = self.found;
        let limits = [found.cut, found.own.known.bound(), found.others.small.as_ref().and_then(|small| small.bound)];
        match self.verdict() {
            Verdict::Confluent | Verdict::Holds => Exit::Yes,
            Verdict::Diffluent | Verdict::Violated => Exit::No,
            Verdict::Inconclusive if limits.contains(&Some(Bound::Interrupt)) => Exit::Interrupted,
            Verdict::Inconclusive => Exit::Inconclusive,
        }
    }

    fn document(&self, statistics: &Statistics, is_page: bool) -> Document<'_> {
        view::document(self, statistics, is_page)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        ProofObject::new(self, diagnostics, statistics)
    }

    fn runs(&self) -> Option<(&Program, Vec<Drawable<'_>>)> {
        let case = self.case();
        Some((case.program, runs::of_case(&case).into_iter().map(Drawable::Run).collect()))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.sources)
    }

    fn figures(&self) -> SearchStatistics {
        Proof::figures(self)
    }
}
