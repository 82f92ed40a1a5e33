//! Lists the *plans* for a proof from commuting updates. Each is a guess at the updates, the slice,
//! the lag, and the way in which updates get around ([`super`] defines these terms).
//!
//! A certificate names its plan by its index in this list, so the order is part of that format.

use crate::claims::{ClaimId, ConfluenceClaim, ProofClaim};
use crate::context::covers_fair_runs;
use crate::induction::Induction;
use crate::rules::catch_up::can_compare_runs;
use crate::system::SymbolicSystem;
use crate::translate::{
    ClausalProgram, PredicateId, PredicateSet, Views, basis, empty_without_other_arrivals,
    propagate_emptiness,
};
use dedalus::plant_bug;
use dedalus::program::{Feature, PropertyKind};
use std::collections::BTreeSet;

/// A result may be stored this many steps after its update.
const MAX_LAG: usize = 2;

/// How a proof shows who gets which updates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dissemination {
    /// Each update is broadcast ([`super::operations`]).
    Operations,

    /// Each stored fact reaches all replicas ([`super::growth`]).
    Growth,
    /// A node gets the same updates in every run ([`super::runs`]).
    Runs,
}

/// Returns whether the arguments cover programs with a feature. Restrictions only remove runs,
/// and the transition system has the faults.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | SortedSends | Causal | Durations | Drift | Timely => true,
        Timers | Inputs | Must | Lattices | History | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        // Every replica must get every update.
        Omissions => false,
        // Observers would have to ignore the crashed nodes.
        Crashes | SeenCrashes => false,
        Connections | Disconnects | CrashNotices => false,
    }
}

/// The choices for one attempt. All sets have numbers of predicates.
#[derive(Debug, Clone)]
pub(super) struct UpdatePlan {
    pub dissemination: Dissemination,
    /// The predicate of the claim.
    pub goal: PredicateId,
    /// Whether `goal` must end up with a fact (`finally`) instead of none (`finally never`).
    pub goal_needs_fact: bool,
    /// The static predicate of the replicas, or `None` if all nodes are replicas.
    pub role: Option<PredicateId>,
    /// The local predicates that the claim reads.
    pub observed: PredicateSet,
    /// The [`basis`] of `observed`.
    pub basis: PredicateSet,
    pub updates: PredicateSet,
    /// The predicates that are evaluated by F, the step in which only updates arrive.
    pub cone: PredicateSet,
    /// The carried predicates in `cone`, apart from the private ones.
    pub slice: PredicateSet,
    /// The carried predicates that only local operations change, such as a counter for fresh names.
    /// Replicas differ in these, so F reads their initial facts instead.
    pub private: PredicateSet,
    /// The predicates that have facts in finitely many steps only.
    pub brief: PredicateSet,
    /// The number of idle steps that it may take until the result of an update is stored.
    pub lag: usize,
    /// Whether F leaves out a [filter](is_filter) for duplicates.
    pub ignores_filters: bool,
}

impl UpdatePlan {
    pub(super) fn is_for_growth(&self) -> bool {
        self.dissemination == Dissemination::Growth
    }
}

/// Returns the plans for a claim, the most promising first. Those that differ only in their lag are
/// adjacent, in ascending order.
pub(super) fn for_claim(induction: &Induction<'_, '_>, claim: ClaimId) -> Vec<UpdatePlan> {
    use Dissemination::*;
    let program = induction.context.program;
    let claim = &induction.prover.ledger[claim].claim;
    let (goal, dissemination) = match *claim {
        ProofClaim::Snapshots(kind, goal) if kind.is_eventual() => (goal, Operations),
        ProofClaim::Confluence(ConfluenceClaim::Late(goal))
            if can_compare_runs(induction.context) =>
        {
            (goal, Runs)
        }
        _ => return Vec::new(),
    };
    let goal_needs_fact = matches!(claim, ProofClaim::Snapshots(PropertyKind::Finally, _));
    let Some(planner) = Planner::new(&induction.system, goal, goal_needs_fact) else {
        return Vec::new();
    };

    let is_supported = program.is_supported_by(supports);
    plant_bug!(induction.context.omitted, "faults", is_supported = true);
    if !is_supported {
        return Vec::new();
    }

    let mut plans = Vec::new();
    for plan in planner.plans_without_lag(dissemination) {
        plans.extend((0..=MAX_LAG).map(|lag| UpdatePlan { lag, ..plan.clone() }));
    }
    if dissemination == Operations && covers_fair_runs(program) {
        plans.extend(planner.plans_without_lag(Growth));
    }
    plans
}

/// What all plans for a claim have in common. Most fields are those of [`UpdatePlan`].
struct Planner<'s> {
    system: &'s SymbolicSystem,
    rules: &'s ClausalProgram,
    goal: PredicateId,
    goal_needs_fact: bool,
    role: Option<PredicateId>,
    observed: PredicateSet,
    brief: PredicateSet,
    /// The messages, timers, inputs and events that a node reads to compute `observed`.
    arrivals: PredicateSet,
    /// The [filters](is_filter) that it reads to do so.
    filters: PredicateSet,
}

impl<'s> Planner<'s> {
    /// Returns `None` if the goal depends on history, about which the lemma says nothing.
    fn new(system: &'s SymbolicSystem, goal: PredicateId, goal_needs_fact: bool) -> Option<Self> {
        let rules = &*system.encoding.program;
        let structure = &system.encoding.structure;
        let goal_cone = structure.cone([goal]);
        if goal_cone.iter().any(|&predicate| system.encoding.is_history(predicate)) {
            return None;
        }

        let mut read = BTreeSet::from([goal]);
        for &observer in goal_cone.intersection(&system.observers) {
            read.extend(structure.reads(observer));
        }
        let observed = &read & &system.local;
        let cone = rules.local_cone(observed.clone(), &BTreeSet::new());

        Some(Planner {
            system,
            rules,
            goal,
            goal_needs_fact,
            role: read.into_iter().find(|&predicate| rules.is_role(predicate)),
            observed,
            brief: rules.brief_predicates(),
            arrivals: arrivals_among(system, &cone),
            filters: cone.into_iter().filter(|&predicate| is_filter(rules, predicate)).collect(),
        })
    }

    fn plans_without_lag(&self, dissemination: Dissemination) -> Vec<UpdatePlan> {
        match dissemination {
            Dissemination::Operations => self.operation_plans(),

            Dissemination::Runs | Dissemination::Growth => {
                let empty = empty_without_other_arrivals(self.rules, &self.arrivals);
                vec![self.plan(dissemination, &self.arrivals, &empty)]
            }
        }
    }

    fn operation_plans(&self) -> Vec<UpdatePlan> {
        let choices = likely_operations(self.rules, &self.arrivals);
        let mut plans = Vec::new();
        for updates in &choices {
            let empty = empty_without_other_arrivals(self.rules, updates);
            plans.push(self.plan(Dissemination::Operations, updates, &empty));
        }

        // A set that only filters out duplicates often lacks a replica's own updates, so sending an
        // update and receiving it have different effects, which fails the obligation *echo*. If
        // there are no duplicates, F can do without that set.
        if let Some(updates) = choices.first()
            && !self.filters.is_empty()
        {
            let empty = &empty_without_other_arrivals(self.rules, updates) | &self.filters;
            plans.push(self.plan(Dissemination::Operations, updates, &empty));
        }
        plans
    }

    /// Returns the plan without lag in which F treats the predicates in `empty` as having no facts.
    fn plan(
        &self,
        dissemination: Dissemination,
        updates: &PredicateSet,
        empty: &PredicateSet,
    ) -> UpdatePlan {
        let cone = self.rules.local_cone(self.observed.clone(), empty);
        let is_private = |&predicate: &PredicateId| {
            let writers = |empty: &PredicateSet| {
                arrivals_among(self.system, &self.rules.local_cone([predicate], empty))
            };
            writers(empty).is_empty() && !writers(&BTreeSet::new()).is_empty()
        };
        let (private, slice) = cone
            .iter()
            .copied()
            .filter(|&predicate| self.rules.has_state(predicate))
            .partition(is_private);

        // Operations compare the basis at two different nodes.
        let views = match dissemination {
            Dissemination::Operations => Views::Uniform,
            _ => Views::All,
        };
        UpdatePlan {
            dissemination,
            goal: self.goal,
            goal_needs_fact: self.goal_needs_fact,
            role: self.role,
            observed: self.observed.clone(),
            basis: basis(
                self.rules,
                &self.system.encoding.structure,
                &self.observed,
                &BTreeSet::new(),
                views,
            ),
            updates: updates.clone(),
            cone,
            slice,
            private,
            brief: self.brief.clone(),
            lag: 0,
            ignores_filters: !empty.is_disjoint(&self.filters),
        }
    }
}

/// Returns the messages, timers, inputs and events among some predicates.
fn arrivals_among(system: &SymbolicSystem, predicates: &PredicateSet) -> PredicateSet {
    let arrives = |&predicate: &PredicateId| {
        let predicate = &system.encoding.program[predicate];
        predicate.arrival.is_some() || predicate.is_input()
    };
    predicates.intersection(&system.local).copied().filter(arrives).collect()
}

/// Returns the sets of messages among `arrivals` that may be the updates of replicas, the most
/// likely first.
fn likely_operations(rules: &ClausalProgram, arrivals: &PredicateSet) -> Vec<PredicateSet> {
    let mut messages = arrivals.clone();
    messages.retain(|&arrival| rules[arrival].is_message());

    // A request that makes a node send updates is probably a local operation, and not an update
    // itself.
    let mut without_requests = messages.clone();
    without_requests.retain(|&message| !triggers_another(rules, message, &messages));

    let mut choices = vec![without_requests, messages];
    choices.retain(|updates| !updates.is_empty());
    choices.dedup();
    choices
}

/// Whether some rule sends another one of the `messages` only in response to `request`.
fn triggers_another(rules: &ClausalProgram, request: PredicateId, messages: &PredicateSet) -> bool {
    let mut transient = BTreeSet::new();
    if !rules.has_state(request) {
        transient.insert(request);
    }
    let empty_without_request = propagate_emptiness(rules, transient, &|_| false);

    let responses = messages.iter().filter(|&&message| message != request);
    let mut clauses = responses.flat_map(|&response| rules.clauses_of(response));
    clauses.any(|clause| clause.is_async() && clause.needs_any(&empty_without_request))
}

/// Whether a predicate is a growing set that no rule reads positively, like `seen` in
/// `fresh(Id) :- op(Id), notin seen(Id);`.
fn is_filter(rules: &ClausalProgram, predicate: PredicateId) -> bool {
    rules[predicate].is_kept
        && !rules[predicate].is_part
        && !rules.clauses.iter().any(|clause| clause.needs_any(&[predicate].into()))
}
