//! Finds the `may` rules whose guards depend on timing at all, so that the others need no search.

use classifier::Analysis;
use dedalus::program::environment::InputRule;
use dedalus::program::placement::possible_locations;
use dedalus::program::{NegatedTerm, Program, RelationId, Rule, RuleKind, TableUpdate, Term, When};
use std::collections::BTreeSet;

/// Returns whether a message, a timer or a `must` step may decide which inputs a rule offers.
pub(super) fn depends_on_timing(program: &Program, analysis: &Analysis, input: &InputRule) -> bool {
    !only_waits(program, analysis, input)
        && dependencies(program, input.offer).into_iter().any(|read| is_received(program, read))
}

/// Whether a guard becomes true for good in every run or in none, so that timing only delays the
/// input. All its literals must do so, since one that is true only for a while can miss the others.
fn only_waits(program: &Program, analysis: &Analysis, input: &InputRule) -> bool {
    let flags = |relation| analysis.polarity.flags(relation);
    let lasts = |rule: &Rule| {
        rule.positive.iter().all(|atom| !atom.exact && flags(atom.relation).up)
            && rule.negative.iter().all(|atom| flags(atom.relation).down)
            && !rule.head.is_aggregated()
    };
    !program.faults.allow_any() && program.rules_deriving(input.offer).all(lasts)
}

/// Returns the relations through which timing could decide whether an input is offered, depth
/// first.
fn dependencies(program: &Program, offer: RelationId) -> Vec<RelationId> {
    let mut found = Vec::new();
    let mut stack = vec![offer];
    let mut visited = BTreeSet::from([offer]);
    while let Some(relation) = stack.pop() {
        found.push(relation);
        for rule in program.rules_deriving(relation).filter(|rule| !program.is_switched_off(rule)) {
            let mut reads = Vec::new();
            for atom in &rule.positive {
                let is_read = |column: usize| atom.terms[column] != Term::Anonymous;
                reads.extend(changes_of(program, atom.relation, is_read));
            }
            for atom in &rule.negative {
                // `notin t(X, X)` compares two columns, although it binds neither.
                let is_read = |column: usize| {
                    let NegatedTerm::Existential(own) = atom.terms[column] else { return true };
                    let is_same =
                        |it: &&NegatedTerm| matches!(**it, NegatedTerm::Existential(n) if n == own);
                    atom.terms.iter().filter(is_same).count() > 1
                };
                reads.extend(changes_of(program, atom.relation, is_read));
            }
            stack.extend(reads.into_iter().filter(|&read| visited.insert(read)));
        }
    }
    found
}

/// Returns the relations that can change what an atom finds. For a table, these are its updates,
/// except those of the columns that the atom does not read.
fn changes_of(
    program: &Program,
    relation: RelationId,
    is_read: impl Fn(usize) -> bool,
) -> Vec<RelationId> {
    let Some(key_count) = program.columns.get(&relation).and_then(|columns| columns.keys) else {
        return vec![relation];
    };
    let reads_values = (key_count..program.relation(relation).arity).any(&is_read);
    let is_seen = |helper, update| match update {
        TableUpdate::Column(index) => is_read(key_count + index),
        TableUpdate::Row => {
            reads_values || key_count > 0 || !has_initial_row(program, relation, helper)
        }
        TableUpdate::Deletion => true,
    };
    let writes = |helper: &RelationId| {
        program
            .table_update(*helper)
            .is_some_and(|(table, update)| table == relation && is_seen(*helper, update))
    };
    program.helpers().filter(writes).collect()
}

/// Returns whether a table without keys starts with its row at each node where `helper` can write
/// it.
fn has_initial_row(program: &Program, table: RelationId, helper: RelationId) -> bool {
    let initial = program.facts_of(table).filter(|it| it.when == When::Step(1));
    let holders = BTreeSet::from_iter(initial.map(|given| given.node));
    possible_locations(program, helper).iter().all(|node| holders.contains(node))
}

/// Returns whether an async rule other than `may` derives a relation.
fn is_received(program: &Program, relation: RelationId) -> bool {
    let is_input = program.may_rules().any(|input| input.offer == relation);
    let sends = |rule: &Rule| rule.head.relation == relation && rule.kind == RuleKind::Async;
    !is_input && program.rules.iter().any(sends)
}
