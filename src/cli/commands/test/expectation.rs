//! Parses the expected answers that a program states in comments.
//!
//! A line that starts with `// expect: …` expects one of `class C`, `confluent`,
//! `diffluent FACT, …`, `holds`, `holds PROPERTY, …`, `violated PROPERTY, …`, `inconclusive`,
//! `inconclusive bound:B`, `error`, `error CODE, …`, `states N` and `transitions N`. The listed
//! facts, properties and codes must be among those that are found.
//!
//! - `// expect[--restarts 1]: …` is about the program with these options. `[fifo]` is short for
//!   `[--network fifo]`.
//! - `// expect[faults 4/2/1]: …` is about lost messages and crashes (see [`super::faults`]).
//! - `// error[CODE]: text` and `// warning[CODE]: text` expect a diagnostic on the same line, with
//!   `text` in its message. If the comment is alone on its line, it is about the next line that is
//!   not such a comment.
//!
//! Any other comment that looks like an expectation is an error, so that none is ignored.

use crate::commands::test::faults;
use crate::commands::test::faults::FaultExpectation;
use crate::session::list::items;
use crate::session::options::FaultOptions;
use clap::Parser;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Order, resolve};
use dedalus::source::{FileId, SourceMap, Span};
use dedalus::syntax::load::Input;

/// An expected answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Expectation {
    /// The program is in this class, and in no smaller one.
    Class(String),
    /// The program is confluent.
    Confluent,
    /// The program is diffluent, and these facts are contested.
    Diffluent(Vec<String>),
    /// These properties hold. If none is given, the verdict is `holds`.
    Holds(Vec<String>),
    /// These properties are violated.
    Violated(Vec<String>),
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
    /// An expectation about the program with some options, which [`options`] reads.
    With(String, Box<Expectation>),
    /// There is a diagnostic with this code and text on this line.
    Diagnostic {
        /// The code of the diagnostic.
        code: String,
        /// A part of the message. May be empty.
        text: String,
        /// The number of the line, counted from 1.
        line: usize,
    },
}

/// Parses the expectations of a file. Returns each one with its place, and an error for each one
/// that is invalid.
pub fn read(sources: &SourceMap, file: FileId) -> (Vec<(Expectation, Span)>, Vec<Diagnostic>) {
    let (mut expectations, mut broken) = (Vec::new(), Vec::new());
    let mut pending: Vec<(String, String)> = Vec::new();
    let mut start = 0;
    for (index, line) in sources.file(file).text.split_inclusive('\n').enumerate() {
        let here = Span::new(file, start, start + line.trim_end().len());
        start += line.len();
        let number = index + 1;
        if let Some(read) = stated(line, here) {
            match read {
                Ok(expectation) => expectations.push((expectation, here)),
                Err(wrong) => broken.push(wrong.help("`watershed explain E0609` lists all forms")),
            }
            continue;
        }
        let found = inline(line);
        let alone = line.trim_start().starts_with("//");
        match found {
            Some(expected) if alone => pending.push(expected),
            None if alone || line.trim().is_empty() => {}
            found => {
                let of_line = pending.drain(..).chain(found);
                expectations.extend(of_line.map(|(code, text)| {
                    (Expectation::Diagnostic { code, text, line: number }, here)
                }));
            }
        }
    }
    // Comments after the last line of the program are about no line, so they always fail.
    let end = Span::new(file, start, start);
    expectations.extend(
        pending
            .into_iter()
            .map(|(code, text)| (Expectation::Diagnostic { code, text, line: 0 }, end)),
    );
    (expectations, broken)
}

/// Parses the expectation in a line. Returns `None` if no comment in the line looks like one.
fn stated(line: &str, here: Span) -> Option<Result<Expectation, Diagnostic>> {
    let (before, word, rest) = line.match_indices(['/', '*']).find_map(|(at, _)| {
        let text = line[at + 1..].trim_start();
        let (word, rest) =
            text.split_at(text.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(text.len()));
        let is_word =
            ["expect", "expects", "expected"].iter().any(|known| word.eq_ignore_ascii_case(known));
        let is_comment =
            line[..=at].ends_with("//") || line[..=at].ends_with("/*") || line[..=at].trim() == "*";
        let first = rest.split_whitespace().next().unwrap_or_default();
        let is_stated = first.starts_with([':', '[', '(', '='])
            || word == "expect" && expectation(rest.trim()).is_some();
        (is_word && is_comment && is_stated).then_some((&line[..=at], word, rest))
    })?;
    let wrong = |message: String, help: &str| {
        Some(Err(Diagnostic::at(codes::MALFORMED_EXPECTATION, here, message, "cannot be parsed")
            .help(help)))
    };
    let parts = rest.strip_prefix(':').map(|words| (None, words));
    let parts = parts.or_else(|| {
        rest.strip_prefix('[')?.split_once("]:").map(|(with, words)| (Some(with.trim()), words))
    });
    let Some((with, words)) = parts.filter(|_| before.trim_start() == "//" && word == "expect")
    else {
        let message =
            "expected `// expect:` or `// expect[OPTIONS]:` at the start of a line".to_string();
        return wrong(message, "example: `// expect: confluent`");
    };
    if let Some(parameters) = with.and_then(|with| with.strip_prefix("faults")) {
        let help = "write `// expect[faults EOT/EFF/CRASHES]: VERDICT`, such as `// expect[faults 4/2/1]: counterexample 2`";
        return match faults::read(parameters, words) {
            Some(expectation) => Some(Ok(Expectation::Faults(expectation))),
            None => wrong("this expectation about faults is invalid".to_string(), help),
        };
    }
    let Some(expectation) = expectation(words.trim()) else {
        let message =
            format!("expected a class, a verdict or a number of states, found `{}`", words.trim());
        return wrong(
            message,
            "examples: `// expect: confluent`, `// expect: diffluent runaway(#n1)`",
        );
    };
    match with.map(|with| if with == "fifo" { "--network fifo" } else { with }) {
        None => Some(Ok(expectation)),
        Some(_) if matches!(expectation, Expectation::Class(_) | Expectation::Error(_)) => wrong(
            "a class or an error does not depend on options".to_string(),
            "remove the options in brackets",
        ),
        Some(with) if options(with).is_some() => {
            Some(Ok(Expectation::With(with.to_string(), Box::new(expectation))))
        }
        Some(with) => wrong(
            format!("expected options for faults, deliveries or constants, found `{with}`"),
            "examples: `// expect[--omissions 1 --faulty a]: violated`, `// expect[fifo]: confluent`",
        ),
    }
}

/// The options that an expectation can have. None of them names a file.
#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
struct Options {
    #[command(flatten)]
    faults: FaultOptions,
    #[arg(long, value_parser = ["any", "fifo"])]
    network: Option<String>,
    #[arg(long, value_parser = ["any", "one"])]
    delivery: Option<String>,
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..65536))]
    drift: Option<u32>,
    #[arg(long = "const")]
    constants: Vec<String>,
}

/// Parses the options of an expectation. The inputs are the values of constants. Returns `None` if
/// they are invalid.
pub fn options(text: &str) -> Option<(resolve::Options, Vec<Input>)> {
    let Options { faults, network, delivery, drift, constants } =
        Options::try_parse_from(text.split_whitespace()).ok()?;
    let (order, serial) =
        (network.and_then(|name| Order::named(&name)), delivery.map(|name| name == "one"));
    let options = resolve::Options {
        faults: faults.limits().ok()?,
        order,
        serial,
        drift,
        ..resolve::Options::default()
    };
    Some((options, constants.into_iter().map(Input::Constant).collect()))
}

fn expectation(words: &str) -> Option<Expectation> {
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
fn inline(line: &str) -> Option<(String, String)> {
    let (_, comment) =
        ["// error[", "// warning["].iter().find_map(|mark| line.split_once(mark))?;
    let (code, rest) = comment.split_once(']')?;
    let text = rest.trim_start().strip_prefix(':').unwrap_or(rest).trim();
    Some((code.trim().to_string(), text.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_text(text: &str) -> (Vec<Expectation>, Vec<Diagnostic>) {
        let mut sources = SourceMap::new();
        let file = sources.add("a.ded", text);
        let (expectations, broken) = read(&sources, file);
        (expectations.into_iter().map(|(expectation, _)| expectation).collect(), broken)
    }

    #[test]
    fn each_kind_is_read() {
        let (expectations, broken) = read_text(
            "// expect: class dedalus-s\n// expect: diffluent p(#n, a), q(#n)\n// expect: states 7\n\
             // expect: inconclusive bound:copies\n// expect: error E0203, E0204\n",
        );
        assert_eq!(broken, []);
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
    fn verdicts_and_numbers_may_be_of_ordered_channels() {
        let (expectations, broken) =
            read_text("// expect[fifo]: confluent\n  // expect[fifo]: states 3\n");
        let fifo =
            |expectation| Expectation::With("--network fifo".to_string(), Box::new(expectation));
        assert_eq!(
            (expectations, broken),
            (vec![fifo(Expectation::Confluent), fifo(Expectation::States(3))], vec![])
        );
        let (expectations, broken) =
            read_text("// expect[fifo]: class dedalus\n// expect[fifo]: nothing\n");
        assert_eq!((expectations.len(), broken.len()), (0, 2));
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
            let (expectations, broken) = read_text(line);
            assert_eq!((expectations.len(), broken.len()), (0, 1), "{line}");
        }
        assert_eq!(
            read_text("// expect nothing of this node\n// We expect: little\nexpect(a);"),
            (vec![], vec![])
        );
    }

    #[test]
    fn comments_speak_of_their_line_or_of_the_next() {
        let (expectations, _) = read_text(
            "p(a); // error[E0202]: no column\n// warning[W0201]\n// a comment\nq(X) :- r(X);\n// error[E1]\n",
        );
        let at = |code: &str, text: &str, line| Expectation::Diagnostic {
            code: code.into(),
            text: text.into(),
            line,
        };
        assert_eq!(
            expectations,
            [at("E0202", "no column", 1), at("W0201", "", 4), at("E1", "", 0)]
        );
    }

    #[test]
    fn what_is_no_expectation_is_reported_with_its_line() {
        let (expectations, broken) = read_text(
            "\n// expect: deadlock\n// expect: states many\n// expect: class dedalus++\n",
        );
        assert_eq!(expectations, []);
        assert_eq!(broken.len(), 3);
        assert!(broken.iter().all(|finding| finding.code == codes::MALFORMED_EXPECTATION));
    }
}
