//! Universally quantified axioms, with hints that tell
//! [quantifier instantiation](crate::instantiation) which instances are worth trying. Hints
//! never affect what an axiom means.

use super::{FunctionSymbol, SmtOperator, SmtTerm, TermHead};

/// A term with variables, like a `:pattern` in SMT-LIB. Matching it binds the variables of an
/// axiom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trigger {
    /// Matches an atom that is true in the solver's model, or any other term whose value was read
    /// from it.
    Present(SmtTerm),
    /// Matches an atom that is false in the model.
    Absent(SmtTerm),
    /// Matches a true atom whose causes the prover asks for ([`SmtOperator::Ask`]).
    Asked(SmtTerm),
    /// Matches a term as soon as it occurs in an asserted instance, whatever its value is. The
    /// arguments of the pattern must be exactly the variables of the axiom.
    Mentioned(SmtTerm),
}

impl Trigger {
    /// Returns the pattern.
    pub fn term(&self) -> &SmtTerm {
        let (Trigger::Present(term)
        | Trigger::Absent(term)
        | Trigger::Asked(term)
        | Trigger::Mentioned(term)) = self;
        term
    }
}

/// What justifies an axiom. The sources of the axioms in a proof tell the user what it rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AxiomSource {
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
    pub source: AxiomSource,
    /// A formula without quantifiers.
    pub premise: SmtTerm,
    /// A formula. Its quantifiers must not be negated.
    pub conclusion: SmtTerm,
    /// Alternative *multi-patterns*. An instance is tried if all triggers of one multi-pattern
    /// match, so each multi-pattern must bind all variables.
    pub triggers: Vec<Vec<Trigger>>,
    /// Two variables that can be swapped without changing the meaning. Of the instances for
    /// `(a, b)` and `(b, a)`, only one is tried, and the one for `(a, a)` is skipped.
    pub symmetric: Option<[SmtTerm; 2]>,
    /// How much an instance costs on top of the facts that trigger it. Cheaper ones are tried
    /// first.
    pub cost: u8,
    /// Whether an instance is withheld from the solver until its conclusion, which must be an atom,
    /// contradicts the model or triggers an instance that the solver needs.
    pub is_lazy: bool,
}

impl Axiom {
    /// Creates an axiom that is true in every run, with a single multi-pattern and no cost.
    pub fn new(
        name: impl Into<String>,
        triggers: Vec<Trigger>,
        premise: SmtTerm,
        conclusion: SmtTerm,
    ) -> Axiom {
        Axiom {
            name: name.into(),
            comment: String::new(),
            source: AxiomSource::Runs,
            premise,
            conclusion,
            triggers: vec![triggers],
            symmetric: None,
            cost: 0,
            is_lazy: false,
        }
    }

    /// Creates an axiom without variables.
    pub fn fact(name: impl Into<String>, formula: SmtTerm) -> Axiom {
        Axiom::new(name, Vec::new(), SmtTerm::truth(true), formula)
    }

    /// Sets the source and the comment.
    #[must_use]
    pub fn because(self, source: AxiomSource, comment: impl Into<String>) -> Axiom {
        Axiom { source, comment: comment.into(), ..self }
    }

    /// Returns the free variables, in the order in which they first occur.
    pub fn variables(&self) -> Vec<SmtTerm> {
        let mut variables = Vec::new();
        self.premise.collect_free_variables(&mut variables);
        self.conclusion.collect_free_variables(&mut variables);
        variables
    }

    /// Returns the conclusion with a Skolem function in place of each existential variable. For
    /// example, `∃ m. link(n, m)` becomes `link(n, f(n))`, where `f` is named after the axiom.
    ///
    /// # Panics
    /// Panics if a quantifier is negated, which is an internal error.
    pub(crate) fn skolemized(&self) -> SmtTerm {
        let mut skolemizer = Skolemizer {
            axiom_name: &self.name,
            free_variables: self.variables(),
            function_count: 0,
        };
        skolemizer.rewrite(&self.conclusion, Polarity::Positive)
    }
}

/// Whether a subformula is under an even or an odd number of negations.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Polarity {
    Positive,
    Negative,
}

impl FunctionSymbol {
    /// Whether it stands for an existential variable of an axiom.
    pub(crate) fn is_skolem(&self) -> bool {
        self.name.contains('?')
    }
}

struct Skolemizer<'a> {
    axiom_name: &'a str,
    free_variables: Vec<SmtTerm>,
    function_count: usize,
}

impl Skolemizer<'_> {
    fn rewrite(&mut self, formula: &SmtTerm, polarity: Polarity) -> SmtTerm {
        match (formula.head(), formula.parts()) {
            (TermHead::Exists, [bound @ .., body]) => {
                assert!(
                    polarity == Polarity::Positive,
                    "internal error: the axiom {} negates a quantifier",
                    self.axiom_name
                );
                let mut substitution = Vec::new();
                for variable in bound {
                    substitution.push((variable.clone(), self.fresh_skolem_term(variable)));
                }
                self.rewrite(&body.replacing(&substitution), polarity)
            }
            (TermHead::Operator(SmtOperator::Not), [operand]) => {
                let opposite = match polarity {
                    Polarity::Positive => Polarity::Negative,
                    Polarity::Negative => Polarity::Positive,
                };
                SmtTerm::operation(SmtOperator::Not, [self.rewrite(operand, opposite)])
            }
            (TermHead::Operator(operator @ (SmtOperator::And | SmtOperator::Or)), operands) => {
                let operands: Vec<SmtTerm> =
                    operands.iter().map(|operand| self.rewrite(operand, polarity)).collect();
                SmtTerm::operation(*operator, operands)
            }
            _ => formula.clone(),
        }
    }

    fn fresh_skolem_term(&mut self, variable: &SmtTerm) -> SmtTerm {
        self.function_count += 1;
        let name = format!("{}?{variable}.{}", self.axiom_name, self.function_count);
        SmtTerm::apply(name, self.free_variables.clone(), variable.sort())
    }
}
