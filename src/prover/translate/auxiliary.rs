//! Adds auxiliary predicates, about which the prover can state useful claims. Like auxiliary
//! variables in TLA+, they do not change the facts of any other predicate.

use super::rules::{
    ClausalProgram, ClauseLiteral, NormalClause, PredicateId, PredicateKind, PredicateStructure,
    TimeDomain,
};

impl ClausalProgram {
    /// Gives the condition of each latch a predicate of its own.
    ///
    /// A *latch* is a kept predicate that remembers a condition which can become false again. For
    /// example, with `keep done`, the rule `done() :- started(), notin missing(_)` becomes
    ///
    /// ```text
    /// done.now() :- started(), notin missing(_);
    /// done() :- done.now();
    /// ```
    ///
    /// Often, a condition that holds once also holds in all *late* steps, that is, from some step
    /// on. That helps to prove confluence, and is a claim about only one run.
    pub(crate) fn separate_latches(&mut self) {
        let structure = PredicateStructure::new(self);
        for predicate in PredicateId::range(self.predicates.len()) {
            if self.is_latch(predicate, &structure) {
                self.separate_latch(predicate);
            }
        }
    }

    fn is_latch(&self, predicate: PredicateId, structure: &PredicateStructure) -> bool {
        if !self.predicates[predicate].is_kept
            || self.predicates[predicate].time != TimeDomain::Local
        {
            return false;
        }
        let conditions: Vec<&ClauseLiteral> = self
            .clauses_of(predicate)
            .filter(|clause| clause.is_deductive_in_every_step())
            .flat_map(|clause| &clause.body)
            .filter(|literal| self.time_of(literal) == TimeDomain::Local)
            .collect();

        let can_become_false = conditions.iter().any(|literal| match literal {
            ClauseLiteral::Positive(atom) => !structure.grows[atom.predicate],
            _ => true,
        });
        // A body that needs an event cannot be expected to hold in all late steps.
        let needs_event = conditions
            .iter()
            .filter_map(|literal| literal.positive_atom())
            .map(|atom| &self.predicates[atom.predicate])
            .any(|read| read.ends || read.arrival.is_some());
        can_become_false && !needs_event
    }

    fn separate_latch(&mut self, latch: PredicateId) {
        let original = self.predicates[latch].clone();
        let name = format!("{}.now", original.name);
        let columns = (original.classes, original.sorts);
        let is_located = true;
        let condition = self.add_predicate(
            &name,
            TimeDomain::Local,
            is_located,
            PredicateKind::Derived,
            columns,
        );
        self.predicates[condition].is_endless = original.is_endless;

        for clause in &mut self.clauses {
            if clause.head.predicate == latch && clause.is_deductive_in_every_step() {
                clause.head.predicate = condition;
            }
        }

        let head = self.generic_atom(latch, "X_");
        let location = head.location().clone();
        let body = vec![ClauseLiteral::Positive(self.generic_atom(condition, "X_"))];
        self.clauses.push(NormalClause::deductive(head, Some(location), body));
    }

    /// Adds a history predicate for each projection that reads local facts without being local
    /// itself, and records it in [`Self::histories`].
    ///
    /// For `notin proposed(#_, V)`, the history has the values that any node has proposed so far,
    /// so that a lemma can say "before V was proposed".
    pub(crate) fn add_histories(&mut self) {
        for mut clause in self.clauses.clone() {
            let head = self.predicates[clause.head.predicate].clone();
            let [ClauseLiteral::Positive(source)] = &clause.body[..] else { continue };
            let reads_steps = self.predicates[source.predicate].time == TimeDomain::Local;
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
