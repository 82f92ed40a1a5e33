//! Searches all message orders together with faults. Is there a run of semantics §2 with few faults that violates the
//! specification?
//!
//! **Method.** Plans of faults ([`super::plan`]) are tried one after another, fewest faults first. [`super::lossy`]
//! adds the faults of a plan to the program. Then the runs of this program are explored, as `check` does. Each of their
//! ultimate models gives an outcome ([`semantics::outcome`]), which is compared with the specification.
//!
//! **Large plans.** If a plan has many states, only some single runs of it are sampled at first. It is explored
//! completely after all plans with fewer states.
//!
//! **Symmetry.** Two plans may differ only in values that no rule or fact distinguishes ([`engine::reduce::symmetry`]).
//! Then one of them is enough. Exchanging the values turns a run with the faults of one plan into a run with those of
//! the other. It exchanges the same values in the outcome, and observers treat both outcomes alike.
//!
//! **Correctness.** The answer `certified` requires that all plans were explored completely. A counterexample does not
//! depend on the search, because its run is replayed with the reference evaluator. It is minimal if all plans with a
//! part of its faults were explored completely before. The answer says whether this is so.

use crate::faults::judge::{Tuple, VerdictRule};
use crate::faults::lossy::Lossy;
use crate::faults::plan::{Fault, Plan, Planned, Tolerance, Turn};
use crate::faults::search::Verdict;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, Value, resolve};
use dedalus::schedule::Schedule;
use dedalus::source::SourceMap;
use dedalus::syntax::load::Input;
use engine::eval::ground::Ground;
use engine::reduce::symmetry::classes;
use engine::sample::Sampler;
use search::explore::Progress;
use search::system::Stop;
use semantics::LassoRun;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::outcome::{OutcomeClaim, check_outcome, outcome};
use std::collections::BTreeSet;
use std::time::Instant;
use verify::instance;
use verify::instance::figures::Figures;
use verify::instance::{explore_instance, run_with_model};
use verify::knowledge::Cut;
use verify::methods::sampling;
use verify::read::read;
use verify::{Knowledge, RuntimeFailure};
use witness::shrink::{Claim, shrink_loop};

/// The name of the program text with faults in messages.
pub const NAME: &str = "<with faults>";

/// A question about the faults that a program tolerates.
#[derive(Debug, Clone, Copy)]
pub struct Question {
    /// The maximum number of faults.
    pub tolerance: Tolerance,
    /// The rule that decides which runs violate the specification. The baseline has the `post` tuples of all runs
    /// without faults.
    pub rule: VerdictRule,
    /// The maximum number of counterexamples to find. The search skips plans that contain the plan of an earlier
    /// counterexample.
    pub most: usize,
    /// The options for exploring each plan.
    pub instance: instance::Options,
}

/// A run that violates the specification.
#[derive(Debug, Clone)]
pub struct Counterexample {
    /// The plan of faults.
    pub plan: Plan,
    /// The faults, each with the local step of its node in which it happens.
    pub faults: Vec<(Fault, u64)>,
    /// The text of the program with the faults.
    pub text: String,
    /// The resolved program with the faults. It has the same nodes as the original program.
    pub program: Box<Program>,
    /// The schedule of the run.
    pub schedule: Schedule,
    /// The run, replayed with the reference evaluator.
    pub run: LassoRun,
    /// Whether fewer of these faults are not enough: all plans with a part of the faults were explored completely
    /// before.
    pub minimal: bool,
    /// The `pre` tuples without their `post` tuples, with the symbols of [`Counterexample::program`].
    pub lost: BTreeSet<Tuple>,
}

impl Counterexample {
    /// Returns the claim that the run proves: its outcome has `pre` tuples without their `post` tuples.
    pub fn claim(&self) -> OutcomeClaim {
        claim(&self.program, &self.lost)
    }
}

fn claim(program: &Program, lost: &BTreeSet<Tuple>) -> OutcomeClaim {
    let facts = |name| -> BTreeSet<Fact> {
        let relation = program.relation_named(name);
        let relation = relation.expect("internal error: a tuple is lost of a relation that is not there");
        lost.iter().map(|values| Fact { relation, values: values.clone() }).collect()
    };
    OutcomeClaim { holds: facts("pre"), lacks: facts("post") }
}

/// The answer to a question about faults.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The verdict.
    pub verdict: Verdict,
    /// The `pre` facts of at least one run without faults, as the program writes them.
    pub promised: BTreeSet<String>,
    /// The `post` facts of every run without faults.
    pub fulfilled: BTreeSet<String>,
    /// The counterexamples, in the order in which they were found. Plans with fewer faults come first, unless they have
    /// many states.
    pub counterexamples: Vec<Counterexample>,
    /// Whether every plan with a counterexample contains the plan of a listed one.
    pub complete: bool,
    /// The number of plans that were explored.
    pub plans: u64,
    /// The statistics of all searches.
    pub figures: Figures,
}

/// A rule fails with a runtime error in some run.
#[derive(Debug)]
pub struct Failure {
    /// The text of the program with its faults.
    pub sources: SourceMap,
    /// The program with its faults.
    pub program: Program,
    /// The rule that fails, and a schedule that leads to the error. `None` if an observer rule fails for an outcome.
    pub report: Option<RuntimeFailure>,
    /// The error of an observer rule.
    pub error: Option<EvalError>,
}

/// Answers a question about faults of a program.
///
/// # Errors
/// If a rule fails with a runtime error in some run.
///
/// # Panics
/// If the program with its faults cannot be read, or if a counterexample does not replay. An internal error is better
/// than a wrong verdict.
pub fn investigate(
    program: &Program,
    lossy: &Lossy<'_>,
    question: &Question,
    budget: &Budget,
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<Failure>> {
    let mut search = Search {
        program,
        lossy,
        question,
        budget,
        some_post: false,
        open: None,
        unsettled: BTreeSet::new(),
        alike: Vec::new(),
        answer: Answer {
            verdict: Verdict::Certified,
            promised: BTreeSet::new(),
            fulfilled: BTreeSet::new(),
            counterexamples: Vec::new(),
            complete: true,
            plans: 0,
            figures: Figures::default(),
        },
    };
    search.all_plans(watch)?;
    Ok(search.conclude())
}

/// The maximum number of states of each search in the first round, and its growth factor from round to round. The
/// factor is large, so that repeated work is a small part of the total.
const FIRST_STATES: usize = 1 << 14;
const GROWTH: usize = 16;

/// Returns the pairs of different nodes such that the first node may send to the second. Without grounding, these are
/// all pairs. Faults do not add pairs, because grounding ignores negated atoms.
fn channels(program: &Program, ground: Option<&Ground>) -> BTreeSet<(NodeId, NodeId)> {
    let to = |from: NodeId| -> Vec<NodeId> {
        match ground {
            Some(ground) => ground.messages(from).iter().map(|&(to, _)| to).collect(),
            None => program.node_ids().collect(),
        }
    };
    program.node_ids().flat_map(|from| to(from).into_iter().map(move |to| (from, to))).filter(|(a, b)| a != b).collect()
}

/// Returns the pairs of nodes that can be exchanged without changing the program.
fn alike(program: &Program, ground: &Ground) -> Vec<(NodeId, NodeId)> {
    let classes = classes(program, ground, None).into_iter();
    let nodes = classes.map(|class| class.values.into_iter().filter_map(|value| program.node_of(value)).collect());
    nodes
        .flat_map(|nodes: Vec<NodeId>| {
            let pairs = (0..nodes.len()).flat_map(|a| (a + 1..nodes.len()).map(move |b| (a, b)));
            pairs.map(|(a, b)| (nodes[a], nodes[b])).collect::<Vec<_>>()
        })
        .collect()
}

fn swapped((one, other): (NodeId, NodeId), node: NodeId) -> NodeId {
    if node == one {
        other
    } else if node == other {
        one
    } else {
        node
    }
}

struct Search<'a> {
    program: &'a Program,
    lossy: &'a Lossy<'a>,
    question: &'a Question,
    budget: &'a Budget,
    /// Whether some run without faults has a `post` tuple.
    some_post: bool,
    /// The first limit because of which a plan was not decided.
    open: Option<Bound>,
    /// The plans that were not explored completely.
    unsettled: BTreeSet<Plan>,
    /// Nodes that can be exchanged. Of the plans that differ only in such nodes, one stands for all.
    alike: Vec<(NodeId, NodeId)>,
    answer: Answer,
}

/// The result of searching one plan.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Explored {
    /// The plan is decided.
    Settled,
    /// The plan has more states than this round allows.
    PutOff,
    /// The whole search ends: there are enough counterexamples, or the budget is used up.
    Ended,
}

impl Search<'_> {
    /// Explores all plans, in rounds with increasing limits.
    fn all_plans(&mut self, watch: &mut dyn FnMut(Progress)) -> Result<(), Box<Failure>> {
        let ground = Ground::new(self.program, self.budget);
        let channels = channels(self.program, ground.as_ref());
        // If the user requests several counterexamples, symmetric plans are not left out.
        let renames = self.question.instance.reductions.symmetry && self.question.most == 1;
        let mut alike = ground.filter(|_| renames).map_or_else(Vec::new, |ground| alike(self.program, &ground));
        let can_fail = |node| self.program.faults.allow(node);
        alike.retain(|&(one, other)| can_fail(one) == can_fail(other));
        self.alike.clone_from(&alike);
        let program = self.program;
        let mut states = FIRST_STATES;
        let mut put_off = Vec::new();
        let mut ended = Ok(false);
        self.question.tolerance.plans(self.program.nodes.len(), &channels, &mut |plan| {
            if !plan.planned.iter().all(|planned| program.faults.allow(planned.fault.node())) {
                return true;
            }
            if alike.iter().any(|&swap| plan.exchanged(|node| swapped(swap, node)) < plan) {
                return true;
            }
            let explored = self.meet(&plan, states, watch);
            if explored.as_ref().is_ok_and(|&explored| explored == Explored::PutOff) {
                put_off.push(plan);
            }
            ended = explored.map(|explored| explored == Explored::Ended);
            matches!(ended, Ok(false))
        });
        let mut ended = ended?;
        while !ended && !put_off.is_empty() {
            states = states.saturating_mul(GROWTH);
            let mut again = Vec::new();
            for plan in std::mem::take(&mut put_off) {
                match self.meet(&plan, states, watch)? {
                    Explored::Settled => {}
                    Explored::PutOff => again.push(plan),
                    Explored::Ended => {
                        ended = true;
                        break;
                    }
                }
            }
            put_off = again;
        }
        Ok(())
    }

    /// Explores a plan, with at most `states` states.
    fn meet(&mut self, plan: &Plan, states: usize, watch: &mut dyn FnMut(Progress)) -> Result<Explored, Box<Failure>> {
        if let Err(bound) = self.budget.check() {
            self.open.get_or_insert(bound);
            return Ok(Explored::Ended);
        }
        if self.answer.counterexamples.iter().any(|found| plan.covers(&found.plan)) {
            self.unsettled.remove(plan);
            return Ok(Explored::Settled);
        }
        let text = self.lossy.text(plan);
        let (sources, program) = self.resolved(&text);
        let so_far = self.answer.figures;
        let mut watch = |now: Progress| watch(now.after(so_far.states, so_far.transitions));
        let options = instance::Options { every_model: true, ..self.question.instance };
        let left = self.left();
        let share = Budget {
            max_states: left.max_states.min(states),
            max_transitions: left.max_transitions.min(states.saturating_mul(GROWTH)),
            ..left.clone()
        };
        // A search ends at this time, and what it found is judged with the rest.
        let end = left.search_share().deadline;
        let findings = explore_instance(&program, &share, options, &mut watch);
        self.answer.plans += u64::from(self.unsettled.insert(plan.clone()));
        self.count(&findings.figures);
        let failure = |report, error, sources, program| Box::new(Failure { sources, program, report, error });
        if let Some(Cut::RuntimeError { error, schedule }) = &findings.cut {
            let report = RuntimeFailure { error: *error, schedule: schedule.clone() };
            return Err(failure(Some(report), None, sources, program));
        }
        let is_late = end.is_some_and(|end| Instant::now() >= end);
        let bound = unfinished(&findings, &left, is_late);
        let more = matches!(bound, Some(Bound::States)) && share.max_states < left.max_states
            || matches!(bound, Some(Bound::Transitions)) && share.max_transitions < left.max_transitions;
        let mut found: Vec<(BTreeSet<LocatedFact>, Option<Schedule>)> =
            findings.models.iter().map(|model| (model.clone(), None)).collect();
        if more && states == FIRST_STATES {
            let mut sampler = Sampler::new(&program, &left);
            sampler.compares = true;
            sampler.sample(sampling::LAST_WORK);
            found.extend(sampler.outcomes().iter().map(|one| (one.model.clone(), Some(sampler.schedule(one)))));
        }
        let mut outcomes = Vec::new();
        for (model, schedule) in found {
            match outcome(&program, &model, self.budget) {
                Ok(outcome) => outcomes.push((model, schedule, outcome)),
                Err(error) => match Stop::from(error) {
                    Stop::Bound(bound) => {
                        self.open.get_or_insert(bound);
                    }
                    Stop::RuntimeError { .. } => return Err(failure(None, Some(error), sources, program)),
                },
            }
        }
        let [pre, post] = ["pre", "post"].map(|name| program.relation_named(name));
        if plan.planned.is_empty() {
            self.learn(&program, [pre, post], outcomes.iter().map(|(_, _, outcome)| outcome));
            if bound.is_none() && self.is_vacuous() {
                self.unsettled.remove(plan);
                return Ok(Explored::Ended);
            }
        }
        if bound.is_none() {
            self.unsettled.remove(plan);
        }
        // The `post` facts of every run without faults are known only when all these runs were explored.
        // And if they have none, no run is judged.
        let judged = (self.question.rule == VerdictRule::Invariant || !self.unsettled.contains(&Plan::default()))
            && !self.is_vacuous();
        let bad = outcomes.iter().filter(|_| judged).filter_map(|(model, schedule, outcome)| {
            let lost = self.lost(&program, [pre, post], outcome);
            (!lost.is_empty()).then_some((model, schedule, lost))
        });
        // Another model may have a shorter loop. But each attempt is a search, so there are few.
        const MOST: usize = 4;
        let bad: Vec<_> = bad.take(MOST).collect();
        let mut stopped = None;
        let shown = bad.iter().find_map(|(model, schedule, lost)| {
            let mut run = || {
                let run = run_with_model(&program, model, &self.left(), self.question.instance, &mut watch);
                run.map_err(|limit| stopped = stopped.or(limit)).ok()
            };
            let schedule = (*schedule).clone().or_else(&mut run)?;
            Some(self.shown(plan, &text, &program, &schedule, lost))
        });
        if let Some(shown) = shown {
            self.unsettled.remove(plan);
            // An earlier counterexample may have been found by sampling, before plans with fewer faults were explored.
            self.answer.counterexamples.retain(|known| !known.plan.covers(plan));
            self.answer.counterexamples.push(shown);
            let enough = self.answer.counterexamples.len() >= self.question.most;
            return Ok(if enough { Explored::Ended } else { Explored::Settled });
        }
        let bound = if bad.is_empty() { bound } else { stopped.or(bound).or(Some(Bound::Copies)) };
        Ok(match bound {
            None if judged => Explored::Settled,
            None => {
                self.unsettled.insert(plan.clone());
                Explored::PutOff
            }
            Some(_) if more => Explored::PutOff,
            Some(bound) => {
                self.unsettled.insert(plan.clone());
                self.open.get_or_insert(self.budget.check().err().unwrap_or(bound));
                let used_up = matches!(
                    bound,
                    Bound::States | Bound::Transitions | Bound::Time | Bound::Memory | Bound::Interrupt
                );
                // Without all runs without faults, there is no baseline for other runs.
                if used_up || (plan.planned.is_empty() && self.question.rule == VerdictRule::Baseline) {
                    Explored::Ended
                } else {
                    Explored::Settled
                }
            }
        })
    }

    /// Returns whether a plan contains more than the faults of `other`, or of a plan for which `other` stands.
    fn covers_some(&self, plan: &Plan, other: &Plan) -> bool {
        let mut images = BTreeSet::from([other.clone()]);
        let mut open = vec![other.clone()];
        while let Some(image) = open.pop() {
            if image != *plan && plan.covers(&image) {
                return true;
            }
            let more = self.alike.iter().map(|&swap| image.exchanged(|node| swapped(swap, node)));
            open.extend(more.filter(|image| images.insert(image.clone())));
        }
        false
    }

    /// Returns the remaining budget.
    fn left(&self) -> Budget {
        self.budget.after(self.answer.figures.states, self.answer.figures.transitions)
    }

    fn count(&mut self, more: &Figures) {
        let sum = &mut self.answer.figures;
        sum.states += more.states + more.joint_states;
        sum.transitions += more.transitions + more.joint_transitions;
        sum.local_steps += more.local_steps;
        sum.duplicates += more.duplicates;
        sum.components += more.components;
        sum.searches += more.searches;
    }

    /// Reads the program with the faults of a plan. Its outputs are the relations that outcomes depend on, and its
    /// properties are dropped.
    fn resolved(&self, text: &str) -> (SourceMap, Program) {
        let input = Input::Text { name: NAME.to_string(), text: text.to_string() };
        let options = resolve::Options { order: Some(self.program.order), ..resolve::Options::default() };
        let read = read(&[input], &options);
        let Some((mut program, _)) = read.program else {
            let why: Vec<String> = read.diagnostics.iter().map(|finding| finding.message.clone()).collect();
            panic!("internal error: a program with faults is no program: {}\n{text}", why.join("; "))
        };
        let names = |program: &Program| program.node_ids().map(|node| program.show_node(node)).collect::<Vec<_>>();
        assert_eq!(names(&program), names(self.program), "internal error: a program with faults has another network");
        program.outputs = seen_in_outcomes(&program);
        program.properties.clear();
        program.choices.clear();
        (read.sources, program)
    }

    /// Collects the `pre` and `post` facts of the runs without faults.
    fn learn<'o>(
        &mut self,
        program: &Program,
        [pre, post]: [Option<RelationId>; 2],
        outcomes: impl Iterator<Item = &'o BTreeSet<Fact>>,
    ) {
        let shown = |outcome: &BTreeSet<Fact>, relation: Option<RelationId>| -> BTreeSet<String> {
            let of = outcome.iter().filter(|fact| Some(fact.relation) == relation);
            of.map(|fact| program.show_global_fact(fact)).collect()
        };
        let mut always: Option<BTreeSet<String>> = None;
        for outcome in outcomes {
            self.answer.promised.extend(shown(outcome, pre));
            let fulfilled = shown(outcome, post);
            self.some_post |= !fulfilled.is_empty();
            always =
                Some(always.map_or(fulfilled.clone(), |always| always.intersection(&fulfilled).cloned().collect()));
        }
        self.answer.fulfilled = always.unwrap_or_default();
    }

    /// Returns whether the runs without faults have no facts to check.
    fn is_vacuous(&self) -> bool {
        let judged = match self.question.rule {
            VerdictRule::Invariant => self.some_post,
            VerdictRule::Baseline => !self.answer.fulfilled.is_empty(),
        };
        self.answer.promised.is_empty() || !judged
    }

    /// Returns the `pre` tuples without `post` tuples in an outcome.
    fn lost(
        &self,
        program: &Program,
        [pre, post]: [Option<RelationId>; 2],
        outcome: &BTreeSet<Fact>,
    ) -> BTreeSet<Tuple> {
        let Some(post) = post else { return BTreeSet::new() };
        let with = |fact: &Fact| Fact { relation: post, values: fact.values.clone() };
        let concerns = |fact: &Fact| match self.question.rule {
            VerdictRule::Invariant => true,
            VerdictRule::Baseline => self.answer.fulfilled.contains(&program.show_global_fact(fact)),
        };
        let promised = outcome.iter().filter(|fact| Some(fact.relation) == pre).map(with);
        promised.filter(|fact| concerns(fact) && !outcome.contains(fact)).map(|fact| fact.values).collect()
    }

    /// Returns a counterexample, after replaying its run with the reference evaluator.
    fn shown(
        &self,
        plan: &Plan,
        text: &str,
        program: &Program,
        schedule: &Schedule,
        lost: &BTreeSet<Tuple>,
    ) -> Counterexample {
        let claim = claim(program, lost);
        let schedule = shrink_loop(program, schedule, &Claim::Outcome(claim.clone()), self.budget);
        let patient = Budget { max_facts: self.budget.max_facts, ..Budget::default() };
        match check_outcome(program, &schedule, &claim, &patient) {
            Ok(run) => Counterexample {
                plan: plan.clone(),
                faults: dated(self.lossy, program, plan, &run),
                text: text.to_string(),
                program: Box::new(program.clone()),
                schedule,
                run,
                minimal: !self.unsettled.iter().any(|other| self.covers_some(plan, other)),
                lost: lost.clone(),
            },
            Err(error) => panic!("internal error: a counterexample does not replay: {}", error.describe(program)),
        }
    }

    fn conclude(mut self) -> Answer {
        self.answer.verdict = match self.open {
            _ if !self.answer.counterexamples.is_empty() => Verdict::Counterexample,
            Some(bound) => Verdict::Inconclusive(bound),
            None if self.is_vacuous() => Verdict::Vacuous,
            None => Verdict::Certified,
        };
        let enough = self.answer.counterexamples.len() >= self.question.most;
        self.answer.complete = self.open.is_none() && !enough;
        self.answer
    }
}

/// Returns the reason why a search did not find all ultimate models, if it did not. `is_late` says that its time is over.
fn unfinished(findings: &Knowledge, budget: &Budget, is_late: bool) -> Option<Bound> {
    match findings.cut {
        Some(Cut::Bound(bound)) => return Some(bound),
        Some(Cut::RuntimeError { .. } | Cut::Dismissed) | None => {}
    }
    if findings.models_complete {
        None
    } else if let Err(bound) = budget.check() {
        Some(bound)
    } else if findings.models.len() < findings.models_found {
        Some(Bound::Models)
    } else {
        Some(if is_late { Bound::Time } else { Bound::Copies })
    }
}

/// Returns the relations at nodes on which outcomes depend: `pre`, `post`, and the relations that observers read.
fn seen_in_outcomes(program: &Program) -> Vec<RelationId> {
    let rules = program.observers.iter();
    let read = rules.flat_map(|rule| {
        let positive = rule.positive.iter().map(|atom| atom.relation);
        positive.chain(rule.negative.iter().map(|atom| atom.relation)).collect::<Vec<_>>()
    });
    let judged = ["pre", "post"].into_iter().filter_map(|name| program.relation_named(name));
    let all: BTreeSet<RelationId> = read.chain(judged).filter(|&id| !program.relation(id).observer).collect();
    all.into_iter().collect()
}

/// Returns the faults of a plan, each with the local step in which it happens in a run. The order is that of the plan.
fn dated(lossy: &Lossy<'_>, program: &Program, plan: &Plan, run: &LassoRun) -> Vec<(Fault, u64)> {
    let step = |number: i64, fault: Fault| {
        // The last column of the message that triggers a fault is the number of the fault.
        let relation = program.relation_named(&lossy.brings(fault));
        let brings = |fact: &Fact| Some(fact.relation) == relation && fact.values.last() == Some(&Value::Int(number));
        let mut records = run.records.iter().filter(|record| record.node == fault.node());
        let at = records.find(|record| record.delivered.iter().any(|delivered| brings(&delivered.fact)));
        at.expect("internal error: a fair run that delivers not all").step
    };
    let date = |(number, planned): (i64, &Planned)| match planned.turn {
        Turn::First => (planned.fault, 1),
        Turn::Later => (planned.fault, step(number, planned.fault)),
    };
    (1..).zip(&plan.planned).map(date).collect()
}
