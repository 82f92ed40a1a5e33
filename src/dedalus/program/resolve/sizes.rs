//! Limits the size of declared types and functions.
//!
//! A declaration can use another one several times. So a few lines can stand for a type or a
//! computation of exponential size.

use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::{Expr, Rule};
use crate::source::Span;
use crate::syntax::ast::Name;
use std::collections::BTreeMap;

/// The maximum number of parts of a type, with all declared types in it written out.
pub const MAX_TYPE_PARTS: usize = 256;

/// The maximum number of operations of a join or a function, with all calls in it written out.
const MAX_OPERATIONS: usize = 10_000;

/// The maximum length of a chain of calls.
const MAX_NESTED_CALLS: usize = 64;

/// Returns the number of parts of a type.
pub fn type_parts(lattice: &Lattice) -> usize {
    1 + inner(lattice).into_iter().map(type_parts).sum::<usize>()
}

fn inner(lattice: &Lattice) -> Vec<&Lattice> {
    match lattice {
        Lattice::Max | Lattice::Min | Lattice::Bool(_) | Lattice::Set | Lattice::Order(_) => {
            Vec::new()
        }
        Lattice::Map(values) => vec![values],
        Lattice::Dom(types) => vec![&types.0, &types.1],
        Lattice::Record(fields) => fields.iter().collect(),
        Lattice::Own(own) => own.meaning.fields.iter().flatten().collect(),
    }
}

/// The error for a type with too many parts.
pub fn large_type(name: &Name) -> Diagnostic {
    let message =
        format!("the type `{}` is too large: expected at most {MAX_TYPE_PARTS} parts", name.text);
    Diagnostic::at(codes::TOO_LARGE, name.span, message, "nested types count in full at each use")
        .help("use a map instead of many fields, or split the value into several relations")
}

/// A declared join or function: whether it is a join, and its name.
pub type Callee<'a> = (bool, &'a str);

/// The joins and functions of a program, each with its position and its clauses.
pub type Callees<'a> = BTreeMap<Callee<'a>, (Span, &'a [Rule])>;

/// What it takes to compute a join or a function.
#[derive(Clone, Copy, Default)]
struct Cost {
    operations: usize,
    nested_calls: usize,
}

/// Returns the error for the first join or function that is computed by itself or is too large.
pub fn check_calls(callees: &Callees<'_>) -> Option<Diagnostic> {
    let mut known = BTreeMap::new();
    callees
        .keys()
        .find_map(|&callee| cost(callee, callees, &mut Vec::new(), &mut known).err())
        .map(|finding| *finding)
}

/// Returns the cost of a call. `path` has the calls that lead to it.
fn cost<'a>(
    callee: Callee<'a>,
    callees: &Callees<'a>,
    path: &mut Vec<Callee<'a>>,
    known: &mut BTreeMap<Callee<'a>, Cost>,
) -> Result<Cost, Box<Diagnostic>> {
    let (None, Some(&(span, clauses))) = (known.get(&callee), callees.get(&callee)) else {
        return Ok(known.get(&callee).copied().unwrap_or_default());
    };
    if path.contains(&callee) {
        return Err(Box::new(recursive(callee, span)));
    }
    if path.len() == MAX_NESTED_CALLS {
        return Err(Box::new(large_function(path[0], callees[&path[0]].0)));
    }
    path.push(callee);
    let mut total = Cost { operations: 0, nested_calls: 1 };
    for part in clauses.iter().flat_map(Rule::exprs).flat_map(Expr::parts) {
        let mut called = Vec::new();
        match part {
            Expr::Apply(Function::Own(own), _) => called.push((false, &*own.name)),
            Expr::Apply(Function::Join(lattice) | Function::Above(lattice), _) => {
                joins(lattice, &mut called)
            }
            Expr::Apply(Function::Versions(Some(lattice)), _) => joins(lattice, &mut called),
            _ => {}
        }
        total.operations += 1;
        for other in called {
            let other = cost(other, callees, path, known)?;
            total.operations += other.operations;
            total.nested_calls = total.nested_calls.max(other.nested_calls + 1);
        }
        if total.operations > MAX_OPERATIONS || total.nested_calls > MAX_NESTED_CALLS {
            return Err(Box::new(large_function(callee, span)));
        }
    }
    path.pop();
    known.insert(callee, total);
    Ok(total)
}

/// Adds the declared joins that are computed to join two values of a type.
fn joins<'a>(lattice: &'a Lattice, found: &mut Vec<Callee<'a>>) {
    match lattice {
        Lattice::Own(own) => found.push((true, &own.name)),
        _ => inner(lattice).into_iter().for_each(|part| joins(part, found)),
    }
}

fn recursive((is_join, name): Callee<'_>, span: Span) -> Diagnostic {
    let finding = Diagnostic::at(
        codes::MALFORMED_LATTICE,
        span,
        format!("`{name}` is defined recursively"),
        "calls itself",
    );
    finding.help(if is_join {
        "`|` joins two values of the whole type here: join their fields"
    } else {
        "a function cannot be recursive, but the rules of a relation can"
    })
}

fn large_function((_, name): Callee<'_>, span: Span) -> Diagnostic {
    let message = format!(
        "`{name}` is too large: expected at most {MAX_OPERATIONS} operations and {MAX_NESTED_CALLS} nested calls"
    );
    Diagnostic::at(codes::TOO_LARGE, span, message, "called functions count in full at each call")
        .help("call a function once and name its result, `Y == f(X)`, or compute the values with rules")
}
