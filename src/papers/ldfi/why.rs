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
//! cycles, because each depends on facts that the fixpoint derives earlier, or on an earlier round
//! ([`moment`]). Claims that no fact holds may have cycles if rules depend on one another. Such
//! facts are an *unfounded set*: they could only be derived from each other, so none holds.

mod moment;

pub use witness::provenance::FactPattern;

use dedalus::program::{Fact, NodeId, Program, RelationId, Value};
use dedalus::source::Span;
use moment::Moments;
use semantics::budget::Budget;
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::{FaultSet, Specification};
use semantics::rounds::{RoundError, RoundMessage, SynchronousRun, given_facts, located, run};
use std::collections::BTreeSet;
use witness::provenance::rules::failures;
use witness::provenance::{self, Firing, ProvenanceGraph, RankedMoment, RuleFailure};

/// A point in a run to which a claim refers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RunPoint {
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
pub enum LineageClaim {
    /// The fact holds.
    Holds(Fact, RunPoint),
    /// No fact that matches the pattern holds.
    Absent(FactPattern, RunPoint),
    /// The rule at this position derives no fact that matches the pattern.
    Fails(Span, FactPattern, RunPoint),
    /// A message that was sent in this round is lost.
    Lost(RoundMessage, u64),
    /// The condition at this position does not hold.
    Condition(Span),
}

/// The kind of explanation of a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineageCause {
    /// The program text gives the fact.
    Given,
    /// The rule at this position derives the fact. For a [`LineageClaim::Fails`], this is the rule
    /// that fails.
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
pub type LineageReason = provenance::ProvenanceNode<LineageClaim, LineageCause>;

/// A complete explanation. The first reason explains the requested fact.
#[derive(Debug, Clone)]
pub struct RoundsExplanation {
    /// All reasons. They refer to each other by index.
    pub reasons: Vec<LineageReason>,
}

/// Maximum number of claims in an explanation.
const MAX_REASONS: usize = 5_000;

/// Maximum number of failures that are listed for one rule.
const MAX_FAILURES: usize = 4;

impl RoundsExplanation {
    /// Returns whether the fact is in the outcome.
    pub fn holds(&self) -> bool {
        matches!(self.reasons[0].claim, LineageClaim::Holds(..))
    }
}

/// Explains why a fact is in the outcome of a run with faults, or why it is not. The first value of
/// `fact` is its location. `explained` is the run, and `faults` are its faults.
///
/// # Errors
/// Fails if the budget is exhausted while earlier rounds are simulated again.
pub fn why(
    program: &Program,
    specification: &Specification,
    explained: &SynchronousRun,
    faults: &FaultSet,
    fact: &Fact,
    budget: &Budget,
) -> Result<RoundsExplanation, RoundError> {
    let global = RoundProgram::new(program);
    let mut observed: Vec<BTreeSet<Fact>> = Vec::new();
    for &round in
        global.observed_rounds.iter().filter(|&&round| (1..=specification.eot).contains(&round))
    {
        // The snapshot of a round does not depend on later rounds.
        let prefix =
            Specification { eot: round, eff: specification.eff.min(round), ..*specification };
        observed.resize(round as usize, BTreeSet::new());
        observed[round as usize - 1] = run(program, &global, &prefix, faults, budget)?.outcome;
    }

    let moments =
        Moments::new(program, &global, explained, faults, specification.crash_mode, &observed);
    let explainer = Explainer { program, global: &global, run: explained, moments };
    let claim = if explained.outcome.contains(fact) {
        LineageClaim::Holds(fact.clone(), RunPoint::End)
    } else {
        LineageClaim::Absent(FactPattern::from_fact(fact), RunPoint::End)
    };

    let mut reasons = ProvenanceGraph::new(claim, LineageCause::Cut);
    let mut index = 0;
    // Claims that are not explained in time keep the explanation [`LineageCause::Cut`].
    while index < reasons.len() && index < MAX_REASONS && budget.check().is_ok() {
        let (how, premises) = explainer.explain(reasons.claim(index));
        reasons.explain(index, how, premises);
        index += 1;
    }
    Ok(RoundsExplanation { reasons: reasons.into_list() })
}

struct Explainer<'g> {
    program: &'g Program,
    global: &'g RoundProgram,
    run: &'g SynchronousRun,
    moments: Moments<'g>,
}

/// Why a claim is true, and the claims from which it follows.
type Justification = (LineageCause, Vec<LineageClaim>);

/// Returns whether a firing is like that of `p(X)@next :- p(X);`. It may read one more fact,
/// because [`RoundProgram`] adds a guard to the body.
fn only_persists(firing: &Firing, fact: &Fact) -> bool {
    firing.holding.len() <= 2 && firing.holding.contains(fact) && firing.absent.is_empty()
}

impl Explainer<'_> {
    fn explain(&self, claim: &LineageClaim) -> Justification {
        match claim {
            LineageClaim::Holds(_, RunPoint::Observed(_))
            | LineageClaim::Absent(_, RunPoint::Observed(_)) => {
                (LineageCause::Observed, Vec::new())
            }
            LineageClaim::Absent(_, RunPoint::Later(_)) => (LineageCause::Nothing, Vec::new()),
            LineageClaim::Holds(fact, when) => self.explain_presence(fact, *when),
            LineageClaim::Absent(pattern, when) => self.explain_absence(pattern, *when),
            LineageClaim::Fails(span, pattern, when) => self.explain_failure(*span, pattern, *when),
            LineageClaim::Lost(..) => (LineageCause::Fault, Vec::new()),
            LineageClaim::Condition(_) => (LineageCause::Literal, Vec::new()),
        }
    }

    fn moment(&self, when: RunPoint) -> &RankedMoment<'_> {
        match when {
            RunPoint::Round(round) => &self.moments.rounds[round as usize - 1],
            RunPoint::Observed(_) | RunPoint::Later(_) | RunPoint::End => &self.moments.end,
        }
    }

    /// Returns the round whose facts observer rules see for a location.
    fn last_step_at(&self, location: Option<Value>) -> RunPoint {
        let node = location.and_then(|value| self.program.node_of(value));
        // A node that stops before its first step is explained by round 1.
        RunPoint::Round(self.moments.last_round(node).max(1) as u64)
    }

    fn explain_presence(&self, fact: &Fact, when: RunPoint) -> Justification {
        let moment = self.moment(when);
        // Rank 0 means that the fact holds before any deductive rule is applied.
        let is_deduced = moment.rank_of(fact).is_some_and(|rank| rank > 0);
        if is_deduced {
            let Some((rule, firing)) = moment.derivation(fact) else {
                return (LineageCause::Nothing, Vec::new());
            };
            return (LineageCause::Rule(rule.span), self.premises(&firing, when));
        }
        match when {
            RunPoint::End | RunPoint::Round(_) if Some(fact.relation) == self.global.crash => {
                (LineageCause::Fault, Vec::new())
            }
            // Observer rules see the facts of the node's last step.
            RunPoint::End => {
                self.explain_presence(fact, self.last_step_at(fact.values.first().copied()))
            }
            RunPoint::Round(round) => self.explain_initial(fact, round),
            RunPoint::Observed(_) | RunPoint::Later(_) => (LineageCause::Observed, Vec::new()),
        }
    }

    /// Explains a fact that holds before any rule of its round is applied.
    fn explain_initial(&self, fact: &Fact, round: u64) -> Justification {
        if round == 1 || given_facts(self.program, round).contains(fact) {
            return (LineageCause::Given, Vec::new());
        }
        self.explain_carried(fact, round)
            .or_else(|| self.explain_delivered(fact, round))
            .unwrap_or((LineageCause::Nothing, Vec::new()))
    }

    /// Explains a fact by an `@next` rule, if one derives it. Consecutive rounds in which it merely
    /// persists become one step of the explanation.
    fn explain_carried(&self, fact: &Fact, round: u64) -> Option<Justification> {
        let previous = RunPoint::Round(round - 1);
        let (rule, firing) = self.moment(previous).temporal_derivation(fact)?;
        if !only_persists(&firing, fact) {
            return Some((LineageCause::Rule(rule.span), self.premises(&firing, previous)));
        }

        let mut since = round - 1;
        let mut span = rule.span;
        while since > 1
            && let Some((rule, firing)) =
                self.moment(RunPoint::Round(since - 1)).temporal_derivation(fact)
            && only_persists(&firing, fact)
        {
            span = rule.span;
            since -= 1;
        }
        Some((
            LineageCause::Kept(since, span),
            vec![LineageClaim::Holds(fact.clone(), RunPoint::Round(since))],
        ))
    }

    /// Explains a fact by a message of the previous round, if one delivers it.
    fn explain_delivered(&self, fact: &Fact, round: u64) -> Option<Justification> {
        let to = self.program.node_of(*fact.values.first()?)?;
        let sent = self.sent_in(round - 1).iter().find(|sent| {
            !sent.lost
                && sent.to == to
                && sent.fact.relation == fact.relation
                && sent.fact.values[..] == fact.values[1..]
        })?;

        // `r(addressee, …)` was derived as `sent_r(sender, addressee, …)`.
        let previous = RunPoint::Round(round - 1);
        let moment = self.moment(previous);
        let relation = moment
            .temporal_rules()
            .map(|rule| rule.head.relation)
            .find(|&head| self.global.arriving(head) == Some(fact.relation))?;
        let sender = self.program.node_value(sent.from);
        let values = std::iter::once(sender).chain(fact.values.iter().copied()).collect();
        let (rule, firing) = moment.temporal_derivation(&Fact { relation, values })?;
        Some((
            LineageCause::Sent(sent.from, round - 1, rule.span),
            self.premises(&firing, previous),
        ))
    }

    fn sent_in(&self, round: u64) -> &BTreeSet<RoundMessage> {
        &self.run.rounds[round as usize - 1].sent
    }

    /// Returns the claims on which a derivation depends, without the auxiliary relations of
    /// [`RoundProgram`].
    fn premises(&self, firing: &Firing, when: RunPoint) -> Vec<LineageClaim> {
        let mut premises = Vec::new();
        for fact in &firing.holding {
            if !self.is_guard(fact.relation) {
                premises.push(self.claim_holds(fact, when));
            }
        }
        for pattern in &firing.absent {
            if !self.is_guard(pattern.relation) {
                premises.push(self.claim_absent(pattern, when));
            }
        }
        premises
    }

    fn claim_holds(&self, fact: &Fact, when: RunPoint) -> LineageClaim {
        let (relation, when) = self.origin(fact.relation, fact.values.first().copied(), when);
        LineageClaim::Holds(Fact { relation, values: fact.values.clone() }, when)
    }

    fn claim_absent(&self, pattern: &FactPattern, when: RunPoint) -> LineageClaim {
        let location = pattern.values.first().copied().flatten();
        let (relation, when) = self.origin(pattern.relation, location, when);
        LineageClaim::Absent(FactPattern { relation, ..pattern.clone() }, when)
    }

    /// Returns the relation and the point of the run that a body atom really reads, if its rule is
    /// evaluated at `when`.
    fn origin(
        &self,
        relation: RelationId,
        location: Option<Value>,
        when: RunPoint,
    ) -> (RelationId, RunPoint) {
        let copy = self.global.copies().find(|&(_, _, copy)| copy == relation);
        if let Some((original, round, _)) = copy {
            (original, self.numbered_round(original, round, when))
        } else if when == RunPoint::End && self.is_node_relation(relation) {
            (relation, self.last_step_at(location))
        } else {
            (relation, when)
        }
    }

    /// Returns whether nodes compute a relation in their steps, so that it is neither auxiliary nor
    /// an observer.
    fn is_node_relation(&self, relation: RelationId) -> bool {
        relation.index() < self.program.relations.len() && !self.program.is_observer(relation)
    }

    /// Returns the point in the run that an atom such as `log(N, X)@2` refers to.
    fn numbered_round(&self, relation: RelationId, round: u64, now: RunPoint) -> RunPoint {
        let now = if let RunPoint::Round(now) = now { now } else { self.run.rounds.len() as u64 };
        if round >= now {
            RunPoint::Later(round)
        } else if round == 0 {
            // Rounds start at 1, so there is none to look up. `Observed` ends the explanation.
            RunPoint::Observed(0)
        } else if self.program.is_observer(relation) {
            RunPoint::Observed(round)
        } else {
            RunPoint::Round(round)
        }
    }

    /// Returns whether [`RoundProgram`] added this relation to say which nodes exist and take
    /// steps.
    fn is_guard(&self, relation: RelationId) -> bool {
        [self.global.stepping, self.global.network, self.global.stopped].contains(&relation)
    }

    fn explain_absence(&self, pattern: &FactPattern, when: RunPoint) -> Justification {
        if self.is_guard(pattern.relation) || Some(pattern.relation) == self.global.crash {
            return (LineageCause::Fault, Vec::new());
        }
        // Observer rules see the facts of the node's last step.
        if when == RunPoint::End && self.is_node_relation(pattern.relation) {
            let location = pattern.values.first().copied().flatten();
            return self.explain_absence(pattern, self.last_step_at(location));
        }

        let mut premises = Vec::new();
        for rule in self.moment(when).deductive_rules() {
            if rule.head.relation == pattern.relation {
                premises.push(LineageClaim::Fails(rule.span, pattern.clone(), when));
            }
        }
        if let RunPoint::Round(round) = when
            && round > 1
        {
            premises.extend(self.missed_sources(pattern, round - 1));
        }

        // Omit rules without a failure to show. Either such a rule did send the fact and the
        // message was lost, or its head can never match.
        premises.retain(|premise| match premise {
            LineageClaim::Fails(span, pattern, when) => {
                !self.failures(*span, pattern, *when).is_empty()
            }
            _ => true,
        });
        let how = if premises.is_empty() { LineageCause::Nothing } else { LineageCause::NoRule };
        (how, premises)
    }

    /// Returns a claim for each lost message and each rule of `round` that could have provided a
    /// matching fact for the next round.
    fn missed_sources(&self, pattern: &FactPattern, round: u64) -> Vec<LineageClaim> {
        let mut claims = Vec::new();
        for sent in self.sent_in(round) {
            if sent.lost && pattern.matches(&located(self.program, sent.to, &sent.fact)) {
                claims.push(LineageClaim::Lost(sent.clone(), round));
            }
        }

        let when = RunPoint::Round(round);
        for rule in self.moment(when).temporal_rules() {
            let head = rule.head.relation;
            if head == pattern.relation {
                claims.push(LineageClaim::Fails(rule.span, pattern.clone(), when));
            } else if self.global.arriving(head) == Some(pattern.relation) {
                claims.push(LineageClaim::Fails(rule.span, pattern.sent_as(head), when));
            }
        }
        claims
    }

    /// Returns the ways in which the rule at `span` fails to derive a matching fact.
    fn failures(&self, span: Span, pattern: &FactPattern, when: RunPoint) -> Vec<RuleFailure> {
        let moment = self.moment(when);
        let rules = moment
            .rules
            .iter()
            .filter(|rule| rule.span == span && rule.head.relation == pattern.relation);
        rules.flat_map(|rule| failures(rule, pattern, &moment.facts, MAX_FAILURES)).collect()
    }

    fn explain_failure(&self, span: Span, pattern: &FactPattern, when: RunPoint) -> Justification {
        let is_deductive = self.moment(when).deductive_rules().any(|rule| rule.span == span);
        let rule_failures = self.failures(span, pattern, when).into_iter();
        let premises = rule_failures.map(|failure| match failure {
            RuleFailure::Missing(pattern) => self.claim_absent(&pattern, when),
            RuleFailure::Present(fact) => self.claim_holds(&fact, when),
            RuleFailure::Condition(span) => LineageClaim::Condition(span),
            // The rule derives another fact instead, such as a different count.
            RuleFailure::Other(fact) => match when {
                _ if is_deductive => LineageClaim::Holds(fact, when),
                RunPoint::Round(round) if self.is_node_relation(fact.relation) => {
                    LineageClaim::Holds(fact, RunPoint::Round(round + 1))
                }
                _ => LineageClaim::Condition(span),
            },
        });
        (LineageCause::Rule(span), premises.collect())
    }
}
