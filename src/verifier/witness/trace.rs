//! Turns replayed runs into a trace that people can read: the claim, how it comes about, one row
//! for each step, and the final state.
//!
//! | File | Part |
//! |---|---|
//! | [`facts`] | sets of facts, and searches in them |
//! | [`clauses`] | the rules as the user wrote them, before shorthands were written out |
//! | [`steps`] | what each step receives, writes and sends |
//! | [`connections`] | the same for connections, without their hidden messages |
//! | [`support`], [`refusal`] | why a rule fires in a step, or why it does not |
//! | [`claim`] | the conditions of the property |
//! | [`reasons`], [`explanation`] | the rules that brought them about, or failed to prevent them |
//! | [`decision`], [`chain`] | where two runs part, and how that leads to their outcomes |
//! | [`selection`] | which steps get a row |
//! | [`rows`], [`words`] | the text |
//! | [`inspector`] | the state at the end, and previews of further steps |
//!
//! In all these files, the first value of a fact or pattern is its location.
//!
//! Everything that a trace states is read from the records of a simulation. Which steps and reasons
//! it picks is a heuristic, on which no verdict depends.
//!
//! # Terms
//!
//! - A *trigger* is a message, timer or input that a step handles. An *offer* is a `may` or `must`
//!   rule, which makes an input available.
//! - A *stored* relation is carried from step to step. An *event* holds only in a step with some
//!   trigger, and a *view* follows from stored facts and constants.
//! - A *helper* is a deductive rule between what a step reads and its effect.
//! - A *guard* is a literal of a rule other than its trigger.
//! - The *slot* of a stored fact is its node and key, under which a write would replace it.
//! - An *observer* is a rule that reads a *snapshot*, which has the facts of all nodes.

mod chain;
mod claim;
mod clauses;
mod connections;
mod decision;
mod explanation;
mod facts;
mod inspector;
mod preference;
mod reasons;
mod refusal;
mod rows;
mod selection;
mod steps;
mod support;
mod words;

pub use chain::{ChainPassage, ChainStep, Deed, TraceChain};
pub use connections::spell_connection_event;
pub use inspector::{ExplainedFact, Inspector};
pub use words::{RUN_NAMES, spell_fact};

use crate::decision::Decision;
use dedalus::program::{LocatedFact, Program, Property};
use dedalus::source::{SourceMap, Span};
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::simulate::{Simulation, Simulator};

/// A replayed run.
#[derive(Debug, Clone)]
pub struct RecordedRun<'a> {
    /// What the run shows. Empty if the text around it says so.
    pub title: String,
    /// The steps, from the start of the run.
    pub records: &'a [StepRecord],
    /// The number of steps before the loop, or of all steps if there is none.
    pub stem: usize,
    /// The fact that becomes permanently true in only one of two runs.
    pub fact: Option<&'a LocatedFact>,
    /// The property that the run violates or reaches, with the index of the step after which it
    /// does.
    pub property: Option<(Property, usize)>,
    /// Whether even idle steps before the loop get a row, because a headline counts them.
    pub shows_idle_steps: bool,
    /// The simulator with which to recompute the state between the steps.
    pub simulator: Simulator,
    /// The limit on the facts of one step, for that simulator.
    pub max_facts: usize,
}

impl<'a> RecordedRun<'a> {
    /// Creates a run without a title or a claim.
    pub fn new(records: &'a [StepRecord], stem: usize) -> Self {
        let max_facts = Budget::default().max_facts;
        RecordedRun {
            title: String::new(),
            records,
            stem,
            fact: None,
            property: None,
            shows_idle_steps: false,
            simulator: Simulator::default(),
            max_facts,
        }
    }

    fn simulation<'p>(&self, program: &'p Program) -> Simulation<'p> {
        self.simulator.start(program, &Budget { max_facts: self.max_facts, ..Budget::default() })
    }
}

/// One run, or two that are compared, with their program.
///
/// ```
/// use dedalus::program::NodeId;
/// use dedalus::schedule::ScheduledStep;
/// use semantics::Simulation;
/// use witness::trace::{RecordedRun, ShownSteps, TraceSubject};
///
/// let text = "nodes a, b; go(#a)@1; ping(#b)@async :- go(#a);";
/// let program = model::program(text).expect("the program is valid");
/// let mut sources = dedalus::source::SourceMap::new();
/// sources.add("ping.ded", text);
///
/// let mut simulation = Simulation::new(&program, &Default::default());
/// let records = [simulation.deliver(&ScheduledStep::new(NodeId(0), [])).expect("a can start")];
/// let run = RecordedRun::new(&records, records.len());
///
/// let trace = TraceSubject::new(&program, &sources, [run]).trace(ShownSteps::Relevant);
/// let (_, effect) = &trace.sections[0].rows[0].effects[0];
/// assert_eq!(effect, "sends ping to b");
/// ```
#[derive(Debug, Clone)]
pub struct TraceSubject<'a> {
    /// The program that the runs execute.
    pub program: &'a Program,
    /// Its text, from which rules are quoted.
    pub sources: &'a SourceMap,
    /// One run, or two of which the first ends with the contested fact.
    pub runs: Vec<RecordedRun<'a>>,
    /// The one choice in which two runs differ, if they have been narrowed to it.
    pub decision: Option<Decision>,
    /// Whether to give all reasons in full, even where they repeat a step (`--why`).
    pub in_depth: bool,
}

/// The steps that get a row in a trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShownSteps {
    /// The steps that matter to the claim of the trace.
    Relevant,
    /// Every step, even an idle one.
    All,
}

impl ShownSteps {
    /// Returns `All` for verbose output, and otherwise `Relevant`.
    pub fn all_if(verbose: bool) -> Self {
        if verbose { Self::All } else { Self::Relevant }
    }
}

impl<'a> TraceSubject<'a> {
    /// Creates a subject with the short explanation.
    pub fn new(
        program: &'a Program,
        sources: &'a SourceMap,
        runs: impl Into<Vec<RecordedRun<'a>>>,
    ) -> Self {
        TraceSubject { program, sources, runs: runs.into(), decision: None, in_depth: false }
    }

    /// Returns [`Trace::decision`] alone.
    pub fn describe_decision(&self) -> Option<TraceDecision> {
        let decision = self.decision?;
        let clauses = clauses::Clauses::new(self.program, self.sources);
        let runs = self.explained_runs(&clauses);
        Some(decision::describe(&clauses, &runs, decision))
    }

    /// Returns [`Trace::chain`] alone. Its steps have no labels.
    pub fn chain(&self) -> Option<TraceChain> {
        let clauses = clauses::Clauses::new(self.program, self.sources);
        let runs = self.explained_runs(&clauses);
        chain::tell(&clauses, &runs)
    }

    fn explained_runs<'s>(&'s self, clauses: &clauses::Clauses<'s>) -> Vec<steps::Run<'s>> {
        let mut runs = Vec::from_iter(self.runs.iter().map(|run| steps::Run::new(clauses, run)));
        // A step that both runs share is shown once, so its row cannot say what only one loses.
        let shared = steps::shared_steps(&runs);
        for run in &mut runs {
            run.mark_losses_from(shared);
        }
        runs
    }

    /// Explains the runs, and returns their trace.
    pub fn trace(&self, steps: ShownSteps) -> Trace {
        let clauses = clauses::Clauses::new(self.program, self.sources);
        let runs = self.explained_runs(&clauses);

        let decision = self.decision.map(|it| decision::describe(&clauses, &runs, it));

        let mut explanation = explanation::Explanation::new(&clauses, &runs, self.in_depth);
        let claim = claim::Claim::formulate(&mut explanation);
        explanation.chain = chain::tell(&clauses, &runs);
        if explanation.chain.is_none() || self.in_depth {
            reasons::explain(&mut explanation, &claim);
        }

        let all_steps = steps == ShownSteps::All;
        let selection =
            selection::Selection::new(&mut explanation, &claim, self.decision, all_steps);
        if clauses.is_over_work_limit() {
            tracing::info!("the trace has fewer reasons, because explaining it is too much work");
        }
        rows::TraceWriter::new(&explanation, &claim, &selection).trace(decision)
    }
}

/// One or two runs in words, for the terminal, the page and SVG alike.
#[derive(Debug, Clone, Default)]
pub struct Trace {
    /// The title of a single run, which may be empty.
    pub title: String,
    /// The names of the nodes, by [`dedalus::program::NodeId`].
    pub nodes: Vec<String>,
    /// The rule of the property.
    pub rule: Option<RuleQuote>,
    /// Its conditions with their values. For two runs without a decision, the fact on which they
    /// differ.
    pub conditions: Vec<String>,
    /// The one choice in which two runs differ.
    pub decision: Option<TraceDecision>,
    /// How two runs come to different outcomes.
    pub chain: Option<TraceChain>,
    /// Sentences that qualify the claim.
    pub remarks: Vec<String>,
    /// One run, or else three parts: the steps that two runs share, and the rest of each.
    pub sections: Vec<TraceSection>,
    /// The columns of the table of state, grouped by their relations.
    pub columns: Vec<TraceColumn>,
    /// The heading of the final state, which says whether facts that all nodes share are left out.
    pub final_heading: String,
    /// Nodes with equal final states, and their facts, unless the conditions have given those.
    pub final_state: Vec<(String, Vec<String>)>,
    /// The conditions for which there are reasons. If there is a chain, only `--why` adds these.
    pub topics: Vec<TraceTopic>,
}

/// The decision between two runs, in words. The first run is called A, and the second B.
#[derive(Debug, Clone)]
pub struct TraceDecision {
    /// Its kind and its position in the runs.
    pub decision: Decision,
    /// What each run does there, such as `seal(2) from a first`.
    pub choices: [String; 2],
    /// How each run ends, such as `s ends with freed(x)` and `it does not`.
    pub outcomes: [String; 2],
}

/// A column of the table of state, which has the facts of one relation at one node.
#[derive(Debug, Clone)]
pub struct TraceColumn {
    /// The index of the node.
    pub node: usize,
    /// The name of the relation.
    pub relation: String,
    /// Whether it is shown until the reader chooses other columns.
    pub is_default: bool,
}

/// A rule as the program has it.
#[derive(Debug, Clone)]
pub struct RuleQuote {
    /// Its position in the sources.
    pub span: Span,
    /// `line 7`, or `file.ded:7` if it is not in the first file.
    pub line: String,
    /// Its text, on one line.
    pub text: String,
}

/// The steps of one run, or those that two runs share.
#[derive(Debug, Clone, Default)]
pub struct TraceSection {
    /// Its heading, which may be empty.
    pub title: String,
    /// The steps that are shown.
    pub rows: Vec<TraceRow>,
    /// Sentences about the other steps, and about the loop.
    pub ending: Vec<String>,
    /// For one of two runs, how it ends, such as `s ends without freed(x)`.
    pub outcome: String,
    /// The final state by [`Trace::columns`], in which the conditions are marked. Empty for shared
    /// steps, and if the loop keeps changing it.
    pub last: Vec<StateCell>,
}

impl TraceSection {
    /// Returns whether it has nothing to show, as when two runs part at once.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.ending.is_empty()
    }
}

/// The description of one step.
#[derive(Debug, Clone, Default)]
pub struct TraceRow {
    /// Its number among the rows, such as `7` or `7a`.
    pub label: String,
    /// The index of its node.
    pub node: usize,
    /// The input, the `must` action, the timer or the messages that it handles.
    pub trigger: String,
    /// The same, one by one.
    pub events: Vec<TraceEvent>,
    /// The messages that it sends and that are lost, each after the index of its addressee.
    pub lost: Vec<(usize, String)>,
    /// What happens to its node at the end of the step.
    pub fault: Option<NodeFault>,
    /// What it does.
    pub effects: Vec<(StepEffectKind, String)>,
    /// Whether a reason cites it.
    pub is_cited: bool,
    /// Whether it takes a choice of the decision, or handles the event that has lost the race.
    pub is_racing: bool,
    /// Whether it is the first row of the loop.
    pub starts_loop: bool,
    /// The state after it by [`Trace::columns`], in which its changes are marked.
    pub cells: Vec<StateCell>,
}

/// A message, a timer or an input that a step handles.
#[derive(Debug, Clone)]
pub struct TraceEvent {
    /// The fact, such as `vote(1)`.
    pub text: String,
    /// Where it comes from.
    pub source: EventSource,
    /// For the events of a decision about their order: 0 or 1, the same in both runs.
    pub racer: Option<usize>,
}

impl TraceEvent {
    /// Creates an event that does not race.
    pub fn new(text: String, source: EventSource) -> Self {
        TraceEvent { text, source, racer: None }
    }

    /// Returns the label of the row that has sent it, if it is a message.
    pub fn sending_row(&self) -> Option<&str> {
        if let EventSource::Message { row, .. } = &self.source { row.as_deref() } else { None }
    }
}

/// Where an event comes from.
#[derive(Debug, Clone)]
pub enum EventSource {
    /// An earlier step has sent it.
    Message {
        /// The index of the node.
        sender: usize,
        /// The label of that step, if it has a row.
        row: Option<String>,
    },
    /// The node has set it as a timer.
    Timer,
    /// It is an input, or the step of a `must` rule.
    Input,
}

/// A fault of a node, as opposed to one of the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeFault {
    /// It stops for good.
    Crash,
    /// It loses what is not durable.
    Restart,
}

/// The kind of an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepEffectKind {
    /// A write or a timer, or a remark that nothing changes.
    Plain,
    /// Messages that suffer no fault.
    Send,
    /// A guard keeps a rule from reacting to the trigger.
    Refusal,
    /// A crash, a restart, or a lost or duplicated message.
    Fault,
}

/// The facts of one relation at one node.
#[derive(Debug, Clone)]
pub struct StateCell {
    /// The columns of each fact.
    pub facts: Vec<String>,
    /// Whether to highlight it.
    pub is_marked: bool,
}

/// A condition with its reasons.
#[derive(Debug, Clone)]
pub struct TraceTopic {
    /// The condition, such as `s2 has no log(_, 1)`.
    pub condition: String,
    /// Whether it says that there is a fact, as opposed to none.
    pub holds: bool,
    /// The index of its run.
    pub run: usize,
    /// The reasons, the most direct one first.
    pub reasons: Vec<TraceReason>,
}

/// What one step contributes to a condition.
#[derive(Debug, Clone)]
pub struct TraceReason {
    /// The index of the step among all steps of its run, or `None` if the reason is about how the
    /// run ends.
    pub step: Option<usize>,
    /// The label of its row, or a dash.
    pub label: String,
    /// A sentence, which starts with the node if there is a step. It is empty if the row of
    /// the step says it all.
    pub text: String,
    /// Whether the row of the step shows why the rule does not fire.
    pub is_refusal: bool,
    /// The rules to quote. No rule is quoted twice in a trace.
    pub quoted: Vec<RuleQuote>,
    /// The other rules that take part.
    pub mentioned: Vec<RuleQuote>,
}
