//! What it means that a limit was reached, and what to try next.

use classifier::Analysis;
use classifier::infinite::{Counter, CounterExtent, unlimited};
use dedalus::program::{Program, Rule};
use semantics::budget::Bound;
use verify::knowledge::StateProfile;
use verify::statistics::SearchStatistics;
use verify::{Basis, ProblemAnswer};

/// Returns the reason for an open question as a clause, for example after "because".
pub fn meaning(bound: Bound) -> &'static str {
    match bound {
        Bound::States => "the search reached its state limit (`--max-states`)",
        Bound::Transitions => "the search reached its transition limit (`--max-transitions`)",
        Bound::Facts => "one step derives more facts than `--max-facts` allows",
        Bound::Memory => "the memory limit was reached (`--max-memory`)",
        Bound::Time => "the time limit was reached (`--timeout`)",
        Bound::Integer => "a rule computes an integer that overflows 64 bits",
        Bound::Value => "a rule makes a tuple, set or map that is too large",
        Bound::Law => "the join of a declared type breaks a law for the values of this program",
        Bound::Copies => {
            "some messages are sent forever, and tracking a bounded number of copies was not enough"
        }
        Bound::Timely => "messages pile up, so no timer can fire as `timely` requires",
        Bound::Models => {
            "there are more outcomes than `--max-models` allows, and each has to be examined"
        }
        Bound::Rounds => "the real system does not settle within `--max-rounds`",
        Bound::Inputs => "a `may` rule allows any number of inputs",
        Bound::Cases => "the unknown constants have more cases than `--max-cases` allows",
        Bound::Solver => "the solver could not decide a condition on unknown inputs",
        Bound::Proof => "no proof was found",
        Bound::Process => "another process of the search was lost",
        Bound::Interrupt => "the command was interrupted",
    }
}

/// Like [`meaning`], but with numbers from the search where they help.
pub(crate) fn detailed_meaning(
    program: &Program,
    bound: Bound,
    search: &SearchStatistics,
) -> String {
    match (bound, search.fullest_buffer) {
        (Bound::Transitions, Some((node, messages))) => {
            let node = program.show_node(node);
            format!(
                "{messages} messages are in flight to `{node}` at once, giving too many \
                 deliveries to enumerate"
            )
        }
        // The number of states is the limit only for a single reference search. A sum over several
        // searches has no frontier of unexplored states, and the safety and liveness searches also
        // limit the size of their tables of local steps.
        (Bound::States, _) if search.frontier > 0 && search.tables.is_none() => {
            format!("the search reached its limit of {} states", search.states)
        }
        _ => meaning(bound).to_string(),
    }
}

/// Returns why there is no answer, as a sentence without a full stop.
pub fn no_answer(bound: Bound, meaning: &str) -> String {
    match bound {
        Bound::States | Bound::Transitions => format!("{meaning} before it found an answer"),
        Bound::Memory | Bound::Time | Bound::Process | Bound::Interrupt => {
            format!("{meaning} before there was an answer")
        }
        _ => format!("no answer, because {meaning}"),
    }
}

/// The number of states or local steps from which it is worth explaining the size of a search.
const LARGE_SAMPLE: usize = 1_000;

/// Returns what varies most in a large search, if a limit has left the answer inconclusive.
pub(crate) fn profile_of_large_search(answer: &ProblemAnswer) -> Option<&StateProfile> {
    if !matches!(answer.basis, Basis::Bound(_)) || !answer.known.is_too_large() {
        return None;
    }
    let local_steps = answer.known.statistics.local_steps as usize;
    answer.known.profile.as_deref().filter(|profile| {
        !profile.nodes.is_empty() && local_steps >= LARGE_SAMPLE || profile.states >= LARGE_SAMPLE
    })
}

/// Returns the counters that may be the reason for a limit. The rules alone suggest many counters
/// that do not grow, so for most limits, the search must have seen the growth.
pub(crate) fn growing_counters(
    program: &Program,
    analysis: &Analysis,
    answer: &ProblemAnswer,
    bound: Bound,
) -> Vec<Counter> {
    let was_seen_growing = |counter: &Counter| {
        let Some(profile) = &answer.known.profile else { return false };
        counter.columns().any(|column| profile.growing.contains(&column))
    };
    let mut counters = unlimited(program, &analysis.dependencies, &analysis.counters);
    counters.retain(|counter| match (bound, counter.extent) {
        // These limits can be reached within one step, so the stored states need not show growth.
        (Bound::Facts | Bound::Integer | Bound::Value, _)
        | (Bound::Time | Bound::Memory, CounterExtent::OneStep) => true,
        _ => was_seen_growing(counter),
    });
    counters
}

/// Names what varies most: the messages in flight, or else the state of the nodes. The suggestion
/// is about the instance, because the protocol is what the user wants to verify.
fn fewer_variants(program: &Program, profile: &StateProfile) -> Option<String> {
    let most_local_states = profile.nodes.first().map_or(0, |&(_, count)| count);
    if let Some(&(message, combinations)) = profile.messages.first()
        && combinations >= most_local_states
    {
        let name = program.source_name(message);
        return Some(format!(
            "use fewer inputs that lead to `{name}`, because the backlog of these messages fills \
             the search"
        ));
    }
    let &(relation, _) = profile.relations.first()?;
    let name = program.source_name(relation);
    let is_kept = program.rules_deriving(relation).any(Rule::is_exact_persistence);
    let variants = if is_kept && !program.merges(relation) { "subsets" } else { "values" };
    Some(format!("use fewer inputs that lead to `{name}`, because its {variants} fill the search"))
}

/// Returns what to try after a limit was reached, as imperative clauses with the most promising
/// first.
pub fn advice(
    program: &Program,
    analysis: &Analysis,
    bound: Bound,
    answer: &ProblemAnswer,
) -> Vec<String> {
    let mut advice = Vec::new();
    for Counter { column: (relation, column), extent, .. } in
        growing_counters(program, analysis, answer, bound)
    {
        let column = program.show_column(relation, column);
        let extent = match extent {
            CounterExtent::OneStep => "so one step may derive infinitely many facts",
            CounterExtent::OverTime => "so the state space may be infinite",
        };
        let item = format!("add a guard such as `N < 10`: {column} keeps growing, {extent}");
        if !advice.contains(&item) {
            advice.push(item);
        }
    }
    if advice.is_empty() {
        advice.extend(
            profile_of_large_search(answer).and_then(|profile| fewer_variants(program, profile)),
        );
    }

    advice.push(remedy(program, bound, &answer.known.statistics));
    let depends_on_size = !matches!(
        bound,
        Bound::Process | Bound::Integer | Bound::Value | Bound::Law | Bound::Timely
    );
    if depends_on_size {
        advice.push("try a smaller instance, with fewer nodes or inputs".to_string());
    }
    advice
}

/// Returns how to get past this particular limit.
pub fn remedy(program: &Program, bound: Bound, search: &SearchStatistics) -> String {
    let text = match bound {
        // The limit also applies to the tables of local states, which can be far larger.
        Bound::States if search.tables.is_some() => "raise `--max-states`, for example tenfold",
        Bound::States => &suggest_raising("--max-states", search.states),
        Bound::Transitions => &match search.fullest_buffer {
            Some((node, messages)) => {
                let node = program.show_node(node);
                format!("use an instance that has fewer than {messages} messages for `{node}`")
            }
            // The limit also counts work that the statistics leave out, so we cannot name a number.
            None => "raise `--max-transitions`, for example tenfold".to_string(),
        },
        Bound::Facts => "raise `--max-facts` if the step derives finitely many facts",
        Bound::Memory => "raise `--max-memory`",
        Bound::Time => "raise `--timeout`",
        Bound::Law => "correct the `join`, using the counterexample that `check` prints",
        Bound::Integer | Bound::Value => "bound the values in the rules that compute them",
        Bound::Copies => {
            "limit how often messages are resent, or sample runs with `watershed run --seed N`"
        }
        Bound::Timely => "send when a timer fires or a message arrives, instead of in every step",
        Bound::Models => "raise `--max-models`",
        Bound::Rounds => "raise `--max-rounds`",
        Bound::Inputs => "give each `may` rule a limit, as in `may 2`",
        Bound::Cases => {
            "bound the unknowns that decide how often something repeats, as in \
             `assume ?n <= 10;`, or raise `--max-cases`"
        }
        Bound::Solver => {
            "restrict the unknown inputs with `assume`, or choose their values with `--valuation`"
        }
        Bound::Proof => "use `watershed check` to verify a single instance",
        Bound::Process => "start all processes again",
        Bound::Interrupt => {
            "run the same command again, which resumes the search if `--checkpoint` has saved it"
        }
    };
    text.to_string()
}

fn suggest_raising(option: &str, reached: usize) -> String {
    let suggestion = reached.saturating_mul(10).max(1000);
    format!("raise the limit, for example with `{option} {suggestion}`")
}
