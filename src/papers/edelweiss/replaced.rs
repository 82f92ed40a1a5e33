//! Drops the entries of a log that a later version replaces: old writes and tombstones, if the last
//! write wins.
//!
//! A rule that takes the `max` or `min` of a column, or compares it between two entries, suggests
//! that this column is a *version* and some others are its *key*. This [`Layout`] spreads to the
//! relations that copy both. An entry of a log *replaces* the facts with the same key and an
//! earlier version at its node, in the relations that the log *covers*. A log covers a relation if
//! no user reads the relation, and each atom of it is harmless in one of these ways:
//!
//! - **Guarded.** The body also needs the version to be the greatest one, or not to be outdated by
//!   a later entry.
//! - **Copied.** The head has the same key and version, and the log covers the head too.
//! - **Outdone.** The version is only compared with a bound, or aggregated by `max`, or not read,
//!   and the other columns are not read. The later entry then does the same, in this rule or in one
//!   that differs only in this atom.
//! - **Sent.** The rule sends the entry in every step, and the later entry goes to the same nodes.
//!   Both are stored there. No entry waits for a condition before it is copied to the log that is
//!   sent.
//!
//! A log that covers a relation may be replaced only by logs that cover this relation too. So some
//! replacing entry stays.
//!
//! **Why the outputs stay the same.** Let P be the program before, and Q the one that does not keep
//! replaced entries. Take runs of both in which the same messages arrive first in the same steps,
//! apart from replaced ones. By induction over steps and strata, Q lacks only replaced facts, and
//! has no others. For take a rule instance of P with a fact that Q lacks. If the atom is guarded,
//! the body is false. If it is copied, the head is replaced too. If it is outdone, Q derives the
//! same head from a replacing entry that stays. A negated atom is guarded, or true for the
//! replacing entry too. Outputs are not covered.
//!
//! Each run of one program has such a run of the other. An entry holds in Q for at least the step
//! in which it comes, so Q sends each message at the first step at which P does, and that copy can
//! arrive whenever the first copy in P does. Later copies change nothing, because the message is
//! stored. If Q loses its last copy, P delays its copies until the replacing entry has arrived,
//! which is sent forever. That is not possible with `fifo`.

use crate::clause::{Atom, Clause, Column, Literal, When};
use crate::relations::Relations;
use crate::uses::Mutation;
use crate::write::{Line, clause};
use dedalus::mutation::is_planted;
use dedalus::program::{Order, Program};
use dedalus::syntax::ast::{Item, ItemKind};
use std::collections::{BTreeMap, BTreeSet};

type Logs<'a> = BTreeSet<&'a str>;

/// The columns that identify a fact's key and version.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Layout {
    key: Vec<usize>,
    version: usize,
}

/// The key and the version that an atom names. The version is last.
type Stamp<'a> = Vec<&'a Column>;

/// Relations with the same key and version, and the logs that cover each.
#[derive(Debug)]
pub struct Versions<'a> {
    relations: &'a Relations,
    /// `>` if a greater version is later, or `<`.
    later: &'static str,
    layouts: BTreeMap<&'a str, Layout>,
    covers: BTreeMap<&'a str, Logs<'a>>,
    is_ordered: bool,
    mutation: Option<Mutation>,
}

impl<'a> Versions<'a> {
    /// Returns the first versions with which some log loses entries.
    pub fn find(
        program: &Program,
        relations: &'a Relations,
        mutation: Option<Mutation>,
    ) -> Option<Self> {
        let rules = relations.rules.iter().map(|rule| &rule.clause);
        let seeds = rules
            .flat_map(|rule| [">", "<"].map(|later| Some((later, seed(rule, later)?))))
            .flatten();
        seeds.into_iter().find_map(|(later, (relation, layout))| {
            let (layouts, is_ordered) =
                (BTreeMap::from([(relation, layout)]), program.order != Order::Any);
            let mut versions = Versions {
                relations,
                later,
                layouts,
                covers: BTreeMap::new(),
                is_ordered,
                mutation,
            };
            versions.spread(program);
            versions.cover();
            let is_useful = versions.replaced().next().is_some();
            is_useful.then_some(versions)
        })
    }

    /// Iterates over the logs that lose entries, each with the logs whose entries replace them.
    pub fn replaced(&self) -> impl Iterator<Item = (&'a str, &Logs<'a>)> {
        let loses = |name: &str| {
            self.relations.relation(name).is_memory && !self.relations.relation(name).is_static
        };
        self.covers
            .iter()
            .filter(move |(name, logs)| loses(name) && !logs.is_empty())
            .map(|(&name, logs)| (name, logs))
    }

    fn rules(&self) -> impl Iterator<Item = &'a Clause> + Clone + use<'a> {
        self.relations.rules.iter().map(|rule| &rule.clause).filter(|rule| !rule.is_persistence())
    }

    fn stamp<'c>(&self, atom: &'c Atom) -> Option<Stamp<'c>> {
        let layout = self.layouts.get(atom.relation.as_str())?;
        Some(layout.key.iter().chain([&layout.version]).map(|&at| &atom.columns[at]).collect())
    }

    /// Gives a layout to the relations that have the key and the version of another atom of a rule,
    /// or a version that is compared with it.
    fn spread(&mut self, program: &Program) {
        let can_have = |name: &str| {
            program.relation_named(name).is_some_and(|id| program.relation(id).lattice.is_none())
                && !self
                    .relations
                    .rules
                    .iter()
                    .any(|rule| rule.clause.is_aggregated && rule.clause.head.relation == name)
        };
        loop {
            let new = self.rules().find_map(|rule| {
                let atoms = || rule.positive().chain(rule.negative()).chain([&rule.head]);
                let stamps = atoms().filter_map(|atom| self.stamp(atom)).flat_map(|stamp| {
                    let (version, key) = stamp
                        .split_last()
                        .map(|(version, key)| ((*version).clone(), key.to_vec()))
                        .unzip();
                    let compared = rule
                        .body
                        .iter()
                        .filter_map(comparison)
                        .filter(|(_, _, old)| Some(old) == version.as_ref());
                    let versions: Vec<Column> =
                        version.clone().into_iter().chain(compared.map(|(new, ..)| new)).collect();
                    versions
                        .into_iter()
                        .map(move |version| (key.clone().unwrap_or_default(), version))
                });
                let stamps: Vec<_> = stamps.collect();
                let others = atoms().filter(|atom| {
                    !self.layouts.contains_key(atom.relation.as_str()) && can_have(&atom.relation)
                });
                others.into_iter().find_map(|atom| {
                    Some((
                        atom.relation.as_str(),
                        stamps.iter().find_map(|(key, version)| layout(atom, key, version))?,
                    ))
                })
            });
            let Some((relation, layout)) = new else { return };
            self.layouts.insert(relation, layout);
        }
    }

    /// Finds the logs that cover each relation, as a greatest fixpoint.
    fn cover(&mut self) {
        let logs: Logs<'a> = self
            .layouts
            .keys()
            .copied()
            .filter(|name| self.relations.relation(name).is_memory)
            .collect();
        let is_sealed = |name: &str| {
            self.relations
                .seals
                .iter()
                .any(|seal| seal.left.relation == name || seal.right.relation == name)
        };
        let is_read = |name: &str| self.relations.relation(name).is_observed || is_sealed(name);
        self.covers = self
            .layouts
            .keys()
            .map(|&name| (name, if is_read(name) { Logs::new() } else { logs.clone() }))
            .collect();
        loop {
            let before = self.covers.clone();
            for rule in self.rules() {
                for (at, literal) in rule.body.iter().enumerate() {
                    if let Literal::Holds(atom) | Literal::Fails(atom) = literal
                        && let Some(stamp) = self.stamp(atom)
                    {
                        let harmless = self.harmless(rule, at, atom, &stamp);
                        self.covers
                            .entry(&atom.relation)
                            .and_modify(|logs| logs.retain(|log| harmless.contains(log)));
                    }
                }
            }
            if self.covers == before {
                self.covers.values_mut().for_each(|logs| {
                    *logs = logs.iter().copied().filter(|log| before[log].is_subset(logs)).collect()
                });
            }
            if self.covers == before {
                return;
            }
        }
    }

    /// Returns the logs with whose later entries an atom of a rule is harmless.
    fn harmless(&self, rule: &'a Clause, at: usize, atom: &'a Atom, stamp: &Stamp<'_>) -> Logs<'a> {
        let is_named = !stamp.contains(&&Column::Any) && !atom.is_computed();
        let mut logs = if is_named { self.guarded(rule, stamp) } else { Logs::new() };
        let is_positive = matches!(rule.body[at], Literal::Holds(_));
        if is_positive
            && is_named
            && !rule.is_aggregated
            && self.stamp(&rule.head).as_ref() == Some(stamp)
        {
            logs.extend(if rule.when == When::Async {
                self.sent(rule, at)
            } else {
                self.covers[rule.head.relation.as_str()].clone()
            });
        }
        if let Some(shape) = self.shape(rule, at, false) {
            let twins = self
                .twins(&shape, false)
                .filter(|_| is_positive && !rule.is_aggregated)
                .map(|(_, atom)| atom);
            twins
                .chain([atom])
                .for_each(|twin| logs.extend(self.feeding(&twin.relation, &[When::Now])));
        }
        if is_planted(self.mutation, Mutation::OneReader) && logs.is_empty() {
            logs.extend(self.covers.keys());
        }
        logs
    }

    /// Returns the logs with whose later entries the body of a rule is false for a stamp.
    fn guarded(&self, rule: &'a Clause, stamp: &Stamp<'_>) -> Logs<'a> {
        let mut logs = Logs::new();
        let definitions =
            |atom: &'a Atom| self.rules().filter(move |other| other.head.relation == atom.relation);
        for greatest in rule.positive() {
            let is_plain = !self.relations.relation(&greatest.relation).is_static
                && !self.relations.relation(&greatest.relation).is_event
                && self.relations.relation(&greatest.relation).carrier.is_none();
            if let [only] = definitions(greatest).collect::<Vec<_>>()[..]
                && let [Literal::Holds(read)] = &only.body[..]
                && is_plain
                && only.is_aggregated
                && only.when == When::Now
                && self.is_general(read)
                && self.shape(only, 0, false).is_some()
                && let Some(place) =
                    self.stamp(read).and_then(|own| aggregated(only, &own, self.later))
                && place
                    .key
                    .iter()
                    .chain([&place.version])
                    .map(|&at| &greatest.columns[at])
                    .eq(stamp.iter().copied())
            {
                logs.extend(self.feeding(&read.relation, &[When::Now]));
            }
        }
        for (outdated, entry) in
            rule.negative().flat_map(|atom| rule.positive().map(move |entry| (atom, entry)))
        {
            for definition in
                definitions(outdated).filter(|_| self.stamp(entry).as_ref() == Some(stamp))
            {
                let is_named = |atom: &Atom| {
                    atom.location.as_ref().is_none_or(|at| matches!(at, Column::Constant(_)))
                };
                let is_here = definition.positive().all(Atom::is_anywhere)
                    || definition.positive().all(is_named) && definition.here() == rule.here();
                let witness = self.outdating(definition, entry, outdated).filter(|_| is_here);
                logs.extend(
                    witness
                        .into_iter()
                        .flat_map(|witness| self.feeding(&witness.relation, &[When::Now])),
                );
            }
        }
        logs
    }

    /// If a rule derives `outdated` from `entry` and from any fact with its key and a later
    /// version, returns the atom of this fact.
    fn outdating(&self, rule: &'a Clause, entry: &Atom, outdated: &Atom) -> Option<&'a Atom> {
        let (test, [one, other]) = (
            rule.body.iter().find_map(comparison)?,
            rule.positive().collect::<Vec<_>>()[..].try_into().ok()?,
        );
        let pair = [(one, other), (other, one)].into_iter().find(|(old, new): &(&Atom, &Atom)| {
            let (Some(mut before), Some(mut after)) = (self.stamp(old), self.stamp(new)) else {
                return false;
            };
            let versions = (after.pop(), before.pop());
            let is_later = if test.1 == self.later {
                versions == (Some(&test.0), Some(&test.2))
            } else {
                versions == (Some(&test.2), Some(&test.0))
            };
            let names: BTreeMap<&String, &Column> = old
                .columns
                .iter()
                .zip(&entry.columns)
                .filter_map(|(own, its)| Some((own.variables().first()?, its)))
                .collect();
            let at =
                rule.body.iter().position(|literal| *literal == Literal::Holds((*new).clone()));
            is_later
                && before == after
                && old.relation == entry.relation
                && self.is_general(old)
                && !rule.head.is_computed()
                && rule.head.variables().all(|name| names.contains_key(name))
                && rule.head.renamed(&names).columns == outdated.columns
                && at.is_some_and(|at| self.shape(rule, at, false).is_some())
        });
        pair.filter(|_| rule.body.len() == 3 && rule.when == When::Now && !rule.is_aggregated)
            .map(|(_, new)| new)
    }

    /// Returns the logs whose later entries follow the message of a rule, and replace it at its
    /// addressee.
    fn sent(&self, rule: &'a Clause, at: usize) -> Logs<'a> {
        let is_lasting = |(other, literal): (usize, &Literal)| match literal {
            Literal::Holds(atom) | Literal::Fails(atom) if other != at => {
                self.relations.is_constant(atom)
            }
            Literal::Holds(atom) => {
                self.relations.relation(&atom.relation).is_memory && self.is_prompt(&atom.relation)
            }
            _ => true,
        };
        let message = rule.head.relation.as_str();
        let mut readers = self.rules().filter(|other| {
            other.positive().chain(other.negative()).any(|atom| atom.relation == message)
        });
        let stores = |other: &Clause| {
            other.body.len() == 1
                && self.is_copy(other)
                && self.relations.relation(&other.head.relation).is_memory
                && other.when != When::Async
        };
        let is_stored = self.relations.relation(message).is_memory
            || readers.all(stores)
            || is_planted(self.mutation, Mutation::Forgotten);
        let shape = self.shape(rule, at, true).filter(|_| {
            is_stored && !self.is_ordered && rule.body.iter().enumerate().all(is_lasting)
        });
        let arrives = |twin: &Clause| {
            self.covers[message].iter().any(|log| {
                self.sources(log, &[When::Now, When::Next]).contains(twin.head.relation.as_str())
            })
        };
        let twins = shape
            .iter()
            .flat_map(|shape| self.twins(shape, true))
            .filter(|(twin, _)| arrives(twin));
        twins.flat_map(|(_, atom)| self.feeding(&atom.relation, &[When::Now])).collect()
    }

    /// Returns whether no entry of a relation can be copied, some steps later, from a fact that was
    /// dropped in the meantime.
    fn is_prompt(&self, relation: &str) -> bool {
        let can_lack = |name: &str| {
            self.relations.relation(name).is_memory
                || self.rules().any(|rule| rule.head.relation == name)
        };
        let (mut open, mut seen) = (vec![relation], BTreeSet::from([relation]));
        while let Some(name) = open.pop() {
            for rule in
                self.rules().filter(|rule| rule.head.relation == name && rule.when != When::Async)
            {
                let is_copied = |atom: &&Atom| {
                    can_lack(&atom.relation) && self.stamp(atom) == self.stamp(&rule.head)
                };
                let varying = rule
                    .positive()
                    .chain(rule.negative())
                    .filter(|atom| !self.relations.is_constant(atom));
                let copied: Vec<&str> =
                    rule.positive().filter(is_copied).map(|atom| atom.relation.as_str()).collect();
                if !copied.is_empty() && varying.count() > 1 {
                    return false;
                }
                open.extend(copied.into_iter().filter(|name| seen.insert(name)));
            }
        }
        true
    }

    /// Returns whether an atom matches every fact of its relation.
    fn is_general(&self, atom: &Atom) -> bool {
        let is_open = |column: &Column| matches!(column, Column::Any | Column::Variable(_));
        let names: Vec<&String> = atom.names().collect();
        atom.columns.iter().all(is_open) && BTreeSet::from_iter(&names).len() == names.len()
    }

    /// Returns whether a rule derives a fact with the same stamp from each fact of its only atom,
    /// at every node.
    fn is_copy(&self, rule: &Clause) -> bool {
        matches!(&rule.body[..], [Literal::Holds(atom)] if !rule.is_aggregated && atom.is_anywhere() && self.is_general(atom)
            && self.stamp(atom).is_some() && self.stamp(atom) == self.stamp(&rule.head))
    }

    /// Returns the relations whose facts are all copied to a relation by rules of these kinds, and
    /// the relation itself.
    fn sources(&self, relation: &'a str, kinds: &[When]) -> Logs<'a> {
        let (mut sources, copies) = (
            Logs::from([relation]),
            self.rules().filter(|rule| kinds.contains(&rule.when) && self.is_copy(rule)),
        );
        loop {
            let read = copies
                .clone()
                .filter(|rule| sources.contains(rule.head.relation.as_str()))
                .flat_map(Clause::positive);
            let Some(new) =
                read.map(|atom| atom.relation.as_str()).find(|name| !sources.contains(name))
            else {
                return sources;
            };
            sources.insert(new);
        }
    }

    /// Like [`Self::sources`], but returns only logs.
    fn feeding(&self, relation: &'a str, kinds: &[When]) -> Logs<'a> {
        self.sources(relation, kinds)
            .into_iter()
            .filter(|name| self.relations.relation(name).is_memory)
            .collect()
    }

    /// Iterates over the positive atoms that have a shape, with their rules.
    fn twins(&self, shape: &str, is_sent: bool) -> impl Iterator<Item = (&'a Clause, &'a Atom)> {
        let atoms = self.rules().flat_map(|rule| {
            rule.body.iter().enumerate().map(move |(at, literal)| (rule, at, literal))
        });
        atoms.filter_map(move |(rule, at, literal)| match literal {
            Literal::Holds(atom) if self.shape(rule, at, is_sent).as_deref() == Some(shape) => {
                Some((rule, atom))
            }
            _ => None,
        })
    }

    /// Returns a text for the rest of a rule, if any later fact with the same key fits an atom as
    /// well. Rules that differ only in this atom and in the names of their variables have the same
    /// text. With `is_sent`, the head may have the whole atom, and only its addressee counts.
    fn shape(&self, rule: &Clause, at: usize, is_sent: bool) -> Option<String> {
        let (Literal::Holds(atom) | Literal::Fails(atom)) = &rule.body[at] else { return None };
        let (layout, mut stamp) = (self.layouts.get(atom.relation.as_str())?, self.stamp(atom)?);
        let mut rest = rule.clone();
        if is_sent {
            (rule.when == When::Async && !rule.is_aggregated && self.stamp(&rule.head)? == stamp)
                .then_some(())?;
            rest.head = Atom { relation: String::new(), columns: Vec::new(), ..rest.head };
        } else if rule.is_aggregated
            && let Some(place) = aggregated(rule, &stamp, self.later)
        {
            rest.head.columns[place.version] = Column::Any;
        }
        let version = stamp.pop()?;
        let bound = |literal: &Literal| match comparison(literal)? {
            (new, ">", old) | (old, "<", new) if self.later == ">" && new == *version => Some(old),
            (old, ">", new) | (new, "<", old) if self.later == "<" && new == *version => Some(old),
            _ => None,
        };
        let bounds: Vec<Column> = rule.body.iter().filter(|_| !is_sent).filter_map(bound).collect();
        let columns = stamp.into_iter().cloned().chain(bounds).collect();
        rest.body[at] = Literal::Holds(Atom { relation: String::new(), columns, ..atom.clone() });
        let last = rest.body.remove(at);
        rest.body.retain(|literal| is_sent || bound(literal).is_none());
        rest.body.push(last);
        let mut names = rest.names();
        let mut others = (0..atom.columns.len())
            .filter(|column| !layout.key.contains(column))
            .map(|column| &atom.columns[column]);
        let is_unread = others.all(|column| {
            *column == Column::Any
                || matches!(column, Column::Variable(name) if names.insert(name.clone()))
        });
        (is_unread && !atom.exact).then(|| canonical(&rest.text(self.relations.spelling)))
    }

    /// Returns the items of the program in which logs do not keep replaced entries. `name` returns
    /// an unused name for a relation.
    pub fn lines(&self, items: Vec<Item>, name: &dyn Fn(&str) -> String) -> Vec<Line> {
        let replaced: BTreeMap<&str, &Logs<'_>> = self.replaced().collect();
        let mut lines = Vec::new();
        for item in items {
            let rule = if let ItemKind::Rule(rule) = &item.kind {
                Some(Clause::read(rule, self.relations.spelling))
            } else {
                None
            };
            let log = rule
                .filter(Clause::is_persistence)
                .and_then(|rule| replaced.get_key_value(rule.head.relation.as_str()));
            let Some((&log, &later)) = log else {
                lines.push(Line { item: Some(item), clause: None, is_new: false, note: None });
                continue;
            };
            let entry = self.atom(log, "T", |at| Column::Variable(format!("X{}", at + 1)));
            let head = Atom::here(
                name(&format!("{log}_replaced")),
                self.stamp(&entry).into_iter().flatten().cloned().collect(),
            );
            let is_late = Literal::Test(crate::clause::Test {
                text: format!("Later {} T", self.later),
                names: Vec::new(),
                can_fail: true,
            });
            let names: Vec<String> = later.iter().map(|log| format!("`{log}`")).collect();
            let note = format!(
                "An entry of `{log}` is dropped when {} has a later one for its key.",
                names.join(" or ")
            );
            let keeping = clause(
                entry.clone(),
                When::Next,
                vec![Literal::Holds(entry), Literal::Fails(head.clone())],
            );
            lines.push(Line { item: Some(item), ..Line::new(keeping).noted(note) });
            for other in later {
                let atoms = [(log, "T"), (other, "Later")]
                    .map(|(log, version)| Literal::Holds(self.atom(log, version, |_| Column::Any)));
                lines.push(Line::new(clause(
                    head.clone(),
                    When::Now,
                    [&atoms[..], std::slice::from_ref(&is_late)].concat(),
                )));
            }
        }
        lines
    }

    /// Returns an atom of a relation with variables for its key and its version.
    fn atom(&self, relation: &str, version: &str, other: fn(usize) -> Column) -> Atom {
        let layout = &self.layouts[relation];
        let column = |at: usize| match layout.key.iter().position(|&key| key == at) {
            Some(_) if layout.key.len() == 1 => Column::variable("K"),
            Some(place) => Column::Variable(format!("K{}", place + 1)),
            None if at == layout.version => Column::variable(version),
            None => other(at),
        };
        Atom::here(relation, (0..self.relations.relation(relation).arity).map(column).collect())
    }
}

/// Returns the layout that a rule suggests for one of its relations.
fn seed<'a>(rule: &'a Clause, later: &str) -> Option<(&'a str, Layout)> {
    let compared =
        rule.body.iter().filter_map(comparison).flat_map(|(left, _, right)| [left, right]);
    let best = rule.head.columns.iter().filter_map(|column| best_of(column, later));
    best.chain(compared.filter(|column| rule.head.columns.contains(column))).find_map(|version| {
        let atom = rule.positive().find(|atom| atom.columns.contains(&version))?;
        let is_shared = |column: &Column| {
            rule.is_aggregated || rule.positive().all(|other| other.columns.contains(column))
        };
        let is_key = |column: &&Column| {
            matches!(column, Column::Variable(_))
                && **column != version
                && rule.head.columns.contains(column)
                && is_shared(column)
        };
        Some((
            atom.relation.as_str(),
            layout(atom, &Vec::from_iter(atom.columns.iter().filter(is_key)), &version)?,
        ))
    })
}

/// Returns where an atom has a key and a version, if they are different variables.
fn layout(atom: &Atom, key: &[&Column], version: &Column) -> Option<Layout> {
    let place = |wanted: &Column| {
        atom.columns
            .iter()
            .position(|column| column == wanted && matches!(column, Column::Variable(_)))
    };
    let layout = Layout {
        key: key.iter().map(|column| place(column)).collect::<Option<_>>()?,
        version: place(version)?,
    };
    (BTreeSet::from_iter(layout.key.iter().chain([&layout.version])).len() == key.len() + 1)
        .then_some(layout)
}

/// Returns the variable of a column that is its `max`, or its `min` if smaller versions are later.
fn best_of(column: &Column, later: &str) -> Option<Column> {
    let Column::Computed(text, names) = column else { return None };
    let [name] = &names[..] else { return None };
    (*text == format!("{}<{name}>", if later == ">" { "max" } else { "min" }))
        .then(|| Column::variable(name))
}

/// Returns where the head of a rule has the key of a stamp, and its latest version as an aggregate.
fn aggregated(rule: &Clause, stamp: &[&Column], later: &str) -> Option<Layout> {
    let (version, key) = stamp.split_last()?;
    let columns = rule
        .head
        .columns
        .iter()
        .map(|column| best_of(column, later).unwrap_or_else(|| column.clone()));
    let place = layout(&Atom::here("", columns.collect()), key, version)?;
    best_of(&rule.head.columns[place.version], later).map(|_| place)
}

/// Returns the two variables of an ordering, and `<` or `>` between them. It may allow equal values
/// too.
fn comparison(literal: &Literal) -> Option<(Column, &'static str, Column)> {
    let Literal::Test(test) = literal else { return None };
    let [left, operator, right] = test.text.split(' ').collect::<Vec<_>>()[..] else { return None };
    let operator = [">", "<"]
        .into_iter()
        .find(|&own| operator.strip_suffix('=').unwrap_or(operator) == own)?;
    (test.names == [left, right])
        .then(|| (Column::variable(left), operator, Column::variable(right)))
}

/// Names the variables of a text in the order in which they first occur. A word before `(` is a
/// relation or a function.
fn canonical(text: &str) -> String {
    let (mut names, is_between) =
        (Vec::new(), |c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '?'));
    let renamed = |word: &str| {
        let name = word.trim_end_matches(is_between);
        if !name.starts_with(|c: char| c.is_ascii_uppercase())
            || word.ends_with('(')
            || text.contains('"')
        {
            return word.to_string();
        }
        names.extend((!names.contains(&name.to_string())).then(|| name.to_string()));
        format!(
            "V{}{}",
            names.iter().take_while(|known| *known != name).count(),
            &word[name.len()..]
        )
    };
    text.split_inclusive(is_between).map(renamed).collect()
}
