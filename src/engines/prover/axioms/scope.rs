//! What the sorts and functions in the schemas of `theories/runs.smt2` stand for in one program.
//!
//! A schema speaks of a relation `r` with rows of the sort `Row`. For a predicate `vote(#N, B)`, a
//! `Row` is two terms, so `(r x t)` becomes `(r.vote x!0 x!1 t)`. Arguments arrive here in this
//! flattened form: a row begins with its location, and is followed by the time unless it is static.

use super::{RunSetting, SymbolicRun, late, now};
use crate::translate::sorts::{overloaded, set_of};
use crate::translate::{
    AggregateKind, ClauseAtom, Predicate, PredicateId, PredicateKind, Statement, TimeDomain,
};
use smt::terms::{Axiom, SchemaScope, SmtTerm, Sort};

/// The meaning of the schemas for one predicate, or for one sort of sets.
pub(super) struct PredicateScope<'a, 's> {
    run: &'a SymbolicRun<'s>,
    /// The predicate for which `r` stands.
    index: PredicateId,
    /// For a timer, the index of the `delete` rule for which `cancels` stands.
    cancellation: usize,
    /// What `Set` and `Element` stand for. With `None`, they describe the predicate's groups.
    sets: Option<SetSorts<'a>>,
}

struct SetSorts<'a> {
    set: &'a Sort,
    /// The sorts of the fields of an element.
    element: &'a [Sort],
}

impl<'a, 's> PredicateScope<'a, 's> {
    pub(super) fn new(run: &'a SymbolicRun<'s>, predicate: PredicateId) -> Self {
        Self { run, index: predicate, cancellation: 0, sets: None }
    }

    /// Returns a scope for schemas that do not mention `r`, so that any predicate will do.
    pub(super) fn for_run(run: &'a SymbolicRun<'s>) -> Self {
        Self::new(run, run.rules.node)
    }

    pub(super) fn for_cancellation(
        run: &'a SymbolicRun<'s>,
        timer: PredicateId,
        cancellation: usize,
    ) -> Self {
        Self { cancellation, ..Self::new(run, timer) }
    }

    pub(super) fn for_sets(run: &'a SymbolicRun<'s>, set: &'a Sort, element: &'a [Sort]) -> Self {
        Self { sets: Some(SetSorts { set, element }), ..Self::for_run(run) }
    }

    /// Returns an axiom for each schema. `suffix` must make their names unique within the run.
    pub(super) fn instantiate(&self, schemas: &[&str], suffix: &str) -> Vec<Axiom> {
        schemas.iter().map(|schema| self.run.setting.theory.axiom(schema, suffix, self)).collect()
    }

    fn predicate(&self) -> &Predicate {
        &self.run.rules[self.index]
    }

    /// For an aggregate, returns the number of columns before its result.
    fn key_width(&self) -> usize {
        self.predicate().sorts.len() - 1
    }

    fn result_sort(&self) -> Sort {
        self.predicate().sorts[self.key_width()].clone()
    }

    fn element_sorts(&self) -> Vec<Sort> {
        if let Some(sets) = &self.sets {
            sets.element.to_vec()
        } else if let Some(members) = self.predicate().members() {
            self.run.rules[members].sorts[self.key_width()..].to_vec()
        } else {
            Vec::new()
        }
    }

    fn set_sort(&self) -> Sort {
        if let Some(sets) = &self.sets {
            sets.set.clone()
        } else if matches!(
            self.predicate().kind,
            PredicateKind::Aggregate(AggregateKind::Collection, _)
        ) {
            self.result_sort()
        } else {
            set_of(&self.element_sorts())
        }
    }

    /// Returns the formula that a predicate has a row at a time.
    fn holds(&self, predicate: PredicateId, row_and_time: &[SmtTerm]) -> SmtTerm {
        let width = self.run.rules[predicate].sorts.len();
        let (row, time) = row_and_time.split_at(width);
        // A static predicate has no time, and ignores the one that it is given.
        let time = time.first().cloned().unwrap_or_else(late);
        self.run.holds(&ClauseAtom { predicate, arguments: row.to_vec() }, &time)
    }

    /// Returns the formula that the location and the time of a fact exist.
    fn is_time(&self, row_and_time: &[SmtTerm]) -> SmtTerm {
        let predicate = self.predicate();
        match predicate.time {
            TimeDomain::Local => self.run.is_step(&row_and_time[0], &time_in(row_and_time)),
            TimeDomain::Global => self.run.global("moment", [time_in(row_and_time)]),
            TimeDomain::Static if predicate.is_located => {
                self.run.global("node", [row_and_time[0].clone()])
            }
            TimeDomain::Static => SmtTerm::truth(true),
        }
    }

    /// Returns the formula that a fact has a cause: it arrives, or a clause derives it.
    fn caused(&self, row_and_time: &[SmtTerm]) -> SmtTerm {
        let predicate = self.predicate();
        match predicate.kind {
            // Asking for the fact itself triggers the schemas about aggregates.
            PredicateKind::Aggregate(..) => return self.holds(self.index, row_and_time).asked(0),
            PredicateKind::Input | PredicateKind::Arbitrary | PredicateKind::BuiltIn(_) => {
                return SmtTerm::truth(true);
            }
            PredicateKind::Derived | PredicateKind::Subset => {}
        }

        let (row, time) = row_and_time.split_at(predicate.sorts.len());
        let mut arrivals = Vec::new();
        if predicate.arrival.is_some() {
            arrivals.push(self.received(self.index, row_and_time.to_vec()));
        }
        let clauses = self.run.rules.clauses_of(self.index);
        let derivations = clauses
            .filter(|clause| !clause.is_async())
            .map(|clause| self.run.derives(clause, row, time.first(), None));
        SmtTerm::any(arrivals.into_iter().chain(derivations))
    }

    fn received(&self, predicate: PredicateId, row_and_step: Vec<SmtTerm>) -> SmtTerm {
        self.run.predicate_function("received", predicate, row_and_step, Sort::Bool).asked(0)
    }

    /// Returns the formula that an `@async` clause derives a row in a step of the sender.
    fn is_sent(&self, arguments: &[SmtTerm]) -> SmtTerm {
        let [row @ .., sender, step] = arguments else {
            unreachable!("internal error: `is-sent` needs a sender and a step")
        };
        let clauses = self.run.rules.clauses_of(self.index);
        let sending = clauses.filter(|clause| clause.is_async());
        SmtTerm::any(sending.map(|clause| self.run.derives(clause, row, Some(step), Some(sender))))
    }

    /// Returns the formula that the `delete` rule of this scope matches a timer in a step.
    fn cancels(&self, row_and_step: &[SmtTerm]) -> SmtTerm {
        let rule = &self.predicate().cancellations[self.cancellation];
        let arguments = rule.columns.iter().map(|&column| row_and_step[column].clone()).collect();
        self.run.holds(&ClauseAtom { predicate: rule.head, arguments }, &time_in(row_and_step))
    }

    /// Returns the formula that the assumption `serial`, which must exist, covers a node.
    fn is_serial(&self, node: &SmtTerm) -> SmtTerm {
        // A `serial` without a list of roles and nodes covers every node.
        for (_, statement) in &self.run.rules.assumptions {
            if let Statement::Serial { roles, nodes } = statement {
                let has_role =
                    roles.iter().map(|&role| self.holds(role, std::slice::from_ref(node)));
                let is_named = nodes.iter().map(|named| named.clone().equals(node.clone()));
                return SmtTerm::any(has_role.chain(is_named));
            }
        }
        SmtTerm::truth(true)
    }

    /// Returns a formula that is true whenever the step after the snapshot differs from an idle one
    /// in this predicate.
    fn is_disturbed(&self, node: &SmtTerm, step: &SmtTerm) -> SmtTerm {
        let RunSetting { rules, structure, is_fair, .. } = self.run.setting;
        if !is_fair {
            // The run is cut off at the snapshot, so this step is idle.
            return SmtTerm::truth(false);
        }

        let may_arrive = |source: PredicateId| {
            if rules[source].kind == PredicateKind::Arbitrary {
                return SmtTerm::truth(true);
            }
            let payload =
                rules.generic_atom(source, &format!("Arrival{source}_")).arguments.split_off(1);
            let arguments = itertools::chain!([node], &payload, [step]).cloned().collect();
            self.received(source, arguments).for_some(payload)
        };
        SmtTerm::any(structure.disturbances(rules, self.index, is_fair).into_iter().map(may_arrive))
    }

    /// Applies a function of the schemas about aggregates. Returns `None` for any other function,
    /// or if the predicate is not an aggregate.
    fn apply_aggregate(
        &self,
        name: &str,
        arguments: Vec<SmtTerm>,
        result: Sort,
    ) -> Option<SmtTerm> {
        let PredicateKind::Aggregate(function, members) = self.predicate().kind else {
            return None;
        };
        let group = |arguments| {
            self.run.predicate_function("group", self.index, arguments, self.set_sort())
        };
        Some(match (name, function) {
            ("member" | "is-element", _) => self.holds(members, &arguments),
            ("result", _) => self.holds(self.index, &arguments),
            ("is-as-good" | "is-fact", AggregateKind::Join(lattice)) => {
                overloaded(&format!("{name}!{lattice}"), arguments, result)
            }
            ("is-as-good", AggregateKind::Least) => {
                arguments[0].clone().at_most(arguments[1].clone())
            }
            ("is-as-good", _) => arguments[1].clone().at_most(arguments[0].clone()),
            ("group", _) | ("value", AggregateKind::Collection) => group(arguments),
            ("value", AggregateKind::Count) => overloaded("size", vec![group(arguments)], result),
            ("value", AggregateKind::Sum) => overloaded("sum", vec![group(arguments)], result),
            ("value", _) => self.run.predicate_function("best", self.index, arguments, result),
            _ => return None,
        })
    }
}

fn time_in(arguments: &[SmtTerm]) -> SmtTerm {
    arguments.last().expect("internal error: a schema gives no time").clone()
}

impl SchemaScope for PredicateScope<'_, '_> {
    fn sorts(&self, name: &str) -> Vec<Sort> {
        let predicate = self.predicate();
        match name {
            "Node" => vec![self.run.rules.node_sort()],
            "Row" => predicate.sorts.clone(),
            "Time" if predicate.is_static() => Vec::new(),
            "Time" => vec![Sort::Int],
            "Key" => predicate.sorts[..self.key_width()].to_vec(),
            "Element" => self.element_sorts(),
            "Set" => vec![self.set_sort()],
            // Only `Result` is left.
            _ => vec![self.result_sort()],
        }
    }

    fn apply(&self, name: &str, arguments: Vec<SmtTerm>, result: Sort) -> SmtTerm {
        let Self { run, index, .. } = *self;
        let time = self.predicate().time;
        match name {
            // The run as a whole.
            "node" | "step" | "clock" | "cut" | "moment" | "between" | "takes-input"
            | "only-relation" | "next" | "during" => run.global(name, arguments),
            "late" => late(),
            "now" => now(),
            "restarts" => match run.rules.restarts {
                Some(restarts) => self.holds(restarts, &arguments),
                None => SmtTerm::truth(false),
            },
            "is-serial" => self.is_serial(&arguments[0]),

            // The predicate and its facts.
            "number" => SmtTerm::integer(index.0.into()),
            "r" | "successor" => self.holds(index, &arguments),
            "ever" => run.ever(&ClauseAtom { predicate: index, arguments }),
            "at" | "as-element" => arguments[0].clone(),
            "is-time" => self.is_time(&arguments),
            "time" if time == TimeDomain::Local => {
                run.global("step", [arguments[0].clone(), time_in(&arguments)])
            }
            "time" if time == TimeDomain::Global => run.global("moment", [time_in(&arguments)]),
            "caused" => self.caused(&arguments),
            "is-sent" => self.is_sent(&arguments),
            "cancels" => self.cancels(&arguments),
            "is-monotonic" => SmtTerm::truth(run.setting.structure.is_monotonic[index]),
            "is-disturbed" => self.is_disturbed(&arguments[0], &time_in(&arguments)),

            // Finite sets.
            "in" | "size" | "sum" | "is-set" | "is-fixed" | "is-varying" | "matters" => {
                overloaded(name, arguments, result)
            }

            // Aggregates, and functions such as `first` that only the schemas constrain.
            _ => self
                .apply_aggregate(name, arguments.clone(), result.clone())
                .unwrap_or_else(|| run.predicate_function(name, index, arguments, result)),
        }
    }
}
