//! Decides whether a log conforms, by searching for runs and replaying them.
//!
//! A search ([`crate::matching`]) counts the copies of a message only up to a *cap*, so it
//! overapproximates the program. Its refusals are therefore right, but a run that it finds may be
//! *spurious*, receiving more copies than were sent. We [`replay`] each run, and search again with
//! a higher cap if it is spurious, as in counterexample-guided abstraction refinement.
//!
//! At first, the searches ignore the `never` properties. If the run that they find violates one, a
//! second series of searches looks for a run that explains the log and violates none.

mod answer;
mod replay;
mod reservation;

pub use answer::{
    ConformAnswer, ConformFailure, Conformance, ExplainingRun, LogViolation, NearMiss,
};
pub use reservation::{Reservation, reservation};

use crate::matching::{DeliveryStrategy, LogSearch, MatchSettings, MatchedRun, SearchEnd};
use dedalus::program::Program;
use replay::LogProblem;
use search::explore::SearchProgress;
use semantics::StepError;
use semantics::budget::{Bound, Budget};
use semantics::log::{LogGuarantees, LoggedStep};
use verify::statistics::SearchStatistics;

/// The caps, in the order in which they are tried.
const CAPS: [u32; 5] = [4, 32, 256, 2048, 16384];

/// A search that gives up early, so that an unlucky strategy cannot use up the budget.
struct ShortSearch {
    strategy: DeliveryStrategy,
    limit: StateLimit,
}

/// For each cap, these precede a search that only the budget limits.
const SHORT_SEARCHES: [ShortSearch; 2] = [
    ShortSearch {
        strategy: DeliveryStrategy::Early,
        limit: StateLimit { base: 20_000, per_logged_step: 4 },
    },
    ShortSearch {
        strategy: DeliveryStrategy::Late,
        limit: StateLimit { base: 100_000, per_logged_step: 4 },
    },
];

/// After a limit is reached, only this many states are examined for *near misses*: the steps that
/// come closest to the first unexplained line.
const NEAR_MISS_STATES_AFTER_LIMIT: usize = 16;

/// A number of states that grows with the log.
struct StateLimit {
    base: usize,
    per_logged_step: usize,
}

impl StateLimit {
    fn for_log(&self, log: &[LoggedStep]) -> usize {
        self.base + self.per_logged_step * log.len()
    }
}

/// Finds a run of `program` that explains a log.
///
/// ```
/// use conform::log::ParsedLog;
/// use conform::question::{Conformance, conform};
/// use syntax::load::SourceInput;
/// use semantics::{budget::Budget, log::LogGuarantees};
///
/// let text = "nodes a, b; event start; start(#a)@1; ping(#b)@async <- start(#a);";
/// let input = SourceInput::Text { name: "ping.ded".into(), text: text.into() };
/// let model = verify::read::read(&[input], &Default::default()).into_analyzed().unwrap();
///
/// // The message is sent once, but the log says that it arrives twice.
/// let line = r#"{"node": "b", "received": "ping(#b)"}"#;
/// let log = ParsedLog::read("ping.ndjson", &[line, line].join("\n")).unwrap();
/// let steps = log.steps(&model.program).unwrap();
///
/// let budget = Budget::default();
/// let guarantees = LogGuarantees::default();
/// let answer = conform(&model.program, &steps, guarantees, &budget, &mut |_| ()).unwrap();
/// assert!(matches!(answer.result, Conformance::Refused { logged: 1, .. }));
/// ```
///
/// # Errors
/// Returns an error if no run was found that explains the log, and a rule fails in a step that was
/// tried.
///
/// # Panics
/// Panics if the search finds a run that is impossible or does not explain the log. This would be a
/// bug.
pub fn conform(
    program: &Program,
    log: &[LoggedStep],
    guarantees: LogGuarantees,
    budget: &Budget,
    report_progress: &mut dyn FnMut(SearchProgress),
) -> Result<ConformAnswer, Box<ConformFailure>> {
    let problem = LogProblem::new(program, log, guarantees, budget);
    let mut searches = Searches {
        problem: &problem,
        report_progress,
        statistics: SearchStatistics::default(),
        has_violating_run: false,
    };
    let result = match searches.search_with_rising_caps()? {
        Finding::Run { run, violates } => searches.check_invariants(run, violates)?,
        Finding::Answer(answer) => answer,
    };
    Ok(ConformAnswer { result, search: searches.statistics })
}

/// What the searches for one log share.
struct Searches<'a> {
    problem: &'a LogProblem<'a>,
    report_progress: &'a mut dyn FnMut(SearchProgress),
    statistics: SearchStatistics,
    /// Whether a run was found that explains the log but violates a property. Later searches leave
    /// out such runs.
    has_violating_run: bool,
}

/// The result of a series of searches.
enum Finding {
    /// A replayed run that explains the log, and whether one of its steps violates a property.
    Run { run: ExplainingRun, violates: bool },
    /// Any answer but [`Conformance::Accepted`].
    Answer(Conformance),
}

/// The result of searching with one cap.
enum SearchOutcome {
    /// No higher cap is tried.
    Final(Finding),
    /// The run that was found needs more copies of a message than were sent.
    Spurious,
    /// The log is refused, but no run up to the refused line replays. The search may have got that
    /// far only with copies that were never sent, so a higher cap may refuse an earlier line.
    ImpreciseRefusal(Conformance),
}

impl From<Conformance> for SearchOutcome {
    fn from(answer: Conformance) -> Self {
        SearchOutcome::Final(Finding::Answer(answer))
    }
}

impl Searches<'_> {
    /// Given a run that explains the log, decides whether some run does so without a violation.
    fn check_invariants(
        &mut self,
        run: ExplainingRun,
        violates: bool,
    ) -> Result<Conformance, Box<ConformFailure>> {
        self.has_violating_run = violates;

        // A search checks the properties after each step, which leaves out the initial state.
        // Replaying an empty run checks that state, and blames a violation on logged step 0.
        let empty_run = MatchedRun::default();
        match self.problem.replay_violation(0, &empty_run) {
            Ok(None) => {}
            Ok(Some(violated)) => return Ok(violated),
            Err(why) => return self.limit_or_failure(&empty_run, &why),
        }
        if !violates {
            return Ok(Conformance::Accepted(run));
        }

        tracing::info!("the run that explains the log violates an invariant: looking for another");
        Ok(match self.search_with_rising_caps()? {
            // With `has_violating_run`, the searches find only runs without a violation.
            Finding::Run { run, .. } => Conformance::Accepted(run),
            Finding::Answer(answer) => answer,
        })
    }

    fn search_with_rising_caps(&mut self) -> Result<Finding, Box<ConformFailure>> {
        let mut best_so_far = self.inconclusive(Bound::Copies);
        for cap in CAPS {
            match self.search_with_cap(cap)? {
                SearchOutcome::Spurious => {
                    tracing::info!(
                        cap,
                        "the cap is too low: the run needs copies that were not sent"
                    );
                }
                SearchOutcome::ImpreciseRefusal(refusal) => {
                    tracing::info!(
                        cap,
                        "the cap may be too low: no run up to the refused line replays"
                    );
                    best_so_far = refusal;
                }
                SearchOutcome::Final(finding) => {
                    // A refusal is right with any cap, so it stands if a later search reaches a
                    // limit.
                    if let Finding::Answer(Conformance::Open { bound, .. }) = finding
                        && let Conformance::Refused { limit, .. } = &mut best_so_far
                    {
                        *limit = Some(bound);
                        break;
                    }
                    return Ok(finding);
                }
            }
        }
        Ok(Finding::Answer(best_so_far))
    }

    fn search_with_cap(&mut self, cap: u32) -> Result<SearchOutcome, Box<ConformFailure>> {
        // Strategies are about messages that arrive without a line, which a complete log rules out.
        if !self.problem.guarantees.complete {
            for ShortSearch { strategy, limit } in SHORT_SEARCHES {
                let max_states = limit.for_log(self.problem.log);
                if let Some(outcome) = self.search(cap, strategy, max_states)? {
                    return Ok(outcome);
                }
                tracing::info!(?strategy, max_states, "no answer yet: trying another strategy");
            }
        }
        let outcome = self.search(cap, DeliveryStrategy::Early, usize::MAX)?;
        Ok(outcome.expect("internal error: the last strategy has no limit of its own"))
    }

    /// Runs one search. Returns `None` if it exceeds `max_states` although the budget allows more.
    fn search(
        &mut self,
        cap: u32,
        strategy: DeliveryStrategy,
        max_states: usize,
    ) -> Result<Option<SearchOutcome>, Box<ConformFailure>> {
        let LogProblem { program, initial_events, log, guarantees, budget } = self.problem;
        let spent = self.statistics;
        let remaining = budget.search_share().after(spent.states, spent.transitions);
        let gives_up_early = max_states < remaining.max_states;
        let budget = Budget { max_states: remaining.max_states.min(max_states), ..remaining };

        let settings = MatchSettings { cap, strategy, avoids_violations: self.has_violating_run };
        tracing::debug!(?settings, logged_steps = log.len(), "searching for a run");
        let mut search =
            LogSearch::new(program, log, initial_events, *guarantees, settings, &budget);
        let end = search.run(&mut |progress| {
            (self.report_progress)(progress.after(spent.states, spent.transitions));
        });
        search.add_costs_to(&mut self.statistics);

        let answer = match end {
            SearchEnd::Found(run) => {
                // The replay may need the memory.
                drop(search);
                return self.confirm_acceptance(&run).map(Some);
            }
            SearchEnd::Exhausted if self.has_violating_run => match search.violating_run() {
                Ok(Some(run)) => {
                    return self.confirm_violation(search.first_unexplained(), &run).map(Some);
                }
                // No step violated a property, so a property's rule must have failed. That error is
                // reported below if its run replays. Otherwise, we blame the cap.
                Ok(None) => self.inconclusive(Bound::Copies),
                Err(bound) => self.inconclusive(bound),
            },
            SearchEnd::Exhausted => self.refusal(&mut search),
            SearchEnd::Stopped(Bound::States) if gives_up_early => return Ok(None),
            SearchEnd::Stopped(bound) => self.inconclusive_with_near_misses(&mut search, bound),
        };

        // A runtime error may be the reason why no run was found, so it takes precedence.
        let is_interrupted = matches!(answer, Conformance::Open { bound: Bound::Interrupt, .. });
        if let Some(run) = search.failing_run()
            && !is_interrupted
            && let Some(failure) = self.problem.replay_failure(&run)
        {
            return Err(failure);
        }
        Ok(Some(match &answer {
            Conformance::Refused { attempts, .. } if attempts.is_empty() => {
                SearchOutcome::ImpreciseRefusal(answer)
            }
            _ => answer.into(),
        }))
    }

    fn confirm_acceptance(
        &self,
        matched: &MatchedRun,
    ) -> Result<SearchOutcome, Box<ConformFailure>> {
        match self.problem.replay(matched) {
            Ok(run) => Ok(SearchOutcome::Final(Finding::Run { run, violates: matched.violates })),
            Err(StepError::NotInFlight { .. }) => Ok(SearchOutcome::Spurious),
            Err(why) => Ok(self.limit_or_failure(matched, &why)?.into()),
        }
    }

    fn confirm_violation(
        &self,
        blamed_step: usize,
        run: &MatchedRun,
    ) -> Result<SearchOutcome, Box<ConformFailure>> {
        match self.problem.replay_violation(blamed_step, run) {
            Ok(violated) => Ok(violated.expect("internal error: no violation replays").into()),
            Err(StepError::NotInFlight { .. }) => Ok(SearchOutcome::Spurious),
            Err(why) => Ok(self.limit_or_failure(run, &why)?.into()),
        }
    }

    /// Explains why a run did not replay although its messages were in flight: a limit gives an
    /// inconclusive answer, and a runtime error gives a failure.
    fn limit_or_failure(
        &self,
        run: &MatchedRun,
        why: &StepError,
    ) -> Result<Conformance, Box<ConformFailure>> {
        if let Some(bound) = why.bound() {
            return Ok(self.inconclusive(bound));
        }

        // A search that ignores the properties does not evaluate history rules, so their runtime
        // errors only surface here.
        match self.problem.replay_failure(run) {
            Some(failure) => Err(failure),
            None => panic!("internal error: an impossible run: {why:?}"),
        }
    }

    /// Returns the answer of a search that has exhausted its states without explaining the log.
    fn refusal(&self, search: &mut LogSearch<'_>) -> Conformance {
        let refused_step = search.first_unexplained();
        let near_misses = match search.near_miss_runs(usize::MAX) {
            Ok(runs) => self.problem.replay_near_misses(&runs),
            Err(bound) => return self.inconclusive(bound),
        };

        let lacks_message = near_misses.first().is_some_and(|nearest| !nearest.absent.is_empty());
        let suspects = if lacks_message { self.suspects(search, refused_step) } else { Vec::new() };
        // If no run up to the refused step replays, the cap may hide that an earlier step is wrong.
        let limit = if near_misses.is_empty() { Some(Bound::Copies) } else { None };
        Conformance::Refused { logged: refused_step, attempts: near_misses, suspects, limit }
    }

    /// Returns the logged steps at which other nodes are stuck, which may be why the `refused` step
    /// does not get its message.
    fn suspects(&self, search: &LogSearch<'_>, refused: usize) -> Vec<usize> {
        let LogProblem { log, guarantees, .. } = self.problem;
        if !guarantees.has_inputs && !guarantees.complete {
            // In such a log, a node that is stuck could still send the message in an unlogged step.
            return Vec::new();
        }

        let mut suspects = search.first_unexplained_of_each_node();
        suspects.retain(|&suspect| {
            let can_precede =
                !guarantees.ordered || log[suspect].first_line() < log[refused].last_line();
            log[suspect].node != log[refused].node && can_precede
        });
        suspects
    }

    /// Returns the answer if a limit was reached and nothing else is known.
    fn inconclusive(&self, bound: Bound) -> Conformance {
        Conformance::Open {
            bound,
            logged: None,
            attempts: Vec::new(),
            is_explained: self.has_violating_run,
        }
    }

    fn inconclusive_with_near_misses(
        &self,
        search: &mut LogSearch<'_>,
        bound: Bound,
    ) -> Conformance {
        let runs = if self.has_violating_run {
            Vec::new()
        } else {
            search.near_miss_runs(NEAR_MISS_STATES_AFTER_LIMIT).unwrap_or_default()
        };
        let unexplained = search.first_unexplained();
        Conformance::Open {
            bound,
            logged: if unexplained < self.problem.log.len() { Some(unexplained) } else { None },
            attempts: self.problem.replay_near_misses(&runs),
            is_explained: self.has_violating_run,
        }
    }
}
