//! `watershed expand`: prints the plain program that shorthands stand for.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::limits::ResourceOptions;
use crate::session::options::{ProgramOptions, ReadingOptions};
use dedalus::program::{HelperKind, Program};
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind, Name};
use dedalus::syntax::expand::promises;
use dedalus::syntax::print::print;
use dedalus::syntax::spelling::confirm_hash;
use questions::Error;
use questions::load::LoadedProgram;
use std::ffi::OsString;
use std::path::PathBuf;
use verify::read::{Model, read_trees};

/// The arguments of `watershed expand`.
#[derive(Debug, Clone, clap::Args)]
pub struct ExpandArguments {
    /// Files that make up one program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<OsString>,
    /// Evaluate facts with a body for these nodes instead of those of the program, such as `a,b,c`
    #[arg(long, value_name = "NODES")]
    nodes: Option<String>,
    /// Override a `const`, such as `n=5`. Can be repeated
    #[arg(long = "const", value_name = "NAME=VALUE")]
    constants: Vec<String>,
    /// Allow the program to include files below this directory too. Can be repeated
    #[arg(long, value_name = "DIR")]
    include: Vec<PathBuf>,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed expand`. All files become one program without includes.
pub(super) fn run(arguments: &ExpandArguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.enforce(session)?;

    let ExpandArguments { files, nodes, constants, include, .. } = arguments.clone();
    let reading = ReadingOptions { nodes, constants, include, ..ReadingOptions::default() };
    let options = ProgramOptions { files, compare: None, reading };
    let (read, trees) = read_trees(&options.inputs(), &options.resolve_options());
    // Unknown inputs are printed as they are.
    let LoadedProgram { model: Model { sources, program, .. }, warnings, .. } =
        LoadedProgram::new(read)?;

    // This command prints only the warnings that `--deny` turns into failures.
    let denied: Vec<_> =
        warnings.into_iter().filter(|diagnostic| session.request.denies(diagnostic.code)).collect();
    session.report(&sources, &denied);

    let items = plain_items(&program, &trees);
    let closing_comments = trees.into_iter().flat_map(|tree| tree.closing_comments).collect();
    let mut tree = Ast { items, closing_comments, ..Ast::default() };
    confirm_hash(&mut tree);
    let text = print(&tree);
    Ok(session.print_verbatim(&text, Exit::Yes))
}

/// Returns the items of all files, without shorthands and includes.
fn plain_items(program: &Program, trees: &[Ast]) -> Vec<Item> {
    let is_input =
        |name: &str| program.relation_named(name).is_some_and(|id| program.relation(id).is_edb());
    let mut items = Vec::from_iter(output_declaration(program, trees));
    items.extend(promises::desugared_items(trees, is_input));
    items.extend(trees.iter().flat_map(|tree| tree.deferred_facts.clone()));
    items.retain(|item| !matches!(item.kind, ItemKind::Include(_)));

    // `key`, `seal` and `converge` read the views of single nodes. The plain program has ordinary
    // properties instead, so the heads of these views must name their location.
    let checks = program.helpers.iter().copied();
    let checks = checks.filter(|&id| program.helper_kind(id) == Some(HelperKind::Property));
    let is_checked = program.cone_of_influence(checks);
    for item in &mut items {
        if let ItemKind::Rule(rule) = &item.kind
            && rule.head.time.is_none()
            && program.relation_named(&rule.head.name.text).is_some_and(|id| is_checked[id])
        {
            questions::rewrite::locate_heads(program, std::slice::from_mut(item));
        }
    }
    questions::rewrite::anonymize_singletons(&mut items);
    items
}

/// Returns an `output` declaration if the outputs are inferred, and the relations that shorthands
/// generate could change the result of that inference.
fn output_declaration(program: &Program, trees: &[Ast]) -> Option<Item> {
    let has_helpers = program.properties.iter().any(|property| property.promise.is_some())
        || trees.iter().any(|tree| !tree.helpers.is_empty());
    let has_inferred_outputs =
        !program.outputs_declared && program.asks_for_confluence() && !program.outputs.is_empty();
    if !has_helpers || !has_inferred_outputs {
        return None;
    }

    let names = program.outputs.iter().map(|&output| {
        let relation = program.relation(output);
        Name { text: relation.name.clone(), span: relation.span }
    });
    let span = program.relation(program.outputs[0]).span;
    let kind = ItemKind::Declaration(Declaration::Output(names.collect()));
    Some(Item { kind, span, leading: Vec::new(), trailing: Vec::new(), follows_empty_line: false })
}
