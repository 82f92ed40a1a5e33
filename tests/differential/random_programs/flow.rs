//! Checks graphs that are derived from rules by exploration. A stream that is labeled `Async`
//! without a seal must carry the same facts in every run.

use blazes::flow::contents::{ContentsQuery, StreamDeterminism, contents};
use blazes::flow::graph::PathGate;
use blazes::flow::read::program::{ComponentRules, ProgramDescription};
use blazes::flow::{Coordination, DerivedGraph, StreamLabel, derive, infer};
use classifier::analyze;
use dedalus::program::{Program, RelationId};
use dedalus::source::{FileId, Span};
use explorer::reduction::Reductions;
use semantics::budget::Budget;
use support::campaign::{Tally, campaign};
use support::generators::model::Model;
use support::load::try_program;
use support::seeds;
use verify::Plan;
use verify::ultimate_models::ExhaustiveOptions;

/// The maximum number of transitions in one search.
const TRANSITIONS: usize = 2_000;

/// Assigns the program's relations to components in turn, and derives the graph.
fn divided(program: &Program, components: usize) -> Option<DerivedGraph> {
    let heads = |relation: usize| {
        program.rules.iter().any(|rule| rule.head.relation == RelationId(relation as u32))
    };
    let span = Span::new(FileId(0), 0, 0);
    let component = |at: usize| {
        let own = (0..program.relations.len())
            .filter(|&relation| relation % components == at && heads(relation));
        let rules = own.map(|relation| (program.relations[relation].name.clone(), span)).collect();
        ComponentRules { name: format!("C{at}"), span, rules, replicated: None }
    };
    let description = ProgramDescription {
        components: (0..components).map(component).collect(),
        ..ProgramDescription::default()
    };
    derive(program, &analyze(program), &description).0
}

/// Returns the streams that are labeled `Async`.
fn harmless(derived: &DerivedGraph) -> Vec<RelationId> {
    let labels = infer(&derived.graph, &Coordination::declared(&derived.graph)).labels;
    labels
        .iter()
        .zip(&derived.stream_relations)
        .filter(|(label, _)| **label == StreamLabel::Async)
        .map(|(_, &carried)| carried)
        .collect()
}

fn differs(program: &Program, relation: RelationId) -> Option<bool> {
    let instance =
        ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::default() };
    let options = Plan::CHECK.without_theorems().with_search_options(instance);
    let budget = Budget { max_transitions: TRANSITIONS, ..Budget::default() };
    let contents = contents(
        program,
        ContentsQuery { relation, compare_ultimate: false },
        &budget,
        options,
        &mut |_| (),
    )
    .ok()?;
    match contents.determinism {
        StreamDeterminism::Same(_) => Some(false),
        StreamDeterminism::Different(_) => Some(true),
        StreamDeterminism::Open(_) => None,
    }
}

fn async_is_the_same_in_every_run(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    if program.nodes.is_empty() {
        return Ok(());
    }
    for components in [1, 3] {
        let Some(derived) = divided(&program, components) else { continue };
        let harmless = harmless(&derived);
        for &relation in &derived.stream_relations {
            let name = &program.relation(relation).name;
            match (harmless.contains(&relation), differs(&program, relation)) {
                (true, Some(true)) => {
                    return Err(format!("{name} is Async of {components}, and differs"));
                }
                (true, Some(false)) => tally.count("Async, and the same"),
                (false, Some(true)) => tally.count("above Async, and differs"),
                (false, Some(false)) => tally.count("above Async, and the same in this instance"),
                (_, None) => tally.count("not explored to the end"),
            }
        }
    }
    Ok(())
}

/// Returns whether labels are wrong if momentary races are ignored: a stream is labeled `Async`,
/// although two runs differ. All rules are in one component.
fn momentary_races_matter(model: &Model) -> bool {
    let Ok(program) = try_program(&model.text()) else { return false };
    let Some(mut derived) = divided(&program, 1).filter(|_| !program.nodes.is_empty()) else {
        return false;
    };
    for path in derived.graph.components.iter_mut().flat_map(|component| &mut component.paths) {
        path.annotation.gate =
            path.annotation.gate.take().filter(|gate| *gate != PathGate::Unknown);
    }
    harmless(&derived).into_iter().any(|relation| differs(&program, relation) == Some(true))
}

#[test]
fn async_streams_are_the_same_in_every_run() {
    for random in [super::random, support::generators::guarded::program] {
        let tally = campaign(125, random, async_is_the_same_in_every_run);
        tally.share("Async, and the same").at_least(1, 1);
        tally.share("above Async, and differs").at_least(1, 4);
        let open = tally.of("not explored to the end");
        seeds::share("open", open, open + tally.of("Async, and the same")).at_most(49, 100);
    }
}

/// The comparison above would find labels that ignore momentary races, such as messages that meet
/// only by chance.
#[test]
fn labels_that_ignore_momentary_races_are_found() {
    let caught =
        (0..300).find(|&seed| momentary_races_matter(&support::generators::guarded::program(seed)));
    assert!(caught.is_some(), "no stream differs that only meetings make anomalous");
}
