//! How a step depends on the earlier steps of its run. These laws hold in every run without
//! faults, fair or not, and the [audit](crate::audit) tests them.
//!
//! Most of them give *support*: what a node has stored or receives was derived in an earlier step,
//! where the whole body of some rule held. This carries a seal through any number of stages.

use super::law::Cue::{False, Needed, True};
use super::law::{self, Law, before, moments, same_run, up_to};
use super::reasons::received_sources;
use super::steps::Stage::*;
use super::steps::{Described, StepTheory};
use crate::axioms::integer_variable;
use crate::confluence::Dataflow;
use crate::encoding::{anywhere, equal, equal_rows, truth};
use crate::translate::{ArrivalKind, ClauseLiteral, NormalClause, PredicateId, Statement};
use dedalus::plant_bug;
use dedalus::program::{RelationId, RuleKind};
use itertools::{Itertools as _, iproduct};
use smt::terms::{AxiomSource, SmtTerm};

/// The cost of going back to an earlier step on a cycle of rules, which could go on forever.
const CYCLE_COST: u8 = 12;
/// The cost of looking for the step that has dropped a fact which a later step misses.
const DROP_COST: u8 = 10;
/// The cost of asking whether some other step of the node has derived a missing fact.
const PROMPTNESS_COST: u8 = 2;
/// The cost of looking for any other step that has written or dropped a fact of mutable state.
const UPDATE_COST: u8 = 60;
/// The cost of using that a `may` rule applies only once, which narrows the proof.
const INPUT_LIMIT_COST: u8 = 200;

impl StepTheory<'_> {
    /// Returns the laws that need neither fairness nor a second run.
    pub(crate) fn laws_of_one_run(&mut self) -> Vec<Law> {
        let mut laws = law::numbered("steps", AxiomSource::Runs, self.step_laws());
        let assumed = self.context.structure.cone(self.rules.predicates_in_assumptions());
        for described in self.all_described() {
            let predicate = described.id();
            let declaration = &self.rules[predicate];
            if declaration.is_kept {
                laws.extend(self.about("kept", predicate, self.kept_laws(described)));
            } else if self.rules.has_state(predicate) {
                laws.extend(self.about("mutable", predicate, self.mutable_laws(described)));
            }
            if assumed.contains(&predicate) && self.context.structure.is_deterministic[predicate] {
                laws.extend(self.about("event", predicate, vec![self.event_law(described)]));
            }
            laws.extend(self.about("arrival", predicate, self.arrival_laws(described)));
            laws.extend(self.about("congruence", predicate, self.congruence_laws(described)));
        }

        laws.extend(self.counting_laws());

        for (first, second) in self.pairs_of_arrivals() {
            if self.declaration(first).is_offer() {
                let name = self.pair_name("input-alone", first.id(), second.id());
                laws.push(Law { name, ..self.only_one_arrives(first, second, truth(true)) });
            }
        }
        for index in 0..self.rules.assumptions.len() {
            laws.extend(self.assumption_laws(index));
        }
        laws
    }

    fn step_laws(&self) -> Vec<Law> {
        let [t, u] = moments();
        let node = anywhere(self.rules);
        let other = &self.encoding.row(self.rules.node)[0];
        let [j, k] = ["J_", "K_"].map(integer_variable);
        let is_ascending = ClauseLiteral::Test(j.clone().less(k.clone()));
        let two_steps =
            [self.number(&u, &j), self.number(&t, &k), self.step(&u, &node), self.step(&t, &node)];

        vec![
            Law::given([self.step(&t, &node)]).derives(self.encoding.is_node(&node)),
            Law::given([self.step(&t, &node), self.step(&t, other)]).case([equal(&node, other)]),
            Law::given(two_steps.into_iter().chain([same_run(&u, &t)]))
                .case([before(&u, &t), is_ascending.clone()])
                .case([up_to(&t, &u), !is_ascending]),
        ]
    }

    /// Assumptions read an event as "at some time", which is the same in both runs.
    fn event_law(&self, event: Described) -> Law {
        let [t] = moments();
        let row = self.row(event);
        Law::given([self.at(Holds, event, &t, &row)])
            .derives(self.encoding.has(Some(&event.id()), &row))
    }

    fn support_cost(&self, predicate: PredicateId) -> u8 {
        let structure = &self.context.structure;
        let mut reads = structure.reads(predicate).iter();
        let is_cyclic =
            reads.any(|&read| structure.component[read] == structure.component[predicate]);
        if is_cyclic { CYCLE_COST } else { 0 }
    }

    /// A kept fact is there from the start, or from the step that first gains it, and then stays.
    fn kept_laws(&self, predicate: Described) -> Vec<Law> {
        let [t, u] = moments();
        let row = self.row(predicate);
        let fact = |stage, moment| self.at(stage, predicate, moment, &row);
        let step = |moment| self.step(moment, &row[0]);
        let is_initial = self.is_initial(predicate, &row);

        let support = |stage, is_in_time| {
            Law::given([fact(stage, &t)])
                .case([is_initial.clone()])
                .case([fact(Fresh, &u), step(&u), is_in_time, !fact(Stored, &u)])
                .case([fact(Next, &u), before(&u, &t), !fact(Holds, &u), self.chance(&u)])
                .on_demand()
                .costing(self.support_cost(predicate.id()))
        };
        let mut laws = vec![support(Holds, up_to(&u, &t)), support(Stored, before(&u, &t))];

        let is_missing = False(fact(Stored, &t));
        laws.push(
            Law::given([is_initial])
                .for_all(std::slice::from_ref(&t))
                .derives(fact(Stored, &t))
                .on([is_missing.clone()]),
        );
        for stage in [Holds, Arrived, Next, Stored] {
            let stays = Law::given([fact(stage, &u), before(&u, &t)]).derives(fact(Stored, &t));
            let had = True(fact(stage, &u));
            let cues = [is_missing.clone(), True(self.moment(&t))]
                .into_iter()
                .chain(self.demands_for(Holds, predicate.id()));
            laws.push(cues.fold(stays, |law, cue| law.on([had.clone(), cue])));
        }
        for (stage, kind) in [(Fresh, RuleKind::Deductive), (Next, RuleKind::Inductive)] {
            let is_prompt = Law::given([fact(stage, &u), before(&u, &t), !fact(Stored, &t)]);
            let clauses = self.clauses(predicate.id(), kind);
            for occasion in
                clauses.iter().map(|clause| self.occasion(clause, &u, &row[0])).sorted().dedup()
            {
                laws.push(
                    is_prompt
                        .clone()
                        .on([is_missing.clone(), True(occasion)])
                        .costing(PROMPTNESS_COST),
                );
            }
            if !clauses.is_empty() {
                laws.push(is_prompt.on([is_missing.clone(), True(step(&u))]).costing(UPDATE_COST));
            }
        }
        laws
    }

    /// Returns an atom that must hold in a step for a clause to fire, if possible a passing one.
    fn occasion(&self, clause: &NormalClause, step: &SmtTerm, node: &SmtTerm) -> ClauseLiteral {
        let mut reads = clause.positive_atoms().filter_map(|atom| self.described(atom.predicate));
        match reads.find(|read| !self.context.structure.grows[read.id()]) {
            Some(passing) => self.at(Holds, passing, step, &self.other_row(passing.id(), &[0])),
            None => self.step(step, node),
        }
    }

    /// Whenever a node first has a fact and later not, or the other way around, some step in
    /// between has changed that.
    fn mutable_laws(&self, predicate: Described) -> Vec<Law> {
        let [t, u, v] = moments();
        let row = self.row(predicate);
        let fact = |stage, moment| self.at(stage, predicate, moment, &row);
        let step = |moment| self.step(moment, &row[0]);
        let is_initial = self.is_initial(predicate, &row);
        let writes = [fact(Next, &v), before(&v, &t), !fact(Stored, &v), self.chance(&v)];
        let drops = self.drops(predicate);
        let is_missing = False(fact(Stored, &t));

        let is_carried = self.context.structure.is_carried[predicate.id()];
        let is_ever_written = self.copy(Next, predicate.id()).is_some();
        let mut laws = vec![
            Law::given([fact(Stored, &t)])
                .case([is_initial.clone()])
                .case(writes.clone())
                .on_demand()
                .costing(if is_carried { UPDATE_COST } else { 0 }),
            Law::given([is_initial, !fact(Stored, &t)])
                .case(drops.clone())
                .on([is_missing.clone()])
                .costing(UPDATE_COST),
        ];
        if is_carried || !is_ever_written {
            laws.extend([
                Law::given([fact(Stored, &t), step(&u), before(&u, &t), !fact(Next, &u)])
                    .case(writes.into_iter().chain([before(&u, &v)]))
                    .on([Needed(fact(Stored, &t)), True(step(&u))])
                    .costing(if is_carried { 2 * UPDATE_COST } else { 0 }),
                Law::given([fact(Holds, &u), before(&u, &t), !fact(Stored, &t)])
                    .case(drops.into_iter().chain([up_to(&u, &v)]))
                    .on([is_missing.clone(), True(fact(Holds, &u))])
                    .costing(DROP_COST),
                self.dropped_after_write(predicate)
                    .on([is_missing, Needed(fact(Next, &u))])
                    .costing(UPDATE_COST),
            ]);
        }
        if !is_ever_written {
            let is_first = self.number(&t, &SmtTerm::integer(1));
            laws.push(Law::given([fact(Stored, &t), step(&t)]).derives(is_first));
        }
        laws
    }

    /// Returns the literals that a step V before T has a fact, and does not store it again.
    fn drops(&self, predicate: Described) -> [ClauseLiteral; 5] {
        let [t, _, v] = moments();
        let row = self.row(predicate);
        let fact = |stage| self.at(stage, predicate, &v, &row);
        [self.step(&v, &row[0]), fact(Holds), before(&v, &t), !fact(Next), self.chance(&v)]
    }

    /// Returns the law, still without cues, that a fact which the step U has stored is missing at T
    /// only if a step in between has dropped it.
    pub(super) fn dropped_after_write(&self, predicate: Described) -> Law {
        let [t, u, v] = moments();
        let row = self.row(predicate);
        let fact = |stage, moment| self.at(stage, predicate, moment, &row);
        Law::given([fact(Next, &u), before(&u, &t), !fact(Stored, &t)])
            .case(self.drops(predicate).into_iter().chain([before(&u, &v)]))
    }

    /// What arrives was sent earlier, or is an input that the idle step offers.
    fn arrival_laws(&self, predicate: Described) -> Vec<Law> {
        let declaration = self.declaration(predicate);
        let [t, u, v] = moments();
        let row = self.row(predicate);
        let arrives = self.at(Arrived, predicate, &t, &row);
        let is_step = self.step(&t, &row[0]);
        let was_sent = [is_step.clone(), self.at(Sent, predicate, &u, &row), before(&u, &t)];
        let stamped = self.stamped.get(&predicate.id());
        let deliveries =
            stamped.map(|&message| [&t, &v].map(|step| self.delivery(message, step, &row, &u)));

        let mut support = match declaration.arrival {
            None => return Vec::new(),
            Some(ArrivalKind::Offer) => {
                let guard = declaration.enabled.and_then(|guard| self.described(guard));
                let is_enabled = guard.map(|guard| self.at(Idle, guard, &t, &row));
                Law::given([arrives]).case([is_step].into_iter().chain(is_enabled))
            }
            Some(ArrivalKind::Timer) => {
                Law::given([arrives]).case(was_sent.into_iter().chain([self.step(&u, &row[0])]))
            }
            Some(ArrivalKind::Message) => match &deliveries {
                Some([is_delivered, _]) => Law::given([is_delivered.clone()]).case(was_sent),
                None => Law::given([arrives]).case(was_sent),
            },
        };
        let awaited = received_sources(&Dataflow::of(self.context), predicate.id());
        if declaration.is_message() && !awaited.is_empty() {
            support = support.explained(&format!(
                "{} depends on {}",
                self.name(predicate),
                self.context.names(awaited)
            ));
        }
        let mut laws = vec![support.on_demand().costing(self.support_cost(predicate.id()))];
        laws.extend(deliveries.map(|both| Law::given(both).case([equal(&t, &v)])));
        laws
    }

    /// Leaves out the parts of lattice values, of which one message can have several.
    fn pairs_of_arrivals(&self) -> Vec<(Described, Described)> {
        let arrivals = self.all_described().into_iter().filter(|&predicate| {
            let declaration = self.declaration(predicate);
            plant_bug!(self.omitted, "several parts", return declaration.arrival.is_some());
            declaration.arrival.is_some() && !declaration.is_part
        });
        iproduct!(arrivals.clone(), arrivals).collect()
    }

    pub(super) fn pair_name(
        &self,
        subject: &str,
        first: PredicateId,
        second: PredicateId,
    ) -> String {
        let predicates = &self.rules.predicates;
        format!("{subject}.{}!{}", predicates[first].name, predicates[second].name)
    }

    /// Returns the law that two facts which arrive in one step are the same, if `condition` holds
    /// of the node [`anywhere`].
    fn only_one_arrives(
        &self,
        first: Described,
        second: Described,
        condition: ClauseLiteral,
    ) -> Law {
        let [t] = moments();
        let first_row = self.encoding.row_at(first.id(), &anywhere(self.rules));
        let mut second_row = self.other_row(second.id(), &[]);
        second_row[0] = first_row[0].clone();

        let both =
            [self.at(Arrived, first, &t, &first_row), self.at(Arrived, second, &t, &second_row)];
        let law = Law::given(both.clone().into_iter().chain([condition])).on(both.map(True));
        if first == second { law.case([equal_rows(&first_row, &second_row)]) } else { law }
    }

    fn assumption_laws(&self, index: usize) -> Vec<Law> {
        let (_, statement) = &self.rules.assumptions[index];
        let source = AxiomSource::Assumption(index);
        let prefix = format!("assumed.{index}");

        let mut laws = law::numbered(&prefix, source, self.input_assumption(statement));
        for (first, second) in self.pairs_of_arrivals() {
            let of_pair = self.delivery_assumption(statement, first, second);
            let name = self.pair_name(&prefix, first.id(), second.id());
            laws.extend(law::numbered(&name, source, of_pair));
        }
        laws
    }

    fn input_assumption(&self, statement: &Statement) -> Option<Law> {
        let (Statement::Once(input) | Statement::Key(input, _) | Statement::OneInput(input)) =
            statement
        else {
            return None;
        };
        let input = self.described(*input)?;
        let [t, u] = moments();
        let row = self.row(input);
        let fact = |moment, row: &[SmtTerm]| self.at(Holds, input, moment, row);

        Some(match statement {
            Statement::Key(_, key) => {
                let other = self.other_row(input.id(), key);
                Law::given([fact(&t, &row), fact(&t, &other)]).case([equal_rows(&row, &other)])
            }
            Statement::OneInput(_) => {
                let other = self.other_row(input.id(), &[]);
                Law::given([fact(&t, &row), fact(&u, &other), before(&u, &t)])
                    .costing(INPUT_LIMIT_COST)
            }
            _ => Law::given([fact(&t, &row), fact(&u, &row), before(&u, &t)]),
        })
    }

    fn delivery_assumption(
        &self,
        statement: &Statement,
        first: Described,
        second: Described,
    ) -> Vec<Law> {
        let node = anywhere(self.rules);
        let serial_cases = match statement {
            Statement::Fifo => return Vec::from_iter(self.fifo_law(first, second)),
            Statement::AllSerial => vec![truth(true)],
            Statement::Serial { roles, nodes } => self.encoding.is_among(&node, roles, nodes),
            _ => Vec::new(),
        };

        let travels = |predicate: Described| self.declaration(predicate).is_message_or_timer();
        if first > second || !travels(first) || !travels(second) {
            return Vec::new();
        }
        let law = |is_serial| self.only_one_arrives(first, second, is_serial);
        serial_cases.into_iter().map(law).collect()
    }

    /// When a message arrives, so has all that its sender put on the connection in earlier steps.
    /// The messages of one step have no order.
    fn fifo_law(&self, newer: Described, older: Described) -> Option<Law> {
        let connection =
            |message: PredicateId| self.context.program.only_channel(RelationId(message.0));
        let shares_connection = connection(newer.id())? == connection(older.id())?;
        plant_bug!(self.omitted, "same connection", shares_connection = true);
        if !shares_connection {
            return None;
        }

        let [t, u, v, w, any] = moments();
        let sender = anywhere(self.rules);
        let newer_row = self.row(newer);
        let older_row = self.other_row(older.id(), &[0]);
        let is_older = before(&v, &u);
        plant_bug!(self.omitted, "earlier steps", is_older = up_to(&v, &u));

        let arrives = self.delivery(*self.stamped.get(&newer.id())?, &t, &newer_row, &u);
        let steps = [self.step(&u, &sender), self.step(&v, &sender)];
        let is_sent = |moment| self.at(Sent, older, moment, &older_row);
        let cues = [
            Needed(arrives.clone()),
            Needed(is_sent(&w)),
            False(self.at(Holds, older, &any, &older_row)),
        ];
        let law = Law::given([arrives, is_sent(&v), is_older].into_iter().chain(steps.clone()))
            .case([
                self.delivery(*self.stamped.get(&older.id())?, &w, &older_row, &v),
                self.at(Holds, older, &w, &older_row),
                self.step(&w, &older_row[0]),
                up_to(&w, &t),
            ])
            .on(cues.into_iter().chain(steps.map(True)));
        let [newer_name, older_name] = [newer, older].map(|message| self.name(message));
        let reason = format!("{newer_name} cannot overtake {older_name}");
        Some(law.explained(&reason).without_causes().costing(if newer == older {
            UPDATE_COST
        } else {
            0
        }))
    }
}
