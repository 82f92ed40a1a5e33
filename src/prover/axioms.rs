//! The axioms about one run: the schemas of `theories/runs.smt2` for each predicate, and one axiom
//! for each clause.
//!
//! **Names.** The solver identifies functions by their names, so two that share a name would be a
//! false axiom. A name such as `only-row!12@2.m` consists of a word of the theory, `!` and a
//! column, `@2` for the second run, and `.` and a predicate. Functions of values continue with `/`
//! and their sorts, symbols start with `^`, and the Skolem functions of an axiom continue its name
//! with `?`. No part contains a separator that can follow it, because the names of relations and
//! symbols are escaped ([`crate::translate::rules::escaped`]). So a name can be taken apart in only
//! one way.

pub(crate) mod confluence;
pub(crate) mod guess;
pub(crate) mod safety;
mod scope;
pub(crate) mod snapshots;
mod values;

use crate::axioms::snapshots::ReadAt;
use crate::smt::terms::{Axiom, Sort, Source, Term, Theory, Trigger};
use crate::translate::rules::{
    Arrival, Atom, Clause, Literal, Role, Rules, Statement, Structure, Summary, Time,
};
use dedalus::program::RuleKind;
use std::cell::RefCell;
use std::collections::BTreeSet;

/// The cost of going once around a cycle of rules, back to an earlier step.
const CYCLE_COST: u8 = 4;

/// The further cost of the causes of an atom that a body negates.
pub const NEGATED: u8 = 4;

/// What all runs of a query have in common.
#[derive(Debug, Clone, Copy)]
pub struct Setting<'s> {
    pub rules: &'s Rules,
    pub structure: &'s Structure,
    pub theory: &'s Theory,
    /// Whether the runs are fair, and have no faults.
    pub is_fair: bool,
    /// Whether all steps after [`now`] are idle.
    pub is_cut_off: bool,
    /// Whether messages can be duplicated.
    pub duplicates: bool,
}

/// The vocabulary of one run.
pub struct Run<'s> {
    pub setting: Setting<'s>,
    /// Distinguishes the functions of the second run.
    mark: &'static str,
    /// The predicates about which some formula says that a fact holds at some time.
    remembered: RefCell<BTreeSet<usize>>,
    /// The local predicates that some formula reads in a snapshot.
    observed: RefCell<BTreeSet<usize>>,
}

pub fn integer(name: &str) -> Term {
    Term::variable(name, Sort::Int)
}

pub fn late() -> Term {
    Term::apply("late", Vec::new(), Sort::Int)
}

/// The position of the first counterexample.
pub fn now() -> Term {
    Term::apply("now", Vec::new(), Sort::Int)
}

/// A body as a formula, with the triggers that bind its variables.
#[derive(Default)]
pub struct Reading {
    pub formulas: Vec<Term>,
    pub triggers: Vec<Trigger>,
}

impl Reading {
    /// Adds an atom that must be true.
    pub fn require(&mut self, atom: Term) {
        self.triggers.push(Trigger::Present(atom.clone()));
        self.formulas.push(atom);
    }

    /// Returns the axiom that the body implies a conclusion, unless its triggers lack a variable.
    pub fn implying(mut self, name: String, conclusion: Term) -> Option<Axiom> {
        let is_pattern = |term: &Term| {
            let mut is_plain = true;
            term.visit(&mut |part| {
                is_plain &= !matches!(part.head(), crate::smt::terms::Head::Operator(_))
            });
            is_plain
        };
        self.triggers.retain(|trigger| is_pattern(trigger.term()));
        let mut bound = Vec::new();
        self.triggers.iter().for_each(|trigger| trigger.term().add_variables(&mut bound));
        let axiom = Axiom::new(name, self.triggers, Term::all(self.formulas), conclusion);
        axiom.variables().iter().all(|variable| bound.contains(variable)).then_some(axiom)
    }

    /// Returns the formula that the body has a match.
    pub fn matched(self) -> Term {
        let (formula, mut variables) = (Term::all(self.formulas), Vec::new());
        formula.add_variables(&mut variables);
        formula.for_some(variables)
    }
}

impl<'s> Run<'s> {
    pub fn new(setting: Setting<'s>, mark: &'static str) -> Self {
        Run { setting, mark, remembered: RefCell::default(), observed: RefCell::default() }
    }

    /// Applies a function that belongs to a predicate.
    pub fn function(
        &self,
        word: &str,
        predicate: usize,
        arguments: Vec<Term>,
        result: Sort,
    ) -> Term {
        let mark = if self.setting.structure.is_common[predicate] { "" } else { self.mark };
        Term::apply(
            format!("{word}{mark}.{}", self.setting.rules.predicates[predicate].name),
            arguments,
            result,
        )
    }

    /// Applies `step`, `clock`, `cut` or another function of the whole run.
    pub fn global(&self, word: &str, arguments: impl Into<Vec<Term>>) -> Term {
        let result = if ["clock", "cut", "next", "during", "only-relation"].contains(&word) {
            Sort::Int
        } else {
            Sort::Bool
        };
        let mark = if ["node", "moment", "between"].contains(&word) { "" } else { self.mark };
        Term::apply(format!("{word}{mark}"), arguments.into(), result)
    }

    /// Returns the formula that a fact holds at a time. Static facts ignore the time.
    pub fn holds(&self, Atom { predicate, arguments }: &Atom, time: &Term) -> Term {
        let own = &self.setting.rules.predicates[*predicate];
        let arguments: Vec<Term> =
            arguments.iter().chain((own.time != Time::Static).then_some(time)).cloned().collect();
        match own.role {
            Role::BuiltIn(word) => self.global(word, arguments),
            _ => self.function("r", *predicate, arguments, Sort::Bool),
        }
    }

    /// Returns the formula that a fact holds at some time.
    pub fn ever(&self, atom: &Atom) -> Term {
        if self.setting.rules.predicates[atom.predicate].time == Time::Static {
            return self.holds(atom, &late());
        }
        self.remembered.borrow_mut().insert(atom.predicate);
        self.function("ever", atom.predicate, atom.arguments.clone(), Sort::Bool)
    }

    /// Returns the formula that the snapshot at a position shows a local fact.
    pub fn shows(&self, atom: &Atom, position: &Term) -> Term {
        let Setting { rules, structure, is_fair, .. } = self.setting;
        let in_step = |word| {
            self.holds(atom, &self.global(word, [atom.arguments[0].clone(), position.clone()]))
        };
        self.observed.borrow_mut().insert(atom.predicate);
        match structure.read_at(rules, atom.predicate, is_fair) {
            ReadAt::During => in_step("during"),
            ReadAt::Next => in_step("next"),
            ReadAt::Either => {
                let arguments = atom.arguments.iter().chain([position]).cloned().collect();
                self.function("shown", atom.predicate, arguments, Sort::Bool)
            }
        }
    }

    /// Returns the axioms about the snapshot at [`now`]. Formulas with [`Self::shows`] must exist
    /// by now.
    fn of_snapshot(&self, cone: &BTreeSet<usize>) -> Vec<Axiom> {
        let Setting { rules, structure, is_fair, .. } = self.setting;
        let observed = self.observed.take();
        let mut axioms = Vec::new();
        for &predicate in cone {
            let own = &rules.predicates[predicate];
            let mut laws = Vec::from_iter(
                (self.setting.is_cut_off && own.arrival.is_some())
                    .then_some("later-steps-are-idle"),
            );
            if observed.contains(&predicate)
                && structure.read_at(rules, predicate, is_fair) == ReadAt::Either
            {
                laws.push(if structure.grows[predicate] {
                    "growing-facts-are-shown"
                } else {
                    "lasting-facts-are-shown"
                });
                laws.extend(
                    (!structure.shows_joins(rules, predicate)).then_some("shown-facts-hold"),
                );
            }
            let about = About { run: self, predicate, cancellation: 0, sets: None };
            axioms.extend(self.schemas(&laws, &about, &format!(".{}", own.name)));
        }
        axioms
    }

    /// Returns the formula that a node takes a step.
    pub fn is_step(&self, node: &Term, step: &Term) -> Term {
        let (is_node, is_counted) =
            (self.global("node", [node.clone()]), Term::integer(1).at_most(step.clone()));
        Term::all([self.global("step", [node.clone(), step.clone()]), is_node, is_counted])
    }

    /// Adds literals that are read at a time. `moment` is the position for global atoms in a local
    /// body. `cost` says how much it costs to look at the causes of an atom.
    pub fn read(
        &self,
        literals: &[Literal],
        at: (Time, &Term, &Term),
        cost: &dyn Fn(usize) -> u8,
        reading: &mut Reading,
    ) {
        let ((context, time, moment), rules) = (at, self.setting.rules);
        let formula = |atom: &Atom| match (context, rules.predicates[atom.predicate].time) {
            (Time::Static, _) => self.ever(atom),
            (Time::Global, Time::Local) => self.shows(atom, time),
            (Time::Local, Time::Global) => self.holds(atom, moment),
            _ => self.holds(atom, time),
        };
        for literal in literals {
            let (formula, trigger) = match literal {
                Literal::Positive(atom) => {
                    (formula(atom).asked(cost(atom.predicate)), Some(formula(atom)))
                }
                Literal::Negative(atom) => {
                    (formula(atom).asked(cost(atom.predicate) + NEGATED).negated(), None)
                }
                Literal::Test(formula) => (formula.clone(), None),
                Literal::Match(formula, pattern) => (formula.clone(), Some(pattern.clone())),
            };
            reading.formulas.push(formula);
            reading.triggers.extend(trigger.map(Trigger::Present));
        }
    }

    /// Returns a body whose atoms mean "at some time".
    pub fn read_ever(&self, literals: &[Literal]) -> Reading {
        let mut reading = Reading::default();
        self.read(literals, (Time::Static, &late(), &late()), &|_| 0, &mut reading);
        reading
    }

    /// Returns the body of a clause at the time `Time_`, and the time of its head. With `is_cause`,
    /// it says more about the step.
    fn body(&self, clause: &Clause, is_cause: bool) -> (Reading, Term) {
        let (Setting { rules, structure, .. }, head) = (self.setting, clause.head.predicate);
        let (time, moment, mut reading) =
            (integer("Time_"), integer("Moment_"), Reading::default());
        let is_history = rules.predicates[head].time == Time::Global && clause.place.is_some();
        let context = if is_history { Time::Local } else { rules.predicates[head].time };
        match (context, &clause.place) {
            (Time::Local, Some(place)) if is_cause => {
                reading.formulas.push(self.is_step(place, &time))
            }
            (Time::Local, Some(place)) => {
                reading.require(self.global("step", [place.clone(), time.clone()]))
            }
            (Time::Static, Some(place)) => reading.require(self.global("node", [place.clone()])),
            (Time::Global, _) => reading.require(self.global("moment", [time.clone()])),
            (_, None) => {}
        }
        let is_global = |literal: &Literal| {
            literal.atom().is_some_and(|atom| rules.predicates[atom.predicate].time == Time::Global)
        };
        if let Some(place) = clause
            .place
            .clone()
            .filter(|_| context == Time::Local && (is_history || clause.body.iter().any(is_global)))
        {
            reading.require(self.global("moment", [moment.clone()]));
            reading
                .formulas
                .push(moment.clone().plus(1).equals(self.global("clock", [place, time.clone()])));
        }
        reading.formulas.extend(
            clause.step.map(|step| {
                time.clone().equals(Term::integer(step.try_into().unwrap_or(i64::MAX)))
            }),
        );
        let cost = |read: usize| {
            let is_earlier = clause.kind != RuleKind::Deductive || is_history;
            let numbers = if is_earlier { &structure.component } else { &structure.within_step };
            if numbers[read] == numbers[head] { CYCLE_COST } else { 0 }
        };
        self.read(&clause.body, (context, &time, &moment), &cost, &mut reading);
        (
            reading,
            if is_history {
                moment.plus(1)
            } else if clause.kind == RuleKind::Inductive {
                time.plus(1)
            } else {
                time
            },
        )
    }

    /// Returns the formula that a clause derives a row. `images` fixes some of its terms, such as
    /// its time.
    fn derives(
        &self,
        clause: &Clause,
        row: &[Term],
        at: Option<&Term>,
        sender: Option<&Term>,
    ) -> Term {
        let ((Reading { mut formulas, .. }, head_time), mut images) =
            (self.body(clause, true), Vec::<(Term, Term)>::new());
        let mut pairs: Vec<(Term, Term)> =
            clause.place.clone().zip(sender.cloned()).into_iter().collect();
        pairs.extend(clause.head.arguments.iter().cloned().zip(row.iter().cloned()));
        match at {
            Some(at) if !head_time.is_variable() => {
                pairs.push((head_time.parts()[0].clone(), at.clone().plus(-1)))
            }
            at => pairs.extend(at.map(|at| (head_time, at.clone()))),
        }
        let mut equations = Vec::new();
        for (term, value) in pairs {
            match term.is_variable() && images.iter().all(|(known, _)| *known != term) {
                true => images.push((term, value)),
                false => equations.push((term, value)),
            }
        }
        let mut variables = Vec::new();
        formulas
            .iter()
            .chain(equations.iter().map(|(term, _)| term))
            .for_each(|term| term.add_variables(&mut variables));
        variables.retain(|variable| images.iter().all(|(known, _)| known != variable));
        formulas.iter_mut().for_each(|formula| *formula = formula.replacing(&images));
        formulas.splice(
            0..0,
            equations.into_iter().map(|(term, value)| term.replacing(&images).equals(value)),
        );
        Term::all(formulas).for_some(variables)
    }

    /// Returns the axiom that the head of a clause holds, or is sent, if its body does.
    fn forward(&self, number: usize, clause: &Clause) -> Option<Axiom> {
        let (Setting { rules, structure, is_fair, .. }, head) =
            (self.setting, clause.head.predicate);
        let (reading, time) = self.body(clause, false);
        let conclusion = match (clause.kind, &clause.place) {
            (RuleKind::Async, Some(sender)) if is_fair && self.is_delivered(head) => self.function(
                "sends",
                head,
                [&clause.head.arguments[..], &[sender.clone(), time]].concat(),
                Sort::Bool,
            ),
            (RuleKind::Async, _) => return None,
            _ if rules.predicates[head].role == Role::Subset => return None,
            _ => self.holds(&clause.head, &time),
        };
        let is_dear = |literal: &Literal| match literal {
            Literal::Positive(atom) => {
                structure.within_step[atom.predicate] == structure.within_step[head]
            }
            literal => matches!(literal, Literal::Negative(_)),
        };
        let name = format!("rule{}.{}.{number}", self.mark, rules.predicates[head].name);
        let axiom = Axiom {
            is_lazy: true,
            cost: clause.body.iter().any(is_dear).into(),
            ..reading.implying(name, conclusion)?
        };
        Some(axiom.because(Source::Runs, origins(std::iter::once(clause))))
    }

    /// Returns the number of the assumption that a run takes only one input of a predicate, if
    /// there is one.
    fn input_limit(&self, predicate: usize) -> Option<usize> {
        let mut assumptions = self.setting.rules.assumptions.iter();
        assumptions.position(
            |(_, statement)| matches!(statement, Statement::OneInput(offer) if *offer == predicate),
        )
    }

    fn is_delivered(&self, predicate: usize) -> bool {
        let own = &self.setting.rules.predicates[predicate];
        matches!(own.arrival, Some(Arrival::Message | Arrival::Timer))
            && own.cancellations.is_empty()
    }

    fn schemas(&self, names: &[&str], scope: &About<'_, '_>, suffix: &str) -> Vec<Axiom> {
        names
            .iter()
            .map(|name| self.setting.theory.axiom(name, &format!("{}{suffix}", self.mark), scope))
            .collect()
    }

    /// Returns the names of the schemas that are true of a predicate without an aggregate.
    fn laws(&self, predicate: usize) -> Vec<&'static str> {
        let Setting { rules, structure, is_fair, duplicates, .. } = self.setting;
        let (own, mut laws) = (&rules.predicates[predicate], Vec::new());
        let mut add =
            |applies: bool, names: &[&'static str]| laws.extend(names.iter().filter(|_| applies));
        let (is_carried, is_finite) =
            (structure.is_carried[predicate], is_fair && structure.is_finite[predicate]);
        add(own.is_kept, &["kept-facts-began"]);
        add(!own.is_kept, &["facts-have-causes"]);
        add(
            is_carried,
            &[
                "carried-facts-began",
                "stretches-are-unbroken",
                "carried-facts-last",
                "carried-facts-end",
            ],
        );
        add(is_carried && !own.is_projection, &["stretches-have-causes"]);
        add(own.is_kept, &["kept-facts-have-a-first-step", "kept-facts-hold-from-then"]);
        add(!own.is_kept && structure.grows[predicate], &["facts-stay"]);
        add(
            is_finite && structure.grows[predicate] && own.time == Time::Local,
            &["growing-relations-settle"],
        );
        add(
            rules.clauses_of(predicate).any(|clause| clause.kind == RuleKind::Inductive),
            &["steps-have-predecessors"],
        );
        add(is_fair && own.ends, &["events-end"]);
        add(own.arrival.is_some(), &["arrivals-hold"]);
        let has_offers =
            rules.predicates.iter().any(|other| matches!(other.arrival, Some(Arrival::Offer)));
        match own.arrival {
            Some(Arrival::Offer) => {
                add(true, &["inputs-were-offered"]);
                add(self.input_limit(predicate).is_some(), &["one-input-in-all"]);
            }
            Some(arrival) => {
                add(true, &["arrivals-were-sent"]);
                add(!duplicates || arrival == Arrival::Timer, &["copies-arrive-once"]);
                add(arrival == Arrival::Timer, &["timers-are-local"]);
                add(has_offers, &["messages-exclude-inputs"]);
                add(is_fair && self.is_delivered(predicate), &["messages-arrive"]);
                add(is_finite && self.is_delivered(predicate), &["late-messages-arrive-late"]);
                add(is_finite && !own.is_kept, &["late-arrivals-are-sent-late"]);
            }
            None => {}
        }
        laws
    }

    fn aggregate_laws(&self, predicate: usize, summary: Summary) -> Vec<&'static str> {
        let is_static = self.setting.rules.predicates[predicate].time == Time::Static;
        match summary {
            _ if !self.mark.is_empty() && self.setting.structure.is_common[predicate] => Vec::new(),
            Summary::Join(_) => vec![
                "groups-have-values",
                "joins-are-facts",
                "groups-are-not-empty",
                "the-best-is-a-bound",
                "joins-are-ordered",
                "joins-are-least",
            ],
            Summary::Least | Summary::Greatest => {
                vec!["groups-have-values", "the-best-is-a-member", "the-best-is-a-bound"]
            }
            _ => {
                let mut laws =
                    vec!["results-come-from-groups", "causes-matter", "groups-are-not-empty"];
                laws.extend(["members-are-in-groups", "groups-have-only-members"]);
                laws.extend(
                    (summary == Summary::Collection && is_static).then_some("unions-are-sets"),
                );
                laws.extend(if is_static {
                    ["groups-have-values", "static-groups-are-fixed"]
                } else {
                    ["groups-have-results", "other-groups-vary"]
                });
                laws.extend(
                    (self.setting.is_fair && !is_static).then_some("late-groups-have-results"),
                );
                laws
            }
        }
    }

    fn of_predicate(&self, predicate: usize) -> Vec<Axiom> {
        let Setting { rules, structure, .. } = self.setting;
        let (own, about) = (
            &rules.predicates[predicate],
            About { run: self, predicate, cancellation: 0, sets: None },
        );
        let (suffix, comment) = (format!(".{}", own.name), origins(rules.clauses_of(predicate)));
        let mut axioms = match own.role {
            Role::BuiltIn(_) => Vec::new(),
            Role::Aggregate(summary, _) => {
                self.schemas(&self.aggregate_laws(predicate, summary), &about, &suffix)
            }
            _ => self.schemas(&self.laws(predicate), &about, &suffix),
        };
        for axiom in &mut axioms {
            if axiom.name.starts_with("facts-have-causes") && structure.is_carried[predicate] {
                // The start of its stretch usually says more than the step before.
                axiom.cost = if own.is_projection { 2 } else { 10 };
            } else if axiom.name.starts_with("copies-arrive-once")
                && own.arrival == Some(Arrival::Message)
            {
                axiom.source = Source::NoDuplicates;
            } else if axiom.name.starts_with("one-input-in-all")
                && let Some(number) = self.input_limit(predicate)
            {
                axiom.source = Source::Assumption(number);
            }
            axiom.comment.clone_from(&comment);
        }
        for cancellation in 0..own.cancellations.len() {
            axioms.extend(self.schemas(
                &["timers-stayed-set"],
                &About { cancellation, ..about.clone() },
                &format!("{suffix}.{cancellation}"),
            ));
        }
        axioms.extend(
            rules
                .clauses_of(predicate)
                .enumerate()
                .filter_map(|(number, clause)| self.forward(number, clause)),
        );
        axioms
    }

    fn of_assumption(&self, number: usize, cone: &BTreeSet<usize>) -> Vec<Axiom> {
        let (rules, name) = (self.setting.rules, format!("assumption{}.{number}", self.mark));
        let about = |predicate| About { run: self, predicate, cancellation: 0, sets: None };
        let mut axioms = match &rules.assumptions[number].1 {
            Statement::Serial(_) => {
                let arrives = |&&at: &&usize| {
                    !rules.predicates[at].is_part
                        && matches!(
                            rules.predicates[at].arrival,
                            Some(Arrival::Message | Arrival::Timer)
                        )
                };
                let law = |&at: &usize| {
                    self.schemas(
                        &["serial-steps-take-one-message"],
                        &about(at),
                        &format!(".{}", rules.predicates[at].name),
                    )
                };
                cone.iter().filter(arrives).flat_map(law).collect()
            }
            // These are part of the vocabulary, of the transition system, and of the laws of a
            // predicate.
            Statement::Shared(_) | Statement::Fifo | Statement::OneInput(_) => Vec::new(),
            _ if !self.mark.is_empty() => Vec::new(),
            Statement::Never(body) => {
                self.read_ever(body).implying(name, Term::truth(false)).into_iter().collect()
            }
            Statement::Some(body) => vec![Axiom::fact(name, self.read_ever(body).matched())],
            Statement::Once(predicate) => {
                self.schemas(&["events-happen-once"], &about(*predicate), &format!(".{number}"))
            }
            Statement::Ring(predicate) => {
                // `between` is about the first ring.
                let is_first = !rules.assumptions[..number]
                    .iter()
                    .any(|other| matches!(other.1, Statement::Ring(_)));
                self.schemas(
                    &RING[..if is_first { RING.len() } else { 3 }],
                    &about(*predicate),
                    &format!(".{number}"),
                )
            }
            Statement::Key(predicate, columns) => {
                let (one, mut other, mut reading) = (
                    rules.general(*predicate, "X_"),
                    rules.general(*predicate, "Y_"),
                    Reading::default(),
                );
                columns
                    .iter()
                    .for_each(|&column| other.arguments[column] = one.arguments[column].clone());
                [&one, &other]
                    .iter()
                    .for_each(|atom| reading.require(self.holds(atom, &integer("Time_"))));
                reading
                    .implying(name, Term::equal_rows(&one.arguments, &other.arguments))
                    .into_iter()
                    .collect()
            }
        };
        axioms.iter_mut().for_each(|axiom| axiom.source = Source::Assumption(number));
        axioms
    }

    /// Returns the axioms about some predicates, which include all that they read. Formulas with
    /// [`Self::ever`] must exist by now.
    pub fn axioms(&self, cone: &BTreeSet<usize>) -> Vec<Axiom> {
        let Setting { rules, structure, is_fair, .. } = self.setting;
        let mut laws = vec![
            "steps-have-nodes",
            "steps-start-at-one",
            "steps-go-on",
            "clocks-grow",
            "cuts-are-past",
            "cuts-are-latest",
        ];
        let of_predicates: Vec<Axiom> =
            cone.iter().flat_map(|&predicate| self.of_predicate(predicate)).collect();
        let reads_snapshot = !self.observed.borrow().is_empty();
        laws.extend(
            ["cuts-have-successors", "events-have-a-step"].iter().filter(|_| reads_snapshot),
        );
        let has_history = cone
            .iter()
            .any(|&at| rules.predicates[at].time == Time::Global && rules.predicates[at].is_kept);
        laws.extend(["steps-take-turns", "steps-follow-moments"].iter().filter(|_| has_history));
        laws.extend(
            ["first-steps"]
                .iter()
                .filter(|_| is_fair || rules.clauses.iter().any(|clause| clause.step.is_some())),
        );
        laws.extend(
            self.mark
                .is_empty()
                .then_some("moments-exist")
                .into_iter()
                .chain(is_fair.then_some("late-steps")),
        );
        let mut axioms = self.schemas(
            &laws,
            &About { run: self, predicate: rules.node, cancellation: 0, sets: None },
            "",
        );
        axioms.extend(
            (0..rules.assumptions.len()).flat_map(|number| self.of_assumption(number, cone)),
        );
        axioms.extend(of_predicates);
        if reads_snapshot {
            axioms.extend(self.of_snapshot(cone));
        }
        for predicate in self.remembered.take() {
            let (own, about) = (
                &rules.predicates[predicate],
                About { run: self, predicate, cancellation: 0, sets: None },
            );
            let mut laws =
                vec!["facts-hold-at-some-time", "facts-have-a-first-cause", "first-is-first"];
            laws.extend(
                (is_fair && structure.is_finite[predicate] && own.time == Time::Local)
                    .then_some("facts-begin-early"),
            );
            laws.truncate(if own.has_first_step() { laws.len() } else { 1 });
            let comment = origins(rules.clauses_of(predicate));
            axioms.extend(
                self.schemas(&laws, &about, &format!(".{}", own.name))
                    .into_iter()
                    .map(|one| one.because(Source::Runs, &comment)),
            );
        }
        axioms
    }
}

const RING: [&str; 7] = [
    "rings-go-on",
    "rings-have-nodes",
    "rings-do-not-branch",
    "successors-come-first",
    "rings-are-cyclic",
    "rings-are-transitive",
    "rings-are-total",
];

/// Returns a comment that says where clauses come from. The certificate replaces each mark by a
/// file and a line.
fn origins<'c>(clauses: impl Iterator<Item = &'c Clause>) -> String {
    let spans: BTreeSet<_> =
        clauses.filter_map(|clause| clause.span).map(|span| (span.file.0, span.start)).collect();
    spans.iter().map(|(file, start)| format!("@{file}:{start}")).collect::<Vec<_>>().join(" ")
}

/// What the schemas mean for one predicate, or for one sort of sets.
#[derive(Clone)]
struct About<'a, 's> {
    run: &'a Run<'s>,
    predicate: usize,
    /// For a timer, the index of a `delete` rule.
    cancellation: usize,
    /// The sorts of elements, and of their sets.
    sets: Option<(Vec<Sort>, Sort)>,
}
