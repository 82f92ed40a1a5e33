//! Generates the two helpers of a comprehension. One merges its elements into a set, and the other
//! adds `{}` for the matches of the enclosing body that have no element:
//!
//! ```text
//! reply(#C, S)@async :- ask(C, K), _Set == {X for member(K, X)}, S == _Set;
//!
//! reply(#C, S)@async :- ask(C, K), reply_set(K, _Set), S == _Set;
//! reply_set(K, _Set) :- exact reply_elements(K, _Set);
//! reply_set(K, {}) :- ask(C, K), notin reply_elements(K, _);
//! lattice reply_elements(Key1, Elements: set);
//! reply_elements(K, {X}) :- member(K, X);
//! ```
//!
//! A map is collected as a set of pairs, which `to_map` converts. A column of type `map` would not
//! do, because it merges two values of one key, and drops a key whose value is `{}`.
//!
//! The *context* of a comprehension consists of the literals that are evaluated before it. Three
//! things keep the meaning of the rule:
//!
//! - `reply_set` has exactly one value for each match of the context, so reading it loses no match.
//! - A helper that can raise a runtime error repeats the context, so it fails only if the
//!   comprehension would be evaluated.
//! - `reply_set` binds the shared variables earlier than an equation of the body might. The body is
//!   therefore sorted into its order of evaluation, so that no condition overtakes its guard.

use super::{
    Fallible, HelperBody, Nested, NestedWriter, Scope, check_context_binds, helper_atom,
    without_atoms,
};
use crate::expand::nested::is_binding;
use crate::expand::nested::order::{
    CircularVariable, column_variables, evaluable_part, without_expressions,
};
use crate::tree::{Atom, Comprehension, ItemKind, Literal, LiteralKind, location_arguments};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{ComprehensionPart, HelperKind, RelationId};
use dedalus::source::Span;
use std::collections::BTreeSet;
use syntax::ast::{
    Argument, Declaration, Expr, ExprKind, Function, Lattice, MergeType, Name, TermKind,
};

impl NestedWriter<'_> {
    /// Replaces each `_Set == {… for …}` of a body by an atom that binds `_Set`. The body must be
    /// in its order of evaluation. `scope` is that of the body, but has only the context of the
    /// enclosing bodies.
    pub(super) fn replace_comprehensions(
        &mut self,
        scope: &mut Scope,
        body: &mut [Literal],
    ) -> Fallible<()> {
        for index in 0..body.len() {
            let LiteralKind::Comprehension(comprehension) = &body[index].kind else { continue };
            let mut context = scope.context.clone();
            context.extend(body[..index].iter().filter(is_binding).cloned());
            context.extend(body[index..].iter().filter_map(without_expressions));

            let value = comprehension.variable.kind.clone().expr(body[index].span);
            let reader = self.add_comprehension(scope, &context, comprehension, value)?;
            body[index].kind = LiteralKind::Positive(reader);
        }
        Ok(())
    }

    /// Adds the helpers of a comprehension, and returns the atom that binds the variable `value`.
    fn add_comprehension(
        &mut self,
        scope: &mut Scope,
        context: &[Literal],
        comprehension: &Comprehension,
        value: Expr,
    ) -> Fallible<Atom> {
        let span = value.span;
        let is_map = comprehension.value.is_some();
        let suffix = if is_map { "map" } else { "set" };
        let [elements, helper] =
            [(ComprehensionPart::Elements, "elements"), (ComprehensionPart::Value, suffix)].map(
                |(part, suffix)| {
                    self.relations.add_helper(
                        HelperKind::Comprehension(part),
                        scope.head,
                        suffix,
                        0,
                    )
                },
            );

        let columns = self.add_elements(scope, context, comprehension, elements, span)?;
        let [elements, head] = [elements, helper].map(|it| helper_atom(scope, it, &columns, span));
        let context = self.context_of_value(scope, context, &columns, is_map);
        check_context_binds(&context, &columns, Nested::Comprehension(span))?;
        let mut read = context.iter().flat_map(Literal::atoms);
        let is_recursive = read.any(|atom| scope.recursive.contains(&atom.relation));
        if is_recursive && (is_map || !columns.is_empty()) {
            scope.recursive.insert(helper);
        }

        let mut without_elements = if columns.is_empty() { Vec::new() } else { context.clone() };
        let none = with_column(&elements, TermKind::Anonymous.expr(span));
        without_elements.push(none.absent());
        let empty = apply(Function::Set, Vec::new(), span);

        // Only `to_map` can fail here, so a set needs no context.
        let mut with_elements = if is_map { context } else { Vec::new() };
        let all = Atom { exact: true, ..with_column(&elements, value.clone()) };
        with_elements.push(all.holds());
        let to_map = Function::Named(Name { text: "to_map".to_string(), span });
        let collected =
            if is_map { apply(to_map, vec![value.clone()], span) } else { value.clone() };

        for (result, mut body) in [(empty, without_elements), (collected, with_elements)] {
            self.place_helper(scope, &mut body, span);
            self.add_rule(with_column(&head, result), body);
        }
        Ok(with_column(&head, value))
    }

    /// Returns the part of a context that the helper for the value repeats.
    ///
    /// The rule reads the value positively, so that may depend on its head. But then no later
    /// `forall` can use the value, so we avoid it if other atoms bind the columns. The helper then
    /// has values for more than the matches of the context, which only `to_map` could mind.
    fn context_of_value(
        &self,
        scope: &Scope,
        context: &[Literal],
        columns: &BTreeSet<String>,
        is_map: bool,
    ) -> Vec<Literal> {
        let readable = without_atoms(context, |atom| self.is_out_of_reach(scope, atom));
        let stratified = self.stratified_context(scope, context);
        let is_recursive = stratified.len() < readable.len();
        if is_recursive && !is_map && columns.is_subset(&column_variables(&stratified)) {
            return stratified.iter().filter_map(without_expressions).collect();
        }
        evaluable_part(&readable, &scope.node_variables())
    }

    /// Declares and defines the helper that merges the elements of a comprehension.
    /// Returns the variables of its other columns.
    fn add_elements(
        &mut self,
        scope: &Scope,
        context: &[Literal],
        comprehension: &Comprehension,
        helper: RelationId,
        span: Span,
    ) -> Fallible<BTreeSet<String>> {
        let outer = Scope { context: self.stratified_context(scope, context), ..scope.clone() };
        let results: Vec<&Expr> = comprehension.exprs().collect();
        let body = comprehension.body.clone();
        let HelperBody { literals, columns } =
            self.helper_body(&outer, body, &results, Nested::Comprehension(span))?;

        let element = match comprehension.value {
            Some(_) => apply(Function::Tuple, comprehension.exprs().cloned().collect(), span),
            None => comprehension.element.clone(),
        };
        let head = helper_atom(scope, helper, &columns, span);
        self.add_rule(with_column(&head, apply(Function::Set, vec![element], span)), literals);
        self.declare_set(helper, span);
        Ok(columns)
    }

    /// Declares that the last column of a helper merges sets.
    fn declare_set(&mut self, helper: RelationId, span: Span) {
        let name = |text: &str| Name { text: text.to_string(), span };
        let merge = MergeType { name: name("set"), arguments: Vec::new() };
        self.relations[helper].merge = Some((merge.clone(), span));

        let arguments = location_arguments(self.spelling) + self.relations[helper].arity;
        self.generated.push(ItemKind::Declaration(Declaration::Lattice(Lattice {
            name: self.relations.name_at(helper, span),
            keys: (1..arguments).map(|number| name(&format!("Key{number}"))).collect(),
            column: name("Elements"),
            merge,
        })));
    }
}

pub(super) fn circular_variable(
    CircularVariable { name, span }: CircularVariable,
) -> Box<Diagnostic> {
    let message = format!(
        "this comprehension uses `{name}`, which gets its value only after the comprehension"
    );
    let help = format!(
        "a variable of the enclosing body is not local to the comprehension, so if you mean two \
         variables, rename `{name}` in one place"
    );
    Nested::Comprehension(span).error(&message, &help)
}

fn apply(function: Function, operands: Vec<Expr>, span: Span) -> Expr {
    Expr { kind: ExprKind::Apply(function, operands), span }
}

/// Returns an atom with one more column at its end.
fn with_column(atom: &Atom, column: Expr) -> Atom {
    let mut atom = atom.clone();
    atom.columns.push(Argument::Expr(column));
    atom
}
