//! The reference evaluator for local steps: it tries every rule with all bindings, stratum by
//! stratum, until nothing changes.
//!
//! If the last column of a relation merges, there is at most one fact for each *cell*: the values
//! of the other columns. Wherever facts are united, the values of a cell are joined ([`add_fact`];
//! lattices §3).
//!
//! All other evaluators must give the same results. So this code is written to be read, not to be
//! fast. It has no join plans and no deltas, and keeps nothing between steps. It evaluates a rule
//! in the order of semantics §1: positive atoms, conditions, negated atoms, and then the
//! expressions in the head. If an expression fails for a binding, it skips the binding and records
//! the error. It has three shortcuts: it forgets each variable after its last use
//! ([`VariableUses`]), it sorts the facts of an atom by a column that is bound ([`Candidates`]),
//! and it repeats a rule only if something that the rule depends on has changed.

use super::{EvalError, LocalStep, RuntimeError, StepResult, scalar};
use crate::budget::Budget;
use crate::facts::SortedFacts;
use crate::snapshot::located;
use dedalus::program::binding::{VariableUses, apply_condition, value_of};
use dedalus::program::{
    Atom, Destination, Fact, HeadTerm, LocatedFact, NegatedAtom, NegatedTerm, NodeId, Program,
    RelationId, Rule, RuleId, RuleKind, Term, Value, VariableId,
};
use std::collections::{BTreeMap, BTreeSet};

/// The amount of work between two checks of the budget: the number of bindings created or facts
/// tried.
const CHECK_EVERY: usize = 100;

/// The reference evaluator.
#[derive(Debug, Clone)]
pub struct Naive<'p> {
    program: &'p Program,
    budget: Budget,
    /// The work so far, in the units of [`CHECK_EVERY`].
    work: usize,
}

pub use dedalus::program::binding::{Binding, satisfying};

/// Where a derived fact goes, before facts for addressees outside the network are dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Addressee {
    /// To the node at which the rule is evaluated.
    Here,
    /// To the node with this name.
    At(Value),
    /// To every node.
    Everywhere,
}

/// The facts that a rule derives, as addressees and columns.
type Rows = BTreeSet<(Addressee, Vec<Value>)>;

/// Identifies a group of bindings: the addressee, and the columns of the head that are not
/// aggregates.
pub type GroupKey = (Addressee, Vec<Value>);

/// For each aggregate in a head, the distinct tuples that it aggregates. Empty if the head has no
/// aggregates.
pub type GroupMembers = Vec<BTreeSet<Vec<Value>>>;

type RuntimeErrors = BTreeSet<(RuleId, RuntimeError)>;

impl<'p> Naive<'p> {
    /// Creates an evaluator for `program`. A step fails if more than `max_facts` facts hold in it.
    pub fn new(program: &'p Program, max_facts: usize) -> Self {
        Self::within(program, Budget { max_facts, ..Budget::default() })
    }

    /// Creates an evaluator for `program` with limits for facts, time and memory. It can also be
    /// interrupted.
    pub fn within(program: &'p Program, budget: Budget) -> Self {
        Naive { program, budget, work: 0 }
    }

    /// Returns the observer facts that hold in a global snapshot. `snapshot` contains the facts of
    /// each node's latest step, by [`NodeId`], or `None` if the node has not taken a step. The
    /// first value of each returned fact is its location.
    ///
    /// # Errors
    /// Returns the same errors as a local step. The rule in an error is an index into
    /// [`Program::observers`].
    pub fn observe(
        &mut self,
        snapshot: &[Option<&BTreeSet<Fact>>],
    ) -> Result<BTreeSet<Fact>, EvalError> {
        let program = self.program;
        let mut facts = BTreeSet::new();
        for (node, latest) in program.node_ids().zip(snapshot) {
            facts.extend(latest.iter().copied().flatten().map(|fact| located(program, node, fact)));
        }
        self.add_observed(&mut facts)?;
        let observed: BTreeSet<RelationId> =
            program.observers.iter().map(|rule| rule.head.relation).collect();
        facts.retain(|fact| observed.contains(&fact.relation));
        Ok(facts)
    }

    /// Adds what the observer rules derive to the facts of a snapshot.
    pub(crate) fn add_observed(&mut self, facts: &mut BTreeSet<Fact>) -> Result<(), EvalError> {
        self.fixpoint(&self.program.observers, &self.program.observer_strata, None, facts)
    }

    /// Applies the history rules once to `facts`, after a step of `node`, and adds what they derive
    /// to `history`.
    pub(crate) fn add_history(
        &mut self,
        node: NodeId,
        facts: &BTreeSet<Fact>,
        history: &mut BTreeSet<Fact>,
    ) -> Result<(), EvalError> {
        let program = self.program;
        let mut errors = RuntimeErrors::new();
        for (id, rule) in RuleId::enumerate(&program.observers) {
            // The history rules are the inductive ones among the observer rules.
            if rule.kind != RuleKind::Inductive {
                continue;
            }
            for (_, values) in self.rows(id, rule, Some(node), facts, &mut errors)? {
                if let Err(error) = add_fact(program, history, head_fact(rule, values)) {
                    errors.insert((id, error));
                }
            }
        }

        self.check_fact_limit(history.len())?;
        fail_on_least(&errors)
    }

    fn check_fact_limit(&self, facts: usize) -> Result<(), EvalError> {
        let limit = self.budget.max_facts;
        if facts > limit { Err(EvalError::TooManyFacts { limit }) } else { Ok(()) }
    }

    /// Returns whether the body of a rule is true in a step of `node` that has these facts.
    ///
    /// # Errors
    /// Fails only at a limit.
    pub fn fires(
        &mut self,
        rule: &Rule,
        node: NodeId,
        facts: &impl SortedFacts,
    ) -> Result<bool, EvalError> {
        // The identifier only labels runtime errors, which count as not firing.
        let bindings =
            self.bindings(RuleId(0), rule, Some(node), facts, &mut RuntimeErrors::new())?;
        Ok(!bindings.is_empty())
    }

    /// Returns the program that is evaluated.
    pub fn program(&self) -> &'p Program {
        self.program
    }

    /// Adds everything to `facts` that follows by the deductive rules among `rules`, stratum by
    /// stratum.
    fn fixpoint(
        &mut self,
        rules: &[Rule],
        strata: &[usize],
        node: Option<NodeId>,
        facts: &mut BTreeSet<Fact>,
    ) -> Result<(), EvalError> {
        // A cell can change often, so each change counts as a fact.
        let mut changes = facts.len();
        self.check_fact_limit(changes)?;

        let stratum_count = strata.iter().max().map_or(0, |highest| highest + 1);
        for stratum in 0..stratum_count {
            let is_in_stratum = |rule: &Rule| {
                rule.kind == RuleKind::Deductive && strata[rule.head.relation] == stratum
            };
            let members =
                Vec::from_iter(RuleId::enumerate(rules).filter(|(_, it)| is_in_stratum(it)));

            // Only the errors of a rule's last application count, because what fails for an early
            // value of a cell may not fail for its final value.
            let mut errors = RuntimeErrors::new();
            let mut is_due = vec![true; members.len()];
            while is_due.contains(&true) {
                for (index, &(id, rule)) in members.iter().enumerate() {
                    if !std::mem::take(&mut is_due[index]) {
                        continue;
                    }
                    let changes_before = changes;
                    errors.retain(|&(failed, _)| failed != id);
                    for (_, values) in self.rows(id, rule, node, facts, &mut errors)? {
                        match add_fact(self.program, facts, head_fact(rule, values)) {
                            Ok(true) => changes += 1,
                            Ok(false) => {}
                            Err(error) => {
                                errors.insert((id, error));
                            }
                        }
                        self.check_fact_limit(changes)?;
                    }

                    if changes > changes_before {
                        for (is_due, (_, other)) in is_due.iter_mut().zip(&members) {
                            *is_due |= depends_on(self.program, other, rule.head.relation);
                        }
                    }
                }
            }
            fail_on_least(&errors)?;
        }
        Ok(())
    }

    /// Returns the facts that one rule derives from `facts`.
    fn rows(
        &mut self,
        id: RuleId,
        rule: &Rule,
        node: Option<NodeId>,
        facts: &BTreeSet<Fact>,
        errors: &mut RuntimeErrors,
    ) -> Result<Rows, EvalError> {
        let mut groups: BTreeMap<GroupKey, GroupMembers> = BTreeMap::new();
        for binding in self.bindings(id, rule, node, facts, errors)? {
            match group_key(rule, &binding) {
                Ok(key) => add_member(rule, &binding, groups.entry(key).or_default()),
                Err(error) => {
                    errors.insert((id, error));
                }
            }
        }

        let mut rows = Rows::new();
        for ((addressee, plain), members) in groups {
            let row = row_of_group(rule, &plain, &members)
                .and_then(|values| admitted(self.program, rule, values));
            match row {
                Ok(Some(values)) => {
                    rows.insert((addressee, values));
                }
                Ok(None) => {}
                Err(error) => {
                    errors.insert((id, error));
                }
            }
        }
        Ok(rows)
    }

    /// Returns the bindings of the variables for which the body of a rule is true at `node`.
    fn bindings(
        &mut self,
        id: RuleId,
        rule: &Rule,
        node: Option<NodeId>,
        facts: &impl SortedFacts,
        errors: &mut RuntimeErrors,
    ) -> Result<Vec<Binding>, EvalError> {
        let mut start = vec![None; rule.variables.len()];
        if let (Some(location), Some(node)) = (rule.location, node)
            && !matches_term(location, self.program.node_value(node), &mut start)
        {
            return Ok(Vec::new());
        }

        let has_no_facts = |atom: &Atom| of_relation(facts, atom.relation).next().is_none();
        if rule.positive.iter().any(has_no_facts) {
            return Ok(Vec::new());
        }

        // Join the positive atoms.
        let uses = VariableUses::of(rule);
        let mut bindings = vec![start];
        for (position, atom) in rule.positive.iter().enumerate() {
            let candidates = Candidates::new(atom, facts, &bindings);
            let mut extended = Vec::new();
            for binding in &bindings {
                for fact in candidates.for_binding(binding) {
                    self.spend()?;
                    let Some(matched) = match_atom(atom, fact, binding) else { continue };
                    extended.push(matched);
                    if uses.is_test(position, atom, binding) {
                        break;
                    }
                }
            }
            bindings = self.distinct_after(position, &uses, extended)?;
        }

        // Apply the conditions, and then the negated atoms.
        let mut fail = |error| {
            errors.insert((id, error));
        };
        for (position, condition) in (rule.positive.len()..).zip(&rule.conditions) {
            let extended = apply_condition(condition, bindings, &mut fail);
            bindings = self.distinct_after(position, &uses, extended)?;
        }
        let mut satisfied = Vec::new();
        for binding in bindings {
            match is_forbidden(rule, facts, &binding) {
                Ok(false) => satisfied.push(binding),
                Ok(true) => {}
                Err(error) => fail(error),
            }
        }
        Ok(satisfied)
    }

    /// Returns the distinct bindings of the variables that are needed after a position of the body.
    fn distinct_after(
        &mut self,
        position: usize,
        uses: &VariableUses,
        mut bindings: Vec<Binding>,
    ) -> Result<Vec<Binding>, EvalError> {
        for binding in &mut bindings {
            self.spend()?;
            uses.forget_unneeded(position, binding);
        }
        bindings.sort_unstable();
        bindings.dedup();
        Ok(bindings)
    }

    /// Counts one unit of work, and checks the budget now and then.
    fn spend(&mut self) -> Result<(), EvalError> {
        self.work += 1;
        if self.work.is_multiple_of(CHECK_EVERY) {
            self.budget.spend(CHECK_EVERY).map_err(EvalError::Stopped)
        } else {
            Ok(())
        }
    }
}

impl LocalStep for Naive<'_> {
    fn step(&mut self, node: NodeId, input: &BTreeSet<Fact>) -> Result<StepResult, EvalError> {
        let program = self.program;
        let mut derived = join_cells(program, input.iter().cloned())?;
        for (relation, declared) in RelationId::enumerate(&program.relations) {
            // The built-in relation lists the nodes of the network.
            if declared.builtin {
                derived.extend(
                    program.nodes.iter().map(|&name| Fact { relation, values: [name].into() }),
                );
            }
        }
        self.fixpoint(&program.rules, &program.strata, Some(node), &mut derived)?;

        // Inductive and async rules are applied once, to the result.
        let mut errors = RuntimeErrors::new();
        let mut next = BTreeSet::new();
        let mut sent_to: BTreeMap<NodeId, BTreeSet<Fact>> = BTreeMap::new();
        for (id, rule) in RuleId::enumerate(&program.rules) {
            if rule.kind == RuleKind::Deductive {
                continue;
            }
            for (addressee, values) in self.rows(id, rule, Some(node), &derived, &mut errors)? {
                let fact = head_fact(rule, values);
                let mut add_to = |facts: &mut BTreeSet<Fact>, fact| {
                    if let Err(error) = add_fact(program, facts, fact) {
                        errors.insert((id, error));
                    }
                };
                if rule.kind == RuleKind::Inductive {
                    add_to(&mut next, fact);
                } else {
                    for receiver in receivers(program, node, addressee) {
                        add_to(sent_to.entry(receiver).or_default(), fact.clone());
                    }
                }
            }
        }
        fail_on_least(&errors)?;

        let mut sent = BTreeSet::new();
        for (node, facts) in sent_to {
            sent.extend(facts.into_iter().map(|fact| LocatedFact { node, fact }));
        }
        Ok(StepResult { derived, next, sent })
    }
}

/// The facts of an atom, among which each of many bindings finds its matches without trying all.
struct Candidates<'f> {
    /// Sorted by the column of `key`.
    facts: Vec<&'f Fact>,
    /// A column of the atom, and the variable in it, which all bindings have bound.
    key: Option<(usize, VariableId)>,
}

impl<'f> Candidates<'f> {
    fn new(atom: &Atom, facts: &'f impl SortedFacts, bindings: &[Binding]) -> Self {
        let mut facts = Vec::from_iter(of_relation(facts, atom.relation));
        let is_bound =
            |variable: VariableId| bindings.iter().all(|binding| binding[variable].is_some());
        let key = atom.terms.iter().enumerate().rev().find_map(|(column, &term)| match term {
            Term::Variable(variable) if bindings.len() > 1 && is_bound(variable) => {
                Some((column, variable))
            }
            _ => None,
        });
        if let Some((column, _)) = key {
            facts.sort_by_key(|fact| fact.values.get(column));
        }
        Candidates { facts, key }
    }

    /// Returns facts among which are all that match the atom under a binding.
    fn for_binding(&self, binding: &Binding) -> &[&'f Fact] {
        let Some((column, variable)) = self.key else { return &self.facts };
        let wanted = binding[variable].as_ref();
        let start = self.facts.partition_point(|fact| fact.values.get(column) < wanted);
        let end = self.facts.partition_point(|fact| fact.values.get(column) <= wanted);
        &self.facts[start..end]
    }
}

/// Returns whether applying a rule again can have an effect once a relation has changed. If its
/// head merges, it reads the cells that it adds to.
fn depends_on(program: &Program, rule: &Rule, relation: RelationId) -> bool {
    rule.reads().any(|read| read == relation)
        || (rule.head.relation == relation && program.relation(relation).lattice.is_some())
}

fn head_fact(rule: &Rule, values: Vec<Value>) -> Fact {
    Fact { relation: rule.head.relation, values: values.into() }
}

fn receivers(program: &Program, sender: NodeId, addressee: Addressee) -> Vec<NodeId> {
    match addressee {
        Addressee::Here => vec![sender],
        Addressee::At(name) => program.node_of(name).into_iter().collect(),
        Addressee::Everywhere => program.node_ids().collect(),
    }
}

/// Fails with the error that the definition selects ([`EvalError`]), if there are any.
fn fail_on_least(errors: &RuntimeErrors) -> Result<(), EvalError> {
    match errors.first() {
        Some(&(rule, error)) => Err(EvalError::RuntimeError { rule, error }),
        None => Ok(()),
    }
}

/// Returns the facts of one relation.
pub fn of_relation(facts: &impl SortedFacts, relation: RelationId) -> impl Iterator<Item = &Fact> {
    facts.of_relation(relation)
}

/// Extends a binding so that the atom becomes equal to the fact. Returns `None` if that is
/// impossible. An atom with a round (`r(X)@k`) matches no fact in a local step.
pub fn match_atom(atom: &Atom, fact: &Fact, binding: &Binding) -> Option<Binding> {
    if atom.time.is_some() || atom.terms.len() != fact.values.len() {
        return None;
    }

    let mut extended = binding.clone();
    for (&term, &value) in atom.terms.iter().zip(&fact.values) {
        if !matches_term(term, value, &mut extended) {
            return None;
        }
    }
    Some(extended)
}

/// Returns whether `value` fits `term` under `binding`. Binds the variable if it is not bound yet.
pub fn matches_term(term: Term, value: Value, binding: &mut Binding) -> bool {
    match term {
        Term::Constant(constant) => constant == value,
        Term::Anonymous => true,
        Term::Variable(variable) => match binding[variable] {
            Some(bound) => bound == value,
            None => {
                binding[variable] = Some(value);
                true
            }
        },
    }
}

/// Adds a fact to a set, and returns whether the set changed. If the last column of the relation
/// merges, the set keeps one fact for each cell: the join of all values that were added.
///
/// # Errors
/// Fails if the joined value is too large.
pub fn add_fact(
    program: &Program,
    facts: &mut BTreeSet<Fact>,
    mut fact: Fact,
) -> Result<bool, RuntimeError> {
    let Some(lattice) = &program.relation(fact.relation).lattice else {
        return Ok(facts.insert(fact));
    };
    let Some((value, cell)) = fact.values.split_last_mut() else { return Ok(facts.insert(fact)) };

    // Facts are sorted, so the fact of this cell, if any, is the first one after the bare key.
    let first = Fact { relation: fact.relation, values: (&*cell).into() };
    let known = facts.range(first..).next();
    let known = known
        .filter(|known| known.relation == fact.relation && known.values.starts_with(cell))
        .cloned();
    if let Some(known) = known {
        let before = known.values[cell.len()];
        *value = lattice.join(before, *value)?;
        if *value == before {
            return Ok(false);
        }
        facts.remove(&known);
    }
    Ok(facts.insert(fact))
}

/// Joins the facts of each cell.
fn join_cells(
    program: &Program,
    facts: impl Iterator<Item = Fact>,
) -> Result<BTreeSet<Fact>, EvalError> {
    if program.relations.iter().all(|relation| relation.lattice.is_none()) {
        return Ok(facts.collect());
    }
    let mut all = BTreeSet::new();
    for fact in facts {
        // The delivered facts together are too large. No rule caused that, so the first rule is
        // reported.
        add_fact(program, &mut all, fact)
            .map_err(|error| EvalError::RuntimeError { rule: RuleId(0), error })?;
    }
    Ok(all)
}

/// Returns the columns that a rule derives, or `None` if the value to merge is ⊥, so that there is
/// no fact.
///
/// # Errors
/// Fails if the value has another type than its column.
pub fn admitted(
    program: &Program,
    rule: &Rule,
    mut values: Vec<Value>,
) -> Result<Option<Vec<Value>>, RuntimeError> {
    let lattice = &program.relation(rule.head.relation).lattice;
    if let (Some(lattice), Some(last)) = (lattice, values.last_mut()) {
        let Some(value) = lattice.normalize(*last)? else { return Ok(None) };
        *last = value;
    }
    Ok(Some(values))
}

/// Returns whether a fact matches one of the negated atoms of a rule.
///
/// # Errors
/// Returns an error if an expression fails.
pub fn is_forbidden(
    rule: &Rule,
    facts: &impl SortedFacts,
    binding: &Binding,
) -> Result<bool, RuntimeError> {
    for atom in &rule.negative {
        if some_fact_matches(atom, facts, binding)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// What a negated atom requires of one column.
enum Wanted {
    Value(Value),
    /// The same value as all other columns with this number.
    Existential(u32),
}

fn some_fact_matches(
    atom: &NegatedAtom,
    facts: &impl SortedFacts,
    binding: &Binding,
) -> Result<bool, RuntimeError> {
    let mut wanted = Vec::new();
    for term in &atom.terms {
        wanted.push(match term {
            NegatedTerm::Expr(expr) => {
                Wanted::Value(scalar::evaluate(expr, &|variable| value_of(binding, variable))?)
            }
            NegatedTerm::Existential(number) => Wanted::Existential(*number),
        });
    }
    // An atom with a round (`r(X)@k`) matches no fact in a local step.
    if atom.time.is_some() {
        return Ok(false);
    }

    // If every column has a value, only one fact can match.
    let value = |wanted: &Wanted| match wanted {
        Wanted::Value(value) => Some(*value),
        Wanted::Existential(_) => None,
    };
    if let Some(values) = wanted.iter().map(value).collect() {
        return Ok(facts.contains(&Fact { relation: atom.relation, values }));
    }

    let matches = |fact: &Fact| {
        let mut chosen = BTreeMap::new();
        wanted.len() == fact.values.len()
            && wanted.iter().zip(&fact.values).all(|(wanted, &value)| match wanted {
                Wanted::Value(wanted) => *wanted == value,
                Wanted::Existential(number) => *chosen.entry(*number).or_insert(value) == value,
            })
    };
    Ok(of_relation(facts, atom.relation).any(matches))
}

/// Returns the group of a binding: the addressee, and then the columns that are not aggregates,
/// from left to right.
///
/// # Errors
/// Returns an error if an expression fails.
pub fn group_key(rule: &Rule, binding: &Binding) -> Result<GroupKey, RuntimeError> {
    let value = |variable| value_of(binding, variable);
    let addressee = match &rule.head.destination {
        Destination::Here => Addressee::Here,
        Destination::At(expr) => Addressee::At(scalar::evaluate(expr, &value)?),
        Destination::Everywhere => Addressee::Everywhere,
    };
    let mut plain = Vec::new();
    for term in &rule.head.terms {
        if let HeadTerm::Expr(expr) = term {
            plain.push(scalar::evaluate(expr, &value)?);
        }
    }
    Ok((addressee, plain))
}

/// Adds the values of the aggregated variables to the group of `binding`.
pub fn add_member(rule: &Rule, binding: &Binding, members: &mut GroupMembers) {
    let aggregates = rule.head.terms.iter().filter_map(|term| match term {
        HeadTerm::Aggregate(aggregate) => Some(aggregate),
        HeadTerm::Expr(_) => None,
    });
    for (index, aggregate) in aggregates.enumerate() {
        let variables = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
        if members.len() == index {
            members.push(BTreeSet::new());
        }
        members[index].insert(variables.map(|&variable| value_of(binding, variable)).collect());
    }
}

/// Returns the columns of the fact that a group derives. `plain` contains the columns that are not
/// aggregates.
///
/// # Errors
/// Returns an error if an aggregate fails. If several fail, returns the smallest error.
pub fn row_of_group(
    rule: &Rule,
    plain: &[Value],
    members: &[BTreeSet<Vec<Value>>],
) -> Result<Vec<Value>, RuntimeError> {
    let mut plain = plain.iter();
    let mut members = members.iter();
    let mut values = Vec::new();
    let mut errors = BTreeSet::new();
    for term in &rule.head.terms {
        match term {
            HeadTerm::Expr(_) => values.extend(plain.next().copied()),
            HeadTerm::Aggregate(aggregate) => {
                // A tuple starts with the aggregated value. The rest only keeps equal values apart.
                let tuples = members.next().into_iter().flatten();
                let operands: Vec<Value> = tuples.map(|tuple| tuple[0]).collect();
                match scalar::aggregate_group(aggregate, operands.into_iter()) {
                    Ok(value) => values.extend(value),
                    Err(error) => {
                        errors.insert(error);
                    }
                }
            }
        }
    }

    match errors.first() {
        Some(&error) => Err(error),
        None => Ok(values),
    }
}
