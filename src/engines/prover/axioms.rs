//! The axioms about one run: the schemas of `theories/runs.smt2` for each predicate, and one axiom
//! for each clause.
//!
//! The core is *Clark's completion* (Clark, *Negation as Failure*, 1978,
//! <https://doi.org/10.1007/978-1-4684-3384-5_11>): a fact holds if and only if one of its clauses
//! derives it. We add a time to each fact, and axioms about messages and clocks. For example:
//!
//! ```text
//! keep asked;
//! asked(#N, P) :- start(#N, P);
//! ping(#P, N)@async :- start(#N, P);
//! pong(#N, P)@async :- ping(#P, N);
//! ```
//!
//! Suppose that node a has `pong(b)` but not `asked(b)`. Facts have causes, so b had `ping(a)`
//! earlier in the run, and a had `start(b)` before that. True bodies have their heads, so a had
//! `asked(b)` in that step, and kept it. This is a contradiction, however many other nodes exist. A
//! *step* is numbered by its own node, whereas a *position* counts the steps of all nodes in the
//! order of the run. This file has the vocabulary of such formulas. [`clauses`] writes the
//! completion, [`schemas`] selects the schemas that are true of a predicate, and [`scope`] says
//! what their symbols mean. [`snapshots`] covers observers, and [`values`] and
//! [`maps`] cover data. The rule that uses the axioms is [`crate::rules::run_axioms`].
//!
//! **Instantiation.** Triggers, costs and [`SmtTerm::asked`] only guide quantifier instantiation
//! (`theories/README.md`). They can be ignored when checking that an axiom is true.
//!
//! **Names.** The solver identifies functions by their names, so two that share a name would be a
//! false axiom. A name such as `only-row!12.m` consists of a symbol of the theory, `!` and a
//! column, and `.` and a predicate. Functions of values continue with `/`
//! and their sorts, constants start with `^`, and the Skolem functions of an axiom continue its
//! name with `?`. No part contains a separator that can follow it, because the names of relations
//! and constants are escaped ([`crate::translate::rules::escaped`]). So a name can be taken apart
//! in only one way.

mod clauses;
mod maps;
mod ranges;
mod schemas;
mod scope;
mod set_terms;
pub(crate) mod snapshots;
mod values;

use crate::translate::{
    ClausalProgram, ClauseAtom, ClauseLiteral, PredicateId, PredicateKind, PredicateSet,
    PredicateStructure, TimeDomain, nullary,
};
use smt::terms::{Axiom, SmtTerm, Sort, TermHead, Theory, Trigger};
use snapshots::SnapshotStep;
use std::cell::RefCell;

/// The extra cost of looking at the causes of an atom that a body negates.
pub(crate) const NEGATION_COST: u8 = 4;

/// What is known about the run of a query.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RunSetting<'s> {
    pub rules: &'s ClausalProgram,
    pub structure: &'s PredicateStructure,
    pub theory: &'s Theory,
    /// Whether the run is fair, and has no faults.
    pub is_fair: bool,
    /// Whether all steps after [`now`] are idle.
    pub is_cut_off: bool,
    /// Whether messages can be duplicated.
    pub has_duplicates: bool,
    /// The side condition that a test leaves out.
    pub omitted: Option<&'static str>,
}

/// Builds formulas about an unknown run, and then the [axioms](Self::axioms) that these need.
pub(crate) struct SymbolicRun<'s> {
    pub setting: RunSetting<'s>,
    rules: &'s ClausalProgram,

    /// The predicates that were passed to [`Self::ever`], and so need the axioms about it.
    used_in_ever: RefCell<PredicateSet>,
    /// The predicates that were passed to [`Self::snapshot_shows`], and so need the axioms about
    /// snapshots.
    used_in_snapshot: RefCell<PredicateSet>,
}

/// Returns a variable of the sort `Int`.
pub(crate) fn integer_variable(name: &str) -> SmtTerm {
    SmtTerm::variable(name, Sort::Int)
}

/// Returns the constant for a *late* step. The axioms about fair runs are true if it is any large
/// enough number, so what follows for this step is true from some step on.
pub(crate) fn late() -> SmtTerm {
    nullary("late", Sort::Int)
}

/// Returns the constant for the position of the counterexample. In an induction, this is the
/// earliest counterexample of the run.
pub(crate) fn now() -> SmtTerm {
    nullary("now", Sort::Int)
}

/// When the atoms of a body must hold.
#[derive(Clone, Copy)]
pub(crate) enum BodyTime<'t> {
    /// Each at some time of its own.
    Ever,
    /// In a step of their node. Global atoms, such as history, hold at the position just before it.
    Step { step: &'t SmtTerm, position_before: &'t SmtTerm },
    /// In the snapshot at this position.
    Snapshot(&'t SmtTerm),
}

/// A body as a conjunction, with the triggers that bind its variables.
#[derive(Default, Clone)]
pub(crate) struct BodyFormula {
    pub conjuncts: Vec<SmtTerm>,
    pub triggers: Vec<Trigger>,
}

impl BodyFormula {
    /// Adds an atom that must be true, and makes it a trigger.
    pub(crate) fn require(&mut self, atom: SmtTerm) {
        self.triggers.push(Trigger::Present(atom.clone()));
        self.conjuncts.push(atom);
    }

    /// Returns the axiom that the body implies a conclusion. Returns `None` if it could not be
    /// instantiated, because one of its variables is in no trigger.
    pub(crate) fn implying(mut self, name: String, conclusion: SmtTerm) -> Option<Axiom> {
        // Matching cannot invert an operator, as a trigger such as `r(X + 1)` would require.
        self.triggers.retain(|trigger| !contains_operator(trigger.term()));
        let bound = self.bound_variables();

        let axiom = Axiom::new(name, self.triggers, SmtTerm::all(self.conjuncts), conclusion);
        let binds_all = axiom.variables().iter().all(|variable| bound.contains(variable));
        if binds_all { Some(axiom) } else { None }
    }

    /// Returns the variables of the triggers.
    fn bound_variables(&self) -> Vec<SmtTerm> {
        let mut variables = Vec::new();
        for trigger in &self.triggers {
            trigger.term().collect_free_variables(&mut variables);
        }
        variables
    }

    /// Whether each variable of a term occurs in a trigger.
    fn binds_all_in(&self, term: &SmtTerm) -> bool {
        let mut variables = self.bound_variables();
        let bound_count = variables.len();
        term.collect_free_variables(&mut variables);
        variables.len() == bound_count
    }

    /// Returns the formula that the body has a match.
    pub(crate) fn into_existential(self) -> SmtTerm {
        existential_closure(SmtTerm::all(self.conjuncts))
    }
}

/// Returns the formula that `formula` is true for some values of its free variables.
pub(crate) fn existential_closure(formula: SmtTerm) -> SmtTerm {
    let mut variables = Vec::new();
    formula.collect_free_variables(&mut variables);
    formula.for_some(variables)
}

/// Whether a term has an operator, which a trigger cannot match.
pub(crate) fn contains_operator(term: &SmtTerm) -> bool {
    matches!(term.head(), TermHead::Operator(_)) || term.parts().iter().any(contains_operator)
}

impl<'s> SymbolicRun<'s> {
    pub(crate) fn new(setting: RunSetting<'s>) -> Self {
        SymbolicRun {
            rules: setting.rules,
            setting,

            used_in_ever: RefCell::default(),
            used_in_snapshot: RefCell::default(),
        }
    }

    /// Applies a function that exists for each predicate, such as `received` or `first`.
    fn predicate_function(
        &self,
        symbol: &str,
        predicate: PredicateId,
        arguments: Vec<SmtTerm>,
        result: Sort,
    ) -> SmtTerm {
        let name = &self.rules[predicate].name;
        SmtTerm::apply(format!("{symbol}.{name}"), arguments, result)
    }

    /// Applies `step`, `clock`, `cut` or another function that belongs to no predicate.
    /// `theories/runs.smt2` says what they mean.
    pub(crate) fn global(&self, symbol: &str, arguments: impl Into<Vec<SmtTerm>>) -> SmtTerm {
        let result = match symbol {
            "clock" | "cut" | "next" | "during" | "only-relation" => Sort::Int,
            _ => Sort::Bool,
        };
        SmtTerm::apply(symbol, arguments.into(), result)
    }

    /// Returns the formula that a fact holds at a time, which is a step for a local fact and a
    /// position for a global one. Static facts ignore the time.
    pub(crate) fn holds(&self, atom: &ClauseAtom, time: &SmtTerm) -> SmtTerm {
        let predicate = &self.rules[atom.predicate];
        let arguments: Vec<SmtTerm> = match predicate.time {
            TimeDomain::Static => atom.arguments.clone(),
            TimeDomain::Local | TimeDomain::Global => {
                atom.arguments.iter().chain([time]).cloned().collect()
            }
        };
        match predicate.kind {
            PredicateKind::BuiltIn(symbol) => self.global(symbol, arguments),
            _ => self.predicate_function("r", atom.predicate, arguments, Sort::Bool),
        }
    }

    /// Returns the formula that a fact holds at some time.
    pub(crate) fn ever(&self, atom: &ClauseAtom) -> SmtTerm {
        if self.rules[atom.predicate].is_static() {
            let any_time = late();
            return self.holds(atom, &any_time);
        }
        self.used_in_ever.borrow_mut().insert(atom.predicate);
        self.predicate_function("ever", atom.predicate, atom.arguments.clone(), Sort::Bool)
    }

    /// Makes [`Self::axioms`] define [`Self::ever`] for all relations, even where no formula uses
    /// it.
    pub(crate) fn request_all_ever_axioms(&self) {
        for (index, predicate) in self.rules.declarations() {
            if predicate.relation.is_some() && !predicate.is_static() {
                self.used_in_ever.borrow_mut().insert(index);
            }
        }
    }

    /// Returns the first time at which a fact holds, if it ever does.
    pub(crate) fn first_time(&self, atom: &ClauseAtom) -> SmtTerm {
        self.predicate_function("first", atom.predicate, atom.arguments.clone(), Sort::Int)
    }

    /// Converts the time of a fact to a position in the run.
    pub(crate) fn position(&self, atom: &ClauseAtom, time: &SmtTerm) -> SmtTerm {
        match self.rules[atom.predicate].time {
            TimeDomain::Local => self.global("clock", [atom.location().clone(), time.clone()]),
            TimeDomain::Static | TimeDomain::Global => time.clone(),
        }
    }

    /// Returns the formula that the snapshot at a position shows a local fact.
    pub(crate) fn snapshot_shows(&self, atom: &ClauseAtom, position: &SmtTerm) -> SmtTerm {
        let RunSetting { rules, structure, is_fair, .. } = self.setting;
        self.used_in_snapshot.borrow_mut().insert(atom.predicate);

        let step = |symbol| self.global(symbol, [atom.location().clone(), position.clone()]);
        match structure.snapshot_step(rules, atom.predicate, is_fair) {
            SnapshotStep::During => self.holds(atom, &step("during")),
            SnapshotStep::Next => self.holds(atom, &step("next")),
            SnapshotStep::Either => {
                let arguments = atom.arguments.iter().chain([position]).cloned().collect();
                self.predicate_function("shown", atom.predicate, arguments, Sort::Bool)
            }
        }
    }

    /// Returns the formula that a node exists, and takes a step with this number.
    pub(crate) fn is_step(&self, node: &SmtTerm, step: &SmtTerm) -> SmtTerm {
        SmtTerm::all([
            self.global("step", [node.clone(), step.clone()]),
            self.global("node", [node.clone()]),
            SmtTerm::integer(1).at_most(step.clone()),
        ])
    }

    /// Adds literals to `body`. `cause_cost` gives the cost of looking at the causes of an atom.
    pub(crate) fn add_literals(
        &self,
        body: &mut BodyFormula,
        literals: &[ClauseLiteral],
        time: BodyTime<'_>,
        cause_cost: impl Fn(PredicateId) -> u8,
    ) {
        for literal in literals {
            match literal {
                ClauseLiteral::Positive(atom) => {
                    let holds = self.holds_in_body(atom, time);
                    body.conjuncts.push(holds.clone().asked(cause_cost(atom.predicate)));
                    body.triggers.push(Trigger::Present(holds));
                }
                ClauseLiteral::Negative(atom) => {
                    let cost = cause_cost(atom.predicate) + NEGATION_COST;
                    body.conjuncts.push(self.holds_in_body(atom, time).asked(cost).negated());
                }
                ClauseLiteral::Test(formula) => body.conjuncts.push(formula.clone()),
                ClauseLiteral::Match { formula, pattern } => {
                    body.conjuncts.push(formula.clone());
                    body.triggers.push(Trigger::Present(pattern.clone()));
                }
            }
        }
    }

    fn holds_in_body(&self, atom: &ClauseAtom, time: BodyTime<'_>) -> SmtTerm {
        match (time, self.rules[atom.predicate].time) {
            (BodyTime::Ever, _) => self.ever(atom),
            (BodyTime::Snapshot(position), TimeDomain::Local) => {
                self.snapshot_shows(atom, position)
            }
            (BodyTime::Snapshot(position), _) => self.holds(atom, position),
            (BodyTime::Step { position_before, .. }, TimeDomain::Global) => {
                self.holds(atom, position_before)
            }
            (BodyTime::Step { step, .. }, _) => self.holds(atom, step),
        }
    }

    /// Returns a body whose atoms mean "at some time".
    pub(crate) fn untimed_body(&self, literals: &[ClauseLiteral]) -> BodyFormula {
        let mut body = BodyFormula::default();
        self.add_literals(&mut body, literals, BodyTime::Ever, |_| 0);
        body
    }
}

/// Completes a query with the axioms about its run, for the predicates in `cone`, and about
/// values.
pub(crate) fn with_background_axioms(
    mut axioms: Vec<Axiom>,
    run: &SymbolicRun<'_>,
    cone: &PredicateSet,
) -> Vec<Axiom> {
    axioms.extend(run.axioms(cone));
    if run.setting.is_fair {
        axioms.push(Axiom::fact("late-is-large", SmtTerm::integer(2).less(late())));
    }
    axioms.extend(run.value_axioms(&axioms));
    axioms
}
