//! Compares every rule, fact, lemma and `assume never` with its translation, in a state in which it
//! fires.
//!
//! Runs of small instances miss a rule that needs a weight above 50, or a third round of an
//! election. So this part of the audit takes one relation at a time, and gives it arbitrary facts
//! of the relations that it reads. The reference evaluator applies its rules to them, the [step
//! encoding](crate::induction::encoding) applies its clauses, and the results must be equal. The
//! states come from the [solver](super::firing), and from the runs if none of those fires a rule.

use super::evaluate::{Evaluator, Rows};
use super::firing::{Candidates, StateFinder};
use super::model::{Definitions, Model};
use super::states::{TestState, without_location};
use crate::induction::encoding::{Encoding, State, anywhere};
use crate::induction::system::{START, System};
use crate::instances::trace::Trace;
use crate::translate::fact_as_rule;
use crate::translate::rules::{Assumption, Literal, Role, Statement, Time};
use dedalus::program::{Fact, Feature, Premise, Program, RelationId, Rule, RuleKind, When};
use dedalus::source::Span;
use semantics::budget::Budget;
use semantics::eval::LocalStep as _;
use semantics::eval::naive::{Naive, of_relation};
use semantics::snapshot::{Snapshot, located};
use std::collections::{BTreeMap, BTreeSet};

/// A state in which the rules of one relation lead to more facts is not compared.
const MAX_FACTS: usize = 200;

/// Only this many steps of each run are tried as states.
const MAX_STEPS: usize = 24;

/// What the comparison of single items has found, apart from differences.
#[derive(Default)]
pub struct Coverage {
    /// The positions of the items that fire in no state that could be compared.
    pub unexamined: BTreeSet<Span>,
    /// For the rules with comparisons, facts whose values pass them.
    pub solutions: BTreeSet<BTreeSet<Fact>>,
}

/// Compares the items of a program with their translation. `runs` has instances with some of their
/// runs.
///
/// # Errors
/// Returns a sentence about the first difference.
pub fn examine(
    evaluator: Evaluator<'_>,
    system: &System,
    runs: &[(Program, [Trace; 2])],
    budget: &Budget,
) -> Result<Coverage, String> {
    let mut encoder = Encoder::new(evaluator, system);
    let subjects = encoder.subjects();
    let mut examiner = Examiner {
        evaluator,
        system,
        definitions: Definitions::new(encoder.encoding.rules),
        originals: encoder.given.into_iter().map(|(predicate, copy)| (copy, predicate)).collect(),
        // Instances have further symbols, which the states from their runs may use.
        scratch: runs.first().map_or(evaluator.program, |(instance, _)| instance).clone(),
        budget: Budget { max_facts: MAX_FACTS, ..budget.clone() },
        compared: BTreeMap::new(),
    };

    let mut finder = StateFinder::new(evaluator, budget);
    let mut coverage = Coverage::default();
    for subject in &subjects {
        examiner.compared.clear();
        for item in &subject.items {
            let mut is_examined = false;
            if budget.check().is_ok() {
                let candidates = finder.candidates(&item.rule);
                coverage.solutions.insert(candidates.solution.clone());
                is_examined = examiner.examine(subject, item, candidates, runs)?;
            }
            if !is_examined {
                coverage.unexamined.insert(item.rule.span);
            }
        }
    }
    Ok(coverage)
}

/// How the reference evaluator applies an item.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    /// In each step of a node. This includes static facts.
    Node,
    /// On a snapshot. This includes lemmas and assumptions.
    Observer,
    /// Once after each step.
    History,
    /// As a fact of the step with this number.
    Fact(u64),
    /// As a fact of the first step that has a body.
    FactWithBody,
}

/// A rule or a fact of the program.
struct Item {
    rule: Rule,
    usage: Usage,
}

/// What items can do with a fact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Holds,
    Carried,
    /// It is sent, or else set, cancelled or offered, all of which are messages to the reference
    /// evaluator.
    Sent,
    /// It is given to the step with this number.
    Given(u64),
}

/// The facts of one relation for each effect, with their locations.
type Effects = BTreeMap<Effect, BTreeSet<Fact>>;

/// All items with the same head, and their translation.
struct Subject {
    relation: RelationId,
    items: Vec<Item>,
    translation: Translation,
}

enum Translation {
    /// The copy that has the rows for each effect.
    Relation(BTreeMap<Effect, Option<usize>>),
    /// For a lemma or an assumption: a copy that has a row if the body has a match.
    Body(Option<usize>),
}

/// Encodes a separate step for each relation.
struct Encoder<'e> {
    evaluator: Evaluator<'e>,
    system: &'e System,
    encoding: Encoding,
    /// The copies that get their rows from a [`TestState`].
    given: State,
}

impl<'e> Encoder<'e> {
    fn new(evaluator: Evaluator<'e>, system: &'e System) -> Self {
        let rules = evaluator.rules;
        let mut encoding = system.encoding.clone();
        let mut given = State::new();
        for predicate in 0..rules.predicates.len() {
            if evaluator.relation(predicate).is_some()
                || [rules.restarts, rules.restarted].contains(&Some(predicate))
            {
                given.insert(
                    predicate,
                    encoding.declare(predicate, Role::Input, &encoding.row(predicate)),
                );
            }
        }
        Encoder { evaluator, system, encoding, given }
    }

    /// Returns everything that the translation claims to describe.
    fn subjects(&mut self) -> Vec<Subject> {
        let Evaluator { program, rules } = self.evaluator;
        let mut subjects = Vec::new();
        for (relation, items) in items_by_head(program) {
            let role = rules.predicates[rules.written(relation.0 as usize)].role;
            if role == Role::Arbitrary || program.premises.between == Some(relation) {
                // The axioms say nothing about the first, and the second has a theory of its own.
                continue;
            }
            subjects.push(match rules.lemmas.iter().find(|(lemma, _)| *lemma == relation) {
                Some((_, body)) => self.forbidden(&items[0].rule, body),
                None => Subject { relation, translation: self.relation(relation, &items), items },
            });
        }

        for (assumption, statement) in &rules.assumptions {
            if let (Assumption::Declared(index), Statement::Never(body)) = (assumption, statement)
                && let (Premise::Never(rule), _) = &program.premises.assumptions[*index]
            {
                subjects.push(self.forbidden(rule, body));
            }
        }
        subjects
    }

    /// Encodes a lemma or an assumption. The facts of a state then stand for those that hold at
    /// some time.
    fn forbidden(&mut self, rule: &Rule, body: &[Literal]) -> Subject {
        let mut rule = rule.clone();
        let remembered: BTreeMap<_, _> =
            self.evaluator.program.premises.seen.iter().copied().collect();
        let positive = rule.positive.iter_mut().map(|atom| &mut atom.relation);
        for relation in positive.chain(rule.negative.iter_mut().map(|atom| &mut atom.relation)) {
            *relation = *remembered.get(relation).unwrap_or(relation);
        }

        let relation = rule.head.relation;
        let has_match = self.encoding.union(relation.0 as usize, &[], [body.to_vec()]);
        Subject {
            relation,
            items: vec![Item { rule, usage: Usage::Observer }],
            translation: Translation::Body(has_match),
        }
    }

    fn relation(&mut self, relation: RelationId, items: &[Item]) -> Translation {
        let Evaluator { program, rules } = self.evaluator;
        let written = rules.written(relation.0 as usize);
        let mut copies = match rules.predicates[written].time {
            Time::Static => {
                self.include_given(written, written);
                [(Effect::Holds, Some(written))].into()
            }
            Time::Local => self.step(relation, items),
            Time::Global if program.is_history(relation) => {
                [(Effect::Holds, self.history(written))].into()
            }
            Time::Global => [(Effect::Holds, self.observer(relation))].into(),
        };

        copies.insert(Effect::Given(1), self.system.kept(START).get(&written).copied());
        for step in
            rules.clauses_of(written).filter_map(|clause| clause.step).filter(|&step| step > 1)
        {
            let clauses = rules.clauses_of(written).filter(|clause| clause.step == Some(step));
            let facts: Vec<_> = clauses
                .map(|clause| self.encoding.instantiate(clause, &self.system.actor, &State::new()))
                .collect();
            copies.insert(Effect::Given(step), self.encoding.define(written, Role::Derived, facts));
        }
        Translation::Relation(copies)
    }

    fn step(&mut self, relation: RelationId, items: &[Item]) -> BTreeMap<Effect, Option<usize>> {
        let Evaluator { program, rules } = self.evaluator;
        let written = rules.written(relation.0 as usize);
        let enabled = rules.predicates[written].enabled;

        let mut cone = BTreeSet::from([relation.0 as usize, written]);
        cone.extend(enabled);
        cone.extend(self.helpers(&cone));

        // The encoding takes shortcuts for a relation that starts the step without facts, so leave
        // them out if possible.
        let mut state = self.given.clone();
        if !items.iter().flat_map(|item| item.rule.reads()).any(|read| read == relation) {
            state.retain(|predicate, _| !cone.contains(predicate));
        }
        let step =
            self.encoding.step(&self.encoding.at(&self.system.actor), &state, &State::new(), &cone);

        let copy = |state: &State| state.get(&written).copied();
        if let Some(enabled) = enabled {
            [(Effect::Sent, step.facts.get(&enabled).copied())].into()
        } else if program.cancellation(relation).is_some() {
            [(Effect::Sent, copy(&step.facts))].into()
        } else {
            [
                (Effect::Holds, copy(&step.facts)),
                (Effect::Carried, copy(&step.carried)),
                (Effect::Sent, copy(&step.sent)),
            ]
            .into()
        }
    }

    fn observer(&mut self, relation: RelationId) -> Option<usize> {
        let written = self.evaluator.rules.written(relation.0 as usize);
        let mut cone = BTreeSet::from([relation.0 as usize, written]);
        cone.extend(self.helpers(&cone));

        let mut others = self.given.clone();
        others.retain(|predicate, _| !cone.contains(predicate));
        let copy = *self.everywhere(&others, &cone).get(&written)?;
        if self.encoding.structure.is_recursive[written] {
            self.include_given(written, copy);
        }
        Some(copy)
    }

    fn history(&mut self, written: usize) -> Option<usize> {
        let facts = self.everywhere(&self.given.clone(), &self.helpers(&[written].into()));
        self.encoding.history_after(written, &self.system.actor, &facts)
    }

    /// Evaluates the predicates in `cone` at all nodes, and returns them together with the state.
    fn everywhere(&mut self, state: &State, cone: &BTreeSet<usize>) -> State {
        let guard = self.encoding.at(&anywhere(self.evaluator.rules));
        self.encoding.step(&guard, state, &State::new(), cone).facts
    }

    /// Returns the helpers through which some predicates read relations, such as the groups of
    /// their aggregates.
    fn helpers(&self, predicates: &BTreeSet<usize>) -> BTreeSet<usize> {
        let structure = &self.encoding.structure;
        let read = predicates.iter().flat_map(|&predicate| structure.reads(predicate)).copied();
        structure.cone_avoiding(read, &self.given.keys().copied().collect())
    }

    /// Lets a copy start with the facts that a state has of its predicate, so that recursive rules
    /// can read them.
    fn include_given(&mut self, predicate: usize, copy: usize) {
        let row = self.encoding.row(predicate);
        let is_given = self.encoding.has(self.given.get(&predicate), &row);
        self.encoding.derive(copy, (row, vec![is_given]));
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
        add(
            rule.clone(),
            if rule.kind == RuleKind::Inductive { Usage::History } else { Usage::Observer },
        );
    }
    for rule in &program.premises.initial {
        add(rule.clone(), Usage::FactWithBody);
    }
    for given in &program.premises.facts {
        match given.when {
            When::Always => add(fact_as_rule(given), Usage::Node),
            When::Step(step) => add(fact_as_rule(given), Usage::Fact(step)),
        }
    }
    items
}

struct Examiner<'e> {
    evaluator: Evaluator<'e>,
    system: &'e System,
    definitions: Definitions,
    /// The predicate of each copy in [`Encoder::given`].
    originals: BTreeMap<usize, usize>,
    /// A copy of the program, whose network and rules are replaced for each evaluation.
    scratch: Program,
    budget: Budget,
    /// The results of [`Self::compare`] for the current subject, whose facts often lead to the same
    /// states.
    compared: BTreeMap<TestState, bool>,
}

impl Examiner<'_> {
    /// Returns whether an item was compared in a state that fires it, or cannot fire at all.
    fn examine(
        &mut self,
        subject: &Subject,
        item: &Item,
        candidates: Candidates,
        runs: &[(Program, [Trace; 2])],
    ) -> Result<bool, String> {
        let evaluator = self.evaluator;
        let mut is_examined = false;
        for state in candidates.states.into_iter().filter_map(|state| state.well_formed(evaluator))
        {
            if self.compare(subject, &state)? && !is_examined {
                is_examined = candidates.is_contradictory || self.fires(item, &state);
            }
        }
        if is_examined {
            return Ok(true);
        }

        let traces = runs
            .iter()
            .flat_map(|(instance, traces)| traces.iter().map(move |trace| (instance, trace)));
        for (instance, trace) in traces {
            for index in 0..trace.steps.len().min(MAX_STEPS) {
                let mut state = TestState::of_step(instance, trace, index);
                state.facts.retain(|fact| item.rule.reads().any(|read| read == fact.relation));
                if let Some(state) = state.well_formed(evaluator)
                    && self.fires(item, &state)
                    && self.compare(subject, &state)?
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Whether an item on its own adds something to a state.
    fn fires(&mut self, item: &Item, state: &TestState) -> bool {
        let effects =
            self.reference_effects(item.rule.head.relation, std::slice::from_ref(item), state);
        effects.iter().flatten().any(|(effect, facts)| match effect {
            Effect::Holds => !facts.is_subset(&state.facts),
            Effect::Carried | Effect::Sent | Effect::Given(_) => !facts.is_empty(),
        })
    }

    /// Returns whether both the items and their translation can be evaluated on a state, and an
    /// error if they then differ.
    fn compare(&mut self, subject: &Subject, state: &TestState) -> Result<bool, String> {
        if let Some(&is_comparable) = self.compared.get(state) {
            return Ok(is_comparable);
        }

        let expected = self.reference_effects(subject.relation, &subject.items, state);
        let agrees = expected.and_then(|expected| self.agrees(subject, state, &expected));
        if agrees == Some(false) {
            let name = &self.scratch.relation(subject.relation).name;
            let state = state.describe(&self.scratch);
            return Err(format!(
                "it assumed that its axioms describe `{name}`, which is false {state}"
            ));
        }
        self.compared.insert(state.clone(), agrees.is_some());
        Ok(agrees.is_some())
    }

    /// Returns whether the translation has the expected effects, or `None` if it cannot be
    /// evaluated.
    fn agrees(&self, subject: &Subject, state: &TestState, expected: &Effects) -> Option<bool> {
        let evaluator = self.evaluator;
        let given = |copy| self.given_rows(copy, subject, state);
        let constants = vec![(self.system.actor.clone(), state.actor)];
        let mut model = Model::new(&self.definitions, &self.scratch, constants, &given);

        let copies = match &subject.translation {
            Translation::Body(copy) => {
                return Some(
                    model.rows_of_copy(*copy)?.is_empty() == expected[&Effect::Holds].is_empty(),
                );
            }
            Translation::Relation(copies) => copies,
        };
        let predicate = subject.relation.0 as usize;
        let has_addressee =
            self.scratch.is_message(subject.relation) || self.scratch.is_timer(subject.relation);
        for effect in BTreeSet::from_iter(copies.keys().chain(expected.keys())) {
            let mut rows =
                model.facts(evaluator, subject.relation, copies.get(effect).copied().flatten())?;
            // Apart from what is sent, the copies of a step may have rows at other nodes, which
            // mean nothing.
            if !(*effect == Effect::Sent && has_addressee)
                && evaluator.rules.predicates[predicate].is_located
            {
                rows.retain(|row| row[0] == state.actor);
            }
            if rows
                != evaluator
                    .rows_among(predicate, expected.get(effect).unwrap_or(&BTreeSet::new()))?
            {
                return Some(false);
            }
        }
        Some(true)
    }

    /// Returns the rows that a state gives to a predicate of the encoding, or `None` if it has to
    /// be computed.
    fn given_rows(&self, copy: usize, subject: &Subject, state: &TestState) -> Option<Rows> {
        let Evaluator { rules, .. } = self.evaluator;
        let predicate = match self.originals.get(&copy) {
            Some(&original) => original,
            // Static clauses read relations directly, and not through a copy.
            None if copy < rules.predicates.len()
                && self.evaluator.relation(copy)? != subject.relation =>
            {
                copy
            }
            None => return None,
        };

        let actor_if =
            |holds: bool| if holds { Rows::from([vec![state.actor]]) } else { Rows::new() };
        match self.evaluator.relation(predicate) {
            Some(_) => self.evaluator.rows_among(predicate, &state.facts),
            None if rules.restarts == Some(predicate) => Some(actor_if(state.restarts)),
            None => Some(actor_if(state.has_restarted)),
        }
    }

    /// Applies some items of a relation with the reference evaluator. Returns `None` after a
    /// runtime error or at a limit.
    fn reference_effects(
        &mut self,
        relation: RelationId,
        items: &[Item],
        state: &TestState,
    ) -> Option<Effects> {
        let program = self.evaluator.program;
        self.scratch.nodes = state.nodes.iter().copied().collect();
        let mut effects = self.given_facts(items, state)?;

        if program.is_history(relation) {
            effects.insert(Effect::Holds, self.record(rules_for(items, Usage::History), state)?);
        } else if program.relation(relation).observer {
            // A static fact of an observer relation is part of the snapshot.
            let given = self.step(rules_for(items, Usage::Node), state, &BTreeSet::new())?;
            let facts = &state.facts | &given[&Effect::Holds];
            effects.insert(Effect::Holds, self.observe(rules_for(items, Usage::Observer), &facts)?);
        } else {
            let can_restart = program.has(Feature::Restarts);
            let mut input = state.local_facts(program);
            if can_restart && state.has_restarted && program.boots(relation) {
                input.extend(
                    effects.get(&Effect::Given(1)).into_iter().flatten().map(without_location),
                );
            }
            effects.extend(self.step(rules_for(items, Usage::Node), state, &input)?);
            if can_restart && state.restarts && !program.is_durable(relation) {
                effects.remove(&Effect::Carried);
            }
        }

        for facts in effects.values_mut() {
            *facts = program.joined(of_relation(facts, relation)).into_iter().collect();
        }
        Some(effects)
    }

    /// Returns the facts that items give to numbered steps of the actor.
    fn given_facts(&mut self, items: &[Item], state: &TestState) -> Option<Effects> {
        let mut effects = Effects::new();
        for Item { rule, usage } in items {
            let (step, mut facts) = match *usage {
                Usage::Fact(step) => (
                    step,
                    self.step(vec![rule.clone()], state, &BTreeSet::new())?
                        .remove(&Effect::Holds)?,
                ),
                Usage::FactWithBody => {
                    let inputs =
                        state.facts.iter().filter(|fact| fact.relation != rule.head.relation);
                    (1, self.observe(vec![rule.clone()], &inputs.cloned().collect())?)
                }
                Usage::Node | Usage::Observer | Usage::History => continue,
            };
            facts.retain(|fact| {
                fact.relation == rule.head.relation && fact.values[0] == state.actor
            });
            effects.entry(Effect::Given(step)).or_default().extend(facts);
        }
        Some(effects)
    }

    /// Takes a step of the actor with these rules alone.
    fn step(
        &mut self,
        rules: Vec<Rule>,
        state: &TestState,
        input: &BTreeSet<Fact>,
    ) -> Option<Effects> {
        self.scratch.rules = rules;
        let program = &self.scratch;
        let actor = program.node_of(state.actor)?;
        let result = Naive::within(program, self.budget.clone()).step(actor, input).ok()?;

        let at_actor = |facts: &BTreeSet<Fact>| {
            facts.iter().map(|fact| located(program, actor, fact)).collect()
        };
        let sent = result
            .sent
            .iter()
            .map(|message| located(program, message.node, &message.fact))
            .collect();
        Some(
            [
                (Effect::Holds, at_actor(&result.derived)),
                (Effect::Carried, at_actor(&result.next)),
                (Effect::Sent, sent),
            ]
            .into(),
        )
    }

    /// Returns some facts together with what these observer rules derive from them.
    fn observe(&mut self, rules: Vec<Rule>, facts: &BTreeSet<Fact>) -> Option<BTreeSet<Fact>> {
        self.scratch.observers = rules;
        let nothing = BTreeSet::new();
        let count = self.scratch.nodes.len();
        // Only the history of a snapshot can have facts of any relation at any location.
        let snapshot = Snapshot {
            latest: vec![Some(&nothing); count],
            crashed: vec![false; count],
            history: facts,
        };
        snapshot.facts(&mut Naive::within(&self.scratch, self.budget.clone()), false).ok()?
    }

    /// Returns the history after these history rules have seen the step of the actor.
    fn record(&mut self, rules: Vec<Rule>, state: &TestState) -> Option<BTreeSet<Fact>> {
        self.scratch.observers = rules;
        let program = &self.scratch;
        let local = state.local_facts(program);
        let history = state
            .facts
            .iter()
            .filter(|fact| program.relation(fact.relation).observer)
            .cloned()
            .collect();

        let count = program.nodes.len();
        let snapshot = Snapshot {
            latest: vec![Some(&local); count],
            crashed: vec![false; count],
            history: &history,
        };
        snapshot
            .history_after(
                &mut Naive::within(program, self.budget.clone()),
                program.node_of(state.actor)?,
            )
            .ok()
    }
}

fn rules_for(items: &[Item], usage: Usage) -> Vec<Rule> {
    items.iter().filter(|item| item.usage == usage).map(|item| item.rule.clone()).collect()
}
