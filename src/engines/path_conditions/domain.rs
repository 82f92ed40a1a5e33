//! The values that the unknown constants can have: their types, and the comparisons after `assume`
//! (semantics §1, *Symbolic inputs*).
//!
//! The solver sees only integers, so each value gets a *place* on the number line, in the order of
//! the language. An integer is its own place, and [symbols](super::symbols) follow from 2⁶³ on.

use super::ConditionBug;
use super::sorts::Slot;
use super::symbols::SymbolPlaces;
use super::walk::{Operator, ValueFlow};
use dedalus::program::integers::goal_slices;
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{Constant, Program, SymbolId};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use syntax::ast::{Assumption, Expr, ExprKind, TermKind};
use syntax::unknowns::{Unknowns, Valuation};

/// The place of the first symbol: the greatest integer plus 1.
pub(crate) const FIRST_SYMBOL_PLACE: i128 = 1 << 63;

/// A place for each unknown constant.
pub type Point = Vec<i128>;

/// The unknown constants of a program, and the values that they can have.
#[derive(Debug, Clone)]
pub struct Domain {
    /// The names of the unknowns, without the question mark. The number of an unknown is its index
    /// here.
    pub names: Vec<String>,
    /// For each unknown, whether it is inferred to be an integer. The others can also be symbols.
    pub is_integer: Vec<bool>,
    /// An unknown that has another type for some goal than for the whole program, which is an
    /// error.
    pub disputed: Option<usize>,
    /// For tests: what the path conditions leave out.
    pub bug: Option<ConditionBug>,
    /// For each unknown, the symbol that stands for it in the template of the program.
    pub(super) stand_ins: Vec<Constant>,
    pub(super) symbols: SymbolPlaces,
    assumptions: Vec<Assumption>,
}

impl Domain {
    /// Infers the domain of `unknowns`. `template` is the program with the valuation `stand_ins`,
    /// and `fact_bodies` are the programs that compute its remaining facts.
    pub fn new(
        template: &Program,
        fact_bodies: &[Program],
        unknowns: &Unknowns,
        stand_ins: &Valuation,
    ) -> Self {
        let names: Vec<String> = unknowns.constants.iter().map(|(name, _)| name.clone()).collect();
        let stand_in = |name| stand_ins.constants[name].constant().cloned();
        let stand_ins: Vec<Constant> = names.iter().filter_map(stand_in).collect();

        let mut mentioned = BTreeSet::new();
        for program in std::iter::once(template).chain(fact_bodies) {
            let symbols = &program.symbols;
            mentioned.extend(SymbolId::range(symbols.len()).map(|id| symbols.name(id)));
        }
        for stand_in in stand_ins.iter().filter_map(Constant::symbol) {
            mentioned.remove(stand_in);
        }

        let mut domain = Domain {
            is_integer: vec![false; names.len()],
            disputed: None,
            bug: None,
            symbols: SymbolPlaces::new(
                &mentioned,
                names.len(),
                template.constants.keys().cloned().collect(),
            ),
            assumptions: unknowns.assumptions.clone(),
            names,
            stand_ins,
        };
        domain.is_integer = domain.infer_integers(template, fact_bodies);

        // One goal must not change the values for which another is checked. It cannot if each goal
        // on its own has the types of the whole program.
        domain.disputed = goal_slices(template).find_map(|slice| {
            let alone = domain.infer_integers(&slice, &[]);
            alone.iter().zip(&domain.is_integer).position(|(alone, whole)| alone != whole)
        });
        domain
    }

    /// Returns the value of each unknown at a point, by its name.
    pub fn values_at(&self, point: &[i128]) -> BTreeMap<String, TermKind> {
        let values = self.symbols.values_at(point).into_iter().map(TermKind::Constant);
        self.names.iter().cloned().zip(values).collect()
    }

    /// Returns the places of all symbols that an unknown can be.
    #[cfg(feature = "testing")]
    pub fn symbol_places(&self) -> std::ops::Range<i128> {
        FIRST_SYMBOL_PLACE..self.symbols.end
    }

    /// Iterates over the names of the unknowns that are inferred to be integers.
    pub fn integers(&self) -> impl Iterator<Item = &String> {
        let typed = self.names.iter().zip(&self.is_integer);
        typed.filter(|(_, is_integer)| **is_integer).map(|(name, _)| name)
    }

    /// Returns for each unknown whether the assumptions or the rules of a program make it an
    /// integer.
    fn infer_integers(&self, template: &Program, fact_bodies: &[Program]) -> Vec<bool> {
        let mut flow = ValueFlow::default();
        flow.add_facts(template, &self.stand_ins);
        for program in std::iter::once(template).chain(fact_bodies) {
            flow.add_rules(&mut program.clone(), &BTreeSet::new());
        }

        let numbers = 0..self.names.len();
        let mut is_integer = Vec::from_iter(numbers.map(|number| needs_integer(&flow, number)));
        self.infer_integers_from_assumptions(&mut is_integer);
        is_integer
    }

    /// Marks the unknowns with which an assumption computes, or which it orders against an integer.
    /// That can be another unknown, so we repeat until nothing changes.
    fn infer_integers_from_assumptions(&self, is_integer: &mut [bool]) {
        loop {
            let mut integers = Vec::new();
            for Assumption { left, comparator, right, .. } in &self.assumptions {
                for (side, other) in [(left, right), (right, left)] {
                    if is_computed(side)
                        || (comparator.is_ordering() && self.is_integer_expr(other, is_integer))
                    {
                        integers.extend(self.unknowns_in(side));
                    }
                }
            }

            integers.retain(|&number| !is_integer[number]);
            if integers.is_empty() {
                return;
            }
            for number in integers {
                is_integer[number] = true;
            }
        }
    }

    fn is_integer_expr(&self, expr: &Expr, is_integer: &[bool]) -> bool {
        match &expr.kind {
            ExprKind::Term(TermKind::Unknown(name)) => is_integer[self.number(name)],
            ExprKind::Term(term) => matches!(term.constant(), Some(Constant::Int(_))),
            _ => true,
        }
    }

    fn unknowns_in(&self, expr: &Expr) -> Vec<usize> {
        match &expr.kind {
            ExprKind::Term(TermKind::Unknown(name)) => vec![self.number(name)],
            ExprKind::Term(_) | ExprKind::Apply(..) | ExprKind::Comprehension(_) => Vec::new(),
            ExprKind::Negate(inner) => self.unknowns_in(inner),
            ExprKind::Binary(_, left, right) => {
                [self.unknowns_in(left), self.unknowns_in(right)].concat()
            }
        }
    }

    fn number(&self, name: &str) -> usize {
        let number = self.names.iter().position(|known| known == name);
        number.expect("internal error: an assumption about an unknown that stands in no fact")
    }

    /// Returns the types and the assumptions in SMT-LIB.
    pub(super) fn assertions(&self) -> Vec<String> {
        let mut assertions = Vec::new();
        for (number, &is_integer) in self.is_integer.iter().enumerate() {
            let end = if is_integer { FIRST_SYMBOL_PLACE } else { self.symbols.end };
            assertions.push(encode_range(&unknown_constant(number), end));
        }
        for assumption in &self.assumptions {
            assertions.push(self.encode_assumption(assumption));
        }
        assertions
    }

    /// Translates an assumption. It is false if it computes with symbols or divides by zero.
    fn encode_assumption(&self, assumption: &Assumption) -> String {
        let mut conjuncts = Vec::new();
        let mut left = self.encode_expr(&assumption.left, &mut conjuncts);
        let mut right = self.encode_expr(&assumption.right, &mut conjuncts);

        // A computed integer is below every symbol, even if it is so large that it has the place of
        // one. So if the other side is a symbol, 0 replaces the computed integer, because 0 is
        // below the places of all symbols.
        match (is_computed(&assumption.left), is_computed(&assumption.right)) {
            (true, false) => left = format!("(ite {} {left} 0)", encode_is_integer(&right)),
            (false, true) => right = format!("(ite {} {right} 0)", encode_is_integer(&left)),
            _ => {}
        }

        conjuncts.push(encode_comparison(assumption.comparator, &left, &right));
        format!("(and {})", conjuncts.join(" "))
    }

    /// Translates an expression, and appends the conditions under which it has a value to `guards`.
    fn encode_expr(&self, expr: &Expr, guards: &mut Vec<String>) -> String {
        match &expr.kind {
            ExprKind::Term(term) => self.encode_leaf(term),
            ExprKind::Apply(..) | ExprKind::Comprehension(_) => {
                unreachable!("internal error: a function in an assumption")
            }
            ExprKind::Negate(inner) => {
                format!("(- {})", self.encode_operand(inner, guards))
            }
            ExprKind::Binary(operator, left, right) => {
                let left = self.encode_operand(left, guards);
                let right = self.encode_operand(right, guards);
                if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
                    guards.push(format!("(not (= {right} 0))"));
                }
                encode_arithmetic(*operator, &left, &right)
            }
        }
    }

    /// Like [`Self::encode_expr`], for an expression that must be an integer.
    fn encode_operand(&self, expr: &Expr, guards: &mut Vec<String>) -> String {
        let text = self.encode_expr(expr, guards);
        if !is_computed(expr) {
            guards.push(encode_is_integer(&text));
        }
        text
    }

    fn encode_leaf(&self, term: &TermKind) -> String {
        if let TermKind::Unknown(name) = term {
            return unknown_constant(self.number(name));
        }
        // A `const` can stand for a tuple, a set or a map, which is above all symbols.
        let place = term.constant().and_then(|constant| self.symbols.place(constant));
        encode_integer(place.unwrap_or(self.symbols.end))
    }
}

/// Iterates over the slots into which facts put an unknown.
fn origins(flow: &ValueFlow, number: usize) -> impl Iterator<Item = Slot> {
    flow.unknowns.iter().filter(move |&&(_, unknown)| unknown == number).map(|&(slot, _)| slot)
}

/// Returns whether an unknown flows to an operator that neither accepts nor expects a symbol.
fn needs_integer(flow: &ValueFlow, number: usize) -> bool {
    let operands = &integer_operands(flow) - &slots_with_symbols(flow);
    !flow.sorts.downstream(origins(flow, number)).is_disjoint(&operands)
}

/// Returns the slots in which a symbol would make an operator fail.
fn integer_operands(flow: &ValueFlow) -> BTreeSet<Slot> {
    let mut slots = BTreeSet::new();
    for site in &flow.sites {
        match site.operator {
            Operator::Order { checked: false, .. }
            | Operator::Extremum(_)
            | Operator::InRange
            | Operator::Count => {}
            // The members of a map are its keys, which are not added up.
            Operator::SumOfCollection => {
                let is_map = !flow.sorts.sources(site.operands[1]).is_empty();
                slots.insert(site.operands[usize::from(is_map)]);
            }
            Operator::Order { checked: true, .. }
            | Operator::Binary(_)
            | Operator::Negate
            | Operator::Range
            | Operator::SumOfGroup => slots.extend(&site.operands),
        }
    }
    slots
}

/// Returns the slots that the program expects to hold symbols: a symbol flows into them, or a rule
/// tests for one, as in `X != none`.
fn slots_with_symbols(flow: &ValueFlow) -> BTreeSet<Slot> {
    let symbols = flow.constants.iter().filter(|(_, constant)| constant.symbol().is_some());
    let written: BTreeSet<Slot> = symbols.map(|&(slot, _)| slot).collect();

    let mut tested = Vec::new();
    for &(left, right) in &flow.compared {
        for (slot, other) in [(left, right), (right, left)] {
            if written.contains(&other) {
                tested.push(slot);
                tested.extend(flow.sorts.sources(slot));
            }
        }
    }
    flow.sorts.downstream(written.into_iter().chain(tested))
}

fn is_computed(expr: &Expr) -> bool {
    !matches!(expr.kind, ExprKind::Term(_))
}

/// Returns the name under which the solver knows an unknown.
pub(super) fn unknown_constant(number: usize) -> String {
    format!("u{number}")
}

fn encode_is_integer(term: &str) -> String {
    format!("(< {term} {FIRST_SYMBOL_PLACE})")
}

/// Returns the formula `i64::MIN <= term < end`.
fn encode_range(term: &str, end: i128) -> String {
    format!("(and (<= {} {term}) (< {term} {end}))", encode_integer(i64::MIN.into()))
}

/// Returns an integer in SMT-LIB, which has no negative literals.
pub(super) fn encode_integer(value: i128) -> String {
    if value < 0 { format!("(- {})", value.unsigned_abs()) } else { value.to_string() }
}

fn encode_comparison(comparator: Comparator, left: &str, right: &str) -> String {
    match comparator {
        Comparator::Eq => format!("(= {left} {right})"),
        Comparator::Ne => format!("(not (= {left} {right}))"),
        Comparator::Lt => format!("(< {left} {right})"),
        Comparator::Le => format!("(<= {left} {right})"),
        Comparator::Gt => format!("(> {left} {right})"),
        Comparator::Ge => format!("(>= {left} {right})"),
    }
}

/// Translates an arithmetic operation. Division in Dedalus truncates toward zero, whereas `div` and
/// `mod` in SMT-LIB are Euclidean. They agree unless the dividend is negative, so that case is
/// mirrored. Division by zero gives 0, as in [`super::term::compute`].
///
/// A remainder by a positive numeral is written with the quotient, which keeps it linear. Z3 then
/// sees that `T - T % 1000` is a multiple of 1000, whereas `mod` can cost it seconds per query.
pub(super) fn encode_arithmetic(operator: BinaryOperator, left: &str, right: &str) -> String {
    let truncating = |euclidean: &str| {
        let mirrored = format!("(ite (>= a 0) ({euclidean} a b) (- ({euclidean} (- a) b)))");
        format!("(let ((a {left}) (b {right})) (ite (= b 0) 0 {mirrored}))")
    };
    match operator {
        BinaryOperator::Add => format!("(+ {left} {right})"),
        BinaryOperator::Subtract => format!("(- {left} {right})"),
        BinaryOperator::Multiply => format!("(* {left} {right})"),
        BinaryOperator::Divide => truncating("div"),
        BinaryOperator::Remainder if right.parse::<NonZeroU64>().is_ok() => {
            let quotient = encode_arithmetic(BinaryOperator::Divide, "a", right);
            format!("(let ((a {left})) (- a (* {right} {quotient})))")
        }
        BinaryOperator::Remainder => truncating("mod"),
    }
}
