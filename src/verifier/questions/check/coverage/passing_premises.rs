//! Finds liveness properties that hold because their premise passes by itself.
//!
//! ```text
//! put(#client, x)@1;
//! finally never lost(V) :- put(#client, V), notin stored(#server, V);
//! ```
//!
//! `put` holds for one step, so `lost` ends up empty whether or not anything is stored. The rules
//! alone show this, through the relations that are not [recurrent](Recurrence).
//!
//! That messages die down is a claim of its own, so `finally never ping;` is not untested. We
//! object only if the premise is combined with something else, or is state that nothing carries on.
//! Nobody expects a timer to last.

use super::Subject;
use super::outcomes::{advice_on_keeping, recurrence};
use classifier::recurrence::Recurrence;
use dedalus::program::{Program, Property, PropertyKind, RelationId, Rule, RuleKind};
use dedalus::source::Span;
use itertools::Itertools;
use verify::Goal;
use verify::answer::UntestedGoal;

/// After this many relations, a premise counts as lasting without a look at its rules.
const MAX_EXPANSIONS: usize = 256;

/// A relation that is false from some point on in every fair run.
#[derive(Clone, Copy)]
struct PassingPremise {
    relation: RelationId,
    /// Where it is read.
    span: Span,
    /// Whether the property seems to expect it to last.
    should_last: bool,
}

/// Returns the premise that lets a `finally` or `finally never` hold by passing.
pub(super) fn find(subject: &Subject<'_>, index: usize) -> Option<UntestedGoal> {
    let program = subject.program;
    let property = &program.properties[index];
    // The last step of a crashed node never passes.
    let sees_last_steps = program.faults.crashes > 0 && program.sees_crashed_nodes(property);
    if !property.kind.is_eventual()
        || program.convergence(property.relation).is_some()
        || sees_last_steps
    {
        return None;
    }

    let mut finder = PremiseFinder {
        program,
        recurrence: recurrence(subject),
        is_static: program.static_relations_and_views(),
        expansions: 0,
    };
    let PassingPremise { relation, span, should_last } = finder.of_property(property)?;
    if !should_last || program.environment.timers.contains(&relation) {
        return None;
    }

    let name = program.source_name(relation);
    let help = if program.is_event(relation) {
        format!("record the event `{name}` in `history`, and let the property read that")
    } else {
        advice_on_keeping(program, relation) + ", or record them in `history`"
    };
    Some(UntestedGoal {
        goal: Goal::Property(index),
        reason: format!("nothing keeps `{name}`, so it passes anyway"),
        span,
        cause: None,
        help,
    })
}

struct PremiseFinder<'a> {
    program: &'a Program,
    recurrence: Recurrence,
    is_static: Vec<bool>,
    expansions: usize,
}

impl PremiseFinder<'_> {
    fn of_property(&mut self, property: &Property) -> Option<PassingPremise> {
        if property.kind == PropertyKind::FinallyNever {
            return self.of_relation(property.relation, property.span);
        }

        // A rule that only waits for facts to be absent, as a `forall` does, forbids these.
        let rule = self.program.rules_deriving(property.relation).exactly_one().ok()?;
        let awaits_facts = rule.positive.iter().any(|atom| !self.is_static[atom.relation]);
        if rule.kind != RuleKind::Deductive || awaits_facts {
            return None;
        }
        let absent = rule.negative.iter().map(|atom| self.of_relation(atom.relation, atom.span));
        least_suspicious(absent)
    }

    /// Returns why a relation that is read at `span` ends up empty, if the rules show that it does.
    fn of_relation(&mut self, id: RelationId, span: Span) -> Option<PassingPremise> {
        let program = self.program;
        let id = program.original(id);
        let is_observer = program.is_observer(id);
        self.expansions += 1;
        if self.expansions > MAX_EXPANSIONS
            || program.is_built_in(id) && program.environment.restarted != Some(id)
            || program.is_history(id)
            || !is_observer && self.recurrence.is_recurrent(id)
        {
            return None;
        }

        let rules = Vec::from_iter(program.rules_deriving(id));
        let has_facts = program.is_given_in_any_instance(id);
        let is_view = !has_facts && rules.iter().all(|rule| rule.kind == RuleKind::Deductive);
        if is_view
            && let Some(cause) = least_suspicious(rules.iter().map(|rule| self.of_rule(rule)))
        {
            return Some(cause);
        }

        // An input from `may` is a view of a helper, so it is to blame itself.
        if is_observer || program.is_helper(id) {
            return None;
        }
        let is_state = rules.iter().any(|rule| rule.kind == RuleKind::Inductive);
        Some(PassingPremise { relation: id, span, should_last: is_state })
    }

    fn of_rule(&mut self, rule: &Rule) -> Option<PassingPremise> {
        let program = self.program;
        let premise =
            rule.positive.iter().find_map(|atom| self.of_relation(atom.relation, atom.span))?;

        // `notin crashed(#N)` only exempts some nodes.
        let can_change = |&id: &RelationId| {
            !self.is_static[id] && program.environment.crashed != Some(program.original(id))
        };
        let is_combined = rule.reads().filter(can_change).count() > 1;
        Some(PassingPremise { should_last: premise.should_last || is_combined, ..premise })
    }
}

/// Returns one of the premises of some alternatives, if each has one.
fn least_suspicious(
    alternatives: impl Iterator<Item = Option<PassingPremise>>,
) -> Option<PassingPremise> {
    let premises: Option<Vec<_>> = alternatives.collect();
    premises?.into_iter().min_by_key(|premise| premise.should_last)
}
