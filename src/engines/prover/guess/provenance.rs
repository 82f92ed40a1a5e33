//! Guesses where values come from, such as "an acceptor's vote was sent to it in an `accept`".
//!
//! The axioms about runs can follow a fact back to its causes, whereas an inductive invariant must
//! spell out each link of that chain. So we follow the values of a fact back through the rules, to
//! the nearest message or input. Basilisk calls these *provenance invariants* (Zhang et al., OSDI
//! 2025).

use super::routine::{ClauseReader, Templates, with_test};
use crate::cubes::Aspect::{self, Ever, Flying, Kept, Plain, Sent};
use crate::cubes::{self, Cube, Operand, RelationAspect};
use crate::translate::{ClausalProgram, NormalClause, PredicateId, PredicateSet};
use dedalus::program::Comparator::Ne;
use dedalus::program::cube::Operand::{Constant, Variable};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// The search for the sources of one table ends after this many steps back.
const MAX_VISITS: usize = 256;

/// A predicate, and for each of its columns the column of the original table with the same value.
type Flow = (PredicateId, Vec<Option<usize>>);

type CubeAtom = (RelationAspect, Vec<Operand>);

impl Templates<'_> {
    /// Links the facts of a state to their causes, and events to their effects. `events` are the
    /// predicates that may be read with `ever`. A chain of causes ends at the `inputs`.
    pub(super) fn add_provenance(&mut self, events: &PredicateSet, inputs: &PredicateSet) {
        let rules = self.rules;
        for (predicate, declaration) in rules.declarations() {
            if events.contains(&predicate) && inputs.contains(&predicate) {
                self.add_given_sources((Ever, predicate));
            } else if events.contains(&predicate) {
                self.add_sources((Ever, predicate), events);
            }
            if declaration.is_message() {
                self.add_sources((Sent, predicate), events);
            } else if declaration.relation.is_some() && rules.has_state(predicate) {
                self.add_sources((Kept, predicate), events);
            }
        }
        for clause in &rules.clauses {
            self.add_first(missing_effect(rules, clause, events));
        }
    }

    /// Adds the inputs behind all facts of a table, as far as an assumption says something about
    /// them.
    fn add_given_sources(&mut self, table: RelationAspect) {
        let rules = self.rules;
        let assumed = BTreeSet::from_iter(rules.predicates_in_assumptions());
        let is_given =
            |predicate: PredicateId| rules[predicate].is_static() && assumed.contains(&predicate);
        for source in sources(rules, table, |predicate| is_given(predicate).then_some(Plain)) {
            // A source with a column that the table lacks would add little.
            let width = rules.columns(table).len();
            if source.1.iter().all(|column| column.variable() < Some(width)) {
                self.add_first(self.lacks_all(table, vec![source]));
            }
        }
    }

    /// Adds each source that all facts of a table have, and the most precise choice among events.
    fn add_sources(&mut self, table: RelationAspect, events: &PredicateSet) {
        self.add_given_sources(table);
        let mut sources = sources(self.rules, table, |predicate| {
            let is_message = self.rules[predicate].is_message();
            if events.contains(&predicate) { Some(Ever) } else { is_message.then_some(Sent) }
        });
        let width = self.rules.columns(table).len();
        let is_shared =
            |operand: &&Operand| operand.variable().is_some_and(|variable| variable < width);
        sources.sort_by_key(|(_, row)| std::cmp::Reverse(row.iter().filter(is_shared).count()));
        sources.retain(|source| !self.is_loose(table, source));
        sources.retain(|source| !self.add_first(self.lacks_all(table, vec![source.clone()])));

        sources.retain(|((aspect, _), _)| *aspect == Ever);

        for index in (0..sources.len()).rev() {
            let others = [&sources[..index], &sources[index + 1..]].concat();
            if !self.lacks_all(table, others).iter().all(|cube| self.is_sampled(cube)) {
                sources.remove(index);
            }
        }
        if !sources.is_empty() {
            self.add_first(self.lacks_all(table, sources));
        }
    }

    /// Whether both a table and its source have values, other than nodes, that the other lacks. The
    /// solver would invent these, and then look for their sources in turn.
    fn is_loose(&self, table: RelationAspect, (source, row): &CubeAtom) -> bool {
        let values = |(_, predicate): RelationAspect| {
            self.rules[predicate].classes.iter().positions(|&class| class != self.rules.node_class)
        };
        let width = self.rules.columns(table).len();
        let forgets = values(table).any(|column| !row.contains(&Variable(column)));
        let invents = values(*source).any(|column| row[column].variable() >= Some(width));
        forgets && invents
    }

    /// Returns the cube that a fact has none of some sources, and variants that exempt a constant,
    /// which may be the initial value.
    fn lacks_all(&self, table: RelationAspect, sources: Vec<CubeAtom>) -> Vec<Cube> {
        let cube = Cube { absent: sources, ..cubes::any_fact(self.rules, table) };
        let mut variants = vec![cube.clone()];
        for (column, &class) in self.rules[table.1].classes.iter().enumerate() {
            if cube.absent.iter().any(|(_, row)| row.contains(&Variable(column))) {
                let constants =
                    self.rules.constants.iter().filter(|constant| constant.class == class);
                variants.extend(
                    constants
                        .map(|constant| with_test(&cube, Ne, column, Constant(constant.value))),
                );
            }
        }
        variants
    }
}

/// Returns the nearest atoms from which a table gets values, among the predicates that `aspect_of`
/// accepts. For `kept acc(#A, _, B, V)`, one of them may be `sent accept(#A, _, B, V)`.
fn sources(
    rules: &ClausalProgram,
    table: RelationAspect,
    aspect_of: impl Fn(PredicateId) -> Option<Aspect>,
) -> Vec<CubeAtom> {
    let (_, start) = table;
    let identity = (0..rules[start].sorts.len()).map(Some).collect();
    let mut worklist = causes(rules, &(start, identity));
    let mut visited = BTreeSet::new();
    let mut found = Vec::new();

    while visited.len() < MAX_VISITS
        && let Some(flow) = worklist.pop()
    {
        if !visited.insert(flow.clone()) {
            continue;
        }
        match aspect_of(flow.0) {
            Some(aspect) => found.push((aspect, flow)),
            None => worklist.extend(causes(rules, &flow)),
        }
    }

    // The columns of a table with partial updates are written separately, even by one rule.
    let pairs = found.iter().array_combinations();
    let joint = Vec::from_iter(
        pairs.filter_map(|[(aspect, left), (_, right)]| Some((*aspect, joined(left, right)?))),
    );
    found.extend(joint.into_iter().filter(|(_, flow)| visited.insert(flow.clone())));

    let mut next_wildcard = rules.columns(table).len();
    let mut sources = Vec::new();
    for &(aspect, (ref predicate, ref columns)) in &found {
        let width = rules.columns((aspect, *predicate)).len();
        let variable =
            |column| columns.get(column).copied().flatten().unwrap_or(next_wildcard + column);
        sources.push(((aspect, *predicate), (0..width).map(variable).map(Variable).collect()));
        next_wildcard += width;
    }
    sources
}

/// Combines two flows from the same predicate, unless they disagree about a column.
fn joined((predicate, left): &Flow, (other, right): &Flow) -> Option<Flow> {
    let pairs = left.iter().zip(right);
    let are_compatible =
        pairs.clone().all(|(left, right)| left.is_none() || right.is_none() || left == right);
    (predicate == other && are_compatible)
        .then(|| (*predicate, pairs.map(|(left, right)| left.or(*right)).collect()))
}

/// Returns the atoms that pass some of the values, other than just the location, to a fact.
fn causes(rules: &ClausalProgram, (predicate, columns): &Flow) -> Vec<Flow> {
    if let Some(members) = rules[*predicate].members() {
        let mut key = columns[..columns.len() - 1].to_vec();
        key.resize(rules[members].sorts.len(), None);
        return vec![(members, key)];
    }

    let mut flows = Vec::new();
    for clause in rules.clauses_of(*predicate) {
        let origin = |term| {
            clause
                .head
                .arguments
                .iter()
                .zip(columns)
                .filter(|&(argument, _)| argument == term)
                .find_map(|(_, &column)| column)
        };
        for atom in clause.positive_atoms() {
            let read = &rules[atom.predicate];
            let origins = Vec::from_iter(atom.arguments.iter().map(origin));
            let is_given = read.is_input() && !rules.is_role(atom.predicate);
            let passes_values = origins[usize::from(read.is_located)..].iter().any(Option::is_some);
            let is_signal = columns.len() == 1 && read.is_event;
            if (read.is_local() || is_given) && (passes_values || is_signal) {
                flows.push((atom.predicate, origins));
            }
        }
    }
    flows
}

/// For `m(#P, X)@async :- put(X), peer(P)`, returns
/// `ever put(#N, X), peer(#N, P), notin ever m(#P, X), notin flying m(#P, X)`. Returns `None`
/// unless the clause leads from one of the `events` to another or to a `keep` relation, and is
/// otherwise static.
pub(super) fn missing_effect(
    rules: &ClausalProgram,
    clause: &NormalClause,
    events: &PredicateSet,
) -> Option<Cube> {
    let trigger = rules.sole_trigger(clause)?;
    let head = &rules[clause.head.predicate];
    let is_kept = head.is_kept && head.relation.is_some();
    if !events.contains(&trigger.predicate) || !(is_kept || events.contains(&clause.head.predicate))
    {
        return None;
    }

    let mut reader = ClauseReader::new(rules);
    let mut cube = Cube { present: vec![reader.atom(Ever, trigger)?], ..Cube::default() };
    cube.conjoin(reader.static_part(clause));
    let (ever, mut row) = reader.atom(Ever, &clause.head)?;
    cube.absent.push((ever, row.clone()));

    if clause.is_async() {
        let flying = (Flying, clause.head.predicate);
        cube.present.push(((Plain, rules.node), vec![row[0]]));
        row.extend(reader.wildcards().take(rules.columns(flying).len() - row.len()));
        cube.absent.push((flying, row));
    }
    Some(cube)
}
