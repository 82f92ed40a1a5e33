//! Axioms, with the hints that say which of their instances are worth trying. Hints never affect
//! what an axiom means.

use super::{Head, Operator, Term};

/// A pattern of variables, which the facts in a model of the solver must match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trigger {
    /// The atom is true. If the term is no atom: the term occurs.
    Present(Term),
    /// The atom is false.
    Absent(Term),
    /// The atom is true, and its causes are wanted ([`Operator::Ask`]).
    Asked(Term),
    /// The solver gets a formula with this atom or term. Its arguments must be the variables of the
    /// axiom.
    Mentioned(Term),
}

impl Trigger {
    /// The atom or the term.
    pub fn term(&self) -> &Term {
        let (Trigger::Present(term)
        | Trigger::Absent(term)
        | Trigger::Asked(term)
        | Trigger::Mentioned(term)) = self;
        term
    }
}

/// Why an axiom may be used, as far as an answer must say so.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// It is true in every run.
    Runs,
    /// It is true unless messages are duplicated.
    NoDuplicates,
    /// It follows from the assumption with this number.
    Assumption(usize),
    /// It is the claim with this number, or its induction hypothesis.
    Claim(usize),
    /// It is the part of an invariant with this index.
    Invariant(usize),
    /// It describes the counterexample that is to be refuted.
    Goal,
}

/// The statement that a premise implies a conclusion, for all values of their free variables.
#[derive(Debug, Clone)]
pub struct Axiom {
    /// A symbol of SMT-LIB that no other axiom of a query has.
    pub name: String,
    /// Where it comes from, for readers of a certificate.
    pub comment: String,
    /// Why it may be used.
    pub source: Source,
    /// A formula without quantifiers.
    pub premise: Term,
    /// A formula. Its quantifiers must not be negated.
    pub conclusion: Term,
    /// Alternatives. An instance is tried if all triggers of one match. They must bind all
    /// variables.
    pub triggers: Vec<Vec<Trigger>>,
    /// Two variables in which the axiom is symmetric. They get different terms, and each pair of
    /// them only in one order.
    pub symmetric: Option<[Term; 2]>,
    /// How much later than their triggers the instances are tried.
    pub cost: u8,
    /// Whether the conclusion is an atom that the solver needs to know only if it leads to a
    /// conflict.
    pub is_lazy: bool,
}

impl Axiom {
    /// Creates an axiom without cost that is true in every run. It has one list of triggers.
    pub fn new(
        name: impl Into<String>,
        triggers: Vec<Trigger>,
        premise: Term,
        conclusion: Term,
    ) -> Axiom {
        let (name, comment, triggers) = (name.into(), String::new(), vec![triggers]);
        Axiom {
            name,
            comment,
            source: Source::Runs,
            premise,
            conclusion,
            triggers,
            symmetric: None,
            cost: 0,
            is_lazy: false,
        }
    }

    /// Creates an axiom without variables.
    pub fn fact(name: impl Into<String>, formula: Term) -> Axiom {
        Axiom::new(name, Vec::new(), Term::truth(true), formula)
    }

    /// Sets the source and the comment.
    #[must_use]
    pub fn because(self, source: Source, comment: impl Into<String>) -> Axiom {
        Axiom { source, comment: comment.into(), ..self }
    }

    /// Returns the free variables, in the order in which they first occur.
    pub fn variables(&self) -> Vec<Term> {
        let mut variables = Vec::new();
        [&self.premise, &self.conclusion]
            .iter()
            .for_each(|formula| formula.add_variables(&mut variables));
        variables
    }

    /// Returns the conclusion without quantifiers. Each bound variable becomes a new function of
    /// the free ones (Skolem).
    ///
    /// # Panics
    /// Panics if a quantifier is negated, which is an internal error.
    pub fn skolemized(&self) -> Term {
        self.without_quantifiers(&self.conclusion, &self.variables(), true, &mut 0)
    }

    fn without_quantifiers(
        &self,
        formula: &Term,
        free: &[Term],
        is_positive: bool,
        count: &mut usize,
    ) -> Term {
        match (formula.head(), formula.parts()) {
            (Head::Exists, [bound @ .., body]) => {
                assert!(
                    is_positive,
                    "internal error: the axiom {} negates a quantifier",
                    self.name
                );
                let mut witness = |variable: &Term| {
                    *count += 1;
                    (
                        variable.clone(),
                        Term::apply(
                            format!("{}?{variable}.{count}", self.name),
                            free.to_vec(),
                            variable.sort(),
                        ),
                    )
                };
                let images: Vec<(Term, Term)> = bound.iter().map(&mut witness).collect();
                self.without_quantifiers(&body.replacing(&images), free, true, count)
            }
            (Head::Operator(operator @ (Operator::And | Operator::Or | Operator::Not)), parts) => {
                let is_positive = is_positive != (*operator == Operator::Not);
                let parts = parts
                    .iter()
                    .map(|part| self.without_quantifiers(part, free, is_positive, count));
                Term::operation(*operator, parts.collect::<Vec<_>>())
            }
            _ => formula.clone(),
        }
    }
}
