//! Finds the addresses to which messages can be sent. They are the nodes of a network that is not
//! declared, or names that are missing from a declared network.
//!
//! For each column that can flow into an address, a least fixpoint over the rules computes the set
//! of its values. Within a rule, a variable may have only values that all its atoms allow. Atoms of
//! relations without rules are compared with whole facts, so that `route(target, N)` does not take
//! `N` from other rows.
//!
//! Negation and time are ignored. So the result contains every address to which some run sends, and
//! seldom others.

use super::constants::Constants;
use super::network::location;
use super::relations::Drafts;
use crate::program::scalar::{compare, evaluate};
use crate::program::{
    Comparator, Condition, Destination, Expr, HeadTerm, RelationId, Rule, RuleKind, Term, Value,
    VariableId,
};
use crate::source::Span;
use crate::syntax::ast::Argument;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// Maximum number of passes over the rules. If a rule still computes values after that, they are
/// assumed to be infinitely many.
const MAX_PASSES: usize = 64;

/// Maximum number of combinations of values for which an expression is evaluated.
const MAX_COMBINATIONS: usize = 1 << 12;

/// Relations with more facts than this are read only if they hold an address.
const MANY_FACTS: usize = 1 << 10;

/// An address that was not known to be a node.
pub struct Address {
    pub value: Value,
    /// The position of a rule head that sends to it.
    pub sender: Span,
    /// The position of the fact or rule that contains the address.
    pub origin: Span,
    /// Whether it may mean "no node", like `none`: it is no input, and nodes store it in a column
    /// that also holds real nodes.
    pub is_placeholder: bool,
}

/// The result of the search.
#[derive(Default)]
pub struct Addresses {
    pub outside: Vec<Address>,
    /// The position of a rule head that may compute infinitely many addresses.
    pub endless: Option<Span>,
}

/// Values, each with the position where it comes from.
type Values = BTreeMap<Value, Span>;

/// The possible values of a variable or column. `None` means any value.
type Domain = Option<Values>;

struct Given {
    /// `None` if the fact holds at every node.
    node: Option<Value>,
    values: Vec<Option<Value>>,
    span: Span,
}

/// A rule. `located` says whether its atoms have their location as first term.
#[derive(Clone, Copy)]
struct Reader<'r> {
    rule: &'r Rule,
    located: bool,
}

struct AddressSearch<'r> {
    rules: Vec<Reader<'r>>,
    /// The facts of each relation that the relevant rules read.
    given: FxHashMap<RelationId, Vec<Given>>,
    derived: FxHashSet<RelationId>,
    builtin: Vec<bool>,
    /// The variables that flow into an address, with the index of their rule.
    carriers: FxHashSet<(usize, VariableId)>,
    /// The columns of derived relations that flow into an address.
    columns: BTreeMap<(RelationId, usize), Domain>,
    nodes: Values,
}

/// Finds the addresses outside `nodes`. If the network `grows`, each address becomes a node, which
/// may send messages itself.
pub fn addresses<'r>(
    drafts: &Drafts<'_>,
    constants: &Constants<'_>,
    operational: &'r [Rule],
    synchronous: &'r [Rule],
    nodes: &[Value],
    grows: bool,
) -> Addresses {
    let readers = operational.iter().map(|rule| Reader { rule, located: false });
    let rules: Vec<Reader<'r>> =
        readers.chain(synchronous.iter().map(|rule| Reader { rule, located: true })).collect();
    let sends = |reader: &Reader<'_>| matches!(&reader.rule.head.destination, Destination::At(_));
    let Some(first) = rules.iter().find(|reader| sends(reader)) else {
        return Addresses::default();
    };
    let start = first.rule.head.span;
    let mut search = AddressSearch {
        given: FxHashMap::default(),
        derived: rules.iter().map(|reader| reader.rule.head.relation).collect(),
        builtin: drafts.relations.iter().map(|entry| entry.builtin).collect(),
        carriers: FxHashSet::default(),
        columns: BTreeMap::new(),
        nodes: nodes.iter().map(|&node| (node, start)).collect(),
        rules,
    };
    search.find_carriers();
    search.collect_facts(drafts, constants);
    search.run(grows)
}

/// Returns the rules that have no guard which [`addresses`] overlooks because it treats each column
/// on its own. Such a guard is a negation, a test of something other than the address, or a second
/// atom about the state of the node. For example, `revoke(#O)@async :- lock(held, O);` never sends
/// to the `none` in `lock(free, none)`.
pub fn unguarded(rules: &[Rule]) -> Vec<Rule> {
    // The state consists of the stored relations and their views.
    let mut state: FxHashSet<RelationId> = FxHashSet::default();
    let mut open: Vec<&Rule> =
        rules.iter().filter(|rule| rule.kind == RuleKind::Inductive).collect();
    while let Some(rule) = open.pop() {
        if state.insert(rule.head.relation) {
            let is_view = |view: &&Rule| {
                view.kind == RuleKind::Deductive
                    && view.reads().any(|read| read == rule.head.relation)
            };
            open.extend(rules.iter().filter(is_view));
        }
    }

    let is_guarded = |rule: &Rule| {
        let is_address = |variable| matches!(rule.head.destination, Destination::At(Expr::Variable(to)) if to == variable);
        let tests_other_value = |condition: &Condition| match condition {
            Condition::Compare { left, right, .. } => {
                !left.variables().chain(right.variables()).any(is_address)
            }
            Condition::Member { .. } => true,
            Condition::Bind { .. } => false,
        };
        let selects_rows = |term: &Term| match term {
            Term::Constant(_) => true,
            Term::Variable(_) => {
                rule.positive.iter().filter(|atom| atom.terms.contains(term)).count() > 1
            }
            Term::Anonymous => false,
        };
        let of_state: Vec<_> =
            rule.positive.iter().filter(|atom| state.contains(&atom.relation)).collect();
        !rule.negative.is_empty()
            || rule.conditions.iter().any(tests_other_value)
            || of_state.len() > 1
            || of_state.iter().any(|atom| atom.terms.iter().any(selects_rows))
    };
    rules.iter().filter(|rule| !is_guarded(rule)).cloned().collect()
}

impl<'r> AddressSearch<'r> {
    /// Follows addresses back through variables and columns.
    fn find_carriers(&mut self) {
        let mut derivers: FxHashMap<RelationId, Vec<usize>> = FxHashMap::default();
        let mut open: Vec<(usize, VariableId)> = Vec::new();
        for (index, reader) in self.rules.iter().enumerate() {
            derivers.entry(reader.rule.head.relation).or_default().push(index);
            if let Destination::At(expr) = &reader.rule.head.destination {
                open.extend(expr.variables().map(|variable| (index, variable)));
            }
        }
        while let Some((index, variable)) = open.pop() {
            if !self.carriers.insert((index, variable)) {
                continue;
            }
            let Reader { rule, located } = self.rules[index];
            for condition in &rule.conditions {
                if let Condition::Bind { variable: bound, value, .. } = condition
                    && *bound == variable
                {
                    open.extend(value.variables().map(|variable| (index, variable)));
                }
            }
            for atom in rule.positive.iter().filter(|atom| self.derived.contains(&atom.relation)) {
                let columns = &atom.terms[usize::from(located)..];
                for (column, _) in columns
                    .iter()
                    .enumerate()
                    .filter(|(_, term)| **term == Term::Variable(variable))
                {
                    if self.columns.insert((atom.relation, column), Some(Values::new())).is_some() {
                        continue;
                    }
                    for &deriver in &derivers[&atom.relation] {
                        if let Some(HeadTerm::Expr(expr)) =
                            self.rules[deriver].rule.head.terms.get(column)
                        {
                            open.extend(expr.variables().map(|variable| (deriver, variable)));
                        }
                    }
                }
            }
        }
    }

    /// Whether a rule sends to an address, or writes a column that flows into an address.
    fn carries(&self, index: usize) -> bool {
        let head = &self.rules[index].rule.head;
        matches!(head.destination, Destination::At(_))
            || (0..head.terms.len())
                .any(|column| self.columns.contains_key(&(head.relation, column)))
    }

    fn collect_facts(&mut self, drafts: &Drafts<'_>, constants: &Constants<'_>) {
        let carrying = (0..self.rules.len()).filter(|&index| self.carries(index));
        let read = carrying
            .flat_map(|index| &self.rules[index].rule.positive)
            .map(|atom| (atom.relation, Vec::new()));
        self.given = read.collect();
        for fact in drafts.facts.iter().filter(|fact| fact.sound) {
            let relation = fact.atom.relation;
            let Some(given) = self.given.get_mut(&relation) else { continue };
            let value = |argument: &Argument| match argument {
                Argument::Expr(expr) => constants.evaluate(expr).ok(),
                Argument::Aggregate(_) => None,
            };
            let values: Vec<Option<Value>> = fact.atom.columns.iter().map(value).collect();
            for (column, value) in values.iter().enumerate() {
                if let (Some(Some(known)), Some(value)) =
                    (self.columns.get_mut(&(relation, column)), value)
                {
                    known.entry(*value).or_insert(fact.atom.span);
                }
            }
            given.push(Given {
                node: location(&fact.atom.place, constants),
                values,
                span: fact.atom.span,
            });
        }
    }

    fn run(mut self, grows: bool) -> Addresses {
        let mut found = Addresses::default();
        let mut known: FxHashSet<Value> = self.nodes.keys().copied().collect();
        let mut changed = true;
        let mut pass = 0;
        while std::mem::take(&mut changed) {
            pass += 1;
            for index in 0..self.rules.len() {
                if !self.carries(index) {
                    continue;
                }
                let Some(domains) = self.domains(index) else { continue };
                let head = &self.rules[index].rule.head;
                for (column, term) in head.terms.iter().enumerate() {
                    let Some(Some(_)) = self.columns.get(&(head.relation, column)) else {
                        continue;
                    };
                    let image = match term {
                        HeadTerm::Expr(expr) => image(expr, &domains, head.span, pass),
                        HeadTerm::Aggregate(aggregate) => {
                            domains[aggregate.variable.0 as usize].clone()
                        }
                    };
                    let known =
                        self.columns.get_mut(&(head.relation, column)).expect("it is there");
                    changed |= join(known, image);
                }
                let Destination::At(expr) = &head.destination else { continue };
                let Some(values) = image(expr, &domains, head.span, pass) else {
                    found.endless.get_or_insert(head.span);
                    continue;
                };
                for (value, origin) in values {
                    if known.insert(value) {
                        found.outside.push(Address {
                            value,
                            sender: head.span,
                            origin,
                            is_placeholder: false,
                        });
                        if grows {
                            self.nodes.insert(value, origin);
                            changed = true;
                        }
                    }
                }
            }
        }
        if !grows {
            for address in &mut found.outside {
                address.is_placeholder = self.is_placeholder(address);
            }
        }
        found
    }

    fn is_placeholder(&self, address: &Address) -> bool {
        let is_stored = |relation| {
            self.rules.iter().any(|one| {
                one.rule.kind == RuleKind::Inductive && one.rule.head.relation == relation
            })
        };
        let is_among_nodes = |values: &Values| {
            values.contains_key(&address.value)
                && self.nodes.keys().any(|node| values.contains_key(node))
        };
        let mut inputs = self.given.iter().filter(|(relation, _)| !self.derived.contains(relation));
        self.columns.iter().any(|(&(relation, _), values)| {
            values.as_ref().is_some_and(is_among_nodes) && is_stored(relation)
        }) && !inputs.any(|(_, facts)| facts.iter().any(|fact| fact.span == address.origin))
    }

    /// Returns the possible values of each variable of a rule, or `None` if the rule cannot fire.
    fn domains(&self, index: usize) -> Option<Vec<Domain>> {
        let Reader { rule, located } = self.rules[index];
        let mut domains: Vec<Domain> = vec![None; rule.variables.len()];
        let places = rule.positive.iter().filter(|_| located).filter_map(|atom| atom.terms.first());
        for place in places.chain(&rule.location) {
            if let Term::Variable(variable) = place {
                domains[variable.0 as usize] = Some(self.nodes.clone());
            }
        }
        // Later atoms may restrict the variables of earlier ones. A second pass takes most of this
        // into account.
        for _ in 0..2 {
            for atom in &rule.positive {
                let (place, terms) = match (located, atom.terms.split_first()) {
                    (true, Some((place, terms))) => (Some(*place), terms),
                    _ => (rule.location, &atom.terms[..]),
                };
                let carries = |term: &Term| matches!(term, Term::Variable(v) if self.carriers.contains(&(index, *v)));
                if self.derived.contains(&atom.relation) || self.builtin[atom.relation.0 as usize] {
                    for (column, term) in terms.iter().enumerate() {
                        let known = match self.builtin[atom.relation.0 as usize] {
                            true => Some(&self.nodes),
                            false => {
                                self.columns.get(&(atom.relation, column)).and_then(Option::as_ref)
                            }
                        };
                        if let Some(known) = known {
                            meet(*term, known, &mut domains)?;
                        }
                    }
                } else if let Some(facts) = self.given.get(&atom.relation)
                    && (facts.len() <= MANY_FACTS || terms.iter().any(carries))
                {
                    match_facts(place, terms, facts, &self.nodes, &mut domains)?;
                }
            }
            for condition in &rule.conditions {
                restrict(condition, &mut domains)?;
            }
        }
        Some(domains)
    }
}

/// Restricts variables to the values of matching facts. Returns `None` if no fact matches.
fn match_facts(
    place: Option<Term>,
    terms: &[Term],
    facts: &[Given],
    nodes: &Values,
    domains: &mut [Domain],
) -> Option<()> {
    let allows = |term: Term, value: Option<Value>, domains: &[Domain]| match (term, value) {
        (Term::Constant(constant), Some(value)) => constant == value,
        (Term::Variable(variable), Some(value)) => {
            domains[variable.0 as usize].as_ref().is_none_or(|known| known.contains_key(&value))
        }
        (Term::Anonymous, _) | (_, None) => true,
    };
    let mut supported: Vec<Values> = vec![Values::new(); terms.len()];
    let mut places = Values::new();
    let mut any = false;
    for fact in facts {
        let here = place.is_none_or(|place| allows(place, fact.node, domains));
        if here
            && terms.iter().zip(&fact.values).all(|(&term, &value)| allows(term, value, domains))
        {
            any = true;
            for (values, value) in supported.iter_mut().zip(&fact.values) {
                values.extend(value.map(|value| (value, fact.span)));
            }
            match fact.node {
                Some(node) => places.extend([(node, fact.span)]),
                None => places.extend(nodes.iter().map(|(&node, &span)| (node, span))),
            }
        }
    }
    for (&term, values) in terms.iter().zip(&supported) {
        meet(term, values, domains)?;
    }
    if let Some(place) = place {
        meet(place, &places, domains)?;
    }
    any.then_some(())
}

/// Restricts a variable to the `allowed` values. Returns `None` if no value is left.
fn meet(term: Term, allowed: &Values, domains: &mut [Domain]) -> Option<()> {
    match term {
        Term::Constant(value) => allowed.contains_key(&value).then_some(()),
        Term::Anonymous => Some(()),
        Term::Variable(variable) => {
            let domain = &mut domains[variable.0 as usize];
            match domain {
                None => *domain = Some(allowed.clone()),
                Some(known) => known.retain(|value, _| allowed.contains_key(value)),
            }
            domain.as_ref().is_some_and(|known| !known.is_empty()).then_some(())
        }
    }
}

/// Applies a condition on one variable, or binds a variable. Returns `None` if the condition cannot
/// hold. A condition that fails with an error counts as true, so that no address is missed.
fn restrict(condition: &Condition, domains: &mut [Domain]) -> Option<()> {
    match condition {
        Condition::Bind { variable, value, span } => {
            let image = image(value, domains, *span, 0);
            match image {
                Some(image) => meet(Term::Variable(*variable), &image, domains),
                None => Some(()),
            }
        }
        // What a set contains is not known here.
        Condition::Member { .. } => Some(()),
        Condition::Compare { comparator, left, right, .. } => {
            let mut named: Vec<VariableId> = left.variables().chain(right.variables()).collect();
            named.dedup();
            let holds = |binding: &dyn Fn(VariableId) -> Value| {
                let sides = evaluate(left, &binding)
                    .and_then(|left| Ok((left, evaluate(right, &binding)?)));
                sides
                    .and_then(|(left, right)| compare(*comparator, left, right, false))
                    .unwrap_or(true)
            };
            match (&named[..], left, right) {
                ([], ..) => holds(&|_| Value::Int(0)).then_some(()),
                ([only], ..) => match &mut domains[only.0 as usize] {
                    Some(known) => {
                        known.retain(|&value, _| holds(&|_| value));
                        (!known.is_empty()).then_some(())
                    }
                    None => Some(()),
                },
                ([..], Expr::Variable(left), Expr::Variable(right))
                    if *comparator == Comparator::Eq =>
                {
                    for (from, to) in [(left, right), (right, left)] {
                        if let Some(allowed) = domains[from.0 as usize].clone() {
                            meet(Term::Variable(*to), &allowed, domains)?;
                        }
                    }
                    Some(())
                }
                _ => Some(()),
            }
        }
    }
}

/// Returns the possible values of an expression. Returns `None` if there are too many, or if they
/// may be infinitely many after `pass` passes.
fn image(expr: &Expr, domains: &[Domain], span: Span, pass: usize) -> Domain {
    match expr {
        Expr::Constant(value) => return Some([(*value, span)].into()),
        Expr::Variable(variable) => return domains[variable.0 as usize].clone(),
        _ if pass > MAX_PASSES => return None,
        _ => {}
    }
    let mut named: Vec<VariableId> = expr.variables().collect();
    named.sort_unstable();
    named.dedup();
    let choices: Vec<Vec<Value>> = named
        .iter()
        .map(|variable| {
            domains[variable.0 as usize].as_ref().map(|known| known.keys().copied().collect())
        })
        .collect::<Option<_>>()?;
    let combinations =
        choices.iter().try_fold(1usize, |product, values| product.checked_mul(values.len()))?;
    if combinations > MAX_COMBINATIONS {
        return None;
    }
    let value_of = |mut number: usize| {
        let mut chosen: FxHashMap<VariableId, Value> = FxHashMap::default();
        for (variable, values) in named.iter().zip(&choices) {
            chosen.insert(*variable, values[number % values.len()]);
            number /= values.len();
        }
        evaluate(expr, &|variable| chosen[&variable]).ok()
    };
    Some((0..combinations).filter_map(value_of).map(|value| (value, span)).collect())
}

/// Adds values to a column, and returns whether it changed.
fn join(known: &mut Domain, more: Domain) -> bool {
    match (known.as_mut(), more) {
        (None, _) => false,
        (Some(_), None) => {
            *known = None;
            true
        }
        (Some(values), Some(more)) => {
            let before = values.len();
            for (value, span) in more {
                values.entry(value).or_insert(span);
            }
            values.len() > before
        }
    }
}
