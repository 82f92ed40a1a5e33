//! Guesses lemmas: bounds, keys, columns that only grow, and values that a later ballot repeats.
//!
//! A guess is a small body that no simulated run matches. It is used only after it is proved.

use super::claims::Lemma;
use super::rules::{Atom, Literal, Role, Rules, Structure, Time};
use super::samples::{Facts, Row, Samples};
use super::translate::compare;
use crate::terms::Term;
use dedalus::program::{self as checked, Comparator, Expr, HeadTerm, Program, RelationId, Spelling, Value};
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The maximum number of guesses of each kind.
const MAX_GUESSES: usize = 96;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Operand {
    Variable(usize),
    Constant(Value),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Mode {
    Present,
    /// Present in the step of the first atom, or before it.
    Earlier,
    /// No fact matches. Variables that no other atom has stand for any value.
    Absent,
}

/// A body that may have no match.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Guess {
    /// Each atom has a predicate, and a variable for each column.
    pub atoms: Vec<(Mode, usize, Vec<usize>)>,
    pub tests: Vec<(Comparator, Operand, Operand)>,
}

impl Guess {
    /// Returns whether a guess from a certificate has atoms, each of an allowed predicate and with all its columns.
    pub fn fits(&self, rules: &Rules, is_allowed: &dyn Fn(usize) -> bool) -> bool {
        let fits = |(_, at, row): &(Mode, usize, Vec<usize>)| {
            is_allowed(*at) && row.len() == rules.predicates[*at].sorts.len()
        };
        !self.atoms.is_empty() && self.atoms.iter().all(fits)
    }

    /// Returns whether some facts match the body. Only its first tests count.
    pub fn matches(&self, facts: &Facts, tests: usize) -> bool {
        let count = self.atoms.iter().flat_map(|atom| &atom.2).max().map_or(0, |last| last + 1);
        self.extends(facts, (0, u64::MAX), &self.tests[..tests], &mut vec![None; count])
    }

    fn extends(
        &self,
        facts: &Facts,
        (at, latest): (usize, u64),
        tests: &[(Comparator, Operand, Operand)],
        binding: &mut [Option<i64>],
    ) -> bool {
        let Some((mode, predicate, variables)) = self.atoms.get(at) else {
            let value = |operand| match operand {
                Operand::Variable(variable) => binding[variable],
                Operand::Constant(value) => Some(facts.number(value)),
            };
            return tests.iter().all(|&(comparator, left, right)| match comparator {
                Comparator::Eq => value(left) == value(right),
                Comparator::Ne => value(left) != value(right),
                Comparator::Lt | Comparator::Gt => {
                    value(left).cmp(&value(right)).is_lt() == (comparator == Comparator::Lt)
                        && value(left) != value(right)
                }
                Comparator::Le | Comparator::Ge => {
                    value(left).cmp(&value(right)).is_lt() == (comparator == Comparator::Le)
                        || value(left) == value(right)
                }
            });
        };
        let new: Vec<usize> = variables.iter().copied().filter(|&variable| binding[variable].is_none()).collect();
        let mut fits = |row: &Row| {
            let is_equal = variables
                .iter()
                .zip(&row.values)
                .all(|(&variable, &value)| *binding[variable].get_or_insert(value) == value);
            let is_timely = *mode != Mode::Earlier || row.first <= latest;
            let found = is_equal
                && is_timely
                && (*mode == Mode::Absent
                    || self.extends(facts, (at + 1, if at == 0 { row.last } else { latest }), tests, binding));
            new.iter().for_each(|&variable| binding[variable] = None);
            found
        };
        let found = facts.of(*predicate).iter().any(&mut fits);
        if *mode == Mode::Absent { !found && self.extends(facts, (at + 1, latest), tests, binding) } else { found }
    }

    /// Returns the atoms with their modes, and the comparisons as literals. `image` may replace each predicate.
    pub fn terms(&self, rules: &Rules, image: &dyn Fn(usize) -> usize) -> (Vec<(Mode, Atom)>, Vec<Literal>) {
        let column = |variable: usize| {
            let mut columns = self
                .atoms
                .iter()
                .flat_map(|(_, at, row)| row.iter().enumerate().map(move |(column, own)| (*own, *at, column)));
            columns.find(|found| found.0 == variable).map(|(_, at, column)| (&rules.predicates[at], column))
        };
        let variable = |variable: usize| {
            column(variable).map(|(own, column)| Term::variable(format!("G_{variable}"), own.sorts[column].clone()))
        };
        let term = |operand: Operand, other: Operand| match (operand, other) {
            (Operand::Variable(own), _) => variable(own),
            (Operand::Constant(Value::Int(integer)), _) => Some(Term::integer(integer)),
            (Operand::Constant(value), Operand::Variable(other)) => {
                let (own, at) = column(other)?;
                rules
                    .constants
                    .iter()
                    .find(|one| (one.class, one.value) == (own.classes[at], value))
                    .map(|one| one.term.clone())
            }
            (Operand::Constant(_), Operand::Constant(_)) => None,
        };
        let atom = |(mode, at, row): &(Mode, usize, Vec<usize>)| {
            (*mode, Atom { predicate: image(*at), arguments: row.iter().filter_map(|&own| variable(own)).collect() })
        };
        let test = |&(comparator, left, right): &_| {
            Some(Literal::Test(compare(comparator, term(left, right)?, term(right, left)?)))
        };
        (self.atoms.iter().map(atom).collect(), self.tests.iter().filter_map(test).collect())
    }

    /// Returns the lemma. No atom may be absent.
    pub fn lemma(&self, rules: &Rules) -> Lemma {
        let (atoms, tests) = self.terms(rules, &|predicate| predicate);
        let (earlier, others): (Vec<_>, Vec<_>) = atoms.into_iter().partition(|(mode, _)| *mode == Mode::Earlier);
        let body = others.into_iter().map(|(_, atom)| Literal::Positive(atom)).chain(tests).collect();
        Lemma { earlier: earlier.into_iter().map(|(_, atom)| atom).collect(), ..Lemma::new(rules, body) }
    }

    /// Returns the body as the program would write it. `label` returns the words before an atom, and its relation.
    pub fn show(
        &self,
        program: &Program,
        rules: &Rules,
        label: &dyn Fn(usize) -> (&'static str, Option<RelationId>),
    ) -> String {
        let tested = self.tests.iter().flat_map(|test| [test.1, test.2]);
        let tested =
            tested.filter_map(|operand| if let Operand::Variable(variable) = operand { Some(variable) } else { None });
        let uses: Vec<usize> = self.atoms.iter().flat_map(|atom| atom.2.clone()).chain(tested).collect();
        let (mut names, mut texts) = (Vec::<(usize, String)>::new(), Vec::new());
        for (mode, predicate, row) in &self.atoms {
            let ((words, relation), own) = (label(*predicate), &rules.predicates[*predicate]);
            // A shared relation has lost its location.
            let missing = relation.map_or(0, |id| {
                usize::from(!program.environment.unlocated.contains(&id)) + program.relation(id).arity - row.len()
            });
            let mut columns = vec!["_".to_string(); missing];
            for (column, &variable) in row.iter().enumerate() {
                if uses.iter().filter(|&&other| other == variable).count() > 1
                    && names.iter().all(|known| known.0 != variable)
                {
                    let wanted =
                        relation.and_then(|id| column_name(program, id, row.len() - column)).unwrap_or("N".to_string());
                    let mut free =
                        std::iter::once(wanted.clone()).chain((2..).map(|number| format!("{wanted}{number}")));
                    names.extend(
                        free.find(|name| names.iter().all(|known| known.1 != *name)).map(|name| (variable, name)),
                    );
                }
                columns.push(
                    names.iter().find(|known| known.0 == variable).map_or("_".to_string(), |known| known.1.clone()),
                );
            }
            if program.spelling == Spelling::Hash && (own.is_located || missing > 0) {
                columns[0].insert(0, '#');
            }
            let mode = if *mode == Mode::Absent {
                "notin "
            } else if *mode == Mode::Earlier {
                "earlier "
            } else {
                ""
            };
            texts.push(format!(
                "{mode}{words}{}({})",
                relation.map_or(&own.name, |id| &program.relation(id).name),
                columns.join(", ")
            ));
        }
        let operand = |operand| match operand {
            Operand::Variable(variable) => {
                names.iter().find(|known| known.0 == variable).map_or(String::new(), |known| known.1.clone())
            }
            Operand::Constant(value) => program.show_value(value),
        };
        texts.extend(
            self.tests
                .iter()
                .map(|&(comparator, left, right)| format!("{} {comparator} {}", operand(left), operand(right))),
        );
        texts.join(", ")
    }
}

/// Returns the name that rules give to a column of a relation, counted from the end. Returns `None` for its location.
fn column_name(program: &Program, relation: RelationId, from_end: usize) -> Option<String> {
    let mut names = program.rules.iter().chain(&program.observers).flat_map(|rule| {
        let head = rule.head.terms.iter().rev().nth(from_end - 1).filter(|_| rule.head.relation == relation).and_then(
            |term| match term {
                HeadTerm::Expr(Expr::Variable(variable)) => Some(*variable),
                HeadTerm::Aggregate(aggregate) => Some(aggregate.variable),
                HeadTerm::Expr(_) => None,
            },
        );
        let read = rule
            .positive
            .iter()
            .filter(|atom| atom.relation == relation)
            .filter_map(|atom| atom.terms.iter().rev().nth(from_end - 1));
        let read =
            read.filter_map(|term| if let checked::Term::Variable(variable) = term { Some(*variable) } else { None });
        read.chain(head).map(|variable| &rule.variables[variable.0 as usize])
    });
    let name = names
        .find(|name| !name.starts_with('_') && name.trim_end_matches(char::is_numeric) != "X")
        .map_or("X", |name| name.trim_end_matches(char::is_numeric));
    (from_end <= program.relation(relation).arity).then(|| name.to_string())
}

/// Returns the guesses about some predicates that no sample refutes, simple ones first.
pub fn guesses(
    program: &Program,
    rules: &Rules,
    structure: &Structure,
    cone: &BTreeSet<usize>,
    samples: &Samples,
    budget: &Budget,
) -> Vec<Guess> {
    let is_wanted = |&at: &usize| {
        let own = &rules.predicates[at];
        let is_plain = own.role == Role::Derived && (own.time == Time::Local || own.is_kept);
        cone.contains(&at) && own.relation.is_some_and(|id| program.relation(id).lattice.is_none()) && is_plain
    };
    let predicates: Vec<usize> = structure.components.concat().into_iter().filter(is_wanted).collect();
    let guesser = Guesser { rules, samples, budget };
    let bounds = predicates.iter().flat_map(|&at| guesser.bounds(at));
    let orders = predicates.iter().filter(|&&at| structure.is_carried[at]).flat_map(|&at| guesser.orders(program, at));
    let keys: Vec<(Guess, Keyed)> = predicates.iter().flat_map(|&at| guesser.keys(at)).collect();
    // A relation that a message or a log only copies needs no lemma of its own.
    let chooses = |keyed: &&Keyed| rules.predicates[keyed.0].arrival.is_none() && !rules.predicates[keyed.0].is_kept;
    let mut ballots: Vec<Keyed> = keys.iter().flat_map(|(_, keyed)| guesser.ballots(keyed)).collect();
    ballots.sort_by_key(|keyed| !chooses(&keyed));
    let pairs = ballots.iter().flat_map(|one| ballots.iter().rev().map(move |other| (one, other)));
    let repeats = pairs.filter_map(|(one, other)| guesser.repeats(one, other)).take(MAX_GUESSES / 4);
    let mut all: Vec<Guess> = bounds.take(MAX_GUESSES).chain(orders.take(MAX_GUESSES)).collect();
    all.extend(keys.iter().map(|(guess, _)| guess.clone()).take(MAX_GUESSES).chain(repeats));
    all
}

/// A predicate, some columns, and a column that they determine. For a ballot, the last of these columns is its number.
type Keyed = (usize, Vec<usize>, usize);

struct Guesser<'g> {
    rules: &'g Rules,
    samples: &'g Samples,
    budget: &'g Budget,
}

impl Guesser<'_> {
    /// Whether no run matches a guess, and its last test is the reason.
    fn survives(&self, guess: &Guess) -> bool {
        let (runs, count) = (&self.samples.runs, guess.tests.len());
        self.budget.check().is_ok()
            && !runs.iter().any(|run| guess.matches(run, count))
            && runs.iter().any(|run| guess.matches(run, count - 1))
    }

    fn width(&self, predicate: usize) -> usize {
        self.rules.predicates[predicate].classes.len()
    }

    fn is_number(&self, predicate: usize, column: usize) -> bool {
        self.rules.numbers.contains(&self.rules.predicates[predicate].classes[column])
    }

    fn constants(&self, predicate: usize, column: usize) -> impl Iterator<Item = Value> {
        let class = self.rules.predicates[predicate].classes[column];
        self.rules.constants.iter().filter(move |one| one.class == class).map(|one| one.value)
    }

    /// Returns two atoms of a predicate that agree in some columns. Column c of the second one is the variable `width + c`.
    fn pair(
        &self,
        predicate: usize,
        mode: Mode,
        shared: &[usize],
        tests: Vec<(Comparator, Operand, Operand)>,
    ) -> Guess {
        let width = self.width(predicate);
        let other = (0..width).map(|column| if shared.contains(&column) { column } else { width + column }).collect();
        Guess { atoms: vec![(Mode::Present, predicate, (0..width).collect()), (mode, predicate, other)], tests }
    }

    /// A column is above the constants of its class, or never has one of them.
    fn bounds(&self, predicate: usize) -> Vec<Guess> {
        let mut found = Vec::new();
        for column in usize::from(self.rules.predicates[predicate].is_located)..self.width(predicate) {
            let guess = |comparator, value| {
                let tests = vec![(comparator, Operand::Variable(column), Operand::Constant(value))];
                Guess { atoms: vec![(Mode::Present, predicate, (0..self.width(predicate)).collect())], tests }
            };
            let least = self.constants(predicate, column).filter(|value| value.integer().is_some()).min();
            let below =
                least.into_iter().flat_map(|least| [guess(Comparator::Le, least), guess(Comparator::Lt, least)]);
            found.extend(below.into_iter().find(|guess| self.survives(guess)));
        }
        found
    }

    /// A column never falls. While it stays the same, another column keeps each value but its first one.
    fn orders(&self, program: &Program, predicate: usize) -> Vec<Guess> {
        let key = program.keys.iter().find(|key| key.relation.0 as usize == predicate);
        let key: Vec<usize> =
            std::iter::once(0).chain(key.iter().flat_map(|key| key.columns.iter().map(|column| column + 1))).collect();
        let (width, mut found) = (self.width(predicate), Vec::new());
        let (now, then) = (Operand::Variable, |column: usize| Operand::Variable(width + column));
        let columns: Vec<usize> = (0..width).filter(|column| !key.contains(column)).collect();
        let rises = |&column: &usize| {
            self.pair(predicate, Mode::Earlier, &key, vec![(Comparator::Lt, now(column), then(column))])
        };
        let rising: Vec<usize> =
            columns.iter().copied().filter(|at| self.is_number(predicate, *at) && self.survives(&rises(at))).collect();
        found.extend(rising.iter().map(rises));
        for &column in columns.iter().filter(|column| !rising.contains(column)) {
            let scopes = std::iter::once(key.clone()).chain(rising.iter().map(|term| [&key[..], &[*term]].concat()));
            let mut variants = scopes.flat_map(|shared| {
                let is_set = self
                    .constants(predicate, column)
                    .map(|first| vec![(Comparator::Ne, then(column), Operand::Constant(first))]);
                let changes = move |comparator| vec![(comparator, now(column), then(column))];
                let tests = std::iter::once(Vec::new())
                    .chain(is_set)
                    .map(move |before| [before, changes(Comparator::Ne)].concat());
                let tests = tests.chain(self.is_number(predicate, column).then(|| changes(Comparator::Lt)));
                tests.map(move |tests| self.pair(predicate, Mode::Earlier, &shared, tests))
            });
            found.extend(variants.find(|guess| self.survives(guess)));
        }
        found
    }

    /// At most three columns determine another one, in all steps of all nodes.
    fn keys(&self, predicate: usize) -> Vec<(Guess, Keyed)> {
        let (width, mut found) = (self.width(predicate), Vec::<(Guess, Keyed)>::new());
        let mut subsets: Vec<Vec<usize>> =
            (0..1u32 << width.min(8)).map(|bits| (0..width).filter(|at| bits >> at & 1 == 1).collect()).collect();
        subsets.sort_by_key(Vec::len);
        for (key, column) in
            subsets.iter().filter(|key| key.len() <= 3).flat_map(|key| (0..width).map(move |column| (key, column)))
        {
            let is_implied =
                |(_, (_, smaller, own)): &(Guess, Keyed)| *own == column && smaller.iter().all(|at| key.contains(at));
            let guess = self.pair(
                predicate,
                Mode::Present,
                key,
                vec![(Comparator::Ne, Operand::Variable(column), Operand::Variable(width + column))],
            );
            if !key.contains(&column) && !found.iter().any(is_implied) && self.survives(&guess) {
                found.push((guess, (predicate, key.clone(), column)));
            }
        }
        found
    }

    /// Returns the ways to read a key as a ballot that determines a value, perhaps for each slot.
    fn ballots(&self, (predicate, key, column): &Keyed) -> Vec<Keyed> {
        let classes = &self.rules.predicates[*predicate].classes;
        let is_ballot = |&ballot: &usize| self.is_number(*predicate, ballot) && classes[ballot] != classes[*column];
        let has_node = key.iter().chain([column]).any(|&at| classes[at] == self.rules.node_class);
        let with = |ballot: usize| {
            (*predicate, key.iter().copied().filter(|&at| at != ballot).chain([ballot]).collect(), *column)
        };
        (0..classes.len()).filter(is_ballot).filter(|_| !has_node).map(with).collect()
    }

    /// A fact with a greater ballot has the same value as another fact.
    fn repeats(&self, (one, columns, value): &Keyed, (other, others, same): &Keyed) -> Option<Guess> {
        let classes = |at: usize, columns: &[usize], value: usize| -> Vec<usize> {
            columns.iter().chain([&value]).map(|&column| self.rules.predicates[at].classes[column]).collect()
        };
        let (width, slots) = (self.width(*one), columns.len() - 1);
        (classes(*one, columns, *value) == classes(*other, others, *same)).then_some(())?;
        let linked = |column: usize| {
            others[..slots].iter().position(|&at| at == column).map_or(width + column, |at| columns[at])
        };
        let atoms = vec![
            (Mode::Present, *one, (0..width).collect()),
            (Mode::Present, *other, (0..self.width(*other)).map(linked).collect()),
        ];
        let [ballot, earlier, value, same] =
            [columns[slots], width + others[slots], *value, width + same].map(Operand::Variable);
        Some(Guess { atoms, tests: vec![(Comparator::Lt, earlier, ballot), (Comparator::Ne, value, same)] })
            .filter(|guess| self.survives(guess))
    }
}

/// Returns the bodies with an atom of each of two predicates. The second one is absent, or a column of it may differ from one of
/// the first.
pub fn pairs(rules: &Rules, one: usize, other: usize) -> Vec<Guess> {
    let (first, second, mut all) = (&rules.predicates[one].classes, &rules.predicates[other].classes, Vec::new());
    for row in links(first, second) {
        let with = |mode, tests| Guess {
            atoms: vec![(Mode::Present, one, (0..first.len()).collect()), (mode, other, row.clone())],
            tests,
        };
        let columns = (0..first.len()).flat_map(|left| (0..row.len()).map(move |right| (left, right)));
        let apart = columns.filter(|&(left, right)| first[left] == second[right] && row[right] >= first.len());
        let apart =
            apart.map(|(left, right)| vec![(Comparator::Ne, Operand::Variable(left), Operand::Variable(row[right]))]);
        all.extend(std::iter::once(Vec::new()).chain(apart).map(|tests| with(Mode::Present, tests)));
        all.extend((one != other).then(|| with(Mode::Absent, Vec::new())));
    }
    all
}

/// Returns the ways to give each column of a second atom a new variable, or one of the first atom with the same class.
fn links(first: &[usize], second: &[usize]) -> Vec<Vec<usize>> {
    second.iter().enumerate().fold(vec![Vec::new()], |rows, (column, class)| {
        let options =
            || std::iter::once(first.len() + column).chain((0..first.len()).filter(|&at| first[at] == *class));
        rows.iter().flat_map(|row| options().map(|variable| [&row[..], &[variable]].concat())).take(1 << 8).collect()
    })
}
