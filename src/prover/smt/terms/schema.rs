//! Reads axiom schemas from a file in SMT-LIB, and instantiates them (`theories/README.md`).
//!
//! A sort of the file stands for a list of sorts, such as the columns of a relation. So a variable
//! or a function of this sort stands for a list of terms. A [`Scope`] says what the sorts and
//! functions are.

use super::{Axiom, Operator, Sort, Term, Trigger};
use std::collections::BTreeMap;

/// The pattern for [`Axiom::symmetric`].
const SYMMETRIC: &str = "in-one-order";

/// What the names in a schema stand for.
pub trait Scope {
    /// Returns the sorts for a sort that the file declares.
    fn sorts(&self, name: &str) -> Vec<Sort>;

    /// Applies a function that the file declares. If its result has several sorts, their numbers
    /// are appended to `name`.
    fn apply(&self, name: &str, arguments: Vec<Term>, result: Sort) -> Term;
}

/// An S-expression.
#[derive(Debug, Clone)]
enum Tree {
    Word(String),
    List(Vec<Tree>),
}

impl Tree {
    fn word(&self) -> &str {
        if let Tree::Word(word) = self { word } else { "" }
    }

    fn list(&self) -> &[Tree] {
        if let Tree::List(list) = self { list } else { &[] }
    }

    /// Returns the operands if this applies `name`.
    fn operands(&self, name: &str) -> Option<&[Tree]> {
        self.list().split_first().filter(|(first, _)| first.word() == name).map(|(_, rest)| rest)
    }

    /// Returns the formula and the attributes of `(! formula :key value …)`.
    fn annotated(&self) -> (&Tree, &[Tree]) {
        self.operands("!").and_then(<[Tree]>::split_first).unwrap_or((self, &[]))
    }
}

/// The axiom schemas of a file.
#[derive(Debug, Clone)]
pub struct Theory {
    /// The result sort of each declared function.
    functions: BTreeMap<String, String>,
    schemas: BTreeMap<String, Tree>,
}

impl Theory {
    /// Reads a text.
    ///
    /// # Panics
    /// Panics if its parentheses do not match. Theories are part of Watershed, so that is an
    /// internal error.
    pub fn read(text: &str) -> Theory {
        let code: Vec<&str> = text.lines().filter_map(|line| line.split(';').next()).collect();
        let mut open = vec![Vec::new()];
        for token in code.join(" ").replace('(', " ( ").replace(')', " ) ").split_whitespace() {
            let tree = match token {
                "(" => None,
                ")" => open.pop().map(Tree::List),
                word => Some(Tree::Word(word.to_string())),
            };
            match tree {
                Some(tree) => {
                    open.last_mut().expect("internal error: a theory closes too much").push(tree)
                }
                None => open.push(Vec::new()),
            }
        }
        let mut theory = Theory { functions: BTreeMap::new(), schemas: BTreeMap::new() };
        for command in &open[0] {
            if let Some([name, _, result]) = command.operands("declare-fun") {
                theory.functions.insert(name.word().to_string(), result.word().to_string());
            } else if let Some((schema, [_, name])) =
                command.operands("assert").map(|named| named[0].annotated())
            {
                theory.schemas.insert(name.word().to_string(), schema.clone());
            }
        }
        theory
    }

    /// Iterates over the names of the schemas.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.schemas.keys().map(String::as_str)
    }

    /// Returns the axiom that a schema stands for. `suffix` is appended to its name.
    ///
    /// # Panics
    /// Panics if there is no such schema, or if it is malformed. That is an internal error.
    pub fn axiom(&self, name: &str, suffix: &str, scope: &dyn Scope) -> Axiom {
        let mut reader = Reader { theory: self, scope, variables: BTreeMap::new() };
        let Some([bound, body]) = self.schemas[name].operands("forall") else {
            panic!("internal error: `{name}` is no schema")
        };
        reader.bind(bound);
        let (body, attributes) = body.annotated();
        let Some([premise, conclusion]) = body.operands("=>") else {
            panic!("internal error: `{name}` is no implication")
        };
        let lazy = conclusion.operands("derive").map(|atom| &atom[0]);
        let (premise, conclusion) = (reader.one(premise), reader.one(lazy.unwrap_or(conclusion)));
        let mut axiom = Axiom::new(format!("{name}{suffix}"), Vec::new(), premise, conclusion);
        (axiom.is_lazy, axiom.triggers) = (lazy.is_some(), Vec::new());
        for [key, value] in attributes.as_chunks().0 {
            match key.word() {
                ":weight" => {
                    axiom.cost =
                        value.word().parse().expect("internal error: a weight is no number")
                }
                _ => {
                    let (pair, patterns): (Vec<_>, Vec<_>) =
                        value.list().iter().partition(|one| one.operands(SYMMETRIC).is_some());
                    axiom.symmetric =
                        pair.first().map(|pair| [1, 2].map(|at| reader.one(&pair.list()[at])));
                    axiom.triggers.push(
                        patterns.into_iter().map(|pattern| reader.trigger(pattern)).collect(),
                    );
                }
            }
        }
        axiom
    }
}

struct Reader<'r> {
    theory: &'r Theory,
    scope: &'r dyn Scope,
    variables: BTreeMap<String, Vec<Term>>,
}

/// Appends `!` and a number to a name if it stands for several things.
fn numbered(name: &str, sorts: Vec<Sort>) -> Vec<(String, Sort)> {
    let is_single = sorts.len() == 1;
    (0..)
        .zip(sorts)
        .map(|(at, sort)| (if is_single { name.to_string() } else { format!("{name}!{at}") }, sort))
        .collect()
}

impl Reader<'_> {
    fn sorts(&self, name: &str) -> Vec<Sort> {
        match name {
            "Int" => vec![Sort::Int],
            "Bool" => vec![Sort::Bool],
            _ => self.scope.sorts(name),
        }
    }

    fn bind(&mut self, binders: &Tree) -> Vec<Term> {
        let mut bound = Vec::new();
        for binder in binders.list() {
            let (name, sorts) = (binder.list()[0].word(), self.sorts(binder.list()[1].word()));
            let terms: Vec<Term> = numbered(name, sorts)
                .into_iter()
                .map(|(name, sort)| Term::variable(name, sort))
                .collect();
            bound.extend_from_slice(&terms);
            self.variables.insert(name.to_string(), terms);
        }
        bound
    }

    fn trigger(&mut self, pattern: &Tree) -> Trigger {
        match (pattern.list()[0].word(), &pattern.list()[1..]) {
            ("asked", [atom]) => Trigger::Asked(self.one(atom)),
            ("absent", [atom]) => Trigger::Absent(self.one(atom)),
            ("mentioned", [atom]) => Trigger::Mentioned(self.one(atom)),
            _ => Trigger::Present(self.one(pattern)),
        }
    }

    fn one(&mut self, tree: &Tree) -> Term {
        self.terms(tree).swap_remove(0)
    }

    fn terms(&mut self, tree: &Tree) -> Vec<Term> {
        if let Some([bound, body]) = tree.operands("exists") {
            let bound = self.bind(bound);
            return vec![self.one(body).for_some(bound)];
        }
        let (name, operands) = tree
            .list()
            .split_first()
            .map_or((tree.word(), &[][..]), |(first, rest)| (first.word(), rest));
        if let Some(terms) = self.variables.get(name) {
            return terms.clone();
        }
        let rows: Vec<Vec<Term>> = operands.iter().map(|operand| self.terms(operand)).collect();
        let all = rows.concat();
        if let Some(result) = self.theory.functions.get(name) {
            let results = numbered(name, self.sorts(result)).into_iter();
            return results
                .map(|(name, sort)| self.scope.apply(&name, all.clone(), sort))
                .collect();
        }
        let at = |index: usize| all[index].clone();
        vec![match name {
            "true" | "false" => Term::truth(name == "true"),
            "and" => Term::all(all),
            "or" => Term::any(all),
            "not" => at(0).negated(),
            "=>" => at(0).implies(at(1)),
            "=" => Term::equal_rows(&rows[0], &rows[1]),
            "<=" => at(0).at_most(at(1)),
            "<" => at(0).less(at(1)),
            ">=" => at(1).at_most(at(0)),
            ">" => at(1).less(at(0)),
            "+" => Term::operation(Operator::Add, all),
            "-" => Term::operation(Operator::Subtract, all),
            "ask" => at(0).asked(0),
            number => Term::integer(
                number
                    .parse()
                    .unwrap_or_else(|_| panic!("internal error: a theory has `{number}`")),
            ),
        }]
    }
}
