//! Distinguishes operational rules from observer rules (semantics §1).
//!
//! A relation is *needed* if an inductive or async rule reads it, or if a deductive rule with a
//! needed head reads it. What a node keeps or sends depends on needed relations only.
//!
//! A rule across nodes is an observer rule if it is deductive and its head is not needed; otherwise
//! it is an error. The rules of helpers that are about the whole network ([`super::network_wide`])
//! are observer rules as well. Then these deductive rules become observer rules, too:
//!
//! - rules that read a relation derived by an observer rule,
//! - other rules that derive such a relation. They have the same meaning on a global snapshot.
//!
//! An observer rule must be useful: a property, or `pre` or `post`, must depend on it. If not, it
//! is an error, because in most cases its `@async` was forgotten. Synchronous rounds (semantics §5)
//! allow all of this, except that operational rules must not read `crash`. The time is linear in
//! the size of the program.

use super::location::{Across, BodyLocation, FIRST_COLUMN, show};
use super::network_wide::Helpers;
use super::relations::{Draft, Drafts, LocationTerm};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Environment, Program, Property, RelationId, RuleKind, Spelling, Symbols};
use crate::source::Span;
use crate::syntax::ast::{Declaration, Time};
use crate::syntax::expand::premises;
use std::collections::{BTreeSet, VecDeque};

/// The role of a rule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Runs in the local steps of a node.
    Operational,
    /// Reads a global snapshot of all nodes.
    Observer,
    /// Derives history.
    History,
    /// Joins across nodes or reads a given round. Allowed only with synchronous rounds.
    Synchronous,
}

pub struct Roles {
    /// The role of each rule.
    pub rules: Vec<Role>,
    /// Whether each relation is an observer relation, which holds in global snapshots.
    pub relations: Vec<bool>,
}

/// The reason why a rule cannot be an ordinary operational rule.
#[derive(Clone, Copy)]
enum Reach<'a> {
    Across(Across<'a>),
    Crash(Span),
    Round(Span),
    /// The rule reads history or `crashed`, which has this name.
    Global(Span, &'a str),
}

/// Assigns a role to each rule. Marks a rule as unsound if no role is allowed.
pub fn assign<'a>(
    drafts: &mut Drafts<'a>,
    places: &[BodyLocation<'a>],
    (environment, symbols): (&Environment, &Symbols),
    synchronous: bool,
    diagnostics: &mut Vec<Diagnostic>,
) -> Roles {
    let relations = drafts.relations.len();
    let [readers, derivers] = readers_and_derivers(drafts);
    let needed = needed(drafts, &derivers);
    let crash = crash(drafts);
    let observed = observed(drafts, &derivers);
    let mut roles = Roles {
        rules: vec![Role::Operational; drafts.rules.len()],
        relations: vec![false; relations],
    };
    let global: Vec<RelationId> =
        environment.history.iter().copied().chain(environment.crashed).collect();
    global.iter().chain(&crash).for_each(|&relation| roles.relations[index(relation)] = true);

    // The rules of a misspelled invariant are probably observer rules.
    let is_misspelled = asserted(drafts).any(|name| drafts.named(name).is_none());
    let mut queue = VecDeque::new();
    for (i, place) in places.iter().enumerate() {
        let draft = &drafts.rules[i];
        if environment.history.contains(&draft.head.relation) {
            roles.rules[i] = Role::History;
            continue;
        }
        if premises::is_head(drafts.entry(draft.head.relation).name) {
            queue.push_back(draft.head.relation);
            continue;
        }
        let seen = draft.atoms().find(|atom| global.contains(&atom.relation));
        let seen = seen.map(|atom| Reach::Global(atom.span, drafts.entry(atom.relation).name));
        let Some(reach) = seen.or_else(|| reach(draft, place, crash)) else { continue };
        let head = index(draft.head.relation);
        if draft.kind == RuleKind::Deductive
            && needed[head].is_none()
            && (observed[head] || synchronous || is_misspelled)
        {
            roles.rules[i] = Role::Observer;
            queue.push_back(draft.head.relation);
            continue;
        }
        if synchronous && let Some(warning) = tolerated(place, reach, symbols) {
            roles.rules[i] = Role::Synchronous;
            diagnostics.push(warning);
            continue;
        }
        let reader =
            needed[index(draft.head.relation)].map(|reader| drafts.rules[reader as usize].span);
        let name = drafts.entry(draft.head.relation).name;
        // If the rule has another error, correcting that may turn it into an observer rule. So this
        // error is not reported yet.
        if draft.sound {
            let refusal = refusal(draft, name, place, reach, reader, symbols);
            let is_unmarked =
                drafts.spelling == Spelling::FirstColumn && matches!(reach, Reach::Across(_));
            diagnostics.push(if is_unmarked { refusal.help(FIRST_COLUMN) } else { refusal });
        }
        // Its variables are still checked, like those of a rule across nodes.
        roles.rules[i] = Role::Synchronous;
        drafts.rules[i].sound = false;
    }
    let helpers = Helpers::new(drafts, places, &derivers, environment);
    queue.extend(
        (0..relations)
            .filter(|&id| observed[id] && helpers.is_global(id))
            .map(|id| RelationId(id as u32)),
    );
    while let Some(relation) = queue.pop_front() {
        if std::mem::replace(&mut roles.relations[index(relation)], true) {
            continue;
        }
        for &rule in derivers[index(relation)].iter().chain(&readers[index(relation)]) {
            let draft = &drafts.rules[rule as usize];
            if draft.kind == RuleKind::Deductive && roles.rules[rule as usize] == Role::Operational
            {
                roles.rules[rule as usize] = Role::Observer;
                queue.push_back(draft.head.relation);
            }
        }
    }
    helpers.warn(&observed, &roles.relations, diagnostics);
    check_mixtures(drafts, &roles, &derivers, diagnostics);
    roles
}

/// Returns for each relation the rules that read it, and the rules that derive it.
fn readers_and_derivers(drafts: &Drafts<'_>) -> [Vec<Vec<u32>>; 2] {
    let mut readers: Vec<Vec<u32>> = vec![Vec::new(); drafts.relations.len()];
    let mut derivers: Vec<Vec<u32>> = vec![Vec::new(); drafts.relations.len()];
    for (i, draft) in drafts.rules.iter().enumerate() {
        derivers[index(draft.head.relation)].push(i as u32);
        for atom in draft.atoms() {
            readers[index(atom.relation)].push(i as u32);
        }
    }
    [readers, derivers]
}

/// Returns the names in `never` and `finally` declarations.
fn asserted<'a>(drafts: &Drafts<'a>) -> impl Iterator<Item = &'a str> {
    let names = drafts.declarations.iter().map(|declaration| match declaration {
        Declaration::Property(_, names) => names.as_slice(),
        _ => &[],
    });
    names.flatten().map(|name| name.text.as_str())
}

/// Returns for each relation whether a property, a lemma, or `pre` or `post`, depends on it.
fn observed(drafts: &Drafts<'_>, derivers: &[Vec<u32>]) -> Vec<bool> {
    let stated =
        drafts.relations.iter().map(|entry| entry.name).filter(|name| premises::is_head(name));
    let mut open: Vec<RelationId> = asserted(drafts)
        .chain(["pre", "post"])
        .chain(stated)
        .filter_map(|name| drafts.named(name))
        .collect();
    let mut observed = vec![false; drafts.relations.len()];
    while let Some(relation) = open.pop() {
        if !std::mem::replace(&mut observed[index(relation)], true) {
            let rules = derivers[index(relation)].iter().map(|&rule| &drafts.rules[rule as usize]);
            open.extend(rules.flat_map(Draft::atoms).map(|atom| atom.relation));
        }
    }
    observed
}

/// Returns for each needed relation a rule that makes it needed. It is an inductive or async rule
/// that reads it, or such a deductive rule with a needed head.
fn needed(drafts: &Drafts<'_>, derivers: &[Vec<u32>]) -> Vec<Option<u32>> {
    let mut needed = vec![None; drafts.relations.len()];
    let mut queue = VecDeque::new();
    let read = |rule: u32, needed: &mut Vec<Option<u32>>, queue: &mut VecDeque<RelationId>| {
        for atom in drafts.rules[rule as usize].atoms() {
            if needed[index(atom.relation)].is_none() {
                needed[index(atom.relation)] = Some(rule);
                queue.push_back(atom.relation);
            }
        }
    };
    for (i, draft) in drafts.rules.iter().enumerate() {
        if draft.kind != RuleKind::Deductive {
            read(i as u32, &mut needed, &mut queue);
        }
    }
    while let Some(relation) = queue.pop_front() {
        for &rule in &derivers[index(relation)] {
            if drafts.rules[rule as usize].kind == RuleKind::Deductive {
                read(rule, &mut needed, &mut queue);
            }
        }
    }
    needed
}

/// Returns errors for properties that depend on facts of a numbered step, or on Molly's `crash`.
/// Only `faults` knows these.
pub fn unknown_to_searches(program: &Program, crash: Option<RelationId>) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    let mut open: Vec<(RelationId, &Property)> =
        program.properties.iter().map(|one| (one.relation, one)).collect();
    while let Some((relation, property)) = open.pop() {
        if !seen.insert(relation) {
            continue;
        }
        for rule in program.observers.iter().filter(|rule| rule.head.relation == relation) {
            let positive = rule.positive.iter().map(|atom| (atom.relation, atom.time, atom.span));
            for (relation, time, span) in positive
                .chain(rule.negative.iter().map(|atom| (atom.relation, atom.time, atom.span)))
            {
                let property_shown = program.show_property(property);
                if time.is_some() {
                    let message =
                        format!("`{property_shown}` depends on the facts of a numbered step");
                    found.push(
                        Diagnostic::at(codes::ROUND_IN_BODY, span, message, "only available in `watershed faults`")
                            .help("remember the fact: `first(X)@next :- r(X);` and `first(X)@next :- first(X);`"),
                    );
                } else if Some(relation) == crash {
                    let message = format!("`{property_shown}` depends on `crash`");
                    found.push(
                        Diagnostic::at(
                            codes::ROUND_IN_BODY,
                            span,
                            message,
                            "only available in `watershed faults`",
                        )
                        .help("write `crashed(N)`, which is true once the node N has crashed"),
                    );
                }
                open.push((relation, property));
            }
        }
    }
    found
}

/// Finds Molly's relation `crash(Observer, Node, Time)`, which the fault injector provides. It
/// exists in the first-column spelling only, has three columns including the location, and has no
/// rules or facts.
pub fn crash(drafts: &Drafts<'_>) -> Option<RelationId> {
    let id = drafts.named("crash").filter(|_| drafts.spelling == Spelling::FirstColumn)?;
    let entry = drafts.entry(id);
    (entry.arity == 2 && entry.derived.is_none() && entry.fact.is_none()).then_some(id)
}

fn reach<'a>(
    draft: &Draft<'a>,
    place: &BodyLocation<'a>,
    crash: Option<RelationId>,
) -> Option<Reach<'a>> {
    if let Some(across) = place.across {
        return Some(Reach::Across(across));
    }
    for atom in draft.atoms() {
        if Some(atom.relation) == crash {
            return Some(Reach::Crash(atom.span));
        }
        if let Some((Time::At(_), at)) = atom.time {
            return Some(Reach::Round(at));
        }
    }
    None
}

fn refusal(
    draft: &Draft<'_>,
    name: &str,
    place: &BodyLocation<'_>,
    reach: Reach<'_>,
    reader: Option<Span>,
    symbols: &Symbols,
) -> Diagnostic {
    let mut diagnostic = match reach {
        Reach::Across(across) => {
            let (own, other) = (show(place.own, symbols), show(across.place, symbols));
            let code = if across.head { codes::HEAD_ELSEWHERE } else { codes::BODY_ACROSS_NODES };
            // Only the helper relations of `may` and `delete` have a space in their names. Their
            // rules have no `@async`.
            let is_helper = name.contains(' ');
            let message = if across.head && is_helper {
                format!("the head and body of the rule for `{name}` are at different nodes")
            } else if across.head {
                format!("`{name}` is derived at another node without `@async`")
            } else {
                format!("a rule for `{name}` reads facts at {own} and at {other}")
            };
            let mut diagnostic =
                Diagnostic::at(code, across.span, message, format!("at {other} here"));
            if !matches!(place.own, LocationTerm::Unwritten) {
                diagnostic = diagnostic.with(place.own_span, format!("at {own} here"));
            }
            if across.head && is_helper {
                diagnostic.help(
                    "write the location of the head in the body too, such as `replica(#R, R)`",
                )
            } else if across.head {
                diagnostic
                    .help("facts reach other nodes only in messages: write `@async` after the head")
            } else {
                diagnostic
                    .help("let the other node send its facts with an `@async` rule, and read them where they arrive")
            }
        }
        Reach::Crash(at) => Diagnostic::at(
            codes::OPERATIONAL_CRASH,
            at,
            format!("an operational rule for `{name}` reads `crash`"),
            "a node cannot know this",
        )
        .help("only observer rules, such as those for `pre` and `post`, can read `crash`"),
        Reach::Global(at, read) => {
            let message = format!("a protocol rule for `{name}` reads `{read}`");
            Diagnostic::at(codes::OPERATIONAL_CRASH, at, message, "a node cannot know this").help(
                "only the rules of properties, and history rules, can read history and `crashed`",
            )
        }
        Reach::Round(at) => Diagnostic::at(
            codes::ROUND_IN_BODY,
            at,
            format!("an operational rule for `{name}` reads the facts of a numbered step"),
            "not known in a local step",
        )
        .help("only the rules for `pre` and `post` and synchronous rounds have numbered steps"),
    };
    if draft.kind == RuleKind::Deductive
        && let Some(reader) = reader
    {
        diagnostic = diagnostic
            .with(reader, format!("this rule persists or sends facts that depend on `{name}`"))
            .help("a rule that reads several nodes may only observe: no `@next` or `@async` rule may depend on it");
    } else if draft.kind == RuleKind::Deductive {
        diagnostic = diagnostic.help(format!(
            "if the rule describes what must not happen, declare it: `never {name};`"
        ));
    }
    diagnostic
}

/// Returns the warning for a rule that synchronous rounds allow, or `None` if they do not allow it
/// either.
fn tolerated(place: &BodyLocation<'_>, reach: Reach<'_>, symbols: &Symbols) -> Option<Diagnostic> {
    let label = "works only with synchronous rounds";
    match reach {
        Reach::Crash(_) | Reach::Global(..) => None,
        Reach::Round(at) => {
            let message = "an operational rule reads the facts of a numbered round";
            Some(Diagnostic::at(codes::SYNCHRONOUS_RULE, at, message, label))
        }
        Reach::Across(across) => {
            let message = format!(
                "a rule that runs at a node reads or writes facts at {} and at {}",
                show(place.own, symbols),
                show(across.place, symbols)
            );
            let diagnostic = Diagnostic::at(codes::SYNCHRONOUS_RULE, across.span, message, label);
            Some(diagnostic.with(place.own_span, "its messages are sent from here"))
        }
    }
}

/// Reports relations that are derived both by observer rules and by operational rules.
fn check_mixtures(
    drafts: &mut Drafts<'_>,
    roles: &Roles,
    derivers: &[Vec<u32>],
    diagnostics: &mut Vec<Diagnostic>,
) {
    for (relation, rules) in derivers.iter().enumerate() {
        if !roles.relations[relation] {
            continue;
        }
        let observer = rules.iter().find(|&&rule| roles.rules[rule as usize] == Role::Observer);
        for &rule in rules {
            let draft = &drafts.rules[rule as usize];
            if matches!(roles.rules[rule as usize], Role::Observer | Role::History) || !draft.sound
            {
                continue;
            }
            let name = drafts.relations[relation].name;
            let mut diagnostic = Diagnostic::at(
                codes::MIXED_RELATION,
                draft.head.span,
                format!(
                    "`{name}` is derived by an observer rule and by this `{}` rule",
                    suffix(draft.kind)
                ),
                "a node persists or sends it",
            );
            if let Some(&observer) = observer {
                diagnostic = diagnostic.with(
                    drafts.rules[observer as usize].head.span,
                    "an observer rule derives it here",
                );
            }
            diagnostics.push(
                diagnostic
                    .help("use two relations: one for the nodes, and one for the observer rules"),
            );
            drafts.rules[rule as usize].sound = false;
        }
    }
}

fn suffix(kind: RuleKind) -> &'static str {
    match kind {
        RuleKind::Deductive => "deductive",
        RuleKind::Inductive => "@next",
        RuleKind::Async => "@async",
    }
}

fn index(relation: RelationId) -> usize {
    relation.0 as usize
}
