//! Explains why a fact is in the outcome of a run with faults, or why it is not.
//!
//! A *claim* says that a fact holds at a point of the run, or that no fact of a pattern holds.
//!
//! - A fact that holds is explained by one rule that derives it, by a message, or by the facts of
//!   the program. For an aggregate, all members of the group count.
//! - A fact that does not hold is explained by every rule that could derive it, each with the first
//!   literal that fails. Lost messages are another explanation.
//!
//! Each claim is explained once, so the explanation is a graph. Claims that a fact holds have no
//! cycles, because each depends on facts of lower rank or of an earlier round ([`moment`]). Claims
//! that no fact holds may have cycles if rules depend on one another. Such facts are an unfounded
//! set.

mod moment;

pub use witness::provenance::Pattern;

use dedalus::program::{Fact, NodeId, Program, Rule};
use dedalus::source::Span;
use moment::Moments;
use semantics::budget::Budget;
use semantics::rounds::global::Global;
use semantics::rounds::specification::{FaultSet, Specification};
use semantics::rounds::{Run, RunError, Sent, given, run};
use std::collections::BTreeSet;
use witness::provenance::rules::failures;
use witness::provenance::{self, Failure, Firing, Moment, Reasons, Site};

/// A point in a run to which a claim refers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum When {
    /// The round with this number.
    Round(u64),
    /// The snapshot that observer rules saw in an earlier round, which a rule names.
    Observed(u64),
    /// A later round that a rule names. None of its facts exist yet.
    Later(u64),
    /// The snapshot that observer rules see after the last round.
    End,
}

/// A claim that can be explained. Facts and patterns have their location as first value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Claim {
    /// The fact holds.
    Holds(Fact, When),
    /// No fact that matches the pattern holds.
    Absent(Pattern, When),
    /// The rule at this position derives no fact that matches the pattern.
    Fails(Span, Pattern, When),
    /// A message that was sent in this round is lost.
    Lost(Sent, u64),
    /// The condition at this position does not hold.
    Condition(Span),
}

/// The kind of explanation of a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum How {
    /// The program text gives the fact.
    Given,
    /// The rule at this position derives the fact. For a [`Claim::Fails`], this is the rule that
    /// fails.
    Rule(Span),
    /// The fact was delivered. This node sent it in this round, by the rule at this position.
    Sent(NodeId, u64, Span),
    /// The rule at this position has persisted the fact since this round.
    Kept(u64, Span),
    /// A fault: a message was lost, or a node crashed or stopped.
    Fault,
    /// Observer rules saw the fact in an earlier round. This is not explained further.
    Observed,
    /// No rule and no message could provide the fact.
    Nothing,
    /// Each dependency is a rule that does not derive the fact, or a lost message.
    NoRule,
    /// The claim is about a literal that fails, and needs no explanation.
    Literal,
    /// The claim is not explained, because the explanation became too large or the budget was
    /// exhausted.
    Cut,
}

/// A claim with its explanation.
pub type Reason = provenance::Reason<Claim, How>;

/// A complete explanation. The first reason explains the requested fact.
#[derive(Debug, Clone)]
pub struct Why {
    /// All reasons. They refer to each other by index.
    pub reasons: Vec<Reason>,
}

/// Maximum number of claims in an explanation.
const MAX_REASONS: usize = 5_000;

/// Maximum number of failures that are listed for one rule.
const MAX_FAILURES: usize = 4;

impl Why {
    /// Returns whether the fact is in the outcome.
    pub fn holds(&self) -> bool {
        matches!(self.reasons[0].claim, Claim::Holds(..))
    }
}

/// Explains why a fact is in the outcome of a run with faults, or why it is not. The first value of
/// `fact` is its location. `of` is the run with its faults.
///
/// # Errors
/// Fails if the budget is exhausted while earlier rounds are simulated again.
pub fn why(
    program: &Program,
    specification: &Specification,
    of: (&Run, &FaultSet),
    fact: &Fact,
    budget: &Budget,
) -> Result<Why, RunError> {
    let global = Global::new(program);
    let (explained, faults) = of;
    let mut observed: Vec<BTreeSet<Fact>> = Vec::new();
    for &round in
        global.observed_rounds.iter().filter(|&&round| (1..=specification.eot).contains(&round))
    {
        // The snapshot of a round does not depend on later rounds.
        let until =
            Specification { eot: round, eff: specification.eff.min(round), ..*specification };
        observed.resize(round as usize, BTreeSet::new());
        observed[round as usize - 1] = run(program, &global, &until, faults, budget)?.outcome;
    }
    let moments =
        Moments::new(program, &global, explained, faults, specification.crash_mode, &observed);
    let explainer = Explainer { program, global: &global, run: explained, moments };
    let claim = if explained.outcome.contains(fact) {
        Claim::Holds(fact.clone(), When::End)
    } else {
        Claim::Absent(Pattern::of(fact), When::End)
    };
    let mut reasons = Reasons::of(claim, How::Cut);
    let mut at = 0;
    // Claims that are not explained in time keep the explanation [`How::Cut`].
    while at < reasons.len() && at < MAX_REASONS && budget.check().is_ok() {
        let (how, parts) = explainer.explained(reasons.claim(at));
        reasons.explain(at, how, parts);
        at += 1;
    }
    Ok(Why { reasons: reasons.into_list() })
}

struct Explainer<'g> {
    program: &'g Program,
    global: &'g Global,
    run: &'g Run,
    moments: Moments<'g>,
}

type Explained = (How, Vec<Claim>);

impl Explainer<'_> {
    fn explained(&self, claim: &Claim) -> Explained {
        match claim {
            Claim::Holds(_, When::Observed(_)) | Claim::Absent(_, When::Observed(_)) => {
                (How::Observed, Vec::new())
            }
            Claim::Absent(_, When::Later(_)) => (How::Nothing, Vec::new()),
            Claim::Holds(fact, when) => self.present(fact, *when),
            Claim::Absent(pattern, when) => self.absent(pattern, *when),
            Claim::Fails(span, pattern, when) => self.failing(*span, pattern, *when),
            Claim::Lost(..) => (How::Fault, Vec::new()),
            Claim::Condition(_) => (How::Literal, Vec::new()),
        }
    }

    fn moment(&self, when: When) -> &Moment<'_> {
        match when {
            When::Round(round) => &self.moments.rounds[round as usize - 1],
            When::Observed(_) | When::Later(_) | When::End => &self.moments.end,
        }
    }

    /// Returns the round whose facts observer rules see for a location.
    fn seen_in(&self, location: Option<dedalus::program::Value>) -> u64 {
        self.moments.last_round(location.and_then(|value| self.program.node_of(value))) as u64
    }

    fn present(&self, fact: &Fact, when: When) -> Explained {
        let moment = self.moment(when);
        let rank = moment.rank_of(fact);
        if rank.is_some_and(|rank| rank > 0) {
            let Some((rule, firing)) = moment.derivation(fact) else {
                return (How::Nothing, Vec::new());
            };
            return (How::Rule(rule.span), self.parts(&firing, when));
        }
        match when {
            When::End if Some(fact.relation) == self.global.crash => (How::Fault, Vec::new()),
            // Observer rules see the facts of the node's last step.
            When::End => {
                self.present(fact, When::Round(self.seen_in(fact.values.first().copied()).max(1)))
            }
            When::Round(round) => self.arrived(fact, round),
            When::Observed(_) | When::Later(_) => (How::Observed, Vec::new()),
        }
    }

    /// Explains a fact that holds before any rule of its round is applied.
    fn arrived(&self, fact: &Fact, round: u64) -> Explained {
        if given(self.program, round).contains(fact) || round == 1 {
            return (How::Given, Vec::new());
        }
        let mut since = round;
        let mut keeper = None;
        while since > 1 {
            let before = self.moment(When::Round(since - 1));
            let Some((rule, firing)) = before.consequence(fact) else { break };
            let itself = firing.holding.len() <= 2
                && firing.holding.contains(fact)
                && firing.absent.is_empty();
            if !itself {
                if keeper.is_none() {
                    return (How::Rule(rule.span), self.parts(&firing, When::Round(since - 1)));
                }
                break;
            }
            keeper = Some(rule.span);
            since -= 1;
        }
        if let Some(span) = keeper {
            return (How::Kept(since, span), vec![Claim::Holds(fact.clone(), When::Round(since))]);
        }
        let to = fact.values.first().and_then(|&value| self.program.node_of(value));
        let before = &self.run.rounds[round as usize - 2];
        let sent = before.sent.iter().find(|sent| {
            !sent.lost
                && Some(sent.to) == to
                && sent.fact.relation == fact.relation
                && sent.fact.values[..] == fact.values[1..]
        });
        let Some(sent) = sent else { return (How::Nothing, Vec::new()) };
        let moment = self.moment(When::Round(round - 1));
        let values =
            std::iter::once(self.program.node_value(sent.from)).chain(fact.values.iter().copied());
        let values: Box<[_]> = values.collect();
        let fired = moment
            .deriving(false)
            .filter(|rule| self.global.arriving(rule.head.relation) == Some(fact.relation));
        let fired =
            fired.map(|rule| Fact { relation: rule.head.relation, values: values.clone() }).next();
        match fired.and_then(|fact| moment.consequence(&fact)) {
            Some((rule, firing)) => (
                How::Sent(sent.from, round - 1, rule.span),
                self.parts(&firing, When::Round(round - 1)),
            ),
            None => (How::Nothing, Vec::new()),
        }
    }

    /// Returns the claims on which a derivation depends, without the auxiliary relations of
    /// [`Global`].
    fn parts(&self, firing: &Firing, when: When) -> Vec<Claim> {
        let holding = firing.holding.iter().filter(|fact| !self.is_guard(fact.relation)).map(
            |fact| match self.copied(fact.relation) {
                Some((relation, round)) => Claim::Holds(
                    Fact { relation, values: fact.values.clone() },
                    self.named(relation, round, when),
                ),
                None => self.placed(fact, when),
            },
        );
        let absent = firing.absent.iter().filter(|pattern| !self.is_guard(pattern.relation));
        let absent = absent.map(|pattern| self.denied(pattern, when));
        holding.chain(absent).collect()
    }

    /// Claims that a fact holds. If observer rules see it in the last round, the claim refers to
    /// the last step of its node.
    fn placed(&self, fact: &Fact, when: When) -> Claim {
        let when = match when {
            When::End if self.is_of_a_round(fact.relation) => {
                When::Round(self.seen_in(fact.values.first().copied()).max(1))
            }
            when => when,
        };
        Claim::Holds(fact.clone(), when)
    }

    fn denied(&self, pattern: &Pattern, when: When) -> Claim {
        if let Some((relation, round)) = self.copied(pattern.relation) {
            return Claim::Absent(
                Pattern { relation, ..pattern.clone() },
                self.named(relation, round, when),
            );
        }
        let when = match when {
            When::End if self.is_of_a_round(pattern.relation) => {
                When::Round(self.seen_in(pattern.values.first().copied().flatten()).max(1))
            }
            when => when,
        };
        Claim::Absent(pattern.clone(), when)
    }

    fn is_of_a_round(&self, relation: dedalus::program::RelationId) -> bool {
        (relation.0 as usize) < self.program.relations.len()
            && !self.program.relation(relation).observer
    }

    /// Returns the point in the run to which an atom refers that names a round.
    fn named(&self, relation: dedalus::program::RelationId, round: u64, now: When) -> When {
        let now = if let When::Round(now) = now { now } else { self.run.rounds.len() as u64 };
        if round >= now {
            When::Later(round)
        } else if round == 0 {
            When::Observed(0)
        } else if self.program.relation(relation).observer {
            When::Observed(round)
        } else {
            When::Round(round)
        }
    }

    fn is_guard(&self, relation: dedalus::program::RelationId) -> bool {
        [self.global.stepping, self.global.network, self.global.stopped].contains(&relation)
    }

    fn copied(
        &self,
        copy: dedalus::program::RelationId,
    ) -> Option<(dedalus::program::RelationId, u64)> {
        self.global
            .copies()
            .find(|&(_, _, of)| of == copy)
            .map(|(relation, round, _)| (relation, round))
    }

    fn absent(&self, pattern: &Pattern, when: When) -> Explained {
        if self.is_guard(pattern.relation) || Some(pattern.relation) == self.global.crash {
            return (How::Fault, Vec::new());
        }
        // Observer rules see the facts of the node's last step.
        let relation = self.program.relations.get(pattern.relation.0 as usize);
        if matches!(when, When::End) && relation.is_some_and(|relation| !relation.observer) {
            return self.absent(
                pattern,
                When::Round(self.seen_in(pattern.values.first().copied().flatten()).max(1)),
            );
        }
        let mut parts = Vec::new();
        let moment = self.moment(when);
        let fails = |rule: &Rule, pattern: Pattern, when| Claim::Fails(rule.span, pattern, when);
        for rule in moment.deriving(true).filter(|rule| rule.head.relation == pattern.relation) {
            parts.push(fails(rule, pattern.clone(), when));
        }
        if let When::Round(round) = when
            && round > 1
        {
            let sent = self.run.rounds[round as usize - 2].sent.iter().filter(|sent| sent.lost);
            for sent in sent {
                if pattern.matches(&semantics::rounds::located(self.program, sent.to, &sent.fact)) {
                    parts.push(Claim::Lost(sent.clone(), round - 1));
                }
            }
            let earlier = When::Round(round - 1);
            for rule in self.moment(earlier).deriving(false) {
                if rule.head.relation == pattern.relation {
                    parts.push(fails(rule, pattern.clone(), earlier));
                } else if self.global.arriving(rule.head.relation) == Some(pattern.relation) {
                    parts.push(fails(rule, pattern.sent_as(rule.head.relation), earlier));
                }
            }
        }
        // Omit rules that do derive the fact, whose message was lost, and rules whose head can
        // never match.
        parts.retain(|part| match part {
            Claim::Fails(span, pattern, when) => !self.failures(*span, pattern, *when).is_empty(),
            _ => true,
        });
        (if parts.is_empty() { How::Nothing } else { How::NoRule }, parts)
    }

    fn failures(&self, span: Span, pattern: &Pattern, when: When) -> Vec<Failure> {
        let moment = self.moment(when);
        let rules = moment
            .rules
            .iter()
            .filter(|rule| rule.span == span && rule.head.relation == pattern.relation);
        rules
            .flat_map(|rule| failures(rule, Site::default(), pattern, &moment.facts, MAX_FAILURES))
            .collect()
    }

    fn failing(&self, span: Span, pattern: &Pattern, when: When) -> Explained {
        let deductive = self.moment(when).deriving(true).any(|rule| rule.span == span);
        let found = self.failures(span, pattern, when).into_iter();
        let parts = found.map(|failure| match failure {
            Failure::Missing(pattern) => self.denied(&pattern, when),
            Failure::Present(fact) => match self.copied(fact.relation) {
                Some((relation, round)) => Claim::Holds(
                    Fact { relation, values: fact.values },
                    self.named(relation, round, when),
                ),
                None => self.placed(&fact, when),
            },
            Failure::Condition(span) => Claim::Condition(span),
            Failure::Other(fact) => match when {
                When::Round(round) if !deductive && self.is_of_a_round(fact.relation) => {
                    Claim::Holds(fact, When::Round(round + 1))
                }
                _ if deductive => Claim::Holds(fact, when),
                _ => Claim::Condition(span),
            },
        });
        (How::Rule(span), parts.collect())
    }
}
