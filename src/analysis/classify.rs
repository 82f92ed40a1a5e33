//! Finds the smallest sublanguage that contains a program, and all reasons why no smaller one does.
//!
//! The sublanguages are defined as in the paper: Dedalus⁺ ⊂ Dedalusˢ ⊂ Dedalus (*Confluence
//! analysis for distributed programs*, §3–4; semantics §4). Observer rules do not matter. Proofs
//! and extensions of the theorems have no influence on the result.

use crate::dependency::{CycleFinder, Dependencies, Sign};
use crate::persistence;
use dedalus::program::{InitialFact, Kind, Program, RelationId, RuleId, RuleKind, Spelling, When};
use dedalus::source::Span;
use std::collections::BTreeMap;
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
pub enum ReasonKind {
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

/// One reason why a program is not in a sublanguage: a literal, a rule or a fact.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reason {
    /// The largest sublanguage that this excludes. Smaller ones are excluded, too.
    pub keeps_out_of: Class,
    /// The kind of reason.
    pub kind: ReasonKind,
    /// The relation that causes the problem.
    pub relation: RelationId,
    /// The rule, unless the reason is a fact or a declaration.
    pub rule: Option<RuleId>,
    /// The position of the literal, the rule's head, the fact, or the first use of the relation.
    pub span: Span,
    /// The reason as one sentence without a full stop.
    pub message: String,
    /// A change that removes the reason.
    pub remedy: String,
}

/// The smallest sublanguage that contains a program, with all reasons why no smaller one does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Classification {
    /// The smallest sublanguage that contains the program.
    pub class: Class,
    /// All reasons, in source order.
    pub reasons: Vec<Reason>,
}

impl Classification {
    /// Returns the reasons why the program is not in `class`.
    pub fn against(&self, class: Class) -> impl Iterator<Item = &Reason> {
        self.reasons.iter().filter(move |reason| reason.keeps_out_of >= class)
    }
}

/// Classifies a program. The time is linear in its size.
pub fn classify(program: &Program, dependencies: &Dependencies) -> Classification {
    let mut reasons = Vec::new();
    events(program, &mut reasons);
    unguarded(program, &mut reasons);
    nonmonotone(program, dependencies, &mut reasons);
    for (relation, found) in
        (0..).map(RelationId).zip(&program.relations).filter(|(_, one)| one.lattice.is_some())
    {
        reasons.push(Reason {
            keeps_out_of: Class::DedalusS,
            kind: ReasonKind::Merges,
            relation,
            rule: None,
            span: found.span,
            message: format!("`{}` merges a column, which plain Dedalus does not have", found.name),
            remedy: "use a plain relation with a fact for each contribution".to_string(),
        });
    }
    reasons.retain(|reason| !program.is_hidden(reason.relation));
    reasons.sort_by_key(|reason| (reason.span, reason.kind, reason.rule));
    let class = match reasons.iter().map(|reason| reason.keeps_out_of).max() {
        None => Class::DedalusPlus,
        Some(Class::DedalusPlus) => Class::DedalusS,
        Some(_) => Class::Dedalus,
    };
    Classification { class, reasons }
}

/// Finds facts with `@k`, and relations that have such facts only in other instances.
#[expect(
    clippy::disallowed_fields,
    reason = "the instance only supplies examples: each relation gets a reason either way"
)]
fn events(program: &Program, reasons: &mut Vec<Reason>) {
    let mut given: BTreeMap<(RelationId, u64, &[dedalus::program::Value]), (&InitialFact, usize)> =
        BTreeMap::new();
    let mut has_event = vec![false; program.relations.len()];
    for initial in &program.facts {
        let relation = initial.fact.relation;
        if let When::Step(step) = initial.when
            && !program.relation(relation).normalised
        {
            has_event[relation.0 as usize] = true;
            given.entry((relation, step, &initial.fact.values)).or_insert((initial, 0)).1 += 1;
        }
    }
    for ((relation, step, _), (initial, copies)) in given {
        let elsewhere = match copies - 1 {
            0 => String::new(),
            1 => " (and the same at another node)".to_string(),
            n => format!(" (and the same at {n} other nodes)"),
        };
        let fact = program.show_fact(initial.node, &initial.fact);
        let how = if program.relation(relation).is_edb() {
            format!(
                "give it without `@{step}`, so that it holds at every step; or with `@1` like all facts of `{0}`, and \
                 let `{1}` be the only rule of `{0}`",
                program.relation(relation).name,
                persistence_rule(program, relation)
            )
        } else {
            format!("give it without `@{step}`, so that it holds at every step")
        };
        reasons.push(Reason {
            keeps_out_of: Class::DedalusS,
            kind: ReasonKind::EventFact,
            relation,
            rule: None,
            span: initial.span,
            message: format!("the fact `{fact}@{step}`{elsewhere} is given at a single step"),
            remedy: how,
        });
    }
    let derived =
        program.given_in_any_instance().filter(|(_, when)| *when != When::Always).map(|(id, _)| id);
    let inputs = (0..)
        .map(RelationId)
        .zip(&program.relations)
        .filter(|(_, relation)| relation.kind == Kind::Event);
    for id in derived.chain(inputs.map(|(id, _)| id)) {
        if std::mem::replace(&mut has_event[id.0 as usize], true) {
            continue;
        }
        let relation = program.relation(id);
        let (kind, message, remedy) = if relation.is_edb() {
            let message = "is declared `event`: its facts are given at single steps";
            (
                ReasonKind::EventRelation,
                message,
                "drop the declaration if its facts hold at every step",
            )
        } else {
            let message = "has a fact that is given at a single step";
            (ReasonKind::EventFact, message, "give it without `@`, so that it holds at every step")
        };
        reasons.push(Reason {
            keeps_out_of: Class::DedalusS,
            kind,
            relation: id,
            rule: None,
            span: relation.span,
            message: format!("`{}` {message}", relation.name),
            remedy: remedy.to_string(),
        });
    }
}

fn unguarded(program: &Program, reasons: &mut Vec<Reason>) {
    let guarded = persistence::guarded(program);
    for (index, rule) in program.rules.iter().enumerate() {
        let relation = rule.head.relation;
        if rule.kind == RuleKind::Async && !guarded[relation.0 as usize] {
            let name = &program.relation(relation).name;
            let (message, remedy) = if program.is_message(relation) || program.is_timer(relation) {
                let why = "a message is visible only in the step it arrives in";
                (
                    format!("`{name}` is sent but never persisted: {why}"),
                    format!("add `{};`", persistence_rule(program, relation)),
                )
            } else {
                (
                    format!("`{name}` is an extension of Dedalus"),
                    "use facts and messages instead".to_string(),
                )
            };
            reasons.push(Reason {
                keeps_out_of: Class::DedalusS,
                kind: ReasonKind::UnguardedAsync,
                relation,
                rule: Some(RuleId(index as u32)),
                span: rule.head.span,
                message,
                remedy,
            });
        }
    }
}

/// Finds negation and aggregation on IDB relations, and on cycles.
fn nonmonotone(program: &Program, dependencies: &Dependencies, reasons: &mut Vec<Reason>) {
    let mut cycles = CycleFinder::new(dependencies);
    for (relation, head, dependency) in dependencies.edges() {
        if dependency.sign == Sign::Positive
            || program.relation(relation).is_edb()
            || program.is_hidden(head)
        {
            continue;
        }
        let name = &program.relation(relation).name;
        let cyclic = dependencies.on_cycle(relation, head);
        let (does, advice, off_cycle, on_cycle) = match dependency.sign {
            Sign::Negated => {
                ("negates", "negate", ReasonKind::NegatedIdb, ReasonKind::NegatedCycle)
            }
            Sign::Exact => (
                "reads the final value of",
                "use `exact` on",
                ReasonKind::ExactIdb,
                ReasonKind::ExactCycle,
            ),
            Sign::Positive | Sign::Aggregated => (
                "aggregates over",
                "aggregate over",
                ReasonKind::AggregatedIdb,
                ReasonKind::AggregatedCycle,
            ),
        };
        let (kind, message, remedy) = if program.table_written_by(relation).is_some() {
            let message = format!(
                "`{}` is a table, whose updates are defined with negation",
                program.source_name(relation)
            );
            (
                if cyclic { on_cycle } else { off_cycle },
                message,
                "`keep` the updates instead, and derive the rows from them".to_string(),
            )
        } else if cyclic {
            let cycle = cycles.describe(program, relation, head);
            (
                on_cycle,
                format!("this literal {does} `{name}` on a cycle: {cycle}"),
                format!("make `{name}` independent of `{}`", program.relation(head).name),
            )
        } else {
            (
                off_cycle,
                format!("this literal {does} the derived relation `{name}`"),
                format!("{advice} inputs only"),
            )
        };
        reasons.push(Reason {
            keeps_out_of: if cyclic { Class::DedalusS } else { Class::DedalusPlus },
            kind,
            relation,
            rule: Some(dependency.rule),
            span: dependency.span,
            message,
            remedy,
        });
    }
}

/// Returns the exact persistence rule of a relation, as the program would spell it.
pub fn persistence_rule(program: &Program, relation: RelationId) -> String {
    let relation = program.relation(relation);
    let location = (program.spelling == Spelling::FirstColumn).then(|| "N".to_string());
    let columns: Vec<String> =
        location.into_iter().chain((1..=relation.arity).map(|i| format!("X{i}"))).collect();
    let atom = format!("{}({})", relation.name, columns.join(", "));
    format!("{atom}@next :- {atom}")
}
