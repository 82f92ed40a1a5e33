//! Guesses from the form of the rules which claims a proof of confluence may need. Each still has
//! to be proved.

use crate::axioms::contains_operator;
use crate::claims::Prover;
use crate::claims::confluence::ConfluenceClaim::{self, *};
use crate::claims::confluence::{Direction, Machine, TableClaim};
use crate::guess::samples::RefutedClaims;
use crate::translate::rules::{
    ArrivalKind, NormalClause, PredicateId, PredicateKind, TimeDomain, predicate_of, with_location,
};
use crate::translate::views::{Views, is_view, local_cone};
use dedalus::graph::reachable;
use dedalus::program::RuleKind;
use itertools::{Itertools as _, iproduct};
use smt::terms::Sort;
use std::cmp::Ordering;
use std::collections::BTreeSet;

impl Prover<'_> {
    /// Whether a claim, which may come from a certificate, has a meaning in this program.
    pub(crate) fn is_well_formed(&self, claim: &ConfluenceClaim) -> bool {
        let declaration = |predicate: &PredicateId| self.rules.predicates.get(predicate.index());
        let local = |predicate| declaration(predicate).filter(|it| it.time == TimeDomain::Local);
        match claim {
            Late(predicate) | Ultimate(predicate) => declaration(predicate).is_some(),
            Ever(predicate) => local(predicate).is_some(),
            Best(predicate, _) => {
                local(predicate).is_some_and(|it| matches!(it.sorts[..], [_, .., Sort::Int]))
            }
            SameSends(message) => {
                local(message).is_some_and(|it| it.arrival == Some(ArrivalKind::Message))
            }
            SentOnce(message) => local(message)
                .is_some_and(|it| it.arrival == Some(ArrivalKind::Message) && !it.is_part),
            Unique(predicate, width) => local(predicate).is_some_and(|it| *width < it.sorts.len()),
            Sequence(machine) => self.machines().contains(machine),
            Table(table) => self.table_claims().contains(table),
        }
    }

    /// Returns the derived predicates behind the outputs on which runs may differ, upstream first.
    pub(crate) fn varying_predicates(&self) -> Vec<PredicateId> {
        let roots = self.output_predicates().into_iter().chain(self.choices());
        let cone = self.global_cone(roots).into_iter().filter(|&predicate| {
            let declaration = &self.rules.predicates[predicate];
            declaration.time == TimeDomain::Local
                && declaration.kind == PredicateKind::Derived
                && !self.structure.is_deterministic[predicate]
        });
        cone.sorted_by_key(|&predicate| self.structure.component[predicate]).collect()
    }

    /// Returns the claims that some messages, and all that lead to them, are sent only once. Each
    /// may need those before it, as when a node forwards what it receives.
    pub(crate) fn single_send_claims(
        &self,
        messages: &BTreeSet<PredicateId>,
    ) -> Vec<ConfluenceClaim> {
        let cone = self.global_cone(messages.iter().copied()).into_iter();
        let upstream_first = cone.sorted_by_key(|&predicate| self.structure.component[predicate]);
        upstream_first.map(SentOnce).filter(|claim| self.is_well_formed(claim)).collect()
    }

    pub(crate) fn choices(&self) -> Vec<PredicateId> {
        self.task.program.choices.iter().copied().map(predicate_of).collect()
    }

    /// Returns the claims about two runs that may serve as hypotheses.
    pub(crate) fn hypotheses(&self) -> Vec<ConfluenceClaim> {
        let mut tracked = self.varying_predicates();
        tracked.retain(|&predicate| {
            let is_unfolded = is_view(&self.rules, predicate, Views::All)
                && !self.structure.is_recursive[predicate];
            (self.choices().contains(&predicate) || !is_unfolded)
                && !self.optional_inputs().contains(&predicate)
        });

        let mut advancing = self.table_claims();
        advancing.retain(|table| {
            table.progress.is_some() && self.proofs_of(&[Table(table.clone())]).is_some()
        });

        // Without a sequence number, state that handles messages depends on their order.
        let machines = self.machines().into_iter().filter(|Machine { predicates, .. }| {
            advancing.iter().any(|claim| predicates.contains(&claim.table))
                || !predicates.iter().any(|&member| self.reads_messages(member))
        });
        let mut claims = Vec::from_iter(machines.map(Sequence));
        claims.extend(tracked.iter().copied().map(Ever));
        for table in advancing {
            let Some(Best(improving, direction)) = self.best_claim(&table) else { continue };
            if !self.reads_messages(improving) {
                continue;
            }

            let value_class =
                |predicate: PredicateId| self.rules.predicates[predicate].classes[1..].last();
            let carriers = tracked.iter().filter(|&&predicate| {
                let is_message = self.rules.predicates[predicate].is_message_or_timer();
                (is_message || predicate == improving)
                    && value_class(predicate) == value_class(improving)
            });
            claims.extend(carriers.map(|&predicate| Best(predicate, direction)));
        }
        claims
    }

    /// Whether simulated runs suggest that a claim is false. The first call simulates them.
    pub(crate) fn simulation_refutes(&mut self, claim: &ConfluenceClaim) -> bool {
        if self.refuted_by_simulation.is_none() && self.limits.simulates {
            let refuted = RefutedClaims::simulate(self.task.program, &self.rules, self.budget);
            self.spend(refuted.work);
            self.refuted_by_simulation = Some(refuted);
        }

        let Some(refuted) = &self.refuted_by_simulation else { return false };
        match claim {
            Ever(_) | Sequence(_) => {
                claim.predicates().iter().any(|read| refuted.ever.contains(read))
            }
            Unique(predicate, width) => refuted.unique.contains(&(*predicate, *width)),
            Table(TableClaim { table, progress: Some((column, direction)), .. }) => {
                let order =
                    if *direction == Direction::Up { Ordering::Greater } else { Ordering::Less };
                refuted.progress.contains(&(*table, *column, order))
            }
            _ => false,
        }
    }

    /// Returns the claims about one run: those about tables, and that the first columns of a fact
    /// which a machine or an aggregate may consume determine the others.
    pub(crate) fn key_claims(&self) -> Vec<ConfluenceClaim> {
        let mut claims = Vec::from_iter(self.table_claims().into_iter().map(Table));
        let state = self.machines().into_iter().flat_map(|machine| machine.predicates);
        let mut consumed = BTreeSet::from_iter(
            state.flat_map(|member| &self.local_sources(member) - &[member].into()),
        );
        for aggregate in self.global_cone(self.output_predicates()) {
            // If its result feeds back into its members, nothing upstream says how many there are.
            let component = |predicate: PredicateId| self.structure.component[predicate];
            let sources = self.sources(self.rules.predicates[aggregate].members());
            consumed.extend(sources.into_iter().filter(|&source| {
                self.rules.predicates[source].arrival.is_some()
                    && component(source) == component(aggregate)
            }));
        }

        for predicate in consumed.into_iter().filter(|&source| self.is_received(source)) {
            claims.extend(
                (1..self.rules.predicates[predicate].sorts.len())
                    .map(|width| Unique(predicate, width)),
            );
        }
        claims
    }

    /// Returns, for each mutable table behind the outputs, that its key holds, and that any one of
    /// its other ordered columns makes progress.
    pub(crate) fn table_claims(&self) -> Vec<TableClaim> {
        let mut claims = Vec::new();
        for (table, key) in self.mutable_tables() {
            let sorts = &self.rules.predicates[table].sorts;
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
        for table in self.global_cone(self.output_predicates()) {
            if !self.structure.is_carried[table] {
                continue;
            }

            let declared =
                self.task.program.keys.iter().filter(|key| predicate_of(key.relation) == table);
            let mut keys = Vec::from_iter(declared.map(|key| with_location(&key.columns)));
            let mut values =
                self.rules.clauses_of(table).filter_map(|clause| clause.head.arguments.last());
            if keys.is_empty() && values.any(contains_operator) {
                keys.push((0..self.rules.predicates[table].sorts.len() - 1).collect());
            }
            tables.extend(keys.into_iter().filter(|key| !key.is_empty()).map(|key| (table, key)));
        }
        tables
    }

    /// Groups the state that depends on itself by what reads what. A buffer fills in the order in
    /// which messages arrive, so it is kept apart from the state that consumes it.
    pub(super) fn machines(&self) -> Vec<Machine> {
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
            let is_driven = sources.any(|source| self.optional_inputs().contains(&source));
            let widest = if is_driven { 1 } else { self.shared_key_width(&predicates) };
            for key_width in [widest, 1].into_iter().dedup() {
                machines.push(Machine { predicates: predicates.clone(), key_width, is_driven });
            }
        }
        machines
    }

    fn steers_itself(&self, predicate: PredicateId) -> bool {
        let stores =
            self.rules.clauses_of(predicate).filter(|clause| clause.kind == RuleKind::Inductive);
        let reads = stores.flat_map(NormalClause::body_predicates).collect();
        local_cone(&self.rules, &reads, &BTreeSet::new()).contains(&predicate)
    }

    /// Whether some state is overwritten, or picks its next item by an aggregate. Inclusion is the
    /// better order for anything else.
    fn is_sequential(&self, state: &BTreeSet<PredicateId>) -> bool {
        let is_aggregate = |view: PredicateId| self.rules.predicates[view].members().is_some();
        let picks =
            |&view: &PredicateId| is_aggregate(view) && !self.sources([view]).is_disjoint(state);
        state.iter().any(|&member| !self.structure.grows[member])
            || self.views_behind(state.clone()).iter().any(picks)
    }

    /// Returns the number of leading columns that have the same class in all of some predicates,
    /// and belong to each declared key among them.
    fn shared_key_width(&self, predicates: &BTreeSet<PredicateId>) -> usize {
        let keys = self
            .task
            .program
            .keys
            .iter()
            .filter(|key| predicates.contains(&predicate_of(key.relation)));
        let is_shared = |&column: &usize| {
            let mut classes =
                predicates.iter().map(|&member| self.rules.predicates[member].classes.get(column));
            matches!(classes.all_equal_value(), Ok(Some(_)))
                && keys.clone().all(|key| key.columns.contains(&(column - 1)))
        };
        1 + (1..).take_while(is_shared).count()
    }

    /// Returns what the rules of a predicate read at its own node, with views unfolded.
    fn local_sources(&self, predicate: PredicateId) -> BTreeSet<PredicateId> {
        let local =
            self.rules.clauses_of(predicate).filter(|clause| clause.kind != RuleKind::Async);
        self.sources(local.flat_map(NormalClause::body_predicates))
    }

    /// Whether a predicate takes in messages that are gone after the step in which they arrive.
    pub(crate) fn reads_messages(&self, predicate: PredicateId) -> bool {
        self.local_sources(predicate).into_iter().any(|source| {
            self.rules.predicates[source].arrival == Some(ArrivalKind::Message)
                && (source == predicate || !self.rules.has_state(source))
        })
    }

    /// Returns the offers of the `may` rules.
    pub(crate) fn optional_inputs(&self) -> Vec<PredicateId> {
        self.task.program.may_rules().map(|rule| predicate_of(rule.offer)).collect()
    }
}
