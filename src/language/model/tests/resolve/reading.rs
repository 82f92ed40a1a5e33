//! Functions that read program texts, for the other tests of the resolver.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, RelationId};
use dedalus::source::SourceMap;
use model::ResolveOptions;
use support::load::{Resolved, Source};

/// Resolves a fragment of a program. Fragments have unused names, so the warnings about those are
/// left out.
pub(super) fn read_with(
    text: &str,
    options: &ResolveOptions,
) -> (SourceMap, Option<Program>, Vec<Diagnostic>) {
    let (sources, program, mut diagnostics) = read_whole(text, options);
    diagnostics
        .retain(|finding| ![codes::SINGLETON_VARIABLE, codes::UNREAD_HEAD].contains(&finding.code));
    (sources, program, diagnostics)
}

/// Resolves a text, which must have no syntax errors.
pub(super) fn read_whole(
    text: &str,
    options: &ResolveOptions,
) -> (SourceMap, Option<Program>, Vec<Diagnostic>) {
    let source = Source::text(text).with_options(options);
    let mistakes = source.parse().diagnostics;
    let of_syntax = |mistake: &Diagnostic| mistake.code.0.starts_with("E01");
    assert!(!mistakes.iter().any(of_syntax), "{text}\n{mistakes:#?}");
    let Resolved { sources, program, diagnostics } = source.resolve();
    assert_eq!(
        program.is_none(),
        diagnostics.iter().any(Diagnostic::is_error),
        "{text}\n{diagnostics:#?}"
    );
    (sources, program, diagnostics)
}

/// Returns the code and the line of each diagnostic, in order. The line is 0 if the diagnostic has
/// no position.
pub(super) fn findings_with(text: &str, options: &ResolveOptions) -> Vec<(&'static str, usize)> {
    let (sources, _, diagnostics) = read_with(text, options);
    for diagnostic in &diagnostics {
        assert!(
            diagnostic.code.explanation().is_some(),
            "{:?} is not in the table",
            diagnostic.code
        );
    }
    let line =
        |d: &Diagnostic| d.primary.as_ref().map_or(0, |label| sources.line_column(label.span).0);
    diagnostics.iter().map(|d| (d.code.0, line(d))).collect()
}

/// Like [`findings_with`], with default options.
pub(super) fn findings(text: &str) -> Vec<(&'static str, usize)> {
    findings_with(text, &ResolveOptions::default())
}

/// Returns the diagnostics of a text.
pub(super) fn diagnostics(text: &str) -> Vec<Diagnostic> {
    read_with(text, &ResolveOptions::default()).2
}

/// Returns the relation with this name.
pub(super) fn relation(program: &Program, name: &str) -> RelationId {
    program.relation_named(name).unwrap_or_else(|| panic!("no relation {name}"))
}

#[test]
fn a_variable_under_notin_is_unrelated_to_a_location_of_the_same_name() {
    let facts =
        "nodes a, b; p(#a, a); p(#a, b); p(#b, b); q(#a, b); q(#b, a); r(#a, a); never bad;";
    for (rules, code) in [
        ("h()@next :- notin r(B), forall (p(#Z, X) => r(#Z, X)); bad() :- h(#b);", "E1808"),
        ("bad() :- forall (notin q(#B, B) => p(#Z, Z), r(Z));", "E2107"),
    ] {
        for name in ["Z", "B"] {
            let found = findings_with(
                &format!("{facts} {}", rules.replace('Z', name)),
                &ResolveOptions::default(),
            );
            assert!(found.contains(&(code, 1)), "{rules} with {name}: {found:?}");
        }
    }
}
