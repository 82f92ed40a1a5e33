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
//! (semantics §5) allow both useless observer rules and protocol rules across nodes, but
//! operational rules must not read `crash`. The time is linear in the size of the program.

use super::ResolveOptions;
use super::drafts::{Drafts, RuleDraft};
use super::location::{BodyLocation, FIRST_COLUMN_HELP, RemoteAtom};
use super::network_wide::Views;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Environment, Program, Property, RelationId, RuleKind, Spelling, Symbols};
use crate::source::Span;
use crate::syntax::ast::{Declaration, HintLiteral, Time};
use crate::syntax::expand::premises;
use std::collections::{BTreeSet, VecDeque};

/// Who evaluates a rule, and on which facts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RuleRole {
    /// Runs in the local steps of a node.
    Operational,
    /// Reads a global snapshot of all nodes.
    Observer,
    /// Records what one step of a node had, in a relation that the protocol cannot read.
    History,
    /// Joins across nodes or reads a given round. Allowed only with synchronous rounds.
    Synchronous,
}

impl RuleRole {
    /// Returns whether the checked body atoms have their location as first term.
    pub(super) fn has_located_body(self) -> bool {
        self != RuleRole::Operational
    }

    /// Returns whether the checked head has its location as first term.
    pub(super) fn has_located_head(self) -> bool {
        matches!(self, RuleRole::Observer | RuleRole::History)
    }

    /// Returns the index of the first column among the terms of a body atom.
    pub(super) fn first_body_column(self) -> usize {
        if self.has_located_body() { 1 } else { 0 }
    }

    /// Returns the index of the first column among the terms of the head.
    pub(super) fn first_head_column(self) -> usize {
        if self.has_located_head() { 1 } else { 0 }
    }
}

pub(super) struct Roles {
    /// The role of each rule.
    pub rules: Vec<RuleRole>,
    /// Whether each relation is an observer relation, which holds in global snapshots.
    pub is_observer: Vec<bool>,
}

/// Assigns a role to each rule. Marks a rule as invalid if no role is allowed.
pub(super) fn assign_roles<'a>(
    drafts: &mut Drafts<'a>,
    locations: &[BodyLocation<'a>],
    environment: &Environment,
    symbols: &Symbols,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Roles {
    let graph = RuleGraph::new(drafts);
    let needed_by = graph.needed_relations(drafts);
    let affects_property = graph.affecting_properties(drafts);
    // If the name of a property is misspelled, the observer rules on which no property depends were
    // probably written for that property.
    let roots = Vec::from_iter(property_names(drafts).chain(names_in_proofs(drafts)));
    let allows_useless =
        options.synchronous || roots.iter().any(|name| drafts.named(name).is_none());

    let mut roles = Roles {
        rules: vec![RuleRole::Operational; drafts.rules.len()],
        is_observer: vec![false; drafts.relations.len()],
    };
    let crash = molly_crash(drafts);
    for relation in environment.history.iter().chain(&environment.crashed).chain(&crash) {
        roles.is_observer[*relation] = true;
    }

    // First the rules whose own text decides their role.
    let mut new_observers = Vec::new();
    for (index, location) in locations.iter().enumerate() {
        let draft = &drafts.rules[index];
        let head = draft.head.relation;
        if environment.history.contains(&head) {
            roles.rules[index] = RuleRole::History;
            continue;
        }
        // The rules for assumptions, lemmas and facts with a body are always observer rules.
        if premises::is_generated_head(drafts.entry(head).name) {
            new_observers.push(head);
            continue;
        }
        let knows_history = options.is_driven && is_guard(draft, environment);
        let Some(access) = nonlocal_access(draft, location, environment, crash, knows_history)
        else {
            continue;
        };

        let dependent = needed_by[head];
        let only_observes = draft.kind == RuleKind::Deductive && dependent.is_none();
        if only_observes && (affects_property[head] || allows_useless) {
            roles.rules[index] = RuleRole::Observer;
            new_observers.push(head);
            continue;
        }

        // Even a rejected rule gets this role, so that its variables can still be checked.
        roles.rules[index] = RuleRole::Synchronous;
        if options.synchronous
            && let Some(warning) = synchronous_warning(location, access, symbols)
        {
            diagnostics.push(warning);
        } else if draft.is_valid {
            // An invalid rule is spared, because mending it may turn it into an observer rule.
            diagnostics.push(nonlocal_error(drafts, draft, location, access, dependent, symbols));
            drafts.rules[index].is_valid = false;
        }
    }

    graph.spread_observers(drafts, new_observers, &mut roles);

    // Then the views that properties read across the network.
    let is_observer = &roles.is_observer;
    let views = Views { drafts, environment, locations, derivers: &graph.derivers, is_observer };
    let network_wide = views.network_wide(diagnostics);
    graph.spread_observers(drafts, network_wide, &mut roles);

    reject_mixed_relations(drafts, &roles, &graph, diagnostics);
    reject_sealed_observers(drafts, &roles, environment, diagnostics);
    roles
}

/// For each relation, the indices of the rules that read it and that derive it.
struct RuleGraph {
    readers: Vec<Vec<usize>>,
    derivers: Vec<Vec<usize>>,
}

impl RuleGraph {
    fn new(drafts: &Drafts<'_>) -> Self {
        let mut readers = vec![Vec::new(); drafts.relations.len()];
        let mut derivers = vec![Vec::new(); drafts.relations.len()];
        for (index, draft) in drafts.rules.iter().enumerate() {
            derivers[draft.head.relation].push(index);
            for atom in draft.atoms() {
                readers[atom.relation].push(index);
            }
        }
        RuleGraph { readers, derivers }
    }

    /// Returns for each needed relation the position of a rule that makes it needed.
    fn needed_relations(&self, drafts: &Drafts<'_>) -> Vec<Option<Span>> {
        let mut needed_by = vec![None; drafts.relations.len()];
        let mut queue: VecDeque<_> = drafts.acting_rules().collect();
        while let Some(reader) = queue.pop_front() {
            for relation in reader.atoms().map(|atom| atom.relation) {
                if needed_by[relation].is_some() {
                    continue;
                }
                needed_by[relation] = Some(reader.span);
                let rules = self.derivers[relation].iter().map(|&rule| &drafts.rules[rule]);
                queue.extend(rules.filter(|rule| rule.kind == RuleKind::Deductive));
            }
        }
        needed_by
    }

    /// Returns for each relation whether a property, a premise, a hint, `pre` or `post` depends on
    /// it.
    fn affecting_properties(&self, drafts: &Drafts<'_>) -> Vec<bool> {
        let premise_heads = drafts
            .relations
            .iter()
            .map(|entry| entry.name)
            .filter(|name| premises::is_generated_head(name));
        let names = property_names(drafts).chain(names_in_proofs(drafts));
        let roots = names.chain(["pre", "post"]).chain(premise_heads);
        let mut worklist: Vec<RelationId> = roots.filter_map(|name| drafts.named(name)).collect();

        let mut affects_property = vec![false; drafts.relations.len()];
        while let Some(relation) = worklist.pop() {
            if affects_property[relation] {
                continue;
            }
            affects_property[relation] = true;
            // `converge` compares what each node computes, so it justifies no observer rule.
            if drafts.entry(relation).checks_declaration {
                continue;
            }
            for &rule in &self.derivers[relation] {
                worklist.extend(drafts.rules[rule].atoms().map(|atom| atom.relation));
            }
        }
        affects_property
    }

    /// Makes observer relations of those in `worklist`. Each deductive rule that derives or reads
    /// one becomes an observer rule, and its head an observer relation in turn.
    fn spread_observers(
        &self,
        drafts: &Drafts<'_>,
        mut worklist: Vec<RelationId>,
        roles: &mut Roles,
    ) {
        while let Some(relation) = worklist.pop() {
            if roles.is_observer[relation] {
                continue;
            }
            roles.is_observer[relation] = true;
            for &rule in self.derivers[relation].iter().chain(&self.readers[relation]) {
                let draft = &drafts.rules[rule];
                if draft.kind == RuleKind::Deductive && roles.rules[rule] == RuleRole::Operational {
                    roles.rules[rule] = RuleRole::Observer;
                    worklist.push(draft.head.relation);
                }
            }
        }
    }
}

/// Returns the names in declarations such as `never` and `finally`.
fn property_names<'a>(drafts: &Drafts<'a>) -> impl Iterator<Item = &'a str> {
    let names = drafts.declarations.iter().flat_map(|declaration| match declaration {
        Declaration::Property(_, names) => names.as_slice(),
        _ => &[],
    });
    names.map(|name| name.text.as_str())
}

/// Returns the names that hints, ranks and the right sides of stated outcomes read.
fn names_in_proofs<'a>(drafts: &Drafts<'a>) -> Vec<&'a str> {
    let mut names = Vec::new();
    for declaration in &drafts.declarations {
        let leaves = declaration.hint_body().iter().flat_map(HintLiteral::leaves);
        names.extend(leaves.flat_map(|(_, literal, _)| literal.atoms()).map(|atom| &atom.name));
        if let Declaration::Outcomes(outputs) = declaration {
            names.extend(outputs.iter().filter_map(|(_, expected)| expected.relation()));
        }
    }
    // These are built in, even if no rule reads them.
    names.retain(|name| !matches!(name.text.as_str(), "node" | "restarted"));
    names.into_iter().map(|name| name.text.as_str()).collect()
}

/// Finds Molly's relation `crash(Observer, Node, Time)`, which the fault injector provides. It
/// exists in the first-column spelling only, unless the program says where its facts come from.
pub(super) fn molly_crash(drafts: &Drafts<'_>) -> Option<RelationId> {
    if drafts.spelling != Spelling::FirstColumn {
        return None;
    }
    drafts.named("crash").filter(|&id| {
        let entry = drafts.entry(id);
        entry.arity == 2 && entry.first_head.is_none() && entry.given_at().is_none()
    })
}

/// Something that a rule accesses, but that a node does not have in a step.
#[derive(Clone, Copy)]
enum NonlocalAccess<'a> {
    OtherNode(RemoteAtom<'a>),
    MollyCrash(Span),
    /// An atom with a suffix such as `@1`.
    Round(Span),
    /// A history relation or `crashed`.
    Global(Span, RelationId),
}

/// Returns whether this is a `may` or `must` rule, or was generated for a part of one.
fn is_guard(draft: &RuleDraft<'_>, environment: &Environment) -> bool {
    environment.inputs.iter().any(|input| draft.span.starts_within(input.span))
}

/// With `knows_history`, the node is given the history as if those facts were its own.
fn nonlocal_access<'a>(
    draft: &RuleDraft<'a>,
    location: &BodyLocation<'a>,
    environment: &Environment,
    crash: Option<RelationId>,
    knows_history: bool,
) -> Option<NonlocalAccess<'a>> {
    for atom in draft.atoms() {
        let is_known = knows_history && !atom.location.is_written();
        if (environment.history.contains(&atom.relation) && !is_known)
            || environment.crashed == Some(atom.relation)
        {
            return Some(NonlocalAccess::Global(atom.span, atom.relation));
        }
    }
    if let Some(atom) = draft.atoms().find(|atom| Some(atom.relation) == crash) {
        return Some(NonlocalAccess::MollyCrash(atom.span));
    }

    // Synchronous rounds allow the remaining kinds, so these are tested last. Otherwise their
    // warning would hide an error for one of the kinds above.
    if let Some(remote) = location.remote_atom {
        return Some(NonlocalAccess::OtherNode(remote));
    }
    for atom in draft.atoms() {
        if let Some((Time::At(_), span)) = atom.time {
            return Some(NonlocalAccess::Round(span));
        }
    }
    None
}

/// The error for a rule that is not local, but cannot be an observer rule either. `dependent` is a
/// rule that needs its head.
fn nonlocal_error(
    drafts: &Drafts<'_>,
    draft: &RuleDraft<'_>,
    location: &BodyLocation<'_>,
    access: NonlocalAccess<'_>,
    dependent: Option<Span>,
    symbols: &Symbols,
) -> Diagnostic {
    let head = drafts.entry(draft.head.relation);
    let name = head.table.unwrap_or(head.name);
    let mut error = match access {
        NonlocalAccess::OtherNode(remote)
            if remote.is_head && is_static_fact(drafts, draft, location) =>
        {
            return static_fact_with_body(name, remote, symbols);
        }
        NonlocalAccess::OtherNode(remote) => across_nodes_error(name, location, remote, symbols),
        NonlocalAccess::MollyCrash(span) => {
            let message = format!("an operational rule for `{name}` reads `crash`");
            Diagnostic::at(codes::OPERATIONAL_CRASH, span, message, "a node cannot know this")
                .help("only observer rules, such as those for `pre` and `post`, can read `crash`")
        }
        NonlocalAccess::Global(span, relation) => {
            let read = drafts.entry(relation).name;
            let message = format!("a protocol rule for `{name}` reads `{read}`");
            Diagnostic::at(codes::OPERATIONAL_CRASH, span, message, "a node cannot know this").help(
                "only the rules of properties, and history rules, can read history and `crashed`",
            )
        }
        NonlocalAccess::Round(span) => {
            let message =
                format!("an operational rule for `{name}` reads the facts of a numbered step");
            Diagnostic::at(codes::ROUND_IN_BODY, span, message, "not known in a local step").help(
                "only the rules for `pre` and `post` and synchronous rounds have numbered steps",
            )
        }
    };

    // A deductive rule may be meant as an observer rule, so say what keeps it from being one.
    if draft.kind == RuleKind::Deductive {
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
    if drafts.spelling == Spelling::FirstColumn && matches!(access, NonlocalAccess::OtherNode(_)) {
        error = error.help(FIRST_COLUMN_HELP);
    }
    error
}

/// Whether a rule reads only static facts, and names no location in its body, like
/// `peer(#R, S) :- replica(R), replica(S);`.
fn is_static_fact(drafts: &Drafts<'_>, draft: &RuleDraft<'_>, location: &BodyLocation<'_>) -> bool {
    let is_static = |relation| {
        let entry = drafts.entry(relation);
        let has_events = entry.has_first_step_fact || entry.has_later_fact;
        entry.builtin || (entry.has_static_fact && !has_events && entry.first_head.is_none())
    };
    draft.kind == RuleKind::Deductive
        && drafts.spelling == Spelling::Hash
        && drafts.entry(draft.head.relation).table.is_none()
        && !location.term.is_written()
        && draft.atoms().all(|atom| is_static(atom.relation))
}

fn static_fact_with_body(name: &str, head: RemoteAtom<'_>, symbols: &Symbols) -> Diagnostic {
    let node = head.location.show(symbols);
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
    location: &BodyLocation<'_>,
    remote: RemoteAtom<'_>,
    symbols: &Symbols,
) -> Diagnostic {
    let body_node = location.term.show(symbols);
    let remote_node = remote.location.show(symbols);
    let error = |code, message| {
        Diagnostic::at(code, remote.span, message, format!("at {remote_node} here"))
    };
    // The helper relations of `may` and `delete` have a space in their names. Their rules cannot
    // have `@async`, so they need other advice.
    let is_helper = name.contains(' ');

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
fn synchronous_warning(
    location: &BodyLocation<'_>,
    access: NonlocalAccess<'_>,
    symbols: &Symbols,
) -> Option<Diagnostic> {
    let label = "works only with synchronous rounds";
    match access {
        NonlocalAccess::MollyCrash(_) | NonlocalAccess::Global(..) => None,
        NonlocalAccess::Round(span) => {
            let message = "an operational rule reads the facts of a numbered round";
            Some(Diagnostic::at(codes::SYNCHRONOUS_RULE, span, message, label))
        }
        NonlocalAccess::OtherNode(remote) => {
            let message = format!(
                "a rule that runs at a node reads or writes facts at {} and at {}",
                location.term.show(symbols),
                remote.location.show(symbols)
            );
            let warning = Diagnostic::at(codes::SYNCHRONOUS_RULE, remote.span, message, label);
            Some(warning.with_label(location.span, "its messages are sent from here"))
        }
    }
}

/// Rejects the rules of nodes that derive an observer relation.
fn reject_mixed_relations(
    drafts: &mut Drafts<'_>,
    roles: &Roles,
    graph: &RuleGraph,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for relation in drafts.ids().filter(|id| roles.is_observer[*id]) {
        let name = drafts.entry(relation).name;
        let rules = &graph.derivers[relation];
        let observer = rules.iter().find(|&&rule| roles.rules[rule] == RuleRole::Observer);
        let observer_head = observer.map(|&rule| drafts.rules[rule].head.span);
        for &rule in rules {
            let draft = &mut drafts.rules[rule];
            let runs_at_node =
                matches!(roles.rules[rule], RuleRole::Operational | RuleRole::Synchronous);
            if runs_at_node && draft.is_valid {
                diagnostics.push(mixed_relation(name, draft, observer_head));
                draft.is_valid = false;
            }
        }
    }
}

/// Reports each seal that reads an observer relation. A node checks a seal by remembering its
/// facts, which makes these the only rules of a node that can still read such a relation, apart
/// from guards.
fn reject_sealed_observers(
    drafts: &mut Drafts<'_>,
    roles: &Roles,
    environment: &Environment,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for index in 0..drafts.rules.len() {
        let draft = &drafts.rules[index];
        if roles.rules[index] != RuleRole::Operational
            || !draft.is_valid
            || is_guard(draft, environment)
        {
            continue;
        }
        let Some(atom) = draft.atoms().find(|atom| roles.is_observer[atom.relation]) else {
            continue;
        };

        let name = drafts.entry(atom.relation).name;
        let message = format!("observer rules derive `{name}`, so a seal cannot read it");
        let seal = draft.span;
        let error = Diagnostic::at(codes::OBSERVED_OUTPUT, seal, message, "checked at each node");
        diagnostics.push(error.help("name the relations that its rules read instead"));
        for generated in drafts.rules.iter_mut().filter(|rule| rule.span == seal) {
            generated.is_valid = false;
        }
    }
}

fn mixed_relation(name: &str, draft: &RuleDraft<'_>, observer_head: Option<Span>) -> Diagnostic {
    let kind = match draft.kind {
        RuleKind::Deductive => "deductive",
        RuleKind::Inductive => "@next",
        RuleKind::Async => "@async",
    };
    let message = format!("`{name}` is derived by an observer rule and by this `{kind}` rule");
    let label = "a node persists or sends it";
    let mut error = Diagnostic::at(codes::MIXED_RELATION, draft.head.span, message, label);
    if let Some(span) = observer_head {
        error = error.with_label(span, "an observer rule derives it here");
    }
    error.help("use two relations: one for the nodes, and one for the observer rules")
}

/// Reports the properties that depend on the facts of a numbered step or on Molly's `crash`, which
/// exist only in the synchronous rounds of `watershed faults`.
pub(super) fn reject_round_features(
    program: &Program,
    crash: Option<RelationId>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut visited = BTreeSet::new();
    let mut worklist: Vec<(RelationId, &Property)> =
        program.properties.iter().map(|property| (property.relation, property)).collect();
    while let Some((head, property)) = worklist.pop() {
        if !visited.insert(head) {
            continue;
        }
        let error = |span, feature| {
            let message = format!("`{}` depends on {feature}", program.show_property(property));
            let label = "only available in `watershed faults`";
            Diagnostic::at(codes::ROUND_IN_BODY, span, message, label)
        };

        for rule in program.observers.iter().filter(|rule| rule.head.relation == head) {
            let positive = rule.positive.iter().map(|atom| (atom.relation, atom.time, atom.span));
            let negative = rule.negative.iter().map(|atom| (atom.relation, atom.time, atom.span));
            for (relation, time, span) in positive.chain(negative) {
                if time.is_some() {
                    let help = "remember the fact: `first(X)@next :- r(X);` and \
                                `first(X)@next :- first(X);`";
                    diagnostics.push(error(span, "the facts of a numbered step").help(help));
                } else if Some(relation) == crash {
                    let help = "write `crashed(N)`, which is true once the node N has crashed";
                    diagnostics.push(error(span, "`crash`").help(help));
                }
                worklist.push((relation, property));
            }
        }
    }
}
