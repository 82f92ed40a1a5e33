//! Asks Z3 for values of the unknown constants that lie outside some cases.
//!
//! Small values come first, because they make counterexamples easy to read and loops short. We
//! measure them by a *radius*, which grows through 1, 2 and 3 before it admits 0, then negative
//! numbers, and only after all integers the symbols.

use super::condition::{Constraint, PathCondition};
use super::domain::{Domain, Point, unknown_constant};
use semantics::budget::{Bound, Budget};
use smt::stack::StackSolver;
use std::sync::Arc;

/// The least radius that admits 0.
const ZERO_RADIUS: i128 = 4;

/// The greatest radius that admits no negative numbers. Values within it are small enough.
const NATURAL_RADIUS: i128 = 8;

/// If Z3 gives up on a nonlinear query, it gets another try within this much more radius.
const FALLBACK_RADIUS: i128 = 64;

/// The default of [`CaseSolver::work_limit`], which takes a few seconds.
const WORK_LIMIT: u32 = 10_000_000;

/// We stop asking after Z3 has given up this often, because each time takes it seconds.
const MAX_FAILURES: usize = 4;

fn radius_of(place: i128) -> i128 {
    match place {
        1.. => place,
        0 => ZERO_RADIUS,
        _ => NATURAL_RADIUS - place,
    }
}

/// Returns the least radius that admits all values of a point.
pub fn radius(point: &[i128]) -> i128 {
    point.iter().copied().map(radius_of).max().unwrap_or(1)
}

/// Adds to a condition that one unknown is within a radius.
fn confine(condition: &PathCondition, unknown: usize, radius: i128) -> PathCondition {
    let least = if radius < ZERO_RADIUS { 1 } else { (NATURAL_RADIUS - radius).min(0) };
    condition.with_range(unknown, least, radius)
}

/// Finds points of a domain. It is fastest if consecutive queries exclude mostly the same cases.
pub struct CaseSolver<'d> {
    domain: &'d Domain,
    /// The limits on time and memory.
    pub budget: Budget,
    /// The maximum [work](smt) for one query.
    pub work_limit: u32,
    /// The number of queries to Z3 so far.
    pub queries: u64,
    /// How many of them were left open.
    failures: usize,
    /// It starts with the first query, because `maybe` facts alone need no solver.
    solver: Option<StackSolver>,
    /// The cases that the scopes of `solver` exclude.
    excluded: Vec<PathCondition>,
}

impl<'d> CaseSolver<'d> {
    /// Creates a solver that knows the types and the assumptions of `domain`.
    pub fn new(domain: &'d Domain, budget: Budget) -> Self {
        CaseSolver {
            domain,
            budget,
            work_limit: WORK_LIMIT,
            queries: 0,
            failures: 0,
            solver: None,
            excluded: Vec::new(),
        }
    }

    /// Returns a point that satisfies `inside` and none of `outside`, or `None` if there is none.
    ///
    /// # Errors
    /// Returns the limit that left this open.
    pub fn any_point(
        &mut self,
        inside: &PathCondition,
        outside: &[PathCondition],
    ) -> Result<Option<Point>, Bound> {
        if outside.iter().any(PathCondition::is_trivial) {
            return Ok(None);
        }
        self.budget.check()?;
        if self.domain.names.is_empty() {
            return Ok(Some(Point::new()));
        }

        if self.failures >= MAX_FAILURES {
            return Err(Bound::Solver);
        }

        let solver = self.solver.get_or_insert_with(|| {
            let constants = (0..self.domain.names.len()).map(unknown_constant).collect();
            StackSolver::new(constants, self.domain.assertions())
        });
        let encode = |case: &PathCondition| Vec::from_iter(case.0.iter().map(Constraint::encode));

        let pairs = self.excluded.iter().zip(outside);
        let common_prefix = pairs.take_while(|(old, new)| Arc::ptr_eq(&old.0, &new.0)).count();
        solver.pop(self.excluded.len() - common_prefix);
        self.excluded.truncate(common_prefix);
        for case in &outside[common_prefix..] {
            solver.push_negation(encode(case));
            self.excluded.push(case.clone());
        }

        self.queries += 1;
        let solution = solver.solve(encode(inside), self.work_limit, &self.budget);
        if solution.is_err() {
            self.failures += 1;
            self.solver = None;
            self.excluded.clear();
        }
        solution
    }

    /// Like [`Self::any_point`], for a point with the least radius, or any radius up to `start`.
    ///
    /// # Errors
    /// Returns the limit that left it open whether there is any point.
    pub fn smallest_point(
        &mut self,
        inside: &PathCondition,
        outside: &[PathCondition],
        start: i128,
    ) -> Result<Option<Point>, Bound> {
        if let Some(point) = self.point_within(inside, outside, start) {
            return Ok(Some(point));
        }
        let mut best = match self.any_point(inside, outside) {
            Ok(Some(point)) => point,
            Ok(None) => return Ok(None),
            Err(limit) => self.try_radius(inside, outside, start + FALLBACK_RADIUS).ok_or(limit)?,
        };

        // Z3 often finds the smallest point by itself. If not, gallop upward and then bisect.
        let mut too_small = start;
        let mut attempt = radius(&best) - 1;
        let mut stride = 1;
        while attempt > too_small {
            match self.try_radius(inside, outside, attempt) {
                Some(smaller) => best = smaller,
                None => too_small = attempt,
            }
            stride = stride.min((radius(&best) - too_small) / 2);
            attempt = too_small + stride;
            stride *= 4;
        }
        Ok(Some(self.shrink_each(best, inside, outside)))
    }

    /// Like [`Self::any_point`], for a point within a radius. `None` does not prove that there is
    /// none, because a limit may have been reached.
    pub fn point_within(
        &mut self,
        inside: &PathCondition,
        outside: &[PathCondition],
        radius: i128,
    ) -> Option<Point> {
        let point = self.try_radius(inside, outside, radius)?;
        Some(self.shrink_each(point, inside, outside))
    }

    fn try_radius(
        &mut self,
        inside: &PathCondition,
        outside: &[PathCondition],
        radius: i128,
    ) -> Option<Point> {
        self.any_point(&self.confine_all(inside, radius), outside).ok().flatten()
    }

    fn confine_all(&self, condition: &PathCondition, radius: i128) -> PathCondition {
        let unknowns = 0..self.domain.names.len();
        unknowns.fold(condition.clone(), |confined, unknown| confine(&confined, unknown, radius))
    }

    /// Makes each value small if it can be, since one large timestamp is no reason for a long loop.
    fn shrink_each(
        &mut self,
        mut point: Point,
        inside: &PathCondition,
        outside: &[PathCondition],
    ) -> Point {
        if radius(&point) <= NATURAL_RADIUS {
            return point;
        }
        let mut inside = self.confine_all(inside, radius(&point));
        for unknown in 0..point.len() {
            let mut attempt = NATURAL_RADIUS;
            while attempt < radius_of(point[unknown]) {
                match self.any_point(&confine(&inside, unknown, attempt), outside) {
                    Ok(Some(smaller)) => point = smaller,
                    _ => attempt = attempt.saturating_mul(attempt),
                }
            }
            inside = confine(&inside, unknown, radius_of(point[unknown]).max(NATURAL_RADIUS));
        }
        point
    }
}
