//! `watershed explain`: the meaning of an error code, with a wrong and a right example, or the list
//! of all codes.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::Format;
use clap::Args;
use dedalus::diagnostic::Diagnostic;
use dedalus::diagnostic::codes::{Code, TABLE, UNKNOWN_CODE, lookup};
use questions::Error;
use questions::json::{CodeObject, ExplanationObject};
use verify::statistics::SearchStatistics;

/// The arguments of `watershed explain`.
#[derive(Debug, Clone, Args)]
pub struct ExplainArguments {
    /// Code to explain, such as `E0203`; without it, all codes are listed
    #[arg(value_name = "CODE")]
    pub code: Option<String>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser([]))]
    pub format: Format,
}

/// Runs `watershed explain`.
pub(super) fn run(arguments: &ExplainArguments, session: &mut Session) -> Result<Exit, Error> {
    let codes = match &arguments.code {
        None => all_codes(),
        Some(text) => vec![lookup(text).ok_or_else(|| unknown_code(text))?],
    };

    if arguments.format == Format::Json {
        let codes = codes.into_iter().map(object).collect();
        let object = ExplanationObject { codes };
        return Ok(session
            .print_json(&session.new_report(object, &SearchStatistics::default()), Exit::Yes));
    }

    let text: String = match codes.as_slice() {
        [code] => {
            let CodeObject { code, title, explanation, .. } = object(*code);
            format!("{code}: {title}\n\n{explanation}\n")
        }
        _ => codes.iter().map(|&code| format!("{}  {}\n", code.0, object(code).title)).collect(),
    };
    Ok(session.print(&text, Exit::Yes))
}

/// Returns all codes, sorted: errors, notes, warnings.
fn all_codes() -> Vec<Code> {
    let mut codes: Vec<Code> = TABLE.iter().map(|entry| entry.code).collect();
    codes.sort_unstable();
    codes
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
