//! The checked program. All later stages read this form, and none reads the syntax tree.
//!
//! [`resolve`] creates it from the syntax trees ([`crate::syntax::ast`]) and reports all errors. In
//! both spellings, the location is separate from the columns. A fact has a relation, a node and the
//! other columns. A rule has one location for its body and a destination for its head. The
//! functions of [`names`] write the location as the program spells it.

pub mod binding;
pub mod clauses;
pub mod columns;
pub mod cube;
mod delivery;
pub mod environment;
mod fact;
mod faults;
pub mod feature;
mod names;
mod order;
pub mod premises;
mod property;
mod relation;
pub mod resolve;
pub mod rule;
pub mod scalar;
pub mod unsupported;
mod visibility;

use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
pub use crate::syntax::expand::Convergence;
pub use crate::value::{Constant, SymbolId, Symbols, Value};
pub use delivery::Delivery;
pub use environment::Environment;
pub use fact::{Fact, InitialFact, LocatedFact, NodeId, When};
pub use faults::{Affected, Fault, FaultKind, FaultLimits};
pub use feature::Feature;
pub use order::Order;
pub use premises::{Premise, Premises, WrittenFact};
pub use property::{Difference, Key, Promise, Property, PropertyKind};
pub use relation::{Kind, Relation, RelationId};
pub use rule::{
    Aggregate, Atom, Comparator, Condition, Destination, Expr, Head, HeadTerm, NegatedAtom,
    NegatedTerm, Pattern, Rule, RuleId, RuleKind, Term, VariableId,
};
use serde::{Deserialize, Serialize};
pub use visibility::Visibility;

/// The two ways to write locations in a program (semantics §1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Spelling {
    /// The first column of every relation is its location. No atom contains `#`.
    FirstColumn,
    /// The location is written `#X`, as the first argument. An atom without it is at the location
    /// of its rule.
    Hash,
}

/// A program without errors, together with its instance: the network and the facts.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Program {
    /// The names of the source files, as the user wrote them.
    pub files: Vec<String>,
    /// How the program writes locations.
    pub spelling: Spelling,
    /// All symbols of the program, in byte order.
    pub symbols: Symbols,
    /// The names that `const` declares, sorted. They stand for other values, so a generated symbol
    /// must avoid them.
    pub constant_names: Vec<String>,
    /// The values from `--const`, such as `n=5`, in order of their names.
    pub given_constants: Vec<String>,
    /// All relations in order of first appearance, indexed by [`RelationId`].
    pub relations: Vec<Relation>,
    /// The operational rules in source order, indexed by [`RuleId`]. Rules that normalization made
    /// superfluous are removed.
    pub rules: Vec<Rule>,
    /// The observer rules. The deductive ones read a global snapshot of all nodes, and have strata
    /// of their own. The inductive ones derive history. The first argument of each atom is its
    /// location.
    pub observers: Vec<Rule>,
    /// Operational rules that join across nodes or read a given round. They exist only with
    /// synchronous rounds (semantics §5).
    ///
    /// As in observer rules, the first argument of each body atom is its location. The columns of
    /// the head do not include the location, and the destination is `At` or `Everywhere`. A message
    /// is sent from the location of the first body atom in source order.
    pub synchronous: Vec<Rule>,
    /// The nodes of the network, sorted and indexed by [`NodeId`].
    pub nodes: Vec<Value>,
    /// Whether the network was inferred from facts and rules, because neither the program nor the
    /// command line declares it.
    pub nodes_inferred: bool,
    /// The order in which the network may deliver messages.
    pub order: Order,
    /// Further restrictions on deliveries and steps.
    pub delivery: Delivery,
    /// The relations declared with `durable`: their facts survive a restart of their node.
    pub durable: Vec<RelationId>,
    /// The timers, the inputs that may come, and the history.
    pub environment: Environment,
    /// Relations that shorthands such as `table` add. Pictures of runs do not show their facts.
    pub helpers: Vec<RelationId>,
    /// The faults that runs can have. The program text does not say this; commands set it.
    pub faults: FaultLimits,
    /// The facts of the program, sorted and without duplicates. A fact that holds at every node has
    /// one entry for each node. Arguments about every network read
    /// [`Program::given_in_any_instance`] instead.
    pub facts: Vec<InitialFact>,
    /// The first fact of a derived relation that has a body. Other instances have other such facts,
    /// so no result about the rules and `facts` holds for all instances.
    pub computed_facts: Option<Span>,
    /// The output relations, without duplicates. They have the order of their declaration or of the
    /// command line. If there is neither, these are all IDB relations in order of first appearance,
    /// except observer relations.
    pub outputs: Vec<RelationId>,
    /// Whether `outputs` was declared in the program or on the command line.
    pub outputs_declared: bool,
    /// Whether the text declares a property, apart from promises. This stays true in a copy without
    /// that property.
    pub properties_declared: bool,
    /// The relations declared with `choice`, without duplicates and in order of declaration. A race
    /// may decide them.
    pub choices: Vec<RelationId>,
    /// The properties declared with `never` and `finally`, without duplicates and in order of
    /// declaration.
    pub properties: Vec<Property>,
    /// The assumptions about instances, and what else all instances have in common.
    pub premises: Premises,
    /// The names of the columns of tables and declared messages.
    pub columns: std::collections::BTreeMap<RelationId, columns::Columns>,
    /// For each generated relation that records writes to a table: that table, and what is written.
    pub table_writes: std::collections::BTreeMap<RelationId, (RelationId, columns::Change)>,
    /// The declared keys.
    pub keys: Vec<Key>,
    /// The `converge` declarations. Each is among the properties, as `finally never` of a generated
    /// relation.
    pub convergences: Vec<Convergence>,
    /// The stratum of each relation for the operational deductive rules, indexed by [`RelationId`].
    /// The lowest stratum is 0.
    pub strata: Vec<usize>,
    /// The stratum of each relation for the observer rules, indexed by [`RelationId`].
    pub observer_strata: Vec<usize>,
    /// Whether each column must hold integers, according to the rules (semantics §1). Indexed by
    /// [`RelationId`] and column.
    pub integers: Vec<Vec<bool>>,
}

impl Program {
    /// Adds a generated relation without rules. It gets a new highest stratum, so its rules may
    /// negate any other relation.
    pub fn add_relation(&mut self, relation: Relation) -> RelationId {
        for (strata, is_own) in
            [(&mut self.strata, !relation.observer), (&mut self.observer_strata, relation.observer)]
        {
            strata.push(strata.iter().max().filter(|_| is_own).map_or(0, |last| last + 1));
        }
        self.integers.push(vec![false; relation.arity]);
        self.relations.push(relation);
        RelationId(self.relations.len() as u32 - 1)
    }

    /// Returns the relation with this identifier.
    pub fn relation(&self, id: RelationId) -> &Relation {
        &self.relations[id.0 as usize]
    }

    /// Returns an error if the program has [`Program::computed_facts`]. `what` is the command that
    /// asks about all instances.
    pub fn refuses_all_instances(&self, what: &str) -> Option<Diagnostic> {
        let message = format!("{what} does not support a fact with a body for a derived relation");
        let finding = Diagnostic::at(
            codes::FACTS_DEPEND_ON_INSTANCE,
            self.computed_facts?,
            message,
            "depends on the instance",
        );
        Some(finding.help("check single instances with `--const` or `--instance`, or derive these facts from an event"))
    }

    /// Returns whether a column of some relation merges.
    pub fn merges(&self) -> bool {
        self.relations.iter().any(|relation| relation.lattice.is_some())
    }

    /// Returns where the program first has a column that merges, a tuple, a set or a map. Some
    /// commands do not support these.
    pub fn first_compound(&self) -> Option<Span> {
        let is_compound = |value: &Value| value.compound().is_some();
        let uses = |rule: &&Rule| {
            let terms = rule.positive.iter().flat_map(|atom| &atom.terms);
            rule.conditions.iter().any(|condition| matches!(condition, Condition::Member { .. }))
                || terms
                    .into_iter()
                    .any(|term| matches!(term, Term::Constant(value) if is_compound(value)))
                || rule.exprs().flat_map(Expr::parts).any(|part| match part {
                    Expr::Constant(value) => is_compound(value),
                    Expr::Apply(..) => true,
                    _ => false,
                })
        };
        let merges = self.relations.iter().find(|relation| relation.lattice.is_some());
        let given = || self.facts.iter().find(|given| given.fact.values.iter().any(is_compound));
        let mut rules = self.rules.iter().chain(&self.observers).chain(&self.synchronous);
        let merges = merges.map(|relation| relation.span);
        merges
            .or_else(|| given().map(|given| given.span))
            .or_else(|| rules.find(uses).map(|rule| rule.span))
    }

    /// Returns whether a fact holds wherever `other` does: they are equal, or values of the same
    /// cell, and the value of `fact` is below that of `other`.
    pub fn is_below(&self, fact: &Fact, other: &Fact) -> bool {
        let cells = (fact.values.split_last(), other.values.split_last());
        match (&self.relation(fact.relation).lattice, cells) {
            (Some(lattice), (Some((value, cell)), Some((greater, at)))) => {
                fact.relation == other.relation && cell == at && lattice.is_below(*value, *greater)
            }
            _ => fact == other,
        }
    }

    /// Returns whether a step with the output fact `other` counts toward making `fact` permanently
    /// true.
    pub fn is_implied_output(&self, fact: &Fact, other: &Fact) -> bool {
        match self.relation(fact.relation).outcome_lattice() {
            Some(_) => self.is_below(fact, other),
            None => fact == other,
        }
    }

    /// Returns facts as a step has them: sorted, and with the values of each cell joined. Values
    /// whose join fails stay apart, because it is the step that reports this error.
    pub fn joined<'f>(&self, facts: impl IntoIterator<Item = &'f Fact>) -> Vec<Fact> {
        let mut joined: Vec<Fact> = Vec::new();
        for fact in facts.into_iter().collect::<std::collections::BTreeSet<_>>() {
            if let Some(lattice) = &self.relation(fact.relation).lattice
                && let Some(known) =
                    joined.last_mut().filter(|known| known.relation == fact.relation)
                && let Some(((old, cell), (&new, other))) =
                    known.values.split_last_mut().zip(fact.values.split_last())
                && cell == other
                && let Ok(value) = lattice.join(*old, new)
            {
                *old = value;
            } else {
                joined.push(fact.clone());
            }
        }
        joined
    }

    /// Finds a relation by name. The built-in relation `node/1` is not found.
    pub fn relation_named(&self, name: &str) -> Option<RelationId> {
        self.relations
            .iter()
            .position(|r| r.name == name && !r.builtin)
            .map(|i| RelationId(i as u32))
    }

    /// Finds the node with this name. Returns `None` if it is not in the network.
    pub fn node_of(&self, value: Value) -> Option<NodeId> {
        self.nodes.binary_search(&value).ok().map(|i| NodeId(i as u32))
    }

    /// Returns the name of a node.
    pub fn node_value(&self, node: NodeId) -> Value {
        self.nodes[node.0 as usize]
    }

    /// Iterates over all nodes in order.
    #[inline]
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len() as u32).map(NodeId)
    }

    /// Returns the last local step at which the program gives a fact to `node`, or 0 if there is no
    /// such step.
    pub fn last_event(&self, node: NodeId) -> u64 {
        self.facts
            .iter()
            .filter(|f| f.node == node)
            .filter_map(|f| match f.when {
                When::Step(k) => Some(k),
                When::Always => None,
            })
            .max()
            .unwrap_or(0)
    }
}
