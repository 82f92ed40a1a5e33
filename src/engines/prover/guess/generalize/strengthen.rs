//! Makes a guessed cube forbid as much as the simulated states allow. The cheapest cube for one
//! counterexample is often a special case, whose proof would need the other cases too.

use super::{Generalizer, is_recursion};
use crate::cubes::{self, Aspect, Cube, CubeMatcher};
use crate::guess::StateScope;
use dedalus::program::Comparator::{Eq, Ge, Gt, Le, Lt, Ne};
use dedalus::program::cube::Operand::{Constant, Variable};

impl Generalizer<'_> {
    /// Returns a cube that matches whatever this one does, and no state in the scope either.
    pub(super) fn strengthened(&mut self, cube: Cube, scope: StateScope) -> Cube {
        let mut cube = cubes::normalized(cube);
        // The order of two facts of a recursive view usually follows from this law, not vice versa.
        let is_about_recursion = cube.present.iter().all(|&(it, _)| is_recursion(self.context, it));
        if is_about_recursion && self.compare_whole_rows(&mut cube, scope) {
            return cubes::normalized(cube);
        }
        for occurrence in (0..cube.bound_variables().count()).rev() {
            let variants = self.with_own_variable(&cube, occurrence);
            self.adopt_first(&mut cube, variants, scope);
        }
        self.remove_padding(&mut cube, scope);
        for index in (0..cube.tests.len()).rev() {
            let variants = self.with_weaker_test(&cube, index);
            self.adopt_first(&mut cube, variants, scope);
        }
        for index in 0..cube.unless.len() {
            if let [(Le, left, right)] = cube.unless[index].tests[..] {
                let mut strict = cube.clone();
                strict.unless[index].tests = vec![(Lt, left, right)];
                self.adopt_first(&mut cube, vec![strict], scope);
            }
        }
        self.compare_whole_rows(&mut cube, scope);
        self.put_recursion_first(&mut cube);
        cubes::normalized(cube)
    }

    /// Removes the atoms that share no variable with the rest, and that no simulated state needs. A
    /// [presumed](super::PresumedState) state has few facts, so such an atom would evade it.
    fn remove_padding(&mut self, cube: &mut Cube, scope: StateScope) {
        for index in (0..cube.present.len()).rev() {
            let mut rest = cube.clone();
            let (_, row) = rest.present.remove(index);
            let is_isolated = rest.variables().into_iter().all(|it| !row.contains(&Variable(it)));
            if is_isolated && !rest.present.is_empty() {
                let mut matcher = CubeMatcher::new(&rest);
                if self.find_simulated(&mut matcher, scope).is_none() {
                    *cube = rest;
                }
                self.visits += matcher.visits;
            }
        }
    }

    /// Replaces a cube by the first variant that no state matches.
    fn adopt_first(&mut self, cube: &mut Cube, variants: Vec<Cube>, scope: StateScope) {
        if let Some(variant) = variants.into_iter().find(|it| self.find_match(it, scope).is_none())
        {
            *cube = variant;
        }
    }

    /// Two values of the bad state may be equal by coincidence. So this gives an occurrence of a
    /// variable a new one. A number may keep one half of the equation.
    fn with_own_variable(&self, cube: &Cube, occurrence: usize) -> Vec<Cube> {
        let rules = self.request.rules;
        let bound = Vec::from_iter(cube.bound_variables());
        let old = bound[occurrence];
        let is_taken_apart = cube.patterns.iter().any(|(_, row)| row[0] == Variable(old));
        let is_repeated = bound.iter().filter(|&&variable| variable == old).count() > 1;
        if !is_repeated || is_taken_apart || is_in_cause(cube, occurrence) {
            return Vec::new();
        }

        let new = cube.variables().into_iter().max().unwrap_or(0) + 1;
        let mut separated = cube.clone();
        *separated.variables_mut()[occurrence] = new;
        let Some(columns) = cubes::variable_columns(&separated, rules) else { return Vec::new() };

        let mut variants = vec![separated.clone()];
        if rules.numbers.contains(&columns[&old].0) {
            for (left, right) in [(old, new), (new, old)] {
                let mut ordered = separated.clone();
                ordered.tests.push((Le, Variable(left), Variable(right)));
                variants.push(ordered);
            }
        }
        variants
    }

    /// If two rows of a table cannot differ in one column, they often cannot in others either. An
    /// induction may need all of these at once. Returns whether the cube now compares further ones.
    fn compare_whole_rows(&mut self, cube: &mut Cube, scope: StateScope) -> bool {
        let Cube { present, tests, absent, unless, .. } = cube.clone();
        let ([(table, first), (other, second)], &[(Ne, left, right)]) = (&present[..], &tests[..])
        else {
            return false;
        };
        let columns = Vec::from_iter(first.iter().copied().zip(second.iter().copied()));
        let is_compared = |&pair: &_| pair == (left, right) || pair == (right, left);
        let is_plain = table == other && absent.is_empty() && unless.is_empty();
        if !is_plain || !columns.iter().any(is_compared) {
            return false;
        }

        let mut same = Cube { tests: vec![(Eq, left, right)], ..Cube::default() };
        for pair @ (left, right) in columns {
            if left != right && !is_compared(&pair) {
                let mut longer = same.clone();
                longer.tests.push((Eq, left, right));
                let joint =
                    Cube { tests: Vec::new(), unless: vec![longer.clone()], ..cube.clone() };
                if self.find_match(&joint, scope).is_none() {
                    same = longer;
                    *cube = joint;
                }
            }
        }
        same.tests.len() > 1
    }

    /// Induction is on the first atom, so that should be a recursive view. Of two such facts, the
    /// one with the greater number is usually derived from the other.
    fn put_recursion_first(&self, cube: &mut Cube) {
        let orders = cube.tests.iter().filter(|(comparator, ..)| matches!(comparator, Lt | Le));
        let greater = Vec::from_iter(orders.map(|&(_, _, right)| right));
        cube.present.sort_by_key(|(table, row)| {
            let is_recursive = is_recursion(self.context, *table);
            (!is_recursive, is_recursive && !greater.iter().any(|it| row.contains(it)))
        });
    }

    /// Returns the variants of a cube that lack a comparison, or have a weaker one in its place.
    /// The weakest come first.
    fn with_weaker_test(&self, cube: &Cube, index: usize) -> Vec<Cube> {
        let mut without = cube.clone();
        let (comparator, left, right) = without.tests.remove(index);
        let constants = &self.request.rules.constants;
        let columns = cubes::variable_columns(cube, self.request.rules).unwrap_or_default();
        let class = if let Variable(variable) = left { columns.get(&variable) } else { None };
        let integers =
            constants.iter().filter(|it| class.is_some_and(|(class, _)| *class == it.class));
        let integers = integers.map(|it| it.value).filter(|value| value.integer().is_some());
        let weaker: Vec<_> = match (comparator, left, right) {
            (Lt, Variable(_), Variable(_)) => vec![(Le, left, right), (Ne, left, right)],
            (Ge | Gt, _, Constant(bound)) => {
                integers.filter(|&it| it <= bound).map(|it| (Ge, left, Constant(it))).collect()
            }
            (Le | Lt, _, Constant(bound)) => integers
                .rev()
                .filter(|&it| it >= bound)
                .map(|it| (Le, left, Constant(it)))
                .collect(),
            _ => Vec::new(),
        };

        let mut variants = vec![without];
        for test in weaker {
            let mut variant = cube.clone();
            variant.tests[index] = test;
            variants.push(variant);
        }
        variants
    }
}

/// Whether an occurrence of a variable is in an atom whose fields all go into one missing message,
/// as in `asked(A, K), notin flying ask(#A, K)`. A step that adds the one sends the other, so the
/// cube is easier to prove as it is.
fn is_in_cause(cube: &Cube, occurrence: usize) -> bool {
    let mut rows = cube.present.iter().flat_map(|(_, row)| {
        row.iter().filter(|operand| matches!(operand, Variable(_))).map(move |_| row)
    });
    let Some(fields @ [_, _, ..]) = rows.nth(occurrence).and_then(|row| row.get(1..)) else {
        return false;
    };
    let mut messages = cube.absent.iter().filter(|((aspect, _), _)| *aspect == Aspect::Flying);
    messages.any(|(_, row)| fields.iter().all(|field| row.contains(field)))
}
