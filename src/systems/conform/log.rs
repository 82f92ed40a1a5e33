//! Reads a log with one JSON object per line, as docs/interface.md specifies under `conform`.
//!
//! This takes two passes, because the program must know all symbols of the log before facts can be
//! resolved against it. [`ParsedLog::read`] parses the JSON ([`parse`]), and once the program is
//! loaded with [`ParsedLog::symbols`], [`ParsedLog::steps`] turns the strings into nodes and facts
//! ([`resolve`]).

mod fields;
mod parse;
mod resolve;
pub mod version;

use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use dedalus::source::{self, SourceMap, Span};
use fields::FieldChecker;
use parse::{ParsedLine, SourceLine};
use semantics::log::LoggedStep;
use std::collections::BTreeSet;
use syntax::ast::{Argument, ExprKind};
use syntax::lexer::BYTE_ORDER_MARK;
use syntax::parser;

/// Reading stops once a log has this many errors.
const MAX_ERRORS: usize = 20;

/// A parsed log, whose nodes and facts are still strings.
#[derive(Debug)]
pub struct ParsedLog {
    /// The text of the log.
    pub sources: SourceMap,
    lines: Vec<ParsedLine>,
}

impl ParsedLog {
    /// Reads a log. `name` is the name of the file in diagnostics. Empty lines are skipped.
    ///
    /// # Errors
    /// Returns the first errors of the text, with the source map for their spans.
    pub fn read(name: &str, text: &str) -> Result<ParsedLog, (SourceMap, Vec<Diagnostic>)> {
        let mut sources = SourceMap::new();
        let file = sources.add(name, text);

        let mut lines = Vec::new();
        let mut errors = Vec::new();
        let mut field_checker = FieldChecker::default();
        let mut field_errors = BTreeSet::new();
        let mut offset = 0;
        for (number, untrimmed) in (1..).zip(source::lines(text)) {
            let end = offset + untrimmed.trim_end().len();
            let text = untrimmed.trim_end().trim_start_matches(BYTE_ORDER_MARK);
            if !text.is_empty() {
                let line =
                    SourceLine { number, text, span: Span::new(file, end - text.len(), end) };
                if let Some(error) = version::refusal(&line) {
                    return Err((sources, vec![error]));
                }
                match (field_checker.check(&line), line.parse()) {
                    // A program writes its log, so a wrong field is in many lines.
                    (Some(error), _) if !field_errors.insert(error.message.clone()) => {}
                    (Some(error), _) => errors.push(error),
                    (None, Ok(parsed)) => lines.push(parsed),
                    (None, Err(error)) => errors.push(*error),
                }
            }
            offset += untrimmed.len();
            if errors.len() == MAX_ERRORS {
                break;
            }
        }

        if errors.is_empty() { Ok(ParsedLog { sources, lines }) } else { Err((sources, errors)) }
    }

    /// Returns all symbols in the facts of the log, sorted. The program for [`ParsedLog::steps`]
    /// must be loaded with them.
    pub fn symbols(&self) -> Vec<String> {
        let facts = self.lines.iter().flat_map(ParsedLine::fact_lists).flatten();
        let distinct_facts: BTreeSet<&str> = facts.map(|fact| fact.text.as_str()).collect();
        let mut symbols = BTreeSet::new();
        for fact in distinct_facts {
            collect_symbols(fact, &mut symbols);
        }
        symbols.into_iter().collect()
    }

    /// Returns whether the log has inputs. They replace the events of the program.
    pub fn has_inputs(&self) -> bool {
        self.lines.iter().any(|line| line.input.is_some())
    }

    /// Returns the steps that the log describes, in the order of their last lines.
    ///
    /// # Errors
    /// Returns the first errors, with spans in [`ParsedLog::sources`].
    pub fn steps(&self, program: &Program) -> Result<Vec<LoggedStep>, Vec<Diagnostic>> {
        resolve::steps(program, &self.lines)
    }
}

/// Adds the symbols in the text of a fact. Syntax errors are left for [`ParsedLog::steps`] to
/// report.
fn collect_symbols(fact: &str, symbols: &mut BTreeSet<String>) {
    let mut sources = SourceMap::new();
    let file = sources.add("", fact);
    let (Some(atom), _) = parser::parse_fact(&sources, file) else { return };

    let mut pending = Vec::from_iter(atom.arguments.iter().filter_map(Argument::as_expr));
    while let Some(expr) = pending.pop() {
        match &expr.kind {
            ExprKind::Term(term) => {
                if let Some(constant) = term.constant() {
                    constant.each_symbol(&mut |name| {
                        symbols.insert(name.to_string());
                    });
                }
            }
            ExprKind::Apply(_, parts) => pending.extend(parts),
            ExprKind::Negate(_) | ExprKind::Binary(..) | ExprKind::Comprehension(_) => {}
        }
    }
}
