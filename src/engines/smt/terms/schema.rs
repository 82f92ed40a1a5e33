//! Reads axiom schemas from a file in SMT-LIB, and turns them into axioms (`theories/README.md`).
//!
//! A *schema* is an axiom about an arbitrary relation, and has this form:
//!
//! ```text
//! (assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (derive (ever x)))
//!   :pattern ((r x t)))) :named facts-hold-at-some-time))
//! ```
//!
//! A [`SchemaScope`] says what its sorts and functions mean for one relation. Since relations
//! differ in their arity, each sort stands for a list of sorts, and each term for a list of terms.
//! For a relation `vote(#Node, Ballot)`, `Row` stands for two sorts, and `x` for the variables
//! `x!0` and `x!1`.

use super::{Axiom, SmtOperator, SmtTerm, Sort, Trigger};
use itertools::Itertools as _;
use std::collections::BTreeMap;

/// What the names in a schema stand for.
pub trait SchemaScope {
    /// Returns the list of sorts that a sort of the file stands for.
    fn sorts(&self, name: &str) -> Vec<Sort>;

    /// Applies a function that the file declares. If its result stands for several sorts, this is
    /// called once for each, with names such as `only-row!0` and `only-row!1`.
    fn apply(&self, name: &str, arguments: Vec<SmtTerm>, result: Sort) -> SmtTerm;
}

/// The axiom schemas of a file.
#[derive(Debug, Clone)]
pub struct Theory {
    /// The name of the result sort of each declared function.
    result_sorts: BTreeMap<String, String>,
    schemas: BTreeMap<String, SExpr>,
}

impl Theory {
    /// Parses the function declarations and named assertions of a file, and ignores the rest.
    ///
    /// # Panics
    /// Panics at an unmatched `)`. Theories are part of Watershed, so that is an internal error.
    pub fn read(text: &str) -> Theory {
        let mut theory = Theory { result_sorts: BTreeMap::new(), schemas: BTreeMap::new() };
        for command in SExpr::parse_all(text) {
            if let Some([name, _parameters, result]) = command.operands_of("declare-fun") {
                theory.result_sorts.insert(name.word().to_string(), result.word().to_string());
            } else if let Some([assertion, ..]) = command.operands_of("assert")
                && let (schema, [_keyword, name]) = assertion.split_attributes()
            {
                theory.schemas.insert(name.word().to_string(), schema.clone());
            }
        }
        theory
    }

    /// Iterates over the names of the schemas, in alphabetical order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.schemas.keys().map(String::as_str)
    }

    /// Returns the axiom that a schema stands for in a scope. `suffix` is appended to its name.
    ///
    /// # Panics
    /// Panics if there is no such schema, or if it is malformed. That is an internal error.
    pub fn axiom(&self, name: &str, suffix: &str, scope: &dyn SchemaScope) -> Axiom {
        let Some([binders, body]) = self.schemas[name].operands_of("forall") else {
            panic!("internal error: `{name}` is no schema")
        };
        let (implication, attributes) = body.split_attributes();
        let Some([premise, conclusion]) = implication.operands_of("=>") else {
            panic!("internal error: `{name}` is no implication")
        };
        let lazy_conclusion = conclusion.operands_of("derive").map(|operands| &operands[0]);

        let mut expander = Expander { theory: self, scope, variables: BTreeMap::new() };
        expander.bind(binders);
        let premise = expander.single_term(premise);
        let conclusion = expander.single_term(lazy_conclusion.unwrap_or(conclusion));
        let mut axiom = Axiom {
            is_lazy: lazy_conclusion.is_some(),
            triggers: Vec::new(),
            ..Axiom::new(format!("{name}{suffix}"), Vec::new(), premise, conclusion)
        };

        for (keyword, value) in attributes.iter().tuples() {
            if keyword.word() == ":weight" {
                axiom.cost = value.word().parse().expect("internal error: a weight is no number");
            } else {
                expander.add_multi_pattern(value.list(), &mut axiom);
            }
        }
        axiom
    }
}

/// Turns the expressions of one schema into terms.
struct Expander<'e> {
    theory: &'e Theory,
    scope: &'e dyn SchemaScope,
    /// The variables that each variable of the schema stands for.
    variables: BTreeMap<String, Vec<SmtTerm>>,
}

impl Expander<'_> {
    /// Returns the names and sorts that a variable or function of the schema stands for. The names
    /// are numbered unless there is exactly one.
    fn components(&self, name: &str, sort: &str) -> Vec<(String, Sort)> {
        let sorts = match sort {
            "Int" => vec![Sort::Int],
            "Bool" => vec![Sort::Bool],
            _ => self.scope.sorts(sort),
        };
        if let [sort] = &sorts[..] {
            return vec![(name.to_string(), sort.clone())];
        }
        sorts
            .into_iter()
            .enumerate()
            .map(|(index, sort)| (format!("{name}!{index}"), sort))
            .collect()
    }

    /// Declares the variables of a list such as `((x Row) (t Time))`, and returns their expansion.
    fn bind(&mut self, binders: &SExpr) -> Vec<SmtTerm> {
        let mut bound = Vec::new();
        for binder in binders.list() {
            let name = binder.list()[0].word();
            let sort = binder.list()[1].word();
            let components = self.components(name, sort).into_iter();
            let variables: Vec<SmtTerm> =
                components.map(|(name, sort)| SmtTerm::variable(name, sort)).collect();
            bound.extend_from_slice(&variables);
            self.variables.insert(name.to_string(), variables);
        }
        bound
    }

    /// Adds the triggers of a `:pattern` attribute. `(in-one-order a b)` is not a trigger, but sets
    /// [`Axiom::symmetric`].
    fn add_multi_pattern(&mut self, patterns: &[SExpr], axiom: &mut Axiom) {
        let mut triggers = Vec::new();
        let mut symmetric = None;
        for pattern in patterns {
            if let Some([first, second]) = pattern.operands_of("in-one-order") {
                symmetric = Some([self.single_term(first), self.single_term(second)]);
            } else {
                triggers.push(self.trigger(pattern));
            }
        }
        axiom.triggers.push(triggers);
        axiom.symmetric = symmetric;
    }

    fn trigger(&mut self, pattern: &SExpr) -> Trigger {
        match pattern.split_application() {
            ("asked", [atom]) => Trigger::Asked(self.single_term(atom)),
            ("absent", [atom]) => Trigger::Absent(self.single_term(atom)),
            ("mentioned", [atom]) => Trigger::Mentioned(self.single_term(atom)),
            _ => Trigger::Present(self.single_term(pattern)),
        }
    }

    /// Expands an expression that stands for one term, such as a formula.
    fn single_term(&mut self, expr: &SExpr) -> SmtTerm {
        self.terms(expr).swap_remove(0)
    }

    fn terms(&mut self, expr: &SExpr) -> Vec<SmtTerm> {
        if let Some([binders, body]) = expr.operands_of("exists") {
            let bound = self.bind(binders);
            return vec![self.single_term(body).for_some(bound)];
        }

        let (name, operands) = expr.split_application();
        if let Some(variables) = self.variables.get(name) {
            return variables.clone();
        }

        let operands: Vec<Vec<SmtTerm>> =
            operands.iter().map(|operand| self.terms(operand)).collect();
        let Some(result_sort) = self.theory.result_sorts.get(name) else {
            return vec![apply_built_in(name, &operands)];
        };
        let components = self.components(name, result_sort).into_iter();
        components.map(|(name, sort)| self.scope.apply(&name, operands.concat(), sort)).collect()
    }
}

/// Returns the term for an operator or a literal. `operands` has the expansion of each operand.
fn apply_built_in(name: &str, operands: &[Vec<SmtTerm>]) -> SmtTerm {
    let terms = operands.concat();
    let first = || terms[0].clone();
    let second = || terms[1].clone();
    match name {
        "true" => SmtTerm::truth(true),
        "false" => SmtTerm::truth(false),
        "and" => SmtTerm::all(terms),
        "or" => SmtTerm::any(terms),
        "not" => first().negated(),
        "=>" => first().implies(second()),
        "=" => SmtTerm::equal_rows(&operands[0], &operands[1]),
        "<=" => first().at_most(second()),
        "<" => first().less(second()),
        ">=" => second().at_most(first()),
        ">" => second().less(first()),
        "+" => SmtTerm::operation(SmtOperator::Add, terms),
        "-" => SmtTerm::operation(SmtOperator::Subtract, terms),
        "ask" => first().asked(0),
        _ => match name.parse() {
            Ok(integer) => SmtTerm::integer(integer),
            Err(_) => panic!("internal error: a theory has `{name}`"),
        },
    }
}

#[derive(Debug, Clone)]
enum SExpr {
    Word(String),
    List(Vec<SExpr>),
}

impl SExpr {
    fn parse_all(text: &str) -> Vec<SExpr> {
        let without_comments = text.lines().filter_map(|line| line.split(';').next()).join(" ");
        let spaced = without_comments.replace('(', " ( ").replace(')', " ) ");

        // The lists whose `)` is still to come. The first one stands for the whole file.
        let mut open_lists = vec![Vec::new()];
        for token in spaced.split_whitespace() {
            let finished = match token {
                "(" => {
                    open_lists.push(Vec::new());
                    continue;
                }
                ")" => SExpr::List(open_lists.pop().unwrap_or_default()),
                word => SExpr::Word(word.to_string()),
            };
            open_lists.last_mut().expect("internal error: a theory closes too much").push(finished);
        }
        open_lists.swap_remove(0)
    }

    /// Returns the text of a word, which is empty for a list.
    fn word(&self) -> &str {
        if let SExpr::Word(word) = self { word } else { "" }
    }

    /// Returns the elements of a list. A word has none.
    fn list(&self) -> &[SExpr] {
        if let SExpr::List(list) = self { list } else { &[] }
    }

    /// Splits `(name operand …)`. A word is a name without operands.
    fn split_application(&self) -> (&str, &[SExpr]) {
        match self.list() {
            [head, operands @ ..] => (head.word(), operands),
            [] => (self.word(), &[]),
        }
    }

    /// Returns the operands if this is `(name operand …)`.
    fn operands_of(&self, name: &str) -> Option<&[SExpr]> {
        match self.list() {
            [head, operands @ ..] if head.word() == name => Some(operands),
            _ => None,
        }
    }

    /// Splits `(! formula :keyword value …)`. Anything else is a formula without attributes.
    fn split_attributes(&self) -> (&SExpr, &[SExpr]) {
        match self.operands_of("!") {
            Some([formula, attributes @ ..]) => (formula, attributes),
            _ => (self, &[]),
        }
    }
}
