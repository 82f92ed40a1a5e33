//! Translates one rule to answer set rules: first its body, literal by literal in the order of
//! evaluation, and then its head.
//!
//! Each operation in an expression gets its own variable. So the literals before an operation
//! determine the bindings for which it is evaluated. If the operation fails for one of them,
//! `fault(T)` holds. If its value exceeds the allowed range, `beyond(T)` holds, and the binding is
//! dropped.
//!
//! Variables of the rule that start with a capital letter keep their names. All others, and the
//! generated ones, start with `_`.

use super::{MAX_TERM, MOST, Unsupported, fact_of, value_term};
use dedalus::program::rule::{AggregateBehavior, BinaryOperator, Comparator};
use dedalus::program::{
    Aggregate, Condition, Destination, Expr, HeadTerm, NegatedAtom, NegatedTerm, Program, Rule,
    RuleKind, Term, VariableId,
};
use std::cmp::Ordering;
use std::fmt::Write as _;
use std::ops::Range;

/// Appends rule `number` of `program` to `text`.
pub(super) fn write(
    program: &Program,
    number: usize,
    text: &mut String,
) -> Result<(), Unsupported> {
    let rule = &program.rules[number];
    let kind = match rule.kind {
        RuleKind::Deductive => "",
        RuleKind::Inductive => "@next",
        RuleKind::Async => "@async",
    };
    let _ = writeln!(
        text,
        "\n% rule {}: {}{kind}",
        number + 1,
        program.relation(rule.head.relation).name
    );
    let location = match rule.location {
        Some(Term::Constant(value)) => value_term(program, value)?,
        Some(Term::Variable(variable)) => variable_name(rule, variable),
        Some(Term::Anonymous) | None => "_L".to_string(),
    };
    let body = vec![format!("steps(_T,{location})")];
    let mut writer = Writer { program, rule, number, location, text, body, operations: 0 };
    writer.body()?;
    writer.head()
}

struct Writer<'a> {
    program: &'a Program,
    rule: &'a Rule,
    number: usize,
    /// The node that takes the step.
    location: String,
    /// The rules that are finished.
    text: &'a mut String,
    /// The literals of the body so far.
    body: Vec<String>,
    /// The number of variables for results of operations.
    operations: usize,
}

/// A constant, or a variable with a value.
struct Operand {
    term: String,
    /// Whether the operand is certainly an integer.
    integer: bool,
}

impl Writer<'_> {
    fn body(&mut self) -> Result<(), Unsupported> {
        let rule = self.rule;
        for atom in &rule.positive {
            let columns: Result<Vec<String>, _> =
                atom.terms.iter().map(|&term| self.column(term)).collect();
            self.body
                .push(format!("holds(_T,{})", fact_of(self.program, atom.relation, &columns?)));
        }
        for condition in &rule.conditions {
            self.condition(condition)?;
        }
        for (place, atom) in rule.negative.iter().enumerate() {
            self.negated(place, atom)?;
        }
        Ok(())
    }

    fn column(&self, term: Term) -> Result<String, Unsupported> {
        match term {
            Term::Constant(value) => value_term(self.program, value),
            Term::Variable(variable) => Ok(variable_name(self.rule, variable)),
            Term::Anonymous => Ok("_".to_string()),
        }
    }

    fn condition(&mut self, condition: &Condition) -> Result<(), Unsupported> {
        match condition {
            Condition::Member { .. } => unreachable!("programs with compound values are refused"),
            Condition::Bind { variable, value, .. } => {
                let value = self.operand(value)?.term;
                self.body.push(format!("{} = {value}", variable_name(self.rule, *variable)));
            }
            Condition::Compare { comparator, left, right, checked, .. } => {
                let left = self.operand(left)?;
                let right = self.operand(right)?;
                let (sign, orders) = match comparator {
                    Comparator::Eq => ("=", false),
                    Comparator::Ne => ("!=", false),
                    Comparator::Lt => ("<", true),
                    Comparator::Le => ("<=", true),
                    Comparator::Gt => (">", true),
                    Comparator::Ge => (">=", true),
                };
                let (left_term, right_term) = (&left.term, &right.term);
                if *checked && orders {
                    for (integer, symbol) in [(&left, &right), (&right, &left)] {
                        if !symbol.integer {
                            self.when(
                                "fault",
                                &[is_integer(&integer.term), is_symbol(&symbol.term)],
                            );
                        }
                    }
                }
                self.body.push(format!("{left_term} {sign} {right_term}"));
            }
        }
        Ok(())
    }

    /// Adds a negated atom. If it has existential columns, a helper predicate contains the values
    /// of the other columns.
    fn negated(&mut self, place: usize, atom: &NegatedAtom) -> Result<(), Unsupported> {
        let mut values = Vec::new();
        let mut bound = Vec::new();
        let mut columns = Vec::new();
        for (column, term) in atom.terms.iter().enumerate() {
            match term {
                NegatedTerm::Expr(expr) => {
                    values.push(self.operand(expr)?.term);
                    bound.push(format!("_C{column}"));
                    columns.push(format!("_C{column}"));
                }
                NegatedTerm::Existential(number) => columns.push(format!("_E{number}")),
            }
        }
        if values.len() == atom.terms.len() {
            self.body
                .push(format!("not holds(_T,{})", fact_of(self.program, atom.relation, &values)));
            return Ok(());
        }
        let some = format!("some_{}_{}", self.number + 1, place + 1);
        let fact = fact_of(self.program, atom.relation, &columns);
        let _ = writeln!(self.text, "{} :- holds(_T,{fact}).", timed(&some, &bound));
        self.body.push(format!("not {}", timed(&some, &values)));
        Ok(())
    }

    /// Adds literals that compute an expression, and returns its value.
    fn operand(&mut self, expr: &Expr) -> Result<Operand, Unsupported> {
        match expr {
            Expr::Constant(value) => {
                let term = value_term(self.program, *value)?;
                Ok(Operand { integer: !term.starts_with('"'), term })
            }
            Expr::Variable(variable) => {
                Ok(Operand { term: variable_name(self.rule, *variable), integer: false })
            }
            Expr::Apply(..) => unreachable!("programs with compound values are refused"),
            Expr::Negate(operand) => {
                let operand = self.operand(operand)?;
                self.must_be_integer(&operand);
                Ok(self.result(&format!("0-({})", operand.term)))
            }
            Expr::Binary(operator, left, right) => {
                let left = self.operand(left)?;
                let right = self.operand(right)?;
                self.must_be_integer(&left);
                self.must_be_integer(&right);
                let (left, right) = (left.term, right.term);
                let sign = match operator {
                    BinaryOperator::Add => "+",
                    BinaryOperator::Subtract => "-",
                    BinaryOperator::Multiply => {
                        // This bound is stricter than necessary. But computing it can neither wrap
                        // nor divide by zero.
                        let room = format!("{MOST}/(|{right}|+1)");
                        self.when("beyond", &[format!("|{left}| > {room}")]);
                        self.body.push(format!("|{left}| <= {room}"));
                        "*"
                    }
                    BinaryOperator::Divide => "/",
                    BinaryOperator::Remainder => "\\",
                };
                if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
                    self.when("fault", &[format!("{right} = 0")]);
                    self.body.push(format!("{right} != 0"));
                }
                Ok(self.result(&format!("({left}){sign}({right})")))
            }
        }
    }

    fn must_be_integer(&mut self, operand: &Operand) {
        if !operand.integer {
            self.when("fault", &[is_symbol(&operand.term)]);
            self.body.push(is_integer(&operand.term));
        }
    }

    /// Returns a new variable for the result of an operation, and restricts it to the allowed
    /// range.
    fn result(&mut self, operation: &str) -> Operand {
        let term = format!("_A{}", self.operations);
        self.operations += 1;
        self.body.push(format!("{term} = {operation}"));
        self.when("beyond", &[format!("|{term}| > {MOST}")]);
        self.body.push(format!("|{term}| <= {MOST}"));
        Operand { term, integer: true }
    }

    /// Writes a rule that derives `mark` for the transition if the literals so far and `more` hold.
    fn when(&mut self, mark: &str, more: &[String]) {
        let body: Vec<&str> = self.body.iter().chain(more).map(String::as_str).collect();
        let _ = writeln!(self.text, "{mark}(_T) :- {}.", body.join(", "));
    }

    fn head(&mut self) -> Result<(), Unsupported> {
        let head = &self.rule.head;
        let destination = match &head.destination {
            Destination::Here => Some(self.location.clone()),
            Destination::At(expr) => Some(self.operand(expr)?.term),
            Destination::Everywhere => None,
        };
        let mut plain = Vec::new();
        for term in &head.terms {
            if let HeadTerm::Expr(expr) = term {
                plain.push(self.operand(expr)?.term);
            }
        }
        if head.is_aggregated() {
            self.aggregated(destination, plain);
        } else {
            let derived = self.derived(destination, &plain);
            let _ = writeln!(self.text, "{derived} :- {}.", self.body.join(", "));
        }
        Ok(())
    }

    /// Returns the atom that the rule derives. If the fact is sent to every node, the body gets
    /// another literal.
    fn derived(&mut self, destination: Option<String>, columns: &[String]) -> String {
        let fact = fact_of(self.program, self.rule.head.relation, columns);
        match self.rule.kind {
            RuleKind::Deductive => format!("holds(_T,{fact})"),
            RuleKind::Inductive => format!("keeps(_T,{fact})"),
            RuleKind::Async => {
                let addressee = destination.unwrap_or_else(|| {
                    self.body.push("node(_N)".to_string());
                    "_N".to_string()
                });
                format!("sends(_T,{addressee},{fact})")
            }
        }
    }

    /// Writes a head with aggregates. The first rule collects the relevant values of all bindings
    /// in `group(T, group, tuples of each aggregate)`. The second rule derives the head once for
    /// each group, with aggregates over these values. A group without bindings has no row.
    fn aggregated(&mut self, destination: Option<String>, plain: Vec<String>) {
        let rule = self.rule;
        let predicate = format!("group_{}", self.number + 1);
        let own = destination.is_some();
        let keys: Vec<String> = destination.into_iter().chain(plain).collect();
        let mut arguments = keys.clone();
        // For each column of the head: the arguments of `group` that it aggregates. Empty if it is
        // no aggregate.
        let mut ranges = Vec::new();
        for term in &rule.head.terms {
            let from = arguments.len();
            if let HeadTerm::Aggregate(Aggregate { variable, keys, .. }) = term {
                let tuple = std::iter::once(variable).chain(keys);
                arguments.extend(tuple.map(|&variable| variable_name(rule, variable)));
            }
            ranges.push(from..arguments.len());
        }
        let _ =
            writeln!(self.text, "{} :- {}.", timed(&predicate, &arguments), self.body.join(", "));

        let group: Vec<String> = (0..keys.len()).map(|key| format!("_K{key}")).collect();
        let atom = |shown: &Range<usize>| {
            let rest = (keys.len()..arguments.len())
                .map(|at| if shown.contains(&at) { format!("_V{at}") } else { "_".to_string() });
            timed(&predicate, &group.iter().cloned().chain(rest).collect::<Vec<_>>())
        };
        self.body = vec![atom(&(0..0))];
        let mut group_columns = group.iter().skip(usize::from(own)).cloned();
        let mut columns = Vec::new();
        for (term, range) in rule.head.terms.iter().zip(ranges) {
            let HeadTerm::Aggregate(aggregate) = term else {
                columns.extend(group_columns.next());
                continue;
            };
            let first = format!("_V{}", range.start);
            let tuple: Vec<String> = range.clone().map(|at| format!("_V{at}")).collect();
            let mut among = atom(&range);
            let function = match aggregate.function.behavior() {
                AggregateBehavior::Count => "#count",
                AggregateBehavior::Best(Ordering::Less) => "#min",
                AggregateBehavior::Best(_) => "#max",
                AggregateBehavior::Arithmetic => {
                    let _ = writeln!(self.text, "fault(_T) :- {among}, {}.", is_symbol(&first));
                    let _ = writeln!(self.text, "beyond(_T) :- {among}, |{first}| > {MAX_TERM}.");
                    let _ = write!(among, ", |{first}| <= {MAX_TERM}");
                    "#sum"
                }
            };
            let value = format!("_S{}", columns.len());
            self.body.push(format!("{value} = {function} {{ {} : {among} }}", tuple.join(",")));
            columns.push(value);
        }
        let derived = self.derived(own.then(|| "_K0".to_string()), &columns);
        let _ = writeln!(self.text, "{derived} :- {}.", self.body.join(", "));
    }
}

/// Returns an atom of a helper predicate of one rule.
fn timed(predicate: &str, arguments: &[String]) -> String {
    let arguments: String = arguments.iter().map(|argument| format!(",{argument}")).collect();
    format!("{predicate}(_T{arguments})")
}

/// Returns a condition for integers. They come before all strings, and the empty string is the
/// first string.
fn is_integer(term: &str) -> String {
    format!("{term} < \"\"")
}

fn is_symbol(term: &str) -> String {
    format!("{term} >= \"\"")
}

fn variable_name(rule: &Rule, variable: VariableId) -> String {
    let name = &rule.variables[variable.0 as usize];
    let plain = name.starts_with(|c: char| c.is_ascii_uppercase())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if plain { name.clone() } else { format!("_X{}", variable.0) }
}
