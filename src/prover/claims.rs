//! Claims about all runs, and the queries that prove them.
//!
//! A query has the axioms about one or two runs, the claims that were proved before, and a
//! counterexample to its own claim.

pub(crate) mod parts;

use crate::axioms::{NEGATED, Reading, Run, Setting, integer, late, now};
use crate::induction::cubes::Facts;
use crate::induction::{Outline, cubes};
use crate::instances::samples;
use crate::instances::samples::{Batch, Doubts};
use crate::smt::instantiation::{Effort, Picture, Refutation, Refuted, refute};
use crate::smt::terms::{Axiom, Sort, Source, Term, Theory, Trigger};
use crate::translate::rules::{Atom, Literal, Role, Rules, Statement, Structure, Time};
use crate::translate::translate;
use crate::{Limits, Task};
use dedalus::program::cube::Cube;
use dedalus::program::{Feature, Promise, PropertyKind};
use semantics::budget::Budget;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The statement that a body has no match in any run.
#[derive(Debug, Clone)]
pub struct Lemma {
    /// The atom on whose time the induction is.
    pub subject: Option<Atom>,
    /// Atoms at the node of the subject that hold in its step or before.
    pub earlier: Vec<Atom>,
    /// The other literals. Their atoms mean "at some time".
    pub body: Vec<Literal>,
    /// Whether negated local atoms only need to be false until the subject holds. The lemma then
    /// says more.
    pub looks_back: bool,
    /// If it is about fair runs only: the arguments of [`Lemma::spreading`].
    pub spreads: Option<(usize, Option<usize>)>,
}

impl Lemma {
    /// Returns the lemma for a body. The subject is its first atom that can change.
    pub fn new(rules: &Rules, mut body: Vec<Literal>) -> Lemma {
        let changes = |one: &Literal| matches!(one, Literal::Positive(atom) if rules.predicates[atom.predicate].time != Time::Static);
        let subject = body.iter().position(changes).and_then(|at| body.remove(at).atom().cloned());
        Lemma { subject, earlier: Vec::new(), body, looks_back: false, spreads: None }
    }

    /// Returns the lemma that, in a fair run, a fact of a local predicate at one node of a role
    /// also holds at the others at some time.
    pub fn spreading(rules: &Rules, predicate: usize, role: Option<usize>) -> Lemma {
        let [own, mut other] = [predicate; 2].map(|at| rules.general(at, "X_"));
        other.arguments[0] = Term::variable("Other_", rules.node_sort());
        let mut body = Vec::new();
        for predicate in role.into_iter().chain([rules.node]) {
            body.extend([&own, &other].map(|atom| {
                Literal::Positive(Atom { predicate, arguments: atom.arguments[..1].to_vec() })
            }));
        }
        body.extend([Literal::Positive(own), Literal::Negative(other)]);
        Lemma { spreads: Some((predicate, role)), ..Lemma::new(rules, body) }
    }
}

/// A statement about all runs. The numbers are those of predicates.
#[derive(Debug, Clone)]
pub enum Claim {
    Never(Lemma),
    /// A property about global snapshots.
    Snapshots(PropertyKind, usize),
    /// A fact that holds at some time in one fair run holds at some time in each.
    Ever(usize),
    /// From some step on, two fair runs have the same facts in the same steps.
    Late(usize),
    /// A fact that holds at some time in a fair run holds from some step on.
    Stays(usize),
    /// As soon as a group of this aggregate has a member, it has all those that it has from some
    /// step on.
    Complete(usize),
}

impl Claim {
    pub fn predicates(&self) -> Vec<usize> {
        match self {
            Claim::Never(Lemma { subject, earlier, body, .. }) => subject
                .iter()
                .chain(earlier)
                .chain(body.iter().filter_map(Literal::atom))
                .map(|atom| atom.predicate)
                .collect(),
            Claim::Snapshots(_, at)
            | Claim::Ever(at)
            | Claim::Late(at)
            | Claim::Stays(at)
            | Claim::Complete(at) => {
                vec![*at]
            }
        }
    }

    pub fn is_fair(&self) -> bool {
        !matches!(
            self,
            Claim::Never(Lemma { spreads: None, .. }) | Claim::Snapshots(PropertyKind::Never, _)
        )
    }
}

/// The predicates about which a query has axioms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// Those that its claims read.
    Near,
    /// All of them. A certificate needs this, because its query may have used those of a claim that
    /// was then left out.
    All,
}

/// Why a claim is true.
#[derive(Debug)]
pub enum Evidence {
    /// A refuted query.
    Query(Box<Refutation>),
    /// An argument without a query, and the claims that it rests on.
    Argument(&'static str, Vec<usize>),
    /// A proof from obligations about a few steps, with a title and a refuted query for each of
    /// them.
    Steps(Outline, Vec<(String, Refutation)>),
}

#[derive(Debug)]
pub struct Entry {
    pub claim: Claim,
    pub evidence: Option<Evidence>,
    /// The index of the property that it is.
    pub property: Option<usize>,
    /// Lemmas that say about the same. The claim is tried only after they are proved.
    pub instead: Vec<usize>,
    /// The guess that it is.
    pub guess: Option<Cube>,
    /// The index of the hint that it is.
    pub hint: Option<usize>,
    /// Why it follows from commuting updates, in words.
    pub reason: Option<String>,
    /// Whether that rule is still worth trying.
    pub may_commute: bool,
    /// The counterexample to an obligation about steps, if a proof has ended with one.
    pub story: Option<crate::Story>,
    /// If it comes from [`Prover::stronger`]: the arguments, and its index in the result.
    pub stronger: Option<(usize, bool, usize)>,
    /// The last model of the latest failed query.
    pub picture: Option<Picture>,
    /// The work that this query was given, and the number of proved claims at that time.
    pub tried: (u64, usize),
}

pub struct Prover<'p> {
    pub task: Task<'p>,
    pub theory: &'p Theory,
    pub limits: Limits,
    pub budget: &'p Budget,
    pub rules: Rules,
    pub structure: Structure,
    pub entries: Vec<Entry>,
    /// The simulated states of each batch, as soon as they are needed.
    pub states: [Option<Rc<[Facts]>>; 2],
    /// What simulated fair runs say, as soon as that is needed.
    pub doubts: Option<Doubts>,
    pub queries: u64,
    pub work: u64,
}

impl<'p> Prover<'p> {
    pub fn new(task: Task<'p>, theory: &'p Theory, limits: Limits, budget: &'p Budget) -> Self {
        let (program, mut rules) = (task.program, translate(task.program));
        // A rule with a brief atom applies finitely often, so it cannot count forever.
        let brief = crate::commutativity::brief(&rules);
        let counters =
            task.analysis.counters.iter().map(|counter| &program.rules[counter.rule.0 as usize]);
        for rule in counters.filter(|rule| {
            !rule.positive.iter().any(|atom| brief.contains(&(atom.relation.0 as usize)))
        }) {
            let head = rule.head.relation.0 as usize;
            let parts = rules.written(head);
            [head, parts]
                .into_iter()
                .for_each(|predicate| rules.predicates[predicate].is_endless = true);
        }
        rules.add_histories();
        if task.outcome {
            rules.separate_latches();
            rules.choices = program.choices.iter().map(|choice| choice.0 as usize).collect();
        }
        let structure = Structure::of(&rules);
        let mut prover = Prover {
            task,
            theory,
            limits,
            budget,
            rules,
            structure,
            entries: Vec::new(),
            states: [None, None],
            doubts: None,
            queries: 0,
            work: 0,
        };
        for (index, property) in program.properties.iter().enumerate() {
            let (rules, predicate) = (&prover.rules, property.relation.0 as usize);
            let own = &rules.predicates[predicate];
            let claim = match (
                rules.lemmas.iter().find(|lemma| lemma.0 == property.relation),
                property.kind,
            ) {
                (Some((_, body)), _) => Claim::Never(Lemma::new(rules, body.clone())),
                (None, PropertyKind::Reachable) => continue,
                (None, PropertyKind::Never) if own.has_first_step() => Claim::Never(Lemma::new(
                    rules,
                    vec![Literal::Positive(rules.general(predicate, "X_"))],
                )),
                (None, kind) => Claim::Snapshots(kind, predicate),
            };
            let number = prover.add(claim);
            prover.entries[number].property = Some(index);
        }
        for (index, cube) in prover.rules.hints.clone().into_iter().enumerate() {
            let Some(lemma) = cubes::lemma(&cube, &prover.rules) else { continue };
            let number = prover.add(Claim::Never(lemma));
            prover.entries[number].hint = Some(index);
        }
        prover
    }

    /// Whether a claim is a lemma of the program.
    pub fn is_lemma(&self, claim: usize) -> bool {
        let Entry { hint, property, .. } = self.entries[claim];
        hint.is_some()
            || property.is_some_and(|index| {
                self.task.program.properties[index].promise == Some(Promise::Lemma)
            })
    }

    pub fn sampled_states(&mut self, batch: Batch) -> Rc<[Facts]> {
        let sample = || {
            let (states, work) = samples::states(
                self.task.program,
                &self.rules,
                batch,
                self.limits.work / 8,
                self.budget,
            );
            self.work += work;
            states.into()
        };
        self.states[batch as usize].get_or_insert_with(sample).clone()
    }

    /// Adds an open claim, and returns its number.
    pub fn add(&mut self, claim: Claim) -> usize {
        self.entries.push(Entry {
            claim,
            evidence: None,
            property: None,
            instead: Vec::new(),
            guess: None,
            hint: None,
            reason: None,
            may_commute: true,
            story: None,
            stronger: None,
            picture: None,
            tried: (0, 0),
        });
        self.entries.len() - 1
    }

    pub fn claim_of(&self, property: usize) -> Option<usize> {
        self.entries.iter().position(|entry| entry.property == Some(property))
    }

    pub fn is_proved(&self, claim: usize) -> bool {
        self.entries[claim].evidence.is_some()
    }

    pub fn proved(&self) -> impl Iterator<Item = usize> {
        (0..self.entries.len()).filter(|&claim| self.is_proved(claim))
    }

    pub fn is_spent(&self) -> bool {
        self.work >= self.limits.work || self.budget.check().is_err()
    }

    pub fn setting<'s>(
        &'s self,
        (rules, structure): (&'s Rules, &'s Structure),
        is_fair: bool,
    ) -> Setting<'s> {
        Setting {
            rules,
            structure,
            theory: self.theory,
            is_fair,
            is_cut_off: false,
            duplicates: self.task.program.has(Feature::Duplications),
        }
    }

    /// Tries to refute axioms, within the work that is left.
    pub fn refute(&mut self, parts: Vec<(Vec<Axiom>, u64)>, effort: Effort) -> Refuted {
        let effort =
            Effort { work: effort.work.min(self.limits.work.saturating_sub(self.work)), ..effort };
        let (outcome, work) = refute(parts, effort, self.budget);
        (self.queries, self.work) = (self.queries + 1, self.work + work);
        outcome
    }

    /// Tries to prove a claim. The claims `hypotheses` may be assumed for all earlier times.
    pub fn attempt(
        &mut self,
        claim: usize,
        hypotheses: &[usize],
        effort: Effort,
    ) -> Option<Refutation> {
        if self.is_spent() {
            return None;
        }
        let outcome =
            self.refute(self.parts(claim, &self.query(claim, hypotheses, Extent::Near)), effort);
        self.entries[claim].tried = (effort.work, self.proved().count());
        self.entries[claim].picture = match outcome {
            Refuted::Unsatisfiable(refutation) => return Some(refutation),
            Refuted::Saturated(picture) => Some(picture),
            Refuted::Exhausted(picture) => picture,
        }
        .filter(|_| self.entries[claim].guess.is_none());
        None
    }

    /// Whether an attempt with this effort could end differently than the latest one.
    pub fn is_worth_trying(&self, claim: usize, effort: Effort) -> bool {
        let (work, proved) = self.entries[claim].tried;
        !self.is_proved(claim) && (work < effort.work || proved < self.proved().count())
    }

    /// Returns the axioms that have no model if a claim is true.
    pub fn query(&self, claim: usize, hypotheses: &[usize], extent: Extent) -> Vec<Axiom> {
        let own = &self.entries[claim].claim;
        let is_cut_off = matches!(own, Claim::Snapshots(PropertyKind::Never, _));
        let setting =
            Setting { is_cut_off, ..self.setting((&self.rules, &self.structure), own.is_fair()) };
        let marks: &[_] =
            if matches!(own, Claim::Ever(_) | Claim::Late(_)) { &["", "@2"] } else { &[""] };
        let runs: Vec<Run<'_>> = marks.iter().map(|mark| Run::new(setting, mark)).collect();
        let (mut axioms, near) =
            (counterexample(own, &runs), self.structure.cone(own.predicates()));
        let mut predicates: BTreeSet<usize> =
            near.iter().copied().chain(assumed(&self.rules)).collect();
        for (other, is_hypothesis) in
            self.proved().map(|one| (one, false)).chain(hypotheses.iter().map(|&one| (one, true)))
        {
            let known = &self.entries[other].claim;
            let is_near = |at: &usize| near.contains(at) || self.follows_in_step(*at, &near);
            if known.is_fair() && !own.is_fair() || !known.predicates().iter().all(is_near) {
                continue;
            }
            let stated = if is_hypothesis {
                hypothesis(known, other, &runs)
            } else {
                statement(known, other, &runs)
            };
            predicates.extend(known.predicates().into_iter().filter(|_| !stated.is_empty()));
            axioms.extend(
                stated
                    .into_iter()
                    .map(|axiom| axiom.because(Source::Claim(other), self.describe(other))),
            );
        }
        for at in (0..self.rules.predicates.len()).filter(|_| extent == Extent::All) {
            predicates.insert(at);
            for run in runs.iter().filter(|_| self.rules.predicates[at].relation.is_some()) {
                run.ever(&self.rules.general(at, "X_"));
            }
        }
        complete(axioms, &runs, &self.structure.cone(predicates))
    }

    /// Whether a predicate is static, or follows from some others within a step.
    fn follows_in_step(&self, predicate: usize, others: &BTreeSet<usize>) -> bool {
        let is_derived_now = |at: usize| {
            self.rules
                .clauses_of(at)
                .all(|clause| clause.kind == dedalus::program::RuleKind::Deductive)
        };
        self.structure
            .cone([predicate])
            .into_iter()
            .all(|at| others.contains(&at) || is_derived_now(at))
    }
}

/// Iterates over the predicates that assumptions read.
pub fn assumed(rules: &Rules) -> impl Iterator<Item = usize> {
    rules.assumptions.iter().flat_map(|(_, statement)| match statement {
        Statement::Never(body) | Statement::Some(body) => {
            body.iter().filter_map(|one| Some(one.atom()?.predicate)).collect()
        }
        Statement::Ring(predicate) => vec![*predicate],
        _ => Vec::new(),
    })
}

/// Adds the axioms about runs and values to those of a query.
pub fn complete(mut axioms: Vec<Axiom>, runs: &[Run<'_>], cone: &BTreeSet<usize>) -> Vec<Axiom> {
    axioms.extend(runs.iter().flat_map(|run| run.axioms(cone)));
    axioms.extend(
        runs[0]
            .setting
            .is_fair
            .then(|| Axiom::fact("late-is-large", Term::integer(2).less(late()))),
    );
    axioms.extend(runs[0].values(&axioms));
    axioms
}

/// Returns the position in the run at which an atom holds at a time.
fn position(run: &Run<'_>, atom: &Atom, time: &Term) -> Term {
    match run.setting.rules.predicates[atom.predicate].time {
        Time::Local => run.global("clock", [atom.arguments[0].clone(), time.clone()]),
        Time::Static | Time::Global => time.clone(),
    }
}

/// Returns the body of a lemma. With `is_timed`, also returns the position of its subject.
fn violation(lemma: &Lemma, run: &Run<'_>, is_timed: bool) -> (Reading, Option<Term>) {
    let (rules, time) = (run.setting.rules, integer("Time_"));
    let Some(subject) = &lemma.subject else { return (run.read_ever(&lemma.body), None) };
    let is_timed_negation = |one: &Literal| {
        lemma.looks_back
            && matches!(one, Literal::Negative(atom) if rules.predicates[atom.predicate].time == Time::Local || rules.histories.values().any(|&at| at == atom.predicate))
    };
    let (negations, body): (Vec<Literal>, Vec<Literal>) =
        lemma.body.iter().cloned().partition(is_timed_negation);
    let (mut reading, is_timed) = (run.read_ever(&body), is_timed || !negations.is_empty());
    for atom in negations.iter().filter_map(Literal::atom) {
        let first = run.function("first", atom.predicate, atom.arguments.clone(), Sort::Int);
        let is_earlier = position(run, atom, &first).at_most(position(run, subject, &time));
        reading.formulas.push(Term::all([run.ever(atom).asked(NEGATED), is_earlier]).negated());
    }
    let mut require = |atom: Term| {
        reading.formulas.insert(0, atom.clone().asked(0));
        reading.triggers.insert(0, Trigger::Present(atom));
    };
    let times: Vec<Term> =
        (0..lemma.earlier.len()).map(|at| integer(&format!("Earlier{at}_"))).collect();
    lemma.earlier.iter().zip(&times).for_each(|(atom, time)| require(run.holds(atom, time)));
    require(if is_timed || !times.is_empty() {
        run.holds(subject, &time)
    } else {
        run.ever(subject)
    });
    reading.formulas.extend(times.into_iter().map(|earlier| earlier.at_most(time.clone())));
    (reading, is_timed.then(|| position(run, subject, &time)))
}

/// Returns the axiom that each fact of a predicate in one run implies something.
fn transfer(
    name: String,
    predicate: usize,
    run: &Run<'_>,
    both: impl FnOnce(&Atom, &Term) -> [Term; 2],
) -> Axiom {
    let (atom, time) = (run.setting.rules.general(predicate, "X_"), integer("Time_"));
    let ([condition, conclusion], holds) = (both(&atom, &time), run.holds(&atom, &time));
    Axiom::new(
        name,
        vec![Trigger::Present(holds.clone())],
        Term::all([holds, condition]),
        conclusion,
    )
}

/// Returns the formula that a fact holds in a run, in a step that the prover can look at.
fn happens(run: &Run<'_>, atom: &Atom) -> Term {
    let first = run.function("first", atom.predicate, atom.arguments.clone(), Sort::Int);
    // Nothing but its cause says what a choice means for the rest of the run.
    let ever = if run.setting.rules.choices.contains(&atom.predicate) {
        run.ever(atom).asked(0)
    } else {
        run.ever(atom)
    };
    Term::all([ever, run.holds(atom, &first), run.is_step(&atom.arguments[0], &first)])
}

/// Returns [`Lemma::spreading`] as an axiom that derives the fact at the other node. A hypothesis
/// is about facts before `now`.
fn spreading(name: String, lemma: &Lemma, run: &Run<'_>, is_hypothesis: bool) -> Option<Axiom> {
    let (Literal::Negative(elsewhere), rest) = lemma.body.split_last()? else { return None };
    let (mut reading, position) =
        violation(&Lemma { body: rest.to_vec(), ..lemma.clone() }, run, true);
    reading.formulas.extend(is_hypothesis.then_some(position?.less(now())));
    reading.implying(name, happens(run, elsewhere))
}

/// Returns a proved claim as axioms.
fn statement(claim: &Claim, number: usize, runs: &[Run<'_>]) -> Vec<Axiom> {
    let state = |(at, run): (usize, &Run<'_>)| {
        let (name, other, always) =
            (format!("claim.{number}.{at}"), runs.get(1 - at), Term::truth(true));
        let lazy = |axiom| Some(Axiom { is_lazy: true, ..axiom });
        match *claim {
            Claim::Never(ref lemma) if lemma.spreads.is_some() => {
                spreading(name, lemma, run, false)
            }
            Claim::Never(ref lemma) => {
                violation(lemma, run, false).0.implying(name, Term::truth(false))
            }
            Claim::Ever(predicate) => {
                let other = other?;
                Some(Axiom {
                    cost: 2,
                    ..transfer(name, predicate, run, |atom, _| [always, happens(other, atom)])
                })
            }
            Claim::Late(predicate) => {
                let other = other?;
                lazy(transfer(name, predicate, run, |atom, time| {
                    [late().at_most(time.clone().plus(1)), other.holds(atom, time)]
                }))
            }
            Claim::Stays(predicate) => {
                lazy(transfer(name, predicate, run, |atom, _| [always, run.holds(atom, &late())]))
            }
            Claim::Snapshots(..) | Claim::Complete(_) => None,
        }
    };
    runs.iter().enumerate().filter_map(state).collect()
}

/// Returns the axioms that a claim has no counterexample before `now`.
fn hypothesis(claim: &Claim, number: usize, runs: &[Run<'_>]) -> Vec<Axiom> {
    let name = format!("hypothesis.{number}");
    match (claim, runs) {
        (Claim::Never(lemma), [run]) => {
            if lemma.spreads.is_some() {
                return Vec::from_iter(spreading(name, lemma, run, true));
            }
            let (reading, position) = violation(lemma, run, true);
            position
                .and_then(|position| reading.implying(name, now().at_most(position)))
                .into_iter()
                .collect()
        }
        (Claim::Ever(predicate), [one, other]) => {
            let both = |atom: &Atom, time: &Term| {
                [position(one, atom, time).less(now()), happens(other, atom)]
            };
            vec![Axiom { cost: 2, ..transfer(name, *predicate, one, both) }]
        }
        _ => Vec::new(),
    }
}

/// Returns axioms that describe a counterexample to a claim. If the claim is proved by induction,
/// it is at `now`.
fn counterexample(claim: &Claim, runs: &[Run<'_>]) -> Vec<Axiom> {
    let (run, other, time) = (&runs[0], &runs[runs.len() - 1], integer("Time_"));
    let (rules, mut axioms) = (run.setting.rules, Vec::new());
    let general = |predicate: usize| rules.general(predicate, "X_");
    let is_late = |atom: &Atom| [&run, &other].map(|run| run.is_step(&atom.arguments[0], &late()));
    let formulas = match *claim {
        Claim::Never(ref lemma) => {
            let (reading, position) = violation(lemma, run, true);
            reading
                .formulas
                .into_iter()
                .chain(position.map(|position| position.equals(now())))
                .collect()
        }
        Claim::Snapshots(kind, predicate) => snapshot(run, kind, &general(predicate), &mut axioms),
        Claim::Ever(predicate) => {
            let atom = general(predicate);
            vec![
                run.holds(&atom, &time).asked(0),
                other.ever(&atom).negated(),
                position(run, &atom, &time).equals(now()),
            ]
        }
        Claim::Late(predicate) => {
            let atom = general(predicate);
            [run.holds(&atom, &late()).asked(0), other.holds(&atom, &late()).negated()]
                .into_iter()
                .chain(is_late(&atom))
                .collect()
        }
        Claim::Stays(predicate) => {
            let atom = general(predicate);
            vec![run.holds(&atom, &time).asked(0), run.holds(&atom, &late()).negated()]
        }
        Claim::Complete(predicate) => {
            let Role::Aggregate(_, members) = rules.predicates[predicate].role else {
                return axioms;
            };
            let (early, mut missing, key) = (
                general(members),
                rules.general(members, "Y_"),
                rules.predicates[predicate].sorts.len() - 1,
            );
            missing.arguments[..key].clone_from_slice(&early.arguments[..key]);
            vec![
                run.holds(&early, &time).asked(0),
                run.holds(&missing, &late()).asked(0),
                run.holds(&missing, &time).negated(),
            ]
        }
    };
    axioms
        .push(Axiom::fact("counterexample", Reading { formulas, triggers: Vec::new() }.matched()));
    axioms.into_iter().map(|axiom| axiom.because(Source::Goal, "")).collect()
}

/// Returns the formulas by which the snapshot at `now` contradicts a property, and adds the axioms
/// about this snapshot.
fn snapshot(run: &Run<'_>, kind: PropertyKind, atom: &Atom, axioms: &mut Vec<Axiom>) -> Vec<Term> {
    let node = Term::variable("N_", run.setting.rules.node_sort());
    let (is_node, cut) =
        (run.global("node", [node.clone()]), run.global("cut", [node.clone(), now()]));
    // A run that violates `finally` does so in infinitely many snapshots.
    let first = if kind == PropertyKind::Never { Term::integer(0) } else { late() };
    for (name, trigger, cost) in [
        ("snapshots-have-steps", &cut, 0),
        ("snapshots-have-all-nodes", &is_node, if kind.is_eventual() { 0 } else { 4 }),
    ] {
        let axiom = Axiom::new(
            name,
            vec![Trigger::Present(trigger.clone())],
            is_node.clone(),
            first.clone().at_most(cut.clone()),
        );
        axioms.push(Axiom { cost, ..axiom });
    }
    let mut reading = Reading::default();
    run.read(
        &[Literal::Positive(atom.clone())],
        (Time::Global, &now(), &now()),
        &|_| 0,
        &mut reading,
    );
    let exists = [run.global("moment", [now()]), is_node];
    if kind == PropertyKind::Finally {
        axioms.extend(reading.implying("snapshot-has-no-fact".to_string(), Term::truth(false)));
        return exists.to_vec();
    }
    reading.formulas.into_iter().chain(exists.into_iter().take(1)).collect()
}
