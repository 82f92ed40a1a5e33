//! Reads a cube off a counterexample: the simplest one that the counterexample matches and no
//! simulated state does.
//!
//! A cube has up to three facts of the counterexample as its atoms, and some of the comparisons and
//! absences that are true of them. Each simulated match of a cube violates some of the other
//! conditions, and one of those must be added. So the search is for a cheapest hitting set, whose
//! sets are found on demand. Its result is only a guess, on which no proof depends.

use super::cubes::{Facts, Matcher, normalized};
use crate::commutativity::is_role;
use crate::smt::terms::Sort;
use crate::translate::rules::{Rules, STAMP, Time};
use dedalus::program::Comparator::*;
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use dedalus::program::cube::{Aspect, Cube, Operand, Table};
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The cost of an atom and of a negated one. Comparisons cost between 1 and 6.
const ATOM: usize = 4;
const ABSENCE: usize = 5;

/// The cost of saying that a node has a role, or lacks it. Most proofs need such type invariants,
/// and they are easy to prove.
const ROLE: usize = 2;

/// Only this many facts of a counterexample are combined, and a negated atom has at most this many
/// forms.
const MAX_FACTS: usize = 24;
const MAX_FORMS: usize = 64;

/// The maximum number of rows to look at for one cube.
const MAX_VISITS: u64 = 24_000_000;

/// Returns what a cube may cost that helps to prove another one, or else the goal. A simple cube
/// that needs a complicated one is probably false, in states that the simulation has missed.
pub fn max_cost(helped: Option<&Cube>) -> usize {
    helped.map_or(20, |cube| (ATOM * cube.present.len() + ABSENCE * cube.absent.len() + 6).max(17))
}

/// A counterexample.
pub struct Model {
    pub facts: Facts,
    /// The tables whose missing facts may be what makes it one.
    pub missed: BTreeSet<Table>,
}

/// Some facts of a counterexample, and what is known about the cubes that have them as atoms.
struct Frame {
    /// The index of the counterexample.
    model: usize,
    /// Each column has a variable of its own, whose value is in `values`.
    atoms: Cube,
    values: Vec<i64>,
    cost: usize,
    /// Each condition with its cost, as a cube with one literal. They are computed when the frame
    /// is first tried.
    conditions: Option<Vec<(usize, Cube)>>,
    /// For some simulated matches, the conditions that they violate.
    violated: Vec<Vec<usize>>,
}

struct Search<'s> {
    rules: &'s Rules,
    /// The simulated states. One that has refuted a cube moves to the front, since it will probably
    /// refute more.
    samples: Vec<&'s Facts>,
    is_wanted: &'s dyn Fn(usize, &Cube) -> bool,
    visits: u64,
}

/// Returns the cheapest wanted cube for one of the `models`, with the index of that one. Also
/// returns the work that this took.
pub fn generalize(
    rules: &Rules,
    models: &[Model],
    samples: Vec<&Facts>,
    is_wanted: &dyn Fn(usize, &Cube) -> bool,
    max_cost: usize,
    budget: &Budget,
) -> (Option<(usize, Cube)>, u64) {
    /// Looking at this many rows is one unit of work.
    const VISITS: u64 = 32;
    let mut frames: Vec<Frame> =
        models.iter().enumerate().flat_map(|(at, model)| frames(rules, at, &model.facts)).collect();
    let mut search = Search { rules, samples, is_wanted, visits: 0 };
    for cost in ATOM..=max_cost {
        for frame in frames.iter_mut().filter(|frame| frame.cost <= cost) {
            if search.visits > MAX_VISITS || budget.check().is_err() {
                break;
            }
            let conditions = frame
                .conditions
                .take()
                .unwrap_or_else(|| search.conditions(frame, &models[frame.model]));
            if let Some(cube) = search.extend(
                frame,
                &conditions,
                &mut Vec::new(),
                &mut Vec::new(),
                cost - frame.cost,
            ) {
                return (Some((frame.model, cube)), search.visits / VISITS);
            }
            frame.conditions = Some(conditions);
        }
    }
    (None, search.visits / VISITS)
}

fn frames(rules: &Rules, model: usize, facts: &Facts) -> Vec<Frame> {
    let rows = facts
        .rows
        .iter()
        .rev()
        .flat_map(|(table, rows)| rows.iter().map(|row| (*table, &row.values)));
    let mut subsets = vec![Vec::new()];
    for fact in rows.take(MAX_FACTS) {
        let larger: Vec<_> = subsets
            .iter()
            .filter(|subset| subset.len() < 3)
            .map(|subset| [&subset[..], &[fact]].concat())
            .collect();
        subsets.extend(larger);
    }
    let frame = |subset: Vec<(Table, &Vec<i64>)>| {
        let mut frame = Frame {
            model,
            atoms: Cube::default(),
            values: Vec::new(),
            cost: 0,
            conditions: None,
            violated: Vec::new(),
        };
        for (table, values) in subset {
            frame
                .atoms
                .present
                .push((table, (frame.values.len()..).take(values.len()).map(Variable).collect()));
            frame.values.extend(values);
            let is_view = table.0 == Aspect::Kept && !rules.has_state(table.1);
            // Further roles cost as much as other atoms, or they would pad known cubes into many
            // useless variants.
            let roles =
                frame.atoms.present.iter().filter(|(table, _)| is_role(rules, table.1)).count();
            frame.cost += if is_role(rules, table.1) && roles == 1 {
                ROLE
            } else {
                ATOM + 2 * usize::from(is_view)
            };
        }
        frame
    };
    // Of three facts, each must share a value with another one, or there would be too many.
    let values = |(table, row): &(Table, &Vec<i64>)| {
        rules
            .columns(*table)
            .into_iter()
            .map(|(class, _)| class)
            .zip(row.to_vec())
            .collect::<BTreeSet<_>>()
    };
    let links = |subset: &[_]| {
        (0..3)
            .filter(|&at| !values(&subset[at]).is_disjoint(&values(&subset[(at + 1) % 3])))
            .count()
    };
    subsets
        .into_iter()
        .skip(1)
        .filter(|subset| subset.len() < 3 || links(subset) >= 2)
        .map(frame)
        .collect()
}

impl Search<'_> {
    /// Returns the comparisons of columns with each other and with constants, each with its cost. A
    /// column has a class and a sort.
    fn comparisons(&self, columns: &[(usize, Sort)]) -> Vec<(usize, Cube)> {
        let rules = self.rules;
        let of_class = |class: usize| {
            columns
                .iter()
                .enumerate()
                .filter(move |(_, column)| column.0 == class)
                .map(|(at, _)| at)
        };
        let constants = |class: usize| {
            rules.constants.iter().filter(move |one| one.class == class).map(|one| one.value)
        };
        let mut tests = Vec::new();
        for (one, (class, sort)) in columns.iter().enumerate() {
            for other in of_class(*class).filter(|&other| other != one) {
                // An equation between numbers usually stands for an inequality, and other orders
                // are rarely of interest.
                let order = if rules.numbers.contains(class) || rules.compounds.contains_key(class)
                {
                    1
                } else if *class == STAMP || *class == rules.node_class {
                    2
                } else {
                    5
                };
                let mut forms = Vec::from_iter((other < one).then_some((1, Ne, Variable(other))));
                forms.extend(
                    [(order, Le, Variable(other)), (order, Lt, Variable(other))]
                        .iter()
                        .filter(|_| *sort == Sort::Int),
                );
                forms.extend((other < one).then_some((1, Eq, Variable(other))));
                forms.extend(
                    [Ne, Gt, Eq]
                        .map(|comparator| (4, comparator, Plus(other, 1)))
                        .iter()
                        .filter(|_| rules.numbers.contains(class)),
                );
                tests.extend(
                    forms.into_iter().map(|(cost, comparator, right)| {
                        (cost, (comparator, Variable(one), right))
                    }),
                );
            }
            for value in constants(*class) {
                let forms = if value.integer().is_some() {
                    &[(5, Le), (5, Lt), (6, Ne), (6, Gt), (6, Eq)][..]
                } else {
                    &[(2, Ne), (2, Eq)]
                };
                tests.extend(forms.iter().map(|&(cost, comparator)| {
                    (cost, (comparator, Variable(one), Constant(value)))
                }));
            }
            for &(_, divisor) in rules.divisors.iter().filter(|pair| pair.0 == *class) {
                let forms = [Ne, Eq].into_iter().flat_map(|comparator| {
                    [0, 1].map(|rest| {
                        (comparator, Remainder(one, divisor), Constant(Value::Int(rest)))
                    })
                });
                tests.extend(forms.map(|test| (2, test)));
            }
        }
        tests
            .into_iter()
            .map(|(cost, test)| (cost, Cube { tests: vec![test], ..Cube::default() }))
            .collect()
    }

    /// Returns the conditions that are true of the facts of a frame. Of two with the same cost, the
    /// weaker one comes first.
    fn conditions(
        &mut self,
        frame: &Frame,
        Model { facts: model, missed }: &Model,
    ) -> Vec<(usize, Cube)> {
        let rules = self.rules;
        let columns: Vec<(usize, Sort)> =
            frame.atoms.present.iter().flat_map(|(table, _)| rules.columns(*table)).collect();
        let of_class = |class: usize| {
            columns
                .iter()
                .enumerate()
                .filter(move |(_, column)| column.0 == class)
                .map(|(at, _)| at)
        };
        let constants = |class: usize| {
            rules.constants.iter().filter(move |one| one.class == class).map(|one| one.value)
        };
        let mut all = self.comparisons(&columns);
        let mut unused = columns.len()..;
        for &table in model.rows.keys() {
            let mut rows = vec![Vec::<Operand>::new()];
            for (at, (class, _)) in rules.columns(table).into_iter().enumerate() {
                let symbols =
                    constants(class).filter(|value| value.integer().is_none()).map(Constant);
                let is_data = at < rules.predicates[table.1].sorts.len() && class != STAMP;
                let options: Vec<Operand> = of_class(class)
                    .map(Variable)
                    .chain(symbols)
                    .filter(|_| is_data)
                    .chain(unused.next().map(Variable))
                    .collect();
                rows = rows
                    .iter()
                    .flat_map(|row| options.iter().map(|option| [&row[..], &[*option]].concat()))
                    .collect();
                rows.drain(..rows.len().saturating_sub(MAX_FORMS));
            }
            for row in rows {
                // Each `_` makes the invariant weaker.
                let data = row.iter().zip(&rules.predicates[table.1].classes);
                let loose = data
                    .filter(|(operand, class)| {
                        operand.variable() >= Some(columns.len())
                            && of_class(**class).next().is_some()
                    })
                    .count();
                let cost = ABSENCE + loose + if missed.contains(&table) { 0 } else { 4 };
                let cost = if is_role(rules, table.1) && loose == 0 { ROLE } else { cost };
                all.push((cost, Cube { absent: vec![(table, row)], ..Cube::default() }));
            }
        }
        self.visits += 32 * all.len() as u64;
        all.retain(|(_, condition)| model.satisfies(condition, &frame.values));
        all.sort_by_key(|(cost, _)| *cost);
        all
    }

    /// Adds conditions that cost exactly `left` to the chosen ones, so that no sample matches. It
    /// avoids those in `tried`.
    fn extend(
        &mut self,
        frame: &mut Frame,
        conditions: &[(usize, Cube)],
        chosen: &mut Vec<usize>,
        tried: &mut Vec<usize>,
        left: usize,
    ) -> Option<Cube> {
        self.visits += 4 + frame.violated.len() as u64;
        let known = frame
            .violated
            .iter()
            .find(|violated| chosen.iter().all(|one| violated.binary_search(one).is_err()));
        let options = match known {
            _ if self.visits > MAX_VISITS => return None,
            Some(violated) => violated.clone(),
            None if left > 0 => return None,
            None => return self.test(frame, conditions, chosen),
        };
        let tried_before = tried.len();
        for option in options.into_iter().take_while(|&option| conditions[option].0 <= left) {
            if !tried.contains(&option) {
                chosen.push(option);
                if let Some(cube) =
                    self.extend(frame, conditions, chosen, tried, left - conditions[option].0)
                {
                    return Some(cube);
                }
                tried.extend(chosen.pop());
            }
        }
        tried.truncate(tried_before);
        None
    }

    /// Returns the cube with the chosen conditions if it is wanted and no sample matches it.
    /// Otherwise, notes such a match.
    fn test(
        &mut self,
        frame: &mut Frame,
        conditions: &[(usize, Cube)],
        chosen: &[usize],
    ) -> Option<Cube> {
        let mut cube = frame.atoms.clone();
        cube.tests.extend(chosen.iter().flat_map(|&at| &conditions[at].1.tests));
        cube.absent.extend(chosen.iter().flat_map(|&at| conditions[at].1.absent.clone()));
        let mut matcher = Matcher::new(&cube);
        let found = self.samples.iter().position(|sample| matcher.matches(sample));
        self.visits += 64 + matcher.visits;
        let Some(at) = found else {
            // Static facts that no sample combines are still allowed.
            let changes =
                cube.atoms().any(|((_, at), _)| self.rules.predicates[*at].time != Time::Static);
            return Some(normalized(cube))
                .filter(|cube| changes && (self.is_wanted)(frame.model, cube));
        };
        self.samples[..=at].rotate_right(1);
        self.visits += 4 * conditions.len() as u64;
        let violated: Vec<usize> = (0..conditions.len())
            .filter(|&at| !self.samples[0].satisfies(&conditions[at].1, &matcher.binding))
            .collect();
        frame.violated.insert(
            frame.violated.partition_point(|known| known.len() <= violated.len()),
            violated,
        );
        None
    }
}
