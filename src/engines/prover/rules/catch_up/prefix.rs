//! Catching up by *prefix*, after Kahn (*The Semantics of a Simple Language for Parallel
//! Programming*, 1974): a machine passes through the same sequence of states in both runs.
//!
//! The *state* of a machine is what a node has stored of its predicates, and a step *moves* it if
//! it changes that. Both runs start in the same state. If the sequence of the first run up to S is
//! a prefix of that of the second, then the second run either leaves the state of S by some step,
//! or *rests* in it through all late steps. We call these steps *aligned* with S. The obligation
//! is that if S moves, some aligned step has the same result. One that rests cannot.
//!
//! A machine that is *driven* by inputs instead moves only in steps that take one, which must be
//! shown for both runs, and so without a hypothesis. The [partner](super::fairness) of S then
//! starts in the same state as S, and must have the same result.

use super::fairness::{late_step, partner};
use super::law::Cue::{False, Needed, True};
use super::law::{Law, actor, current, in_first_run, is_late, moments};
use super::steps::Stage::{Holds, Sent, Stored};
use super::steps::{Described, StepTheory, timed};
use super::{CatchUpObligation, Phase};
use crate::claims::Machine;
use crate::encoding::equal;
use crate::translate::{ClauseBody, ClauseLiteral, PredicateId, PredicateKind};
use dedalus::plant_bug;
use itertools::{Itertools as _, iproduct};
use smt::terms::{SmtTerm, Sort};

/// The cost of deriving all facts of a step in which the second run may move.
const EXPLORE_COST: u8 = 30;

impl Machine {
    fn first_predicate(&self) -> PredicateId {
        *self.predicates.first().expect("internal error: a machine without predicates")
    }

    fn name(&self, subject: &str) -> String {
        let predicates = self.predicates.iter().join("-");
        format!("{subject}!{predicates}!{}!{}", self.key_width, self.is_driven)
    }

    /// Returns the step of the second run that leaves the state of S, or else a late one. Like the
    /// name of a Skolem function, its name has a `?`.
    fn aligned_step(&self, key: &[SmtTerm]) -> SmtTerm {
        SmtTerm::apply(self.name("aligned?"), key.to_vec(), Sort::Int)
    }
}

impl StepTheory<'_> {
    pub(super) fn prefix_obligations(
        &mut self,
        machine: &Machine,
    ) -> Option<Vec<CatchUpObligation>> {
        let state = self.state_of(machine)?;
        let names = self.context.names(machine.predicates.clone());
        let takes_input = self.takes_input(&current(), &actor(self.rules));
        let key = &self.some_row(machine.first_predicate())[..machine.key_width];
        let other = if machine.is_driven { partner(&current()) } else { machine.aligned_step(key) };
        let moves = self.moves(machine, &state, &current(), key);
        let rests = self.rests(machine, key);

        let mut obligations = Vec::new();
        let mut require = |title: String, phase, body: ClauseBody| {
            obligations.push(CatchUpObligation {
                title,
                phase,
                violation: vec![Law::fact(body), self.explore_chances().costing(EXPLORE_COST)],
            });
        };
        if machine.is_driven {
            let moves_by_itself = vec![moves.clone(), !takes_input.clone()];
            plant_bug!(self.omitted, "driven", moves_by_itself = vec![!in_first_run(&current())]);
            require(format!("only inputs change {names}"), Phase::Unconditional, moves_by_itself);
        }

        // Both steps start in the same state, so they differ only if just one changes some fact.
        // Each case says which, and what else is known.
        let now = current();
        let cases = if machine.is_driven {
            vec![(&now, &other, takes_input.clone()), (&other, &now, takes_input)]
        } else {
            vec![(&now, &other, rests.clone()), (&now, &other, !rests), (&other, &now, moves)]
        };
        for ((changer, keeper, condition), &predicate) in iproduct!(cases, &state) {
            let row = self.some_row(predicate.id());
            let adds = [
                !self.at(Stored, predicate, &now, &row),
                self.carries(predicate, changer, &row),
                !self.carries(predicate, keeper, &row),
            ];
            let removes = adds.clone().map(|literal| !literal);
            let changes =
                if self.declaration(predicate).is_kept { vec![adds] } else { vec![adds, removes] };
            for change in changes {
                let body = change.into_iter().chain([condition.clone()]).collect();
                require(format!("every run changes {names} as one run does"), Phase::Move, body);
            }
        }
        Some(obligations)
    }

    /// The obligations that only steps with an input send a message, and that partners send the
    /// same. Each node then sends the same sequence in both runs.
    pub(super) fn send_obligations(&self, message: Described) -> Vec<CatchUpObligation> {
        let row = self.row(message);
        let sends = |step: &SmtTerm| self.at(Sent, message, step, &row);
        let takes_input = self.takes_input(&current(), &actor(self.rules));
        let violation = Law::fact([sends(&current()), !takes_input.clone()]).case([
            sends(&current()),
            takes_input,
            !sends(&partner(&current())),
        ]);

        let title =
            format!("the inputs of a node determine the {} that it sends", self.name(message));
        vec![CatchUpObligation { title, phase: Phase::Effect, violation: vec![violation] }]
    }

    /// Describes the steps that are aligned with S, for each machine at the actor.
    pub(super) fn prefix_hypothesis(&mut self, machine: &Machine, phase: &Phase) -> Vec<Law> {
        let Some(state) = self.state_of(machine) else { return Vec::new() };
        let [t] = moments();
        let actor = actor(self.rules);
        let key = &self.encoding.row_at(machine.first_predicate(), &actor)[..machine.key_width];
        let (aligned, _) =
            self.helper(&machine.name("aligned"), PredicateKind::Input, &timed(&t, key));
        let rests = self.rests(machine, key);
        let chosen = machine.aligned_step(key);
        let [chosen_moves, current_moves] =
            [&chosen, &current()].map(|step| self.moves(machine, &state, step, key));
        let is_aligned = |step: &SmtTerm| self.encoding.atom(aligned, &timed(step, key));

        let is_step = self.step(&chosen, &actor);
        let leaves = vec![
            is_step,
            self.chance(&chosen),
            !in_first_run(&chosen),
            is_aligned(&chosen),
            chosen_moves,
            !rests.clone(),
        ];
        let stays = vec![equal(&chosen, &late_step(&actor)), rests.clone()];
        plant_bug!(self.omitted, "may leave", leaves = stays.clone());
        plant_bug!(self.omitted, "may rest", stays = leaves.clone());
        let mut alignment = Law::fact(leaves).case(stays).for_all(&key[1..]);

        let is_resting = [rests, self.step(&t, &actor), is_late(&t)];
        let mut laws = vec![Law::given(is_resting.clone()).case([is_aligned(&t)])];
        if machine.is_driven {
            let takes_input = self.takes_input(&current(), &actor);
            alignment.premise.push(!takes_input.clone());
            laws.push(Law::given([takes_input]).case([is_aligned(&partner(&current()))]));
        }

        for predicate in state {
            let row = self.encoding.row_at(predicate.id(), &actor);
            let stored = |step| self.at(Stored, predicate, step, &row);
            let now = current();
            let holds = self.at(Holds, predicate, &now, &row);
            alignment =
                alignment.on([Needed(holds)]).on([Needed(stored(&now))]).on([False(stored(&now))]);
            for [from, to] in [[&now, &t], [&t, &now]] {
                let law =
                    Law::given([is_aligned(&t), stored(from)]).case([stored(to)]).without_causes();
                let law = law.on([True(is_aligned(&t)), True(stored(from))]);
                laws.push(law.on([True(is_aligned(&t)), False(stored(to))]));
            }

            let carried = self.carries(predicate, &t, &row);
            for [has, also_has] in [[stored(&now), carried.clone()], [carried, stored(&now)]] {
                laws.push(
                    Law::given(is_resting.clone().into_iter().chain([has]))
                        .case([also_has])
                        .without_causes(),
                );
            }

            // By now, the move of S itself is part of the hypothesis.
            if *phase == Phase::Effect {
                let carries = |step| self.carries(predicate, step, &row);
                let law = Law::given([carries(&now), current_moves.clone(), is_aligned(&chosen)]);
                laws.push(law.case([carries(&chosen)]).on([True(carries(&now))]));
            }
        }
        laws.push(alignment.on([Needed(current_moves)]));
        laws
    }

    fn rests(&mut self, machine: &Machine, key: &[SmtTerm]) -> ClauseLiteral {
        let (resting, _) = self.helper(&machine.name("rests"), PredicateKind::Input, key);
        self.encoding.atom(resting, key)
    }

    /// Returns the predicates of a machine, if the theory covers all of them.
    fn state_of(&self, machine: &Machine) -> Option<Vec<Described>> {
        machine.predicates.iter().map(|&predicate| self.described(predicate)).collect()
    }

    /// Returns the literal that a step moves the machine with this key.
    fn moves(
        &mut self,
        machine: &Machine,
        state: &[Described],
        step: &SmtTerm,
        key: &[SmtTerm],
    ) -> ClauseLiteral {
        let (moving, is_new) =
            self.helper(&machine.name("moves"), PredicateKind::Derived, &timed(step, key));
        let moves = self.encoding.atom(moving, &timed(step, key));
        if !is_new {
            return moves;
        }

        let [t] = moments();
        for &predicate in state {
            let row = self.row(predicate);
            let before = self.at(Stored, predicate, &t, &row);
            let after = self.carries(predicate, &t, &row);
            for [has, lacks] in [[after.clone(), before.clone()], [before, after]] {
                let body = vec![self.step(&t, &row[0]), has, !lacks];
                self.encoding.add_clause(moving, (timed(&t, &row[..machine.key_width]), body));
            }
        }
        moves
    }
}
