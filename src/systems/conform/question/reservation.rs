//! Why a log that some run explains may still not be accepted.

use super::{Conformance, ExplainingRun, StateLimit, conform};
use dedalus::program::{Program, Property, PropertyKind};
use semantics::budget::Budget;
use semantics::log::{LogGuarantees, LoggedStep};

/// The limit of the search for a run in the order of the lines.
const STATE_LIMIT: StateLimit = StateLimit { base: 20_000, per_logged_step: 16 };
const TRANSITIONS_PER_STATE: usize = 8;

/// What qualifies a run that explains the log and violates no invariant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reservation {
    /// The log says nothing that a program could contradict, so the verdict is `vacuous`.
    NothingLogged,
    /// The run reorders the lines of different nodes. In their own order, the runs that were found
    /// violate an invariant, so the verdict is `inconclusive`.
    ViolatedInOrder {
        /// The index of a logged step up to which every such run does, and the invariant of one.
        /// `None` if a limit was reached before all runs were tried.
        at: Option<(usize, Property)>,
    },
    /// The run reorders the lines of different nodes, and a short search has found no run in their
    /// own order. The log is accepted.
    OnlyReordered,
}

/// Returns what qualifies the `accepted` run of a log. `is_unordered` says that the order of the
/// lines of different nodes means nothing, as if the logs of these nodes were joined.
pub fn reservation(
    program: &Program,
    log: &[LoggedStep],
    guarantees: LogGuarantees,
    is_unordered: bool,
    accepted: &ExplainingRun,
    budget: &Budget,
) -> Option<Reservation> {
    if !log.iter().any(|step| has_claim(step, guarantees)) {
        return Some(Reservation::NothingLogged);
    }

    let is_in_order = guarantees.ordered || accepted.logged.iter().flatten().is_sorted();
    let is_invariant =
        |it: &Property| it.kind == PropertyKind::Never && !program.is_implicit_key(it);
    if is_in_order || is_unordered || !program.properties.iter().any(is_invariant) {
        return None;
    }

    tracing::info!("the accepted run reorders the log: checking invariants in the logged order");
    let max_states = budget.max_states.min(STATE_LIMIT.for_log(log));
    let max_transitions = budget.max_transitions.min(TRANSITIONS_PER_STATE * max_states);
    let budget = Budget { max_states, max_transitions, ..budget.with_half_the_time() };
    let guarantees = LogGuarantees { ordered: true, ..guarantees };
    match conform(program, log, guarantees, &budget, &mut |_| ()).map(|answer| answer.result) {
        Ok(Conformance::Accepted(_)) => None,
        Ok(Conformance::Violated { logged, violation }) => {
            Some(Reservation::ViolatedInOrder { at: Some((logged, violation.property)) })
        }
        Ok(Conformance::Open { is_explained: true, .. }) => {
            Some(Reservation::ViolatedInOrder { at: None })
        }
        Ok(Conformance::Refused { .. } | Conformance::Open { .. }) | Err(_) => {
            Some(Reservation::OnlyReordered)
        }
    }
}

/// Returns whether a logged step says more than that its node has taken a step, which any node can.
/// An empty `sent` or `holds` says nothing, because these may leave facts out.
fn has_claim(step: &LoggedStep, guarantees: LogGuarantees) -> bool {
    let has_facts = !step.input.is_empty()
        || !step.sent.is_empty()
        || !step.holds.is_empty()
        || step.disconnected.is_some()
        || step.received.as_ref().is_some_and(|received| !received.is_empty());
    let has_exact_state = !step.state.relations.is_empty() || step.state.timers.is_some();
    has_facts || has_exact_state || (guarantees.has_sends && !step.is_only_ending())
}
