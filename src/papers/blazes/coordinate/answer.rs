//! Describes answers of `coordinate` in words, for all output formats.

use crate::coordinate::rewrite::{Acknowledge, Channels, Copies, Plan, Queue};
use crate::coordinate::{
    Aim, Answered, Attempt, Coordinated, Limits, PlanResult, Price, Prices, Shown, Trial,
};
use crate::keywords::CoordinateVerdict;
use analysis::Class;
use dedalus::program::{LocatedFact, Program, RuleId, RuleKind};
use dedalus::source::SourceMap;
use report::words::{counted, listed};
use std::collections::BTreeSet;
use verify::Verdict;

/// An answer of `coordinate`, with the program that it is about.
#[derive(Debug)]
pub struct CoordinateCase<'a> {
    /// The names of the files, as given by the user.
    pub files: &'a [String],
    /// The arguments that name the program to another command, quoted for a shell.
    pub shell_words: &'a [String],
    /// The texts of the files.
    pub sources: &'a SourceMap,
    /// The program without a plan.
    pub program: &'a Program,
    /// The class of the program.
    pub class: Class,
    /// The prices of messages, rounds and waits.
    pub prices: Prices,
    /// The result of the search for a plan.
    pub answered: &'a Answered,
    /// The published rewrite P(S), with its price and the result of its check. `None` if it was not
    /// tried, or if the program has no stratified model.
    pub full: Option<&'a Coordinated>,
    /// What the chosen plan does for other networks, and with a lost message.
    pub limits: Limits,
    /// Whether the user requested the published rewrite (`--full`).
    pub wants_full: bool,
    /// The program as one text. It is printed if the program needs no plan.
    pub unchanged: &'a str,
}

/// One change that a plan makes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measure {
    /// The rule that the change is about.
    pub rule: RuleId,
    /// The change, in words.
    pub what: String,
}

impl CoordinateCase<'_> {
    /// Returns the plan to print, if there is one.
    pub fn chosen(&self) -> Option<&Coordinated> {
        match (&self.answered.outcome, self.wants_full) {
            (_, true) => self.full.filter(|full| full.trial.failure.is_none()),
            (PlanResult::Found(found), false) => Some(found),
            _ => None,
        }
    }

    /// Returns the program to print: with the plan, or unchanged if it needs none.
    pub fn text(&self) -> Option<&str> {
        match self.chosen() {
            Some(chosen) => Some(&chosen.trial.text),
            None => (self.verdict() == CoordinateVerdict::Unneeded).then_some(self.unchanged),
        }
    }

    /// Returns the verdict: `found`, `unneeded` or `inconclusive`.
    pub fn verdict(&self) -> CoordinateVerdict {
        match (self.chosen(), &self.answered.outcome) {
            (Some(_), _) => CoordinateVerdict::Found,
            (None, PlanResult::Unneeded) if !self.wants_full => CoordinateVerdict::Unneeded,
            _ => CoordinateVerdict::Inconclusive,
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
            return Some(true);
        }
        let findings = &self.answered.before.known;
        let is_shown = |own: &BTreeSet<LocatedFact>| {
            own.len() == model.len()
                && own
                    .iter()
                    .all(|fact| model.contains(&self.program.show_fact(fact.node, &fact.fact)))
        };
        let (contained, complete) = match &self.answered.own {
            Some((own, complete)) => (own.contains(model), *complete),
            None => (findings.models.iter().any(is_shown), findings.models_complete),
        };
        (contained || complete).then_some(contained)
    }

    /// Returns the position of a rule as `file:line`.
    pub fn place(&self, rule: RuleId) -> String {
        self.sources.place(self.program.rules[rule.0 as usize].span)
    }

    /// Returns the changes that a plan makes, rule by rule.
    pub fn measures(&self, plan: &Plan) -> Vec<Measure> {
        measures(self.program, &self.answered.channels, plan)
    }

    /// Iterates over the plans that were checked and are not known to work.
    pub fn rejected(&self) -> impl Iterator<Item = &Attempt> {
        self.answered.attempts.iter().filter(|attempt| attempt.failure.is_some())
    }
}

/// Returns a short name for a plan, such as ``seal `vote` by counts: 1 rule waits``.
pub fn named(program: &Program, channels: &Channels, plan: &Plan) -> String {
    let messages = |chosen: &BTreeSet<usize>| {
        let names: BTreeSet<String> = chosen
            .iter()
            .map(|&channel| format!("`{}`", head(program, channels, channel)))
            .collect();
        listed(&names.into_iter().collect::<Vec<_>>(), 4)
    };
    match plan {
        Plan::Nothing => "nothing".to_string(),
        Plan::Once(chosen) => format!("send {} once", messages(chosen)),
        Plan::Order(chosen, _, Copies::Retries) => {
            format!("number {} at the sender, once for all retries", messages(chosen))
        }
        Plan::Order(chosen, Queue::Sender, _) => {
            format!("number {} at the sender", messages(chosen))
        }
        Plan::Order(chosen, Queue::Sequencer, _) => {
            format!("order {} by a sequencer", messages(chosen))
        }
        Plan::Seals(sealing) if sealing.points.is_empty() => {
            "keep events and messages, wait for nothing".to_string()
        }
        Plan::Seals(sealing) => {
            let needed = channels.needed(sealing.points.iter().copied());
            let mut how: Vec<&str> = Vec::new();
            if sealing.channels.values().any(|&how| how == Acknowledge::Counts) {
                how.push("counts");
            }
            if sealing.channels.values().any(|&how| how == Acknowledge::Messages) {
                how.push("acknowledgements");
            }
            if needed.iter().any(|&channel| channels.channels[channel].group.is_some()) {
                how.push("votes");
            }
            let sealed = if needed.is_empty() {
                String::new()
            } else {
                format!(" {} by {}", messages(&needed), how.join(" and "))
            };
            let points = sealing.points.len();
            let rules = counted(points as u64, "rule");
            let for_one = match sealing.by_sender.len() {
                0 => String::new(),
                some => format!(" ({some} for a single sender)"),
            };
            let steps = if sealing.keeps_steps { ", `@next` rules stay unchanged" } else { "" };
            format!(
                "seal{sealed}: {rules} wait{}{for_one}{steps}",
                if points == 1 { "s" } else { "" }
            )
        }
    }
}

fn head<'p>(program: &'p Program, channels: &Channels, channel: usize) -> &'p str {
    let rule = &program.rules[channels.channels[channel].rule.0 as usize];
    &program.relation(rule.head.relation).name
}

fn measures(program: &Program, channels: &Channels, plan: &Plan) -> Vec<Measure> {
    let mut measures = Vec::new();
    let of_channels = |chosen: &BTreeSet<usize>, what: &str, measures: &mut Vec<Measure>| {
        for &channel in chosen {
            let what = format!("messages of `{}` {what}", head(program, channels, channel));
            measures.push(Measure { rule: channels.channels[channel].rule, what });
        }
    };
    match plan {
        Plan::Nothing => {}
        Plan::Once(chosen) => of_channels(chosen, "are sent once each", &mut measures),
        Plan::Order(chosen, Queue::Sender, _) => {
            of_channels(
                chosen,
                "are numbered by their sender, and received in this order, one in each step",
                &mut measures,
            );
        }
        Plan::Order(chosen, Queue::Sequencer, _) => {
            of_channels(
                chosen,
                "go through the smallest node, which waits for all of them and sends them on in a fixed order",
                &mut measures,
            );
        }
        Plan::Seals(sealing) => {
            let inductive = |rule: &&dedalus::program::Rule| {
                rule.kind == RuleKind::Inductive && !rule.is_exact_persistence()
            };
            let read = (0..)
                .map(RuleId)
                .zip(&program.rules)
                .filter(|(_, rule)| inductive(rule) && !sealing.keeps_steps);
            measures.extend(read.map(|(rule, _)| Measure {
                rule,
                what: "applies in the same step, without `@next`".to_string(),
            }));
            for &index in &sealing.points {
                let point = &channels.points[index];
                let names: Vec<String> = point
                    .reads
                    .iter()
                    .map(|(read, _)| format!("`{}`", program.relation(*read).name))
                    .collect();
                let until = if sealing.by_sender.contains(&index) {
                    "is complete for the sender that the rule names"
                } else {
                    "is complete"
                };
                let what = format!("waits until {} {until}", listed(&names, 4));
                measures.push(Measure { rule: point.rule, what });
            }
            for channel in channels.needed(sealing.points.iter().copied()) {
                let how = match (channels.channels[channel].group, sealing.channels.get(&channel)) {
                    (Some(_), _) => "are acknowledged, and a vote detects termination",
                    (None, Some(Acknowledge::Counts)) => {
                        "are counted, and senders announce how many they have sent"
                    }
                    (None, _) => "are acknowledged, and senders announce when none is outstanding",
                };
                of_channels(&BTreeSet::from([channel]), how, &mut measures);
            }
        }
    }
    measures
}

/// Describes a price.
pub fn price(price: Price, prices: Prices) -> String {
    let Price { messages, rounds, waits } = price;
    let [messages, rounds, waits] = [(messages, "message"), (rounds, "round"), (waits, "wait")]
        .map(|(count, noun)| counted(count, noun));
    format!("{} ({messages}, {rounds}, {waits})", price.total(prices))
}

/// Describes the cost of a run. `None` means that the run did not start to repeat itself.
pub fn measured(trial: Option<crate::coordinate::Measured>) -> String {
    match trial {
        None => "more than 400 rounds".to_string(),
        Some(measured) => {
            let more = match measured.resent {
                0 => String::new(),
                resent => format!(", then {resent} in each round forever"),
            };
            let messages = counted(measured.messages as u64, "message");
            format!("{messages} in {}{more}", counted(measured.rounds as u64, "round"))
        }
    }
}

/// Lists the facts of a model in one line, and at most 8 of them.
pub fn model(model: &Shown) -> String {
    listed(&model.iter().cloned().collect::<Vec<_>>(), 8)
}

/// Describes the result of the check of a plan.
pub fn rechecked(trial: &Trial) -> String {
    let class = trial.class.map_or("", |class| class.name());
    match &trial.failure {
        None => {
            let search = &trial.search;
            let states = counted(search.states as u64, "state");
            format!(
                "confluent, {states}, {}, class {class}",
                counted(search.transitions as u64, "transition")
            )
        }
        Some(failure) => failure.to_string(),
    }
}

/// Describes the intended outcome. Returns `None` if no plan was tried.
pub fn aim(case: &CoordinateCase<'_>) -> Option<String> {
    Some(match case.answered.aim.as_ref()? {
        Aim::Stratified(aim) => format!("the stratified model: {}", model(aim)),
        Aim::OneOf(models, complete) => {
            let all = if *complete { "" } else { " (not all are known)" };
            let choose = if models.len() > 1 { "; `--aim FACT` chooses another" } else { "" };
            match models.len() {
                0 if *complete => {
                    "none: the program has no outcome with the requested facts".to_string()
                }
                0 => "a model that the program can end with (none is known yet)".to_string(),
                1 => format!("the only model that the program can end with{all}"),
                several => format!(
                    "one of the {several} models that the program can end with{all}{choose}"
                ),
            }
        }
    })
}

/// Returns a note if the chosen plan does not lead to an intended outcome, or if that is unknown.
pub fn note(case: &CoordinateCase<'_>) -> Option<&'static str> {
    case.chosen()?;
    match case.meets_aim() {
        Some(true) => None,
        Some(false) => Some(
            "the program without the plan never has this outcome: the plan makes events permanent",
        ),
        None => Some("it is unknown whether the program without the plan can have this outcome"),
    }
}

/// Returns a warning if the chosen plan fails with a lost message, and the program without it may
/// not.
pub fn loss(case: &CoordinateCase<'_>) -> Option<String> {
    let loss = case.limits.loss.as_ref()?;
    let what = loss
        .property
        .as_ref()
        .map_or("leads to a new outcome".to_string(), |property| format!("violates `{property}`"));
    let before = if loss.survived {
        "without the plan, it does not"
    } else {
        "without the plan, no run was found in which it does"
    };
    Some(format!("with the plan, one lost message {what}; {before}"))
}

/// Describes the published rewrite P(S): its price, the result of its check, and the cost of a run.
pub fn in_full(case: &CoordinateCase<'_>, full: &Coordinated) -> String {
    // A plan that does not work is not measured.
    let run = match full.trial.failure {
        None => format!("; a run takes {}", measured(full.trial.measured)),
        Some(_) => String::new(),
    };
    let (price, checked) = (price(full.price, case.prices), rechecked(&full.trial));
    format!("price {price}; {checked}{run}; {} new rules", full.trial.rules_added)
}
