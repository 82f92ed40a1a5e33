//! Divides confluence into claims about single predicates, and says how they follow from each
//! other.
//!
//! [Catch-up](crate::rules::catch_up) proves what two runs ever derive, and
//! [commuting updates](crate::rules::commutativity) prove how a fold of messages ends.
//! [`arguments`] passes their results to each other, and on to the outputs. [`crate::guess`] says
//! which claims to make.
//!
//! # Example
//!
//! ```text
//! bid(#P, X)@async :- offer(#_, P, X);
//! seen(X) :- bid(X);  keep seen;
//! best(max<X>) :- seen(X);
//! ```
//!
//! Catch-up gives `Ever` for `bid` and `seen`. For `best`, `Ever` is false, since `best(1)` holds
//! only if 1 arrives before 2. But `seen` grows and is finite, which gives `Late` for it, and hence
//! `Late` and `Ultimate` for `best`.

pub(crate) mod arguments;

use crate::axioms::contains_operator;
use crate::claims::ConfluenceClaim::{self, *};
use crate::claims::{Direction, Machine, TableClaim};
use crate::context::Context;
use crate::translate::{
    ClausalProgram, NormalClause, PredicateId, PredicateSet, PredicateStructure, predicate_of,
    with_location,
};
use dedalus::graph::reachable;
use itertools::{Itertools as _, iproduct};
use smt::terms::Sort;
use std::collections::BTreeSet;

/// Tells from the form of the rules how facts get from messages to the outputs, and so which
/// claims about two runs have a meaning.
pub(crate) struct Dataflow<'c> {
    pub context: &'c Context<'c>,
    rules: &'c ClausalProgram,
    structure: &'c PredicateStructure,
}

impl<'c> Dataflow<'c> {
    pub(crate) fn of(context: &'c Context<'c>) -> Self {
        Dataflow { context, rules: &context.rules, structure: &context.structure }
    }

    /// Whether a claim, which may come from a certificate, has a meaning in this program.
    pub(crate) fn is_well_formed(&self, claim: &ConfluenceClaim) -> bool {
        let declaration = |predicate: &PredicateId| self.rules.predicates.get(predicate.index());
        let local = |predicate| declaration(predicate).filter(|it| it.is_local());
        match claim {
            Late(predicate) | Ultimate(predicate) => declaration(predicate).is_some(),
            Ever(predicate) => local(predicate).is_some(),
            Best(predicate, _) => {
                local(predicate).is_some_and(|it| matches!(it.sorts[..], [_, .., Sort::Int]))
            }
            SameSends(message) => local(message).is_some_and(|it| it.is_message()),
            SentOnce(message) => local(message).is_some_and(|it| it.is_message() && !it.is_part),
            Unique(predicate, width) => local(predicate).is_some_and(|it| *width < it.sorts.len()),
            Sequence(machine) => self.machines().contains(machine),
            Table(table) => self.table_claims().contains(table),
        }
    }

    /// Returns the derived predicates behind the outputs on which runs may differ, upstream first.
    pub(crate) fn varying_predicates(&self) -> Vec<PredicateId> {
        let roots = self.context.output_predicates().into_iter().chain(self.context.choices());
        let cone = self.rules.global_cone(roots).into_iter().filter(|&predicate| {
            let declaration = &self.rules[predicate];
            declaration.is_local()
                && declaration.is_derived()
                && !self.structure.is_deterministic[predicate]
        });
        cone.sorted_by_key(|&predicate| self.structure.component[predicate]).collect()
    }

    /// Returns, for each mutable table behind the outputs, that its key holds, and that any one of
    /// its other ordered columns makes progress.
    pub(crate) fn table_claims(&self) -> Vec<TableClaim> {
        let mut claims = Vec::new();
        for (table, key) in self.mutable_tables() {
            let sorts = &self.rules[table].sorts;
            let ordered = (0..sorts.len())
                .filter(|column| !key.contains(column) && sorts[*column] == Sort::Int);
            let progress = iproduct!(ordered, [Direction::Up, Direction::Down]).map(Some);
            claims.extend([None].into_iter().chain(progress).map(|progress| TableClaim {
                table,
                key: key.clone(),
                progress,
            }));
        }
        claims
    }

    /// Returns the mutable predicates behind the outputs with their keys. One without a declared
    /// key counts if it looks like a counter.
    fn mutable_tables(&self) -> Vec<(PredicateId, Vec<usize>)> {
        let mut tables = Vec::new();
        for table in self.rules.global_cone(self.context.output_predicates()) {
            if !self.structure.is_carried[table] {
                continue;
            }

            let declared =
                self.context.program.keys.iter().filter(|key| predicate_of(key.relation) == table);
            let mut keys = Vec::from_iter(declared.map(|key| with_location(&key.columns)));
            let mut values =
                self.rules.clauses_of(table).filter_map(|clause| clause.head.arguments.last());
            if keys.is_empty() && values.any(contains_operator) {
                keys.push((0..self.rules[table].sorts.len() - 1).collect());
            }
            tables.extend(keys.into_iter().filter(|key| !key.is_empty()).map(|key| (table, key)));
        }
        tables
    }

    /// Groups the state that depends on itself by what reads what. A buffer fills in the order in
    /// which messages arrive, so it is kept apart from the state that consumes it.
    pub(crate) fn machines(&self) -> Vec<Machine> {
        let mut state = self.varying_predicates();
        state.retain(|&predicate| self.steers_itself(predicate));
        let are_linked = |left: PredicateId, right: PredicateId| {
            self.reads_messages(left) == self.reads_messages(right)
                && (self.local_sources(left).contains(&right)
                    || self.local_sources(right).contains(&left))
        };
        let neighbors =
            |member| state.iter().copied().filter(move |&other| are_linked(member, other));
        let groups = state.iter().map(|&root| reachable([root], neighbors)).unique();

        let mut machines = Vec::new();
        for predicates in groups.filter(|group| self.is_sequential(group)) {
            let mut sources = predicates.iter().flat_map(|&member| self.local_sources(member));
            let is_driven = sources.any(|source| self.context.optional_inputs().contains(&source));
            let widest = if is_driven { 1 } else { self.shared_key_width(&predicates) };
            for key_width in [widest, 1].into_iter().dedup() {
                machines.push(Machine { predicates: predicates.clone(), key_width, is_driven });
            }
        }
        machines
    }

    fn steers_itself(&self, predicate: PredicateId) -> bool {
        let stores = self.rules.clauses_of(predicate).filter(|clause| clause.is_inductive());
        let reads = stores.flat_map(NormalClause::body_predicates);
        self.rules.local_cone(reads, &BTreeSet::new()).contains(&predicate)
    }

    /// Whether some state is overwritten, or picks its next item by an aggregate. Inclusion is the
    /// better order for anything else.
    fn is_sequential(&self, state: &PredicateSet) -> bool {
        let is_aggregate = |view: PredicateId| self.rules[view].members().is_some();
        let picks =
            |&view: &PredicateId| is_aggregate(view) && !self.sources([view]).is_disjoint(state);
        state.iter().any(|&member| !self.structure.grows[member])
            || self.views_behind(state.clone()).iter().any(picks)
    }

    /// Returns the number of leading columns that have the same class in all of some predicates,
    /// and belong to each declared key among them.
    fn shared_key_width(&self, predicates: &PredicateSet) -> usize {
        let keys = self
            .context
            .program
            .keys
            .iter()
            .filter(|key| predicates.contains(&predicate_of(key.relation)));
        let is_shared = |&column: &usize| {
            let mut classes =
                predicates.iter().map(|&member| self.rules[member].classes.get(column));
            matches!(classes.all_equal_value(), Ok(Some(_)))
                && keys.clone().all(|key| key.columns.contains(&(column - 1)))
        };
        1 + (1..).take_while(is_shared).count()
    }

    /// Returns what the rules of a predicate read at its own node, with views unfolded.
    pub(crate) fn local_sources(&self, predicate: PredicateId) -> PredicateSet {
        let local = self.rules.clauses_of(predicate).filter(|clause| !clause.is_async());
        self.sources(local.flat_map(NormalClause::body_predicates))
    }

    /// Whether a predicate takes in messages that are gone after the step in which they arrive.
    pub(crate) fn reads_messages(&self, predicate: PredicateId) -> bool {
        self.local_sources(predicate).into_iter().any(|source| {
            self.rules[source].is_message()
                && (source == predicate || !self.rules.has_state(source))
        })
    }

    /// Whether the facts of a predicate arrive, or are stored as something does.
    pub(crate) fn is_received(&self, predicate: PredicateId) -> bool {
        self.rules[predicate].is_message_or_timer() || self.reads_messages(predicate)
    }

    /// Returns `roots` and the views through which their rules read.
    pub(crate) fn views_behind(
        &self,
        roots: impl IntoIterator<Item = PredicateId>,
    ) -> PredicateSet {
        reachable(roots, |reader| {
            let reads = self.structure.reads(reader).iter().copied();
            reads.filter(|&read| self.rules.is_view(read))
        })
    }

    /// Returns the predicates that change and are no views, from which a step computes `roots`.
    pub(crate) fn sources(&self, roots: impl IntoIterator<Item = PredicateId>) -> PredicateSet {
        let is_view = |predicate: &PredicateId| self.rules.is_view(*predicate);
        let (views, mut sources): (BTreeSet<_>, BTreeSet<_>) = roots.into_iter().partition(is_view);
        sources.extend(
            self.views_behind(views).into_iter().flat_map(|view| self.structure.reads(view)),
        );
        sources.retain(|source| !is_view(source) && !self.rules[*source].is_static());
        sources
    }
}
