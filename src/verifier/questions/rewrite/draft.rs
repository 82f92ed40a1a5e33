//! The items from which a rewrite starts.

use super::locations::{locate_heads, spell_out_self};
use super::names::is_node_fact;
use super::{NOWHERE, relations, retain_items, retain_with_comments};
use dedalus::program::{HelperKind, Program, RuleId};
use itertools::Itertools;
use model::{Model, PlainItem, Promises};
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Comment, Declaration, Item, ItemKind, Name, Term, TermKind, Time, all_items};
use syntax::ready_made;

/// A program as one file without shorthands, with the author's comments.
#[derive(Debug, Clone)]
pub struct Draft {
    /// Each has the position of the written item that it comes from. A rewrite must leave that to
    /// the items that replace it.
    pub items: Vec<Item>,
    /// For each rule among the items, in order, its number in the program. `None` for an observer
    /// rule, and for one that normalization has removed.
    pub rule_ids: Vec<Option<RuleId>>,
}

impl Draft {
    /// Returns the items of all files in order, without repeated rules. If the text does not
    /// declare the network or the outputs that `program` has, new declarations come first.
    pub fn new(program: &Program, model: &Model) -> Draft {
        let all = unedited_items(program, model);
        let network = network_declaration(program);
        let outputs = output_declaration(program);
        let networks =
            all.iter().map(|item| &item.syntax).filter(|item| declares_nodes(program, item));
        let replaces_network = !is_declared_by(&network, networks);
        let declared_outputs =
            all.iter().map(|item| &item.syntax).filter(|item| declares_outputs(item));
        let replaces_outputs = !is_declared_by(&outputs, declared_outputs);

        let lowered = BTreeSet::from_iter(program.rules.iter().filter_map(|rule| rule.origin.item));
        let mut kept = without(all, |item| match &item.syntax.kind {
            // These help to prove things about the states and messages of the original.
            ItemKind::Declaration(
                Declaration::Hint(_) | Declaration::FinalHint(_) | Declaration::Rank(..),
            ) => true,
            ItemKind::Rule(rule) => {
                // Observer rules, and persistence rules that became static facts, are absent too.
                let relation =
                    program.relation_named(&rule.head.name.text).map(|id| program.relation(id));
                item.origin.item.is_some_and(|index| !lowered.contains(&index))
                    && relation.is_some_and(|relation| !relation.observer && !relation.normalised)
            }
            _ if declares_nodes(program, &item.syntax) => replaces_network,
            _ => declares_outputs(&item.syntax) && replaces_outputs,
        });
        if !program.premises.hints.is_empty() || !program.premises.ranks.is_empty() {
            drop_spare_observers(program, &mut kept);
        }

        let numbered = (0..).map(RuleId).zip(program.visible_rules());
        let ids =
            BTreeMap::from_iter(numbered.filter_map(|(id, rule)| Some((rule.origin.item?, id))));
        let rules = kept.iter().filter(|item| matches!(item.syntax.kind, ItemKind::Rule(_)));
        let rule_ids = rules.map(|item| ids.get(&item.origin.item?).copied()).collect();

        let mut added = Vec::from_iter(replaces_network.then_some(network));
        // Declaring outputs would add the goal of confluence to a program that has only properties.
        if replaces_outputs && program.asks_for_confluence() && !program.outputs.is_empty() {
            added.push(outputs);
        }
        let mut items = with_declarations(added, kept);
        for item in &mut items {
            if replaces_outputs && let ItemKind::Declaration(declaration) = &mut item.kind {
                declaration.drop_unstated_outputs();
            }
            // The expectations for `watershed test` describe the original program.
            drop_expectations(&mut item.leading);
        }
        Draft { items, rule_ids }
    }
}

/// Returns the items that the written ones stand for, with the author's comments. Includes and
/// `const` declarations are missing.
pub fn plain_items(program: &Program, model: &Model, promises: Promises) -> Vec<Item> {
    let is_resolved = |item: &PlainItem| {
        matches!(
            item.syntax.kind,
            ItemKind::Include(_) | ItemKind::Declaration(Declaration::Const(_))
        )
    };
    let items = without(commented_items(program, model, promises), is_resolved);
    items.into_iter().map(|item| item.syntax).collect()
}

/// Returns what the written items stand for in a draft, unless it leaves them out. The items of the
/// ready-made files take the place of the first include that names one.
pub(super) fn unedited_items(program: &Program, model: &Model) -> Vec<PlainItem> {
    let (mut ready_made, mut items): (Vec<_>, Vec<_>) =
        commented_items(program, model, Promises::Declared)
            .into_iter()
            .partition(|item| model.is_ready_made(item.syntax.span.file));
    ready_made
        .retain(|item| !matches!(item.syntax.kind, ItemKind::Declaration(Declaration::Const(_))));
    if let Some(position) = items.iter().position(|item| includes_ready_made(&item.syntax)) {
        let span = items[position].syntax.span;
        for item in &mut ready_made {
            item.syntax = Item::new(item.syntax.kind.clone(), span);
        }
        items.splice(position + 1..=position, ready_made);
    }

    define_each_constant_once(model, &mut items);
    let mut items = without(items, |item| match &item.syntax.kind {
        ItemKind::Declaration(Declaration::Const(constants)) => constants.is_empty(),
        // Only lemmas about states read this view, and a draft has none.
        ItemKind::Rule(rule) => {
            let head = program.relation_named(&rule.head.name.text);
            head.and_then(|id| program.helper_kind(id)) == Some(HelperKind::OnceMemory)
        }
        kind => matches!(kind, ItemKind::Include(_)),
    });
    for item in &mut items {
        // A rewrite may copy a column into the rule of another node, where `self` would mean that
        // node.
        spell_out_self(&mut item.syntax);
        locate_heads(program, std::slice::from_mut(&mut item.syntax));
    }
    items
}

/// Returns whether an item includes a ready-made property.
pub(super) fn includes_ready_made(item: &Item) -> bool {
    matches!(&item.kind, ItemKind::Include(name) if ready_made::text(&name.value).is_some())
}

/// Like [`plain_items`], but keeps the includes and the `const` declarations.
fn commented_items(program: &Program, model: &Model, promises: Promises) -> Vec<PlainItem> {
    let mut groups =
        model.plain_items(program, promises).into_iter().into_group_map_by(|item| item.syntax.span);
    let mut items = Vec::new();
    let mut comments = Vec::new();
    for written in all_items(&model.parsed) {
        let mut group = groups.remove(&written.span).unwrap_or_default();
        if let ItemKind::Include(_) | ItemKind::Declaration(Declaration::Const(_)) = written.kind {
            group = vec![Item::new(written.kind.clone(), written.span).into()];
        }

        comments.extend_from_slice(&written.leading);
        if let Some(first) = group.first_mut() {
            first.syntax.leading = std::mem::take(&mut comments);
            first.syntax.trailing.clone_from(&written.trailing);
            first.syntax.follows_empty_line = written.follows_empty_line;
        }
        copy_comments_in_body(written, &mut group);
        items.extend(group);
    }
    assert!(groups.is_empty(), "internal error: an item that no written one stands for");
    items
}

/// Gives the comments between the literals of a written rule to the first copy of each literal.
fn copy_comments_in_body(written: &Item, group: &mut [PlainItem]) {
    let ItemKind::Rule(written) = &written.kind else { return };
    let mut unplaced = Vec::from_iter(&written.body);
    let mut closing_comments = written.closing_comments.clone();
    for item in group {
        let ItemKind::Rule(rule) = &mut item.syntax.kind else { continue };
        rule.closing_comments = std::mem::take(&mut closing_comments);
        for literal in &mut rule.body {
            if let Some(position) = unplaced.iter().position(|it| it.span == literal.span) {
                literal.leading.clone_from(&unplaced.remove(position).leading);
            }
        }
    }
}

/// Leaves only the first definition of each constant, with the value that counts. Another file or
/// the command line may have given that.
fn define_each_constant_once(model: &Model, items: &mut Vec<PlainItem>) {
    let value_of = |term: &TermKind| {
        let mut value = term.clone();
        model.definitions.replace_term(&mut value);
        value
    };

    let mut defined = BTreeSet::new();
    for item in &mut *items {
        let ItemKind::Declaration(Declaration::Const(constants)) = &mut item.syntax.kind else {
            continue;
        };
        constants.retain(|(name, _)| defined.insert(name.text.clone()));
        for (name, expr) in constants {
            let value = value_of(&name.text.clone().into());
            if model.definitions.evaluate(expr).as_ref() != Some(&value) {
                *expr = value.expr(expr.span);
            }
        }
    }

    // The command line can also set a constant of a ready-made file.
    let options = model.definitions.overrides.iter().filter_map(|option| option.split_once('='));
    for (name, _) in options.filter(|(name, _)| !defined.contains(*name)) {
        let value = value_of(&name.to_string().into()).expr(NOWHERE);
        let declaration =
            Declaration::Const(vec![(Name { text: name.to_string(), span: NOWHERE }, value)]);
        items.push(Item::new(ItemKind::Declaration(declaration), NOWHERE).into());
    }
}

/// Removes some items. The comments above them move to the next one.
fn without(mut items: Vec<PlainItem>, is_left_out: impl Fn(&PlainItem) -> bool) -> Vec<PlainItem> {
    retain_with_comments(&mut items, |item| &mut item.syntax, |item| !is_left_out(item));
    items
}

/// Puts declarations before the items, but below the comment at the top of the file.
fn with_declarations(declarations: Vec<Declaration>, mut kept: Vec<PlainItem>) -> Vec<Item> {
    let as_item = |declaration| Item::new(ItemKind::Declaration(declaration), NOWHERE);
    let mut items = Vec::from_iter(declarations.into_iter().map(as_item));
    if let (Some(first_new), Some(first_kept)) = (items.first_mut(), kept.first_mut()) {
        first_new.follows_empty_line =
            std::mem::replace(&mut first_kept.syntax.follows_empty_line, true);
        first_new.leading = std::mem::take(&mut first_kept.syntax.leading);
    }
    items.extend(kept.into_iter().map(|item| item.syntax));
    items
}

/// Removes the rules, facts and declarations of the observer relations that at most hints need.
fn drop_spare_observers(program: &Program, items: &mut Vec<PlainItem>) {
    let observers = program.spare_observers();
    let is_dropped =
        |name: &str| program.relation_named(name).is_some_and(|id| observers.contains(&id));

    items.retain_mut(|item| {
        if let ItemKind::Declaration(Declaration::History(names) | Declaration::Durable(names)) =
            &mut item.syntax.kind
        {
            names.retain(|name| !is_dropped(&name.text));
            return !names.is_empty();
        }
        !relations(&item.syntax).into_iter().any(is_dropped)
    });
}

/// Removes the `message` declarations of the messages that a rewrite has replaced, and the `by` of
/// each `fifo` declaration that is left without the names of columns.
pub fn drop_stale_sorting(items: &mut Vec<Item>) {
    let mut sent = BTreeSet::new();
    for item in &*items {
        if let ItemKind::Rule(rule) = &item.kind
            && matches!(rule.head.time, Some((Time::Async, _)))
        {
            sent.insert((rule.head.name.text.clone(), rule.head.arguments.len()));
        }
    }

    let mut declared = BTreeSet::new();
    retain_items(items, |item| {
        let ItemKind::Declaration(Declaration::Message(name, columns)) = &item.kind else {
            return true;
        };
        let still_fits = sent.contains(&(name.text.clone(), columns.len()));
        if still_fits {
            declared.insert(name.text.clone());
        }
        still_fits
    });

    for item in items {
        if let ItemKind::Declaration(Declaration::Fifo(names, column)) = &mut item.kind
            && !names.iter().all(|name| declared.contains(&name.text))
        {
            *column = None;
        }
    }
}

/// Returns whether there are declarations among the items, and together they list the names of
/// `wanted`.
fn is_declared_by<'i>(wanted: &Declaration, items: impl Iterator<Item = &'i Item>) -> bool {
    let lists = items.filter_map(|item| match &item.kind {
        ItemKind::Declaration(written) => Some(declared_names(written)),
        _ => None,
    });
    lists.reduce(|all, next| &all | &next) == Some(declared_names(wanted))
}

fn declares_nodes(program: &Program, item: &Item) -> bool {
    match &item.kind {
        ItemKind::Declaration(Declaration::Nodes(_)) => true,
        ItemKind::Fact(fact) => is_node_fact(program, &fact.atom),
        _ => false,
    }
}

fn declares_outputs(item: &Item) -> bool {
    matches!(item.kind, ItemKind::Declaration(Declaration::Output(_)))
}

fn drop_expectations(comments: &mut Vec<Comment>) {
    let count = comments.len();
    comments.retain(|comment| {
        let text = comment.text.trim_start_matches('/').trim_start();
        !text.starts_with("expect:") && !text.starts_with("expect[")
    });
    if comments.len() < count {
        comments.pop_if(|comment| comment.text.trim_end() == "//");
    }
}

fn network_declaration(program: &Program) -> Declaration {
    let term = |&node| Term { kind: TermKind::Constant(program.constant(node)), span: NOWHERE };
    Declaration::Nodes(program.nodes.iter().map(term).collect())
}

fn output_declaration(program: &Program) -> Declaration {
    let name = |&id| Name { text: program.relation(id).name.clone(), span: NOWHERE };
    Declaration::Output(program.outputs.iter().map(name).collect())
}

/// Returns the names that a `nodes` or `output` declaration lists.
fn declared_names(declaration: &Declaration) -> BTreeSet<String> {
    match declaration {
        Declaration::Nodes(nodes) => nodes.iter().map(|node| node.kind.to_string()).collect(),
        Declaration::Output(names) => names.iter().map(|name| name.text.clone()).collect(),
        _ => BTreeSet::new(),
    }
}
