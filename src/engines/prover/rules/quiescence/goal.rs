//! The obligations that the goal holds in a state [at rest](super::rest).
//!
//! A snapshot shows facts of real steps as well as idle ones, so a goal can fail whenever a timer
//! fires although no table changes. We therefore first require that late steps agree with the idle
//! step on all that the goal reads. It is then enough to evaluate the goal on the idle steps.

use super::late::differences;
use super::{Order, Quiescence};
use crate::counterexample::CandidateCounterexample;
use crate::cubes::{Aspect, CubeTerms};
use crate::encoding::{EncodedFacts, StepEncoding, anywhere, equal, insert_copy};
use crate::induction::lemmas::HintStatus;
use crate::induction::{Obligation, ShownFacts};
use crate::meter::{Allowance, Metered as _};
use crate::rations;
use crate::system::Version;
use crate::translate::{
    AggregateKind, ClauseBody, NormalClause, PredicateId, PredicateKind, PredicateSet, Views,
    basis, predicate_of, unfold_views,
};
use dedalus::plant_bug;
use dedalus::program::{Hint, HintKind, PropertyKind, RelationId, StatedOutcome};
use itertools::Itertools as _;
use smt::terms::SmtTerm;
use std::collections::BTreeSet;

const AT_REST: &str = "at rest, when no step that is sure to come changes anything";

impl Quiescence<'_, '_, '_> {
    /// Requires that `finally goal` or `finally never goal` holds at rest.
    pub(super) fn require_property(&mut self, kind: PropertyKind, goal: PredicateId) -> Option<()> {
        let structure = &self.system.encoding.structure;
        let observers = &structure.cone([goal]) & &self.system.observers;
        let mut read = BTreeSet::from([goal]);
        read.extend(observers.iter().flat_map(|&observer| structure.reads(observer)));
        let observed = &read & &self.system.local;
        self.require_steady(&observed)?;

        let mut query = self.query_with_final_lemmas()?;
        let role = read.into_iter().find(|&predicate| self.rules.is_role(predicate));
        let is_convergence = self.program.convergence(RelationId(goal.0)).is_some();
        self.allow_guesses(if is_convergence { rations::ALL } else { rations::AGREEMENT_GUESSES });
        let disagreement = if is_convergence || self.order == Order::SettlingFirst {
            self.with_share(rations::ALL, |proof| {
                proof.assume_views_agree(&mut query, &observed, role)
            })
        } else {
            None
        };

        let mut snapshot = self.system.snapshot.clone();
        snapshot.retain(|&predicate, _| self.system.encoding.is_history(predicate));
        snapshot.extend(&self.system.idle.facts);
        let encoding = &mut query.encoding;
        let facts =
            encoding.idle_step(&encoding.guard_at(&self.system.actor), &snapshot, &observers).facts;
        query.compares_counts = self.depends_on_count();
        query.title = format!("it holds {AT_REST}");
        self.allow_guesses(if is_convergence && disagreement.is_some() {
            rations::DISAGREEMENT_GUESSES
        } else {
            rations::ALL
        });

        let has_fact = query.encoding.holds_in(&facts, goal, &query.encoding.row(goal));
        let is_translated = self.rules[goal].is_derived();
        let holds = match self.program.stated_outcome(RelationId(goal.0)) {
            Some(outcome) if is_translated => self.require_outcome(query, &facts, outcome),
            _ if kind == PropertyKind::Finally => {
                query.encoding.deny(vec![has_fact]);
                self.require_in_full(query)
            }
            _ => self.require_in_full(query.given([has_fact])),
        };
        plant_bug!(self.omitted, "at rest", holds = true);
        if is_convergence && disagreement.is_some() {
            self.induction.counterexample = disagreement;
        }
        holds.then_some(())
    }

    /// Whether the claim depends on a count. A controller at rest has counted enough pods, which
    /// the goal counts elsewhere.
    fn depends_on_count(&self) -> bool {
        self.cone.iter().any(|&predicate| {
            matches!(self.rules[predicate].kind, PredicateKind::Aggregate(AggregateKind::Count, _))
        })
    }

    /// Requires that no rule for the differences of a stated outcome applies in a snapshot.
    ///
    /// Either half may be the easy one: if a table lacks no row, its key leaves no room for
    /// another. So each case may assume those that are already proved.
    fn require_outcome(
        &mut self,
        mut query: Obligation,
        facts: &EncodedFacts,
        outcome: &StatedOutcome,
    ) -> bool {
        let running = predicate_of(outcome.running);
        let (missing, extra): (Vec<&NormalClause>, Vec<&NormalClause>) = self
            .rules
            .clauses_of(predicate_of(outcome.differences))
            .partition(|clause| clause.body_predicates().contains(&running));

        let mut cases = Vec::from_iter(missing.into_iter().map(|clause| (clause, true)));
        for clause in extra {
            let (case, body) = self.difference(&query, facts, outcome, (clause, false));
            self.allow_guesses(rations::EXTRA_FACT_GUESSES);
            let explains = std::mem::take(&mut self.induction.explains);
            let holds = self.with_share(rations::FIRST_TRY, |proof| proof.induction.require(case));
            self.induction.explains = explains;
            if holds {
                query.encoding.deny(body);
            } else {
                cases.push((clause, false));
            }
        }
        cases.into_iter().all(|rule| {
            let (case, body) = self.difference(&query, facts, outcome, rule);
            query.encoding.deny(body);
            self.allow_guesses(rations::ALL);
            self.require_in_full(case)
        })
    }

    /// Returns the obligation that a clause finds no difference, and the body that it rules out.
    fn difference(
        &self,
        query: &Obligation,
        facts: &EncodedFacts,
        outcome: &StatedOutcome,
        (clause, is_missing): (&NormalClause, bool),
    ) -> (Obligation, ClauseBody) {
        let output = predicate_of(outcome.output);
        let (label, claim) =
            if is_missing { ("Missing", "lacks no") } else { ("Not expected", "has no extra") };
        let mut case = query.clone();
        case.title = format!("{} {claim} fact {AT_REST}", self.names([output]));

        // A difference has its kind after its location, which an output that all nodes share lacks.
        let (mut row, body) = case.encoding.instantiate(clause, &self.system.actor, facts);
        row.remove(1);
        if !self.rules[output].is_located {
            row.remove(0);
        }
        let wrong = case.encoding.select(output, &row, body.clone());
        let shown = EncodedFacts::from_iter(wrong.map(|copy| (output, copy)));
        case.conclusion = Some(ShownFacts::new(label, shown));
        let is_wrong = case.encoding.has(wrong, &case.encoding.row(output));
        (case.given([is_wrong]), body)
    }

    fn require_in_full(&mut self, obligation: Obligation) -> bool {
        let route = self.induction.context.limits.route;
        if self.order == Order::SettlingFirst {
            return self.induction.require(obligation);
        }
        // Nothing can replace this obligation, so a query may have much of the work that is left.
        let meter = &self.induction.prover.meter;
        let mut allowance = Allowance { query: route, ..meter.allow(u64::MAX) };
        if self.induction.context.limits.is_last && self.induction.prover.ledger.granted.is_empty()
        {
            allowance.query = route.max(rations::STUCK_QUERIES.of(meter.total_left()));
        }
        self.within(allowance, |proof| proof.induction.require(obligation))
    }

    /// Returns the query about a state at rest, after requiring and then assuming each lemma with
    /// `finally`.
    fn query_with_final_lemmas(&mut self) -> Option<Obligation> {
        if self.induction.at_rest.is_some() {
            return self.induction.at_rest.clone();
        }
        let mut query = self.with_share(rations::FIRST_TRY, Self::query_at_rest);
        let hints = self.rules.hints.iter().enumerate();
        for (index, Hint { cube, .. }) in hints.filter(|(_, hint)| hint.kind == HintKind::Rest) {
            let terms = CubeTerms::new(cube, self.rules, &format!("F{index}"));
            let (Some(terms), true) = (terms, self.system.can_express(cube)) else {
                self.record_final_lemma(index, HintStatus::Unknown(None));
                return None;
            };
            let copy_of = |table| self.system.copy_of(table, Version::Before);
            let body = terms.encode(&mut query.encoding, &format!("final-{index}"), &copy_of);

            let mut violation = query.clone();
            let mut first = body.clone();
            self.induction.narrow_to_shortest_derivation(
                &mut violation,
                &mut first,
                cube,
                Version::Before,
            );
            violation.encoding.given.extend(first);
            violation.compares_counts = self.depends_on_count();
            violation.title = format!("it holds {AT_REST}");
            self.allow_guesses(rations::ALL);
            let holds = self.require_in_full(violation);
            plant_bug!(self.omitted, "final lemmas", holds = true);
            if holds {
                self.record_final_lemma(index, HintStatus::Conditional);
            } else {
                let status = HintStatus::after(self.take_counterexample_at_rest());
                self.record_final_lemma(index, status);
                // One answer has all failures.
                if self.order == Order::SettlingFirst || !self.induction.explains {
                    return None;
                }
                self.induction.grant_latest()?;
            }
            query.encoding.deny(body);
        }
        query.is_at_rest = true;
        let compares_counts = self.depends_on_count();
        self.induction.at_rest = Some(Obligation { compares_counts, ..query.clone() });
        Some(query)
    }

    /// Notes the result for a lemma with `finally`. The route overrides other tries.
    fn record_final_lemma(&mut self, index: usize, status: HintStatus) {
        let results = &mut self.rule.final_lemmas;
        let is_news = match results.get(&index) {
            None => true,
            Some(HintStatus::Proved(_)) => false,
            Some(_) => self.order == Order::GoalFirst,
        };
        if is_news {
            results.insert(index, status);
        }
    }

    /// Requires that two runs with the same inputs have the same facts of `outputs` at rest.
    pub(super) fn require_same_outputs(&mut self, outputs: &[PredicateId]) -> Option<()> {
        let outputs = &BTreeSet::from_iter(outputs.iter().copied()) & &self.system.local;
        self.require_steady(&outputs)?;

        let mut query = self.query_with_final_lemmas()?;
        let offset = query.encoding.add_second_run();
        let twin = |copy: PredicateId| {
            if copy.index() < self.rules.predicates.len() {
                copy
            } else {
                PredicateId::new(copy.index() + offset)
            }
        };
        let in_second_run = |facts: &EncodedFacts| {
            facts
                .iter()
                .map(|(&predicate, &copy)| (predicate, twin(copy)))
                .collect::<EncodedFacts>()
        };
        let tables = self.system.tables.iter();
        query.second = Some(
            tables.map(|(&table, copies)| (table, copies[Version::Before].map(twin))).collect(),
        );

        let history = self.system.state(Aspect::Ever, Version::Before);
        for input in self.compared_inputs() {
            for body in differences(
                &query.encoding,
                &history,
                &in_second_run(&history),
                input,
                &query.encoding.row(input),
            ) {
                query.encoding.deny(body);
            }
        }

        // The runs are interchangeable, so it is enough that the first has no further fact.
        let facts = &self.system.idle.facts;
        self.allow_guesses(rations::ALL);
        for predicate in self.basis(&outputs, Views::All) {
            query.title = format!(
                "all runs with the same inputs have the same {} at rest",
                self.names([predicate])
            );
            let bodies = differences(
                &query.encoding,
                facts,
                &in_second_run(facts),
                predicate,
                &query.encoding.row(predicate),
            );
            if let Some(only_in_first) = bodies.into_iter().next() {
                let query = query.clone().given(only_in_first);
                self.require_in_full(query).then_some(())?;
            }
        }
        Some(())
    }

    /// Returns the relations that have only the facts of `may` rules with a limit. Runs that
    /// confluence compares have the same such facts.
    fn compared_inputs(&self) -> PredicateSet {
        let inputs = &self.program.environment.inputs;
        let offers = BTreeSet::from_iter(
            self.program
                .may_rules()
                .filter(|rule| rule.limit.is_some())
                .map(|rule| predicate_of(rule.offer)),
        );
        let is_compared = |&input: &PredicateId| {
            plant_bug!(self.omitted, "only inputs", return true);
            let mut clauses = self.rules.clauses_of(input);
            clauses.all(|clause| {
                clause.is_deductive() && clause.body.len() == 1 && clause.needs_any(&offers)
            })
        };

        let relations = inputs.iter().map(|rule| predicate_of(rule.relation));
        relations.filter(|input| self.rules[*input].is_derived()).filter(is_compared).collect()
    }

    /// Requires that each late step has the same facts of some predicates as the idle step.
    fn require_steady(&mut self, predicates: &PredicateSet) -> Option<()> {
        plant_bug!(self.omitted, "steady", return Some(()));
        self.allow_guesses(rations::STEADY_GUESSES);
        for predicate in self.basis(predicates, Views::All) {
            if self.are_steady([predicate], BTreeSet::new()) {
                continue;
            }
            let mut outcomes = self.program.outcomes.iter();
            let copied = outcomes.find(|outcome| predicate_of(outcome.current) == predicate);
            let name = self.names([copied.map_or(predicate, |it| predicate_of(it.output))]);
            let mut query = self.late.query.clone();
            query.title = format!("in the end, {name} depends on the stored state alone");
            let row = query.encoding.row_at(predicate, &self.system.actor);
            for body in differences(
                &query.encoding,
                &self.system.step.facts,
                &self.system.idle.facts,
                predicate,
                &row,
            ) {
                let query = query.clone().given(body);
                self.require_in_full(query).then_some(())?;
            }
        }
        Some(())
    }

    fn basis(&self, wanted: &PredicateSet, views: Views) -> PredicateSet {
        basis(self.rules, &self.system.encoding.structure, wanted, &BTreeSet::new(), views)
    }

    /// The solver cannot see that two sums, joins or recursions are equal. So this tries to prove
    /// that the replicas agree on what such views are computed from, and then assumes that they
    /// agree on the views. Returns the counterexample if that fails.
    fn assume_views_agree(
        &mut self,
        query: &mut Obligation,
        observed: &PredicateSet,
        role: Option<PredicateId>,
    ) -> Option<CandidateCounterexample> {
        let views = observed - &self.basis(observed, Views::Uniform);

        // Replicas may have reached the same join from different parts, so the joins are tried too.
        let mut candidates = Vec::from_iter(self.basis(&views, Views::Uniform));
        candidates.extend(self.cone.iter().filter(|&&predicate| {
            matches!(
                self.rules[predicate].kind,
                PredicateKind::Aggregate(AggregateKind::Join(_), _)
            )
        }));

        // They are the better bet if replicas keep sending their whole state.
        let still_arrives = |&predicate: &PredicateId| {
            self.rules[predicate].is_message_or_timer() && self.late.may_arrive(predicate)
        };
        if self.cone.iter().any(still_arrives) {
            candidates.reverse();
        }

        let mut agreed = BTreeSet::new();
        for predicate in candidates {
            if self.follow_from(&views, &agreed) {
                break;
            }
            let mut query = query.clone();
            query.title = format!("replicas at rest agree on {}", self.names([predicate]));
            let facts = self.padded_with_zeros(&mut query.encoding, predicate);
            let disagree = self.disagreement(&query.encoding, &facts, predicate, role);
            if self.induction.require(query.given(disagree)) {
                agreed.insert(predicate);
            }
        }

        for &view in views.iter().filter(|&&view| self.follow_from(&[view].into(), &agreed)) {
            let disagree = self.disagreement(&query.encoding, &self.system.idle.facts, view, role);
            query.encoding.deny(disagree);
        }
        let counterexample = self.induction.counterexample.take();
        if self.follow_from(&views, &agreed) { None } else { counterexample }
    }

    /// Whether replicas that have the same facts of `agreed` also have the same facts of `views`.
    fn follow_from(&self, views: &PredicateSet, agreed: &PredicateSet) -> bool {
        let structure = &self.system.encoding.structure;
        let mut leaves = structure.cone(views.clone());
        leaves.retain(|&predicate| {
            agreed.contains(&predicate) || !self.rules.is_uniform_view(predicate)
        });
        let computed = structure.cone_avoiding(views.clone(), &leaves);
        unfold_views(self.rules, structure, views, &computed).is_subset(agreed)
    }

    /// Returns the body in which one replica has a fact that another lacks.
    fn disagreement(
        &self,
        encoding: &StepEncoding,
        facts: &EncodedFacts,
        predicate: PredicateId,
        role: Option<PredicateId>,
    ) -> ClauseBody {
        let here = encoding.row(predicate);
        let there = encoding.row_at(predicate, &anywhere(self.rules));
        let mut body = vec![
            encoding.holds_in(facts, predicate, &here),
            !encoding.holds_in(facts, predicate, &there),
        ];
        for node in [&here[..1], &there[..1]] {
            body.extend(
                role.iter().chain([&self.rules.node]).map(|role| encoding.has(Some(role), node)),
            );
        }
        body
    }

    /// Returns the facts of the idle steps. If a predicate has the members of a sum, each of its
    /// groups also gets the zeros that any node has in that group, which changes no sum.
    ///
    /// Replicas often start their own entry at 0, and send it only once it changes. One may then
    /// have {a: 0, b: 2} and the other just {b: 2}, which are equal only after padding.
    fn padded_with_zeros(&self, encoding: &mut StepEncoding, members: PredicateId) -> EncodedFacts {
        let mut facts = self.system.idle.facts.clone();
        let sums_them = PredicateKind::Aggregate(AggregateKind::Sum, members);
        let Some(sum) = self.rules.predicates.iter().find(|sum| sum.kind == sums_them) else {
            return facts;
        };

        // A member starts with the key of its group, which the summand follows.
        let key_width = sum.sorts.len() - 1;
        let row = encoding.row(members);
        let any_row = self.rules.generic_atom(members, "Y.").arguments;
        let is_member = |row: &[SmtTerm]| encoding.holds_in(&facts, members, row);
        let is_member_anywhere = is_member(&encoding.row_at(members, &any_row[0]));
        let is_zero = equal(&row[key_width], &SmtTerm::integer(0));
        // An empty group has no sum at all, so it must stay empty.
        let has_group = is_member(&[&row[..key_width], &any_row[key_width..]].concat());
        plant_bug!(self.omitted, "has group", has_group = encoding.is_node(&row[0]));

        let bodies = [vec![is_member(&row)], vec![is_member_anywhere, is_zero, has_group]];
        insert_copy(&mut facts, members, encoding.union(members, &row, bodies));
        facts
    }
}
