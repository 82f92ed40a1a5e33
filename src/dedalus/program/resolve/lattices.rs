//! Checks the columns that merge, and how rules use them (lattices §2 and §4).
//!
//! A body can read a value that merges before the value is final. So a rule may use such a value
//! only in ways that stay true while it grows. [`check`] finds all other uses. It also says in
//! which lattice a comparison is meant: for sets and maps, `>=` asks whether one contains the
//! other.

mod bottom;

use crate::diagnostic::{Diagnostic, codes};
use crate::function::{Function, OwnFunction, Role};
use crate::lattice::Lattice;
use crate::program::rule::{Behavior, BinaryOperator, Comparator};
use crate::program::{
    Condition, Destination, Expr, HeadTerm, NegatedTerm, Pattern, Program, Relation, RelationId,
    Rule, Term, Value, VariableId,
};
use crate::source::Span;
use crate::value::Shape;

/// What is known about the values of a variable or an expression.
#[derive(Clone, Default)]
struct Type {
    lattice: Option<Lattice>,
    /// Whether the value may still grow while the rule is evaluated.
    grows: bool,
}

/// A use that may become false while a value grows.
struct NotMonotone;

/// Checks the uses of values that merge in a rule. Also writes comparisons in partial orders as
/// functions. `seen` has the helpers of lemmas ([`crate::program::Premises::seen`]), whose values
/// do not merge but keep their types.
pub fn check(
    rule: &mut Rule,
    relations: &[Relation],
    seen: &[(RelationId, RelationId)],
    diagnostics: &mut Vec<Diagnostic>,
) {
    let original =
        |relation| seen.iter().find(|pair| pair.0 == relation).map_or(relation, |pair| pair.1);
    let concerned = |relation| relations[original(relation).0 as usize].lattice.is_some();
    let plain = !rule.reads().chain([rule.head.relation]).any(concerned);
    if plain
        && !rule.positive.iter().any(|atom| atom.exact)
        && !rule.exprs().flat_map(Expr::parts).any(|expr| matches!(expr, Expr::Apply(..)))
    {
        return;
    }
    let names = rule.variables.clone();
    let mut checker =
        Checker { types: vec![Type::default(); names.len()], names: &names, diagnostics };
    for atom in rule.positive.iter().filter(|atom| original(atom.relation) != atom.relation) {
        if let Some(Term::Variable(value)) = atom.terms.last().filter(|_| concerned(atom.relation))
        {
            checker.types[value.0 as usize]
                .lattice
                .clone_from(&relations[original(atom.relation).0 as usize].lattice);
        }
    }
    checker.atoms(rule, relations);
    checker.rest(rule, relations);
    let guards = checker.guards(rule, relations);
    rule.conditions.extend(guards);
}

/// Checks a clause of a declared join or function. `types` has the types of its parameters, and
/// `result` that of the result.
pub fn check_clause(
    rule: &mut Rule,
    types: &[Option<Lattice>],
    result: Option<&Lattice>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let names = rule.variables.clone();
    let mut checker =
        Checker { types: vec![Type::default(); names.len()], names: &names, diagnostics };
    for (term, lattice) in rule.positive.iter().flat_map(|atom| &atom.terms).zip(types) {
        if let Term::Variable(variable) = term {
            checker.types[variable.0 as usize].lattice = lattice.clone();
        }
    }
    rule.conditions.iter_mut().for_each(|condition| checker.condition(condition));
    if let Some(HeadTerm::Expr(value)) = rule.head.terms.first_mut() {
        checker.resolve_joins(value, rule.head.span);
        if let Some(result) = result {
            checker.merged(value, result, rule.head.span);
        }
    }
}

/// Returns whether a function with only this clause keeps its promise for all values, because it
/// consists of functions that do.
pub fn keeps_promise(clause: &Rule, own: &OwnFunction) -> bool {
    let (Some(role), Some(result)) = (own.role, &own.result) else { return false };
    // `at(M, K)` is a condition that binds the value of the key.
    let value_of = |condition: &Condition| match condition {
        Condition::Member {
            pattern: Pattern::Tuple(parts),
            value: Expr::Apply(Function::Entries, all),
            ..
        } => match (&parts[..], &all[..]) {
            ([Pattern::Equal(Expr::Constant(_)), Pattern::Bind(value)], [Expr::Variable(all)]) => {
                Some((*all, *value))
            }
            _ => None,
        },
        _ => None,
    };
    let Some(read) = clause.conditions.iter().map(value_of).collect::<Option<Vec<_>>>() else {
        return false;
    };
    let is_trusted = |part: &Expr| match part {
        Expr::Apply(Function::Own(other), _) => other.meaning.proved.get().is_some(),
        _ => true,
    };
    let types = own.parameters.iter().flatten().chain([result]);
    if !clause.exprs().flat_map(Expr::parts).all(is_trusted)
        || !types.into_iter().all(Lattice::is_proved)
    {
        return false;
    }
    let mut clause = clause.clone();
    let (names, mut findings) = (clause.variables.clone(), Vec::new());
    let mut checker = Checker {
        types: vec![Type::default(); names.len()],
        names: &names,
        diagnostics: &mut findings,
    };
    let mut growing = Vec::new();
    for (term, lattice) in clause.positive.iter().flat_map(|atom| &atom.terms).zip(&own.parameters)
    {
        if let (Term::Variable(variable), Some(lattice)) = (term, lattice) {
            checker.types[variable.0 as usize] =
                Type { lattice: Some(lattice.clone()), grows: true };
            growing.push((*variable, lattice.clone()));
        }
    }
    clause.conditions.iter_mut().for_each(|condition| checker.condition(condition));
    let Some(HeadTerm::Expr(value)) = clause.head.terms.first_mut() else { return false };
    checker.merged(value, result, clause.head.span);
    // A rule never passes `{}` for a parameter with a total type, but it may for the others, or
    // inside a map.
    let is_stored =
        |variable| growing.iter().any(|(own, lattice)| *own == variable && lattice.is_total());
    let needs_guards =
        checker.ordered_operands(value).into_iter().any(|one| bottom::is_possible(one, &is_stored));
    // In a total order, the join of two values is one of them. So a function that keeps the order
    // keeps joins.
    let keeps_joins = |(variable, lattice): &(VariableId, Lattice)| {
        let uses =
            |variable: VariableId| value.variables().filter(|other| *other == variable).count();
        let entries: Vec<VariableId> =
            read.iter().filter(|(all, _)| all == variable).map(|(_, value)| *value).collect();
        match (&entries[..], lattice) {
            // With two entries of one map, the result can depend on which of them arrive together.
            ([entry], Lattice::Map(values)) => {
                uses(*variable) == 0
                    && (values.is_total()
                        || uses(*entry) <= 1 && value.keeps_joins(*entry, values).is_some())
            }
            ([_, ..], _) => false,
            _ => {
                lattice.is_total()
                    || uses(*variable) <= 1 && value.keeps_joins(*variable, lattice).is_some()
            }
        }
    };
    let is_morphism = growing.iter().all(keeps_joins);
    findings.is_empty() && !needs_guards && (role == Role::Monotone || is_morphism)
}

struct Checker<'a> {
    types: Vec<Type>,
    names: &'a [String],
    diagnostics: &'a mut Vec<Diagnostic>,
}

impl Checker<'_> {
    fn of(&self, variable: VariableId) -> &Type {
        &self.types[variable.0 as usize]
    }

    /// Checks everything but the positive atoms.
    fn rest(&mut self, rule: &mut Rule, relations: &[Relation]) {
        // A condition can give a type to a variable that it binds, so they are read in order.
        let mut conditions = std::mem::take(&mut rule.conditions);
        conditions.iter_mut().for_each(|condition| self.condition(condition));
        for atom in &mut rule.negative {
            let merges = relations[atom.relation.0 as usize].lattice.is_some();
            let last = atom.terms.len();
            if let (true, Some((NegatedTerm::Existential(value), key))) =
                (merges, atom.terms.split_last())
                && key
                    .iter()
                    .any(|term| matches!(term, NegatedTerm::Existential(other) if other == value))
            {
                self.report_constant(atom.span, "a negated atom allows only `_` there");
            }
            for (column, term) in atom.terms.iter_mut().enumerate() {
                let NegatedTerm::Expr(expr) = term else { continue };
                self.resolve_joins(expr, atom.span);
                if merges && column + 1 == last {
                    self.report_constant(atom.span, "a negated atom allows only `_` there");
                }
                self.constant(expr, atom.span, "a negated atom");
            }
        }
        let lattice = relations[rule.head.relation.0 as usize].lattice.clone();
        let last = rule.head.terms.len();
        for (column, term) in rule.head.terms.iter_mut().enumerate() {
            if let HeadTerm::Expr(expr) = term {
                self.resolve_joins(expr, rule.head.span);
            }
            match (term, &lattice) {
                (HeadTerm::Expr(expr), Some(lattice)) if column + 1 == last => {
                    self.merged(expr, lattice, rule.head.span)
                }
                (HeadTerm::Expr(expr), _) => {
                    self.constant(expr, rule.head.span, "a non-lattice column")
                }
                (HeadTerm::Aggregate(aggregate), lattice) => {
                    let is_number = !matches!(aggregate.function.behavior(), Behavior::Best(_));
                    if let Some(lattice) =
                        lattice.as_ref().filter(|_| is_number && column + 1 == last)
                        && !matches!(lattice, Lattice::Max | Lattice::Min)
                    {
                        self.diagnostics.push(other_type(lattice, rule.head.span));
                    }
                    for variable in std::iter::once(&aggregate.variable).chain(&aggregate.keys) {
                        self.constant(&Expr::Variable(*variable), rule.head.span, "an aggregate");
                    }
                }
            }
        }
        if let Destination::At(expr) = &mut rule.head.destination {
            self.resolve_joins(expr, rule.head.span);
            self.constant(expr, rule.head.span, "a location");
        }
        rule.conditions = conditions;
    }

    /// Finds out in which lattice `V | W` joins.
    fn resolve_joins(&mut self, expr: &mut Expr, span: Span) {
        match expr {
            Expr::Constant(_) | Expr::Variable(_) => {}
            Expr::Negate(inner) => self.resolve_joins(inner, span),
            Expr::Binary(_, left, right) => {
                self.resolve_joins(left, span);
                self.resolve_joins(right, span);
            }
            Expr::Apply(function, parts) => {
                parts.iter_mut().for_each(|part| self.resolve_joins(part, span));
                if matches!(function, Function::Merge | Function::Versions(None)) {
                    let of = |part: &Expr| self.infer(part).ok().and_then(|found| found.lattice);
                    match parts.iter().find_map(of).and_then(|lattice| function.for_type(&lattice))
                    {
                        Some(typed) => *function = typed,
                        None => self.diagnostics.push(untyped(function, span)),
                    }
                }
            }
        }
    }

    fn settle_pattern(&mut self, pattern: &mut Pattern, span: Span) {
        match pattern {
            Pattern::Any | Pattern::Bind(_) => {}
            Pattern::Equal(expr) => self.resolve_joins(expr, span),
            Pattern::Tuple(parts) => {
                parts.iter_mut().for_each(|part| self.settle_pattern(part, span))
            }
        }
    }

    fn atoms(&mut self, rule: &Rule, relations: &[Relation]) {
        let mut uses = vec![0; rule.variables.len()];
        for term in rule.positive.iter().flat_map(|atom| &atom.terms).chain(&rule.location) {
            if let Term::Variable(variable) = term {
                uses[variable.0 as usize] += 1;
            }
        }
        for atom in &rule.positive {
            let relation = &relations[atom.relation.0 as usize];
            let Some(lattice) = &relation.lattice else {
                if atom.exact {
                    let message =
                        format!("`exact` reads `{}`, which has no lattice column", relation.name);
                    self.diagnostics.push(
                        Diagnostic::at(codes::MALFORMED_LATTICE, atom.span, message, "has no final value")
                            .help("remove `exact`, or declare how the last column merges: `lattice r(K, V: max);`"),
                    );
                }
                continue;
            };
            match atom.terms.last() {
                Some(Term::Variable(variable)) => {
                    if uses[variable.0 as usize] > 1 && !atom.exact {
                        let name = &self.names[variable.0 as usize];
                        self.report_constant(
                            atom.span,
                            &format!("`{name}` occurs in several columns"),
                        );
                    } else {
                        let known = &mut self.types[variable.0 as usize];
                        known.lattice = Some(lattice.clone());
                        known.grows |= !atom.exact;
                    }
                }
                // `true` is the only value.
                Some(Term::Constant(value)) if *lattice == Lattice::Bool(*value) => {}
                Some(Term::Constant(_)) if !atom.exact => {
                    self.report_constant(atom.span, "a constant")
                }
                _ => {}
            }
        }
    }

    fn condition(&mut self, condition: &mut Condition) {
        match condition {
            Condition::Bind { variable, value, span } => {
                self.resolve_joins(value, *span);
                self.constant(value, *span, "an equation");
                // A value that grows is already reported.
                let found = self.infer(value).unwrap_or_default();
                self.types[variable.0 as usize] = Type { grows: false, ..found };
            }
            Condition::Member { pattern, value, each, span } => {
                self.resolve_joins(value, *span);
                self.settle_pattern(pattern, *span);
                let entries = if let Expr::Apply(Function::Entries, parts) = &*value {
                    parts.first()
                } else {
                    None
                };
                let Ok(found) = self.infer(entries.unwrap_or(value)) else {
                    return self.report(*span, "`in`");
                };
                if !*each {
                    return self.fields(pattern, found, *span);
                }
                if found.grows && !matches!(found.lattice, Some(Lattice::Set | Lattice::Map(_))) {
                    let message = "`in` needs a set or a map, but this value is neither";
                    let finding =
                        Diagnostic::at(codes::OTHER_TYPE, *span, message, "mismatched type");
                    return self.diagnostics.push(finding);
                }
                self.pattern(pattern, *span);
                if let (Some(_), Some(Lattice::Map(values)), Pattern::Tuple(parts)) =
                    (entries, found.lattice, &*pattern)
                    && let Some(Pattern::Bind(value)) = parts.last()
                {
                    self.types[value.0 as usize] =
                        Type { lattice: Some(*values), grows: found.grows };
                }
            }
            Condition::Compare { comparator, left, right, span, .. } => {
                self.resolve_joins(left, *span);
                self.resolve_joins(right, *span);
                let (Ok(a), Ok(b)) = (self.infer(left), self.infer(right)) else {
                    return self.report(*span, "a comparison");
                };
                // The order that matters is the one in which a value grows.
                let [first, second] = if b.grows { [&b, &a] } else { [&a, &b] };
                let Some(lattice) = first.lattice.clone().or(second.lattice.clone()) else {
                    return;
                };
                for (of, constant) in [(&a, &*right), (&b, &*left)] {
                    if let (Some(lattice), Expr::Constant(value)) = (&of.lattice, constant)
                        && lattice.admit(*value).is_err()
                    {
                        self.diagnostics.push(other_type(lattice, *span));
                    }
                }
                let is_left_rising = a.grows != (lattice == Lattice::Min);
                let up = if is_left_rising {
                    [Comparator::Ge, Comparator::Gt]
                } else {
                    [Comparator::Le, Comparator::Lt]
                };
                if a.grows && b.grows {
                    return self.report(*span, "a comparison of two values that grow");
                }
                if (a.grows || b.grows) && !up.contains(comparator) {
                    return self.report(*span, "this comparison");
                }
                if !lattice.is_total() {
                    in_lattice(lattice, comparator, left, right);
                }
            }
        }
    }

    /// Gives the fields of a record their types.
    fn fields(&mut self, pattern: &Pattern, found: Type, span: Span) {
        let types: Vec<Option<Lattice>> = match found.lattice {
            Some(Lattice::Record(fields)) => fields.into_iter().map(Some).collect(),
            Some(Lattice::Own(own)) if !found.grows => own.meaning.fields.clone(),
            _ if found.grows => return self.report(span, "a pattern"),
            _ => Vec::new(),
        };
        self.pattern(pattern, span);
        let Pattern::Tuple(parts) = pattern else { return };
        for (part, lattice) in parts.iter().zip(types) {
            match part {
                Pattern::Bind(variable) => {
                    self.types[variable.0 as usize] = Type { lattice, grows: found.grows }
                }
                Pattern::Any => {}
                _ if found.grows => return self.report_constant(span, "a field of a record"),
                part => self.fields(part, Type { lattice, grows: false }, span),
            }
        }
    }

    fn pattern(&mut self, pattern: &Pattern, span: Span) {
        match pattern {
            Pattern::Any | Pattern::Bind(_) => {}
            Pattern::Equal(expr) => self.constant(expr, span, "a pattern"),
            Pattern::Tuple(parts) => parts.iter().for_each(|part| self.pattern(part, span)),
        }
    }

    /// Checks an expression whose value must not grow.
    fn constant(&mut self, expr: &Expr, span: Span, place: &str) {
        if expr.variables().any(|variable| self.of(variable).grows) {
            self.report(span, place);
        }
    }

    /// Checks the expression of a head in a column that merges.
    fn merged(&mut self, expr: &mut Expr, lattice: &Lattice, span: Span) {
        if let (Expr::Apply(Function::Tuple, parts), Lattice::Record(fields)) =
            (&mut *expr, lattice)
            && parts.len() == fields.len()
        {
            let before = self.diagnostics.len();
            parts.iter_mut().zip(fields).for_each(|(part, field)| self.merged(part, field, span));
            // A tuple is a fact if one of its fields is not empty.
            let found = self.diagnostics.split_off(before);
            let empty =
                found.iter().filter(|finding| finding.code == codes::MERGES_NOTHING).count();
            let is_fact = empty < fields.len();
            let is_kept = |finding: &Diagnostic| !is_fact || finding.code != codes::MERGES_NOTHING;
            return self.diagnostics.extend(found.into_iter().filter(is_kept));
        }
        let Ok(found) = self.infer(expr) else { return self.report(span, "this function") };
        let fits = match (&*expr, lattice) {
            // `{version: V}` has one version.
            (Expr::Apply(Function::Map, parts), Lattice::Dom(types))
                if parts.len() == 2 && found.lattice.is_some() =>
            {
                found.lattice == Some(Lattice::Map(types.1.clone().into()))
            }
            _ if found.lattice.is_some() => {
                found.lattice.as_ref() == Some(lattice) || !found.grows && lattice.is_total()
            }
            (Expr::Constant(value), Lattice::Max | Lattice::Min) => {
                value.compound().is_none_or(|_| value.fields().is_some())
            }
            (Expr::Constant(value), _) => lattice.admit(*value).is_ok(),
            (Expr::Apply(Function::Set, parts), _) => {
                *lattice == Lattice::Set || parts.is_empty() && !lattice.is_total()
            }
            (Expr::Apply(Function::Map, _), _) => {
                matches!(lattice, Lattice::Map(_) | Lattice::Dom(_))
            }
            (Expr::Apply(Function::Tuple, parts), Lattice::Own(own)) => {
                parts.len() == own.meaning.fields.len()
            }
            (Expr::Apply(Function::Own(_), _), _) => true,
            (Expr::Apply(..) | Expr::Negate(_) | Expr::Binary(..), _) => {
                matches!(lattice, Lattice::Max | Lattice::Min)
            }
            (Expr::Variable(_), _) => true,
        };
        if !fits {
            let finding = other_type(lattice, span);
            let is_other =
                matches!(found.lattice, Some(Lattice::Max | Lattice::Min)) && lattice.is_total();
            let help = "this value has a different lattice type: read its final value with `exact`";
            return self.diagnostics.push(if is_other { finding.help(help) } else { finding });
        }
        let is_nothing = match expr {
            Expr::Constant(value) => lattice.admit(*value) == Ok(None),
            Expr::Apply(Function::Set | Function::Map, parts) => parts.is_empty(),
            _ => false,
        };
        if is_nothing {
            self.diagnostics.push(nothing(span));
        }
        merge_entries(expr, lattice);
    }

    fn infer(&self, expr: &Expr) -> Result<Type, NotMonotone> {
        match expr {
            Expr::Constant(_) => Ok(Type::default()),
            Expr::Variable(variable) => Ok(self.of(*variable).clone()),
            Expr::Negate(inner) => constant(self.infer(inner)?),
            Expr::Binary(operator, left, right) => {
                let (a, b) = (self.infer(left)?, self.infer(right)?);
                let positive = |expr: &Expr, least| matches!(expr, Expr::Constant(Value::Int(n)) if *n >= least);
                let keeps = match operator {
                    BinaryOperator::Add => !(a.grows && b.grows) || a.lattice == b.lattice,
                    BinaryOperator::Subtract => !b.grows,
                    BinaryOperator::Multiply => {
                        !a.grows && positive(left, 0) || !b.grows && positive(right, 0)
                    }
                    BinaryOperator::Divide => !b.grows && positive(right, 1),
                    BinaryOperator::Remainder => false,
                };
                let grown = if a.grows { a } else { b };
                match &grown.lattice {
                    _ if !grown.grows => Ok(Type::default()),
                    Some(Lattice::Max | Lattice::Min) if keeps => Ok(grown),
                    _ => Err(NotMonotone),
                }
            }
            Expr::Apply(function, parts) => {
                let mut result = Type::default();
                if let Function::Own(own) = function {
                    result.lattice = own.meaning.result.clone();
                }
                for (number, part) in parts.iter().enumerate() {
                    let part = self.infer(part)?;
                    let found =
                        part.lattice.and_then(|lattice| function.of_lattice(number, &lattice));
                    let Some((lattice, _)) = found else {
                        if part.grows {
                            return Err(NotMonotone);
                        }
                        continue;
                    };
                    if !part.grows {
                        result.lattice.get_or_insert(lattice);
                        continue;
                    }
                    if result.grows && result.lattice.as_ref() != Some(&lattice) {
                        return Err(NotMonotone);
                    }
                    result = Type { lattice: Some(lattice), grows: true };
                }
                Ok(result)
            }
        }
    }

    fn report(&mut self, span: Span, place: &str) {
        let message =
            format!("{place} reads a value that can still grow, and may become false when it does");
        self.diagnostics.push(
            Diagnostic::at(codes::NOT_MONOTONE, span, message, "needs the final value").help(
                "write `exact` before the atom that binds it: `exact r(K, V)` reads the final value of this step",
            ),
        );
    }

    fn report_constant(&mut self, span: Span, what: &str) {
        let message = format!("a lattice column is compared with another value: {what}");
        self.diagnostics.push(
            Diagnostic::at(codes::CONSTANT_IN_LATTICE, span, message, "can still grow")
                .help("compare it with a threshold: `r(K, V), V >= 3`")
                .help("or read its final value: `exact r(K, 3)`"),
        );
    }
}

fn constant(found: Type) -> Result<Type, NotMonotone> {
    if found.grows { Err(NotMonotone) } else { Ok(Type::default()) }
}

/// Returns the error for a rule that reads elements although the program has no set and no map.
/// Then an aggregate was probably meant.
pub fn without_sets(program: &Program) -> Option<Diagnostic> {
    fn is_set(value: &Value) -> bool {
        value
            .compound()
            .is_some_and(|value| value.shape() != Shape::Tuple || value.parts().iter().any(is_set))
    }
    let has_sets =
        |relation: &Relation| relation.lattice.as_ref().is_some_and(|lattice| !lattice.is_total());
    let rules = || program.rules.iter().chain(&program.observers).chain(&program.synchronous);
    let makes = |expr: &Expr| match expr {
        Expr::Constant(value) => is_set(value),
        Expr::Apply(function, _) => {
            matches!(function, Function::Set | Function::Map | Function::Own(_))
        }
        _ => false,
    };
    if program.relations.iter().any(has_sets)
        || program.facts.iter().any(|given| given.fact.values.iter().any(is_set))
        || rules().flat_map(Rule::exprs).flat_map(Expr::parts).any(makes)
    {
        return None;
    }
    let reads = |expr: &Expr| {
        matches!(expr, Expr::Apply(Function::Size | Function::Sum | Function::Entries, _))
    };
    let takes = |condition: &Condition| matches!(condition, Condition::Member { each: true, .. });
    let is_wrong = |rule: &&Rule| {
        rule.exprs().flat_map(Expr::parts).any(reads) || rule.conditions.iter().any(takes)
    };
    let rule = rules().find(is_wrong)?;
    let message = "this rule reads the elements of a set, but the program has no set";
    let finding = Diagnostic::at(codes::OTHER_TYPE, rule.span, message, "needs a set");
    Some(
        finding
            .help("write a set as `{X}`; aggregates use angle brackets: `total(sum<X>) :- p(X)`"),
    )
}

/// The error for a value of another type than its column.
pub fn other_type(lattice: &Lattice, span: Span) -> Diagnostic {
    Diagnostic::at(codes::OTHER_TYPE, span, lattice.expected(), "mismatched type")
}

/// The error for a function whose arguments have no known type.
fn untyped(function: &Function, span: Span) -> Diagnostic {
    let (message, help) = match function {
        Function::Merge => (
            "`|` joins two values, but their type is not known here",
            "for `or`, write a rule for each case",
        ),
        _ => (
            "`versions` needs a value of type `dom`",
            "bind it in an atom: `r(K, V), C = versions(V)`",
        ),
    };
    Diagnostic::at(codes::OTHER_TYPE, span, message, "unknown type").help(help)
}

/// The warning about a value that is empty, and so is no fact.
pub fn nothing(span: Span) -> Diagnostic {
    Diagnostic::at(
        codes::MERGES_NOTHING,
        span,
        "an empty set or map does not produce a fact",
        "derives nothing",
    )
    .help("in a body, `notin r(K, _)` is true if there is no value")
}

/// Writes a comparison in a partial order as a function: a ⊒ b as `above(a, b) == 1`, and a ⊐ b as
/// `above(a, b) > above(b, a)`.
fn in_lattice(lattice: Lattice, comparator: &mut Comparator, left: &mut Expr, right: &mut Expr) {
    let above = |a: &Expr, b: &Expr| {
        Expr::Apply(Function::Above(lattice.clone()), [a.clone(), b.clone()].into())
    };
    let (a, b) = match comparator {
        Comparator::Eq | Comparator::Ne => return,
        Comparator::Ge | Comparator::Gt => (above(left, right), above(right, left)),
        Comparator::Le | Comparator::Lt => (above(right, left), above(left, right)),
    };
    let strict = matches!(comparator, Comparator::Gt | Comparator::Lt);
    (*comparator, *left, *right) = if strict {
        (Comparator::Gt, a, b)
    } else {
        (Comparator::Eq, a, Expr::Constant(Value::Int(1)))
    };
}

/// Writes a map with several entries as the join of maps with one entry, because keys can be equal.
fn merge_entries(expr: &mut Expr, lattice: &Lattice) {
    let Expr::Apply(Function::Map, parts) = &mut *expr else { return };
    let values = match lattice {
        Lattice::Map(values) => values,
        Lattice::Dom(types) => &types.1,
        _ => return,
    };
    parts.iter_mut().skip(1).step_by(2).for_each(|value| merge_entries(value, values));
    if parts.len() > 2 {
        let single = parts.chunks(2).map(|entry| Expr::Apply(Function::Map, entry.into()));
        *expr = Expr::Apply(Function::Join(lattice.clone()), single.collect());
    }
}
