//! The answer of `reproduce` as a document.

use crate::reproduced::{Remark, Reproduced, counts, published_header, remarks, with_status};
use crate::{Judged, Row, Status, VERSION, Verdict};
use report::document::{Block, Document, Headline, Part};
use report::style::Tone;
use report::wrap::shorten;

/// The maximum width of a cell.
const MAX_WIDTH: usize = 44;

/// Returns the first line of the answer. `is_stopped` says that not all artifacts were checked.
pub fn headline(all: &[Reproduced], is_stopped: bool) -> Headline {
    let counted = counts(all.iter().flat_map(Reproduced::rows));
    if is_stopped {
        return Headline::new("inconclusive", Tone::Open, format!("interrupted after {counted}"));
    }
    let verdict = verdict(all);
    Headline::new(verdict.name(), tone(verdict), counted)
}

/// Returns the answer without the results of each artifact, which are printed when they are known.
pub fn summary<'a>(all: &[Reproduced], is_stopped: bool) -> Document<'a> {
    let mut parts = Vec::new();
    if all.len() > 1 {
        let header = ["artifact"].into_iter().chain(Status::PUBLISHED.map(Status::in_words));
        let row = |one: &Reproduced| {
            let rows: Vec<_> = one.rows().collect();
            let counts =
                Status::PUBLISHED.into_iter().map(|status| with_status(&rows, status).to_string());
            let cells = [one.artifact.name.clone()].into_iter().chain(counts).collect();
            (tone_of_row(one.verdict()), cells)
        };
        let table =
            Block::Table(header.map(str::to_string).collect(), all.iter().map(row).collect());
        parts.push(Part::new("summary", vec![table]));
    }
    let mut summary = vec![format!("Computed by Watershed {VERSION}.").into()];
    if all.is_empty() && !is_stopped {
        summary.push("Add `--own` to check our own expectations.".into());
    }
    Document { headline: headline(all, is_stopped), summary, parts, ..Document::default() }
}

/// Returns the verdict on all rows of all artifacts.
pub fn verdict(all: &[Reproduced]) -> Verdict {
    Verdict::of(all.iter().flat_map(Reproduced::rows).map(|(_, judged)| judged.status))
}

fn tone(verdict: Verdict) -> Tone {
    match verdict {
        Verdict::Agree => Tone::Good,
        Verdict::NotYet => Tone::Open,
        Verdict::Disagree => Tone::Bad,
    }
}

fn tone_of_row(verdict: Verdict) -> Tone {
    if verdict == Verdict::Agree { Tone::Strong } else { tone(verdict) }
}

/// Returns the rows of an artifact as a table, with remarks below it. Every row is listed, but the
/// remarks on measurements that are not comparable need `is_verbose`.
pub fn artifact<'a>(reproduced: &Reproduced, is_verbose: bool) -> Part<'a> {
    let remarked =
        reproduced.rows().filter(|(_, judged)| is_verbose || judged.status != Status::Beside);
    let read = reproduced.artifact.read;
    let row = |(row, judged): (&Row, &Judged)| {
        let here = judged.here.as_deref().unwrap_or("-");
        let published = if row.published.is_empty() { "-" } else { &row.published };
        let tone = match judged.status {
            Status::Disagree => Tone::Bad,
            Status::NotYet | Status::Differs => Tone::Open,
            _ => Tone::Strong,
        };
        (
            tone,
            [&row.name, &row.place, published, here, judged.status.in_words()].map(cell).to_vec(),
        )
    };
    let header =
        ["row", "place", published_header(read), "here", "status"].map(str::to_string).to_vec();
    let remark = |Remark { rows, status, text }| {
        format!("{} ({}): {text}", rows.join("; "), status.in_words()).into()
    };
    let mut blocks = vec![Block::Table(header, reproduced.rows().map(row).collect())];
    blocks.push(Block::List(remarks(remarked).into_iter().map(remark).collect()));
    blocks.push(Block::Text(format!("  {}", reproduced.sources()).into()));
    Part::new("artifact", blocks).heading(&reproduced.artifact.name)
}

/// Returns a cell on one line, not too wide.
fn cell(text: &str) -> String {
    shorten(&text.split_whitespace().collect::<Vec<_>>().join(" "), MAX_WIDTH)
}
