//! Reads the claims of a witness file, with a diagnostic at each mistake.
//!
//! First, serde reads the structure into the `Raw…` types, which mirror those in [`super`] but
//! leave names and facts unparsed. Then [`Reader`] resolves them against the program.

use super::driven::DrivenRuns;
use super::{ClaimedWitness, WitnessClaims};
use dedalus::diagnostic::{Code, Diagnostic, SpanLabel, codes};
use dedalus::program::{LocatedFact, NodeId, Program, Property, PropertyKind};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep, parse};
use dedalus::source::{FileId, SourceMap, Span};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

/// Any JSON value as a slice of the file, so that a diagnostic can point to it.
type Raw<'a> = &'a RawValue;

/// The sender of a message on an ordered channel. Any other message has `None`, written as `null`.
type Sender = Option<NodeId>;

#[derive(Deserialize)]
struct RawVersion<'a> {
    #[serde(borrow, default)]
    schema: Option<Raw<'a>>,
}

#[derive(Deserialize)]
struct RawFile<'a> {
    #[serde(borrow, default)]
    witness: Option<RawWitness<'a>>,
    #[serde(borrow, default)]
    invariants: Vec<RawInvariant<'a>>,
    #[serde(default)]
    driven: Option<DrivenRuns>,
}

#[derive(Deserialize)]
struct RawWitness<'a> {
    #[serde(borrow)]
    fact: Raw<'a>,
    #[serde(borrow)]
    schedules: Vec<RawLasso<'a>>,
    decision: Option<RawDecision>,
}

#[derive(Deserialize)]
struct RawDecision {
    choices: [String; 2],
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

impl RawInvariant<'_> {
    /// Returns whether the entry comes with a run to replay: a counterexample, or for `reachable`,
    /// an example.
    fn has_run(&self) -> bool {
        // The run would belong to another instance or valuation, and is not in the file.
        if self.case.is_some() {
            return false;
        }
        let is_reachable = self.kind.is_some_and(|kind| kind.get() == "\"reachable\"");
        if is_reachable {
            self.holds == Some(true) && !self.schedule.is_empty()
        } else {
            self.holds == Some(false)
        }
    }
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
) -> Result<WitnessClaims, (SourceMap, Vec<Diagnostic>)> {
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let reader = Reader { program, file, text, diagnostics: Vec::new() };
    reader.claims().map_err(|diagnostics| (sources, diagnostics))
}

/// Converts an error of `serde_json` to a diagnostic at the offending character.
fn json_diagnostic(file: FileId, text: &str, error: &serde_json::Error) -> Diagnostic {
    // `serde_json` counts lines from 1. It counts columns in bytes from 1, and uses 0 for the
    // position before the first byte.
    let earlier_lines = text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let line_start: usize = earlier_lines.map(str::len).sum();
    let mut start = (line_start + error.column().saturating_sub(1)).min(text.len());
    while !text.is_char_boundary(start) {
        start -= 1;
    }
    let end = start + text[start..].chars().next().map_or(0, char::len_utf8);

    // The diagnostic shows the position, so the message need not repeat it.
    let mut reason = error.to_string();
    if let Some(suffix) = reason.rfind(" at line ") {
        reason.truncate(suffix);
    }
    let message = format!("this is not a witness file: {reason}");
    Diagnostic::at(codes::WITNESS_NO_JSON, Span::new(file, start, end), message, "found here")
}

/// Resolves the values in a file. A method that returns `None` has added a diagnostic. Callers
/// often read on before they pass that failure up, so that the user sees more errors at once.
struct Reader<'a> {
    program: &'a Program,
    file: FileId,
    text: &'a str,
    diagnostics: Vec<Diagnostic>,
}

impl<'a> Reader<'a> {
    fn claims(mut self) -> Result<WitnessClaims, Vec<Diagnostic>> {
        // The version comes first, because it decides what the other fields look like.
        if let Ok(RawVersion { schema: Some(schema) }) = serde_json::from_str(self.text)
            && schema.get() != "1"
        {
            return Err(vec![self.unknown_version(schema)]);
        }
        let raw: RawFile<'a> = serde_json::from_str(self.text)
            .map_err(|error| vec![json_diagnostic(self.file, self.text, &error)])?;

        let witness = raw.witness.as_ref().and_then(|witness| self.witness(witness));
        let with_runs = raw.invariants.iter().filter(|invariant| invariant.has_run());
        let violations: Vec<_> =
            with_runs.filter_map(|invariant| self.violation(invariant)).collect();
        let driven = raw.driven.filter(|driven| !driven.runs.is_empty());

        let diagnostics = parse::merge_unknown_node_errors(self.diagnostics);
        if !diagnostics.is_empty() {
            return Err(diagnostics);
        }
        if witness.is_none() && violations.is_empty() && driven.is_none() {
            let message =
                "the file has no witness and no violated invariant, so there is nothing to replay";
            let start = Span::new(self.file, 0, 0);
            return Err(vec![Diagnostic::at(codes::WITNESS_NO_JSON, start, message, "")]);
        }
        Ok(WitnessClaims { witness, violations, driven })
    }

    fn unknown_version(&self, schema: Raw<'a>) -> Diagnostic {
        if let Ok(version @ 2..) = schema.get().parse() {
            let span = self.span(schema);
            return Diagnostic::newer_format(codes::WITNESS_NO_JSON, span, "witness", version);
        }
        let message = "unsupported witness format: expected `\"schema\": 1`";
        let help = "create the file again with this version of watershed: `check … --witness FILE`";
        Diagnostic::at(codes::WITNESS_NO_JSON, self.span(schema), message, "unknown version")
            .help(help)
    }

    fn witness(&mut self, raw: &RawWitness<'a>) -> Option<ClaimedWitness> {
        let fact = self.fact(raw.fact, None);
        let mut schedules = Vec::new();
        for lasso in &raw.schedules {
            let schedule =
                Schedule { stem: self.steps(&lasso.stem), cycle: self.steps(&lasso.cycle) };
            schedules.push((lasso.holds, schedule));
        }
        let choices = raw.decision.as_ref().map(|decision| decision.choices.clone());
        Some(ClaimedWitness { fact: fact?, schedules, choices })
    }

    fn violation(&mut self, raw: &RawInvariant<'a>) -> Option<(Property, Schedule)> {
        let name: Option<String> = self.value(raw.name, "the name of a relation");
        let schedule = Schedule { stem: self.steps(&raw.schedule), cycle: self.steps(&raw.cycle) };
        let property = self.property(raw, name.as_deref())?;
        Some((property, schedule))
    }

    /// Reads the property of an entry. `name` is `None` if it was malformed.
    fn property(&mut self, raw: &RawInvariant<'a>, name: Option<&str>) -> Option<Property> {
        let Some(raw_kind) = raw.kind else {
            // Earlier versions only had `never`, and wrote no `kind`.
            return self.resolve_property(raw.name, PropertyKind::Never, name?);
        };

        let keyword: String =
            self.value(raw_kind, "`never`, `finally`, `finally never` or `reachable`")?;
        match PropertyKind::ALL.into_iter().find(|kind| kind.name() == keyword) {
            Some(kind) => self.resolve_property(raw.name, kind, name?),
            None if keyword == "converge" => self.convergence(raw, name),
            None if keyword == "output" => self.stated_outcome(raw, name?),
            None => self.fail(codes::WITNESS_NO_JSON, raw_kind, "unknown kind of property"),
        }
    }

    /// Resolves `converge`, which stands for `finally never` on a generated relation with the
    /// differences between replicas.
    fn convergence(&mut self, raw: &RawInvariant<'a>, name: Option<&str>) -> Option<Property> {
        for declared in &self.program.convergences {
            let name_of = |relation| self.program.relation(relation).name.as_str();
            if name == Some(name_of(declared.relation)) && declared.role == raw.among {
                let differences = name_of(declared.differences);
                return self.resolve_property(raw.name, PropertyKind::FinallyNever, differences);
            }
        }
        let message = "the program does not declare this `converge`";
        self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, raw.name, message)
    }

    fn stated_outcome(&mut self, raw: &RawInvariant<'a>, output: &str) -> Option<Property> {
        let program = self.program;
        match program.relation_named(output).and_then(|id| program.outcome_property(id)) {
            Some(index) => Some(program.properties[index]),
            None => {
                let message = "the program states no outcome for this output";
                self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, raw.name, message)
            }
        }
    }

    /// Returns the property about the relation `name`. One that the program does not declare is
    /// accepted here, and rejected when the claims are checked.
    fn resolve_property(
        &mut self,
        raw_name: Raw<'a>,
        kind: PropertyKind,
        name: &str,
    ) -> Option<Property> {
        let mut declared = self.program.property_relations();
        let promise = declared.find(|&id| self.program.promise_name(id).as_deref() == Some(name));
        let Some(relation) = promise.or_else(|| self.program.relation_named(name)) else {
            let message = format!("the program has no relation `{name}`");
            return self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, raw_name, message);
        };

        for property in &self.program.properties {
            if property.kind == kind && property.relation == relation {
                return Some(*property);
            }
        }
        let span = self.program.relation(relation).span;
        Some(Property { kind, relation, span, promise: None })
    }

    fn steps(&mut self, raw: &[RawStep<'a>]) -> Vec<ScheduledStep> {
        raw.iter().filter_map(|step| self.step(step)).collect()
    }

    fn step(&mut self, raw: &RawStep<'a>) -> Option<ScheduledStep> {
        let name: String = self.value(raw.node, "the name of a node")?;
        let node = self.node(raw.node, &name)?;
        let mut step = ScheduledStep::new(node, self.deliveries(raw, node)?);

        // The other fields use the syntax of schedules. We parse each by completing it to a step,
        // so that the fault `restart` becomes `n1 restart`, for example.
        for &fault in &raw.faults {
            let text: String = self.value(fault, "a fault, such as `restart` or `omission n2`")?;
            let parsed = self.parse_steps(fault, &format!("{name} {text}"))?;
            step.faults.extend(parsed.into_iter().flat_map(|step| step.faults));
        }
        step.faults.sort_unstable();

        if let Some(input) = raw.input {
            let text: String = self.value(input, "a fact in quotes")?;
            let parsed = self.parse_steps(input, &format!("{name} may {text}"))?;
            step.input = parsed.into_iter().find_map(|step| step.input);
        }

        for &waiting_loop in &raw.waiting {
            let text: String = self.value(waiting_loop, "a schedule in quotes")?;
            let parsed = self.parse_steps(waiting_loop, &format!("{name} waiting ({text})"))?;
            let loops = parsed.into_iter().flat_map(|step| step.waiting_loops);
            step.waiting_loops.push(loops.flatten().collect());
        }
        Some(step)
    }

    fn deliveries(&mut self, raw: &RawStep<'a>, node: NodeId) -> Option<Vec<Delivered>> {
        let messages: Vec<Option<LocatedFact>> =
            raw.deliver.iter().map(|&fact| self.fact(fact, Some(node))).collect();
        let senders = self.senders(raw)?;

        let mut deliveries = Vec::new();
        for (message, from) in messages.into_iter().zip(senders) {
            deliveries.push(Delivered { fact: message?.fact, from, copies: 1 });
        }
        Some(deliveries)
    }

    /// Reads the senders of the deliveries of a step. Without ordered channels, they are ignored.
    fn senders(&mut self, raw: &RawStep<'a>) -> Option<Vec<Sender>> {
        let from = match &raw.from {
            Some(from) if self.program.has_ordered_channels() => from,
            _ => return Some(vec![None; raw.deliver.len()]),
        };
        if from.len() != raw.deliver.len() {
            let message = format!(
                "`deliver` has {} messages, but `from` has {} senders",
                raw.deliver.len(),
                from.len()
            );
            return self.fail(codes::WITNESS_NO_JSON, raw.node, message);
        }

        // Read all senders before failing, so that each mistake gets its diagnostic.
        let senders: Vec<_> = from.iter().map(|&sender| self.sender(sender)).collect();
        senders.into_iter().collect()
    }

    fn sender(&mut self, raw: Raw<'a>) -> Option<Sender> {
        let name: Option<String> = self.value(raw, "the name of a node")?;
        let sender = match name {
            Some(name) => Some(self.node(raw, &name)?),
            None => None,
        };
        Some(sender)
    }

    fn node(&mut self, raw: Raw<'a>, name: &str) -> Option<NodeId> {
        let program = self.program;
        let node = program.node_ids().find(|&node| program.show_node(node) == name);
        if node.is_none() {
            let message = format!("`{name}` is not a node of the network");
            let diagnostic =
                Diagnostic::at(codes::UNKNOWN_NODE_IN_SCHEDULE, self.span(raw), message, "unknown");
            self.diagnostics.push(diagnostic.help(parse::network_help(program)));
        }
        node
    }

    /// Reads a fact. If `node` is given, the fact must be at that node.
    fn fact(&mut self, raw: Raw<'a>, node: Option<NodeId>) -> Option<LocatedFact> {
        let text: String = self.value(raw, "a fact in quotes")?;
        self.report_errors_at(raw, parse::parse_fact(self.program, "", &text, node))
    }

    fn parse_steps(&mut self, raw: Raw<'a>, text: &str) -> Option<Vec<ScheduledStep>> {
        let schedule = self.report_errors_at(raw, parse::parse(self.program, "", text))?;
        Some(schedule.stem)
    }

    fn value<T: DeserializeOwned>(&mut self, raw: Raw<'a>, expected: &str) -> Option<T> {
        match serde_json::from_str(raw.get()) {
            Ok(value) => Some(value),
            Err(_) => self.fail(codes::WITNESS_NO_JSON, raw, format!("expected {expected}")),
        }
    }

    /// Takes the result of parsing the contents of the JSON string `raw`, and points its errors at
    /// that string.
    fn report_errors_at<T>(
        &mut self,
        raw: Raw<'a>,
        result: Result<T, (SourceMap, Vec<Diagnostic>)>,
    ) -> Option<T> {
        let diagnostics = match result {
            Ok(parsed) => return Some(parsed),
            Err((_, diagnostics)) => diagnostics,
        };
        for mut diagnostic in diagnostics.into_iter().filter(Diagnostic::is_error) {
            let text = diagnostic.primary.map(|label| label.text).unwrap_or_default();
            diagnostic.primary = Some(SpanLabel { span: self.span(raw), text });
            diagnostic.secondary.clear();
            self.diagnostics.push(diagnostic);
        }
        None
    }

    fn fail<T>(&mut self, code: Code, raw: Raw<'a>, message: impl Into<String>) -> Option<T> {
        self.diagnostics.push(Diagnostic::at(code, self.span(raw), message, ""));
        None
    }

    fn span(&self, raw: Raw<'a>) -> Span {
        // `raw` borrows from the text, so the difference of their addresses is its offset.
        let start = (raw.get().as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize);
        Span::new(self.file, start, start + raw.get().len())
    }
}
