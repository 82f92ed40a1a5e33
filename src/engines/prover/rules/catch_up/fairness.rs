//! What two fair runs with the same inputs have in common, and what the second is sure to do.
//!
//! The *twin* of a step is the step of the other run with the same node and number, which has the
//! same events. If a step takes a node's k-th input from `may` rules, its *partner* is the step
//! that does so in the other run.

use super::law::Cue::{Needed, Term, True};
use super::law::{
    self, Law, actor, before, current, in_first_run, is_late, moments, same_run, up_to,
};
use super::steps::Stage::*;
use super::steps::{Described, StepTheory};
use crate::encoding::{anywhere, equal};
use crate::translate::{ClauseLiteral, PredicateId, PredicateKind, predicate_of};
use dedalus::plant_bug;
use dedalus::program::RelationId;
use smt::terms::{AxiomSource, SmtTerm, Sort};

/// The cost of looking at the corresponding step of the other run, for a step other than S.
const CORRESPONDENCE_COST: u8 = 60;
/// The cost of asking whether a message or a timer goes on arriving forever.
const RECURRENCE_COST: u8 = 100;

fn twin(step: &SmtTerm) -> SmtTerm {
    SmtTerm::apply("twin", vec![step.clone()], Sort::Int)
}

pub(super) fn partner(step: &SmtTerm) -> SmtTerm {
    SmtTerm::apply("partner", vec![step.clone()], Sort::Int)
}

/// Returns some late step of a node.
pub(super) fn late_step(node: &SmtTerm) -> SmtTerm {
    SmtTerm::apply("late-step", vec![node.clone()], Sort::Int)
}

/// Returns a law about a step and its counterpart twice, so that it costs nothing for the step S.
fn first_for_current_step(law: Law) -> [Law; 2] {
    [law.clone().now().on_demand(), law.on_demand().costing(CORRESPONDENCE_COST)]
}

impl StepTheory<'_> {
    pub(super) fn laws_of_fair_runs(&mut self) -> Vec<Law> {
        let [t, number] = moments();
        let mut general = vec![
            Law::fact(self.takes_late_step(&actor(self.rules))),
            Law::given([self.number(&t, &number)])
                .case([self.number(&twin(&t), &number)])
                .on_demand(),
        ];
        general.extend(self.correspondence_laws(twin, self.steps));
        general.extend(self.correspondence_laws(partner, self.inputs));
        let mut laws = law::numbered("fair", AxiomSource::Runs, general);

        let brief = self.rules.brief_predicates();
        for described in self.all_described() {
            let predicate = described.id();
            if self.rules.is_view(predicate) {
                continue;
            }

            let row = self.encoding.row(predicate);
            let fact = |moment: &SmtTerm| self.at(Holds, described, moment, &row);
            let mut own = self.input_laws(described).unwrap_or_default();
            let is_deterministic = self.context.structure.is_deterministic[predicate];
            plant_bug!(self.omitted, "only events", is_deterministic = true);
            if is_deterministic {
                let law = Law::given([fact(&t)]).case([fact(&twin(&t))]);
                own.extend(first_for_current_step(law));
            }
            if brief.contains(&predicate) {
                own.push(Law::given([fact(&t), is_late(&t)]));
            } else if self.is_sure_to_arrive(predicate) && !self.rules[predicate].is_kept {
                own.extend(self.recurrence_laws(described));
            }
            laws.extend(self.about("fair", predicate, own));
        }
        laws
    }

    /// Whether each fact of a predicate that is sent also arrives, in a later step.
    pub(super) fn is_sure_to_arrive(&self, predicate: PredicateId) -> bool {
        let declaration = &self.rules[predicate];
        plant_bug!(self.omitted, "not cancelled", return declaration.is_message_or_timer());
        declaration.is_message_or_timer() && declaration.cancellations.is_empty()
    }

    fn takes_late_step(&self, node: &SmtTerm) -> [ClauseLiteral; 3] {
        [
            self.chance(&late_step(node)),
            self.step(&late_step(node), node),
            is_late(&late_step(node)),
        ]
    }

    /// `other` pairs the steps in `domain` with those of the same node in the other run, in order.
    fn correspondence_laws(&self, other: fn(&SmtTerm) -> SmtTerm, domain: PredicateId) -> [Law; 3] {
        let [t, u] = moments();
        let node = anywhere(self.rules);
        let applies = |step: &SmtTerm| self.encoding.atom(domain, &[step.clone(), node.clone()]);
        let cues = |step| [Term(other(step)), True(applies(step))];

        [
            Law::given([applies(&t)])
                .case([
                    applies(&other(&t)),
                    self.chance(&other(&t)),
                    self.step(&other(&t), &node),
                    !same_run(&t, &other(&t)),
                    equal(&other(&other(&t)), &t),
                ])
                .on(cues(&t)),
            Law::given([applies(&t), up_to(&t, &current()), is_late(&other(&t))]).on(cues(&t)),
            Law::given([applies(&u), applies(&t), before(&u, &t)])
                .case([before(&other(&u), &other(&t))])
                .on([cues(&t), cues(&u)].concat()),
        ]
    }

    /// A partner takes the same fact, though perhaps from another `may` rule. The step of a `must`
    /// rule is taken again and again, unless it is disabled again and again.
    fn input_laws(&self, offer: Described) -> Option<Vec<Law>> {
        let program = self.context.program;
        let rule = &program.environment.inputs[program.input_rule(RelationId(offer.id().0))?];
        let [t, u] = moments();
        let row = self.row(offer);
        let law = Law::given([self.at(Holds, offer, &t, &row)]);

        if !rule.is_fair {
            let alike = program.may_rules().filter(|other| other.relation == rule.relation);
            let alike: Option<Vec<Described>> =
                alike.map(|other| self.described(predicate_of(other.offer))).collect();
            let taken = alike?.into_iter().map(|other| [self.at(Holds, other, &partner(&t), &row)]);
            return Some(first_for_current_step(taken.fold(law, Law::case)).into());
        }

        let guard = self.described(self.declaration(offer).enabled?)?;
        let is_taken = self.at(Holds, offer, &u, &row);
        let is_disabled = !self.at(Idle, guard, &u, &row);
        plant_bug!(self.omitted, "stays enabled", is_disabled = is_taken.clone());
        let late = |literal| {
            [self.step(&u, &row[0]), is_late(&u), self.moment(&u), self.chance(&u), literal]
        };

        Some(vec![law.case(late(is_taken)).case(late(is_disabled)).now().on_demand()])
    }

    /// A fact that arrives in the second run also does so in a late step, or else for a last time.
    /// In that case it has *ceased*: neither that step nor any late one sends it.
    fn recurrence_laws(&mut self, predicate: Described) -> [Law; 2] {
        let [t, u] = moments();
        let row = self.row(predicate);
        let name = format!("ceased!{}", self.declaration(predicate).name);
        let (ceased, _) = self.helper(&name, PredicateKind::Input, &row);
        let has_ceased = self.encoding.atom(ceased, &row);
        let fact = |stage, moment: &SmtTerm| self.at(stage, predicate, moment, &row);
        let sender = anywhere(self.rules);

        [
            Law::given([fact(Arrived, &t), !in_first_run(&t)])
                .case([fact(Arrived, &u), self.chance(&u), is_late(&u)])
                .case([fact(Arrived, &u), up_to(&t, &u), !fact(Sent, &u), has_ceased.clone()])
                .on_demand()
                .costing(RECURRENCE_COST),
            Law::given([has_ceased.clone(), self.encoding.is_node(&sender)])
                .case(
                    self.takes_late_step(&sender)
                        .into_iter()
                        .chain([!fact(Sent, &late_step(&sender))]),
                )
                .on([True(has_ceased), Needed(fact(Sent, &t)), True(self.step(&t, &sender))]),
        ]
    }
}
