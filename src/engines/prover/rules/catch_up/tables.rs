//! The template for *sequence numbers*: a table has one row for each key, and whenever that row
//! changes, one of its columns rises. So the number determines the row, and with it whatever a
//! node sends under this number. A label that only falls is the same in the other direction.
//!
//! That in turn makes a message *unique*: its first columns, such as a sender and a number,
//! determine the others throughout a run.
//!
//! These claims are about one run, and are proved together by induction on its steps. The
//! hypothesis is that they hold before the step S, and of all that is stored when it starts. That
//! includes the initial rows, so their obligation gets no hypothesis.
//!
//! If the number rises whenever a message is sent, as in a scan of a log, then no fact of that
//! message is *sent twice*. This claim needs no induction of its own, only the proved ones.

use super::law::Cue::{False, Mentioned, Needed, True};
use super::law::{Law, before, current, moments, run_of, up_to};
use super::steps::Stage::{self, Holds, Next, Sent, Stored};
use super::steps::{Described, StepTheory, copy_name, timed};
use super::{CatchUpObligation, Phase};
use crate::claims::{ClaimId, Direction, Ledger, TableClaim};
use crate::encoding::{equal, equal_rows, truth};
use crate::translate::{ClauseLiteral, PredicateId, predicate_of};
use dedalus::plant_bug;
use dedalus::program::Promise;
use itertools::Itertools as _;
use smt::terms::SmtTerm;

/// The cost of asking for the row of a key in a later step.
const LATER_ROW_COST: u8 = 16;

/// The cost of asking why a later step has another row.
const REPLACEMENT_COST: u8 = 30;

impl Direction {
    /// Returns the formula that this direction leads from one value to a different one.
    pub(super) fn leads(self, from: &SmtTerm, to: &SmtTerm) -> SmtTerm {
        match self {
            Direction::Up => from.clone().less(to.clone()),
            Direction::Down => to.clone().less(from.clone()),
        }
    }
}

impl TableClaim {
    /// Returns the literal that `new` is `old`, or may replace it.
    fn may_follow(&self, old: &[SmtTerm], new: &[SmtTerm]) -> ClauseLiteral {
        let advances =
            self.progress.map(|(column, direction)| direction.leads(&old[column], &new[column]));
        ClauseLiteral::Test(SmtTerm::any(
            advances.into_iter().chain([SmtTerm::equal_rows(old, new)]),
        ))
    }
}

/// Returns the law that the row of a fact is a function of `scope` and its columns `key`. Unlike a
/// law about two facts, the solver can get it at once for each fact that it hears of.
fn determined(
    name: &str,
    fact: ClauseLiteral,
    covered: &ClauseLiteral,
    scope: &SmtTerm,
    row: &[SmtTerm],
    key: &[usize],
) -> Law {
    let arguments = timed(scope, &Vec::from_iter(key.iter().map(|&column| row[column].clone())));
    let values = (0..row.len()).filter(|column| !key.contains(column)).map(|column| {
        let function = format!("value?{column}!{}!{name}", key.iter().join("-"));
        equal(&row[column], &SmtTerm::apply(function, arguments.clone(), row[column].sort()))
    });
    Law::given([fact.clone(), covered.clone()])
        .case(values)
        .on([Mentioned(fact.clone())])
        .on([True(fact)])
}

impl StepTheory<'_> {
    pub(super) fn table_obligations(&self, claim: &TableClaim) -> Option<Vec<CatchUpObligation>> {
        let TableClaim { table, ref key, .. } = *claim;
        let described = self.described(table)?;
        let name = self.context.names([table]);
        let next = |row: &[SmtTerm]| self.at(Next, described, &current(), row);
        let obligation = |title, phase, violation| CatchUpObligation { title, phase, violation };
        let mut obligations = Vec::new();

        let claims_progress = claim.progress.is_some();
        plant_bug!(self.omitted, "never worse", claims_progress = false);
        if claims_progress {
            let old = self.some_row(table);
            let mut new = self.encoding.row(table);
            for &column in key {
                new[column] = old[column].clone();
            }
            let violation = vec![
                Law::fact([
                    self.at(Stored, described, &current(), &old),
                    !next(&old),
                    self.is_explored(&current()),
                ]),
                Law::given([next(&new), claim.may_follow(&old, &new)]),
            ];
            obligations.push(obligation(
                format!("each update of {name} makes progress"),
                Phase::Storing,
                violation,
            ));
        }

        plant_bug!(self.omitted, "one row", return Some(obligations));
        let rows = [self.encoding.row(table), self.other_row(table, key)];
        let at_first = rows.each_ref().map(|row| self.is_initial(described, row));
        let base_case = Phase::Unconditional;
        plant_bug!(self.omitted, "base case", base_case = Phase::Storing);
        for (both, phase) in
            [(at_first, base_case), (rows.each_ref().map(|row| next(row)), Phase::Storing)]
        {
            let clash = Law::fact(both.into_iter().chain([!equal_rows(&rows[0], &rows[1])]));
            obligations.push(obligation(
                format!("{name} has one row for each key"),
                phase,
                vec![clash],
            ));
        }
        Some(obligations)
    }

    /// If a claim is the property that a declared key holds, returns its obligation. That may use
    /// claims about fair runs, because each finite run without faults is the beginning of one.
    pub(super) fn key_obligation(
        &self,
        ledger: &Ledger<'_>,
        claim: ClaimId,
    ) -> Option<CatchUpObligation> {
        let property = ledger.property_of(claim)?;
        let clash = self.described(predicate_of(property.relation))?;
        if !matches!(property.promise, Some(Promise::Key(_))) {
            return None;
        }

        let row = self.some_row(clash.id());
        let violation = vec![Law::fact([self.at(Holds, clash, &current(), &row)])];
        Some(CatchUpObligation {
            title: ledger.describe(claim),
            phase: Phase::Unconditional,
            violation,
        })
    }

    pub(super) fn uniqueness_obligation(
        &self,
        predicate: Described,
        width: usize,
    ) -> CatchUpObligation {
        let [t] = moments();
        let row = self.row(predicate);
        let other = self.other_row(predicate.id(), &Vec::from_iter(0..width));
        let premise = [
            self.at(Holds, predicate, &current(), &row),
            self.at(Holds, predicate, &t, &other),
            up_to(&t, &current()),
            !equal_rows(&row, &other),
        ];
        let title = format!("{} is determined by its first columns", self.name(predicate));
        CatchUpObligation { title, phase: Phase::Holding, violation: vec![Law::fact(premise)] }
    }

    /// What S stores comes after its facts, so an obligation about that may assume them.
    pub(super) fn uniqueness_hypothesis(
        &self,
        predicate: Described,
        width: usize,
        includes_current: bool,
    ) -> Law {
        plant_bug!(self.omitted, "earlier facts", includes_current = true);
        let [t] = moments();
        let mut law = self.uniqueness_law(Holds, predicate, width);
        law.premise.push(if includes_current {
            up_to(&t, &current())
        } else {
            before(&t, &current())
        });
        law
    }

    /// What a step stores holds in the next one, so a proved claim covers that too.
    pub(super) fn uniqueness_laws(&self, predicate: Described, width: usize) -> Vec<Law> {
        [Holds, Next].map(|stage| self.uniqueness_law(stage, predicate, width)).into()
    }

    fn uniqueness_law(&self, stage: Stage, predicate: Described, width: usize) -> Law {
        let [t] = moments();
        let row = self.row(predicate);
        let fact = self.at(stage, predicate, &t, &row);
        let name = &self.declaration(predicate).name;
        determined(name, fact, &truth(true), &run_of(&t), &row, &Vec::from_iter(0..width))
    }

    /// The earlier step can be at any node, since equal messages from two senders are two copies.
    pub(super) fn single_send_obligation(&self, message: Described) -> CatchUpObligation {
        let sent_twice = self.single_send_law(message).now().premise;
        let title = format!("no fact of {} is sent twice", self.name(message));
        let mut violation = vec![Law::fact(sent_twice)];

        // These laws hold anyway. Their cues make the solver ask why the sender has forgotten the
        // earlier step, which `once` remembers.
        let [t, u] = moments();
        let is_mutable = |&it: &PredicateId| self.rules.has_state(it) && !self.rules[it].is_kept;
        let mutable = self.rules.global_cone([message.id()]).into_iter().filter(is_mutable);
        for memory in mutable.filter_map(|memory| self.described(memory)) {
            let row = self.row(memory);
            let is_missing = False(self.at(Stored, memory, &t, &row));
            let has_sent = True(self.at(Sent, message, &u, &self.other_row(message.id(), &[])));
            violation.push(self.dropped_after_write(memory).on([is_missing, has_sent]));
        }
        CatchUpObligation { title, phase: Phase::Unconditional, violation }
    }

    pub(super) fn single_send_law(&self, message: Described) -> Law {
        let [t, u] = moments();
        let row = self.row(message);
        let is_sent = |moment| self.at(Sent, message, moment, &row);
        Law::given([is_sent(&t), is_sent(&u), before(&u, &t)])
    }

    pub(super) fn table_hypothesis(&self, claim: &TableClaim) -> Vec<Law> {
        let [t] = moments();
        self.stored_row_laws(claim, &up_to(&t, &current()))
    }

    pub(super) fn table_laws(&self, claim: &TableClaim) -> Vec<Law> {
        let mut laws = self.stored_row_laws(claim, &truth(true));
        if claim.progress.is_none() {
            laws.extend(self.row_is_determined(claim, Next, &truth(true)));
        }
        laws
    }

    /// Says that a row is a function of its key and of the moment T, if that is `covered`.
    fn row_is_determined(
        &self,
        claim: &TableClaim,
        stage: Stage,
        covered: &ClauseLiteral,
    ) -> Option<Law> {
        let [t] = moments();
        let row = self.encoding.row(claim.table);
        let fact = self.at(stage, self.described(claim.table)?, &t, &row);
        let name = copy_name(stage, &self.rules[claim.table].name);
        Some(determined(&name, fact, covered, &t, &row, &claim.key))
    }

    /// States a claim for what is stored at each moment T that is `covered`.
    fn stored_row_laws(&self, claim: &TableClaim, covered: &ClauseLiteral) -> Vec<Law> {
        let Some(table) = self.described(claim.table) else { return Vec::new() };
        let [t, u] = moments();
        let old = self.row(table);
        let new = self.other_row(table.id(), &claim.key);
        let had = |stage, moment| self.at(stage, table, moment, &old);
        let has = self.at(Stored, table, &t, &new);

        if claim.progress.is_none() {
            // The second law makes the solver ask which step has replaced the old row.
            let both = [had(Stored, &u), has];
            let differ = [before(&u, &t), !equal_rows(&old, &new), covered.clone()];
            let is_gone =
                Law::given(both.clone().into_iter().chain(differ)).case([!had(Stored, &t)]);
            let mut laws = Vec::from_iter(self.row_is_determined(claim, Stored, covered));
            laws.push(is_gone.on(both.map(Needed)).costing(REPLACEMENT_COST));
            return laws;
        }
        let mut laws = Vec::new();

        let follows = claim.may_follow(&old, &new);
        let is_step = self.step(&t, &old[0]);
        for (earlier, order) in [
            (had(Stored, &u), before(&u, &t)),
            (had(Next, &u), before(&u, &t)),
            (self.is_initial(table, &old), truth(true)),
        ] {
            let given =
                |later| Law::given([earlier.clone(), later, order.clone(), covered.clone()]);
            laws.push(given(has.clone()).case([follows.clone()]));
            let has_row =
                given(is_step.clone()).case([has.clone(), follows.clone()]).without_causes();
            laws.push(
                has_row
                    .on([earlier, is_step.clone(), self.chance(&t)].map(True))
                    .costing(LATER_ROW_COST),
            );
        }

        // A row that is still there was not replaced in between.
        let premise = [had(Stored, &u), had(Stored, &t), self.step(&u, &old[0]), before(&u, &t)];
        let law = Law::given(premise.into_iter().chain([covered.clone()])).case([had(Next, &u)]);
        laws.push(law.on([Needed(had(Stored, &u)), True(had(Stored, &t))]).costing(LATER_ROW_COST));
        laws
    }
}
