//! Shows a model of a whole run as a tree of causes, such as:
//!
//! ```text
//! conflict(#n1), because
//!   vote(#n1, v1) ← request(#n2, v1)
//!   vote(#n1, v2) ← …
//! ```
//!
//! Single causes are chained on one line. `← …` marks a fact whose causes the solver has not
//! explored, or that would take too many lines.

use super::printer::ModelPrinter;
use super::{CandidateCounterexample, CounterexampleLine, MAX_LINES, symbol_and_predicate};
use crate::translate::ClausalProgram;
use dedalus::program::Program;
use smt::instantiation::{ModelFact, PartialModel};

const MORE_CAUSES: &str = " ← …";

/// A chain of single causes continues on its line while that is shorter than this, in bytes.
const MAX_CHAIN_LENGTH: usize = 80;

/// The index of the node whose causes are the facts of the violation. It is not printed.
const ROOT: usize = 0;

/// Returns the causes of the violation in a model of the axioms about runs.
pub(crate) fn from_run(
    program: &Program,
    rules: &ClausalProgram,
    model: &PartialModel,
) -> CandidateCounterexample {
    let lines = CauseTree::new(program, rules, model).lines();
    CandidateCounterexample {
        lines,
        obligation: None,
        suggested_lemma: None,
        is_reached: None,
        remedy: super::Remedy::Lemma,
        remarks: Vec::new(),
    }
}

#[derive(Default)]
struct Node {
    /// The fact as it is printed.
    fact: String,
    /// Whether the fact needs a cause, but the solver has not looked for one.
    is_unexplained: bool,
    /// Indices into [`CauseTree::nodes`].
    causes: Vec<usize>,
}

impl Node {
    /// Returns the node for a fact of a relation, or `None` for anything else in a model.
    fn new(
        fact: &ModelFact,
        rules: &ClausalProgram,
        printer: &mut ModelPrinter<'_>,
    ) -> Option<Node> {
        let (symbol, predicate) = symbol_and_predicate(rules, fact)?;
        if !matches!(symbol, "r" | "ever") {
            return None;
        }
        Some(Node {
            fact: printer.show_fact(predicate, &fact.arguments)?,
            is_unexplained: !fact.is_explained && !rules[predicate].is_input(),
            causes: Vec::new(),
        })
    }

    /// Returns what follows the fact if it ends its line and has no causes in the tree.
    fn ending(&self) -> &'static str {
        if self.is_unexplained { MORE_CAUSES } else { "" }
    }
}

struct CauseTree {
    nodes: Vec<Node>,
}

impl CauseTree {
    fn new(program: &Program, rules: &ClausalProgram, model: &PartialModel) -> Self {
        let mut printer = ModelPrinter::new(program, rules, model);
        let mut tree = CauseTree { nodes: vec![Node::default()] };
        let mut node_of_fact = vec![None; model.facts.len()];

        for (index, fact) in model.facts.iter().enumerate().filter(|(_, fact)| fact.is_asked) {
            // A fact that does not lead to the violation only keeps some rule from firing.
            let last_effect = effects(model, fact).last().unwrap_or(index);
            if !model.facts[last_effect].is_root {
                continue;
            }
            let Some(node) = Node::new(fact, rules, &mut printer) else { continue };
            // The parent is the nearest effect that has a node so far. Helpers never get one, and
            // other effects usually precede their causes in `model.facts`.
            let parent = effects(model, fact).find_map(|effect| node_of_fact[effect]);
            node_of_fact[index] = Some(tree.insert(node, parent.unwrap_or(ROOT)));
        }
        tree
    }

    /// Adds a cause of `parent`, and returns its index. Times are not printed, so a fact may look
    /// the same as its parent or a sibling, in which case that node is reused.
    fn insert(&mut self, node: Node, parent: usize) -> usize {
        let siblings = self.nodes[parent].causes.iter().copied();
        let mut relatives = std::iter::once(parent).chain(siblings);
        if let Some(same) = relatives.find(|&relative| self.nodes[relative].fact == node.fact) {
            return same;
        }
        let index = self.nodes.len();
        self.nodes.push(node);
        self.nodes[parent].causes.push(index);
        index
    }

    /// Prints the tree depth first, with one level fewer than would fit into about [`MAX_LINES`],
    /// but at least one.
    fn lines(&self) -> Vec<CounterexampleLine> {
        let fitting =
            (2..=MAX_LINES).take_while(|&levels| self.estimate_lines(ROOT, levels) <= MAX_LINES);
        let printed_levels = fitting.last().map_or(1, |levels| levels - 1);

        let mut lines = Vec::new();
        let mut stack: Vec<_> =
            self.nodes[ROOT].causes.iter().rev().map(|&node| (node, 0)).collect();
        while let Some((node, depth)) = stack.pop() {
            let (mut text, last) = self.follow_chain(node);
            if last.causes.is_empty() {
                text.push_str(last.ending());
            } else if depth + 1 < printed_levels {
                text.push_str(", because");
                stack.extend(last.causes.iter().rev().map(|&cause| (cause, depth + 1)));
            } else {
                text.push_str(MORE_CAUSES);
            }
            lines.push(CounterexampleLine { depth, text });

            // The estimate can be too low, and even the first level can be too long.
            if lines.len() == 2 * MAX_LINES {
                break;
            }
        }
        lines
    }

    /// Follows single causes while they fit on a line. Returns that line and its last node.
    fn follow_chain(&self, first: usize) -> (String, &Node) {
        let mut last = &self.nodes[first];
        let mut text = last.fact.clone();
        while let [only_cause] = last.causes[..]
            && text.len() + last.ending().len() < MAX_CHAIN_LENGTH
        {
            last = &self.nodes[only_cause];
            text = format!("{text} ← {}", last.fact);
        }
        (text, last)
    }

    /// Returns the number of lines in `levels` levels below a node, if each chain fits on a line.
    fn estimate_lines(&self, mut node: usize, levels: usize) -> usize {
        if levels == 0 {
            return 0;
        }
        while node != ROOT
            && let [only_cause] = self.nodes[node].causes[..]
        {
            node = only_cause;
        }
        let causes = self.nodes[node].causes.iter();
        causes.map(|&cause| 1 + self.estimate_lines(cause, levels - 1)).sum()
    }
}

/// Iterates over the index of the fact that `fact` causes, of the one that this causes, and so on.
/// The length is bounded in case they form a cycle.
fn effects(model: &PartialModel, fact: &ModelFact) -> impl Iterator<Item = usize> {
    std::iter::successors(fact.effect, |&effect| model.facts[effect].effect).take(model.facts.len())
}
