//! Finds the relations that settle. For each other relation, finds the rule that may prevent it.

use crate::dependency::Dependencies;
use crate::infinite::Counter;
use crate::polarity::bodies::Literal;
use crate::polarity::fixpoint::Typed;
use crate::polarity::{Flags, Mutation};
use crate::recurrence::Recurrence;
use dedalus::mutation::is_planted;
use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use dedalus::source::Span;

/// Results of earlier analyses.
#[derive(Debug, Clone, Copy)]
pub struct Counting<'a> {
    pub dependencies: &'a Dependencies,
    /// The relations and rules that may hold at infinitely many steps.
    pub recurrence: &'a Recurrence,
    /// The rules that may create infinitely many values.
    pub counters: &'a [Counter],
}

/// The long-term behavior of a relation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    /// The relation is up, down or timed.
    Flagged,
    /// The relation holds at finitely many steps only.
    Ends,
    /// From some step on, the facts are a function of the step number that is the same in all fair
    /// runs.
    Settles,
    /// The relation may not settle, for this reason.
    Open(Spoiler),
    /// The relation is not part of the state of a node: it is derived by observer rules, or it is
    /// provided by the fault injector.
    Observed,
}

impl Standing {
    /// Returns whether the permanently true facts of the relation are the same in all fair runs.
    pub fn settles(&self) -> bool {
        matches!(self, Standing::Flagged | Standing::Ends | Standing::Settles)
    }
}

/// The reason why a relation may not settle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spoiler {
    /// The kind of problem.
    pub cause: Cause,
    /// The rule that causes the problem.
    pub rule: RuleId,
    /// The relation that this rule derives. The affected relation is this one, or depends on it.
    pub relation: RelationId,
    /// The literals of the rule whose value the order of deliveries may decide, in order. Empty for
    /// [`Cause::Counter`] and [`Cause::Unkept`].
    pub literals: Vec<Span>,
}

/// The kinds of problems that may keep a relation from settling.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cause {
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

impl Cause {
    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        match self {
            Cause::Latch => "latch",
            Cause::Unkept => "unkept",
            Cause::Cycle => "cycle",
            Cause::Counter => "counter",
        }
    }
}

/// Determines whether each relation settles, in linear time.
pub fn standings(
    program: &Program,
    counting: Counting<'_>,
    typed: &Typed,

    mutation: Option<Mutation>,
) -> Vec<Standing> {
    let Counting { dependencies, recurrence, counters } = counting;
    let mut search = SettlingSearch { program, typed, standing: Vec::new(), open: Vec::new() };
    for (index, relation) in program.relations.iter().enumerate() {
        let flags = typed.relations[index];
        search.standing.push(if relation.observer {
            Standing::Observed
        } else if flags.up || flags.down || flags.timed {
            Standing::Flagged
        } else if !recurrence.relation(RelationId(index as u32)) {
            Standing::Ends
        } else {
            Standing::Settles
        });
    }
    search.spoil_locally(recurrence, mutation);
    search.spoil_cycles(dependencies, recurrence, mutation);
    if !is_planted(mutation, Mutation::Counters) {
        search.spoil_counters(dependencies, counters);
    }
    search.spread(recurrence);
    search.standing
}

struct SettlingSearch<'a> {
    program: &'a Program,
    typed: &'a Typed,

    standing: Vec<Standing>,
    /// Relations that do not settle and whose readers are not processed yet.
    open: Vec<RelationId>,
}

impl SettlingSearch<'_> {
    fn spoil(&mut self, relation: RelationId, spoiler: Spoiler) {
        let standing = &mut self.standing[relation.0 as usize];
        if *standing == Standing::Settles {
            *standing = Standing::Open(spoiler);
            self.open.push(relation);
        }
    }

    /// Returns the recurrent rules of relations that have no flag and do not end, in order. Exact
    /// persistences are omitted.
    fn loose_rules(&self, recurrence: &Recurrence) -> Vec<RuleId> {
        let loose = |rule: RuleId| {
            let head = self.program.rules[rule.0 as usize].head.relation.0 as usize;
            self.standing[head] == Standing::Settles
                && recurrence.rule(rule)
                && !self.typed.persists[rule.0 as usize]
        };
        (0..self.program.rules.len() as u32).map(RuleId).filter(|&rule| loose(rule)).collect()
    }

    /// Finds latches, and messages that are sent forever but not persisted. A latch matters even if
    /// its rule is not recurrent.
    fn spoil_locally(&mut self, recurrence: &Recurrence, mutation: Option<Mutation>) {
        for (index, rule) in self.program.rules.iter().enumerate() {
            let head = rule.head.relation;
            let latch = self.typed.guarded[head.0 as usize] && !self.typed.derived[index].occurs;
            if latch && !self.typed.persists[index] {
                let literals = self.undecided(index, |flags| flags.occurs || flags.is_constant());
                let rule = RuleId(index as u32);
                self.spoil(head, Spoiler { cause: Cause::Latch, rule, relation: head, literals });
            }
        }
        for rule in self.loose_rules(recurrence) {
            let head = &self.program.rules[rule.0 as usize].head;
            let relation = head.relation;
            if self.program.rules[rule.0 as usize].kind == RuleKind::Async
                && !is_planted(mutation, Mutation::Endless)
            {
                self.spoil(
                    relation,
                    Spoiler { cause: Cause::Unkept, rule, relation, literals: Vec::new() },
                );
            }
        }
    }

    /// Finds cycles of relations without flags that contain an inductive rule.
    fn spoil_cycles(
        &mut self,
        dependencies: &Dependencies,
        recurrence: &Recurrence,
        mutation: Option<Mutation>,
    ) {
        if is_planted(mutation, Mutation::Cycles) {
            return;
        }
        let loose: Vec<bool> =
            self.standing.iter().map(|standing| *standing == Standing::Settles).collect();
        let kept = |head: RelationId, rule: RuleId| loose[head.0 as usize] && recurrence.rule(rule);
        let components =
            dependencies.components_where(|head, dependency| kept(head, dependency.rule));
        let mut component = vec![0; self.program.relations.len()];
        for (index, members) in components.iter().enumerate() {
            for member in members {
                component[member.0 as usize] = index;
            }
        }
        let same =
            |a: RelationId, b: RelationId| component[a.0 as usize] == component[b.0 as usize];
        let passes: Vec<(RelationId, RuleId, Span)> = (dependencies.edges())
            .filter(|&(read, head, dependency)| {
                dependency.kind == RuleKind::Inductive
                    && kept(head, dependency.rule)
                    && same(read, head)
            })
            .map(|(_, head, dependency)| (head, dependency.rule, dependency.span))
            .collect();
        for (head, rule, span) in passes {
            self.spoil(
                head,
                Spoiler { cause: Cause::Cycle, rule, relation: head, literals: vec![span] },
            );
        }
    }

    /// A relation that depends on a counter may have infinitely many facts, and then it never
    /// settles.
    fn spoil_counters(&mut self, dependencies: &Dependencies, counters: &[Counter]) {
        for counter in counters {
            let head = self.program.rules[counter.rule.0 as usize].head.relation;
            for (index, depends) in dependencies.depending_on([head]).into_iter().enumerate() {
                if depends {
                    let (rule, relation) = (counter.rule, head);
                    let spoiler =
                        Spoiler { cause: Cause::Counter, rule, relation, literals: Vec::new() };
                    self.spoil(RelationId(index as u32), spoiler);
                }
            }
        }
    }

    /// If a relation does not settle, the relations that read it do not settle either, for the same
    /// reason.
    fn spread(&mut self, recurrence: &Recurrence) {
        let mut readers: Vec<Vec<RuleId>> = vec![Vec::new(); self.program.relations.len()];
        for rule in self.loose_rules(recurrence) {
            for literal in &self.typed.literals[rule.0 as usize] {
                readers[literal.relation.0 as usize].push(rule);
            }
        }
        let mut next = 0;
        while let Some(&spoiled) = self.open.get(next) {
            next += 1;
            let Standing::Open(spoiler) = self.standing[spoiled.0 as usize].clone() else {
                continue;
            };
            for rule in std::mem::take(&mut readers[spoiled.0 as usize]) {
                let head = self.program.rules[rule.0 as usize].head.relation;
                self.spoil(head, spoiler.clone());
            }
        }
    }

    /// Returns the literals of a rule whose flags are not sufficient. If each one alone is
    /// sufficient, returns all literals that are not constant.
    fn undecided(&self, rule: usize, enough: impl Fn(Flags) -> bool) -> Vec<Span> {
        let literals: Vec<(&Literal, Flags)> = self.typed.literals[rule]
            .iter()
            .map(|literal| (literal, self.typed.literal(literal)))
            .collect();
        let pick = |wanted: &dyn Fn(Flags) -> bool| -> Vec<Span> {
            literals
                .iter()
                .filter(|(_, flags)| wanted(*flags))
                .map(|(literal, _)| literal.span)
                .collect()
        };
        let missing = pick(&|flags| !enough(flags));
        if missing.is_empty() { pick(&|flags| !flags.is_constant()) } else { missing }
    }
}
