//! Asks Z3 about a growing list of formulas without quantifiers, and reads its models.

use crate::smt::answer::Answer;
use crate::smt::instantiation::arena::{Arena, Id, Op};
use crate::smt::terms::{Operator, Sort};
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Budget;
use std::time::Instant;
use z3::ast::{Ast, Bool, Dynamic, Int};
use z3::{Config, FuncDecl, Model, Params, SatResult, Solver, StatisticsValue};

/// Whether this build has a solver.
pub const IS_AVAILABLE: bool = true;

/// The work for a question beside what Z3 counts, for each term of a model, and for reading a
/// value.
const CHECKING: u64 = 300;
const READING: u64 = 8;

/// Calls a function with a solver that remembers nothing, so that earlier work of this thread does
/// not affect the result.
pub fn afresh<T: Send + Sync>(work: impl FnOnce() -> T + Send + Sync) -> T {
    z3::with_z3_config(&Config::new(), work)
}

/// A solver with its formulas.
pub(crate) struct GroundSolver {
    solver: Solver,
    functions: FxHashMap<u32, FuncDecl>,
    terms: FxHashMap<Id, Dynamic>,
    asserted: FxHashSet<Id>,
    model: Option<Model>,
    /// The values of the model that are no numbers, in the order in which they were read.
    values: FxHashMap<Dynamic, i64>,
    work: u64,
}

fn sort(sort: &Sort) -> z3::Sort {
    match sort {
        Sort::Bool => z3::Sort::bool(),
        Sort::Int => z3::Sort::int(),
        Sort::Named(name) => z3::Sort::uninterpreted((**name).into()),
    }
}

fn truth(term: &Dynamic) -> Bool {
    term.as_bool().expect("internal error: a value where a formula is needed")
}

fn integer(term: &Dynamic) -> Int {
    term.as_int().expect("internal error: arithmetic on another sort")
}

impl GroundSolver {
    pub fn new() -> Self {
        let solver = Solver::new();
        let mut params = Params::new();
        // Otherwise, Z3 handles Ctrl-C itself, which ends one question instead of the command.
        params.set_bool("ctrl_c", false);
        params.set_bool("model.compact", false);
        // These settings halve the time for the many small questions.
        params.set_u32("arith.solver", 2);
        params.set_bool("arith.propagate_eqs", false);
        params.set_u32("relevancy", 0);
        solver.set_params(&params);
        // With a scope, Z3 keeps what it has learned from one question to the next.
        solver.push();
        let (functions, terms, asserted, values) = Default::default();
        GroundSolver { solver, functions, terms, asserted, model: None, values, work: 0 }
    }

    /// The work so far.
    pub fn work(&self) -> u64 {
        self.work
    }

    fn term(&mut self, arena: &Arena, id: Id) -> Dynamic {
        if let Some(term) = self.terms.get(&id) {
            return term.clone();
        }
        let (op, parts) = arena.node(id);
        let parts: Vec<Dynamic> = parts.iter().map(|&part| self.term(arena, part)).collect();
        let (truths, at) =
            (|| parts.iter().map(truth).collect::<Vec<_>>(), |at: usize| integer(&parts[at]));
        let term = match op {
            Op::Integer(value) => Int::from_i64(value).into(),
            Op::Function(number) => {
                let function = arena.function(number);
                let declared = self.functions.entry(number).or_insert_with(|| {
                    let sorts: Vec<z3::Sort> = function.parameters.iter().map(sort).collect();
                    FuncDecl::new(
                        &*function.name,
                        &sorts.iter().collect::<Vec<_>>(),
                        &sort(&function.result),
                    )
                });
                declared.apply(&parts.iter().map(|part| part as &dyn Ast).collect::<Vec<_>>())
            }
            Op::Operator(Operator::And) => Bool::and(&truths()).into(),
            Op::Operator(Operator::Or) => Bool::or(&truths()).into(),
            Op::Operator(Operator::Not) => truth(&parts[0]).not().into(),
            Op::Operator(Operator::Equal) => parts[0].eq(&parts[1]).into(),
            Op::Operator(Operator::AtMost) => at(0).le(at(1)).into(),
            Op::Operator(Operator::Add) => Int::add(&[at(0), at(1)]).into(),
            Op::Operator(Operator::Subtract) => Int::sub(&[at(0), at(1)]).into(),
            Op::Operator(Operator::Multiply) => Int::mul(&[at(0), at(1)]).into(),
            Op::Operator(Operator::Divide) => at(0).div(at(1)).into(),
            Op::Operator(Operator::IfThenElse) => truth(&parts[0]).ite(&at(1), &at(2)).into(),
            Op::Operator(Operator::Ask(_)) => parts[0].clone(),
            Op::Slot(_) => unreachable!("internal error: an instance with a variable"),
        };
        self.work += 4;
        self.terms.insert(id, term.clone());
        term
    }

    pub fn assert(&mut self, arena: &Arena, formula: Id) {
        let term = self.term(arena, formula);
        self.solver.assert(truth(&term));
        self.asserted.insert(formula);
    }

    /// Whether a formula was asserted.
    pub fn knows(&self, formula: Id) -> bool {
        self.asserted.contains(&formula)
    }

    /// Z3's count of its work, for all solvers of this thread.
    fn count(&self) -> u64 {
        match self.solver.get_statistics().value("rlimit count") {
            Some(StatisticsValue::UInt(count)) => count.into(),
            Some(StatisticsValue::Double(count)) => count as u64,
            None => 0,
        }
    }

    fn solve(&mut self, assumed: &[Bool], work: u64, budget: &Budget) -> SatResult {
        if work == 0 || budget.check().is_err() {
            return SatResult::Unknown;
        }
        let mut params = Params::new();
        params.set_u32("rlimit", u32::try_from(work).unwrap_or(u32::MAX));
        if let Some(deadline) = budget.deadline {
            let left = deadline.saturating_duration_since(Instant::now()).as_millis();
            params.set_u32("timeout", u32::try_from(left).unwrap_or(u32::MAX).max(1));
        }
        self.solver.set_params(&params);
        let before = self.count();
        let result = self.solver.check_assumptions(assumed);
        self.work += CHECKING + self.terms.len() as u64 / 2 + self.count().saturating_sub(before);
        result
    }

    /// Asks whether the formulas have a model, with at most this much work.
    pub fn check(&mut self, work: u64, budget: &Budget) -> Answer {
        let result = self.solve(&[], work, budget);
        self.values.clear();
        self.model = (result == SatResult::Sat).then(|| self.solver.get_model()).flatten();
        match result {
            SatResult::Unsat => Answer::Impossible,
            _ if self.model.is_some() => Answer::Possible,
            _ => Answer::Unknown,
        }
    }

    /// Like [`Self::check`], with one more formula for this question only.
    pub fn check_with(&mut self, arena: &Arena, formula: Id, work: u64, budget: &Budget) -> Answer {
        let formula = truth(&self.term(arena, formula));
        self.solver.push();
        self.solver.assert(formula);
        let answer = self.check(work, budget);
        self.solver.pop(1);
        answer
    }

    /// Returns the value of a term in the latest model. Truth values are 0 and 1, and other values
    /// get numbers.
    pub fn value(&mut self, arena: &Arena, id: Id) -> i64 {
        let term = self.term(arena, id);
        let value = self.model.as_ref().and_then(|model| model.eval(&term, true)).unwrap_or(term);
        self.work += READING;
        let number = value.as_bool().and_then(|truth| truth.as_bool()).map(i64::from);
        let next = i64::MAX / 2 + self.values.len() as i64;
        number
            .or_else(|| value.as_int()?.as_i64())
            .unwrap_or_else(|| *self.values.entry(value).or_insert(next))
    }

    /// Returns, for formulas without a model, which of them are enough for that. `None` if the
    /// solver gives up.
    pub fn core(
        &mut self,
        arena: &Arena,
        formulas: &[Id],
        work: u64,
        budget: &Budget,
    ) -> Option<Vec<bool>> {
        let switches: Vec<Bool> = (0..formulas.len() as u32).map(Bool::new_const).collect();
        for (switch, &formula) in switches.iter().zip(formulas) {
            let formula = truth(&self.term(arena, formula));
            self.solver.assert(switch.implies(formula));
        }
        (self.solve(&switches, work, budget) == SatResult::Unsat).then(|| {
            let core: FxHashSet<Bool> = self.solver.get_unsat_core().into_iter().collect();
            switches.iter().map(|switch| core.contains(switch)).collect()
        })
    }
}
