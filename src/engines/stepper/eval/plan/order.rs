//! Chooses the join order greedily: the atom with the most known columns comes next, and each
//! [movable condition](super::conditions) follows as soon as its registers are bound. A register
//! holds the value of a variable. Conditions are movable up to the first one that can raise a
//! runtime error, and the rest are *pinned* to the end of the plan.

use super::backjumping::link_loops;
use super::conditions::BodyConditions;
use super::{JoinOperation, JoinPlan, KeyOperand, Probe, ScanRange};
use crate::eval::store::step::StepFacts;
use dedalus::program::{Program, Rule, Term, VariableId};
use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

/// A rule with at most this many atoms gets a full plan for each choice of the first atom.
const MAX_FULL_PLANS: usize = 6;

/// A rule with more recursive atoms than this is evaluated in full whenever one of them grows.
const MAX_DELTA_PLANS: usize = 16;

/// More atoms than this are joined as written, because choosing an order takes quadratic time.
const MAX_REORDERED_ATOMS: usize = 64;

/// Creates the join plans of one rule.
pub(super) struct JoinPlanner<'a> {
    pub program: &'a Program,
    pub rule: &'a Rule,
    pub conditions: &'a BodyConditions,
    /// Gets the indexes that the plans need.
    pub facts: &'a mut StepFacts,
}

impl JoinPlanner<'_> {
    /// Returns the plans for [`super::PlannedRule::full_plans`].
    pub(super) fn full_plans(&mut self) -> Vec<JoinPlan> {
        let atom_count = self.rule.positive.len();
        let read_all = |_| ScanRange::All;
        if (1..=MAX_FULL_PLANS).contains(&atom_count) {
            (0..atom_count).map(|first_atom| self.plan(Some(first_atom), read_all)).collect()
        } else {
            vec![self.plan(None, read_all)]
        }
    }

    /// Returns the plans for [`super::PlannedRule::delta_plans`].
    pub(super) fn delta_plans(&mut self, recursive_atoms: &[usize]) -> Vec<JoinPlan> {
        if recursive_atoms.len() > MAX_DELTA_PLANS {
            return Vec::new();
        }

        let mut plans = Vec::new();
        // The recursive atoms before `delta_atom` read only old facts, because earlier plans cover
        // the bindings in which they read new ones.
        for &delta_atom in recursive_atoms {
            let range_of = |atom: usize| {
                if atom == delta_atom {
                    ScanRange::New
                } else if atom < delta_atom && recursive_atoms.contains(&atom) {
                    ScanRange::Old
                } else {
                    ScanRange::All
                }
            };
            plans.push(self.plan(Some(delta_atom), range_of));
        }
        plans
    }

    /// Creates a plan, which starts with `first_atom` if that is given.
    fn plan(
        &mut self,
        first_atom: Option<usize>,
        range_of: impl Fn(usize) -> ScanRange,
    ) -> JoinPlan {
        let mut draft = DraftPlan::new(self.conditions);
        if let Some(Term::Variable(location)) = self.rule.location {
            draft.bind(location);
        }
        self.push_ready_conditions(&mut draft);

        let mut remaining: VecDeque<usize> = (0..self.rule.positive.len()).collect();
        let mut next_atom = match first_atom {
            Some(atom) => Some(remaining.remove(atom).expect("internal error: no such atom")),
            None => self.take_best(&mut remaining, &draft),
        };
        while let Some(atom) = next_atom {
            let scan = self.compile_scan(atom, range_of(atom), &draft);
            self.push(&mut draft, scan);
            self.push_ready_conditions(&mut draft);
            next_atom = self.take_best(&mut remaining, &draft);
        }

        for condition in &self.conditions.pinned {
            self.push(&mut draft, condition.clone());
        }
        link_loops(self.program, &self.rule.head, self.conditions, draft.operations)
    }

    /// Appends the movable conditions whose registers are all bound. An assignment among them may
    /// make further ones ready.
    fn push_ready_conditions(&mut self, draft: &mut DraftPlan) {
        while let Some(condition) = draft.ready.pop_first() {
            self.push(draft, self.conditions.movable[condition].clone());
        }
    }

    /// Appends an operation, and gives it an index if it looks up facts by a key.
    fn push(&mut self, draft: &mut DraftPlan, mut operation: JoinOperation) {
        if let JoinOperation::Scan { probe, .. } | JoinOperation::Absent(probe) = &mut operation
            && !probe.key.is_empty()
        {
            let columns: Vec<usize> = probe.key.iter().map(|&(column, _)| column).collect();
            probe.index = Some(self.facts.declare_index(probe.relation, &columns));
        }
        draft.push(operation);
    }

    /// Removes the atom to join next from `remaining`, unless that is empty.
    fn take_best(&self, remaining: &mut VecDeque<usize>, draft: &DraftPlan) -> Option<usize> {
        if self.rule.positive.len() > MAX_REORDERED_ATOMS {
            return remaining.pop_front();
        }

        // An atom whose columns are all known is just a test, so it comes first. Next, the number
        // of known columns decides, and then the order in the rule.
        let priority = |&position: &usize| {
            let terms = &self.rule.positive[remaining[position]].terms;
            let known_columns = terms.iter().filter(|term| draft.is_known(term)).count();
            let is_test = known_columns == terms.len();
            (is_test, known_columns, Reverse(position))
        };
        let best = (0..remaining.len()).max_by_key(priority)?;
        remaining.remove(best)
    }

    /// Compiles a positive atom, given the registers that `draft` has bound so far.
    fn compile_scan(&self, atom: usize, range: ScanRange, draft: &DraftPlan) -> JoinOperation {
        let mut key = Vec::new();
        let mut equal_columns = Vec::new();
        let mut binds: Vec<(usize, VariableId)> = Vec::new();
        for (column, term) in self.rule.positive[atom].terms.iter().enumerate() {
            match *term {
                Term::Anonymous => {}
                Term::Constant(value) => key.push((column, KeyOperand::Constant(value))),
                Term::Variable(variable) if draft.is_known(term) => {
                    key.push((column, KeyOperand::Register(variable)));
                }
                Term::Variable(variable) => {
                    match binds.iter().find(|(_, seen)| *seen == variable) {
                        Some(&(first_column, _)) => equal_columns.push((first_column, column)),
                        None => binds.push((column, variable)),
                    }
                }
            }
        }

        let probe = Probe {
            relation: self.rule.positive[atom].relation,
            key: key.into(),
            equal_columns: equal_columns.into(),
            index: None,
        };
        JoinOperation::Scan { atom, range, probe, binds: binds.into(), skips_repeats: false }
    }
}

/// A plan under construction. It refers to conditions by their positions in
/// [`BodyConditions::movable`].
struct DraftPlan {
    operations: Vec<JoinOperation>,
    /// For each register, whether it has a value after `operations`.
    is_bound: Vec<bool>,
    /// For each register, the conditions that read it, once for each read.
    readers: Vec<Vec<usize>>,
    /// For each condition, how many of its reads are of registers without a value.
    unbound_reads: Vec<usize>,
    /// The conditions that have no unbound reads, but are not in the plan yet.
    ready: BTreeSet<usize>,
}

impl DraftPlan {
    fn new(conditions: &BodyConditions) -> Self {
        let mut readers = vec![Vec::new(); conditions.register_count];
        let mut unbound_reads = vec![0; conditions.movable.len()];
        for (condition, operation) in conditions.movable.iter().enumerate() {
            for register in operation.reads() {
                readers[register].push(condition);
                unbound_reads[condition] += 1;
            }
        }
        let ready =
            (0..unbound_reads.len()).filter(|&condition| unbound_reads[condition] == 0).collect();

        DraftPlan {
            operations: Vec::new(),
            is_bound: vec![false; conditions.register_count],
            readers,
            unbound_reads,
            ready,
        }
    }

    fn push(&mut self, operation: JoinOperation) {
        for register in operation.writes() {
            self.bind(register);
        }
        self.operations.push(operation);
    }

    /// Notes that a register has a value from here on, which may make conditions ready.
    fn bind(&mut self, register: VariableId) {
        if self.is_bound[register] {
            return;
        }
        self.is_bound[register] = true;

        for &condition in &self.readers[register] {
            self.unbound_reads[condition] -= 1;
            if self.unbound_reads[condition] == 0 {
                self.ready.insert(condition);
            }
        }
    }

    fn is_known(&self, term: &Term) -> bool {
        match *term {
            Term::Constant(_) => true,
            Term::Variable(variable) => self.is_bound[variable],
            Term::Anonymous => false,
        }
    }
}
