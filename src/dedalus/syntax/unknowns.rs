//! Unknown inputs: constants `?v`, facts that may be absent (`maybe`), and assumptions about them
//! (`assume`).
//!
//! A program with unknown inputs stands for a set of programs, one for each valuation. A valuation
//! is written like the body of a rule: `?v == 1, p(#a, x), notin q(#a, y)`. It gives each constant
//! a value, and says which of the `maybe` facts are present.

use super::ast::{
    Argument, Assumption, Ast, Atom, BinaryOperator, Comparator, Declaration, Expr, ExprKind, Fact,
    Item, ItemKind, LiteralKind, TermKind, Time, all_items,
};
use super::expand::{ConstDefinitions, DeclaredRole};
use super::visit::{change, read};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::value::Constant;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The unknown inputs of a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Unknowns {
    /// The unknown constants: name without question mark, and first position. Sorted by first
    /// appearance in a fact.
    pub constants: Vec<(String, Span)>,
    /// The `maybe` facts, in source order.
    pub facts: Vec<Atom>,
    /// The assumptions about the constants, in source order.
    pub assumptions: Vec<Assumption>,
}

/// Values for all unknown inputs of a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Valuation {
    /// The value of each constant, by name: an integer or a symbol.
    pub constants: BTreeMap<String, TermKind>,
    /// Whether each fact is present, with the indices of [`Unknowns::facts`].
    pub is_present: Vec<bool>,
}

/// Returns whether a symbol looks like those that [`Unknowns::placeholder_valuation`] gives to
/// unknown constants.
pub(crate) fn is_stand_in(symbol: &str) -> bool {
    symbol.starts_with('?')
}

impl Unknowns {
    /// Collects the unknown inputs from the syntax trees of a program. Also returns diagnostics
    /// about unknowns in places where none are allowed.
    pub fn collect(trees: &[Ast]) -> (Self, Vec<Diagnostic>) {
        let mut collector = Collector {
            first_column: !trees.iter().any(Ast::marks_locations),
            roles: ConstDefinitions::of(trees).roles,
            unknowns: Unknowns::default(),
            names: BTreeSet::new(),
            diagnostics: Vec::new(),
        };
        for item in all_items(trees) {
            match &item.kind {
                ItemKind::Fact(fact) => collector.add_fact(fact),
                ItemKind::Declaration(Declaration::Assume(_)) => {}
                _ => collector.reject_unknowns(item),
            }
        }

        // Assumptions come second, because they can mention the constants of later facts.
        for item in all_items(trees) {
            if let ItemKind::Declaration(Declaration::Assume(assumptions)) = &item.kind {
                for assumption in assumptions {
                    collector.add_assumption(assumption);
                }
            }
        }
        (collector.unknowns, collector.diagnostics)
    }

    /// Returns whether the program has no unknown inputs.
    pub fn is_empty(&self) -> bool {
        self.constants.is_empty() && self.facts.is_empty()
    }

    /// Returns the same unknown inputs, but only the first of several `maybe` facts with the same
    /// text.
    #[must_use]
    pub fn distinct(&self) -> Unknowns {
        let facts = self.facts.iter().unique_by(|fact| fact.to_string()).cloned().collect();
        Unknowns { facts, ..self.clone() }
    }

    /// Converts a valuation of `distinct`, the result of [`Self::distinct`], into a valuation of
    /// `self`, in which facts with the same text are all present or all absent.
    #[must_use]
    pub fn valuation_from_distinct(&self, distinct: &Unknowns, valuation: &Valuation) -> Valuation {
        let is_present =
            |fact: &Atom| distinct.fact_index(fact).is_none_or(|index| valuation.is_present[index]);
        Valuation {
            constants: valuation.constants.clone(),
            is_present: self.facts.iter().map(is_present).collect(),
        }
    }

    /// The index of the first fact with the same text as `atom`.
    fn fact_index(&self, atom: &Atom) -> Option<usize> {
        self.facts.iter().position(|known| have_same_text(known, atom))
    }

    /// Returns a valuation in which every fact is present and each constant has its own symbol,
    /// which does not occur in `trees`.
    pub fn placeholder_valuation(&self, trees: &[Ast]) -> Valuation {
        let mut taken = BTreeSet::new();
        let deferred = trees.iter().flat_map(|tree| &tree.deferred_facts);
        read::parts(all_items(trees).chain(deferred), |part| {
            if let read::Part::Term(TermKind::Constant(constant), _) = part {
                constant.each_symbol(&mut |symbol| {
                    taken.insert(symbol);
                });
            }
        });

        let mut constants = BTreeMap::new();
        for (name, _) in &self.constants {
            let mut symbol = format!("?{name}");
            while taken.contains(symbol.as_str()) {
                symbol.insert(0, '?');
            }
            constants.insert(name.clone(), symbol.into());
        }
        Valuation { constants, is_present: vec![true; self.facts.len()] }
    }

    /// Converts the literals of a valuation. Each unknown must have exactly one value.
    ///
    /// # Errors
    /// Returns one sentence that describes the problem.
    pub fn read_valuation(&self, literals: &[LiteralKind]) -> Result<Valuation, String> {
        let mut constants = BTreeMap::new();
        let mut presence = vec![None; self.facts.len()];
        for literal in literals {
            match literal {
                LiteralKind::Comparison(left, Comparator::Eq, right) => {
                    self.assign_constant(left, right, &mut constants)?;
                }
                LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                    let is_present = matches!(literal, LiteralKind::Positive(_));
                    self.assign_fact(atom, is_present, &mut presence)?;
                }
                LiteralKind::Comparison(..)
                | LiteralKind::Member(..)
                | LiteralKind::NonMember(..)
                | LiteralKind::Forall(..) => {
                    return Err(format!("expected `?v == value` or a fact, found `{literal}`"));
                }
            }
        }

        // Check that nothing is left out.
        for (name, _) in &self.constants {
            if !constants.contains_key(name) {
                return Err(format!("no value for `?{name}`"));
            }
        }
        let mut decided = Vec::new();
        for (fact, is_present) in self.facts.iter().zip(presence) {
            let Some(is_present) = is_present else {
                return Err(format!("it does not say whether `{fact}` is given"));
            };
            decided.push(is_present);
        }
        Ok(Valuation { constants, is_present: decided })
    }

    /// Records the equation `left == right` of a valuation in `constants`.
    fn assign_constant(
        &self,
        left: &Expr,
        right: &Expr,
        constants: &mut BTreeMap<String, TermKind>,
    ) -> Result<(), String> {
        let ExprKind::Term(TermKind::Unknown(name)) = &left.kind else {
            return Err(format!("expected an unknown before `==`, found `{left}`"));
        };
        let ExprKind::Term(value @ TermKind::Constant(_)) = &right.kind else {
            let expected = format!("an integer or a symbol as the value of `?{name}`");
            return Err(format!("expected {expected}, found `{right}`"));
        };
        if !self.constants.iter().any(|(known, _)| known == name) {
            return Err(format!("the program has no unknown `?{name}`"));
        }
        if constants.contains_key(name) {
            return Err(format!("`?{name}` is given two values"));
        }
        constants.insert(name.clone(), value.clone());
        Ok(())
    }

    /// Records whether the `maybe` facts with the text of `atom` are present. `presence` has `None`
    /// for each fact that the valuation has not mentioned yet.
    fn assign_fact(
        &self,
        atom: &Atom,
        is_present: bool,
        presence: &mut [Option<bool>],
    ) -> Result<(), String> {
        let indices: Vec<usize> =
            self.facts.iter().positions(|fact| have_same_text(fact, atom)).collect();
        if indices.is_empty() {
            return Err(format!("the program has no fact `maybe {atom}`"));
        }
        for index in indices {
            if presence[index] == Some(!is_present) {
                return Err(format!("`{atom}` is listed as both present and absent"));
            }
            presence[index] = Some(is_present);
        }
        Ok(())
    }

    /// Returns the first assumption that the valuation violates, if any.
    pub fn violated_assumption(&self, valuation: &Valuation) -> Option<&Assumption> {
        self.assumptions.iter().find(|assumption| !valuation.satisfies(assumption))
    }

    /// Returns the valuation as text. Its literals can be converted back with
    /// [`Unknowns::read_valuation`].
    pub fn show(&self, valuation: &Valuation) -> String {
        let mut literals = Vec::new();
        for (name, _) in &self.constants {
            if let Some(value) = valuation.constants.get(name) {
                literals.push(format!("?{name} == {value}"));
            }
        }
        for (fact, &is_present) in self.facts.iter().zip(&valuation.is_present) {
            literals.push(if is_present { fact.to_string() } else { format!("notin {fact}") });
        }
        literals.join(", ")
    }
}

fn have_same_text(left: &Atom, right: &Atom) -> bool {
    left.to_string() == right.to_string()
}

impl Valuation {
    /// Whether an assumption holds. It does not if either side has no value.
    fn satisfies(&self, assumption: &Assumption) -> bool {
        let Some(left) = self.evaluate(&assumption.left) else { return false };
        let Some(right) = self.evaluate(&assumption.right) else { return false };
        match assumption.comparator {
            Comparator::Eq => left == right,
            Comparator::Ne => left != right,
            Comparator::Lt => left < right,
            Comparator::Le => left <= right,
            Comparator::Gt => left > right,
            Comparator::Ge => left >= right,
        }
    }

    /// Evaluates an expression. Returns `None` if it has no value, for example after a division by
    /// zero.
    fn evaluate(&self, expr: &Expr) -> Option<Scalar> {
        let integer = |expr: &Expr| match self.evaluate(expr)? {
            Scalar::Integer(integer) => Some(integer),
            Scalar::Other(_) => None,
        };
        let value = match &expr.kind {
            ExprKind::Term(TermKind::Unknown(name)) => {
                return self.constants.get(name)?.constant().map(Scalar::from);
            }
            ExprKind::Term(term) => return term.constant().map(Scalar::from),
            ExprKind::Apply(..) | ExprKind::Comprehension(_) => return None,
            ExprKind::Negate(inner) => integer(inner)?.checked_neg()?,
            ExprKind::Binary(operator, left, right) => {
                let left = integer(left)?;
                let right = integer(right)?;
                match operator {
                    BinaryOperator::Add => left.checked_add(right)?,
                    BinaryOperator::Subtract => left.checked_sub(right)?,
                    BinaryOperator::Multiply => left.checked_mul(right)?,
                    BinaryOperator::Divide => left.checked_div(right)?,
                    BinaryOperator::Remainder => left.checked_rem(right)?,
                }
            }
        };
        Some(Scalar::Integer(value))
    }

    /// Returns the trees of the program for this valuation: unknown constants become values, and
    /// absent facts are removed.
    pub fn apply(&self, trees: &[Ast]) -> Vec<Ast> {
        // The flags are in source order, so each `maybe` fact consumes the next one.
        let mut presence = self.is_present.iter().copied();
        let mut trees = trees.to_vec();
        for tree in &mut trees {
            let mut remaining = Vec::with_capacity(tree.items.len());
            for mut item in std::mem::take(&mut tree.items) {
                if let ItemKind::Fact(fact) = &item.kind
                    && (fact.maybe || fact.atom.arguments.iter().any(Argument::is_unknown))
                {
                    tree.unknown_facts.push(fact.atom.clone());
                }
                if let ItemKind::Fact(fact) = &mut item.kind
                    && fact.maybe
                {
                    fact.maybe = false;
                    let is_present = presence.next().unwrap_or(true);
                    if !is_present {
                        continue;
                    }
                }
                if !matches!(item.kind, ItemKind::Declaration(Declaration::Assume(_))) {
                    change::parts([&mut item], |part| self.substitute(part));
                }
                remaining.push(item);
            }
            tree.items = remaining;

            for rule in &mut tree.facts_with_body {
                change::Visitor(|part| self.substitute(part)).atom(&mut rule.head);
            }
        }
        trees
    }

    /// Replaces a part of an item by its value, if it is an unknown constant.
    fn substitute(&self, part: change::Part<'_>) {
        if let change::Part::Term(term, _) = part
            && let TermKind::Unknown(name) = term
            && let Some(value) = self.constants.get(name)
        {
            *term = value.clone();
        }
    }
}

/// A value of an assumption. The order is that of the language (semantics §1). An expression that
/// exceeds 128 bits has no value.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Scalar {
    Integer(i128),
    Other(Constant),
}

impl From<&Constant> for Scalar {
    fn from(constant: &Constant) -> Self {
        match constant.integer() {
            Some(integer) => Scalar::Integer(integer.into()),
            None => Scalar::Other(constant.clone()),
        }
    }
}

/// The state of [`Unknowns::collect`].
struct Collector {
    /// Whether the first column of each relation is its location.
    first_column: bool,
    roles: Vec<DeclaredRole>,
    unknowns: Unknowns,
    /// The names in `unknowns.constants`, for fast lookup.
    names: BTreeSet<String>,
    diagnostics: Vec<Diagnostic>,
}

impl Collector {
    fn add_fact(&mut self, fact: &Fact) {
        let atom = &fact.atom;
        // In the hash spelling, `node(a);` adds `a` to the network.
        let declares_node = !self.first_column && atom.is_built_in_node();

        // A proof takes the roles from one valuation, so they must be the same in all.
        let describes_network =
            declares_node || self.roles.iter().any(|role| role.name.text == atom.name.text);

        if describes_network && (fact.maybe || atom.arguments.iter().any(Argument::is_unknown)) {
            let message = format!("`{}` describes the network, so it cannot be unknown", atom.name);
            let error =
                Diagnostic::at(codes::MISPLACED_UNKNOWN, atom.span, message, "must be given");
            self.diagnostics.push(error.help("give the unknown fact to another relation"));
        }

        if fact.maybe {
            if !matches!(atom.time, None | Some((Time::At(_), _))) {
                // The resolver reports the wrong suffix.
                return;
            }
            self.unknowns.facts.push(atom.clone());
        }

        if let Some(location) = &atom.location
            && matches!(location.kind, TermKind::Unknown(_))
        {
            self.report_unknown_location(location.span);
        }
        for (column, argument) in atom.arguments.iter().enumerate() {
            let Argument::Expr(expr) = argument else { continue };
            if let ExprKind::Term(TermKind::Unknown(name)) = &expr.kind {
                if self.first_column && column == 0 {
                    self.report_unknown_location(expr.span);
                } else if self.names.insert(name.clone()) {
                    self.unknowns.constants.push((name.clone(), expr.span));
                }
            } else if has_unknown(expr) {
                let message = "a fact computes with an unknown constant";
                self.report(expr.span, message, "not a constant");
            }
        }
    }

    fn report_unknown_location(&mut self, span: Span) {
        self.report(span, "the location of a fact is unknown", "not a node");
    }

    /// Reports each unknown constant in an item that cannot have any.
    fn reject_unknowns(&mut self, item: &Item) {
        let message = match item.kind {
            ItemKind::Rule(_) => "an unknown constant in a rule",
            _ => "an unknown constant in a declaration",
        };
        read::parts([item], |part| {
            if let read::Part::Term(TermKind::Unknown(_), span) = part {
                self.report(span, message, "not a constant");
            }
        });
    }

    fn add_assumption(&mut self, assumption: &Assumption) {
        let Assumption { left, right, .. } = assumption;
        self.check_operand(left);
        self.check_operand(right);
        if !has_unknown(left) && !has_unknown(right) {
            let message = "an assumption without an unknown constant";
            self.report(left.span.to(right.span), message, "nothing unknown");
        }
        self.unknowns.assumptions.push(assumption.clone());
    }

    /// Checks that an expression in an assumption is arithmetic over values and the unknown
    /// constants of facts.
    fn check_operand(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Term(term) if term.is_constant() => {}
            ExprKind::Term(TermKind::Unknown(name)) if self.names.contains(name) => {}
            ExprKind::Term(TermKind::Unknown(name)) => {
                let message = format!("an assumption about `?{name}`, which is in no fact");
                self.report(expr.span, &message, "not in a fact");
            }
            ExprKind::Term(_) => {
                self.report(expr.span, "an assumption about a variable", "not a constant");
            }
            ExprKind::Negate(inner) => self.check_operand(inner),
            ExprKind::Apply(..) | ExprKind::Comprehension(_) => {
                self.report(
                    expr.span,
                    "an assumption about a tuple, a set or a map",
                    "not an integer or a symbol",
                );
            }
            ExprKind::Binary(_, left, right) => {
                self.check_operand(left);
                self.check_operand(right);
            }
        }
    }

    fn report(&mut self, span: Span, message: &str, label: &str) {
        let help = "make each unknown a whole column of a fact, such as `limit(?v);`, which rules \
                    read as `limit(V)`, and restrict it with `assume ?v > 0;`";
        let error = Diagnostic::at(codes::MISPLACED_UNKNOWN, span, message, label);
        self.diagnostics.push(error.help(help));
    }
}

fn has_unknown(expr: &Expr) -> bool {
    let mut found = false;
    let mut visitor = read::Visitor(|part: read::Part<'_>| {
        found |= matches!(part, read::Part::Term(TermKind::Unknown(_), _));
    });
    visitor.expr(expr);
    found
}

/// Lists the unknown constants and the `maybe` facts as the program writes them, without values.
impl fmt::Display for Unknowns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let constants = self.constants.iter().map(|(name, _)| format!("?{name}"));
        let facts = self.facts.iter().map(|fact| format!("maybe {fact}"));
        f.write_str(&constants.chain(facts).join(", "))
    }
}
