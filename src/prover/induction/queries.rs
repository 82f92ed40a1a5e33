//! Derives the obligations of each cube of an invariant, and turns an obligation into axioms for
//! the solver. The check of a certificate derives its queries with the same code.
//!
//! A *cube* is a conjunction of literals that no reachable state should match. A *copy* is the
//! predicate that stands for a relation in one state of a query. A *reordered* state results from
//! applying updates to one node in another order than a run does.

use super::encoding::{EncodedFacts, StepEncoding, equal, insert_copy, simplified};
use super::system::{SymbolicSystem, Version};
use super::{AfterUpdate, Induction, Obligation, ProofPart, ShownFacts, cubes};
use crate::axioms::SymbolicRun;
use crate::claims::{predicates_in_assumptions, with_background_axioms};
use crate::counterexample::STORES;
use crate::smt::terms::{Axiom, AxiomSource, SmtTerm, TermHead};
use crate::translate::rules::{AggregateKind, ClauseLiteral, PredicateKind, PredicateStructure};
use dedalus::program::cube::{Aspect, Cube, RelationAspect};
use std::collections::BTreeMap;

/// A body that has no match, with the name and the source of the axiom that says so.
struct Constraint {
    name: String,
    source: AxiomSource,
    body: Vec<ClauseLiteral>,
}

impl Induction<'_, '_> {
    /// Returns the obligations that prove a part, without those of a cube that hold trivially.
    pub(super) fn obligations(&self, part: ProofPart) -> Vec<Obligation> {
        let mut obligations = Vec::new();
        match part {
            ProofPart::Required(number) => obligations.push(self.required[number].clone()),
            ProofPart::Reached(number) => {
                obligations.extend(self.initiation(number));
                obligations.extend(self.consecution(number));
            }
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
        let SymbolicSystem { batch, step, .. } = &*self.system;
        // These sets only serve to show a counterexample. What has merely arrived or was already
        // stored is not listed again as derived.
        let mut derived = step.facts.clone();
        derived.retain(|&predicate, &mut copy| {
            let has_arrived = batch.get(&predicate) == Some(&copy);
            let was_stored =
                || self.system.copy_of((Aspect::Kept, predicate), Version::Before) == Some(copy);
            !has_arrived && !was_stored()
        });
        let mut violation = EncodedFacts::new();
        for &((aspect, predicate), _) in &self.outline.cubes[&number].present {
            insert_copy(
                &mut violation,
                predicate,
                self.system.copy_of((aspect, predicate), Version::After),
            );
        }
        let shown = vec![
            ShownFacts::new("trigger", batch.clone()),
            ShownFacts::new("it derives", derived),
            ShownFacts::new(STORES, step.carried.clone()),
            ShownFacts::new("it sends", step.sent.clone()),
            ShownFacts::new("the result", violation),
        ];

        self.with_match(self.new_query("no step leads to", shown), number, Version::After, None)
    }

    /// Returns a query that so far has only the transition system.
    pub fn new_query(&self, title: &str, shown: Vec<ShownFacts>) -> Obligation {
        Obligation {
            title: title.to_string(),
            encoding: self.system.encoding.clone(),
            reordered: None,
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
        let body = self.encode_cube(&mut query.encoding, number, version, reordered);
        query.encoding.given.extend(simplified(body)?);

        let cube = &self.outline.cubes[&number];
        let text = cubes::show(cube, self.prover.task.program, &self.system.encoding.program);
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
    ) -> Vec<ClauseLiteral> {
        let cube = &self.outline.cubes[&number];
        let terms = cubes::terms(cube, &encoding.program, &format!("G{number}"))
            .expect("internal error: a cube that does not fit");

        let mut body = terms.comparisons;
        for (index, ((table, operands), row)) in cube.atoms().zip(terms.rows).enumerate() {
            let copy = match (table, reordered) {
                ((Aspect::Kept, predicate), Some(state)) => {
                    body.push(equal(&row[0], &self.system.actor));
                    state.get(predicate).copied()
                }
                _ => self.system.copy_of(*table, version),
            };
            let mut atom = encoding.has(copy.as_ref(), &row);

            // A literal cannot have wildcards, so `notin r(X, _)` negates a projection of `r`.
            let bound_columns: Vec<SmtTerm> = std::iter::zip(operands, row)
                .filter(|(operand, _)| cubes::is_bound(cube, **operand))
                .map(|(_, term)| term)
                .collect();
            if bound_columns.len() < operands.len() && copy.is_some() {
                // The name must not depend on the other cubes, since a certificate lists only those
                // that the proof needs.
                let version = version as u8;
                let name = format!("cube-{number}-{index}-{version}-{}", reordered.is_some());
                atom = encoding.project(&name, atom, &bound_columns);
            }

            let is_positive = index < cube.present.len();
            body.push(if is_positive { atom } else { !atom });
        }
        body
    }

    /// Returns the reordered state of a query, if the cube with this number applies to it.
    pub(super) fn reordered_state_for<'q>(
        &self,
        number: usize,
        query: &'q Obligation,
    ) -> Option<&'q EncodedFacts> {
        query.reordered.as_ref().filter(|state| self.is_local(&self.outline.cubes[&number], state))
    }

    /// Whether a cube reads nothing but static facts and what a single node keeps in `state`. Only
    /// such a cube applies to a reordered state, which has no network and no other nodes.
    pub(super) fn is_local(&self, cube: &Cube, state: &EncodedFacts) -> bool {
        let encoding = &self.system.encoding;
        let mut changing =
            cube.atoms().filter(|((_, predicate), _)| !encoding.is_static(*predicate)).peekable();
        let Some(&node) = changing.peek().and_then(|(_, row)| row.first()) else { return false };

        let is_node_bound = cube.present.iter().any(|(_, row)| row.contains(&node));
        let reads_only_its_state = changing.all(|((aspect, predicate), row)| {
            *aspect == Aspect::Kept && state.contains_key(predicate) && row.first() == Some(&node)
        });
        is_node_bound && reads_only_its_state
    }

    /// Returns the tables of a counterexample that guesses may read and users get to see. Each
    /// comes with its copy in the reachable state before the step, or in `reordered` if that is
    /// given.
    pub fn visible_tables(
        &self,
        aspects: &[Aspect],
        reordered: Option<&EncodedFacts>,
    ) -> BTreeMap<RelationAspect, usize> {
        let tables = self.system.tables.keys().filter(|&&table| self.is_simulated(table));
        tables
            .filter_map(|&table| Some((table, self.visible_copy(table, aspects, reordered)?)))
            .collect()
    }

    fn visible_copy(
        &self,
        table: RelationAspect,
        aspects: &[Aspect],
        reordered: Option<&EncodedFacts>,
    ) -> Option<usize> {
        let system = &self.system;
        let (aspect, predicate) = table;
        if aspect == Aspect::Plain && system.encoding.is_static(predicate) {
            return Some(predicate);
        }
        if let Some(state) = reordered {
            return if aspect == Aspect::Kept { state.get(&predicate).copied() } else { None };
        }

        let is_wanted = aspects.contains(&aspect);
        let is_visible = match aspect {
            Aspect::Plain => system.encoding.is_history(predicate),
            Aspect::Latest => is_wanted && system.shows_latest(predicate),
            Aspect::Kept => is_wanted && system.guessable.contains(&predicate),
            _ => is_wanted,
        };
        if is_visible { system.copy_of(table, Version::Before) } else { None }
    }

    /// Whether simulated states list the facts of a table. They lack most of the helpers that the
    /// translation adds, so no guess about those could be tested.
    fn is_simulated(&self, (aspect, predicate): RelationAspect) -> bool {
        let rules = &self.system.encoding.program;
        if rules.predicates[predicate].kind == PredicateKind::Arbitrary {
            return false;
        }
        if rules.predicates[predicate].relation.is_some() {
            return true;
        }

        let is_stored = aspect == Aspect::Kept && rules.has_state(predicate);
        let is_generated_relation = predicate < self.prover.task.program.relations.len();
        let collects_it = PredicateKind::Aggregate(AggregateKind::Collection, predicate);
        let has_set_elements = rules.predicates.iter().any(|set| set.kind == collects_it);
        is_stored && (is_generated_relation || has_set_elements)
    }

    /// Returns axioms that have no model if an obligation follows from the invariant.
    pub(super) fn axioms(&self, obligation: &Obligation) -> Vec<Axiom> {
        let mut encoding = obligation.encoding.clone();
        let mut constraints = Vec::new();
        for (index, (source, body)) in encoding.forbidden.drain(..).enumerate() {
            constraints.push(Constraint { name: format!("constraint.{index}"), source, body });
        }
        // Initiation must not assume that some state satisfies the invariant, or a contradictory
        // invariant would prove itself.
        if !obligation.is_about_first_state() {
            constraints.extend(self.encode_invariant(&mut encoding, obligation));
        }

        // All predicates of an encoding are static, so "at some time" just reads their facts.
        let structure = PredicateStructure::new(&encoding.rules);
        let run = SymbolicRun::first(self.prover.any_run_setting(&encoding.rules, &structure));
        let has_match = run.untimed_body(&encoding.given).into_existential();
        let mut axioms =
            vec![Axiom::fact("counterexample", has_match).because(AxiomSource::Goal, "")];
        for Constraint { name, source, body } in &constraints {
            if let Some(axiom) =
                run.untimed_body(body).implying(name.clone(), SmtTerm::truth(false))
            {
                axioms.push(axiom.because(*source, ""));
            }
        }

        let relevant = self.relevant_predicates(&encoding, &constraints, obligation.aspects);
        let mut axioms = with_background_axioms(axioms, &[run], &structure.cone(relevant));
        tune_instantiation(&mut axioms);
        axioms
    }

    /// Returns the induction hypothesis: no cube of the invariant has a match before the step.
    fn encode_invariant(&self, encoding: &mut StepEncoding, query: &Obligation) -> Vec<Constraint> {
        let mut constraints = Vec::new();
        for (index, &part) in self.outline.parts.iter().enumerate() {
            let (prefix, number, reordered) = match part {
                ProofPart::Required(_) => continue,
                ProofPart::Reached(number) => ("invariant", number, None),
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
        }
        constraints
    }

    /// Returns the predicates that a query reads, or that its counterexample should show.
    fn relevant_predicates(
        &self,
        encoding: &StepEncoding,
        constraints: &[Constraint],
        aspects: &[Aspect],
    ) -> Vec<usize> {
        // The original query may have read further predicates, through cubes that the certificate
        // leaves out.
        if self.is_checking_certificate() {
            return (0..encoding.rules.predicates.len()).collect();
        }

        let forbidden = constraints.iter().flat_map(|constraint| &constraint.body);
        let atoms = forbidden.chain(&encoding.given).filter_map(ClauseLiteral::atom);
        let mut predicates: Vec<usize> = atoms.map(|atom| atom.predicate).collect();
        predicates.extend(self.visible_tables(aspects, None).into_values());
        predicates.extend(&encoding.also_reported);
        predicates.extend(predicates_in_assumptions(&encoding.rules));
        predicates
    }
}

/// Adapts the heuristics for quantifier instantiation, which are made for whole runs, to queries
/// about a few steps. This cannot make a proof wrong.
fn tune_instantiation(axioms: &mut Vec<Axiom>) {
    for axiom in axioms.iter_mut() {
        // The conclusion of a lazy axiom is first taken to be true without telling the solver. A
        // rule with a negated atom, which always has a cost, could then derive a false fact, and so
        // hide a contradiction.
        if axiom.cost > 0 {
            axiom.is_lazy = false;
        }
        // Ask for the causes of each aggregate's result. Counts and sums are explained only if
        // something reads them, because comparing their sets is expensive.
        if axiom.name.starts_with("groups-have-values") && !has_count_or_sum(&axiom.conclusion) {
            axiom.conclusion = axiom.conclusion.clone().asked(0);
        }
    }
    axioms.retain(|axiom| !axiom.name.starts_with("all-sets-matter"));
}

fn has_count_or_sum(formula: &SmtTerm) -> bool {
    let mut has_any = false;
    formula.visit(&mut |term| {
        if let TermHead::Function(function) = term.head()
            && (function.name.starts_with("size/") || function.name.starts_with("sum/"))
        {
            has_any = true;
        }
    });
    has_any
}
