//! Completes the definition that clap derives from [`Cli`]: adds the options that many commands
//! share, and lays out the help.

use crate::commands::Cli;
use clap::{Arg, ArgAction, CommandFactory as _};
use std::ffi::OsString;
use watershed::codes;

/// The commands by their use, in the order of `watershed --help`. It omits `completions` and `man`,
/// which are for packagers.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Verify a design", &["check", "prove", "faults", "equiv", "test"]),
    ("Find what it needs", &["coordinate", "classify", "flow", "reclaim"]),
    ("Test your real code", &["drive", "conform"]),
    ("Look at runs", &["run", "replay", "explore", "serve"]),
    ("Edit", &["fmt", "expand", "lsp"]),
    ("Learn", &["explain", "reproduce", "help"]),
];

/// The options that few users need, so that no command lists them for `-h`. `--help` lists them.
const ADVANCED: [&str; 2] = ["max_transitions", "max_facts"];

/// The options that `check -h` and `explore -h` list. `--help` lists all.
const ESSENTIAL: [&str; 14] = [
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
    "disconnects",
    "timeout",
    "quiet",
    "help",
];

/// The commands that report no warnings about a program, and so have no `--deny`.
const WITHOUT_WARNINGS: [&str; 6] = ["serve", "lsp", "explain", "reproduce", "completions", "man"];

/// Our description of clap's built-in `help` command.
const ABOUT_HELP: &str = "Print help for a command";

/// Returns the definition of the command line.
pub fn command() -> clap::Command {
    let command = Cli::command().arg(version_option()).mut_subcommands(complete_subcommand);
    let template = help_template(&command);
    let mut command = command.help_template(template);

    // The `help` command exists only once the definition is built.
    command.build();
    command.mut_subcommand("help", |help| help.about(ABOUT_HELP))
}

/// Returns [`command`], with an abridged help if the arguments are `check -h` or `explore -h`.
pub(crate) fn command_for(arguments: &[OsString]) -> clap::Command {
    if let [_, name, options @ ..] = arguments
        && let Some(name @ ("check" | "explore")) = name.to_str()
        && options.iter().any(|option| option == "-h")
    {
        return command().mut_subcommand(name, with_short_help);
    }
    command()
}

/// Hides the options that a subcommand should not advertise, and adds `--deny`.
fn complete_subcommand(mut command: clap::Command) -> clap::Command {
    // This lets the parser of an option say why it takes no negative number.
    command = command.mut_args(|option| {
        let takes_values = option.get_action().takes_values();
        option.allow_negative_numbers(takes_values)
    });

    // These commands inherit options from `ReadingOptions` that they reject with an error.
    let rejected_options: &[&str] = match command.get_name() {
        "coordinate" | "reclaim" => &["instance", "valuation"],

        _ => &[],
    };
    for id in rejected_options {
        command = command.mut_arg(id, |option| option.hide(true));
    }
    command = command.mut_args(hide_if_advanced);

    if !WITHOUT_WARNINGS.contains(&command.get_name()) {
        command = command.arg(deny_option());
    }
    command
}

/// Returns the template of `watershed --help`, which lists the commands in [`GROUPS`].
fn help_template(command: &clap::Command) -> String {
    // `{header}` switches the style on, and `{header:#}` switches it off.
    let header = command.get_styles().get_header();
    let mut groups = String::new();
    for (title, names) in GROUPS {
        groups.push_str(&format!("{header}{title}:{header:#}\n"));
        for name in names {
            let about = match command.find_subcommand(name).and_then(clap::Command::get_about) {
                Some(about) => about.to_string(),
                None => ABOUT_HELP.to_string(),
            };
            groups.push_str(&format!("  {name:<12} {about}\n"));
        }
        groups.push('\n');
    }

    format!(
        "{{about}}\n\n\
         {{usage-heading}} {{usage}}\n\n\
         {groups}{header}Options:{header:#}\n\
         {{options}}{{after-help}}"
    )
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

/// Returns the command with only the essential options in its short help, all under one heading.
fn with_short_help(command: clap::Command) -> clap::Command {
    let shorten = |argument: Arg| {
        let is_essential = ESSENTIAL.contains(&argument.get_id().as_str());
        argument.hide_short_help(!is_essential).help_heading(None)
    };
    command.mut_args(shorten)
}

/// Returns the option `--version`, which replaces clap's own in order to reword its help.
fn version_option() -> Arg {
    Arg::new("version")
        .short('V')
        .long("version")
        .help("Print the version")
        .action(ArgAction::Version)
        .global(true)
        .display_order(1000)
}

/// Returns the option `--deny`, which [`request`](crate::invocation::format::request) reads.
fn deny_option() -> Arg {
    codes::register_all();
    let parse = |word: &str| {
        if word == "warnings" || codes::lint(word).is_some() {
            Ok(word.to_string())
        } else {
            Err("expected `warnings`, or the code of a warning such as `W0707`")
        }
    };
    let help =
        "Exit with code 2 on any warning (`warnings`), or on one with this code. Can be repeated";
    Arg::new("deny")
        .long("deny")
        .value_name("warnings|CODE")
        .help(help)
        .help_heading(None)
        .action(ArgAction::Append)
        .value_delimiter(',')
        .value_parser(parse)
        .display_order(899)
}
