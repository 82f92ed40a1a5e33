//! Resolves the literals and the head of one rule. It numbers the variables and checks that each is
//! bound before its use.
//!
//! A positive atom binds the variables that are its arguments. If an argument is an expression, a
//! new variable takes its place, and a condition equates the two. A variable that occurs only in
//! one negated atom is existential in that atom.

use super::constants::{Constants, symbol_operand};
use super::location::BodyLocation;
use super::observers::Role;
use super::occurrences::Occurrences;
use super::relations::{Draft, Literal, Located, LocationTerm};
use super::safety::{Order, Pending};
use super::suggest::nearest;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::program::{
    Atom, Condition, Destination, Expr, Head, NegatedAtom, NegatedTerm, Pattern, Rule, Spelling,
    Term, VariableId,
};
use crate::source::Span;
use crate::syntax::ast::{self, Argument, Comparator, ExprKind, TermKind, Time};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// Data that all rules of a program share.
pub struct Context<'c, 'a> {
    pub constants: &'c Constants<'a>,
    /// The functions that the program declares.
    pub functions: &'c BTreeMap<String, Function>,
    pub spelling: Spelling,
}

/// Returns the checked rule, or `None` if it has errors. [`super::integers`] sets `can_err` and
/// `checked` later, when all rules are known.
pub fn rule<'a>(
    context: &Context<'_, 'a>,
    draft: &Draft<'a>,
    place: &BodyLocation<'a>,
    role: Role,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Rule> {
    let mut body = Body {
        context,
        place,
        located: role != Role::Operational,
        observes: matches!(role, Role::Observer | Role::History),
        occurrences: Occurrences::read(draft, place, role != Role::Operational),
        names: Vec::new(),
        made_up: 0,
        own: None,
        bound: Vec::new(),
        pending: Vec::new(),
        uses: Vec::new(),
        sound: true,
        diagnostics,
    };
    let location = body.location(draft, role);
    let (positive, negative) = body.literals(draft);
    let head = body.head(draft);
    let (conditions, destination) = body.bind(draft, location)?;
    let made = Rule {
        kind: draft.kind,
        head: Head { destination, ..head? },
        location,
        positive,
        conditions,
        negative,
        variables: body.names,
        can_err: false,
        span: draft.span,
    };
    body.sound.then_some(made)
}

/// A use of a variable that must be bound elsewhere.
pub struct Use {
    pub variable: VariableId,
    pub span: Span,
}

/// The state of resolving one rule.
pub struct Body<'b, 'c, 'a> {
    pub context: &'b Context<'c, 'a>,
    pub place: &'b BodyLocation<'a>,
    /// Whether each body atom has its location as first term.
    pub located: bool,
    /// Whether the head has its location as first term, too.
    pub observes: bool,
    /// The generated variable for the location of the rule, if it has no name.
    pub own: Option<VariableId>,
    pub uses: Vec<Use>,
    pub diagnostics: &'b mut Vec<Diagnostic>,
    pub occurrences: Occurrences<'a>,
    names: Vec<String>,
    made_up: usize,
    /// Whether a positive atom or the location binds each variable.
    bound: Vec<bool>,
    pending: Vec<Pending>,
    sound: bool,
}

impl<'a> Body<'_, '_, 'a> {
    /// Reports an error, so that the rule has no checked form.
    pub fn refuse(&mut self, diagnostic: Diagnostic) {
        self.sound = false;
        self.diagnostics.push(diagnostic);
    }

    /// Returns the number of a named variable.
    pub fn variable(&mut self, name: &'a str) -> VariableId {
        if let Some(id) = self.occurrences.of(name).number {
            return id;
        }
        let id = self.fresh(name.to_string());
        self.occurrences.of(name).number = Some(id);
        id
    }

    fn fresh(&mut self, name: String) -> VariableId {
        let id = VariableId(u32::try_from(self.names.len()).expect("a program shorter than 4 GiB"));
        self.names.push(name);
        self.bound.push(false);
        id
    }

    /// Creates a variable whose name does not occur in the rule.
    fn make_up(&mut self) -> VariableId {
        loop {
            self.made_up += 1;
            let name = format!("_{}", self.made_up);
            if self.occurrences.get(&name).is_none() {
                return self.fresh(name);
            }
        }
    }

    /// Returns the location of the body. Also creates a variable for the location of the rule if it
    /// needs one.
    fn location(&mut self, draft: &Draft<'a>, role: Role) -> Option<Term> {
        if self.located {
            let shared = draft
                .atoms()
                .chain([&draft.head])
                .any(|atom| matches!(atom.place, LocationTerm::Unwritten));
            if shared && matches!(self.place.own, LocationTerm::Unwritten | LocationTerm::Anonymous)
            {
                self.own = Some(self.make_up());
            }
            if role != Role::History {
                return None;
            }
        }
        match self.place.own {
            LocationTerm::Variable(name) => Some(Term::Variable(self.variable(name))),
            LocationTerm::Constant(value) => Some(Term::Constant(value)),
            LocationTerm::Unwritten | LocationTerm::Anonymous | LocationTerm::Computed(_) => {
                self.own.map(Term::Variable)
            }
        }
    }

    fn bind_term(&mut self, term: Term) -> Term {
        if let Term::Variable(id) = term {
            self.bound[id.0 as usize] = true;
        }
        term
    }

    fn literals(&mut self, draft: &Draft<'a>) -> (Vec<Atom>, Vec<NegatedAtom>) {
        let (mut positive, mut negative) = (Vec::new(), Vec::new());
        for (i, literal) in draft.body.iter().enumerate() {
            match literal {
                Literal::Positive(atom) => {
                    let mut terms = Vec::with_capacity(atom.columns.len() + 1);
                    if self.located {
                        let term = self.written(atom, i);
                        terms.push(self.bind_term(term));
                    }
                    for argument in atom.columns {
                        let term = self.argument(argument);
                        terms.push(self.bind_term(term));
                    }
                    let (relation, exact, span) = (atom.relation, atom.exact, atom.span);
                    positive.push(Atom { relation, terms, time: round(atom), exact, span });
                }
                Literal::Negative(atom) => {
                    let terms = self.negated(atom, i);
                    negative.push(NegatedAtom {
                        relation: atom.relation,
                        terms,
                        time: round(atom),
                        span: atom.span,
                    });
                }
                Literal::Comparison(left, comparator, right, span) => {
                    if let (Some(left), Some(right)) = (self.expr(left), self.expr(right)) {
                        self.pending.push(Pending::Compare {
                            comparator: *comparator,
                            left,
                            right,
                            span: *span,
                        });
                    }
                }
                Literal::Member(pattern, all, span) => {
                    if let (Some(pattern), Some(value)) = (self.pattern(pattern), self.expr(all)) {
                        self.pending.push(Pending::Member {
                            pattern,
                            value,
                            each: true,
                            span: *span,
                        });
                    }
                }
            }
        }
        (positive, negative)
    }

    /// Returns the location of an atom as its first term.
    fn written(&mut self, atom: &Located<'a>, literal: usize) -> Term {
        let place = match atom.place {
            LocationTerm::Unwritten => self.place.own,
            place => place,
        };
        let shared = matches!(atom.place, LocationTerm::Unwritten)
            || self.place.own_literal == Some(literal);
        match (place, self.own) {
            (LocationTerm::Variable(name), _) => Term::Variable(self.variable(name)),
            (LocationTerm::Constant(value), _) => Term::Constant(value),
            (_, Some(own)) if shared => Term::Variable(own),
            _ => Term::Anonymous,
        }
    }

    /// Resolves a column of a positive atom.
    fn argument(&mut self, argument: &'a Argument) -> Term {
        let expr = match argument {
            Argument::Expr(expr) => expr,
            Argument::Aggregate(aggregate) => {
                self.refuse(misplaced(aggregate.span));
                return Term::Anonymous;
            }
        };
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Term::Variable(self.variable(name)),
            ExprKind::Term(TermKind::Anonymous) => Term::Anonymous,
            ExprKind::Term(constant) => match self.context.constants.value(constant) {
                Some(value) => Term::Constant(value),
                None => Term::Anonymous,
            },
            ExprKind::Apply(ast::Function::Tuple, _) => {
                let Some(pattern) = self.pattern(expr) else { return Term::Anonymous };
                let id = self.make_up();
                let value = Expr::Variable(id);
                self.pending.push(Pending::Member { pattern, value, each: false, span: expr.span });
                Term::Variable(id)
            }
            _ => {
                let Some(right) = self.expr(expr) else { return Term::Anonymous };
                let id = self.make_up();
                let left = Expr::Variable(id);
                self.pending.push(Pending::Compare {
                    comparator: Comparator::Eq,
                    left,
                    right,
                    span: expr.span,
                });
                Term::Variable(id)
            }
        }
    }

    /// Resolves a pattern: a variable, `_`, a tuple of patterns, or an expression.
    fn pattern(&mut self, expr: &'a ast::Expr) -> Option<Pattern> {
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Some(Pattern::Bind(self.variable(name))),
            ExprKind::Term(TermKind::Anonymous) => Some(Pattern::Any),
            ExprKind::Apply(ast::Function::Tuple, parts) => {
                let parts: Vec<Option<Pattern>> =
                    parts.iter().map(|part| self.pattern(part)).collect();
                parts.into_iter().collect::<Option<_>>().map(Pattern::Tuple)
            }
            _ => self.expr(expr).map(Pattern::Equal),
        }
    }

    /// Resolves `at(M, K)`: the X for which (K, X) is an entry of M.
    fn entry(&mut self, parts: &'a [ast::Expr], span: Span) -> Option<Expr> {
        let [map, key] = parts else {
            let message = format!("`at` takes 2 arguments, found {}", parts.len());
            let finding =
                Diagnostic::at(codes::UNKNOWN_LATTICE, span, message, "not a function call");
            self.refuse(finding.help("write `at(M, K)` for the value of the key K in the map M"));
            return None;
        };
        let (map, key) = (self.expr(map)?, self.expr(key)?);
        let found = self.make_up();
        let pattern = Pattern::Tuple(vec![Pattern::Equal(key), Pattern::Bind(found)]);
        let value = Expr::Apply(Function::Entries, [map].into());
        self.pending.push(Pending::Member { pattern, value, each: true, span });
        Some(Expr::Variable(found))
    }

    fn negated(&mut self, atom: &Located<'a>, literal: usize) -> Vec<NegatedTerm> {
        let mut existentials: Vec<&'a str> = Vec::new();
        let mut anonymous = 0;
        let mut terms = Vec::with_capacity(atom.columns.len() + 1);
        let mut numbers: FxHashMap<&'a str, u32> = FxHashMap::default();
        let mut existential = |name: Option<&'a str>| {
            let next = (existentials.len() + anonymous) as u32;
            match name {
                None => {
                    anonymous += 1;
                    NegatedTerm::Existential(next)
                }
                Some(name) => NegatedTerm::Existential(*numbers.entry(name).or_insert_with(|| {
                    existentials.push(name);
                    next
                })),
            }
        };
        if self.located {
            terms.push(match atom.place {
                LocationTerm::Variable(name) if self.occurrences.existential(name, literal) => {
                    existential(Some(name))
                }
                _ => match self.written(atom, literal) {
                    Term::Variable(variable) => {
                        self.uses.push(Use { variable, span: atom.place_span });
                        NegatedTerm::Expr(Expr::Variable(variable))
                    }
                    Term::Constant(value) => NegatedTerm::Expr(Expr::Constant(value)),
                    Term::Anonymous => existential(None),
                },
            });
        }
        for argument in atom.columns {
            let expr = match argument {
                Argument::Expr(expr) => expr,
                Argument::Aggregate(aggregate) => {
                    self.refuse(misplaced(aggregate.span));
                    continue;
                }
            };
            match &expr.kind {
                ExprKind::Term(TermKind::Anonymous) => terms.push(existential(None)),
                ExprKind::Term(TermKind::Variable(name))
                    if self.occurrences.existential(name, literal) =>
                {
                    terms.push(existential(Some(name)));
                }
                _ => {
                    if let Some(value) = self.used(expr) {
                        terms.push(NegatedTerm::Expr(value));
                    }
                }
            }
        }
        terms
    }

    /// Resolves an expression and records that its variables must be bound.
    pub fn used(&mut self, expr: &'a ast::Expr) -> Option<Expr> {
        self.note_uses(expr);
        self.expr(expr)
    }

    fn note_uses(&mut self, expr: &'a ast::Expr) {
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => {
                let variable = self.variable(name);
                self.uses.push(Use { variable, span: expr.span });
            }
            ExprKind::Term(_) => {}
            ExprKind::Negate(operand) => self.note_uses(operand),
            ExprKind::Apply(_, parts) => parts.iter().for_each(|part| self.note_uses(part)),
            ExprKind::Binary(_, left, right) => {
                self.note_uses(left);
                self.note_uses(right);
            }
        }
    }

    fn expr(&mut self, expr: &'a ast::Expr) -> Option<Expr> {
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Some(Expr::Variable(self.variable(name))),
            ExprKind::Term(term) => match self.context.constants.value(term) {
                Some(value) => Some(Expr::Constant(value)),
                None => {
                    self.refuse(
                        Diagnostic::at(
                            codes::ANONYMOUS_VALUE,
                            expr.span,
                            "`_` is used where a value is needed",
                            "has no value",
                        )
                        .help("`_` can only be a whole argument of a body atom; give the variable a name"),
                    );
                    None
                }
            },
            ExprKind::Apply(ast::Function::Named(name), parts) if name.text == "at" => {
                self.entry(parts, expr.span)
            }
            ExprKind::Apply(function, parts) => {
                let function =
                    super::names::function(function, parts.len(), self.context.functions);
                let parts: Vec<Option<Expr>> = parts.iter().map(|part| self.expr(part)).collect();
                match function {
                    Ok(function) => parts
                        .into_iter()
                        .collect::<Option<_>>()
                        .map(|parts| Expr::Apply(function, parts)),
                    Err(diagnostic) => {
                        self.refuse(*diagnostic);
                        None
                    }
                }
            }
            ExprKind::Negate(operand) => {
                let operand = self.operand(operand)?;
                Some(Expr::Negate(Box::new(operand)))
            }
            ExprKind::Binary(operator, left, right) => {
                let (left, right) = (self.operand(left), self.operand(right));
                Some(Expr::Binary(*operator, Box::new(left?), Box::new(right?)))
            }
        }
    }

    /// Resolves an operand of an arithmetic operation.
    fn operand(&mut self, expr: &'a ast::Expr) -> Option<Expr> {
        if let ExprKind::Term(TermKind::Constant(constant)) = &expr.kind
            && constant.integer().is_none()
        {
            self.refuse(symbol_operand(&constant.to_string(), expr));
            return None;
        }
        self.expr(expr)
    }

    /// Sorts the conditions, determines the destination of the head, and reports all variables that
    /// nothing binds.
    fn bind(
        &mut self,
        draft: &Draft<'a>,
        location: Option<Term>,
    ) -> Option<(Vec<Condition>, Destination)> {
        let pending = std::mem::take(&mut self.pending);
        // In two cases, a positive atom or an equation must bind the location, as it must bind any
        // other variable. The first is a location that no atom of the body has. The second is the
        // first-column spelling if the body has no positive atom. During evaluation the location is
        // already bound to the node, so such an equation is only compared. The body `N == N` is an
        // exception, which is how the first-column spelling says "at every node N".
        let mut unbound_location = None;
        if let Some(Term::Variable(own)) = location {
            let free = self.place.own_literal.is_none()
                || (self.context.spelling == Spelling::FirstColumn
                    && !draft.body.iter().any(|literal| matches!(literal, Literal::Positive(_))));
            let is_own = |side: &Expr| matches!(side, Expr::Variable(variable) if *variable == own);
            let is_everywhere = matches!(&pending[..], [Pending::Compare { comparator: Comparator::Eq, left, right, .. }]
                if is_own(left) && is_own(right));
            if free && !is_everywhere && !Order::of(&self.bound, &pending).binds(own) {
                unbound_location = Some(own);
            } else {
                self.bound[own.0 as usize] = true;
            }
        }
        let order = Order::of(&self.bound, &pending);
        if let Some(variable) = unbound_location {
            self.uses.push(Use { variable, span: self.place.own_span });
        }
        let destination = self.destination(draft, &order);
        let mut reported = vec![false; self.names.len()];
        let uses = std::mem::take(&mut self.uses);
        let stuck = order.stuck(&pending);
        let times: Vec<&str> =
            draft.atoms().chain([&draft.head]).filter_map(time_variable).collect();
        for (variable, span) in stuck.into_iter().chain(uses.iter().map(|u| (u.variable, u.span))) {
            let i = variable.0 as usize;
            // The suffix `@N` with this variable has been reported.
            if order.binds(variable)
                || order.waits(variable)
                || times.contains(&self.names[i].as_str())
            {
                continue;
            }
            if !std::mem::replace(&mut reported[i], true) {
                let diagnostic = self.unsafe_variable(variable, span);
                self.refuse(diagnostic);
            }
        }
        let conditions = order.conditions(pending)?;
        Some((conditions, destination?))
    }

    fn unsafe_variable(&self, variable: VariableId, span: Span) -> Diagnostic {
        if Some(variable) == self.own {
            return Diagnostic::at(
                codes::UNSAFE_VARIABLE,
                span,
                "the rule's own location is unbound",
                "which node is this?",
            )
            .help("a rule that observes several nodes needs a positive atom at each location it names");
        }
        let name = &self.names[variable.0 as usize];
        let mut diagnostic = Diagnostic::at(
            codes::UNSAFE_VARIABLE,
            span,
            format!("unbound variable `{name}`"),
            "not bound",
        );
        if let Some(at) = self
            .occurrences
            .get(name)
            .and_then(|occurrence| occurrence.negated)
            .filter(|at| at.end <= span.start || span.end <= at.start)
        {
            diagnostic = diagnostic.with(at, "a negated atom does not bind its variables");
        }
        // Short names are too similar for a useful suggestion.
        let bound = self
            .names
            .iter()
            .zip(&self.bound)
            .filter(|(_, bound)| **bound)
            .map(|(name, _)| name.as_str());
        if name.chars().count() > 2
            && let Some(near) = nearest(name, bound.filter(|name| !name.starts_with('_')))
        {
            diagnostic = diagnostic.help(format!("did you mean `{near}`?"));
        }
        diagnostic.help(format!(
            "use `{name}` as an argument of a positive body atom, or equate it to an expression over bound variables"
        ))
    }
}

/// Returns the variable of a suffix `@N`.
fn time_variable<'a>(atom: &Located<'a>) -> Option<&'a str> {
    match atom.time {
        Some((Time::Variable(name), _)) => Some(name),
        _ => None,
    }
}

fn round(atom: &Located<'_>) -> Option<u64> {
    match atom.time {
        Some((Time::At(step), _)) => Some(*step),
        _ => None,
    }
}

/// The error for an aggregate outside a head.
pub fn misplaced(span: Span) -> Diagnostic {
    Diagnostic::at(
        codes::MISPLACED_AGGREGATE,
        span,
        "an aggregate must be in a rule's head",
        "not allowed here",
    )
    .help("compute the aggregate in a separate rule, and read its result here")
}
