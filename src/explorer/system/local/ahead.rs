//! Evaluates local steps on all threads, just before a search asks for them one by one.
//!
//! **Why the answer does not depend on the threads.** Each thread has a copy of the evaluator, and
//! its result counts only if the step has met no new fact. The search's own evaluator would then
//! have returned the same identifiers, and changed no table. All other steps, and those that fail,
//! are left to it. New facts soon become rare in a search.

use super::{LocalId, LocalSteps};
use crate::eval::seminaive::{InternedStepResult, SemiNaive};
use crate::eval::store::FactId;
use crate::system::cache::DirectMappedCache;
use dedalus::program::{NodeId, Program, RelationId};
use rustc_hash::FxHashMap;
use semantics::threads::{Threads, queue};

/// Fewer local states are not worth waking a thread.
const MIN_PROSPECTS: usize = 4;

/// The results that wait to be used have at most about twice this many facts.
const MAX_FACTS: usize = 1 << 20;

/// The evaluator is not copied if all copies together would have more facts.
const MAX_COPIED_FACTS: usize = 1 << 18;

/// The approximate [work](LocalSteps::work) of a transition, and of copying parts of the evaluator.
const WORK_PER_TRANSITION: usize = 128;
const COPY_WORK_PER_RULE: usize = 512;
const COPY_WORK_PER_FACT: usize = 32;

/// A local state whose steps a search is about to take.
#[derive(Debug)]
pub(crate) struct Prospect {
    pub node: NodeId,
    pub local: LocalId,
    /// Some of what the node can receive now. A step that no run takes might never end.
    pub messages: Vec<FactId>,
    /// The relations of the offers that it may take.
    pub offers: Vec<RelationId>,
}

/// Returns the relations of the offers of some `may` and `must` rules, given by their indices.
pub(crate) fn offer_relations(
    program: &Program,
    is_left: impl Fn(usize) -> bool,
) -> Vec<RelationId> {
    let rules = program.environment.inputs.iter().enumerate();
    rules.filter(|&(index, _)| is_left(index)).map(|(_, rule)| rule.offer).collect()
}

/// A step that receives at most one fact.
type SingleStep = (NodeId, LocalId, Option<FactId>);

#[derive(Debug, Default)]
pub(super) struct StepsAhead {
    workers: Vec<Worker>,
    results: FxHashMap<SingleStep, InternedStepResult>,
    /// The number of facts in `results`.
    facts: usize,
    /// Steps that were evaluated recently, which the search will not ask for again.
    evaluated: DirectMappedCache<SingleStep, ()>,
    /// The local states whose offers were.
    offered: DirectMappedCache<(NodeId, LocalId), ()>,
    /// The work from which the evaluator may be copied again.
    next_copy: usize,
}

impl StepsAhead {
    /// Removes and returns the result of a step, if it is ready.
    #[inline]
    pub(super) fn take(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Option<InternedStepResult> {
        if self.workers.is_empty() || delivered.len() > 1 {
            return None;
        }
        let step = (node, local, delivered.first().copied());
        self.evaluated.put(step, ());
        let result = self.results.remove(&step)?;
        self.facts -= fact_count(&result);
        Some(result)
    }

    /// Returns whether a step still has to be evaluated, and notes that it will be.
    fn claim(&mut self, step: SingleStep) -> bool {
        let is_new = self.evaluated.get(step).is_none();
        if is_new {
            self.evaluated.put(step, ());
        }
        is_new
    }
}

fn fact_count(result: &InternedStepResult) -> usize {
    /// The vectors and the key take as much memory as this many facts.
    const OVERHEAD: usize = 32;
    OVERHEAD + result.derived.len() + result.next.len() + result.sent.len()
}

/// The steps of a prospect that are new.
struct Assignment {
    prospect: Prospect,
    needs_idle_step: bool,
    /// The facts from which its idle step starts.
    input: Vec<FactId>,
}

#[derive(Debug, Default)]
struct Worker {
    /// `None` once it has met a new fact, whose identifier means nothing to the search.
    evaluator: Option<SemiNaive>,
    results: Vec<(SingleStep, InternedStepResult)>,
    facts_left: usize,
}

impl Worker {
    /// Returns `None` if the worker cannot go on.
    fn work_on(&mut self, assignment: &mut Assignment) -> Option<()> {
        let mut received = std::mem::take(&mut assignment.prospect.messages);
        let Prospect { node, local, .. } = assignment.prospect;
        if assignment.needs_idle_step || !assignment.prospect.offers.is_empty() {
            let idle = self.evaluate(node, &assignment.input)?;
            let facts = self.evaluator.as_ref()?.facts();
            let is_offer =
                |&fact: &FactId| assignment.prospect.offers.contains(&facts.get(fact).relation);
            received.extend(idle.sent.iter().map(|&(_, fact)| fact).filter(is_offer));
            self.results.push(((node, local, None), idle));
        }

        for fact in received {
            assignment.input.push(fact);
            let result = self.evaluate(node, &assignment.input)?;
            assignment.input.pop();
            self.results.push(((node, local, Some(fact)), result));
        }
        Some(())
    }

    fn evaluate(&mut self, node: NodeId, input: &[FactId]) -> Option<InternedStepResult> {
        let evaluator = self.evaluator.as_mut()?;
        let known_facts = evaluator.facts().len();
        let result = evaluator.step_interned(node, input);
        if evaluator.facts().len() > known_facts {
            self.evaluator = None;
            return None;
        }
        let result = result.ok()?;
        self.facts_left = self.facts_left.checked_sub(fact_count(&result))?;
        Some(result)
    }
}

impl LocalSteps {
    /// Returns whether [`Self::evaluate_ahead`] can help now.
    pub(crate) fn can_evaluate_ahead(&self, threads: &Threads) -> bool {
        self.may_work_ahead && threads.for_work(self.work / WORK_PER_TRANSITION).has_spare()
    }

    /// Evaluates the idle step of each prospect, and the steps with a single message or offer.
    pub(crate) fn evaluate_ahead(&mut self, prospects: Vec<Prospect>, threads: &Threads) {
        let mut assignments: Vec<Assignment> =
            prospects.into_iter().filter_map(|prospect| self.assign(prospect)).collect();
        self.update_workers(threads.count());
        if assignments.len() < MIN_PROSPECTS {
            return;
        }

        let next_assignment = queue(&mut assignments);
        let StepsAhead { workers, results, facts, .. } = &mut self.ahead;
        threads.share(workers, |_, worker| {
            while worker.evaluator.is_some()
                && let Some((_, assignment)) = next_assignment()
                && worker.work_on(assignment).is_some()
            {}
        });

        if *facts > MAX_FACTS {
            results.clear();
            *facts = 0;
        }
        for (step, result) in workers.iter_mut().flat_map(|worker| worker.results.drain(..)) {
            *facts += fact_count(&result);
            results.insert(step, result);
        }
    }

    fn assign(&mut self, mut prospect: Prospect) -> Option<Assignment> {
        let Prospect { node, local, .. } = prospect;
        if self.is_recovering(node, local) {
            return None;
        }

        let needs_idle_step = self.ahead.claim((node, local, None));
        prospect.messages.retain(|&fact| self.ahead.claim((node, local, Some(fact))));
        if self.ahead.offered.get((node, local)).is_some() {
            prospect.offers.clear();
        } else if !prospect.offers.is_empty() {
            self.ahead.offered.put((node, local), ());
        }
        if !needs_idle_step && prospect.messages.is_empty() && prospect.offers.is_empty() {
            return None;
        }

        let mut input = Vec::new();
        self.states[node].write_input(local, &mut input);
        Some(Assignment { prospect, needs_idle_step, input })
    }

    /// Gives the workers the facts of the search's evaluator.
    fn update_workers(&mut self, count: usize) {
        let facts = self.evaluator.facts();
        let may_copy = self.work >= self.ahead.next_copy && count * facts.len() <= MAX_COPIED_FACTS;
        self.ahead.workers.resize_with(count, Worker::default);
        for worker in &mut self.ahead.workers {
            worker.facts_left = MAX_FACTS / count;
            if let Some(copy) = &mut worker.evaluator {
                for fact in facts.iter().skip(copy.facts().len()) {
                    copy.facts_mut().intern(fact);
                }
            } else if may_copy {
                worker.evaluator = Some(self.evaluator.clone());
                let cost = COPY_WORK_PER_FACT * facts.len() + COPY_WORK_PER_RULE * self.rule_count;
                self.ahead.next_copy = self.work + count * cost;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use semantics::budget::Budget;
    use std::num::NonZeroUsize;

    const PROGRAM: &str = "nodes a, b, c, d; p(1)@1; q(#self, X + 1) :- p(X);";

    fn evaluate_first_steps_ahead(program: &Program, steps: &mut LocalSteps) {
        let prospects = Vec::from_iter(program.node_ids().map(|node| {
            let local = steps.initial(node);
            Prospect { node, local, messages: Vec::new(), offers: Vec::new() }
        }));
        steps.evaluate_ahead(prospects, &Threads::new(NonZeroUsize::new(2).expect("not 0")));
    }

    fn take_first_steps(program: &Program, steps: &mut LocalSteps) -> Vec<Vec<FactId>> {
        Vec::from_iter(program.node_ids().map(|node| {
            let local = steps.initial(node);
            steps.run_evaluator(node, local, &[]).expect("no rule fails");
            steps.result.derived.clone()
        }))
    }

    #[test]
    fn a_step_with_a_new_fact_is_left_to_the_search() {
        let program = support::load::program(PROGRAM);
        let mut steps = LocalSteps::new(&program, &Budget::default());
        evaluate_first_steps_ahead(&program, &mut steps);
        assert!(steps.ahead.results.is_empty());
    }

    #[test]
    fn the_search_uses_the_results_of_the_workers() {
        let program = support::load::program(PROGRAM);
        let mut steps = LocalSteps::new(&program, &Budget::default());
        let expected = take_first_steps(&program, &mut steps);

        evaluate_first_steps_ahead(&program, &mut steps);
        assert_eq!(steps.ahead.results.len(), 4);
        assert_eq!(take_first_steps(&program, &mut steps), expected);
        assert!(steps.ahead.results.is_empty());
    }
}
