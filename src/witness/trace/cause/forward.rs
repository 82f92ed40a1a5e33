//! Looks for the cause right at the decision: the first rule that fires differently there, among
//! those on which an affected relation can depend.

use super::{Cause, CauseSearch, Moment};
use crate::decision::DecisionKind;
use crate::trace::clauses::Action;
use crate::trace::facts::Relations;
use dedalus::graph::reachable;
use dedalus::program::RelationId;

const EFFECTS: [Action; 3] = [Action::Write, Action::Derive, Action::Send];

impl<'a> CauseSearch<'a> {
    pub(super) fn first_difference(&mut self, affected: RelationId) -> Option<Cause<'a>> {
        let clauses = self.clauses;
        let relevant: Relations = reachable([affected], |relation| {
            let rules =
                clauses.with_head(relation).chain(&clauses.offers).chain(&clauses.cancellations);
            rules.filter(move |rule| rule.target == relation).flat_map(|rule| rule.reads())
        });

        self.visited.clear();
        let choices = [0, 1].map(|side| self.moment(side, self.decision.step));
        match self.decision.kind {
            DecisionKind::Fault => {
                choices.iter().find_map(|&at| self.blame_second_copy(at, &relevant))
            }
            DecisionKind::Order | DecisionKind::Batch => {
                let disabled = choices.iter().find_map(|&at| self.blame_offer(at));
                disabled.or_else(|| self.blame_racing_effect(&relevant))
            }
            DecisionKind::Loop => None,
        }
    }

    /// Blames the `may` or `must` rule of a choice, if the other choice disables it.
    fn blame_offer(&mut self, here: Moment<'a>) -> Option<Cause<'a>> {
        let input = here.step.triggers.first()?;
        let offer = self.clauses.offer_of(here.scope(), input)?;
        let there =
            self.moments(1 - here.side).skip(1).find(|there| there.step.node == here.step.node)?;
        if self.clauses.offer_of(there.scope(), input).is_some() {
            return None;
        }
        self.blame_premises(&offer, input, here, there)
    }

    /// Blames a write or a message that the racing steps of only one run have.
    fn blame_racing_effect(&mut self, relevant: &Relations) -> Option<Cause<'a>> {
        self.horizon = 2;
        let moments = self.moments(0).chain(self.moments(1));
        let racing = Vec::from_iter(moments.filter(|&moment| self.is_racing(moment)));
        racing.into_iter().find_map(|here| {
            let mut effects = here.step.results().filter(|fact| relevant.contains(&fact.relation));
            effects.find_map(|fact| self.blame_effect(fact, here, &EFFECTS))
        })
    }

    /// Blames the rule that reads a duplicated message, if the second copy has an effect too.
    fn blame_second_copy(&self, sender: Moment<'a>, relevant: &Relations) -> Option<Cause<'a>> {
        let clauses = self.clauses;
        sender.step.duplicated_messages().find_map(|message| {
            let here =
                self.moments(sender.side).filter(|at| at.step.triggers.contains(message)).nth(1)?;
            let mut effects = here.step.results().filter(|fact| relevant.contains(&fact.relation));
            effects.find_map(|effect| {
                let support = clauses.support_of_effect(here.run, here.step, effect, &EFFECTS)?;
                if support.triggers.first() != Some(message) {
                    return None;
                }

                let reader =
                    *support.chain.iter().rfind(|clause| !clauses.is_generated(clause.target))?;
                let helper = support.helpers.iter().find(|(_, helper)| helper.span == reader.span);
                let head = helper.map_or(effect, |(fact, _)| fact);
                let what = clauses.show_fact(message);
                here.blame(
                    reader,
                    head,
                    format!("In {}, this rule fires on the second {what}", here.name()),
                )
            })
        })
    }
}
