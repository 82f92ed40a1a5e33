//! Matches, translates and prints cubes. Here, their tables have the numbers and the columns of
//! predicates.

use crate::claims::Lemma;
use crate::smt::instantiation::Picture;
use crate::smt::terms::{Head, Sort, Term};
use crate::translate::compare;
use crate::translate::rules::{Atom, Literal, Rules};
use crate::translate::sorts::overloaded;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use dedalus::program::cube::{Aspect, Cube, Operand, Table};
use dedalus::program::{
    self as checked, Comparator, Expr, HeadTerm, Program, RelationId, Spelling, Value,
};
use std::collections::BTreeMap;

pub type Test = (Comparator, Operand, Operand);

/// The columns of a fact as numbers in the order of their values, with the first and the last step
/// in which it holds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub values: Vec<i64>,
    pub first: u64,
    pub last: u64,
}

/// The facts of a run or of a state.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Facts {
    pub rows: BTreeMap<Table, Vec<Row>>,
    /// The numbers of the constants, if a solver has chosen them.
    pub constants: BTreeMap<Value, i64>,
}

impl Facts {
    /// Returns the facts that a model of the solver has in the copies of some tables.
    pub fn in_model(rules: &Rules, copies: &BTreeMap<Table, usize>, picture: &Picture) -> Facts {
        let mut facts = Facts {
            rows: copies.keys().map(|&table| (table, Vec::new())).collect(),
            ..Facts::default()
        };
        for fact in &picture.facts {
            let name = fact.function.name.strip_prefix("r.").filter(|_| fact.value == 1);
            for (&table, _) in
                copies.iter().filter(|(_, copy)| name == Some(&rules.predicates[**copy].name))
            {
                facts.add(table, fact.arguments.to_vec(), 0);
            }
            let is_it = |term: &Term| matches!(term.head(), Head::Function(function) if *function == fact.function);
            facts.constants.extend(
                rules
                    .constants
                    .iter()
                    .filter(|one| is_it(&one.term))
                    .map(|one| (one.value, fact.value)),
            );
        }
        facts
    }

    pub fn of(&self, table: Table) -> &[Row] {
        self.rows.get(&table).map_or(&[], Vec::as_slice)
    }

    pub fn number(&self, value: Value) -> i64 {
        self.constants.get(&value).copied().unwrap_or_else(|| match value {
            Value::Int(integer) => integer,
            Value::Symbol(_) => (1 << 60) + value.hash_word() as i64,
            // Tuples such as timestamps keep their order, as long as their first fields are small.
            Value::Compound(_) => {
                let digit = |at: usize| {
                    value.fields().and_then(|fields| fields.get(at).copied()).map_or(0, |field| {
                        field.integer().map_or(512 + field.hash_word() as i64 % 512, |own| {
                            own.clamp(-255, 255) + 256
                        })
                    })
                };
                (1 << 61)
                    + (digit(0) << 50)
                    + (digit(1) << 40)
                    + (digit(2) << 30)
                    + (value.hash_word() >> 34) as i64
            }
        })
    }

    /// Notes that a fact holds in a step.
    pub fn add(&mut self, table: Table, values: Vec<i64>, step: u64) {
        let rows = self.rows.entry(table).or_default();
        match rows.binary_search_by(|row| row.values.cmp(&values)) {
            Ok(at) => rows[at].last = step,
            Err(at) => rows.insert(at, Row { values, first: step, last: step }),
        }
    }

    /// Returns the value of an operand, unless its variable is beyond the bound ones.
    fn value(&self, operand: Operand, binding: &[i64]) -> Option<i64> {
        Some(match operand {
            Variable(at) => *binding.get(at)?,
            Constant(value) => self.number(value),
            Plus(at, offset) => binding.get(at)?.saturating_add(offset),
            Remainder(at, divisor) => binding.get(at)? % divisor,
        })
    }

    fn passes(&self, &(comparator, left, right): &Test, binding: &[i64]) -> bool {
        let (Some(left), Some(right)) = (self.value(left, binding), self.value(right, binding))
        else {
            return true;
        };
        match comparator {
            Comparator::Eq => left == right,
            Comparator::Ne => left != right,
            Comparator::Lt => left < right,
            Comparator::Le => left <= right,
            Comparator::Gt => left > right,
            Comparator::Ge => left >= right,
        }
    }

    /// Whether the comparisons and the negated atoms of a cube are true for these values of its
    /// first variables.
    pub fn satisfies(&self, cube: &Cube, binding: &[i64]) -> bool {
        let fits = |(&operand, value): (&Operand, &i64)| {
            self.value(operand, binding).is_none_or(|own| own == *value)
        };
        let is_present = |(table, operands): &(Table, Vec<Operand>)| {
            self.of(*table).iter().any(|row| operands.iter().zip(&row.values).all(fits))
        };
        cube.tests.iter().all(|test| self.passes(test, binding))
            && !cube.absent.iter().any(is_present)
    }
}

/// Finds matches of a cube.
pub struct Matcher {
    /// Its variables are numbered in the order in which atoms bind them.
    cube: Cube,
    /// Their values in the latest match.
    pub binding: Vec<i64>,
    /// The number of rows and tables that it has looked at.
    pub visits: u64,
}

impl Matcher {
    pub fn new(cube: &Cube) -> Matcher {
        Matcher { cube: renumbered(cube.clone()), binding: Vec::new(), visits: 0 }
    }

    pub fn matches(&mut self, facts: &Facts) -> bool {
        self.binding.clear();
        self.extends(facts, 0, u64::MAX)
    }

    /// Matches the atoms from `at` on. `latest` is the last step of the first atom's fact.
    fn extends(&mut self, facts: &Facts, at: usize, latest: u64) -> bool {
        self.visits += 2;
        let Some(&((aspect, predicate), _)) = self.cube.present.get(at) else {
            return facts.satisfies(&self.cube, &self.binding);
        };
        let bound = self.binding.len();
        for row in
            facts.of((if aspect == Aspect::Earlier { Aspect::Plain } else { aspect }, predicate))
        {
            self.visits += 1;
            self.binding.truncate(bound);
            let mut fits = aspect != Aspect::Earlier || row.first <= latest;
            for (&operand, &value) in self.cube.present[at].1.iter().zip(&row.values) {
                match facts.value(operand, &self.binding) {
                    Some(known) => fits &= known == value,
                    None => self.binding.push(value),
                }
            }
            let passes =
                fits && self.cube.tests.iter().all(|test| facts.passes(test, &self.binding));
            if passes && self.extends(facts, at + 1, if at == 0 { row.last } else { latest }) {
                return true;
            }
        }
        false
    }
}

fn operands_mut(cube: &mut Cube) -> impl Iterator<Item = &mut Operand> {
    let columns = cube.present.iter_mut().chain(&mut cube.absent).flat_map(|(_, row)| row);
    columns.chain(cube.tests.iter_mut().flat_map(|(_, left, right)| [left, right]))
}

/// Numbers the variables in the order in which they first occur.
fn renumbered(mut cube: Cube) -> Cube {
    let mut numbers = BTreeMap::new();
    for variable in operands_mut(&mut cube).filter_map(Operand::variable_mut) {
        let next = numbers.len();
        *variable = *numbers.entry(*variable).or_insert(next);
    }
    cube
}

/// Returns a cube in which equal columns share a variable, and no two negated atoms share one that
/// stands for any value.
pub fn normalized(mut cube: Cube) -> Cube {
    let bound: usize = cube.present.iter().map(|(_, row)| row.len()).sum();
    let free = operands_mut(&mut cube)
        .filter_map(Operand::variable_mut)
        .filter(|variable| **variable >= bound);
    free.zip(bound..).for_each(|(variable, number)| *variable = number);
    while let Some(at) = cube
        .tests
        .iter()
        .position(|test| matches!(test, (Comparator::Eq, Variable(_), Variable(_))))
    {
        let (_, Variable(one), Variable(other)) = cube.tests.remove(at) else { continue };
        operands_mut(&mut cube)
            .filter_map(Operand::variable_mut)
            .filter(|own| **own == one)
            .for_each(|own| *own = other);
    }
    cube.tests.sort();
    cube.absent.sort();
    renumbered(cube)
}

/// Returns the cube that any fact of a table matches.
pub fn any_fact(rules: &Rules, table: Table) -> Cube {
    Cube {
        present: vec![(table, (0..rules.columns(table).len()).map(Variable).collect())],
        ..Cube::default()
    }
}

/// Returns two atoms of a predicate that agree in some columns. Column c of the second one is the
/// variable `width + c`.
pub fn pair(
    rules: &Rules,
    first: Table,
    second: Aspect,
    shared: &[usize],
    tests: Vec<Test>,
) -> Cube {
    let mut cube = Cube { tests, ..any_fact(rules, first) };
    let width = cube.present[0].1.len();
    let row = (0..width)
        .map(|column| Variable(if shared.contains(&column) { column } else { width + column }));
    cube.present.push(((second, first.1), row.collect()));
    cube
}

/// Returns the cubes that break the key of a relation that nodes carry, one for each column that it
/// determines.
pub fn keys(program: &Program, rules: &Rules) -> Vec<Cube> {
    let mut cubes = Vec::new();
    for key in program.keys.iter().filter(|key| rules.has_state(key.relation.0 as usize)) {
        let table = (Aspect::Kept, key.relation.0 as usize);
        let shared: Vec<usize> =
            [0].into_iter().chain(key.columns.iter().map(|column| column + 1)).collect();
        let width = rules.columns(table).len();
        let differs = (0..width)
            .filter(|at| !shared.contains(at))
            .map(|at| (Comparator::Ne, Variable(at), Variable(width + at)));
        cubes.extend(differs.map(|test| pair(rules, table, Aspect::Kept, &shared, vec![test])));
    }
    cubes
}

/// Returns whether a cube, which may come from a certificate, reads only allowed tables and has
/// [`terms`].
pub fn fits(cube: &Cube, rules: &Rules, is_allowed: &dyn Fn(Table) -> bool) -> bool {
    cube.atoms().all(|(table, _)| is_allowed(*table)) && terms(cube, rules, "G").is_some()
}

/// Returns the row of each atom, and the comparisons. Returns `None` if columns or sorts do not
/// fit, or if a variable is unbound.
pub fn terms(cube: &Cube, rules: &Rules, prefix: &str) -> Option<(Vec<Vec<Term>>, Vec<Literal>)> {
    let sort_of = |operand: Operand| {
        let mut columns =
            cube.atoms().flat_map(|(table, row)| row.iter().zip(rules.columns(*table)));
        let variable = Variable(operand.variable()?);
        columns.find(|(own, _)| **own == variable).map(|(_, (_, sort))| sort)
    };
    let term = |operand: Operand, sort: &Sort| {
        let variable = |at: usize| Term::variable(format!("{prefix}_{at}"), sort.clone());
        let term = match operand {
            Variable(at) => variable(at),
            Constant(Value::Int(integer)) => Term::integer(integer),
            Constant(value) => rules
                .constants
                .iter()
                .find(|one| one.value == value && one.term.sort() == *sort)?
                .term
                .clone(),
            Plus(at, offset) => variable(at).plus(offset),
            Remainder(_, ..=0) => return None,
            Remainder(at, divisor) => {
                overloaded("remainder", vec![variable(at), Term::integer(divisor)], Sort::Int)
            }
        };
        (term.sort() == *sort && sort_of(operand).is_none_or(|own| own == *sort)).then_some(term)
    };
    let atom = |(table, row): &(Table, Vec<Operand>)| {
        let columns = rules.columns(*table);
        (row.len() == columns.len()
            && row.iter().all(|one| matches!(one, Variable(_) | Constant(_))))
        .then_some(())?;
        row.iter().zip(&columns).map(|(&operand, (_, sort))| term(operand, sort)).collect()
    };
    let test = |&(comparator, left, right): &Test| {
        let sort = sort_of(left).or(sort_of(right))?;
        let is_bound = [left, right].into_iter().all(|side| {
            side.variable()
                .is_none_or(|at| cube.present.iter().any(|(_, row)| row.contains(&Variable(at))))
        });
        (is_bound && (sort == Sort::Int || matches!(comparator, Comparator::Eq | Comparator::Ne)))
            .then_some(())?;
        Some(Literal::Test(compare(comparator, term(left, &sort)?, term(right, &sort)?)))
    };
    Some((
        cube.atoms().map(atom).collect::<Option<_>>()?,
        cube.tests.iter().map(test).collect::<Option<_>>()?,
    ))
}

/// Returns the lemma for a cube about whole runs, if it is one that induction on its first atom can
/// prove.
pub fn lemma(cube: &Cube, rules: &Rules) -> Option<Lemma> {
    let has_first_step =
        |(_, at): Table| rules.predicates.get(at).is_some_and(|own| own.has_first_step());
    let starts_plain = cube.present.first()?.0.0 == Aspect::Plain;
    (starts_plain
        && cube.absent.is_empty()
        && !cube.is_about_states()
        && fits(cube, rules, &has_first_step))
    .then_some(())?;
    let (rows, tests) = terms(cube, rules, "G")?;
    let atoms = |aspect: Aspect| {
        let atoms = cube.present.iter().zip(&rows).filter(move |((table, _), _)| table.0 == aspect);
        atoms.map(|((table, _), row)| Atom { predicate: table.1, arguments: row.clone() })
    };
    let body = atoms(Aspect::Plain).map(Literal::Positive).chain(tests).collect();
    Some(Lemma { earlier: atoms(Aspect::Earlier).collect(), ..Lemma::new(rules, body) })
}

/// Whether a lemma can state a cube, because it names no generated relation.
pub fn is_writable(cube: &Cube, rules: &Rules) -> bool {
    cube.is_about_states()
        && cube.atoms().all(|((_, at), _)| rules.predicates[*at].relation.is_some())
}

/// Returns an atom as a lemma would write it, given the texts of its columns.
pub fn show_atom(
    program: &Program,
    rules: &Rules,
    (aspect, at): Table,
    mut columns: Vec<String>,
) -> String {
    let own = &rules.predicates[at];
    let stamp = ["from", "at"].into_iter().zip(columns.split_off(own.sorts.len()));
    let stamp: String = stamp
        .filter(|(_, text)| text != "_")
        .map(|(word, text)| format!(" {word} {text}"))
        .collect();
    let relation = program.relations.get(at);
    if !program.environment.unlocated.contains(&RelationId(at as u32)) {
        // A shared relation has lost its location.
        columns.splice(
            0..0,
            relation.filter(|relation| relation.arity == own.sorts.len()).map(|_| "_".to_string()),
        );
        columns
            .first_mut()
            .filter(|_| program.spelling == Spelling::Hash)
            .into_iter()
            .for_each(|node| node.insert(0, '#'));
    }
    format!(
        "{}{}({}){stamp}",
        aspect.prefix(),
        relation.map_or(&own.name, |relation| &relation.name),
        columns.join(", ")
    )
}

/// Returns a cube as a lemma would write it.
pub fn show(cube: &Cube, program: &Program, rules: &Rules) -> String {
    let uses: Vec<usize> =
        operands_mut(&mut cube.clone()).filter_map(|operand| operand.variable()).collect();
    let mut names = BTreeMap::<usize, String>::new();
    for ((_, at), row) in cube.atoms() {
        let own = &rules.predicates[*at];
        for (column, variable) in
            row.iter().enumerate().filter_map(|(column, one)| Some((column, one.variable()?)))
        {
            let wanted = match column.checked_sub(own.sorts.len()) {
                Some(stamp) => ["From", "At"][stamp].to_string(),
                None => own
                    .relation
                    .and_then(|id| column_name(program, id, own.sorts.len() - column))
                    .unwrap_or("N".to_string()),
            };
            let mut options =
                [wanted.clone()].into_iter().chain((2..).map(|number| format!("{wanted}{number}")));
            let name = options.find(|name| names.values().all(|taken| taken != name));
            let is_repeated = uses.iter().filter(|&&other| other == variable).count() > 1;
            names
                .entry(variable)
                .or_insert(name.filter(|_| is_repeated).unwrap_or("_".to_string()));
        }
    }
    let operand = |operand: &Operand| match operand {
        Variable(at) => names[at].clone(),
        Constant(value) => program.show_value(*value),
        Plus(at, offset) => format!("{} + {offset}", names[at]),
        Remainder(at, divisor) => format!("{} % {divisor}", names[at]),
    };
    let atom = |(table, row): &(Table, Vec<Operand>)| {
        show_atom(program, rules, *table, row.iter().map(operand).collect())
    };
    let atoms = cube
        .present
        .iter()
        .map(atom)
        .chain(cube.absent.iter().map(|one| format!("notin {}", atom(one))));
    let tests = cube.tests.iter().map(|(comparator, left, right)| {
        format!("{} {comparator} {}", operand(left), operand(right))
    });
    atoms.chain(tests).collect::<Vec<_>>().join(", ")
}

/// Returns the name that rules give to a column of a relation, counted from the end. Returns `None`
/// for its location.
fn column_name(program: &Program, relation: RelationId, from_end: usize) -> Option<String> {
    let mut names = program.rules.iter().chain(&program.observers).flat_map(|rule| {
        let head = rule
            .head
            .terms
            .iter()
            .rev()
            .nth(from_end - 1)
            .filter(|_| rule.head.relation == relation)
            .and_then(|term| match term {
                HeadTerm::Expr(Expr::Variable(variable)) => Some(*variable),
                HeadTerm::Aggregate(aggregate) => Some(aggregate.variable),
                HeadTerm::Expr(_) => None,
            });
        let read = rule
            .positive
            .iter()
            .filter(|atom| atom.relation == relation)
            .filter_map(|atom| atom.terms.iter().rev().nth(from_end - 1));
        let read = read.filter_map(|term| {
            if let checked::Term::Variable(variable) = term { Some(*variable) } else { None }
        });
        read.chain(head).map(|variable| &rule.variables[variable.0 as usize])
    });
    let name = names
        .find(|name| !name.starts_with('_') && name.trim_end_matches(char::is_numeric) != "X")
        .map_or("X", |name| name.trim_end_matches(char::is_numeric));
    (from_end <= program.relation(relation).arity).then(|| name.to_string())
}
