//! Looks for a model that a person can read: one with few values, few facts and small numbers.
//!
//! Left alone, the solver invents a new value wherever it can. So we put a [`Bound`] on each sort,
//! each integer function and each predicate that is shown, and start with the tightest ones. If the
//! instances have no model within the bounds, those in the unsatisfiable core are relaxed, as in
//! finite model finding (Reynolds, Tinelli, Goel and Krstić, *Finite Model Finding in SMT*, CAV
//! 2013, <https://doi.org/10.1007/978-3-642-39799-8_42>). A core may be too large, so each bound is
//! then tightened again as far as it goes. No proof depends on this module.

use super::arena::{InternedHead, TermArena, TermRef};
use super::{Attempt, PartialModel, QueryLimits, RoundResult, Stride};
use crate::answer::Satisfiability;
use crate::terms::{Axiom, FunctionSymbol, SmtTerm, Sort};
use rustc_hash::FxHashSet;
use semantics::budget::Budget;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The least and the greatest integer at each level. Beyond these levels, there is no bound.
const RANGES: [(i64, i64); 7] =
    [(0, 1), (0, 2), (0, 4), (0, 9), (-1, 19), (-99, 99), (-9999, 9999)];

/// What a bound limits. Earlier ones are tightened first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    /// An uninterpreted sort has one value more than the level.
    Values(Sort),
    /// A predicate has as many facts as the level.
    Facts(Arc<FunctionSymbol>),
    /// The results of a function are in the level's range.
    Integers(Arc<FunctionSymbol>),
}

/// A limit on the terms of one [`Subject`], which is looser at a higher *level*.
#[derive(Default)]
struct Bound {
    level: usize,
    /// Whether a model has been found with this level, so that there is no need to relax it.
    is_sufficient: bool,
    /// The terms of the selected instances to which it applies.
    terms: Vec<TermRef>,
    /// For each level, how many of the terms the solver knows to be bounded at it.
    asserted: BTreeMap<usize, usize>,
}

/// The result of [`small_model`].
#[derive(Debug)]
pub enum SmallModel {
    /// The smallest model that was found, which triggers no further instance.
    Found(PartialModel),
    /// The axioms have no model of any size.
    Unsatisfiable,
    /// The work ran out first. This is the last model, if there was one, which is small but still
    /// triggers further instances.
    Exhausted(Option<PartialModel>),
}

/// Looks for a small model of some axioms, and returns it together with the work that it took.
/// `is_shown` selects the predicates that should have few facts.
pub fn small_model(
    axioms: &[Axiom],
    is_shown: &dyn Fn(&FunctionSymbol) -> bool,
    limits: QueryLimits,
    stride: Stride,
    budget: &Budget,
) -> (SmallModel, u64) {
    let mut search = SmallSearch {
        attempt: Attempt::new(axioms),
        bounds: BTreeMap::new(),
        visited: FxHashSet::default(),
        is_shown,
        bounds_facts: false,
        limits,
        stride,
        budget,
    };
    let result = match search.saturate() {
        SmallModel::Found(model) => SmallModel::Found(search.tighten(model)),
        other => other,
    };
    (result, search.attempt.work())
}

struct SmallSearch<'s> {
    attempt: Attempt,
    bounds: BTreeMap<Subject, Bound>,
    /// The subterms of the instances that the solver has.
    visited: FxHashSet<TermRef>,
    is_shown: &'s dyn Fn(&FunctionSymbol) -> bool,
    /// Whether the bounds on facts apply. They are costly, so they wait for a first model.
    bounds_facts: bool,
    limits: QueryLimits,
    stride: Stride,
    budget: &'s Budget,
}

impl SmallSearch<'_> {
    /// Lowers one bound after the other while there still is a model, and returns the last one.
    fn tighten(&mut self, mut model: PartialModel) -> PartialModel {
        self.bounds_facts = true;
        for (subject, bound) in &mut self.bounds {
            bound.is_sufficient = !matches!(subject, Subject::Facts(_));
        }
        let SmallModel::Found(with_few_facts) = self.saturate() else { return model };
        model = with_few_facts;

        for subject in Vec::from_iter(self.bounds.keys().cloned()) {
            while let Some(lower) = self.bound(&subject).level.checked_sub(1) {
                self.bound(&subject).level = lower;
                let SmallModel::Found(smaller) = self.saturate() else {
                    self.bound(&subject).level = lower + 1;
                    break;
                };
                model = smaller;
            }
        }
        model
    }

    fn bound(&mut self, subject: &Subject) -> &mut Bound {
        self.bounds.entry(subject.clone()).or_default()
    }

    /// Runs rounds until a model needs no further instance. The result is also `Unsatisfiable` if
    /// only sufficient bounds are to blame.
    fn saturate(&mut self) -> SmallModel {
        let mut last_model = None;
        loop {
            for formula in self.attempt.assert_selected() {
                self.visit(formula);
            }
            let (subjects, switches): (Vec<Subject>, Vec<TermRef>) =
                self.assert_bounds().into_iter().unzip();

            let work = self.limits.work.saturating_sub(self.attempt.work());
            let Attempt { table, solver, .. } = &mut self.attempt;
            let (answer, core) = solver.check_assuming(&table.arena, &switches, work, self.budget);
            if answer == Satisfiability::Unknown {
                return SmallModel::Exhausted(last_model);
            }
            if answer == Satisfiability::Unsat {
                let is_relaxed = self.relax(core.into_iter().map(|index| &subjects[index]));
                if is_relaxed {
                    continue;
                }
                return SmallModel::Unsatisfiable;
            }

            let limits = QueryLimits { work, ..self.limits };
            match self.attempt.read_model(limits, self.stride) {
                RoundResult::Saturated(model) => {
                    for bound in self.bounds.values_mut() {
                        bound.is_sufficient = true;
                    }
                    return SmallModel::Found(model);
                }
                RoundResult::Unfinished(model) => last_model = Some(model),
                RoundResult::Unsatisfiable | RoundResult::SolverGaveUp => {}
            }
        }
    }

    /// Relaxes those bounds of a core that are not sufficient yet. Returns whether there are any.
    fn relax<'c>(&mut self, core: impl Iterator<Item = &'c Subject>) -> bool {
        let mut is_relaxed = false;
        for subject in core {
            let bound = self.bound(subject);
            if !bound.is_sufficient {
                bound.level += 1;
                is_relaxed = true;
            }
        }
        is_relaxed
    }

    /// Gives a term and its subterms to their bounds.
    fn visit(&mut self, term: TermRef) {
        if !self.visited.insert(term) {
            return;
        }
        for part in self.attempt.table.arena.parts(term).to_vec() {
            self.visit(part);
        }

        let arena = &self.attempt.table.arena;
        let InternedHead::Function(id) = arena.head(term) else { return };
        let function = arena.function(id).clone();
        let subject = match &function.result {
            Sort::Named(_) => Subject::Values(function.result.clone()),
            Sort::Int => Subject::Integers(function),
            Sort::Bool if (self.is_shown)(&function) => Subject::Facts(function),
            Sort::Bool => return,
        };
        self.bound(&subject).terms.push(term);
    }

    /// Tells the solver what the bounds mean for new terms and levels. Returns for each bound the
    /// constant that switches its current level on.
    fn assert_bounds(&mut self) -> Vec<(Subject, TermRef)> {
        let Attempt { table, solver, .. } = &mut self.attempt;
        let arena = &mut table.arena;
        let mut switches = Vec::new();
        for (subject, bound) in &mut self.bounds {
            if matches!(subject, Subject::Facts(_)) && !self.bounds_facts {
                continue;
            }
            let name = format!("bound!{}!{}", subject.name(), bound.level);
            let switch = SmtTerm::apply(name, Vec::new(), Sort::Bool);
            switches.push((subject.clone(), arena.add(&switch, &mut Vec::new())));

            let done = bound.asserted.insert(bound.level, bound.terms.len()).unwrap_or(0);
            for &term in &bound.terms[done..] {
                let formula = subject.restrict(term, bound.level, &switch, arena);
                solver.assert(arena, formula);
            }
        }
        switches
    }
}

impl Subject {
    fn name(&self) -> String {
        match self {
            Subject::Values(sort) => format!("sort!{sort}"),
            Subject::Facts(function) | Subject::Integers(function) => function.name.clone(),
        }
    }

    /// Returns the formula that a term is within the bound of a level, if `switch` is true.
    fn restrict(
        &self,
        term: TermRef,
        level: usize,
        switch: &SmtTerm,
        arena: &mut TermArena,
    ) -> TermRef {
        let (sorts, values) = match self {
            Subject::Values(sort) => (vec![sort.clone()], vec![term]),
            Subject::Facts(predicate) => (predicate.parameters.clone(), arena.parts(term).to_vec()),
            Subject::Integers(_) => (vec![Sort::Int], vec![term]),
        };
        let variable =
            |(column, sort): (usize, &Sort)| SmtTerm::variable(format!("x{column}"), sort.clone());
        let mut row = Vec::from_iter(sorts.iter().enumerate().map(variable));
        // The values or the facts that a bound allows are constants that the solver chooses.
        let is_allowed = |index: usize| {
            SmtTerm::all(row.iter().enumerate().map(|(column, value)| {
                let name = format!("allowed!{}!{index}!{column}", self.name());
                value.clone().equals(SmtTerm::apply(name, Vec::new(), value.sort()))
            }))
        };

        let is_within = match (self, RANGES.get(level)) {
            (Subject::Values(_), _) => SmtTerm::any((0..=level).map(is_allowed)),
            (Subject::Facts(predicate), _) => {
                SmtTerm::apply(&predicate.name, row.clone(), Sort::Bool)
                    .implies(SmtTerm::any((0..level).map(is_allowed)))
            }
            (Subject::Integers(_), Some(&(least, greatest))) => SmtTerm::all([
                SmtTerm::integer(least).at_most(row[0].clone()),
                row[0].clone().at_most(SmtTerm::integer(greatest)),
            ]),
            (Subject::Integers(_), None) => SmtTerm::truth(true),
        };
        let template = arena.add(&switch.clone().implies(is_within), &mut row);
        arena.substitute(template, &values)
    }
}

#[cfg(all(test, feature = "z3"))]
mod tests {
    use super::*;
    use crate::terms::Trigger;
    use itertools::Itertools as _;

    fn node(name: &str) -> SmtTerm {
        SmtTerm::apply(name, Vec::new(), Sort::Named("Node".into()))
    }

    fn has(node: SmtTerm, value: SmtTerm) -> SmtTerm {
        SmtTerm::apply("has", vec![node, value], Sort::Bool)
    }

    /// Says that `a`, `b` and `c` each have some value, and that all values are at least 7.
    fn axioms() -> Vec<Axiom> {
        let any_node = SmtTerm::variable("n", Sort::Named("Node".into()));
        let any_value = SmtTerm::variable("v", Sort::Int);
        let fact = has(any_node, any_value.clone());
        let is_large = SmtTerm::integer(7).at_most(any_value);

        let mut axioms =
            vec![Axiom::new("large", vec![Trigger::Present(fact.clone())], fact, is_large)];
        for name in ["a", "b", "c"] {
            let value = SmtTerm::apply(format!("value-of-{name}"), Vec::new(), Sort::Int);
            axioms.push(Axiom::fact(format!("some-{name}"), has(node(name), value)));
        }
        axioms
    }

    fn search(axioms: &[Axiom]) -> SmallModel {
        let limits = QueryLimits { work: 1_000_000, max_cost: None };
        let is_shown = |function: &FunctionSymbol| function.name == "has";
        small_model(axioms, &is_shown, limits, Stride::SHORT, &Budget::default()).0
    }

    #[test]
    fn a_model_has_only_the_nodes_facts_and_digits_that_it_needs() {
        let mut axioms = axioms();
        axioms.push(Axiom::fact("apart", node("a").equals(node("b")).negated()));
        let SmallModel::Found(model) = search(&axioms) else { panic!("no model") };

        let facts = model.facts.iter().filter(|fact| fact.function.name == "has");
        let rows = facts.map(|fact| (fact.arguments[0], fact.arguments[1])).collect_vec();
        assert_eq!(rows.len(), 2, "{rows:?}");
        assert!(rows.iter().all(|(_, value)| (7..=9).contains(value)), "{rows:?}");
    }

    #[test]
    fn the_bounds_are_not_blamed_for_a_contradiction() {
        let mut axioms = axioms();
        axioms.push(Axiom::fact("small", has(node("a"), SmtTerm::integer(6))));
        assert!(matches!(search(&axioms), SmallModel::Unsatisfiable));
    }
}
