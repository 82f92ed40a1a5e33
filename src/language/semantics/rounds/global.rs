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
//! Deductive rules apply to all facts, even if their location is not a node, unless the rule
//! names it. `@next` and `@async` rules fire only at nodes.

use dedalus::lattice::Lattice;
use dedalus::program::{
    Destination, Expr, HeadTerm, NegatedAtom, NegatedTerm, Program, Relation, RelationId, Rule,
    RuleId, RuleKind, Term, Value, VariableId,
};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// A program translated for a single node. Relations keep their numbers, and new relations follow
/// them.
#[derive(Debug, Clone)]
pub struct RoundProgram {
    operational: RulesByRound,
    /// The observer rules, as deductive rules.
    observers: RulesByRound,
    /// For each relation of sent messages, the relation in which they arrive.
    arriving: BTreeMap<RelationId, RelationId>,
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
    /// The same relation, if operational rules read it. It is then an input of each round, but
    /// no fact that a node holds.
    pub crash_in_rounds: Option<RelationId>,
    /// The rounds in which observer rules are evaluated because an atom reads an observer relation
    /// of that round.
    pub observed_rounds: BTreeSet<u64>,
    /// Whether observer rules derive the relation of a `never`, which must hold in each round.
    has_global_invariants: bool,
}

#[derive(Debug, Clone)]
struct RulesByRound {
    /// The rules for rounds that no atom names.
    ordinary: Program,
    /// The rules for each round that an atom names. In that round, the atom reads the current
    /// facts.
    named: BTreeMap<u64, Program>,
}

impl RulesByRound {
    fn in_round(&self, time: u64) -> &Program {
        self.named.get(&time).unwrap_or(&self.ordinary)
    }
}

/// The identifier of the single node.
pub(crate) const SINGLE_NODE: dedalus::program::NodeId = dedalus::program::NodeId(0);

impl RoundProgram {
    /// Translates a program. The time is linear in the size of the program, multiplied by the
    /// number of rounds that atoms name.
    pub fn new(program: &Program) -> Self {
        let mut translator = Translator::new(program);
        let mut operational: Vec<Rule> =
            program.rules.iter().map(|rule| translator.translate_local(rule)).collect();
        operational
            .extend(program.synchronous.iter().map(|rule| translator.translate_across_nodes(rule)));

        let numbered_reads = &round_reads(&operational) | &round_reads(&program.observers);
        for &(id, time) in &numbered_reads {
            let relation = program.relation(id);
            let name = format!("{}@{time}", relation.name);
            let copy = translator.add_relation(name, relation.arity + 1, relation.lattice.clone());
            translator.copies.insert((id, time), copy);
        }
        let observed_rounds = numbered_reads
            .into_iter()
            .filter(|&(relation, _)| program.is_observer(relation))
            .map(|(_, time)| time)
            .collect();
        let crash = program.crash_relation();
        let is_read_in_rounds = |crash: &RelationId| {
            operational.iter().flat_map(Rule::reads).any(|read| read == *crash)
        };

        RoundProgram {
            operational: translator.rules_by_round(&operational, &program.strata),
            observers: translator.rules_by_round(&program.observers, &program.observer_strata),
            stepping: translator.stepping,
            network: translator.network,
            stopped: translator.stopped,
            crash,
            crash_in_rounds: crash.filter(is_read_in_rounds),
            has_global_invariants: program.has_global_invariants(),
            observed_rounds,
            arriving: translator.sent.iter().map(|(&arriving, &sent)| (sent, arriving)).collect(),
            copies: translator.copies,
        }
    }

    /// Returns the rules for a round.
    pub fn round(&self, time: u64) -> &Program {
        self.operational.in_round(time)
    }

    /// Returns whether observer rules are evaluated in a round, even if it is not the last.
    pub fn is_observed(&self, time: u64) -> bool {
        self.has_global_invariants || self.observed_rounds.contains(&time)
    }

    /// Returns the first round in which observer rules are evaluated, given the last round.
    pub fn first_observed_round(&self, eot: u64) -> u64 {
        if self.has_global_invariants {
            return 1;
        }
        self.observed_rounds.iter().copied().fold(eot, u64::min)
    }

    /// Returns the observer rules for a round.
    pub fn observing(&self, time: u64) -> &Program {
        self.observers.in_round(time)
    }

    /// Returns the relation in which messages arrive, if `relation` contains sent messages.
    pub fn arriving(&self, relation: RelationId) -> Option<RelationId> {
        self.arriving.get(&relation).copied()
    }

    /// Iterates over the copies of relations from named rounds: the relation, the round, and the
    /// copy.
    pub fn copies(&self) -> impl Iterator<Item = (RelationId, u64, RelationId)> + '_ {
        self.copies.iter().map(|(&(relation, time), &copy)| (relation, time, copy))
    }

    /// Returns the position of a rule in the source.
    pub fn span(&self, rule: RuleId) -> Span {
        self.operational.ordinary.rules[rule].span
    }

    /// Returns the position of an observer rule in the source.
    pub(crate) fn observer_span(&self, rule: RuleId) -> Span {
        self.observers.ordinary.rules[rule].span
    }
}

/// Returns the relation and the round of each atom `r(…)@k` in some rules.
fn round_reads(rules: &[Rule]) -> BTreeSet<(RelationId, u64)> {
    rules
        .iter()
        .flat_map(Rule::atoms)
        .filter_map(|atom| Some((atom.relation, atom.time?)))
        .collect()
}

struct Translator<'p> {
    program: &'p Program,
    relations: Vec<Relation>,
    /// For each relation in which messages arrive, the relation of sent messages.
    sent: BTreeMap<RelationId, RelationId>,
    copies: BTreeMap<(RelationId, u64), RelationId>,
    stepping: RelationId,
    network: RelationId,
    stopped: RelationId,
}

impl<'p> Translator<'p> {
    fn new(program: &'p Program) -> Self {
        let placeholder = RelationId(0);
        let mut translator = Translator {
            program,
            relations: Vec::new(),
            sent: BTreeMap::new(),
            copies: BTreeMap::new(),
            stepping: placeholder,
            network: placeholder,
            stopped: placeholder,
        };
        for relation in &program.relations {
            translator.relations.push(Relation {
                arity: relation.arity + 1,
                builtin: false,
                ..relation.clone()
            });
        }

        translator.stepping = translator.add_relation("stepping".to_string(), 1, None);
        translator.network = translator.add_relation("network".to_string(), 1, None);
        translator.stopped = translator.add_relation("stopped".to_string(), 1, None);
        translator
    }

    fn add_relation(&mut self, name: String, arity: usize, lattice: Option<Lattice>) -> RelationId {
        let span = self
            .program
            .relations
            .first()
            .map_or(Span::new(dedalus::source::FileId(0), 0, 0), |first| first.span);
        self.relations.push(Relation { lattice, ..Relation::derived(name, arity, span) });
        RelationId(self.relations.len() as u32 - 1)
    }

    /// Returns the relation for sent messages of `arriving`, and adds it at its first use.
    fn sent_relation(&mut self, arriving: RelationId) -> RelationId {
        if let Some(&sent) = self.sent.get(&arriving) {
            return sent;
        }
        let message = self.program.relation(arriving);
        let sent = self.add_relation(
            format!("sent {}", message.name),
            message.arity + 2,
            message.lattice.clone(),
        );
        self.sent.insert(arriving, sent);
        sent
    }

    /// Translates a rule whose atoms all have the same location.
    fn translate_local(&mut self, rule: &Rule) -> Rule {
        let mut translated = rule.clone();
        let location = match rule.location {
            Some(term @ (Term::Constant(_) | Term::Variable(_))) => term,
            Some(Term::Anonymous) | None => Term::Variable(fresh_variable(&mut translated)),
        };
        let here = location_expr(location);
        translated.location = None;
        translated.locate_atoms(location);

        // Facts of a named round do not imply that the node takes a step now.
        let reads_current_round = rule.positive.iter().any(|atom| atom.time.is_none());
        let is_at_no_node =
            matches!(location, Term::Constant(value) if self.program.node_of(value).is_none());
        if rule.kind != RuleKind::Deductive || !reads_current_round || is_at_no_node {
            translated.add_atom(self.stepping, vec![location]);
        }
        let destination = match &rule.head.destination {
            Destination::Here => here.clone(),
            Destination::At(expr) => expr.clone(),
            Destination::Everywhere => self.add_node_variable(&mut translated),
        };
        self.locate_head(translated, here, destination)
    }

    /// Translates a rule whose atoms have their own locations. Its messages are sent from the
    /// location of the first body atom.
    fn translate_across_nodes(&mut self, rule: &Rule) -> Rule {
        let mut translated = rule.clone();
        for index in 0..translated.positive.len() {
            if translated.positive[index].terms.first() == Some(&Term::Anonymous) {
                translated.positive[index].terms[0] =
                    Term::Variable(fresh_variable(&mut translated));
            }
        }

        let sender = first_location(&translated);
        let destination = match &rule.head.destination {
            Destination::At(expr) => expr.clone(),
            Destination::Here => sender.clone().unwrap_or(Expr::Constant(Value::Int(0))),
            Destination::Everywhere => self.add_node_variable(&mut translated),
        };
        let sender = sender.unwrap_or_else(|| destination.clone());

        // Only a node that takes a step can send or carry facts, and a stopped node derives none.
        match &sender {
            Expr::Constant(value) if self.program.node_of(*value).is_none() => {
                // This guard is never true, so it switches the rule off.
                translated.add_atom(self.network, vec![Term::Constant(*value)]);
            }
            Expr::Constant(value) if rule.kind != RuleKind::Deductive => {
                translated.add_atom(self.stepping, vec![Term::Constant(*value)]);
            }
            Expr::Variable(variable) if rule.kind != RuleKind::Deductive => {
                translated.add_atom(self.stepping, vec![Term::Variable(*variable)]);
            }
            _ => {}
        }
        if rule.kind == RuleKind::Deductive {
            let terms = vec![NegatedTerm::Expr(destination.clone())];
            translated.negative.push(NegatedAtom {
                relation: self.stopped,
                terms,
                time: None,
                span: rule.span,
            });
        }
        self.locate_head(translated, sender, destination)
    }

    /// Returns a new variable that ranges over all nodes.
    fn add_node_variable(&mut self, rule: &mut Rule) -> Expr {
        let variable = fresh_variable(rule);
        rule.add_atom(self.network, vec![Term::Variable(variable)]);
        Expr::Variable(variable)
    }

    /// Adds the location to the head. If the head is a message, also adds the sender.
    fn locate_head(&mut self, mut rule: Rule, sender: Expr, destination: Expr) -> Rule {
        rule.head.destination = Destination::Here;
        rule.head.terms.insert(0, HeadTerm::Expr(destination));
        if rule.kind == RuleKind::Async {
            rule.head.terms.insert(0, HeadTerm::Expr(sender));
            rule.head.relation = self.sent_relation(rule.head.relation);
            rule.kind = RuleKind::Inductive;
        }
        rule
    }

    fn rules_by_round(&self, rules: &[Rule], strata: &[usize]) -> RulesByRound {
        let mut named = BTreeMap::new();
        for (_, time) in round_reads(rules) {
            named.entry(time).or_insert_with(|| self.program_for_round(rules, strata, Some(time)));
        }
        RulesByRound { ordinary: self.program_for_round(rules, strata, None), named }
    }

    /// Returns the program for a round. Atoms that name the round `present` read the current facts.
    fn program_for_round(&self, rules: &[Rule], strata: &[usize], present: Option<u64>) -> Program {
        let mut rules = rules.to_vec();
        let redirect = |relation: &mut RelationId, time: Option<u64>| {
            if let Some(time) = time
                && present != Some(time)
            {
                *relation = self.copies[&(*relation, time)];
            }
        };
        for rule in &mut rules {
            for atom in &mut rule.positive {
                redirect(&mut atom.relation, atom.time.take());
            }
            for atom in &mut rule.negative {
                redirect(&mut atom.relation, atom.time.take());
            }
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

fn fresh_variable(rule: &mut Rule) -> VariableId {
    rule.add_variable(&format!("_location{}", rule.variables.len()))
}

fn location_expr(term: Term) -> Expr {
    term.to_expr().expect("internal error: a location without a name")
}

/// Returns the location of the first atom in the source that has one. A negated atom whose location
/// is existential does not determine a node.
fn first_location(rule: &Rule) -> Option<Expr> {
    let mut locations = Vec::new();
    for atom in &rule.positive {
        if let Some(&location) = atom.terms.first() {
            locations.push((atom.span, location_expr(location)));
        }
    }
    for atom in &rule.negative {
        if let Some(NegatedTerm::Expr(location)) = atom.terms.first() {
            locations.push((atom.span, location.clone()));
        }
    }

    let (_, first) = locations.into_iter().min_by_key(|(span, _)| (span.file, span.start))?;
    Some(first)
}
