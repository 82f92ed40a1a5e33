//! Answers questions about unknown constants, for one case after another. A *case* is a set of
//! *valuations*, each of which gives every unknown a value.
//!
//! A question is answered from its terms alone, if possible. Otherwise it is answered from the
//! conditions and earlier answers of the case, and then by a solver. If both answers are possible,
//! the question stays open, and the case must be split.

use crate::path_conditions::condition::{
    BranchCondition, ValueEncoding, ValueQuestion, encode_integer, unknown_constant,
};
use crate::path_conditions::term::{SymbolicTerm, TermId, TermTable};
use crate::smt::answer::Satisfiability;
use crate::smt::stack::StackSolver;
use dedalus::program::{NodeId, Program, Value};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};

/// How many questions were answered in which way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OracleStatistics {
    /// The number of path conditions that the solver checked.
    pub solved: u64,
    /// The number of these path conditions that are unsatisfiable, so that their branches were cut.
    pub cut: u64,
    /// The number of questions that the conditions of their case answered, without the solver.
    pub cached: u64,
    /// The number of open questions. Each one split a case in two.
    pub split: u64,
}

impl OracleStatistics {
    /// Adds the counts of another oracle.
    pub fn add(&mut self, more: OracleStatistics) {
        self.solved += more.solved;
        self.cut += more.cut;
        self.cached += more.cached;
        self.split += more.split;
    }
}

/// The reason why an evaluation ended early.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SymbolicHalt {
    /// Both answers to this question are possible, so the case must be split.
    Open(ValueQuestion),
    /// A limit was reached.
    Stopped(Bound),
}

/// A case: a set of valuations that agree on some questions.
#[derive(Debug, Clone, Default)]
pub struct PathCondition {
    /// The conditions that define the case, in the order in which cases were split.
    pub path: Vec<BranchCondition>,
    /// The answers on the path, and those that the solver has shown to follow from them.
    answers: FxHashMap<ValueQuestion, bool>,
}

impl PathCondition {
    /// Returns the part of the case in which the question has this answer.
    #[must_use]
    pub fn with(&self, question: ValueQuestion, answer: bool) -> PathCondition {
        let mut part = self.clone();
        part.path.push(BranchCondition { question, answer });
        part.answers.insert(question, answer);
        part
    }

    /// Returns an answer that is already known, or that follows from one because `<`, `=` and `>`
    /// exclude each other.
    fn cached_answer(&self, question: ValueQuestion) -> Option<bool> {
        if let Some(&answer) = self.answers.get(&question) {
            return Some(answer);
        }

        let holds = |question| self.answers.get(&question) == Some(&true);
        let is_excluded = match question {
            ValueQuestion::Less(left, right) => {
                holds(ValueQuestion::equal(left, right)) || holds(ValueQuestion::Less(right, left))
            }
            ValueQuestion::Equal(left, right) => {
                holds(ValueQuestion::Less(left, right)) || holds(ValueQuestion::Less(right, left))
            }
            ValueQuestion::Integer(_) | ValueQuestion::Fits(_) => false,
        };
        if is_excluded { Some(false) } else { None }
    }
}

/// Answers questions about the current case.
#[derive(Debug)]
pub struct CaseOracle<'l> {
    /// The terms of all questions.
    pub terms: TermTable,
    /// The current case.
    pub case: PathCondition,
    /// How questions were answered, in all cases together.
    pub counts: OracleStatistics,
    encoding: &'l ValueEncoding,
    budget: &'l Budget,
    solver: StackSolver,
}

impl<'l> CaseOracle<'l> {
    /// Creates an oracle for the unknowns of `encoding`. Its first case contains all valuations.
    pub fn new(encoding: &'l ValueEncoding, budget: &'l Budget) -> Self {
        let solver = StackSolver::new(encoding.declarations.clone());
        CaseOracle {
            terms: TermTable::default(),
            case: PathCondition::default(),
            counts: OracleStatistics::default(),
            encoding,
            budget,
            solver,
        }
    }

    /// Returns the unknowns, and the encoding of their values.
    pub fn encoding(&self) -> &'l ValueEncoding {
        self.encoding
    }

    /// Returns the limits.
    pub fn budget(&self) -> &'l Budget {
        self.budget
    }

    /// Checks the limits of time and memory.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub fn check_budget(&self) -> Result<(), SymbolicHalt> {
        self.budget.check().map_err(SymbolicHalt::Stopped)
    }

    /// Returns the term for a value of the program, which may stand for an unknown.
    pub fn term(&mut self, value: Value) -> TermId {
        let term = match self.encoding.unknown(value) {
            Some(number) => SymbolicTerm::Unknown(number),
            None => SymbolicTerm::Known(value),
        };
        self.terms.intern(term)
    }

    /// Returns the [terms](Self::term) for the columns of a fact.
    pub fn row(&mut self, values: &[Value]) -> Box<[TermId]> {
        values.iter().map(|&value| self.term(value)).collect()
    }

    /// Returns what the solver must assume for the current case and `more`.
    fn assertions(&self, more: &[BranchCondition]) -> Vec<String> {
        let mut assertions = self.encoding.base_assertions.clone();
        for &condition in self.case.path.iter().chain(more) {
            assertions.push(self.encoding.encode_condition(&self.terms, condition));
        }
        assertions
    }

    /// Returns whether some valuation satisfies the conditions of the case and `more`.
    ///
    /// # Errors
    /// Returns an error if the solver finds no answer.
    pub fn is_possible(&mut self, more: &[BranchCondition]) -> Result<bool, SymbolicHalt> {
        self.counts.solved += 1;
        match self.solver.check(&self.assertions(more), self.budget) {
            Satisfiability::Sat => Ok(true),
            Satisfiability::Unsat => {
                self.counts.cut += 1;
                Ok(false)
            }
            Satisfiability::Unknown => {
                self.check_budget()?;
                Err(SymbolicHalt::Stopped(Bound::Solver))
            }
        }
    }

    /// Returns a valuation of the current case, as a [place](super::condition) for each unknown,
    /// which is the integer that encodes its value. Small positive integers are preferred, because
    /// they make counterexamples easy to read.
    ///
    /// # Errors
    /// Returns an error if the solver finds no valuation.
    pub fn sample(&mut self) -> Result<Vec<i128>, SymbolicHalt> {
        let mut assertions = self.assertions(&[]);
        let mut places = Vec::new();
        for number in 0..self.encoding.names.len() {
            places.push(self.fix_unknown(number, &mut assertions)?);
        }
        Ok(places)
    }

    /// Chooses a place for an unknown that the assertions allow, and appends this choice to them.
    fn fix_unknown(
        &self,
        number: usize,
        assertions: &mut Vec<String>,
    ) -> Result<i128, SymbolicHalt> {
        let constant = unknown_constant(number);
        for candidate in 1..=self.encoding.names.len() as i128 {
            assertions.push(format!("(= {constant} {candidate})"));
            if self.solver.check(assertions, self.budget) == Satisfiability::Sat {
                return Ok(candidate);
            }
            assertions.pop();
        }

        let Some(place) = self.solver.value(assertions, &constant, self.budget) else {
            return Err(SymbolicHalt::Stopped(Bound::Solver));
        };
        assertions.push(format!("(= {constant} {})", encode_integer(place)));
        Ok(place)
    }

    /// Returns at most `count` further [valuations](Self::sample) of the current case. To get each,
    /// it rules out the latest value of one unknown, taking the unknowns in turn.
    pub fn further_samples(&mut self, count: usize) -> Vec<Vec<i128>> {
        let original_case = self.case.clone();
        let mut samples = Vec::new();
        let Ok(mut latest) = self.sample() else { return samples };

        for number in (0..latest.len()).cycle().take(count) {
            // Only integers are ruled out, because a new symbol has no term.
            let Ok(integer) = i64::try_from(latest[number]) else { continue };
            let unknown = self.terms.intern(SymbolicTerm::Unknown(number));
            let value = self.terms.intern(SymbolicTerm::Known(Value::Int(integer)));
            let is_unchanged = ValueQuestion::equal(unknown, value);
            if self.allows_answer(is_unchanged, false) == Ok(true) {
                self.case = self.case.with(is_unchanged, false);
                let Ok(places) = self.sample() else { break };
                latest.clone_from(&places);
                samples.push(places);
            }
        }

        self.case = original_case;
        samples
    }

    fn allows_answer(
        &mut self,
        question: ValueQuestion,
        answer: bool,
    ) -> Result<bool, SymbolicHalt> {
        self.is_possible(&[BranchCondition { question, answer }])
    }

    fn answer_without_solver(&mut self, question: ValueQuestion) -> Option<bool> {
        if let Some(answer) = self.answer_from_terms(question) {
            return Some(answer);
        }
        let answer = self.case.cached_answer(question)?;
        self.counts.cached += 1;
        Some(answer)
    }

    fn answer_from_terms(&self, question: ValueQuestion) -> Option<bool> {
        let terms = &self.terms;
        match question {
            ValueQuestion::Equal(left, right) if left == right => Some(true),
            ValueQuestion::Less(left, right) if left == right => Some(false),
            ValueQuestion::Equal(left, right) => Some(terms.known(left)? == terms.known(right)?),
            ValueQuestion::Less(left, right) => Some(terms.known(left)? < terms.known(right)?),
            ValueQuestion::Integer(term) => match terms.get(term) {
                SymbolicTerm::Known(value) => Some(value.integer().is_some()),
                SymbolicTerm::Unknown(_) => None,
                // The result of arithmetic is used only once it is known to fit in 64 bits.
                SymbolicTerm::Negate(_) | SymbolicTerm::Binary(..) => Some(true),
            },
            ValueQuestion::Fits(_) => None,
        }
    }

    /// Returns the answer that all valuations of the current case give to a question.
    ///
    /// # Errors
    /// Returns an error if both answers are possible, or if a limit is reached.
    pub fn ask(&mut self, question: ValueQuestion) -> Result<bool, SymbolicHalt> {
        if let Some(answer) = self.answer_without_solver(question) {
            return Ok(answer);
        }

        let answer = if !self.allows_answer(question, true)? {
            false
        } else if !self.allows_answer(question, false)? {
            true
        } else {
            return Err(SymbolicHalt::Open(question));
        };
        self.case.answers.insert(question, answer);
        Ok(answer)
    }

    /// Returns whether two terms are equal.
    ///
    /// # Errors
    /// Returns the same errors as [`CaseOracle::ask`].
    pub fn equal(&mut self, left: TermId, right: TermId) -> Result<bool, SymbolicHalt> {
        self.ask(ValueQuestion::equal(left, right))
    }

    /// Returns whether the first term is less than the second one.
    ///
    /// # Errors
    /// Returns the same errors as [`CaseOracle::ask`].
    pub fn less(&mut self, left: TermId, right: TermId) -> Result<bool, SymbolicHalt> {
        self.ask(ValueQuestion::Less(left, right))
    }

    /// Returns whether the terms of each pair are equal.
    ///
    /// # Errors
    /// Returns the same errors as [`CaseOracle::ask`].
    pub fn all_equal(&mut self, pairs: &[(TermId, TermId)]) -> Result<bool, SymbolicHalt> {
        // If one pair is known to differ, asking about the others would split the case needlessly.
        for &(left, right) in pairs {
            if self.answer_without_solver(ValueQuestion::equal(left, right)) == Some(false) {
                return Ok(false);
            }
        }

        for &(left, right) in pairs {
            if !self.equal(left, right)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Like [`Self::all_equal`], for the columns of two rows.
    pub(super) fn equal_rows(
        &mut self,
        left: &[TermId],
        right: &[TermId],
    ) -> Result<bool, SymbolicHalt> {
        let pairs: Vec<_> = left.iter().copied().zip(right.iter().copied()).collect();
        self.all_equal(&pairs)
    }

    /// Returns the node whose name is equal to a term, if there is one.
    pub(super) fn find_node(
        &mut self,
        program: &Program,
        term: TermId,
    ) -> Result<Option<NodeId>, SymbolicHalt> {
        for node in program.node_ids() {
            let name = self.term(program.node_value(node));
            if self.equal(term, name)? {
                return Ok(Some(node));
            }
        }
        Ok(None)
    }
}
