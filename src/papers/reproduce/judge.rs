//! Compares the output of a command with the expected result of its row.

use crate::artifact::{ArtifactRow, ExpectedResult, SourceMaterial};
use crate::codes;
use crate::evidence::Evidence;
use crate::rows::ProcessOutcome;
use dedalus::diagnostic::Diagnostic;
use itertools::Itertools;
use serde_json::Value;
use std::path::Path;

/// How the computed value of a row compares with the published one. A result with several rows
/// has the greatest of their statuses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClaimStatus {
    /// The published value is about something else. The command computed the expected value.
    Beside,
    /// The value is the published one.
    Agree,
    /// The value is the one into which we have translated a claim in prose.
    Illustration,
    /// The paper itself is wrong. The command computed the correct value, with a witness.
    Erratum,
    /// Like an erratum, but in a draft, so the paper may well be right.
    DraftError,
    /// The value differs from the published one, in the way that the row expects and explains.
    Differs,
    /// The paper has no value. The command computed the expected value.
    Own,
    /// This tool cannot answer the question yet.
    NotYet,
    /// The value is not the expected one, or there is no value.
    Disagree,
}

impl ClaimStatus {
    /// The statuses of the results that count toward the total.
    pub(crate) const COMPARABLE: [ClaimStatus; 6] = [
        ClaimStatus::Agree,
        ClaimStatus::Erratum,
        ClaimStatus::DraftError,
        ClaimStatus::Differs,
        ClaimStatus::NotYet,
        ClaimStatus::Disagree,
    ];

    /// Returns the words for tables.
    pub(crate) fn in_words(self) -> &'static str {
        match self {
            ClaimStatus::Beside => "not comparable",
            ClaimStatus::Own => "as expected",
            ClaimStatus::Agree => "agree",
            ClaimStatus::Illustration => "illustration",
            ClaimStatus::Erratum => "erratum",
            ClaimStatus::DraftError => "draft error",
            ClaimStatus::Differs => "differs",
            ClaimStatus::NotYet => "not yet",
            ClaimStatus::Disagree => "disagree",
        }
    }
}

/// The result of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowResult {
    /// Whether the row agrees.
    pub status: ClaimStatus,
    /// The value that the command computed, as text, if there is one.
    pub here: Option<String>,
    /// The reason why the row disagrees, or what is missing. Otherwise empty.
    pub reason: String,
    /// The programs and the answer as text, if they were collected for the web page.
    pub evidence: Option<Evidence>,
}

impl RowResult {
    fn disagree(here: Option<String>, reason: impl Into<String>) -> RowResult {
        RowResult { status: ClaimStatus::Disagree, here, reason: reason.into(), evidence: None }
    }
}

/// Fails if the command was refused because of its arguments or files, since that says nothing
/// about the published result. The codes of such errors start with `E06`.
pub(crate) fn check_usage(
    folder: &Path,
    row: &ArtifactRow,
    outcome: &ProcessOutcome,
) -> Result<(), Box<Diagnostic>> {
    let Ok(answer) = parse_answer(Some(outcome)) else { return Ok(()) };
    for diagnostic in elements(&answer.object["diagnostics"]) {
        let code = diagnostic["code"].as_str().unwrap_or_default();
        if code.starts_with("E06") {
            let reason = diagnostic["message"].as_str().unwrap_or_default();
            let message = format!("cannot run a row: {reason}");
            let label = format!("its command is refused with {code}");
            let help = format!(
                "restore the files that it needs, or correct its `command`, which runs in `{}`",
                folder.display()
            );
            let error = Diagnostic::at(codes::ROW_REFUSED, row.span, message, label).help(help);
            return Err(Box::new(error));
        }
    }
    Ok(())
}

/// Compares a row with the output of its command. `outcome` is `None` if the row has no command.
pub(crate) fn judge(row: &ArtifactRow, outcome: Option<&ProcessOutcome>) -> RowResult {
    let (expected, status) = match &row.expectation {
        ExpectedResult::Published if row.is_from_prose => {
            (&row.published, ClaimStatus::Illustration)
        }
        ExpectedResult::Published => (&row.published, ClaimStatus::Agree),
        ExpectedResult::Erratum { here, .. } if row.read == SourceMaterial::Paper => {
            (here, ClaimStatus::Erratum)
        }
        ExpectedResult::Erratum { here, .. } => (here, ClaimStatus::DraftError),
        ExpectedResult::Differs { here } => (here, ClaimStatus::Differs),
        ExpectedResult::NotComparable { here } => (here, ClaimStatus::Beside),
        ExpectedResult::Own { here } => (here, ClaimStatus::Own),
        ExpectedResult::NotYet { reason } => {
            return RowResult {
                status: ClaimStatus::NotYet,
                here: None,
                reason: reason.clone(),
                evidence: None,
            };
        }
    };

    let answer = match parse_answer(outcome) {
        Ok(answer) => answer,
        Err(reason) => return RowResult::disagree(None, reason),
    };
    let Some(value) = select(&answer.object, &row.pointer) else {
        let reason = format!("the command's JSON output has no `{}`", row.pointer);
        return RowResult::disagree(None, reason);
    };
    let here = Some(show_value(&value));

    if let Some(required) = row.exit
        && answer.exit_code != Some(i32::from(required))
    {
        let actual = answer.exit_code.map_or("none".to_string(), |code| code.to_string());
        return RowResult::disagree(here, format!("expected exit code {required}, found {actual}"));
    }
    if here.as_ref() != Some(expected) {
        return RowResult::disagree(here, format!("expected {expected}"));
    }
    if matches!(row.expectation, ExpectedResult::Erratum { .. }) && !has_witness(&answer.object) {
        return RowResult::disagree(
            here,
            "an erratum needs a witness, and the command printed none",
        );
    }
    RowResult { status, here, reason: String::new(), evidence: None }
}

struct JsonAnswer {
    exit_code: Option<i32>,
    object: Value,
}

/// Returns what a command answered, or the reason why it gave no answer.
fn parse_answer(outcome: Option<&ProcessOutcome>) -> Result<JsonAnswer, String> {
    match outcome.ok_or("the command was not run")? {
        ProcessOutcome::Ended { code, output } => {
            let exit = describe_exit(*code);
            if !is_normal_exit(*code) {
                return Err(format!("the command gave no answer ({exit})"));
            }
            let object = serde_json::from_str(output)
                .map_err(|_| format!("the command printed no JSON object ({exit})"))?;
            Ok(JsonAnswer { exit_code: *code, object })
        }
        ProcessOutcome::TimedOut => {
            Err("inconclusive: the command took longer than `--timeout`".to_string())
        }
        ProcessOutcome::NotStarted(error) => {
            Err(format!("the command could not be started: {error}"))
        }
    }
}

/// Returns whether an exit code means yes, no, inconclusive or invalid input. With any other, the
/// process crashed or was killed, and may have printed only a part of its output.
pub(crate) fn is_normal_exit(code: Option<i32>) -> bool {
    matches!(code, Some(0..=3))
}

pub(crate) fn describe_exit(code: Option<i32>) -> String {
    code.map_or("no exit code".to_string(), |code| format!("exit code {code}"))
}

/// Returns the value at a JSON pointer, in which `/*` applies the rest of the pointer to each
/// element of a list.
fn select(value: &Value, pointer: &str) -> Option<Value> {
    match pointer.split_once("/*") {
        Some((list, rest)) => {
            value.pointer(list)?.as_array()?.iter().map(|item| select(item, rest)).collect()
        }
        None => value.pointer(pointer).cloned(),
    }
}

/// Returns a value as text. Strings have no quotes, and lists of plain values are separated by
/// commas. In a list of lists, such as ultimate models, each is in braces. Everything else is JSON.
fn show_value(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) if items.iter().all(|item| !item.is_array() && !item.is_object()) => {
            items.iter().map(show_value).join(", ")
        }
        Value::Array(items) if items.iter().all(Value::is_array) => {
            items.iter().map(|item| format!("{{{}}}", show_value(item))).join(", ")
        }
        other => other.to_string(),
    }
}

/// Returns whether an answer contains evidence: runs, a schedule, faults, or the reason why a
/// program is refused.
fn has_witness(object: &Value) -> bool {
    let has_runs = !object["witness"].is_null() || !object["counterexample"].is_null();
    let has_violation =
        elements(&object["invariants"]).any(|invariant| !invariant["schedule"].is_null());
    let has_error =
        elements(&object["diagnostics"]).any(|diagnostic| diagnostic["severity"] == "error");
    let is_refused = object["verdict"].is_null() && has_error;
    has_runs || has_violation || is_refused
}

/// Iterates over a JSON list. Any other value counts as empty.
fn elements(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Authorship;
    use dedalus::source::{SourceMap, Span};

    fn row(expectation: ExpectedResult) -> ArtifactRow {
        let file = SourceMap::new().add("published.toml", "");
        ArtifactRow {
            name: "a row".to_string(),
            span: Span::new(file, 0, 0),
            part_of: None,
            source: String::new(),
            read: SourceMaterial::Paper,
            place: String::new(),
            claim: String::new(),
            published: "confluent".to_string(),
            is_from_prose: false,
            program: Authorship::Ours,
            adjusted: None,
            command: vec!["check".to_string()],
            pointer: "/verdict".to_string(),
            exit: None,
            expectation,
            note: String::new(),
            slow: false,
        }
    }

    fn ended(output: &str) -> ProcessOutcome {
        ProcessOutcome::Ended { code: Some(0), output: output.to_string() }
    }

    #[test]
    fn an_erratum_needs_its_witness() {
        let erratum = row(ExpectedResult::Erratum {
            here: "diffluent".to_string(),
            why: "because".to_string(),
        });
        let without = judge(
            &erratum,
            Some(&ended(r#"{"verdict": "diffluent", "witness": null, "invariants": []}"#)),
        );
        assert_eq!(without.status, ClaimStatus::Disagree);
        let with = judge(&erratum, Some(&ended(r#"{"verdict": "diffluent", "witness": {}}"#)));
        assert_eq!(with.status, ClaimStatus::Erratum);
        let published = judge(&erratum, Some(&ended(r#"{"verdict": "confluent", "witness": {}}"#)));
        assert_eq!(published.status, ClaimStatus::Disagree);
    }

    #[test]
    fn exit_codes_and_missing_values_count() {
        let verdict = row(ExpectedResult::Published);
        assert_eq!(
            judge(&verdict, Some(&ended(r#"{"verdict": "confluent"}"#))).status,
            ClaimStatus::Agree
        );
        assert_eq!(judge(&verdict, Some(&ended("{}"))).status, ClaimStatus::Disagree);
        assert_eq!(judge(&verdict, Some(&ended("panicked"))).status, ClaimStatus::Disagree);
        assert_eq!(judge(&verdict, Some(&ProcessOutcome::TimedOut)).status, ClaimStatus::Disagree);
        for code in [None, Some(101), Some(130)] {
            let crashed =
                ProcessOutcome::Ended { code, output: r#"{"verdict": "confluent"}"#.to_string() };
            assert_eq!(judge(&verdict, Some(&crashed)).status, ClaimStatus::Disagree, "{code:?}");
        }
        let exit = ArtifactRow { exit: Some(1), ..verdict };
        assert_eq!(
            judge(&exit, Some(&ended(r#"{"verdict": "confluent"}"#))).status,
            ClaimStatus::Disagree
        );
    }
}
