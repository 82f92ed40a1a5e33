//! Finds the `key` declarations that are worth suggesting, by selecting the logs again as if they
//! were there. Only the author knows whether such a key holds.

use crate::clause::TextClause;
use crate::relations::RelationTable;
use crate::select::{ReclaimPlan, select_logs};
use crate::uses::RetentionReason;
use dedalus::program::Program;
use itertools::Itertools;
use questions::rewrite::names::UsedNames;
use std::collections::BTreeMap;

/// A key with which a log would lose entries.
#[derive(Debug, Clone)]
pub(crate) struct HelpfulKey {
    /// The relation that needs the key, which need not be the log.
    pub relation: String,
    /// The columns that the key may have, counted from 0 without the location.
    pub columns: Vec<usize>,
}

/// Returns a key for each log that keeps its facts under `plan`, if a single key changes that.
pub(crate) fn helpful_keys(
    program: &Program,
    relations: &RelationTable,
    names: &UsedNames,
    plan: &ReclaimPlan,
) -> BTreeMap<String, HelpfulKey> {
    let key_for = |log: &str, relation: &str| {
        let frees_log = |&column: &usize| {
            let keyed = relations.with_key(relation, column);
            select_logs(program, &keyed, names, None).freed.contains_key(log)
        };
        let columns = (0..relations.relation(relation).arity).filter(frees_log).collect_vec();
        if columns.is_empty() {
            return None;
        }
        Some(HelpfulKey { relation: relation.to_string(), columns })
    };

    let mut keys = BTreeMap::new();
    for (log, reason) in &plan.kept {
        if let RetentionReason::Negated | RetentionReason::Join | RetentionReason::Returns = reason
            && let Some(key) =
                candidates(program, relations, log).find_map(|name| key_for(log, name))
        {
            keys.insert(log.clone(), key);
        }
    }
    keys
}

/// Iterates over the author's relations that share a body with `log`, and could still get a key.
fn candidates<'a>(
    program: &'a Program,
    relations: &'a RelationTable,
    log: &'a str,
) -> impl Iterator<Item = &'a str> {
    let reads_log = move |clause: &&TextClause| clause.atoms().any(|atom| atom.relation == log);
    let atoms = relations.clauses().filter(reads_log).flat_map(TextClause::positive);
    atoms.map(|atom| atom.relation.as_str()).unique().filter(|name| {
        let relation = relations.relation(name);
        let is_written = program.relation_named(name).is_some_and(|id| !program.is_helper(id));
        is_written && relation.is_growing && relation.arity > 1 && relation.keys.is_empty()
    })
}
