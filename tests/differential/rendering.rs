//! Renders the answers of the random campaigns in full, because an explanation can fail on a run
//! that the search handles well.

use dedalus::program::Program;
use questions::check::{CheckCase, CheckCommand, view};
use questions::json::Statistics;
use render::style::Style;
use render::{page, terminal};
use support::load::Source;
use verify::ProblemAnswer;

/// Renders an answer as text and as a page, both briefly and with all steps and reasons.
pub(crate) fn render(case: &CheckCase<'_>) {
    let verdict = case.answer.verdict.name();
    for in_depth in [false, true] {
        let document = view::document(&CheckCase { in_depth, ..*case }, &Statistics::default());
        let text = terminal::print(&document, Style { color: false, width: 120 }, in_depth);
        assert!(text.starts_with(verdict), "{text}");
        assert!(page::write(&document, "check", &[], in_depth).contains(verdict));
    }
}

/// Like [`render`], for a program that was read from this text.
pub(crate) fn render_answer(text: &str, program: &Program, answer: &ProblemAnswer) {
    let sources = Source::text(text).parse().sources;
    let analysis = classifier::analyze(program);
    render(&CheckCase::new(CheckCommand::Check, &[], &sources, program, &analysis, answer));
}
