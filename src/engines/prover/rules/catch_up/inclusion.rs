//! Catching up by *inclusion*: each fact of the first run holds in some step of the second. For
//! *improvement*, a fact with a better last column will do.
//!
//! There is one obligation for each rule: it derives a fact in the step S, but no step of the
//! second run has, stores or sends that fact. What is stored holds in the node's next step, and
//! what is sent arrives. Facts for a numbered step are the same in all runs.

use super::fairness::late_step;
use super::law::Cue::{False, Needed, True};
use super::law::{
    Law, actor, before, constant_for, current, in_first_run, is_late, moments, moved, same_run,
    up_to,
};
use super::steps::Stage::{self, *};
use super::steps::{Described, StepTheory};
use super::{CatchUpObligation, Phase};
use crate::claims::Direction;
use crate::encoding::{equal, equal_rows, truth};
use crate::translate::{ClauseAtom, ClauseBody, ClauseLiteral, NormalClause, PredicateId};
use dedalus::plant_bug;
use dedalus::program::RuleKind;
use smt::terms::SmtTerm;

/// The cost of looking at the step in which the second run has caught up on a fact, unless that
/// fact is a passing one of S itself.
const WITNESS_COST: u8 = 60;
/// The same for a stored fact of S that some step of the second run misses.
const MISSED_COST: u8 = 4;
/// The same for any other mutable fact of S.
const MUTABLE_COST: u8 = 70;
/// The cost of [`StepTheory::late_splits`].
const SPLIT_COST: u8 = 16;
/// The cost of carrying a fact over to the other run by a claim that is already proved.
const TRANSFER_COST: u8 = 120;

/// The same for a fact that S misses, or a choice.
const RETURN_COST: u8 = 24;
/// The cost of trying the rule in a step that is no likely chance for it.
const ANY_STEP_COST: u8 = 120;

/// Returns the rows that are as good as `row`, as a pattern and a condition.
fn covering(row: &[SmtTerm], better: Option<Direction>) -> (Vec<SmtTerm>, ClauseLiteral) {
    let (Some(direction), [key @ .., value]) = (better, row) else {
        return (row.to_vec(), truth(true));
    };
    let other = SmtTerm::variable("Better_", value.sort());
    let is_as_good = !ClauseLiteral::Test(direction.leads(&other, value));
    ([key, &[other]].concat(), is_as_good)
}

impl StepTheory<'_> {
    /// Returns `None` unless clauses derive all facts of the predicate, and none can be cancelled.
    pub(super) fn inclusion_obligations(
        &self,
        predicate: Described,
        better: Option<Direction>,
    ) -> Option<Vec<CatchUpObligation>> {
        let declaration = self.declaration(predicate);
        let may_be_cancelled =
            declaration.is_message_or_timer() && !self.is_sure_to_arrive(predicate.id());
        if !declaration.is_derived() || may_be_cancelled {
            return None;
        }

        let title = format!("every run derives the {} that one run does", self.name(predicate));
        let obligation = |phase, body: ClauseBody, row: &[SmtTerm]| {
            let violation = [
                vec![Law::fact(body.clone())],
                self.late_splits(&body),
                self.never_derived(predicate, row, better),
            ]
            .concat();
            CatchUpObligation { title: title.clone(), phase, violation }
        };
        if declaration.is_offer() {
            let row = self.some_row(predicate.id());
            let is_taken = self.at(Holds, predicate, &current(), &row);
            return Some(vec![obligation(Phase::Input, vec![is_taken], &row)]);
        }

        let clauses = self.rules.clauses_of(predicate.id()).filter(|clause| clause.step.is_none());
        let obligations = clauses.map(|clause| {
            let (row, body) = self.fired_in_current_step(clause);
            let phase = self.phase_of(clause, &body);
            let late = late_step(&actor(self.rules));
            let also_late = |is_chosen: fn(&&ClauseLiteral) -> bool| {
                let copies =
                    body.iter().filter(is_chosen).map(|literal| moved(literal, &current(), &late));
                copies.chain(body.clone()).collect()
            };
            plant_bug!(
                self.omitted,
                "other run",
                return obligation(
                    phase,
                    also_late(|literal| literal.positive_atom().is_none()),
                    &row
                )
            );
            plant_bug!(
                self.omitted,
                "not yet derived",
                return obligation(phase, also_late(|_| true), &row)
            );
            obligation(phase, body, &row)
        });
        Some(obligations.collect())
    }

    /// Returns constants for a fact at the actor.
    pub(super) fn some_row(&self, predicate: PredicateId) -> Vec<SmtTerm> {
        let mut row = Vec::from_iter(self.encoding.row(predicate).iter().map(constant_for));
        row[0] = actor(self.rules);
        row
    }

    /// Returns the head and the body of a clause in the step S, with constants for its variables.
    fn fired_in_current_step(&self, clause: &NormalClause) -> (Vec<SmtTerm>, ClauseBody) {
        let (mut row, mut body) = self.firing(clause, &actor(self.rules));
        let [t] = moments();
        for term in body.iter_mut().flat_map(ClauseLiteral::terms_mut).chain(&mut row) {
            let mut variables = Vec::new();
            term.collect_free_variables(&mut variables);
            let value = |variable: &SmtTerm| {
                if *variable == t { current() } else { constant_for(variable) }
            };
            let substitution = variables.iter().map(|variable| (variable.clone(), value(variable)));
            *term = term.replacing(&Vec::from_iter(substitution));
        }
        (row, body)
    }

    fn phase_of(&self, clause: &NormalClause, body: &[ClauseLiteral]) -> Phase {
        plant_bug!(self.omitted, "lower strata", return Phase::Effect);
        if !clause.is_deductive() {
            return Phase::Effect;
        }

        let head = clause.head.predicate;
        let mut premises = Vec::new();
        for predicate in self.recursion(head) {
            let atoms = body.iter().filter_map(ClauseLiteral::positive_atom);
            for atom in atoms.filter(|atom| Some(atom.predicate) == self.copy(Holds, predicate)) {
                premises.push(ClauseAtom { predicate, arguments: atom.arguments[1..].to_vec() });
            }
        }
        Phase::Deduction { head, premises }
    }

    /// Makes the solver decide whether the views in a body hold in a late step, even if something
    /// else keeps the rule from firing there. A lemma may then apply to them.
    fn late_splits(&self, body: &[ClauseLiteral]) -> Vec<Law> {
        let views = self.local.iter().filter(|&&view| self.rules.is_view(view));
        let copies = Vec::from_iter(views.map(|&view| self.copy(Holds, view)));
        let atoms = body.iter().filter(|literal| {
            literal.positive_atom().is_some() && copies.contains(&literal.predicate())
        });
        let split = |atom: &ClauseLiteral| {
            let holds_late = moved(atom, &current(), &late_step(&actor(self.rules)));
            Law::given([atom.clone()])
                .case([holds_late.clone()])
                .case([!holds_late])
                .without_causes()
                .costing(SPLIT_COST)
        };
        atoms.map(split).collect()
    }

    /// Makes the solver derive all it can in the steps in which the second run may catch up.
    pub(super) fn explore_chances(&self) -> Law {
        let [t] = moments();
        Law::given([self.chance(&t), !in_first_run(&t)]).derives(self.is_explored(&t))
    }

    /// Says that no step of the second run has, stores or sends a fact that covers `row`.
    fn never_derived(
        &self,
        predicate: Described,
        row: &[SmtTerm],
        better: Option<Direction>,
    ) -> Vec<Law> {
        let [t] = moments();
        let any_row = self.row(predicate);
        let (pattern, is_as_good) = covering(row, better);
        let fixed = row.len() - usize::from(better.is_some());
        let general = [&any_row[..fixed], &pattern[fixed..]].concat();
        let is_alike = equal_rows(&any_row[..fixed], &row[..fixed]);

        let mut laws = Vec::new();
        for stage in [Holds, Next, Sent] {
            let is_derived = self.at(stage, predicate, &t, &general);
            laws.push(Law::given([
                is_derived,
                !in_first_run(&t),
                is_alike.clone(),
                is_as_good.clone(),
            ]));
        }

        if better.is_some() {
            laws.push(self.explore_chances());
        }

        // These special cases make the solver ask why a rule does not fire.
        let gained = if self.declaration(predicate).is_kept { Fresh } else { Holds };
        let is_step = True(self.step(&t, &actor(self.rules)));
        for stage in [gained, Next, Sent] {
            let law = Law::given([self.at(stage, predicate, &t, row), !in_first_run(&t)]);
            laws.push(law.clone().on([is_step.clone(), True(self.chance(&t))]));
            laws.push(law.on([is_step.clone()]).costing(ANY_STEP_COST));
        }
        let has_it = Law::given([self.at(Holds, predicate, &t, row), !in_first_run(&t)]);
        laws.push(has_it.on([True(self.step(&t, &row[0]))]).costing(ANY_STEP_COST));
        laws
    }

    /// Says that the second run has caught up on all that the first has derived before a phase.
    pub(super) fn inclusion_hypothesis(
        &self,
        predicate: Described,
        better: Option<Direction>,
        phase: &Phase,
    ) -> Vec<Law> {
        let [t] = moments();
        let row = self.row(predicate);
        let stratum = |member: PredicateId| self.context.structure.deductive_component[member];
        let is_complete = match phase {
            Phase::Unconditional | Phase::Holding | Phase::Storing | Phase::Input => false,
            Phase::Deduction { head, .. } => {
                stratum(predicate.id()) < stratum(*head)
                    || self.clauses(predicate.id(), RuleKind::Deductive).is_empty()
            }
            Phase::Move | Phase::Effect => true,
        };

        let so_far = vec![up_to(&t, &current())];
        let mut covered = Vec::new();
        if is_complete {
            covered.push((Holds, so_far));
        } else {
            covered.push((Stored, so_far.clone()));
            covered.push((Holds, vec![before(&t, &current())]));
            if let Phase::Deduction { premises, .. } = phase {
                covered.push((Arrived, so_far));
                for premise in premises.iter().filter(|premise| premise.predicate == predicate.id())
                {
                    let is_premise =
                        vec![equal(&t, &current()), equal_rows(&row, &premise.arguments)];
                    covered.push((Holds, is_premise));
                }
            }
        }
        let laws = covered.into_iter();
        laws.flat_map(|(stage, condition)| self.caught_up(predicate, better, stage, condition))
            .collect()
    }

    /// Says that the facts of a copy which meet a condition hold in the second run before the
    /// horizon. Those that stay are then in all late steps.
    fn caught_up(
        &self,
        predicate: Described,
        better: Option<Direction>,
        stage: Stage,
        condition: ClauseBody,
    ) -> Vec<Law> {
        let [t, u] = moments();
        let row = self.row(predicate);
        let fact = self.at(stage, predicate, &t, &row);
        let given = |extra: &[ClauseLiteral]| {
            Law::given([std::slice::from_ref(&fact), &condition, extra].concat())
        };
        let is_step = self.step(&u, &row[0]);

        let (pattern, is_as_good) = covering(&row, better);
        let holds = self.at(Holds, predicate, &u, &pattern);
        let witness = [holds.clone(), is_step.clone(), !in_first_run(&u), !is_late(&u), is_as_good];
        let in_any_step = given(&[]).case(witness.clone()).on_demand().costing(WITNESS_COST);

        let is_missed =
            [Needed(moved(&fact, &t, &current())), False(self.at(Holds, predicate, &u, &row))];
        let if_missed = given(&[]).case(witness.clone()).now().on(is_missed).without_causes();

        let stays = self.context.structure.grows[predicate.id()] && better.is_none();
        plant_bug!(self.omitted, "facts stay", stays = better.is_none());
        let main = if stays {
            let is_kept = self.declaration(predicate).is_kept;
            let has_it = if is_kept { self.at(Stored, predicate, &u, &row) } else { holds };
            given(&[is_step.clone(), is_late(&u)])
                .derives(has_it.clone())
                .on([True(fact.clone()), True(is_step)])
                .on([True(fact.clone()), False(has_it)])
        } else {
            // For mutable state, a machine says more.
            let cost =
                if self.context.structure.is_carried[predicate.id()] { MUTABLE_COST } else { 0 };
            given(&[])
                .case(witness.into_iter().chain([self.chance(&u)]))
                .now()
                .on_demand()
                .costing(cost)
        };
        if self.rules.has_state(predicate.id()) {
            vec![main, in_any_step, if_missed.costing(MISSED_COST)]
        } else {
            vec![main, in_any_step]
        }
    }

    /// Says that each fact of either run holds in some step of the other.
    pub(super) fn inclusion_laws(&self, predicate: Described) -> Vec<Law> {
        let [t, u] = moments();
        let row = self.row(predicate);
        let fact = |moment: &SmtTerm| self.at(Holds, predicate, moment, &row);
        let law =
            Law::given([fact(&t)]).case([fact(&u), self.step(&u, &row[0]), !same_run(&t, &u)]);
        let mut if_missed = law.clone().on([Needed(fact(&t)), False(fact(&current()))]);
        if_missed.premise.push(!in_first_run(&t));

        // A choice matters although the violation does not depend on it.
        if self.context.choices().contains(&predicate.id()) {
            let is_made = Law { premise: vec![self.at(Next, predicate, &t, &row)], ..law.clone() };
            return vec![law.clone().now(), is_made.now(), law.costing(RETURN_COST)];
        }
        vec![if_missed.costing(RETURN_COST), law.on_demand().costing(TRANSFER_COST)]
    }
}
