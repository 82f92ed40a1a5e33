//! Traces as an SVG file: what they show, such as a violated property, above their charts. Sizes
//! are in pixels.

use super::chart::{CHARACTER_WIDTH, LINE_HEIGHT, charts, text_width};
use super::claim_lines;
use crate::svg::{STYLE, standalone_file};
use dedalus::escape;
use maud::{Html, html};
use witness::trace::Trace;

/// The space around the picture, and between its parts.
const MARGIN: f32 = 12.0;

/// The text above a narrow chart is wrapped at this many characters.
const MIN_LINE_LENGTH: usize = 76;

/// Every other symbol has its meaning in its label.
const LEGEND: &str = "Filled circles are the steps that explain the result.";

/// Returns an SVG file with traces one below the other. The charts of two runs that are compared
/// stand side by side.
pub fn file(traces: &[Trace]) -> String {
    let mut parts = Vec::new();
    let mut width: f32 = 0.0;
    let mut y = MARGIN;
    for trace in traces {
        let charts = charts(trace);
        let charts_width: f32 = charts.iter().map(|chart| chart.width + MARGIN).sum();

        // The charts of two runs have the decision and the outcomes themselves.
        let length = MIN_LINE_LENGTH.max((charts_width / CHARACTER_WIDTH) as usize);
        let caption = if charts.len() == 2 { Vec::new() } else { claim_lines(trace, length) };
        for line in caption {
            y += LINE_HEIGHT;
            width = width.max(text_width(&line) + 2.0 * MARGIN);
            parts.push(html! { text x=(MARGIN) y=(y) { (escape::lines(&line)) } });
        }

        let mut x = MARGIN;
        let height = charts.iter().map(|chart| chart.height).fold(0.0, f32::max);
        for (index, chart) in charts.iter().enumerate() {
            let between = x - MARGIN / 2.0;
            parts.push(html! {
                @if index > 0 { line .divider x1=(between) y1=(y) x2=(between) y2=(y + height) {} }
                g .chart transform=(format!("translate({x} {y})")) { (chart.content) }
            });
            x += chart.width + MARGIN;
        }
        width = width.max(x);
        y += height + MARGIN;
    }

    let mut rows = traces.iter().flat_map(|trace| &trace.sections).flat_map(|it| &it.rows);
    if rows.any(|row| row.is_cited) {
        y += LINE_HEIGHT - MARGIN;
        width = width.max(text_width(LEGEND) + 2.0 * MARGIN);
        parts.push(html! { text .effect x=(MARGIN) y=(y) { (LEGEND) } });
        y += MARGIN;
    }

    let width = width.ceil();
    standalone_file(html! {
        svg xmlns="http://www.w3.org/2000/svg" class="picture" role="img"
            width=(width) height=(y) viewBox={ "0 0 " (width) " " (y) }
        {
            title { "Message sequence chart" }
            style { (Html::from_already_escaped_const(STYLE)) }
            rect .paper width="100%" height="100%" {}
            @for part in parts { (part) }
        }
    })
}
