//! Enumerates the cases of unknown inputs. The runs of a program cannot distinguish the values of a case.

use crate::family::readable;
use crate::read::Read;
use crate::read::open::Open;
use analysis::Analysis;
use dedalus::program::Program;
use dedalus::program::environment::Word;
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use logic::symbolic::condition::{Line, show};
use logic::symbolic::oracle;
use logic::symbolic::oracle::{Counts, Halt, Oracle};
use logic::symbolic::possible::relevant;
use logic::symbolic::values::values;
use logic::symbolic::{possible, reach};
use semantics::budget::{Bound, Budget};

/// The maximum number of unsettled cases to search. In such a case, one valuation may not show what others do.
const MAX_UNSETTLED: usize = 8;

/// A case, and one valuation that decides it.
#[derive(Debug, Clone)]
pub struct Case {
    /// The conditions that define the case, in addition to the assumptions. Conditions about which facts are given come
    /// first.
    pub conditions: Vec<String>,
    /// A valuation that belongs to the case.
    pub valuation: Valuation,
    /// The limit that was reached before the case was settled. Then runs may distinguish the values of the case. If
    /// nothing is found for this valuation, this says nothing about the others. `None` if the case is settled.
    pub unsettled: Option<Bound>,
}

/// Whether to continue after a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Decide the next case.
    Go,
    /// No other cases are needed.
    Stop,
}

/// The cases of a program.
#[derive(Debug)]
pub struct Cases<'a> {
    open: &'a Open,
    /// The unknown inputs. Each fact occurs once.
    pub unknowns: Unknowns,
    stand_ins: Valuation,
    budget: &'a Budget,
    /// Statistics about the questions that were asked about unknown values.
    pub counts: Counts,
    /// The first limit that left something undecided.
    pub bound: Option<Bound>,
    unsettled: usize,
}

impl<'a> Cases<'a> {
    /// Creates the cases of a program.
    pub fn of(open: &'a Open, budget: &'a Budget) -> Self {
        let unknowns = open.unknowns.distinct();
        let stand_ins = Valuation { given: vec![true; unknowns.facts.len()], ..open.stand_ins.clone() };
        Cases { open, unknowns, stand_ins, budget, counts: Counts::default(), bound: None, unsettled: 0 }
    }

    /// Whether a solver has found out that no values satisfy the assumptions.
    pub fn are_none(&self) -> bool {
        if self.unknowns.assumptions.is_empty() {
            return false;
        }
        let line = Line::new(&self.open.program, &self.unknowns, &self.stand_ins);
        Oracle::new(&line, self.budget).is_possible(&[]) == Ok(false)
    }

    /// Calls `decide` for one case after another. Returns whether there are any cases.
    ///
    /// # Errors
    /// Returns the first error of `decide`.
    pub fn each<E>(&mut self, decide: &mut dyn FnMut(&Self, &Case) -> Result<Next, E>) -> Result<bool, E> {
        let mut any = false;
        for given in Given::of(&self.open.program, &self.unknowns) {
            let (some, next) = self.with_facts(&given, decide)?;
            any |= some;
            if next == Next::Stop || self.is_over() {
                break;
            }
        }
        Ok(any)
    }

    fn is_over(&self) -> bool {
        self.unsettled >= MAX_UNSETTLED || self.bound.is_some() && self.budget.check().is_err()
    }

    /// Records that a limit was reached.
    fn stopped(&mut self, bound: Option<Bound>) {
        self.bound = self.bound.or(bound);
    }

    /// Returns the program with the values of a valuation.
    pub fn with(&self, valuation: &Valuation) -> Read {
        self.open.with(&self.open.unknowns.repeated(&self.unknowns, valuation))
    }

    /// Decides the cases in which exactly these facts are given. Returns whether there are any cases, and whether to
    /// continue.
    fn with_facts<E>(
        &mut self,
        given: &[bool],
        decide: &mut dyn FnMut(&Self, &Case) -> Result<Next, E>,
    ) -> Result<(bool, Next), E> {
        let facts = Valuation { given: given.to_vec(), ..self.stand_ins.clone() };
        let read = self.with(&facts);
        let (program, _) = readable(&read, &self.unknowns.show(&facts));
        let line = Line::new(program, &self.unknowns, &facts);
        let mut oracle = Oracle::new(&line, self.budget);
        match oracle.is_possible(&[]) {
            Ok(true) => {}
            Ok(false) => return Ok((false, Next::Go)),
            Err(halt) => {
                self.stopped(bound_of(halt));
                return Ok((true, Next::Go));
            }
        }
        let mut next = Next::Go;
        let mut cases = vec![oracle::Case::default()];
        while let Some(case) = cases.pop() {
            if let Err(bound) = self.budget.check() {
                self.stopped(Some(bound));
                break;
            }
            oracle.case = case;
            let settled = self.decide_conditions(program, &mut oracle);
            if let Err(Halt::Open(question)) = settled {
                oracle.counts.split += 1;
                cases.extend([false, true].map(|answer| oracle.case.with(question, answer)));
                continue;
            }
            // If the case is not settled, its valuation still decides this one instance. A divergence proves the
            // program diffluent. If there is none, other valuations may have one.
            let unsettled = settled.err().and_then(bound_of);
            self.unsettled += usize::from(unsettled.is_some());
            if self.unsettled >= MAX_UNSETTLED {
                self.stopped(unsettled);
            }
            let places = match oracle.places() {
                Ok(places) => places,
                Err(halt) => {
                    self.stopped(unsettled.or(bound_of(halt)));
                    continue;
                }
            };
            let names = line.names.iter().cloned();
            let constants = names.zip(values(program, &line, &places)).collect();
            let valuation = Valuation { constants, given: given.to_vec() };
            let conditions = self.conditions(given, &oracle, program);
            next = decide(self, &Case { conditions, valuation, unsettled })?;
            if next == Next::Stop || self.is_over() {
                break;
            }
        }
        self.counts.add(oracle.counts);
        Ok((true, next))
    }

    /// Settles the oracle's case.
    fn decide_conditions(&self, program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
        // Without unknown constants, a case has a single valuation.
        if self.unknowns.constants.is_empty() {
            return Ok(());
        }
        settle(&self.open.analysis, program, oracle)
    }

    /// Returns the text of the conditions of the oracle's case.
    fn conditions(&self, given: &[bool], oracle: &Oracle<'_>, program: &Program) -> Vec<String> {
        let facts = self.unknowns.facts.iter().zip(given);
        let facts = facts.map(|(fact, given)| format!("{}{fact}", if *given { "" } else { "notin " }));
        let conditions = oracle.case.path.iter();
        let names = &oracle.line().names;
        facts.chain(conditions.map(|&one| show(one, &oracle.terms, program, names))).collect()
    }
}

type Way = fn(&Program, &mut Oracle<'_>) -> Result<(), Halt>;

/// Settles the oracle's case with one of two methods, and tries the other if the first reaches a limit. If a program
/// has counters, the method that takes steps comes first, because the other one would not end.
fn settle(analysis: &Analysis, program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    if program.environment.words.iter().any(|(word, _)| *word != Word::Reachable) {
        return Err(Halt::Stopped(Bound::Solver));
    }
    // The method that takes steps takes no restarts, and doubles no message. Its runs cover those with losses and crashes.
    if program.faults.restarts > 0 || program.faults.duplications > 0 {
        return possible::decide_conditions(program, oracle);
    }
    let [first, second]: [Way; 2] = if analysis.counters.is_empty() {
        [possible::decide_conditions, reach::decide_conditions]
    } else {
        [reach::decide_conditions, possible::decide_conditions]
    };
    match first(program, oracle) {
        Err(Halt::Stopped(Bound::Facts | Bound::States | Bound::Transitions)) => second(program, oracle),
        settled => settled,
    }
}

/// Enumerates which of the `maybe` facts are given. Facts that cannot matter are never given. The others are counted up
/// like a binary number.
struct Given {
    matters: Vec<usize>,
    next: Option<Vec<bool>>,
}

impl Given {
    fn of(program: &Program, unknowns: &Unknowns) -> Self {
        let relevant = relevant(program);
        let named = |name: &str| program.relation_named(name).is_none_or(|relation| relevant[relation.0 as usize]);
        let facts = unknowns.facts.iter().enumerate();
        let matters = facts.filter(|(_, fact)| named(&fact.name.text)).map(|(i, _)| i).collect();
        Given { matters, next: Some(vec![false; unknowns.facts.len()]) }
    }
}

impl Iterator for Given {
    type Item = Vec<bool>;

    fn next(&mut self) -> Option<Vec<bool>> {
        let given = self.next.take()?;
        let mut after = given.clone();
        for &fact in &self.matters {
            after[fact] = !after[fact];
            if after[fact] {
                self.next = Some(after);
                break;
            }
        }
        Some(given)
    }
}

fn bound_of(halt: Halt) -> Option<Bound> {
    match halt {
        Halt::Stopped(bound) => Some(bound),
        Halt::Open(_) => None,
    }
}
