//! The steps that a run can take infinitely often, and the configurations that its loop can pass.
//!
//! A known step is *cyclic* if it uses no counter, lies on a cycle of cyclic steps of its node, and
//! receives only what cyclic steps send. We take the greatest such set, which includes the steps
//! that any run takes infinitely often.
//!
//! Late in a fair run, every copy in flight is going to be received or cancelled by such a step. A
//! configuration is *at rest* if that is possible within the cycles through its local state. A node
//! *must move* if no silent path brings it to rest.

use super::configurations::Configuration;
use super::ids::{ConfigurationId, List, LocalRef, Mail, MessageId, StepId};
use super::steps::{Action, Local, Source, Steps};
use super::tables::{Query, Tables};
use crate::reduction::Mutation;
use bytemuck::{Pod, Zeroable};
use dedalus::program::{Fact, Value};
use rustc_hash::FxBuildHasher;
use search::explore::components::components;
use search::words::{Slices, number};
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};
use std::hash::BuildHasher as _;

/// The answer of [`Tables::consequences`] if no cyclic step disposes of the message.
const IMPOSSIBLE: List<MessageId> = List::MAX;

/// A configuration in which a loop can begin, with mail that such a loop is certain to send.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Pod, Zeroable)]
#[repr(C)]
pub struct Rest {
    pub configuration: ConfigurationId,
    pub mail: Mail,
}

/// What the steps that were known at some time say about loops.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Cycles {
    /// The number of these steps, and for each node the number of its own.
    pub analyzed: usize,
    pub steps_of_node: Vec<usize>,
    /// For each local state, its index in `components` if it has a cyclic step.
    component_of: Vec<Option<u32>>,
    /// The cyclic steps of each strongly connected component, sorted.
    components: Vec<Vec<StepId>>,
    /// For each message, whether a cyclic step sends it.
    recurs: Vec<bool>,
    /// For each message, whether no run sends it twice. Empty until it is needed.
    pub is_unique: Vec<bool>,
    /// Whether the loops of timely runs fire timers in quiet states only, because without timers
    /// nothing goes on forever.
    pub fires_when_quiet: bool,
}

/// Returns the number of the strongly connected component of each vertex. No edge leads to a
/// greater number.
pub fn component_numbers(vertices: usize, edges: &[[u32; 2]]) -> Vec<u32> {
    let mut starts = vec![0; vertices + 2];
    for &[from, _] in edges.iter() {
        starts[from as usize + 2] += 1;
    }
    for at in 2..starts.len() {
        starts[at] += starts[at - 1];
    }
    let mut targets = vec![0; edges.len()];
    for &[from, to] in edges {
        targets[starts[from as usize + 1]] = to;
        starts[from as usize + 1] += 1;
    }
    let mut numbers = vec![0; vertices];
    let mut count = 0;
    let successors = |vertex: u32| &targets[starts[vertex as usize]..starts[vertex as usize + 1]];
    components(
        vertices,
        0..number(vertices),
        successors,
        |_| true,
        |members| {
            for &member in members.iter() {
                numbers[member as usize] = count;
            }
            count += 1;
        },
    );
    numbers
}

/// Maps local states or messages to the classes that an analysis distinguishes.
type Class<'a, T> = &'a dyn Fn(T) -> u32;

fn local_components(steps: &Steps<'_>, among: &[StepId], class: Class<'_, LocalRef>) -> Vec<u32> {
    let edges: Vec<[u32; 2]> =
        among.iter().map(|&step| [steps[step].from, steps[step].effect.to].map(class)).collect();
    let numbers = component_numbers(steps.table.locals.len(), &edges);
    LocalRef::range(numbers.len()).map(|local| numbers[class(local) as usize]).collect()
}

/// Removes the steps that are not cyclic among `cyclic`. Returns the components of local states,
/// and which messages recur.
fn retain_cyclic(
    steps: &Steps<'_>,
    cyclic: &mut Vec<StepId>,
    of_local: Class<'_, LocalRef>,
    of_message: Class<'_, MessageId>,
) -> (Vec<u32>, Vec<bool>) {
    loop {
        let component = local_components(steps, cyclic, of_local);
        cyclic.retain(|&step| component[steps[step].from] == component[steps[step].effect.to]);
        let mut senders =
            vec![0usize; steps.table.messages.len().max(steps.program.relations.len())];
        for message in cyclic.iter().flat_map(|&step| steps.posted(step)) {
            senders[of_message(message) as usize] += 1;
        }
        let before = cyclic.len();
        // A step usually became known after its cause, so one pass removes a whole chain of
        // messages.
        cyclic.retain(|&step| {
            let comes = |&message: &MessageId| {
                senders[of_message(message) as usize] > 0
                    || steps.message(message).is_offer() && !steps.has_bug(Mutation::CyclicInputs)
            };
            let stays = steps.list(steps[step].inbox).iter().all(comes);
            if !stays {
                for message in steps.posted(step) {
                    senders[of_message(message) as usize] -= 1;
                }
            }
            stays
        });
        if cyclic.len() == before {
            return (component, senders.iter().map(|&count| count > 0).collect());
        }
    }
}

/// Returns whether an image of a known step that receives or sends may be cyclic. We merge the
/// local states that are equal apart from `symmetric` and compound values, and the messages of each
/// relation. That only adds cycles, and makes all images alike.
pub fn may_talk_forever(steps: &Steps<'_>, symmetric: &[Value]) -> bool {
    let mut shapes = Slices::default();
    let shape = |(number, local): (LocalRef, &Local)| {
        let facts = if steps.has_crashed(number) {
            Vec::new()
        } else {
            steps.system.steps.carried(local.node, local.id).1
        };
        let hash = |fact: &Fact| {
            let fixed = fact
                .values
                .iter()
                .filter(|value| value.compound().is_none() && !symmetric.contains(value));
            fixed.fold(fact.relation.0, |hash, value| {
                FxBuildHasher.hash_one((hash, value.hash_word())) as u32
            })
        };
        let mut words: Vec<u32> = facts.iter().map(|&fact| hash(steps.fact(fact))).collect();
        words.sort_unstable();
        words.push(local.clock);
        shapes.intern(&words)
    };
    let shape_of: Vec<u32> = LocalRef::enumerate(&steps.table.locals).map(shape).collect();
    let relation = |message| steps.fact(steps.message(message).fact).relation.0;
    let mut cyclic = steps.table.known.clone();
    cyclic.retain(|&step| can_repeat(steps, step));
    retain_cyclic(steps, &mut cyclic, &|local| shape_of[local], &relation);
    cyclic.iter().any(|&step| !steps[step].inbox.is_empty() || !steps[step].effect.sent.is_empty())
}

fn can_repeat(steps: &Steps<'_>, step: StepId) -> bool {
    steps[step].action == Action::Evaluate && steps[step].uses == 0 && !steps.fails(step)
}

fn update_heights(steps: &mut Steps<'_>) {
    let mut forward = steps.table.known.clone();
    forward.retain(|&step| {
        steps[step].action != Action::Restart && steps[step].from != steps[step].effect.to
    });
    let component = local_components(steps, &forward, &|local| local.0);
    let ends =
        |&step: &StepId| [steps[step].from, steps[step].effect.to].map(|local| component[local]);
    let mut edges: Vec<[u32; 2]> =
        forward.iter().map(ends).filter(|[from, to]| from != to).collect();
    edges.sort_unstable();
    let mut heights = vec![1; component.len()];
    for &[from, to] in edges.iter().rev() {
        heights[to as usize] = heights[to as usize].max(heights[from as usize] + 1);
    }
    for (local, component) in
        steps.table.locals.iter_mut().zip(component).filter(|(local, _)| local.height > 0)
    {
        local.height = heights[component as usize];
    }
}

impl Cycles {
    /// Analyzes the known steps.
    pub fn of(steps: &mut Steps<'_>) -> Self {
        update_heights(steps);
        let mut cyclic = steps.table.known.clone();
        let mut steps_of_node = vec![0; steps.program.nodes.len()];
        for &step in cyclic.iter() {
            steps_of_node[steps.node(step)] += 1;
        }
        cyclic.retain(|&step| can_repeat(steps, step));
        let (numbers, recurs) =
            retain_cyclic(steps, &mut cyclic, &|local| local.0, &|message| message.0);
        let mut keyed: Vec<_> =
            cyclic.iter().map(|&step| (numbers[steps[step].from], step)).collect();
        keyed.sort_unstable();
        let mut component_of = vec![None; numbers.len()];
        let mut components = Vec::new();
        for part in keyed.chunk_by(|one, other| one.0 == other.0) {
            for &(_, step) in part.iter() {
                component_of[steps[step].from] = Some(number(components.len()));
            }
            components.push(part.iter().map(|&(_, step)| step).collect());
        }
        let fires_when_quiet = steps.program.is_timely() && !may_stay_busy(steps, cyclic);
        let analyzed = steps.table.known.len();
        Cycles {
            analyzed,
            steps_of_node,
            component_of,
            components,
            recurs,
            is_unique: Vec::new(),
            fires_when_quiet,
        }
    }

    pub fn recurs(&self, message: MessageId) -> bool {
        self.recurs.get(message.index()) == Some(&true)
    }

    fn component(&self, local: LocalRef) -> Option<u32> {
        *self.component_of.get(local.index())?
    }

    /// Returns the cyclic steps on the cycles through a local state, sorted.
    pub fn steps_around(&self, local: LocalRef) -> &[StepId] {
        self.component(local).map_or(&[], |component| &self.components[component as usize])
    }
}

/// Returns whether a state that is not quiet may have a waiting loop (semantics §2). Such a loop
/// consists of steps that are cyclic without timers, and one of them must receive, send or change
/// its local state.
fn may_stay_busy(steps: &Steps<'_>, mut cyclic: Vec<StepId>) -> bool {
    cyclic.retain(|&step| !fires_timer(steps, step));
    retain_cyclic(steps, &mut cyclic, &|local| local.0, &|message| message.0);
    let mut cyclic = cyclic.iter().map(|&step| &steps[step]);
    let is_busy = cyclic.any(|step| {
        !step.inbox.is_empty() || !step.effect.sent.is_empty() || step.effect.to != step.from
    });
    is_busy && !steps.has_bug(Mutation::AlwaysQuiet)
}

pub fn fires_timer(steps: &Steps<'_>, step: StepId) -> bool {
    steps
        .list(steps[step].inbox)
        .iter()
        .any(|&message| steps.message(message).source == Source::Timer)
}

impl Tables<'_> {
    /// Returns the messages that all steps of a component send which receive or cancel `message`,
    /// or [`IMPOSSIBLE`] if there is no such step. Without a message, all steps count.
    pub fn consequences(&mut self, component: u32, message: Option<MessageId>) -> List<MessageId> {
        let steps = &self.steps;
        let cyclic =
            self.learned.cycles.components[component as usize].iter().map(|&step| &steps[step]);
        let mut disposing = cyclic.filter(|step| {
            let cancels =
                |message| steps.cancels(step, message) && !steps.has_bug(Mutation::NeverCancelled);
            message.is_none_or(|message| steps.contains(step.inbox, message) || cancels(message))
        });
        let Some(first) = disposing.next() else { return IMPOSSIBLE };
        let mut common = steps.list(first.effect.sent).to_vec();
        for step in disposing {
            common.retain(|&sent| steps.contains(step.effect.sent, sent));
        }
        self.steps.intern(&common)
    }

    /// Returns the steps of `must` rules that are possible in a local state.
    pub fn obligations(&mut self, local: LocalRef) -> Result<Vec<MessageId>, Bound> {
        if self.steps.program.environment.inputs.is_empty() || self.steps.has_crashed(local) {
            return Ok(Vec::new());
        }
        let mut offers = self.offers(local, 0)?;
        offers.retain(|&offer| self.steps.message(offer).source == Source::Obligation);
        Ok(offers)
    }

    /// Returns messages that every loop through a configuration sends, or `None` if it is not at
    /// rest.
    pub fn sent_at_rest(
        &mut self,
        configuration: ConfigurationId,
    ) -> Result<Option<Vec<MessageId>>, Bound> {
        let Configuration { local, due, .. } = self[configuration];
        if self.steps.has_crashed(local) {
            return Ok(Some(Vec::new()));
        }
        let cycles = &self.learned.cycles;
        if local.index() >= cycles.component_of.len() {
            // This is a guess, which the next analysis replaces.
            let idle = self.steps.idle(local)?;
            return Ok((due.is_empty() && self.steps[idle].effect.to == local).then(Vec::new));
        }
        let all_recur = self.due(configuration).iter().all(|copy| cycles.recurs(copy.message));
        let Some(component) = cycles.component(local).filter(|_| all_recur) else {
            return Ok(None);
        };
        let stays = cycles.steps_around(local).iter().all(|&step| self.steps[step].from == local);
        let mut pending = if stays { self.obligations(local)? } else { Vec::new() };
        pending.extend(self.due(configuration).iter().map(|copy| copy.message));
        let mut sent = Vec::new();
        for message in pending.into_iter().map(Some).chain([None]) {
            match self.ask(Query::Consequences { component, message })? {
                IMPOSSIBLE => return Ok(None),
                messages => sent.extend(self.steps.list(messages)),
            }
        }
        Ok(Some(sent))
    }

    /// Returns whether a loop through a local state can receive all these messages.
    pub fn accepts(
        &mut self,
        local: LocalRef,
        counters: u32,
        messages: List<MessageId>,
    ) -> Result<bool, Bound> {
        let Some(component) = self.learned.cycles.component(local) else { return Ok(true) };
        for message in self.steps.list(messages).to_vec() {
            let consequences: List<MessageId> =
                self.ask(Query::Consequences { component, message: Some(message) })?;
            if consequences == IMPOSSIBLE && !self.is_dead(local, counters, message)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns whether no silent path brings a node to rest.
    pub fn must_move(&mut self, start: ConfigurationId) -> Result<bool, Bound> {
        if self.sent_at_rest(start)?.is_some() {
            return Ok(false);
        }
        for (configuration, _) in self.closure(start)?.into_iter().rev() {
            if self.sent_at_rest(configuration)?.is_some() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns a configuration without the lasting messages that are gone when a loop starts.
    pub fn at_loop_start(&mut self, configuration: ConfigurationId) -> ConfigurationId {
        let cycles = &self.learned.cycles;
        let mut lasting = self.steps.list(self[configuration].lasting).to_vec();
        lasting.retain(|&message| cycles.recurs(message) && !cycles.fires_when_quiet);
        let lasting = self.steps.intern(&lasting);
        self.number(Configuration { lasting, ..self[configuration] })
    }

    /// Returns whether nothing but a timer or an input can make a node do anything.
    pub fn is_quiet(&mut self, configuration: ConfigurationId) -> Result<bool, Bound> {
        let Some(idle) = self.transitions(configuration)?.next() else { return Ok(true) };
        let idle = self.transition(idle);
        let [before, after] = [configuration, idle.to].map(|one| (self[one].local, self[one].due));
        Ok(before == after
            && self.steps[idle.step].effect.sent.is_empty()
            && self
                .due(configuration)
                .iter()
                .all(|copy| self.steps.message(copy.message).source == Source::Timer)
            && self.obligations(before.0)?.is_empty())
    }

    /// Returns where the silent paths from `start` can begin a loop.
    pub fn rests(&mut self, start: ConfigurationId) -> Result<List<Rest>, Bound> {
        let mut rests = Vec::new();
        for (configuration, _) in self.closure(start)? {
            let Some(sent) = self.sent_at_rest(configuration)? else { continue };
            if !self.learned.cycles.fires_when_quiet || self.is_quiet(configuration)? {
                rests.push(Rest {
                    configuration: self.at_loop_start(configuration),
                    mail: self.steps.mail(&sent),
                });
            }
        }
        rests.sort_unstable();
        rests.dedup();
        Ok(self.steps.intern(&rests))
    }
}
