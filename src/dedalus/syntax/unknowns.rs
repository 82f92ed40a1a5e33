//! Unknown inputs: constants `?v`, facts that may be absent (`maybe`), and assumptions about them
//! (`assume`).
//!
//! A program with unknown inputs stands for a set of programs, one for each valuation. A valuation
//! is written like the body of a rule: `?v == 1, p(#a, x), notin q(#a, y)`. It gives each constant
//! a value, and says which of the `maybe` facts are present.

use super::ast::{
    Argument, Assumption, Ast, Atom, BinaryOperator, Comparator, Declaration, Expr, ExprKind, Item,
    ItemKind, Literal, LiteralKind, TermKind, Time,
};
use super::visit::{change, read};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::value::Constant;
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
    pub given: Vec<bool>,
}

impl Unknowns {
    /// Collects the unknown inputs from the syntax trees of a program. Also returns diagnostics
    /// about unknowns in places where none are allowed.
    pub fn collect(trees: &[Ast]) -> (Self, Vec<Diagnostic>) {
        let mut collector = Collector {
            first_column: !trees.iter().any(Ast::marks_locations),
            unknowns: Unknowns::default(),
            names: BTreeSet::new(),
            diagnostics: Vec::new(),
        };
        for item in trees.iter().flat_map(|tree| &tree.items) {
            match &item.kind {
                ItemKind::Fact(fact) => collector.fact(&fact.atom, fact.maybe),
                ItemKind::Declaration(Declaration::Assume(_)) => {}
                kind => read::parts([item], |part| {
                    if let read::Part::Term(TermKind::Unknown(_), span) = part {
                        let place = if matches!(kind, ItemKind::Rule(_)) {
                            "a rule"
                        } else {
                            "a declaration"
                        };
                        collector.misplaced(
                            span,
                            &format!("an unknown constant in {place}"),
                            "not a constant",
                        );
                    }
                }),
            }
        }
        for item in trees.iter().flat_map(|tree| &tree.items) {
            if let ItemKind::Declaration(Declaration::Assume(assumptions)) = &item.kind {
                for assumption in assumptions {
                    collector.assumed(&assumption.left);
                    collector.assumed(&assumption.right);
                    if !has_unknown(&assumption.left) && !has_unknown(&assumption.right) {
                        let span = assumption.left.span.to(assumption.right.span);
                        collector.misplaced(
                            span,
                            "an assumption without an unknown constant",
                            "nothing unknown",
                        );
                    }
                    collector.unknowns.assumptions.push(assumption.clone());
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
        let first =
            self.facts.iter().enumerate().filter(|&(index, fact)| self.fact(fact) == Some(index));
        Unknowns { facts: first.map(|(_, fact)| fact.clone()).collect(), ..self.clone() }
    }

    /// Converts a valuation of `distinct`, the result of [`Self::distinct`], into one of these
    /// unknown inputs.
    #[must_use]
    pub fn repeated(&self, distinct: &Unknowns, valuation: &Valuation) -> Valuation {
        let given = |fact: &Atom| distinct.fact(fact).is_none_or(|index| valuation.given[index]);
        Valuation {
            constants: valuation.constants.clone(),
            given: self.facts.iter().map(given).collect(),
        }
    }

    /// The index of the first fact with the same text as `atom`.
    fn fact(&self, atom: &Atom) -> Option<usize> {
        self.facts.iter().position(|known| same(known, atom))
    }

    /// Returns a valuation in which every fact is present and each constant has its own symbol,
    /// which does not occur in `trees`.
    pub fn stand_ins(&self, trees: &[Ast]) -> Valuation {
        let mut taken = BTreeSet::new();
        read::parts(trees.iter().flat_map(|tree| &tree.items), |part| {
            if let read::Part::Term(TermKind::Constant(constant), _) = part {
                constant.each_symbol(&mut |symbol| {
                    taken.insert(symbol);
                });
            }
        });
        let stand_in = |name: &String| {
            let mut symbol = format!("?{name}");
            while taken.contains(symbol.as_str()) {
                symbol.insert(0, '?');
            }
            symbol.into()
        };
        Valuation {
            constants: self
                .constants
                .iter()
                .map(|(name, _)| (name.clone(), stand_in(name)))
                .collect(),
            given: vec![true; self.facts.len()],
        }
    }

    /// Converts the literals of a valuation. Each unknown must have exactly one value.
    ///
    /// # Errors
    /// Returns one sentence that describes the problem.
    pub fn read(&self, literals: &[LiteralKind]) -> Result<Valuation, String> {
        let mut valuation =
            Valuation { constants: BTreeMap::new(), given: vec![false; self.facts.len()] };
        let mut said = vec![false; self.facts.len()];
        for literal in literals {
            let (atom, given) = match literal {
                LiteralKind::Comparison(left, Comparator::Eq, right) => {
                    let ExprKind::Term(TermKind::Unknown(name)) = &left.kind else {
                        return Err(format!("expected an unknown before `==`, found `{left}`"));
                    };
                    let value = match &right.kind {
                        ExprKind::Term(value) if value.is_constant() => value,
                        _ => {
                            let expected =
                                format!("an integer or a symbol as the value of `?{name}`");
                            return Err(format!("expected {expected}, found `{right}`"));
                        }
                    };
                    if !self.constants.iter().any(|(known, _)| known == name) {
                        return Err(format!("the program has no unknown `?{name}`"));
                    }
                    if valuation.constants.insert(name.clone(), value.clone()).is_some() {
                        return Err(format!("`?{name}` is given two values"));
                    }
                    continue;
                }
                LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::Forall(..) => {
                    return Err(format!("expected `?v == value` or a fact, found `{literal}`"));
                }
                LiteralKind::Positive(atom) => (atom, true),
                LiteralKind::Negative(atom) => (atom, false),
            };
            let mut found = false;
            for (i, _) in self.facts.iter().enumerate().filter(|(_, fact)| same(fact, atom)) {
                if said[i] && valuation.given[i] != given {
                    return Err(format!("`{atom}` is listed as both present and absent"));
                }
                (said[i], valuation.given[i], found) = (true, given, true);
            }
            if !found {
                return Err(format!("the program has no fact `maybe {atom}`"));
            }
        }
        let missing =
            self.constants.iter().find(|(name, _)| !valuation.constants.contains_key(name));
        if let Some((name, _)) = missing {
            return Err(format!("no value for `?{name}`"));
        }
        match said.iter().position(|said| !said) {
            Some(i) => Err(format!("it does not say whether `{}` is given", self.facts[i])),
            None => Ok(valuation),
        }
    }

    /// Returns the first assumption that the valuation violates, if any.
    pub fn broken(&self, valuation: &Valuation) -> Option<&Assumption> {
        self.assumptions.iter().find(|assumption| {
            let (left, right) =
                (valuation.value(&assumption.left), valuation.value(&assumption.right));
            let order = left.zip(right).map(|(left, right)| left.cmp(&right));
            !order.is_some_and(|order| match assumption.comparator {
                Comparator::Eq => order.is_eq(),
                Comparator::Ne => order.is_ne(),
                Comparator::Lt => order.is_lt(),
                Comparator::Le => order.is_le(),
                Comparator::Gt => order.is_gt(),
                Comparator::Ge => order.is_ge(),
            })
        })
    }

    /// Returns the valuation as text. Its literals can be converted back with [`Unknowns::read`].
    pub fn show(&self, valuation: &Valuation) -> String {
        let value = |name: &String| {
            valuation.constants.get(name).map(|value| format!("?{name} == {value}"))
        };
        let constants = self.constants.iter().filter_map(|(name, _)| value(name));
        let facts = self.facts.iter().zip(&valuation.given);
        let facts =
            facts.map(|(fact, given)| format!("{}{fact}", if *given { "" } else { "notin " }));
        constants.chain(facts).collect::<Vec<_>>().join(", ")
    }
}

/// Whether two atoms have the same text.
fn same(left: &Atom, right: &Atom) -> bool {
    left.to_string() == right.to_string()
}

impl Valuation {
    /// Evaluates an expression. Returns `None` if it has no value, for example after a division by
    /// zero.
    fn value(&self, expr: &Expr) -> Option<Scalar> {
        let integer = |expr: &Expr| match self.value(expr)? {
            Scalar::Integer(integer) => Some(integer),
            Scalar::Other(_) => None,
        };
        let value = match &expr.kind {
            ExprKind::Term(TermKind::Unknown(name)) => {
                return self.constants.get(name)?.constant().map(Scalar::from);
            }
            ExprKind::Term(term) => return term.constant().map(Scalar::from),
            ExprKind::Apply(..) => return None,
            ExprKind::Negate(inner) => integer(inner)?.checked_neg()?,
            ExprKind::Binary(operator, left, right) => {
                let (left, right) = (integer(left)?, integer(right)?);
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
        let mut given = self.given.iter();
        let mut trees = trees.to_vec();
        for tree in &mut trees {
            tree.items.retain_mut(|item| match &mut item.kind {
                ItemKind::Fact(fact) if fact.maybe => {
                    fact.maybe = false;
                    let is_given = *given.next().unwrap_or(&true);
                    tree.absent.extend((!is_given).then(|| fact.atom.clone()));
                    is_given
                }
                _ => true,
            });
            let is_assumption =
                |kind: &ItemKind| matches!(kind, ItemKind::Declaration(Declaration::Assume(_)));
            change::parts(
                tree.items.iter_mut().filter(|item| !is_assumption(&item.kind)),
                |part| {
                    if let change::Part::Term(kind, _) = part
                        && let TermKind::Unknown(name) = kind
                        && let Some(value) = self.constants.get(name)
                    {
                        *kind = value.clone();
                    }
                },
            );
        }
        trees
    }
}

impl Ast {
    /// Returns whether an atom of a rule or fact has a location with `#`.
    pub fn marks_locations(&self) -> bool {
        self.items.iter().any(Item::marks_locations)
    }
}

impl Item {
    /// Returns whether this is a rule or a fact in which an atom has a location with `#`.
    pub fn marks_locations(&self) -> bool {
        match &self.kind {
            ItemKind::Fact(fact) => fact.atom.location.is_some(),
            ItemKind::Rule(rule) => {
                rule.head.location.is_some()
                    || rule.body.iter().flat_map(Literal::atoms).any(|atom| atom.location.is_some())
            }
            ItemKind::Include(_) | ItemKind::Declaration(_) => false,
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
        constant.integer().map_or_else(
            || Scalar::Other(constant.clone()),
            |integer| Scalar::Integer(integer.into()),
        )
    }
}

struct Collector {
    first_column: bool,
    unknowns: Unknowns,
    names: BTreeSet<String>,
    diagnostics: Vec<Diagnostic>,
}

impl Collector {
    fn fact(&mut self, atom: &Atom, maybe: bool) {
        let names_network = !self.first_column
            && atom.location.is_none()
            && atom.name.text == "node"
            && atom.arguments.len() == 1;
        if maybe {
            if names_network {
                self.misplaced(
                    atom.span,
                    "a `node` fact cannot be `maybe`, because the network is known",
                    "must be given",
                );
            }
            if !matches!(atom.time, None | Some((Time::At(_), _))) {
                // The resolver reports the wrong suffix.
                return;
            }
            self.unknowns.facts.push(atom.clone());
        }
        if let Some(location) = &atom.location
            && matches!(location.kind, TermKind::Unknown(_))
        {
            self.misplaced(location.span, "the location of a fact is unknown", "not a node");
        }
        for (column, argument) in atom.arguments.iter().enumerate() {
            let Argument::Expr(expr) = argument else { continue };
            match &expr.kind {
                ExprKind::Term(TermKind::Unknown(_))
                    if (self.first_column && column == 0) || names_network =>
                {
                    self.misplaced(expr.span, "the location of a fact is unknown", "not a node");
                }
                ExprKind::Term(TermKind::Unknown(name)) if self.names.insert(name.clone()) => {
                    self.unknowns.constants.push((name.clone(), expr.span));
                }
                ExprKind::Term(_) => {}
                _ if has_unknown(expr) => {
                    self.misplaced(
                        expr.span,
                        "a fact computes with an unknown constant",
                        "not a constant",
                    );
                }
                _ => {}
            }
        }
    }

    fn assumed(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Term(term) if term.is_constant() => {}
            ExprKind::Term(TermKind::Unknown(name)) if self.names.contains(name) => {}
            ExprKind::Term(TermKind::Unknown(name)) => {
                let message = format!("an assumption about `?{name}`, which is in no fact");
                self.misplaced(expr.span, &message, "not in a fact");
            }
            ExprKind::Term(_) => {
                self.misplaced(expr.span, "an assumption about a variable", "not a constant");
            }
            ExprKind::Negate(inner) => self.assumed(inner),
            ExprKind::Apply(..) => {
                self.misplaced(
                    expr.span,
                    "an assumption about a tuple, a set or a map",
                    "not an integer or a symbol",
                );
            }
            ExprKind::Binary(_, left, right) => {
                self.assumed(left);
                self.assumed(right);
            }
        }
    }

    fn misplaced(&mut self, span: Span, message: &str, label: &str) {
        self.diagnostics.push(Diagnostic::at(codes::MISPLACED_UNKNOWN, span, message, label).help(
            "an unknown `?v` is a whole column of a fact; restrict its value with `assume ?v > 0;`",
        ));
    }
}

fn has_unknown(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Term(kind) => matches!(kind, TermKind::Unknown(_)),
        ExprKind::Negate(inner) => has_unknown(inner),
        ExprKind::Apply(_, parts) => parts.iter().any(has_unknown),
        ExprKind::Binary(_, left, right) => has_unknown(left) || has_unknown(right),
    }
}

/// Lists the unknown constants and the `maybe` facts as the program writes them, without values.
impl fmt::Display for Unknowns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let constants = self.constants.iter().map(|(name, _)| format!("?{name}"));
        let facts = self.facts.iter().map(|fact| format!("maybe {fact}"));
        f.write_str(&constants.chain(facts).collect::<Vec<_>>().join(", "))
    }
}
