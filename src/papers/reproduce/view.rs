//! The answer of `reproduce` as a document: a table for each artifact, and then a summary.

use crate::reproduced::{
    ArtifactResults, TableRemark, count_with_status, describe_counts, one_line, published_header,
    remarks,
};
use crate::{ArtifactRow, ArtifactVerdict, ClaimStatus, RowResult, VERSION};
use report::document::{Block, Document, DocumentPart, Headline};
use report::style::Tone;
use report::wrap::shorten;

/// Table cells are shortened to this width.
const MAX_CELL_WIDTH: usize = 44;

/// Returns the first line of the answer. `is_interrupted` says that not all artifacts were checked.
pub fn headline(artifacts: &[ArtifactResults], is_interrupted: bool) -> Headline {
    let counts = describe_counts(artifacts.iter().flat_map(ArtifactResults::rows));
    if is_interrupted {
        return Headline::new("inconclusive", Tone::Open, format!("interrupted after {counts}"));
    }
    let verdict = verdict(artifacts);
    Headline::new(verdict.name(), tone(verdict), counts)
}

/// Returns the answer without the results of each artifact, which are printed when they are known.
pub fn summary<'a>(artifacts: &[ArtifactResults], is_interrupted: bool) -> Document<'a> {
    let mut parts = Vec::new();
    if artifacts.len() > 1 {
        parts.push(DocumentPart::new("summary", vec![summary_table(artifacts)]));
    }

    let mut summary = vec![format!("Computed by Watershed {VERSION}.").into()];
    if artifacts.is_empty() && !is_interrupted {
        summary.push("Add `--own` to check our own expectations.".into());
    }
    Document {
        headline: headline(artifacts, is_interrupted),
        summary,
        parts,
        ..Document::default()
    }
}

/// Returns a table that counts the statuses in each artifact.
fn summary_table<'a>(artifacts: &[ArtifactResults]) -> Block<'a> {
    let mut header = vec!["artifact".to_string()];
    header.extend(ClaimStatus::PUBLISHED.map(|status| status.in_words().to_string()));

    let mut body = Vec::new();
    for reproduced in artifacts {
        let rows: Vec<_> = reproduced.rows().collect();
        let mut cells = vec![reproduced.artifact.name.clone()];
        cells.extend(
            ClaimStatus::PUBLISHED.map(|status| count_with_status(&rows, status).to_string()),
        );
        body.push((tone_of_row(reproduced.verdict()), cells));
    }
    Block::Table(header, body)
}

/// Returns the verdict on all rows of all artifacts.
pub fn verdict(artifacts: &[ArtifactResults]) -> ArtifactVerdict {
    ArtifactVerdict::from_statuses(
        artifacts.iter().flat_map(ArtifactResults::rows).map(|(_, result)| result.status),
    )
}

fn tone(verdict: ArtifactVerdict) -> Tone {
    match verdict {
        ArtifactVerdict::Agree => Tone::Good,
        ArtifactVerdict::NotYet => Tone::Open,
        ArtifactVerdict::Disagree => Tone::Bad,
    }
}

/// In a table, only the rows that need attention get the tone of their verdict.
fn tone_of_row(verdict: ArtifactVerdict) -> Tone {
    if verdict == ArtifactVerdict::Agree { Tone::Strong } else { tone(verdict) }
}

/// Returns the rows of an artifact as a table, with remarks below it. Every row is listed, but the
/// remarks on measurements that are not comparable need `is_verbose`.
pub fn artifact<'a>(reproduced: &ArtifactResults, is_verbose: bool) -> DocumentPart<'a> {
    let header = ["row", "place", published_header(reproduced.artifact.read), "here", "status"];
    let body = reproduced.rows().map(|(row, result)| table_row(row, result)).collect();
    let table = Block::Table(header.map(str::to_string).to_vec(), body);

    let rows_to_explain =
        reproduced.rows().filter(|(_, result)| is_verbose || result.status != ClaimStatus::Beside);
    let mut items = Vec::new();
    for TableRemark { rows, status, text } in remarks(rows_to_explain) {
        items.push(format!("{} ({}): {text}", rows.join("; "), status.in_words()).into());
    }

    let sources = Block::Text(format!("  {}", reproduced.describe_sources()).into());
    let blocks = vec![table, Block::List(items), sources];
    DocumentPart::new("artifact", blocks).heading(&reproduced.artifact.name)
}

fn table_row(row: &ArtifactRow, result: &RowResult) -> (Tone, Vec<String>) {
    let tone = match result.status {
        ClaimStatus::Disagree => Tone::Bad,
        ClaimStatus::NotYet | ClaimStatus::Differs => Tone::Open,
        _ => Tone::Strong,
    };
    let published = if row.published.is_empty() { "-" } else { &row.published };
    let here = result.here.as_deref().unwrap_or("-");
    let cells = [&row.name, &row.place, published, here, result.status.in_words()];
    (tone, cells.map(|cell| shorten(&one_line(cell), MAX_CELL_WIDTH)).to_vec())
}
