//! Checks that no rule of an instance can fail with a runtime error, for any order of deliveries.
//!
//! This is an abstract interpretation, which finds for each column what kinds of value it can
//! contain ([`Content`]). It starts without any values, and adds those of facts and of rules until
//! nothing changes. This is sound: each value reaches a column through a chain of rules that starts
//! at a fact or a constant.
//!
//! A rule cannot fail under these conditions. All values that it uses in arithmetic and in
//! *checked* comparisons (those that fail on an integer and a symbol) are integers. It divides only
//! by constants other than 0. It reads and merges only values of the declared types. Values beyond
//! 64 bits are a limit of the tool, not a runtime error.
//!
//! [`is_faultless_in_all_instances`] starts with any values in the inputs instead, and also accepts
//! the [`divisors`] that evidently are not 0.

mod divisors;

use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{AggregateBehavior, BinaryOperator};
use dedalus::program::{
    Atom, Condition, Destination, Expr, HeadTerm, Pattern, Program, RelationId, Rule, Term, Value,
    VariableId,
};

/// The kinds of value that a column or an expression can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    /// No value has reached the column so far.
    Nothing,
    /// Integers, all of them at least 0 if `natural`.
    Integers {
        natural: bool,
    },
    /// Sets of integers, or maps to integers.
    Collections {
        natural: bool,
    },
    Anything,
}

use Content::{Anything, Collections, Integers, Nothing};

impl Content {
    /// Returns the least upper bound.
    fn join(self, other: Content) -> Content {
        match (self, other) {
            (Nothing, content) | (content, Nothing) => content,
            (Integers { natural: a }, Integers { natural: b }) => Integers { natural: a && b },
            (Collections { natural: a }, Collections { natural: b }) => {
                Collections { natural: a && b }
            }
            _ => Anything,
        }
    }

    fn is_integer(self) -> bool {
        matches!(self, Nothing | Integers { .. })
    }

    fn is_natural(self) -> bool {
        matches!(self, Nothing | Integers { natural: true } | Collections { natural: true })
    }

    /// The elements of a set, or the values in a map.
    fn elements(self) -> Content {
        if let Collections { natural } = self { Integers { natural } } else { Anything }
    }

    /// A set with such elements, or a map with such values.
    fn collected(self) -> Content {
        match self {
            Nothing => Collections { natural: true },
            Integers { natural } => Collections { natural },
            _ => Anything,
        }
    }

    fn of(value: Value) -> Content {
        if let Some(integer) = value.integer() {
            Integers { natural: integer >= 0 }
        } else if let Some(elements) = value.elements() {
            elements.iter().copied().map(Self::of).fold(Nothing, Content::join).collected()
        } else if let Some(entries) = value.entries() {
            entries.map(|(_, value)| Self::of(value)).fold(Nothing, Content::join).collected()
        } else {
            Anything
        }
    }
}

/// Returns whether no rule fails with a runtime error in any reachable step of this instance. The
/// analysis is conservative, so `false` means "unknown".
pub fn is_faultless(program: &Program) -> bool {
    !fails_outside_expressions(program) && are_faultless(program, program.rules_and_observers())
}

/// Like [`is_faultless`], for every network and every input that has integers wherever rules
/// compute with its values.
pub fn is_faultless_in_all_instances(program: &Program) -> bool {
    !fails_outside_expressions(program)
        && !program.premises.sizes.iter().any(|size| size.can_err)
        && Columns::of_all_instances(program).exclude_errors(program.rules_with_initial())
}

/// Whether a rule may set a timer at another node, or the merge of given facts may fail.
fn fails_outside_expressions(program: &Program) -> bool {
    program.environment.timers.iter().any(|&timer| program.misplacing_rule(timer).is_some())
        || relations_with_fallible_facts(program).next().is_some()
}

/// Iterates, with repetitions, over the relations whose given facts are merged by a join without a
/// proof. Such a merge can fail although no rule is involved.
#[expect(clippy::disallowed_fields, reason = "the analysis is about one instance")]
pub fn relations_with_fallible_facts(program: &Program) -> impl Iterator<Item = RelationId> {
    let relations = program.facts.iter().map(|given| given.fact.relation);
    relations.filter(|&relation| {
        program.relation(relation).lattice.as_ref().is_some_and(|lattice| !lattice.is_proved())
    })
}

/// Like [`is_faultless`], but only for the expressions in some rules of the program.
pub fn are_faultless<'r>(program: &Program, asked: impl IntoIterator<Item = &'r Rule>) -> bool {
    let suspects: Vec<&Rule> = asked.into_iter().filter(|rule| rule.can_err).collect();
    suspects.is_empty() || Columns::from_facts(program).exclude_errors(suspects)
}

/// Whether a join can have another kind of value than its operands, as in the finite lattice
/// `1 < top, 2 < top`, where the join of two integers is a symbol.
fn creates_values(lattice: &Lattice) -> bool {
    match lattice {
        Lattice::Max | Lattice::Min | Lattice::Bool(_) | Lattice::Set => false,
        Lattice::Map(values) => creates_values(values),
        Lattice::Dom(_) | Lattice::Finite(_) | Lattice::Record(_) | Lattice::UserDefined(_) => true,
    }
}

/// The abstract state: what each column of each relation can contain.
struct Columns<'p> {
    program: &'p Program,
    contents: Vec<Vec<Content>>,
    /// For each relation, whether its last column has nothing but sets, although it does not merge.
    /// That is so for the view that holds the value of a comprehension.
    ends_in_set: Vec<bool>,
    /// Whether the contents cover every instance, so that the bodies of facts count as rules.
    covers_all_instances: bool,
}

impl<'p> Columns<'p> {
    #[expect(clippy::disallowed_fields, reason = "the answer is about this instance")]
    fn from_facts(program: &'p Program) -> Self {
        let mut contents = Vec::new();
        for relation in &program.relations {
            // The built-in `node/1` holds the names of the nodes, which are not among the facts.
            let initial = if relation.builtin { Anything } else { Nothing };
            let mut columns = vec![initial; relation.arity];
            if relation.lattice.as_ref().is_some_and(creates_values)
                && let Some(merged) = columns.last_mut()
            {
                *merged = Anything;
            }
            contents.push(columns);
        }

        for initial in &program.facts {
            for (column, &value) in initial.fact.values.iter().enumerate() {
                let content = &mut contents[initial.fact.relation][column];
                *content = content.join(Content::of(value));
            }
        }
        let ends_in_set = vec![false; contents.len()];
        let mut columns = Columns { program, contents, ends_in_set, covers_all_instances: false };
        columns.ends_in_set = columns.views_of_sets();
        columns
    }

    fn of_all_instances(program: &'p Program) -> Self {
        let mut columns = Columns { covers_all_instances: true, ..Columns::from_facts(program) };
        for id in program.relation_ids() {
            if program.is_free_input(id) {
                for (content, &is_integer) in
                    columns.contents[id].iter_mut().zip(&program.integers[id])
                {
                    let given = if is_integer { Integers { natural: false } } else { Anything };
                    *content = content.join(given);
                }
            }
        }

        // These need not yield any fact in the program's own instance.
        for given in &program.premises.facts {
            let contents = &mut columns.contents[given.fact.relation];
            for (content, &value) in contents.iter_mut().zip(&given.fact.values) {
                *content = content.join(Content::of(value));
            }
        }
        for (relation, _) in program.given_in_any_instance() {
            columns.ends_in_set[relation] = false;
        }
        columns
    }

    /// Computes the fixpoint, and returns whether none of the rules can fail with it.
    fn exclude_errors<'r>(mut self, rules: impl IntoIterator<Item = &'r Rule>) -> bool {
        let suspects: Vec<&Rule> = rules.into_iter().filter(|rule| rule.can_err).collect();
        if suspects.is_empty() {
            return true;
        }

        let program = self.program;
        let initial = if self.covers_all_instances { &program.premises.initial[..] } else { &[] };
        let all_rules = program.rules_and_observers().chain(initial);
        program.apply_until_fixpoint(all_rules, |rule| self.apply(rule));
        suspects.iter().all(|rule| self.cannot_err(rule))
    }

    /// Returns for each relation whether only rules give it facts, all of which end in a set.
    #[expect(clippy::disallowed_fields, reason = "the answer is about this instance")]
    fn views_of_sets(&self) -> Vec<bool> {
        let program = self.program;
        let mut ends_in_set = vec![false; program.relations.len()];
        for rule in program.rules_and_observers() {
            let head = rule.head.relation;
            ends_in_set[head] = !program.merges(head);
        }

        for rule in program.rules_and_observers() {
            let last = rule.head.terms.last();
            let is_set = matches!(last, Some(HeadTerm::Expr(expr)) if self.is_set(rule, expr));
            ends_in_set[rule.head.relation] &= is_set;
        }
        for given in &program.facts {
            ends_in_set[given.fact.relation] = false;
        }
        ends_in_set
    }

    /// Adds what a rule can derive to the columns of its head. Returns whether any has changed.
    fn apply(&mut self, rule: &Rule) -> bool {
        let head = rule.head.relation;
        let mut has_changed = false;
        // In an observer rule, the location comes before the columns.
        let first_column = rule.head.terms.len() - self.program.relation(head).arity;
        for (column, term) in rule.head.terms[first_column..].iter().enumerate() {
            let old = self.contents[head][column];
            let new = old.join(self.of_term(rule, term));
            if new != old {
                self.contents[head][column] = new;
                has_changed = true;
            }
        }
        has_changed
    }

    fn of_term(&self, rule: &Rule, term: &HeadTerm) -> Content {
        match term {
            HeadTerm::Expr(expr) => self.of_expr(rule, expr),
            HeadTerm::Aggregate(aggregate) => match aggregate.function.behavior() {
                AggregateBehavior::Count => Integers { natural: true },
                AggregateBehavior::Arithmetic => {
                    Integers { natural: self.of_variable(rule, aggregate.variable).is_natural() }
                }
                AggregateBehavior::Best(_) => self.of_variable(rule, aggregate.variable),
            },
        }
    }

    /// Returns what an expression can be whenever its evaluation succeeds.
    fn of_expr(&self, rule: &Rule, expr: &Expr) -> Content {
        let join_of = |parts: &[Expr]| {
            parts.iter().map(|part| self.of_expr(rule, part)).fold(Nothing, Content::join)
        };
        match expr {
            Expr::Constant(value) => Content::of(*value),
            Expr::Variable(variable) => self.of_variable(rule, *variable),
            Expr::Negate(_) | Expr::Binary(BinaryOperator::Subtract, ..) => {
                Integers { natural: false }
            }
            Expr::Binary(_, left, right) => Integers {
                natural: self.of_expr(rule, left).is_natural()
                    && self.of_expr(rule, right).is_natural(),
            },
            Expr::Apply(function, parts) => match function {
                Function::Size | Function::Sum | Function::Above(_) | Function::Contains => {
                    Integers { natural: true }
                }
                Function::Join(lattice) if creates_values(lattice) => Anything,
                Function::Min | Function::Max | Function::Join(_) | Function::Union => {
                    join_of(parts)
                }
                Function::Intersection | Function::Difference => self.of_expr(rule, &parts[0]),
                Function::Range => {
                    Collections { natural: self.of_expr(rule, &parts[0]).is_natural() }
                }
                Function::Set => join_of(parts).collected(),
                Function::Map => {
                    // Keys and values alternate.
                    let values =
                        parts.iter().skip(1).step_by(2).map(|value| self.of_expr(rule, value));
                    values.fold(Nothing, Content::join).collected()
                }
                Function::Tuple
                | Function::Entries
                | Function::ToMap
                | Function::Versions(_)
                | Function::Values
                | Function::Subsets
                | Function::UserDefined(_) => Anything,
            },
        }
    }

    /// Returns what the first atom or condition that binds a variable can give it.
    fn of_variable(&self, rule: &Rule, variable: VariableId) -> Content {
        for atom in &rule.positive {
            let contents = &self.contents[atom.relation];
            // Skip the location, which an atom of an observer rule has before its columns.
            let mut columns = atom.terms[atom.terms.len() - contents.len()..].iter().zip(contents);
            if let Some((_, content)) = columns.find(|(term, _)| **term == Term::Variable(variable))
            {
                return *content;
            }
        }

        // The recursion ends, because an equation can use only variables that are bound before it.
        for condition in &rule.conditions {
            match condition {
                Condition::Bind { variable: bound, value, .. } if *bound == variable => {
                    return self.of_expr(rule, value);
                }
                Condition::Member { pattern: Pattern::Bind(bound), value, each: true, .. }
                    if *bound == variable =>
                {
                    // The keys of a map can be anything.
                    let is_set = self.is_set(rule, value);
                    return if is_set { self.of_expr(rule, value).elements() } else { Anything };
                }
                Condition::Member {
                    pattern: Pattern::Tuple(parts),
                    value: Expr::Apply(Function::Entries, map),
                    ..
                } if matches!(parts.last(), Some(Pattern::Bind(bound)) if *bound == variable) => {
                    return self.of_expr(rule, &map[0]).elements();
                }
                _ => {}
            }
        }
        Anything
    }

    /// Returns the declared type of a variable that an atom binds in a column that merges.
    fn declared_lattice(&self, rule: &Rule, expr: &Expr) -> Option<&Lattice> {
        let Expr::Variable(variable) = expr else { return None };
        rule.positive
            .iter()
            .filter(|atom| atom.terms.last() == Some(&Term::Variable(*variable)))
            .find_map(|atom| self.program.relation(atom.relation).lattice.as_ref())
    }

    /// Whether an expression is a set whenever its evaluation succeeds.
    fn is_set(&self, rule: &Rule, expr: &Expr) -> bool {
        match expr {
            Expr::Constant(value) => value.elements().is_some(),
            Expr::Apply(function, _) => function.gives_set(),
            Expr::Variable(variable) => {
                let is_last = |atom: &&Atom| atom.terms.last() == Some(&Term::Variable(*variable));
                rule.positive.iter().filter(is_last).any(|atom| self.ends_in_set[atom.relation])
                    || self.declared_lattice(rule, expr) == Some(&Lattice::Set)
            }
            _ => false,
        }
    }

    /// Whether `in` accepts an expression.
    fn has_members(&self, rule: &Rule, expr: &Expr) -> bool {
        self.is_set(rule, expr)
            || matches!(self.declared_lattice(rule, expr), Some(Lattice::Map(_)))
    }

    /// Whether the value of an expression certainly belongs to a lattice.
    fn fits(&self, rule: &Rule, expr: &Expr, lattice: &Lattice) -> bool {
        match (expr, lattice) {
            (_, Lattice::Max | Lattice::Min) => true,
            // The declared join may not be defined for all values.
            _ if !lattice.is_proved() => false,
            (Expr::Apply(Function::Tuple, parts), Lattice::Record(fields)) => {
                parts.len() == fields.len()
                    && parts.iter().zip(fields).all(|(part, field)| self.fits(rule, part, field))
            }
            (Expr::Constant(value), _) => lattice.normalize(*value).is_ok(),
            (Expr::Apply(function, _), Lattice::Set) if function.gives_set() => true,
            (Expr::Apply(Function::Map, entry), Lattice::Map(values)) => {
                entry.len() == 2 && self.fits(rule, &entry[1], values)
            }
            (Expr::Apply(Function::Map, entry), Lattice::Dom(types)) => {
                entry.len() == 2
                    && self.fits(rule, &entry[0], &types.0)
                    && self.fits(rule, &entry[1], &types.1)
            }
            (Expr::Apply(Function::Join(joined), parts), _) => {
                joined == lattice && parts.iter().all(|part| self.fits(rule, part, lattice))
            }
            _ => self.declared_lattice(rule, expr) == Some(lattice),
        }
    }

    fn cannot_err(&self, rule: &Rule) -> bool {
        rule.negated_exprs().all(|expr| self.is_safe(rule, expr))
            && rule.conditions.iter().all(|condition| self.is_condition_safe(rule, condition))
            && self.is_head_safe(rule)
    }

    fn is_condition_safe(&self, rule: &Rule, condition: &Condition) -> bool {
        match condition {
            Condition::Compare { left, right, checked, .. } => {
                let are_comparable =
                    !checked || (self.is_integer(rule, left) && self.is_integer(rule, right));
                are_comparable && self.is_safe(rule, left) && self.is_safe(rule, right)
            }
            Condition::Bind { value, .. } => self.is_safe(rule, value),
            Condition::Member { pattern, value, each, .. } => {
                // With `each`, the condition iterates over the value, as in `X in S`. Otherwise, it
                // matches the whole value against the pattern, which needs no collection.
                if *each && !self.has_members(rule, value) {
                    return false;
                }
                self.is_safe(rule, value)
                    && pattern.exprs().into_iter().all(|expr| self.is_safe(rule, expr))
            }
        }
    }

    fn is_head_safe(&self, rule: &Rule) -> bool {
        let are_terms_safe = rule.head.terms.iter().all(|term| match term {
            HeadTerm::Expr(expr) => self.is_safe(rule, expr),
            // Path conditions rely on searches treating a logged operator as one that may fail.
            HeadTerm::Aggregate(aggregate) if aggregate.log.is_some() => false,
            HeadTerm::Aggregate(aggregate) => {
                aggregate.function.behavior() != AggregateBehavior::Arithmetic
                    || self.of_variable(rule, aggregate.variable).is_integer()
            }
        });

        let lattice = &self.program.relation(rule.head.relation).lattice;
        let fits_lattice = match (lattice, rule.head.terms.last()) {
            (Some(lattice), Some(HeadTerm::Expr(expr))) => self.fits(rule, expr, lattice),
            (Some(lattice), _) => matches!(lattice, Lattice::Max | Lattice::Min),
            (None, _) => true,
        };

        let is_destination_safe = match &rule.head.destination {
            Destination::At(expr) => self.is_safe(rule, expr),
            Destination::Here | Destination::Everywhere => true,
        };
        are_terms_safe && fits_lattice && is_destination_safe
    }

    fn is_integer(&self, rule: &Rule, expr: &Expr) -> bool {
        self.of_expr(rule, expr).is_integer()
    }

    /// Whether the evaluation of the expression cannot fail.
    fn is_safe(&self, rule: &Rule, expr: &Expr) -> bool {
        expr.subexpressions().all(|part| match part {
            Expr::Constant(_) | Expr::Variable(_) => true,
            Expr::Negate(operand) => self.is_integer(rule, operand),
            Expr::Binary(operator, left, right) => {
                let divides =
                    matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder);
                let may_divide_by_zero = divides && !self.is_nonzero(rule, right);
                !may_divide_by_zero && self.is_integer(rule, left) && self.is_integer(rule, right)
            }
            Expr::Apply(function, arguments) => self.is_defined_for(rule, function, arguments),
        })
    }

    fn is_nonzero(&self, rule: &Rule, divisor: &Expr) -> bool {
        matches!(*divisor, Expr::Constant(Value::Int(number)) if number != 0)
            || (self.covers_all_instances && divisors::are_nonzero(self.program, rule))
    }

    /// Whether a function accepts all values that its arguments can have.
    fn is_defined_for(&self, rule: &Rule, function: &Function, arguments: &[Expr]) -> bool {
        let lattice = arguments.first().and_then(|first| self.declared_lattice(rule, first));
        let is_collection =
            matches!(lattice, Some(Lattice::Set | Lattice::Map(_) | Lattice::Dom(_)));

        match function {
            Function::Tuple | Function::Set | Function::Min | Function::Max => true,
            // With more than one entry, two keys could be equal.
            Function::Map => arguments.len() <= 2,
            Function::ToMap | Function::UserDefined(_) => false,
            Function::Union | Function::Intersection | Function::Difference | Function::Subsets => {
                arguments.iter().all(|argument| self.is_set(rule, argument))
            }
            Function::Range => arguments.iter().all(|end| self.is_integer(rule, end)),
            Function::Contains => self.has_members(rule, &arguments[0]),
            Function::Versions(_) | Function::Values => matches!(lattice, Some(Lattice::Dom(_))),
            Function::Size => is_collection || self.is_set(rule, &arguments[0]),
            Function::Sum => {
                let content = self.of_expr(rule, &arguments[0]);
                is_collection && matches!(content, Nothing | Collections { natural: true })
            }
            Function::Entries => matches!(lattice, Some(Lattice::Map(_))),
            Function::Above(expected) | Function::Join(expected) => {
                arguments.iter().all(|argument| self.fits(rule, argument, expected))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_faultless_with(rules: &str) -> bool {
        is_faultless(&support::load::program(&format!("nodes a; item(#a, x); {rules}")))
    }

    #[test]
    fn a_comprehension_has_a_size() {
        assert!(is_faultless_with("total(N) :- item(_), N == size({X for item(X)});"));
    }

    #[test]
    fn a_view_has_a_size_only_if_all_its_values_are_sets() {
        let rules = "group({X}) :- item(X); total(N) :- group(G), N == size(G);";
        assert!(is_faultless_with(rules));
        assert!(!is_faultless_with(&format!("{rules} group(X) :- item(X);")));
        assert!(!is_faultless_with(&format!("{rules} group(#a, 7)@1;")));
    }
}
