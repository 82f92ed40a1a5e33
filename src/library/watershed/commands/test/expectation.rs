//! Parses the expected answers that a program states in comments.
//!
//! A line that starts with `// expect: …` expects one of `class C`, `confluent`,
//! `diffluent FACT, …`, `holds`, `holds PROPERTY, …`, `violated PROPERTY, …`, `vacuous`,
//! `inconclusive`, `inconclusive bound:B`, `error`, `error CODE, …`, `states N` and
//! `transitions N`. The listed facts, properties and codes must be among those that are found.
//! `proved` and `refuted` are about `prove` instead of `check`.
//!
//! - `// expect[--restarts 1]: …` is about the program with these options. `[fifo]` is short for
//!   `[--network fifo]`.
//! - `// expect[faults 4/2/1]: …` is about lost messages and crashes (see [`super::faults`]).
//! - `// error[CODE]: text` and `// warning[CODE]: text` expect a diagnostic on the same line, with
//!   `text` in its message. If the comment is alone on its line, it is about the next line that is
//!   neither blank nor a `//` comment.
//!
//! Any other comment that looks like an expectation is an error, so that none is ignored.

use crate::codes;
use crate::commands::test::faults;
use crate::commands::test::faults::FaultExpectation;
use crate::list::items;
use dedalus::diagnostic::Diagnostic;
use dedalus::source::{self, FileId, SourceMap, Span};

/// An expected answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Expectation {
    /// The program is in this class, and in no smaller one.
    Class(String),
    /// The program is confluent.
    Confluent,
    /// The program is diffluent, and these facts are contested: in some outcomes, but not in all.
    Diffluent(Vec<String>),
    /// These properties hold. If none is given, the verdict is `holds`.
    Holds(Vec<String>),
    /// These properties are violated.
    Violated(Vec<String>),
    /// All goals hold, but one of them was not put to the test.
    Vacuous,
    /// `prove` establishes all goals.
    Proved,
    /// `prove` finds a counterexample.
    Refuted,
    /// The answer is inconclusive, because of this limit if it is given.
    Inconclusive(Option<String>),
    /// The program is invalid. These codes are among its errors.
    Error(Vec<String>),
    /// The number of states without reductions.
    States(usize),
    /// The number of transitions without reductions.
    Transitions(usize),
    /// The effect of faults in synchronous rounds.
    Faults(FaultExpectation),
    /// An expectation about the program with the options in the text, which [`super::options`]
    /// reads.
    WithOptions(String, Box<Expectation>),
    /// The program has this error or warning.
    Diagnostic(ExpectedDiagnostic),
}

/// What `// error[CODE]: text` or `// warning[CODE]: text` expects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ExpectedDiagnostic {
    pub code: String,
    /// A part of the message. May be empty.
    pub text: String,
    /// The number of the line, counted from 1, or [`NO_LINE`].
    pub line: usize,
}

/// The line of an expected diagnostic for which no line of code has been found.
const NO_LINE: usize = 0;

impl ExpectedDiagnostic {
    /// Returns whether `diagnostic` has the expected code, text and line.
    pub(super) fn matches(&self, sources: &SourceMap, diagnostic: &Diagnostic) -> bool {
        let Some(label) = &diagnostic.primary else { return false };
        let (line, _) = sources.line_column(label.span);
        codes::lookup(&self.code) == Some(diagnostic.code)
            && diagnostic.message.contains(&self.text)
            && line == self.line
    }
}

/// Parses the expectations of a file. Returns each one with its place, and an error for each one
/// that is invalid.
pub(super) fn read(
    sources: &SourceMap,
    file: FileId,
) -> (Vec<(Expectation, Span)>, Vec<Diagnostic>) {
    let mut expectations = Vec::new();
    let mut errors = Vec::new();
    // Expected diagnostics wait here for the line of code that they are about.
    let mut pending = Vec::new();
    let mut offset = 0;
    for (index, line) in source::lines(&sources.file(file).text).enumerate() {
        let span = Span::new(file, offset, offset + line.trim_end().len());
        offset += line.len();

        let comments = SplitComment::all_in(line);
        if let Some(comment) = comments.iter().find(|comment| comment.resembles_expect()) {
            match comment.parse_expect(span) {
                Ok(expectation) => expectations.push((expectation, span)),
                Err(error) => errors.push(*error),
            }
            continue;
        }

        if let Some(expected) = parse_expected_diagnostic(line) {
            pending.push(expected);
        } else if comments.iter().any(SplitComment::resembles_diagnostic) {
            let message = "expected `// error[CODE]` or `// warning[CODE]`";
            errors.push(*malformed(span, message, "example: `// error[E0502]: no step 0`"));
        }

        let has_code = !line.trim().is_empty() && !line.trim_start().starts_with("//");
        if has_code {
            for mut expected in pending.drain(..) {
                expected.line = index + 1;
                expectations.push((Expectation::Diagnostic(expected), span));
            }
        }
    }

    // Comments after the last line of the program are about no line, so they always fail.
    let end = Span::new(file, offset, offset);
    for expected in pending {
        expectations.push((Expectation::Diagnostic(expected), end));
    }
    (expectations, errors)
}

/// A comment, split around its first word.
struct SplitComment<'a> {
    /// The line up to and including the comment marker.
    prefix: &'a str,
    /// The first word of the comment, such as `expect`.
    keyword: &'a str,
    /// The text after the keyword.
    rest: &'a str,
}

impl<'a> SplitComment<'a> {
    /// Returns a comment for each marker in a line: `//`, `/*`, or a leading `*`.
    fn all_in(line: &'a str) -> Vec<Self> {
        let mut comments = Vec::new();
        for (offset, _) in line.match_indices(['/', '*']) {
            let (prefix, text) = line.split_at(offset + 1);
            if prefix.ends_with("//") || prefix.ends_with("/*") || prefix.trim() == "*" {
                let text = text.trim_start_matches('!').trim_start();
                let end = text.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(text.len());
                let (keyword, rest) = text.split_at(end);
                comments.push(SplitComment { prefix, keyword, rest });
            }
        }
        comments
    }

    fn has_keyword(&self, spellings: &[&str]) -> bool {
        spellings.iter().any(|spelling| self.keyword.eq_ignore_ascii_case(spelling))
    }

    /// Returns whether this is `// expect: …`, or a near miss such as `/* Expected: … */`.
    fn resembles_expect(&self) -> bool {
        // Leave prose alone, such as `// expect nothing of this node`.
        let has_punctuation = self.rest.trim_start().starts_with([':', '[', '(', '=']);
        let only_lacks_colon = self.keyword == "expect" && parse_answer(self.rest.trim()).is_some();
        self.has_keyword(&["expect", "expects", "expected"])
            && (has_punctuation || only_lacks_colon)
    }

    /// Returns whether this expects a diagnostic, or is a near miss such as `//Error[E1`.
    fn resembles_diagnostic(&self) -> bool {
        // Leave prose alone, such as `// Warning [1]: slow`.
        let Some(code) = self.rest.trim_start().strip_prefix('[') else { return false };
        let is_footnote = code.split_once(']').is_some_and(|(text, _)| text.parse::<u8>().is_ok());
        self.has_keyword(&["error", "warning"]) && !is_footnote
    }

    /// Returns the parts of `// expect[OPTIONS]: ANSWER` or `// expect: ANSWER`, or `None` if the
    /// comment has neither form.
    fn options_and_answer(&self) -> Option<(Option<&'a str>, &'a str)> {
        if self.prefix.trim_start() != "//" || self.keyword != "expect" {
            return None;
        }
        if let Some(answer) = self.rest.strip_prefix(':') {
            return Some((None, answer.trim()));
        }
        let (options, answer) = self.rest.strip_prefix('[')?.split_once("]:")?;
        Some((Some(options.trim()), answer.trim()))
    }

    fn parse_expect(&self, span: Span) -> Result<Expectation, Box<Diagnostic>> {
        let Some((options, answer)) = self.options_and_answer() else {
            let message = "expected `// expect:` or `// expect[OPTIONS]:` at the start of a line";
            return Err(malformed(span, message, "example: `// expect: confluent`"));
        };

        if let Some(parameters) = options.and_then(|options| options.strip_prefix("faults")) {
            let Some(expectation) = faults::read(parameters, answer) else {
                let help = "write `// expect[faults EOT/EFF/CRASHES]: VERDICT`, \
                            such as `// expect[faults 4/2/1]: counterexample 2`";
                return Err(malformed(span, "this expectation about faults is invalid", help));
            };
            return Ok(Expectation::Faults(expectation));
        }

        let Some(expectation) = parse_answer(answer) else {
            let message =
                format!("expected a class, a verdict or a number of states, found `{answer}`");
            let help = "examples: `// expect: confluent`, `// expect: diffluent runaway(#n1)`";
            return Err(malformed(span, &message, help));
        };
        match options {
            None => Ok(expectation),
            Some("fifo") => with_options(expectation, "--network fifo", span),
            Some(options) => with_options(expectation, options, span),
        }
    }
}

/// Attaches options to an expectation, if they are valid for it.
fn with_options(
    expectation: Expectation,
    options: &str,
    span: Span,
) -> Result<Expectation, Box<Diagnostic>> {
    if matches!(expectation, Expectation::Class(_) | Expectation::Error(_)) {
        let message = "a class or an error does not depend on options";
        return Err(malformed(span, message, "remove the options in brackets"));
    }
    if super::options::parse(options).is_none() {
        let message =
            format!("expected options for faults, deliveries or constants, found `{options}`");
        let help = "examples: `// expect[--omissions 1 --faulty a]: violated`, \
                    `// expect[fifo]: confluent`";
        return Err(malformed(span, &message, help));
    }
    Ok(Expectation::WithOptions(options.to_string(), Box::new(expectation)))
}

fn malformed(span: Span, message: &str, help: &str) -> Box<Diagnostic> {
    let error = Diagnostic::at(codes::MALFORMED_EXPECTATION, span, message, "cannot be parsed");
    Box::new(error.help(help).help("`watershed explain E0609` lists all forms"))
}

/// Parses the words after the colon, such as `diffluent p(#a)`.
fn parse_answer(words: &str) -> Option<Expectation> {
    let (word, rest) = words.split_once(char::is_whitespace).unwrap_or((words, ""));
    let rest = rest.trim();
    match word {
        "class" if ["dedalus+", "dedalus-s", "dedalus"].contains(&rest) => {
            Some(Expectation::Class(rest.to_string()))
        }
        "confluent" if rest.is_empty() => Some(Expectation::Confluent),
        "diffluent" => Some(Expectation::Diffluent(items(rest))),
        "holds" => Some(Expectation::Holds(items(rest))),
        "violated" => Some(Expectation::Violated(items(rest))),
        "vacuous" if rest.is_empty() => Some(Expectation::Vacuous),
        "proved" if rest.is_empty() => Some(Expectation::Proved),
        "refuted" if rest.is_empty() => Some(Expectation::Refuted),
        "inconclusive" if rest.is_empty() => Some(Expectation::Inconclusive(None)),
        "inconclusive" => rest
            .strip_prefix("bound:")
            .map(|bound| Expectation::Inconclusive(Some(bound.to_string()))),
        "error" => Some(Expectation::Error(items(rest))),
        "states" => rest.parse().ok().map(Expectation::States),
        "transitions" => rest.parse().ok().map(Expectation::Transitions),
        _ => None,
    }
}

/// Parses `// error[CODE]: text` or `// warning[CODE]: text` in a line.
fn parse_expected_diagnostic(line: &str) -> Option<ExpectedDiagnostic> {
    let (_, comment) =
        ["// error[", "// warning["].iter().find_map(|mark| line.split_once(mark))?;
    let (code, rest) = comment.split_once(']')?;
    let text = rest.trim_start().strip_prefix(':').unwrap_or(rest).trim();
    Some(ExpectedDiagnostic {
        code: code.trim().to_string(),
        text: text.to_string(),
        line: NO_LINE,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_text(text: &str) -> (Vec<Expectation>, Vec<Diagnostic>) {
        let mut sources = SourceMap::new();
        let file = sources.add("a.ded", text);
        let (expectations, errors) = read(&sources, file);
        (expectations.into_iter().map(|(expectation, _)| expectation).collect(), errors)
    }

    #[test]
    fn each_kind_is_read() {
        let (expectations, errors) = read_text(
            "// expect: class dedalus-s\n// expect: diffluent p(#n, a), q(#n)\n\
             // expect: states 7\n\
             // expect: inconclusive bound:copies\n// expect: error E0203, E0204\n",
        );
        assert_eq!(errors, []);
        assert_eq!(
            expectations,
            [
                Expectation::Class("dedalus-s".into()),
                Expectation::Diffluent(vec!["p(#n, a)".into(), "q(#n)".into()]),
                Expectation::States(7),
                Expectation::Inconclusive(Some("copies".into())),
                Expectation::Error(vec!["E0203".into(), "E0204".into()]),
            ]
        );
    }

    #[test]
    fn fifo_applies_only_to_verdicts_and_counts() {
        let (expectations, errors) =
            read_text("// expect[fifo]: confluent\n  // expect[fifo]: states 3\n");
        let fifo = |expectation| {
            Expectation::WithOptions("--network fifo".to_string(), Box::new(expectation))
        };
        assert_eq!(
            (expectations, errors),
            (vec![fifo(Expectation::Confluent), fifo(Expectation::States(3))], vec![])
        );
        let (expectations, errors) =
            read_text("// expect[fifo]: class dedalus\n// expect[fifo]: nothing\n");
        assert_eq!((expectations.len(), errors.len()), (0, 2));
    }

    #[test]
    fn no_comment_that_looks_like_an_expectation_is_ignored() {
        for line in [
            "// expect[omissions 1]: holds",
            "// expect[--include ..]: holds",
            "// expect[--omissions many]: holds",
            "// expect [fifo]: holds",
            "// expect[fifo] holds",
            "// expect confluent",
            "// Expect: confluent",
            "// expected: confluent",
            "/// expect: confluent",
            "/* expect: confluent */",
            "p(a); // expect: confluent",
        ] {
            let (expectations, errors) = read_text(line);
            assert_eq!((expectations.len(), errors.len()), (0, 1), "{line}");
        }
        assert_eq!(
            read_text("// expect nothing of this node\n// We expect: little\nexpect(a);"),
            (vec![], vec![])
        );
    }

    #[test]
    fn a_diagnostic_is_expected_on_the_same_or_the_next_line() {
        let (expectations, _) = read_text(
            "p(a); // error[E0202]: no column\n// warning[W0201]\n// a comment\n\
             q(X) :- r(X);\n// error[E1]\n",
        );
        let at = |code: &str, text: &str, line| {
            Expectation::Diagnostic(ExpectedDiagnostic {
                code: code.into(),
                text: text.into(),
                line,
            })
        };
        assert_eq!(
            expectations,
            [at("E0202", "no column", 1), at("W0201", "", 4), at("E1", "", NO_LINE)]
        );
    }

    #[test]
    fn a_misspelled_expected_diagnostic_is_an_error() {
        for comment in [
            "//error[E1]",
            "// Error[E1]",
            "// error[E1",
            "// warning [W1]",
            "/* error[E1] */",
            "//! error[E1]",
        ] {
            let (expectations, errors) = read_text(&format!("p(a); {comment}"));
            assert_eq!((expectations.len(), errors.len()), (0, 1), "{comment}");
        }
        assert_eq!(read_text("// Warning: slow\n// error(X) is an output"), (vec![], vec![]));
        assert_eq!(read_text("// Warning [1]: slow"), (vec![], vec![]));
    }

    #[test]
    fn unknown_answers_are_errors() {
        let (expectations, errors) = read_text(
            "\n// expect: deadlock\n// expect: states many\n// expect: class dedalus++\n",
        );
        assert_eq!(expectations, []);
        assert_eq!(errors.len(), 3);
        assert!(errors.iter().all(|diagnostic| diagnostic.code == codes::MALFORMED_EXPECTATION));
    }
}
