//! Converts syntax trees to a checked [`Program`]. This is the semantic analysis of the compiler.
//!
//! It reports all errors of all files at once, and returns a program only if there are none. Each
//! stage skips the parts in which an earlier stage found errors, so that a mistake is reported
//! once:
//!
//! 1. `constants` numbers the symbols, and `user_types` reads the declared types and functions.
//!    `drafts` numbers the relations, which gives the *drafts* on which later stages work.
//! 2. `environment` reads timers, inputs and history. `location`, `observers` and `unlocated` find
//!    where each body is evaluated: by one node (an *operational* rule), or on a snapshot of all
//!    nodes (an *observer* rule).
//! 3. `body`, `head` and `safety` number the variables, and check that each is bound before its
//!    use.
//! 4. `duplicates` removes repeated rules, and `persistence` finds the relations that only keep
//!    their initial facts and so are static.
//! 5. `lattices` checks that growing values are used monotonically, `integers` finds the rules that
//!    can raise a runtime error, and `strata` finds the order of evaluation.
//! 6. `network`, `facts`, `declarations`, `promises`, `outcomes`, `deliveries` and `premises` read
//!    the instance, the outputs, the properties, the restrictions on deliveries, and the
//!    assumptions.
//! 7. `lints` warns about valid programs that probably do not mean what their author intended.
//!    **To add a warning, start in `resolve/lints.rs`.**
//! 8. `hints` reads the lemmas that only the prover uses, and `moments` adds the hidden relations
//!    through which observer rules read one node at one moment.
//!
//! Constants have their values by now. [`for_any_size`] undoes that for the sizes of roles.

mod addresses;
mod body;
mod constants;
mod declarations;
mod deliveries;
mod drafts;
mod duplicates;
mod environment;
mod facts;
pub mod forall;
mod head;
mod hints;
mod integers;
mod lattices;
mod laws;
mod lints;
mod location;
mod moments;
mod names;
mod network;
mod network_wide;
mod observers;
mod occurrences;
mod outcomes;
mod persistence;
mod placement;
mod premises;
mod promises;
mod role_sizes;
mod rules;
mod safety;
mod sizes;
mod small_values;
mod strata;
mod suggest;
mod unlocated;
mod user_types;

pub use integers::goal_slices;
pub use lints::kinds::{ColumnKinds, ValueKind, column_kinds};
pub use placement::possible_locations;
pub use role_sizes::for_any_size;
pub use unlocated::ambiguous_locations;

use super::{DeliveryOrder, Environment, Premises, Program, Relation, RelationId, Rule};
use crate::diagnostic::{Diagnostic, any_error, codes};
use crate::program::guarantee::Guarantees;
use crate::program::unsupported::{self, Unsupported};
use crate::source::SourceMap;
use crate::syntax::ast::{Ast, Declaration, HelperKind, ItemKind, TermKind};
use crate::syntax::expand::ConstDefinitions;
use crate::syntax::expand::environment::{EnvironmentHelper, with_helpers};
use crate::syntax::expand::premises::{PremiseRules, generate_premise_rules};
use body::RuleContext;
use constants::Constants;
use drafts::Drafts;
use integers::IntegerColumns;
use promises::Promises;
use rules::RulesByRole;
use rustc_hash::FxHashSet;
use std::borrow::Cow;
use std::collections::BTreeMap;
use suggest::Suggestions;
use user_types::UserTypes;

/// Options that change how a program is resolved.
#[derive(Debug, Clone, Default)]
pub struct ResolveOptions {
    /// Replaces the network of the program (`--nodes`). Names are written as in the program: `n1`,
    /// `"a b"`, `3`.
    pub nodes: Option<Vec<String>>,
    /// Replaces the declared output relations (`--compare`).
    pub outputs: Option<Vec<String>>,
    /// Additional symbols. Programs that are evaluated together need the same symbols.
    pub symbols: Vec<String>,
    /// Input relations to treat as if they had a static fact. A caller that replaces the program's
    /// own instance lists the inputs that had a static fact in the original. Without this list,
    /// snapshots would read them as events in some instances only, and a proof about one reading
    /// would not cover the other.
    pub lasting: Vec<String>,
    /// Input relations to treat as [fixed](Premises::fixed). The same caller lists those of the
    /// original, because it removes their facts with a body.
    pub fixed: Vec<String>,
    /// Whether the caller replaces the input events, as `conform` does with those of a log. An
    /// inferred network must then suit any events.
    pub replaces_events: bool,
    /// Whether real code takes the place of the protocol, as in `drive`. State, timers and messages
    /// then need no rules, and the guards of inputs can read history.
    pub is_driven: bool,
    /// Replaces the declared order of deliveries (`--network`).
    pub order: Option<DeliveryOrder>,
    /// Whether all nodes receive at most one message in each step. Replaces the declaration
    /// (`--delivery`).
    pub serial: Option<bool>,
    /// The maximum number of steps that a node can take more than another (`--drift`).
    pub drift: Option<u32>,
    /// Replaces the guarantees that the program declares and that the options above give.
    pub guarantees: Option<Guarantees>,
    /// Whether the caller will limit the `may` rules that have no limit, as `equiv` does.
    pub limits_inputs: bool,
    /// The faults that runs can have.
    pub faults: FaultOptions,
    /// Whether the program runs in synchronous rounds (semantics §5). Then operational rules may
    /// join across nodes and read `r(X)@k`, and facts may be outside the network. Each of these
    /// leads to a warning.
    pub synchronous: bool,
    /// Language features that the calling command rejects.
    pub gap: Option<&'static Unsupported>,
}

/// The maximum number of faults of each kind in a run ([`crate::program::FaultLimits`]).
#[derive(Debug, Clone, Default)]
pub struct FaultOptions {
    /// The maximum number of omissions (`--omissions`).
    pub omissions: u32,
    /// The maximum number of crashes (`--crashes`).
    pub crashes: u32,
    /// The maximum number of restarts (`--restarts`).
    pub restarts: u32,
    /// The maximum number of duplications (`--duplications`).
    pub duplications: u32,
    /// The names of the nodes whose steps can have faults (`--faulty`). `None` if all can.
    pub nodes: Option<Vec<String>>,
}

/// Checks the syntax trees of a program and resolves them.
///
/// Returns no program if there is an error. Diagnostics are sorted by position; those without a
/// position come first.
pub fn resolve(
    sources: &SourceMap,
    trees: &[Ast],
    options: &ResolveOptions,
) -> (Option<Program>, Vec<Diagnostic>) {
    let observers = observer_relations(sources, trees, options);
    let is_observer = |name: &str| observers.contains_key(name);
    let is_unlocated = |name: &str| observers.get(name) == Some(&false);
    let (mut program, mut diagnostics) =
        expand_and_build(sources, trees, &is_observer, &is_unlocated, options);

    role_sizes::read(&mut program, trees);
    program.environment.events = program.find_events();
    // A lemma is about the steps that a run has taken, and a crash may prevent the next one. So the
    // helpers that remember facts for lemmas count as events, which a snapshot shows as of the
    // latest step.
    program.environment.events.extend(program.premises.seen.iter().map(|&(helper, _)| helper));
    outcomes::read_in_steps(&mut program);

    if !any_error(&diagnostics) {
        super::columns::read(&mut program, trees, options, &mut diagnostics);
    }
    if !any_error(&diagnostics) {
        deliveries::read_sorted_sends(&mut program, trees, &mut diagnostics);
    }
    if let Some(guarantees) = &options.guarantees {
        program.set_guarantees(guarantees);
    }
    if !options.synchronous && !any_error(&diagnostics) {
        lints::impossible_inputs::check(&program, &mut diagnostics);
        diagnostics.extend(premises::lemma_beside_timely(&program));
        hints::read(&mut program, trees, &mut diagnostics);
        lints::restarts::check(&program, &mut diagnostics);
        moments::align(&mut program, &mut diagnostics);
        lints::crashes::check(&program, &mut diagnostics);
    }
    if !any_error(&diagnostics) {
        lints::unread::check(&program, options, &mut diagnostics);
    }

    diagnostics.sort_by_key(|diagnostic| {
        diagnostic.primary.as_ref().map(|label| (label.span.file, label.span.start))
    });
    // Shorthands repeat literals, and with them their mistakes.
    diagnostics.dedup();
    let program = if any_error(&diagnostics) { None } else { Some(program) };
    (program, diagnostics)
}

/// Returns the observer relations by name, each with whether it has a location. The result is empty
/// unless the program has lemmas or stated outcomes.
///
/// A lemma expands to rules that remember the facts of nodes but read observer relations directly.
/// Only resolution can tell the two apart, so this takes a preliminary pass.
fn observer_relations(
    sources: &SourceMap,
    trees: &[Ast],
    options: &ResolveOptions,
) -> BTreeMap<String, bool> {
    let mut items = trees.iter().flat_map(|tree| &tree.items);
    if !items.any(|item| {
        matches!(item.kind, ItemKind::Declaration(Declaration::Lemma(_) | Declaration::Outcomes(_)))
    }) {
        return BTreeMap::new();
    }
    // This pass treats every relation as an observer relation, so lemmas read all of them directly.
    let (preliminary, _) = expand_and_build(sources, trees, &|_| true, &|_| false, options);
    let unlocated = &preliminary.environment.unlocated;
    RelationId::enumerate(&preliminary.relations)
        .filter(|(_, relation)| relation.observer)
        .map(|(id, relation)| (relation.name.clone(), !unlocated.contains(&id)))
        .collect()
}

/// Syntax trees that include the rules for which declarations stand, and what those rules are for.
struct Expanded<'a> {
    trees: &'a [Ast],
    /// The relations that were generated for `may` and `must` rules, and for canceling timers.
    environment_helpers: &'a [EnvironmentHelper],
    /// The `key` and `seal` declarations.
    promises: &'a Promises,
    /// What was generated for assumptions, lemmas, stated outcomes and facts with a body.
    premises: Option<&'a PremiseRules>,
}

/// Adds the rules that declarations stand for, and resolves the result.
fn expand_and_build(
    sources: &SourceMap,
    trees: &[Ast],
    is_observer: &dyn Fn(&str) -> bool,
    is_unlocated: &dyn Fn(&str) -> bool,
    options: &ResolveOptions,
) -> (Program, Vec<Diagnostic>) {
    let mut diagnostics = Vec::new();
    let promises = Promises::read(trees, &mut diagnostics);
    let premises = generate_premise_rules(trees, is_observer, is_unlocated, &mut diagnostics);

    let mut trees = Cow::Borrowed(trees);
    if let Some(checks) = promises.checks() {
        trees.to_mut().push(checks);
    }
    if let Some(premises) = &premises {
        trees.to_mut().push(premises.tree.clone());
    }
    let mut environment_helpers = Vec::new();
    if let Some((rewritten, helpers)) = with_helpers(&trees) {
        trees = Cow::Owned(rewritten);
        environment_helpers = helpers;
    }

    let expanded = Expanded {
        trees: &trees,
        environment_helpers: &environment_helpers,
        promises: &promises,
        premises: premises.as_ref(),
    };
    let program = build_program(sources, &expanded, options, &mut diagnostics);
    (program, diagnostics)
}

/// Resolves the program as far as possible, even if there are errors.
fn build_program(
    sources: &SourceMap,
    expanded: &Expanded<'_>,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Program {
    // Names: constants, symbols, types and relations.
    let trees = expanded.trees;
    let definitions = ConstDefinitions::of(trees);
    let given_nodes = network::parse_nodes_option(options, &definitions, diagnostics);
    let given_nodes = given_nodes.as_deref();
    let helpers: FxHashSet<&str> =
        trees.iter().flat_map(|tree| &tree.helpers).map(|helper| helper.name.as_str()).collect();
    let constants = collect_constants(trees, given_nodes, options);
    let mut types = UserTypes::collect(trees, &constants, diagnostics);
    let mut drafts = Drafts::collect(trees, &constants, &mut types, diagnostics);
    if options.is_driven {
        drafts.declare_messages_and_timers();
    }
    let suggestions = &mut Suggestions::default();
    declarations::record_inputs(&mut drafts, options, suggestions, diagnostics);

    // Rules.
    let mut environment =
        environment::read(&drafts, expanded.environment_helpers, options, suggestions, diagnostics);
    let (mut rules, relations) =
        resolve_rules(&mut drafts, &mut environment, &constants, &types, options, diagnostics);
    let integers = IntegerColumns::infer(&relations, &rules);
    let seen = premises::lemma_helpers(&drafts, expanded.premises);
    let comprehensions = forall::comprehension_helpers(trees, &drafts);
    rules.check_values(&relations, &seen, &comprehensions, &integers, diagnostics);
    environment::adjust_rules(&environment, &mut rules.operational);
    let protocol = rules.operational.iter().chain(&rules.synchronous);
    let outlined = trees.first().map_or(&[][..], |tree| &tree.outlined_comprehensions);
    let strata = strata::stratify(&drafts.relations, protocol, outlined, diagnostics);
    let observer_strata =
        strata::stratify(&drafts.relations, &rules.observers, outlined, diagnostics);

    // The instance: network and facts.
    let reader = network::NetworkReader { drafts: &drafts, constants: &constants, rules: &rules };
    let network = reader.read(given_nodes, options, &environment.history, diagnostics);
    diagnostics.extend(reader.replaced_roles(given_nodes, &definitions));
    let nodes = network.nodes;
    let reader = facts::FactReader {
        drafts: &drafts,
        constants: &constants,
        nodes: &nodes,
        relations: &relations,
        is_synchronous: options.synchronous,
    };
    let (facts, with_facts) = reader.read(diagnostics);
    lints::underived::check(&drafts, &relations, &environment, suggestions, diagnostics);

    // What to check, and in which runs.
    let mut goals = declarations::read_goals(
        &drafts,
        &relations,
        options,
        &helpers,
        &environment.timers,
        suggestions,
        diagnostics,
    );
    let (promised, keys) =
        expanded.promises.properties(&drafts, &relations, &rules.operational, diagnostics);
    goals.properties.extend(promised);
    let restrictions =
        deliveries::read(&drafts, &nodes, &constants, options, suggestions, diagnostics);
    let faults =
        deliveries::fault_limits(&options.faults, &nodes, &constants, &definitions, diagnostics);

    let mut program = Program {
        files: sources.files().map(|(_, file)| file.name.clone()).collect(),
        spelling: drafts.spelling,
        symbols: constants.symbols.clone(),
        constants: definitions.values(),
        given_constants: definitions.overrides,
        switched_off: definitions.switched_off,
        helpers: drafts.ids().filter(|&id| helpers.contains(drafts.entry(id).name)).collect(),
        helper_origins: helper_origins(trees, &drafts),
        computed_facts: facts::first_computed(trees, &drafts, &relations),
        relations,
        rules: rules.operational,
        observers: rules.observers,
        synchronous: rules.synchronous,
        nodes,
        nodes_inferred: network.is_inferred,
        order: restrictions.order,
        delivery: restrictions.delivery,
        durable: restrictions.durable,
        environment,
        faults,
        facts,
        outputs: goals.outputs,
        outputs_declared: goals.outputs_declared,
        properties_declared: goals.properties.iter().any(|property| property.promise.is_none()),
        choices: goals.choices,
        properties: goals.properties,
        premises: Premises { seen, constants: definitions.used, ..with_facts },
        keys,
        columns: Default::default(),
        table_writes: Default::default(),
        convergences: trees.iter().flat_map(|tree| tree.convergences.clone()).collect(),
        outcomes: Vec::new(),
        comprehensions,
        strata,
        observer_strata,
        integers: integers.0,
    };
    let stated = expanded.premises.map_or(&[][..], |premises| &premises.outcomes);
    outcomes::read(&mut program, &drafts, stated);
    premises::read(&mut program, &drafts, expanded.premises, &definitions.roles, diagnostics);
    outcomes::check_static(&program, stated, diagnostics);
    program.premises.batching_roles =
        deliveries::batching_roles(&drafts, &definitions.roles, options);
    check_whole_program(&program, &drafts, trees, options, diagnostics);
    program
}

/// Computes [`Program::helper_origins`].
fn helper_origins(
    trees: &[Ast],
    drafts: &Drafts<'_>,
) -> BTreeMap<RelationId, (HelperKind, RelationId)> {
    let mut origins = BTreeMap::new();
    for helper in trees.iter().flat_map(|tree| &tree.helpers) {
        if let Some((kind, owner)) = &helper.origin
            && let Some(id) = drafts.named(&helper.name)
            && let Some(owner) = drafts.named(owner)
        {
            origins.insert(id, (*kind, owner));
        }
    }
    origins
}

/// Numbers the symbols of the program, of `--nodes`, and of [`ResolveOptions::symbols`].
fn collect_constants<'a>(
    trees: &'a [Ast],
    given_nodes: Option<&'a [TermKind]>,
    options: &'a ResolveOptions,
) -> Constants<'a> {
    let node_names = given_nodes.into_iter().flatten().filter_map(TermKind::symbol);
    Constants::collect(trees, node_names.chain(options.symbols.iter().map(String::as_str)))
}

/// Resolves the locations and variables of all rules, from which the kind of each relation follows.
fn resolve_rules<'a>(
    drafts: &mut Drafts<'a>,
    environment: &mut Environment,
    constants: &Constants<'a>,
    types: &UserTypes<'a>,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) -> (RulesByRole, Vec<Relation>) {
    let symbols = &constants.symbols;
    let mut locations = location::locate_bodies(drafts, diagnostics);
    let roles =
        observers::assign_roles(drafts, &locations, environment, symbols, options, diagnostics);
    unlocated::fill_in_locations(drafts, &mut locations, &roles, symbols, environment, diagnostics);

    let context = RuleContext { constants, functions: &types.functions, spelling: drafts.spelling };
    types.define(&context, diagnostics);
    let mut rules = RulesByRole::resolve(drafts, &locations, &roles, &context, diagnostics);

    let is_normalized = if options.is_driven {
        vec![false; drafts.relations.len()]
    } else {
        persistence::normalize(drafts, &mut rules.operational)
    };
    let relations = rules::checked_relations(drafts, &roles, &is_normalized, environment.restarted);
    (rules, relations)
}

/// Reports the errors that only the assembled program shows. If it is valid, runs the lints.
fn check_whole_program(
    program: &Program,
    drafts: &Drafts<'_>,
    trees: &[Ast],
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let assumed_to_differ = &[];
    diagnostics.extend(ambiguous_locations(program, assumed_to_differ));
    if !options.synchronous {
        observers::reject_round_features(program, observers::molly_crash(drafts), diagnostics);
    }

    // Facts that come from elsewhere can have sets, even if the program text has none.
    let has_external_facts =
        drafts.relations.iter().zip(&program.relations).any(|(entry, relation)| {
            entry.declared_input.is_some() || (relation.normalised && entry.first_fact.is_none())
        });
    if !has_external_facts && !options.is_driven {
        diagnostics.extend(lattices::elements_without_sets(program));
    }

    let rejected = if options.synchronous { Some(&unsupported::ROUNDS) } else { options.gap };
    diagnostics.extend(rejected.and_then(|features| features.refusal(program)));
    if !options.limits_inputs {
        diagnostics.extend(environment::unlimited_inputs(program));
    }
    diagnostics.extend(unlocated::mismatched_pre_and_post(program));

    if any_error(diagnostics) {
        // This warning qualifies an answer, and an invalid program gets none.
        diagnostics.retain(|diagnostic| diagnostic.code != codes::SMALL_VALUES_ONLY);
    } else {
        lints::check_program(program, drafts, trees, diagnostics);
    }
}

/// Iterates over the operational, observer and synchronous rules, in this order.
fn all_rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.rules_and_observers().chain(&program.synchronous)
}
