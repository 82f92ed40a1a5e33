//! Replaces rules with aggregates by rules without them.
//!
//! A rule `r(Ȳ, f<X; Z̄>) :- body` becomes `part(Ȳ, X, Z̄) :- body`, whose instances are found like all others. For
//! each group of parts, further rules over hidden atoms compute the aggregate:
//!
//! - `min` and `max`: the values of the group are ordered, with the best one first. `some(i)` says that the i-th
//!   value or a better one is present. The rules are `some(i) :- part(…i…)` and `some(i) :- some(i−1)`. The head with
//!   the i-th value holds if a part with this value holds and `some(i−1)` does not.
//! - `count`: `least(i, j)` says that at least j of the first i tuples are present. The rules are `least(i, j) :-
//!   least(i−1, j)` and `least(i, j) :- part i, least(i−1, j−1)`. The head with k holds if `least(n, k)` holds and
//!   `least(n, k+1)` does not.
//!
//! Parts and hidden atoms belong to relations beyond those of the program. The possible heads depend on the possible
//! parts, and the possible parts may depend on the possible heads. So the caller computes both repeatedly, until
//! nothing changes.

use super::instances::{Instance, Instances};
use dedalus::program::rule::{AggregateFunction, Behavior};
use dedalus::program::{
    Destination, Expr, Fact, Head, HeadTerm, NodeId, Program, Relation, RelationId, Rule, RuleKind, Value,
};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of tuples in a group that is counted. The number of hidden atoms grows with its square.
const MAX_COUNTED: usize = 24;

/// A rule with an aggregate, and its parts.
#[derive(Debug, Clone)]
pub struct Aggregated {
    kind: RuleKind,
    head: RelationId,
    function: AggregateFunction,
    /// The column of the aggregate in the head.
    column: usize,
    /// Whether the first column of a part is the destination.
    addressed: bool,
    /// The number of columns of a part that identify the group, including the destination.
    group: usize,
    parts: RelationId,
    hidden: RelationId,
}

/// An aggregate over one group at a node. It does not depend on the hidden atoms that compute it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Aggregation {
    /// The node at which the rule is evaluated.
    pub node: NodeId,
    /// The aggregate function.
    pub function: AggregateFunction,
    /// The column of the parts that is aggregated.
    pub column: usize,
    /// The parts that can hold, sorted. Each aggregated rule has its own relation for its parts.
    pub parts: Vec<Fact>,
    /// The parts that hold in every step.
    pub certain: Vec<Fact>,
    /// For each value that the function can have, in order: the head, and the node where it holds. `None` if that
    /// node is not in the network.
    pub heads: Vec<Option<(NodeId, Fact)>>,
    /// The kind of rule: deductive, inductive or async.
    pub kind: RuleKind,
}

/// For each node and group, the tuples that the group can have, sorted.
type Groups<'a> = BTreeMap<(NodeId, &'a [Value]), BTreeSet<&'a [Value]>>;

/// Replaces each rule that has an aggregate by the rule for its parts. Returns `None` if a head has several
/// aggregates or an arithmetic one, or if an aggregated fact is sent to every node.
pub fn without_aggregates(program: &Program) -> Option<(Program, Vec<Aggregated>)> {
    let mut plain = program.clone();
    let mut aggregated = Vec::new();
    for at in 0..plain.rules.len() {
        let rule = &plain.rules[at];
        if !rule.head.is_aggregated() {
            continue;
        }
        let mut terms = Vec::new();
        match &rule.head.destination {
            Destination::Here => {}
            Destination::At(expr) => terms.push(HeadTerm::Expr(expr.clone())),
            Destination::Everywhere => return None,
        }
        let addressed = !terms.is_empty();
        let mut found = None;
        for (column, term) in rule.head.terms.iter().enumerate() {
            match term {
                HeadTerm::Expr(_) => terms.push(term.clone()),
                HeadTerm::Aggregate(_) if found.is_some() => return None,
                HeadTerm::Aggregate(aggregate) => found = Some((column, aggregate.clone())),
            }
        }
        let (column, aggregate) = found?;
        if aggregate.function.behavior() == Behavior::Arithmetic {
            return None;
        }
        let group = terms.len();
        let variables = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
        terms.extend(variables.map(|&variable| HeadTerm::Expr(Expr::Variable(variable))));
        let [parts, hidden] = [terms.len(), 3].map(|arity| {
            plain.relations.push(Relation::derived(String::new(), arity, plain.rules[at].span));
            plain.strata.push(0);
            RelationId(plain.relations.len() as u32 - 1)
        });
        let rule = &mut plain.rules[at];
        let (kind, head) = (rule.kind, rule.head.relation);
        *rule = Rule {
            kind: RuleKind::Deductive,
            head: Head { relation: parts, destination: Destination::Here, terms, span: rule.head.span },
            ..rule.clone()
        };
        aggregated.push(Aggregated {
            kind,
            head,
            function: aggregate.function,
            column,
            addressed,
            group,
            parts,
            hidden,
        });
    }
    Some((plain, aggregated))
}

impl Aggregated {
    /// The relation of the heads.
    pub fn derives(&self) -> RelationId {
        self.head
    }

    fn groups<'a>(&self, atoms: &'a [(NodeId, Fact)]) -> Groups<'a> {
        let mut groups = Groups::new();
        for (node, fact) in atoms.iter().filter(|(_, fact)| fact.relation == self.parts) {
            let (group, tuple) = fact.values.split_at(self.group);
            groups.entry((*node, group)).or_default().insert(tuple);
        }
        groups
    }

    /// Returns the head of a group with this value. Returns `None` if its destination is not in the network.
    fn head(&self, program: &Program, node: NodeId, group: &[Value], value: Value) -> Option<(NodeId, Fact)> {
        let (to, columns) = match group.split_first() {
            Some((&to, columns)) if self.addressed => (program.node_of(to)?, columns),
            _ => (node, group),
        };
        let mut values = columns.to_vec();
        values.insert(self.column, value);
        Some((to, Fact { relation: self.head, values: values.into() }))
    }

    /// Returns the values that the aggregate can have for these tuples. For `min` and `max`, the best value comes
    /// first.
    fn values(&self, tuples: &BTreeSet<&[Value]>) -> Vec<Value> {
        let mut values: Vec<Value> = match self.function.behavior() {
            Behavior::Count => (1..=tuples.len() as i64).map(Value::Int).collect(),
            _ => tuples.iter().map(|tuple| tuple[0]).collect(),
        };
        values.dedup();
        if self.function.behavior() == Behavior::Best(Ordering::Greater) {
            values.reverse();
        }
        values
    }

    /// Returns the heads that may hold if `atoms` may hold. Returns `None` if a group is too large to be counted.
    pub fn heads(&self, program: &Program, atoms: &[(NodeId, Fact)]) -> Option<Vec<(NodeId, Fact)>> {
        let mut heads = Vec::new();
        for ((node, group), tuples) in self.groups(atoms) {
            if self.function.behavior() == Behavior::Count && tuples.len() > MAX_COUNTED {
                return None;
            }
            heads.extend(self.values(&tuples).into_iter().filter_map(|value| self.head(program, node, group, value)));
        }
        Some(heads)
    }

    fn hidden(&self, group: usize, i: usize, j: usize) -> Fact {
        let values = [group, i, j].map(|n| Value::Int(n as i64));
        Fact { relation: self.hidden, values: values.into() }
    }

    /// Returns the hidden atoms of all groups.
    pub fn hidden_atoms(&self, atoms: &[(NodeId, Fact)]) -> Vec<(NodeId, Fact)> {
        let mut hidden = Vec::new();
        for (number, ((node, _), tuples)) in self.groups(atoms).into_iter().enumerate() {
            let n = tuples.len();
            let last = if self.function.behavior() == Behavior::Count { n } else { 1 };
            for i in 1..=n {
                hidden.extend((1..=i.min(last)).map(|j| (node, self.hidden(number, i, j))));
            }
        }
        hidden
    }

    /// The relation of the hidden atoms.
    pub fn hides(&self) -> RelationId {
        self.hidden
    }

    /// Returns a description of the aggregate for each group.
    pub fn aggregations(&self, program: &Program, atoms: &[(NodeId, Fact)]) -> Vec<Aggregation> {
        let groups = self.groups(atoms).into_iter();
        groups
            .map(|((node, group), tuples)| {
                let part = |tuple: &&[Value]| Fact {
                    relation: self.parts,
                    values: group.iter().chain(*tuple).copied().collect(),
                };
                let heads = self.values(&tuples).into_iter().map(|value| self.head(program, node, group, value));
                Aggregation {
                    node,
                    function: self.function,
                    column: self.group,
                    parts: tuples.iter().map(part).collect(),
                    certain: Vec::new(),
                    heads: heads.collect(),
                    kind: self.kind,
                }
            })
            .collect()
    }

    /// Returns the rules that derive the heads from the parts. `all` contains their atoms.
    pub fn rules(&self, program: &Program, all: &Instances) -> Vec<Instance> {
        let mut rules = Vec::new();
        for (number, ((node, group), tuples)) in self.groups(&all.atoms).into_iter().enumerate() {
            let hidden = |i: usize, j: usize| all.atom(node, &self.hidden(number, i, j));
            let part = |tuple: &[Value]| {
                let values = group.iter().chain(tuple).copied().collect();
                all.atom(node, &Fact { relation: self.parts, values })
            };
            let mut add = |kind, head: Option<u32>, positive: &[Option<u32>], negative: Option<u32>| {
                let Some(head) = head else { return };
                let mut positive: Vec<u32> = positive.iter().flatten().copied().collect();
                positive.sort_unstable();
                positive.dedup();
                rules.push(Instance { node, kind, head, positive, negative: negative.into_iter().collect() });
            };
            let head = |value| {
                let (to, fact) = self.head(program, node, group, value)?;
                all.atom(to, &fact)
            };
            let values = self.values(&tuples);
            if self.function.behavior() == Behavior::Count {
                for (i, tuple) in (1..).zip(&tuples) {
                    for j in 1..=i {
                        if j < i {
                            add(RuleKind::Deductive, hidden(i, j), &[hidden(i - 1, j)], None);
                        }
                        let fewer = if j > 1 { hidden(i - 1, j - 1) } else { None };
                        add(RuleKind::Deductive, hidden(i, j), &[part(tuple), fewer], None);
                    }
                }
                let n = tuples.len();
                for (k, &value) in (1..).zip(&values) {
                    add(self.kind, head(value), &[hidden(n, k)], if k < n { hidden(n, k + 1) } else { None });
                }
                continue;
            }
            for (i, &value) in (1..).zip(&values) {
                let better = if i > 1 { hidden(i - 1, 1) } else { None };
                if i > 1 {
                    add(RuleKind::Deductive, hidden(i, 1), &[better], None);
                }
                for tuple in tuples.iter().filter(|tuple| tuple[0] == value) {
                    add(RuleKind::Deductive, hidden(i, 1), &[part(tuple)], None);
                    add(self.kind, head(value), &[part(tuple)], better);
                }
            }
        }
        rules
    }
}
