//! States the choice of seals as an integer program, which gets a further constraint for each plan
//! that fails. [`super::search`] explains why the first plan that works is the cheapest.
//!
//! A *point* is a rule that may have to wait until a relation is complete. A *channel* is an async
//! rule, and a *group* consists of channels that feed each other, whose end is detected by a vote.

use crate::coordinate::cheapest::{SelectionConstraint, cheapest_selection};
use crate::coordinate::price::{CostModel, Prices};
use crate::coordinate::rewrite::seal::named_sender;
use crate::coordinate::rewrite::{ChannelGraph, SealMethod, Sealing};
use dedalus::program::Program;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// A binary variable of the integer program. The numbers are indexes into [`ChannelGraph`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Choice {
    /// A point waits for all senders.
    WaitForAll(usize),
    /// A point waits only for the sender that its rule names.
    WaitForSender(usize),
    /// A channel is sealed.
    Seal(usize, SealMethod),
    /// The channels of a group vote.
    Vote(usize),
}

/// The integer program that selects which points wait, and how their channels are sealed.
pub(super) struct SealSelection {
    choices: Vec<Choice>,
    /// The price of each choice.
    costs: Vec<u64>,
    constraints: Vec<SelectionConstraint>,
}

impl SealSelection {
    /// Creates the integer program in which no point has to wait yet.
    pub(super) fn new(
        program: &Program,
        channels: &ChannelGraph,
        model: &CostModel,
        prices: Prices,
    ) -> Self {
        let choices = all_choices(program, channels);
        let price = |choice: Choice| match choice {
            Choice::WaitForAll(_) => model.wait_for_all(),
            Choice::WaitForSender(_) => CostModel::WAIT_FOR_SENDER,
            Choice::Seal(channel, method) => model.seal(channel, method),
            Choice::Vote(group) => model.vote(&channels.groups[group].channels),
        };
        let costs = choices.iter().map(|&choice| price(choice).total(prices)).collect();
        let constraints = dependency_constraints(channels, &choices);
        SealSelection { choices, costs, constraints }
    }

    /// Returns the cheapest plan that is not excluded, or `None` if the solver finds none.
    pub(super) fn cheapest(&self) -> Option<Sealing> {
        let selected = cheapest_selection(&self.costs, &self.constraints)?;

        let mut wait_for_all = BTreeSet::new();
        let mut wait_for_sender = BTreeSet::new();
        let mut channels = BTreeMap::new();
        for index in selected.into_iter().positions(|is_selected| is_selected) {
            match self.choices[index] {
                Choice::WaitForAll(point) => {
                    wait_for_all.insert(point);
                }
                Choice::WaitForSender(point) => {
                    wait_for_sender.insert(point);
                }
                Choice::Seal(channel, method) => {
                    channels.insert(channel, method);
                }
                // A plan does not list votes, because a group can be sealed in no other way.
                Choice::Vote(_) => {}
            }
        }

        Some(Sealing {
            points: wait_for_sender.union(&wait_for_all).copied().collect(),
            by_sender: wait_for_sender.difference(&wait_for_all).copied().collect(),
            channels,
            keeps_next: false,
        })
    }

    /// Excludes a failed plan, and all plans that wait for no more than it does.
    pub(super) fn exclude(&mut self, failed: &Sealing) {
        let waits_for_more = |choice: &Choice| match choice {
            Choice::WaitForAll(point) => {
                !failed.points.contains(point) || failed.by_sender.contains(point)
            }
            Choice::WaitForSender(point) => !failed.points.contains(point),
            Choice::Seal(..) | Choice::Vote(_) => false,
        };
        let any_of = self.choices.iter().positions(waits_for_more).collect();
        self.constraints.push(SelectionConstraint { if_selected: Vec::new(), any_of });
    }
}

fn all_choices(program: &Program, channels: &ChannelGraph) -> Vec<Choice> {
    let mut choices = Vec::new();
    for point in 0..channels.points.len() {
        choices.push(Choice::WaitForAll(point));
        if named_sender(program, channels, point).is_some() {
            choices.push(Choice::WaitForSender(point));
        }
    }
    for channel in channels.channels.iter().positions(|channel| channel.group.is_none()) {
        choices.push(Choice::Seal(channel, SealMethod::Counts));
        choices.push(Choice::Seal(channel, SealMethod::Acknowledgements));
    }
    choices.extend((0..channels.groups.len()).map(Choice::Vote));
    choices
}

/// Requires a seal for each channel that a selected choice waits for.
fn dependency_constraints(channels: &ChannelGraph, choices: &[Choice]) -> Vec<SelectionConstraint> {
    let index_of: BTreeMap<Choice, usize> = choices.iter().copied().zip(0..).collect();
    let mut constraints = Vec::new();
    for (&choice, &index) in &index_of {
        let awaits = match choice {
            Choice::WaitForAll(point) | Choice::WaitForSender(point) => {
                &channels.points[point].awaits()
            }
            Choice::Seal(channel, _) => &channels.channels[channel].awaits,
            Choice::Vote(group) => &channels.groups[group].awaits,
        };
        for &channel in &awaits.channels {
            let by_counts = Choice::Seal(channel, SealMethod::Counts);
            let seals = if let Choice::WaitForSender(_) = choice {
                // To wait for a single sender, a rule needs the number of its messages.
                vec![by_counts]
            } else if let Some(group) = channels.channels[channel].group {
                vec![Choice::Vote(group)]
            } else {
                vec![by_counts, Choice::Seal(channel, SealMethod::Acknowledgements)]
            };
            let any_of = seals.iter().map(|seal| index_of[seal]).collect();
            constraints.push(SelectionConstraint { if_selected: vec![index], any_of });
        }
    }
    constraints
}
