//! Explanations of facts in asynchronous runs. Steps are numbered across the run, as in its trace.

use crate::reasons::show_pattern;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use semantics::StepRecord;
use witness::why::{Claim, How};

/// Returns in a few words on what a fact rests directly. The words follow the fact.
pub fn brief(
    program: &Program,
    sources: &SourceMap,
    records: &[StepRecord],
    how: How,
    parts: &[Claim],
) -> String {
    let step = |at: usize| format!("step {} at {}", at + 1, program.show_node(records[at].node));
    let rule = |span| format!("rule {}", sources.place(span));
    let is_shown =
        |relation| !program.relation(relation).builtin && !program.helpers.contains(&relation);
    let from = || {
        let named = parts.iter().filter_map(|part| match part {
            Claim::Holds(fact, _) if is_shown(fact.relation) => {
                Some(program.show_global_fact(fact))
            }
            Claim::Absent(pattern, _) if is_shown(pattern.relation) => {
                show_pattern(program, pattern).map(|shown| format!("no {shown}"))
            }
            _ => None,
        });
        let named: Vec<String> = named.collect();
        if named.is_empty() { String::new() } else { format!(", from {}", named.join(", ")) }
    };
    match how {
        How::Given => "given".to_string(),
        How::Rule(span) => format!("{}{}", rule(span), from()),
        How::Sent(sent, span) => format!("sent in {} by {}{}", step(sent), rule(span), from()),
        How::Input(span) => format!("an input, {}", rule(span)),
        How::Kept(since, span) => format!("kept since {}, {}", step(since), rule(span)),
        How::Nothing | How::Cut => String::new(),
    }
}
