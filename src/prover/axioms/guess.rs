//! Guesses lemmas: bounds, keys, columns that only grow, and values that a later ballot repeats.
//!
//! A guess is a small body that no simulated run matches. It is used only after it is proved.

use crate::induction::cubes;
use crate::induction::cubes::{Matcher, Test};
use crate::instances::samples::Samples;
use crate::translate::rules::{Role, Rules, Structure, Time};
use dedalus::program::cube::{Aspect, Cube, Operand};
use dedalus::program::{Comparator, Program, Value};
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The maximum number of guesses of each kind.
const MAX_GUESSES: usize = 96;

/// Returns the guesses about some predicates that no sample refutes, simple ones first.
pub fn guesses(
    program: &Program,
    rules: &Rules,
    structure: &Structure,
    cone: &BTreeSet<usize>,
    samples: &Samples,
    budget: &Budget,
) -> Vec<Cube> {
    let is_wanted = |&at: &usize| {
        let own = &rules.predicates[at];
        let is_plain = own.role == Role::Derived && (own.time == Time::Local || own.is_kept);
        cone.contains(&at)
            && own.relation.is_some_and(|id| program.relation(id).lattice.is_none())
            && is_plain
    };
    let predicates: Vec<usize> =
        structure.components.concat().into_iter().filter(is_wanted).collect();
    let guesser = Guesser { rules, samples, budget };
    let bounds = predicates.iter().flat_map(|&at| guesser.bounds(at));
    let orders = predicates
        .iter()
        .filter(|&&at| structure.is_carried[at])
        .flat_map(|&at| guesser.orders(program, at));
    let keys: Vec<(Cube, Keyed)> = predicates.iter().flat_map(|&at| guesser.keys(at)).collect();
    // A relation that a message or a log only copies needs no lemma of its own.
    let chooses = |keyed: &&Keyed| {
        rules.predicates[keyed.0].arrival.is_none() && !rules.predicates[keyed.0].is_kept
    };
    let mut ballots: Vec<Keyed> =
        keys.iter().flat_map(|(_, keyed)| guesser.ballots(keyed)).collect();
    ballots.sort_by_key(|keyed| !chooses(&keyed));
    let pairs = ballots.iter().flat_map(|one| ballots.iter().rev().map(move |other| (one, other)));
    let repeats =
        pairs.filter_map(|(one, other)| guesser.repeats(one, other)).take(MAX_GUESSES / 4);
    let mut all: Vec<Cube> = bounds.take(MAX_GUESSES).chain(orders.take(MAX_GUESSES)).collect();
    all.extend(keys.iter().map(|(guess, _)| guess.clone()).take(MAX_GUESSES).chain(repeats));
    all
}

/// A predicate, some columns, and a column that they determine. For a ballot, the last of these
/// columns is its number.
type Keyed = (usize, Vec<usize>, usize);

struct Guesser<'g> {
    rules: &'g Rules,
    samples: &'g Samples,
    budget: &'g Budget,
}

impl Guesser<'_> {
    /// Whether no run matches a guess, and its last test is the reason.
    fn survives(&self, guess: &Cube) -> bool {
        let has_match = |tests: &[Test]| {
            let mut matcher = Matcher::new(&Cube { tests: tests.to_vec(), ..guess.clone() });
            self.samples.runs.iter().any(|run| matcher.matches(run))
        };
        self.budget.check().is_ok()
            && !has_match(&guess.tests)
            && has_match(&guess.tests[..guess.tests.len() - 1])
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

    fn pair(&self, predicate: usize, second: Aspect, shared: &[usize], tests: Vec<Test>) -> Cube {
        cubes::pair(self.rules, (Aspect::Plain, predicate), second, shared, tests)
    }

    /// A column is above the constants of its class, or never has one of them.
    fn bounds(&self, predicate: usize) -> Vec<Cube> {
        let mut found = Vec::new();
        for column in
            usize::from(self.rules.predicates[predicate].is_located)..self.width(predicate)
        {
            let guess = |comparator, value| {
                let tests = vec![(comparator, Operand::Variable(column), Operand::Constant(value))];
                Cube { tests, ..cubes::any_fact(self.rules, (Aspect::Plain, predicate)) }
            };
            let least =
                self.constants(predicate, column).filter(|value| value.integer().is_some()).min();
            let below = least
                .into_iter()
                .flat_map(|least| [guess(Comparator::Le, least), guess(Comparator::Lt, least)]);
            found.extend(below.into_iter().find(|guess| self.survives(guess)));
        }
        found
    }

    /// A column never falls. While it stays the same, another column keeps each value but its first
    /// one.
    fn orders(&self, program: &Program, predicate: usize) -> Vec<Cube> {
        let key = program.keys.iter().find(|key| key.relation.0 as usize == predicate);
        let key: Vec<usize> = std::iter::once(0)
            .chain(key.iter().flat_map(|key| key.columns.iter().map(|column| column + 1)))
            .collect();
        let (width, mut found) = (self.width(predicate), Vec::new());
        let (now, then) = (Operand::Variable, |column: usize| Operand::Variable(width + column));
        let columns: Vec<usize> = (0..width).filter(|column| !key.contains(column)).collect();
        let rises = |&column: &usize| {
            self.pair(
                predicate,
                Aspect::Earlier,
                &key,
                vec![(Comparator::Lt, now(column), then(column))],
            )
        };
        let rising: Vec<usize> = columns
            .iter()
            .copied()
            .filter(|at| self.is_number(predicate, *at) && self.survives(&rises(at)))
            .collect();
        found.extend(rising.iter().map(rises));
        for &column in columns.iter().filter(|column| !rising.contains(column)) {
            let scopes = std::iter::once(key.clone())
                .chain(rising.iter().map(|term| [&key[..], &[*term]].concat()));
            let mut variants = scopes.flat_map(|shared| {
                let is_set = self
                    .constants(predicate, column)
                    .map(|first| vec![(Comparator::Ne, then(column), Operand::Constant(first))]);
                let changes = move |comparator| vec![(comparator, now(column), then(column))];
                let tests = std::iter::once(Vec::new())
                    .chain(is_set)
                    .map(move |before| [before, changes(Comparator::Ne)].concat());
                let tests =
                    tests.chain(self.is_number(predicate, column).then(|| changes(Comparator::Lt)));
                tests.map(move |tests| self.pair(predicate, Aspect::Earlier, &shared, tests))
            });
            found.extend(variants.find(|guess| self.survives(guess)));
        }
        found
    }

    /// At most three columns determine another one, in all steps of all nodes.
    fn keys(&self, predicate: usize) -> Vec<(Cube, Keyed)> {
        let (width, mut found) = (self.width(predicate), Vec::<(Cube, Keyed)>::new());
        let mut subsets: Vec<Vec<usize>> = (0..1u32 << width.min(8))
            .map(|bits| (0..width).filter(|at| bits >> at & 1 == 1).collect())
            .collect();
        subsets.sort_by_key(Vec::len);
        for (key, column) in subsets
            .iter()
            .filter(|key| key.len() <= 3)
            .flat_map(|key| (0..width).map(move |column| (key, column)))
        {
            let is_implied = |(_, (_, smaller, own)): &(Cube, Keyed)| {
                *own == column && smaller.iter().all(|at| key.contains(at))
            };
            let guess = self.pair(
                predicate,
                Aspect::Plain,
                key,
                vec![(
                    Comparator::Ne,
                    Operand::Variable(column),
                    Operand::Variable(width + column),
                )],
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
        let is_ballot = |&ballot: &usize| {
            self.is_number(*predicate, ballot) && classes[ballot] != classes[*column]
        };
        let has_node = key.iter().chain([column]).any(|&at| classes[at] == self.rules.node_class);
        let with = |ballot: usize| {
            (
                *predicate,
                key.iter().copied().filter(|&at| at != ballot).chain([ballot]).collect(),
                *column,
            )
        };
        (0..classes.len()).filter(is_ballot).filter(|_| !has_node).map(with).collect()
    }

    /// A fact with a greater ballot has the same value as another fact.
    fn repeats(
        &self,
        (one, columns, value): &Keyed,
        (other, others, same): &Keyed,
    ) -> Option<Cube> {
        let classes = |at: usize, columns: &[usize], value: usize| -> Vec<usize> {
            columns
                .iter()
                .chain([&value])
                .map(|&column| self.rules.predicates[at].classes[column])
                .collect()
        };
        let (width, slots) = (self.width(*one), columns.len() - 1);
        (classes(*one, columns, *value) == classes(*other, others, *same)).then_some(())?;
        let linked = |column: usize| {
            others[..slots]
                .iter()
                .position(|&at| at == column)
                .map_or(width + column, |at| columns[at])
        };
        let mut cube = cubes::any_fact(self.rules, (Aspect::Plain, *one));
        cube.present.push((
            (Aspect::Plain, *other),
            (0..self.width(*other)).map(linked).map(Operand::Variable).collect(),
        ));
        let [ballot, earlier, value, same] =
            [columns[slots], width + others[slots], *value, width + same].map(Operand::Variable);
        Some(Cube {
            tests: vec![(Comparator::Lt, earlier, ballot), (Comparator::Ne, value, same)],
            ..cube
        })
        .filter(|guess| self.survives(guess))
    }
}

/// Returns the bodies with an atom of each of two predicates. The second one is absent, or a column
/// of it may differ from one of the first.
pub fn pairs(rules: &Rules, one: usize, other: usize) -> Vec<Cube> {
    let (first, second, mut all) =
        (&rules.predicates[one].classes, &rules.predicates[other].classes, Vec::new());
    for row in links(first, second) {
        let single = cubes::any_fact(rules, (Aspect::Plain, one));
        let second_atom =
            vec![((Aspect::Plain, other), row.iter().copied().map(Operand::Variable).collect())];
        let with = |tests| Cube {
            present: [&single.present[..], &second_atom].concat(),
            absent: Vec::new(),
            tests,
        };
        let columns =
            (0..first.len()).flat_map(|left| (0..row.len()).map(move |right| (left, right)));
        let apart = columns
            .filter(|&(left, right)| first[left] == second[right] && row[right] >= first.len());
        let apart = apart.map(|(left, right)| {
            vec![(Comparator::Ne, Operand::Variable(left), Operand::Variable(row[right]))]
        });
        all.extend(std::iter::once(Vec::new()).chain(apart).map(with));
        all.extend((one != other).then_some(Cube { absent: second_atom, ..single }));
    }
    all
}

/// Returns the ways to give each column of a second atom a new variable, or one of the first atom
/// with the same class.
fn links(first: &[usize], second: &[usize]) -> Vec<Vec<usize>> {
    second.iter().enumerate().fold(vec![Vec::new()], |rows, (column, class)| {
        let options = || {
            std::iter::once(first.len() + column)
                .chain((0..first.len()).filter(|&at| first[at] == *class))
        };
        rows.iter()
            .flat_map(|row| options().map(|variable| [&row[..], &[variable]].concat()))
            .take(1 << 8)
            .collect()
    })
}
