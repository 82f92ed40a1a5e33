//! Random programs with connections, awaiting timers, disconnects, restarts and crashes.
//!
//! A program consists of *handlers*, each of which raises a *flag* of its own. Their guards read
//! flags and the numbers of connections, so the flags record much of the order of events. An idle
//! step changes nothing, and a message leads only to later kinds of message.

use crate::oracles::mixed::program::{
    Atom, Awaits, Fact, Faults, Links, Literal, NODE, NOWHERE, Node, Program, Property, RESTARTED,
    Relation, RelationId, Rule, RuleKind, Storage, Term, Value,
};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

const CONNECTED: RelationId = 3;
const DISCONNECTED: RelationId = 4;
const VOLATILE: RelationId = 5;
const DURABLE: RelationId = 6;
const ALARM: RelationId = 7;
const BUSY: RelationId = 8;
const TASK: RelationId = 9;
/// The first is the request.
const MESSAGES: [RelationId; 4] = [10, 11, 12, 13];

const RELATIONS: [(&str, usize); 14] = [
    ("node", 1),
    ("restarted", 0),
    ("crashed", 0),
    ("connected", 2),
    ("disconnected", 2),
    ("seen", 1),
    ("saved", 1),
    ("alarm", 1),
    ("busy", 1),
    ("task", 1),
    ("ask", 1),
    ("m1", 1),
    ("m2", 1),
    ("m3", 1),
];

/// A program, and the flags that its handlers raise.
pub struct Sample {
    pub program: Program,
    pub flags: Vec<Fact>,
}

pub fn sample(seed: u64) -> Sample {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let nodes = if random.random_ratio(1, 4) { 3 } else { 2 };
    let addressees = [1, 0, random.random_range(0..nodes), random.random_range(0..nodes)];
    let relation = |(name, columns): (&str, usize)| Relation {
        name: name.to_string(),
        columns,
        ..Relation::default()
    };
    let relations = RELATIONS.map(relation).into();
    let program = Program { nodes, relations, serial: (0..nodes).collect(), ..Program::default() };

    let mut generator = Generator { random, program, addressees, flags: Vec::new() };
    generator.add_network();
    generator.add_handlers();
    generator.add_declarations();
    Sample { program: generator.program, flags: generator.flags }
}

fn atom(relation: RelationId, node: Node, terms: impl Into<Vec<Term>>) -> Atom {
    Atom { relation, location: Term::Node(node), terms: terms.into() }
}

fn flag_atom(flag: &Fact) -> Atom {
    let [Value::Integer(number)] = flag.values[..] else { panic!("{flag:?} is no flag") };
    atom(flag.relation, flag.node, [Term::Integer(number)])
}

struct Generator {
    random: ChaCha8Rng,
    program: Program,
    /// For each kind of message, the node that it goes to.
    addressees: [Node; 4],
    flags: Vec<Fact>,
}

impl Generator {
    fn one_in(&mut self, n: u32) -> bool {
        self.random.random_ratio(1, n)
    }

    fn links(&self) -> &Links {
        self.program.links.as_ref().expect("the network comes first")
    }

    fn add_network(&mut self) {
        let mut pairs = vec![[0, 1]];
        for pair in [[1, 2], [2, 0]] {
            pairs.extend((self.program.nodes == 3 && self.one_in(2)).then_some(pair));
        }
        let condition = self.one_in(2).then_some(BUSY);
        let awaits = Awaits { timer: ALARM, request: MESSAGES[0], condition };
        self.program.links = Some(Links {
            pairs,
            are_exclusive: self.one_in(2),
            connected: CONNECTED,
            disconnected: DISCONNECTED,
            awaits: self.one_in(3).then_some(awaits),
        });

        let budgets = [
            [0, 0, 0],
            [1, 0, 0],
            [1, 0, 0],
            [2, 0, 0],
            [0, 1, 0],
            [0, 2, 0],
            [0, 0, 1],
            [1, 1, 0],
            [1, 0, 1],
            [0, 1, 1],
        ];
        let &[disconnects, restarts, crashes] = budgets.choose(&mut self.random).expect("a budget");
        self.program.faults = Faults { disconnects, restarts, crashes, ..Faults::default() };
        if restarts + crashes > 0 && self.one_in(2) {
            self.program.faulty = Some(self.random.random_range(0..2));
        }
    }

    fn value(&mut self) -> Term {
        Term::Integer(if self.one_in(4) { 2 } else { 1 })
    }

    fn pattern(&mut self) -> Term {
        if self.one_in(3) { self.value() } else { Term::Anonymous }
    }

    fn rule(&mut self, kind: RuleKind, head: Atom, body: &[Literal]) {
        self.program.rules.push(Rule { kind, head, body: body.to_vec() });
    }

    fn new_flag(&mut self, node: Node) -> Fact {
        let relation = if self.one_in(2) { DURABLE } else { VOLATILE };
        let values = vec![Value::Integer(self.flags.len() as i64 + 1)];
        self.flags.push(Fact { relation, node, values });
        self.flags[self.flags.len() - 1].clone()
    }

    fn peer(&mut self, node: Node) -> Option<Node> {
        let pairs = self.links().pairs.iter().filter(|pair| pair.contains(&node));
        let peers = Vec::from_iter(pairs.map(|[a, b]| a + b - node));
        peers.choose(&mut self.random).copied()
    }

    /// Returns a literal about a flag or a connection of a node, if it has one.
    fn guard(&mut self, node: Node) -> Option<Literal> {
        let atom = if self.one_in(3) {
            let number = Term::Integer(self.random.random_range(0..2));
            atom(CONNECTED, node, [Term::Node(self.peer(node)?), number])
        } else {
            let own = Vec::from_iter(self.flags.iter().filter(|flag| flag.node == node));
            flag_atom(own.choose(&mut self.random)?)
        };
        Some(if self.one_in(3) { Literal::Negated(atom) } else { Literal::Positive(atom) })
    }

    fn send(&mut self, node: Node, kind: usize, body: &[Literal]) {
        let value = self.value();
        let head = atom(MESSAGES[kind], self.addressees[kind], [value.clone()]);
        self.rule(RuleKind::Async, head, body);
        if kind == 0 && node == 0 && self.links().awaits.is_some() {
            self.rule(RuleKind::Async, atom(ALARM, node, [value]), body);
        }
    }

    /// Raises a flag, and sends some messages from the kind `first` on.
    fn act(&mut self, flag: &Fact, body: &[Literal], first: usize) {
        self.rule(RuleKind::Next, flag_atom(flag), body);
        for kind in first..MESSAGES.len() {
            let odds = if kind == first { 2 } else { 4 };
            if self.addressees[kind] != flag.node && self.one_in(odds) {
                self.send(flag.node, kind, body);
            }
        }
    }

    /// Adds a handler that always runs, and often another one that has a guard.
    fn handle(&mut self, trigger: Atom, node: Node, first: usize) -> Fact {
        let mut body = vec![Literal::Positive(trigger)];
        let flag = self.new_flag(node);
        self.act(&flag, &body, first);
        if let Some(guard) = self.guard(node)
            && self.one_in(2)
        {
            body.push(guard);
            let guarded = self.new_flag(node);
            self.act(&guarded, &body, first + 1);
        }
        flag
    }

    /// Adds a `must` step that is due while `condition` holds, until it has raised its flag.
    fn add_task(&mut self, node: Node, condition: Atom, first: usize) -> [Vec<Literal>; 2] {
        let flag = self.new_flag(node);
        let task = Atom { relation: TASK, ..flag_atom(&flag) };
        let is_due = vec![Literal::Positive(condition), Literal::Negated(flag_atom(&flag))];
        self.rule(RuleKind::May(None), task.clone(), &is_due);
        let is_taken = vec![Literal::Positive(task)];
        self.act(&flag, &is_taken, first);
        [is_due, is_taken]
    }

    fn add_handlers(&mut self) {
        let [_, begins] = self.add_task(0, atom(NODE, 0, [Term::Node(0)]), 2);
        self.send(0, 0, &begins);

        let asked = self.handle(atom(MESSAGES[0], 1, [Term::Anonymous]), 1, 1);
        if self.links().awaits.is_some() || self.one_in(4) {
            let [is_due, _] = self.add_task(1, flag_atom(&asked), 1);
            if self.links().awaits.is_some_and(|awaits| awaits.condition.is_some()) {
                self.rule(RuleKind::Deductive, atom(BUSY, 1, [Term::Integer(1)]), &is_due);
            }
        }
        if self.links().awaits.is_some() {
            let pattern = self.pattern();
            self.handle(atom(ALARM, 0, [pattern.clone()]), 0, 3);
            if self.one_in(2) {
                let answer = Literal::Positive(atom(MESSAGES[1], 0, [Term::Anonymous]));
                self.rule(RuleKind::Cancel, atom(ALARM, 0, [pattern]), &[answer]);
            }
        }

        for node in 0..self.program.nodes {
            if let Some(peer) = self.peer(node)
                && !self.one_in(4)
            {
                let number = if self.one_in(4) { Term::Integer(0) } else { Term::Anonymous };
                self.handle(atom(DISCONNECTED, node, [Term::Node(peer), number]), node, 0);
            }
            if self.program.faults.restarts > 0 && self.one_in(3) {
                self.handle(atom(RESTARTED, node, []), node, 0);
            }
        }
        for (kind, message) in MESSAGES.into_iter().enumerate().skip(1) {
            if self.program.has_rule(RuleKind::Async, message) {
                let (node, pattern) = (self.addressees[kind], self.pattern());
                self.handle(atom(message, node, [pattern]), node, kind + 1);
            }
        }
    }

    fn add_declarations(&mut self) {
        for relation in [VOLATILE, DURABLE] {
            let is_used = self.flags.iter().any(|flag| flag.relation == relation);
            let declared = &mut self.program.relations[relation];
            declared.kept = is_used;
            declared.durable = is_used && relation == DURABLE;
        }
        self.program.relations[TASK].must = true;
        if self.links().awaits.is_some() {
            self.program.relations[ALARM].storage = Storage::Timer;
        }
        let output = self.flags[self.random.random_range(0..self.flags.len())].relation;
        self.program.relations[output].output = true;

        for (index, property) in [Property::Finally, Property::FinallyNever].into_iter().enumerate()
        {
            let mut flags = self.flags.sample(&mut self.random, 2).map(flag_atom);
            let mut body = Vec::from_iter(flags.next().map(Literal::Positive));
            body.extend(flags.map(Literal::Negated).take(index));
            let relation = self.program.relations.len();
            let name = format!("goal{index}");
            self.program.relations.push(Relation {
                name,
                property: Some(property),
                ..Relation::default()
            });
            self.rule(RuleKind::Observer, atom(relation, NOWHERE, []), &body);
        }
    }
}
