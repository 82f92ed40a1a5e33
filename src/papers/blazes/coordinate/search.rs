//! Searches for the cheapest rewrite that works.
//!
//! A rewrite either adds *seals*, with which a rule that negates or aggregates a relation waits
//! until the relation is complete, or it changes how messages are sent: only once, or in a fixed
//! order. Sealing and ordering are the two strategies of Alvaro et al., *Blazes* (ICDE 2014,
//! <https://arxiv.org/pdf/1309.3324>). [`super::rewrite`] writes a plan as Dedalus rules.
//!
//! **The intended outcome.** A program in DedalusS has a stratified model, which does not depend on
//! when messages arrive (semantics §4). Seals lead to this model. Other programs may have such a
//! model if their events and messages are made permanent. There is none if a rule changes state in
//! place, or if a cycle of rules passes through negation. For programs outside of DedalusS, plans
//! that send messages once or fix their order are also tried. They are tried in DedalusS too if the
//! user requests another outcome (`--aim`). Such a plan must lead to one of the program's own
//! ultimate models.
//!
//! **The search for seals.** An integer program selects the rules that wait, and how the *channels*
//! (async rules) that feed those rules are sealed. It minimizes the price of messages, rounds and
//! waits.
//!
//! 1. At first, no rule has to wait. So the first solution seals nothing.
//! 2. Each solution is written as a program, and explored on the instance.
//! 3. If this program is not confluent with the intended outcome, the integer program gets a new
//!    constraint. At least one more rule must wait, or a rule that waits for one sender must wait
//!    for all.
//!
//! **Why the first plan that works is the cheapest.** Assume that more waiting never breaks a plan
//! that works, and that the kind of seal does not matter. If a plan fails, each plan that waits for
//! less then fails, too. So every plan that works meets all constraints, and an optimal solution of
//! the integer program costs no more than any such plan.
//!
//! There are two exceptions. If a limit stopped the check of a cheaper plan, the answer lists this
//! plan. After 64 failed plans, only the plan that seals everything is tried, which may not be the
//! cheapest.
//!
//! The argument is only about seals that remove `@next`. Those that keep it are a fallback, and
//! orders are tried for a few sets of channels, so some other rewrite may well be cheaper.
//!
//! **Other instances.** The search checks plans on the given instance only. Afterwards,
//! `check_robustness` tries to prove the chosen plan for all instances.
//!
//! **Nothing is printed without a check.** Each rewritten program passes through the parser, the
//! resolver and the classification. Then `check` explores it on the instance, with all properties
//! and with the faults of the command line.
//!
//! A *channel* is an async rule, and a *point* is a rule that may have to wait until a relation is
//! complete.

use crate::coordinate::aim::{
    Aim, KnownModels, PrintedModel, has_all, print_model, stratified, ultimate_models,
};
use crate::coordinate::price::{
    CostModel, MeasuredRun, Price, Prices, measure, sending_once_loses_copies,
};
use crate::coordinate::rewrite::order::{clocked_channels, supports_sequencer};
use crate::coordinate::rewrite::{
    ChannelGraph, CoordinationPlan, QueueSite, QueuedCopies, SealMethod, Sealing,
};
use crate::coordinate::seal_selection::SealSelection;
use crate::coordinate::trial::{
    CoordinationProblem, PlanCheck, PlanFailure, changed_property, check_plan,
};
use classifier::Analysis;
use dedalus::program::Program;
use model::Model;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;

use verify::ultimate_models::ExhaustiveOptions;
use verify::{Problem, ProblemAnswer, RuntimeFailure, decide};

/// A plan that was checked.
#[derive(Debug, Clone)]
pub struct PlanAttempt {
    /// The plan.
    pub plan: CoordinationPlan,
    /// Its estimated price.
    pub price: Price,
    /// Why the plan was rejected. `None` if it works.
    pub failure: Option<PlanFailure>,
}

/// A plan with its check. The search returns only plans that work, whereas a result of
/// `check_full_rewrite` may have a `trial.failure`.
#[derive(Debug, Clone)]
pub struct Coordinated {
    /// The plan.
    pub plan: CoordinationPlan,
    /// Its estimated price.
    pub price: Price,
    /// The program with the plan, and the result of its check.
    pub trial: PlanCheck,
}

/// The result of the search for a plan.
#[derive(Debug, Clone)]
pub enum PlanResult {
    /// The goals hold without a plan, and the outcome has the requested facts.
    Unneeded,
    /// The cheapest plan that works.
    Found(Box<Coordinated>),
    /// No plan is known to work. If a limit stopped the check of a plan, this contains the first
    /// such limit.
    NotFound(Option<Bound>),
}

/// The result of the search for a rewrite.
#[derive(Debug, Clone)]
pub struct CoordinateAnswer {
    /// The channels of the program, and the rules that may have to wait.
    pub channels: ChannelGraph,
    /// The answer of `check` for the program without a plan.
    pub before: ProblemAnswer,
    /// The cost of one run without a plan.
    pub measured: Option<MeasuredRun>,
    /// The ultimate models of the program itself that have the requested facts, and whether these
    /// are all. `None` if they were not needed.
    pub original_models: Option<(Vec<PrintedModel>, bool)>,
    /// The intended outcome. `None` if no plan was tried.
    pub aim: Option<Aim>,
    /// The stratified model, if the program needs no plan but is known never to end with it.
    pub missed_model: Option<PrintedModel>,
    /// All plans that were checked, in this order. This includes the plan that works.
    pub attempts: Vec<PlanAttempt>,
    /// The result of the search for a plan.
    pub outcome: PlanResult,
}

/// The maximum number of plans with seals to check before the plan that seals everything. Plans in
/// which inductive rules keep `@next` are counted separately.
const MAX_ATTEMPTS: usize = 64;

/// What [`find_rewrite`] looks for in a plan, besides the goals of the program.
#[derive(Debug, Clone, Copy, Default)]
pub struct PlanCriteria<'a> {
    /// The prices by which plans are compared.
    pub prices: Prices,
    /// The facts that the outcome must have.
    pub wanted: &'a [String],
}

/// Finds the cheapest rewrite with which the goals of the program hold on its instance.
///
/// # Errors
/// Returns an error if a rule of the program fails in some step.
pub fn find_rewrite(
    program: &Program,
    analysis: &Analysis,
    written: &Model,
    PlanCriteria { prices, wanted }: PlanCriteria<'_>,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<CoordinateAnswer, Box<RuntimeFailure>> {
    let baseline = check_without_plan(program, analysis, budget, options, watch)?;
    let certain = print_model(program, baseline.before.known.certain.iter().flatten());
    if baseline.before.verdict.is_positive() && has_all(&certain, wanted) {
        let missed_model =
            missed_model(program, analysis, written, &baseline.before, budget, options);
        return Ok(CoordinateAnswer { missed_model, ..baseline });
    }

    let mut search = PlanSearch {
        problem: CoordinationProblem { program, written, channels: &baseline.channels, wanted },
        costs: CostModel::new(program, &baseline.channels, budget),
        before: &baseline.before,
        prices,
        budget,
        options,
        watch,
        attempts: Vec::new(),
        original_models: None,
        first_bound: None,
    };
    let (cheapest, aim) = search.run(analysis);

    let PlanSearch { attempts, original_models, first_bound, .. } = search;
    let outcome = match cheapest {
        Some(cheapest) => PlanResult::Found(Box::new(cheapest)),
        None => PlanResult::NotFound(first_bound),
    };
    let original_models = original_models.map(|known| (known.models, known.is_complete));
    Ok(CoordinateAnswer { attempts, original_models, aim: Some(aim), outcome, ..baseline })
}

/// Returns the stratified model of a program in DedalusS, if a short search shows that it is no
/// outcome. That happens if a negation is read too early in every run.
fn missed_model(
    program: &Program,
    analysis: &Analysis,
    written: &Model,
    before: &ProblemAnswer,
    budget: &Budget,
    options: ExhaustiveOptions,
) -> Option<PrintedModel> {
    const MAX_TRANSITIONS: usize = 1 << 15;
    if analysis.classification.class != classifier::Class::DedalusS
        || !program.asks_for_confluence()
    {
        return None;
    }

    let max_transitions = budget.max_transitions.min(MAX_TRANSITIONS);
    let budget = Budget { max_transitions, ..budget.with_half_the_time() };
    let model = stratified(program, written, &budget)?;
    let outcomes = ultimate_models(program, before, &budget, options, &mut |_| ());
    if outcomes.may_contain(&model) { None } else { Some(model) }
}

/// Checks the program without a plan. The `outcome` of the answer is always `Unneeded`, even if the
/// check fails, and [`find_rewrite`] replaces it after searching for a plan.
///
/// # Errors
/// Returns an error if a rule of the program fails in some step.
pub fn check_without_plan(
    program: &Program,
    analysis: &Analysis,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<CoordinateAnswer, Box<RuntimeFailure>> {
    let channels = ChannelGraph::new(program, &analysis.dependencies);
    let problem = Problem::new(program, analysis);
    let before = decide(&problem, verify::Plan::CHECK.with_search_options(options), budget, watch)?;
    let measured = measure(program, budget);
    Ok(CoordinateAnswer {
        channels,
        before,
        measured,
        original_models: None,
        aim: None,
        missed_model: None,
        attempts: Vec::new(),
        outcome: PlanResult::Unneeded,
    })
}

/// Checks the published rewrite P(S), in which all points wait and all messages are acknowledged.
/// Returns `None` if the program has no stratified model.
pub fn check_full_rewrite(
    program: &Program,
    analysis: &Analysis,
    written: &Model,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Option<Coordinated> {
    let aim = Aim::Stratified(stratified(program, written, budget)?);
    let channels = ChannelGraph::new(program, &analysis.dependencies);
    let plan = CoordinationPlan::Seals(seal_everything(&channels, SealMethod::Acknowledgements));
    let problem = CoordinationProblem { program, written, channels: &channels, wanted: &[] };
    let price = CostModel::new(program, &channels, budget).plan(&channels, &plan);
    let trial = check_plan(problem, &plan, &aim, budget, options, watch);
    Some(Coordinated { plan, price, trial })
}

/// Returns the plan in which all points wait, with seals of one kind.
pub fn seal_everything(channels: &ChannelGraph, method: SealMethod) -> Sealing {
    let points: BTreeSet<usize> = (0..channels.points.len()).collect();
    let sealed = channels.awaited_by(&points).into_iter();
    let ungrouped = sealed.filter(|&channel| channels.channels[channel].group.is_none());
    Sealing {
        channels: ungrouped.map(|channel| (channel, method)).collect(),
        points,
        by_sender: BTreeSet::new(),
        keeps_next: false,
    }
}

struct PlanSearch<'a, 'w> {
    problem: CoordinationProblem<'a>,
    costs: CostModel,
    /// The answer for the program without a plan.
    before: &'a ProblemAnswer,
    prices: Prices,
    budget: &'a Budget,
    options: ExhaustiveOptions,
    watch: &'w mut dyn FnMut(SearchProgress),
    attempts: Vec<PlanAttempt>,
    /// See [`CoordinateAnswer::original_models`].
    original_models: Option<KnownModels>,
    /// The first limit that stopped the check of a plan.
    first_bound: Option<Bound>,
}

/// What plans with seals do with inductive rules (see [`Sealing::keeps_next`]).
#[derive(Clone, Copy, PartialEq, Eq)]
enum InductiveRules {
    MakeDeductive,
    Keep,
}

impl PlanSearch<'_, '_> {
    /// Returns the cheapest plan that works, if there is one, and the intended outcome.
    fn run(&mut self, analysis: &Analysis) -> (Option<Coordinated>, Aim) {
        let CoordinationProblem { program, written, wanted, .. } = self.problem;
        let stratified_model =
            stratified(program, written, self.budget).filter(|model| has_all(model, wanted));
        if !program.asks_for_confluence() {
            return (self.find_for_properties(analysis, stratified_model), Aim::Any);
        }
        if analysis.classification.class <= classifier::Class::DedalusS
            && let Some(model) = stratified_model
        {
            let aim = Aim::Stratified(model);
            return (self.find_seals(&aim), aim);
        }

        let mut original =
            ultimate_models(program, self.before, self.budget, self.options, self.watch);
        original.models.retain(|model| has_all(model, wanted));
        self.original_models = Some(original.clone());

        // Outside of DedalusS, the stratified model is computed with permanent events and messages.
        // So it is intended only if the program itself can have this outcome, or if not all of its
        // outcomes are known.
        let seal_aim =
            stratified_model.filter(|model| original.may_contain(model)).map(Aim::Stratified);
        let sealed = seal_aim.as_ref().and_then(|aim| self.find_seals(aim));

        let order_aim = Aim::OneOf(original);
        let price_to_beat = sealed.as_ref().map(|sealed| sealed.price.total(self.prices));
        match self.find_order(&order_aim, price_to_beat) {
            Some(ordered) => (Some(ordered), order_aim),
            None => (sealed, seal_aim.unwrap_or(order_aim)),
        }
    }

    /// Returns the cheapest plan for a program that accepts any outcome. Seals make events
    /// permanent, so they are tried only if that gives an outcome which the program may have too.
    fn find_for_properties(
        &mut self,
        analysis: &Analysis,
        stratified_model: Option<PrintedModel>,
    ) -> Option<Coordinated> {
        let program = self.problem.program;
        let can_seal = stratified_model.is_some_and(|model| {
            analysis.classification.class <= classifier::Class::DedalusS
                || ultimate_models(program, self.before, self.budget, self.options, self.watch)
                    .may_contain(&model)
        });

        let sealed = if can_seal { self.find_seals(&Aim::Any) } else { None };
        let price_to_beat = sealed.as_ref().map(|sealed| sealed.price.total(self.prices));
        self.find_order(&Aim::Any, price_to_beat).or(sealed)
    }

    /// Checks a plan, and adds it to the attempts.
    fn attempt(&mut self, plan: CoordinationPlan, aim: &Aim) -> Result<Coordinated, PlanFailure> {
        let price = self.costs.plan(self.problem.channels, &plan);
        let share = self.budget.search_share();
        let mut trial = check_plan(self.problem, &plan, aim, &share, self.options, self.watch);
        if trial.failure.is_none()
            && self.must_keep_messages()
            && self.loses_messages(&plan, &trial)
        {
            trial.failure = Some(PlanFailure::LosesMessages);
        }
        if trial.failure.is_none() {
            trial.failure =
                changed_property(self.problem.program, self.problem.channels, &plan, &trial.text);
        }
        self.attempts.push(PlanAttempt {
            plan: plan.clone(),
            price,
            failure: trial.failure.clone(),
        });

        let Some(failure) = trial.failure else {
            tracing::info!(?plan, "the plan works");
            return Ok(Coordinated { plan, price, trial });
        };
        tracing::info!(?plan, reason = %failure, "rejected a plan");
        if let Some(bound) = failure.bound() {
            self.first_bound.get_or_insert(bound);
        }
        Err(failure)
    }

    /// Plans may lose messages only to reach an outcome that the user chose.
    fn must_keep_messages(&self) -> bool {
        self.problem.wanted.is_empty()
    }

    fn loses_messages(&self, plan: &CoordinationPlan, trial: &PlanCheck) -> bool {
        if !trial.silenced.is_empty() {
            return true;
        }
        let CoordinationProblem { program, channels, .. } = self.problem;
        let sent_once = match plan {
            CoordinationPlan::Seals(_) => return false,
            CoordinationPlan::Once(chosen) => chosen.clone(),
            // This queue is meant to drop retries, but a message for a second input is none.
            CoordinationPlan::Order(chosen, _, QueuedCopies::Retries) => {
                chosen & &clocked_channels(program, channels)
            }
            CoordinationPlan::Order(chosen, ..) => chosen - &clocked_channels(program, channels),
        };
        !sent_once.is_empty()
            && sending_once_loses_copies(program, channels, &sent_once, self.budget)
    }

    /// Returns the cheapest plan with seals that works.
    fn find_seals(&mut self, aim: &Aim) -> Option<Coordinated> {
        let CoordinationProblem { program, channels, .. } = self.problem;
        let published = Sealing::default();
        let removes_next = !published.made_deductive(program).is_empty();
        let can_hide = |property| published.can_hide_violation(program, channels, property);
        if removes_next && program.properties.iter().any(can_hide) {
            return self.find_seals_with(aim, InductiveRules::Keep);
        }

        if let Some(sealed) = self.find_seals_with(aim, InductiveRules::MakeDeductive) {
            return Some(sealed);
        }
        let lost_messages =
            self.attempts.iter().any(|attempt| attempt.failure == Some(PlanFailure::LosesMessages));
        if lost_messages {
            tracing::info!("trying seals that keep `@next`, because messages are lost without it");
            return self.find_seals_with(aim, InductiveRules::Keep);
        }
        None
    }

    fn find_seals_with(&mut self, aim: &Aim, inductive: InductiveRules) -> Option<Coordinated> {
        let CoordinationProblem { program, channels, .. } = self.problem;
        let keeps_next = inductive == InductiveRules::Keep;
        let mut selection = SealSelection::new(program, channels, &self.costs, self.prices);

        for _ in 0..MAX_ATTEMPTS {
            if let Err(bound) = self.budget.check() {
                self.first_bound.get_or_insert(bound);
                return None;
            }
            let sealing = Sealing { keeps_next, ..selection.cheapest()? };
            match self.attempt(CoordinationPlan::Seals(sealing.clone()), aim) {
                Ok(coordinated) => return Some(coordinated),
                // More waiting does not help with these.
                Err(
                    PlanFailure::LosesMessages
                    | PlanFailure::ChangesProperty(_)
                    | PlanFailure::SurvivesRestart(_),
                ) => return None,
                Err(_) => selection.exclude(&sealing),
            }
        }

        tracing::info!(failed = MAX_ATTEMPTS, "sealing everything, because too many plans failed");
        let sealing = Sealing { keeps_next, ..seal_everything(channels, SealMethod::Counts) };
        self.attempt(CoordinationPlan::Seals(sealing), aim).ok()
    }

    /// Checks the plans that send messages once or fix their order, and that cost less than
    /// `price_to_beat`. Returns the cheapest one that works.
    fn find_order(&mut self, aim: &Aim, price_to_beat: Option<u64>) -> Option<Coordinated> {
        let channel_sets = self.channel_sets_to_order();
        let mut plans: Vec<CoordinationPlan> =
            channel_sets.into_iter().flat_map(|chosen| self.ordering_plans(chosen)).collect();
        // The sort is stable: if two plans have the same price, the simpler one was created first.
        plans.sort_by_key(|plan| self.total_price(plan));

        let mut tried: Vec<CoordinationPlan> = Vec::new();
        for plan in plans {
            let is_too_expensive =
                price_to_beat.is_some_and(|price| self.total_price(&plan) >= price);
            if is_too_expensive || tried.contains(&plan) {
                continue;
            }
            if let Err(bound) = self.budget.check() {
                self.first_bound.get_or_insert(bound);
                return None;
            }
            tried.push(plan.clone());
            if let Ok(coordinated) = self.attempt(plan, aim) {
                return Some(coordinated);
            }
        }
        None
    }

    fn total_price(&self, plan: &CoordinationPlan) -> u64 {
        self.costs.plan(self.problem.channels, plan).total(self.prices)
    }

    /// Returns the nonempty sets of channels that are worth ordering, smallest first.
    fn channel_sets_to_order(&self) -> Vec<BTreeSet<usize>> {
        let CoordinationProblem { program, channels, .. } = self.problem;
        let mut sets = Vec::new();
        if channels.channels.is_empty() {
            return sets;
        }

        let racing = self.racing_channels();
        // With faults, a queue is expensive to search, so single channels are tried first.
        if program.faults.allow_any() && racing.len() > 1 {
            sets.extend(racing.iter().map(|&channel| BTreeSet::from([channel])));
        }
        if !racing.is_empty() {
            sets.push(racing);
        }
        sets.push((0..channels.channels.len()).collect());
        sets
    }

    /// Returns the plans that send the chosen channels once or in order, simplest first.
    fn ordering_plans(&self, chosen: BTreeSet<usize>) -> Vec<CoordinationPlan> {
        let CoordinationProblem { program, channels, .. } = self.problem;
        let copies_matter = self.must_keep_messages()
            && sending_once_loses_copies(program, channels, &chosen, self.budget);
        let copies = if copies_matter { QueuedCopies::All } else { QueuedCopies::One };

        let mut plans = vec![
            CoordinationPlan::Once(chosen.clone()),
            CoordinationPlan::Order(chosen.clone(), QueueSite::Sender, copies),
        ];
        if program.faults.omissions > 0 {
            plans.push(CoordinationPlan::Order(
                chosen.clone(),
                QueueSite::Sender,
                QueuedCopies::Retries,
            ));
        }
        if chosen.iter().all(|&channel| supports_sequencer(program, channels, channel)) {
            plans.push(CoordinationPlan::Order(chosen, QueueSite::Sequencer, copies));
        }
        plans
    }

    /// Returns the channels whose message order can matter. Their messages flow into relations that
    /// are negated or aggregated, or have to meet other facts in the same step.
    fn racing_channels(&self) -> BTreeSet<usize> {
        let CoordinationProblem { program, channels, .. } = self.problem;
        let mut racing: BTreeSet<usize> =
            channels.points.iter().flat_map(|point| point.awaits().channels).collect();

        let dependencies = classifier::Dependencies::of(program);
        let channel_of_rule = channels.by_rule(0..channels.channels.len());
        for meeting in classifier::order::meetings(program, &dependencies) {
            racing
                .extend(meeting.channels.rules.iter().filter_map(|rule| channel_of_rule.get(rule)));
        }
        racing
    }
}
