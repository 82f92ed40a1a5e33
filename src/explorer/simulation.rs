//! Random runs, with faults. They find violations and outcomes that are too far away for a search.
//!
//! A run often starts like an earlier one ([`starts`]). It takes random steps ([`draw`]) on
//! remembered local steps ([`run`]). For `finally` and for outcomes, it then ends in a fair loop
//! ([`rounds`]). A run that shows something is shortened ([`shorten`]). The runs count all copies
//! exactly and use no reduction, so they are real. If they find nothing, this proves nothing.
//!
//! Work is counted and not timed, so the same program always gets the same runs. A unit of work
//! takes about as long as a transition of a fast search.

mod draw;
mod rounds;
mod run;
mod shorten;
mod starts;

use crate::eval::store::FactId;
use crate::system::local::StepKey;
use dedalus::program::{Feature, LocatedFact, NodeId, Order, Program};
use dedalus::schedule::Schedule;
use draw::{Bias, Focus, Random, Walk};
use run::{Event, Run};
use rustc_hash::FxHashMap;
use search::sorting::SharedSort;
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use starts::Starts;
use std::collections::BTreeSet;

/// Returns whether the runs are real for programs with a feature. `reachable` must be asked as
/// `never`.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

/// The maximum number of messages that arrive first or last in a run of their own.
const MAX_FOCUSED: usize = 1 << 7;

/// The maximum number of steps for each node in the first run, if it needs no fair end.
const FIRST_STEPS: u32 = 1 << 5;

/// The maximum number of outcomes.
const MAX_OUTCOMES: usize = 1 << 10;

/// The maximum number of facts in a step. Larger steps take the most work and show the least.
const MAX_FACTS: usize = 1 << 16;

/// The tables are emptied after this much work on evaluating rules, which limits their memory.
const MAX_EVALUATION: usize = 1 << 26;

/// How some fair runs end.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// The output facts of running nodes that become permanently true.
    pub model: BTreeSet<LocatedFact>,
    /// The nodes that crash.
    pub crashed: BTreeSet<NodeId>,
    /// The inputs from `may` rules, as [`Schedule::inputs`] returns them.
    pub inputs: Vec<LocatedFact>,
    /// Whether all these runs have faults.
    pub has_faults: bool,
    /// The shortest run so far, the number of its events before the loop, and how its rounds
    /// deliver.
    log: Vec<Event>,
    stem: usize,
    apart: bool,
}

impl Outcome {
    /// Returns a key that is least for the outcome whose run is easiest to read.
    pub fn complexity(&self) -> impl Ord + use<> {
        (self.has_faults, self.crashed.len(), self.log.len())
    }
}

/// An [`Outcome`] in numbers: the set of output facts of each running node, and the inputs with
/// their nodes.
type Ending = (Vec<Option<u32>>, Vec<(NodeId, FactId)>);

/// Takes random runs of a program, and collects what they show.
#[derive(Debug)]
pub struct Sampler<'p> {
    run: Run<'p>,
    random: Random,
    /// For each property, whether a run that violates it is wanted.
    pub seeks: Vec<bool>,
    /// Whether outcomes are wanted.
    pub compares: bool,
    /// The latest runtime error or limit of values that has ended a run.
    pub error: Option<Stop>,
    starts: Starts,
    outcomes: Vec<Outcome>,
    endings: FxHashMap<Ending, usize>,
    /// The messages that still get a run of their own. `None` before the first run.
    focuses: Option<Vec<Focus>>,
    /// The number of runs, and the number of random steps of the latest one.
    runs: usize,
    length: u32,
    /// The work on earlier tables, and on runs with fair ends.
    earlier_work: usize,
    fair_work: usize,
}

impl<'p> Sampler<'p> {
    /// Creates a sampler that wants nothing yet. The limits on states and transitions apply to the
    /// steps of all runs.
    pub fn new(program: &'p Program, budget: &Budget) -> Self {
        Sampler {
            run: Run::new(
                program,
                &Budget { max_facts: budget.max_facts.min(MAX_FACTS), ..budget.clone() },
            ),
            random: Random(0),
            seeks: vec![false; program.properties.len()],
            compares: false,
            error: None,
            starts: Starts::default(),
            outcomes: Vec::new(),
            endings: FxHashMap::default(),
            focuses: None,
            runs: 0,
            length: 0,
            earlier_work: 0,
            fair_work: 0,
        }
    }

    /// The work so far.
    pub fn work(&self) -> usize {
        self.earlier_work + self.run.all_work()
    }

    /// The number of steps of all runs.
    pub fn steps(&self) -> usize {
        self.run.steps
    }

    /// The number of distinct local steps in which a `never` property was violated.
    pub fn violating_steps(&self) -> usize {
        self.run.violations.len()
    }

    /// For each `never` property that some run has violated, the number of distinct local steps in
    /// which it did.
    pub fn hits(&self) -> &[Option<usize>] {
        &self.run.hits
    }

    /// The outcomes of the runs so far.
    pub fn outcomes(&self) -> &[Outcome] {
        &self.outcomes
    }

    /// Whether the limits allow another run. Other runs would reach a step with too many facts,
    /// too.
    pub fn can_go_on(&self) -> bool {
        self.steps_left() > 0
            && self.error != Some(Stop::Bound(Bound::Facts))
            && self.run.budget.check().is_ok()
    }

    fn steps_left(&self) -> usize {
        self.run
            .budget
            .max_states
            .min(self.run.budget.max_transitions)
            .saturating_sub(self.run.steps)
    }

    /// Takes runs until [`Self::work`] is at least `work`, or until a run violates wanted
    /// properties. Returns the index of each of them with a short run. They are then no longer
    /// wanted.
    pub fn sample(&mut self, work: usize) -> Vec<(usize, Schedule)> {
        let mut found = Vec::new();
        while found.is_empty() && self.work() < work && self.can_go_on() {
            found = self.take_run();
        }
        found
    }

    /// Takes one run. Returns what [`Self::sample`] returns.
    pub fn take_run(&mut self) -> Vec<(usize, Schedule)> {
        let program = self.run.system.program;
        if self.run.all_work() - self.run.work > MAX_EVALUATION {
            let run = Run::new(program, &self.run.budget);
            self.earlier_work = self.work();
            self.focuses = Some(Vec::new());
            self.starts = Starts::default();
            self.outcomes.clear();
            self.endings.clear();
            let steps = std::mem::replace(&mut self.run, run).steps;
            self.run.steps = steps;
        }
        let sought = |is_eventual| {
            program
                .properties
                .iter()
                .zip(&self.seeks)
                .any(|(one, &seeks)| seeks && one.kind.is_eventual() == is_eventual)
        };
        let before = self.work();
        let is_first = self.focuses.is_none();
        let is_fair =
            (self.compares || sought(true)) && !(sought(false) && self.fair_work > before / 2);
        let bias = self.bias(is_fair);
        let apart = self.random.one_in(2) && !is_first && program.order == Order::Any;
        let walked = self.walk(bias);
        if is_first && !is_fair {
            self.run.max_clock = self.run.max_clock.min(FIRST_STEPS * self.run.nodes());
        }
        let closed =
            walked.and_then(|()| (is_fair || is_first).then(|| self.run.close(apart)).transpose());
        if is_first {
            self.focuses = Some(focuses(&self.run.log));
        }
        let closed = closed.and_then(|closed| match closed {
            Some(closed) if self.compares => {
                self.note_outcome(closed.stem, apart).map(|()| Some(closed))
            }
            _ => Ok(closed),
        });
        let closed = closed.unwrap_or_else(|stop| {
            if !matches!(stop, Stop::Bound(Bound::Transitions | Bound::Timely)) {
                self.error = Some(stop);
            }
            None
        });
        self.fair_work += if is_fair { self.work() - before } else { 0 };
        self.violations(closed, apart)
    }

    /// Starts a run, perhaps like an earlier one, and takes its random steps.
    fn walk(&mut self, mut bias: Bias) -> Result<(), Stop> {
        let left = self.steps_left();
        let resumes = bias.focus.is_none() && !self.random.one_in(6);
        let start = if resumes { self.starts.pick(&mut self.random) } else { &[] };
        self.run.replay(start, None)?;
        self.run.max_clock = left.min(run::MAX_STEPS as usize) as u32;
        bias.follow(start, self.run.clock);
        let walked = Walk::take(&mut self.run, &mut self.random, bias);
        self.runs += 1;
        self.length = self.run.clock;
        self.starts.add(&self.run.log, &self.run.news, &mut self.random);
        walked
    }

    /// Draws the bias of the next run. The first run has only rounds, and some after it have a
    /// focus.
    fn bias(&mut self, is_fair: bool) -> Bias {
        let random = &mut self.random;
        let nodes = self.run.nodes();
        let Some(focuses) = &mut self.focuses else { return Bias::default() };
        let focus =
            if self.runs % if self.compares { 2 } else { 8 } == 1 { focuses.pop() } else { None };
        let mut bias = if focus.is_some() { Bias::default() } else { Bias::draw(random) };
        bias.length = nodes
            << if is_fair && focus.is_none() {
                random.below(8) as u32
            } else {
                random.pick(&[3, 4, 5, 5, 6, 7])
            };
        bias.defers_no_ops &= !is_fair || random.one_in(2);
        let faults = &self.run.system.program.faults;
        // Outcomes are compared with those of runs without faults.
        if faults.allow_any() && focus.is_none() && !random.one_in(4) {
            bias.faults = faults.clone();
            bias.fault_odds = 2 + random.below(self.length.into()) as u32;
        }
        bias.focus = focus;
        bias
    }

    /// Returns short runs for the wanted properties that the latest run violates.
    fn violations(&mut self, closed: Option<rounds::Loop>, apart: bool) -> Vec<(usize, Schedule)> {
        let in_loop = |index: usize| {
            closed.as_ref().filter(|closed| closed.contradicted[index]).map(|closed| closed.stem)
        };
        let is_shown = |&index: &usize| {
            self.seeks[index] && (self.run.violated[index] || in_loop(index).is_some())
        };
        let shown: Vec<usize> = (0..self.seeks.len()).filter(is_shown).collect();
        let log = if shown.is_empty() { Vec::new() } else { self.run.log.clone() };
        let mut found = Vec::new();
        for index in shown {
            let schedule = if let Some(stem) = in_loop(index) {
                self.run.shorten(log.clone(), stem, &mut |run, events| {
                    run.replay_fairly(events, apart, &|_, closed| closed.contradicted[index])
                })
            } else {
                let mut shows = |run: &mut Run<'_>, events: &[Event]| {
                    (run.replay(events, Some(index)).is_ok() && run.violated[index])
                        .then_some(run.log.len())
                };
                let Some(length) = shows(&mut self.run, &log) else { continue };
                self.run.shorten(self.run.log.clone(), length, &mut shows)
            };
            self.seeks[index] = false;
            found.push((index, schedule));
        }
        found
    }

    /// Records how the latest run ends.
    fn note_outcome(&mut self, stem: usize, apart: bool) -> Result<(), Stop> {
        let ending = ending(&mut self.run, stem)?;
        let run = &self.run;
        let has_faults = run.log.iter().any(Event::is_fault);
        if let Some(&known) = self.endings.get(&ending) {
            let known = &mut self.outcomes[known];
            if (has_faults, run.log.len()) < (known.has_faults, known.log.len()) {
                known.has_faults = has_faults;
                known.log = run.log.clone();
                known.stem = stem;
                known.apart = apart;
            }
        } else if self.outcomes.len() < MAX_OUTCOMES {
            let located = |node, fact: FactId| LocatedFact { node, fact: run.fact(fact).clone() };
            let mut model = BTreeSet::new();
            let mut crashed = BTreeSet::new();
            let mut facts = Vec::new();
            for (node, &set) in NodeId::enumerate(&ending.0) {
                let Some(set) = set else {
                    crashed.insert(node);
                    continue;
                };
                run.system.steps.members(node, set, &mut facts);
                model.extend(facts.iter().map(|&fact| located(node, fact)));
            }
            let inputs = ending.1.iter().map(|&(node, fact)| located(node, fact)).collect();
            self.run.work += 2 * model.len();
            self.endings.insert(ending, self.outcomes.len());
            self.outcomes.push(Outcome {
                model,
                crashed,
                inputs,
                has_faults,
                log: self.run.log.clone(),
                stem,
                apart,
            });
        }
        Ok(())
    }

    /// Returns a run with one of [`Self::outcomes`] as it was taken.
    pub fn schedule(&self, Outcome { log, stem, .. }: &Outcome) -> Schedule {
        self.run.schedule(log, *stem)
    }

    /// Returns a short run with the outcome that has this index.
    pub fn short_schedule(&mut self, index: usize) -> Schedule {
        let Outcome { log, stem, apart, .. } = &self.outcomes[index];
        let endings = &self.endings;
        self.run.shorten(log.clone(), *stem, &mut |run, events| {
            run.replay_fairly(events, *apart, &|run, closed| {
                ending(run, closed.stem).is_ok_and(|ending| endings.get(&ending) == Some(&index))
            })
        })
    }
}

/// Returns how a run ends whose loop starts at `stem`.
fn ending(run: &mut Run<'_>, stem: usize) -> Result<Ending, Stop> {
    let mut inputs = Vec::new();
    for events in run.log.split_inclusive(Event::is_step) {
        if let [Event::Input { offer }, .., Event::Step { key: StepKey { node, .. }, .. }] = *events
            && !run.system.program.is_obligation(run.fact(offer).relation)
        {
            let input = run.system.program.input_of(run.fact(offer));
            inputs.push((node, run.system.steps.fact_id(&input)));
        }
    }
    inputs.shared_sort_by_key(|&(node, _)| node);
    Ok((run.ultimate(stem)?, inputs))
}

/// Returns two focuses for each of the first messages that a run delivers, in reverse order.
fn focuses(log: &[Event]) -> Vec<Focus> {
    let mut messages = Vec::new();
    for events in log.split_inclusive(Event::is_step) {
        let Some(&Event::Step { key: StepKey { node: to, .. }, .. }) = events.last() else {
            continue;
        };
        for event in events {
            if let Event::Receive { fact, .. } = *event
                && messages.len() < MAX_FOCUSED
                && !messages.contains(&(to, fact))
            {
                messages.push((to, fact));
            }
        }
    }
    messages
        .into_iter()
        .rev()
        .flat_map(|(to, fact)| [false, true].map(|is_last| Focus { to, fact, is_last }))
        .collect()
}
