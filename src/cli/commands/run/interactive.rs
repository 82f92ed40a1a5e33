//! `watershed run --interactive`: the user chooses each step, on a terminal or through a pipe.
//!
//! Questions go to standard error, so that standard output has only the run.

use crate::session::console::write_stderr;
use dedalus::program::{Fact, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep, show_input};
use report::words::listed;
use semantics::StepRecord;
use semantics::replay::ImpossibleStep;
use std::collections::BTreeSet;
use std::io::BufRead as _;
use witness::run::{Choice, Choices, Chooser, Refusal};

const HELP: &str = "\
Type the numbers of the messages to deliver in one step, such as `2 3`. Repeat a number to deliver two copies.
For a step without messages, type the number of a line with `gets nothing`, or of an input.
  a NODE  deliver all messages to this node    u  undo the last step
  c       repeat the last steps forever        f  finish the run in rounds
  q       quit                                 h  print this help
";

/// Reads the choices of the user from standard input.
#[derive(Debug)]
pub struct Person {
    greeted: bool,
    /// The number of steps that are already printed.
    told: usize,
}

/// A numbered line of the list of choices.
struct Numbered<'a> {
    node: NodeId,
    /// The copy to deliver, or `None` for a step without messages.
    copy: Option<Offered<'a>>,
    /// The offer of a `may` rule that such a step takes.
    input: Option<&'a Fact>,
}

/// A message that can be delivered.
struct Offered<'a> {
    fact: &'a Fact,
    /// The number of copies. On ordered channels, each copy has a line of its own, so it is 1.
    copies: u64,
    /// On ordered channels, the sender, and the messages that it sent earlier, which must be delivered before or with
    /// this one.
    from: Option<(NodeId, &'a [BTreeSet<Fact>])>,
}

impl Person {
    /// Creates a reader that has not printed anything yet.
    pub fn new() -> Self {
        Person { greeted: false, told: 0 }
    }

    fn tell_last(&mut self, program: &Program, records: &[StepRecord]) {
        if records.len() > self.told
            && let Some(last) = records.last()
        {
            let derived: Vec<String> = (last.derived.iter())
                .filter(|&fact| !program.relation(fact.relation).builtin && Some(fact) != last.input.as_ref())
                .map(|fact| program.show_fact(last.node, fact))
                .collect();
            let sent: Vec<String> = last.sent.iter().map(|m| program.show_fact(m.node, &m.fact)).collect();
            let derived = listed(&derived, usize::MAX);
            write_stderr(&format!("{}:{} has {derived}\n", program.show_node(last.node), last.step));
            let cancelled = last.cancelled.iter().map(|timer| program.show_fact(last.node, timer)).collect();
            let recorded = last.recorded.iter().map(|fact| program.show_global_fact(fact)).collect();
            for (lead, facts) in [("sends", sent), ("cancels", cancelled), ("history:", recorded)] {
                if !facts.is_empty() {
                    write_stderr(&format!("  {lead} {}\n", facts.join(", ")));
                }
            }
        }
        self.told = records.len();
    }
}

/// Returns the choices: for each node a step without messages, each input, and then each message in flight to the node.
///
/// On ordered channels, each copy is a choice of its own.
fn numbered<'a>(choices: &'a Choices) -> Vec<Numbered<'a>> {
    let mut lines = Vec::new();
    for at in &choices.nodes {
        let line = |copy| Numbered { node: at.node, copy, input: None };
        lines.push(line(None));
        lines.extend(at.inputs.iter().map(|offer| Numbered { input: Some(offer), ..line(None) }));
        let offered = |d: &'a Delivered| Offered { fact: &d.fact, copies: d.copies, from: None };
        lines.extend(at.unordered().map(|delivered| line(Some(offered(delivered)))));
        for (from, sets) in &at.channels {
            for (index, set) in sets.iter().enumerate() {
                let from = Some((*from, &sets[..index]));
                lines.extend(set.iter().map(|fact| line(Some(Offered { fact, copies: 1, from }))));
            }
        }
    }
    lines
}

fn listing(program: &Program, choices: &Choices) -> String {
    let mut text = String::new();
    for (number, Numbered { node, copy, input }) in (1..).zip(numbered(choices)) {
        let step = choices.nodes.iter().find(|at| at.node == node).map_or(0, |at| at.step);
        text.push_str(&format!("{number:>4}  {}:{step} gets ", program.show_node(node)));
        match copy {
            None => text.push_str(
                &input.map_or("nothing".to_string(), |offer| format!("the input {}", show_input(program, node, offer))),
            ),
            Some(Offered { fact, copies, from }) => {
                text.push_str(&program.show_fact(node, fact));
                if program.is_timer(fact.relation) {
                    text.push_str(" (a timer)");
                }
                if copies > 1 {
                    text.push_str(&format!(" ({copies} copies)"));
                }
                if let Some((from, before)) = from {
                    text.push_str(&format!(" from {}", program.show_node(from)));
                    match before.iter().map(BTreeSet::len).sum::<usize>() {
                        0 => {}
                        1 => text.push_str(", and the copy before it"),
                        n => text.push_str(&format!(", and the {n} copies before it")),
                    }
                }
            }
        }
        text.push('\n');
    }
    text
}

/// Parses a line of input, or returns the text that explains what is wrong with it.
fn understand(program: &Program, choices: &Choices, line: &str) -> Result<Choice, String> {
    let mut words = line.split_whitespace();
    match words.clone().next() {
        Some("u") => return Ok(Choice::Undo),
        Some("c") => return Ok(Choice::Close),
        Some("f") => return Ok(Choice::Finish),
        Some("q") => return Ok(Choice::Leave),
        Some("h" | "?") => return Err(HELP.to_string()),
        Some("a") => {
            let name = words.nth(1).unwrap_or_default();
            let at = choices.nodes.iter().find(|at| program.show_node(at.node) == name);
            let at = at.ok_or_else(|| {
                format!("There is no node `{name}`. Type `a` and the name of a node, such as `a n1`.\n")
            })?;
            return Ok(Choice::Step(ScheduledStep::of(at.node, at.in_flight.clone())));
        }
        None => return Err("Type a number, or `h` for help.\n".to_string()),
        Some(_) => {}
    }
    let lines = numbered(choices);
    let mut node = None;
    let mut deliver: Vec<Delivered> = Vec::new();
    // On ordered channels: the sender, the place of the set, and the fact. A set removes duplicates.
    let mut in_order: BTreeSet<(NodeId, usize, &Fact)> = BTreeSet::new();
    for word in words {
        let chosen = word.parse::<usize>().ok().and_then(|n| lines.get(n.checked_sub(1)?));
        let chosen = chosen.ok_or_else(|| format!("Type a number from 1 to {}, not `{word}`.\n", lines.len()))?;
        if node.is_some_and(|node| node != chosen.node) {
            return Err("These messages are for different nodes. A step has only one node.\n".to_string());
        }
        node = Some(chosen.node);
        if let Some(offer) = chosen.input {
            let step = Choice::Step(ScheduledStep::of(chosen.node, []).with_input(Some(offer.clone())));
            let is_alone = line.split_whitespace().count() == 1;
            return if is_alone { Ok(step) } else { Err("A step with an input receives nothing else.\n".to_string()) };
        }
        match chosen.copy {
            None => {}
            Some(Offered { fact, from: None, .. }) => {
                deliver.push(Delivered { fact: fact.clone(), from: None, copies: 1 });
            }
            Some(Offered { fact, from: Some((from, before)), .. }) => {
                in_order.insert((from, before.len(), fact));
                let earlier = before.iter().enumerate();
                in_order.extend(earlier.flat_map(|(place, set)| set.iter().map(move |fact| (from, place, fact))));
            }
        }
    }
    let node = node.ok_or_else(|| HELP.to_string())?;
    let ordered = in_order.into_iter();
    deliver.extend(ordered.map(|(from, _, fact)| Delivered { fact: fact.clone(), from: Some(from), copies: 1 }));
    Ok(Choice::Step(ScheduledStep::of(node, deliver)))
}

impl Chooser for Person {
    fn choose(&mut self, program: &Program, records: &[StepRecord], choices: &Choices) -> Choice {
        if !std::mem::replace(&mut self.greeted, true) {
            write_stderr(HELP);
        }
        self.tell_last(program, records);
        write_stderr(&listing(program, choices));
        loop {
            write_stderr("> ");
            let mut line = String::new();
            match std::io::stdin().lock().read_line(&mut line) {
                Ok(0) | Err(_) => return Choice::Leave,
                Ok(_) => {}
            }
            match understand(program, choices, line.trim()) {
                Ok(choice) => return choice,
                Err(answer) => write_stderr(&answer),
            }
        }
    }

    fn refused(&mut self, program: &Program, why: &Refusal) {
        let reason = match why {
            Refusal::NothingToUndo => "there is no step to undo".to_string(),
            Refusal::NoLoop(error) => error.describe(program),
            Refusal::Impossible(why) => {
                // The user knows the place in the schedule, so only the reason is printed.
                let step = ImpossibleStep { index: self.told, node: NodeId(0), step: 0, why: why.clone() };
                match &step.why {
                    semantics::Impossible::NotInFlight { wanted, in_flight, .. } => {
                        format!("you selected {wanted} copies, but the number in flight is {in_flight}")
                    }
                    _ => step.describe(program),
                }
            }
        };
        write_stderr(&format!("Not possible: {reason}.\n"));
    }
}
