//! Selects the axiom schemas of `theories/runs.smt2` for a run, and for each of its predicates and
//! assumptions. The strings in this file are their names.
//!
//! Many schemas are true only under a side condition, such as that the run is fair or that the
//! predicate only grows. Soundness therefore depends on the conditions here. The order of the
//! schemas matters only for the order in which their instances are tried.
//!
//! A *kept* fact stays forever, whereas a *carried* one is mutable state that a node can lose. The
//! *cost* of an axiom only delays its instances.

use super::clauses::source_comment;
use super::scope::PredicateScope;
use super::snapshots::SnapshotStep;
use super::{BodyFormula, RunSetting, SymbolicRun, integer_variable};
use crate::translate::{
    AggregateKind, ArrivalKind, PredicateId, PredicateKind, PredicateSet, Statement, TimeDomain,
};
use smt::terms::{Axiom, AxiomSource, SmtTerm};

/// The cost of explaining a carried fact by the previous step. It is high, because the step in
/// which the fact became true usually says more.
const CARRIED_CAUSE_COST: u8 = 10;

/// The cost of explaining a projection of a carried fact by the whole row in the same step.
const PROJECTED_CAUSE_COST: u8 = 2;

impl SymbolicRun<'_> {
    /// Returns the axioms about the predicates in `cone`, which must include all that they read.
    ///
    /// Call this last, because it covers only the uses of [`Self::ever`] and
    /// [`Self::snapshot_shows`] so far.
    pub(crate) fn axioms(&self, cone: &PredicateSet) -> Vec<Axiom> {
        let rules = self.rules;
        // Building these axioms adds to `used_in_snapshot` if a clause reads a snapshot, so it must
        // come before that set is tested.
        let predicate_axioms: Vec<Axiom> =
            cone.iter().flat_map(|&predicate| self.predicate_axioms(predicate)).collect();
        let reads_snapshot = !self.used_in_snapshot.borrow().is_empty();

        let schemas = self.time_schemas(cone, reads_snapshot);
        let mut axioms = PredicateScope::for_run(self).instantiate(&schemas, "");
        for index in 0..rules.assumptions.len() {
            for axiom in self.assumption_axioms(index, cone) {
                axioms.push(Axiom { source: AxiomSource::Assumption(index), ..axiom });
            }
        }
        axioms.extend(predicate_axioms);

        if reads_snapshot {
            axioms.extend(self.snapshot_axioms(cone));
        }
        for predicate in self.used_in_ever.take() {
            axioms.extend(self.ever_axioms(predicate));
        }
        axioms
    }

    /// Instantiates schemas for a predicate, and names the axioms after it.
    fn instantiate_for(&self, predicate: PredicateId, schemas: &[&str]) -> Vec<Axiom> {
        let suffix = format!(".{}", self.rules[predicate].name);
        PredicateScope::new(self, predicate).instantiate(schemas, &suffix)
    }

    /// Returns the schemas about steps and positions.
    fn time_schemas(&self, cone: &PredicateSet, reads_snapshot: bool) -> Vec<&'static str> {
        let RunSetting { rules, is_fair, .. } = self.setting;
        let mut predicates = cone.iter().map(|&index| &rules[index]);
        let has_history =
            predicates.any(|predicate| predicate.time == TimeDomain::Global && predicate.is_kept);

        let mut schemas = vec![
            "steps-have-nodes",
            "steps-start-at-one",
            "steps-go-on",
            "clocks-grow",
            "cuts-are-past",
            "cuts-are-latest",
        ];
        if reads_snapshot {
            schemas.extend(["cuts-have-successors", "events-have-a-step"]);
        }
        if has_history {
            schemas.extend(["steps-take-turns", "steps-follow-moments"]);
        }
        if is_fair || rules.clauses.iter().any(|clause| clause.step.is_some()) {
            schemas.push("first-steps");
        }
        schemas.push("moments-exist");
        if is_fair {
            schemas.push("late-steps");
        }
        schemas
    }

    fn predicate_axioms(&self, index: PredicateId) -> Vec<Axiom> {
        let rules = self.rules;
        let predicate = &rules[index];
        let schemas = match predicate.kind {
            PredicateKind::BuiltIn(_) => Vec::new(),
            PredicateKind::Aggregate(function, _) => self.aggregate_schemas(index, function),
            _ => [self.fact_schemas(index), self.arrival_schemas(index)].concat(),
        };

        let mut axioms = self.instantiate_for(index, &schemas);
        let comment = source_comment(rules.clauses_of(index));
        for (axiom, schema) in axioms.iter_mut().zip(schemas) {
            self.adjust_cost_and_source(axiom, schema, index);
            axiom.comment.clone_from(&comment);
        }

        axioms.extend(self.join_axioms(index));
        for cancellation in 0..predicate.cancellations.len() {
            let scope = PredicateScope::for_cancellation(self, index, cancellation);
            let suffix = format!(".{}.{cancellation}", predicate.name);
            axioms.extend(scope.instantiate(&["timers-stayed-set"], &suffix));
        }
        for (number, clause) in rules.clauses_of(index).enumerate() {
            axioms.extend(self.forward_axiom(&number.to_string(), clause));
            for (name, variant) in self.range_variants(clause) {
                axioms.extend(self.forward_axiom(&format!("{number}-{name}"), &variant));
            }
        }
        axioms
    }

    /// Handles the few schemas whose cost depends on the predicate, or that a proof must report
    /// because they are not true of every run.
    fn adjust_cost_and_source(&self, axiom: &mut Axiom, schema: &str, index: PredicateId) {
        let predicate = &self.rules[index];
        match schema {
            "facts-have-causes" if self.setting.structure.is_carried[index] => {
                axiom.cost =
                    if predicate.is_projection { PROJECTED_CAUSE_COST } else { CARRIED_CAUSE_COST };
            }
            "copies-arrive-once" if predicate.is_message() => {
                axiom.source = AxiomSource::NoDuplicates;
            }
            "one-input-in-all" => {
                if let Some(assumption) = self.single_input_assumption(index) {
                    axiom.source = AxiomSource::Assumption(assumption);
                }
            }
            _ => {}
        }
    }

    /// Returns the index of the assumption that a run takes at most one input of a predicate.
    fn single_input_assumption(&self, predicate: PredicateId) -> Option<usize> {
        let mut assumptions = self.rules.assumptions.iter();
        assumptions.position(
            |(_, statement)| matches!(statement, Statement::OneInput(offer) if *offer == predicate),
        )
    }

    /// Returns the schemas about how the facts of a predicate begin, last and end.
    fn fact_schemas(&self, index: PredicateId) -> Vec<&'static str> {
        let RunSetting { rules, structure, is_fair, .. } = self.setting;
        let predicate = &rules[index];
        let grows = structure.grows[index];

        let mut schemas =
            vec![if predicate.is_kept { "kept-facts-began" } else { "facts-have-causes" }];
        if structure.is_carried[index] {
            schemas.extend([
                "carried-facts-began",
                "stretches-are-unbroken",
                "carried-facts-last",
                "carried-facts-end",
            ]);
            if !predicate.is_projection {
                schemas.push("stretches-have-causes");
            }
        }

        if predicate.is_kept {
            schemas.extend(["kept-facts-have-a-first-step", "kept-facts-hold-from-then"]);
        } else if grows {
            schemas.push("facts-stay");
        }
        if is_fair && structure.is_finite[index] && grows && predicate.is_local() {
            schemas.push("growing-relations-settle");
        }

        if rules.clauses_of(index).any(|clause| clause.is_inductive()) {
            schemas.push("steps-have-predecessors");
        }
        if is_fair && predicate.ends {
            schemas.push("events-end");
        }
        schemas
    }

    /// Returns the further schemas for a message, a timer or an offered input.
    fn arrival_schemas(&self, index: PredicateId) -> Vec<&'static str> {
        let RunSetting { rules, structure, is_fair, has_duplicates, .. } = self.setting;
        let Some(arrival) = rules[index].arrival else { return Vec::new() };
        let mut schemas = vec!["arrivals-hold"];

        if arrival == ArrivalKind::Offer {
            schemas.push("inputs-were-offered");
            if self.single_input_assumption(index).is_some() {
                schemas.push("one-input-in-all");
            }
            return schemas;
        }

        schemas.push("arrivals-were-sent");
        if arrival == ArrivalKind::Timer {
            schemas.extend(["copies-arrive-once", "timers-are-local"]);
        } else if !has_duplicates {
            schemas.push("copies-arrive-once");
        }
        if rules.predicates.iter().any(|predicate| predicate.is_offer()) {
            schemas.push("messages-exclude-inputs");
        }

        if self.is_always_delivered(index) {
            schemas.push("messages-arrive");
            if structure.is_finite[index] {
                schemas.push("late-messages-arrive-late");
            }
        }
        if is_fair && structure.is_finite[index] && !rules[index].is_kept {
            schemas.push("late-arrivals-are-sent-late");
        }
        schemas
    }

    fn aggregate_schemas(&self, index: PredicateId, function: AggregateKind) -> Vec<&'static str> {
        match function {
            AggregateKind::Join(_) => vec![
                "groups-have-values",
                "joins-are-facts",
                "groups-are-not-empty",
                "the-best-is-a-bound",
                "joins-are-ordered",
                "joins-are-least",
            ],
            AggregateKind::Least | AggregateKind::Greatest => {
                vec!["groups-have-values", "the-best-is-a-member", "the-best-is-a-bound"]
            }
            AggregateKind::Count | AggregateKind::Sum | AggregateKind::Collection => {
                self.group_schemas(index, function)
            }
        }
    }

    /// Returns the schemas for an aggregate whose groups the solver sees as finite sets.
    fn group_schemas(&self, index: PredicateId, function: AggregateKind) -> Vec<&'static str> {
        let mut schemas = vec![
            "results-come-from-groups",
            "causes-matter",
            "groups-are-not-empty",
            "members-are-in-groups",
            "groups-have-only-members",
        ];
        if self.rules[index].is_static() {
            if function == AggregateKind::Collection {
                schemas.push("unions-are-sets");
            }
            // Among the few steps of an encoding, a quorum is static too, but it is no universe.
            let is_in_step = self.rules[index].is_encoded();
            schemas.extend([
                "groups-have-values",
                if is_in_step { "other-groups-vary" } else { "static-groups-are-fixed" },
            ]);
        } else {
            schemas.extend(["groups-have-results", "other-groups-vary"]);
            if self.setting.is_fair {
                schemas.push("late-groups-have-results");
            }
        }
        schemas
    }

    /// Returns the axioms about the snapshot at [`now`](super::now).
    fn snapshot_axioms(&self, cone: &PredicateSet) -> Vec<Axiom> {
        let RunSetting { rules, structure, is_fair, is_cut_off, .. } = self.setting;
        let observed = self.used_in_snapshot.take();

        let mut axioms = Vec::new();
        for &predicate in cone {
            let mut schemas = Vec::new();
            if is_cut_off && rules[predicate].arrival.is_some() {
                schemas.push("later-steps-are-idle");
            }
            if observed.contains(&predicate)
                && structure.snapshot_step(rules, predicate, is_fair) == SnapshotStep::Either
            {
                if structure.grows[predicate] {
                    schemas.push("growing-facts-are-shown");
                } else {
                    schemas.push("lasting-facts-are-shown");
                }
                if !structure.shows_joins(rules, predicate) {
                    schemas.push("shown-facts-hold");
                }
            }
            axioms.extend(self.instantiate_for(predicate, &schemas));
        }
        axioms
    }

    /// Returns the axioms that give [`Self::ever`] and [`Self::first_time`] their meaning.
    fn ever_axioms(&self, index: PredicateId) -> Vec<Axiom> {
        let RunSetting { rules, structure, is_fair, .. } = self.setting;
        let predicate = &rules[index];

        let mut schemas = vec!["facts-hold-at-some-time"];
        if predicate.has_first_step() {
            schemas.extend(["facts-have-a-first-cause", "first-is-first"]);
            if is_fair && structure.is_finite[index] && predicate.is_local() {
                schemas.push("facts-begin-early");
            }
        }

        let comment = source_comment(rules.clauses_of(index));
        let axioms = self.instantiate_for(index, &schemas);
        axioms.into_iter().map(|axiom| axiom.because(AxiomSource::Runs, &comment)).collect()
    }

    fn assumption_axioms(&self, index: usize, cone: &PredicateSet) -> Vec<Axiom> {
        let (_, statement) = &self.rules.assumptions[index];
        let name = format!("assumption.{index}");
        let instantiate = |predicate, schemas: &[&str]| {
            PredicateScope::new(self, predicate).instantiate(schemas, &format!(".{index}"))
        };

        match statement {
            Statement::Serial { .. } | Statement::AllSerial => self.serial_axioms(cone),
            // The translation has already dropped the location.
            Statement::Shared(_) => Vec::new(),
            // Only proofs about steps use these.
            Statement::Fifo | Statement::Causal | Statement::Faulty { .. } => Vec::new(),
            // `arrival_schemas` covers this.
            Statement::OneInput(_) => Vec::new(),

            Statement::Never(body) => {
                Vec::from_iter(self.untimed_body(body).implying(name, SmtTerm::truth(false)))
            }
            Statement::Exists(body) => {
                vec![Axiom::fact(name, self.untimed_body(body).into_existential())]
            }
            Statement::Once(predicate) => instantiate(*predicate, &["events-happen-once"]),
            Statement::Ring(predicate) => instantiate(*predicate, &self.ring_schemas(index)),
            Statement::Key(predicate, columns) => {
                Vec::from_iter(self.key_axiom(name, *predicate, columns))
            }
        }
    }

    fn serial_axioms(&self, cone: &PredicateSet) -> Vec<Axiom> {
        let rules = self.rules;
        let sees_restarts = rules.restarted.is_some_and(|restarted| cone.contains(&restarted));

        let mut axioms = Vec::new();
        for &index in cone {
            let predicate = &rules[index];
            if sees_restarts && predicate.arrival.is_some() {
                axioms.extend(self.instantiate_for(index, &["recovery-steps-take-nothing"]));
            }
            // One message of a lattice relation can be translated to several facts, such as the
            // elements of a set, so even a serial step may receive more than one of these.
            if predicate.is_message_or_timer() && !predicate.is_part {
                axioms.extend(self.instantiate_for(index, &["serial-steps-take-one-message"]));
            }
        }
        axioms
    }

    fn ring_schemas(&self, assumption: usize) -> Vec<&'static str> {
        let mut schemas = vec!["rings-go-on", "rings-have-nodes", "rings-do-not-branch"];

        // The other schemas define `between`, which is about the first ring.
        let earlier = &self.rules.assumptions[..assumption];
        if !earlier.iter().any(|(_, statement)| matches!(statement, Statement::Ring(_))) {
            schemas.extend([
                "successors-come-first",
                "rings-are-cyclic",
                "rings-are-transitive",
                "rings-are-total",
            ]);
        }
        schemas
    }

    /// Returns the axiom that two facts of one step are equal if they agree in the columns `key`.
    fn key_axiom(&self, name: String, predicate: PredicateId, key: &[usize]) -> Option<Axiom> {
        let first = self.rules.generic_atom(predicate, "X_");
        let mut second = self.rules.generic_atom(predicate, "Y_");
        for &column in key {
            second.arguments[column] = first.arguments[column].clone();
        }

        let time = integer_variable("Time_");
        let mut body = BodyFormula::default();
        body.require(self.holds(&first, &time));
        body.require(self.holds(&second, &time));
        body.implying(name, SmtTerm::equal_rows(&first.arguments, &second.arguments))
    }
}
