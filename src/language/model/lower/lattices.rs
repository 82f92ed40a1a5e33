//! Type-checks the uses of lattice columns, whose values merge (lattices §2 and §4).
//!
//! While a step computes its fixpoint, a body can read a lattice value that is still *growing*. So
//! a rule may use it only *monotonically*, in ways that stay true as it grows. With
//! `lattice votes(S: set);`, the body `votes(S), size(S) >= 2` is fine, whereas `size(S) == 2`
//! needs the final value, which `exact votes(S)` reads. This is the discipline of Bloom^L (Conway
//! et al., *Logic and lattices for distributed programming*, SoCC 2012).
//!
//! The checker also writes the inferred types into the rule: it decides in which lattice `V | W`
//! joins, and turns `>=` on sets and maps into a test of inclusion.

mod bottom;
mod conditions;
mod expressions;
mod functions;
mod variables;

pub(super) use functions::{check_clause, keeps_promise};
pub(crate) use variables::{bindings, expression_type, variable_types};

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::AggregateBehavior;
use dedalus::program::{
    Condition, Destination, Expr, Head, HeadTerm, NegatedAtom, NegatedTerm, Program, Relation,
    RelationId, Rule, Term, Value, VariableId,
};
use dedalus::source::Span;
use dedalus::value::CompoundShape;

/// What is known about the values of a variable or an expression.
#[derive(Clone, Default)]
struct ValueType {
    lattice: Option<Lattice>,
    /// Whether the value may still grow while the rule is evaluated.
    grows: bool,
}

/// Checks the uses of lattice values in a rule, and writes their types into it.
///
/// `lemma_helpers` is [`dedalus::program::Premises::seen`]. Such a helper remembers the values of
/// another relation, which keep their type but no longer merge.
pub(super) fn check_rule(
    rule: &mut Rule,
    relations: &[Relation],
    lemma_helpers: &[(RelationId, RelationId)],
    diagnostics: &mut Vec<Diagnostic>,
) {
    let lattice_of = |relation: RelationId| relations[relation].lattice.as_ref();
    let original = |relation: RelationId| {
        let pair = lemma_helpers.iter().find(|&&(helper, _)| helper == relation);
        pair.map_or(relation, |&(_, original)| original)
    };
    let has_lattice =
        rule.reads().chain([rule.head.relation]).any(|id| lattice_of(original(id)).is_some());
    let has_exact = rule.positive.iter().any(|atom| atom.exact);
    let has_call = rule.subexpressions().any(|expr| matches!(expr, Expr::Apply(..)));
    if !has_lattice && !has_exact && !has_call {
        return;
    }

    let mut checker = Checker::new(rule, diagnostics);
    // Values that come from a lemma's helper get the type of the original relation, but do not
    // grow.
    for atom in rule.positive.iter().filter(|atom| original(atom.relation) != atom.relation) {
        if let Some(lattice) = lattice_of(original(atom.relation))
            && let Some(Term::Variable(variable)) = atom.terms.last()
        {
            checker.types[*variable].lattice = Some(lattice.clone());
        }
    }

    // Literals give types to the variables that they bind, so this is the order of evaluation.
    checker.check_positive_atoms(rule, relations);
    checker.check_conditions(&mut rule.conditions);
    for atom in &mut rule.negative {
        checker.check_negated_atom(atom, relations);
    }
    checker.check_head(&mut rule.head, relations);

    // Add conditions `E != {}` where comparing an empty value would not be monotonic.
    let guards = checker.bottom_guards(rule, relations);
    rule.conditions.extend(guards);
}

/// The state of checking one rule.
struct Checker<'a> {
    /// The type of each variable.
    types: Vec<ValueType>,
    /// The variables that stand for the size of a role. They are checked like the constant.
    sizes: Vec<VariableId>,
    diagnostics: &'a mut Vec<Diagnostic>,
}

impl<'a> Checker<'a> {
    fn new(rule: &Rule, diagnostics: &'a mut Vec<Diagnostic>) -> Self {
        let sizes = rule.sizes.iter().map(|read| read.variable).collect();
        Checker { types: vec![ValueType::default(); rule.variables.len()], sizes, diagnostics }
    }

    /// Returns whether an expression is the size of a role, and so a positive integer.
    fn is_size(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Variable(variable) if self.sizes.contains(variable))
    }

    /// Gives the variables in lattice columns their types. Without `exact`, such a column cannot
    /// have a constant or a repeated variable, which would test a growing value for equality.
    fn check_positive_atoms(&mut self, rule: &Rule, relations: &[Relation]) {
        let mut occurrences = vec![0; rule.variables.len()];
        for term in rule.positive_terms().chain(&rule.location) {
            if let Term::Variable(variable) = term {
                occurrences[*variable] += 1;
            }
        }

        for atom in &rule.positive {
            let relation = &relations[atom.relation];
            let Some(lattice) = &relation.lattice else {
                if atom.exact {
                    self.diagnostics.push(needless_exact(relation, atom.span));
                }
                continue;
            };
            let grows = !atom.exact;
            match atom.terms.last() {
                Some(Term::Variable(variable)) if grows && occurrences[*variable] > 1 => {
                    let name = &rule.variables[*variable];
                    self.report_equality(atom.span, &format!("`{name}` occurs in several columns"));
                }
                Some(Term::Variable(variable)) => {
                    self.types[*variable] = ValueType { lattice: Some(lattice.clone()), grows };
                }
                // `true` is the only value of `bool`, so it cannot grow any further.
                Some(Term::Constant(value)) if *lattice == Lattice::Bool(*value) => {}
                Some(Term::Constant(_)) if grows => self.report_equality(atom.span, "a constant"),
                _ => {}
            }
        }
    }

    /// Checks that a negated atom uses no growing value, and does not constrain a lattice column.
    fn check_negated_atom(&mut self, atom: &mut NegatedAtom, relations: &[Relation]) {
        const ONLY_WILDCARD: &str = "a negated atom allows only `_` there";
        let has_lattice = relations[atom.relation].lattice.is_some();

        // `notin r(X, X)` compares the lattice column with a key.
        if has_lattice
            && let Some((NegatedTerm::Existential(value), keys)) = atom.terms.split_last()
            && keys.iter().any(|term| matches!(term, NegatedTerm::Existential(key) if key == value))
        {
            self.report_equality(atom.span, ONLY_WILDCARD);
        }

        let arity = atom.terms.len();
        for (column, term) in atom.terms.iter_mut().enumerate() {
            let NegatedTerm::Expr(expr) = term else { continue };
            self.resolve_joins(expr, atom.span);
            if has_lattice && column == arity - 1 {
                self.report_equality(atom.span, ONLY_WILDCARD);
            }
            self.require_final(expr, atom.span, "a negated atom");
        }
    }

    /// Checks that growing values flow only into the lattice column of a head.
    fn check_head(&mut self, head: &mut Head, relations: &[Relation]) {
        let relation = &relations[head.relation];
        let arity = head.terms.len();
        for (column, term) in head.terms.iter_mut().enumerate() {
            let lattice = if column == arity - 1 { relation.lattice.as_ref() } else { None };
            match term {
                HeadTerm::Expr(expr) => {
                    self.resolve_joins(expr, head.span);
                    match lattice {
                        Some(lattice) => self.check_merged(expr, lattice, head.span),
                        None => self.require_final(expr, head.span, "a non-lattice column"),
                    }
                }
                HeadTerm::Aggregate(aggregate) => {
                    let is_number =
                        !matches!(aggregate.function.behavior(), AggregateBehavior::Best(_));
                    if is_number
                        && let Some(lattice) = lattice
                        && !is_max_or_min(lattice)
                    {
                        self.diagnostics.push(type_mismatch(lattice, head.span));
                    }
                    for variable in aggregate.variables() {
                        self.require_final(&Expr::Variable(variable), head.span, "an aggregate");
                    }
                }
            }
        }

        if let Destination::At(address) = &mut head.destination {
            self.resolve_joins(address, head.span);
            self.require_final(address, head.span, "a location");
        }
    }

    /// Reports an expression that uses a growing value. `construct` says what it is a part of.
    fn require_final(&mut self, expr: &Expr, span: Span, construct: &str) {
        if expr.variables().any(|variable| self.types[variable].grows) {
            self.report_nonmonotonic(span, construct);
        }
    }

    fn report_nonmonotonic(&mut self, span: Span, construct: &str) {
        let message = format!(
            "{construct} reads a value that can still grow, and may become false when it does"
        );
        let help = "write `exact` before the atom that binds it: `exact r(K, V)` reads the final \
                    value of this step";
        let error = Diagnostic::at(codes::NOT_MONOTONE, span, message, "needs the final value");
        self.diagnostics.push(error.help(help));
    }

    /// Reports that a lattice column is implicitly tested for equality.
    fn report_equality(&mut self, span: Span, detail: &str) {
        let message = format!("a lattice column is compared with another value: {detail}");
        self.diagnostics.push(
            Diagnostic::at(codes::CONSTANT_IN_LATTICE, span, message, "can still grow")
                .help("compare it with a threshold: `r(K, V), V >= 3`")
                .help("or read its final value: `exact r(K, 3)`"),
        );
    }
}

fn is_max_or_min(lattice: &Lattice) -> bool {
    matches!(lattice, Lattice::Max | Lattice::Min)
}

/// Returns an error if a rule reads the elements of a set, although the program has no set or map.
/// Its author has probably written `sum(X)` for the aggregate `sum<X>`.
pub(super) fn elements_without_sets(program: &Program) -> Option<Diagnostic> {
    if may_have_sets(program) {
        return None;
    }
    let rule = program.all_rules().find(|rule| reads_elements(rule))?;
    let message = "this rule reads the elements of a set, but the program has no set";
    let help = "write a set as `{X}` or `{R for replica(R)}`, and an aggregate as `sum<X>`";
    Some(Diagnostic::at(codes::OTHER_TYPE, rule.span, message, "needs a set").help(help))
}

fn may_have_sets(program: &Program) -> bool {
    let may_build_set = |expr: &Expr| match expr {
        Expr::Constant(value) => contains_set(value),
        Expr::Apply(
            Function::Set | Function::Map | Function::Range | Function::UserDefined(_),
            _,
        ) => true,
        _ => false,
    };
    program.lattices().any(|lattice| !lattice.is_total())
        || program.facts.iter().any(|given| given.fact.values.iter().any(contains_set))
        || program
            .all_rules()
            .flat_map(Rule::exprs)
            .flat_map(Expr::subexpressions)
            .any(may_build_set)
}

/// Returns whether a value is a set or a map, or has one inside.
fn contains_set(value: &Value) -> bool {
    let Some(compound) = value.compound() else { return false };
    compound.shape() != CompoundShape::Tuple || compound.parts().iter().any(contains_set)
}

fn reads_elements(rule: &Rule) -> bool {
    let is_set_function = |expr: &Expr| {
        use Function::{Contains, Entries, Size, Sum, ToMap};
        let Expr::Apply(function, _) = expr else { return false };
        function.is_set_operation() || matches!(function, Size | Sum | Entries | ToMap | Contains)
    };
    let is_membership =
        |condition: &Condition| matches!(condition, Condition::Member { each: true, .. });
    rule.subexpressions().any(is_set_function) || rule.conditions.iter().any(is_membership)
}

fn needless_exact(relation: &Relation, span: Span) -> Diagnostic {
    let message = format!("`exact` reads `{}`, which has no lattice column", relation.name);
    Diagnostic::at(codes::MALFORMED_LATTICE, span, message, "has no final value")
        .help("remove `exact`, or declare how the last column merges: `lattice r(K, V: max);`")
}

/// The error for a value of another type than its column.
pub(super) fn type_mismatch(lattice: &Lattice, span: Span) -> Diagnostic {
    Diagnostic::at(codes::OTHER_TYPE, span, lattice.expected(), "mismatched type")
}

/// The warning about `{}` in a lattice column, where it is ⊥ and so derives no fact.
pub(super) fn empty_value(span: Span) -> Diagnostic {
    Diagnostic::at(
        codes::MERGES_NOTHING,
        span,
        "an empty set or map does not produce a fact",
        "derives nothing",
    )
    .help("in a body, `notin r(K, _)` is true if there is no value")
}
