//! Finds out which relations are memories, which only grow, and which may lose facts.
//!
//! The *carrier* of a relation is its first `@next` rule that reads the relation itself. A *memory*
//! has only one such rule, which is plain persistence: `r(X̄)@next :- r(X̄)`.
//!
//! These terms are about the rules as written. Lowering replaces a memory that has only facts
//! `@1` by a static relation, but here it remains a memory, because other instances may give it
//! facts in later steps.

use crate::clause::{Column, TextAtom, TextClause};
use dedalus::graph::reachable;
use dedalus::program::premises::Premise;
use dedalus::program::{Program, RelationId, RuleKind, Spelling};
use dedalus::source::Span;
use itertools::Itertools;
use model::Model;
use questions::rewrite::Draft;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Declaration, Fact, ItemKind, Rule, Shorthand, Time};

/// A rule with its position.
#[derive(Debug, Clone)]
pub struct SpannedClause {
    /// The rule.
    pub clause: TextClause,
    /// The position of the whole rule.
    pub span: Span,
}

/// What the rules say about a relation.
#[derive(Debug, Clone, Default)]
pub struct RelationInfo {
    /// The number of columns without the location.
    pub arity: usize,
    /// Whether it has the rule `r(X̄)@next :- r(X̄)`, and no other rule that carries its facts on.
    pub is_memory: bool,
    /// Whether a rule derives its facts for the next step, so that they take space between steps.
    pub is_stored: bool,
    /// Its carrier, as an index into [`RelationTable::rules`].
    pub carrier: Option<usize>,
    /// Whether its facts are the same in all steps of all runs.
    pub is_constant: bool,
    /// Whether a fact that holds at a node holds there at all later steps.
    pub is_growing: bool,
    /// Whether facts without `@` are given.
    pub has_static_facts: bool,
    /// Whether facts `@k` are given or may be, or the environment provides facts.
    pub may_have_events: bool,
    /// Whether it is the built-in `node`, whose atoms have no location.
    pub is_builtin: bool,
    /// Whether it is an output.
    pub is_output: bool,
    /// Whether a property, an assumption or a history rule reads it.
    pub is_specified: bool,
    /// Whether it is an input or a timer, or a `may`, `must` or `delete` rule reads it.
    pub affects_environment: bool,
    /// Whether it is declared with `timer`.
    pub is_timer: bool,
    /// Whether it is declared with `durable`.
    pub is_durable: bool,
    /// The sets of columns that identify a fact, without the set of all columns.
    pub keys: Vec<BTreeSet<usize>>,
    /// Whether each column holds integers only.
    pub holds_integers: Vec<bool>,
}

impl RelationInfo {
    /// Returns whether its facts matter beyond the plain rules, so that it must keep all of them.
    pub fn is_observed(&self) -> bool {
        self.is_output || self.is_specified || self.affects_environment || self.is_durable
    }

    /// Returns the columns of the declared key, or all columns if there is none.
    pub fn key(&self) -> BTreeSet<usize> {
        self.keys.first().cloned().unwrap_or_else(|| (0..self.arity).collect())
    }

    /// Returns the columns of the key in an atom of this relation.
    pub fn key_columns(&self, atom: &TextAtom) -> Vec<Column> {
        self.key().iter().map(|&index| atom.columns[index].clone()).collect()
    }

    /// Returns whether the last column of the key holds integers only.
    pub(crate) fn has_integer_key(&self) -> bool {
        self.key().last().is_some_and(|&last| self.holds_integers[last])
    }

    /// Returns whether the identifiers of its facts take less space than the facts: they have fewer
    /// columns, or can be stored as ranges.
    pub(crate) fn has_small_key(&self) -> bool {
        self.key().len() < self.arity || self.has_integer_key()
    }
}

/// A `seal` declaration.
#[derive(Debug, Clone)]
pub struct DeclaredSeal {
    /// The relation that gets no more facts.
    pub sealed: TextAtom,
    /// The atom that holds from then on.
    pub condition: TextAtom,
}

impl DeclaredSeal {
    /// Returns whether the seal is about all nodes and all facts. Others are checked, but not used.
    fn is_general(&self) -> bool {
        let named = || self.sealed.columns.iter().filter(|column| **column != Column::Any);
        let atoms = [&self.sealed, &self.condition];
        let is_value = |location: &Column| atoms.iter().any(|atom| atom.columns.contains(location));
        let covers_all_nodes = atoms
            .iter()
            .all(|atom| atom.matches_any_node() && !atom.location.as_ref().is_some_and(is_value));
        covers_all_nodes
            && named().all(Column::is_variable)
            && named().map(Column::text).all_unique()
    }

    /// Returns the condition for the facts that match `atom`, if `bound` variables determine it.
    fn condition_for(&self, atom: &TextAtom, bound: &BTreeSet<String>) -> Option<TextAtom> {
        let mut values = BTreeMap::new();
        for (column, value) in self.sealed.columns.iter().zip(&atom.columns) {
            if let Column::Variable(name) = column
                && value.is_bound(bound)
            {
                values.insert(name, value);
            }
        }
        if !self.condition.variables().all(|name| values.contains_key(name)) {
            return None;
        }
        Some(self.condition.renamed(&values).with_location(atom.location.clone()))
    }
}

/// The rules and relations of a program.
#[derive(Debug, Clone)]
pub struct RelationTable {
    /// All plain rules, in the order of the text.
    pub rules: Vec<SpannedClause>,
    /// The rules with `may` and `must`, which only offer their heads.
    offers: Vec<TextClause>,
    /// The relations by name.
    pub all: BTreeMap<String, RelationInfo>,
    /// The declared seals.
    pub seals: Vec<DeclaredSeal>,
    /// How locations are written.
    pub spelling: Spelling,
}

impl RelationTable {
    /// Reads a program that was lowered from `model`, as a [`Draft`] has it.
    pub fn read(program: &Program, model: &Model) -> Self {
        let spelling = program.spelling;
        let mut table = RelationTable {
            rules: Vec::new(),
            offers: Vec::new(),
            all: BTreeMap::new(),
            seals: Vec::new(),
            spelling,
        };
        for (id, relation) in RelationId::enumerate(&program.relations) {
            // Assume integers until `add_fact` or `find_integers` finds another value.
            let holds_integers =
                vec![relation.lattice.is_none() && !relation.builtin; relation.arity];
            let known = RelationInfo {
                arity: relation.arity,
                is_builtin: relation.builtin,
                may_have_events: program.environment.restarted == Some(id),
                affects_environment: program.is_timer(id),
                is_timer: program.is_timer(id),
                is_durable: program.is_durable(id),
                holds_integers,
                ..RelationInfo::default()
            };
            table.all.insert(relation.name.clone(), known);
        }

        for item in &Draft::new(program, model).items {
            match &item.kind {
                ItemKind::Rule(rule) if rule.shorthand.is_some() => table.add_guarded_rule(rule),
                ItemKind::Rule(rule) => table.add_rule(rule, item.span),
                ItemKind::Fact(fact) => table.add_fact(fact),
                ItemKind::Declaration(Declaration::Event(names)) => {
                    for name in names {
                        table.edit(&name.text, |relation| relation.may_have_events = true);
                    }
                }
                ItemKind::Declaration(Declaration::Seal(sealed, condition)) => {
                    table.seals.push(DeclaredSeal {
                        sealed: TextAtom::read(sealed, spelling),
                        condition: TextAtom::read(condition, spelling),
                    });
                }
                _ => {}
            }
        }
        for key in &program.keys {
            let columns = key.columns.iter().copied().collect();
            table
                .edit(&program.relation(key.relation).name, |relation| relation.keys.push(columns));
        }

        table.find_memories();
        table.find_observed(program);
        table.find_growing(program);
        table.find_integers();
        table
    }

    /// Returns what is known about a relation.
    ///
    /// # Panics
    /// Panics if the program has no such relation.
    pub fn relation(&self, name: &str) -> &RelationInfo {
        &self.all[name]
    }

    /// Iterates over all rules, in the order of the text.
    pub fn clauses(&self) -> impl Iterator<Item = &TextClause> {
        self.rules.iter().map(|rule| &rule.clause)
    }

    /// Iterates over the rules that have this relation in their head.
    pub fn definitions(&self, name: &str) -> impl Iterator<Item = &TextClause> {
        self.clauses().filter(move |clause| clause.head.relation == name)
    }

    /// Iterates over all rules with their indexes, except for the carrier of this relation.
    pub(crate) fn rules_besides_carrier(
        &self,
        name: &str,
    ) -> impl Iterator<Item = (usize, &TextClause)> {
        let carrier = self.relation(name).carrier;
        self.clauses().enumerate().filter(move |&(index, _)| carrier != Some(index))
    }

    /// Returns whether a `seal` declaration mentions this relation or a view of it, on either side.
    pub(crate) fn occurs_in_seal(&self, name: &str) -> bool {
        let atoms = self.seals.iter().flat_map(|seal| [&seal.sealed, &seal.condition]);
        self.with_sources(atoms.map(|atom| atom.relation.as_str()).collect()).contains(name)
    }

    /// Returns some relations and those from which they are computed, up to the memories.
    pub fn with_sources<'a>(&'a self, roots: Vec<&'a str>) -> BTreeSet<&'a str> {
        reachable(roots, |name| {
            if self.relation(name).is_memory {
                return Vec::new();
            }
            let read = self.definitions(name).flat_map(TextClause::atoms);
            read.map(|atom| atom.relation.as_str()).collect()
        })
    }

    /// Takes the last column of each relation as its key, whatever is declared. For tests.
    pub(crate) fn identify_by_last_columns(&mut self) {
        for relation in self.all.values_mut() {
            relation.keys.clear();
            if relation.arity > 0 {
                relation.keys.push(BTreeSet::from([relation.arity - 1]));
            }
        }
    }

    /// Returns a copy in which one column is a key of the relation `name`.
    pub(crate) fn with_key(&self, name: &str, column: usize) -> Self {
        let mut table = self.clone();
        table.edit(name, |relation| relation.keys.push(BTreeSet::from([column])));
        table
    }

    /// Returns the position of the rule that carries the facts of a relation to the next step.
    pub(crate) fn storing_rule(&self, name: &str) -> Option<Span> {
        let stores = |clause: &TextClause| {
            clause.kind == RuleKind::Inductive && clause.head.relation == name
        };
        let index = self.relation(name).carrier.or_else(|| self.clauses().position(stores))?;
        Some(self.rules[index].span)
    }

    fn edit(&mut self, name: &str, change: impl FnOnce(&mut RelationInfo)) {
        if let Some(relation) = self.all.get_mut(name) {
            change(relation);
        }
    }

    fn add_rule(&mut self, rule: &Rule, span: Span) {
        let clause = TextClause::read(rule, self.spelling);
        if !self.rules.iter().any(|known| known.clause == clause) {
            self.rules.push(SpannedClause { clause, span });
        }
    }

    /// Adds a rule with `may` or `must`, or one that cancels a timer. These are the only shorthands
    /// that a draft has.
    fn add_guarded_rule(&mut self, rule: &Rule) {
        let clause = TextClause::read(rule, self.spelling);
        for atom in clause.atoms().chain([&clause.head]) {
            self.edit(&atom.relation, |relation| relation.affects_environment = true);
        }
        if rule.shorthand != Some(Shorthand::Delete) {
            self.edit(&clause.head.relation, |relation| relation.may_have_events = true);
            self.offers.push(clause);
        }
    }

    fn add_fact(&mut self, fact: &Fact) {
        let atom = TextAtom::read(&fact.atom, self.spelling);
        let Some(relation) = self.all.get_mut(&atom.relation) else { return };
        match fact.atom.time {
            Some((Time::At(_), _)) => relation.may_have_events = true,
            _ => relation.has_static_facts = true,
        }
        for (holds_integers, column) in relation.holds_integers.iter_mut().zip(&atom.columns) {
            if !is_integer_constant(column) {
                *holds_integers = false;
            }
        }
    }

    fn find_memories(&mut self) {
        for (index, SpannedClause { clause, .. }) in self.rules.iter().enumerate() {
            if clause.kind != RuleKind::Inductive {
                continue;
            }
            let Some(relation) = self.all.get_mut(&clause.head.relation) else { continue };
            relation.is_stored = true;
            if !clause.reads_positively(&clause.head.relation) {
                continue;
            }
            if relation.carrier.is_none() {
                relation.carrier = Some(index);
                relation.is_memory = clause.is_persistence();
            } else {
                // A memory has no second rule that carries its facts on.
                relation.is_memory = false;
            }
        }
    }

    /// Relations are observed if they are outputs, or if a property, a lemma, an assumption, a
    /// stated outcome, a fault specification or an observer is about them or reads them.
    fn find_observed(&mut self, program: &Program) {
        let name = |id: RelationId| program.relation(id).name.clone();
        if program.asks_for_confluence() {
            for &id in &program.outputs {
                self.edit(&name(id), |relation| relation.is_output = true);
            }
        }

        let mut observed: BTreeSet<String> =
            read_by_premises(program).into_iter().map(name).collect();
        for id in program.relation_ids() {
            if is_specification(program, id) {
                for clause in self.definitions(&name(id)) {
                    observed.extend(clause.atoms().map(|atom| atom.relation.clone()));
                }
                observed.insert(name(id));
            }
        }

        for name in &observed {
            self.edit(name, |relation| relation.is_specified = true);
        }
    }

    /// Finds the constant and the growing relations. Both properties are greatest fixpoints: a
    /// relation has them unless a rule or a fact contradicts it.
    fn find_growing(&mut self, program: &Program) {
        for relation in &program.relations {
            let is_ordinary = relation.lattice.is_none() && !relation.observer;
            self.edit(&relation.name, |known| {
                known.is_constant = is_ordinary && !known.may_have_events;
                known.is_growing = is_ordinary && (known.is_memory || !known.may_have_events);
                known.is_memory &= is_ordinary;
            });
        }

        let mut has_changed = true;
        while has_changed {
            has_changed = false;
            for SpannedClause { clause, .. } in &self.rules {
                let is_constant = |atom: &TextAtom| self.is_constant_relation(&atom.relation);
                let is_growing = |atom: &TextAtom| {
                    self.all.get(&atom.relation).is_some_and(|info| info.is_growing)
                };
                let follows_positive_atoms =
                    clause.kind == RuleKind::Deductive && clause.negative().all(is_constant);
                let stays_constant = follows_positive_atoms && clause.positive().all(is_constant);
                let grows = follows_positive_atoms
                    && !clause.is_aggregated
                    && clause.positive().all(is_growing);

                let Some(head) = self.all.get_mut(&clause.head.relation) else { continue };
                if head.is_constant && !stays_constant {
                    head.is_constant = false;
                    has_changed = true;
                }
                if head.is_growing && !grows && !head.is_memory {
                    head.is_growing = false;
                    has_changed = true;
                }
            }
        }
    }

    /// A column holds integers unless a fact or a rule may write something else.
    fn find_integers(&mut self) {
        let mut has_changed = true;
        while has_changed {
            has_changed = false;
            for clause in self.rules.iter().map(|rule| &rule.clause).chain(&self.offers) {
                let derived = self.integer_head_columns(clause);
                let Some(head) = self.all.get_mut(&clause.head.relation) else { continue };
                for (holds_integers, derives_integers) in
                    head.holds_integers.iter_mut().zip(derived)
                {
                    if *holds_integers && !derives_integers {
                        *holds_integers = false;
                        has_changed = true;
                    }
                }
            }
        }
    }

    /// Returns for each column of the head whether the rule writes only integers to it.
    fn integer_head_columns(&self, clause: &TextClause) -> Vec<bool> {
        let mut integer_variables = BTreeSet::new();
        for atom in clause.positive() {
            let Some(relation) = self.all.get(&atom.relation) else { continue };
            for (column, &holds_integers) in atom.columns.iter().zip(&relation.holds_integers) {
                if holds_integers && let Column::Variable(name) = column {
                    integer_variables.insert(name);
                }
            }
        }

        let is_integer = |column: &Column| match column {
            Column::Any => false,
            Column::Constant(_) => is_integer_constant(column),
            Column::Variable(name) => integer_variables.contains(name),
            Column::Computed { text, variables } => {
                // These characters may start a call, a set or a string.
                let is_arithmetic = !text.contains(['(', '{', '"']);
                is_arithmetic && variables.iter().all(|name| integer_variables.contains(name))
            }
        };
        clause.head.columns.iter().map(is_integer).collect()
    }

    /// Returns the *completion* of `atom`: an atom that holds once no more facts can match it, for
    /// given values of the `bound` variables. Returns `None` if more facts may always come.
    ///
    /// If `K` is bound and is the key of `p(K, V)`, the completion is `p(K, _)`, because there is
    /// only one match. Otherwise, it is the condition of a seal.
    pub fn completion(&self, atom: &TextAtom, bound: &BTreeSet<String>) -> Option<TextAtom> {
        let relation = self.relation(&atom.relation);
        if !relation.is_growing || atom.is_computed() {
            return None;
        }

        let bound_columns: BTreeSet<usize> =
            (0..relation.arity).filter(|&index| atom.columns[index].is_bound(bound)).collect();
        let has_one_match = bound_columns.len() == relation.arity
            || relation.keys.iter().any(|key| key.is_subset(&bound_columns));
        if has_one_match {
            let bound_or_any =
                |column: &Column| if column.is_bound(bound) { column.clone() } else { Column::Any };
            return Some(TextAtom {
                columns: atom.columns.iter().map(bound_or_any).collect(),
                ..atom.clone()
            });
        }

        self.seals
            .iter()
            .filter(|seal| seal.sealed.relation == atom.relation && seal.is_general())
            .find_map(|seal| seal.condition_for(atom, bound))
    }

    /// Returns whether an atom stays true once it is true.
    pub fn grows(&self, atom: &TextAtom) -> bool {
        !atom.exact && self.all.get(&atom.relation).is_some_and(|relation| relation.is_growing)
    }

    /// Returns whether an atom has the same value in all steps.
    pub fn is_constant(&self, atom: &TextAtom) -> bool {
        !atom.exact && self.is_constant_relation(&atom.relation)
    }

    /// Returns whether a relation has the same facts in all steps.
    pub(crate) fn is_constant_relation(&self, name: &str) -> bool {
        self.all.get(name).is_some_and(|relation| relation.is_constant)
    }
}

fn is_integer_constant(column: &Column) -> bool {
    matches!(column, Column::Constant(text) if text.parse::<i64>().is_ok())
}

/// Returns whether a relation says what the program should do. Keys and seals do not count.
fn is_specification(program: &Program, id: RelationId) -> bool {
    let relation = program.relation(id);
    let is_property = program
        .properties
        .iter()
        .any(|property| property.promise.is_none() && property.relation == id);
    let is_fault_specification = matches!(relation.name.as_str(), "pre" | "post");
    is_property || is_fault_specification || relation.observer || program.choices.contains(&id)
}

/// Returns the relations that assumptions, lemmas and stated outcomes are about.
fn read_by_premises(program: &Program) -> Vec<RelationId> {
    let mut relations = Vec::new();
    for (premise, _) in &program.premises.assumptions {
        match premise {
            Premise::Never(rule) => {
                let is_read = program.cone_of_influence(rule.reads());
                relations
                    .extend(is_read.into_iter().positions(|is_read| is_read).map(RelationId::new));
            }
            Premise::Shared(id) | Premise::Once(id) | Premise::Ring(id) => relations.push(*id),
            Premise::Node(_) => {}
        }
    }
    for &(helper, read) in &program.premises.seen {
        relations.extend([helper, read]);
    }

    // All that an outcome is computed from must stay static.
    let expected = program.outcomes.iter().filter_map(|outcome| outcome.expected);
    let is_read = program.cone_of_influence(expected);
    relations.extend(is_read.into_iter().positions(|is_read| is_read).map(RelationId::new));
    relations.extend(program.outcomes.iter().map(|outcome| outcome.output));
    relations
}
