//! Turns a path of the search into a *plan*: the steps that a run of the program should take.
//!
//! Moves are written out, and a free step is repeated once for each copy of a lasting message that
//! a later step needs from it. A message may have become lasting by a join or by pumping, and have
//! no such step. Then the plan fails when it is executed.

use super::configurations::Sending;
use super::ids::{ConfigurationId, List, MessageId, StepId};
use super::loops::{Loops, Origin};
use super::moves::{Kind, Transition};
use super::states::{FreeSteps, State, Variant};
use super::stems::{Move, unpack};
use super::steps::{Source, Steps};
use super::tables::{Access, Tables};
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::cover::{Cover, Store};
use semantics::budget::Bound;

/// Each repetition of a free step can need several of an earlier one, so we give up after this
/// many.
const MAX_REPETITIONS: usize = 1 << 16;

/// Planning takes quadratic time, so beyond this many steps it checks the limits. A shorter plan is
/// finished even after a timeout.
const LONG: usize = 1 << 10;

/// A step of a plan.
#[derive(Debug, Clone, Copy)]
pub struct Planned {
    pub step: StepId,
    /// The multiset of messages that it receives.
    pub received: List<MessageId>,
    pub variant: Variant,
    /// Whether it can be repeated, and how often it is taken.
    is_free: bool,
    pub times: u32,
}

/// The states of the search for stems.
pub struct Paths<'a> {
    pub cover: &'a Cover,
    pub store: &'a mut dyn Store,
}

impl Paths<'_> {
    /// Returns the states from the initial one to `state`, each with the move that leads to it.
    pub fn to(&mut self, state: u32) -> Result<Vec<(State, Move)>, Bound> {
        let path: Vec<u32> = self.cover.path(state).collect();
        let words = self.cover.fetch(self.store, &path)?.words;
        Ok(words.chunks_exact(words.len() / path.len()).rev().map(unpack).collect())
    }

    /// Returns those of some states that nothing covers, each with its index in `states`.
    pub fn uncovered(&mut self, states: &[u32]) -> Result<Vec<(usize, State)>, Bound> {
        let fetched = self.cover.fetch(self.store, states)?;
        let rows = fetched.words.chunks_exact(fetched.words.len() / states.len()).enumerate();
        Ok(rows
            .filter(|&(at, _)| !fetched.is_covered[at])
            .map(|(at, words)| (at, unpack(words).0))
            .collect())
    }
}

/// A plan under construction.
pub struct Planner<'t, 'p> {
    pub tables: &'t mut Tables<'p>,
    plan: Vec<Planned>,
    /// The last state of the search for stems.
    pub state: State,
}

impl<'t, 'p> Planner<'t, 'p> {
    /// Plans the path to a state of the search for stems.
    pub fn to_state(
        tables: &'t mut Tables<'p>,
        paths: &mut Paths<'_>,
        end: u32,
    ) -> Result<Self, Bound> {
        let mut initial = tables.initial_state()?;
        let mut planner = Planner { tables, plan: Vec::new(), state: initial.clone() };
        planner.add_free_steps(&mut initial, Vec::new())?;
        planner.state = initial;
        for (state, Move { transition, variant }) in paths.to(end)?.into_iter().skip(1) {
            let step = planner.tables.transition(transition).step;
            let variant = Access::Write(planner.tables)
                .variant(&planner.state, step, variant)?
                .unwrap_or_default();
            planner.add_move(transition, variant)?;
            let mut next = planner.state.clone();
            Access::Write(planner.tables).take(&mut next, transition, variant, Sending::Once)?;
            planner.add_free_steps(&mut next, planner.state.nodes.clone())?;
            let permutation = Access::Write(planner.tables).represent(&mut next, step)?;
            if planner.plan.len() >= LONG {
                planner.tables.steps.budget.check()?;
            }
            planner.rename(permutation)?;
            planner.state = state;
        }
        Ok(planner)
    }

    /// Plans the path to a state of the graph of loops.
    pub fn to_loop(
        tables: &'t mut Tables<'p>,
        paths: &mut Paths<'_>,
        loops: &Loops,
        mut end: u32,
    ) -> Result<Self, Bound> {
        let mut edges = Vec::new();
        let (state, rests) = loop {
            match loops.origins[end as usize] {
                Origin::Stem { state, rests } => break (state, rests),
                Origin::Edge(edge) => edges.push(edge),
            }
            end = edges[edges.len() - 1].from;
        };
        let mut planner = Planner::to_state(tables, paths, state)?;
        for (node, rest) in NodeId::enumerate(planner.tables.steps.list(rests).to_vec()) {
            planner.add_silent_path(node, &|tables, configuration| {
                tables.at_loop_start(configuration) == rest
            })?;
        }
        for edge in edges.into_iter().rev() {
            planner.add_free_steps(&mut loops.state(edge.from), Vec::new())?;
            planner.add(edge.transition, Variant::default(), 1);
        }
        Ok(planner)
    }

    fn add(&mut self, transition: u32, variant: Variant, times: u32) {
        let Transition { step, received, kind, .. } = self.tables.transition(transition);
        self.plan.push(Planned {
            step,
            received,
            variant,
            is_free: kind == Kind::Free && !variant.crashes,
            times,
        });
    }

    /// Adds a silent path and a transition. A free one is taken only as often as needed, unless it
    /// has some other effect.
    pub fn add_move(&mut self, transition: u32, variant: Variant) -> Result<(), Bound> {
        let Transition { from, step, kind, .. } = self.tables.transition(transition);
        self.add_silent_path(self.tables.steps.node(step), &|_, configuration| {
            configuration == from
        })?;
        let steps = &self.tables.steps;
        let is_noticed = steps[step].effect.recorded.is_some()
            || !steps.list(steps[step].effect.violated).is_empty()
            || steps.posted(step).any(|message| steps.message(message).is_early);
        self.add(transition, variant, (kind != Kind::Free || variant.crashes || is_noticed).into());
        Ok(())
    }

    /// Adds a shortest silent path of a node to a configuration that passes a test.
    pub fn add_silent_path(
        &mut self,
        node: NodeId,
        is_end: &dyn Fn(&mut Tables<'_>, ConfigurationId) -> bool,
    ) -> Result<(), Bound> {
        let start = self.state.nodes[node];
        if is_end(self.tables, start) {
            return Ok(());
        }
        let visits = self.tables.closure(start)?;
        let end = visits.iter().find(|visit| is_end(self.tables, visit.0));
        let mut wanted = end.expect("internal error: a move without its silent path").0;
        let first = self.plan.len();
        for (configuration, arrival) in visits.into_iter().rev() {
            if let Some(transition) = arrival.filter(|_| configuration == wanted) {
                self.add(transition, Variant::default(), 1);
                wanted = self.tables.transition(transition).from;
            }
        }
        self.plan[first..].reverse();
        Ok(())
    }

    fn add_free_steps(
        &mut self,
        state: &mut State,
        mut done: Vec<ConfigurationId>,
    ) -> Result<(), Bound> {
        let mut free = FreeSteps::new();
        Access::Write(self.tables).saturate(state, &mut done, Some(&mut free))?;
        for (step, is_needed) in free {
            let received = self.tables.steps[step].inbox;
            self.plan.push(Planned {
                step,
                received,
                variant: Variant::default(),
                is_free: true,
                times: is_needed.into(),
            });
        }
        Ok(())
    }

    /// Renames the steps so far. They still start in the initial state, which is its own image.
    fn rename(&mut self, permutation: u32) -> Result<(), Bound> {
        for Planned { step, received, variant, .. } in
            self.plan.iter_mut().filter(|_| permutation != 0)
        {
            *step = self.tables.renamed_step(permutation, *step)?;
            for messages in [received, &mut variant.lost, &mut variant.doubled] {
                *messages = self.tables.renamed_messages(permutation, *messages);
            }
        }
        Ok(())
    }

    /// Returns the plan, with enough repetitions of free steps. `also_needed` has copies that
    /// should be left at its end. Fails with [`Bound::Copies`] if that takes too many.
    pub fn finish(self, also_needed: &[MessageId]) -> Result<Vec<Planned>, Bound> {
        let left = self.plan.len() + MAX_REPETITIONS;
        let mut supply = Supply {
            steps: &self.tables.steps,
            plan: self.plan,
            left,
            unused: FxHashMap::default(),
        };
        for at in 0..supply.plan.len() {
            if std::mem::take(&mut supply.plan[at].times) > 0 {
                supply.take(at)?;
            }
        }
        for &message in also_needed {
            supply
                .consume(message, supply.plan.len())
                .into_iter()
                .try_for_each(|free| supply.take(free))?;
        }
        Ok(supply.plan)
    }
}

/// Matches each copy that a plan receives with an earlier step that sends it.
struct Supply<'s, 'p> {
    steps: &'s Steps<'p>,
    plan: Vec<Planned>,
    /// The number of steps that may still be taken.
    left: usize,
    /// For each message and position in the plan, the copies that are sent there minus those that
    /// are matched with them.
    unused: FxHashMap<(MessageId, usize), i32>,
}

impl Supply<'_, '_> {
    /// Takes the step at a position once more, and the free steps that it needs.
    fn take(&mut self, position: usize) -> Result<(), Bound> {
        let steps = self.steps;
        let mut open = vec![position];
        while let Some(at) = open.pop() {
            if at >= LONG {
                steps.budget.check()?;
            }
            self.left = self.left.checked_sub(1).ok_or(Bound::Copies)?;
            let Planned { step, received, variant, .. } = self.plan[at];
            self.plan[at].times += 1;
            let sent = steps
                .list(steps[step].effect.sent)
                .iter()
                .filter(|&&sent| !steps.contains(variant.lost, sent));
            for &message in sent.chain(steps.list(variant.doubled)) {
                *self.unused.entry((message, at)).or_default() += 1;
            }
            open.extend(
                steps.list(received).iter().filter_map(|&message| self.consume(message, at)),
            );
        }
        Ok(())
    }

    /// Matches a copy that is needed at a position. Returns the position of a free step if that has
    /// to be repeated for it.
    fn consume(&mut self, message: MessageId, position: usize) -> Option<usize> {
        let steps = self.steps;
        if steps.message(message).source != Source::Network {
            return None;
        }
        let mut senders = (0..position)
            .filter(|&at| steps.contains(steps[self.plan[at].step].effect.sent, message));
        let spare = senders
            .clone()
            .find(|&at| self.unused.get(&(message, at)).is_some_and(|&copies| copies > 0));
        let sender = spare.or_else(|| senders.find(|&at| self.plan[at].is_free))?;
        *self.unused.entry((message, sender)).or_default() -= 1;
        spare.is_none().then_some(sender)
    }
}
