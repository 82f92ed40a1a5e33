//! The answer of `check` and `explore` as a document.

mod headline;
mod next;
mod size;
pub(crate) mod vacuous;
mod valuations;

pub(crate) use headline::named_violations;
pub use headline::{headline, violated_properties};

use crate::check::{CheckCase, CheckCommand, sizes};
use crate::json::Statistics;
use crate::view;
use crate::view::{AnswerRows, advice, classification, coverage, runs, scope};
use dedalus::program::{Program, Property, PropertyKind};
use itertools::Itertools;
use prover::ProofAssumption;
use render::document::{Block, Document, DocumentPart, LabeledRow, PartVisibility, Text};
use render::words::{conjoined, describe_facts};
use verify::knowledge::HoldsBy;
use verify::restriction::Restriction;
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, GoalStatus, Scope, Verdict};

/// The maximum number of properties or relations that a sentence names.
const MAX_NAMES: usize = 12;
/// The maximum number of outcomes that a page lists.
const MAX_MODELS: usize = 60;

/// Returns the whole answer, including the parts that only `--verbose` or a web page shows.
pub fn document<'a>(case: &CheckCase<'a>, statistics: &Statistics) -> Document<'a> {
    let CheckCase { program, sources, analysis, answer, .. } = *case;
    let is_about_outcome = is_about_outcome(case);
    let mut parts = traces(case);
    parts.extend(rows(case).into_parts());

    // Listing outcomes is the purpose of `explore`, but only a detail for `check`.
    let visibility = if case.command == CheckCommand::Explore {
        PartVisibility::Always
    } else {
        PartVisibility::Verbose
    };
    let mut background = background_rows(case);
    if is_about_outcome {
        background.push(classification::row(sources, analysis));
    }
    parts.push(view::rows("answer", background).with_visibility(visibility));
    let size = size::part(case);
    let explains_size = size.is_some();
    parts.extend(size);
    parts.extend(models(case).map(|part| part.with_visibility(visibility)));

    // What `--verbose` adds about the rules and the search.
    if is_about_outcome {
        parts.extend(classification::details(program, sources, analysis, PartVisibility::Verbose));
    }
    parts.extend(vacuous::firing_counts(case));
    let search = &answer.known.statistics;
    let mut search_rows = view::search(statistics, search);
    if !explains_size {
        search_rows.extend(size::symmetry_obstacles(case));
    }
    parts.push(view::rows("search", search_rows).with_visibility(PartVisibility::Verbose));
    parts.extend(view::jobs(program, &answer.jobs));

    let mut highlighted = Vec::new();
    if is_about_outcome {
        highlighted.extend(analysis.spans_of_points());
    }
    parts.push(DocumentPart::program(sources, highlighted));
    parts.extend(next::parts(case));

    Document {
        headline: headline(case),
        summary: summary(case),
        parts,
        statistics: view::statistics(statistics, Some(search)),
    }
}

/// Returns whether the verdict is about the outcome. Only then does the answer show the program's
/// class (its sublanguage) and its points of order (the literals that depend on message order),
/// since these say nothing about properties.
fn is_about_outcome(case: &CheckCase<'_>) -> bool {
    case.answer.goal_status(Goal::Outcome) != GoalStatus::NotAsked
        && case.answer.verdict != Verdict::Violated
}

/// Returns what a sentence calls these properties.
fn property_noun(properties: &[&Property]) -> &'static str {
    let are_invariants = properties.iter().all(|property| property.kind == PropertyKind::Never);
    match (are_invariants, properties.len()) {
        (true, 1) => "invariant",
        (true, _) => "invariants",
        (false, 1) => "property",
        (false, _) => "properties",
    }
}

/// Lists properties as in "`never two` and `finally done`".
fn property_names(program: &Program, properties: &[&Property]) -> String {
    let names: Vec<String> =
        properties.iter().map(|property| program.quote_property(property)).collect();
    conjoined(&names, MAX_NAMES)
}

/// Returns the sentences below the headline: what happens, and where.
fn summary(case: &CheckCase<'_>) -> Vec<Text> {
    let mut sentences = vacuous::all_unreached(case);
    sentences.extend(coverage::summary(case.program, case.sources, &case.answer.coverage));
    if let Some(sizes) = case.sizes
        && case.answer.verdict.is_positive()
    {
        let largest = sizes::describe(&sizes.current());
        sentences.push(format!("The details are for the largest size, {largest}.").into());
    }

    if !case.answer.violations.is_empty() {
        sentences.extend(violation_summary(case));
    } else if case.answer.witness.is_none() {
        sentences.extend(frontier_summary(case));
    }
    sentences
}

/// Points out what may be surprising about a counterexample to liveness.
fn violation_summary(case: &CheckCase<'_>) -> Vec<Text> {
    let mut sentences = Vec::new();
    let mut loop_steps = case.answer.violations.iter().flat_map(|run| &run.schedule.cycle);
    if loop_steps.any(|step| !step.waiting_loops.is_empty()) {
        sentences.push(
            "The system can stay busy forever, so `timely` does not hold its timers back.".into(),
        );
    }
    sentences.extend(vacuous::limit_of_violation(case));
    sentences
}

/// Says how many states were left to explore when the search reached a limit.
fn frontier_summary(case: &CheckCase<'_>) -> Option<Text> {
    let SearchStatistics { frontier, states, .. } = case.answer.known.statistics;
    if frontier == 0 || !matches!(case.answer.basis, Basis::Bound(_)) {
        return None;
    }
    let are = if frontier == 1 { "is" } else { "are" };
    let consequence = if case.answer.goal_status(Goal::Outcome) == GoalStatus::Open {
        "so confluence is undecided"
    } else {
        "so a counterexample may still exist"
    };
    Some(format!("{frontier} of the {states} states {are} not explored yet, {consequence}.").into())
}

/// Returns the traces. A divergence needs `--verbose` if there is another trace, and so does a
/// false lemma if a property is violated.
fn traces<'a>(case: &CheckCase<'a>) -> Vec<DocumentPart<'a>> {
    let mut parts = Vec::new();
    for subject in runs::case_traces(case) {
        let is_secondary = match subject.runs[0].property {
            Some((property, _)) => {
                !headline::named_violations(case).contains(&&property) && property.is_lemma()
            }
            None => !parts.is_empty(),
        };
        let shown = if is_secondary { PartVisibility::Verbose } else { PartVisibility::Always };
        parts.push(runs::part(subject).with_visibility(shown));
    }
    parts
}

/// Returns what is known about the goals, and on what the answer rests. A row is news unless the
/// headline or a trace has said it. The scope only matters for claims about all runs.
fn rows(case: &CheckCase<'_>) -> AnswerRows {
    let CheckCase { program, sources, answer, .. } = *case;
    let mut rows = goal_rows(case);
    let lists_outcomes =
        case.command == CheckCommand::Explore || answer.verdict != Verdict::Diffluent;
    rows.add(lists_outcomes, outcome_rows(case));

    let is_about_all_runs = |goal: Goal| {
        answer.goal_status(goal).holds() == Some(!goal.is_reachability(program))
            && !view::is_implicit_key(program, goal)
    };
    let has_scope = case.is_verified()
        || case.command == CheckCommand::Explore
        || answer.goals.iter().any(is_about_all_runs);
    let headline_has_limits =
        case.is_verified() && answer.scope == Scope::ThisInstance && case.sizes.is_none();
    rows.add(true, view::network(program));
    rows.add(has_scope, view::scheduling(program));
    rows.add(has_scope && !headline_has_limits, view::limits(program));

    if let Some(searched) = case.valuations {
        rows.add(true, valuations::summary_rows(searched));
        if case.command == CheckCommand::Explore || answer.verdict == Verdict::Inconclusive {
            rows.add(true, valuations::case_rows(searched));
        }
    }
    let is_basis_news = match answer.basis {
        Basis::Theorem(_) | Basis::Bound(_) => true,
        Basis::Runs => case.command == CheckCommand::Explore,
        Basis::Explored => false,
    };
    rows.add(is_basis_news, basis_rows(case));
    if answer.scope == Scope::AllInstances {
        rows.add(true, [LabeledRow::new("inputs", classification::inputs(program))]);
    }

    let restrictions = answer.restrictions.iter().filter(|restriction| !has_own_row(restriction));
    rows.add(has_scope, scope::rows(program, sources, restrictions));
    let unexamined = scope::unexamined(sources, &answer.known.unaudited_rules);
    rows.add(has_scope, scope::audit_row(&unexamined, answer.known.is_audit_cut_short));
    rows
}

/// Returns whether [`view::environment`] already shows a restriction.
fn has_own_row(restriction: &Restriction) -> bool {
    use Restriction::{Assumed, Connections, Drift, Shorter, SortedSends, Timely};
    matches!(
        restriction,
        Assumed(
            ProofAssumption::Serial(..)
                | ProofAssumption::Fifo
                | ProofAssumption::Causal
                | ProofAssumption::InputLimit(_)
        ) | SortedSends(_)
            | Shorter(..)
            | Connections
            | Drift(_)
            | Timely
    )
}

/// Returns a row for each goal. If confluence is the only one, the headline says it all.
fn goal_rows(case: &CheckCase<'_>) -> AnswerRows {
    let program = case.program;
    let mut rows = AnswerRows::default();
    for (index, property) in program.properties.iter().enumerate() {
        let goal = Goal::Property(index);
        rows.add(
            is_news(case, goal),
            [view::property(program, property, &describe_status(case, goal))],
        );
    }
    let unchecked = program.premises.hinted_lemmas();
    if unchecked > 0 {
        let text =
            format!("{unchecked} not checked, because only `prove` reads lemmas about states");
        rows.add(case.is_verified(), [LabeledRow::new("lemmas", text)]);
    }
    if program.asks_for_confluence() && !program.properties.is_empty() {
        rows.add(
            is_news(case, Goal::Outcome),
            [LabeledRow::new("outcome", describe_status(case, Goal::Outcome))],
        );
    }
    rows
}

/// Returns whether the status of a goal adds something to the headline.
fn is_news(case: &CheckCase<'_>, goal: Goal) -> bool {
    let CheckCase { program, answer, .. } = *case;
    let status = answer.goal_status(goal);
    if answer.coverage.is_untested(goal) {
        return false;
    }
    let Goal::Property(index) = goal else {
        let is_in_headline = matches!(answer.verdict, Verdict::Confluent | Verdict::Diffluent);
        return !is_in_headline || is_more_general(case, status);
    };

    let property = &program.properties[index];
    let is_among = |named: Vec<&Property>| named.iter().take(MAX_NAMES).contains(&property);
    match status {
        GoalStatus::Fails => !is_among(headline::named_violations(case)),
        GoalStatus::FailsFor(_) => true,
        // An open key is worth a row only if it is all that stands in the way of a verdict.
        GoalStatus::Open if program.is_implicit_key(property) => {
            let mut open =
                answer.goals.iter().filter(|&goal| answer.goal_status(goal) == GoalStatus::Open);
            answer.verdict == Verdict::Inconclusive
                && open.all(|goal| view::is_implicit_key(program, goal))
        }
        _ if program.is_implicit_key(property) => false,
        GoalStatus::Holds(_) if answer.verdict == Verdict::Holds => {
            !is_among(headline::named_holding(case)) || is_more_general(case, status)
        }
        GoalStatus::Holds(_) | GoalStatus::Open | GoalStatus::NotAsked => true,
    }
}

/// Returns whether a goal is known for more instances than the headline covers.
fn is_more_general(case: &CheckCase<'_>, status: GoalStatus<'_>) -> bool {
    let headline_covers_all =
        case.answer.verdict == Verdict::Confluent && case.answer.scope == Scope::AllInstances;
    matches!(status, GoalStatus::Holds(HoldsBy::Theorem(_))) && !headline_covers_all
}

fn describe_status(case: &CheckCase<'_>, goal: Goal) -> String {
    let (holds, fails) = match goal {
        Goal::Outcome => ("confluent", "diffluent"),
        Goal::Property(_) => ("holds", "violated"),
    };
    match case.answer.goal_status(goal) {
        _ if case.answer.coverage.is_untested(goal) => Verdict::Vacuous.name().to_string(),
        GoalStatus::NotAsked => "not checked, because `--property` does not select it".to_string(),
        GoalStatus::Open => match case.answer.known.bound() {
            Some(bound) if case.answer.verdict != Verdict::Inconclusive => {
                format!("open, because {}", advice::meaning(bound))
            }
            _ => "open".to_string(),
        },
        GoalStatus::Holds(HoldsBy::Explored) => holds.to_string(),
        GoalStatus::Holds(HoldsBy::Confluence) => {
            format!("{holds}, because it reads only the outcome, and holds in one replayed run")
        }
        GoalStatus::Holds(HoldsBy::Theorem(theorem)) if theorem.is_proof() => {
            format!("{holds} ({})", theorem.basis())
        }
        GoalStatus::Holds(HoldsBy::Theorem(theorem)) => {
            format!("{holds} for any number of nodes and any input ({})", theorem.basis())
        }
        GoalStatus::Fails => fails.to_string(),
        GoalStatus::FailsFor(inputs) => format!("{fails} for `{inputs}`"),
    }
}

/// Returns the rows about the facts on which runs differ.
pub(crate) fn outcome_rows(case: &CheckCase<'_>) -> Vec<LabeledRow> {
    let program = case.program;
    let known = &case.answer.known;
    if !program.asks_for_confluence() && known.certain.is_none() {
        return Vec::new();
    }

    let mut rows = Vec::new();
    if !known.contested.is_empty() {
        rows.push(LabeledRow::new(
            "contested",
            Text::facts(describe_facts(program, &known.contested)),
        ));
    }
    if !known.chosen.is_empty() {
        let facts = describe_facts(program, &known.chosen);
        rows.push(LabeledRow::new("chosen", view::facts(facts, &cause_of_choices(program))));
    }
    if !known.undecided.is_empty() {
        let facts = describe_facts(program, &known.undecided);
        rows.push(LabeledRow::new("undecided", view::facts(facts, "perhaps contested")));
    }
    rows
}

/// Says why facts can differ between runs without making the program diffluent.
fn cause_of_choices(program: &Program) -> String {
    let mut causes = Vec::new();
    if program.compares_inputs() {
        causes.push("the inputs".to_string());
        if program.faults.allow_any() {
            causes.push("a race after an input that only a fault enables".to_string());
        }
    }
    if !program.choices.is_empty() {
        let names = program.choices.iter().map(|&id| &program.relation(id).name).join(", ");
        causes.push(format!("a race, as `choice {names}` allows"));
    }
    format!("decided by {}", causes.join(" or by "))
}

/// Returns the rows about the outcome that only `explore` and `--verbose` show.
pub(crate) fn background_rows(case: &CheckCase<'_>) -> Vec<LabeledRow> {
    let program = case.program;
    let known = &case.answer.known;
    let is_single_instance = case.valuations.is_none();
    let mut rows = Vec::new();
    if let Some(certain) = &known.certain {
        let what = match program.faults.crashes {
            0 => "permanently true in every fair run",
            _ => "permanently true in every fair run in which its node does not crash",
        };
        let what = format!("{what}{}", valuations::of_one_valuation(case.valuations));
        rows.push(LabeledRow::new("certain", view::facts(describe_facts(program, certain), &what)));
    } else if case.answer.verdict == Verdict::Confluent && is_single_instance {
        let reason = if program.choices.is_empty() && !program.compares_inputs() {
            "the outcome is too large for the limits"
        } else {
            "the verdict did not need a list of outcomes"
        };
        rows.push(LabeledRow::new("certain", format!("not computed: {reason}")));
    }

    if known.models_found > 1 {
        let least = if known.models_complete { "" } else { "at least " };
        let meaning =
            "an ultimate model is the set of output facts that become permanently true in a run";
        let crashed =
            if program.faults.crashes > 0 { ", except those of crashed nodes" } else { "" };
        rows.push(LabeledRow::new(
            "models",
            format!("{least}{} ultimate models ({meaning}{crashed})", known.models_found),
        ));
    }
    rows
}

/// Lists the outcomes that were found, if there are several.
fn models<'a>(case: &CheckCase<'_>) -> Option<DocumentPart<'a>> {
    let known = &case.answer.known;
    if known.models.len() < 2 {
        return None;
    }
    let models = Vec::from_iter(
        known.models.iter().map(|model| describe_facts(case.program, model)).sorted(),
    );
    let omitted = models.len().saturating_sub(MAX_MODELS);
    let mut items: Vec<Text> = models.into_iter().take(MAX_MODELS).map(Text::facts).collect();
    if omitted > 0 {
        items.push(format!("and {omitted} more").into());
    }
    let heading = format!("Ultimate models{}", valuations::of_one_valuation(case.valuations));
    Some(DocumentPart::new("ultimate models", vec![Block::List(items)]).heading(heading))
}

/// Says what the verdict rests on.
fn basis_rows(case: &CheckCase<'_>) -> Vec<LabeledRow> {
    let CheckCase { program, answer, .. } = *case;
    let is_shown_by_examples = answer.verdict == Verdict::Holds
        && answer.goals.iter().all(|goal| goal.is_reachability(program));

    let text = match answer.basis {
        Basis::Theorem(theorem) => return view::basis_rows(&[theorem], ""),
        basis if is_shown_by_examples => {
            let each = if answer.examples.is_empty() { " in each case" } else { "" };
            format!("{basis}: a replayed run proves each property{each}")
        }
        Basis::Explored => format!("explored: exhaustive search, for {}", explored_inputs(case)),
        Basis::Runs if answer.verdict.all_goals_hold() => {
            "runs: all fair runs have one outcome, and a replayed run shows what it is".to_string()
        }
        Basis::Runs if answer.witness.is_none() && answer.violations.is_empty() => {
            "runs: all runs are covered for the violated property, but not for the others"
                .to_string()
        }
        Basis::Runs => {
            let evidence = if answer.witness.is_none() {
                "a replayed run proves the verdict"
            } else if case.command == CheckCommand::Explore {
                "these runs prove the verdict (further facts may be contested)"
            } else {
                "these runs prove the verdict (`explore` finds all contested facts)"
            };
            format!("runs: the search stopped early, but {evidence}")
        }
        basis @ Basis::Bound(_) => basis.to_string(),
    };
    vec![LabeledRow::new("basis", text)]
}

fn explored_inputs(case: &CheckCase<'_>) -> &'static str {
    let is_complete = case.answer.known.stop_reason.is_none();
    match case.valuations {
        Some(searched) if is_complete && searched.answered.is_some() => "these values",
        Some(_) if is_complete => "every case of the unknown inputs",
        _ => "this network and these inputs only",
    }
}
