//! Compares the output of a command with the expected result of its row.

use crate::artifact::{Kind, Row};
use crate::rows::Run;
use serde_json::Value;

/// The result of comparing a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// The value is the published one.
    Agree,
    /// The published value is wrong. The command computed the correct value, with a witness.
    Erratum,
    /// The value differs from the published one, in the way that the row expects and explains.
    Differs,
    /// The published value is about something else. The command computed the expected value.
    Beside,
    /// The paper has no value. The command computed the expected value.
    Own,
    /// This tool cannot answer the question yet.
    NotYet,
    /// The value is not the expected one, or there is no value.
    Disagree,
}

impl Status {
    /// The statuses of published results, in the order in which they are counted.
    pub const PUBLISHED: [Status; 6] = [
        Status::Agree,
        Status::Erratum,
        Status::Differs,
        Status::Beside,
        Status::NotYet,
        Status::Disagree,
    ];

    /// Returns the words for tables.
    pub fn in_words(self) -> &'static str {
        match self {
            Status::Beside => "not comparable",
            Status::Own => "as expected",
            Status::Agree => "agree",
            Status::Erratum => "erratum",
            Status::Differs => "differs",
            Status::NotYet => "not yet",
            Status::Disagree => "disagree",
        }
    }
}

/// The result of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judged {
    /// The status of the row.
    pub status: Status,
    /// The value that the command computed, as text, if there is one.
    pub here: Option<String>,
    /// The reason why the row disagrees, or what is missing. Otherwise empty.
    pub reason: String,
}

impl Judged {
    fn disagree(here: Option<String>, reason: impl Into<String>) -> Judged {
        Judged { status: Status::Disagree, here, reason: reason.into() }
    }
}

/// Compares a row with the output of its command. `run` is `None` if the row has no command.
pub fn judge(row: &Row, run: Option<&Run>) -> Judged {
    if let Kind::NotYet { reason } = &row.kind {
        return Judged { status: Status::NotYet, here: None, reason: reason.clone() };
    }
    let (code, object) = match run {
        Some(Run::Ended { code, .. }) if !answers(*code) => {
            return Judged::disagree(
                None,
                format!("the command gave no answer ({})", in_words(*code)),
            );
        }
        Some(Run::Ended { code, output }) => match serde_json::from_str::<Value>(output) {
            Ok(object) => (*code, object),
            Err(_) => {
                return Judged::disagree(
                    None,
                    format!("the command printed no JSON object ({})", in_words(*code)),
                );
            }
        },
        Some(Run::TimedOut) => {
            return Judged::disagree(
                None,
                "inconclusive: the command took longer than `--timeout`",
            );
        }
        Some(Run::NotStarted(error)) => {
            return Judged::disagree(None, format!("the command could not be started: {error}"));
        }
        None => return Judged::disagree(None, "the command was not run"),
    };
    let Some(here) = select(&object, &row.value).as_ref().map(shown) else {
        return Judged::disagree(None, format!("the command's JSON output has no `{}`", row.value));
    };
    let here = Some(here);
    // If the arguments or files are wrong, there is no answer, even if the value is the expected
    // one.
    if let Some(message) = mistaken(&object) {
        return Judged::disagree(here, message);
    }
    if let Some(expected) = row.exit
        && code != Some(i32::from(expected))
    {
        let found = code.map_or("none".to_string(), |code| code.to_string());
        return Judged::disagree(here, format!("expected exit code {expected}, found {found}"));
    }
    let (expected, status) = match &row.kind {
        Kind::Verdict => (&row.published, Status::Agree),
        Kind::Erratum { here, .. } => (here, Status::Erratum),
        Kind::Differs { here } => (here, Status::Differs),
        Kind::Beside { here } => (here, Status::Beside),
        Kind::Own { here } => (here, Status::Own),
        Kind::NotYet { .. } => {
            unreachable!("internal error: a row without a command was judged by one")
        }
    };
    if here.as_ref() != Some(expected) {
        return Judged::disagree(here, format!("expected {expected}"));
    }
    if status == Status::Erratum && !has_witness(&object) {
        return Judged::disagree(here, "an erratum needs a witness, and the command printed none");
    }
    Judged { status, here, reason: String::new() }
}

/// Returns whether a process with this exit code found an answer. A process that crashed or was
/// killed may have printed a part of its output.
pub(crate) fn answers(code: Option<i32>) -> bool {
    matches!(code, Some(0..=3))
}

/// Describes an exit code.
pub(crate) fn in_words(code: Option<i32>) -> String {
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
/// commas. Everything else is JSON.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) if items.iter().all(|item| !item.is_array() && !item.is_object()) => {
            items.iter().map(shown).collect::<Vec<_>>().join(", ")
        }
        other => other.to_string(),
    }
}

/// Returns the first error about arguments or files.
fn mistaken(object: &Value) -> Option<String> {
    let diagnostics = object.get("diagnostics")?.as_array()?;
    let code = |diagnostic: &Value| diagnostic["code"].as_str().unwrap_or_default().to_string();
    let finding = diagnostics.iter().find(|diagnostic| code(diagnostic).starts_with("E06"))?;
    Some(format!("{}: {}", code(finding), finding["message"].as_str().unwrap_or_default()))
}

/// Returns whether an answer contains evidence: runs, a schedule, faults, or the reason why a
/// program is refused.
fn has_witness(object: &Value) -> bool {
    let present = |pointer: &str| object.pointer(pointer).is_some_and(|value| !value.is_null());
    let violated = object["invariants"]
        .as_array()
        .is_some_and(|all| all.iter().any(|one| !one["schedule"].is_null()));
    let refused = object["verdict"].is_null()
        && object["diagnostics"]
            .as_array()
            .is_some_and(|all| all.iter().any(|one| one["severity"] == "error"));
    present("/witness") || present("/counterexample") || violated || refused
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(kind: Kind) -> Row {
        Row {
            name: "a row".to_string(),
            source: String::new(),
            place: String::new(),
            claim: String::new(),
            published: "confluent".to_string(),
            command: vec!["check".to_string()],
            value: "/verdict".to_string(),
            exit: None,
            kind,
            note: String::new(),
            slow: false,
        }
    }

    fn ended(output: &str) -> Run {
        Run::Ended { code: Some(0), output: output.to_string() }
    }

    #[test]
    fn an_erratum_needs_its_witness() {
        let erratum =
            row(Kind::Erratum { here: "diffluent".to_string(), why: "because".to_string() });
        let without = judge(
            &erratum,
            Some(&ended(r#"{"verdict": "diffluent", "witness": null, "invariants": []}"#)),
        );
        assert_eq!(without.status, Status::Disagree);
        let with = judge(&erratum, Some(&ended(r#"{"verdict": "diffluent", "witness": {}}"#)));
        assert_eq!(with.status, Status::Erratum);
        let published = judge(&erratum, Some(&ended(r#"{"verdict": "confluent", "witness": {}}"#)));
        assert_eq!(published.status, Status::Disagree);
    }

    #[test]
    fn a_file_that_is_not_there_is_no_answer() {
        let pinned = Row {
            value: "/diagnostics/0/code".to_string(),
            ..row(Kind::Own { here: "E0601".to_string() })
        };
        let refused = r#"{"verdict": null, "diagnostics": [{"code": "E0601", "severity": "error", "message": "none"}]}"#;
        assert_eq!(judge(&pinned, Some(&ended(refused))).status, Status::Disagree);
    }

    #[test]
    fn exit_codes_and_missing_values_count() {
        let verdict = row(Kind::Verdict);
        assert_eq!(
            judge(&verdict, Some(&ended(r#"{"verdict": "confluent"}"#))).status,
            Status::Agree
        );
        assert_eq!(judge(&verdict, Some(&ended("{}"))).status, Status::Disagree);
        assert_eq!(judge(&verdict, Some(&ended("panicked"))).status, Status::Disagree);
        assert_eq!(judge(&verdict, Some(&Run::TimedOut)).status, Status::Disagree);
        for code in [None, Some(101), Some(130)] {
            let crashed = Run::Ended { code, output: r#"{"verdict": "confluent"}"#.to_string() };
            assert_eq!(judge(&verdict, Some(&crashed)).status, Status::Disagree, "{code:?}");
        }
        let exit = Row { exit: Some(1), ..verdict };
        assert_eq!(
            judge(&exit, Some(&ended(r#"{"verdict": "confluent"}"#))).status,
            Status::Disagree
        );
    }
}
