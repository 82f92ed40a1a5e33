//! Reads a log: one JSON object in each line.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::resolve::nearest;
use dedalus::program::{Fact, Kind, LocatedFact, NodeId, Program};
use dedalus::schedule::parse;
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::ast::{Argument, Expr, ExprKind};
use dedalus::syntax::parser;
use semantics::log::{Ending, LoggedStep};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of errors to report for one log.
const MAX_ERRORS: usize = 20;

/// The maximum depth of lists and objects in which two values of `step` may differ in spelling.
const MAX_DEPTH: usize = 16;

/// The fields of a line. All others are ignored.
const FIELDS: [&str; 9] =
    ["node", "step", "input", "received", "sent", "holds", "restart", "crash", "note"];

/// A log whose facts are not yet compared with a program.
#[derive(Debug)]
pub struct Log {
    /// The text of the log.
    pub sources: SourceMap,
    /// A warning for each unknown field that looks like a known one.
    pub warnings: Vec<Diagnostic>,
    lines: Vec<Line>,
}

#[derive(Debug)]
struct Line {
    number: usize,
    span: Span,
    node: Quoted,
    /// The value of `step`, in its [`canonical`] spelling.
    step: Option<String>,
    /// The facts of `input`, `received`, `sent` and `holds`.
    facts: [Option<Vec<Quoted>>; 4],
    ending: Option<Ending>,
}

/// A string of the log.
#[derive(Debug)]
struct Quoted {
    text: String,
    span: Span,
    /// Whether the log has the same characters between quotes, without escapes.
    is_plain: bool,
}

#[derive(Deserialize)]
struct RawLine<'a> {
    #[serde(borrow)]
    node: &'a RawValue,
    #[serde(borrow, default)]
    step: Option<&'a RawValue>,
    #[serde(borrow, default)]
    input: Option<&'a RawValue>,
    #[serde(borrow, default)]
    received: Option<&'a RawValue>,
    #[serde(borrow, default)]
    sent: Option<&'a RawValue>,
    #[serde(borrow, default)]
    holds: Option<&'a RawValue>,
    #[serde(default)]
    restart: Option<bool>,
    #[serde(default)]
    crash: Option<bool>,
}

impl Log {
    /// Reads a log. `name` is the name of the file in diagnostics. Empty lines are skipped.
    ///
    /// # Errors
    /// Returns the first errors of the text, with the source map for their spans.
    pub fn read(name: &str, text: &str) -> Result<Log, (SourceMap, Vec<Diagnostic>)> {
        let mut sources = SourceMap::new();
        let file = sources.add(name, text);
        let without_mark = text.strip_prefix('\u{feff}').unwrap_or(text);
        let (mut lines, mut wrong, mut start) =
            (Vec::new(), Vec::new(), text.len() - without_mark.len());
        let (mut warnings, mut misspelled) = (Vec::new(), BTreeMap::new());
        for (index, line) in without_mark.split_inclusive('\n').enumerate() {
            let content = line.trim_end();
            if !content.trim_start().is_empty() {
                let span = Span::new(file, start, start + content.len());
                warnings.extend(misspellings(content, span, &mut misspelled));
                match read_line(content, span) {
                    Ok(line) => lines.push(Line { number: index + 1, ..line }),
                    Err(finding) => wrong.push(*finding),
                }
            }
            start += line.len();
            if wrong.len() == MAX_ERRORS {
                break;
            }
        }
        if wrong.is_empty() {
            Ok(Log { sources, warnings, lines })
        } else {
            Err((sources, [warnings, wrong].concat()))
        }
    }

    /// Returns all symbols in the facts of the log. The program needs them before the facts can be
    /// read.
    pub fn symbols(&self) -> Vec<String> {
        let mut symbols = BTreeSet::new();
        let all = self.lines.iter().flat_map(|line| line.facts.iter().flatten().flatten());
        for text in BTreeSet::from_iter(all.map(|quoted| quoted.text.as_str())) {
            let mut sources = SourceMap::new();
            let file = sources.add("", text);
            let atom = parser::parse_fact(&sources, file).0;
            let mut open: Vec<&Expr> = Vec::new();
            if let Some(atom) = &atom {
                open.extend(atom.arguments.iter().filter_map(|argument| match argument {
                    Argument::Expr(expr) => Some(expr),
                    Argument::Aggregate(_) => None,
                }));
            }
            while let Some(expr) = open.pop() {
                match &expr.kind {
                    ExprKind::Term(term) => {
                        if let Some(constant) = term.constant() {
                            constant.each_symbol(&mut |name| {
                                symbols.insert(name.to_string());
                            });
                        }
                    }
                    ExprKind::Apply(_, parts) => open.extend(parts),
                    ExprKind::Negate(_) | ExprKind::Binary(..) => {}
                }
            }
        }
        symbols.into_iter().collect()
    }

    /// Returns a warning if the log says nothing that a program could contradict.
    pub fn emptiness(&self) -> Option<Diagnostic> {
        let is_blank =
            |line: &Line| line.facts.iter().all(Option::is_none) && line.ending.is_none();
        let (problem, help) = match self.lines.len() {
            0 => ("the log is empty", "check that your system writes its log to this file"),
            _ => (
                "no line of the log has facts",
                "put them into the fields `input`, `received`, `sent` and `holds`",
            ),
        };
        let warning =
            Diagnostic::new(codes::EMPTY_LOG, format!("{problem}, so it trivially conforms"))
                .help(help);
        self.lines.iter().all(is_blank).then_some(warning)
    }

    /// Returns whether the log has inputs. They replace the events of the program.
    pub fn has_inputs(&self) -> bool {
        self.lines.iter().any(|line| line.facts[0].is_some())
    }

    /// Returns the steps that the log describes, in the order of their last lines.
    ///
    /// # Errors
    /// Returns the first errors, with spans in [`Log::sources`].
    pub fn steps(&self, program: &Program) -> Result<Vec<LoggedStep>, Vec<Diagnostic>> {
        let mut reader = Reader { program, wrong: Vec::new() };
        let mut nodes: BTreeMap<String, NodeId> = BTreeMap::new();
        for node in program.node_ids() {
            let shown = program.show_node(node);
            nodes.insert(shown.trim_matches('"').to_string(), node);
            nodes.insert(shown, node);
        }
        let mut steps: Vec<LoggedStep> = Vec::new();
        // For each node, its last step and the value of `step` there.
        let mut last: BTreeMap<NodeId, (usize, &Option<String>)> = BTreeMap::new();
        for line in &self.lines {
            if reader.wrong.len() >= MAX_ERRORS {
                break;
            }
            let Some(&node) = nodes.get(&line.node.text) else {
                let message = format!("`{}` is not a node of the network", line.node.text);
                let finding = Diagnostic::at(codes::LOG_LINE, line.node.span, message, "unknown");
                reader.wrong.push(finding.help(parse::network(program)));
                continue;
            };
            let mut step = reader.step(line, node);
            if let Some((index, name)) = last.get(&node)
                && line.step.is_some()
                && **name == line.step
                && steps[*index].ending.is_none()
            {
                let before = &mut steps[*index];
                before.lines.append(&mut step.lines);
                step.lines = std::mem::take(&mut before.lines);
                step.input.append(&mut before.input);
                step.sent.append(&mut before.sent);
                step.holds.append(&mut before.holds);
                if let Some(received) = before.received.take() {
                    step.received.get_or_insert_default().extend(received);
                }
                *before = step;
            } else {
                last.insert(node, (steps.len(), &line.step));
                steps.push(step);
            }
        }
        steps.iter_mut().flat_map(|step| &mut step.received).for_each(|received| received.sort());
        steps.sort_by_key(|step| step.line());
        if reader.wrong.is_empty() { Ok(steps) } else { Err(reader.wrong) }
    }
}

/// Returns a warning for each unknown field of a line that looks like a field which the line lacks.
/// `similar` has the field that each unknown name looks like, until there was a warning about it.
fn misspellings(
    text: &str,
    span: Span,
    similar: &mut BTreeMap<String, Option<&'static str>>,
) -> Vec<Diagnostic> {
    let fields: BTreeMap<String, IgnoredAny> = serde_json::from_str(text).unwrap_or_default();
    let mut warnings = Vec::new();
    for name in fields.keys().filter(|name| !FIELDS.contains(&name.as_str())) {
        let known = FIELDS.into_iter().filter(|&field| field != "note");
        let is_synonym = ["recv", "rcvd", "delivered"].contains(&name.as_str());
        let meant = similar
            .entry(name.clone())
            .or_insert_with(|| if is_synonym { Some("received") } else { nearest(name, known) });
        if let Some(meant) = meant.take_if(|meant| !fields.contains_key(*meant)) {
            let start = text.find(&format!("\"{name}\"")).map(|at| span.start as usize + at);
            let span =
                start.map_or(span, |start| Span::new(span.file, start, start + name.len() + 2));
            let warning = Diagnostic::at(
                codes::LOG_FIELD,
                span,
                format!("the field `{name}` is ignored"),
                "unknown field",
            );
            warnings.push(warning.help(format!("did you mean `{meant}`?")));
        }
    }
    warnings
}

/// Reads a line. The result has no line number yet.
fn read_line(text: &str, span: Span) -> Result<Line, Box<Diagnostic>> {
    let no_step = |at, reason: &str| {
        Box::new(
            Diagnostic::at(codes::LOG_LINE, at, format!("expected an object for one step: {reason}"), "found here")
                .help("a line looks like {\"node\": \"a\", \"received\": \"m(#a, 1)\", \"sent\": [\"ack(#b)\"]}"),
        )
    };
    // Serde would read a list as the fields in their order.
    if text.trim_start().starts_with('[') {
        return Err(no_step(span, "this is a list"));
    }
    let raw: RawLine<'_> = serde_json::from_str(text).map_err(|error| {
        let full = error.to_string();
        let reason = full.rsplit_once(" at line ").map_or(full.as_str(), |(reason, _)| reason);
        let mut at = error.column().saturating_sub(1).min(text.len());
        while !text.is_char_boundary(at) {
            at -= 1;
        }
        let end = at + text[at..].chars().next().map_or(0, char::len_utf8);
        no_step(Span::new(span.file, span.start as usize + at, span.start as usize + end), reason)
    })?;
    let quoted = |raw: &RawValue| -> Result<Quoted, Box<Diagnostic>> {
        let start = span.start as usize
            + (raw.get().as_ptr() as usize).saturating_sub(text.as_ptr() as usize);
        let at = Span::new(span.file, start, start + raw.get().len());
        match serde_json::from_str::<String>(raw.get()) {
            Ok(text) => Ok(Quoted { is_plain: text.len() + 2 == raw.get().len(), text, span: at }),
            Err(_) => {
                let message = "expected a string or a list of strings";
                let finding = Diagnostic::at(codes::LOG_LINE, at, message, "not a string");
                Err(Box::new(
                    finding.help("write a fact as in the program, in quotes: \"m(#a, 1)\""),
                ))
            }
        }
    };
    let mut facts = [const { None }; 4];
    for (field, raw) in facts.iter_mut().zip([raw.input, raw.received, raw.sent, raw.holds]) {
        *field = match raw {
            None => None,
            Some(raw) => match serde_json::from_str::<Vec<&RawValue>>(raw.get()) {
                Ok(all) => Some(all.into_iter().map(quoted).collect::<Result<_, _>>()?),
                Err(_) => Some(vec![quoted(raw)?]),
            },
        };
    }
    let node = match raw.node.get() {
        // The name of a node can be an integer.
        name if name.starts_with(|c: char| c.is_ascii_digit()) => {
            Quoted { text: name.to_string(), span, is_plain: false }
        }
        _ => quoted(raw.node)?,
    };
    let ending = match (raw.restart, raw.crash) {
        (Some(true), Some(true)) => {
            return Err(no_step(span, "a node cannot restart after a permanent `crash`"));
        }
        (Some(true), _) => Some(Ending::Restart),
        (_, crash) => (crash == Some(true)).then_some(Ending::Crash),
    };
    Ok(Line { number: 0, span, node, step: raw.step.map(|step| canonical(step, 0)), facts, ending })
}

/// Returns a text that does not depend on the spaces, the escapes and the order of keys in a value.
/// Numbers stay as they are written, because `serde_json::Value` would round long ones.
fn canonical(value: &RawValue, depth: usize) -> String {
    let text = value.get();
    let inner = |value| canonical(value, depth + 1);
    if depth == MAX_DEPTH {
        text.to_string()
    } else if let Ok(list) = serde_json::from_str::<Vec<&RawValue>>(text) {
        format!("[{}]", Vec::from_iter(list.into_iter().map(inner)).join(","))
    } else if let Ok(object) = serde_json::from_str::<BTreeMap<String, &RawValue>>(text) {
        let entries = object.into_iter().map(|(key, value)| format!("{key:?}:{}", inner(value)));
        format!("{{{}}}", Vec::from_iter(entries).join(","))
    } else {
        serde_json::from_str::<String>(text)
            .map_or_else(|_| text.to_string(), |string| format!("{string:?}"))
    }
}

struct Reader<'p> {
    program: &'p Program,
    wrong: Vec<Diagnostic>,
}

impl Reader<'_> {
    fn step(&mut self, line: &Line, node: NodeId) -> LoggedStep {
        let [input, received, sent, holds] = &line.facts;
        let mut at_node = |facts: &Option<Vec<Quoted>>, is_input| {
            let mut read = Vec::new();
            for quoted in facts.iter().flatten() {
                let Some(LocatedFact { fact, .. }) = self.fact(quoted, Some(node)) else {
                    continue;
                };
                if is_input {
                    self.check_input(quoted, &fact);
                }
                read.push(fact);
            }
            read
        };
        let (input, arrived, holds) =
            (at_node(input, true), at_node(received, false), at_node(holds, false));
        let sent = sent.iter().flatten().filter_map(|quoted| self.fact(quoted, None)).collect();
        let received = received.as_ref().map(|_| arrived);
        let [input, holds] = [input, holds].map(BTreeSet::from_iter);
        let lines = vec![(line.number, line.span)];
        LoggedStep { lines, node, input, received, sent, holds, ending: line.ending }
    }

    /// Reports an input if it is not an event of the program.
    fn check_input(&mut self, quoted: &Quoted, fact: &Fact) {
        let relation = self.program.relation(fact.relation);
        let help = match relation.kind {
            Kind::Event => return,
            _ if self
                .program
                .environment
                .inputs
                .iter()
                .any(|rule| rule.relation == fact.relation) =>
            {
                return;
            }
            Kind::Idb => "log what a rule derives under `holds`".to_string(),
            Kind::Static => format!("declare `event {};` in the program", relation.name),
        };
        let message = format!("`{}` is not an event relation, so it has no inputs", relation.name);
        self.wrong.push(
            Diagnostic::at(codes::LOG_INPUT, quoted.span, message, "not an input").help(help),
        );
    }

    fn fact(&mut self, quoted: &Quoted, here: Option<NodeId>) -> Option<LocatedFact> {
        let (_, wrong) = match parse::parse_fact(self.program, "", &quoted.text, here) {
            Ok(LocatedFact { fact, .. }) if self.program.relation(fact.relation).observer => {
                let name = &self.program.relation(fact.relation).name;
                let message =
                    format!("`{name}` reads several nodes at once, so no node can log it");
                let finding =
                    Diagnostic::at(codes::LOG_LINE, quoted.span, message, "an observer relation");
                self.wrong.push(finding.help("log the facts that its rules read"));
                return None;
            }
            Ok(fact) => return Some(fact),
            Err(wrong) => wrong,
        };
        // The spans are those of the fact alone.
        let moved = |span: Span| match quoted.is_plain {
            true => {
                let start = quoted.span.start as usize + 1;
                Span::new(quoted.span.file, start + span.start as usize, start + span.end as usize)
            }
            false => quoted.span,
        };
        self.wrong.extend(wrong.into_iter().map(|mut finding| {
            finding
                .primary
                .iter_mut()
                .chain(&mut finding.secondary)
                .for_each(|label| label.span = moved(label.span));
            finding
        }));
        None
    }
}
