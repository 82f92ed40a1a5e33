//! Loads a program: reads and parses its files and the files that they include, each file once.
//!
//! Files are identified by their canonical paths. So cycles of includes end, and a file that is
//! named twice is read once. An include is looked up in the directory of the file that names it,
//! then in the directory of the first file (semantics §1, §5). The names of [`ready_made`] files
//! are not looked up.
//!
//! An included file must be a regular file below the directory of the first file or below an
//! [`Input::Includes`], or a `.ded` file below the current directory. So a program from someone
//! else cannot read other files of the user.

use super::ast::{Ast, ItemKind, StringLiteral};
use super::expand::{self, Rank};
use super::print::print;
use super::{parser, ready_made, singletons};
use crate::diagnostic::{Diagnostic, any_error, codes};
use crate::files::{self, File};
use crate::source::{FileId, SourceMap, Span};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

/// Maximum size of a file, in bytes.
pub const MAX_FILE_BYTES: u64 = 1 << 30;

/// An input of a program, as given on the command line or by the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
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
    /// A directory, not text. The program may include the files below it.
    Includes(PathBuf),
    /// Another value for a `const` of the program, such as `n=5`.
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
    },
}

impl Input {
    /// Converts a file argument of the command line. `-` is standard input.
    pub fn from_argument(argument: impl Into<OsString>) -> Self {
        let argument = argument.into();
        if argument == "-" { Input::Stdin } else { Input::Path(argument.into()) }
    }
}

/// The result of loading a program: its files, syntax trees and diagnostics.
#[derive(Debug, Clone, Default)]
pub struct Loaded {
    /// The texts of all files. Each input is followed by the files that it includes, directly or
    /// indirectly. Ready-made files come last.
    pub sources: SourceMap,
    /// The syntax tree of each file, indexed by [`FileId`]. [`load`] writes out the shorthands.
    pub trees: Vec<Ast>,
    /// Problems with files and syntax.
    pub diagnostics: Vec<Diagnostic>,
}

impl Loaded {
    /// Returns whether a file of the program could not be read. Then what that file declares seems
    /// to be missing.
    pub fn lacks_file(&self) -> bool {
        use codes::{
            CANNOT_READ, FILE_TOO_LARGE, INCLUDE_NOT_FOUND, INCLUDE_REFUSED, IS_DIRECTORY, NOT_UTF8,
        };
        let unread = [
            INCLUDE_NOT_FOUND,
            INCLUDE_REFUSED,
            CANNOT_READ,
            IS_DIRECTORY,
            NOT_UTF8,
            FILE_TOO_LARGE,
        ];
        self.diagnostics.iter().any(|finding| unread.contains(&finding.code))
    }

    /// Returns the formatted text of the first file, or `None` if there are errors.
    ///
    /// # Panics
    /// Panics if the formatted text has another meaning. This is an internal error, which is better
    /// than a damaged file.
    pub fn formatted(&self) -> Option<String> {
        let tree = self.trees.first().filter(|_| !any_error(&self.diagnostics))?;
        let text = print(tree);
        let mut sources = SourceMap::new();
        let id = sources.add("", text.as_str());
        let (again, diagnostics) = parser::parse(&sources, id);
        let is_same =
            !any_error(&diagnostics) && again.without_spans() == tree.clone().without_spans();
        assert!(
            is_same,
            "internal error: formatting changes the meaning of {}",
            self.sources.file(FileId(0)).name
        );
        Some(text)
    }
}

/// Reads and parses `inputs` and the files that they include. Files that cannot be read are
/// reported and left out.
pub fn load(inputs: &[Input]) -> Loaded {
    let mut loader = Loader::default();
    for input in inputs {
        let (name, edited) = match input {
            Input::Text { name, .. } => (Path::new(name), None),
            Input::Edited { path, text } => (path.as_path(), Some(text.as_str())),
            Input::Includes(directory) => {
                loader.readable.allow(directory);
                continue;
            }
            Input::Path(_) | Input::Stdin | Input::Isolated { .. } | Input::Constant(_) => continue,
        };
        // A text need not have a file.
        let Ok(path) = files::canonicalize(name) else { continue };
        match edited {
            Some(text) => drop(loader.edited.insert(path, text)),
            None => drop(loader.seen.insert(path)),
        }
    }
    let (mut stdin_read, mut constants) = (false, Vec::new());
    for (number, input) in inputs.iter().enumerate() {
        let (name, directory, text) = match input {
            Input::Includes(_) | Input::Edited { .. } => continue,
            Input::Constant(text) => {
                constants.push(text.as_str());
                continue;
            }
            Input::Isolated { name, text, others } => {
                loader.add_isolated(name, text, others, number);
                continue;
            }
            Input::Stdin if std::mem::replace(&mut stdin_read, true) => continue,
            Input::Stdin => ("<stdin>".to_string(), PathBuf::new(), read_all(io::stdin().lock())),
            Input::Text { name, text } => (name.clone(), parent(Path::new(name)), check_size(text)),
            Input::Path(path) => match loader.read_once(path) {
                Some(text) => (path.display().to_string(), parent(path), text),
                None => continue,
            },
        };
        if loader.first.is_none() {
            loader.first = Some(directory.clone());
            loader.readable.allow(&directory);
        }
        match text {
            Ok(text) => loader.add_with_includes(name, directory, text, number),
            Err(problem) => loader.loaded.diagnostics.push(problem.diagnostic(&name, None)),
        }
    }
    loader.loaded.diagnostics.extend(singletons::warnings(&loader.loaded.trees));
    let hidden = loader.add_ready_made();
    let Loader { mut loaded, ranks, .. } = loader;
    let of_shorthands = expand::expand(&mut loaded.trees, &ranks, &constants);
    if let Some(first) = loaded.trees.first_mut() {
        first.helpers.extend(hidden);
    }
    if !loaded.lacks_file() {
        loaded.diagnostics.extend(of_shorthands);
    }
    loaded
}

/// Reads and parses one input, but not the files that it includes. Shorthands stay as they are.
pub fn load_alone(input: &Input) -> Loaded {
    let mut loader = Loader::default();
    match read_text(input) {
        Ok((name, text)) => {
            loader.add(name, Path::new(""), text, (0, Reverse(0)));
        }
        Err(problem) => loader.loaded.diagnostics.push(*problem),
    }
    loader.loaded
}

/// Reads one input and returns its name and its text. The text need not be a program.
///
/// # Errors
/// Returns a diagnostic if the input cannot be read.
pub fn read_text(input: &Input) -> Result<(String, String), Box<Diagnostic>> {
    let (name, text) = match input {
        Input::Stdin => ("<stdin>".to_string(), read_all(io::stdin().lock())),
        Input::Text { name, text } | Input::Isolated { name, text, .. } => {
            (name.clone(), check_size(text))
        }
        Input::Constant(text) => ("<const>".to_string(), check_size(text)),
        Input::Edited { path, text } => (path.display().to_string(), check_size(text)),
        Input::Path(path) | Input::Includes(path) => (path.display().to_string(), read_path(path)),
    };
    match text {
        Ok(text) => Ok((name, text)),
        Err(problem) => Err(Box::new(problem.diagnostic(&name, None))),
    }
}

#[derive(Default)]
struct Loader<'a> {
    loaded: Loaded,
    /// The rank of each tree.
    ranks: Vec<Rank>,
    /// Canonical paths of the files that were read or replaced by [`Input::Text`].
    seen: BTreeSet<PathBuf>,
    /// The texts of [`Input::Edited`], by canonical path.
    edited: BTreeMap<PathBuf, &'a str>,
    /// The directory of the first input.
    first: Option<PathBuf>,
    readable: Readable,
    /// The first include of each ready-made file, with the text of the file.
    ready_made: Vec<(StringLiteral, &'static str)>,
}

/// The directories whose files a program may name. It may also name `.ded` files below the current
/// directory. Only regular files are allowed, because opening a pipe could block forever.
#[derive(Debug, Clone, Default)]
pub struct Readable(Vec<PathBuf>);

impl Readable {
    /// Allows all files below `directory`.
    pub fn allow(&mut self, directory: &Path) {
        self.0.push(if directory.as_os_str().is_empty() {
            PathBuf::from(".")
        } else {
            directory.to_path_buf()
        });
    }

    /// Checks whether the program may read the file `path`, which it names at `at`.
    ///
    /// # Errors
    /// Returns a diagnostic if the program may not read the file, or if the file system reports an
    /// error.
    pub fn check(&self, path: &Path, at: Span) -> Result<(), Box<Diagnostic>> {
        let refusal = || {
            let real = files::canonicalize(path)?;
            let mut is_allowed = false;
            for directory in &self.0 {
                let unreadable =
                    |error| Problem::Unreadable(format!("`{}`: {error}", directory.display()));
                is_allowed |= real.starts_with(files::canonicalize(directory).map_err(unreadable)?);
            }
            if !is_allowed && real.extension().is_some_and(|extension| extension == "ded") {
                is_allowed = real.starts_with(files::canonicalize(Path::new("."))?);
            }
            if !is_allowed {
                return Err(Problem::Outside);
            }
            let metadata = files::metadata(&real)?;
            if metadata.is_file() || metadata.is_dir() { Ok(()) } else { Err(Problem::NotRegular) }
        };
        refusal()
            .map_err(|problem| Box::new(problem.diagnostic(&path.display().to_string(), Some(at))))
    }
}

/// An include that is still to be read.
struct Pending {
    include: StringLiteral,
    /// The directory of the file that contains the include.
    directory: PathBuf,
    rank: Rank,
}

impl Loader<'_> {
    /// Reads a file. Returns `None` if it was read before.
    fn read_once(&mut self, path: &Path) -> Option<Result<String, Problem>> {
        match files::canonicalize(path) {
            Ok(canonical) => {
                let edited = self.edited.get(&canonical);
                self.seen
                    .insert(canonical)
                    .then(|| edited.map_or_else(|| read_path(path), |text| check_size(text)))
            }
            Err(error) => Some(Err(Problem::Unreadable(error.to_string()))),
        }
    }

    /// Parses a text and then its includes, depth first. An explicit stack avoids stack overflow on
    /// long chains of includes. `input` is the number of the input.
    fn add_with_includes(&mut self, name: String, directory: PathBuf, text: String, input: usize) {
        let mut pending = self.add(name, &directory, text, (input, Reverse(0)));
        pending.reverse();
        while let Some(Pending { include, directory, rank }) = pending.pop() {
            let Some(path) = self.find(&include.value, &directory) else {
                self.loaded.diagnostics.push(not_found(&include));
                continue;
            };
            if let Err(finding) = self.readable.check(&path, include.span) {
                self.loaded.diagnostics.push(*finding);
                continue;
            }
            let name = path.display().to_string();
            match self.read_once(&path) {
                None => {}
                Some(Err(problem)) => {
                    self.loaded.diagnostics.push(problem.diagnostic(&name, Some(include.span)))
                }
                Some(Ok(text)) => {
                    let inner = self.add(name, &parent(&path), text, rank);
                    pending.extend(inner.into_iter().rev());
                }
            }
        }
    }

    /// Like [`Loader::add_with_includes`], but finds includes among `others`, and never uses the
    /// file system.
    fn add_isolated(&mut self, name: &str, text: &str, others: &[(String, String)], input: usize) {
        let mut unread: BTreeMap<PathBuf, Option<&(String, String)>> =
            others.iter().map(|file| (without_dots(Path::new(&file.0)), Some(file))).collect();
        unread.insert(without_dots(Path::new(name)), None);
        let first = parent(Path::new(name));
        let mut pending = self.add(name.to_string(), &first, text.to_string(), (input, Reverse(0)));
        pending.reverse();
        while let Some(Pending { include, directory, rank }) = pending.pop() {
            let paths =
                [&directory, &first].map(|directory| without_dots(&directory.join(&include.value)));
            match paths.iter().find_map(|path| unread.get_mut(path).map(Option::take)) {
                Some(Some((name, text))) => {
                    let inner =
                        self.add(name.clone(), &parent(Path::new(name)), text.clone(), rank);
                    pending.extend(inner.into_iter().rev());
                }
                Some(None) => {}
                None => {
                    let name = super::lexer::clip(&include.value);
                    self.loaded
                        .diagnostics
                        .push(Problem::Isolated.diagnostic(&name, Some(include.span)));
                }
            }
        }
    }

    /// Parses the ready-made files that the program includes. Returns the names of their private
    /// relations.
    fn add_ready_made(&mut self) -> Vec<String> {
        let Some((first, _)) = self.ready_made.first() else { return Vec::new() };
        // Their `#` would silently change what the first columns of the program mean.
        if !self.loaded.trees.iter().any(Ast::marks_locations) {
            self.loaded
                .diagnostics
                .push(Problem::Unmarked.diagnostic(&first.value, Some(first.span)));
            return Vec::new();
        }
        let own = self.loaded.trees.len();
        // The list grows, because these files include each other. Their constants count least.
        while let Some((include, text)) = self.ready_made.get(self.loaded.trees.len() - own) {
            let (name, text) = (ready_made::source_name(&include.value), text.to_string());
            self.add(name, Path::new(""), text, (0, Reverse(usize::MAX)));
        }
        let (program, added) = self.loaded.trees.split_at_mut(own);
        ready_made::hide(program, added)
    }

    /// Parses a text and returns its includes in source order, apart from those of ready-made
    /// files.
    fn add(&mut self, name: String, directory: &Path, text: String, rank: Rank) -> Vec<Pending> {
        let file: FileId = self.loaded.sources.add(name, text);
        let (tree, mut diagnostics) = parser::parse(&self.loaded.sources, file);
        diagnostics.extend(super::allow::read(&tree, &mut self.loaded.sources));
        let includes = tree.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Include(include) => Some(include.clone()),
            _ => None,
        });
        let (input, Reverse(depth)) = rank;
        let mut pending = Vec::new();
        for include in includes {
            match ready_made::text(&include.value) {
                Some(_)
                    if self.ready_made.iter().any(|(known, _)| known.value == include.value) => {}
                Some(text) => self.ready_made.push((include, text)),
                None => pending.push(Pending {
                    include,
                    directory: directory.into(),
                    rank: (input, Reverse(depth + 1)),
                }),
            }
        }
        self.ranks.push(rank);
        self.loaded.trees.push(tree);
        self.loaded.diagnostics.append(&mut diagnostics);
        pending
    }

    /// Finds an included file, in the directory of the file that names it or else in the directory
    /// of the first file.
    fn find(&self, include: &str, directory: &Path) -> Option<PathBuf> {
        let beside = directory.join(include);
        let beside_first = self.first.iter().map(|first| first.join(include));
        std::iter::once(beside).chain(beside_first).find(|path| path.exists())
    }
}

fn parent(path: &Path) -> PathBuf {
    path.parent().map(Path::to_path_buf).unwrap_or_default()
}

/// Removes `.` from a path, and each `..` together with the name before it.
fn without_dots(path: &Path) -> PathBuf {
    let mut short = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if short.file_name().is_some() => drop(short.pop()),
            _ => short.push(part),
        }
    }
    short
}

fn not_found(include: &StringLiteral) -> Diagnostic {
    let name = super::lexer::clip(&include.value);
    Diagnostic::at(
        codes::INCLUDE_NOT_FOUND,
        include.span,
        format!("cannot find the included file `{name}`"),
        "neither in the directory of this file nor in that of the first file",
    )
    .help(if name.starts_with("watershed/") {
        ready_made::NAMES
    } else {
        "the name is relative to the directory of the file that includes it"
    })
}

/// The reason why a file cannot be read as text.
enum Problem {
    Unreadable(String),
    Directory,
    TooLarge,
    NotUtf8 {
        offset: usize,
    },
    /// The file contains a zero byte, so it is not text.
    Binary {
        offset: usize,
    },
    /// The program includes a pipe or a device.
    NotRegular,
    /// The program includes a file outside the allowed directories.
    Outside,
    /// An [`Input::Isolated`] includes a file that does not come with it.
    Isolated,
    /// A program whose locations are first columns includes a ready-made file.
    Unmarked,
}

impl From<io::Error> for Problem {
    fn from(error: io::Error) -> Self {
        Problem::Unreadable(error.to_string())
    }
}

impl Problem {
    fn diagnostic(self, name: &str, at: Option<Span>) -> Diagnostic {
        let (code, found, help) = match self {
            Problem::Unreadable(error) => {
                let help = if name.contains(['.', '/']) {
                    "check the name and the permissions; `-` reads standard input"
                } else {
                    "this argument is read as a file; separate list items with commas and no spaces: `--nodes a,b`"
                };
                (codes::CANNOT_READ, error, help.to_string())
            }
            Problem::Directory => {
                (codes::IS_DIRECTORY, "it is a directory".to_string(), "name the files in it instead".to_string())
            }
            Problem::TooLarge => (
                codes::FILE_TOO_LARGE,
                "it is larger than 1 GiB".to_string(),
                "split the facts into several files".to_string(),
            ),
            Problem::NotUtf8 { offset } => (
                codes::NOT_UTF8,
                format!("it is not UTF-8: the first invalid byte is at offset {offset}"),
                "convert the file to UTF-8".to_string(),
            ),
            Problem::Binary { offset } => (
                codes::NOT_UTF8,
                format!("it is not text: there is a zero byte at offset {offset}"),
                "use a file with text in UTF-8".to_string(),
            ),
            Problem::NotRegular => (
                codes::INCLUDE_REFUSED,
                "it is a pipe or a device".to_string(),
                "include only regular files, or name this one on the command line".to_string(),
            ),
            Problem::Isolated => (
                codes::INCLUDE_REFUSED,
                "a program in the browser cannot open more files".to_string(),
                "add the `include` to your file, and start `watershed serve` again".to_string(),
            ),
            Problem::Unmarked => (
                codes::INCLUDE_REFUSED,
                "it writes locations with `#`, and the program does not".to_string(),
                "write each location with `#`, as in `put(#client, x)`".to_string(),
            ),
            Problem::Outside => (
                codes::INCLUDE_REFUSED,
                "it is neither below the directory of the program nor a `.ded` file below the current one".to_string(),
                "to allow the program to read it, use `--include DIR`".to_string(),
            ),
        };
        let message = format!("cannot read `{name}`: {found}");
        let diagnostic = match at {
            Some(span) => Diagnostic::at(code, span, message, "included here"),
            None => Diagnostic::new(code, message),
        };
        diagnostic.help(help)
    }
}

fn read_path(path: &Path) -> Result<String, Problem> {
    let metadata = files::metadata(path)?;
    if metadata.is_dir() {
        return Err(Problem::Directory);
    }
    if metadata.len() > MAX_FILE_BYTES {
        return Err(Problem::TooLarge);
    }
    read_all(File::open(path)?)
}

/// Reads to the end in pieces, because a pipe or a device has no known size and may never end.
fn read_all(mut reader: impl Read) -> Result<String, Problem> {
    const PIECE: u64 = 1 << 20;
    let mut bytes = Vec::new();
    loop {
        let start = bytes.len();
        if reader.by_ref().take(PIECE).read_to_end(&mut bytes)? == 0 {
            break;
        }
        if let Some(at) = bytes[start..].iter().position(|&byte| byte == 0) {
            return Err(Problem::Binary { offset: start + at });
        }
        if bytes.len() as u64 > MAX_FILE_BYTES {
            return Err(Problem::TooLarge);
        }
    }
    String::from_utf8(bytes)
        .map_err(|error| Problem::NotUtf8 { offset: error.utf8_error().valid_up_to() })
}

fn check_size(text: &str) -> Result<String, Problem> {
    if text.len() as u64 > MAX_FILE_BYTES { Err(Problem::TooLarge) } else { Ok(text.to_string()) }
}
