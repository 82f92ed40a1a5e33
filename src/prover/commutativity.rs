//! Proves convergence and confluence from updates that commute (after Shapiro et al. 2011, §2, and
//! Gomes et al. 2017, §4).
//!
//! The *updates* are some predicates whose facts arrive, and the *slice* is the carried state on
//! which the question depends if nothing else does. F(s, B) is the slice after a step from s in
//! which exactly the updates B arrive. A result may be latched a step or two late, so states are
//! compared after that many idle steps: s ≈ z means that N(s) = N(z), where N takes these steps.
//!
//! This file shows that the slice is a function of the updates that a node applies, and [`ways`]
//! shows who applies which. Below, a and b are updates of the run, and s is any *reordered* state:
//! one that satisfies *idle*, and those parts of the invariant that every update preserves. Real
//! states are among them.
//!
//! | Name | Obligation |
//! |---|---|
//! | *idle* | F(s, ∅) ≈ s holds in the first state, and real steps and single updates preserve it. |
//! | *echo* | A real step leaves a slice ≈ F(s, B), where B is what it *applies*: what it receives, and perhaps what it sends. |
//! | *peel* | F(s, B ∪ {a}) ≈ F(F(s, a), B), if a ∉ B and a real step applies all of these. |
//! | *lag* | F(s, a) ≈ F(N(s), a), so F respects ≈. |
//! | *rest* | A late step whose result is ≈ s has the result F(s, ∅), so a few of them lead to N(s). |
//! | *swap* | F(F(s, a), b) ≈ F(F(s, b), a) |
//! | *again* | F(F(s, a), a) ≈ F(s, a) |
//! | *finite* | A run has finitely many different updates. |
//! | *view* | A late step that leaves the slice unchanged has the same facts as the idle step of F. |
//! | *snapshot* | If a step applies what it sends: so has a late idle step from N(s), even if it changes the slice. |
//!
//! **Lemma.** From some step on, the slice of a node is N(fold(H)), where fold applies the set H of
//! all its updates in any order. This state *absorbs* each update in H, and all steps and snapshots
//! show the facts of the idle step from it.
//!
//! *Proof.* Batches are finite, so *echo*, *peel* and *idle* turn each step into a sequence of
//! single updates. *Swap* reorders the sequence, and *again* removes repetitions. By *finite*, H
//! stops growing, after which *rest* and *view* apply. A snapshot also reads idle steps that the
//! run need not take. They apply nothing and so satisfy *view*, unless they can start an operation.
//! ∎
//!
//! **Counted updates.** A counter fails *again*. But if finitely many copies are sent and each is
//! applied once, the lemma holds for the multiset of copies. Under `fifo`, two nodes moreover apply
//! the copies of one sender in the same order. Their sequences are then linear extensions of one
//! partial order, so *swap* is needed only for copies from different senders, or from one step.
//!
//! The choice of updates and slice needs no argument, because *echo* and *view* compare F with the
//! real steps.

mod dissemination;
mod slices;

use crate::claims::Prover;
use crate::induction::encoding::{Encoding, State, equal};
use crate::induction::system::{BEFORE, START, System};
use crate::induction::{Induction, Obligation};
use crate::smt::terms::{Source, Term};
use crate::translate::rules::{Atom, Literal};
use dedalus::mutation::is_planted;
use dedalus::program::cube::Aspect;
use slices::{Plan, Way};
pub use slices::{basis, brief, is_role};
use std::collections::BTreeSet;

/// Which of the updates that a replica sends to another one it applies in the same step.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Own {
    None,
    /// Those that it does not also send to itself.
    Unsent,
    All,
}

/// An attempt with one plan. Its methods return `None` as soon as an obligation fails.
struct Attempt<'a, 'i, 'p> {
    induction: &'a mut Induction<'i, 'p>,
    system: &'a System,
    plan: &'a Plan,
    /// The guard for a step of the actor, and a second replica.
    here: Atom,
    peer: Term,
}

impl Prover<'_> {
    /// Tries to prove `finally`, `finally never` or the claim `Late` by this rule. Each obligation
    /// may spend `allowance` on guesses.
    pub fn prove_commuting(&mut self, claim: usize, allowance: u64) {
        let Some(mut induction) =
            (self.entries[claim].may_commute && !self.is_proved(claim) && !self.is_spent())
                .then(|| self.induction(Some(claim)))
                .flatten()
        else {
            return;
        };

        let mut best = (0, None);
        let limit = induction.prover.limits.work;
        let reserve = (limit - induction.prover.work) / 4;
        let plans = slices::plans(&induction, claim);
        for (index, plan) in plans.iter().enumerate() {
            // A longer lag helps only with *idle*, which comes first.
            if plan.lag > 0 && induction.progress > 0 {
                continue;
            }
            // The last plan must get some work too.
            induction.prover.limits.work =
                if plans[index + 1..].iter().any(|plan| plan.way == Way::Growth) {
                    limit - reserve
                } else {
                    limit
                };
            induction.restart(index);
            induction.allowance = if plan.way == plans[0].way { allowance } else { allowance / 3 };
            if let Some(reason) = induction.follow_plan(claim) {
                self.entries[claim].evidence = Some(induction.evidence(Vec::new()));
                self.entries[claim].reason = Some(reason);
                return;
            }
            // Of the plans for the most promising way, the one that came furthest says best what is
            // missing.
            let story = induction.story.take();
            if best.1.is_none() || plan.way == plans[0].way && induction.progress > best.0 {
                best = (induction.progress, story);
            }
        }
        // Only *agree* can profit from what the axioms about runs prove later.
        self.entries[claim].may_commute = induction.lacks_agreement;
        self.entries[claim].story = best.1;
    }
}

impl Induction<'_, '_> {
    /// Requires all obligations of the plan in the outline. If they hold, returns why the claim
    /// does, in words.
    pub fn follow_plan(&mut self, claim: usize) -> Option<String> {
        let plan = slices::plans(self, claim).into_iter().nth(self.outline.plan)?;
        let system = self.system.clone();
        self.progress = 0;
        let aspects = &[Aspect::Flying, Aspect::Kept, Aspect::Sent, Aspect::Happened];
        self.aspects =
            if plan.way == Way::Gossip || plan.is_unfiltered { aspects } else { &aspects[1..] };
        let peer = Term::apply("peer", Vec::new(), system.actor.sort());
        let mut attempt = Attempt {
            induction: self,
            system: &system,
            plan: &plan,
            here: system.encoding.at(&system.actor),
            peer,
        };
        attempt.induction.updates = plan.updates.iter().map(|&at| attempt.updated(at)).collect();
        match plan.way {
            Way::Operations => attempt.by_operations(),
            Way::Gossip => attempt.by_gossip(),
            Way::Growth => attempt.by_growth(),
            Way::Runs => attempt.by_runs(),
        }
    }
}

impl Attempt<'_, '_, '_> {
    /// Whether a test has switched off the obligation with this name.
    fn skips(&self, name: &str) -> bool {
        is_planted(self.induction.prover.limits.without, name)
    }

    /// Tries obligations that may fail without harm, so they are not worth any guesses and leave no
    /// trace if they do.
    fn probe(&mut self, obligations: impl FnOnce(&mut Self) -> Option<()>) -> bool {
        let allowance = std::mem::take(&mut self.induction.allowance);
        let (story, dropped) = (self.induction.story.take(), self.induction.dropped.clone());
        let parts = self.induction.outline.parts.clone();
        let holds = obligations(self).is_some();
        self.induction.outline.parts.extend(parts);
        self.induction.allowance = allowance;
        self.induction.story = story;
        self.induction.dropped = dropped;
        holds
    }

    /// Requires a condition on the form of the rules.
    fn check(&mut self, name: &str, title: &str, holds: bool) -> Option<()> {
        if holds || self.skips(name) {
            return Some(());
        }
        self.induction.story = Some(crate::Story::failed(title));
        None
    }

    /// Requires that a query has no model.
    fn refute(&mut self, name: &str, title: &str, query: Obligation) -> Option<()> {
        (self.skips(name)
            || self.induction.require(Obligation { title: title.to_string(), ..query }))
        .then_some(())
    }

    /// Requires that two states of the actor agree on some predicates. Each has the words for a
    /// fact that only it has.
    fn same(
        &mut self,
        name: &str,
        title: &str,
        query: Obligation,
        sides: [(&'static str, State); 2],
        predicates: &BTreeSet<usize>,
    ) -> Option<()> {
        // Many small queries are much faster than one for all differences.
        for (side, &at) in
            [0, 1].into_iter().flat_map(|side| predicates.iter().map(move |at| (side, at)))
        {
            let mut query = query.clone();
            let only = query.encoding.without(
                &self.here,
                &sides[side].1,
                &sides[1 - side].1,
                &[at].into(),
            );
            query.encoding.given.push(query.encoding.has(only.get(&at), &query.encoding.row(at)));
            query.labels.push((sides[side].0, only));
            self.refute(name, title, query)?;
        }
        Some(())
    }

    /// Requires s ≈ z.
    fn similar(
        &mut self,
        name: &str,
        title: &str,
        mut query: Obligation,
        sides: [(&'static str, State); 2],
    ) -> Option<()> {
        let sides = sides
            .map(|(words, state)| (words, self.settle(&mut query.encoding, &self.here, state)));
        self.same(name, title, query, sides, &self.plan.slice)
    }

    /// Assumes that two states have the same slice for each match of a guard.
    fn assume_same(&self, encoding: &mut Encoding, guard: &Atom, one: &State, other: &State) {
        let only = [(one, other), (other, one)]
            .map(|(one, other)| encoding.without(guard, one, other, &self.plan.slice));
        let differs = encoding.any(&only);
        encoding.forbid(Source::Goal, vec![differs]);
    }

    fn sliced(&self, mut state: State) -> State {
        state.retain(|at, _| self.plan.slice.contains(at));
        state
    }

    /// Returns the state after one step of F for each batch.
    fn apply(
        &self,
        encoding: &mut Encoding,
        guard: &Atom,
        state: &State,
        batches: &[&State],
    ) -> State {
        batches.iter().fold(self.sliced(state.clone()), |state, batch| {
            encoding.step(guard, &state, batch, &self.plan.cone).carried
        })
    }

    /// Returns N(s).
    fn settle(&self, encoding: &mut Encoding, guard: &Atom, state: State) -> State {
        self.apply(encoding, guard, &state, &vec![&State::new(); self.plan.lag])
    }

    fn is_replica(&self, node: &Term) -> Vec<Literal> {
        let encoding = &self.system.encoding;
        let has_role =
            self.plan.role.map(|role| encoding.has(Some(&role), std::slice::from_ref(node)));
        [encoding.is_node(node)].into_iter().chain(has_role).collect()
    }

    /// Returns a query about a step of any node.
    fn any_step(&self) -> Obligation {
        let labels = vec![("trigger", self.system.batch.clone())];
        Obligation {
            title: String::new(),
            encoding: self.system.encoding.clone(),
            reordered: None,
            aspects: self.induction.aspects,
            labels,
        }
    }

    /// Says that the actor and the peer are two replicas.
    fn assume_pair(&self, encoding: &mut Encoding) {
        encoding
            .given
            .extend([self.is_replica(&self.system.actor), self.is_replica(&self.peer)].concat());
        encoding.given.push(!equal(&self.peer, &self.system.actor));
    }

    /// Returns a query about a node to which the lemma is applied.
    fn in_scope(&self) -> Obligation {
        let mut query = self.any_step();
        if self.plan.way == Way::Operations {
            self.assume_pair(&mut query.encoding);
        }
        query
    }

    fn assume_idle(&self, encoding: &mut Encoding, state: &State) {
        let settled = self.settle(encoding, &self.here, state.clone());
        let later = self.apply(encoding, &self.here, &settled, &[&State::new()]);
        self.assume_same(encoding, &self.here, &settled, &later);
    }

    /// Says that all events have happened, and that nothing brief is left anywhere.
    fn assume_late(&self, encoding: &mut Encoding) {
        let states = [
            self.system.state(Aspect::Kept, BEFORE),
            self.system.state(Aspect::Flying, BEFORE),
            self.system.batch.clone(),
        ];
        for (_, copy) in states.iter().flatten().filter(|(at, _)| self.plan.brief.contains(at)) {
            encoding.forbid(Source::Goal, vec![encoding.has(Some(copy), &encoding.row(*copy))]);
        }
        for (at, happened) in self.system.state(Aspect::Happened, BEFORE) {
            let row = encoding.row(at);
            encoding.forbid(
                Source::Goal,
                vec![encoding.has(Some(&at), &row), !encoding.has(Some(&happened), &row)],
            );
        }
    }

    /// Returns a query about a real step.
    fn real_step(&self, is_late: bool) -> Obligation {
        let mut query = self.in_scope();
        self.assume_idle(&mut query.encoding, &self.system.kept(BEFORE));
        if is_late {
            self.assume_late(&mut query.encoding);
        }
        query
    }

    /// Adds a reordered state to a query.
    fn add_reordered(&self, query: &mut Obligation) -> State {
        let encoding = &mut query.encoding;
        let any = |&at: &usize| {
            Some((at, encoding.subset(at, &encoding.row_at(at, &self.system.actor), Vec::new())?))
        };
        let state = self.plan.slice.iter().filter_map(any).collect();
        self.assume_idle(encoding, &state);
        query.reordered.insert(state).clone()
    }

    /// Returns a query about a reordered state. Its reachable state is a later one, in which the
    /// updates have been sent.
    fn reordered(&self) -> (Obligation, State) {
        let mut query =
            Obligation { aspects: &[Aspect::Sent], labels: Vec::new(), ..self.in_scope() };
        let state = self.add_reordered(&mut query);
        (query, state)
    }

    /// Returns a batch with one new row of a predicate for the actor, and that row.
    fn single(&self, query: &mut Obligation, at: usize, words: &'static str) -> (State, Vec<Term>) {
        let mut row = query.encoding.row_at(at, &self.system.actor);
        row[1..].iter_mut().for_each(|column| *column = query.encoding.constant(column.sort()));
        let batch = State::from_iter(
            query
                .encoding
                .union(at, &row, [vec![Literal::Positive(self.here.clone())]])
                .map(|copy| (at, copy)),
        );
        query.encoding.given.push(query.encoding.has(batch.get(&at), &row));
        query.labels.push((words, batch.clone()));
        (batch, row)
    }

    /// Returns a batch with one update of the run, and the stamp if it is a message. An operation
    /// may be sent to any replica.
    fn update(&self, query: &mut Obligation, at: usize, words: &'static str) -> (State, Vec<Term>) {
        let (batch, mut row) = self.single(query, at, words);
        let encoding = &mut query.encoding;
        if self.plan.way == Way::Operations {
            row[0] = encoding.constant(row[0].sort());
            encoding.given.extend(self.is_replica(&row[0]));
        }
        let stamp: Vec<Term> = self.system.stamped(at, "X")[row.len()..]
            .iter()
            .map(|column| encoding.constant(column.sort()))
            .collect();
        encoding.given.push(encoding.has(self.system.past.get(&at), &[&row[..], &stamp].concat()));
        (batch, stamp)
    }

    /// Returns a query that applies one update to a reordered state, and the result.
    fn updated(&self, at: usize) -> (Obligation, State) {
        let (mut query, state) = self.reordered();
        let (batch, _) = self.update(&mut query, at, "update");
        let after = self.apply(&mut query.encoding, &self.here, &state, &[&batch]);
        (
            Obligation { title: format!("no update of {} leads to", self.names([at])), ..query },
            after,
        )
    }

    /// Returns the names of the relations behind some predicates, without generated ones.
    fn names(&self, predicates: impl IntoIterator<Item = usize>) -> String {
        let program = self.induction.prover.task.program;
        let relations: BTreeSet<_> = predicates
            .into_iter()
            .filter_map(|at| {
                crate::counterexample::relation(program, &self.system.encoding.program, at)
            })
            .collect();
        let names: Vec<String> =
            relations.into_iter().map(|id| format!("`{}`", program.relation(id).name)).collect();
        if names.is_empty() { "the state".to_string() } else { names.join(", ") }
    }

    fn idle(&mut self) -> Option<()> {
        // A longer lag is a more likely remedy than an invariant.
        let allowance = self.induction.allowance;
        self.induction.allowance /= 6;
        // The first state must not depend on the invariant, so its query has no aspects.
        let first = (Obligation { aspects: &[], ..self.in_scope() }, self.system.kept(START));
        let real = (self.real_step(false), self.system.step.carried.clone());
        for (mut query, state) in [first, real].into_iter().chain(self.induction.updates.clone()) {
            let later = self.apply(&mut query.encoding, &self.here, &state, &[&State::new()]);
            let sides = [("an idle step removes", state), ("an idle step adds", later)];
            self.similar("idle", "the state stops changing when nothing arrives", query, sides)?;
        }
        self.induction.allowance = allowance;
        self.induction.progress += 1;
        Some(())
    }

    /// Returns the literals by which the real step applies an update that it sends.
    fn applies_own(&self, at: usize, own: Own) -> Vec<Literal> {
        let System { encoding, step, actor, .. } = self.system;
        let sends = |to: &Term| encoding.has(step.sent.get(&at), &encoding.row_at(at, to));
        match own {
            Own::None => vec![Literal::Test(Term::truth(false))],
            Own::Unsent => vec![sends(&self.peer), !sends(actor)],
            Own::All => vec![sends(&self.peer)],
        }
    }

    /// Returns a query about a real step to which the lemma applies, and the updates that this step
    /// applies.
    fn applied(&self, own: Own) -> (Obligation, State) {
        let mut query = self.real_step(self.plan.way == Way::Gossip);
        let applied = |&at: &usize| {
            let row = query.encoding.row_at(at, &self.system.actor);
            let received = self.system.batch.get(&at);
            let bodies = [vec![query.encoding.has(received, &row)], self.applies_own(at, own)];
            Some((
                at,
                if own == Own::None {
                    *received?
                } else {
                    query.encoding.union(at, &row, bodies)?
                },
            ))
        };
        let batch = self.plan.updates.iter().filter_map(applied).collect();
        (query, batch)
    }

    fn echo(&mut self, own: Own) -> Option<()> {
        let (mut query, batch) = self.applied(own);
        let expected =
            self.apply(&mut query.encoding, &self.here, &self.system.kept(BEFORE), &[&batch]);
        query.labels.push(("it sends", self.system.step.sent.clone()));
        let title = if own == Own::None {
            "only updates change the state"
        } else {
            "a step changes its own replica just as its messages change the others"
        };
        self.similar(
            "echo",
            title,
            query,
            [
                ("only the step gives", self.system.step.carried.clone()),
                ("only its updates give", expected),
            ],
        )?;
        self.induction.progress += 1;
        Some(())
    }

    fn peel(&mut self, own: Own) -> Option<()> {
        for &at in &self.plan.updates {
            let (mut query, applied) = self.applied(own);
            query.labels.clear();
            let state = self.add_reordered(&mut query);
            let (one, row) = self.single(&mut query, at, "update");
            let encoding = &mut query.encoding;
            let (mut rest, mut all) = (State::new(), State::new());
            for (&other, copy) in &applied {
                let row = encoding.row_at(other, &self.system.actor);
                let is_one = encoding.has(one.get(&other), &row);
                let some = encoding.subset(
                    other,
                    &row,
                    vec![encoding.has(Some(copy), &row), !is_one.clone()],
                )?;
                rest.insert(other, some);
                all.insert(
                    other,
                    encoding.union(
                        other,
                        &row,
                        [vec![encoding.has(Some(&some), &row)], vec![is_one]],
                    )?,
                );
            }
            // An empty rest is covered by *idle*.
            let has_rest = encoding.any(std::slice::from_ref(&rest));
            encoding.given.extend([has_rest, encoding.has(applied.get(&at), &row)]);
            let together =
                ("only one step gives", self.apply(encoding, &self.here, &state, &[&all]));
            let apart =
                ("only two steps give", self.apply(encoding, &self.here, &state, &[&one, &rest]));
            query.labels.push(("other updates", rest));
            let title =
                format!("{} has the same effect in a batch as on its own", self.names([at]));
            self.similar("peel", &title, query, [together, apart])?;
        }
        Some(())
    }

    fn lag(&mut self) -> Option<()> {
        let title = "it does not matter whether an update arrives before or after an idle step";
        for &at in &self.plan.updates {
            let (mut query, state) = self.reordered();
            let (batch, _) = self.update(&mut query, at, "update");
            let settled = self.settle(&mut query.encoding, &self.here, state.clone());
            let sides =
                [("only applying it now gives", state), ("only applying it later gives", settled)];
            let sides = sides.map(|(words, state)| {
                (words, self.apply(&mut query.encoding, &self.here, &state, &[&batch]))
            });
            self.similar("lag", title, query, sides)?;
        }
        let mut query = self.real_step(true);
        let after = self.sliced(self.system.step.carried.clone());
        let [settled, later] = [self.system.kept(BEFORE), after.clone()]
            .map(|state| self.settle(&mut query.encoding, &self.here, state));
        self.assume_same(&mut query.encoding, &self.here, &settled, &later);
        let idle = self.apply(
            &mut query.encoding,
            &self.here,
            &self.system.kept(BEFORE),
            &[&State::new()],
        );
        let sides = [("only the step gives", after), ("only an idle step gives", idle)];
        self.same(
            "rest",
            "a redundant update has no transient effect either",
            query,
            sides,
            &self.plan.slice,
        )
    }

    /// With `is_ordered`, two updates from different steps of one sender need not commute.
    fn swap(&mut self, is_ordered: bool) -> Option<()> {
        let updates = &self.plan.updates;
        for (first, second) in updates
            .iter()
            .flat_map(|&first| updates.range(first..).map(move |&second| (first, second)))
        {
            let (mut query, state) = self.reordered();
            let (one, stamp) = self.update(&mut query, first, "update 1");
            let (other, other_stamp) = self.update(&mut query, second, "update 2");
            if let ([from, at], [other_from, other_at], true) =
                (&stamp[..], &other_stamp[..], is_ordered)
            {
                query.encoding.given.push(Literal::Test(
                    from.clone()
                        .equals(other_from.clone())
                        .implies(at.clone().equals(other_at.clone())),
                ));
            }
            let sides = [
                ("only order 1, 2 gives", [&one, &other]),
                ("only order 2, 1 gives", [&other, &one]),
            ];
            let sides = sides.map(|(words, batches)| {
                (words, self.apply(&mut query.encoding, &self.here, &state, &batches))
            });
            self.similar(
                "swap",
                &format!("any two updates of {} commute", self.names([first, second])),
                query,
                sides,
            )?;
        }
        Some(())
    }

    fn again(&mut self) -> Option<()> {
        for &at in &self.plan.updates {
            let (mut query, state) = self.reordered();
            let (batch, _) = self.update(&mut query, at, "update");
            let once = self.apply(&mut query.encoding, &self.here, &state, &[&batch]);
            let twice = self.apply(&mut query.encoding, &self.here, &once, &[&batch]);
            self.similar(
                "again",
                &format!("{} is idempotent", self.names([at])),
                query,
                [("only one copy gives", once), ("only two copies give", twice)],
            )?;
        }
        Some(())
    }

    /// Requires *view* for some predicates, or with `is_idle` *snapshot*.
    fn steady(&mut self, predicates: &BTreeSet<usize>, is_idle: bool) -> Option<()> {
        let mut query = self.real_step(true);
        let encoding = &mut query.encoding;
        let before = self.sliced(self.system.kept(BEFORE));
        let idle = encoding.step(&self.here, &before, &State::new(), &self.plan.cone);
        self.assume_same(
            encoding,
            &self.here,
            &before,
            if is_idle { &idle.carried } else { &self.system.step.carried },
        );
        for (at, copy) in self.system.batch.iter().filter(|_| is_idle) {
            let arrives = encoding
                .has(encoding.program.predicates[*at].arrival.and(Some(copy)), &encoding.row(*at));
            encoding.forbid(Source::Goal, vec![arrives]);
        }
        let sides = [
            ("only the step has", self.system.step.facts.clone()),
            ("only the state gives", idle.facts),
        ];
        let title = format!(
            "in the end, {} depends on the stored state alone",
            self.names(predicates.clone())
        );
        self.same(if is_idle { "snapshot" } else { "view" }, &title, query, sides, predicates)
    }

    /// Requires the rest of the lemma, after *idle*, *echo*, *swap* and *again*.
    fn comes_to_rest(&mut self, own: Own) -> Option<()> {
        self.induction.progress += 1;
        self.peel(own)?;
        if self.plan.lag > 0 {
            self.lag()?;
        }
        if own != Own::None {
            self.steady(&self.plan.basis, true)?;
        }
        self.steady(&self.plan.basis, false)
    }
}
