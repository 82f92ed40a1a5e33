//! Reports the errors that only the assembled program shows.

use crate::ResolveOptions;
use crate::plain::Plain;
use crate::plain::observers::molly_crash;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::anywhere::ambiguous_locations;
use dedalus::program::{BodyAtom, Program, Property, RelationId, unsupported};
use std::collections::BTreeSet;

pub(super) fn check(
    program: &Program,
    plain: &Plain,
    has_all_facts: bool,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let assumed_to_differ = &[];
    diagnostics.extend(ambiguous_locations(program, assumed_to_differ));
    if !options.synchronous {
        reject_round_features(program, molly_crash(plain), diagnostics);
    }

    // Facts that come from elsewhere can have sets, even if the program text has none.
    let has_external_facts =
        plain.relations.entries().iter().zip(&program.relations).any(|(entry, relation)| {
            entry.given.declared_input.is_some()
                || (relation.normalised && entry.given.first.is_none())
        });
    if has_all_facts && !has_external_facts && !options.is_driven {
        diagnostics.extend(super::lattices::elements_without_sets(program));
    }

    let rejected = if options.synchronous { Some(&unsupported::ROUNDS) } else { options.gap };
    diagnostics.extend(rejected.and_then(|features| features.refusal(program)));
    if !options.limits_inputs {
        diagnostics.extend(unlimited_inputs(program));
    }
    diagnostics.extend(mismatched_pre_and_post(program));
    diagnostics.extend(fact_beside_unlocated(program));
}

/// Reports the properties that depend on the facts of a numbered step or on Molly's `crash`, which
/// exist only in the synchronous rounds of `watershed faults`.
fn reject_round_features(
    program: &Program,
    crash: Option<RelationId>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut visited = BTreeSet::new();
    let mut worklist: Vec<(RelationId, &Property)> =
        program.properties.iter().map(|property| (property.relation, property)).collect();
    while let Some((head, property)) = worklist.pop() {
        if !visited.insert(head) {
            continue;
        }
        let error = |span, feature| {
            let message = format!("`{}` depends on {feature}", program.show_property(property));
            let label = "only available in `watershed faults`";
            Diagnostic::at(codes::ROUND_IN_BODY, span, message, label)
        };

        for rule in program.observers.iter().filter(|rule| rule.head.relation == head) {
            for BodyAtom { relation, time, span } in rule.atoms() {
                if time.is_some() {
                    let help = "remember the fact: `first(X)@next :- r(X);` and \
                                `first(X)@next :- first(X);`";
                    diagnostics.push(error(span, "the facts of a numbered step").help(help));
                } else if Some(relation) == crash {
                    let help = "write `crashed(N)`, which is true once the node N has crashed";
                    diagnostics.push(error(span, "`crash`").help(help));
                }
                worklist.push((relation, property));
            }
        }
    }
}

/// Returns an error for each `may` rule without a limit, if the program asks for confluence.
fn unlimited_inputs(program: &Program) -> impl Iterator<Item = Diagnostic> {
    let unlimited =
        program.may_rules().filter(|rule| rule.limit.is_none() && program.asks_for_confluence());
    unlimited.map(|rule| {
        let message = "the program asks for confluence, but this `may` rule has no limit";
        Diagnostic::at(codes::INPUT_LIMIT, rule.span, message, "expected a number after `may`")
            .help(
                "confluence compares runs with the same inputs, so they must be finite: \
                 `may 2 put(X) :- …`",
            )
            .help("or declare a property such as `never r;`, and no `output`")
    })
}

/// Returns an error if only one of `pre` and `post` has a location. `watershed faults` compares
/// their facts, and none would be equal.
fn mismatched_pre_and_post(program: &Program) -> Option<Diagnostic> {
    let pre = program.relation_named("pre")?;
    let post = program.relation_named("post")?;
    let is_unlocated = |relation| program.is_unlocated(relation);
    let (unlocated, located) = match (is_unlocated(pre), is_unlocated(post)) {
        (true, false) => (program.relation(pre), program.relation(post)),
        (false, true) => (program.relation(post), program.relation(pre)),
        _ => return None,
    };

    let message = format!("`{}` has a location, but `{}` has none", located.name, unlocated.name);
    let help =
        "in an observer rule, a head without `#` has no location; write the node in the head: `#N`";
    let error =
        Diagnostic::at(codes::OBSERVER_LOCATION, unlocated.span, message, "expected a location");
    Some(error.help(help))
}

/// Returns an error for a given fact of a relation without a location, if it has to meet derived
/// ones. The fact is at a node, so it neither merges with them nor equals one of `pre` or `post`.
fn fact_beside_unlocated(program: &Program) -> Option<Diagnostic> {
    let in_instance = program.facts.iter().map(|given| (given.fact.relation, given.span));
    // A fact with a body may yield facts only in the other instances that `prove` tries.
    let with_body = program.premises.initial.iter().map(|rule| (rule.head.relation, rule.span));
    let (id, span) = in_instance.chain(with_body).find(|&(id, _)| {
        let relation = program.relation(id);
        let must_meet = relation.lattice.is_some() || ["pre", "post"].contains(&&*relation.name);
        must_meet && program.is_unlocated(id)
    })?;

    let name = &program.relation(id).name;
    let message = format!("this fact is at a node, but the rules for `{name}` have no location");
    let error = Diagnostic::at(codes::OBSERVER_LOCATION, span, message, "expected a rule");
    Some(error.help("give the fact another name, and copy it with a rule"))
}
