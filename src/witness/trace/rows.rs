//! Writes the selected steps, the final state and the reasons as a [`Trace`].

use super::claim::Claim;
use super::clauses::{Action, Clauses, Facts, matching};
use super::reasons::Explanation;
use super::selection::{Selection, Status};
use super::steps::{Run, Step};
use super::words::distinct;
use super::{Cell, Effect, Reason, Row, Section, Topic, Trace};
use crate::provenance::Pattern;
use dedalus::program::{Fact, NodeId, RelationId};
use std::collections::BTreeSet;

/// The table of state has at most this many characters in a row, and only relations with at most
/// this many facts at a node.
const MAX_WIDTH: usize = 80;
const MAX_CELL_FACTS: usize = 6;

pub struct Writer<'w> {
    clauses: &'w Clauses<'w>,
    runs: &'w [Run<'w>],
    explanation: &'w Explanation<'w>,
    claim: &'w Claim,
    selection: &'w Selection,
    columns: Vec<(NodeId, RelationId)>,
}

/// Groups values by their keys, in the order in which these first occur.
fn grouped<K: Ord + Clone, V>(pairs: Vec<(K, V)>) -> Vec<(K, Vec<V>)> {
    let keys = distinct(pairs.iter().map(|(key, _)| key.clone()));
    let mut groups = std::collections::BTreeMap::<K, Vec<V>>::new();
    pairs.into_iter().for_each(|(key, value)| groups.entry(key).or_default().push(value));
    keys.iter().filter_map(|key| groups.remove_entry(key)).collect()
}

/// Returns the characters that a column needs, unless the node never stores this relation and no
/// condition asks for it.
fn column_width(
    &Explanation { clauses, runs, .. }: &Explanation<'_>,
    claim: &Claim,
    node: NodeId,
    relation: RelationId,
) -> Option<usize> {
    let any = clauses.any(relation, Some(clauses.program.node_value(node)));
    let own = runs.iter().flat_map(|run| &run.steps).filter(|step| step.record.node == node);
    let states = own.map(|step| &step.after).chain([&runs[0].initial[node.0 as usize]]);
    if states.clone().any(|state| matching(state, &any).nth(MAX_CELL_FACTS).is_some()) {
        return Some(MAX_WIDTH + 1);
    }
    let facts = states.flat_map(|state| matching(state, &any));
    let widest = facts.map(|fact| clauses.values(&Pattern::of(fact).values[1..]).len()).max();
    let is_asked = clauses.stored.contains(&relation)
        && claim
            .patterns
            .iter()
            .any(|one| one.relation == relation && one.values[0] == any.values[0]);
    let heading = clauses.name(relation).len().max(clauses.program.show_node(node).len());
    Some(2 + heading.max(widest.or(is_asked.then_some(0))?))
}

impl<'w> Writer<'w> {
    pub fn new(
        explanation: &'w Explanation<'w>,
        claim: &'w Claim,
        selection: &'w Selection,
    ) -> Self {
        let Explanation { clauses, runs, .. } = *explanation;
        let cited = explanation
            .refusals
            .iter()
            .filter(|((run, step), _)| selection.status[*run][*step] == Status::Cited);
        let blocking = cited.filter_map(|(_, refusal)| {
            refusal.blockers.first().map(|fact| fact.relation).or(refusal.guard().relation())
        });
        let mut columns = Vec::new();
        let mut width = 0;
        for relation in distinct(claim.watched.iter().copied().chain(blocking)) {
            let widths: Vec<_> = clauses
                .program
                .node_ids()
                .filter_map(|node| Some((node, column_width(explanation, claim, node, relation)?)))
                .collect();
            let wider = width + widths.iter().map(|(_, own)| own).sum::<usize>();
            if wider <= MAX_WIDTH {
                width = wider;
                columns.extend(widths.into_iter().map(|(node, _)| (node, relation)));
            }
        }
        columns.sort_by_key(|(node, _)| *node);
        Writer { clauses, runs, explanation, claim, selection, columns }
    }

    pub fn trace(&self) -> Trace {
        let program = self.clauses.program;
        let race = self.selection.race.map(|steps| {
            let [one, other] = [0, 1]
                .map(|run| self.trigger(run, &self.runs[run].steps[steps[run]], "no message"));
            let node = program.show_value(self.runs[0].steps[steps[0]].node);
            vec![format!("The runs part at {node}: A takes {one}"), format!("B takes {other}")]
        });
        let (final_heading, final_state) = self.final_state();
        Trace {
            title: if let [only] = self.runs { only.recorded.title.clone() } else { String::new() },
            nodes: program.node_ids().map(|node| program.show_node(node)).collect(),
            rule: self.claim.rule.map(|span| self.clauses.quote(span)),
            conditions: self.claim.conditions.clone(),
            race: race.unwrap_or_default(),
            parting: self.selection.race,
            sections: self.sections(),
            columns: self
                .columns
                .iter()
                .map(|&(node, id)| (node.0 as usize, self.clauses.name(id).to_string()))
                .collect(),
            final_heading,
            final_state,
            topics: self.topics(),
        }
    }

    fn sections(&self) -> Vec<Section> {
        let mut sections = Vec::new();
        for (number, run) in self.runs.iter().enumerate() {
            let shared: BTreeSet<usize> =
                self.selection.shared.iter().map(|(&one, &other)| [one, other][number]).collect();
            let (common, own): (Vec<_>, Vec<_>) =
                run.steps.iter().partition(|step| shared.contains(&step.index));
            let mut states: Vec<&Facts> = run.initial.iter().collect();
            let rows = self.rows(number, &common, &mut states);
            if number == 0 && !rows.is_empty() {
                sections.push(Section {
                    title: "Both runs".to_string(),
                    rows,
                    ..Section::default()
                });
            }
            let rows = self.rows(number, &own, &mut states);
            let is_condition = |node: NodeId, relation| {
                let here = self.clauses.program.node_value(node);
                let shows = |view: RelationId| {
                    view == relation
                        || !self.clauses.stored.contains(&view)
                            && !self.clauses.program.relation(view).observer
                            && self.clauses.reads(view).contains(&relation)
                };
                self.claim.patterns.iter().any(|pattern| {
                    shows(pattern.relation) && pattern.values[0].is_none_or(|own| own == here)
                })
            };
            let title = match (self.runs, run.recorded.fact) {
                ([_], _) => "",
                (_, Some(_)) => ["Run A", "Run B"][number],
                _ => &run.recorded.title,
            };
            sections.push(Section {
                title: title.to_string(),
                rows,
                ending: self.ending(number),
                last: if run.loop_changes_state() {
                    Vec::new()
                } else {
                    self.cells(&vec![&run.last; states.len()], &is_condition)
                },
            });
        }
        sections
    }

    /// Returns the rows for some steps, and advances the state of each node past them.
    fn rows(&self, run: usize, steps: &[&'w Step<'w>], states: &mut [&'w Facts]) -> Vec<Row> {
        let mut rows = Vec::new();
        let mut in_loop = false;
        for &step in steps {
            let node = step.record.node;
            states[node.0 as usize] = &step.after;
            let Some(label) = self.selection.labels[run].get(&step.index) else { continue };
            let is_changed = |at, relation| {
                at == node
                    && step
                        .before
                        .symmetric_difference(&step.after)
                        .any(|fact| fact.relation == relation)
            };
            let messages = step
                .received
                .iter()
                .filter(|(message, sender)| !self.is_timer(run, message, *sender));
            let lost_to =
                step.lost().filter_map(|message| self.clauses.program.node_of(message.values[0]));
            rows.push(Row {
                label: label.clone(),
                node: node.0 as usize,
                trigger: self.trigger(
                    run,
                    step,
                    if step.record.step == 1 && !step.in_loop { "starts" } else { "no message" },
                ),
                senders: distinct(
                    messages.filter_map(|&(_, sender)| {
                        self.selection.labels[run].get(&sender).cloned()
                    }),
                ),
                lost_to: distinct(lost_to.map(|node| node.0 as usize)),
                effects: self.effects(run, step),
                is_cited: self.selection.status[run][step.index] == Status::Cited,
                starts_loop: step.in_loop && !in_loop,
                cells: self.cells(states, &is_changed),
            });
            in_loop = step.in_loop;
        }
        rows
    }

    fn cells(
        &self,
        states: &[&Facts],
        is_marked: &dyn Fn(NodeId, RelationId) -> bool,
    ) -> Vec<Cell> {
        let text = |fact: &Fact| {
            if fact.values.len() == 1 {
                "✓".to_string()
            } else {
                self.clauses.values(&Pattern::of(fact).values[1..])
            }
        };
        let cell = |&(node, relation): &(NodeId, RelationId)| {
            let any = self.clauses.any(relation, Some(self.clauses.program.node_value(node)));
            let facts = matching(states[node.0 as usize], &any).map(text).collect();
            Cell { facts, is_marked: is_marked(node, relation) }
        };
        self.columns.iter().map(cell).collect()
    }

    fn is_timer(&self, run: usize, message: &Fact, sender: usize) -> bool {
        self.runs[run].steps[sender].node == message.values[0]
            && self.clauses.is_tick(message.relation)
    }

    fn trigger(&self, run: usize, step: &Step<'_>, otherwise: &str) -> String {
        let program = self.clauses.program;
        let is_must =
            step.record.input.as_ref().is_some_and(|offer| program.is_obligation(offer.relation));
        let text = |(at, fact): (usize, &Fact)| {
            let what = self.clauses.fact(fact);
            match step.received.get(at) {
                None if Some(fact.relation) == program.environment.restarted => {
                    "recovers".to_string()
                }
                None if is_must && at == step.received.len() => format!("must {what}"),
                None => format!("input {what}"),
                Some(&(_, sender)) if self.is_timer(run, fact, sender) => format!("timer {what}"),
                Some(&(_, sender)) => {
                    let label = self.selection.labels[run]
                        .get(&sender)
                        .map(|label| format!(" [{label}]"))
                        .unwrap_or_default();
                    format!(
                        "{what} from {}{label}",
                        program.show_value(self.runs[run].steps[sender].node)
                    )
                }
            }
        };
        let texts: Vec<String> = step.triggers.iter().enumerate().map(text).collect();
        if texts.is_empty() { otherwise.to_string() } else { texts.join(" + ") }
    }

    fn effects(&self, run: usize, step: &Step<'_>) -> Vec<(Effect, String)> {
        let clauses = self.clauses;
        let mut effects: Vec<_> = clauses
            .changes(&step.before, &step.written)
            .into_iter()
            .map(|text| (Effect::Plain, text))
            .collect();
        let copies = step.sent.iter().map(|(message, copies)| {
            ((clauses.fact(message), *copies), clauses.program.show_value(message.values[0]))
        });
        let broadcasts = grouped(copies.collect())
            .into_iter()
            .map(|((message, copies), addressees)| ((addressees, copies), message));
        for ((addressees, copies), messages) in grouped(broadcasts.collect()) {
            let (effect, fate) =
                [(Effect::Fault, " (lost)"), (Effect::Plain, ""), (Effect::Fault, " (duplicated)")]
                    [copies.min(2) as usize];
            effects.push((
                effect,
                format!("sends {} to {}{fate}", messages.join(", "), addressees.join(", ")),
            ));
        }
        if step.sets_timer() {
            effects
                .push((Effect::Plain, format!("sets timer {}", clauses.facts(step.new_timers()))));
        }
        if !step.cancelled.is_empty() {
            effects.push((Effect::Plain, format!("cancels {}", clauses.facts(&step.cancelled))));
        }

        if let Some(refusal) = self.explanation.refusals.get(&(run, step.index)) {
            let is_violation = !step.in_loop
                && self.runs[run].recorded.property.is_some_and(|(_, at)| at == step.index);
            let mut events = self
                .claim
                .patterns
                .iter()
                .filter(|pattern| clauses.events.contains(&pattern.relation));
            let is_observed = events.any(|event| {
                matching(self.runs[run].scope(step.index).facts, event).next().is_some()
            });
            let lead = match effects.is_empty() {
                true if is_violation || is_observed => "no change".to_string(),
                true => "ignored".to_string(),
                false => clauses.omission(step, refusal),
            };
            effects
                .push((Effect::Refusal, format!("{lead}: {}", clauses.unmet(refusal, Some(step)))));
        }
        // Progress often depends on whether a timer keeps going.
        if self.claim.is_liveness && !step.in_loop {
            for timer in step.timers.iter().filter(|timer| step.triggers.contains(timer)) {
                effects.push((Effect::Plain, format!("sets {} again", clauses.fact(timer))));
            }
        }

        if step.restarts() {
            let mut erased = clauses.changes(&(&step.written - &step.record.recorded), &step.after);
            erased
                .extend(step.erased.iter().map(|timer| format!("−timer {}", clauses.fact(timer))));
            let text = if erased.is_empty() {
                "RESTARTS".to_string()
            } else {
                format!("RESTARTS: {}", erased.join(", "))
            };
            effects.push((Effect::Fault, text));
        }
        if step.record.crashes() {
            effects.push((Effect::Fault, "CRASHES".to_string()));
        }
        if effects.is_empty() {
            effects.push((Effect::Plain, self.without_effect(&self.runs[run], step)));
        }
        effects
    }

    /// Describes a step that neither has an effect nor fails a guard.
    fn without_effect(&self, run: &Run<'_>, step: &Step<'_>) -> String {
        let clauses = self.clauses;
        if step.triggers.is_empty() {
            // An invariant of one node sees a write only in the next step, which is why that step
            // is part of the run.
            if let Some((property, at)) = run.recorded.property
                && at == step.index
                && !step.in_loop
                && property.promise.is_none()
                && !clauses.is_generated(property.relation)
                && let Some(fact) =
                    matching(run.scope(at).facts, &clauses.any(property.relation, Some(step.node)))
                        .next()
            {
                return format!("has {}", clauses.fact(fact));
            }
            let is_setup = step.record.step == 1 && !step.before.is_empty();
            return if is_setup { "has its initial state" } else { "no change" }.to_string();
        }

        let deletions = clauses.all.iter().filter(|clause| clause.action == Action::Delete);
        for clause in deletions
            .filter(|clause| clause.body.iter().any(|literal| literal.needs(&clauses.events)))
        {
            if let Some(row) = clauses.heads(run.scope(step.index), clause).first()
                && matching(&step.before, row).next().is_none()
            {
                return format!(
                    "no change: {} finds no {} to delete",
                    clauses.quote(clause.span).place,
                    clauses.pattern(row)
                );
            }
        }
        "no change".to_string()
    }

    /// Counts some steps, and names their triggers: `8 steps (digest, tick)`.
    fn tally(&self, steps: &[&Step<'_>]) -> String {
        let triggers = steps
            .iter()
            .flat_map(|step| &step.triggers)
            .map(|fact| self.clauses.name(fact.relation));
        let names = Vec::from_iter(BTreeSet::from_iter(triggers)).join(", ");
        let noun = if steps.len() == 1 { "step" } else { "steps" };
        format!("{} {noun} ({})", steps.len(), if names.is_empty() { "no message" } else { &names })
    }

    fn ending(&self, run: usize) -> Vec<String> {
        let steps = &self.runs[run].steps;
        if steps.is_empty() {
            return vec!["This is the initial state, before any node takes a step.".to_string()];
        }
        let cycle = &steps[self.runs[run].recorded.stem.min(steps.len())..];
        let is_hidden = |step: &Step<'_>| self.selection.status[run][step.index] == Status::Hidden;
        let (repeated, skipped): (Vec<_>, Vec<_>) = steps
            .iter()
            .filter(|step| is_hidden(step) && !step.is_idle())
            .partition(|step| step.in_loop);
        let mut sentences = Vec::from_iter(
            (!skipped.is_empty()).then(|| format!("Not shown: {}.", self.tally(&skipped))),
        );
        let is_folded = cycle.iter().all(is_hidden);
        if !repeated.is_empty() {
            let lead = if is_folded { "Then forever" } else { "The loop also has" };
            let rest = if cycle.iter().all(|step| step.before == step.written) {
                "; no state changes"
            } else {
                ""
            };
            sentences.push(format!("{lead}: {}{rest}.", self.tally(&repeated)));
        } else if is_folded && !cycle.is_empty() {
            sentences.push("Then nothing more happens.".to_string());
        }
        sentences.extend(
            self.clauses
                .is_spent()
                .then(|| "The state is too large for a complete explanation.".to_string()),
        );
        sentences
    }

    /// Returns what the claim reads at each node. If that is much, the facts that all nodes share
    /// are left out.
    fn final_state(&self) -> (String, Vec<(String, Vec<String>)>) {
        let Writer { clauses, claim, runs, .. } = *self;
        let mut states: Vec<(Vec<String>, String)> = Vec::new();
        let mut crashed = Vec::new();
        for (number, run) in runs.iter().enumerate() {
            for &node in clauses.program.nodes.iter().filter(|&node| {
                runs.len() == 1 || claim.nodes.first().is_none_or(|own| own == node)
            }) {
                let suffix = if runs.len() == 2 { [" in A", " in B"][number] } else { "" };
                let name = format!("{}{suffix}", clauses.program.show_value(node));
                let patterns: Vec<Pattern> = claim
                    .watched
                    .iter()
                    .map(|&relation| clauses.any(relation, Some(node)))
                    .collect();
                let facts: Vec<String> = patterns
                    .iter()
                    .flat_map(|any| matching(&run.last, any))
                    .map(|fact| clauses.fact(fact))
                    .collect();
                if run.has_crashed(node) {
                    crashed.push(([vec!["crashed".to_string()], facts].concat(), name));
                } else if !facts.is_empty() || claim.nodes.contains(&node) && !patterns.is_empty() {
                    states.push((facts, name));
                }
            }
        }
        let is_long = states.iter().any(|state| state.0 != states[0].0)
            && states.iter().map(|(facts, _)| facts.len()).sum::<usize>() > 2 * states.len();
        let sets =
            states.iter().filter(|_| is_long).map(|(facts, _)| BTreeSet::from_iter(facts.clone()));
        let common = sets.reduce(|one, other| &one & &other).unwrap_or_default();
        let names: Vec<&str> =
            claim.watched.iter().map(|&relation| clauses.name(relation)).collect();
        let nothing = if common.is_empty() {
            format!("no {}", names.join(", no "))
        } else {
            "no other facts".to_string()
        };
        for (facts, _) in &mut states {
            facts.retain(|fact| !common.contains(fact));
            facts.extend(facts.is_empty().then(|| nothing.clone()));
        }
        let lines = grouped([states, crashed].concat())
            .into_iter()
            .map(|(facts, nodes)| (nodes.join(", "), facts));
        let mut changes = runs[0].steps.last().into_iter().flat_map(|step| {
            step.before
                .symmetric_difference(&step.after)
                .map(|fact| (fact, step.after.contains(fact)))
        });
        let heading = if runs.iter().any(Run::loop_changes_state) {
            "A state in the loop"
        } else if runs[0].recorded.property.is_some()
            && changes.any(|(fact, holds)| {
                claim.watched.contains(&fact.relation) && runs[0].last.contains(fact) != holds
            })
        {
            "State during the last step"
        } else {
            "Final state"
        };
        (
            format!("{heading}{}", if common.is_empty() { "" } else { ", where it differs" }),
            lines.collect(),
        )
    }

    fn topics(&self) -> Vec<Topic> {
        let mut topics = Vec::from_iter(self.explanation.topics.iter().cloned().enumerate());
        // If a run is stuck, the missing facts say more than those that make a node wait for them.
        topics.sort_by_key(|(number, _)| {
            !self.claim.wanted.iter().any(|(wanted, _)| wanted == number)
        });

        let mut rules = BTreeSet::from_iter(self.claim.rule);
        let mut told = BTreeSet::new();
        for (number, topic) in &mut topics {
            for citation in
                self.explanation.citations.iter().filter(|citation| citation.topic == *number)
            {
                let label = citation
                    .step
                    .map_or("-", |step| &self.selection.labels[topic.run][&step])
                    .to_string();
                if !told.insert((label.clone(), &citation.text)) {
                    continue;
                }
                let text = match citation.step.map(|step| self.runs[topic.run].steps[step].node) {
                    Some(node) => {
                        format!("{} {}", self.clauses.program.show_value(node), citation.text)
                    }
                    None => citation.text.clone(),
                };
                let mut reason = Reason {
                    step: citation.step,
                    label,
                    text,
                    quoted: Vec::new(),
                    mentioned: Vec::new(),
                };
                for span in distinct(citation.clauses.iter().map(|clause| clause.span)) {
                    // Beside a rule that is quoted above, one that only passes a fact on is not
                    // worth a line.
                    let says_more = citation
                        .clauses
                        .iter()
                        .any(|clause| clause.span == span && clause.body.len() > 1);
                    let is_wanted =
                        reason.quoted.is_empty() && (reason.mentioned.is_empty() || says_more);
                    // The decision to fire may lie with a helper.
                    let decides = self.claim.is_liveness
                        && matches!(citation.clauses[..], [_, helper, ..] if helper.span == span && helper.has_test() && !self.clauses.is_offer(helper));
                    let is_quoted =
                        (is_wanted || decides || self.explanation.in_depth) && rules.insert(span);
                    if is_quoted { &mut reason.quoted } else { &mut reason.mentioned }
                        .push(self.clauses.quote(span));
                }
                reason.mentioned.sort_by_key(|rule| rule.span);
                topic.reasons.push(reason);
            }
        }
        topics
            .into_iter()
            .map(|(_, topic)| topic)
            .filter(|topic| !topic.reasons.is_empty())
            .collect()
    }
}
