//! Decides a series of queries about integers that share most of their assertions, as the queries
//! for new cases of unknown constants do.
//!
//! All formulas are Boolean terms in SMT-LIB. Parsing takes longer than most queries, so callers
//! pass conjunctions as lists, and each conjunct is parsed once.
//!
//! The models that Z3 finds depend on all that its context has seen, and the crate `z3` ties
//! contexts to threads. So each solver has a thread of its own, and the same queries get the same
//! answers.

use crate::script::{fixed_params, query_timeout};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use semantics::threads::STACK_BYTES;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;
use z3::ast::{Bool, Int};
use z3::{Context, SatResult, Solver};

/// How often a caller checks its budget while it waits for an answer.
const POLLING_INTERVAL: Duration = Duration::from_millis(100);

/// Values for the constants, or `None` if there are none. An error is the limit that left this
/// open.
type Solution = Result<Option<Vec<i128>>, Bound>;

enum Request {
    PushNegation(Vec<String>),
    Pop(usize),
    Solve { conjuncts: Vec<String>, work: u32, budget: Budget },
    Quit,
}

/// A solver for a fixed list of integer constants, with a stack of assertions.
pub struct StackSolver {
    /// The requests that go out with the next query, so that the thread wakes only once for it.
    pending: Vec<Request>,
    requests: Sender<Vec<Request>>,
    solutions: Receiver<Solution>,
    /// `None` if the operating system provides no thread, or if we have given up waiting for it.
    thread: Option<JoinHandle<()>>,
}

impl StackSolver {
    /// Creates a solver for the constants with these names, with assertions that all queries share.
    pub fn new(constants: Vec<String>, assertions: Vec<String>) -> Self {
        let (requests, incoming) = channel();
        let (outgoing, solutions) = channel();
        let serve = move || AssertionStack::new(constants, &assertions).serve(&incoming, &outgoing);
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(serve).ok();
        StackSolver { pending: Vec::new(), requests, solutions, thread }
    }

    /// Asserts that one of these formulas is false, until [`Self::pop`] takes that back.
    pub fn push_negation(&mut self, conjuncts: Vec<String>) {
        self.pending.push(Request::PushNegation(conjuncts));
    }

    /// Takes back the latest `count` negations.
    pub fn pop(&mut self, count: usize) {
        self.pending.push(Request::Pop(count));
    }

    /// Looks for values that satisfy the assertions and `conjuncts`, within this much
    /// [work](super). After an error, the solver may leave all further queries open.
    pub fn solve(&mut self, conjuncts: Vec<String>, work: u32, budget: &Budget) -> Solution {
        if self.thread.is_none() {
            return Err(Bound::Solver);
        }
        self.pending.push(Request::Solve { conjuncts, work, budget: budget.clone() });
        self.requests.send(std::mem::take(&mut self.pending)).map_err(|_| Bound::Solver)?;
        loop {
            let limit = budget.check();
            match (self.solutions.recv_timeout(POLLING_INTERVAL), limit) {
                (Ok(solution), _) => return solution,
                (Err(RecvTimeoutError::Timeout), Ok(())) => {}
                // Z3 knows nothing of Ctrl-C, and can overrun its timeout on huge numbers.
                (Err(RecvTimeoutError::Timeout), Err(limit)) => {
                    self.thread = None;
                    return Err(limit);
                }
                (Err(RecvTimeoutError::Disconnected), _) => {
                    panic!("internal error: the thread of the solver has panicked")
                }
            }
        }
    }
}

/// Waits for the thread, because the process must not unload Z3 while it is in use.
impl Drop for StackSolver {
    fn drop(&mut self) {
        let _ = self.requests.send(vec![Request::Quit]);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// The state of the solver's thread.
struct AssertionStack {
    solver: Solver,
    /// A second solver that only parses. It works around a bug in Z3 5.4, where a solver with
    /// scopes ignores every second text that it is given.
    parser: Solver,
    constants: Vec<String>,
    parsed: FxHashMap<String, Bool>,
}

impl AssertionStack {
    fn new(constants: Vec<String>, assertions: &[String]) -> Self {
        let mut stack = AssertionStack {
            solver: Solver::new(),
            parser: Solver::new(),
            constants,
            parsed: FxHashMap::default(),
        };
        stack.solver.set_params(&fixed_params());
        let shared = stack.conjunction(assertions);
        stack.solver.assert(shared);
        stack
    }

    fn serve(mut self, requests: &Receiver<Vec<Request>>, solutions: &Sender<Solution>) {
        for request in requests.iter().flatten() {
            match request {
                Request::PushNegation(conjuncts) => {
                    let negation = self.conjunction(&conjuncts).not();
                    self.solver.push();
                    self.solver.assert(negation);
                }
                Request::Pop(count) => self.solver.pop(count as u32),
                Request::Solve { conjuncts, work, budget } => {
                    let _ = solutions.send(self.solve(&conjuncts, work, &budget));
                }
                Request::Quit => return,
            }
        }
    }

    fn solve(&mut self, conjuncts: &[String], work: u32, budget: &Budget) -> Solution {
        let limit = || budget.check().err().unwrap_or(Bound::Solver);
        let timeout = query_timeout(budget).ok_or_else(limit)?;

        // The limits go to the context, because changing the settings of the solver is slow, and
        // affects which models it finds.
        let mut context = Context::thread_local();
        context.update_param_value("timeout", &timeout.to_string());
        context.update_param_value("rlimit", &work.to_string());

        let conjunction = self.conjunction(conjuncts);
        self.solver.push();
        self.solver.assert(conjunction);
        let result = match self.solver.check() {
            SatResult::Sat => self.values().map(Some).ok_or_else(limit),
            SatResult::Unsat => Ok(None),
            SatResult::Unknown => Err(limit()),
        };
        self.solver.pop(1);
        result
    }

    fn values(&self) -> Option<Vec<i128>> {
        let model = self.solver.get_model()?;
        let value_of = |name: &String| {
            let model_completion = true;
            let value = model.eval(&Int::new_const(name.as_str()), model_completion)?;
            value.as_i64().map(i128::from).or_else(|| value.as_u64().map(i128::from))
        };
        self.constants.iter().map(value_of).collect()
    }

    fn conjunction(&mut self, conjuncts: &[String]) -> Bool {
        let new: Vec<&String> =
            conjuncts.iter().filter(|&text| !self.parsed.contains_key(text)).collect();
        if !new.is_empty() {
            self.parse(&new);
        }
        Bool::and(&Vec::from_iter(conjuncts.iter().map(|text| self.parsed[text].clone())))
    }

    fn parse(&mut self, texts: &[&String]) {
        let declarations = self.constants.iter().map(|name| format!("(declare-const {name} Int)"));
        let assertions = texts.iter().map(|text| format!("(assert {text})"));
        self.parser.reset();
        self.parser.from_string(String::from_iter(declarations.chain(assertions)));

        let formulas = self.parser.get_assertions();
        assert_eq!(formulas.len(), texts.len(), "internal error: Z3 does not read {texts:?}");
        self.parsed.extend(texts.iter().map(ToString::to_string).zip(formulas));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORK: u32 = 1_000_000;

    fn texts(list: &[&str]) -> Vec<String> {
        list.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn queries_share_the_stack_and_nothing_else() {
        let budget = Budget::default();
        let mut solver = StackSolver::new(texts(&["a", "b"]), texts(&["(= (+ a 1) b)"]));
        let small = texts(&["(= b (- 7))"]);
        let large = texts(&["(= b 9223372036854775809)"]);

        solver.push_negation(texts(&["(< a 0)", "(< b 0)"]));
        assert_eq!(solver.solve(small.clone(), WORK, &budget), Ok(None));
        assert_eq!(solver.solve(large, WORK, &budget), Ok(Some(vec![1 << 63, (1 << 63) + 1])));

        solver.pop(1);
        assert_eq!(solver.solve(small, WORK, &budget), Ok(Some(vec![-8, -7])));
    }

    #[test]
    fn a_query_stops_at_its_work_limit() {
        let solve = |work| {
            let mut solver = StackSolver::new(texts(&["a", "b"]), texts(&["(< 0 a b)"]));
            solver.solve(texts(&["(= (+ (* 7 a) (* 11 b)) 47)"]), work, &Budget::default())
        };
        assert_eq!(solve(1), Err(Bound::Solver));
        assert_eq!(solve(WORK), Ok(Some(vec![2, 3])));
    }
}
