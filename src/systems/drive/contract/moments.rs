//! Refuses the goals that would mean something else on replies than in `check`.
//!
//! A step of the model reads the state *before* its writes with `@next`, but a reply has the state
//! *after* it. That makes no difference for a snapshot, which shows the latter too, nor for a rule
//! about state alone, which the model evaluates on the same state in its next idle step. Nor does
//! it for state that no rule writes, as in a model without a protocol. A state that exists only
//! within a handler is not seen, as the contract says. Two cases remain:
//!
//! - A rule of one step that reads both an event and *written* state.
//! - History of written state, which we record one step earlier than the model, and never for a
//!   state that comes and goes within a handler. That cannot cause a false alarm if the goal reads
//!   no event, and reads all history monotonically, since the model could take an idle step
//!   to catch up. But a crash prevents that step, and the messages that it loses can be told from
//!   late ones by a liveness goal, or on an ordered channel.
//!
//! If a handler of the model can take several steps, the same goes for all history that is not
//! recorded by an event, since those further steps record it too. And a crash in the step of an
//! event then cuts the model's handler short, but not the real one.

use super::{Origin, Origins};
use crate::codes;
use crate::failure::Abort;
use dedalus::diagnostic::Diagnostic;
use dedalus::graph::reachable;
use dedalus::program::{
    ConnectionPart, FaultKind, Program, Property, PropertyKind, RelationId, RelationKind, Rule,
    RuleKind, When,
};
use std::collections::BTreeSet;

const ONE_REAL_STEP: &str = "a real handler can do the work of several steps of the model";

pub(super) fn check_property(
    origins: &Origins<'_>,
    property: &Property,
    faults: &[FaultKind],
) -> Result<(), Abort> {
    let program = origins.program;
    let goal = program.show_property(property);
    let cone = origins.cone([property.relation]);
    let rules = Vec::from_iter(cone.iter().flat_map(|&relation| origins.definitions(relation)));

    let is_ordered = program.has_ordered_channels();
    let notices_crash =
        faults.contains(&FaultKind::Crash) && (property.kind.is_eventual() || is_ordered);
    let negated = origins.cone(rules.iter().flat_map(|rule| rule.nonmonotonic_reads()));
    let negates_memory =
        rules.iter().any(|rule| remembers(rule) && negated.contains(&rule.head.relation));
    let needs_exact_history = notices_crash
        || negates_memory
        || property.kind == PropertyKind::Finally
        || origins.find_event(&cone).is_some();
    let has_long_handlers = program.rules.iter().any(|rule| has_effect(program, rule));

    for rule in rules {
        if has_long_handlers && remembers(rule) && origins.counts_steps(rule, needs_exact_history) {
            let message = format!("`{goal}` depends on how many steps a handler takes");
            let error = Diagnostic::at(codes::CANNOT_JUDGE, rule.span, message, ONE_REAL_STEP);
            return Err(error.help("record only events in history, without `crashed`").into());
        }

        let head = rule.head.relation;
        let of_nodes = rule.reads().filter(|&read| !program.is_observer(read));
        let reads_snapshot = program.is_observer(head) && rule.kind == RuleKind::Deductive;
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
            } else if remembers(rule) && needs_exact_history {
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

/// Whether a rule of a goal records history, or what a seal has seen.
fn remembers(rule: &Rule) -> bool {
    rule.kind != RuleKind::Deductive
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
/// reply. So a reported relation that is no event must be stored, or be a view of stored ones.
pub(super) fn check_reports(
    origins: &Origins<'_>,
    read: &BTreeSet<RelationId>,
) -> Result<(), Abort> {
    let program = origins.program;
    for &id in read {
        if origins.of[id] == Origin::Reported && !program.is_event(id) && !is_state(program, id) {
            let relation = program.relation(id);
            let message = format!(
                "a reply cannot list `{}`, which is neither stored nor an event",
                relation.name
            );
            let error = Diagnostic::at(
                codes::CANNOT_JUDGE,
                relation.span,
                message,
                "this can change for just one step",
            );
            return Err(error
                .help("declare it with `table` or `keep`, or derive it only from events")
                .into());
        }
    }
    Ok(())
}

/// Whether a relation is deduced only from kept ones, and from those that carry their own facts
/// and change only with `@next`.
fn is_state(program: &Program, relation: RelationId) -> bool {
    let rules = |head, kind| {
        let is_kept = program.rules_deriving(head).any(Rule::is_exact_persistence);
        program.rules_deriving(head).filter(move |rule| !is_kept && rule.kind == kind)
    };
    let is_fleeting = |source| {
        let has_initial_fact = program.facts_of(source).any(|it| it.when != When::Always);
        let is_written = has_initial_fact || rules(source, RuleKind::Inductive).next().is_some();

        program.is_event(source)
            || program.relation(source).kind == RelationKind::Event
            || rules(source, RuleKind::Async).next().is_some()
            || ((is_written || program.is_declared_message(source)) && !is_carried(program, source))
    };
    let sources =
        reachable([relation], |head| rules(head, RuleKind::Deductive).flat_map(Rule::reads));
    !sources.into_iter().any(is_fleeting)
}

/// Whether a fact of a relation needs no other fact to reach the next step, perhaps through views.
fn is_carried(program: &Program, relation: RelationId) -> bool {
    let sole_premises = |head, kind| {
        let rules = program.rules_deriving(head).filter(move |rule| rule.kind == kind);
        rules.filter(|rule| rule.positive.len() == 1).map(|rule| rule.positive[0].relation)
    };
    let carriers = sole_premises(relation, RuleKind::Inductive);
    program.is_table(relation)
        || reachable(carriers, |view| sole_premises(view, RuleKind::Deductive)).contains(&relation)
}

/// A snapshot shows an event together with all effects of its real handler. Protocol rules can
/// leave some to idle steps, in which case `check` never sees the two together. Even without such
/// rules, `check` shows a view that mixes state with `restarted` or an `@1` input as it is after
/// the step, because these events do not arrive.
pub(super) fn check_snapshots(origins: &Origins<'_>, property: &Property) -> Result<(), Abort> {
    let program = origins.program;
    let current = reachable([property.relation], |head| {
        origins
            .definitions(head)
            .filter(|rule| rule.kind == RuleKind::Deductive)
            .flat_map(Rule::reads)
    });
    let never_arrives = |&event: &RelationId| {
        let is_given =
            origins.of[event] == Origin::Supplied && program.facts_of(event).next().is_some();
        is_given || program.environment.restarted == Some(event)
    };
    let is_mixed_view = |&view: &RelationId| {
        origins.of[view] == Origin::Defined
            && !program.is_observer(view)
            && !program.is_event(view)
            && origins.cone([view]).iter().any(never_arrives)
    };
    if program.is_global(property)
        && let Some(event) = origins.find_event(&current)
        && (program.rules.iter().any(|rule| has_effect(program, rule))
            || current.iter().any(is_mixed_view))
    {
        let goal = program.show_property(property);
        let message = format!("`{goal}` depends on how long the event `{event}` lasts");
        let error = Diagnostic::at(codes::CANNOT_JUDGE, property.span, message, ONE_REAL_STEP);
        return Err(error.help("record the event in a `history` relation, and read that").into());
    }
    Ok(())
}

/// Whether a rule of the protocol writes or sends anything.
fn has_effect(program: &Program, rule: &Rule) -> bool {
    if program.connection_part(rule.head.relation) == Some(ConnectionPart::Outbox) {
        return true;
    }
    super::is_of_protocol(program, rule)
        && rule.kind != RuleKind::Deductive
        && !rule.is_exact_persistence()
        && !program.implements_connections(rule)
}

impl Origins<'_> {
    /// Whether a rule that remembers can tell a handler of one step from one of several. The step
    /// in which it fires matters only to a goal that `needs_exact_history`.
    fn counts_steps(&self, rule: &Rule, needs_exact_history: bool) -> bool {
        let program = self.program;
        let reads_crashed = rule.reads().any(|read| Some(read) == program.environment.crashed);
        if rule.positive.iter().any(|atom| program.is_event(atom.relation)) {
            return reads_crashed;
        }
        let can_fire_late = rule.reads().any(|read| program.is_history(read))
            || self.find_event(&self.cone(rule.reads())).is_some();
        needs_exact_history && can_fire_late && !rule.is_exact_persistence()
    }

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
