//! Limits the size of declared types and functions.
//!
//! A declaration can use another one several times. So a few lines can stand for a type or a
//! computation of exponential size.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{Expr, Rule};
use dedalus::source::Span;
use std::collections::BTreeMap;
use syntax::ast::Name;

/// The maximum number of parts of a type, with all declared types in it written out.
pub(super) const MAX_TYPE_PARTS: usize = 256;

/// The maximum number of operations of a join or a function, with all calls in it written out.
const MAX_OPERATIONS: usize = 10_000;

/// The maximum length of a chain of calls.
const MAX_NESTED_CALLS: usize = 64;

/// Returns the number of parts of a type.
pub(super) fn type_parts(lattice: &Lattice) -> usize {
    1 + component_types(lattice).into_iter().map(type_parts).sum::<usize>()
}

fn component_types(lattice: &Lattice) -> Vec<&Lattice> {
    match lattice {
        Lattice::Max | Lattice::Min | Lattice::Bool(_) | Lattice::Set | Lattice::Finite(_) => {
            Vec::new()
        }
        Lattice::Map(values) => vec![values],
        Lattice::Dom(types) => vec![&types.0, &types.1],
        Lattice::Record(fields) => fields.iter().collect(),
        Lattice::UserDefined(declared) => declared.definition.fields.iter().flatten().collect(),
    }
}

/// The error for a type with too many parts.
pub(super) fn large_type(name: &Name) -> Diagnostic {
    let message =
        format!("the type `{}` is too large: expected at most {MAX_TYPE_PARTS} parts", name.text);
    Diagnostic::at(codes::TOO_LARGE, name.span, message, "nested types count in full at each use")
        .help("use a map instead of many fields, or split the value into several relations")
}

/// The name of a declared function, or of a type with a declared join.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Callee<'a> {
    Function(&'a str),
    Join(&'a str),
}

impl<'a> Callee<'a> {
    pub(super) fn name(self) -> &'a str {
        match self {
            Callee::Function(name) | Callee::Join(name) => name,
        }
    }
}

/// The joins and functions of a program.
pub(super) type Callees<'a> = BTreeMap<Callee<'a>, CalleeBody<'a>>;

pub(super) struct CalleeBody<'a> {
    /// The position of the name in the first clause.
    pub span: Span,
    pub clauses: &'a [Rule],
}

/// What it takes to compute a join or a function.
#[derive(Clone, Copy, Default)]
struct Cost {
    operations: usize,
    nested_calls: usize,
}

/// Returns an error for the first join or function that is recursive or too large.
pub(super) fn check_calls(callees: &Callees<'_>) -> Option<Diagnostic> {
    let mut cache = BTreeMap::new();
    for &callee in callees.keys() {
        if let Err(error) = cost(callee, callees, &mut Vec::new(), &mut cache) {
            return Some(*error);
        }
    }
    None
}

/// Computes the cost of a call by a depth-first search. `stack` has the calls that lead to it.
fn cost<'a>(
    callee: Callee<'a>,
    callees: &Callees<'a>,
    stack: &mut Vec<Callee<'a>>,
    cache: &mut BTreeMap<Callee<'a>, Cost>,
) -> Result<Cost, Box<Diagnostic>> {
    if let Some(&cached) = cache.get(&callee) {
        return Ok(cached);
    }
    // A callee is missing if its declaration has an error.
    let Some(&CalleeBody { span, clauses }) = callees.get(&callee) else {
        return Ok(Cost::default());
    };
    if stack.contains(&callee) {
        return Err(Box::new(recursive(callee, span)));
    }
    if stack.len() == MAX_NESTED_CALLS {
        let outermost = stack[0];
        return Err(Box::new(large_function(outermost, callees[&outermost].span)));
    }

    stack.push(callee);
    let mut total = Cost { operations: 0, nested_calls: 1 };
    for operation in clauses.iter().flat_map(Rule::exprs).flat_map(Expr::subexpressions) {
        total.operations += 1;
        for called in direct_callees(operation) {
            let nested = cost(called, callees, stack, cache)?;
            total.operations += nested.operations;
            total.nested_calls = total.nested_calls.max(nested.nested_calls + 1);
        }
        if total.operations > MAX_OPERATIONS || total.nested_calls > MAX_NESTED_CALLS {
            return Err(Box::new(large_function(callee, span)));
        }
    }
    stack.pop();

    cache.insert(callee, total);
    Ok(total)
}

/// Returns what the outermost operation of an expression calls.
fn direct_callees(expr: &Expr) -> Vec<Callee<'_>> {
    match expr {
        Expr::Apply(Function::UserDefined(declared), _) => vec![Callee::Function(&declared.name)],
        Expr::Apply(Function::Join(lattice) | Function::Above(lattice), _) => called_joins(lattice),
        Expr::Apply(Function::Versions(Some(lattice)), _) => called_joins(lattice),
        _ => Vec::new(),
    }
}

/// Returns the declared joins that are called to join two values of a type.
fn called_joins(lattice: &Lattice) -> Vec<Callee<'_>> {
    match lattice {
        Lattice::UserDefined(declared) => vec![Callee::Join(&declared.name)],
        _ => component_types(lattice).into_iter().flat_map(called_joins).collect(),
    }
}

fn recursive(callee: Callee<'_>, span: Span) -> Diagnostic {
    let message = format!("`{}` is defined recursively", callee.name());
    let help = match callee {
        Callee::Join(_) => "`|` joins two values of the whole type here: join their fields",
        Callee::Function(_) => "a function cannot be recursive, but the rules of a relation can",
    };
    Diagnostic::at(codes::MALFORMED_LATTICE, span, message, "calls itself").help(help)
}

fn large_function(callee: Callee<'_>, span: Span) -> Diagnostic {
    let name = callee.name();
    let message = format!(
        "`{name}` is too large: expected at most {MAX_OPERATIONS} operations and \
         {MAX_NESTED_CALLS} nested calls"
    );
    Diagnostic::at(codes::TOO_LARGE, span, message, "called functions count in full at each call")
        .help(
            "call a function once and name its result, `Y == f(X)`, or compute the values with \
             rules",
        )
}
