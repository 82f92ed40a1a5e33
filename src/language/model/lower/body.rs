//! Resolves the body of one rule: numbers its variables, and checks that each is bound before its
//! use, which Datalog calls *safety* or *range restriction*.
//!
//! A positive atom binds the variables that are its arguments. An argument that is an expression
//! moves into a condition, so `p(X + 1)` becomes `p(_1), _1 == X + 1`. A variable that occurs only
//! in one negated atom is existential there, so `notin p(X, Y)` then means `notin p(X, _)`.

use super::constants::{Constants, symbol_operand};
use super::occurrences::{Occurrences, visit_variables};
use super::role_sizes::VariedSizes;
use super::safety::{ConditionOrder, PendingCondition};
use crate::plain::location::BodyLocation;
use crate::plain::observers::RuleRole;
use crate::resolve::clauses::misplaced_comprehension;
use crate::resolve::own_node;
use crate::tree::visit::Visit;
use crate::tree::{self, Clause, LiteralKind, positive_atoms};
use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::program::role_size::SizeRead;
use dedalus::program::{
    Atom, Comparator, Expr, Head, NegatedAtom, NegatedTerm, Pattern, Rule, Spelling, Term, Value,
    VariableId,
};
use dedalus::source::Span;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use syntax::ast::{self, Argument, ExprKind, TermKind, Time};

const NO_PATTERN_HELP: &str = "`notin … in` needs a whole value; to rule out a pattern, write \
    `forall ((K, _) in S => K != X)`";

/// Data that all rules of a program share.
pub(super) struct RuleContext<'c, 'a> {
    pub constants: &'c Constants<'a>,
    /// The functions that the program declares.
    pub functions: &'c BTreeMap<String, Function>,
    pub spelling: Spelling,
    pub sizes: VariedSizes<'c>,
}

/// Returns the checked rule, or `None` if it has errors. [`dedalus::program::integers`] sets the
/// rule's `can_err`, and the flag `checked` of its comparisons, later, when all rules are known.
pub(super) fn resolve_rule<'a>(
    context: &RuleContext<'_, 'a>,
    clause: &'a Clause,
    body_location: &'a BodyLocation,
    role: RuleRole,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Rule> {
    if let Some(&span) = clause.own_nodes().first()
        && role != RuleRole::Operational
    {
        // Mending another error may make this a rule of the protocol.
        if clause.is_valid {
            diagnostics.push(misplaced_self(role, span));
        }
        return None;
    }

    let mut resolver = RuleResolver {
        context,
        body_location,
        role,
        occurrences: Occurrences::read(clause, body_location, role),
        names: Vec::new(),
        sizes: Vec::new(),
        generated_count: 0,
        implicit_node: None,
        bound: Vec::new(),
        pending: Vec::new(),
        uses: Vec::new(),
        is_valid: true,
        diagnostics,
    };
    if needs_implicit_node(clause, body_location, role) {
        resolver.implicit_node = Some(resolver.generate_variable());
    }
    let location = resolver.location();
    let (positive, negative) = resolver.literals(clause);
    let terms = resolver.head_terms(clause);

    let pending = std::mem::take(&mut resolver.pending);
    if let Some(Term::Variable(node)) = location {
        resolver.bind_location(clause, node, &pending);
    }
    let order = ConditionOrder::new(&resolver.bound, &pending);
    let destination = resolver.destination(clause, &order);
    resolver.report_unbound_variables(clause, &order, &pending);
    if !resolver.is_valid {
        return None;
    }

    Some(Rule {
        kind: clause.kind(),
        head: Head {
            relation: clause.head.relation,
            destination: destination?,
            terms: terms?,
            span: clause.head.span,
        },
        location,
        positive,
        conditions: order.conditions(pending)?,
        negative,
        variables: resolver.names,
        sizes: resolver.sizes,
        can_err: false,
        origin: clause.origin,
        span: clause.span,
    })
}

/// Returns whether `self` or the checked atoms need a location that the rule does not name.
fn needs_implicit_node(clause: &Clause, body: &BodyLocation, role: RuleRole) -> bool {
    let omits_location =
        clause.atoms().into_iter().chain([&clause.head]).any(|atom| !atom.location.is_written());
    let is_unnamed = !body.term.is_written() || body.term.is_anonymous();
    is_unnamed && (!clause.own_nodes().is_empty() || (role.has_located_body() && omits_location))
}

/// The error for `self` in a rule that is not operational.
fn misplaced_self(role: RuleRole, span: Span) -> Diagnostic {
    let place = match role {
        RuleRole::History => "a history rule",
        RuleRole::Observer => "an observer rule, which reads a snapshot of all nodes",
        RuleRole::Operational | RuleRole::Synchronous => "a rule that needs synchronous rounds",
    };
    own_node::misplaced(place, span, Some("name the node with a variable, as in `leader(#N, N)`"))
}

/// The state of resolving one rule. The methods for its head are in [`super::head`].
///
/// A method that is named after a part of a rule returns its checked form, or `None` after an
/// error. The exception is `location`, since a valid rule need not have one.
pub(super) struct RuleResolver<'b, 'c, 'a> {
    pub context: &'b RuleContext<'c, 'a>,
    pub body_location: &'a BodyLocation,
    pub role: RuleRole,
    /// A generated variable for `self`, or for the node of the atoms without `#`, if the rule does
    /// not name that node.
    pub implicit_node: Option<VariableId>,
    pub diagnostics: &'b mut Vec<Diagnostic>,
    pub occurrences: Occurrences<'a>,
    /// The name of each variable.
    names: Vec<String>,
    /// See [`Rule::sizes`].
    sizes: Vec<SizeRead>,
    generated_count: usize,
    /// Whether a positive atom or the location binds each variable.
    bound: Vec<bool>,
    /// The occurrences of variables that must be bound elsewhere.
    uses: Vec<(VariableId, Span)>,
    /// The conditions, in source order.
    pending: Vec<PendingCondition>,
    is_valid: bool,
}

impl<'a> RuleResolver<'_, '_, 'a> {
    /// Reports an error, so that the rule has no checked form.
    pub(super) fn reject(&mut self, diagnostic: Diagnostic) {
        self.is_valid = false;
        self.diagnostics.push(diagnostic);
    }

    /// Returns the number of a named variable.
    pub(super) fn variable(&mut self, name: &'a str) -> VariableId {
        if let Some(id) = self.occurrences.entry(name).number {
            return id;
        }
        let id = self.add_variable(name.to_string());
        self.occurrences.entry(name).number = Some(id);
        id
    }

    fn add_variable(&mut self, name: String) -> VariableId {
        let id = VariableId(u32::try_from(self.names.len()).expect("a program shorter than 4 GiB"));
        self.names.push(name);
        self.bound.push(false);
        id
    }

    /// Creates a variable whose name does not occur in the rule.
    fn generate_variable(&mut self) -> VariableId {
        loop {
            self.generated_count += 1;
            let name = format!("_{}", self.generated_count);
            if self.occurrences.get(&name).is_none() {
                return self.add_variable(name);
            }
        }
    }

    /// Returns the variable for an expression that is a varied size. Like the constant, it has a
    /// value before any literal is evaluated.
    fn size(&mut self, expr: &ast::Expr) -> Option<VariableId> {
        let variable = self.context.sizes.variable(expr, &mut self.names, &mut self.sizes)?;
        self.bound.resize(self.names.len(), true);
        Some(variable)
    }

    /// Records that the body must bind a variable that is used at `span`.
    pub(super) fn require_bound(&mut self, variable: VariableId, span: Span) {
        self.uses.push((variable, span));
    }

    /// Returns [`Rule::location`]. Here, `None` is not an error.
    fn location(&mut self) -> Option<Term> {
        // These rules are not tied to the step of one node, and each atom has its own location.
        if matches!(self.role, RuleRole::Observer | RuleRole::Synchronous) {
            return None;
        }
        self.named_node(&self.body_location.term).or(self.implicit_node.map(Term::Variable))
    }

    /// Returns the term for a location that is a variable or a constant.
    pub(super) fn named_node(&mut self, location: &'a tree::Location) -> Option<Term> {
        match location.term()? {
            TermKind::Variable(name) => Some(Term::Variable(self.variable(name))),
            term => self.context.constants.value(term).map(Term::Constant),
        }
    }

    /// Returns the atoms of the body, and adds its conditions to `pending`.
    fn literals(&mut self, clause: &'a Clause) -> (Vec<Atom>, Vec<NegatedAtom>) {
        let mut positive = Vec::new();
        let mut negative = Vec::new();
        for (index, literal) in clause.body.iter().enumerate() {
            let span = literal.span;
            match &literal.kind {
                LiteralKind::Positive(atom) => positive.push(self.positive_atom(atom, index)),
                LiteralKind::Negative(atom) => negative.push(self.negated_atom(atom, index)),
                LiteralKind::Comparison(left, comparator, right) => {
                    self.comparison(left, *comparator, right, span)
                }
                LiteralKind::Member(pattern, collection) => {
                    self.match_pattern(pattern, collection, true, span)
                }
                LiteralKind::NonMember(element, collection) => {
                    self.non_member(element, collection, span)
                }
                LiteralKind::Forall(..) | LiteralKind::Comprehension(_) => {
                    unreachable!("internal error: a nested body that was not expanded")
                }
            }
        }
        (positive, negative)
    }

    fn comparison(
        &mut self,
        left: &'a ast::Expr,
        comparator: Comparator,
        right: &'a ast::Expr,
        span: Span,
    ) {
        // A tuple with `_` has no value, so it can only take the other side apart.
        for (tuple, value) in [(left, right), (right, left)] {
            if comparator == Comparator::Eq && has_anonymous_field(tuple) {
                return self.match_pattern(tuple, value, false, span);
            }
        }

        if let (Some(left), Some(right)) = (self.expr(left), self.expr(right)) {
            self.pending.push(PendingCondition::Compare { comparator, left, right, span });
        }
    }

    /// Matches a pattern with a value, or with `each` of its elements.
    fn match_pattern(
        &mut self,
        pattern: &'a ast::Expr,
        value: &'a ast::Expr,
        each: bool,
        span: Span,
    ) {
        if let (Some(pattern), Some(value)) = (self.pattern(pattern), self.expr(value)) {
            self.pending.push(PendingCondition::Member { pattern, value, each, span });
        }
    }

    /// Resolves `notin X in S` as `contains(S, X) == 0`, which waits for all its variables.
    fn non_member(&mut self, element: &'a ast::Expr, collection: &'a ast::Expr, span: Span) {
        let earlier_errors = self.diagnostics.len();
        let element = self.expr(element);
        for error in &mut self.diagnostics[earlier_errors..] {
            if error.code == codes::ANONYMOUS_VALUE {
                error.help = vec![NO_PATTERN_HELP.to_string()];
            }
        }

        if let (Some(element), Some(collection)) = (element, self.expr(collection)) {
            self.pending.push(PendingCondition::Compare {
                comparator: Comparator::Eq,
                left: Expr::Apply(Function::Contains, [collection, element].into()),
                right: Expr::Constant(Value::Int(0)),
                span,
            });
        }
    }

    /// Returns a new variable that is equal to an expression.
    pub(super) fn variable_for(&mut self, right: Expr, span: Span) -> VariableId {
        let id = self.generate_variable();
        let left = Expr::Variable(id);
        self.pending.push(PendingCondition::Compare {
            comparator: Comparator::Eq,
            left,
            right,
            span,
        });
        id
    }

    /// Resolves the positive atom with this index in the body, and marks its variables as bound.
    fn positive_atom(&mut self, atom: &'a tree::Atom, index: usize) -> Atom {
        let mut terms = Vec::with_capacity(atom.columns.len() + 1);
        if self.role.has_located_body() {
            terms.push(self.atom_location(atom, index));
        }
        for argument in &atom.columns {
            terms.push(self.argument(argument));
        }

        for term in &terms {
            if let Term::Variable(variable) = term {
                self.bound[*variable] = true;
            }
        }
        Atom {
            relation: atom.relation,
            terms,
            time: round(atom),
            exact: atom.exact,
            span: atom.span,
        }
    }

    /// Returns the term for the location of the atom with this index in the body.
    fn atom_location(&mut self, atom: &'a tree::Atom, index: usize) -> Term {
        let location =
            if atom.location.is_written() { &atom.location } else { &self.body_location.term };
        let is_at_body_location =
            !atom.location.is_written() || self.body_location.naming_literal == Some(index);
        let implicit_node = if is_at_body_location { self.implicit_node } else { None };
        self.named_node(location).or(implicit_node.map(Term::Variable)).unwrap_or(Term::Anonymous)
    }

    /// Resolves a column of a positive atom.
    fn argument(&mut self, argument: &'a Argument) -> Term {
        let expr = match argument {
            Argument::Expr(expr) => expr,
            Argument::Aggregate(aggregate) => {
                self.reject(misplaced_aggregate(aggregate.span));
                return Term::Anonymous;
            }
        };
        if let Some(size) = self.size(expr) {
            return Term::Variable(size);
        }
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Term::Variable(self.variable(name)),
            ExprKind::Term(TermKind::Anonymous) => Term::Anonymous,
            ExprKind::Term(TermKind::OwnNode) => self.location().unwrap_or(Term::Anonymous),
            ExprKind::Term(constant) => match self.context.constants.value(constant) {
                Some(value) => Term::Constant(value),
                None => Term::Anonymous,
            },
            // `p((X, Y))` becomes `p(_1)`, and a condition that matches `_1` with `(X, Y)`. With
            // `each: false`, `Member` matches the value itself instead of each of its elements.
            ExprKind::Apply(ast::Function::Tuple, _) => {
                let Some(pattern) = self.pattern(expr) else { return Term::Anonymous };
                let id = self.generate_variable();
                let value = Expr::Variable(id);
                self.pending.push(PendingCondition::Member {
                    pattern,
                    value,
                    each: false,
                    span: expr.span,
                });
                Term::Variable(id)
            }
            // `p(X + 1)` becomes `p(_1), _1 == X + 1`.
            _ => {
                let Some(right) = self.expr(expr) else { return Term::Anonymous };
                Term::Variable(self.variable_for(right, expr.span))
            }
        }
    }

    /// Resolves a pattern: a variable, `_`, a tuple of patterns, or an expression.
    fn pattern(&mut self, expr: &'a ast::Expr) -> Option<Pattern> {
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Some(Pattern::Bind(self.variable(name))),
            ExprKind::Term(TermKind::Anonymous) => Some(Pattern::Any),
            ExprKind::Apply(ast::Function::Tuple, parts) => {
                // All parts are resolved first, so that one error does not hide the next.
                let parts: Vec<Option<Pattern>> =
                    parts.iter().map(|part| self.pattern(part)).collect();
                parts.into_iter().collect::<Option<_>>().map(Pattern::Tuple)
            }
            _ => self.expr(expr).map(Pattern::Equal),
        }
    }

    /// Resolves `at(M, K)`: the X for which (K, X) is an entry of M.
    fn map_lookup(&mut self, parts: &'a [ast::Expr], span: Span) -> Option<Expr> {
        let [map, key] = parts else {
            // Despite its name, `UNKNOWN_LATTICE` also covers calls of the wrong arity.
            let message = format!("`at` takes 2 arguments, found {}", parts.len());
            let diagnostic =
                Diagnostic::at(codes::UNKNOWN_LATTICE, span, message, "not a function call");
            self.reject(
                diagnostic.help("write `at(M, K)` for the value of the key K in the map M"),
            );
            return None;
        };

        let map = self.expr(map)?;
        let key = self.expr(key)?;
        let result = self.generate_variable();
        let pattern = Pattern::Tuple(vec![Pattern::Equal(key), Pattern::Bind(result)]);
        let value = Expr::Apply(Function::Entries, [map].into());
        self.pending.push(PendingCondition::Member { pattern, value, each: true, span });
        Some(Expr::Variable(result))
    }

    /// Resolves the negated atom with this index in the body.
    fn negated_atom(&mut self, atom: &'a tree::Atom, index: usize) -> NegatedAtom {
        let mut existentials = Existentials::default();
        let mut terms = Vec::with_capacity(atom.columns.len() + 1);
        if self.role.has_located_body() {
            terms.push(self.negated_location(atom, index, &mut existentials));
        }

        for argument in &atom.columns {
            let expr = match argument {
                Argument::Expr(expr) => expr,
                Argument::Aggregate(aggregate) => {
                    self.reject(misplaced_aggregate(aggregate.span));
                    continue;
                }
            };
            match &expr.kind {
                ExprKind::Term(TermKind::Anonymous) => terms.push(existentials.fresh()),
                ExprKind::Term(TermKind::Variable(name))
                    if self.occurrences.is_existential(name, index) =>
                {
                    terms.push(existentials.named(name));
                }
                _ => terms.extend(self.bound_expr(expr).map(NegatedTerm::Expr)),
            }
        }
        NegatedAtom { relation: atom.relation, terms, time: round(atom), span: atom.span }
    }

    fn negated_location(
        &mut self,
        atom: &'a tree::Atom,
        index: usize,
        existentials: &mut Existentials<'a>,
    ) -> NegatedTerm {
        if let Some(name) = atom.location.variable()
            && self.occurrences.is_existential(name, index)
        {
            return existentials.named(name);
        }
        match self.atom_location(atom, index) {
            Term::Variable(variable) => {
                self.require_bound(variable, atom.location_span());
                NegatedTerm::Expr(Expr::Variable(variable))
            }
            Term::Constant(value) => NegatedTerm::Expr(Expr::Constant(value)),
            Term::Anonymous => existentials.fresh(),
        }
    }

    /// Resolves an expression and records that its variables must be bound.
    pub(super) fn bound_expr(&mut self, expr: &'a ast::Expr) -> Option<Expr> {
        visit_variables(expr, &mut |name, span| {
            let variable = self.variable(name);
            self.require_bound(variable, span);
        });
        self.expr(expr)
    }

    /// Resolves an expression. It goes on after an error in one operand, to report every error.
    fn expr(&mut self, expr: &'a ast::Expr) -> Option<Expr> {
        if let Some(size) = self.size(expr) {
            return Some(Expr::Variable(size));
        }
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Some(Expr::Variable(self.variable(name))),
            ExprKind::Term(TermKind::OwnNode) => match self.location()? {
                Term::Variable(node) => Some(Expr::Variable(node)),
                Term::Constant(node) => Some(Expr::Constant(node)),
                Term::Anonymous => None,
            },
            ExprKind::Comprehension(_) => {
                self.reject(misplaced_comprehension(expr.span));
                // With a stand-in, `S == {…}` still binds `S`, which avoids a second error.
                Some(Expr::Constant(Value::Int(0)))
            }
            ExprKind::Term(term) => {
                let Some(value) = self.context.constants.value(term) else {
                    self.reject(anonymous_value(expr.span));
                    return None;
                };
                Some(Expr::Constant(value))
            }
            ExprKind::Apply(ast::Function::Named(name), parts) if name.text == "at" => {
                self.map_lookup(parts, expr.span)
            }
            ExprKind::Apply(function, parts) => {
                let resolve =
                    if *function == ast::Function::Range { Self::operand } else { Self::expr };
                let parts: Vec<Option<Expr>> =
                    parts.iter().map(|part| resolve(self, part)).collect();
                match super::names::function(function, parts.len(), self.context.functions) {
                    Ok(function) => {
                        Some(Expr::Apply(function, parts.into_iter().collect::<Option<_>>()?))
                    }
                    Err(error) => {
                        self.reject(*error);
                        None
                    }
                }
            }
            ExprKind::Negate(operand) => Some(Expr::Negate(Box::new(self.operand(operand)?))),
            ExprKind::Binary(operator, left, right) => {
                let left = self.operand(left);
                let right = self.operand(right);
                Some(Expr::Binary(*operator, Box::new(left?), Box::new(right?)))
            }
        }
    }

    /// Resolves an operand of an arithmetic operation.
    fn operand(&mut self, expr: &'a ast::Expr) -> Option<Expr> {
        if let ExprKind::Term(TermKind::Constant(constant)) = &expr.kind
            && constant.integer().is_none()
        {
            self.reject(symbol_operand(&constant.to_string(), expr));
            return None;
        }
        self.expr(expr)
    }

    /// Marks `node`, the variable for the location of the rule, as bound, or has it reported.
    ///
    /// The variable normally counts as bound, because evaluation sets it to the node that takes the
    /// step. In two cases, an atom or a condition must bind it like any other variable:
    ///
    /// - No body atom has a location, so the variable comes from the head or is generated.
    /// - The program has no `#` (the first-column spelling), and the body has no positive atom.
    ///
    /// Even then, a rule is accepted if it has `self`, or if its only condition is `N == N`,
    /// because that is the idiom for "at every node N".
    fn bind_location(
        &mut self,
        clause: &'a Clause,
        node: VariableId,
        pending: &[PendingCondition],
    ) {
        let has_positive_atom = positive_atoms(&clause.body).next().is_some();
        let needs_binding = self.body_location.naming_literal.is_none()
            || (self.context.spelling == Spelling::FirstColumn && !has_positive_atom);
        let is_node = |side: &Expr| side.variable() == Some(node);
        let is_at_every_node = match pending {
            [PendingCondition::Compare { comparator: Comparator::Eq, left, right, .. }] => {
                is_node(left) && is_node(right)
            }
            _ => false,
        };

        if needs_binding
            && !is_at_every_node
            && clause.own_nodes().is_empty()
            && !ConditionOrder::new(&self.bound, pending).binds(node)
        {
            self.require_bound(node, self.body_location.span);
        } else {
            self.bound[node] = true;
        }
    }

    /// Reports each variable that nothing binds, once.
    fn report_unbound_variables(
        &mut self,
        clause: &'a Clause,
        order: &ConditionOrder,
        pending: &[PendingCondition],
    ) {
        // A variable in a suffix `@N` already has an error of its own.
        let time_variables: Vec<&str> =
            clause.atoms().into_iter().chain([&clause.head]).filter_map(time_variable).collect();
        let mut is_reported: Vec<bool> =
            self.names.iter().map(|name| time_variables.contains(&name.as_str())).collect();

        let mut uses = order.unbound_uses(pending);
        uses.append(&mut self.uses);
        for (variable, span) in uses {
            // A waiting variable, like `Y` in `Y == X + 1`, is unbound only because another one is.
            if order.binds(variable) || order.is_waiting(variable) || is_reported[variable] {
                continue;
            }
            is_reported[variable] = true;
            self.reject(self.unbound_variable(variable, span));
        }
    }

    fn unbound_variable(&self, variable: VariableId, span: Span) -> Diagnostic {
        if Some(variable) == self.implicit_node {
            let message = "the rule's own location is unbound";
            let help = "a rule that observes several nodes needs a positive atom at each \
                        location it names";
            return Diagnostic::at(codes::UNSAFE_VARIABLE, span, message, "which node is this?")
                .help(help);
        }

        let name = &self.names[variable];
        let message = format!("unbound variable `{name}`");
        let mut error = Diagnostic::at(codes::UNSAFE_VARIABLE, span, message, "not bound");
        if let Some(negation) = self.occurrences.get(name).and_then(|usage| usage.first_negation) {
            let is_elsewhere = negation.end <= span.start || span.end <= negation.start;
            if is_elsewhere {
                error = error.with_label(negation, "a negated atom does not bind its variables");
            }
        }

        let candidates = std::iter::zip(&self.names, &self.bound)
            .filter(|&(name, &is_bound)| is_bound && !name.starts_with('_'))
            .map(|(name, _)| name.as_str());
        // Short names are too similar for a useful suggestion.
        if name.chars().count() > 2
            && let Some(near) = nearest(name, candidates)
        {
            error = error.help(format!("did you mean `{near}`?"));
        }
        error.help(format!(
            "use `{name}` as an argument of a positive body atom, or equate it to an expression \
             over bound variables"
        ))
    }
}

/// Numbers the existential variables of one negated atom.
#[derive(Default)]
struct Existentials<'a> {
    count: u32,
    numbers: FxHashMap<&'a str, u32>,
}

impl<'a> Existentials<'a> {
    fn fresh(&mut self) -> NegatedTerm {
        let term = NegatedTerm::Existential(self.count);
        self.count += 1;
        term
    }

    fn named(&mut self, name: &'a str) -> NegatedTerm {
        if let Some(&number) = self.numbers.get(name) {
            return NegatedTerm::Existential(number);
        }
        self.numbers.insert(name, self.count);
        self.fresh()
    }
}

/// Returns whether an expression is a tuple with `_` as a field, at any depth.
fn has_anonymous_field(expr: &ast::Expr) -> bool {
    let ExprKind::Apply(ast::Function::Tuple, fields) = &expr.kind else { return false };
    fields.iter().any(|field| {
        field.kind == ExprKind::Term(TermKind::Anonymous) || has_anonymous_field(field)
    })
}

/// Returns the variable of a suffix `@N`.
fn time_variable(atom: &tree::Atom) -> Option<&str> {
    match &atom.time {
        Some((Time::Variable(name), _)) => Some(name),
        _ => None,
    }
}

/// Returns the number in a suffix such as `@3`.
fn round(atom: &tree::Atom) -> Option<u64> {
    match atom.time {
        Some((Time::At(step), _)) => Some(step),
        _ => None,
    }
}

/// The error for an aggregate outside a head.
pub(super) fn misplaced_aggregate(span: Span) -> Diagnostic {
    Diagnostic::at(
        codes::MISPLACED_AGGREGATE,
        span,
        "an aggregate must be in a rule's head",
        "not allowed here",
    )
    .help("compute the aggregate in a separate rule, and read its result here")
}

fn anonymous_value(span: Span) -> Diagnostic {
    let message = "`_` is used where a value is needed";
    Diagnostic::at(codes::ANONYMOUS_VALUE, span, message, "has no value")
        .help("`_` can only be a whole argument of a body atom; give the variable a name")
}
