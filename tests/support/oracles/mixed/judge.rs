//! Answers the questions of a program from the graph of all its runs, by the definition (semantics
//! §3).
//!
//! The transitions that a fair run takes infinitely often form a *fair part*: they are strongly
//! connected, every running node takes a step, and every message, timer or `must` step that waits
//! in all their states arrives. Conversely, some fair run takes exactly the transitions of a fair
//! part infinitely often. With `timely`, they fire timers only in quiet states, and where the
//! system could wait for them forever.

use super::enumerate::{Graph, Transition, Waiting};
use super::evaluate::{Facts, Instance, of};
use super::program::{Fact, Node, Program, Property, RelationId, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The right answers for a program.
#[derive(Debug, Default)]
pub struct Truth {
    /// The relations whose property is violated under some valuation.
    pub violated: BTreeSet<RelationId>,
    /// Whether the program is diffluent under some valuation.
    pub diffluent: bool,
    /// The ultimate models of all fair runs.
    pub models: BTreeSet<Facts>,
    /// The same models, each with the inputs of its runs.
    pub behaviors: BTreeSet<(Vec<Fact>, Facts)>,
    /// The steps that some fair run takes infinitely often, as their nodes and their outputs.
    pub late_steps: BTreeSet<(Node, Facts)>,
    /// For each `reachable` property that holds, the number of steps of a shortest run.
    pub distances: BTreeMap<RelationId, usize>,
    /// Whether a timely run can fire timers in a busy system forever.
    pub fires_while_busy: bool,
    /// Whether runs with many copies of a message are missing. Then only what some run shows is
    /// certain.
    pub is_cut: bool,
    /// Whether a fair run can go on sending, firing timers or taking inputs forever.
    pub is_lively: bool,
}

/// Answers the questions of a program. Returns `None` if the program is too large.
pub fn truth(program: &Program, mut transitions_left: usize) -> Option<Truth> {
    let mut truth = Truth::default();
    for valuation in program.valuations() {
        let instance = Instance::new(program, valuation);
        let graph = Graph::explore(&instance, transitions_left)?;
        transitions_left -= graph.transitions.len();
        Judge { program, instance: &instance, graph: &graph, fires_timers: true }
            .add_to(&mut truth);
    }
    Some(truth)
}

/// Answers the questions of a program without unknown inputs from the graph of its runs.
pub fn judge(instance: &Instance, graph: &Graph) -> Truth {
    let mut truth = Truth::default();
    Judge { program: instance.program, instance, graph, fires_timers: true }.add_to(&mut truth);
    truth
}

/// How a fair run ends.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Outcome {
    /// The facts that each node has got from `may` rules, in order.
    inputs: [Vec<usize>; 3],
    model: Facts,
    /// The ultimate facts of `choice` relations.
    chosen: Facts,
    crashed: Vec<Node>,
    has_faults: bool,
}

impl Outcome {
    /// Returns whether two runs have the same ultimate outputs and choices at the nodes that crash
    /// in neither run.
    fn agrees_with(&self, other: &Outcome) -> bool {
        self.model
            .symmetric_difference(&other.model)
            .chain(self.chosen.symmetric_difference(&other.chosen))
            .all(|fact| self.crashed.contains(&fact.node) || other.crashed.contains(&fact.node))
    }
}

fn is_confluent(program: &Program, outcomes: &BTreeSet<Outcome>) -> bool {
    outcomes.iter().all(|one| {
        let fits = |other: &Outcome| one.chosen != other.chosen || one.agrees_with(other);
        let mut faultless = outcomes
            .iter()
            .filter(|other| !other.has_faults && other.inputs == one.inputs)
            .peekable();
        if !one.has_faults {
            faultless.all(fits)
        } else if faultless.peek().is_some() {
            faultless.any(|other| one.agrees_with(other))
        } else {
            // Only a fault enables these inputs, or a cut leaves no run without faults. In the
            // second case, it takes two runs to refute confluence.
            program.has_may() || outcomes.iter().all(fits)
        }
    })
}

type Part<'g> = Vec<&'g Transition>;

struct Judge<'g> {
    program: &'g Program,
    instance: &'g Instance<'g>,
    graph: &'g Graph,
    /// Whether a part is fair only if timers that stay set fire in it.
    fires_timers: bool,
}

impl<'g> Judge<'g> {
    fn add_to(&self, truth: &mut Truth) {
        let (program, graph) = (self.program, self.graph);
        let timely = if program.timely {
            self.timely_transitions()
        } else {
            graph.transitions.iter().collect()
        };
        let parts = self.fair_parts(&timely);
        let recurring = || {
            parts
                .iter()
                .flatten()
                .filter_map(|transition| graph.states[transition.from].seen.as_ref())
        };
        for (relation, property) in program.properties() {
            let distance = graph.witnessed.get(&relation);
            let violated = match property {
                Property::Never | Property::Key(_) | Property::Seal(..) => distance.is_some(),
                Property::Converge => {
                    recurring().any(|snapshot| !program.replicas_agree(snapshot, relation))
                }
                Property::Reachable => distance.is_none(),
                Property::Finally => {
                    recurring().any(|snapshot| of(snapshot, relation).next().is_none())
                }
                Property::FinallyNever => {
                    recurring().any(|snapshot| of(snapshot, relation).next().is_some())
                }
            };
            truth.violated.extend(violated.then_some(relation));
            truth.distances.extend(
                distance
                    .filter(|_| *property == Property::Reachable)
                    .map(|&steps| (relation, steps)),
            );
        }
        let late_steps = parts.iter().flatten();
        truth.late_steps.extend(late_steps.map(|step| (step.node, Facts::clone(&step.outputs))));
        truth.is_cut |= graph.is_cut;
        let is_trapped = program.timely && !graph.is_cut && self.is_trapped(&timely);
        assert!(
            !is_trapped,
            "with finitely many states, every run has a timely continuation:\n{}",
            program.text()
        );
        truth.fires_while_busy |=
            program.timely && parts.iter().flatten().any(|step| step.is_early);
        truth.is_lively |=
            parts.iter().flatten().any(|step| step.has_input || !step.arrived.is_empty());
        if program.asks_confluence() {
            let outcomes = self.outcomes(parts);
            truth.diffluent |= !is_confluent(program, &outcomes);
            for Outcome { inputs, model, .. } in &outcomes {
                let inputs = inputs.iter().flatten().map(|number| graph.inputs[number].clone());
                truth.behaviors.insert((inputs.collect(), model.clone()));
            }
            truth.models.extend(outcomes.into_iter().map(|outcome| outcome.model));
        }
    }

    /// Returns the transitions that a timely run can take forever.
    fn timely_transitions(&self) -> Part<'g> {
        let Graph { states, transitions, .. } = self.graph;
        let fired = |step: &'g Transition| {
            step.arrived.iter().filter(|one| states[step.from].timers.contains(one))
        };
        let without_snapshots = |step: &Transition| Transition {
            from: states[step.from].representative,
            to: states[step.to].representative,
            ..step.clone()
        };
        let others: Vec<_> = transitions
            .iter()
            .filter(|step| fired(step).count() == 0)
            .map(without_snapshots)
            .collect();
        let mut can_wait = BTreeSet::new();
        for timer in states.iter().flat_map(|state| &state.timers).collect::<BTreeSet<&Waiting>>() {
            let while_set =
                others.iter().filter(|step| states[step.to].timers.contains(timer)).collect();
            let loops = Judge { fires_timers: false, ..*self }.fair_parts(&while_set);
            can_wait.extend(loops.iter().flatten().map(|step| (step.from, timer)));
        }
        let waits = |step: &'g Transition| {
            fired(step).all(|timer| can_wait.contains(&(states[step.from].representative, timer)))
        };
        transitions.iter().filter(|step| !step.is_early || waits(step)).collect()
    }

    /// Returns whether some state with a running node has no timely fair run without faults and
    /// inputs.
    fn is_trapped(&self, timely: &Part<'g>) -> bool {
        let states = &self.graph.states;
        let is_plain =
            |step: &&Transition| !step.has_input && states[step.from].left == states[step.to].left;
        let parts = self.fair_parts(&timely.iter().copied().filter(is_plain).collect());
        let mut before = vec![Vec::new(); states.len()];
        for transition in self.graph.transitions.iter().filter(is_plain) {
            before[transition.to].push(transition.from);
        }
        let mut is_trapped: Vec<bool> =
            states.iter().map(|state| state.crashed.len() < self.program.nodes).collect();
        let mut open: Vec<usize> = parts.iter().map(|part| part[0].from).collect();
        while let Some(state) = open.pop() {
            if std::mem::take(&mut is_trapped[state]) {
                open.extend(&before[state]);
            }
        }
        is_trapped.contains(&true)
    }

    /// Returns the outcomes of all fair runs. A run that stays in a smaller part can keep more
    /// facts true.
    fn outcomes(&self, mut open: Vec<Part<'g>>) -> BTreeSet<Outcome> {
        let program = self.program;
        let (mut outcomes, mut visited) = (BTreeSet::new(), BTreeSet::new());
        while let Some(part) = open.pop() {
            let steps: BTreeSet<(Node, &Facts)> =
                part.iter().map(|step| (step.node, &*step.outputs)).collect();
            let always = |node| {
                let own = steps.iter().filter(|step| step.0 == node).map(|step| step.1.clone());
                own.reduce(|one, other| self.instance.common(&one, &other)).unwrap_or_default()
            };
            let ultimate: Facts = (0..program.nodes).flat_map(always).collect();
            if !visited.insert((part[0].from, ultimate.clone())) {
                continue;
            }
            for fact in steps.iter().flat_map(|step| step.1).flat_map(pieces).collect::<Facts>() {
                let (node, fact) = (fact.node, Facts::from([fact]));
                let keeps = |step: &&Transition| {
                    step.node != node || self.instance.common(&fact, &step.outputs) == fact
                };
                let keeping: Part = part.iter().copied().filter(keeps).collect();
                if keeping.len() < part.len() {
                    open.extend(self.fair_parts(&keeping));
                }
            }
            let state = &self.graph.states[part[0].from];
            outcomes.insert(Outcome {
                inputs: state.inputs.clone(),
                model: ultimate
                    .iter()
                    .filter(|fact| program.is_output(fact.relation))
                    .cloned()
                    .collect(),
                chosen: ultimate
                    .iter()
                    .filter(|fact| program.relations[fact.relation].choice)
                    .cloned()
                    .collect(),
                crashed: state.crashed.clone(),
                has_faults: state.left != program.faults,
            });
        }
        outcomes
    }

    /// Returns the maximal fair parts of these transitions.
    fn fair_parts(&self, transitions: &Part<'g>) -> Vec<Part<'g>> {
        let component = components(self.graph.states.len(), transitions);
        let mut parts = BTreeMap::<_, Part>::new();
        for transition in
            transitions.iter().filter(|step| component[step.from] == component[step.to])
        {
            parts.entry(component[transition.from]).or_default().push(transition);
        }
        parts.into_values().filter(|part| self.is_fair(part)).collect()
    }

    fn is_fair(&self, part: &Part) -> bool {
        let states = &self.graph.states;
        let first = &states[part[0].from];
        let takes_steps =
            |node| first.crashed.contains(&node) || part.iter().any(|step| step.node == node);
        let ends = |waiting| {
            part.iter().any(|step| {
                step.arrived.contains(waiting) || !states[step.to].waiting.contains(waiting)
            })
        };
        let mut due = first
            .waiting
            .iter()
            .filter(|waiting| self.fires_timers || !first.timers.contains(waiting));
        (0..self.program.nodes).all(takes_steps) && due.all(ends)
    }
}

/// Returns a fact, or one fact for each element if its value is a set.
fn pieces(fact: &Fact) -> Vec<Fact> {
    let [Value::Set(elements)] = &fact.values[..] else { return vec![fact.clone()] };
    elements
        .iter()
        .map(|element| Fact { values: vec![Value::Set([element.clone()].into())], ..*fact })
        .collect()
}

/// Returns the number of the strongly connected component of each state, with Kosaraju's algorithm.
fn components(states: usize, transitions: &Part) -> Vec<Option<usize>> {
    let (mut after, mut before) = (vec![Vec::new(); states], vec![Vec::new(); states]);
    for transition in transitions {
        after[transition.from].push(transition.to);
        before[transition.to].push(transition.from);
    }
    let (mut finished, mut is_visited) = (Vec::new(), vec![false; states]);
    for root in transitions.iter().map(|transition| transition.from) {
        let mut path =
            Vec::from_iter((!std::mem::replace(&mut is_visited[root], true)).then_some(root));
        while let Some(&state) = path.last() {
            match after[state].pop() {
                Some(next) => {
                    path.extend((!std::mem::replace(&mut is_visited[next], true)).then_some(next))
                }
                None => finished.extend(path.pop()),
            }
        }
    }
    let mut component = vec![None; states];
    for &root in finished.iter().rev() {
        let mut open = vec![root];
        while let Some(state) = open.pop() {
            if component[state].is_none() {
                component[state] = Some(root);
                open.extend(&before[state]);
            }
        }
    }
    component
}
