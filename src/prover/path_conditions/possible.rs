//! Settles a case by over-approximating the facts of all runs, as a flow-insensitive analysis does.
//! A *case* is a set of values for the unknown constants, and is *settled* if they agree on each
//! comparison that a run can make. The *oracle* answers these questions.
//!
//! Rules of all kinds are applied to all *possible* facts at once, until they derive nothing new.
//! `@next` and `@async` cause no delay, and a negated atom counts as true unless a matching fact
//! holds at every step. So the result contains the facts of every run, and perhaps more. We then
//! discard it, because all that matters is that the oracle has answered each question on the way.
//!
//! The same evaluator also computes single steps exactly, for [`super::reach`].

mod aggregates;
mod body;

use crate::path_conditions::oracle::{CaseOracle, SymbolicHalt};
use crate::path_conditions::term::TermId;
use dedalus::program::{
    Destination, Feature, HeadTerm, NodeId, Program, RelationId, RelationKind, Rule, RuleKind, When,
};
use rustc_hash::FxHashSet;
use semantics::budget::Bound;

/// The maximum number of possible facts. If there are more, arithmetic probably creates new values
/// forever.
const MAX_FACTS: usize = 2_000;

/// The columns of a fact, as symbolic terms.
pub(super) type TermRow = Box<[TermId]>;

/// A fact whose columns are symbolic terms.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct TermFact {
    pub relation: RelationId,
    pub row: TermRow,
}

/// The term for each variable of a rule that is bound so far.
type Binding = Vec<Option<TermId>>;

/// Asks the oracle every question that a run may ask. If this succeeds, its current case is
/// settled.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached.
pub fn decide_conditions(
    program: &Program,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    decide_relations(program, &relevant_relations(program), oracle)
}

/// Like [`decide_conditions`], for the relations that `is_relevant` marks. They must include all
/// that their rules read.
pub(super) fn decide_relations(
    program: &Program,
    is_relevant: &[bool],
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    let mut evaluator = SymbolicEvaluator::new(program, oracle, is_relevant, Mode::AllRuns);
    evaluator.add_given_facts()?;
    evaluator.add_node_facts()?;

    loop {
        let count_before = evaluator.fact_count;
        for rule in &program.rules {
            for node in program.node_ids() {
                evaluator.apply_rule(rule, Site::Node(node), &mut Sink::Tables)?;
            }
        }
        for rule in &program.observers {
            evaluator.apply_rule(rule, Site::Snapshot, &mut Sink::Tables)?;
        }
        if evaluator.fact_count == count_before {
            return Ok(());
        }
    }
}

/// The result of [`local_step`].
pub(super) struct SymbolicStep {
    /// The facts that hold in the step.
    pub holds: Vec<TermFact>,
    /// The facts that are carried to the next step.
    pub carried: Vec<TermFact>,
    /// The messages that are sent, with their addressees.
    pub sent: Vec<(NodeId, TermFact)>,
}

/// Evaluates one step of a node exactly. `input` contains the delivered, carried and given facts.
///
/// # Errors
/// Returns the same errors as [`decide_conditions`].
pub(super) fn local_step(
    program: &Program,
    oracle: &mut CaseOracle<'_>,
    is_relevant: &[bool],
    node: NodeId,
    input: Vec<TermFact>,
) -> Result<SymbolicStep, SymbolicHalt> {
    let mut evaluator = SymbolicEvaluator::new(program, oracle, is_relevant, Mode::OneStep);
    evaluator.add_node_facts()?;
    for TermFact { relation, row } in input {
        evaluator.insert(Site::Node(node), relation, row)?;
    }

    evaluator.apply_deductive_rules(node)?;
    let carried = evaluator.collect_heads(RuleKind::Inductive, node)?;
    let carried = carried.into_iter().map(|(_, fact)| fact).collect();
    let sent = evaluator.collect_heads(RuleKind::Async, node)?;

    let mut holds = Vec::new();
    for (relation, table) in RelationId::enumerate(&evaluator.tables.at_nodes[node]) {
        holds.extend(table.rows.iter().map(|row| TermFact { relation, row: row.clone() }));
    }
    Ok(SymbolicStep { holds, carried, sent })
}

/// Returns for each relation whether an output, a property, a declared race or a runtime error
/// depends on it.
pub fn relevant_relations(program: &Program) -> Vec<bool> {
    // With these features, even a relation that nothing reads affects the schedule. With `timely`,
    // any rule can keep the system busy. With `serial`, any message takes up a step, and so does
    // any `must` rule.
    if program.is_timely() || program.has(Feature::Serial) || program.has(Feature::Must) {
        return vec![true; program.relations.len()];
    }

    let rules = || program.rules.iter().chain(&program.observers);
    let mut pending: Vec<RelationId> = Vec::new();
    pending.extend(&program.outputs);
    pending.extend(&program.choices);
    // Even an input that no rule reads decides which runs confluence compares.
    pending.extend(program.may_rules().map(|input| input.offer));
    pending.extend(program.properties.iter().map(|property| property.relation));
    pending.extend(rules().filter(|rule| rule.can_err).map(|rule| rule.head.relation));

    let mut dependencies = vec![Vec::new(); program.relations.len()];
    for rule in rules() {
        dependencies[rule.head.relation].extend(rule.reads());
    }
    for cancellation in &program.environment.cancellations {
        dependencies[cancellation.timer].push(cancellation.helper);
    }

    let mut is_relevant = vec![false; program.relations.len()];
    while let Some(relation) = pending.pop() {
        if !is_relevant[relation] {
            is_relevant[relation] = true;
            pending.extend(&dependencies[relation]);
        }
    }
    is_relevant
}

/// Returns for each relation whether it only has given facts that hold at every step.
fn constant_relations(program: &Program) -> Vec<bool> {
    let mut is_constant: Vec<bool> =
        program.relations.iter().map(|relation| relation.kind == RelationKind::Static).collect();
    for rule in program.rules.iter().chain(&program.observers) {
        is_constant[rule.head.relation] = false;
    }
    for given in program.facts.iter().filter(|given| given.when != When::Always) {
        is_constant[given.fact.relation] = false;
    }
    is_constant
}

/// What the facts of an evaluator stand for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// Each may hold in some step of some run, so a step may have any subset of them.
    AllRuns,
    /// They are the facts of one local step, so negated atoms and aggregates are evaluated exactly.
    OneStep,
}

/// Where a fact holds, or a rule is evaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Site {
    Node(NodeId),
    /// In the global snapshots that observers read. There, the first column is the location.
    Snapshot,
}

/// Where the facts that a rule derives go.
enum Sink<'s> {
    /// Into the tables, where other rules can read them.
    Tables,
    /// Into a list of facts for later steps, each with its destination.
    Outbox(&'s mut Vec<(NodeId, TermFact)>),
}

/// The facts of one relation at one site. No two rows are equal in the current case.
#[derive(Debug, Clone, Default)]
struct Table {
    /// The rows, in the order in which they were derived.
    rows: Vec<TermRow>,
    /// The same rows, for quick lookups.
    row_set: FxHashSet<TermRow>,
    rows_with_unknowns: Vec<TermRow>,
}

impl Table {
    /// Adds a row, unless the oracle says that it is equal to an existing one. Returns whether the
    /// row was added.
    fn insert(&mut self, row: &TermRow, oracle: &mut CaseOracle<'_>) -> Result<bool, SymbolicHalt> {
        if self.row_set.contains(row) {
            return Ok(false);
        }

        // Rows with different terms can only be equal if one of them has an unknown.
        let has_unknowns = oracle.terms.has_unknowns(row);
        let candidates = if has_unknowns { &self.rows } else { &self.rows_with_unknowns };
        for candidate in candidates {
            if oracle.equal_rows(row, candidate)? {
                return Ok(false);
            }
        }

        if has_unknowns {
            self.rows_with_unknowns.push(row.clone());
        }
        self.row_set.insert(row.clone());
        self.rows.push(row.clone());
        Ok(true)
    }
}

/// A table for each site and relation.
struct Tables {
    at_nodes: Vec<Vec<Table>>,
    in_snapshots: Vec<Table>,
}

impl Tables {
    fn new(program: &Program) -> Self {
        let empty = vec![Table::default(); program.relations.len()];
        Tables { at_nodes: vec![empty.clone(); program.nodes.len()], in_snapshots: empty }
    }

    fn get(&self, site: Site, relation: RelationId) -> &Table {
        match site {
            Site::Node(node) => &self.at_nodes[node][relation],
            Site::Snapshot => &self.in_snapshots[relation],
        }
    }

    fn get_mut(&mut self, site: Site, relation: RelationId) -> &mut Table {
        match site {
            Site::Node(node) => &mut self.at_nodes[node][relation],
            Site::Snapshot => &mut self.in_snapshots[relation],
        }
    }
}

/// A naive Datalog evaluator over terms, which asks the oracle whenever it compares two of them.
struct SymbolicEvaluator<'e, 'l> {
    program: &'e Program,
    oracle: &'e mut CaseOracle<'l>,
    mode: Mode,
    /// For each relation, whether it is evaluated at all.
    is_relevant: &'e [bool],
    /// The result of [`constant_relations`].
    is_constant: Vec<bool>,
    tables: Tables,
    /// The number of rows in all tables.
    fact_count: usize,
    /// The terms that arithmetic on unknowns has created.
    computed_terms: FxHashSet<TermId>,
}

impl<'e, 'l> SymbolicEvaluator<'e, 'l> {
    fn new(
        program: &'e Program,
        oracle: &'e mut CaseOracle<'l>,
        is_relevant: &'e [bool],
        mode: Mode,
    ) -> Self {
        SymbolicEvaluator {
            program,
            oracle,
            mode,
            is_relevant,
            is_constant: constant_relations(program),
            tables: Tables::new(program),
            fact_count: 0,
            computed_terms: FxHashSet::default(),
        }
    }

    /// Adds the facts of the instance, whichever step they are for.
    fn add_given_facts(&mut self) -> Result<(), SymbolicHalt> {
        for given in &self.program.facts {
            if self.is_relevant[given.fact.relation] {
                let row = self.oracle.row(&given.fact.values);
                self.insert(Site::Node(given.node), given.fact.relation, row)?;
            }
        }
        Ok(())
    }

    /// Adds the facts of the built-in relation `node`, by which each node knows all nodes.
    fn add_node_facts(&mut self) -> Result<(), SymbolicHalt> {
        let program = self.program;
        for (id, relation) in RelationId::enumerate(&program.relations) {
            if !relation.builtin {
                continue;
            }
            for node in program.node_ids() {
                for &name in &program.nodes {
                    let row = self.oracle.row(&[name]);
                    self.insert(Site::Node(node), id, row)?;
                }
            }
        }
        Ok(())
    }

    /// Computes the fixpoint of the deductive rules at a node, stratum by stratum.
    fn apply_deductive_rules(&mut self, node: NodeId) -> Result<(), SymbolicHalt> {
        let Program { rules, strata, .. } = self.program;
        let last_stratum = strata.iter().copied().max().unwrap_or(0);
        for stratum in 0..=last_stratum {
            loop {
                let count_before = self.fact_count;
                for rule in rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
                    if strata[rule.head.relation] == stratum {
                        self.apply_rule(rule, Site::Node(node), &mut Sink::Tables)?;
                    }
                }
                if self.fact_count == count_before {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns the facts that the rules of one kind derive at a node, with their destinations. They
    /// belong to later steps, so they are not added to the tables.
    fn collect_heads(
        &mut self,
        kind: RuleKind,
        node: NodeId,
    ) -> Result<Vec<(NodeId, TermFact)>, SymbolicHalt> {
        let mut outbox = Vec::new();
        for rule in self.program.rules.iter().filter(|rule| rule.kind == kind) {
            self.apply_rule(rule, Site::Node(node), &mut Sink::Outbox(&mut outbox))?;
        }
        Ok(outbox)
    }

    /// Adds what a rule may derive at a site, if its head is relevant.
    fn apply_rule(
        &mut self,
        rule: &Rule,
        site: Site,
        sink: &mut Sink<'_>,
    ) -> Result<(), SymbolicHalt> {
        if !self.is_relevant[rule.head.relation] {
            return Ok(());
        }

        let bindings = self.match_body(rule, site)?;
        if rule.head.is_aggregated() {
            return self.apply_aggregates(rule, site, &bindings, sink);
        }
        for binding in bindings {
            let Some(row) = self.unaggregated_columns(rule, &binding)? else { continue };
            for destination in self.destinations(rule, site, &binding)? {
                self.emit(sink, destination, rule.head.relation, row.as_slice().into())?;
            }
        }
        Ok(())
    }

    /// Evaluates the columns of the head that are not aggregates. Returns `None` if one has no
    /// value.
    fn unaggregated_columns(
        &mut self,
        rule: &Rule,
        binding: &Binding,
    ) -> Result<Option<Vec<TermId>>, SymbolicHalt> {
        let mut columns = Vec::new();
        for term in &rule.head.terms {
            if let HeadTerm::Expr(expr) = term {
                let Some(value) = self.evaluate(expr, binding)? else { return Ok(None) };
                columns.push(value);
            }
        }
        Ok(Some(columns))
    }

    /// Returns the sites that get the head of a rule. There is none if the addressee is not a node.
    fn destinations(
        &mut self,
        rule: &Rule,
        site: Site,
        binding: &Binding,
    ) -> Result<Vec<Site>, SymbolicHalt> {
        match &rule.head.destination {
            Destination::Here => Ok(vec![site]),
            Destination::Everywhere => Ok(self.program.node_ids().map(Site::Node).collect()),
            Destination::At(expr) => {
                debug_assert!(rule.kind == RuleKind::Async);
                let Some(addressee) = self.evaluate(expr, binding)? else { return Ok(Vec::new()) };
                let node = self.oracle.find_node(self.program, addressee)?;
                Ok(node.into_iter().map(Site::Node).collect())
            }
        }
    }

    fn emit(
        &mut self,
        sink: &mut Sink<'_>,
        site: Site,
        relation: RelationId,
        row: TermRow,
    ) -> Result<(), SymbolicHalt> {
        match (sink, site) {
            (Sink::Outbox(outbox), Site::Node(node)) => {
                outbox.push((node, TermFact { relation, row }))
            }
            _ => self.insert(site, relation, row)?,
        }
        Ok(())
    }

    fn insert(
        &mut self,
        site: Site,
        relation: RelationId,
        row: TermRow,
    ) -> Result<(), SymbolicHalt> {
        let is_new = self.tables.get_mut(site, relation).insert(&row, self.oracle)?;
        if !is_new {
            return Ok(());
        }
        self.fact_count += 1;
        if self.fact_count > MAX_FACTS.min(self.oracle.budget().max_facts) {
            return Err(SymbolicHalt::Stopped(Bound::Facts));
        }

        // Observers may see any fact of a node.
        if let Site::Node(node) = site
            && !self.program.observers.is_empty()
        {
            let location = self.oracle.term(self.program.node_value(node));
            let located_row = std::iter::once(location).chain(row).collect();
            self.insert(Site::Snapshot, relation, located_row)?;
        }
        Ok(())
    }
}
