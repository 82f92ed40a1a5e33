//! Checks that the variable for the size of a role is lowered like the constant that it replaces.

use dedalus::program::cube::Operand;
use dedalus::program::{Condition, Program, RelationKind, Rule};
use model::{Model, ResolveOptions};
use syntax::load::{SourceInput, load};

/// Returns the program for all sizes of some items that follow two roles and a count, if any.
fn general(items: &str) -> Option<Program> {
    let text = format!(
        "const n = 3, m = 3; nodes s, w[n], v[m]; keep part;
         part(#s, self)@async :- w(self); got(count<W>) :- part(W); {items}"
    );
    let options = ResolveOptions::default();
    let model =
        Model::resolve(&load(&[SourceInput::Text { name: "s.ded".into(), text }]), &options);
    let program = model.lower(&model.instance, &options).program.expect("a valid program");
    model.lower_for_any_size(&program, &model.instance, &options).ok()
}

/// Returns the rules for `ok` in the program for all sizes.
fn rules_for_ok(items: &str) -> Vec<Rule> {
    let program = general(items).expect("each use can vary");
    program.rules_deriving(program.relation_named("ok").expect("a relation")).cloned().collect()
}

#[test]
fn a_size_takes_no_type_from_a_column() {
    let rules = rules_for_ok("ok(W) :- got(n), part(W), W > n;");
    assert!(matches!(rules[0].conditions[..], [Condition::Compare { checked: false, .. }]));
}

#[test]
fn a_size_gives_no_type_to_a_column() {
    let program = general("p(#s, 3); ok() :- p(n), got(n + 1);").expect("each use can vary");
    assert_eq!(program.integers[program.relation_named("p").expect("a relation")], [false]);
}

#[test]
fn rules_with_different_sizes_are_no_duplicates() {
    assert_eq!(rules_for_ok("ok(n) :- part(_); ok(m) :- part(_);").len(), 2);
}

#[test]
fn keeping_a_size_is_no_persistence() {
    let program = general("p(#s, 3)@1; p(n)@next :- p(n);").expect("each use can vary");
    let kept = program.relation(program.relation_named("p").expect("a relation"));
    assert_eq!(kept.kind, RelationKind::Idb);
}

#[test]
fn a_size_is_positive_and_never_bottom() {
    let items = "lattice l(v: max); lattice ok(v: max); l(K) :- got(K);
                 ok(min(V * n, n)) :- l(V); ok(V / n) :- l(V);";
    assert!(rules_for_ok(items).iter().all(|rule| rule.conditions.is_empty()));
}

#[test]
fn a_finite_lattice_lacks_some_sizes() {
    assert!(
        general("lattice level = 1 < 2, 2 < 3; lattice l(v: level); l(n) :- got(_);").is_none()
    );
}

#[test]
fn a_view_of_one_node_has_no_column_for_a_size() {
    let items = "ping(#s, 1)@async :- w(self); never bad(n) :- ping(#N, X), notin part(#N, X);";
    assert!(general(items).is_some());
}

#[test]
fn a_lemma_adds_up_the_offsets_of_a_size() {
    let program = general("lemma never kept part(#_, K), K > 1 + n - 3;").expect("a sum can vary");
    assert!(matches!(program.premises.hints[0].cube.tests[..], [(_, _, Operand::Plus(_, -2))]));
    assert!(general("lemma never kept part(#_, K), K > n + m;").is_none());
}
