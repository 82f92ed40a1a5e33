//! The answer of `equiv` as a document.

use super::EquivCase;
use super::question::{DistinguishingRun, EquivRequirement, OutcomeComparison, unlimited_inputs};
use super::vacuity::EmptyComparison;
use crate::json::{Statistics, instance_assumptions, outputs};
use crate::view::{self, MAX_NAMES, advice};
use dedalus::escape;
use dedalus::program::Feature;
use itertools::Itertools;
use render::document::{Document, DocumentPart, Headline, LabeledRow, Text};
use render::next_step::ProgramChanges;
use render::style::Tone;
use render::words::{conjoined, counted, show_facts};
use witness::trace::{RecordedRun, TraceSubject};

/// Returns the first line of the answer.
pub fn headline(case: &EquivCase) -> Headline {
    if let Some(vacuity) = &case.vacuity {
        return Headline::new(case.verdict(), Tone::Open, vacuity_reason(case, vacuity));
    }

    let compared = &case.compared;
    let condition = if has_inputs(case) { " for the same inputs" } else { "" };
    let exception =
        if case.unmatched.is_empty() { "" } else { ", in the relations that they share" };
    let (tone, mut meaning) = match &compared.comparison {
        OutcomeComparison::Same if compared.requirement == EquivRequirement::Refines => {
            let [first, second] = [0, 1].map(|side| files(case, side));
            (
                Tone::Good,
                format!("each outcome of {first} is one of {second}{condition}{exception}"),
            )
        }
        OutcomeComparison::Same => {
            let outcomes = match compared.models {
                _ if has_inputs(case) => "outcomes".to_string(),
                [1, _] => "outcome".to_string(),
                [models, _] => format!("{models} outcomes"),
            };
            (Tone::Good, format!("both programs have the same {outcomes}{condition}{exception}"))
        }

        OutcomeComparison::Open(bound) => {
            (Tone::Open, advice::no_answer(*bound, advice::meaning(*bound)))
        }
        OutcomeComparison::Different(difference) => {
            let having = files(case, difference.side);
            let lacking = files(case, 1 - difference.side);
            let meaning = if has_inputs(case) && difference.nearest.is_none() {
                format!("{having} accepts inputs that {lacking} does not accept")
            } else {
                format!("{having} has an outcome that {lacking} does not have{condition}")
            };
            (Tone::Bad, meaning)
        }
    };
    if matches!(compared.comparison, OutcomeComparison::Same) {
        meaning += &view::scope::given_options(&case.sides[0].program);
        if case.sides.iter().any(|side| side.program.properties_declared) {
            meaning += "; their properties are not checked";
        }
    }
    Headline::new(case.verdict(), tone, meaning)
}

fn vacuity_reason(case: &EquivCase, vacuity: &EmptyComparison) -> String {
    match vacuity {
        EmptyComparison::NoInputs => {
            let [first, second] = [0, 1].map(|side| files(case, side));
            format!("{first} takes none of the inputs of {second}")
        }
        EmptyComparison::OtherResults([first, second]) => {
            format!(
                "the results `{first}` and `{second}` have different names, so they are not \
                 compared"
            )
        }
        EmptyComparison::NoFacts => "no compared fact ever becomes permanently true".to_string(),
    }
}

fn vacuity_advice(vacuity: &EmptyComparison) -> String {
    let repair = match vacuity {
        EmptyComparison::NoInputs => "check that the bodies of its `may` rules can be true",
        EmptyComparison::OtherResults(_) => {
            "give the results the same name, or select other relations with `--compare`"
        }
        EmptyComparison::NoFacts => "store the outputs with `keep`",
    };
    format!("{repair}; if this is meant, write `// allow: vacuous`")
}

/// Returns the answer, with a run that only one program has.
pub fn document<'a>(case: &'a EquivCase, statistics: &Statistics) -> Document<'a> {
    let parts = match &case.compared.comparison {
        OutcomeComparison::Different(difference) => difference_parts(case, difference),
        OutcomeComparison::Same => {
            let rows = view::rows("answer", [comparison_rows(case), caveats(case)].concat());
            let advice =
                case.vacuity.iter().map(|it| view::next(Vec::new(), &[vacuity_advice(it)]));
            std::iter::once(rows).chain(advice).collect()
        }
        OutcomeComparison::Open(_) => open_parts(case),
    };
    Document {
        headline: headline(case),
        parts,
        statistics: view::statistics(statistics, None),
        ..Document::default()
    }
}

fn has_inputs(case: &EquivCase) -> bool {
    case.sides[0].program.has(Feature::Inputs)
}

/// Says how the programs may differ although the answer is positive.
fn caveats(case: &EquivCase) -> Vec<LabeledRow> {
    let mut ignored = vec!["properties, intermediate states and other instances".to_string()];
    if case.sides.iter().all(|side| !side.program.faults.allow_any()) {
        ignored[0].insert_str(0, "faults, ");
    }
    if !case.unmatched.is_empty() {
        let names = conjoined(&case.unmatched, MAX_NAMES);
        ignored.push(format!("{names}, which the programs do not share"));
    }

    let mut rows = Vec::from_iter(view::labeled("ignores", ignored.into_iter().map(Text::from)));
    if !case.compared.has_facts && case.vacuity.is_none() {
        rows.push(LabeledRow::new("but", "no compared fact ever becomes permanently true"));
    }
    rows.extend(unaccepted_row(case));
    rows
}

/// A program that accepts no input refines almost anything, so the answer says what it refuses.
fn unaccepted_row(case: &EquivCase) -> Option<LabeledRow> {
    let unaccepted = &case.compared.unaccepted;
    let example = Text::facts(unaccepted.first()?.clone());
    let sequences = counted(unaccepted.len() as u64, "sequence");
    let text = format!("{} refuses at least {sequences} of inputs, such as ", files(case, 0));
    Some(LabeledRow::new("but", Text::from(text).and(example)))
}

fn open_parts<'a>(case: &EquivCase) -> Vec<DocumentPart<'a>> {
    let unlimited = unlimited_inputs(&case.sides).into_iter().map(|name| format!("`{name}`"));
    let unlimited = Vec::from_iter(unlimited);
    let names = conjoined(&unlimited, MAX_NAMES);

    let mut rows = Vec::new();
    if let Some(count) = case.compared.agrees_up_to {
        let times = counted(count.into(), "time");
        let text = format!("no difference in the runs that take {names} at most {times}");
        rows.push(LabeledRow::new("so far", text));
    }
    rows.extend(comparison_rows(case));

    let mut steps = Vec::new();
    if !unlimited.is_empty() {
        steps.push(format!("give the rules for {names} a limit, as in `may 2`"));
    }
    if case.sides.iter().all(|side| !side.program.outputs_declared) {
        steps.push("name the relations that matter with `--compare`".to_string());
    }
    vec![view::rows("answer", rows), view::next(Vec::new(), &steps)]
}

/// Says what was compared.
fn comparison_rows(case: &EquivCase) -> Vec<LabeledRow> {
    let [first, second] = case.compared.models.map(|count| count as u64);
    let mut rows = vec![if has_inputs(case) {
        let pairs = counted(first, "pair");
        let text =
            format!("{pairs} of inputs and outcome in the first program, {second} in the second");
        LabeledRow::new("found", text)
    } else {
        let [first, second] = [first, second].map(|count| counted(count, "ultimate model"));
        LabeledRow::new("models", format!("{first} of the first program, {second} of the second"))
    }];

    let outputs = outputs(&case.sides[0].program).join(", ");
    rows.push(LabeledRow::new("compared", format!("the facts of {outputs}")));
    rows.extend(case.sides.iter().find_map(|side| view::network(&side.program)));
    rows.extend(assumption_rows(case));
    rows
}

/// Lists the restrictions on the runs of the programs, such as `fifo` or a valuation.
fn assumption_rows(case: &EquivCase) -> impl Iterator<Item = LabeledRow> {
    let [first, second] =
        case.sides.each_ref().map(|side| instance_assumptions(&side.program, &side.sources));

    let mut sentences = Vec::new();
    for sentence in first.iter().chain(&second).unique() {
        let remark = match (first.contains(sentence), second.contains(sentence)) {
            (true, true) => "",
            (true, false) => " (first program only)",
            (false, _) => " (second program only)",
        };
        sentences.push(Text::from(format!("{sentence}{remark}")));
    }
    view::labeled("assumes", sentences)
}

/// Shows the run that tells the programs apart, its behavior, and how to replay it.
fn difference_parts<'a>(
    case: &'a EquivCase,
    difference: &'a DistinguishingRun,
) -> Vec<DocumentPart<'a>> {
    let mut rows = Vec::new();
    if has_inputs(case) {
        rows.push(LabeledRow::new("inputs", Text::facts(difference.inputs.clone())));
    }

    let program = &case.sides[difference.side].program;
    let model = show_facts(program, &difference.model);
    let outcome = view::facts(model, "permanently true at the end of this run");
    rows.push(LabeledRow::new("outcome", outcome));
    rows.extend(nearest_row(case, difference));
    rows.extend(comparison_rows(case));

    let schedule = difference.schedule.show(program);
    let changes = ProgramChanges {
        is_second: difference.side == 1,
        // For `replay`, `--compare` asks for confluence, which needs limits on the inputs.
        drops_compared: !super::question::unlimited_inputs(&case.sides).is_empty(),
        ..ProgramChanges::default()
    };
    let commands = view::replay_steps(&changes, &[schedule]);
    let no_suggestions = &[];
    vec![
        view::runs::part(trace(case, difference)),
        view::rows("answer", rows),
        view::next(commands, no_suggestions),
    ]
}

fn nearest_row(case: &EquivCase, difference: &DistinguishingRun) -> Option<LabeledRow> {
    let nearest = difference.nearest.as_ref()?;
    let [has, lacks] = [&nearest.has, &nearest.lacks].map(|facts| Text::facts(facts.clone()));
    let start = Text::from(format!("{} can end ", files(case, 1 - difference.side)));
    let text = match (nearest.has.is_empty(), nearest.lacks.is_empty()) {
        (true, _) => start.and("like this, but without ").and(lacks),
        (_, true) => start.and("like this, but also with ").and(has),
        _ => start.and("with ").and(has).and(" instead of ").and(lacks),
    };
    Some(LabeledRow::new("nearest", text))
}

/// Returns the trace of the run that tells the programs apart.
pub fn trace<'a>(case: &'a EquivCase, difference: &'a DistinguishingRun) -> TraceSubject<'a> {
    let side = &case.sides[difference.side];
    let title = format!("A run of {}", files(case, difference.side));
    let run =
        RecordedRun { title, ..RecordedRun::new(&difference.run.records, difference.run.stem) };
    TraceSubject::new(&side.program, &side.sources, [run])
}

/// Returns the files of a program, for people.
fn files(case: &EquivCase, side: usize) -> String {
    escape::line(&case.files[side].join(" "))
}
