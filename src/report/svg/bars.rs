//! Draws grouped bar charts, with which we reproduce the figures of papers. Sizes are in pixels.

use crate::svg::{px, standalone_file};
use dedalus::escape;
use maud::{Markup, PreEscaped, html};

/// A bar chart.
#[derive(Debug, Clone)]
pub struct BarChart<'a> {
    /// The title above the chart.
    pub title: &'a str,
    /// The unit of the values.
    pub unit: &'a str,
    /// The groups from left to right.
    pub groups: &'a [String],
    /// The name of each series, and its value in each group. No value is negative.
    pub series: Vec<(&'a str, Vec<f64>)>,
}

const BAR_WIDTH: usize = 24;
/// The width of a bar together with the gap after it.
const BAR_PITCH: usize = 28;
const GROUP_GAP: usize = 32;
const SIDE_MARGIN: usize = 24;
/// An upper bound on the width of a character in a label.
const CHARACTER_WIDTH: usize = 8;
const TITLE_CHARACTER_WIDTH: usize = 9;
/// The width of an entry in the legend, not counting its name.
const LEGEND_PADDING: usize = 32;

const TITLE_HEIGHT: usize = 48;
const MAX_BAR_HEIGHT: usize = 220;
/// The space below the axis, for the names of the groups and the legend.
const FOOTER_HEIGHT: usize = 64;
const AXIS_Y: usize = TITLE_HEIGHT + MAX_BAR_HEIGHT;

/// The CSS classes of the series. Their colors can also be told apart in grayscale.
const FILLS: [&str; 4] = ["a", "b", "c", "d"];

/// The class `t` is for the title, and `m` centers a label.
const STYLE: &str = "\
    text{font:12px sans-serif;fill:#222}.t{font-size:14px;font-weight:bold}\
    .m{text-anchor:middle}.axis{stroke:#222}\
    .a{fill:#1b4f8a}.b{fill:#d98a2b}.c{fill:#6aa84f}.d{fill:#9c6bb3}.page{fill:#fff}\
    @media (prefers-color-scheme:dark){text{fill:#eee}.axis{stroke:#eee}.page{fill:#16181c}\
    .a{fill:#7fb2e8}.b{fill:#f0b26b}.c{fill:#9fd08a}.d{fill:#c9a6dc}}";

/// Returns the chart as an SVG file. The same values give the same bytes.
pub fn draw(chart: &BarChart<'_>) -> String {
    let title = format!("{} ({})", chart.title, chart.unit);
    let title_width = title.chars().count() * TITLE_CHARACTER_WIDTH;
    let plot_width = chart.groups.len() * chart.group_width();
    let width = plot_width.max(legend_width(&chart.series)).max(title_width) + 2 * SIDE_MARGIN;
    let height = AXIS_Y + FOOTER_HEIGHT;

    standalone_file(html! {
        svg xmlns="http://www.w3.org/2000/svg" role="img" width=(width) height=(height)
            viewBox=(format!("0 0 {width} {height}"))
        {
            title { (escape::lines(chart.title)) }
            style { (PreEscaped(STYLE)) }
            rect class="page" width=(width) height=(height) {}
            text class="t" x=(SIDE_MARGIN) y="22" { (escape::lines(&title)) }
            @for group in 0..chart.groups.len() { (chart.draw_group(group)) }
            line class="axis" x1=(SIDE_MARGIN) y1=(AXIS_Y) x2=(width - SIDE_MARGIN) y2=(AXIS_Y) {}
            (chart.draw_legend())
        }
    })
}

impl BarChart<'_> {
    fn group_width(&self) -> usize {
        let widest_label = self.groups.iter().map(|name| label_width(name)).max().unwrap_or(0);
        (self.series.len() * BAR_PITCH).max(widest_label) + GROUP_GAP
    }

    fn bar_height(&self, value: f64) -> f32 {
        let values = self.series.iter().flat_map(|(_, values)| values);
        let max_value = values.copied().fold(0.0, f64::max);
        if max_value > 0.0 { (value / max_value) as f32 * MAX_BAR_HEIGHT as f32 } else { 0.0 }
    }

    fn draw_group(&self, group: usize) -> Markup {
        let group_name = escape::lines(&self.groups[group]);
        let width = self.group_width();
        let left = SIDE_MARGIN + group * width;
        let padding = (width - self.series.len() * BAR_PITCH) / 2;

        html! {
            @for (series, (series_name, values)) in self.series.iter().enumerate() {
                @let value = values.get(group).copied().unwrap_or(0.0);
                @let height = self.bar_height(value);
                @let x = left + padding + series * BAR_PITCH;
                @let y = AXIS_Y as f32 - height;
                rect class=(fill(series)) x=(x) y=(px(y)) width=(BAR_WIDTH) height=(px(height)) {
                    title { (escape::lines(series_name)) ", " (group_name) ": " (value) }
                }
                text class="m" x=(x + BAR_WIDTH / 2) y=(px(y - 4.0)) { (value) }
            }
            text class="m" x=(left + width / 2) y=(AXIS_Y + 18) { (group_name) }
        }
    }

    fn draw_legend(&self) -> Markup {
        html! {
            @for (series, (name, _)) in self.series.iter().enumerate() {
                @let x = SIDE_MARGIN + legend_width(&self.series[..series]);
                rect class=(fill(series)) x=(x) y=(AXIS_Y + 36) width="12" height="12" {}
                text x=(x + 18) y=(AXIS_Y + 46) { (escape::lines(name)) }
            }
        }
    }
}

fn fill(series: usize) -> &'static str {
    FILLS[series % FILLS.len()]
}

fn label_width(label: &str) -> usize {
    label.chars().count() * CHARACTER_WIDTH
}

fn legend_width(series: &[(&str, Vec<f64>)]) -> usize {
    series.iter().map(|(name, _)| label_width(name) + LEGEND_PADDING).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_escaped() {
        let groups = ["<script>alert(1)</script>".to_string(), "two & three".to_string()];
        let bars = BarChart {
            title: "a \"b\"",
            unit: "runs",
            groups: &groups,
            series: vec![("</style>", vec![3.0, 0.0])],
        };
        let svg = draw(&bars);
        assert!(!svg.contains("<script") && svg.matches("</style>").count() == 1, "{svg}");
        assert!(svg.contains("two &amp; three") && svg.contains("prefers-color-scheme"));
        assert_eq!(svg, draw(&bars));
    }

    #[test]
    fn bars_are_as_tall_as_their_values() {
        let groups = ["one".to_string()];
        let svg = draw(&BarChart {
            title: "t",
            unit: "u",
            groups: &groups,
            series: vec![("a", vec![1.0]), ("b", vec![4.0])],
        });
        assert!(svg.contains("height=\"55\"") && svg.contains("height=\"220\""), "{svg}");
    }
}
