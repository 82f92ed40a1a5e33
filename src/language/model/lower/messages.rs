//! Checks the declarations such as `message append(leader, term);`, which name columns.

use crate::ResolveOptions;
use crate::plain::Plain;
use crate::tree::ItemKind;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::columns::Columns;
use dedalus::program::{Program, RelationId, RuleKind};
use dedalus::source::Span;
use syntax::ast::{Declaration, Name};

/// Adds the messages to [`Program::columns`].
pub(super) fn read(
    program: &mut Program,
    plain: &Plain,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for item in &plain.items {
        let ItemKind::Declaration(Declaration::Message(name, columns)) = &item.kind else {
            continue;
        };
        match check_message(program, name, columns, item.source, options) {
            Ok(id) => {
                let names = columns.iter().map(|name| name.text.clone()).collect();
                program.columns.insert(id, Columns { names, keys: None });
            }
            Err(error) => diagnostics.push(*error),
        }
    }
}

/// Checks the declaration `message name(columns);`, and returns its relation.
fn check_message(
    program: &Program,
    name: &Name,
    columns: &[Name],
    span: Span,
    options: &ResolveOptions,
) -> Result<RelationId, Box<Diagnostic>> {
    let error = |problem: String, fix: &str| {
        Box::new(Diagnostic::at(codes::WRONG_COLUMNS, span, problem, "declared here").help(fix))
    };

    let can_be_sent = |&id: &RelationId| options.is_driven || is_sent(program, id);
    let Some(id) = program.relation_named(&name.text).filter(can_be_sent) else {
        let problem = format!("no rule sends `{name}`");
        return Err(error(problem, "check its spelling, or add a rule with `@async`"));
    };

    let arity = program.relation(id).arity;
    if columns.len() != arity {
        let problem = format!(
            "the rules give `{name}` {arity} column(s), but this declaration names {}",
            columns.len()
        );
        return Err(error(problem, "name each column, but not the location after `#`"));
    }

    for (index, column) in columns.iter().enumerate() {
        if columns[..index].iter().any(|earlier| earlier.text == column.text) {
            let problem = format!("`{name}` has two columns `{column}`");
            return Err(error(problem, "rename one of them"));
        }
    }

    if program.columns.contains_key(&id) {
        let problem = format!("the columns of `{name}` are declared twice");
        return Err(error(problem, "remove one of the declarations"));
    }
    Ok(id)
}

fn is_sent(program: &Program, relation: RelationId) -> bool {
    let mut rules = program.rules.iter().chain(&program.synchronous);
    rules.any(|rule| rule.kind == RuleKind::Async && rule.head.relation == relation)
}
