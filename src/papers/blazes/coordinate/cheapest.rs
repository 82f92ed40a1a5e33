//! Finds the cheapest selection of options that meets some constraints, by integer programming
//! (good_lp with microlp).

use good_lp::{
    Expression, ProblemVariables, Solution, SolverModel, Variable, constraint, microlp, variable,
};

/// A constraint that at least one of several options is selected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SelectionConstraint {
    /// If set, the constraint applies only if this option is selected.
    pub if_selected: Option<usize>,
    /// The options. At least one of them must be selected.
    pub any_of: Vec<usize>,
}

impl SelectionConstraint {
    fn is_met(&self, selected: &[bool]) -> bool {
        let applies = self.if_selected.is_none_or(|option| selected[option]);
        !applies || self.any_of.iter().any(|&option| selected[option])
    }
}

/// Returns for each option whether to select it, so that all constraints are met at the lowest
/// total cost. Returns `None` if this is impossible, or if the solver fails. The same input always
/// gives the same selection.
pub fn cheapest_selection(costs: &[u64], constraints: &[SelectionConstraint]) -> Option<Vec<bool>> {
    let mut problem = ProblemVariables::new();
    let options: Vec<Variable> = costs.iter().map(|_| problem.add(variable().binary())).collect();
    let total: Expression =
        options.iter().zip(costs).map(|(&option, &cost)| option * cost as f64).sum();

    let mut model = problem.minimise(total).using(microlp);
    for constraint in constraints {
        let count: Expression =
            constraint.any_of.iter().map(|&option| Expression::from(options[option])).sum();
        model = match constraint.if_selected {
            Some(if_selected) => model.with(constraint!(count >= options[if_selected])),
            None => model.with(constraint!(count >= 1)),
        };
    }

    // The solver uses floating-point numbers, so its solution is rounded and checked.
    let solution = model.solve().ok()?;
    let selected: Vec<bool> = options.iter().map(|&option| solution.value(option) > 0.5).collect();
    if constraints.iter().all(|constraint| constraint.is_met(&selected)) {
        Some(selected)
    } else {
        None
    }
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
                constraint.if_selected.is_some_and(|option| !selection.contains(&option))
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
            drawn in vec((proptest::option::of(0usize..9), vec(0usize..9, 0..4)), 0..8),
        ) {
            let wrap = |option: usize| option % costs.len();
            let mut constraints = Vec::new();
            for (if_selected, any_of) in drawn {
                constraints.push(SelectionConstraint {
                    if_selected: if_selected.map(wrap),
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
