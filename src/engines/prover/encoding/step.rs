//! Encodes one step of a node (semantics §2): first its deductive rules, stratum by stratum, and
//! then its `@next` and `@async` rules. A *copy* is a new predicate for the facts of a predicate in
//! one step. A *guard* is an atom that says who takes the step, and its further columns, the
//! *parameters*, give a separate step for each of their values ([`super`]).

use super::{
    CopyClause, EncodedFacts, PredicateCopy, StepEncoding, equal, guarded, insert_copy,
    simplified_clauses,
};
use crate::translate::{
    ClauseAtom, ClauseLiteral, NormalClause, PredicateId, PredicateKind, PredicateSet,
};
use dedalus::program::RuleKind;
use smt::terms::SmtTerm;

/// What a step derives. The copies in `facts` and `carried` may also have facts at other nodes than
/// the one that takes the step, and these mean nothing.
#[derive(Debug, Clone, Default)]
pub(crate) struct EncodedStep {
    /// The facts that hold during the step.
    pub facts: EncodedFacts,
    /// The facts that the node carries into its next step.
    pub carried: EncodedFacts,
    /// What its `@async` rules derive, located at the addressees.
    pub sent: EncodedFacts,
}

impl StepEncoding {
    /// Encodes a step for each match of `guard`, which starts in `state` and receives `batch`.
    ///
    /// Only the rules for the predicates in `cone` apply. A fact for a numbered step does not count
    /// as a rule: [`crate::system`] makes it part of the first state, or replaces its
    /// number by an event.
    pub(crate) fn step(
        &mut self,
        guard: &ClauseAtom,
        state: &EncodedFacts,
        batch: &EncodedFacts,
        cone: &PredicateSet,
    ) -> EncodedStep {
        self.step_knowing(&EncodedFacts::new(), guard, state, batch, cone)
    }

    /// Like [`Self::step`], if `known` has the facts that some predicates have during the step. It
    /// must have all predicates of a recursion, or none.
    pub(crate) fn step_knowing(
        &mut self,
        known: &EncodedFacts,
        guard: &ClauseAtom,
        state: &EncodedFacts,
        batch: &EncodedFacts,
        cone: &PredicateSet,
    ) -> EncodedStep {
        let structure = self.structure.clone();
        let mut order: Vec<PredicateId> =
            cone.iter().copied().filter(|&predicate| !self.is_static(predicate)).collect();
        order.sort_by_key(|&predicate| structure.deductive_component[predicate]);

        let node = &guard.arguments[0];
        let mut encoder =
            StepEncoder { encoding: self, guard, node, state, batch, facts: state.clone() };
        encoder.facts.extend(known);
        let unknown = order.iter().copied().filter(|predicate| !known.contains_key(predicate));
        // Recursive predicates are read before they are defined.
        for predicate in unknown.clone().filter(|&predicate| structure.is_recursive[predicate]) {
            encoder.declare_recursive(predicate);
        }
        for predicate in unknown {
            if structure.is_recursive[predicate] {
                encoder.define_recursive(predicate);
            } else {
                let copy = encoder.define_deduced(predicate);
                insert_copy(&mut encoder.facts, predicate, copy);
            }
        }

        let mut carried = EncodedFacts::new();
        let mut sent = EncodedFacts::new();
        for predicate in order {
            insert_copy(&mut carried, predicate, encoder.define_carried(predicate));
            insert_copy(&mut sent, predicate, encoder.define_sent(predicate));
        }
        EncodedStep { facts: encoder.facts, carried, sent }
    }

    /// Like [`Self::step`], when nothing arrives.
    pub(crate) fn idle_step(
        &mut self,
        guard: &ClauseAtom,
        state: &EncodedFacts,
        cone: &PredicateSet,
    ) -> EncodedStep {
        self.step(guard, state, &EncodedFacts::new(), cone)
    }

    /// Returns the copy of a history predicate after a step of `actor`. `facts` has the facts of
    /// this step, and the history before it.
    pub(crate) fn history_after(
        &mut self,
        history: PredicateId,
        actor: &SmtTerm,
        facts: &EncodedFacts,
    ) -> PredicateCopy {
        let row = self.row(history);
        let was_recorded = self.has(facts.get(&history), &row);
        let mut clauses = vec![(row, vec![was_recorded])];
        for clause in self.program.clauses_of(history) {
            clauses.push(self.instantiate(clause, actor, facts));
        }
        self.define(history, PredicateKind::Derived, clauses)
    }

    /// Returns a clause of the program as `node` evaluates it, with atoms that read `facts`.
    pub(crate) fn instantiate(
        &self,
        clause: &NormalClause,
        node: &SmtTerm,
        facts: &EncodedFacts,
    ) -> CopyClause {
        let mut substitution = Vec::new();
        let mut body = Vec::new();
        if let Some(location) = &clause.location {
            if location.is_variable() {
                substitution.push((location.clone(), node.clone()));
            }
            body.push(self.is_node(node));
            body.push(equal(&location.replacing(&substitution), node));
        }

        for mut literal in clause.body.iter().cloned() {
            for term in literal.terms_mut() {
                *term = term.replacing(&substitution);
            }
            body.push(match literal {
                ClauseLiteral::Positive(atom) => {
                    self.holds_in(facts, atom.predicate, &atom.arguments)
                }
                ClauseLiteral::Negative(atom) => {
                    !self.holds_in(facts, atom.predicate, &atom.arguments)
                }
                ClauseLiteral::Test(_) | ClauseLiteral::Match { .. } => literal,
            });
        }

        let row = clause.head.arguments.iter().map(|term| term.replacing(&substitution)).collect();
        (row, body)
    }
}

/// A call of [`StepEncoding::step`] in progress.
struct StepEncoder<'e> {
    encoding: &'e mut StepEncoding,
    guard: &'e ClauseAtom,
    /// The node that takes the step, which is the first column of the guard.
    node: &'e SmtTerm,
    state: &'e EncodedFacts,
    batch: &'e EncodedFacts,
    /// The facts during the step, as far as they are encoded.
    facts: EncodedFacts,
}

impl StepEncoder<'_> {
    fn declare_recursive(&mut self, predicate: PredicateId) {
        let parameters = &self.guard.arguments[1..];
        let row = [parameters, &self.encoding.row(predicate)].concat();
        self.facts
            .insert(predicate, self.encoding.declare(predicate, PredicateKind::Derived, &row));
    }

    fn define_recursive(&mut self, predicate: PredicateId) {
        let copy = self.facts[&predicate];
        let kind = self.encoding.program[predicate].kind;
        if let PredicateKind::Aggregate(function, members) = kind {
            // Without members, the copy stays as it was declared, which is empty.
            if let Some(&members_copy) = self.facts.get(&members) {
                self.encoding.rules.predicates[copy].kind =
                    PredicateKind::Aggregate(function, members_copy);
            }
        } else {
            for clause in self.deductive_clauses(predicate) {
                self.encoding.add_clause(copy, guarded(self.guard, clause));
            }
        }
    }

    /// Defines the facts during the step, for a predicate that is not recursive.
    fn define_deduced(&mut self, predicate: PredicateId) -> PredicateCopy {
        let predicates = &self.encoding.program.predicates;
        let PredicateKind::Aggregate(function, members) = predicates[predicate].kind else {
            return self.define_at_node(predicate, self.deductive_clauses(predicate));
        };

        let members_copy = *self.facts.get(&members)?;
        let mut row = self.encoding.parameters_of(members_copy, predicates[members].sorts.len());
        row.extend(self.encoding.row(predicate));
        self.encoding.define(
            predicate,
            PredicateKind::Aggregate(function, members_copy),
            [(row, Vec::new())],
        )
    }

    fn define_carried(&mut self, predicate: PredicateId) -> PredicateCopy {
        let mut clauses = Vec::new();
        if self.encoding.program[predicate].is_kept {
            clauses.extend(self.import_clause(predicate, &self.facts));
        }
        clauses.extend(self.rule_clauses(predicate, RuleKind::Inductive));
        self.define_at_node(predicate, clauses)
    }

    fn define_sent(&mut self, predicate: PredicateId) -> PredicateCopy {
        let mut clauses = self.rule_clauses(predicate, RuleKind::Async);
        for (row, body) in &mut clauses {
            let addressee = &row[0];
            body.push(self.encoding.is_node(addressee));
        }
        self.define_with_parameters(predicate, simplified_clauses(clauses))
    }

    /// Returns the clauses by which a fact holds if it was carried, has arrived or is deduced.
    fn deductive_clauses(&self, predicate: PredicateId) -> Vec<CopyClause> {
        let mut clauses = Vec::new();
        clauses.extend(self.import_clause(predicate, self.state));
        clauses.extend(self.import_clause(predicate, self.batch));
        clauses.extend(self.rule_clauses(predicate, RuleKind::Deductive));
        clauses
    }

    /// Returns a clause that derives the node's facts in `source`, unless there are none.
    fn import_clause(&self, predicate: PredicateId, source: &EncodedFacts) -> Option<CopyClause> {
        let copy = source.get(&predicate)?;
        let row = self.encoding.row_at(predicate, self.node);
        let body = vec![self.encoding.is_node(self.node), self.encoding.has(Some(copy), &row)];
        Some((row, body))
    }

    fn rule_clauses(&self, predicate: PredicateId, kind: RuleKind) -> Vec<CopyClause> {
        let clauses = self.encoding.program.clauses_of(predicate);
        clauses
            .filter(|clause| clause.kind == kind && clause.step.is_none())
            .map(|clause| self.encoding.instantiate(clause, self.node, &self.facts))
            .collect()
    }

    /// Defines a copy of which only the facts at the node matter. If it would merely repeat another
    /// predicate there, that predicate serves as the copy.
    fn define_at_node(
        &mut self,
        predicate: PredicateId,
        clauses: Vec<CopyClause>,
    ) -> PredicateCopy {
        let clauses = simplified_clauses(clauses);
        if let [only_clause] = &clauses[..]
            && let Some(repeated) = self.repeated_predicate(only_clause)
        {
            return Some(repeated);
        }
        self.define_with_parameters(predicate, clauses)
    }

    /// Returns q if a clause has the form `p(n, X, Y) :- node(n), q(n, X, Y)` for the node n.
    fn repeated_predicate(&self, (row, body): &CopyClause) -> Option<PredicateId> {
        let [location, ClauseLiteral::Positive(atom)] = &body[..] else { return None };
        let has_form = *location == self.encoding.is_node(self.node)
            && atom.arguments == *row
            && row[0] == *self.node;
        if !has_form {
            return None;
        }

        // The first column of a predicate that all nodes share need not be a node.
        let original = self.encoding.program.predicates.get(atom.predicate.index());
        let is_shared = original.is_some_and(|original| !original.is_located);
        let has_distinct_variables = (1..row.len())
            .all(|column| row[column].is_variable() && !row[..column].contains(&row[column]));
        if has_distinct_variables && !is_shared { Some(atom.predicate) } else { None }
    }

    /// Defines a copy, which gets the parameters of the guard only if its clauses depend on them.
    fn define_with_parameters(
        &mut self,
        predicate: PredicateId,
        mut clauses: Vec<CopyClause>,
    ) -> PredicateCopy {
        // A copy has all parameters or none, so it is enough to look for the first one.
        let reads_parameters = self.guard.arguments.get(1).is_some_and(|parameter| {
            let mut atoms =
                clauses.iter().flat_map(|(_, body)| body).filter_map(ClauseLiteral::atom);
            atoms.any(|atom| atom.arguments.contains(parameter))
        });
        if reads_parameters {
            clauses = clauses.into_iter().map(|clause| guarded(self.guard, clause)).collect();
        }
        self.encoding.define(predicate, PredicateKind::Derived, clauses)
    }
}
