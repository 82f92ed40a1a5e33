//! The answer of `prove` as a document.

mod argument;
pub mod failures;
pub(crate) mod next;
pub mod obstacles;
mod rows;

use crate::check::CheckCase;
use crate::check::view::vacuous::all_unreached;
use crate::check::view::{background_rows, violated_properties};
use crate::json::Statistics;
use crate::prove::proof::ProveCase;
use crate::view::{self, MAX_GOALS, advice, classification, quoted_goal, runs, scope};
use classifier::Theorem;
use dedalus::program::PropertyKind;
use itertools::Itertools as _;
use prover::Remark;
use render::document::{Block, Document, DocumentPart, Headline, PartVisibility};
use render::style::Tone;
use render::words::conjoined;
use semantics::budget::Bound;
use verify::other_instances::{OtherInstances, SuggestedAssumption};
use verify::{Goal, Verdict};

/// The input for a suggested assumption gets a line of its own beyond this many characters.
const MAX_SUGGESTION_WIDTH: usize = 110;

/// Returns the first line of the answer.
pub fn headline(proof: &ProveCase<'_>) -> Headline {
    match proof.verdict() {
        Verdict::Confluent | Verdict::Holds => Headline::new("proved", Tone::Good, proved(proof)),
        Verdict::Diffluent | Verdict::Violated => {
            Headline::new("refuted", Tone::Bad, refuted(proof))
        }
        Verdict::Vacuous => {
            let untested = &proof.found.own_answer.coverage.untested[0];
            let meaning = view::coverage::untested(proof.program, untested, "");
            Headline::new(Verdict::Vacuous.name(), Tone::Open, meaning)
        }
        Verdict::Inconclusive => Headline::new("not proved", Tone::Open, not_proved(proof)),
    }
}

/// Says which goals are proved. Keys, seals and lemmas are named only if there is nothing else.
fn proved(proof: &ProveCase<'_>) -> String {
    let program = proof.program;
    let answer = &proof.found.own_answer;
    let mut named = answer.goals.properties.clone();
    named.retain(|&index| program.properties[index].kind != PropertyKind::Reachable);
    let is_declared = |&index: &usize| program.properties[index].promise.is_none();
    if answer.goals.outcome || named.iter().any(is_declared) {
        named.retain(is_declared);
    }

    let mut claims = Vec::new();
    if !named.is_empty() {
        let names: Vec<String> =
            named.into_iter().map(|index| quoted_goal(program, Goal::Property(index))).collect();
        let verb = if names.len() == 1 { "holds" } else { "hold" };
        claims.push(format!("{} {verb}", conjoined(&names, MAX_GOALS)));
    }
    if answer.goals.outcome {
        let compares_all_runs = program.choices.is_empty() && !program.compares_inputs();
        let proviso = if compares_all_runs { "" } else { " with the same choices and inputs" };
        claims.push(format!("all fair runs{proviso} have the same outcome"));
    }
    let instances = scope::all_instances(program, &answer.restrictions);
    let runs = view::coverage::conditions(program, &answer.goals, &answer.coverage);
    let lemmas = scope::except_lemmas(proof.unproved_lemmas(), "proved");
    format!("{instances}, {}{}{runs}{lemmas}", claims.join(", and "), excluded_faults(proof))
}

/// Names the faults that the program reads, but that the question has left out.
fn excluded_faults(proof: &ProveCase<'_>) -> String {
    let (environment, faults) = (&proof.program.environment, &proof.program.faults);
    let has_connections = environment.connections.is_some();
    let lacks_crashes = (environment.crashed.is_some() || has_connections) && faults.crashes == 0;
    let lacks_restarts = environment.restarted.is_some() && faults.restarts == 0;
    let of_nodes = match (lacks_crashes, lacks_restarts) {
        (true, true) => Some("no node crashes or restarts"),
        (true, false) => Some("no node crashes"),
        (false, true) => Some("no node restarts"),
        (false, false) => None,
    };
    let of_connections =
        (has_connections && faults.disconnects == 0).then_some("no connection breaks");
    let excluded = Vec::from_iter(of_connections.into_iter().chain(of_nodes));
    if excluded.is_empty() { String::new() } else { format!(", if {}", excluded.join(" and ")) }
}

/// Says what goes wrong, and on which instance.
fn refuted(proof: &ProveCase<'_>) -> String {
    let false_lemmas = proof.found.false_lemmas.keys();
    let spans = false_lemmas.map(|&index| proof.program.premises.hints[index].span);
    match &Vec::from_iter(spans.map(|span| proof.sources.file_and_line(span)).dedup())[..] {
        [] => {}
        [place] => return format!("a run violates the lemma at {place}"),
        places => return format!("runs violate the lemmas at {}", conjoined(places, MAX_GOALS)),
    }
    let instance = if proof.found.other_instances.is_excluded {
        "unless you assume more about the inputs"
    } else if proof.refuting_instance().is_some() {
        "on a small network"
    } else if proof.valuation.is_some() {
        "for some values of the unknown inputs"
    } else {
        "on the program's own network"
    };
    if proof.verdict() == Verdict::Diffluent {
        let case = proof.case();
        format!("{instance}, {}", runs::dependence(case.program, case.answer.witness.as_ref()))
    } else {
        format!("{instance}, {}", violated_properties(&proof.case()))
    }
}

/// Says which goals are open, where counterexamples were looked for, and which limit ended that.
fn not_proved(proof: &ProveCase<'_>) -> String {
    let goals = &proof.found.own_answer.goals;
    if proof.found.cut == Some(Bound::Interrupt) {
        return advice::meaning(Bound::Interrupt).to_string();
    }
    if goals.are_only_reachable(proof.program) {
        return "there is nothing to prove, since the only goals are `reachable`".to_string();
    }

    let open = Vec::from_iter(proof.open_goals().map(|goal| failures::name_of(proof, goal)));
    let no_proof = if open.is_empty() || open.len() == goals.count() {
        "found no proof".to_string()
    } else {
        format!("found no proof of {}", conjoined(&open, MAX_GOALS))
    };
    let others = &proof.found.other_instances;
    let searched = if others.random_count > 0 {
        "this network or on some random ones"
    } else {
        "this network"
    };
    let until = match proof.found.cut {
        Some(bound) => format!(", before {}", advice::meaning(bound)),
        None => String::new(),
    };
    format!("{no_proof}, and no counterexample on {searched}{until}")
}

/// Returns the whole answer, including the parts that only `--verbose` or a web page shows.
pub fn document<'a>(proof: &ProveCase<'a>, statistics: &Statistics) -> Document<'a> {
    let ProveCase { program, sources, analysis, found: result, .. } = *proof;
    let case = CheckCase { suggests_saving: proof.suggests_saving, ..proof.case() };
    let mut summary = all_unreached(&case);
    summary.extend(view::coverage::summary(program, sources, &result.own_answer.coverage));
    if let Some(bound) = result.cut {
        let why = advice::meaning(bound);
        summary.push(format!("There may be more to find, because {why} (bound:{bound}).").into());
    }
    for &(goal, restriction) in proof.unprovable() {
        let goal = quoted_goal(program, goal);
        let reason = format!(
            "A proof of {goal} cannot use {restriction}, without which it fails on this network."
        );
        summary.push(reason.into());
    }
    for (goal, story) in proof.stories() {
        if proof.verdict() == Verdict::Inconclusive && story.remarks.contains(&Remark::HoldsAtRest)
        {
            let claim = match goal {
                Goal::Outcome => "All runs that settle have the same outcome".to_string(),
                _ => format!("{} holds in every run that settles", quoted_goal(program, goal)),
            };
            summary.push(format!("{claim}, but it is open whether all runs settle.").into());
        }
    }
    if let Some(effort) = result.exhausted_effort {
        summary
            .push(format!("The prover gave up at its limit on work (`--effort {effort}`).").into());
    }

    // The evidence: the first counterexample, the failed proofs, or the argument of a proof.
    let mut parts = Vec::new();
    let schedules = counterexample_schedules(&case);
    let trace = runs::case_traces(&case).into_iter().next().map(runs::part);
    let suggestions = suggestions_part(&result.other_instances);
    if result.other_instances.is_excluded {
        parts.extend(suggestions);
        parts.extend(trace.map(|part| part.heading("One of these failures")));
    } else if !schedules.is_empty() {
        // A counterexample that no suggestion excludes is probably a real bug, so it comes first.
        parts.extend(trace);
        parts.extend(suggestions);
    }
    parts.extend(failures::parts(proof));
    parts.extend(argument::parts(proof));
    parts.extend(rows::rows(proof).into_parts());

    // What the rules alone say matters only for confluence.
    let asks_confluence = result.own_answer.goals.outcome;
    let mut background = background_rows(&case);
    if asks_confluence {
        background.push(classification::row(sources, analysis));
    }
    parts.push(view::rows("answer", background).with_visibility(PartVisibility::Verbose));
    let is_by_prover = result.theorem().is_some_and(Theorem::is_proof);
    if asks_confluence && !is_by_prover && result.other_instances.counterexample.is_none() {
        let part = classification::polarities(program, sources, analysis);
        // A counterexample names its rule, which says more. So does a failure on the route.
        let has_route = !program.outcomes.is_empty() || !program.premises.hints.is_empty();
        parts.push(if schedules.is_empty() && !has_route {
            part
        } else {
            part.with_visibility(PartVisibility::Verbose)
        });
    }

    parts.extend(view::jobs(program, &result.own_answer.jobs));
    parts.push(DocumentPart::program(sources, Vec::new()));
    parts.push(view::replays(view::replay_steps(&case.changes(), &schedules)));
    let mut steps = next::steps(proof);
    steps.extend(view::advice_on_saving(&case));
    parts.push(view::next(Vec::new(), &steps));
    Document {
        headline: headline(proof),
        summary,
        parts,
        statistics: view::statistics(statistics, None),
    }
}

/// Shows the suggested assumptions as lines to paste, each with the input that needs it.
fn suggestions_part<'a>(found: &OtherInstances) -> Option<DocumentPart<'a>> {
    if found.suggestions.is_empty() {
        return None;
    }
    let finding = if found.is_excluded {
        "Each input that failed breaks a rule that yours obeys"
    } else {
        "Other inputs fail too, but break a rule that yours obeys"
    };
    let heading = format!("{finding}. If you meant these rules, add them");
    let mut lines = Vec::new();
    for SuggestedAssumption { declaration, summary, .. } in &found.suggestions {
        let line = format!("{declaration}  // else: {summary}");
        if line.len() <= MAX_SUGGESTION_WIDTH {
            lines.push(line);
        } else {
            lines.extend([declaration.clone(), format!("  // else: {summary}")]);
        }
    }
    Some(DocumentPart::new("assumptions", vec![Block::Code(lines)]).heading(heading))
}

/// Returns the schedule of the first violation, or else the two of a divergence.
fn counterexample_schedules(case: &CheckCase<'_>) -> Vec<String> {
    if let Some(violation) = case.answer.violations.first() {
        vec![violation.schedule.show(case.program)]
    } else if let Some(witness) = &case.answer.witness {
        witness.schedules.iter().map(|schedule| schedule.show(case.program)).collect()
    } else {
        Vec::new()
    }
}
