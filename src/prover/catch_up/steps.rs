//! What the rules compute in any step of either run.
//!
//! Each local predicate gets several *copies*, one for each [`Stage`], whose first column is a
//! [moment](super::law). For example, `keep seen; seen(X) :- add(X);` becomes
//!
//! ```text
//! fresh.seen(T, N, X) :- step(T, N), holds.add(T, N, X);
//! holds.seen(T, N, X) :- fresh.seen(T, N, X);
//! holds.seen(T, N, X) :- step(T, N), stored.seen(T, N, X);
//! ```
//!
//! What is stored and what arrives has no definition. Only the laws of [`super::history`] say
//! something about it.

use super::law::{self, Law, before, moments};
use crate::claims::{ProofClaim, Prover};
use crate::counterexample::relation_names;
use crate::induction::encoding::{CopyClause, EncodedFacts, StepEncoding, anywhere, truth};
use crate::induction::system::can_describe;
use crate::translate::rules::{
    ArrivalKind, ClausalProgram, ClauseAtom, ClauseLiteral, NormalClause, PredicateId,
    PredicateKind, Statement, TimeDomain,
};
use dedalus::plant_bug;
use dedalus::program::RuleKind;
use itertools::Itertools as _;
use smt::terms::{AxiomSource, SmtTerm};
use std::collections::{BTreeMap, BTreeSet};

/// What a copy says about a fact at the moment T. Those up to `Sent` hold only if T is a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// It holds in the step.
    Holds,
    /// It arrives, as a message, a timer or an input.
    Arrived,
    /// It is a message that arrives. A further column has the step that sent it.
    Delivered,
    /// It is kept, and arrives or is deduced, whether or not it was there before.
    Fresh,
    /// A rule with `@next` derives it.
    Next,
    /// It is kept, and the node has it for its next step.
    Carried,
    /// A rule with `@async` derives it, and its addressee exists.
    Sent,
    /// Its node carries it, after all steps before T. At first, these are the facts with `@1`.
    Stored,
    /// It would hold if its node took a step now, and received nothing.
    Idle,
    /// It is stored, or has held before T.
    Ever,
    /// It was sent before T. Further columns have the sender and its step.
    Stamped,
    /// The same, and it has arrived before T.
    Landed,
    /// The same, but it has not.
    Flying,
}

/// The definitions about steps, for a part of a program.
pub(crate) struct StepTheory<'t> {
    pub(super) prover: &'t Prover<'t>,
    pub(super) rules: &'t ClausalProgram,
    pub encoding: StepEncoding,
    /// The local predicates that it describes.
    pub local: BTreeSet<PredicateId>,
    /// Those that have no facts in any run.
    dead: BTreeSet<PredicateId>,
    /// The helpers that leave out columns of what holds in a step.
    pub(super) projections: BTreeSet<PredicateId>,
    pub copies: BTreeMap<Stage, EncodedFacts>,
    /// For each stored predicate, a copy without a moment that has its facts with `@1`.
    initial: EncodedFacts,
    /// `step(T, N)`: the node N takes the step T.
    pub steps: PredicateId,
    /// `number(T, K)`: it is step K of that node.
    pub numbers: PredicateId,
    /// `moment(T)` is always true, and only binds T.
    pub moments: PredicateId,
    /// `chance(T)` is always true too. It marks the steps in which the second run may well catch
    /// up.
    pub chances: PredicateId,
    /// So is `explored(T)`, which makes the solver derive all that it can in the step.
    explored: PredicateId,
    /// `input(T, N)`: in the step T, the node N gets a fact from a `may` rule.
    pub(super) inputs: PredicateId,
    /// The name of the side condition that a test leaves out.
    pub(super) omitted: Option<&'static str>,
}

impl<'t> StepTheory<'t> {
    /// Describes the local predicates in `cone`, which must include all that they depend on.
    pub(crate) fn new(prover: &'t Prover<'t>, cone: &BTreeSet<PredicateId>) -> Self {
        let rules = &prover.rules;
        let offers = prover.optional_inputs();
        let mut local = cone | &prover.global_cone(offers.clone());
        local.retain(|&predicate| {
            rules.predicates[predicate].time == TimeDomain::Local
                && can_describe(rules, &prover.structure, predicate)
        });

        let mut encoding = StepEncoding::new(rules.clone());
        let [t, number] = moments();
        let node = anywhere(rules);
        let step = [t.clone(), node.clone()];
        let mut theory = StepTheory {
            steps: encoding.declare_named("is-step", PredicateKind::Input, &step),
            numbers: encoding.declare_named(
                "has-number",
                PredicateKind::Input,
                &[t.clone(), number],
            ),
            moments: encoding.declare_named("is-moment", PredicateKind::Input, &step[..1]),
            chances: encoding.declare_named("is-chance", PredicateKind::Input, &step[..1]),
            explored: encoding.declare_named("is-explored", PredicateKind::Input, &step[..1]),
            inputs: encoding.declare_named("takes-input", PredicateKind::Derived, &step),
            prover,
            rules,
            encoding,
            local: local.clone(),
            dead: rules.dead_predicates(),
            projections: BTreeSet::new(),
            copies: BTreeMap::new(),
            initial: EncodedFacts::new(),
            omitted: prover.limits.skipped_obligation,
        };

        for &predicate in &local {
            theory.declare_copies(predicate);
        }
        for &predicate in &local {
            theory.define_facts(predicate);
            theory.define_effects(predicate);
            theory.define_past(predicate);
        }
        for offer in offers {
            let is_taken =
                theory.at(Stage::Holds, offer, &t, &theory.encoding.row_at(offer, &node));
            theory.encoding.add_clause(theory.inputs, (step.to_vec(), vec![is_taken]));
        }
        theory.drop_timed_assumptions();
        theory
    }

    /// Whether a claim is only about static predicates and those that have copies. So must all
    /// inputs be, since any of them counts for the partner of a step.
    pub(super) fn describes(&self, claim: &ProofClaim) -> bool {
        // A lemma may read a static helper for "at some time", which differs between runs.
        let is_static = |predicate| {
            let cone = self.prover.structure.cone([predicate]);
            cone.into_iter().all(|read| self.encoding.is_static(read))
        };
        let mut reads = claim.predicates().into_iter().chain(self.prover.optional_inputs());
        reads.all(|read| self.local.contains(&read) || is_static(read))
    }

    pub(crate) fn copy(&self, stage: Stage, predicate: PredicateId) -> Option<PredicateId> {
        self.copies.get(&stage)?.get(&predicate).copied()
    }

    /// Returns the literal that a copy has a row at a moment. It is `false` if the predicate cannot
    /// have such facts.
    pub(super) fn at(
        &self,
        stage: Stage,
        predicate: PredicateId,
        moment: &SmtTerm,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        self.encoding.has(self.copy(stage, predicate).as_ref(), &timed(moment, row))
    }

    /// Returns the literal that the node of a step has a fact for its next step.
    pub(super) fn carries(
        &self,
        predicate: PredicateId,
        step: &SmtTerm,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        let stage =
            if self.rules.predicates[predicate].is_kept { Stage::Carried } else { Stage::Next };
        self.at(stage, predicate, step, row)
    }

    pub(super) fn is_initial(&self, predicate: PredicateId, row: &[SmtTerm]) -> ClauseLiteral {
        self.encoding.has(self.initial.get(&predicate), row)
    }

    pub(super) fn step(&self, step: &SmtTerm, node: &SmtTerm) -> ClauseLiteral {
        self.encoding.has(Some(&self.steps), &[step.clone(), node.clone()])
    }

    pub(super) fn number(&self, step: &SmtTerm, number: &SmtTerm) -> ClauseLiteral {
        self.encoding.has(Some(&self.numbers), &[step.clone(), number.clone()])
    }

    pub(crate) fn moment(&self, moment: &SmtTerm) -> ClauseLiteral {
        self.encoding.has(Some(&self.moments), std::slice::from_ref(moment))
    }

    pub(super) fn chance(&self, step: &SmtTerm) -> ClauseLiteral {
        self.encoding.has(Some(&self.chances), std::slice::from_ref(step))
    }

    pub(super) fn is_explored(&self, step: &SmtTerm) -> ClauseLiteral {
        self.encoding.has(Some(&self.explored), std::slice::from_ref(step))
    }

    pub(super) fn takes_input(&self, step: &SmtTerm, node: &SmtTerm) -> ClauseLiteral {
        self.encoding.has(Some(&self.inputs), &[step.clone(), node.clone()])
    }

    /// Returns variables for the columns of a predicate that differ from those of
    /// [`StepEncoding::row`], except in the columns `shared`.
    pub(super) fn other_row(&self, predicate: PredicateId, shared: &[usize]) -> Vec<SmtTerm> {
        let first = self.encoding.row(predicate);
        let mut second = self.rules.generic_atom(predicate, "Y.").arguments;
        for &column in shared {
            second[column] = first[column].clone();
        }
        second
    }

    /// Returns a predicate with this name, and whether it had to be declared.
    pub(super) fn helper(
        &mut self,
        name: &str,
        kind: PredicateKind,
        row: &[SmtTerm],
    ) -> (PredicateId, bool) {
        let known = self.encoding.rules.predicates_where(|helper| helper.name == name).next();
        (known.unwrap_or_else(|| self.encoding.declare_named(name, kind, row)), known.is_none())
    }

    /// Names laws after their subject and a predicate, so that no other predicate changes a name.
    pub(super) fn about(&self, subject: &str, predicate: PredicateId, laws: Vec<Law>) -> Vec<Law> {
        let prefix = format!("{subject}.{}", self.rules.predicates[predicate].name);
        law::numbered(&prefix, AxiomSource::Runs, laws)
    }

    pub(super) fn names(&self, predicates: impl IntoIterator<Item = PredicateId>) -> String {
        relation_names(self.prover.task.program, self.rules, predicates)
    }

    /// Returns the head of a clause, and the body by which `node` applies it in the step that the
    /// first of [`moments`] stands for.
    pub(super) fn firing(&self, clause: &NormalClause, node: &SmtTerm) -> CopyClause {
        let [t] = moments();
        let (head, mut body) = self.encoding.instantiate(clause, node, &self.copies[&Stage::Holds]);
        body.retain(|literal| *literal != self.encoding.is_node(node));
        body.insert(0, self.step(&t, node));
        if let Some(number) = clause.step {
            body.push(self.number(&t, &SmtTerm::integer(number.try_into().unwrap_or(i64::MAX))));
        }
        if clause.kind == RuleKind::Async {
            body.push(self.encoding.is_node(&head[0]));
        }
        (head, body)
    }

    /// Returns the clauses of one kind that can fire, without the facts with `@1`.
    pub(super) fn clauses(&self, predicate: PredicateId, kind: RuleKind) -> Vec<&'t NormalClause> {
        let clauses =
            self.rules.clauses_of(predicate).filter(|clause| !clause.needs_any(&self.dead));
        clauses.filter(|clause| clause.kind == kind && clause.step != Some(1)).collect()
    }

    fn declare_copies(&mut self, predicate: PredicateId) {
        use PredicateKind::{Derived, Input};
        use Stage::*;
        let declaration = &self.rules.predicates[predicate];
        let has_clauses = |kind| !self.clauses(predicate, kind).is_empty();
        let is_derived = declaration.kind == Derived;
        let is_scheduled = self.rules.clauses_of(predicate).any(|clause| clause.step > Some(1));
        plant_bug!(self.omitted, "numbered idle step", is_scheduled = false);
        let is_stamped = declaration.arrival == Some(ArrivalKind::Message) && !declaration.is_part;
        let is_gained = declaration.arrival.is_some() || has_clauses(RuleKind::Deductive);

        let [t, sent_at] = moments();
        let stamp = [anywhere(self.rules), sent_at];
        let stages: [(Stage, bool, PredicateKind, &[SmtTerm]); _] = [
            (Holds, true, if is_derived { Derived } else { Input }, &[]),
            (Arrived, declaration.arrival.is_some(), if is_stamped { Derived } else { Input }, &[]),
            (Delivered, is_stamped, Input, &stamp[1..]),
            (Fresh, declaration.is_kept && is_gained, Derived, &[]),
            (Next, has_clauses(RuleKind::Inductive), Derived, &[]),
            (Carried, declaration.is_kept, Derived, &[]),
            (Sent, declaration.is_message_or_timer(), Derived, &[]),
            (Stored, self.rules.has_state(predicate), Input, &[]),
            // We do not know which events an idle step has, nor its number.
            (Idle, true, if is_derived && !is_scheduled { Derived } else { Input }, &[]),
            (Ever, true, Derived, &[]),
            (Stamped, is_stamped, Derived, &stamp),
            (Landed, is_stamped, Derived, &stamp),
            (Flying, is_stamped, Derived, &stamp),
        ];
        let row = self.encoding.row(predicate);
        for (stage, _, kind, extra) in stages.into_iter().filter(|(_, exists, ..)| *exists) {
            let columns = [&timed(&t, &row), extra].concat();
            let copy =
                self.encoding.declare_named(&copy_name(stage, &declaration.name), kind, &columns);
            self.copies.entry(stage).or_default().insert(predicate, copy);
        }

        for clause in self.rules.clauses_of(predicate).filter(|clause| clause.step == Some(1)) {
            let (copy, _) = self.helper(&format!("initial!{}", declaration.name), Derived, &row);
            let fact = self.encoding.instantiate(clause, &stamp[0], &EncodedFacts::new());
            self.encoding.add_clause(copy, fact);
            self.initial.insert(predicate, copy);
        }
    }

    /// Adds a clause for a copy, if it exists and is one that clauses define.
    fn define(&mut self, stage: Stage, predicate: PredicateId, (row, body): CopyClause) {
        let [t] = moments();
        if let Some(copy) = self.copy(stage, predicate)
            && self.encoding.rules.predicates[copy].kind == PredicateKind::Derived
        {
            let clause = self.without_wildcards((timed(&t, &row), body));
            self.encoding.add_clause(copy, clause);
        }
    }

    /// Replaces each atom of a step that has a `_` by a projection. The solver then invents one
    /// value for it, instead of another whenever the rule fires.
    fn without_wildcards(&mut self, (head, mut body): CopyClause) -> CopyClause {
        // A clause with just one atom besides its step is a projection already.
        if body.iter().filter_map(ClauseLiteral::atom).count() <= 2 {
            return (head, body);
        }

        let mut occurrences = Vec::new();
        for term in body.iter().flat_map(ClauseLiteral::terms).chain(&head) {
            term.visit(&mut |part| occurrences.extend(part.is_variable().then(|| part.clone())));
        }
        let is_used =
            |term: &SmtTerm| occurrences.iter().filter(|&other| other == term).count() != 1;

        for literal in &mut body {
            if let ClauseLiteral::Positive(atom) = literal
                && self.copies[&Stage::Holds].values().contains(&atom.predicate)
                && !atom.arguments.iter().all(is_used)
            {
                let columns = Vec::from_iter(atom.arguments.iter().positions(is_used));
                let select = |row: &[SmtTerm]| {
                    Vec::from_iter(columns.iter().map(|&column| row[column].clone()))
                };
                let whole = timed(&atom.arguments[0], &self.encoding.row(atom.predicate)[1..]);
                let name = format!(
                    "{}!{}",
                    self.encoding.rules.predicates[atom.predicate].name,
                    columns.iter().join("-")
                );
                let (projection, is_new) =
                    self.helper(&name, PredicateKind::Derived, &select(&whole));
                if is_new {
                    let source = vec![
                        self.step(&whole[0], &whole[1]),
                        self.encoding.has(Some(&atom.predicate), &whole),
                    ];
                    self.encoding.add_clause(projection, (select(&whole), source));
                    self.projections.insert(projection);
                }
                *atom = ClauseAtom { predicate: projection, arguments: select(&atom.arguments) };
            }
        }
        (head, body)
    }

    /// Defines what holds in a real step, and in an idle one.
    fn define_facts(&mut self, predicate: PredicateId) {
        use Stage::*;
        let declaration = &self.rules.predicates[predicate];
        if let PredicateKind::Aggregate(function, members) = declaration.kind {
            for copies in [&self.copies[&Holds], &self.copies[&Idle]] {
                self.encoding.rules.predicates[copies[&predicate]].kind =
                    PredicateKind::Aggregate(function, copies[&members]);
            }
        }

        let [t, sent_at] = moments();
        let row = self.encoding.row(predicate);
        let fact = |stage| self.at(stage, predicate, &t, &row);
        let gained = if declaration.is_kept { Fresh } else { Holds };
        let sources = [
            (Arrived, vec![self.at(Delivered, predicate, &t, &[&row[..], &[sent_at]].concat())]),
            (gained, vec![fact(Arrived)]),
            (Holds, vec![self.step(&t, &row[0]), fact(Stored)]),
            (Holds, vec![fact(Fresh)]),
            (Idle, vec![self.moment(&t), fact(Stored)]),
        ];
        for (stage, body) in sources {
            self.define(stage, predicate, (row.clone(), body));
        }

        let node = anywhere(self.rules);
        for clause in self.clauses(predicate, RuleKind::Deductive) {
            self.define(gained, predicate, self.firing(clause, &node));

            let (head, mut body) = self.encoding.instantiate(clause, &node, &self.copies[&Idle]);
            body.insert(0, self.moment(&t));
            self.define(Idle, predicate, (head, body));
        }
    }

    /// Defines what a step stores and sends.
    fn define_effects(&mut self, predicate: PredicateId) {
        use Stage::*;
        for (kind, stage) in [(RuleKind::Inductive, Next), (RuleKind::Async, Sent)] {
            for clause in self.clauses(predicate, kind) {
                self.define(stage, predicate, self.firing(clause, &anywhere(self.rules)));
            }
        }

        let [t] = moments();
        let row = self.encoding.row(predicate);
        for source in [Holds, Next] {
            let body = vec![self.at(source, predicate, &t, &row)];
            self.define(Carried, predicate, (row.clone(), body));
        }
    }

    /// Defines what lemmas call `ever`, `sent` and `flying`.
    fn define_past(&mut self, predicate: PredicateId) {
        use Stage::*;
        let [t, u, v] = moments();
        let row = self.encoding.row(predicate);
        let sender = anywhere(self.rules);
        let stamped = [&row[..], &[sender.clone(), u.clone()]].concat();
        let delivery = [&row[..], std::slice::from_ref(&u)].concat();
        let at = |stage, moment, row| self.at(stage, predicate, moment, row);

        let definitions = [
            (Ever, &row, vec![at(Stored, &t, &row)]),
            (Ever, &row, vec![at(Holds, &u, &row), before(&u, &t)]),
            (Stamped, &stamped, vec![at(Sent, &u, &row), self.step(&u, &sender), before(&u, &t)]),
            (
                Landed,
                &stamped,
                vec![at(Stamped, &t, &stamped), at(Delivered, &v, &delivery), before(&v, &t)],
            ),
            (Flying, &stamped, vec![at(Stamped, &t, &stamped), !at(Landed, &t, &stamped)]),
        ];
        for (stage, row, mut body) in definitions {
            body.insert(0, self.moment(&t));
            self.define(stage, predicate, (row.clone(), body));
        }
    }

    /// In an encoding, an event means "at some time", which would change the meaning of the
    /// assumptions about steps. They become trivial, and [`super::history`] states them anew.
    fn drop_timed_assumptions(&mut self) {
        for (_, statement) in &mut self.encoding.rules.assumptions {
            let is_timed = match statement {
                Statement::Key(input, _) => {
                    plant_bug!(self.omitted, "keys of steps", continue);
                    self.rules.predicates[*input].time != TimeDomain::Static
                }
                Statement::Once(_) | Statement::Serial { .. } | Statement::AllSerial => true,
                _ => false,
            };
            if is_timed {
                *statement = Statement::Never(vec![truth(false)]);
            }
        }
    }
}

/// Returns the name of a copy. No predicate of a program has a `!` in its name.
pub(crate) fn copy_name(stage: Stage, predicate: &str) -> String {
    format!("{}!{predicate}", format!("{stage:?}").to_lowercase())
}

/// Puts a moment in front of a row.
pub(super) fn timed(moment: &SmtTerm, row: &[SmtTerm]) -> Vec<SmtTerm> {
    [std::slice::from_ref(moment), row].concat()
}
