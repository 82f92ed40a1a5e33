//! Finds the programs of the open files and has them analyzed, on a thread of its own.
//!
//! An open file is a program, unless another program includes it. We look for including files in
//! the directory of the file and in the directories above it, up to the folder that is open in the
//! editor. The *root* of a program is its outermost including file. If there are several candidates
//! in a directory, open files come first, and then the alphabet decides.

use crate::document::{MAX_PARSED_BYTES, TextDocument};
use crate::worker::{AnalysisRequest, AnalysisSummary, AnalysisWorker};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use watershed::syntax::diagnostic::Diagnostic;
use watershed::syntax::load::{SourceInput, read_text};
use watershed::syntax::source::FileId;
use watershed::syntax::{escape, files};

/// The open files, by name.
pub(crate) type Documents = BTreeMap<String, Arc<TextDocument>>;

/// A program with its files.
#[derive(Debug, Default)]
pub(crate) struct AnalyzedProgram {
    /// The files, indexed by [`FileId`]. The program starts with the first.
    pub files: Vec<Arc<TextDocument>>,
    /// What the analysis says about each relation, in Markdown. `None` if there are errors.
    pub relations: Option<BTreeMap<String, String>>,
    /// All errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
}

impl AnalyzedProgram {
    /// Reads and analyzes the program that starts with the file `root`. `members` are its open
    /// files.
    fn new<'a>(
        root: &'a str,
        members: impl Iterator<Item = &'a str>,
        documents: &Documents,
        worker: &AnalysisWorker,
    ) -> AnalyzedProgram {
        let texts = documents
            .iter()
            .map(|(name, document)| (name.clone(), document.file().text.clone()))
            .collect();
        let summary = worker.analyze(&AnalysisRequest { root: root.to_string(), texts });
        let AnalysisSummary { files, relations, diagnostics } = summary.unwrap_or_else(|failure| {
            // Without an analysis, the only known files are the root and the open ones.
            let files = std::iter::once(root).chain(members.filter(|name| *name != root));
            let files = files.map(|name| (name.to_string(), None)).collect();
            AnalysisSummary { files, relations: None, diagnostics: vec![*failure] }
        });

        let files = files.into_iter().map(|(name, text)| match documents.get(&name) {
            Some(open) => open.clone(),
            None => {
                Arc::new(TextDocument::new(&name, escape::uri(&name), text.unwrap_or_default()))
            }
        });
        AnalyzedProgram { files: files.collect(), relations, diagnostics }
    }

    /// Returns the file with this identifier.
    pub(crate) fn file(&self, id: FileId) -> &Arc<TextDocument> {
        &self.files[id]
    }

    /// Returns whether all texts are those of the open files.
    fn is_current(&self, documents: &Documents) -> bool {
        let revision = |name: &String| documents.get(name).and_then(|document| document.revision);
        self.files.iter().all(|file| file.revision == revision(&file.file().name))
    }
}

/// Returns a path without `.` and `..`, as the editor names it.
pub(crate) fn normalize(path: &Path) -> String {
    let mut normalized = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => {
                normalized.pop();
            }
            Component::CurDir => {}
            other => normalized.push(other),
        }
    }
    normalized.display().to_string()
}

/// What is known about the open files.
#[derive(Debug, Clone, Default)]
pub(crate) struct WorkspaceAnalysis {
    /// How many changes were taken into account.
    pub revision: u64,
    /// The first file of the program to which each open file belongs.
    pub roots: BTreeMap<String, String>,
    /// The programs, by their first file.
    pub programs: BTreeMap<String, Arc<AnalyzedProgram>>,
}

impl WorkspaceAnalysis {
    /// Catches up with the texts of a job. Programs that have not changed keep their analysis.
    fn update(&mut self, job: &AnalysisJob, folders: &[String], worker: &AnalysisWorker) {
        let documents = &job.documents;
        let has_same_files = self.roots.keys().eq(documents.keys());
        if job.disk_changed || !has_same_files {
            self.roots = roots(documents, folders);
        }

        let previous = std::mem::take(&mut self.programs);
        for root in self.roots.values().collect::<BTreeSet<_>>() {
            let program = match previous.get(root) {
                Some(program) if !job.disk_changed && program.is_current(documents) => {
                    program.clone()
                }
                _ => {
                    let members = self.roots.keys().filter(|name| self.roots[*name] == *root);
                    Arc::new(AnalyzedProgram::new(
                        root,
                        members.map(String::as_str),
                        documents,
                        worker,
                    ))
                }
            };
            self.programs.insert(root.clone(), program);
        }
        self.revision = job.revision;
    }

    /// Returns the program to which an open file belongs.
    pub(crate) fn program(&self, name: &str) -> Option<&Arc<AnalyzedProgram>> {
        self.programs.get(self.roots.get(name)?)
    }
}

/// Open files to analyze.
#[derive(Debug)]
pub(crate) struct AnalysisJob {
    /// How many changes led to these texts.
    pub revision: u64,
    /// The open files.
    pub documents: Documents,
    /// Whether files on disk may have changed since the last job.
    pub disk_changed: bool,
}

/// Analyzes the texts of each job. If several jobs arrive during an analysis, only the latest is
/// analyzed next.
///
/// `folders` are the folders that are open in the editor. `finish` gets the result of each job.
pub(crate) fn analyze(
    jobs: &Receiver<AnalysisJob>,
    folders: &[String],
    worker: &AnalysisWorker,
    finish: impl Fn(WorkspaceAnalysis),
) {
    let mut analyzed = WorkspaceAnalysis::default();
    while let Ok(mut job) = jobs.recv() {
        while let Ok(next) = jobs.try_recv() {
            job = AnalysisJob { disk_changed: job.disk_changed || next.disk_changed, ..next };
        }
        analyzed.update(&job, folders, worker);
        finish(analyzed.clone());
    }
}

/// Returns the first file of the program to which each open file belongs.
fn roots(documents: &Documents, folders: &[String]) -> BTreeMap<String, String> {
    let mut finder = RootFinder { documents, folders, by_directory: BTreeMap::new() };
    documents.keys().map(|name| (name.clone(), finder.root(name))).collect()
}

/// A file, with the names of the files that it includes.
struct Includer {
    name: String,
    included: Vec<String>,
}

/// Follows `include` items backwards, reading each directory at most once.
struct RootFinder<'a> {
    documents: &'a Documents,
    folders: &'a [String],
    /// The files in each directory that include others. Open files come first.
    by_directory: BTreeMap<PathBuf, Vec<Includer>>,
}

impl RootFinder<'_> {
    fn root(&mut self, name: &str) -> String {
        let mut root = name.to_string();
        // Files can include each other in a cycle.
        let mut seen = BTreeSet::from([root.clone()]);
        while let Some(includer) = self.nearest_includer(&root)
            && seen.insert(includer.clone())
        {
            root = includer;
        }
        root
    }

    fn nearest_includer(&mut self, name: &str) -> Option<String> {
        self.directories(name).into_iter().find_map(|directory| self.includer(name, directory))
    }

    /// Returns the directories of programs that may include a file, innermost first.
    fn directories(&self, name: &str) -> Vec<PathBuf> {
        let mut ancestors = Path::new(name).ancestors().skip(1);
        let mut directories = Vec::new();
        // A text that was never saved has no absolute path.
        if let Some(parent) = ancestors.next()
            && parent.is_absolute()
        {
            directories.push(parent.to_path_buf());
        }
        let is_in_workspace =
            |directory: &&Path| self.folders.iter().any(|folder| directory.starts_with(folder));
        directories.extend(ancestors.take_while(is_in_workspace).map(Path::to_path_buf));
        directories
    }

    /// Returns the first file of a directory that includes the file `name`.
    fn includer(&mut self, name: &str, directory: PathBuf) -> Option<String> {
        let includers = self
            .by_directory
            .entry(directory)
            .or_insert_with_key(|directory| includers_in(directory, self.documents));
        let includer =
            includers.iter().find(|file| file.included.iter().any(|included| included == name))?;
        Some(includer.name.clone())
    }
}

/// Returns the files of a directory that include others, the open ones first.
fn includers_in(directory: &Path, documents: &Documents) -> Vec<Includer> {
    let paths = files::entries(directory).unwrap_or_default();
    let (open, closed): (Vec<_>, Vec<_>) = paths
        .iter()
        .filter(|path| path.extension().is_some_and(|extension| extension == "ded"))
        .filter_map(|path| read_includer(path, documents))
        .partition(|file| documents.contains_key(&file.name));
    open.into_iter().chain(closed).collect()
}

/// Returns `None` if the file includes nothing, is too large, or cannot be read.
fn read_includer(path: &Path, documents: &Documents) -> Option<Includer> {
    let name = path.display().to_string();
    let document = if let Some(open) = documents.get(&name) {
        open.clone()
    } else {
        let metadata = files::metadata(path).ok()?;
        if !metadata.is_file() || metadata.len() > MAX_PARSED_BYTES as u64 {
            return None;
        }
        let (_, text) = read_text(&SourceInput::Path(path.to_path_buf())).ok()?;
        // Most files include nothing, so they need not be parsed.
        if !text.contains("include") {
            return None;
        }
        Arc::new(TextDocument::new(&name, String::new(), text))
    };

    let includes = &document.syntax().includes;
    if includes.is_empty() {
        return None;
    }
    let directory = files::directory_of(path);
    let included = includes.iter().map(|(_, file)| normalize(&directory.join(file))).collect();
    Some(Includer { name, included })
}
