//! Synchronous runs on a page: their pictures side by side, and below each picture what happens in its steps.

use crate::page::visible;
use crate::run::{Changes, Kind, Run, Step};
use crate::svg;
use maud::{Markup, html};

/// Returns the target of links to a step. Both numbers count from 0: the run on the page, and the step in the run.
pub fn anchor(run: usize, step: usize) -> String {
    format!("run-{}-step-{}", run + 1, step + 1)
}

/// Returns runs side by side. `first` is the number of the first one on the page, counted from 0.
pub fn beside(first: usize, runs: &[Run]) -> Markup {
    // On paper, pictures with many lifelines stand below each other.
    let is_wide = runs.iter().any(|run| run.nodes.len() > 3);
    html! {
        div .runs {
            div .stepper hidden {
                button type="button" data-go="first" title="Home" { "|◀ first" }
                button type="button" data-go="back" title="Arrow left" { "◀ back" }
                button type="button" data-go="on" title="Arrow right" { "next ▶" }
                button type="button" data-go="last" title="End" { "last ▶|" }
                output aria-live="polite" {}
                span .note { "Keys: ← → Home End. Click a step to select it." }
            }
            ul .legend {
                @for (mark, meaning) in svg::legend(runs) { li { b { (mark) } " " (visible(&meaning)) } }
                @if runs.len() > 1 { li { b { "▲ △" } " below a picture: the same step of the other run does not have this" } }
            }
            div .pair .many[is_wide] {
                @for (place, run) in runs.iter().enumerate() { (figure(first + place, place, run)) }
            }
        }
    }
}

fn figure(number: usize, place: usize, run: &Run) -> Markup {
    let class = if place == 0 { "run one" } else { "run two" };
    html! {
        figure class=(class) data-steps=(run.steps.len()) {
            div .scroll tabindex="0" { (svg::heads(run)) (svg::inline(run)) }
            ol .steps aria-label="Steps" {
                @for (index, step) in run.steps.iter().enumerate() {
                    li id=(anchor(number, index)) data-step=(index) { (details(step)) }
                }
            }
        }
    }
}

fn details(step: &Step) -> Markup {
    html! {
        h4 { (visible(&step.name)) }
        @if step.changes.is_empty() { p .note { "No message arrives or is sent, and no fact changes." } }
        dl {
            @for Changes { kind, items, left_out } in &step.changes {
                dt { (name(*kind)) }
                dd {
                    ul {
                        @for item in items {
                            li .new[item.is_new && *kind == Kind::Holds] .only[item.only_here] {
                                code { (visible(&item.text)) }
                                @if !item.why.is_empty() { span .why { (visible(&item.why)) } }
                            }
                        }
                        @if *left_out > 0 { li { "and " (left_out) " more" } }
                    }
                }
            }
        }
    }
}

fn name(kind: Kind) -> &'static str {
    match kind {
        Kind::Crashes => "crashes",
        Kind::Holds => "true",
        Kind::Gone => "no longer",
        Kind::Sent => "sends",
        Kind::Lost => "lost",
    }
}
