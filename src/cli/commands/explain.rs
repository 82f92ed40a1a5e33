//! `watershed explain`: the meaning of an error code, with a wrong and a right example, or the list
//! of all codes.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::Format;
use clap::Args;
use dedalus::diagnostic::Diagnostic;
use dedalus::diagnostic::codes::{Code, TABLE, UNKNOWN_CODE, lookup};
use watershed::Error;
use watershed::json::{CodeObject, ExplanationObject};

/// The arguments of `watershed explain`.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Code to explain, such as `E0203`; without it, all codes are listed
    #[arg(value_name = "CODE")]
    pub code: Option<String>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among([]))]
    pub format: Format,
}

/// Runs `watershed explain`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let codes = match &arguments.code {
        None => all(),
        Some(text) => vec![lookup(text).ok_or_else(|| unknown(text))?],
    };
    if arguments.format == Format::Json {
        let codes = codes.into_iter().map(object).collect();
        let object = ExplanationObject { codes };
        return Ok(session.print_exactly(&session.request.json(object), Exit::Yes));
    }
    let text: String = match codes.as_slice() {
        [code] => {
            let CodeObject { code, title, explanation, .. } = object(*code);
            format!("{code}: {title}\n\n{explanation}\n")
        }
        all => all.iter().map(|&code| format!("{}  {}\n", code.0, object(code).title)).collect(),
    };
    Ok(session.print(&text, Exit::Yes))
}

/// Returns all codes, sorted: errors, notes, warnings.
fn all() -> Vec<Code> {
    let mut codes: Vec<Code> = TABLE.iter().map(|entry| Code(entry.0)).collect();
    codes.sort_unstable();
    codes
}

fn object(code: Code) -> CodeObject {
    let (title, explanation) = code.explanation().unwrap_or_default();
    CodeObject { code: code.0, severity: code.severity().into(), title, explanation }
}

fn unknown(text: &str) -> Diagnostic {
    let shown: String = text.chars().take(40).collect();
    let diagnostic = Diagnostic::new(UNKNOWN_CODE, format!("there is no error code `{shown}`"));
    match nearest(text).as_slice() {
        [] => diagnostic.help("`watershed explain` lists all codes"),
        near => diagnostic.help(format!("similar codes: {}", near.join(", "))),
    }
}

/// Returns up to three codes that differ from `text` in at most two characters, the most similar
/// first.
fn nearest(text: &str) -> Vec<String> {
    let text = text.to_ascii_uppercase();
    let differences = |code: &str| {
        let places = code.chars().zip(text.chars()).filter(|(a, b)| a != b).count();
        places + code.len().abs_diff(text.chars().count())
    };
    let mut near: Vec<(usize, &str)> = TABLE
        .iter()
        .map(|entry| (differences(entry.0), entry.0))
        .filter(|&(differences, _)| differences <= 2)
        .collect();
    near.sort_unstable();
    near.iter().take(3).map(|(_, code)| format!("`{code}`")).collect()
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn near_codes_are_few_and_nearest_first() {
        assert_eq!(nearest("e0001").first().map(String::as_str), Some("`E0101`"));
        assert!(
            nearest("E0199").len() <= 3
                && nearest("E0199").iter().all(|code| code.starts_with("`E01"))
        );
        assert_eq!(nearest("nonsense"), [""; 0]);
        assert_eq!(nearest(&"E".repeat(1 << 20)), [""; 0]);
    }
}
