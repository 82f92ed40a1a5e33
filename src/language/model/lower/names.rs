//! Looks up lattice types and functions by name (lattices §1 and §2).

use dedalus::aggregate::AggregateFunction;
use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::Value;
use std::collections::BTreeMap;
use syntax::ast::{self, MergeType};

/// Returns the lattice for a type such as `map<max>`. `truth` is the symbol `true`, and
/// `find_declared` looks up the types that the program declares.
///
/// # Errors
/// Returns a diagnostic if there is no such type.
pub(super) fn lattice(
    written: &MergeType,
    truth: Option<Value>,
    find_declared: &mut dyn FnMut(&str) -> Option<Lattice>,
) -> Result<Lattice, Box<Diagnostic>> {
    let name = written.name.text.as_str();
    let error = |code, message: &str, help: &str| {
        Box::new(Diagnostic::at(code, written.name.span, message, "no such type").help(help))
    };

    match (name, &written.arguments[..]) {
        ("max", []) => Ok(Lattice::Max),
        ("min", []) => Ok(Lattice::Min),
        ("bool", []) => {
            Ok(Lattice::Bool(truth.expect("internal error: the symbol `true` was not collected")))
        }
        ("set", []) => Ok(Lattice::Set),
        ("map", [values]) => Ok(Lattice::Map(lattice(values, truth, find_declared)?.into())),
        ("dom", [versions, values]) => {
            let versions = lattice(versions, truth, find_declared)?;
            let values = lattice(values, truth, find_declared)?;
            Ok(Lattice::Dom((versions, values).into()))
        }

        // A built-in type with the wrong number of arguments.
        ("dom", _) => {
            let help = "say how versions and values merge: `dom<map<max>, set>`";
            Err(error(codes::UNKNOWN_LATTICE, "`dom` needs two types", help))
        }
        ("map", _) => {
            let help = "say how the values of a key merge: `map<max>`";
            Err(error(codes::UNKNOWN_LATTICE, "`map` needs the type of its values", help))
        }
        _ if Lattice::NAMES.contains(&name) => {
            let message = format!("`{name}` takes no type in angle brackets");
            let help =
                "a set contains plain values, not lattice values; use `map<…>` to nest types";
            Err(error(codes::MALFORMED_LATTICE, &message, help))
        }

        (_, arguments) => {
            if let Some(declared) = find_declared(name)
                && arguments.is_empty()
            {
                return Ok(declared);
            }
            let help = match nearest(name, Lattice::NAMES.into_iter()) {
                Some(near) => &format!("did you mean `{near}`?"),
                None => "the types are `max`, `min`, `bool`, `set`, `map<…>` and `dom<…>`",
            };
            Err(error(codes::UNKNOWN_LATTICE, &format!("unknown type `{name}`"), help))
        }
    }
}

/// Returns the function for a call with this number of arguments. The `declared` functions of the
/// program take precedence over the built-in ones.
///
/// # Errors
/// Returns a diagnostic if there is no such function, or if it has another arity.
pub(super) fn function(
    written: &ast::Function,
    arguments: usize,
    declared: &BTreeMap<String, Function>,
) -> Result<Function, Box<Diagnostic>> {
    let name = match written {
        ast::Function::Tuple => return Ok(Function::Tuple),
        ast::Function::Set => return Ok(Function::Set),
        ast::Function::Map => return Ok(Function::Map),
        ast::Function::Join => return Ok(Function::Union),
        ast::Function::Intersection => return Ok(Function::Intersection),
        ast::Function::Difference => return Ok(Function::Difference),
        ast::Function::Range => return Ok(Function::Range),
        ast::Function::Named(name) => name,
    };
    let error = |message: String, help: &str| {
        let label = "not a function call";
        Box::new(Diagnostic::at(codes::UNKNOWN_LATTICE, name.span, message, label).help(help))
    };

    let signature = match declared.get(&name.text) {
        Some(function @ Function::UserDefined(definition)) => {
            Some((function.clone(), definition.definition.parameters.len()))
        }
        _ => Function::named(&name.text),
    };
    let Some((function, arity)) = signature else {
        let mut candidates: Vec<&str> = ast::BUILT_IN_FUNCTIONS.to_vec();
        candidates.extend(declared.keys().map(String::as_str));
        let help = match nearest(&name.text, candidates.into_iter()) {
            Some(near) => &format!("did you mean `{near}`?"),
            None => "a relation cannot be an argument: write `p(X), q(X)` instead of `q(p(X))`",
        };
        return Err(error(format!("cannot find function `{}`", name.text), help));
    };

    if arity != arguments {
        let message = format!("`{}` takes {arity} argument(s), found {arguments}", name.text);
        let is_aggregate =
            AggregateFunction::ALL.into_iter().any(|aggregate| aggregate.name() == name.text);
        let help = if is_aggregate {
            "aggregates use angle brackets"
        } else if arity == 2 {
            "write `difference(S, T)` for sets S and T"
        } else {
            "write `size(S)` for a set S"
        };
        return Err(error(message, help));
    }
    Ok(function)
}
