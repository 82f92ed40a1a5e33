//! Finds the addresses to which messages can be sent. They complete a network that is not declared,
//! and reveal names that a declared network lacks.
//!
//! This is an abstract interpretation, which computes a least fixpoint of the possible values of
//! each column that can flow into an address. In this program, `b` flows from `peer` through
//! `leader` into the address of `ping`, so the network is {a, b}:
//!
//! ```text
//! peer(#a, b);
//! leader(L)@next :- peer(L);
//! ping(#L)@async :- leader(L);
//! ```
//!
//! Within a rule, a variable has only the values that all its atoms allow. The columns of a derived
//! relation are tracked independently, whereas atoms of inputs are matched with whole facts, so
//! that `route(target, N)` does not take `N` from other rows. Negation and time are ignored, which
//! can only add addresses.
//!
//! A missing node would lose its messages, and with them perhaps a counterexample. So whatever the
//! analysis cannot follow counts as "any value": a count or a sum, the join of a lattice, and an
//! unknown constant. If such a value is an address, the user has to declare the network.

mod domains;

use super::facts::FactReader;
use crate::plain::Plain;
use crate::plain::observers::{RuleRole, molly_crash};
use dedalus::graph::reachable;
use dedalus::program::rule::AggregateBehavior;
use dedalus::program::{
    Atom, Condition, Destination, Expr, Head, HeadTerm, RelationId, Rule, RuleKind, Term, Value,
    VariableId,
};
use dedalus::program::{Program, Relation};
use dedalus::source::Span;
use domains::{CannotFire, Domain, Domains, GivenFact, Values};
use itertools::Itertools;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;
use syntax::unknowns::is_stand_in;

/// After this many passes over the rules, a computed head term is widened to "any value", so that
/// the fixpoint ends even for a counter.
const MAX_PASSES: usize = 64;

/// Inputs with more facts than this are matched only if they hold an address.
const MANY_FACTS: usize = 1_024;

/// An address that was not known to be a node.
pub(crate) struct OutsideAddress {
    pub value: Value,
    /// The position of a rule head that sends to it.
    pub sender: Span,
    /// The position of the fact or rule that contains the address.
    pub origin: Span,
    /// Whether it may mean "no node", like `none`: it does not come from an input, and nodes store
    /// it in a column that also holds real nodes.
    pub is_placeholder: bool,
}

/// The result of [`find_addresses`].
#[derive(Default)]
pub(super) struct Addresses {
    pub outside: Vec<OutsideAddress>,
    /// The position of a rule head that may send to any value.
    pub unbounded_sender: Option<Span>,
}

/// What becomes of an address outside the network.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NetworkMode {
    /// It becomes a node, which may send messages itself.
    Growing {
        /// Whether input events can have any values, instead of those in the program.
        any_events: bool,
    },
    /// It stays outside.
    Fixed,
}

/// Finds the addresses outside `nodes` to which these rules may send.
pub(super) fn find_addresses(
    facts: &FactReader<'_>,
    program: &Program,
    operational: &[Rule],
    nodes: &[Value],
    mode: NetworkMode,
) -> Addresses {
    let operational = operational.iter().map(|rule| (rule, RuleRole::Operational));
    let synchronous = program.synchronous.iter().map(|rule| (rule, RuleRole::Synchronous));
    let rules: Vec<_> = operational.chain(synchronous).collect();
    let Some(&(first_sender, _)) = rules.iter().find(|(rule, _)| has_address(&rule.head)) else {
        return Addresses::default();
    };

    let mut search = AddressSearch {
        plain: facts.plain,
        relations: &program.relations,
        mode,
        facts: FxHashMap::default(),
        derived: rules.iter().map(|(rule, _)| rule.head.relation).collect(),
        address_variables: FxHashSet::default(),
        address_columns: BTreeMap::new(),
        // The known nodes are never reported, so any position will do as their origin.
        nodes: nodes.iter().map(|&node| (node, first_sender.head.span)).collect(),
        rules,
    };
    search.trace_addresses_back();
    search.collect_facts(facts);

    let mut addresses = search.run_to_fixpoint();
    if mode == NetworkMode::Fixed {
        for address in &mut addresses.outside {
            address.is_placeholder = search.is_placeholder(address);
        }
    }
    addresses
}

fn has_address(head: &Head) -> bool {
    matches!(head.destination, Destination::At(_))
}

struct AddressSearch<'r> {
    plain: &'r Plain,
    relations: &'r [Relation],
    mode: NetworkMode,
    rules: Vec<(&'r Rule, RuleRole)>,
    /// The facts of each relation that a relevant rule reads.
    facts: FxHashMap<RelationId, Vec<GivenFact>>,
    derived: FxHashSet<RelationId>,
    /// The variables that flow into an address, as (index in `rules`, variable).
    address_variables: FxHashSet<(usize, VariableId)>,
    /// The columns of derived relations that flow into an address, with their values so far.
    address_columns: BTreeMap<(RelationId, usize), Domain>,
    nodes: Values,
}

impl AddressSearch<'_> {
    /// Finds the variables and columns that flow into an address.
    fn trace_addresses_back(&mut self) {
        let mut derivers: FxHashMap<RelationId, Vec<usize>> = FxHashMap::default();
        let mut worklist: Vec<(usize, VariableId)> = Vec::new();
        for (index, (rule, _)) in self.rules.iter().enumerate() {
            derivers.entry(rule.head.relation).or_default().push(index);
            if let Destination::At(address) = &rule.head.destination {
                worklist.extend(address.variables().map(|variable| (index, variable)));
            }
        }

        while let Some((index, variable)) = worklist.pop() {
            if !self.address_variables.insert((index, variable)) {
                continue;
            }
            let (rule, role) = self.rules[index];

            // The variable gets its values from an equation of its rule …
            for condition in &rule.conditions {
                if let Condition::Bind { variable: bound, value, .. } = condition
                    && *bound == variable
                {
                    worklist.extend(value.variables().map(|source| (index, source)));
                }
            }

            // … or through a column, from the heads of the rules that derive it.
            for atom in rule.positive.iter().filter(|atom| self.derived.contains(&atom.relation)) {
                let columns = &atom.terms[role.first_body_column()..];
                for column in columns.iter().positions(|term| *term == Term::Variable(variable)) {
                    if self.address_columns.contains_key(&(atom.relation, column)) {
                        continue;
                    }
                    self.address_columns.insert((atom.relation, column), Domain::EMPTY);
                    for &deriver in &derivers[&atom.relation] {
                        let (deriving_rule, _) = self.rules[deriver];
                        if let Some(HeadTerm::Expr(expr)) = deriving_rule.head.terms.get(column) {
                            worklist.extend(expr.variables().map(|source| (deriver, source)));
                        }
                    }
                }
            }
        }
    }

    /// Returns whether a head has an address, or a column that flows into one.
    fn is_relevant(&self, head: &Head) -> bool {
        let is_address_column =
            |column| self.address_columns.contains_key(&(head.relation, column));
        has_address(head) || (0..head.terms.len()).any(is_address_column)
    }

    /// Evaluates the facts that relevant rules read, and seeds the address columns with them.
    fn collect_facts(&mut self, reader: &FactReader<'_>) {
        let constants = reader.constants;
        for (rule, _) in &self.rules {
            if self.is_relevant(&rule.head) {
                self.facts.extend(rule.positive.iter().map(|atom| (atom.relation, Vec::new())));
            }
        }

        // A stand-in is the symbol that takes the place of an unknown constant such as `?v`. An
        // inferred network must suit every value of that constant.
        let is_unknown = |value: Value| {
            let name = value.symbol().map(|symbol| constants.symbols.name(symbol));
            self.mode != NetworkMode::Fixed && name.is_some_and(is_stand_in)
        };
        for (relation, fact) in reader.with_relations().filter(|(_, fact)| fact.is_valid) {
            let atom = &fact.atom;
            let Some(facts) = self.facts.get_mut(&relation) else { continue };
            let values: Vec<_> =
                atom.columns.iter().map(|column| constants.argument_value(column)).collect();
            let unknown_columns: Vec<usize> =
                values.iter().positions(|value| value.is_some_and(is_unknown)).collect();

            for (column, value) in values.iter().enumerate() {
                let Some(domain) = self.address_columns.get_mut(&(relation, column)) else {
                    continue;
                };
                if unknown_columns.contains(&column) {
                    *domain = Domain::Any;
                } else if let (Domain::Only(domain), Some(value)) = (domain, value) {
                    domain.entry(*value).or_insert(atom.span);
                }
            }
            let node = reader.node(atom);
            facts.push(GivenFact { node, values, unknown_columns, span: atom.span });
        }
    }

    /// Applies the relevant rules until neither the address columns nor the network grow, and
    /// collects the new addresses on the way.
    fn run_to_fixpoint(&mut self) -> Addresses {
        let mut addresses = Addresses::default();
        let mut seen: FxHashSet<Value> = self.nodes.keys().copied().collect();
        for pass in 1.. {
            let mut changed = false;
            for index in 0..self.rules.len() {
                let (Rule { head, .. }, _) = self.rules[index];
                if !self.is_relevant(head) {
                    continue;
                }
                let Ok(domains) = self.domains(index) else { continue };
                if self.extend_columns(head, &domains, pass) {
                    changed = true;
                }

                let Destination::At(address) = &head.destination else { continue };
                let Domain::Only(values) = widened_image(address, &domains, head.span, pass) else {
                    addresses.unbounded_sender.get_or_insert(head.span);
                    continue;
                };
                for (value, origin) in values {
                    if !seen.insert(value) {
                        continue;
                    }
                    addresses.outside.push(OutsideAddress {
                        value,
                        sender: head.span,
                        origin,
                        is_placeholder: false,
                    });
                    if self.mode != NetworkMode::Fixed {
                        self.nodes.insert(value, origin);
                        changed = true;
                    }
                }
            }
            if !changed {
                break;
            }
        }
        addresses
    }

    /// Adds the values of a head to its address columns, and returns whether one of them grew.
    fn extend_columns(&mut self, head: &Head, domains: &Domains, pass: usize) -> bool {
        let mut changed = false;
        for (column, term) in head.terms.iter().enumerate() {
            let Some(domain) = self.address_columns.get_mut(&(head.relation, column)) else {
                continue;
            };
            if matches!(domain, Domain::Any) {
                continue;
            }
            let derived = match term {
                HeadTerm::Expr(expr) => widened_image(expr, domains, head.span, pass),
                HeadTerm::Aggregate(aggregate) => match aggregate.function.behavior() {
                    AggregateBehavior::Best(_) => domains.get(aggregate.variable).clone(),
                    // A count or a sum need not be among the values that it aggregates.
                    AggregateBehavior::Count | AggregateBehavior::Arithmetic => Domain::Any,
                },
            };
            if domain.join(derived) {
                changed = true;
            }
        }
        changed
    }

    /// Computes [`OutsideAddress::is_placeholder`].
    fn is_placeholder(&self, address: &OutsideAddress) -> bool {
        let is_stored_among_nodes = self.address_columns.iter().any(|(&(relation, _), domain)| {
            let Domain::Only(values) = domain else { return false };
            let stores =
                |rule: &Rule| rule.kind == RuleKind::Inductive && rule.head.relation == relation;
            values.contains_key(&address.value)
                && self.nodes.keys().any(|node| values.contains_key(node))
                && self.rules.iter().any(|(rule, _)| stores(rule))
        });
        let inputs = self.facts.iter().filter(|(relation, _)| !self.derived.contains(relation));
        let mut input_facts = inputs.flat_map(|(_, facts)| facts);
        is_stored_among_nodes && !input_facts.any(|fact| fact.span == address.origin)
    }

    /// Returns the possible values of each variable of the rule with this index.
    fn domains(&self, index: usize) -> Result<Domains, CannotFire> {
        let (rule, role) = self.rules[index];
        let mut domains = Domains::unrestricted(rule.variables.len());
        let mut locations = Vec::from_iter(rule.location);
        if role.has_located_body() {
            locations.extend(rule.positive.iter().filter_map(|atom| atom.terms.first()));
            // Only nodes crash.
            let crashes = rule.positive.iter().filter(|atom| self.is_crash(atom.relation));
            locations.extend(crashes.map(|atom| atom.terms[1]));
        }
        for location in locations {
            if let Term::Variable(variable) = location {
                domains.set(variable, self.nodes.clone());
            }
        }

        // Later atoms may restrict the variables of earlier ones. A second pass takes most of this
        // into account.
        for _ in 0..2 {
            for atom in &rule.positive {
                self.match_atom(index, atom, &mut domains)?;
            }
            for condition in &rule.conditions {
                domains.apply_condition(condition)?;
            }
        }
        Ok(domains)
    }

    /// Returns whether the facts of a relation come from somewhere else than the program text.
    fn can_have_any_fact(&self, relation: RelationId) -> bool {
        let entry = &self.plain.relations[relation];
        let is_input_event = entry.given.are_events() && !self.derived.contains(&relation);
        let any_events = self.mode == NetworkMode::Growing { any_events: true };
        let is_fault =
            self.plain.environment.restarted == Some(relation) || self.is_crash(relation);
        is_fault || (any_events && is_input_event)
    }

    fn is_crash(&self, relation: RelationId) -> bool {
        molly_crash(self.plain) == Some(relation)
    }

    /// Restricts the variables of the rule with this index to the values that an atom allows.
    fn match_atom(
        &self,
        index: usize,
        atom: &Atom,
        domains: &mut Domains,
    ) -> Result<(), CannotFire> {
        if self.can_have_any_fact(atom.relation) {
            return Ok(());
        }

        let (rule, role) = self.rules[index];
        let (location, mut terms) = match atom.terms.split_first() {
            Some((location, terms)) if role.has_located_body() => (Some(*location), terms),
            _ => (rule.location, &atom.terms[..]),
        };
        // Unless a lattice is a total order, a join can differ from all the values that were
        // merged. So the lattice column is left out, and restricts no variable.
        if self.mode != NetworkMode::Fixed
            && let Some(lattice) = &self.relations[atom.relation].lattice
            && !lattice.is_total()
            && let [key @ .., _] = terms
        {
            terms = key;
        }
        let is_address = |term: &Term| match *term {
            Term::Variable(variable) => self.address_variables.contains(&(index, variable)),
            _ => false,
        };

        if self.plain.relations[atom.relation].builtin {
            for &term in terms {
                domains.restrict(term, &self.nodes)?;
            }
        } else if self.derived.contains(&atom.relation) {
            for (column, &term) in terms.iter().enumerate() {
                if let Some(Domain::Only(values)) =
                    self.address_columns.get(&(atom.relation, column))
                {
                    domains.restrict(term, values)?;
                }
            }
        } else if let Some(facts) = self.facts.get(&atom.relation)
            && (facts.len() <= MANY_FACTS || terms.iter().any(is_address))
        {
            domains.match_facts(location, terms, facts, &self.nodes)?;
        }
        Ok(())
    }
}

/// Like [`Domains::image`], but gives up on computed values after [`MAX_PASSES`].
fn widened_image(expr: &Expr, domains: &Domains, span: Span, pass: usize) -> Domain {
    if expr.computes() && pass > MAX_PASSES { Domain::Any } else { domains.image(expr, span) }
}

/// Returns the rules without a *guard*, which is a condition that [`find_addresses`] may overlook.
///
/// For example, `revoke(#O)@async :- lock(held, O);` never sends to the `none` in
/// `lock(free, none)`, but the search cannot tell, because it treats each column on its own.
pub(super) fn unguarded_rules(rules: &[Rule]) -> Vec<Rule> {
    let state = state_relations(rules);
    rules.iter().filter(|rule| !is_guarded(rule, &state)).cloned().collect()
}

/// Returns the relations that `@next` rules store, and those that deductive rules derive from them.
fn state_relations(rules: &[Rule]) -> FxHashSet<RelationId> {
    let of_kind = |kind| rules.iter().filter(move |rule| rule.kind == kind);
    let head = |rule: &Rule| rule.head.relation;
    let views = |relation| {
        of_kind(RuleKind::Deductive).filter(move |view| view.reads().contains(&relation)).map(head)
    };
    reachable(of_kind(RuleKind::Inductive).map(head), views).into_iter().collect()
}

/// Returns whether a rule has a negation, tests something other than its address, joins two atoms
/// of the `state`, or selects rows of such an atom by a constant or a shared variable.
fn is_guarded(rule: &Rule, state: &FxHashSet<RelationId>) -> bool {
    let is_address = |variable| match rule.head.destination {
        Destination::At(Expr::Variable(address)) => address == variable,
        _ => false,
    };
    let tests_other_value = rule.conditions.iter().any(|condition| match condition {
        Condition::Compare { left, right, .. } => {
            !left.variables().chain(right.variables()).any(is_address)
        }
        Condition::Member { .. } => true,
        Condition::Bind { .. } => false,
    });
    if !rule.negative.is_empty() || tests_other_value {
        return true;
    }

    let selects_rows = |term: &Term| match term {
        Term::Constant(_) => true,
        Term::Variable(_) => {
            rule.positive.iter().filter(|atom| atom.terms.contains(term)).count() > 1
        }
        Term::Anonymous => false,
    };
    let state_atoms: Vec<_> =
        rule.positive.iter().filter(|atom| state.contains(&atom.relation)).collect();
    state_atoms.len() > 1 || state_atoms.iter().any(|atom| atom.terms.iter().any(selects_rows))
}
