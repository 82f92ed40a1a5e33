//! Decides which steps get a row. In a short run, all do unless they are idle. A long run keeps the
//! cited steps, the faults, the steps that touch what the claim reads, and the causes of all these.

use super::claim::Claim;
use super::clauses::{Action, Clauses, Relations};
use super::reasons::Explanation;
use super::steps::{Run, Step};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A run is short if at most this many of its steps are not idle.
const MAX_SHORT_RUN: usize = 40;

/// How a step appears in a trace. A step that two runs share gets the greater of its two.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    Hidden,
    Shown,
    Cited,
}

pub struct Selection {
    /// By run and step.
    pub status: Vec<Vec<Status>>,
    pub labels: Vec<BTreeMap<usize, String>>,
    /// The steps that two runs share, by their index in the first and in the second.
    pub shared: BTreeMap<usize, usize>,
    /// The step of each run at which the two part.
    pub race: Option<[usize; 2]>,
}

impl Selection {
    pub fn new(explanation: &mut Explanation<'_>, claim: &Claim, all_steps: bool) -> Selection {
        let runs = explanation.runs;
        let mut status: Vec<Vec<Status>> =
            (0..runs.len()).map(|run| relevant(explanation, run, claim, all_steps)).collect();
        let (shared, race) = match runs {
            // These runs part because of a fault, and not in a race.
            [one, other] if claim.faultless.is_some() => (compare([one, other], false).0, None),
            [one, other] => {
                let busy = compare([one, other], false);
                // The runs may differ only in whether a node takes an idle step before a message
                // arrives.
                if busy.1.is_some() { busy } else { compare([one, other], true) }
            }
            _ => Default::default(),
        };
        for (run, status) in status.iter_mut().enumerate() {
            if let Some(race) = race {
                // Each run also shows when it takes what the other one takes first.
                let rival = &runs[1 - run].steps[race[1 - run]].triggers;
                let moved = runs[run].steps[race[run]..].iter().find(|step| {
                    !step.in_loop && step.triggers.iter().any(|one| rival.contains(one))
                });
                for step in moved.map(|step| step.index).into_iter().chain([race[run]]) {
                    status[step] = status[step].max(Status::Shown);
                }
            }
            add_causes(&runs[run], status);
        }
        let mut labels = vec![BTreeMap::new(); runs.len()];
        // With idle steps among the rows, each run is shown on its own.
        let shared = if all_steps { BTreeMap::new() } else { shared };
        for (&one, &other) in &shared {
            status[0][one] = status[0][one].max(status[1][other]);
            status[1][other] = status[0][one];
            if status[0][one] >= Status::Shown {
                let label = (labels[0].len() + 1).to_string();
                labels[0].insert(one, label.clone());
                labels[1].insert(other, label);
            }
        }
        for (run, labels) in labels.iter_mut().enumerate() {
            let suffix = if runs.len() == 2 { ["a", "b"][run] } else { "" };
            for step in (0..status[run].len()).filter(|&step| status[run][step] >= Status::Shown) {
                let number = labels.len() + 1;
                labels.entry(step).or_insert_with(|| format!("{number}{suffix}"));
            }
        }
        Selection { status, labels, shared, race }
    }
}

/// Returns the steps that matter in themselves, and notes why those without an effect have none.
fn relevant(
    explanation: &mut Explanation<'_>,
    number: usize,
    claim: &Claim,
    all_steps: bool,
) -> Vec<Status> {
    let Explanation { clauses, runs, .. } = *explanation;
    let run = &runs[number];
    let citations = explanation
        .citations
        .iter()
        .filter(|citation| explanation.topics[citation.topic].run == number);
    let cited: BTreeSet<usize> = citations.filter_map(|citation| citation.step).collect();
    let mut handlers: Vec<_> = clauses
        .all
        .iter()
        .filter(|clause| clause.action != Action::Derive || clauses.stored.contains(&clause.target))
        .collect();
    handlers.retain(|clause| {
        !clauses.is_tick(clause.target) && !clauses.program.is_history(clause.target)
    });
    handlers.sort_by_key(|clause| !claim.watched.contains(&clause.target));

    let is_short = run.steps.iter().filter(|step| !step.is_idle()).count() <= MAX_SHORT_RUN;
    // Without reasons, nothing says which steps matter.
    let can_fold = !is_short && !cited.is_empty();
    let read = read_by_claim(clauses, claim, run);
    let triggers: Relations = read.iter().flat_map(|&relation| clauses.reads(relation)).collect();
    let triggers = clauses.with_sources(triggers);

    let mut status = Vec::new();
    for step in &run.steps {
        let effects = handlers.iter().map(|&clause| (clause, clauses.any(clause.target, None)));
        if !step.triggers.is_empty()
            && !step.has_effect()
            && !clauses.is_spent()
            && let Some(refusal) = clauses.refusal(run.scope(step.index), effects)
        {
            explanation.refusals.entry((number, step.index)).or_insert(refusal);
        }

        let touches_claim = step.changes().any(|fact| read.contains(&fact.relation))
            || step.triggers.iter().any(|fact| triggers.contains(&fact.relation));
        let is_last = !step.in_loop && step.index + 1 == run.steps.len();
        let starts_timer = claim.is_liveness && step.sets_timer();
        let matters = if can_fold {
            touches_claim || step.has_fault()
        } else {
            !step.is_idle() || starts_timer
        };
        status.push(if cited.contains(&step.index) {
            Status::Cited
        } else if matters || is_last || all_steps || run.recorded.shows_idle_steps {
            Status::Shown
        } else {
            Status::Hidden
        });
    }
    status
}

/// Returns the relations that any rule of the property reads, or those behind the contested fact.
fn read_by_claim(clauses: &Clauses<'_>, claim: &Claim, run: &Run<'_>) -> Relations {
    let property = run.recorded.property.map(|(property, _)| property.relation);
    clauses.with_sources(claim.watched.iter().copied().chain(property).collect())
}

/// Adds the senders of the messages that shown steps receive, and all earlier writes of their
/// nodes.
fn add_causes(run: &Run<'_>, status: &mut [Status]) {
    let mut nodes = BTreeSet::new();
    let mut senders = BTreeSet::new();
    for step in run.steps.iter().rev() {
        let writes = step.before != step.written;
        if senders.contains(&step.index) || writes && nodes.contains(&step.node) {
            status[step.index] = status[step.index].max(Status::Shown);
        }
        if status[step.index] == Status::Hidden {
            continue;
        }

        nodes.insert(step.node);
        for (message, sender) in &step.received {
            let sender = &run.steps[*sender];
            let is_periodic = sender.timers.contains(message)
                && (!sender.sets_timer() || sender.triggers.is_empty());
            if !is_periodic {
                senders.insert(sender.index);
            }
        }
    }
}

/// Pairs the steps that both runs take, whatever their order across nodes. Also returns the steps
/// at which they part: those of a node that differ although as many of their causes as possible are
/// shared.
fn compare(runs: [&Run<'_>; 2], with_idle: bool) -> (BTreeMap<usize, usize>, Option<[usize; 2]>) {
    let mut waiting = BTreeMap::<_, VecDeque<&Step<'_>>>::new();
    for step in runs[1].steps.iter().filter(|step| with_idle || !step.is_idle()) {
        waiting.entry(step.node).or_default().push_back(step);
    }
    let mut shared = BTreeMap::new();
    let mut partings = Vec::new();
    for one in runs[0].steps.iter().filter(|step| with_idle || !step.is_idle()) {
        let Some(other) = waiting.get_mut(&one.node).and_then(VecDeque::pop_front) else {
            continue;
        };
        let is_alike = (&one.triggers, &one.record.faults, &one.written, &one.sent)
            == (&other.triggers, &other.record.faults, &other.written, &other.sent);
        let mut senders =
            one.received.iter().zip(&other.received).map(|(one, other)| (one.1, other.1));
        let has_shared_causes = senders.all(|(own, its)| {
            runs[0].steps[own].node == one.node || shared.get(&own) == Some(&its)
        });
        if is_alike && has_shared_causes && !one.in_loop && !other.in_loop {
            shared.insert(one.index, other.index);
        } else {
            waiting.remove(&one.node);
            partings.extend((one.triggers != other.triggers).then_some([one, other]));
        }
    }
    let is_shared =
        |run: usize, index: usize| shared.iter().any(|(&one, &other)| [one, other][run] == index);
    let unshared_causes = |pair: &[&Step<'_>; 2]| {
        let causes =
            (0..2).flat_map(|run| pair[run].received.iter().map(move |&(_, sender)| (run, sender)));
        causes
            .filter(|&(run, sender)| {
                runs[run].steps[sender].node != pair[0].node && !is_shared(run, sender)
            })
            .count()
    };
    let race =
        partings.into_iter().min_by_key(unshared_causes).map(|pair| pair.map(|step| step.index));
    (shared, race)
}
