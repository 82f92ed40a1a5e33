//! Reads and validates the TOML file of an artifact.
//!
//! The `Written…` types mirror the file, so Serde rejects unknown keys and wrong types.
//! [`Validator`] checks the rest, such as which keys each kind of row needs.

use super::{
    Artifact, ArtifactRow, Authorship, Chart, ExpectedResult, Figure, SourceMaterial,
    artifact_file_name,
};
use crate::chart::{MAX_COORDINATE, is_coordinate};
use crate::codes;
use dedalus::diagnostic::Diagnostic;
use dedalus::source::{FileId, SourceMap, Span};
use serde::Deserialize;
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Component, Path, PathBuf};
use syntax::load::{SourceInput, read_text};
use toml::Spanned;

/// The options, in addition to `-o`, with which a command writes a file. Rows must not use them.
const WRITING_OPTIONS: [&str; 4] = ["--output-file", "--witness", "--checkpoint", "--write"];

/// Where errors about the file as a whole point.
const START_OF_FILE: Range<usize> = 0..0;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    paper: String,
    /// Defaults to the name of the folder.
    title: Option<String>,
    /// The default for the `read` of rows.
    read: SourceMaterial,
    /// The default for the `source` of rows. It defaults to `paper` in turn.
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
    part_of: Option<String>,
    #[serde(default)]
    kind: WrittenKind,
    source: Option<String>,
    read: Option<SourceMaterial>,
    #[serde(default)]
    place: String,
    #[serde(default)]
    claim: String,
    #[serde(default)]
    published: String,
    /// See [`ArtifactRow::is_from_prose`].
    #[serde(default)]
    prose: bool,
    program: Option<Authorship>,
    /// How we have fitted the program to the published result.
    adjusted: Option<String>,
    #[serde(default)]
    command: Vec<String>,
    /// See [`ArtifactRow::pointer`].
    value: Option<String>,
    exit: Option<u8>,
    /// The value that we expect instead of the published one.
    here: Option<String>,
    /// Why the published value is wrong.
    erratum: Option<String>,
    /// Why we cannot answer yet.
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
    /// Our value is shown beside the published one, but is not comparable with it.
    Beside,
    Own,
    NotYet,
}

/// Whether a row must have a key, or must not.
enum Presence {
    Required,
    Forbidden,
}

/// Reads an artifact. `programs` is a clone with the authors' programs, if these are to be run.
/// `commands` are the commands that a row may run.
///
/// # Errors
/// Returns all mistakes in the description, each with its place, or an error if the clone does not
/// have the programs.
pub fn read_artifact(
    directory: &Path,
    name: &str,
    programs: Option<&Path>,
    commands: &[&str],
    sources: &mut SourceMap,
) -> Result<Artifact, Vec<Diagnostic>> {
    let artifact_folder = directory.join(name);
    let input = SourceInput::Path(artifact_folder.join(artifact_file_name(programs)));
    let (display_name, text) = read_text(&input).map_err(|error| vec![*error])?;
    let file = sources.add(display_name, text.clone());
    let written: Written = toml::from_str(&text).map_err(|error| {
        let reason = error.message().trim().replace('\n', " ");
        let message = format!("invalid description of an artifact: {reason}");
        vec![malformed(file, &error.span().unwrap_or(START_OF_FILE), message)]
    })?;

    let mut validator = Validator {
        file,
        commands,
        material: written.read,
        authorship: if programs.is_some() { Authorship::Authors } else { Authorship::Ours },
        row_names: BTreeSet::new(),
        picture_files: BTreeSet::new(),
        errors: Vec::new(),
    };
    let programs_folder = validator.find_programs(programs, written.programs.as_ref());
    let default_source = written.source.as_ref().unwrap_or(&written.paper);
    let rows = validator.convert_rows(written.row, default_source);
    for figure in &written.figure {
        validator.check_picture_file(&figure.get_ref().file, &figure.span());
        validator.check_command(&figure.get_ref().command, &figure.span());
    }
    for chart in &written.chart {
        validator.check_picture_file(&chart.get_ref().file, &chart.span());
        validator.check_chart_points(chart.get_ref(), &chart.span());
        validator.check_chart_rows(chart.get_ref(), &chart.span(), &rows);
    }
    if !validator.errors.is_empty() {
        return Err(validator.errors);
    }

    Ok(Artifact {
        name: name.to_string(),
        folder: programs_folder.unwrap_or(artifact_folder),
        paper: written.paper,
        title: written.title.unwrap_or_else(|| name.to_string()),
        read: written.read,
        rows,
        figures: written.figure.into_iter().map(Spanned::into_inner).collect(),
        charts: written.chart.into_iter().map(Spanned::into_inner).collect(),
    })
}

fn malformed(file: FileId, span: &Range<usize>, message: impl Into<String>) -> Diagnostic {
    Diagnostic::at(codes::MALFORMED_ARTIFACT, Span::new(file, span.start, span.end), message, "")
        .help("`watershed explain E1501` lists the keys that a row of each kind needs")
}

/// Collects all errors of one file.
struct Validator<'a> {
    file: FileId,
    /// The commands that a row or figure may run.
    commands: &'a [&'a str],
    /// The default for the `read` of rows.
    material: SourceMaterial,
    /// The default for the `program` of rows.
    authorship: Authorship,
    row_names: BTreeSet<String>,
    picture_files: BTreeSet<PathBuf>,
    errors: Vec<Diagnostic>,
}

impl Validator<'_> {
    fn report(&mut self, span: &Range<usize>, message: impl Into<String>) {
        self.errors.push(malformed(self.file, span, message));
    }

    /// Returns the folder with the authors' programs, if the user has given a `clone` of their
    /// repository.
    fn find_programs(
        &mut self,
        clone: Option<&Path>,
        written: Option<&Spanned<Programs>>,
    ) -> Option<PathBuf> {
        if clone.is_some() != written.is_some() {
            let span = written.map_or(START_OF_FILE, Spanned::span);
            self.report(&span, "expected `programs` in `authors.toml`, and in no other file");
        }

        let clone = clone?;
        let Programs { repository, folder } = written?.get_ref();
        let path = clone.join(folder);
        if !path.is_dir() {
            let clone = clone.display();
            let message = format!("`{clone}` is not a clone of {repository}: it has no `{folder}`");
            let help = format!("to get a clone: git clone {repository}");
            self.errors.push(Diagnostic::new(codes::NO_PROGRAMS, message).help(help));
        }
        Some(path)
    }

    /// Returns the valid rows, with the published ones first.
    fn convert_rows(&mut self, written: Vec<WrittenRow>, default_source: &str) -> Vec<ArtifactRow> {
        if written.is_empty() {
            self.report(&START_OF_FILE, "expected at least one row (`[[row]]`), found none");
        }

        let mut rows = Vec::new();
        for row in written {
            let errors_before = self.errors.len();
            self.check_row(&row);
            let is_valid = self.errors.len() == errors_before;
            if is_valid {
                rows.push(self.convert_row(row, default_source));
            }
        }
        let (published, own): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(ArtifactRow::is_published);
        [published, own].concat()
    }

    fn check_row(&mut self, row: &WrittenRow) {
        let name = row.name.get_ref();
        let span = &row.name.span();
        if !self.row_names.insert(name.clone()) {
            self.report(span, format!("two rows have the name `{name}`"));
        }
        self.check_keys(row);
        self.check_values(row);
        if row.kind != WrittenKind::NotYet && !row.command.is_empty() {
            self.check_command(&row.command, span);
        }
        if row.command.iter().any(|argument| argument.starts_with("--format")) {
            let message =
                format!("expected no `--format` in a row (`{name}`), which is always JSON");
            self.report(span, message);
        }
    }

    /// Checks that a row has the keys that its kind needs, and none that it forbids.
    fn check_keys(&mut self, row: &WrittenRow) {
        use WrittenKind::{Beside, Differs, Erratum, NotYet, Own, Verdict};

        let required_only_in = |kinds: &[WrittenKind]| {
            if kinds.contains(&row.kind) { Presence::Required } else { Presence::Forbidden }
        };
        let name = row.name.get_ref();
        let mut check = |key: &str, is_present: bool, expected: Presence| {
            let message = match expected {
                Presence::Forbidden if is_present => {
                    format!("expected no `{key}` in a row of this kind (`{name}`), found one")
                }
                Presence::Required if !is_present => {
                    format!("expected `{key}` in a row of this kind (`{name}`), found none")
                }
                _ => return,
            };
            self.report(&row.name.span(), message);
        };

        check("here", row.here.is_some(), required_only_in(&[Erratum, Differs, Beside, Own]));
        check("erratum", row.erratum.is_some(), required_only_in(&[Erratum]));
        if row.kind == Differs {
            check("note", !row.note.is_empty(), Presence::Required);
        }
        if row.kind == Own {
            check("part_of", row.part_of.is_some(), Presence::Forbidden);
        }
        if matches!(row.kind, Own | Beside) {
            check("prose", row.prose, Presence::Forbidden);
        }
        check("reason", row.reason.is_some(), required_only_in(&[NotYet]));
        if row.kind == NotYet {
            check("command", !row.command.is_empty(), Presence::Forbidden);
            check("value", row.value.is_some(), Presence::Forbidden);
            check("exit", row.exit.is_some(), Presence::Forbidden);
        } else {
            check("command", !row.command.is_empty(), Presence::Required);
            let published_kinds = [Verdict, Erratum, Differs, Beside];
            check("published", !row.published.is_empty(), required_only_in(&published_kinds));
        }
    }

    fn check_values(&mut self, row: &WrittenRow) {
        let name = row.name.get_ref();
        let span = &row.name.span();
        for (key, text) in [
            ("name", Some(name)),
            ("part_of", row.part_of.as_ref()),
            ("erratum", row.erratum.as_ref()),
            ("reason", row.reason.as_ref()),
            ("adjusted", row.adjusted.as_ref()),
        ] {
            if text.is_some_and(|text| text.trim().is_empty()) {
                let message = format!("expected a text as `{key}` of a row, found none (`{name}`)");
                self.report(span, message);
            }
        }

        let must_differ = matches!(row.kind, WrittenKind::Erratum | WrittenKind::Differs);
        if must_differ && row.here.as_ref() == Some(&row.published) {
            let message =
                format!("expected `here` to differ from `published` (`{name}`), found the same");
            self.report(span, message);
        }

        let read = row.read.unwrap_or(self.material);
        let is_firsthand = matches!(read, SourceMaterial::Paper | SourceMaterial::Draft);
        if row.kind == WrittenKind::Erratum && !is_firsthand {
            let message = format!(
                "expected the paper or a draft behind an erratum (`{name}`), found neither"
            );
            self.report(span, message);
        }

        let program = row.program.unwrap_or(self.authorship);
        if row.adjusted.is_some() && program == Authorship::Authors {
            let message = format!(
                "expected the authors' program to be unchanged (`{name}`), found `adjusted`"
            );
            self.report(span, message);
        }

        if let Some(value) = &row.value
            && !value.is_empty()
            && !value.starts_with('/')
        {
            let message =
                format!("expected a JSON pointer that begins with `/`, found `{value}` (`{name}`)");
            self.report(span, message);
        }
    }

    fn check_command(&mut self, command: &[String], span: &Range<usize>) {
        let is_known = command.first().is_some_and(|name| self.commands.contains(&name.as_str()));
        if !is_known {
            let known = self.commands.join(", ");
            let actual = command.first().map_or("none".to_string(), |name| format!("`{name}`"));
            self.report(span, format!("expected a command, one of {known}, found {actual}"));
        }
        if let Some(option) = command.iter().find(|argument| writes_file(argument)) {
            self.report(span, format!("expected a command that writes no file, found `{option}`"));
        }
    }

    /// A picture must go into an `.svg` file of its own inside the artifact's folder.
    fn check_picture_file(&mut self, file: &str, span: &Range<usize>) {
        let path = Path::new(file);
        let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
        if !is_inside || !file.ends_with(".svg") {
            let message =
                format!("expected a file below the folder that ends with `.svg`, found `{file}`");
            self.report(span, message);
        }

        // Compare components, because `a//b` and `a/./b` mean `a/b`.
        if !self.picture_files.insert(path.components().collect()) {
            self.report(span, format!("two figures have the file `{file}`"));
        }
    }

    fn check_chart_points(&mut self, chart: &Chart, span: &Range<usize>) {
        for series in &chart.series {
            let published = series.published.iter().flat_map(|&(x, y)| [x, y]);
            let mut numbers = published.chain(series.rows.iter().map(|&(x, _)| x));
            if let Some(number) = numbers.find(|&number| !is_coordinate(number)) {
                let message =
                    format!("expected a coordinate from 0 to {MAX_COORDINATE:e}, found {number}");
                self.report(span, message);
            }
        }
    }

    fn check_chart_rows(&mut self, chart: &Chart, span: &Range<usize>, rows: &[ArtifactRow]) {
        if chart.row_names().next().is_none() {
            self.report(span, "expected a series with `rows` in a chart, found none");
        }
        for name in chart.row_names() {
            let message = match rows.iter().find(|row| row.name == name) {
                None => format!("expected the name of a row, found `{name}`"),
                Some(ArtifactRow { expectation: ExpectedResult::NotYet { .. }, .. }) => {
                    format!("expected a row with a value, found `{name}`, which is not yet")
                }
                Some(ArtifactRow { expectation: ExpectedResult::NotComparable { .. }, .. })
                    if chart.is_comparison() =>
                {
                    format!("expected a comparable row beside a published curve, found `{name}`")
                }
                Some(_) => continue,
            };
            self.report(span, message);
        }
    }

    /// Fills in the defaults of a row that has been validated.
    fn convert_row(&self, row: WrittenRow, default_source: &str) -> ArtifactRow {
        let here = row.here.unwrap_or_default();
        let expectation = match row.kind {
            WrittenKind::Verdict => ExpectedResult::Published,
            WrittenKind::Erratum => {
                ExpectedResult::Erratum { here, why: row.erratum.unwrap_or_default() }
            }
            WrittenKind::Differs => ExpectedResult::Differs { here },
            WrittenKind::Beside => ExpectedResult::NotComparable { here },
            WrittenKind::Own => ExpectedResult::Own { here },
            WrittenKind::NotYet => {
                ExpectedResult::NotYet { reason: row.reason.unwrap_or_default() }
            }
        };
        let source = if row.kind == WrittenKind::Own {
            String::new()
        } else {
            row.source.unwrap_or_else(|| default_source.to_string())
        };

        let Range { start, end } = row.name.span();
        ArtifactRow {
            name: row.name.into_inner(),
            span: Span::new(self.file, start, end),
            part_of: row.part_of,
            source,
            read: row.read.unwrap_or(self.material),
            place: row.place,
            claim: row.claim,
            published: row.published,
            is_from_prose: row.prose,
            program: row.program.unwrap_or(self.authorship),
            adjusted: row.adjusted,
            command: row.command,
            pointer: row.value.unwrap_or_else(|| "/verdict".to_string()),
            exit: row.exit,
            expectation,
            note: row.note,
            slow: row.slow,
        }
    }
}

/// Returns whether an argument is an option that writes a file. Short options may be combined, as
/// in `-qo`.
fn writes_file(argument: &str) -> bool {
    if argument.starts_with("--") {
        let name = argument.split_once('=').map_or(argument, |(name, _)| name);
        WRITING_OPTIONS.contains(&name)
    } else {
        argument.starts_with('-') && argument.contains('o')
    }
}
