//! Derives the obligations of each cube of an invariant, and turns an obligation into axioms for
//! the solver. The check of a certificate derives its queries with the same code.
//!
//! A *cube* is a conjunction of literals that no reachable state should match. A *copy* is the
//! predicate that stands for a relation in one state of a query. A *reordered* state results from
//! applying updates to one node in another order than a run does.

use super::selection::{
    FAR_COST_WITHIN_HORIZON, FAR_IMPLICATION_COST, IMPLICATION_COST, cost_of, delay_derivations,
    drop_laws_of_quorums, drop_laws_of_sets, drop_unread_rules, tune_instantiation,
};
use super::{AfterUpdate, Induction, Obligation, ShownFacts};
use crate::axioms::{SymbolicRun, with_background_axioms};
use crate::claims::ProofPart;
use crate::cubes::Aspect::{self, Ever, Flying, Kept, Latest, Plain, Sent};
use crate::cubes::{self, Cube, CubeTerms, RelationAspect, is_prophetic};
use crate::encoding::{EncodedFacts, StepEncoding, equal, simplified};
use crate::guess::Vocabulary;
use crate::system::{StateCopies, SymbolicSystem, Version};
use crate::translate::{
    AggregateKind, ClauseBody, ClauseLiteral, PredicateId, PredicateKind, PredicateStructure,
    relation_names, remembered_message,
};
use dedalus::plant_bug;
use itertools::Itertools as _;
use smt::terms::{Axiom, AxiomSource, SmtTerm};
use std::collections::BTreeMap;

/// A body that has no match, with the name and the source of the axiom that says so.
struct Constraint {
    name: String,
    source: AxiomSource,
    body: ClauseBody,
}

impl Induction<'_, '_> {
    /// Returns the obligations that prove a part, without those of a cube that hold trivially.
    pub(super) fn obligations(&self, part: ProofPart) -> Vec<Obligation> {
        let mut obligations = Vec::new();
        match part {
            ProofPart::Required(number) => obligations.push(self.required[number].clone()),
            ProofPart::Reached(number) if self.outline.restated.contains_key(&number) => {}
            ProofPart::Reached(number) => {
                obligations.extend(self.initiation(number));
                match self.consecution(number) {
                    Some(query) if self.outline.split.contains(&number) => {
                        obligations.extend(self.split_by_trigger(query));
                    }
                    query => obligations.extend(query),
                }
            }
            ProofPart::AtRest(number) => obligations.extend(self.violation_at_rest(number)),
            ProofPart::Reordered(number) => {
                for AfterUpdate { query, state } in &self.after_updates {
                    if self.reordered_state_for(number, query).is_some() {
                        let query = query.clone();
                        obligations.extend(self.with_match(
                            query,
                            number,
                            Version::After,
                            Some(state),
                        ));
                    }
                }
            }
        }
        obligations
    }

    /// Returns the obligation that the first state does not match the cube with this number.
    fn initiation(&self, number: usize) -> Option<Obligation> {
        let shown = vec![ShownFacts::new("first state", self.system.kept(Version::Start))];
        let query = self.new_query("the first state does not have", shown);
        self.with_match(query.about_first_state(), number, Version::Start, None)
    }

    /// Returns the obligation that no step leads to a match of the cube with this number.
    fn consecution(&self, number: usize) -> Option<Obligation> {
        if self.is_static(number) {
            return None;
        }
        let mut query = self.step_query("no step leads to");
        query.is_prophetic = is_prophetic(&self.outline.cubes[&number]);
        plant_bug!(self.context.omitted, "ordinary first", query.is_prophetic = true);
        if query.is_prophetic {
            query.second = Some(self.system.later.clone());
        }
        self.with_match(query, number, Version::After, None)
    }

    /// Returns the obligation that no state at rest matches the cube with this number.
    fn violation_at_rest(&self, number: usize) -> Option<Obligation> {
        let mut query = Obligation { shown_at_rest: Some(number), ..self.at_rest.clone()? };
        let cube = &self.outline.cubes[&number];
        let mut body = self.encode_cube(&mut query.encoding, number, Version::Before, None);
        self.narrow_to_shortest_derivation(&mut query, &mut body, cube, Version::Before);
        query.encoding.given.extend(simplified(body)?);

        let text = cubes::show(cube, self.context.program, &self.system.encoding.program);
        query.title = format!("no state at rest has `{text}`");
        Some(query)
    }

    /// Whether a query may assume that no state at rest matches the cube with this number.
    fn may_assume_at_rest(&self, number: usize, query: &Obligation) -> bool {
        let position = |number| self.outline.ordered.iter().position(|&other| other == number);
        let is_earlier = |shown| position(number).is_some_and(|it| Some(it) < position(shown));
        plant_bug!(self.context.omitted, "only at rest", return true);
        plant_bug!(self.context.omitted, "earlier at rest", return query.is_at_rest);
        query.is_at_rest && query.shown_at_rest.is_none_or(is_earlier)
    }

    /// Divides a query about a step into cases: that the step receives a fact of the first
    /// predicate that can arrive, or else of the second, and so on, or else nothing.
    fn split_by_trigger(&self, mut remaining: Obligation) -> Vec<Obligation> {
        let program = self.context.program;
        let rules = &self.system.encoding.program;
        let mut cases = Vec::new();
        for (&predicate, copy) in &self.system.batch {
            let encoding = &remaining.encoding;
            let arrives = encoding.has(Some(copy), &encoding.row_at(predicate, &self.system.actor));
            let step = if Some(predicate) == rules.restarts {
                "a restart".to_string()
            } else {
                format!("a step with {}", relation_names(program, rules, [predicate]))
            };
            let title = format!("{}, in the case of {step}", remaining.title);
            cases.push(Obligation { title, ..remaining.clone() }.given([arrives.clone()]));
            remaining.encoding.deny(vec![arrives]);
        }

        plant_bug!(self.context.omitted, "all cases", return cases);
        remaining.title.push_str(", in the case of an idle step");
        cases.push(remaining);
        cases
    }

    /// Returns a query whose counterexample is shown as a step between two states.
    pub(crate) fn step_query(&self, title: &str) -> Obligation {
        Obligation { is_about_step: true, ..self.new_query(title, Vec::new()) }
    }

    /// Returns a query that so far has only the transition system.
    pub(crate) fn new_query(&self, title: &str, shown: Vec<ShownFacts>) -> Obligation {
        Obligation {
            title: title.to_string(),
            encoding: self.system.encoding.clone(),
            reordered: None,
            second: None,
            is_prophetic: false,
            compares_counts: false,
            is_about_step: false,
            earlier: Vec::new(),
            is_at_rest: false,
            shown_at_rest: None,
            conclusion: None,
            aspects: self.aspects,
            shown,
        }
    }

    /// Adds to a query that a cube has a match ([`Self::encode_cube`]), and appends the cube to its
    /// title. Returns `None` if a match is trivially impossible.
    fn with_match(
        &self,
        mut query: Obligation,
        number: usize,
        version: Version,
        reordered: Option<&EncodedFacts>,
    ) -> Option<Obligation> {
        let mut body = self.encode_cube(&mut query.encoding, number, version, reordered);
        if reordered.is_none() {
            self.narrow_to_first_violation(&mut query, &mut body, number, version);
        }
        query.encoding.given.extend(simplified(body)?);
        query.compares_counts |= self.compares_counts;

        let cube = &self.outline.cubes[&number];
        let text = cubes::show(cube, self.context.program, &self.system.encoding.program);
        query.title = format!("{} `{text}`", query.title);
        Some(query)
    }

    /// Returns the cube with this number as a body about a version of the reachable state. With
    /// `reordered`, its `kept` atoms read that state of the actor instead.
    pub(super) fn encode_cube(
        &self,
        encoding: &mut StepEncoding,
        number: usize,
        version: Version,
        reordered: Option<&EncodedFacts>,
    ) -> ClauseBody {
        let cube = &self.outline.cubes[&number];
        let terms = self.terms_of(number);
        let copy_of = |table| match (table, reordered) {
            ((Kept, predicate), Some(state)) => state.get(&predicate).copied(),
            _ => self.system.copy_of(table, version),
        };
        // The name must not depend on the other cubes, since a certificate lists only those that
        // the proof needs.
        let name = format!("cube-{number}-{}-{}", version as u8, reordered.is_some());
        // Leaving out the tables that the query assumes to be empty spares the solver many cases.
        let copies = StateCopies::from_iter(
            cubes::tables(cube)
                .map(|table| (table, copy_of(table).filter(|&copy| !encoding.is_empty(copy)))),
        );
        let mut body = terms.encode(encoding, &name, &|table| copies[&table]);

        if reordered.is_some()
            && let Some((table, row)) = cube.atoms().find(|((aspect, _), _)| *aspect == Kept)
            && let Some(row) = terms.row(*table, row)
        {
            body.push(equal(&row[0], &self.system.actor));
        }
        body
    }

    fn terms_of(&self, number: usize) -> CubeTerms<'_> {
        CubeTerms::new(
            &self.outline.cubes[&number],
            &self.system.encoding.program,
            &format!("G{number}"),
        )
        .expect("internal error: a cube that does not fit")
    }

    /// Returns the reordered state of a query, if the cube with this number applies to it.
    pub(super) fn reordered_state_for<'q>(
        &self,
        number: usize,
        query: &'q Obligation,
    ) -> Option<&'q EncodedFacts> {
        query
            .reordered
            .as_ref()
            .filter(|state| is_local(&self.system, &self.outline.cubes[&number], state))
    }

    /// Returns the tables of a counterexample that guesses may read and users get to see. Each
    /// comes with its copy in the reachable state before the step, or in `reordered` if that is
    /// given.
    pub(crate) fn visible_tables(
        &self,
        aspects: &[Aspect],
        reordered: Option<&EncodedFacts>,
    ) -> BTreeMap<RelationAspect, PredicateId> {
        let tables = self.system.tables.keys().filter(|&&table| self.is_simulated(table));
        tables
            .filter_map(|&table| Some((table, self.visible_copy(table, aspects, reordered)?)))
            .collect()
    }

    /// Like [`Self::visible_tables`], for any version of the reachable state.
    pub(crate) fn tables_in(&self, version: Version) -> BTreeMap<RelationAspect, PredicateId> {
        let tables = self.visible_tables(self.aspects, None).into_keys();
        tables.filter_map(|table| Some((table, self.system.copy_of(table, version)?))).collect()
    }

    /// Like [`Self::visible_tables`], for the second state of an obligation.
    pub(crate) fn second_tables(
        &self,
        obligation: &Obligation,
    ) -> BTreeMap<RelationAspect, PredicateId> {
        let Some(second) = &obligation.second else { return BTreeMap::new() };
        let tables = self.visible_tables(obligation.aspects, None).into_keys();
        tables.filter_map(|table| Some((table, (*second.get(&table)?)?))).collect()
    }

    fn visible_copy(
        &self,
        table: RelationAspect,
        aspects: &[Aspect],
        reordered: Option<&EncodedFacts>,
    ) -> Option<PredicateId> {
        let system = &self.system;
        let (aspect, predicate) = table;
        if aspect == Plain && system.encoding.is_static(predicate) {
            return Some(predicate);
        }
        if let Some(state) = reordered {
            return if aspect == Kept { state.get(&predicate).copied() } else { None };
        }

        let declaration = &system.encoding.program[predicate];
        let is_wanted = aspects.contains(&aspect);
        let is_in_lemma = !aspects.is_empty()
            && self
                .context
                .rules
                .hints
                .iter()
                .flat_map(|hint| cubes::tables(&hint.cube))
                .any(|read| read == table);
        let is_visible = match aspect {
            Plain => system.encoding.is_history(predicate),
            Latest => is_wanted && system.shows_latest(predicate),
            Kept if self.vocabulary == Vocabulary::History => {
                is_wanted && system.encoding.program.is_stored(predicate)
            }
            Kept if self.is_memory_of_once(predicate) => is_wanted,
            Kept if self.outline.has_spare_views && self.tables.contains(&table) => is_wanted,
            Kept => is_wanted && system.guessable.contains(&predicate),
            Ever if declaration.is_input() => is_wanted,
            Ever => is_in_lemma || (is_wanted && self.ghosts.contains(&predicate)),
            Sent => is_wanted || is_in_lemma,
            _ => is_wanted,
        };
        if is_visible { system.copy_of(table, Version::Before) } else { None }
    }

    /// Whether simulated states list the facts of a table. They lack most of the helpers that the
    /// translation adds, so no guess about those could be tested.
    fn is_simulated(&self, (aspect, predicate): RelationAspect) -> bool {
        let rules = &self.system.encoding.program;
        if rules[predicate].kind == PredicateKind::Arbitrary {
            return false;
        }
        let is_named = rules[predicate].relation.is_some() || Some(predicate) == rules.restarted;
        if is_named || (aspect == Kept && self.is_memory_of_once(predicate)) {
            return true;
        }

        let is_stored = aspect == Kept && rules.has_state(predicate);
        let is_generated_relation = predicate.index() < self.context.program.relations.len();
        let collects_it = PredicateKind::Aggregate(AggregateKind::Collection, predicate);
        let has_set_elements = rules.predicates.iter().any(|set| set.kind == collects_it);
        let is_sent = matches!(aspect, Flying | Sent);
        is_sent || (is_stored && (is_generated_relation || has_set_elements))
    }

    fn is_memory_of_once(&self, predicate: PredicateId) -> bool {
        remembered_message(self.context.program, predicate).is_some()
    }

    /// Returns axioms that have no model if an obligation follows from the invariant.
    pub(super) fn axioms(&self, obligation: &Obligation) -> Vec<Axiom> {
        let mut encoding = obligation.encoding.clone();
        let mut constraints = Vec::new();
        for (index, (source, body)) in encoding.forbidden.iter().cloned().enumerate() {
            constraints.push(Constraint { name: format!("constraint.{index}"), source, body });
        }
        // Initiation must not assume that some state satisfies the invariant, or a contradictory
        // invariant would prove itself.
        if !obligation.is_about_first_state() {
            constraints.extend(self.encode_invariant(&mut encoding, obligation));
        }
        constraints.extend(self.encode_earlier_lemmas(&mut encoding, obligation));

        // All predicates of an encoding are static, so "at some time" just reads their facts.
        let structure = PredicateStructure::new(&encoding.rules);
        let run = SymbolicRun::new(self.context.any_run_setting(&encoding.rules, &structure));
        let has_match = run.untimed_body(&encoding.given).into_existential();
        let mut axioms =
            vec![Axiom::fact("counterexample", has_match).because(AxiomSource::Goal, "")];
        let copies_in = |body: &[ClauseLiteral]| {
            let mut cone = structure.cone(body.iter().filter_map(ClauseLiteral::predicate));
            cone.split_off(&PredicateId::new(encoding.program.predicates.len()))
        };
        let of_goal = copies_in(&encoding.given);
        let looks_nearby = self.looks_nearby();
        let far_cost = if looks_nearby { FAR_COST_WITHIN_HORIZON } else { FAR_IMPLICATION_COST };
        for Constraint { name, source, body } in &constraints {
            if let Some(axiom) =
                run.untimed_body(body).implying(name.clone(), SmtTerm::truth(false))
            {
                axioms.push(Axiom {
                    cost: cost_of(*source, body, || {
                        let is_near_goal = !copies_in(body).is_disjoint(&of_goal);
                        if is_near_goal { IMPLICATION_COST } else { far_cost }
                    }),
                    ..axiom.because(*source, "")
                });
            }
        }

        let bodies = constraints.iter().map(|constraint| &constraint.body[..]);
        let exact = self.exact_predicates(&encoding, obligation);
        let read =
            bodies.clone().flatten().chain(&encoding.given).filter_map(ClauseLiteral::predicate);

        let mut axioms =
            with_background_axioms(axioms, &run, &structure.cone(read.chain(exact.clone())));

        let needed = encoding.negatively_read_with(bodies, exact);
        drop_unread_rules(&mut axioms, &encoding, &needed);
        if !self.is_checking_certificate() {
            drop_laws_of_sets(&mut axioms, obligation);
        }
        if looks_nearby {
            delay_derivations(&mut axioms, &encoding, &structure);
        }
        if looks_nearby && !self.is_checking_certificate() {
            drop_laws_of_quorums(&mut axioms);
        }
        tune_instantiation(&mut axioms);
        axioms
    }

    /// Returns the induction hypothesis: no cube of the invariant has a match before the step.
    fn encode_invariant(&self, encoding: &mut StepEncoding, query: &Obligation) -> Vec<Constraint> {
        let mut constraints = Vec::new();
        for (index, &part) in self.outline.parts.iter().enumerate() {
            let (prefix, number, reordered) = match part {
                ProofPart::Required(_) => continue,
                ProofPart::Reached(number)
                    if !query.is_prophetic && is_prophetic(&self.outline.cubes[&number]) =>
                {
                    continue;
                }
                ProofPart::Reached(number) => ("invariant", number, None),
                ProofPart::AtRest(number) if self.may_assume_at_rest(number, query) => {
                    ("at-rest", number, None)
                }
                ProofPart::AtRest(_) => continue,
                ProofPart::Reordered(number) => {
                    let Some(state) = self.reordered_state_for(number, query) else { continue };
                    ("reordered", number, Some(state))
                }
            };
            if let Some(body) =
                simplified(self.encode_cube(encoding, number, Version::Before, reordered))
            {
                let name = format!("{prefix}.{number}");
                constraints.push(Constraint { name, source: AxiomSource::Invariant(index), body });
            }

            if let Some(second) = &query.second
                && reordered.is_none()
                && cubes::tables(&self.outline.cubes[&number])
                    .all(|table| second.contains_key(&table))
            {
                let name = format!("second-{prefix}.{number}");
                let body = self.terms_of(number).encode(encoding, &name, &|table| second[&table]);
                let source = AxiomSource::Invariant(index);
                constraints.extend(simplified(body).map(|body| Constraint { name, source, body }));
            }
        }
        constraints
    }

    /// Returns the [earlier lemmas](Obligation::earlier) that are still part of the invariant.
    fn encode_earlier_lemmas(
        &self,
        encoding: &mut StepEncoding,
        query: &Obligation,
    ) -> Vec<Constraint> {
        let mut constraints = Vec::new();
        // A program may state the same lemma twice.
        for &(number, version) in query.earlier.iter().unique_by(|&&(number, _)| number) {
            let mut parts = self.outline.parts.iter();
            if let Some(index) = parts.position(|&part| part == ProofPart::Reached(number))
                && let Some(body) = simplified(self.encode_cube(encoding, number, version, None))
            {
                let name = format!("earlier.{number}");
                constraints.push(Constraint { name, source: AxiomSource::Invariant(index), body });
            }
        }
        constraints
    }

    /// Returns the predicates of which a model must have all facts, because a counterexample shows
    /// them or an assumption reads them.
    fn exact_predicates(
        &self,
        encoding: &StepEncoding,
        obligation: &Obligation,
    ) -> Vec<PredicateId> {
        // The original query may have read further predicates, through cubes that the certificate
        // leaves out.
        if self.is_checking_certificate() {
            return encoding.rules.predicate_ids().collect();
        }

        let mut predicates =
            Vec::from_iter(self.visible_tables(obligation.aspects, None).into_values());
        predicates.extend(obligation.shown.iter().flat_map(|shown| shown.copies.values()));
        predicates.extend(obligation.reordered.iter().flat_map(|state| state.values()));
        predicates.extend(self.second_tables(obligation).into_values());
        predicates.extend(&encoding.also_reported);
        predicates.extend(encoding.rules.predicates_in_assumptions());
        predicates
    }
}

/// Whether a cube reads nothing but static facts and what a single node keeps in `state`. Only
/// such a cube applies to a reordered state, which has no network and no other nodes.
pub(super) fn is_local(system: &SymbolicSystem, cube: &Cube, state: &EncodedFacts) -> bool {
    let encoding = &system.encoding;
    let mut changing =
        cube.atoms().filter(|((_, predicate), _)| !encoding.is_static(*predicate)).peekable();
    let Some(&node) = changing.peek().and_then(|(_, row)| row.first()) else { return false };

    let is_node_bound = cube.present.iter().any(|(_, row)| row.contains(&node));
    let reads_only_its_state = changing.all(|((aspect, predicate), row)| {
        *aspect == Kept && state.contains_key(predicate) && row.first() == Some(&node)
    });
    is_node_bound && reads_only_its_state
}
