//! `reproduce`: published results of papers compared with the results of this executable.
//!
//! An *artifact* is a folder with the results of one paper. Each of its *rows* has a command and
//! the result that the command should give.

pub use reproduce::json::ReproduceObject;

use super::{Answered, Command};
use crate::codes;
use crate::session::{Budget, Conclusion, Format, Session, Verbosity};
use dedalus::diagnostic::Diagnostic;
use dedalus::diagnostic::typos::nearest;
use dedalus::source::SourceMap;
use dedalus::{escape, files};
use questions::json::{DiagnosticObject, Statistics};
use questions::report::{Answer, Exit};
use questions::{Error, Settings};
use render::document::Document;
use render::terminal;
use reproduce::reproduced::ArtifactResults;
use reproduce::{
    Artifact, ArtifactVerdict, Executable, Unfinished, artifact_file_name, find_artifacts,
    read_artifact, run_figure, run_rows, view,
};
use std::io::{self, Write as _};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;
use syntax::load::{SourceInput, read_text};

/// Compares published results with those of a `watershed` command. This needs no program.
#[derive(Debug, Clone, Default)]
pub struct Reproduce {
    /// The command that runs the rows. The default is `watershed`.
    pub executable: Option<PathBuf>,
    /// The artifacts and the programs that they run, each with its path in the source code.
    pub embedded: &'static [(&'static str, &'static [u8])],
    /// The names of the artifacts. If there are none, all are reproduced.
    pub names: Vec<String>,
    /// The directory with a folder for each artifact. The default is `./paper-artifacts`, or else
    /// the embedded ones.
    pub artifacts: Option<PathBuf>,
    /// A clone of the authors' repository, whose own programs are to run.
    pub programs: Option<PathBuf>,
    /// Whether to check our own expectations too, which no paper states.
    pub own: bool,
    /// Whether only to list the artifacts.
    pub list: bool,
    /// Whether to update `results.md` and the figures of each artifact.
    pub write: bool,
}

/// The commands that a row may run: those that print a JSON object, except `reproduce`.
pub const ROW_COMMANDS: &[&str] = &[
    "check",
    "prove",
    "explore",
    "faults",
    "coordinate",
    "reclaim",
    "equiv",
    "drive",
    "conform",
    "flow",
    "classify",
    "run",
    "replay",
    "test",
    "explain",
];

/// Those of them that have the option `--threads`.
pub const THREADED_COMMANDS: &[&str] =
    &["check", "prove", "explore", "faults", "coordinate", "reclaim", "equiv", "flow", "test"];

/// The directory of the artifacts in the source code.
const DIRECTORY: &str = "./paper-artifacts";

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(120);
const DEFAULT_THREADS: usize = 2;

impl Command for Reproduce {
    type Details = ReproduceObject;

    fn name(&self) -> &'static str {
        "reproduce"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        // The limits are for each row.
        session.set_deadline(None);
        let needs_real_directory = self.artifacts.is_some() || self.write;
        let embedded = self.embedded;
        let uses_embedded =
            !needs_real_directory && !Path::new(DIRECTORY).exists() && !embedded.is_empty();
        let unpacked =
            if uses_embedded { Some(unpack(embedded).map_err(cannot_unpack)?) } else { None };
        let directory = match &unpacked {
            Some(temporary) => temporary.path().join(DIRECTORY),
            None => self.artifacts.clone().unwrap_or(DIRECTORY.into()),
        };
        let names = select_artifacts(&directory, &self)?;

        let mut sources = SourceMap::new();
        let artifacts = load(&directory, &names, &self, &mut sources)?;
        if self.list {
            let text = escape::terminal(&list(&artifacts));
            return Ok(session.conclude_with_text(
                ReproduceObject::listed(&artifacts),
                text,
                Exit::Yes,
            ));
        }

        let executable = Executable {
            file: self.executable.as_deref().unwrap_or(Path::new("watershed")),
            threaded_commands: THREADED_COMMANDS,
            timeout: settings.limits.timeout.unwrap_or(DEFAULT_TIMEOUT),
            parallelism: settings.limits.threads.map_or(DEFAULT_THREADS, NonZeroUsize::get),
            collects_evidence: session.request.format == Format::Html,
            interrupted: &budget.interrupted,
        };
        // Neither a clone of the authors' programs nor the unpacked artifacts have files to update.
        let has_generated_files = self.programs.is_none() && unpacked.is_none();
        reproduce_all(artifacts, &self, &executable, has_generated_files, session)
            .map_err(|error| Error::new(&sources, [*error]))
    }
}

/// Runs the artifacts in turn, prints the results of each as soon as they are known, and then
/// prints a summary. Fails at the first artifact with a row that cannot be run.
fn reproduce_all(
    artifacts: Vec<Artifact>,
    options: &Reproduce,
    executable: &Executable<'_>,
    has_generated_files: bool,
    session: &Session,
) -> Result<Conclusion<ReproduceObject>, Box<Diagnostic>> {
    let format = session.request.format;
    let is_verbose = session.request.is_verbose();
    let is_streamed = format == Format::Text
        && session.request.output_file.is_none()
        && !session.request.wants_report;

    let mut results = Vec::new();
    let mut is_interrupted = false;
    for artifact in artifacts {
        let judged = run_rows(&artifact, executable, |row| options.own || row.is_published());
        let judged = match judged {
            Ok(judged) => judged,
            Err(Unfinished::Refused(error)) => return Err(error),
            Err(Unfinished::Interrupted) => {
                is_interrupted = true;
                break;
            }
        };
        let reproduced = ArtifactResults { artifact, results: judged };
        if reproduced.rows().next().is_none() {
            continue;
        }

        if is_streamed && session.request.verbosity > Verbosity::Quiet {
            let part = view::artifact(&reproduced, is_verbose);
            let shows_verbose_parts = false;
            let text = terminal::parts(&[part], session.request.style, shows_verbose_parts);
            let is_printed = session.print(&escape::terminal(&text), Exit::Yes) == Exit::Yes;
            if !is_printed {
                return Ok(Conclusion { exit: Exit::Invalid, report: None });
            }
        }
        if has_generated_files {
            sync_generated_files(&reproduced, options, executable, session);
        }
        results.push(reproduced);

        if executable.interrupted.load(Ordering::Relaxed) {
            is_interrupted = true;
            break;
        }
    }

    let exit = if is_interrupted {
        Exit::Interrupted
    } else {
        exit_code(&results, &session.diagnostics())
    };
    Ok(session.conclude(&ReproduceAnswer { results, exit, format, is_streamed, is_verbose }))
}

fn exit_code(results: &[ArtifactResults], diagnostics: &[DiagnosticObject]) -> Exit {
    let is_reported =
        |code: codes::Code| diagnostics.iter().any(|diagnostic| diagnostic.code == code.0);
    if is_reported(codes::CANNOT_WRITE) {
        return Exit::Invalid;
    }
    match view::verdict(results) {
        // This comes first, because a row that disagrees may be why a chart cannot be drawn.
        ArtifactVerdict::Disagree => Exit::No,
        _ if is_reported(reproduce::codes::NO_PICTURE) => Exit::Invalid,
        ArtifactVerdict::Agree | ArtifactVerdict::Mixed => Exit::Yes,
        ArtifactVerdict::NotYet => Exit::Inconclusive,
    }
}

struct ReproduceAnswer {
    results: Vec<ArtifactResults>,
    exit: Exit,
    format: Format,
    /// Whether the table of each artifact has been printed already.
    is_streamed: bool,
    is_verbose: bool,
}

impl Answer for ReproduceAnswer {
    type Details = ReproduceObject;

    fn exit(&self) -> Exit {
        self.exit
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let is_interrupted = self.exit == Exit::Interrupted;
        if self.format == Format::Html {
            return view::page(&self.results, is_interrupted, self.is_verbose);
        }
        let mut document = view::summary(&self.results, is_interrupted);
        if !self.is_streamed {
            let table = |reproduced| view::artifact(reproduced, self.is_verbose);
            document.parts.extend(self.results.iter().map(table));
        }
        document
    }

    fn details(&self) -> ReproduceObject {
        ReproduceObject::new(&self.results, self.exit == Exit::Interrupted)
    }
}

/// Writes the embedded artifacts to a directory that is deleted when it is dropped.
fn unpack(embedded: &[(&str, &[u8])]) -> io::Result<tempfile::TempDir> {
    tracing::info!("using the embedded artifacts, because there is no {DIRECTORY}");
    let directory = tempfile::tempdir()?;
    for (name, bytes) in embedded {
        let path = directory.path().join(name);
        if let Some(parent) = path.parent() {
            files::create_directory(parent)?;
        }
        files::replace(&path, |file| file.write_all(bytes))?;
    }
    Ok(directory)
}

fn cannot_unpack(error: io::Error) -> Diagnostic {
    Diagnostic::new(codes::CANNOT_WRITE, format!("cannot unpack the artifacts: {error}"))
        .help("set `TMPDIR` to a directory that you can write to")
}

/// Returns the names of the requested artifacts, sorted and without duplicates.
fn select_artifacts(actual_directory: &Path, options: &Reproduce) -> Result<Vec<String>, Error> {
    // Messages never name the temporary directory of the embedded artifacts.
    let directory = options.artifacts.as_deref().unwrap_or(Path::new(DIRECTORY)).display();
    let file = artifact_file_name(options.programs.as_deref());
    let known = find_artifacts(actual_directory, file).map_err(|error| {
        no_artifacts(format!("cannot read the artifact directory `{directory}`: {error}"))
    })?;
    if known.is_empty() {
        let message =
            format!("`{directory}` has no artifacts: none of its folders contains `{file}`");
        return Err(no_artifacts(message).into());
    }
    if options.names.is_empty() {
        return Ok(known);
    }

    let qualifier = if options.programs.is_some() { " with programs of its authors" } else { "" };
    let mut errors = Vec::new();
    for name in options.names.iter().filter(|name| !known.contains(name)) {
        let message = format!("there is no artifact `{name}`{qualifier}");
        errors.push(
            Diagnostic::new(reproduce::codes::UNKNOWN_ARTIFACT, message)
                .help(suggest(name, &known)),
        );
    }
    Error::if_any(errors)?;
    Ok(known.into_iter().filter(|name| options.names.contains(name)).collect())
}

/// Returns the help for a misspelled or abbreviated name.
fn suggest(name: &str, known: &[String]) -> String {
    let correction = nearest(name, known.iter().map(String::as_str));
    let completion = known.iter().map(String::as_str).find(|known| known.starts_with(name));
    match correction.or(completion) {
        Some(suggestion) => format!("did you mean `{suggestion}`?"),
        None => format!("expected one of: {}; for others, use `--artifacts DIR`", known.join(", ")),
    }
}

fn no_artifacts(message: String) -> Diagnostic {
    Diagnostic::new(reproduce::codes::NO_ARTIFACTS, message)
        .help("after `--artifacts`, name the directory that has a folder for each artifact")
}

/// Reads the artifacts. If one of them has errors, returns the errors of all.
fn load(
    directory: &Path,
    names: &[String],
    options: &Reproduce,
    sources: &mut SourceMap,
) -> Result<Vec<Artifact>, Error> {
    let mut artifacts = Vec::new();
    let mut errors = Vec::new();
    for name in names {
        match read_artifact(directory, name, options.programs.as_deref(), ROW_COMMANDS, sources) {
            Ok(artifact) => artifacts.push(artifact),
            Err(diagnostics) => errors.extend(diagnostics),
        }
    }
    if errors.is_empty() { Ok(artifacts) } else { Err(Error::new(sources, errors)) }
}

fn list(artifacts: &[Artifact]) -> String {
    let width = artifacts.iter().map(|artifact| artifact.name.len()).max().unwrap_or(0);
    let line = |artifact: &Artifact| {
        let published = artifact.count_published();
        let own = artifact.rows.iter().filter(|row| !row.is_published()).count();
        format!(
            "{:<width$}  {published:>3} results  {own:>3} own  {}\n",
            artifact.name, artifact.paper
        )
    };
    artifacts.iter().map(line).collect()
}

/// Updates `results.md` and the figures with `--write`, and otherwise warns if they are out of
/// date. Does nothing after an interruption.
fn sync_generated_files(
    reproduced: &ArtifactResults,
    options: &Reproduce,
    executable: &Executable<'_>,
    session: &Session,
) {
    let folder = &reproduced.artifact.folder;
    let mut generated = reproduced.files();
    for figure in &reproduced.artifact.figures {
        generated.push((figure.file.as_str(), run_figure(folder, &figure.command, executable)));
    }
    if executable.interrupted.load(Ordering::Relaxed) {
        return;
    }

    for (file, result) in &generated {
        if let Err(reason) = result {
            let message = format!("cannot draw `{}`: {reason}", folder.join(file).display());
            session.report_without_span(&[Diagnostic::new(reproduce::codes::NO_PICTURE, message)]);
        }
    }

    for (file, result) in generated {
        let Ok(text) = result else { continue };
        let path = folder.join(file);
        let is_current =
            read_text(&SourceInput::Path(path.clone())).is_ok_and(|(_, saved)| saved == text);
        if is_current {
            continue;
        }
        if options.write {
            write_creating_directory(&path, &text, session);
        } else {
            session.report_without_span(&[out_of_date(&path, &reproduced.artifact, options)]);
        }
    }
}

fn out_of_date(path: &Path, artifact: &Artifact, options: &Reproduce) -> Diagnostic {
    let own = if options.own { " --own" } else { "" };
    let directory = options.artifacts.as_ref().map_or(String::new(), |directory| {
        format!(" --artifacts {}", escape::shell(&directory.to_string_lossy()))
    });
    let state = if path.exists() { "out of date" } else { "missing" };
    let command = format!("watershed reproduce {}{directory}{own} --write", artifact.name);
    Diagnostic::new(reproduce::codes::RESULTS_DIFFER, format!("`{}` is {state}", path.display()))
        .help(format!("run `{command}` to update it"))
}

fn write_creating_directory(path: &Path, text: &str, session: &Session) {
    if let Some(parent) = path.parent()
        && let Err(error) = files::create_directory(parent)
    {
        let message = format!("cannot write `{}`: {error}", path.display());
        session.report_without_span(&[Diagnostic::new(codes::CANNOT_WRITE, message)]);
        return;
    }
    session.write_file(path, text);
}
