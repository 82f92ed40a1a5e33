//! What the sorts and functions in the schemas of `theories/runs.smt2` stand for in one program.

use super::{About, Setting, late, now};
use crate::smt::terms::{Scope, Sort, Term};
use crate::translate::rules::{Atom, Role, Statement, Summary, Time};
use crate::translate::sorts::{overloaded, set_of};
use dedalus::program::RuleKind;

impl About<'_, '_> {
    /// The summary of an aggregate, its members, and the number of columns of its key.
    fn aggregate(&self) -> Option<(Summary, usize, usize)> {
        let own = &self.run.setting.rules.predicates[self.predicate];
        if let Role::Aggregate(summary, members) = own.role {
            Some((summary, members, own.sorts.len() - 1))
        } else {
            None
        }
    }

    /// Returns an atom of a predicate from its columns and its time.
    fn holds(&self, predicate: usize, arguments: &[Term]) -> Term {
        let (row, time) =
            arguments.split_at(self.run.setting.rules.predicates[predicate].sorts.len());
        self.run
            .holds(&Atom { predicate, arguments: row.to_vec() }, time.first().unwrap_or(&late()))
    }

    fn caused(&self, arguments: &[Term]) -> Term {
        let run = self.run;
        let Setting { rules, structure, .. } = run.setting;
        let own = &rules.predicates[self.predicate];
        let (row, time) = arguments.split_at(own.sorts.len());
        if matches!(own.role, Role::Aggregate(..)) {
            return self.holds(self.predicate, arguments).asked(0);
        } else if !matches!(own.role, Role::Derived | Role::Subset)
            || !run.mark.is_empty() && structure.is_common[self.predicate]
        {
            return Term::truth(true);
        }
        let clauses =
            rules.clauses_of(self.predicate).filter(|clause| clause.kind != RuleKind::Async);
        let received = own.arrival.map(|_| {
            run.function("received", self.predicate, arguments.to_vec(), Sort::Bool).asked(0)
        });
        Term::any(
            received
                .into_iter()
                .chain(clauses.map(|clause| run.derives(clause, row, time.first(), None))),
        )
    }

    /// Returns a formula that is true if the step after the counterexample differs from an idle one
    /// in this predicate.
    fn is_disturbed(&self, node: &Term, step: &Term) -> Term {
        let Setting { rules, structure, is_fair, .. } = self.run.setting;
        let arrives = |source: usize| {
            if rules.predicates[source].role == Role::Arbitrary {
                return Term::truth(true);
            }
            let columns =
                rules.general(source, &format!("Arrival{source}_")).arguments.split_off(1);
            let arguments = [node].into_iter().chain(&columns).chain([step]).cloned().collect();
            self.run.function("received", source, arguments, Sort::Bool).asked(0).for_some(columns)
        };
        Term::any(
            structure
                .disturbances(rules, self.predicate, true)
                .into_iter()
                .filter(|_| is_fair)
                .map(arrives),
        )
    }

    fn of_aggregate(&self, name: &str, arguments: Vec<Term>, result: Sort) -> Option<Term> {
        let (summary, members, _) = self.aggregate()?;
        let run = self.run;
        let group = |arguments| {
            run.function("group", self.predicate, arguments, self.sorts("Set").swap_remove(0))
        };
        Some(match (name, summary) {
            ("member" | "is-element", _) => self.holds(members, &arguments),
            ("result", _) => self.holds(self.predicate, &arguments),
            ("is-as-good" | "is-fact", Summary::Join(of)) => {
                overloaded(&format!("{name}!{of}"), arguments, result)
            }
            ("is-as-good", Summary::Least) => arguments[0].clone().at_most(arguments[1].clone()),
            ("is-as-good", _) => arguments[1].clone().at_most(arguments[0].clone()),
            ("group", _) | ("value", Summary::Collection) => group(arguments),
            ("value", Summary::Count) => overloaded("size", vec![group(arguments)], result),
            ("value", Summary::Sum) => overloaded("sum", vec![group(arguments)], result),
            ("value", _) => run.function("best", self.predicate, arguments, result),
            _ => return None,
        })
    }
}

impl Scope for About<'_, '_> {
    fn sorts(&self, name: &str) -> Vec<Sort> {
        let rules = self.run.setting.rules;
        let aggregate = self.aggregate();
        let own = &rules.predicates[self.predicate];
        let elements = || {
            aggregate.map_or(Vec::new(), |(_, members, key)| {
                rules.predicates[members].sorts[key..].to_vec()
            })
        };
        match (name, &self.sets) {
            ("Node", _) => vec![rules.node_sort()],
            ("Row", _) => own.sorts.clone(),
            ("Time", _) => Vec::from_iter((own.time != Time::Static).then_some(Sort::Int)),
            ("Key", _) => own.sorts[..own.sorts.len() - 1].to_vec(),
            ("Element", Some((elements, _))) => elements.clone(),
            ("Element", None) => elements(),
            ("Set", Some((_, set))) => vec![set.clone()],
            ("Set", None) if !matches!(aggregate, Some((Summary::Collection, ..))) => {
                vec![set_of(&elements())]
            }
            _ => own.sorts[own.sorts.len() - 1..].to_vec(),
        }
    }

    fn apply(&self, name: &str, mut arguments: Vec<Term>, result: Sort) -> Term {
        let About { run, predicate, .. } = *self;
        let rules = run.setting.rules;
        let own = &rules.predicates[predicate];
        let last = arguments.last().cloned().unwrap_or_else(late);
        match (name, own.time) {
            (
                "node" | "step" | "clock" | "cut" | "moment" | "between" | "takes-input"
                | "only-relation",
                _,
            ) => run.global(name, arguments),
            ("next" | "during", _) => run.global(name, arguments),
            ("late", _) => late(),
            ("now", _) => now(),
            ("restarts", _) => rules
                .restarts
                .map_or(Term::truth(false), |restarts| self.holds(restarts, &arguments)),
            ("is-monotonic", _) => Term::truth(run.setting.structure.is_monotonic[predicate]),
            ("is-disturbed", _) => self.is_disturbed(&arguments[0], &last),
            ("number", _) => Term::integer(predicate as i64),
            ("r" | "successor", _) => self.holds(predicate, &arguments),
            ("at" | "as-element", _) => arguments.swap_remove(0),
            ("is-time", Time::Local) => run.is_step(&arguments[0], &last),
            ("time", Time::Local) => run.global("step", [arguments.swap_remove(0), last]),
            ("is-time" | "time", Time::Global) => run.global("moment", [last]),
            ("is-time", Time::Static) if own.is_located => {
                run.global("node", [arguments.swap_remove(0)])
            }
            ("is-time", Time::Static) => Term::truth(true),
            ("caused", _) => self.caused(&arguments),
            ("ever", _) => run.ever(&Atom { predicate, arguments }),
            ("is-sent", _) => {
                let (row, at) = arguments.split_at(own.sorts.len());
                let clauses =
                    rules.clauses_of(predicate).filter(|clause| clause.kind == RuleKind::Async);
                Term::any(
                    clauses.map(|clause| run.derives(clause, row, Some(&at[1]), Some(&at[0]))),
                )
            }
            ("cancels", _) => {
                let (helper, columns) = &own.cancellations[self.cancellation];
                run.holds(
                    &Atom {
                        predicate: *helper,
                        arguments: columns.iter().map(|&at| arguments[at].clone()).collect(),
                    },
                    &last,
                )
            }
            ("is-serial", _) => match rules.assumptions.iter().find_map(|one| {
                if let Statement::Serial(some) = &one.1 { some.as_ref() } else { None }
            }) {
                Some((roles, nodes)) => {
                    let named = nodes.iter().map(|node| node.clone().equals(last.clone()));
                    Term::any(roles.iter().map(|&role| self.holds(role, &arguments)).chain(named))
                }
                None => Term::truth(true),
            },
            ("in" | "size" | "sum" | "is-set" | "is-fixed" | "is-varying" | "matters", _) => {
                overloaded(name, arguments, result)
            }
            _ => self
                .of_aggregate(name, arguments.clone(), result.clone())
                .unwrap_or_else(|| run.function(name, predicate, arguments, result)),
        }
    }
}
