//! Refuses the rules in which writing out a nested body could change what an operator means.
//!
//! `>=` tests inclusion on a set from a lattice column, and the order of all values on any other
//! set (lattices §2). So its meaning depends on which literal binds a variable first, and that can
//! be another one after the expansion:
//!
//! ```text
//! before:  ok() :- exact seen(S), T == S, T >= {2}, size({K for u(T, K)}) == 1;
//! after:   ok() :- exact seen(S), T == S, T >= {2}, ok_set(T, _Set), size(_Set) == 1;
//! ```
//!
//! Here `T` has lost its type. It can also gain one, if a helper cannot repeat the plain atom that
//! binds it. We do not try to follow this. Instead, we collect for each variable the types that it
//! gets from *any* written literal that could bind it, which include the type that the user means.
//! An operator keeps its meaning if all of them give it the lattice that it has in the expansion.
//!
//! Positive atoms bind their variables before any condition or nested body is evaluated. So if a
//! variable is a column of such an atom in the outermost body, only those atoms could bind it.

use super::outline::Outline;
use super::writer::NestedWriter;
use super::{has_nested_body, rename_local_variables};
use crate::instance::Instance;
use crate::lower::lattices::{bindings, expression_type, variable_types};
use crate::lower::{self, Context};
use crate::plain::Plain;
use crate::tree::visit::Visit as _;
use crate::tree::{Clause, Tree, positive_atoms};
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{Atom, Condition, Expr, Program, Rule, Term, VariableId};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};
use syntax::visit::read::{Part, Visitor};

/// The maximum number of ways to type the variables of one literal. With more, we refuse the rule.
const MAX_TYPINGS: usize = 256;

/// A rule with a nested body, before it is written out. No two of its variables may share a name.
struct WrittenRule {
    span: Span,
    /// The variables of its body. Lowering adds others, whose names it reuses in each rule.
    variables: BTreeSet<String>,
    /// The positive atoms outside its nested bodies.
    outer_atoms: BTreeSet<Span>,
}

/// A type for each variable of a rule. `None` is that of a plain value.
type Typing = Vec<Option<Lattice>>;

/// Returns an error for each rule of a tree with nested bodies whose expansion may have changed an
/// operator.
pub(super) fn ambiguous_orders(
    mut tree: Tree,
    outline: &Outline,
    instance: &Instance,
    context: Context<'_>,
) -> Vec<Diagnostic> {
    if !has_lattice_types(&tree) {
        return Vec::new();
    }

    // We expand a copy, in which a name stands for one variable.
    tree.clauses_mut().filter(|clause| has_nested_body(clause)).for_each(rename_local_variables);
    let written = written_rules(&tree);
    let mut errors = Vec::new();
    let tree = NestedWriter::write(tree, outline, &mut errors);

    let mut diagnostics = Vec::new();
    let plain = Plain::new(&tree, context, &mut diagnostics);
    let expansion = lower::rules_alone(&plain, instance, context, &mut diagnostics);
    if !any_fatal(&diagnostics) {
        errors.extend(written.iter().filter_map(|rule| ambiguous_order(rule, &expansion)));
    }
    errors
}

/// Returns whether a value can have a lattice type, from a column or as the result of a function.
fn has_lattice_types(tree: &Tree) -> bool {
    let mut has_type = false;
    let mut visitor = Visitor(|part: Part<'_>| has_type |= matches!(part, Part::Type(_)));
    tree.declarations().for_each(|declaration| visitor.declaration(declaration));
    has_type
}

/// Returns the rules that have a nested body. A shorthand may have turned one into several.
fn written_rules(tree: &Tree) -> Vec<WrittenRule> {
    let mut by_span: BTreeMap<Span, WrittenRule> = BTreeMap::new();
    for Clause { body, span, .. } in tree.clauses().filter(|clause| has_nested_body(clause)) {
        let outer_atoms: BTreeSet<Span> = positive_atoms(body).map(|atom| atom.span).collect();
        let written = by_span.entry(*span).or_insert_with(|| WrittenRule {
            span: *span,
            variables: BTreeSet::new(),
            outer_atoms: outer_atoms.clone(),
        });
        written.variables.extend(body.variables());
        written.outer_atoms.retain(|atom| outer_atoms.contains(atom));
    }
    by_span.into_values().collect()
}

/// Returns an error if the lattice of some operator in a rule depends on which literal binds a
/// variable. `expansion` is the program without nested bodies.
fn ambiguous_order(written: &WrittenRule, expansion: &Program) -> Option<Diagnostic> {
    let mut rules: Vec<Rule> = Vec::new();
    for rule in expansion.all_rules().filter(|rule| rule.span == written.span) {
        rules.push(with_own_names(rule, rules.len(), written));
    }

    let mut possible = PossibleTypes::default();
    for rule in &rules {
        for atom in rule.positive.iter().filter(|atom| written.outer_atoms.contains(&atom.span)) {
            possible.add_written_atom(rule, atom, expansion);
        }
    }
    possible.settled = possible.types.keys().cloned().collect();

    for rule in &rules {
        for atom in &rule.positive {
            possible.add_written_atom(rule, atom, expansion);
        }
        possible.add_plain_values(rule, expansion);
    }

    let is_complete = possible.add_conditions(&rules).is_some();
    if is_complete && rules.iter().all(|rule| possible.is_unambiguous(rule, expansion)) {
        return None;
    }
    let message = "this rule orders or joins a value whose lattice type depends on which literal \
                   binds it";
    let help = "beside a `forall` or a comprehension, that is ambiguous: compare or join the value \
                in a rule of its own";
    Some(Diagnostic::at(codes::OTHER_TYPE, written.span, message, "ambiguous type").help(help))
}

/// Appends a number to the variables that lowering has added to a rule.
fn with_own_names(rule: &Rule, number: usize, written: &WrittenRule) -> Rule {
    let mut rule = rule.clone();
    for name in rule.variables.iter_mut().filter(|name| !written.variables.contains(*name)) {
        *name = format!("{name} {number}");
    }
    rule
}

/// The types that the literals of a written rule can give to its variables.
#[derive(Default)]
struct PossibleTypes {
    types: BTreeMap<String, BTreeSet<Option<Lattice>>>,
    /// The variables that no further literal can bind.
    settled: BTreeSet<String>,
}

impl PossibleTypes {
    /// Returns whether the variable has gained a type.
    fn add(&mut self, rule: &Rule, variable: VariableId, lattice: Option<Lattice>) -> bool {
        let name = &rule.variables[variable];
        if self.settled.contains(name) {
            return false;
        }
        self.types.entry(name.clone()).or_default().insert(lattice)
    }

    /// Adds the types from the columns of an atom, unless it is generated.
    fn add_written_atom(&mut self, rule: &Rule, atom: &Atom, program: &Program) {
        if is_generated(atom, program) {
            return;
        }
        let lattice = &program.relation(atom.relation).lattice;
        for (index, term) in atom.terms.iter().enumerate() {
            let Term::Variable(variable) = *term else { continue };
            let is_last = index + 1 == atom.terms.len();
            self.add(rule, variable, if is_last { lattice.clone() } else { None });
        }
    }

    /// Adds that the location and the columns of generated atoms are plain. The variables that a
    /// comprehension shares do not count, because a written literal has bound them.
    fn add_plain_values(&mut self, rule: &Rule, program: &Program) {
        // Such a rule only passes values on, as those for `once` do.
        if rule.conditions.is_empty() && operations(rule).is_empty() {
            return;
        }

        let mut terms = Vec::from_iter(&rule.location);
        for atom in rule.positive.iter().filter(|atom| is_generated(atom, program)) {
            let relation = program.original(atom.relation);
            if program.is_comprehension_value(relation) || program.collects_elements(relation) {
                terms.extend(atom.terms.last());
            } else {
                terms.extend(&atom.terms);
            }
        }
        for term in terms {
            if let Term::Variable(variable) = *term {
                self.add(rule, variable, None);
            }
        }
    }

    /// Adds the types from equations and patterns, until there are no new ones. Returns `None` if
    /// there are too many combinations.
    fn add_conditions(&mut self, rules: &[Rule]) -> Option<()> {
        loop {
            let mut has_grown = false;
            for rule in rules {
                for binding in rule.conditions.iter().flat_map(bindings) {
                    for typing in self.typings(rule, &[binding.value])? {
                        for (variable, lattice) in binding.types(&typing) {
                            has_grown |= self.add(rule, variable, lattice);
                        }
                    }
                }
            }
            if !has_grown {
                return Some(());
            }
        }
    }

    /// Returns all ways to type the variables of some expressions, unless there are too many.
    fn typings(&self, rule: &Rule, exprs: &[&Expr]) -> Option<Vec<Typing>> {
        let mut typings = vec![vec![None; rule.variables.len()]];
        for variable in exprs.iter().flat_map(|expr| expr.variables()).unique() {
            let types = self.types.get(&rule.variables[variable]).into_iter().flatten();
            let with_type = |(mut typing, lattice): (Typing, &Option<Lattice>)| {
                typing[variable].clone_from(lattice);
                typing
            };
            typings = typings.into_iter().cartesian_product(types).map(with_type).collect();
            if typings.len() > MAX_TYPINGS {
                return None;
            }
        }
        Some(typings)
    }

    /// Returns whether all possible types give each operator the lattice that it has in `rule`.
    fn is_unambiguous(&self, rule: &Rule, program: &Program) -> bool {
        let actual_types = variable_types(rule, &program.relations);
        operations(rule).iter().all(|operation| {
            let Some(typings) = self.typings(rule, &operation.operands) else { return false };
            let actual = operation.lattices(&actual_types);
            !typings.is_empty() && typings.iter().all(|one| operation.lattices(one) == actual)
        })
    }
}

fn is_generated(atom: &Atom, program: &Program) -> bool {
    program.is_helper(program.original(atom.relation))
}

/// An operator whose meaning depends on the lattice of its operands.
struct Operation<'r> {
    operands: Vec<&'r Expr>,
    is_ordering: bool,
}

impl Operation<'_> {
    /// Returns what decides the meaning: the types of the operands that have one, in their order.
    fn lattices(&self, typing: &Typing) -> Vec<Lattice> {
        let types = self.operands.iter().filter_map(|operand| expression_type(operand, typing));
        let lattices: Vec<Lattice> = types.dedup().collect();
        // A total order is the same as that of plain values, and the join of sets is their union.
        let is_plain = lattices.iter().all(|lattice| {
            if self.is_ordering { lattice.is_total() } else { *lattice == Lattice::Set }
        });
        if is_plain { Vec::new() } else { lattices }
    }
}

fn operations(rule: &Rule) -> Vec<Operation<'_>> {
    let mut operations = Vec::new();
    for condition in &rule.conditions {
        if let Condition::Compare { comparator, left, right, .. } = condition
            && comparator.is_ordering()
        {
            operations.push(Operation { operands: vec![left, right], is_ordering: true });
        }
    }

    // Lowering has turned each comparison in a partial order into `Above`.
    for expr in rule.subexpressions() {
        let Expr::Apply(function, operands) = expr else { continue };
        let is_ordering = matches!(function, Function::Above(_));
        if is_ordering
            || matches!(function, Function::Join(_) | Function::Union | Function::Versions(_))
        {
            operations.push(Operation { operands: operands.iter().collect(), is_ordering });
        }
    }
    operations
}
