//! What `drive` judges, and what each reply must list for that.
//!
//! Goals and guards read three kinds of relation of a node. The adapter *reports* state and events.
//! We *supply* inputs, the timers that fire, `restarted` and `disconnected`. The rest is *defined*
//! by rules that are no part of the protocol, or that read only static facts. Anything else is an
//! error, and so is an event that would come from both us and the adapter.

mod moments;
mod ordering;

use crate::codes;
use crate::failure::Abort;
use crate::values::{RealFact, node_name};
use dedalus::diagnostic::Diagnostic;
use dedalus::graph::reachable;
use dedalus::program::{
    FaultKind, InitialFact, Program, Property, RelationId, RelationKind, Rule, RuleKind, When,
};
use itertools::Itertools;
use ordering::OrderedColumns;
use render::words::conjoined;
use std::collections::BTreeSet;

const HELP_FOR_DECLARATIONS: &str = "declare state with `table`, and an event with `event`";

/// What the user has asked for.
pub(crate) struct RequestedGoals<'r> {
    /// The arguments of `--property`.
    pub names: &'r [String],
    /// The relations on which runs must agree.
    pub outputs: Vec<RelationId>,
    pub follows: bool,
    /// The kinds of fault that the runs can have.
    pub faults: Vec<FaultKind>,
}

#[derive(Debug)]
pub(crate) struct Contract {
    /// The whole model.
    pub program: Program,
    /// The model with only the definitions that goals and history need.
    pub goal_rules: Program,
    /// The parts of it for the properties that see all nodes, and for those that see only the
    /// running ones. After a crash, a rule of one could fail on the snapshot of the other.
    pub rules_for_all: Program,
    pub rules_for_running: Program,
    /// The model with only the guards and their definitions.
    pub guard_rules: Program,
    pub properties: Vec<Property>,
    /// The relations on which runs must agree. Empty unless confluence is a goal.
    pub outputs: Vec<RelationId>,
    /// Whether the protocol rules must follow each run.
    pub follows: bool,
    pub reported: BTreeSet<RelationId>,
    /// All that `goal_rules` read or derive.
    pub read_by_goals: BTreeSet<RelationId>,
    /// The same for `guard_rules`.
    pub read_by_guards: BTreeSet<RelationId>,
    pub ordered: OrderedColumns,
    /// The inputs with `@1`, by node.
    pub given: Vec<Vec<RealFact>>,
}

/// Returns whether a fact of the model is an input, as opposed to static or initial state.
pub(crate) fn is_input(program: &Program, given: &InitialFact) -> bool {
    let relation = given.fact.relation;
    match given.when {
        When::Always => false,
        When::Step(1) => program.is_edb(relation) || program.is_derived_only_from_offers(relation),
        When::Step(_) => true,
    }
}

impl Contract {
    /// Fails if the `reported` relations are not enough to judge all goals and guards.
    pub(crate) fn new(
        program: &Program,
        requested: RequestedGoals<'_>,
        reported: BTreeSet<RelationId>,
    ) -> Result<Contract, Abort> {
        let origins = Origins::new(program, &reported)?;
        let properties = select_properties(program, requested.names, &reported)?;
        let RequestedGoals { outputs, follows, names, faults } = requested;
        let compared =
            if outputs.is_empty() { Vec::new() } else { [&outputs[..], &program.choices].concat() };

        for property in &properties {
            let subject = program.quote_property(property);
            origins.require_reports(&subject, [property.relation])?;
            moments::check_property(&origins, property, &faults)?;
            moments::check_snapshots(&origins, property)?;
        }
        origins.require_reports("confluence", compared.iter().copied())?;
        moments::check_outputs(&origins, &compared)?;

        let guards = Vec::from_iter(program.rules.iter().filter(|rule| is_guard(program, rule)));
        for guard in &guards {
            let subject = format!("the guard of `{}`", program.source_name(guard.head.relation));
            origins.require_reports(&subject, guard.reads())?;
            moments::check_guard(&origins, guard)?;
        }
        let read_by_guards = origins.cone(guards.iter().flat_map(|guard| guard.reads()));
        let mut guard_rules = origins.slice(&read_by_guards);
        guard_rules.rules.extend(guards.into_iter().cloned());

        let asked =
            properties.iter().filter(|it| !names.is_empty() || !program.is_implicit_key(it));
        let asked = asked.map(|property| property.relation).chain(outputs.iter().copied());
        if !follows && origins.cone(asked).is_disjoint(&reported) {
            let error = Diagnostic::new(
                codes::CANNOT_JUDGE,
                "no goal reads anything that the adapter reports",
            );
            return Err(error
                .help("declare a property or an `output` about the real state, or add `--follow`")
                .help("to test only the key of a table, select it with `--property`")
                .into());
        }

        let history = read_by_guards.iter().copied().filter(|&read| program.is_history(read));
        let roots =
            properties.iter().map(|property| property.relation).chain(compared).chain(history);
        let read_by_goals = origins.cone(roots);
        let read = &read_by_goals | &read_by_guards;
        moments::check_reports(&origins, if follows { &reported } else { &read })?;
        let goal_rules = origins.slice(&read_by_goals);
        let [rules_for_all, rules_for_running] = [true, false].map(|sees_all| {
            let goals = properties.iter().filter(|it| program.sees_crashed_nodes(it) == sees_all);
            origins.slice(&origins.cone(goals.map(|it| it.relation)))
        });
        let contract = Contract {
            ordered: OrderedColumns::new(
                program,
                goal_rules.rules_and_observers().chain(&guard_rules.rules),
            ),
            given: given_inputs(program)?,
            program: program.clone(),
            goal_rules,
            rules_for_all,
            rules_for_running,
            guard_rules,
            properties,
            outputs,
            follows,
            reported,
            read_by_goals,
            read_by_guards,
        };
        contract.check_combinations(&faults)?;
        Ok(contract)
    }

    pub(crate) fn guards_read_history(&self) -> bool {
        self.read_by_guards.iter().any(|&read| self.program.is_history(read))
    }

    /// Returns all relations on which a goal about this one depends, up to the reported ones.
    pub(crate) fn cone(&self, relation: RelationId) -> BTreeSet<RelationId> {
        reachable([relation], |head| self.goal_rules.rules_deriving(head).flat_map(Rule::reads))
    }

    /// Returns the relations on which an invariant or history depends, so that each state counts.
    pub(crate) fn watched(&self) -> BTreeSet<RelationId> {
        let invariants = self
            .properties
            .iter()
            .filter(|it| !it.kind.is_eventual() && !self.program.is_implicit_key(it));
        let history = self.goal_rules.history_rules().map(|rule| rule.head.relation);
        invariants.map(|it| it.relation).chain(history).flat_map(|root| self.cone(root)).collect()
    }

    /// Returns the [watched](Self::watched) relations for which the lack of a fact can matter.
    pub(crate) fn read_nonmonotonically(&self) -> BTreeSet<RelationId> {
        let rules = self.watched().into_iter().flat_map(|it| self.goal_rules.rules_deriving(it));
        rules.flat_map(Rule::nonmonotonic_reads).flat_map(|read| self.cone(read)).collect()
    }

    fn check_combinations(&self, faults: &[FaultKind]) -> Result<(), Abort> {
        let program = &self.program;
        let (message, help) = if self.follows && self.guards_read_history() {
            (
                "the protocol rules cannot follow if a guard reads history",
                "let the guard read the state of its node, or remove `--follow`",
            )
        } else if self.follows && self.given.iter().any(|inputs| inputs.len() > 1) {
            (
                "the protocol rules cannot follow if a node has several inputs with `@1`",
                "give each input a step of its own, with `may 1` instead of `@1`",
            )
        } else if !program.node_ids().map(|node| node_name(program, node)).all_unique() {
            ("two nodes have the same name as a string", "rename the one in quotes")
        } else if !self.outputs.is_empty() && !program.choices.is_empty() && !faults.is_empty() {
            (
                "two runs cannot tell whether a fault or a race has decided a `choice`",
                "state the goal with `finally`, and select that with `--property`",
            )
        } else {
            return Ok(());
        };
        Err(Diagnostic::new(codes::CANNOT_JUDGE, message).help(help).into())
    }
}

fn is_guard(program: &Program, rule: &Rule) -> bool {
    let offer = rule.head.relation;
    program.input_rule(offer).is_some() && !program.serves_connections(offer)
}

fn is_of_protocol(program: &Program, rule: &Rule) -> bool {
    !is_guard(program, rule) && !program.checks_declaration(rule.head.relation)
}

/// Returns the inputs with `@1` by node, and refuses the facts for which there is no request.
fn given_inputs(program: &Program) -> Result<Vec<Vec<RealFact>>, Abort> {
    let protocol = protocol_relations(program);
    let mut inputs = vec![Vec::new(); program.nodes.len()];
    for given in program.facts.iter().filter(|given| given.when != When::Always) {
        let relation = given.fact.relation;
        let (subject, label, help) = if given.when != When::Step(1) {
            (
                "facts for later steps",
                "real nodes do not count their steps",
                "write this input with `may 1`, and use a guard if it must wait",
            )
        } else if !is_input(program, given) {
            if protocol.contains(&relation) {
                continue;
            }
            (
                "an input that is also a view",
                "a rule derives this relation too",
                "give the input a relation of its own, and derive the view from that",
            )
        } else if program.is_timer(relation) {
            (
                "a timer as an input",
                "only the real system sets this timer",
                "list it under `timers` in the reply to `start`",
            )
        } else {
            inputs[given.node].push(RealFact::of_model(program, &given.fact));
            continue;
        };
        let message = format!("`drive` does not support {subject}");
        return Err(Diagnostic::at(codes::UNDRIVABLE, given.span, message, label)
            .help(help)
            .into());
    }
    Ok(inputs)
}

/// Returns an error if an instance would replace more facts in `check` than here. There, a relation
/// that only keeps its `@1` facts is an input, but real code can change it.
pub(crate) fn instance_error(program: &Program) -> Option<Diagnostic> {
    let only_keeps = |relation| {
        program.rules_deriving(relation).exactly_one().is_ok_and(Rule::is_exact_persistence)
    };
    let given = program.facts.iter().find(|given| only_keeps(given.fact.relation))?;
    let message = "`drive` cannot tell whether the instance replaces this fact";
    let error = Diagnostic::at(codes::UNDRIVABLE, given.span, message, "an input, or state?");
    Some(
        error.help(
            "make it a static fact, without `@1` and `keep`, or put the instance in the file",
        ),
    )
}

/// Lemmas and the keys of unreported tables are no goals, since they are about the model's rules.
fn select_properties(
    program: &Program,
    names: &[String],
    reported: &BTreeSet<RelationId>,
) -> Result<Vec<Property>, Abort> {
    let mut properties = program.properties.clone();
    if names.is_empty() {
        properties.retain(|property| !property.is_lemma());
        properties.retain(|property| {
            !program.is_implicit_key(property) || reported.contains(&property.declared_relation())
        });
        return Ok(properties);
    }

    properties.retain(|property| names.iter().any(|name| program.is_named(property, name)));
    if let Some(lemma) = properties.iter().find(|property| property.is_lemma()) {
        let error = Diagnostic::at(
            codes::CANNOT_JUDGE,
            lemma.span,
            "`drive` does not test lemmas",
            "selected",
        );
        return Err(error.help("state it with `never` and `history`").into());
    }
    Ok(properties)
}

/// Where the facts of a relation come from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Reported,
    Supplied,
    Defined,
    /// Only the real system knows them, but it does not report them.
    Missing,
}

struct Origins<'p> {
    program: &'p Program,
    /// By relation.
    of: Vec<Origin>,
}

impl<'p> Origins<'p> {
    fn new(program: &'p Program, reported: &BTreeSet<RelationId>) -> Result<Self, Abort> {
        let protocol = protocol_relations(program);
        let is_static = program.static_relations();
        let expected = program.outcomes.iter().filter_map(|outcome| outcome.expected);
        let is_in_outcome = program.cone_of_influence(expected);
        let mut of = Vec::new();
        for (id, relation) in RelationId::enumerate(&program.relations) {
            let is_in_protocol = protocol.contains(&id) && !is_static[id];
            let origin = default_origin(program, id, is_in_protocol);
            if !reported.contains(&id) {
                of.push(origin);
                continue;
            }

            let (kind, help) = if origin == Origin::Supplied {
                (
                    "an input or a timer",
                    "leave it out of `state`, since Watershed knows when it happens",
                )
            } else if relation.kind == RelationKind::Static {
                ("static", HELP_FOR_DECLARATIONS)
            } else if is_in_outcome[id] {
                (
                    "part of a stated outcome",
                    "leave it out of `state`, since Watershed computes what to expect",
                )
            } else {
                require_one_source(program, id)?;
                of.push(Origin::Reported);
                continue;
            };
            let message =
                format!("the adapter reports `{}`, which is {kind} in the model", relation.name);
            return Err(Abort::broken_adapter(message, help));
        }
        Ok(Origins { program, of })
    }

    /// Iterates over the rules that we evaluate for a relation.
    fn definitions(&self, relation: RelationId) -> impl Iterator<Item = &'p Rule> + use<'p> {
        let is_defined = self.of[relation] == Origin::Defined;
        is_defined.then(|| self.program.rules_deriving(relation)).into_iter().flatten()
    }

    fn cone(&self, roots: impl IntoIterator<Item = RelationId>) -> BTreeSet<RelationId> {
        reachable(roots, |relation| self.definitions(relation).flat_map(Rule::reads))
    }

    /// Returns the model with only the definitions and static facts of these relations.
    fn slice(&self, cone: &BTreeSet<RelationId>) -> Program {
        let is_kept = |rule: &Rule| {
            cone.contains(&rule.head.relation) && self.of[rule.head.relation] == Origin::Defined
        };
        let mut slice = self.program.clone();
        slice.rules.retain(is_kept);
        slice.observers.retain(is_kept);
        slice.facts.retain(|given| {
            cone.contains(&given.fact.relation) && self.of[given.fact.relation] != Origin::Reported
        });
        slice
    }

    fn require_reports(
        &self,
        subject: &str,
        roots: impl IntoIterator<Item = RelationId>,
    ) -> Result<(), Abort> {
        let mut missing = self.cone(roots);
        missing.retain(|&relation| self.of[relation] == Origin::Missing);
        let Some(&first) = missing.first() else { return Ok(()) };
        missing.iter().try_for_each(|&relation| require_one_source(self.program, relation))?;

        let names =
            Vec::from_iter(missing.iter().map(|&id| format!("`{}`", self.program.source_name(id))));
        let message = format!(
            "{subject} reads {}, which the adapter does not report",
            conjoined(&names, usize::MAX)
        );
        let help = format!(
            r#"list the rows in the `state` of every reply, even if there are none: `"{}": []`"#,
            self.program.source_name(first)
        );
        let relation = self.program.relation(first);
        let mut error = Diagnostic::at(
            codes::CANNOT_JUDGE,
            relation.span,
            message,
            "only the real system knows this",
        );
        if relation.kind == RelationKind::Static {
            error = error.help(HELP_FOR_DECLARATIONS);
        }
        Err(error.help(help).into())
    }
}

/// Fails if the adapter would have to report an event of which we supply some facts.
fn require_one_source(program: &Program, id: RelationId) -> Result<(), Abort> {
    let is_supplied = program.is_timer(id)
        || program.takes_input(id)
        || program.facts_of(id).any(|it| is_input(program, it));
    if !is_supplied || !program.is_event(id) {
        return Ok(());
    }

    let relation = program.relation(id);
    let message =
        format!("the facts of `{}` would come from both Watershed and the code", relation.name);
    let label = "an input or a timer, but also a message or a derived event";
    let error = Diagnostic::at(codes::CANNOT_JUDGE, relation.span, message, label);
    Err(error.help("use two relations, and do not declare an input as a `message`").into())
}

/// Returns the relations that nodes keep or send, and all on which those depend.
fn protocol_relations(program: &Program) -> BTreeSet<RelationId> {
    let of_protocol = || program.rules.iter().filter(|rule| is_of_protocol(program, rule));
    let acting = of_protocol().filter(|rule| rule.kind != RuleKind::Deductive);
    reachable(acting.map(|rule| rule.head.relation), |head| {
        of_protocol().filter(move |rule| rule.head.relation == head).flat_map(Rule::reads)
    })
}

/// Returns the origin of a relation if the adapter does not report it.
fn default_origin(program: &Program, id: RelationId, is_in_protocol: bool) -> Origin {
    let relation = program.relation(id);
    let mut rules = program.rules_deriving(id);
    let facts = || program.facts_of(id);
    let has_timed_fact = facts().any(|given| given.when != When::Always);
    let is_blank =
        relation.is_edb() && !relation.observer && !relation.builtin && facts().next().is_none();

    let is_supplied = if program.is_timer(id) {
        !has_timed_fact && rules.all(|rule| rule.kind == RuleKind::Async)
    } else {
        program.is_derived_only_from_offers(id)
            || program.input_rule(id).is_some()
            || program.environment.restarted == Some(id)
            || program.connections().is_some_and(|it| it.disconnected == Some(id))
            || (relation.is_edb() && has_timed_fact)
    };

    // Whatever rules it has, the code can add to a declared message or table.
    if program.columns.contains_key(&id) && !program.is_timer(id) {
        Origin::Missing
    } else if is_supplied {
        Origin::Supplied
    } else if is_in_protocol
        || program.is_connection_event(id)
        || has_timed_fact
        || is_blank
        || relation.kind == RelationKind::Event
    {
        Origin::Missing
    } else {
        Origin::Defined
    }
}
