//! Prints a program without its shorthands, for `watershed expand`.

use super::locations::locate_heads;
use super::{NOWHERE, anonymize_singletons, plain_items, print_tree};
use dedalus::program::{HelperKind, Program, RelationOrigin};
use model::{Model, Promises};
use syntax::ast::{Ast, Declaration, Item, ItemKind, Name};

/// Prints all files of a model as one plain program. `program` must be its lowering.
pub fn print_expanded(program: &Program, model: &Model) -> String {
    let items = expanded_items(program, model);
    let closing_comments =
        model.parsed.iter().flat_map(|tree| tree.closing_comments.clone()).collect();
    print_tree(program, Ast { items, closing_comments })
}

/// Returns the items of all files, without shorthands and includes.
fn expanded_items(program: &Program, model: &Model) -> Vec<Item> {
    let mut items = Vec::from_iter(output_declaration(program));
    items.extend(plain_items(program, model, Promises::Expanded));

    // `key`, `seal` and `converge` read the views of single nodes. The plain program has ordinary
    // properties instead, so the heads of these views must name their location.
    let checks = program.helpers().filter(|&id| program.checks_declaration(id));
    let is_checked = program.cone_of_influence(checks);
    for item in &mut items {
        if let ItemKind::Rule(rule) = &item.kind
            && rule.head.time.is_none()
            && program.relation_named(&rule.head.name.text).is_some_and(|id| is_checked[id])
        {
            locate_heads(program, std::slice::from_mut(item));
        }
        anonymize_singletons(program, item);
    }
    items
}

/// Returns an `output` declaration if the outputs are inferred, and the relations that shorthands
/// generate could change the result of that inference.
fn output_declaration(program: &Program) -> Option<Item> {
    let has_helpers = program.relations.iter().any(|relation| match relation.origin {
        RelationOrigin::Helper(kind, _) => kind != HelperKind::Environment,
        origin => origin == RelationOrigin::ReadyMade,
    });
    let has_inferred_outputs =
        !program.outputs_declared && program.asks_for_confluence() && !program.outputs.is_empty();
    if !has_helpers || !has_inferred_outputs {
        return None;
    }

    let names = program.outputs.iter().map(|&output| {
        let relation = program.relation(output);
        Name { text: relation.name.clone(), span: relation.span }
    });
    Some(Item::new(ItemKind::Declaration(Declaration::Output(names.collect())), NOWHERE))
}
