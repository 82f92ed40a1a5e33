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
//!
//! **Soundness.** A copy that can have no facts is left out, and its atoms become `false`. But a
//! copy can also be missing because the theory does not cover it, and `false` would then make a law
//! too strong, for example by removing a case from its conclusion. So an atom can only be built
//! from a [`Described`] predicate or a [`StampedMessage`], and a law that lacks one is not stated.

use super::law::{self, Law, before, moments};
use crate::claims::ProofClaim;
use crate::context::Context;
use crate::encoding::{CopyClause, EncodedFacts, StepEncoding, anywhere, truth};
use crate::system::can_describe;
use crate::translate::{
    ClausalProgram, ClauseAtom, ClauseLiteral, NormalClause, Predicate, PredicateId, PredicateKind,
    PredicateSet, Statement,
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
}

/// A local predicate that the theory covers. It has a copy for each [`Stage`] in which it can have
/// facts. Only [`StepTheory::described`] creates this type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Described(PredicateId);

impl Described {
    pub(super) fn id(self) -> PredicateId {
        self.0
    }
}

/// The copies that say in which step a message was sent. Timers and the parts of lattice values
/// have none, although they travel too.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StampedMessage {
    /// It arrives in the step T. A further column has the step that sent it.
    pub delivered: PredicateId,
    /// It was sent before T. Further columns have the sender and its step.
    pub(super) sent: PredicateId,
    /// The same, and it has arrived before T.
    landed: PredicateId,
    /// The same, but it has not.
    pub(super) flying: PredicateId,
}

/// The definitions about steps, for a part of a program.
pub(crate) struct StepTheory<'t> {
    pub(super) context: &'t Context<'t>,
    pub(super) rules: &'t ClausalProgram,
    pub encoding: StepEncoding,
    /// The local predicates that it describes.
    pub local: PredicateSet,
    /// Those that have no facts in any run.
    dead: PredicateSet,
    /// The helpers that leave out columns of what holds in a step.
    pub(super) projections: PredicateSet,
    pub copies: BTreeMap<Stage, EncodedFacts>,
    /// The further copies of messages.
    pub stamped: BTreeMap<PredicateId, StampedMessage>,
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
    pub(crate) fn new(context: &'t Context<'t>, cone: &PredicateSet) -> Self {
        let rules = &context.rules;
        let offers = context.optional_inputs();
        let mut local = cone | &rules.global_cone(offers.clone());
        local.retain(|&predicate| {
            rules[predicate].is_local() && can_describe(rules, &context.structure, predicate)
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
            context,
            rules,
            encoding,
            local: local.clone(),
            dead: rules.dead_predicates(),
            projections: BTreeSet::new(),
            copies: BTreeMap::new(),
            stamped: BTreeMap::new(),
            initial: EncodedFacts::new(),
            omitted: context.omitted,
        };

        for &predicate in &local {
            theory.declare_copies(predicate);
        }
        for predicate in theory.all_described() {
            theory.define_facts(predicate);
            theory.define_effects(predicate);
            theory.define_past(predicate);
        }
        for offer in offers {
            // Without its copies, `describes` refuses every claim.
            let Some(offer) = theory.described(offer) else { continue };
            let row = theory.encoding.row_at(offer.id(), &node);
            let is_taken = theory.at(Stage::Holds, offer, &t, &row);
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
            let cone = self.context.structure.cone([predicate]);
            cone.into_iter().all(|read| self.encoding.is_static(read))
        };
        let mut reads = claim.predicates().into_iter().chain(self.context.optional_inputs());
        reads.all(|read| self.local.contains(&read) || is_static(read))
    }

    /// Returns `None` if the theory does not cover a predicate, and so knows nothing about it.
    pub(super) fn described(&self, predicate: PredicateId) -> Option<Described> {
        self.local.contains(&predicate).then_some(Described(predicate))
    }

    pub(super) fn all_described(&self) -> Vec<Described> {
        self.local.iter().filter_map(|&predicate| self.described(predicate)).collect()
    }

    pub(super) fn declaration(&self, predicate: Described) -> &'t Predicate {
        &self.rules[predicate.id()]
    }

    /// Returns a variable for each column.
    pub(super) fn row(&self, predicate: Described) -> Vec<SmtTerm> {
        self.encoding.row(predicate.id())
    }

    /// Returns the name by which users know a predicate.
    pub(super) fn name(&self, predicate: Described) -> String {
        self.context.names([predicate.id()])
    }

    pub(crate) fn copy(&self, stage: Stage, predicate: PredicateId) -> Option<PredicateId> {
        self.copies.get(&stage)?.get(&predicate).copied()
    }

    /// Returns the literal that a copy has a row at a moment. It is `false` if no run has such a
    /// fact, as for `Next` if no rule with `@next` derives the predicate.
    pub(super) fn at(
        &self,
        stage: Stage,
        predicate: Described,
        moment: &SmtTerm,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        self.encoding.has(self.copy(stage, predicate.id()), &timed(moment, row))
    }

    /// Returns the literal that a message which the step `sent_at` has sent arrives in `step`.
    pub(super) fn delivery(
        &self,
        message: StampedMessage,
        step: &SmtTerm,
        row: &[SmtTerm],
        sent_at: &SmtTerm,
    ) -> ClauseLiteral {
        let row = [row, std::slice::from_ref(sent_at)].concat();
        self.encoding.atom(message.delivered, &timed(step, &row))
    }

    /// Returns the literal that the node of a step has a fact for its next step.
    pub(super) fn carries(
        &self,
        predicate: Described,
        step: &SmtTerm,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        let stage = if self.declaration(predicate).is_kept { Stage::Carried } else { Stage::Next };
        self.at(stage, predicate, step, row)
    }

    pub(super) fn is_initial(&self, predicate: Described, row: &[SmtTerm]) -> ClauseLiteral {
        self.encoding.has(self.initial.get(&predicate.id()), row)
    }

    pub(super) fn step(&self, step: &SmtTerm, node: &SmtTerm) -> ClauseLiteral {
        self.encoding.atom(self.steps, &[step.clone(), node.clone()])
    }

    pub(super) fn number(&self, step: &SmtTerm, number: &SmtTerm) -> ClauseLiteral {
        self.encoding.atom(self.numbers, &[step.clone(), number.clone()])
    }

    pub(crate) fn moment(&self, moment: &SmtTerm) -> ClauseLiteral {
        self.encoding.atom(self.moments, std::slice::from_ref(moment))
    }

    pub(super) fn chance(&self, step: &SmtTerm) -> ClauseLiteral {
        self.encoding.atom(self.chances, std::slice::from_ref(step))
    }

    pub(super) fn is_explored(&self, step: &SmtTerm) -> ClauseLiteral {
        self.encoding.atom(self.explored, std::slice::from_ref(step))
    }

    pub(super) fn takes_input(&self, step: &SmtTerm, node: &SmtTerm) -> ClauseLiteral {
        self.encoding.atom(self.inputs, &[step.clone(), node.clone()])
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
        let prefix = format!("{subject}.{}", self.rules[predicate].name);
        law::numbered(&prefix, AxiomSource::Runs, laws)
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
        if clause.is_async() {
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
        let declaration = &self.rules[predicate];
        let has_clauses = |kind| !self.clauses(predicate, kind).is_empty();
        let is_derived = declaration.kind == Derived;
        let is_scheduled = self.rules.clauses_of(predicate).any(|clause| clause.step > Some(1));
        plant_bug!(self.omitted, "numbered idle step", is_scheduled = false);
        let is_stamped = declaration.is_message() && !declaration.is_part;
        let is_gained = declaration.arrival.is_some() || has_clauses(RuleKind::Deductive);

        let [t, sent_at] = moments();
        let stamp = [anywhere(self.rules), sent_at];
        let stages = [
            (Holds, true, if is_derived { Derived } else { Input }),
            (Arrived, declaration.arrival.is_some(), if is_stamped { Derived } else { Input }),
            (Fresh, declaration.is_kept && is_gained, Derived),
            (Next, has_clauses(RuleKind::Inductive), Derived),
            (Carried, declaration.is_kept, Derived),
            (Sent, declaration.is_message_or_timer(), Derived),
            (Stored, self.rules.has_state(predicate), Input),
            // We do not know which events an idle step has, nor its number.
            (Idle, true, if is_derived && !is_scheduled { Derived } else { Input }),
            (Ever, true, Derived),
        ];
        let row = self.encoding.row(predicate);
        let columns = timed(&t, &row);
        for (stage, _, kind) in stages.into_iter().filter(|(_, can_have_facts, _)| *can_have_facts)
        {
            let copy =
                self.encoding.declare_named(&copy_name(stage, &declaration.name), kind, &columns);
            self.copies.entry(stage).or_default().insert(predicate, copy);
        }

        if is_stamped {
            let mut declare = |prefix: &str, kind, extra: &[SmtTerm]| {
                let name = format!("{prefix}!{}", declaration.name);
                self.encoding.declare_named(&name, kind, &[&columns, extra].concat())
            };
            let message = StampedMessage {
                delivered: declare("delivered", Input, &stamp[1..]),
                sent: declare("stamped", Derived, &stamp),
                landed: declare("landed", Derived, &stamp),
                flying: declare("flying", Derived, &stamp),
            };
            self.stamped.insert(predicate, message);
        }

        for clause in self.rules.clauses_of(predicate).filter(|clause| clause.step == Some(1)) {
            let (copy, _) = self.helper(&format!("initial!{}", declaration.name), Derived, &row);
            let fact = self.encoding.instantiate(clause, &stamp[0], &EncodedFacts::new());
            self.encoding.add_clause(copy, fact);
            self.initial.insert(predicate, copy);
        }
    }

    /// Adds a clause for a copy, if it exists and is one that clauses define.
    fn define(&mut self, stage: Stage, predicate: Described, clause: CopyClause) {
        if let Some(copy) = self.copy(stage, predicate.id())
            && self.encoding.rules[copy].is_derived()
        {
            self.define_copy(copy, clause);
        }
    }

    fn define_copy(&mut self, copy: PredicateId, (row, body): CopyClause) {
        let [t] = moments();
        let clause = self.without_wildcards((timed(&t, &row), body));
        self.encoding.add_clause(copy, clause);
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
                    self.encoding.rules[atom.predicate].name,
                    columns.iter().join("-")
                );
                let (projection, is_new) =
                    self.helper(&name, PredicateKind::Derived, &select(&whole));
                if is_new {
                    let source = vec![
                        self.step(&whole[0], &whole[1]),
                        self.encoding.atom(atom.predicate, &whole),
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
    fn define_facts(&mut self, predicate: Described) {
        use Stage::*;
        let declaration = self.declaration(predicate);
        if let PredicateKind::Aggregate(function, members) = declaration.kind {
            for copies in [&self.copies[&Holds], &self.copies[&Idle]] {
                self.encoding.rules.predicates[copies[&predicate.id()]].kind =
                    PredicateKind::Aggregate(function, copies[&members]);
            }
        }

        let [t, sent_at] = moments();
        let row = self.row(predicate);
        if let Some(&message) = self.stamped.get(&predicate.id()) {
            let body = vec![self.delivery(message, &t, &row, &sent_at)];
            self.define(Arrived, predicate, (row.clone(), body));
        }

        let fact = |stage| self.at(stage, predicate, &t, &row);
        let gained = if declaration.is_kept { Fresh } else { Holds };
        let sources = [
            (gained, vec![fact(Arrived)]),
            (Holds, vec![self.step(&t, &row[0]), fact(Stored)]),
            (Holds, vec![fact(Fresh)]),
            (Idle, vec![self.moment(&t), fact(Stored)]),
        ];
        for (stage, body) in sources {
            self.define(stage, predicate, (row.clone(), body));
        }

        let node = anywhere(self.rules);
        for clause in self.clauses(predicate.id(), RuleKind::Deductive) {
            self.define(gained, predicate, self.firing(clause, &node));

            let (head, mut body) = self.encoding.instantiate(clause, &node, &self.copies[&Idle]);
            body.insert(0, self.moment(&t));
            self.define(Idle, predicate, (head, body));
        }
    }

    /// Defines what a step stores and sends.
    fn define_effects(&mut self, predicate: Described) {
        use Stage::*;
        for (kind, stage) in [(RuleKind::Inductive, Next), (RuleKind::Async, Sent)] {
            for clause in self.clauses(predicate.id(), kind) {
                self.define(stage, predicate, self.firing(clause, &anywhere(self.rules)));
            }
        }

        let [t] = moments();
        let row = self.row(predicate);
        for source in [Holds, Next] {
            let body = vec![self.at(source, predicate, &t, &row)];
            self.define(Carried, predicate, (row.clone(), body));
        }
    }

    /// Defines what lemmas call `ever`, `sent` and `flying`.
    fn define_past(&mut self, predicate: Described) {
        use Stage::*;
        let [t, u, v] = moments();
        let row = self.row(predicate);
        let fact = |stage, moment| self.at(stage, predicate, moment, &row);
        let is_sent = fact(Sent, &u);
        for body in [
            vec![self.moment(&t), fact(Stored, &t)],
            vec![self.moment(&t), fact(Holds, &u), before(&u, &t)],
        ] {
            self.define(Ever, predicate, (row.clone(), body));
        }

        let Some(&message) = self.stamped.get(&predicate.id()) else { return };
        let StampedMessage { sent, landed, flying, .. } = message;
        let sender = anywhere(self.rules);
        let stamped = [&row[..], &[sender.clone(), u.clone()]].concat();
        let has = |copy| self.encoding.atom(copy, &timed(&t, &stamped));
        let definitions = [
            (sent, vec![is_sent, self.step(&u, &sender), before(&u, &t)]),
            (landed, vec![has(sent), self.delivery(message, &v, &row, &u), before(&v, &t)]),
            (flying, vec![has(sent), !has(landed)]),
        ];
        for (copy, mut body) in definitions {
            body.insert(0, self.moment(&t));
            self.define_copy(copy, (stamped.clone(), body));
        }
    }

    /// In an encoding, an event means "at some time", which would change the meaning of the
    /// assumptions about steps. They become trivial, and [`super::history`] states them anew.
    fn drop_timed_assumptions(&mut self) {
        for (_, statement) in &mut self.encoding.rules.assumptions {
            let is_timed = match statement {
                Statement::Key(input, _) => {
                    plant_bug!(self.omitted, "keys of steps", continue);
                    !self.rules[*input].is_static()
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
