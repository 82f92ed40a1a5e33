//! The command line, with one file for each subcommand (docs/interface.md, *Commands*).
//!
//! Only this crate prints and exits. A command reads its program through a [`Session`], which
//! collects the diagnostics, and hands it an [`Answer`](crate::session::answer::Answer). If it
//! returns an [`Error`] instead, [`main`] reports that.
//!
//! To add a command, write a file with `Arguments` (clap) and `run`. Then add it to [`Command`], to
//! its `run`, and to a group of the help.

mod check;
mod classify;
mod completions;
mod conform;
mod coordinate;
mod equiv;
mod expand;
mod explain;
mod explore;
mod faults;
mod flow;
mod fmt;
mod lsp;
mod man;
mod prove;
mod reclaim;
mod replay;
pub mod reproduce;
mod run;
mod serve;
pub mod test;

use crate::session::console::{Color, Verbosity};
use crate::session::format::Request;
use crate::session::{Session, checkpoint, outputs, usage};
use clap::{Arg, ArgAction, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use dedalus::diagnostic::codes;
use semantics::budget::Bound;
use std::ffi::OsString;
use std::io::Write as _;
use watershed::Error;

/// Model-check and prove distributed programs written in Dedalus
#[derive(Debug, Parser)]
#[command(
    name = "watershed",
    version,
    max_term_width = 120,
    propagate_version = true,
    disable_version_flag = true
)]
#[command(
    after_help = "Exit codes: 0 success, 1 check failed, 2 invalid input or usage, 3 inconclusive, 130 interrupted"
)]
pub struct Cli {
    /// The subcommand with its arguments.
    #[command(subcommand)]
    pub command: Command,
    /// When to use color
    #[arg(long, global = true, value_enum, default_value_t = Color::Auto, value_name = "WHEN", display_order = 900)]
    pub color: Color,
    /// Print only the verdict
    #[arg(short, long, global = true, conflicts_with = "verbose", display_order = 901)]
    pub quiet: bool,
    /// Print more details
    #[arg(short, long, global = true, display_order = 902)]
    pub verbose: bool,
}

impl Cli {
    /// Returns how much to print.
    pub fn verbosity(&self) -> Verbosity {
        match (self.quiet, self.verbose) {
            (true, _) => Verbosity::Quiet,
            (_, true) => Verbosity::Verbose,
            _ => Verbosity::Normal,
        }
    }
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Check invariants, liveness, convergence and confluence
    Check(check::Arguments),
    /// Prove the properties and confluence for any number of nodes and any input
    Prove(prove::Arguments),
    /// List all outcomes, by exhaustive search
    Explore(explore::Arguments),
    /// Find lost messages and crashes that violate the specification (`pre` and `post`)
    Faults(faults::Arguments),
    /// Find the cheapest coordination that makes the outcome independent of timing
    Coordinate(coordinate::Arguments),
    /// Add rules that garbage-collect facts once they can no longer matter
    Reclaim(reclaim::Arguments),
    /// Check whether two programs have the same outcomes
    Equiv(equiv::Arguments),
    /// Validate a real system's log against the program
    Conform(conform::Arguments),
    /// Find where a graph of components needs coordination (Blazes)
    Flow(flow::Arguments),
    /// Report the smallest sublanguage of Dedalus that contains the program
    Classify(classify::Arguments),
    /// Simulate one run
    Run(run::Arguments),
    /// Replay a run from a witness file or a schedule
    Replay(replay::Arguments),
    /// Edit a program and step through its runs in your browser
    Serve(serve::Arguments),
    /// Check programs against their `// expect:` comments
    Test(test::Arguments),
    /// Compare published results with the results of this tool
    Reproduce(reproduce::Arguments),
    /// Format Dedalus files
    Fmt(fmt::Arguments),
    /// Expand shorthands such as `table` into plain Dedalus
    Expand(expand::Arguments),
    /// Show errors, definitions and answers in your editor (Language Server Protocol)
    Lsp(lsp::Arguments),
    /// Explain an error code, such as E0203
    Explain(explain::Arguments),
    /// Generate shell completions
    Completions(completions::Arguments),
    /// Generate manual pages
    Man(man::Arguments),
}

impl Command {
    /// Returns whether the command waits for input from an editor or a browser.
    fn is_interactive(&self) -> bool {
        match self {
            Command::Lsp(arguments) => !arguments.analyze,
            Command::Serve(arguments) => !arguments.answer,
            _ => false,
        }
    }

    /// Runs the subcommand.
    fn run(&self, session: &mut Session) -> Result<Exit, Error> {
        match self {
            Command::Check(arguments) => check::run(arguments, session),
            Command::Classify(arguments) => classify::run(arguments, session),
            Command::Explore(arguments) => explore::run(arguments, session),
            Command::Prove(arguments) => prove::run(arguments, session),
            Command::Run(arguments) => run::run(arguments, session),
            Command::Replay(arguments) => replay::run(arguments, session),
            Command::Serve(arguments) => serve::run(arguments, session),
            Command::Equiv(arguments) => equiv::run(arguments, session),
            Command::Coordinate(arguments) => coordinate::run(arguments, session),
            Command::Reclaim(arguments) => reclaim::run(arguments, session),
            Command::Faults(arguments) => faults::run(arguments, session),
            Command::Conform(arguments) => conform::run(arguments, session),
            Command::Flow(arguments) => flow::run(arguments, session),
            Command::Reproduce(arguments) => reproduce::run(arguments, session),
            Command::Test(arguments) => test::run(arguments, session),
            Command::Fmt(arguments) => fmt::run(arguments, session),
            Command::Expand(arguments) => expand::run(arguments, session),
            Command::Lsp(arguments) => lsp::run(arguments, session),
            Command::Explain(arguments) => explain::run(arguments, session),
            Command::Completions(arguments) => Ok(completions::run(arguments, session)),
            Command::Man(arguments) => man::run(arguments, session),
        }
    }
}

/// How a command ended (docs/interface.md, *Exit codes*).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded, or the check passed.
    Yes,
    /// The check failed. The output has a counterexample.
    No,
    /// The program, a file, a schedule or the usage is invalid.
    Wrong,
    /// A limit was reached before there was an answer.
    Inconclusive,
    /// A signal interrupted the command.
    Interrupted,
}

impl Exit {
    /// Returns how a command ends that reached a limit before it had an answer.
    pub fn at(bound: Bound) -> Exit {
        if bound == Bound::Interrupt { Exit::Interrupted } else { Exit::Inconclusive }
    }

    /// Returns the exit code of the process.
    pub fn code(self) -> u8 {
        match self {
            Exit::Yes => 0,
            Exit::No => 1,
            Exit::Wrong => 2,
            Exit::Inconclusive => 3,
            Exit::Interrupted => 130,
        }
    }

    /// Returns the exit that has this code, or [`Exit::Wrong`] if none has it.
    pub fn from_code(code: u8) -> Exit {
        match code {
            0 => Exit::Yes,
            1 => Exit::No,
            3 => Exit::Inconclusive,
            130 => Exit::Interrupted,
            _ => Exit::Wrong,
        }
    }
}

/// Functions that measure allocated memory. The allocator of the binary provides them.
#[derive(Debug, Clone, Copy)]
pub struct Meter {
    /// Returns the number of bytes that are allocated now.
    pub allocated: fn() -> usize,
    /// Returns the maximum number of bytes that were allocated at one time since the process
    /// started.
    pub peak: fn() -> usize,
}

/// The commands by their use, in the order of `watershed --help`. It omits `completions` and `man`,
/// which are for packagers.
const GROUPS: [(&str, &[&str]); 3] = [
    (
        "Verify and debug",
        &["check", "prove", "test", "run", "replay", "serve", "conform", "explore", "equiv"],
    ),
    ("Edit and learn", &["fmt", "expand", "explain", "lsp", "help"]),
    ("From research papers", &["classify", "faults", "coordinate", "flow", "reclaim", "reproduce"]),
];

/// The options that few users need, so that no command lists them for `-h`. `--help` lists them.
const ADVANCED: [&str; 3] = ["reduce", "max_transitions", "max_facts"];

/// The options that `check -h` and `explore -h` list. `--help` lists all.
const ESSENTIAL: [&str; 13] = [
    "files",
    "constants",
    "output_file",
    "property",
    "why",
    "witness",
    "omissions",
    "crashes",
    "restarts",
    "duplications",
    "timeout",
    "quiet",
    "help",
];

/// Returns the definition of the command line.
pub fn command() -> clap::Command {
    // The built-in flag and the built-in `help` command have other texts.
    let version = Arg::new("version")
        .short('V')
        .long("version")
        .help("Print the version")
        .action(ArgAction::Version);
    let mut command =
        Cli::command().arg(version.global(true).display_order(1000)).mut_subcommands(|command| {
            let name = command.get_name().to_string();
            // These commands rewrite the text of the files, so they refuse other facts with an
            // error.
            let refused: &[&str] = match &*name {
                "coordinate" | "reclaim" => &["instance", "valuation"],
                "faults" => &["valuation"],
                _ => &[],
            };
            let command = refused.iter().fold(command, |command, option| {
                command.mut_arg(option, |argument| argument.hide(true))
            });
            let reports_warnings =
                !["serve", "lsp", "explain", "reproduce", "completions", "man"].contains(&&*name);
            command.mut_args(hide_if_advanced).args(reports_warnings.then(deny_option))
        });
    let grouped = |(title, names): &(&str, &[&str])| {
        let about = |name| {
            command
                .find_subcommand(name)
                .and_then(clap::Command::get_about)
                .map(ToString::to_string)
        };
        let line = |name| format!("  {name:<12} {}\n", about(name).unwrap_or(HELP.to_string()));
        let header = command.get_styles().get_header();
        format!("{header}{title}:{header:#}\n{}\n", names.iter().map(line).collect::<String>())
    };
    let (groups, header) =
        (GROUPS.iter().map(grouped).collect::<String>(), *command.get_styles().get_header());
    command = command.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}{header}Options:{header:#}\n{{options}}{{after-help}}"
    ));
    command.build();
    command.mut_subcommand("help", |help| help.about(HELP))
}

/// Hides an option from the short help if it is one of [`ADVANCED`].
fn hide_if_advanced(option: Arg) -> Arg {
    if !ADVANCED.contains(&option.get_id().as_str()) {
        return option;
    }
    // A manual page describes such an option only if it has a long help.
    let help = option.get_long_help().or(option.get_help()).cloned().unwrap_or_default();
    option.long_help(help).hide_short_help(true)
}

/// Returns the option `--deny`, which [`Request`] reads.
fn deny_option() -> Arg {
    let parse = |word: &str| match word == "warnings" || codes::warning(word).is_some() {
        true => Ok(word.to_string()),
        false => Err("expected `warnings`, or the code of a warning such as `W0707`"),
    };
    let help =
        "Exit with code 2 on any warning (`warnings`), or on one with this code. Can be repeated";
    let option =
        Arg::new("deny").long("deny").value_name("warnings|CODE").help(help).help_heading(None);
    option.action(ArgAction::Append).value_delimiter(',').value_parser(parse).display_order(899)
}

const HELP: &str = "Print help for a command";

/// Returns the command with only the essential options in its short help, all under one heading.
fn with_short_help(command: clap::Command) -> clap::Command {
    let shorten = |argument: Arg| {
        let is_essential = ESSENTIAL.contains(&argument.get_id().as_str());
        argument.hide_short_help(!is_essential).help_heading(None)
    };
    command.mut_args(shorten)
}

/// Parses `arguments`, of which the first is the name of the program, and runs the command.
pub fn main(arguments: Vec<OsString>, meter: Meter) -> Exit {
    let mut command = command();
    if let [_, name, rest @ ..] = &arguments[..]
        && let Some(name) = ["check", "explore"].into_iter().find(|one| name == one)
        && rest.iter().any(|word| word == "-h")
    {
        command = command.mut_subcommand(name, with_short_help);
    }
    let mut parsed = command.try_get_matches_from_mut(&arguments);
    if let Ok(matches) = &parsed
        && let Some(complete) = outputs::with_format(&command, matches, &arguments)
    {
        parsed = command.try_get_matches_from_mut(complete);
    }
    let (cli, matches) =
        match parsed.and_then(|matches| Ok((Cli::from_arg_matches(&matches)?, matches))) {
            Ok(parsed) => parsed,
            Err(error) => return usage::explain(&error.format(&mut command), &arguments, meter),
        };
    let mut session = Session::new(cli.color, cli.verbosity(), meter);
    let (name, matches) = matches.subcommand().expect("clap requires a subcommand");
    let subcommand = command.find_subcommand(name).expect("clap has parsed this subcommand");
    session.request = Request::new(name, matches, &arguments);
    // An interactive command waits for input and does not look at the flag that a signal sets, so
    // signals end it directly.
    if !cli.command.is_interactive() {
        session.watch();
    }
    let outputs = outputs::named(subcommand, matches, &session.request);
    let answered = outputs.map_err(Error::from).and_then(|outputs| {
        session.outputs = outputs;
        cli.command.run(&mut session)
    });
    let exit = answered.unwrap_or_else(|error| {
        session.report_error(&error);
        session.refuse(error.schedule)
    });
    let exit = session.output().unless_denied(exit);
    session.output().answered = Some(exit);
    exit
}

/// Prints a panic as an internal error: no input may cause one.
#[expect(clippy::disallowed_methods, reason = "a panic has no session to print it")]
pub fn panic_report(panic: &std::panic::PanicHookInfo<'_>) {
    if checkpoint::is_resuming() {
        return;
    }
    #[cfg(feature = "timely")]
    if cluster::is_lost_connection(std::thread::current().name(), &panic.to_string()) {
        return;
    }
    let _ = writeln!(
        std::io::stderr(),
        "watershed: internal error: {panic}\n\
         This is a bug in watershed, not in your program. Please report it with the command line, the input files and \
         this message (version {}).",
        env!("CARGO_PKG_VERSION")
    );
}
