//! The classifier: finds the smallest sublanguage that contains a program, and all reasons why no
//! smaller one does.
//!
//! The sublanguages Dedalus⁺ ⊂ Dedalusˢ ⊂ Dedalus are defined as in Marczak et al., *Confluence
//! analysis for distributed programs*, §3–4 (semantics §4). The two smaller ones require *guarded
//! asynchrony*, which means that each message is persisted once it arrives
//! ([`crate::persistence`]). The class depends only on the form of the operational rules and facts,
//! and not on observer rules or on what we can prove.
//!
//! A comprehension counts as an aggregate over the body of the rule that collects its elements,
//! although it is written out with a lattice, `exact` and negation. This is sound for Dedalus⁺: if
//! that body reads only inputs, the collected sets never change, and so are as good as inputs.

use crate::dependency::{CycleFinder, Dependencies, Dependency, Sign};
use crate::idempotence::can_be_kept;
use crate::persistence;
use dedalus::program::{
    ConnectionPart, HelperKind, InitialFact, Program, RelationId, RelationKind, RuleId, RuleKind,
    Spelling, Value, When,
};
use dedalus::source::Span;
use itertools::Itertools;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The sublanguages of Dedalus, the smallest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// No facts with `@k`, negation and aggregation only on EDB relations, and guarded asynchrony.
    DedalusPlus,
    /// No facts with `@k`, guarded asynchrony, and no recursion through negation or aggregation,
    /// even through `@next` and `@async`.
    DedalusS,
    /// All programs.
    Dedalus,
}

impl Class {
    /// Returns the name that reports use: `dedalus+`, `dedalus-s` or `dedalus`.
    pub fn name(self) -> &'static str {
        match self {
            Class::DedalusPlus => "dedalus+",
            Class::DedalusS => "dedalus-s",
            Class::Dedalus => "dedalus",
        }
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The kinds of reasons why a program is not in a sublanguage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ExclusionKind {
    /// A fact with `@k`.
    EventFact,
    /// An EDB relation that is declared with `event`. Some of its instances have facts with `@k`.
    EventRelation,
    /// An async rule whose head has no exact persistence rule.
    UnguardedAsync,
    /// A negated atom of an IDB relation that is not on a cycle.
    NegatedIdb,
    /// A body atom of an IDB relation in a rule with an aggregate that is not on a cycle.
    AggregatedIdb,
    /// A negated atom on a cycle.
    NegatedCycle,
    /// A body atom on a cycle, in a rule with an aggregate.
    AggregatedCycle,
    /// An atom with `exact` of an IDB relation that is not on a cycle.
    ExactIdb,
    /// An atom with `exact` on a cycle.
    ExactCycle,
    /// A relation whose last column merges.
    Merges,
}

/// What the author wrote at the place of an [`Exclusion`]. The likely causes of a race come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Construct {
    /// A table, or its initial rows.
    Table,
    /// A negation, a `forall` or a rule with `once`.
    Negation,
    /// An aggregate, a comprehension or an atom with `exact`.
    Aggregate,
    /// A rule with `may` or `must`.
    Input,
    /// A rule that sets or cancels a timer.
    Timer,
    /// A fact or a relation that holds in single steps.
    Event,
    /// A message that is not persisted.
    Message,
    /// A column that merges.
    Lattice,
}

/// One reason why a program is not in a sublanguage: a literal, a rule or a fact.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exclusion {
    /// The largest sublanguage that this excludes. Smaller ones are excluded, too.
    pub keeps_out_of: Class,
    /// The kind of reason.
    pub kind: ExclusionKind,
    /// What the author wrote.
    pub construct: Construct,
    /// The relation that causes the problem. It may be a helper, so show its
    /// [`Program::source_name`].
    pub relation: RelationId,
    /// The rule, unless the reason is a fact or a declaration.
    pub rule: Option<RuleId>,
    /// The position of the literal, the rule's head, the fact, or the first use of the relation.
    pub span: Span,
    /// The reason as one sentence without a full stop.
    pub message: String,
    /// A change that removes the reason, unless it could break the program.
    pub remedy: Option<String>,
}

impl Exclusion {
    /// Returns whether the reason is in a rule that a constant switches off. It still counts for
    /// the class, which the papers define by syntax.
    pub fn is_switched_off(&self, program: &Program) -> bool {
        self.rule.is_some_and(|rule| program.is_switched_off(&program.rules[rule]))
    }
}

/// The smallest sublanguage that contains a program, with all reasons why no smaller one does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Classification {
    /// The smallest sublanguage that contains the program.
    pub class: Class,
    /// All reasons, in source order.
    pub reasons: Vec<Exclusion>,
}

impl Classification {
    /// Returns the reasons why the program is not in `class`.
    pub fn against(&self, class: Class) -> impl Iterator<Item = &Exclusion> {
        self.reasons.iter().filter(move |reason| reason.keeps_out_of >= class)
    }
}

/// Classifies a program. The time is linear in its size.
pub fn classify(program: &Program, dependencies: &Dependencies) -> Classification {
    let can_be_kept = can_be_kept(program, dependencies);
    let mut reasons = event_reasons(program);
    reasons.extend(unguarded_async_reasons(program));
    // The remedies so far all make an event last.
    for reason in reasons.iter_mut().filter(|reason| !can_be_kept[reason.relation]) {
        reason.remedy = None;
    }

    reasons.extend(nonmonotonic_reasons(program, dependencies));
    reasons.extend(lattice_reasons(program));
    // Hidden relations are generated for observer rules, so they are not part of the protocol.
    reasons.retain(|reason| !program.is_hidden(reason.relation));

    // A shorthand can stand for many literals. Of their reasons, the strongest one stays.
    reasons.sort_by_key(|reason| {
        (reason.span, Reverse(reason.keeps_out_of), reason.kind, reason.rule)
    });
    let place = |reason: &Exclusion| {
        (reason.span, reason.construct, program.source_relation(reason.relation))
    };
    let reasons: Vec<Exclusion> = reasons.into_iter().unique_by(place).collect();

    let largest_excluded = reasons.iter().map(|reason| reason.keeps_out_of).max();
    let class = match largest_excluded {
        None => Class::DedalusPlus,
        Some(Class::DedalusPlus) => Class::DedalusS,
        Some(_) => Class::Dedalus,
    };
    Classification { class, reasons }
}

/// Finds the relations with a column that merges.
fn lattice_reasons(program: &Program) -> Vec<Exclusion> {
    let mut reasons = Vec::new();
    for (id, relation) in RelationId::enumerate(&program.relations) {
        if relation.lattice.is_none() || program.collects_elements(id) {
            continue;
        }
        let name = program.source_name(id);
        reasons.push(Exclusion {
            keeps_out_of: Class::DedalusS,
            kind: ExclusionKind::Merges,
            construct: Construct::Lattice,
            relation: id,
            rule: None,
            span: relation.span,
            message: format!("`{name}` merges a column, which plain Dedalus does not have"),
            remedy: Some("use a plain relation with a fact for each contribution".to_string()),
        });
    }
    reasons
}

/// Finds facts with `@k`, and relations that have such facts only in other instances.
#[expect(
    clippy::disallowed_fields,
    reason = "the instance only supplies examples: each relation gets a reason either way"
)]
fn event_reasons(program: &Program) -> Vec<Exclusion> {
    // Facts that differ only in their node share one reason. A `normalised` relation gets no reason
    // here, because its `@1` facts and its persistence rule were turned into static facts.
    let mut copies: BTreeMap<(RelationId, u64, &[Value]), Vec<&InitialFact>> = BTreeMap::new();
    for initial in &program.facts {
        let relation = initial.fact.relation;
        if let When::Step(step) = initial.when
            && !program.relation(relation).normalised
        {
            copies.entry((relation, step, &initial.fact.values)).or_default().push(initial);
        }
    }

    let mut reasons = Vec::new();
    let mut has_reason = vec![false; program.relations.len()];
    for ((relation, step, _), copies) in copies {
        has_reason[relation] = true;
        reasons.push(event_fact_reason(program, step, &copies));
    }

    let given_at_a_step =
        program.given_in_any_instance().filter(|(_, when)| *when != When::Always).map(|(id, _)| id);
    let declared_events =
        program.relation_ids().filter(|&id| program.relation(id).kind == RelationKind::Event);
    for relation in given_at_a_step.chain(declared_events) {
        if !has_reason[relation] {
            has_reason[relation] = true;
            reasons.push(event_relation_reason(program, relation));
        }
    }
    reasons
}

/// Returns the reason for a fact `@step`, given its copies at one or more nodes.
fn event_fact_reason(program: &Program, step: u64, copies: &[&InitialFact]) -> Exclusion {
    let first = copies[0];
    let relation = first.fact.relation;
    let fact = program.show_fact(first.node, &first.fact);
    let elsewhere = match copies.len() - 1 {
        0 => String::new(),
        1 => " (and the same at another node)".to_string(),
        others => format!(" (and the same at {others} other nodes)"),
    };

    let mut remedy = format!("give it without `@{step}`, so that it holds at every step");
    if program.is_edb(relation) {
        let name = &program.relation(relation).name;
        let rule = persistence_rule(program, relation);
        remedy += &format!(
            "; or with `@1` like all facts of `{name}`, and let `{rule}` be the only rule of \
             `{name}`"
        );
    }

    Exclusion {
        keeps_out_of: Class::DedalusS,
        kind: ExclusionKind::EventFact,
        construct: event_construct(program, relation),
        relation,
        rule: None,
        span: first.span,
        message: format!("the fact `{fact}@{step}`{elsewhere} is given at a single step"),
        remedy: Some(remedy),
    }
}

/// Returns the reason for a relation that can have facts with `@k`, although this instance has
/// none.
fn event_relation_reason(program: &Program, id: RelationId) -> Exclusion {
    let relation = program.relation(id);
    let reason = |kind, problem: &str, remedy: &str| Exclusion {
        keeps_out_of: Class::DedalusS,
        kind,
        construct: event_construct(program, id),
        relation: id,
        rule: None,
        span: relation.span,
        message: format!("`{}` {problem}", relation.name),
        remedy: Some(remedy.to_string()),
    };

    if program.is_built_in(id) {
        let event = reason(ExclusionKind::EventRelation, "is true only after a fault", "");
        Exclusion { remedy: None, ..event }
    } else if relation.is_edb() {
        reason(
            ExclusionKind::EventRelation,
            "is declared `event`: its facts are given at single steps",
            "drop the declaration if its facts hold at every step",
        )
    } else {
        reason(
            ExclusionKind::EventFact,
            "has a fact that is given at a single step",
            "give it without `@`, so that it holds at every step",
        )
    }
}

fn event_construct(program: &Program, relation: RelationId) -> Construct {
    if program.is_table(relation) { Construct::Table } else { Construct::Event }
}

/// Finds the async rules whose messages are not persisted.
fn unguarded_async_reasons(program: &Program) -> Vec<Exclusion> {
    let guarded = persistence::guarded(program);
    let carried = persistence::carried_messages(program);
    let mut reasons = Vec::new();
    for (id, rule) in RuleId::enumerate(&program.rules) {
        let relation = rule.head.relation;
        if rule.kind != RuleKind::Async || guarded[relation] {
            continue;
        }

        // Timers and inputs are implemented as async rules too.
        let (construct, problem) = if carried.contains(&relation) {
            let problem = "is sent, but no rule persists all its facts at every node, as the class \
                           requires";
            (Construct::Message, problem)
        } else if program.is_message(relation) {
            let problem = "is sent but never persisted: a message is visible only in the step it \
                           arrives in";
            (Construct::Message, problem)
        } else if program.input_rule(relation).is_some() {
            (Construct::Input, "can happen at any time, and holds for a single step")
        } else if program.is_timer(relation) {
            (Construct::Timer, "is a timer, which holds only in the step in which it fires")
        } else {
            (Construct::Timer, "can be cancelled before it fires")
        };

        reasons.push(Exclusion {
            keeps_out_of: Class::DedalusS,
            kind: ExclusionKind::UnguardedAsync,
            construct,
            relation,
            rule: Some(id),
            span: rule.head.span,
            message: format!("`{}` {problem}", program.source_name(relation)),
            remedy: Some(format!("add `{};`", persistence_rule(program, relation))),
        });
    }
    reasons
}

/// Finds the literals that read an IDB relation nonmonotonically. Each excludes Dedalus⁺, and if it
/// is on a cycle, Dedalusˢ too.
fn nonmonotonic_reasons(program: &Program, dependencies: &Dependencies) -> Vec<Exclusion> {
    let mut cycles = CycleFinder::new(dependencies);
    let quantifiers = quantifiers(program);
    let mut reasons = Vec::new();
    for (relation, head, &Dependency { sign, rule, span, .. }) in dependencies.edges() {
        let is_collected = program.collects_elements(head);
        let sign = if is_collected { Sign::Aggregated } else { sign };
        // The helper that holds at every node reads nothing, so it is as good as an input.
        let is_constant_helper = is_collected
            && program.is_helper(relation)
            && dependencies.edges_into(relation).next().is_none();
        let is_allowed = sign == Sign::Positive
            || program.is_edb(relation)
            || program.collects_elements(relation)
            || is_constant_helper;
        if is_allowed || program.is_hidden(head) || quantifiers.contains(&head) {
            continue;
        }

        let name = &program.relation(relation).name;
        let is_on_cycle = dependencies.on_cycle(relation, head);
        let (verb, imperative) = match sign {
            Sign::Negated => ("negates", "negate"),
            Sign::Exact => ("reads the final value of", "use `exact` on"),
            Sign::Positive | Sign::Aggregated => ("aggregates over", "aggregate over"),
        };

        let construct = match sign {
            _ if program.table_written_by(relation).is_some() => Construct::Table,
            Sign::Negated => Construct::Negation,
            Sign::Positive | Sign::Aggregated | Sign::Exact => Construct::Aggregate,
        };

        let (message, remedy) = if let Some(message) = shorthand_message(program, relation) {
            (message, None)
        } else if is_on_cycle {
            let cycle = cycles.describe(program, relation, head);
            let head = program.source_name(head);
            let remedy = (head != name).then(|| format!("make `{name}` independent of `{head}`"));
            (format!("this literal {verb} `{name}` on a cycle: {cycle}"), remedy)
        } else {
            let remedy = format!("{imperative} inputs only");
            (format!("this literal {verb} the derived relation `{name}`"), Some(remedy))
        };

        reasons.push(Exclusion {
            keeps_out_of: if is_on_cycle { Class::DedalusS } else { Class::DedalusPlus },
            kind: nonmonotonic_kind(sign, is_on_cycle),
            construct,
            relation,
            rule: Some(rule),
            span,
            message,
            remedy,
        });
    }
    reasons
}

/// Returns the helpers that stand for a `forall` of the protocol. A rule negates each of them, so
/// the negations inside need no report of their own.
pub(crate) fn quantifiers(program: &Program) -> BTreeSet<RelationId> {
    let negated = program.visible_rules().flat_map(|rule| &rule.negative).map(|atom| atom.relation);
    negated.filter(|&id| program.helper_kind(id) == Some(HelperKind::Forall)).collect()
}

/// Explains why a shorthand is not monotonic, if `read` is one of its helpers.
fn shorthand_message(program: &Program, read: RelationId) -> Option<String> {
    let name = program.source_name(read);
    let kind = match program.connections() {
        Some(it) if it.peers == read => HelperKind::Connection(ConnectionPart::Other),
        _ => program.helper_kind(read)?,
    };
    Some(match kind {
        HelperKind::Table(_) => {
            format!("`{name}` is a table, whose updates are defined with negation")
        }
        HelperKind::Connection(_) => "a node reads a connection only until it breaks".to_string(),
        HelperKind::Once => format!("`once` sends `{name}` only if it has not just done so"),
        HelperKind::Forall => format!("this `forall` in `{name}` is defined with negation"),
        HelperKind::Comprehension(_) => format!("this comprehension in `{name}` is an aggregate"),
        HelperKind::Check(_) => format!("this declaration about `{name}` is checked with negation"),
        HelperKind::Environment | HelperKind::OnceMemory => return None,
    })
}

fn nonmonotonic_kind(sign: Sign, is_on_cycle: bool) -> ExclusionKind {
    match sign {
        Sign::Negated if is_on_cycle => ExclusionKind::NegatedCycle,
        Sign::Negated => ExclusionKind::NegatedIdb,
        Sign::Exact if is_on_cycle => ExclusionKind::ExactCycle,
        Sign::Exact => ExclusionKind::ExactIdb,
        Sign::Positive | Sign::Aggregated if is_on_cycle => ExclusionKind::AggregatedCycle,
        Sign::Positive | Sign::Aggregated => ExclusionKind::AggregatedIdb,
    }
}

/// Returns the exact persistence rule of a relation, as the program would spell it.
pub fn persistence_rule(program: &Program, relation: RelationId) -> String {
    let relation = program.relation(relation);
    let mut columns = Vec::new();
    if program.spelling == Spelling::FirstColumn {
        columns.push("N".to_string());
    }
    columns.extend((1..=relation.arity).map(|column| format!("X{column}")));

    let atom = format!("{}({})", relation.name, columns.join(", "));
    format!("{atom}@next :- {atom}")
}
