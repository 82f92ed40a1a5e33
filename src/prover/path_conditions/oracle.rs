//! Answers questions about unknown constants, for one case after another.
//!
//! A question is answered from its terms alone, if possible. Otherwise it is answered from the
//! conditions and earlier answers of the case, and then by a solver. If both answers are possible,
//! the question stays open, and the case must be split.

use crate::path_conditions::condition::{Condition, Line, Question};
use crate::path_conditions::term::{Term, TermId, Terms};
use crate::smt::stack::{Answer, Questions};
use dedalus::program::Value;
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};

/// How many questions were answered in which way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of path conditions that the solver checked.
    pub solved: u64,
    /// The number of these path conditions that are unsatisfiable, so that their branches were cut.
    pub cut: u64,
    /// The number of questions that the conditions of their case answered, without the solver.
    pub cached: u64,
    /// The number of open questions. Each one split a case in two.
    pub split: u64,
}

impl Counts {
    /// Adds the counts of another oracle.
    pub fn add(&mut self, more: Counts) {
        self.solved += more.solved;
        self.cut += more.cut;
        self.cached += more.cached;
        self.split += more.split;
    }
}

/// The reason why an evaluation ended early.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Halt {
    /// Both answers to this question are possible.
    Open(Question),
    /// A limit was reached.
    Stopped(Bound),
}

/// A case: a set of valuations that agree on some questions.
#[derive(Debug, Clone, Default)]
pub struct Case {
    /// The conditions that define the case, in the order in which cases were split.
    pub path: Vec<Condition>,
    answers: FxHashMap<Question, bool>,
}

impl Case {
    /// Returns the part of the case in which the question has this answer.
    #[must_use]
    pub fn with(&self, question: Question, answer: bool) -> Case {
        let mut part = self.clone();
        part.path.push((question, answer));
        part.answers.insert(question, answer);
        part
    }
}

/// Answers questions about the current case.
#[derive(Debug)]
pub struct Oracle<'l> {
    /// The terms of all questions.
    pub terms: Terms,
    /// The current case.
    pub case: Case,
    /// How questions were answered, in all cases together.
    pub counts: Counts,
    line: &'l Line,
    budget: &'l Budget,
    solver: Questions,
}

impl<'l> Oracle<'l> {
    /// Creates an oracle for the unknowns of `line`. Its first case contains all valuations.
    pub fn new(line: &'l Line, budget: &'l Budget) -> Self {
        let solver = Questions::new(line.declarations.clone());
        Oracle {
            terms: Terms::default(),
            case: Case::default(),
            counts: Counts::default(),
            line,
            budget,
            solver,
        }
    }

    /// Returns the unknowns.
    pub fn line(&self) -> &'l Line {
        self.line
    }

    /// Returns the limits.
    pub fn budget(&self) -> &'l Budget {
        self.budget
    }

    /// Checks the limits of time and memory.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub fn spend(&self) -> Result<(), Halt> {
        self.budget.check().map_err(Halt::Stopped)
    }

    /// Returns the term for a value of the program, which may stand for an unknown.
    pub fn term(&mut self, value: Value) -> TermId {
        let term = match self.line.unknown(value) {
            Some(number) => Term::Unknown(number),
            None => Term::Known(value),
        };
        self.terms.id(term)
    }

    /// Returns whether some valuation satisfies the conditions of the case and `more`.
    ///
    /// # Errors
    /// Returns an error if the solver finds no answer.
    pub fn is_possible(&mut self, more: &[Condition]) -> Result<bool, Halt> {
        let conditions =
            self.case.path.iter().chain(more).map(|&one| self.line.condition(&self.terms, one));
        let assertions: Vec<String> = self.line.given.iter().cloned().chain(conditions).collect();
        self.counts.solved += 1;
        match self.solver.ask(&assertions, self.budget) {
            Answer::Possible => Ok(true),
            Answer::Impossible => {
                self.counts.cut += 1;
                Ok(false)
            }
            Answer::Unknown => {
                self.budget.check().map_err(Halt::Stopped)?;
                Err(Halt::Stopped(Bound::Solver))
            }
        }
    }

    /// Returns a place for each unknown so that the conditions of the case hold. Small integers are
    /// preferred.
    ///
    /// # Errors
    /// Returns an error if the solver finds no places.
    pub fn places(&mut self) -> Result<Vec<i128>, Halt> {
        let conditions = self.case.path.iter().map(|&one| self.line.condition(&self.terms, one));
        let mut assertions: Vec<String> =
            self.line.given.iter().cloned().chain(conditions).collect();
        let unknowns = self.line.names.len();
        let mut places = Vec::new();
        for number in 0..unknowns {
            let mut place = None;
            for candidate in 1..=unknowns {
                assertions.push(format!("(= u{number} {candidate})"));
                if self.solver.ask(&assertions, self.budget) == Answer::Possible {
                    place = i128::try_from(candidate).ok();
                    break;
                }
                assertions.pop();
            }
            let place = match place {
                Some(place) => place,
                None => {
                    let name = format!("u{number}");
                    let place = self
                        .solver
                        .value(&assertions, &name, self.budget)
                        .ok_or(Halt::Stopped(Bound::Solver))?;
                    assertions.push(format!("(= {name} {})", super::condition::number(place)));
                    place
                }
            };
            places.push(place);
        }
        Ok(places)
    }

    /// Returns further [places](Self::places) in the current case, at most `count` of them. Each
    /// avoids one of the integers that were chosen before, for one unknown after another.
    pub fn other_places(&mut self, count: usize) -> Vec<Vec<i128>> {
        let whole = self.case.clone();
        let mut found = Vec::new();
        let Ok(mut latest) = self.places() else { return found };

        for unknown in (0..latest.len()).cycle().take(count) {
            let Ok(integer) = i64::try_from(latest[unknown]) else { continue };
            let is_same = equal(
                self.terms.id(Term::Unknown(unknown as u32)),
                self.terms.id(Term::Known(Value::Int(integer))),
            );
            if self.is_possible(&[(is_same, false)]) == Ok(true) {
                self.case = self.case.with(is_same, false);
                let Ok(places) = self.places() else { break };
                latest.clone_from(&places);
                found.push(places);
            }
        }
        self.case = whole;
        found
    }

    /// Answers a question from its terms and the case, without the solver.
    pub fn glance(&mut self, question: Question) -> Option<bool> {
        let known = |id: TermId| self.terms.known(id);
        let simple = match question {
            Question::Equal(left, right) if left == right => Some(true),
            Question::Less(left, right) if left == right => Some(false),
            Question::Equal(left, right) => {
                known(left).zip(known(right)).map(|(left, right)| left == right)
            }
            Question::Less(left, right) => {
                known(left).zip(known(right)).map(|(left, right)| left < right)
            }
            Question::Integer(term) => match self.terms.get(term) {
                Term::Known(value) => Some(value.integer().is_some()),
                Term::Unknown(_) => None,
                // Arithmetic terms only occur after the question whether they fit in 64 bits.
                Term::Negate(_) | Term::Binary(..) => Some(true),
            },
            Question::Fits(_) => None,
        };
        if simple.is_some() {
            return simple;
        }
        let answers = &self.case.answers;
        let told = |question: Question, answer: bool| answers.get(&question) == Some(&answer);
        let answer = answers.get(&question).copied().or_else(|| match question {
            Question::Less(left, right) => (told(equal(left, right), true)
                || told(Question::Less(right, left), true))
            .then_some(false),
            Question::Equal(left, right) => (told(Question::Less(left, right), true)
                || told(Question::Less(right, left), true))
            .then_some(false),
            Question::Integer(_) | Question::Fits(_) => None,
        });
        self.counts.cached += u64::from(answer.is_some());
        answer
    }

    /// Answers a question.
    ///
    /// # Errors
    /// Returns an error if both answers are possible, or if a limit is reached.
    pub fn ask(&mut self, question: Question) -> Result<bool, Halt> {
        if let Some(answer) = self.glance(question) {
            return Ok(answer);
        }
        let answer = if !self.is_possible(&[(question, true)])? {
            false
        } else if !self.is_possible(&[(question, false)])? {
            true
        } else {
            return Err(Halt::Open(question));
        };
        self.case.answers.insert(question, answer);
        Ok(answer)
    }

    /// Returns whether two terms are equal.
    ///
    /// # Errors
    /// Returns the same errors as [`Oracle::ask`].
    pub fn equal(&mut self, left: TermId, right: TermId) -> Result<bool, Halt> {
        self.ask(equal(left, right))
    }

    /// Returns whether the first term is less than the second one.
    ///
    /// # Errors
    /// Returns the same errors as [`Oracle::ask`].
    pub fn less(&mut self, left: TermId, right: TermId) -> Result<bool, Halt> {
        self.ask(Question::Less(left, right))
    }

    /// Returns whether the terms of each pair are equal. If one pair is known to differ, no
    /// question is asked.
    ///
    /// # Errors
    /// Returns the same errors as [`Oracle::ask`].
    pub fn all_equal(&mut self, pairs: &[(TermId, TermId)]) -> Result<bool, Halt> {
        if pairs.iter().any(|&(left, right)| self.glance(equal(left, right)) == Some(false)) {
            return Ok(false);
        }
        for &(left, right) in pairs {
            if !self.equal(left, right)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn equal(left: TermId, right: TermId) -> Question {
    Question::Equal(left.min(right), left.max(right))
}
