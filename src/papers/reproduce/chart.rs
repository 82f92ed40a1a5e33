//! Plots the published curves of a [`Chart`] beside ours, as SVG. Sizes are in pixels.

use crate::Chart;
use dedalus::escape;
use plotters::coord::Shift;
use plotters::prelude::*;

/// The greatest number that a chart can show.
pub(crate) const MAX_COORDINATE: f64 = 1e15;

const SIZE: (u32, u32) = (960, 380);
const FONT: &str = "sans-serif";

/// The palette of Okabe and Ito, which color-blind readers can tell apart.
const COLORS: [RGBColor; 5] = [
    RGBColor(0, 114, 178),
    RGBColor(213, 94, 0),
    RGBColor(0, 158, 115),
    RGBColor(204, 121, 167),
    RGBColor(230, 159, 0),
];

/// Points as (x, y).
pub(crate) type Curve = Vec<(f64, f64)>;

type Drawn = Result<(), DrawingAreaErrorKind<std::io::Error>>;

/// Returns whether a chart can show this number.
pub(crate) fn is_coordinate(number: f64) -> bool {
    (0.0..=MAX_COORDINATE).contains(&number)
}

/// Returns the chart as an `svg` element. `ours` has a curve for each series of the chart.
///
/// # Errors
/// Returns the message of the plotting library if that fails.
pub(crate) fn draw(chart: &Chart, ours: Vec<Curve>) -> Result<String, String> {
    let mut svg = String::new();
    draw_panels(chart, &panels(chart, ours), &mut svg).map_err(|error| error.to_string())?;
    Ok(svg)
}

/// A pair of axes that start at zero, with a curve for each series. Curves may be empty.
struct Panel<'a> {
    title: &'a str,
    x_max: f64,
    y_max: f64,
    curves: Vec<Curve>,
}

/// Returns the published panel, if it has any points, and ours.
fn panels(chart: &Chart, ours: Vec<Curve>) -> Vec<Panel<'_>> {
    let mut ours = Panel::new("Watershed", ours);
    let curves: Vec<Curve> = chart.series.iter().map(|series| series.published.clone()).collect();
    if !chart.is_comparison() {
        return vec![ours];
    }

    let mut published = Panel::new("The authors' data", curves);
    ours.x_max = ours.x_max.max(published.x_max);
    published.x_max = ours.x_max;
    ours.y_max = ours.y_max.max(published.y_max);
    published.y_max = ours.y_max;
    vec![published, ours]
}

fn draw_panels(chart: &Chart, panels: &[Panel<'_>], svg: &mut String) -> Drawn {
    let root = SVGBackend::with_string(svg, SIZE).into_drawing_area();
    root.fill(&WHITE)?;
    let body = root.titled(&escape::line(&chart.title), (FONT, 20, FontStyle::Bold))?;
    for (panel, area) in panels.iter().zip(body.split_evenly((1, panels.len()))) {
        panel.draw(chart, &area)?;
    }
    root.present()
}

impl<'a> Panel<'a> {
    /// Fits the axes to the curves, with room for the legend above them.
    fn new(title: &'a str, curves: Vec<Curve>) -> Self {
        let x_max = curves.iter().flatten().map(|&(x, _)| x).fold(1.0, f64::max);
        let y_max = curves.iter().flatten().map(|&(_, y)| y).fold(0.1, f64::max);
        Panel { title, x_max: 1.05 * x_max, y_max: 1.45 * y_max, curves }
    }

    fn draw(&self, chart: &Chart, area: &DrawingArea<SVGBackend<'_>, Shift>) -> Drawn {
        let mut plot = ChartBuilder::on(area)
            .caption(self.title, (FONT, 18))
            .margin(12)
            .x_label_area_size(42)
            .y_label_area_size(78)
            .build_cartesian_2d(0.0..self.x_max, 0.0..self.y_max)?;
        plot.configure_mesh()
            .x_desc(escape::line(&chart.x))
            .y_desc(escape::line(&chart.y))
            .x_labels(8)
            .y_labels(8)
            .x_label_formatter(&|&x| tick_label(x))
            .y_label_formatter(&|&y| tick_label(y))
            .label_style((FONT, 15))
            .max_light_lines(0)
            .bold_line_style(BLACK.mix(0.08))
            .draw()?;

        let colors = COLORS.iter().cycle();
        for (series, curve, color) in itertools::izip!(&chart.series, &self.curves, colors) {
            if curve.is_empty() {
                continue;
            }
            let style = color.filled();
            plot.draw_series(LineSeries::new(curve.iter().copied(), style).point_size(2))?
                .label(escape::line(&series.name))
                .legend(move |(x, y)| Rectangle::new([(x, y - 2), (x + 20, y + 2)], style));
        }
        plot.configure_series_labels()
            .position(SeriesLabelPosition::UpperLeft)
            .label_font((FONT, 15))
            .draw()
    }
}

/// Returns a number with at most three decimals, and without trailing zeros.
fn tick_label(number: f64) -> String {
    ((number * 1000.0).round() / 1000.0).to_string()
}
