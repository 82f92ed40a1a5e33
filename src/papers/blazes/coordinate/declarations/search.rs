//! Checks one selection after another, from the cheapest on.

use super::candidates::{Candidates, Demand};
use super::demands::demands_of;
use super::{
    DeclarationAnswer, DeclarationPlan, DeclarationResult, GuaranteePrices, Objection,
    RejectedDeclarations,
};
use crate::coordinate::aim::{has_all, print_model};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::program::guarantee::{Guarantee, Guarantees};
use dedalus::source::Span;
use semantics::budget::{Bound, Budget};
use semantics::simulate::Simulation;
use std::collections::BTreeSet;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use verify::problem::Goals;
use verify::read::Model;
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, Verdict};
use watershed::check::CheckCommand;
use watershed::check::vacuous::disabled::DisabledRules;
use watershed::decide::DecidedInstance;
use watershed::series::{Counterexample, FULL_CHECK, SHORT_CHECK, SeriesUpdate, SeriesWatcher};
use watershed::view::quoted_goal;
use watershed::{Checker, Error};

/// A look ahead may take this many transitions, or a few times those of the check before it.
const LOOK_AHEAD: usize = 1 << 15;
const LOOK_AHEAD_FACTOR: usize = 4;

/// What to find declarations for.
#[derive(Clone, Copy)]
pub struct DeclarationQuestion<'a> {
    /// Reads the program, and has its faults and goals.
    pub checker: &'a Checker,
    pub model: &'a Model,
    pub prices: GuaranteePrices,
    /// The facts that the outcome must have.
    pub wanted: &'a [String],
}

/// Finds the cheapest declarations under which the goals hold. Fails as `check` does.
pub fn find_declarations(
    question: DeclarationQuestion<'_>,
    budget: &Budget,
    watch: SeriesWatcher<'_, DeclarationAnswer>,
) -> Result<DeclarationAnswer, Error> {
    let program = &question.model.program;
    let goals = question.checker.problem(question.model)?.goals;
    let is_written = |goal: &Goal| {
        goal.property().is_none_or(|index| !program.is_implicit_key(&program.properties[index]))
    };
    let answer = DeclarationAnswer {
        result: DeclarationResult::Open(DeclarationPlan::default(), Bound::Interrupt),
        before: Verdict::Inconclusive,
        after: Verdict::Inconclusive,
        goals: goals.iter().filter(is_written).map(|goal| quoted_goal(program, goal)).collect(),
        certain: None,
        rejected: Vec::new(),
        warnings: Vec::new(),
        latest_search: SearchStatistics::default(),
        statistics: SearchStatistics::default(),
    };

    let mut search = DeclarationSearch {
        question,
        goals,
        candidates: Candidates::new(program, question.prices),
        demands: Vec::new(),
        looked_at: BTreeSet::new(),
        answer,
        budget,
        watch,
    };
    let result = search.run()?;
    Ok(DeclarationAnswer { result, ..search.answer })
}

struct DeclarationSearch<'a, 'w> {
    question: DeclarationQuestion<'a>,
    goals: Goals,
    candidates: Candidates,
    /// The demands that follow from each plan in `answer.rejected`.
    demands: Vec<BTreeSet<Demand>>,
    /// The selections of [`Self::look_ahead`] so far.
    looked_at: BTreeSet<Guarantees>,
    answer: DeclarationAnswer,
    budget: &'a Budget,
    watch: SeriesWatcher<'w, DeclarationAnswer>,
}

impl DeclarationSearch<'_, '_> {
    fn run(&mut self) -> Result<DeclarationResult, Error> {
        while let Some(selection) = self.candidates.cheapest(self.demands.iter().flatten()) {
            let plan = self.candidates.plan(&selection);
            tracing::info!(plan = plan.name(), plan.price, "checking the cheapest declarations");
            self.announce(&plan);

            match self.check(&selection)? {
                Break(None) => return Ok(DeclarationResult::Works(self.justify(plan))),
                Break(Some(bound)) => {
                    return Ok(DeclarationResult::Open(self.justify(plan), bound));
                }
                Continue(objections) => self.reject(&selection, objections),
            }
            self.look_ahead(&selection)?;
        }
        Ok(DeclarationResult::Impossible(self.conflicting_objections()))
    }

    fn announce(&mut self, plan: &DeclarationPlan) {
        let description = if plan.declarations.is_empty() {
            "the program as it is".to_string()
        } else {
            format!("`{}`", plan.name())
        };
        self.answer.result = DeclarationResult::Open(plan.clone(), Bound::Interrupt);
        (self.watch)(SeriesUpdate::Started(&description, &self.answer));
    }

    fn checker_with(&self, selection: &Guarantees) -> Checker {
        let mut checker = self.question.checker.clone();
        if *selection != self.candidates.declared {
            checker.options.guarantees = Some(selection.clone());
        }
        checker
    }

    /// Checks the goals under a selection. The search continues if there are objections, and
    /// otherwise ends, possibly at a limit.
    fn check(
        &mut self,
        selection: &Guarantees,
    ) -> Result<ControlFlow<Option<Bound>, Vec<Objection>>, Error> {
        if let Err(bound) = self.budget.check() {
            return Ok(Break(Some(bound)));
        }

        let added = selection - &self.candidates.declared;
        let checker = self.checker_with(selection);
        let subject = checker.load()?;
        let mut host = |progress| (self.watch)(SeriesUpdate::Progress(progress));
        let decided = match checker.decide(&subject, FULL_CHECK, self.budget, &mut host) {
            Ok(decided) => decided,
            // The run that fails is one of the user's program, too.
            Err(error) if added.iter().all(Guarantee::is_restriction) => return Err(error),
            Err(_) => return Ok(Continue(vec![Objection::RuntimeError])),
        };

        let answer = &decided.answer;
        self.answer.statistics.add(&answer.known.statistics);
        self.answer.latest_search = answer.known.statistics;
        self.answer.after = answer.verdict;
        if added.is_empty() {
            self.answer.before = answer.verdict;
        }

        Ok(match answer.basis {
            _ if answer.verdict.is_negative() => Continue(objections_of(&decided)),
            Basis::Bound(bound) => Break(Some(bound)),
            _ => self.accept(&decided, added.is_empty()),
        })
    }

    /// Accepts a selection under which all goals hold, unless they do for the wrong reason.
    fn accept(
        &mut self,
        decided: &DecidedInstance<'_>,
        is_unchanged: bool,
    ) -> ControlFlow<Option<Bound>, Vec<Objection>> {
        let DeclarationQuestion { checker, wanted, .. } = self.question;
        let known = &decided.answer.known;
        let certain =
            known.certain.as_ref().map(|facts| print_model(&decided.model.program, facts));
        if !has_all(&certain.clone().unwrap_or_default(), wanted) {
            return Continue(vec![Objection::MissesAim]);
        }

        if is_unchanged {
            self.answer.warnings = decided.warnings(checker, self.budget);
        } else {
            let case = decided.case(CheckCommand::Check, &[], &[]);
            let original = self.original_instance();
            let disabled =
                DisabledRules::find(&case, original, checker.limits.reductions, self.budget);
            if let Some(relation) = disabled.silenced_subject() {
                return Continue(vec![Objection::Disables(relation)]);
            }
            self.answer.warnings = Vec::from_iter(dead_rules_warning(&disabled.spans()));
        }

        self.answer.certain = certain.map(Vec::from_iter);
        Break(None)
    }

    /// Returns the program without a plan. Unknown inputs have the values of its counterexample.
    fn original_instance(&self) -> &Program {
        match self.answer.rejected.first().map(|first| &first.objection) {
            Some(Objection::Refuted(counterexample)) => &counterexample.program,
            _ => &self.question.model.program,
        }
    }

    fn reject(&mut self, selection: &Guarantees, objections: Vec<Objection>) {
        for objection in objections {
            let demands = self.demands_for(selection, &objection);
            tracing::debug!(?demands, "rejected a selection");
            self.demands.push(demands);

            let plan = self.candidates.plan(selection);
            self.answer.rejected.push(Arc::new(RejectedDeclarations { plan, objection }));
        }
        assert!(!self.is_possible(selection), "internal error: a rejection without a demand");
    }

    fn demands_for(&self, selection: &Guarantees, objection: &Objection) -> BTreeSet<Demand> {
        let needs_more_runs = match objection {
            Objection::Refuted(counterexample) => {
                return demands_of(counterexample, selection, &self.candidates, self.budget);
            }
            Objection::Unreachable(_) | Objection::Disables(_) | Objection::MissesAim => true,
            Objection::RuntimeError => false,
        };

        // More runs take fewer restrictions, and vice versa. `durable` can have either effect.
        let may_help = |guarantee: &&Guarantee| {
            !guarantee.is_restriction() || selection.contains(guarantee) == needs_more_runs
        };
        let mut demand = Demand::default();
        demand.allow_changes(self.candidates.optional.iter().filter(may_help), selection);
        [demand].into()
    }

    fn is_possible(&self, selection: &Guarantees) -> bool {
        self.demands.iter().flatten().all(|demand| demand.is_met_by(selection))
    }

    /// Briefly looks for a counterexample on the best networks, with the disks and timers of a
    /// selection that has failed.
    ///
    /// A counterexample often breaks guarantees that have nothing to do with its bug, and ruling
    /// those out one by one would take many checks. One that obeys them all does it at once.
    fn look_ahead(&mut self, failed: &Guarantees) -> Result<(), Error> {
        let work = self.answer.latest_search.transitions * LOOK_AHEAD_FACTOR;
        let max_transitions = work.max(LOOK_AHEAD).min(self.budget.max_transitions);
        let mut goals = self.goals.clone();
        goals.retain(|goal| !goal.is_reachability(&self.question.model.program));

        for is_causal in [false, true] {
            let mut selection = self.candidates.declared.clone();
            let is_wanted = |guarantee: &&Guarantee| match guarantee {
                Guarantee::Serial(_) | Guarantee::Fifo(..) | Guarantee::Timely => true,
                Guarantee::Causal(..) => is_causal,
                Guarantee::Shorter(..) | Guarantee::Durable(_) => failed.contains(guarantee),
            };
            selection.extend(self.candidates.optional.iter().filter(is_wanted).cloned());
            if !self.is_possible(&selection) {
                continue;
            }
            if goals.is_empty() || !self.looked_at.insert(selection.clone()) {
                break;
            }

            tracing::info!(is_causal, "looking for a counterexample on ordered channels");
            let checker = self.checker_with(&selection);
            let subject = checker.load()?;
            let budget = Budget { max_transitions, ..self.budget.with_half_the_time() };
            let mut host = |progress| (self.watch)(SeriesUpdate::Progress(progress));
            let result =
                checker.decide_goals(&subject, goals.clone(), SHORT_CHECK, &budget, &mut host);
            let Ok(decided) = result else { break };

            self.answer.statistics.add(&decided.answer.known.statistics);
            if !decided.answer.verdict.is_negative() {
                break;
            }
            self.reject(&selection, objections_of(&decided));
        }
        Ok(())
    }

    /// Adds to each declaration what goes wrong without it. The rest of the plan is cheaper, so it
    /// must fail some demand.
    fn justify(&self, mut plan: DeclarationPlan) -> DeclarationPlan {
        for declaration in &mut plan.declarations {
            let rest = &plan.selection - &declaration.guarantees;
            let fails =
                |demands: &BTreeSet<Demand>| !demands.iter().all(|one| one.is_met_by(&rest));
            let index = self.demands.iter().position(fails);
            declaration.excludes = index.map(|index| self.restate(index, &rest));
        }
        plan
    }

    /// Returns a rejection as one of `selection`, if its schedules replay there as they are.
    fn restate(&self, index: usize, selection: &Guarantees) -> Arc<RejectedDeclarations> {
        let rejected = &self.answer.rejected[index];
        let Objection::Refuted(original) = &rejected.objection else { return rejected.clone() };

        let mut program = original.program.clone();
        program.set_guarantees(selection);
        let mut simulation = Simulation::new(&program, &self.budget.with_grace_period());
        let Some(runs) = original.runs.replay_in(&mut simulation) else { return rejected.clone() };

        let sources = original.sources.clone();
        let restated = Counterexample { sources, program, goal: original.goal, runs };
        let objection = Objection::Refuted(Box::new(restated));
        Arc::new(RejectedDeclarations { plan: self.candidates.plan(selection), objection })
    }

    /// Returns a minimal set of rejections that leaves no selection.
    fn conflicting_objections(&self) -> Vec<Arc<RejectedDeclarations>> {
        if let Some(index) = self.demands.iter().position(|some| some.contains(&Demand::default()))
        {
            return vec![self.restate(index, &self.candidates.declared)];
        }

        let mut needed = BTreeSet::from_iter(0..self.demands.len());
        for index in (0..self.demands.len()).rev().take_while(|_| self.budget.check().is_ok()) {
            needed.remove(&index);
            let demands = needed.iter().flat_map(|&other| &self.demands[other]);
            if self.candidates.cheapest(demands).is_some() {
                needed.insert(index);
            }
        }
        needed.into_iter().map(|index| self.answer.rejected[index].clone()).collect()
    }
}

/// Returns an objection for each goal that an answer refutes.
fn objections_of(decided: &DecidedInstance<'_>) -> Vec<Objection> {
    let refuted = decided.counterexamples().into_iter().map(Box::new);
    let mut objections = Vec::from_iter(refuted.map(Objection::Refuted));

    let program = &decided.model.program;
    for goal in decided.answer.goals.iter().filter(|goal| goal.is_reachability(program)) {
        if decided.answer.goal_status(goal).holds() == Some(false) {
            objections.push(Objection::Unreachable(quoted_goal(program, goal)));
        }
    }
    objections
}

fn dead_rules_warning(rules: &[Span]) -> Option<Diagnostic> {
    let (&first, others) = rules.split_first()?;
    let message = "the goals hold with the plan, but not every rule fires";
    let mut warning = Diagnostic::at(codes::VACUOUS_PROPERTY, first, message, "never fires");
    for &rule in others {
        warning = warning.with_label(rule, "never fires");
    }
    Some(warning.help("if such a rule must fire, declare what it derives as `reachable`"))
}
