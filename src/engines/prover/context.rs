//! What all parts of an attempt read and none changes: the task, and its program as clauses.

use crate::axioms::RunSetting;
use crate::rations::ProofLimits;
use crate::translate::{
    ClausalProgram, PredicateId, PredicateSet, PredicateStructure, ProofAssumption, predicate_of,
    relation_names, translate,
};
use classifier::Analysis;
use dedalus::program::{Feature, HintKind, Program};
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use smt::terms::Theory;

/// What to prove.
#[derive(Debug, Clone, Copy)]
pub struct ProofTask<'t> {
    /// The program. Its instance must satisfy its assumptions.
    pub program: &'t Program,
    /// The analysis of its rules.
    pub analysis: &'t Analysis,
    /// The properties to prove, as indices into [`Program::properties`]. Other properties and
    /// lemmas may be proved along the way.
    pub properties: &'t [usize],
    /// Whether to prove confluence.
    pub outcome: bool,
    /// The text of the axioms: [`crate::theory::RUNS`], or for tests a text with a mistake.
    pub theory: &'t str,
}

/// Returns whether the axioms about fair runs are true of a program, and say something about it.
pub(crate) fn covers_fair_runs(program: &Program) -> bool {
    // This also excludes `must` rules, which have no limit.
    let inputs_end = program.environment.inputs.iter().all(|rule| rule.limit.is_some());
    // With infinitely many states, `timely` can remove all fair runs.
    inputs_end && !program.faults.allow_any() && !program.environment.timely
}

/// A task with its translation.
pub(crate) struct Context<'p> {
    pub task: ProofTask<'p>,
    pub program: &'p Program,
    pub rules: ClausalProgram,
    pub structure: PredicateStructure,
    pub limits: ProofLimits,
    /// The name of the side condition that a test leaves out.
    pub omitted: Option<&'static str>,
    pub budget: &'p Budget,
    theory: Theory,
}

impl<'p> Context<'p> {
    /// Translates the program of a task.
    pub(crate) fn new(task: ProofTask<'p>, limits: ProofLimits, budget: &'p Budget) -> Self {
        let mut rules = translate(task.program);
        if !limits.assumes_nodes {
            rules
                .assumptions
                .retain(|(assumption, _)| !matches!(assumption, ProofAssumption::Nodes(_)));
        }
        mark_counters(&mut rules, task);
        rules.add_histories();

        tracing::debug!(
            predicates = rules.predicates.len(),
            clauses = rules.clauses.len(),
            untranslated = rules.untranslated.len(),
            "translated the program for the prover"
        );
        Context {
            task,
            program: task.program,
            structure: PredicateStructure::new(&rules),
            rules,
            limits,
            omitted: limits.skipped_obligation,
            budget,
            theory: Theory::read(task.theory),
        }
    }

    /// Whether a proof rule or a kind of template is switched on.
    pub(crate) fn uses(&self, mechanism: Mechanism) -> bool {
        self.limits.mechanisms.contains(mechanism)
    }

    /// Whether the program asks for the route.
    pub(crate) fn has_route(&self) -> bool {
        !self.program.outcomes.is_empty()
            || self.rules.hints.iter().any(|hint| hint.kind != HintKind::Runs)
    }

    /// Returns the predicates on which confluence compares runs.
    pub(crate) fn output_predicates(&self) -> Vec<PredicateId> {
        self.program.compared_relations().map(predicate_of).collect()
    }

    pub(crate) fn choices(&self) -> Vec<PredicateId> {
        self.program.choices.iter().copied().map(predicate_of).collect()
    }

    /// Returns the offers of the `may` rules.
    pub(crate) fn optional_inputs(&self) -> Vec<PredicateId> {
        self.program.may_rules().map(|rule| predicate_of(rule.offer)).collect()
    }

    /// Whether a predicate depends on no `@next` or `@async` clause outside of `cone`.
    pub(crate) fn is_deduced_from(&self, cone: &PredicateSet, predicate: PredicateId) -> bool {
        let dependencies = self.structure.cone([predicate]);
        dependencies.difference(cone).all(|&read| self.rules.has_only_deductive_clauses(read))
    }

    /// Returns the setting for any run, fair or not, of clauses that need not be the program's.
    pub(crate) fn any_run_setting<'s>(
        &'s self,
        rules: &'s ClausalProgram,
        structure: &'s PredicateStructure,
    ) -> RunSetting<'s> {
        RunSetting {
            rules,
            structure,
            theory: &self.theory,
            is_fair: false,
            is_cut_off: false,
            has_duplicates: self.program.has(Feature::Duplications),
            omitted: self.omitted,
        }
    }

    /// Lists the relations behind some predicates for the user, without generated ones.
    pub(crate) fn names(&self, predicates: impl IntoIterator<Item = PredicateId>) -> String {
        relation_names(self.program, &self.rules, predicates)
    }
}

/// Marks the heads of the rules that may count forever, such as `n(X + 1)@next :- n(X)`, as
/// *endless*: a run may have infinitely many different facts of them.
fn mark_counters(rules: &mut ClausalProgram, task: ProofTask<'_>) {
    let eventually_empty = rules.brief_predicates();
    for counter in &task.analysis.counters {
        let rule = &task.program.rules[counter.rule];
        let mut needed = rule.positive.iter().map(|atom| predicate_of(atom.relation));
        let fires_finitely_often = needed.any(|predicate| eventually_empty.contains(&predicate));
        if !fires_finitely_often {
            let head = predicate_of(rule.head.relation);
            let parts = rules.head_predicate(head);
            rules.predicates[head].is_endless = true;
            rules.predicates[parts].is_endless = true;
        }
    }
}
