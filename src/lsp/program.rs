//! Finds the programs of the open files and has them analyzed, on a thread of its own.
//!
//! An open file is a program, unless another program includes it. Such programs are searched in the
//! directory of the file and in the directories above it, up to the folder that is open in the
//! editor. If there are several, open files come first, and then the alphabet decides.

use crate::document::{Document, MAX_PARSED_BYTES};
use crate::worker::{Request, Summary, Worker};
use dedalus::diagnostic::Diagnostic;
use dedalus::source::FileId;
use dedalus::syntax::load::{Input, read_text};
use dedalus::{escape, files};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::Receiver;

/// The open files, by name.
pub type Documents = BTreeMap<String, Arc<Document>>;

/// A program with its files.
#[derive(Debug, Default)]
pub struct Program {
    /// The files, indexed by [`FileId`]. The program starts with the first.
    pub files: Vec<Arc<Document>>,
    /// What the analysis says about each relation, in Markdown. `None` if there are errors.
    pub relations: Option<BTreeMap<String, String>>,
    /// All errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
}

impl Program {
    /// Reads and analyzes the program that starts with the file `root`. `members` are its open
    /// files.
    fn new<'a>(
        root: &'a str,
        members: impl Iterator<Item = &'a str>,
        documents: &Documents,
        worker: &Worker,
    ) -> Program {
        let texts = documents
            .iter()
            .map(|(name, document)| (name.clone(), document.file().text.clone()))
            .collect();
        let summary = worker.analyze(&Request { root: root.to_string(), texts });
        let Summary { files, relations, diagnostics } = summary.unwrap_or_else(|failure| {
            let files = std::iter::once(root).chain(members.filter(|name| *name != root));
            let files = files.map(|name| (name.to_string(), None)).collect();
            Summary { files, relations: None, diagnostics: vec![*failure] }
        });
        let files = files.into_iter().map(|(name, text)| {
            let new =
                || Arc::new(Document::new(&name, escape::uri(&name), 0, text.unwrap_or_default()));
            documents.get(&name).cloned().unwrap_or_else(new)
        });
        Program { files: files.collect(), relations, diagnostics }
    }

    /// Returns the file with this identifier.
    pub fn file(&self, id: FileId) -> &Arc<Document> {
        &self.files[id.0 as usize]
    }

    /// Returns whether all texts are those of the open files.
    fn is_current(&self, documents: &Documents) -> bool {
        let revision = |name: &String| documents.get(name).map_or(0, |document| document.revision);
        self.files.iter().all(|file| file.revision == revision(&file.file().name))
    }
}

/// Returns a path without `.` and `..`, as the editor names it.
pub fn plain(path: &Path) -> String {
    let mut plain = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(plain.pop()),
            Component::CurDir => {}
            other => plain.push(other),
        }
    }
    plain.display().to_string()
}

/// What is known about the open files.
#[derive(Debug, Clone, Default)]
pub struct Analyzed {
    /// How many changes were taken into account.
    pub revision: u64,
    /// The first file of the program to which each open file belongs.
    pub roots: BTreeMap<String, String>,
    /// The programs, by their first file.
    pub programs: BTreeMap<String, Arc<Program>>,
}

impl Analyzed {
    /// Returns the program to which an open file belongs.
    pub fn program(&self, name: &str) -> Option<&Arc<Program>> {
        self.programs.get(self.roots.get(name)?)
    }
}

/// Open files to analyze.
#[derive(Debug)]
pub struct Job {
    /// How many changes led to these texts.
    pub revision: u64,
    /// The open files.
    pub documents: Documents,
    /// Whether other files may have changed since the last job.
    pub refresh: bool,
}

/// Analyzes the texts of each job. If jobs come faster than that, only the last one counts.
///
/// `folders` are the folders that are open in the editor. `finish` gets the result of each job.
pub fn analyze(
    jobs: &Receiver<Job>,
    folders: &[String],
    worker: &Worker,
    finish: impl Fn(Analyzed),
) {
    let mut analyzed = Analyzed::default();
    while let Ok(mut job) = jobs.recv() {
        while let Ok(next) = jobs.try_recv() {
            job = Job { refresh: job.refresh || next.refresh, ..next };
        }
        let documents = &job.documents;
        if job.refresh || !analyzed.roots.keys().eq(documents.keys()) {
            analyzed.roots = roots(documents, folders);
        }
        let before = std::mem::take(&mut analyzed.programs);
        for root in analyzed.roots.values().collect::<BTreeSet<_>>() {
            let known =
                before.get(root).filter(|program| !job.refresh && program.is_current(documents));
            let members = analyzed
                .roots
                .iter()
                .filter(|(_, own)| *own == root)
                .map(|(name, _)| name.as_str());
            let new = || Program::new(root, members, documents, worker);
            analyzed
                .programs
                .insert(root.clone(), known.cloned().unwrap_or_else(|| Arc::new(new())));
        }
        analyzed.revision = job.revision;
        finish(analyzed.clone());
    }
}

/// Returns the first file of the program to which each open file belongs.
fn roots(documents: &Documents, folders: &[String]) -> BTreeMap<String, String> {
    let mut includes = Includes { documents, folders, known: BTreeMap::new() };
    documents.keys().map(|name| (name.clone(), includes.root(name))).collect()
}

struct Includes<'a> {
    documents: &'a Documents,
    folders: &'a [String],
    /// The files in each directory, with the files that they include. Open files come first.
    known: BTreeMap<PathBuf, Vec<(String, Vec<String>)>>,
}

impl Includes<'_> {
    fn root(&mut self, name: &str) -> String {
        let mut root = name.to_string();
        let mut seen = BTreeSet::new();
        // Files can include each other in a cycle.
        while seen.insert(root.clone()) {
            let directories: Vec<PathBuf> = self.directories(&root);
            let including =
                directories.into_iter().find_map(|directory| self.including(&root, directory));
            match including {
                Some(including) if !seen.contains(&including) => root = including,
                _ => break,
            }
        }
        root
    }

    /// Returns the directories of programs that may include a file.
    fn directories(&self, name: &str) -> Vec<PathBuf> {
        let above = Path::new(name).ancestors().skip(1);
        let is_open =
            |directory: &&Path| self.folders.iter().any(|folder| directory.starts_with(folder));
        let first = above.clone().take(1).filter(|directory| directory.is_absolute());
        first.chain(above.skip(1).take_while(is_open)).map(Path::to_path_buf).collect()
    }

    /// Returns the first file of a directory that includes a file.
    fn including(&mut self, name: &str, directory: PathBuf) -> Option<String> {
        let documents = self.documents;
        let files = self.known.entry(directory).or_insert_with_key(|directory| {
            let paths = files::entries(directory).unwrap_or_default();
            let programs =
                paths.iter().filter(|path| path.extension().is_some_and(|end| end == "ded"));
            let mut files: Vec<_> = programs.filter_map(|path| included(path, documents)).collect();
            files.sort_by_key(|(name, _)| !documents.contains_key(name));
            files
        });
        files
            .iter()
            .find(|(_, included)| included.iter().any(|one| one == name))
            .map(|(name, _)| name.clone())
    }
}

/// Returns the name of a file, and those of the files that it includes. Returns `None` if there are
/// none.
fn included(path: &Path, documents: &Documents) -> Option<(String, Vec<String>)> {
    let name = path.display().to_string();
    let document = match documents.get(&name) {
        Some(document) => document.clone(),
        None if !files::metadata(path)
            .is_ok_and(|file| file.is_file() && file.len() <= MAX_PARSED_BYTES as u64) =>
        {
            return None;
        }
        None => {
            let (_, text) = read_text(&Input::Path(path.to_path_buf())).ok()?;
            // Most files include nothing, so they need not be parsed.
            text.contains("include")
                .then(|| Arc::new(Document::new(&name, String::new(), 0, text)))?
        }
    };
    let directory = files::directory_of(path);
    let names =
        document.syntax().includes.iter().map(|(_, included)| plain(&directory.join(included)));
    let names: Vec<String> = names.collect();
    (!names.is_empty()).then_some((name, names))
}
