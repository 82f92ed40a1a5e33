//! Describes how a step that the program could take differs from a logged step that it cannot.

use super::facts_or_nothing;
use crate::question::NearMiss;
use dedalus::program::{Fact, LocatedFact, Program, Value};
use render::document::{LabeledRow, Text};
use render::words::counted;
use semantics::channels::MessageOrder;
use semantics::log::LoggedStep;
use semantics::{StepError, StepRecord};
use std::collections::{BTreeMap, BTreeSet};

/// A group of at most this many facts is short enough to list in full.
const FEW_FACTS: usize = 2;

/// Returns a row for each difference, and one for the node's state. The first row has the `label`.
pub fn rows(
    program: &Program,
    label: &str,
    logged: &LoggedStep,
    attempt: &NearMiss,
) -> Vec<LabeledRow> {
    let comparison = Comparison { program, logged, attempt, node: program.show_node(logged.node) };
    let mut sentences = Vec::new();
    if let Err(why) = &attempt.step {
        sentences.extend(comparison.describe_obstacle(why));
    }
    if !attempt.absent.is_empty() {
        sentences.push(comparison.describe_absent_messages());
    }
    if let Ok(step) = &attempt.step {
        sentences.extend(comparison.describe_connections(step));
        sentences.extend(comparison.describe_wrong_messages(step));
        sentences.extend(comparison.describe_missing_facts(step));
        sentences.extend(comparison.describe_wrong_state());
    }
    sentences.push(comparison.describe_state());

    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels.zip(sentences).map(|(label, sentence)| LabeledRow::new(label, sentence)).collect()
}

struct Comparison<'a> {
    program: &'a Program,
    logged: &'a LoggedStep,
    attempt: &'a NearMiss,
    /// The name of the node that takes the step.
    node: String,
}

impl Comparison<'_> {
    /// Says which restriction of the program forbids the step, if that is why it is impossible.
    fn describe_obstacle(&self, why: &StepError) -> Option<Text> {
        let node = &self.node;
        let sentence = match why {
            StepError::SeveralMessages => format!(
                "{node} gets one message at a time (`serial`), but the log has more in this step"
            ),
            StepError::Recovering => format!(
                "{node} recovers from its restart in a step of its own (`serial`), \
                 but the log has a message, timer or input in this step"
            ),
            StepError::OutOfOrder { fact, earlier, from, order } => {
                let is_on_connection = self.program.message_on_wire(fact).is_some();
                let fact = self.show_fact(fact);
                let earlier = self.show_fact(earlier);
                let from = self.program.show_node(*from);
                let when = match order {
                    MessageOrder::Fifo if is_on_connection => "earlier on that connection",
                    MessageOrder::Fifo => "earlier (`fifo`)",
                    MessageOrder::Sorted => "ahead of it (`fifo … by`)",
                    MessageOrder::Causal => "causally earlier (`causal`)",
                };
                format!("{fact} cannot arrive before {earlier}, which {from} sent {when}")
            }
            StepError::TimerWaits { timer, shorter } => format!(
                "{} cannot fire before the shorter timer {}",
                self.show_fact(timer),
                shorter.show(self.program)
            ),
            StepError::NotOffered { fact } => format!(
                "no `may` or `must` rule allows {} here: \
                 its body is false, or a message arrives too",
                self.show_fact(fact)
            ),
            StepError::Crashed => format!("{node} has crashed"),
            StepError::TooFarAhead { drift } => {
                format!("{node} has to wait for another node (`drift {drift}`)")
            }
            StepError::NotInFlight { .. }
            | StepError::SeveralSenders { .. }
            | StepError::FaultBesideCrash
            | StepError::FaultBesideConnections
            | StepError::GapInConnection
            | StepError::Eval(_)
            | StepError::Observe(_) => return None,
        };
        Some(sentence.into())
    }

    fn describe_absent_messages(&self) -> Text {
        let NearMiss { absent, in_flight, .. } = self.attempt;
        let problem = if absent.is_disjoint(in_flight) {
            "not in flight"
        } else {
            "too few copies in flight"
        };
        Text::from(format!("{problem} to {}: ", self.node)).and(self.list_facts(absent))
    }

    /// Returns the start of a sentence, such as "b gets ping(#b)".
    fn describe_arrivals(&self, step: &StepRecord) -> Text {
        let delivered = step.written_deliveries(self.program);
        if delivered.is_empty() {
            return format!("{} gets no message", self.node).into();
        }
        let arrived = self.list_facts(delivered.iter().map(|delivered| &delivered.fact));
        Text::from(format!("{} gets ", self.node)).and(arrived)
    }

    fn describe_connections(&self, step: &StepRecord) -> Option<Text> {
        let Comparison { program, logged, node, .. } = self;
        if let Some(peer) = logged.disconnected
            && step.disconnected_peer(program) != Some(peer)
        {
            let peer = program.show_node(peer);
            return Some(format!("{node} does not get `disconnected` about {peer} here").into());
        }
        let unread = step.delivered.iter().find_map(|it| program.message_on_wire(&it.fact))?;
        let fact = self.show_fact(&unread);
        let sentence = format!("{node} does not read the connection on which {fact} travels");
        step.written_deliveries(program).is_empty().then(|| sentence.into())
    }

    fn describe_wrong_messages(&self, step: &StepRecord) -> Vec<Text> {
        let NearMiss { unsent, unlogged, .. } = self.attempt;
        let mut sentences = Vec::new();
        if !unsent.is_empty() {
            sentences.push(
                self.describe_arrivals(step)
                    .and(", but does not send ")
                    .and(self.list_messages(unsent))
                    .and("; it sends ")
                    .and(self.list_messages(&step.written_sends(self.program))),
            );
        }
        if !unlogged.is_empty() {
            sentences.push(
                self.describe_arrivals(step)
                    .and(" and sends ")
                    .and(self.list_messages(unlogged))
                    .and(", which the log does not have"),
            );
        }
        sentences
    }

    fn describe_missing_facts(&self, step: &StepRecord) -> Vec<Text> {
        let missing: Vec<&Fact> =
            self.logged.holds.iter().filter(|fact| !step.derived.contains(fact)).collect();
        if missing.is_empty() {
            return Vec::new();
        }

        let of_same_relations = step
            .derived
            .iter()
            .filter(|fact| missing.iter().any(|missing| missing.relation == fact.relation));
        let mismatch = self
            .describe_arrivals(step)
            .and(", but these facts do not hold: ")
            .and(self.list_facts(missing.iter().copied()))
            .and("; instead: ")
            .and(self.list_facts(of_same_relations));
        let mut sentences = vec![mismatch];

        let is_logged_too_early = missing.iter().all(|fact| step.carried.contains(fact));
        if is_logged_too_early {
            let hint = "this step only writes them with `@next`, \
                        so log them under `holds` in a later line";
            sentences.push(hint.into());
        }
        sentences
    }

    fn describe_wrong_state(&self) -> Option<Text> {
        let logged = &self.logged.state;
        let Some(state) = &self.attempt.state else {
            return Some("a rule fails on the state after this step".into());
        };
        if state == logged {
            return None;
        }
        let sentence = Text::from(format!("{} is left with ", self.node))
            .and(self.list_facts(&state.without(logged)))
            .and(" where the log has ");
        Some(sentence.and(self.list_facts(&logged.without(state))))
    }

    fn describe_state(&self) -> Text {
        let mut stored = self.attempt.carried.clone();
        stored.retain(|fact| !self.program.is_helper(fact.relation));
        let has_started =
            self.attempt.before.schedule.stem.iter().any(|step| step.node == self.logged.node);
        let state = if has_started {
            Text::from(format!("{} has stored ", self.node)).and(self.summarize(&stored))
        } else {
            Text::from(format!("{} is in its initial state", self.node))
        };
        state.and("; in flight to it: ").and(self.summarize(&self.attempt.in_flight))
    }

    /// Lists the facts that are related to the logged step, and counts the others.
    fn summarize(&self, facts: &BTreeSet<Fact>) -> Text {
        if facts.len() <= FEW_FACTS {
            return self.list_facts(facts);
        }

        let related = related_facts(self.logged, facts);
        let omitted = (facts.len() - related.len()) as u64;
        if omitted == 0 {
            self.list_facts(related)
        } else if related.is_empty() {
            counted(omitted, "unrelated fact").into()
        } else {
            self.list_facts(related).and(format!(" and {}", counted(omitted, "other fact")))
        }
    }

    fn show_fact(&self, fact: &Fact) -> String {
        let message = self.program.message_on_wire(fact);
        self.program.show_fact(self.logged.node, message.as_ref().unwrap_or(fact))
    }

    fn list_facts<'f>(&self, facts: impl IntoIterator<Item = &'f Fact>) -> Text {
        facts_or_nothing(facts.into_iter().map(|fact| self.show_fact(fact)).collect())
    }

    fn list_messages(&self, messages: &BTreeSet<LocatedFact>) -> Text {
        facts_or_nothing(messages.iter().map(|message| message.show(self.program)).collect())
    }
}

/// Returns the facts that have no values, or share a value with a logged step.
///
/// Within each relation, a common value counts only if the step has no rarer one. If the step
/// receives `done(worker1, job7)`, for example, we want `assigned(worker1, job7)`, but not the
/// hundred other jobs of that worker.
fn related_facts<'f>(logged: &LoggedStep, facts: &'f BTreeSet<Fact>) -> BTreeSet<&'f Fact> {
    let received = logged.received.iter().flatten();
    let sent = logged.sent.iter().map(|message| &message.fact);
    let logged_facts = logged.input.iter().chain(received).chain(&logged.holds).chain(sent);
    let logged_values: BTreeSet<&Value> = logged_facts.flat_map(|fact| &fact.values).collect();

    let mut related: BTreeSet<&Fact> = facts.iter().filter(|fact| fact.values.is_empty()).collect();
    for same_relation in Vec::from_iter(facts).chunk_by(|a, b| a.relation == b.relation) {
        let mut by_value: BTreeMap<&Value, BTreeSet<&Fact>> = BTreeMap::new();
        for &fact in same_relation {
            for value in fact.values.iter().filter(|value| logged_values.contains(value)) {
                by_value.entry(value).or_default().insert(fact);
            }
        }

        let smallest = by_value.values().map(BTreeSet::len).min().unwrap_or(0);
        for group in by_value.into_values() {
            if group.len() == smallest || group.len() <= FEW_FACTS {
                related.extend(group);
            }
        }
    }
    related
}
