//! Finds out which relations are memories, which only grow, and which may lose facts.
//!
//! These terms are about the rules as written. The resolver replaces a memory that has only facts
//! `@1` by a static relation, but more facts may come to it in other instances.

use crate::clause::{Atom, Clause, Column, When};
use dedalus::program::premises::Premise;
use dedalus::program::{Program, RelationId, Spelling};
use dedalus::source::Span;
use dedalus::syntax::ast::{Ast, Declaration, Fact, ItemKind, Rule, Time};
use std::collections::{BTreeMap, BTreeSet};

/// A rule with its position.
#[derive(Debug, Clone)]
pub struct Placed {
    /// The rule.
    pub clause: Clause,
    /// The position of the whole rule.
    pub span: Span,
}

/// What the rules say about a relation.
#[derive(Debug, Clone, Default)]
pub struct Relation {
    /// The number of columns without the location.
    pub arity: usize,
    /// Whether it has the rule `r(X̄)@next :- r(X̄)`, and no other rule that carries its facts on.
    pub is_memory: bool,
    /// Whether a rule derives its facts for the next step, so that they take space between steps.
    pub is_stored: bool,
    /// The rule that carries its facts on, as an index into [`Relations::rules`].
    pub carrier: Option<usize>,
    /// Whether its facts are the same in all steps of all runs.
    pub is_constant: bool,
    /// Whether a fact that holds at a node holds there at all later steps.
    pub is_growing: bool,
    /// Whether facts without `@` are given.
    pub is_static: bool,
    /// Whether facts `@k` are given, or may be.
    pub is_event: bool,
    /// Whether it is the built-in `node`, whose atoms have no location.
    pub is_builtin: bool,
    /// Whether it is an output.
    pub is_output: bool,
    /// Whether users or properties read it.
    pub is_observed: bool,
    /// The sets of columns that identify a fact, without the set of all columns.
    pub keys: Vec<BTreeSet<usize>>,
    /// Whether each column holds integers only.
    pub integers: Vec<bool>,
}

impl Relation {
    /// Returns the columns of the declared key, or all columns if there is none.
    pub fn key(&self) -> BTreeSet<usize> {
        self.keys.first().cloned().unwrap_or_else(|| (0..self.arity).collect())
    }

    /// Returns whether the identifiers of its facts take less space than the facts: they have fewer
    /// columns, or can be stored as ranges.
    pub fn has_small_key(&self) -> bool {
        let key = self.key();
        key.len() < self.arity || key.last().is_some_and(|&last| self.integers[last])
    }
}

/// A `seal` declaration.
#[derive(Debug, Clone)]
pub struct Seal {
    /// The relation that gets no more facts.
    pub left: Atom,
    /// The condition.
    pub right: Atom,
}

impl Seal {
    /// Returns whether the seal is about all nodes and all facts. Others are checked, but not used.
    fn is_general(&self) -> bool {
        let named: Vec<&Column> =
            self.left.columns.iter().filter(|column| **column != Column::Any).collect();
        let distinct: BTreeSet<&Column> = named.iter().copied().collect();
        self.left.is_anywhere()
            && self.right.is_anywhere()
            && distinct.len() == named.len()
            && named.iter().all(|column| matches!(column, Column::Variable(_)))
    }
}

/// The rules and relations of a program.
#[derive(Debug, Clone)]
pub struct Relations {
    /// All rules, in the order of the text.
    pub rules: Vec<Placed>,
    /// The relations by name.
    pub all: BTreeMap<String, Relation>,
    /// The declared seals.
    pub seals: Vec<Seal>,
    /// How locations are written.
    pub spelling: Spelling,
}

impl Relations {
    /// Reads a program that was resolved from `trees`.
    pub fn read(program: &Program, trees: &[Ast]) -> Self {
        let spelling = program.spelling;
        let mut read =
            Relations { rules: Vec::new(), all: BTreeMap::new(), seals: Vec::new(), spelling };
        for relation in &program.relations {
            let integers = vec![relation.lattice.is_none(); relation.arity];
            let known = Relation {
                arity: relation.arity,
                is_builtin: relation.builtin,
                integers,
                ..Relation::default()
            };
            read.all.insert(relation.name.clone(), known);
        }
        for item in trees.iter().flat_map(|tree| &tree.items) {
            match &item.kind {
                ItemKind::Rule(rule) => read.rule(rule, item.span),
                ItemKind::Fact(fact) => read.fact(fact),
                ItemKind::Declaration(Declaration::Event(names)) => {
                    names.iter().for_each(|name| {
                        read.edit(&name.text, |relation| relation.is_event = true)
                    });
                }
                ItemKind::Declaration(Declaration::Seal(left, right)) => {
                    read.seals.push(Seal {
                        left: Atom::read(left, spelling),
                        right: Atom::read(right, spelling),
                    });
                }
                _ => {}
            }
        }
        for key in &program.keys {
            let columns = key.columns.iter().copied().collect();
            read.edit(&program.relation(key.relation).name, |relation| relation.keys.push(columns));
        }
        read.find_memories();
        read.find_observed(program);
        read.find_growing(program);
        read.find_integers();
        read
    }

    /// Returns what is known about a relation.
    ///
    /// # Panics
    /// Panics if the program has no such relation.
    pub fn relation(&self, name: &str) -> &Relation {
        &self.all[name]
    }

    /// Takes the last column of each relation as its key, whatever is declared. For tests.
    pub fn identify_by_last_columns(&mut self) {
        for relation in self.all.values_mut() {
            relation.keys = relation
                .arity
                .checked_sub(1)
                .map(|last| BTreeSet::from([last]))
                .into_iter()
                .collect();
        }
    }

    fn edit(&mut self, name: &str, change: impl FnOnce(&mut Relation)) {
        if let Some(relation) = self.all.get_mut(name) {
            change(relation);
        }
    }

    fn rule(&mut self, rule: &Rule, span: Span) {
        let clause = Clause::read(rule, self.spelling);
        if !self.rules.iter().any(|known| known.clause == clause) {
            self.rules.push(Placed { clause, span });
        }
    }

    fn fact(&mut self, fact: &Fact) {
        let atom = Atom::read(&fact.atom, self.spelling);
        let is_integer = |column: &Column| matches!(column, Column::Constant(text) if text.parse::<i64>().is_ok());
        let is_event = matches!(fact.atom.time, Some((Time::At(_), _)));
        self.edit(&atom.relation, |relation| {
            relation.is_event |= is_event;
            relation.is_static |= !is_event;
            relation
                .integers
                .iter_mut()
                .zip(&atom.columns)
                .for_each(|(all, column)| *all &= is_integer(column));
        });
    }

    fn find_memories(&mut self) {
        for (index, Placed { clause, .. }) in self.rules.iter().enumerate() {
            if clause.when != When::Next {
                continue;
            }
            let Some(relation) = self.all.get_mut(&clause.head.relation) else { continue };
            relation.is_stored = true;
            if !clause.positive().any(|atom| atom.relation == clause.head.relation) {
                continue;
            }
            relation.is_memory = relation.carrier.is_none() && clause.is_persistence();
            relation.carrier.get_or_insert(index);
        }
    }

    /// Relations are observed if they are outputs, or if a property, a lemma, an assumption, a
    /// fault specification or an observer is about them or reads them.
    fn find_observed(&mut self, program: &Program) {
        let is_judge = |id: RelationId| {
            let relation = program.relation(id);
            let mut properties =
                program.properties.iter().filter(|property| property.promise.is_none());
            relation.observer
                || matches!(relation.name.as_str(), "pre" | "post")
                || program.choices.contains(&id)
                || properties.any(|property| property.relation == id)
        };
        let ids = (0..program.relations.len() as u32).map(RelationId);
        let judges: BTreeSet<String> =
            ids.filter(|&id| is_judge(id)).map(|id| program.relation(id).name.clone()).collect();
        program.outputs.iter().for_each(|&id| {
            self.edit(&program.relation(id).name, |relation| relation.is_output = true)
        });
        let mut observed = judges.clone();
        observed.extend(program.outputs.iter().map(|&id| program.relation(id).name.clone()));
        let assumed = program.premises.assumptions.iter().flat_map(|(premise, _)| match premise {
            Premise::Never(rule) => rule
                .positive
                .iter()
                .map(|atom| atom.relation)
                .chain(rule.negative.iter().map(|atom| atom.relation))
                .collect(),
            Premise::Shared(id) | Premise::Once(id) | Premise::Ring(id) => vec![*id],
            Premise::Node(_) => Vec::new(),
        });
        let of_lemmas = program.premises.seen.iter().flat_map(|&(helper, read)| [helper, read]);
        observed.extend(assumed.chain(of_lemmas).map(|id| program.relation(id).name.clone()));
        for Placed { clause, .. } in
            self.rules.iter().filter(|rule| judges.contains(&rule.clause.head.relation))
        {
            observed.extend(
                clause.positive().chain(clause.negative()).map(|atom| atom.relation.clone()),
            );
        }
        observed.iter().for_each(|name| self.edit(name, |relation| relation.is_observed = true));
    }

    /// Both properties are greatest fixpoints: a relation has them unless a rule or a fact
    /// contradicts it.
    fn find_growing(&mut self, program: &Program) {
        for relation in &program.relations {
            let is_possible = relation.lattice.is_none() && !relation.observer;
            self.edit(&relation.name, |known| {
                known.is_constant = is_possible && !known.is_event;
                known.is_growing = is_possible && (known.is_memory || !known.is_event);
                known.is_memory &= is_possible;
            });
        }
        loop {
            let before = self.all.clone();
            let is = |atom: &Atom, what: fn(&Relation) -> bool| {
                before.get(&atom.relation).is_some_and(what)
            };
            for Placed { clause, .. } in &self.rules {
                let is_fixed = clause.when == When::Now
                    && clause.negative().all(|atom| is(atom, |r| r.is_constant));
                let is_constant =
                    is_fixed && clause.positive().all(|atom| is(atom, |r| r.is_constant));
                let grows = is_fixed
                    && !clause.is_aggregated
                    && clause.positive().all(|atom| is(atom, |r| r.is_growing));
                let Some(head) = self.all.get_mut(&clause.head.relation) else { continue };
                head.is_constant &= is_constant;
                head.is_growing &= grows || head.is_memory;
            }
            let state = |all: &BTreeMap<String, Relation>| -> Vec<[bool; 2]> {
                all.values().map(|relation| [relation.is_constant, relation.is_growing]).collect()
            };
            if state(&before) == state(&self.all) {
                break;
            }
        }
    }

    /// A column holds integers unless a fact or a rule may write something else.
    fn find_integers(&mut self) {
        loop {
            let before = self.all.clone();
            for Placed { clause, .. } in &self.rules {
                let binds_integer = |name: &String| {
                    clause.positive().any(|atom| {
                        let is_it = |column: &Column| matches!(column, Column::Variable(other) if other == name);
                        let known = before.get(&atom.relation).map_or(&[][..], |known| &known.integers);
                        atom.columns.iter().zip(known).any(|(column, &integer)| integer && is_it(column))
                    })
                };
                let is_integer = |column: &Column| match column {
                    Column::Any => false,
                    Column::Constant(text) => text.parse::<i64>().is_ok(),
                    Column::Computed(text, names) => {
                        !text.contains(['(', '{', '"']) && names.iter().all(binds_integer)
                    }
                    Column::Variable(name) => binds_integer(name),
                };
                let found: Vec<bool> = clause.head.columns.iter().map(is_integer).collect();
                let head = self
                    .all
                    .get_mut(&clause.head.relation)
                    .into_iter()
                    .flat_map(|head| &mut head.integers);
                head.zip(found).for_each(|(all, found)| *all &= found);
            }
            if before.values().zip(self.all.values()).all(|(old, new)| old.integers == new.integers)
            {
                break;
            }
        }
    }

    /// Returns the condition under which no more facts match `atom` at a node where `bound`
    /// variables have values: an atom that then holds. Returns `None` if more facts may always
    /// come.
    ///
    /// A key says that there is only one match, and a seal names the condition itself.
    pub fn completion(&self, atom: &Atom, bound: &BTreeSet<String>) -> Option<Atom> {
        let relation = self.relation(&atom.relation);
        let is_bound = |column: &Column| match column {
            Column::Constant(_) => true,
            Column::Variable(name) => bound.contains(name),
            Column::Any | Column::Computed(..) => false,
        };
        if !relation.is_growing || atom.is_computed() {
            return None;
        }
        let known: BTreeSet<usize> =
            (0..relation.arity).filter(|&at| is_bound(&atom.columns[at])).collect();
        if known.len() == relation.arity || relation.keys.iter().any(|key| key.is_subset(&known)) {
            let columns = atom
                .columns
                .iter()
                .map(|column| if is_bound(column) { column.clone() } else { Column::Any });
            return Some(Atom { columns: columns.collect(), ..atom.clone() });
        }
        let seals = self
            .seals
            .iter()
            .filter(|seal| seal.left.relation == atom.relation && seal.is_general());
        seals.into_iter().find_map(|seal| {
            let values: BTreeMap<&String, &Column> = (seal.left.columns.iter().zip(&atom.columns))
                .filter_map(|(column, value)| match column {
                    Column::Variable(name) if is_bound(value) => Some((name, value)),
                    _ => None,
                })
                .collect();
            let is_named = seal.right.variables().all(|name| values.contains_key(name));
            is_named
                .then(|| Atom { location: atom.location.clone(), ..seal.right.renamed(&values) })
        })
    }

    /// Returns whether an atom that does not hold now can never hold later, or the reverse: its
    /// relation only grows.
    pub fn grows(&self, atom: &Atom) -> bool {
        !atom.exact && self.all.get(&atom.relation).is_some_and(|relation| relation.is_growing)
    }

    /// Returns whether an atom has the same value in all steps.
    pub fn is_constant(&self, atom: &Atom) -> bool {
        !atom.exact && self.is_constant_name(&atom.relation)
    }

    /// Returns whether a relation has the same facts in all steps.
    pub fn is_constant_name(&self, name: &str) -> bool {
        self.all.get(name).is_some_and(|relation| relation.is_constant)
    }
}
