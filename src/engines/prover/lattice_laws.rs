//! Proves with Z3 that the joins which a program declares satisfy the *semilattice laws* for all
//! values: they are total, idempotent, commutative and associative. A state-based CRDT needs this
//! of its merge function (Shapiro et al. 2011, §2, <https://doi.org/10.1007/978-3-642-24550-3_29>).
//!
//! Lowering checks these laws on small values. That finds mistakes, but is no proof, so
//! theorems rely on such a type only if Z3 finds no counterexample among all values.
//!
//! # Example
//!
//! ```dedalus
//! lattice newest = (Time, Values: set);
//! join newest((T, V), (U, W)) = (T, V) :- T > U;
//! join newest((T, V), (U, W)) = (U, W) :- U > T;
//! join newest((T, V), (T, W)) = (T, V | W);
//! ```
//!
//! If a has `(1, {x})` and b has `(1, {y})`, both get `(1, {x, y})` by joining the other's value.
//! If the last clause returned `(T, V)`, each would keep its own, which violates commutativity.
//!
//! # Encoding
//!
//! A value is a tuple of fields. A field that merges as a `set` is an array of truth values, and
//! all other fields are real numbers. That is sufficient because clauses without arithmetic only
//! compare such fields, and each finite total order embeds into the real numbers. Constants are
//! numbered in their order. Arrays may be infinite sets, and real numbers are dense, so there are
//! more values here than in programs. This can only prevent a proof.
//!
//! A `max` or `min` field can also be ⊥, written `{}`, which `|` ignores although comparisons give
//! it a place in the order. We encode ⊥ as `bottom`, a free variable of sort `Real`, so it need not
//! be the least value.
//!
//! There is no proof for clauses that compute numbers, or for fields of other types. Nor is there a
//! proof if a clause puts a field into a set: repeated joins could then build `{x}`, `{{x}}` and so
//! on, which theorems assume cannot happen. The functions below return `None` for all that is not
//! supported.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::{Lattice, UserLattice};
use dedalus::program::clauses::FunctionClauses;
use dedalus::program::rule::Comparator;
use dedalus::program::{
    Condition, Expr, HeadTerm, Pattern, Program, Rule, Term, Value, VariableId,
};
use itertools::Itertools as _;
use semantics::budget::Budget;
use semantics::threads::lock;
use smt::script::{DEFAULT_WORK_LIMIT, ScriptAnswer, satisfiable};
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Mutex;

const SET_SORT: &str = "(Array Real Bool)";
const EMPTY_SET: &str = "((as const (Array Real Bool)) false)";

/// Tries to prove the laws of all declared joins that a program uses. For each that is proved, it
/// sets [`UserLattice::proved`], and removes the warning that only small values were checked.
pub fn prove(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    for declared in program.lattices().flat_map(Lattice::declared_joins) {
        let lattice = &declared.definition;
        let Some(clauses) = join_clauses(lattice) else { continue };
        let is_proved = lattice.proved.get().is_some()
            || violation_script(lattice, clauses).is_some_and(|script| script.is_unsatisfiable());
        if is_proved {
            let _ = lattice.proved.set(());
            diagnostics.retain(|diagnostic| !warns_of_small_values(diagnostic, clauses));
        }
    }
}

fn join_clauses(lattice: &UserLattice) -> Option<&[Rule]> {
    let join: &dyn Any = &*lattice.join;
    let FunctionClauses { written: clauses, .. } = join.downcast_ref()?;
    clauses.get().map(Vec::as_slice)
}

/// Whether a diagnostic is the warning that these clauses were only checked on small values.
fn warns_of_small_values(diagnostic: &Diagnostic, clauses: &[Rule]) -> bool {
    let Some(label) = &diagnostic.primary else { return false };
    diagnostic.code == codes::SMALL_VALUES_ONLY
        && clauses.iter().any(|clause| clause.head.span == label.span)
}

/// Returns a script that has a model if the join with these clauses violates a law.
fn violation_script(lattice: &UserLattice, clauses: &[Rule]) -> Option<Script> {
    let mut script = Script::default();
    script.text.push_str("(declare-const bottom Real)\n");
    let mut encoder = JoinEncoder { lattice, clauses, ranks: rank_constants(clauses)?, script };
    let a = encoder.declare_value()?;
    let b = encoder.declare_value()?;
    let c = encoder.declare_value()?;

    let aa = encoder.join(&a, &a)?.value;
    let Partial { value: ab, is_defined: is_total } = encoder.join(&a, &b)?;
    let ba = encoder.join(&b, &a)?.value;
    let bc = encoder.join(&b, &c)?.value;
    let ab_c = encoder.join(&ab, &c)?.value;
    let a_bc = encoder.join(&a, &bc)?.value;

    let is_idempotent = equal(&aa, &a)?;
    let is_commutative = equal(&ab, &ba)?;
    let is_associative = equal(&ab_c, &a_bc)?;
    let laws = format!("(and {is_total} {is_idempotent} {is_commutative} {is_associative})");
    encoder.script.assert(&format!("(not {laws})"));
    Some(encoder.script)
}

/// Numbers the constants of the clauses in their order. Returns `None` if the clauses have
/// arithmetic, for which the order alone is not enough.
fn rank_constants(clauses: &[Rule]) -> Option<BTreeMap<Value, usize>> {
    let mut constants = BTreeSet::new();
    for clause in clauses {
        for part in clause.subexpressions() {
            match part {
                Expr::Constant(value) => {
                    constants.insert(*value);
                }
                Expr::Negate(_) | Expr::Binary(..) => return None,
                Expr::Variable(_) | Expr::Apply(..) => {}
            }
        }
        constants.extend(clause.positive_terms().filter_map(|term| term.constant()));
    }
    Some(constants.into_iter().zip(0..).collect())
}

/// Declarations and assertions in SMT-LIB.
#[derive(Default)]
struct Script {
    text: String,
    variable_count: usize,
    assertion_count: usize,
}

impl Script {
    /// Declares a new variable, and returns its name.
    fn declare(&mut self, sort: &str) -> String {
        self.variable_count += 1;
        let name = format!("x{}", self.variable_count);
        let _ = writeln!(self.text, "(declare-const {name} {sort})");
        name
    }

    fn assert(&mut self, formula: &str) {
        self.assertion_count += 1;
        let _ = writeln!(self.text, "(assert {formula})");
    }

    /// Returns whether Z3 shows that the script has no model. A program is read again for each of
    /// its instances, so the answers are cached.
    fn is_unsatisfiable(&self) -> bool {
        static CACHE: Mutex<BTreeMap<String, bool>> = Mutex::new(BTreeMap::new());
        let cache = || lock(&CACHE);
        if let Some(&cached) = cache().get(&self.text) {
            return cached;
        }

        let answer = satisfiable(
            &self.text,
            self.assertion_count,
            DEFAULT_WORK_LIMIT / 10,
            &Budget::default(),
        );
        let is_unsatisfiable = answer == ScriptAnswer::Unsatisfiable;
        cache().insert(self.text.clone(), is_unsatisfiable);
        is_unsatisfiable
    }
}

/// A value, as terms of SMT-LIB.
#[derive(Debug, Clone)]
enum Symbolic {
    Real(String),
    Set(String),
    Tuple(Vec<Symbolic>),
}

/// The result of a partial function: a clause, or a whole join.
struct Partial {
    /// The formula that there is a result.
    is_defined: String,
    value: Symbolic,
}

/// Writes the script for one declared join.
struct JoinEncoder<'e> {
    lattice: &'e UserLattice,
    clauses: &'e [Rule],
    /// The number that stands for each constant.
    ranks: BTreeMap<Value, usize>,
    script: Script,
}

impl JoinEncoder<'_> {
    /// Declares an arbitrary value of the lattice.
    fn declare_value(&mut self) -> Option<Symbolic> {
        let mut fields = Vec::new();
        for field_type in &self.lattice.fields {
            fields.push(match field_type {
                None | Some(Lattice::Max | Lattice::Min) => {
                    Symbolic::Real(self.script.declare("Real"))
                }
                Some(Lattice::Set) => Symbolic::Set(self.script.declare(SET_SORT)),
                Some(_) => return None,
            });
        }
        Some(Symbolic::Tuple(fields))
    }

    /// Returns the join of two values, which is the result of the first clause that applies.
    fn join(&mut self, left: &Symbolic, right: &Symbolic) -> Option<Partial> {
        let mut results = Vec::new();
        for clause in self.clauses {
            results.push(ClauseEncoder::new(&self.ranks).apply(clause, [left, right])?);
        }

        // The join gets variables of its own, so that nested joins stay short.
        let value = self.declare_value()?;
        let mut definition = "true".to_string();
        // The `ite` is built from the inside out, so that the first clause is tested first.
        for result in results.iter().rev() {
            let is_result = equal(&value, &result.value)?;
            definition = format!("(ite {} {is_result} {definition})", result.is_defined);
        }
        self.script.assert(&definition);

        let cases = results.iter().map(|result| &result.is_defined).join(" ");
        Some(Partial { is_defined: format!("(or false {cases})"), value })
    }
}

/// Evaluates one clause of a join symbolically.
struct ClauseEncoder<'e> {
    ranks: &'e BTreeMap<Value, usize>,
    bindings: BTreeMap<VariableId, Symbolic>,
    /// The formulas that must be true for the clause to apply.
    conditions: Vec<String>,
}

impl<'e> ClauseEncoder<'e> {
    fn new(ranks: &'e BTreeMap<Value, usize>) -> Self {
        ClauseEncoder { ranks, bindings: BTreeMap::new(), conditions: vec!["true".to_string()] }
    }

    /// Applies a clause, which is stored as a rule: its first atom has the parameters, and its head
    /// has the result.
    fn apply(mut self, clause: &Rule, arguments: [&Symbolic; 2]) -> Option<Partial> {
        for (parameter, argument) in clause.positive.first()?.terms.iter().zip(arguments) {
            self.match_parameter(parameter, argument)?;
        }
        for condition in &clause.conditions {
            self.add_condition(condition)?;
        }

        let Some(HeadTerm::Expr(result)) = clause.head.terms.first() else { return None };
        let is_defined = format!("(and {})", self.conditions.join(" "));
        Some(Partial { is_defined, value: self.evaluate(result)? })
    }

    fn bind(&mut self, variable: VariableId, value: Symbolic) {
        self.bindings.insert(variable, value);
    }

    fn match_parameter(&mut self, parameter: &Term, argument: &Symbolic) -> Option<()> {
        match *parameter {
            Term::Anonymous => {}
            Term::Constant(value) => self.conditions.push(equal(&self.constant(value)?, argument)?),
            Term::Variable(variable) => match self.bindings.get(&variable) {
                Some(bound) => self.conditions.push(equal(bound, argument)?),
                None => self.bind(variable, argument.clone()),
            },
        }
        Some(())
    }

    fn add_condition(&mut self, condition: &Condition) -> Option<()> {
        match condition {
            // Taking a tuple apart is supported, whereas iterating over a set is not.
            Condition::Member { pattern, value, each: false, .. } => {
                self.match_pattern(pattern, &self.evaluate(value)?)?;
            }
            Condition::Member { .. } => return None,
            Condition::Bind { variable, value, .. } => self.bind(*variable, self.evaluate(value)?),
            Condition::Compare { comparator, left, right, .. } => {
                self.conditions.push(self.compare(*comparator, left, right)?);
            }
        }
        Some(())
    }

    fn match_pattern(&mut self, pattern: &Pattern, value: &Symbolic) -> Option<()> {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => self.bind(*variable, value.clone()),
            Pattern::Equal(expr) => self.conditions.push(equal(&self.evaluate(expr)?, value)?),
            Pattern::Tuple(patterns) => {
                let Symbolic::Tuple(fields) = value else { return None };
                if patterns.len() != fields.len() {
                    return None;
                }
                for (pattern, field) in patterns.iter().zip(fields) {
                    self.match_pattern(pattern, field)?;
                }
            }
        }
        Some(())
    }

    fn constant(&self, value: Value) -> Option<Symbolic> {
        if value.compound().is_none() {
            Some(Symbolic::Real(format!("{}.0", self.ranks[&value])))
        } else if value.elements() == Some(&[]) {
            Some(Symbolic::Set(EMPTY_SET.to_string()))
        } else {
            None
        }
    }

    fn evaluate(&self, expr: &Expr) -> Option<Symbolic> {
        match expr {
            Expr::Constant(value) => self.constant(*value),
            Expr::Variable(variable) => self.bindings.get(variable).cloned(),
            Expr::Negate(_) | Expr::Binary(..) => None,
            // A set of fields could nest forever.
            Expr::Apply(Function::Set, _) if expr.variables().next().is_some() => None,
            Expr::Apply(function, arguments) => {
                let arguments = arguments.iter().map(|argument| self.evaluate(argument));
                call(function, arguments.collect::<Option<_>>()?)
            }
        }
    }

    /// Returns the formula for a comparison.
    fn compare(&self, comparator: Comparator, left: &Expr, right: &Expr) -> Option<String> {
        // Lowering writes `A >= B` for sets as a function, which is 1 if A contains B.
        if let Expr::Apply(Function::Above(Lattice::Set), sets) = left
            && comparator == Comparator::Eq
            && matches!(right, Expr::Constant(Value::Int(1)))
        {
            let Symbolic::Set(superset) = self.evaluate(&sets[0])? else { return None };
            let Symbolic::Set(subset) = self.evaluate(&sets[1])? else { return None };
            return Some(format!("(= {} {superset})", union(&superset, &subset)));
        }

        let left = self.evaluate(left)?;
        let right = self.evaluate(right)?;
        let operator = match comparator {
            Comparator::Eq => return equal(&left, &right),
            Comparator::Ne => return Some(format!("(not {})", equal(&left, &right)?)),
            Comparator::Lt => "<",
            Comparator::Le => "<=",
            Comparator::Gt => ">",
            Comparator::Ge => ">=",
        };
        let Symbolic::Real(left) = left else { return None };
        let Symbolic::Real(right) = right else { return None };
        Some(format!("({operator} {left} {right})"))
    }
}

/// Applies a built-in function.
fn call(function: &Function, arguments: Vec<Symbolic>) -> Option<Symbolic> {
    use Symbolic::{Real, Set, Tuple};
    Some(match (function, &arguments[..]) {
        (Function::Tuple, _) => Tuple(arguments),
        (Function::Set, elements) => Set(set_of(elements)?),
        (Function::Max, [Real(a), Real(b)]) => Real(max(a, b)),
        (Function::Min, [Real(a), Real(b)]) => Real(min(a, b)),
        (Function::Join(Lattice::Max), [Real(a), Real(b)]) => Real(ignoring_bottom(max, a, b)),
        (Function::Join(Lattice::Min), [Real(a), Real(b)]) => Real(ignoring_bottom(min, a, b)),
        (Function::Join(Lattice::Set), [Set(a), Set(b)]) => Set(union(a, b)),
        _ => return None,
    })
}

fn max(a: &str, b: &str) -> String {
    format!("(ite (>= {a} {b}) {a} {b})")
}

fn min(a: &str, b: &str) -> String {
    format!("(ite (<= {a} {b}) {a} {b})")
}

/// Applies an operation with ⊥ as its neutral element.
fn ignoring_bottom(operation: fn(&str, &str) -> String, a: &str, b: &str) -> String {
    format!("(ite (= {a} bottom) {b} (ite (= {b} bottom) {a} {}))", operation(a, b))
}

fn set_of(elements: &[Symbolic]) -> Option<String> {
    let mut set = EMPTY_SET.to_string();
    for element in elements {
        let Symbolic::Real(element) = element else { return None };
        set = format!("(store {set} {element} true)");
    }
    Some(set)
}

fn union(a: &str, b: &str) -> String {
    format!("((_ map or) {a} {b})")
}

/// Returns the formula that two values are equal, or `None` if they are of different kinds.
fn equal(a: &Symbolic, b: &Symbolic) -> Option<String> {
    use Symbolic::{Real, Set, Tuple};
    match (a, b) {
        (Real(a), Real(b)) | (Set(a), Set(b)) => Some(format!("(= {a} {b})")),
        (Tuple(a), Tuple(b)) if a.len() == b.len() => {
            let fields = a.iter().zip(b).map(|(a, b)| equal(a, b)).collect::<Option<Vec<_>>>()?;
            Some(format!("(and true {})", fields.join(" ")))
        }
        _ => None,
    }
}
