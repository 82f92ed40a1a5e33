//! Chooses the updates and the slice, and decides the conditions that depend on the form of the
//! rules alone.

use crate::claims::Claim;
use crate::covers_fair_runs;
use crate::induction::Induction;
use crate::translate::rules::{Arrival, Clause, Literal, Role, Rules, Structure, Summary, Time};
use dedalus::program::{Feature, PropertyKind, RuleKind};
use std::collections::BTreeSet;

/// A result may be latched this many steps late.
const MAX_LAG: usize = 2;

/// How a proof shows who gets which updates ([`super::dissemination`]).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    Operations,
    Gossip,
    Growth,
    Runs,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub way: Way,
    /// The predicate of the claim, and whether it must end up with a fact instead of none.
    pub goal: usize,
    pub needs_fact: bool,
    /// The static predicate of the replicas, or `None` if all nodes are.
    pub role: Option<usize>,
    /// The local predicates that the claim reads, and their [`basis`].
    pub observed: BTreeSet<usize>,
    pub basis: BTreeSet<usize>,
    pub updates: BTreeSet<usize>,
    /// The predicates that F evaluates, and the carried ones among them.
    pub cone: BTreeSet<usize>,
    pub slice: BTreeSet<usize>,
    /// The predicates that have facts in finitely many steps only. A step is *late* if it comes
    /// after these, and after all faults.
    pub brief: BTreeSet<usize>,
    /// The number of idle steps in N.
    pub lag: usize,
    /// Whether F leaves out the test for duplicates.
    pub is_unfiltered: bool,
}

/// Returns whether a way covers programs with a feature. Restrictions only remove runs, and the
/// transition system has the faults.
fn supports(way: Way, feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Timely | Timers | Inputs | Must | Lattices | History | Restarts
        | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        Omissions => way == Way::Gossip,
        // Observers would have to ignore the crashed nodes.
        Crashes | SeenCrashes => false,
    }
}

/// Extends some predicates by those that have no facts without them, unless a clause that is not
/// `ignored` derives some.
pub fn dependents(
    rules: &Rules,
    mut empty: BTreeSet<usize>,
    is_ignored: &dyn Fn(&Clause) -> bool,
) -> BTreeSet<usize> {
    let is_empty = |empty: &BTreeSet<usize>, at: usize| match rules.predicates[at].role {
        Role::Aggregate(_, members) => empty.contains(&members),
        role => {
            role == Role::Derived
                && !rules.predicates[at].is_kept
                && rules.clauses_of(at).all(|clause| is_ignored(clause) || clause.needs(empty))
        }
    };
    let local = (0..rules.predicates.len()).filter(|&at| rules.predicates[at].time == Time::Local);
    while let Some(at) = local.clone().find(|at| !empty.contains(at) && is_empty(&empty, *at)) {
        empty.insert(at);
    }
    empty
}

/// Returns the predicates that have no facts if only `updates` arrive.
pub fn silent(rules: &Rules, updates: &BTreeSet<usize>) -> BTreeSet<usize> {
    let is_event = |at: &usize| {
        rules.predicates[*at].time == Time::Local
            && rules.predicates[*at].role == Role::Input
            && !updates.contains(at)
    };
    let mut rules = rules.clone();
    let events = (0..rules.predicates.len()).filter(is_event).chain(rules.restarts).collect();
    updates.iter().for_each(|&at| rules.predicates[at].role = Role::Input);
    dependents(&rules, events, &|clause| clause.kind == RuleKind::Async)
}

/// Returns the predicates that have facts in finitely many steps only.
pub fn brief(rules: &Rules) -> BTreeSet<usize> {
    let ending =
        (0..rules.predicates.len()).filter(|&at| rules.predicates[at].ends).chain(rules.restarts);
    dependents(rules, ending.collect(), &|clause| clause.step.is_some())
}

/// Returns whether a run has finitely many different facts of some predicates. A rule with a brief
/// atom passes on only finitely many of the values that it reads.
pub fn are_finite(rules: &Rules, predicates: &BTreeSet<usize>, brief: &BTreeSet<usize>) -> bool {
    let mut cone =
        rules.needed(predicates.clone(), brief, true).into_iter().map(|at| &rules.predicates[at]);
    !cone.any(|own| {
        own.is_endless || matches!(own.arrival, Some(Arrival::Offer)) && own.enabled.is_none()
    })
}

/// Whether a predicate is a static input whose only column is a node.
pub fn is_role(rules: &Rules, at: usize) -> bool {
    rules.predicates.get(at).is_some_and(|own| {
        own.time == Time::Static && own.role == Role::Input && own.classes == [rules.node_class]
    })
}

/// Whether a step computes a predicate from those that it reads. With `is_uniform`, all nodes must
/// do so in the same way.
pub fn is_view(rules: &Rules, at: usize, is_uniform: bool) -> bool {
    let ignores_place = |clause: &Clause| {
        let mut used = Vec::new();
        for mut literal in
            clause.body.iter().cloned().chain([Literal::Positive(clause.head.clone())])
        {
            let is_here = literal.atom().is_some_and(|atom| {
                rules.predicates[atom.predicate].is_located
                    && atom.arguments.first() == clause.place.as_ref()
            });
            literal
                .terms_mut()
                .into_iter()
                .skip(is_here.into())
                .for_each(|term| term.add_variables(&mut used));
        }
        clause.place.as_ref().is_some_and(|place| place.is_variable() && !used.contains(place))
    };
    let own = &rules.predicates[at];
    let is_plain = |clause: &Clause| {
        clause.kind == RuleKind::Deductive
            && clause.step.is_none()
            && (!is_uniform || ignores_place(clause))
    };
    own.time == Time::Local
        && !own.is_kept
        && matches!(own.role, Role::Derived | Role::Aggregate(..))
        && rules.clauses_of(at).all(is_plain)
}

/// Returns located predicates whose facts in a step determine those of `wanted`. A solver cannot
/// compare two sums, joins or recursions, so the views that contain one are replaced by what they
/// read, except for those that are `known`.
pub fn basis(
    rules: &Rules,
    structure: &Structure,
    wanted: &BTreeSet<usize>,
    known: &BTreeSet<usize>,
    is_uniform: bool,
) -> BTreeSet<usize> {
    let views: BTreeSet<usize> = structure
        .cone(wanted.clone())
        .into_iter()
        .filter(|at| is_view(rules, *at, is_uniform) && !known.contains(at))
        .collect();
    let others = (0..rules.predicates.len()).filter(|at| !views.contains(at)).collect();
    let is_hard = |&at: &usize| {
        structure.is_recursive[at]
            || matches!(rules.predicates[at].role, Role::Aggregate(summary, _) if summary > Summary::Greatest)
    };
    let replaced: BTreeSet<usize> = structure
        .cone_avoiding(wanted.clone(), &others)
        .into_iter()
        .filter(|&at| structure.cone_avoiding([at], &others).iter().any(is_hard))
        .collect();
    let read = replaced.iter().flat_map(|&at| structure.reads(at)).chain(wanted);
    read.copied().filter(|at| !replaced.contains(at) && rules.predicates[*at].is_located).collect()
}

/// Returns the sets of messages among `arrivals` that may be the updates of replicas, the most
/// likely first.
fn operations(rules: &Rules, mut arrivals: BTreeSet<usize>) -> Vec<BTreeSet<usize>> {
    arrivals.retain(|&at| rules.predicates[at].arrival == Some(Arrival::Message));
    // A request that makes a node send updates is probably a local operation, and not an update
    // itself.
    let triggers = |at: usize| {
        let needing =
            dependents(rules, BTreeSet::from_iter((!rules.has_state(at)).then_some(at)), &|_| {
                false
            });
        let mut clauses = arrivals
            .iter()
            .filter(|&&other| other != at)
            .flat_map(|&other| rules.clauses_of(other));
        clauses.any(|clause| clause.kind == RuleKind::Async && clause.needs(&needing))
    };
    let without_requests: BTreeSet<usize> =
        arrivals.iter().copied().filter(|&at| !triggers(at)).collect();
    let mut choices = vec![without_requests, arrivals];
    choices.retain(|updates| !updates.is_empty());
    choices.dedup();
    choices
}

/// Whether a predicate is a growing set whose facts no rule needs.
fn is_filter(rules: &Rules, at: usize) -> bool {
    let predicate = &rules.predicates[at];
    predicate.is_kept
        && !predicate.is_part
        && !rules.clauses.iter().any(|clause| clause.needs(&[at].into()))
}

/// Returns the plans for a claim, the most promising first.
pub fn plans(induction: &Induction<'_, '_>, claim: usize) -> Vec<Plan> {
    let (rules, structure) =
        (&*induction.system.encoding.program, &*induction.system.encoding.structure);
    let program = induction.prover.task.program;
    let (goal, needs_fact, ways) = match induction.prover.entries[claim].claim {
        Claim::Snapshots(kind, at) if kind.is_eventual() => {
            (at, kind == PropertyKind::Finally, &[Way::Operations, Way::Gossip][..])
        }
        Claim::Late(at) if covers_fair_runs(program) => (at, false, &[Way::Runs][..]),
        _ => return Vec::new(),
    };
    // The lemma says nothing about history.
    let is_history =
        |&at: &usize| rules.predicates[at].time == Time::Global && rules.predicates[at].is_kept;
    if structure.cone([goal]).iter().any(is_history) {
        return Vec::new();
    }
    let observers = &structure.cone([goal]) & &induction.system.observers;
    let read: BTreeSet<usize> =
        observers.iter().flat_map(|&at| structure.reads(at)).copied().chain([goal]).collect();
    let observed = &read & &induction.system.local;
    let role = read.iter().copied().find(|&at| is_role(rules, at));
    let brief = brief(rules);
    let none = BTreeSet::new();
    let arriving = |cone: BTreeSet<usize>| -> BTreeSet<usize> {
        let arrives = |at: &usize| {
            rules.predicates[*at].arrival.is_some() || rules.predicates[*at].role == Role::Input
        };
        cone.intersection(&induction.system.local).copied().filter(arrives).collect()
    };
    let mut plans = Vec::new();
    for &way in ways.iter().filter(|&&way| {
        program.is_within(|feature| supports(way, feature))
            || dedalus::mutation::is_planted(induction.prover.limits.without, "faults")
    }) {
        let basis = basis(rules, structure, &observed, &none, way == Way::Operations);
        let arrivals = arriving(rules.needed(observed.clone(), &none, false));
        let mut choices = match way {
            Way::Operations => operations(rules, arrivals)
                .into_iter()
                .map(|updates| (silent(rules, &updates), updates))
                .collect(),
            Way::Gossip => vec![(brief.clone(), arrivals)],
            Way::Runs | Way::Growth => vec![(silent(rules, &arrivals), arrivals)],
        };
        // A set that only filters out duplicates often lacks a replica's own updates. Without
        // duplicates, F can do without it.
        let mut filters = rules.needed(observed.clone(), &none, false);
        filters.retain(|&at| is_filter(rules, at));
        if let Some((empty, updates)) =
            choices.first().filter(|_| way == Way::Operations && !filters.is_empty())
        {
            choices.push((empty | &filters, updates.clone()));
        }
        for (empty, mut updates) in choices {
            let cone = rules.needed(observed.clone(), &empty, way == Way::Gossip);
            let slice: BTreeSet<usize> =
                cone.iter().copied().filter(|&at| rules.has_state(at)).collect();
            if way == Way::Gossip {
                updates = arriving(rules.needed(slice.clone(), &brief, false));
            }
            let plan = Plan {
                way,
                goal,
                needs_fact,
                role,
                observed: observed.clone(),
                basis: basis.clone(),
                updates,
                cone,
                slice,
                brief: brief.clone(),
                lag: 0,
                is_unfiltered: !empty.is_disjoint(&filters),
            };
            plans.extend((0..=MAX_LAG).map(|lag| Plan { lag, ..plan.clone() }));
        }
    }
    // Messages that never end are probably gossip.
    let ends = |&at: &usize| {
        rules.clauses_of(at).all(|clause| clause.kind != RuleKind::Async || clause.needs(&brief))
    };
    plans.sort_by_key(|plan| plan.way == Way::Operations && !plan.updates.iter().all(ends));
    if let Some(first) =
        plans.first().filter(|plan| plan.way != Way::Runs && covers_fair_runs(program))
    {
        plans.push(Plan { way: Way::Growth, ..first.clone() });
    }
    plans
}
