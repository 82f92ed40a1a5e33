//! Executes a join plan: nested loops over the facts of a step, with backtracking but without
//! recursion.

use super::cells::Cells;
use super::groups::Groups;
use super::memo::{MAX_FACTS, Memo};
use crate::eval::plan::{Location, Op, Plan, PlannedRule, Probe, Range, Source};
use crate::eval::store::step::{Cursor, StepFacts};
use crate::eval::store::{FactId, FactTable};
use dedalus::program::{
    Destination, Head, HeadTerm, NodeId, Pattern, RelationId, RuleId, RuleKind, Value, VariableId,
};
use semantics::budget::Budget;
use semantics::eval::{EvalError, RuntimeError, scalar};

/// The number of facts tried between two checks of the budget.
const CHECK_EVERY: usize = 10_000;

/// The state of a step that is being evaluated: everything that plans read and write. Its memory is
/// reused for the next step.
#[derive(Debug, Clone)]
pub struct Machine {
    pub(super) table: FactTable,
    pub(super) facts: StepFacts,
    pub(super) nodes: Vec<Value>,
    pub(super) budget: Budget,
    pub(super) node: NodeId,
    pub(super) next: Distinct<FactId>,
    pub(super) sent: Distinct<(NodeId, FactId)>,
    /// The smallest error in the current stratum.
    pub(super) error: Option<(RuleId, RuntimeError)>,
    /// For each positive atom of the current rule, how much of its extent the rule has read before,
    /// and the size of the extent.
    pub(super) marks: Vec<(u32, u32)>,
    registers: Vec<Value>,
    cursors: Vec<Cursor>,
    /// For each operation that matches a pattern, the values that are left to try, in reverse
    /// order.
    left: Vec<Vec<Value>>,
    /// How the last column of each relation merges, and the current fact of each cell.
    pub(super) cells: Cells,
    row: Vec<Value>,
    groups: Groups,
    memo: Memo,
    until_check: usize,
}

/// A list without duplicates. Duplicates are removed each time that the list has doubled, so that
/// repetitions need little memory.
#[derive(Debug, Clone)]
pub struct Distinct<T> {
    list: Vec<T>,
    compact_at: usize,
}

impl<T: Ord + Copy> Distinct<T> {
    fn new() -> Self {
        Distinct { list: Vec::new(), compact_at: 1 << 16 }
    }

    pub(super) fn extend(&mut self, items: &[T]) {
        self.list.extend_from_slice(items);
    }

    pub(super) fn clear(&mut self) {
        self.list.clear();
        self.compact_at = 1 << 16;
    }

    fn push(&mut self, item: T) {
        self.list.push(item);
        if self.list.len() >= self.compact_at {
            self.sort();
            self.compact_at = self.compact_at.max(2 * self.list.len());
        }
    }

    fn sort(&mut self) {
        self.list.sort_unstable();
        self.list.dedup();
    }

    pub(super) fn sorted(&mut self) -> &[T] {
        self.sort();
        &self.list
    }
}

impl Machine {
    /// Creates the state for plans whose indexes are in `facts`. `registers` and `ops` are the
    /// maximum numbers of registers and operations in a plan.
    pub(super) fn new(
        (nodes, cells): (Vec<Value>, Cells),
        facts: StepFacts,
        budget: Budget,
        registers: usize,
        ops: usize,
    ) -> Self {
        Machine {
            table: FactTable::new(),
            facts,
            nodes,
            budget,
            node: NodeId(0),
            next: Distinct::new(),
            sent: Distinct::new(),
            error: None,
            marks: Vec::new(),
            registers: vec![Value::Int(0); registers],
            cursors: vec![Cursor::default(); ops],
            left: vec![Vec::new(); ops],
            cells,
            row: Vec::new(),
            groups: Groups::default(),
            memo: Memo::default(),
            until_check: CHECK_EVERY,
        }
    }

    /// Keeps all facts of a relation for the next step.
    pub(super) fn persist(&mut self, relation: RelationId) {
        self.next.extend(self.facts.extent(relation).ids());
    }

    /// Derives everything that a rule derives with one of its plans. `marks` determines which facts
    /// are old and new, and `delta` is the atom that reads only new ones.
    pub(super) fn run(
        &mut self,
        rule: &PlannedRule,
        plan: &Plan,
        delta: Option<usize>,
    ) -> Result<(), EvalError> {
        let key = &mut self.memo.key;
        key.clear();
        key.extend([rule.id.0, self.node.0, delta.map_or(0, |atom| atom as u32 + 1)]);
        if delta.is_some() {
            key.extend(self.marks.iter().flat_map(|&(read, all)| [read, all]));
        }
        for &relation in rule.atoms.iter().chain(&rule.negated) {
            let ids = self.facts.extent(relation).ids();
            if key.len() + ids.len() > MAX_FACTS {
                return self.join(rule, plan);
            }
            key.push(ids.len() as u32);
            key.extend(ids.iter().map(|id| id.0));
        }
        let Err(slot) = self.memo.load() else {
            return (0..self.memo.derived.len())
                .try_for_each(|at| self.emit(rule, self.memo.derived[at]));
        };
        self.join(rule, plan)?;
        if self.error.is_none() {
            self.memo.store(slot);
        }
        Ok(())
    }

    fn join(&mut self, rule: &PlannedRule, plan: &Plan) -> Result<(), EvalError> {
        if let Location::Bound(location) = rule.location {
            self.registers[location.0 as usize] = self.nodes[self.node.0 as usize];
        }
        let aggregated = rule.head.is_aggregated();
        if aggregated {
            self.groups.begin(&rule.head);
        }
        self.enumerate(rule, plan, aggregated)?;
        if aggregated {
            self.finish_groups(rule)?;
        }
        Ok(())
    }

    fn enumerate(
        &mut self,
        rule: &PlannedRule,
        plan: &Plan,
        aggregated: bool,
    ) -> Result<(), EvalError> {
        let mut at = 0;
        let mut resumed = false;
        loop {
            let Some((op, before)) = plan.ops.get(at) else {
                match self.head_key(&rule.head) {
                    Ok(()) if aggregated => self.groups.add(&rule.head, &self.row, &self.registers),
                    Ok(()) => self.derive(rule)?,
                    Err(error) => self.note(rule.id, error),
                }
                match plan.resume {
                    Some(resume) => at = resume,
                    None => return Ok(()),
                }
                resumed = true;
                continue;
            };
            let holds = match op {
                Op::Loop { atom, range, probe, sets } => {
                    if !resumed {
                        self.open(at, *atom, *range, probe);
                    }
                    self.spend()?;
                    self.advance(at, probe, sets)
                }
                Op::Match(pattern, value, each) => {
                    if !resumed {
                        let of = |variable| self.register(variable);
                        let all = scalar::evaluate(value, &of)
                            .and_then(|all| scalar::candidates(all, *each));
                        let mut all = all.unwrap_or_else(|error| {
                            self.note(rule.id, error);
                            Vec::new()
                        });
                        all.reverse();
                        self.left[at] = all;
                    }
                    self.spend()?;
                    self.next_match(rule.id, at, pattern)
                }
                Op::Absent(probe) => {
                    self.spend()?;
                    self.is_absent(probe)
                }
                Op::Compare(comparator, left, right, checked) => {
                    let value = |variable| self.register(variable);
                    let compared = scalar::evaluate(left, &value).and_then(|left| {
                        scalar::evaluate(right, &value)
                            .and_then(|right| scalar::compare(*comparator, left, right, *checked))
                    });
                    compared.unwrap_or_else(|error| {
                        self.note(rule.id, error);
                        false
                    })
                }
                Op::Set(register, expr) => {
                    match scalar::evaluate(expr, &|variable| self.register(variable)) {
                        Ok(value) => {
                            self.registers[register.0 as usize] = value;
                            true
                        }
                        Err(error) => {
                            self.note(rule.id, error);
                            false
                        }
                    }
                }
            };
            if holds {
                at += 1;
                resumed = false;
            } else {
                match before {
                    Some(before) => at = *before,
                    None => return Ok(()),
                }
                resumed = true;
            }
        }
    }

    fn register(&self, variable: VariableId) -> Value {
        self.registers[variable.0 as usize]
    }

    fn open(&mut self, at: usize, atom: usize, range: Range, probe: &Probe) {
        let (read, all) = self.marks[atom];
        let range = match range {
            Range::Old => (0, read),
            Range::New => (read, all),
            Range::All => (0, all),
        };
        let registers = &self.registers;
        let key = probe.key.iter().map(|&(column, source)| (column, value_of(registers, source)));
        self.cursors[at] = self.facts.open(probe.relation, probe.index, range, key);
    }

    fn advance(&mut self, at: usize, probe: &Probe, sets: &[(usize, VariableId)]) -> bool {
        let registers = &self.registers;
        let extent = self.facts.extent(probe.relation);
        let found = extent.advance(&mut self.cursors[at], |row| matches(probe, row, registers));
        let Some(position) = found else { return false };
        let row = extent.row(position);
        for &(column, variable) in sets {
            self.registers[variable.0 as usize] = row[column];
        }
        true
    }

    fn next_match(&mut self, rule: RuleId, at: usize, pattern: &Pattern) -> bool {
        while let Some(candidate) = self.left[at].pop() {
            let mut bound = Vec::new();
            match scalar::matches(
                pattern,
                candidate,
                &|variable| self.register(variable),
                &mut bound,
            ) {
                Ok(true) => {
                    for (variable, value) in bound {
                        self.registers[variable.0 as usize] = value;
                    }
                    return true;
                }
                Ok(false) => {}
                Err(error) => self.note(rule, error),
            }
        }
        false
    }

    fn is_absent(&mut self, probe: &Probe) -> bool {
        let registers = &self.registers;
        let all = (0, self.facts.extent(probe.relation).size());
        let key = probe.key.iter().map(|&(column, source)| (column, value_of(registers, source)));
        let mut cursor = self.facts.open(probe.relation, probe.index, all, key);
        let extent = self.facts.extent(probe.relation);
        extent.advance(&mut cursor, |row| matches(probe, row, registers)).is_none()
    }

    /// Stores the key of a head in `row`: the destination, if it is an expression, and the columns
    /// that are not aggregates.
    fn head_key(&mut self, head: &Head) -> Result<(), RuntimeError> {
        self.row.clear();
        let registers = &self.registers;
        let value = |variable: VariableId| registers[variable.0 as usize];
        if let Destination::At(expr) = &head.destination {
            self.row.push(scalar::evaluate(expr, &value)?);
        }
        for term in &head.terms {
            if let HeadTerm::Expr(expr) = term {
                self.row.push(scalar::evaluate(expr, &value)?);
            }
        }
        Ok(())
    }

    /// Adds the fact that a rule derives. `row` contains its destination, if that is an expression,
    /// and its columns.
    fn derive(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let head = &rule.head;
        let located = usize::from(matches!(head.destination, Destination::At(_)));
        let addressee = match head.destination {
            // A fact for an addressee outside the network is dropped, so it gets no number.
            Destination::At(_) => match self.nodes.binary_search(&self.row[0]) {
                Ok(node) => NodeId(node as u32),
                Err(_) => return Ok(()),
            },
            Destination::Here | Destination::Everywhere => self.node,
        };
        if let (Some(lattice), Some(last)) =
            (self.cells.lattice(head.relation), self.row.last_mut())
        {
            match lattice.admit(*last) {
                Ok(Some(value)) => *last = value,
                Ok(None) => return Ok(()),
                Err(error) => {
                    self.note(rule.id, error);
                    return Ok(());
                }
            }
        }
        let id = self.table.intern_row(head.relation, &self.row[located..]);
        if self.memo.derived.len() <= MAX_FACTS {
            self.memo.derived.push((addressee, id));
        }
        self.emit(rule, (addressee, id))
    }

    /// Adds a fact to D, to the next step, or to what is sent to its addressee.
    #[inline]
    fn emit(
        &mut self,
        rule: &PlannedRule,
        (addressee, id): (NodeId, FactId),
    ) -> Result<(), EvalError> {
        match rule.kind {
            RuleKind::Deductive => {
                if let Err(error) = self.insert(id) {
                    self.note(rule.id, error);
                }
                self.check_size()?;
            }
            RuleKind::Inductive => self.next.push(id),
            RuleKind::Async if matches!(rule.head.destination, Destination::Everywhere) => {
                for node in 0..self.nodes.len() {
                    self.sent.push((NodeId(node as u32), id));
                }
            }
            RuleKind::Async => self.sent.push((addressee, id)),
        }
        Ok(())
    }

    fn finish_groups(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let head = &rule.head;
        let located = usize::from(matches!(head.destination, Destination::At(_)));
        let plain = head.terms.iter().filter(|term| matches!(term, HeadTerm::Expr(_))).count();
        let mut groups = std::mem::take(&mut self.groups);
        let result = groups.finish(head, located + plain, |key, aggregates| {
            match aggregates {
                Ok(aggregates) => {
                    let (destination, plain) = key.split_at(located);
                    let mut plain = plain.iter();
                    let mut aggregates = aggregates.iter();
                    self.row.clear();
                    self.row.extend(destination);
                    for term in &head.terms {
                        self.row.extend(match term {
                            HeadTerm::Expr(_) => plain.next(),
                            HeadTerm::Aggregate(_) => aggregates.next(),
                        });
                    }
                    self.derive(rule)?;
                }
                Err(error) => self.note(rule.id, error),
            }
            Ok(())
        });
        self.groups = groups;
        result
    }

    /// Checks the number of facts in D.
    ///
    /// # Errors
    /// Returns an error if there are more facts than the budget allows.
    pub(super) fn check_size(&self) -> Result<(), EvalError> {
        let limit = self.budget.max_facts;
        if self.facts.all().len() > limit { Err(EvalError::TooManyFacts { limit }) } else { Ok(()) }
    }

    /// Adds a fact to D. In a column that merges, the joined value replaces the value of the cell.
    pub(super) fn insert(&mut self, id: FactId) -> Result<(), RuntimeError> {
        if let Some(id) = self.cells.merge(&mut self.table, id)? {
            self.facts.insert(&self.table, id);
        }
        Ok(())
    }

    pub(super) fn note(&mut self, rule: RuleId, error: RuntimeError) {
        let error = (rule, error);
        self.error = Some(self.error.map_or(error, |least| least.min(error)));
    }

    fn spend(&mut self) -> Result<(), EvalError> {
        self.until_check -= 1;
        if self.until_check == 0 {
            self.until_check = CHECK_EVERY;
            self.budget.check().map_err(EvalError::Stopped)?;
        }
        Ok(())
    }
}

#[inline]
fn value_of(registers: &[Value], source: Source) -> Value {
    match source {
        Source::Constant(value) => value,
        Source::Register(variable) => registers[variable.0 as usize],
    }
}

/// Whether a row matches a probe. The caller has already compared the first known column.
#[inline]
fn matches(probe: &Probe, row: &[Value], registers: &[Value]) -> bool {
    (probe.key.len() <= 1
        || probe.key[1..]
            .iter()
            .all(|&(column, source)| row[column] == value_of(registers, source)))
        && (probe.same.is_empty() || probe.same.iter().all(|&(a, b)| row[a] == row[b]))
}
