//! Rewrites a program so that its logs lose entries, and checks the result.
//!
//! The rewrite has three passes: it drops spent entries, drops replaced versions, and compresses
//! identifiers into ranges. It relies on the program's *promises*, its declared keys and seals. So
//! these are checked first, and then the outcomes of both programs are compared.
//!
//! A *memory* is a relation with the rule `r(X)@next :- r(X)`, and a *log* is a memory that no user
//! or property reads. Its facts are *entries*, which are *spent* once no rule can derive anything
//! new from them.

use crate::durable::{needed_after_restart, returns_at_restart};
use crate::keys::{HelpfulKey, helpful_keys};
use crate::keywords::ReclaimVerdict;
use crate::ranges;
use crate::relations::RelationTable;
use crate::replaced::VersionedLogs;
use crate::select::{ReclaimPlan, select_logs};
use crate::storage::{StorageUse, measure_storage};
use crate::uses::ReclaimMutation;
use crate::write::LogRewriter;
use classifier::Analysis;
use dedalus::plant_bug;
use dedalus::program::{FaultKind, Program, Promise, Property, PropertyKind, RelationId};
use dedalus::source::SourceMap;
use model::Model;
use model::{FaultOptions, ResolveOptions};
use questions::rewrite::survival::{FaultComparison, FaultRegression, SingleFault};
use questions::rewrite::{Draft, parse_added, print_as_written, print_plain};
use syntax::ast::{Atom, Declaration, Item, ItemKind, Literal};
use verify::problem::Goals;

use itertools::Itertools;
use questions::check::coverage::is_allowed;
use questions::equiv::question::{
    self as equiv, DistinguishingRun, EquivRequirement, OutcomeComparison,
};
use questions::rewrite::names::UsedNames;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;
use syntax::load::SourceInput;
use verify::answer::ReplayedViolation;
use verify::plan::StopCondition;
use verify::read::{AnalyzedProgram, ReadResult, read_model};
use verify::scheduler::SUDDEN_LIMITS;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Basis, Goal, Problem, RuntimeFailure, decide};

/// The limit for each search that compares the answers for a property.
const PROPERTY_TRANSITIONS: usize = 50_000;

/// The limit for each search with the restart of one node.
const RESTART_TRANSITIONS: usize = 1 << 15;

/// How many message faults a run may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct MessageFaults {
    /// The maximum number of omissions.
    pub omissions: u32,
    /// The maximum number of duplications.
    pub duplications: u32,
}

impl MessageFaults {
    /// No omissions and no duplications.
    pub const NONE: Self = MessageFaults { omissions: 0, duplications: 0 };
}

/// Options for `reclaim`.
#[derive(Debug, Clone, Copy)]
pub struct ReclaimOptions {
    /// The numbers of omissions and duplications with which the programs are also compared.
    pub faults: MessageFaults,
    /// Options for the searches.
    pub instance: ExhaustiveOptions,
    /// A condition that is switched off, for tests.
    pub mutation: Option<ReclaimMutation>,
}

impl Default for ReclaimOptions {
    fn default() -> Self {
        ReclaimOptions {
            faults: MessageFaults { omissions: 1, duplications: 1 },
            instance: ExhaustiveOptions::default(),
            mutation: None,
        }
    }
}

/// A program in which logs lose entries.
#[derive(Debug, Clone)]
pub struct ReclaimedProgram {
    /// The text of the program.
    pub text: String,
    /// The number of rules in the original program.
    pub rules_before: usize,
    /// The number of rules in the new program.
    pub rules_after: usize,
    /// Which logs lose entries, and which relations keep their facts.
    pub plan: ReclaimPlan,
    /// For a log that keeps its facts, a key that would change that.
    pub(crate) helpful_keys: BTreeMap<String, HelpfulKey>,
    /// The memories that are stored as ranges.
    pub ranges: Vec<String>,
    /// The relations that are declared `durable`, because a restart could not rebuild them.
    pub durable: Vec<String>,
    /// The rules and relations of the program before.
    pub relations: RelationTable,
    /// The relations of the new program that only grow, besides outputs. If there is none, live
    /// data bounds the storage.
    pub grows: Vec<String>,
}

/// The result of a comparison of the programs before and after.
#[derive(Debug)]
pub struct OutputCheck {
    /// Whether the outcomes agree.
    pub comparison: OutcomeComparison,
    /// The number of ultimate models of the new program.
    pub models: usize,
    /// If the comparison is open and a `may` rule has no limit: for how many inputs it succeeded.
    pub agrees_up_to: Option<u32>,
}

/// The answer of `reclaim`.
#[derive(Debug)]
pub struct ReclaimAnswer {
    /// The new program. It is the old one if no log can lose entries.
    pub written: ReclaimedProgram,
    /// The declared keys and seals that do not hold.
    pub broken: Vec<ReplayedViolation>,
    /// The storage of the original program, if there is a new one and it could be measured.
    pub storage_before: Option<StorageUse>,
    /// The storage of the new program, if there is one and it could be measured.
    pub storage_after: Option<StorageUse>,
    /// The checks of the new program. `None` if there is none, or if an earlier check was stopped.
    pub checks: Option<ReclaimChecks>,
    /// For each node, how the programs compare if it restarts. Empty if an earlier check failed.
    pub restarts: Vec<(String, FaultComparison)>,
    /// Whether the instance has nothing to reclaim, so that the comparisons say nothing.
    pub is_vacuous: bool,
    /// The limit that stopped a check.
    pub bound: Option<Bound>,
}

impl ReclaimAnswer {
    fn unchecked(written: ReclaimedProgram) -> Self {
        ReclaimAnswer {
            written,
            broken: Vec::new(),
            storage_before: None,
            storage_after: None,
            checks: None,
            restarts: Vec::new(),
            is_vacuous: false,
            bound: None,
        }
    }

    /// Returns the verdict: `derived`, `nothing`, `violated`, `vacuous` or `inconclusive`.
    pub fn verdict(&self) -> ReclaimVerdict {
        if !self.broken.is_empty() || self.fatal_restart().is_some() {
            ReclaimVerdict::Violated
        } else if self.bound.is_some() {
            ReclaimVerdict::Inconclusive
        } else if self.written.plan.freed.is_empty() {
            ReclaimVerdict::Nothing
        } else if self.is_vacuous {
            ReclaimVerdict::Vacuous
        } else {
            ReclaimVerdict::Derived
        }
    }

    /// Returns a node whose restart the original survives and the new program does not.
    pub fn fatal_restart(&self) -> Option<(&str, &FaultRegression)> {
        self.restarts.iter().find_map(|(node, comparison)| match comparison {
            FaultComparison::Worse(found) if found.original_survives => Some((&**node, found)),
            _ => None,
        })
    }

    /// Returns the text of the new program, if there is one. If it was not checked to the end, the
    /// first line says so.
    pub fn text(&self) -> Option<String> {
        let text = &self.written.text;
        match self.verdict() {
            ReclaimVerdict::Derived => Some(text.clone()),
            ReclaimVerdict::Vacuous | ReclaimVerdict::Inconclusive => {
                Some(format!("// not fully checked\n{text}"))
            }
            _ => None,
        }
    }

    /// Returns an outcome that only one of the programs has. This is a bug of the rewrite.
    pub fn difference(&self) -> Option<&DistinguishingRun> {
        self.checks.as_ref()?.comparisons().find_map(|comparison| match comparison {
            OutcomeComparison::Different(difference) => Some(&**difference),
            _ => None,
        })
    }
}

/// Writes the program in which as many logs as possible lose entries. The text is not checked yet.
///
/// ```
/// use syntax::load::SourceInput;
///
/// let text = "
///     output inbox;
///     outbox(#a, a, 1)@1;
///     outbox(N, X)@next :- outbox(N, X);
///     inbox(#N, X)@async :- outbox(N, X);
///     inbox(X)@next :- inbox(X);
/// ";
/// let input = SourceInput::Text { name: "example".to_string(), text: text.to_string() };
/// let (read, model) = verify::read::read_model(&[input], &Default::default());
/// let (program, _) = read.program.unwrap();
///
/// let reclaimed = edelweiss::question::write(&program, &model, None);
/// assert!(reclaimed.text.contains("notin inbox_acked(N, X)"));
/// ```
pub fn write(
    program: &Program,
    model: &Model,
    mutation: Option<ReclaimMutation>,
) -> ReclaimedProgram {
    let mut relations = RelationTable::read(program, model);
    plant_bug!(mutation, ReclaimMutation::IgnoreKeys, relations.identify_by_last_columns());
    let names = UsedNames::of(program, model);
    let plan = select_logs(program, &relations, &names, mutation);

    let mut items = Draft::new(program, model).items;
    let rules_before = count_rules(&items);
    if !plan.freed.is_empty() {
        items = LogRewriter::new(&relations, &plan, &names, mutation).rewrite(items);
        // Under `--network any`, the rewrite may rename a message that a `fifo … by` names.
        questions::rewrite::drop_stale_sorting(&mut items);
    }

    let mut written = ReclaimedProgram {
        text: print_as_written(program, model, items, Vec::new()),
        rules_before,
        rules_after: rules_before,
        helpful_keys: helpful_keys(program, &relations, &names, &plan),
        plan,
        ranges: Vec::new(),
        durable: Vec::new(),
        grows: growing_logs(&relations),
        relations,
    };
    let has_versions = VersionedLogs::find(program, &written.relations, mutation).is_some();
    if has_versions || !written.plan.freed.is_empty() {
        written.drop_replaced_versions(program, mutation);
    }
    if !written.plan.freed.is_empty() {
        written.compress_ranges(program);
        written.declare_durable(program);
    }

    written
}

impl ReclaimedProgram {
    /// Returns whether `reclaim` checks a property of the original program. It checks the keys and
    /// seals that the author declared, and the key of a table only if the rewrite can rely on it.
    pub(crate) fn must_check(&self, program: &Program, property: &Property) -> bool {
        if program.is_implicit_key(property) {
            let table = self.relations.relation(program.source_name(property.relation));
            return table.is_growing && !self.plan.freed.is_empty();
        }
        matches!(property.promise, Some(Promise::Key(_) | Promise::Seal(_)))
    }

    fn drop_replaced_versions(&mut self, original: &Program, mutation: Option<ReclaimMutation>) {
        loop {
            let (program, model) = reread(&self.text, original);
            let relations = RelationTable::read(&program, &model);
            let Some(versions) = VersionedLogs::find(&program, &relations, mutation) else {
                return;
            };

            for log in versions.freed_logs() {
                self.plan.kept.remove(log);
                // These entries stay until they are replaced, so there are no uses to list.
                self.plan.freed.insert(log.to_string(), Vec::new());
            }
            let items = Draft::new(&program, &model).items;
            let items = versions.rewrite(items, &UsedNames::of(&program, &model));
            self.text = print_as_written(&program, &model, items, Vec::new());
        }
    }

    fn declare_durable(&mut self, original: &Program) {
        let senders = self.plan.acknowledged.keys().map(|&rule| &self.relations.rules[rule].clause);
        let mut unrepeated = Vec::from_iter(senders.map(|rule| rule.head.relation.clone()));
        let (program, model) = reread(&self.text, original);
        let relations = RelationTable::read(&program, &model);
        unrepeated.extend(
            self.plan
                .freed
                .keys()
                .filter(|log| {
                    returns_at_restart(original, log) && !returns_at_restart(&program, log)
                })
                .cloned(),
        );
        unrepeated.retain(|name| relations.all.contains_key(name));

        let is_intact = |name: &str| {
            self.relations.all.contains_key(name) && !self.plan.freed.contains_key(name)
        };
        self.durable = Vec::from_iter(needed_after_restart(&relations, &unrepeated, is_intact));
        if self.durable.is_empty() {
            return;
        }
        let mut items = Draft::new(&program, &model).items;
        items.extend(parse_added(&format!(
            "\n// After a restart, these could not be rebuilt from what was dropped.\ndurable {};",
            self.durable.join(", ")
        )));
        self.text = print_as_written(&program, &model, items, Vec::new());
    }

    /// Compresses one memory after the other, and then updates `rules_after` and `grows`.
    fn compress_ranges(&mut self, original: &Program) {
        let mut tried: Vec<String> = Vec::new();
        loop {
            let (program, model) = reread(&self.text, original);
            let relations = RelationTable::read(&program, &model);
            let items = Draft::new(&program, &model).items;
            let mut untried = relations.all.keys().filter(|name| !tried.contains(name));
            let Some(memory) = untried.find(|name| ranges::can_compress(&relations, name)) else {
                self.rules_after = count_rules(&items);
                self.grows = growing_logs(&relations);
                return;
            };
            tried.push(memory.clone());

            // The program may now have a cycle through negation. Then the memory stays as it is.
            let names = UsedNames::of(&program, &model);
            let items = ranges::compress(&relations, items, memory, &names);
            let compressed = print_as_written(&program, &model, items, Vec::new());
            let (read, _) = read_like(&compressed, original, MessageFaults::NONE);
            // Nor may a lookup become the helper of a property, which would read all nodes.
            if read.program.is_some_and(|(new, _)| new.observers.len() == program.observers.len()) {
                self.text = compressed;
                self.ranges.push(memory.clone());
            } else {
                tracing::info!(%memory, "not using ranges, because the program would be invalid");
            }
        }
    }
}

/// Reads a rewrite of `original`, which must be valid.
fn reread(text: &str, original: &Program) -> (Program, Model) {
    let (read, model) = read_like(text, original, MessageFaults::NONE);
    let Some((program, _)) = read.program else {
        let error = read.diagnostics.iter().find(|diagnostic| diagnostic.is_error());
        let message = error.map_or("", |error| &error.message);
        panic!("internal error: the new program has an error: {message}");
    };
    (program, model)
}

fn growing_logs(relations: &RelationTable) -> Vec<String> {
    let logs = relations.all.iter().filter(|(_, relation)| {
        relation.is_memory && !relation.is_output && !relation.is_specified
    });
    logs.map(|(name, _)| name.clone()).collect()
}

fn count_rules(items: &[Item]) -> usize {
    items.iter().filter(|item| matches!(item.kind, ItemKind::Rule(_))).count()
}

/// Reads a program text with the delivery guarantees of `program`, which the command line may have
/// set. Runs can have this number of omissions and duplications.
fn read_like(
    text: &str,
    program: &Program,
    MessageFaults { omissions, duplications }: MessageFaults,
) -> (ReadResult, Model) {
    let input = SourceInput::Text { name: "<reclaimed>".to_string(), text: text.to_string() };
    let faults = FaultOptions { omissions, duplications, ..FaultOptions::default() };
    read_model(
        &[input],
        &ResolveOptions {
            faults,
            limits_inputs: true,
            ..questions::rewrite::options_like(program)
        },
    )
}

/// One side of the comparison: the old or the new program, without promises, lemmas and hints.
struct Side<'p> {
    text: String,
    program: &'p Program,
    /// The relations whose outcomes are compared.
    compared: Vec<String>,
}

impl<'p> Side<'p> {
    fn new(items: Vec<Item>, program: &'p Program, compared: Vec<String>) -> Self {
        let is_observer = |atom: &Atom| {
            program.relation_named(&atom.name.text).is_some_and(|id| program.is_observer(id))
        };
        let is_claim = |item: &Item| match &item.kind {
            // An observer rule that nothing reads is an error.
            ItemKind::Declaration(Declaration::Lemma(body)) => {
                !body.iter().flat_map(Literal::atoms).any(is_observer)
            }
            ItemKind::Declaration(Declaration::Key(_) | Declaration::Seal(..)) => true,
            _ => false,
        };
        let items = items.into_iter().filter(|item| !is_claim(item)).collect();
        Side { text: print_plain(program, items), program, compared }
    }

    fn read(&self, faults: MessageFaults) -> (AnalyzedProgram, RelationTable) {
        let (read, model) = read_like(&self.text, self.program, faults);
        let Some((mut program, _)) = read.program else {
            unreachable!("internal error: a program without its promises has errors");
        };
        let relations = RelationTable::read(&program, &model);

        program.outputs =
            self.compared.iter().filter_map(|name| program.relation_named(name)).collect();
        let analysis = classifier::analyze(&program);
        (AnalyzedProgram { sources: read.sources, program, analysis }, relations)
    }
}

/// Returns the program before, and the one with this text.
fn both_sides<'p>(program: &'p Program, model: &Model, text: &str) -> [Side<'p>; 2] {
    let (new_program, new_model) = reread(text, program);
    let old_items = Draft::new(program, model).items;
    let new_items = Draft::new(&new_program, &new_model).items;
    let compared = compared_relations(program, &RelationTable::read(program, model));
    [old_items, new_items].map(|items| Side::new(items, program, compared.clone()))
}

/// Returns the relations whose outcomes must stay the same: the outputs or, if the program asks
/// only for properties, the derived relations that these read.
pub fn compared_relations(program: &Program, relations: &RelationTable) -> Vec<String> {
    if program.asks_for_confluence() {
        return questions::json::outputs(program);
    }
    let name = |&id: &RelationId| program.relation(id).name.clone();
    program.outputs.iter().map(name).filter(|name| relations.relation(name).is_specified).collect()
}

/// The results of the checks of a new program.
#[derive(Debug)]
pub struct ReclaimChecks {
    /// Whether the outputs are the same.
    pub outputs: OutputCheck,
    /// Whether each outcome with faults is one that the program before can have, with the numbers
    /// of omissions and duplications. If a limit stopped this, there are more comparisons with
    /// fewer faults.
    pub faults: Vec<(MessageFaults, OutputCheck)>,
}

impl ReclaimChecks {
    fn comparisons(&self) -> impl Iterator<Item = &OutcomeComparison> {
        let with_faults = self.faults.iter().map(|(_, compared)| &compared.comparison);
        std::iter::once(&self.outputs.comparison).chain(with_faults)
    }

    /// Returns the first limit that stopped a comparison.
    fn bound(&self) -> Option<Bound> {
        self.comparisons().find_map(|comparison| match comparison {
            OutcomeComparison::Open(bound) => Some(*bound),
            _ => None,
        })
    }
}

/// Compares a program with the text of another one that should have the same outputs.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in some reachable step.
///
/// # Panics
/// Panics if that happens only in the other program.
pub fn recheck(
    program: &Program,
    model: &Model,
    text: &str,
    options: ReclaimOptions,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ReclaimChecks, Box<RuntimeFailure>> {
    let sides = both_sides(program, model, text);
    let mut compare = |faults: MessageFaults, demand| -> Result<OutputCheck, Box<RuntimeFailure>> {
        let [old, new] = sides.each_ref().map(|side| side.read(faults).0);
        let faults = old.program.faults.clone();
        let Ok(result) = equiv::compare(&[new, old], demand, budget, options.instance, watch)
        else {
            let original = Program { faults, ..program.clone() };
            let bound = reproduce_failure(&original, options.instance, budget, watch)?;
            let comparison = OutcomeComparison::Open(bound);
            return Ok(OutputCheck { comparison, models: 0, agrees_up_to: None });
        };
        let [new_models, _] = result.models;
        Ok(OutputCheck {
            comparison: result.comparison,
            models: new_models,
            agrees_up_to: result.agrees_up_to,
        })
    };

    let mut checks = ReclaimChecks {
        outputs: compare(MessageFaults::NONE, EquivRequirement::Same)?,
        faults: Vec::new(),
    };
    if !matches!(checks.outputs.comparison, OutcomeComparison::Same) {
        return Ok(checks);
    }

    // If both kinds of faults together are too much for the budget, fall back on one kind.
    let attempts = [
        options.faults,
        MessageFaults { duplications: 0, ..options.faults },
        MessageFaults { omissions: 0, ..options.faults },
    ];
    for faults in attempts.into_iter().unique().filter(|&faults| faults != MessageFaults::NONE) {
        let compared = compare(faults, EquivRequirement::Refines)?;
        let is_decided = !matches!(compared.comparison, OutcomeComparison::Open(_));
        checks.faults.push((faults, compared));
        if is_decided {
            break;
        }
        tracing::info!(
            faults = ?[faults.omissions, faults.duplications],
            "a limit stopped the comparison with omissions and duplications"
        );
    }
    Ok(checks)
}

/// Looks for a runtime error in the author's program, after a comparison has found one in a printed
/// program, whose rules and runs mean nothing to the author. Returns the limit that prevents this.
fn reproduce_failure(
    program: &Program,
    options: ExhaustiveOptions,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<Bound, Box<RuntimeFailure>> {
    let model = || AnalyzedProgram {
        sources: SourceMap::new(),
        program: program.clone(),
        analysis: classifier::analyze(program),
    };
    let result =
        equiv::compare(&[model(), model()], EquivRequirement::Same, budget, options, watch);
    match result.map_err(|(_, failure)| failure)?.comparison {
        OutcomeComparison::Open(bound) => Ok(bound),
        _ => panic!("internal error: a rule fails only in the new program"),
    }
}

/// Rewrites a program so that its logs lose entries, and checks the result, like
/// `watershed reclaim`.
///
/// `watch` gets the progress of the searches. Before they start, `on_interim` gets the unchecked
/// answer once for each of the [`SUDDEN_LIMITS`], so that there is something to print if such a
/// limit ends the process.
///
/// ```
/// use syntax::load::SourceInput;
/// use edelweiss::keywords::ReclaimVerdict;
/// use edelweiss::question::reclaim;
///
/// let text = "
///     nodes a, b; output inbox; keep outbox, inbox;
///     may 1 post(#a, hello);
///     outbox(X) :- post(X);
///     inbox(#b, X)@async :- outbox(X);
/// ";
/// let input = SourceInput::Text { name: "example".to_string(), text: text.to_string() };
/// let (read, model) = verify::read::read_model(&[input], &Default::default());
/// let (program, analysis) = read.program.unwrap();
///
/// let (options, budget) = Default::default();
/// let answer = reclaim(&program, &analysis, &model, options, &budget, &mut |_| (), &mut |_| ());
/// assert_eq!(answer.unwrap().verdict(), ReclaimVerdict::Derived);
/// ```
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in some reachable step.
///
/// # Panics
/// Panics if the programs differ in their outputs or properties. That is an internal error, and
/// better than a program that loses data.
pub fn reclaim(
    program: &Program,
    analysis: &Analysis,
    model: &Model,
    options: ReclaimOptions,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
    on_interim: &mut dyn FnMut(&ReclaimAnswer),
) -> Result<ReclaimAnswer, Box<RuntimeFailure>> {
    let written = write(program, model, options.mutation);
    for bound in SUDDEN_LIMITS {
        let unchecked = ReclaimAnswer::unchecked(written.clone());
        on_interim(&ReclaimAnswer { bound: Some(bound), ..unchecked });
    }

    let mut answer = check_rewrite(program, analysis, model, written, options, budget, watch)?;
    if let Some(difference) = answer.difference() {
        panic!("internal error: the new program has another outcome: {:?}", difference.model);
    }
    if answer.verdict() == ReclaimVerdict::Derived
        && let Some(property) = changed_property(program, &answer.written, budget)
    {
        panic!("internal error: the new program has another answer for `{property}`");
    }
    if answer.verdict() == ReclaimVerdict::Derived {
        answer.restarts = compare_restarts(program, &answer.written, options.instance, budget);
        let stores_nothing =
            answer.storage_before.as_ref().is_some_and(|it| it.is_exact && it.peak == 0);
        answer.is_vacuous = stores_nothing && !is_allowed(&model.sources, program, Goal::Outcome);
    }
    Ok(answer)
}

/// Compares both programs under the restart of each node, in short searches.
fn compare_restarts(
    program: &Program,
    written: &ReclaimedProgram,
    options: ExhaustiveOptions,
    budget: &Budget,
) -> Vec<(String, FaultComparison)> {
    let max_transitions = budget.max_transitions.min(RESTART_TRANSITIONS);
    let budget = Budget { max_transitions, ..budget.with_half_the_time() };
    let (rewritten, _) = reread(&written.text, program);
    let compare = |node: String| {
        let fault = SingleFault { kind: FaultKind::Restart, node: Some(&node) };
        let comparison = fault.compare(program, &rewritten, &budget, options);
        (node, comparison)
    };
    program.node_names().into_iter().map(compare).collect()
}

/// Returns a property for which short searches of the two programs disagree. The outcomes say
/// nothing about one that reads only events.
fn changed_property(
    program: &Program,
    written: &ReclaimedProgram,
    budget: &Budget,
) -> Option<String> {
    let budget = Budget {
        max_transitions: budget.max_transitions.min(PROPERTY_TRANSITIONS),
        ..budget.clone()
    };
    let key_of = |program: &Program, property: &Property| {
        (property.kind, program.relation(property.relation).name.clone())
    };
    let holds = |program: &Program, key: &(PropertyKind, String)| {
        let index =
            program.properties.iter().position(|property| key_of(program, property) == *key)?;
        let analysis = classifier::analyze(program);
        let goals = Goals { outcome: false, properties: vec![index] };
        let problem = verify::Problem { goals, ..verify::Problem::new(program, &analysis) };
        let answer =
            verify::decide(&problem, verify::Plan::CHECK.searches_only(), &budget, &mut |_| ())
                .ok()?;
        answer.goal_status(verify::Goal::Property(index)).holds()
    };

    let (rewritten, _) = reread(&written.text, program);
    if let Some(relation) = questions::rewrite::relocated_relation(program, &rewritten) {
        return Some(relation.to_string());
    }
    let changed = program.stated_properties().find(|property| {
        let key = key_of(program, property);
        holds(program, &key).zip(holds(&rewritten, &key)).is_some_and(|(old, new)| old != new)
    })?;
    Some(program.show_property(changed))
}

/// Like [`reclaim`], but returns a wrong program instead of a panic. For tests.
///
/// # Errors
/// Returns the same errors as [`reclaim`].
#[cfg(feature = "testing")]
pub fn reclaim_without_panic(
    program: &Program,
    analysis: &Analysis,
    model: &Model,
    options: ReclaimOptions,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ReclaimAnswer, Box<RuntimeFailure>> {
    let written = write(program, model, options.mutation);
    check_rewrite(program, analysis, model, written, options, budget, watch)
}

/// Measures the storage, checks the promises, and compares the programs.
fn check_rewrite(
    program: &Program,
    analysis: &Analysis,
    model: &Model,
    written: ReclaimedProgram,
    options: ReclaimOptions,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ReclaimAnswer, Box<RuntimeFailure>> {
    let frees_logs = !written.plan.freed.is_empty();
    let mut answer = ReclaimAnswer::unchecked(written);
    if frees_logs {
        // The verdict does not depend on these figures, so they must not use up the time.
        let budget = budget.with_half_the_time();
        let sides = both_sides(program, model, &answer.written.text);
        [answer.storage_before, answer.storage_after] = sides.map(|side| {
            let (model, relations) = side.read(MessageFaults::NONE);
            measure_storage(&model.program, &relations, &budget)
        });
    }

    answer.check_promises(program, analysis, options.instance, budget, watch)?;
    if answer.verdict() != ReclaimVerdict::Derived {
        return Ok(answer);
    }

    let checks = recheck(program, model, &answer.written.text, options, budget, watch)?;
    if let Some((faults, compared)) = checks.faults.last()
        && matches!(compared.comparison, OutcomeComparison::Different(_))
    {
        // The rewrite is not to blame if these faults break a promise on which it relies.
        let mut faulty = program.clone();
        faulty.faults.omissions = faults.omissions;
        faulty.faults.duplications = faults.duplications;
        answer.check_promises(&faulty, analysis, options.instance, budget, watch)?;
        if answer.verdict() != ReclaimVerdict::Derived {
            return Ok(answer);
        }
    }

    Ok(ReclaimAnswer { bound: checks.bound(), checks: Some(checks), ..answer })
}

impl ReclaimAnswer {
    /// Records the promises that the program breaks, or the limit that leaves them open.
    fn check_promises(
        &mut self,
        program: &Program,
        analysis: &Analysis,
        options: ExhaustiveOptions,
        budget: &Budget,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Result<(), Box<RuntimeFailure>> {
        let must_check = |property: &Property| self.written.must_check(program, property);
        let promises =
            Problem::new(program, analysis).without_outcome().with_properties(must_check);
        if promises.goals.is_empty() {
            return Ok(());
        }

        let plan = verify::Plan::CHECK.until(StopCondition::AllDecided);
        let checked = decide(&promises, plan.with_search_options(options), budget, watch)?;
        self.broken = checked.violations;
        if let Basis::Bound(bound) = checked.basis {
            self.bound = Some(bound);
        }
        Ok(())
    }
}
