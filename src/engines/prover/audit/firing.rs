//! Asks Z3 for a state in which a rule fires, and for states in which it almost does. This is
//! boundary-value testing.
//!
//! For `leader() :- weight(W), 2 * W > 101, W < 90;` that is a weight such as 51, and then the
//! weights on both sides of each comparison: 50, 89, 90 and 91. The constraints come from the rule
//! as it is written, because a translation that wrongly never fires could not lead to the state
//! that exposes it.
//!
//! Nothing here has to be exact. Functions that the constraints do not describe are simply left
//! out, and the reference evaluator decides whether the rule really fires.

mod constraints;

use super::evaluate::ClauseEvaluator;
use super::states::TestState;
use constraints::{BodyConstraints, FIRST_SYMBOL, SymbolicFact, SymbolicValue};
use dedalus::function::Function;
use dedalus::program::{Fact, Rule, SymbolId, Value};
use dedalus::value::CompoundShape;
use semantics::budget::Budget;
use smt::answer::Satisfiability;
use smt::ground::GroundSolver;
use smt::instantiation::arena::TermArena;
use smt::terms::SmtTerm;
use std::collections::BTreeSet;

/// The numbers of elements that are tried for the sets and maps of a state.
const SET_SIZES: [usize; 4] = [2, 1, 3, 5];

/// The maximum work for one query, in Z3's unit.
const MAX_WORK: u64 = 50_000;

/// If possible, unknowns get natural numbers below this, on which arithmetic rarely overflows.
const PREFERRED_BOUND: i64 = 1 << 20;

// If possible, the unknowns are 11, 17, 23 and so on.
const FIRST_PREFERRED_VALUE: i64 = 11;
const PREFERRED_SPACING: i64 = 6;

/// The states that the solver has found for a rule.
#[derive(Default)]
pub(super) struct CandidateStates {
    pub states: BTreeSet<TestState>,
    /// The facts that the body matches in a solution of its comparisons. Empty if it has no
    /// comparisons.
    pub solution: BTreeSet<Fact>,
    /// Whether the conditions of the rule contradict each other, so that no state fires it.
    pub is_contradictory: bool,
}

/// Finds states for the rules of one program.
pub(super) struct StateFinder<'f> {
    evaluator: ClauseEvaluator<'f>,
    budget: &'f Budget,
    solver: GroundSolver,
    arena: TermArena,
}

impl<'f> StateFinder<'f> {
    pub(super) fn new(evaluator: ClauseEvaluator<'f>, budget: &'f Budget) -> Self {
        StateFinder { evaluator, budget, solver: GroundSolver::new(), arena: TermArena::default() }
    }

    /// Returns states that exercise a rule.
    pub(super) fn candidates(&mut self, rule: &Rule) -> CandidateStates {
        for set_size in SET_SIZES {
            let body = BodyConstraints::new(self.evaluator, rule, set_size);
            match self.solve(&body, body.conditions()) {
                Satisfiability::Sat => return self.candidates_near_model(rule, &body),
                Satisfiability::Unsat if body.is_exact => {
                    // The rule never fires. To test that its clauses don't fire either, any values
                    // will do, so get a model without constraints.
                    self.solve(&body, Vec::new());
                    let states = self.candidates_near_model(rule, &body).states;
                    return CandidateStates {
                        states,
                        solution: BTreeSet::new(),
                        is_contradictory: true,
                    };
                }
                Satisfiability::Unsat | Satisfiability::Unknown => {}
            }
        }
        CandidateStates::default()
    }

    /// Returns the state of the latest model, its variants, and the states at the boundaries of the
    /// comparisons.
    fn candidates_near_model(
        &mut self,
        rule: &Rule,
        body: &BodyConstraints<'_>,
    ) -> CandidateStates {
        let mut candidates = CandidateStates::default();
        if let Some(state) = self.read_state(body) {
            candidates.states.extend(self.variants(rule, body, &state));
            if body.has_comparisons() {
                candidates.solution.clone_from(&state.facts);
            }
            candidates.states.insert(state);
        }

        for conditions in body.boundaries() {
            if self.solve(body, conditions) == Satisfiability::Sat {
                candidates.states.extend(self.read_state(body));
            }
        }
        candidates
    }

    /// Varies the `state` of the latest model, to test joins, negated atoms and aggregates.
    fn variants(
        &mut self,
        rule: &Rule,
        body: &BodyConstraints<'_>,
        state: &TestState,
    ) -> Vec<TestState> {
        let mut states = state.neighbors();
        for atom in &body.negative {
            if let Some(blocker) = self.read_fact(atom) {
                states.extend(state.varying(&blocker));
            }
        }

        let has_lattice = self.evaluator.program.relation(rule.head.relation).lattice.is_some();
        if rule.head.is_aggregated() || has_lattice {
            states.extend(self.with_second_match(body, state));
        }
        states
    }

    /// Returns variants of `state`, which comes from the latest model, that have a second match of
    /// the body. There is one variant for each unknown in which the two matches can differ.
    fn with_second_match(
        &mut self,
        body: &BodyConstraints<'_>,
        state: &TestState,
    ) -> Vec<TestState> {
        let is_as_before =
            |unknown: &SmtTerm| unknown.clone().equals(SmtTerm::integer(self.read_number(unknown)));
        let unchanged: Vec<SmtTerm> = body.unknowns.iter().map(is_as_before).collect();

        let mut states = Vec::new();
        for equation in &unchanged {
            // This unknown must change, and the others should stay as they are.
            let mut formulas = body.conditions();
            formulas.push(equation.clone().negated());
            self.prefer(&mut formulas, &unchanged);
            if self.check(&formulas) == Satisfiability::Sat
                && let Some(second) = self.read_state(body)
            {
                states.push(TestState { facts: &state.facts | &second.facts, ..state.clone() });
            }
        }
        states
    }

    /// Looks for a model of some formulas. As far as they allow, the unknowns get different small
    /// numbers, so that a mix-up of two columns shows and arithmetic does not fail.
    fn solve(&mut self, body: &BodyConstraints<'_>, mut formulas: Vec<SmtTerm>) -> Satisfiability {
        let answer = self.check(&formulas);
        if answer != Satisfiability::Sat {
            return answer;
        }

        let mut small = Vec::new();
        let mut different = Vec::new();
        for (index, unknown) in (0..).zip(&body.unknowns) {
            small.push(SmtTerm::integer(0).at_most(unknown.clone()));
            small.push(unknown.clone().less(SmtTerm::integer(PREFERRED_BOUND)));
            let preferred = FIRST_PREFERRED_VALUE + PREFERRED_SPACING * index;
            different.push(unknown.clone().equals(SmtTerm::integer(preferred)));
        }
        self.prefer(&mut formulas, &small);
        self.prefer(&mut formulas, &different);
        self.check(&formulas)
    }

    /// Adds those of the `preferences` to the formulas that keep them satisfiable, greedily from
    /// the first one on.
    fn prefer(&mut self, formulas: &mut Vec<SmtTerm>, preferences: &[SmtTerm]) {
        if self.check(&[formulas, preferences].concat()) == Satisfiability::Sat {
            formulas.extend_from_slice(preferences);
        } else if preferences.len() > 1 {
            let (first, second) = preferences.split_at(preferences.len() / 2);
            self.prefer(formulas, first);
            self.prefer(formulas, second);
        }
    }

    fn check(&mut self, formulas: &[SmtTerm]) -> Satisfiability {
        let formula = self.arena.add(&SmtTerm::all(formulas.iter().cloned()), &mut Vec::new());
        self.solver.check_with(&self.arena, formula, MAX_WORK, self.budget)
    }

    /// Reads the state off the latest model.
    fn read_state(&mut self, body: &BodyConstraints<'_>) -> Option<TestState> {
        let facts = body.positive.iter().map(|atom| self.read_fact(atom)).collect::<Option<_>>()?;
        let addressee = body.addressee.as_ref().and_then(|addressee| self.read_value(addressee));
        Some(TestState::new(addressee, self.read_value(&body.actor)?, facts))
    }

    fn read_fact(&mut self, atom: &SymbolicFact) -> Option<Fact> {
        let values =
            atom.values.iter().map(|value| self.read_value(value)).collect::<Option<_>>()?;
        Some(Fact { relation: atom.relation, values })
    }

    fn read_number(&mut self, term: &SmtTerm) -> i64 {
        let id = self.arena.add(term, &mut Vec::new());
        self.solver.value(&self.arena, id)
    }

    fn read_value(&mut self, value: &SymbolicValue) -> Option<Value> {
        match value {
            SymbolicValue::Scalar(term) => {
                let number = self.read_number(term);
                let symbols =
                    FIRST_SYMBOL..FIRST_SYMBOL + self.evaluator.program.symbols.len() as i64;
                if symbols.contains(&number) {
                    Some(Value::Symbol(SymbolId((number - FIRST_SYMBOL) as u32)))
                } else {
                    Some(Value::Int(number))
                }
            }
            SymbolicValue::Compound(shape, parts) => {
                let parts: Vec<Value> =
                    parts.iter().map(|part| self.read_value(part)).collect::<Option<_>>()?;
                let constructor = match shape {
                    CompoundShape::Tuple => Function::Tuple,
                    CompoundShape::Set => Function::Set,
                    CompoundShape::Map => Function::Map,
                };
                constructor.apply(&parts).ok()
            }
        }
    }
}
