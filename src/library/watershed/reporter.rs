//! Collects the warnings of a question, and makes its [`Report`].

use crate::json::DiagnosticObject;
use crate::{Checker, Report};
use dedalus::diagnostic::Diagnostic;
use dedalus::source::SourceMap;
use questions::report::Answer;
use render::document::Block;
use render::style::Style;
use semantics::budget::Budget;
use std::time::Instant;

pub(crate) struct Reporter {
    command: &'static str,
    started: Instant,
    diagnostics: Vec<DiagnosticObject>,
}

impl Checker {
    /// Starts the clock for a question.
    pub(crate) fn start(&self, command: &'static str) -> (Reporter, Budget) {
        let started = Instant::now();
        let reporter = Reporter { command, started, diagnostics: Vec::new() };
        (reporter, self.settings.limits.budget_from(started))
    }
}

impl Reporter {
    /// Adds the warnings that no `// allow:` comment suppresses.
    pub(crate) fn warn(&mut self, sources: &SourceMap, warnings: &[Diagnostic]) {
        let shown = warnings.iter().filter(|warning| !sources.silences(warning));
        self.diagnostics.extend(shown.map(|warning| DiagnosticObject::new(sources, warning)));
    }

    pub(crate) fn finish<A: Answer>(self, answer: &A) -> Report<A::Details> {
        let unknown_peak = || 0;
        let search = answer.search_statistics();
        let statistics = questions::memory::statistics(&search, self.started, unknown_peak);

        // Suggested command lines would lack the settings of the checker.
        let mut document = answer.document(&statistics);
        for part in &mut document.parts {
            part.blocks.retain(|block| !matches!(block, Block::Commands(_)));
        }
        document.parts.retain(|part| !part.blocks.is_empty());
        let is_verbose = false;
        let text = render::terminal::print(&document, Style::plain(), is_verbose);

        Report::new(self.command, answer.details(), self.diagnostics, statistics)
            .with_answer(answer, text)
    }
}
