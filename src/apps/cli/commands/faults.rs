//! `watershed faults`: which faults a program survives.
//!
//! Usually, the answer is a [table](questions::tolerance) of goals by kinds of fault. A program
//! with `pre` and `post` runs in Molly's synchronous [`rounds`] instead.

mod diagnostics;
mod rounds;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::console::Verbosity;
use crate::session::format::PageOptions;
use crate::session::limits::CaseLimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions};
use model::Model;
use questions::keywords::ToleranceVerdict;
use questions::series::SeriesUpdate;
use questions::tolerance::tabulate;
use questions::tolerance::view::ToleranceCase;
use questions::{Error, Settings};
use rounds::RoundOptions;
use semantics::budget::Budget;
use syntax::ast::Shorthand;
use syntax::ast::all_items;
use syntax::ast::{Declaration, ItemKind};
use syntax::load::{load, pin_sources};
use verify::scheduler::SUDDEN_LIMITS;

/// The arguments of `watershed faults`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Each goal of the program is checked with each kind of fault by itself, whereas \
        `watershed check --omissions 1 --crashes 1` combines them:\n  \
        watershed faults program.ded\n  \
        watershed faults --faulty server --restarts 2 program.ded\n\n\
        A program with the relations `pre` and `post` runs in Molly's synchronous rounds instead. \
        Each fact of `pre` in the last round needs the same fact in `post`:\n  \
        watershed faults --eot 6 --eff 4 --crashes 1 molly.ded\n  \
        watershed faults --sweep --crashes 1 molly.ded"
)]
#[command(mut_arg("omissions", |option| describe(option, "omissions [default: 1]")))]
#[command(mut_arg("crashes", |option| describe(option, "crashes [default: 1; 0 in rounds]")))]
#[command(mut_arg("restarts", |option| describe(option, "restarts [default: 1]")))]
#[command(mut_arg("duplications", |option| describe(option, "duplications [default: 1]")))]
pub struct FaultsArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Check only this property, such as `two` for `never two`, or `post` for `pre` and `post`. Can
    /// be repeated
    #[arg(long, value_name = "NAME")]
    property: Vec<String>,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    rounds: RoundOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: CaseLimitOptions,
}

impl FaultsArguments {
    /// Returns whether the goal of `pre` and `post` is asked for, if the program has it.
    fn selects_specification(&self) -> bool {
        self.property.is_empty() || self.property.iter().any(|it| rounds::names_specification(it))
    }
}

/// Replaces the help for a kind of fault, whose default differs from that of `check`.
fn describe(option: clap::Arg, faults: &str) -> clap::Arg {
    option.help(format!("Maximum number of {faults}")).long_help(None)
}

/// Runs `watershed faults`.
pub(super) fn run(arguments: &FaultsArguments, session: &mut Session) -> Result<Exit, Error> {
    let limits = arguments.limits.limits();
    let budget = session.budget(&limits);
    let mut settings = Settings { limits, ..session.settings(&arguments.program) };
    if arguments.rounds != RoundOptions::default() {
        return rounds::run(arguments, settings, &budget, session);
    }

    let loaded = load(&settings.inputs);
    if loaded.has_unreadable_file() {
        return Err((loaded.sources, loaded.diagnostics).into());
    }
    pin_sources(&mut settings.inputs, &loaded.sources);

    if arguments.selects_specification()
        && is_written_for_rounds(&Model::resolve(&loaded, &settings.options))
    {
        rounds::run(arguments, settings, &budget, session)
    } else {
        run_table(arguments, settings, &budget, session)
    }
}

/// A program with only one of `pre` and `post` has probably misspelled the other, unless it has
/// goals of its own.
fn is_written_for_rounds(model: &Model) -> bool {
    let [has_pre, has_post] = ["pre", "post"].map(|name| model.has_relation(name));
    let has_goals = all_items(&model.parsed).any(|item| match &item.kind {
        ItemKind::Declaration(
            Declaration::Output(_)
            | Declaration::Outcomes(_)
            | Declaration::Property(..)
            | Declaration::Converge(..),
        ) => true,
        ItemKind::Rule(rule) => matches!(rule.shorthand, Some(Shorthand::Property(_))),
        _ => false,
    });
    if has_goals { has_pre && has_post } else { has_pre || has_post }
}

fn run_table(
    arguments: &FaultsArguments,
    mut settings: Settings,
    budget: &Budget,
    session: &mut Session,
) -> Result<Exit, Error> {
    settings.options.faults = arguments.faults.limits_or(1)?;
    settings.properties.clone_from(&arguments.property);
    let subject = session.accept(settings.load()?)?;

    let files = &arguments.program.names();
    let shell_words = &arguments.program.shell_words();
    let shows_traces = session.verbosity == Verbosity::Verbose;

    let mut show_progress = session.progress();
    let table = tabulate(&settings, subject, budget, &mut |update| match update {
        SeriesUpdate::Progress(progress) => show_progress(progress),
        SeriesUpdate::Started(faults, table) => {
            session.output().open_goals = Some(format!("the runs with {faults}"));
            set_fallback(&ToleranceCase { files, shell_words, shows_traces, table }, session);
        }
    })?;
    drop(show_progress);

    session.report(&table.model.sources, &table.warnings);
    Ok(session.print_answer(&ToleranceCase { files, shell_words, shows_traces, table: &table }))
}

/// Hands the table so far to the watchdog, which prints it if it has to end the command.
fn set_fallback(case: &ToleranceCase<'_>, session: &Session) {
    if case.table.verdict() == ToleranceVerdict::Counterexample {
        session.set_fallback(&ToleranceCase { table: &case.table.stopped_at(None), ..*case });
        return;
    }
    for bound in SUDDEN_LIMITS {
        let table = &case.table.stopped_at(Some(bound));
        session.set_partial_fallback(&ToleranceCase { table, ..*case }, bound);
    }
}
