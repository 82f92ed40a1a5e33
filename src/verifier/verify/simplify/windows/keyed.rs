//! Follows a key from one stored relation to all that have to be keyed with it, and checks the
//! conditions that [`super`] states.

use super::bounds::{Arguments, Bounds, Comparison, Key, atom_arguments, head_arguments};
use super::rule_index::RuleIndex;
use classifier::faultless::are_faultless;
use dedalus::plant_bug;
use dedalus::program::{Atom, Program, RelationId, RelationKind, Rule, RuleKind, Term, VariableId};
use explorer::reduction::ReductionBug;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};
use stepper::eval::seminaive::deductive_components;
use stepper::system::local::windows::{KeyColumns, Window, WindowEdge};

/// A window under construction. Its methods return `None` if a condition fails.
pub(super) struct KeyedRelations<'r, 'p> {
    rules: &'r RuleIndex<'p>,
    bounds: Bounds<'r, 'p>,
    keyed: BTreeMap<RelationId, KeyColumns>,
    /// The keyed relations whose readers have yet to be examined.
    unread: Vec<RelationId>,
    /// The widest bound so far.
    offset: Option<i64>,
    /// The rules that are evaluated for facts outside the window.
    exposed: Vec<&'p Rule>,
}

/// Iterates over the relation and the arguments of each positive and negated atom of a rule.
fn atoms(rule: &Rule) -> impl Iterator<Item = (RelationId, Arguments)> {
    let positive = rule.positive.iter().map(|atom| (atom.relation, atom_arguments(atom)));
    let negative = rule
        .negative
        .iter()
        .map(|atom| (atom.relation, atom.terms.iter().map(|term| term.expr().cloned()).collect()));
    positive.chain(negative)
}

impl<'r, 'p> KeyedRelations<'r, 'p> {
    pub(super) fn new(rules: &'r RuleIndex<'p>, edge: WindowEdge, counter: &'r KeyColumns) -> Self {
        KeyedRelations {
            rules,
            bounds: Bounds::new(rules, edge, counter),
            keyed: BTreeMap::new(),
            unread: Vec::new(),
            offset: None,
            exposed: Vec::new(),
        }
    }

    /// Returns the window in which a stored relation has its key in these columns.
    pub(super) fn into_window(mut self, first: KeyColumns) -> Option<Window> {
        self.add(first)?;
        self.examine_readers()?;
        let messages = match self.bounds.edge {
            WindowEdge::Opening => self.find_messages()?,
            WindowEdge::Closing => Vec::new(),
        };

        let offset = self.offset?;
        let program = self.rules.program;
        plant_bug!(self.rules.mutation, ReductionBug::WindowHidesErrors, self.exposed.clear());
        if computes_recursively(program, &self.exposed)
            || !are_faultless(program, self.exposed.iter().copied())
        {
            return None;
        }

        let Bounds { edge, counter, .. } = self.bounds;
        let stored = self.stored().cloned().collect();
        Some(Window { edge, offset, counter: counter.clone(), stored, messages, overlooked: None })
    }

    /// Iterates over the keyed relations that nodes carry.
    fn stored(&self) -> impl Iterator<Item = &KeyColumns> {
        self.keyed.values().filter(|columns| {
            self.rules.writers(columns.relation).any(|rule| rule.kind == RuleKind::Inductive)
        })
    }

    /// Makes a relation keyed.
    fn add(&mut self, columns: KeyColumns) -> Option<()> {
        let relation = columns.relation;
        if let Some(known) = self.keyed.get(&relation) {
            return if *known == columns { Some(()) } else { None };
        }

        let lattice = self.rules.program.relation(relation).lattice.as_ref();
        let merging_may_fail = lattice.is_some_and(|lattice| !lattice.is_proved());
        if self.rules.is_observed(relation)
            || relation == self.bounds.counter.relation
            || merging_may_fail
            || self.rules.has_merging_key(&columns)
        {
            return None;
        }
        self.keyed.insert(relation, columns);
        self.unread.push(relation);
        Some(())
    }

    fn widen(&mut self, offset: i64) {
        self.offset = Some(self.offset.map_or(offset, |old| self.bounds.wider(old, offset)));
    }

    fn examine_readers(&mut self) -> Option<()> {
        while let Some(relation) = self.unread.pop() {
            for &rule in &self.rules.readers[relation] {
                self.examine_reader(rule)?;
            }
        }
        Some(())
    }

    /// Checks that each keyed atom of a rule is in the window, or passes its key on to the head.
    fn examine_reader(&mut self, rule: &'p Rule) -> Option<()> {
        let mutation = self.rules.mutation;
        let mut unbounded = Vec::new();
        for (relation, arguments) in atoms(rule) {
            let Some(columns) = self.keyed.get(&relation) else { continue };
            let key = Key::read(columns, &arguments)?;
            if let Some(offset) = self.bounds.by_atoms(rule, &key) {
                self.widen(offset);
                continue;
            }
            self.exposed.push(rule);
            match self.bounds.by_conditions(rule, &key) {
                Some(offset) => self.widen(offset),
                None => unbounded.push(key),
            }
        }

        let Some(key) = unbounded.first() else { return Some(()) };
        let has_one_key = unbounded.iter().all_equal();
        plant_bug!(mutation, ReductionBug::WindowJoined, has_one_key = true);
        let stays_here = rule.kind != RuleKind::Async;
        plant_bug!(mutation, ReductionBug::WindowSent, stays_here = true);
        if !has_one_key || !stays_here {
            return None;
        }
        self.add(key.find(rule.head.relation, &head_arguments(rule))?)
    }

    /// Follows the stored relations back to the messages that feed them, and returns those.
    fn find_messages(&mut self) -> Option<Vec<KeyColumns>> {
        let rules = self.rules;
        let mut feeding = Vec::new();
        let mut examined = BTreeSet::new();
        let mut messages = Vec::new();
        loop {
            feeding.extend(self.stored().map(|columns| columns.relation));
            feeding.retain(|relation| !examined.contains(relation));
            let Some(relation) = feeding.pop() else { break };
            examined.insert(relation);

            let has_facts = rules.has_facts(relation);
            plant_bug!(rules.mutation, ReductionBug::WindowGivenFacts, has_facts = false);
            if has_facts {
                return None;
            }
            if rules.writers(relation).any(|rule| rule.kind == RuleKind::Async) {
                messages.push(self.keyed[&relation].clone());
            }
            for rule in rules.writers(relation).filter(|rule| rule.kind != RuleKind::Async) {
                feeding.extend(self.examine_writer(rule)?);
            }
            self.examine_readers()?;
        }

        let can_wait = |columns: &KeyColumns| {
            let is_unordered = rules.program.connection(columns.relation).is_none();
            plant_bug!(rules.mutation, ReductionBug::WindowOrdered, is_unordered = true);
            is_unordered && rules.program.is_message(columns.relation)
        };
        if !messages.is_empty() && messages.iter().all(can_wait) { Some(messages) } else { None }
    }

    /// Checks that a rule derives a premature key only from facts with that key. Makes their
    /// relations keyed, and returns them.
    fn examine_writer(&mut self, rule: &'p Rule) -> Option<Vec<RelationId>> {
        let mutation = self.rules.mutation;
        let columns = self.keyed[&rule.head.relation].clone();
        if let Some(offset) = self.bounds.of_head(rule, &columns) {
            self.widen(offset);
            return Some(Vec::new());
        }

        let key = Key::read(&columns, &head_arguments(rule))?;
        let mut sources = Vec::new();
        for (index, (relation, arguments)) in atoms(rule).enumerate() {
            if relation == self.bounds.counter.relation {
                self.examine_counter_atom(rule, rule.positive.get(index)?, &key)?;
            } else if self.rules.program.relation(relation).kind != RelationKind::Static {
                let columns = key.find(relation, &arguments);
                plant_bug!(mutation, ReductionBug::WindowContext, {
                    if columns.is_none() {
                        continue;
                    }
                });
                self.add(columns?)?;
                sources.push(relation);
            }
        }

        let needs_source = rule.positive.iter().any(|atom| sources.contains(&atom.relation));
        plant_bug!(mutation, ReductionBug::WindowSpontaneous, needs_source = true);
        if needs_source { Some(sources) } else { None }
    }

    /// Checks that a rule uses an atom of the counter only to compare it with a key, and widens the
    /// window so that all premature keys compare alike.
    fn examine_counter_atom(&mut self, rule: &Rule, atom: &Atom, key: &Key) -> Option<()> {
        plant_bug!(self.rules.mutation, ReductionBug::WindowReadsCounter, return Some(()));
        let counter = self.bounds.counter;
        let Key { group, position } = Key::read(counter, &atom_arguments(atom))?;
        let named_columns = atom.terms.iter().filter(|&&term| term != Term::Anonymous).count();
        if group != key.group || named_columns != 1 + group.len() {
            return None;
        }

        let variable = position.variable;
        let comparisons = rule.conditions.iter().filter_map(|condition| {
            Comparison::of(condition, key.position.variable).filter(|it| it.other == variable)
        });
        let differences = Vec::from_iter(comparisons.map(|comparison| comparison.difference));
        if count_uses(rule, variable) != 1 + differences.len() {
            return None;
        }
        for difference in differences {
            self.widen(difference.checked_add(key.position.shift)?);
        }
        Some(())
    }
}

/// Returns how often a variable is read or matched in a rule.
fn count_uses(rule: &Rule, variable: VariableId) -> usize {
    let matched = rule.positive_terms().chain(&rule.location).filter_map(|term| term.variable());
    let aggregated = rule.head.aggregates().flat_map(|aggregate| aggregate.variables());
    let read = rule.exprs().flat_map(|expr| expr.variables());
    matched.chain(aggregated).chain(read).filter(|&used| used == variable).count()
}

/// Returns whether some rule computes values from its own, which only a missing fact might stop.
fn computes_recursively(program: &Program, rules: &[&Rule]) -> bool {
    let component = deductive_components(program, &program.rules);
    let mut computing =
        rules.iter().filter(|rule| rule.can_err && rule.kind == RuleKind::Deductive);
    computing.any(|rule| rule.reads().any(|read| component[read] == component[rule.head.relation]))
}
