//! Describes the search for a rewrite in words, for all output formats.

use crate::coordinate::rewrite::seal::{resends, transient_inputs};
use crate::coordinate::rewrite::{
    ChannelGraph, CoordinationPlan, QueueSite, QueuedCopies, SealMethod, Sealing,
};
use crate::coordinate::{
    Aim, CoordinateAnswer, Coordinated, KnownModels, MeasuredRun, PlanAttempt, PlanCheck,
    PlanResult, PlanRobustness, Price, Prices, PrintedModel,
};
use crate::keywords::CoordinateVerdict;
use classifier::Class;
use dedalus::program::{Program, RuleId};
use dedalus::source::SourceMap;
use itertools::Itertools;
use questions::rewrite::survival::FaultRegression;
use render::words::{counted, listed};
use std::collections::BTreeSet;
use verify::Verdict;

/// The result of the search for a rewrite, with the program that it is about.
#[derive(Debug)]
pub struct CoordinateCase<'a> {
    /// The texts of the files.
    pub sources: &'a SourceMap,
    /// The program without a plan.
    pub program: &'a Program,
    /// The class of the program.
    pub class: Class,
    /// The prices of messages, rounds and waits.
    pub prices: Prices,
    /// The result of the search for a plan.
    pub answered: &'a CoordinateAnswer,
    /// The rewrite P(S) of Marczak et al., which seals everything, with its price and the result of
    /// its check. `None` if it was not tried, or if the program has no stratified model.
    pub full: Option<&'a Coordinated>,
    /// What the chosen plan does for other networks, and with single faults.
    pub robustness: &'a PlanRobustness,
    /// The name of a cheaper plan, if it was passed over because it does not survive the faults of
    /// `program`, which the user has not asked for.
    pub fragile_plan: Option<&'a str>,
    /// Whether the user requested the published rewrite (`--full`).
    pub wants_full: bool,
}

/// One change that a plan makes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanChange {
    /// The rule that the change is about.
    pub rule: RuleId,
    /// The change, in words.
    pub description: String,
}

impl<'a> CoordinateCase<'a> {
    /// Returns the plan to print, if there is one.
    pub fn chosen(&self) -> Option<&'a Coordinated> {
        if self.wants_full {
            return self.full.filter(|full| full.trial.failure.is_none());
        }
        match &self.answered.outcome {
            PlanResult::Found(cheapest) => Some(cheapest),
            PlanResult::Unneeded | PlanResult::NotFound(_) => None,
        }
    }

    /// Returns the verdict: `found`, `unneeded` or `inconclusive`.
    pub fn verdict(&self) -> CoordinateVerdict {
        if self.chosen().is_some() {
            CoordinateVerdict::Found
        } else if matches!(self.answered.outcome, PlanResult::Unneeded) && !self.wants_full {
            CoordinateVerdict::Unneeded
        } else {
            CoordinateVerdict::Inconclusive
        }
    }

    /// Returns the verdict on the program without a plan.
    pub fn before(&self) -> Verdict {
        self.answered.before.verdict
    }

    /// Returns whether the chosen plan leads to an intended outcome. For a program in DedalusS,
    /// this is the stratified model. For other programs, it is one of their own ultimate models.
    /// Returns `None` if there is no plan, or if not all models of the program are known.
    pub fn meets_aim(&self) -> Option<bool> {
        let model = self.chosen()?.trial.model.as_ref()?;
        if self.class <= Class::DedalusS && matches!(self.answered.aim, Some(Aim::Stratified(_))) {
            // The chosen plan has passed its check, which compared its outcome with this aim.
            return Some(true);
        }
        let known = match self.answered.original_models.clone() {
            Some((models, is_complete)) => KnownModels { models, is_complete },
            None => KnownModels::new(self.program, &self.answered.before.known),
        };
        known.contains(model)
    }

    /// Returns the name of a checked plan, and how much it needs on disk.
    pub fn title(&self, checked: &Coordinated) -> String {
        let name = plan_name(self.program, &self.answered.channels, &checked.plan);
        match checked.trial.durable.len() {
            0 => name,
            count => format!("{name}, with {}", counted(count as u64, "durable relation")),
        }
    }

    /// Returns the changes that a plan makes, rule by rule.
    pub fn changes(&self, plan: &CoordinationPlan) -> Vec<PlanChange> {
        let (chosen, effect) = match plan {
            CoordinationPlan::Seals(sealing) => return self.sealing_changes(sealing),
            CoordinationPlan::Once(chosen) => (chosen, "are sent once each"),
            CoordinationPlan::Order(chosen, QueueSite::Sender, _) => (
                chosen,
                "are numbered by their sender, and received in this order, one in each step",
            ),
            CoordinationPlan::Order(chosen, QueueSite::Sequencer, _) => (
                chosen,
                "go through the smallest node, which waits for all of them and sends them on in a \
                 fixed order",
            ),
        };
        chosen.iter().map(|&channel| self.channel_change(channel, effect)).collect()
    }

    fn channel_change(&self, channel: usize, effect: &str) -> PlanChange {
        let channel = &self.answered.channels.channels[channel];
        let name = self.program.source_name(channel.relation);
        PlanChange { rule: channel.rule, description: format!("messages of `{name}` {effect}") }
    }

    fn sealing_changes(&self, sealing: &Sealing) -> Vec<PlanChange> {
        let channels = &self.answered.channels;
        let mut changes = Vec::new();
        for rule in sealing.made_deductive(self.program) {
            let description = "applies in the same step, without `@next`".to_string();
            changes.push(PlanChange { rule, description });
        }

        for &index in &sealing.points {
            let point = &channels.points[index];
            let reads = point.reads.iter().map(|&(read, _)| self.program.describe_relation(read));
            let names: Vec<String> = reads.unique().collect();
            let mut description = format!("waits until {} is complete", listed(&names, 4));
            if sealing.by_sender.contains(&index) {
                description.push_str(" for the sender that the rule names");
            }
            changes.push(PlanChange { rule: point.rule, description });
        }

        for channel in channels.awaited_by(&sealing.points) {
            let effect = if channels.channels[channel].group.is_some() {
                "are acknowledged, and a vote detects termination"
            } else if sealing.channels.get(&channel) == Some(&SealMethod::Counts) {
                "are counted, and senders announce how many they have sent"
            } else {
                "are acknowledged, and senders announce when none is outstanding"
            };
            changes.push(self.channel_change(channel, effect));
        }
        changes
    }

    /// Iterates over the plans that were checked and are not known to work.
    pub fn rejected(&self) -> impl Iterator<Item = &PlanAttempt> {
        self.answered.attempts.iter().filter(|attempt| attempt.failure.is_some())
    }
}

/// Returns a short name for a plan, such as ``seal `vote` by counts: 1 rule waits``.
pub fn plan_name(program: &Program, channels: &ChannelGraph, plan: &CoordinationPlan) -> String {
    let messages = |chosen| list_messages(program, channels, chosen);
    match plan {
        CoordinationPlan::Once(chosen) => format!("send {} once", messages(chosen)),
        CoordinationPlan::Order(chosen, _, QueuedCopies::Retries) => {
            format!("number {} at the sender, once for all retries", messages(chosen))
        }
        CoordinationPlan::Order(chosen, QueueSite::Sender, _) => {
            format!("number {} at the sender", messages(chosen))
        }
        CoordinationPlan::Order(chosen, QueueSite::Sequencer, _) => {
            format!("order {} by a sequencer", messages(chosen))
        }
        CoordinationPlan::Seals(sealing) if sealing.points.is_empty() => {
            "keep events and messages, wait for nothing".to_string()
        }
        CoordinationPlan::Seals(sealing) => sealing_name(program, channels, sealing),
    }
}

fn sealing_name(program: &Program, channels: &ChannelGraph, sealing: &Sealing) -> String {
    let sealed = channels.awaited_by(&sealing.points);
    let mut methods = Vec::new();
    if sealing.channels.values().any(|&method| method == SealMethod::Counts) {
        methods.push("counts");
    }
    if sealing.channels.values().any(|&method| method == SealMethod::Acknowledgements) {
        methods.push("acknowledgements");
    }
    if sealed.iter().any(|&channel| channels.channels[channel].group.is_some()) {
        methods.push("votes");
    }
    let seals = if sealed.is_empty() {
        String::new()
    } else {
        format!(" {} by {}", list_messages(program, channels, &sealed), methods.join(" and "))
    };

    let rules = counted(sealing.points.len() as u64, "rule");
    let wait = if sealing.points.len() == 1 { "waits" } else { "wait" };
    let by_sender = match sealing.by_sender.len() {
        0 => String::new(),
        count => format!(" ({count} for a single sender)"),
    };
    let next = if sealing.keeps_next { ", `@next` rules stay unchanged" } else { "" };
    let resent = if resends(program) && !sealed.is_empty() { ", messages are resent" } else { "" };
    format!("seal{seals}: {rules} {wait}{by_sender}{next}{resent}")
}

/// Lists the relations that the chosen channels send, sorted by name.
fn list_messages(program: &Program, channels: &ChannelGraph, chosen: &BTreeSet<usize>) -> String {
    let relations = chosen.iter().map(|&channel| channels.channels[channel].relation);
    let names: BTreeSet<String> =
        relations.map(|id| format!("`{}`", program.source_name(id))).collect();
    listed(&Vec::from_iter(names), 4)
}

/// Describes a price, as in `11 (4 messages, 1 round, 2 waits)`.
pub(crate) fn describe_price(price: Price, prices: Prices) -> String {
    let messages = counted(price.messages, "message");
    let rounds = counted(price.rounds, "round");
    let waits = counted(price.waits, "wait");
    format!("{} ({messages}, {rounds}, {waits})", price.total(prices))
}

/// Describes the cost of a run. `None` means that the run did not start to repeat itself.
pub(crate) fn describe_run(run: Option<MeasuredRun>) -> String {
    let Some(run) = run else { return "more than 400 rounds".to_string() };
    let messages = counted(run.messages as u64, "message");
    let rounds = counted(run.rounds as u64, "round");
    match run.resent {
        0 => format!("{messages} in {rounds}"),
        resent => format!("{messages} in {rounds}, then {resent} in each round forever"),
    }
}

/// Lists the facts of a model in one line, and at most 8 of them.
pub(crate) fn describe_model(model: &PrintedModel) -> String {
    listed(&model.iter().cloned().collect::<Vec<_>>(), 8)
}

/// Describes the result of the check of a plan.
pub(crate) fn describe_check(trial: &PlanCheck) -> String {
    if let Some(failure) = &trial.failure {
        return failure.to_string();
    }
    let states = counted(trial.search.states as u64, "state");
    let transitions = counted(trial.search.transitions as u64, "transition");
    let class = trial.class.map_or("", |class| class.name());
    format!("{}, {states}, {transitions}, class {class}", trial.result())
}

/// Describes the intended outcome.
pub(crate) fn describe_aim(aim: &Aim) -> String {
    let known = match aim {
        Aim::Stratified(model) => {
            return format!("the stratified model: {}", describe_model(model));
        }
        Aim::OneOf(known) => known,
        Aim::Any => return "the properties, with any outcome".to_string(),
    };
    let caveat = if known.is_complete { "" } else { " (not all are known)" };
    match known.models.len() {
        0 if known.is_complete => {
            "none: the program has no outcome with the requested facts".to_string()
        }
        0 => "a model that the program can end with (none is known yet)".to_string(),
        1 => format!("the only model that the program can end with{caveat}"),
        count => format!("one of the {count} models that the program can end with{caveat}"),
    }
}

/// Returns a note if the chosen plan does not lead to an intended outcome, or if that is unknown.
pub(crate) fn aim_note(case: &CoordinateCase<'_>) -> Option<&'static str> {
    case.chosen()?.trial.model.as_ref()?;
    match case.meets_aim() {
        Some(true) => None,
        Some(false) if transient_inputs(case.program).is_empty() => {
            Some("this is the stratified model, which the program without the plan never ends with")
        }
        Some(false) => Some(
            "the program without the plan never has this outcome: the plan makes events and \
             messages permanent",
        ),
        None => Some("it is unknown whether the program without the plan can have this outcome"),
    }
}

/// Says what the single faults do with which the chosen plan fails, although the program without
/// the plan is not known to fail.
pub(crate) fn regressions(case: &CoordinateCase<'_>) -> Vec<String> {
    let describe = |regression: &FaultRegression| {
        let before = if regression.original_survives {
            "it does not"
        } else {
            "no run was found in which it does"
        };
        format!("with the plan, {}; without the plan, {before}", regression.describe())
    };
    case.robustness.regressions.iter().map(describe).collect()
}

/// Describes the published rewrite P(S): its price, the result of its check, and the cost of a run.
pub(crate) fn describe_full_rewrite(case: &CoordinateCase<'_>, full: &Coordinated) -> String {
    // A plan that does not work is not measured.
    let run = match full.trial.failure {
        None => format!("; a run takes {}", describe_run(full.trial.measured)),
        Some(_) => String::new(),
    };
    let price = describe_price(full.price, case.prices);
    let checked = describe_check(&full.trial);
    format!("price {price}; {checked}{run}; {} new rules", full.trial.rules_added)
}
