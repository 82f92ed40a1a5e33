//! Classification as semantics §4 defines it, with all reasons.

use classifier::{Class, ExclusionKind, analyze};
use support::load::checked;

/// Returns the class of a program, and its reasons: the largest class that each one excludes, its
/// kind, and the text that it points to.
fn classified(text: &str) -> (Class, Vec<(Class, ExclusionKind, String)>) {
    let checked = checked(text);
    let found = analyze(&checked.program).classification;
    let row = |reason: &classifier::Exclusion| {
        assert!(!reason.message.is_empty());
        (reason.keeps_out_of, reason.kind, checked.text(reason.span).to_string())
    };
    (found.class, found.reasons.iter().map(row).collect())
}

fn class(text: &str) -> Class {
    classified(text).0
}

fn kinds_of(reasons: &[(Class, ExclusionKind, String)]) -> Vec<ExclusionKind> {
    reasons.iter().map(|&(_, kind, _)| kind).collect()
}

const GUARDED: &str = "p(X)@async :- e(X); p(X)@next :- p(X); e(#n1, a); nodes n1;";

#[test]
fn dedalus_plus_is_guarded_and_negates_edb_relations_only() {
    assert_eq!(classified(GUARDED), (Class::DedalusPlus, vec![]));
    assert_eq!(class(&format!("{GUARDED} q(X) :- p(X), notin e(X);")), Class::DedalusPlus);
    assert_eq!(class(&format!("{GUARDED} q(count<X>) :- e(X);")), Class::DedalusPlus);
    assert_eq!(
        class(&format!("{GUARDED} q(M) :- p(X), node(M), notin node(X);")),
        Class::DedalusPlus,
        "node is built in"
    );
    assert_eq!(
        class("p(X)@next :- e(X); e(#n1, a);"),
        Class::DedalusPlus,
        "inductive heads need no guard"
    );
}

#[test]
fn class_names_are_those_of_reports() {
    let names: Vec<String> = [Class::DedalusPlus, Class::DedalusS, Class::Dedalus]
        .iter()
        .map(ToString::to_string)
        .collect();
    assert_eq!(names, ["dedalus+", "dedalus-s", "dedalus"]);
}

#[test]
fn each_event_fact_is_a_reason() {
    let (class, reasons) = classified(
        "nodes n1, n2; q(X) :- e(X); e(#n1, a)@1; e(#n1, b)@2; e(c)@2; f(#n1, a); r() :- f(X);",
    );
    assert_eq!(class, Class::Dedalus);
    assert_eq!(reasons.len(), 3, "one for each fact, those at every node once: {reasons:?}");
    assert!(reasons.iter().all(|r| r.0 == Class::DedalusS && r.1 == ExclusionKind::EventFact));
    let places: Vec<&str> = reasons.iter().map(|r| r.2.as_str()).collect();
    assert_eq!(places, ["e(#n1, a)@1", "e(#n1, b)@2", "e(c)@2"]);
}

#[test]
fn an_event_fact_of_an_idb_relation_is_a_reason() {
    let (class, reasons) = classified("p(X)@next :- p(X); p(X) :- e(X); e(#n1, a); p(#n1, b)@1;");
    assert_eq!((class, reasons[0].1), (Class::Dedalus, ExclusionKind::EventFact));
}

#[test]
fn facts_at_one_with_exact_persistence_are_static() {
    assert_eq!(
        class("e(X)@next :- e(X); e(#n1, a)@1; q(X) :- e(X), notin e(b);"),
        Class::DedalusPlus
    );
    let not_at_one = "e(X)@next :- e(X); e(#n1, a)@2; q(X) :- e(X), notin e(b);";
    let (class, reasons) = classified(not_at_one);
    assert_eq!(class, Class::Dedalus);
    let kinds = kinds_of(&reasons);
    assert!(
        kinds.contains(&ExclusionKind::EventFact) && kinds.contains(&ExclusionKind::NegatedIdb),
        "{kinds:?}"
    );
}

#[test]
fn a_declared_event_relation_is_a_reason_without_facts() {
    let (class, reasons) = classified("event e; nodes n1; q(X) :- e(X);");
    assert_eq!(class, Class::Dedalus);
    assert_eq!(kinds_of(&reasons), [ExclusionKind::EventRelation]);
}

#[test]
fn negating_an_event_relation_is_no_negation_of_an_idb_relation() {
    let (_, reasons) = classified("event e; f(#n1, a); q(X) :- f(X), notin e(X);");
    assert_eq!(kinds_of(&reasons), [ExclusionKind::EventRelation]);
}

#[test]
fn every_literal_is_a_reason() {
    let text = "nodes n1; e(#n1, a); p(X) :- e(X); q(X) :- e(X), notin p(X), notin e(b), notin p(c); r(count<X>) :- p(X), e(X);";
    let (class, reasons) = classified(text);
    assert_eq!(class, Class::DedalusS);
    let expected = [
        (Class::DedalusPlus, ExclusionKind::NegatedIdb, "p(X)"),
        (Class::DedalusPlus, ExclusionKind::NegatedIdb, "p(c)"),
        (Class::DedalusPlus, ExclusionKind::AggregatedIdb, "p(X)"),
    ];
    assert_eq!(reasons.len(), 3, "{reasons:?}");
    for (reason, (class, kind, text)) in reasons.iter().zip(expected) {
        assert_eq!((reason.0, reason.1), (class, kind));
        assert!(reason.2.ends_with(text), "{} should end with {text}", reason.2);
    }
}

#[test]
fn rules_that_do_not_guard() {
    let base = "e(#n1, a, a); p(X, Y)@async :- e(X, Y);";
    let guards = ["p(X, Y)@next :- p(X, Y);", "p(#L, X, Y)@next :- p(#L, X, Y);"];
    for rule in guards {
        assert_eq!(class(&format!("{base} {rule}")), Class::DedalusPlus, "{rule}");
    }
    let others = [
        "",
        "p(X, Y) :- p(X, Y);",
        "p(X, X)@next :- p(X, X);",
        "p(Y, X)@next :- p(X, Y);",
        "p(X, a)@next :- p(X, a);",
        "p(X, Y)@next :- p(X, Y), e(X, Y);",
        "p(X, Y)@next :- p(X, Y), X != Y;",
        "p(X, Y)@next :- p(X, Y), notin e(X, Y);",
        "p(#n1, X, Y)@next :- p(#n1, X, Y);",
        "p(#X, X, Y)@next :- p(#X, X, Y);",
        "p(X, Y)@async :- p(X, Y);",
    ];
    for rule in others {
        let (class, reasons) = classified(&format!("{base} {rule}"));
        assert_eq!(class, Class::Dedalus, "{rule}");
        let unguarded = reasons.iter().filter(|r| r.1 == ExclusionKind::UnguardedAsync).count();
        assert_eq!(
            unguarded,
            1 + usize::from(rule.contains("@async")),
            "one for each async rule: {rule}"
        );
    }
}

#[test]
fn first_column_locations_guard_too() {
    let base = "e(n1, a); p(N, X)@async :- e(N, X);";
    assert_eq!(class(&format!("{base} p(N, X)@next :- p(N, X);")), Class::DedalusPlus);
    assert_eq!(class(&format!("{base} p(N, N)@next :- p(N, N);")), Class::Dedalus);
    let checked = checked(base);
    let found = analyze(&checked.program).classification;
    assert_eq!(found.reasons[0].remedy.as_deref(), Some("add `p(N, X1)@next :- p(N, X1);`"));
}

#[test]
fn the_marriage_ceremony_is_in_dedalus_s_and_no_theorem_applies() {
    let text = "i_do(X)@async :- i_do_edb(X);
        i_do(X)@next :- i_do(X);
        runaway() :- notin i_do(bride), i_do(groom);
        runaway() :- notin i_do(groom), i_do(bride);
        runaway()@next :- runaway();
        i_do_edb(#n1, bride); i_do_edb(#n1, groom); output runaway;";
    let (class, reasons) = classified(text);
    assert_eq!(class, Class::DedalusS);
    let pointed: Vec<&str> = reasons.iter().map(|r| r.2.trim_start_matches("notin ")).collect();
    assert_eq!(pointed, ["i_do(bride)", "i_do(groom)"]);
    assert_eq!(analyze(&checked(text).program).theorem, None);
    assert_eq!(analyze(&checked(GUARDED).program).theorem, Some(classifier::Theorem::DedalusPlus));
}

#[test]
fn cycles_through_negation_count_temporal_edges() {
    let inductive = "nodes n1; e(#n1); on()@next :- e(), notin on();";
    let (class, reasons) = classified(inductive);
    assert_eq!(class, Class::Dedalus);
    assert_eq!((reasons[0].0, reasons[0].1), (Class::DedalusS, ExclusionKind::NegatedCycle));
    let through_a_message =
        "nodes n1; e(#n1); a()@async :- e(), notin b(); a()@next :- a(); b() :- a();";
    let checked = checked(through_a_message);
    let found = analyze(&checked.program).classification;
    assert_eq!(found.class, Class::Dedalus);
    assert_eq!(found.reasons.len(), 1);
    assert!(found.reasons[0].message.ends_with("b → a → b"), "{}", found.reasons[0].message);
    let aggregated = "nodes n1; e(#n1, 1); s(count<X>)@next :- s(X), e(X); s(X) :- e(X);";
    let (class, reasons) = classified(aggregated);
    assert_eq!((class, reasons[0].1), (Class::Dedalus, ExclusionKind::AggregatedCycle));
}

#[test]
fn acyclic_negation_through_time_stays_in_dedalus_s() {
    assert_eq!(
        class("nodes n1; e(#n1); a()@next :- e(); b()@next :- e(), notin a();"),
        Class::DedalusS
    );
}

/// Semantics §6, erratum 6: an async rule derives `addr`, and no rule persists it.
#[test]
fn the_garbage_collector_as_printed_is_not_in_dedalus_s() {
    let printed = "nodes n1; addr(#n1, a); ref(#n1, a, b); root(#n1, a);
        addr(X)@async :- new(X); new(#n1, b);
        reach(X) :- root(X);  reach(Y) :- reach(X), ref(X, Y);
        garbage(X) :- addr(X), notin reach(X);";
    let (class, reasons) = classified(printed);
    assert_eq!(class, Class::Dedalus);
    let kinds = kinds_of(&reasons);
    assert_eq!(kinds.iter().filter(|k| **k == ExclusionKind::UnguardedAsync).count(), 1);
    let repaired = format!("{printed} addr(X)@next :- addr(X);");
    assert_eq!(self::class(&repaired), Class::DedalusS);
}

/// Semantics §6, erratum 4: with nullary relations, the rule has no unbound variable.
#[test]
fn nullary_relations_are_guarded_by_nullary_rules() {
    let text = "nodes n1; a_edb(#n1); b() :- notin a(); a()@async :- a_edb(); a()@next :- a(); c()@next :- b(); c()@next :- c();";
    let (class, reasons) = classified(text);
    assert_eq!(class, Class::DedalusS);
    assert_eq!(reasons.len(), 1);
}

#[test]
fn observer_rules_are_no_part_of_the_class() {
    let text = "nodes n1, n2; e(#n1, a); p(X)@async :- e(X); p(X)@next :- p(X);
        bad() :- p(#A, X), p(#B, Y), notin p(#A, Y), A != B; never bad;";
    let checked = checked(text);
    assert_eq!(checked.program.observers.len(), 1);
    assert_eq!(analyze(&checked.program).classification.class, Class::DedalusPlus);
}
