//! Measures the message sequence charts of many counterexamples, without a browser.

use rayon::prelude::*;
use regex::Regex;
use support::command::with_input;
use support::generators::mixed::text_and_faults;
use support::load::allowing_slips;
use support::repository::{files_below, read_text, root};

/// The size of a character in the usual monospace fonts at 12 pixels, and its part above the
/// baseline.
const CHARACTER_WIDTH: f64 = 7.23;
const HEIGHT: f64 = 13.0;
const ASCENT: f64 = 10.0;

#[derive(Debug)]
struct Label {
    text: String,
    left: f64,
    right: f64,
    top: f64,
}

/// Returns the labels of a chart that overlap, and the arrows that lie on top of each other.
fn flaws(chart: &str) -> Vec<String> {
    let mut flaws = Vec::new();
    let labels = labels(chart);
    for (index, one) in labels.iter().enumerate() {
        if one.left < 0.0 {
            flaws.push(format!("cut: {}", one.text));
        }
        for other in &labels[index + 1..] {
            let is_beside = one.right <= other.left || other.right <= one.left;
            if !is_beside && (one.top - other.top).abs() < HEIGHT {
                flaws.push(format!("overlap: {} and {}", one.text, other.text));
            }
        }
    }

    let arrows = arrows(chart);
    for (index, one) in arrows.iter().enumerate() {
        let covering = arrows[index + 1..].iter().filter(|other| covers(one, other));
        flaws.extend(covering.map(|other| format!("same line: {one:?} and {other:?}")));
    }
    flaws
}

fn labels(chart: &str) -> Vec<Label> {
    let pattern = r#"<text class="\w+" x="([-\d.]+)" y="([-\d.]+)" text-anchor="(\w+)">([^<]+)<"#;
    let entity = Regex::new(r"&\w+;").expect("a pattern");
    let label = |found: regex::Captures<'_>| {
        let [x, y] = [1, 2].map(|group| found[group].parse::<f64>().expect("a number"));
        let text = entity.replace_all(&found[4], "?").to_string();
        let width = text.chars().count() as f64 * CHARACTER_WIDTH;
        let left = match &found[3] {
            "start" => x,
            "middle" => x - width / 2.0,
            _ => x - width,
        };
        Label { text, left, right: left + width, top: y - ASCENT }
    };
    Regex::new(pattern).expect("a pattern").captures_iter(chart).map(label).collect()
}

/// Returns the coordinates x1, y1, x2 and y2 of each straight arrow between two steps.
fn arrows(chart: &str) -> Vec<[f64; 4]> {
    let pattern =
        r#"class="arrow \w+"><line class="stroke" x1="(.*?)" y1="(.*?)" x2="(.*?)" y2="(.*?)""#;
    let arrow = |found: regex::Captures<'_>| {
        [1, 2, 3, 4].map(|group| found[group].parse::<f64>().expect("a number"))
    };
    Regex::new(pattern).expect("a pattern").captures_iter(chart).map(arrow).collect()
}

/// Returns whether two arrows stay within two pixels of each other for as long as both span.
fn covers(one: &[f64; 4], other: &[f64; 4]) -> bool {
    let height = |&[x1, y1, x2, y2]: &[f64; 4], x: f64| y1 + (y2 - y1) * (x - x1) / (x2 - x1);
    let left = one[0].min(one[2]).max(other[0].min(other[2]));
    let right = one[0].max(one[2]).min(other[0].max(other[2]));
    left < right && [left, right].iter().all(|&x| (height(one, x) - height(other, x)).abs() < 2.0)
}

/// Asserts that no chart of a picture has a flaw, and returns the number of their arrows.
fn check(picture: &str, name: &str) -> usize {
    let charts = picture.split("<g class=\"chart\"").skip(1);
    let count_arrows = |chart: &str| {
        assert_eq!(flaws(chart), [""; 0], "{name}");
        arrows(chart).len()
    };
    charts.map(count_arrows).sum()
}

#[test]
fn the_charts_of_the_book_have_no_overlaps() {
    let pictures = files_below(&root().join("docs/diagrams"), "svg");
    let count_arrows =
        |path: &std::path::PathBuf| check(&read_text(path), &path.display().to_string());
    assert!(pictures.iter().map(count_arrows).sum::<usize>() >= 80);
}

#[test]
fn the_charts_of_random_programs_have_no_overlaps() {
    let count_arrows = |seed| {
        let (program, faults) = text_and_faults(seed);
        let limits = [
            format!("--omissions={}", faults.omissions),
            format!("--crashes={}", faults.crashes),
            format!("--restarts={}", faults.restarts),
            format!("--duplications={}", faults.duplications),
        ];
        let mut arguments = vec!["check", "-", "--max-states=2000", "--threads=1", "--format=svg"];
        arguments.extend(limits.iter().map(String::as_str));
        check(&with_input(&arguments, &allowing_slips(&program)).stdout, &program)
    };
    assert!((0..60).into_par_iter().map(count_arrows).sum::<usize>() >= 20);
}

#[test]
fn overlaps_are_noticed() {
    let label =
        |x| format!(r#"<text class="label" x="{x}" y="20" text-anchor="start">vote</text>"#);
    assert_eq!(flaws(&(label(0) + &label(20))), ["overlap: vote and vote"]);
    assert_eq!(flaws(&(label(0) + &label(30))), [""; 0]);

    let arrow = |end: u32| {
        format!(
            r#"<g class="arrow plain"><line class="stroke" x1="0" y1="0" x2="{end}" y2="{end}""#
        )
    };
    assert_eq!(flaws(&(arrow(100) + &arrow(200))).len(), 1);
}
