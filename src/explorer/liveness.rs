//! The search for fair runs, which decides confluence and `finally` on tables of local steps.
//!
//! A fair run consists of a finite *stem* and a *loop*. Whether the start of a loop can be reached
//! is a safety question, so [`search::cover`] finds the stems, without storing transitions.
//! Fairness is judged afterwards, on a graph that is usually small.
//!
//! | Files | What they do |
//! |---|---|
//! | `steps`, `tables` | remember local steps, and what follows from them |
//! | `configurations`, `states`, `stems` | represent any number of copies of a resent message, and cover and join states |
//! | `moves`, `partial_order` | leave out orders of steps |
//! | `dead`, `monotonicity` | leave out messages and batches |
//! | `symmetry` | leaves out states that differ only in names |
//! | `cycles`, `loops`, `fairness` | find the loops |
//! | `judge`, `outcomes`, `comparison` | say what the loops show |
//! | `plan`, `execution`, `witness` | turn that into runs of the program |
//!
//! **Why no fair run is missed.** Let an expanded state stand for the real state in which the rest
//! of a stem begins. If that rest is not silent, the files above rearrange it, without changing its
//! loop, so that it begins with a move that the search takes. The result is covered by an expanded
//! state again. Either it has more early facts, or the rest now sends, spends or records less, or
//! it is shorter. So we end at a state from which silent paths lead to the loop.
//!
//! Several reductions guess from the steps that are known so far. A search counts only after it has
//! confirmed all guesses without finding another step, and then the known steps include those of
//! all runs (`partial_order`). The graph of loops must not find another step either, because it
//! needs dead messages and cyclic steps to follow from the same table.
//!
//! **Levels.** Lasting messages add runs, so a counterexample counts only if it replays. If it does
//! not, the search is repeated with more [`Precision`], and after that the caller falls back on the
//! reference search, which counts copies.

mod comparison;
mod configurations;
mod cycles;
mod dead;
mod execution;
mod fairness;
mod ids;
mod judge;
mod loops;
pub mod monotonicity;
mod moves;
mod outcomes;
pub mod partial_order;
mod plan;
mod states;
mod stems;
mod steps;
pub(crate) mod symmetry;
mod tables;
mod warm_up;
mod witness;

pub use comparison::Comparison;
pub use judge::Findings;
pub use outcomes::Ending;
pub use steps::FAILURE;

use crate::driver::{End, Search};
use crate::reduction::renaming::Renaming;
use crate::reduction::{Reductions, Savings};
use crate::system::asynchronous::profile::{self, Occurrence, Sample, StateProfile};
use cycles::{Cycles, may_talk_forever};
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use ids::List;
use plan::Paths;
use search::checkpoint::{Reader, Writer};
use search::cover::{Cover, Store};
use search::explore::Progress;
use search::system::{OMEGA, Stop, Stored as _};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::io;
use stems::{COPIES, EAGER, Move, Stems, unpack};
use tables::{Access, Tables};

/// Returns whether the search covers programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Outcome | Choice | Finally | LocalNever | GlobalNever | Reachable | Lattices | History
        | SeenCrashes => true,
        Serial | Fifo | Timers | Timely | Inputs | Must | Omissions | Duplications | Restarts
        | Crashes => true,
        // Every step can block another node, so none is silent.
        Drift => false,
    }
}

/// Returns whether this search suits a program with only `never` properties better than
/// [`crate::safety`] does: its nodes receive batches, and some messages can be staged.
pub fn reduces_batches(program: &Program, reductions: Reductions) -> bool {
    let treatments = monotonicity::treatments(program, reductions, true);
    let mut sent = program.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
    let stages = sent.any(|rule| treatments[rule.head.relation.0 as usize].staged_as.is_some());
    let is_plain = [Feature::Serial, Feature::Fifo, Feature::Crashes]
        .into_iter()
        .all(|feature| !program.has(feature));
    is_plain && program.is_within(partial_order::supports) && stages
}

/// The guesses are first tested at this many states, and then whenever the states have grown by
/// [`GROWTH`].
const FIRST_REVIEW: usize = 1 << 6;
const GROWTH: usize = 4;

/// From this many states on, each of these reviews also looks for loops, because a counterexample
/// needs no complete search.
const FIRST_LOOPS: usize = 1 << 10;

/// A long computation reports its progress after this much work at the earliest.
const MIN_PAUSE: usize = 1 << 15;

/// The search turns to orbits ([`symmetry`]) if it knows this many steps, and has this many
/// symmetric values.
const MANY_STEPS: usize = 1 << 14;
const MANY_VALUES: usize = 8;

/// The number of states that are read from the store at a time.
const FETCHED_AT_ONCE: usize = 1 << 10;

/// The number of these that a thread tests at a time.
const SHARE: usize = 1 << 6;

/// How much the search remembers about lasting messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Precision {
    /// Level 1 joins states, and forgets that a lasting message is also due.
    #[default]
    Joined,
    /// Level 2 does neither.
    Separate,
}

/// How much a caller wants to know about outcomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    /// Whether they differ.
    Verdict,
    /// All facts in which they differ.
    Facts,
    /// All ultimate models.
    Models,
}

/// What a search is for.
#[derive(Debug, Clone)]
pub struct Options {
    /// The reductions that it may use.
    pub reductions: Reductions,
    /// False if it is known that no rule of a node fails in any run.
    pub can_fail: bool,
    /// How much it should find out about outcomes.
    pub detail: Detail,
    /// The maximum number of outcomes to list.
    pub max_models: usize,
    /// If this is given, outcomes are compared only if they have the same inputs, and the same
    /// facts of these outputs. It must be empty if faults are allowed.
    pub choices: Option<Vec<RelationId>>,
    /// An outcome for which a run is wanted instead of a comparison, and whether its crashes and
    /// inputs count.
    pub wanted: Option<(Ending, bool)>,
    /// Whether to start with the random runs and the symmetry that only pay off for larger
    /// searches. Tests use this.
    pub is_large: bool,
}

/// Where a search stands, apart from its tables and states.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Control {
    /// Whether the states belong to the current tables. Otherwise, the search starts over.
    is_started: bool,
    /// Whether judging the loops has taken so long that it was interrupted.
    is_judging: bool,
    is_warm: bool,
    needs_warm_up: bool,
    is_symmetric: bool,
    has_considered_orbits: bool,
    /// The number of known steps whose images are known.
    renamed_steps: usize,
    next_review: usize,
    /// The states with a partial expansion, each with its note.
    reduced: Vec<(u32, List)>,
    /// The number of expanded states in which a message is due twice, since one was last found to
    /// be pumped.
    with_duplicates: usize,
    searches: usize,
}

/// A search of all fair runs of a program.
#[derive(Debug)]
pub struct FairSearch<'p> {
    stems: Stems<'p>,
    cover: Cover,
    options: Options,
    control: Control,
    /// What it has found so far.
    pub findings: Findings,
    /// What varies most in its states, if it has reached a limit.
    pub profile: Option<StateProfile>,
}

impl<'p> FairSearch<'p> {
    /// Prepares a search, or returns `None` if the program needs another one.
    pub fn new(program: &'p Program, budget: &Budget, options: Options) -> Option<Self> {
        if program.nodes.is_empty() || !program.is_within(supports) {
            return None;
        }
        let stems =
            Stems { tables: Tables::new(program, budget, &options), observed: Default::default() };
        // We forget the last snapshot of a node that crashes, but `never` can still see it.
        if stems.tables.tests_snapshots && program.has(Feature::Crashes) {
            return None;
        }
        let control = Control {
            needs_warm_up: options.is_large,
            is_symmetric: options.is_large && options.reductions.symmetry,
            next_review: FIRST_REVIEW,
            ..Control::default()
        };
        Some(FairSearch {
            cover: Cover::default(),
            stems,
            options,
            control,
            findings: Findings::default(),
            profile: None,
        })
    }

    /// The number of times that the search has started.
    pub fn searches(&self) -> usize {
        self.control.searches
    }

    /// The number of moves since its last start.
    pub fn moves(&self) -> usize {
        self.cover.transitions
    }

    /// Returns what the reductions have left out.
    pub fn savings(&self) -> Savings {
        let tables = &self.stems.tables;
        let eager = self
            .control
            .reduced
            .iter()
            .filter(|&&(_, note)| tables.steps.list(note)[0] == EAGER)
            .count();
        Savings {
            covered: (self.cover.states() - self.cover.frontier())
                .saturating_sub(self.cover.expanded),
            dead: tables.learned.dead.count(),
            symmetric: tables.symmetric_values().len(),
            early: tables.steps.table.messages.iter().filter(|message| message.is_early).count(),
            lasting: tables.learned.has_lasted.iter().filter(|&&has_lasted| has_lasted).count(),
            eager,
            persistent: self.control.reduced.len() - eager,
            level: if tables.learned.precision == Precision::Joined { 1 } else { 2 },
        }
    }

    fn symmetries(&self) -> Option<Renaming> {
        let tables = &self.stems.tables;
        Renaming::new(
            tables,
            &crate::reduction::symmetry::classes(tables.steps.program, tables.reductions.mutation),
        )
    }

    fn start(&mut self, store: &mut dyn Store) -> Result<(), Bound> {
        store.clear();
        self.stems.tables.renaming = self.control.is_symmetric.then(|| self.symmetries()).flatten();
        let tables = &mut self.stems.tables;
        tables.learned.work += std::mem::take(&mut self.cover).transitions;
        if self.control.needs_warm_up && !self.control.is_warm {
            tables.warm_up()?;
            self.control.is_warm = true;
        }
        self.analyze()?;
        let tables = &mut self.stems.tables;
        tables.cache = Default::default();
        tables.learned.dead.clear();
        let mut initial = tables.initial_state()?;
        let mut words = Vec::new();
        Access::Write(tables).saturate(&mut initial, &mut Vec::new(), None)?;
        Access::Write(tables).pack(&initial, Move::default(), &mut words)?;
        self.cover = Cover::new(&self.stems, words);
        self.control.reduced.clear();
        self.control.with_duplicates = 0;
        self.control.searches += 1;
        self.control.is_started = true;
        Ok(())
    }

    /// Brings all that is derived from the known steps up to date.
    fn analyze(&mut self) -> Result<(), Bound> {
        let tables = &mut self.stems.tables;
        tables.learn_images(&mut self.control.renamed_steps)?;
        if tables.has_new_steps() {
            tables.learned.cycles = Cycles::of(&mut tables.steps);
        }
        tables.learned.cycles.is_unique.clear();
        tables.cache.guesses.clear();
        Ok(())
    }

    /// Handles the notes of the latest expansions. Looking for a pumping loop takes a whole path,
    /// so we do it less and less often.
    fn read_notes(&mut self, store: &mut dyn Store) -> Result<(), Bound> {
        for (state, note) in std::mem::take(&mut self.cover.notes) {
            if note != [COPIES] {
                self.control.reduced.push((state, self.stems.tables.steps.intern(&note)));
                continue;
            }
            self.control.with_duplicates += 1;
            if self.control.with_duplicates.isqrt().pow(2) == self.control.with_duplicates {
                let path: Vec<_> = Paths { cover: &self.cover, store }
                    .to(state)?
                    .into_iter()
                    .map(|step| step.0)
                    .collect();
                if self.stems.tables.find_pumped(&path) {
                    self.control.with_duplicates = 0;
                }
            }
        }
        Ok(())
    }

    /// Finds runs for the goals that states have violated. Returns whether all of them have one.
    fn replay_violations(&mut self, store: &mut dyn Store) -> Result<bool, Bound> {
        for (&goal, &state) in &self.cover.violations {
            if let std::collections::btree_map::Entry::Vacant(entry) =
                self.findings.violations.entry(goal)
            {
                let paths = &mut Paths { cover: &self.cover, store };
                let Some(run) = witness::finite_run(&mut self.stems.tables, paths, state, goal)?
                else {
                    return Ok(false);
                };
                entry.insert(run);
            }
        }
        Ok(true)
    }

    /// Goes on to level 2, or ends the search if that cannot help.
    fn refine(&mut self) -> Option<End> {
        let learned = &mut self.stems.tables.learned;
        if learned.precision == Precision::Separate || !learned.has_lasted.contains(&true) {
            return Some(End::Bound(Bound::Copies));
        }
        learned.precision = Precision::Separate;
        self.control.next_review = FIRST_LOOPS;
        self.control.is_started = false;
        None
    }

    /// Tests the reduced states with all known steps, and puts those back into the queue whose
    /// reduction is no longer justified.
    fn confirm_reductions(&mut self, store: &mut dyn Store) -> Result<(), Bound> {
        let tables = &mut self.stems.tables;
        let mut invalid = Vec::new();
        for chunk in self.control.reduced.chunks(FETCHED_AT_ONCE) {
            tables.steps.budget.check()?;
            let states: Vec<u32> = chunk.iter().map(|&(state, _)| state).collect();
            let uncovered = Paths { cover: &self.cover, store }.uncovered(&states)?;
            // Threads settle what the remembered answers allow.
            let mut shares: Vec<Vec<_>> = uncovered.chunks(SHARE).map(Vec::from_iter).collect();
            tables.steps.budget.threads.share(&mut shares, |_, open| {
                open.retain(|(at, state)| {
                    Access::Read(tables).is_justified(state, tables.steps.list(chunk[*at].1))
                        != Ok(true)
                });
            });
            for &(at, ref state) in shares.into_iter().flatten() {
                let note = tables.steps.list(chunk[at].1).to_vec();
                if !Access::Write(tables).is_justified(state, &note)? {
                    invalid.push(states[at]);
                }
            }
        }
        invalid.sort_unstable();
        self.control.reduced.retain(|(state, _)| invalid.binary_search(state).is_err());
        self.cover.expand_again(&invalid);
        Ok(())
    }

    /// Looks for counterexamples among the states so far, with a fraction of the work that they
    /// took.
    fn judge_early(&mut self, store: &mut dyn Store) -> Result<(), Bound> {
        let allowance = self.progress().transitions / 4 + MIN_PAUSE;
        let tables = &mut self.stems.tables;
        tables.max_work = tables.learned.work + allowance;
        match self.findings.judge(tables, Paths { cover: &self.cover, store }, &self.options, false)
        {
            Err(Bound::States | Bound::Transitions | Bound::Copies) => Ok(()),
            other => other.map(drop),
        }
    }

    /// Returns whether symmetry is likely to save more than it costs to rename all steps.
    fn symmetry_pays(&self) -> bool {
        let tables = &self.stems.tables;
        let is_possible =
            tables.reductions.symmetry && !tables.learned.has_early_facts.contains(&true);
        is_possible
            && self.cover.transitions > tables.steps.table.known.len()
            && self.symmetries().is_some()
    }

    /// Lets the search start over with orbits if the local states seem to grow exponentially with
    /// the symmetric values.
    fn consider_orbits(&mut self) {
        let tables = &self.stems.tables;
        let is_large = self.options.is_large;
        if self.control.has_considered_orbits
            || !is_large && tables.steps.table.known.len() < MANY_STEPS
        {
            return;
        }
        self.control.has_considered_orbits = true;
        let is_allowed =
            tables.reductions.symmetry && tables.steps.program.is_within(symmetry::orbits_support);
        let Some(renaming) = self.symmetries().filter(|_| is_allowed) else { return };
        if is_large
            || renaming.values().len() >= MANY_VALUES
                && !may_talk_forever(&tables.steps, renaming.values())
        {
            self.stems.tables.learned.counts_orbits = true;
            self.control.is_symmetric = true;
            self.control.is_started = false;
        }
    }

    /// Tests the guesses about orbits and dead messages, and lets the search start over if one is
    /// wrong.
    fn confirm_guesses(&mut self) -> Result<bool, Bound> {
        self.analyze()?;
        let tables = &mut self.stems.tables;
        if tables.learned.counts_orbits
            && may_talk_forever(&tables.steps, tables.symmetric_values())
        {
            tables.learned.counts_orbits = false;
            self.control.is_symmetric = self.options.is_large;
            self.control.is_started = false;
            return Ok(false);
        }
        self.control.is_started = tables.learned.dead.confirm(&mut tables.steps)?;
        self.control.needs_warm_up |= !self.control.is_started && self.control.searches > 2;
        Ok(self.control.is_started)
    }

    /// Reviews a search that has grown.
    fn review(&mut self, store: &mut dyn Store) -> Result<(), Bound> {
        let is_confirmed = self.confirm_guesses()?;
        if is_confirmed
            && self.cover.states() >= FIRST_LOOPS
            && self.options.detail == Detail::Verdict
        {
            self.judge_early(store)?;
        }
        let turns_symmetric = !self.control.is_symmetric && self.symmetry_pays();
        self.control.is_symmetric |= turns_symmetric;
        self.control.is_started &= self.control.is_warm && !turns_symmetric;
        self.control.needs_warm_up = true;
        self.control.next_review = self.cover.states() * if is_confirmed { GROWTH } else { 2 };
        Ok(())
    }

    /// Confirms the guesses of a search whose queue is empty, and judges it if they were right.
    fn conclude(&mut self, store: &mut dyn Store) -> Result<Option<End>, Bound> {
        if !self.confirm_guesses()? {
            return Ok(None);
        }
        self.confirm_reductions(store)?;
        let tables = &mut self.stems.tables;
        if !self.cover.is_complete() || tables.has_new_steps() {
            return Ok(None);
        }
        // Outputs that flicker can make the loops far larger than the stems, so other jobs can work
        // in between.
        let pause = 2 * GROWTH * (tables.learned.work + self.cover.transitions + MIN_PAUSE);
        tables.max_work = tables.max_work.min(pause);
        match self.findings.judge(tables, Paths { cover: &self.cover, store }, &self.options, true)
        {
            Err(Bound::Transitions) if tables.learned.work > pause => {
                self.control.is_judging = true;
                return Ok(None);
            }
            Ok(false) => return Ok(None),
            judged => judged?,
        };
        let Findings { violations, proved, comparison, .. } = &self.findings;
        let mut goals = 0..tables.steps.program.properties.len() as u32;
        let is_decided = goals.all(|goal| violations.contains_key(&goal) || proved.contains(&goal));
        Ok(if is_decided && comparison.is_sufficient { Some(End::Complete) } else { self.refine() })
    }

    /// Expands some states. A single one can take very long, so this also returns after a fraction
    /// of the work so far.
    fn expand(&mut self, store: &mut dyn Store) -> Result<(), Bound> {
        let tables = &mut self.stems.tables;
        tables.learn_images(&mut self.control.renamed_steps)?;
        let budget = tables.steps.budget.clone();
        let pause = tables.learned.work + MIN_PAUSE.max(tables.learned.work / 2);
        tables.max_work = tables.max_work.min(pause);
        match self.cover.advance(&mut self.stems, store, &budget) {
            Err(Stop::Bound(Bound::Transitions)) if self.stems.tables.learned.work > pause => {
                Ok(())
            }
            Err(Stop::Bound(bound)) => Err(bound),
            Err(Stop::RuntimeError { .. }) => {
                unreachable!("internal error: a runtime error without its step")
            }
            Ok(()) => Ok(()),
        }
    }

    fn sample(&self, words: &[u32]) -> Sample {
        let tables = &self.stems.tables;
        let mut sample = Sample::default();
        for configuration in unpack(words).0.nodes {
            let local = tables[configuration].local;
            sample
                .locals
                .push((!tables.steps.has_crashed(local)).then(|| tables.steps.local(local).id));
            let lasting = tables
                .steps
                .list(tables[configuration].lasting)
                .iter()
                .map(|&message| (message, OMEGA));
            let all = tables
                .due(configuration)
                .iter()
                .map(|copy| (copy.message, copy.rank))
                .chain(lasting);
            sample.in_flight.extend(all.map(|(id, amount)| Occurrence {
                route: id.0,
                fact: tables.steps.message(id).fact,
                amount,
            }));
        }
        sample
    }
}

impl Search for FairSearch<'_> {
    fn progress(&self) -> Progress {
        let is_refuted =
            self.findings.comparison.divergence.is_some() && self.options.detail == Detail::Verdict;
        Progress {
            states: self.cover.states(),
            expanded: self.cover.states() - self.cover.frontier(),
            transitions: self.cover.transitions + self.stems.tables.learned.work,
            violates_invariant: is_refuted || !self.findings.violations.is_empty(),
        }
    }

    fn has_wide_states(&self) -> bool {
        true
    }

    fn may_pause(&self) -> bool {
        self.cover.is_between_rounds() && (self.cover.frontier() > 0 || self.control.is_judging)
    }

    fn advance(&mut self, store: &mut dyn Store) -> Result<Option<End>, Bound> {
        self.consider_orbits();
        let tables = &mut self.stems.tables;
        tables.max_work =
            tables.steps.budget.max_transitions.saturating_sub(self.cover.transitions);
        tables.check_work()?;
        if !self.control.is_started || tables.cache.is_outdated {
            self.control.is_started = false;
            return self.start(store).map(|()| None);
        }
        if !self.cover.is_between_rounds() {
            return self.expand(store).map(|()| None);
        }
        self.read_notes(store)?;
        if !self.replay_violations(store)? {
            return Ok(self.refine());
        }
        let program = self.stems.tables.steps.program;
        let violations = &self.findings.violations;
        let are_all_violated =
            !violations.is_empty() && violations.len() == program.properties.len();
        if violations.contains_key(&FAILURE) {
            Ok(Some(End::Failure))
        } else if are_all_violated && program.outputs.is_empty()
            || self.findings.comparison.run.is_some()
        {
            Ok(Some(End::Complete))
        } else if self.cover.is_complete() {
            self.conclude(store)
        } else if self.cover.states() >= self.control.next_review {
            self.review(store).map(|()| None)
        } else {
            self.expand(store).map(|()| None)
        }
    }

    fn finish(&mut self, store: &mut dyn Store, end: End) -> End {
        let is_too_large = matches!(
            end,
            End::Bound(Bound::States | Bound::Transitions | Bound::Time | Bound::Memory)
        );
        // If the search was about to start over, its states no longer fit its tables.
        if is_too_large && self.control.is_started && self.cover.states() > 0 {
            // The states so far may show a counterexample. If another limit prevents that, the
            // answer names the first one.
            let _ = self.replay_violations(store);
            if matches!(end, End::Bound(Bound::States | Bound::Transitions)) {
                let _ = self.analyze().and_then(|()| self.judge_early(store));
            }
            let states: Vec<u32> =
                profile::samples(self.cover.states()).map(|state| state as u32).collect();
            if let Ok(fetched) = self.cover.fetch(store, &states) {
                let rows = fetched.words.chunks_exact(fetched.words.len() / states.len());
                let samples: Vec<Sample> = rows.map(|words| self.sample(words)).collect();
                self.profile = Some(self.stems.tables.steps.system.profile_of(&samples));
            }
        }
        end
    }

    fn save(&self, to: &mut Writer) -> io::Result<()> {
        let Tables { steps, cache, learned, .. } = &self.stems.tables;
        steps.system.save(to)?;
        to.put(&steps.table)?;
        to.put(cache)?;
        to.put(learned)?;
        to.put(&self.stems.observed)?;
        to.put(&self.cover)?;
        to.put(&self.control)
    }

    fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        let Tables { steps, cache, learned, .. } = &mut self.stems.tables;
        steps.system.restore(from)?;
        steps.table = from.get()?;
        *cache = from.get()?;
        *learned = from.get()?;
        self.stems.observed = from.get()?;
        self.cover = from.get()?;
        self.control = from.get()?;
        self.stems.tables.renaming = self.control.is_symmetric.then(|| self.symmetries()).flatten();
        Ok(())
    }
}
