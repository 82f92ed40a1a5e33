//! Words for goals that were never put to the test, and for the conditions of a yes.

use super::{MAX_GOALS, MAX_NAMES, quoted_goal, scope};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use itertools::Itertools;
use render::document::Text;
use render::words::conjoined;
use verify::answer::{GoalCoverage, UntestedGoal};
use verify::problem::Goals;

/// Returns the clause that says what is untested and why. `scope` follows its verb, and is empty or
/// starts with a space.
pub fn untested(program: &Program, untested: &UntestedGoal, scope: &str) -> String {
    let subject = if untested.goal.is_reachability(program) {
        "the goals were".to_string()
    } else {
        format!("{} was", quoted_goal(program, untested.goal))
    };
    format!("{subject} not put to the test{scope}, because {}", untested.reason)
}

/// Returns the sentences below the headline of a `vacuous` verdict, which is about the first goal.
pub fn summary(program: &Program, sources: &SourceMap, coverage: &GoalCoverage) -> Vec<Text> {
    let mut sentences = Vec::new();
    for (index, untested) in coverage.untested.iter().enumerate() {
        let start = if index == 0 {
            "See ".to_string()
        } else {
            format!(
                "Nor was {}, because {}: see ",
                quoted_goal(program, untested.goal),
                untested.reason
            )
        };
        sentences.push(Text::from(start).and(Text::place(sources, untested.span)).and("."));
    }

    let causes = coverage.untested.iter().filter_map(|untested| untested.cause.as_ref());
    for (rule, never_fires) in causes.unique() {
        let start = Text::from("The rule at ").and(Text::place(sources, *rule));
        sentences.push(start.and(format!(" {never_fires}.")));
    }
    sentences
}

/// Returns what to try next about the untested goals.
pub fn next_steps(program: &Program, coverage: &GoalCoverage) -> Vec<String> {
    let mut steps = Vec::from_iter(coverage.untested.iter().map(|it| it.help.clone()).unique());
    if coverage.untested.iter().any(|untested| !untested.goal.is_reachability(program)) {
        steps.push("if this is meant, write `// allow: vacuous` above the goal".to_string());
    }
    steps
}

/// Returns the end of the headline of a yes: the runs and nodes that it is about, and the parts of
/// it that are empty.
pub fn conditions(program: &Program, goals: &Goals, coverage: &GoalCoverage) -> String {
    let mut text = scope::given_options(program) + scope::once_inputs_stop(program, goals);
    let mut properties = goals.properties.iter().map(|&index| &program.properties[index]);
    let is_about_the_end = goals.outcome || properties.any(|property| property.kind.is_eventual());
    if program.faults.crashes > 0 && is_about_the_end {
        text += ", at the nodes that keep running";
    }

    if !coverage.empty_outputs.is_empty() {
        let names = Vec::from_iter(coverage.empty_outputs.iter().map(|name| format!("`{name}`")));
        let verb = if names.len() == 1 { "ends" } else { "end" };
        text += &format!("; here, {} {verb} up empty", conjoined(&names, MAX_NAMES));
    }
    if !coverage.needing_faults.is_empty() {
        let names = coverage.needing_faults.iter().map(|&goal| quoted_goal(program, goal));
        let names = conjoined(&Vec::from_iter(names), MAX_GOALS);
        text += &format!("; only a fault can put {names} to the test");
    }
    text
}
