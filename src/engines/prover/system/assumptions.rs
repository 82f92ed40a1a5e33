//! Turns the assumptions that depend on time into constraints of the transition system:
//! `assume once`, the keys of events, `serial` and `fifo`. Each becomes a list of *violations*,
//! which are bodies that must have no match.

use super::{SymbolicSystem, Version};
use crate::encoding::{equal, equal_rows, truth};
use crate::translate::{ClauseBody, ClauseLiteral, PredicateId, Statement};
use dedalus::program::cube::{Aspect, RelationAspect};
use dedalus::program::{Program, RelationId};
use smt::terms::{AxiomSource, SmtTerm};

impl SymbolicSystem {
    pub(super) fn add_assumptions(&mut self, program: &Program) {
        let rules = self.encoding.program.clone();
        for (number, (_, statement)) in rules.assumptions.iter().enumerate() {
            let violations = match statement {
                Statement::Once(event) => {
                    vec![
                        self.happens_again(*event, Version::Before),
                        self.happens_again(*event, Version::After),
                    ]
                }
                Statement::Key(input, columns) if !self.encoding.is_static(*input) => {
                    vec![self.violates_key(*input, columns)]
                }
                // This applies whichever node takes the step.
                Statement::AllSerial => self.serial_violations(&[truth(true)]),
                Statement::Serial { roles, nodes } => {
                    self.serial_violations(&self.encoding.is_among(&self.actor, roles, nodes))
                }
                Statement::Fifo => self.fifo_violations(program),
                Statement::Faulty { roles, nodes } => self.faults_outside(roles, nodes),
                _ => continue,
            };
            for body in violations {
                self.encoding.forbid(AxiomSource::Assumption(number), body);
            }

            // The original would mean something else now that all predicates are static. It becomes
            // trivial instead of being removed, so that the other assumptions keep their numbers.
            let (_, original) = &mut self.encoding.rules.assumptions[number];
            *original = Statement::Never(vec![truth(false)]);
        }
    }

    /// Returns the literal that a table has a row, which is `false` if the system lacks the table.
    fn has_row(&self, table: RelationAspect, version: Version, row: &[SmtTerm]) -> ClauseLiteral {
        let copy = self.tables.get(&table).and_then(|copies| copies[version]);
        self.encoding.has(copy, row)
    }

    /// Returns the body in which a node's next step has an event that has already happened.
    /// For an event, the aspect `Kept` has the facts of that next step.
    fn happens_again(&self, event: PredicateId, version: Version) -> ClauseBody {
        let row = self.encoding.row(event);
        vec![
            self.has_row((Aspect::Kept, event), version, &row),
            self.has_row((Aspect::Ever, event), version, &row),
        ]
    }

    /// Returns the body in which a node's next step has two different events with the same key.
    fn violates_key(&self, event: PredicateId, key: &[usize]) -> ClauseBody {
        let first = self.encoding.row(event);
        let mut second = self.stamped_row(event, "Y");
        for &column in key {
            second[column] = first[column].clone();
        }
        vec![
            self.has_row((Aspect::Kept, event), Version::Before, &first),
            self.has_row((Aspect::Kept, event), Version::Before, &second),
            !equal_rows(&first, &second),
        ]
    }

    /// Returns the bodies in which a node has a fault, although it is none of these.
    fn faults_outside(&self, roles: &[PredicateId], nodes: &[SmtTerm]) -> Vec<ClauseBody> {
        let mut faults = self.message_faults.clone();
        if let Some(restarts) = self.encoding.program.restarts {
            let actor = std::slice::from_ref(&self.actor);
            faults.push((self.actor.clone(), self.encoding.has(self.batch.get(&restarts), actor)));
        }

        let violation = |(node, has_fault): (SmtTerm, ClauseLiteral)| {
            let is_reliable =
                self.encoding.is_among(&node, roles, nodes).into_iter().map(|literal| !literal);
            std::iter::once(has_fault).chain(is_reliable).collect()
        };
        faults.into_iter().map(violation).collect()
    }

    /// Returns the messages and timers of which each delivery is one row. A message with a lattice
    /// column can have several rows, such as one for each element of a set, so it is not
    /// constrained.
    fn single_row_deliveries(&self) -> Vec<PredicateId> {
        let predicates = &self.encoding.program.predicates;
        self.delivered.keys().copied().filter(|&predicate| !predicates[predicate].is_part).collect()
    }

    /// Returns the bodies in which the actor receives a second message or timer, or anything at
    /// all in its recovery step, although one of the `serial_cases` is true.
    fn serial_violations(&mut self, serial_cases: &[ClauseLiteral]) -> Vec<ClauseBody> {
        let mut violations = Vec::new();
        for predicate in self.single_row_deliveries() {
            let stamped = self.stamped_row(predicate, "X");
            let is_delivered = self.is_delivered(predicate, &stamped);
            let is_second = !self.is_only_arrival(predicate, &stamped);
            for is_serial in serial_cases {
                violations.push(vec![is_delivered.clone(), is_second.clone(), is_serial.clone()]);
            }
        }
        for body in self.arrivals_during_recovery() {
            for is_serial in serial_cases {
                violations.push([body.as_slice(), std::slice::from_ref(is_serial)].concat());
            }
        }
        violations
    }

    /// Returns the bodies in which a message, timer or input arrives in the actor's first step
    /// after a restart. There are none if the system does not track `restarted`.
    fn arrivals_during_recovery(&self) -> Vec<ClauseBody> {
        let rules = &self.encoding.program;
        let Some(restarted) = rules.restarted.filter(|restarted| self.local.contains(restarted))
        else {
            return Vec::new();
        };

        let actor = std::slice::from_ref(&self.actor);
        let has_restarted = self.has_row((Aspect::Kept, restarted), Version::Before, actor);
        let mut bodies = Vec::new();
        for (&predicate, copy) in &self.batch {
            if rules[predicate].arrival.is_some() {
                let arrives = self.encoding.has(Some(copy), &self.encoding.row(predicate));
                bodies.push(vec![arrives, has_restarted.clone()]);
            }
        }
        bodies
    }

    fn fifo_violations(&self, program: &Program) -> Vec<ClauseBody> {
        let connection = |message: PredicateId| program.only_channel(RelationId(message.0));
        let messages = self.single_row_deliveries();
        let mut violations = Vec::new();
        for &older in &messages {
            for &newer in &messages {
                if connection(older).is_some() && connection(newer) == connection(older) {
                    violations.push(self.overtakes(newer, older));
                }
            }
        }
        violations
    }

    /// Returns the body in which a message arrives, and an older one on the same channel is still
    /// in flight afterwards.
    fn overtakes(&self, newer: PredicateId, older: PredicateId) -> ClauseBody {
        let newer_row = self.stamped_row(newer, "X");
        let older_row = self.stamped_row(older, "Y");
        let newer_envelope = Envelope::new(&newer_row);
        let older_envelope = Envelope::new(&older_row);
        vec![
            self.is_delivered(newer, &newer_row),
            self.has_row((Aspect::Flying, older), Version::After, &older_row),
            equal(&newer_envelope.addressee, &older_envelope.addressee),
            equal(&newer_envelope.sender, &older_envelope.sender),
            ClauseLiteral::Test(older_envelope.sent_at.less(newer_envelope.sent_at)),
        ]
    }
}

/// The columns of a stamped message apart from its payload.
struct Envelope {
    addressee: SmtTerm,
    sender: SmtTerm,
    sent_at: SmtTerm,
}

impl Envelope {
    fn new(stamped: &[SmtTerm]) -> Envelope {
        let [addressee, .., sender, sent_at] = stamped else {
            unreachable!("internal error: a message without a stamp")
        };
        Envelope { addressee: addressee.clone(), sender: sender.clone(), sent_at: sent_at.clone() }
    }
}
