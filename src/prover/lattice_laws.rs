//! Proves with Z3 that joins which a program declares are associative, commutative and idempotent
//! for all values.
//!
//! The resolver checks these laws on small values. That finds mistakes, but is no proof, so
//! theorems do not use such types. If Z3 finds no counterexample among all values, they do.
//!
//! **Encoding.** A value is a tuple of fields. A field that merges as a `set` is an array of truth
//! values. All other fields are real numbers. That is sufficient because clauses without arithmetic
//! only compare such fields: each finite total order is a part of the real numbers. Constants are
//! numbered in their order. Arrays may be infinite sets, and real numbers are dense, so there are
//! more values here than in programs. This can only prevent a proof.
//!
//! `bottom` stands for `{}`, which `|` ignores although it has a place in the order.
//!
//! Clauses that compute numbers, and fields with other types, are not supported. Then there is no
//! proof. Neither is there one if a clause puts a field into a set, because theorems assume that a
//! join creates no values that could nest forever.

use crate::smt::script::{Answer, WORK, satisfiable};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::{Call, Function};
use dedalus::lattice::{Lattice, OwnLattice};
use dedalus::program::clauses::Clauses;
use dedalus::program::rule::Comparator;
use dedalus::program::{Condition, Expr, HeadTerm, Pattern, Program, Rule, Term, Value};
use semantics::budget::Budget;
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::{Mutex, PoisonError};

/// Tries to prove the laws of all declared joins that a program uses. Removes the warnings about
/// those that are proved.
pub fn prove(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let lattices = program.relations.iter().filter_map(|relation| relation.lattice.as_ref());
    for own in lattices.flat_map(Lattice::declared_joins).map(|own| &own.meaning) {
        let Some(clauses) = clauses(&*own.join) else { continue };
        if own.proved.get().is_none()
            && script(own, clauses).is_some_and(|script| is_refuted(&script))
        {
            let _ = own.proved.set(());
        }
        if own.proved.get().is_some() {
            let spans: BTreeSet<_> = clauses.iter().map(|clause| clause.head.span).collect();
            let is_about = |finding: &Diagnostic| {
                finding.primary.as_ref().is_some_and(|at| spans.contains(&at.span))
            };
            diagnostics
                .retain(|finding| finding.code != codes::SMALL_VALUES_ONLY || !is_about(finding));
        }
    }
}

fn clauses(join: &dyn Call) -> Option<&[Rule]> {
    (join as &dyn Any).downcast_ref::<Clauses>()?.0.get().map(Vec::as_slice)
}

/// Returns whether Z3 shows that a script has no model. A program is read again for each of its
/// instances, so the answers are remembered.
fn is_refuted((text, assertions): &(String, usize)) -> bool {
    static KNOWN: Mutex<BTreeMap<String, bool>> = Mutex::new(BTreeMap::new());
    if let Some(&known) = KNOWN.lock().unwrap_or_else(PoisonError::into_inner).get(text) {
        return known;
    }
    let refuted =
        satisfiable(text, *assertions, WORK / 10, &Budget::default()) == Answer::Unsatisfiable;
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner).insert(text.clone(), refuted);
    refuted
}

/// A value in SMT-LIB.
#[derive(Debug, Clone)]
enum Symbolic {
    Plain(String),
    Set(String),
    Tuple(Vec<Symbolic>),
}

const SET: &str = "(Array Real Bool)";

/// Returns a script that has a model if the join breaks a law, with the number of its assertions.
/// Returns `None` if the clauses are not supported.
fn script(own: &OwnLattice, clauses: &[Rule]) -> Option<(String, usize)> {
    let mut writer = Writer {
        clauses,
        constants: constants(clauses)?,
        text: String::new(),
        fresh: 0,
        assertions: 0,
    };
    writer.text.push_str("(declare-const bottom Real)\n");
    let [a, b, c] = [writer.any(own)?, writer.any(own)?, writer.any(own)?];
    let (twice, _) = writer.join(&a, &a)?;
    let (ab, is_defined) = writer.join(&a, &b)?;
    let (ba, _) = writer.join(&b, &a)?;
    let (bc, _) = writer.join(&b, &c)?;
    let (first, _) = writer.join(&ab, &c)?;
    let (last, _) = writer.join(&a, &bc)?;
    let laws = [is_defined, equal(&twice, &a)?, equal(&ab, &ba)?, equal(&first, &last)?];
    writer.assert(&format!("(not (and {}))", laws.join(" ")));
    Some((writer.text, writer.assertions))
}

/// Returns a number for each constant of the clauses, in their order.
fn constants(clauses: &[Rule]) -> Option<BTreeMap<Value, usize>> {
    let mut found = BTreeSet::new();
    for clause in clauses {
        for part in clause.exprs().flat_map(Expr::parts) {
            match part {
                Expr::Constant(value) => _ = found.insert(*value),
                Expr::Negate(_) | Expr::Binary(..) => return None,
                _ => {}
            }
        }
        for term in clause.positive.iter().flat_map(|atom| &atom.terms) {
            if let Term::Constant(value) = term {
                found.insert(*value);
            }
        }
    }
    Some(found.into_iter().zip(0..).collect())
}

struct Writer<'a> {
    clauses: &'a [Rule],
    constants: BTreeMap<Value, usize>,
    text: String,
    fresh: usize,
    assertions: usize,
}

impl Writer<'_> {
    fn assert(&mut self, condition: &str) {
        let _ = writeln!(self.text, "(assert {condition})");
        self.assertions += 1;
    }

    fn declare(&mut self, sort: &str) -> String {
        self.fresh += 1;
        let name = format!("x{}", self.fresh);
        let _ = writeln!(self.text, "(declare-const {name} {sort})");
        name
    }

    /// Declares any value of a type.
    fn any(&mut self, own: &OwnLattice) -> Option<Symbolic> {
        let field = |field: &Option<Lattice>| match field {
            None | Some(Lattice::Max | Lattice::Min) => Some(Symbolic::Plain(self.declare("Real"))),
            Some(Lattice::Set) => Some(Symbolic::Set(self.declare(SET))),
            Some(_) => None,
        };
        Some(Symbolic::Tuple(own.fields.iter().map(field).collect::<Option<Vec<_>>>()?))
    }

    /// Returns the join of two values, and the condition that some clause applies. The result has
    /// names of its own, so that repeated joins stay short.
    fn join(&mut self, a: &Symbolic, b: &Symbolic) -> Option<(Symbolic, String)> {
        let mut applicable = Vec::new();
        let mut results = Vec::new();
        for clause in self.clauses {
            let (condition, result) = self.apply(clause, [a, b])?;
            applicable.push(condition);
            results.push(result);
        }
        let named = self.like(a)?;
        let mut equation = "true".to_string();
        for (condition, result) in applicable.iter().zip(&results).rev() {
            equation = format!("(ite {condition} {} {equation})", equal(&named, result)?);
        }
        self.assert(&equation);
        Some((named, format!("(or false {})", applicable.join(" "))))
    }

    /// Declares a value with the fields of another.
    fn like(&mut self, value: &Symbolic) -> Option<Symbolic> {
        match value {
            Symbolic::Plain(_) => Some(Symbolic::Plain(self.declare("Real"))),
            Symbolic::Set(_) => Some(Symbolic::Set(self.declare(SET))),
            Symbolic::Tuple(fields) => Some(Symbolic::Tuple(
                fields.iter().map(|field| self.like(field)).collect::<Option<Vec<_>>>()?,
            )),
        }
    }

    /// Returns when a clause applies to two values, and its result.
    fn apply(&self, clause: &Rule, values: [&Symbolic; 2]) -> Option<(String, Symbolic)> {
        let mut known: Vec<Option<Symbolic>> = vec![None; clause.variables.len()];
        let mut conditions = vec!["true".to_string()];
        for (term, value) in clause.positive.first()?.terms.iter().zip(values) {
            match term {
                Term::Anonymous => {}
                Term::Constant(constant) => {
                    conditions.push(equal(&self.constant(*constant)?, value)?)
                }
                Term::Variable(variable) => match &known[variable.0 as usize] {
                    Some(other) => conditions.push(equal(other, value)?),
                    None => known[variable.0 as usize] = Some(value.clone()),
                },
            }
        }
        for condition in &clause.conditions {
            match condition {
                Condition::Member { pattern, value, each: false, .. } => {
                    let value = self.value(value, &known)?;
                    self.matches(pattern, &value, &mut known, &mut conditions)?;
                }
                Condition::Member { .. } => return None,
                Condition::Bind { variable, value, .. } => {
                    known[variable.0 as usize] = Some(self.value(value, &known)?);
                }
                Condition::Compare { comparator, left, right, .. } => {
                    conditions.push(self.compare(*comparator, left, right, &known)?);
                }
            }
        }
        let Some(HeadTerm::Expr(result)) = clause.head.terms.first() else { return None };
        Some((format!("(and {})", conditions.join(" ")), self.value(result, &known)?))
    }

    fn matches(
        &self,
        pattern: &Pattern,
        value: &Symbolic,
        known: &mut [Option<Symbolic>],
        conditions: &mut Vec<String>,
    ) -> Option<()> {
        match (pattern, value) {
            (Pattern::Any, _) => {}
            (Pattern::Bind(variable), _) => known[variable.0 as usize] = Some(value.clone()),
            (Pattern::Equal(expr), _) => conditions.push(equal(&self.value(expr, known)?, value)?),
            (Pattern::Tuple(patterns), Symbolic::Tuple(fields))
                if patterns.len() == fields.len() =>
            {
                for (pattern, field) in patterns.iter().zip(fields) {
                    self.matches(pattern, field, known, conditions)?;
                }
            }
            (Pattern::Tuple(_), _) => return None,
        }
        Some(())
    }

    fn constant(&self, value: Value) -> Option<Symbolic> {
        if value.elements() == Some(&[]) {
            return Some(Symbolic::Set(format!("((as const {SET}) false)")));
        }
        value.compound().is_none().then(|| Symbolic::Plain(format!("{}.0", self.constants[&value])))
    }

    fn value(&self, expr: &Expr, known: &[Option<Symbolic>]) -> Option<Symbolic> {
        let (function, parts) = match expr {
            Expr::Constant(value) => return self.constant(*value),
            Expr::Variable(variable) => return known[variable.0 as usize].clone(),
            Expr::Negate(_) | Expr::Binary(..) => return None,
            Expr::Apply(function, parts) => (function, parts),
        };
        if *function == Function::Set && expr.variables().next().is_some() {
            return None;
        }
        let parts = parts.iter().map(|part| self.value(part, known)).collect::<Option<Vec<_>>>()?;
        match (function, &parts[..]) {
            (Function::Tuple, _) => Some(Symbolic::Tuple(parts)),
            (Function::Set, _) => {
                let mut set = format!("((as const {SET}) false)");
                for part in &parts {
                    let Symbolic::Plain(part) = part else { return None };
                    set = format!("(store {set} {part} true)");
                }
                Some(Symbolic::Set(set))
            }
            (
                Function::Max | Function::Min | Function::Join(Lattice::Max | Lattice::Min),
                [Symbolic::Plain(a), Symbolic::Plain(b)],
            ) => {
                let order = if matches!(function, Function::Max | Function::Join(Lattice::Max)) {
                    ">="
                } else {
                    "<="
                };
                let best = format!("(ite ({order} {a} {b}) {a} {b})");
                let join = format!("(ite (= {a} bottom) {b} (ite (= {b} bottom) {a} {best}))");
                Some(Symbolic::Plain(if matches!(function, Function::Join(_)) {
                    join
                } else {
                    best
                }))
            }
            (Function::Join(Lattice::Set), [Symbolic::Set(a), Symbolic::Set(b)]) => {
                Some(Symbolic::Set(union(a, b)))
            }
            _ => None,
        }
    }

    fn compare(
        &self,
        comparator: Comparator,
        left: &Expr,
        right: &Expr,
        known: &[Option<Symbolic>],
    ) -> Option<String> {
        // The resolver writes `A >= B` for sets as a function, which is 1 if A contains B.
        if let (
            Comparator::Eq,
            Expr::Apply(Function::Above(Lattice::Set), parts),
            Expr::Constant(Value::Int(1)),
        ) = (comparator, left, right)
        {
            let [Symbolic::Set(a), Symbolic::Set(b)] =
                [self.value(&parts[0], known)?, self.value(&parts[1], known)?]
            else {
                return None;
            };
            return Some(format!("(= {} {a})", union(&a, &b)));
        }
        let (left, right) = (self.value(left, known)?, self.value(right, known)?);
        match (comparator, &left, &right) {
            (Comparator::Eq, ..) => equal(&left, &right),
            (Comparator::Ne, ..) => Some(format!("(not {})", equal(&left, &right)?)),
            (_, Symbolic::Plain(left), Symbolic::Plain(right)) => {
                let name = match comparator {
                    Comparator::Lt => "<",
                    Comparator::Le => "<=",
                    Comparator::Gt => ">",
                    _ => ">=",
                };
                Some(format!("({name} {left} {right})"))
            }
            _ => None,
        }
    }
}

fn union(a: &str, b: &str) -> String {
    format!("((_ map or) {a} {b})")
}

/// Returns the condition that two values are equal, or `None` if they are of different kinds.
fn equal(a: &Symbolic, b: &Symbolic) -> Option<String> {
    match (a, b) {
        (Symbolic::Plain(a), Symbolic::Plain(b)) | (Symbolic::Set(a), Symbolic::Set(b)) => {
            Some(format!("(= {a} {b})"))
        }
        (Symbolic::Tuple(a), Symbolic::Tuple(b)) if a.len() == b.len() => {
            let fields = a.iter().zip(b).map(|(a, b)| equal(a, b)).collect::<Option<Vec<_>>>()?;
            Some(format!("(and true {})", fields.join(" ")))
        }
        _ => None,
    }
}
