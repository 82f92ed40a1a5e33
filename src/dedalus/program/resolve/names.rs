//! Finds the types of columns that merge, and functions on values, by their names (lattices §1 and
//! §2).

use super::suggest::nearest;
use crate::aggregate::AggregateFunction;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::Value;
use crate::syntax::ast::{self, MergeType};
use std::collections::BTreeMap;

/// Returns the lattice with this name. `truth` is the symbol `true`, and `own` finds the types that
/// the program declares.
///
/// # Errors
/// Returns a diagnostic if there is no such type.
pub fn lattice(
    merge: &MergeType,
    truth: Option<Value>,
    own: &mut dyn FnMut(&str) -> Option<Lattice>,
) -> Result<Lattice, Box<Diagnostic>> {
    let name = &merge.name.text;
    let wrong = |code, message: String, help: &str| {
        Box::new(Diagnostic::at(code, merge.name.span, message, "no such type").help(help))
    };
    let lattice = match (name.as_str(), &merge.arguments[..]) {
        ("max", []) => Lattice::Max,
        ("min", []) => Lattice::Min,
        ("bool", []) => {
            Lattice::Bool(truth.expect("internal error: the symbol `true` was not collected"))
        }
        ("set", []) => Lattice::Set,
        ("map", [values]) => Lattice::Map(lattice(values, truth, own)?.into()),
        ("dom", [versions, values]) => {
            Lattice::Dom((lattice(versions, truth, own)?, lattice(values, truth, own)?).into())
        }
        ("dom", _) => {
            let help = "say how versions and values merge: `dom<map<max>, set>`";
            return Err(wrong(codes::UNKNOWN_LATTICE, "`dom` needs two types".to_string(), help));
        }
        ("map", _) => {
            let help = "say how the values of a key merge: `map<max>`";
            return Err(wrong(
                codes::UNKNOWN_LATTICE,
                "`map` needs the type of its values".to_string(),
                help,
            ));
        }
        _ if Lattice::NAMES.contains(&name.as_str()) => {
            let help =
                "a set contains plain values, not lattice values; use `map<…>` to nest types";
            return Err(wrong(
                codes::MALFORMED_LATTICE,
                format!("`{name}` takes no type in angle brackets"),
                help,
            ));
        }
        _ => {
            if let Some(lattice) = own(name).filter(|_| merge.arguments.is_empty()) {
                return Ok(lattice);
            }
            let near = nearest(name, Lattice::NAMES.into_iter());
            let help = near.map_or_else(
                || "the types are `max`, `min`, `bool`, `set`, `map<…>` and `dom<…>`".to_string(),
                |near| format!("did you mean `{near}`?"),
            );
            return Err(wrong(codes::UNKNOWN_LATTICE, format!("unknown type `{name}`"), &help));
        }
    };
    Ok(lattice)
}

/// Returns the function that an expression applies to this number of parts. `own` has those that
/// the program declares.
///
/// # Errors
/// Returns a diagnostic if there is no such function.
pub fn function(
    written: &ast::Function,
    parts: usize,
    own: &BTreeMap<String, Function>,
) -> Result<Function, Box<Diagnostic>> {
    let name = match written {
        ast::Function::Tuple => return Ok(Function::Tuple),
        ast::Function::Set => return Ok(Function::Set),
        ast::Function::Map => return Ok(Function::Map),
        ast::Function::Join => return Ok(Function::Merge),
        ast::Function::Named(name) => name,
    };
    let declared = own.get(&name.text).map(|function| {
        let arguments =
            if let Function::Own(own) = function { own.meaning.parameters.len() } else { 0 };
        (function.clone(), arguments)
    });
    let (message, help) = match declared.or_else(|| Function::named(&name.text)) {
        Some((function, arguments)) if arguments == parts => return Ok(function),
        Some((_, arguments)) => {
            let message = format!("`{}` takes {arguments} argument(s), found {parts}", name.text);
            let is_aggregate =
                AggregateFunction::ALL.into_iter().any(|aggregate| aggregate.name() == name.text);
            let help = if is_aggregate {
                "aggregates use angle brackets"
            } else {
                "write `size(S)` for a set S"
            };
            (message, help.to_string())
        }
        None => {
            let known: Vec<&str> = Function::names().map(|name| -> &str { name }).collect();
            let near = nearest(&name.text, known.into_iter().chain(own.keys().map(String::as_str)));
            let help = near.map_or_else(
                || {
                    "a relation cannot be an argument: write `p(X), q(X)` instead of `q(p(X))`"
                        .to_string()
                },
                |near| format!("did you mean `{near}`?"),
            );
            (format!("cannot find function `{}`", name.text), help)
        }
    };
    Err(Box::new(
        Diagnostic::at(codes::UNKNOWN_LATTICE, name.span, message, "not a function call")
            .help(help),
    ))
}
