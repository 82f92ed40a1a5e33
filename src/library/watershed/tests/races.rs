//! Tests the decision that a diffluent answer names.

use support::repository::root;
use watershed::json::DecisionObject;
use watershed::{Checker, DecisionKind};

fn decision(checker: Checker) -> DecisionObject {
    let divergence = checker.check().expect("a valid program").details.witness.expect("two runs");
    divergence.decision.expect("a decision")
}

/// Returns the rules of the chain, in its order.
fn quoted(decision: &DecisionObject) -> Vec<&str> {
    decision.chain.iter().flat_map(|step| &step.rules).map(|rule| rule.text.as_str()).collect()
}

#[test]
fn negations_aggregates_and_joins_are_named() {
    for (name, kind, literal) in [
        ("papers/marriage", DecisionKind::Batch, "notin i_do("),
        ("papers/gc-freed", DecisionKind::Order, "notin live(X)"),
        ("cart/destructive", DecisionKind::Order, "notin remove(I)"),
        ("papers/join-unguarded", DecisionKind::Batch, "q(), r()"),
        ("counting/by-box", DecisionKind::Batch, "count<V>"),
        ("papers/pingpong", DecisionKind::Loop, "@async"),
    ] {
        let found =
            decision(Checker::from_files([root().join(format!("tests/corpus/{name}.ded"))]));
        let has_literal = quoted(&found).iter().any(|rule| rule.contains(literal));
        assert!(found.kind == kind && has_literal, "{name}: {found:?}");
    }
}

/// `notin late` only passes on what another rule decides.
#[test]
fn the_chain_goes_from_the_race_to_the_outcome() {
    let text = "output calm; nodes a; go(#a, x)@1; go(#a, y)@1; m(#a, X)@async :- go(X);
        keep m, late; calm() :- end(), notin late(); late() :- m(x), notin m(y);
        end() :- m(x), m(y);";
    let found = decision(Checker::from_text(text));
    assert_eq!(found.choices, ["m(y) from a first", "m(x) from a first"]);
    assert_eq!(quoted(&found), ["late() :- m(x), notin m(y);", "calm() :- end(), notin late();"]);
}
