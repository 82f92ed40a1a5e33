//! The answer of `equiv` as a document.

use crate::equiv::EquivCase;
use crate::equiv::question::{DistinguishingRun, OutcomeComparison};
use crate::json::{Statistics, instance_assumptions, outputs};
use crate::keywords::EquivVerdict;
use crate::view;
use crate::view::advice;
use dedalus::escape;
use itertools::Itertools;
use report::document::{Document, DocumentPart, Headline, LabeledRow, Text};
use report::style::Tone;
use report::words::{counted, show_facts};
use witness::trace::{RecordedRun, TraceSubject};

/// Returns the first line of the answer.
pub fn headline(case: &EquivCase) -> Headline {
    match &case.compared.comparison {
        OutcomeComparison::Same => {
            let meaning = match case.compared.models {
                [1, _] => "both programs have the same outcome".to_string(),
                [models, _] => format!("both programs have the same {models} outcomes"),
            };
            Headline::new(EquivVerdict::Same, Tone::Good, meaning)
        }
        OutcomeComparison::Open(bound) => Headline::new(
            EquivVerdict::Open,
            Tone::Open,
            advice::no_answer(*bound, advice::meaning(*bound)),
        ),
        OutcomeComparison::Different(difference) => {
            let having = files(case, difference.side);
            let lacking = files(case, 1 - difference.side);
            let meaning = format!("{having} has an outcome that {lacking} does not have");
            Headline::new(EquivVerdict::Different, Tone::Bad, meaning)
        }
    }
}

/// Returns the answer, with a run that only one program has.
pub fn document<'a>(case: &'a EquivCase, statistics: &Statistics) -> Document<'a> {
    let parts = match &case.compared.comparison {
        OutcomeComparison::Different(difference) => difference_parts(case, difference),
        OutcomeComparison::Same | OutcomeComparison::Open(_) => {
            vec![view::rows("answer", comparison_rows(case))]
        }
    };
    Document {
        headline: headline(case),
        parts,
        statistics: view::statistics(statistics, None),
        ..Document::default()
    }
}

/// Says what was compared.
fn comparison_rows(case: &EquivCase) -> Vec<LabeledRow> {
    let [first, second] =
        case.compared.models.map(|models| counted(models as u64, "ultimate model"));
    let outputs = outputs(&case.sides[0].program).join(", ");
    let mut rows = vec![
        LabeledRow::new("models", format!("{first} of the first program, {second} of the second")),
        LabeledRow::new("compared", format!("the facts of {outputs}")),
    ];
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

/// Shows the run that tells the programs apart, its outcome, and how to replay it.
fn difference_parts<'a>(
    case: &'a EquivCase,
    difference: &'a DistinguishingRun,
) -> Vec<DocumentPart<'a>> {
    let side = &case.sides[difference.side];
    let title = format!("A run of {}", files(case, difference.side));
    let run =
        RecordedRun { title, ..RecordedRun::new(&difference.run.records, difference.run.stem) };
    let trace = view::runs::part(TraceSubject::new(&side.program, &side.sources, [run]));

    let model = show_facts(&side.program, &difference.model);
    let outcome = view::facts(model, "permanently true at the end of this run");
    let mut rows = vec![LabeledRow::new("outcome", outcome)];
    rows.extend(comparison_rows(case));

    let schedule = difference.schedule.show(&side.program);
    let commands = view::replay_commands(&case.shell_words[difference.side], None, &[schedule]);
    let no_suggestions = &[];
    vec![trace, view::rows("answer", rows), view::next(commands, no_suggestions)]
}

/// Returns the files of a program, for people.
fn files(case: &EquivCase, side: usize) -> String {
    escape::line(&case.files[side].join(" "))
}
