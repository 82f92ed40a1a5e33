//! What the rules say about messages that a node keeps. A node without `serial` has 2ᵏ steps for k
//! messages, and the table of steps cannot tell that a batch is redundant without evaluating it, so
//! this is the one place that reads rules.
//!
//! **Staging.** A step starts from the union of what its node carries and what arrives. So we can
//! split a delivery in two: *staging* adds the fact to the local state without evaluating anything,
//! and the next step sees it. If the relation is kept, the result is usually a local state that
//! exists anyway, and a message that the node already carries is dead. A message whose only reader
//! copies it into a kept relation is staged as a fact of that relation.
//!
//! Staging also pays if the relation is carried only for a while, like the votes for an open
//! request. Such a message can matter again later, so it is never dead. Since loops have no staging
//! steps, we require that it is sent only finitely often.
//!
//! **Early facts.** A body *grows* if its positive atoms stay true once they are true, and its
//! negated ones stay false. A rule has an *effect* if it sends, or derives something that is
//! carried or forbidden, or may fail. A kept relation is *early* if every rule with an effect that
//! depends on it at the same node has a growing body.
//!
//! Take a fair run in which a node gets an early fact at some time, and let it have the fact
//! sooner. By induction over the steps, each growing body is true no later than before, and for the
//! same values in the end, and all other rules with an effect derive what they did. The additional
//! copies are of messages that are sent forever in both runs, so the old deliveries are still
//! possible and fair. From some step on, both runs have the same facts. They therefore have the
//! same outcome, violations and errors, and the search may stage an early message as soon as it is
//! certain to be sent.

use crate::reduction::{Mutation, Reductions};
use dedalus::mutation::is_planted;
use dedalus::program::{Feature, Program, RelationId, Rule, RuleKind, Visibility, When};

/// What the search may do with the facts of one relation.
#[derive(Debug, Clone, Copy, Default)]
pub struct Treatment {
    /// The relation to which a message is added when it is staged.
    pub staged_as: Option<RelationId>,
    /// Whether it is staged as a kept relation, so that further copies make no difference.
    pub is_absorbed: bool,
    /// Whether its facts may arrive sooner than they do.
    pub is_early: bool,
    /// Whether a node that sends one of its facts goes on sending it forever.
    pub is_resent: bool,
    /// Whether it is early, and whatever an idle step adds to it is also added by any other step.
    pub is_inevitable: bool,
}

/// Returns whether the argument for staging covers programs with a feature.
pub fn staging_supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // The step that evaluates a staged fact derives what it would have derived from the
        // message.
        Outcome | Choice | LocalNever | Finally | Timers | Timely | Inputs | Must | Omissions
        | Duplications => true,
        // Messages to a `serial` node, and those on an ordered channel, are not staged.
        Serial | Fifo => true,
        // A message is staged only as a relation that survives restarts, and never as a copy that
        // merges.
        Restarts | Crashes | SeenCrashes | Lattices => true,
        // Observer rules count as readers, and `is_staging_invisible` covers their snapshots.
        GlobalNever | Reachable | History => true,
        // Staging would count as a step.
        Drift => false,
    }
}

/// Returns whether the argument of [`is_additive`] covers programs with a feature.
pub fn additivity_supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These decide which batches arrive, and not what a batch derives.
        Serial | Fifo | Drift | Timely | Omissions | Duplications | Restarts | Crashes
        | SeenCrashes => true,
        // Timers and inputs come from asynchronous rules, so they count as arrivals.
        Timers | Inputs | Must => true,
        // Snapshots and columns that merge have conditions of their own.
        Outcome | Choice | LocalNever | GlobalNever | Reachable | Finally | Lattices => true,
        // History rules can combine arrivals too.
        History => false,
    }
}

/// Returns whether the argument for early facts covers programs with a feature.
pub fn early_facts_support(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Outcome | Choice | LocalNever | Reachable | Finally | Lattices | Omissions
        | Duplications => true,
        // Rules that set or cancel a timer never count as growing, and `needs_every_snapshot` is
        // tested separately.
        Timers | Inputs | Must | GlobalNever => true,
        // An additional copy takes a step of its own, holds up others, or keeps the system busy.
        Serial | Fifo | Drift | Timely => false,
        // A node may stop sending, or the time of a step is recorded.
        Crashes | SeenCrashes | Restarts | History => false,
    }
}

/// How the facts of each relation change from one step of a node to the next, as long as it does
/// not restart.
struct Polarities {
    kept: Vec<bool>,
    grows: Vec<bool>,
    shrinks: Vec<bool>,
}

fn index(relation: RelationId) -> usize {
    relation.0 as usize
}

/// Returns whether a body changes in one direction. `same` and `opposite` mark the relations that
/// change in each one. A negated atom cannot test a value that merges (E1702), so it needs no
/// exception.
fn is_monotonic(rule: &Rule, same: &[bool], opposite: &[bool]) -> bool {
    let is_constant = |relation| same[index(relation)] && opposite[index(relation)];
    if rule.head.is_aggregated() {
        return rule.reads().all(is_constant);
    }
    rule.positive.iter().all(|atom| {
        if atom.exact { is_constant(atom.relation) } else { same[index(atom.relation)] }
    }) && rule.negative.iter().all(|atom| opposite[index(atom.relation)])
}

impl Polarities {
    fn of(program: &Program) -> Self {
        let mut kept = vec![false; program.relations.len()];
        for rule in program.rules.iter().filter(|rule| rule.is_exact_persistence()) {
            kept[index(rule.head.relation)] = true;
        }
        let mut grows = vec![true; kept.len()];
        let mut shrinks = grows.clone();
        for event in program.facts.iter().filter(|given| given.when != When::Always) {
            let relation = index(event.fact.relation);
            grows[relation] = kept[relation];
            shrinks[relation] = false;
        }
        let mut is_changed = true;
        while std::mem::take(&mut is_changed) {
            for rule in program.rules.iter().chain(&program.observers) {
                let head = index(rule.head.relation);
                if !kept[head]
                    && (rule.kind == RuleKind::Async || !is_monotonic(rule, &grows, &shrinks))
                {
                    is_changed |= std::mem::take(&mut grows[head]);
                }
                if rule.kind != RuleKind::Deductive || !is_monotonic(rule, &shrinks, &grows) {
                    is_changed |= std::mem::take(&mut shrinks[head]);
                }
            }
        }
        Polarities { kept, grows, shrinks }
    }

    fn body_grows(&self, rule: &Rule) -> bool {
        is_monotonic(rule, &self.grows, &self.shrinks)
    }
}

/// Returns whether a search must test snapshots that do not recur, which rules out any reordering
/// of steps.
///
/// It need not if the relations of all `never` properties across nodes can only grow: continue a
/// violating run with an idle step of each node and then fairly, and every snapshot of its loop
/// violates the property too.
pub fn needs_every_snapshot(program: &Program) -> bool {
    use Feature::*;
    let is_observed = program.properties.iter().any(|property| program.is_global(property));
    if is_observed && program.observers.iter().any(|rule| rule.can_err) {
        return true;
    }
    if !program.has(GlobalNever) {
        return false;
    }
    let grows = Polarities::of(program).grows;
    let is_permanent = |relation| !program.relation(relation).observer || grows[index(relation)];
    [Crashes, Restarts, History, Timely].into_iter().any(|feature| program.has(feature))
        || !program.nevers().all(is_permanent)
}

/// Returns whether a rule is `head(X̄) :- body(X̄)` with distinct variables, at every node.
fn is_copy(rule: &Rule) -> bool {
    let [atom] = &rule.positive[..] else { return false };
    let mut as_persistence = Rule { kind: RuleKind::Inductive, ..rule.clone() };
    as_persistence.head.relation = atom.relation;
    rule.kind == RuleKind::Deductive && as_persistence.is_exact_persistence()
}

/// Returns for each relation whether it has facts in finitely many steps only, because each goes
/// back to a given event.
fn transient(program: &Program) -> Vec<bool> {
    let mut known = vec![false; program.relations.len()];
    loop {
        let mut found: Vec<bool> =
            program.relations.iter().map(|relation| !relation.builtin).collect();
        for given in program.facts.iter().filter(|given| !matches!(given.when, When::Step(_))) {
            found[index(given.fact.relation)] = false;
        }
        for rule in &program.rules {
            let has_cause = rule.positive.iter().any(|atom| known[index(atom.relation)]);
            found[index(rule.head.relation)] &= has_cause && !rule.head.is_aggregated();
        }
        if found == known {
            return found;
        }
        known = found;
    }
}

/// Returns for each relation the relation as which its messages can be staged.
fn staging_targets(
    program: &Program,
    kept: &[bool],
    mutation: Option<Mutation>,
) -> Vec<Option<RelationId>> {
    let mut readers = vec![0usize; kept.len()];
    let of_rules = program.rules.iter().chain(&program.observers).flat_map(Rule::reads);
    let of_goals = program
        .properties
        .iter()
        .map(|property| property.relation)
        .chain(program.outputs.iter().copied());
    for relation in of_rules.chain(of_goals) {
        readers[index(relation)] += 1;
    }
    let mut carried = vec![false; kept.len()];
    for rule in program.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive) {
        carried[index(rule.head.relation)] |=
            rule.positive.iter().any(|atom| atom.relation == rule.head.relation);
    }
    let transient = transient(program);
    let mut targets: Vec<_> =
        (0..).zip(kept).map(|(id, kept)| kept.then_some(RelationId(id))).collect();
    for rule in
        program.rules.iter().filter(|rule| carried[index(rule.head.relation)] && is_copy(rule))
    {
        let source = rule.positive[0].relation;
        let merges =
            [source, rule.head.relation].iter().any(|&one| program.relation(one).lattice.is_some());
        let ends = kept[index(rule.head.relation)] || transient[index(source)];
        if ends
            && !merges
            && (readers[index(source)] == 1 || is_planted(mutation, Mutation::StagedCopy))
        {
            targets[index(source)] = Some(rule.head.relation);
        }
    }
    for (relation, target) in (0..).map(RelationId).zip(&mut targets) {
        let survives = |&kept: &RelationId| {
            program.faults.restarts == 0
                || program.is_durable(kept)
                || is_planted(mutation, Mutation::StagedVolatile)
        };
        *target = target.filter(survives).filter(|_| program.is_message(relation));
        *target = target.filter(|_| program.connection(relation).is_none());
    }
    targets
}

/// Returns whether a snapshot is the same whether a fact arrives in a step or was staged before it.
/// The two differ only in the idle step that the node could have taken instead, which does not
/// matter for a kept relation that no rule deduces.
fn is_staging_invisible(program: &Program, kept: &[bool]) -> bool {
    let visibility = program.visibility();
    let is_deduced = |relation| {
        program
            .rules
            .iter()
            .any(|rule| rule.kind == RuleKind::Deductive && rule.head.relation == relation)
    };
    let mut shown = program.observers.iter().flat_map(Rule::reads);
    shown.all(|read| {
        visibility[index(read)] != Visibility::Mixed || kept[index(read)] && !is_deduced(read)
    })
}

/// Returns whether a batch always derives the union of what its members derive alone, as at a node
/// that only relays and collects. That holds by induction over the strata if each rule has at most
/// one atom that depends on arrivals, and reads it positively.
pub fn is_additive(program: &Program) -> bool {
    let mut varies = vec![false; program.relations.len()];
    let mut is_changed = true;
    while std::mem::take(&mut is_changed) {
        for rule in program.rules.iter().filter(|rule| rule.kind != RuleKind::Inductive) {
            if rule.kind == RuleKind::Async || rule.reads().any(|read| varies[index(read)]) {
                is_changed |= !std::mem::replace(&mut varies[index(rule.head.relation)], true);
            }
        }
    }
    let is_linear = |rule: &Rule| {
        rule.reads().filter(|&read| varies[index(read)]).count()
            <= usize::from(!rule.head.is_aggregated())
            && rule.negative.iter().all(|atom| !varies[index(atom.relation)])
    };
    // A snapshot can hide that a message has derived a fact, if the next step has it anyway. It
    // must then have it after any batch.
    let visibility = program.visibility();
    let kept = Polarities::of(program).kept;
    let mut shown = program
        .observers
        .iter()
        .flat_map(Rule::reads)
        .chain(program.properties.iter().map(|goal| goal.relation));
    let is_plain = shown.all(|read| {
        !varies[index(read)] || visibility[index(read)] != Visibility::Mixed || kept[index(read)]
    });
    is_plain
        && !program.merges()
        && program.is_within(additivity_supports)
        && program.rules.iter().all(is_linear)
}

/// Returns for each relation whether the time at which its facts appear can matter.
fn order_sensitive(
    program: &Program,
    polarities: &Polarities,
    can_fail: bool,
    bug: Option<Mutation>,
) -> Vec<bool> {
    let merges = |relation| program.relation(relation).lattice.is_some();
    let mut sensitive = vec![false; program.relations.len()];
    let mut is_changed = true;
    while std::mem::take(&mut is_changed) {
        for rule in &program.rules {
            let head = rule.head.relation;
            let grows = polarities.body_grows(rule);
            let notices = match rule.kind {
                // A greater value is sent instead of a smaller one, and not in addition to it.
                RuleKind::Async
                    if merges(head)
                        && (sensitive[index(head)] || !polarities.kept[index(head)]) =>
                {
                    true
                }
                RuleKind::Async
                    if program.is_timer(head) || program.cancellation(head).is_some() =>
                {
                    true
                }
                RuleKind::Async => !grows && !is_planted(bug, Mutation::EarlySends),
                _ if sensitive[index(head)] => true,
                _ if grows || is_planted(bug, Mutation::EarlyLatches) => false,
                RuleKind::Inductive => true,
                RuleKind::Deductive => {
                    polarities.kept[index(head)] || program.nevers().any(|never| never == head)
                }
            };
            // An early fact can keep a body from matching, or replace the value for which a rule
            // fails.
            let may_hide_error = rule.can_err && (!grows || can_fail && rule.reads().any(merges));
            if notices || may_hide_error && !rule.is_exact_persistence() {
                for read in rule.reads() {
                    is_changed |= !std::mem::replace(&mut sensitive[index(read)], true);
                }
            }
        }
    }
    sensitive
}

/// Returns the treatment of each relation. `can_fail` is false if it is known that no rule fails in
/// any run.
pub fn treatments(program: &Program, reductions: Reductions, can_fail: bool) -> Vec<Treatment> {
    let polarities = Polarities::of(program);
    let tests_snapshots = needs_every_snapshot(program);
    let may_stage = reductions.batches && program.is_within(staging_supports);
    if !may_stage || tests_snapshots && !is_staging_invisible(program, &polarities.kept) {
        return vec![Treatment::default(); program.relations.len()];
    }
    let may_be_early =
        reductions.eager && !tests_snapshots && program.is_within(early_facts_support);
    let sensitive = order_sensitive(program, &polarities, can_fail, reductions.mutation);
    let treatment = |(id, staged_as): (usize, Option<RelationId>)| {
        let is_absorbed = staged_as.is_some_and(|target| polarities.kept[index(target)]);
        let is_early = may_be_early
            && is_absorbed
            && staged_as.is_some_and(|target| !sensitive[index(target)]);
        Treatment {
            staged_as,
            is_absorbed,
            is_early,
            is_resent: true,
            is_inevitable: is_early && polarities.kept[id],
        }
    };
    let targets = staging_targets(program, &polarities.kept, reductions.mutation);
    let mut treatments: Vec<Treatment> = targets.into_iter().enumerate().map(treatment).collect();
    for rule in program.rules.iter().filter(|rule| !polarities.body_grows(rule)) {
        let head = &mut treatments[index(rule.head.relation)];
        match rule.kind {
            RuleKind::Async => {
                head.is_resent = is_planted(reductions.mutation, Mutation::EarlyUnsent)
            }
            RuleKind::Deductive | RuleKind::Inductive => head.is_inevitable = false,
        }
    }
    treatments
}
