//! Explanations of facts in words, as trees whose lines link to steps and rules.
//!
//! A claim that is used more than once has a number. It is explained where it first appears.

mod asynchronous;

pub use asynchronous::brief;

use crate::document::Text;
use dedalus::program::{Program, RuleKind, Spelling};
use witness::provenance::Pattern;

/// The maximum depth of a tree that is not shown in full.
const MAX_DEPTH: usize = 40;

/// The maximum number of lines of a tree that is not shown in full.
const MAX_LINES: usize = 400;

/// Claims, each with the indices of the claims on which it rests. The first claim is the one to
/// explain.
pub type Reasons = Vec<(Text, Vec<usize>)>;

/// A line of a tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Branch {
    /// The distance from the root.
    pub depth: usize,
    /// The text of the line.
    pub text: Text,
}

/// Returns the lines of the tree below the first claim, and whether lines are left out. `in_full`
/// returns all lines.
pub fn tree(reasons: &Reasons, in_full: bool) -> (Vec<Branch>, bool) {
    let (max_depth, max_lines) =
        if in_full { (usize::MAX, usize::MAX) } else { (MAX_DEPTH, MAX_LINES) };
    let mut uses = vec![0usize; reasons.len()];
    uses[0] = 1;
    reasons.iter().flat_map(|(_, parts)| parts).for_each(|&part| uses[part] += 1);
    let mut numbers: Vec<Option<usize>> = vec![None; reasons.len()];
    let mut numbered = 0;
    let (mut lines, mut left_out) = (Vec::new(), false);
    let mut open = vec![(0usize, 0usize)];
    while let Some((reason, depth)) = open.pop() {
        if depth > max_depth || lines.len() >= max_lines {
            left_out = true;
            continue;
        }
        let (text, parts) = &reasons[reason];
        if let Some(number) = numbers[reason] {
            lines.push(Branch { depth, text: text.clone().and(format!(" (see {number})")) });
            continue;
        }
        let mut text = text.clone();
        if uses[reason] > 1 && !parts.is_empty() {
            numbered += 1;
            numbers[reason] = Some(numbered);
            text = text.and(format!(" ({numbered})"));
        }
        lines.push(Branch { depth, text });
        open.extend(parts.iter().rev().map(|&part| (part, depth + 1)));
    }
    (lines, left_out)
}

/// Returns why no fact matches a pattern if no rule explains it further.
pub fn nothing_derives(program: &Program, pattern: &Pattern) -> &'static str {
    if program.is_history(pattern.relation) {
        return ": no step has recorded it so far";
    }
    if program.is_built_in(pattern.relation) && !program.relation(pattern.relation).builtin {
        return ": no such fault has happened";
    }
    let mut rules = program.rules.iter().filter(|rule| rule.head.relation == pattern.relation);
    if rules.any(|rule| rule.kind == RuleKind::Async) {
        ": no message delivers it"
    } else {
        ": nothing derives it"
    }
}

/// Returns a pattern with `_` for open columns, and with one variable for columns that must be
/// equal. Returns `None` for a relation that no program can write.
pub fn show_pattern(program: &Program, pattern: &Pattern) -> Option<String> {
    let input =
        program.input_rule(pattern.relation).map(|rule| program.environment.inputs[rule].relation);
    let relation = program.relations.get(input.unwrap_or(pattern.relation).0 as usize)?;
    let column = |value: &Option<_>| {
        value.map_or_else(|| "_".to_string(), |value| program.show_value(value))
    };
    let mut columns: Vec<String> = pattern.values.iter().map(column).collect();
    for &(first, other) in &pattern.equal {
        if columns[first] == "_" {
            columns[first] = format!("X{first}");
        }
        columns[other] = columns[first].clone();
    }
    if program.environment.unlocated.contains(&pattern.relation) {
        columns.remove(0);
    } else if program.spelling == Spelling::Hash
        && let Some(location) = columns.first_mut()
    {
        location.insert(0, '#');
    }
    Some(format!("{}({})", relation.name, columns.join(", ")))
}
