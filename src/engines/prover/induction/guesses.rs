//! Turns a counterexample to an obligation into a further cube of the invariant.
//!
//! The cube is usually about all reachable states. If the counterexample has facts of a recursive
//! view that no derivation supports, it may instead be about that view alone, or about the states
//! at rest. Such a cube is [ordered](super::derivation), so that its proof may use induction.

use super::search::OpenObligation;
use super::solve::{FEW_VALUES, near_goal};
use super::{Induction, Obligation};
use crate::claims::ProofPart;
use crate::cubes::{self, Aspect, Cube, NumericFacts, RelationAspect};
use crate::encoding::EncodedFacts;
use crate::guess::{BadState, CubeRequest, PresumedState, StateScope, Vocabulary, cost_of_cube};
use crate::rations::STEP_QUERY;
use crate::rule::Prover;
use crate::system::Version;
use crate::translate::PredicateId;
use smt::instantiation::{PartialModel, QueryResult};
use std::collections::{BTreeMap, BTreeSet};

/// A part is given up after this many counterexamples, or after that many if guesses are routine.
const MAX_COUNTEREXAMPLES: usize = 40;
const MAX_ROUTINE_COUNTEREXAMPLES: usize = 12;

/// The maximum cost of a routine cube.
const MAX_ROUTINE_COST: usize = 20;

/// The maximum cost of a simple cube.
const MAX_SIMPLE_COST: usize = 18;

/// The maximum cost of a cube that supports the goal, or supports a cube that the goal uses.
const MAX_COST_NEAR_GOAL: usize = 22;

/// Any other cube may cost this much, or a little more than the one that it supports. A simple cube
/// that needs a complicated one is probably false, in states that the simulation has missed.
const MAX_SUPPORTING_COST: usize = 17;
const COST_SLACK: usize = 9;

/// An outcome allows this much more, because its work can be pending in many places.
const FURTHER_COST_FOR_OUTCOMES: usize = 14;

/// A cube starts from the facts near the goal. While these are more than this, the next of those
/// limits applies to their costs.
const MAX_CORE_SIZE: usize = 28;
const NEARER_COSTS: [u32; 7] = [56, 48, 40, 34, 28, 22, 16];

/// What may be guessed, in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Guessing {
    Nothing,
    /// The cubes that are [routine](crate::guess::is_routine).
    Routine,
    /// Those that are worth a try even if the counterexample may be spurious.
    Simple,
    Anything,
}

impl Induction<'_, '_> {
    /// Returns what may be guessed for a part that has failed this often.
    pub(super) fn guessing(&self, failure_count: usize, work_limit: u64) -> Guessing {
        let (guessing, max_count) = match self.work_for_guesses {
            0 if self.guesses_routine => (Guessing::Routine, MAX_ROUTINE_COUNTEREXAMPLES),
            0 => (Guessing::Nothing, 0),
            _ => (Guessing::Anything, MAX_COUNTEREXAMPLES),
        };
        let has_work = self.prover.meter.work_spent < work_limit;
        if has_work && failure_count < max_count { guessing } else { Guessing::Nothing }
    }

    /// Tries to add a cube that excludes the counterexample to `part`, which `root` rests on.
    pub(super) fn strengthen_invariant(
        &mut self,
        root: ProofPart,
        part: ProofPart,
        open: &OpenObligation,
        guessing: Guessing,
    ) -> Option<ProofPart> {
        let model = open.model.as_ref()?;
        let is_near_root =
            part == root || self.proofs.get(&root).is_some_and(|it| it.needs.contains(&part));
        let mut max_cost = match self.cube_of(part) {
            Some(cube) if !is_near_root => MAX_SUPPORTING_COST.max(cost_of_cube(cube) + COST_SLACK),
            _ => MAX_COST_NEAR_GOAL,
        };
        if self.context.has_route() || self.context.task.outcome {
            max_cost += FURTHER_COST_FOR_OUTCOMES;
        }
        match guessing {
            Guessing::Nothing => return None,
            Guessing::Routine => return self.guess_cube(part, &open.obligation, model, None),
            Guessing::Simple => max_cost = max_cost.min(MAX_SIMPLE_COST),
            Guessing::Anything => {}
        }
        if let Some(guess) = self.guess_cube(part, &open.obligation, model, Some(max_cost)) {
            return Some(guess);
        }

        // The facts that matter may have drowned in a large counterexample.
        if is_near_root
            && !model.is_truncated
            && let QueryResult::Saturated(model) =
                self.solve_small(open.obligation.clone(), FEW_VALUES - 1)
        {
            return self.guess_cube(part, &open.obligation, &model, Some(max_cost));
        }
        None
    }

    /// Generalizes a counterexample to a new cube of the invariant. Without a maximum cost, that
    /// must be routine.
    fn guess_cube(
        &mut self,
        failed: ProofPart,
        obligation: &Obligation,
        model: &PartialModel,
        max_cost: Option<usize>,
    ) -> Option<ProofPart> {
        // The first state is reachable, so only a cube about recursive views can exclude it.
        let has_recursion = self.system.encoding.structure.is_recursive.contains(&true);
        if obligation.is_about_first_state() && !has_recursion {
            return None;
        }
        let mut states = self.bad_states(obligation, model);
        if obligation.is_at_rest && model.is_truncated && has_recursion && max_cost.is_some() {
            let mut at_rest = BadState { scope: StateScope::AtRest, ..states[0].clone() };
            for facts in [&mut at_rest.facts, &mut at_rest.core] {
                facts.rows.retain(|(aspect, _), _| *aspect != Aspect::Flying);
            }
            states.push(at_rest);
        }

        let known = self.known_cubes();
        let system = self.system.clone();
        let is_static =
            |cube: &Cube| cubes::tables(cube).all(|(_, it)| system.encoding.is_static(it));
        let wants_laws =
            max_cost > Some(MAX_SIMPLE_COST) && !self.cube_of(failed).is_some_and(is_static);
        let is_wanted = |cube: &Cube, state: &BadState<'_>| {
            // A reordered state lacks all facts of other nodes, which a cube must not take for a
            // flaw.
            let fits = |reordered| {
                cube.present.iter().any(|((aspect, _), _)| *aspect == Aspect::Kept)
                    && super::queries::is_local(&system, cube, reordered)
            };
            let is_known = known.get(cube).is_some_and(|it| it.contains(&kind_for(state)(0)));
            // Static views have countless laws, of which a rough model violates many.
            let is_law = is_static(cube) && cube.present.len() > 1;
            !is_known
                && (!is_law || wants_laws)
                && state.reordered.is_none_or(fits)
                && system.can_express(cube)
        };
        let request = CubeRequest {
            rules: &system.encoding.program,
            states: &states,
            presumed: &self.presumed_reachable,
            max_cost: max_cost.unwrap_or(MAX_ROUTINE_COST),
            is_routine: max_cost.is_none(),
            slack: 0,
            is_wanted: &is_wanted,
        };
        let Prover { guesser, meter, .. } = self.prover;
        let (cube, excluded) = guesser.generalize(&request, meter)?;
        let guess = self.add_guess(cube, kind_for(&states[excluded]), failed.cube_number())?;
        tracing::trace!(
            cube = self.show_part(guess),
            ?guess,
            ?failed,
            work = self.prover.meter.work_spent,
            "guessed"
        );
        Some(guess)
    }

    /// Returns the kinds of parts about each cube that are assumed or given up, all numbered 0.
    fn known_cubes(&self) -> BTreeMap<Cube, BTreeSet<ProofPart>> {
        let mut known = BTreeMap::<Cube, BTreeSet<ProofPart>>::new();
        for &part in self.outline.parts.iter().chain(&self.dropped) {
            let kinds: &[ProofPart] = match part {
                ProofPart::Required(_) => continue,
                ProofPart::Reached(_) => &[ProofPart::Reached(0), ProofPart::AtRest(0)],
                ProofPart::Reordered(_) => &[ProofPart::Reordered(0)],
                ProofPart::AtRest(_) => &[ProofPart::AtRest(0)],
            };
            if let Some(cube) = self.cube_of(part) {
                known.entry(cube.clone()).or_default().extend(kinds);
            }
        }
        known
    }

    /// Whether this kind of part about a cube is neither assumed already nor given up.
    pub(super) fn is_new(&self, cube: &Cube, kind: fn(usize) -> ProofPart) -> bool {
        let Some(number) = self.number_of(cube) else { return true };
        let part = kind(number);
        !self.outline.parts.contains(&part) && !self.dropped.contains(&part)
    }

    /// Assumes a part about a cube, in such a way that the proof of the cube with the number
    /// `user` may use it.
    pub(super) fn add_guess(
        &mut self,
        cube: Cube,
        kind: fn(usize) -> ProofPart,
        user: Option<usize>,
    ) -> Option<ProofPart> {
        let is_inductive = self.recursion(&cube, Version::After).is_some();
        let is_static = cubes::tables(&cube).all(|(_, it)| self.system.encoding.is_static(it));
        let number = self.number_of(&cube).unwrap_or(self.outline.cubes.len());
        let guess = kind(number);
        if guess == ProofPart::AtRest(number) {
            self.outline.cubes.insert(number, cube);
        } else {
            self.assume(cube)?;
        }
        self.outline.parts.insert(guess);

        // Proofs rely on the order, so a cube gets its place only once, and before it has a proof.
        let is_proved = self.proofs.keys().any(|part| part.cube_number() == Some(number));
        let ordered = &mut self.outline.ordered;
        let needs_order = is_inductive || is_static || guess == ProofPart::AtRest(number);
        if needs_order && !is_proved && !ordered.contains(&number) {
            let position = ordered.iter().position(|&other| Some(other) == user);
            ordered.insert(position.unwrap_or(ordered.len()), number);
            self.unfinished.take_if(|(part, _)| part.cube_number() == Some(number));
        }
        Some(guess)
    }

    /// Returns the reachable state of a counterexample, and its reordered state if it has one.
    /// Excluding either of them excludes the counterexample.
    fn bad_states<'o>(
        &self,
        obligation: &'o Obligation,
        model: &PartialModel,
    ) -> Vec<BadState<'o>> {
        // The quorums of a lemma about runs make nearly every absence matter, so none is preferred.
        let negated = if obligation.is_prophetic {
            BTreeSet::new()
        } else {
            obligation.encoding.negatively_read()
        };
        let compares_stamps = self.vocabulary == Vocabulary::Free || self.context.rules.has_fifo();
        let near = near_goal(model);
        let read_state = |copies: BTreeMap<RelationAspect, PredicateId>,
                          reordered: Option<&'o EncodedFacts>| {
            let absence_matters = copies
                .iter()
                .filter(|((aspect, predicate), copy)| {
                    negated.contains(copy)
                        || (*aspect == Aspect::Ever
                            && self.system.encoding.program[*predicate].is_input())
                })
                .map(|(table, _)| *table)
                .collect();
            let read = |model: &PartialModel| {
                NumericFacts::in_model(&obligation.encoding.rules, &copies, model)
                    .with_merged_constants()
            };
            let (mut nearer, mut core) = (near.clone(), read(&near));
            for max_cost in NEARER_COSTS {
                if core.row_count() > MAX_CORE_SIZE && self.looks_nearby() {
                    nearer.facts.retain(|fact| fact.cost <= max_cost || fact.arguments.is_empty());
                    core = read(&nearer);
                }
            }
            BadState {
                facts: read(model),
                core,
                is_simulated: false,
                scope: StateScope::All,
                absence_matters,
                reordered,
                vocabulary: self.vocabulary,
                compares_stamps,
            }
        };

        let mut states = vec![read_state(self.visible_tables(obligation.aspects, None), None)];
        if obligation.second.is_some() {
            states.push(read_state(self.second_tables(obligation), None));
        }
        if let Some(reordered) = &obligation.reordered {
            states.push(read_state(
                self.visible_tables(obligation.aspects, Some(reordered)),
                Some(reordered),
            ));
        }
        states
    }

    /// Makes later guesses treat the state that violates a guess like a simulated one. No cube was
    /// found that excludes its predecessor, so the state is probably reachable.
    pub(super) fn presume_reachable(&mut self, part: ProofPart, mut obligation: Obligation) {
        let (ProofPart::Reached(_), Some(cube)) = (part, self.cube_of(part)) else { return };
        let tables = self.looks_nearby().then(|| cube.present.iter().map(|it| it.0).collect());
        let version =
            if obligation.is_about_first_state() { Version::Start } else { Version::After };
        let copies = self.tables_in(version);

        obligation.encoding.also_reported.extend(copies.values());
        let result = if self.looks_nearby() {
            self.solve_nearby(&obligation, 0)
        } else {
            self.decide(&obligation, STEP_QUERY, false)
        };
        if let QueryResult::Saturated(model) = result {
            let facts = NumericFacts::in_model(&obligation.encoding.rules, &copies, &model)
                .with_merged_constants();
            self.presumed_reachable.push(PresumedState { tables, facts });
        }
    }
}

/// Returns the kind of part that excludes a state.
fn kind_for(state: &BadState<'_>) -> fn(usize) -> ProofPart {
    match state.scope {
        StateScope::AtRest => ProofPart::AtRest,
        StateScope::All if state.reordered.is_some() => ProofPart::Reordered,
        StateScope::All => ProofPart::Reached,
    }
}
