//! Computes ultimate models as Datalog fixpoints, without simulating a run.
//!
//! **Dedalus⁺.** A Dedalus⁺ program has exactly one ultimate model. It contains what the rules derive if inductive and
//! async rules are read as deductive. This is Corollary 1 and Lemma 4 of *Confluence analysis for distributed
//! programs*. Only EDB relations are negated or aggregated over. So one fixpoint over all nodes is sufficient, and
//! rules that aggregate are evaluated once.
//!
//! **Dedalusˢ.** The same paper defines the model of a Dedalusˢ program in §4. *All* its rules are divided into strata.
//! Each stratum is evaluated like a Dedalus⁺ program whose EDB is the model of the strata below.
//!
//! This evaluator works on located facts. It shares no code with the evaluators of local steps, so each can check the
//! other.
//!
//! **Columns that merge** (lattices §3). If a cell grows, its table gets a further row with the whole value. Rules of the
//! same stratum may also read the earlier, smaller rows. That derives nothing wrong, because such rules are monotone.
//! After the stratum, only the last row of each cell is left. So rules that read the final value see nothing else.
//!
//! **Semi-naive evaluation.** In each round, a rule is joined once for each atom whose relation has new facts. This
//! atom sees the new facts only. Atoms before it see the old facts, and atoms after it see both. So no combination of
//! facts is found twice.

mod expression;
mod join;
mod table;

use analysis::{Class, Dependencies, ReasonKind, classify, strata};
use dedalus::program::{LocatedFact, NodeId, Program, Relation, RelationId, Rule, RuleId, Value};
use join::{CompiledRule, Delta};
use semantics::budget::Budget;
use semantics::eval::{EvalError, RuntimeError};
use std::collections::BTreeSet;
use table::{Columns, Tables};

/// Returns the ultimate model of every fair run, restricted to the output relations. Returns `None` if the program is
/// not in Dedalus⁺.
///
/// # Errors
/// Returns the least runtime error, ordered by rule and kind. Every fair run has these errors, too. Also returns an
/// error if more than `max_facts` facts are derived at one node, or if another limit of `budget` is reached.
pub fn ultimate_model(program: &Program, budget: &Budget) -> Option<Result<BTreeSet<LocatedFact>, EvalError>> {
    let class = classify(program, &Dependencies::of(program)).class;
    let one_stratum = || vec![0; program.relations.len()];
    (class == Class::DedalusPlus).then(|| Fixpoint::new(program, budget).run(&one_stratum()))
}

/// Returns the model that the semantics of Dedalusˢ defines, restricted to the output relations. Fair runs of the
/// program may have other ultimate models. Returns `None` if the program is not in Dedalusˢ for another reason than
/// columns that merge.
///
/// # Errors
/// Returns the least runtime error in the lowest stratum that has one, ordered by rule and kind. Also returns an error
/// if more than `max_facts` facts are derived at one node, or if another limit of `budget` is reached.
pub fn stratified_model(program: &Program, budget: &Budget) -> Option<Result<BTreeSet<LocatedFact>, EvalError>> {
    let dependencies = Dependencies::of(program);
    if classify(program, &dependencies).against(Class::DedalusS).any(|reason| reason.kind != ReasonKind::Merges) {
        return None;
    }
    let strata = strata::of_all_rules(&dependencies).expect("internal error: a cycle through negation in Dedalusˢ");
    Some(Fixpoint::new(program, budget).run(&strata))
}

struct Fixpoint<'a> {
    program: &'a Program,
    budget: &'a Budget,
    tables: Tables,
    /// The number of facts derived at each node.
    counts: Vec<usize>,
    /// For each relation that merges a column, the other columns.
    keys: Vec<Option<Columns>>,
    /// The least runtime error so far.
    error: Option<EvalError>,
}

impl<'a> Fixpoint<'a> {
    fn new(program: &'a Program, budget: &'a Budget) -> Self {
        let mut tables = Tables::new(program.relations.iter().map(|relation| relation.arity));
        let key = |relation: &Relation| relation.lattice.as_ref().map(|_| (0..relation.arity - 1).collect());
        let keys: Vec<Option<Columns>> = program.relations.iter().map(key).collect();
        for (relation, key) in (0..).map(RelationId).zip(&keys) {
            key.iter().for_each(|key| tables.index(relation, key));
        }
        Fixpoint { program, budget, tables, counts: vec![0; program.nodes.len()], keys, error: None }
    }

    /// Computes the model. `strata` has the stratum of each relation. If a rule negates or aggregates over a relation,
    /// this relation is EDB or in a lower stratum than the head. Its other relations are not in higher strata.
    fn run(mut self, strata: &[usize]) -> Result<BTreeSet<LocatedFact>, EvalError> {
        self.load()?;
        let mut rules: Vec<Vec<(RuleId, CompiledRule)>> = Vec::new();
        rules.resize_with(strata.iter().max().map_or(0, |highest| highest + 1), Vec::new);
        // If a persistence rule is read as deductive, it derives only what it reads.
        let derives = |(_, rule): &(RuleId, &Rule)| !rule.is_exact_persistence();
        for (id, rule) in (0..).map(RuleId).zip(&self.program.rules).filter(derives) {
            rules[strata[rule.head.relation.0 as usize]].push((id, CompiledRule::new(rule)));
        }
        for (number, rules) in rules.iter().enumerate() {
            let relations = self.program.relations.iter().zip(strata);
            let changes: Vec<bool> =
                relations.map(|(relation, stratum)| !relation.is_edb() && *stratum == number).collect();
            self.close(rules, &changes)?;
            self.settle(&changes);
            if let Some(error) = self.error {
                return Err(error);
            }
        }
        let outputs: BTreeSet<RelationId> = self.program.outputs.iter().copied().collect();
        Ok(self.tables.into_facts(|relation| outputs.contains(&relation)))
    }

    /// Applies the rules of a stratum until they derive nothing new. `changes` marks the relations of the stratum.
    fn close(&mut self, rules: &[(RuleId, CompiledRule)], changes: &[bool]) -> Result<(), EvalError> {
        // Rules that read no relation of the stratum are evaluated once, here. All facts that exist after this count as
        // new in the first round.
        for (id, rule) in rules {
            if !rule.reads(changes) {
                self.fire(*id, rule, changes, None)?;
            }
        }
        // For each relation, the rules and atoms that read it.
        let mut readers: Vec<Vec<(usize, usize)>> = vec![Vec::new(); changes.len()];
        for (index, (id, _)) in rules.iter().enumerate() {
            for (atom, read) in self.program.rules[id.0 as usize].positive.iter().enumerate() {
                if changes[read.relation.0 as usize] {
                    readers[read.relation.0 as usize].push((index, atom));
                }
            }
        }
        let mut old = vec![0u32; changes.len()];
        loop {
            let ends = self.tables.lengths();
            let mut work: Vec<(usize, usize)> = Vec::new();
            for (relation, readers) in readers.iter().enumerate() {
                if old[relation] < ends[relation] {
                    work.extend(readers);
                }
            }
            if work.is_empty() {
                return Ok(());
            }
            work.sort_unstable();
            for (rule, atom) in work {
                let (id, rule) = &rules[rule];
                self.fire(*id, rule, changes, Some(Delta { atom, old: &old, ends: &ends }))?;
            }
            old = ends;
        }
    }

    /// Removes the earlier values of all cells of these relations.
    fn settle(&mut self, relations: &[bool]) {
        for ((relation, key), _) in
            (0..).map(RelationId).zip(&self.keys).zip(relations).filter(|(_, is_closed)| **is_closed)
        {
            key.iter().for_each(|key| self.tables.keep_last(relation, key));
        }
    }

    /// Adds a fact, or merges its last column with the value of its cell. Returns whether that changed anything.
    ///
    /// # Errors
    /// Returns an error if the value does not belong to the type of the column.
    fn insert(&mut self, relation: RelationId, node: NodeId, values: &[Value]) -> Result<bool, RuntimeError> {
        let (Some(lattice), Some(key)) = (&self.program.relation(relation).lattice, &self.keys[relation.0 as usize])
        else {
            return Ok(self.tables.insert(relation, node, values));
        };
        let Some(value) = lattice.admit(values[key.len()])? else { return Ok(false) };
        let cell = &values[..key.len()];
        let merged = match self.tables.last(relation, key, node, cell) {
            Some(before) => lattice.join(before[key.len()], value)?,
            None => value,
        };
        Ok(self.tables.insert(relation, node, &[cell, &[merged]].concat()))
    }

    fn load(&mut self) -> Result<(), EvalError> {
        let mut counts = vec![0; self.program.relations.len()];
        self.program.facts.iter().for_each(|initial| counts[initial.fact.relation.0 as usize] += 1);
        for (relation, count) in (0..).map(RelationId).zip(counts) {
            self.tables.reserve(relation, count);
        }
        for (number, initial) in self.program.facts.iter().enumerate() {
            if number.is_multiple_of(1024) {
                self.budget.check().map_err(EvalError::Stopped)?;
            }
            let inserted = self.insert(initial.fact.relation, initial.node, &initial.fact.values);
            inserted.expect("internal error: a fact with a value of another type");
        }
        for (index, _) in self.program.relations.iter().enumerate().filter(|(_, relation)| relation.builtin) {
            for node in self.program.node_ids() {
                for other in &self.program.nodes {
                    self.tables.insert(RelationId(index as u32), node, &[*other]);
                }
            }
        }
        self.settle(&vec![true; self.program.relations.len()]);
        Ok(())
    }

    fn fire(
        &mut self,
        id: RuleId,
        rule: &CompiledRule,
        changes: &[bool],
        delta: Option<Delta>,
    ) -> Result<(), EvalError> {
        let plan = rule.plan(changes, &mut self.tables, delta);
        let (derived, error) = rule.fire(self.program, &self.tables, &plan, self.budget)?;
        let mut errors: Vec<RuntimeError> = error.into_iter().collect();
        // If the table is empty, most derived facts are distinct.
        if self.tables.length(rule.head()) == 0 {
            self.tables.reserve(rule.head(), derived.len());
        }
        for (node, values) in derived.facts(self.program.relation(rule.head()).arity) {
            let is_new = self.insert(rule.head(), node, values).unwrap_or_else(|error| {
                errors.push(error);
                false
            });
            if is_new {
                let count = &mut self.counts[node.0 as usize];
                *count += 1;
                if *count > self.budget.max_facts {
                    return Err(EvalError::TooManyFacts { limit: self.budget.max_facts });
                }
            }
        }
        let errors = errors.into_iter().map(|error| EvalError::RuntimeError { rule: id, error });
        self.error = self.error.into_iter().chain(errors).min();
        Ok(())
    }
}
