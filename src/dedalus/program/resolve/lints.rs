//! Warns about rules that are valid, but probably do not mean what the author intended. Examples
//! are misspelled constants, messages that never leave their node, and invariants that see only one
//! node.

use super::derivable::no_zero;
use super::suggest::nearest;
use crate::aggregate::AggregateFunction;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::{
    Atom, Comparator, Condition, Destination, Expr, HeadTerm, InitialFact, NegatedTerm, Program,
    RelationId, Rule, RuleKind, SymbolId, Term, Value, When,
};
use crate::source::Span;
use crate::value::Shape;
use rustc_hash::{FxHashMap, FxHashSet};

/// Maximum number of warnings about constants.
const MAX_FINDINGS: usize = 8;

/// Reports the warnings of this module. The program must have no errors.
pub fn warnings(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.first_compound().is_some() {
        diagnostics.extend(orders_sets(program));
    }
    if program.facts.is_empty() || program.nodes.is_empty() {
        return;
    }
    constants(program, diagnostics);
    diagnostics.extend(quoted_integer(program));
    diagnostics
        .extend(program.rules.iter().filter(|_| program.nodes.len() > 1).filter_map(counts_itself));
    match nothing_leaves(program) {
        Some(finding) => diagnostics.push(finding),
        None => super::receivers::warnings(program, diagnostics),
    }
    super::receivers::undeclared_timers(program, diagnostics);
    static_state(program, diagnostics);
    count_is_zero(program, diagnostics);
    let declared = program.properties.iter().filter(|property| property.promise.is_none());
    diagnostics.extend(declared.filter_map(|property| sees_one_node(program, property.relation)));
}

/// Warns about symbols that a body requires but no fact can have, if they look like a misspelled
/// symbol or a variable.
///
/// Rules cannot create symbols. So there are only two ways for a fact to have a symbol. Either a
/// fact of the program has it, or a rule has it as a constant in its head and can fire without it.
fn constants(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let mut known: FxHashSet<SymbolId> = FxHashSet::default();
    let given = program.facts.iter().flat_map(|InitialFact { fact, .. }| fact.values.iter());
    known.extend(given.chain(&program.nodes).filter_map(|value| value.symbol()));
    let rules = || program.rules.iter().chain(&program.observers).chain(&program.synchronous);
    loop {
        let before = known.len();
        for rule in rules() {
            if asked(rule).iter().all(|(symbol, _)| known.contains(symbol)) {
                known.extend(written(rule));
            }
        }
        if known.len() == before {
            break;
        }
    }
    // If only a disabled rule writes a symbol, the mistake is probably in that rule, unless they
    // form a cycle.
    let introduced = |rule| {
        written(rule)
            .into_iter()
            .filter(move |symbol| asked(rule).iter().all(|(own, _)| own != symbol))
    };
    let introduced: FxHashSet<SymbolId> = rules().flat_map(introduced).collect();
    let mut reported = FxHashSet::default();
    let mut causes = Vec::new();
    let mut consequences = Vec::new();
    for rule in rules() {
        let heads = written(rule);
        for (symbol, span) in asked(rule).into_iter().chain(denied(rule)) {
            if known.contains(&symbol)
                || reported.len() >= MAX_FINDINGS
                || reported.contains(&symbol)
            {
                continue;
            }
            let name = program.symbols.name(symbol);
            let names = known.iter().map(|&known| program.symbols.name(known));
            let near = nearest(name, names);
            let is_repeated = heads.contains(&symbol) && name.len() <= 2;
            let is_variable = rule.variables.iter().any(|variable| variable.to_lowercase() == name);
            if near.is_none() && !is_repeated && !is_variable {
                continue;
            }
            reported.insert(symbol);
            let message = format!("no fact of this program can have the symbol `{name}`");
            let diagnostic =
                Diagnostic::at(codes::UNKNOWN_SYMBOL, span, message, "matches nothing");
            let list = if introduced.contains(&symbol) { &mut consequences } else { &mut causes };
            list.push(match near {
                Some(near) => diagnostic.help(format!("did you mean `{near}`?")),
                None => diagnostic.help("a variable starts with an upper-case letter"),
            });
        }
    }
    diagnostics.extend(if causes.is_empty() { consequences } else { causes });
}

/// Returns the symbols in the positive atoms of a rule.
fn asked(rule: &Rule) -> Vec<(SymbolId, Span)> {
    let terms =
        rule.positive.iter().flat_map(|atom| atom.terms.iter().map(|term| (term, atom.span)));
    let constant = |(term, span): (&Term, Span)| match term {
        Term::Constant(value) => value.symbol().map(|symbol| (symbol, span)),
        Term::Variable(_) | Term::Anonymous => None,
    };
    terms.filter_map(constant).collect()
}

/// Returns the symbols in the negated atoms of a rule.
fn denied(rule: &Rule) -> Vec<(SymbolId, Span)> {
    let terms =
        rule.negative.iter().flat_map(|atom| atom.terms.iter().map(|term| (term, atom.span)));
    let constant = |(term, span): (&NegatedTerm, Span)| match term {
        NegatedTerm::Expr(Expr::Constant(value)) => value.symbol().map(|symbol| (symbol, span)),
        NegatedTerm::Expr(_) | NegatedTerm::Existential(_) => None,
    };
    terms.filter_map(constant).collect()
}

/// Returns the symbols that a rule can write into a fact.
fn written(rule: &Rule) -> Vec<SymbolId> {
    let columns = rule.head.terms.iter().filter_map(|term| match term {
        HeadTerm::Expr(Expr::Constant(value)) => value.symbol(),
        _ => None,
    });
    let bound = rule.conditions.iter().flat_map(|condition| match condition {
        Condition::Bind { value: Expr::Constant(value), .. } => vec![value.symbol()],
        Condition::Compare { left, right, .. } => {
            let constant =
                |side: &Expr| if let Expr::Constant(value) = side { value.symbol() } else { None };
            vec![constant(left), constant(right)]
        }
        Condition::Bind { .. } | Condition::Member { .. } => Vec::new(),
    });
    columns.chain(bound.flatten()).collect()
}

/// Warns about the first symbol such as `"1"` in a program that also has the integer 1.
fn quoted_integer(program: &Program) -> Option<Diagnostic> {
    let mut all: Vec<(Value, Span)> = Vec::new();
    for given in &program.facts {
        all.extend(given.fact.values.iter().map(|&value| (value, given.span)));
    }
    for rule in program.rules.iter().chain(&program.observers).chain(&program.synchronous) {
        let terms = rule.positive.iter().flat_map(|atom| &atom.terms);
        all.extend(terms.filter_map(|term| {
            if let Term::Constant(value) = term { Some((*value, rule.span)) } else { None }
        }));
        let parts = rule.exprs().flat_map(Expr::parts);
        all.extend(parts.filter_map(|part| {
            if let Expr::Constant(value) = part { Some((*value, rule.span)) } else { None }
        }));
    }
    let integers: FxHashSet<i64> = all.iter().filter_map(|(value, _)| value.integer()).collect();
    let (name, span) = all.iter().find_map(|&(value, span)| {
        let name = program.symbols.name(value.symbol()?);
        let integer: i64 = name.parse().ok()?;
        (integer.to_string() == name && integers.contains(&integer)).then_some((name, span))
    })?;
    let message = format!(
        "`\"{name}\"` is a symbol, and not equal to the integer `{name}`, which the program also has"
    );
    let diagnostic = Diagnostic::at(codes::QUOTED_INTEGER, span, message, "quoted here");
    Some(diagnostic.help("write integers without quotes"))
}

/// Warns about `<`, `<=`, `>` and `>=` on sets and maps. Comparisons in a lattice have become
/// functions by now.
fn orders_sets(program: &Program) -> Vec<Diagnostic> {
    let rules = || program.rules.iter().chain(&program.observers).chain(&program.synchronous);
    let mut columns = SetColumns::default();
    for InitialFact { fact, .. } in &program.facts {
        let sets = fact.values.iter().rev().enumerate().filter(|(_, value)| is_set(**value));
        columns.extend(sets.map(|(column, _)| (fact.relation, column)));
    }
    let mut known = None;
    while known.replace(columns.len()) != Some(columns.len()) {
        for rule in rules() {
            for (column, term) in rule.head.terms.iter().rev().enumerate() {
                if matches!(term, HeadTerm::Expr(expr) if may_be_set(rule, expr, &columns)) {
                    columns.insert((rule.head.relation, column));
                }
            }
        }
    }
    let warning = |rule: &Rule, condition: &Condition| {
        let Condition::Compare { comparator, left, right, span, .. } = condition else {
            return None;
        };
        let orders = !matches!(comparator, Comparator::Eq | Comparator::Ne);
        (orders && [left, right].into_iter().any(|side| may_be_set(rule, side, &columns))).then(|| {
            let message = "this comparison orders sets lexicographically instead of testing inclusion";
            Diagnostic::at(codes::ORDERS_SETS, *span, message, "here, `{c}` is greater than `{a, b}`")
                .help("test each element with `X in S`, or read a lattice column: `lattice r(S: set);`")
        })
    };
    rules()
        .flat_map(|rule| rule.conditions.iter().filter_map(|condition| warning(rule, condition)))
        .collect()
}

/// The columns that may have sets or maps. They are counted from the end, because observer rules
/// start with the location.
type SetColumns = FxHashSet<(RelationId, usize)>;

fn is_set(value: Value) -> bool {
    value.compound().is_some_and(|value| value.shape() != Shape::Tuple)
}

/// Returns whether an expression of a rule may have a set or a map as its value.
fn may_be_set(rule: &Rule, expr: &Expr, columns: &SetColumns) -> bool {
    match expr {
        Expr::Constant(value) => is_set(*value),
        Expr::Variable(variable) => rule.positive.iter().any(|atom| {
            let column =
                atom.terms.iter().rev().position(|term| *term == Term::Variable(*variable));
            column.is_some_and(|column| columns.contains(&(atom.relation, column)))
        }),
        Expr::Apply(Function::Join(lattice), _) => {
            matches!(lattice, Lattice::Set | Lattice::Map(_))
        }
        _ => matches!(expr, Expr::Apply(Function::Set | Function::Map | Function::Values, _)),
    }
}

/// Warns about an aggregate over the location of the body whose group is one node.
fn counts_itself(rule: &Rule) -> Option<Diagnostic> {
    let Some(Term::Variable(location)) = rule.location else { return None };
    let is_aggregated = |term: &HeadTerm| match term {
        HeadTerm::Aggregate(aggregate) => {
            aggregate.variable == location && aggregate.keys.is_empty()
        }
        HeadTerm::Expr(_) => false,
    };
    if !matches!(rule.head.destination, Destination::Here)
        || !rule.head.terms.iter().any(is_aggregated)
    {
        return None;
    }
    let name = &rule.variables[location.0 as usize];
    let message = format!("this aggregate over `{name}` reads one node at a time");
    Some(
        Diagnostic::at(codes::COUNTS_ITSELF, rule.head.span, message, "each node reads only its own facts")
            .help("to aggregate over all nodes, use a relation that only properties read, and write it without `#`")
            .help("in a protocol, send the facts to one node with an `@async` rule"),
    )
}

/// Warns if the program has several nodes and sends messages, but each node sends only to itself.
fn nothing_leaves(program: &Program) -> Option<Diagnostic> {
    let mut sends = program
        .rules
        .iter()
        .filter(|rule| rule.kind == RuleKind::Async && program.is_message(rule.head.relation));
    let first = sends.next()?;
    let stays = |rule: &Rule| matches!(rule.head.destination, Destination::Here);
    let names_a_node =
        first.head.terms.iter().any(|term| matches!(term, HeadTerm::Expr(Expr::Variable(_))));
    if program.nodes.len() < 2 || !names_a_node || !stays(first) || !sends.all(stays) {
        return None;
    }
    let message = "every message is sent to its own sender";
    Some(
        Diagnostic::at(codes::NOTHING_LEAVES, first.head.span, message, "sent to the same node")
            .help("write the receiver first, with `#`: `put(#S, V)@async :- …`"),
    )
}

/// Warns about an invariant that joins a relation with itself, as if it could see the facts of all
/// nodes.
fn sees_one_node(program: &Program, never: RelationId) -> Option<Diagnostic> {
    let compares = |rule: &&Rule| {
        let repeats = |at: usize| {
            rule.positive[..at].iter().any(|atom| atom.relation == rule.positive[at].relation)
        };
        rule.head.relation == never
            && rule.location.is_none()
            && (0..rule.positive.len()).any(repeats)
    };
    let rule = program.rules.iter().find(compares).filter(|_| program.nodes.len() > 1)?;
    let relation = &program.relation(never).name;
    let message = format!("`{relation}` compares only facts of the same node");
    Some(
        Diagnostic::at(codes::SEES_ONE_NODE, rule.span, message, "reads one node at a time")
            .help("to compare several nodes, write their locations: `leader(#N, X), leader(#M, Y), N != M`")
            .help("if you mean one node, write its location: `leader(#N, X), leader(#N, Y)`"),
    )
}

/// Warns about a static fact that an `@next` rule treats as state: the rule reads the fact, and
/// keeps it only under a condition or replaces it. Each relation is reported once.
fn static_state(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let mut changing: FxHashMap<RelationId, Vec<(&Rule, &Atom)>> = FxHashMap::default();
    // A static fact can be meant as the start of a sequence, as in `c(N + 1)@next :- c(N), N < 7;`.
    let is_sequence = |rule: &Rule| {
        rule.positive.len() + rule.negative.len() == 1 && rule.repeated_atom().is_none()
    };
    for rule in
        program.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive && !is_sequence(rule))
    {
        for atom in rule.positive.iter().filter(|atom| atom.relation == rule.head.relation) {
            changing.entry(atom.relation).or_default().push((rule, atom));
        }
    }
    // A relation that only grows loses no facts, so its static facts are like those of the first
    // step.
    changing.retain(|&relation, rules| {
        program.relation(relation).lattice.is_none()
            && !rules.iter().any(|(rule, _)| rule.is_exact_persistence())
    });
    for given in program.facts.iter().filter(|given| given.when == When::Always) {
        let Some(rules) = changing.get(&given.fact.relation) else { continue };
        let fits =
            |term: &Term, value: Value| !matches!(*term, Term::Constant(other) if other != value);
        let reads = |(rule, atom): &&(&Rule, &Atom)| {
            rule.location.iter().all(|location| fits(location, program.node_value(given.node)))
                && atom.terms.iter().zip(&given.fact.values).all(|(term, &value)| fits(term, value))
        };
        let Some((rule, _)) = rules.iter().find(reads) else { continue };
        let fact = program.show_fact(given.node, &given.fact);
        let message =
            format!("`{fact}` is true in every step, so no rule can remove or replace it");
        diagnostics.push(
            Diagnostic::at(codes::STATIC_STATE, given.span, message, "missing `@1`")
                .with(rule.span, "this rule computes the next state")
                .help("if the fact is the initial state, write `@1` after it"),
        );
        changing.remove(&given.fact.relation);
    }
}

/// Warns about a body that needs the result 0 from a relation that only one `count` derives.
fn count_is_zero(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let rules = || program.rules.iter().chain(&program.observers);
    let is_count = |term: &HeadTerm| matches!(term, HeadTerm::Aggregate(one) if one.function == AggregateFunction::Count);
    let mut counts: FxHashMap<RelationId, Option<(&Rule, usize)>> = FxHashMap::default();
    for rule in rules() {
        // Columns are counted from the end, because observer rules start with the location.
        let count = rule.head.terms.iter().rev().position(is_count).map(|column| (rule, column));
        counts.entry(rule.head.relation).and_modify(|only| *only = None).or_insert(count);
    }
    counts.retain(|_, count| count.is_some());
    for given in &program.facts {
        counts.remove(&given.fact.relation);
    }
    for (rule, atom) in rules().flat_map(|rule| rule.positive.iter().map(move |atom| (rule, atom)))
    {
        let Some(&Some((count, column))) = counts.get(&atom.relation) else { continue };
        if atom.terms.iter().rev().nth(column).is_some_and(|term| needs_zero(rule, *term)) {
            let name = &program.relation(atom.relation).name;
            let finding = no_zero(AggregateFunction::Count, name, count.head.span, "is at least 1");
            diagnostics.push(finding.with(atom.span, "this rule needs the result 0"));
            counts.remove(&atom.relation);
        }
    }
}

/// Returns whether a rule fires only if a term is less than 1.
fn needs_zero(rule: &Rule, term: Term) -> bool {
    use Comparator::{Eq, Ge, Gt, Le, Lt};
    let Term::Variable(variable) = term else { return term == Term::Constant(Value::Int(0)) };
    rule.conditions.iter().any(|condition| {
        let Condition::Compare { comparator, left, right, .. } = condition else { return false };
        match (left, comparator, right) {
            (Expr::Variable(one), Eq | Le, Expr::Constant(Value::Int(0)))
            | (Expr::Variable(one), Lt, Expr::Constant(Value::Int(1)))
            | (Expr::Constant(Value::Int(0)), Eq | Ge, Expr::Variable(one))
            | (Expr::Constant(Value::Int(1)), Gt, Expr::Variable(one)) => *one == variable,
            _ => false,
        }
    })
}
