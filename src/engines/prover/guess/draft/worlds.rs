//! States of small instances that need not be reachable, with their local steps and their tables.
//!
//! A *world* is an instance. Hundreds of thousands of states differ in few facts, so facts and rows
//! are interned, and each local step is evaluated once.

use crate::context::Context;
use crate::cubes::{Aspect, NumericFacts, NumericRow, RelationAspect};
use crate::guess::samples::{Encoder, Storage, with_small_steps};
use crate::instances::GeneratedInstance;
use crate::translate::predicate_of;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, PropertyKind, When};
use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};
use semantics::Simulation;
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep as _, StepResult};
use semantics::snapshot::{Snapshot, VisibleNodes, contradicts};
use std::collections::BTreeSet;
use std::rc::Rc;

// The prover's units of work that simulating is charged.
const WORK_PER_WORLD: u64 = 1500;
const WORK_PER_STATE: u64 = 12;
const WORK_PER_EVALUATION: u64 = 40;
const WORK_PER_FACT: u64 = 3;

/// An index into [`Worlds::facts`].
pub(super) type FactId = usize;

/// A row, as an index into [`Worlds::tables`] and one into [`Worlds::rows`].
type RowId = (u32, u32);

/// What a state has a fact for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Place {
    /// The next step of the node has it.
    Kept,
    /// It is an event that is still to come.
    Pending,
    /// It is an event that has happened.
    Happened,
    /// It is a timer that is set.
    Timer,
    /// It is in flight. A later step has a greater stamp.
    Message { from: NodeId, stamp: u32 },
}

/// A fact at a node, or on its way there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Item {
    pub node: NodeId,
    pub place: Place,
    pub fact: FactId,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct State {
    /// An index into [`Worlds::worlds`].
    pub world: usize,
    pub items: Vec<Item>,
    /// The nodes that have just restarted.
    pub booting: BTreeSet<NodeId>,
}

impl State {
    /// Iterates over the facts that a node has in one place.
    pub(super) fn at(&self, node: NodeId, place: Place) -> impl Iterator<Item = FactId> {
        self.items.iter().filter(move |it| (it.node, it.place) == (node, place)).map(|it| it.fact)
    }
}

/// The result of a local step.
#[derive(Default)]
pub(super) struct Effects {
    /// The facts that hold in it, apart from the static ones.
    pub derived: Vec<FactId>,
    /// What it carries, in ascending order.
    pub next: Vec<FactId>,
    /// What its `@async` rules derive.
    pub sent: Vec<(NodeId, FactId)>,
    /// If it is idle, the rows of the views that `kept` reads.
    views: Vec<RowId>,
}

/// A node, whether it has just restarted, and the facts that its step gets.
type StepInput = (NodeId, bool, Vec<FactId>);

pub(super) struct World {
    pub instance: Rc<GeneratedInstance>,
    /// The static tables, and no rows in the others.
    pub base: NumericFacts,
    /// The static facts of each node, including the derived ones.
    statics: Vec<BTreeSet<Fact>>,
    steps: FxHashMap<StepInput, Option<Rc<Effects>>>,
    rows: FxHashMap<Item, Vec<RowId>>,
    /// The results of [`Worlds::meets_goals`], by the facts of all idle steps.
    verdicts: FxHashMap<Vec<Vec<FactId>>, bool>,
}

pub(super) struct Worlds<'p> {
    pub context: &'p Context<'p>,
    pub worlds: Vec<World>,
    pub facts: IndexSet<Fact, FxBuildHasher>,
    /// The tables that states have, in ascending order.
    tables: Vec<RelationAspect>,
    rows: IndexSet<NumericRow, FxBuildHasher>,
    contents: FxHashMap<Box<[RowId]>, Rc<Vec<NumericRow>>>,
    encoder: Encoder<'p>,
    budget: Budget,
    /// The work that is not charged yet.
    pub work: u64,
}

impl<'p> Worlds<'p> {
    pub(super) fn new(context: &'p Context<'p>, tables: Vec<RelationAspect>) -> Self {
        Worlds {
            context,
            worlds: Vec::new(),
            facts: IndexSet::default(),
            tables,
            rows: IndexSet::default(),
            contents: FxHashMap::default(),
            encoder: Encoder::new(context.program, &context.rules),
            budget: with_small_steps(context.budget),
            work: 0,
        }
    }

    pub(super) fn program(&self, state: &State) -> &Program {
        &self.worlds[state.world].instance.program
    }

    pub(super) fn intern(&mut self, fact: Fact) -> FactId {
        self.facts.insert_full(fact).0
    }

    /// Adds a world, and returns its first state. Returns `None` if its rules fail there.
    pub(super) fn add(&mut self, instance: Rc<GeneratedInstance>) -> Option<State> {
        self.work += WORK_PER_WORLD;
        let (program, rules) = (&instance.program, &self.context.rules);
        let simulation = &mut Simulation::memoizing(program, &self.budget);
        let mut base = Encoder { program, ..self.encoder.clone() }.static_facts(simulation)?;
        base.rows.retain(|table, _| self.tables.contains(table));
        for &table in &self.tables {
            base.rows.entry(table).or_default();
        }

        let mut statics = Vec::new();
        for node in program.node_ids() {
            let mut facts = simulation.idle_facts(node).ok()?.to_set();
            facts.retain(|fact| rules.predicates[fact.relation].is_static());
            statics.push(facts);
        }
        let mut items = Vec::new();
        for given in program.facts.iter().filter(|given| given.when != When::Always) {
            let is_stored =
                given.when == When::Step(1) && self.encoder.is_stored[given.fact.relation];
            let place = if is_stored { Place::Kept } else { Place::Pending };
            items.push(Item { node: given.node, place, fact: self.intern(given.fact.clone()) });
        }
        items.sort_unstable();

        let (steps, rows, verdicts) = Default::default();
        self.worlds.push(World { instance, base, statics, steps, rows, verdicts });
        Some(State { world: self.worlds.len() - 1, items, booting: BTreeSet::new() })
    }

    /// Returns the effects of the step in which a node gets some further facts, unless it fails.
    pub(super) fn step(
        &mut self,
        state: &State,
        node: NodeId,
        arrivals: &[FactId],
    ) -> Option<Rc<Effects>> {
        let facts = state.at(node, Place::Kept).chain(arrivals.iter().copied()).collect();
        let input = (node, state.booting.contains(&node), facts);
        if let Some(known) = self.worlds[state.world].steps.get(&input) {
            return known.clone();
        }
        let effects = self.evaluate(state.world, &input, arrivals.is_empty()).map(Rc::new);
        self.worlds[state.world].steps.insert(input, effects.clone());
        effects
    }

    fn evaluate(&mut self, world: usize, input: &StepInput, is_idle: bool) -> Option<Effects> {
        let &(node, boots, ref given) = input;
        let World { instance, statics, .. } = &self.worlds[world];
        let mut facts = statics[node].clone();
        facts.extend(given.iter().map(|&fact| self.facts[fact].clone()));
        if boots {
            facts.extend(instance.program.boot_facts(node));
        }

        self.work += WORK_PER_EVALUATION;
        let mut evaluator = Naive::within(&instance.program, self.budget.clone());
        let StepResult { mut derived, next, sent } = evaluator.step(node, &facts).ok()?;
        self.work += WORK_PER_FACT * derived.len() as u64;
        let rules = &self.context.rules;
        derived.retain(|fact| !rules.predicates[fact.relation].is_static());

        let mut effects = Effects::default();
        if is_idle {
            effects.views = self.encode(world, |encoder, rows| {
                derived.iter().for_each(|fact| encoder.add_kept(rows, node, fact, Storage::View));
                if let (true, Some(restarted)) = (boots, rules.restarted) {
                    rows.add((Aspect::Kept, restarted), vec![encoder.node(node)]);
                }
            });
        }
        effects.derived = derived.into_iter().map(|fact| self.intern(fact)).collect();
        effects.next = next.into_iter().map(|fact| self.intern(fact)).collect();
        effects.next.sort_unstable();
        for LocatedFact { node, fact } in sent {
            effects.sent.push((node, self.intern(fact)));
        }
        Some(effects)
    }

    /// Returns the rows that `write` adds to the tables that states have.
    fn encode(
        &mut self,
        world: usize,
        write: impl FnOnce(&Encoder<'_>, &mut NumericFacts),
    ) -> Vec<RowId> {
        let World { instance, base, .. } = &mut self.worlds[world];
        let statics = std::mem::take(&mut base.rows);
        write(&Encoder { program: &instance.program, ..self.encoder.clone() }, base);

        let mut ids = Vec::new();
        for (table, rows) in std::mem::replace(&mut base.rows, statics) {
            let Ok(table) = self.tables.binary_search(&table) else { continue };
            for row in rows.iter() {
                ids.push((table as u32, self.rows.insert_full(row.clone()).0 as u32));
            }
        }
        ids
    }

    fn rows_of(&mut self, world: usize, item: Item) -> &[RowId] {
        if !self.worlds[world].rows.contains_key(&item) {
            let Item { node, place, .. } = item;
            let fact = &self.facts[item.fact].clone();
            let rows = self.encode(world, |encoder, rows| match place {
                Place::Kept => encoder.add_kept(rows, node, fact, Storage::Stored),
                Place::Pending => {}
                Place::Happened => encoder.add(rows, Aspect::Ever, node, fact),
                Place::Timer => encoder.add(rows, Aspect::Flying, node, fact),
                Place::Message { from, stamp } => {
                    fact.values.iter().for_each(|&value| rows.add_value(value));
                    let (predicate, parts) = encoder.parts(node, fact);
                    for mut row in parts {
                        row.extend([encoder.node(from), stamp.into()]);
                        rows.add((Aspect::Flying, predicate), row);
                    }
                }
            });
            self.worlds[world].rows.insert(item, rows);
        }
        &self.worlds[world].rows[&item]
    }

    /// Whether an item has a row in a table that passes a test.
    pub(super) fn has_row(
        &mut self,
        (world, item): (usize, Item),
        table: RelationAspect,
        test: impl Fn(&[i64]) -> bool,
    ) -> bool {
        let mut rows = self.rows_of(world, item).to_vec().into_iter();
        rows.any(|(it, row)| {
            self.tables[it as usize] == table && test(&self.rows[row as usize].values)
        })
    }

    /// Returns the tables of a state, unless an idle step fails.
    pub(super) fn tables_of(&mut self, state: &State) -> Option<NumericFacts> {
        self.work += WORK_PER_STATE;
        let mut ids = Vec::new();
        for &item in &state.items {
            ids.extend_from_slice(self.rows_of(state.world, item));
        }
        for node in self.program(state).node_ids() {
            ids.extend_from_slice(&self.step(state, node, &[])?.views);
        }
        ids.sort_unstable();
        ids.dedup();

        let mut facts = self.worlds[state.world].base.clone();
        for ids in ids.chunk_by(|first, second| first.0 == second.0) {
            if !self.contents.contains_key(ids) {
                let rows = ids.iter().map(|&(_, row)| self.rows[row as usize].clone());
                self.contents.insert(ids.into(), Rc::new(rows.collect()));
            }
            facts.rows.insert(self.tables[ids[0].0 as usize], self.contents[ids].clone());
        }
        Some(facts)
    }

    /// Whether states remember that a fact has held.
    pub(super) fn is_remembered(&self, fact: FactId) -> bool {
        self.tables.contains(&(Aspect::Ever, predicate_of(self.facts[fact].relation)))
    }

    /// Whether the stated outcomes and the other goals with `finally` hold in a state, unless a
    /// rule fails.
    pub(super) fn meets_goals(&mut self, state: &State) -> Option<bool> {
        let nodes = self.program(state).node_ids();
        let idle = |node| Some(self.step(state, node, &[])?.derived.clone());
        let derived: Vec<Vec<FactId>> = nodes.map(idle).collect::<Option<_>>()?;
        let World { instance, statics, verdicts, .. } = &mut self.worlds[state.world];
        if let Some(&known) = verdicts.get(&derived) {
            return Some(known);
        }

        let mut shown = statics.clone();
        for (facts, derived) in shown.iter_mut().zip(&derived) {
            facts.extend(derived.iter().map(|&fact| self.facts[fact].clone()));
        }
        let (latest, crashed) = (shown.iter().map(Some).collect(), vec![false; shown.len()]);
        let snapshot = Snapshot { latest, crashed, history: &BTreeSet::new() };
        let evaluator = &mut Naive::within(&instance.program, self.budget.clone());
        let facts = snapshot.facts(evaluator, VisibleNodes::All).ok()??;
        self.work += WORK_PER_EVALUATION + WORK_PER_FACT * facts.len() as u64;

        let holds = instance.program.properties.iter().all(|goal| {
            !matches!(goal.kind, PropertyKind::Finally | PropertyKind::FinallyNever)
                || !contradicts(&facts, goal)
        });
        verdicts.insert(derived, holds);
        Some(holds)
    }
}
