//! Lowers a [`Plain`] program and an [`Instance`] to a checked [`Program`].
//!
//! It reports all errors at once. Each stage skips the parts in which an earlier stage found
//! errors, so that a mistake is reported once:
//!
//! 1. `constants` numbers the symbols, and `user_types` reads the declared types and functions.
//! 2. `body`, `head` and `safety` number the variables, and check that each is bound before its
//!    use.
//! 3. `duplicates` removes repeated rules, and `persistence` finds the relations that only keep
//!    their initial facts and so are static. `switched_off` finds further inputs.
//! 4. `lattices` checks that growing values are used monotonically, and `strata` finds the order of
//!    evaluation.
//! 5. `declarations`, `promises`, `outcomes` and `premises` read the goals and the assumptions.
//! 6. `network`, `facts`, `deliveries` and `connections` read the instance, and the restrictions on
//!    its runs.
//! 7. `hints` reads the lemmas that only the prover uses, and `moments` adds the hidden relations
//!    through which observer rules read one node at one moment.
//!
//! Constants have their values by now. But for proofs, the size of a role becomes a variable, so
//! **a stage that tells variables from constants must know [`role_sizes`]**.

pub(crate) mod addresses;
mod body;
mod connections;
pub(crate) mod constants;
pub(crate) mod declarations;
mod deliveries;
mod duplicates;
pub(crate) mod facts;
pub(crate) mod head;
mod hints;
pub(crate) mod lattices;
mod messages;
pub(crate) mod moments;
mod names;
mod network;
pub(crate) mod occurrences;
mod outcomes;
mod persistence;
mod premises;
mod promises;
pub(crate) mod role_sizes;
pub(crate) mod rules;
mod safety;
mod sizes;
mod strata;
mod switched_off;
mod user_types;
mod whole_program;

use crate::instance::Instance;
use crate::plain::{Plain, environment};
use crate::resolve::ConstDefinitions;
use crate::tree::ItemKind;
use crate::{Files, ResolveOptions, lints};
use body::RuleContext;
use constants::Constants;
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::program::integers::IntegerColumns;
use dedalus::program::{Premises, Program, RelationId};
use role_sizes::VariedSizes;
use rules::RulesByRole;
use syntax::ast::{self, TermKind};
use user_types::UserTypes;

/// What lowering needs to know of a model beside its items.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub options: &'a ResolveOptions,
    pub definitions: &'a ConstDefinitions,
    pub files: &'a Files,
    /// The syntax of the written items, for lints.
    pub syntax: &'a [ast::Item],
    pub sizes: VariedSizes<'a>,
}

/// Returns the program as far as it could be lowered. `diagnostics` has the problems of earlier
/// stages, and the result is valid only if it has no error afterward.
pub(crate) fn lower(
    plain: &Plain,
    instance: &Instance,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Program {
    let Context { options, definitions, .. } = context;
    let given_nodes = network::parse_nodes_option(options, definitions, diagnostics);
    let node_names = given_nodes.iter().flatten().filter_map(TermKind::symbol);
    let extra_symbols = node_names.chain(options.symbols.iter().map(String::as_str));
    let constants = Constants::collect(plain, instance, extra_symbols);
    let facts = facts::FactReader { plain, instance, constants: &constants };

    let mut about_facts = Vec::new();
    let (mut program, given) = lower_rules(&facts, context, diagnostics, &mut about_facts);
    diagnostics.extend(about_facts);
    network::read(&mut program, &facts, given_nodes.as_deref(), context, diagnostics);
    facts.place(&mut program, given, options, diagnostics);
    deliveries::read(&mut program, plain, &constants, context, diagnostics);
    connections::read(&mut program, plain, &constants, context, diagnostics);
    role_sizes::read(&mut program, plain, instance, context);
    whole_program::check(&program, plain, !instance.lacks_facts, options, diagnostics);

    if any_fatal(diagnostics) {
        // This warning qualifies an answer, and an invalid program gets none.
        diagnostics.retain(|diagnostic| diagnostic.code != codes::SMALL_VALUES_ONLY);
    } else {
        lints::check_program(&program, plain, instance, context.syntax, diagnostics);
        messages::read(&mut program, plain, options, diagnostics);
    }
    if !any_fatal(diagnostics) {
        deliveries::read_sorted_sends(&mut program, plain, diagnostics);
    }
    if let Some(guarantees) = &options.guarantees {
        program.set_guarantees(guarantees);
    }

    // Real code can fill any relation.
    if !options.is_driven && !any_fatal(diagnostics) {
        lints::dead_rules::check(&program, plain, diagnostics);
    }
    if !options.synchronous && !any_fatal(diagnostics) {
        diagnostics.extend(premises::lemma_beside_timely(&program));
        hints::read(&mut program, plain, context.sizes, diagnostics);
        lints::restarts::check(&program, diagnostics);
        moments::align(&mut program, diagnostics);
    }
    if !any_fatal(diagnostics) {
        lints::unread::check(&program, options, diagnostics);
    }
    program
}

/// Lowers only what all instances share. The result has no nodes and no facts, apart from its
/// [premises](Program::premises). Faulty facts are left to [`lower`], because another instance may
/// replace them.
pub(crate) fn rules_alone(
    plain: &Plain,
    instance: &Instance,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Program {
    let constants = Constants::collect(plain, instance, []);
    let facts = facts::FactReader { plain, instance, constants: &constants };
    lower_rules(&facts, context, diagnostics, &mut Vec::new()).0
}

/// Like [`rules_alone`], but also returns the values of all facts, whose problems go to
/// `about_facts`.
fn lower_rules<'f>(
    facts: &facts::FactReader<'f>,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
    about_facts: &mut Vec<Diagnostic>,
) -> (Program, Vec<facts::EvaluatedFact<'f>>) {
    let facts::FactReader { plain, instance, constants } = *facts;
    let Context { options, definitions, files, .. } = context;
    let mut types = UserTypes::collect(plain, constants, diagnostics);
    let lattices = types.column_lattices(plain, constants, diagnostics);
    let sizes = context.sizes;
    let rule_context =
        RuleContext { constants, functions: &types.functions, spelling: plain.spelling, sizes };
    // A function cannot read a view.
    types.define(&RuleContext { sizes: VariedSizes::default(), ..rule_context }, diagnostics);

    let mut rules = RulesByRole::resolve(plain, &rule_context, diagnostics);
    let removed = switched_off::remove_writers(plain, &mut rules, context);
    let is_normalized = persistence::normalize(plain, &mut rules, options);
    let relations = rules::checked_relations(plain, lattices, &is_normalized, &removed);
    let integers = IntegerColumns::infer(&relations, rules.all());
    rules.check_values(&relations, &plain.premises.seen, &integers, diagnostics);
    environment::adjust_rules(&plain.environment, &mut rules.operational);
    let strata =
        strata::stratify(plain, rules.operational.iter().chain(&rules.synchronous), diagnostics);
    let observer_strata = strata::stratify(plain, &rules.observers, diagnostics);
    lints::underived::check(plain, &relations, diagnostics);

    let mut goals = declarations::read_goals(plain, &relations, options, diagnostics);
    let (promised, keys) = promises::read(plain, &relations, &rules.operational, diagnostics);
    goals.properties.extend(promised);
    let convergences = plain.items.iter().filter_map(|item| match &item.kind {
        ItemKind::Convergence(convergence) => Some(convergence.clone()),
        _ => None,
    });
    let tables = RelationId::enumerate(plain.relations.entries());

    let mut program = Program {
        files: files.names.clone(),
        spelling: plain.spelling,
        symbols: constants.symbols.clone(),
        constants: definitions.values(),
        given_constants: definitions.overrides.clone(),
        switched_off: definitions.switched_off.clone(),
        computed_facts: facts::first_computed(plain, &relations),
        relations,
        rules: rules.operational,
        observers: rules.observers,
        synchronous: rules.synchronous,
        nodes: Vec::new(),
        nodes_inferred: false,
        order: Default::default(),
        delivery: Default::default(),
        durable: Vec::new(),
        environment: plain.environment.clone(),
        faults: Default::default(),
        facts: Vec::new(),
        outputs: goals.outputs,
        outputs_declared: goals.outputs_declared,
        properties_declared: goals.properties.iter().any(|property| property.promise.is_none()),
        choices: goals.choices,
        properties: goals.properties,
        premises: Premises {
            constants: definitions.used.clone(),
            narrowing_options: options.narrowing_options(),
            read_when_switched_on: removed.iter().flat_map(|rule| rule.reads()).collect(),
            ..Premises::default()
        },
        keys,
        columns: tables.filter_map(|(id, entry)| Some((id, entry.table.clone()?))).collect(),
        convergences: convergences.collect(),
        outcomes: Vec::new(),
        strata,
        observer_strata,
        integers: integers.0,
    };

    let given = facts.evaluate(&mut program, about_facts);
    outcomes::read(&mut program, plain);
    premises::read(&mut program, plain, instance, context, diagnostics);
    outcomes::check_static(&program, plain, diagnostics);
    find_events(&mut program);
    (program, given)
}

/// Fills in the relations that a snapshot shows as of the latest step.
fn find_events(program: &mut Program) {
    program.environment.events = program.find_events();
    // A lemma is about the steps that a run has taken, and a crash may prevent the next one. So the
    // helpers that remember facts for lemmas count as events too.
    program.environment.events.extend(program.premises.seen.iter().map(|&(helper, _)| helper));
    outcomes::read_in_steps(program);
}
