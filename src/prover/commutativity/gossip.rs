//! Convergence of replicas that keep exchanging their state, as in a *state-based CRDT* (Shapiro et
//! al. 2011, §2, <https://doi.org/10.1007/978-3-642-24550-3_29>).
//!
//! Local operations and faults may do anything, because the [lemma](super::lemma) is applied to the
//! *late* steps only, which come after all of these. It shows that all nodes become *quiescent*:
//! they reach a state that *absorbs* whatever arrives afterwards, which means that it has no
//! lasting effect. That includes what is in flight, and what is sure to be sent from then on, since
//! no late message is lost. The obligation *meet* says that the goal holds in such a state.
//!
//! A predicate is *steady* if it has the facts of the idle step in all steps of a quiescent node,
//! no matter what arrives.
//!
//! # Example
//!
//! ```dedalus
//! nodes r[2];  converge item among r;  keep item;
//! put(#r1, x)@1;  put(#r2, y)@1;
//! item(X)@next :- put(X);
//! add(#R, X)@async :- item(X), r(R);
//! item(X)@next :- add(X);
//! ```
//!
//! Suppose that r1 has `item(x)` in a quiescent state. Since `item` is steady, r1 is sure to send
//! `add(x)` to r2. This message must not change anything, so r2 already has `item(x)`.

use super::counted::Repetitions;
use super::slices::{Views, basis_of, empty_without_other_arrivals};
use super::{Attempt, LocalEcho, Side, Unproved};
use crate::induction::Obligation;
use crate::induction::encoding::{
    EncodedFacts, StepEncoding, anywhere, equal, guarded, insert_copy, parameters, truth,
};
use crate::induction::system::Version;
use crate::smt::terms::SmtTerm;
use crate::translate::rules::{
    AggregateKind, ArrivalKind, ClauseAtom, ClauseLiteral, NormalClause, PredicateKind,
};
use dedalus::plant_bug;
use dedalus::program::cube::Aspect;
use dedalus::program::{Feature, RuleKind};
use std::collections::BTreeSet;

impl Attempt<'_, '_, '_> {
    /// Requires all obligations of this argument, and returns it in words.
    pub(super) fn prove_by_gossip(&mut self) -> Result<String, Unproved> {
        self.require_finite()?;
        self.require_idle()?;
        self.require_echo(LocalEcho::None)?;
        let updates_commute = self.require_commuting(LocalEcho::None, Repetitions::MayDiffer)?;
        self.finish_lemma(LocalEcho::None)?;
        self.require_meet()?;

        let cause =
            if self.plan.updates.is_empty() { "the messages end" } else { &updates_commute };
        Ok(format!(
            "{cause}, so the system becomes quiescent, \
             and the property holds in every quiescent state"
        ))
    }

    /// Requires that the goal holds in every quiescent state.
    fn require_meet(&mut self) -> Result<(), Unproved> {
        let (query, facts) = self.quiescent_query();

        // The solver cannot see that two sums or joins are equal, so it has to be told.
        let opaque =
            &self.plan.observed - &self.uniform_basis(&self.plan.observed, &BTreeSet::new());
        let agreed = self.prove_views_equal(&opaque, &query, &facts);
        let disagreement = self.induction.counterexample.take();

        let title = "the property holds once no message changes anything";
        let result = self.require_goal("meet", title, query, &facts, &agreed);
        // If replicas may disagree on such a view, that explains a failure better.
        if agreed != opaque && disagreement.is_some() {
            self.induction.counterexample = disagreement;
        }
        result
    }

    fn uniform_basis(&self, wanted: &BTreeSet<usize>, known: &BTreeSet<usize>) -> BTreeSet<usize> {
        basis_of(&self.system.encoding, wanted, known, Views::Uniform)
    }

    /// Returns those `views` on which all replicas agree in `facts`, because they agree on what the
    /// views are computed from.
    fn prove_views_equal(
        &mut self,
        views: &BTreeSet<usize>,
        query: &Obligation,
        facts: &EncodedFacts,
    ) -> BTreeSet<usize> {
        // Replicas may have reached the same join from different parts, so the joins are tried too.
        let mut candidates = Vec::from_iter(self.uniform_basis(views, &BTreeSet::new()));
        candidates.extend(self.plan.cone.iter().filter(|&&predicate| {
            let predicate = &self.rules.predicates[predicate];
            predicate.is_located
                && matches!(predicate.kind, PredicateKind::Aggregate(AggregateKind::Join(_), _))
        }));

        let mut agreed = BTreeSet::new();
        for predicate in candidates {
            if self.follow_from(views, &agreed) {
                break;
            }
            if self.require_replicas_agree(predicate, query.clone(), facts.clone()).is_ok() {
                agreed.insert(predicate);
            }
        }
        views.iter().copied().filter(|&view| self.follow_from(&[view].into(), &agreed)).collect()
    }

    /// Whether replicas that have the same facts of `agreed` also have the same facts of `views`.
    fn follow_from(&self, views: &BTreeSet<usize>, agreed: &BTreeSet<usize>) -> bool {
        self.uniform_basis(views, agreed).is_subset(agreed)
    }

    fn require_replicas_agree(
        &mut self,
        predicate: usize,
        mut query: Obligation,
        mut facts: EncodedFacts,
    ) -> Result<(), Unproved> {
        self.assume_two_replicas(&mut query);
        self.pad_with_zeros(&mut query.encoding, &mut facts, predicate);
        let title = "replicas that learn nothing more from each other are equal";
        self.require_like_peer("meet", title, query, &facts, &facts, &[predicate].into())
    }

    /// If a predicate has the members of a sum, gives each of its groups the zeros that any node
    /// has in that group. This changes no sum, and nothing else reads these members.
    ///
    /// Replicas often start their own entry at 0, and send it only once it changes. One may then
    /// have {a: 0, b: 2} and the other just {b: 2}, which are equal only after padding.
    fn pad_with_zeros(
        &self,
        encoding: &mut StepEncoding,
        facts: &mut EncodedFacts,
        members: usize,
    ) {
        let sums_them = PredicateKind::Aggregate(AggregateKind::Sum, members);
        let Some(sum) = self.rules.predicates.iter().find(|sum| sum.kind == sums_them) else {
            return;
        };
        // A member starts with the key of its group, which the summand follows.
        let key_width = sum.sorts.len() - 1;
        let row = encoding.row(members);
        let any_row = self.rules.generic_atom(members, "Y.").arguments;
        let is_member = |row: &[SmtTerm]| encoding.holds_in(facts, members, row);

        let is_member_anywhere = is_member(&encoding.row_at(members, &any_row[0]));
        let is_zero = equal(&row[key_width], &SmtTerm::integer(0));
        // An empty group has no sum at all, so it must stay empty.
        let has_group = is_member(&[&row[..key_width], &any_row[key_width..]].concat());
        plant_bug!(self.omitted, "has group", has_group = encoding.is_node(&row[0]));

        let bodies = [vec![is_member(&row)], vec![is_member_anywhere, is_zero, has_group]];
        insert_copy(facts, members, encoding.union(members, &row, bodies));
    }

    /// Returns a query about a quiescent state, and the facts that the nodes have from then on.
    fn quiescent_query(&mut self) -> (Obligation, EncodedFacts) {
        let steady = self.prove_steady();
        let mut absorbed_forever = BTreeSet::new();
        for &update in &self.plan.updates {
            if self.probe(|attempt| attempt.require_stays_absorbed(update)) {
                absorbed_forever.insert(update);
            }
        }

        // The state is late, and no idle step changes it.
        let mut query = Obligation { shown: Vec::new(), ..self.any_step_query() };
        let state = self.slice_of(&self.system.kept(Version::Before));
        let everywhere = query.encoding.guard_at(&anywhere(self.rules));
        let idle = query.encoding.idle_step(&everywhere, &state, &self.plan.cone);
        self.assume_late(&mut query);
        self.assume_equal(&mut query, &everywhere, &state, &idle.carried);

        // Nor is it changed by an update that is sure to arrive, or a past one that stays absorbed.
        for (predicate, arriving) in self.sure_arrivals(&mut query.encoding, &steady, &idle.facts) {
            let encoding = &mut query.encoding;
            let row = encoding.row(predicate);
            let will_arrive = encoding.has(Some(&arriving), &row);
            let stays_absorbed = if absorbed_forever.contains(&predicate) {
                let stamped = self.system.stamped_row(predicate, "X");
                encoding.has(self.system.past.get(&predicate), &stamped)
            } else {
                truth(false)
            };
            let absorbed =
                encoding.union(predicate, &row, [vec![will_arrive], vec![stays_absorbed]]);
            if let Some(absorbed) = absorbed
                && self.plan.updates.contains(&predicate)
            {
                self.assume_absorbs_each(&mut query, &state, predicate, absorbed);
            }
        }
        (query, idle.facts)
    }

    /// Assumes N(F(state, a)) = state for each fact a in `updates`, which is a copy of `predicate`.
    /// In words, receiving a and then taking the plan's idle steps leads back to `state`.
    fn assume_absorbs_each(
        &self,
        query: &mut Obligation,
        state: &EncodedFacts,
        predicate: usize,
        updates: usize,
    ) {
        // With `updates` as the guard, each update gets a step of its own, at its addressee.
        let mut row = vec![anywhere(self.rules)];
        row.extend(parameters(&self.rules.predicates[predicate].sorts[1..]));
        let guard = ClauseAtom { predicate: updates, arguments: row.clone() };
        let clause = guarded(&guard, (row, Vec::new()));
        let only_update = query.encoding.define(predicate, PredicateKind::Derived, [clause]);
        let mut batch = EncodedFacts::new();
        insert_copy(&mut batch, predicate, only_update);

        let after = self.apply_at(query, &guard, state, &batch);
        let settled = self.settle_at(query, &guard, &after);
        self.assume_equal(query, &guard, state, &settled);
    }

    /// Requires that a node absorbs a message from its arrival on, even in steps that are not late.
    /// It then ends up absorbing all that was ever sent to it, which is what a replica relies on if
    /// it sends each change only once.
    fn require_stays_absorbed(&mut self, predicate: usize) -> Result<(), Unproved> {
        let may_be_lost = self.program.has(Feature::Omissions);
        plant_bug!(self.omitted, "reliable", may_be_lost = false);
        if may_be_lost || self.rules.predicates[predicate].arrival != Some(ArrivalKind::Message) {
            return Err(Unproved);
        }
        let mut query = self.real_step_query();
        let update = self.add_any_update(&mut query, predicate, "update");

        // The base case: the update arrives in this step.
        let mut base_case = query.clone();
        let arrives = base_case.encoding.has(self.system.batch.get(&predicate), &update.row);
        base_case.encoding.given.push(arrives);
        self.require_absorbed_after_step(base_case, predicate, &update.batch)?;

        // The inductive case: the state before the step absorbs it.
        let before = self.system.kept(Version::Before);
        let updated = self.apply(&mut query, &before, &update.batch);
        self.assume_similar(&mut query, &updated, &before);
        self.require_absorbed_after_step(query, predicate, &update.batch)
    }

    fn require_absorbed_after_step(
        &mut self,
        mut query: Obligation,
        predicate: usize,
        update: &EncodedFacts,
    ) -> Result<(), Unproved> {
        let after = self.system.step.carried.clone();
        let updated = self.apply(&mut query, &after, update);
        let title = format!("no step undoes the effect of {}", self.names([predicate]));
        // This is only probed, so nobody sees the labels.
        let sides = [Side { label: "", state: after }, Side { label: "", state: updated }];
        self.require_similar("absorbed", &title, query, sides)
    }

    /// Returns the *brief* predicates, which are empty in late steps, and those that decide what is
    /// sent and are provably steady.
    fn prove_steady(&mut self) -> BTreeSet<usize> {
        let mut steady = self.plan.brief.clone();
        for predicate in self.sending_conditions() {
            if self.probe_steady(predicate) {
                steady.insert(predicate);
            }
        }
        steady
    }

    fn probe_steady(&mut self, predicate: usize) -> bool {
        plant_bug!(self.omitted, "steady", return true);
        let encoding = &self.system.encoding;
        let basis = basis_of(encoding, &[predicate].into(), &BTreeSet::new(), Views::All);
        self.probe(|attempt| attempt.require_view(&basis))
    }

    /// Returns the predicates that decide what late steps send or offer, apart from *triggers*,
    /// which have facts only if something arrives.
    fn sending_conditions(&self) -> BTreeSet<usize> {
        let cone = &self.plan.cone;
        let triggers = empty_without_other_arrivals(self.rules, &BTreeSet::new());

        let mut read = BTreeSet::new();
        for clause in &self.rules.clauses {
            let head = clause.head.predicate;
            let may_lead_to_sending = clause.kind == RuleKind::Async || triggers.contains(&head);
            let may_fire_late = !clause.needs_any(&self.plan.brief);
            if cone.contains(&head) && may_lead_to_sending && may_fire_late {
                let atoms = clause.body.iter().filter_map(ClauseLiteral::atom);
                read.extend(atoms.map(|atom| atom.predicate));
            }
        }
        read.extend(cone.iter().filter_map(|&predicate| self.rules.predicates[predicate].enabled));

        read.retain(|predicate| cone.contains(predicate) && !triggers.contains(predicate));
        read
    }

    /// Returns facts that are sure to arrive at some time after the nodes have become quiescent.
    /// They are defined by mutual recursion with the unsteady facts that are sure to hold in some
    /// step: a timer that is set will fire, which will send a request, which will get a reply.
    fn sure_arrivals(
        &self,
        encoding: &mut StepEncoding,
        steady: &BTreeSet<usize>,
        idle_facts: &EncodedFacts,
    ) -> EncodedFacts {
        let cone = || self.plan.cone.iter().copied();
        let unsteady = cone().filter(|&predicate| self.is_unsteady(predicate, steady));
        let will_hold = declare_copies(encoding, unsteady);
        let deliverable = cone().filter(|&predicate| self.is_eventually_delivered(predicate));
        let will_arrive = declare_copies(encoding, deliverable);
        let mut steady_facts = idle_facts.clone();
        steady_facts.retain(|predicate, _| steady.contains(predicate));

        // What is in flight or steadily enabled will arrive, and what arrives will hold.
        let flying = self.system.state(Aspect::Flying, Version::Before);
        for (&predicate, &arriving) in &will_arrive {
            let row = encoding.row(predicate);
            let is_pending = match self.rules.predicates[predicate].enabled {
                Some(enabled) => encoding.has(steady_facts.get(&enabled), &row),
                None => {
                    encoding.has(flying.get(&predicate), &self.system.stamped_row(predicate, "X"))
                }
            };
            encoding.add_clause(arriving, (row.clone(), vec![is_pending]));
            if let Some(&holding) = will_hold.get(&predicate) {
                let arrives = encoding.has(Some(&arriving), &row);
                encoding.add_clause(holding, (row, vec![arrives]));
            }
        }

        // The head of a rule that is sure to fire will arrive or hold.
        let mut facts = steady_facts;
        facts.extend(&will_hold);
        for clause in self.rules.clauses.iter().filter(|clause| clause.step.is_none()) {
            let head = clause.head.predicate;
            let is_offer = self.rules.predicates[head].arrival == Some(ArrivalKind::Offer);
            if is_offer || !self.has_single_trigger(clause, steady) {
                continue;
            }
            let effects = if clause.kind == RuleKind::Async { &will_arrive } else { &will_hold };
            if let Some(&copy) = effects.get(&head) {
                let (row, mut body) = encoding.instantiate(clause, &anywhere(self.rules), &facts);
                body.push(encoding.is_node(&row[0]));
                encoding.add_clause(copy, (row, body));
            }
        }
        will_arrive
    }

    fn is_unsteady(&self, predicate: usize, steady: &BTreeSet<usize>) -> bool {
        !self.system.encoding.is_static(predicate) && !steady.contains(&predicate)
    }

    /// Whether all literals of a clause are steady, except for at most one positive atom. The
    /// clause is then sure to fire if its steady literals are true and that atom holds at some
    /// time, whereas two unsteady atoms might never hold in the same step.
    fn has_single_trigger(&self, clause: &NormalClause, steady: &BTreeSet<usize>) -> bool {
        plant_bug!(self.omitted, "one event", return true);
        let is_unsteady = |literal: &&ClauseLiteral| {
            literal.atom().is_some_and(|atom| self.is_unsteady(atom.predicate, steady))
        };
        let unsteady: Vec<&ClauseLiteral> = clause.body.iter().filter(is_unsteady).collect();
        matches!(unsteady[..], [] | [ClauseLiteral::Positive(_)])
    }

    /// Whether fairness forces a pending fact of a predicate to arrive in late steps. An input
    /// needs a `must` rule for that, and a timer must no longer be cancelled.
    fn is_eventually_delivered(&self, predicate: usize) -> bool {
        match self.rules.predicates[predicate].arrival {
            None => false,
            Some(ArrivalKind::Offer) => {
                plant_bug!(self.omitted, "must", return true);
                let mut inputs = self.program.environment.inputs.iter();
                inputs.any(|rule| rule.offer.index() == predicate && rule.is_fair)
            }
            Some(ArrivalKind::Message | ArrivalKind::Timer) => {
                plant_bug!(self.omitted, "cancelled", return true);
                let mut cancellations = self.rules.predicates[predicate].cancellations.iter();
                cancellations.all(|rule| self.plan.brief.contains(&rule.head))
            }
        }
    }
}

/// Declares a copy of each predicate, so far without clauses.
fn declare_copies(
    encoding: &mut StepEncoding,
    predicates: impl Iterator<Item = usize>,
) -> EncodedFacts {
    let mut copies = EncodedFacts::new();
    for predicate in predicates {
        let row = encoding.row(predicate);
        copies.insert(predicate, encoding.declare(predicate, PredicateKind::Derived, &row));
    }
    copies
}
