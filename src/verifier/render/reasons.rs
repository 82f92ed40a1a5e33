//! Puts the provenance of a fact into words, as a tree whose lines link to steps and rules.
//!
//! Provenance is a graph of *claims*, such as "this fact holds", each of which rests on others, its
//! *premises*. To print it as a tree, a shared claim is expanded only where it first appears. There
//! it gets a label such as `(1)`, and later occurrences say `(see 1)`.

use crate::document::Text;
use dedalus::program::{Program, RuleKind, Spelling};
use std::collections::BTreeMap;
use witness::provenance::FactPattern;

/// The index of the claim to explain.
const ROOT: usize = 0;

/// The maximum depth of a tree that is not shown in full.
const MAX_DEPTH: usize = 40;

/// The maximum number of lines of a tree that is not shown in full.
const MAX_LINES: usize = 400;

/// Claims, each with the indices of its premises. The first claim is the one to
/// explain.
pub type ExplanationGraph = Vec<(Text, Vec<usize>)>;

/// A line of a tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TreeLine {
    /// The distance from the root.
    pub depth: usize,
    /// The text of the line.
    pub text: Text,
}

/// An explanation, laid out as a tree.
#[derive(Debug)]
pub struct ReasonTree {
    /// The lines in preorder.
    pub lines: Vec<TreeLine>,
    /// Whether lines were left out because the tree is too deep or too long.
    pub is_truncated: bool,
}

/// Returns the tree below the first claim. With `in_full`, it is never truncated.
pub fn tree(reasons: &ExplanationGraph, in_full: bool) -> ReasonTree {
    let mut occurrences = vec![0usize; reasons.len()];
    occurrences[ROOT] = 1;
    for &premise in reasons.iter().flat_map(|(_, premises)| premises) {
        occurrences[premise] += 1;
    }

    let mut labels: BTreeMap<usize, usize> = BTreeMap::new();
    let mut lines = Vec::new();
    let mut is_truncated = false;
    let mut stack = vec![(ROOT, 0)];
    while let Some((claim, depth)) = stack.pop() {
        if !in_full && (depth > MAX_DEPTH || lines.len() >= MAX_LINES) {
            is_truncated = true;
            continue;
        }

        let (text, premises) = &reasons[claim];
        let mut text = text.clone();
        if let Some(label) = labels.get(&claim) {
            lines.push(TreeLine { depth, text: text.and(format!(" (see {label})")) });
            continue;
        }

        if occurrences[claim] > 1 && !premises.is_empty() {
            let label = labels.len() + 1;
            labels.insert(claim, label);
            text = text.and(format!(" ({label})"));
        }
        lines.push(TreeLine { depth, text });
        // In reverse, so that the first premise is popped first.
        stack.extend(premises.iter().rev().map(|&premise| (premise, depth + 1)));
    }
    ReasonTree { lines, is_truncated }
}

/// Explains the absence of a fact for which there is no failing rule to blame. The result starts
/// with a colon, so that it can follow the claim.
pub fn nothing_derives(program: &Program, pattern: &FactPattern) -> &'static str {
    if program.is_history(pattern.relation) {
        return ": no step has recorded it so far";
    }
    // The built-in relations other than `node` are `restarted` and `crashed`.
    let is_node_relation = || program.relation(pattern.relation).builtin;
    let is_fault = program.is_built_in(pattern.relation) && !is_node_relation();
    if is_fault {
        return ": no such fault has happened";
    }

    let mut rules = program.operational_rules_for(pattern.relation);
    if rules.any(|rule| rule.kind == RuleKind::Async) {
        ": no message delivers it"
    } else {
        ": nothing derives it"
    }
}

/// Formats a pattern, as in `link(#a, _, X2, X2)`: `_` matches anything, and a variable marks
/// columns that must be equal. Returns `None` for a relation that no program can write.
pub fn show_pattern(program: &Program, pattern: &FactPattern) -> Option<String> {
    // The offer of a `may` rule is internal, so it goes by the name of the input that it offers.
    let relation = match program.input_rule(pattern.relation) {
        Some(rule) => program.environment.inputs[rule].relation,
        None => pattern.relation,
    };
    let relation = program.relations.get(relation.index())?;

    let show_column = |value: &Option<_>| match value {
        Some(value) => program.show_value(*value),
        None => "_".to_string(),
    };
    let mut columns: Vec<String> = pattern.values.iter().map(show_column).collect();
    for &(first, second) in &pattern.equal {
        if columns[first] == "_" {
            columns[first] = format!("X{first}");
        }
        columns[second] = columns[first].clone();
    }

    if program.is_unlocated(pattern.relation) {
        columns.remove(0);
    } else if program.spelling == Spelling::Hash
        && let Some(location) = columns.first_mut()
    {
        location.insert(0, '#');
    }
    Some(format!("{}({})", relation.name, columns.join(", ")))
}
