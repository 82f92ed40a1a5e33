//! Translates a program so that one local step of a single node computes a round of all nodes.
//!
//! In synchronous rounds, rules may join across nodes (semantics §5). So a round has one fixpoint
//! over the facts of all nodes. The translation adds the location to every relation as its first
//! column. If no rule joins across nodes, each rule reads and derives facts of one node only. Then
//! the result is the same as separate steps of all nodes.
//!
//! An `@async` rule becomes an `@next` rule for a relation `sent_r(sender, addressee, …)`. So the
//! carried facts of the single node include all messages with their senders and addressees.
//!
//! An atom `r(X)@k` reads a separate relation. In rounds after k, it contains the facts of round k,
//! and before that it is empty. In round k itself, the atom reads r.
//!
//! Deductive rules apply to all facts, even if their location is not a node. `@next` and `@async`
//! rules fire only at nodes.

use dedalus::lattice::Lattice;
use dedalus::program::{
    Atom, Destination, Expr, HeadTerm, NegatedAtom, NegatedTerm, Program, Relation, RelationId,
    Rule, RuleId, RuleKind, Term, Value, VariableId,
};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// A program translated for a single node. Relations keep their numbers, and new relations follow
/// them.
#[derive(Debug, Clone)]
pub struct Global {
    /// The rules for rounds that no atom names.
    operational: Program,
    /// The rules for each round that an atom names. In that round, the atom reads the current
    /// facts.
    named: BTreeMap<u64, Program>,
    /// The observer rules, as deductive rules.
    observing: Program,
    observing_named: BTreeMap<u64, Program>,
    /// For each relation of sent messages, the relation in which they arrive.
    sent: BTreeMap<RelationId, RelationId>,
    /// For each relation and named round, the relation that contains its facts from that round.
    copies: BTreeMap<(RelationId, u64), RelationId>,
    /// A relation with one column. It contains each node that takes a step in the current round.
    pub stepping: RelationId,
    /// A relation with one column. It contains each node of the network.
    pub network: RelationId,
    /// A relation with one column. It contains each node that takes no step in the current round.
    pub stopped: RelationId,
    /// Molly's relation `crash(Observer, Node, Time)`, if rules read it.
    pub crash: Option<RelationId>,
    /// The rounds in which observer rules are evaluated because an atom reads an observer relation
    /// of that round.
    pub observed_rounds: BTreeSet<u64>,
    spans: Vec<Span>,
    observer_spans: Vec<Span>,
}

/// The identifier of the single node.
pub const BIG_NODE: dedalus::program::NodeId = dedalus::program::NodeId(0);

impl Global {
    /// Translates a program. The time is linear in the size of the program, multiplied by the
    /// number of rounds that atoms name.
    pub fn new(program: &Program) -> Self {
        let mut maker = Maker::new(program);
        let mut operational: Vec<Rule> =
            program.rules.iter().map(|rule| maker.of_one_node(rule)).collect();
        operational.extend(program.synchronous.iter().map(|rule| maker.across(rule)));
        let spans =
            program.rules.iter().chain(&program.synchronous).map(|rule| rule.span).collect();
        let observer_spans = program.observers.iter().map(|rule| rule.span).collect();
        let timed = |rules: &[Rule]| -> BTreeSet<(RelationId, u64)> {
            let positive = rules
                .iter()
                .flat_map(|rule| rule.positive.iter().map(|atom| (atom.relation, atom.time)));
            let negative = rules
                .iter()
                .flat_map(|rule| rule.negative.iter().map(|atom| (atom.relation, atom.time)));
            positive
                .chain(negative)
                .filter_map(|(relation, time)| Some((relation, time?)))
                .collect()
        };
        let (reads, observer_reads) = (timed(&operational), timed(&program.observers));
        for &(relation, time) in reads.union(&observer_reads) {
            let name = format!("{}@{time}", program.relation(relation).name);
            let copy = maker.relation(
                name,
                program.relation(relation).arity + 1,
                program.relation(relation).lattice.clone(),
            );
            maker.copies.insert((relation, time), copy);
        }
        let observer = |relation: RelationId| program.relation(relation).observer;
        let observed_rounds = observer_reads
            .iter()
            .filter(|(relation, _)| observer(*relation))
            .map(|&(_, t)| t)
            .collect();
        let of_rounds = |maker: &Maker<'_>,
                         rules: &[Rule],
                         strata: &[usize],
                         reads: &BTreeSet<(RelationId, u64)>| {
            let named: BTreeSet<u64> = reads.iter().map(|&(_, time)| time).collect();
            let of = |time| maker.program(rules, strata, time);
            (
                of(None),
                named.into_iter().map(|time| (time, of(Some(time)))).collect::<BTreeMap<_, _>>(),
            )
        };
        let (main, named) = of_rounds(&maker, &operational, &program.strata, &reads);
        let (observing, observing_named) =
            of_rounds(&maker, &program.observers, &program.observer_strata, &observer_reads);
        Global {
            operational: main,
            named,
            observing,
            observing_named,
            stepping: maker.stepping,
            network: maker.network,
            stopped: maker.stopped,
            crash: crash(program),
            observed_rounds,
            sent: maker.sent.iter().map(|(&arriving, &sent)| (sent, arriving)).collect(),
            copies: maker.copies,
            spans,
            observer_spans,
        }
    }

    /// Returns the rules for a round.
    pub fn round(&self, time: u64) -> &Program {
        self.named.get(&time).unwrap_or(&self.operational)
    }

    /// Returns the observer rules for a round.
    pub fn observing(&self, time: u64) -> &Program {
        self.observing_named.get(&time).unwrap_or(&self.observing)
    }

    /// Returns the relation in which messages arrive, if `relation` contains sent messages.
    pub fn arriving(&self, relation: RelationId) -> Option<RelationId> {
        self.sent.get(&relation).copied()
    }

    /// Iterates over the copies of relations from named rounds: the relation, the round, and the
    /// copy.
    pub fn copies(&self) -> impl Iterator<Item = (RelationId, u64, RelationId)> + '_ {
        self.copies.iter().map(|(&(relation, time), &copy)| (relation, time, copy))
    }

    /// Returns the position of a rule in the source.
    pub fn span(&self, rule: RuleId) -> Span {
        self.spans[rule.0 as usize]
    }

    /// Returns the position of an observer rule in the source.
    pub fn observer_span(&self, rule: RuleId) -> Span {
        self.observer_spans[rule.0 as usize]
    }
}

/// Finds Molly's relation `crash`: an observer relation that no rule derives, with two columns and
/// a location.
fn crash(program: &Program) -> Option<RelationId> {
    let id = program.relation_named("crash")?;
    let relation = program.relation(id);
    let derived = program.observers.iter().any(|rule| rule.head.relation == id);
    (relation.observer && relation.arity == 2 && !derived).then_some(id)
}

struct Maker<'p> {
    program: &'p Program,
    relations: Vec<Relation>,
    /// For each relation in which messages arrive, the relation of sent messages.
    sent: BTreeMap<RelationId, RelationId>,
    copies: BTreeMap<(RelationId, u64), RelationId>,
    stepping: RelationId,
    network: RelationId,
    stopped: RelationId,
}

impl<'p> Maker<'p> {
    fn new(program: &'p Program) -> Self {
        let none = RelationId(0);
        let mut maker = Maker {
            program,
            relations: Vec::new(),
            sent: BTreeMap::new(),
            copies: BTreeMap::new(),
            stepping: none,
            network: none,
            stopped: none,
        };
        for relation in &program.relations {
            maker.relations.push(Relation {
                arity: relation.arity + 1,
                builtin: false,
                ..relation.clone()
            });
        }
        [maker.stepping, maker.network, maker.stopped] = ["stepping", "network", "stopped"]
            .map(|name| maker.relation(name.to_string(), 1, None));
        maker
    }

    fn relation(&mut self, name: String, arity: usize, lattice: Option<Lattice>) -> RelationId {
        let span = self
            .program
            .relations
            .first()
            .map_or(Span::new(dedalus::source::FileId(0), 0, 0), |r| r.span);
        self.relations.push(Relation { lattice, ..Relation::derived(name, arity, span) });
        RelationId(self.relations.len() as u32 - 1)
    }

    fn sent(&mut self, arriving: RelationId) -> RelationId {
        if let Some(&sent) = self.sent.get(&arriving) {
            return sent;
        }
        let of = self.program.relation(arriving);
        let sent = self.relation(format!("sent {}", of.name), of.arity + 2, of.lattice.clone());
        self.sent.insert(arriving, sent);
        sent
    }

    /// Translates a rule whose atoms all have the same location.
    fn of_one_node(&mut self, rule: &Rule) -> Rule {
        let mut made = rule.clone();
        let location = match rule.location {
            Some(term @ (Term::Constant(_) | Term::Variable(_))) => term,
            Some(Term::Anonymous) | None => Term::Variable(fresh(&mut made)),
        };
        let at = expr(location);
        made.location = None;
        for atom in &mut made.positive {
            atom.terms.insert(0, location);
        }
        for atom in &mut made.negative {
            atom.terms.insert(0, NegatedTerm::Expr(at.clone()));
        }
        // Facts of a named round do not imply that the node takes a step now.
        if rule.kind != RuleKind::Deductive || rule.positive.iter().all(|atom| atom.time.is_some())
        {
            guard(&mut made, self.stepping, location);
        }
        let destination = match &rule.head.destination {
            Destination::Here => at.clone(),
            Destination::At(expr) => expr.clone(),
            Destination::Everywhere => self.everywhere(&mut made),
        };
        self.finish(made, at, destination)
    }

    /// Translates a rule whose atoms have their own locations. Its messages are sent from the
    /// location of the first body atom.
    fn across(&mut self, rule: &Rule) -> Rule {
        let mut made = rule.clone();
        for at in 0..made.positive.len() {
            if made.positive[at].terms.first() == Some(&Term::Anonymous) {
                made.positive[at].terms[0] = Term::Variable(fresh(&mut made));
            }
        }
        let positive =
            made.positive.iter().map(|atom| (atom.span, atom.terms.first().copied().map(expr)));
        let negative = made.negative.iter().map(|atom| (atom.span, located(atom.terms.first())));
        let mut atoms: Vec<_> = positive.chain(negative).collect();
        atoms.sort_by_key(|(span, _)| (span.file, span.start));
        // An atom with an existential location does not determine a node, so the next atom counts.
        let sender = atoms.into_iter().find_map(|(_, place)| place);
        let destination = match &rule.head.destination {
            Destination::At(expr) => expr.clone(),
            Destination::Here => sender.clone().unwrap_or(Expr::Constant(Value::Int(0))),
            Destination::Everywhere => self.everywhere(&mut made),
        };
        let sender = sender.unwrap_or_else(|| destination.clone());
        match &sender {
            Expr::Constant(value) if self.program.node_of(*value).is_none() => {
                guard(&mut made, self.network, Term::Constant(*value));
            }
            Expr::Constant(value) if rule.kind != RuleKind::Deductive => {
                guard(&mut made, self.stepping, Term::Constant(*value));
            }
            Expr::Variable(variable) if rule.kind != RuleKind::Deductive => {
                guard(&mut made, self.stepping, Term::Variable(*variable));
            }
            _ => {}
        }
        if rule.kind == RuleKind::Deductive {
            let terms = vec![NegatedTerm::Expr(destination.clone())];
            made.negative.push(NegatedAtom {
                relation: self.stopped,
                terms,
                time: None,
                span: rule.span,
            });
        }
        self.finish(made, sender, destination)
    }

    fn everywhere(&mut self, rule: &mut Rule) -> Expr {
        let variable = fresh(rule);
        guard(rule, self.network, Term::Variable(variable));
        Expr::Variable(variable)
    }

    /// Adds the location to the head. If the head is a message, also adds the sender.
    fn finish(&mut self, mut rule: Rule, sender: Expr, destination: Expr) -> Rule {
        rule.head.destination = Destination::Here;
        rule.head.terms.insert(0, HeadTerm::Expr(destination));
        if rule.kind == RuleKind::Async {
            rule.head.terms.insert(0, HeadTerm::Expr(sender));
            rule.head.relation = self.sent(rule.head.relation);
            rule.kind = RuleKind::Inductive;
        }
        rule
    }

    /// Returns the program for a round. Atoms that name the round `present` read the current facts.
    fn program(&self, rules: &[Rule], strata: &[usize], present: Option<u64>) -> Program {
        let mut rules = rules.to_vec();
        let read = |relation: &mut RelationId, time: &mut Option<u64>| {
            let copy =
                time.take().filter(|&t| Some(t) != present).map(|t| self.copies[&(*relation, t)]);
            *relation = copy.unwrap_or(*relation);
        };
        for rule in &mut rules {
            rule.positive.iter_mut().for_each(|atom| read(&mut atom.relation, &mut atom.time));
            rule.negative.iter_mut().for_each(|atom| read(&mut atom.relation, &mut atom.time));
        }
        let mut strata = strata.to_vec();
        strata.resize(self.relations.len(), 0);
        Program {
            relations: self.relations.clone(),
            rules,
            observers: Vec::new(),
            synchronous: Vec::new(),
            nodes: vec![Value::Int(0)],
            facts: Vec::new(),
            outputs: Vec::new(),
            choices: Vec::new(),
            properties: Vec::new(),
            observer_strata: vec![0; self.relations.len()],
            strata,
            ..self.program.clone()
        }
    }
}

fn fresh(rule: &mut Rule) -> VariableId {
    rule.variables.push(format!("_location{}", rule.variables.len()));
    VariableId(rule.variables.len() as u32 - 1)
}

/// Adds a positive atom with one column to the body.
fn guard(rule: &mut Rule, relation: RelationId, term: Term) {
    rule.positive.push(Atom {
        relation,
        terms: vec![term],
        time: None,
        exact: false,
        span: rule.span,
    });
}

fn expr(term: Term) -> Expr {
    match term {
        Term::Constant(value) => Expr::Constant(value),
        Term::Variable(variable) => Expr::Variable(variable),
        Term::Anonymous => unreachable!("internal error: a location without a name"),
    }
}

fn located(term: Option<&NegatedTerm>) -> Option<Expr> {
    match term {
        Some(NegatedTerm::Expr(expr)) => Some(expr.clone()),
        _ => None,
    }
}
