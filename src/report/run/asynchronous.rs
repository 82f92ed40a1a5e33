//! Asynchronous runs as data for pictures. A step is a local step of one node.
//!
//! Pictures leave out facts that explain nothing: facts that are always true, the built-in relation `node`, and the end
//! of facts that were true for one step only because they were delivered, or given for that step.
//!
//! A write appears in the step that makes it, as in a snapshot. Only runs about an outcome show it in the node's next step,
//! because outcomes are defined by the facts that hold within steps.

use crate::reasons::brief;
use crate::run::{Changes, Dot, Item, Kind, MAX_STEPS, Message, Run, Step, index, max_facts, names};
use dedalus::program::{Fact, Kind as FactKind, LocatedFact, NodeId, Program, RelationId, RuleKind, When};
use dedalus::schedule::{Delivered, show_input};
use dedalus::source::SourceMap;
use semantics::StepRecord;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use witness::why::firsthand::Firsthand;

/// A replayed run.
#[derive(Debug, Clone)]
pub struct Recorded<'a> {
    /// What the run shows. Empty if the text around the picture says it.
    pub title: String,
    /// The steps, from the start of the run.
    pub records: &'a [StepRecord],
    /// The number of steps before the loop. It is the number of all steps if there is no loop.
    pub stem: usize,
    /// The fact whose truth is marked at each step of its node.
    pub fact: Option<&'a LocatedFact>,
    /// The index of the step at which the run first differs from the run that it is compared with.
    pub differs_at: Option<usize>,
    /// The facts of a `never` relation that are true after the last step.
    pub violated: &'a [String],
}

impl Recorded<'_> {
    /// Returns the run for a picture.
    pub fn picture(&self, program: &Program) -> Run {
        self.run(program, None)
    }

    /// Returns the run for a page, with all facts of each step and the reason for each fact. Facts that the same step
    /// of `other` does not have are marked. At most [`MAX_STEPS`] steps are shown.
    pub fn in_full(&self, program: &Program, sources: &SourceMap, other: Option<&Recorded<'_>>) -> Run {
        let left_out = self.records.len().saturating_sub(MAX_STEPS);
        if left_out == 0 {
            return self.run(program, Some((sources, other)));
        }
        // Without the end of the run, there is no loop to show.
        let start = Recorded { records: &self.records[..MAX_STEPS], stem: MAX_STEPS, violated: &[], ..self.clone() };
        Run { left_out, ..start.run(program, Some((sources, other))) }
    }

    fn run(&self, program: &Program, full: Option<(&SourceMap, Option<&Recorded<'_>>)>) -> Run {
        let Recorded { title, records, stem, fact, differs_at, .. } = self;
        Run {
            title: title.clone(),
            nodes: names(program),
            steps: self.steps(program, full),
            messages: messages(program, records),
            loop_start: (*stem < records.len()).then_some(*stem),
            differs_at: differs_at.filter(|&at| at < records.len()),
            fact: fact.map(|fact| program.show_fact(fact.node, &fact.fact)),
            left_out: 0,
            in_rounds: false,
        }
    }

    fn steps(&self, program: &Program, full: Option<(&SourceMap, Option<&Recorded<'_>>)>) -> Vec<Step> {
        let always = always(program);
        let writes = program.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive && self.fact.is_none());
        let written: BTreeSet<RelationId> = writes.map(|rule| rule.head.relation).collect();
        let max = full.map_or(usize::MAX, |_| max_facts(self.records.len()));
        let mut reasons = full.map(|(sources, _)| (sources, Firsthand::new(program, self.records)));
        let mut latest: Vec<[Option<&StepRecord>; 2]> = vec![[None; 2]; program.nodes.len()];
        let mut steps = Vec::with_capacity(self.records.len());
        for (at, record) in self.records.iter().enumerate() {
            let node = index(record.node);
            let earlier = latest[node];
            latest[node] = [Some(record), earlier[0]];
            let same = full.and_then(|(_, other)| local_step(other?, record.node, record.step));
            let mut view = View {
                program,
                records: self.records,
                at,
                earlier,
                same,
                always: &always[node],
                written: &written,
                reasons: reasons.as_mut(),
            };
            let plain = |texts: &mut dyn Iterator<Item = String>| -> Vec<Item> {
                texts.map(|text| Item { text, pictured: true, ..Item::default() }).collect()
            };
            let (holds, [sent, set]) = (view.holds(), view.sent());
            let recorded = plain(&mut record.recorded.iter().map(|fact| program.show_global_fact(fact)));
            let is_shown = |text: &String| holds.iter().chain(&recorded).any(|item| item.text == *text);
            let violated = plain(
                &mut self.violated.iter().filter(|text| at + 1 == self.records.len() && !is_shown(text)).cloned(),
            );
            let changes = [
                (Kind::Delivered, view.delivered()),
                (Kind::Input, plain(&mut record.input.iter().map(|offer| show_input(program, record.node, offer)))),
                (Kind::Holds, holds),
                (Kind::Gone, view.gone()),
                (Kind::Sent, sent),
                (Kind::Set, set),
                (Kind::Faults, plain(&mut record.faults.iter().map(|fault| fault.show(program)))),
                (
                    Kind::Cancelled,
                    plain(&mut record.cancelled.iter().map(|timer| program.show_fact(record.node, timer))),
                ),
                (Kind::Recorded, recorded),
                (Kind::Violated, violated),
            ];
            let changes = changes.into_iter().map(|(kind, items)| Changes::new(kind, items, max));
            let dot = match self.fact.filter(|fact| fact.node == record.node) {
                _ if record.crashes() => Dot::Crash,
                Some(fact) if record.derived.contains(&fact.fact) => Dot::True,
                Some(_) => Dot::False,
                None => Dot::Step,
            };
            steps.push(Step {
                name: format!("{}:{}", program.show_node(record.node), record.step),
                dots: vec![(node, dot)],
                changes: changes.filter(|changes| !changes.items.is_empty()).collect(),
            });
        }
        steps
    }
}

/// One step of a run, with what is needed to list its facts.
struct View<'v, 'p> {
    program: &'p Program,
    records: &'p [StepRecord],
    at: usize,
    /// The previous step of its node, and the one before that.
    earlier: [Option<&'p StepRecord>; 2],
    /// The same local step in the run that it is compared with.
    same: Option<&'v StepRecord>,
    always: &'v BTreeSet<&'p Fact>,
    /// The relations whose changes appear in the step that writes them.
    written: &'v BTreeSet<RelationId>,
    /// Explains the facts, if all of them are listed.
    reasons: Option<&'v mut (&'p SourceMap, Firsthand<'p>)>,
}

impl View<'_, '_> {
    fn item(&self, fact: &Fact) -> Item {
        Item { text: self.program.show_fact(self.records[self.at].node, fact), ..Item::default() }
    }

    fn explains(&self, fact: &Fact) -> bool {
        let program = self.program;
        !self.always.contains(fact)
            && !program.relation(fact.relation).builtin
            && !program.is_hidden(fact.relation)
            && program.input_rule(fact.relation).is_none()
    }

    /// Whether a fact is in a step because it arrives there, as a message or as an input.
    fn arrives(&self, record: &StepRecord, fact: &Fact) -> bool {
        delivers(record, fact) || record.input.as_ref().is_some_and(|offer| self.program.input_of(offer) == *fact)
    }

    /// Whether the picture has a fact as true at the end of a step.
    fn remains(&self, record: Option<&StepRecord>, fact: &Fact) -> bool {
        let is_written = self.written.contains(&fact.relation);
        record.is_some_and(|record| if is_written { &record.carried } else { &record.derived }.contains(fact))
    }

    fn delivered(&self) -> Vec<Item> {
        let item = |Delivered { fact, copies, .. }: &Delivered| Item {
            text: counted(&self.item(fact).text, *copies),
            pictured: true,
            only_here: self.same.is_some_and(|same| !delivers(same, fact)),
            ..Item::default()
        };
        self.records[self.at].delivered.iter().map(item).collect()
    }

    fn holds(&mut self) -> Vec<Item> {
        let (program, records, at) = (self.program, self.records, self.at);
        let mut holds = Vec::new();
        for fact in &records[at].derived {
            let is_new = !self.remains(self.earlier[0], fact);
            let pictured = is_new
                && self.remains(Some(&records[at]), fact)
                && !self.arrives(&records[at], fact)
                && !program.helpers.contains(&fact.relation);
            if !self.explains(fact) || !pictured && self.reasons.is_none() {
                continue;
            }
            let why = self.reasons.as_mut().map(|(sources, reasons)| {
                let (how, parts) = reasons.held(&LocatedFact { node: records[at].node, fact: fact.clone() }, at);
                brief(program, sources, records, how, &parts)
            });
            let only_here = self.same.is_some_and(|same| !same.derived.contains(fact));
            holds.push(Item { pictured, is_new, only_here, why: why.unwrap_or_default(), ..self.item(fact) });
        }
        for fact in records[at].carried.difference(&records[at].derived) {
            if self.written.contains(&fact.relation) && !program.helpers.contains(&fact.relation) {
                let why = self.reasons.as_ref().map(|_| "written in this step".to_string()).unwrap_or_default();
                holds.push(Item { pictured: true, is_new: true, why, ..self.item(fact) });
            }
        }
        holds
    }

    fn gone(&self) -> Vec<Item> {
        let program = self.program;
        let record = &self.records[self.at];
        let [before, earlier] = self.earlier;
        let is_written = |fact: &&Fact| self.written.contains(&fact.relation);
        // A value that grows is not lost.
        let grows = |fact: &Fact| {
            let now = if is_written(&fact) { &record.carried } else { &record.derived };
            program.relation(fact.relation).lattice.is_some() && now.iter().any(|other| program.is_below(fact, other))
        };
        let deduced = before.iter().flat_map(|before| &before.derived).filter(|fact| !is_written(fact));
        let candidates = deduced.chain(record.derived.iter().filter(is_written));
        let gone = candidates.filter(|fact| self.explains(fact) && !self.remains(Some(record), fact) && !grows(fact));
        let items = gone.map(|fact| {
            let had_arrived = !is_written(&fact)
                && before.is_some_and(|before| self.arrives(before, fact))
                && !is_true(earlier, fact);
            let is_event = program.relation(fact.relation).kind == FactKind::Event;
            Item { pictured: !is_event && !had_arrived && !program.helpers.contains(&fact.relation), ..self.item(fact) }
        });
        items.filter(|item| item.pictured || self.reasons.is_some()).collect()
    }

    /// Returns the messages that the step sends, and the timers that it sets.
    fn sent(&mut self) -> [Vec<Item>; 2] {
        let (program, records, at) = (self.program, self.records, self.at);
        let mut lists = [Vec::new(), Vec::new()];
        for message in &records[at].sent {
            let why = self.reasons.as_mut().and_then(|(sources, reasons)| {
                let (span, parts) = reasons.sent(message, at)?;
                Some(brief(program, sources, records, witness::why::How::Rule(span), &parts))
            });
            lists[usize::from(program.is_timer(message.fact.relation))].push(Item {
                text: program.show_fact(message.node, &message.fact),
                pictured: true,
                only_here: self.same.is_some_and(|same| !same.sent.contains(message)),
                why: why.unwrap_or_default(),
                ..Item::default()
            });
        }
        lists
    }
}

fn is_true(record: Option<&StepRecord>, fact: &Fact) -> bool {
    record.is_some_and(|record| record.derived.contains(fact))
}

fn delivers(record: &StepRecord, fact: &Fact) -> bool {
    record.delivered.iter().any(|delivered| delivered.fact == *fact)
}

/// Returns a fact with its number of copies, if that is not one.
fn counted(fact: &str, copies: u64) -> String {
    if copies == 1 { fact.to_string() } else { format!("{fact} ×{copies}") }
}

/// Returns the facts of each node that are true at every step.
fn always(program: &Program) -> Vec<BTreeSet<&Fact>> {
    let mut always = vec![BTreeSet::new(); program.nodes.len()];
    for initial in program.facts.iter().filter(|initial| initial.when == When::Always) {
        always[index(initial.node)].insert(&initial.fact);
    }
    always
}

/// Returns the messages of a run, in the order in which they are sent. Timers count, unless they are cancelled.
///
/// Copies of a message are alike. The oldest copy is taken to be delivered first, as in the fairness argument of
/// [`semantics::replay`].
fn messages(program: &Program, records: &[StepRecord]) -> Vec<Message> {
    let mut messages: Vec<Message> = Vec::new();
    let mut cancelled = BTreeSet::new();
    let mut in_flight: BTreeMap<LocatedFact, VecDeque<usize>> = BTreeMap::new();
    for (at, record) in records.iter().enumerate() {
        for Delivered { fact, from, copies } in &record.delivered {
            let Some(waiting) = in_flight.get_mut(&LocatedFact { node: record.node, fact: fact.clone() }) else {
                continue;
            };
            for _ in 0..*copies {
                let is_it = |&message: &usize| from.is_none_or(|from| index(from) == messages[message].from);
                let Some(oldest) = waiting.iter().position(is_it).and_then(|at| waiting.remove(at)) else { break };
                messages[oldest].delivered = Some(at);
            }
        }
        for timer in &record.cancelled {
            cancelled.extend(
                in_flight.remove(&LocatedFact { node: record.node, fact: timer.clone() }).into_iter().flatten(),
            );
        }
        for message in &record.sent {
            let copies = record.copies(message);
            for _ in 0..copies.max(1) {
                if copies > 0 {
                    in_flight.entry(message.clone()).or_default().push_back(messages.len());
                }
                messages.push(Message {
                    sent: at,
                    from: index(record.node),
                    to: index(message.node),
                    delivered: None,
                    fact: program.show_fact(message.node, &message.fact),
                    is_lost: copies == 0,
                });
            }
        }
    }
    (0..).zip(messages).filter(|(number, _)| !cancelled.contains(number)).map(|(_, message)| message).collect()
}

/// Returns the local step with this number of a node. Steps after the end of the run are steps of its loop.
fn local_step<'r>(run: &Recorded<'r>, node: NodeId, number: u64) -> Option<&'r StepRecord> {
    let of_node = |records: &'r [StepRecord]| records.iter().filter(move |record| record.node == node);
    let number = usize::try_from(number).ok()?.checked_sub(1)?;
    let all: Vec<&StepRecord> = of_node(run.records).collect();
    let repeated = of_node(&run.records[run.stem..]).count();
    match all.get(number) {
        Some(record) => Some(record),
        None if repeated > 0 => Some(all[all.len() - repeated + (number - all.len()) % repeated]),
        None => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{Recorded, local_step};
    use dedalus::program::NodeId;
    use semantics::StepRecord;

    fn record(node: u32, step: u64) -> StepRecord {
        StepRecord { node: NodeId(node), step, ..StepRecord::default() }
    }

    #[test]
    fn local_steps_continue_in_the_loop() {
        let records = [record(0, 1), record(1, 1), record(0, 2), record(1, 2), record(0, 3)];
        let run = |stem| Recorded {
            title: String::new(),
            records: &records,
            stem,
            fact: None,
            differs_at: None,
            violated: &[],
        };
        let step = |stem, node, number| local_step(&run(stem), NodeId(node), number).map(|record| record.step);
        assert_eq!([1, 2, 3, 4, 5, 6].map(|number| step(2, 0, number)), [1, 2, 3, 2, 3, 2].map(Some));
        assert_eq!([2, 3, 9].map(|number| step(2, 1, number)), [2, 2, 2].map(Some));
        assert_eq!(step(5, 0, 4), None, "a run without a loop ends");
    }
}
