//! Reads a model of the solver, and selects further instances.
//!
//! Most of a model does not matter. A round starts at the axioms without variables, and notes only
//! the facts that make them true. These facts match triggers, and the facts that make those
//! instances true are noted in turn, cheapest first.
//!
//! An instance that the solver does not know is evaluated on the noted facts. If they do not make
//! it true, the solver gets it. A lazy axiom is an exception: its conclusion is noted on trial, and
//! the solver gets the instance only if that leads to another instance or to a conflict. So the
//! solver sees few of the facts that rules derive.

use super::arena::{Id, Op};
use super::compile::{Argument, Kind, Pattern};
use super::{Effort, Instances};
use crate::smt::ground::GroundSolver;
use crate::smt::terms::{Function, Operator};
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// After the first new instance, a round goes on with those that cost at most this much more.
const WINDOW: u32 = 2;

/// The cost up to which the causes of a new instance are added with it.
const LOOKAHEAD: u32 = 2;

/// Evaluating this many terms is one unit of work.
const VISITS: u64 = 8;

/// The further cost of the causes of a fact that keeps a rule from deriving its head.
const OBSTACLE: u8 = 3;

/// A fact that a round has noted: the value of a function for some arguments. Truth values are 0
/// and 1.
#[derive(Debug, Clone)]
pub struct Shown {
    /// The function or the predicate.
    pub function: Rc<Function>,
    /// The values of its arguments.
    pub arguments: Rc<[i64]>,
    /// Its value.
    pub value: i64,
    /// The index of the fact whose causes have led to this one, if its own causes are wanted too.
    pub effect: Option<usize>,
    /// Whether its causes are wanted, and whether the round has looked at them.
    pub is_asked: bool,
    /// See [`Self::is_asked`].
    pub is_explained: bool,
    /// Whether an axiom without variables wants its causes.
    pub is_root: bool,
}

/// The part of a model that a round has read.
#[derive(Debug, Clone, Default)]
pub struct Picture {
    /// The facts, in the order in which they were noted.
    pub facts: Vec<Shown>,
}

/// How a noted fact is known to the round.
#[derive(Debug)]
struct Origin {
    term: Id,
    /// If the fact is on trial: the lazy instance that derives it, and the facts that have
    /// triggered this instance.
    support: Option<(u32, Rc<[u32]>)>,
    /// The least cost at which its causes are wanted.
    asked_at: u32,
}

enum Event {
    Fact(u32, Kind),
    Instance(u32, Rc<[u32]>),
}

/// A value for each slot: a term, and what the model makes of it.
type Binding = [Option<(Id, i64)>];

pub struct Round<'r> {
    instances: &'r mut Instances,
    solver: &'r mut GroundSolver,
    number: u32,
    facts: Vec<Shown>,
    origins: Vec<Origin>,
    /// For each function, the facts by their arguments.
    known: FxHashMap<u32, FxHashMap<Rc<[i64]>, u32>>,
    /// The facts that have had their turn.
    tables: FxHashMap<(u32, Kind), Vec<u32>>,
    /// The values of terms in the model, and whether their facts are noted.
    values: FxHashMap<Id, (i64, bool)>,
    queue: BTreeMap<u32, VecDeque<Event>>,
    cost: u32,
    /// The fact whose causes are being noted.
    effect: Option<usize>,
    /// The cost at which the round ends, as soon as it has found a new instance.
    horizon: Option<u32>,
    effort: Effort,
    visits: u64,
}

/// Applies an operator other than `and` and `or`.
fn compute(operator: Operator, operands: &[i64]) -> i64 {
    match (operator, operands) {
        (Operator::Not, [one]) => 1 - one,
        (Operator::Equal, [one, other]) => (one == other).into(),
        (Operator::AtMost, [one, other]) => (one <= other).into(),
        (Operator::Add, [one, other]) => one.saturating_add(*other),
        (Operator::Subtract, [one, other]) => one.saturating_sub(*other),
        (Operator::Multiply, [one, other]) => one.saturating_mul(*other),
        (Operator::Divide, [one, other]) => one.div_euclid(*other),
        (Operator::IfThenElse, [test, one, other]) => *if *test == 1 { one } else { other },
        _ => operands[0],
    }
}

impl<'r> Round<'r> {
    pub fn new(
        instances: &'r mut Instances,
        solver: &'r mut GroundSolver,
        number: u32,
        effort: Effort,
    ) -> Self {
        let (facts, origins, queue) = Default::default();
        let (known, tables, values) = Default::default();
        Round {
            instances,
            solver,
            number,
            facts,
            origins,
            known,
            tables,
            values,
            queue,
            cost: 0,
            effect: None,
            horizon: None,
            effort,
            visits: 0,
        }
    }

    /// Starts at the instances `roots`. Returns whether the model needs no further instance.
    pub fn run(&mut self, roots: &[u32]) -> bool {
        let effort = self.effort;
        roots.iter().for_each(|&root| self.schedule(0, Event::Instance(root, Rc::new([]))));
        while let Some(mut first) = self.queue.first_entry() {
            let cost = *first.key();
            if cost > self.horizon.unwrap_or(u32::MAX).min(effort.depth) {
                break;
            }
            self.cost = cost;
            match first.get_mut().pop_front() {
                _ if self.instances.work > effort.work => return false,
                Some(Event::Fact(fact, kind)) => self.match_fact(fact, kind),
                Some(Event::Instance(number, triggers)) => self.try_instance(number, triggers),
                None => drop(first.remove()),
            }
        }
        self.horizon.is_none() && self.instances.work <= effort.work
    }

    pub fn picture(self) -> Picture {
        Picture { facts: self.facts }
    }

    fn schedule(&mut self, delay: u32, event: Event) {
        self.queue.entry(self.cost + delay).or_default().push_back(event);
    }

    fn fact(&self, function: u32, arguments: &[i64]) -> Option<u32> {
        self.known.get(&function)?.get(arguments).copied()
    }

    /// Returns the value of a term in the model.
    fn modeled(&mut self, id: Id) -> i64 {
        if let Some(&(value, _)) = self.values.get(&id) {
            return value;
        }
        let (op, parts) = self.instances.arena.node(id);
        let parts = parts.to_vec();
        self.instances.work += 1;
        let value = match op {
            Op::Integer(value) => value,
            Op::Operator(Operator::And) => parts.iter().all(|&part| self.modeled(part) == 1).into(),
            Op::Operator(Operator::Or) => parts.iter().any(|&part| self.modeled(part) == 1).into(),
            Op::Operator(operator) => {
                compute(operator, &parts.iter().map(|&part| self.modeled(part)).collect::<Vec<_>>())
            }
            Op::Function(_) | Op::Slot(_) => self.solver.value(&self.instances.arena, id),
        };
        self.values.insert(id, (value, false));
        value
    }

    /// Returns the value of a term if the noted facts determine it. With `is_closed`, other atoms
    /// are false.
    fn noted(&mut self, id: Id, binding: &Binding, is_closed: bool) -> Option<i64> {
        let (op, count) = (self.instances.arena.node(id).0, self.instances.arena.node(id).1.len());
        if let Some(&(value, true)) = self.values.get(&id) {
            return Some(value);
        }
        self.visits += 1;
        self.instances.work += u64::from(self.visits.is_multiple_of(VISITS));
        let part = |round: &mut Self, at: usize| {
            round.noted(round.instances.arena.node(id).1[at], binding, is_closed)
        };
        match op {
            Op::Slot(slot) => binding[slot as usize].map(|(_, value)| value),
            Op::Integer(value) => Some(value),
            Op::Operator(operator @ (Operator::And | Operator::Or)) => {
                let decisive = i64::from(operator == Operator::Or);
                let mut result = Some(1 - decisive);
                for at in 0..count {
                    match part(self, at) {
                        Some(value) if value == decisive => return Some(decisive),
                        value => result = result.and(value),
                    }
                }
                result
            }
            Op::Operator(operator) => {
                let mut operands = [0; 3];
                (0..count).try_for_each(|at| part(self, at).map(|value| operands[at] = value))?;
                Some(compute(operator, &operands[..count]))
            }
            Op::Function(function)
                if count == 0 && !self.instances.arena.is_predicate(function) =>
            {
                Some(self.modeled(id))
            }
            Op::Function(function) => {
                let arguments: Vec<i64> =
                    (0..count).map(|at| part(self, at)).collect::<Option<_>>()?;
                let value =
                    self.fact(function, &arguments).map(|fact| self.facts[fact as usize].value);
                value.or((is_closed && self.instances.arena.is_predicate(function)).then_some(0))
            }
        }
    }

    fn add_fact(&mut self, function: u32, arguments: Vec<i64>, value: i64, origin: Origin) -> u32 {
        let (fact, arguments) = (self.facts.len() as u32, Rc::<[i64]>::from(arguments));
        self.known.entry(function).or_default().insert(arguments.clone(), fact);
        let kind = if value == 0 && self.instances.arena.is_predicate(function) {
            Kind::Absent
        } else {
            Kind::Present
        };
        let function = self.instances.arena.function(function).clone();
        self.facts.push(Shown {
            function,
            arguments,
            value,
            effect: None,
            is_asked: false,
            is_explained: false,
            is_root: false,
        });
        self.origins.push(origin);
        self.schedule(0, Event::Fact(fact, kind));
        self.instances.work += 2;
        fact
    }

    /// Notes the facts that give a term its value in the model.
    fn note(&mut self, id: Id) {
        let value = self.modeled(id);
        let (op, parts) = self.instances.arena.node(id);
        let (parts, is_noted) = (parts.to_vec(), self.values[&id].1);
        match op {
            Op::Operator(operator @ (Operator::And | Operator::Or))
                if value == i64::from(operator == Operator::Or) =>
            {
                let deciding: Vec<Id> =
                    parts.into_iter().filter(|&part| self.modeled(part) == value).collect();
                let known = deciding.iter().find(|&&part| {
                    deciding.len() > 1 && self.noted(part, &[], false) == Some(value)
                });
                known.or(deciding.first()).into_iter().for_each(|&part| self.note(part));
            }
            Op::Operator(Operator::Ask(cost)) => {
                self.note(parts[0]);
                self.ask(parts[0], &[], cost);
            }
            Op::Operator(_) => parts.into_iter().for_each(|part| self.note(part)),
            Op::Function(function) if !is_noted => {
                self.values.insert(id, (value, true));
                parts.iter().for_each(|&part| self.note(part));
                let arguments: Vec<i64> = parts.iter().map(|&part| self.modeled(part)).collect();
                match self.fact(function, &arguments) {
                    None => {
                        _ = self.add_fact(
                            function,
                            arguments,
                            value,
                            Origin { term: id, support: None, asked_at: u32::MAX },
                        )
                    }
                    Some(fact) if self.facts[fact as usize].value != value => {
                        self.assert_supports(&[fact])
                    }
                    Some(_) => {}
                }
            }
            Op::Function(_) | Op::Integer(_) | Op::Slot(_) => {}
        }
    }

    /// Asks for the causes of an atom, if it is noted as true.
    fn ask(&mut self, atom: Id, binding: &Binding, cost: u8) {
        let (Op::Function(function), parts) = self.instances.arena.node(atom) else { return };
        let arguments: Option<Vec<i64>> =
            Vec::from(parts).into_iter().map(|part| self.noted(part, binding, false)).collect();
        let Some(fact) = arguments.and_then(|arguments| self.fact(function, &arguments)) else {
            return;
        };
        let (shown, origin) = (&mut self.facts[fact as usize], &mut self.origins[fact as usize]);
        if shown.value == 1 && self.cost + 1 + u32::from(cost) < origin.asked_at {
            (shown.is_asked, shown.effect, origin.asked_at) =
                (true, self.effect, self.cost + 1 + u32::from(cost));
            shown.is_root = self.cost == 0 && self.effect.is_none() && cost == 0;
            self.schedule(1 + u32::from(cost), Event::Fact(fact, Kind::Asked));
        }
    }

    /// Asks for the causes in a formula that the noted facts make true.
    fn ask_in(&mut self, formula: Id) {
        let (op, parts) = self.instances.arena.node(formula);
        let mut parts = Vec::from(parts).into_iter();
        match op {
            Op::Operator(Operator::And) => parts.for_each(|part| self.ask_in(part)),
            Op::Operator(Operator::Or) => {
                parts
                    .find(|&part| self.noted(part, &[], false) == Some(1))
                    .into_iter()
                    .for_each(|part| self.ask_in(part));
            }
            Op::Operator(Operator::Ask(cost)) => parts.for_each(|atom| self.ask(atom, &[], cost)),
            _ => {}
        }
    }

    fn match_fact(&mut self, fact: u32, kind: Kind) {
        if kind == Kind::Asked
            && std::mem::replace(&mut self.facts[fact as usize].is_explained, true)
        {
            return;
        }
        let Op::Function(function) = self.instances.arena.node(self.origins[fact as usize].term).0
        else {
            return;
        };
        let Some(watches) = self.instances.watches.get(&(function, kind)).cloned() else { return };
        self.tables.entry((function, kind)).or_default().push(fact);
        for [axiom, alternative, at] in watches {
            let compiled = &self.instances.axioms[axiom];
            let (patterns, mut binding) =
                (compiled.triggers[alternative].clone(), vec![None; compiled.slots]);
            let has_facts = |one: &Pattern| self.tables.contains_key(&(one.function, one.kind));
            if patterns.iter().all(has_facts) && self.bind(&patterns[at], fact, &mut binding) {
                let others: Vec<&Pattern> =
                    patterns[..at].iter().chain(&patterns[at + 1..]).collect();
                self.join(axiom, &others, &binding, &mut vec![fact]);
            }
        }
    }

    fn bind(&mut self, pattern: &Pattern, fact: u32, binding: &mut Binding) -> bool {
        let (term, values) =
            (self.origins[fact as usize].term, self.facts[fact as usize].arguments.clone());
        let assign = |slot: &mut Option<(Id, i64)>, term: Id, value: i64| {
            slot.get_or_insert((term, value)).1 == value
        };
        pattern
            .result
            .is_none_or(|slot| assign(&mut binding[slot], term, self.facts[fact as usize].value))
            && pattern.arguments.iter().zip(values.iter()).enumerate().all(
                |(at, (argument, &value))| match *argument {
                    Argument::Slot(slot) => {
                        assign(&mut binding[slot], self.instances.arena.node(term).1[at], value)
                    }
                    Argument::Constant(constant) => self.noted(constant, &[], false) == Some(value),
                },
            )
    }

    fn join(
        &mut self,
        axiom: usize,
        patterns: &[&Pattern],
        binding: &Binding,
        matched: &mut Vec<u32>,
    ) {
        let Some((&pattern, rest)) = patterns.split_first() else {
            return self.consider(axiom, binding, matched);
        };
        let table = &self.tables[&(pattern.function, pattern.kind)];
        let fits = |&fact: &u32| {
            let mut pairs =
                pattern.arguments.iter().zip(self.facts[fact as usize].arguments.iter());
            pairs.all(|(argument, value)| !matches!(*argument, Argument::Slot(slot) if binding[slot].is_some_and(|bound| bound.1 != *value)))
        };
        let fitting: Vec<u32> = table.iter().copied().filter(fits).collect();
        self.instances.work += (table.len() / 32 + fitting.len() / 2) as u64;
        for fact in fitting {
            let mut extended = binding.to_vec();
            if self.instances.work <= self.effort.work && self.bind(pattern, fact, &mut extended) {
                matched.push(fact);
                self.join(axiom, rest, &extended, matched);
                matched.pop();
            }
        }
    }

    /// Schedules the instance for a match, unless the noted facts make it true.
    fn consider(&mut self, axiom: usize, binding: &Binding, matched: &[u32]) {
        let compiled = &self.instances.axioms[axiom];
        let (premise, conclusion, asks, cost) =
            (compiled.premise, compiled.conclusion, compiled.asks, compiled.cost);
        let terms: Vec<Id> =
            binding[..compiled.variables].iter().flatten().map(|(term, _)| *term).collect();
        self.instances.work += 1;
        if compiled.symmetric.is_some_and(|[one, other]| terms[one] >= terms[other]) {
            return;
        }
        if !asks && self.noted(conclusion, binding, false) == Some(1) {
            return;
        } else if self.noted(premise, binding, false) == Some(0) {
            return self.ask_for_obstacle(premise, binding);
        }
        let number = self.instances.number(axiom, &terms);
        if std::mem::replace(&mut self.instances.all[number as usize].round, self.number)
            != self.number
        {
            self.schedule(cost, Event::Instance(number, matched.into()));
        }
    }

    /// If a premise is false only because it negates a fact, asks for the causes of this fact.
    fn ask_for_obstacle(&mut self, premise: Id, binding: &Binding) {
        let (Op::Operator(Operator::And), parts) = self.instances.arena.node(premise) else {
            return;
        };
        let failing: Vec<Id> = Vec::from(parts)
            .into_iter()
            .filter(|&part| self.noted(part, binding, false) == Some(0))
            .collect();
        let obstacle = |literal: Id| {
            let (Op::Operator(Operator::Not), &[negated]) = self.instances.arena.node(literal)
            else {
                return None;
            };
            let (Op::Operator(Operator::Ask(cost)), &[atom]) = self.instances.arena.node(negated)
            else {
                return None;
            };
            Some((atom, cost))
        };
        let obstacles: Vec<(Id, u8)> =
            failing.into_iter().map(obstacle).collect::<Option<_>>().unwrap_or_default();
        if let Some(&(atom, cost)) =
            obstacles.first().filter(|_| obstacles.len() == 1 || self.effort.is_exact())
        {
            self.ask(atom, binding, cost + OBSTACLE);
        }
    }

    fn try_instance(&mut self, number: u32, triggers: Rc<[u32]>) {
        let instance = &self.instances.all[number as usize];
        let (formula, compiled) =
            (instance.formula, &self.instances.axioms[instance.axiom as usize]);
        self.effect =
            triggers.iter().map(|&fact| fact as usize).find(|&fact| self.facts[fact].is_explained);
        self.instances.work += 2;
        if instance.is_asserted {
            if self.solver.knows(formula) {
                self.note(formula);
            }
            return;
        }
        let premise = compiled.premise;
        let (lazy, terms) = (
            compiled.is_lazy.then_some([compiled.premise, compiled.conclusion]),
            instance.terms.clone(),
        );
        match (self.noted(formula, &[], false), lazy) {
            (Some(1), _) => {
                if self.effort.is_exact() {
                    let premise = self.instances.arena.substitute(premise, &terms);
                    self.ask_for_obstacle(premise, &[]);
                }
                return self.ask_in(formula);
            }
            (None, Some(sides)) => {
                let [premise, conclusion] =
                    sides.map(|side| self.instances.arena.substitute(side, &terms));
                let (op, parts) = self.instances.arena.node(conclusion);
                let arguments: Option<Vec<i64>> =
                    Vec::from(parts).into_iter().map(|part| self.noted(part, &[], false)).collect();
                match (self.noted(premise, &[], !self.effort.is_exact()), op, arguments) {
                    (Some(0), ..) => return,
                    (Some(_), Op::Function(function), Some(arguments))
                        if self.fact(function, &arguments).is_none() =>
                    {
                        let origin = Origin {
                            term: conclusion,
                            support: Some((number, triggers)),
                            asked_at: u32::MAX,
                        };
                        self.add_fact(function, arguments, 1, origin);
                        return;
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        self.assert(number);
        self.assert_supports(&triggers);
        self.instances.look_ahead(formula, LOOKAHEAD);
    }

    fn assert(&mut self, number: u32) {
        if self.instances.assert(number) {
            self.horizon.get_or_insert(self.cost + WINDOW);
        }
    }

    /// Gives the solver the instances that derive some facts on trial.
    fn assert_supports(&mut self, facts: &[u32]) {
        let mut open = facts.to_vec();
        while let Some(fact) = open.pop() {
            if let Some((number, triggers)) = self.origins[fact as usize].support.take() {
                self.assert(number);
                open.extend(triggers.iter());
            }
        }
    }
}
