//! Drives random programs against a mirror: a "real system" that just evaluates the same rules.
//!
//! `drive` must not refute a goal that `check` verifies, the rules must be able to follow their
//! mirror, and it must show each counterexample that `drive` accepts.

use conform::notation::{fact_from_json, to_json};
use dedalus::graph::reachable;
use dedalus::program::{Fact, NodeId, Program, Property, RelationId, RelationKind, Rule, When};
use model::FaultOptions;
use semantics::eval::LocalStep as _;
use semantics::eval::naive::Naive;
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;
use support::campaign::{Tally, each_seed};
use support::generators::{mixed, services};
use support::load::allowing_slips;
use watershed::drive::{Adapter, AdapterError, DriveVerdict, Event, Message, Reply, Runs, Setup};
use watershed::{Checker, Verdict};

/// The mirror gives up on a node that still sends or changes after this many idle steps.
const MAX_IDLE_STEPS: usize = 20;

#[derive(Clone, Default, PartialEq)]
struct MirroredNode {
    /// The facts of its next step.
    carried: BTreeSet<Fact>,
    timers: BTreeSet<Fact>,
}

struct Mirror {
    program: Program,
    reported: Vec<RelationId>,
    nodes: Vec<MirroredNode>,
    /// The inputs with `@1` that are still to come. The mirror has handled them in `start`.
    early_inputs: usize,
    /// Whether a handler has not ended, or a rule has failed.
    has_given_up: bool,
    /// Whether to ignore the messages that arrive.
    is_deaf: bool,
}

/// Returns whether only the environment gives facts to a relation.
fn is_input(program: &Program, relation: RelationId) -> bool {
    program.is_edb(relation) || program.is_derived_only_from_offers(relation)
}

/// Returns the relations of the protocol, apart from inputs and timers.
fn protocol_relations(program: &Program) -> Vec<RelationId> {
    let acting = program.temporal_rules();
    let roots = acting
        .map(|rule| rule.head.relation)
        .chain(program.facts.iter().map(|given| given.fact.relation));
    let cone = reachable(roots, |head| program.rules_deriving(head).flat_map(Rule::reads));
    let is_reported = |&id: &RelationId| {
        program.relation(id).kind == RelationKind::Idb
            && !program.is_helper(id)
            && !program.is_timer(id)
            && !is_input(program, id)
            && program.input_rule(id).is_none()
    };
    cone.into_iter().filter(is_reported).collect()
}

impl Mirror {
    /// Returns `None` for a program with facts for later steps, which `drive` refuses.
    fn new(program: Program) -> Option<Mirror> {
        let counts_steps = program.facts.iter().any(|given| matches!(given.when, When::Step(2..)));
        let reported = protocol_relations(&program);
        let mirror = Mirror {
            program,
            reported,
            nodes: Vec::new(),
            early_inputs: 0,
            has_given_up: false,
            is_deaf: false,
        };
        (!counts_steps).then_some(mirror)
    }

    fn write(&self, fact: &Fact) -> Vec<Json> {
        let name = json!(self.program.relation(fact.relation).name);
        let values = fact.values.iter().map(|&value| to_json(&self.program.constant(value)));
        [name].into_iter().chain(values).collect()
    }

    fn read(&self, fact: &[Json]) -> Option<Fact> {
        let (name, values) = fact_from_json(fact)?;
        let values = values.iter().map(|value| self.program.symbols.value(value));
        Some(Fact {
            relation: self.program.relation_named(name)?,
            values: values.collect::<Option<_>>()?,
        })
    }

    fn arrivals(&mut self, node: NodeId, event: Event<Fact>) -> Vec<Fact> {
        let program = &self.program;
        match event {
            Event::Start => {
                let first =
                    program.facts.iter().filter(|it| it.node == node && it.when == When::Step(1));
                first.map(|given| given.fact.clone()).collect()
            }
            Event::Input { .. } if self.early_inputs > 0 => {
                self.early_inputs -= 1;
                Vec::new()
            }
            Event::Input { fact } | Event::Timer { fact } => {
                let fact = self.read(&fact).expect("a fact of the model");
                self.nodes[node].timers.remove(&fact);
                vec![fact]
            }
            Event::Deliver { .. } if self.is_deaf => Vec::new(),
            Event::Deliver { body, .. } => vec![body],
            Event::Restart => {
                let MirroredNode { carried, timers } = &mut self.nodes[node];
                carried.retain(|fact| program.is_durable(fact.relation));
                timers.retain(|fact| program.is_durable(fact.relation));
                program.boot_facts(node)
            }
        }
    }

    /// Takes one step of the model, and returns its facts.
    fn evaluate(
        &mut self,
        node: NodeId,
        arriving: Vec<Fact>,
        reply: &mut Reply<Fact>,
    ) -> Option<BTreeSet<Fact>> {
        let program = &self.program;
        let facts = self.nodes[node]
            .carried
            .iter()
            .cloned()
            .chain(arriving)
            .chain(program.static_facts(node));
        let step = Naive::new(program, 1000).step(node, &facts.collect()).ok()?;

        let mut sent = Vec::from_iter(step.sent);
        sent.sort_by_key(|sent| program.send_key(&sent.fact));
        for sent in sent.iter().filter(|sent| program.is_message(sent.fact.relation)) {
            let to = program.symbols.text(program.node_value(sent.node));
            reply.sent.push(Message { to, label: self.write(&sent.fact), body: sent.fact.clone() });
        }

        let own = &mut self.nodes[node];
        let effects = || sent.iter().map(|sent| &sent.fact);
        own.timers.extend(effects().filter(|fact| program.is_timer(fact.relation)).cloned());
        own.timers.retain(|timer| !effects().any(|fact| program.cancels(fact, timer)));
        own.carried = step.next;
        Some(step.derived)
    }

    /// Returns the events of the first step, and the facts of the last.
    fn run_to_completion(
        &mut self,
        node: NodeId,
        arriving: Vec<Fact>,
        reply: &mut Reply<Fact>,
    ) -> Option<BTreeSet<Fact>> {
        let mut events = self.evaluate(node, arriving, reply)?;
        events.retain(|fact| self.program.is_event(fact.relation));
        for _ in 0..MAX_IDLE_STEPS {
            let before = (self.nodes[node].clone(), reply.sent.len());
            let facts = self.evaluate(node, Vec::new(), reply)?;
            if before == (self.nodes[node].clone(), reply.sent.len()) {
                return Some(&events | &facts);
            }
        }
        None
    }
}

impl Adapter for Mirror {
    type Body = Fact;

    fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError> {
        self.nodes = vec![MirroredNode::default(); setup.nodes.len()];
        Ok(())
    }

    fn step(&mut self, name: &str, event: Event<Fact>) -> Result<Reply<Fact>, AdapterError> {
        let has_name =
            |&node: &NodeId| self.program.symbols.text(self.program.node_value(node)) == name;
        let node = self.program.node_ids().find(has_name).expect("a node");
        let mut reply = Reply::default();
        let is_start = event == Event::Start;
        let arriving = self.arrivals(node, event);
        if is_start {
            self.early_inputs =
                arriving.iter().filter(|fact| is_input(&self.program, fact.relation)).count();
        }
        let Some(facts) = self.run_to_completion(node, arriving, &mut reply) else {
            self.has_given_up = true;
            return Err("the mirror gives up".into());
        };

        for &relation in &self.reported {
            let rows = facts.iter().filter(|fact| fact.relation == relation);
            reply.report(
                &self.program.relation(relation).name,
                rows.map(|fact| self.write(fact).split_off(1)),
            );
        }
        reply.timers =
            Some(self.nodes[node].timers.iter().map(|timer| self.write(timer)).collect());
        Ok(reply)
    }
}

fn checker(text: &str, faults: &FaultOptions) -> Checker {
    let mut checker =
        Checker::from_text(allowing_slips(text)).threads(1).theorems(false).max_transitions(3000);
    checker = checker.omissions(faults.omissions).duplications(faults.duplications);
    checker = checker.crashes(faults.crashes).restarts(faults.restarts);
    match &faults.nodes {
        Some(nodes) => checker.faulty(nodes),
        None => checker,
    }
}

fn random_runs(count: usize) -> Runs {
    Runs::random(count).max_rounds(16)
}

/// Compares the verdicts of `check` and `drive` on the goals that a checker selects.
fn compare_verdicts(
    checker: &Checker,
    mirror: &mut Mirror,
    tally: &mut Tally,
) -> Result<(), String> {
    use DriveVerdict::*;
    let Ok(checked) = checker.check() else { return Ok(()) };
    let holds = match checked.verdict {
        Verdict::Holds | Verdict::Confluent => true,
        Verdict::Violated | Verdict::Diffluent => false,
        _ => return Ok(()),
    };
    let driven = checker.drive(mirror, &random_runs(20));
    if mirror.has_given_up {
        return Ok(());
    }
    let Ok(answer) = driven else {
        tally.count(if holds { "true goal refused" } else { "false goal refused" });
        return Ok(());
    };
    tally.count(match (holds, answer.verdict) {
        (true, Agrees) => "true goal passed",
        (true, Inconclusive | Vacuous) => "true goal open",
        (true, _) => return Err(format!("a false alarm\n{answer}")),
        (false, Violated | Diffluent) => "false goal found",
        (false, Agrees) => "false goal missed",
        (false, _) => "false goal open",
    });

    if let Some(witness) = &answer.witness {
        let again = checker
            .drive(mirror, &Runs::saved(witness).max_rounds(16))
            .map_err(|error| error.to_string())?;
        if again.verdict != answer.verdict && answer.verdict != Inconclusive {
            return Err(format!("a saved run does not repeat\n{answer}\n{again}"));
        }
    }
    if !holds {
        match checker.drive(mirror, &Runs::counterexample(&checked).max_rounds(16)) {
            Ok(answer)
                if answer.verdict == Agrees || answer.reason.contains("unlike the model") =>
            {
                return Err(format!("a missed counterexample\n{checked}\n{answer}"));
            }
            Ok(answer) if matches!(answer.verdict, Violated | Diffluent) => {
                tally.count("counterexample shown")
            }
            _ => tally.count("counterexample not taken"),
        }
    }
    Ok(())
}

/// The rules must follow their mirror, and should notice if it is deaf.
fn compare_steps(checker: &Checker, mirror: &mut Mirror, tally: &mut Tally) -> Result<(), String> {
    let runs = random_runs(2).max_rounds(4).follow();
    match checker.drive(mirror, &runs) {
        Ok(answer) if answer.to_string().contains("cannot follow") => {
            return Err(format!("the mirror differs\n{answer}"));
        }
        Ok(_) => tally.count("followed"),
        Err(_) => return Ok(()),
    }
    mirror.is_deaf = true;
    let is_caught =
        checker.drive(mirror, &runs).is_ok_and(|it| it.verdict == DriveVerdict::Differs);
    tally.count_if(is_caught, "deafness found");
    Ok(())
}

fn compare(text: &str, faults: &FaultOptions, tally: &mut Tally) -> Result<(), String> {
    let text = &format!("{text}\nserial;");
    let Ok(loaded) = drive::question::load(&questions::Settings::from_text(allowing_slips(text)))
    else {
        return Ok(());
    };
    let program = loaded.model.program;
    let Some(mut mirror) = Mirror::new(program.clone()) else { return Ok(()) };
    let checker = checker(text, faults);

    let has_counterexamples = |it: &&Property| !it.is_lemma() && it.as_searched() == **it;
    let properties = program.properties.iter().filter(has_counterexamples);
    let mut goals =
        Vec::from_iter(properties.map(|it| checker.clone().property(program.show_property(it))));
    if program.outputs_declared && goals.len() == program.properties.len() {
        goals.push(checker.clone());
    }

    let in_context = |problem| format!("{problem}\n{text}\n{faults:?}");
    goals
        .iter()
        .try_for_each(|goal| compare_verdicts(goal, &mut mirror, tally))
        .map_err(in_context)?;
    if !mirror.has_given_up {
        tally.count_if(!goals.is_empty(), "program driven");
        compare_steps(&checker, &mut mirror, tally).map_err(in_context)?;
    }
    Ok(())
}

#[test]
fn a_mirror_of_any_program_does_what_the_model_does() {
    let tally = each_seed(100, |seed, tally| {
        let (text, faults) = mixed::text_and_faults(seed);
        compare(&text, &faults, tally)
    });
    tally.share("true goal passed").at_least(1, 20);
    tally.share("false goal found").at_least(1, 50);
    tally.share("counterexample shown").at_least(1, 50);
    tally.share("deafness found").at_least(1, 50);
}

#[test]
fn a_mirror_of_a_service_does_what_the_model_does() {
    let tally = each_seed(16, |seed, tally| {
        let faults =
            FaultOptions { omissions: 1, duplications: 1, restarts: 1, ..FaultOptions::default() };
        compare(&services::sample(seed).text, &faults, tally)
    });
    tally.share("counterexample shown").at_least(1, 5);
}
