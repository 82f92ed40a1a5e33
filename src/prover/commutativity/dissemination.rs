//! The second half of a proof from commuting updates: who gets which of them.
//!
//! **Operations.** Replicas send each other their operations, and no message is lost. *Spread* says
//! that the first step which sends an update to some replica sends it to all of them, except
//! perhaps to the sender, which by *echo* then applies it at once. So two replicas apply the same
//! updates. *Alike* gives them the same first state and the same F, and by the lemma they end up
//! equal. For counted updates, every step must spread what it sends, and *once* says that no step
//! applies two equal copies.
//!
//! **Gossip.** Local operations and faults may do anything, because the lemma is applied to the
//! late steps only. It shows that all nodes come to rest, in a reachable state that absorbs
//! whatever arrives afterwards. That includes what is in flight, and what is sure to be sent from
//! then on, since no late message is lost. *Meet* derives the goal from this.
//!
//! **Growth.** Updates that wait in a buffer fail *idle*, so this way does without the lemma. If
//! the goal reads only views of relations that are kept and finite, these stop changing, and it is
//! enough that each of their facts reaches all replicas. The axioms about runs can show that by
//! induction. An idle step of a snapshot lies between two real ones if arrivals only add facts.
//!
//! **Runs.** For confluence, *agree* says that a node gets the same updates in all fair runs, which
//! is the claim `Ever`. If the senders read nothing that depends on the run, even the copies and
//! their order are the same, so the updates may be counted.

use super::slices::{are_finite, basis, is_view, silent};
use super::{Attempt, Own};
use crate::induction::Obligation;
use crate::induction::encoding::{Encoding, State, anywhere, equal, guarded};
use crate::induction::system::{BEFORE, START, System};
use crate::smt::terms::{Source, Term};
use crate::translate::rules::{Arrival, Atom, Clause, Literal, Role, Summary, Time};
use dedalus::program::cube::Aspect;
use dedalus::program::{Feature, RelationId, RuleKind};
use std::collections::BTreeSet;

impl Attempt<'_, '_, '_> {
    fn finite(&mut self) -> Option<()> {
        let holds = are_finite(&self.system.encoding.program, &self.plan.updates, &self.plan.brief);
        self.check(
            "finite",
            "a run has finitely many different updates, which needs a limit on each `may` rule that counts",
            holds,
        )
    }

    /// Requires *swap* and *again*, or what replaces them for counted updates. Returns the words
    /// for what holds.
    fn commute(&mut self, own: Own, may_count: bool) -> Option<String> {
        let program = self.induction.prover.task.program;
        let updates = &self.plan.updates;
        let names = self.names(updates.clone());
        let swaps = self.swap(false).is_some();
        let as_set = format!("updates ({names}) commute and are idempotent");
        if swaps && self.probe(Self::again) {
            return Some(as_set);
        }
        let is_copy = |at: &usize| {
            let own = &self.system.encoding.program.predicates[*at];
            own.arrival == Some(Arrival::Message)
                && !own.is_part
                && (self.plan.brief.contains(at) || self.skips("brief"))
        };
        let is_exact = may_count
            && updates.iter().all(is_copy)
            && (!program.has(Feature::Duplications) || self.skips("duplicates"));
        let connections: BTreeSet<_> =
            updates.iter().map(|&at| program.connection(RelationId(at as u32))).collect();
        let is_ordered =
            connections.len() == 1 && !connections.contains(&None) || self.skips("fifo");
        if !(is_exact && (swaps || is_ordered) && self.probe(|attempt| attempt.once(own))) {
            return swaps.then(|| self.again())?.map(|()| as_set);
        }
        if swaps {
            return Some(format!("updates ({names}) commute, and each is applied once"));
        }
        if own != Own::None {
            // A replica that applied some of its updates at once and others on arrival would change
            // their order.
            self.never_sends(true).or_else(|| self.never_sends(false))?;
        }
        self.swap(true)?;
        self.induction.outline.is_ordered = true;
        Some(format!(
            "updates ({names}) of different senders commute, and `fifo` orders the others"
        ))
    }

    /// Requires that no step of a replica sends an update to the peer and also to itself, or else
    /// to the peer but not to itself.
    fn never_sends(&mut self, to_itself: bool) -> Option<()> {
        self.plan.updates.iter().try_for_each(|&at| {
            let mut query = self.real_step(false);
            let [to_peer, to_actor] = [&self.peer, &self.system.actor].map(|to| {
                query.encoding.has(self.system.step.sent.get(&at), &query.encoding.row_at(at, to))
            });
            query.encoding.given.extend([to_peer, if to_itself { to_actor } else { !to_actor }]);
            self.refute(
                "own order",
                "a replica sends either all of its updates to itself or none",
                query,
            )
        })
    }

    fn once(&mut self, own: Own) -> Option<()> {
        let System { encoding, delivered, actor, .. } = self.system;
        for &at in &self.plan.updates {
            let row = encoding.row_at(at, actor);
            let [one, other] = ["X", "Y"]
                .map(|letter| [&row[..], &self.system.stamped(at, letter)[row.len()..]].concat());
            let is_second = vec![
                encoding.has(delivered.get(&at), &other),
                !Literal::Test(Term::equal_rows(&one, &other)),
            ];
            for body in [is_second, self.applies_own(at, own)] {
                let mut query = self.real_step(false);
                query
                    .encoding
                    .given
                    .extend([encoding.has(delivered.get(&at), &one)].into_iter().chain(body));
                self.refute(
                    "once",
                    &format!(
                        "no step applies two equal copies of {}, which would count as one",
                        self.names([at])
                    ),
                    query,
                )?;
            }
        }
        if own == Own::None { Some(()) } else { self.spread(true) }
    }

    fn spread(&mut self, is_counted: bool) -> Option<()> {
        for &at in &self.plan.updates {
            let mut query = self.any_step();
            let encoding = &mut query.encoding;
            let (row, copy) = (encoding.row(at), self.system.stamped(at, "X"));
            let sent = encoding.has(
                self.system.state(Aspect::Sent, BEFORE).get(&at).filter(|_| !is_counted),
                &copy,
            );
            let is_old =
                encoding.union(at, &row[1..], [[vec![sent], self.is_replica(&row[0])].concat()]);
            let sends =
                |to: &Term| encoding.has(self.system.step.sent.get(&at), &encoding.row_at(at, to));
            let skips_peer = vec![
                sends(&row[0]),
                !sends(&self.peer),
                !equal(&self.peer, &self.system.actor),
                !encoding.has(is_old.as_ref(), &row[1..]),
            ];
            encoding.given.extend(
                [skips_peer, self.is_replica(&row[0]), self.is_replica(&self.peer)].concat(),
            );
            query.labels.push(("it sends only", self.system.step.sent.clone()));
            let title =
                format!("a step that sends {} to one replica sends it to all", self.names([at]));
            self.refute(if is_counted { "spread each" } else { "spread" }, &title, query)?;
        }
        Some(())
    }

    /// Requires that the actor has the same facts in `own` as the peer in `other`.
    fn like_peer(
        &mut self,
        name: &str,
        title: &str,
        mut query: Obligation,
        [own, other]: [State; 2],
        predicates: &BTreeSet<usize>,
    ) -> Option<()> {
        let other = query.encoding.moved(&other, &self.peer, &self.system.actor, predicates);
        self.same(
            name,
            title,
            query,
            [("only this replica has", own), ("only another one has", other)],
            predicates,
        )
    }

    fn alike(&mut self) -> Option<()> {
        let (slice, first) = (&self.plan.slice, self.system.kept(START));
        let query = Obligation { aspects: &[], ..self.in_scope() };
        self.like_peer(
            "alike at first",
            "all replicas start in the same state",
            query,
            [first.clone(), first],
            slice,
        )?;
        for update in self.plan.updates.iter().map(Some).chain([None]) {
            let (mut query, state) = self.reordered();
            let batch = update.map_or(State::new(), |&at| self.update(&mut query, at, "update").0);
            let results = [&self.system.actor, &self.peer].map(|node| {
                let encoding = &mut query.encoding;
                let guard = encoding.at(node);
                let [state, batch] =
                    [(&state, slice), (&batch, &self.plan.updates)].map(|(facts, predicates)| {
                        encoding.moved(facts, &self.system.actor, node, predicates)
                    });
                if update.is_some() {
                    return self.apply(encoding, &guard, &state, &[&batch]);
                }
                let settled = self.settle(encoding, &guard, state);
                encoding.step(&guard, &settled, &State::new(), &self.plan.cone).facts
            });
            match update {
                Some(&at) => self.like_peer(
                    "alike",
                    &format!("all replicas handle {} in the same way", self.names([at])),
                    query,
                    results,
                    slice,
                )?,
                None => self.like_peer(
                    "alike in view",
                    "replicas in the same state show the same facts",
                    query,
                    results,
                    &self.plan.basis,
                )?,
            }
        }
        Some(())
    }

    /// Requires the goal of a snapshot in which the replicas agree on some predicates.
    fn goal(
        &mut self,
        name: &str,
        title: &str,
        mut query: Obligation,
        shown: &State,
        agreed: &BTreeSet<usize>,
    ) -> Option<()> {
        let encoding = &mut query.encoding;
        let other = anywhere(&encoding.rules);
        for at in agreed {
            let row = encoding.row(*at);
            let differs = vec![
                encoding.has(shown.get(at), &row),
                !encoding.has(shown.get(at), &encoding.row_at(*at, &other)),
            ];
            encoding.forbid(
                Source::Goal,
                [differs, self.is_replica(&row[0]), self.is_replica(&other)].concat(),
            );
        }
        let seen = encoding.step(&self.here, shown, &State::new(), &self.system.observers).facts;
        let has_fact =
            encoding.has(encoding.copy(&seen, &self.plan.goal), &encoding.row(self.plan.goal));
        if self.plan.needs_fact {
            encoding.forbid(Source::Goal, vec![has_fact]);
        } else {
            encoding.given.push(has_fact);
        }
        query.labels.clear();
        self.refute(name, title, query)
    }

    pub fn by_operations(&mut self) -> Option<String> {
        self.finite()?;
        self.idle()?;
        self.spread(false)?;
        let own = [Own::Unsent, Own::All].into_iter().find(|&own| self.echo(own).is_some())?;
        let commute = self.commute(own, own == Own::Unsent || self.skips("applied twice"))?;
        self.comes_to_rest(own)?;
        self.alike()?;
        self.induction.aspects = &[Aspect::Kept, Aspect::Latest, Aspect::Sent, Aspect::Happened];
        self.holds_when_equal()?;
        Some(format!("{commute}, and every replica gets all of them"))
    }

    /// Shows that the property holds in any snapshot in which the replicas agree on what it reads.
    fn holds_when_equal(&mut self) -> Option<()> {
        let claim = "the property holds once the replicas are equal";
        self.goal("goal", claim, self.any_step(), &self.system.shown, &self.plan.observed)
    }

    pub fn by_growth(&mut self) -> Option<String> {
        let Encoding { program: rules, structure, .. } = &self.system.encoding;
        let others = (0..rules.predicates.len()).filter(|&at| !is_view(rules, at, true)).collect();
        let views = structure.cone_avoiding(self.plan.observed.clone(), &others);
        let read =
            views.iter().flat_map(|&at| structure.reads(at)).chain(&self.plan.observed).copied();
        let stored: BTreeSet<usize> =
            read.filter(|at| !views.contains(at) && rules.predicates[*at].is_located).collect();
        let grows = |&at: &usize| {
            rules.predicates[at].is_kept && structure.is_monotonic[at] || self.skips("grows")
        };
        (stored.iter().all(grows)
            && (are_finite(rules, &stored, &self.plan.brief) || self.skips("finite")))
        .then_some(())?;
        self.holds_when_equal()?;
        // That each update enters every buffer is easy to show, and spares the induction most of
        // its cases.
        let is_filled =
            |clause: &Clause| clause.kind != RuleKind::Inductive && clause.step.is_none();
        let is_buffer =
            |&at: &usize| structure.is_carried[at] && rules.clauses_of(at).any(is_filled);
        if self.induction.replayed.is_none() {
            for buffer in
                rules.needed(stored.clone(), &BTreeSet::new(), false).into_iter().filter(is_buffer)
            {
                self.induction.prover.prove_spreading(&[buffer].into(), self.plan.role, true);
            }
        }
        self.induction.outline.needs = self
            .induction
            .prover
            .prove_spreading(&stored, self.plan.role, self.induction.replayed.is_none())
            .or(self.skips("reaches").then(Vec::new))?;
        Some(format!("each fact of {} is kept, and reaches all replicas", self.names(stored)))
    }

    pub fn by_runs(&mut self) -> Option<String> {
        let Encoding { program: rules, structure, .. } = &self.system.encoding;
        let is_common = |clause: &Clause| {
            clause.kind != RuleKind::Async
                || clause
                    .body
                    .iter()
                    .filter_map(Literal::atom)
                    .all(|atom| structure.is_common[atom.predicate])
        };
        let is_fixed = |at: usize| {
            matches!(rules.predicates[at].arrival, None | Some(Arrival::Message))
                && rules.clauses_of(at).all(is_common)
        };
        let varying: Vec<usize> =
            self.plan.updates.iter().copied().filter(|&at| !is_fixed(at)).collect();
        self.finite()?;
        self.idle()?;
        self.echo(Own::None)?;
        let commute = self.commute(Own::None, varying.is_empty() || self.skips("same copies"))?;
        self.comes_to_rest(Own::None)?;
        // `Ever` is about the facts that hold, so it says which ones arrive only if nothing else
        // derives them.
        let only_arrives = varying
            .iter()
            .all(|&at| rules.clauses_of(at).all(|clause| clause.kind == RuleKind::Async));
        let may_solve = self.induction.replayed.is_none();
        let needs = (only_arrives || self.skips("only arrives"))
            .then(|| self.induction.prover.prove_ever(&varying, may_solve))
            .flatten();
        self.induction.lacks_agreement = only_arrives;
        self.check(
            "agree",
            &format!("a node gets the same {} in all runs", self.names(varying)),
            needs.is_some(),
        )?;
        self.induction.outline.needs = needs.unwrap_or_default();
        Some(format!("{commute}, and a node gets the same ones in every run"))
    }

    pub fn by_gossip(&mut self) -> Option<String> {
        let Encoding { program: rules, structure, .. } = &self.system.encoding;
        self.finite()?;
        self.idle()?;
        self.echo(Own::None)?;
        let commute = self.commute(Own::None, false)?;
        self.comes_to_rest(Own::None)?;
        let (query, view) = self.at_rest();
        // The solver cannot see that two sums or joins are equal, so it compares what they are
        // computed from.
        let mut agreed = BTreeSet::new();
        let basis_of = |wanted: &BTreeSet<usize>, agreed: &BTreeSet<usize>| {
            basis(rules, structure, wanted, agreed, true)
        };
        let hard = &self.plan.observed - &basis_of(&self.plan.observed, &agreed);
        let is_join = |at: &&usize| {
            rules.predicates[**at].is_located
                && matches!(rules.predicates[**at].role, Role::Aggregate(Summary::Join(_), _))
        };
        let title = "replicas that learn nothing more from each other are equal";
        for &at in basis_of(&hard, &agreed).iter().chain(self.plan.cone.iter().filter(is_join)) {
            let mut query = query.clone();
            self.assume_pair(&mut query.encoding);
            let view = self.with_zeros(&mut query.encoding, view.clone(), at);
            let is_needed = !basis_of(&hard, &agreed).is_subset(&agreed);
            if is_needed
                && self
                    .like_peer("meet", title, query, [view.clone(), view], &[at].into())
                    .is_some()
            {
                agreed.insert(at);
            }
        }
        let agreed: BTreeSet<usize> = hard
            .iter()
            .copied()
            .filter(|&at| basis_of(&[at].into(), &agreed).is_subset(&agreed))
            .collect();
        let story = self.induction.story.take().filter(|_| agreed != hard);
        let met = self.goal(
            "meet",
            "the property holds once no message changes anything",
            query,
            &view,
            &agreed,
        );
        self.induction.story = story.or(self.induction.story.take());
        let rests =
            if self.plan.updates.is_empty() { "the messages end".to_string() } else { commute };
        met.map(|()| {
            format!("{rests}, so the system becomes quiescent, and the property holds in every quiescent state")
        })
    }

    /// If a predicate has the members of a sum, gives each of its groups the zeros that any node
    /// has in it. This changes no sum, and nothing else reads these members. Replicas often start
    /// their own entry at 0, and send it only once it changes.
    fn with_zeros(&self, encoding: &mut Encoding, mut view: State, at: usize) -> State {
        let rules = &self.system.encoding.program;
        let Some(sum) =
            rules.predicates.iter().find(|own| own.role == Role::Aggregate(Summary::Sum, at))
        else {
            return view;
        };
        let key = sum.sorts.len() - 1;
        let row = encoding.row(at);
        let other = rules.general(at, "Y.").arguments;
        let has = |row: &[Term]| encoding.has(encoding.copy(&view, &at), row);
        let has_group = if self.skips("has group") {
            encoding.is_node(&row[0])
        } else {
            has(&[&row[..key], &other[key..]].concat())
        };
        let is_zero = vec![
            has(&encoding.row_at(at, &other[0])),
            equal(&row[key], &Term::integer(0)),
            has_group,
        ];
        let padded = encoding.union(at, &row, [vec![has(&row)], is_zero]);
        view.extend(padded.map(|copy| (at, copy)));
        view
    }

    /// Returns a query about a state in which all nodes have come to rest, and the facts that they
    /// have from then on.
    fn at_rest(&mut self) -> (Obligation, State) {
        let steady = self.steady_predicates();
        let absorbed: Vec<usize> = self
            .plan
            .updates
            .iter()
            .copied()
            .filter(|&at| self.probe(|attempt| attempt.stays_absorbed(at)))
            .collect();

        let mut query = Obligation { labels: Vec::new(), ..self.any_step() };
        let encoding = &mut query.encoding;
        let (node, state) = (anywhere(&encoding.rules), self.sliced(self.system.kept(BEFORE)));
        let everywhere = encoding.at(&node);
        let idle = encoding.step(&everywhere, &state, &State::new(), &self.plan.cone);
        self.assume_late(encoding);
        self.assume_same(encoding, &everywhere, &state, &idle.carried);
        for (at, sure) in self.sure_arrivals(encoding, &steady, &idle.facts) {
            let row = encoding.row(at);
            let was_sent = encoding.has(
                self.system.past.get(&at).filter(|_| absorbed.contains(&at)),
                &self.system.stamped(at, "X"),
            );
            if let Some(predicate) = encoding
                .union(at, &row, [vec![encoding.has(Some(&sure), &row)], vec![was_sent]])
                .filter(|_| self.plan.updates.contains(&at))
            {
                let parameters = encoding
                    .row(at)
                    .into_iter()
                    .skip(1)
                    .enumerate()
                    .map(|(at, column)| Term::variable(format!("P{at}_"), column.sort()));
                let guard = Atom {
                    predicate,
                    arguments: [node.clone()].into_iter().chain(parameters).collect(),
                };
                let batch = encoding.define(
                    at,
                    Role::Derived,
                    [guarded(&guard, (guard.arguments.clone(), Vec::new()))],
                );
                let after = self.apply(
                    encoding,
                    &guard,
                    &state,
                    &[&State::from_iter(batch.map(|copy| (at, copy)))],
                );
                let after = self.settle(encoding, &guard, after);
                self.assume_same(encoding, &guard, &state, &after);
            }
        }
        (query, idle.facts)
    }

    /// Requires that a node absorbs a message from its arrival on, even in early steps. It then
    /// ends up absorbing all that was ever sent to it, which is what a replica relies on if it
    /// sends each change only once.
    fn stays_absorbed(&mut self, at: usize) -> Option<()> {
        let is_reliable =
            !self.induction.prover.task.program.has(Feature::Omissions) || self.skips("reliable");
        (is_reliable
            && self.system.encoding.program.predicates[at].arrival == Some(Arrival::Message))
        .then_some(())?;
        for arrives in [true, false] {
            let mut query = self.real_step(false);
            let (batch, row) = self.single(&mut query, at, "update");
            let encoding = &mut query.encoding;
            let (before, after) = (self.system.kept(BEFORE), self.system.step.carried.clone());
            if arrives {
                encoding.given.push(encoding.has(self.system.batch.get(&at), &row));
            } else {
                let [one, other] = [self.apply(encoding, &self.here, &before, &[&batch]), before]
                    .map(|state| self.settle(encoding, &self.here, state));
                self.assume_same(encoding, &self.here, &one, &other);
            }
            let again = self.apply(encoding, &self.here, &after, &[&batch]);
            self.similar(
                "absorbed",
                &format!("no step undoes the effect of {}", self.names([at])),
                query,
                [("", after), ("", again)],
            )?;
        }
        Some(())
    }

    /// Returns predicates that have the facts of the idle step in all steps at rest. It tries those
    /// that decide what is sent.
    fn steady_predicates(&mut self) -> BTreeSet<usize> {
        let Encoding { program: rules, structure, .. } = &self.system.encoding;
        let events = silent(rules, &BTreeSet::new());
        let sends = |clause: &&Clause| {
            let head = clause.head.predicate;
            self.plan.cone.contains(&head)
                && !clause.needs(&self.plan.brief)
                && (clause.kind == RuleKind::Async || events.contains(&head))
        };
        let read = rules
            .clauses
            .iter()
            .filter(sends)
            .flat_map(|clause| &clause.body)
            .filter_map(|literal| Some(literal.atom()?.predicate));
        let read: BTreeSet<usize> = read
            .chain(self.plan.cone.iter().filter_map(|&at| rules.predicates[at].enabled))
            .collect();
        let mut steady = &(&read & &self.plan.cone) - &events;
        steady.retain(|&at| {
            self.skips("steady")
                || self.probe(|attempt| {
                    attempt.steady(
                        &basis(rules, structure, &[at].into(), &BTreeSet::new(), false),
                        false,
                    )
                })
        });
        &steady | &self.plan.brief
    }

    /// Returns facts that are sure to arrive at some time after the nodes have come to rest. A rule
    /// is sure to apply if all of its literals are steady and true, except for at most one atom,
    /// which is sure to hold. Two such atoms might never meet.
    fn sure_arrivals(
        &self,
        encoding: &mut Encoding,
        steady: &BTreeSet<usize>,
        idle: &State,
    ) -> State {
        let program = self.induction.prover.task.program;
        let rules = encoding.program.clone();
        let changes =
            |at: &usize| rules.predicates[*at].time != Time::Static && !steady.contains(at);
        let mut declare =
            |&at: &usize| (at, encoding.declare(at, Role::Derived, &encoding.row(at)));
        let holds: State =
            self.plan.cone.iter().filter(|at| changes(at)).map(&mut declare).collect();
        let is_delivered = |at: &&usize| match rules.predicates[**at].arrival {
            Some(Arrival::Offer) => {
                self.skips("must")
                    || program
                        .environment
                        .inputs
                        .iter()
                        .any(|rule| rule.offer.0 as usize == **at && rule.is_fair)
            }
            Some(_) => {
                self.skips("cancelled")
                    || rules.predicates[**at]
                        .cancellations
                        .iter()
                        .all(|(helper, _)| self.plan.brief.contains(helper))
            }
            None => false,
        };
        let arrives: State = self.plan.cone.iter().filter(is_delivered).map(declare).collect();
        let facts: State = idle
            .clone()
            .into_iter()
            .filter(|(at, _)| steady.contains(at))
            .chain(holds.clone())
            .collect();
        for (at, &copy) in &arrives {
            let row = encoding.row(*at);
            let is_due = match rules.predicates[*at].enabled {
                Some(enabled) => {
                    encoding.has(idle.get(&enabled).filter(|_| steady.contains(&enabled)), &row)
                }
                None => encoding.has(
                    self.system.state(Aspect::Flying, BEFORE).get(at),
                    &self.system.stamped(*at, "X"),
                ),
            };
            encoding.derive(copy, (row.clone(), vec![is_due]));
            holds.get(at).into_iter().for_each(|&held| {
                encoding.derive(held, (row.clone(), vec![encoding.has(Some(&copy), &row)]))
            });
        }
        for clause in rules.clauses.iter().filter(|clause| clause.step.is_none()) {
            let head = clause.head.predicate;
            let changing: Vec<&Literal> = clause
                .body
                .iter()
                .filter(|literal| literal.atom().is_some_and(|atom| changes(&atom.predicate)))
                .collect();
            let is_offer = matches!(rules.predicates[head].arrival, Some(Arrival::Offer));
            let is_sure =
                matches!(changing[..], [] | [Literal::Positive(_)]) || self.skips("one event");
            if let Some(&copy) = if clause.kind == RuleKind::Async { &arrives } else { &holds }
                .get(&head)
                .filter(|_| is_sure && !is_offer)
            {
                let (row, mut body) = encoding.instantiate(clause, &anywhere(&rules), &facts);
                body.push(encoding.is_node(&row[0]));
                encoding.derive(copy, (row, body));
            }
        }
        arrives
    }
}
