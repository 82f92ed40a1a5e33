//! `watershed reproduce`: published results of papers compared with the results of this executable.

use crate::commands::Exit;
use crate::session::answer::Answer;
use crate::session::console::Verbosity;
use crate::session::format::Format;
use crate::session::{Session, options};
use clap::Args;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::files;
use dedalus::program::resolve::nearest;
use dedalus::source::SourceMap;
use dedalus::syntax::load::{Input, read_text};
use report::document::Document;
use report::terminal;
use reproduce::json::ReproduceObject;
use reproduce::reproduced::Reproduced;
use reproduce::{Artifact, Executable, Verdict, file_name, find, read, run_figure, run_rows, view};
use serde::Serialize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;
use verify::statistics::SearchStatistics;
use watershed::Error;
use watershed::json::{DiagnosticObject, Statistics};

/// The arguments of `watershed reproduce`.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Names of the artifacts to reproduce; by default, all of them
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Directory with one folder for each artifact [default: ./paper-artifacts, or else those in
    /// this executable]
    #[arg(long, value_name = "DIR")]
    artifacts: Option<PathBuf>,
    /// Run the authors' own programs, in this clone of their repository
    #[arg(long, value_name = "DIR")]
    programs: Option<PathBuf>,
    /// Also check our own expectations, which no paper states
    #[arg(long)]
    own: bool,
    /// List the artifacts, without running anything
    #[arg(long)]
    list: bool,
    /// Update `results.md` and the figures of each artifact
    #[arg(long, conflicts_with_all = ["list", "programs"])]
    write: bool,
    /// Maximum time in seconds for one row [default: 120]
    #[arg(long, value_name = "SECONDS")]
    timeout: Option<String>,
    /// Number of rows to run at the same time [default: 2]
    #[arg(long, value_name = "N")]
    threads: Option<String>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among([]))]
    format: Format,
}

/// The directory of the artifacts in the source code.
const DIRECTORY: &str = "./paper-artifacts";

/// The artifacts and the programs that they run, each with its path in the source code.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/artifacts.rs"));

/// Runs `watershed reproduce`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let mut wrong = Vec::new();
    let timeout = options::seconds("--timeout", &arguments.timeout, &mut wrong)
        .unwrap_or(Duration::from_secs(120));
    let at_a_time = options::count("--threads", &arguments.threads, &mut wrong).unwrap_or(2);
    Error::if_any(wrong)?;
    let has_own = arguments.artifacts.is_some()
        || arguments.write
        || Path::new(DIRECTORY).exists()
        || EMBEDDED.is_empty();
    let unpacked = if has_own { None } else { Some(unpack()?) };
    let directory = match &unpacked {
        Some(temporary) => temporary.path().join(DIRECTORY),
        None => arguments.artifacts.clone().unwrap_or(DIRECTORY.into()),
    };
    let names = names(&directory, arguments)?;
    let lost = |error| {
        Diagnostic::new(
            codes::CANNOT_READ,
            format!("cannot find the file of this executable: {error}"),
        )
    };
    let file = std::env::current_exe().map_err(lost)?;
    let tool = super::command();
    let has_threads = |option: &clap::Arg| option.get_long() == Some("threads");
    let threaded =
        tool.get_subcommands().filter(|command| command.get_arguments().any(has_threads));
    let threaded: Vec<&str> = threaded.map(clap::Command::get_name).collect();
    let artifacts = load(&directory, &names, arguments, &answering(&tool))?;
    if arguments.list {
        return Ok(list(&artifacts, arguments.format, session));
    }
    let interrupted = session.interrupted.clone();
    let executable = Executable {
        file: &file,
        threaded: &threaded,
        timeout,
        at_a_time,
        interrupted: &interrupted,
    };
    let (mut all, mut is_stopped) = (Vec::new(), false);
    for artifact in artifacts {
        let Some(judged) =
            run_rows(&artifact, &executable, |row| arguments.own || row.is_published())
        else {
            is_stopped = true;
            break;
        };
        let reproduced = Reproduced { artifact, judged };
        if reproduced.rows().next().is_none() {
            continue;
        }
        if arguments.format == Format::Text && session.verbosity > Verbosity::Quiet {
            let part = view::artifact(&reproduced, session.verbosity == Verbosity::Verbose);
            if session.print(&terminal::parts(&[part], session.style(), false), Exit::Yes)
                != Exit::Yes
            {
                return Ok(Exit::Wrong);
            }
        }
        // Neither a clone of the authors' programs nor the unpacked artifacts have files to update.
        if arguments.programs.is_none() && unpacked.is_none() {
            keep(&reproduced, arguments, &executable, session);
        }
        all.push(reproduced);
        is_stopped = interrupted.load(Ordering::Relaxed);
        if is_stopped {
            break;
        }
    }
    let found =
        |code: codes::Code| session.diagnostics().iter().any(|finding| finding.code == code.0);
    let exit = match view::verdict(&all) {
        _ if is_stopped => Exit::Interrupted,
        _ if found(codes::CANNOT_WRITE) => Exit::Wrong,
        // A chart may lack a value because a row disagrees.
        Verdict::Disagree => Exit::No,
        _ if found(codes::NO_PICTURE) => Exit::Wrong,
        Verdict::Agree => Exit::Yes,
        Verdict::NotYet => Exit::Inconclusive,
    };
    Ok(session.answer(&Results(all, exit)))
}

struct Results(Vec<Reproduced>, Exit);

impl Answer for Results {
    fn exit(&self) -> Exit {
        self.1
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::summary(&self.0, self.1 == Exit::Interrupted)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        ReproduceObject::new(&self.0, self.1 == Exit::Interrupted, diagnostics, statistics)
    }
}

/// Writes the embedded artifacts to a directory that is deleted when it is dropped.
fn unpack() -> Result<tempfile::TempDir, Error> {
    let unpacked = tempfile::tempdir().and_then(|directory| {
        for (name, bytes) in EMBEDDED {
            let path = directory.path().join(name);
            path.parent().map_or(Ok(()), files::create_directory)?;
            files::replace(&path, |file| std::io::Write::write_all(file, bytes))?;
        }
        Ok(directory)
    });
    unpacked.map_err(|error| {
        let finding =
            Diagnostic::new(codes::CANNOT_WRITE, format!("cannot unpack the artifacts: {error}"));
        finding.help("set `TMPDIR` to a directory that you can write to").into()
    })
}

/// Returns the commands that a row may run: those that print a JSON object, except `reproduce`.
pub fn answering(tool: &clap::Command) -> Vec<&str> {
    let prints = |command: &&clap::Command| {
        command.get_arguments().any(|option| option.get_long() == Some("format"))
    };
    tool.get_subcommands()
        .filter(prints)
        .map(clap::Command::get_name)
        .filter(|&name| name != "reproduce")
        .collect()
}

/// Returns the names of the requested artifacts, sorted and without duplicates.
fn names(artifacts: &Path, arguments: &Arguments) -> Result<Vec<String>, Error> {
    let directory = arguments.artifacts.as_deref().unwrap_or(Path::new(DIRECTORY)).display();
    let file = file_name(arguments.programs.as_deref());
    let known = find(artifacts, file).map_err(|error| {
        no_artifacts(format!("cannot read the artifact directory `{directory}`: {error}"))
    })?;
    if known.is_empty() {
        let message =
            format!("`{directory}` has no artifacts: none of its folders contains `{file}`");
        return Err(no_artifacts(message).into());
    }
    let unknown: Vec<Diagnostic> = (arguments.names.iter())
        .filter(|name| !known.contains(name))
        .map(|name| {
            let with =
                if arguments.programs.is_some() { " with programs of its authors" } else { "" };
            let message = format!("`{directory}` has no artifact `{name}`{with}");
            let near = nearest(name, known.iter().map(String::as_str)).or_else(|| {
                known.iter().map(String::as_str).find(|known| known.starts_with(name.as_str()))
            });
            let help = near.map_or_else(
                || format!("expected one of: {}", known.join(", ")),
                |near| format!("did you mean `{near}`?"),
            );
            Diagnostic::new(codes::UNKNOWN_ARTIFACT, message).help(help)
        })
        .collect();
    Error::if_any(unknown)?;
    Ok(known
        .into_iter()
        .filter(|name| arguments.names.is_empty() || arguments.names.contains(name))
        .collect())
}

fn no_artifacts(message: String) -> Diagnostic {
    Diagnostic::new(codes::NO_ARTIFACTS, message)
        .help("name a directory with artifacts, such as `--artifacts path/to/paper-artifacts`")
}

/// Reads the artifacts. If one of them has errors, returns the errors of all.
fn load(
    directory: &Path,
    names: &[String],
    arguments: &Arguments,
    commands: &[&str],
) -> Result<Vec<Artifact>, Error> {
    let (mut sources, mut findings, mut artifacts) = (SourceMap::new(), Vec::new(), Vec::new());
    for name in names {
        match read(directory, name, arguments.programs.as_deref(), commands, &mut sources) {
            Ok(artifact) => artifacts.push(artifact),
            Err(wrong) => findings.extend(wrong),
        }
    }
    if findings.is_empty() { Ok(artifacts) } else { Err(Error::new(&sources, findings)) }
}

fn list(artifacts: &[Artifact], format: Format, session: &mut Session) -> Exit {
    if format == Format::Json {
        let statistics = session.statistics(&SearchStatistics::default());
        let object = ReproduceObject::listed(artifacts, session.diagnostics(), statistics);
        return session.print_exactly(&session.request.json(object), Exit::Yes);
    }
    let width = artifacts.iter().map(|artifact| artifact.name.len()).max().unwrap_or(0);
    let line = |artifact: &Artifact| {
        let published = artifact.rows.iter().filter(|row| row.is_published()).count();
        let own = artifact.rows.len() - published;
        format!(
            "{:<width$}  {published:>3} published  {own:>3} own  {}\n",
            artifact.name, artifact.paper
        )
    };
    let page: String = artifacts.iter().map(line).collect();
    session.print(&page, Exit::Yes)
}

/// Writes the generated files, or warns if the existing files differ from them. Does nothing after
/// an interruption.
fn keep(
    reproduced: &Reproduced,
    arguments: &Arguments,
    executable: &Executable<'_>,
    session: &mut Session,
) {
    let folder = &reproduced.artifact.folder;
    let (mut files, mut undrawn) = (Vec::new(), Vec::new());
    let drawn = reproduced.artifact.figures.iter().map(|figure| {
        let picture = run_figure(folder, &figure.command, executable);
        (figure.file.as_str(), picture)
    });
    for (file, text) in reproduced.files().into_iter().chain(drawn) {
        match text {
            Ok(text) => files.push((file, text)),
            Err(reason) => undrawn.push((file, reason)),
        }
    }
    if executable.interrupted.load(Ordering::Relaxed) {
        return;
    }
    for (file, reason) in undrawn {
        let message = format!("cannot draw `{}`: {reason}", folder.join(file).display());
        session.report_without_span(&[Diagnostic::new(codes::NO_PICTURE, message)]);
    }
    for (file, text) in files {
        let path = folder.join(file);
        if read_text(&Input::Path(path.clone())).is_ok_and(|(_, kept)| kept == text) {
            continue;
        }
        if arguments.write {
            write_below(&path, &text, session);
        } else {
            let message = format!("`{}` is out of date", path.display());
            let own = if arguments.own { " --own" } else { "" };
            let help = format!(
                "run `watershed reproduce {}{own} --write` to update it",
                reproduced.artifact.name
            );
            session
                .report_without_span(&[Diagnostic::new(codes::RESULTS_DIFFER, message).help(help)]);
        }
    }
}

fn write_below(path: &Path, text: &str, session: &mut Session) {
    if let Some(parent) = path.parent()
        && let Err(error) = files::create_directory(parent)
    {
        let message = format!("cannot write `{}`: {error}", path.display());
        session.report_without_span(&[Diagnostic::new(codes::CANNOT_WRITE, message)]);
        return;
    }
    session.write_file(path, text);
}
