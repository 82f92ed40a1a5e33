//! A program without shorthands, in which each rule knows who evaluates it and where.
//!
//! This is the last form that all instances of a program share. To get here:
//!
//! 1. [`connections`], [`premises`] and [`offers`] encode the remaining kinds of item as rules.
//! 2. [`numbering`] gives the relations the numbers that they have in the checked program.
//! 3. [`environment`] reads timers, inputs and history.
//! 4. [`location`], [`observers`] and [`unlocated`] find where each body is evaluated: by one node
//!    (an *operational* rule), or on a snapshot of all nodes (an *observer* rule).

mod connections;
pub(crate) mod environment;
pub(crate) mod location;
mod network_wide;
mod numbering;
pub(crate) mod observers;
mod offers;
pub(crate) mod premises;
pub(crate) mod unlocated;

use crate::lower::Context;
use crate::tree::{Clause, Item, ItemKind, RelationEntry, Relations, Tree};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Environment, HelperKind, RelationId, RelationOrigin, RuleKind, Spelling};
use dedalus::source::Span;
use location::BodyLocation;
use observers::Roles;
use premises::{PremiseRules, Reading};
use syntax::ast::Declaration;

/// The rules of a program with their roles and locations, and its other items.
#[derive(Debug, Clone)]
pub(crate) struct Plain {
    pub spelling: Spelling,
    /// The relations of the checked program.
    pub relations: Relations,
    /// The relations that no rule or fact has, such as those that only a hint names. Their numbers
    /// follow the others.
    unused: Vec<RelationEntry>,
    /// The number of each relation of the tree that this was made from.
    numbers: Vec<RelationId>,
    pub clauses: Vec<Clause>,
    /// The location of each clause.
    pub locations: Vec<BodyLocation>,
    pub roles: Roles,
    /// The items that are not clauses.
    pub items: Vec<Item>,
    pub premises: PremiseRules,
    pub environment: Environment,
    pub outlined_comprehensions: Vec<Span>,
}

impl Plain {
    /// Encodes and locates the items of a tree without shorthands.
    pub(crate) fn new(
        tree: &Tree,
        context: Context<'_>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        // Lemmas and stated outcomes read observer relations in another way than those of nodes.
        // How they read a relation does not change its role, so a first round can read all alike.
        let mut readings = Vec::new();
        if premises::need_readings(tree) {
            let first = Self::with_readings(tree, &|_| Reading::Observer, context, &mut Vec::new());
            readings.extend(tree.relations.ids().map(|id| first.reading(id)));
        }
        Self::with_readings(tree, &|relation| readings[relation], context, diagnostics)
    }

    fn with_readings(
        tree: &Tree,
        readings: &dyn Fn(RelationId) -> Reading,
        context: Context<'_>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let relation_count = tree.relations.entries().len();
        let mut tree = tree.clone();
        for (index, item) in tree.items.iter_mut().enumerate() {
            if let ItemKind::Clause(clause) = &mut item.kind {
                clause.origin.item = Some(index);
                clause.origin.is_ready_made = context.files.is_ready_made(item.source.file);
            }
        }
        // Connections come first, so that their events are derived relations for all that follows.
        let connections = connections::encode(&mut tree, context, diagnostics);
        let premises = premises::encode(&mut tree, readings, diagnostics);
        offers::encode(&mut tree);

        let mut plain = numbering::number(tree, premises, &context.options.late_inputs);
        let connections = connections.map(|it| numbering::renumber_connections(it, &plain));
        // The caller's tree lacks the helpers from above, and may give their ids to other
        // relations.
        plain.numbers.truncate(relation_count);
        plain.environment =
            environment::read(&mut plain, connections, context.options, diagnostics);
        plain.locations = location::locate_bodies(&mut plain, diagnostics);
        plain.roles = observers::assign_roles(&mut plain, context.options, diagnostics);
        unlocated::fill_in_locations(&mut plain, diagnostics);
        plain
    }

    fn reading(&self, in_tree: RelationId) -> Reading {
        match self.number(in_tree) {
            Some(id) if self.environment.unlocated.contains(&id) => Reading::Unlocated,
            Some(id) if self.roles.is_observer[id] => Reading::Observer,
            _ => Reading::Operational,
        }
    }

    /// Returns the number here of a relation of the tree, unless it is unused or was added later.
    pub(crate) fn number(&self, in_tree: RelationId) -> Option<RelationId> {
        let &number = self.numbers.get(in_tree.index())?;
        (number.index() < self.relations.entries().len()).then_some(number)
    }

    /// Returns the entry of a relation that may be unused.
    pub(crate) fn entry(&self, relation: RelationId) -> &RelationEntry {
        let used = self.relations.entries();
        used.get(relation.index()).unwrap_or_else(|| &self.unused[relation.index() - used.len()])
    }

    /// Returns the table, if a relation has the updates to one, and else the relation itself.
    pub(crate) fn table_or_self(&self, relation: RelationId) -> RelationId {
        match self.relations[relation].origin {
            RelationOrigin::Helper(HelperKind::Table(_), table) => table,
            _ => relation,
        }
    }

    /// Iterates over the declarations without atoms.
    pub(crate) fn declarations(&self) -> impl Iterator<Item = &Declaration> {
        self.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Declaration(declaration) => Some(declaration),
            _ => None,
        })
    }

    /// Iterates over the rules with which the protocol keeps or sends a fact. Those that only
    /// remember something for a seal or a lemma do not count, so no question adds to them.
    pub(crate) fn acting_rules(&self) -> impl Iterator<Item = &Clause> {
        self.clauses.iter().filter(|clause| {
            clause.kind() != RuleKind::Deductive
                && !self.relations[clause.head.relation].origin.checks_declaration()
        })
    }
}
