//! Explanations of facts in asynchronous runs. Steps are numbered across the run, as in its trace.

use crate::reasons::show_pattern;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use semantics::StepRecord;
use witness::why::{StepClaim, StepJustification};

/// Describes the last step in the derivation of a fact, as in
/// `rule vote.ded:7, from ballot(a), no veto(a)`.
pub fn brief(
    program: &Program,
    sources: &SourceMap,
    records: &[StepRecord],
    how: StepJustification,
    premises: &[StepClaim],
) -> String {
    let show_step =
        |step: usize| format!("step {} at {}", step + 1, program.show_node(records[step].node));
    let show_rule = |span| format!("rule {}", sources.file_and_line(span));

    match how {
        StepJustification::Given => "given".to_string(),
        StepJustification::Rule(rule) => show_rule(rule) + &show_premises(program, premises),
        StepJustification::Sent(step, rule) => {
            let premises = show_premises(program, premises);
            format!("sent in {} by {}{premises}", show_step(step), show_rule(rule))
        }
        StepJustification::Input(rule) => format!("an input, {}", show_rule(rule)),
        StepJustification::Kept(since, rule) => {
            format!("kept since {}, {}", show_step(since), show_rule(rule))
        }
        StepJustification::Nothing | StepJustification::Cut => String::new(),
    }
}

/// Lists the premises about the user's own relations after `, from`, if there are any.
fn show_premises(program: &Program, premises: &[StepClaim]) -> String {
    let is_user_defined =
        |relation| !program.relation(relation).builtin && !program.helpers.contains(&relation);

    let mut texts = Vec::new();
    for premise in premises {
        match premise {
            StepClaim::Holds(fact, _) if is_user_defined(fact.relation) => {
                texts.push(program.show_global_fact(fact));
            }
            StepClaim::Absent(pattern, _) if is_user_defined(pattern.relation) => {
                if let Some(pattern) = show_pattern(program, pattern) {
                    texts.push(format!("no {pattern}"));
                }
            }
            _ => {}
        }
    }
    if texts.is_empty() { String::new() } else { format!(", from {}", texts.join(", ")) }
}
