//! Adds auxiliary predicates, about which the prover can state useful claims. Like auxiliary
//! variables in TLA+, they do not change the facts of any other predicate.

use super::rules::{Clause, Literal, PredicateIndex, Role, Rules, Structure, Time};

impl Rules {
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
    /// Often, a condition that holds once also holds in all late steps. That helps to prove
    /// confluence, and is a claim about only one run.
    pub fn separate_latches(&mut self) {
        let structure = Structure::of(self);
        for predicate in 0..self.predicates.len() {
            if self.is_latch(predicate, &structure) {
                self.separate_latch(predicate);
            }
        }
    }

    fn is_latch(&self, predicate: PredicateIndex, structure: &Structure) -> bool {
        if !self.predicates[predicate].is_kept || self.predicates[predicate].time != Time::Local {
            return false;
        }
        let conditions: Vec<&Literal> = self
            .clauses_of(predicate)
            .filter(|clause| clause.is_deductive_in_every_step())
            .flat_map(|clause| &clause.body)
            .filter(|literal| self.time_of(literal) == Time::Local)
            .collect();

        let can_become_false = conditions.iter().any(|literal| match literal {
            Literal::Positive(atom) => !structure.grows[atom.predicate],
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

    fn separate_latch(&mut self, latch: PredicateIndex) {
        let original = self.predicates[latch].clone();
        let name = format!("{}.now", original.name);
        let columns = (original.classes, original.sorts);
        let condition = self.add(&name, Time::Local, true, Role::Derived, columns);
        self.predicates[condition].is_endless = original.is_endless;

        for clause in &mut self.clauses {
            if clause.head.predicate == latch && clause.is_deductive_in_every_step() {
                clause.head.predicate = condition;
            }
        }

        let head = self.general(latch, "X_");
        let location = head.location().clone();
        let body = vec![Literal::Positive(self.general(condition, "X_"))];
        self.clauses.push(Clause::deductive(head, Some(location), body));
    }

    /// Adds a history predicate for each projection that reads local facts without being local
    /// itself, and records it in [`Self::histories`].
    ///
    /// For `notin proposed(#_, V)`, the history has the values that any node has proposed so far,
    /// so that a lemma can say "before V was proposed".
    pub fn add_histories(&mut self) {
        for mut clause in self.clauses.clone() {
            let head = self.predicates[clause.head.predicate].clone();
            let [Literal::Positive(source)] = &clause.body[..] else { continue };
            let reads_steps = self.predicates[source.predicate].time == Time::Local;
            if !head.is_projection || head.time == Time::Local || !reads_steps {
                continue;
            }

            let name = format!("{}.ever", head.name);
            let columns = (head.classes, head.sorts);
            let history = self.add(&name, Time::Global, false, Role::Derived, columns);
            self.predicates[history].is_kept = true;
            self.histories.insert(clause.head.predicate, history);

            clause.head.predicate = history;
            clause.place = source.arguments.first().cloned();
            self.clauses.push(clause);
        }
    }
}
