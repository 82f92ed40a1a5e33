//! Shows that axioms contradict each other, by finding instances of them that do.
//!
//! The solver only sees instances, which have no quantifiers. Whenever it finds a model of the
//! instances so far, a [`round`] reads this model as a part of a run, and adds the instances that
//! the run needs or violates.
//!
//! **Soundness.** Each instance follows from its axiom, after bound variables have become new
//! functions. So if the solver finds no model, the axioms have none. Everything else in this module
//! only selects instances, and cannot make a proof wrong. Work is counted and not timed, so the
//! same axioms always give the same instances.

pub(crate) mod arena;
mod compile;
mod round;

pub use round::{Picture, Shown};

use crate::smt::answer::Answer;
use crate::smt::ground::GroundSolver;
use crate::smt::terms::{Axiom, Function, Sort, Source, Term, binders};
use arena::{Arena, Id, Op};
use compile::Compiled;
use round::Round;
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Budget;
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// The limits of one attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Effort {
    /// The maximum work. About two million units take a second.
    pub work: u64,
    /// The maximum cost of an instance: the sum of the costs on the way from the goal to it.
    pub depth: u32,
}

impl Effort {
    /// Whether only the work is limited. Such a query is about a few steps, and its last model
    /// should be a real counterexample.
    fn is_exact(self) -> bool {
        self.depth == u32::MAX
    }
}

/// How an attempt ends.
#[derive(Debug)]
pub enum Refuted {
    /// The axioms have no model.
    Unsatisfiable(Refutation),
    /// The solver has a model that violates no instance up to the maximum cost.
    Saturated(Picture),
    /// The work is used up. This is the last model, if there was one.
    Exhausted(Option<Picture>),
}

/// An instance of an axiom.
#[derive(Debug)]
struct Instance {
    axiom: u32,
    /// The values of the variables.
    terms: Box<[Id]>,
    formula: Id,
    is_asserted: bool,
    /// The latest round that has met it.
    round: u32,
}

/// Axioms, and the instances that were met so far.
#[derive(Debug, Default)]
struct Instances {
    arena: Arena,
    axioms: Vec<Compiled>,
    all: Vec<Instance>,
    numbers: FxHashMap<(u32, Box<[Id]>), u32>,
    /// Those that the solver knows or is about to know.
    asserted: Vec<u32>,
    /// The terms in these.
    mentioned: FxHashSet<Id>,
    /// For each function and kind of trigger: the axiom, the alternative and the position of each
    /// such trigger.
    watches: FxHashMap<(u32, compile::Kind), Vec<[usize; 3]>>,
    work: u64,
}

impl Instances {
    fn new(axioms: &[Axiom]) -> Self {
        let mut instances = Instances::default();
        let mut names = FxHashSet::default();
        for (number, axiom) in axioms.iter().enumerate() {
            // Axioms with one name would share their Skolem functions.
            assert!(
                names.insert(&axiom.name),
                "internal error: two axioms are named {}",
                axiom.name
            );
            let compiled = Compiled::new(axiom, &mut instances.arena);
            for (alternative, patterns) in compiled.triggers.iter().enumerate() {
                for (at, pattern) in patterns.iter().enumerate() {
                    instances.watches.entry((pattern.function, pattern.kind)).or_default().push([
                        number,
                        alternative,
                        at,
                    ]);
                }
            }
            instances.axioms.push(compiled);
        }
        instances.work = 2 * instances.arena.len() as u64;
        instances
    }

    /// Returns the number of an instance.
    fn number(&mut self, axiom: usize, terms: &[Id]) -> u32 {
        let key = (axiom as u32, Box::from(terms));
        if let Some(&number) = self.numbers.get(&key) {
            return number;
        }
        let (number, before) = (self.all.len() as u32, self.arena.len());
        let formula = self.arena.substitute(self.axioms[axiom].formula, terms);
        self.work += 2 + (self.arena.len() - before) as u64;
        self.all.push(Instance {
            axiom: key.0,
            terms: key.1.clone(),
            formula,
            is_asserted: false,
            round: 0,
        });
        self.numbers.insert(key, number);
        number
    }

    /// Marks an instance for the solver. Returns whether it is new.
    fn assert(&mut self, number: u32) -> bool {
        let is_new = !std::mem::replace(&mut self.all[number as usize].is_asserted, true);
        if is_new {
            self.asserted.push(number);
            self.mention(self.all[number as usize].formula);
        }
        is_new
    }

    /// Asserts the instances that wait for a term in a formula to be mentioned.
    fn mention(&mut self, id: Id) {
        if !self.mentioned.insert(id) {
            return;
        }
        let (op, parts) = self.arena.node(id);
        let parts = parts.to_vec();
        parts.iter().for_each(|&part| self.mention(part));
        let Op::Function(function) = op else { return };
        for [axiom, alternative, _] in
            self.watches.get(&(function, compile::Kind::Mentioned)).cloned().unwrap_or_default()
        {
            if let Some(terms) = self.axioms[axiom].unfolding(alternative, &parts) {
                let number = self.number(axiom, &terms);
                self.assert(number);
            }
        }
    }

    /// Also asserts the causes of the atoms in a formula, up to a cost. The next rounds would
    /// probably add them one by one.
    fn look_ahead(&mut self, formula: Id, allowance: u32) {
        let (op, parts) = self.arena.node(formula);
        let parts = parts.to_vec();
        match op {
            Op::Operator(crate::smt::terms::Operator::And | crate::smt::terms::Operator::Or) => {
                parts.into_iter().for_each(|part| self.look_ahead(part, allowance));
            }
            Op::Operator(crate::smt::terms::Operator::Ask(cost)) => {
                let (Op::Function(function), arguments) = self.arena.node(parts[0]) else { return };
                let arguments = arguments.to_vec();
                for [axiom, alternative, _] in
                    self.watches.get(&(function, compile::Kind::Asked)).cloned().unwrap_or_default()
                {
                    let compiled = &self.axioms[axiom];
                    let left = allowance.checked_sub(1 + u32::from(cost) + compiled.cost);
                    if let Some((left, terms)) =
                        left.zip(compiled.unfolding(alternative, &arguments))
                    {
                        let number = self.number(axiom, &terms);
                        if self.assert(number) {
                            self.look_ahead(self.all[number as usize].formula, left);
                        }
                    }
                }
            }
            _ => {}
        }
    }
}

/// The search for a refutation of some axioms.
struct Attempt {
    axioms: Vec<Axiom>,
    instances: Instances,
    solver: GroundSolver,
    /// The instances without variables.
    roots: Vec<u32>,
    /// The number of instances that the solver knows, and of the rounds so far.
    told: usize,
    rounds: u32,
    picture: Option<Picture>,
}

impl Attempt {
    fn new(axioms: Vec<Axiom>) -> Self {
        let (mut instances, mut roots) = (Instances::new(&axioms), Vec::new());
        for axiom in 0..axioms.len() {
            if instances.axioms[axiom].variables == 0
                && instances.axioms[axiom].triggers.iter().any(|patterns| patterns.is_empty())
            {
                roots.push(instances.number(axiom, &[]));
                instances.assert(roots[roots.len() - 1]);
            }
        }
        Attempt {
            axioms,
            instances,
            solver: GroundSolver::new(),
            roots,
            told: 0,
            rounds: 0,
            picture: None,
        }
    }

    fn work(&self) -> u64 {
        self.instances.work + self.solver.work()
    }

    /// Asks the solver, and reads its model. Returns `None` if there are new instances, or if this
    /// has taken all of `effort`.
    fn round(&mut self, effort: Effort, budget: &Budget) -> Option<Answer> {
        let Attempt { instances, solver, .. } = self;
        for &number in &instances.asserted[self.told..] {
            solver.assert(&instances.arena, instances.all[number as usize].formula);
        }
        (self.told, self.rounds) = (instances.asserted.len(), self.rounds + 1);
        let answer = solver.check(effort.work, budget);
        if answer != Answer::Possible {
            return Some(answer);
        }
        let work = instances.work + effort.work;
        let mut round = Round::new(instances, solver, self.rounds, Effort { work, ..effort });
        let is_saturated = round.run(&self.roots);
        self.picture = Some(round.picture());
        is_saturated.then_some(answer)
    }
}

/// Tries to refute one of several lists of axioms. They take turns, and each gets a share of the
/// work in proportion to its number. The last list must have all axioms. Also returns the work that
/// this took.
pub fn refute(parts: Vec<(Vec<Axiom>, u64)>, effort: Effort, budget: &Budget) -> (Refuted, u64) {
    /// The work that a list gets before the next one starts.
    const HEAD_START: u64 = 8_000;
    let mut parts: Vec<_> = (0..)
        .zip(parts)
        .map(|(at, (axioms, share))| (Err(axioms), share, at * HEAD_START))
        .collect();
    let (mut work, mut picture) = (0, None);
    let turn = |(attempt, share, start): &(Result<Attempt, _>, u64, u64)| {
        start + attempt.as_ref().map_or(0, Attempt::work) / share
    };
    while let Some(at) = (0..parts.len())
        .min_by_key(|&at| turn(&parts[at]))
        .filter(|_| work < effort.work && budget.check().is_ok())
    {
        let (attempt, share, start) = parts.remove(at);
        let before = attempt.as_ref().map_or(0, Attempt::work);
        let mut attempt = attempt.unwrap_or_else(Attempt::new);
        let answer = attempt.round(Effort { work: effort.work - work, ..effort }, budget);
        work += attempt.work() - before;
        match (answer, attempt.picture.take()) {
            (Some(Answer::Impossible), _) => {
                return (
                    Refuted::Unsatisfiable(Refutation::new(attempt.axioms, attempt.instances)),
                    work,
                );
            }
            (Some(Answer::Possible), Some(picture)) if at == parts.len() => {
                return (Refuted::Saturated(picture), work);
            }
            (Some(Answer::Possible), _) => {}
            (Some(Answer::Unknown), _) => break,
            (None, latest) => {
                picture = if at == parts.len() { latest } else { picture.or(latest) };
                parts.insert(at, (Ok(attempt), share, start));
            }
        }
    }
    (Refuted::Exhausted(picture), work)
}

/// Instances of axioms that contradict each other.
#[derive(Debug)]
pub struct Refutation {
    axioms: Vec<Axiom>,
    arena: Arena,
    instances: Vec<Instance>,
    is_trimmed: bool,
}

impl Refutation {
    fn new(axioms: Vec<Axiom>, Instances { arena, mut all, .. }: Instances) -> Self {
        all.retain(|instance| instance.is_asserted);
        Refutation { axioms, arena, instances: all, is_trimmed: false }
    }

    /// Drops the instances that the solver does not need, if it finds them within `work`. Returns
    /// the work that this took.
    pub fn trim(&mut self, work: u64, budget: &Budget) -> u64 {
        if std::mem::replace(&mut self.is_trimmed, true) {
            return 0;
        }
        let formulas: Vec<Id> = self.instances.iter().map(|instance| instance.formula).collect();
        let mut solver = GroundSolver::new();
        if let Some(core) = solver.core(&self.arena, &formulas, work, budget) {
            let mut is_needed = core.into_iter();
            self.instances.retain(|_| is_needed.next() == Some(true));
        }
        solver.work()
    }

    /// Returns the sources of the axioms of which there are instances.
    pub fn sources(&self) -> BTreeSet<Source> {
        self.instances.iter().map(|instance| self.axioms[instance.axiom as usize].source).collect()
    }

    /// Returns a script in SMT-LIB without quantifiers, to which a solver answers `unsat`. It
    /// defines each axiom as a function of its variables, and each assertion applies one of them.
    pub fn script(&self) -> String {
        let used: BTreeSet<u32> = self.instances.iter().map(|instance| instance.axiom).collect();
        let mut text =
            definitions(used.into_iter().map(|axiom| &self.axioms[axiom as usize]), |declare| {
                self.instances
                    .iter()
                    .flat_map(|instance| &instance.terms)
                    .for_each(|&term| self.arena.each_function(term, declare));
            });
        let (mut names, mut assertions) = (FxHashMap::default(), String::new());
        for Instance { axiom, terms, .. } in &self.instances {
            let arguments: Vec<String> =
                terms.iter().map(|&term| self.arena.name(term, &mut names, &mut text)).collect();
            let name = &self.axioms[*axiom as usize].name;
            let _ = match arguments.is_empty() {
                true => writeln!(assertions, "(assert {name})"),
                false => writeln!(assertions, "(assert ({name} {}))", arguments.join(" ")),
            };
        }
        format!("(set-logic QF_UFLIA)\n{text}{assertions}(check-sat)\n")
    }
}

/// Declares the sorts and functions of some axioms, and those that `more` names, and defines the
/// axioms.
pub fn definitions<'a>(
    axioms: impl Iterator<Item = &'a Axiom>,
    more: impl FnOnce(&mut dyn FnMut(&Function)),
) -> String {
    let (mut functions, mut sorts, mut defined) = (BTreeSet::new(), BTreeSet::new(), String::new());
    more(&mut |function| _ = functions.insert(function.clone()));
    for axiom in axioms {
        let formula = axiom.premise.clone().implies(axiom.skolemized());
        formula.visit(&mut |term: &Term| match term.head() {
            crate::smt::terms::Head::Function(function) => {
                _ = functions.insert((**function).clone())
            }
            _ => _ = sorts.insert(term.sort()),
        });
        sorts.extend(axiom.variables().iter().map(Term::sort));
        if !axiom.comment.is_empty() {
            let _ = writeln!(defined, "; {}", axiom.comment.replace(['\n', '\r'], " "));
        }
        let _ = writeln!(
            defined,
            "(define-fun {} {} Bool {formula})",
            axiom.name,
            binders(&axiom.variables())
        );
    }
    sorts.extend(
        functions
            .iter()
            .flat_map(|function| function.parameters.iter().chain([&function.result]))
            .cloned(),
    );
    let sorts = sorts
        .iter()
        .filter(|sort| matches!(sort, Sort::Named(_)))
        .map(|sort| format!("(declare-sort {sort} 0)\n"));
    let declared = functions.iter().map(|Function { name, parameters, result }| {
        let parameters: Vec<String> = parameters.iter().map(Sort::to_string).collect();
        format!("(declare-fun {name} ({}) {result})\n", parameters.join(" "))
    });
    sorts.chain(declared).chain([defined]).collect()
}
