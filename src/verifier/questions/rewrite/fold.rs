//! Puts the author's text back into an edited [`Draft`](super::Draft).
//!
//! Each written item stands for a *group* of plain ones. A group is *folded* back into that item if
//! the rewrite has left it alone, or has only added guards to the written body. Any other group is
//! printed plain, but with the literals that the author wrote, and so with the names of constants.
//! A constant whose value may have been copied elsewhere is replaced everywhere, because `--const`
//! would change only some of its uses.
//!
//! A folded item hides its helpers, so they cannot be shared with one that is printed plain. And an
//! atom that names or omits columns needs the declaration of its table or message.

use super::draft::{includes_ready_made, unedited_items};
use super::{
    anonymize_singletons, options_like, print_plain, print_tree, relations, relocated_relation,
    retain_items, variables,
};
use dedalus::program::{Program, RulePart};
use dedalus::source::Span;
use itertools::Itertools;
use model::{Model, PlainItem, ResolveOptions, compile};
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Ast, Atom, Declaration, Item, ItemKind, Name, Rule, Time, all_items};
use syntax::lexer::words;
use syntax::load::{SourceInput, load};
use syntax::visit::{change, read};

/// Prints an edited draft of `program` with the author's shorthands and constants.
/// The items of a `protocol` are appended. Unlike its facts, its rules must be the same for all
/// values of the constants.
///
/// If that text has errors, as after an edit that makes the program invalid, it is printed plain.
pub fn print_as_written(
    program: &Program,
    model: &Model,
    mut edited: Vec<Item>,
    protocol: Vec<Item>,
) -> String {
    let mut folding = Folding::new(program, model, &edited, &protocol);
    loop {
        folding.unfold_dependents();
        let text = print_tree(program, folding.tree());
        let Some(rewritten) = reread(program, &text) else { break };

        // Only the plain rules of such a relation name the location of their heads.
        let Some(relation) = relocated_relation(program, &rewritten) else { return text };
        if !folding.unfold(|group| group.edited.iter().any(|item| derives(item, relation))) {
            break;
        }
    }
    edited.extend(protocol);
    inline_constants(model, &mut edited, &model.definitions.names().collect());
    print_plain(program, edited)
}

fn reread(program: &Program, text: &str) -> Option<Program> {
    let loaded = load(&[SourceInput::Text { name: "<rewritten>".into(), text: text.into() }]);
    let mut options = ResolveOptions { limits_inputs: true, ..options_like(program) };
    options.faults.crashes = program.faults.crashes;
    compile(&loaded, &options).program
}

fn derives(item: &Item, relation: &str) -> bool {
    matches!(&item.kind, ItemKind::Rule(rule) if rule.head.name.text == relation)
}

/// What has become of one written item.
struct Group<'a> {
    written: &'a Item,
    edited: Vec<&'a Item>,
    /// The items to print in place of the edited ones, if it is folded.
    folded: Option<Vec<Item>>,
}

struct Folding<'a> {
    program: &'a Program,
    model: &'a Model,
    edited: &'a [Item],
    protocol: &'a [Item],
    /// By the position of the written item.
    groups: BTreeMap<Span, Group<'a>>,
}

impl<'a> Folding<'a> {
    fn new(
        program: &'a Program,
        model: &'a Model,
        edited: &'a [Item],
        protocol: &'a [Item],
    ) -> Self {
        let unedited = unedited_items(program, model).into_iter();
        let mut before = unedited.into_group_map_by(|item| item.syntax.span);
        let mut after = edited.iter().into_group_map_by(|item| item.span);

        let mut groups = BTreeMap::new();
        for written in all_items(&model.parsed) {
            let Some(before) = before.remove(&written.span) else { continue };
            let edited = after.remove(&written.span).unwrap_or_default();
            let folded = fold(model, written, &before, &edited);
            groups.insert(written.span, Group { written, edited, folded });
        }
        Folding { program, model, edited, protocol, groups }
    }

    /// Unfolds the selected groups, and returns whether one of them was folded.
    fn unfold(&mut self, is_selected: impl Fn(&Group<'a>) -> bool) -> bool {
        let mut has_changed = false;
        for group in self.groups.values_mut().filter(|group| is_selected(group)) {
            has_changed |= group.folded.take().is_some();
        }
        has_changed
    }

    /// Unfolds the groups that share a helper with a plain item, or that need an unfolded
    /// declaration.
    fn unfold_dependents(&mut self) {
        let program = self.program;
        loop {
            let plain = self.plain_items();
            let mut exposed = BTreeSet::from_iter(plain.flat_map(relations));
            exposed.retain(|name| {
                program.relation_named(name).is_some_and(|id| program.is_helper(id))
            });

            let unfolded = self.groups.values().filter(|group| group.folded.is_none());
            let undeclared =
                BTreeSet::from_iter(unfolded.filter_map(|group| declared_relation(group.written)));
            let needs_declaration = |atom: &Atom| {
                let arity =
                    program.relation_named(&atom.name.text).map(|id| program.relation(id).arity);
                undeclared.contains(&atom.name.text) && arity != Some(atom.arguments.len())
            };

            if !self.unfold(|group| {
                group.edited.iter().any(|item| !relations(item).is_disjoint(&exposed))
                    || atoms(group.written).into_iter().any(needs_declaration)
            }) {
                return;
            }
        }
    }

    /// Iterates over the items that are not folded.
    fn plain_items(&self) -> impl Iterator<Item = &'a Item> {
        let is_folded =
            |item: &Item| self.groups.get(&item.span).is_some_and(|group| group.folded.is_some());
        self.edited.iter().filter(move |item| !is_folded(item)).chain(self.protocol)
    }

    /// Returns what the facts of the protocol may have taken from constants, as text. Their steps
    /// are computed from those of the author's events.
    fn values_in_protocol(&self) -> Vec<String> {
        let facts = self.protocol.iter().filter(|item| matches!(item.kind, ItemKind::Fact(_)));
        let mut texts = Vec::from_iter(facts.clone().flat_map(texts_of_parts));
        if facts.flat_map(atoms).any(|atom| atom.time.is_some()) {
            let values = self.model.definitions.values();
            read::parts(all_items(&self.model.parsed), |part| {
                if let read::Part::Time(Time::Named(step)) = part {
                    texts.extend(values.get(step).map(ToString::to_string));
                }
            });
        }
        texts
    }

    /// Returns the constants whose values occur in the protocol, or in the parts of `items` that
    /// the author has not written, unless no rule or fact uses them.
    fn copied_constants(&self, items: &[Item]) -> BTreeSet<&'a str> {
        let by_span =
            BTreeMap::from_iter(all_items(&self.model.parsed).map(|item| (item.span, item)));
        let mut added = self.values_in_protocol();
        for item in items {
            let written =
                by_span.get(&item.span).map(|&written| texts_of_parts(written)).unwrap_or_default();
            added.extend(texts_of_parts(item).into_iter().filter(|part| !written.contains(part)));
        }
        let added = BTreeSet::from_iter(added.iter().flat_map(|part| words(part)));
        let own =
            all_items(&self.model.parsed).filter(|item| !self.model.is_ready_made(item.span.file));
        let written = own.flat_map(texts_of_parts).join(" ");
        let written = BTreeSet::from_iter(words(&written));

        let values = self.model.definitions.values();
        let is_copied = |name: &&str| {
            values
                .get(*name)
                .is_none_or(|value| words(&value.to_string()).all(|word| added.contains(word)))
        };
        // The aliases of a constant have the same value, and go with it.
        let used = Vec::from_iter(written.iter().filter_map(|&name| values.get(name)));
        let is_used = |name: &&str| values.get(*name).is_none_or(|value| used.contains(&value));
        self.model.definitions.names().filter(is_used).filter(is_copied).collect()
    }

    /// Returns whether a plain fact names a node of a role. Further nodes would lack such a fact.
    fn has_facts_for_members(&self) -> bool {
        let members =
            Vec::from_iter(self.model.definitions.roles.iter().flat_map(|role| &role.nodes));
        let plain = self.plain_items();
        let mut names_member = false;
        read::parts(plain.filter(|item| matches!(item.kind, ItemKind::Fact(_))), |part| {
            if let read::Part::Term(term, _) = part {
                names_member |= members.iter().any(|&member| term.symbol() == Some(member));
            }
        });
        names_member
    }

    fn tree(&self) -> Ast {
        let mut items = Vec::new();
        let mut printed = BTreeSet::new();
        for item in self.edited {
            let group = self.groups.get(&item.span);
            if let Some(folded) = group.and_then(|group| group.folded.as_ref()) {
                if printed.insert(item.span) {
                    items.extend_from_slice(folded);
                }
                continue;
            }

            let mut plain = item.clone();
            if let (Some(group), ItemKind::Rule(rule)) = (group, &mut plain.kind) {
                restore_constants(self.model, group.written, rule);
            }
            anonymize_singletons(self.program, &mut plain);
            items.push(plain);
        }

        // A fact with a body may stand for nothing in this instance, but not in others.
        let with_body =
            all_items(&self.model.parsed).filter(|item| item.fact_with_body().is_some());
        let without_facts = with_body.filter(|item| !self.groups.contains_key(&item.span));
        items.extend(without_facts.map(|item| Item::new(item.kind.clone(), item.span)));

        let mut inlined = self.copied_constants(&items);
        for item in self.protocol {
            let mut plain = item.clone();
            anonymize_singletons(self.program, &mut plain);
            items.push(plain);
        }
        if self.has_facts_for_members() {
            let sizes = self.model.definitions.sizes.iter();
            inlined.extend(
                sizes.flat_map(|size| size.aliases.iter().chain([&size.name])).map(String::as_str),
            );
        }
        inline_constants(self.model, &mut items, &inlined);

        let own = self.model.sources.files().filter(|&(file, _)| !self.model.is_ready_made(file));
        let closing_comments =
            own.flat_map(|(file, _)| self.model.parsed[file].closing_comments.clone()).collect();
        Ast { items, closing_comments }
    }
}

/// Returns what the author would write for the `edited` items, which were `before` at first.
fn fold(
    model: &Model,
    written: &Item,
    before: &[PlainItem],
    edited: &[&Item],
) -> Option<Vec<Item>> {
    if let ItemKind::Declaration(Declaration::Keep(names)) = &written.kind {
        return Some(fold_keep(names, before, edited));
    }
    if before.len() != edited.len() {
        return None;
    }

    let pairs = before.iter().zip(edited);
    let changed = pairs.filter(|(old, new)| text(&old.syntax.kind) != text(&new.kind));
    let kinds = match (changed.at_most_one().ok()?, &written.kind) {
        (Some((old, new)), _) => vec![with_guards(written, old, new)?],
        (None, ItemKind::Include(_)) => {
            let own = all_items(&model.parsed).filter(|item| !model.is_ready_made(item.span.file));
            own.filter(|item| includes_ready_made(item)).map(|item| item.kind.clone()).collect()
        }
        // The draft has the values that count.
        (None, ItemKind::Declaration(Declaration::Const(_))) => return None,
        (None, kind) => vec![kind.clone()],
    };

    // The first item of a group has its comments.
    let mut items = Vec::from_iter(kinds.into_iter().map(|kind| Item::new(kind, written.span)));
    items[0] = Item { kind: items[0].kind.clone(), ..edited[0].clone() };
    Some(items)
}

/// Replaces the unchanged rules of a `keep` by one such declaration, in the place of the first.
fn fold_keep(names: &[Name], before: &[PlainItem], edited: &[&Item]) -> Vec<Item> {
    let mut items: Vec<Item> = Vec::new();
    let mut kept = Vec::new();
    let mut first_kept = None;
    for &item in edited {
        let Some(position) =
            before.iter().position(|old| text(&old.syntax.kind) == text(&item.kind))
        else {
            items.push(item.clone());
            continue;
        };
        if kept.is_empty() {
            first_kept = Some(items.len());
            items.push(item.clone());
        }
        kept.push(names[position].clone());
    }

    if let Some(first) = first_kept {
        items[first].kind = ItemKind::Declaration(Declaration::Keep(kept));
    }
    items
}

/// Replaces some constants by their values, and removes their declarations.
fn inline_constants(model: &Model, items: &mut Vec<Item>, names: &BTreeSet<&str>) {
    // A ready-made file still reads the constants that it declares.
    let ready_made = all_items(&model.parsed).filter(|item| model.is_ready_made(item.span.file));
    let ready_made = ready_made.map(|item| text(&item.kind)).join(" ");
    let is_included = items.iter().any(includes_ready_made);
    let is_obsolete =
        |name: &str| names.contains(name) && !(is_included && words(&ready_made).contains(&name));

    retain_items(items, |item| {
        let ItemKind::Declaration(Declaration::Const(constants)) = &mut item.kind else {
            return true;
        };
        constants.retain(|(name, _)| !is_obsolete(&name.text));
        !constants.is_empty()
    });
    change::parts(items, |part| {
        let name = match &part {
            change::Part::Term(term, _) => term.symbol(),
            change::Part::Time(Time::Named(name)) => Some(name.as_str()),
            _ => None,
        };
        if name.is_some_and(|name| names.contains(name)) {
            model.definitions.replace(part);
        }
    });
}

/// Returns the head and the literals of a rule, or a fact, as text.
fn texts_of_parts(item: &Item) -> Vec<String> {
    match &item.kind {
        ItemKind::Rule(rule) => {
            rule.body.iter().map(ToString::to_string).chain([rule.head.to_string()]).collect()
        }
        ItemKind::Fact(fact) => vec![fact.atom.to_string()],
        ItemKind::Declaration(_) | ItemKind::Include(_) => Vec::new(),
    }
}

/// If `old` has the body of a written rule, and `new` only adds literals to that, returns the
/// written rule with these literals.
fn with_guards(written: &Item, old: &PlainItem, new: &Item) -> Option<ItemKind> {
    let has_written_body = old.origin.part == RulePart::Body;
    let (ItemKind::Rule(rule), ItemKind::Rule(old), ItemKind::Rule(new)) =
        (&written.kind, &old.syntax.kind, &new.kind)
    else {
        return None;
    };
    let mut unguarded = new.clone();
    let guards = unguarded.body.split_off(old.body.len().min(new.body.len()));
    if !has_written_body || unguarded.to_string() != old.to_string() {
        return None;
    }

    let mut guarded = rule.clone();
    guarded.body.extend(guards);
    let guarded = Item::new(ItemKind::Rule(guarded), written.span);
    // A guard may need a variable that only the plain rule has.
    (variables(&guarded) == variables(written)).then_some(guarded.kind)
}

/// Replaces the literals that a plain rule shares with a written one, apart from the names of
/// constants.
fn restore_constants(model: &Model, written: &Item, plain: &mut Rule) {
    let mut with_values = written.clone();
    change::parts([&mut with_values], |part| model.definitions.replace(part));
    let (ItemKind::Rule(named), ItemKind::Rule(valued)) = (&written.kind, &with_values.kind) else {
        return;
    };

    let mut literals = Vec::from_iter(valued.body.iter().zip(&named.body));
    for literal in &mut plain.body {
        if let Some(position) =
            literals.iter().position(|(it, _)| it.to_string() == literal.to_string())
        {
            literal.kind = literals.remove(position).1.kind.clone();
        }
    }
}

/// Returns the relation to whose columns an item gives names.
fn declared_relation(item: &Item) -> Option<&String> {
    match &item.kind {
        ItemKind::Declaration(Declaration::Table(table)) => Some(&table.name.text),
        ItemKind::Declaration(Declaration::Message(name, _)) => Some(&name.text),
        _ => None,
    }
}

fn atoms(item: &Item) -> Vec<&Atom> {
    match &item.kind {
        ItemKind::Fact(fact) => vec![&fact.atom],
        _ => item.atoms(),
    }
}

/// Returns an item as text, which has neither its positions nor its comments.
fn text(item: &ItemKind) -> String {
    match item {
        ItemKind::Rule(rule) => rule.to_string(),
        ItemKind::Fact(fact) => format!("{} {}", fact.maybe, fact.atom),
        ItemKind::Declaration(declaration) => declaration.to_string(),
        ItemKind::Include(name) => name.value.clone(),
    }
}
