//! The search for a rewrite as a document.

use crate::coordinate::answer::{
    CoordinateCase, PlanChange, aim_note, describe_aim, describe_check, describe_full_rewrite,
    describe_model, describe_price, describe_run, plan_name, regressions,
};
use crate::coordinate::rewrite::CoordinationPlan;
use crate::coordinate::{Coordinated, PlanResult};
use crate::keywords::CoordinateVerdict;
use dedalus::schedule::Schedule;
use itertools::Itertools;
use questions::view;
use questions::view::{advice, runs};
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use render::style::Tone;
use render::words::{conjoined, show_facts};

/// Returns the first line of the answer.
fn headline(case: &CoordinateCase<'_>) -> Headline {
    let verdict = case.verdict();
    let options = view::scope::given_options(case.program);
    if let Some(chosen) = case.chosen() {
        let fatal = case.robustness.regressions.iter().map(|regression| regression.kind.name());
        let fatal = fatal.map(|kind| format!("no {kind}")).collect_vec();
        let mut meaning = case.title(chosen) + &options;
        if !fatal.is_empty() {
            meaning += &format!(", if there is {}", conjoined(&fatal, usize::MAX));
        }
        if chosen.trial.model.as_ref().is_some_and(|model| model.is_empty()) {
            meaning += "; the outcome is empty";
        }
        return Headline::new(verdict, Tone::Good, meaning);
    }
    if verdict == CoordinateVerdict::Unneeded {
        let meaning =
            format!("all goals hold without a plan ({}){options}", case.answered.before.basis);
        return Headline::new(verdict, Tone::Good, meaning);
    }

    let meaning = if case.wants_full
        && let Some(full) = case.full
    {
        format!("the full rewrite is not known to work: {}", describe_check(&full.trial))
    } else if let PlanResult::NotFound(Some(bound)) = case.answered.outcome {
        let reason = advice::meaning(bound);
        format!("no plan is known to work, and some were not decided, because {reason}")
    } else {
        "none of the known rewrites makes all goals hold with an intended outcome".to_string()
    };
    Headline::new(verdict, Tone::Open, meaning)
}

/// Returns the answer, without the texts of the programs.
pub(super) fn document<'a>(case: &CoordinateCase<'a>) -> Document<'a> {
    let mut parts = vec![view::rows("answer", rows(case))];
    if let Some(chosen) = case.chosen() {
        parts.push(plan_part(case, chosen));
    }
    parts.extend(rejected_plans(case));
    parts.extend(diverging_runs(case));

    Document { headline: headline(case), parts, ..Document::default() }
}

fn rows(case: &CoordinateCase<'_>) -> Vec<LabeledRow> {
    let answered = case.answered;
    let before =
        format!("{}; a run takes {}", case.before().name(), describe_run(answered.measured));
    let mut rows = vec![LabeledRow::new("before", before)];
    let contested = show_facts(case.program, &answered.before.known.contested);
    if !contested.is_empty() {
        rows.push(LabeledRow::new("contested", Text::facts(contested)));
    }
    if let Some(aim) = &answered.aim {
        rows.push(LabeledRow::new("aim", describe_aim(aim)));
    }
    if let Some(model) = &answered.missed_model {
        let note = format!(
            "no run without faults ends with the stratified model, which has {}; `--full` tries \
             the rewrite P(S) to get that outcome",
            describe_model(model)
        );
        rows.push(LabeledRow::new("note", note));
    }

    if let Some(chosen) = case.chosen() {
        rows.extend(check_rows(case, chosen));
        rows.extend(effect_rows(case, chosen));
    } else {
        rows.extend(view::environment(case.program));
    }
    if !case.wants_full
        && let Some(full) = case.full
    {
        rows.push(LabeledRow::new("full P(S)", describe_full_rewrite(case, full)));
    }
    rows
}

/// Says what was checked about the chosen plan.
fn check_rows(case: &CoordinateCase<'_>, chosen: &Coordinated) -> Vec<LabeledRow> {
    let program = case.program;
    let trial = &chosen.trial;
    let after = format!("{}; a run takes {}", describe_check(trial), describe_run(trial.measured));
    let scope = if let Some(scope) = &case.robustness.proved_scope {
        &format!("{} (proved)", scope.trim_start_matches("for "))
    } else if program.faults.allow_any() {
        "this network, these facts and the faults below; more faults may need more"
    } else {
        "this network and these facts"
    };

    let mut rows = vec![LabeledRow::new("after", after), LabeledRow::new("holds for", scope)];
    let assumptions = case.robustness.assumptions.iter().cloned().map(Text::from);
    rows.extend(view::labeled("assumes", assumptions));
    if !program.properties.is_empty() {
        let properties =
            program.properties.iter().map(|property| program.show_property(property)).join(", ");
        rows.push(LabeledRow::new("satisfies", properties));
    }
    rows.extend(view::environment(program));
    if let Some(plan) = case.fragile_plan {
        let note = format!(
            "the program survives one such fault, so the plan must too, unlike the cheaper one \
             ({plan})"
        );
        rows.push(LabeledRow::new("note", note));
    }
    rows.extend(view::labeled("but", regressions(case).into_iter().map(Text::from)));
    rows
}

/// Says what the chosen plan leads to, and what it costs.
fn effect_rows(case: &CoordinateCase<'_>, chosen: &Coordinated) -> Vec<LabeledRow> {
    let trial = &chosen.trial;
    let mut rows = Vec::new();
    if let Some(outcome) = &trial.model {
        rows.push(LabeledRow::new("outcome", describe_model(outcome)));
    }
    let price = describe_price(chosen.price, case.prices);
    rows.push(LabeledRow::new("price", format!("{price}, an estimate of what the plan adds")));
    rows.push(LabeledRow::new("new rules", trial.rules_added.to_string()));

    if let Some(note) = aim_note(case) {
        rows.push(LabeledRow::new("note", note));
    }
    for &relation in &trial.silenced {
        let name = &case.program.relation(relation).name;
        let note =
            format!("in a simulated run, the plan suppresses at least one message of `{name}`");
        rows.push(LabeledRow::new("note", note));
    }
    rows
}

fn plan_part<'a>(case: &CoordinateCase<'_>, chosen: &Coordinated) -> DocumentPart<'a> {
    let describe = |change: PlanChange| {
        let span = case.program.rules[change.rule].span;
        Text::place(case.sources, span).and(format!(": {}", change.description))
    };
    let mut changes = case.changes(&chosen.plan).into_iter().map(describe).collect_vec();
    if changes.is_empty() {
        changes.push("events and messages are kept, and so need not be sent again".into());
    }
    if !chosen.trial.durable.is_empty() {
        let names = chosen.trial.durable.iter().sorted().join(", ");
        changes.push(format!("the new state must survive restarts: `durable {names};`").into());
    }
    DocumentPart::new("plan", vec![Block::List(changes)]).heading("Plan")
}

fn rejected_plans<'a>(case: &CoordinateCase<'_>) -> Option<DocumentPart<'a>> {
    let lines = case.rejected().map(|attempt| {
        let plan = plan_name(case.program, &case.answered.channels, &attempt.plan);
        let failure = attempt.failure.as_ref().map(ToString::to_string).unwrap_or_default();
        let places = waiting_places(case, &attempt.plan);
        format!("{}: {plan}{places}: {failure}", attempt.price.total(case.prices))
    });
    let items: Vec<Text> = lines.unique().map(Text::from).collect();
    if items.is_empty() || case.wants_full {
        return None;
    }

    let heading = "Other plans that do not work, or are not known to";
    Some(DocumentPart::new("cheaper plans", vec![Block::List(items)]).heading(heading))
}

/// Says which rules wait, as in " (cart.ded:30)", since plans can differ in nothing else.
fn waiting_places(case: &CoordinateCase<'_>, plan: &CoordinationPlan) -> String {
    let CoordinationPlan::Seals(sealing) = plan else { return String::new() };
    if sealing.points.is_empty() {
        return String::new();
    }
    let rules = sealing.points.iter().map(|&point| case.answered.channels.points[point].rule);
    let places = rules.map(|rule| case.sources.file_and_line(case.program.rules[rule].span));
    format!(" ({})", places.unique().join(", "))
}

/// Returns the two runs of the program without the plan. A terminal only names their race.
fn diverging_runs<'a>(case: &CoordinateCase<'a>) -> Vec<DocumentPart<'a>> {
    let Some(witness) = &case.answered.before.witness else { return Vec::new() };
    let race = format!("Without the plan, {}.", runs::dependence(case.program, Some(witness)));
    let text = DocumentPart::new("runs", vec![Block::Text(race.into())])
        .with_visibility(PartVisibility::InTerminal);

    let schedules =
        witness.schedules.each_ref().map(|schedule: &Schedule| schedule.show(case.program));
    let pictures = Block::Trace(runs::divergence(case.program, case.sources, witness));
    let commands =
        view::replay_or_save_steps(vec!["check".to_string()], &Default::default(), &schedules);
    let page = DocumentPart::new("runs", vec![pictures])
        .heading("Two runs of the program without the plan")
        .with_visibility(PartVisibility::OnPage);
    vec![text, page, view::replays(commands)]
}
