//! Matches the body of a rule against symbolic facts, and evaluates its expressions.
//!
//! An expression has *no value* if it overflows, divides by zero or computes with a symbol. Its
//! binding is then dropped. Whether that happens is a question for the oracle like any other, so it
//! is the same throughout a case, and the instance that is explored will show the error.

use super::{Binding, Mode, Site, SymbolicEvaluator};
use crate::path_conditions::condition::ValueQuestion;
use crate::path_conditions::oracle::{CaseOracle, SymbolicHalt};
use crate::path_conditions::term::{SymbolicTerm, TermId};
use dedalus::program::rule::{BinaryOperator, Comparator, unreachable_compound};
use dedalus::program::{Atom, Condition, Expr, NegatedAtom, NegatedTerm, Rule, Term, Value};
use semantics::budget::Bound;

/// The maximum number of terms that arithmetic on unknowns may create. If there are more, it
/// probably goes on forever.
const MAX_COMPUTED_TERMS: usize = 40;

/// A column of a negated atom, once its expressions are evaluated.
#[derive(Clone, Copy)]
enum NegatedColumn {
    Equals(TermId),
    /// A variable that occurs only in this atom, by its number.
    Existential(u32),
}

impl SymbolicEvaluator<'_, '_> {
    /// Returns the bindings that may satisfy the body of a rule.
    pub(super) fn match_body(
        &mut self,
        rule: &Rule,
        site: Site,
    ) -> Result<Vec<Binding>, SymbolicHalt> {
        let Some(start) = self.bind_location(rule, site) else { return Ok(Vec::new()) };
        let mut bindings = vec![start];
        for atom in &rule.positive {
            bindings = self.join(&bindings, atom, site)?;
        }

        let mut satisfying = Vec::new();
        for binding in bindings {
            self.oracle.check_budget()?;
            if let Some(binding) = self.apply_conditions(rule, binding)?
                && self.negations_may_hold(rule, site, &binding)?
            {
                satisfying.push(binding);
            }
        }
        Ok(satisfying)
    }

    /// Returns the binding that a match starts with, or `None` if the rule is for another node.
    fn bind_location(&mut self, rule: &Rule, site: Site) -> Option<Binding> {
        let mut binding = vec![None; rule.variables.len()];
        if let Some(location) = rule.location
            && let Site::Node(node) = site
        {
            let name = self.oracle.term(self.program.node_value(node));
            match location {
                Term::Constant(value) if self.oracle.term(value) != name => return None,
                Term::Variable(variable) => binding[variable] = Some(name),
                Term::Constant(_) | Term::Anonymous => {}
            }
        }
        Some(binding)
    }

    fn join(
        &mut self,
        bindings: &[Binding],
        atom: &Atom,
        site: Site,
    ) -> Result<Vec<Binding>, SymbolicHalt> {
        let mut joined = Vec::new();
        for binding in bindings {
            self.oracle.check_budget()?;
            for row in &self.tables.get(site, atom.relation).rows {
                if let Some(extended) = match_atom(atom, row, binding, self.oracle)? {
                    joined.push(extended);
                }
            }
        }
        Ok(joined)
    }

    /// Extends a binding by the assignments of a rule, or returns `None` if a condition fails.
    fn apply_conditions(
        &mut self,
        rule: &Rule,
        mut binding: Binding,
    ) -> Result<Option<Binding>, SymbolicHalt> {
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, checked, .. } => {
                    let Some(left) = self.evaluate(left, &binding)? else { return Ok(None) };
                    let Some(right) = self.evaluate(right, &binding)? else { return Ok(None) };

                    // In a checked comparison, ordering an integer and a symbol is a runtime error.
                    let is_ordering = !matches!(comparator, Comparator::Eq | Comparator::Ne);
                    if *checked
                        && is_ordering
                        && self.is_integer(left)? != self.is_integer(right)?
                    {
                        return Ok(None);
                    }
                    if !self.compare(*comparator, left, right)? {
                        return Ok(None);
                    }
                }
                Condition::Bind { variable, value, .. } => {
                    let Some(value) = self.evaluate(value, &binding)? else { return Ok(None) };
                    binding[*variable] = Some(value);
                }
                Condition::Member { .. } => unreachable_compound(),
            }
        }
        Ok(Some(binding))
    }

    fn compare(
        &mut self,
        comparator: Comparator,
        left: TermId,
        right: TermId,
    ) -> Result<bool, SymbolicHalt> {
        Ok(match comparator {
            Comparator::Eq => self.oracle.equal(left, right)?,
            Comparator::Ne => !self.oracle.equal(left, right)?,
            Comparator::Lt => self.oracle.less(left, right)?,
            Comparator::Le => !self.oracle.less(right, left)?,
            Comparator::Gt => self.oracle.less(right, left)?,
            Comparator::Ge => !self.oracle.less(left, right)?,
        })
    }

    /// Returns `false` if a negated atom has no value, or matches a fact that certainly holds.
    fn negations_may_hold(
        &mut self,
        rule: &Rule,
        site: Site,
        binding: &Binding,
    ) -> Result<bool, SymbolicHalt> {
        for atom in &rule.negative {
            let Some(columns) = self.negated_columns(atom, binding)? else { return Ok(false) };
            // A run depends on which rows match, so the case must be split on that even if the
            // result is ignored below.
            let has_match = self.any_row_matches(atom, &columns, site)?;

            // For `finally`, a snapshot contains no facts of a crashed node, not even those that
            // hold at every step.
            let holds_always = site != Site::Snapshot && self.is_constant[atom.relation];
            let is_certain = self.mode == Mode::OneStep || holds_always;
            if has_match && is_certain {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Evaluates the columns of a negated atom, or returns `None` if one has no value.
    fn negated_columns(
        &mut self,
        atom: &NegatedAtom,
        binding: &Binding,
    ) -> Result<Option<Vec<NegatedColumn>>, SymbolicHalt> {
        let mut columns = Vec::new();
        for term in &atom.terms {
            match term {
                NegatedTerm::Expr(expr) => {
                    let Some(value) = self.evaluate(expr, binding)? else { return Ok(None) };
                    columns.push(NegatedColumn::Equals(value));
                }
                NegatedTerm::Existential(number) => {
                    columns.push(NegatedColumn::Existential(*number))
                }
            }
        }
        Ok(Some(columns))
    }

    fn any_row_matches(
        &mut self,
        atom: &NegatedAtom,
        columns: &[NegatedColumn],
        site: Site,
    ) -> Result<bool, SymbolicHalt> {
        // An atom such as `r(X)@3` is about synchronous rounds, and matches nothing here.
        if atom.time.is_some() {
            return Ok(false);
        }

        // The loop goes on after a match, because a step of a run may lack the matching row. Its
        // result then depends on the later rows, so the oracle must be asked about those too.
        let mut has_match = false;
        for row in &self.tables.get(site, atom.relation).rows {
            if self.oracle.all_equal(&required_equalities(columns, row))? {
                has_match = true;
            }
        }
        Ok(has_match)
    }

    /// Returns the term for an expression, or `None` if it has no value.
    pub(super) fn evaluate(
        &mut self,
        expr: &Expr,
        binding: &Binding,
    ) -> Result<Option<TermId>, SymbolicHalt> {
        match expr {
            Expr::Constant(value) => Ok(Some(self.oracle.term(*value))),
            Expr::Variable(variable) => {
                let value = binding[*variable]
                    .expect("internal error: a checked rule reads a variable that nothing binds");
                Ok(Some(value))
            }
            Expr::Negate(operand) => {
                let Some(operand) = self.evaluate(operand, binding)? else { return Ok(None) };
                self.negate(operand)
            }
            Expr::Binary(operator, left, right) => {
                let Some(left) = self.evaluate(left, binding)? else { return Ok(None) };
                let Some(right) = self.evaluate(right, binding)? else { return Ok(None) };
                self.apply_operator(*operator, left, right)
            }
            Expr::Apply(..) => unreachable_compound(),
        }
    }

    fn negate(&mut self, operand: TermId) -> Result<Option<TermId>, SymbolicHalt> {
        if !self.is_integer(operand)? {
            return Ok(None);
        }
        match self.oracle.terms.known_integer(operand) {
            Some(integer) => Ok(integer.checked_neg().map(|result| self.integer_term(result))),
            None => self.computed_term(SymbolicTerm::Negate(operand)),
        }
    }

    fn apply_operator(
        &mut self,
        operator: BinaryOperator,
        left: TermId,
        right: TermId,
    ) -> Result<Option<TermId>, SymbolicHalt> {
        if !self.is_integer(left)? || !self.is_integer(right)? {
            return Ok(None);
        }
        if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
            let zero = self.integer_term(0);
            if self.oracle.equal(right, zero)? {
                return Ok(None);
            }
        }

        if let Some(left) = self.oracle.terms.known_integer(left)
            && let Some(right) = self.oracle.terms.known_integer(right)
        {
            let result = checked_arithmetic(operator, left, right);
            return Ok(result.map(|result| self.integer_term(result)));
        }
        self.computed_term(SymbolicTerm::Binary(operator, left, right))
    }

    /// Interns the result of arithmetic on unknowns, and returns it unless it overflows.
    fn computed_term(&mut self, term: SymbolicTerm) -> Result<Option<TermId>, SymbolicHalt> {
        let term = self.oracle.terms.intern(term);
        self.computed_terms.insert(term);
        if self.computed_terms.len() > MAX_COMPUTED_TERMS {
            return Err(SymbolicHalt::Stopped(Bound::Facts));
        }

        let fits = self.oracle.ask(ValueQuestion::Fits(term))?;
        Ok(if fits { Some(term) } else { None })
    }

    pub(super) fn is_integer(&mut self, term: TermId) -> Result<bool, SymbolicHalt> {
        self.oracle.ask(ValueQuestion::Integer(term))
    }

    pub(super) fn integer_term(&mut self, integer: i64) -> TermId {
        self.oracle.term(Value::Int(integer))
    }
}

/// Returns the extension of a binding under which a positive atom matches a row, if there is one.
fn match_atom(
    atom: &Atom,
    row: &[TermId],
    binding: &Binding,
    oracle: &mut CaseOracle<'_>,
) -> Result<Option<Binding>, SymbolicHalt> {
    // An atom such as `r(X)@3` is about synchronous rounds, and matches nothing here.
    if atom.time.is_some() {
        return Ok(None);
    }

    let mut extended = binding.clone();
    let mut equalities = Vec::new();
    for (term, &value) in atom.terms.iter().zip(row) {
        match *term {
            Term::Anonymous => {}
            Term::Constant(constant) => equalities.push((oracle.term(constant), value)),
            Term::Variable(variable) => match extended[variable] {
                Some(bound) => equalities.push((bound, value)),
                None => extended[variable] = Some(value),
            },
        }
    }

    let is_match = oracle.all_equal(&equalities)?;
    Ok(if is_match { Some(extended) } else { None })
}

/// Returns the pairs of terms that must be equal for a negated atom to match a row.
fn required_equalities(columns: &[NegatedColumn], row: &[TermId]) -> Vec<(TermId, TermId)> {
    let mut equalities = Vec::new();
    let mut existentials: Vec<(u32, TermId)> = Vec::new();
    for (&column, &value) in columns.iter().zip(row) {
        match column {
            NegatedColumn::Equals(expected) => equalities.push((expected, value)),
            NegatedColumn::Existential(number) => {
                match existentials.iter().find(|(bound, _)| *bound == number) {
                    Some(&(_, earlier_value)) => equalities.push((earlier_value, value)),
                    None => existentials.push((number, value)),
                }
            }
        }
    }
    equalities
}

/// Returns `None` after an overflow. A divisor must not be zero.
fn checked_arithmetic(operator: BinaryOperator, left: i64, right: i64) -> Option<i64> {
    match operator {
        BinaryOperator::Add => left.checked_add(right),
        BinaryOperator::Subtract => left.checked_sub(right),
        BinaryOperator::Multiply => left.checked_mul(right),
        BinaryOperator::Divide => left.checked_div(right),
        // `i64::MIN % -1` is 0, although `checked_rem` calls it an overflow.
        BinaryOperator::Remainder => Some(left.wrapping_rem(right)),
    }
}
