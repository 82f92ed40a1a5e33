//! Finds the relations that *settle*, which means that they end up the same in all fair runs
//! ([`super`] has the definition). For each other relation, finds the rule that may prevent it.

use crate::dependency::{Dependencies, component_indices};
use crate::infinite::Counter;
use crate::polarity::PolarityBug;
use crate::polarity::fixpoint::InferredFlags;
use crate::recurrence::Recurrence;
use dedalus::plant_bug;
use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use dedalus::source::Span;
use std::collections::VecDeque;

/// The long-term behavior of a relation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Settling {
    /// The relation is up, down or timed: it only grows, only shrinks, or depends only on the step
    /// number.
    Flagged,
    /// The relation holds at finitely many steps only.
    Ends,
    /// From some step on, the facts are a function of the step number that is the same in all fair
    /// runs.
    Settles,
    /// The relation may not settle, for this reason.
    Open(SettlingObstacle),
    /// The relation is not part of the state of a node: it is derived by observer rules, or it is
    /// provided by the fault injector.
    Observed,
}

impl Settling {
    /// Returns whether the permanently true facts of the relation are the same in all fair runs.
    pub fn settles(&self) -> bool {
        matches!(self, Settling::Flagged | Settling::Ends | Settling::Settles)
    }
}

/// The reason why a relation may not settle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettlingObstacle {
    /// The kind of problem.
    pub cause: ObstacleCause,
    /// The rule that causes the problem.
    pub rule: RuleId,
    /// The relation that this rule derives. The affected relation is this one, or depends on it.
    pub relation: RelationId,
    /// The literals of the rule whose value the order of deliveries may decide, in order. Empty for
    /// [`ObstacleCause::Counter`] and [`ObstacleCause::Unkept`].
    pub literals: Vec<Span>,
}

/// The kinds of problems that may keep a relation from settling.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ObstacleCause {
    /// The derived facts are kept forever, and the order of deliveries may decide whether the body
    /// ever holds.
    Latch,
    /// The rule sends messages forever to a relation that does not persist them.
    Unkept,
    /// The rule passes facts from step to step that the order of deliveries may decide.
    Cycle,
    /// The rule may create new values forever.
    Counter,
}

impl ObstacleCause {
    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        match self {
            ObstacleCause::Latch => "latch",
            ObstacleCause::Unkept => "unkept",
            ObstacleCause::Cycle => "cycle",
            ObstacleCause::Counter => "counter",
        }
    }
}

/// Determines whether each relation settles, in linear time.
pub(crate) fn settling(
    program: &Program,
    dependencies: &Dependencies,
    recurrence: &Recurrence,
    counters: &[Counter],
    flags: &InferredFlags,
    mutation: Option<PolarityBug>,
) -> Vec<Settling> {
    let mut settling = Vec::new();
    for (id, relation) in RelationId::enumerate(&program.relations) {
        let flags = flags.relations[id];
        settling.push(if relation.observer {
            Settling::Observed
        } else if flags.up || flags.down || flags.timed {
            Settling::Flagged
        } else if !recurrence.is_recurrent(id) {
            Settling::Ends
        } else {
            Settling::Settles
        });
    }

    let worklist = VecDeque::new();
    let mut search = SettlingSearch { program, recurrence, flags, mutation, settling, worklist };
    search.reject_latches();
    search.reject_endless_messages();
    search.reject_inductive_cycles(dependencies);
    search.reject_counters(dependencies, counters);
    search.reject_readers();
    search.settling
}

/// A relation that is not up, down or timed and does not end is a *candidate*: it is taken to
/// settle until the search finds an obstacle.
struct SettlingSearch<'a> {
    program: &'a Program,
    recurrence: &'a Recurrence,
    flags: &'a InferredFlags,
    mutation: Option<PolarityBug>,
    settling: Vec<Settling>,
    /// Rejected relations whose readers are not rejected yet.
    worklist: VecDeque<(RelationId, SettlingObstacle)>,
}

impl SettlingSearch<'_> {
    fn is_candidate(&self, relation: RelationId) -> bool {
        self.settling[relation] == Settling::Settles
    }

    /// Records the first obstacle of a candidate. Other relations stay as they are.
    fn reject(&mut self, relation: RelationId, obstacle: SettlingObstacle) {
        if self.is_candidate(relation) {
            self.settling[relation] = Settling::Open(obstacle.clone());
            self.worklist.push_back((relation, obstacle));
        }
    }

    fn obstacle(
        &self,
        cause: ObstacleCause,
        rule: RuleId,
        literals: Vec<Span>,
    ) -> SettlingObstacle {
        SettlingObstacle { cause, rule, relation: self.head(rule), literals }
    }

    fn head(&self, rule: RuleId) -> RelationId {
        self.program.rules[rule].head.relation
    }

    /// Whether a rule derives a candidate, and may do so infinitely often.
    fn feeds_candidate(&self, rule: RuleId) -> bool {
        self.is_candidate(self.head(rule))
            && self.recurrence.is_recurrent_rule(rule)
            && !self.program.is_switched_off(&self.program.rules[rule])
    }

    /// Rejects the heads of *latches*, which are rules that keep a fact forever although timing may
    /// decide whether they fire. Because the fact is kept, even a rule that fires only finitely
    /// often matters.
    fn reject_latches(&mut self) {
        for rule in RuleId::range(self.program.rules.len()) {
            let is_kept = self.flags.guarded[self.head(rule)];
            if is_kept && !self.flags.derived[rule].occurs && !self.flags.is_persistence_rule[rule]
            {
                let obstacle =
                    self.obstacle(ObstacleCause::Latch, rule, self.racing_literals(rule));
                self.reject(self.head(rule), obstacle);
            }
        }
    }

    /// Rejects messages that are sent forever but not persisted.
    fn reject_endless_messages(&mut self) {
        plant_bug!(self.mutation, PolarityBug::Endless, return);
        for (id, rule) in RuleId::enumerate(&self.program.rules) {
            if rule.kind == RuleKind::Async && self.feeds_candidate(id) {
                self.reject(
                    rule.head.relation,
                    self.obstacle(ObstacleCause::Unkept, id, Vec::new()),
                );
            }
        }
    }

    /// Rejects candidates that depend on their own past through a cycle of candidates.
    fn reject_inductive_cycles(&mut self, dependencies: &Dependencies) {
        plant_bug!(self.mutation, PolarityBug::Cycles, return);
        let components = dependencies.components_where(|_, edge| self.feeds_candidate(edge.rule));
        let component = component_indices(&components);

        for (read, head, edge) in dependencies.edges() {
            let is_on_cycle = self.feeds_candidate(edge.rule) && component[read] == component[head];
            if is_on_cycle && edge.kind == RuleKind::Inductive {
                self.reject(head, self.obstacle(ObstacleCause::Cycle, edge.rule, vec![edge.span]));
            }
        }
    }

    /// A relation that depends on a counter may have infinitely many facts, and then it never
    /// settles.
    fn reject_counters(&mut self, dependencies: &Dependencies, counters: &[Counter]) {
        plant_bug!(self.mutation, PolarityBug::Counters, return);
        for counter in counters {
            let dependents = dependencies.depending_on([self.head(counter.rule)]);
            for (relation, is_dependent) in RelationId::enumerate(dependents) {
                if is_dependent {
                    self.reject(
                        relation,
                        self.obstacle(ObstacleCause::Counter, counter.rule, Vec::new()),
                    );
                }
            }
        }
    }

    /// Passes each obstacle on to the candidates that read the rejected relation.
    fn reject_readers(&mut self) {
        let mut readers: Vec<Vec<RelationId>> = vec![Vec::new(); self.program.relations.len()];
        for (rule, literals) in RuleId::enumerate(&self.flags.literals) {
            if self.feeds_candidate(rule) {
                for literal in literals {
                    readers[literal.relation].push(self.head(rule));
                }
            }
        }

        while let Some((rejected, obstacle)) = self.worklist.pop_front() {
            for &reader in &readers[rejected] {
                self.reject(reader, obstacle.clone());
            }
        }
    }

    /// Returns the literals to blame for a latch: those that change and do not occur. If there are
    /// none, the question is whether the changing literals hold together, so it returns all of
    /// them.
    fn racing_literals(&self, rule: RuleId) -> Vec<Span> {
        let mut changing = Vec::new();
        let mut not_occurring = Vec::new();
        for literal in &self.flags.literals[rule] {
            let flags = self.flags.of_literal(literal, None);
            if !flags.is_constant() {
                changing.push(literal.span);
                if !flags.occurs {
                    not_occurring.push(literal.span);
                }
            }
        }
        if not_occurring.is_empty() { changing } else { not_occurring }
    }
}
