//! Finds the goals that hold without having been put to the test (semantics §3, *Vacuity*).
//!
//! If `b` waits for two votes but only `a` ever sends one, then `never two_leaders` holds because
//! nobody is elected. This is *antecedent failure* (Beer, Ben-David, Eisner and Rodeh, "Efficient
//! Detection of Vacuity in ACTL Formulas", CAV 1997), and makes the verdict `vacuous`. A goal is
//! untested if
//!
//! - something that each violation needs never happens ([`antecedents`]),
//! - what a liveness property waits to see gone [passes by itself](passing_premises),
//! - there is nothing for runs or replicas to differ in ([`outcomes`], [`initial_state`]),
//! - a race decides which inputs are possible ([`racing_inputs`]), or
//! - a crash hides its premise ([`crashes`]).
//!
//! Each of these must be *shown*, from the rules alone or by a search. What would take too much
//! work to find out leaves the verdict as it is. Nothing here can lead to a yes, or undo a no.

mod antecedents;
mod crashes;
mod initial_state;
mod outcomes;
mod passing_premises;
mod racing_inputs;

use super::vacuous::rules::contributing_rules;
use super::vacuous::{dead_rules, never_given};
use super::view::vacuous::never_fires;
use antecedents::Antecedent;
use classifier::Analysis;
use dedalus::diagnostic::codes;
use dedalus::program::{FaultLimits, Program, Promise, Property, PropertyKind, RelationId, Rule};
use dedalus::source::{SourceMap, Span};
use explorer::reduction::Reductions;
use model::PossibleFacts;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use verify::answer::{GoalCoverage, UntestedGoal};
use verify::probe::{BodyTruth, Prober};
use verify::problem::Goals;
use verify::read::AnalyzedProgram;
use verify::read::open::OpenProgram;
use verify::valuations::DecidedCase;
use verify::{Evidence, Goal};

/// With more cases of unknown inputs than this, only the rules can show that a goal is untested.
const MAX_CASES: usize = 64;

/// The instances for which the goals are known to hold.
#[derive(Debug, Clone, Copy)]
pub enum CoveredInstances<'a> {
    /// The program's own instance, with what is known about its outcomes.
    Own(&'a Evidence),
    /// All values of the unknown inputs. The cases cover them, unless there are none.
    Valuations(&'a OpenProgram, &'a [DecidedCase]),
    /// Every network and input, of which one instance says nothing.
    All,
}

/// Goals that hold, and the means to find out whether they were put to the test.
#[derive(Debug, Clone, Copy)]
pub struct HoldingGoals<'a> {
    /// The program, with the faults that were allowed.
    pub model: &'a AnalyzedProgram,
    /// The goals.
    pub goals: &'a Goals,
    /// The instances for which they hold.
    pub instances: CoveredInstances<'a>,
    /// The reductions that searches may use.
    pub reductions: Reductions,
    /// The number of transitions behind the verdict, which limits the further work.
    pub transitions: usize,
    /// The limits of the user.
    pub budget: &'a Budget,
}

impl HoldingGoals<'_> {
    /// Returns how far the goals were put to the test.
    pub fn coverage(&self) -> GoalCoverage {
        let AnalyzedProgram { sources, program, .. } = self.model;
        let mut goals = self.goals.clone();
        goals.retain(|goal| can_be_untested(program, goal) && !is_allowed(sources, program, goal));
        if goals.is_empty() {
            return GoalCoverage::default();
        }
        tracing::info!("the goals hold; finding out whether they were put to the test");

        let mut coverage = match self.instances {
            CoveredInstances::Own(known) => self.of_own_instance(&goals, known),
            CoveredInstances::Valuations(open, cases) => self.of_all_cases(&goals, open, cases),
            CoveredInstances::All => self.of_all_instances(&goals),
        };

        // One pair of runs shows these two, so any instance will do.
        let is_real_instance = !matches!(self.instances, CoveredInstances::Valuations(..));
        goals.retain(|goal| !coverage.is_untested(goal));
        let sample = self.last_case();
        if let Some(program) = if is_real_instance { Some(program) } else { sample.as_ref() } {
            let instance = self.subject(program, &self.model.analysis, Depth::Runs);
            coverage.untested.extend(goals.iter().filter_map(|goal| match goal {
                Goal::Outcome => racing_inputs::find(&instance, self.known()),
                Goal::Property(index) => crashes::find(&instance, index),
            }));
        }

        // The warnings about single rules have their own comments, which say the same.
        let codes = [codes::UNTESTED_GOAL, codes::CANNOT_FAIL, codes::VACUOUS_PROPERTY];
        coverage.untested.retain(|it| !codes.iter().any(|&code| sources.allows(code, it.span)));
        coverage
    }

    fn known(&self) -> Option<&Evidence> {
        if let CoveredInstances::Own(known) = self.instances { Some(known) } else { None }
    }

    /// Returns the program with the values of the last case, which has the most facts.
    fn last_case(&self) -> Option<Program> {
        let CoveredInstances::Valuations(open, cases) = self.instances else { return None };
        let read = open.with_valuation(&cases.last()?.sample.valuation(open));
        read.program.map(|(program, _)| program)
    }

    fn subject<'s>(
        &'s self,
        program: &'s Program,
        analysis: &'s Analysis,
        depth: Depth,
    ) -> Subject<'s> {
        let HoldingGoals { reductions, transitions, budget, .. } = *self;
        let prober = Prober { program, reductions, transitions, is_confluent: false, budget };
        Subject { sources: &self.model.sources, program, analysis, prober, depth }
    }

    fn of_own_instance(&self, goals: &Goals, known: &Evidence) -> GoalCoverage {
        let AnalyzedProgram { program, analysis, .. } = self.model;
        let mut subject = self.subject(program, analysis, Depth::Runs);
        subject.prober.is_confluent = known.rests_on_one_run();
        let mut coverage = subject.coverage(goals, Some(known), &mut MetAntecedents::new());

        // A goal about recovery waits for a check with faults. That is fine beside other goals.
        let is_anything_tested = coverage.untested.len() < goals.count();
        coverage.untested.retain_mut(|untested| {
            let Goal::Property(index) = untested.goal else { return true };
            let puts_to_test = |(faults, _): &(FaultLimits, String)| {
                let faulty = Program { faults: faults.clone(), ..program.clone() };
                self.subject(&faulty, analysis, Depth::Runs).is_seen_tested(index)
            };
            let mut candidates = missing_faults(program).into_iter().chain(network_faults(program));
            let Some((_, options)) = candidates.find(puts_to_test) else { return true };
            untested.help = format!("add `{options}`, since only a fault can make it true");
            untested.cause = None;
            if is_anything_tested {
                coverage.needing_faults.push(untested.goal);
            }
            !is_anything_tested
        });
        coverage
    }

    /// An antecedent fails if it does in every case, even with the faults that the program is
    /// written for. All valuations of a case have the same runs apart from their values, so one is
    /// enough to tell whether a relation has any facts.
    fn of_all_cases(
        &self,
        goals: &Goals,
        open: &OpenProgram,
        cases: &[DecidedCase],
    ) -> GoalCoverage {
        let by_rules = match open.derived_relation_with_unknowns() {
            None => self.of_all_instances(goals),
            Some(_) => GoalCoverage::default(),
        };
        let cover_all =
            (1..=MAX_CASES).contains(&cases.len()) && never_given(open, cases).is_empty();
        if !cover_all || !by_rules.untested.is_empty() {
            return by_rules;
        }

        let depth = if open.unknowns.constants.is_empty() { Depth::Runs } else { Depth::Relations };
        let mut suspects = goals.clone();
        let mut untested = Vec::new();
        let mut met = MetAntecedents::new();
        for case in cases.iter().rev() {
            let read = open.with_valuation(&case.sample.valuation(open));
            let Some((mut program, analysis)) = read.program else { return by_rules };
            if let Some((faults, _)) = missing_faults(&program) {
                program.faults = faults;
            }
            let subject = self.subject(&program, &analysis, depth);
            untested = subject.coverage(&suspects, None, &mut met).untested;
            suspects.retain(|goal| untested.iter().any(|it| it.goal == goal));
            if suspects.is_empty() {
                break;
            }
        }
        // The cause may be another one in each case.
        untested.iter_mut().for_each(|it| it.cause = None);
        GoalCoverage { untested, ..by_rules }
    }

    fn of_all_instances(&self, goals: &Goals) -> GoalCoverage {
        let (program, analysis) = match &self.model.analysis.any_size {
            None => (&self.model.program, &self.model.analysis),
            Some(Ok(general)) => (&general.program, &general.analysis),
            Some(Err(_)) => return GoalCoverage::default(),
        };
        self.subject(program, analysis, Depth::Rules).coverage(
            goals,
            None,
            &mut MetAntecedents::new(),
        )
    }
}

/// What may serve to show that something never happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Depth {
    /// Only the rules, which speak for all instances.
    Rules,
    /// Also the runs of the instance, but only to tell whether a relation has any facts.
    Relations,
    /// Also the runs of the instance.
    Runs,
}

/// The antecedents that are not known to fail in all instances so far, each by its position and
/// whether it may be the bad event.
type MetAntecedents = BTreeSet<(Span, bool)>;

/// One program whose goals are examined.
struct Subject<'a> {
    sources: &'a SourceMap,
    program: &'a Program,
    analysis: &'a Analysis,
    prober: Prober<'a>,
    depth: Depth,
}

impl Subject<'_> {
    fn coverage(
        &self,
        goals: &Goals,
        known: Option<&Evidence>,
        met: &mut MetAntecedents,
    ) -> GoalCoverage {
        let mut coverage = GoalCoverage::default();
        for &index in &goals.properties {
            let untested = outcomes::trivial_convergence(self, index)
                .or_else(|| self.failed_antecedent(index, met))
                .or_else(|| passing_premises::find(self, index));
            coverage.untested.extend(untested);
        }
        if goals.outcome {
            outcomes::examine(self, known, &mut coverage);
        }
        coverage
    }

    /// Finds out whether the bodies of some rules are ever true.
    fn truths(&self, probes: &[Rule]) -> Vec<BodyTruth> {
        let possible = PossibleFacts::of(self.program);
        let mut open = probes.to_vec();
        open.retain(|probe| possible.may_fire(probe));
        let can_run = self.depth != Depth::Rules && !self.program.nodes.is_empty();
        let mut probed = if can_run { self.prober.probe(&open) } else { Vec::new() }.into_iter();

        let truth = |probe| match possible.may_fire(probe) {
            true => probed.next().unwrap_or(BodyTruth::Unknown),
            false => BodyTruth::Never,
        };
        probes.iter().map(truth).collect()
    }

    fn failed_antecedent(&self, index: usize, met: &mut MetAntecedents) -> Option<UntestedGoal> {
        let needs = antecedents::of_property(self, &self.program.properties[index]);
        let truths = needs.truths(self);
        let key = |(antecedent, _): &(&Antecedent, _)| (antecedent.span, antecedent.may_be_bad);
        met.extend(truths.iter().filter(|(_, truth)| *truth != BodyTruth::Never).map(key));
        let Antecedent { relation, span, reason, .. } =
            needs.first_failure(|index| !met.contains(&key(&truths[index])))?;

        // The author knows that a rule on the way to this atom never fires.
        let is_meant = |rule: &&Rule| self.sources.allows(codes::VACUOUS_PROPERTY, rule.span);
        if contributing_rules(self.program, *relation).iter().any(is_meant) {
            return None;
        }

        let kind = self.program.properties[index].kind;
        let help = if kind == PropertyKind::Never {
            "make sure that this can happen, with other inputs or more nodes if necessary"
        } else {
            "make sure that this can happen, or use `never` if it must not"
        };
        Some(UntestedGoal {
            goal: Goal::Property(index),
            reason: reason.clone(),
            span: *span,
            cause: self.cause_of_emptiness(*relation),
            help: help.to_string(),
        })
    }

    /// Returns whether runs are known in which all that a violation of a property needs happens.
    fn is_seen_tested(&self, index: usize) -> bool {
        if outcomes::trivial_convergence(self, index).is_some()
            || passing_premises::find(self, index).is_some()
        {
            return false;
        }
        let needs = antecedents::of_property(self, &self.program.properties[index]);
        let truths = needs.truths(self);
        needs
            .first_failure(|index| !matches!(truths[index], (_, BodyTruth::Sometimes(_))))
            .is_none()
    }

    /// Returns the rule that never fires and best explains why a relation lacks facts.
    fn cause_of_emptiness(&self, relation: RelationId) -> Option<(Span, String)> {
        if self.depth != Depth::Runs || self.program.nodes.is_empty() {
            return None;
        }
        let dead = dead_rules::root_cause(self.program, &self.prober, relation)?;
        Some((dead.rule.span, never_fires(self.program, self.sources, &dead)))
    }
}

/// Returns whether a goal is a declared claim about all runs. Keys, seals and lemmas only describe
/// the program, and a stated outcome is examined as part of confluence.
fn can_be_untested(program: &Program, goal: Goal) -> bool {
    let Goal::Property(index) = goal else {
        // A program that promises something about its rules gets the question of confluence
        // without asking for it.
        let is_about_rules = |property: &Property| match property.promise {
            Some(Promise::Key(relation)) if program.is_edb(relation) => false,
            _ => !program.is_implicit_key(property),
        };
        return program.outputs_declared || !program.properties.iter().any(is_about_rules);
    };
    let property = &program.properties[index];
    property.promise.is_none()
        && property.kind != PropertyKind::Reachable
        && program.stated_outcome(property.relation).is_none()
}

/// Returns whether a goal has `// allow: vacuous`. Confluence may have no declaration, so it takes
/// a comment on any item that does not belong to a property.
pub fn is_allowed(sources: &SourceMap, program: &Program, goal: Goal) -> bool {
    let belongs_to = |item, index: usize| {
        let property = &program.properties[index];
        let rules = program.rules_deriving(property.relation).map(|rule| rule.span);
        rules.chain([property.span]).any(|span| span.starts_within(item))
    };
    sources.items_allowing(codes::UNTESTED_GOAL).any(|item| match goal {
        Goal::Property(index) => belongs_to(item, index),
        Goal::Outcome => !(0..program.properties.len()).any(|index| {
            can_be_untested(program, Goal::Property(index)) && belongs_to(item, index)
        }),
    })
}

/// Returns the limits with one more kind of fault for each that the program is written for, but
/// does not allow, and the options that add them. Returns `None` if there is no such kind.
fn missing_faults(program: &Program) -> Option<(FaultLimits, String)> {
    let has_durable = program.durable.iter().any(|&relation| !program.is_helper(relation));
    let mut faults = program.faults.clone();
    let mut options = Vec::new();
    if faults.disconnects == 0 && program.connections().is_some() {
        faults.disconnects = 1;
        options.push("--disconnects 1");
    }
    if faults.restarts == 0 && (has_durable || program.environment.restarted.is_some()) {
        faults.restarts = 1;
        options.push("--restarts 1");
    }
    if faults.crashes == 0 && program.environment.crashed.is_some() {
        faults.crashes = 1;
        options.push("--crashes 1");
    }
    if options.is_empty() { None } else { Some((faults, options.join(" "))) }
}

/// Returns the limits with a lost message, and with a doubled one, unless they allow that already.
/// Each comes with the option that adds it.
fn network_faults(program: &Program) -> Vec<(FaultLimits, String)> {
    let faults = &program.faults;
    let mut more = Vec::new();
    if program.connections().is_some() {
        return more;
    }
    if faults.omissions == 0 {
        more.push((FaultLimits { omissions: 1, ..faults.clone() }, "--omissions 1".into()));
    }
    if faults.duplications == 0 {
        more.push((FaultLimits { duplications: 1, ..faults.clone() }, "--duplications 1".into()));
    }
    more
}
