//! Refuses the goals that would mean something else on replies than in `check`.
//!
//! A step of the model reads the state *before* its writes with `@next`, but a reply has the state
//! *after* it. That makes no difference for a snapshot, which shows the latter too, nor for a rule
//! about state alone, which the model evaluates on the same state in its next idle step. Nor does
//! it for state that no rule writes, as in a model without a protocol. Two cases remain:
//!
//! - A rule of one step that reads both an event and *written* state.
//! - History of written state, which we record one step earlier than the model, and never for a
//!   state that comes and goes within a handler. That cannot cause a false alarm if the goal reads
//!   no event, and more history can only violate it more, since the model could take an idle step
//!   to catch up. But a crash prevents that step, and the messages that it loses can be told from
//!   late ones by a liveness goal, or on an ordered channel.

use super::{Origin, Origins};
use crate::failure::Abort;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::graph::reachable;
use dedalus::program::{DeliveryOrder, Property, PropertyKind, RelationId, Rule, RuleKind};
use std::collections::BTreeSet;

pub(super) fn check_property(origins: &Origins<'_>, property: &Property) -> Result<(), Abort> {
    let program = origins.program;
    let goal = program.show_property(property);
    let cone = origins.cone([property.relation]);
    let rules = Vec::from_iter(cone.iter().flat_map(|&relation| origins.definitions(relation)));

    let is_ordered = program.order != DeliveryOrder::Any;
    let notices_crash = program.faults.crashes > 0 && (property.kind.is_eventual() || is_ordered);
    let needs_exact_history = if notices_crash
        || property.kind == PropertyKind::Finally
        || origins.find_event(&cone).is_some()
    {
        cone.clone()
    } else {
        origins.cone(rules.iter().flat_map(|rule| nonmonotonic_reads(rule)))
    };

    for rule in rules {
        let head = rule.head.relation;
        let of_nodes = rule.reads().filter(|&read| !program.relation(read).observer);
        let reads_snapshot = program.relation(head).observer && rule.kind == RuleKind::Deductive;
        let moments = if reads_snapshot {
            of_nodes.map(|read| origins.cone([read])).collect()
        } else {
            vec![origins.cone(of_nodes)]
        };

        for together in moments {
            let Some(state) = origins.find_written_state(&together) else { continue };
            let (message, help) = if let Some(event) = origins.find_event(&together) {
                (
                    format!("`{goal}` joins the event `{event}` with the state `{state}`"),
                    format!(
                        "report an event with the values of `{state}` as columns, and read that"
                    ),
                )
            } else if program.is_history(head) && needs_exact_history.contains(&head) {
                (
                    format!("`{goal}` depends on the step in which history records `{state}`"),
                    format!("report an event whenever `{state}` changes, and record that instead"),
                )
            } else {
                continue;
            };
            let label = "`check` reads the state during the step, but a reply has the one after it";
            return Err(Diagnostic::at(codes::CANNOT_JUDGE, rule.span, message, label)
                .help(help)
                .into());
        }
    }
    Ok(())
}

/// An input has a step of its own, so its guard never sees another event.
pub(super) fn check_guard(origins: &Origins<'_>, guard: &Rule) -> Result<(), Abort> {
    let of_node = guard.reads().filter(|&read| !origins.program.is_history(read));
    let Some(event) = origins.find_event(&origins.cone(of_node)) else { return Ok(()) };
    let message =
        format!("a guard reads the event `{event}`, which is over before any input comes");
    let error = Diagnostic::at(codes::CANNOT_JUDGE, guard.span, message, "this sees only state");
    Err(error.help("record the event in a `history` relation, and read that").into())
}

/// Whether an event is in the outcome depends on the idle steps of a run, which real code lacks.
pub(super) fn check_outputs(origins: &Origins<'_>, outputs: &[RelationId]) -> Result<(), Abort> {
    let Some(event) = origins.find_event(&origins.cone(outputs.iter().copied())) else {
        return Ok(());
    };
    let message = format!("an output reads the event `{event}`, which does not last");
    Err(Diagnostic::new(codes::CANNOT_JUDGE, message)
        .help("name stored relations after `output`")
        .into())
}

/// A reply lists either events, which end with their step, or state, which lasts until the next
/// reply. So it cannot list a view that is an event only in part.
pub(super) fn check_reports(
    origins: &Origins<'_>,
    read: &BTreeSet<RelationId>,
) -> Result<(), Abort> {
    let program = origins.program;
    for &state in read {
        if origins.of[state] != Origin::Reported || program.is_event(state) {
            continue;
        }
        let sources = reachable([state], |head| {
            let is_view = program.rules_deriving(head).all(|rule| rule.kind != RuleKind::Inductive);
            let rules = is_view.then(|| program.rules_deriving(head));
            rules.into_iter().flatten().flat_map(Rule::reads)
        });
        let Some(&event) = sources.iter().find(|&&source| program.is_event(source)) else {
            continue;
        };

        let relation = program.relation(state);
        let message = format!(
            "a reply cannot list `{}`, which is neither stored nor an event",
            relation.name
        );
        let label = format!("this changes for a moment with `{}`", program.source_name(event));
        let error = Diagnostic::at(codes::CANNOT_JUDGE, relation.span, message, label);
        return Err(error
            .help(
                "report a `table`, or a relation whose rules all read an event and have no `@next`",
            )
            .into());
    }
    Ok(())
}

fn nonmonotonic_reads(rule: &Rule) -> impl Iterator<Item = RelationId> {
    let exact = rule.positive.iter().filter(|atom| atom.exact || rule.head.is_aggregated());
    exact.map(|atom| atom.relation).chain(rule.negative.iter().map(|atom| atom.relation))
}

impl Origins<'_> {
    fn find_event(&self, relations: &BTreeSet<RelationId>) -> Option<&str> {
        let is_event = |&&relation: &&RelationId| match self.of[relation] {
            Origin::Supplied => true,
            Origin::Reported => self.program.is_event(relation),
            Origin::Defined | Origin::Missing => false,
        };
        relations.iter().find(is_event).map(|&event| self.program.source_name(event))
    }

    fn find_written_state(&self, relations: &BTreeSet<RelationId>) -> Option<&str> {
        let is_written = |&&relation: &&RelationId| {
            self.of[relation] == Origin::Reported
                && !self.program.is_event(relation)
                && !self.program.rules_deriving(relation).all(Rule::is_exact_persistence)
        };
        relations.iter().find(is_written).map(|&state| self.program.source_name(state))
    }
}
