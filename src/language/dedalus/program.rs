//! The checked program, on which the evaluators, analyses and searches work.
//!
//! The [crate documentation](crate) has an example. These terms recur (semantics §1):
//!
//! - The *location* of a fact is the node at which it holds. Whichever [`Spelling`] the source
//!   uses, it is stored apart from the columns, so `vote(#a, yes)` has one column.
//! - *EDB* relations are the inputs, and *IDB* relations are derived by rules. An *instance* is a
//!   network together with its input facts.
//! - *Operational* rules are the protocol, which each node evaluates on its own facts. *Observer*
//!   rules serve properties only, and read a *snapshot* of all nodes.
//! - If the last column of a relation is a [lattice](crate::lattice), the other columns name a
//!   *cell*, whose values are merged into one.
//!
//! Most methods of [`Program`] are in the submodule of their subject, such as [`environment`].

pub mod binding;
pub mod clauses;
pub mod columns;

pub mod anywhere;
pub mod connections;
pub mod cube;
mod delivery;
pub mod environment;
mod fact;
mod faults;
pub mod feature;
mod fixpoint;
pub mod guarantee;
pub mod integers;
pub mod laws;
mod names;
pub mod operand_log;
mod order;
mod origin;
pub mod outcome;
pub mod placement;
pub mod premises;
mod property;
mod records;
mod relation;
pub mod role_size;
mod rounds;
pub mod rule;
pub mod scalar;
pub mod unsupported;
mod visibility;

use crate::diagnostic::{Diagnostic, codes};
use crate::lattice::Lattice;
use crate::source::Span;
pub use origin::{
    CheckPart, ComprehensionPart, HelperKind, RelationOrigin, RuleOrigin, RulePart, TableUpdate,
};

pub use crate::value::{Constant, SymbolId, Symbols, Value};

pub use connections::ConnectionPart;
pub use delivery::{Delivery, SendKey, SortedSends};
pub use environment::Environment;
pub use fact::{Fact, InitialFact, LocatedFact, NodeId, When};
pub use faults::{AffectedMessages, Fault, FaultKind, FaultLimits};
pub use feature::Feature;
pub use order::DeliveryOrder;
pub use outcome::StatedOutcome;
pub use premises::{Hint, HintKind, Premise, Premises, WrittenFact};
pub use property::{Convergence, Key, Promise, Property, PropertyKind, ReplicaDifference};
pub use relation::{Relation, RelationId, RelationKind};
pub use rule::{
    Aggregate, Atom, BodyAtom, Comparator, Condition, Destination, Expr, Head, HeadTerm,
    NegatedAtom, NegatedTerm, Pattern, Rule, RuleId, RuleKind, Term, VariableId,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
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
    /// The value of each name that `const` declares. A generated symbol must avoid these names.
    pub constants: BTreeMap<String, Constant>,
    /// The values from `--const`, such as `n=5`, in order of their names.
    pub given_constants: Vec<String>,
    /// The conditions, such as `bug == no_fencing`, with which a `const` turns a rule off.
    pub switched_off: BTreeSet<Span>,
    /// All relations in order of first appearance, indexed by [`RelationId`].
    pub relations: Vec<Relation>,
    /// The operational rules in source order, indexed by [`RuleId`]. A persistence rule is missing
    /// here if *normalization* has turned it and the `@1` facts of its relation into static facts.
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
    pub order: DeliveryOrder,
    /// Further restrictions on deliveries and steps.
    pub delivery: Delivery,
    /// The relations declared with `durable`: their facts survive a restart of their node.
    pub durable: Vec<RelationId>,
    /// The timers, the inputs that may come, and the history.
    pub environment: Environment,
    /// The faults that runs can have. The program text does not say this; commands set it.
    pub faults: FaultLimits,
    /// The facts of the program, sorted and without duplicates. A fact that holds at every node has
    /// one entry for each node. Arguments about every network read
    /// [`Program::given_in_any_instance`] instead.
    pub facts: Vec<InitialFact>,
    /// The position of the first IDB fact with a body, such as `term(#R, 0)@1 :- replica(R);`. It
    /// expands to different facts in each instance, so a result that relies on `facts` does not
    /// carry over to other instances.
    pub computed_facts: Option<Span>,
    /// The output relations, without duplicates. They have the order of their declaration or of the
    /// command line. If there is neither, these are all IDB relations in order of first appearance,
    /// except observer relations and timers.
    pub outputs: Vec<RelationId>,
    /// Whether `outputs` was declared in the program or on the command line.
    pub outputs_declared: bool,
    /// Whether the text declares a property, other than a [`Promise`]. This stays true if the
    /// property is later removed from `properties`.
    pub properties_declared: bool,
    /// The relations declared with `choice`, without duplicates and in order of declaration. A race
    /// may decide them, so confluence compares only runs that agree on them.
    pub choices: Vec<RelationId>,
    /// The properties, such as those declared with `never` and `finally`, without duplicates and in
    /// order of declaration.
    pub properties: Vec<Property>,
    /// The assumptions about instances, and what else all instances have in common.
    pub premises: Premises,
    /// The names of the columns of tables and declared messages.
    pub columns: BTreeMap<RelationId, columns::Columns>,
    /// The declared keys.
    pub keys: Vec<Key>,
    /// The `converge` declarations. Each is among the properties, as `finally never` of a generated
    /// relation.
    pub convergences: Vec<Convergence>,
    /// The stated outcomes, which are among the properties in the same way.
    pub outcomes: Vec<StatedOutcome>,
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
        let above_all = |strata: &[usize]| strata.iter().max().map_or(0, |highest| highest + 1);
        if relation.observer {
            self.strata.push(0);
            self.observer_strata.push(above_all(&self.observer_strata));
        } else {
            self.strata.push(above_all(&self.strata));
            self.observer_strata.push(0);
        }

        let id = RelationId::new(self.relations.len());
        self.integers.push(vec![false; relation.arity]);
        self.relations.push(relation);
        id
    }

    /// Returns the relation with this identifier.
    pub fn relation(&self, id: RelationId) -> &Relation {
        &self.relations[id]
    }

    /// Iterates over the identifiers of all relations in order.
    pub fn relation_ids(&self) -> impl DoubleEndedIterator<Item = RelationId> + Clone + use<> {
        RelationId::range(self.relations.len())
    }

    /// Returns whether the last column of a relation merges its values.
    pub fn merges(&self, id: RelationId) -> bool {
        self.relation(id).lattice.is_some()
    }

    /// Returns [`Relation::is_edb`] of a relation.
    pub fn is_edb(&self, id: RelationId) -> bool {
        self.relation(id).is_edb()
    }

    /// Returns [`Relation::observer`] of a relation.
    pub fn is_observer(&self, id: RelationId) -> bool {
        self.relation(id).observer
    }

    /// Iterates over the facts that the program gives to a relation.
    pub fn facts_of(&self, id: RelationId) -> impl Iterator<Item = &InitialFact> {
        self.facts.iter().filter(move |given| given.fact.relation == id)
    }

    /// Estimates how many times as much a step costs as in an instance with few given facts.
    pub fn step_cost(&self) -> usize {
        const FEW_FACTS: usize = 64;
        1 + self.facts.len() / FEW_FACTS
    }

    /// Iterates over those [`Self::rules`] that have this kind.
    pub fn rules_of_kind(&self, kind: RuleKind) -> impl Iterator<Item = &Rule> + Clone {
        self.rules.iter().filter(move |rule| rule.kind == kind)
    }

    /// Iterates over those [`Self::rules`] whose head holds in a later step.
    pub fn temporal_rules(&self) -> impl Iterator<Item = &Rule> {
        self.rules.iter().filter(|rule| rule.kind != RuleKind::Deductive)
    }

    /// Iterates over the relation of each `@async` head.
    pub fn async_heads(&self) -> impl Iterator<Item = RelationId> {
        self.rules_of_kind(RuleKind::Async).map(|rule| rule.head.relation)
    }

    /// Returns the error with which `command`, which asks about all instances, rejects a program
    /// that has [`Program::computed_facts`] or [reads the size](Self::first_frozen_size) of a role.
    pub fn depends_on_instance_error(&self, command: &str) -> Option<Diagnostic> {
        let (span, construct, remedy) = match self.computed_facts {
            Some(span) => (
                span,
                "a fact with a body for a derived relation",
                "derive these facts from an event",
            ),
            None => (
                self.first_frozen_size()?,
                "reading the size of a role",
                "count the role in a rule",
            ),
        };
        let message = format!("{command} does not support {construct}");
        let label = "depends on the instance";
        let help = format!("check single instances with `--const` or `--instance`, or {remedy}");
        Some(Diagnostic::at(codes::FACTS_DEPEND_ON_INSTANCE, span, message, label).help(help))
    }

    /// Iterates over [`Self::rules`], and then over [`Self::observers`].
    pub fn rules_and_observers(&self) -> impl Iterator<Item = &Rule> + Clone {
        self.rules.iter().chain(&self.observers)
    }

    /// Iterates over [`Self::rules_and_observers`], and then over [`Self::synchronous`].
    pub fn all_rules(&self) -> impl Iterator<Item = &Rule> {
        self.rules_and_observers().chain(&self.synchronous)
    }

    /// Iterates over [`Self::rules_and_observers`], and then over [`Premises::initial`].
    pub fn rules_with_initial(&self) -> impl Iterator<Item = &Rule> {
        self.rules_and_observers().chain(&self.premises.initial)
    }

    /// Returns whether a column of some relation merges.
    pub fn has_lattice_columns(&self) -> bool {
        self.lattices().next().is_some()
    }

    /// Iterates over the lattice of each column that merges.
    pub fn lattices(&self) -> impl Iterator<Item = &Lattice> {
        self.relations.iter().filter_map(|relation| relation.lattice.as_ref())
    }

    /// Returns whether the evaluation of an observer rule [can fail](Rule::can_err).
    pub fn can_observers_err(&self) -> bool {
        self.observers.iter().any(|rule| rule.can_err)
    }

    /// Returns where the program first has a column that merges, a tuple, a set or a map.
    pub fn first_compound(&self) -> Option<Span> {
        if let Some(relation) = self.relations.iter().find(|relation| relation.lattice.is_some()) {
            return Some(relation.span);
        }
        for given in &self.facts {
            if given.fact.values.iter().any(|value| value.compound().is_some()) {
                return Some(given.span);
            }
        }
        self.all_rules().find(|rule| rule.uses_compounds()).map(|rule| rule.span)
    }

    /// Returns whether `upper` implies `lower`: they are equal, or belong to the same cell with
    /// `lower` ⊑ `upper`. For example, `votes(p, {a})` is below `votes(p, {a, b})`.
    pub fn is_below(&self, lower: &Fact, upper: &Fact) -> bool {
        if let Some(lattice) = &self.relation(lower.relation).lattice
            && let Some((&lower_value, lower_cell)) = lower.values.split_last()
            && let Some((&upper_value, upper_cell)) = upper.values.split_last()
        {
            let is_same_cell = lower.relation == upper.relation && lower_cell == upper_cell;
            return is_same_cell && lattice.is_below(lower_value, upper_value);
        }
        lower == upper
    }

    /// Returns whether outcomes count `fact` as true in a step that has the output fact `derived`.
    /// This is [`Program::is_below`], except that the facts must be equal if their lattice lacks
    /// greatest lower bounds, as `dom` does.
    pub fn is_implied_output(&self, fact: &Fact, derived: &Fact) -> bool {
        match self.relation(fact.relation).outcome_lattice() {
            Some(_) => self.is_below(fact, derived),
            None => fact == derived,
        }
    }

    /// Sorts facts and joins the values of each cell, as a step does with its inputs. Values whose
    /// join fails stay apart, so that the step can report the error.
    pub fn join_cells<'f>(&self, facts: impl IntoIterator<Item = &'f Fact>) -> Vec<Fact> {
        // Sorting makes the facts of a cell adjacent.
        let sorted: BTreeSet<&Fact> = facts.into_iter().collect();
        let mut joined: Vec<Fact> = Vec::new();
        for fact in sorted {
            if let Some(previous) = joined.last_mut()
                && let Some(value) = self.join_in_cell(previous, fact)
            {
                let last_column = previous.values.len() - 1;
                previous.values[last_column] = value;
            } else {
                joined.push(fact.clone());
            }
        }
        joined
    }

    /// Returns the join of the values of two facts, if they belong to the same cell and it
    /// succeeds.
    fn join_in_cell(&self, a: &Fact, b: &Fact) -> Option<Value> {
        let lattice = self.relation(a.relation).lattice.as_ref()?;
        let (&a_value, a_cell) = a.values.split_last()?;
        let (&b_value, b_cell) = b.values.split_last()?;
        if a.relation != b.relation || a_cell != b_cell {
            return None;
        }
        lattice.join(a_value, b_value).ok()
    }

    /// Finds a relation by name. The built-in relation `node/1` is not found.
    pub fn relation_named(&self, name: &str) -> Option<RelationId> {
        let index = self
            .relations
            .iter()
            .position(|relation| relation.name == name && !relation.builtin)?;
        Some(RelationId::new(index))
    }

    /// Finds the node with this name. Returns `None` if it is not in the network.
    pub fn node_of(&self, value: Value) -> Option<NodeId> {
        self.nodes.binary_search(&value).ok().map(NodeId::new)
    }

    /// Returns the name of a node.
    pub fn node_value(&self, node: NodeId) -> Value {
        self.nodes[node]
    }

    /// Iterates over all nodes in order.
    #[inline]
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len() as u32).map(NodeId)
    }

    /// Returns the last local step at which the program gives a fact to `node`, or 0 if there is no
    /// such step.
    pub fn last_event(&self, node: NodeId) -> u64 {
        let mut last_step = 0;
        for given in &self.facts {
            if given.node == node
                && let When::Step(step) = given.when
            {
                last_step = last_step.max(step);
            }
        }
        last_step
    }
}
