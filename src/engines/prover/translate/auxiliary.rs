//! Adds auxiliary predicates, about which the prover can state useful claims. Like auxiliary
//! variables in TLA+, they do not change the facts of any other predicate.

use super::rules::{ClausalProgram, ClauseLiteral, PredicateKind, TimeDomain};

impl ClausalProgram {
    /// Adds a history predicate for each projection that reads local facts without being local
    /// itself, and records it in [`Self::histories`].
    ///
    /// For `notin proposed(#_, V)`, the history has the values that any node has proposed so far,
    /// so that a lemma can say "before V was proposed".
    pub(crate) fn add_histories(&mut self) {
        for mut clause in self.clauses.clone() {
            let head = self.predicates[clause.head.predicate].clone();
            let [ClauseLiteral::Positive(source)] = &clause.body[..] else { continue };
            let reads_steps = self.predicates[source.predicate].is_local();
            let needs_history = head.is_projection && reads_steps && head.time != TimeDomain::Local;
            if !needs_history {
                continue;
            }

            let name = format!("{}.ever", head.name);
            let columns = (head.classes, head.sorts);
            let is_located = false;
            let history = self.add_predicate(
                &name,
                TimeDomain::Global,
                is_located,
                PredicateKind::Derived,
                columns,
            );
            self.predicates[history].is_kept = true;
            self.histories.insert(clause.head.predicate, history);

            clause.head.predicate = history;
            clause.location = source.arguments.first().cloned();
            self.clauses.push(clause);
        }
    }
}
