//! Answers for programs with columns that merge, where the values of a cell can rise and fall
//! forever.

use support::command::with_input;

/// Returns the contested facts, after both runs were replayed.
fn contested(program: &str) -> Vec<String> {
    let output = with_input(&["check", "-", "--format", "json"], program);
    assert_eq!(output.code, Some(1), "{output:#?}");
    serde_json::from_value(output.json()["contested"].clone()).expect("a list of facts")
}

#[test]
fn a_loop_can_join_values_that_no_run_keeps() {
    let text =
        "nodes a; output r; lattice r(V: set); s(#a); r({y}) :- s(); r(#a, {x})@async :- s();";
    assert_eq!(contested(text), ["r(#a, {x, y})", "r(#a, {y})"]);
}

/// The cell takes 13 values in turn. Each set of these values has a different greatest lower bound.
#[test]
fn many_values_in_a_loop_are_no_limit() {
    let items: String = (0..13).map(|item| format!("item(#n, {item}); ")).collect();
    let text = format!(
        "nodes n, b; output s; lattice s(V: set); phase(#n, 0)@1; phase((P + 1) % 13)@next :- phase(P); {items}
         x(#b)@1; m(#n, 1)@async :- x(#b); late()@next :- m(_), phase(3); late()@next :- late();
         s({{X}}) :- phase(P), item(X), X != P; s({{99}}) :- late();"
    );
    assert_eq!(contested(&text), ["s(#n, {99})"]);
}
