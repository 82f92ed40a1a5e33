//! A program as a symbolic transition system: any state of the network, one step of a node that we
//! call the *actor*, and the state after it. Each real step is a model of this
//! [encoding](crate::encoding).
//!
//! A state consists of *tables*, each of which is an [`Aspect`] of a predicate, such as
//! `kept token` or `flying grant`. A table has three [versions](Version), which TLA+ would write as
//! `x`, `x'` and the `x` of `Init`. Each state also derives the next *idle step* of every node, in
//! which nothing arrives, because snapshots and `may` rules read it.
//!
//! This file encodes what the nodes store. [`network`] adds messages, timers and inputs,
//! [`ghosts`] adds `ever`, [`snapshots`] adds what observers see,
//! and [`assumptions`] rules out some steps.

mod assumptions;
mod ghosts;
mod network;
mod snapshots;

use crate::cubes::Aspect::{self, Ever, Flying, Kept, Latest, Plain};
use crate::cubes::{self, Cube, RelationAspect};
use crate::encoding::{
    EncodedFacts, EncodedStep, PredicateCopy, StepEncoding, anywhere, equal, insert_copy,
};
use crate::translate::sorts::overloaded;
use crate::translate::{
    AggregateKind, ArrivalKind, ClausalProgram, ClauseAtom, ClauseLiteral, NormalClause,
    PredicateId, PredicateKind, PredicateSet, PredicateStructure, TimeDomain, Views, basis,
    nullary, predicate_of,
};
use Version::{After, Before, Start};
use dedalus::graph::reachable;
use dedalus::program::Program;
use smt::terms::{AxiomSource, SmtOperator, SmtTerm};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Index, IndexMut};

/// One of the states that the system describes. Its number occurs in the names in certificates.
#[derive(Clone, Copy)]
pub(crate) enum Version {
    /// The state before the actor's step.
    Before = 0,
    /// The state after the actor's step.
    After = 1,
    /// The first state of a run.
    Start = 2,
}

/// A value for each [`Version`].
#[derive(Clone, Copy, Default)]
pub(crate) struct Versions<T> {
    before: T,
    after: T,
    start: T,
}

impl<T> Index<Version> for Versions<T> {
    type Output = T;

    fn index(&self, version: Version) -> &T {
        match version {
            Before => &self.before,
            After => &self.after,
            Start => &self.start,
        }
    }
}

impl<T> IndexMut<Version> for Versions<T> {
    fn index_mut(&mut self, version: Version) -> &mut T {
        match version {
            Before => &mut self.before,
            After => &mut self.after,
            Start => &mut self.start,
        }
    }
}

/// A state, as the copy of each of its tables.
pub(crate) type StateCopies = BTreeMap<RelationAspect, PredicateCopy>;

/// The transition system for a part of a program.
pub(crate) struct SymbolicSystem {
    /// The clauses and constraints, from which each query starts.
    pub encoding: StepEncoding,
    /// The node that takes the step.
    pub actor: SmtTerm,
    /// The predicates of nodes that the system describes.
    pub local: PredicateSet,
    /// The predicates of observers that it describes, without history.
    pub observers: PredicateSet,
    /// The predicates that guesses may read as [`Aspect::Kept`]: the carried ones, and the views
    /// that are cheap to compute.
    pub guessable: PredicateSet,
    /// For each version of a table, its *copy*: the predicate of the encoding that has its facts,
    /// or `None` if it is empty.
    pub tables: BTreeMap<RelationAspect, Versions<PredicateCopy>>,
    /// What arrives in the step, including its events.
    pub batch: EncodedFacts,
    /// The timers and messages that arrive in the step, the latter with their *stamps*, which say
    /// who sent them and when.
    pub delivered: EncodedFacts,
    /// What the step derives.
    pub step: EncodedStep,
    /// The next idle step of each node, before the step.
    pub idle: EncodedStep,
    /// The tables that never lose a fact, in some later state of the run. It is empty unless a
    /// table with [`Aspect::Sometime`] is wanted.
    pub later: StateCopies,
    /// The snapshot before the step: history, and the local predicates that observers or goals
    /// read.
    pub snapshot: EncodedFacts,
    /// The events, messages, timers and offered inputs of the run so far.
    pub past: EncodedFacts,
    /// The literals that the step loses or duplicates a message, each with the term for its sender.
    pub message_faults: Vec<(SmtTerm, ClauseLiteral)>,
}

impl SymbolicSystem {
    /// Returns the system for all that some tables depend on, or `None` if that includes `crashed`,
    /// or an aggregate over history in a history rule. With `shares_views`, the step reads the
    /// [undisturbed](Self::undisturbed_views) views from the state, instead of deriving them again.
    pub(crate) fn new(
        program: &Program,
        rules: &ClausalProgram,
        tables: &[RelationAspect],
        shares_views: bool,
    ) -> Option<SymbolicSystem> {
        let encoding = StepEncoding::new(without_step_numbers(rules.clone()));
        let wanted: PredicateSet = tables.iter().map(|&(_, predicate)| predicate).collect();
        let roles = program
            .premises
            .roles
            .iter()
            .map(|&role| predicate_of(role))
            .filter(|&role| rules.is_role(role));
        let roots = wanted.iter().copied().chain(rules.restarts).chain([rules.node]).chain(roles);
        let cone = encoding.program.global_cone(roots);
        if !wanted
            .iter()
            .all(|&predicate| can_describe(&encoding.program, &encoding.structure, predicate))
        {
            return None;
        }
        let history: PredicateSet =
            cone.iter().copied().filter(|&predicate| encoding.is_history(predicate)).collect();

        let mut system = SymbolicSystem::with_static_tables(encoding, &cone);
        let next_events = system.add_node_states();
        system.add_past();
        system.add_idle_steps(&next_events, Before);

        system.add_batch(&next_events.before);
        let mut known = EncodedFacts::new();
        if shares_views {
            known = system.undisturbed_views(&next_events.before);
        }
        system.add_step(program, &known);
        system.add_idle_steps(&next_events, After);
        system.add_idle_steps(&next_events, Start);

        let observed = tables.iter().filter(|(aspect, _)| matches!(aspect, Plain | Latest));
        system.add_snapshots(&observed.map(|&(_, predicate)| predicate).collect(), &history);
        system.add_ghosts(tables);
        system.add_assumptions(program);
        Some(system)
    }

    /// Returns the copies for one aspect of a state.
    pub(crate) fn state(&self, aspect: Aspect, version: Version) -> EncodedFacts {
        let mut state = EncodedFacts::new();
        for (&(table_aspect, predicate), versions) in &self.tables {
            if table_aspect == aspect {
                insert_copy(&mut state, predicate, versions[version]);
            }
        }
        state
    }

    /// Returns what the nodes carry, without the views of it.
    pub(crate) fn kept(&self, version: Version) -> EncodedFacts {
        let mut state = self.state(Kept, version);
        state.retain(|&predicate, _| self.encoding.program.has_state(predicate));
        state
    }

    /// Returns the table with the facts of a predicate in the next idle step. For a view, this is
    /// what `kept` means. A carried predicate needs that aspect for its stored facts, so it uses
    /// [`Aspect::Plain`].
    pub(crate) fn idle_table(&self, predicate: PredicateId) -> RelationAspect {
        if self.encoding.program.is_stored(predicate) {
            (Plain, predicate)
        } else {
            (Kept, predicate)
        }
    }

    /// Assumes that no node has or receives facts of some predicates, and that none is in flight.
    /// If they are input events, these have all happened.
    pub(crate) fn assume_ended(&self, encoding: &mut StepEncoding, ended: &PredicateSet) {
        let kept = self.state(Kept, Before);
        let flying = self.state(Flying, Before);
        for (predicate, copy) in kept.iter().chain(&flying).chain(&self.batch) {
            if ended.contains(predicate) {
                encoding.deny(vec![encoding.has(Some(copy), &encoding.row(*copy))]);
            }
        }

        for &event in ended.intersection(&self.local) {
            if encoding.program[event].is_input() {
                let row = encoding.row(event);
                let is_still_to_come =
                    vec![encoding.atom(event, &row), !self.had((Ever, event), &row)];
                encoding.deny(is_still_to_come);
            }
        }
    }

    /// Whether a cube, which may come from a certificate, is well-formed and reads only tables of
    /// this system.
    pub(crate) fn can_express(&self, cube: &Cube) -> bool {
        // Without the rules of a relation, we do not know whether nodes store it, and so not what
        // `kept` and `ever` mean for it.
        let rules = &self.encoding.program;
        let is_unclear = |(aspect, predicate): RelationAspect| {
            matches!(aspect, Kept | Ever)
                && [predicate, rules.head_predicate(predicate)]
                    .iter()
                    .any(|&read| rules[read].kind == PredicateKind::Arbitrary)
        };
        cubes::tables(cube).all(|table| self.tables.contains_key(&table) && !is_unclear(table))
            && cubes::CubeTerms::new(cube, &self.encoding.program, "G").is_some()
    }

    /// Whether the system has a table for a predicate.
    pub(crate) fn describes(&self, predicate: PredicateId) -> bool {
        self.tables.keys().any(|&(_, described)| described == predicate)
    }

    /// Returns a version of a table, or `None` if it is empty. The system must have this table.
    pub(crate) fn copy_of(&self, table: RelationAspect, version: Version) -> PredicateCopy {
        self.tables[&table][version]
    }

    fn set_copy(&mut self, table: RelationAspect, version: Version, copy: PredicateCopy) {
        self.tables.entry(table).or_default()[version] = copy;
    }

    /// Returns the literal that a table has a row before the step.
    pub(crate) fn had(&self, table: RelationAspect, row: &[SmtTerm]) -> ClauseLiteral {
        self.encoding.has(self.copy_of(table, Before), row)
    }

    /// Starts a system for the predicates in `cone`.
    fn with_static_tables(mut encoding: StepEncoding, cone: &PredicateSet) -> SymbolicSystem {
        let rules = encoding.program.clone();
        let actor = nullary("actor", rules.node_sort());
        encoding.given.push(encoding.is_node(&actor));

        // A counterexample shows the value of a constant only if the query mentions it, so add
        // `c == c`, in a way that is not simplified.
        for constant in &rules.constants {
            let sides = [constant.term.clone(), constant.term.clone()];
            encoding.given.push(ClauseLiteral::Test(SmtTerm::operation(SmtOperator::Equal, sides)));
        }

        let mut tables = BTreeMap::new();
        let mut local = BTreeSet::new();
        let mut observers = BTreeSet::new();
        for &predicate in cone {
            if encoding.is_static(predicate) {
                let itself = Some(predicate);
                let copies = Versions { before: itself, after: itself, start: itself };
                tables.insert((Plain, predicate), copies);
            } else if rules[predicate].is_local() {
                local.insert(predicate);
            } else if !encoding.is_history(predicate) {
                observers.insert(predicate);
            }
        }

        SymbolicSystem {
            guessable: guessable_predicates(&encoding, &local),
            encoding,
            actor,
            local,
            observers,
            tables,
            batch: EncodedFacts::new(),
            delivered: EncodedFacts::new(),
            step: EncodedStep::default(),
            idle: EncodedStep::default(),
            later: StateCopies::new(),
            snapshot: EncodedFacts::new(),
            past: EncodedFacts::new(),
            message_faults: Vec::new(),
        }
    }

    /// Adds what the nodes have before the step and in the first state. Returns the events of each
    /// node's next step.
    fn add_node_states(&mut self) -> Versions<EncodedFacts> {
        let mut next_events = Versions::<EncodedFacts>::default();
        for predicate in self.local.clone() {
            let kind = self.encoding.program[predicate].kind;
            if matches!(kind, PredicateKind::Input | PredicateKind::Arbitrary) {
                insert_versions(&mut next_events, predicate, self.arbitrary_versions(predicate));
            }
            if self.encoding.program.has_state(predicate) {
                let before = self.arbitrary_facts(predicate);
                let start = self.initial_facts(predicate);
                self.set_copy((Kept, predicate), Before, before);
                self.set_copy((Kept, predicate), Start, start);
                if self.is_initial_event(predicate) {
                    self.equate_with_all_events(predicate, start);
                }
            }
            if kind == PredicateKind::Input {
                let happened = self.arbitrary_facts(predicate);
                self.set_copy((Ever, predicate), Before, happened);
            }
        }
        next_events
    }

    /// Whether a predicate is a fixed input that has facts in the first step only.
    fn is_initial_event(&self, predicate: PredicateId) -> bool {
        let rules = &self.encoding.program;
        let declaration = &rules[predicate];
        declaration.is_fixed
            && declaration.is_derived()
            && rules.clauses_of(predicate).all(|clause| clause.step == Some(1))
    }

    /// States that a copy has exactly the facts that an event has at some time.
    fn equate_with_all_events(&mut self, event: PredicateId, copy: PredicateCopy) {
        let row = self.encoding.row(event);
        let happens = self.encoding.atom(event, &row);
        let is_in_copy = self.encoding.has(copy, &row);
        self.encoding.forbid(AxiomSource::Runs, vec![happens.clone(), !is_in_copy.clone()]);
        self.encoding.forbid(AxiomSource::Runs, vec![is_in_copy, !happens]);
    }

    /// Returns a copy with the `@1` facts of a predicate.
    fn initial_facts(&mut self, predicate: PredicateId) -> PredicateCopy {
        let rules = &self.encoding.program;
        let clauses: Vec<_> = rules
            .clauses_of(predicate)
            .filter(|clause| clause.step.is_some())
            .map(|clause| self.encoding.instantiate(clause, &anywhere(rules), &EncodedFacts::new()))
            .collect();
        self.encoding.define(predicate, PredicateKind::Derived, clauses)
    }

    /// Adds the next idle step of each node to a version of the state.
    fn add_idle_steps(&mut self, next_events: &Versions<EncodedFacts>, version: Version) {
        let everywhere = self.encoding.guard_at(&anywhere(&self.encoding.rules));
        let kept = self.kept(version);
        let idle = self.encoding.step(&everywhere, &kept, &next_events[version], &self.local);
        for predicate in self.local.clone() {
            self.set_copy(self.idle_table(predicate), version, idle.facts.get(&predicate).copied());
            let rules = &self.encoding.program;
            let merges_stored_parts = rules.is_stored(predicate) && !rules.has_state(predicate);
            if merges_stored_parts {
                let merged = self.encoding.idle_step(&everywhere, &kept, &[predicate].into()).facts;
                self.set_copy((Kept, predicate), version, merged.get(&predicate).copied());
            }
        }
        if matches!(version, Before) {
            self.idle = idle;
        }
    }

    /// Adds the actor's step, in which some facts are `known`, and its effects on the nodes and the
    /// network.
    fn add_step(&mut self, program: &Program, known: &EncodedFacts) {
        let guard = self.encoding.guard_at(&self.actor);
        let state = self.kept(Before);
        self.step = self.encoding.step_knowing(known, &guard, &state, &self.batch, &self.local);
        for predicate in self.local.clone() {
            self.update_node_state(predicate);
            match self.encoding.program[predicate].arrival {
                Some(ArrivalKind::Message) => self.update_messages(program, predicate),
                Some(ArrivalKind::Timer) => self.update_timers(program, predicate),
                Some(ArrivalKind::Offer) | None => {}
            }
        }
    }

    /// Returns the facts of the idle step that the actor's step has too, whatever arrives. It has
    /// only the views for which the solver would have to compare sets, or use induction.
    ///
    /// **Soundness.** Both steps start in the same state. So they deduce the same facts of a
    /// predicate, unless its deductive rules read, directly or not, one of which facts may arrive.
    fn undisturbed_views(&self, next_events: &EncodedFacts) -> EncodedFacts {
        let rules = &self.encoding.program;
        let deduced_from = |predicate: PredicateId| {
            let clauses = rules.clauses_of(predicate).filter(|clause| clause.is_deductive());
            clauses.flat_map(NormalClause::body_predicates).chain(rules[predicate].members())
        };
        let mut views = self.idle.facts.clone();
        let may_arrive = |read| self.batch.contains_key(&read) || next_events.contains_key(&read);
        let is_costly = |read: PredicateId| {
            use AggregateKind::{Collection, Count, Sum};
            matches!(rules[read].kind, PredicateKind::Aggregate(Count | Sum | Collection, _))
                || self.encoding.structure.is_recursive[read]
        };
        views.retain(|&view, _| {
            let mut cone = reachable([view], deduced_from);
            cone.retain(|&read| !self.encoding.is_static(read));
            cone.iter().copied().any(is_costly) && !cone.into_iter().any(may_arrive)
        });
        views
    }

    /// Adds the tables `latest` and `kept` of a predicate after the step.
    fn update_node_state(&mut self, predicate: PredicateId) {
        let latest = (Latest, predicate);
        let before = self.arbitrary_facts(predicate);
        self.set_copy(latest, Before, before);
        self.update_at_actor(latest, self.step.facts.get(&predicate).copied());

        if self.encoding.program.has_state(predicate) {
            let carried = self.step.carried.get(&predicate).copied();
            self.update_at_actor((Kept, predicate), carried);
        }
    }

    /// Defines a table after the step, like `table' = [table EXCEPT ![actor] = new]` in TLA+.
    fn update_at_actor(&mut self, table: RelationAspect, new: PredicateCopy) {
        let (_, predicate) = table;
        let after = self.except_at_actor(predicate, self.copy_of(table, Before), new);
        self.set_copy(table, After, after);
    }

    /// Returns a copy with the facts of `new` at the actor, and those of `old` elsewhere.
    fn except_at_actor(
        &mut self,
        predicate: PredicateId,
        old: PredicateCopy,
        new: PredicateCopy,
    ) -> PredicateCopy {
        let row = self.encoding.row(predicate);
        let is_at_actor = equal(&row[0], &self.actor);
        let unchanged = vec![self.encoding.has(old, &row), !is_at_actor.clone()];
        let changed = vec![self.encoding.has(new, &row), is_at_actor];
        self.encoding.union(predicate, &row, [unchanged, changed])
    }

    /// Returns the versions of arbitrary facts, which the step changes only at the actor.
    fn arbitrary_versions(&mut self, predicate: PredicateId) -> Versions<PredicateCopy> {
        let before = self.arbitrary_facts(predicate);
        let new = self.arbitrary_facts(predicate);
        let start = self.arbitrary_facts(predicate);
        let after = self.except_at_actor(predicate, before, new);
        Versions { before, after, start }
    }

    /// Returns a copy with any facts at nodes. Those of an event are among the ones that the
    /// instance gives at some time.
    fn arbitrary_facts(&mut self, predicate: PredicateId) -> PredicateCopy {
        let row = self.encoding.row(predicate);
        let is_event =
            self.encoding.program[predicate].is_input() || self.is_initial_event(predicate);
        let mut body = if is_event {
            vec![self.encoding.atom(predicate, &row)]
        } else {
            vec![self.encoding.is_node(&row[0])]
        };

        // In a column that merges, ⊥ stands for the absence of a fact.
        if is_merged_by_max_or_min(&self.encoding.program, predicate)
            && let Some(value) = row.last()
        {
            body.push(!equal(value, &overloaded("bottom", Vec::new(), value.sort())));
        }
        self.encoding.subset(predicate, &row, body)
    }
}

/// Like [`insert_copy`], for each version.
fn insert_versions(
    states: &mut Versions<EncodedFacts>,
    predicate: PredicateId,
    copies: Versions<PredicateCopy>,
) {
    insert_copy(&mut states.before, predicate, copies.before);
    insert_copy(&mut states.after, predicate, copies.after);
    insert_copy(&mut states.start, predicate, copies.start);
}

/// Replaces each fact for a later step, such as `r()@3`, by `r() :- due()` with a new event,
/// because the system does not count steps. The real timing is one of those that the event can
/// have, so whatever holds for all timings is true of the program.
fn without_step_numbers(mut rules: ClausalProgram) -> ClausalProgram {
    for index in 0..rules.clauses.len() {
        if !matches!(rules.clauses[index].step, Some(2..)) {
            continue;
        }
        let is_located = true;
        let columns = (vec![rules.node_class], vec![rules.node_sort()]);
        let due = rules.add_predicate(
            "due",
            TimeDomain::Local,
            is_located,
            PredicateKind::Input,
            columns,
        );
        rules.predicates[due].ends = true;

        let clause = &mut rules.clauses[index];
        let arguments = Vec::from_iter(clause.location.clone());
        clause.body.push(ClauseLiteral::Positive(ClauseAtom { predicate: due, arguments }));
        clause.step = None;
    }
    rules
}

/// Whether a system can describe a predicate and all that it depends on. It has no arbitrary global
/// facts, such as `crashed`, and a local predicate cannot read a global one.
pub(crate) fn can_describe(
    rules: &ClausalProgram,
    structure: &PredicateStructure,
    root: PredicateId,
) -> bool {
    let predicates = &rules.predicates;
    let cone = rules.global_cone([root]);
    cone.into_iter().all(|predicate| match predicates[predicate].time {
        TimeDomain::Static => true,
        TimeDomain::Global => predicates[predicate].kind != PredicateKind::Arbitrary,
        TimeDomain::Local => structure
            .reads(predicate)
            .iter()
            .all(|&read| predicates[read].time != TimeDomain::Global),
    })
}

/// Returns [`SymbolicSystem::guessable`]. A view is cheap if it is in its own [`basis`], which
/// means that it needs no sum, join or recursion.
fn guessable_predicates(encoding: &StepEncoding, local: &PredicateSet) -> PredicateSet {
    let StepEncoding { program: rules, structure, .. } = encoding;
    let carried: PredicateSet =
        local.iter().copied().filter(|&predicate| rules.has_state(predicate)).collect();

    let mut guessable = carried.clone();
    for &view in local.iter().filter(|&&predicate| !rules[predicate].is_event) {
        if basis(rules, structure, &[view].into(), &carried, Views::All).contains(&view) {
            guessable.insert(view);
        }
    }
    guessable
}

/// Whether a predicate has the values that rules merge into a `max` or `min` column.
fn is_merged_by_max_or_min(rules: &ClausalProgram, predicate: PredicateId) -> bool {
    let merging_kinds = [
        PredicateKind::Aggregate(AggregateKind::Least, predicate),
        PredicateKind::Aggregate(AggregateKind::Greatest, predicate),
    ];
    rules[predicate].is_part
        && rules[predicate].is_derived()
        && rules.predicates.iter().any(|merged| merging_kinds.contains(&merged.kind))
}
