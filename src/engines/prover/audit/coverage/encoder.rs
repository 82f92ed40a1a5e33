//! The prover's side of the [comparison](super), which encodes the clauses of each relation on
//! their own, so that they read all other relations from a test state.
//!
//! A *copy* is a predicate of the [encoding](crate::encoding) that stands for a
//! predicate of the program in one state or step. Clauses derive the *written* predicate of a
//! relation, which for a lattice column has the values before they are merged.

use super::{Effect, EffectCopies, Item, Subject, Translation, Usage};
use crate::audit::evaluate::ClauseEvaluator;
use crate::encoding::{EncodedFacts, StepEncoding, anywhere};
use crate::system::{SymbolicSystem, Version};
use crate::translate::{
    ClauseLiteral, PredicateId, PredicateKind, PredicateSet, ProofAssumption, Statement,
    TimeDomain, predicate_of,
};
use dedalus::program::{Premise, Program, RelationId, Rule, RuleKind, When};
use std::collections::{BTreeMap, BTreeSet};

/// Encodes a separate step for each relation.
pub(super) struct SubjectEncoder<'e> {
    evaluator: ClauseEvaluator<'e>,
    system: &'e SymbolicSystem,
    pub encoding: StepEncoding,
    /// The copies that get their rows from the test state.
    pub given: EncodedFacts,
}

impl<'e> SubjectEncoder<'e> {
    pub(super) fn new(evaluator: ClauseEvaluator<'e>, system: &'e SymbolicSystem) -> Self {
        let rules = evaluator.rules;
        let mut encoding = system.encoding.clone();
        let mut given = EncodedFacts::new();
        for predicate in rules.predicate_ids() {
            let is_about_restarts = [rules.restarts, rules.restarted].contains(&Some(predicate));
            if evaluator.relation(predicate).is_some() || is_about_restarts {
                let copy =
                    encoding.declare(predicate, PredicateKind::Input, &encoding.row(predicate));
                given.insert(predicate, copy);
            }
        }
        SubjectEncoder { evaluator, system, encoding, given }
    }

    /// Returns everything that the translation claims to describe.
    pub(super) fn subjects(&mut self) -> Vec<Subject> {
        let ClauseEvaluator { program, rules } = self.evaluator;
        let mut subjects = Vec::new();
        for (relation, mut items) in items_by_head(program) {
            let kind = rules[rules.head_predicate(predicate_of(relation))].kind;
            // An arbitrary relation has no clauses, and `between` has the axioms about rings
            // instead.
            if kind == PredicateKind::Arbitrary || program.premises.between == Some(relation) {
                continue;
            }

            if let Some((_, body)) = rules.lemmas.iter().find(|(lemma, _)| *lemma == relation) {
                subjects.push(self.encode_forbidden_body(&items[0].rule, body));
            } else {
                if rules.static_lemmas.contains_key(&relation) {
                    read_originals(program, &mut items[0].rule);
                }
                let translation = self.encode_relation(relation, &items);
                subjects.push(Subject { relation, items, translation });
            }
        }

        for (assumption, statement) in &rules.assumptions {
            if let (ProofAssumption::Declared(index), Statement::Never(body)) =
                (assumption, statement)
                && let (Premise::Never(rule), _) = &program.premises.assumptions[*index]
            {
                subjects.push(self.encode_forbidden_body(rule, body));
            }
        }
        subjects
    }

    /// Encodes a lemma or an assumption. The facts of a state then stand for those that hold at
    /// some time.
    fn encode_forbidden_body(&mut self, rule: &Rule, body: &[ClauseLiteral]) -> Subject {
        let mut rule = rule.clone();
        read_originals(self.evaluator.program, &mut rule);

        let relation = rule.head.relation;
        let no_columns = &[];
        let has_match = self.encoding.union(predicate_of(relation), no_columns, [body.to_vec()]);
        Subject {
            relation,
            items: vec![Item { rule, usage: Usage::Observer }],
            translation: Translation::Body(has_match),
        }
    }

    fn encode_relation(&mut self, relation: RelationId, items: &[Item]) -> Translation {
        let ClauseEvaluator { program, rules } = self.evaluator;
        let written = rules.head_predicate(predicate_of(relation));
        let mut copies = match rules[written].time {
            TimeDomain::Static => {
                self.include_given(written, written);
                EffectCopies::from([(Effect::Holds, Some(written))])
            }
            TimeDomain::Local => self.encode_step(relation, items),
            TimeDomain::Global if program.is_history(relation) => {
                EffectCopies::from([(Effect::Holds, self.encode_history(written))])
            }
            TimeDomain::Global => {
                EffectCopies::from([(Effect::Holds, self.encode_observer(relation))])
            }
        };

        copies.insert(Effect::Given(1), self.system.kept(Version::Start).get(&written).copied());
        for clause in rules.clauses_of(written) {
            if let Some(step) = clause.step
                && step > 1
            {
                copies.insert(Effect::Given(step), self.encode_scheduled_facts(written, step));
            }
        }
        Translation::Relation(copies)
    }

    /// Returns a copy with the facts that are given to a later step, such as `r(1)@3`.
    fn encode_scheduled_facts(&mut self, written: PredicateId, step: u64) -> Option<PredicateId> {
        let mut definitions = Vec::new();
        for clause in self.evaluator.rules.clauses_of(written) {
            if clause.step == Some(step) {
                definitions.push(self.encoding.instantiate(
                    clause,
                    &self.system.actor,
                    &EncodedFacts::new(),
                ));
            }
        }
        self.encoding.define(written, PredicateKind::Derived, definitions)
    }

    /// Encodes a step of the actor in which only the clauses of this relation apply.
    fn encode_step(&mut self, relation: RelationId, items: &[Item]) -> EffectCopies {
        let ClauseEvaluator { program, rules } = self.evaluator;
        let written = rules.head_predicate(predicate_of(relation));
        // For an offer (an input of a `may` or `must` rule), this helper has the body of its rule.
        let input_guard = rules[written].enabled;

        // The cone is the set of predicates whose clauses the step evaluates.
        let mut cone = BTreeSet::from([predicate_of(relation), written]);
        cone.extend(input_guard);
        cone.extend(self.helpers_read_by(&cone));

        // The encoding takes shortcuts for a relation that starts the step without facts. To test
        // them, the relation gets facts from the state only if its rules read them.
        let mut state = self.given.clone();
        let reads_itself =
            items.iter().flat_map(|item| item.rule.reads()).any(|read| read == relation);
        if !reads_itself {
            state.retain(|predicate, _| !cone.contains(predicate));
        }
        let at_actor = self.encoding.guard_at(&self.system.actor);
        let step = self.encoding.step(&at_actor, &state, &EncodedFacts::new(), &cone);

        // Offers and cancellations are facts of the step here, but the reference evaluator sends
        // them.
        let copy = |state: &EncodedFacts| state.get(&written).copied();
        if let Some(guard) = input_guard {
            EffectCopies::from([(Effect::Sent, step.facts.get(&guard).copied())])
        } else if program.cancellation(relation).is_some() {
            EffectCopies::from([(Effect::Sent, copy(&step.facts))])
        } else {
            EffectCopies::from([
                (Effect::Holds, copy(&step.facts)),
                (Effect::Carried, copy(&step.carried)),
                (Effect::Sent, copy(&step.sent)),
            ])
        }
    }

    fn encode_observer(&mut self, relation: RelationId) -> Option<PredicateId> {
        let written = self.evaluator.rules.head_predicate(predicate_of(relation));
        let mut cone = BTreeSet::from([predicate_of(relation), written]);
        cone.extend(self.helpers_read_by(&cone));

        let mut others = self.given.clone();
        others.retain(|predicate, _| !cone.contains(predicate));
        let copy = *self.encode_everywhere(&others, &cone).get(&written)?;
        if self.encoding.structure.is_recursive[written] {
            self.include_given(written, copy);
        }
        Some(copy)
    }

    fn encode_history(&mut self, written: PredicateId) -> Option<PredicateId> {
        let helpers = self.helpers_read_by(&BTreeSet::from([written]));
        let facts = self.encode_everywhere(&self.given.clone(), &helpers);
        self.encoding.history_after(written, &self.system.actor, &facts)
    }

    /// Evaluates the predicates in `cone` at all nodes, and returns them together with the state.
    fn encode_everywhere(&mut self, state: &EncodedFacts, cone: &PredicateSet) -> EncodedFacts {
        let guard = self.encoding.guard_at(&anywhere(self.evaluator.rules));
        self.encoding.step(&guard, state, &EncodedFacts::new(), cone).facts
    }

    /// Returns the helpers through which some predicates read relations, such as the groups of
    /// their aggregates.
    fn helpers_read_by(&self, predicates: &PredicateSet) -> PredicateSet {
        let structure = &self.encoding.structure;
        let read = predicates.iter().flat_map(|&predicate| structure.reads(predicate)).copied();
        structure.cone_avoiding(read, &self.given.keys().copied().collect())
    }

    /// Lets a copy start with the facts that a state has of its predicate, so that recursive rules
    /// can read them.
    fn include_given(&mut self, predicate: PredicateId, copy: PredicateId) {
        let row = self.encoding.row(predicate);
        let is_given = self.encoding.has(self.given.get(&predicate), &row);
        self.encoding.add_clause(copy, (row, vec![is_given]));
    }
}

/// Lets the rule of a lemma read relations instead of the helpers that remember their facts.
fn read_originals(program: &Program, rule: &mut Rule) {
    let remembered: BTreeMap<_, _> = program.premises.seen.iter().copied().collect();
    let positive = rule.positive.iter_mut().map(|atom| &mut atom.relation);
    let negative = rule.negative.iter_mut().map(|atom| &mut atom.relation);
    for relation in positive.chain(negative) {
        if let Some(&original) = remembered.get(relation) {
            *relation = original;
        }
    }
}

/// Returns the rules of a program and the facts of its derived relations.
fn items_by_head(program: &Program) -> BTreeMap<RelationId, Vec<Item>> {
    let mut items: BTreeMap<RelationId, Vec<Item>> = BTreeMap::new();
    let mut add =
        |rule: Rule, usage| items.entry(rule.head.relation).or_default().push(Item { rule, usage });

    for rule in &program.rules {
        add(rule.clone(), Usage::Node);
    }
    for rule in &program.observers {
        let usage = if rule.kind == RuleKind::Inductive { Usage::History } else { Usage::Observer };
        add(rule.clone(), usage);
    }
    for rule in &program.premises.initial {
        add(rule.clone(), Usage::FactWithBody);
    }
    for given in &program.premises.facts {
        match given.when {
            When::Always => add(given.as_rule(), Usage::Node),
            When::Step(step) => add(given.as_rule(), Usage::Fact(step)),
        }
    }
    items
}
