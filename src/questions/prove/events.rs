//! Finds out whether a refutation needs an event of the file to happen differently.
//!
//! Authors often write `start(#client)@1;` as part of their protocol, whereas a proof takes it for
//! one of many inputs. Shrinking drops every event that a counterexample can do without, so a
//! missing event does not mean that its absence matters. We therefore put the events back, and
//! search again. No verdict depends on this.

use crate::view::scope::free_inputs;
use dedalus::program::{Premise, Program, RelationKind, Spelling, When};
use itertools::Itertools;
use semantics::assumptions::is_excluded;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use verify::family::{RefutingCase, expect_program};
use verify::{Plan, Problem, decide};

/// The maximum number of transitions in each of these searches.
const MAX_TRANSITIONS: usize = 1 << 14;

/// The event relations that a counterexample has to change.
#[derive(Debug)]
pub struct VariedEvents {
    /// One of the changes, as a clause such as "the event `start(#client)@1` is absent".
    pub difference: String,
    relations: Vec<String>,
}

impl VariedEvents {
    /// Returns the declaration that keeps these events as written.
    pub fn assumption(&self) -> String {
        format!("assume fixed {};", self.relations.join(", "))
    }
}

/// An input fact in words, because two instances number their values differently.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Input {
    relation: String,
    node: String,
    columns: Vec<String>,
    when: When,
}

impl Input {
    fn show(&self, spelling: Spelling) -> String {
        let mark = if spelling == Spelling::Hash { "#" } else { "" };
        let terms = std::iter::once(&self.node).chain(&self.columns).join(", ");
        let step =
            if let When::Step(step) = self.when { format!("@{step}") } else { String::new() };
        format!("{}({mark}{terms}){step}", self.relation)
    }
}

/// A network with its input facts.
#[derive(Clone)]
struct Instance {
    nodes: BTreeSet<String>,
    inputs: BTreeSet<Input>,
}

impl Instance {
    fn of(program: &Program) -> Self {
        let mut inputs = BTreeSet::new();
        for given in &program.facts {
            let relation = program.relation(given.fact.relation);
            if relation.is_edb() {
                inputs.insert(Input {
                    relation: relation.name.clone(),
                    node: program.show_node(given.node),
                    columns: given
                        .fact
                        .values
                        .iter()
                        .map(|&value| program.show_value(value))
                        .collect(),
                    when: if relation.normalised { When::Step(1) } else { given.when },
                });
            }
        }
        Instance { nodes: program.node_ids().map(|node| program.show_node(node)).collect(), inputs }
    }

    fn facts(&self, relation: &str) -> Vec<&Input> {
        self.inputs.iter().filter(|input| input.relation == relation).collect()
    }

    /// Returns this instance with the facts that `donor` has of some relations.
    fn with_facts_of(&self, donor: &Instance, relations: &[&str]) -> Instance {
        let is_replaced = |input: &&Input| relations.contains(&input.relation.as_str());
        let kept = self.inputs.iter().filter(|input| !is_replaced(input));
        let inputs = kept.chain(donor.inputs.iter().filter(is_replaced)).cloned().collect();
        Instance { nodes: self.nodes.clone(), inputs }
    }

    /// Adds the nodes at which `own` has these events, with their other facts.
    fn with_hosts(&self, own: &Instance, events: &[&str]) -> Instance {
        let hosts = events.iter().flat_map(|event| own.facts(event));
        let hosts: BTreeSet<String> = hosts.map(|input| input.node.clone()).collect();
        let added = &hosts - &self.nodes;
        let nodes = &hosts | &self.nodes;
        let absent = &own.nodes - &nodes;
        let mentions = |input: &Input, names: &BTreeSet<String>| {
            names.contains(&input.node) || input.columns.iter().any(|value| names.contains(value))
        };

        let mut inputs = self.inputs.clone();
        for input in own.inputs.iter().filter(|input| !events.contains(&&*input.relation)) {
            if mentions(input, &added) && !mentions(input, &absent) {
                inputs.insert(input.clone());
            }
        }
        Instance { nodes, inputs }
    }

    /// Gives every node all facts of some relations.
    fn share(&mut self, relations: &[&str]) {
        for input in self.inputs.clone() {
            if relations.contains(&input.relation.as_str()) {
                let copy = |node: &String| Input { node: node.clone(), ..input.clone() };
                self.inputs.extend(self.nodes.iter().map(copy));
            }
        }
    }

    /// Returns this instance with only such values in some events as `own` has in them.
    fn with_values_of(&self, own: &Instance, events: &[&str]) -> Instance {
        let mut inputs = BTreeSet::new();
        for mut input in self.inputs.clone() {
            if events.contains(&input.relation.as_str()) {
                let distance = |written: &&Input| {
                    (written.columns != input.columns, written.node != input.node)
                };
                if let Some(nearest) = own.facts(&input.relation).into_iter().min_by_key(distance) {
                    input.columns.clone_from(&nearest.columns);
                }
            }
            inputs.insert(input);
        }
        Instance { nodes: self.nodes.clone(), inputs }
    }
}

/// Returns the events of the file that `refuting` has to drop, repeat or move in order to refute
/// the goals of a problem. Other values in an event are what a proof is for, so they do not count.
pub(crate) fn varied_events(
    problem: &Problem<'_>,
    refuting: &RefutingCase,
    budget: &Budget,
) -> Option<VariedEvents> {
    let program = &*problem.program;
    let own = Instance::of(program);
    let (refuted, _) = expect_program(&refuting.read, &refuting.text);
    let found = Instance::of(refuted);
    let changed: Vec<&str> = free_inputs(program)
        .map(|id| program.relation(id))
        .filter(|relation| relation.kind == RelationKind::Event)
        .map(|relation| relation.name.as_str())
        .filter(|name| !own.facts(name).is_empty() && own.facts(name) != found.facts(name))
        .collect();
    if changed.is_empty() {
        return None;
    }

    let sizes = refuted.sizes_in_instance();
    let refutes = |instance: &Instance| refutes(problem, instance, &sizes, budget);
    let mut varied = found.with_hosts(&own, &changed).with_values_of(&own, &changed);
    varied.share(&shared_relations(program));
    if !refutes(&varied)? || refutes(&varied.with_facts_of(&own, &changed))? {
        return None;
    }

    // Leave out the relations whose changes refute nothing once the others are as written.
    let mut needed = changed.clone();
    for relation in changed {
        let others: Vec<&str> = needed.iter().copied().filter(|&name| name != relation).collect();
        if !others.is_empty() && refutes(&varied.with_facts_of(&own, &others)) == Some(false) {
            needed = others;
        }
    }

    let written = own.facts(needed[0]);
    let mut completed = varied.with_facts_of(&own, &needed[1..]);
    completed.inputs.extend(written.iter().copied().cloned());
    let needs_absence = refutes(&completed) == Some(false);
    let difference = describe(&written, &varied.facts(needed[0]), needs_absence, program.spelling)?;
    Some(VariedEvents { difference, relations: needed.into_iter().map(str::to_string).collect() })
}

/// Returns the names of the relations that must have the same facts at all nodes.
fn shared_relations(program: &Program) -> Vec<&str> {
    let mut shared = program.premises.roles.clone();
    shared.extend(program.environment.anywhere.iter().map(|&(relation, _)| relation));
    for (premise, _) in &program.premises.assumptions {
        if let Premise::Shared(relation) = premise {
            shared.push(*relation);
        }
    }
    shared.into_iter().map(|id| program.relation(id).name.as_str()).collect()
}

/// Returns whether a short search of an instance refutes a goal, or `None` if the instance is not
/// allowed, a rule fails, or time runs out. `sizes` has the constants that size its roles.
fn refutes(
    problem: &Problem<'_>,
    instance: &Instance,
    sizes: &[(String, i64)],
    budget: &Budget,
) -> Option<bool> {
    let facts = instance.inputs.iter().map(|input| input.show(problem.program.spelling) + ";");
    let text = format!("nodes {}; {}", instance.nodes.iter().join(", "), facts.format(" "));
    let (program, analysis) = problem.bare?.with_instance(&text, sizes).program?;
    if is_excluded(&program) || program.sizes_in_instance() != sizes {
        return None;
    }

    let brief = Budget { max_transitions: MAX_TRANSITIONS, ..budget.clone() };
    let problem = problem.for_instance(&program, &analysis);
    let answer = decide(&problem, Plan::PROVE.without_theorems(), &brief, &mut |_| ()).ok()?;
    budget.check().ok()?;
    Some(answer.verdict.is_negative())
}

/// Names one difference between the `written` facts of an event relation and the `varied` ones.
/// With `needs_absence`, that is a written fact which is missing.
fn describe(
    written: &[&Input],
    varied: &[&Input],
    needs_absence: bool,
    spelling: Spelling,
) -> Option<String> {
    let is_same = |a: &Input, b: &Input| a.node == b.node && a.columns == b.columns;
    let count =
        |inputs: &[&Input], event| inputs.iter().filter(|input| is_same(input, event)).count();

    let extra = varied.iter().find(|input| !written.contains(input));
    let (event, change) = match extra {
        Some(extra) if !needs_absence => {
            let similar = written.iter().filter(|input| input.columns == extra.columns);
            let event = similar.min_by_key(|input| input.node != extra.node)?;
            if event.node != extra.node {
                (event, format!("happens at {}", extra.node))
            } else if count(varied, event) > count(written, event) {
                (event, "is repeated".to_string())
            } else {
                (event, "happens in another step".to_string())
            }
        }
        _ => {
            let event = written.iter().find(|input| !varied.contains(input))?;
            let is_moved = count(varied, event) >= count(written, event);
            (event, if is_moved { "happens in another step" } else { "is absent" }.to_string())
        }
    };
    Some(format!("the event `{}` {change}", event.show(spelling)))
}
