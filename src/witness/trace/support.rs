//! Follows a derivation through helpers down to stored facts, and a message through helpers to the
//! guard that stops it.

use super::clauses::{Action, Clause, Clauses, Facts, Literal, matching};
use super::steps::{Run, Step};
use crate::provenance::Pattern;
use crate::provenance::rules::of_negated;
use dedalus::program::{Fact, RelationId, Value};
use semantics::eval::naive::Binding;

/// Helpers are followed this deep.
const MAX_DEPTH: usize = 12;

/// What rules read: the facts and the triggers of a step of a node, or a snapshot.
#[derive(Clone, Copy)]
pub struct Scope<'s> {
    pub facts: &'s Facts,
    pub triggers: &'s [Fact],
    pub node: Option<Value>,
    /// The stored facts that were there before. The step itself derives the others.
    pub old: &'s Facts,
}

/// A clause with the matches from which it derives one fact.
pub type Derivation<'c> = (&'c Clause, Vec<Binding>);

/// What a derivation rests on.
#[derive(Default)]
pub struct Support<'c> {
    /// Stored facts.
    pub facts: Vec<Fact>,
    pub absent: Vec<Pattern>,
    pub triggers: Vec<Fact>,
    /// The clauses on the way from the effect back to the trigger. Without a trigger, they lead to
    /// the first stored or absent fact.
    pub chain: Vec<&'c Clause>,
    visited: Facts,
}

impl<'c> Support<'c> {
    pub fn of_triggers(triggers: &[Fact], chain: Vec<&'c Clause>) -> Self {
        Support { triggers: triggers.to_vec(), chain, ..Support::default() }
    }

    pub fn reads_state(&self) -> bool {
        !self.facts.is_empty() || !self.absent.is_empty()
    }
}

/// A guard that stops the trigger of a step.
#[derive(Clone)]
pub struct Refusal<'c> {
    /// The clause that would have had an effect, and that effect.
    pub effect: (&'c Clause, Pattern),
    /// The clause with the guard, which may be a helper, and the index of the guard in its body.
    pub clause: &'c Clause,
    pub at: usize,
    pub binding: Binding,
    /// The stored facts that make the guard false.
    pub blockers: Vec<Fact>,
    /// The aggregates that it compares.
    pub counts: Vec<RelationId>,
}

impl<'c> Refusal<'c> {
    pub fn guard(&self) -> &'c Literal {
        &self.clause.body[self.at]
    }
}

impl Clauses<'_> {
    /// Iterates over the clauses with one of these actions that derive a fact, or contribute to it
    /// if it merges.
    pub fn derivations<'c>(
        &'c self,
        scope: Scope<'_>,
        fact: &Fact,
        actions: &[Action],
    ) -> impl Iterator<Item = Derivation<'c>> {
        let merges = self.program.relation(fact.relation).lattice.is_some();
        let wanted = if merges { self.slot(fact) } else { Pattern::of(fact) };
        self.of(fact.relation).filter(|clause| actions.contains(&clause.action)).filter_map(
            move |clause| {
                let mut bindings =
                    self.solve(clause, clause.start(&wanted, scope.node)?, scope.facts).ok()?;
                bindings.retain(|binding| clause.head(binding).overlaps(&wanted));
                if !clause.gathers {
                    bindings.truncate(1);
                }
                (!bindings.is_empty() && (merges || clause.aggregates_to(&bindings, fact)))
                    .then_some((clause, bindings))
            },
        )
    }

    /// Returns the heads with which a clause fires.
    pub fn heads(&self, scope: Scope<'_>, clause: &Clause) -> Vec<Pattern> {
        let Some(start) = clause.start(&self.any(clause.target, None), scope.node) else {
            return Vec::new();
        };
        let bindings = self.solve(clause, start, scope.facts).unwrap_or_default();
        bindings.iter().map(|binding| clause.head(binding)).collect()
    }

    /// Returns a `delete` rule that fires for a timer.
    pub fn cancelling(&self, scope: Scope<'_>, timer: &Fact) -> Option<&Clause> {
        self.cancellations
            .iter()
            .find(|clause| self.heads(scope, clause).iter().any(|head| head.matches(timer)))
    }

    pub fn support<'c>(
        &'c self,
        scope: Scope<'_>,
        (clause, bindings): &Derivation<'c>,
    ) -> Support<'c> {
        let mut support = Support::default();
        for binding in bindings {
            self.follow(scope, &clause.body, binding, &mut vec![clause], &mut support);
        }
        support.chain.extend(support.chain.is_empty().then_some(clause));
        support
    }

    /// Returns the support of an effect. Of several derivations, it prefers one that brings
    /// something new, then one that brings the whole value of a lattice, and then a triggered one.
    pub fn support_of_effect(
        &self,
        run: &Run<'_>,
        step: &Step<'_>,
        fact: &Fact,
        actions: &[Action],
    ) -> Option<Support<'_>> {
        let scope = run.scope(step.index);
        let is_old = |(clause, bindings): &Derivation<'_>| {
            bindings
                .iter()
                .all(|binding| matching(&step.before, &clause.head(binding)).next().is_some())
        };
        let is_part = |(clause, bindings): &Derivation<'_>| {
            !bindings.iter().any(|binding| clause.head(binding).matches(fact))
        };
        let all = self
            .derivations(scope, fact, actions)
            .map(|one| ([is_old(&one), is_part(&one)], self.support(scope, &one)));
        all.min_by_key(|(rank, support)| (*rank, support.triggers.is_empty()))
            .map(|(_, support)| support)
    }

    /// Returns the support of a fact that holds.
    pub fn behind(&self, scope: Scope<'_>, fact: &Fact) -> Support<'_> {
        let mut support = Support::default();
        self.visit(scope, fact, &mut Vec::new(), &mut support);
        support
    }

    /// Adds the support of some literals. `path` has the clauses that lead to them.
    fn follow<'c>(
        &'c self,
        scope: Scope<'_>,
        literals: impl IntoIterator<Item = &'c Literal>,
        binding: &Binding,
        path: &mut Vec<&'c Clause>,
        support: &mut Support<'c>,
    ) {
        for literal in literals {
            let Some(pattern) = literal.pattern(binding) else { continue };
            if !literal.is_positive() {
                support.absent.push(pattern);
            } else if let Some(fact) = matching(scope.facts, &pattern).next() {
                self.visit(scope, fact, path, support);
            }
            if support.reads_state() && support.chain.is_empty() {
                support.chain.clone_from(path);
            }
        }
    }

    fn visit<'c>(
        &'c self,
        scope: Scope<'_>,
        fact: &Fact,
        path: &mut Vec<&'c Clause>,
        support: &mut Support<'c>,
    ) {
        if path.len() > MAX_DEPTH || !support.visited.insert(fact.clone()) {
            return;
        }
        if scope.triggers.contains(fact) {
            if support.triggers.is_empty() {
                support.chain.clone_from(path);
            }
            support.triggers.push(fact.clone());
            if let Some(guard) = self.guard_of(scope, fact).filter(Support::reads_state) {
                support.facts.extend(guard.facts);
                support.absent.extend(guard.absent);
                support.chain.extend(guard.chain);
            }
            return;
        }
        let is_stored = self.stored.contains(&fact.relation);
        support.facts.extend(is_stored.then(|| fact.clone()));

        if !(is_stored && scope.old.contains(fact))
            && let Some((clause, bindings)) =
                self.derivations(scope, fact, &[Action::Derive]).next()
        {
            path.push(clause);
            bindings
                .iter()
                .for_each(|binding| self.follow(scope, &clause.body, binding, path, support));
            path.pop();
        }
    }

    /// Returns what enables an input from a `may` or `must` rule.
    pub fn guard_of(&self, scope: Scope<'_>, input: &Fact) -> Option<Support<'_>> {
        self.offers.iter().filter(|clause| clause.target == input.relation).find_map(|clause| {
            let bindings = self
                .solve(clause, clause.start(&Pattern::of(input), scope.node)?, scope.facts)
                .ok()?;
            let binding =
                bindings.into_iter().find(|binding| clause.head(binding).matches(input))?;
            Some(self.support(Scope { triggers: &[], ..scope }, &(clause, vec![binding])))
        })
    }

    /// Returns the guard of the clause that comes closest to one of these effects.
    pub fn refusal<'c>(
        &'c self,
        scope: Scope<'_>,
        effects: impl Iterator<Item = (&'c Clause, Pattern)>,
    ) -> Option<Refusal<'c>> {
        let mut found = Vec::new();
        for effect in effects {
            let mut open = vec![effect.clone()];
            let mut seen = Vec::new();
            while let Some((clause, wanted)) = open.pop() {
                let Some(start) = clause
                    .start(&wanted, scope.node)
                    .filter(|start| self.is_meant(scope, clause, start))
                else {
                    continue;
                };
                let Err((at, bindings)) = self.solve(clause, start.clone(), scope.facts) else {
                    continue;
                };
                for binding in bindings
                    .into_iter()
                    .take(3)
                    .filter(|binding| clause.head(binding).overlaps(&wanted))
                {
                    let guard = &clause.body[at];
                    match guard.pattern(&binding).filter(|_| guard.needs(&self.events)) {
                        Some(event) if seen.contains(&event) => {}
                        Some(event) => {
                            let helpers = self
                                .of(event.relation)
                                .filter(|helper| helper.action == Action::Derive);
                            open.splice(..0, helpers.map(|helper| (helper, event.clone())));
                            seen.push(event);
                        }
                        None => {
                            let refusal = Refusal {
                                effect: effect.clone(),
                                clause,
                                at,
                                binding,
                                blockers: Vec::new(),
                                counts: Vec::new(),
                            };
                            found.extend(self.with_blockers(scope, refusal, &start));
                        }
                    }
                }
            }
        }
        found.into_iter().min_by_key(|one| {
            (one.clause.body.len() - one.at, one.guard().is_positive(), std::cmp::Reverse(one.at))
        })
    }

    /// Whether the constant atoms of a clause, such as roles, let this node use it for this head at
    /// all.
    fn is_meant(&self, scope: Scope<'_>, clause: &Clause, start: &Binding) -> bool {
        let constant = clause.body.iter().filter(|one| {
            one.is_positive() && !one.needs(&self.varying) && !one.needs(&self.events)
        });
        constant
            .filter_map(|one| one.pattern(start))
            .all(|pattern| matching(scope.facts, &pattern).next().is_some())
    }

    /// Completes a refusal. It is none if the trigger has not reached its clause, or if the guard
    /// reads no state and so only selects a handler.
    fn with_blockers<'c>(
        &'c self,
        scope: Scope<'_>,
        mut refusal: Refusal<'c>,
        start: &Binding,
    ) -> Option<Refusal<'c>> {
        let guard = refusal.guard();
        let passed = &refusal.clause.body[..refusal.at];
        let support_of = |literals: &[&'c Literal]| {
            let mut support = Support::default();
            self.follow(
                scope,
                literals.iter().copied(),
                &refusal.binding,
                &mut Vec::new(),
                &mut support,
            );
            support
        };
        support_of(&Vec::from_iter(passed))
            .triggers
            .first()
            .filter(|_| guard.is_positive() || guard.binds().is_empty())?;
        if let Literal::Negative(atom) = guard {
            let support = self
                .behind(scope, matching(scope.facts, &of_negated(atom, &refusal.binding)?).next()?);
            refusal.blockers = support.facts;
            // A second message in the same step can be the obstacle too.
            refusal
                .blockers
                .extend(support.triggers.into_iter().filter(|_| scope.triggers.len() > 1));
        } else {
            let given: Vec<_> = passed
                .iter()
                .filter(|one| one.needs(&self.arriving))
                .flat_map(Literal::variables)
                .collect();
            let mut used = guard.variables();
            used.retain(|variable| {
                start[variable.0 as usize].is_none() && !given.contains(variable)
            });
            let supplies = |one: &&Literal| {
                one.is_positive() && one.variables().iter().any(|variable| used.contains(variable))
            };
            let suppliers: Vec<&Literal> = passed.iter().filter(supplies).collect();
            refusal.blockers = support_of(&suppliers).facts;
            let gathers = |&read: &RelationId| {
                !self.stored.contains(&read)
                    && !self.events.contains(&read)
                    && self.of(read).any(|clause| clause.gathers)
            };
            refusal.counts =
                suppliers.iter().filter_map(|one| one.relation()).filter(gathers).collect();
        }
        let reads_state = guard.relation().is_some_and(|read| self.varying.contains(&read));
        // A merge of whole states tests a stored row against what it has unpacked from the message.
        let is_unpacked = guard
            .relation()
            .is_some_and(|read| self.events.contains(&read) && !self.arriving.contains(&read));
        let tests_row = is_unpacked && refusal.clause.action == Action::Delete;
        (reads_state || tests_row || !refusal.blockers.is_empty()).then_some(refusal)
    }
}
