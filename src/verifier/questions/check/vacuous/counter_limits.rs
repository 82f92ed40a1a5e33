//! Finds out whether runs reach the guards that keep counters finite.
//!
//! A *limit* such as `N < 3` in `round(N + 1)@next :- round(N), retry(), N < 3` often exists only
//! in the model. A run *reaches* it if it is the only false literal of its rule in some step. That
//! matters for liveness, because the limit may end a livelock, or prevent a retry that would
//! succeed.

use crate::check::CheckCase;
use classifier::{Analysis, infinite};
use dedalus::program::{Comparator, Condition, Program, Rule, RuleKind};
use dedalus::source::Span;
use std::collections::BTreeSet;
use verify::answer::ReplayedViolation;
use verify::probe::{BodyTruth, Prober, last_step_with};
use verify::simplify::slice::slice_for;

/// Returns the limits that some run is known to reach, in the order of the source.
pub(super) fn reached_limits(analysis: &Analysis, prober: &Prober<'_>) -> Vec<Span> {
    let (limits, probes): (Vec<Span>, Vec<Rule>) =
        limit_probes(prober.program, analysis).into_iter().unzip();
    let mut reached = BTreeSet::new();
    for (limit, truth) in limits.into_iter().zip(prober.probe(&probes)) {
        if matches!(truth, BodyTruth::Sometimes(_)) {
            reached.insert(limit);
        }
    }
    reached.into_iter().collect()
}

/// Returns the limit that a counterexample to liveness reaches last. Only rules on which the
/// property depends count.
pub fn limit_in_run(case: &CheckCase<'_>, run: &ReplayedViolation) -> Option<Span> {
    if run.schedule.cycle.is_empty() {
        return None;
    }

    let slice = slice_for(case.program, std::iter::once(run.property.relation));
    let mut reached = Vec::new();
    for (limit, probe) in limit_probes(case.program, case.analysis) {
        let is_relevant = slice.rules.iter().any(|rule| rule.span == probe.span);
        if is_relevant && let Some(step) = last_step_with(case.program, probe, &run.schedule) {
            reached.push((step, limit));
        }
    }
    reached.into_iter().max().map(|(_, limit)| limit)
}

/// Returns each limit, with a copy of its rule in which it is negated. The body of this copy, the
/// *probe*, is true exactly in the steps that reach the limit.
fn limit_probes(program: &Program, analysis: &Analysis) -> Vec<(Span, Rule)> {
    let mut probes = Vec::new();
    for (rule, index) in infinite::limits(program, &analysis.dependencies) {
        let mut probe = Rule { kind: RuleKind::Deductive, ..rule.clone() };
        if let Condition::Compare { comparator, span, .. } = &mut probe.conditions[index] {
            *comparator = negate(*comparator);
            probes.push((*span, probe));
        }
    }
    probes
}

fn negate(comparator: Comparator) -> Comparator {
    match comparator {
        Comparator::Lt => Comparator::Ge,
        Comparator::Le => Comparator::Gt,
        Comparator::Gt => Comparator::Le,
        Comparator::Ge => Comparator::Lt,
        Comparator::Ne => Comparator::Eq,
        Comparator::Eq => Comparator::Ne,
    }
}
