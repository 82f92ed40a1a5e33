//! Finds out which points of order matter in an instance, by comparing its runs.
//!
//! The analysis ([`analysis::order`]) lists literals that may read different facts if messages arrive in another order,
//! and facts that may not meet in one step. This module tries each of them. A point is *real* if it has a *race*: two
//! fair runs of the instance and an output fact that meet these conditions:
//!
//! 1. The fact becomes permanently true in one run, but not in the other.
//! 2. Call one of the runs R. The explanation of the fact in R ([`witness::why`]) contains a step s of a node x. In s,
//!    the rule fires, or negated literals prevent it from firing.
//! 3. The other run, R′, begins like R. But some deliveries to x are moved from one side of s to the other. What the
//!    point reads in s depends on them.
//! 4. In R′, the rule reads something else in the step that corresponds to s.
//!
//! Condition 4 depends on the kind of point:
//!
//! - *Negated literal.* The rule's positive facts are true again, but the literal has the other value. In each run, a
//!   fact that it negates is true at x in some step.
//! - *Aggregate, or literal with `exact`.* The rule's facts are true again. But the group has other members, or the
//!   cell another value, and the rule does not derive the same fact.
//! - *Meeting.* Each of the facts is true at x in some step, but they are never all true in the same step.
//!
//! The moved messages *race* with the last messages on which the rule's positive facts depend. If there are none, they
//! race with the steps of the node itself.
//!
//! **What a race proves.** The reference evaluator simulates both runs, and the conditions are checked in the simulated
//! runs. Two runs with different outcomes prove that the instance is diffluent. So no race is reported for a confluent
//! instance. But a race does not prove that this literal alone is the cause. Other rules read the moved messages, too,
//! and the runs may differ in several places.
//!
//! A literal that only passes on an earlier decision has no race. For example, `q` may be true in all steps of R or in
//! none. Then no delivery to x changes what `notin q` reads, and sealing `q` would fix nothing.
//!
//! **What it means that no race was found.** Only a few runs are tried, so the point may still be real. If the answer
//! is `confluent`, the outcome never differs, in this instance or in all, as the answer says. Otherwise, nothing
//! follows.
//!
//! A contested fact is *unexplained* if the runs of no race differ in it. Some facts are contested without a race. For
//! example, a message may be sent forever but not kept. Then it is true in every step or only in some, although no rule
//! reads it twice.

mod pool;
mod trial;

use analysis::{Analysis, Meeting, PointOfOrder};
use dedalus::program::{LocatedFact, NodeId, Program, RelationId, Rule, RuleId};
use dedalus::schedule::Schedule;
use dedalus::source::Span;
use pool::{cost, pool, short};
use semantics::LassoRun;
use semantics::budget::Budget;
use semantics::replay::check_lasso;
use std::collections::{BTreeMap, BTreeSet};
use trial::{Seen, messages};
use verify::answer::Witness;
use verify::{Answer, Goal, Problem};
use witness::reorder::{Causes, Ending, Following};
use witness::run::{End, interact};
use witness::shrink::{Claim, shrink_loop};
use witness::why::readings::{Arrival, Does, Reader, Reading};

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

    /// The reason why the order may matter, as one sentence without a full stop.
    pub fn message(&self) -> &str {
        match self {
            RaceSite::Literal(point) => &point.message,
            RaceSite::Meeting(meeting) => &meeting.message,
        }
    }
}

/// A place, and a race if one was found.
#[derive(Debug, Clone)]
pub struct Point {
    /// The place in the rule.
    pub place: RaceSite,
    /// The race. `None` if none was found.
    pub race: Option<Box<Race>>,
}

/// A message with its sender.
pub type Message = (LocatedFact, NodeId);

/// Messages whose order affects the outcome, and two runs that show it.
#[derive(Debug, Clone)]
pub struct Race {
    /// The node that receives the messages.
    pub node: NodeId,
    /// The messages that arrive earlier in one run than in the other.
    pub moved: BTreeSet<Message>,
    /// The messages with which they race. Empty if they race with the node's own steps.
    pub against: BTreeSet<Message>,
    /// Two runs, and a fact that becomes permanently true only in the first.
    pub witness: Witness,
    /// The index of the run in which the rule fires.
    pub fires: usize,
    /// For each run, the index of the step in which the node reads the literal. For a meeting, the facts meet in this
    /// step of one run, but not in the corresponding step of the other.
    pub steps: [usize; 2],
}

/// The points of order of a program.
#[derive(Debug, Clone)]
pub struct Points {
    /// All points. Points with a race come first, then points on which others depend, then the order of the source.
    pub list: Vec<Point>,
    /// The contested facts that no race explains, sorted.
    pub unexplained: Vec<LocatedFact>,
    /// The number of runs that were examined.
    pub runs: usize,
}

impl Points {
    /// Returns the places that have a race.
    pub fn races(&self) -> impl Iterator<Item = (&RaceSite, &Race)> {
        self.list.iter().filter_map(|point| Some((&point.place, point.race.as_deref()?)))
    }
}

/// Ranks the points of order of `program`, and looks for races in runs of its instance.
///
/// If the answer is `confluent`, there is no race to find. If nodes can crash, there is no search either. Then two runs
/// may differ only in what a crashed node lacks, which is no race. If the outcome is an open goal, the runs of a race
/// are added to the answer ([`Answer::add_witness`]).
///
/// # Panics
/// Panics if a run contradicts the answer. That is an internal error, and better than a wrong verdict.
pub fn points(program: &Program, analysis: &Analysis, answer: &mut Answer, budget: &Budget) -> Points {
    if answer.goal_status(Goal::Outcome).holds() == Some(true) || program.faults.crashes > 0 {
        return unsearched(program, analysis);
    }
    let places = places(program, analysis);
    let known: Vec<LassoRun> = answer.witness.iter().flat_map(|witness| witness.runs.iter().cloned()).collect();
    let contested: BTreeSet<LocatedFact> = answer.known.contested.iter().cloned().collect();
    let found = search(program, &places, &known, &contested, budget);
    let certain = answer.known.certain.iter().flatten();
    assert!(
        certain.into_iter().all(|fact| !found.contested.contains(fact)),
        "internal error: a run contradicts the exploration"
    );
    let unexplained = found.contested.difference(&found.explained).cloned().collect();
    let list = ranked(program, analysis, places, found.races);
    let points = Points { list, unexplained, runs: found.runs };
    let problem = Problem { goals: answer.goals.clone(), ..Problem::new(program, analysis) };
    points.races().for_each(|(_, race)| answer.add_witness(&problem, &race.witness, budget));
    points
}

/// Returns the points of order of `program` without looking for races.
pub fn unsearched(program: &Program, analysis: &Analysis) -> Points {
    let list = ranked(program, analysis, places(program, analysis), Vec::new());
    Points { list, unexplained: Vec::new(), runs: 0 }
}

/// Returns the places of a program. A meeting with a single positive literal depends on its negated literals, and these
/// are points of order themselves. So it is left out.
pub fn places(program: &Program, analysis: &Analysis) -> Vec<RaceSite> {
    let positive = |meeting: &&Meeting| {
        let atoms = &program.rules[meeting.rule.0 as usize].positive;
        atoms.iter().filter(|atom| meeting.literals.contains(&atom.span)).count() > 1
    };
    let literals = analysis.points_of_order.iter().cloned().map(RaceSite::Literal);
    literals.chain(analysis.meetings.iter().filter(positive).cloned().map(RaceSite::Meeting)).collect()
}

fn ranked(program: &Program, analysis: &Analysis, places: Vec<RaceSite>, races: Vec<Option<Race>>) -> Vec<Point> {
    let races = races.into_iter().map(|race| race.map(Box::new)).chain(std::iter::repeat_with(|| None));
    let mut list: Vec<Point> = places.into_iter().zip(races).map(|(place, race)| Point { place, race }).collect();
    let is_generated =
        |place: &RaceSite| matches!(place, RaceSite::Meeting(join) if program.maintains_table(join.rule));
    list.retain(|point| point.race.is_some() || !is_generated(&point.place));
    let head = |place: &RaceSite| -> RelationId { program.rules[place.rule().0 as usize].head.relation };
    list.sort_by_key(|point| {
        let depth = analysis.dependencies.component(head(&point.place));
        (point.race.is_none(), depth, point.place.spans().first().copied())
    });
    list
}

/// The result of a search for races.
#[derive(Debug)]
pub struct Found {
    /// For each place, its race if one was found.
    pub races: Vec<Option<Race>>,
    /// The facts in which two runs of a race differ.
    pub explained: BTreeSet<LocatedFact>,
    /// The contested facts: those that were given, and those in which any two runs differ.
    pub contested: BTreeSet<LocatedFact>,
    /// The number of runs that were examined.
    pub runs: usize,
}

/// The maximum number of facts to derive and send while variations of runs are tried. Each rule counts as one more fact
/// in each step.
const WORK: usize = 1 << 18;

/// The maximum number of contested facts to explain in one run.
const FACTS: usize = 32;

/// The maximum number of steps of a run to shorten.
const LONGEST: usize = 96;

/// The maximum number of facts to derive and send in [`first_race`].
const QUICK_WORK: usize = 1 << 13;

/// Returns a race that explains the two runs of a diffluent answer, if there is one that takes little work to find.
pub fn first_race(
    program: &Program,
    analysis: &Analysis,
    answer: &Answer,
    budget: &Budget,
) -> Option<(RaceSite, Race)> {
    let witness = answer.witness.as_ref()?;
    let places = places(program, analysis);
    let mut search = PointSearch {
        program,
        places: &places,
        budget: short(budget),
        left: QUICK_WORK,
        races: vec![None; places.len()],
        explained: BTreeSet::new(),
        shortens: false,
    };
    for run in &witness.runs {
        search.look(run, &[&witness.fact]);
    }
    let races = std::mem::take(&mut search.races);
    let mut races = places.iter().cloned().zip(races).filter_map(|(place, race)| Some((place, race?)));
    races.find(|(_, race)| is_seen(race, witness))
}

/// Whether messages of a race arrive in another order in the second run of a witness than in the first.
fn is_seen(race: &Race, witness: &Witness) -> bool {
    let arrival = |run: usize, (message, _): &Message| {
        let mut records = witness.runs[run].records.iter();
        records.position(|record| {
            record.node == message.node && record.delivered.iter().any(|delivered| delivered.fact == message.fact)
        })
    };
    let order =
        |run, one, other| arrival(run, one).unwrap_or(usize::MAX).cmp(&arrival(run, other).unwrap_or(usize::MAX));
    race.moved.iter().any(|one| race.against.iter().any(|other| order(0, one, other) != order(1, one, other)))
}

/// Looks for races at `places` that affect `contested` facts, or other facts that turn out to be contested. Examines
/// the runs `known` and some others.
pub fn search(
    program: &Program,
    places: &[RaceSite],
    known: &[LassoRun],
    contested: &BTreeSet<LocatedFact>,
    budget: &Budget,
) -> Found {
    let runs = pool(program, known, budget);
    let mut contested = contested.clone();
    let models: Vec<BTreeSet<LocatedFact>> = runs.iter().map(|run| run.ultimate_model(program)).collect();
    if let Some((first, rest)) = models.split_first() {
        rest.iter().for_each(|model| contested.extend(first.symmetric_difference(model).cloned()));
    }
    let mut search = PointSearch {
        program,
        places,
        budget: short(budget),
        left: WORK,
        races: places.iter().map(|_| None).collect(),
        explained: BTreeSet::new(),
        shortens: true,
    };
    for run in &runs {
        if search.is_done(&contested) {
            break;
        }
        let suspects: Vec<&LocatedFact> = contested.iter().take(FACTS).collect();
        search.look(run, &suspects);
    }
    Found { races: search.races, explained: search.explained, contested, runs: runs.len() }
}

struct PointSearch<'p> {
    program: &'p Program,
    places: &'p [RaceSite],
    budget: Budget,
    left: usize,
    races: Vec<Option<Race>>,
    explained: BTreeSet<LocatedFact>,
    /// Whether to look for a shorter run with the same race.
    shortens: bool,
}

impl PointSearch<'_> {
    fn is_done(&self, contested: &BTreeSet<LocatedFact>) -> bool {
        let all = self.races.iter().all(Option::is_some) && contested.is_subset(&self.explained);
        all || self.left == 0 || self.budget.check().is_err()
    }

    /// Tries each place that an explanation of one of these facts in a run contains.
    fn look(&mut self, run: &LassoRun, suspects: &[&LocatedFact]) {
        let program = self.program;
        let budget = self.budget.clone();
        let mut seen = Seen {
            program,
            records: &run.records,
            causes: Causes::of(&run.records),
            reader: Reader::new(program, &run.records, &budget),
        };
        let mut resting: BTreeMap<Reading, BTreeSet<LocatedFact>> = BTreeMap::new();
        for &fact in suspects {
            let cost = cost(program, &run.records);
            let Some(step) = shows(run, fact).filter(|_| cost <= self.left) else { continue };
            for reading in seen.reader.readings(fact, step) {
                if self.places.iter().any(|place| place.rule() == reading.rule) {
                    resting.entry(reading).or_default().insert(fact.clone());
                }
            }
            self.left -= cost;
        }
        for (reading, facts) in resting {
            for number in 0..self.places.len() {
                if self.places[number].rule() == reading.rule && self.is_wanted(number, &facts) && self.left > 0 {
                    self.try_place(number, &mut seen, run, &reading, &facts);
                }
            }
        }
    }

    fn is_wanted(&self, number: usize, facts: &BTreeSet<LocatedFact>) -> bool {
        self.races[number].is_none() || !facts.is_subset(&self.explained)
    }

    fn try_place(
        &mut self,
        number: usize,
        seen: &mut Seen<'_>,
        run: &LassoRun,
        reading: &Reading,
        facts: &BTreeSet<LocatedFact>,
    ) {
        let program = self.program;
        let (places, node) = (self.places, run.records[reading.step].node);
        let rule: &Rule = &program.rules[reading.rule.0 as usize];
        for trial in seen.trials(&places[number], reading) {
            for ending in Ending::ALL {
                if self.left == 0 || !self.is_wanted(number, facts) {
                    return;
                }
                let other = interact(program, &mut Following::new(&trial.variation, ending), &self.budget);
                self.left = self.left.saturating_sub(cost(program, &other.records).max(1));
                let End::Closed(lasso) = other.end else { continue };
                let at = trial.variation.at;
                if !trial.flip.is_in(program, rule, node, &lasso.records, at) {
                    continue;
                }
                let Some(fact) = facts.iter().find(|fact| run.holds(fact) != lasso.holds(fact)) else { continue };
                let [mine, its] = [run, &lasso].map(|run| run.ultimate_model(program));
                self.explained.extend(mine.symmetric_difference(&its).cloned());
                if self.races[number].is_some() {
                    continue;
                }
                // A message does not race with its causes or effects, but with the node's own steps.
                let depends = |one: &Arrival, other: &Arrival| seen.causes.past(one.sent).contains(&other.at);
                let is_free =
                    |other: &&Arrival| trial.moved.iter().all(|one| !depends(one, other) && !depends(other, one));
                let against: BTreeSet<Arrival> = trial.against.iter().filter(is_free).cloned().collect();
                let race = Race {
                    node,
                    moved: messages(&run.records, &trial.moved),
                    against: messages(&run.records, &against),
                    fires: usize::from(run.holds(fact) != matches!(reading.does, Does::Fires { .. })),
                    steps: [reading.step, at],
                    witness: Witness {
                        fact: fact.clone(),
                        schedules: [schedule(run), other.schedule],
                        runs: [run.clone(), lasso],
                    },
                };
                self.races[number] = Some(self.shorter(number, run, fact).unwrap_or(race).in_order());
            }
        }
    }

    /// Returns a race at the same place in a shorter run, if there is one.
    fn shorter(&mut self, number: usize, run: &LassoRun, fact: &LocatedFact) -> Option<Race> {
        if !self.shortens || run.records.len() > LONGEST {
            return None;
        }
        let (given, claim) = (schedule(run), Claim::Lasso { fact: fact.clone(), holds: run.holds(fact) });
        let short = shrink_loop(self.program, &given, &claim, &self.budget);
        if short == given {
            return None;
        }
        let run = check_lasso(self.program, &short, &self.budget).ok()?;
        let mut alone = PointSearch {
            program: self.program,
            places: &self.places[number..=number],
            budget: self.budget.clone(),
            left: self.left,
            races: vec![None],
            explained: BTreeSet::new(),
            shortens: false,
        };
        alone.look(&run, &[fact]);
        self.left = alone.left;
        alone.races.pop().flatten()
    }
}

impl Race {
    /// Puts the run in which the fact becomes permanently true first.
    fn in_order(mut self) -> Self {
        let is_first = self.witness.runs[0].holds(&self.witness.fact);
        if !is_first {
            self.witness.runs.swap(0, 1);
            self.witness.schedules.swap(0, 1);
            self.steps.swap(0, 1);
        }
        self
    }
}

fn schedule(run: &LassoRun) -> Schedule {
    let mut stem: Vec<_> = run.records.iter().map(|record| record.scheduled()).collect();
    let cycle = stem.split_off(run.stem);
    Schedule { stem, cycle }
}

/// Returns a step of the loop that shows whether a fact becomes permanently true. If it does not, the fact is false in
/// this step.
fn shows(run: &LassoRun, fact: &LocatedFact) -> Option<usize> {
    let holds = run.holds(fact);
    (run.stem..run.records.len()).find(|&step| {
        let record = &run.records[step];
        record.node == fact.node && record.derived.contains(&fact.fact) == holds
    })
}
