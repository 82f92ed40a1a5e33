//! Compares temporal polarity with searches: no program that the theorem accepts may be diffluent.

use super::answers;
use classifier::polarity::{Polarity, PolarityBug, Settling};
use classifier::recurrence::Recurrence;
use classifier::{Class, Dependencies, analyze};
use dedalus::program::Program;
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::try_program;

/// Searches the program of a model without reductions, and compares the result with the theorem.
pub(super) fn what_is_accepted_is_confluent(
    model: &Model,
    tally: &mut Tally,
) -> Result<(), String> {
    compare(&model.text(), tally)
}

/// Like [`what_is_accepted_is_confluent`], for the text of a program.
pub(super) fn compare(text: &str, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(text) else {
        tally.count("refused as invalid");
        return Ok(());
    };
    let analysis = analyze(&program);
    let accepted = analysis.polarity.is_confluent(&program);
    let strict = analysis.classification.class == Class::DedalusPlus;
    if strict && !accepted {
        return Err("in Dedalus+ and not accepted".to_string());
    }
    let found = answers::explore(&program);
    let contested = !found.contested.is_empty();
    tally.count_if(!accepted && contested, "refused, and diffluent");
    tally.count_if(
        !accepted && !contested && found.stop_reason.is_none() && found.undecided.is_empty(),
        "refused, and confluent",
    );
    if !accepted {
        return Ok(());
    }
    tally.count("accepted");
    tally.count_if(!strict, "accepted, outside Dedalus+");
    tally.count_if(
        !strict && found.stop_reason.is_none(),
        "accepted, outside Dedalus+, explored to the end",
    );
    tally.count_if(
        found.statistics.cap == 0 && found.stop_reason.is_none(),
        "accepted, explored on exact counts",
    );
    let standing = |wanted: Settling| {
        program.outputs.iter().any(|&output| *analysis.polarity.standing(output) == wanted)
    };
    tally.count_if(standing(Settling::Settles), "accepted, an output settles without a flag");
    tally.count_if(standing(Settling::Ends), "accepted, an output ends");
    if contested {
        return Err(format!(
            "accepted, and {} is contested",
            program.show_fact(found.contested[0].node, &found.contested[0].fact)
        ));
    }
    tally.count_if(!found.undecided.is_empty(), "accepted, undecided");
    Ok(())
}

/// Whether the type system accepts this program only with a mutation, although it is diffluent.
pub(super) fn is_caught(text: &str, mutation: PolarityBug) -> bool {
    try_program(text).is_ok_and(|program| {
        accepts_with(&program, mutation) && !analyze(&program).polarity.is_confluent(&program) && {
            !answers::explore(&program).contested.is_empty()
        }
    })
}

/// Whether the type system accepts the program with a mutation.
pub(super) fn accepts_with(program: &Program, mutation: PolarityBug) -> bool {
    let dependencies = Dependencies::of(program);
    let recurrence = Recurrence::of(program, &dependencies);
    let counters = analyze(program).counters;
    Polarity::mutated(program, &dependencies, &recurrence, &counters, Some(mutation))
        .is_confluent(program)
}
