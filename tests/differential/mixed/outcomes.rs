//! A stated outcome must hold exactly if every late step of the enumeration has its facts. Each
//! program states one of its own ultimate models, so that many outcomes hold or nearly hold.

use super::{MAX_TRANSITIONS, commands, has_undefined_rows};
use support::campaign::{Tally, each_seed};
use support::command::with_input;
use support::generators::mixed;
use support::load::allowing_slips;
use support::oracles::mixed::evaluate::{Facts, of};
use support::oracles::mixed::judge;
use support::oracles::mixed::program::{Program, RelationId};
use support::seeds;

/// Returns the text that states the facts of an output. Its view reads a node that may crash.
fn statement(program: &Program, output: RelationId, expected: &Facts) -> String {
    let relation = &program.relations[output];
    let name = &relation.name;
    if expected.is_empty() {
        return format!("output {name} = {{}};");
    }

    let facts = expected.iter().map(|fact| program.fact(fact).replacen(name, "listed", 1) + "; ");
    let row: String = (0..relation.columns).map(|column| format!(", E{column}")).collect();
    format!(
        "output {name} = stated; anchor(#n1); {}\n\
         stated(#At{row}) :- listed(#At{row}), anchor(#n1);",
        String::from_iter(facts)
    )
}

fn check(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let program = &mixed::program(seed, mixed::focus());
    let Some(output) = program.relations.iter().position(|relation| relation.output) else {
        return Ok(());
    };
    let Some(truth) = judge::truth(program, MAX_TRANSITIONS) else { return Ok(()) };
    if truth.is_cut || has_undefined_rows(program, &truth) {
        return Ok(());
    }

    // After a crash, a model lacks the facts of that node.
    let models = truth.models.iter().map(|model| Facts::from_iter(of(model, output).cloned()));
    let expected = models.max_by_key(Facts::len).unwrap_or_default();
    let holds = truth.late_steps.iter().all(|(node, outputs)| {
        of(outputs, output).eq(expected.iter().filter(|fact| fact.node == *node))
    });
    tally.count(if holds { "outcomes that hold" } else { "outcomes that fail" });
    tally.count_if(holds && program.faults.crashes > 0, "outcomes that hold despite crashes");

    let text = format!("{}{}\n", program.text(), statement(program, output, &expected));
    let options = program.options();
    for mut command in commands(seed) {
        command.extend(["-", "--format=json", "--threads=1", "--max-states=200000"]);
        command.extend(options.iter().map(String::as_str));
        let complain =
            |what: &str| format!("{what}\nwatershed {} <<END\n{text}END", command.join(" "));

        let answer = with_input(&command, &allowing_slips(&text));
        if !matches!(answer.code, Some(0 | 1 | 3)) {
            return Err(complain(&answer.stderr));
        }
        let answer = answer.json();
        let mut properties = answer["invariants"].as_array().into_iter().flatten();
        let stated = properties.find(|property| property["kind"] == "output");
        match stated.ok_or_else(|| complain("the outcome is no property"))?["holds"].as_bool() {
            Some(given) if given != holds => return Err(complain(&format!("it must be {holds}"))),
            Some(_) => tally.count("right answers"),
            None => tally.count("answers that leave it open"),
        }
    }
    Ok(())
}

#[test]
fn a_stated_outcome_holds_if_all_late_steps_have_its_facts() {
    let tally = each_seed(seeds::size(60, 1000), check);
    tally.share("outcomes that hold").at_least(1, 20);
    tally.share("outcomes that fail").at_least(1, 20);
    tally.share("right answers").at_least(1, 4);
}
