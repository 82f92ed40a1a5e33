//! Everything that guesses which lemmas, invariants and claims a proof may need.
//!
//! A guess only ever becomes an open claim or a candidate for an invariant, and a rule must prove
//! it before it counts. So nothing here is trusted, and the check of a certificate runs none of it.
//! The rest of the prover sees only what this file exports, above all the [`Guesser`].
//!
//! | Module | What it proposes |
//! |---|---|
//! | [`runs`] | lemmas about whole runs, from templates |
//! | [`routine`], [`clocks`], [`provenance`], [`monotonicity`] | invariants, from templates |
//! | [`sequences`] | the laws of static views that count their steps |
//! | [`draft`] | an invariant that excludes the damaged states which end badly |
//! | [`generalize`] | an invariant that excludes a counterexample |
//! | [`two_runs`] | claims on the way to confluence |
//! | [`samples`] | nothing, but its simulated runs discard false guesses |

mod clocks;
mod draft;
mod generalize;
mod monotonicity;
mod provenance;
mod routine;
mod runs;
mod samples;
mod sequences;
mod two_runs;

pub(crate) use generalize::{BadState, CubeRequest, PresumedState, cost_of_cube, is_routine};
pub(crate) use runs::lemmas_about_runs;
pub(crate) use samples::{SampledRuns, SampledStep, StateIndex, StateSamples, StateScope};
pub use samples::{SimulatedViolation, refute_hints};
pub(crate) use two_runs::{hypotheses, key_claims, single_send_claims};

use crate::claims::ConfluenceClaim::{self, Ever, Sequence, Table, Unique};
use crate::claims::{Direction, TableClaim};
use crate::context::Context;
use crate::cubes::{Cube, RelationAspect};
use crate::meter::Meter;
use crate::translate::{Predicate, PredicateId, PredicateSet, predicate_of};
use dedalus::program::Feature;
use draft::Draft;
use generalize::{Generalizer, Shapes};
use provenance::missing_effect;
use routine::Templates;
use samples::RefutedClaims;
use semantics::mechanism::Mechanism;
use std::cmp::Ordering;
use std::rc::Rc;

/// The form of guessed cubes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Vocabulary {
    /// They may relate any facts and absences.
    Free,
    /// The [`provenance`] invariants link the nodes, so a guess either denies two facts, or says
    /// what one node must have. There are far fewer such guesses that are true by coincidence.
    History,
}

/// Proposes invariants, and keeps the samples that test them. It simulates each kind of samples
/// when that is first needed, and charges the meter for it.
pub(crate) struct Guesser<'p> {
    context: &'p Context<'p>,
    /// The routine invariants, once they have been asked for.
    pub routine: Option<Rc<[Cube]>>,
    draft: Option<Draft>,
    states: Option<StateSamples<'p>>,
    shapes: Shapes,
    steps: Option<Vec<Rc<SampledStep>>>,
    refuted: Option<RefutedClaims>,
}

impl<'p> Guesser<'p> {
    pub(crate) fn new(context: &'p Context<'p>) -> Self {
        Guesser {
            context,
            routine: None,
            draft: None,
            states: None,
            shapes: Shapes::default(),
            steps: None,
            refuted: None,
        }
    }

    /// Returns the routine invariants of the program. The first call finds them.
    pub(crate) fn routine_invariants(&mut self, meter: &mut Meter) -> Rc<[Cube]> {
        if !self.context.uses(Mechanism::StateTemplates) {
            return Rc::default();
        }
        if let Some(cubes) = &self.routine {
            return cubes.clone();
        }
        let Context { program, rules, .. } = self.context;
        let keyed_tables = self.keyed_tables();
        let mut templates = Templates::new(rules, &self.samples(meter).index);
        templates.add_all();
        if program
            .properties
            .iter()
            .any(|property| program.convergence(property.relation).is_some())
        {
            templates.add_clock_bounds(&keyed_tables);
            templates.add_owner_bounds();
            templates.add_unique_stamps();
        }
        let found = templates.found.into();
        self.routine.insert(found).clone()
    }

    /// Returns invariants that relate a state to its past, and may read `events` with `ever`. A
    /// proof with a prophecy also gets those about [`monotonicity`].
    pub(crate) fn history_invariants(
        &mut self,
        events: &PredicateSet,
        has_prophecy: bool,
        meter: &mut Meter,
    ) -> Vec<Cube> {
        if !self.context.uses(Mechanism::HistoryTemplates) {
            return Vec::new();
        }
        let Context { program, rules, .. } = self.context;
        let keyed_tables = self.keyed_tables();
        let mut templates = Templates::new(rules, &self.samples(meter).index);
        let inputs = program.may_rules().map(|rule| predicate_of(rule.relation)).collect();
        templates.add_provenance(events, &inputs);
        if has_prophecy {
            templates.add_monotonicity(&keyed_tables, events);
        }
        templates.found
    }

    fn keyed_tables(&self) -> Vec<PredicateId> {
        let keyed = self.context.program.keys.iter().map(|key| predicate_of(key.relation));
        keyed.filter(|&table| self.context.rules.has_state(table)).collect()
    }

    /// Returns all events and messages, if each message just passes an event on, as in an
    /// operation-based CRDT. The state of a node then depends on what it has ever received.
    pub(crate) fn operation_events(&self) -> Option<PredicateSet> {
        let rules = &self.context.rules;
        let is_event = |predicate: &Predicate| predicate.is_event && predicate.relation.is_some();
        let events = rules.predicates_where(is_event).collect();
        let mut sends = rules.clauses.iter().filter(|clause| {
            clause.is_async() && rules[clause.head.predicate].is_message_or_timer()
        });
        let are_operations = sends.all(|clause| missing_effect(rules, clause, &events).is_some());
        (are_operations && !self.context.program.has(Feature::Omissions)).then_some(events)
    }

    /// Returns states of simulated runs.
    pub(crate) fn samples(&mut self, meter: &mut Meter) -> &mut StateSamples<'p> {
        let samples = self.states.get_or_insert_with(|| StateSamples::new(self.context));
        samples.fill(meter);
        samples
    }

    /// Returns the cheapest cube that excludes one of the states of a request, with its index.
    pub(crate) fn generalize(
        &mut self,
        request: &CubeRequest<'_>,
        meter: &mut Meter,
    ) -> Option<(Cube, usize)> {
        let samples = self.states.get_or_insert_with(|| StateSamples::new(self.context));
        samples.fill(meter);
        samples.add_runs_like(&request.states.first()?.facts, meter);

        self.shapes.forget_unmatched(|_| true);
        let mut generalizer = Generalizer::new(self.context, &samples.index, request);
        generalizer.further = self.draft.as_ref().map(|draft| &draft.reachable);
        let found = generalizer.cheapest_cubes(&mut self.shapes).pop();
        meter.spend(generalizer.work());
        found.map(|it| (it.cube, it.state))
    }

    /// Returns the laws of the static views that count their steps, in the order of their proofs.
    pub(crate) fn sequence_laws(&mut self, meter: &mut Meter) -> Vec<Cube> {
        if !self.context.uses(Mechanism::StateTemplates) {
            return Vec::new();
        }
        let mut templates = Templates::new(&self.context.rules, &self.samples(meter).index);
        templates.add_sequence_laws();
        templates.found
    }

    /// Returns cubes that probably prove the goals at rest and the `stated` cubes, and that read
    /// only these tables. The first call drafts them.
    pub(crate) fn draft(
        &mut self,
        tables: Vec<RelationAspect>,
        stated: Vec<Cube>,
        meter: &mut Meter,
    ) -> Vec<Cube> {
        if self.draft.is_none() {
            let routine = self.routine_invariants(meter);
            let mut draft = draft::draft(self.context, tables, stated, &routine, meter);
            let samples = self.samples(meter);
            draft.lemmas.retain(|cube| !samples.index.has_match(cube));
            self.draft = Some(draft);
        }
        self.drafted().to_vec()
    }

    /// Returns the cubes of the [draft](Self::draft), if there is one.
    pub(crate) fn drafted(&self) -> &[Cube] {
        self.draft.as_ref().map_or(&[], |draft| &draft.lemmas)
    }

    /// Returns steps of simulated runs.
    pub(crate) fn sampled_steps(&mut self) -> Vec<Rc<SampledStep>> {
        self.steps.get_or_insert_with(|| samples::sample_steps(self.context)).clone()
    }

    /// Whether simulated runs suggest that a claim is false.
    pub(crate) fn is_refuted(&mut self, claim: &ConfluenceClaim, meter: &mut Meter) -> bool {
        if self.refuted.is_none() && self.context.limits.simulates {
            let refuted = RefutedClaims::simulate(self.context);
            meter.spend(refuted.work);
            self.refuted = Some(refuted);
        }

        let Some(refuted) = &self.refuted else { return false };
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
}
