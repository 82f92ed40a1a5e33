//! Guesses lemmas by filling in templates, and discards those that simulated runs refute.
//!
//! This is *dynamic invariant detection*, as in Daikon (Ernst, Cockrell, Griswold and Notkin,
//! *Dynamically Discovering Likely Program Invariants to Support Program Evolution*, IEEE TSE
//! 2001). A guess is a small body that should never have a match. It is used only after it is
//! proved, so nothing here affects soundness.
//!
//! | Template | Example of a forbidden body |
//! |---|---|
//! | lower bound | `term(#N, T), T < 0` |
//! | monotonic column | `term(#N, T), earlier term(#N, U), T < U` |
//! | functional dependency | `accept(#_, B, V), accept(#_, B, W), V != W` |
//! | later ballots agree | `propose(#_, B, V), chosen(#_, C, W), C < B, V != W` |
//!
//! For example, a run with `accept(#a, 1, x)`, `accept(#b, 1, x)` and `accept(#b, 2, y)` refutes
//! that the node determines the value, but supports the guess that the ballot does.
//!
//! **Variables.** Column c of the first atom is the variable c. Column c of the second atom is the
//! variable w + c, where w is the width of the first, unless the atoms are joined on that column.

use super::SampledRuns;
use crate::context::Context;
use crate::cubes::Aspect::{Earlier, Plain};
use crate::cubes::{self, Cube, CubeComparison, CubeMatcher, Operand};
use crate::translate::{
    ClassIndex, ClausalProgram, PredicateId, PredicateSet, predicate_of, with_location,
};
use dedalus::program::cube::Operand::Variable;
use dedalus::program::{Comparator, Program, Value};
use itertools::iproduct;
use semantics::budget::Budget;

/// The maximum number of guesses from each template, except for "later ballots agree".
const MAX_GUESSES: usize = 96;

/// The maximum number of guesses that later ballots agree.
const MAX_BALLOT_GUESSES: usize = MAX_GUESSES / 4;

/// The maximum number of columns in the key of a functional dependency.
const MAX_KEY_SIZE: usize = 3;

/// Keys are chosen among this many leading columns.
const MAX_KEY_CANDIDATES: usize = 8;

/// Returns the guesses about the predicates in `cone` that no sample refutes, simple ones first.
pub(crate) fn lemmas_about_runs(
    context: &Context<'_>,
    cone: &PredicateSet,
    samples: &SampledRuns,
) -> Vec<Cube> {
    let Context { program, rules, structure, budget, .. } = context;
    let templates = RunTemplates { program, rules, samples, budget };
    let mut predicates = structure.components.concat();
    predicates
        .retain(|&predicate| cone.contains(&predicate) && templates.is_worth_guessing(predicate));
    let dependencies: Vec<Dependency> =
        predicates.iter().flat_map(|&predicate| templates.dependencies(predicate)).collect();

    let bounds = predicates.iter().flat_map(|&predicate| templates.lower_bounds(predicate));
    let carried = predicates.iter().filter(|&&predicate| structure.is_carried[predicate]);
    let monotonic = carried.flat_map(|&predicate| templates.monotonic_columns(predicate));
    let functional = dependencies.iter().map(|dependency| templates.violation(dependency));

    let mut guesses = Vec::new();
    guesses.extend(bounds.take(MAX_GUESSES));
    guesses.extend(monotonic.take(MAX_GUESSES));
    guesses.extend(functional.take(MAX_GUESSES));
    guesses.extend(templates.ballot_guesses(&dependencies));
    guesses
}

/// A functional dependency: across all steps of all nodes, the columns `key` determine `value`.
struct Dependency {
    predicate: PredicateId,
    key: Vec<usize>,
    value: usize,
}

/// A way to read the columns of a predicate as in Paxos: in each slot, a ballot has one value.
struct BallotColumns {
    predicate: PredicateId,
    /// Empty if there is only one decision.
    slot: Vec<usize>,
    ballot: usize,
    value: usize,
}

struct RunTemplates<'g> {
    program: &'g Program,
    rules: &'g ClausalProgram,
    samples: &'g SampledRuns,
    budget: &'g Budget,
}

impl RunTemplates<'_> {
    /// Whether a predicate is a derived relation of nodes, or history, and has no lattice.
    fn is_worth_guessing(&self, predicate: PredicateId) -> bool {
        let predicate = &self.rules[predicate];
        predicate.relation.is_some_and(|id| !self.program.merges(id))
            && predicate.is_derived()
            && (predicate.is_local() || predicate.is_kept)
    }

    /// Whether no sampled run matches a guess. To rule out vacuous guesses, some run must match it
    /// without its last comparison.
    fn survives(&self, guess: &Cube) -> bool {
        let has_match = |tests: &[CubeComparison]| {
            let mut matcher = CubeMatcher::new(&Cube { tests: tests.to_vec(), ..guess.clone() });
            self.samples.runs.iter().any(|run| matcher.matches(run))
        };
        let all_but_last = &guess.tests[..guess.tests.len() - 1];
        self.budget.check().is_ok() && !has_match(&guess.tests) && has_match(all_but_last)
    }

    fn width(&self, predicate: PredicateId) -> usize {
        self.rules[predicate].classes.len()
    }

    fn class(&self, predicate: PredicateId, column: usize) -> ClassIndex {
        self.rules[predicate].classes[column]
    }

    fn is_number(&self, predicate: PredicateId, column: usize) -> bool {
        self.rules.numbers.contains(&self.class(predicate, column))
    }

    /// Iterates over the constants that the program uses in the *class* of a column, which consists
    /// of the columns that rules connect with it.
    fn constants(&self, predicate: PredicateId, column: usize) -> impl Iterator<Item = Value> {
        let class = self.class(predicate, column);
        let constants = self.rules.constants.iter();
        constants.filter(move |constant| constant.class == class).map(|constant| constant.value)
    }

    /// Guesses `X > least` for each column X, where `least` is the least integer constant of its
    /// class. If that does not survive the samples, tries the weaker `X >= least`.
    fn lower_bounds(&self, predicate: PredicateId) -> Vec<Cube> {
        let mut guesses = Vec::new();
        for column in 0..self.width(predicate) {
            if column == 0 && self.rules[predicate].is_located {
                continue;
            }
            let integers =
                self.constants(predicate, column).filter(|value| value.integer().is_some());
            let Some(least) = integers.min() else { continue };

            // A guess is the body that must have no match, so these comparisons are the negations.
            let candidates = [Comparator::Le, Comparator::Lt].map(|comparator| Cube {
                tests: vec![(comparator, Variable(column), Operand::Constant(least))],
                ..cubes::any_fact(self.rules, (Plain, predicate))
            });
            guesses.extend(candidates.into_iter().find(|guess| self.survives(guess)));
        }
        guesses
    }

    /// Guesses which columns of a table never decrease, like Raft's term. Each other column may be
    /// stable, either forever or while such a column stays the same, like Raft's vote in a term.
    fn monotonic_columns(&self, predicate: PredicateId) -> Vec<Cube> {
        let declared = self.program.keys.iter().find(|key| predicate_of(key.relation) == predicate);
        let key = with_location(declared.map_or(&[], |key| &key.columns));
        let width = self.width(predicate);

        let mut guesses = Vec::new();
        // The first loop finds the columns that never decrease. The second guesses that each
        // remaining column is stable while the columns of some entry in `joins` stay the same: the
        // key alone, or the key and one column that the first loop has found.
        let mut joins = vec![key.clone()];
        let mut remaining = Vec::new();
        for column in (0..width).filter(|column| !key.contains(column)) {
            let decreases = (Comparator::Lt, Variable(column), Variable(width + column));
            let guess = self.with_earlier_fact(predicate, &key, vec![decreases]);
            if self.is_number(predicate, column) && self.survives(&guess) {
                guesses.push(guess);
                joins.push([&key[..], &[column]].concat());
            } else {
                remaining.push(column);
            }
        }

        for column in remaining {
            let mut candidates = iproduct!(&joins, self.forbidden_changes(predicate, column))
                .map(|(joined, tests)| self.with_earlier_fact(predicate, joined, tests));
            guesses.extend(candidates.find(|guess| self.survives(guess)));
        }
        guesses
    }

    /// Returns a body with a fact and an earlier one, which agree in the columns `joined`.
    fn with_earlier_fact(
        &self,
        predicate: PredicateId,
        joined: &[usize],
        tests: Vec<CubeComparison>,
    ) -> Cube {
        cubes::pair(self.rules, (Plain, predicate), Earlier, joined, tests)
    }

    /// Returns what a stable column might never do: change at all, change once it has left an
    /// initial value such as `none`, or decrease.
    fn forbidden_changes(&self, predicate: PredicateId, column: usize) -> Vec<Vec<CubeComparison>> {
        let current = Variable(column);
        let earlier = Variable(self.width(predicate) + column);
        let differs = (Comparator::Ne, current, earlier);

        let mut changes = vec![vec![differs]];
        for initial in self.constants(predicate, column) {
            changes.push(vec![(Comparator::Ne, earlier, Operand::Constant(initial)), differs]);
        }
        if self.is_number(predicate, column) {
            changes.push(vec![(Comparator::Lt, current, earlier)]);
        }
        changes
    }

    /// Returns the functional dependencies with minimal keys that survive the samples.
    fn dependencies(&self, predicate: PredicateId) -> Vec<Dependency> {
        let width = self.width(predicate);
        let mut dependencies: Vec<Dependency> = Vec::new();
        for key in candidate_keys(width) {
            for value in (0..width).filter(|column| !key.contains(column)) {
                let is_implied = dependencies.iter().any(|known| {
                    known.value == value && known.key.iter().all(|column| key.contains(column))
                });
                let dependency = Dependency { predicate, key: key.clone(), value };
                if !is_implied && self.survives(&self.violation(&dependency)) {
                    dependencies.push(dependency);
                }
            }
        }
        dependencies
    }

    /// Returns the body with two facts that have the same key and different values.
    fn violation(&self, dependency: &Dependency) -> Cube {
        let Dependency { predicate, ref key, value } = *dependency;
        let differs = (Comparator::Ne, Variable(value), Variable(self.width(predicate) + value));
        cubes::pair(self.rules, (Plain, predicate), Plain, key, vec![differs])
    }

    /// Guesses that a fact with a greater ballot has the same value as another fact.
    fn ballot_guesses(&self, dependencies: &[Dependency]) -> Vec<Cube> {
        let readings = dependencies.iter().flat_map(|dependency| self.ballot_columns(dependency));
        // Messages and logs come last, because they usually copy a value that is chosen elsewhere.
        let (messages_and_logs, mut readings): (Vec<_>, Vec<_>) = readings.partition(|reading| {
            let predicate = &self.rules[reading.predicate];
            predicate.arrival.is_some() || predicate.is_kept
        });
        readings.extend(messages_and_logs);

        // That order is for the fact with the later ballot. The fact that it must agree with is
        // taken in reverse order, which starts with messages and logs, such as a kept `chosen`.
        iproduct!(&readings, readings.iter().rev())
            .filter_map(|(later, earlier)| self.disagreement(later, earlier))
            .filter(|guess| self.survives(guess))
            .take(MAX_BALLOT_GUESSES)
            .collect()
    }

    /// Returns the ways to choose a ballot for a dependency that does not involve nodes. The rest
    /// of the key is the slot.
    fn ballot_columns(&self, dependency: &Dependency) -> Vec<BallotColumns> {
        let Dependency { predicate, ref key, value } = *dependency;
        let class = |column| self.class(predicate, column);
        if key.iter().chain([&value]).any(|&column| class(column) == self.rules.node_class) {
            return Vec::new();
        }

        let mut readings = Vec::new();
        for ballot in 0..self.width(predicate) {
            if self.is_number(predicate, ballot) && class(ballot) != class(value) {
                let slot = key.iter().copied().filter(|&column| column != ballot).collect();
                readings.push(BallotColumns { predicate, slot, ballot, value });
            }
        }
        readings
    }

    /// Returns the body in which `later` has the same slot as `earlier`, a greater ballot, and a
    /// different value. Returns `None` if their columns are not comparable.
    fn disagreement(&self, later: &BallotColumns, earlier: &BallotColumns) -> Option<Cube> {
        let classes = |reading: &BallotColumns| -> Vec<ClassIndex> {
            let columns = reading.slot.iter().chain([&reading.ballot, &reading.value]);
            columns.map(|&column| self.class(reading.predicate, column)).collect()
        };
        if classes(later) != classes(earlier) {
            return None;
        }

        let earlier_variable = |column| Variable(self.width(later.predicate) + column);
        let mut earlier_row: Vec<Operand> =
            (0..self.width(earlier.predicate)).map(earlier_variable).collect();
        for (&earlier_column, &later_column) in earlier.slot.iter().zip(&later.slot) {
            earlier_row[earlier_column] = Variable(later_column);
        }

        let mut cube = cubes::any_fact(self.rules, (Plain, later.predicate));
        cube.present.push(((Plain, earlier.predicate), earlier_row));
        cube.tests = vec![
            (Comparator::Lt, earlier_variable(earlier.ballot), Variable(later.ballot)),
            (Comparator::Ne, Variable(later.value), earlier_variable(earlier.value)),
        ];
        Some(cube)
    }
}

/// Returns the small sets of columns, ordered by size.
fn candidate_keys(width: usize) -> Vec<Vec<usize>> {
    let width = width.min(MAX_KEY_CANDIDATES);
    let subset_count = 1u32 << width;
    let columns_in = |mask: u32| (0..width).filter(|column| (mask >> column) & 1 == 1).collect();
    let mut keys: Vec<Vec<usize>> = (0..subset_count).map(columns_in).collect();
    keys.retain(|key| key.len() <= MAX_KEY_SIZE);
    keys.sort_by_key(Vec::len);
    keys
}
