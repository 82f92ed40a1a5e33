//! Finds rules with negation that together only grow or only shrink, although single rules do not.
//!
//! For example, take the rules `a(X) :- b(X), notin c(X)` and `a(X) :- b(X), c(X)`. Together, they mean `a(X) :- b(X)`.
//!
//! **Method.** Consider all rules of one relation that have the same kind: deductive, inductive or async. If a body
//! reads a derived relation, its deductive rules are inserted. The result is a formula Φ(u, d, z) over constant
//! relations and three groups of others. The relations u are grow-only (`up`), and d are shrink-only (`down`). Nothing
//! is known about the relations z. A solver compares Φ(u, d, z) with Φ(u′, d′, z′), for all u ⊆ u′, d ⊇ d′ and any z
//! and z′:
//!
//! - If Φ(u, d, z) ⊆ Φ(u′, d′, z′), then the derived facts are grow-only.
//! - If Φ(u, d, z) ⊇ Φ(u′, d′, z′), then the derived facts are shrink-only.
//!
//! **Why these flags are correct** ([`Granted`]). The lemma of temporal polarity ([`analysis::polarity`]) is proved by
//! induction along a run, and within a step along derivations. Its proof also works for Φ.
//!
//! *Within a run*, let Φ derive f at step t. By the induction hypothesis, grow-only facts stay, and no shrink-only
//! facts appear. So u ⊆ u′ and d ⊇ d′ for the next step, and Φ derives f there, too.
//!
//! *Across runs*, let Φ derive f at node y in one fair run, and consider another fair run:
//!
//! 1. The facts in u are finitely many. They eventually hold in the other run, and stay.
//! 2. Consider the facts of shrink-only relations that do not hold at y in the first run. Finitely many of them hold
//!    initially in the other run, and each of them disappears.
//! 3. So from some step on, u ⊆ u′ and d ⊇ d′, and Φ derives f in the other run.
//!
//! For shrink-only facts, the same inclusions u ⊆ u′ and d ⊇ d′ hold, and Φ(u′, d′, z′) ⊆ Φ(u, d, z). So if Φ does not
//! derive f at step t, it does not derive f at later steps. In the other run, it does not derive f from some step on.
//! This is only used for deductive rules.
//!
//! Some relations depend on themselves through deductive rules. Their rules are not inserted, and their deductive rules
//! receive no flags here. So the facts in u and d at a step are known before Φ is evaluated.

use crate::formula::{NoFormula, Script, Vocabulary, apply, constants, variables};
use crate::prover::{Mutation, Prover};
use crate::terms::Term;
use analysis::polarity::Granted;
use analysis::{Flags, Polarity};
use dedalus::mutation::is_planted;
use dedalus::program::{Program, RelationId, Rule, RuleId, RuleKind, When};
use std::collections::BTreeSet;

/// Rules that have a flag if they are taken together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Apparent {
    /// The relation that the rules derive.
    pub relation: RelationId,
    /// The rules.
    pub rules: Vec<RuleId>,
    /// The script whose refutation proves that the derived facts are grow-only.
    pub up: Option<Script>,
    /// The script whose refutation proves that the derived facts are shrink-only.
    pub down: Option<Script>,
}

/// How a formula represents a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reading {
    Constant,
    /// By its deductive rules and its flags.
    Through,
    /// By its flags only.
    Given,
}

/// Searches for rules that together have flags which a single rule lacks, and adds these flags to `granted`. Only
/// relations in `wanted` are considered, and only rules whose literals can hide a flag.
pub fn grant(
    program: &Program,
    polarity: &Polarity,
    wanted: &[bool],
    granted: &mut Granted,
    prover: &mut Prover<'_>,
) -> Vec<Apparent> {
    let deductive = Deductive::of(program);
    let mut deriving: Vec<Vec<RuleId>> = vec![Vec::new(); program.relations.len()];
    for (id, rule) in (0..).map(RuleId).zip(&program.rules) {
        if !rule.is_exact_persistence() {
            deriving[rule.head.relation.0 as usize].push(id);
        }
    }
    let mut found = Vec::new();
    for relation in (0..program.relations.len() as u32).map(RelationId).filter(|r| wanted[r.0 as usize]) {
        // Stop early: in a large program, most of the time is spent on writing scripts.
        if prover.is_spent() {
            break;
        }
        for kind in [RuleKind::Deductive, RuleKind::Inductive, RuleKind::Async] {
            let rules = deriving[relation.0 as usize].iter().copied();
            let rules: Vec<RuleId> = rules.filter(|id| program.rules[id.0 as usize].kind == kind).collect();
            let lack = rules.iter().any(|rule| !polarity.derived(*rule).up);
            if !lack || (kind == RuleKind::Deductive && deductive.cyclic[relation.0 as usize]) {
                continue;
            }
            let mutation = prover.mutation;
            let group = Group { program, mutation, polarity, deductive: &deductive, relation, rules: &rules, kind };
            if !group.may_hide() {
                continue;
            }
            let up = group.shown(true, prover);
            let down = if kind == RuleKind::Deductive { group.shown(false, prover) } else { None };
            let apparent = Apparent { relation, rules: rules.clone(), up, down };
            let (up, down) = (apparent.up.is_some(), apparent.down.is_some());
            if !up && !down {
                continue;
            }
            let flags = Flags { up, down, timed: false, occurs: up };
            let known = &mut granted.rules;
            let new = rules.iter().any(|rule| known[rule.0 as usize].or(flags) != known[rule.0 as usize]);
            rules.iter().for_each(|rule| known[rule.0 as usize] = known[rule.0 as usize].or(flags));
            if new {
                found.push(apparent);
            }
        }
    }
    found
}

/// How relations depend on each other through deductive rules.
struct Deductive {
    /// For each relation, whether it depends on itself.
    cyclic: Vec<bool>,
    /// For each relation, whether it is derived by deductive rules only and has no facts at single steps.
    only: Vec<bool>,
}

impl Deductive {
    fn of(program: &Program) -> Self {
        let count = program.relations.len();
        let mut readers: Vec<Vec<RelationId>> = vec![Vec::new(); count];
        let mut only: Vec<bool> = program.relations.iter().map(|relation| !relation.is_edb()).collect();
        for rule in &program.rules {
            if rule.kind == RuleKind::Deductive {
                rule.reads().for_each(|read| readers[read.0 as usize].push(rule.head.relation));
            } else {
                only[rule.head.relation.0 as usize] = false;
            }
        }
        for (relation, _) in program.given_in_any_instance().filter(|(_, when)| *when != When::Always) {
            only[relation.0 as usize] = false;
        }
        let cyclic = (0..count as u32)
            .map(|start| {
                let mut seen = vec![false; count];
                let mut open = readers[start as usize].clone();
                while let Some(relation) = open.pop() {
                    if !std::mem::replace(&mut seen[relation.0 as usize], true) {
                        open.extend(&readers[relation.0 as usize]);
                    }
                }
                seen[start as usize]
            })
            .collect();
        Deductive { cyclic, only }
    }
}

struct Group<'a> {
    program: &'a Program,
    mutation: Option<Mutation>,
    polarity: &'a Polarity,
    deductive: &'a Deductive,
    relation: RelationId,
    rules: &'a [RuleId],
    kind: RuleKind,
}

impl Group<'_> {
    fn reading(&self, relation: RelationId) -> Reading {
        let flags = self.polarity.flags(relation);
        if flags.is_constant() {
            Reading::Constant
        } else if self.deductive.only[relation.0 as usize] && !self.deductive.cyclic[relation.0 as usize] {
            // Even if the relation has flags, the proof may need its connection to the relations it is derived from.
            Reading::Through
        } else if is_planted(self.mutation, Mutation::Unknowns) && !flags.up && !flags.down {
            Reading::Constant
        } else {
            Reading::Given
        }
    }

    /// Returns whether the rules can have a flag that their single literals do not show. They must negate, join several
    /// atoms, or read relations whose rules are inserted.
    fn may_hide(&self) -> bool {
        let rules = || self.rules.iter().map(|rule| &self.program.rules[rule.0 as usize]);
        rules().any(|rule| !rule.negative.is_empty() || rule.positive.len() > 1)
            || rules().flat_map(Rule::reads).any(|relation| self.reading(relation) == Reading::Through)
    }

    /// Returns the script that proves that the derived facts are grow-only (`up`) or shrink-only. Returns `None` if the
    /// solver does not refute it soon.
    fn shown(&self, up: bool, prover: &mut Prover<'_>) -> Option<Script> {
        let script = self.question(up).ok()?;
        prover.is_soon_refuted(&script).then_some(script)
    }

    fn question(&self, up: bool) -> Result<Script, NoFormula> {
        let program = self.program;
        // The relations that occur in the formula, directly or through inserted rules.
        let mut seen: BTreeSet<RelationId> = BTreeSet::new();
        let mut open: Vec<RelationId> =
            self.rules.iter().flat_map(|rule| program.rules[rule.0 as usize].reads()).collect();
        let defining = |relation: RelationId| program.rules.iter().filter(move |r| r.head.relation == relation);
        while let Some(relation) = open.pop() {
            if seen.insert(relation) && self.reading(relation) == Reading::Through {
                open.extend(defining(relation).flat_map(Rule::reads));
            }
        }
        let through: Vec<RelationId> =
            seen.iter().copied().filter(|relation| self.reading(*relation) == Reading::Through).collect();
        let own = self.rules.iter().map(|rule| &program.rules[rule.0 as usize]);
        let vocabulary =
            Vocabulary::new(program, own.clone().chain(through.iter().flat_map(|relation| defining(*relation))));
        let mut script = vocabulary.preamble();
        let arity = |relation: RelationId| program.relation(relation).arity;
        let name = |moment: &str, relation: RelationId| match self.reading(relation) {
            Reading::Constant => vocabulary.name("fixed", relation),
            _ => vocabulary.name(moment, relation),
        };
        let row = |arity: usize| variables("a", arity);
        for &relation in &seen {
            match self.reading(relation) {
                Reading::Constant => script.predicate(&name("", relation), arity(relation)),
                Reading::Through => {}
                Reading::Given => {
                    script.predicate(&name("early", relation), arity(relation));
                    script.predicate(&name("late", relation), arity(relation));
                }
            }
        }
        for &relation in &through {
            script.predicate(&vocabulary.name("given", relation), arity(relation));
        }
        let columns = arity(self.relation) + usize::from(self.kind == RuleKind::Async);
        for moment in ["early", "late"] {
            let read = |relation: RelationId, arguments: &[Term]| apply(&name(moment, relation), arguments);
            for &relation in &through {
                let formals = row(arity(relation));
                let mut parts = vec![apply(&vocabulary.name("given", relation), &formals)];
                for (index, rule) in defining(relation).enumerate() {
                    let group = vocabulary.name(&format!("group{index}-{moment}"), relation);
                    parts.push(vocabulary.derives(&mut script, rule, &group, &read)?);
                }
                script.definition(&name(moment, relation), arity(relation), Term::any(parts));
            }
            let mut parts = Vec::new();
            for (index, rule) in own.clone().enumerate() {
                let group = vocabulary.name(&format!("derived{index}-{moment}"), self.relation);
                parts.push(vocabulary.derives(&mut script, rule, &group, &read)?);
            }
            script.definition(&vocabulary.name(&format!("derived-{moment}"), self.relation), columns, Term::any(parts));
        }
        script.assert_definitions();
        for &relation in seen.iter().filter(|relation| self.reading(**relation) != Reading::Constant) {
            let flags = self.polarity.flags(relation);
            let formals = row(arity(relation));
            let [early, late] = ["early", "late"].map(|moment| apply(&name(moment, relation), &formals));
            if flags.up {
                script.assert(&early.clone().implies(late.clone()).for_all(&formals));
            }
            if flags.down {
                script.assert(&late.implies(early).for_all(&formals));
            }
        }
        let witness = constants("w", columns);
        script.constants(&witness);
        let derived = |moment: &str| apply(&vocabulary.name(&format!("derived-{moment}"), self.relation), &witness);
        let (before, after) = if up { ("early", "late") } else { ("late", "early") };
        script.assert(&Term::all([derived(before), derived(after).negated()]));
        Ok(script)
    }
}
