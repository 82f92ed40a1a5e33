//! Converts the answers of `check` and `test` to SARIF 2.1.0, a format for code scanning tools.
//!
//! These are the places of the results:
//!
//! - `diffluent`: the points of order that the contested fact depends on, or the first place of its
//!   relation if there are none
//! - `violated` and `unreachable`: the declaration of the property
//! - an expectation that is not met: its line

use crate::check::Case;
use crate::check::sizes::Sizes;
use crate::check::vacuous::unreached;
use crate::check::view::vacuous::why_unreached;
use crate::json::{DiagnosticObject, SpanObject, TestedProgram};
use crate::view::advice;
use dedalus::diagnostic::Code;
use dedalus::escape::uri;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use semantics::budget::Bound;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use verify::answer::ReplayedViolation;
use verify::{Basis, Verdict};

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

/// A result that has not been converted to JSON yet.
#[derive(Debug, Clone)]
pub struct Finding {
    rule: &'static str,
    title: String,
    level: &'static str,
    message: String,
    places: Vec<SpanObject>,
}

impl Finding {
    /// Names the size at which the check stopped, if `--const` has a range.
    #[must_use]
    pub fn at_size(mut self, sizes: Option<&Sizes>) -> Self {
        if let Some(sizes) = sizes {
            self.message = sizes.qualify(&self.message);
        }
        self
    }
}

/// Returns the log of a command: its diagnostics, and then the other findings.
pub fn log(diagnostics: &[DiagnosticObject], others: Vec<Finding>) -> Value {
    let mut findings: Vec<Finding> = diagnostics.iter().map(of_diagnostic).collect();
    findings.extend(others);
    let titles: BTreeMap<&str, &str> =
        findings.iter().map(|f| (f.rule, f.title.as_str())).collect();
    let index: BTreeMap<&str, usize> =
        titles.keys().enumerate().map(|(i, rule)| (*rule, i)).collect();
    let rules: Vec<Value> = titles
        .iter()
        .map(|(rule, title)| json!({ "id": rule, "shortDescription": { "text": title } }))
        .collect();
    let results: Vec<Value> =
        findings.iter().map(|finding| result(finding, index[finding.rule])).collect();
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

fn of_diagnostic(diagnostic: &DiagnosticObject) -> Finding {
    let title = Code(diagnostic.code).explanation().map_or(diagnostic.code, |(title, _)| title);
    Finding {
        rule: diagnostic.code,
        title: title.to_string(),
        level: diagnostic.severity.name(),
        message: diagnostic.message.clone(),
        places: vec![diagnostic.place.clone()],
    }
}

/// Returns the findings of `check`.
pub fn of_verdict(case: &Case<'_>) -> Vec<Finding> {
    let (program, answer) = (case.program, case.answer);
    let place = |span| SpanObject::new(case.sources, span);
    let mut findings = of_violations(program, case.sources, &answer.violations);
    findings.extend(unreached(program, answer).into_iter().map(|property| {
        let why: Vec<String> =
            why_unreached(case, property).iter().map(|sentence| sentence.plain(1)).collect();
        let message =
            format!("`{}` is violated. {}", program.show_property(property), why.join(" "));
        let title = "no run shows a `reachable` property of the program".to_string();
        Finding {
            rule: "unreachable",
            title,
            level: "error",
            message,
            places: vec![place(property.span)],
        }
    }));
    if let Some(witness) = &answer.witness {
        let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
        let relation = witness.fact.fact.relation;
        let feeding = case.analysis.dependencies.read_by([relation]);
        let mut places: Vec<SpanObject> = (case.analysis.points_of_order.iter())
            .filter(|point| feeding[program.rules[point.rule.0 as usize].head.relation.0 as usize])
            .map(|point| place(point.span))
            .collect();
        if places.is_empty() {
            places.push(place(program.relation(relation).span));
        }
        let [holds, lacks] = &witness.schedules;
        findings.push(Finding {
            rule: "diffluent",
            title: "the outcome depends on when messages arrive".to_string(),
            level: "error",
            message: format!(
                "{fact} becomes permanently true in the fair run {}, but not in the fair run {}",
                holds.show(program),
                lacks.show(program)
            ),
            places,
        });
    }
    if let (Verdict::Inconclusive, Basis::Bound(bound)) = (answer.verdict, answer.basis) {
        findings.push(of_bound(bound));
    }
    findings.into_iter().map(|finding| finding.at_size(case.sizes)).collect()
}

/// Returns a result for each violated property.
fn of_violations(
    program: &Program,
    sources: &SourceMap,
    violations: &[ReplayedViolation],
) -> Vec<Finding> {
    let finding = |ReplayedViolation { property, schedule, .. }: &ReplayedViolation| Finding {
        rule: "violated",
        title: "a run violates a property of the program".to_string(),
        level: "error",
        message: format!(
            "this run violates `{}`: {}",
            program.show_property(property),
            schedule.show(program)
        ),
        places: vec![SpanObject::new(sources, property.span)],
    };
    violations.iter().map(finding).collect()
}

/// Returns the finding for a limit that ended a command.
pub fn of_bound(bound: Bound) -> Finding {
    Finding {
        rule: "inconclusive",
        title: "a limit was reached before there was an answer".to_string(),
        level: "warning",
        message: format!("no answer, because {}", advice::meaning(bound)),
        places: Vec::new(),
    }
}

/// Returns the expectations that `test` found not to be met.
pub fn of_tests(tested: &[TestedProgram]) -> Vec<Finding> {
    (tested.iter())
        .flat_map(|program| &program.failures)
        .map(|failure| Finding {
            rule: "not-met",
            title: "an expectation is not met".to_string(),
            level: "error",
            message: failure.message.clone(),
            places: vec![failure.place.clone()],
        })
        .collect()
}

fn result(finding: &Finding, index: usize) -> Value {
    let locations: Vec<Value> = finding.places.iter().filter_map(location).collect();
    let (first, others) = locations.split_at(locations.len().min(1));
    let related: Vec<Value> = (others.iter().enumerate())
        .map(|(id, location)| {
            let mut location = location.clone();
            location["id"] = json!(id + 1);
            location
        })
        .collect();
    let mut result = json!({
        "ruleId": finding.rule,
        "ruleIndex": index,
        "level": finding.level,
        "message": { "text": finding.message },
    });
    if !first.is_empty() {
        result["locations"] = json!(first);
    }
    if !related.is_empty() {
        result["relatedLocations"] = json!(related);
    }
    result
}

fn location(place: &SpanObject) -> Option<Value> {
    let (file, line, column) = (place.file.as_ref()?, place.line?, place.column?);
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
