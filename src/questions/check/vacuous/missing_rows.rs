//! Finds updates that were probably meant to add a row.
//!
//! `store(K, value: V)@next :- put(K, V);` does nothing unless the row exists. That is often
//! intended while rows come and go, but hardly if the table only ever has its initial ones.

use super::rules::protocol_rules;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::columns::TableUpdate;
use dedalus::program::{HeadTerm, NegatedAtom, NegatedTerm, Program, Rule};
use verify::probe::{BodyTruth, Prober, SamplingGoal};

/// Warns about each rule that a random run shows to update such a missing row.
pub(super) fn warnings(prober: &Prober<'_>) -> Vec<Diagnostic> {
    let program = prober.program;
    let rules = protocol_rules(program).into_iter();
    let probes = Vec::from_iter(rules.filter_map(|rule| without_row(program, rule)));
    let truths = prober.sample(&probes, SamplingGoal::EasyHits).truths;

    let missing = probes.iter().zip(truths).filter(|(_, truth)| *truth != BodyTruth::Unknown);
    missing.map(|(rule, _)| warning(program, rule)).collect()
}

/// If a rule updates a table with fixed rows, and does not read it, adds that the row is missing.
fn without_row(program: &Program, rule: &Rule) -> Option<Rule> {
    let &(table, _) = program.table_writes.get(&rule.head.relation)?;
    let key_count = program.columns.get(&table)?.keys?;
    let mut writes = program.table_writes.values().filter(|(written, _)| *written == table);
    let has_fixed_rows = writes.all(|(_, update)| matches!(update, TableUpdate::Column(_)))
        && program.facts.iter().any(|given| given.fact.relation == table);
    if key_count == 0 || !has_fixed_rows || rule.reads().any(|read| read == table) {
        return None;
    }

    let mut terms = Vec::new();
    for term in &rule.head.terms[..key_count] {
        let HeadTerm::Expr(key) = term else { return None };
        terms.push(NegatedTerm::Expr(key.clone()));
    }
    let value_count = program.relation(table).arity - key_count;
    terms.extend((0..).take(value_count).map(NegatedTerm::Existential));

    let mut probe = rule.clone();
    probe.negative.push(NegatedAtom { relation: table, terms, time: None, span: rule.head.span });
    Some(probe)
}

fn warning(program: &Program, rule: &Rule) -> Diagnostic {
    let name = program.source_name(rule.head.relation);
    let message = format!("this rule can update a row that `{name}` never has");
    let label = "a head that names columns only changes an existing row";
    Diagnostic::at(codes::NEVER_DERIVED, rule.head.span, message, label)
        .help("to add the row, write all its columns in order; to skip it, read it in the body")
}
