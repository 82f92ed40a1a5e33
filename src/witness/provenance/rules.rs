//! Finds how rules fire and where they fail. Facts are matched as in the reference evaluator,
//! [`semantics::eval::naive`].

use dedalus::program::{
    Condition, Destination, Expr, Fact, HeadTerm, NegatedAtom, NegatedTerm, RelationId, Rule, Term,
    Value, VariableId,
};
use dedalus::source::Span;
pub use semantics::eval::naive::Addressee;
use semantics::eval::naive::{
    Binding, Members, add_member, is_forbidden, key, match_atom, matches_term, of_relation, row,
    satisfying,
};
use semantics::eval::scalar;
use std::collections::{BTreeMap, BTreeSet};

/// A set of facts of one relation. Each column has a fixed value or any value, and columns without
/// a fixed value may have to be equal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pattern {
    /// The relation.
    pub relation: RelationId,
    /// The value of each column, or `None` for any value. If atoms have their location as first
    /// argument, the location comes first.
    pub values: Vec<Option<Value>>,
    /// Pairs of columns without a fixed value that must be equal.
    pub equal: Vec<(usize, usize)>,
}

impl Pattern {
    /// Creates the pattern that matches only `fact`.
    pub fn of(fact: &Fact) -> Self {
        let values = fact.values.iter().copied().map(Some).collect();
        Pattern { relation: fact.relation, values, equal: Vec::new() }
    }

    /// Converts a pattern of delivered facts to a pattern of sent facts, which belong to
    /// `relation`. Sent facts have the sender as an additional first column, and any sender
    /// matches.
    pub fn sent_as(&self, relation: RelationId) -> Self {
        Pattern { relation, ..self.located(None) }
    }

    /// Adds the location as first column. `None` matches any location.
    pub fn located(&self, location: Option<Value>) -> Self {
        let values = std::iter::once(location).chain(self.values.iter().copied()).collect();
        Pattern {
            relation: self.relation,
            values,
            equal: self.equal.iter().map(|&(a, b)| (a + 1, b + 1)).collect(),
        }
    }

    /// Separates the location, which is the first column, from the rest of the pattern. Returns
    /// `None` if there are no columns.
    pub fn split_location(&self) -> Option<(Option<Value>, Self)> {
        let (&location, rest) = self.values.split_first()?;
        let equal =
            self.equal.iter().filter(|&&(a, _)| a > 0).map(|&(a, b)| (a - 1, b - 1)).collect();
        Some((location, Pattern { relation: self.relation, values: rest.to_vec(), equal }))
    }

    /// Returns whether two patterns agree in each column that both of them fix.
    pub fn overlaps(&self, other: &Pattern) -> bool {
        self.values
            .iter()
            .zip(&other.values)
            .all(|(own, its)| own.is_none() || its.is_none() || own == its)
    }

    /// Returns whether the pattern matches a fact.
    pub fn matches(&self, fact: &Fact) -> bool {
        self.relation == fact.relation
            && self.values.len() == fact.values.len()
            && self
                .values
                .iter()
                .zip(&fact.values)
                .all(|(wanted, value)| wanted.is_none_or(|wanted| wanted == *value))
            && self.equal.iter().all(|&(a, b)| fact.values[a] == fact.values[b])
    }
}

/// A derivation of a fact by one rule.
#[derive(Debug, Clone)]
pub struct Firing {
    /// The derived fact.
    pub head: Fact,
    /// The node at which the fact holds, or to which it is sent.
    pub addressee: Addressee,
    /// The facts that match the positive atoms. For an aggregate, these are the facts of all
    /// members of the group.
    pub holding: BTreeSet<Fact>,
    /// The facts that must not hold, according to the negated atoms.
    pub absent: BTreeSet<Pattern>,
}

/// Returns everything that a rule derives at the location `at`, which is `None` if atoms have their
/// location as first argument. Positive atoms match facts in `known`, and negated atoms are checked
/// against `facts`.
///
/// Bindings that fail with a runtime error derive nothing, because a run with such an error has no
/// outcome.
pub fn firings(
    rule: &Rule,
    at: Option<Value>,
    known: &BTreeSet<Fact>,
    facts: &BTreeSet<Fact>,
) -> Vec<Firing> {
    type Group = (Members, BTreeSet<Fact>, BTreeSet<Pattern>);
    let mut groups: BTreeMap<(Addressee, Vec<Value>), Group> = BTreeMap::new();
    let mut plain = Vec::new();
    let Some(start) = start(rule, at) else { return plain };
    for (binding, holding) in satisfied(rule, facts, prefixes(rule, known, start).0) {
        let Ok(group) = key(rule, &binding) else { continue };
        let absent = rule.negative.iter().filter_map(|atom| of_negated(atom, &binding));
        if rule.head.is_aggregated() {
            let (members, all, none) = groups.entry(group).or_default();
            add_member(rule, &binding, members);
            all.extend(holding);
            none.extend(absent);
        } else {
            let absent = absent.collect();
            let (addressee, values) = group;
            let head = Fact { relation: rule.head.relation, values: values.into() };
            plain.push(Firing { head, addressee, holding: holding.into_iter().collect(), absent });
        }
    }
    let rows =
        groups.into_iter().filter_map(|((addressee, columns), (members, holding, absent))| {
            let values = row(rule, &columns, &members).ok()?;
            Some(Firing {
                head: Fact { relation: rule.head.relation, values: values.into() },
                addressee,
                holding,
                absent,
            })
        });
    plain.extend(rows);
    plain
}

/// One way to satisfy the body of a rule.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Body {
    /// The facts that match the positive atoms, in the order of the atoms.
    pub positive: Vec<Fact>,
    /// The facts that must not hold, for each negated atom in order.
    pub denied: Vec<Pattern>,
}

/// Returns all ways to satisfy the body of a rule at the location `at`. The parameters are those of
/// [`firings`], but each member of an aggregate's group has an entry of its own.
pub fn bodies(
    rule: &Rule,
    at: Option<Value>,
    known: &BTreeSet<Fact>,
    facts: &BTreeSet<Fact>,
) -> Vec<Body> {
    let Some(start) = start(rule, at) else { return Vec::new() };
    let complete = satisfied(rule, facts, prefixes(rule, known, start).0).into_iter();
    complete.filter_map(|(binding, positive)| body(rule, &binding, positive)).collect()
}

/// Completes bindings of the positive atoms: returns those with which all conditions and negated
/// atoms hold.
fn satisfied(
    rule: &Rule,
    facts: &BTreeSet<Fact>,
    prefixes: Vec<(Binding, Vec<Fact>)>,
) -> Vec<(Binding, Vec<Fact>)> {
    let complete = |(binding, positive): (Binding, Vec<Fact>)| {
        let mut bindings = satisfying(rule, vec![binding], &mut |_| {});
        bindings.retain(|binding| is_forbidden(rule, facts, binding) == Ok(false));
        bindings.into_iter().map(move |binding| (binding, positive.clone()))
    };
    prefixes.into_iter().flat_map(complete).collect()
}

/// Returns the ways to satisfy the positive atoms and conditions of a rule such that only its
/// negated atoms prevent a fact that matches `wanted`. `wanted` has no location. For rules with
/// aggregates, the result is empty.
pub fn denied_bodies(
    rule: &Rule,
    at: Option<Value>,
    wanted: &Pattern,
    facts: &BTreeSet<Fact>,
) -> Vec<Body> {
    let Some(start) = start(rule, at).filter(|_| !rule.head.is_aggregated()) else {
        return Vec::new();
    };
    // Without any facts, all negated atoms hold. So this checks only the conditions.
    let complete = satisfied(rule, &BTreeSet::new(), prefixes(rule, facts, start).0).into_iter();
    complete
        .filter_map(|(binding, positive)| {
            if is_forbidden(rule, facts, &binding) != Ok(true) {
                return None;
            }
            let head =
                Fact { relation: rule.head.relation, values: key(rule, &binding).ok()?.1.into() };
            if wanted.matches(&head) { body(rule, &binding, positive) } else { None }
        })
        .collect()
}

fn body(rule: &Rule, binding: &Binding, positive: Vec<Fact>) -> Option<Body> {
    let denied =
        rule.negative.iter().map(|atom| of_negated(atom, binding)).collect::<Option<_>>()?;
    Some(Body { positive, denied })
}

/// Returns the initial binding of a rule at a location, or `None` if the rule does not fire there.
fn start(rule: &Rule, at: Option<Value>) -> Option<Binding> {
    let mut start = vec![None; rule.variables.len()];
    let fires =
        rule.location.zip(at).is_none_or(|(location, at)| matches_term(location, at, &mut start));
    fires.then_some(start)
}

/// The reason why a rule does not derive a fact.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Failure {
    /// A positive atom needs a fact that matches this pattern, but there is none.
    Missing(Pattern),
    /// A negated atom forbids this fact, but it holds.
    Present(Fact),
    /// The condition at this position does not hold.
    Condition(Span),
    /// The rule derives this fact instead, or derives the fact for another node.
    Other(Fact),
}

/// The locations of a body and its head. Both are `None` if atoms have their location as first
/// argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Site {
    /// The location of the body.
    pub at: Option<Value>,
    /// The location at which the head should hold. It need not be a node.
    pub to: Option<Value>,
}

/// Explains why a rule does not derive a fact that matches `wanted`. For each way that comes
/// closest, it returns the literal that fails, and at most `most` of them. The result is empty if
/// the head of the rule can never match.
pub fn failures(
    rule: &Rule,
    site: Site,
    wanted: &Pattern,
    facts: &BTreeSet<Fact>,
    most: usize,
) -> Vec<Failure> {
    let Some(mut start) = start(rule, site.at) else { return Vec::new() };
    if let Some(to) = site.to {
        let goes = match &rule.head.destination {
            Destination::Here => site.at == Some(to),
            Destination::At(expr) => unifies(rule, expr, to, &mut start),
            Destination::Everywhere => true,
        };
        if !goes {
            return Vec::new();
        }
    }
    for (term, &value) in rule.head.terms.iter().zip(&wanted.values) {
        let (HeadTerm::Expr(expr), Some(value)) = (term, value) else { continue };
        if !unifies(rule, expr, value, &mut start) {
            return Vec::new();
        }
    }
    let (complete, short) = prefixes(rule, facts, start);
    let mut found: BTreeSet<Failure> = BTreeSet::new();
    if complete.is_empty() {
        found.extend(short.into_iter().map(Failure::Missing));
    }
    for (mut binding, _) in complete {
        if let Some(failure) = failure(rule, site, wanted, facts, &mut binding) {
            found.insert(failure);
        }
    }
    found.into_iter().take(most).collect()
}

/// Whether an expression of the head can have a value. If it is a variable that the atoms of the
/// body bind, this binds it.
fn unifies(rule: &Rule, expr: &Expr, value: Value, start: &mut Binding) -> bool {
    match expr {
        Expr::Constant(constant) => *constant == value,
        // Variables that a condition binds are compared later.
        Expr::Variable(variable) if !bound_late(rule, *variable) => {
            *start[variable.0 as usize].get_or_insert(value) == value
        }
        _ => true,
    }
}

fn bound_late(rule: &Rule, variable: VariableId) -> bool {
    rule.conditions
        .iter()
        .any(|condition| matches!(condition, Condition::Bind { variable: v, .. } if *v == variable))
}

/// Matches all positive atoms with facts, and returns the bindings with these facts. If there are
/// none, returns instead what is missing: the patterns of the first atom that no partial binding
/// can match.
fn prefixes(
    rule: &Rule,
    facts: &BTreeSet<Fact>,
    start: Binding,
) -> (Vec<(Binding, Vec<Fact>)>, BTreeSet<Pattern>) {
    let mut bindings = vec![(start, Vec::new())];
    for atom in &rule.positive {
        let mut longer = Vec::new();
        for (binding, holding) in &bindings {
            for fact in of_relation(facts, atom.relation) {
                if let Some(extended) = match_atom(atom, fact, binding) {
                    longer.push((extended, [&holding[..], std::slice::from_ref(fact)].concat()));
                }
            }
        }
        if longer.is_empty() {
            let needed = bindings.iter().map(|(binding, _)| {
                let values: Vec<Option<Value>> =
                    atom.terms.iter().map(|term| of_term(term, binding)).collect();
                let open = |at: usize| match atom.terms[at] {
                    Term::Variable(variable) if values[at].is_none() => Some(variable.0),
                    _ => None,
                };
                let equal = equal(values.len(), &open);
                Pattern { relation: atom.relation, values, equal }
            });
            return (Vec::new(), needed.collect());
        }
        bindings = longer;
    }
    (bindings, BTreeSet::new())
}

fn of_term(term: &Term, binding: &Binding) -> Option<Value> {
    match term {
        Term::Constant(value) => Some(*value),
        Term::Variable(variable) => binding[variable.0 as usize],
        Term::Anonymous => None,
    }
}

/// Returns the pattern of facts that a negated atom forbids. Existential variables match any value.
pub(crate) fn of_negated(atom: &NegatedAtom, binding: &Binding) -> Option<Pattern> {
    let values = atom.terms.iter().map(|term| match term {
        NegatedTerm::Expr(expr) => evaluate(expr, binding).map(Some),
        NegatedTerm::Existential(_) => Some(None),
    });
    let open = |at: usize| match atom.terms[at] {
        NegatedTerm::Existential(number) => Some(number),
        NegatedTerm::Expr(_) => None,
    };
    let equal = equal(atom.terms.len(), &open);
    Some(Pattern { relation: atom.relation, values: values.collect::<Option<_>>()?, equal })
}

/// Pairs each column that has a number with the first earlier column that has the same number.
pub(crate) fn equal(columns: usize, open: &dyn Fn(usize) -> Option<u32>) -> Vec<(usize, usize)> {
    let first =
        |at: usize| (0..at).find(|&before| open(before).is_some() && open(before) == open(at));
    (0..columns).filter_map(|at| first(at).map(|before| (before, at))).collect()
}

fn evaluate(expr: &Expr, binding: &Binding) -> Option<Value> {
    scalar::evaluate(expr, &|variable| binding[variable.0 as usize].unwrap_or(Value::Int(0))).ok()
}

/// Returns the reason why a binding of the positive atoms does not derive the wanted fact.
fn failure(
    rule: &Rule,
    site: Site,
    wanted: &Pattern,
    facts: &BTreeSet<Fact>,
    binding: &mut Binding,
) -> Option<Failure> {
    for condition in &rule.conditions {
        let (met, span) = match condition {
            Condition::Compare { comparator, left, right, checked, span } => {
                let sides = evaluate(left, binding).zip(evaluate(right, binding));
                (
                    sides.is_some_and(|(l, r)| {
                        scalar::compare(*comparator, l, r, *checked) == Ok(true)
                    }),
                    *span,
                )
            }
            Condition::Bind { variable, value, span } => {
                binding[variable.0 as usize] = evaluate(value, binding);
                (binding[variable.0 as usize].is_some(), *span)
            }
            Condition::Member { pattern, value, each, span } => {
                // The first match stands for all.
                let all =
                    evaluate(value, binding).and_then(|all| scalar::candidates(all, *each).ok());
                let found = all.into_iter().flatten().find_map(|candidate| {
                    let mut bound = Vec::new();
                    let of = |variable: VariableId| {
                        binding[variable.0 as usize].unwrap_or(Value::Int(0))
                    };
                    (scalar::matches(pattern, candidate, &of, &mut bound) == Ok(true))
                        .then_some(bound)
                });
                let met = found.is_some();
                let bound = found.into_iter().flatten();
                bound.for_each(|(variable, value)| binding[variable.0 as usize] = Some(value));
                (met, *span)
            }
        };
        if !met {
            return Some(Failure::Condition(span));
        }
    }
    for atom in &rule.negative {
        let denied = of_negated(atom, binding)?;
        if let Some(present) = of_relation(facts, atom.relation).find(|fact| denied.matches(fact)) {
            return Some(Failure::Present(present.clone()));
        }
    }
    if rule.head.is_aggregated() {
        let same = |head: &Fact| {
            let plain = rule.head.terms.iter().zip(&head.values).zip(&wanted.values);
            plain.into_iter().all(|((term, value), wanted)| {
                matches!(term, HeadTerm::Aggregate(_))
                    || wanted.is_none_or(|wanted| wanted == *value)
            })
        };
        let other = firings(rule, site.at, facts, facts).into_iter().map(|firing| firing.head);
        return other
            .into_iter()
            .find(|head| same(head) && !wanted.matches(head))
            .map(Failure::Other);
    }
    let (addressee, values) = key(rule, binding).ok()?;
    let head = Fact { relation: rule.head.relation, values: values.into() };
    let elsewhere = matches!((addressee, site.to), (Addressee::At(place), Some(to)) if place != to);
    (elsewhere || !wanted.matches(&head)).then_some(Failure::Other(head))
}
