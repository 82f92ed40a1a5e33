//! Converts the answers of `check` and `test` to SARIF 2.1.0, a format for code scanning tools.
//!
//! These are the places of the results:
//!
//! - `diffluent`: the rules of the chain that leads to the outcome, the last one first. Failing
//!   that, the points of order that the contested fact depends on, or else the first place of its
//!   relation
//! - `violated` and `unreachable`: the declaration of the property
//! - `vacuous`: the atom, rule or declaration that its reason is about
//! - an expectation that is not met: its line
//! - a limit, or a diagnostic without a place: the start of the program, because GitHub refuses a
//!   log in which a result has no location. Only an error that precedes all reading has none.
//!
//! A ready-made property is not on disk, so its `include` stands for it.

use crate::check::CheckCase;
use crate::check::sizes::SizeSweep;
use crate::check::vacuous::unreached;
use crate::check::view::vacuous::why_unreached;
use crate::json::{DiagnosticObject, SpanObject, TestedProgram};
use crate::view::{advice, coverage, runs};
use dedalus::diagnostic::Code;
use dedalus::escape::uri;
use dedalus::files::metadata;
use dedalus::program::Property;
use dedalus::source::{SourceMap, Span};
use itertools::Itertools;
use semantics::budget::Bound;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use verify::answer::{ReplayedDivergence, ReplayedViolation, UntestedGoal};
use verify::{Basis, Verdict};
use witness::trace::{RUN_NAMES, TraceChain, TraceDecision};

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

/// A result that has not been converted to JSON yet.
#[derive(Debug, Clone)]
pub struct SarifFinding {
    /// The SARIF rule that this result belongs to: a diagnostic code, or a word such as `violated`.
    rule: &'static str,
    /// The description of that rule.
    title: String,
    level: &'static str,
    message: String,
    /// The primary location, followed by the related ones.
    places: Vec<SpanObject>,
}

impl SarifFinding {
    /// Names the size at which the check stopped, if `--const` has a range.
    #[must_use]
    pub fn at_size(mut self, sizes: Option<&SizeSweep>) -> Self {
        if let Some(sizes) = sizes {
            self.message = sizes.qualify(&self.message);
        }
        self
    }
}

/// Returns the log of a command: its diagnostics, and then the other findings. `files` are those
/// that the command was given.
pub fn log(files: &[String], diagnostics: &[DiagnosticObject], others: Vec<SarifFinding>) -> Value {
    let mut findings: Vec<SarifFinding> = diagnostics.iter().map(diagnostic_finding).collect();
    for mut finding in others {
        if finding.places.is_empty() {
            finding.places.extend(start_of_first(files));
        }
        findings.push(finding);
    }

    // The log lists each SARIF rule once, and results refer to it by its index.
    let titles: BTreeMap<&'static str, &str> =
        findings.iter().map(|finding| (finding.rule, finding.title.as_str())).collect();
    let rule_index: BTreeMap<&str, usize> = titles.keys().copied().zip(0..).collect();
    let rules: Vec<Value> = titles.iter().map(|(id, title)| rule(id, title)).collect();
    let results: Vec<Value> =
        findings.iter().map(|finding| result(finding, rule_index[finding.rule])).collect();

    json!({
        "$schema": SCHEMA,
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": "watershed",
                "version": env!("CARGO_PKG_VERSION"),
                "rules": rules,
            }},
            "columnKind": "unicodeCodePoints",
            "results": results,
        }],
    })
}

fn place(sources: &SourceMap, span: Span) -> SpanObject {
    SpanObject::new(sources, sources.in_own_text(span))
}

/// Returns the start of the first argument that is a file, and neither a directory nor missing.
fn start_of_first(files: &[String]) -> Option<SpanObject> {
    let is_file = |name: &&String| metadata(Path::new(name)).is_ok_and(|found| found.is_file());
    Some(SpanObject {
        file: Some(files.iter().find(is_file)?.clone()),
        line: Some(1),
        column: Some(1),
        end_line: Some(1),
        end_column: Some(1),
    })
}

/// Returns a SARIF `reportingDescriptor`, with the three texts that GitHub requires.
fn rule(id: &'static str, title: &str) -> Value {
    let explanation = Code(id).explanation().map_or(title, |(_, explanation)| explanation);
    let first_paragraph = explanation.split("\n\n").next().unwrap_or(title).replace('\n', " ");
    json!({
        "id": id,
        "shortDescription": message(title),
        "fullDescription": message(&first_paragraph),
        "help": message(explanation),
    })
}

/// Returns a SARIF message. A single brace would start or end a placeholder (§3.11.5).
fn message(text: &str) -> Value {
    json!({ "text": text.replace('{', "{{").replace('}', "}}") })
}

fn diagnostic_finding(diagnostic: &DiagnosticObject) -> SarifFinding {
    let title = Code(diagnostic.code).explanation().map_or(diagnostic.code, |(title, _)| title);
    SarifFinding {
        rule: diagnostic.code,
        title: title.to_string(),
        level: diagnostic.severity.name(),
        message: diagnostic.message.clone(),
        places: vec![diagnostic.own_place.clone()],
    }
}

/// Returns the findings of `check`.
pub fn check_findings(case: &CheckCase<'_>) -> Vec<SarifFinding> {
    let answer = case.answer;
    let mut findings = Vec::new();
    for run in &answer.violations {
        findings.push(violation_finding(case, run));
    }
    for property in unreached(case.program, answer) {
        findings.push(unreachable_finding(case, property));
    }
    findings.extend(answer.coverage.untested.iter().map(|goal| vacuity_finding(case, goal)));
    if let Some(witness) = &answer.witness {
        findings.push(divergence_finding(case, witness));
    }
    if let (Verdict::Inconclusive, Basis::Bound(bound)) = (answer.verdict, answer.basis) {
        findings.push(limit_finding(bound));
    }
    findings.into_iter().map(|finding| finding.at_size(case.sizes)).collect()
}

fn violation_finding(case: &CheckCase<'_>, run: &ReplayedViolation) -> SarifFinding {
    let property = case.program.show_property(&run.property);
    SarifFinding {
        rule: "violated",
        title: "a run violates a property of the program".to_string(),
        level: "error",
        message: format!("this run violates `{property}`: {}", run.schedule.show(case.program)),
        places: vec![place(case.sources, run.property.span)],
    }
}

fn unreachable_finding(case: &CheckCase<'_>, property: &Property) -> SarifFinding {
    let why = why_unreached(case, property).iter().map(|sentence| sentence.plain(1)).join(" ");
    SarifFinding {
        rule: "unreachable",
        title: "no run shows a `reachable` property of the program".to_string(),
        level: "error",
        message: format!("`{}` is violated. {why}", case.program.show_property(property)),
        places: vec![place(case.sources, property.span)],
    }
}

fn vacuity_finding(case: &CheckCase<'_>, untested: &UntestedGoal) -> SarifFinding {
    SarifFinding {
        rule: Verdict::Vacuous.name(),
        title: "a goal holds, but was never put to the test".to_string(),
        level: "error",
        message: coverage::untested(case.program, untested, ""),
        places: vec![place(case.sources, untested.span)],
    }
}

fn divergence_finding(case: &CheckCase<'_>, witness: &ReplayedDivergence) -> SarifFinding {
    let CheckCase { program, analysis, sources, .. } = *case;
    let contested = witness.fact.fact.relation;
    let feeds_contested = analysis.dependencies.read_by([contested]);
    let subject = runs::divergence(program, sources, witness);
    let decision = subject.describe_decision();
    let chain = subject.chain();
    let steps = Vec::from_iter(chain.iter().flat_map(TraceChain::steps));
    let rules = steps.iter().flat_map(|(_, step)| &step.rules).rev();
    let mut places = Vec::from_iter(rules.map(|rule| place(sources, rule.span)));
    let has_rules = !places.is_empty();
    for point in &analysis.points_of_order {
        let head = program.rules[point.rule].head.relation;
        if feeds_contested[head] && !has_rules {
            places.push(place(sources, point.span));
        }
    }
    if places.is_empty() {
        places.push(place(sources, program.relation(contested).span));
    }

    let fact = witness.fact.show(program);
    let [with, without] = witness.schedules.each_ref().map(|schedule| schedule.show(program));
    let mut sentences = vec![runs::dependence(program, Some(witness))];
    if let Some(TraceDecision { choices: [a, b], .. }) = &decision {
        sentences.push(format!("Run A: {a}. Run B: {b}"));
    }
    sentences
        .extend(steps.iter().map(|&(run, step)| format!("Run {}: {}", RUN_NAMES[run], step.text)));
    sentences.push(format!(
        "{fact} becomes permanently true in the fair run {with}, but not in the fair run {without}"
    ));
    SarifFinding {
        rule: "diffluent",
        title: "the outcome depends on when messages arrive".to_string(),
        level: "error",
        message: sentences.join(". "),
        places,
    }
}

/// Returns the finding for a limit that ended a command.
pub fn limit_finding(bound: Bound) -> SarifFinding {
    SarifFinding {
        rule: "inconclusive",
        title: "a limit was reached before there was an answer".to_string(),
        level: "warning",
        message: format!("no answer, because {}", advice::meaning(bound)),
        places: Vec::new(),
    }
}

/// Returns the expectations that `test` found not to be met.
pub fn test_findings(tested: &[TestedProgram]) -> Vec<SarifFinding> {
    tested
        .iter()
        .flat_map(|program| &program.failures)
        .map(|failure| SarifFinding {
            rule: "not-met",
            title: "an expectation is not met".to_string(),
            level: "error",
            message: failure.message.clone(),
            places: vec![failure.place.clone()],
        })
        .collect()
}

/// Converts a finding to a SARIF `result` object.
fn result(finding: &SarifFinding, rule_index: usize) -> Value {
    let mut result = json!({
        "ruleId": finding.rule,
        "ruleIndex": rule_index,
        "level": finding.level,
        "message": message(&finding.message),
    });

    let mut locations = finding.places.iter().filter_map(location);
    if let Some(primary) = locations.next() {
        result["locations"] = json!([primary]);
    }
    let mut related = Vec::new();
    for (id, mut location) in (1..).zip(locations) {
        location["id"] = json!(id);
        related.push(location);
    }
    if !related.is_empty() {
        result["relatedLocations"] = json!(related);
    }
    result
}

fn location(place: &SpanObject) -> Option<Value> {
    let SpanObject { file: Some(file), line: Some(line), column: Some(column), .. } = place else {
        return None;
    };
    Some(json!({
        "physicalLocation": {
            "artifactLocation": { "uri": uri(file) },
            "region": {
                "startLine": line,
                "startColumn": column,
                "endLine": place.end_line,
                "endColumn": place.end_column,
            },
        },
    }))
}
