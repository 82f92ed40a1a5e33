//! Writes a program in which logs lose entries.
//!
//! The author's rules, names, comments and order stay. Each new or changed rule has a comment that
//! says when facts go.

use crate::clause::{Atom, Clause, Column, Literal, When, unused};
use crate::relations::Relations;
use crate::select::{Acknowledged, Part, Plan};
use crate::uses::{Mutation, Use};
use dedalus::mutation::is_planted;
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{Comment, Declaration, Item, ItemKind, Spacing};
use dedalus::syntax::parser;
use std::collections::{BTreeMap, BTreeSet};
use watershed::rewrite::comments;

/// An item of the new program.
#[derive(Debug, Clone)]
pub struct Line {
    /// The item of the program before, or an empty item for a new rule.
    pub item: Option<Item>,
    /// The rule, if the item is one.
    pub clause: Option<Clause>,
    /// Whether the rule is new or changed.
    pub is_new: bool,
    /// What is said about the rule.
    pub note: Option<String>,
}

impl Line {
    /// Creates a new rule.
    pub fn new(clause: Clause) -> Self {
        Line { item: None, clause: Some(clause), is_new: true, note: None }
    }

    /// Adds a comment before the rule.
    pub fn noted(self, note: impl Into<String>) -> Self {
        Line { note: Some(note.into()), ..self }
    }
}

/// Creates a rule.
pub fn clause(head: Atom, when: When, body: Vec<Literal>) -> Clause {
    Clause { head, when, body, is_aggregated: false }
}

/// Applies plans to a program.
pub struct Rewrite<'a> {
    relations: &'a Relations,
    plan: &'a Plan,
    mutation: Option<Mutation>,
    name: &'a dyn Fn(&str, Part) -> String,
    /// The message relations that travel under another name.
    renamed: BTreeSet<&'a str>,
}

impl<'a> Rewrite<'a> {
    /// Prepares a rewrite. `name` returns the name of a relation that belongs to another one.
    pub fn new(
        relations: &'a Relations,
        plan: &'a Plan,
        mutation: Option<Mutation>,
        name: &'a dyn Fn(&str, Part) -> String,
    ) -> Self {
        let is_renamed = |(index, clause): &(usize, &Clause)| {
            clause.when == When::Async
                && (plan.acknowledged.contains_key(index)
                    || plan.guarded.contains(&clause.head.relation))
        };
        let clauses =
            relations.rules.iter().map(|rule| &rule.clause).enumerate().filter(is_renamed);
        let renamed = clauses.map(|(_, clause)| clause.head.relation.as_str()).collect();
        Rewrite { relations, plan, mutation, name, renamed }
    }

    /// Returns the items of the new program.
    pub fn lines(&self, items: Vec<Item>) -> Vec<Line> {
        let mut lines: Vec<Line> = Vec::new();
        let mut comments: Vec<Comment> = Vec::new();
        let mut last_of_channel: BTreeMap<&str, usize> = BTreeMap::new();
        for (index, rule) in self.relations.rules.iter().enumerate() {
            if rule.clause.when == When::Async
                && self.renamed.contains(rule.clause.head.relation.as_str())
            {
                last_of_channel.insert(&rule.clause.head.relation, index);
            }
        }
        for mut item in items {
            comments.append(&mut item.leading);
            item.leading = std::mem::take(&mut comments);
            let rule = match &item.kind {
                ItemKind::Rule(rule) => Clause::read(rule, self.relations.spelling),
                ItemKind::Declaration(Declaration::Seal(left, right))
                    if self.loses(left) || self.loses(right) =>
                {
                    // The seal is still true of what the program takes in, but its relations lose
                    // facts now.
                    let text = format!("// {};", Declaration::Seal(left.clone(), right.clone()));
                    comments.append(&mut item.leading);
                    comments.push(Comment { text, spacing: Spacing::NewLine, span: item.span });
                    continue;
                }
                _ => {
                    lines.push(Line { item: Some(item), clause: None, is_new: false, note: None });
                    continue;
                }
            };
            let index = self.relations.rules.iter().position(|known| known.clause == rule);
            let mut new = self.rule(index, rule);
            match new.first_mut() {
                Some(first) => first.item = Some(item),
                None => comments.append(&mut item.leading),
            }
            lines.append(&mut new);
            if let Some((&channel, _)) =
                last_of_channel.iter().find(|(_, last)| Some(**last) == index)
            {
                lines.extend(self.receipts(channel));
            }
        }
        lines
    }

    fn refuses(&self, log: &str) -> bool {
        let returns = is_planted(self.mutation, Mutation::Returns)
            || is_planted(self.mutation, Mutation::Key);
        self.plan.guarded.contains(log) && !returns
    }

    fn loses(&self, atom: &dedalus::syntax::ast::Atom) -> bool {
        self.plan.freed.contains_key(&atom.name.text)
    }

    /// Returns what replaces a rule.
    fn rule(&self, index: Option<usize>, mut rule: Clause) -> Vec<Line> {
        let head = rule.head.relation.clone();
        let carrier = self.relations.relation(&head).carrier;
        if let (Some(uses), true) =
            (self.plan.freed.get(&head), carrier.is_some() && carrier == index)
        {
            let mut lines = self.persistence(rule, uses);
            if self.plan.guarded.contains(&head) {
                lines.extend(self.memory_of_identifiers(&head));
            }
            return lines;
        }
        let mut is_new = false;
        if rule.when == When::Async && self.renamed.contains(head.as_str()) {
            rule = self.sent(index, rule);
            is_new = true;
        } else if self.refuses(&head) {
            let seen = self.seen(&head, &rule.head.columns);
            rule.body.push(Literal::Fails(Atom { location: rule.here().cloned(), ..seen }));
            is_new = true;
        }
        vec![Line { item: None, clause: Some(rule), is_new, note: None }]
    }

    fn seen(&self, log: &str, columns: &[Column]) -> Atom {
        let key = self.relations.relation(log).key();
        Atom::here(
            (self.name)(log, Part::Seen),
            key.iter().map(|&at| columns[at].clone()).collect(),
        )
    }

    /// Returns the rules that carry the entries of a log on while they are needed.
    fn persistence(&self, mut rule: Clause, uses: &[Use]) -> Vec<Line> {
        let log = rule.head.relation.clone();
        // `keep` numbers the columns. The names of the first use say more.
        let is_numbered =
            |column: &Column| matches!(column, Column::Variable(name) if name.starts_with('X'));
        if let Some(one) = uses.first().filter(|one| one.entry.is_general())
            && rule.head.columns.iter().all(is_numbered)
            && !rule.head.location.iter().any(|location| one.entry.columns.contains(location))
        {
            rule.head.columns.clone_from(&one.entry.columns);
            rule.body = vec![Literal::Holds(rule.head.clone())];
        }
        let note = self.when_dropped(&log, uses);
        let is_short = |one: &&Use| {
            let names: BTreeSet<&String> = one.entry.variables().collect();
            one.entry.is_general()
                && one.entry.is_anywhere()
                && one
                    .rest
                    .iter()
                    .all(|literal| matches!(literal, Literal::Fails(atom) if !atom.is_computed()))
                && one.rest.iter().flat_map(Literal::variables).all(|name| names.contains(name))
        };
        match uses {
            [] => Vec::new(),
            [only] if is_short(&only) => {
                let names: BTreeMap<&String, &Column> =
                    only.entry.variables().zip(&rule.head.columns).collect();
                let here = rule.here().cloned();
                let ends = only.rest.iter().filter_map(|end| match end {
                    Literal::Fails(atom) => Some(Literal::Fails(Atom {
                        location: here.clone(),
                        ..atom.renamed(&names)
                    })),
                    _ => None,
                });
                rule.body.extend(ends);
                vec![Line::new(rule).noted(note)]
            }
            uses => {
                let needed = (self.name)(&log, Part::Needed);
                let of_use = |one: &Use| {
                    let body = std::iter::once(Literal::Holds(one.entry.clone()))
                        .chain(one.rest.iter().cloned());
                    Line::new(clause(one.entry.named(&needed), When::Now, body.collect()))
                };
                let mut lines: Vec<Line> = uses.iter().map(of_use).collect();
                rule.body.push(Literal::Holds(rule.head.named(needed)));
                lines.push(Line::new(rule));
                lines[0].note = Some(note);
                lines
            }
        }
    }

    /// Returns a sentence that says when entries of a log go.
    fn when_dropped(&self, log: &str, uses: &[Use]) -> String {
        let acked: BTreeMap<String, &str> = self
            .renamed
            .iter()
            .map(|&channel| ((self.name)(channel, Part::Acked), channel))
            .collect();
        let seen: BTreeMap<String, &String> =
            self.plan.freed.keys().map(|log| ((self.name)(log, Part::Seen), log)).collect();
        let mut ends: Vec<String> = Vec::new();
        for one in uses {
            let ending = one.rest.iter().filter_map(|literal| match literal {
                Literal::Fails(atom) => Some(&atom.relation),
                _ => None,
            });
            let ending: Vec<String> = ending
                .filter(|name| {
                    !self.relations.all.get(*name).is_some_and(|relation| relation.is_constant)
                })
                .map(|name| match (acked.get(name), seen.get(name)) {
                    (Some(channel), _) => format!("`{channel}` is acknowledged"),
                    (_, Some(log)) => format!("its entry of `{log}` is gone"),
                    _ => format!("`{name}` holds for it"),
                })
                .collect();
            let ending = ending.join(" or ");
            if !ending.is_empty() && !ends.contains(&ending) {
                ends.push(ending);
            }
        }
        format!("An entry of `{log}` is dropped when {}.", ends.join(", and "))
    }

    /// Returns the rules that remember the identifiers of the entries that a log has had.
    fn memory_of_identifiers(&self, log: &str) -> Vec<Line> {
        let relation = self.relations.relation(log);
        let key = relation.key();
        let columns: Vec<Column> =
            (1..=relation.arity).map(|at| Column::Variable(format!("X{at}"))).collect();
        let seen = self.seen(log, &columns);
        let entry = (0..relation.arity)
            .map(|at| if key.contains(&at) { columns[at].clone() } else { Column::Any });
        let entry = Atom::here(log, entry.collect());
        let first = clause(seen.clone(), When::Next, vec![Literal::Holds(entry)]);
        let on = clause(seen.clone(), When::Next, vec![Literal::Holds(seen)]);
        let note = format!("What was in `{log}` does not come back.");
        vec![Line::new(first).noted(note), Line::new(on)]
    }

    /// Returns an async rule whose messages name their sender, and that stops sending when they are
    /// acknowledged.
    fn sent(&self, index: Option<usize>, mut rule: Clause) -> Clause {
        let sender = match rule.here() {
            Some(here) if *here != Column::Any => here.clone(),
            _ => Column::Variable(unused("S", &rule.names())),
        };
        for literal in &mut rule.body {
            if let Literal::Holds(atom) | Literal::Fails(atom) = literal
                && !self.relations.relation(&atom.relation).is_builtin
            {
                atom.location = Some(sender.clone());
            }
        }
        if let Some(acked) = index.and_then(|index| self.plan.acknowledged.get(&index)) {
            rule.body.push(Literal::Fails(Atom {
                location: Some(sender.clone()),
                ..acked.atom.clone()
            }));
        }
        rule.head.relation = (self.name)(&rule.head.relation, Part::From);
        rule.head.columns.insert(0, sender);
        rule
    }

    /// Returns the rules that receive the messages of a channel and acknowledge them.
    fn receipts(&self, channel: &str) -> Vec<Line> {
        let senders = self.relations.rules.iter().enumerate();
        let senders = senders.filter(|(_, rule)| {
            rule.clause.when == When::Async && rule.clause.head.relation == channel
        });
        let senders: Vec<(usize, &Clause)> =
            senders.map(|(index, rule)| (index, &rule.clause)).collect();
        let columns = match senders.first() {
            Some((_, first)) if first.head.is_general() => first.head.columns.clone(),
            _ => (1..=self.relations.relation(channel).arity)
                .map(|at| Column::Variable(format!("X{at}")))
                .collect(),
        };
        let names: BTreeSet<String> = columns.iter().flat_map(Column::variables).cloned().collect();
        let [sender, receiver] = ["S", "R"].map(|wish| Column::Variable(unused(wish, &names)));
        let with = |first: &Column| {
            std::iter::once(first.clone()).chain(columns.clone()).collect::<Vec<Column>>()
        };
        let part = |part: Part| (self.name)(channel, part);
        let from = Atom::here(part(Part::From), with(&Column::Any));
        let mut received =
            clause(Atom::here(channel, columns.clone()), When::Now, vec![Literal::Holds(from)]);
        if self.refuses(channel) {
            received.body.push(Literal::Fails(self.seen(channel, &columns)));
        }
        let acknowledged: Vec<(&Clause, &Acknowledged)> = (senders.iter())
            .filter_map(|(index, clause)| Some((*clause, self.plan.acknowledged.get(index)?)))
            .collect();
        let mut lines = vec![Line::new(received)];
        if acknowledged.is_empty() {
            return lines;
        }
        lines[0].note = Some(format!(
            "The receiver answers each copy of `{channel}`. The sender then stops sending it."
        ));
        let from = Atom {
            location: Some(receiver.clone()),
            ..Atom::here(part(Part::From), with(&sender))
        };
        let ack = Atom { location: Some(sender), ..Atom::here(part(Part::Ack), with(&receiver)) };
        lines.push(Line::new(clause(ack, When::Async, vec![Literal::Holds(from)])));
        let ack = Atom::here(part(Part::Ack), with(&receiver));
        if let [(rule, Acknowledged { atom, is_by_key: true })] = acknowledged[..] {
            // Only the identifier is stored, and forever. Its columns have the order of the key.
            let place = |key: &Column| rule.head.columns.iter().position(|sent| sent == key);
            let places: Vec<usize> = atom.columns[1..].iter().filter_map(place).collect();
            let stored = std::iter::once(receiver.clone())
                .chain(places.iter().map(|&at| columns[at].clone()));
            let acked = Atom::here(atom.relation.clone(), stored.collect());
            let sent = (0..columns.len())
                .map(|at| if places.contains(&at) { columns[at].clone() } else { Column::Any });
            let ack =
                Atom { columns: std::iter::once(receiver.clone()).chain(sent).collect(), ..ack };
            lines.push(Line::new(clause(acked.clone(), When::Now, vec![Literal::Holds(ack)])));
            lines.push(Line::new(clause(acked.clone(), When::Next, vec![Literal::Holds(acked)])));
            return lines;
        }
        let acked = Atom::here(part(Part::Acked), with(&receiver));
        lines.push(Line::new(clause(acked, When::Now, vec![Literal::Holds(ack)])));
        for (rule, acked) in acknowledged {
            let location = rule.here().filter(|here| **here != Column::Any).cloned();
            let acked = Atom { location, ..acked.atom.clone() };
            let body =
                std::iter::once(Literal::Holds(acked.clone())).chain(rule.body.iter().cloned());
            lines.push(Line::new(clause(acked, When::Next, body.collect())));
        }
        lines
    }
}

/// Returns the items of a program from its lines.
pub fn items(lines: Vec<Line>, relations: &Relations) -> Vec<Item> {
    lines.into_iter().map(|line| item(line, relations)).collect()
}

fn item(line: Line, relations: &Relations) -> Item {
    let Line { item, clause, is_new, note } = line;
    let (Some(clause), true) = (clause, is_new || item.is_none()) else {
        return item
            .unwrap_or_else(|| unreachable!("internal error: a line without a rule has an item"));
    };
    let text = clause.text(relations.spelling);
    let mut sources = SourceMap::new();
    let file = sources.add("<reclaimed>", text.clone());
    let (tree, findings) = parser::parse(&sources, file);
    let Some(mut new) = tree.items.into_iter().next().filter(|_| findings.is_empty()) else {
        panic!("internal error: a generated rule has a mistake: {text}");
    };
    if let Some(old) = item {
        new.leading = old.leading;
        if let ItemKind::Rule(rule) = old.kind {
            let inner = rule
                .body
                .into_iter()
                .flat_map(|literal| literal.leading)
                .chain(rule.closing_comments);
            new.leading
                .extend(inner.map(|comment| Comment { spacing: Spacing::NewLine, ..comment }));
        }
        (new.trailing, new.spaced) = (old.trailing, old.spaced);
    }
    new.leading.extend(note.into_iter().flat_map(|note| comments(&note)));
    new
}
