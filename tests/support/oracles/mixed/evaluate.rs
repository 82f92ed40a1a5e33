//! Evaluates one local step by the definition (semantics §1 and §2, lattices §3), to check
//! Watershed against it. Shorthands get their meaning directly. They are never expanded.

mod shorthands;
mod snapshot;

use super::program::{
    Atom, Comparison, Fact, HERE, LAST_EVENT, Literal, NODE, NOWHERE, Node, OWN_NODE, Program,
    Property, RESTARTED, RelationId, Rule, RuleKind, Storage, Term, Valuation, Value,
};
use shorthands::extensions;
use snapshot::Observers;
use std::collections::BTreeSet;

pub type Facts = BTreeSet<Fact>;

/// The values of the variables of a rule, and of `self`.
type Binding = [Option<Value>; OWN_NODE + 1];

/// The state of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Local {
    pub node: Node,
    /// The number of steps so far, counted up to the last event.
    steps: u8,
    pub carried: Facts,
    /// What each `once` rule derived in the step before, with the index of the rule.
    due: BTreeSet<(usize, Fact)>,
    /// The facts of sealed and sealing relations in all steps so far. A restart does not lose them.
    past: Facts,
    /// The timers that are set.
    pub timers: Facts,
    /// What snapshots show of the node, if it has taken a step.
    pub latest: Option<Facts>,
}

/// The result of a local step.
pub struct Step {
    pub derived: Facts,
    /// The messages, without timers.
    pub sent: Facts,
    /// The facts for which the body of a `may` rule is true, with the index of the rule.
    pub offers: BTreeSet<(usize, Fact)>,
    pub next: Local,
    /// The next state if the node restarts.
    pub restarted: Local,
    /// The relations whose `never`, `key` or `seal` the step violates, or whose `reachable` it
    /// satisfies.
    pub witnessed: Vec<RelationId>,
}

/// A program under one valuation.
pub struct Instance<'p> {
    pub program: &'p Program,
    /// The facts of the text, each with its step if it is an event.
    facts: Vec<(Fact, Option<u8>)>,
    observers: Observers,
}

impl Local {
    pub fn initial(node: Node) -> Self {
        Self { node, ..Self::default() }
    }

    /// Returns whether the next step is the first one after a restart.
    pub fn has_restarted(&self) -> bool {
        of(&self.carried, RESTARTED).next().is_some()
    }

    /// Returns whether two states differ only in what properties remember.
    pub fn acts_like(&self, other: &Local) -> bool {
        (self.steps, &self.carried, &self.due, &self.timers)
            == (other.steps, &other.carried, &other.due, &other.timers)
    }
}

impl<'p> Instance<'p> {
    pub fn new(program: &'p Program, valuation: Valuation) -> Self {
        let possible = program.possible_facts().into_iter().enumerate();
        let mut facts = Vec::from_iter(
            possible.filter(|(bit, _)| valuation.present >> bit & 1 == 1).map(|(_, fact)| fact),
        );
        for given in program.facts.iter().filter(|given| valuation.present == 1 || !given.maybe) {
            let known = |term: &Term| {
                if *term == Term::Unknown { Term::Integer(valuation.value) } else { term.clone() }
            };
            let atom =
                Atom { terms: given.atom.terms.iter().map(known).collect(), ..given.atom.clone() };
            facts.push((instantiate(&atom, &Binding::default()), given.step));
        }
        for node in 0..program.nodes {
            let member =
                |other| (Fact { relation: NODE, node, values: vec![Value::Node(other)] }, None);
            facts.extend((0..program.nodes).map(member));
        }
        Self { program, facts, observers: Observers::new(program) }
    }

    /// Returns the facts of a step in which a node gets these messages, timers or inputs.
    fn derive(&self, local: &Local, received: Facts) -> Facts {
        let mut derived = received;
        derived.extend(
            self.given(local.node, None).chain(self.given(local.node, Some(local.steps + 1))),
        );
        derived.extend(local.carried.iter().cloned());
        derived = self.merge(derived);
        for rule in self.rules(RuleKind::Deductive) {
            derived.extend(apply(rule, &derived));
            derived = self.merge(derived);
        }
        derived
    }

    /// Takes a step of a node that gets these messages, timers or inputs.
    pub fn step(&self, local: &Local, received: Facts) -> Step {
        let program = self.program;
        let mut timers = &local.timers - &received;
        let derived = self.derive(local, received);

        let due = self.heads_by_rule(|kind| kind == RuleKind::Once, &derived);
        let mut sent = self.consequences(RuleKind::Async, &derived);
        sent.extend(due.difference(&local.due).map(|(_, fact)| fact.clone()));
        let (set, sent): (Facts, Facts) =
            sent.into_iter().partition(|fact| program.is_timer(fact.relation));
        timers.extend(set);
        timers.retain(|timer| {
            !self.rules(RuleKind::Cancel).any(|rule| cancels(rule, &derived, timer))
        });

        let mut carried = self.consequences(RuleKind::Next, &derived);
        carried
            .extend(derived.iter().filter(|fact| program.relations[fact.relation].kept).cloned());
        carried.extend(self.next_rows(&derived));

        let sealing = derived.iter().filter(|fact| self.is_in_seal(fact.relation));
        let mut next = Local {
            node: local.node,
            steps: (local.steps + 1).min(LAST_EVENT),
            carried: self.merge(carried),
            due,
            past: local.past.iter().chain(sealing).cloned().collect(),
            timers,
            latest: None,
        };
        next.latest = Some(self.shown(local, &derived, &next));
        let witnessed = program
            .properties()
            .filter(|&(id, property)| witnesses(id, property, &derived, &local.past));
        let witnessed = witnessed.map(|(id, _)| id).collect();
        let offers = self.heads_by_rule(|kind| matches!(kind, RuleKind::May(_)), &derived);
        Step {
            sent: self.merge(sent),
            offers,
            restarted: self.restart(&next),
            next,
            witnessed,
            derived,
        }
    }

    /// Returns a snapshot with what observer rules derive from it.
    pub fn observe(&self, mut snapshot: Facts) -> Facts {
        for rule in &self.observers.rules {
            snapshot.extend(apply(rule, &snapshot));
        }
        snapshot
    }

    /// Returns what the history rules derive, if they are applied once to these facts.
    pub fn remember(&self, facts: &Facts) -> Facts {
        self.consequences(RuleKind::History, facts)
    }

    /// Returns what is true in both of two steps. A cell that merges has the greatest value that is
    /// below both.
    pub fn common(&self, one: &Facts, other: &Facts) -> Facts {
        let meet = |fact: &Fact| {
            if !self.merges(fact.relation) {
                return other.get(fact).cloned();
            }
            let value = match (&fact.values[0], &of(other, fact.relation).next()?.values[0]) {
                (Value::Set(left), Value::Set(right)) if left.is_disjoint(right) => return None,
                (Value::Set(left), Value::Set(right)) => Value::Set(left & right),
                (left, right) => left.min(right).clone(),
            };
            Some(Fact { values: vec![value], ..*fact })
        };
        one.iter().filter_map(meet).collect()
    }

    /// Returns the events of a step of a node, or its static facts.
    pub fn given(&self, node: Node, step: Option<u8>) -> impl Iterator<Item = Fact> {
        self.facts
            .iter()
            .filter(move |(fact, at)| fact.node == node && *at == step)
            .map(|(fact, _)| fact.clone())
    }

    fn rules(&self, kind: RuleKind) -> impl Iterator<Item = &Rule> {
        self.program.rules.iter().filter(move |rule| rule.kind == kind)
    }

    fn consequences(&self, kind: RuleKind, facts: &Facts) -> Facts {
        self.rules(kind).flat_map(|rule| apply(rule, facts)).collect()
    }

    fn heads_by_rule(
        &self,
        wanted: fn(RuleKind) -> bool,
        facts: &Facts,
    ) -> BTreeSet<(usize, Fact)> {
        let rules = self.program.rules.iter().enumerate().filter(|(_, rule)| wanted(rule.kind));
        rules
            .flat_map(|(index, rule)| apply(rule, facts).into_iter().map(move |fact| (index, fact)))
            .collect()
    }

    fn merges(&self, relation: RelationId) -> bool {
        matches!(self.program.relations[relation].storage, Storage::Max | Storage::Set)
    }

    /// Joins the values of each cell.
    fn merge(&self, facts: Facts) -> Facts {
        if !facts.iter().any(|fact| self.merges(fact.relation)) {
            return facts;
        }
        let mut merged: Vec<Fact> = Vec::new();
        for fact in facts {
            let same_cell =
                |last: &&mut Fact| (last.relation, last.node) == (fact.relation, fact.node);
            match merged.last_mut().filter(same_cell).filter(|_| self.merges(fact.relation)) {
                Some(cell) => {
                    cell.values[0] = match (&cell.values[0], &fact.values[0]) {
                        (Value::Set(left), Value::Set(right)) => Value::Set(left | right),
                        (left, right) => left.max(right).clone(),
                    }
                }
                None => merged.push(fact),
            }
        }
        merged.into_iter().collect()
    }

    /// Returns the rows that all tables have in the next step.
    fn next_rows(&self, derived: &Facts) -> Facts {
        let same_key = |one: &Fact, other: &Fact| {
            one.relation == other.relation && one.values[0] == other.values[0]
        };
        let replaced = self.consequences(RuleKind::Replace, derived);
        let deleted = self.consequences(RuleKind::Delete, derived);
        let old = derived
            .iter()
            .filter(|fact| self.program.relations[fact.relation].storage == Storage::Table);
        let mut next = Facts::new();
        for row in old.chain(&replaced).filter(|row| !deleted.iter().any(|key| same_key(key, row)))
        {
            let exists = derived.iter().any(|fact| same_key(fact, row));
            let mut versions = vec![row.clone()];
            for column in 1..row.values.len() {
                let changes = self.consequences(RuleKind::Change(column), derived);
                let changes = changes
                    .iter()
                    .filter(|change| exists && same_key(change, row))
                    .map(|change| &change.values[1]);
                let replacements =
                    replaced.iter().filter(|new| same_key(new, row)).map(|new| &new.values[column]);
                let values: Vec<&Value> = changes.chain(replacements).collect();
                if !values.is_empty() {
                    versions = versions
                        .iter()
                        .flat_map(|old| values.iter().map(|new| with(old, column, new)))
                        .collect();
                }
            }
            next.extend(versions);
        }
        next
    }

    /// Returns the state after a restart: the durable facts and timers, the `@1` facts of the other
    /// derived relations, and `restarted()`.
    fn restart(&self, local: &Local) -> Local {
        let durable = |fact: &Fact| self.program.relations[fact.relation].durable;
        let again = self
            .given(local.node, Some(1))
            .filter(|fact| self.program.is_derived(fact.relation) && !durable(fact));
        let restarted = Fact { relation: RESTARTED, node: local.node, values: Vec::new() };
        let carried = local
            .carried
            .iter()
            .filter(|fact| durable(fact))
            .cloned()
            .chain(again)
            .chain([restarted])
            .collect();
        let timers = local.timers.iter().filter(|timer| durable(timer)).cloned().collect();
        let fresh = Local { carried, timers, due: BTreeSet::new(), ..local.clone() };
        Local { latest: Some(self.shown_at_start(&fresh)), ..fresh }
    }

    fn is_in_seal(&self, relation: RelationId) -> bool {
        let mut properties = self.program.properties();
        properties.any(|(id, property)| matches!(*property, Property::Seal(by, _) if relation == id || relation == by))
    }
}

/// Returns the facts of one relation.
pub fn of(facts: &Facts, relation: RelationId) -> impl Iterator<Item = &Fact> {
    facts.iter().filter(move |fact| fact.relation == relation)
}

fn with(row: &Fact, column: usize, value: &Value) -> Fact {
    let mut row = row.clone();
    row.values[column] = value.clone();
    row
}

/// Returns whether a step with the facts `derived` decides the property of a relation.
fn witnesses(relation: RelationId, property: &Property, derived: &Facts, past: &Facts) -> bool {
    let mut facts = of(derived, relation);
    match *property {
        Property::Finally | Property::FinallyNever | Property::Converge => false,
        Property::Never | Property::Reachable => facts.next().is_some(),
        Property::Key(column) => facts.any(|one| {
            of(derived, relation)
                .any(|other| one != other && one.values[column] == other.values[column])
        }),
        Property::Seal(by, constant) => facts.any(|fact| {
            let epoch = &fact.values[0];
            constant.is_none_or(|constant| *epoch == Value::Integer(constant))
                && of(past, by).any(|seal| seal.values[0] == *epoch)
                && !past.contains(fact)
        }),
    }
}

/// Returns the bindings that satisfy the body of a rule. A rule without a body applies at the node
/// of the facts, which is also what `self` means.
fn bindings(rule: &Rule, facts: &Facts) -> Vec<Binding> {
    if rule.body.is_empty() {
        let itself = Atom { relation: NODE, location: HERE, terms: vec![HERE] };
        return satisfy(&Literal::Positive(itself), Binding::default(), facts);
    }
    let mut start = Binding::default();
    start[OWN_NODE] = facts.first().map(|fact| Value::Node(fact.node));
    extensions(&rule.body, start, facts)
}

/// Returns the heads that a rule derives from these facts.
fn apply(rule: &Rule, facts: &Facts) -> Vec<Fact> {
    let bindings = bindings(rule, facts);
    let [Term::Count(counted)] = &rule.head.terms[..] else {
        return bindings.iter().map(|binding| instantiate(&rule.head, binding)).collect();
    };
    let count =
        bindings.iter().map(|binding| evaluate(counted, binding)).collect::<BTreeSet<_>>().len();
    let row = Fact {
        relation: rule.head.relation,
        node: NOWHERE,
        values: vec![Value::Integer(count as i64)],
    };
    if count > 0 { vec![row] } else { Vec::new() }
}

/// Returns whether a `delete` rule cancels a timer in a step with these facts.
fn cancels(rule: &Rule, facts: &Facts, timer: &Fact) -> bool {
    let (head, timer) = (Literal::Positive(rule.head.clone()), Facts::from([timer.clone()]));
    bindings(rule, facts).into_iter().any(|binding| !satisfy(&head, binding, &timer).is_empty())
}

/// Returns the extensions of a binding that satisfy a literal.
fn satisfy(literal: &Literal, binding: Binding, facts: &Facts) -> Vec<Binding> {
    let matches = |atom: &Atom| -> Vec<Binding> {
        let extend = |fact: &Fact| {
            let mut binding = binding.clone();
            let fits = bind(&atom.location, &Value::Node(fact.node), &mut binding)
                && atom
                    .terms
                    .iter()
                    .zip(&fact.values)
                    .all(|(term, value)| bind(term, value, &mut binding));
            fits.then_some(binding)
        };
        of(facts, atom.relation).filter_map(extend).collect()
    };
    let holds = match literal {
        Literal::Positive(atom) | Literal::Exact(atom) => return matches(atom),
        Literal::Element(element, set) => {
            let elements = members(evaluate(set, &binding));
            let extend = |value: &Value| {
                let mut binding = binding.clone();
                bind(element, value, &mut binding).then_some(binding)
            };
            return elements.iter().filter_map(extend).collect();
        }
        Literal::Collect(comprehension) => {
            let mut extended = binding.clone();
            extended[comprehension.variable] = Some(comprehension.collect(&binding, facts));
            return vec![extended];
        }
        Literal::Lookup(map, key, value) => match evaluate(map, &binding) {
            Value::Map(map) => {
                map.get(&evaluate(key, &binding)) == Some(&evaluate(value, &binding))
            }
            _ => false,
        },
        Literal::Forall(left, right) => extensions(left, binding.clone(), facts)
            .into_iter()
            .all(|one| !extensions(right, one, facts).is_empty()),
        Literal::Negated(atom) => matches(atom).is_empty(),
        Literal::Compare(left, comparison, right) => {
            let (left, right) = (evaluate(left, &binding), evaluate(right, &binding));
            match comparison {
                Comparison::Different => left != right,
                Comparison::Less => left < right,
                Comparison::AtLeast => left >= right,
            }
        }
    };
    if holds { vec![binding] } else { Vec::new() }
}

/// Matches a pattern with a value, and binds its variables.
fn bind(pattern: &Term, value: &Value, binding: &mut Binding) -> bool {
    match (pattern, value) {
        (Term::Anonymous, _) => true,
        (Term::Variable(variable), _) => {
            binding[*variable].get_or_insert_with(|| value.clone()) == value
        }
        (Term::Pair(terms), Value::Pair(values)) => {
            bind(&terms.0, &values.0, binding) && bind(&terms.1, &values.1, binding)
        }
        _ => evaluate(pattern, binding) == *value,
    }
}

fn evaluate(term: &Term, binding: &Binding) -> Value {
    match term {
        Term::Variable(variable) => binding[*variable].clone().expect("a bound variable"),
        Term::Integer(integer) => Value::Integer(*integer),
        Term::Node(node) => Value::Node(*node),
        Term::Pair(pair) => {
            Value::Pair(Box::new((evaluate(&pair.0, binding), evaluate(&pair.1, binding))))
        }
        Term::Singleton(element) => Value::Set(BTreeSet::from([evaluate(element, binding)])),
        Term::Size(set) => Value::Integer(members(evaluate(set, binding)).len() as i64),
        Term::Anonymous | Term::Unknown | Term::Count(_) => panic!("{term:?} has no value"),
    }
}

/// Returns the elements of a set, or the keys of a map.
fn members(collection: Value) -> BTreeSet<Value> {
    match collection {
        Value::Set(elements) => elements,
        Value::Map(entries) => entries.into_keys().collect(),
        other => panic!("{other:?} is no set"),
    }
}

fn instantiate(atom: &Atom, binding: &Binding) -> Fact {
    let Value::Node(node) = evaluate(&atom.location, binding) else {
        panic!("{atom:?} has no address")
    };
    Fact {
        relation: atom.relation,
        node,
        values: atom.terms.iter().map(|term| evaluate(term, binding)).collect(),
    }
}
