//! Tries one place where the order may matter, in one run. Finds out what the rule could have read
//! instead, and constructs runs in which it reads that.

use crate::check::race::RaceSite;
use analysis::Sign;
use dedalus::program::{Fact, HeadTerm, LocatedFact, NodeId, Program, Rule};
use semantics::StepRecord;
use std::collections::BTreeSet;
use witness::provenance::Pattern;
use witness::provenance::rules::{bodies, denied_bodies, firings};
use witness::reorder::{Causes, Until, Variation, later, sooner};
use witness::why::readings::{Arrival, Does, Reader, Reading};

/// The maximum number of sets of other facts to try before and after a step.
const MAX_OTHERS: usize = 6;

/// A run, with its causes and explanations.
pub struct Seen<'r> {
    pub program: &'r Program,
    pub records: &'r [StepRecord],
    pub causes: Causes,
    pub reader: Reader<'r>,
}

/// A variation of a run, and what must be different in it.
pub struct Trial {
    /// The steps of the variation.
    pub variation: Variation,
    /// What the rule must read differently.
    pub flip: Flip,
    /// The deliveries that are moved.
    pub moved: BTreeSet<Arrival>,
    /// The other deliveries on which the rule depends.
    pub against: BTreeSet<Arrival>,
}

/// What a rule reads differently in another run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Flip {
    /// The rule fires in the first run. In the corresponding step of the other run, the same facts
    /// are true, but a negated literal is false.
    Denied { holding: Vec<Fact>, pattern: Pattern },
    /// A negated literal prevents the rule from firing in the first run. In the corresponding step
    /// of the other run, the same facts are true and the rule fires. What the literal negates is
    /// true at the node in other steps.
    Fires { holding: Vec<Fact>, pattern: Pattern },
    /// In the corresponding step of the other run, the same facts are true. But there are other
    /// facts of their group, so the rule derives another fact.
    Group { holding: BTreeSet<Fact>, head: Fact },
    /// Each of the facts is true at the node in some step, but they are never all true in the same
    /// step.
    Apart { facts: BTreeSet<Fact> },
}

impl Flip {
    /// Whether this is true in a run. Its step `at` corresponds to the step under examination.
    pub fn is_in(
        &self,
        program: &Program,
        rule: &Rule,
        node: NodeId,
        records: &[StepRecord],
        at: usize,
    ) -> bool {
        let Some(step) = records.get(at).filter(|step| step.node == node) else { return false };
        match self {
            Flip::Denied { holding, pattern } => {
                holding.iter().all(|fact| step.derived.contains(fact))
                    && step.derived.iter().any(|fact| pattern.matches(fact))
            }
            Flip::Fires { holding, pattern } => {
                let mut of_node = records.iter().filter(|record| record.node == node);
                let denied =
                    |record: &StepRecord| record.derived.iter().any(|fact| pattern.matches(fact));
                let known = holding.iter().cloned().collect::<BTreeSet<Fact>>();
                let place = Some(program.node_value(node));
                known.is_subset(&step.derived)
                    && bodies(rule, place, &known, &step.derived)
                        .iter()
                        .any(|body| body.positive == *holding)
                    && of_node.any(denied)
            }
            Flip::Group { holding, head } => {
                let place = Some(program.node_value(node));
                holding.is_subset(&step.derived)
                    && firings(rule, place, &step.derived, &step.derived)
                        .iter()
                        .all(|firing| firing.head != *head)
            }
            Flip::Apart { facts } => {
                let of_node = || records.iter().filter(|record| record.node == node);
                facts.iter().all(|fact| of_node().any(|record| record.derived.contains(fact)))
                    && !of_node().any(|record| facts.is_subset(&record.derived))
            }
        }
    }
}

impl Seen<'_> {
    fn value(&self, step: usize) -> Option<dedalus::program::Value> {
        Some(self.program.node_value(self.records[step].node))
    }

    /// Returns the variations to try for a place in the rule of a reading.
    pub fn trials(&mut self, place: &RaceSite, reading: &Reading) -> Vec<Trial> {
        match &reading.does {
            Does::Fires { head, holding } => self.of_firing(place, reading, head, holding),
            Does::Fails(wanted) => self.of_failure(place, reading, wanted),
        }
    }

    fn of_failure(&mut self, place: &RaceSite, reading: &Reading, wanted: &Pattern) -> Vec<Trial> {
        let (records, step) = (self.records, reading.step);
        let rule = &self.program.rules[reading.rule.0 as usize];
        let RaceSite::Literal(point) = place else { return Vec::new() };
        let Some(number) = rule.negative.iter().position(|atom| atom.span == point.span) else {
            return Vec::new();
        };
        let mut trials = Vec::new();
        for body in denied_bodies(rule, self.value(step), wanted, &records[step].derived) {
            let mut supply = BTreeSet::new();
            for fact in
                records[step].derived.iter().filter(|fact| body.denied[number].matches(fact))
            {
                supply.extend(self.reader.arrivals(records[step].node, fact, step));
            }
            let holding: BTreeSet<Fact> = body.positive.iter().cloned().collect();
            let against = self.trigger(step, &holding, &supply);
            let flip = Flip::Fires { holding: body.positive, pattern: body.denied[number].clone() };
            // The second kind is needed if the negated fact becomes true one step after the
            // messages that the rule also reads.
            let after = later(records, step, &supply, Until::After).into_iter();
            let variations = after.chain(later(records, step, &supply, Until::Step));
            trials.extend(variations.map(|variation| Trial {
                variation,
                flip: flip.clone(),
                moved: supply.clone(),
                against: against.clone(),
            }));
        }
        trials
    }

    fn of_firing(
        &mut self,
        place: &RaceSite,
        reading: &Reading,
        head: &Fact,
        holding: &BTreeSet<Fact>,
    ) -> Vec<Trial> {
        let (program, records) = (self.program, self.records);
        let rule = &program.rules[reading.rule.0 as usize];
        let derived = &records[reading.step].derived;
        match place {
            RaceSite::Literal(point) if point.sign == Sign::Negated => {
                let Some(number) = rule.negative.iter().position(|atom| atom.span == point.span)
                else {
                    return Vec::new();
                };
                let met = bodies(rule, self.value(reading.step), holding, derived);
                met.into_iter()
                    .flat_map(|body| {
                        let pattern = body.denied[number].clone();
                        let holding: BTreeSet<Fact> = body.positive.iter().cloned().collect();
                        let flip =
                            Flip::Denied { holding: body.positive, pattern: pattern.clone() };
                        let others = |step: &StepRecord| -> Vec<BTreeSet<Fact>> {
                            let matching = step.derived.iter().filter(|fact| pattern.matches(fact));
                            matching.map(|fact| BTreeSet::from([fact.clone()])).collect()
                        };
                        self.otherwise(reading.step, &holding, &flip, others)
                    })
                    .collect()
            }
            RaceSite::Literal(point) if point.sign == Sign::Exact => {
                // Look for other values of the same cells.
                let (read, holding): (BTreeSet<Fact>, BTreeSet<Fact>) =
                    holding.iter().cloned().partition(|fact| fact.relation == point.relation);
                let flip = Flip::Group { holding: holding.clone(), head: head.clone() };
                let cell = |fact: &Fact| fact.values[..fact.values.len() - 1].to_vec();
                let others = |step: &StepRecord| -> Vec<BTreeSet<Fact>> {
                    let is_other = |fact: &&Fact| {
                        fact.relation == point.relation
                            && !read.contains(*fact)
                            && read.iter().any(|own| cell(own) == cell(fact))
                    };
                    step.derived
                        .iter()
                        .filter(is_other)
                        .map(|fact| BTreeSet::from([fact.clone()]))
                        .collect()
                };
                self.otherwise(reading.step, &holding, &flip, others)
            }
            RaceSite::Literal(point) => {
                let same_group = |other: &Fact| {
                    let columns = rule.head.terms.iter().zip(other.values.iter().zip(&head.values));
                    columns
                        .into_iter()
                        .all(|(term, (a, b))| matches!(term, HeadTerm::Aggregate(_)) || a == b)
                };
                let at = self.value(reading.step);
                let flip = Flip::Group { holding: holding.clone(), head: head.clone() };
                let others = |step: &StepRecord| -> Vec<BTreeSet<Fact>> {
                    let fired = firings(rule, at, &step.derived, &step.derived).into_iter();
                    let members = fired
                        .filter(|firing| same_group(&firing.head))
                        .flat_map(|firing| firing.holding);
                    let more: BTreeSet<Fact> = members
                        .filter(|fact| fact.relation == point.relation && !holding.contains(fact))
                        .collect();
                    if more.is_empty() { Vec::new() } else { vec![more] }
                };
                self.otherwise(reading.step, holding, &flip, others)
            }
            RaceSite::Meeting(meeting) => {
                let meets =
                    |number: &usize| meeting.literals.contains(&rule.positive[*number].span);
                let literals: Vec<usize> = (0..rule.positive.len()).filter(meets).collect();
                let met = bodies(rule, self.value(reading.step), holding, derived);
                met.into_iter()
                    .flat_map(|body| {
                        let facts: BTreeSet<Fact> =
                            literals.iter().map(|&number| body.positive[number].clone()).collect();
                        self.apart(reading.step, facts)
                    })
                    .collect()
            }
        }
    }

    /// Returns variations in which a literal reads something else. `others` returns sets of facts
    /// of a step. Each set would change what the literal reads.
    fn otherwise(
        &mut self,
        step: usize,
        holding: &BTreeSet<Fact>,
        flip: &Flip,
        others: impl Fn(&StepRecord) -> Vec<BTreeSet<Fact>>,
    ) -> Vec<Trial> {
        let records = self.records;
        let node = records[step].node;
        let of_node = |index: &usize| records[*index].node == node;
        let after: Vec<usize> = (step + 1..records.len()).filter(of_node).collect();
        let before: Vec<usize> = (0..step).rev().filter(of_node).collect();
        let mut trials = Vec::new();
        for side in [after, before] {
            let mut met: BTreeSet<BTreeSet<Arrival>> = BTreeSet::new();
            let all = side
                .into_iter()
                .flat_map(|other| others(&records[other]).into_iter().map(move |of| (other, of)));
            for (other, facts) in all {
                if met.len() >= MAX_OTHERS {
                    break;
                }
                let mut supply = BTreeSet::new();
                for fact in facts {
                    supply.extend(self.reader.arrivals(node, &fact, other));
                }
                supply.retain(|arrival| arrival.at > step || other < step);
                if !met.insert(supply.clone()) {
                    continue;
                }
                let variations = if other > step {
                    sooner(records, &self.causes, step, &supply)
                } else {
                    later(records, step, &supply, Until::Step)
                };
                let against = self.trigger(step, holding, &supply);
                trials.extend(variations.into_iter().map(|variation| Trial {
                    variation,
                    flip: flip.clone(),
                    moved: supply.clone(),
                    against: against.clone(),
                }));
            }
        }
        trials
    }

    /// Returns variations in which these facts do not meet. They are all true in `step`.
    fn apart(&mut self, step: usize, facts: BTreeSet<Fact>) -> Vec<Trial> {
        let mut trials = Vec::new();
        if facts.len() < 2 {
            return trials;
        }
        let node = self.records[step].node;
        let flip = Flip::Apart { facts: facts.clone() };
        for late in &facts {
            let supply = self.reader.arrivals(node, late, step);
            let rest: BTreeSet<Fact> = facts.iter().filter(|fact| *fact != late).cloned().collect();
            let against = self.trigger(step, &rest, &supply);
            trials.extend(later(self.records, step, &supply, Until::After).into_iter().map(
                |variation| Trial {
                    variation,
                    flip: flip.clone(),
                    moved: supply.clone(),
                    against: against.clone(),
                },
            ));
        }
        trials
    }

    /// Returns the last deliveries on which some facts of a step depend, except for the messages
    /// `but`.
    fn trigger(
        &mut self,
        step: usize,
        facts: &BTreeSet<Fact>,
        but: &BTreeSet<Arrival>,
    ) -> BTreeSet<Arrival> {
        let node = self.records[step].node;
        let mut found = BTreeSet::new();
        for fact in facts {
            found.extend(self.reader.arrivals(node, fact, step));
        }
        let is_other = |arrival: &Arrival| but.iter().all(|other| other.message != arrival.message);
        found.retain(is_other);
        let last = found.iter().map(|arrival| arrival.at).max();
        found.retain(|arrival| Some(arrival.at) == last);
        found
    }
}

/// Returns the messages of some deliveries, each with its sender.
pub fn messages(
    records: &[StepRecord],
    arrivals: &BTreeSet<Arrival>,
) -> BTreeSet<(LocatedFact, NodeId)> {
    arrivals.iter().map(|arrival| (arrival.message.clone(), records[arrival.sent].node)).collect()
}
