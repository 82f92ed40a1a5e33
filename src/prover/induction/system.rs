//! A program as a transition system: any state of the network, one step of the node `actor`, and
//! the state after it.
//!
//! Each real step is a model of this encoding. A state has the tables of [`Aspect`], and each copy
//! of a message is a row of its own, because its stamp says who sent it and when. `fifo` is then a
//! constraint on stamps. Unless the program has omissions, a lost message counts as one that stays
//! in flight, which is why a proof covers omissions if it does not use `fifo`.
//!
//! **Snapshots.** Each state also derives the next idle step of all nodes, from what they keep.
//! What else a snapshot depends on is left open, and changes only when the node takes a step: the
//! events of its next step, whether it has just started, and which facts an arrival has changed.
//! The real snapshot results from one of these choices, and a goal must hold for all of them.

use super::encoding::{Encoding, State, Step, anywhere, equal};
use crate::axioms::snapshots::ReadAt;
use crate::smt::terms::{Operator, Sort, Source, Term};
use crate::translate::rules::{
    Arrival, Atom, Clause, Literal, Role, Rules, Statement, Summary, Time,
};
use crate::translate::sorts::overloaded;
use dedalus::program::cube::{Aspect, Table};
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// The versions of a state: before the step, after it, and at the start of a run.
pub const BEFORE: usize = 0;
pub const AFTER: usize = 1;
pub const START: usize = 2;

/// A copy of a predicate for each version.
type Versions = [Option<usize>; 3];

pub struct System {
    pub encoding: Encoding,
    /// The node that takes the step.
    pub actor: Term,
    /// The local predicates that the system describes, and the observers.
    pub local: BTreeSet<usize>,
    pub observers: BTreeSet<usize>,
    /// The predicates that are worth a guess as [`Aspect::Kept`]: the carried ones, and the views
    /// that are cheap to compute.
    pub guessed: BTreeSet<usize>,
    pub tables: BTreeMap<Table, Versions>,
    /// What arrives in the step, including its events, and the copies of the messages among that.
    pub batch: State,
    pub delivered: State,
    pub step: Step,
    /// The snapshot before the step, for the local predicates that observers or goals read.
    pub shown: State,
    /// The events, messages, timers and inputs of the run so far.
    pub past: State,
}

fn number(name: &str) -> Term {
    Term::apply(name, Vec::new(), Sort::Int)
}

/// Returns the rules with an event in place of each number of a step but the first. Only its one
/// real timing is of interest, so whatever holds for all timings is true of the program.
fn without_step_numbers(mut rules: Rules) -> Rules {
    for at in 0..rules.clauses.len() {
        if rules.clauses[at].step.take_if(|step| *step > 1).is_some() {
            let predicate = rules.add(
                "due",
                Time::Local,
                true,
                Role::Input,
                (vec![rules.node_class], vec![rules.node_sort()]),
            );
            rules.predicates[predicate].ends = true;
            let Clause { place, body, .. } = &mut rules.clauses[at];
            body.push(Literal::Positive(Atom {
                predicate,
                arguments: Vec::from_iter(place.clone()),
            }));
        }
    }
    rules
}

impl System {
    /// Returns the system for all that some tables depend on, or `None` if that includes `crashed`,
    /// or an aggregate over history in a history rule.
    pub fn new(program: &Program, rules: &Rules, wanted: &[Table]) -> Option<System> {
        let mut encoding = Encoding::new(without_step_numbers(rules.clone()));
        let rules = encoding.program.clone();
        let cone = rules.needed(
            wanted.iter().map(|table| table.1).chain(rules.restarts),
            &BTreeSet::new(),
            true,
        );
        let [fixed, local, global] = [Time::Static, Time::Local, Time::Global].map(|time| {
            cone.iter()
                .copied()
                .filter(|&at| rules.predicates[at].time == time)
                .collect::<BTreeSet<_>>()
        });
        let (history, observers): (BTreeSet<usize>, BTreeSet<usize>) =
            global.iter().partition(|&&at| rules.predicates[at].is_kept);
        let is_arbitrary = |&at: &usize| rules.predicates[at].role == Role::Arbitrary;
        if global.iter().any(is_arbitrary)
            || local.iter().any(|&at| !encoding.structure.reads(at).is_disjoint(&global))
        {
            return None;
        }
        let actor = Term::apply("actor", Vec::new(), rules.node_sort());
        encoding.given.push(encoding.is_node(&actor));
        // A counterexample shows the value of a constant only if the query mentions it.
        let mention = |term: &Term| {
            Literal::Test(Term::operation(Operator::Equal, [term.clone(), term.clone()]))
        };
        encoding.given.extend(rules.constants.iter().map(|constant| mention(&constant.term)));
        let tables = fixed.into_iter().map(|at| ((Aspect::Plain, at), [Some(at); 3])).collect();
        let (batch, delivered, step, shown, past) = Default::default();
        let carried: BTreeSet<usize> =
            local.iter().copied().filter(|&at| rules.has_state(at)).collect();
        let is_cheap = |&at: &usize| {
            !rules.predicates[at].is_event
                && crate::commutativity::basis(
                    &rules,
                    &encoding.structure,
                    &[at].into(),
                    &carried,
                    false,
                )
                .contains(&at)
        };
        let guessed = &local.iter().copied().filter(is_cheap).collect() | &carried;
        let mut system = System {
            encoding,
            guessed,
            actor,
            local,
            observers,
            tables,
            batch,
            delivered,
            step,
            shown,
            past,
        };
        let coming = system.add_state();
        system.add_idle_steps(&coming, BEFORE);
        system.add_batch(&coming[BEFORE]);
        let kept = system.kept(BEFORE);
        system.step = system.encoding.step(
            &system.encoding.at(&system.actor),
            &kept,
            &system.batch,
            &system.local,
        );
        for at in system.local.clone() {
            system.add_effects(program, at);
        }
        system.add_idle_steps(&coming, AFTER);
        system.add_idle_steps(&coming, START);
        system.add_snapshots(wanted, &history);
        system.add_assumptions(program);
        Some(system)
    }

    /// Returns the copies for one aspect of a state.
    pub fn state(&self, aspect: Aspect, version: usize) -> State {
        let tables = self.tables.iter().filter(|(table, _)| table.0 == aspect);
        tables.filter_map(|(table, versions)| Some((table.1, versions[version]?))).collect()
    }

    /// Returns what the nodes carry, without the views of it.
    pub fn kept(&self, version: usize) -> State {
        self.state(Aspect::Kept, version)
            .into_iter()
            .filter(|(at, _)| self.encoding.program.has_state(*at))
            .collect()
    }

    /// Whether a snapshot may show facts of a predicate from the latest step.
    pub fn shows_latest(&self, at: usize) -> bool {
        self.shown.contains_key(&at)
            && self.encoding.structure.read_at(&self.encoding.program, at, false) != ReadAt::Next
    }

    fn set(&mut self, table: Table, version: usize, copy: Option<usize>) {
        self.tables.entry(table).or_default()[version] = copy;
    }

    /// Returns the literal that a table has a row before the step.
    fn had(&self, table: Table, row: &[Term]) -> Literal {
        self.encoding.has(self.tables[&table][BEFORE].as_ref(), row)
    }

    /// Returns a copy with any facts at nodes. Those of an event are among the ones that the
    /// instance gives.
    fn any_facts(&mut self, at: usize) -> Option<usize> {
        let row = self.encoding.row(at);
        let is_event = self.encoding.program.predicates[at].role == Role::Input;
        let bound = if is_event {
            self.encoding.has(Some(&at), &row)
        } else {
            self.encoding.is_node(&row[0])
        };
        self.encoding.subset(
            at,
            &row,
            [bound].into_iter().chain(self.is_not_bottom(at, &row)).collect(),
        )
    }

    /// If a predicate has what rules merge into a `max` or `min` column, returns the test that a
    /// row is not ⊥, which is no fact.
    fn is_not_bottom(&self, at: usize, row: &[Term]) -> Option<Literal> {
        let predicates = &self.encoding.program.predicates;
        let is_best = |role: Role| matches!(role, Role::Aggregate(Summary::Least | Summary::Greatest, parts) if parts == at);
        let is_merged = predicates[at].is_part
            && predicates[at].role == Role::Derived
            && predicates.iter().any(|whole| is_best(whole.role));
        let value = row.last().filter(|_| is_merged)?;
        Some(!equal(value, &overloaded("bottom", Vec::new(), value.sort())))
    }

    /// Returns a copy with the facts of `new` at the actor, and those of `old` elsewhere.
    fn replaced(&mut self, at: usize, old: Option<usize>, new: Option<usize>) -> Option<usize> {
        let System { encoding, actor, .. } = self;
        let row = encoding.row(at);
        let acts = equal(&row[0], actor);
        encoding.union(
            at,
            &row,
            [
                vec![encoding.has(old.as_ref(), &row), !acts.clone()],
                vec![encoding.has(new.as_ref(), &row), acts],
            ],
        )
    }

    /// Returns the versions of arbitrary facts, which change only at the actor.
    fn unknown(&mut self, at: usize) -> Versions {
        let [before, new, start] = [at; 3].map(|at| self.any_facts(at));
        [before, self.replaced(at, before, new), start]
    }

    /// Adds the state before the step, and the first state. Returns the versions of the events in
    /// each node's next step.
    fn add_state(&mut self) -> [State; 3] {
        let rules = self.encoding.program.clone();
        let mut coming = <[State; 3]>::default();
        for at in self.local.clone() {
            if matches!(rules.predicates[at].role, Role::Input | Role::Arbitrary) {
                coming
                    .iter_mut()
                    .zip(self.unknown(at))
                    .for_each(|(state, copy)| state.extend(copy.map(|copy| (at, copy))));
            }
            if rules.has_state(at) {
                let first = rules.clauses_of(at).filter(|clause| clause.step.is_some());
                let first: Vec<_> = first
                    .map(|clause| {
                        self.encoding.instantiate(clause, &anywhere(&rules), &State::new())
                    })
                    .collect();
                let versions =
                    [self.any_facts(at), None, self.encoding.define(at, Role::Derived, first)];
                self.tables.insert((Aspect::Kept, at), versions);
            }
            if rules.predicates[at].role == Role::Input {
                let happened = self.any_facts(at);
                self.set((Aspect::Happened, at), BEFORE, happened);
            }
        }
        self.past = self.state(Aspect::Happened, BEFORE);
        self.local.clone().into_iter().for_each(|at| self.add_past(at, RuleKind::Async));
        coming
    }

    /// Adds what was sent, set or offered so far, or with `RuleKind::Deductive` the facts of a
    /// helper on the way there. Of the rule that did so, the static literals are still known, and
    /// so are the events and such helpers.
    fn add_past(&mut self, at: usize, kind: RuleKind) {
        let rules = self.encoding.program.clone();
        let is_message = rules.predicates[at].arrival == Some(Arrival::Message);
        let [sender, time] = [anywhere(&rules), Term::variable("At_", Sort::Int)];
        let mut causes = Vec::new();
        for mut clause in rules.clauses_of(at).filter(|clause| clause.kind == kind).cloned() {
            clause.body.retain(|literal| {
                let Some(&Atom { predicate: read, .. }) = literal.atom() else { return true };
                let own = &rules.predicates[read];
                let is_helper = own.is_event
                    && own.role == Role::Derived
                    && own.arrival.is_none()
                    && !rules.has_state(read)
                    && !self.encoding.structure.is_recursive[read];
                if is_helper && own.time == Time::Local && !self.past.contains_key(&read) {
                    self.add_past(read, RuleKind::Deductive);
                }
                own.time == Time::Static
                    || matches!(literal, Literal::Positive(_))
                        && (is_helper || own.role == Role::Input)
            });
            let (mut head, mut body) = self.encoding.instantiate(&clause, &sender, &self.past);
            body.push(self.encoding.is_node(&head[0]));
            if is_message {
                head.extend([sender.clone(), time.clone()]);
                body.push(Literal::Test(time.clone().less(number("now"))));
                body.push(equal(
                    &sender,
                    &Term::apply("actor-at", vec![time.clone()], sender.sort()),
                ));
            }
            causes.push((head, body));
        }
        let past = self.encoding.define(at, Role::Subset, causes);
        self.past.extend(past.map(|past| (at, past)));
        if is_message {
            self.set((Aspect::Sent, at), BEFORE, past);
        }
    }

    /// Adds the next idle step of each node. What it derives for a carried predicate is listed as
    /// [`Aspect::Plain`].
    fn add_idle_steps(&mut self, coming: &[State; 3], version: usize) {
        let everywhere = self.encoding.at(&anywhere(&self.encoding.rules));
        let idle =
            self.encoding.step(&everywhere, &self.kept(version), &coming[version], &self.local);
        for at in self.local.clone() {
            self.set(self.idle(at), version, idle.facts.get(&at).copied());
        }
    }

    /// Returns the table with the facts of a predicate in the next idle step.
    pub fn idle(&self, at: usize) -> Table {
        (if self.encoding.program.has_state(at) { Aspect::Plain } else { Aspect::Kept }, at)
    }

    /// Returns variables for the columns of a message or timer in flight.
    pub fn stamped(&self, at: usize, letter: &str) -> Vec<Term> {
        let columns = self.encoding.program.columns((Aspect::Flying, at)).into_iter().enumerate();
        columns
            .map(|(column, (_, sort))| Term::variable(format!("{letter}.{column}"), sort))
            .collect()
    }

    fn add_batch(&mut self, events: &State) {
        let rules = self.encoding.program.clone();
        let takes_input = Literal::Test(Term::apply("takes-an-input", Vec::new(), Sort::Bool));
        for at in self.local.clone() {
            let own = &rules.predicates[at];
            let row = self.encoding.row(at);
            let acts = equal(&row[0], &self.actor);
            let arriving = match own.arrival {
                None if own.role == Role::Arbitrary => self.any_facts(at),
                None => events.get(&at).copied(),
                Some(Arrival::Offer) => {
                    let mut body = vec![acts, takes_input.clone(), self.is_alone(at, &row)];
                    body.extend(own.enabled.map(|enabled| self.had(self.idle(enabled), &row)));
                    self.encoding.subset(at, &row, body)
                }
                Some(_) => {
                    let copy = self.stamped(at, "X");
                    let bound = self.encoding.has(self.past.get(&at), &copy);
                    let flying = self.encoding.subset(at, &copy, vec![bound]);
                    self.set((Aspect::Flying, at), BEFORE, flying);
                    let delivered = self.encoding.subset(
                        at,
                        &copy,
                        vec![acts, !takes_input.clone(), self.had((Aspect::Flying, at), &copy)],
                    );
                    self.delivered.extend(delivered.map(|delivered| (at, delivered)));
                    self.encoding.union(
                        at,
                        &row,
                        [vec![self.encoding.has(delivered.as_ref(), &copy)]],
                    )
                }
            };
            self.batch.extend(arriving.map(|arriving| (at, arriving)));
        }
    }

    /// Returns a test that only one row of one predicate can pass.
    fn is_alone(&mut self, at: usize, row: &[Term]) -> Literal {
        let only: Vec<Term> =
            row.iter().map(|column| self.encoding.constant(column.sort())).collect();
        Literal::Test(Term::all([
            number("only-arrival").equals(Term::integer(at as i64)),
            Term::equal_rows(row, &only),
        ]))
    }

    /// Adds the tables of a predicate after the step.
    fn add_effects(&mut self, program: &Program, at: usize) {
        let rules = self.encoding.program.clone();
        let own = &rules.predicates[at];
        let row = self.encoding.row(at);
        let latest = self.any_facts(at);
        let versions = [latest, self.replaced(at, latest, self.step.facts.get(&at).copied()), None];
        self.tables.insert((Aspect::Latest, at), versions);
        if rules.has_state(at) {
            let kept = self.replaced(
                at,
                self.tables[&(Aspect::Kept, at)][BEFORE],
                self.step.carried.get(&at).copied(),
            );
            self.set((Aspect::Kept, at), AFTER, kept);
        }
        if own.role == Role::Input {
            let now =
                vec![self.encoding.has(self.batch.get(&at), &row), equal(&row[0], &self.actor)];
            let happened =
                self.encoding.union(at, &row, [vec![self.had((Aspect::Happened, at), &row)], now]);
            self.set((Aspect::Happened, at), AFTER, happened);
        }
        let flying = match own.arrival {
            Some(Arrival::Message) => self.messages_after(program, at),
            Some(Arrival::Timer) => self.timers_after(program, at),
            _ => return,
        };
        self.set((Aspect::Flying, at), AFTER, flying);
    }

    fn messages_after(&mut self, program: &Program, at: usize) -> Option<usize> {
        let (row, copy) = (self.encoding.row(at), self.stamped(at, "X"));
        let [was_sent, was_flying] =
            [Aspect::Sent, Aspect::Flying].map(|aspect| self.had((aspect, at), &copy));
        let encoding = &mut self.encoding;
        let new = [&row[..], &[self.actor.clone(), number("now")]].concat();
        let sent = encoding.union(at, &new, [vec![encoding.has(self.step.sent.get(&at), &row)]]);
        let is_sent = encoding.has(sent.as_ref(), &copy);
        let is_delivered = encoding.has(self.delivered.get(&at), &copy);
        // A doubled message is one that may stay in flight when it arrives.
        let doubled = encoding.subset(at, &copy, vec![is_delivered.clone()]);
        let is_doubled = encoding.has(doubled.as_ref(), &copy);
        if !program.has(Feature::Duplications) {
            encoding.forbid(Source::NoDuplicates, vec![is_doubled.clone()]);
        }
        let may_be_lost = vec![
            Literal::Test(Term::truth(program.has(Feature::Omissions))),
            !equal(&row[0], &self.actor),
        ];
        let lost = encoding.subset(at, &copy, may_be_lost);
        let departs = vec![is_sent.clone(), !encoding.has(lost.as_ref(), &copy)];
        let flying =
            encoding.union(at, &copy, [vec![was_flying, !is_delivered], vec![is_doubled], departs]);
        let sent = encoding.union(at, &copy, [vec![was_sent], vec![is_sent]]);
        self.set((Aspect::Sent, at), AFTER, sent);
        flying
    }

    fn timers_after(&mut self, program: &Program, at: usize) -> Option<usize> {
        let rules = self.encoding.program.clone();
        let row = self.encoding.row(at);
        let restarts = rules
            .restarts
            .filter(|_| !program.is_durable(RelationId(at as u32)))
            .map(|restarts| (restarts, vec![0]));
        let survives =
            rules.predicates[at].cancellations.iter().chain(&restarts).map(|(helper, columns)| {
                !self.encoding.has(
                    self.step.facts.get(helper),
                    &Vec::from_iter(columns.iter().map(|&column| row[column].clone())),
                )
            });
        let waits = vec![
            self.had((Aspect::Flying, at), &row),
            !self.encoding.has(self.delivered.get(&at), &row),
        ];
        let bodies = [waits, vec![self.encoding.has(self.step.sent.get(&at), &row)]]
            .map(|body| body.into_iter().chain(survives.clone()).collect());
        let set = self.encoding.union(at, &row, bodies);
        self.replaced(at, self.tables[&(Aspect::Flying, at)][BEFORE], set)
    }

    /// Adds the history and the facts of the observers, as [`Aspect::Plain`].
    fn add_snapshots(&mut self, wanted: &[Table], history: &BTreeSet<usize>) {
        let (rules, structure) = (self.encoding.program.clone(), self.encoding.structure.clone());
        let read = self.observers.iter().flat_map(|&at| structure.reads(at)).copied();
        let read: BTreeSet<usize> = read.chain(wanted.iter().map(|table| table.1)).collect();
        let starting = self.unknown(rules.node);
        let mut shown = <[State; 3]>::default();
        for at in &read & &self.local {
            let row = self.encoding.row(at);
            let latest = self.tables[&(Aspect::Latest, at)];
            let mut versions = self.tables[&self.idle(at)];
            let (reads_idle, key, mixed) = match structure.read_at(&rules, at, false) {
                ReadAt::Next => (starting, &row[..1], 0..0),
                ReadAt::During => (starting, &row[..1], BEFORE..START),
                ReadAt::Either => (self.unknown(at), &row[..], BEFORE..START),
            };
            for version in mixed {
                let [in_idle, in_latest] = [versions, latest]
                    .map(|copies| self.encoding.has(copies[version].as_ref(), &row));
                let is_idle = self.encoding.has(reads_idle[version].as_ref(), key);
                versions[version] = self.encoding.union(
                    at,
                    &row,
                    [vec![in_idle, is_idle.clone()], vec![in_latest, !is_idle]],
                );
            }
            if structure.shows_joins(&rules, at) {
                versions = self.unknown(at);
            }
            shown
                .iter_mut()
                .zip(versions)
                .for_each(|(state, copy)| state.extend(copy.map(|copy| (at, copy))));
        }
        for &at in history {
            shown[BEFORE].extend(
                self.encoding.subset(at, &self.encoding.row(at), Vec::new()).map(|copy| (at, copy)),
            );
        }
        for version in [BEFORE, AFTER, START] {
            // History rules read the facts of the step, and the history before it.
            let earlier = self
                .state(Aspect::Plain, BEFORE)
                .into_iter()
                .filter(|(at, _)| !self.local.contains(at));
            let facts: State = earlier.chain(self.step.facts.clone()).collect();
            if version == AFTER {
                for &at in history {
                    shown[AFTER].extend(
                        self.encoding.history_after(at, &self.actor, &facts).map(|copy| (at, copy)),
                    );
                }
            }
            let seen = self
                .encoding
                .step(
                    &self.encoding.at(&self.actor),
                    &shown[version],
                    &State::new(),
                    &self.observers,
                )
                .facts;
            (&self.observers | history)
                .into_iter()
                .for_each(|at| self.set((Aspect::Plain, at), version, seen.get(&at).copied()));
        }
        [self.shown, ..] = shown;
    }

    /// Replaces the assumptions about single steps by constraints.
    fn add_assumptions(&mut self, program: &Program) {
        let rules = self.encoding.program.clone();
        let copies: Vec<usize> =
            self.delivered.keys().copied().filter(|&at| !rules.predicates[at].is_part).collect();
        for (number, (_, statement)) in rules.assumptions.iter().enumerate() {
            let mut bodies = Vec::new();
            let has = |table: Table, version: usize, row: &[Term]| {
                self.encoding
                    .has(self.tables.get(&table).and_then(|copies| copies[version].as_ref()), row)
            };
            match *statement {
                Statement::Once(at) => bodies.extend([BEFORE, AFTER].map(|version| {
                    [Aspect::Kept, Aspect::Happened]
                        .map(|aspect| has((aspect, at), version, &self.encoding.row(at)))
                        .to_vec()
                })),
                Statement::Key(at, ref columns) if rules.predicates[at].time != Time::Static => {
                    let (row, mut other) = (self.encoding.row(at), self.stamped(at, "Y"));
                    columns.iter().for_each(|&column| other[column] = row[column].clone());
                    let differ = !Literal::Test(Term::equal_rows(&row, &other));
                    bodies.push(vec![
                        has((Aspect::Kept, at), BEFORE, &row),
                        has((Aspect::Kept, at), BEFORE, &other),
                        differ,
                    ]);
                }
                Statement::Serial(ref some) => {
                    let ways: Vec<Literal> = some.as_ref().map_or(
                        vec![Literal::Test(Term::truth(true))],
                        |(roles, nodes)| {
                            let roles = roles.iter().map(|role| {
                                self.encoding.has(Some(role), std::slice::from_ref(&self.actor))
                            });
                            roles.chain(nodes.iter().map(|node| equal(node, &self.actor))).collect()
                        },
                    );
                    for &at in &copies {
                        let copy = self.stamped(at, "X");
                        let has_company = [
                            self.encoding.has(self.delivered.get(&at), &copy),
                            !self.is_alone(at, &copy),
                        ];
                        bodies.extend(ways.iter().map(|is_serial| {
                            has_company.iter().chain([is_serial]).cloned().collect()
                        }));
                    }
                }
                Statement::Fifo => {
                    let connection = |at: usize| program.connection(RelationId(at as u32));
                    for &early in copies.iter().filter(|&&at| connection(at).is_some()) {
                        let beside =
                            copies.iter().filter(|&&at| connection(at) == connection(early));
                        bodies.extend(beside.map(|&late| self.overtakes(late, early)));
                    }
                }
                _ => continue,
            }
            self.encoding.rules.assumptions[number].1 =
                Statement::Never(vec![Literal::Test(Term::truth(false))]);
            bodies
                .into_iter()
                .for_each(|body| self.encoding.forbid(Source::Assumption(number), body));
        }
    }

    /// Returns the body in which a message arrives, and an older one on the same channel is still
    /// in flight afterwards.
    fn overtakes(&self, late: usize, early: usize) -> Vec<Literal> {
        let (one, other) = (self.stamped(late, "X"), self.stamped(early, "Y"));
        let ([to, .., from, at], [same_to, .., same_from, earlier]) = (&one[..], &other[..]) else {
            unreachable!("internal error: a message without a stamp")
        };
        let waits =
            self.encoding.has(self.tables[&(Aspect::Flying, early)][AFTER].as_ref(), &other);
        let is_older = Literal::Test(earlier.clone().less(at.clone()));
        vec![
            self.encoding.has(self.delivered.get(&late), &one),
            waits,
            equal(to, same_to),
            equal(from, same_from),
            is_older,
        ]
    }
}
