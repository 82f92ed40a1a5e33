//! The messages, timers and inputs of the transition system.
//!
//! A message in flight has two further columns, its *stamp*: the sender, and the position of the
//! sending step in the run. If a sends `vote(#b)` twice, these are thus two rows, and `fifo` is a
//! constraint on their stamps.
//!
//! Unless the program has omissions, a lost message counts as one that stays in flight, which is
//! why a proof covers omissions if it does not use `fifo`.

use super::{SymbolicSystem, Version};
use crate::axioms::now;
use crate::encoding::{CopyClause, EncodedFacts, PredicateCopy, anywhere, equal, insert_copy};
use crate::translate::{
    ArrivalKind, ClauseLiteral, NormalClause, PredicateId, PredicateKind, nullary,
    numbered_variables,
};
use dedalus::program::cube::Aspect::{Ever, Flying, Sent};
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use smt::terms::{AxiomSource, SmtTerm, Sort};

/// Returns the literal that the step takes a `may` or `must` input, and so receives no message.
fn takes_input() -> ClauseLiteral {
    ClauseLiteral::Test(nullary("takes-an-input", Sort::Bool))
}

impl SymbolicSystem {
    /// Returns the variables `{letter}.0`, `{letter}.1`, … for the columns of a predicate, and for
    /// its stamp if it is a message. With the letter `X`, this extends the row of the encoding.
    pub(crate) fn stamped_row(&self, predicate: PredicateId, letter: &str) -> Vec<SmtTerm> {
        let columns = self.encoding.program.columns((Flying, predicate));
        numbered_variables(&format!("{letter}."), columns.into_iter().map(|(_, sort)| sort))
    }

    /// Adds what has happened, and what was sent, set or offered, before the step.
    pub(super) fn add_past(&mut self) {
        self.past = self.state(Ever, Version::Before);
        for predicate in self.local.clone() {
            self.add_past_facts(predicate, RuleKind::Async);
        }
    }

    /// Adds the facts that rules of one kind have derived so far: any subset of those that could
    /// have had a [cause](Self::past_cause).
    fn add_past_facts(&mut self, predicate: PredicateId, kind: RuleKind) {
        let rules = self.encoding.program.clone();
        let mut causes = Vec::new();
        // `past_cause` looks up events in `self.past`, so the recursion first adds the derived
        // events that a clause reads.
        for clause in rules.clauses_of(predicate).filter(|clause| clause.kind == kind) {
            for read in clause.body_predicates() {
                let is_local = rules[read].is_local();
                if is_local && self.is_derived_event(read) && !self.past.contains_key(&read) {
                    self.add_past_facts(read, RuleKind::Deductive);
                }
            }
            causes.push(self.past_cause(clause));
        }

        let past = self.encoding.define(predicate, PredicateKind::Subset, causes);
        insert_copy(&mut self.past, predicate, past);
        if rules[predicate].is_message() {
            self.set_copy((Sent, predicate), Version::Before, past);
        }
    }

    /// Returns what is still known if a clause has fired in an earlier step. For example, after
    /// `m(#P, X)@async :- put(X), peer(P), notin done();`, the static fact `peer(P)` holds and the
    /// event `put(X)` has happened, whereas `done()` may have changed.
    fn past_cause(&self, clause: &NormalClause) -> CopyClause {
        let encoding = &self.encoding;
        let predicates = &encoding.program.predicates;
        let mut clause = clause.clone();
        clause.body.retain(|literal| match literal {
            ClauseLiteral::Positive(atom) => {
                encoding.is_static(atom.predicate)
                    || predicates[atom.predicate].is_input()
                    || self.is_derived_event(atom.predicate)
            }
            ClauseLiteral::Negative(atom) => encoding.is_static(atom.predicate),
            ClauseLiteral::Test(_) | ClauseLiteral::Match { .. } => true,
        });

        let sender = anywhere(&encoding.program);
        let (mut head, mut body) = encoding.instantiate(&clause, &sender, &self.past);
        body.push(encoding.is_node(&head[0]));

        if predicates[clause.head.predicate].is_message() {
            // The stamp is from an earlier step, and only one node took that step.
            let sent_at = SmtTerm::variable("At_", Sort::Int);
            let actor_then = SmtTerm::apply("actor-at", vec![sent_at.clone()], sender.sort());
            body.push(ClauseLiteral::Test(sent_at.clone().less(now())));
            body.push(equal(&sender, &actor_then));
            head.extend([sender, sent_at]);
        }
        (head, body)
    }

    /// Whether a predicate is an event that only deductive rules derive, without recursion.
    fn is_derived_event(&self, predicate: PredicateId) -> bool {
        let rules = &self.encoding.program;
        let declaration = &rules[predicate];
        declaration.is_event
            && declaration.is_derived()
            && declaration.arrival.is_none()
            && !rules.has_state(predicate)
            && !self.encoding.structure.is_recursive[predicate]
    }

    /// Adds what the actor receives in its step, along with these `events`.
    pub(super) fn add_batch(&mut self, events: &EncodedFacts) {
        for predicate in self.local.clone() {
            let declaration = &self.encoding.program[predicate];
            let arriving = match declaration.arrival {
                Some(ArrivalKind::Offer) => self.choose_input(predicate),
                Some(ArrivalKind::Message | ArrivalKind::Timer) => {
                    self.choose_deliveries(predicate)
                }
                None if declaration.kind == PredicateKind::Arbitrary => {
                    self.arbitrary_facts(predicate)
                }
                None => events.get(&predicate).copied(),
            };
            insert_copy(&mut self.batch, predicate, arriving);
        }
    }

    /// Returns a copy with at most one input, which the actor's idle step enables.
    fn choose_input(&mut self, predicate: PredicateId) -> PredicateCopy {
        let row = self.encoding.row(predicate);
        let mut body =
            vec![equal(&row[0], &self.actor), takes_input(), self.is_only_arrival(predicate, &row)];
        if let Some(enabled) = self.encoding.program[predicate].enabled {
            body.push(self.had(self.idle_table(enabled), &row));
        }
        self.encoding.subset(predicate, &row, body)
    }

    /// Lets any past messages or timers be in flight, and any of those arrive at the actor. Returns
    /// a copy with the latter, without their stamps.
    fn choose_deliveries(&mut self, predicate: PredicateId) -> PredicateCopy {
        let row = self.encoding.row(predicate);
        let stamped = self.stamped_row(predicate, "X");

        let was_sent = self.encoding.has(self.past.get(&predicate), &stamped);
        let flying = self.encoding.subset(predicate, &stamped, vec![was_sent]);
        self.set_copy((Flying, predicate), Version::Before, flying);

        let was_flying = self.had((Flying, predicate), &stamped);
        let may_arrive = vec![equal(&row[0], &self.actor), !takes_input(), was_flying];
        let delivered = self.encoding.subset(predicate, &stamped, may_arrive);
        insert_copy(&mut self.delivered, predicate, delivered);

        self.encoding.select(predicate, &row, vec![self.is_delivered(predicate, &stamped)])
    }

    /// Returns the literal that a timer, or a message with its stamp, arrives in the step.
    pub(crate) fn is_delivered(
        &self,
        predicate: PredicateId,
        stamped: &[SmtTerm],
    ) -> ClauseLiteral {
        self.encoding.has(self.delivered.get(&predicate), stamped)
    }

    /// Returns a test that only one row of one predicate can pass, because it compares the row and
    /// the number of the predicate with constants that the solver chooses.
    pub(super) fn is_only_arrival(
        &mut self,
        predicate: PredicateId,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        let only_predicate = nullary("only-arrival", Sort::Int);
        let only_row = self.encoding.fresh_constants(row);
        ClauseLiteral::Test(SmtTerm::all([
            only_predicate.equals(SmtTerm::integer(predicate.0.into())),
            SmtTerm::equal_rows(row, &only_row),
        ]))
    }

    /// Adds the tables `flying` and `sent` of a message after the step.
    pub(super) fn update_messages(&mut self, program: &Program, message: PredicateId) {
        let row = self.encoding.row(message);
        let stamped = self.stamped_row(message, "X");
        let was_sent = self.had((Sent, message), &stamped);
        let was_flying = self.had((Flying, message), &stamped);
        let is_delivered = self.is_delivered(message, &stamped);
        let encoding = &mut self.encoding;

        let stamped_now = [&row[..], &[self.actor.clone(), now()]].concat();
        let is_derived = encoding.has(self.step.sent.get(&message), &row);
        let sent_now = encoding.select(message, &stamped_now, vec![is_derived]);
        let is_sent_now = encoding.has(sent_now, &stamped);

        // A duplicated message stays in flight when it arrives. A separate constraint rules this
        // out, so that a proof can tell whether it relies on that.
        let duplicated = encoding.subset(message, &stamped, vec![is_delivered.clone()]);
        let is_duplicated = encoding.has(duplicated, &stamped);
        if !program.has(Feature::Duplications) {
            encoding.forbid(AxiomSource::NoDuplicates, vec![is_duplicated.clone()]);
        }

        // What a node sends to itself is never lost.
        let lost = if program.has(Feature::Omissions) {
            encoding.subset(message, &stamped, vec![!equal(&row[0], &self.actor)])
        } else {
            None
        };

        // A fault is charged to the sender. Undeclared duplications are covered at any node.
        let sender = &stamped[row.len()];
        self.message_faults.push((sender.clone(), encoding.has(lost, &stamped)));
        if program.has(Feature::Duplications) {
            self.message_faults.push((sender.clone(), is_duplicated.clone()));
        }

        let waits = vec![was_flying, !is_delivered];
        let departs = vec![is_sent_now.clone(), !encoding.has(lost, &stamped)];
        let flying = encoding.union(message, &stamped, [waits, vec![is_duplicated], departs]);
        let sent = encoding.union(message, &stamped, [vec![was_sent], vec![is_sent_now]]);
        self.set_copy((Flying, message), Version::After, flying);
        self.set_copy((Sent, message), Version::After, sent);
    }

    /// Adds the table `flying` of a timer after the step.
    pub(super) fn update_timers(&mut self, program: &Program, timer: PredicateId) {
        let encoding = &self.encoding;
        let row = encoding.row(timer);

        // A `delete` rule cancels a timer, and so does a restart unless the timer is durable.
        let mut survives = Vec::new();
        for rule in &encoding.program[timer].cancellations {
            let key: Vec<SmtTerm> =
                rule.columns.iter().map(|&column| row[column].clone()).collect();
            survives.push(!encoding.has(self.step.facts.get(&rule.head), &key));
        }
        if let Some(restarts) = encoding.program.restarts
            && !program.is_durable(RelationId(timer.0))
        {
            survives.push(!encoding.has(self.step.facts.get(&restarts), &row[..1]));
        }

        let waits = vec![self.had((Flying, timer), &row), !self.is_delivered(timer, &row)];
        let is_set_now = vec![encoding.has(self.step.sent.get(&timer), &row)];
        let bodies = [waits, is_set_now].map(|body| [body, survives.clone()].concat());
        let pending = self.encoding.union(timer, &row, bodies);
        self.update_at_actor((Flying, timer), pending);
    }
}
