//! Chooses the join order: always takes the atom with the most known columns next, and places each
//! test as early as possible.

use super::{Items, Location, Op, Plan, Probe, Range, head_can_err, head_reads, positive};
use crate::eval::store::step::StepFacts;
use dedalus::program::{Program, Rule, Term, VariableId};
use search::sorting::InsertAll;
use std::collections::{BTreeSet, VecDeque};

/// If a rule has more atoms than this, they are joined in the order of the rule, because choosing
/// an order takes quadratic time.
const MAX_CHOSEN: usize = 64;

/// Creates the join plans of one rule.
pub struct Planner<'a> {
    program: &'a Program,
    rule: &'a Rule,
    location: Location,
    items: &'a Items,
    facts: &'a mut StepFacts,
}

impl<'a> Planner<'a> {
    /// Creates a planner. It adds the indexes that the plans need to `facts`.
    pub fn new(
        program: &'a Program,
        rule: &'a Rule,
        location: Location,
        items: &'a Items,
        facts: &'a mut StepFacts,
    ) -> Self {
        Planner { program, rule, location, items, facts }
    }

    /// Creates a plan. It starts with the atom `start`, if that is given. `range` returns which
    /// part of its extent each atom reads.
    pub fn plan(&mut self, start: Option<usize>, range: impl Fn(usize) -> Range) -> Plan {
        let mut line = Line::new(self.rule, self.items);
        if let Location::Bound(location) = self.location {
            line.bind(location);
        }
        self.push_ready(&mut line);
        let mut left: VecDeque<usize> = (0..self.rule.positive.len()).collect();
        let mut next = start;
        while !left.is_empty() {
            let position = next.take().unwrap_or_else(|| self.most_known(&left, &line.bound));
            let Some(chosen) = left.remove(position) else { break };
            let (mut probe, sets) = positive(&self.rule.positive[chosen], &line.bound);
            self.add_index(&mut probe);
            for &(_, variable) in sets.iter() {
                line.bind(variable);
            }
            line.ops.push(Op::Loop {
                atom: chosen,
                range: range(chosen),
                probe,
                sets: sets.into(),
            });
            self.push_ready(&mut line);
        }
        for item in self.items.movable..self.items.ops.len() {
            self.push(&mut line, item);
        }
        self.finish(line.ops)
    }

    /// Adds the movable operations whose registers are all bound, in order. An operation that sets
    /// a register may make another one ready.
    fn push_ready(&mut self, line: &mut Line) {
        while let Some(item) = line.ready.pop_first() {
            self.push(line, item);
        }
    }

    fn push(&mut self, line: &mut Line, item: usize) {
        let mut op = self.items.ops[item].0.clone();
        match &mut op {
            Op::Set(register, _) => line.bind(*register),
            Op::Match(pattern, ..) => {
                for variable in pattern.binds() {
                    line.bind(variable);
                }
            }
            Op::Absent(probe) => self.add_index(probe),
            Op::Loop { .. } | Op::Compare(..) => {}
        }
        line.ops.push(op);
    }

    fn add_index(&mut self, probe: &mut Probe) {
        let columns: Vec<usize> = probe.key.iter().map(|&(column, _)| column).collect();
        probe.index = (!columns.is_empty()).then(|| self.facts.index(probe.relation, &columns));
    }

    /// Returns the position in `left` of the atom to join next.
    fn most_known(&self, left: &VecDeque<usize>, bound: &[bool]) -> usize {
        if self.rule.positive.len() > MAX_CHOSEN {
            return 0;
        }
        // If all columns of an atom are known, it is a test and comes first. Otherwise, the atom
        // with the most known columns comes first, and then the order of the rule decides.
        let score = |position: usize| {
            let terms = &self.rule.positive[left[position]].terms;
            let known = terms.iter().filter(|term| is_known(term, bound)).count();
            (known == terms.len(), known)
        };
        (0..left.len()).rev().max_by_key(|&position| score(position)).unwrap_or(0)
    }

    fn finish(&self, ops: Vec<Op>) -> Plan {
        let mut plan = Plan::default();
        let mut last_loop = None;
        for op in ops {
            let is_loop = op.is_loop();
            plan.ops.push((op, last_loop));
            if is_loop {
                last_loop = Some(plan.ops.len() - 1);
            }
        }
        let errs = self.items.movable < self.items.ops.len()
            || head_can_err(self.program, &self.rule.head);
        plan.resume = if errs { last_loop } else { self.last_needed(&plan) };
        plan
    }

    /// Returns the last loop that binds a variable that the head needs, directly or through
    /// assignments.
    fn last_needed(&self, plan: &Plan) -> Option<usize> {
        let mut needed = vec![false; self.rule.variables.len() + self.items.temporaries];
        let need = |variables: &[VariableId], needed: &mut Vec<bool>| {
            for variable in variables.iter() {
                needed[variable.0 as usize] = true;
            }
        };
        need(&head_reads(&self.rule.head), &mut needed);
        for (op, reads) in self.items.ops.iter().rev() {
            let sets = match op {
                Op::Set(register, _) => vec![*register],
                Op::Match(pattern, ..) => pattern.binds(),
                _ => Vec::new(),
            };
            if sets.iter().any(|register| needed[register.0 as usize]) {
                need(reads, &mut needed);
            }
        }
        plan.ops.iter().rposition(|(op, _)| match op {
            Op::Loop { sets, .. } => sets.iter().any(|(_, variable)| needed[variable.0 as usize]),
            Op::Match(pattern, ..) => {
                pattern.binds().iter().any(|variable| needed[variable.0 as usize])
            }
            _ => false,
        })
    }
}

/// A plan under construction.
struct Line {
    ops: Vec<Op>,
    bound: Vec<bool>,
    /// For each register, the movable operations that read it. An operation appears once for each
    /// time it reads the register.
    readers: Vec<Vec<usize>>,
    /// For each movable operation, the number of its reads that are not bound yet.
    missing: Vec<usize>,
    /// The movable operations that can be added now: all their reads are bound.
    ready: BTreeSet<usize>,
}

impl Line {
    fn new(rule: &Rule, items: &Items) -> Self {
        let registers = rule.variables.len() + items.temporaries;
        let mut readers = vec![Vec::new(); registers];
        let movable = &items.ops[..items.movable];
        for (item, (_, reads)) in movable.iter().enumerate() {
            for register in reads.iter() {
                readers[register.0 as usize].push(item);
            }
        }
        Line {
            ops: Vec::new(),
            bound: vec![false; registers],
            readers,
            missing: movable.iter().map(|(_, reads)| reads.len()).collect(),
            ready: (0..movable.len()).filter(|&item| movable[item].1.is_empty()).insert_all(),
        }
    }

    fn bind(&mut self, register: VariableId) {
        let register = register.0 as usize;
        if !std::mem::replace(&mut self.bound[register], true) {
            for &item in &self.readers[register] {
                self.missing[item] -= 1;
                if self.missing[item] == 0 {
                    self.ready.insert(item);
                }
            }
        }
    }
}

fn is_known(term: &Term, bound: &[bool]) -> bool {
    match term {
        Term::Constant(_) => true,
        Term::Variable(variable) => bound[variable.0 as usize],
        Term::Anonymous => false,
    }
}
