//! Asks the solver whether the schemas of the theory contradict a real run. This is too slow for
//! each proof, so tests do it.

use super::MAX_RUN_WORK;
use crate::axioms::{Run, Setting, integer, late, now};
use crate::claims::{Prover, complete};
use crate::instances::trace::{RANDOM_STEPS, Trace};
use crate::smt::ground::afresh;
use crate::smt::instantiation::{Effort, Refuted};
use crate::smt::terms::{Axiom, Sort, Term, Theory, Trigger};
use crate::translate::rules::{Atom, Role, Time};
use crate::translate::sorts::overloaded;
use crate::{Limits, Task, covers_fair_runs};
use dedalus::program::{Fact, Feature, NodeId, Order, Program, Promise, RelationId, Value};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::StepRecord;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// A run with more facts is not checked.
const MAX_FACTS: usize = 600;

/// Returns a fair run that ends with an idle step of each node, or else the beginning of a run.
fn simulate(program: &Program, random: &mut ChaCha8Rng, budget: &Budget) -> Option<Trace> {
    let mut trace = Trace::simulate(program, 0.6, MAX_RUN_WORK, &|_| false, random, budget)?;
    let is_idle = |record: &StepRecord| record.delivered.is_empty() && record.sent.is_empty();
    let rests = trace
        .repeated()
        .is_some_and(|steps| steps.len() == program.nodes.len() && steps.iter().all(is_idle));
    if !(rests
        && covers_fair_runs(program)
        && program.environment.inputs.is_empty()
        && random.random_bool(0.5))
    {
        trace.cycle = None;
        let most = RANDOM_STEPS * program.nodes.len();
        // Only the last snapshot is checked, so some runs must end early.
        trace.steps.truncate(if random.random_bool(0.25) {
            random.random_range(..=most)
        } else {
            most
        });
    }
    Some(trace)
}

/// States a run as axioms.
struct Writer<'w> {
    prover: &'w Prover<'w>,
    run: &'w Run<'w>,
    /// The terms for the values of each sort.
    terms: BTreeMap<Sort, BTreeMap<Value, Term>>,
}

impl Writer<'_> {
    fn term(&mut self, value: Value, sort: &Sort) -> Term {
        let known = self.terms.entry(sort.clone()).or_default();
        let new = value.integer().filter(|_| *sort == Sort::Int).map_or_else(
            || overloaded(&format!("value{}", known.len()), Vec::new(), sort.clone()),
            Term::integer,
        );
        known.entry(value).or_insert(new).clone()
    }

    fn node(&mut self, node: NodeId) -> Term {
        self.term(self.prover.task.program.node_value(node), &self.prover.rules.node_sort())
    }

    fn atom(&mut self, node: Option<NodeId>, fact: &Fact) -> Atom {
        let (predicate, prover) = (fact.relation.0 as usize, self.prover);
        let values: Vec<Value> = node
            .map(|node| prover.task.program.node_value(node))
            .into_iter()
            .chain(fact.values.iter().copied())
            .collect();
        let mut arguments: Vec<Term> = values
            .iter()
            .rev()
            .zip(prover.rules.predicates[predicate].sorts.iter().rev())
            .map(|(&value, sort)| self.term(value, sort))
            .collect();
        arguments.reverse();
        Atom { predicate, arguments }
    }

    /// Returns the axioms that a relation has exactly the facts of the run, as far as it goes. Adds
    /// these facts to `roots`.
    fn relation(&mut self, id: RelationId, trace: &Trace, roots: &mut Vec<Term>) -> Axiom {
        let (own, time) = (&self.prover.rules.predicates[id.0 as usize], integer("Time_"));
        let (general, number) =
            (self.prover.rules.general(id.0 as usize, "X_"), |at: usize| Term::integer(at as i64));
        let (mut covered, mut cases) = (Vec::new(), Vec::new());
        for (at, (record, snapshot)) in trace.steps.iter().zip(&trace.snapshots[1..]).enumerate() {
            let (node, step) = (self.node(record.node), number(record.step as usize));
            let is_last = trace.cycle.is_some()
                && trace.steps[at + 1..].iter().all(|later| later.node != record.node);
            let (facts, when, now) = match (own.time, snapshot) {
                (Time::Global, None) => continue,
                (Time::Global, _) if !self.prover.task.program.is_history(id) => continue,
                (Time::Global, Some(facts)) => {
                    (facts, time.clone().equals(number(at + 1)), number(at + 1))
                }
                (Time::Local, _) if is_last => {
                    (&record.derived, step.clone().at_most(time.clone()), step)
                }
                (Time::Local, _) => (&record.derived, step.clone().equals(time.clone()), step),
                (Time::Static, _) => (&record.derived, Term::truth(true), step),
            };
            let here = (own.time != Time::Global && own.is_located)
                .then(|| general.arguments[0].clone().equals(node));
            covered.push(Term::all(here.into_iter().chain([when.clone()])));
            for fact in facts.iter().filter(|fact| fact.relation == id) {
                let atom = self.atom((own.time != Time::Global).then_some(record.node), fact);
                cases.push(Term::all([
                    Term::equal_rows(&general.arguments, &atom.arguments),
                    when.clone(),
                ]));
                roots.push(self.run.holds(&atom, &now).asked(0));
            }
        }
        let [covered, listed] =
            [covered, cases].map(|all| Term::any(all.into_iter().collect::<BTreeSet<_>>()));
        let holds = self.run.holds(&general, &time);
        let exactly =
            Term::all([holds.clone().implies(listed.clone()), listed.implies(holds.clone())]);
        Axiom::new(format!("run.{}", own.name), vec![Trigger::Mentioned(holds)], covered, exactly)
    }

    /// Returns the axiom that the snapshot at `now` has exactly these facts of a relation, and adds
    /// them to `roots`.
    fn shown(&mut self, id: RelationId, facts: &BTreeSet<Fact>, roots: &mut Vec<Term>) -> Axiom {
        let run = self.run;
        let own = &self.prover.rules.predicates[id.0 as usize];
        let shows = |atom: &Atom| {
            if own.time == Time::Local { run.shows(atom, &now()) } else { run.holds(atom, &now()) }
        };
        let atoms: Vec<Atom> = facts
            .iter()
            .filter(|fact| fact.relation == id)
            .map(|fact| self.atom(None, fact))
            .collect();
        roots.extend(atoms.iter().map(|atom| shows(atom).asked(0)));
        let general = self.prover.rules.general(id.0 as usize, "X_");
        let listed = Term::any(
            atoms.iter().map(|atom| Term::equal_rows(&general.arguments, &atom.arguments)),
        );
        Axiom::new(
            format!("snapshot.{}", own.name),
            vec![Trigger::Present(shows(&general))],
            shows(&general),
            listed,
        )
    }

    fn axioms(mut self, trace: &Trace) -> Vec<Axiom> {
        let (program, rules, run, mut roots) =
            (self.prover.task.program, &self.prover.rules, self.run, Vec::new());
        rules.constants.iter().for_each(|one| {
            _ = self.terms.entry(one.term.sort()).or_default().insert(one.value, one.term.clone())
        });
        let is_stated = |&id: &RelationId| {
            let own = &rules.predicates[id.0 as usize];
            let is_lemma = program
                .properties
                .iter()
                .any(|one| one.relation == id && one.promise == Some(Promise::Lemma));
            // A step does not list the facts of the helper of a `delete` rule.
            let is_special = is_lemma
                || program.cancellation(id).is_some()
                || program.relation(id).builtin
                || matches!(own.role, Role::BuiltIn(_));
            !is_special && own.classes.iter().all(|class| !rules.compounds.contains_key(class))
        };
        let relations = (0..program.relations.len() as u32).map(RelationId).filter(is_stated);
        let mut axioms: Vec<Axiom> =
            relations.clone().map(|id| self.relation(id, trace, &mut roots)).collect();
        if let Some(facts) = &trace.snapshots[trace.steps.len()] {
            axioms.extend(relations.map(|id| self.shown(id, facts, &mut roots)));
        }
        roots.extend([
            now().equals(Term::integer(trace.steps.len() as i64)),
            run.global("moment", [now()]),
        ]);
        for id in program.node_ids() {
            let node = self.node(id);
            let steps = Term::integer(trace.steps_of(id).count() as i64);
            roots.extend([
                run.global("node", [node.clone()]),
                run.global("cut", [node, now()]).equals(steps),
            ]);
        }
        for (at, record) in (1..).zip(&trace.steps) {
            let (node, step) = (self.node(record.node), Term::integer(record.step as i64));
            roots.extend([
                run.is_step(&node, &step),
                run.global("clock", [node, step]).equals(Term::integer(at)),
                run.global("moment", [Term::integer(at)]),
            ]);
        }
        roots.extend(
            trace
                .cycle
                .is_some()
                .then(|| late().equals(Term::integer(trace.steps.len() as i64 + 3))),
        );
        let any = Term::variable("N_", rules.node_sort());
        let (is_node, nodes) = (
            run.global("node", [any.clone()]),
            program.node_ids().map(|node| self.node(node).equals(any.clone())),
        );
        axioms.push(Axiom::new(
            "run.nodes",
            vec![Trigger::Mentioned(is_node.clone())],
            is_node,
            Term::any(nodes),
        ));
        for (sort, terms) in &self.terms {
            let pairs = terms.values().enumerate().flat_map(|(at, one)| {
                terms.values().take(at).map(move |less| (less.clone(), one.clone()))
            });
            roots.extend(pairs.map(|(less, one)| {
                if *sort == Sort::Int { less.less(one) } else { less.equals(one).negated() }
            }));
        }
        axioms.push(Axiom::fact("run", Term::all(roots)));
        axioms
    }
}

/// Checks the axioms against a random run of the program's instance. The functions that only axioms
/// have, such as the first step of a fact, may have any values. Returns the certificate of a
/// contradiction as an error, and `None` if there is no such run.
pub fn check_run(task: Task<'_>, seed: u64, work: u64) -> Option<Result<(), String>> {
    let budget = Budget { max_facts: MAX_FACTS, ..Budget::default() };
    let program = Program { order: Order::Any, ..task.program.clone() };
    let trace = simulate(&program, &mut ChaCha8Rng::seed_from_u64(seed), &budget)?;
    let size: usize = trace.steps.iter().map(|record| record.derived.len()).sum();
    (size <= MAX_FACTS && !program.has(Feature::Crashes)).then_some(())?;
    afresh(|| {
        let theory = Theory::read(task.theory);
        let mut prover = Prover::new(task, &theory, Limits { work, ..Limits::FIRST }, &budget);
        let setting = prover.setting((&prover.rules, &prover.structure), trace.cycle.is_some());
        let runs = [Run::new(Setting { is_cut_off: !setting.is_fair, ..setting }, "")];
        let all: BTreeSet<usize> = (0..prover.rules.predicates.len()).collect();
        all.iter()
            .filter(|&&at| prover.rules.predicates[at].relation.is_some())
            .for_each(|&at| _ = runs[0].ever(&prover.rules.general(at, "X_")));
        let stated =
            Writer { prover: &prover, run: &runs[0], terms: BTreeMap::new() }.axioms(&trace);
        let axioms = complete(stated, &runs, &all)
            .into_iter()
            .map(|axiom| Axiom { is_lazy: false, cost: axiom.cost / 4, ..axiom })
            .collect();
        Some(match prover.refute(vec![(axioms, 1)], Effort { work, depth: 16 }) {
            Refuted::Unsatisfiable(mut refutation) => {
                refutation.trim(work, &budget);
                Err(refutation.script())
            }
            Refuted::Saturated(_) | Refuted::Exhausted(_) => Ok(()),
        })
    })
}
