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
use dedalus::program::guarantee::{Guarantee, Guarantees, causal_messages};
use dedalus::source::Span;
use itertools::Itertools;
use model::Model;
use questions::check::CheckCommand;
use questions::check::vacuous::disabled::ProgramChange;
use questions::decide::DecidedInstance;
use questions::series::{Counterexample, FULL_CHECK, SHORT_CHECK, SeriesUpdate, SeriesWatcher};
use questions::view::quoted_goal;
use questions::{Error, Settings};
use semantics::budget::{Bound, Budget};
use semantics::simulate::Simulation;
use std::collections::BTreeSet;
use std::sync::Arc;
use syntax::load::load;
use verify::answer::GoalCoverage;
use verify::problem::Goals;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, Verdict};

/// A look ahead may take this many transitions, or a few times those of the check before it.
const LOOK_AHEAD: usize = 1 << 15;
const LOOK_AHEAD_FACTOR: usize = 4;

/// The maximum number of further plans to check after one has worked.
const MAX_TIES: usize = 4;

/// What to find declarations for.
#[derive(Clone, Copy)]
pub(crate) struct DeclarationQuestion<'a> {
    /// Reads the program, and has its faults and goals.
    pub settings: &'a Settings,
    pub model: &'a AnalyzedProgram,
    pub prices: GuaranteePrices,
    /// The facts that the outcome must have.
    pub wanted: &'a [String],
}

/// Finds the cheapest declarations under which the goals hold. Fails as `check` does.
pub(crate) fn find_declarations(
    question: DeclarationQuestion<'_>,
    budget: &Budget,
    watch: SeriesWatcher<'_, DeclarationAnswer>,
) -> Result<DeclarationAnswer, Error> {
    let program = &question.model.program;
    let goals = question.settings.problem(question.model)?.goals;
    let is_written = |goal: &Goal| {
        goal.property().is_none_or(|index| !program.is_implicit_key(&program.properties[index]))
    };
    let answer = DeclarationAnswer {
        result: DeclarationResult::Open(DeclarationPlan::default(), Bound::Interrupt),
        before: Verdict::Inconclusive,
        after: Verdict::Inconclusive,
        goals: goals.iter().filter(is_written).map(|goal| quoted_goal(program, goal)).collect(),
        certain: None,
        coverage: GoalCoverage::default(),
        rejected: Vec::new(),
        warnings: Vec::new(),
        latest_search: SearchStatistics::default(),
        statistics: SearchStatistics::default(),
    };

    let roles = Model::resolve(&load(&question.settings.inputs), &question.settings.options)
        .definitions
        .roles;
    let mut search = DeclarationSearch {
        question,
        goals,
        candidates: Candidates::new(program, &roles, question.prices),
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

/// The result of checking one selection.
enum Trial {
    Works,
    Fails(Vec<Objection>),
    Open(Bound),
}

impl DeclarationSearch<'_, '_> {
    fn run(&mut self) -> Result<DeclarationResult, Error> {
        while let Some(selection) = self.candidates.cheapest(self.demands.iter().flatten()) {
            let plan = self.candidates.plan(&selection);
            self.announce(&plan);

            match self.check(&selection)? {
                Trial::Works => {
                    let plan = self.break_tie(plan);
                    return Ok(DeclarationResult::Works(self.justify(plan)));
                }
                Trial::Open(bound) => {
                    return Ok(DeclarationResult::Open(self.justify(plan), bound));
                }
                Trial::Fails(objections) => self.reject(&selection, objections),
            }
            self.look_ahead(&selection)?;
        }
        Ok(DeclarationResult::Impossible(self.conflicting_objections()))
    }

    /// If the plan that has just worked keeps a rule from firing, looks for one with the same price
    /// that does not.
    fn break_tie(&mut self, first: DeclarationPlan) -> DeclarationPlan {
        if first.price == 0 || self.answer.warnings.is_empty() {
            return first;
        }
        let answer_for_first = self.answer.clone();

        let other_than = |selection| Demand { lacks_any: selection, ..Demand::default() };
        let mut tried = vec![other_than(first.selection.clone())];
        while tried.len() <= MAX_TIES
            && let Some(selection) =
                self.candidates.cheapest(self.demands.iter().flatten().chain(&tried))
            && self.candidates.plan(&selection).price == first.price
        {
            if matches!(self.check(&selection), Ok(Trial::Works)) && self.answer.warnings.is_empty()
            {
                return self.candidates.plan(&selection);
            }
            tried.push(other_than(selection));
        }

        self.answer = DeclarationAnswer { statistics: self.answer.statistics, ..answer_for_first };
        first
    }

    fn announce(&mut self, plan: &DeclarationPlan) {
        tracing::info!(plan = plan.name(), plan.price, "checking the cheapest declarations");
        let description = if plan.declarations.is_empty() {
            "the program as it is".to_string()
        } else {
            format!("`{}`", plan.name())
        };
        self.answer.result = DeclarationResult::Open(plan.clone(), Bound::Interrupt);
        (self.watch)(SeriesUpdate::Started(&description, &self.answer));
    }

    fn settings_with(&self, selection: &Guarantees) -> Settings {
        let mut settings = self.question.settings.clone();
        if *selection != self.candidates.declared {
            settings.options.guarantees = Some(selection.clone());
        }
        settings
    }

    fn check(&mut self, selection: &Guarantees) -> Result<Trial, Error> {
        if let Err(bound) = self.budget.check() {
            return Ok(Trial::Open(bound));
        }

        let added = selection - &self.candidates.declared;
        let settings = self.settings_with(selection);
        let subject = settings.load()?;
        let mut host = |progress| (self.watch)(SeriesUpdate::Progress(progress));
        let mut decided = match settings.decide(&subject, FULL_CHECK, self.budget, &mut host) {
            Ok(decided) => decided,
            // The run that fails is one of the user's program, too.
            Err(error) if added.iter().all(Guarantee::is_restriction) => return Err(error),
            Err(_) => return Ok(Trial::Fails(vec![Objection::RuntimeError])),
        };

        if added.is_empty() && self.missed_aim(&decided).is_none() {
            decided.assess_coverage(&settings, self.budget);
            self.answer.coverage = decided.answer.coverage.clone();
        }

        let answer = &decided.answer;
        self.answer.statistics.add(&answer.known.statistics);
        self.answer.latest_search = answer.known.statistics;
        self.answer.after = answer.verdict;
        if added.is_empty() {
            self.answer.before = answer.verdict;
        }

        Ok(match answer.basis {
            _ if answer.verdict.is_negative() => Trial::Fails(objections_of(&decided)),
            Basis::Bound(bound) => Trial::Open(bound),
            _ => self.accept(&decided, selection),
        })
    }

    /// Accepts a selection under which all goals hold, unless they do for the wrong reason.
    fn accept(&mut self, decided: &DecidedInstance<'_>, selection: &Guarantees) -> Trial {
        let settings = self.question.settings;
        if let Some(objection) = self.missed_aim(decided) {
            return Trial::Fails(vec![objection]);
        }

        if *selection == self.candidates.declared {
            self.answer.warnings = decided.warnings(settings, self.budget);
        } else {
            let change = ProgramChange {
                case: &decided.case(CheckCommand::Check, &[]),
                before: &self.instances(decided, &self.candidates.declared),
                after: &self.instances(decided, selection),
                reductions: settings.limits.reductions,
                budget: self.budget,
            };
            match change.silenced_subject(self.goals.iter()) {
                Ok(None) => {}
                Ok(Some(relation)) => return Trial::Fails(vec![Objection::Disables(relation)]),
                Err(bound) => return Trial::Open(bound),
            }
            self.answer.warnings = Vec::from_iter(dead_rules_warning(&change.disabled_rules()));
        }

        let print = |facts| Vec::from_iter(print_model(&decided.model.program, facts));
        self.answer.certain = decided.answer.known.certain.as_ref().map(print);
        Trial::Works
    }

    fn missed_aim(&self, decided: &DecidedInstance<'_>) -> Option<Objection> {
        let known = &decided.answer.known;
        let certain = print_model(&decided.model.program, known.certain.iter().flatten());
        if has_all(&certain, self.question.wanted) {
            return None;
        }
        let possible = &certain | &print_model(&decided.model.program, &known.chosen);
        Some(Objection::MissesAim { is_possible: has_all(&possible, self.question.wanted) })
    }

    /// Returns the program with these guarantees. Unknown inputs get the values of each case of an
    /// answer, and those of the first counterexample.
    fn instances(&self, decided: &DecidedInstance<'_>, guarantees: &Guarantees) -> Vec<Program> {
        let mut programs = vec![match self.answer.rejected.first().map(|first| &first.objection) {
            Some(Objection::Refuted(counterexample)) => counterexample.program.clone(),
            _ => self.question.model.program.clone(),
        }];
        if let (Some(open), Some(searched)) = (decided.open, &decided.valuations) {
            for case in &searched.cases {
                let read = open.with_valuation(&case.sample.valuation(open));
                programs.extend(read.into_analyzed().map(|model| model.program));
            }
        }

        for program in &mut programs {
            program.set_guarantees(guarantees);
        }
        programs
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
            Objection::Unreachable(_) | Objection::Disables(_) => true,
            Objection::MissesAim { is_possible } => !is_possible,
            Objection::RuntimeError => false,
        };

        // More runs take fewer restrictions, and vice versa. `durable` can have either effect.
        let influential = self.influential_relations(selection, objection);
        let may_help = |guarantee: &&Guarantee| match guarantee {
            Guarantee::Durable(name) => influential.contains(name),
            _ => selection.contains(guarantee) == needs_more_runs,
        };
        let mut demand = Demand::default();
        demand.allow_changes(self.candidates.optional.iter().filter(may_help), selection);
        [demand].into()
    }

    /// Returns the relations on which an objection without a run can depend. Ordered messages and
    /// timers count, because they can hold up others.
    fn influential_relations(&self, selection: &Guarantees, objection: &Objection) -> Vec<String> {
        let mut program = self.question.model.program.clone();
        program.set_guarantees(selection);

        let messages = program.message_relations();
        let is_ordered = |id| {
            (messages.contains(&id) && program.connection(id).is_some())
                || program.is_ordered_timer(id)
        };
        let is_subject = |id| match objection {
            Objection::Unreachable(name) => program.relation(id).name == *name,
            Objection::Disables(name) => {
                program.relation(id).name == *name
                    || (self.goals.outcome && program.outputs.contains(&id))
            }
            _ => true,
        };

        let all = || program.relation_ids();
        let is_needed =
            program.cone_of_influence(all().filter(|&id| is_subject(id) || is_ordered(id)));
        all().filter(|&id| is_needed[id]).map(|id| program.relation(id).name.clone()).collect()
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
            let settings = self.settings_with(&selection);
            let subject = settings.load()?;
            let budget = Budget { max_transitions, ..self.budget.with_half_the_time() };
            let mut host = |progress| (self.watch)(SeriesUpdate::Progress(progress));
            let result =
                settings.decide_goals(&subject, goals.clone(), SHORT_CHECK, &budget, &mut host);
            let Ok(decided) = result else { break };

            self.answer.statistics.add(&decided.answer.known.statistics);
            let mut objections = objections_of(&decided);
            if decided.answer.verdict.is_positive() {
                objections.extend(self.missed_aim(&decided));
            }
            if objections.is_empty() {
                break;
            }
            self.reject(&selection, objections);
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
            let mut reasons = self.demands.iter().positions(fails);

            // The run that has survived the most also shows why `fifo` is not enough.
            let index = if causal_messages(&declaration.guarantees).is_empty() {
                reasons.next()
            } else {
                reasons.max_by_key(|&index| self.answer.rejected[index].plan.price)
            };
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
    for (index, property) in program.properties.iter().enumerate() {
        let goal = Goal::Property(index);
        if goal.is_reachability(program) && decided.answer.goal_status(goal).holds() == Some(false)
        {
            objections
                .push(Objection::Unreachable(program.relation(property.relation).name.clone()));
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
    Some(warning.help("if such a rule must fire, copy its body into a `reachable` property"))
}
