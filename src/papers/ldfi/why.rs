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
//! facts are an unfounded set.

mod moment;

pub use witness::provenance::Pattern;

use dedalus::program::{Fact, NodeId, Program, RelationId, Value};
use dedalus::source::Span;
use moment::Moments;
use semantics::budget::Budget;
use semantics::rounds::global::Global;
use semantics::rounds::specification::{FaultSet, Specification};
use semantics::rounds::{Run, RunError, Sent, given, located, run};
use std::collections::BTreeSet;
use witness::provenance::rules::failures;
use witness::provenance::{self, Failure, Firing, Moment, Reasons, Site};

/// A point in a run to which a claim refers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
// RENAME: RunPoint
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
// RENAME: LineageClaim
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
// RENAME: LineageCause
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
// RENAME: LineageReason
pub type Reason = provenance::Reason<Claim, How>;

/// A complete explanation. The first reason explains the requested fact.
#[derive(Debug, Clone)]
// RENAME: RoundsExplanation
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
/// `fact` is its location. `explained` is the run, and `faults` are its faults.
///
/// # Errors
/// Fails if the budget is exhausted while earlier rounds are simulated again.
pub fn why(
    program: &Program,
    specification: &Specification,
    (explained, faults): (&Run, &FaultSet),
    fact: &Fact,
    budget: &Budget,
) -> Result<Why, RunError> {
    let global = Global::new(program);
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
        Claim::Holds(fact.clone(), When::End)
    } else {
        Claim::Absent(Pattern::of(fact), When::End)
    };

    let mut reasons = Reasons::of(claim, How::Cut);
    let mut index = 0;
    // Claims that are not explained in time keep the explanation [`How::Cut`].
    while index < reasons.len() && index < MAX_REASONS && budget.check().is_ok() {
        let (how, premises) = explainer.explain(reasons.claim(index));
        reasons.explain(index, how, premises);
        index += 1;
    }
    Ok(Why { reasons: reasons.into_list() })
}

struct Explainer<'g> {
    program: &'g Program,
    global: &'g Global,
    run: &'g Run,
    moments: Moments<'g>,
}

/// Why a claim is true, and the claims from which it follows.
type Justification = (How, Vec<Claim>);

/// Returns whether a firing is like that of `p(X)@next :- p(X);`. It may read one more fact,
/// because [`Global`] adds a guard to the body.
fn only_persists(firing: &Firing, fact: &Fact) -> bool {
    firing.holding.len() <= 2 && firing.holding.contains(fact) && firing.absent.is_empty()
}

impl Explainer<'_> {
    fn explain(&self, claim: &Claim) -> Justification {
        match claim {
            Claim::Holds(_, When::Observed(_)) | Claim::Absent(_, When::Observed(_)) => {
                (How::Observed, Vec::new())
            }
            Claim::Absent(_, When::Later(_)) => (How::Nothing, Vec::new()),
            Claim::Holds(fact, when) => self.explain_presence(fact, *when),
            Claim::Absent(pattern, when) => self.explain_absence(pattern, *when),
            Claim::Fails(span, pattern, when) => self.explain_failure(*span, pattern, *when),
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
    fn last_step_at(&self, location: Option<Value>) -> When {
        let node = location.and_then(|value| self.program.node_of(value));
        When::Round(self.moments.last_round(node).max(1) as u64)
    }

    fn explain_presence(&self, fact: &Fact, when: When) -> Justification {
        let moment = self.moment(when);
        let is_deduced = moment.rank_of(fact).is_some_and(|rank| rank > 0);
        if is_deduced {
            let Some((rule, firing)) = moment.derivation(fact) else {
                return (How::Nothing, Vec::new());
            };
            return (How::Rule(rule.span), self.premises(&firing, when));
        }
        match when {
            When::End if Some(fact.relation) == self.global.crash => (How::Fault, Vec::new()),
            // Observer rules see the facts of the node's last step.
            When::End => {
                self.explain_presence(fact, self.last_step_at(fact.values.first().copied()))
            }
            When::Round(round) => self.explain_initial(fact, round),
            When::Observed(_) | When::Later(_) => (How::Observed, Vec::new()),
        }
    }

    /// Explains a fact that holds before any rule of its round is applied.
    fn explain_initial(&self, fact: &Fact, round: u64) -> Justification {
        if round == 1 || given(self.program, round).contains(fact) {
            return (How::Given, Vec::new());
        }
        self.explain_carried(fact, round)
            .or_else(|| self.explain_delivered(fact, round))
            .unwrap_or((How::Nothing, Vec::new()))
    }

    /// Explains a fact by an `@next` rule, if one derives it. Consecutive rounds in which it merely
    /// persists become one step of the explanation.
    fn explain_carried(&self, fact: &Fact, round: u64) -> Option<Justification> {
        let previous = When::Round(round - 1);
        let (rule, firing) = self.moment(previous).consequence(fact)?;
        if !only_persists(&firing, fact) {
            return Some((How::Rule(rule.span), self.premises(&firing, previous)));
        }

        let mut since = round - 1;
        let mut span = rule.span;
        while since > 1
            && let Some((rule, firing)) = self.moment(When::Round(since - 1)).consequence(fact)
            && only_persists(&firing, fact)
        {
            span = rule.span;
            since -= 1;
        }
        Some((How::Kept(since, span), vec![Claim::Holds(fact.clone(), When::Round(since))]))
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
        let previous = When::Round(round - 1);
        let moment = self.moment(previous);
        let relation = moment
            .deriving(false)
            .map(|rule| rule.head.relation)
            .find(|&head| self.global.arriving(head) == Some(fact.relation))?;
        let sender = self.program.node_value(sent.from);
        let values = std::iter::once(sender).chain(fact.values.iter().copied()).collect();
        let (rule, firing) = moment.consequence(&Fact { relation, values })?;
        Some((How::Sent(sent.from, round - 1, rule.span), self.premises(&firing, previous)))
    }

    fn sent_in(&self, round: u64) -> &BTreeSet<Sent> {
        &self.run.rounds[round as usize - 1].sent
    }

    /// Returns the claims on which a derivation depends, without the auxiliary relations of
    /// [`Global`].
    fn premises(&self, firing: &Firing, when: When) -> Vec<Claim> {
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

    fn claim_holds(&self, fact: &Fact, when: When) -> Claim {
        let (relation, when) = self.origin(fact.relation, fact.values.first().copied(), when);
        Claim::Holds(Fact { relation, values: fact.values.clone() }, when)
    }

    fn claim_absent(&self, pattern: &Pattern, when: When) -> Claim {
        let location = pattern.values.first().copied().flatten();
        let (relation, when) = self.origin(pattern.relation, location, when);
        Claim::Absent(Pattern { relation, ..pattern.clone() }, when)
    }

    /// Returns the relation and the point of the run that a body atom really reads, if its rule is
    /// evaluated at `when`.
    fn origin(
        &self,
        relation: RelationId,
        location: Option<Value>,
        when: When,
    ) -> (RelationId, When) {
        let copy = self.global.copies().find(|&(_, _, copy)| copy == relation);
        if let Some((original, round, _)) = copy {
            (original, self.numbered_round(original, round, when))
        } else if when == When::End && self.is_node_relation(relation) {
            (relation, self.last_step_at(location))
        } else {
            (relation, when)
        }
    }

    /// Returns whether nodes compute a relation in their steps, so that it is neither auxiliary nor
    /// an observer.
    fn is_node_relation(&self, relation: RelationId) -> bool {
        (relation.0 as usize) < self.program.relations.len()
            && !self.program.relation(relation).observer
    }

    /// Returns the point in the run that an atom such as `log(N, X)@2` refers to.
    fn numbered_round(&self, relation: RelationId, round: u64, now: When) -> When {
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

    /// Returns whether [`Global`] added this relation to say which nodes exist and take steps.
    fn is_guard(&self, relation: RelationId) -> bool {
        [self.global.stepping, self.global.network, self.global.stopped].contains(&relation)
    }

    fn explain_absence(&self, pattern: &Pattern, when: When) -> Justification {
        if self.is_guard(pattern.relation) || Some(pattern.relation) == self.global.crash {
            return (How::Fault, Vec::new());
        }
        // Observer rules see the facts of the node's last step.
        if when == When::End && self.is_node_relation(pattern.relation) {
            let location = pattern.values.first().copied().flatten();
            return self.explain_absence(pattern, self.last_step_at(location));
        }

        let mut premises = Vec::new();
        for rule in self.moment(when).deriving(true) {
            if rule.head.relation == pattern.relation {
                premises.push(Claim::Fails(rule.span, pattern.clone(), when));
            }
        }
        if let When::Round(round) = when
            && round > 1
        {
            premises.extend(self.missed_sources(pattern, round - 1));
        }

        // Omit rules that do derive the fact, whose message was lost, and rules whose head can
        // never match.
        premises.retain(|premise| match premise {
            Claim::Fails(span, pattern, when) => !self.failures(*span, pattern, *when).is_empty(),
            _ => true,
        });
        let how = if premises.is_empty() { How::Nothing } else { How::NoRule };
        (how, premises)
    }

    /// Returns a claim for each lost message and each rule of `round` that could have provided a
    /// matching fact for the next round.
    fn missed_sources(&self, pattern: &Pattern, round: u64) -> Vec<Claim> {
        let mut claims = Vec::new();
        for sent in self.sent_in(round) {
            if sent.lost && pattern.matches(&located(self.program, sent.to, &sent.fact)) {
                claims.push(Claim::Lost(sent.clone(), round));
            }
        }

        let when = When::Round(round);
        for rule in self.moment(when).deriving(false) {
            let head = rule.head.relation;
            if head == pattern.relation {
                claims.push(Claim::Fails(rule.span, pattern.clone(), when));
            } else if self.global.arriving(head) == Some(pattern.relation) {
                claims.push(Claim::Fails(rule.span, pattern.sent_as(head), when));
            }
        }
        claims
    }

    /// Returns the ways in which the rule at `span` fails to derive a matching fact.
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

    fn explain_failure(&self, span: Span, pattern: &Pattern, when: When) -> Justification {
        let is_deductive = self.moment(when).deriving(true).any(|rule| rule.span == span);
        let rule_failures = self.failures(span, pattern, when).into_iter();
        let premises = rule_failures.map(|failure| match failure {
            Failure::Missing(pattern) => self.claim_absent(&pattern, when),
            Failure::Present(fact) => self.claim_holds(&fact, when),
            Failure::Condition(span) => Claim::Condition(span),
            // The rule derives another fact instead, such as a different count.
            Failure::Other(fact) => match when {
                When::Round(round) if !is_deductive && self.is_node_relation(fact.relation) => {
                    Claim::Holds(fact, When::Round(round + 1))
                }
                _ if is_deductive => Claim::Holds(fact, when),
                _ => Claim::Condition(span),
            },
        });
        (How::Rule(span), premises.collect())
    }
}
