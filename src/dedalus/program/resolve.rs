//! Converts syntax trees to a checked [`Program`]: names, columns, locations, types, safety,
//! strata, facts and network.
//!
//! It reports all errors of all files at once, and returns a program only if there are none. Each
//! stage skips parts in which an earlier stage found errors, so that one mistake is reported once:
//!
//! 1. `constants` and `relations` number symbols and relations, and separate locations from
//!    columns.
//! 2. `environment` reads timers, inputs and history. `location`, `network_wide`, `observers` and
//!    `unlocated` find the location of each body, and distinguish rules of nodes from observer
//!    rules.
//! 3. `body`, `occurrences`, `safety` and `head` number the variables, and check that each is bound
//!    before its use.
//! 4. `persistence` removes repeated rules, and finds relations that only keep their first facts
//!    and so are static.
//! 5. `lattices`, `integers`, `projection` and `strata` find rules that can fail, sums that lose
//!    values, and the order of evaluation.
//! 6. `network`, `facts`, `declarations`, `deliveries`, `promises` and `premises` read the
//!    instance, the outputs, the properties, how messages arrive, and the assumptions.
//! 7. `moments` adds the hidden relations through which observer rules read one node at one moment.
//!
//! The time is linear in the size of the program, except for sorting.

mod addresses;
mod body;
mod constants;
mod crashes;
mod declarations;
mod deliveries;
mod derivable;
mod environment;
mod facts;
pub mod forall;
mod head;
mod hints;
mod ineffective;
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
mod persistence;
mod premises;
mod projection;
mod promises;
mod receivers;
mod relations;
mod safety;
mod sizes;
mod strata;
mod suggest;
mod unlocated;
mod unread;
mod user_types;

use super::{
    Environment, Kind, Order, Premises, Program, Relation, RelationId, Rule, RuleKind, Spelling,
};
use crate::diagnostic::{Diagnostic, any_error, codes};
use crate::lattice::Lattice;
use crate::program::unsupported;
use crate::program::unsupported::Gap;
use crate::source::SourceMap;
use crate::syntax::ast::{self, Ast, TermKind};
use crate::syntax::expand::Definitions;
use crate::syntax::expand::environment::{Helper, with_helpers};
use crate::syntax::expand::premises::{Generated, generate};
use constants::Constants;
use integers::IntegerColumns;
use observers::{Role, Roles};
use promises::Promises;
pub use receivers::possible_locations;
use relations::Drafts;
use rustc_hash::FxHashSet;
use suggest::Suggestions;
pub use suggest::nearest;
pub use unlocated::ambiguous;
use user_types::UserTypes;

/// Options that change how a program is resolved.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// Replaces the network of the program (`--nodes`). Names are written as in the program: `n1`,
    /// `"a b"`, `3`.
    pub nodes: Option<Vec<String>>,
    /// Replaces the declared output relations (`--compare`).
    pub outputs: Option<Vec<String>>,
    /// Additional symbols. Programs that are evaluated together need the same symbols.
    pub symbols: Vec<String>,
    /// The inputs that count as having a static fact, because they have one in the instance that
    /// this one replaces. Otherwise snapshots would read them as events in some instances only, and
    /// a proof about one reading would not cover the other.
    pub lasting: Vec<String>,
    /// Replaces the declared order of deliveries (`--network`).
    pub order: Option<Order>,
    /// Whether all nodes receive at most one message in each step. Replaces the declaration
    /// (`--delivery`).
    pub serial: Option<bool>,
    /// The maximum number of steps that a node can take more than another (`--drift`).
    pub drift: Option<u32>,
    /// The faults that runs can have.
    pub faults: Faults,
    /// Whether the program runs in synchronous rounds (semantics §5). Then operational rules may
    /// join across nodes and read `r(X)@k`, and facts may be outside the network. Each of these
    /// leads to a warning.
    pub synchronous: bool,
    /// What is an error, because the command does not support it.
    pub gap: Option<&'static Gap>,
}

/// The maximum number of faults of each kind in a run ([`crate::program::FaultLimits`]).
#[derive(Debug, Clone, Default)]
pub struct Faults {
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
    options: &Options,
) -> (Option<Program>, Vec<Diagnostic>) {
    // A lemma remembers the facts of nodes, but reads observers directly. A first pass finds out
    // which relations those are.
    let is_lemma = |item: &ast::Item| {
        matches!(item.kind, ast::ItemKind::Declaration(ast::Declaration::Lemma(_)))
    };
    let has_lemmas = trees.iter().flat_map(|tree| &tree.items).any(is_lemma);
    let first =
        has_lemmas.then(|| with_generated_rules(sources, trees, &|_| true, options).0.relations);
    let is_observer = |name: &str| {
        first.iter().flatten().any(|relation| relation.observer && relation.name == name)
    };
    let (mut program, mut diagnostics) =
        with_generated_rules(sources, trees, &is_observer, options);
    program.environment.events = program.find_events();
    // Lemmas are about the steps that a run has taken, and a crashed node never takes its next one.
    program.environment.events.extend(program.premises.seen.iter().map(|&(helper, _)| helper));
    if !any_error(&diagnostics) {
        super::columns::read(&mut program, trees, &mut diagnostics);
    }
    if !options.synchronous && !any_error(&diagnostics) {
        diagnostics.extend(environment::impossible_inputs(&program));
        hints::read(&mut program, trees, &mut diagnostics);
        moments::align(&mut program, &mut diagnostics);
        diagnostics.extend(crashes::vacuous_premises(&program));
    }
    if !any_error(&diagnostics) {
        diagnostics.extend(unread::warnings(&program, options));
    }
    diagnostics
        .sort_by_key(|d| d.primary.as_ref().map(|label| (label.span.file, label.span.start)));
    // Shorthands repeat literals, and with them their mistakes.
    diagnostics.dedup();
    let program = if any_error(&diagnostics) { None } else { Some(program) };
    (program, diagnostics)
}

/// Adds the rules that declarations stand for, and resolves the result.
fn with_generated_rules(
    sources: &SourceMap,
    trees: &[Ast],
    is_observer: &dyn Fn(&str) -> bool,
    options: &Options,
) -> (Program, Vec<Diagnostic>) {
    let mut diagnostics = Vec::new();
    let promises = Promises::read(trees, &mut diagnostics);
    let generated = generate(trees, is_observer, &mut diagnostics);
    let added: Vec<Ast> = promises
        .checks()
        .into_iter()
        .chain(generated.as_ref().map(|made| made.tree.clone()))
        .collect();
    let with_checks = (!added.is_empty()).then(|| [trees, &added].concat());
    let (trees, implied) =
        (with_checks.as_deref().unwrap_or(trees), (&promises, generated.as_ref()));
    let program = match with_helpers(trees) {
        Some((trees, helpers)) => {
            checked(sources, (&trees, &helpers), implied, options, &mut diagnostics)
        }
        None => checked(sources, (trees, &[]), implied, options, &mut diagnostics),
    };
    (program, diagnostics)
}

/// Resolves the program as far as possible, even if there are errors.
fn checked(
    sources: &SourceMap,
    (trees, of_rules): (&[Ast], &[Helper]),
    (promises, generated): (&Promises, Option<&Generated>),
    options: &Options,
    diagnostics: &mut Vec<Diagnostic>,
) -> Program {
    let definitions = Definitions::of(trees);
    let given = options
        .nodes
        .as_ref()
        .and_then(|names| network::read_names(names, &definitions, diagnostics));
    let helpers = trees.iter().flat_map(|tree| &tree.helpers).map(String::as_str).collect();
    let constants = constants(trees, given.as_deref(), options);
    let mut own = UserTypes::collect(trees, &constants, diagnostics);
    let mut drafts = Drafts::collect(trees, &constants, &mut own, diagnostics);
    let suggestions = &mut Suggestions::default();
    declarations::events(&mut drafts, &options.lasting, suggestions, diagnostics);
    let mut environment = environment::read(&drafts, of_rules, suggestions, diagnostics);
    let (places, roles) =
        place_rules(&mut drafts, &mut environment, &constants, options, diagnostics);
    let context = body::Context {
        constants: &constants,
        functions: &own.functions,
        spelling: drafts.spelling,
    };
    own.define(&context, diagnostics);
    let mut rules = rules(&mut drafts, &places, &roles, &context, diagnostics);
    let normalised = normalise(&drafts, &mut rules.operational);
    let relations = relations(&drafts, &roles, &normalised, environment.restarted);

    let integers = IntegerColumns::infer(&relations, &rules);
    let seen = premises::seen(&drafts, generated);
    rules.finish(&relations, &seen, &integers, &environment, diagnostics);
    let (strata, observer_strata) = rules.stratify(&drafts, diagnostics);
    let senders = rules.senders(&environment.history);
    let network =
        network::network(&drafts, given.as_deref(), options, senders, &constants, diagnostics);
    diagnostics.extend(network::replaced_roles(
        &drafts,
        given.as_deref(),
        &definitions,
        &constants,
    ));
    let (nodes, spelling, in_rounds) = (network.nodes, drafts.spelling, options.synchronous);
    let instance = facts::Instance {
        nodes: &nodes,
        relations: &relations,
        integers: &integers,
        spelling,
        in_rounds,
    };
    let (facts, written) = facts::facts(&drafts, &instance, &constants, diagnostics);
    underived(&drafts, &normalised, &environment, suggestions, diagnostics);
    let outputs = options.outputs.as_deref();
    let mut declared =
        declarations::read(&drafts, &relations, (outputs, &helpers), suggestions, diagnostics);
    let (promised, keys) =
        promises.properties(&drafts, &relations, &rules.operational, diagnostics);
    declared.properties.extend(promised);
    let restricted =
        deliveries::read(&drafts, &nodes, &constants, options, suggestions, diagnostics);
    let faults = deliveries::limits(&options.faults, &nodes, &constants, &definitions, diagnostics);

    let mut program = Program {
        files: sources.files().map(|(_, file)| file.name.clone()).collect(),
        spelling,
        symbols: constants.symbols.clone(),
        constant_names: definitions.names().map(str::to_string).collect(),
        given_constants: definitions.given,
        helpers: relations_named(&drafts, &helpers),
        computed_facts: facts::computed(trees, &drafts, &relations),
        relations,
        rules: rules.operational,
        observers: rules.observers,
        synchronous: rules.synchronous,
        nodes,
        nodes_inferred: network.inferred,
        order: restricted.order,
        delivery: restricted.delivery,
        durable: restricted.durable,
        environment,
        faults,
        facts,
        outputs: declared.outputs,
        outputs_declared: declared.outputs_declared,
        properties_declared: declared.properties.iter().any(|property| property.promise.is_none()),
        choices: declared.choices,
        properties: declared.properties,
        premises: Premises {
            facts: written,
            seen,
            constants: definitions.used,
            ..Premises::default()
        },
        keys,
        columns: Default::default(),
        table_writes: Default::default(),
        convergences: trees.iter().flat_map(|tree| tree.convergences.clone()).collect(),
        strata,
        observer_strata,
        integers: integers.columns(),
    };
    premises::read(&mut program, &drafts, (generated, &definitions.roles), &constants, diagnostics);
    check_whole(&program, &drafts, options, diagnostics);
    program
}

/// Removes the persistence rules of the relations that count as static, and returns for each
/// relation whether it does.
fn normalise(drafts: &Drafts<'_>, rules: &mut Vec<Rule>) -> Vec<bool> {
    let normalised = persistence::normalised(drafts, rules);
    rules.retain(|rule| !normalised[rule.head.relation.0 as usize]);
    normalised
}

/// Numbers the symbols of the program, of the nodes that an option gives, and of
/// [`Options::symbols`].
fn constants<'a>(
    trees: &'a [Ast],
    nodes: Option<&'a [TermKind]>,
    options: &'a Options,
) -> Constants<'a> {
    let of_nodes = nodes.into_iter().flatten().filter_map(TermKind::symbol);
    Constants::collect(trees, of_nodes.chain(options.symbols.iter().map(String::as_str)))
}

/// Finds out where the body of each rule is evaluated, and whether a node or an observer does that.
fn place_rules<'a>(
    drafts: &mut Drafts<'a>,
    environment: &mut Environment,
    Constants { symbols, .. }: &Constants<'_>,
    options: &Options,
    diagnostics: &mut Vec<Diagnostic>,
) -> (Vec<location::BodyLocation<'a>>, Roles) {
    let mut places = location::locate(drafts, diagnostics);
    let roles = observers::assign(
        drafts,
        &places,
        (environment, symbols),
        options.synchronous,
        diagnostics,
    );
    unlocated::assign(drafts, &mut places, (&roles, symbols), environment, diagnostics);
    (places, roles)
}

fn relations_named(drafts: &Drafts<'_>, names: &FxHashSet<&str>) -> Vec<RelationId> {
    let all = (0..drafts.relations.len() as u32).map(RelationId);
    all.filter(|id| names.contains(drafts.entry(*id).name)).collect()
}

/// Runs the checks that need the whole program.
fn check_whole(
    program: &Program,
    drafts: &Drafts<'_>,
    options: &Options,
    diagnostics: &mut Vec<Diagnostic>,
) {
    diagnostics.extend(ambiguous(program, &[]));
    if !options.synchronous {
        diagnostics.extend(observers::unknown_to_searches(program, observers::crash(drafts)));
    }
    // The facts of such an input come from elsewhere, and can have sets.
    let mut relations = drafts.relations.iter().zip(&program.relations);
    if !relations.any(|(entry, relation)| {
        entry.declared_input.is_some() || relation.normalised && entry.fact.is_none()
    }) {
        diagnostics.extend(lattices::without_sets(program));
    }
    let gap = if options.synchronous { Some(&unsupported::ROUNDS) } else { options.gap };
    diagnostics.extend(gap.and_then(|gap| gap.refusal(program)));
    diagnostics.extend(
        environment::unlimited_inputs(program).chain(unlocated::unequal_conditions(program)),
    );
    if any_error(diagnostics) {
        diagnostics.retain(|finding| finding.code != codes::SMALL_VALUES_ONLY);
    } else {
        lints::warnings(program, diagnostics);
        ineffective::warnings(program, drafts, diagnostics);
    }
}

struct Rules {
    operational: Vec<Rule>,
    observers: Vec<Rule>,
    synchronous: Vec<Rule>,
}

impl Rules {
    /// Returns the strata of the protocol and those of the observers.
    fn stratify(
        &self,
        drafts: &Drafts<'_>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> (Vec<usize>, Vec<usize>) {
        let protocol = strata::strata(
            &drafts.relations,
            self.operational.iter().chain(&self.synchronous),
            diagnostics,
        );
        let observers = strata::strata(&drafts.relations, &self.observers, diagnostics);
        (protocol, observers)
    }

    /// Checks how the rules compute with their values, and marks those that can raise a runtime
    /// error.
    fn finish(
        &mut self,
        relations: &[Relation],
        seen: &[(RelationId, RelationId)],
        integers: &IntegerColumns,
        environment: &Environment,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        // The number is 1 if the first term of each atom is its location.
        for (rules, skip) in
            [(&mut self.operational, 0), (&mut self.observers, 1), (&mut self.synchronous, 1)]
        {
            for rule in rules {
                lattices::check(rule, relations, seen, diagnostics);
                integers.mark(rule, skip);
                // A value can have another type than the column into which it is merged.
                let merged = &relations[rule.head.relation.0 as usize].lattice;
                rule.can_err |= merged
                    .as_ref()
                    .is_some_and(|lattice| !matches!(lattice, Lattice::Max | Lattice::Min));
                projection::warn(rule, diagnostics);
            }
        }
        self.operational.iter_mut().for_each(|rule| environment::finish_rule(environment, rule));
    }

    fn senders<'r>(&'r self, history: &'r [RelationId]) -> network::Senders<'r> {
        let Rules { operational, observers, synchronous } = self;
        network::Senders { operational, synchronous, observers, history }
    }
}

fn rules<'a>(
    drafts: &mut Drafts<'a>,
    places: &[location::BodyLocation<'a>],
    roles: &Roles,
    context: &body::Context<'_, 'a>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Rules {
    let mut rules =
        Rules { operational: Vec::new(), observers: Vec::new(), synchronous: Vec::new() };
    for ((draft, place), role) in drafts.rules.iter_mut().zip(places).zip(&roles.rules) {
        let made = body::rule(context, draft, place, *role, diagnostics);
        draft.sound &= made.is_some();
        let Some(rule) = made.filter(|_| draft.sound) else { continue };
        match role {
            Role::Operational => rules.operational.push(rule),
            Role::Observer => rules.observers.push(rule),
            Role::History => rules.observers.push(Rule { kind: RuleKind::Inductive, ..rule }),
            Role::Synchronous => rules.synchronous.push(rule),
        }
    }
    Rules {
        operational: persistence::remove_repeated(rules.operational),
        observers: persistence::remove_repeated(rules.observers),
        synchronous: persistence::remove_repeated(rules.synchronous),
    }
}

fn relations(
    drafts: &Drafts<'_>,
    roles: &Roles,
    normalised: &[bool],
    restarted: Option<RelationId>,
) -> Vec<Relation> {
    let kind = |i: usize| {
        let entry = &drafts.relations[i];
        if entry.builtin || normalised[i] {
            Kind::Static
        } else if entry.derived.is_some() {
            Kind::Idb
        } else if entry.event.is_some()
            || entry.first_step_fact
            || entry.declared_event.is_some()
            || restarted == Some(RelationId(i as u32))
        {
            Kind::Event
        } else {
            Kind::Static
        }
    };
    drafts
        .relations
        .iter()
        .enumerate()
        .map(|(i, entry)| Relation {
            name: entry.name.split('#').next().unwrap_or_default().to_string(),
            arity: entry.arity,
            kind: kind(i),
            lattice: entry.lattice.as_ref().map(|(lattice, _)| lattice.clone()),
            observer: roles.relations[i],
            builtin: entry.builtin,
            normalised: normalised[i],
            span: entry.span,
        })
        .collect()
}

/// Warns about each relation that rules read, but that can have no facts.
fn underived(
    drafts: &Drafts<'_>,
    normalised: &[bool],
    environment: &Environment,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let built_in = [observers::crash(drafts), environment.crashed, environment.restarted];
    for (i, entry) in drafts.relations.iter().enumerate() {
        let Some(read) = entry.read else { continue };
        let given = entry.fact.or(entry.declared_input).or(entry.declared_event).is_some();
        let derived = entry.derived.is_some() && !normalised[i];
        if given || derived || entry.builtin || built_in.contains(&Some(RelationId(i as u32))) {
            continue;
        }
        if entry.name == "node" && entry.arity <= 1 && drafts.spelling == Spelling::Hash {
            diagnostics.push(
                Diagnostic::at(
                    codes::LOCATED_NODE,
                    read,
                    "the built-in `node(P)` has no location",
                    "not the built-in",
                )
                .help("write `node(P)`: it is true for every node P, at every node"),
            );
            continue;
        }
        let message = format!("nothing derives `{}` and it has no facts", entry.name);
        let mut diagnostic = Diagnostic::at(codes::NEVER_DERIVED, read, message, "always empty")
            .help(format!(
                "if its facts come from elsewhere, declare it: `input {}(…);` or `event {0};`",
                entry.name
            ));
        if entry.name == "crash" && drafts.spelling == Spelling::Hash {
            diagnostic = diagnostic
                .help("Molly's `crash(Observer, Node, Time)` exists only in programs without `#`");
        }
        if ["crashed", "restarted"].contains(&entry.name) {
            diagnostic = diagnostic.help(
                "the built-in `crashed(#N)` and `restarted()` have a location, but no column",
            );
        }
        diagnostics.push(suggestions.unknown(drafts, entry.name, diagnostic));
    }
}
