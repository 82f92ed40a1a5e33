//! Follows a difference between two runs back to its root, and backtracks from dead ends.
//!
//! Each method explains something that holds `here`, but not `there`, which is a step of the same
//! node in the other run. `there` is `None` if that run has no comparable step.
//!
//! | The fact is | The search continues with |
//! |---|---|
//! | derived | the literal at which its rule gets stuck there. A negation swaps the runs. |
//! | stored | the deletion that has cost the other run this fact, or else the write |
//! | an event | the rule that has sent or offered it |

use super::moment::{Moment, MomentKey};
use super::{Chain, Deed, Link, Root};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, BodyFailure, Clause, Clauses, Literal};
use crate::trace::facts::{Located, first_match, ground_fact, has_match, matching};
use crate::trace::steps::Run;
use crate::trace::support::Derivation;
use dedalus::program::Fact;
use itertools::Itertools;
use semantics::eval::naive::Binding;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// No more facts than these are followed.
const MAX_FACTS: usize = 200;

/// The number of steps of a node among which the best match for another one is chosen.
const MAX_CANDIDATES: usize = 64;

/// Returns a chain that ends in the contested fact.
pub(super) fn find<'a>(clauses: &'a Clauses<'a>, runs: &'a [Run<'a>]) -> Option<Chain<'a>> {
    let [with, _] = runs else { return None };
    let contested = &with.contested()?;
    let here = Moment::last_of(runs, contested.location())?;
    // A lattice cell can be above the contested value.
    let exact = first_match(here.facts(), &FactPattern::from_fact(contested));
    let fact = exact.or_else(|| first_match(here.facts(), &clauses.slot(contested)))?;
    let there = here.theirs().rfind(|there| !there.facts().contains(fact));

    let mut search = Search { clauses, visited: BTreeSet::new() };
    let chain = search.fact(fact, &FactPattern::from_fact(fact), here, there);
    match chain {
        Some(chain) if !chain.links.is_empty() => Some(chain),
        // If the contested fact is itself a message, all that there is to tell is who sends it.
        _ => chain.unwrap_or_default().then(Link::origin(clauses, fact, here)?),
    }
}

struct Search<'a> {
    clauses: &'a Clauses<'a>,
    /// The facts that have been followed, each with the keys of its two moments.
    visited: BTreeSet<(Fact, [Option<MomentKey>; 2])>,
}

impl<'a> Search<'a> {
    fn is_exhausted(&self) -> bool {
        self.visited.len() >= MAX_FACTS
    }

    /// Explains why a fact holds here, whereas nothing matches `wanted` there.
    fn fact(
        &mut self,
        fact: &Fact,
        wanted: &FactPattern,
        here: Moment<'a>,
        there: Option<Moment<'a>>,
    ) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        let keys = [Some(here.key()), there.map(Moment::key)];
        if self.is_exhausted() || !self.visited.insert((fact.clone(), keys)) {
            return None;
        }

        let chain = if here.step.before.contains(fact) {
            self.stored(fact, wanted, here, there)
        } else if let Some(event) = self.arrival(fact, here) {
            self.event(event, here)
        } else {
            let links = Link::firings(clauses, here, fact, &[Action::Derive]);
            links.into_iter().find_map(|link| self.firing(link, wanted, there))
        };
        if chain.is_some() || !clauses.program.merges(fact.relation) {
            return chain;
        }

        // The other run may have merged more into the cell.
        let greater = first_match(there?.facts(), &clauses.slot(fact))?;
        self.fact(greater, &FactPattern::from_fact(greater), there?, Some(here))
    }

    /// Returns the event of a moment that is a fact, or that is merged into it.
    fn arrival(&self, fact: &Fact, at: Moment<'a>) -> Option<&'a Fact> {
        let slot = self.clauses.slot(fact);
        at.step.triggers.iter().find(|event| slot.matches(event))
    }

    /// Explains why a rule fires, but gives nothing that matches `wanted` there.
    fn firing(
        &mut self,
        mut link: Link<'a>,
        wanted: &FactPattern,
        there: Option<Moment<'a>>,
    ) -> Option<Chain<'a>> {
        let Derivation { clause, bindings } = link.derivation.clone()?;
        let here = link.at;
        let Some(there) = there else {
            let mut events = self.event_premises(&link).into_iter();
            let chain =
                events.find_map(|it| self.fact(it, &FactPattern::from_fact(it), here, None));
            return chain?.then(link);
        };
        if clause.combines_matches {
            return self.combination(link, there);
        }
        if self.fires_alike(&link, there) {
            return None;
        }

        let failure = self.clauses.failure(there.scope(), clause, wanted);
        link.contrast = self.contrast(&link, failure.as_ref(), there);
        let stuck = failure.map(|failure| &clause.body[failure.guard_index]);
        self.body(clause, &bindings[0], stuck, here, there)?.then(link)
    }

    /// Explains an aggregate or a merge by a match that only one of the runs has. For a minimum or
    /// a maximum, that is the winner.
    fn combination(&mut self, link: Link<'a>, there: Moment<'a>) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        let Derivation { clause, bindings: ours } = link.derivation.clone()?;
        let group = clause.group_of(&link.fact).unwrap_or_else(|| clauses.slot(&link.fact));
        let theirs = clauses.solutions(there.scope(), clause, &group);
        let their_result = first_match(there.facts(), &group);

        let sides =
            [(ours, Some(&link.fact), link.at, there), (theirs, their_result, there, link.at)];
        let mut candidates = Vec::new();
        for (bindings, result, with, without) in sides {
            for binding in bindings {
                let is_winner = result.is_some_and(|result| {
                    clause.aggregates_to(std::slice::from_ref(&binding), result)
                });
                candidates.push((!is_winner, binding, with, without));
            }
        }
        candidates.sort_by_key(|&(is_loser, ..)| is_loser);

        let chain = candidates.into_iter().find_map(|(_, binding, with, without)| {
            self.body(clause, &binding, None, with, without)
        });
        chain?.then(link)
    }

    /// Explains why a match of a body fails there. The literal at which the rule is `stuck` comes
    /// first, and then those that share a variable with it.
    fn body(
        &mut self,
        clause: &'a Clause,
        binding: &Binding,
        stuck: Option<&'a Literal>,
        here: Moment<'a>,
        there: Moment<'a>,
    ) -> Option<Chain<'a>> {
        if self.is_exhausted() {
            return None;
        }

        let failing = clause.body.iter().filter(|it| it.extend(binding, there.facts()).is_empty());
        let rank = |literal: &&Literal| match stuck {
            Some(stuck) if std::ptr::eq(stuck, *literal) => 0,
            Some(stuck) if literal.mentions_any(&stuck.variables()) => 1,
            _ => 2,
        };

        failing.sorted_by_key(rank).find_map(|literal| {
            let pattern = literal.pattern(binding)?;
            let (with, without) = if literal.is_positive() { (here, there) } else { (there, here) };
            matching(with.facts(), &pattern)
                .find_map(|fact| self.fact(fact, &pattern, with, Some(without)))
        })
    }

    /// Says which test fails there, or what else the same rule does.
    fn contrast(
        &self,
        link: &Link<'a>,
        failure: Option<&BodyFailure>,
        there: Moment<'a>,
    ) -> Option<String> {
        let clauses = self.clauses;
        let clause = link.clause()?;
        if let Some(BodyFailure { guard_index, bindings }) = failure {
            let guard = &clause.body[*guard_index];
            let values = if guard.is_test() && !guard.is_binding_test() {
                clauses.show_operands(clause, guard, &bindings[0])
            } else {
                clauses.show_counterexample(there.scope(), clause, guard, &bindings[0])
            };
            if !values.is_empty() {
                let guard = clauses.quote(guard.span()).text;
                return Some(format!("In {}, `{guard}` fails for {values}", there.name()));
            }
        }

        if !matches!(link.deed, Deed::Writes | Deed::Sends) || !there.has_event() {
            return None;
        }
        let head = clauses.heads(there.scope(), clause).into_iter().exactly_one().ok()?;
        let other = Link::plain(there, link.deed, &ground_fact(&head)?);
        let is_common = Link { at: link.at, ..other.clone() }.is_recorded();
        if is_common || !other.is_recorded() {
            return None;
        }
        Some(format!("In {}, it {} instead", there.name(), other.describe(clauses)))
    }

    /// Explains why the other run does not get a message, a timer or an input at this point.
    fn event(&mut self, event: &Fact, here: Moment<'a>) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        if clauses.is_recovery(event) {
            let restart = here.earlier().next_back().filter(|it| it.step.restarts())?;
            return Chain::from_link(Link::plain(restart, Deed::RestartsWith, event));
        }
        if let Some(twin) = here.twin_for(event) {
            return Some(Chain { root: displacement(here, twin), links: Vec::new() });
        }

        let link = Link::origin(clauses, event, here)?;
        if link.deed == Deed::Takes {
            return self.input(link);
        }
        self.message(link).or_else(|| self.stopped_timer(event, here))
    }

    /// Explains why the other run does not take an input: it need not, or it no longer can.
    fn input(&mut self, link: Link<'a>) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        let moments = Vec::from_iter(candidates(link.at));
        let last_chance = moments.iter().rposition(|it| self.fires_alike(&link, *it));
        let there = match last_chance {
            Some(_) if clauses.is_may_input(link.fact.relation) => None,
            Some(last) => moments.get(last + 1).copied(),
            None => self.closest(&link),
        };
        let wanted = FactPattern::from_fact(&link.fact);
        match there {
            Some(there) => self.firing(link, &wanted, Some(there)),
            None => Chain::from_link(link),
        }
    }

    /// Explains why a message that a link sends does not arrive in the other run, or less often.
    fn message(&mut self, link: Link<'a>) -> Option<Chain<'a>> {
        let message = &link.fact.clone();
        if !link.at.is_shared() && link.at.step.duplicated_messages().contains(message) {
            return Chain::from_link(Link { deed: Deed::Duplicates, ..link });
        }

        let mut theirs = link.at.theirs().filter(|it| !it.is_shared());
        if let Some(loss) = theirs.find(|it| it.step.lost_messages().contains(message)) {
            return self.loss(message, loss);
        }
        let there = self.counterpart(&link);
        let crash = link.at.theirs().find(|it| it.step.record.crashes() && !it.is_shared());
        self.firing(link, &FactPattern::from_fact(message), there)
            .or_else(|| Chain::from_link(Link::plain(crash?, Deed::Crashes, message)))
    }

    /// Tells that a message is lost, and which deletion keeps it from being sent again.
    fn loss(&self, message: &Fact, at: Moment<'a>) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        let sending = Link::firings(clauses, at, message, &[Action::Send]).into_iter().next();
        let link = sending.unwrap_or_else(|| Link::plain(at, Deed::Sends, message));
        let deletion = link.premises().into_iter().find_map(|premise| {
            let mut later = at.ours().filter(|it| it.index() >= at.index());
            let deleting = later.find(|it| it.step.removes(premise))?;
            Link::firings(clauses, deleting, premise, &[Action::Delete]).into_iter().next()
        });

        let mut chain = Chain::from_link(Link { deed: Deed::Loses, ..link })?;
        chain.links.extend(deletion.filter(Link::is_recorded));
        Some(chain)
    }

    /// Explains why a timer that fires here is cancelled or erased in the other run.
    fn stopped_timer(&mut self, timer: &Fact, here: Moment<'a>) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        here.theirs().filter(|it| !it.is_shared()).find_map(|there| {
            if there.step.erased_timers.contains(timer) {
                return Chain::from_link(Link::plain(there, Deed::Forgets, timer));
            }
            if !there.step.cancelled_timers.contains(timer) {
                return None;
            }
            let clause = clauses.cancelling_clause(there.scope(), timer)?;
            let wanted = FactPattern::from_fact(timer);
            let bindings = clauses.solutions(there.scope(), clause, &wanted);
            // There are none once the work is used up.
            if bindings.is_empty() {
                return None;
            }
            let link = Link::firing(clauses, there, Derivation { clause, bindings }, timer);
            self.write(link, &wanted, None, Some(here))
        })
    }

    /// Explains why the effect of a link has come before the step `here`, but not before the step
    /// `there`: it comes too late, or not at all.
    fn write(
        &mut self,
        link: Link<'a>,
        wanted: &FactPattern,
        here: Option<Moment<'a>>,
        there: Option<Moment<'a>>,
    ) -> Option<Chain<'a>> {
        // Following a link in vain would mark facts as visited that the next link needs.
        if !link.is_recorded() {
            return None;
        }
        let counterpart = self.counterpart(&link);
        if let (Some(late), Some(there)) = (counterpart, there)
            && late.index() >= there.index()
            && (link.at.twin() == Some(late) || self.fires_alike(&link, late))
        {
            let overtaking = if there.has_event() { there } else { here.unwrap_or(there) };
            return Chain::from_root(Root::Race(link.at, overtaking)).then(link);
        }
        self.firing(link, wanted, counterpart)
    }

    /// Explains why only this run has stored a fact.
    fn stored(
        &mut self,
        fact: &Fact,
        wanted: &FactPattern,
        here: Moment<'a>,
        there: Option<Moment<'a>>,
    ) -> Option<Chain<'a>> {
        if let Some(there) = there
            && let Some(removal) = there.earlier().rfind(|it| self.has_or_writes(*it, wanted, fact))
            && let Some(chain) = self.removal(fact, wanted, removal, here, there)
        {
            return Some(chain);
        }

        let clauses = self.clauses;
        let writer = here.writer(fact)?;
        if !writer.step.after_writes.contains(fact) {
            return Chain::from_link(Link::plain(writer, Deed::RestartsWith, fact));
        }
        if let Some(event) = self.arrival(fact, writer)
            && writer.facts().contains(fact)
        {
            let chain = match (writer.twin_for(event), there) {
                (Some(late), Some(there)) if late.index() >= there.index() => Chain::from_root(
                    Root::Race(writer, if there.has_event() { there } else { here }),
                ),
                _ => self.event(event, writer)?,
            };
            return chain.then(Link::plain(writer, Deed::Keeps, fact));
        }

        let old = first_match(&writer.step.before, &clauses.slot(fact));
        let mut links = Link::firings(clauses, writer, fact, &[Action::Write, Action::Derive]);
        // Of several rules that update one row, some may only confirm what it has.
        links.sort_by_key(|link| {
            let mut heads = link.derivation.iter().flat_map(Derivation::heads);
            old.is_some_and(|old| heads.all(|head| head.matches(old)))
        });
        links.into_iter().find_map(|link| {
            let link = Link { replaced: old.cloned(), ..link };
            self.write(link.clone(), wanted, Some(here), there).or_else(|| {
                // The difference may be in a column that the rule leaves alone.
                let twin =
                    writer.twin().filter(|it| old.is_some_and(|old| !it.facts().contains(old)))?;
                self.fact(old?, &FactPattern::from_fact(old?), writer, Some(twin))?.then(link)
            })
        })
    }

    /// Returns whether a step has something that matches `wanted`, or writes a row in vain.
    fn has_or_writes(&self, at: Moment<'a>, wanted: &FactPattern, row: &Fact) -> bool {
        let may_write = self.clauses.is_table(row.relation) && at.has_event() && !at.is_shared();
        has_match(&at.step.before, wanted)
            || has_match(at.facts(), wanted)
            || has_match(&at.step.after_writes, wanted)
            || (may_write && !Link::firings(self.clauses, at, row, &[Action::Write]).is_empty())
    }

    /// Explains why the other run loses a fact in the step `removal`, whereas this run has it.
    fn removal(
        &mut self,
        fact: &Fact,
        wanted: &FactPattern,
        removal: Moment<'a>,
        here: Moment<'a>,
        there: Moment<'a>,
    ) -> Option<Chain<'a>> {
        let clauses = self.clauses;
        if removal.is_shared() {
            return None;
        }
        if let Some(erased) = removal.step.forgotten().find(|it| wanted.matches(it)) {
            return Chain::from_link(Link::plain(removal, Deed::Forgets, erased));
        }

        // After a write in vain, what is lost is the row that it would have replaced.
        let slot = clauses.slot(fact);
        let had = first_match(removal.facts(), wanted);
        let lost = had.or_else(|| first_match(&removal.step.before, &slot)).unwrap_or(fact);
        let mut links = Link::firings(clauses, removal, lost, &[Action::Delete]);
        if let Some(new) = first_match(&removal.step.after_writes, &clauses.slot(lost))
            && !removal.step.before.contains(new)
        {
            let replaced = first_match(&removal.step.before, wanted).cloned();
            let writes = Link::firings(clauses, removal, new, &[Action::Write, Action::Derive]);
            links.extend(writes.into_iter().map(|it| Link { replaced: replaced.clone(), ..it }));
        }
        if links.is_empty() {
            return self.dropped(lost, removal, here);
        }

        links.into_iter().find_map(|link| {
            let head = FactPattern::from_fact(&link.fact);
            self.rewritten(fact, &link, here)
                .or_else(|| self.write(link, &head, Some(there), Some(here)))
        })
    }

    /// Tells that both runs write a fact and apply a link that removes it, but in opposite orders.
    fn rewritten(&self, fact: &Fact, removal: &Link<'a>, here: Moment<'a>) -> Option<Chain<'a>> {
        let writer = here.writer(fact)?;
        let early_writer = writer.twin().filter(|it| it.index() < removal.at.index())?;
        let early_removal = self.counterpart(removal).filter(|it| it.index() < writer.index())?;
        if !self.fires_alike(removal, early_removal) {
            return None;
        }

        let mut chain = Chain::from_root(Root::Race(early_writer, removal.at));
        // The other columns of a row may differ between the runs.
        if let Some(row) = first_match(&early_writer.step.after_writes, &self.clauses.slot(fact)) {
            let writes = Link::firings(self.clauses, early_writer, row, &[Action::Write]);
            chain.links.extend(writes.into_iter().next());
        }
        chain.then(removal.clone())
    }

    /// Explains why no rule carries a fact beyond the step `removal`, although one does so here.
    fn dropped(&mut self, fact: &Fact, removal: Moment<'a>, here: Moment<'a>) -> Option<Chain<'a>> {
        if !removal.facts().contains(fact) || removal.step.after_writes.contains(fact) {
            return None;
        }
        let keeps = |it: &Moment<'_>| it.index() < here.index() && it.step.after.contains(fact);
        let keeper = removal.twin().filter(keeps).or_else(|| here.earlier().next_back())?;

        // The step before this one may only have written the fact, and not yet carried it on.
        let mut writes = Vec::new();
        for at in [keeper, here] {
            let derivations = self.clauses.derivations(at.scope(), fact, &[Action::Write]);
            writes.extend(derivations.map(|derivation| (at, derivation)));
        }
        writes.sort_by_key(|(_, derivation)| !derivation.clause.is_carrying());

        writes.into_iter().find_map(|(keeper, derivation)| {
            let chain =
                self.body(derivation.clause, &derivation.bindings[0], None, keeper, removal)?;
            let link =
                Link { derivation: Some(derivation), ..Link::plain(removal, Deed::Drops, fact) };
            chain.then(link)
        })
    }

    /// Returns the premises of a link that hold only because of what arrives in its step.
    fn event_premises(&self, link: &Link<'a>) -> Vec<&'a Fact> {
        let mut premises = link.premises();
        premises
            .retain(|it| !self.clauses.support_of_fact(link.at.scope(), it).triggers.is_empty());
        premises
    }

    /// Returns where the other run could fire the rule of a link: on the same event if it needs
    /// one, and else where it comes closest.
    fn counterpart(&self, link: &Link<'a>) -> Option<Moment<'a>> {
        if self.event_premises(link).is_empty() { self.closest(link) } else { link.at.twin() }
    }

    /// Returns the first step of the other run in which the match of a link holds, or else the last
    /// of those in which the most literals do.
    fn closest(&self, link: &Link<'a>) -> Option<Moment<'a>> {
        let Derivation { clause, bindings } = link.derivation.as_ref()?;
        if link.at.is_shared() {
            return link.at.twin();
        }
        let twin = link.at.twin();
        candidates(link.at).min_by_key(|&there| {
            let fails = |it: &&Literal| it.extend(&bindings[0], there.facts()).is_empty();
            let failures = clause.body.iter().filter(fails).count();
            let lateness = if failures == 0 { 0 } else { there.index() };
            (failures, Some(there) != twin, Reverse(lateness))
        })
    }

    /// Returns whether the rule of a link has the same effect there.
    fn fires_alike(&self, link: &Link<'a>, there: Moment<'a>) -> bool {
        let clauses = self.clauses;
        let Some(clause) = link.clause() else { return false };
        let wanted = FactPattern::from_fact(&link.fact);
        let bindings = clauses.solutions(there.scope(), clause, &wanted);
        bindings.iter().any(|binding| clause.head(binding).overlaps(&wanted))
    }
}

/// Iterates over the steps of the same node that only the other run has. Of many, it yields the
/// first ones and the last.
fn candidates(here: Moment<'_>) -> impl Iterator<Item = Moment<'_>> {
    let mut theirs = here.theirs().filter(|it| !it.is_shared());
    let last = theirs.next_back();
    theirs.take(MAX_CANDIDATES).chain(last)
}

/// Returns how the place of an event differs, which both runs handle: `here`, and in its `twin`.
fn displacement<'a>(here: Moment<'a>, twin: Moment<'a>) -> Option<Root<'a>> {
    if let Some(batch) = [here, twin].into_iter().find(|it| it.step.received.len() > 1) {
        return Some(Root::Batch(batch));
    }

    let nearest = here.ours().sorted_by_key(|other| other.index().abs_diff(here.index()));
    nearest.take(MAX_CANDIDATES).find_map(|other| {
        let [first, second] =
            if other.index() < here.index() { [other, here] } else { [here, other] };
        first.is_overtaken_by(second).then_some(Root::Race(first, second))
    })
}
