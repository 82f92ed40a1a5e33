//! `watershed prove`: a proof that a program is confluent for every network and every input.

use crate::commands::Exit;
use crate::session::console::Verbosity;
use crate::session::options::{Format, FormatOptions, LimitOptions, ProgramOptions};
use crate::session::progress::Watch;
use crate::session::{Loaded, Session};
use questions::answer;
use questions::answer::ProofObject;
use questions::prove::proof::Proof;
use questions::prove::question;
use questions::prove::question::Outcome;
use questions::prove::view;
use questions::sarif;
use semantics::budget::Bound;
use std::path::PathBuf;
use verify::instance::Cut;
use verify::instance::figures::Figures;
use verify::question::Verdict;
use verify::read::bare::Bare;
use witness::file::WitnessFile;

/// The arguments of `watershed prove`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed prove program.ded\n  \
    watershed prove --witness runs.json program.ded")]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    format: FormatOptions,
    #[command(flatten)]
    limits: LimitOptions,
    /// Save two runs with different outcomes to this file, if a search finds them
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
}

/// Runs `watershed prove`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let format = arguments.format.format;
    let names = arguments.program.names();
    let limits = match arguments.limits.limits() {
        Ok(limits) => limits,
        Err(wrong) => {
            session.report_placeless(&wrong);
            return session.refuse("prove", names, format);
        }
    };
    let budget = limits.budget(session);
    let Some((loaded, bare)) = load(&arguments.program, session) else {
        return session.refuse("prove", names, format);
    };
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let (program, options) = (&loaded.program, limits.instance());
    let update = &mut |progress| watch.update(progress);
    let found = question::prove(program, &loaded.analysis, bare.as_ref(), &budget, options, update);
    drop(watch);
    let found = match found {
        Ok(found) => found,
        Err(error) => {
            return super::check::refuse_failing_rule("prove", &arguments.program, &loaded, &error, format, session);
        }
    };
    let mut described = arguments.program.clone();
    if let Some(refuting) = found.small.as_ref().and_then(|small| small.found.as_ref()) {
        described.reading.instance = Some(refuting.text.clone());
    }
    let shell_words = described.shell_words();
    let proof = Proof {
        files: &names,
        shell_words: &shell_words,
        sources: &loaded.sources,
        program: &loaded.program,
        analysis: &loaded.analysis,
        outcome: &found.outcome,
        semantic: found.semantic.as_deref(),
        reached: &found.reached,
        small: found.small.as_deref(),
    };
    conclude(&proof, arguments, session)
}

/// Loads the program. If no option sets the instance, also returns the program without its instance, for a search of
/// small instances.
fn load(program: &ProgramOptions, session: &mut Session) -> Option<(Loaded, Option<Bare>)> {
    let reading = &program.reading;
    if reading.instance.is_some() || reading.nodes.is_some() || reading.valuation.is_some() {
        return session.load(program).map(|loaded| (loaded, None));
    }
    session.load_bare(program).map(|(loaded, bare)| (loaded, Some(bare)))
}

fn conclude(proof: &Proof<'_>, arguments: &Arguments, session: &mut Session) -> Exit {
    let case = proof.case();
    let mut exit = exit_of(proof);
    if let (Some(path), Some(case)) = (&arguments.witness, &case)
        && case.answer.witness.is_some()
    {
        let file = WitnessFile::new(case.program, "prove", answer::witness(case), answer::invariants(case));
        let file = WitnessFile { instance: case.instance.map(str::to_string), ..file };
        if !session.write_file(path, &file.to_json()) {
            exit = Exit::Wrong;
        }
    }
    let mut figures = case.as_ref().map_or_else(Figures::default, |case| case.answer.findings.figures);
    figures.solver_calls += proof.semantic.map_or(0, |semantic| semantic.questions as u64);
    let statistics = session.statistics(&figures);
    match arguments.format.format {
        Format::Json => session.print_json(&ProofObject::new(proof, session.diagnostics.clone(), statistics), exit),
        Format::Sarif => {
            let findings = case.as_ref().filter(|case| case.answer.witness.is_some()).map(sarif::of_verdict);
            session.print_json(&sarif::log(&session.diagnostics, findings.unwrap_or_default()), exit)
        }
        Format::Text => {
            let text = session.text(&view::document(proof, &statistics));
            session.print(&text, exit)
        }
    }
}

fn exit_of(proof: &Proof<'_>) -> Exit {
    let searching = proof.small.is_some_and(|small| small.cut == Some(Bound::Interrupt));
    let interrupted = match proof.outcome {
        Outcome::Explored(answer) => searching || answer.findings.cut == Some(Cut::Bound(Bound::Interrupt)),
        _ => searching,
    };
    match proof.verdict() {
        Verdict::Confluent => Exit::Yes,
        Verdict::Diffluent => Exit::No,
        _ if interrupted => Exit::Interrupted,
        _ => Exit::Inconclusive,
    }
}
