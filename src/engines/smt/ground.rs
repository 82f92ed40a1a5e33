//! Runs Z3 incrementally on *ground* formulas, which have no variables or quantifiers, and reads
//! its models.

use crate::answer::Satisfiability;
use crate::instantiation::arena::{FunctionId, InternedHead, TermArena, TermRef};
use crate::terms::{SmtOperator, Sort};
use itertools::Itertools as _;
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Budget;
use std::time::Instant;
use z3::ast::{Ast, Bool, Dynamic, Int};
use z3::{Config, FuncDecl, Model, Params, SatResult, Solver, StatisticsValue};

/// Whether this build has a solver.
pub const IS_AVAILABLE: bool = true;

// Estimates for the work that Z3 does not count itself.
const WORK_PER_QUERY: u64 = 300;
const WORK_PER_NEW_TERM: u64 = 4;
const WORK_PER_VALUE: u64 = 8;

/// The *opaque* values of a model, which are neither truth values nor 64-bit integers, are numbered
/// from here on, far from the integers that it is likely to have.
const FIRST_OPAQUE_VALUE: i64 = i64::MAX / 2;

/// Calls `body` in a new Z3 context, so that earlier queries of this thread cannot affect its
/// result.
pub fn with_fresh_context<T: Send + Sync>(body: impl FnOnce() -> T + Send + Sync) -> T {
    z3::with_z3_config(&Config::new(), body)
}

/// A solver for a growing list of formulas, which must all come from the same [`TermArena`].
pub struct GroundSolver {
    solver: Solver,
    functions: FxHashMap<FunctionId, FuncDecl>,
    /// The terms that were translated for Z3 so far.
    terms: FxHashMap<TermRef, Dynamic>,
    asserted: FxHashSet<TermRef>,
    /// The model of the latest query, if it has one.
    model: Option<Model>,
    /// The numbers that stand for those values of the model that are neither truth values nor
    /// 64-bit integers, such as nodes.
    opaque_values: FxHashMap<Dynamic, i64>,
    work: u64,
}

impl Default for GroundSolver {
    fn default() -> Self {
        Self::new()
    }
}

impl GroundSolver {
    /// Creates a solver without assertions.
    pub fn new() -> Self {
        let solver = Solver::new();
        let mut params = Params::new();
        // Otherwise, Z3 handles Ctrl-C itself, which ends one query instead of the command.
        params.set_bool("ctrl_c", false);
        params.set_bool("model.compact", false);
        // These settings halve the time for the many small queries.
        params.set_u32("arith.solver", 2);
        params.set_bool("arith.propagate_eqs", false);
        params.set_u32("relevancy", 0);

        solver.set_params(&params);

        // With a scope, Z3 keeps what it has learned from one query to the next.
        solver.push();
        GroundSolver {
            solver,
            functions: FxHashMap::default(),
            terms: FxHashMap::default(),
            asserted: FxHashSet::default(),
            model: None,
            opaque_values: FxHashMap::default(),
            work: 0,
        }
    }

    /// Returns the [work](super) that this solver has done so far.
    pub fn work(&self) -> u64 {
        self.work
    }

    /// Adds a formula for all later checks.
    pub fn assert(&mut self, arena: &TermArena, formula: TermRef) {
        let term = self.translate(arena, formula);
        self.solver.assert(expect_bool(&term));
        self.asserted.insert(formula);
    }

    /// Returns whether this very formula was added.
    pub(crate) fn is_asserted(&self, formula: TermRef) -> bool {
        self.asserted.contains(&formula)
    }

    /// Decides whether the asserted formulas have a model, which [`Self::value`] can then read.
    pub fn check(&mut self, max_work: u64, budget: &Budget) -> Satisfiability {
        let assumptions: &[Bool] = &[];
        self.check_under(assumptions, max_work, budget)
    }

    /// Like [`Self::check`], if some Boolean constants are true. Without a model, it also returns
    /// the indices of those that are to blame.
    pub(crate) fn check_assuming(
        &mut self,
        arena: &TermArena,
        constants: &[TermRef],
        max_work: u64,
        budget: &Budget,
    ) -> (Satisfiability, Vec<usize>) {
        let translate = |&constant| expect_bool(&self.translate(arena, constant));
        let assumptions = Vec::from_iter(constants.iter().map(translate));
        let answer = self.check_under(&assumptions, max_work, budget);
        if answer != Satisfiability::Unsat {
            return (answer, Vec::new());
        }
        let core: FxHashSet<Bool> = self.solver.get_unsat_core().into_iter().collect();
        (answer, assumptions.iter().positions(|assumption| core.contains(assumption)).collect())
    }

    fn check_under(
        &mut self,
        assumptions: &[Bool],
        max_work: u64,
        budget: &Budget,
    ) -> Satisfiability {
        let result = self.solve(assumptions, max_work, budget);
        self.opaque_values.clear();
        self.model = if result == SatResult::Sat { self.solver.get_model() } else { None };
        match result {
            SatResult::Unsat => Satisfiability::Unsat,
            SatResult::Sat if self.model.is_some() => Satisfiability::Sat,
            SatResult::Sat | SatResult::Unknown => Satisfiability::Unknown,
        }
    }

    /// Like [`Self::check`], with one more formula for this query only.
    pub fn check_with(
        &mut self,
        arena: &TermArena,
        formula: TermRef,
        max_work: u64,
        budget: &Budget,
    ) -> Satisfiability {
        let formula = expect_bool(&self.translate(arena, formula));
        self.solver.push();
        self.solver.assert(formula);
        let answer = self.check(max_work, budget);
        self.solver.pop(1);
        answer
    }

    /// Returns the value of a term in the latest model. False is 0, true is 1, and each value of an
    /// uninterpreted sort gets a number of its own.
    pub fn value(&mut self, arena: &TermArena, term: TermRef) -> i64 {
        let term = self.translate(arena, term);
        // With completion, Z3 picks a value for a term that the model leaves open.
        let model_completion = true;
        let value = self
            .model
            .as_ref()
            .and_then(|model| model.eval(&term, model_completion))
            .unwrap_or(term);
        self.work += WORK_PER_VALUE;

        if let Some(is_true) = value.as_bool().and_then(|constant| constant.as_bool()) {
            return i64::from(is_true);
        }
        if let Some(integer) = value.as_int().and_then(|constant| constant.as_i64()) {
            return integer;
        }
        let next_number = FIRST_OPAQUE_VALUE + self.opaque_values.len() as i64;
        *self.opaque_values.entry(value).or_insert(next_number)
    }

    /// Finds an unsatisfiable subset of the formulas, and returns for each whether it belongs to
    /// that subset. Returns `None` if they are satisfiable or the solver gives up.
    pub(crate) fn unsat_core(
        &mut self,
        arena: &TermArena,
        formulas: &[TermRef],
        max_work: u64,
        budget: &Budget,
    ) -> Option<Vec<bool>> {
        // Z3's cores consist of assumptions, so each formula gets a literal that switches it on.
        let selectors: Vec<Bool> = (0..formulas.len() as u32).map(Bool::new_const).collect();
        for (selector, &formula) in selectors.iter().zip(formulas) {
            let formula = expect_bool(&self.translate(arena, formula));
            self.solver.assert(selector.implies(formula));
        }

        if self.solve(&selectors, max_work, budget) != SatResult::Unsat {
            return None;
        }
        let core: FxHashSet<Bool> = self.solver.get_unsat_core().into_iter().collect();
        Some(selectors.iter().map(|selector| core.contains(selector)).collect())
    }

    fn solve(&mut self, assumptions: &[Bool], max_work: u64, budget: &Budget) -> SatResult {
        // To Z3, a limit of 0 would mean no limit.
        if max_work == 0 || budget.check().is_err() {
            return SatResult::Unknown;
        }

        let mut params = Params::new();
        params.set_u32("rlimit", u32::try_from(max_work).unwrap_or(u32::MAX));
        if let Some(deadline) = budget.deadline {
            let millis_left = deadline.saturating_duration_since(Instant::now()).as_millis();
            params.set_u32("timeout", u32::try_from(millis_left).unwrap_or(u32::MAX).max(1));
        }
        self.solver.set_params(&params);

        let count_before = self.resource_count();
        let result = self.solver.check_assumptions(assumptions);
        let search_work = self.resource_count().saturating_sub(count_before);
        let model_work = self.terms.len() as u64 / 2;
        self.work += WORK_PER_QUERY + search_work + model_work;
        result
    }

    /// Returns Z3's own count of its work, which all solvers of a context share.
    fn resource_count(&self) -> u64 {
        match self.solver.get_statistics().value("rlimit count") {
            Some(StatisticsValue::UInt(count)) => count.into(),
            Some(StatisticsValue::Double(count)) => count as u64,
            None => 0,
        }
    }

    fn translate(&mut self, arena: &TermArena, term: TermRef) -> Dynamic {
        if let Some(translated) = self.terms.get(&term) {
            return translated.clone();
        }

        let parts: Vec<Dynamic> =
            arena.parts(term).iter().map(|&part| self.translate(arena, part)).collect();
        let translated = match arena.head(term) {
            InternedHead::Integer(value) => Int::from_i64(value).into(),
            InternedHead::Function(function) => {
                let arguments: Vec<&dyn Ast> = parts.iter().map(|part| part as &dyn Ast).collect();
                self.declaration(arena, function).apply(&arguments)
            }
            InternedHead::Operator(operator) => apply_operator(operator, &parts),
            InternedHead::Slot(_) => unreachable!("internal error: an instance with a variable"),
        };

        self.work += WORK_PER_NEW_TERM;
        self.terms.insert(term, translated.clone());
        translated
    }

    fn declaration(&mut self, arena: &TermArena, id: FunctionId) -> &FuncDecl {
        self.functions.entry(id).or_insert_with(|| {
            let function = arena.function(id);
            let sorts: Vec<z3::Sort> = function.parameters.iter().map(translate_sort).collect();
            let domain: Vec<&z3::Sort> = sorts.iter().collect();
            FuncDecl::new(function.name.as_str(), &domain, &translate_sort(&function.result))
        })
    }
}

fn apply_operator(operator: SmtOperator, operands: &[Dynamic]) -> Dynamic {
    let formulas = || operands.iter().map(expect_bool).collect::<Vec<_>>();
    let int_at = |index: usize| expect_int(&operands[index]);
    match operator {
        SmtOperator::And => Bool::and(&formulas()).into(),
        SmtOperator::Or => Bool::or(&formulas()).into(),
        SmtOperator::Not => expect_bool(&operands[0]).not().into(),
        SmtOperator::Equal => operands[0].eq(&operands[1]).into(),
        SmtOperator::AtMost => int_at(0).le(int_at(1)).into(),
        SmtOperator::Add => Int::add(&[int_at(0), int_at(1)]).into(),
        SmtOperator::Subtract => Int::sub(&[int_at(0), int_at(1)]).into(),
        SmtOperator::Multiply => Int::mul(&[int_at(0), int_at(1)]).into(),
        SmtOperator::Divide => int_at(0).div(int_at(1)).into(),
        SmtOperator::IfThenElse => expect_bool(&operands[0]).ite(&int_at(1), &int_at(2)).into(),
        SmtOperator::Ask(_) => operands[0].clone(),
    }
}

fn translate_sort(sort: &Sort) -> z3::Sort {
    match sort {
        Sort::Bool => z3::Sort::bool(),
        Sort::Int => z3::Sort::int(),
        Sort::Named(name) => z3::Sort::uninterpreted((**name).into()),
    }
}

fn expect_bool(term: &Dynamic) -> Bool {
    term.as_bool().expect("internal error: a value where a formula is needed")
}

fn expect_int(term: &Dynamic) -> Int {
    term.as_int().expect("internal error: arithmetic on another sort")
}
