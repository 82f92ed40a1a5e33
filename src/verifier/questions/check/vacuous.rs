//! Vacuity detection: finds signs that a property holds for the wrong reason (semantics §3).
//!
//! For example, if `b` waits for two votes but only `a` ever sends one, then `never two_leaders`
//! holds because nobody is elected. This is close to *antecedent failure* (Beer, Ben-David, Eisner
//! and Rodeh, "Efficient Detection of Vacuity in ACTL Formulas", CAV 1997). We look for:
//!
//! - *dead rules*, which fire in no step of any run ([`dead_rules`]),
//! - literals that keep the rule of a property from ever firing ([`false_literals`]), and
//! - guards such as `Round < 3` that may end a livelock ([`counter_limits`]).
//!
//! With unknown inputs, we look only for rules that are dead in [`all_cases`].
//!
//! A rule *fires*, or *applies*, in a step if its body is true there. To *probe* a body is to ask
//! whether it is true in some reachable step ([`verify::probe`]). Everything that is reported is
//! known exactly, and what would take too much work to find out is not reported.

mod all_cases;
mod counter_limits;
pub(super) mod dead_rules;
pub mod disabled;
mod false_literals;

mod other_sizes;
pub(crate) mod rules;

pub(super) use all_cases::never_given;
pub use counter_limits::limit_in_run;

use super::{CheckCase, CheckCommand, properties_with_status};
use dedalus::diagnostic::codes;
use dedalus::program::{Program, Property, PropertyKind, RelationId, Rule};
use dedalus::source::Span;
use explorer::reduction::Reductions;
use prover::instances::InstanceGenerator;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use verify::probe::{BodyTruth, Prober, SMALL_SEARCH, SamplingGoal, VariableValues};
use verify::{GoalStatus, ProblemAnswer, Verdict};

/// The number of random instances in which a warning about a proof must be true as well.
const INSTANCES: u64 = 16;

/// A rule that applies in no step of any run.
#[derive(Debug, Clone, Copy)]
pub struct DeadRule<'p> {
    /// The rule, as the user wrote it.
    pub rule: &'p Rule,
    /// The literal that is never true together with the literals that are evaluated before it.
    pub literal: Span,
    /// The relation of the literal, if it is a positive atom that is never true, even by itself.
    pub lacking: Option<RelationId>,
}

/// A literal that keeps the rule of a property from applying, all by itself.
#[derive(Debug, Clone)]
pub struct FalseLiteral<'p> {
    /// The property that the rule is meant to violate.
    pub property: &'p Property,
    /// The rule that has the literal.
    pub rule: &'p Rule,
    /// The atom or the comparison.
    pub literal: Span,
    /// For a comparison, all values that its variables take in any run.
    pub values: Option<VariableValues>,
}

/// The signs of vacuity that [`examine`] has found in an instance.
#[derive(Debug, Clone, Default)]
pub struct Vacuity<'p> {
    /// Whether and how often each rule of the protocol applies. Empty without `--verbose`.
    pub counts: Vec<(&'p Rule, BodyTruth)>,
    /// The number of distinct local steps in which this was counted.
    pub steps: usize,
    /// The rules that should apply and never do. Causes come before their effects.
    pub dead: Vec<DeadRule<'p>>,
    /// The literals that make a property hold, whatever the rest of their rule says.
    pub false_literals: Vec<FalseLiteral<'p>>,
    /// The number of rules for which probing could not tell whether they apply. It stays 0 if
    /// `counts` is filled, which then lists these rules.
    pub undecided_rules: usize,
    /// The comparisons that limit a counter, and stop some run.
    pub limits: Vec<Span>,
    /// Violated `reachable` properties, each with the dead rule that best explains it.
    pub unreached_causes: Vec<(Property, DeadRule<'p>)>,
}

/// Returns the properties that fail on this instance.
pub fn failed_properties<'p>(program: &'p Program, answer: &ProblemAnswer) -> Vec<&'p Property> {
    properties_with_status(program, answer, |status| status == GoalStatus::Fails)
}

/// Returns the `reachable` properties that are violated.
pub fn unreached<'p>(program: &'p Program, answer: &ProblemAnswer) -> Vec<&'p Property> {
    let mut violated =
        properties_with_status(program, answer, |status| status == GoalStatus::Fails);
    violated.retain(|property| property.kind == PropertyKind::Reachable);
    violated
}

/// Returns the properties that could hold vacuously: the declared `never` and `finally` properties
/// that hold. There are none unless the whole verdict is positive.
pub fn possibly_vacuous<'p>(program: &'p Program, answer: &ProblemAnswer) -> Vec<&'p Property> {
    if !matches!(answer.verdict, Verdict::Holds | Verdict::Confluent) {
        return Vec::new();
    }
    let mut holding =
        properties_with_status(program, answer, |status| matches!(status, GoalStatus::Holds(_)));
    // A promise is a `key`, `seal` or `lemma`, whose property is generated.
    holding
        .retain(|property| property.promise.is_none() && property.kind != PropertyKind::Reachable);
    holding
}

/// Returns a budget with which [`examine`] does not keep the user waiting for a verdict: an eighth
/// of the transitions behind the answer, or about a second's worth.
pub fn small_share(answer: &ProblemAnswer, budget: &Budget) -> Budget {
    const MIN_TRANSITIONS: usize = 1 << 19;
    let share = (answer.known.statistics.transitions / 8).max(MIN_TRANSITIONS);
    Budget { max_transitions: share.min(budget.max_transitions), ..budget.clone() }
}

/// Explains the violated `reachable` properties of a case, and looks for vacuity if its verdict is
/// positive. With `is_verbose`, also counts how often each rule fires.
pub fn examine<'p>(
    case: &CheckCase<'p>,
    reductions: Reductions,
    is_verbose: bool,
    budget: &Budget,
) -> Vacuity<'p> {
    let CheckCase { program, answer, .. } = *case;
    let statistics = &answer.known.statistics;
    let is_confluent = answer.known.rests_on_one_run();
    let prober =
        Prober { program, reductions, transitions: statistics.transitions, is_confluent, budget };
    let mut vacuity = Vacuity::default();
    for property in unreached(program, answer) {
        if let Some(dead) = dead_rules::root_cause(program, &prober, property.relation) {
            vacuity.unreached_causes.push((*property, dead));
        }
    }

    let properties = possibly_vacuous(program, answer);
    if let (Some(open), Some(searched)) = (case.open, case.valuations) {
        if !properties.is_empty() {
            vacuity.dead = all_cases::dead_rules(case, open, &searched.cases, &prober);
            vacuity.put_causes_first();
        }
        return vacuity;
    }

    let counts_firings = is_verbose && case.is_verified() && statistics.searches > 0;
    let needs_probing = !properties.is_empty() || counts_firings;
    if program.nodes.is_empty() || !needs_probing {
        return vacuity;
    }

    let mut rules = rules::protocol_rules(program);
    // Rules that get no warning are only probed if their counts are shown.
    if !counts_firings {
        rules.retain(|rule| !is_allowed_to_be_dead(case, rule));
    }
    tracing::info!(
        rules = rules.len(),
        "the verdict stands; further searches look for rules that never fire"
    );
    let sampling = if counts_firings { SamplingGoal::Counts } else { SamplingGoal::FirstHits };
    let (probed, dead) = dead_rules::find(&prober, &rules, sampling);
    if counts_firings {
        vacuity.steps = probed.steps;
        vacuity.counts = rules.into_iter().zip(probed.truths).collect();
    } else {
        vacuity.undecided_rules =
            probed.truths.iter().filter(|&&truth| truth == BodyTruth::Unknown).count();
    }

    if !properties.is_empty() {
        vacuity.dead = dead;
        vacuity.examine_properties(case, &properties, &prober);
    }
    vacuity
}

impl<'p> Vacuity<'p> {
    /// Narrows `self.dead` to the rules that deserve a warning, and adds the other signs that these
    /// properties hold vacuously.
    fn examine_properties(
        &mut self,
        case: &CheckCase<'p>,
        properties: &[&'p Property],
        prober: &Prober<'_>,
    ) {
        let sources = case.sources;
        let programs = variant_programs(case);
        let transitions = prober.transitions.min(SMALL_SEARCH / 4);
        let variants: Vec<Prober<'_>> =
            programs.iter().map(|program| prober.for_variant(program, transitions)).collect();

        self.dead.retain(|dead| !is_allowed_to_be_dead(case, dead.rule));
        for variant in &variants {
            self.dead = dead_rules::not_seen_firing(variant, &self.dead);
        }
        other_sizes::excuse(case, properties, prober, &mut self.dead);
        self.put_causes_first();

        let dead_heads = self.dead_heads();
        for (property, rule) in rules::violating_joins(case.program, properties) {
            if !sources.allows(codes::CANNOT_FAIL, rule.span) {
                let literal = false_literals::find(property, rule, prober, &variants, &dead_heads);
                self.false_literals.extend(literal);
            }
        }

        if properties.iter().any(|property| property.kind.is_eventual()) {
            self.limits = counter_limits::reached_limits(case.analysis, prober);
            self.limits.retain(|&limit| !sources.allows(codes::LIMIT_ENDS_RUN, limit));
        }
    }

    fn dead_heads(&self) -> BTreeSet<RelationId> {
        self.dead.iter().map(|dead| dead.rule.head.relation).collect()
    }

    /// A rule that waits for the head of a dead rule is only an effect, so it goes last.
    fn put_causes_first(&mut self) {
        let dead_heads = self.dead_heads();
        let is_effect =
            |dead: &DeadRule<'_>| dead.lacking.is_some_and(|read| dead_heads.contains(&read));
        self.dead.sort_by_key(is_effect);
    }
}

/// Returns whether an `// allow:` comment says that a rule need not fire.
fn is_allowed_to_be_dead(case: &CheckCase<'_>, rule: &Rule) -> bool {
    case.sources.allows(codes::VACUOUS_PROPERTY, rule.span)
}

/// Returns *variants* of the instance. A literal that is true in one of them gets no warning.
///
/// Recovery rules fire only after a restart, so one variant allows a restart if the program is
/// written for them. Likewise for a disconnect. A proof covers all instances, so `prove` also
/// tries some random ones.
fn variant_programs(case: &CheckCase<'_>) -> Vec<Program> {
    let program = case.program;
    let mut variants = Vec::new();
    let expects_restarts = program.environment.restarted.is_some() || !program.durable.is_empty();
    if expects_restarts && program.faults.restarts == 0 {
        let mut with_restart = program.clone();
        with_restart.faults.restarts = 1;
        variants.push(with_restart);
    }
    if program.connections().is_some() && program.faults.disconnects == 0 {
        let mut with_disconnect = program.clone();
        with_disconnect.faults.disconnects = 1;
        variants.push(with_disconnect);
    }
    if case.command == CheckCommand::Prove {
        let generator = InstanceGenerator::new(program);
        let instances = (1..=INSTANCES).filter_map(|seed| generator.instance(seed));
        variants.extend(instances.map(|instance| instance.program));
    }
    variants
}
