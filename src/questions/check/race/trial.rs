//! Proposes reorderings of a run in which a [`RaceSite`] may read something else.
//!
//! We start from one step of the *base run*, in which the rule of the site fires or fails. If it
//! fires because of `notin banned()`, for example, we look for another step of the node that has
//! `banned()`, and move the deliveries behind that fact to our step. Such a proposal is a *trial*.
//! The caller simulates it, and checks that the expected [`Flip`] occurs.

use crate::check::race::RaceSite;
use analysis::{Meeting, PointOfOrder, Sign};
use dedalus::program::{Fact, HeadTerm, LocatedFact, NodeId, Program, Rule, Value};
use itertools::{Itertools, izip};
use semantics::StepRecord;
use std::collections::BTreeSet;
use witness::provenance::FactPattern;
use witness::provenance::rules::{blocked_bodies, bodies, firings};
use witness::reorder::{DelayUntil, HappensBefore, Variation, deliver_earlier, deliver_later};
use witness::why::readings::{MessageArrival, ReadingFinder, RuleOutcome, RuleReading};

/// The maximum number of sets of deliveries to move from each side of a step.
const MAX_MOVES_PER_SIDE: usize = 6;

/// The run that trials vary, with its happens-before order and the provenance of its facts.
pub(super) struct BaseRun<'r> {
    pub program: &'r Program,
    pub records: &'r [StepRecord],
    pub causes: HappensBefore,
    pub provenance: ReadingFinder<'r>,
}

/// A variation of a run, and what must be different in it. A variation has the same steps, except
/// that some deliveries come earlier or later.
pub(super) struct RaceTrial {
    /// The steps of the variation.
    pub variation: Variation,
    /// What the rule must read differently.
    pub flip: Flip,
    /// The deliveries that are moved.
    pub moved: BTreeSet<MessageArrival>,
    /// The other deliveries on which the rule depends.
    pub against: BTreeSet<MessageArrival>,
}

/// What a rule reads differently in a variation than in the base run.
///
/// `holding` has facts that match the positive atoms of the rule, and `pattern` is its negated atom
/// with the variables bound.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Flip {
    /// The rule fires in the base run. In the corresponding step of the variation, the same facts
    /// are true, but a negated literal is false.
    Blocked { holding: Vec<Fact>, pattern: FactPattern },
    /// A negated literal prevents the rule from firing in the base run. In the corresponding step
    /// of the variation, the same facts are true and the rule fires. What the literal negates is
    /// true at the node in other steps.
    Unblocked { holding: Vec<Fact>, pattern: FactPattern },
    /// In the corresponding step of the variation, the same facts are true. But the rule no longer
    /// derives `head`, because the group of its aggregate has other members, or because a lattice
    /// cell that it reads with `exact` has another value.
    OtherHead { holding: BTreeSet<Fact>, head: Fact },
    /// Each of the facts is true at the node in some step, but they are never all true in the same
    /// step.
    Apart { facts: BTreeSet<Fact> },
}

impl Flip {
    /// Returns whether the flip occurs in a simulated variation, whose step `step_index`
    /// corresponds to the examined step of the base run.
    pub(super) fn occurs_in(
        &self,
        program: &Program,
        rule: &Rule,
        node: NodeId,
        records: &[StepRecord],
        step_index: usize,
    ) -> bool {
        let derived = match records.get(step_index) {
            Some(step) if step.node == node => &step.derived,
            _ => return false,
        };
        let location = Some(program.node_value(node));
        let node_steps = || records.iter().filter(|step| step.node == node);

        match self {
            Flip::Blocked { holding, pattern } => {
                holding.iter().all(|fact| derived.contains(fact))
                    && derived.iter().any(|fact| pattern.matches(fact))
            }
            Flip::Unblocked { holding, pattern } => {
                let positive: BTreeSet<Fact> = holding.iter().cloned().collect();
                if !derived.contains_all(&positive) {
                    return false;
                }
                let true_bodies = bodies(rule, location, &positive, derived);
                let fires = true_bodies.iter().any(|body| body.positive == *holding);
                let mut ever_derived = node_steps().flat_map(|step| &step.derived);
                fires && ever_derived.any(|fact| pattern.matches(fact))
            }
            Flip::OtherHead { holding, head } => {
                if !derived.contains_all(holding) {
                    return false;
                }
                // Both the positive and the negated atoms read all facts of the step.
                firings(rule, location, derived, derived).iter().all(|firing| firing.head != *head)
            }
            Flip::Apart { facts } => {
                let is_ever_true = |fact| node_steps().any(|step| step.derived.contains(fact));
                facts.iter().all(is_ever_true)
                    && !node_steps().any(|step| step.derived.contains_all(facts))
            }
        }
    }
}

/// An application of a rule in a step of the base run.
#[derive(Clone, Copy)]
struct Application<'a> {
    rule: &'a Rule,
    step: usize,
    head: &'a Fact,
    /// The facts that match the positive atoms. For an aggregate, those of the whole group.
    holding: &'a BTreeSet<Fact>,
}

impl BaseRun<'_> {
    /// Returns the trials for a site, in the step in which its rule fires or fails.
    pub(super) fn trials(&mut self, site: &RaceSite, reading: &RuleReading) -> Vec<RaceTrial> {
        let rule = &self.program.rules[reading.rule];
        let step = reading.step;
        let application = match (&reading.outcome, site) {
            (RuleOutcome::Fires { head, holding }, _) => Application { rule, step, head, holding },
            (RuleOutcome::Fails(wanted), RaceSite::Literal(point)) => {
                return self.unblock_rule(rule, step, point, wanted);
            }
            (RuleOutcome::Fails(_), RaceSite::Meeting(_)) => return Vec::new(),
        };
        match site {
            RaceSite::Literal(point) => match point.sign {
                Sign::Negated => self.block_rule(application, point),
                Sign::Exact => self.change_cell(application, point),
                Sign::Aggregated | Sign::Positive => self.grow_group(application, point),
            },
            RaceSite::Meeting(meeting) => self.prevent_meeting(application, meeting),
        }
    }

    /// Tries to let a rule derive `wanted`, by delaying the facts that its negated atom matches.
    fn unblock_rule(
        &mut self,
        rule: &Rule,
        step: usize,
        point: &PointOfOrder,
        wanted: &FactPattern,
    ) -> Vec<RaceTrial> {
        let Some(negated) = negated_index(rule, point) else { return Vec::new() };
        let records = self.records;
        let derived = &records[step].derived;

        let mut trials = Vec::new();
        for body in blocked_bodies(rule, self.location(step), wanted, derived) {
            let pattern = body.denied[negated].clone();
            let blocking = derived.iter().filter(|fact| pattern.matches(fact));
            let moved = self.deliveries_behind(step, blocking);
            let mut variations = deliver_later(records, step, &moved, DelayUntil::After);
            // Also try delaying the messages only until this step. With `banned()@next :- ban();`,
            // for example, a `ban()` that arrives in this very step no longer blocks the rule. If
            // the rule needs that message too, any later delivery would keep it from firing.
            variations.extend(deliver_later(records, step, &moved, DelayUntil::Step));

            let holding = body.positive.iter().cloned().collect();
            let flip = Flip::Unblocked { holding: body.positive, pattern };
            trials.extend(self.make_trials(variations, step, &holding, &flip, &moved));
        }
        trials
    }

    /// Tries to keep a rule from firing, with a fact that its negated atom matches.
    fn block_rule(&mut self, application: Application<'_>, point: &PointOfOrder) -> Vec<RaceTrial> {
        let Application { rule, step, holding, .. } = application;
        let Some(negated) = negated_index(rule, point) else { return Vec::new() };

        let mut trials = Vec::new();
        for body in bodies(rule, self.location(step), holding, &self.records[step].derived) {
            let pattern = &body.denied[negated];
            let positive = body.positive.iter().cloned().collect();
            let flip = Flip::Blocked { holding: body.positive, pattern: pattern.clone() };
            let blocking = |record: &StepRecord| singletons(record, |fact| pattern.matches(fact));
            trials.extend(self.move_into_step(step, &positive, &flip, blocking));
        }
        trials
    }

    /// Tries to let an `exact` literal read another value of the same lattice cell.
    fn change_cell(
        &mut self,
        application: Application<'_>,
        point: &PointOfOrder,
    ) -> Vec<RaceTrial> {
        let Application { step, head, holding, .. } = application;
        let (cells, rest): (BTreeSet<Fact>, BTreeSet<Fact>) =
            holding.iter().cloned().partition(|fact| fact.relation == point.relation);
        let is_other_value = |fact: &Fact| {
            fact.relation == point.relation
                && !cells.contains(fact)
                && cells.iter().any(|cell| cell_key(cell) == cell_key(fact))
        };
        let flip = Flip::OtherHead { holding: rest.clone(), head: head.clone() };
        self.move_into_step(step, &rest, &flip, |record| singletons(record, is_other_value))
    }

    /// Tries to change an aggregate, with members that its group has in other steps.
    fn grow_group(&mut self, application: Application<'_>, point: &PointOfOrder) -> Vec<RaceTrial> {
        let Application { rule, step, head, holding } = application;
        let location = self.location(step);
        let new_members = |record: &StepRecord| {
            // Both the positive and the negated atoms read all facts of that step.
            let members: BTreeSet<Fact> = firings(rule, location, &record.derived, &record.derived)
                .into_iter()
                .filter(|firing| is_same_group(rule, &firing.head, head))
                .flat_map(|firing| firing.holding)
                .filter(|fact| fact.relation == point.relation && !holding.contains(fact))
                .collect();
            if members.is_empty() { Vec::new() } else { vec![members] }
        };
        let flip = Flip::OtherHead { holding: holding.clone(), head: head.clone() };
        self.move_into_step(step, holding, &flip, new_members)
    }

    /// Tries to keep the facts of a join apart, by delaying each of them in turn.
    fn prevent_meeting(
        &mut self,
        application: Application<'_>,
        meeting: &Meeting,
    ) -> Vec<RaceTrial> {
        let Application { rule, step, holding, .. } = application;
        let mut trials = Vec::new();
        for body in bodies(rule, self.location(step), holding, &self.records[step].derived) {
            let atoms =
                rule.positive.iter().positions(|atom| meeting.literals.contains(&atom.span));
            let facts: BTreeSet<Fact> = atoms.map(|index| body.positive[index].clone()).collect();
            if facts.len() < 2 {
                continue;
            }

            let flip = Flip::Apart { facts: facts.clone() };
            for delayed in &facts {
                let moved = self.deliveries_behind(step, [delayed]);
                let variations = deliver_later(self.records, step, &moved, DelayUntil::After);
                let mut rest = facts.clone();
                rest.remove(delayed);
                trials.extend(self.make_trials(variations, step, &rest, &flip, &moved));
            }
        }
        trials
    }

    /// Tries to make facts from other steps of the same node true in `step`, by moving the
    /// deliveries behind them.
    ///
    /// `flipping_facts` returns sets of facts of such a step, each of which would cause the `flip`.
    fn move_into_step(
        &mut self,
        step: usize,
        holding: &BTreeSet<Fact>,
        flip: &Flip,
        flipping_facts: impl Fn(&StepRecord) -> Vec<BTreeSet<Fact>>,
    ) -> Vec<RaceTrial> {
        // On each side, the nearest steps come first.
        let records = self.records;
        let is_same_node = |index: &usize| records[*index].node == records[step].node;
        let later_steps: Vec<usize> = (step + 1..records.len()).filter(is_same_node).collect();
        let earlier_steps: Vec<usize> = (0..step).rev().filter(is_same_node).collect();

        let mut trials = Vec::new();
        'sides: for side in [later_steps, earlier_steps] {
            let mut tried = BTreeSet::new();
            for source in side {
                for facts in flipping_facts(&records[source]) {
                    if tried.len() >= MAX_MOVES_PER_SIDE {
                        continue 'sides;
                    }
                    let mut moved = self.deliveries_behind(source, &facts);
                    if source > step {
                        // What has arrived by `step` need not come any sooner.
                        moved.retain(|arrival| arrival.received > step);
                    }
                    if !tried.insert(moved.clone()) {
                        continue;
                    }

                    let variations = if source > step {
                        deliver_earlier(records, &self.causes, step, &moved)
                    } else {
                        deliver_later(records, step, &moved, DelayUntil::Step)
                    };
                    trials.extend(self.make_trials(variations, step, holding, flip, &moved));
                }
            }
        }
        trials
    }

    /// Makes a trial of each variation. The `moved` messages race against the latest other
    /// deliveries behind `holding`, which are the remaining facts that the rule reads in `step`.
    fn make_trials(
        &mut self,
        variations: Vec<Variation>,
        step: usize,
        holding: &BTreeSet<Fact>,
        flip: &Flip,
        moved: &BTreeSet<MessageArrival>,
    ) -> Vec<RaceTrial> {
        let mut against = self.deliveries_behind(step, holding);
        against.retain(|rival| moved.iter().all(|arrival| arrival.message != rival.message));
        let latest = against.iter().map(|rival| rival.received).max();
        against.retain(|rival| Some(rival.received) == latest);

        let trial = |variation| RaceTrial {
            variation,
            flip: flip.clone(),
            moved: moved.clone(),
            against: against.clone(),
        };
        variations.into_iter().map(trial).collect()
    }

    /// Returns the deliveries on which these facts of a step depend directly.
    fn deliveries_behind<'f>(
        &mut self,
        step: usize,
        facts: impl IntoIterator<Item = &'f Fact>,
    ) -> BTreeSet<MessageArrival> {
        let node = self.records[step].node;
        let mut deliveries = BTreeSet::new();
        for fact in facts {
            deliveries.extend(self.provenance.arrivals(node, fact, step));
        }
        deliveries
    }

    /// Returns the node of a step, as the location at which rules are evaluated.
    fn location(&self, step: usize) -> Option<Value> {
        Some(self.program.node_value(self.records[step].node))
    }
}

/// Returns the index of a literal among the negated atoms of its rule, if it is one of them.
fn negated_index(rule: &Rule, point: &PointOfOrder) -> Option<usize> {
    rule.negative.iter().position(|atom| atom.span == point.span)
}

/// Returns each wanted fact of a step in a set of its own.
fn singletons(step: &StepRecord, is_wanted: impl Fn(&Fact) -> bool) -> Vec<BTreeSet<Fact>> {
    let wanted = step.derived.iter().filter(|fact| is_wanted(fact));
    wanted.map(|fact| BTreeSet::from([fact.clone()])).collect()
}

/// Returns the columns that identify a lattice cell: all but the last, which has its value.
fn cell_key(fact: &Fact) -> &[Value] {
    &fact.values[..fact.values.len() - 1]
}

/// Returns whether two heads of a rule agree in all columns that are not aggregated.
fn is_same_group(rule: &Rule, first: &Fact, second: &Fact) -> bool {
    izip!(&rule.head.terms, &first.values, &second.values)
        .all(|(term, left, right)| matches!(term, HeadTerm::Aggregate(_)) || left == right)
}

/// Returns the messages of some deliveries, each with its sender.
pub(super) fn messages(
    records: &[StepRecord],
    arrivals: &BTreeSet<MessageArrival>,
) -> BTreeSet<(LocatedFact, NodeId)> {
    arrivals.iter().map(|arrival| (arrival.message.clone(), records[arrival.sent].node)).collect()
}
