//! Enumerates all runs of a program with connections by the definition (semantics §2,
//! *Connections*). Unlike the lowering, it has streams that it cuts, and no hidden messages.
//!
//! All nodes are serial, and there is no other restriction, no history and no `may` rule.

mod state;

use super::enumerate::{Graph, Summary, Transition, Waiting};
use super::evaluate::{Facts, Instance, Local, Step};
use super::program::{Fact, Links, Node, Program, RESTARTED, Value};
use state::{Event, State};
use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;

/// All runs of a program.
pub struct Runs {
    pub graph: Graph,
    /// For each state, what all nodes carry, including the crashed ones.
    pub stored: BTreeSet<Facts>,
}

/// Returns `None` if there are too many transitions.
pub fn explore(instance: &Instance, max_transitions: usize) -> Option<Runs> {
    let program = instance.program;
    let links = program.links.as_ref().expect("the program has connections");
    let mut enumeration = Enumeration { program, links, instance, events: HashMap::new() };
    let mut runs = Runs { graph: Graph::default(), stored: BTreeSet::new() };

    let mut states = vec![State::initial(program, links)];
    let mut numbers = HashMap::from([(states[0].clone(), 0)]);
    while let Some(state) = states.get(runs.graph.states.len()).cloned() {
        let from = runs.graph.states.len();
        let mut waiting = Vec::new();
        for node in state.running() {
            for event in enumeration.events(&state, node) {
                let arrived = Vec::from_iter(enumeration.obligation(node, &event));
                waiting.extend(&arrived);
                let (step, successors) = enumeration.take(&state, node, &event);
                let is_output = |fact: &&Fact| program.is_output(fact.relation);
                let outputs = Rc::new(step.derived.iter().filter(is_output).cloned().collect());
                for next in successors {
                    let to = *numbers.entry(next).or_insert_with_key(|next| {
                        states.push(next.clone());
                        states.len() - 1
                    });
                    runs.graph.transitions.push(Transition {
                        from,
                        to,
                        node,
                        arrived: arrived.as_slice().into(),
                        has_input: false,
                        is_early: false,
                        outputs: Rc::clone(&outputs),
                    });
                }
            }
        }

        let carried = state.locals.iter().flat_map(|local| &local.carried);
        runs.stored.insert(carried.filter(|it| it.relation != RESTARTED).cloned().collect());
        let shown = state.running().flat_map(|node| instance.shown_at_start(&state.locals[node]));
        let seen = instance.observe(shown.collect());
        runs.graph.states.push(Summary {
            waiting,
            timers: Vec::new(),
            representative: from,
            crashed: state.crashed.iter().copied().collect(),
            left: state.left,
            inputs: Default::default(),
            seen: Some(Rc::new(seen)),
        });
        if runs.graph.transitions.len() > max_transitions {
            return None;
        }
    }
    Some(runs)
}

struct Enumeration<'p> {
    program: &'p Program,
    links: &'p Links,
    instance: &'p Instance<'p>,
    /// A number for each event that fairness is about.
    events: HashMap<Event, usize>,
}

impl Enumeration<'_> {
    /// Returns the name of an event that a fair run cannot ignore forever.
    fn obligation(&mut self, node: Node, event: &Event) -> Option<Waiting> {
        if matches!(event, Event::Idle | Event::Disconnect(_)) {
            return None;
        }
        let fresh = self.events.len();
        Some(((node, None), *self.events.entry(event.clone()).or_insert(fresh)))
    }

    /// Returns all that can happen in the next step of a node.
    fn events(&self, state: &State, node: Node) -> Vec<Event> {
        let mut events = vec![Event::Idle];
        if state.locals[node].has_restarted() {
            return events;
        }
        let (idle, _) = self.take(state, node, &Event::Idle);
        events.extend(idle.offers.into_iter().map(|(_, fact)| Event::Local(fact)));

        let is_free = |timer: &&Fact| match self.links.awaits {
            Some(awaits) if timer.relation == awaits.timer => !state.has_open_request(timer),
            _ => true,
        };
        events.extend(state.locals[node].timers.iter().filter(is_free).cloned().map(Event::Local));
        events.extend(state.network_events(self.links, node));
        events
    }

    /// Returns a step, and the states after it with each possible fault.
    fn take(&self, before: &State, node: Node, event: &Event) -> (Step, Vec<State>) {
        let links = self.links;
        let mut state = before.clone();
        let disconnected = state.begin_step(links, node, event);

        let about = |relation, (peer, number): (Node, u8)| Fact {
            relation,
            node,
            values: vec![Value::Node(peer), Value::Integer(number.into())],
        };
        let writes = state.written_connections(node, event);
        let mut received = Facts::from_iter(event.fact().cloned());
        received.extend(writes.iter().map(|&it| about(links.connected, it)));
        received.extend(disconnected.map(|it| about(links.disconnected, it)));
        let mut step = self.instance.step(&state.locals[node], received);
        // No property reads what arrives in a step.
        for local in [&mut step.next, &mut step.restarted] {
            local.latest = None;
        }

        let finish = |local: &Local, lost: &Facts| {
            let mut next = state.clone();
            next.locals[node] = local.clone();
            next.end_step(links, node, event, &writes, &step, lost);
            next
        };
        let mut successors = vec![finish(&step.next, &Facts::new())];
        let may_fail = self.program.faulty.is_none_or(|faulty| faulty == node);
        if may_fail && state.left.restarts > 0 {
            successors.push(finish(&step.restarted, &Facts::new()).restart(node));
        }
        if may_fail && state.left.crashes > 0 {
            for lost in subsets(&step.sent) {
                let crashed = finish(&step.next, &lost).crash(node);
                successors.extend(crashed.without_news(before, node));
            }
        }
        (step, successors)
    }
}

fn subsets(facts: &Facts) -> Vec<Facts> {
    let subset = |bits: usize| {
        let chosen = facts.iter().zip(0..).filter(|(_, index)| bits >> index & 1 == 1);
        chosen.map(|(fact, _)| fact.clone()).collect()
    };
    (0..1 << facts.len()).map(subset).collect()
}
