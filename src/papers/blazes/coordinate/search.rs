//! Searches for the cheapest plan that works. The documentation of [`crate::coordinate`] explains
//! the method.

use crate::coordinate::aim::{Aim, Shown, has_all, own_models, shown, stratified};
use crate::coordinate::cheapest::{Demand, least};
use crate::coordinate::price::{Load, Measured, Price, Prices, measure, merges};
use crate::coordinate::rewrite::order::can_end;
use crate::coordinate::rewrite::seal::named_sender;
use crate::coordinate::rewrite::{Acknowledge, Channels, Copies, Plan, Queue, Sealing};
use crate::coordinate::trial::{Failure, Subject, Trial, attempt};
use analysis::Analysis;
use dedalus::program::{Program, RuleId};
use dedalus::syntax::ast::Ast;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::collections::{BTreeMap, BTreeSet};
use verify::{Answer, Problem, RuntimeFailure, Verdict, decide, instance};

/// A plan that was checked.
#[derive(Debug, Clone)]
pub struct Attempt {
    /// The plan.
    pub plan: Plan,
    /// Its estimated price.
    pub price: Price,
    /// Why the plan was rejected. `None` if it works.
    pub failure: Option<Failure>,
}

/// A plan that works.
#[derive(Debug, Clone)]
pub struct Coordinated {
    /// The plan.
    pub plan: Plan,
    /// Its estimated price.
    pub price: Price,
    /// The program with the plan, and the result of its check.
    pub trial: Trial,
}

/// The result of the search for a plan.
#[derive(Debug, Clone)]
pub enum PlanResult {
    /// The program is confluent without a plan, and its outcome has the requested facts.
    Unneeded,
    /// The cheapest plan that works.
    Found(Box<Coordinated>),
    /// No plan is known to work. If a limit stopped the check of a plan, this contains the first
    /// such limit.
    NotFound(Option<Bound>),
}

/// The answer of `coordinate`.
#[derive(Debug, Clone)]
pub struct Answered {
    /// The channels of the program, and the rules that may have to wait.
    pub channels: Channels,
    /// The answer of `check` for the program without a plan.
    pub before: Answer,
    /// The cost of one run without a plan.
    pub measured: Option<Measured>,
    /// The ultimate models of the program itself that have the requested facts, and whether these
    /// are all. `None` if they were not needed.
    pub own: Option<(Vec<Shown>, bool)>,
    /// The intended outcome. `None` if no plan was tried.
    pub aim: Option<Aim>,
    /// All plans that were checked, in this order. This includes the plan that works.
    pub attempts: Vec<Attempt>,
    /// The result of the search for a plan.
    pub outcome: PlanResult,
}

/// The maximum number of plans with seals to check before the plan that seals everything. Plans in
/// which inductive rules keep `@next` are counted separately.
const MAX_ATTEMPTS: usize = 64;

/// Finds the cheapest coordination that makes the program confluent on its instance. The
/// outcome must have the facts `wanted`.
///
/// # Errors
/// Returns an error if a rule of the program fails in some step.
pub fn coordinate(
    program: &Program,
    analysis: &Analysis,
    trees: &[Ast],
    (prices, wanted): (Prices, &[String]),
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answered, Box<RuntimeFailure>> {
    let unanswered = as_it_is(program, analysis, budget, options, watch)?;
    let certain = shown(program, unanswered.before.known.certain.iter().flatten());
    let is_as_wanted = unanswered.before.verdict == Verdict::Confluent && has_all(&certain, wanted);
    if is_as_wanted {
        return Ok(unanswered);
    }
    let mut search = PlanSearch {
        subject: Subject { program, trees, channels: &unanswered.channels, wanted },
        load: Load::of(program, &unanswered.channels, budget),
        prices,
        budget,
        options,
        watch,
        attempts: Vec::new(),
        own: None,
        open: None,
    };
    let (outcome, aim) = search.go(analysis, &unanswered.before);
    let (attempts, own) = (search.attempts, search.own);
    Ok(Answered { attempts, own, aim: Some(aim), outcome, ..unanswered.clone() })
}

/// Checks the program without a plan.
///
/// # Errors
/// Returns an error if a rule of the program fails in some step.
pub fn as_it_is(
    program: &Program,
    analysis: &Analysis,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answered, Box<RuntimeFailure>> {
    let channels = Channels::of(program, &analysis.dependencies);
    let problem = Problem::new(program, analysis).with_single_outcome();
    let before = decide(&problem, verify::Plan::CHECK.searching(options), budget, watch)?;
    let measured = measure(program, budget);
    Ok(Answered {
        channels,
        before,
        measured,
        own: None,
        aim: None,
        attempts: Vec::new(),
        outcome: PlanResult::Unneeded,
    })
}

/// Checks the published rewrite P(S), in which all points wait and all messages are acknowledged.
/// Returns `None` if the program has no stratified model.
pub fn full(
    program: &Program,
    analysis: &Analysis,
    trees: &[Ast],
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Option<Coordinated> {
    let aim = Aim::Stratified(stratified(program, trees, budget).ok()?);
    let channels = Channels::of(program, &analysis.dependencies);
    let plan = Plan::Seals(everything(&channels, Acknowledge::Messages));
    let subject = Subject { program, trees, channels: &channels, wanted: &[] };
    let price = Load::of(program, &channels, budget).plan(&channels, &plan);
    let trial = attempt(subject, &plan, &aim, budget, options, watch);
    Some(Coordinated { plan, price, trial })
}

/// Returns the plan in which all points wait, with seals of one kind.
pub fn everything(channels: &Channels, how: Acknowledge) -> Sealing {
    let points: BTreeSet<usize> = (0..channels.points.len()).collect();
    let alone = |channel: &usize| channels.channels[*channel].group.is_none();
    let sealed = channels.needed(points.iter().copied()).into_iter().filter(alone);
    Sealing {
        channels: sealed.map(|channel| (channel, how)).collect(),
        points,
        by_sender: BTreeSet::new(),
        keeps_steps: false,
    }
}

struct PlanSearch<'a, 'w> {
    subject: Subject<'a>,
    load: Load,
    prices: Prices,
    budget: &'a Budget,
    options: instance::Options,
    watch: &'w mut dyn FnMut(Progress),
    attempts: Vec<Attempt>,
    /// The ultimate models of the program itself, and whether these are all. `None` if they were
    /// not needed.
    own: Option<(Vec<Shown>, bool)>,
    /// The first limit that stopped the check of a plan.
    open: Option<Bound>,
}

/// An option of the integer program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Choice {
    /// A point waits for all senders.
    All(usize),
    /// A point waits only for the sender that its rule names.
    Named(usize),
    /// A channel is sealed.
    Channel(usize, Acknowledge),
    /// The channels of a group vote.
    Vote(usize),
}

impl PlanSearch<'_, '_> {
    fn go(&mut self, analysis: &Analysis, before: &Answer) -> (PlanResult, Aim) {
        let Subject { program, trees, wanted, .. } = self.subject;
        let by_strata =
            stratified(program, trees, self.budget).ok().filter(|model| has_all(model, wanted));
        let own_class = analysis.classification.class <= analysis::Class::DedalusS;
        let models = match (&by_strata, own_class) {
            (Some(_), true) => None,
            _ => {
                let (mut models, complete) =
                    own_models(program, before, self.budget, self.options, self.watch);
                models.retain(|model| has_all(model, wanted));
                Some((models, complete))
            }
        };
        self.own.clone_from(&models);
        // Outside of DedalusS, the stratified model is computed with permanent events and messages.
        // So it is intended only if the program itself can have this outcome, or if not all of its
        // outcomes are known.
        let is_own = |model: &super::aim::Shown| {
            models.as_ref().is_none_or(|(own, complete)| !complete || own.contains(model))
        };
        let sealed_aim = by_strata.filter(is_own).map(Aim::Stratified);
        let mut best: Option<Coordinated> = None;
        if let Some(aim) = &sealed_aim {
            best = self.by_seals(aim, false);
            // If inductive rules are read as deductive, some messages may never be sent. Then plans
            // are tried in which these rules keep `@next`.
            if best.is_none()
                && self.attempts.iter().any(|attempt| attempt.failure == Some(Failure::Loses))
            {
                best = self.by_seals(aim, true);
            }
        }
        if let Some((models, complete)) = models {
            let aim = Aim::OneOf(models, complete);
            let ceiling = best.as_ref().map(|best| best.price.total(self.prices));
            if let Some(ordered) = self.by_order(&aim, ceiling) {
                return (PlanResult::Found(Box::new(ordered)), aim);
            }
            if best.is_none() {
                return (PlanResult::NotFound(self.open), sealed_aim.unwrap_or(aim));
            }
        }
        let aim = sealed_aim.unwrap_or(Aim::OneOf(Vec::new(), false));
        match best {
            Some(best) => (PlanResult::Found(Box::new(best)), aim),
            None => (PlanResult::NotFound(self.open), aim),
        }
    }

    /// Checks a plan, and adds it to the attempts.
    fn attempt(&mut self, plan: Plan, aim: &Aim) -> Result<Coordinated, Failure> {
        let price = self.load.plan(self.subject.channels, &plan);
        let share = self.budget.search_share();
        let mut trial = attempt(self.subject, &plan, aim, &share, self.options, self.watch);
        // If the user chooses an outcome, plans may lose messages to reach it.
        if trial.failure.is_none() && self.subject.wanted.is_empty() && self.loses(&plan, &trial) {
            trial.failure = Some(Failure::Loses);
        }
        let failure = trial.failure.clone();
        self.attempts.push(Attempt { plan: plan.clone(), price, failure: failure.clone() });
        if let Some(bound) = failure.as_ref().and_then(Failure::bound) {
            self.open.get_or_insert(bound);
        }
        match failure {
            None => Ok(Coordinated { plan, price, trial }),
            Some(failure) => Err(failure),
        }
    }

    /// Returns whether messages that the program sends get lost with this plan.
    fn loses(&self, plan: &Plan, trial: &Trial) -> bool {
        let Subject { program, channels, .. } = self.subject;
        !trial.silenced.is_empty()
            || matches!(plan, Plan::Once(chosen) if merges(program, channels, chosen, self.budget))
    }

    fn by_seals(&mut self, aim: &Aim, keeps_steps: bool) -> Option<Coordinated> {
        let most = self.attempts.len() + MAX_ATTEMPTS;
        let Subject { program, channels, .. } = self.subject;
        let mut choices: Vec<Choice> = Vec::new();
        for point in 0..channels.points.len() {
            choices.push(Choice::All(point));
            if named_sender(program, channels, point).is_some() {
                choices.push(Choice::Named(point));
            }
        }
        for (index, channel) in
            channels.channels.iter().enumerate().filter(|(_, channel)| channel.group.is_none())
        {
            debug_assert!(channel.group.is_none());
            choices.push(Choice::Channel(index, Acknowledge::Counts));
            choices.push(Choice::Channel(index, Acknowledge::Messages));
        }
        choices.extend((0..channels.groups.len()).map(Choice::Vote));
        let place: BTreeMap<Choice, usize> = choices.iter().copied().zip(0..).collect();
        let costs: Vec<u64> =
            choices.iter().map(|&choice| self.price(choice).total(self.prices)).collect();
        let seals = |channel: usize| match channels.channels[channel].group {
            Some(group) => vec![place[&Choice::Vote(group)]],
            None => vec![
                place[&Choice::Channel(channel, Acknowledge::Counts)],
                place[&Choice::Channel(channel, Acknowledge::Messages)],
            ],
        };
        let mut demands: Vec<Demand> = Vec::new();
        for (&choice, &at) in &place {
            let awaited: Vec<usize> = match choice {
                Choice::All(point) => {
                    channels.points[point].awaits().channels.into_iter().collect()
                }
                Choice::Named(point) => {
                    // To wait for a single sender, a rule needs the number of its messages.
                    let awaited = channels.points[point].awaits().channels;
                    let counted = awaited
                        .iter()
                        .map(|&channel| place[&Choice::Channel(channel, Acknowledge::Counts)]);
                    demands.extend(counted.map(|any| Demand { because: Some(at), any: vec![any] }));
                    continue;
                }
                Choice::Channel(channel, _) => {
                    channels.channels[channel].awaits.channels.iter().copied().collect()
                }
                Choice::Vote(group) => {
                    channels.groups[group].awaits.channels.iter().copied().collect()
                }
            };
            demands.extend(
                awaited
                    .into_iter()
                    .map(|channel| Demand { because: Some(at), any: seals(channel) }),
            );
        }
        while self.attempts.len() < most {
            if let Err(bound) = self.budget.check() {
                self.open.get_or_insert(bound);
                return None;
            }
            let chosen = least(&costs, &demands)?;
            let sealing = Sealing { keeps_steps, ..sealing(&choices, &chosen) };
            let lacking: Vec<usize> = (choices.iter())
                .zip(0..)
                .filter(|&(choice, _)| match *choice {
                    Choice::All(point) => {
                        !sealing.points.contains(&point) || sealing.by_sender.contains(&point)
                    }
                    Choice::Named(point) => !sealing.points.contains(&point),
                    Choice::Channel(..) | Choice::Vote(_) => false,
                })
                .map(|(_, at)| at)
                .collect();
            match self.attempt(Plan::Seals(sealing), aim) {
                Ok(found) => return Some(found),
                // If a plan loses messages, more waiting does not bring them back.
                Err(Failure::Loses) => return None,
                Err(_) => demands.push(Demand { because: None, any: lacking }),
            }
        }
        if self.attempts.len() >= most {
            // Too many plans failed. Only the plan that seals everything is left to try.
            let all = Sealing { keeps_steps, ..everything(channels, Acknowledge::Counts) };
            return self.attempt(Plan::Seals(all), aim).ok();
        }
        None
    }

    fn price(&self, choice: Choice) -> Price {
        match choice {
            Choice::All(_) => self.load.point(false),
            Choice::Named(_) => self.load.point(true),
            Choice::Channel(channel, how) => self.load.seal(channel, how),
            Choice::Vote(group) => self.load.vote(&self.subject.channels.groups[group].channels),
        }
    }

    /// Checks plans that send messages once or fix their order, cheapest first. Returns the first
    /// one that works. Only plans that cost less than `ceiling` are checked.
    fn by_order(&mut self, aim: &Aim, ceiling: Option<u64>) -> Option<Coordinated> {
        let Subject { program, channels, .. } = self.subject;
        let all: BTreeSet<usize> = (0..channels.channels.len()).collect();
        if all.is_empty() {
            return None;
        }
        let mut plans = Vec::new();
        // A queue is expensive to search, so channels that may be enough alone come first.
        let racing = self.racing();
        let alone = racing
            .iter()
            .filter(|_| program.faults.allow_any() && racing.len() > 1)
            .map(|&channel| BTreeSet::from([channel]));
        for chosen in alone.chain([racing.clone(), all]) {
            if chosen.is_empty() {
                continue;
            }
            plans.push(Plan::Once(chosen.clone()));
            let merges =
                self.subject.wanted.is_empty() && merges(program, channels, &chosen, self.budget);
            let copies = if merges { Copies::All } else { Copies::One };
            plans.push(Plan::Order(chosen.clone(), Queue::Sender, copies));
            if program.faults.omissions > 0 {
                plans.push(Plan::Order(chosen.clone(), Queue::Sender, Copies::Retries));
            }
            if chosen.iter().all(|&channel| can_end(program, channels, channel)) {
                plans.push(Plan::Order(chosen, Queue::Sequencer, copies));
            }
        }
        plans.dedup();
        // The sort is stable: if two plans have the same price, the simpler one was created first.
        plans.sort_by_key(|plan| self.load.plan(channels, plan).total(self.prices));
        let mut tried: Vec<Plan> = Vec::new();
        for plan in plans {
            let total = self.load.plan(channels, &plan).total(self.prices);
            if ceiling.is_some_and(|ceiling| total >= ceiling) || tried.contains(&plan) {
                continue;
            }
            if let Err(bound) = self.budget.check() {
                self.open.get_or_insert(bound);
                return None;
            }
            tried.push(plan.clone());
            if let Ok(found) = self.attempt(plan, aim) {
                return Some(found);
            }
        }
        None
    }

    /// Returns the channels whose message order can matter. Their messages flow into relations that
    /// are negated or aggregated, or have to meet other facts in the same step.
    fn racing(&self) -> BTreeSet<usize> {
        let Subject { program, channels, .. } = self.subject;
        let dependencies = analysis::Dependencies::of(program);
        let by_rule: BTreeMap<RuleId, usize> =
            channels.channels.iter().map(|channel| channel.rule).zip(0..).collect();
        let meetings = analysis::order::meetings(program, &dependencies);
        let met = meetings
            .iter()
            .flat_map(|meeting| &meeting.channels.rules)
            .filter_map(|rule| by_rule.get(rule));
        channels
            .points
            .iter()
            .flat_map(|point| point.awaits().channels)
            .chain(met.copied())
            .collect()
    }
}

fn sealing(choices: &[Choice], chosen: &[bool]) -> Sealing {
    let mut sealing = Sealing::default();
    let mut all = BTreeSet::new();
    for (choice, _) in choices.iter().zip(chosen).filter(|(_, chosen)| **chosen) {
        match *choice {
            Choice::All(point) => {
                sealing.points.insert(point);
                all.insert(point);
            }
            Choice::Named(point) => {
                sealing.points.insert(point);
                sealing.by_sender.insert(point);
            }
            Choice::Channel(channel, how) => {
                sealing.channels.insert(channel, how);
            }
            Choice::Vote(_) => {}
        }
    }
    sealing.by_sender.retain(|point| !all.contains(point));
    sealing
}
