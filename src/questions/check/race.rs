//! Finds the rule at which the two runs of a divergence part, and the messages that race there.
//!
//! For example, let `a` send both `ask()` and `ban()` to `b`, which has these rules:
//!
//! ```text
//! banned() :- ban();
//! banned()@next :- banned();
//! granted() :- ask(), notin banned();
//! granted()@next :- granted();
//! ```
//!
//! If `ask` arrives first, `granted` becomes permanently true. Moving the delivery of `ban` before
//! that step flips `notin banned()` and changes the outcome, so we report that `ban` races with
//! `ask` at this literal.
//!
//! The analysis ([`analysis::order`]) lists the candidate *sites*: literals that may read different
//! facts if messages arrive in another order, and *meetings*, which are joins of facts that may
//! never be true in the same step. This module tries each site for a *race*, which is two fair runs
//! of the instance and an output fact that meet these conditions:
//!
//! 1. The fact becomes permanently true in one run, but not in the other.
//! 2. Call one of the runs R. The explanation of the fact in R ([`witness::why`]) contains a step s
//!    of a node x. In s, the rule fires, or negated literals prevent it from firing.
//! 3. The other run, R′, begins like R. But some deliveries to x are moved from one side of s to
//!    the other. What the site reads in s depends on them.
//! 4. In R′, the rule reads something else in the step that corresponds to s.
//!
//! Condition 4 depends on the kind of site:
//!
//! - *Negated literal.* The rule's positive facts are true again, but the literal has the other
//!   value. In each run, a fact that it negates is true at x in some step.
//! - *Aggregate, or literal with `exact`.* The rule's facts are true again. But the group has other
//!   members, or the lattice cell has another value, and the rule does not derive the same fact.
//! - *Meeting.* Each of the facts is true at x in some step, but they are never all true in the
//!   same step.
//!
//! The moved messages *race* with the last messages on which the rule's positive facts depend. If
//! there are none, they race with the steps of the node itself.
//!
//! **What a race proves.** The reference evaluator simulates both runs, and the conditions are
//! checked in the simulated runs. Two runs with different outcomes prove that the instance is
//! diffluent. So no race is reported for a confluent instance. But a race does not prove that this
//! literal alone is the cause. Other rules read the moved messages, too, and the runs may differ in
//! several places.
//!
//! A literal that only passes on an earlier decision has no race. For example, `q` may be true in
//! all steps of R or in none. Then no delivery to x changes what `notin q` reads, and sealing `q`
//! would fix nothing.

mod trial;

use analysis::{Analysis, Meeting, PointOfOrder};
use dedalus::program::environment::EnvironmentKeyword;
use dedalus::program::{LocatedFact, NodeId, Program, RuleId};
use dedalus::source::Span;
use itertools::iproduct;
use runs::{SimulationEnd, run_with_chooser};
use semantics::budget::Budget;
use semantics::{LassoRun, StepRecord};
use std::collections::BTreeSet;
use trial::{BaseRun, RaceTrial, messages};
use verify::ProblemAnswer;
use verify::answer::ReplayedDivergence;
use witness::reorder::{HappensBefore, VariationChooser, VariationEnding};
use witness::why::readings::{MessageArrival, ReadingFinder, RuleReading};

/// The maximum total [`cost`] of the runs that are tried.
const MAX_WORK: usize = 1 << 13;

/// The maximum number of steps of a run.
const MAX_STEPS: usize = 1 << 10;

/// A place in a rule where the order of deliveries may matter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RaceSite {
    /// A literal that is negated, aggregated, or read with `exact`.
    Literal(PointOfOrder),
    /// Facts that meet only if their messages arrive in the right steps.
    Meeting(Meeting),
}

impl RaceSite {
    /// The rule that contains the place.
    pub fn rule(&self) -> RuleId {
        match self {
            RaceSite::Literal(point) => point.rule,
            RaceSite::Meeting(meeting) => meeting.rule,
        }
    }

    /// The positions of the literals. There is at least one.
    pub fn spans(&self) -> &[Span] {
        match self {
            RaceSite::Literal(point) => std::slice::from_ref(&point.span),
            RaceSite::Meeting(meeting) => &meeting.literals,
        }
    }
}

/// A message with its sender.
pub type RacingMessage = (LocatedFact, NodeId);

/// Messages whose order affects the outcome.
#[derive(Debug, Clone)]
pub struct MessageRace {
    /// The literal that reads different facts, depending on the order.
    pub span: Span,
    /// The node that receives the messages.
    pub node: NodeId,
    /// The messages that arrive earlier in one run than in the other.
    pub moved: BTreeSet<RacingMessage>,
    /// The messages with which they race. Empty if they race with the node's own steps.
    pub against: BTreeSet<RacingMessage>,
}

/// Returns the sites of a program. A meeting with a single positive literal is left out, because it
/// depends only on its negated literals, which are sites themselves.
fn race_sites(program: &Program, analysis: &Analysis) -> Vec<RaceSite> {
    let mut sites: Vec<RaceSite> =
        analysis.points_of_order.iter().cloned().map(RaceSite::Literal).collect();
    for meeting in &analysis.meetings {
        let atoms = &program.rules[meeting.rule].positive;
        let positive_literals = atoms.iter().filter(|atom| meeting.literals.contains(&atom.span));
        if positive_literals.count() > 1 {
            sites.push(RaceSite::Meeting(meeting.clone()));
        }
    }
    sites
}

/// Returns a race between messages that explains the two runs of a diffluent answer, if one takes
/// little work to find.
pub fn first_race(
    program: &Program,
    analysis: &Analysis,
    answer: &ProblemAnswer,
    budget: &Budget,
) -> Option<MessageRace> {
    let witness = answer.witness.as_ref()?;
    // Variations of a run move only messages, and not timers or inputs.
    let mut keywords = program.environment.words.iter();
    if keywords.any(|(word, _)| {
        matches!(
            word,
            EnvironmentKeyword::Timer | EnvironmentKeyword::May | EnvironmentKeyword::Must
        )
    }) {
        return None;
    }

    let sites = race_sites(program, analysis);
    let budget = Budget {
        max_states: budget.max_states.min(MAX_STEPS),
        max_transitions: budget.max_transitions.min(MAX_STEPS),
        ..budget.clone()
    };
    let mut search = RaceSearch {
        program,
        fact: &witness.fact,
        sites: &sites,
        budget: &budget,
        work_left: MAX_WORK,
        races: vec![None; sites.len()],
    };
    for run in &witness.runs {
        search.examine(run);
    }
    search.races.into_iter().flatten().find(|race| is_visible_in(race, witness))
}

/// Returns whether some racing messages arrive in different orders in the two runs of a witness.
/// Otherwise, the user could not find the race in the printed traces.
fn is_visible_in(race: &MessageRace, witness: &ReplayedDivergence) -> bool {
    let [with, without] = &witness.runs;
    iproduct!(&race.moved, &race.against).any(|((moved, _), (rival, _))| {
        let order_in = |run| first_arrival(run, moved).cmp(&first_arrival(run, rival));
        order_in(with) != order_in(without)
    })
}

/// When a run first delivers a message. `Never` is later than every step.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum FirstArrival {
    InStep(usize),
    Never,
}

fn first_arrival(run: &LassoRun, message: &LocatedFact) -> FirstArrival {
    let delivers = |record: &StepRecord| {
        record.node == message.node
            && record.delivered.iter().any(|delivered| delivered.fact == message.fact)
    };
    run.records.iter().position(delivers).map_or(FirstArrival::Never, FirstArrival::InStep)
}

/// A search for the races that decide whether `fact` becomes permanently true.
struct RaceSearch<'p> {
    program: &'p Program,
    fact: &'p LocatedFact,
    sites: &'p [RaceSite],
    budget: &'p Budget,
    work_left: usize,
    /// The first race that was found at each site.
    races: Vec<Option<MessageRace>>,
}

impl RaceSearch<'_> {
    /// Tries each site that the explanation of the fact in this run contains.
    fn examine(&mut self, run: &LassoRun) {
        let program = self.program;
        let Some(step) = deciding_step(run, self.fact) else { return };
        let Some(work_left) = self.work_left.checked_sub(cost(program, &run.records)) else {
            return;
        };
        self.work_left = work_left;

        let mut base = BaseRun {
            program,
            records: &run.records,
            causes: HappensBefore::new(&run.records),
            provenance: ReadingFinder::new(program, &run.records, self.budget),
        };
        for reading in BTreeSet::from_iter(base.provenance.readings(self.fact, step)) {
            for (index, site) in self.sites.iter().enumerate() {
                let needs_race = site.rule() == reading.rule && self.races[index].is_none();
                if needs_race && self.work_left > 0 {
                    self.races[index] = self.race_at(site, &mut base, run, &reading);
                }
            }
        }
    }

    /// Looks for a variation of the run in which the site reads something else, and the outcome
    /// differs in the fact.
    fn race_at(
        &mut self,
        site: &RaceSite,
        base: &mut BaseRun<'_>,
        run: &LassoRun,
        reading: &RuleReading,
    ) -> Option<MessageRace> {
        let program = self.program;
        let node = run.records[reading.step].node;
        let rule = &program.rules[reading.rule];
        for trial in base.trials(site, reading) {
            for ending in VariationEnding::ALL {
                if self.work_left == 0 {
                    return None;
                }
                let varied = run_with_chooser(
                    program,
                    &mut VariationChooser::new(&trial.variation, ending),
                    self.budget,
                );
                self.work_left =
                    self.work_left.saturating_sub(cost(program, &varied.records).max(1));

                let SimulationEnd::Closed(lasso) = varied.end else { continue };
                let reads_differently = trial.flip.occurs_in(
                    program,
                    rule,
                    node,
                    &lasso.records,
                    trial.variation.pivot,
                );
                let ends_differently = run.holds(self.fact) != lasso.holds(self.fact);
                if !reads_differently || !ends_differently {
                    continue;
                }

                let against = concurrent_rivals(&trial, &base.causes);
                return Some(MessageRace {
                    span: site.spans()[0],
                    node,
                    moved: messages(&run.records, &trial.moved),
                    against: messages(&run.records, &against),
                });
            }
        }
        None
    }
}

/// Returns the deliveries in `trial.against` that are concurrent with all moved ones, since a
/// message cannot race with its own causes or effects.
fn concurrent_rivals(trial: &RaceTrial, causes: &HappensBefore) -> BTreeSet<MessageArrival> {
    let happens_before = |first: &MessageArrival, second: &MessageArrival| {
        causes.causal_past(second.sent).contains(&first.received)
    };
    let mut rivals = trial.against.clone();
    for moved in &trial.moved {
        rivals.retain(|rival| !happens_before(rival, moved) && !happens_before(moved, rival));
    }
    rivals
}

/// Estimates the work of simulating a run: a unit for each fact, step, and evaluation of a rule.
fn cost(program: &Program, records: &[StepRecord]) -> usize {
    let facts: usize = records.iter().map(|record| record.derived.len() + record.sent.len()).sum();
    facts + records.len() * (1 + program.rules.len())
}

/// Returns a step of the loop that shows whether a fact becomes permanently true. The fact is true
/// in this step if it is permanent, and false otherwise.
fn deciding_step(run: &LassoRun, fact: &LocatedFact) -> Option<usize> {
    let holds = run.holds(fact);
    (run.stem..run.records.len()).find(|&step| {
        let record = &run.records[step];
        record.node == fact.node && record.derived.contains(&fact.fact) == holds
    })
}
