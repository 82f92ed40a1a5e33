//! Finds places where the order of deliveries can matter. These are hints, not verdicts.
//!
//! A **point of order** is a literal that negates or aggregates a relation which depends on
//! messages. Its value depends on which messages have arrived.
//!
//! An **unguarded meeting** is a rule body that joins *transient* facts with other facts that
//! depend on messages. Transient facts hold only in the step in which a message arrives. They
//! belong to a message relation that is not persisted, or are derived from one and not persisted
//! either. So even without negation, the schedule decides whether the facts of the body hold in the
//! same step (semantics §6, erratum 2). For example, `both() :- ping(), pong();` fires only if the
//! two messages arrive together.
//!
//! One meeting is reported for each rule and kind, so the size of the report is linear in the size
//! of the program.

use crate::channels::{FeedingRules, channels, join_with_and};
use crate::classify::{persistence_rule, quantifiers};
use crate::dependency::{Dependencies, Sign};
use crate::idempotence::can_be_kept;
use crate::persistence;
use dedalus::program::{BodyAtom, HelperKind, Program, RelationId, Rule, RuleId, RuleKind, Term};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeMap;

/// A literal that negates or aggregates a relation which depends on messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PointOfOrder {
    /// The rule that contains the literal.
    pub rule: RuleId,
    /// The position of the literal in the source.
    pub span: Span,
    /// The relation that the literal reads.
    pub relation: RelationId,
    /// How the literal reads the relation: not [`Sign::Positive`].
    pub sign: Sign,
    /// The async rules whose messages influence the relation.
    pub channels: FeedingRules,
    /// The reason why the order matters, as one sentence without a full stop.
    pub message: String,
}

/// The kinds of unguarded meetings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MeetingKind {
    /// Two messages of the same relation: the body reads a transient relation twice.
    SameChannel,
    /// Messages of two different transient relations, which Bloom calls *scratches*.
    Scratches,
    /// A transient relation, and one that persists facts from messages.
    Growing,
}

/// A rule body whose facts hold together only if their messages arrive in the right steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Meeting {
    /// The kind of meeting.
    pub kind: MeetingKind,
    /// The rule.
    pub rule: RuleId,
    /// The positions of the literals, positive ones first.
    pub literals: Vec<Span>,
    /// The async rules whose messages meet.
    pub channels: FeedingRules,
    /// Whether the derived fact lasts longer than the step: it is persisted, or the rule is
    /// inductive or async.
    pub remembered: bool,
    /// The reason why the order matters, as one sentence without a full stop.
    pub message: String,
    /// A change that makes the order irrelevant, unless it could break the program.
    pub guard: Option<String>,
}

/// Returns all points of order, sorted by rule. Positive literals come before negated ones. The
/// time is linear in the size of the program.
pub fn points_of_order(program: &Program, dependencies: &Dependencies) -> Vec<PointOfOrder> {
    let asynchronous = asynchronous(program, dependencies);
    let channels = channels(program, dependencies, |_| true);

    let mut points = Vec::new();
    for (relation, head, dependency) in dependencies.edges() {
        if dependency.sign == Sign::Positive || !asynchronous[relation] || program.is_hidden(head) {
            continue;
        }
        if program.is_switched_off(&program.rules[dependency.rule]) {
            continue;
        }

        let channels = channels[relation].clone();
        points.push(PointOfOrder {
            rule: dependency.rule,
            span: dependency.span,
            relation,
            sign: dependency.sign,
            message: describe_point(program, relation, dependency.sign, &channels),
            channels,
        });
    }
    points
}

fn describe_point(
    program: &Program,
    read: RelationId,
    sign: Sign,
    channels: &FeedingRules,
) -> String {
    let name = program.source_name(read);
    let what = match (program.helper_kind(read), sign) {
        (Some(HelperKind::Comprehension(_)), _) => "this comprehension".to_string(),
        (Some(HelperKind::Forall), _) => "this `forall`".to_string(),
        (Some(HelperKind::Table(_)), _) => format!("updating the table `{name}`"),
        (Some(HelperKind::Once), _) => format!("how often `{name}` is sent"),
        (Some(HelperKind::Check(_)), _) => format!("this declaration about `{name}`"),
        (_, Sign::Negated) => format!("this negation of `{name}`"),
        (_, Sign::Exact) => format!("this read of `{name}`"),
        (_, Sign::Positive | Sign::Aggregated) => format!("this aggregate over `{name}`"),
    };
    format!("{what} depends on the arrival order of {}", channels.names(program))
}

/// Merges the points of order that stand for a single place in the source, such as a table.
pub fn written_points(program: &Program, points: &[PointOfOrder]) -> Vec<PointOfOrder> {
    let quantifiers = quantifiers(program);
    let mut written: Vec<PointOfOrder> = Vec::new();
    let mut indices = BTreeMap::new();
    for point in points {
        let rule = &program.rules[point.rule];
        if quantifiers.contains(&rule.head.relation) || program.implements_connections(rule) {
            continue;
        }
        let place = (point.span, program.source_relation(point.relation));
        let index = *indices.entry(place).or_insert(written.len());
        if let Some(first) = written.get_mut(index) {
            first.channels.join(&point.channels);
            first.message = describe_point(program, first.relation, first.sign, &first.channels);
        } else {
            written.push(point.clone());
        }
    }
    written
}

/// Returns the meetings in the rules that the author wrote, once each.
pub fn written_meetings<'m>(program: &Program, meetings: &'m [Meeting]) -> Vec<&'m Meeting> {
    let is_generated = |id: RuleId| {
        let rule = &program.rules[id];
        let head_kind = program.helper_kind(rule.head.relation);
        program.maintains_table(id)
            || program.implements_connections(rule)
            || program.is_comprehension_value(rule.head.relation)
            || matches!(head_kind, Some(HelperKind::Forall | HelperKind::Check(_)))
            || rule.reads().any(|read| program.helper_kind(read) == Some(HelperKind::Once))
    };
    let written = meetings.iter().filter(|meeting| !is_generated(meeting.rule));
    written.unique_by(|&meeting| (&meeting.literals, &meeting.message)).collect()
}

/// Returns for each relation whether it depends on messages. Indexed by [`RelationId`].
pub fn asynchronous(program: &Program, dependencies: &Dependencies) -> Vec<bool> {
    dependencies.depending_on(program.async_heads())
}

/// Returns all unguarded meetings, sorted by rule and kind. The time is linear in the size of the
/// program.
pub fn meetings(program: &Program, dependencies: &Dependencies) -> Vec<Meeting> {
    let finder = MeetingFinder::new(program, dependencies);
    RuleId::enumerate(program.visible_rules())
        .filter(|(_, rule)| !program.is_switched_off(rule))
        .flat_map(|(id, rule)| finder.meetings_in(id, rule))
        .collect()
}

/// How each relation depends on messages. All lists are indexed by [`RelationId`].
struct MeetingFinder<'a> {
    program: &'a Program,
    /// Whether it depends on mutable state, such as a table, through which a message can act in a
    /// later step.
    stateful: Vec<bool>,
    persisted: Vec<bool>,
    can_be_kept: Vec<bool>,
    asynchronous: Vec<bool>,
    /// The async rules that feed it without a persisted relation in between.
    transient_feeds: Vec<FeedingRules>,
    /// All async rules that feed it.
    all_feeds: Vec<FeedingRules>,
}

/// A literal that depends on messages.
#[derive(Clone, Copy)]
struct Literal {
    relation: RelationId,
    span: Span,
    /// Its index in the body. Positive atoms come before negated ones.
    index: usize,
}

impl<'a> MeetingFinder<'a> {
    fn new(program: &'a Program, dependencies: &Dependencies) -> Self {
        let persisted = persistence::persisted(program);
        let transient_feeds = channels(program, dependencies, |relation| !persisted[relation]);
        // These relations carry the effect of a message to the next step without being persisted.
        let mutable_state = program
            .rules_of_kind(RuleKind::Inductive)
            .map(|rule| rule.head.relation)
            .filter(|&relation| !transient_feeds[relation].is_empty());

        MeetingFinder {
            program,
            stateful: dependencies.depending_on(mutable_state),
            persisted,
            can_be_kept: can_be_kept(program, dependencies),
            asynchronous: asynchronous(program, dependencies),
            transient_feeds,
            all_feeds: channels(program, dependencies, |_| true),
        }
    }

    fn meetings_in(&self, id: RuleId, rule: &Rule) -> Vec<Meeting> {
        let mut transient: Vec<Literal> = Vec::new();
        let mut growing: Vec<Literal> = Vec::new();
        for (index, BodyAtom { relation, span, .. }) in rule.atoms().enumerate() {
            let literal = Literal { relation, span, index };
            if !self.transient_feeds[relation].is_empty() {
                transient.push(literal);
            } else if self.asynchronous[relation] {
                growing.push(literal);
            }
        }
        if transient.is_empty() {
            return Vec::new();
        }

        let mut by_relation = transient.clone();
        by_relation.sort_by_key(|literal| (literal.relation, literal.index));
        let groups: Vec<&[Literal]> =
            by_relation.chunk_by(|a, b| a.relation == b.relation).collect();

        let no_growing: &[Literal] = &[];
        let mut meetings = Vec::new();
        for group in groups.iter().filter(|group| group.len() > 1 && !same_terms(rule, group)) {
            meetings.push(self.meeting(MeetingKind::SameChannel, id, rule, group, no_growing));
        }
        if groups.len() > 1 {
            meetings.push(self.meeting(MeetingKind::Scratches, id, rule, &transient, no_growing));
        }
        if !growing.is_empty() {
            meetings.push(self.meeting(MeetingKind::Growing, id, rule, &transient, &growing));
        }
        meetings
    }

    fn meeting(
        &self,
        kind: MeetingKind,
        rule_id: RuleId,
        rule: &Rule,
        transient: &[Literal],
        growing: &[Literal],
    ) -> Meeting {
        let mut channels = FeedingRules::default();
        for literal in transient {
            channels.join(&self.transient_feeds[literal.relation]);
        }
        for literal in growing {
            channels.join(&self.all_feeds[literal.relation]);
        }

        let is_write = self.program.table_written_by(rule.head.relation).is_some();
        let remembered =
            is_write || rule.kind != RuleKind::Deductive || self.persisted[rule.head.relation];
        let duration =
            if remembered { "the result is persisted" } else { "the result lasts for one step" };
        let message = format!("{}; {duration}", self.describe(kind, transient, growing));

        let mut literals: Vec<Literal> = transient.iter().chain(growing).copied().collect();
        literals.sort_unstable_by_key(|literal| literal.index);
        Meeting {
            kind,
            rule: rule_id,
            literals: literals.into_iter().map(|literal| literal.span).collect(),
            channels,
            remembered,
            message,
            guard: self.remedy(transient),
        }
    }

    /// Says why the order of deliveries matters to these literals.
    fn describe(&self, kind: MeetingKind, transient: &[Literal], growing: &[Literal]) -> String {
        if transient.iter().any(|literal| self.stateful[literal.relation]) {
            let names = self.names(&[transient, growing].concat());
            return format!(
                "message order may decide which facts of {names} hold at the same time"
            );
        }

        let names = self.names(transient);
        match kind {
            MeetingKind::SameChannel => {
                format!("two facts of {names} join only if their messages arrive in the same step")
            }
            MeetingKind::Scratches => {
                format!("{names} join only if their messages arrive in the same step")
            }
            MeetingKind::Growing => format!(
                "{names} is joined on arrival with {}, whose contents depend on what has arrived \
                 before",
                self.names(growing)
            ),
        }
    }

    /// Returns the change after which all joined relations only grow, if that is harmless.
    fn remedy(&self, transient: &[Literal]) -> Option<String> {
        if !transient.iter().all(|literal| self.can_be_kept[literal.relation]) {
            return None;
        }
        let rules = distinct(transient)
            .map(|relation| format!("`{};`", persistence_rule(self.program, relation)))
            .take(FeedingRules::SHOWN)
            .join(" and ");
        Some(format!("persist the joined relations: {rules}"))
    }

    fn names(&self, literals: &[Literal]) -> String {
        let names: Vec<String> = distinct(literals)
            .map(|relation| self.program.describe_relation(relation))
            .unique()
            .collect();
        join_with_and(&names)
    }
}

/// Returns the distinct relations of some literals, sorted.
fn distinct(literals: &[Literal]) -> impl Iterator<Item = RelationId> {
    literals.iter().map(|literal| literal.relation).sorted_unstable().dedup()
}

/// Whether all these literals of one relation are copies of the same positive atom, so that they
/// always match the same fact. Atoms with `_` do not count, because each `_` can have another
/// value.
fn same_terms(rule: &Rule, group: &[Literal]) -> bool {
    let terms =
        |literal: &Literal| rule.positive.get(literal.index).map(|atom| atom.terms.as_slice());
    let Some(first) = group.first().and_then(terms) else { return false };
    !first.contains(&Term::Anonymous) && group.iter().all(|literal| terms(literal) == Some(first))
}
