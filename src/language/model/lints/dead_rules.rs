//! Finds the rules that cannot fire, as far as the text alone shows it. After a positive verdict,
//! `check` searches for the others, and gives the same warning.
//!
//! This is an abstract interpretation (Cousot and Cousot, POPL 1977). For each column of a
//! relation, including its location, we collect a superset of the values that it has in any run.
//! Negation, time and most conditions are ignored, and an input can have any facts. So if an atom
//! fits none of these values, it has no match in any run, whatever the inputs are.

use crate::plain::Plain;
use crate::tree::{FactRule, ItemKind};
use dedalus::aggregate::AggregateFunction;
use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Atom, Comparator, Condition, Destination, Expr, HeadTerm, Program, RelationId, RelationOrigin,
    Rule, RuleKind, Term, Value, scalar,
};
use dedalus::program::{Property, PropertyKind};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;
use syntax::unknowns::is_stand_in;

/// A column with more values than this can have any.
const MAX_VALUES: usize = 32;

/// The maximum number of warnings, and of values in a help text.
const MAX_LISTED: usize = 8;

pub(crate) fn check(program: &Program, plain: &Plain, diagnostics: &mut Vec<Diagnostic>) {
    // The size of a role would look like a constant, although `prove` varies it.
    if program.first_frozen_size().is_some() {
        return;
    }
    let possible = PossibleFacts::new(program, Some(plain), Firing::IfPossible);
    let written = program.all_rules().filter(|rule| should_fire(program, rule));
    let dead =
        Vec::from_iter(written.filter(|rule| {
            possible.obstacle(rule).is_some_and(|it| !is_intended(program, rule, &it))
        }));
    if dead.is_empty() {
        return;
    }

    // A rule that could fire if all others did is only an effect. If all are effects, they wait for
    // each other.
    let optimistic = PossibleFacts::new(program, Some(plain), Firing::Always);
    let mut warnings = Vec::from_iter(dead.iter().filter_map(|rule| optimistic.warning(rule)));

    // Another warning in the same rule has probably named the cause.
    let is_explained = |rule: &&&Rule| {
        let mut labels = diagnostics.iter().filter_map(|it| it.primary.as_ref());
        labels.any(|label| label.span.starts_within(rule.span))
    };
    let explained = Vec::from_iter(dead.iter().filter(is_explained).map(|rule| rule.span));
    if warnings.is_empty() && explained.is_empty() {
        warnings.extend(possible.warning(dead[0]));
    }
    warnings.retain(|(span, _)| !explained.contains(span));
    let once_each = warnings.into_iter().unique_by(|&(span, _)| span);
    diagnostics.extend(once_each.map(|(_, warning)| warning).take(MAX_LISTED));
}

/// Returns whether the author has written a rule, and not as a claim that its body is false.
fn should_fire(program: &Program, rule: &Rule) -> bool {
    let origin = program.relation(rule.head.relation).origin;
    let is_claim = origin == RelationOrigin::Premise || origin.checks_declaration();
    rule.has_written_body() && !is_claim && !rule.origin.is_ready_made
}

/// Returns whether a rule only says that a value must not occur, as `never bad() :- level(0);`
/// does.
fn is_intended(program: &Program, rule: &Rule, obstacle: &Obstacle<'_>) -> bool {
    let forbids_head = |property: &Property| {
        property.relation == rule.head.relation
            && matches!(property.kind, PropertyKind::Never | PropertyKind::FinallyNever)
    };
    matches!(obstacle, Obstacle::Mismatch { .. })
        && rule.positive.len() == 1
        && program.properties.iter().any(forbids_head)
}

/// The values that a column or a variable can have.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Values {
    Listed(BTreeSet<Value>),
    /// The results of `count`, which start at 1, because an empty group has no row.
    Counts,
    Any,
}

impl Values {
    const NONE: Values = Values::Listed(BTreeSet::new());

    fn one(value: Value) -> Values {
        Values::Listed(BTreeSet::from([value]))
    }

    /// Returns what a constant in a fact or a head can be. A stand-in for an unknown is any value.
    fn of_constant(value: Value, program: &Program) -> Values {
        let is_unknown = value.symbol().is_some_and(|it| is_stand_in(program.symbols.name(it)));
        if is_unknown || value.compound().is_some() { Values::Any } else { Values::one(value) }
    }

    fn contains(&self, value: Value) -> bool {
        match self {
            Values::Listed(values) => values.contains(&value),
            Values::Counts => value.integer().is_some_and(|count| count > 0),
            Values::Any => true,
        }
    }

    fn meet(&self, other: &Values) -> Values {
        match (self, other) {
            (Values::Listed(values), filter) | (filter, Values::Listed(values)) => {
                Values::Listed(values.iter().copied().filter(|&it| filter.contains(it)).collect())
            }
            (Values::Any, Values::Any) => Values::Any,
            _ => Values::Counts,
        }
    }

    fn join(&self, other: &Values) -> Values {
        match (self, other) {
            (Values::Listed(left), Values::Listed(right)) => {
                let union = left | right;
                if union.len() > MAX_VALUES { Values::Any } else { Values::Listed(union) }
            }
            (left, right) if left == right || *right == Values::NONE => left.clone(),
            (left, right) if *left == Values::NONE => right.clone(),
            _ => Values::Any,
        }
    }
}

/// Which rules add their heads to the possible facts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Firing {
    IfPossible,
    Always,
}

/// Why a body cannot be true.
enum Obstacle<'r> {
    /// The relation of the atom has no facts.
    Empty(&'r Atom),
    /// The rule offers an input, which needs a step in which nothing arrives (semantics §2).
    NeedsArrival(&'r Atom),
    /// An atom is read at one of the `wanted` nodes, but has facts only at those that are `found`.
    WrongNode { atom: &'r Atom, wanted: Values, found: Values },
    /// A literal needs one of the `wanted` values, but can only get those that are `found`.
    Mismatch { literal: Span, wanted: Values, found: Values },
}

/// A superset of the facts that a program has in any run of any instance.
#[derive(Debug)]
pub struct PossibleFacts<'p> {
    program: &'p Program,
    /// For each relation that can have a fact, the values of its location and of its columns.
    columns: Vec<Option<Vec<Values>>>,
    /// The relations that have facts only in a step in which something arrives.
    arrivals: BTreeSet<RelationId>,
}

impl<'p> PossibleFacts<'p> {
    /// Analyzes a program in which no fact of a derived relation is unknown. The size of a role
    /// counts as a constant.
    pub fn of(program: &'p Program) -> Self {
        Self::new(program, None, Firing::IfPossible)
    }

    /// Returns `false` only if the body of a rule is never true.
    pub fn may_fire(&self, rule: &Rule) -> bool {
        self.obstacle(rule).is_none()
    }

    /// Computes the least fixpoint. `plain` adds the unknown facts.
    fn new(program: &'p Program, plain: Option<&Plain>, firing: Firing) -> Self {
        let columns = vec![None; program.relations.len()];
        let mut possible = PossibleFacts { program, columns, arrivals: arrivals(program) };
        possible.add_given_facts(plain);

        program.apply_until_fixpoint(program.all_rules(), |rule| {
            let variables = match possible.match_body(rule) {
                Ok(variables) => variables,
                // A rule that only keeps facts adds no values.
                Err(_) if firing == Firing::Always && !rule.is_exact_persistence() => unbound(rule),
                Err(_) => return false,
            };
            possible.add(rule.head.relation, possible.head_values(rule, &variables))
        });
        possible
    }

    fn add_given_facts(&mut self, plain: Option<&Plain>) {
        let program = self.program;
        let values = |&value: &Value| Values::of_constant(value, program);
        for given in &program.premises.facts {
            let location = given.node.as_ref().map_or(Values::Any, values);
            let columns = given.fact.values.iter().map(values);
            self.add(given.fact.relation, [location].into_iter().chain(columns).collect());
        }

        // Of a fact with a body, only the constants in its head are the same in other instances.
        for rule in &program.premises.initial {
            self.add(rule.head.relation, self.head_values(rule, &unbound(rule)));
        }
        for item in plain.iter().flat_map(|plain| &plain.items) {
            if let ItemKind::FactRule(FactRule { maybe: true, head, .. }) = &item.kind {
                self.add(head.relation, Vec::new());
            }
        }

        // Nothing is known about inputs.
        let derived = BTreeSet::from_iter(program.all_rules().map(|rule| rule.head.relation));
        let has_written_facts = |id: RelationId| {
            let entry = plain.and_then(|plain| plain.relations.entries().get(id.index()));
            entry.is_some_and(|entry| entry.given.position().is_some())
        };
        for id in program.relation_ids() {
            let is_given_elsewhere = self.columns[id].is_none() && has_written_facts(id);
            if program.is_edb(id) || !derived.contains(&id) || is_given_elsewhere {
                self.add(id, Vec::new());
            }
        }
    }

    /// Adds the values of the last columns of a relation. The others, and a column that merges, can
    /// have any value. Returns whether that is news.
    fn add(&mut self, id: RelationId, last_columns: Vec<Values>) -> bool {
        let relation = self.program.relation(id);
        let mut row = vec![Values::Any; 1 + relation.arity];
        let merged = usize::from(relation.lattice.is_some());
        for (column, values) in
            row.iter_mut().rev().zip(last_columns.into_iter().rev()).skip(merged)
        {
            *column = values;
        }

        let old = &self.columns[id];
        if let Some(old) = old {
            row = old.iter().zip(&row).map(|(old, new)| old.join(new)).collect();
        }
        let is_news = old.as_ref() != Some(&row);
        self.columns[id] = Some(row);
        is_news
    }

    fn obstacle<'r>(&self, rule: &'r Rule) -> Option<Obstacle<'r>> {
        self.match_body(rule).err()
    }

    /// Returns the values of the variables of a rule, followed by those of its node.
    fn match_body<'r>(&self, rule: &'r Rule) -> Result<Vec<Values>, Obstacle<'r>> {
        let is_offer = self.program.input_rule(rule.head.relation).is_some();
        let mut variables = unbound(rule);
        for atom in &rule.positive {
            if is_offer && self.arrivals.contains(&atom.relation) {
                return Err(Obstacle::NeedsArrival(atom));
            }
            let columns = self.columns[atom.relation].as_ref().ok_or(Obstacle::Empty(atom))?;
            let (holders, columns) = columns.split_first().expect("a location");

            // Only in an observer rule, the location is among the terms.
            let (named, terms) =
                atom.terms.split_at(atom.terms.len().saturating_sub(columns.len()));
            if !self.program.is_observer(atom.relation) {
                let node = named.first().copied().unwrap_or(rule.node_term());
                narrow(&mut variables, node, holders).map_err(|wanted| Obstacle::WrongNode {
                    atom,
                    wanted,
                    found: holders.clone(),
                })?;
            }
            for (&term, found) in terms.iter().rev().zip(columns.iter().rev()) {
                narrow(&mut variables, term, found).map_err(|wanted| Obstacle::Mismatch {
                    literal: atom.span,
                    wanted,
                    found: found.clone(),
                })?;
            }
        }

        for condition in &rule.conditions {
            if let Condition::Compare { comparator, left, right, .. } = condition {
                compare(&mut variables, *comparator, [left, right], condition.span())?;
            }
        }
        Ok(variables)
    }

    fn head_values(&self, rule: &Rule, variables: &[Values]) -> Vec<Values> {
        let of_expr = |expr: &Expr| match *expr {
            Expr::Constant(value) => Values::of_constant(value, self.program),
            Expr::Variable(variable) => variables[variable].clone(),
            _ => Values::Any,
        };
        let location = match &rule.head.destination {
            Destination::Here => values_of(rule.node_term(), variables),
            Destination::At(expr) => of_expr(expr),
            Destination::Everywhere => Values::Any,
        };
        let columns = rule.head.terms.iter().map(|term| match term {
            HeadTerm::Expr(expr) => of_expr(expr),
            HeadTerm::Aggregate(it) if it.function == AggregateFunction::Count => Values::Counts,
            _ => Values::Any,
        });
        [location].into_iter().chain(columns).collect()
    }

    /// Returns the position of a rule that cannot fire, and the warning about it.
    fn warning(&self, rule: &Rule) -> Option<(Span, Diagnostic)> {
        let program = self.program;
        let head = program.source_name(rule.head.relation);
        let warning = |span, reason: &str, label| {
            let message = format!("the rule for `{head}` never fires, because {reason}");
            Diagnostic::at(codes::VACUOUS_PROPERTY, span, message, label)
        };

        let warning = match self.obstacle(rule)? {
            Obstacle::Empty(atom) => {
                let reason = format!(
                    "nothing derives a first fact of `{}`",
                    program.source_name(atom.relation)
                );
                warning(atom.span, &reason, "always empty")
                    .help("add a fact or a rule as a base case")
                    .help("over an empty group, `count` and `sum` have no row")
            }
            Obstacle::NeedsArrival(atom) => {
                let reason = format!(
                    "`{}` holds only when something arrives",
                    program.source_name(atom.relation)
                );
                warning(atom.span, &reason, "false in a step that receives nothing")
                    .help("store what arrives with `@next`, and read the stored fact here")
            }
            Obstacle::WrongNode { atom, wanted, found } => {
                let read = program.source_name(atom.relation);
                let reason = format!(
                    "it reads `{read}` at {}, and only {} can have it",
                    self.show(&wanted),
                    self.show(&found)
                );
                warning(atom.span, &reason, "never true at this node")
            }
            Obstacle::Mismatch { literal, wanted, found } => {
                let reason = format!(
                    "it needs {} where there is only {}",
                    self.show(&wanted),
                    self.show(&found)
                );
                let mut warning = warning(literal, &reason, "never true");
                warning.help.extend(self.likely_fix(&wanted, &found));
                warning
            }
        };
        Some((rule.span, warning.help("if this is intended, add `// allow: W0707`")))
    }

    fn show(&self, values: &Values) -> String {
        let Values::Listed(values) = values else { return "a count".to_string() };
        let listed =
            values.iter().take(MAX_LISTED).map(|&it| format!("`{}`", self.program.show_value(it)));
        listed.chain((values.len() > MAX_LISTED).then(|| "…".to_string())).join(" or ")
    }

    fn likely_fix(&self, wanted: &Values, found: &Values) -> Option<String> {
        let (Values::Listed(wanted), Values::Listed(found)) = (wanted, found) else {
            return Some("an empty group has no row, so test for it with `notin`".to_string());
        };
        let name = |value: &Value| Some(self.program.symbols.name(value.symbol()?));
        let near =
            nearest(name(wanted.iter().exactly_one().ok()?)?, found.iter().filter_map(name))?;
        Some(format!("did you mean `{near}`?"))
    }
}

/// Returns the event relations that no node has in a step in which nothing arrives.
fn arrivals(program: &Program) -> BTreeSet<RelationId> {
    let mut events = program.environment.events.clone();
    events.retain(|&event| !program.is_edb(event));
    for (given, _) in program.given_in_any_instance() {
        events.remove(&given);
    }

    while !program.environment.inputs.is_empty() {
        let old_size = events.len();
        for rule in program.rules_of_kind(RuleKind::Deductive) {
            if rule.positive.iter().all(|atom| !events.contains(&atom.relation)) {
                events.remove(&rule.head.relation);
            }
        }
        if events.len() == old_size {
            break;
        }
    }
    events
}

fn unbound(rule: &Rule) -> Vec<Values> {
    vec![Values::Any; rule.variables.len() + 1]
}

fn as_term(expr: &Expr) -> Option<Term> {
    match *expr {
        Expr::Constant(value) if value.compound().is_none() => Some(Term::Constant(value)),
        Expr::Variable(variable) => Some(Term::Variable(variable)),
        _ => None,
    }
}

fn values_of(term: Term, variables: &[Values]) -> Values {
    match term {
        Term::Constant(value) => Values::one(value),
        Term::Variable(variable) => variables[variable].clone(),
        Term::Anonymous => Values::Any,
    }
}

/// Restricts a term to the values that are `found` for it. If none is left, returns those it had.
fn narrow(variables: &mut [Values], term: Term, found: &Values) -> Result<(), Values> {
    let wanted = values_of(term, variables);
    let common = wanted.meet(found);
    if common == Values::NONE {
        return Err(wanted);
    }
    if let Term::Variable(variable) = term {
        variables[variable] = common;
    }
    Ok(())
}

/// Applies the comparison of a variable with a constant, if it is an equation or about a count.
fn compare<'r>(
    variables: &mut [Values],
    comparator: Comparator,
    sides: [&Expr; 2],
    literal: Span,
) -> Result<(), Obstacle<'r>> {
    let (variable, constant, is_left) = match sides.map(as_term) {
        [Some(Term::Variable(variable)), Some(Term::Constant(constant))] => {
            (variable, constant, true)
        }
        [Some(Term::Constant(constant)), Some(Term::Variable(variable))] => {
            (variable, constant, false)
        }
        _ => return Ok(()),
    };
    let found = variables[variable].clone();
    if comparator == Comparator::Eq {
        if !found.contains(constant) {
            return Err(Obstacle::Mismatch { literal, wanted: Values::one(constant), found });
        }
        variables[variable] = Values::one(constant);
        return Ok(());
    }

    let is_false_for = |count: i64| {
        let [left, right] =
            if is_left { [Value::Int(count), constant] } else { [constant, Value::Int(count)] };
        scalar::compare(comparator, left, right, false) == Ok(false)
    };
    if found == Values::Counts && is_false_for(1) && is_false_for(i64::MAX) {
        return Err(Obstacle::Mismatch { literal, wanted: Values::one(Value::Int(0)), found });
    }
    Ok(())
}
