//! Drives random programs against a mirror: a "real system" that just evaluates the same rules.
//!
//! `drive` must never blame the mirror, and must see exactly those violations that the model has.
//! The mirror shares nothing with `drive` but the reference evaluator.

use dedalus::program::resolve::FaultOptions;
use dedalus::program::{Fact, NodeId, Program, RelationId, RelationKind, RuleKind, Value, When};
use semantics::eval::LocalStep as _;
use semantics::eval::naive::Naive;
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;
use support::campaign::{Tally, each_seed};
use support::generators::{mixed, services};
use watershed::drive::{Adapter, AdapterError, DriveVerdict, Event, Message, Reply, Runs, Setup};
use watershed::{Checker, Verdict};

struct Mirror {
    program: Program,
    /// For each node, the facts of its next step.
    carried: Vec<BTreeSet<Fact>>,
    /// All timers that were ever set.
    timers: BTreeSet<Fact>,
    /// Whether to ignore the messages that arrive.
    is_deaf: bool,
}

impl Mirror {
    fn value(&self, value: Value) -> Json {
        let all = |parts: &[Value]| Vec::from_iter(parts.iter().map(|&part| self.value(part)));
        match value {
            Value::Int(integer) => json!(integer),
            Value::Symbol(symbol) => json!(self.program.symbols.name(symbol)),
            Value::Compound(tuple) if value.fields().is_some() => json!(all(tuple.parts())),
            Value::Compound(set) if value.elements().is_some() => {
                json!({ "set": all(set.parts()) })
            }
            Value::Compound(map) => {
                json!({ "map": Vec::from_iter(map.parts().chunks(2).map(all)) })
            }
        }
    }

    fn label(&self, fact: &Fact) -> Vec<Json> {
        let name = json!(self.program.relation(fact.relation).name);
        [name].into_iter().chain(fact.values.iter().map(|&value| self.value(value))).collect()
    }

    /// The relations that it reports. Views are left for `drive` to derive.
    fn relations(&self) -> Vec<RelationId> {
        let program = &self.program;
        let rules = program.rules.iter().filter(|rule| rule.kind != RuleKind::Deductive);
        let heads = BTreeSet::from_iter(rules.map(|rule| rule.head.relation));
        heads.into_iter().filter(|&head| !program.is_helper(head)).collect()
    }

    fn initial_facts(&self, node: NodeId) -> BTreeSet<Fact> {
        let facts = self
            .program
            .facts
            .iter()
            .filter(|given| given.node == node && given.when == When::Step(1));
        facts.map(|given| given.fact.clone()).collect()
    }

    fn evaluate(&self, node: NodeId, arriving: Vec<Fact>) -> semantics::eval::StepResult {
        let facts = self.carried[node]
            .iter()
            .cloned()
            .chain(arriving)
            .chain(self.program.static_facts(node));
        Naive::new(&self.program, usize::MAX)
            .step(node, &facts.collect())
            .expect("the model took this step")
    }

    fn arrivals(&mut self, node: NodeId, event: Event<Fact>) -> Vec<Fact> {
        let program = &self.program;
        match event {
            Event::Start => Vec::new(),
            Event::Deliver { .. } if self.is_deaf => Vec::new(),
            Event::Deliver { body, .. } => vec![body],
            Event::Timer { fact } => {
                self.timers.iter().filter(|timer| self.label(timer) == fact).cloned().collect()
            }
            // An event with `@1` matches no offer, because it is among the first facts.
            Event::Input { fact } => {
                let sent = self.evaluate(node, Vec::new()).sent.into_iter().map(|sent| sent.fact);
                let offers = sent.filter(|offer| program.input_rule(offer.relation).is_some());
                offers.filter(|offer| self.label(&program.input_of(offer)) == fact).collect()
            }
            Event::Restart => {
                self.carried[node].retain(|fact| program.is_durable(fact.relation));
                program.boot_facts(node)
            }
        }
    }
}

impl Adapter for Mirror {
    type Body = Fact;

    fn reset(&mut self, _: &Setup) -> Result<(), AdapterError> {
        self.carried = self.program.node_ids().map(|node| self.initial_facts(node)).collect();
        Ok(())
    }

    fn step(&mut self, name: &str, event: Event<Fact>) -> Result<Reply<Fact>, AdapterError> {
        let node = self
            .program
            .node_ids()
            .find(|&node| self.program.show_node(node) == name)
            .ok_or("no node")?;
        let mut reply = Reply::default();
        let is_input =
            |fact: &Fact| self.program.relation(fact.relation).kind == RelationKind::Event;
        let facts = if event == Event::Start && self.carried[node].iter().any(is_input) {
            // The first step waits for its input.
            self.carried[node].iter().cloned().chain(self.program.static_facts(node)).collect()
        } else {
            let arriving = self.arrivals(node, event);
            self.run_to_completion(node, arriving, &mut reply)
        };

        for relation in self.relations() {
            let rows = facts.iter().filter(|fact| fact.relation == relation);
            reply.report(
                &self.program.relation(relation).name,
                rows.map(|fact| self.label(fact).split_off(1)),
            );
        }
        Ok(reply)
    }
}

impl Mirror {
    /// Returns the facts of the last step, and the events of all.
    fn run_to_completion(
        &mut self,
        node: NodeId,
        mut arriving: Vec<Fact>,
        reply: &mut Reply<Fact>,
    ) -> BTreeSet<Fact> {
        let mut facts = BTreeSet::new();
        for _ in 0..200 {
            let is_idle = arriving.is_empty();
            let step = self.evaluate(node, std::mem::take(&mut arriving));
            let program = &self.program;
            let mut sent = Vec::from_iter(step.sent);
            sent.sort_by_key(|sent| program.send_key(&sent.fact));
            for sent in sent {
                if program.is_message(sent.fact.relation) {
                    reply.sent.push(Message {
                        to: program.show_node(sent.node),
                        label: self.label(&sent.fact),
                        body: sent.fact,
                    });
                } else if program.is_timer(sent.fact.relation) {
                    self.timers.insert(sent.fact);
                }
            }
            facts.retain(|fact: &Fact| program.is_event(fact.relation));
            facts.extend(step.derived);
            if is_idle && step.next == self.carried[node] {
                break;
            }
            self.carried[node] = step.next;
        }

        facts
    }
}

fn compare(text: &str, faults: FaultOptions, tally: &mut Tally) -> Result<(), String> {
    let text = &format!("{text}\nserial;");
    let mut settings = questions::Settings::from_text(text);
    settings.options.faults = faults.clone();
    let Ok(loaded) = settings.load() else { return Ok(()) };

    let mut checker = Checker::from_text(text).threads(1).theorems(false).max_transitions(3000);
    checker = checker.omissions(faults.omissions).duplications(faults.duplications);
    checker = checker.crashes(faults.crashes).restarts(faults.restarts);
    if let Some(nodes) = &faults.nodes {
        checker = checker.faulty(nodes);
    }
    let program = loaded.model.program;
    // The mirror does not count steps, and cannot tell an event from an offer of its relation.
    let is_offered =
        |relation| program.environment.inputs.iter().any(|rule| rule.relation == relation);
    if program
        .facts
        .iter()
        .any(|given| matches!(given.when, When::Step(2..)) || is_offered(given.fact.relation))
    {
        return Ok(());
    }

    let mut mirror = Mirror {
        program: program.clone(),
        carried: Vec::new(),
        timers: BTreeSet::new(),
        is_deaf: false,
    };
    let names = mirror.relations().into_iter().map(|relation| &program.relation(relation).name);
    let random = names.fold(Runs::random(3), |runs, name| runs.same(name));
    let Ok(answer) = checker.drive(&mut mirror, &random) else {
        tally.count("refused");
        return Ok(());
    };
    let wrong = |what: &str, answer| Err(format!("{what}\n{text}\n{faults:?}\n{answer}"));
    match answer.verdict {
        DriveVerdict::Differs => return wrong("the mirror differs", answer),
        DriveVerdict::Violated if !answer.model_violates => {
            return wrong("a false violation", answer);
        }
        verdict => tally.count(verdict.name()),
    }

    if let Ok(checked) = checker.check()
        && matches!(checked.verdict, Verdict::Violated | Verdict::Diffluent)
    {
        match checker.drive(&mut mirror, &Runs::counterexample(&checked)) {
            Ok(answer)
                if matches!(answer.verdict, DriveVerdict::Agrees | DriveVerdict::Differs) =>
            {
                return wrong("a missed counterexample", answer);
            }
            Ok(_) => tally.count("counterexample shown"),
            Err(error) => tally.count(error.codes()[0]),
        }
    }

    mirror.is_deaf = true;
    let is_caught = checker
        .drive(&mut mirror, &random)
        .is_ok_and(|answer| answer.verdict == DriveVerdict::Differs);
    tally.count_if(is_caught, "bug found");
    Ok(())
}

#[test]
fn a_mirror_of_any_program_does_what_the_model_does() {
    let tally = each_seed(100, |seed, tally| {
        let (text, faults) = mixed::text_and_faults(seed);
        compare(&text, faults, tally)
    });
    tally.share("agrees").at_least(1, 10);
    tally.share("counterexample shown").at_least(1, 50);
    tally.share("bug found").at_least(1, 10);
}

#[test]
fn a_mirror_of_a_service_does_what_the_model_does() {
    let tally = each_seed(16, |seed, tally| {
        let faults =
            FaultOptions { omissions: 1, duplications: 1, restarts: 1, crashes: 0, nodes: None };
        compare(&services::sample(seed).text, faults, tally)
    });
    tally.share("counterexample shown").at_least(1, 5);
}
