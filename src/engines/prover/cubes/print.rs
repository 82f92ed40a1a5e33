//! Prints cubes in the syntax of lemmas, so that users can paste them into their programs.

use super::{Aspect, Cube, Destructor, Operand, RelationAspect, tables};
use crate::translate::{
    AggregateKind, ClausalProgram, PredicateId, PredicateKind, predicate_of, remembered_message,
    stored_message,
};
use dedalus::program::connections::WIRE_COLUMNS;
use dedalus::program::{
    ConnectionPart, Expr, HeadTerm, Program, RelationId, Rule, Spelling, Term, VariableId,
};
use itertools::Itertools as _;
use std::collections::BTreeMap;

/// The keywords before the two columns of a message's *stamp*, which say who sent it and when, and
/// the names of variables in these columns.
const STAMP_KEYWORDS: [&str; 2] = ["from", "at"];
const STAMP_VARIABLES: [&str; 2] = ["From", "At"];

/// Whether a cube is about states or static facts, and names no generated relation, so that a
/// lemma can state it.
pub(crate) fn is_writable(cube: &Cube, program: &Program, rules: &ClausalProgram) -> bool {
    let has_name = |predicate: PredicateId| {
        let whole = rules.merged_from(predicate).unwrap_or(predicate);
        let is_built_in = predicate == rules.node || Some(predicate) == rules.restarted;
        is_built_in
            || rules.predicates[whole].relation.is_some()
            || remembered_message(program, predicate).is_some()
    };
    let is_memory = |(aspect, predicate): RelationAspect| {
        aspect == Aspect::Kept && stored_message(program, rules, predicate).is_some()
    };
    // A lemma cannot take the remainder of a constant, as in `n % 2`.
    let is_size = |predicate: PredicateId| program.size_constant(RelationId(predicate.0)).is_some();
    let mut sides = cube.tests.iter().flat_map(|&(_, left, right)| [left, right]);
    let may_divide_size = tables(cube).any(|(_, predicate)| is_size(predicate))
        && sides.any(|side| matches!(side, Operand::Remainder(..)));
    // In a lemma, these would include the messages on connections, and the timers that wait.
    let is_redirected = |(aspect, predicate): (Aspect, PredicateId)| {
        let relation = RelationId(predicate.0);
        let mut parts = [ConnectionPart::Wire, ConnectionPart::TimerKept].into_iter();
        matches!(aspect, Aspect::Flying | Aspect::Sent)
            && parts.any(|part| program.connection_helper(relation, part).is_some())
    };
    let is_static = tables(cube).all(|(_, predicate)| rules[predicate].is_static());
    (cube.is_about_states() || is_static)
        && !tables(cube).any(is_redirected)
        && tables(cube).all(|table| has_name(table.1) || is_memory(table))
        && !may_divide_size
}

/// Returns a cube as a lemma would write it, such as `flying grant(#N), notin kept token(#N)`.
pub(crate) fn show(cube: &Cube, program: &Program, rules: &ClausalProgram) -> String {
    let mut cube = with_whole_values(cube.clone(), rules);
    let mut names = variable_names(&cube, program, rules);

    // A lemma writes the size of a role as its constant.
    cube.present.retain(|((_, predicate), row)| {
        let constant = program.size_constant(RelationId(predicate.0));
        let (Some(constant), [Operand::Variable(size)]) = (constant, &row[..]) else { return true };
        let is_named = program.constants.contains_key(&names[size]);
        if !is_named {
            names.insert(*size, constant.to_string());
        }
        is_named
    });
    show_scope(&cube, &names, program, rules)
}

/// Replaces the parts of lattice relations by these relations, and for sets by `X in S`.
fn with_whole_values(mut cube: Cube, rules: &ClausalProgram) -> Cube {
    let mut last_variable = cube.variables().into_iter().max().unwrap_or(0);
    let mut rewrite = |((aspect, predicate), mut row): (RelationAspect, Vec<Operand>)| {
        let mut literals = Cube::default();
        let merged = rules.merged_from(predicate).unwrap_or(predicate);
        if rules[merged].kind == PredicateKind::Aggregate(AggregateKind::Collection, predicate) {
            last_variable += 1;
            let set = Operand::Variable(last_variable);
            let element = std::mem::replace(&mut row[rules[merged].sorts.len() - 1], set);
            literals.patterns.push((Destructor::Member, vec![set, element]));
        }
        literals.present.push(((aspect, merged), row));
        literals
    };

    cube.visit_scopes(&mut |scope| {
        let inner_patterns = std::mem::take(&mut scope.patterns);
        for atom in std::mem::take(&mut scope.present) {
            scope.conjoin(rewrite(atom));
        }
        scope.patterns.extend(inner_patterns);
        for atom in std::mem::take(&mut scope.absent) {
            let literals = rewrite(atom);
            if literals.patterns.is_empty() {
                scope.absent.extend(literals.present);
            } else {
                scope.unless.push(literals);
            }
        }
    });
    cube
}

fn show_scope(
    cube: &Cube,
    names: &BTreeMap<usize, String>,
    program: &Program,
    rules: &ClausalProgram,
) -> String {
    let operand = |operand: &Operand| match operand {
        Operand::Variable(variable) => names[variable].clone(),
        Operand::Constant(value) => program.show_value(*value),
        Operand::Plus(variable, offset) => format!("{} + {offset}", names[variable]),
        Operand::Remainder(variable, divisor) => format!("{} % {divisor}", names[variable]),
    };
    let atom = |(table, row): &(RelationAspect, Vec<Operand>)| {
        show_atom(program, rules, *table, row.iter().map(operand).collect())
    };

    let mut literals: Vec<String> = cube.present.iter().map(atom).collect();
    for (destructor, row) in &cube.patterns {
        let texts: Vec<String> = row.iter().map(operand).collect();
        literals.push(match destructor {
            Destructor::Fields => format!("{} == ({})", texts[0], texts[1..].join(", ")),
            Destructor::Member => format!("{} in {}", texts[1], texts[0]),
            Destructor::Entry => format!("at({}, {}) == {}", texts[0], texts[1], texts[2]),
        });
    }
    let negations = cube.absent.iter().map(|negated| {
        let ((_, predicate), _) = negated;
        match program.size_constant(RelationId(predicate.0)) {
            Some(_) => format!("notin ({})", atom(negated)),
            None => format!("notin {}", atom(negated)),
        }
    });
    // A message and its wire have the same text.
    literals.extend(negations.dedup());
    for (comparator, left, right) in &cube.tests {
        literals.push(format!("{} {comparator} {}", operand(left), operand(right)));
    }
    for nested in &cube.unless {
        literals.push(format!("notin ({})", show_scope(nested, names, program, rules)));
    }
    literals.join(", ")
}

/// Returns an atom as a lemma would write it, given the texts of its columns. Those of a message
/// may be followed by its stamp, as in `sent vote(#N, X) from M at 3`.
pub(crate) fn show_atom(
    program: &Program,
    rules: &ClausalProgram,
    (aspect, predicate): RelationAspect,
    mut columns: Vec<String>,
) -> String {
    if let Some(constant) = program.size_constant(RelationId(predicate.0))
        && let Some(size) = columns.last()
    {
        return format!("{constant} == {size}");
    }

    let memory = remembered_message(program, predicate);
    if let Some(message) = memory.or_else(|| stored_message(program, rules, predicate)) {
        // It is located at the sender. Its first column is the receiver, unless that is fixed.
        let sender = columns.remove(0);
        if columns.len() == program.relation(message).arity {
            columns.insert(0, "_".to_string());
        }
        let atom = show_atom(program, rules, (Aspect::Once, predicate_of(message)), columns);
        return if sender == "_" { atom } else { format!("{atom} from {sender}") };
    }

    if let Some(wire) = program.relation_ids().find(|&id| predicate_of(id) == predicate)
        && program.connection_part(wire) == Some(ConnectionPart::Wire)
        && columns[1..=WIRE_COLUMNS].iter().all(|text| text == "_")
    {
        columns.drain(1..=WIRE_COLUMNS);
        let message = predicate_of(program.source_relation(wire));
        return show_atom(program, rules, (aspect, message), columns);
    }

    let width = rules[predicate].sorts.len();
    let stamp: String = std::iter::zip(STAMP_KEYWORDS, columns.split_off(width))
        .filter(|(_, text)| text != "_")
        .map(|(keyword, text)| format!(" {keyword} {text}"))
        .collect();

    let relation = program.relations.get(predicate.index());
    let has_location = predicate != rules.node
        && !program.environment.unlocated.contains(&RelationId(predicate.0));
    if has_location {
        // The translation drops the location of a relation that all nodes share.
        if relation.is_some_and(|relation| relation.arity == width) {
            columns.insert(0, "_".to_string());
        }
        if program.spelling == Spelling::Hash
            && let Some(location) = columns.first_mut()
        {
            location.insert(0, '#');
        }
    }

    let name = match relation {
        Some(relation) => &relation.name,
        None if predicate == rules.node => "node",
        None => &rules[predicate].name,
    };
    format!("{}{name}({}){stamp}", aspect.prefix(), columns.join(", "))
}

/// Names each variable after the first column in which it occurs, or `_` if it occurs only once.
fn variable_names(
    cube: &Cube,
    program: &Program,
    rules: &ClausalProgram,
) -> BTreeMap<usize, String> {
    let occurrences = cube.variables().into_iter().counts();
    let mut stems = Vec::new();
    for ((_, predicate), row) in cube.atoms() {
        for (column, operand) in row.iter().enumerate() {
            stems.extend(
                operand
                    .variable()
                    .map(|variable| (variable, column_name(program, rules, *predicate, column))),
            );
        }
    }
    // The others are parts of values.
    stems.extend(cube.variables().into_iter().map(|variable| (variable, "X")));

    let mut names = BTreeMap::new();
    for (variable, stem) in stems.into_iter().unique_by(|&(variable, _)| variable) {
        let name =
            if occurrences[&variable] == 1 { "_".to_string() } else { unused_name(stem, &names) };
        names.insert(variable, name);
    }
    names
}

/// For the stem `N`, returns the first of `N`, `N2`, `N3`, … that is not among the `names`.
fn unused_name(stem: &str, names: &BTreeMap<usize, String>) -> String {
    let mut name = stem.to_string();
    let mut number = 1;
    while names.values().contains(&name) {
        number += 1;
        name = format!("{stem}{number}");
    }
    name
}

/// Returns a name for a variable in a column, if possible one that the program's rules use there.
fn column_name<'p>(
    program: &'p Program,
    rules: &ClausalProgram,
    predicate: PredicateId,
    column: usize,
) -> &'p str {
    let width = rules[predicate].sorts.len();
    if column >= width {
        return STAMP_VARIABLES[column - width];
    }
    let named = rules[predicate].relation.or_else(|| stored_message(program, rules, predicate));
    let Some(relation) = named else { return "N" };

    // Columns are counted from the end, because only some atoms start with a location.
    let from_end = width - 1 - column;
    let is_location = from_end >= program.relation(relation).arity;
    if is_location {
        return "N";
    }

    for rule in program.rules_and_observers() {
        for variable in variables_in_column(rule, relation, from_end) {
            let stem = rule.variables[variable].trim_end_matches(char::is_numeric);
            let is_descriptive = !stem.starts_with('_') && stem != "X";
            if is_descriptive {
                return stem;
            }
        }
    }
    "X"
}

/// Returns the variables that the positive atoms and the head of a rule have in a column.
fn variables_in_column(rule: &Rule, relation: RelationId, from_end: usize) -> Vec<VariableId> {
    let mut variables = Vec::new();
    for atom in rule.positive.iter().filter(|atom| atom.relation == relation) {
        if let Some(Term::Variable(variable)) = atom.terms.iter().nth_back(from_end) {
            variables.push(*variable);
        }
    }
    if rule.head.relation == relation {
        match rule.head.terms.iter().nth_back(from_end) {
            Some(HeadTerm::Expr(Expr::Variable(variable))) => variables.push(*variable),
            Some(HeadTerm::Aggregate(aggregate)) => variables.push(aggregate.variable),
            Some(HeadTerm::Expr(_)) | None => {}
        }
    }
    variables
}
