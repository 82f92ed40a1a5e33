//! Reads the file `published.toml` or `authors.toml` of an artifact. `serde` checks its keys, and
//! this module checks what each kind of row needs.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::files;
use dedalus::source::{FileId, SourceMap, Span};
use dedalus::syntax::load::{Input, read_text};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use toml::Spanned;

/// Returns the name of the file that describes an artifact. `programs` is the clone with the
/// authors' programs, if these are to be run. Their results have their own file.
pub fn file_name(programs: Option<&Path>) -> &'static str {
    if programs.is_some() { "authors.toml" } else { "published.toml" }
}

/// The options, in addition to `-o`, with which a command writes a file. Rows must not use them.
const WRITING: [&str; 4] = ["--output-file", "--witness", "--checkpoint", "--write"];

/// The description of an artifact, after all checks.
#[derive(Debug, Clone)]
pub struct Artifact {
    /// The name of the folder.
    pub name: String,
    /// The path of the folder in which commands run, and which has the generated files.
    pub folder: PathBuf,
    /// The authors, title and publication of the paper.
    pub paper: String,
    /// The source of the published results.
    pub read: Source,
    /// The rows in the order of the file, but with our own expectations after all published
    /// results.
    pub rows: Vec<Row>,
    /// The pictures that commands create.
    pub figures: Vec<Figure>,
    /// The bar charts that are created from rows.
    pub charts: Vec<Chart>,
}

/// The source of the published results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// The paper itself.
    Paper,
    /// The authors' programs and data, but not the text of the paper.
    Programs,
    /// Only the abstract.
    Abstract,
    /// A digest of the paper by a third party.
    Digest,
}

/// A published verdict or number, with the command that computes it.
#[derive(Debug, Clone)]
pub struct Row {
    /// The name, which is unique in the file.
    pub name: String,
    /// The document or repository in which the published result was read. Empty for our own
    /// expectations.
    pub source: String,
    /// The section, figure, example, table or file in the source.
    pub place: String,
    /// What the paper claims, in a short phrase.
    pub claim: String,
    /// The published verdict or number. Empty if the paper has none.
    pub published: String,
    /// The arguments of `watershed`. Empty if no command answers the question yet.
    pub command: Vec<String>,
    /// The place of the value in the JSON object of the command, as a JSON pointer. `/*` maps over
    /// a list.
    pub value: String,
    /// The required exit code, if there is one.
    pub exit: Option<u8>,
    /// The expected result.
    pub kind: Kind,
    /// A note that is printed with the results.
    pub note: String,
    /// Whether the command takes long in builds without optimization.
    pub slow: bool,
}

impl Row {
    /// Returns whether the row is about a published result, and not about an expectation of our
    /// own.
    pub fn is_published(&self) -> bool {
        !matches!(self.kind, Kind::Own { .. })
    }
}

/// The expected result of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    /// The published value.
    Verdict,
    /// A different value, because the published one is wrong.
    Erratum {
        /// The correct value.
        here: String,
        /// Why the published value is wrong.
        why: String,
    },
    /// A different answer to the same question, for a reason that the row's note explains.
    Differs {
        /// The expected value.
        here: String,
    },
    /// A measurement that is not comparable with the published one, such as the size of another
    /// program.
    Beside {
        /// The expected value.
        here: String,
    },
    /// A value of our own, because the paper has none.
    Own {
        /// The expected value.
        here: String,
    },
    /// No value, because this tool cannot answer the question yet.
    NotYet {
        /// What is missing.
        reason: String,
    },
}

/// A picture that a command creates.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Figure {
    /// The file to write, relative to the folder.
    pub file: String,
    /// The title of the picture.
    pub title: String,
    /// The arguments of `watershed`. The command must print an SVG picture.
    pub command: Vec<String>,
}

/// A bar chart of rows whose values are numbers.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Chart {
    /// The file to write, relative to the folder.
    pub file: String,
    /// The title of the chart.
    pub title: String,
    /// The unit of the values.
    pub unit: String,
    /// The names of the groups of bars.
    pub groups: Vec<String>,
    /// The series, each with one bar in each group.
    pub series: Vec<Series>,
}

/// The bars with the same color.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Series {
    /// The name in the legend.
    pub name: String,
    /// The names of the rows, one for each group.
    pub rows: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    paper: String,
    read: Source,
    source: Option<String>,
    programs: Option<Spanned<Programs>>,
    #[serde(default)]
    row: Vec<WrittenRow>,
    #[serde(default)]
    figure: Vec<Spanned<Figure>>,
    #[serde(default)]
    chart: Vec<Spanned<Chart>>,
}

/// Where the authors' programs are.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Programs {
    /// The address of the repository.
    repository: String,
    /// The folder of the programs in the repository.
    folder: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenRow {
    name: Spanned<String>,
    #[serde(default)]
    kind: WrittenKind,
    source: Option<String>,
    #[serde(default)]
    place: String,
    #[serde(default)]
    claim: String,
    #[serde(default)]
    published: String,
    #[serde(default)]
    command: Vec<String>,
    value: Option<String>,
    exit: Option<u8>,
    here: Option<String>,
    erratum: Option<String>,
    #[serde(default)]
    by_authors_program: bool,
    reason: Option<String>,
    #[serde(default)]
    note: String,
    #[serde(default)]
    slow: bool,
}

#[derive(Deserialize, Default, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
enum WrittenKind {
    #[default]
    Verdict,
    Erratum,
    Differs,
    Beside,
    Own,
    NotYet,
}

/// Returns the names of the artifacts in a directory, sorted. Artifacts are folders with the file
/// `file` ([`file_name`]).
///
/// # Errors
/// Returns an error if the directory cannot be read.
pub fn find(directory: &Path, file: &str) -> std::io::Result<Vec<String>> {
    let folders = files::entries(directory)?.into_iter().filter(|path| path.join(file).is_file());
    Ok(folders
        .filter_map(|folder| Some(folder.file_name()?.to_string_lossy().into_owned()))
        .collect())
}

/// Reads an artifact. `programs` is a clone with the authors' programs, if these are to be run.
/// `commands` are the commands that a row may run.
///
/// # Errors
/// Returns all mistakes in the description, each with its place, or an error if the clone does not
/// have the programs.
pub fn read(
    directory: &Path,
    name: &str,
    programs: Option<&Path>,
    commands: &[&str],
    sources: &mut SourceMap,
) -> Result<Artifact, Vec<Diagnostic>> {
    let described = directory.join(name);
    let (shown, text) = read_text(&Input::Path(described.join(file_name(programs))))
        .map_err(|finding| vec![*finding])?;
    let file = sources.add(shown, text.clone());
    let written: Written = toml::from_str(&text).map_err(|error| {
        let place = error.span().unwrap_or(0..0);
        let message = format!(
            "invalid description of an artifact: {}",
            error.message().trim().replace('\n', " ")
        );
        vec![malformed(file, place, message)]
    })?;
    let mut checker =
        Checker { file, commands, read: written.read, names: BTreeSet::new(), wrong: Vec::new() };
    let folder = checker.folder(described, programs, written.programs.as_ref());
    if written.row.is_empty() {
        checker.refuse(0..0, "expected at least one row (`[[row]]`), found none".to_string());
    }
    let source = written.source.as_ref().unwrap_or(&written.paper);
    let mut rows: Vec<Row> =
        written.row.into_iter().filter_map(|row| checker.row(row, source)).collect();
    rows.sort_by_key(|row| !row.is_published());
    let known: BTreeMap<&str, &Kind> =
        rows.iter().map(|row| (row.name.as_str(), &row.kind)).collect();
    let mut files = BTreeSet::new();
    for figure in &written.figure {
        checker.file(&figure.get_ref().file, figure.span(), &mut files);
        checker.command(&figure.get_ref().command, figure.span());
    }
    for chart in &written.chart {
        checker.file(&chart.get_ref().file, chart.span(), &mut files);
        checker.chart(chart.get_ref(), chart.span(), &known);
    }
    if !checker.wrong.is_empty() {
        return Err(checker.wrong);
    }
    Ok(Artifact {
        name: name.to_string(),
        folder,
        paper: written.paper,
        read: written.read,
        rows,
        figures: written.figure.into_iter().map(Spanned::into_inner).collect(),
        charts: written.chart.into_iter().map(Spanned::into_inner).collect(),
    })
}

fn malformed(
    file: FileId,
    place: std::ops::Range<usize>,
    message: impl Into<String>,
) -> Diagnostic {
    Diagnostic::at(codes::MALFORMED_ARTIFACT, Span::new(file, place.start, place.end), message, "")
        .help("`watershed explain E1501` lists the keys that a row of each kind needs")
}

struct Checker<'a> {
    file: FileId,
    commands: &'a [&'a str],
    read: Source,
    names: BTreeSet<String>,
    wrong: Vec<Diagnostic>,
}

impl Checker<'_> {
    fn refuse(&mut self, place: std::ops::Range<usize>, message: String) {
        self.wrong.push(malformed(self.file, place, message));
    }

    /// Returns the folder in which the commands run: the one that describes the artifact, or the
    /// one with the authors' programs in the clone `programs`.
    fn folder(
        &mut self,
        described: PathBuf,
        programs: Option<&Path>,
        written: Option<&Spanned<Programs>>,
    ) -> PathBuf {
        let (Some(clone), Some(written)) = (programs, written) else {
            if programs.is_some() || written.is_some() {
                let place = written.map_or(0..0, Spanned::span);
                self.refuse(
                    place,
                    "expected `programs` in `authors.toml`, and in no other file".to_string(),
                );
            }
            return described;
        };
        let Programs { repository, folder } = written.get_ref();
        let found = clone.join(folder);
        if !found.is_dir() {
            let message = format!(
                "`{}` is not a clone of {repository}: it has no `{folder}`",
                clone.display()
            );
            let help = format!("to get a clone: git clone {repository}");
            self.wrong.push(Diagnostic::new(codes::NO_PROGRAMS, message).help(help));
        }
        found
    }

    /// Returns the row if it has exactly the keys that its kind needs. `source` is the default of
    /// the file.
    fn row(&mut self, row: WrittenRow, source: &str) -> Option<Row> {
        let (place, name) = (row.name.span(), row.name.into_inner());
        let before = self.wrong.len();
        if !self.names.insert(name.clone()) {
            self.refuse(place.clone(), format!("two rows have the name `{name}`"));
        }
        let kind = row.kind;
        let needs = |present: bool, key: &str, kinds: &[WrittenKind]| match (
            present,
            kinds.contains(&kind),
        ) {
            (true, false) => {
                Some(format!("expected no `{key}` in a row of this kind (`{name}`), found one"))
            }
            (false, true) => {
                Some(format!("expected `{key}` in a row of this kind (`{name}`), found none"))
            }
            _ => None,
        };
        use WrittenKind::{Beside, Differs, Erratum, NotYet, Own, Verdict};
        let mut found = vec![
            needs(row.here.is_some(), "here", &[Erratum, Differs, Beside, Own]),
            needs(row.erratum.is_some(), "erratum", &[Erratum]),
            needs(kind == Differs && !row.note.is_empty(), "note", &[Differs]),
            needs(row.reason.is_some(), "reason", &[NotYet]),
            needs(!row.command.is_empty(), "command", &[Verdict, Erratum, Differs, Beside, Own]),
        ];
        if kind == NotYet {
            found.push(needs(row.value.is_some(), "value", &[]));
            found.push(needs(row.exit.is_some(), "exit", &[]));
        } else {
            found.push(needs(
                !row.published.is_empty(),
                "published",
                &[Verdict, Erratum, Differs, Beside],
            ));
        }
        for (key, text) in [
            ("name", Some(&name)),
            ("erratum", row.erratum.as_ref()),
            ("reason", row.reason.as_ref()),
        ] {
            if text.is_some_and(|text| text.trim().is_empty()) {
                found.push(Some(format!(
                    "expected a text as `{key}` of a row, found none (`{name}`)"
                )));
            }
        }
        if matches!(kind, Erratum | Differs) && row.here.as_ref() == Some(&row.published) {
            found.push(Some(format!(
                "expected `here` to differ from `published` (`{name}`), found the same"
            )));
        }
        if kind == Erratum && self.read != Source::Paper && !row.by_authors_program {
            let evidence = "the paper itself, or the authors' own program";
            found.push(Some(format!(
                "expected {evidence} behind an erratum (`{name}`), found neither"
            )));
        }
        let value = row.value.unwrap_or_else(|| "/verdict".to_string());
        if !value.is_empty() && !value.starts_with('/') {
            found.push(Some(format!(
                "expected a JSON pointer that begins with `/`, found `{value}` (`{name}`)"
            )));
        }
        for message in found.into_iter().flatten() {
            self.refuse(place.clone(), message);
        }
        if kind != NotYet && !row.command.is_empty() {
            self.command(&row.command, place);
        }
        if self.wrong.len() > before {
            return None;
        }
        let here = row.here.unwrap_or_default();
        let kind = match kind {
            Verdict => Kind::Verdict,
            Erratum => Kind::Erratum { here, why: row.erratum.unwrap_or_default() },
            Differs => Kind::Differs { here },
            Beside => Kind::Beside { here },
            Own => Kind::Own { here },
            NotYet => Kind::NotYet { reason: row.reason.unwrap_or_default() },
        };
        Some(Row {
            name,
            source: if row.kind == Own {
                String::new()
            } else {
                row.source.unwrap_or(source.to_string())
            },
            place: row.place,
            claim: row.claim,
            published: row.published,
            command: row.command,
            value,
            exit: row.exit,
            kind,
            note: row.note,
            slow: row.slow,
        })
    }

    fn command(&mut self, command: &[String], place: std::ops::Range<usize>) {
        match command.first() {
            Some(first) if self.commands.contains(&first.as_str()) => {}
            first => {
                let found = first.map_or("none".to_string(), |first| format!("`{first}`"));
                let message = format!(
                    "expected a command, one of {}, found {found}",
                    self.commands.join(", ")
                );
                self.refuse(place.clone(), message);
            }
        }
        if let Some(word) = command.iter().find(|word| writes(word)) {
            self.refuse(place, format!("expected a command that writes no file, found `{word}`"));
        }
    }

    /// Checks the name of a file to write. It must be a unique `.svg` file inside the folder.
    fn file(&mut self, file: &str, place: std::ops::Range<usize>, files: &mut BTreeSet<PathBuf>) {
        let below = Path::new(file).components().all(|part| matches!(part, Component::Normal(_)));
        if !below || !file.ends_with(".svg") {
            self.refuse(
                place.clone(),
                format!("expected a file below the folder that ends with `.svg`, found `{file}`"),
            );
        }
        // Compare components, because `a//b` and `a/./b` mean `a/b`.
        if !files.insert(Path::new(file).components().collect()) {
            self.refuse(place, format!("two figures have the file `{file}`"));
        }
    }

    fn chart(
        &mut self,
        chart: &Chart,
        place: std::ops::Range<usize>,
        known: &BTreeMap<&str, &Kind>,
    ) {
        if chart.groups.is_empty() || chart.series.is_empty() {
            self.refuse(
                place.clone(),
                "expected `groups` and `series` of a chart, found an empty list".to_string(),
            );
        }
        for series in &chart.series {
            if series.rows.len() != chart.groups.len() {
                let (rows, groups) = (series.rows.len(), chart.groups.len());
                let message = format!(
                    "expected one row for each group in `{}`, found {rows} rows for {groups} groups",
                    series.name
                );
                self.refuse(place.clone(), message);
            }
            for row in &series.rows {
                match known.get(row.as_str()) {
                    None => self.refuse(
                        place.clone(),
                        format!("expected the name of a row, found `{row}`"),
                    ),
                    Some(Kind::NotYet { .. }) => {
                        self.refuse(
                            place.clone(),
                            format!("expected a row with a value, found `{row}`, which is not yet"),
                        );
                    }
                    Some(_) => {}
                }
            }
        }
    }
}

/// Returns whether an argument is an option that writes a file. Short options may be combined, as
/// in `-qo`.
fn writes(word: &str) -> bool {
    let name = word.split('=').next().unwrap_or_default();
    let short =
        word.strip_prefix('-').is_some_and(|rest| !rest.starts_with('-') && rest.contains('o'));
    short || WRITING.contains(&name)
}
