//! What `coordinate`, `reclaim` and `expand` share to print a program.
//!
//! A rewrite edits a [`Draft`], which has the author's items without their shorthands, and adds
//! rules with [fresh names](names). [`print_as_written`] then puts the author's text back wherever
//! the edits allow it. The result is read and checked like any other program.

mod draft;
mod expand;
mod fold;
mod locations;
pub mod names;
pub mod survival;

pub use draft::{Draft, drop_stale_sorting, plain_items};
pub use expand::print_expanded;
pub use fold::print_as_written;
pub use locations::relocated_relation;

use dedalus::program::{Delivery, Program, Spelling};
use dedalus::source::{FileId, SourceMap, Span};
use itertools::Itertools;
use model::{LOCATION_MARKER, ResolveOptions, confirm_hash};
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{
    Argument, Ast, Comment, Expr, ExprKind, Item, ItemKind, Literal, Spacing, TermKind,
};
use syntax::parser;
use syntax::print::print;
use syntax::singletons::singletons;
use syntax::visit::{change, read};

/// The position of generated syntax, which no written item has.
pub const NOWHERE: Span = Span { file: FileId(0), start: 0, end: 0 };

/// Parses the text that a rewrite adds. Its items are [`NOWHERE`].
///
/// # Panics
/// Panics on a syntax error.
pub fn parse_added(text: &str) -> Vec<Item> {
    let mut sources = SourceMap::new();
    let file = sources.add("<rewritten>", text);
    let (tree, errors) = parser::parse(&sources, file);
    assert!(errors.is_empty(), "internal error: a generated rule has a mistake: {text}");
    let mut items =
        Vec::from_iter(tree.items.into_iter().map(|item| Item { span: NOWHERE, ..item }));
    if text.starts_with('\n')
        && let Some(comment) = items.first_mut().and_then(|item| item.leading.first_mut())
    {
        comment.spacing = Spacing::AfterEmptyLine;
    }
    items
}

/// Like [`Vec::retain_mut`], but the comments above a removed item move to the next one.
pub fn retain_items(items: &mut Vec<Item>, is_kept: impl FnMut(&mut Item) -> bool) {
    retain_with_comments(items, |item| item, is_kept);
}

/// Like [`retain_items`], for anything that has the `syntax` of an item.
fn retain_with_comments<T>(
    items: &mut Vec<T>,
    syntax: fn(&mut T) -> &mut Item,
    mut is_kept: impl FnMut(&mut T) -> bool,
) {
    let mut comments = Vec::new();
    let mut follows_empty_line = false;
    items.retain_mut(|item| {
        comments.append(&mut syntax(item).leading);
        follows_empty_line |= syntax(item).follows_empty_line;
        if !is_kept(item) {
            return false;
        }
        syntax(item).leading = std::mem::take(&mut comments);
        syntax(item).follows_empty_line = std::mem::take(&mut follows_empty_line);
        true
    });
}

/// Prints the items of a rewrite of `program` as they are, but without singleton variables.
pub fn print_plain(program: &Program, mut items: Vec<Item>) -> String {
    for item in &mut items {
        anonymize_singletons(program, item);
    }
    print_tree(program, Ast { items, closing_comments: Vec::new() })
}

/// Prints a tree so that it is read in the spelling of `program`.
fn print_tree(program: &Program, mut tree: Ast) -> String {
    // Without any `#`, the first columns would be taken for locations.
    if program.spelling == Spelling::Hash
        && !tree.marks_locations()
        && let Some(node) = program.node_ids().next()
    {
        let mut marker = parse_added(&format!("{LOCATION_MARKER}(#{});", program.show_node(node)));
        marker[0].follows_empty_line = true;
        tree.items.extend(marker);
    }
    confirm_hash(&mut tree);
    print(&tree)
}

/// Renames the variables that occur only once in a rule, which would get warning W0214. Generated
/// rules have many, because they copy parts of other rules.
fn anonymize_singletons(program: &Program, item: &mut Item) {
    if program.spelling != Spelling::Hash {
        return;
    }
    let names = Vec::from_iter(singletons(item).into_iter().map(|(name, _)| name.to_string()));
    let ItemKind::Rule(rule) = &mut item.kind else { return };
    let atoms = rule.body.iter_mut().flat_map(Literal::atoms_mut);
    for argument in atoms.flat_map(|atom| &mut atom.arguments) {
        if let Argument::Expr(Expr { kind: ExprKind::Term(term), .. }) = argument
            && matches!(term, TermKind::Variable(name) if names.contains(name))
        {
            *term = TermKind::Anonymous;
        }
    }

    // Elsewhere, as in an equation, a variable needs a name, so `X` becomes `_X`.
    let taken = variables(item);
    change::parts([item], |part| {
        if let change::Part::Term(TermKind::Variable(name), _) = part
            && names.contains(name)
        {
            while taken.contains(name) {
                name.insert(0, '_');
            }
        }
    });
}

fn variables(item: &Item) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    read::parts([item], |part| names.extend(part.variable().map(str::to_string)));
    names
}

fn relations(item: &Item) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    read::parts([item], |part| {
        if let read::Part::Relation(name) = part {
            names.insert(name.as_str());
        }
    });
    names
}

/// Returns the options with which to read a rewrite of `program`, so that it keeps the restrictions
/// on delivery that the command line may have set.
pub fn options_like(program: &Program) -> ResolveOptions {
    let Delivery { serial, drift, connections, causal, .. } = &program.delivery;
    let mut options =
        ResolveOptions { drift: *drift, is_generated: true, ..ResolveOptions::default() };
    // Options apply to the whole network. Restrictions on single relations or nodes come from
    // declarations, which the rewrite keeps.
    if connections.is_empty() && causal.is_empty() {
        options.order = Some(program.order);
    }
    if serial.iter().all_equal() {
        options.serial = Some(serial.contains(&true));
    }
    options
}

/// Returns a text as comments of at most 100 columns.
pub fn wrap_as_comments(text: &str) -> Vec<Comment> {
    const WIDTH: usize = 100 - "// ".len();
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= WIDTH => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_string()),
        }
    }

    let span = NOWHERE;
    lines
        .into_iter()
        .map(|line| Comment { text: format!("// {line}"), spacing: Spacing::NewLine, span })
        .collect()
}

/// Returns the lines of a rewritten program that its sources do not have, counted from 1.
pub fn new_lines(sources: &SourceMap, text: &str) -> Vec<usize> {
    let mut unmatched: BTreeMap<&str, usize> = BTreeMap::new();
    for line in sources.files().flat_map(|(_, file)| file.text.lines()) {
        *unmatched.entry(line.trim()).or_default() += 1;
    }

    let mut numbers = Vec::new();
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() {
            continue;
        }
        match unmatched.get_mut(line) {
            Some(count) if *count > 0 => *count -= 1,
            _ => numbers.push(number),
        }
    }
    numbers
}
