//! Splits a certificate into headers and queries.
//!
//! There is no parser for SMT-LIB here. Each command must be a line of its own, and one that the
//! checker cannot derive word for word must be so [simple](Command::is_simple) that a solver cannot
//! read anything else into it.

use super::{CertificateFlaw, HEADER_PREFIX, Header};

/// The maximum nesting of parentheses in a simple command.
const MAX_NESTING: usize = 4;

/// The characters that a simple command may have besides parentheses, letters and digits.
const PUNCTUATION: &str = " ~!@$%^*_-+=<>.?/";

/// A header with the queries that follow it.
pub(super) struct Section<'t> {
    /// The line of the header, counted from 1.
    pub line: usize,
    pub header: Header,
    pub queries: Vec<Vec<Command<'t>>>,
}

/// A line of a query.
pub(super) struct Command<'t> {
    /// The line in the certificate, counted from 1.
    pub line: usize,
    pub text: &'t str,
}

/// Splits a certificate into sections, and drops its comments.
pub(super) fn parse_sections(certificate: &str) -> Result<Vec<Section<'_>>, CertificateFlaw> {
    let misplaced = |line| CertificateFlaw::in_line(line, "this line is not part of a claim");
    let mut sections: Vec<Section<'_>> = Vec::new();
    let mut open_query = Vec::new();

    for (line, text) in (1..).zip(certificate.lines().map(str::trim_end)) {
        if let Some(json) = text.strip_prefix(HEADER_PREFIX) {
            if !open_query.is_empty() {
                return Err(misplaced(line));
            }
            let header = serde_json::from_str(json)
                .map_err(|_| CertificateFlaw::in_line(line, "this line describes no claim"))?;
            sections.push(Section { line, header, queries: Vec::new() });
        } else if !text.is_empty() && !text.starts_with(';') {
            let Some(section) = sections.last_mut() else { return Err(misplaced(line)) };
            if text == "(reset)" {
                section.queries.push(std::mem::take(&mut open_query));
            } else {
                open_query.push(Command { line, text });
            }
        }
    }

    match open_query.first() {
        Some(command) => {
            Err(CertificateFlaw::in_line(command.line, "this query does not end with `(reset)`"))
        }
        None => Ok(sections),
    }
}

impl Command<'_> {
    /// Returns up to two words, such as `assert` and `clocks-grow` in `(assert (clocks-grow …))`.
    pub(super) fn first_words(&self) -> Vec<&str> {
        self.text.split(['(', ' ', ')']).filter(|word| !word.is_empty()).take(2).collect()
    }

    /// Whether this only gives a term a name, which must start with `$` so that no axiom has it.
    /// Parameters are not allowed, because a few lines could then stand for a huge term.
    pub(super) fn is_abbreviation(&self, name: &str) -> bool {
        name.starts_with('$')
            && self.text.starts_with(&format!("(define-fun {name} () "))
            && self.is_simple()
    }

    /// Whether this is a single shallow command without strings, quoted symbols, attributes or
    /// comments, any of which could hide a second command or a definition.
    pub(super) fn is_simple(&self) -> bool {
        let mut depth = 0;
        for (offset, character) in self.text.char_indices() {
            let opens_command = offset == 0 && character == '(';
            if depth == 0 && !opens_command {
                return false;
            }
            match character {
                '(' if depth < MAX_NESTING => depth += 1,
                ')' => depth -= 1,
                _ if character.is_ascii_alphanumeric() || PUNCTUATION.contains(character) => {}
                _ => return false,
            }
        }
        depth == 0
    }
}
