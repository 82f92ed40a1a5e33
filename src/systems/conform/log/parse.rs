//! Parses the JSON of one line of a log, and keeps the span of each string for later diagnostics.

use crate::codes;
use crate::notation::fact_from_json;
use dedalus::diagnostic::Diagnostic;
use dedalus::source::Span;
use itertools::Itertools;
use semantics::log::LoggedFault;
use serde::Deserialize;
use serde_json::Value as Json;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// From this depth of nesting on, values of `step` are compared as written, which bounds recursion.
const MAX_DEPTH: usize = 16;

/// A line whose node and facts are still strings. A field that it lacks is `None`.
#[derive(Debug)]
pub(super) struct ParsedLine {
    pub number: usize,
    pub span: Span,
    pub node: LoggedString,
    /// The value of `step`, in its [`canonical`] spelling.
    pub step_label: Option<String>,
    pub input: Option<Vec<LoggedString>>,
    pub received: Option<Vec<LoggedString>>,
    pub sent: Option<Vec<LoggedString>>,
    pub holds: Option<Vec<LoggedString>>,
    /// The relations under `state`, with their facts.
    pub state: BTreeMap<String, Vec<LoggedString>>,
    pub timers: Option<Vec<LoggedString>>,
    /// The peer under `disconnected`. Only programs with connections read that field.
    pub disconnected: Option<Result<LoggedString, Box<Diagnostic>>>,
    /// The restart or crash with which the step ends.
    pub ending: Option<LoggedFault>,
}

impl ParsedLine {
    /// Iterates over the lists of facts that the line has, including empty ones.
    pub(super) fn fact_lists(&self) -> impl Iterator<Item = &Vec<LoggedString>> {
        let fields = [&self.input, &self.received, &self.sent, &self.holds, &self.timers];
        fields.into_iter().flatten().chain(self.state.values())
    }
}

/// How a log writes a fact.
#[derive(Debug)]
pub(super) enum Notation {
    /// As in a program.
    Text,
    /// As an array, which has no location.
    Array,
    /// As `{"to": NODE, "as": ARRAY}`, with this node.
    Addressed(Box<LoggedString>),
}

#[derive(Deserialize)]
struct RawMessage<'a> {
    #[serde(borrow)]
    to: &'a RawValue,
    r#as: Vec<Json>,
}

/// A decoded JSON string, or the text for a fact in another notation.
#[derive(Debug)]
pub(super) struct LoggedString {
    pub text: String,
    /// Where it is in the log, including its quotes.
    pub span: Span,
    /// Whether the log has exactly `text` between the quotes, without escapes.
    is_verbatim: bool,
    pub notation: Notation,
}

impl LoggedString {
    /// Translates a span in `text` to one in the log. Escapes shift the offsets, so if there are
    /// any, this is the whole string.
    pub(super) fn span_in_log(&self, inner: Span) -> Span {
        if !self.is_verbatim {
            return self.span;
        }
        let after_quote = self.span.start as usize + 1;
        Span::new(
            self.span.file,
            after_quote + inner.start as usize,
            after_quote + inner.end as usize,
        )
    }
}

/// The fields of a line as slices of its text, from which their spans can be recovered.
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
    #[serde(borrow, default)]
    state: BTreeMap<String, Vec<&'a RawValue>>,
    #[serde(borrow, default)]
    timers: Option<&'a RawValue>,
    #[serde(borrow, default)]
    disconnected: Option<&'a RawValue>,
    #[serde(default)]
    restart: Option<bool>,
    #[serde(default)]
    crash: Option<bool>,
}

/// The text of a line that is not blank.
pub(super) struct SourceLine<'a> {
    /// Counted from 1.
    pub number: usize,
    pub text: &'a str,
    pub span: Span,
}

impl SourceLine<'_> {
    pub(super) fn parse(&self) -> Result<ParsedLine, Box<Diagnostic>> {
        // Serde would read a list as the fields in their order.
        if self.text.trim_start().starts_with('[') {
            return Err(not_a_step(self.span, "this is a list"));
        }
        let raw: RawLine<'_> =
            serde_json::from_str(self.text).map_err(|error| self.json_error(&error))?;

        Ok(ParsedLine {
            number: self.number,
            span: self.span,
            input: self.parse_facts(raw.input)?,
            received: self.parse_facts(raw.received)?,
            sent: self.parse_facts(raw.sent)?,
            holds: self.parse_facts(raw.holds)?,
            state: self.parse_state(&raw.state)?,
            timers: self.parse_facts(raw.timers)?,
            node: self.parse_node(raw.node)?,
            disconnected: raw.disconnected.map(|peer| self.parse_node(peer)),
            ending: self.parse_ending(&raw)?,
            step_label: raw.step.map(|step| canonical(step, 0)),
        })
    }

    /// Parses a field that has one fact or a list of facts.
    fn parse_facts(
        &self,
        field: Option<&RawValue>,
    ) -> Result<Option<Vec<LoggedString>>, Box<Diagnostic>> {
        let Some(raw) = field else { return Ok(None) };
        let is_name =
            |item: &&RawValue| item.get().starts_with('"') && !item.get().contains(['(', '\\']);
        let items = match serde_json::from_str::<Vec<&RawValue>>(raw.get()) {
            Ok(items) if !items.first().is_some_and(is_name) => items,
            _ => vec![raw],
        };
        Ok(Some(items.into_iter().map(|item| self.parse_fact(item)).try_collect()?))
    }

    /// Returns whether a value is one fact or a list of facts, in any notation.
    pub(super) fn has_facts(&self, value: &RawValue) -> bool {
        let facts = self.parse_facts(Some(value)).ok().flatten();
        facts.is_some_and(|facts| facts.iter().all(|fact| fact.text.ends_with(')')))
    }

    fn parse_fact(&self, raw: &RawValue) -> Result<LoggedString, Box<Diagnostic>> {
        if raw.get().starts_with('"') {
            self.parse_string(raw)
        } else if let Ok(fact) = serde_json::from_str::<Vec<Json>>(raw.get()) {
            self.parse_array(&fact, raw)
        } else if let Ok(message) = serde_json::from_str::<RawMessage<'_>>(raw.get()) {
            let notation = Notation::Addressed(Box::new(self.parse_node(message.to)?));
            Ok(LoggedString { notation, ..self.parse_array(&message.r#as, raw)? })
        } else {
            Err(not_a_fact(self.span_of(raw)))
        }
    }

    fn parse_state(
        &self,
        state: &BTreeMap<String, Vec<&RawValue>>,
    ) -> Result<BTreeMap<String, Vec<LoggedString>>, Box<Diagnostic>> {
        let mut parsed = BTreeMap::new();
        for (name, rows) in state {
            let parse_row = |raw: &&RawValue| {
                let row =
                    serde_json::from_str(raw.get()).map_err(|_| not_a_fact(self.span_of(raw)))?;
                self.parse_array(&[vec![Json::from(name.as_str())], row].concat(), raw)
            };
            parsed.insert(name.clone(), rows.iter().map(parse_row).try_collect()?);
        }
        Ok(parsed)
    }

    fn parse_array(&self, fact: &[Json], raw: &RawValue) -> Result<LoggedString, Box<Diagnostic>> {
        let span = self.span_of(raw);
        let (name, columns) = fact_from_json(fact).ok_or_else(|| not_a_fact(span))?;
        let text = format!("{name}({})", columns.iter().join(", "));
        Ok(LoggedString { text, span, is_verbatim: false, notation: Notation::Array })
    }

    /// A value is a slice of the line, so their addresses give its offset.
    fn span_of(&self, raw: &RawValue) -> Span {
        let offset = raw.get().as_ptr().addr().saturating_sub(self.text.as_ptr().addr());
        self.span_at(offset, raw.get().len())
    }

    fn parse_node(&self, raw: &RawValue) -> Result<LoggedString, Box<Diagnostic>> {
        let is_number = raw.get().starts_with(|c: char| c.is_ascii_digit());
        if is_number {
            Ok(LoggedString {
                text: raw.get().to_string(),
                span: self.span,
                is_verbatim: false,
                notation: Notation::Text,
            })
        } else {
            self.parse_string(raw)
        }
    }

    fn parse_string(&self, raw: &RawValue) -> Result<LoggedString, Box<Diagnostic>> {
        let json = raw.get();
        let span = self.span_of(raw);
        let Ok(text) = serde_json::from_str::<String>(json) else {
            return Err(not_a_step(span, "this is not a string"));
        };
        // Any escape would add more than the two quotes.
        let is_verbatim = json.len() == text.len() + 2;
        Ok(LoggedString { text, span, is_verbatim, notation: Notation::Text })
    }

    fn parse_ending(&self, raw: &RawLine<'_>) -> Result<Option<LoggedFault>, Box<Diagnostic>> {
        match (raw.restart, raw.crash) {
            (Some(true), Some(true)) => {
                Err(not_a_step(self.span, "a node cannot restart after a permanent `crash`"))
            }
            (Some(true), _) => Ok(Some(LoggedFault::Restart)),
            (_, Some(true)) => Ok(Some(LoggedFault::Crash)),
            _ => Ok(None),
        }
    }

    /// Converts an error of Serde, and replaces its "at line 1 column 7" by a span.
    fn json_error(&self, error: &serde_json::Error) -> Box<Diagnostic> {
        let message = error.to_string();
        let reason = message.rsplit_once(" at line ").map_or(message.as_str(), |(start, _)| start);

        let mut offset = error.column().saturating_sub(1).min(self.text.len());
        while !self.text.is_char_boundary(offset) {
            offset -= 1;
        }
        let char_len = self.text[offset..].chars().next().map_or(0, char::len_utf8);
        not_a_step(self.span_at(offset, char_len), reason)
    }

    /// Returns the span of `len` bytes at an offset in this line.
    pub(super) fn span_at(&self, offset: usize, len: usize) -> Span {
        let start = self.span.start as usize + offset;
        Span::new(self.span.file, start, start + len)
    }
}

fn not_a_step(span: Span, reason: &str) -> Box<Diagnostic> {
    let message = format!("expected an object for one step: {reason}");
    let help = r#"a line looks like {"node": "a", "received": "m(#a, 1)", "sent": ["ack(#b)"]}"#;
    Box::new(Diagnostic::at(codes::LOG_LINE, span, message, "found here").help(help))
}

fn not_a_fact(span: Span) -> Box<Diagnostic> {
    let error = Diagnostic::at(codes::LOG_LINE, span, "expected a fact", "found here");
    Box::new(error.help(r#"write "m(#a, x, 1)" or ["m", "x", 1], and under `state`, ["x", 1]"#))
}

/// Returns a text that does not depend on the spaces, the escapes and the order of keys in a value.
/// Numbers stay as they are written, because `serde_json::Value` would round long ones.
fn canonical(value: &RawValue, depth: usize) -> String {
    let text = value.get();
    let inner = |value| canonical(value, depth + 1);
    if depth == MAX_DEPTH {
        text.to_string()
    } else if let Ok(list) = serde_json::from_str::<Vec<&RawValue>>(text) {
        format!("[{}]", list.into_iter().map(inner).join(","))
    } else if let Ok(object) = serde_json::from_str::<BTreeMap<String, &RawValue>>(text) {
        let mut entries =
            object.into_iter().map(|(key, value)| format!("{key:?}:{}", inner(value)));
        format!("{{{}}}", entries.join(","))
    } else if let Ok(string) = serde_json::from_str::<String>(text) {
        format!("{string:?}")
    } else {
        text.to_string()
    }
}
