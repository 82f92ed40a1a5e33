//! Translates a program to an answer set program. The answer sets of [`THEORY`] and [`to_asp`] are
//! the runs of the program up to a horizon (semantics §2).
//!
//! **Theory.** `theories/dedalus.lp` has the rules that are the same for all programs: schedules,
//! local clocks, arrival times and causality. It follows Ameloot et al., TPLP 2016, with one
//! difference: transitions are numbered globally, and one node takes a step in each. So causality
//! is `<` on these numbers, and an answer set is one run, not a class of runs.
//!
//! **Program.** This file writes the program. A fact is a term `r(v, …)`. A rule becomes a rule
//! over [`holds`, `keeps` and `sends`](rules). Every negation refers to the same transition, so
//! stratified negation has the same meaning in both languages.
//!
//! **Values.** Symbols are written as strings. Solvers order integers before strings, and strings
//! by bytes, as Dedalus does. Solvers compute with 32 bits and wrap silently, so integers must be
//! within ±[`MOST`]. If a step exceeds this range, the answer set has an atom `beyond(T)`. Then it
//! says nothing about this step.

mod rules;

use dedalus::program::rule::{AggregateBehavior, AggregateFunction};
use dedalus::program::{Aggregate, Fact, HeadTerm, Program, RelationId, Value, When};
use std::fmt::Write as _;

/// The rules that are the same for every program (`theories/dedalus.lp`).
pub const THEORY: &str = include_str!("../../../theories/dedalus.lp");

/// The maximum absolute value of an integer. The sum of two such integers fits into 32 bits.
pub const MOST: i64 = 1_000_000_000;

/// The maximum absolute value of a term of a `sum`. A thousand such terms can be added within
/// ±[`MOST`].
pub const MAX_TERM: i64 = 1_000_000;

/// Why a program cannot be translated to an answer set program.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unsupported {
    /// A constant or the step of an event is too large.
    #[error("the integer {0} exceeds {MOST}, the limit of the translation to answer set programs")]
    Integer(i128),
    /// A symbol contains a zero byte, where solvers cut their strings.
    #[error("the symbol {0:?} contains a zero byte, which answer set solvers do not support")]
    Symbol(String),
    /// A rule reads several nodes. This has a meaning only in synchronous rounds.
    #[error(
        "a rule reads several nodes, but the translation is for asynchronous runs, in which this is impossible"
    )]
    AcrossNodes,
    /// Answer set programs do not have this aggregate function.
    #[error("answer set programs have no aggregate function `{0}`")]
    Aggregate(&'static str),
}

/// Translates a program to answer set rules, which must be combined with [`THEORY`]. Observer rules
/// are left out, because they do not affect runs. The size is linear in the size of the program,
/// with one exception: each arithmetic operation repeats the part of the body before it.
///
/// # Errors
/// If the program cannot be translated.
pub fn to_asp(program: &Program) -> Result<String, Unsupported> {
    if !program.synchronous.is_empty() {
        return Err(Unsupported::AcrossNodes);
    }
    for term in program.rules.iter().flat_map(|rule| &rule.head.terms) {
        if let HeadTerm::Aggregate(Aggregate { function, .. }) = term
            && function.behavior() == AggregateBehavior::Arithmetic
            && *function != AggregateFunction::Sum
        {
            return Err(Unsupported::Aggregate(function.name()));
        }
    }
    let mut text = String::new();
    for &node in &program.nodes {
        let _ = writeln!(text, "node({}).", value_term(program, node)?);
    }
    for (relation, _) in
        program.relations.iter().enumerate().filter(|(_, relation)| relation.builtin)
    {
        let fact = fact_of(program, RelationId(relation as u32), &["M".to_string()]);
        let _ = writeln!(text, "static(N,{fact}) :- node(N), node(M).");
    }
    for given in &program.facts {
        let node = value_term(program, program.node_value(given.node))?;
        let fact = fact_term(program, &given.fact)?;
        let _ = match given.when {
            When::Always => writeln!(text, "static({node},{fact})."),
            When::Step(step) if i128::from(step) > i128::from(MOST) => {
                return Err(Unsupported::Integer(step.into()));
            }
            When::Step(step) => writeln!(text, "event({node},{step},{fact})."),
        };
    }
    for number in 0..program.rules.len() {
        rules::write(program, number, &mut text)?;
    }
    Ok(text)
}

/// Returns a fact as it appears in `holds`, `delivered` and the other atoms of an answer set. The
/// text is exactly what solvers print.
///
/// # Errors
/// If a value of the fact cannot be written.
pub fn fact_term(program: &Program, fact: &Fact) -> Result<String, Unsupported> {
    let values: Result<Vec<String>, _> =
        fact.values.iter().map(|&value| value_term(program, value)).collect();
    Ok(fact_of(program, fact.relation, &values?))
}

/// Returns a value as it appears in atoms.
///
/// # Errors
/// If the value cannot be written.
pub fn value_term(program: &Program, value: Value) -> Result<String, Unsupported> {
    match value {
        Value::Int(i) if i.unsigned_abs() > MOST.unsigned_abs() => {
            Err(Unsupported::Integer(i.into()))
        }
        Value::Int(i) => Ok(i.to_string()),
        _ => quote(&program.symbols.text(value)),
    }
}

fn quote(symbol: &str) -> Result<String, Unsupported> {
    if symbol.contains('\0') {
        return Err(Unsupported::Symbol(symbol.to_string()));
    }
    Ok(format!("\"{}\"", symbol.replace('\\', "\\\\").replace('\n', "\\n").replace('"', "\\\"")))
}

/// Returns `name(columns)`, if `name` is allowed as a predicate and no other predicate has this
/// name. Otherwise, returns `relation("name",columns)`.
fn fact_of(program: &Program, relation: RelationId, columns: &[String]) -> String {
    let relation = program.relation(relation);
    let name = &relation.name;
    let plain = name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        && !["not", "relation"].contains(&name.as_str())
        && (name != "node" || relation.builtin);
    let (functor, first) =
        if plain { (name.as_str(), None) } else { ("relation", Some(format!("\"{name}\""))) };
    let arguments: Vec<&str> = first.iter().chain(columns).map(String::as_str).collect();
    if arguments.is_empty() {
        functor.to_string()
    } else {
        format!("{functor}({})", arguments.join(","))
    }
}
