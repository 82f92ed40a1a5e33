//! The answer of `equiv` as a document.

use crate::equiv::EquivCase;
use crate::equiv::question::{Comparison, Difference};
use crate::keywords::EquivVerdict;
use crate::view;
use crate::view::advice;
use dedalus::escape;
use report::document::{Document, Headline, Part, Row};
use report::style::Tone;
use report::words::{counted, shown};
use witness::trace::{Recorded, Subject};

/// Returns the first line of the answer.
pub fn headline(case: &EquivCase) -> Headline {
    match &case.compared.comparison {
        Comparison::Same => {
            let meaning = match case.compared.models {
                [1, _] => "both programs have the same outcome".to_string(),
                [models, _] => format!("both programs have the same {models} outcomes"),
            };
            Headline::new(EquivVerdict::Same, Tone::Good, meaning)
        }
        Comparison::Open(bound) => Headline::new(
            EquivVerdict::Open,
            Tone::Open,
            advice::no_answer(*bound, advice::meaning(*bound)),
        ),
        Comparison::Different(difference) => {
            let (own, other) = (files(case, difference.side), files(case, 1 - difference.side));
            Headline::new(
                EquivVerdict::Different,
                Tone::Bad,
                format!("{own} has an outcome that {other} does not have"),
            )
        }
    }
}

/// Returns the answer, with a run that only one program has.
pub fn document<'a>(case: &'a EquivCase, statistics: &crate::json::Statistics) -> Document<'a> {
    let difference = match &case.compared.comparison {
        Comparison::Different(difference) => Some(difference),
        _ => None,
    };
    let mut parts: Vec<Part<'a>> =
        difference.iter().map(|difference| run(case, difference)).collect();
    let program = &case.sides[0].program;
    let outputs: Vec<&str> =
        program.outputs.iter().map(|&output| program.relation(output).name.as_str()).collect();
    let mut rows = Vec::new();
    if let Some(difference) = difference {
        let model = shown(&case.sides[difference.side].program, &difference.model);
        rows.push(Row::new(
            "outcome",
            view::facts(model, "permanently true at the end of this run"),
        ));
    }
    let [first, second] =
        case.compared.models.map(|models| counted(models as u64, "ultimate model"));
    rows.push(Row::new("models", format!("{first} of the first program, {second} of the second")));
    rows.push(Row::new("compared", format!("the facts of {}", outputs.join(", "))));
    rows.extend(case.sides.iter().filter_map(|side| view::network(&side.program)).take(1));
    parts.push(view::rows("answer", rows));
    parts.extend(difference.map(|difference| {
        let schedule = difference.schedule.show(&case.sides[difference.side].program);
        view::next(view::replays(&case.shell_words[difference.side], None, &[schedule]), &[])
    }));
    Document {
        headline: headline(case),
        parts,
        statistics: view::statistics(statistics, None),
        ..Document::default()
    }
}

fn run<'a>(case: &'a EquivCase, difference: &'a Difference) -> Part<'a> {
    let side = &case.sides[difference.side];
    let title = format!("A run of {}", files(case, difference.side));
    let run = Recorded { title, ..Recorded::new(&difference.run.records, difference.run.stem) };
    view::runs::part(Subject::new(&side.program, &side.sources, [run]))
}

/// Returns the files of a program, for people.
fn files(case: &EquivCase, side: usize) -> String {
    escape::line(&case.files[side].join(" "))
}
