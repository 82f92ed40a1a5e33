//! The outcomes of the fair components, and which of them are real.
//!
//! A run that takes all edges of a component has the facts that hold in all steps of their node. If
//! some fact flickers, other runs avoid the steps without it, so we also judge the fair components
//! among the remaining edges, as [`search::ultimate`] explains.

use super::fairness::extend_walk;
use super::ids::List;
use super::loops::{Edge, Loops};
use super::plan::Paths;
use super::tables::{Query, Tables};
use super::witness::lasso;
use crate::eval::store::FactId;
use crate::reduction::Mutation;
use crate::reduction::names::Names;
use crate::system::network::Addressed;
use bytemuck::cast_slice;
use dedalus::program::{Feature, LocatedFact, NodeId};
use dedalus::schedule::Schedule;
use rustc_hash::FxHashSet;
use search::sorting::InsertAll;
use search::words::Slices;
use semantics::budget::Bound;
use semantics::simulate::Simulation;
use std::collections::BTreeSet;

/// Stands for the output facts of a node that has crashed.
pub const CRASHED: List<FactId> = List::MAX;

/// The number of components with the same outcome in which we look for a run.
const MAX_COMPONENTS: usize = 4;

/// How some fair runs end.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ending {
    /// The nodes that crash.
    pub crashed: BTreeSet<NodeId>,
    /// The inputs from `may` rules, as [`Schedule::inputs`] returns them, if runs are compared by
    /// their inputs.
    pub inputs: Vec<LocatedFact>,
    /// The ultimate model.
    pub model: BTreeSet<LocatedFact>,
}

/// Where an outcome occurs.
#[derive(Debug, Default)]
struct Evidence {
    /// A state of the adversary with its inputs.
    adversary: u32,
    components: Vec<Vec<Edge>>,
    /// If it has no component, an earlier outcome and the permutation that renames that to it.
    original: Option<(usize, u32)>,
    /// Whether it is real even without a replay.
    is_exact: bool,
    /// The result of looking for a run, once we have.
    run: Option<Option<Box<Schedule>>>,
}

/// All outcomes of a search, in the order in which it found them.
#[derive(Debug)]
pub struct Outcomes {
    /// Each row has the set of output facts of each node, and then the list of inputs.
    rows: Slices,
    evidence: Vec<Evidence>,
    /// Whether these are all. Otherwise, each fact that some run has or lacks is still in one of
    /// them, or missing from one, where a value that merges counts as its parts.
    pub is_complete: bool,
    has_exact_paths: bool,
}

/// Returns whether each path of the search is a run of the program in which the dead messages stay
/// in flight. Until the search `is_final`, a message that it has dropped may not be dead at all.
fn has_exact_paths(tables: &Tables<'_>, is_final: bool) -> bool {
    let program = tables.steps.program;
    // A step with an input receives nothing else, and a dead message holds up those behind it.
    let stages = tables.steps.table.messages.iter().any(|message| message.staged.is_some());
    !(tables.learned.has_lasted.contains(&true) && !tables.steps.has_bug(Mutation::Unreplayed)
        || program.is_timely()
        || stages && !program.environment.inputs.is_empty()
        || (program.has(Feature::Fifo) || !is_final) && tables.learned.dead.count() > 0)
}

/// Returns the distinct pairs of a node and the output facts of one of its steps, sorted.
fn outputs_of(tables: &Tables<'_>, edges: &[Edge]) -> Vec<(NodeId, List<FactId>)> {
    let mut pairs: Vec<_> = edges
        .iter()
        .map(|edge| (tables.node_of(edge), tables.step_of(edge).effect.outputs))
        .collect();
    pairs.sort_unstable();
    pairs.dedup();
    pairs
}

impl Outcomes {
    pub fn new(tables: &Tables<'_>, is_final: bool) -> Self {
        Outcomes {
            rows: Slices::default(),
            evidence: Vec::new(),
            is_complete: true,
            has_exact_paths: has_exact_paths(tables, is_final),
        }
    }

    pub fn count(&self) -> usize {
        self.evidence.len()
    }

    /// Returns the output facts of each node in an outcome, and its inputs.
    pub fn row(&self, outcome: usize) -> (&[List<FactId>], List<Addressed>) {
        let row = self.rows.get(outcome as u32);
        (cast_slice(&row[..row.len() - 1]), List::from_word(row[row.len() - 1]))
    }

    fn insert(
        &mut self,
        tables: &mut Tables<'_>,
        outputs: Vec<List<FactId>>,
        new: Evidence,
    ) -> Result<&mut Evidence, Bound> {
        tables.tick()?;
        tables.check_work()?;
        let inputs: List<Addressed> = tables.ask(Query::Inputs { adversary: new.adversary })?;
        let index = self.rows.intern(&[cast_slice(&outputs), &[inputs.0]].concat()) as usize;
        self.evidence.extend((index == self.count()).then_some(new));
        Ok(&mut self.evidence[index])
    }

    /// Adds the outcome of a run that takes all edges of a fair component. Returns the nodes and
    /// facts that flicker in it.
    fn add_whole(
        &mut self,
        tables: &mut Tables<'_>,
        loops: &Loops,
        part: &[Edge],
    ) -> Result<Vec<(NodeId, FactId)>, Bound> {
        let mut row = vec![CRASHED; tables.nodes];
        let mut flickering = Vec::new();
        let mut is_exact = self.has_exact_paths;
        for of_node in outputs_of(tables, part).chunk_by(|one, other| one.0 == other.0) {
            let (node, mut common) = of_node[0];
            if of_node.len() > 1 {
                let sets: Vec<Vec<FactId>> =
                    of_node.iter().map(|&(_, set)| tables.steps.list(set).to_vec()).collect();
                let [always, sometimes] = tables.steps.system.steps.common_facts(node, &sets);
                flickering.extend(
                    sometimes
                        .into_iter()
                        .filter(|fact| !always.contains(fact))
                        .map(|fact| (node, fact)),
                );
                common = tables.steps.intern(&always);
            }
            row[node] = common;
            // Dead messages can arrive in place of idle steps.
            is_exact &= part
                .iter()
                .any(|edge| tables.node_of(edge) == node && tables.step_of(edge).inbox.is_empty());
        }
        let evidence = self.insert(
            tables,
            row,
            Evidence { adversary: loops.state(part[0].from).adversary, ..Evidence::default() },
        )?;
        evidence.is_exact |= is_exact;
        if evidence.components.len() < MAX_COMPONENTS {
            evidence.components.push(part.to_vec());
        }
        Ok(flickering)
    }

    /// Adds the outcomes of a maximal fair component. Restrictions by several facts are tried only
    /// up to `max_models`.
    pub fn add(
        &mut self,
        tables: &mut Tables<'_>,
        loops: &Loops,
        whole: Vec<Edge>,
        max_models: usize,
    ) -> Result<(), Bound> {
        let flickering = self.add_whole(tables, loops, &whole)?;
        if flickering.is_empty() || tables.steps.has_bug(Mutation::Steady) {
            return Ok(());
        }
        let mut seen = Slices::default();
        let mut open = vec![(whole, flickering)];
        while let Some((part, flickering)) = open.pop() {
            for (node, fact) in flickering {
                let steps = &tables.steps;
                let is_above = |&other: &FactId| {
                    other == fact
                        || steps.program.is_implied_output(steps.fact(fact), steps.fact(other))
                };
                let keeps = |edge: &Edge| {
                    steps.list(tables.step_of(edge).effect.outputs).iter().any(is_above)
                };
                let edges: Vec<Edge> = part
                    .iter()
                    .copied()
                    .filter(|edge| tables.node_of(edge) != node || keeps(edge))
                    .collect();
                for inner in loops.fair_components(tables, &edges)? {
                    let words: Vec<u32> =
                        inner.iter().flat_map(|edge| [edge.from, edge.transition]).collect();
                    if seen.len() == seen.intern(&words) as usize {
                        let flickering = self.add_whole(tables, loops, &inner)?;
                        open.extend((!flickering.is_empty()).then_some((inner, flickering)));
                    }
                }
            }
            if self.count() >= max_models && !open.is_empty() {
                self.is_complete = false;
                break;
            }
        }
        Ok(())
    }

    /// Adds the images of all outcomes under the symmetries.
    pub fn add_images(&mut self, tables: &mut Tables<'_>) -> Result<(), Bound> {
        let mut index = 0;
        while index < self.count() && !tables.steps.has_bug(Mutation::OutcomeImages) {
            for swap in tables.swaps() {
                let mut row = vec![CRASHED; tables.nodes];
                for (node, &facts) in
                    NodeId::enumerate(self.row(index).0).filter(|&(_, &facts)| facts != CRASHED)
                {
                    let image = tables
                        .renaming
                        .as_ref()
                        .map_or(node, |renaming| renaming.nodes(swap)[node]);
                    row[image] = tables.renamed_facts(swap, facts);
                }
                let Evidence { adversary, is_exact, .. } = self.evidence[index];
                let adversary = tables.renamed_adversary(swap, adversary);
                self.insert(
                    tables,
                    row,
                    Evidence {
                        adversary,
                        original: Some((index, swap)),
                        is_exact,
                        ..Evidence::default()
                    },
                )?;
            }
            index += 1;
        }
        Ok(())
    }

    pub fn ending(&self, tables: &Tables<'_>, outcome: usize) -> Ending {
        let (outputs, inputs) = self.row(outcome);
        let located = |node, fact| LocatedFact { node, fact: tables.steps.fact(fact).clone() };
        let mut ending = Ending::default();
        ending
            .inputs
            .extend(tables.steps.list(inputs).iter().map(|input| located(input.to, input.fact)));
        for (node, &facts) in NodeId::enumerate(outputs) {
            if facts == CRASHED {
                ending.crashed.insert(node);
            } else {
                ending
                    .model
                    .extend(tables.steps.list(facts).iter().map(|&fact| located(node, fact)));
            }
        }
        ending
    }

    /// Returns whether the argument for exact searches shows that a run has this outcome.
    pub fn is_exact(&self, outcome: usize) -> bool {
        self.evidence[outcome].is_exact
    }

    /// Returns a run of the program with an outcome, if we find one.
    pub fn run(
        &mut self,
        replayer: &mut Replayer<'_, '_>,
        mut outcome: usize,
    ) -> Result<Option<Schedule>, Bound> {
        let mut swaps = Vec::new();
        while let Some((original, swap)) = self.evidence[outcome].original {
            swaps.push(swap);
            outcome = original;
        }
        if self.evidence[outcome].run.is_none() {
            let ending = self.ending(replayer.tables, outcome);
            let mut runs =
                self.evidence[outcome].components.iter().map(|part| replayer.run_in(part, &ending));
            self.evidence[outcome].run =
                Some(runs.find_map(Result::transpose).transpose()?.map(Box::new));
        }
        let Some(Some(mut run)) = self.evidence[outcome].run.clone() else { return Ok(None) };
        if let Some(renaming) = &replayer.tables.renaming {
            let image = |&value| {
                (value, swaps.iter().rfold(value, |value, &swap| renaming.value(swap, value)))
            };
            let names = Names {
                program: replayer.tables.steps.program,
                images: renaming.values().iter().map(image).insert_all(),
            };
            for step in run.stem.iter_mut().chain(&mut run.cycle) {
                *step = names.step(step.clone());
            }
        }
        Ok(Some(*run))
    }
}

/// What it takes to find and replay the run of a fair component.
pub struct Replayer<'a, 'p> {
    pub tables: &'a mut Tables<'p>,
    pub paths: Paths<'a>,
    pub loops: &'a Loops,
    pub simulation: Simulation<'p>,
}

impl Replayer<'_, '_> {
    /// Returns a run in a fair component that has the ending of the whole component.
    fn run_in(&mut self, part: &[Edge], ending: &Ending) -> Result<Option<Schedule>, Bound> {
        let Replayer { tables, paths, loops, simulation } = self;
        let mut walk = Vec::new();
        // Each set of output facts has to occur, or a fact that flickers could seem permanent.
        let shown = |edge: &Edge| (tables.node_of(edge), tables.step_of(edge).effect.outputs);
        let mut seen = FxHashSet::default();
        for pair in outputs_of(tables, part) {
            if !seen.contains(&pair) {
                tables.steps.budget.check()?;
                let length = walk.len();
                extend_walk(part, &mut walk, &mut |edge| shown(edge) == pair);
                seen.extend(walk[length..].iter().map(shown));
            }
        }
        loops.close_fairly(tables, part, &mut walk)?;
        let program = tables.steps.program;
        lasso(tables, paths, loops, &walk, &mut |schedule| {
            let run = semantics::replay::lasso(simulation, &schedule).ok()?;
            let inputs = if program.compares_inputs() { run.inputs(program) } else { Vec::new() };
            (Ending { crashed: run.crashed(), inputs, model: run.ultimate_model(program) }
                == *ending)
                .then_some(schedule)
        })
    }
}
