//! The environment of a protocol: timers, nondeterministic inputs, restarts, crashes and history
//! (semantics §2, §3 and §5).
//!
//! These are encoded as ordinary rules, so that the evaluators need not know about them:
//!
//! - `may put(X) :- key(X);` becomes an `@async` rule from the node to itself, for a helper
//!   relation. Its facts are *offers*: inputs that the node can take. `must` works in the same way.
//! - `delete timeout(X)@next :- ack(X);` becomes such a rule too, whose facts cancel timers.
//! - History rules are the inductive rules among [`Program::observers`].
//!
//! The simulator and the searches interpret the facts of these helpers instead of sending them.

use super::connections::Connections;
use super::{
    Fact, NodeId, Program, PropertyKind, RelationId, RelationKind, Rule, RuleKind, Value, When,
};
use super::{FaultKind, Feature, RuleId};
use crate::source::Span;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Stands for the location in the facts of a relation that has none.
pub const NOWHERE: Value = Value::Int(0);

/// The declarations and built-in relations of a program that describe its environment.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Environment {
    /// The relations declared with `timer`.
    pub timers: Vec<RelationId>,
    /// The `delete` rules of timers.
    pub cancellations: Vec<Cancellation>,
    /// Whether timeouts are eventually long enough (`timely`).
    pub timely: bool,
    /// The `may` and `must` rules, in source order.
    pub inputs: Vec<InputRule>,
    /// The relations declared with `history`.
    pub history: Vec<RelationId>,
    /// The event relations. A snapshot shows their facts as of the latest step of each node
    /// (semantics §3).
    pub events: BTreeSet<RelationId>,
    /// The [hidden relations](Program::is_hidden), each with its [original](Program::original).
    pub hidden: BTreeMap<RelationId, RelationId>,
    /// The observer relations without a location. The first value of their facts is [`NOWHERE`].
    pub unlocated: Vec<RelationId>,
    /// The atoms of observer rules that do not say at which node they are. Their relations are the
    /// same at all nodes.
    pub anywhere: Vec<(RelationId, Span)>,
    /// The built-in `restarted()`, if the program reads it.
    pub restarted: Option<RelationId>,
    /// The built-in `crashed(#N)`, if the program reads it.
    pub crashed: Option<RelationId>,
    /// The connections, if the program declares any.
    pub connections: Option<Connections>,
    /// The keywords that the program uses, with their positions, for commands that
    /// [reject](super::unsupported) them.
    pub words: Vec<(EnvironmentKeyword, Span)>,
}

/// A keyword or built-in relation that not all commands support.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum EnvironmentKeyword {
    /// `connection a, b;`
    Connection,
    /// `timer t() awaits m();`
    Awaits,
    /// `timer r;`
    Timer,
    /// `may r(X) :- …;`
    May,
    /// `must r(X) :- …;`
    Must,
    /// `history r;`
    History,
    /// `reachable r;`
    Reachable,
    /// `restarted()`
    Restarted,
    /// `crashed(#N)`
    Crashed,
}

impl EnvironmentKeyword {
    /// All words.
    pub const ALL: &[EnvironmentKeyword] = &[
        EnvironmentKeyword::Connection,
        EnvironmentKeyword::Awaits,
        EnvironmentKeyword::Timer,
        EnvironmentKeyword::May,
        EnvironmentKeyword::Must,
        EnvironmentKeyword::History,
        EnvironmentKeyword::Reachable,
        EnvironmentKeyword::Restarted,
        EnvironmentKeyword::Crashed,
    ];

    /// The word as a program writes it.
    pub fn name(self) -> &'static str {
        match self {
            EnvironmentKeyword::Connection => "connection",
            EnvironmentKeyword::Awaits => "awaits",
            EnvironmentKeyword::Timer => "timer",
            EnvironmentKeyword::May => "may",
            EnvironmentKeyword::Must => "must",
            EnvironmentKeyword::History => "history",
            EnvironmentKeyword::Reachable => "reachable",
            EnvironmentKeyword::Restarted => "restarted",
            EnvironmentKeyword::Crashed => "crashed",
        }
    }
}

/// A rule `delete t(X, _)@next :- …` for a timer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Cancellation {
    /// The helper relation that the rule derives.
    pub helper: RelationId,
    /// The timer.
    pub timer: RelationId,
    /// For each column of the helper, the column of the timer. The rule has `_` in the other
    /// columns.
    pub columns: Vec<usize>,
}

/// A rule `may 2 r(X) :- …` or `must r(X) :- …`. Both allow the same finite runs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InputRule {
    /// The helper relation that the rule derives. Its facts are the offered inputs. A step
    /// that takes one has this fact, and a generated rule copies it to `relation`.
    pub offer: RelationId,
    /// The relation in the head of the rule.
    pub relation: RelationId,
    /// How often the rule can be applied in a run, at all nodes together. `None` if there is no
    /// limit. Whoever counts must ask [`Program::input_limit`].
    pub limit: Option<u32>,
    /// For a rule that connections add, the fault that it stands for.
    pub fault: Option<FaultKind>,
    /// Whether this is a `must` rule: a fair run does not ignore an offer that stays open forever.
    pub is_fair: bool,
    /// The position of the rule.
    pub span: Span,
}

impl Program {
    /// Returns whether a relation is declared with `timer`.
    pub fn is_timer(&self, relation: RelationId) -> bool {
        self.environment.timers.contains(&relation)
    }

    /// Returns the first rule that may set this timer at another node.
    pub fn misplacing_rule(&self, timer: RelationId) -> Option<RuleId> {
        let is_misplacing = |rule: &Rule| rule.head.relation == timer && rule.may_send_elsewhere();
        self.rules.iter().position(is_misplacing).map(RuleId::new)
    }

    /// Returns whether the facts that `@async` rules derive for a relation travel on the network.
    pub fn is_message(&self, relation: RelationId) -> bool {
        !self.is_timer(relation)
            && self.cancellation(relation).is_none()
            && self.input_rule(relation).is_none()
    }

    /// Returns whether each fact that is sent for a relation arrives, in a fair run without faults.
    /// This is false for offers, which need not be taken, and for timers that can be cancelled.
    pub fn always_arrives(&self, relation: RelationId) -> bool {
        let involves_relation =
            |rule: &Cancellation| rule.timer == relation || rule.helper == relation;
        self.input_rule(relation).is_none()
            && !self.environment.cancellations.iter().any(involves_relation)
    }

    /// Returns the `delete` rule with this helper relation.
    pub fn cancellation(&self, helper: RelationId) -> Option<&Cancellation> {
        self.environment.cancellations.iter().find(|rule| rule.helper == helper)
    }

    /// Returns whether `helper` is a fact of a `delete` rule that cancels `timer`.
    pub fn cancels(&self, helper: &Fact, timer: &Fact) -> bool {
        let Some(rule) = self.cancellation(helper.relation) else { return false };
        if rule.timer != timer.relation {
            return false;
        }
        let timer_values = rule.columns.iter().map(|&column| &timer.values[column]);
        timer_values.eq(&helper.values)
    }

    /// Iterates over the written `may` rules, which describe the environment. A `must` rule is part
    /// of the protocol.
    pub fn may_rules(&self) -> impl Iterator<Item = &InputRule> {
        self.environment.inputs.iter().filter(|rule| !rule.is_fair && rule.fault.is_none())
    }

    /// Returns whether a relation is the helper of one of [`Self::may_rules`].
    pub fn is_offered_by_may(&self, offer: RelationId) -> bool {
        self.may_rules().any(|rule| rule.offer == offer)
    }

    /// Returns how often the `may` or `must` rule with this index can be applied, or `None` if
    /// there is no limit. For disconnects, the limits on faults say that.
    pub fn input_limit(&self, rule: usize) -> Option<u32> {
        let rule = &self.environment.inputs[rule];
        match rule.fault {
            None => rule.limit,
            Some(FaultKind::Disconnect) => Some(self.faults.disconnects),
            Some(_) => Some(0),
        }
    }

    /// Returns whether a relation is the helper of a `must` rule, whose offers are called
    /// *obligations*.
    pub fn is_obligation(&self, offer: RelationId) -> bool {
        self.environment.inputs.iter().any(|rule| rule.is_fair && rule.offer == offer)
    }

    /// Returns the index of the `may` or `must` rule with this helper relation.
    pub fn input_rule(&self, offer: RelationId) -> Option<usize> {
        self.environment.inputs.iter().position(|rule| rule.offer == offer)
    }

    /// Returns whether a relation is the head of a `may` or `must` rule.
    pub fn takes_input(&self, relation: RelationId) -> bool {
        self.environment.inputs.iter().any(|rule| rule.relation == relation)
    }

    /// Returns the fact that a node gets if it takes this offer of a `may` rule.
    ///
    /// # Panics
    /// Panics if the fact is not an offer.
    pub fn input_of(&self, offer: &Fact) -> Fact {
        let rule =
            self.input_rule(offer.relation).expect("internal error: an input that no rule offers");
        Fact { relation: self.environment.inputs[rule].relation, values: offer.values.clone() }
    }

    /// Returns whether outcomes are compared only between runs with the same inputs from `may`
    /// rules. That requires a check of confluence with an output, and a limit on each such rule.
    pub fn compares_inputs(&self) -> bool {
        let has_inputs = self.may_rules().next().is_some();
        let are_limited = self.may_rules().all(|rule| rule.limit.is_some());
        has_inputs && are_limited && !self.outputs.is_empty() && self.asks_for_confluence()
    }

    /// Returns whether a relation is `node`, `restarted` or `crashed`, whose facts no instance
    /// gives.
    pub fn is_built_in(&self, relation: RelationId) -> bool {
        self.relation(relation).builtin
            || [self.environment.restarted, self.environment.crashed].contains(&Some(relation))
    }

    /// Returns whether a relation is declared with `history`.
    pub fn is_history(&self, relation: RelationId) -> bool {
        self.environment.history.contains(&relation)
    }

    /// Returns whether a relation is one of [`Environment::unlocated`].
    pub fn is_unlocated(&self, relation: RelationId) -> bool {
        self.environment.unlocated.contains(&relation)
    }

    /// Returns whether a relation was generated to evaluate part of an observer rule within the
    /// step of a node (semantics §3, *The same moment*). Although nodes derive it, it does not
    /// belong to the protocol, and users never see its facts.
    pub fn is_hidden(&self, relation: RelationId) -> bool {
        self.environment.hidden.contains_key(&relation)
    }

    /// Returns the relation of which this is a hidden copy, or else the relation itself.
    pub fn original(&self, relation: RelationId) -> RelationId {
        self.environment.hidden.get(&relation).copied().unwrap_or(relation)
    }

    /// Iterates over the operational rules, without those of hidden relations. The omitted rules
    /// come last, so each visible rule keeps its number.
    pub fn visible_rules(&self) -> impl Iterator<Item = &Rule> {
        self.rules.iter().filter(|rule| !self.is_hidden(rule.head.relation))
    }

    /// Iterates over the rules that derive history.
    pub fn history_rules(&self) -> impl Iterator<Item = &Rule> {
        self.observers.iter().filter(|rule| rule.kind == RuleKind::Inductive)
    }

    /// Returns whether the program declares `timely`, and has a liveness property or an output.
    /// Only those depend on which runs are fair.
    pub fn is_timely(&self) -> bool {
        let has_liveness = self.has(Feature::Finally);
        self.environment.timely && (has_liveness || !self.outputs.is_empty())
    }

    /// Returns whether a global `never` or `reachable` property, or history, may depend on which
    /// nodes have crashed.
    pub fn watches_crashes(&self) -> bool {
        let has_global_invariant = self.properties.iter().any(|property| {
            matches!(property.kind, PropertyKind::Never | PropertyKind::Reachable)
                && self.is_global(property)
        });
        let has_history = !self.environment.history.is_empty();
        self.environment.crashed.is_some() && (has_global_invariant || has_history)
    }

    /// Returns whether the `@1` facts of a relation hold again in the first step after a restart.
    /// They do not if the relation is an input or is durable.
    pub fn reinitializes_on_restart(&self, relation: RelationId) -> bool {
        self.relation(relation).kind == RelationKind::Idb
            && !self.is_durable(relation)
            && !self.is_derived_only_from_offers(relation)
    }

    /// Returns whether a relation has `may` or `must` rules, and no others.
    pub fn is_derived_only_from_offers(&self, relation: RelationId) -> bool {
        let is_offered = self.takes_input(relation);
        let copies_offer =
            |rule: &Rule| rule.positive.iter().any(|atom| self.input_rule(atom.relation).is_some());
        let mut rules = self.operational_rules_for(relation);
        is_offered && rules.all(copies_offer)
    }

    /// Returns the facts that hold in the first step of a node after a restart, besides the durable
    /// ones.
    pub fn boot_facts(&self, node: NodeId) -> Vec<Fact> {
        let initial = self.facts_given_at(node, When::Step(1));
        let mut facts: Vec<Fact> =
            initial.filter(|fact| self.reinitializes_on_restart(fact.relation)).cloned().collect();
        if let Some(restarted) = self.environment.restarted {
            facts.push(Fact { relation: restarted, values: [].into() });
        }
        facts
    }

    /// Returns whether the first step of a node after a restart differs from its other steps,
    /// because it has [boot facts](Self::boot_facts) or because the node is `serial`, and so
    /// receives nothing in it. If not, a state need not remember that the node has just restarted.
    pub fn has_boot_step(&self, node: NodeId) -> bool {
        self.is_serial(node) || !self.boot_facts(node).is_empty()
    }

    /// Returns the static facts of a node, including those of the built-in `node`.
    pub fn static_facts(&self, node: NodeId) -> Vec<Fact> {
        let mut facts = self.join_cells(self.facts_given_at(node, When::Always));
        for (id, relation) in RelationId::enumerate(&self.relations) {
            if relation.builtin {
                for &member in &self.nodes {
                    facts.push(Fact::unary(id, member));
                }
            }
        }
        facts
    }

    fn facts_given_at(&self, node: NodeId, when: When) -> impl Iterator<Item = &Fact> {
        self.facts
            .iter()
            .filter(move |given| given.node == node && given.when == when)
            .map(|given| &given.fact)
    }
}
