//! The answer of `reproduce` as a document. A terminal shows a table for each artifact and then a
//! summary, whereas a web page starts with the summary and the charts.

use crate::reproduced::{ArtifactResults, TableRemark, one_line, published_header, remarks};
use crate::tally::{RowGroup, Tally, group_rows};
use crate::{ArtifactRow, ArtifactVerdict, ClaimStatus, RowResult, VERSION};
use report::document::{Block, Document, DocumentPart, Headline};
use report::style::Tone;
use report::wrap::shorten;

/// In a terminal, table cells are shortened to this width.
const MAX_CELL_WIDTH: usize = 44;

/// A result with more rows than this, such as a curve, lists them only with `--verbose`.
const MAX_LISTED_ROWS: usize = 8;

const ABOUT_FIGURES: &str = "The authors' data is on the left, and what Watershed has just \
    computed is on the right. Each dot is a measurement.";

const ABOUT_PAPERS: &str = "A figure, example or theorem counts once, with the worst status of \
    its checks (↳). Theorems are tested on instances, not proved. An erratum is a statement or \
    listing that fails as written in our source, and a result differs if we get another answer \
    but cannot attribute it to the source alone. Claims that a paper makes in prose are \
    translated into the answer that they imply for our program.";

/// Returns the first line of the answer. `is_interrupted` says that not all artifacts were checked.
pub fn headline(artifacts: &[ArtifactResults], is_interrupted: bool) -> Headline {
    let counts = describe_counts(artifacts);
    if is_interrupted {
        return Headline::new("inconclusive", Tone::Open, format!("interrupted after {counts}"));
    }
    let verdict = verdict(artifacts);
    Headline::new(verdict.name(), tone(verdict), counts)
}

fn describe_counts(artifacts: &[ArtifactResults]) -> String {
    let tally = Tally::new(artifacts);
    let rows = artifacts.iter().flat_map(ArtifactResults::rows);
    let own: Vec<_> = rows.filter(|(row, _)| !row.is_published()).collect();
    if own.is_empty() {
        return tally.to_string();
    }
    let holding = own.iter().filter(|(_, result)| result.status == ClaimStatus::Own).count();
    format!("{tally}; {holding} of {} own expectations hold", own.len())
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

/// Returns the whole answer for a web page: the summary, the charts, and a table for each paper.
pub fn page<'a>(
    artifacts: &[ArtifactResults],
    is_interrupted: bool,
    is_verbose: bool,
) -> Document<'a> {
    let mut document = summary(artifacts, is_interrupted);
    if artifacts.iter().any(|reproduced| reproduced.charts().next().is_some()) {
        document.parts.push(DocumentPart::new("figures", vec![Block::Text(ABOUT_FIGURES.into())]));
        document.parts.extend(artifacts.iter().map(charts));
    }
    document.parts.push(DocumentPart::new("papers", vec![Block::Text(ABOUT_PAPERS.into())]));
    document.parts.extend(artifacts.iter().map(|reproduced| paper(reproduced, is_verbose)));
    document
}

/// Returns a table that counts the statuses in each artifact.
fn summary_table<'a>(artifacts: &[ArtifactResults]) -> Block<'a> {
    let mut header = vec!["artifact"];
    header.extend(ClaimStatus::COMPARABLE.map(ClaimStatus::in_words));
    header.extend(["total", ClaimStatus::Beside.in_words()]);

    let mut body = Vec::new();
    for reproduced in artifacts {
        let tally = Tally::new([reproduced]);
        let mut cells = vec![reproduced.artifact.name.clone()];
        cells.extend(ClaimStatus::COMPARABLE.map(|status| tally.count(status).to_string()));
        cells.push(tally.total().to_string());
        cells.push(tally.count(ClaimStatus::Beside).to_string());
        body.push((tone_of_row(reproduced.verdict()), cells));
    }
    Block::Table(header.into_iter().map(str::to_string).collect(), body)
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
        ArtifactVerdict::Mixed | ArtifactVerdict::NotYet => Tone::Open,
        ArtifactVerdict::Disagree => Tone::Bad,
    }
}

/// In a table, only the rows that need attention get the tone of their verdict.
fn tone_of_row(verdict: ArtifactVerdict) -> Tone {
    if verdict == ArtifactVerdict::Agree { Tone::Strong } else { tone(verdict) }
}

/// Returns the results of an artifact for a terminal: a table, with remarks below it. The remarks
/// on measurements that are not comparable need `is_verbose`.
pub fn artifact<'a>(reproduced: &ArtifactResults, is_verbose: bool) -> DocumentPart<'a> {
    let header = ["result", "place", published_header(reproduced.artifact.read), "here", "status"];
    let body = lines(reproduced, is_verbose).iter().map(Line::in_terminal).collect();
    let rows_to_explain =
        reproduced.rows().filter(|(_, result)| is_verbose || result.status != ClaimStatus::Beside);
    let blocks = vec![
        Block::Table(header.map(str::to_string).to_vec(), body),
        remark_list(remarks(rows_to_explain)),
        Block::Text(format!("  {}", reproduced.describe_sources()).into()),
    ];
    DocumentPart::new("artifact", blocks).heading(&reproduced.artifact.name)
}

/// Returns the results of an artifact for a web page, which has room for the claims too.
fn paper<'a>(reproduced: &ArtifactResults, is_verbose: bool) -> DocumentPart<'a> {
    let artifact = &reproduced.artifact;
    let header = ["result", "place", "claim", published_header(artifact.read), "here", "status"];
    let body = lines(reproduced, is_verbose).iter().map(Line::on_page).collect();
    let blocks = vec![
        Block::Text(format!("{}. {}", artifact.paper, reproduced.describe_sources()).into()),
        Block::Table(header.map(str::to_string).to_vec(), body),
        remark_list(remarks(reproduced.rows())),
    ];
    let heading = format!("{}: {}", artifact.name, Tally::new([reproduced]));
    DocumentPart::new("papers", blocks).heading(heading)
}

fn charts<'a>(reproduced: &ArtifactResults) -> DocumentPart<'a> {
    let blocks = reproduced.charts().map(|chart| match reproduced.draw_chart(chart) {
        Ok(svg) => Block::Chart { svg, caption: one_line(&chart.caption).into() },
        Err(reason) => Block::Text(format!("Cannot draw \"{}\": {reason}.", chart.title).into()),
    });
    DocumentPart::new("figures", blocks.collect()).heading(&reproduced.artifact.name)
}

fn remark_list<'a>(remarks: Vec<TableRemark>) -> Block<'a> {
    let items = remarks.into_iter().map(|TableRemark { rows, status, text }| {
        format!("{} ({}): {text}", rows.join("; "), status.in_words()).into()
    });
    Block::List(items.collect())
}

/// Returns a line for each result, followed by its rows if it has several. Results that are not
/// comparable come after the other published ones.
fn lines(reproduced: &ArtifactResults, is_verbose: bool) -> Vec<Line<'_>> {
    let mut groups = group_rows(reproduced);
    groups.sort_by_key(|group| (!group.first.is_published(), group.status == ClaimStatus::Beside));

    let mut lines = Vec::new();
    for group in groups {
        if let [(row, result)] = group.rows[..] {
            lines.push(Line::of_row(row, result));
            continue;
        }
        lines.push(Line::of_group(&group));
        let lists_all = is_verbose || group.rows.len() <= MAX_LISTED_ROWS;
        for (row, result) in group.rows {
            if lists_all || result.status != ClaimStatus::Agree {
                lines.push(Line { name: format!("↳ {}", row.name), ..Line::of_row(row, result) });
            }
        }
    }
    lines
}

/// A line in the table of an artifact.
struct Line<'a> {
    name: String,
    place: &'a str,
    claim: &'a str,
    published: &'a str,
    here: &'a str,
    status: ClaimStatus,
}

impl<'a> Line<'a> {
    fn of_row(row: &'a ArtifactRow, result: &'a RowResult) -> Self {
        Line {
            name: row.name.clone(),
            place: &row.place,
            claim: &row.claim,
            published: if row.published.is_empty() { "-" } else { &row.published },
            here: result.here.as_deref().unwrap_or("-"),
            status: result.status,
        }
    }

    fn of_group(group: &RowGroup<'a>) -> Self {
        Line {
            name: format!("{} ({} checks)", group.first.result_name(), group.rows.len()),
            place: &group.first.place,
            claim: "",
            published: "",
            here: "",
            status: group.status,
        }
    }

    fn tone(&self) -> Tone {
        match self.status {
            ClaimStatus::Disagree => Tone::Bad,
            ClaimStatus::NotYet | ClaimStatus::Differs | ClaimStatus::Erratum => Tone::Open,
            ClaimStatus::Beside => Tone::Faint,
            ClaimStatus::Agree | ClaimStatus::Own => Tone::Strong,
        }
    }

    fn in_terminal(&self) -> (Tone, Vec<String>) {
        let cells = [&self.name, self.place, self.published, self.here, self.status.in_words()];
        (self.tone(), cells.map(|cell| shorten(&one_line(cell), MAX_CELL_WIDTH)).to_vec())
    }

    fn on_page(&self) -> (Tone, Vec<String>) {
        let status = self.status.in_words();
        let cells = [&self.name, self.place, self.claim, self.published, self.here, status];
        (self.tone(), cells.map(one_line).to_vec())
    }
}
