//! Finds the cheapest selection of options that meets some constraints, by integer programming
//! (good_lp with microlp).

use good_lp::{
    Expression, ProblemVariables, ResolutionError, Solution, SolverModel, Variable, constraint,
    microlp, variable,
};

/// A constraint that at least one of several options is selected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SelectionConstraint {
    /// The constraint applies only if all of these options are selected.
    pub if_selected: Vec<usize>,
    /// The options. At least one of them must be selected.
    pub any_of: Vec<usize>,
}

impl SelectionConstraint {
    fn is_met(&self, selected: &[bool]) -> bool {
        let applies = self.if_selected.iter().all(|&option| selected[option]);
        !applies || self.any_of.iter().any(|&option| selected[option])
    }
}

/// Returns for each option whether to select it, so that all constraints are met at the lowest
/// total cost. Returns `None` if this is impossible. The same input always gives the same
/// selection.
///
/// # Panics
/// Panics if the solver fails, which must not look like an impossible selection.
pub(super) fn cheapest_selection(
    costs: &[u64],
    constraints: &[SelectionConstraint],
) -> Option<Vec<bool>> {
    if constraints.iter().any(|clause| clause.if_selected.is_empty() && clause.any_of.is_empty()) {
        return None;
    }
    if constraints.iter().all(|clause| !clause.if_selected.is_empty()) {
        return Some(vec![false; costs.len()]);
    }

    let mut problem = ProblemVariables::new();
    let options: Vec<Variable> = costs.iter().map(|_| problem.add(variable().binary())).collect();
    let total: Expression =
        options.iter().zip(costs).map(|(&option, &cost)| option * cost as f64).sum();

    let mut model = problem.minimise(total).using(microlp);
    let count = |some: &[usize]| some.iter().map(|&option| options[option]).sum::<Expression>();
    for SelectionConstraint { if_selected, any_of } in constraints {
        let unselected = if_selected.len() as f64 - count(if_selected);
        model = model.with(constraint!(count(any_of) + unselected >= 1));
    }

    let solution = match model.solve() {
        Ok(solution) => solution,
        Err(ResolutionError::Infeasible) => return None,
        Err(error) => panic!("internal error: the integer program has failed: {error}"),
    };

    // The solver uses floating-point numbers, so its solution is rounded and checked.
    let selected: Vec<bool> = options.iter().map(|&option| solution.value(option) > 0.5).collect();
    let is_solution = constraints.iter().all(|constraint| constraint.is_met(&selected));
    assert!(is_solution, "internal error: a selection breaks its constraints");
    Some(selected)
}

#[cfg(test)]
mod tests {
    use super::*;
    use itertools::Itertools;
    use proptest::collection::vec;

    fn lowest_cost_by_brute_force(
        costs: &[u64],
        constraints: &[SelectionConstraint],
    ) -> Option<u64> {
        let is_feasible = |selection: &Vec<usize>| {
            constraints.iter().all(|constraint| {
                constraint.if_selected.iter().any(|option| !selection.contains(option))
                    || constraint.any_of.iter().any(|option| selection.contains(option))
            })
        };
        let selections = (0..costs.len()).powerset().filter(is_feasible);
        selections.map(|selection| selection.iter().map(|&option| costs[option]).sum()).min()
    }

    proptest::proptest! {
        #[test]
        fn the_solver_agrees_with_brute_force(
            costs in vec(0u64..20, 1..9),
            drawn in vec((vec(0usize..9, 0..3), vec(0usize..9, 0..4)), 0..12),
        ) {
            let wrap = |option: usize| option % costs.len();
            let mut constraints = Vec::new();
            for (if_selected, any_of) in drawn {
                constraints.push(SelectionConstraint {
                    if_selected: if_selected.into_iter().map(wrap).sorted().dedup().collect(),
                    any_of: any_of.into_iter().map(wrap).sorted().dedup().collect(),
                });
            }

            let cost = cheapest_selection(&costs, &constraints).map(|selected| {
                let options = (0..costs.len()).filter(|&option| selected[option]);
                options.map(|option| costs[option]).sum::<u64>()
            });
            proptest::prop_assert_eq!(cost, lowest_cost_by_brute_force(&costs, &constraints));
        }
    }
}
