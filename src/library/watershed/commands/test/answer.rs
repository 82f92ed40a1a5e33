//! The answer of `watershed test`: a table with one row for each program.

use crate::commands::test::examine::{TestFailure, TestReport};
use dedalus::escape;
use questions::json::{FailureObject, SpanObject, Statistics, TestObject, TestedProgram};
use questions::keywords::{ProgramVerdict, TestResult, TestVerdict};
use questions::report::{Answer, Exit};
use questions::sarif;
use render::document::{Document, Headline};
use render::style::{Style, Tone};
use render::terminal;
use std::fmt::Write as _;
use verify::statistics::SearchStatistics;

const COLUMNS: [&str; 6] = ["program", "result", "class", "verdict", "states", "transitions"];

/// The columns from this index on hold numbers, and are aligned to the right.
const FIRST_NUMERIC_COLUMN: usize = 4;

/// The results of all programs so far.
#[derive(Default)]
pub(super) struct TestAnswer {
    /// The files and directories, as the user wrote them.
    pub names: Vec<String>,
    pub programs: Vec<TestedProgram>,
    /// The totals of all searches.
    pub search: SearchStatistics,
    /// The exit code, if the command was interrupted, or expectations are malformed or missing.
    pub overriding_exit: Option<Exit>,
}

impl TestAnswer {
    /// Adds the result of one program.
    pub(super) fn add(&mut self, report: &TestReport) {
        if let Some(search) = report.search {
            self.search.states += search.states;
            self.search.transitions += search.transitions;
            self.search.local_steps += search.local_steps;
        }
        self.programs.push(program_object(report));
    }

    fn count(&self, result: TestResult) -> usize {
        self.programs.iter().filter(|program| program.result == result).count()
    }

    fn verdict(&self) -> TestVerdict {
        if self.exit() == Exit::Yes { TestVerdict::Met } else { TestVerdict::NotMet }
    }
}

impl Answer for TestAnswer {
    type Details = TestObject;

    fn exit(&self) -> Exit {
        match self.overriding_exit {
            Some(exit) => exit,
            None if self.count(TestResult::NotMet) > 0 => Exit::No,
            None => Exit::Yes,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let met = self.count(TestResult::Met);
        let failed = self.count(TestResult::NotMet);
        let programs = render::words::counted((met + failed) as u64, "program");
        let rest = match self.count(TestResult::None) {
            0 => String::new(),
            untested => format!(" ({untested} more without expectations)"),
        };

        let meaning = if failed > 0 {
            format!("an expectation fails in {failed} of {programs}{rest}")
        } else if met > 0 {
            format!("the expectations hold in {programs}{rest}")
        } else {
            "no expectation was checked".to_string()
        };
        let tone = if failed == 0 { Tone::Good } else { Tone::Bad };
        Document { headline: Headline::new(self.verdict(), tone, meaning), ..Document::default() }
    }

    fn details(&self) -> TestObject {
        TestObject {
            program: self.names.clone(),
            verdict: self.verdict(),
            programs: self.programs.clone(),
        }
    }

    fn text(&self, document: &Document<'_>, style: Style, _: bool) -> Option<String> {
        let table = render_table(&self.programs, style);
        Some(format!("{table}\n{}", terminal::headline(&document.headline, style)))
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.search
    }

    fn findings(&self) -> Vec<sarif::SarifFinding> {
        sarif::test_findings(&self.programs)
    }
}

fn program_object(report: &TestReport) -> TestedProgram {
    let result = if !report.failures.is_empty() || !report.malformed.is_empty() {
        TestResult::NotMet
    } else if report.expectations == 0 {
        TestResult::None
    } else {
        TestResult::Met
    };
    let verdict = if report.rounds_only {
        None
    } else {
        Some(report.verdict.map_or(ProgramVerdict::Error, Into::into))
    };
    let place = |span| SpanObject::new(&report.sources, report.sources.in_own_text(span));
    let failure_object = |failure: &TestFailure| FailureObject {
        message: failure.message.clone(),
        place: failure.span.map(place).unwrap_or_default(),
    };

    TestedProgram {
        file: report.file.clone(),
        result,
        class: report.class.map(|class| class.name()),
        verdict,
        states: report.search.map(|search| search.states),
        transitions: report.search.map(|search| search.transitions),
        expectations: report.expectations,
        failures: report.failures.iter().map(failure_object).collect(),
    }
}

/// Returns the results as a table, with the failures of a program below its row.
fn render_table(programs: &[TestedProgram], style: Style) -> String {
    let rows: Vec<_> = programs.iter().map(cells).collect();
    let mut widths = COLUMNS.map(str::len);
    for row in &rows {
        for (column, cell) in row.iter().enumerate() {
            widths[column] = widths[column].max(cell.chars().count());
        }
    }

    let mut text = String::new();
    let header = align(&COLUMNS.map(str::to_string), &widths);
    let _ = writeln!(text, "{}", style.paint(Tone::Strong, &header));
    for (program, row) in programs.iter().zip(&rows) {
        let mut row = align(row, &widths);
        if !program.failures.is_empty() {
            row = style.paint(Tone::Bad, &row);
        }
        let _ = writeln!(text, "{row}");
        for failure in &program.failures {
            let line = failure.place.line.map(|line| format!("line {line}: ")).unwrap_or_default();
            let _ = writeln!(text, "    {line}{}", failure.message);
        }
    }
    text
}

fn cells(program: &TestedProgram) -> [String; COLUMNS.len()] {
    let number = |count: Option<usize>| count.map_or("-".to_string(), |count| count.to_string());
    let result = if program.result == TestResult::None { "-" } else { program.result.name() };
    [
        escape::line(&program.file),
        result.to_string(),
        program.class.unwrap_or("-").to_string(),
        program.verdict.map_or("-", ProgramVerdict::name).to_string(),
        number(program.states),
        number(program.transitions),
    ]
}

/// Joins the cells of a row, each padded to the width of its column.
fn align(cells: &[String], widths: &[usize]) -> String {
    let mut padded = Vec::new();
    for (column, cell) in cells.iter().enumerate() {
        let width = widths[column];
        if column < FIRST_NUMERIC_COLUMN {
            padded.push(format!("{cell:<width$}"));
        } else {
            padded.push(format!("{cell:>width$}"));
        }
    }
    padded.join("  ")
}
