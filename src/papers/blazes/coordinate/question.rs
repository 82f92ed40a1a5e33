//! Tries declarations and rewrites, and derives the verdict of `coordinate` from both.

use super::answer::{CoordinateCase, plan_name};
use super::declarations::{
    DeclarationAnswer, DeclarationPlan, DeclarationQuestion, DeclarationResult, find_declarations,
    text,
};
use super::price::measure;
use super::{
    CoordinateAnswer, Coordinated, PlanCriteria, PlanResult, PlanRobustness, Prices,
    check_full_rewrite, check_robustness, check_without_plan, find_rewrite,
};
use crate::codes;
use crate::keywords::CoordinateVerdict;
use classifier::Class;
use classifier::safety::Instability;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Feature, Program};
use dedalus::schedule::parse::parse_fact;
use explorer::reduction::Reductions;
use itertools::Itertools;
use questions::decide::DecidedInstance;
use questions::load::LoadedProgram;
use questions::series::{SeriesUpdate, SeriesWatcher};
use questions::{Error, Settings};
use semantics::budget::{Bound, Budget};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;
use syntax::load::pin_sources;
use verify::answer::GoalCoverage;
use verify::read::compound_node_error;
use verify::read::{AnalyzedProgram, read_model};
use verify::statistics::SearchStatistics;

/// The default limit on the transitions of each check for the second kind of plan. That kind suits
/// the program less, and often gives it infinitely many states.
const SECOND_KIND_TRANSITIONS: usize = 1 << 17;

/// The limit on the transitions of each check with faults that the user has not asked for.
const HARDENING_TRANSITIONS: usize = 1 << 17;

/// A way to coordinate a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlanKind {
    /// Declarations such as `fifo` and `durable`.
    Declarations,
    /// The cheapest rules that seal, deduplicate or order messages.
    Rewrite,
    /// The rewrite P(S) of Marczak et al., which seals everything.
    FullRewrite,
}

/// What [`coordinate`] looks for.
#[derive(Debug, Clone, Default)]
pub struct CoordinateOptions {
    /// The prices by which plans of one kind are compared.
    pub prices: Prices,
    /// The facts that the outcome must have, such as `total(#r, 10)`.
    pub aims: Vec<String>,
    /// The only kind of plan to try.
    pub only: Option<PlanKind>,
    /// Whether only the faults of the settings can happen. Otherwise, a rewrite should also survive
    /// the single faults that the program survives.
    pub excludes_faults: bool,
}

/// The answer of `coordinate`.
#[derive(Debug, Clone)]
pub struct Coordination {
    /// The program without a plan.
    pub model: Arc<AnalyzedProgram>,
    /// What was asked.
    pub options: CoordinateOptions,
    /// The search for declarations, if there was one.
    pub declarations: Option<DeclarationAnswer>,
    /// The search for a rewrite, if there was one.
    rewrites: Option<Arc<Rewrites>>,
    /// Why no rewrite can be tried, if that is so.
    pub(super) rewrite_obstacle: Option<&'static str>,
    /// The limit because of which some plans are not decided.
    pub bound: Option<Bound>,
    /// How far the goals were put to the test, if they hold without a plan.
    pub coverage: GoalCoverage,
    /// The program with the plan as a single text, unless no plan is known to work.
    pub text: Option<String>,
}

#[derive(Debug)]
struct Rewrites {
    /// The program, with the faults under which plans were checked.
    program: Program,
    answered: CoordinateAnswer,
    full: Option<Coordinated>,
    robustness: PlanRobustness,
    /// See [`CoordinateCase::fragile_plan`].
    fragile_plan: Option<String>,
}

impl Coordination {
    /// Returns the first word of the answer.
    pub fn verdict(&self) -> CoordinateVerdict {
        if !self.coverage.untested.is_empty() {
            return CoordinateVerdict::Vacuous;
        }
        let of_rewrites = self.rewrites().map(|case| case.verdict());
        match (self.declarations.as_ref().map(|answer| &answer.result), of_rewrites) {
            (_, Some(verdict @ (CoordinateVerdict::Found | CoordinateVerdict::Unneeded))) => {
                verdict
            }
            (Some(DeclarationResult::Works(plan)), _) if plan.declarations.is_empty() => {
                CoordinateVerdict::Unneeded
            }
            (Some(DeclarationResult::Works(_)), _) => CoordinateVerdict::Found,
            (Some(DeclarationResult::Impossible(_)), _)
                if self.bound.is_none() && self.options.aims.is_empty() =>
            {
                CoordinateVerdict::Impossible
            }
            _ => CoordinateVerdict::Inconclusive,
        }
    }

    /// Returns the declarations that work, if the answer has some or needs none.
    pub fn plan(&self) -> Option<&DeclarationPlan> {
        match &self.declarations.as_ref()?.result {
            DeclarationResult::Works(plan) => Some(plan),
            DeclarationResult::Impossible(_) | DeclarationResult::Open(..) => None,
        }
    }

    /// Returns the search for a rewrite, if there was one.
    pub fn rewrites(&self) -> Option<CoordinateCase<'_>> {
        let Rewrites { program, answered, full, robustness, fragile_plan } =
            self.rewrites.as_deref()?;
        Some(CoordinateCase {
            sources: &self.model.sources,
            program,
            class: self.model.analysis.classification.class,
            prices: self.options.prices,
            answered,
            full: full.as_ref(),
            robustness,
            fragile_plan: fragile_plan.as_deref(),
            wants_full: self.options.only == Some(PlanKind::FullRewrite),
        })
    }

    /// Returns the warnings about the program with the plan.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        self.declarations.as_ref().map(|answer| answer.warnings.clone()).unwrap_or_default()
    }

    /// Returns the size of the checks of the program, with and without declarations.
    pub fn statistics(&self) -> SearchStatistics {
        match (&self.declarations, &self.rewrites) {
            (Some(answer), _) => answer.statistics,
            (None, Some(rewrites)) => rewrites.answered.before.known.statistics,
            (None, None) => SearchStatistics::default(),
        }
    }
}

/// Finds the cheapest plan with which all goals of a program hold, under the faults and within the
/// limits of its settings.
///
/// ```
/// use blazes::coordinate::{CoordinateOptions, coordinate};
///
/// let backup = questions::Settings::from_text(
///     "nodes a, b; serial; output copy; table copy(-> value);
///      may 2 put(#a, V) :- V in {red, blue};
///      ship(#b, V)@async :- put(V);
///      copy(V)@next :- ship(V);",
/// );
/// let answer = coordinate(&backup, CoordinateOptions::default())?;
/// assert_eq!(answer.plan().unwrap().name(), "fifo ship;");
/// # Ok::<(), questions::Error>(())
/// ```
///
/// # Errors
/// Fails as `check` does, if the settings replace facts or select a property, if an aim is no fact
/// of the program, or if the requested kind of plan does not exist for it.
pub fn coordinate(settings: &Settings, options: CoordinateOptions) -> Result<Coordination, Error> {
    if settings.instance.is_some()
        || settings.valuation.is_some()
        || !settings.properties.is_empty()
    {
        let message =
            "`coordinate` does not accept the settings `instance`, `valuation` and `property`";
        return Err(Diagnostic::new(codes::USAGE, message).into());
    }
    let budget = settings.limits.budget_from(Instant::now());
    coordinate_loaded(settings, settings.load()?, options, &budget, &mut |_| ())
}

/// Like [`coordinate`], for a caller that has loaded the program and watches the search.
///
/// # Errors
/// Returns the same errors as [`coordinate`].
pub fn coordinate_loaded(
    settings: &Settings,
    mut subject: LoadedProgram,
    mut options: CoordinateOptions,
    budget: &Budget,
    watch: SeriesWatcher<'_, Coordination>,
) -> Result<Coordination, Error> {
    let mut settings = Settings { keep_going: false, ..settings.clone() };
    pin_sources(&mut settings.inputs, &subject.model.sources);

    // An aim is about the outcome, so it asks for confluence even if the program does not.
    let aimed_relations = normalize_aims(&mut options.aims, &subject.model)?;
    if !aimed_relations.is_empty() && !subject.model.program.asks_for_confluence() {
        settings.options.outputs = Some(aimed_relations);
        subject = settings.load()?;
    }

    settings.check_no_goal_is_skipped(&subject.model)?;
    if let Some(error) =
        compound_node_error(&subject.model.program, "a plan may have to name each node")
    {
        return Err(error.into());
    }

    let kinds = kinds_to_try(&subject, options.only, budget)?;
    let rewrite_obstacle = rewrite_obstacle(&subject);
    let model = Arc::new(subject.into_runnable_model()?);
    let mut answer = Coordination {
        model,
        options,
        declarations: None,
        rewrites: None,
        rewrite_obstacle,
        bound: None,
        coverage: GoalCoverage::default(),
        text: None,
    };
    let mut budget = budget.clone();
    for kind in kinds {
        match kind {
            PlanKind::Declarations => answer.try_declarations(&settings, &budget, watch)?,
            PlanKind::Rewrite | PlanKind::FullRewrite => {
                answer.try_rewrites(&settings, &budget, watch)?
            }
        }

        let is_out_of_resources = matches!(answer.bound, Some(Bound::Time | Bound::Interrupt));
        if answer.text.is_some() || is_out_of_resources {
            break;
        }
        budget.max_transitions = settings.limits.max_transitions.unwrap_or(SECOND_KIND_TRANSITIONS);
    }
    Ok(answer)
}

/// Spells the aims so that they can be compared as text, and returns the names of their relations.
fn normalize_aims(aims: &mut [String], model: &AnalyzedProgram) -> Result<Vec<String>, Error> {
    let program = &model.program;
    let mut relations = Vec::new();
    for text in aims {
        let aim = parse_fact(program, "--aim", text, None)?;
        *text = aim.show(program);
        relations.push(program.relation(aim.fact.relation).name.clone());
    }
    Ok(relations.into_iter().unique().collect())
}

/// Names the inputs that are not fixed, as a rewrite needs them to be.
fn rewrite_obstacle(subject: &LoadedProgram) -> Option<&'static str> {
    let has_offers = !subject.model.program.environment.inputs.is_empty();
    match (has_offers, subject.open.is_some()) {
        (true, true) => Some("`may`, `must` and unknown inputs"),
        (true, false) => Some("`may` and `must`"),
        (false, true) => Some("unknown inputs"),
        (false, false) => None,
    }
}

/// Returns the kinds of plan in the order in which to try them.
fn kinds_to_try(
    subject: &LoadedProgram,
    only: Option<PlanKind>,
    budget: &Budget,
) -> Result<Vec<PlanKind>, Error> {
    let has_fixed_inputs = rewrite_obstacle(subject).is_none();
    match (only, has_fixed_inputs) {
        (None | Some(PlanKind::Declarations), false) => Ok(vec![PlanKind::Declarations]),
        (Some(_), false) => {
            let message =
                "a rewrite needs fixed inputs, but the program has `may`, `must` or unknowns";
            let help = "script the workload with facts such as `put(#a, x)@1;`, or remove `--only` \
                and `--full`, so that `coordinate` looks for declarations";
            Err(Diagnostic::new(codes::USAGE, message).help(help).into())
        }
        (Some(kind), true) => Ok(vec![kind]),
        (None, true) if prefers_rewrites(&subject.model, budget) => {
            Ok(vec![PlanKind::Rewrite, PlanKind::Declarations])
        }
        (None, true) => Ok(vec![PlanKind::Declarations, PlanKind::Rewrite]),
    }
}

/// Returns whether a program is written as in the papers. One in DedalusS has an intended outcome,
/// to which seals lead. One that resends in every step would flood an ordered channel.
fn prefers_rewrites(model: &AnalyzedProgram, budget: &Budget) -> bool {
    let AnalyzedProgram { program, analysis, .. } = model;
    let has_event_loop = program.has(Feature::Timers) || program.has(Feature::Serial);
    if !program.asks_for_confluence() || has_event_loop {
        return false;
    }

    // A single run can miss the resending, but with tables, the rules alone suspect too much.
    let is_resent = |cause: &Instability| matches!(cause, Instability::Resent { .. });
    analysis.classification.class <= Class::DedalusS
        || (program.table_updates().next().is_none()
            && analysis.instabilities.iter().any(is_resent))
        || measure(program, budget).is_some_and(|run| run.resent > 0)
}

impl Coordination {
    fn try_declarations(
        &mut self,
        settings: &Settings,
        budget: &Budget,
        watch: SeriesWatcher<'_, Coordination>,
    ) -> Result<(), Error> {
        let CoordinateOptions { prices, aims, .. } = &self.options;
        let question = DeclarationQuestion {
            settings,
            model: &self.model,
            prices: prices.guarantees,
            wanted: aims,
        };
        let answer = find_declarations(question, budget, &mut |update| match update {
            SeriesUpdate::Progress(progress) => watch(SeriesUpdate::Progress(progress)),
            SeriesUpdate::Started(plan, interim) => {
                let interim = Coordination { declarations: Some(interim.clone()), ..self.clone() };
                watch(SeriesUpdate::Started(plan, &interim));
            }
        })?;

        match &answer.result {
            DeclarationResult::Works(plan) => {
                self.text = Some(text::with_plan(settings, &self.model.program, plan));
                self.coverage = answer.coverage.clone();
            }
            DeclarationResult::Open(_, bound) => self.bound = Some(*bound),
            DeclarationResult::Impossible(_) => {}
        }
        self.declarations = Some(answer);
        Ok(())
    }

    fn try_rewrites(
        &mut self,
        settings: &Settings,
        budget: &Budget,
        watch: SeriesWatcher<'_, Coordination>,
    ) -> Result<(), Error> {
        watch(SeriesUpdate::Started("rewrites", self));
        let cheapest = self.search_rewrites(self.model.program.clone(), settings, budget, watch)?;
        let rewrites = self.harden(cheapest, settings, budget, watch);

        // That no declarations help is an answer, whether or not we find a rewrite.
        // But if an option of the user may have cost us a rewrite, we name the limit.
        let limits = &settings.limits;
        let has_defaults = limits.max_transitions.is_none() && limits.reductions == Reductions::ALL;
        let is_optional = self.declarations.is_some() && has_defaults;
        let bound = match (&rewrites.answered.outcome, &rewrites.full) {
            (PlanResult::NotFound(Some(Bound::Transitions | Bound::Copies)), _) if is_optional => {
                None
            }
            (PlanResult::NotFound(bound), _) => *bound,
            (PlanResult::Unneeded, Some(full)) => {
                full.trial.failure.as_ref().and_then(|why| why.bound())
            }
            _ => None,
        };
        self.bound = budget.check().err().or(self.bound).or(bound);
        let before = rewrites.answered.before.clone();
        self.rewrites = Some(Arc::new(rewrites));

        let chosen = self.rewrites().and_then(|case| case.chosen());
        self.text = chosen.map(|chosen| chosen.trial.text.clone());
        if self.verdict() == CoordinateVerdict::Unneeded {
            self.text =
                Some(text::with_plan(settings, &self.model.program, &DeclarationPlan::default()));
            let model = Cow::Borrowed(&*self.model);
            let mut decided =
                DecidedInstance { model, answer: before, valuations: None, open: None };
            decided.assess_coverage(settings, budget);
            self.coverage = decided.answer.coverage;
        }
        Ok(())
    }

    /// If the cheapest rewrite does not survive a single fault that the program survives, searches
    /// again with such faults. Returns the cheapest one unless a better one has the same outcome.
    fn harden(
        &self,
        cheapest: Rewrites,
        settings: &Settings,
        budget: &Budget,
        watch: SeriesWatcher<'_, Coordination>,
    ) -> Rewrites {
        let kinds = cheapest.robustness.curable_faults();
        let PlanResult::Found(fragile) = &cheapest.answered.outcome else { return cheapest };
        if kinds.is_empty() || self.options.excludes_faults {
            return cheapest;
        }
        let fragile_plan = plan_name(&cheapest.program, &cheapest.answered.channels, &fragile.plan);

        let max_transitions = budget.max_transitions.min(HARDENING_TRANSITIONS);
        let budget = Budget { max_transitions, ..budget.with_half_the_time() };
        let single_kinds = kinds.chunks(1);
        for tried in std::iter::once(&kinds[..]).chain(single_kinds).unique() {
            let faults = cheapest.program.faults.with_one_of_each(tried);
            let program = Program { faults, ..cheapest.program.clone() };
            let Ok(found) = self.search_rewrites(program, settings, &budget, watch) else {
                continue;
            };
            // Rules against one fault may suffer from another.
            let is_better = found.robustness.curable_faults().iter().all(|it| kinds.contains(it));
            let PlanResult::Found(plan) = &found.answered.outcome else { continue };
            if is_better && plan.trial.model == fragile.trial.model {
                let answered =
                    CoordinateAnswer { before: cheapest.answered.before, ..found.answered };
                return Rewrites { answered, fragile_plan: Some(fragile_plan), ..found };
            }
        }
        cheapest
    }

    fn search_rewrites(
        &self,
        searched: Program,
        settings: &Settings,
        budget: &Budget,
        watch: SeriesWatcher<'_, Coordination>,
    ) -> Result<Rewrites, Error> {
        let (sources, program) = (&self.model.sources, &searched);
        let has_own_faults = program.faults == self.model.program.faults;
        let with_faults = if has_own_faults { None } else { Some(classifier::analyze(program)) };
        let analysis = with_faults.as_ref().unwrap_or(&self.model.analysis);
        let (_, written) = read_model(&settings.inputs, &settings.options);
        let options = settings.limits.search_options();
        let watch = &mut |progress| watch(SeriesUpdate::Progress(progress));

        let wants_full = self.options.only == Some(PlanKind::FullRewrite);
        let answered = if wants_full {
            check_without_plan(program, analysis, budget, options, watch)
        } else {
            let criteria = PlanCriteria { prices: self.options.prices, wanted: &self.options.aims };
            find_rewrite(program, analysis, &written, criteria, budget, options, watch)
        };
        let answered = answered.map_err(|error| Error::failing_rule(sources, program, &error))?;

        // The answer compares the cheapest rewrite with the published one.
        let is_comparable =
            program.asks_for_confluence() && matches!(answered.outcome, PlanResult::Found(_));
        let mut full = None;
        if wants_full || (is_comparable && budget.check().is_ok()) {
            full = check_full_rewrite(program, analysis, &written, budget, options, watch);
        }
        if let Some(full) = &mut full
            && full.trial.failure.is_none()
        {
            full.trial.failure = super::trial::changed_property(
                program,
                &answered.channels,
                &full.plan,
                &full.trial.text,
            );
        }
        if wants_full && full.is_none() {
            let message = "the program has no stratified model, so there is no rewrite P(S)";
            let error = Diagnostic::new(codes::NO_STRATIFIED_MODEL, message)
                .help("`watershed classify -v` lists the rules that keep it out of DedalusS")
                .help("without `--full`, `coordinate` looks for an order that fixes some outcome");
            return Err(error.into());
        }

        let chosen = match &answered.outcome {
            PlanResult::Found(cheapest) => Some(&**cheapest),
            _ => full.as_ref().filter(|full| full.trial.failure.is_none()),
        };
        let robustness = chosen.map(|plan| check_robustness(program, &plan.trial, budget, options));
        let robustness = robustness.unwrap_or_default();
        Ok(Rewrites { program: searched, answered, full, robustness, fragile_plan: None })
    }
}
