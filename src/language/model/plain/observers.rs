//! Distinguishes operational rules from observer rules (semantics §1).
//!
//! An operational rule runs in the steps of one node. An observer rule, such as
//! `two() :- leader(#N), leader(#M), N != M;`, reads a snapshot of all nodes, so the protocol must
//! not depend on it.
//!
//! A relation is *needed* if an inductive or async rule reads it, or if a deductive rule with a
//! needed head reads it. What a node keeps or sends depends on needed relations only.
//!
//! A rule across nodes is an observer rule if it is deductive and its head is not needed; otherwise
//! it is an error. The rules of views that are about the whole network ([`super::network_wide`])
//! are observer rules as well. Then these deductive rules become observer rules, too:
//!
//! - rules that read a relation derived by an observer rule,
//! - other rules that derive such a relation. They have the same meaning on a global snapshot.
//!
//! An observer rule must be useful: a property, a lemma, `pre` or `post` must depend on it. If not,
//! it is an error, because in most cases its `@async` was forgotten. Synchronous rounds
//! (semantics §5) allow useless observer rules, and in Molly's spelling also protocol rules that
//! read other nodes or `crash`. The time is linear in the size of the program.

use super::Plain;
use super::location::{BodyLocation, FIRST_COLUMN_HELP, RemoteAtom};
use super::network_wide::Views;
use crate::ResolveOptions;
use crate::tree::{Action, Clause, ItemKind, Literal};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Environment, RelationId, RelationOrigin, RuleKind, Spelling};
use dedalus::source::Span;
use std::collections::VecDeque;
use syntax::ast::{Declaration, Time};

/// Who evaluates a rule, and on which facts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RuleRole {
    /// Runs in the local steps of a node.
    Operational,
    /// Reads a global snapshot of all nodes.
    Observer,
    /// Records what one step of a node had, in a relation that the protocol cannot read.
    History,
    /// Joins across nodes, or reads a given round or `crash`. Allowed only with synchronous
    /// rounds, and without `#`.
    Synchronous,
}

impl RuleRole {
    /// Returns whether the checked body atoms have their location as first term.
    pub(crate) fn has_located_body(self) -> bool {
        self != RuleRole::Operational
    }

    /// Returns whether the checked head has its location as first term.
    pub(crate) fn has_located_head(self) -> bool {
        matches!(self, RuleRole::Observer | RuleRole::History)
    }

    /// Returns the index of the first column among the terms of a body atom.
    pub(crate) fn first_body_column(self) -> usize {
        if self.has_located_body() { 1 } else { 0 }
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Roles {
    /// The role of each rule.
    pub rules: Vec<RuleRole>,
    /// Whether each relation is an observer relation, which holds in global snapshots.
    pub is_observer: Vec<bool>,
}

/// Assigns a role to each rule. Marks a rule as invalid if no role is allowed.
pub(crate) fn assign_roles(
    plain: &mut Plain,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Roles {
    let environment = &plain.environment;
    let graph = RuleGraph::new(plain);
    let needed_by = graph.needed_relations(plain);
    let affects_property = graph.affecting_properties(plain);
    // If the name of a property is misspelled, the observer rules on which no property depends were
    // probably written for that property.
    let roots = Vec::from_iter(property_names(plain).chain(names_in_proofs(plain)));
    let allows_useless =
        options.synchronous || roots.iter().any(|name| plain.relations.named(name).is_none());

    let mut roles = Roles {
        rules: vec![RuleRole::Operational; plain.clauses.len()],
        is_observer: vec![false; plain.relations.entries().len()],
    };
    let crash = molly_crash(plain);
    for relation in environment.history.iter().chain(&environment.crashed).chain(&crash) {
        roles.is_observer[*relation] = true;
    }

    // First the rules whose own text decides their role.
    let mut new_observers = Vec::new();
    for (index, location) in plain.locations.iter().enumerate() {
        let clause = &plain.clauses[index];
        let head = clause.head.relation;
        if environment.history.contains(&head) {
            roles.rules[index] = RuleRole::History;
            continue;
        }
        // The rules for assumptions, lemmas and facts with a body are always observer rules.
        if plain.relations[head].origin == RelationOrigin::Premise {
            new_observers.push(head);
            continue;
        }
        let knows_history = options.is_driven && is_guard(clause, environment);
        let Some(access) = nonlocal_access(clause, location, environment, crash, knows_history)
        else {
            continue;
        };

        let dependent = needed_by[head];
        let only_observes = clause.kind() == RuleKind::Deductive && dependent.is_none();
        if only_observes && (affects_property[head] || allows_useless) {
            roles.rules[index] = RuleRole::Observer;
            new_observers.push(head);
            continue;
        }

        // Even a rejected rule gets this role, so that its variables can still be checked.
        roles.rules[index] = RuleRole::Synchronous;
        if options.synchronous
            && plain.spelling == Spelling::FirstColumn
            && let Some(warning) = synchronous_warning(location, access)
        {
            diagnostics.push(warning);
        } else if clause.is_valid {
            // An invalid rule is spared, because mending it may turn it into an observer rule.
            diagnostics.push(nonlocal_error(plain, clause, location, access, dependent));
            plain.clauses[index].is_valid = false;
        }
    }

    graph.spread_observers(plain, new_observers, &mut roles);

    // Then the views that properties read across the network.
    let is_observer = &roles.is_observer;
    let views = Views { plain, derivers: &graph.derivers, is_observer };
    let network_wide = views.network_wide(diagnostics);
    graph.spread_observers(plain, network_wide, &mut roles);

    reject_mixed_relations(plain, &roles, &graph, diagnostics);
    reject_sealed_observers(plain, &roles, diagnostics);
    if options.synchronous {
        reject_leading_negations(plain, &roles, diagnostics);
    }
    roles
}

/// For each relation, the indices of the rules that read it and that derive it.
struct RuleGraph {
    readers: Vec<Vec<usize>>,
    derivers: Vec<Vec<usize>>,
}

impl RuleGraph {
    fn new(plain: &Plain) -> Self {
        let mut readers = vec![Vec::new(); plain.relations.entries().len()];
        let mut derivers = vec![Vec::new(); plain.relations.entries().len()];
        for (index, clause) in plain.clauses.iter().enumerate() {
            derivers[clause.head.relation].push(index);
            for atom in clause.atoms() {
                readers[atom.relation].push(index);
            }
        }
        RuleGraph { readers, derivers }
    }

    /// Returns for each needed relation the position of a rule that makes it needed.
    fn needed_relations(&self, plain: &Plain) -> Vec<Option<Span>> {
        let mut needed_by = vec![None; plain.relations.entries().len()];
        let mut queue: VecDeque<_> = plain.acting_rules().collect();
        while let Some(reader) = queue.pop_front() {
            for relation in reader.atoms().into_iter().map(|atom| atom.relation) {
                if needed_by[relation].is_some() {
                    continue;
                }
                needed_by[relation] = Some(reader.span);
                let rules = self.derivers[relation].iter().map(|&rule| &plain.clauses[rule]);
                queue.extend(rules.filter(|rule| rule.kind() == RuleKind::Deductive));
            }
        }
        needed_by
    }

    /// Returns for each relation whether a property, a premise, a hint, `pre` or `post` depends on
    /// it.
    fn affecting_properties(&self, plain: &Plain) -> Vec<bool> {
        let names = property_names(plain).chain(names_in_proofs(plain)).chain(["pre", "post"]);
        let mut worklist = Vec::from_iter(names.filter_map(|name| plain.relations.named(name)));
        let is_premise = |&id: &RelationId| plain.relations[id].origin == RelationOrigin::Premise;
        worklist.extend(plain.relations.ids().filter(is_premise));

        let mut affects_property = vec![false; plain.relations.entries().len()];
        while let Some(relation) = worklist.pop() {
            if affects_property[relation] {
                continue;
            }
            affects_property[relation] = true;
            // `converge` compares what each node computes, so it justifies no observer rule.
            if plain.relations[relation].origin.checks_declaration() {
                continue;
            }
            for &rule in &self.derivers[relation] {
                worklist.extend(plain.clauses[rule].atoms().into_iter().map(|atom| atom.relation));
            }
        }
        affects_property
    }

    /// Makes observer relations of those in `worklist`. Each deductive rule that derives or reads
    /// one becomes an observer rule, and its head an observer relation in turn.
    fn spread_observers(&self, plain: &Plain, mut worklist: Vec<RelationId>, roles: &mut Roles) {
        while let Some(relation) = worklist.pop() {
            if roles.is_observer[relation] {
                continue;
            }
            roles.is_observer[relation] = true;
            for &rule in self.derivers[relation].iter().chain(&self.readers[relation]) {
                let clause = &plain.clauses[rule];
                if clause.kind() == RuleKind::Deductive
                    && roles.rules[rule] == RuleRole::Operational
                {
                    roles.rules[rule] = RuleRole::Observer;
                    worklist.push(clause.head.relation);
                }
            }
        }
    }
}

/// Returns the names in declarations such as `never` and `finally`.
fn property_names(plain: &Plain) -> impl Iterator<Item = &str> {
    let names = plain.declarations().flat_map(|declaration| match declaration {
        Declaration::Property(_, names) => names.as_slice(),
        _ => &[],
    });
    names.map(|name| name.text.as_str())
}

/// Returns the names that hints, ranks and the right sides of stated outcomes read.
fn names_in_proofs(plain: &Plain) -> Vec<&str> {
    let mut names = Vec::new();
    for item in &plain.items {
        match &item.kind {
            ItemKind::Hint(_, body) | ItemKind::Rank(_, _, body) => {
                let atoms = body.iter().flat_map(Literal::atoms);
                names.extend(atoms.map(|atom| plain.entry(atom.relation).name.as_str()));
            }
            ItemKind::Declaration(Declaration::Outcomes(outputs)) => {
                let expected = outputs.iter().filter_map(|(_, expected)| expected.relation());
                names.extend(expected.map(|name| name.text.as_str()));
            }
            _ => {}
        }
    }

    // These are built in, even if no rule reads them.
    names.retain(|&name| !matches!(name, "node" | "restarted"));
    names
}

/// Finds Molly's relation `crash(Observer, Node, Time)`, which the fault injector provides. It
/// exists in the first-column spelling only, unless the program says where its facts come from.
pub(crate) fn molly_crash(plain: &Plain) -> Option<RelationId> {
    if plain.spelling != Spelling::FirstColumn {
        return None;
    }
    plain.relations.named("crash").filter(|&id| {
        let entry = &plain.relations[id];
        entry.arity == 2 && entry.first_head.is_none() && entry.given.position().is_none()
    })
}

/// Something that a rule accesses, but that a node does not have in a step.
#[derive(Clone, Copy)]
enum NonlocalAccess<'a> {
    OtherNode(&'a RemoteAtom),
    MollyCrash(Span),
    /// An atom with a suffix such as `@1`.
    Round(Span),
    /// A history relation or `crashed`.
    Global(Span, RelationId),
}

/// Returns whether this is a `may` or `must` rule, or was generated for a part of one.
fn is_guard(clause: &Clause, environment: &Environment) -> bool {
    environment.inputs.iter().any(|input| clause.span == input.span)
}

/// With `knows_history`, the node is given the history as if those facts were its own.
fn nonlocal_access<'a>(
    clause: &Clause,
    location: &'a BodyLocation,
    environment: &Environment,
    crash: Option<RelationId>,
    knows_history: bool,
) -> Option<NonlocalAccess<'a>> {
    for atom in clause.atoms() {
        let is_known = knows_history && !atom.location.is_written();
        if (environment.history.contains(&atom.relation) && !is_known)
            || environment.crashed == Some(atom.relation)
        {
            return Some(NonlocalAccess::Global(atom.span, atom.relation));
        }
    }

    // Synchronous rounds allow the remaining kinds, so these are tested last. Otherwise their
    // warning would hide an error for the kind above.
    if let Some(atom) = clause.atoms().into_iter().find(|atom| Some(atom.relation) == crash) {
        return Some(NonlocalAccess::MollyCrash(atom.span));
    }
    if let Some(remote) = &location.remote_atom {
        return Some(NonlocalAccess::OtherNode(remote));
    }
    for atom in clause.atoms() {
        if let Some((Time::At(_), span)) = atom.time {
            return Some(NonlocalAccess::Round(span));
        }
    }
    None
}

/// The error for a rule that is not local, but cannot be an observer rule either. `dependent` is a
/// rule that needs its head.
fn nonlocal_error(
    plain: &Plain,
    clause: &Clause,
    location: &BodyLocation,
    access: NonlocalAccess<'_>,
    dependent: Option<Span>,
) -> Diagnostic {
    let name = &plain.relations[plain.table_or_self(clause.head.relation)].name;
    let mut error = match access {
        NonlocalAccess::OtherNode(remote)
            if remote.is_head && is_static_fact(plain, clause, location) =>
        {
            return static_fact_with_body(name, remote);
        }
        NonlocalAccess::OtherNode(remote) => across_nodes_error(name, clause, location, remote),
        NonlocalAccess::MollyCrash(span) => {
            let message = format!("an operational rule for `{name}` reads `crash`");
            Diagnostic::at(codes::OPERATIONAL_CRASH, span, message, "a node cannot know this")
                .help("a protocol can read `crash` only in rounds: `faults` with `pre` and `post`")
        }
        NonlocalAccess::Global(span, relation) => {
            let read = &plain.relations[relation].name;
            let message = format!("a protocol rule for `{name}` reads `{read}`");
            Diagnostic::at(codes::OPERATIONAL_CRASH, span, message, "a node cannot know this").help(
                "only the rules of properties, and history rules, can read history and `crashed`",
            )
        }
        NonlocalAccess::Round(span) => {
            let message =
                format!("an operational rule for `{name}` reads the facts of a numbered step");
            Diagnostic::at(codes::ROUND_IN_BODY, span, message, "not known in a local step")
                .help("only `faults` has numbered rounds, and only for programs without `#`")
        }
    };

    // A deductive rule may be meant as an observer rule, so say what keeps it from being one.
    if clause.kind() == RuleKind::Deductive {
        if let Some(dependent) = dependent {
            let label = format!("this rule persists or sends facts that depend on `{name}`");
            let help = "a rule that reads several nodes may only observe: no `@next` or `@async` \
                        rule may depend on it";
            error = error.with_label(dependent, label).help(help);
        } else if !matches!(access, NonlocalAccess::OtherNode(remote) if remote.is_head) {
            error = error.help(format!(
                "if the rule describes what must not happen, declare it: `never {name};`"
            ));
        }
    }
    if plain.spelling == Spelling::FirstColumn && matches!(access, NonlocalAccess::OtherNode(_)) {
        error = error.help(FIRST_COLUMN_HELP);
    }
    error
}

/// Whether a rule reads only static facts, and names no location in its body, like
/// `peer(#R, S) :- replica(R), replica(S);`.
fn is_static_fact(plain: &Plain, clause: &Clause, location: &BodyLocation) -> bool {
    let is_static = |relation| {
        let entry = &plain.relations[relation];
        let has_events = entry.given.has_first_step || entry.given.has_later;
        entry.builtin || (entry.given.has_static && !has_events && entry.first_head.is_none())
    };
    clause.kind() == RuleKind::Deductive
        && plain.spelling == Spelling::Hash
        && plain.table_or_self(clause.head.relation) == clause.head.relation
        && !location.term.is_written()
        && clause.atoms().into_iter().all(|atom| is_static(atom.relation))
}

fn static_fact_with_body(name: &str, head: &RemoteAtom) -> Diagnostic {
    let node = head.location.show();
    let message = format!("only the head of this rule for `{name}` says at which node it holds");
    Diagnostic::at(codes::HEAD_ELSEWHERE, head.span, message, format!("at {node} here"))
        .help(format!(
            "for a static fact, leave out the location and write `self` for {node}: \
             `peer(S) :- replica(self), replica(S);`"
        ))
        .help("for initial state, write `@1` after the head")
}

fn across_nodes_error(
    name: &str,
    clause: &Clause,
    location: &BodyLocation,
    remote: &RemoteAtom,
) -> Diagnostic {
    let body_node = location.term.show();
    let remote_node = remote.location.show();
    let error = |code, message| {
        Diagnostic::at(code, remote.span, message, format!("at {remote_node} here"))
    };
    // These rules cannot have `@async`, so they need other advice.
    let is_helper = matches!(clause.action, Action::Offer { .. } | Action::Cancel);
    let error = if !remote.is_head {
        let message =
            format!("a rule for `{name}` reads facts at {body_node} and at {remote_node}");
        let help = "let the other node send its facts with an `@async` rule, and read them where \
                    they arrive";
        let atomic = "for an atomic action, see \"Read several nodes in one step\" in the book";
        error(codes::BODY_ACROSS_NODES, message).help(help).help(atomic)
    } else if is_helper {
        let message = format!("the head and body of the rule for `{name}` are at different nodes");
        let help = "write the location of the head in the body too, such as `replica(#R, R)`";
        error(codes::HEAD_ELSEWHERE, message).help(help)
    } else {
        let message = format!("`{name}` is derived at another node without `@async`");
        let help = "facts reach other nodes only in messages: write `@async` after the head";
        error(codes::HEAD_ELSEWHERE, message).help(help)
    };
    if location.term.is_written() {
        error.with_label(location.span, format!("at {body_node} here"))
    } else {
        error
    }
}

/// Returns the warning for an access that synchronous rounds allow, or `None` if even they do not.
fn synchronous_warning(location: &BodyLocation, access: NonlocalAccess<'_>) -> Option<Diagnostic> {
    let label = "works only with synchronous rounds";
    match access {
        NonlocalAccess::Global(..) => None,
        NonlocalAccess::MollyCrash(span) => {
            let message =
                "an operational rule reads `crash`, and so knows of every crash in advance";
            Some(Diagnostic::at(codes::SYNCHRONOUS_RULE, span, message, label))
        }
        NonlocalAccess::Round(span) => {
            let message = "an operational rule reads the facts of a numbered round";
            Some(Diagnostic::at(codes::SYNCHRONOUS_RULE, span, message, label))
        }
        NonlocalAccess::OtherNode(remote) => {
            let message = format!(
                "a rule that runs at a node reads or writes facts at {} and at {}",
                location.term.show(),
                remote.location.show()
            );
            let warning = Diagnostic::at(codes::SYNCHRONOUS_RULE, remote.span, message, label);
            Some(warning.with_label(location.span, "its messages are sent from here"))
        }
    }
}

/// Rejects the rules of nodes that get their location from an atom such as `notin p(#_)`. It looks
/// as if it were about all nodes, which a rule in synchronous rounds may be, but is only about one.
fn reject_leading_negations(plain: &mut Plain, roles: &Roles, diagnostics: &mut Vec<Diagnostic>) {
    for (index, &role) in roles.rules.iter().enumerate() {
        let (clause, location) = (&plain.clauses[index], &plain.locations[index]);
        let is_unclear = location.term.is_anonymous() && location.negated_literal(clause).is_some();
        if role == RuleRole::Operational && is_unclear && clause.is_valid {
            let message = "it is unclear which nodes must lack this fact";
            let label = "the first location of the body";
            let error = Diagnostic::at(codes::UNCLEAR_IN_ROUNDS, location.span, message, label);
            diagnostics.push(error.help("begin the body with a positive atom that names a node"));
            plain.clauses[index].is_valid = false;
        }
    }
}

/// Rejects the rules of nodes that derive an observer relation.
fn reject_mixed_relations(
    plain: &mut Plain,
    roles: &Roles,
    graph: &RuleGraph,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for relation in plain.relations.ids().filter(|id| roles.is_observer[*id]) {
        let name = &plain.relations[relation].name;
        let rules = &graph.derivers[relation];
        let observer = rules.iter().find(|&&rule| roles.rules[rule] == RuleRole::Observer);
        let observer_head = observer.map(|&rule| plain.clauses[rule].head.span);
        for &rule in rules {
            let clause = &mut plain.clauses[rule];
            let runs_at_node =
                matches!(roles.rules[rule], RuleRole::Operational | RuleRole::Synchronous);
            if runs_at_node && clause.is_valid {
                diagnostics.push(mixed_relation(name, clause, observer_head));
                clause.is_valid = false;
            }
        }
    }
}

/// Reports each seal that reads an observer relation. A node checks a seal by remembering its
/// facts, which makes these the only rules of a node that can still read such a relation, apart
/// from guards.
fn reject_sealed_observers(plain: &mut Plain, roles: &Roles, diagnostics: &mut Vec<Diagnostic>) {
    for index in 0..plain.clauses.len() {
        let clause = &plain.clauses[index];
        if roles.rules[index] != RuleRole::Operational
            || !clause.is_valid
            || is_guard(clause, &plain.environment)
        {
            continue;
        }
        let Some(atom) = clause.atoms().into_iter().find(|atom| roles.is_observer[atom.relation])
        else {
            continue;
        };

        let name = &plain.relations[atom.relation].name;
        let message = format!("observer rules derive `{name}`, so a seal cannot read it");
        let seal = clause.span;
        let error = Diagnostic::at(codes::OBSERVED_OUTPUT, seal, message, "checked at each node");
        diagnostics.push(error.help("name the relations that its rules read instead"));
        for generated in plain.clauses.iter_mut().filter(|rule| rule.span == seal) {
            generated.is_valid = false;
        }
    }
}

fn mixed_relation(name: &str, clause: &Clause, observer_head: Option<Span>) -> Diagnostic {
    let kind = match clause.kind() {
        RuleKind::Deductive => "deductive",
        RuleKind::Inductive => "@next",
        RuleKind::Async => "@async",
    };
    let message = format!("`{name}` is derived by an observer rule and by this `{kind}` rule");
    let label = "a node persists or sends it";
    let mut error = Diagnostic::at(codes::MIXED_RELATION, clause.head.span, message, label);
    if let Some(span) = observer_head {
        error = error.with_label(span, "an observer rule derives it here");
    }
    error.help("use two relations: one for the nodes, and one for the observer rules")
}
