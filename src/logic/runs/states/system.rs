//! One step of a program, as static clauses.

use crate::runs::guess::{Guess, Mode};
use crate::runs::rules::{Arrival, Assumption, Atom, Clause, Literal, Role, Rules, Statement, Structure, Time};
use crate::runs::samples::Aspect;
use crate::runs::snapshots::ReadAt;
use crate::terms::Term;
use dedalus::program::{Program, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// The versions of a state: before the step, after it, and at the start of a run.
pub const BEFORE: usize = 0;
pub const AFTER: usize = 1;
pub const START: usize = 2;

pub struct System {
    /// A local predicate of the program now has the facts of the step.
    pub rules: Rules,
    /// The node that takes the step.
    pub actor: Term,
    /// The three versions of each aspect of a predicate.
    versions: BTreeMap<(Aspect, usize), [usize; 3]>,
    /// The aspects that candidates can read.
    readable: BTreeSet<(Aspect, usize)>,
    /// For each predicate whose facts arrive, the facts that arrive in the step.
    received: BTreeMap<usize, usize>,
    /// The predicate that has only some columns of another one.
    projections: BTreeMap<(usize, Vec<usize>), usize>,
    /// The versions of the facts of a predicate in the next idle step of each node.
    idle: BTreeMap<usize, [usize; 3]>,
    /// The versions of the facts of a predicate in the snapshot.
    shown: BTreeMap<usize, [usize; 3]>,
    /// The versions of the nodes that have just started or restarted.
    starting: [usize; 3],
    /// The versions of the forbidden facts.
    goal: [usize; 3],
}

fn positive(predicate: usize, row: &[Term]) -> Literal {
    Literal::Positive(Atom { predicate, arguments: row.to_vec() })
}

fn negative(predicate: usize, row: &[Term]) -> Literal {
    Literal::Negative(Atom { predicate, arguments: row.to_vec() })
}

impl System {
    /// Returns the system for the goal that a predicate never has a fact. `None` if it reads history, or columns that merge.
    pub fn new(old: &Rules, structure: &Structure, goal: usize, duplicates: bool) -> Option<System> {
        let cone = structure.cone(crate::runs::claims::assumed(old).chain([goal]));
        let is_beyond = |&at: &usize| {
            let own = &old.predicates[at];
            own.is_part || own.time == Time::Global && (own.is_kept || own.role == Role::Arbitrary)
        };
        if cone.iter().any(is_beyond) || old.predicates[goal].time == Time::Static {
            return None;
        }
        let mut system = System {
            rules: Rules { clauses: Vec::new(), ..old.clone() },
            actor: Term::apply("actor", Vec::new(), old.node_sort()),
            versions: BTreeMap::new(),
            readable: BTreeSet::new(),
            received: BTreeMap::new(),
            projections: BTreeMap::new(),
            idle: BTreeMap::new(),
            shown: BTreeMap::new(),
            starting: [0; 3],
            goal: [0; 3],
        };
        for own in &mut system.rules.predicates {
            (own.time, own.is_kept, own.arrival, own.cancellations) = (Time::Static, false, None, Vec::new());
        }
        let events = system.declare_events(old, &cone);
        for &at in &cone {
            match old.predicates[at].time {
                Time::Local => system.add_step(old, at, duplicates),
                Time::Global => {}
                Time::Static if old.predicates[at].role == Role::Input => {
                    system.versions.insert((Aspect::Given, at), [at; 3]);
                    system.readable.insert((Aspect::Given, at));
                }
                Time::Static => system
                    .rules
                    .clauses
                    .extend(old.clauses_of(at).map(|clause| mapped(clause, |at| *events.get(&at).unwrap_or(&at)))),
            }
        }
        system.starting = system.unknown("starting", old.node);
        let is_local = old.predicates[goal].time == Time::Local;
        system.goal = if is_local { system.latest(goal) } else { system.shown(old, structure, goal) };
        system.add_assumptions(old, &events);
        Some(system)
    }

    fn copy(&mut self, word: &str, of: usize, role: Role) -> usize {
        let own = self.rules.predicates[of].clone();
        self.rules.add(
            &format!("{word}.{}", own.name),
            Time::Static,
            own.is_located && role == Role::Input,
            role,
            (own.classes, own.sorts),
        )
    }

    fn row(&self, predicate: usize) -> Vec<Term> {
        self.rules.general(predicate, "X_").arguments
    }

    fn derive(&mut self, predicate: usize, body: Vec<Literal>) {
        let head = self.rules.general(predicate, "X_");
        self.rules.clauses.push(Clause { head, kind: RuleKind::Deductive, place: None, step: None, body, span: None });
    }

    fn forbid(&mut self, assumption: Assumption, body: Vec<Literal>) {
        self.rules.assumptions.push((assumption, Statement::Never(body)));
    }

    /// Returns the test whether the node of a row takes the step.
    fn acts(&self, row: &[Term], is_actor: bool) -> Literal {
        let test = row[0].clone().equals(self.actor.clone());
        Literal::Test(if is_actor { test } else { test.negated() })
    }

    /// Adds an aspect of a predicate to states.
    fn aspect(&mut self, aspect: Aspect, of: usize) -> [usize; 3] {
        let word = format!("{aspect:?}").to_lowercase();
        let versions = self.copies(&word, of, [Role::Input, Role::Derived, Role::Derived]);
        self.versions.insert((aspect, of), versions);
        self.readable.extend(self.rules.predicates[of].relation.is_some().then_some((aspect, of)));
        versions
    }

    /// Adds, for each event relation, the facts that hold in some step of the run. Assumptions read these.
    fn declare_events(&mut self, old: &Rules, cone: &BTreeSet<usize>) -> BTreeMap<usize, usize> {
        let is_event = |&at: &usize| old.predicates[at].role == Role::Input && old.predicates[at].time == Time::Local;
        cone.iter().copied().filter(is_event).map(|at| (at, self.copy("ever", at, Role::Input))).collect()
    }

    /// Adds a clause that the actor evaluates.
    fn add_clause(&mut self, clause: &Clause, head: usize) {
        let mut body = clause.body.clone();
        body.extend(clause.place.iter().map(|place| self.acts(std::slice::from_ref(place), true)));
        if clause.step.is_some() {
            let is_due = self.rules.add("due", Time::Static, false, Role::Arbitrary, Default::default());
            body.push(positive(is_due, &[]));
        }
        let head = Atom { predicate: head, ..clause.head.clone() };
        self.rules.clauses.push(Clause { head, kind: RuleKind::Deductive, step: None, body, ..clause.clone() });
    }

    fn add_step(&mut self, old: &Rules, at: usize, duplicates: bool) {
        let (own, row) = (&old.predicates[at], self.row(at));
        if own.role == Role::Input {
            self.forbid(Assumption::Steps, vec![positive(at, &row), self.acts(&row, false)]);
        }
        let is_carried = |clause: &&Clause| clause.kind == RuleKind::Inductive || clause.step == Some(1);
        old.clauses_of(at)
            .filter(|clause| clause.kind == RuleKind::Deductive && !is_carried(clause))
            .for_each(|clause| self.add_clause(clause, at));
        if own.is_kept || old.clauses_of(at).any(|clause| is_carried(&clause)) {
            let [before, after, start] = self.aspect(Aspect::Kept, at);
            self.derive(at, vec![positive(before, &row), self.acts(&row, true)]);
            self.derive(after, vec![positive(before, &row), self.acts(&row, false)]);
            if own.is_kept {
                self.derive(after, vec![positive(at, &row)]);
            }
            for clause in old.clauses_of(at).filter(is_carried) {
                match clause.step {
                    Some(_) => self.rules.clauses.push(Clause {
                        head: Atom { predicate: start, ..clause.head.clone() },
                        step: None,
                        ..clause.clone()
                    }),
                    None => self.add_clause(clause, after),
                }
            }
        }
        let Some(arrival) = own.arrival else { return };
        let [received, sent] =
            [("received", Role::Input), ("sent", Role::Derived)].map(|(word, role)| self.copy(word, at, role));
        self.received.insert(at, received);
        self.derive(at, vec![positive(received, &row)]);
        self.forbid(Assumption::Steps, vec![positive(received, &row), self.acts(&row, false)]);
        old.clauses_of(at)
            .filter(|clause| clause.kind == RuleKind::Async)
            .for_each(|clause| self.add_clause(clause, sent));
        if let Arrival::Offer(_) = arrival {
            return self.forbid(Assumption::Steps, vec![positive(received, &row), negative(sent, &row)]);
        }
        let ([flying, flies, _], [twice, is_twice, _]) =
            (self.aspect(Aspect::Flying, at), self.aspect(Aspect::Twice, at));
        let remains = self.copy("remains", at, Role::Derived);
        self.forbid(Assumption::Steps, vec![positive(received, &row), negative(flying, &row)]);
        self.derive(remains, vec![positive(flying, &row), negative(received, &row)]);
        self.derive(remains, vec![positive(flying, &row), positive(twice, &row)]);
        self.derive(flies, vec![positive(remains, &row)]);
        self.derive(flies, vec![positive(sent, &row), positive(self.rules.node, &row[..1])]);
        self.derive(is_twice, vec![positive(twice, &row)]);
        let doubling = if duplicates && arrival == Arrival::Message { flies } else { remains };
        self.derive(is_twice, vec![positive(sent, &row), positive(doubling, &row)]);
    }

    /// Adds three versions of a predicate.
    fn copies(&mut self, word: &str, of: usize, roles: [Role; 3]) -> [usize; 3] {
        [BEFORE, AFTER, START].map(|at| self.copy(&format!("{word}{}", ["", ".after", ".start"][at]), of, roles[at]))
    }

    /// Adds the versions of arbitrary facts, which change only at the actor.
    fn unknown(&mut self, word: &str, of: usize) -> [usize; 3] {
        let versions @ [before, after, _] = self.copies(word, of, [Role::Input, Role::Derived, Role::Input]);
        let new = self.copy(&format!("{word}.new"), of, Role::Input);
        let row = self.row(of);
        self.derive(after, vec![positive(new, &row), self.acts(&row, true)]);
        self.derive(after, vec![positive(before, &row), self.acts(&row, false)]);
        versions
    }

    /// Adds the facts of a local predicate in the latest step of each node to states.
    fn latest(&mut self, at: usize) -> [usize; 3] {
        let versions @ [before, after, _] = self.aspect(Aspect::Latest, at);
        let row = self.row(at);
        self.derive(after, vec![positive(at, &row)]);
        self.derive(after, vec![positive(before, &row), self.acts(&row, false)]);
        versions
    }

    /// Gives the `image` of a predicate its aggregate or its deductive clauses, over the images of what it reads.
    fn deduce(&mut self, old: &Rules, at: usize, image: &dyn Fn(&mut Self, usize) -> [usize; 3]) {
        for (version, head) in image(self, at).into_iter().enumerate() {
            if let Role::Aggregate(summary, members) = old.predicates[at].role {
                self.rules.predicates[head].role = Role::Aggregate(summary, image(self, members)[version]);
            }
        }
        // The facts of the first step are kept from the start.
        for clause in old.clauses_of(at).filter(|clause| clause.kind == RuleKind::Deductive && clause.step != Some(1)) {
            let is_due = clause.step.map(|_| self.unknown("due", old.node));
            for version in [BEFORE, AFTER, START] {
                let mut clause = mapped(clause, |read| image(self, read)[version]);
                clause.body.extend(is_due.map(|is_due| positive(is_due[version], clause.place.as_slice())));
                self.rules.clauses.push(Clause { step: None, ..clause });
            }
        }
    }

    /// Returns the versions of a predicate in the next idle step of each node.
    fn idle(&mut self, old: &Rules, at: usize) -> [usize; 3] {
        let own = &old.predicates[at];
        if let Some(&versions) = self.idle.get(&at).or((own.time == Time::Static).then_some(&[at; 3])) {
            return versions;
        }
        let is_unknown = matches!(own.role, Role::Input | Role::Arbitrary);
        let versions = if is_unknown { self.unknown("idle", at) } else { self.copies("idle", at, [Role::Derived; 3]) };
        self.idle.insert(at, versions);
        for (kept, head) in self.versions.get(&(Aspect::Kept, at)).copied().into_iter().flatten().zip(versions) {
            self.derive(head, vec![positive(kept, &self.row(at))]);
        }
        self.deduce(old, at, &|system, read| system.idle(old, read));
        versions
    }

    /// Returns the versions of a predicate in the snapshot.
    fn shown(&mut self, old: &Rules, structure: &Structure, at: usize) -> [usize; 3] {
        let own = &old.predicates[at];
        let read_at = structure.read_at(old, at, false);
        if own.time == Time::Static || own.time == Time::Local && read_at == ReadAt::Next {
            return self.idle(old, at);
        } else if let Some(&versions) = self.shown.get(&at) {
            return versions;
        }
        let role = if own.role == Role::Arbitrary { own.role } else { Role::Derived };
        let versions = self.copies("shown", at, [role; 3]);
        self.shown.insert(at, versions);
        if own.time == Time::Global {
            self.deduce(old, at, &|system, read| system.shown(old, structure, read));
        } else if own.role != Role::Arbitrary {
            let row = self.row(at);
            let latest = self.latest(at);
            let idle = self.idle(old, at);
            let (reads_idle, key) = match read_at {
                ReadAt::During => (self.starting, &row[..1]),
                ReadAt::Next | ReadAt::Either => (self.unknown("unchanged", at), &row[..]),
            };
            self.derive(versions[START], vec![positive(idle[START], &row)]);
            for (version, head) in versions.into_iter().enumerate().take(START) {
                self.derive(head, vec![positive(idle[version], &row), positive(reads_idle[version], key)]);
                self.derive(head, vec![positive(latest[version], &row), negative(reads_idle[version], key)]);
            }
        }
        versions
    }

    /// Rewrites the assumptions. They keep their numbers, and further ones follow.
    fn add_assumptions(&mut self, old: &Rules, events: &BTreeMap<usize, usize>) {
        for (&event, &ever) in events {
            for given in self.idle.get(&event).copied().into_iter().flatten().chain([event]) {
                self.forbid(
                    Assumption::Steps,
                    vec![positive(given, &self.row(event)), negative(ever, &self.row(event))],
                );
            }
        }
        for (number, (assumption, statement)) in old.assumptions.iter().enumerate() {
            self.rules.assumptions[number].1 = match statement {
                Statement::Never(body) => Statement::Never(
                    body.iter().map(|one| with_predicate(one, &mut |at| *events.get(&at).unwrap_or(&at))).collect(),
                ),
                &Statement::Once(event) if events.contains_key(&event) => {
                    let ([before, after, _], row) = (self.aspect(Aspect::Happened, event), self.row(event));
                    self.derive(after, vec![positive(before, &row)]);
                    self.derive(after, vec![positive(event, &row)]);
                    self.forbid(Assumption::Steps, vec![positive(before, &row), negative(events[&event], &row)]);
                    let again = self.copy("again", event, Role::Derived);
                    let coming = self.idle.get(&event).map(|idle| (idle[AFTER], after));
                    for (given, happened) in coming.into_iter().chain([(event, before)]) {
                        self.derive(again, vec![positive(given, &row), positive(happened, &row)]);
                    }
                    Statement::Never(vec![positive(again, &row)])
                }
                Statement::Once(_) | Statement::Serial(_) => Statement::Never(vec![Literal::Test(Term::truth(false))]),
                other => other.clone(),
            };
            if let Statement::Serial(some) = statement {
                let actor = std::slice::from_ref(&self.actor);
                let named = |(roles, nodes): &(Vec<usize>, Vec<Term>)| {
                    let nodes = nodes.iter().map(|node| self.acts(std::slice::from_ref(node), true));
                    roles.iter().map(|&role| positive(role, actor)).chain(nodes).collect()
                };
                for is_serial in some.as_ref().map_or_else(|| vec![Literal::Test(Term::truth(true))], named) {
                    self.one_at_a_time(assumption, &is_serial, &|_| true);
                }
            }
        }
        let is_offer = |at: usize| matches!(old.predicates[at].arrival, Some(Arrival::Offer(_)));
        self.one_at_a_time(&Assumption::Steps, &Literal::Test(Term::truth(true)), &is_offer);
    }

    /// Under a condition, a fact of some predicates arrives only alone.
    fn one_at_a_time(&mut self, assumption: &Assumption, condition: &Literal, is_alone: &dyn Fn(usize) -> bool) {
        let received: Vec<(usize, usize)> = self.received.clone().into_iter().collect();
        for (index, &(first, one)) in received.iter().enumerate() {
            for &(_, other) in received[index..].iter().filter(|pair| is_alone(first) || is_alone(pair.0)) {
                let (row, others) = (self.row(one), self.rules.general(other, "Y_").arguments);
                let differ = if one == other { Term::equal_rows(&row, &others).negated() } else { Term::truth(true) };
                self.forbid(
                    assumption.clone(),
                    vec![positive(one, &row), positive(other, &others), Literal::Test(differ), condition.clone()],
                );
            }
        }
    }

    /// Iterates over the aspects that candidates can read, each with its predicate before the step.
    pub fn aspects(&self) -> impl Iterator<Item = ((Aspect, usize), usize)> {
        self.readable.iter().map(|key| (*key, self.versions[key][BEFORE]))
    }

    /// Returns a candidate as a body about one version of the state. `None` stands for the goal.
    pub fn body(&mut self, candidate: Option<&Guess>, version: usize) -> Vec<Literal> {
        let Some(candidate) = candidate else {
            return vec![positive(self.goal[version], &self.row(self.goal[version]))];
        };
        let image = |before: usize| {
            self.versions
                .values()
                .find(|versions| versions[BEFORE] == before)
                .map_or(before, |versions| versions[version])
        };
        let (atoms, mut body) = candidate.terms(&self.rules, &image);
        for (mode, atom) in atoms.iter().cloned() {
            let is_bound = |at: &usize| atoms[0].1.arguments.contains(&atom.arguments[*at]);
            let columns: Vec<usize> = (0..atom.arguments.len()).filter(is_bound).collect();
            let row: Vec<Term> = columns.iter().map(|&at| atom.arguments[at].clone()).collect();
            body.push(if mode == Mode::Absent {
                negative(self.projection(atom.predicate, &columns), &row)
            } else {
                Literal::Positive(atom)
            });
        }
        body
    }

    /// Returns the predicate that has only some columns of another one.
    fn projection(&mut self, of: usize, columns: &[usize]) -> usize {
        let (own, row) = (self.rules.predicates[of].clone(), self.row(of));
        let name = columns.iter().fold(format!("{}-only", own.name), |name, column| format!("{name}-{column}"));
        *self.projections.entry((of, columns.to_vec())).or_insert_with(|| {
            let kept = columns.iter().map(|&at| (own.classes[at], own.sorts[at].clone())).unzip();
            let predicate = self.rules.add(&name, Time::Static, false, Role::Derived, kept);
            let head = Atom { predicate, arguments: columns.iter().map(|&at| row[at].clone()).collect() };
            self.rules.clauses.push(Clause {
                head,
                kind: RuleKind::Deductive,
                place: None,
                step: None,
                body: vec![positive(of, &row)],
                span: None,
            });
            predicate
        })
    }

    /// Returns the predicates of a state and of a step that users know: each with the words for it, and the predicate of its relation.
    pub fn labels(&self) -> BTreeMap<usize, (&'static str, usize)> {
        let words = |aspect| match aspect {
            Aspect::Given | Aspect::Latest => "",
            Aspect::Kept => "kept ",
            Aspect::Flying => "flying ",
            Aspect::Twice => "twice flying ",
            Aspect::Happened => "earlier ",
        };
        let before = self.aspects().map(|((aspect, of), at)| (at, (words(aspect), of)));
        before.chain(self.received.iter().map(|(&of, &at)| (at, ("receives ", of)))).collect()
    }

    pub fn show(&self, program: &Program, candidate: &Guess) -> String {
        let labels = self.labels();
        candidate.show(program, &self.rules, &|at| (labels[&at].0, self.rules.predicates[labels[&at].1].relation))
    }
}

fn with_predicate(literal: &Literal, image: &mut impl FnMut(usize) -> usize) -> Literal {
    let mut literal = literal.clone();
    if let Literal::Positive(atom) | Literal::Negative(atom) = &mut literal {
        atom.predicate = image(atom.predicate);
    }
    literal
}

/// Returns a clause with other predicates.
fn mapped(clause: &Clause, mut image: impl FnMut(usize) -> usize) -> Clause {
    let head = Atom { predicate: image(clause.head.predicate), ..clause.head.clone() };
    Clause {
        head,
        body: clause.body.iter().map(|literal| with_predicate(literal, &mut image)).collect(),
        ..clause.clone()
    }
}
