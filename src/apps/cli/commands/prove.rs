//! The arguments of `watershed prove`.

use crate::invocation::Invocation;
use crate::invocation::format::PageOptions;
use crate::invocation::limits::LimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions};
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::commands::prove::{Prove, Recheck};
use watershed::settings::Settings;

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
pub(super) fn run(arguments: &ProveArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let program = arguments.faults.apply(&arguments.program)?;
    let settings = Settings {
        guesses: !arguments.no_guess,
        effort: arguments.effort,
        properties: arguments.property.clone(),
        ..invocation.settings(&program, arguments.limits.limits())
    };
    if let Some(certificate) = arguments.recheck.clone() {
        return invocation.ask(Recheck { certificate }, settings);
    }

    let command = Prove {
        witness: arguments.witness.clone(),
        certificate: arguments.certificate.clone(),
        lemmas: arguments.save_lemmas.clone(),
    };
    invocation.ask(command, settings)
}
