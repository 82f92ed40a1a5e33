//! Rejects the programs to which synchronous rounds would give another meaning than their author
//! expects (semantics §5).
//!
//! There are two dialects, which do not mix. A program without `#` is Molly's: it may read earlier
//! rounds, have facts at locations that are no nodes, and let crashed nodes stop. One with `#`
//! has our shorthands instead, whose generated rules assume that each location is a running node.
//!
//! Within its dialect, Molly evaluates all rounds of all nodes as one Datalog program, whereas we
//! compute one round after the other, and apply observer rules to snapshots. We refuse the forms
//! for which we know that to make a difference, and Molly's test suite has none of them. One
//! difference remains: our deductive rules also apply to facts whose location is no node.

use crate::codes;
use crate::{CrashMode, Specification};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{HelperKind, Program, PropertyKind, Rule, RuleKind, Spelling, Term};
use dedalus::source::{SourceMap, Span};
use semantics::rounds::global::RoundProgram;

/// Returns an error if `pre` or `post` is missing, and one for each place where a program has no
/// clear meaning under this specification. Call it before [`investigate`](crate::investigate).
pub fn refusals(program: &Program, specification: &Specification) -> Vec<Diagnostic> {
    let mut errors = Vec::from_iter(missing_specification(program));
    errors.extend(match program.spelling {
        Spelling::Hash => refusals_with_hash(program, specification),
        Spelling::FirstColumn => refusals_without_hash(program, specification),
    });
    errors
}

/// Returns an error for each declared goal that rounds cannot decide, unless a comment allows it.
/// These stand in the way of a certificate, but not of a counterexample.
pub fn skipped_goals(program: &Program, sources: &SourceMap) -> Vec<Diagnostic> {
    let error = |goal: String, span, label: &str| {
        let message = format!("synchronous rounds cannot decide `{goal}`");
        Diagnostic::at(codes::GOAL_SKIPPED, span, message, label)
            .help("add `--property post` to ask only about `pre` and `post`")
            .help("`watershed check` decides this goal")
    };

    let mut errors = Vec::new();
    for property in program.properties.iter().filter(|it| it.kind != PropertyKind::Never) {
        if !sources.allows(codes::GOAL_SKIPPED, property.span) {
            errors.push(error(program.show_property(property), property.span, "not checked"));
        }
    }

    // Confluence is a goal of the whole program, so any comment can allow it.
    if !sources.allowed_codes().any(|code| code == codes::GOAL_SKIPPED) {
        for relation in program.outputs_to_compare().map(|output| program.relation(output)) {
            errors.push(error(format!("output {}", relation.name), relation.span, "an output"));
        }
    }
    errors
}

fn missing_specification(program: &Program) -> Option<Diagnostic> {
    let missing: Vec<String> = ["pre", "post"]
        .into_iter()
        .filter(|name| program.relation_named(name).is_none())
        .map(|name| format!("`{name}`"))
        .collect();
    if missing.is_empty() {
        return None;
    }
    let message = format!("the program has no relation {}", missing.join(" or "));
    let fix = "define both: in the last round, each tuple of `pre` must also be a tuple of `post`";
    let alternative = "to check `never`, `finally` or the outcome, \
                       declare them, and leave out options for rounds such as `--eot`";
    Some(Diagnostic::new(codes::NOTHING_PROMISED, message).help(fix).help(alternative))
}

/// Operational rules that read a round or another node are left to the resolver.
fn refusals_with_hash(program: &Program, specification: &Specification) -> Vec<Diagnostic> {
    let rounds = program.observers.iter().filter_map(|rule| round_after(rule, 0));
    let mut errors = Vec::from_iter(rounds.map(round_beside_hash));

    if specification.crash_mode == CrashMode::Stops {
        let message = "`--crash-effect stop` is only for programs without `#`";
        let help = "leave out this option, or state the goal with `never` or `finally`, for which \
                    crashed nodes always stop";
        errors.push(Diagnostic::new(codes::UNCLEAR_IN_ROUNDS, message).help(help));
    }
    errors
}

fn refusals_without_hash(program: &Program, specification: &Specification) -> Vec<Diagnostic> {
    if let Some(error) = nested_body(program) {
        return vec![error];
    }
    let first_snapshot = RoundProgram::new(program).first_observed_round(specification.eot);

    let mut errors = Vec::from_iter(crash_outside_network(program));
    for rule in program.rules.iter().chain(&program.synchronous) {
        errors.extend(round_after(rule, 1).map(future_round));
        errors.extend(aggregate_in_message(rule));
    }
    for rule in &program.observers {
        errors.extend(round_after(rule, first_snapshot).map(future_round));
        if specification.crash_mode == CrashMode::Stops {
            errors.extend(round_after(rule, 1).map(round_of_stopped_node));
        }
        errors.extend(start_outside_network(program, rule));
    }
    let across_nodes = program.synchronous.iter().chain(&program.observers);
    errors.extend(across_nodes.filter_map(leading_negation));
    errors
}

/// Such a node never crashes, so the specification would exempt or demand nothing.
fn crash_outside_network(program: &Program) -> Option<Diagnostic> {
    let mut named = program.nodes_in_crash_atoms().into_iter();
    let (node, span) = named.find(|&(node, _)| program.node_of(node).is_none())?;
    let message = format!("`crash` names {}, which is not a node", program.show_value(node));
    let error = Diagnostic::at(codes::MISMATCHED_NODE, span, message, "never true");
    Some(error.help("check the spelling, or add this node to `nodes` or `--nodes`"))
}

fn refusal(span: Span, message: &str, help: &str) -> Diagnostic {
    Diagnostic::at(codes::UNCLEAR_IN_ROUNDS, span, message, "not supported by `faults`").help(help)
}

/// Finds an atom that reads a later round than this one.
fn round_after(rule: &Rule, round: u64) -> Option<Span> {
    rule.atoms().find(|atom| atom.time > Some(round)).map(|atom| atom.span)
}

fn future_round(atom: Span) -> Diagnostic {
    let message = "this atom can be read before its round has come";
    refusal(atom, message, "persist the fact with `@next`, and read it without a round")
}

fn round_beside_hash(atom: Span) -> Diagnostic {
    let message = "only a program without `#` can read a numbered round";
    refusal(atom, message, "persist the fact with `@next`, and read it without a round")
}

/// Returns an error for the first `forall` or comprehension.
fn nested_body(program: &Program) -> Option<Diagnostic> {
    let helper = program.helpers().find(|&id| {
        matches!(program.helper_kind(id), Some(HelperKind::Forall | HelperKind::Comprehension(_)))
    })?;
    let message = "in synchronous rounds, `forall` and comprehensions need a program with `#`";
    let help = "mark the locations with `#`, or write a rule for what is missing, and negate it";
    Some(refusal(program.relation(helper).span, message, help))
}

/// A snapshot has the last facts of a stopped node, which its later rounds lack. The two only agree
/// on round 1.
fn round_of_stopped_node(atom: Span) -> Diagnostic {
    let message = "with `--crash-effect stop`, a specification can name no round but the first";
    refusal(atom, message, "persist the fact with `@next`, and read it without a round")
}

/// Each sender computes its own aggregate, whereas Molly aggregates over all senders.
fn aggregate_in_message(rule: &Rule) -> Option<Diagnostic> {
    if !rule.head.is_aggregated() || rule.kind != RuleKind::Async {
        return None;
    }
    let message = "Molly would compute this aggregate at the receiver, and Watershed at the sender";
    Some(refusal(rule.span, message, "aggregate in a rule of its own, before or after the message"))
}

/// The first atom of a rule says at which node it runs. If that atom is negated, Molly tries each
/// node for its location, whereas a rule across nodes would take it from the rest of the body.
fn leading_negation(rule: &Rule) -> Option<Diagnostic> {
    let first = rule.negative.iter().min_by_key(|atom| atom.span.start)?;
    if rule.positive.iter().any(|atom| atom.span.start <= first.span.start) {
        return None;
    }
    let message =
        "a rule that reads other nodes, rounds or `crash` cannot begin with a negated atom";
    Some(refusal(first.span, message, "begin the body with a positive atom that names a node"))
}

/// In Molly such a rule never applies, whereas an observer rule is at no node.
fn start_outside_network(program: &Program, rule: &Rule) -> Option<Diagnostic> {
    let first = rule.positive.iter().min_by_key(|atom| atom.span.start)?;
    let &Term::Constant(location) = first.terms.first()? else { return None };
    if program.node_of(location).is_some() {
        return None;
    }
    let message = "the first atom of this rule is at no node, so Molly would never apply the rule";
    Some(refusal(first.span, message, "begin the body with an atom that is at a node"))
}
