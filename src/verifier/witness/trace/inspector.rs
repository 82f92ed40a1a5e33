//! Describes the end of a run for someone who steps through it, in the words of its trace.

use super::claim::Claim;
use super::clauses::Clauses;
use super::facts::Facts;
use super::rows::effects::EffectWriter;
use super::selection::blamed_guard;
use super::steps::Run;
use super::support::Scope;
use super::{RecordedRun, RuleQuote, StepEffectKind, reasons};
use dedalus::program::{Fact, NodeId, Program};
use dedalus::schedule::ScheduledStep;
use dedalus::source::SourceMap;
use semantics::snapshot::located;
use semantics::{Simulation, StepError};

/// A fact of a node, with its most direct reason.
#[derive(Debug, Clone)]
pub struct ExplainedFact {
    /// The fact, as a trace spells it.
    pub text: String,
    /// Where it comes from, such as `step 3: a sets leader on vote(b)`.
    pub reason: String,
    /// The rules that take part in this.
    pub rules: Vec<RuleQuote>,
}

/// The state after the last step of a run. Its methods need a simulation that has taken exactly the
/// steps of this run, and leave it as it was.
pub struct Inspector<'a> {
    clauses: Clauses<'a>,
    run: Run<'a>,
}

impl<'a> Inspector<'a> {
    /// Replays a run of a program.
    pub fn new(program: &'a Program, sources: &'a SourceMap, run: &'a RecordedRun<'a>) -> Self {
        let clauses = Clauses::new(program, sources);
        Inspector { run: Run::new(&clauses, run), clauses }
    }

    /// Iterates over the facts that a node has stored, and then over the views of them.
    pub fn facts(
        &self,
        simulation: &mut Simulation<'_>,
        node: NodeId,
    ) -> impl ExactSizeIterator<Item = ExplainedFact> {
        let Inspector { clauses, run } = self;
        let idle = simulation.idle_facts(node).unwrap_or_default();
        let idle: Facts = idle.iter().map(|fact| located(clauses.program, node, fact)).collect();
        let views = idle
            .iter()
            .filter(|fact| clauses.is_view(fact.relation) && !clauses.is_constant(fact.relation));

        let mut facts = Vec::from_iter(run.last_state(node).iter().chain(views).cloned());
        facts.retain(|fact| !clauses.program.is_helper(fact.relation));
        facts.into_iter().map(move |fact| self.explain(&fact, &idle))
    }

    /// `idle` has the facts of the node's next step, if that receives nothing.
    fn explain(&self, fact: &Fact, idle: &Facts) -> ExplainedFact {
        let Inspector { clauses, run } = self;
        let (reason, rules) = if !clauses.is_stored(fact.relation) {
            let scope = Scope { facts: idle, triggers: &[], node: None, stored_before: idle };
            let rule = clauses.deduction(scope, fact).map(|derivation| derivation.clause);
            ("follows from the state".to_string(), Vec::from_iter(rule))
        } else if let Some(origin) = reasons::origin(clauses, run, fact)
            && let Some(step) = origin.step
        {
            let node = clauses.program.show_value(run.steps[step].node);
            (format!("step {}: {node} {}", step + 1, origin.text), origin.clauses)
        } else if let Some(writer) = run.writer(fact, run.steps.len()) {
            (format!("stored in step {}", writer.index + 1), Vec::new())
        } else {
            ("part of the initial state".to_string(), Vec::new())
        };

        let written = rules.iter().filter(|rule| !clauses.is_generated(rule.target));
        let rules = written.map(|rule| clauses.quote(rule.span)).collect();
        ExplainedFact { text: clauses.show_fact(fact), reason, rules }
    }

    /// Returns the effects that the row of a further step would show.
    ///
    /// # Errors
    /// Fails if the step cannot be taken.
    pub fn preview(
        &self,
        simulation: &mut Simulation<'_>,
        step: &ScheduledStep,
    ) -> Result<Vec<(StepEffectKind, String)>, StepError> {
        let Inspector { clauses, run } = self;
        let saved = simulation.save();
        let record = simulation.deliver(step)?;
        let step = run.further_step(clauses, simulation, &record);
        simulation.rewind(saved);

        let claim = &Claim::none(clauses);
        let refusal = blamed_guard(clauses, run, &step, claim);
        Ok(EffectWriter { clauses, run, claim }.effects(&step, refusal.as_ref()))
    }
}
