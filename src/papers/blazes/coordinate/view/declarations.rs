//! The search for declarations as a document.

use crate::coordinate::Coordination;
use crate::coordinate::answer::CoordinateCase;
use crate::coordinate::declarations::{
    DeclarationAnswer, DeclarationPlan, DeclarationResult, Objection, RejectedDeclarations,
};
use dedalus::program::FaultKind;
use dedalus::program::guarantee::Guarantee;
use dedalus::schedule::Schedule;
use itertools::Itertools;
use questions::series::{Counterexample, CounterexampleRuns};
use questions::view::{self, advice};
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use render::style::Tone;
use render::words::{conjoined, counted};
use semantics::budget::Bound;
use std::sync::Arc;
use witness::decision::DecisionKind;

/// The maximum number of goals that a row names.
const MAX_GOALS: usize = 8;

/// Without `--verbose`, an answer without a plan shows at most this many objections of a kind.
const MAX_OBJECTIONS: usize = 2;

/// Returns the answer, without the texts of the programs.
pub(crate) fn document<'a>(answer: &Coordination, searched: &'a DeclarationAnswer) -> Document<'a> {
    let mut parts = vec![view::rows("answer", rows(answer, searched))];
    match &searched.result {
        DeclarationResult::Works(plan) | DeclarationResult::Open(plan, _) => {
            for declaration in &plan.declarations {
                let Some(excluded) = &declaration.excludes else { continue };
                let condition = format!("Without `{}`", declaration.text);
                parts.push(objection_part(&condition, excluded));
            }
        }
        DeclarationResult::Impossible(conflict) => parts.extend(conflict_parts(conflict)),
    }

    parts.extend(rejected_plans(searched));
    if answer.coverage.untested.is_empty() {
        parts.push(view::next(Vec::new(), &next_steps(answer, searched)));
    }
    Document { headline: headline(answer, searched), parts, ..Document::default() }
}

fn headline(answer: &Coordination, searched: &DeclarationAnswer) -> Headline {
    let options = view::scope::given_options(&answer.model.program);
    let (tone, meaning) = match (&searched.result, answer.bound) {
        (DeclarationResult::Works(plan), _) if plan.declarations.is_empty() => {
            (Tone::Good, format!("all goals hold without a plan{options}"))
        }
        (DeclarationResult::Works(plan), _) if !searched.warnings.is_empty() => {
            let plan = plan.name();
            (Tone::Open, format!("all goals hold with `{plan}`{options}, but not every rule fires"))
        }
        (DeclarationResult::Works(plan), _) => {
            (Tone::Good, format!("all goals hold with `{}`{options}", plan.name()))
        }
        (DeclarationResult::Open(_, first), latest) => {
            let bound = latest.unwrap_or(*first);
            (Tone::Open, advice::no_answer(bound, advice::meaning(bound)))
        }
        (DeclarationResult::Impossible(_), Some(bound)) => {
            let reason = advice::meaning(bound);
            (
                Tone::Open,
                format!("no declaration helps, and a rewrite is undecided, because {reason}"),
            )
        }
        (DeclarationResult::Impossible(_), None) if !answer.options.aims.is_empty() => {
            (Tone::Open, "none of the known plans leads to the requested outcome".to_string())
        }
        (DeclarationResult::Impossible(conflict), None) => (Tone::Bad, describe_conflict(conflict)),
    };
    Headline::new(answer.verdict(), tone, meaning)
}

fn describe_conflict(conflict: &[Arc<RejectedDeclarations>]) -> String {
    let goals = conflict.iter().filter_map(|rejected| match &rejected.objection {
        Objection::Refuted(counterexample) => Some(counterexample.quoted_goal()),
        Objection::Unreachable(name) => Some(format!("`reachable {name}`")),
        Objection::Disables(_) | Objection::MissesAim { .. } | Objection::RuntimeError => None,
    });
    let goals = conjoined(&Vec::from_iter(goals.unique()), MAX_GOALS);
    if disables_protocol(conflict) {
        format!(
            "no guarantees that a plan can add make {goals} hold without disabling the protocol"
        )
    } else {
        format!("no guarantees that a plan can add make {goals} hold")
    }
}

fn disables_protocol(conflict: &[Arc<RejectedDeclarations>]) -> bool {
    conflict.iter().any(|rejected| matches!(rejected.objection, Objection::Disables(_)))
}

fn rows(answer: &Coordination, searched: &DeclarationAnswer) -> Vec<LabeledRow> {
    let mut rows = vec![LabeledRow::new("goals", conjoined(&searched.goals, MAX_GOALS))];
    match &searched.result {
        DeclarationResult::Works(plan) => {
            if !plan.declarations.is_empty() {
                let price = format!("{}; no cheaper plan works", plan.price);
                rows.push(LabeledRow::new("price", price));
            }
            let nodes = counted(answer.model.program.nodes.len() as u64, "node");
            let scope = if answer.model.program.faults.allow_any() {
                format!("{nodes} and the faults below; more nodes or more faults may need more")
            } else {
                format!("this network of {nodes}; a larger one may need more")
            };
            rows.push(LabeledRow::new("holds for", scope));
            if let Some(certain) = searched.certain.as_ref().filter(|facts| !facts.is_empty()) {
                rows.push(LabeledRow::new("certain", Text::facts(certain.clone())));
            }
        }
        DeclarationResult::Open(plan, _) if plan.declarations.is_empty() => {
            rows.push(LabeledRow::new("so far", "no counterexample, even without a plan"));
        }
        DeclarationResult::Open(plan, _) => {
            let text =
                format!("no counterexample with `{}`, and nothing cheaper works", plan.name());
            rows.push(LabeledRow::new("so far", text));
        }
        DeclarationResult::Impossible(_) => {
            let text = "`serial` for whole roles, `fifo` without `by`, `causal`, `durable`, \
                        `timely` and orders of timers";
            rows.push(LabeledRow::new("tried", text));
            if let Some(inputs) = answer.rewrite_obstacle {
                let text = format!("not tried, because they need fixed facts instead of {inputs}");
                rows.push(LabeledRow::new("rewrites", text));
            }
        }
    }

    if let Some(case) = answer.rewrites() {
        rows.push(rewrites_row(&case));
    }
    rows.extend(view::network(&answer.model.program));
    rows.extend(view::environment(&answer.model.program));
    rows
}

fn rewrites_row(case: &CoordinateCase<'_>) -> LabeledRow {
    let failures = Vec::from_iter(case.rejected().flat_map(|attempt| &attempt.failure));
    let undecided = failures.iter().filter_map(|failure| failure.bound()).count();
    let failed = failures.len() - undecided;
    let text = if failures.is_empty() {
        "none applies".to_string()
    } else if undecided == 0 {
        format!("{failed} tried in vain, which `--only rewrites` lists")
    } else {
        format!("{failed} tried in vain and {undecided} undecided; `--only rewrites` tries longer")
    };
    LabeledRow::new("rewrites", text)
}

fn conflict_parts<'a>(conflict: &'a [Arc<RejectedDeclarations>]) -> Vec<DocumentPart<'a>> {
    let mut parts = Vec::new();
    let mut kinds = Vec::new();
    for rejected in conflict {
        let condition = match conflict {
            [_] => "With any of these guarantees".to_string(),
            _ => with_plan(&rejected.plan),
        };
        let mut part = objection_part(&condition, rejected);

        let kind = std::mem::discriminant(&rejected.objection);
        if kinds.iter().filter(|&&earlier| earlier == kind).count() >= MAX_OBJECTIONS {
            part.shown = PartVisibility::Verbose;
        }
        kinds.push(kind);
        parts.push(part);
    }

    if parts.iter().any(|part| part.shown == PartVisibility::Verbose) {
        let note =
            format!("It takes {} checks to rule out every plan; `-v` shows all.", parts.len());
        parts.push(DocumentPart::new("runs", vec![Block::Text(note.into())]));
    }
    parts
}

fn with_plan(plan: &DeclarationPlan) -> String {
    if plan.declarations.is_empty() {
        "Without a plan".to_string()
    } else {
        format!("With `{}`", plan.name())
    }
}

/// Shows what goes wrong under a `condition` such as "Without `timely;`".
fn objection_part<'a>(condition: &str, rejected: &'a RejectedDeclarations) -> DocumentPart<'a> {
    let race = match &rejected.objection {
        Objection::Refuted(counterexample) => counterexample.race(),
        _ => String::new(),
    };
    let sentence = format!("{condition}, {}{race}.", describe_objection(&rejected.objection));
    let mut blocks = vec![Block::Text(sentence.into())];
    if let Objection::Refuted(counterexample) = &rejected.objection {
        // A run with more restrictions is also one of the user's program, unlike one with more on
        // disk, so those declarations come as a second file.
        let durable = durable_declarations(&rejected.plan);
        let commands = counterexample.replay_steps((!durable.is_empty()).then_some(durable));

        let mut trace = counterexample.trace();
        if let [only] = &mut trace.runs[..] {
            only.title.clear();
        }
        blocks.extend([Block::Trace(trace), Block::NextSteps(commands)]);
    }
    DocumentPart::new("runs", blocks)
}

fn durable_declarations(plan: &DeclarationPlan) -> String {
    let lines = plan.declarations.iter();
    let durable = lines.filter(|line| !line.guarantees.iter().all(Guarantee::is_restriction));
    durable.map(|line| &line.text).join(" ")
}

/// Says what goes wrong, as a clause.
pub(crate) fn describe_objection(objection: &Objection) -> String {
    match objection {
        Objection::Refuted(counterexample) => match counterexample.valuation() {
            Some(values) => format!("{} fails for `{values}`", counterexample.quoted_goal()),
            None => format!("{} fails", counterexample.quoted_goal()),
        },
        Objection::Unreachable(name) => format!("`{name}` is unreachable"),
        Objection::Disables(name) => format!("the goals hold, but no rule for `{name}` ever fires"),
        Objection::MissesAim { .. } => {
            "the requested facts are not known to be certain".to_string()
        }
        Objection::RuntimeError => "a rule fails with a runtime error".to_string(),
    }
}

fn rejected_plans<'a>(searched: &DeclarationAnswer) -> Option<DocumentPart<'a>> {
    if searched.rejected.is_empty() {
        return None;
    }
    let items = searched.rejected.iter().map(|rejected| {
        let RejectedDeclarations { plan, objection } = &**rejected;
        format!("{} (price {}), {}", with_plan(plan), plan.price, describe_objection(objection))
            .into()
    });
    let part = DocumentPart::new("other plans", vec![Block::List(items.collect())]);
    Some(part.heading("Plans that were checked in vain").with_visibility(PartVisibility::Verbose))
}

fn next_steps(answer: &Coordination, searched: &DeclarationAnswer) -> Vec<String> {
    let step = match &searched.result {
        DeclarationResult::Works(_) if !answer.model.program.faults.allow_any() => {
            "no faults were allowed, so add `--restarts 1` to learn what has to be `durable`"
        }
        DeclarationResult::Impossible(_) if !answer.options.aims.is_empty() => {
            "a plan only makes rules wait or puts messages into one fixed order, so other outcomes \
             need rules of your own"
        }
        DeclarationResult::Impossible(conflict) if disables_protocol(conflict) => {
            "if those rules need not fire, write `// allow: W0707` above them"
        }
        DeclarationResult::Impossible(conflict) if counterexamples(conflict).any(loses_message) => {
            "no guarantee brings back a lost message, so resend those that matter until they are \
             acknowledged"
        }
        DeclarationResult::Impossible(conflict)
            if counterexamples(conflict).any(has_two_sources) =>
        {
            "no guarantee orders events from different sources, so keep the messages and wait \
             until none is missing, for example with a count or a watermark"
        }
        DeclarationResult::Impossible(conflict) if has_unsorted_sends(conflict) => {
            "`fifo` does not order the messages of one step, so if yours have an order, declare \
             `fifo … by COLUMN;` and try again"
        }
        DeclarationResult::Open(_, bound) if *bound != Bound::Interrupt => {
            &advice::remedy(&answer.model.program, *bound, &searched.statistics)
        }
        _ => return Vec::new(),
    };
    vec![step.to_string()]
}

fn counterexamples(
    conflict: &[Arc<RejectedDeclarations>],
) -> impl Iterator<Item = &Counterexample> {
    conflict.iter().filter_map(|rejected| match &rejected.objection {
        Objection::Refuted(counterexample) => Some(&**counterexample),
        _ => None,
    })
}

fn loses_message(counterexample: &Counterexample) -> bool {
    let steps = counterexample.runs.schedules().iter().flat_map(Schedule::steps);
    steps.flat_map(|step| &step.faults).any(|fault| fault.kind() == FaultKind::Omission)
}

/// Returns whether two runs differ in the order of events that do not come from the same sender.
fn has_two_sources(counterexample: &Counterexample) -> bool {
    let CounterexampleRuns::Divergence(pair) = &counterexample.runs else { return false };
    pair.decision.is_some_and(|decision| {
        decision.kind == DecisionKind::Order
            && !decision.is_overtaking(&counterexample.program, &pair.runs)
    })
}

/// Returns whether a step of a counterexample sends one node several messages without a `by`.
fn has_unsorted_sends(conflict: &[Arc<RejectedDeclarations>]) -> bool {
    counterexamples(conflict).any(|counterexample| {
        let program = &counterexample.program;
        let is_unsorted = |id| program.is_message(id) && !program.sorted_messages().contains(&id);
        counterexample.runs.records().into_iter().any(|record| {
            let unsorted = record.sent.iter().filter(|sent| is_unsorted(sent.fact.relation));
            !unsorted.map(|sent| sent.node).all_unique()
        })
    })
}
