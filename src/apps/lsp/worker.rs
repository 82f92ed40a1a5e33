//! Reads and analyzes a program in a process of its own.
//!
//! Unlike a thread, a process can be ended at any time, so no input can exhaust the server's memory
//! or keep it from answering. The server writes an [`AnalysisRequest`] to the process, and reads an
//! [`AnalysisSummary`].

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use watershed::codes;
use watershed::editor::{Description, describe};
use watershed::syntax::child::{self, EndedProcess};
use watershed::syntax::diagnostic::Diagnostic;
use watershed::syntax::load::SourceInput;

/// The maximum number of diagnostics of a program.
const MAX_DIAGNOSTICS: usize = 1_000;

/// The exit code of a command that has reached a limit.
const INCONCLUSIVE: i32 = 3;

/// How to start the process that analyzes a program.
#[derive(Debug, Clone)]
pub struct AnalysisWorker {
    /// The `watershed` command.
    pub executable: PathBuf,
    /// The maximum time.
    pub timeout: Duration,
    /// The maximum memory in bytes.
    pub max_memory: usize,
}

/// A program to analyze.
#[derive(Debug, Serialize, Deserialize)]
pub struct AnalysisRequest {
    /// The name of the first file.
    pub root: String,
    /// The texts of the open files, by name.
    pub texts: BTreeMap<String, String>,
}

/// What the editor shows about a program.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct AnalysisSummary {
    /// The name of each file of the program, and its text unless the request has it.
    pub files: Vec<(String, Option<String>)>,
    /// What the analysis says about each relation, in Markdown. `None` if there are errors.
    pub relations: Option<BTreeMap<String, String>>,
    /// The errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
}

impl AnalysisWorker {
    /// Analyzes a program within the limits.
    ///
    /// # Errors
    /// Returns a diagnostic if the process ends without a result.
    pub fn analyze(&self, request: &AnalysisRequest) -> Result<AnalysisSummary, Box<Diagnostic>> {
        let (seconds, mebibytes) = (self.timeout.as_secs_f64(), self.max_memory >> 20);
        let (why, help) = match self.run(request) {
            Ok(ended) if ended.status.code() == Some(INCONCLUSIVE) => (
                format!("it needs more than {seconds} s of time or {mebibytes} MiB of memory"),
                "make the program smaller, or start `watershed lsp` with a larger `--timeout` or \
                 `--max-memory`",
            ),
            Ok(ended) => match serde_json::from_str(&ended.output) {
                Ok(summary) => return Ok(summary),
                Err(_) => (
                    format!("the analysis ended without a result ({})", ended.status),
                    "run `watershed classify` on the file to see why",
                ),
            },
            Err(error) => {
                (format!("cannot start `watershed`: {error}"), "restart the language server")
            }
        };

        tracing::info!(root = request.root, reason = why, "giving up on the analysis");
        Err(Box::new(
            Diagnostic::new(codes::EDITOR_LIMIT, format!("cannot analyze this program: {why}"))
                .help(help),
        ))
    }

    fn run(&self, request: &AnalysisRequest) -> io::Result<EndedProcess> {
        let mut command = Command::new(&self.executable);
        command.args(["lsp", "--analyze"]);
        command.args(["--timeout", &self.timeout.as_secs_f64().to_string()]);
        command.args(["--max-memory", &self.max_memory.to_string()]);
        // The process enforces its own limits.
        child::run(&mut command, &serde_json::to_vec(request)?, || false)
    }
}

/// Answers the [`AnalysisRequest`] in `input` with the text of an [`AnalysisSummary`]. The process
/// that [`AnalysisWorker`] starts does this.
///
/// # Errors
/// Returns an error if `input` is not a request.
pub fn answer(input: &mut dyn io::Read) -> io::Result<String> {
    let request: AnalysisRequest = serde_json::from_str(&io::read_to_string(input)?)?;
    Ok(serde_json::to_string(&summarize(&request))?)
}

fn summarize(AnalysisRequest { root, texts }: &AnalysisRequest) -> AnalysisSummary {
    let first = match texts.get(root) {
        Some(text) => SourceInput::Text { name: root.clone(), text: text.clone() },
        None => SourceInput::Path(root.into()),
    };
    let edited = texts.iter().filter(|(name, _)| *name != root);
    let edited =
        edited.map(|(name, text)| SourceInput::Edited { path: name.into(), text: text.clone() });
    let inputs: Vec<SourceInput> = std::iter::once(first).chain(edited).collect();
    let Description { sources, relations, diagnostics } = describe(&inputs);

    let files = sources.files().map(|(_, file)| {
        let name = crate::program::normalize(file.name.as_ref());
        let text = if texts.contains_key(&name) { None } else { Some(file.text.clone()) };
        (name, text)
    });
    // Errors come first, so that warnings cannot crowd them out.
    let (errors, warnings): (Vec<_>, Vec<_>) =
        diagnostics.into_iter().partition(Diagnostic::is_error);
    AnalysisSummary {
        files: files.collect(),
        relations,
        diagnostics: errors.into_iter().chain(warnings).take(MAX_DIAGNOSTICS).collect(),
    }
}
