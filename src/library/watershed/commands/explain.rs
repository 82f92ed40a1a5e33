//! `explain`: the meaning of an error code, with a wrong and a right example, or the list
//! of all codes.

use super::{Answered, Command};
use crate::codes::{self, Code, UNKNOWN_CODE};
use crate::session::{Budget, Session};
use dedalus::diagnostic::Diagnostic;
use itertools::Itertools;
use questions::Settings;
use questions::json::{CodeObject, ExplanationObject};
use questions::report::Exit;

/// Explains a diagnostic code. This needs no program.
#[derive(Debug, Clone, Default)]
pub struct Explain {
    /// The code, such as `E0203`. Without one, all are listed.
    pub code: Option<String>,
}

impl Command for Explain {
    type Details = ExplanationObject;

    fn name(&self) -> &'static str {
        "explain"
    }

    fn run(self, _: Settings, _: &Budget, session: &Session) -> Answered<Self> {
        let codes = match &self.code {
            None => all_codes(),
            Some(text) => vec![codes::lookup(text).ok_or_else(|| unknown_code(text))?],
        };
        let codes = Vec::from_iter(codes.into_iter().map(object));

        let text = match codes.as_slice() {
            [CodeObject { code, title, explanation, .. }] => {
                format!("{code}: {title}\n\n{explanation}\n")
            }
            _ => codes.iter().map(|it| format!("{}  {}\n", it.code, it.title)).collect(),
        };
        Ok(session.conclude_with_text(ExplanationObject { codes }, text, Exit::Yes))
    }
}

/// Returns all codes, sorted: errors, notes, warnings.
fn all_codes() -> Vec<Code> {
    codes::table().map(|entry| entry.code).sorted_unstable().collect()
}

fn object(code: Code) -> CodeObject {
    let (title, explanation) = code.explanation().unwrap_or_default();
    CodeObject { code: code.0, severity: code.severity().into(), title, explanation }
}

fn unknown_code(text: &str) -> Diagnostic {
    let excerpt: String = text.chars().take(40).collect();
    let diagnostic = Diagnostic::new(UNKNOWN_CODE, format!("there is no error code `{excerpt}`"));
    match similar_codes(text).as_slice() {
        [] => diagnostic.help("`watershed explain` lists all codes"),
        similar => diagnostic.help(format!("similar codes: {}", similar.join(", "))),
    }
}

/// Returns up to three codes that differ from `text` in at most two characters, the most similar
/// first.
fn similar_codes(text: &str) -> Vec<String> {
    let text = text.to_ascii_uppercase();
    let mut candidates = Vec::new();
    for Code(code) in all_codes() {
        let mismatches = code.chars().zip(text.chars()).filter(|(a, b)| a != b).count();
        let distance = mismatches + code.len().abs_diff(text.chars().count());
        if distance <= 2 {
            candidates.push((distance, code));
        }
    }

    candidates.sort_unstable();
    candidates.iter().take(3).map(|(_, code)| format!("`{code}`")).collect()
}

#[cfg(test)]
mod tests {
    use super::similar_codes;

    #[test]
    fn near_codes_are_few_and_nearest_first() {
        assert_eq!(similar_codes("e0001").first().map(String::as_str), Some("`E0101`"));
        assert!(
            similar_codes("E0199").len() <= 3
                && similar_codes("E0199").iter().all(|code| code.starts_with("`E01"))
        );
        assert_eq!(similar_codes("nonsense"), [""; 0]);
        assert_eq!(similar_codes(&"E".repeat(1 << 20)), [""; 0]);
    }
}
