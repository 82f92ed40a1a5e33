//! Synchronous runs as data for pictures in text ([`crate::picture`]), on pages ([`crate::page`]) and in SVG ([`crate::svg`]).

mod rounds;

pub use rounds::RecordedRounds;

use dedalus::program::{NodeId, Program};

/// The maximum number of steps of a run that a page shows.
pub const MAX_STEPS: usize = 800;

/// The maximum number of facts that a page lists for all steps of a run.
const MAX_FACTS: usize = 4_000;

/// A run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// What the run shows. Empty if the text around the picture says it.
    pub title: String,
    /// The names of the nodes, in the order of their lifelines.
    pub nodes: Vec<String>,
    /// The steps, in their order.
    pub steps: Vec<Step>,
    /// The messages, in the order in which they are sent.
    pub messages: Vec<Message>,
}

/// A round of all nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// The name, such as `round 3`.
    pub name: String,
    /// The lifelines on which something happens, by index.
    pub dots: Vec<(usize, Dot)>,
    /// What happens.
    pub changes: Vec<Changes>,
}

/// What happens on a lifeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dot {
    /// A step.
    Step,
    /// The node crashes.
    Crash,
    /// A step of a crashed node, whose messages are lost.
    Crashed,
}

/// Facts that a step has in common.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Changes {
    /// What happens to the facts.
    pub kind: Kind,
    /// The facts, the most important ones first if some are left out.
    pub items: Vec<Item>,
    /// The number of facts that are left out.
    pub left_out: usize,
}

/// What happens to facts in a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Nodes that crash.
    Crashes,
    /// Facts that are true in the step, or that it writes.
    Holds,
    /// Facts that the step deletes, or that were true in the step before and are not any more.
    Gone,
    /// Messages that the step sends.
    Sent,
    /// Messages that are lost.
    Lost,
}

impl Kind {
    /// Returns the word before the facts in a picture.
    pub fn lead(self) -> &'static str {
        match self {
            Kind::Crashes => "crashes:",
            Kind::Holds => "+",
            Kind::Gone => "−",
            Kind::Sent => "sends",
            Kind::Lost => "lost:",
        }
    }
}

/// A fact of a step.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Item {
    /// The fact as the program spells it, with the number of copies if there are several.
    pub text: String,
    /// Whether pictures show the fact. They leave out what explains nothing.
    pub pictured: bool,
    /// Whether the fact was false in the step before.
    pub is_new: bool,
    /// Whether the same step of the other run does not have the fact.
    pub only_here: bool,
    /// Why the fact is there, in a few words. Empty if it is not explained.
    pub why: String,
}

/// A message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Message {
    /// The index of the step that sends it.
    pub sent: usize,
    /// The lifeline of the sender.
    pub from: usize,
    /// The lifeline of the receiver.
    pub to: usize,
    /// The index of the step that receives it. `None` if it is lost.
    pub delivered: Option<usize>,
    /// The message as the program spells it.
    pub fact: String,
    /// Whether a fault loses the message.
    pub is_lost: bool,
}

impl Step {
    /// Returns the lines of text beside the step in a picture: a word, and the facts after it.
    pub fn lines(&self) -> impl Iterator<Item = (&'static str, Vec<String>)> {
        self.changes.iter().filter_map(|changes| {
            let pictured = changes.items.iter().filter(|item| item.pictured);
            let facts: Vec<String> = pictured.map(|item| item.text.clone()).collect();
            (!facts.is_empty()).then_some((changes.kind.lead(), facts))
        })
    }
}

impl Changes {
    /// Creates a list of at most `max` facts. It prefers facts that are new, or that the other run does not have.
    fn new(kind: Kind, mut items: Vec<Item>, max: usize) -> Changes {
        if items.len() > max {
            items.sort_by_key(|item| !(item.only_here || item.is_new));
        }
        let left_out = items.len().saturating_sub(max);
        items.truncate(max);
        Changes { kind, items, left_out }
    }
}

/// Returns how many facts of a list a page shows for a run with this number of steps.
fn max_facts(steps: usize) -> usize {
    (MAX_FACTS / steps.max(1)).clamp(5, 100)
}

fn names(program: &Program) -> Vec<String> {
    program.node_ids().map(|node| program.show_node(node)).collect()
}

fn index(node: NodeId) -> usize {
    node.0 as usize
}

#[cfg(test)]
mod tests {
    use super::{Changes, Item, Kind, max_facts};

    #[test]
    fn long_lists_keep_what_is_new_or_only_here() {
        let item =
            |text: &str, is_new, only_here| Item { text: text.to_string(), is_new, only_here, ..Item::default() };
        let items = vec![item("a", false, false), item("b", true, false), item("c", false, true)];
        let changes = Changes::new(Kind::Holds, items, 2);
        let texts: Vec<&str> = changes.items.iter().map(|item| item.text.as_str()).collect();
        assert_eq!((texts, changes.left_out), (vec!["b", "c"], 1));
        assert_eq!((max_facts(0), max_facts(100_000)), (100, 5));
    }
}
