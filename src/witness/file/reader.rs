//! Reads the claims of a witness file, with a diagnostic at each mistake.

use super::{ClaimedWitness, Claims};
use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::{Fact, Fault, LocatedFact, NodeId, Order, Program, Property, PropertyKind};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep, parse};
use dedalus::source::{FileId, SourceMap, Span};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

/// Any JSON value as a slice of the file, so that a diagnostic can point to it.
type Raw<'a> = &'a RawValue;

#[derive(Deserialize)]
struct RawFile<'a> {
    #[serde(borrow, default)]
    schema: Option<Raw<'a>>,
    #[serde(borrow, default)]
    witness: Option<RawWitness<'a>>,
    #[serde(borrow, default)]
    invariants: Vec<RawInvariant<'a>>,
}

#[derive(Deserialize)]
struct RawWitness<'a> {
    #[serde(borrow)]
    fact: Raw<'a>,
    #[serde(borrow)]
    schedules: Vec<RawLasso<'a>>,
}

#[derive(Deserialize)]
struct RawLasso<'a> {
    holds: bool,
    #[serde(borrow)]
    stem: Vec<RawStep<'a>>,
    #[serde(borrow, rename = "loop")]
    cycle: Vec<RawStep<'a>>,
}

#[derive(Deserialize)]
struct RawInvariant<'a> {
    #[serde(borrow)]
    name: Raw<'a>,
    #[serde(borrow, default)]
    kind: Option<Raw<'a>>,
    among: Option<String>,
    holds: Option<bool>,
    #[serde(default)]
    case: Option<String>,
    #[serde(borrow)]
    schedule: Vec<RawStep<'a>>,
    #[serde(borrow, default, rename = "loop")]
    cycle: Vec<RawStep<'a>>,
}

#[derive(Deserialize)]
struct RawStep<'a> {
    #[serde(borrow)]
    node: Raw<'a>,
    #[serde(borrow)]
    deliver: Vec<Raw<'a>>,
    #[serde(borrow, default)]
    from: Option<Vec<Raw<'a>>>,
    #[serde(borrow, default)]
    input: Option<Raw<'a>>,
    #[serde(borrow, default)]
    faults: Vec<Raw<'a>>,
    #[serde(borrow, default)]
    waiting: Vec<Raw<'a>>,
}

/// Reads a witness file for `program`. `name` is the name of the file in diagnostics.
///
/// # Errors
/// Returns all errors in the file, with the source map for their spans. If the JSON is malformed or
/// a field is missing, only the first error is returned.
pub fn read(
    program: &Program,
    name: &str,
    text: &str,
) -> Result<Claims, (SourceMap, Vec<Diagnostic>)> {
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let raw: RawFile<'_> = match serde_json::from_str(text) {
        Ok(raw) => raw,
        Err(error) => {
            let diagnostic = bad_json(file, text, &error);
            return Err((sources, vec![diagnostic]));
        }
    };
    let mut reader = Reader { program, file, text, diagnostics: Vec::new() };
    if let Some(schema) = raw.schema.filter(|schema| schema.get() != "1") {
        let message = "unsupported witness format: expected `\"schema\": 1`";
        reader.diagnostics.push(
            Diagnostic::at(codes::WITNESS_NO_JSON, reader.span(schema), message, "unknown version")
                .help("create the file again with this version of watershed: `check … --witness FILE`"),
        );
        return Err((sources, reader.diagnostics));
    }
    let witness = raw.witness.as_ref().and_then(|witness| reader.witness(witness));
    let violations: Vec<_> = raw
        .invariants
        .iter()
        .filter(|i| {
            i.holds == Some(i.kind.is_some_and(|kind| kind.get() == "\"reachable\""))
                && i.case.is_none()
        })
        .filter(|i| i.holds == Some(false) || !i.schedule.is_empty())
        .filter_map(|invariant| reader.invariant(invariant))
        .collect();
    let mut diagnostics = parse::each_node_once(reader.diagnostics);
    if diagnostics.is_empty() && witness.is_none() && violations.is_empty() {
        let message =
            "the file has no witness and no violated invariant, so there is nothing to replay";
        diagnostics.push(Diagnostic::at(
            codes::WITNESS_NO_JSON,
            Span::new(file, 0, 0),
            message,
            "",
        ));
    }
    if diagnostics.is_empty() {
        Ok(Claims { witness, violations })
    } else {
        Err((sources, diagnostics))
    }
}

fn bad_json(file: FileId, text: &str, error: &serde_json::Error) -> Diagnostic {
    // `serde_json` counts lines from 1. It counts columns in bytes from 1, and uses 0 for the
    // position before the first byte.
    let line_start: usize =
        text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
    let mut at = (line_start + error.column().saturating_sub(1)).min(text.len());
    while !text.is_char_boundary(at) {
        at -= 1;
    }
    let end = at + text[at..].chars().next().map_or(0, char::len_utf8);
    let full = error.to_string();
    let reason = full.rsplit_once(" at line ").map_or(full.as_str(), |(reason, _)| reason);
    let message = format!("this is not a witness file: {reason}");
    Diagnostic::at(codes::WITNESS_NO_JSON, Span::new(file, at, end), message, "found here")
}

struct Reader<'a> {
    program: &'a Program,
    file: FileId,
    text: &'a str,
    diagnostics: Vec<Diagnostic>,
}

impl<'a> Reader<'a> {
    fn span(&self, raw: Raw<'a>) -> Span {
        let start = (raw.get().as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize);
        Span::new(self.file, start, start + raw.get().len())
    }

    fn fail<T>(&mut self, code: Code, raw: Raw<'a>, message: impl Into<String>) -> Option<T> {
        let span = self.span(raw);
        self.diagnostics.push(Diagnostic::at(code, span, message, ""));
        None
    }

    fn value<T: DeserializeOwned>(&mut self, raw: Raw<'a>, what: &str) -> Option<T> {
        match serde_json::from_str(raw.get()) {
            Ok(value) => Some(value),
            Err(_) => self.fail(codes::WITNESS_NO_JSON, raw, format!("expected {what}")),
        }
    }

    fn witness(&mut self, raw: &RawWitness<'a>) -> Option<ClaimedWitness> {
        let fact = self.fact(raw.fact, None);
        let schedules = (raw.schedules.iter())
            .map(|lasso| {
                let schedule =
                    Schedule { stem: self.steps(&lasso.stem), cycle: self.steps(&lasso.cycle) };
                (lasso.holds, schedule)
            })
            .collect();
        Some(ClaimedWitness { fact: fact?, schedules })
    }

    /// Reads a violated property. Files of earlier versions have no `kind`, and `never` only.
    fn invariant(&mut self, raw: &RawInvariant<'a>) -> Option<(Property, Schedule)> {
        let mut name: Option<String> = self.value(raw.name, "the name of a relation");
        let schedule = Schedule { stem: self.steps(&raw.schedule), cycle: self.steps(&raw.cycle) };
        let kind = match raw.kind {
            None => PropertyKind::Never,
            Some(kind) => {
                let words: String =
                    self.value(kind, "`never`, `finally`, `finally never` or `reachable`")?;
                match PropertyKind::ALL.into_iter().find(|kind| kind.name() == words) {
                    Some(kind) => kind,
                    None if words == "converge" => {
                        let mut declared = self.program.convergences.iter();
                        let Some(found) = declared.find(|one| {
                            Some(&one.relation) == name.as_ref() && one.role == raw.among
                        }) else {
                            return self.fail(
                                codes::UNKNOWN_FACT_IN_SCHEDULE,
                                raw.name,
                                "the program does not declare this `converge`",
                            );
                        };
                        name = Some(found.differences.clone());
                        PropertyKind::FinallyNever
                    }
                    None => {
                        return self.fail(codes::WITNESS_NO_JSON, kind, "unknown kind of property");
                    }
                }
            }
        };
        let name = name?;
        match self.program.relation_named(&name) {
            Some(relation) => {
                let span = self.program.relation(relation).span;
                let declared = self
                    .program
                    .properties
                    .iter()
                    .find(|one| (one.kind, one.relation) == (kind, relation));
                Some((
                    declared.copied().unwrap_or(Property { kind, relation, span, promise: None }),
                    schedule,
                ))
            }
            None => self.fail(
                codes::UNKNOWN_FACT_IN_SCHEDULE,
                raw.name,
                format!("the program has no relation `{name}`"),
            ),
        }
    }

    fn steps(&mut self, raw: &[RawStep<'a>]) -> Vec<ScheduledStep> {
        raw.iter().filter_map(|step| self.step(step)).collect()
    }

    fn step(&mut self, raw: &RawStep<'a>) -> Option<ScheduledStep> {
        let name: String = self.value(raw.node, "the name of a node")?;
        let node = self.node(raw.node, &name)?;
        let copies: Vec<Option<LocatedFact>> =
            raw.deliver.iter().map(|&fact| self.fact(fact, Some(node))).collect();
        let copies: Option<Vec<LocatedFact>> = copies.into_iter().collect();
        let senders = self.senders(raw)?;
        let copies = copies?.into_iter().zip(senders);
        let copies =
            copies.map(|(message, from)| Delivered { fact: message.fact, from, copies: 1 });
        let faults: Option<Vec<Vec<Fault>>> =
            raw.faults.iter().map(|&fault| self.faults(fault, &name)).collect();
        let mut faults = faults?.concat();
        faults.sort_unstable();
        let input = match raw.input {
            Some(input) => self.input(input, &name)?,
            None => None,
        };
        let loops = raw
            .waiting
            .iter()
            .map(|&steps| self.waiting_loop(steps, &name))
            .collect::<Option<_>>()?;
        Some(
            ScheduledStep::of(node, copies)
                .with_input(input)
                .with_faults(faults)
                .with_waiting_loops(loops),
        )
    }

    /// Reads a waiting loop of a step of the node `name`.
    fn waiting_loop(&mut self, raw: Raw<'a>, name: &str) -> Option<Vec<ScheduledStep>> {
        let text: String = self.value(raw, "a schedule in quotes")?;
        let read = parse::parse(self.program, "", &format!("{name} waiting ({text})"));
        Some(
            self.as_read(raw, read)?
                .stem
                .into_iter()
                .flat_map(|step| step.waiting_loops)
                .flatten()
                .collect(),
        )
    }

    /// Reads the input of a step of the node `name`.
    fn input(&mut self, raw: Raw<'a>, name: &str) -> Option<Option<Fact>> {
        let text: String = self.value(raw, "a fact in quotes")?;
        let read = parse::parse(self.program, "", &format!("{name} may {text}"));
        Some(self.as_read(raw, read)?.stem.into_iter().find_map(|step| step.input))
    }

    /// Reads a fault of a step of the node `name`.
    fn faults(&mut self, raw: Raw<'a>, name: &str) -> Option<Vec<Fault>> {
        let text: String = self.value(raw, "a fault, such as `restart` or `omission n2`")?;
        let read = parse::parse(self.program, "", &format!("{name} {text}"));
        Some(self.as_read(raw, read)?.stem.into_iter().flat_map(|step| step.faults).collect())
    }

    /// Reads the senders of the deliveries of a step. Without ordered channels, they are ignored.
    fn senders(&mut self, raw: &RawStep<'a>) -> Option<Vec<Option<NodeId>>> {
        let Some(from) = raw.from.as_ref().filter(|_| self.program.order == Order::Fifo) else {
            return Some(vec![None; raw.deliver.len()]);
        };
        if from.len() != raw.deliver.len() {
            let message = format!(
                "`deliver` has {} messages, but `from` has {} senders",
                raw.deliver.len(),
                from.len()
            );
            return self.fail(codes::WITNESS_NO_JSON, raw.node, message);
        }
        let senders: Vec<Option<Option<NodeId>>> = (from.iter())
            .map(|&from| {
                let name: Option<String> = self.value(from, "the name of a node")?;
                match name {
                    Some(name) => self.node(from, &name).map(Some),
                    None => Some(None),
                }
            })
            .collect();
        senders.into_iter().collect()
    }

    fn node(&mut self, raw: Raw<'a>, name: &str) -> Option<NodeId> {
        let program = self.program;
        let found = program.node_ids().find(|&node| program.show_node(node) == name);
        if found.is_none() {
            let message = format!("`{name}` is not a node of the network");
            let diagnostic =
                Diagnostic::at(codes::UNKNOWN_NODE_IN_SCHEDULE, self.span(raw), message, "unknown");
            self.diagnostics.push(diagnostic.help(parse::network(program)));
        }
        found
    }

    /// Reads a fact. If `node` is given, the fact must be at that node.
    fn fact(&mut self, raw: Raw<'a>, node: Option<NodeId>) -> Option<LocatedFact> {
        let text: String = self.value(raw, "a fact in quotes")?;
        self.as_read(raw, parse::parse_fact(self.program, "", &text, node))
    }

    /// Moves diagnostics about an embedded text to the position of that text in the file.
    fn as_read<T>(
        &mut self,
        raw: Raw<'a>,
        read: Result<T, (SourceMap, Vec<Diagnostic>)>,
    ) -> Option<T> {
        let diagnostics = match read {
            Ok(fact) => return Some(fact),
            Err((_, diagnostics)) => diagnostics,
        };
        for mut diagnostic in diagnostics.into_iter().filter(Diagnostic::is_error) {
            let label = diagnostic.primary.map(|label| label.text).unwrap_or_default();
            diagnostic.primary =
                Some(dedalus::diagnostic::Label { span: self.span(raw), text: label });
            diagnostic.secondary.clear();
            self.diagnostics.push(diagnostic);
        }
        None
    }
}
