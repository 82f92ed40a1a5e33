//! Loads a program: reads and parses its files and the files that they include, each file once.
//!
//! Files are identified by their canonical paths. So cycles of includes end, and a file that is
//! named twice is read once. An include is looked up in the directory of the file that names it,
//! then in the directory of the first file (semantics §1, §5). The [`ready_made`] files are built
//! into the binary, so their names are not looked up.
//!
//! An included file must be a regular file below the directory of the first file or below an
//! [`SourceInput::Includes`], or a `.ded` file below the current directory. So a program from
//! someone else cannot read other files of the user.

mod access;

use super::ast::{Ast, ItemKind, StringLiteral};
use super::lexer::clip;
use super::print::print;
use super::{allow, parser, ready_made, singletons};
use crate::diagnostic::{Diagnostic, any_fatal, codes};
use crate::files;
use crate::source::{FileId, SourceMap};
pub use access::{MAX_FILE_BYTES, ReadableDirectories};
use access::{ReadError, copy_text, read_all, read_path};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::{Component, Path, PathBuf};

/// An input of a program, as given on the command line or by the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SourceInput {
    /// A file to read.
    Path(PathBuf),
    /// Standard input, read to its end. It is read only once, even if it is given several times.
    Stdin,
    /// A text that is already in memory.
    ///
    /// If `name` is the path of a file, the text replaces that file. Includes are looked up in its
    /// directory, and an include of the file itself is not read from disk.
    Text {
        /// The name to use in messages.
        name: String,
        /// The program text.
        text: String,
    },
    /// A directory whose files the program may include (`--include`).
    Includes(PathBuf),
    /// An override of a `const` of the program, such as `n=5` (`--const`).
    Constant(String),
    /// The text of a file that is open in an editor. It replaces the file on disk if the program
    /// contains that file.
    Edited {
        /// The path of the file.
        path: PathBuf,
        /// The text in the editor.
        text: String,
    },
    /// A text that must not read any file, because it may come from anyone.
    Isolated {
        /// The name to use in messages.
        name: String,
        /// The program text.
        text: String,
        /// The names and texts of the only files that it can include.
        others: Vec<(String, String)>,
        /// The names of those among them that follow it on the command line.
        following: Vec<String>,
    },
}

impl SourceInput {
    /// Converts a file argument of the command line. `-` is standard input.
    pub fn from_argument(argument: impl Into<OsString>) -> Self {
        let argument = argument.into();
        if argument == "-" { SourceInput::Stdin } else { SourceInput::Path(argument.into()) }
    }

    /// Returns whether this is a `--const` for the constant with this name.
    pub fn sets_constant(&self, name: &str) -> bool {
        let SourceInput::Constant(text) = self else { return false };
        text.split_once('=').is_some_and(|(left, _)| left.trim() == name)
    }
}

/// The result of loading a program: its files, syntax trees and diagnostics.
#[derive(Debug, Clone, Default)]
pub struct LoadedSources {
    /// The texts of all files. Each input is followed by the files that it includes, directly or
    /// indirectly. Ready-made files come last.
    pub sources: SourceMap,
    /// The syntax tree of each file, indexed by [`FileId`].
    pub trees: Vec<Ast>,
    /// For each tree, the precedence of its `const` declarations.
    pub precedences: Vec<ConstPrecedence>,
    /// The texts of [`SourceInput::Constant`].
    pub overrides: Vec<String>,
    /// Problems with files and syntax.
    pub diagnostics: Vec<Diagnostic>,
}

/// The precedence of a file's `const` declarations, of which the greatest wins. It consists of the
/// index of the input and the depth of includes below it, so later inputs override earlier ones,
/// and a file overrides those that it includes.
pub type ConstPrecedence = (usize, Reverse<usize>);

/// The precedence of ready-made files, whose constants any other file can override.
const READY_MADE_PRECEDENCE: ConstPrecedence = (0, Reverse(usize::MAX));

impl LoadedSources {
    /// Returns the number of files that are not ready-made.
    pub fn user_file_count(&self) -> usize {
        self.precedences.iter().filter(|&&precedence| precedence != READY_MADE_PRECEDENCE).count()
    }

    /// Returns whether a file of the program could not be read. If so, errors about missing
    /// declarations may be spurious.
    pub fn has_unreadable_file(&self) -> bool {
        use codes::{
            CANNOT_READ, FILE_TOO_LARGE, INCLUDE_NOT_FOUND, INCLUDE_REFUSED, IS_DIRECTORY, NOT_UTF8,
        };
        let read_errors = [
            INCLUDE_NOT_FOUND,
            INCLUDE_REFUSED,
            CANNOT_READ,
            IS_DIRECTORY,
            NOT_UTF8,
            FILE_TOO_LARGE,
        ];
        self.diagnostics.iter().any(|diagnostic| read_errors.contains(&diagnostic.code))
    }

    /// Returns the formatted text of the first file, or `None` if there are errors.
    ///
    /// # Panics
    /// Panics if the formatted text has another meaning. This is an internal error, which is better
    /// than a damaged file.
    pub fn formatted(&self) -> Option<String> {
        if any_fatal(&self.diagnostics) {
            return None;
        }
        let tree = self.trees.first()?;
        let text = print(tree);

        // Check the round trip.
        let mut sources = SourceMap::new();
        let id = sources.add("", text.as_str());
        let (reparsed, diagnostics) = parser::parse(&sources, id);
        let is_same =
            !any_fatal(&diagnostics) && reparsed.without_spans() == tree.clone().without_spans();
        assert!(
            is_same,
            "internal error: formatting changes the meaning of {}",
            self.sources.file(FileId(0)).name
        );
        Some(text)
    }
}

/// Reads and parses `inputs` and the files that they include. Files that cannot be read
/// are reported and left out.
pub fn load(inputs: &[SourceInput]) -> LoadedSources {
    let mut loader = Loader::default();
    for input in inputs {
        loader.configure(input);
    }
    for (index, input) in inputs.iter().enumerate() {
        loader.add_input(input, index);
    }
    loader.loaded.diagnostics.extend(singletons::warnings(&loader.loaded.trees));
    loader.add_ready_made();
    loader.loaded
}

/// Reads and parses one input, but not the files that it includes.
pub fn load_alone(input: &SourceInput) -> LoadedSources {
    let mut loader = Loader::default();
    match read_text(input) {
        Ok((name, text)) => {
            loader.add_file(name, Path::new(""), text, top_level_precedence(0));
        }
        Err(error) => loader.loaded.diagnostics.push(*error),
    }
    loader.loaded
}

/// Makes later loads of `inputs` use the texts that an earlier one has read into `sources`, because
/// standard input can be read only once, and a file may be edited during a long check.
pub fn pin_sources(inputs: &mut Vec<SourceInput>, sources: &SourceMap) {
    for (_, file) in sources.files() {
        let text = file.text.clone();
        if file.name == "<stdin>"
            && let Some(stdin) = inputs.iter_mut().find(|input| **input == SourceInput::Stdin)
        {
            *stdin = SourceInput::Text { name: file.name.clone(), text };
        } else {
            inputs.push(SourceInput::Edited { path: file.name.clone().into(), text });
        }
    }
    inputs.retain(|input| *input != SourceInput::Stdin);
}

/// Reads one input and returns its name and its text. The text need not be a program.
///
/// # Errors
/// Returns a diagnostic if the input cannot be read.
pub fn read_text(input: &SourceInput) -> Result<(String, String), Box<Diagnostic>> {
    let (name, text) = match input {
        SourceInput::Stdin => ("<stdin>".to_string(), read_all(io::stdin().lock())),
        SourceInput::Text { name, text } | SourceInput::Isolated { name, text, .. } => {
            (name.clone(), copy_text(text))
        }
        SourceInput::Constant(text) => ("<const>".to_string(), copy_text(text)),
        SourceInput::Edited { path, text } => (path.display().to_string(), copy_text(text)),
        SourceInput::Path(path) | SourceInput::Includes(path) => {
            (path.display().to_string(), read_path(path))
        }
    };
    match text {
        Ok(text) => Ok((name, text)),
        Err(error) => Err(Box::new(error.diagnostic(&name, None))),
    }
}

#[derive(Default)]
struct Loader<'a> {
    loaded: LoadedSources,
    /// Canonical paths of the files that were read or replaced by [`SourceInput::Text`].
    seen: BTreeSet<PathBuf>,
    /// The texts of [`SourceInput::Edited`], by canonical path.
    edited: BTreeMap<PathBuf, &'a str>,
    /// The directory of the first input.
    first_directory: Option<PathBuf>,
    has_read_stdin: bool,
    readable: ReadableDirectories,
    /// The first include of each ready-made file, with the text of the file.
    ready_made: Vec<(StringLiteral, &'static str)>,
}

/// An include that is still to be read.
struct PendingInclude {
    include: StringLiteral,
    /// The directory of the file that contains the include.
    directory: PathBuf,
    precedence: ConstPrecedence,
}

/// The precedence of the input with this index, as opposed to the files that it includes.
fn top_level_precedence(index: usize) -> ConstPrecedence {
    (index, Reverse(0))
}

impl<'a> Loader<'a> {
    /// Records how an input affects the others, which may come before it.
    fn configure(&mut self, input: &'a SourceInput) {
        let existing_file = |path: &Path| files::canonicalize(path).ok();
        match input {
            SourceInput::Text { name, .. } => {
                // If the name is that of a file, the text replaces it, so the file counts as read.
                if let Some(path) = existing_file(Path::new(name)) {
                    self.seen.insert(path);
                }
            }
            SourceInput::Edited { path, text } => {
                if let Some(path) = existing_file(path) {
                    self.edited.insert(path, text);
                }
            }
            SourceInput::Includes(directory) => self.readable.allow(directory),
            SourceInput::Constant(text) => self.loaded.overrides.push(text.clone()),
            SourceInput::Path(_) | SourceInput::Stdin | SourceInput::Isolated { .. } => {}
        }
    }

    /// Reads and parses the input with this index, and the files that it includes.
    fn add_input(&mut self, input: &SourceInput, index: usize) {
        let precedence = top_level_precedence(index);
        let (name, directory, text) = match input {
            SourceInput::Includes(_) | SourceInput::Edited { .. } | SourceInput::Constant(_) => {
                return;
            }
            SourceInput::Isolated { name, text, others, following } => {
                self.add_isolated(name, text, others, following, index);
                return;
            }
            SourceInput::Stdin if self.has_read_stdin => return,
            SourceInput::Stdin => {
                self.has_read_stdin = true;
                ("<stdin>".to_string(), PathBuf::new(), read_all(io::stdin().lock()))
            }
            SourceInput::Text { name, text } => {
                (name.clone(), parent(Path::new(name)), copy_text(text))
            }
            SourceInput::Path(path) => {
                let Some(text) = self.read_once(path) else { return };
                (path.display().to_string(), parent(path), text)
            }
        };

        if self.first_directory.is_none() {
            self.first_directory = Some(directory.clone());
            self.readable.allow_own(&directory);
        }
        match text {
            Ok(text) => self.add_with_includes(name, &directory, text, precedence),
            Err(error) => self.loaded.diagnostics.push(error.diagnostic(&name, None)),
        }
    }

    /// Reads a file. Returns `None` if it was read before.
    fn read_once(&mut self, path: &Path) -> Option<Result<String, ReadError>> {
        let canonical = match files::canonicalize(path) {
            Ok(canonical) => canonical,
            Err(error) => return Some(Err(ReadError::Unreadable(error.to_string()))),
        };
        if self.seen.contains(&canonical) {
            return None;
        }
        let text = match self.edited.get(&canonical) {
            Some(text) => copy_text(text),
            None => read_path(path),
        };
        self.seen.insert(canonical);
        Some(text)
    }

    /// Parses a text and then its includes, depth first. An explicit stack avoids stack overflow on
    /// long chains of includes.
    fn add_with_includes(
        &mut self,
        name: String,
        directory: &Path,
        text: String,
        precedence: ConstPrecedence,
    ) {
        let mut stack = self.add_file(name, directory, text, precedence);
        // Includes are pushed in reverse, so that they are popped in source order.
        stack.reverse();
        while let Some(PendingInclude { include, directory, precedence }) = stack.pop() {
            let Some(path) = self.find_include(&include.value, &directory) else {
                self.loaded.diagnostics.push(not_found(&include));
                continue;
            };
            if let Err(error) = self.readable.check(&path, include.span) {
                self.loaded.diagnostics.push(*error);
                continue;
            }

            let Some(text) = self.read_once(&path) else { continue };
            let name = path.display().to_string();
            match text {
                Ok(text) => {
                    let includes = self.add_file(name, &parent(&path), text, precedence);
                    stack.extend(includes.into_iter().rev());
                }
                Err(error) => {
                    self.loaded.diagnostics.push(error.diagnostic(&name, Some(include.span)))
                }
            }
        }
    }

    /// Like [`Loader::add_with_includes`], but finds includes and the `following` files among the
    /// names and texts in `others`, and never uses the file system.
    fn add_isolated(
        &mut self,
        name: &str,
        text: &str,
        others: &[(String, String)],
        following: &[String],
        index: usize,
    ) {
        let mut unread = BTreeMap::new();
        let others = others.iter().map(|(name, text)| (name.as_str(), text.as_str()));
        for (name, text) in others.chain([(name, text)]) {
            unread.insert(without_dots(Path::new(name)), (name, text));
        }
        let available = BTreeSet::from_iter(unread.keys().cloned());
        let first_directory = parent(Path::new(name));

        let mut add_once = |loader: &mut Self, path: &Path, precedence| {
            let Some((name, text)) = unread.remove(path) else { return Vec::new() };
            let mut includes = loader.add_file(
                name.to_string(),
                &parent(Path::new(name)),
                text.to_string(),
                precedence,
            );
            includes.reverse();
            includes
        };
        let roots = [name].into_iter().chain(following.iter().map(String::as_str));
        for (index, root) in (index..).zip(roots) {
            let mut stack =
                add_once(self, &without_dots(Path::new(root)), top_level_precedence(index));
            while let Some(PendingInclude { include, directory, precedence }) = stack.pop() {
                let path = [&directory, &first_directory]
                    .into_iter()
                    .map(|directory| without_dots(&directory.join(&include.value)))
                    .find(|path| available.contains(path));
                if let Some(path) = path {
                    stack.extend(add_once(self, &path, precedence));
                } else {
                    let error =
                        ReadError::Isolated.diagnostic(&clip(&include.value), Some(include.span));
                    self.loaded.diagnostics.push(error);
                }
            }
        }
    }

    /// Parses the ready-made files that the program includes.
    fn add_ready_made(&mut self) {
        let Some((first, _)) = self.ready_made.first() else { return };

        // Ready-made files use `#`, and one `#` anywhere means that first columns are no longer
        // locations. That would silently change the meaning of a program without `#`.
        if !self.loaded.trees.iter().any(Ast::marks_locations) {
            let error = ReadError::WrongSpelling.diagnostic(&first.value, Some(first.span));
            self.loaded.diagnostics.push(error);
            return;
        }

        // The list grows during the loop, because these files include each other.
        let mut next = 0;
        while let Some((include, text)) = self.ready_made.get(next) {
            let name = ready_made::source_name(&include.value);
            let included_at = include.span;
            self.add_file(name, Path::new(""), text.to_string(), READY_MADE_PRECEDENCE);
            self.loaded.sources.set_included_at(included_at);
            next += 1;
        }
    }

    /// Parses a text and returns its includes in source order, apart from those of ready-made
    /// files.
    fn add_file(
        &mut self,
        name: String,
        directory: &Path,
        text: String,
        precedence: ConstPrecedence,
    ) -> Vec<PendingInclude> {
        let file = self.loaded.sources.add(name, text);
        let (tree, diagnostics) = parser::parse(&self.loaded.sources, file);
        self.loaded.diagnostics.extend(diagnostics);
        self.loaded.diagnostics.extend(allow::record(&tree, &mut self.loaded.sources));

        let (input, Reverse(depth)) = precedence;
        let mut pending = Vec::new();
        for item in &tree.items {
            let ItemKind::Include(include) = &item.kind else { continue };
            if let Some(text) = ready_made::text(&include.value) {
                if !self.ready_made.iter().any(|(known, _)| known.value == include.value) {
                    self.ready_made.push((include.clone(), text));
                }
            } else {
                pending.push(PendingInclude {
                    include: include.clone(),
                    directory: directory.into(),
                    precedence: (input, Reverse(depth + 1)),
                });
            }
        }

        self.loaded.precedences.push(precedence);
        self.loaded.trees.push(tree);
        pending
    }

    /// Finds an included file, in the directory of the file that names it or else in the directory
    /// of the first file.
    fn find_include(&self, include: &str, directory: &Path) -> Option<PathBuf> {
        let directories = std::iter::once(directory).chain(self.first_directory.as_deref());
        directories.map(|directory| directory.join(include)).find(|path| path.exists())
    }
}

fn parent(path: &Path) -> PathBuf {
    path.parent().map(Path::to_path_buf).unwrap_or_default()
}

/// Removes `.` from a path, and each `..` together with the name before it.
fn without_dots(path: &Path) -> PathBuf {
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if normalized.file_name().is_some() => {
                normalized.pop();
            }
            _ => normalized.push(part),
        }
    }
    normalized
}

fn not_found(include: &StringLiteral) -> Diagnostic {
    let name = clip(&include.value);
    Diagnostic::at(
        codes::INCLUDE_NOT_FOUND,
        include.span,
        format!("cannot find the included file `{name}`"),
        "neither in the directory of this file nor in that of the first file",
    )
    .help(if name.starts_with("watershed/") {
        ready_made::UNKNOWN_NAME_HELP
    } else {
        "the name is relative to the directory of the file that includes it"
    })
}
